#include "front/access/rights.h"

#include "base/text/pattern.h"
#include "front/access/categories.h"
#include "front/commands/commands.h"
#include "users/dynamodb_rules.h"
#include "users/words.h"

struct command_rule {
    bool allows;
    uint32_t categories;           /* or, when there are none, */
    const struct command *command; /* with its subcommands */
    struct view first_argument;    /* if it has one, only with that */
};

struct key_rule {
    unsigned uses;
    struct view pattern;
};

enum { RIGHTS_KNOWN = 16 };

/* Whether it may run a command, found out before. */
struct known_right {
    const struct command *command;
    bool is_allowed;
};

/* A selector, prepared for checking commands. */
struct grant {
    const struct selector *selector;
    struct buffer commands;  /* struct command_rule: the last that fits decides */
    bool looks_at_arguments; /* some of them do */
    struct known_right known[RIGHTS_KNOWN];
    struct buffer keys; /* struct key_rule */
};

static size_t grant_count(const struct rights *rights) {
    return buffer_size(&rights->grants) / sizeof(struct grant);
}

static struct grant *grant_at(const struct rights *rights, size_t index) {
    return (struct grant *)(void *)rights->grants.data + index;
}

static void clear_grants(struct rights *rights) {
    for (size_t i = 0; i < grant_count(rights); i++) {
        buffer_release(&grant_at(rights, i)->commands);
        buffer_release(&grant_at(rights, i)->keys);
    }
    buffer_clear(&rights->grants);
}

void rights_release(struct rights *rights) {
    clear_grants(rights);
    buffer_release(&rights->name);
    buffer_release(&rights->rules);
    buffer_release(&rights->grants);
    user_release(&rights->user);
}

/* ---- rules of commands ---- */

static const char unknown_name[] = "Unknown command or category name in ACL";

/* "+get", "-config|get", "+@read", "+select|0". `ret_rule` has neither categories nor a command when it is about what
 * is refused here. */
static const char *read_rule(const struct command_index *commands, struct view rule, struct command_rule *ret_rule) {
    struct view name = view_slice(rule, 1, rule.size - 1);
    const struct refusal *refusal;
    *ret_rule = (struct command_rule){.allows = rule.data[0] == '+'};
    if (name.size > 0 && name.data[0] == '@') {
        ret_rule->categories = category_named(view_slice(name, 1, name.size - 1));
        return ret_rule->categories == 0 ? unknown_name : NULL;
    }
    size_t bar = view_find(name, '|');
    const struct command *command = command_find(commands, view_slice(name, 0, bar), &refusal);
    if (command == NULL) {
        return refusal != NULL || dynamodb_command_exists(name) ? NULL : unknown_name;
    }
    ret_rule->command = command;
    if (bar == name.size) {
        return NULL;
    }
    struct view behind = view_slice(name, bar + 1, name.size - bar - 1);
    if (command->subcommand_count == 0) {
        ret_rule->first_argument = behind;
        return !ret_rule->allows ? unknown_name : behind.size == 0 ? "Syntax error" : NULL;
    }
    size_t next_bar = view_find(behind, '|');
    ret_rule->command = command_find_subcommand(command, view_slice(behind, 0, next_bar));
    /* DEBUG has no subcommands in Redis, where "+debug|word" allows any word as the first argument. */
    bool allows_debug_word =
        ret_rule->allows && behind.size > 0 && view_equal(view_of_string(command->name), VIEW("debug"));
    bool is_known = ret_rule->command != NULL || allows_debug_word ||
                    refusal_of_subcommand(command, view_slice(behind, 0, next_bar)) != NULL;
    if (!is_known || (next_bar < behind.size && !ret_rule->allows)) {
        return unknown_name;
    }
    return next_bar < behind.size ? "Allowing first-arg of a subcommand is not supported" : NULL;
}

static const char *word_problem(const struct command_index *commands, struct view word) {
    struct command_rule read;
    if (word.size == 0 || (word.data[0] != '+' && word.data[0] != '-') ||
        view_equal_ignoring_case(view_slice(word, 1, word.size - 1), VIEW("@all"))) {
        return NULL;
    }
    return read_rule(commands, word, &read);
}

