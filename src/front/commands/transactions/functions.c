#include "front/commands/transactions/functions.h"

#include "base/text/pattern.h"
#include "front/commands/commands.h"
#include "front/pending/answer.h"
#include "front/scripts/lookup.h"
#include "front/access/rights.h"
#include "front/table_change.h"
#include "front/threads.h"
#include "rdb/format.h"
#include "rdb/payload.h"
#include "rdb/writer.h"

static const struct audit_note change_note = {.event = AUDIT_FUNCTIONS_CHANGED};

/* ---- loading ---- */

enum {
    /* The shard does nothing else meanwhile, so this stays well below the time after which its peers give it up. */
    LOAD_MS_MAX = 250,
    /* A longer gap between two polls is most likely a pause of the process. */
    POLL_CHARGED_MS_MAX = 50,
    /* Slow loads in a row, as in a pipeline, are refused once they are this far ahead of their share of the time. */
    LOAD_DEBT_MS_MAX = 100,
};

/* The libraries of one command, which share the time limit. */
struct loading {
    struct call *call;
    struct buffer change;
    uint64_t polled_ns;
    uint64_t spent_ns;
};

static bool has_time(void *self, const char **ret_error) {
    struct loading *loading = self;
    const struct front_port *port = &loading->call->front->port;
    uint64_t now_ns = port->core != NULL ? core_work_clock(port->core) : 0;
    uint64_t gap_ns = loading->polled_ns != 0 ? now_ns - loading->polled_ns : 0;
    (void)ret_error;
    loading->polled_ns = now_ns;
    loading->spent_ns += gap_ns < POLL_CHARGED_MS_MAX * NS_PER_MS ? gap_ns : POLL_CHARGED_MS_MAX * NS_PER_MS;
    return loading->spent_ns < LOAD_MS_MAX * NS_PER_MS;
}

static void write_log(void *self, int level, struct view text) {
    const struct loading *loading = self;
    if (loading->call->front->port.driver.script_log != NULL) {
        loading->call->front->port.driver.script_log(level, text);
    }
}

/* Returns false after writing an error. */
static bool add_library(struct loading *loading, struct view code) {
    const struct script_world world = {.self = loading, .log = write_log, .poll = has_time};
    struct call *call = loading->call;
    struct front *front = call->front;
    struct buffer error = {0};
    front->scripts = front->scripts == NULL ? scripts_new() : front->scripts;
    uint64_t spent_before_ns = loading->spent_ns;
    uint64_t now_ns = call->turn->now.ns;
    uint64_t debt_ns = front->loads_paid_at.ns > now_ns ? front->loads_paid_at.ns - now_ns : 0;
    if (loading->polled_ns == 0 && debt_ns > LOAD_DEBT_MS_MAX * NS_PER_MS) {
        resp_write_error(&error,
                         VIEW("BUSY this node has spent too long loading libraries; nothing was done. Retry shortly"));
    } else if (!has_time(loading, NULL)) {
        resp_write_error(&error, VIEW("ERR FUNCTION LOAD timeout; load the libraries one at a time"));
    } else if (script_register_library(front->scripts, code, &world, &loading->change, &error) &&
               buffer_size(&loading->change) > 1 + FUNCTION_TABLE_BYTES_MAX) {
        resp_write_error(&error, VIEW(FUNCTION_TABLE_FULL));
    }
    (void)has_time(loading, NULL);
    /* The extra quarter is left for other clients. */
    front->loads_paid_at.ns = now_ns + debt_ns + (loading->spent_ns - spent_before_ns) * 5 / 4;
    bool is_added = buffer_size(&error) == 0;
    if (!is_added) {
        call_error(call, view_slice(buffer_view(&error), 1, buffer_size(&error) - strlen("-\r\n")));
    }
    buffer_release(&error);
    return is_added;
}

static bool has_library(const struct front *front, struct view name) {
    struct function_library library;
    for (struct reader reader = reader_of(front->functions.table); function_library_read(&reader, &library);) {
        if (view_equal(library.name, name)) {
            return true;
        }
    }
    return false;
}

