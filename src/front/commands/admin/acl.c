/* ACL: users, told and changed on the whole cluster (users/table.h). */
#include "front/access/categories.h"
#include "front/commands/commands.h"
#include "front/access/denials.h"
#include "front/access/passwords.h"
#include "front/access/secrets.h"
#include "front/pending/answer.h"
#include "front/scripts/scripted.h"
#include "front/table_change.h"
#include "front/threads.h"
#include "front/access/users.h"
#include "wire/members/demand_message.h"

/* ---- telling ---- */

void run_acl_whoami(struct call *call) {
    resp_write_bulk(call->reply, session_user_name(call->session));
}

static void write_users(struct call *call, bool has_rules) {
    struct view rest = users_all(buffer_view(&call->front->users));
    struct view counted = rest;
    struct user_line user;
    size_t count = 0;
    while (users_next(&counted, &user)) {
        count++;
    }
    resp_write_array(call->reply, count);
    while (users_next(&rest, &user)) {
        resp_write_bulk(call->reply, has_rules ? user.line : user.name);
    }
}

void run_acl_users(struct call *call) {
    write_users(call, false);
}

void run_acl_list(struct call *call) {
    write_users(call, true);
}

/* Without the blank behind the last of them. */
static struct view trimmed(const struct buffer *words) {
    struct view view = buffer_view(words);
    return view_slice(view, 0, view.size > 0 ? view.size - 1 : 0);
}

static void write_passwords(struct buffer *reply, const struct user *user) {
    struct view rest = buffer_view(&user->passwords);
    struct view word;
    resp_write_array(reply, words_count(rest));
    while (words_next(&rest, &word)) {
        resp_write_bulk(reply, view_slice(word, 1, word.size - 1));
    }
}

static void write_selector(struct call *call, const struct selector *selector) {
    struct buffer *reply = call->reply;
    struct buffer *commands = &call->front->encoding;
    buffer_clear(commands);
    words_add(commands, selector->begins_with_all ? VIEW("+@all") : VIEW("-@all"));
    buffer_append_view(commands, buffer_view(&selector->commands));
    resp_write_text_field(reply, VIEW("commands"), trimmed(commands));
    resp_write_text_field(reply, VIEW("keys"), selector->has_all_keys ? VIEW("~*") : trimmed(&selector->keys));
    resp_write_text_field(reply, VIEW("channels"),
                          selector->has_all_channels ? VIEW("&*") : trimmed(&selector->channels));
}

static void write_user(struct call *call, const struct user *user) {
    struct buffer *reply = call->reply;
    int protocol = call_protocol(call);
    resp_write_map(reply, user->rate_per_s != 0 ? 7 : 6, protocol);
    resp_write_bulk(reply, VIEW("flags"));
    resp_write_set(reply, user->needs_no_password ? 2 : 1, protocol);
    resp_write_bulk(reply, user->is_on ? VIEW("on") : VIEW("off"));
    if (user->needs_no_password) {
        resp_write_bulk(reply, VIEW("nopass"));
    }
    resp_write_bulk(reply, VIEW("passwords"));
    write_passwords(reply, user);
    write_selector(call, &user->root);
    resp_write_bulk(reply, VIEW("selectors"));
    resp_write_array(reply, user_selector_count(user) - 1);
    for (size_t i = 1; i < user_selector_count(user); i++) {
        resp_write_map(reply, 3, protocol);
        write_selector(call, user_selector(user, i));
    }
    if (user->rate_per_s != 0) {
        resp_write_count_field(reply, VIEW("ratelimit"), user->rate_per_s);
    }
}

void run_acl_getuser(struct call *call) {
    struct user_line line;
    struct user user;
    if (!users_find(buffer_view(&call->front->users), call->arguments[2], &line)) {
        resp_write_null_array(call->reply, call_protocol(call));
        return;
    }
    user_init(&user);
    (void)user_read(&user, line.rules);
    write_user(call, &user);
    user_release(&user);
}

/* ---- ACL CAT ---- */

