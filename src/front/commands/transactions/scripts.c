/* EVAL and its like. A script travels to the first owner in reach of its key, which holds the key, runs it on a copy
 * and writes what became of that (transactions/execution/single_key.h). */
#include "front/commands/commands.h"
#include "core/api.h"
#include "front/monitoring/latency.h"
#include "front/pending/answer.h"
#include "front/scripts/lookup.h"
#include "front/monitoring/monitors.h"
#include "front/scripts/reports.h"
#include "front/threads.h"
#include "front/transactions/transaction_plan.h"
#include "front/access/users.h"
#include "script/script.h"
#include "wire/transactions/script_message.h"

/* Where nobody can know whether a script was done, its connection ends without a reply, as under a server that dies:
 * libraries are made for that. An error they take for "nothing was done", and some then do the same without a script:
 * django-redis adds by GET and SET, over what others add meanwhile. */
static void finish_eval(struct answer *answer) {
    if (answer->result->outcome == OUTCOME_INDOUBT && !answer->pending->is_muted) {
        latency_error(answer->front, VIEW("INDOUBT"));
        answer->pending->session->is_closing = true;
    } else if (answer_is_good(answer)) {
        answer_relay(answer, report_strip(answer));
    }
}

static struct view encode_script(struct front *front, const struct script_message *message) {
    buffer_clear(&front->encoding);
    script_message_encode(&front->encoding, message);
    return buffer_view(&front->encoding);
}

/* The pending command's `extra` is the operation that has carried only the hash. */
static bool resend_with_text(struct answer *answer, struct operation *ret_operation) {
    struct reader sent = reader_of(blob_view(&answer->pending->extra));
    struct script_message message;
    struct buffer text = {0};
    if (answer->result->reason != REASON_UNKNOWN_SCRIPT || answer->part > 0 ||
        !operation_decode(&sent, ret_operation) ||
        !script_message_decode(ret_operation->value, answer->arena, &message)) {
        return false;
    }
    write_bytes(&text, message.text);
    write_bytes(&text, texts_find(&answer->front->texts, message.text));
    message.text = buffer_view(&text);
    ret_operation->key = arena_copy(answer->arena, ret_operation->key);
    ret_operation->value = encode_script(answer->front, &message);
    buffer_release(&text);
    return true;
}

static const struct pending_kind eval_kind = {.gather = report_deliver,
                                              .next = resend_with_text,
                                              .finish = finish_eval,
                                              .is_alone = true,
                                              .outlives_session = true};

/* Names as the client said them. */
static struct view *plain_keys(const struct call *call, size_t count) {
    struct view *keys = ARENA_ARRAY(call->turn->arena, struct view, count);
    for (size_t i = 0; i < count; i++) {
        struct view key = call->arguments[3 + i];
        keys[i] = call->session->database == 0 ? key : database_strip(key);
    }
    return keys;
}

static bool calls_function(const struct call *call) {
    return call->command->run == run_fcall;
}

static const struct function_entry *function_of(const struct call *call) {
    return function_index_find(&call->front->functions, call->arguments[1]);
}

/* A valid call of an unknown function goes to its coordinator, whose table may be later than this node's. */
static bool may_call_function(struct call *call) {
    int64_t keys;
    bool is_number = view_to_int64(call->arguments[2], &keys);
    bool is_valid = is_number && keys >= 0 && keys <= (int64_t)call->count - 3;
    if (!is_valid && function_of(call) == NULL) {
        call_error(call, VIEW(FUNCTION_NOT_FOUND));
        return false;
    }
    if (!is_number) {
        call_error(call, VIEW("ERR Bad number of keys provided"));
    }
    return is_number;
}

