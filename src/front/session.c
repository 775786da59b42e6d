/* Sessions: bytes in, commands begun, within the limits of what one client may have under way.
 *
 *     running --too many commands in flight, replies not read (backlog.h)--> waiting --front_resume()-->
 * running any --QUIT, protocol error--> closing --the last reply is written--> wants_close any --more than a client may
 * leave unread--> overflown: wants_close at once
 *
 * An operation on a key that others of its session are busy with stands in that key's line, and the session goes on.
 * Results submit what stands there, but never begin commands: they come in the middle of the protocol's own steps. A
 * session that may go on after one is woken, and its driver calls front_resume(). */
#include "front/session.h"

#include "front/clients.h"
#include "front/commands/commands.h"
#include "front/ordering/runs.h"
#include "front/pending/scatter.h"
#include "front/tracking/cache_clients.h"
#include "front/tracking/invalidations.h"
#include "front/usage/sessions.h"
#include "front/access/users.h"
#include "front/transactions/watched.h"

/* Timestamps cannot order commands that are closer than this, so those count as one pipeline. */
enum { PIPELINE_GAP_MS = 2 };

static bool batch_is_running(const struct session *session) {
    return session->batch != NULL && session->batch->is_running;
}

enum key_turn session_turn(struct front *front, struct session *session, const struct operation *operation) {
    if (front->busy_keys.map.size == 0 || session->in_flight == 0) {
        return KEY_TURN_NOW;
    }
    session->waiting_hash = hash64(operation->key, 0);
    session->waiting_use = operation_key_use(operation);
    if (busy_keys_allow(&front->busy_keys, session->id, session->waiting_hash, session->waiting_use)) {
        return KEY_TURN_NOW;
    }
    session->waits_for_key =
        session->line_bytes + key_waiter_bytes(operation) > KEY_LINE_BYTES_MOST || operation->kind == OPERATION_INSPECT;
    return session->waits_for_key ? KEY_TURN_LATER : KEY_TURN_IN_LINE;
}

static bool front_is_paused(const struct front *front) {
    return front->now.ns < front->paused_until.ns;
}

bool front_holds(const struct front *front, bool is_write) {
    return front_is_paused(front) && (is_write || !front->pauses_writes_alone);
}

/* A batch that runs is not held back in its middle: its own CLIENT PAUSE begins when it is over, as in Redis. */
bool session_must_pause(const struct front *front, const struct session *session, const struct command *command,
                        bool is_write) {
    bool may_always = command->group == GROUP_CONNECTION || (command->flags & COMMAND_ADMIN) != 0;
    return front_holds(front, is_write) && !may_always && !batch_is_running(session);
}

/* `input_bytes` of commands are kept. */
static bool session_may_begin(const struct front *front, const struct session *session, size_t input_bytes) {
    if (session->is_closing || session->reservation.wait == MEMORY_WAIT_COMMAND || flow_is_queued(&session->flow)) {
        return false;
    }
    if (session->waits_for_key &&
        !busy_keys_allow(&front->busy_keys, session->id, session->waiting_hash, session->waiting_use)) {
        return false;
    }
    if ((session->waits_paused && front_is_paused(front)) || list_node_linked(&session->rate.waiting)) {
        return false;
    }
    if (session->scatter != NULL) {
        return scatter_has_room(session->scatter);
    }
    if ((session->waits_alone && session->in_flight > 0) ||
        (session->has_invalidations && !batch_is_running(session))) {
        return false;
    }
    /* It began when nothing else was under way, so it is the head; behind it there may be messages. */
    if (session->head != NULL && session->head->kind != NULL && session->head->kind->is_alone) {
        return false;
    }
    bool is_crowded = session->in_flight > 0 && front->port.core != NULL && core_is_crowded(front->port.core);
    return !is_crowded && session->in_flight < front->options.max_pipelined &&
           backlog_allows(front, session, input_bytes);
}