/* Writes the names of its commands, or only counts them. */
static size_t list_category(struct buffer *reply, uint32_t category) {
    const struct command *command;
    size_t count = 0;
    for (size_t i = 0; (command = command_at(i)) != NULL; i++) {
        for (size_t part = 0; part <= command->subcommand_count; part++) {
            const struct command *listed = part == 0 ? command : &command->subcommands[part - 1];
            char name[COMMAND_NAME_BYTES];
            if (command_handler_of(listed) == NULL || (command_categories(listed) & category) == 0) {
                continue;
            }
            count++;
            if (reply != NULL) {
                resp_write_bulk(reply, view_of(name, command_full_name(listed, name)));
            }
        }
    }
    return count;
}

void run_acl_cat(struct call *call) {
    if (call->count > 3) {
        call_subcommand_syntax_error(call);
        return;
    }
    if (call->count == 2) {
        resp_write_array(call->reply, CATEGORY_COUNT);
        for (int i = 0; i < CATEGORY_COUNT; i++) {
            resp_write_bulk(call->reply, view_of_string(category_names[i] + 1));
        }
        return;
    }
    uint32_t category = category_named(call->arguments[2]);
    if (category == 0) {
        CALL_ERROR_OF(call, VIEW("ERR Unknown category '"), call->arguments[2], VIEW("'"));
        return;
    }
    resp_write_array(call->reply, list_category(NULL, category));
    (void)list_category(call->reply, category);
}

/* ---- ACL GENPASS ---- */

enum { GENERATED_BITS = 256, GENERATED_BITS_MOST = 4096 };

void run_acl_genpass(struct call *call) {
    uint8_t bytes[GENERATED_BITS_MOST / 8];
    int64_t bits = GENERATED_BITS;
    if (call->count > 3) {
        call_subcommand_syntax_error(call);
        return;
    }
    if (call->count == 3 && !call_integer(call, 2, &bits)) {
        return;
    }
    if (bits < 1 || bits > GENERATED_BITS_MOST) {
        call_error(call, VIEW("ERR ACL GENPASS argument must be the number of bits for the output password, a positive "
                              "number up to 4096"));
        return;
    }
    struct buffer *text = &call->front->encoding;
    size_t digits = ((size_t)bits + 3) / 4;
    const struct front_port *port = &call->front->port;
    if (port->driver.draw != NULL) {
        port->driver.draw(port->driver.self, bytes, sizeof(bytes));
    }
    for (size_t i = 0; port->driver.draw == NULL && i < sizeof(bytes); i++) {
        bytes[i] = (uint8_t)core_random(port->core);
    }
    buffer_clear(text);
    hexadecimal_write(bytes, sizeof(bytes), text);
    resp_write_bulk(call->reply, view_slice(buffer_view(text), 0, digits));
    buffer_clear(text);
}

/* ---- ACL DRYRUN ---- */

static void tell_denial(struct call *call, const struct command *command, enum denial denial, struct view object) {
    char name[COMMAND_NAME_BYTES];
    struct buffer *text = &call->front->encoding;
    buffer_clear(text);
    if (denial == DENIED_COMMAND) {
        buffer_append_view(text, VIEW("This user has no permissions to run the '"));
        buffer_append_view(text, view_of(name, command_full_name(command, name)));
        buffer_append_view(text, VIEW("' command"));
    } else {
        buffer_append_view(text, VIEW("This user has no permissions to access the '"));
        buffer_append_view(text, view_slice(object, 0, view_find(object, '\0'))); /* as Redis */
        buffer_append_view(text, denial == DENIED_KEY ? VIEW("' key") : VIEW("' channel"));
    }
    resp_write_bulk(call->reply, buffer_view(text));
}