/* False, with an error written: it is none that can run. */
static bool read_script(struct call *call, struct view text, bool is_read_only, struct script_message *ret_message) {
    int64_t keys;
    struct script_flags flags = {0};
    if ((calls_function(call) && !may_call_function(call)) || !call_integer(call, 2, &keys)) {
        return false;
    }
    if (keys > (int64_t)call->count - 3) {
        call_error(call, VIEW("ERR Number of keys can't be greater than number of args"));
        return false;
    }
    if (keys < 0) {
        call_error(call, VIEW("ERR Number of keys can't be negative"));
        return false;
    }
    if (!calls_function(call) && !script_read_flags(text, &flags, call->reply)) {
        return false;
    }
    size_t key_count = (size_t)keys;
    struct view rights =
        call->session->is_restricted ? session_rights(call->session, call->turn->arena) : (struct view){0};
    *ret_message = (struct script_message){
        .text = text,
        .keys = call->arguments + 3,
        .key_count = key_count,
        .arguments = call->arguments + 3 + key_count,
        .argument_count = call->count - 3 - key_count,
        .protocol = (uint8_t)call_protocol(call),
        .database = call->session->database,
        .is_read_only = is_read_only || (flags.bits & SCRIPT_NO_WRITES) != 0,
        .rights = rights,
        .kind = calls_function(call) ? SCRIPT_FUNCTION : SCRIPT_IN_LUA,
        .functions_version = call->front->functions.version,
    };
    return true;
}

static bool calls_by_name(const struct call *call) {
    return view_starts_with(view_of_string(call->command->name), VIEW("evalsha"));
}

/* The data is NULL if the call names a script that this thread does not have. */
static struct view text_of(const struct call *call) {
    return calls_by_name(call) ? texts_find(&call->front->texts, call->arguments[1]) : call->arguments[1];
}

static bool declares(const struct call *call, struct view text, enum script_flag flag) {
    if (calls_function(call)) {
        const struct function_entry *function = function_of(call);
        return function != NULL && (function->flags & flag) != 0;
    }
    struct script_flags flags;
    struct buffer ignored_error = {0};
    bool is_valid = script_read_flags(text, &flags, &ignored_error);
    buffer_release(&ignored_error);
    return is_valid && (flags.bits & flag) != 0;
}

bool script_is_at_hand(const struct call *call) {
    return text_of(call).data != NULL || !calls_by_name(call);
}

size_t script_text_bytes(const struct call *call) {
    return text_of(call).size;
}

/* A coordinator may have to ask for the text, so the hash pays only if the text is most of a long request. */
static bool may_send_hash(const struct call *call, struct view text, const struct transaction_plan *plan) {
    enum { TEXT_BYTES_MIN = 512 };
    const struct shard *core = call->front->port.core;
    return text.size >= TEXT_BYTES_MIN && calls_by_name(call) && plan->route == TRANSACTION_FORWARDED &&
           plan->operation.value.size <= 2 * text.size && core != NULL;
}

/* Writes the error if the script does not compile. Scripts run in other Lua states, so this one is kept small. */
static bool compiles(struct call *call, struct view text) {
    enum { IDLE_BYTES_MAX = 512 * 1024 };
    struct front *front = call->front;
    front->scripts = front->scripts == NULL ? scripts_new() : front->scripts;
    const bool is_valid = script_compile(front->scripts, text, call->reply);
    if (scripts_bytes(front->scripts) > IDLE_BYTES_MAX) {
        scripts_free(front->scripts);
        front->scripts = NULL;
    }
    if (!is_valid) {
        latency_error(front, VIEW("ERR"));
    }
    return is_valid;
}

/* Caches the script of an EVAL. Returns false, with an error written, if the script does not compile. */
static bool cache_script(struct call *call, struct view text) {
    char name[SCRIPT_NAME_BYTES];
    if (calls_function(call) || calls_by_name(call)) {
        return true;
    }
    script_name(text, name);
    if (texts_find(&call->front->texts, view_of(name, sizeof(name))).data != NULL) {
        return true;
    }
    if (!compiles(call, text)) {
        return false;
    }
    lookup_keep(call->front, text, TEXT_EVICTABLE);
    return true;
}

