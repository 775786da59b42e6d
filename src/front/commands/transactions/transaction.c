/* MULTI and EXEC. front/transactions/batches.h explains how the queued commands are divided between a transaction and
 * the session. */
#include "front/pending/answer.h"
#include "front/transactions/batches.h"
#include "front/commands/commands.h"
#include "front/monitoring/monitors.h"
#include "front/transactions/replies.h"
#include "front/scripts/reports.h"
#include "front/scripts/scripted.h"
#include "front/transactions/watched.h"

void run_multi(struct call *call) {
    struct session *session = call->session;
    if (session->batch != NULL) {
        call_error(call, VIEW("ERR MULTI calls can not be nested"));
        return;
    }
    session->batch = pool_take(&call->front->batch_pool);
    call_ok(call);
}

void run_discard(struct call *call) {
    if (call->session->batch == NULL) {
        call_error(call, VIEW("ERR DISCARD without MULTI"));
        return;
    }
    session_end_batch(call->front, call->session);
    watched_clear(call->session);
    call_ok(call);
}

/* ---- the result of a segment's transaction ---- */

/* The header of EXEC's array is a reply of its own; the replies of the commands, which follow in order, fill it. */
static void begin_batch(struct front *front, struct session *session, struct buffer *reply) {
    struct batch *batch = session->batch;
    if (batch->is_running) {
        return;
    }
    resp_write_array(reply, batch->count);
    batch->left = batch->count;
    batch->is_running = true;
    session->has_more = true;
    if (batch->count == 0) {
        session_end_batch(front, session);
    }
}

static void finish_exec(struct answer *answer) {
    if (answer_is_good(answer)) {
        answer_relay(answer, report_strip(answer));
    }
}

static const struct pending_kind exec_kind = {
    .gather = report_deliver, .finish = finish_exec, .is_alone = true, .outlives_session = true};

/* EXEC's array has begun, so the transaction's error becomes the reply of each of its commands. */
static void keep_error(struct answer *answer, struct segment *segment) {
    struct answer failed = *answer;
    struct buffer error = {0};
    struct view places = buffer_view(&segment->places);
    failed.reply = &error;
    finish_exec(&failed);
    for (size_t i = 0; i < places.size; i++) {
        if (places.data[i] != PLACE_SESSION) {
            buffer_append_view(&segment->replies, buffer_view(&error));
        }
    }
    buffer_release(&error);
}

static void finish_segment(struct answer *answer) {
    struct session *session = answer->pending->session;
    struct segment *segment = &session->batch->segment;
    struct view reply = answer->result->outcome == OUTCOME_DONE ? report_strip(answer) : (struct view){0};
    bool has_run = view_starts_with(reply, VIEW("*")) && !view_starts_with(reply, VIEW("*-1"));
    if (has_run && !segment->is_whole_batch) {
        buffer_append_view(&segment->replies, replies_of_array(reply));
        begin_batch(answer->front, session, answer->reply);
    } else if (session->batch->is_running) {
        keep_error(answer, segment);
    } else {
        session->database = has_run ? segment->database : session->database;
        /* Messages were kept back while the batch might still have begun. The session delivers them when it resumes. */
        session_end_batch(answer->front, session);
        session->has_more = session->has_more || buffer_size(&session->told) > 0;
        finish_exec(answer);
    }
}

static const struct pending_kind segment_kind = {
    .gather = report_deliver, .finish = finish_segment, .is_alone = true, .outlives_session = true};

/* ---- beginning a segment ---- */

/* The session keeps its batch only if the result may leave something to do. */
static void submit(struct call *call, const struct transaction_plan *plan) {
    struct front *front = call->front;
    struct session *session = call->session;
    struct batch *batch = session->batch;
    const struct segment *segment = &batch->segment;
    bool keeps_batch = !segment->is_whole_batch || segment->database != session->database;
    struct pending *pending = pending_begin(front, session, keeps_batch ? &segment_kind : &exec_kind, 1);
    pending->command = batch->is_running ? NULL : pending->command; /* EXEC is counted once */
    if (segment->is_whole_batch) {
        monitors_show_batch(call);
    } else {
        call->was_shown = true; /* after its commands */
    }
    batch->is_submitted = true;
    if (!keeps_batch) {
        session_end_batch(front, session);
    }
    watched_clear(session);
    pending_submit(front, pending, 0, &plan->operation);
}