/* ACL DRYRUN user command [argument ...] */
void run_acl_dryrun(struct call *call) {
    struct front *front = call->front;
    const struct view *arguments = call->arguments + 3;
    size_t count = call->count - 3;
    const struct command *command = command_named(front, arguments, count);
    struct user_line line;
    struct rights rights = {0};
    struct view object = {0};
    if (!users_find(buffer_view(&front->users), call->arguments[2], &line)) {
        CALL_ERROR_OF(call, VIEW("ERR User '"), call->arguments[2], VIEW("' not found"));
        return;
    }
    if (command == NULL) {
        CALL_ERROR_OF(call, VIEW("ERR Command '"), arguments[0], VIEW("' not found"));
        return;
    }
    if (!command_accepts(command, count)) {
        call_wrong_arity(call, command);
        return;
    }
    rights_read(&rights, &front->commands, line.rules);
    enum denial denial = rights_check(&rights, command, arguments, count, &object);
    if (denial == DENIED_NOTHING) {
        call_ok(call);
    } else {
        tell_denial(call, command, denial, object);
    }
    rights_release(&rights);
}

/* ---- ACL SETUSER, ACL DELUSER ---- */

static void submit_change(struct call *call, const struct users_change *change, struct view reply) {
    struct buffer *encoding = &call->front->encoding;
    buffer_clear(encoding);
    users_change_encode(encoding, change);
    table_change_submit(call, TABLE_USERS, &(struct audit_note){.event = AUDIT_USERS_CHANGED}, buffer_view(encoding),
                        reply);
}

/* It names a password, or the SHA-256 of one, and not what the table keeps of it. */
static bool is_of_password(struct view rule) {
    return rule.size > 0 && view_find(VIEW("><#!"), rule.data[0]) < 4 &&
           !view_starts_with(view_slice(rule, 1, rule.size - 1), VIEW("scrypt:"));
}

/* False: it is no SHA-256. */
static bool question_of(struct call *call, struct view rule, struct password_question *ret_question) {
    struct view password = view_slice(rule, 1, rule.size - 1);
    ret_question->is_digest = rule.data[0] == '#' || rule.data[0] == '!';
    ret_question->password = password;
    if (ret_question->is_digest) {
        uint8_t *digest = arena_take(call->turn->arena, PASSWORD_DIGEST_BYTES);
        ret_question->password = view_of(digest, PASSWORD_DIGEST_BYTES);
        return hexadecimal_read(password, digest, PASSWORD_DIGEST_BYTES);
    }
    return true;
}

/* Puts what the table keeps in the place of passwords. False, unless all is known: the command is run again then, or
 * has its error. */
static bool replace_passwords(struct call *call, struct view name, const struct user *user, struct view *rules,
                              size_t count) {
    struct password_question questions[PASSWORDS_MOST];
    struct password_answer answers[PASSWORDS_MOST];
    size_t places[PASSWORDS_MOST];
    size_t asked = 0;
    for (size_t i = 0; i < count; i++) {
        struct password_question question = {.user = name, .words = buffer_view(&user->passwords)};
        if (!is_of_password(rules[i]) || !question_of(call, rules[i], &question)) {
            continue;
        }
        if (asked == PASSWORDS_MOST) {
            call_error(call, VIEW("ERR at most 16 passwords can be set with one command"));
            return false;
        }
        places[asked] = i;
        questions[asked++] = question;
    }
    if (asked > 0 && !passwords_ask(call, questions, asked, answers)) {
        return false;
    }
    for (size_t i = 0; i < asked; i++) {
        struct view *rule = &rules[places[i]];
        struct view kept = arena_copy(call->turn->arena, answers[i].word);
        uint8_t *word = arena_take(call->turn->arena, kept.size);
        memcpy(word, kept.data, kept.size);
        word[0] = rule->data[0] == '>' || rule->data[0] == '#' ? '#' : '!';
        *rule = view_of(word, kept.size);
    }
    return true;
}

/* What is wrong with the next rule, or NULL: then the user has it. */
static const char *problem_of(const struct front *front, struct user *user, struct view rule) {
    if (is_of_password(rule)) {
        return "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters";
    }
    const char *problem = command_rule_problem(&front->commands, rule);
    return problem != NULL ? problem : user_apply(user, rule);
}