/* A script without keys runs where those of the empty key do. An element of KEYS that is too long for a key is data. */
static void eval(struct call *call, struct view text, bool is_read_only) {
    struct script_message message;
    if (!read_script(call, text, is_read_only, &message) || call_must_wait_alone(call) || !cache_script(call, text)) {
        return;
    }
    const bool has_first_key = message.key_count > 0 && message.keys[0].size <= LIMIT_KEY_BYTES;
    struct transaction_request request = {
        .key = has_first_key ? message.keys[0] : database_stored(message.database, (struct view){0}, call->turn->arena),
        /* A script without declared keys may compute their names. */
        .uses_other_keys = !has_first_key || message.key_count > 1,
        .spans_slots = keys_span_slots(message.keys, message.key_count),
        .must_run_locally = !has_first_key,
        .allows_oom = declares(call, text, SCRIPT_ALLOW_OOM),
    };
    message.keys = plain_keys(call, message.key_count);
    message.reporting = report_wanted(call->front);
    monitors_show_early(call);
    request.payload = encode_script(call->front, &message);
    struct transaction_plan plan = transaction_plan(&request);
    struct buffer sent = {0};
    if (may_send_hash(call, text, &plan)) {
        message.kind = SCRIPT_BY_HASH;
        message.text = call->arguments[1];
        plan.operation.value = encode_script(call->front, &message);
        operation_encode(&sent, &plan.operation);
    }
    call_submit_with(call, &eval_kind, buffer_view(&sent), &plan.operation);
    buffer_release(&sent);
}

static bool text_fits(struct call *call, struct view text) {
    if (text.size > SCRIPT_TEXT_BYTES_MOST) {
        call_error(call, VIEW("ERR the script is longer than 1048576 bytes"));
        return false;
    }
    return true;
}

static void eval_text(struct call *call, bool is_read_only) {
    if (text_fits(call, call->arguments[1])) {
        eval(call, call->arguments[1], is_read_only);
    }
}

static void eval_name(struct call *call, bool is_read_only) {
    struct view text = texts_find(&call->front->texts, call->arguments[1]);
    if (text.data == NULL && !lookup_texts(call, &call->arguments[1], 1)) {
        return;
    }
    if (text.data == NULL) {
        call_error(call, VIEW(NO_SCRIPT_ERROR));
    } else {
        eval(call, text, is_read_only);
    }
}

void run_eval(struct call *call) {
    eval_text(call, false);
}

void run_eval_ro(struct call *call) {
    eval_text(call, true);
}

void run_evalsha(struct call *call) {
    eval_name(call, false);
}

void run_evalsha_ro(struct call *call) {
    eval_name(call, true);
}

void run_fcall(struct call *call) {
    eval(call, call->arguments[1], (call->command->flags & COMMAND_READONLY) != 0);
}

bool script_declares_no_writes(const struct call *call) {
    return declares(call, text_of(call), SCRIPT_NO_WRITES);
}

/* ---- in a batch ---- */

void script_add_to_batch(struct call *call, struct buffer *batch) {
    bool is_read_only = (call->command->flags & COMMAND_READONLY) != 0;
    struct view text = text_of(call);
    struct script_message message;
    struct buffer told = {0};
    struct buffer *reply = call->reply;
    call->reply = &told;
    if (text.data == NULL && calls_by_name(call)) {
        call_error(call, VIEW(NO_SCRIPT_ERROR));
    } else if (text_fits(call, text) && read_script(call, text, is_read_only, &message) && cache_script(call, text)) {
        struct buffer encoded = {0};
        script_message_encode(&encoded, &message);
        batch_add_bytes(batch, BATCH_SCRIPT, buffer_view(&encoded));
        buffer_release(&encoded);
    }
    if (buffer_size(&told) > 0) {
        batch_add_bytes(batch, BATCH_REPLY, buffer_view(&told));
    }
    call->reply = reply;
    buffer_release(&told);
}

/* ---- SCRIPT ---- */

static void finish_load(struct answer *answer) {
    if (answer_all_good(answer)) {
        char name[SCRIPT_NAME_BYTES];
        struct view question = blob_view(&answer->pending->extra);
        script_name(view_slice(question, 1, question.size - 1), name);
        resp_write_bulk(answer->reply, view_of(name, sizeof(name)));
    }
}

