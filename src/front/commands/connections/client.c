/* CLIENT: what a connection is called, and who else is connected. */
#include "base/text/ascii.h"
#include "front/clients.h"
#include "front/commands/commands.h"
#include "front/pending/answer.h"
#include "front/threads.h"
#include "front/access/users.h"
#include "ring/database.h"

void run_client_id(struct call *call) {
    resp_write_integer(call->reply, (int64_t)call->session->id);
}

bool client_set_name(struct call *call, struct view name) {
    if (!ascii_is_graphic(name)) {
        call_error(call, VIEW("ERR Client names cannot contain spaces, newlines or special characters."));
        return false;
    }
    if (name.size > CLIENT_TEXT_BYTES) {
        call_error(call, VIEW("ERR Client names cannot be longer than 256 bytes."));
        return false;
    }
    session_keep(call->front, &call->session->name, name);
    return true;
}

void run_client_setname(struct call *call) {
    if (client_set_name(call, call->arguments[2])) {
        call_ok(call);
    }
}

void run_client_getname(struct call *call) {
    if (call->session->name.size > 0) {
        resp_write_bulk(call->reply, blob_view(&call->session->name));
    } else {
        resp_write_null(call->reply, call_protocol(call));
    }
}

void run_client_setinfo(struct call *call) {
    struct session *session = call->session;
    bool is_name = call_is(call, 2, VIEW("lib-name"));
    struct view value = call->arguments[3];
    if (!is_name && !call_is(call, 2, VIEW("lib-ver"))) {
        CALL_ERROR_OF(call, VIEW("ERR Unrecognized option '"), call->arguments[2], VIEW("'"));
    } else if (!ascii_is_graphic(value) || value.size > CLIENT_TEXT_BYTES) {
        CALL_ERROR_OF(call, VIEW("ERR "), is_name ? VIEW("lib-name") : VIEW("lib-ver"),
                      VIEW(" cannot contain spaces, newlines or special characters."));
    } else {
        session_keep(call->front, is_name ? &session->library_name : &session->library_version, value);
        call_ok(call);
    }
}

/* Unknown capabilities are ignored, so that a newer client can name them. */
void run_client_capa(struct call *call) {
    for (size_t i = 2; i < call->count; i++) {
        call->session->follows_redirects |= call_is(call, i, VIEW("redirect"));
    }
    call_ok(call);
}

/* The flag, unless it is neither ON nor OFF. */
static bool read_switch(struct call *call, bool *ret) {
    if (!call_is(call, 2, VIEW("on")) && !call_is(call, 2, VIEW("off"))) {
        call_syntax_error(call);
        return false;
    }
    *ret = call_is(call, 2, VIEW("on"));
    call_ok(call);
    return true;
}

void run_client_no_evict(struct call *call) {
    (void)read_switch(call, &call->session->never_evict);
}

static bool evicts_by_use(const struct front *front) {
    const struct keyspace_table *table = front->port.core != NULL ? core_cluster(front->port.core).keyspaces : NULL;
    for (size_t i = 0; table != NULL && i < table->count; i++) {
        const enum eviction_policy policy = table->keyspaces[i].policy;
        if (policy == EVICT_ALLKEYS_LRU || policy == EVICT_ALLKEYS_LFU || policy == EVICT_VOLATILE_LRU ||
            policy == EVICT_VOLATILE_LFU) {
            return true;
        }
    }
    return false;
}

/* Without such a policy no read leaves a trace, so the client has what it asks for. */
void run_client_no_touch(struct call *call) {
    if (call_is(call, 2, VIEW("on")) && evicts_by_use(call->front)) {
        call_error(call, VIEW("ERR CLIENT NO-TOUCH is not supported while a keyspace has an LRU or LFU policy: the "
                              "reads of every client count for eviction"));
    } else {
        (void)read_switch(call, &call->session->never_touch);
    }
}

/* ---- CLIENT INFO, CLIENT LIST, CLIENT KILL ---- */

void run_client_info(struct call *call) {
    struct buffer *text = &call->front->encoding;
    buffer_clear(text);
    client_append(text, call->session, call->turn->now);
    resp_write_verbatim(call->reply, "txt", buffer_view(text), call_protocol(call));
}

