#include "front/call.h"

#include "front/commands/commands.h"
#include "front/access/guard.h"
#include "front/pending/scatter.h"
#include "front/transactions/batches.h"
#include "front/transactions/joint.h"
#include "front/monitoring/monitors.h"
#include "front/ordering/ordering.h"
#include "front/scripts/reports.h"
#include "front/scheduling/scheduling.h"
#include "front/scripts/scripted.h"
#include "front/access/secrets.h"
#include "front/threads.h"
#include "wire/resp/text.h"
#include "front/tracking/accesses.h"
#include "front/access/users.h"
#include "ring/database.h"
#include "wire/transactions/key_delta.h"
#include "wire/limit_errors.h"
#include "front/key_consistency.h"

/* ---- replies at once ---- */

void call_error(struct call *call, struct view text) {
    latency_error(call->front, text);
    resp_write_error(call->reply, text);
}

void call_error_join(struct call *call, const struct view *pieces, size_t count) {
    size_t size = 0;
    for (size_t i = 0; i < count; i++) {
        size += pieces[i].size;
    }
    uint8_t *text = arena_take(call->turn->arena, size);
    uint8_t *to = text;
    for (size_t i = 0; i < count; i++) {
        to = view_store(to, pieces[i]);
    }
    call_error(call, view_of(text, size));
}

void call_ok(struct call *call) {
    resp_write_raw(call->reply, VIEW("+OK\r\n"));
}

void call_syntax_error(struct call *call) {
    call_error(call, VIEW("ERR syntax error"));
}

void call_wrong_arity(struct call *call, const struct command *command) {
    char name[COMMAND_NAME_BYTES];
    size_t size = command_full_name(command, name);
    CALL_ERROR_OF(call, VIEW("ERR wrong number of arguments for '"), view_of(name, size), VIEW("' command"));
}

void call_limit_error(struct call *call, struct view text) {
    call->front->has_met_limit = true;
    call_error(call, text);
}

void call_expire_error(struct call *call) {
    char name[COMMAND_NAME_BYTES];
    size_t size = command_full_name(call->command, name);
    CALL_ERROR_OF(call, VIEW("ERR invalid expire time in '"), view_of(name, size), VIEW("' command"));
}

/* Redis shows at most so much of what a client said, and nothing behind a zero byte. */
enum { SHOWN_BYTES = 128 };

static struct view shown(struct view text, size_t most) {
    size_t size = view_find(text, '\0');
    return view_slice(text, 0, size < most ? size : most);
}

/* A whole command may have been sent as one argument. */
static struct view shown_name(const struct call *call, size_t place) {
    const struct view name = shown(call->arguments[place], SHOWN_BYTES);
    return secret_may_be_among(call->arguments, call->count) ? view_truncated(name, view_find(name, ' ')) : name;
}

void call_unknown_subcommand(struct call *call) {
    struct buffer *upper = &call->front->encoding;
    buffer_clear(upper);
    text_append_upper(upper, view_of_string(call->command->name));
    CALL_ERROR_OF(call, VIEW("ERR unknown subcommand '"), shown_name(call, 1), VIEW("'. Try "), buffer_view(upper),
                  VIEW(" HELP."));
}

void call_subcommand_syntax_error(struct call *call) {
    struct buffer *upper = &call->front->encoding;
    buffer_clear(upper);
    text_append_upper(upper, view_of_string(call->command->parent));
    CALL_ERROR_OF(call, VIEW("ERR unknown subcommand or wrong number of arguments for '"), call->arguments[1],
                  VIEW("'. Try "), buffer_view(upper), VIEW(" HELP."));
}

static void call_unknown(struct call *call) {
    uint8_t *text = arena_take(call->turn->arena, 2 * SHOWN_BYTES);
    const bool has_secret = secret_may_be_among(call->arguments, call->count);
    size_t used = 0;
    for (size_t i = 1; i < call->count && used < SHOWN_BYTES; i++) {
        struct view argument = shown(has_secret ? VIEW(SECRET_REDACTED) : call->arguments[i], SHOWN_BYTES - used);
        text[used++] = '\'';
        if (argument.size > 0) {
            memcpy(text + used, argument.data, argument.size);
            used += argument.size;
        }
        text[used++] = '\'';
        text[used++] = ' ';
    }
    CALL_ERROR_OF(call, VIEW("ERR unknown command '"), shown_name(call, 0), VIEW("', with args beginning with: "),
                  view_of(text, used));
}