/* Names of commands are looked at here, since the table is the same for members that know others. */
static bool rules_are_good(struct call *call, struct user *user, const struct view *typed, const struct view *rules,
                           size_t count) {
    for (size_t i = 0; i < count; i++) {
        const char *problem = problem_of(call->front, user, rules[i]);
        if (problem != NULL) {
            CALL_ERROR_OF(call, VIEW("ERR Error in ACL SETUSER modifier '"), secret_shown_rule(typed, i), VIEW("': "),
                          view_of_string(problem));
            return false;
        }
    }
    return true;
}

void acl_set_user(struct call *call, struct view name, const struct view *typed, size_t count) {
    struct view *rules = ARENA_ARRAY(call->turn->arena, struct view, count + 1);
    struct user_line line;
    struct user user;
    user_init(&user);
    if (users_find(buffer_view(&call->front->users), name, &line)) {
        (void)user_read(&user, line.rules);
    }
    memcpy(rules, typed, count * sizeof(*rules));
    bool is_good =
        replace_passwords(call, name, &user, rules, count) && rules_are_good(call, &user, typed, rules, count);
    user_release(&user);
    if (is_good) {
        submit_change(call, &(struct users_change){.name = name, .words = rules, .count = count}, VIEW("+OK\r\n"));
    }
}

/* Joins the arguments of a selector into one rule. */
static struct view take_rule(struct call *call, size_t *next) {
    struct buffer *rule = &call->front->encoding;
    if (!rule_is_open_selector(call->arguments[*next])) {
        return call->arguments[(*next)++];
    }
    buffer_set(rule, call->arguments[(*next)++]);
    while (rule_is_open_selector(buffer_view(rule)) && *next < call->count) {
        buffer_append_byte(rule, ' ');
        buffer_append_view(rule, call->arguments[(*next)++]);
    }
    return arena_copy(call->turn->arena, buffer_view(rule));
}

/* ACL SETUSER name [rule ...] */
void run_acl_setuser(struct call *call) {
    if (!word_is_one(call->arguments[2])) {
        call_error(call, VIEW("ERR Usernames can't contain spaces or null characters"));
        return;
    }
    struct view *rules = ARENA_ARRAY(call->turn->arena, struct view, call->count);
    size_t count = 0;
    size_t word_count = 0;
    for (size_t next = 3; next < call->count; count++) {
        const struct view first = call->arguments[next];
        rules[count] = take_rule(call, &next);
        if (rule_is_open_selector(rules[count])) {
            CALL_ERROR_OF(call, VIEW("ERR Unmatched parenthesis in acl selector starting at '"),
                          secret_shown_rule(&first, 0), VIEW("'."));
            return;
        }
        word_count += rule_is_selector(rules[count]) ? words_count(rules[count]) : 1;
    }
    if (word_count > USERS_RULES_MOST) {
        call_error(call, VIEW("ERR ACL SETUSER takes at most 1024 rules; split them over several commands"));
        return;
    }
    acl_set_user(call, call->arguments[2], rules, count);
}

/* ACL DELUSER name [name ...] */
void run_acl_deluser(struct call *call) {
    struct users_change change = {.deletes = true, .words = call->arguments + 2, .count = call->count - 2};
    struct user_line line;
    uint32_t known = 0;
    for (size_t i = 0; i < change.count; i++) {
        if (view_equal(change.words[i], VIEW("default"))) {
            call_error(call, VIEW("ERR The 'default' user cannot be removed"));
            return;
        }
        known += users_find(buffer_view(&call->front->users), change.words[i], &line) ? 1 : 0;
    }
    struct buffer reply = {0};
    resp_write_integer(&reply, known);
    submit_change(call, &change, buffer_view(&reply)); /* also if it is 0: there may be a later table than this one */
    buffer_release(&reply);
}

/* Users are always kept. */
void run_acl_save(struct call *call) {
    call_ok(call);
}

void run_acl_load(struct call *call) {
    call_error(call,
               VIEW("ERR there is no ACL file to load: users are stored in the cluster; change them with ACL SETUSER"));
}