/* Reads one id, and any numbers after it. Returns how many there are, or 0 after an error. */
static size_t read_ids(struct call *call, size_t first, struct view *ret_ids) {
    const bool is_kill = call->command->run == run_client_kill;
    struct buffer *ids = &call->front->ids;
    size_t end = first;
    buffer_clear(ids);
    for (; end < call->count; end++) {
        int64_t id = 0;
        const bool is_number = view_to_int64(call->arguments[end], &id);
        if (!is_number && end > first) {
            break;
        }
        if (!is_number || id <= 0) {
            call_error(call, is_kill ? VIEW("ERR client-id should be greater than 0") : VIEW("ERR Invalid client ID"));
            return 0;
        }
        if (end - first == CLIENT_IDS_MOST) {
            call_error(call, VIEW("ERR too many client IDs: the limit is 1024 per command"));
            return 0;
        }
        write_sized(ids, call->arguments[end]);
    }
    *ret_ids = arena_copy(call->turn->arena, buffer_view(ids));
    return end - first;
}

static bool check_type(struct call *call, size_t argument) {
    static const char *const types[] = {"normal", "pubsub", "master", "primary", "replica", "slave"};
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        if (call_is(call, argument, view_of_string(types[i]))) {
            return true;
        }
    }
    CALL_ERROR_OF(call, VIEW("ERR Unknown client type '"), call->arguments[argument], VIEW("'"));
    return false;
}

static bool check_user(struct call *call, struct view name) {
    const bool exists = users_find(buffer_view(&call->front->users), name, &(struct user_line){0});
    if (!exists) {
        CALL_ERROR_OF(call, VIEW("ERR No such user '"), name, VIEW("'"));
    }
    return exists;
}

/* Every connection is compared with each letter, so their number is limited too. */
static bool check_letters(struct call *call, struct view letters, struct view known, struct view error) {
    bool is_valid = letters.size <= CLIENT_TEXT_BYTES;
    for (size_t i = 0; is_valid && i < letters.size; i++) {
        is_valid = view_find(known, letters.data[i]) < known.size;
    }
    if (!is_valid) {
        CALL_ERROR_OF(call, error, view_truncated(letters, CLIENT_TEXT_BYTES));
    }
    return is_valid;
}

static bool check_number(struct call *call, struct view text, struct view name, bool is_database) {
    int64_t number;
    if (!view_to_int64(text, &number)) {
        CALL_ERROR_OF(call, VIEW("ERR "), name, VIEW(" is not an integer or out of range"));
    } else if (is_database && (number < 0 || number >= DATABASE_COUNT)) {
        CALL_ERROR_OF(call, VIEW("ERR "), name, VIEW(" number should be between 0 and 15"));
    } else if (!is_database && number <= 0) {
        CALL_ERROR_OF(call, VIEW("ERR "), name, VIEW(" should be greater than 0"));
    } else {
        return true;
    }
    return false;
}

static bool check_value(struct call *call, enum client_property property, size_t argument, bool is_excluded) {
    const struct view value = call->arguments[argument];
    switch (property) {
    case CLIENT_TYPE:
        return check_type(call, argument);
    case CLIENT_USER:
        return check_user(call, value);
    case CLIENT_DATABASE:
        return check_number(call, value, is_excluded ? VIEW("NOT-DB") : VIEW("DB"), true);
    case CLIENT_FLAGS: /* Valkey's letters; Gramme's connections never have most of them */
        return check_letters(call, value, VIEW("ABEIMNOPRSTUbcdeirtux"),
                             is_excluded ? VIEW("ERR Unknown flags found in the NOT-FLAGS filter: ")
                                         : VIEW("ERR Unknown flags found in the provided filter: "));
    case CLIENT_CAPABILITIES:
        return check_letters(call, value, VIEW("r"),
                             is_excluded ? VIEW("ERR Unknown capa found in the NOT-CAPA filter: ")
                                         : VIEW("ERR Unknown capa found in the provided filter: "));
    case CLIENT_AGE:
        return check_number(call, value, VIEW("maxage"), false);
    case CLIENT_IDLE_TIME:
        return check_number(call, value, VIEW("idle"), false);
    default:
        return true;
    }
}