/* ---- arguments ---- */

bool call_integer(struct call *call, size_t argument, int64_t *ret) {
    if (view_to_int64(call->arguments[argument], ret)) {
        return true;
    }
    call_error(call, VIEW("ERR value is not an integer or out of range"));
    return false;
}

static bool key_is_short(struct call *call, struct view key) {
    if (key.size <= LIMIT_KEY_BYTES) {
        return true;
    }
    call_limit_error(call, call->session->database == 0
                               ? VIEW("ERR the key is longer than 65536 bytes")
                               : VIEW("ERR the key is longer than 65528 bytes, the limit in databases 1 to 15"));
    return false;
}

bool call_key_fits(struct call *call, struct view key) {
    if (!key_is_short(call, key)) {
        return false;
    }
    if (call->session->database == 0 && key_has_retired_mark(key)) {
        call_error(call, VIEW("ERR the key starts with a 7-byte prefix that is reserved for internal records; use "
                              "another key name"));
        return false;
    }
    if (call->session->database == 0 && key_is_internal(key)) {
        call_error(call, VIEW("ERR the key starts with an 8-byte prefix that is reserved for DynamoDB tables; use "
                              "another key name"));
        return false;
    }
    if (call->session->database == 0 && database_of_key(key) != 0) {
        call_error(call, VIEW("ERR the key starts with an 8-byte prefix that is reserved for another database; use "
                              "SELECT or another key name"));
        return false;
    }
    return true;
}

bool call_value_fits(struct call *call, struct view value) {
    if (value.size <= LIMIT_VALUE_BYTES) {
        return true;
    }
    call_limit_error(call, VIEW("ERR the value is longer than 16777216 bytes"));
    return false;
}

static_assert(LIMIT_KEY_BYTES == 65536 && DATABASE_MARK_BYTES == 8 && LIMIT_VALUE_BYTES == 16777216 &&
                  LIMIT_REPLICAS == 7,
              "these numbers are said in words");

bool call_quorum(struct call *call, size_t option, uint8_t *ret) {
    int64_t quorum = 0;
    if (view_to_int64(call->arguments[option + 1], &quorum) && quorum >= 1 && quorum <= LIMIT_REPLICAS) {
        *ret = (uint8_t)quorum;
        return true;
    }
    CALL_ERROR_OF(call, VIEW("ERR "), call->arguments[option], VIEW(" must be a number from 1 to 7"));
    return false;
}

bool call_expiry_fits(const struct call *call, int64_t time, unsigned form, uint64_t *ret_expires_at_ms) {
    bool in_seconds = (form & TIME_SECONDS) != 0;
    int64_t base = (form & TIME_ABSOLUTE) != 0 ? 0 : (int64_t)call->turn->wall.ms;
    if (time <= 0 || (in_seconds && time > INT64_MAX / 1000) || (in_seconds ? time * 1000 : time) > INT64_MAX - base) {
        return false;
    }
    *ret_expires_at_ms = (uint64_t)((in_seconds ? time * 1000 : time) + base);
    return true;
}

void call_keep_duration(const struct call *call, unsigned form, struct operation *operation) {
    if ((form & TIME_ABSOLUTE) == 0 && operation->expires_at_ms != 0 && key_has_leader(call->front, operation->key)) {
        operation->ttl.duration_ms = operation->expires_at_ms - call->turn->wall.ms;
    }
}

bool call_expiry(struct call *call, size_t argument, unsigned form, uint64_t *ret_expires_at_ms) {
    int64_t time = 0;
    if (!call_integer(call, argument, &time)) {
        return false;
    }
    if (!call_expiry_fits(call, time, form, ret_expires_at_ms)) {
        call_expire_error(call);
        return false;
    }
    return true;
}

/* ---- operations ---- */

bool call_must_wait(struct call *call, const struct operation *operation) {
    call->has_to_wait = session_turn(call->front, call->session, operation) == KEY_TURN_LATER;
    return call->has_to_wait;
}