static bool session_has_work(const struct session *session, struct view input) {
    return !session->is_closing && (input.size > 0 || session->scatter != NULL || batch_is_running(session));
}

void session_end_batch(struct front *front, struct session *session) {
    if (session->batch != NULL) {
        if (session->batch->subscribes) {
            subscriptions_end_tentative(front, session);
        }
        buffer_release(&session->batch->commands);
        buffer_release(&session->batch->segment.places);
        buffer_release(&session->batch->segment.replies);
        pool_give(&front->batch_pool, session->batch);
        session->batch = NULL;
        if (session->cache != NULL) {
            session->cache->has_exception = false;
        }
    }
}

void session_keep(struct front *front, struct blob *text, struct view value) {
    blob_give(&front->blobs, text);
    *text = blob_copy(&front->blobs, value);
}

/* ---- running ---- */

static void session_protocol_error(struct front *front, struct session *session) {
    latency_error(front, VIEW("ERR"));
    session->is_closing = true;
    if (resp_problem(&session->parser).size == 0) {
        return;
    }
    session->replies = REPLIES_ON; /* the last word is said to all */
    struct buffer *reply = session_reply_buffer(front, session);
    bool waits = reply != &session->output;
    struct view problem = resp_problem(&session->parser);
    buffer_append_view(reply, VIEW("-ERR "));
    buffer_append_view(reply, problem);
    buffer_append_view(reply, VIEW("\r\n"));
    if (waits) {
        session_hold_reply(front, session);
    }
}

enum input_step { INPUT_USED, INPUT_WAITS, INPUT_EMPTY };

/* Commands behind the one that is being run, whose keys were told. */
struct expected {
    struct view rest;
    uint32_t count;
};

/* Three ahead, as long as no more is told of what is not reached (see core/greeting.c). */
static void expect_more(const struct front *front, const struct session *session, struct expected *expected,
                        struct view input) {
    enum { EXPECTED_MOST = 3 };
    struct view key;
    if (front->port.expect == NULL || session->database != 0) {
        return;
    }
    if (expected->count == 0 || expected->rest.size > input.size) {
        *expected = (struct expected){.rest = input};
    } else {
        expected->count--;
    }
    while (expected->count < EXPECTED_MOST && resp_peek(&expected->rest, &key)) {
        front->port.expect(front->port.self, key);
        expected->count++;
    }
}

/* The command has taken `consumed` bytes of the input. Returns false if it has to wait. */
static bool begin_command(struct front *front, struct session *session, const struct resp_command *command,
                          struct view input, size_t consumed, const struct turn *turn) {
    session->order.position = session->received_bytes - input.size;
    session->order.begun_until = session->order.position + consumed;
    if (run_has_reply(session) && run_replay(front, session, command->arguments, command->count, turn)) {
        return true;
    }
    session->order.ahead = view_slice(input, consumed, input.size - consumed);
    const bool has_begun = call_run(front, session, command->arguments, command->count, turn);
    session->order.ahead = (struct view){0};
    session->order.begun_until -= has_begun ? 0 : consumed;
    return has_begun;
}

/* Takes the next command from the front of the input and runs it; one that has to wait stays there. */
static enum input_step input_run_next(struct front *front, struct session *session, struct view *input,
                                      struct expected *expected, const struct turn *turn) {
    struct resp_command command;
    size_t consumed;
    enum resp_status status = resp_parse(&session->parser, *input, &consumed, &command);
    if (buffer_size(&session->told) > 0) {
        subscriptions_tell_due(front, session, session->received_bytes - (input->size - consumed));
    }
    session->has_more = consumed < input->size;
    if (status == RESP_COMMAND && session->has_more) {
        expect_more(front, session, expected, view_slice(*input, consumed, input->size - consumed));
    }
    if (status == RESP_COMMAND && !begin_command(front, session, &command, *input, consumed, turn)) {
        return INPUT_WAITS;
    }
    if (status == RESP_COMMAND) {
        usage_count_command(front, session, &command);
    }
    if (status == RESP_REFUSED) {
        call_refuse_unread(front, session, resp_refusal(&session->parser), turn);
    }
    if (status == RESP_ERROR) {
        session_protocol_error(front, session);
    }
    *input = view_slice(*input, consumed, input->size - consumed);
    return status == RESP_MORE ? INPUT_EMPTY : INPUT_USED;
}