/* ---- ACL LOG ---- */

enum { LOG_COUNT = 10 };

/* Of all threads, the newest first. Returns how many. */
static size_t read_entries(const struct answer *answer, struct denial_entry *entries, size_t most) {
    struct reader threads = pending_pieces(answer->pending);
    struct view of_thread;
    size_t count = 0;
    while (threads_read(&threads, &of_thread)) {
        struct reader list = reader_of(of_thread);
        struct denial_entry entry;
        while (reader_left(&list) > 0 && denial_entry_read(read_sized(&list), &entry)) {
            size_t at = count < most ? count++ : most;
            for (; at > 0 && entries[at - 1].last_ms < entry.last_ms; at--) {
                if (at < most) {
                    entries[at] = entries[at - 1];
                }
            }
            if (at < most) {
                entries[at] = entry;
            }
        }
    }
    return count;
}

/* Seconds, with three digits behind the dot. */
static void write_age(struct answer *answer, uint64_t since_ms) {
    uint64_t ms = answer->wall.ms > since_ms ? answer->wall.ms - since_ms : 0;
    struct buffer *text = &answer->front->encoding;
    buffer_clear(text);
    text_append_fraction(text, ms, 1000);
    resp_write_double(answer->reply, buffer_view(text), answer->pending->protocol);
}

static void write_entry(struct answer *answer, const struct denial_entry *entry) {
    static const char *const reasons[] = {
        [DENIED_NOTHING] = "auth", [DENIED_COMMAND] = "command", [DENIED_KEY] = "key", [DENIED_CHANNEL] = "channel"};
    struct buffer *reply = answer->reply;
    resp_write_map(reply, 10, answer->pending->protocol);
    resp_write_count_field(reply, VIEW("count"), entry->count);
    resp_write_text_field(reply, VIEW("reason"), view_of_string(reasons[entry->denial]));
    resp_write_text_field(reply, VIEW("context"),
                          entry->is_in_script  ? VIEW("lua")
                          : entry->is_in_batch ? VIEW("multi")
                                               : VIEW("toplevel"));
    resp_write_text_field(reply, VIEW("object"), entry->object);
    resp_write_text_field(reply, VIEW("username"), entry->user);
    resp_write_bulk(reply, VIEW("age-seconds"));
    write_age(answer, entry->since_ms);
    resp_write_text_field(reply, VIEW("client-info"), entry->client);
    resp_write_count_field(reply, VIEW("entry-id"), entry->id);
    resp_write_count_field(reply, VIEW("timestamp-created"), entry->since_ms);
    resp_write_count_field(reply, VIEW("timestamp-last-updated"), entry->last_ms);
}

static void finish_log(struct answer *answer) {
    size_t most = answer->pending->option;
    struct denial_entry *entries = ARENA_ARRAY(answer->arena, struct denial_entry, most + 1);
    if (!answer_all_good(answer)) {
        return;
    }
    size_t count = read_entries(answer, entries, most);
    resp_write_array(answer->reply, count);
    for (size_t i = 0; i < count; i++) {
        write_entry(answer, &entries[i]);
    }
}

static const struct pending_kind log_kind = ASKS_THREADS(finish_log);

/* ACL LOG [count | RESET] */
void run_acl_log(struct call *call) {
    uint8_t question = THREAD_DENIALS;
    int64_t count = LOG_COUNT;
    if (call->count > 3) {
        call_subcommand_syntax_error(call);
        return;
    }
    if (call->count == 3 && call_is(call, 2, VIEW("reset"))) {
        call_tell_server(call, THREAD_DENIALS_RESET);
        return;
    }
    if (call->count == 3 && !call_integer(call, 2, &count)) {
        return;
    }
    uint32_t most = count < 0 ? 0 : count > LIMIT_SHARDS * DENIALS_MOST ? LIMIT_SHARDS * DENIALS_MOST : (uint32_t)count;
    call_ask_threads_with(call, &log_kind, most, view_of(&question, 1));
}