bool call_must_wait_alone(struct call *call) {
    call->session->waits_alone = call->session->in_flight > 0;
    call->has_to_wait = call->session->waits_alone;
    return call->has_to_wait;
}

void call_wait_for_pause(struct call *call) {
    call->session->waits_paused = true;
    call->front->holds_sessions = true;
    call->has_to_wait = true;
}

/* NULL, and nothing was begun: key or value don't fit, or the session has to wait. */
static struct pending *begin_one(struct call *call, const struct pending_kind *kind, const struct operation *operation,
                                 enum key_turn *ret_turn) {
    bool is_recipe = operation_is(operation, TRAIT_RECIPE); /* may hold a whole collection, for RESTORE */
    /* A backup has keys as they are stored, and objects of several values: what came in, fits. */
    bool fits = operation->kind == OPERATION_RESTORE
                    ? key_is_short(call, operation->key)
                    : call_key_fits(call, operation->key) && (is_recipe || call_value_fits(call, operation->value));
    if (!fits) {
        return NULL;
    }
    *ret_turn = session_turn(call->front, call->session, operation);
    call->has_to_wait = *ret_turn == KEY_TURN_LATER;
    return call->has_to_wait ? NULL : pending_begin(call->front, call->session, kind, 1);
}

void call_submit(struct call *call, const struct pending_kind *kind, uint32_t option,
                 const struct operation *operation) {
    enum key_turn turn;
    struct pending *pending = begin_one(call, kind, operation, &turn);
    if (pending != NULL) {
        pending->option = option;
        pending_submit_in_turn(call->front, pending, 0, operation, turn);
    }
}

void call_submit_with(struct call *call, const struct pending_kind *kind, struct view extra,
                      const struct operation *operation) {
    enum key_turn turn;
    struct pending *pending = begin_one(call, kind, operation, &turn);
    if (pending != NULL) {
        pending->extra = blob_copy(&call->front->blobs, extra);
        pending_submit_in_turn(call->front, pending, 0, operation, turn);
    }
}

void call_submit_keeping(struct call *call, const struct pending_kind *kind, struct view key,
                         const struct operation *operation) {
    enum key_turn turn;
    struct pending *pending = begin_one(call, kind, operation, &turn);
    if (pending != NULL) {
        pending->key = blob_copy(&call->front->blobs, key);
        pending_submit_in_turn(call->front, pending, 0, operation, turn);
    }
}

void call_scatter(struct call *call, const struct pending_kind *kind, bool gathers) {
    size_t stride = kind->has_values ? 2 : 1;
    for (size_t i = 1; i < call->count; i += stride) {
        if (!call_key_fits(call, call->arguments[i]) ||
            (kind->has_values && !call_value_fits(call, call->arguments[i + 1]))) {
            return;
        }
    }
    uint32_t parts = (uint32_t)((call->count - 1) / stride);
    struct pending *pending = pending_begin(call->front, call->session, kind, parts);
    if (gathers) {
        pending_gather_parts(call->front, pending, parts);
    }
    scatter_begin(call->front, pending, call->arguments + 1);
}

/* ---- dispatch ---- */

static bool is_queueing(const struct call *call) {
    const struct batch *batch = call->session->batch;
    return batch != NULL && !batch->is_running;
}

/* EXEC will run nothing. */
static void batch_abort(struct call *call) {
    if (is_queueing(call)) {
        call->session->batch->is_aborted = true;
    }
}

static void call_refuse(struct call *call, const struct refusal *refusal) {
    batch_abort(call);
    CALL_ERROR_OF(call, VIEW("ERR '"), view_of_string(refusal->name), VIEW("' is not supported"),
                  view_of_string(refusal->reason));
}

/* With these words the lines of a browser's request begin, whatever else was said before: its body may be a command
 * that some web page wants done. As Redis, the node hears no more of it (resp.h). */
static bool is_http_word(struct view word) {
    return view_equal_ignoring_case(word, VIEW("post")) || view_equal_ignoring_case(word, VIEW("host:"));
}