/* FUNCTION LOAD [REPLACE] code */
void run_function_load(struct call *call) {
    const struct view code = call->arguments[call->count - 1];
    struct loading loading = {.call = call};
    struct buffer reply = {0};
    struct view name;
    for (size_t i = 2; i < call->count - 1; i++) {
        if (!call_is(call, i, VIEW("replace"))) {
            CALL_ERROR_OF(call, VIEW("ERR Unknown option given: "), call->arguments[i]);
            return;
        }
    }
    if (call_must_wait_alone(call)) {
        return;
    }
    write_u8(&loading.change, call->count > 3 ? FUNCTIONS_REPLACE : FUNCTIONS_LOAD);
    /* Applications load their library at every start, so this answer needs neither Lua nor a majority. */
    if (script_read_library_name(code, &name, &reply) && call->count == 3 && has_library(call->front, name)) {
        CALL_ERROR_OF(call, VIEW("ERR Library '"), name, VIEW("' already exists"));
    } else if (add_library(&loading, code)) {
        resp_write_bulk(&reply, name);
        table_change_submit(call, TABLE_FUNCTIONS, &change_note, buffer_view(&loading.change), buffer_view(&reply));
    }
    buffer_release(&reply);
    buffer_release(&loading.change);
}

/* Every version of RDB from 10 on stores libraries in the same way. */
static bool add_payload(struct loading *loading, struct view payload) {
    struct call *call = loading->call;
    struct rdb_input input;
    if (!rdb_payload_open(payload, &input)) {
        call_error(call, VIEW("ERR DUMP payload version or checksum are wrong"));
        return false;
    }
    struct rdb_reader reader = rdb_reader_of(input, call->turn->arena);
    reader.budget_bytes = 2 * (uint64_t)FUNCTION_TABLE_BYTES_MAX;
    while (reader.input.offset < reader.input.end) {
        if (rdb_read_fixed(&reader, 1) != RDB_OPCODE_FUNCTIONS) {
            call_error(call, VIEW("ERR given type is not a function"));
            return false;
        }
        struct view code = rdb_read_string(&reader);
        if (!rdb_ok(&reader)) {
            call_error(call, reader.status == RDB_OVER_BUDGET ? VIEW(FUNCTION_TABLE_FULL)
                                                              : VIEW("ERR Failed loading library payload"));
            return false;
        }
        if (!add_library(loading, code)) {
            return false;
        }
    }
    return true;
}

/* FUNCTION RESTORE payload [FLUSH | APPEND | REPLACE] */
void run_function_restore(struct call *call) {
    static const char *const policies[] = {
        [FUNCTIONS_APPEND] = "append", [FUNCTIONS_REPLACE] = "replace", [FUNCTIONS_FLUSH] = "flush"};
    struct loading loading = {.call = call};
    uint8_t policy = FUNCTIONS_APPEND;
    while (call->count == 4 && policy <= FUNCTIONS_FLUSH && !call_is(call, 3, view_of_string(policies[policy]))) {
        policy++;
    }
    write_u8(&loading.change, policy);
    if (call->count > 4) {
        call_subcommand_syntax_error(call);
    } else if (policy > FUNCTIONS_FLUSH) {
        call_error(call, VIEW("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE."));
    } else if (!call_must_wait_alone(call) && add_payload(&loading, call->arguments[2])) {
        table_change_submit(call, TABLE_FUNCTIONS, &change_note, buffer_view(&loading.change), VIEW("+OK\r\n"));
    }
    buffer_release(&loading.change);
}

/* ---- deleting ---- */

/* Frameworks clean up when they start. Until the first library is loaded, that needs no majority. */
static bool may_have_libraries(const struct front *front) {
    return front->functions.version > 0;
}

void run_function_delete(struct call *call) {
    struct buffer *change = &call->front->encoding;
    if (!may_have_libraries(call->front)) {
        call_error(call, VIEW("ERR Library not found"));
        return;
    }
    buffer_clear(change);
    write_u8(change, FUNCTIONS_DELETE);
    write_bytes(change, call->arguments[2]);
    table_change_submit(call, TABLE_FUNCTIONS, &change_note, buffer_view(change), VIEW("+OK\r\n"));
}