const char *command_rule_problem(const struct command_index *commands, struct view rule) {
    if (!rule_is_selector(rule)) {
        return word_problem(commands, rule);
    }
    struct view rest = view_slice(rule, 1, rule.size - 2);
    const char *problem = NULL;
    for (struct view word; problem == NULL && words_next(&rest, &word);) {
        problem = word_problem(commands, word);
    }
    return problem;
}

static struct grant grant_of(const struct selector *selector, const struct command_index *commands) {
    struct grant grant = {.selector = selector};
    struct view word;
    for (struct view rest = buffer_view(&selector->commands); words_next(&rest, &word);) {
        struct command_rule rule;
        /* A member of a later version may know more commands. */
        if (read_rule(commands, word, &rule) == NULL && (rule.categories != 0 || rule.command != NULL)) {
            buffer_append(&grant.commands, &rule, sizeof(rule));
            grant.looks_at_arguments = grant.looks_at_arguments || rule.first_argument.size > 0;
        }
    }
    for (struct view rest = buffer_view(&selector->keys); words_next(&rest, &word);) {
        struct key_rule rule;
        if (key_rule_read(word, &rule.uses, &rule.pattern)) {
            buffer_append(&grant.keys, &rule, sizeof(rule));
        }
    }
    return grant;
}

/* ---- a command that came ---- */

static bool is_about(const struct command_rule *rule, const struct command *command, uint32_t categories,
                     const struct view *arguments, size_t count) {
    if (rule->categories != 0) {
        return (categories & rule->categories) != 0;
    }
    if (rule->first_argument.size > 0) {
        return command == rule->command && count > 1 && view_equal_ignoring_case(arguments[1], rule->first_argument);
    }
    return command == rule->command ||
           (command->parent != NULL && rule->command->parent == NULL &&
            view_equal(view_of_string(command->parent), view_of_string(rule->command->name)));
}

static bool find_command(const struct grant *grant, const struct command *command, const struct view *arguments,
                         size_t count) {
    struct view bytes = buffer_view(&grant->commands);
    const struct command_rule *rules = (const void *)bytes.data;
    uint32_t categories = command_categories(command);
    for (size_t i = bytes.size / sizeof(*rules); i > 0; i--) {
        if (is_about(&rules[i - 1], command, categories, arguments, count)) {
            return rules[i - 1].allows;
        }
    }
    return grant->selector->begins_with_all;
}

/* Most users run few commands, again and again. */
static bool have_command(struct grant *grant, const struct command *command, const struct view *arguments,
                         size_t count) {
    struct known_right *known = &grant->known[(uintptr_t)command / sizeof(*command) % RIGHTS_KNOWN];
    if (known->command != command || grant->looks_at_arguments) {
        *known = (struct known_right){command, find_command(grant, command, arguments, count)};
    }
    return known->is_allowed;
}

static bool grant_has_key(const struct grant *grant, unsigned uses, struct view key) {
    struct view bytes = buffer_view(&grant->keys);
    const struct key_rule *rules = (const void *)bytes.data;
    for (size_t i = 0; i < bytes.size / sizeof(*rules); i++) {
        if ((rules[i].uses & uses) == uses && pattern_matches(rules[i].pattern, key, CASE_COUNTS)) {
            return true;
        }
    }
    return grant->selector->has_all_keys;
}

static bool grant_reads_all_keys(const struct grant *grant) {
    struct view bytes = buffer_view(&grant->keys);
    const struct key_rule *rules = (const void *)bytes.data;
    for (size_t i = 0; i < bytes.size / sizeof(*rules); i++) {
        if ((rules[i].uses & USER_READS) != 0 && view_equal(rules[i].pattern, VIEW("*"))) {
            return true;
        }
    }
    return grant->selector->has_all_keys;
}

static bool grant_has_channel(const struct grant *grant, struct view channel, bool is_pattern) {
    struct view rest = buffer_view(&grant->selector->channels);
    struct view word;
    while (words_next(&rest, &word)) {
        struct view pattern = view_slice(word, 1, word.size - 1);
        if (is_pattern ? view_equal(pattern, channel) : pattern_matches(pattern, channel, CASE_COUNTS)) {
            return true;
        }
    }
    return grant->selector->has_all_channels;
}