/* A byte for each name, from each thread. */
static void finish_exists(struct answer *answer) {
    size_t count = (answer->pending->extra.size - 1) / SCRIPT_NAME_BYTES;
    uint8_t *is_known = ARENA_ARRAY(answer->arena, uint8_t, count);
    struct reader threads = pending_pieces(answer->pending);
    struct view of_thread;
    if (!answer_all_good(answer)) {
        return;
    }
    memset(is_known, 0, count);
    while (threads_read(&threads, &of_thread)) {
        for (size_t i = 0; i < count && i < of_thread.size; i++) {
            is_known[i] |= of_thread.data[i];
        }
    }
    resp_write_array(answer->reply, count);
    for (size_t i = 0; i < count; i++) {
        resp_write_integer(answer->reply, is_known[i] != 0 ? 1 : 0);
    }
}

static void finish_kill(struct answer *answer) {
    struct reader threads = pending_pieces(answer->pending);
    struct view of_thread;
    bool has_killed = false;
    if (!answer_all_good(answer)) {
        return;
    }
    while (threads_read(&threads, &of_thread)) {
        has_killed = has_killed || (of_thread.size > 0 && of_thread.data[0] != 0);
    }
    if (has_killed) {
        resp_write_simple(answer->reply, VIEW("OK"));
    } else {
        answer_relay(answer, VIEW("-NOTBUSY No scripts in execution right now.\r\n"));
    }
}

static const struct pending_kind kill_kind = ASKS_ALL_THREADS(finish_kill);
static const struct pending_kind load_kind = ASKS_ALL_THREADS(finish_load);
static const struct pending_kind flush_kind = ASKS_ALL_THREADS(threads_finish_ok);
static const struct pending_kind exists_kind = ASKS_ALL_THREADS(finish_exists);

/* Every thread of all nodes in reach knows it then, so that it outlives this node. */
void run_script_load(struct call *call) {
    struct front *front = call->front;
    struct view text = call->arguments[2];
    if (!text_fits(call, text) || !compiles(call, text) || call_must_wait_alone(call)) {
        return;
    }
    lookup_keep(front, text, TEXT_LOADED);
    buffer_clear(&front->encoding);
    write_u8(&front->encoding, THREAD_TEXT);
    write_bytes(&front->encoding, text);
    call_ask_all_threads(call, &load_kind, LOOKUP_MS, buffer_view(&front->encoding));
}

/* Others are asked only for what this thread lacks. */
void run_script_exists(struct call *call) {
    struct front *front = call->front;
    struct buffer *question = &front->encoding;
    bool is_certain = true;
    buffer_clear(question);
    write_u8(question, THREAD_TEXTS_KNOWN);
    for (size_t i = 2; i < call->count; i++) {
        char name[SCRIPT_NAME_BYTES] = {0}; /* nobody's */
        bool is_name = texts_name(call->arguments[i], name);
        is_certain = is_certain && (!is_name || texts_find(&front->texts, call->arguments[i]).data != NULL);
        write_bytes(question, view_of(name, sizeof(name)));
    }
    if (!is_certain) {
        call_ask_all_threads(call, &exists_kind, LOOKUP_MS, buffer_view(question));
        return;
    }
    resp_write_array(call->reply, call->count - 2);
    for (size_t i = 2; i < call->count; i++) {
        resp_write_integer(call->reply, texts_find(&front->texts, call->arguments[i]).data != NULL ? 1 : 0);
    }
}

void run_script_flush(struct call *call) {
    const uint8_t question = THREAD_NO_TEXTS;
    if (accepts_flush(call, VIEW("ERR SCRIPT FLUSH only support SYNC|ASYNC option"))) {
        call_ask_all_threads(call, &flush_kind, 0, view_of(&question, 1));
    }
}

void run_script_kill(struct call *call) {
    const uint8_t question = THREAD_KILL_SCRIPTS;
    call_ask_all_threads(call, &kill_kind, 0, view_of(&question, 1));
}

void run_function_kill(struct call *call) {
    const uint8_t question = THREAD_KILL_FUNCTIONS;
    call_ask_all_threads(call, &kill_kind, 0, view_of(&question, 1));
}