void run_function_flush(struct call *call) {
    const uint8_t change = FUNCTIONS_FLUSH;
    if (call->count > 3) {
        call_subcommand_syntax_error(call);
        return;
    }
    if (!accepts_flush(call, VIEW("ERR FUNCTION FLUSH only supports SYNC|ASYNC option"))) {
        return;
    }
    if (may_have_libraries(call->front)) {
        table_change_submit(call, TABLE_FUNCTIONS, &change_note, view_of(&change, 1), VIEW("+OK\r\n"));
    } else {
        call_ok(call);
    }
}

/* ---- listing ---- */

static void write_function(struct buffer *reply, const struct function *function, int protocol) {
    size_t flag_count = 0;
    resp_write_map(reply, 3, protocol);
    resp_write_text_field(reply, VIEW("name"), function->name);
    resp_write_bulk(reply, VIEW("description"));
    if (function->has_description) {
        resp_write_bulk(reply, function->description);
    } else {
        resp_write_null(reply, protocol);
    }
    for (unsigned bit = 0; bit < SCRIPT_FLAG_COUNT; bit++) {
        flag_count += function->flags >> bit & 1;
    }
    resp_write_bulk(reply, VIEW("flags"));
    resp_write_set(reply, flag_count, protocol);
    for (unsigned bit = 0; bit < SCRIPT_FLAG_COUNT; bit++) {
        if ((function->flags >> bit & 1) != 0) {
            resp_write_simple(reply, view_of_string(script_flag_names[bit]));
        }
    }
}

static void write_library(struct buffer *reply, const struct function_library *library, bool with_code, int protocol) {
    struct function function;
    size_t count = 0;
    resp_write_map(reply, with_code ? 4 : 3, protocol);
    resp_write_text_field(reply, VIEW("library_name"), library->name);
    resp_write_text_field(reply, VIEW("engine"), VIEW("LUA"));
    resp_write_bulk(reply, VIEW("functions"));
    for (struct reader reader = reader_of(library->functions); function_read(&reader, &function);) {
        count++;
    }
    resp_write_array(reply, count);
    for (struct reader reader = reader_of(library->functions); function_read(&reader, &function);) {
        write_function(reply, &function, protocol);
    }
    if (with_code) {
        resp_write_text_field(reply, VIEW("library_code"), library->code);
    }
}

/* FUNCTION LIST [LIBRARYNAME pattern] [WITHCODE] */
void run_function_list(struct call *call) {
    const struct view *pattern = NULL;
    bool with_code = false;
    for (size_t i = 2; i < call->count; i++) {
        if (!with_code && call_is(call, i, VIEW("withcode"))) {
            with_code = true;
        } else if (pattern != NULL || !call_is(call, i, VIEW("libraryname"))) {
            CALL_ERROR_OF(call, VIEW("ERR Unknown argument "), call->arguments[i]);
            return;
        } else if (++i == call->count) {
            call_error(call, VIEW("ERR library name argument was not given"));
            return;
        } else {
            pattern = &call->arguments[i];
        }
    }
    struct function_library library;
    struct pattern_budget budget = pattern_budget_for_short_names();
    struct buffer items = {0};
    size_t count = 0;
    for (struct reader reader = reader_of(call->front->functions.table); function_library_read(&reader, &library);) {
        if (pattern == NULL || pattern_matches_within(*pattern, library.name, CASE_ASIDE, &budget)) {
            write_library(&items, &library, with_code, call_protocol(call));
            count++;
        }
    }
    if (pattern_budget_is_spent(&budget)) {
        call_limit_error(call, VIEW(PATTERN_TOO_COMPLEX));
    } else {
        resp_write_array(call->reply, count);
        buffer_append_view(call->reply, buffer_view(&items));
    }
    buffer_release(&items);
}

void run_function_dump(struct call *call) {
    struct function_library library;
    struct buffer payload = {0};
    for (struct reader reader = reader_of(call->front->functions.table); function_library_read(&reader, &library);) {
        write_u8(&payload, RDB_OPCODE_FUNCTIONS);
        rdb_write_string(&payload, library.code);
    }
    rdb_payload_finish(&payload, RDB_VERSION_REDIS_7);
    resp_write_bulk(call->reply, buffer_view(&payload));
    buffer_release(&payload);
}