/* As Redis: to look whether a key is there any right to it will do. */
static unsigned uses_of(uint32_t key_flags) {
    const uint32_t writes = KEY_INSERT | KEY_DELETE | KEY_UPDATE;
    return ((key_flags & KEY_ACCESS) != 0 ? USER_READS : 0U) | ((key_flags & writes) != 0 ? USER_WRITES : 0U);
}

/* XCLAIM and XAUTOCLAIM reply with entries, although their key flags in Redis say that they only write. */
static bool is_claim(const struct command *command) {
    const struct view name = view_of_string(command->name);
    return view_equal(name, VIEW("xclaim")) || view_equal(name, VIEW("xautoclaim"));
}

/* ZADD with INCR replies with the new score, although its key flags, which are those of Redis, say that it only writes.
 * The options end at the first score, so a member named "incr" does not count. */
static bool is_zadd_incr(const struct command *command, const struct view *arguments, size_t count) {
    static const char *const other_options[] = {"nx", "xx", "gt", "lt", "ch"};
    bool is_option = view_equal(view_of_string(command->name), VIEW("zadd"));
    for (size_t i = 2; is_option && i < count; i++) {
        if (view_equal_ignoring_case(arguments[i], VIEW("incr"))) {
            return true;
        }
        is_option = false;
        for (size_t j = 0; j < sizeof(other_options) / sizeof(other_options[0]); j++) {
            is_option = is_option || view_equal_ignoring_case(arguments[i], view_of_string(other_options[j]));
        }
    }
    return false;
}

/* Whether one rule lets the user read every key with the prefix: it matches the prefix, and ends with a wildcard star.
 * After a bracket or a backslash, the star might be a literal. */
static bool reads_prefix(const struct grant *grant, struct view prefix) {
    struct view bytes = buffer_view(&grant->keys);
    const struct key_rule *rules = (const void *)bytes.data;
    for (size_t i = 0; i < bytes.size / sizeof(*rules); i++) {
        const struct view glob = rules[i].pattern;
        const bool is_open_ended = glob.size > 0 && glob.data[glob.size - 1] == '*' &&
                                   view_find(glob, '[') == glob.size && view_find(glob, '\\') == glob.size;
        if ((rules[i].uses & USER_READS) != 0 && is_open_ended && pattern_matches(glob, prefix, CASE_COUNTS)) {
            return true;
        }
    }
    return false;
}

static enum denial check_keys(const struct grant *grant, const struct command *command, const struct view *arguments,
                              size_t count, struct view *ret_key) {
    if (grant->selector->has_all_keys) {
        return DENIED_NOTHING;
    }
    /* None of these names a key. But a flush deletes every key, a library runs with the rights of all its callers, and
     * MONITOR shows what is written to every key. */
    bool changes_libraries = command->group == GROUP_SCRIPTING && (command->flags & COMMAND_WRITE) != 0;
    if (command->run == run_flushall || changes_libraries ||
        (command->run == run_monitor && !grant_reads_all_keys(grant))) {
        *ret_key = VIEW("*");
        return DENIED_KEY;
    }
    uint32_t extra_flags = is_zadd_incr(command, arguments, count) || is_claim(command) ? KEY_ACCESS : 0;
    for (size_t key = command_next_key(command, arguments, count, 0); key != 0;
         key = command_next_key(command, arguments, count, key)) {
        uint32_t flags = command_key_flags(command, arguments, count, key) | extra_flags;
        if (!grant_has_key(grant, uses_of(flags), arguments[key])) {
            *ret_key = arguments[key];
            return DENIED_KEY;
        }
    }
    for (size_t i = 0; command_sorts(command) && (i = command_next_pattern(arguments, count, i)) != 0;) {
        if (!reads_prefix(grant, view_slice(arguments[i], 0, view_find(arguments[i], '*')))) {
            *ret_key = arguments[i];
            return DENIED_KEY;
        }
    }
    return DENIED_NOTHING;
}