/* READONLY and READWRITE work in every mode, because they choose the read quorum. */
static bool lacks_cluster_support(const struct call *call) {
    return call_redis_mode(call) == REDIS_MODE_SINGLE &&
           (call_is(call, 0, VIEW("cluster")) || call_is(call, 0, VIEW("asking")));
}

/* The command that the arguments name, with its subcommand; false, with an error written, when it cannot run. */
static bool call_resolve(struct call *call) {
    const struct refusal *refusal = NULL;
    call->command = command_find(&call->front->commands, call->arguments[0], &refusal);
    if (refusal != NULL) {
        call_refuse(call, refusal);
        return false;
    }
    if (call->command == NULL && is_http_word(call->arguments[0])) {
        call->session->speaks_http = true;
        call->session->is_closing = true;
        return false;
    }
    if (call->command == NULL) {
        call_unknown(call);
        batch_abort(call);
        return false;
    }
    if (call->command->subcommand_count > 0 && call->count > 1) {
        const struct command *subcommand = command_find_subcommand(call->command, call->arguments[1]);
        refusal = subcommand == NULL && !lacks_cluster_support(call)
                      ? refusal_of_subcommand(call->command, call->arguments[1])
                      : NULL;
        if (refusal != NULL) {
            call_refuse(call, refusal);
            return false;
        }
        if (subcommand == NULL && call->command->run == NULL) {
            call_unknown_subcommand(call);
            batch_abort(call);
            return false;
        }
        call->command = subcommand != NULL ? subcommand : call->command;
    }
    if (!command_accepts(call->command, call->count)) {
        call_wrong_arity(call, call->command);
        batch_abort(call);
        return false;
    }
    return true;
}

/* Whether CLIENT PAUSE WRITE holds the command back. */
static bool call_counts_as_write(const struct call *call) {
    return command_counts_as_write(call->command) &&
           !(command_runs_script(call->command) && script_declares_no_writes(call));
}

/* NULL if the queue for EXEC may grow to that size. */
static const char *queueing_problem(const struct call *call, size_t size) {
    if (size > LIMIT_COMMAND_BYTES || call->session->batch->count == LIMIT_ARGUMENTS) {
        return "ERR the transaction is too large: MULTI can queue at most 1048576 commands or 64 MiB; split it up";
    }
    if (size > reservations_request_bytes_max(call->front)) {
        return "ERR the transaction is too large: MULTI cannot queue that much with this memory-limit; split it up";
    }
    const bool lacks_room =
        size >= BACKLOG_LONG_BYTES && reservations_are_full(call->front, call->session->backlog.counted_bytes);
    return lacks_room ? CLIENT_MEMORY_FULL_ERROR : NULL;
}

static void batch_queue(struct call *call) {
    struct batch *batch = call->session->batch;
    size_t size = 0;
    if (batch->is_aborted) {
        resp_write_raw(call->reply, VIEW("+QUEUED\r\n")); /* and forgotten: EXEC will run none */
        return;
    }
    for (size_t i = 0; i < call->count; i++) {
        size += call->arguments[i].size + VARINT_BYTES_MOST;
    }
    size += buffer_size(&batch->commands);
    const char *problem = queueing_problem(call, size);
    if (problem != NULL) {
        batch->is_aborted = true;
        buffer_release(&batch->commands);
        call_error(call, view_of_string(problem));
        return;
    }
    write_varint(&batch->commands, call->count);
    for (size_t i = 0; i < call->count; i++) {
        write_sized(&batch->commands, call->arguments[i]);
    }
    batch->count++;
    batch_note_queued(call);
    batch->subscribes |= command_subscribes_to(call->command) != CHANNEL_KINDS;
    batch->has_writes |= call_counts_as_write(call);
    resp_write_raw(call->reply, VIEW("+QUEUED\r\n"));
}

/* In RESP2 a message of a channel and a reply look alike. Messages wait until the end of an EXEC. */
static bool may_run_beside_channels(struct call *call) {
    bool listens = listening_count(&call->session->listening) > 0 && call->session->batch == NULL;
    if (!listens || call_protocol(call) > 2 || (call->command->flags & COMMAND_LISTENER) != 0) {
        return true;
    }
    char name[COMMAND_NAME_BYTES];
    CALL_ERROR_OF(call, VIEW("ERR Can't execute '"), view_of(name, command_full_name(call->command, name)),
                  VIEW("': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"));
    return false;
}