void functions_provide_library(const struct front *front, struct reader *question, struct buffer *answer) {
    if (front->options.shard_index != 0 || front->functions.version < read_varint(question)) {
        return;
    }
    const struct function_entry *function =
        function_index_find(&front->functions, read_bytes(question, reader_left(question)));
    write_varint(answer, front->functions.version);
    if (function != NULL) {
        function_library_write(answer, function->library);
    }
}

/* ---- FUNCTION STATS ---- */

enum { HEAD_WORDS = 3 /* FCALL name numkeys */, SHOWN_WORDS_MAX = 32, SHOWN_BYTES_MAX = 128 };

void functions_describe_long_call(const struct front *front, struct buffer *answer) {
    uint8_t number[DECIMAL_BYTES_MOST];
    uint64_t ran_ms = 0;
    const struct script_message *call =
        front->port.long_function != NULL ? front->port.long_function(front->port.self, &ran_ms) : NULL;
    if (call == NULL) {
        return;
    }
    write_varint(answer, ran_ms);
    write_sized(answer, call->is_read_only ? VIEW("fcall_ro") : VIEW("fcall"));
    write_sized(answer, call->text);
    write_sized(answer, view_of(number, (size_t)(decimal_store(number, call->key_count) - number)));
    for (size_t i = 0; i < call->key_count + call->argument_count && HEAD_WORDS + i < SHOWN_WORDS_MAX; i++) {
        struct view word = i < call->key_count ? call->keys[i] : call->arguments[i - call->key_count];
        write_sized(answer, view_slice(word, 0, word.size < SHOWN_BYTES_MAX ? word.size : SHOWN_BYTES_MAX));
    }
}

/* Like the slow log, it shows another client's keys and arguments only to a user who may read all keys. */
static void write_long_call(struct answer *answer, struct view description) {
    const struct session *session = answer->pending->session;
    bool sees_all = session != NULL && session->user != NULL && rights_read_all_keys(session->user);
    struct view words[SHOWN_WORDS_MAX] = {0};
    struct reader reader = reader_of(description);
    uint64_t ran_ms = read_varint(&reader);
    size_t count = 0;
    while (count < (sees_all ? SHOWN_WORDS_MAX : HEAD_WORDS) && reader_left(&reader) > 0) {
        words[count++] = read_sized(&reader);
    }
    resp_write_map(answer->reply, 3, answer->pending->protocol);
    resp_write_text_field(answer->reply, VIEW("name"), words[1]);
    resp_write_bulk(answer->reply, VIEW("command"));
    resp_write_command(answer->reply, words, count);
    resp_write_count_field(answer->reply, VIEW("duration_ms"), ran_ms);
}

static void finish_stats(struct answer *answer) {
    struct buffer *reply = answer->reply;
    int protocol = answer->pending->protocol;
    struct reader threads = pending_pieces(answer->pending);
    struct view long_call = {0};
    if (!answer_all_good(answer)) {
        return;
    }
    while (long_call.size == 0 && threads_read(&threads, &long_call)) {
    }
    resp_write_map(reply, 2, protocol);
    resp_write_bulk(reply, VIEW("running_script"));
    if (long_call.size > 0) {
        write_long_call(answer, long_call);
    } else {
        resp_write_null(reply, protocol);
    }
    resp_write_bulk(reply, VIEW("engines"));
    resp_write_map(reply, 1, protocol);
    resp_write_bulk(reply, VIEW("LUA"));
    resp_write_map(reply, 2, protocol);
    resp_write_count_field(reply, VIEW("libraries_count"), answer->front->functions.library_count);
    resp_write_count_field(reply, VIEW("functions_count"), answer->front->functions.function_count);
}

static const struct pending_kind stats_kind = ASKS_ALL_THREADS(finish_stats);

void run_function_stats(struct call *call) {
    const uint8_t question = THREAD_LONG_FUNCTION;
    call_ask_all_threads(call, &stats_kind, LOOKUP_MS, view_of(&question, 1));
}