static void prepare_subscriptions(struct call *exec) {
    for (struct reader reader = reader_of(buffer_view(&exec->session->batch->commands)); reader_left(&reader) > 0;) {
        struct view *arguments;
        const size_t count = batch_read_queued(&reader, exec->turn->arena, &arguments);
        const enum channel_kind kind = command_subscribes_to(command_named(exec->front, arguments, count));
        for (size_t i = 1; kind != CHANNEL_KINDS && i < count && arguments[i].size <= LIMIT_KEY_BYTES; i++) {
            (void)subscription_prepare(exec->front, exec->session, kind, arguments[i]);
        }
    }
}

/* Sets `has_to_wait` if nothing has begun. */
static void begin_segment(struct call *call) {
    struct front *front = call->front;
    struct session *session = call->session;
    struct segment *segment = &session->batch->segment;
    const bool subscribes = session->batch->subscribes && !session->batch->is_running;
    struct batch_plan plan;
    if (!batch_plan(call, &plan) || ((plan.has_transaction || subscribes) && call_must_wait_alone(call))) {
        buffer_clear(&segment->places);
        buffer_release(&plan.encoded);
        return;
    }
    if (subscribes) {
        prepare_subscriptions(call);
    }
    if (plan.has_transaction) {
        submit(call, &plan.transaction);
    } else {
        begin_batch(front, session, call->reply);
    }
    buffer_release(&plan.encoded);
}

/* ---- running ---- */

static bool run_next_command(struct front *front, struct session *session, const struct turn *turn) {
    struct batch *batch = session->batch;
    struct segment *segment = &batch->segment;
    struct reader reader = reader_of(buffer_view(&batch->commands));
    struct view *arguments;
    size_t count = batch_read_queued(&reader, turn->arena, &arguments);
    const enum command_place place = buffer_view(&segment->places).data[0];
    if (place != PLACE_SESSION) {
        struct view replies = buffer_view(&segment->replies);
        struct view reply = replies_take(&replies, 1);
        call_replay(front, session, arguments, count, reply, turn);
        buffer_consume(&segment->replies, reply.size);
        int64_t database;
        if (place == PLACE_BOTH && view_to_int64(arguments[1], &database)) {
            session->database = (uint8_t)database;
        }
    } else if (!call_run(front, session, arguments, count, turn)) {
        return false;
    }
    batch->left--;
    buffer_consume(&segment->places, 1);
    buffer_consume(&batch->commands, reader.position);
    return true;
}

bool exec_continue(struct front *front, struct session *session, const struct turn *turn) {
    struct batch *batch = session->batch;
    ENSURE(batch->left > 0);
    if (buffer_size(&batch->segment.places) == 0) {
        struct call call = {.front = front, .session = session, .turn = turn};
        begin_segment(&call);
        session->has_looked_up = session->has_looked_up && call.has_to_wait;
        return !call.has_to_wait;
    }
    if (!run_next_command(front, session, turn)) {
        return false;
    }
    if (batch->left == 0) {
        if (front->monitoring != 0) {
            monitors_show_exec(front, session, turn);
        }
        session_end_batch(front, session);
        session->replies = session->replies == REPLIES_SKIP ? REPLIES_ON : session->replies;
    }
    return true;
}

static void refuse_obstacle(struct call *call, const struct command *obstacle) {
    session_end_batch(call->front, call->session);
    watched_clear(call->session);
    CALL_ERROR_OF(call, VIEW("EXECABORT Transaction discarded because '"),
                  view_of_string(obstacle->parent != NULL ? obstacle->parent : obstacle->name),
                  VIEW("' cannot run in the middle of a transaction. Send that command before MULTI or after EXEC"));
}

void run_exec(struct call *call) {
    struct session *session = call->session;
    struct batch *batch = session->batch;
    if (batch == NULL) {
        call_error(call, VIEW("ERR EXEC without MULTI"));
        return;
    }
    if (batch->is_aborted) {
        session_end_batch(call->front, session);
        watched_clear(session);
        call_error(call, VIEW("EXECABORT Transaction discarded because of previous errors."));
        return;
    }
    if (batch->layout.obstacle != NULL) {
        refuse_obstacle(call, batch->layout.obstacle);
        return;
    }
    if (batch->has_writes && front_holds(call->front, true)) {
        call_wait_for_pause(call);
        return;
    }
    memcpy(batch->exec, call->arguments[0].data, sizeof(batch->exec));
    begin_segment(call);
}