/* As Redis, which takes monitors for replicas here. */
static bool may_run_beside_monitoring(struct call *call) {
    if (!session_monitors(call->session) || (call->command->flags & (COMMAND_WRITE | COMMAND_READONLY)) == 0) {
        return true;
    }
    batch_abort(call);
    call_error(call, VIEW("ERR Replica can't interact with the keyspace"));
    return false;
}

/* A session that redirects is served what this node owns, and whatever no reachable replica could serve. */
bool call_finds_redirect(const struct call *call) {
    struct front *front = call->front;
    struct buffer *text = &front->encoding;
    if (!call->session->redirects) {
        return false;
    }
    for (size_t key = command_next_key(call->command, call->arguments, call->count, 0); key != 0;
         key = command_next_key(call->command, call->arguments, call->count, key)) {
        buffer_set(text, VIEW("MOVED "));
        if (front->port.moved(front->port.self, call->arguments[key], front->options.moved_port_offset, text)) {
            return true;
        }
        if (command_sorts(call->command)) {
            break; /* SORT goes to its source, which may have no replica in common with its destination */
        }
    }
    return false;
}

/* The command sees its keys under the names by which they are stored. */
static void enter_database(struct call *call) {
    struct view *arguments = ARENA_ARRAY(call->turn->arena, struct view, call->count);
    memcpy(arguments, call->arguments, call->count * sizeof(*arguments));
    for (size_t key = command_next_key(call->command, call->arguments, call->count, 0); key != 0;
         key = command_next_key(call->command, call->arguments, call->count, key)) {
        arguments[key] = database_stored(call->session->database, call->arguments[key], call->turn->arena);
    }
    call->arguments = arguments;
    call->has_stored_keys = true;
}

/* Commands on keys are limited where they run. Others, such as COMMAND INFO, make their replies here. PUBLISH may
 * deliver messages to its own session, which are no part of its reply. */
static void run_handler(struct call *call) {
    if (call->command->keys.first != 0 || call->command->group == GROUP_TRANSACTIONS ||
        call->command->group == GROUP_PUBSUB) {
        command_handler_of(call->command)(call);
        return;
    }
    if (lacks_cluster_support(call)) {
        call_error(call, VIEW("ERR This instance has cluster support disabled"));
        return;
    }
    struct resp_limit limit = resp_limit_begin(call->reply, call->front->options.reply_bytes);
    command_handler_of(call->command)(call);
    if (!resp_limit_end(call->reply, limit)) {
        call_limit_error(call, VIEW(LIMIT_ERROR_REPLY));
    }
}

/* A blocking read is not useless, because it holds back the commands behind it. */
static bool is_useless_read(const struct call *call) {
    return call->session->skips_reads && call->session->batch == NULL &&
           (call->command->flags & (COMMAND_READONLY | COMMAND_BLOCKING)) == COMMAND_READONLY;
}

static void call_dispatch(struct call *call) {
    if (!call_resolve(call)) {
        return;
    }
    if ((call->command->flags & COMMAND_SECRET) != 0) {
        secrets_hide(call);
    }
    if (call->session->is_guarded && guard_refuses(call)) {
        return;
    }
    if (call->session->is_restricted && !call_is_allowed(call)) {
        batch_abort(call);
        return;
    }
    if (call_finds_redirect(call)) {
        call_error(call, buffer_view(&call->front->encoding));
        batch_abort(call);
        return;
    }
    if (!may_run_beside_channels(call) || !may_run_beside_monitoring(call)) {
        return;
    }
    if (session_must_pause(call->front, call->session, call->command, call_counts_as_write(call))) {
        call_wait_for_pause(call);
        return;
    }
    if (call->session->rate.is_limited && !is_useless_read(call) && !user_rate_admits(call)) {
        return;
    }
    call->session->last_command = call->command;
    if (is_queueing(call) && (call->command->flags & COMMAND_AT_ONCE) == 0) {
        batch_queue(call);
        return;
    }
    if (is_useless_read(call) ||
        (!call->session->is_on_copies && !(scheduling_admits(call) && ordering_admits(call))) ||
        !reservations_admit(call)) {
        return;
    }
    call->did_run = true;
    if (joint_run(call)) {
        return;
    }
    if (call->session->database != 0) {
        enter_database(call);
    }
    run_handler(call);
}