/* Begins commands while it may; `input` loses what was used. */
static void session_run(struct front *front, struct session *session, struct view *input, const struct turn *turn) {
    enum input_step step = INPUT_USED;
    struct expected expected = {.count = 0};
    session->is_running = true;
    while (step == INPUT_USED && session_may_begin(front, session, input->size)) {
        session->waits_for_key = false;
        session->waits_alone = false;
        session->waits_paused = false;
        if (session->scatter != NULL) {
            if (flow_may_work(&session->flow, FLOW_EXTENDS)) {
                scatter_continue(front, session);
            }
            step = session->scatter == NULL ? INPUT_USED : INPUT_WAITS;
        } else if (batch_is_running(session)) {
            step = exec_continue(front, session, turn) ? INPUT_USED : INPUT_WAITS;
        } else {
            step = input_run_next(front, session, input, &expected, turn);
        }
        if (session->has_invalidations) {
            invalidations_send(front, session);
        }
    }
    flow_end_slice(&session->flow);
    session->has_more = step != INPUT_EMPTY && session_has_work(session, *input);
    session->is_running = false;
    if (!session->has_more) {
        subscriptions_tell_due(front, session, UINT64_MAX);
    }
}

/* ---- telling the driver ---- */

static void session_drop(struct front *front, struct session *session) {
    pending_orphan_all(front, session);
    session_end_batch(front, session);
    buffer_release(&session->output);
    buffer_release(&session->input);
    buffer_release(&session->told);
    buffer_release(&session->order.run.replies);
    session->is_closing = true;
    session->is_overflown = true;
    session->has_more = false;
}

/* A client that has sent a whole MULTI block at once waits for its last reply, so one system call can carry them all.
 * Earlier replies must not wait, because an EXEC can take long. */
static bool session_awaits_exec(const struct session *session) {
    return session->head != NULL && session->head->command != NULL && session->head->command->run == run_exec &&
           view_starts_with(buffer_view(&session->output), VIEW("+OK\r\n+QUEUED\r\n"));
}

/* The last thing of a step: the driver is told what it must look at. */
static void session_settle(struct front *front, struct session *session, bool had_output) {
    if (session->has_invalidations) {
        invalidations_send(front, session);
    }
    backlog_settle(front, session);
    bool has_output = buffer_size(&session->output) > 0;
    bool wants_close = session_wants_close(session);
    bool goes_on = session->has_more && session_may_begin(front, session, buffer_size(&session->input));
    bool reads_on = session->refused_input && session_wants_input(session);
    session->refused_input = !session_wants_input(session);
    const bool has_news = has_output && (!had_output || session->holds_output);
    session->holds_output = has_news && !had_output && session_awaits_exec(session);
    if ((has_news && !session->holds_output) || (wants_close && !session->was_told_to_close) || goes_on || reads_on) {
        session->was_told_to_close = wants_close;
        front->port.driver.session_wake(front->port.driver.self, session);
    }
}

void session_kill(struct front *front, struct session *session, bool is_asker) {
    if (is_asker || session->is_running) {
        session->is_closing = true;
        return;
    }
    session_drop(front, session);
    session->was_told_to_close = true;
    front->port.driver.session_wake(front->port.driver.self, session);
}

void session_told(struct front *front, struct session *session, bool had_output) {
    if (session_unread(session) > LIMIT_OUTPUT_BYTES) {
        session_kill(front, session, false);
    } else if (!session->is_running) {
        session_settle(front, session, had_output);
    }
}

/* ---- the contract ---- */