static enum denial check_channels(const struct grant *grant, const struct command *command,
                                  const struct view *arguments, size_t count, struct view *ret_channel) {
    bool is_listening =
        command->run == run_subscribe || command->run == run_psubscribe || command->run == run_ssubscribe;
    bool is_telling = command->run == run_publish || command->run == run_spublish;
    size_t end = is_listening ? count : is_telling ? 2 : 0;
    for (size_t i = 1; i < end; i++) {
        if (!grant_has_channel(grant, arguments[i], command->run == run_psubscribe)) {
            *ret_channel = arguments[i];
            return DENIED_CHANNEL;
        }
    }
    return DENIED_NOTHING;
}

static enum denial grant_check(struct grant *grant, const struct command *command, const struct view *arguments,
                               size_t count, struct view *ret_object) {
    /* As Redis, these run whatever the rules say: without them nobody could become somebody else. */
    if ((command->flags & COMMAND_NO_AUTH) == 0 && !have_command(grant, command, arguments, count)) {
        return DENIED_COMMAND;
    }
    enum denial denial = check_keys(grant, command, arguments, count, ret_object);
    return denial != DENIED_NOTHING ? denial : check_channels(grant, command, arguments, count, ret_object);
}

/* ---- all selectors of a user ---- */

static bool allows_command_named(const struct grant *grant, const struct command_index *commands, struct view name) {
    const struct refusal *refusal;
    return find_command(grant, command_find(commands, name, &refusal), &name, 1);
}

void rights_read(struct rights *rights, const struct command_index *commands, struct view rules) {
    clear_grants(rights);
    buffer_set(&rights->rules, rules);
    user_release(&rights->user);
    user_init(&rights->user);
    (void)user_read(&rights->user, rules);
    rights->has_all = false;
    rights->reads_all_keys = false;
    for (size_t i = 0; i < user_selector_count(&rights->user); i++) {
        const struct selector *selector = user_selector(&rights->user, i);
        const struct grant grant = grant_of(selector, commands);
        bool shows_values = i == 0 || allows_command_named(&grant, commands, VIEW("get")) ||
                            allows_command_named(&grant, commands, VIEW("monitor"));
        buffer_append(&rights->grants, &grant, sizeof(grant));
        rights->reads_all_keys |= shows_values && grant_reads_all_keys(&grant);
        rights->has_all |= selector->has_all_keys && selector->has_all_channels && selector->begins_with_all &&
                           buffer_size(&grant.commands) == 0;
    }
}

static size_t place_of(struct view argument, const struct view *arguments, size_t count) {
    size_t place = 0;
    while (place < count && arguments[place].data != argument.data) {
        place++;
    }
    return place;
}

/* As in Redis, the denial is that of the selector that came closest. */
enum denial rights_check(struct rights *rights, const struct command *command, const struct view *arguments,
                         size_t count, struct view *ret_object) {
    enum denial closest = DENIED_COMMAND;
    for (size_t i = 0; i < grant_count(rights); i++) {
        struct view object = {0};
        enum denial denial = grant_check(grant_at(rights, i), command, arguments, count, &object);
        if (denial == DENIED_NOTHING) {
            return denial;
        }
        if (denial > closest || (denial == closest && denial != DENIED_COMMAND &&
                                 place_of(object, arguments, count) > place_of(*ret_object, arguments, count))) {
            closest = denial;
            *ret_object = object;
        }
    }
    return closest;
}

bool rights_read_all_keys(const struct rights *rights) {
    return rights->reads_all_keys;
}

bool rights_have_key(const struct rights *rights, unsigned uses, struct view key) {
    bool has_key = false;
    for (size_t i = 0; i < grant_count(rights) && !has_key; i++) {
        has_key = grant_has_key(grant_at(rights, i), uses, key);
    }
    return has_key;
}

bool rights_have_channel(const struct rights *rights, struct view channel, bool is_pattern) {
    bool has_channel = false;
    for (size_t i = 0; i < grant_count(rights) && !has_channel; i++) {
        has_channel = grant_has_channel(grant_at(rights, i), channel, is_pattern);
    }
    return has_channel;
}