/* Returns CLIENT_PROPERTY_COUNT if the word names no property. */
static enum client_property property_named(struct view word, bool *ret_is_excluded) {
    static const char *const names[CLIENT_PROPERTY_COUNT] = {
        [CLIENT_ID] = "id",
        [CLIENT_TYPE] = "type",
        [CLIENT_USER] = "user",
        [CLIENT_ADDRESS] = "addr",
        [CLIENT_LOCAL_ADDRESS] = "laddr",
        [CLIENT_HOST] = "ip",
        [CLIENT_NAME] = "name",
        [CLIENT_LIBRARY_NAME] = "lib-name",
        [CLIENT_LIBRARY_VERSION] = "lib-ver",
        [CLIENT_DATABASE] = "db",
        [CLIENT_FLAGS] = "flags",
        [CLIENT_CAPABILITIES] = "capa",
        [CLIENT_AGE] = "maxage",
        [CLIENT_IDLE_TIME] = "idle",
    };
    const struct view negation = VIEW("not-");
    *ret_is_excluded = view_equal_ignoring_case(view_truncated(word, negation.size), negation);
    word = *ret_is_excluded ? view_from(word, negation.size) : word;
    enum client_property property = 0;
    while (property < CLIENT_PROPERTY_COUNT && !view_equal_ignoring_case(word, view_of_string(names[property]))) {
        property++;
    }
    const bool is_time = property == CLIENT_AGE || property == CLIENT_IDLE_TIME;
    return *ret_is_excluded && is_time ? CLIENT_PROPERTY_COUNT : property;
}

/* Returns how many values follow the option, or 0 after an error. */
static size_t read_filter_option(struct call *call, size_t option, struct client_filter *filter) {
    bool is_excluded;
    const enum client_property property = property_named(call->arguments[option], &is_excluded);
    const bool has_value = option + 1 < call->count;
    if (has_value && call_is(call, option, VIEW("skipme")) &&
        (call_is(call, option + 1, VIEW("yes")) || call_is(call, option + 1, VIEW("no")))) {
        filter->skips_asker = call_is(call, option + 1, VIEW("yes"));
        return 1;
    }
    if (!has_value || property == CLIENT_PROPERTY_COUNT) {
        call_syntax_error(call);
        return 0;
    }
    struct client_criterion *condition = is_excluded ? &filter->excluded[property] : &filter->required[property];
    struct client_criterion earlier = *condition;
    *condition = (struct client_criterion){true, call->arguments[option + 1]};
    if (property != CLIENT_ID) {
        return check_value(call, property, option + 1, is_excluded) ? 1 : 0;
    }
    if (is_excluded && earlier.is_set) {
        call_error(call, VIEW("ERR NOT-ID can be given only once; list all the IDs after it"));
        return 0;
    }
    return read_ids(call, option + 1, &condition->value);
}

/* Of two options with the same name, the later one counts. */
static bool read_filter(struct call *call, struct client_filter *filter) {
    for (size_t option = 2; option < call->count;) {
        const size_t values = read_filter_option(call, option, filter);
        if (values == 0) {
            return false;
        }
        option += 1 + values;
    }
    return true;
}

static void ask(struct call *call, enum thread_question question, const struct server_kinds *kinds,
                struct client_filter *filter) {
    struct buffer *text = &call->front->encoding;
    filter->asker = call->session->id;
    buffer_clear(text);
    write_u8(text, (uint8_t)question);
    client_filter_write(text, filter);
    call_ask_server(call, kinds, NULL, buffer_view(text));
}

static void finish_list(struct answer *answer) {
    struct buffer *text = &answer->front->encoding;
    struct reader answers = pending_pieces(answer->pending);
    struct view lines;
    if (!answer_all_good(answer)) {
        return;
    }
    buffer_clear(text);
    while (threads_read(&answers, &lines)) {
        buffer_append_view(text, lines);
    }
    resp_write_verbatim(answer->reply, "txt", buffer_view(text), answer->pending->protocol);
}

static const struct server_kinds list_kind = SERVER_KINDS(finish_list);

void run_client_list(struct call *call) {
    struct client_filter filter = {0};
    if (read_filter(call, &filter)) {
        ask(call, THREAD_CLIENTS, &list_kind, &filter);
    }
}

/* ---- CLIENT KILL ---- */

static bool count_met(struct answer *answer, uint64_t *ret_count) {
    struct reader answers = pending_pieces(answer->pending);
    struct view told;
    *ret_count = 0;
    if (!answer_all_good(answer)) {
        return false;
    }
    while (threads_read(&answers, &told)) {
        struct reader number = reader_of(told);
        *ret_count += read_u64(&number);
    }
    return true;
}