struct session *front_open(struct front *front, void *handle, const struct client_ends *ends, struct instant now) {
    struct session *session = pool_take(&front->session_pool);
    front->now = now;
    session->front = front;
    session->handle = handle;
    session->id = clients_next_id(front);
    session->protocol = 2;
    session->parser.memory_bytes_max = (uint32_t)reservations_request_bytes_max(front);
    session->opened = now;
    session->last_input = now;
    session->backlog.reply_bytes = BACKLOG_FIRST_REPLY_BYTES;
    session->address = blob_copy(&front->blobs, view_of_string(ends->address));
    session->local_address = blob_copy(&front->blobs, view_of_string(ends->local_address));
    session->descriptor = ends->descriptor;
    list_init(&session->listening.subscriptions);
    session_begin_as_default(front, session);
    list_push_back(&front->sessions, &session->link);
    front->statistics.connections_total++;
    front->statistics.connections_now++;
    return session;
}

void session_redirect(struct session *session) {
    session->redirects = true;
}

void session_skip_reads(struct session *session) {
    session->skips_reads = true;
}

void session_guard(struct session *session) {
    session->is_guarded = true;
}

void front_leave_uncounted(struct front *front, struct session *session) {
    session->is_uncounted = true;
    front->statistics.connections_total--;
    front->statistics.connections_now--;
}

void front_close(struct front *front, struct session *session) {
    ENSURE(!session->is_running);
    session_abandon(session);
    backlog_forget(front, session);
    pending_orphan_all(front, session);
    subscriptions_end_all(front, session);
    cache_client_free(front, session);
    session_end_batch(front, session);
    watched_clear(session);
    session_leave_user(front, session);
    blob_give(&front->blobs, &session->address);
    blob_give(&front->blobs, &session->local_address);
    blob_give(&front->blobs, &session->name);
    blob_give(&front->blobs, &session->library_name);
    blob_give(&front->blobs, &session->library_version);
    buffer_release(&session->output);
    buffer_release(&session->input);
    buffer_release(&session->told);
    buffer_release(&session->order.run.replies);
    buffer_release(&session->passwords);
    resp_parser_release(&session->parser);
    list_remove(&session->link);
    front->statistics.connections_now -= session->is_uncounted ? 0 : 1;
    pool_give(&front->session_pool, session);
}

/* Runs what was kept; the rest stays, and memory goes when nothing does. */
static void session_run_kept(struct front *front, struct session *session, const struct turn *turn) {
    struct view input = buffer_view(&session->input);
    session_run(front, session, &input, turn);
    size_t left = session->is_closing ? 0 : input.size;
    buffer_consume(&session->input, buffer_size(&session->input) - left);
    buffer_shrink(&session->input, 0);
}

void front_input(struct front *front, struct session *session, struct view bytes, struct instant now,
                 struct wall_time wall, struct arena *arena) {
    const struct turn turn = {now, wall, arena};
    bool had_output = buffer_size(&session->output) > 0;
    if (session->is_closing || session->is_dismissed) {
        return;
    }
    if (session_is_idle(session) && wall.ms > session->last_input_wall.ms + PIPELINE_GAP_MS) {
        session->filled_keys = 0;
    }
    session->last_input_wall = wall;
    session->last_input = now;
    session->received_bytes += bytes.size;
    front->now = now;
    if (buffer_size(&session->input) > 0) {
        buffer_append_view(&session->input, bytes);
        session_run_kept(front, session, &turn);
    } else {
        session_run(front, session, &bytes, &turn);
        if (!session->is_closing) {
            buffer_append_view(&session->input, bytes);
        }
    }
    if (session->user == NULL) {
        stranger_look(front, session);
    }
    session_settle(front, session, had_output);
}

void front_resume(struct front *front, struct session *session, struct instant now, struct wall_time wall,
                  struct arena *arena) {
    const struct turn turn = {now, wall, arena};
    bool had_output = buffer_size(&session->output) > 0;
    front->now = now;
    if (session->has_more && session_may_begin(front, session, buffer_size(&session->input))) {
        session_run_kept(front, session, &turn);
    }
    session_settle(front, session, had_output);
}