/* Of an immediate reply. CLIENT REPLY ON answers for itself; what it was before does not hide that. */
static void settle_reply(struct call *call) {
    struct front *front = call->front;
    struct session *session = call->session;
    bool has_reply = call->reply == &front->scratch && buffer_size(&front->scratch) > 0;
    bool is_muted = !call->is_message && (session->replies == REPLIES_OFF || session->replies == REPLIES_SKIP);
    if (has_reply && is_muted) {
        buffer_clear(&front->scratch);
    } else if (has_reply && session->head == NULL) {
        buffer_append_view(&session->output, buffer_view(&front->scratch));
        buffer_clear(&front->scratch);
    } else if (has_reply) {
        session_hold_reply(front, session);
    }
    bool is_over = session->batch == NULL || !session->batch->is_running;
    session->replies = is_over && session->replies == REPLIES_SKIP ? REPLIES_ON : session->replies;
}

/* CLIENT REPLY: SKIP is for the command behind it, whose time this is. Those of a batch are EXEC's. */
static enum reply_mode next_mode(const struct session *session) {
    bool is_inside = session->batch != NULL && session->batch->is_running;
    return session->replies == REPLIES_SKIP_NEXT && !is_inside ? REPLIES_SKIP : session->replies;
}

/* `mode_before`: for a command that has to wait. */
static struct call call_begin(struct front *front, struct session *session, const struct turn *turn,
                              enum reply_mode *ret_mode_before) {
    *ret_mode_before = session->replies;
    session->replies = next_mode(session);
    return (struct call){
        .front = front,
        .session = session,
        .turn = turn,
        .reply = session_reply_buffer(front, session),
    };
}

bool call_run(struct front *front, struct session *session, const struct view *arguments, size_t count,
              const struct turn *turn) {
    enum reply_mode mode_before;
    struct call call = call_begin(front, session, turn, &mode_before);
    call.arguments = arguments;
    call.count = count;
    uint64_t counted = session->is_uncounted ? 0 : 1;
    front->statistics.commands += counted;
    latency_begin(front, arguments, count);
    call_dispatch(&call);
    session->order.read = READ_UNORDERED;
    reservations_revoke(front, session);
    if (call.has_to_wait) {
        front->statistics.commands -= counted;
        session->replies = mode_before;
        return false;
    }
    if (session->has_looked_up) {
        session->has_looked_up = false;
        buffer_release(&session->passwords);
    }
    if (session->cache != NULL) {
        accesses_end_command(session, call.command);
    }
    latency_end(&call, call.did_run);
    settle_reply(&call);
    bool is_monitored = session->is_script ? report_wants_commands(front) : front->monitoring != 0;
    if (is_monitored && call.did_run && !call.was_shown && counted > 0) {
        monitors_show(&call, arguments);
    }
    return true;
}

void call_replay(struct front *front, struct session *session, const struct view *arguments, size_t count,
                 struct view reply, const struct turn *turn) {
    enum reply_mode mode_before;
    struct call call = call_begin(front, session, turn, &mode_before);
    resp_write_raw(call.reply, reply.size > 0 ? reply : VIEW("-ERR internal error: the command has no reply\r\n"));
    settle_reply(&call);
    if (front->monitoring != 0) {
        call.command = command_named(front, arguments, count);
        call.count = count;
        monitors_show(&call, arguments);
    }
}

void call_refuse_unread(struct front *front, struct session *session, struct view problem, const struct turn *turn) {
    enum reply_mode mode_before;
    struct call call = call_begin(front, session, turn, &mode_before);
    front->statistics.commands++;
    CALL_ERROR_OF(&call, view_starts_with(problem, VIEW("BUSY ")) ? VIEW("") : VIEW("ERR "), problem);
    batch_abort(&call);
    settle_reply(&call);
}