static void finish_count(struct answer *answer) {
    uint64_t count;
    if (count_met(answer, &count)) {
        resp_write_integer(answer->reply, (int64_t)count);
    }
}

static void finish_kill_at(struct answer *answer) {
    uint64_t count;
    if (!count_met(answer, &count)) {
        return;
    }
    if (count > 0) {
        resp_write_raw(answer->reply, VIEW("+OK\r\n"));
    } else {
        answer_error(answer, VIEW("ERR No such client"));
    }
}

static const struct server_kinds count_kind = SERVER_KINDS(finish_count);
static const struct server_kinds kill_at_kind = SERVER_KINDS(finish_kill_at);

/* A single argument is an address. */
void run_client_kill(struct call *call) {
    struct client_filter filter = {.skips_asker = call->count > 3};
    if (call->count == 3) {
        filter.required[CLIENT_ADDRESS] = (struct client_criterion){true, call->arguments[2]};
        ask(call, THREAD_KILL, &kill_at_kind, &filter);
    } else if (read_filter(call, &filter)) {
        ask(call, THREAD_KILL, &count_kind, &filter);
    }
}

/* ---- CLIENT UNBLOCK ---- */

/* CLIENT UNBLOCK id [TIMEOUT | ERROR] */
void run_client_unblock(struct call *call) {
    int64_t id;
    bool with_error = call->count == 4 && call_is(call, 3, VIEW("error"));
    if (call->count > 4) {
        CALL_ERROR_OF(call, VIEW("ERR unknown subcommand or wrong number of arguments for '"), call->arguments[1],
                      VIEW("'. Try CLIENT HELP."));
    } else if (call->count == 4 && !with_error && !call_is(call, 3, VIEW("timeout"))) {
        call_error(call, VIEW("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR"));
    } else if (call_integer(call, 2, &id)) {
        struct buffer *question = &call->front->encoding;
        buffer_clear(question);
        write_u8(question, THREAD_UNBLOCK);
        write_u64(question, (uint64_t)id);
        write_u8(question, with_error ? 1 : 0);
        call_ask_server(call, &count_kind, NULL, buffer_view(question));
    }
}

/* ---- CLIENT PAUSE ---- */

static const struct server_kinds pause_kind = SERVER_KINDS(threads_finish_ok);

static void ask_to_pause(struct call *call, uint64_t ms, bool is_for_writes) {
    struct buffer *question = &call->front->encoding;
    buffer_clear(question);
    write_u8(question, THREAD_PAUSE);
    write_u64(question, ms);
    write_u8(question, is_for_writes ? 1 : 0);
    call_ask_server(call, &pause_kind, NULL, buffer_view(question));
}

/* CLIENT PAUSE ms [WRITE | ALL] */
void run_client_pause(struct call *call) {
    int64_t ms;
    bool is_for_writes = call->count == 4 && call_is(call, 3, VIEW("write"));
    if (call->count > 4 || (call->count == 4 && !is_for_writes && !call_is(call, 3, VIEW("all")))) {
        call_error(call, VIEW("ERR CLIENT PAUSE mode must be WRITE or ALL"));
    } else if (!view_to_int64(call->arguments[2], &ms)) {
        call_error(call, VIEW("ERR timeout is not an integer or out of range"));
    } else if (ms < 0) {
        call_error(call, VIEW("ERR timeout is negative"));
    } else {
        ask_to_pause(call, (uint64_t)ms, is_for_writes);
    }
}

void run_client_unpause(struct call *call) {
    ask_to_pause(call, 0, false);
}

/* ---- CLIENT REPLY ---- */

void run_client_reply(struct call *call) {
    struct session *session = call->session;
    if (call_is(call, 2, VIEW("on"))) {
        session->replies = REPLIES_ON;
        call_ok(call);
    } else if (call_is(call, 2, VIEW("off"))) {
        session->replies = REPLIES_OFF;
    } else if (call_is(call, 2, VIEW("skip"))) {
        session->replies = session->replies == REPLIES_OFF ? REPLIES_OFF : REPLIES_SKIP_NEXT;
    } else {
        call_syntax_error(call);
    }
}