void front_complete(struct front *front, uint64_t token, const struct result *result, struct instant now,
                    struct wall_time wall, struct arena *arena) {
    struct answer answer = {.front = front, .result = result, .wall = wall, .arena = arena};
    struct flight *flight = flight_find(&front->flights, token);
    front->now = now;
    if (flight == NULL) {
        return;
    }
    /* This node's clock could hide a value that the key's leader still shows to other clients, or the reverse. */
    answer.wall.ms = result->judged_at_ms != 0 ? result->judged_at_ms : wall.ms;
    struct session *session = flight->pending->session;
    bool had_output = session != NULL && buffer_size(&session->output) > 0;
    size_t unread = session == NULL ? 0 : session_unread(session);
    pending_answer(front, flight, &answer);
    if (session != NULL && session_unread(session) > unread) {
        backlog_learn(session, session_unread(session) - unread);
    }
    if (session != NULL && !session->is_running) {
        session_settle(front, session, had_output);
    }
}

/* Those whom a pause holds look again whether it does. */
void front_wake_paused(struct front *front) {
    front->holds_sessions = false;
    LIST_FOR_EACH (struct session, session, link, &front->sessions) {
        if (session->waits_paused) {
            session->waits_paused = false;
            front->port.driver.session_wake(front->port.driver.self, session);
        }
    }
}

/* Looks at all anew: what was read since their last steps is not counted, and who was stuck may go on. */
static void front_care_for_backlogs(struct front *front) {
    front->backlogs.has_stuck = false;
    LIST_FOR_EACH (struct session, session, link, &front->sessions) {
        if (!session->is_overflown && backlog_is_hopeless(front, session)) {
            session_kill(front, session, false);
        } else {
            session_settle(front, session, buffer_size(&session->output) > 0);
        }
    }
}

void front_beat(struct front *front, struct instant now) {
    front->now = now;
    if (front->holds_sessions && !front_is_paused(front)) {
        front_wake_paused(front);
    }
    strangers_look(front);
    backlogs_look_at_limit(front);
    reservations_tick(front);
    if (backlogs_need_care(front)) {
        front_care_for_backlogs(front);
    }
}

void *session_handle(const struct session *session) {
    return session->handle;
}

struct buffer *session_output(struct session *session) {
    return &session->output;
}

bool session_wants_input(const struct session *session) {
    if (session->reservation.wait == MEMORY_WAIT_INPUT) {
        return false;
    }
    bool is_stranger = session->user == NULL && buffer_size(&session->input) >= STRANGER_INPUT_BYTES;
    return session->is_closing || !session->has_more || (session->backlog.takes_input && !is_stranger);
}

bool session_has_more(const struct session *session) {
    return session->has_more;
}

const char *session_foreign_protocol(const struct session *session) {
    return session->speaks_http ? "HTTP" : resp_foreign_protocol(&session->parser);
}

struct view session_address(const struct session *session) {
    return blob_view(&session->address);
}

bool session_wants_close(const struct session *session) {
    return session->is_overflown || (session->is_closing && session->head == NULL) ||
           (session->is_dismissed && (session_is_idle(session) || session_sleeps(session)));
}

bool session_must_close(const struct session *session) {
    return session->is_overflown;
}

bool session_is_idle(const struct session *session) {
    return session->head == NULL && !session->has_more;
}

bool session_listens_meanwhile(const struct session *session) {
    return !session_is_idle(session) && listening_count(&session->listening) > 0;
}

bool session_is_blocked(const struct session *session) {
    return session->head != NULL && session->head->is_blocked;
}

bool session_sleeps(const struct session *session) {
    return session->head != NULL && session->head->is_asleep;
}

bool session_is_between_commands(const struct session *session) {
    return session_is_idle(session) && session->batch == NULL && buffer_size(&session->input) == 0;
}
