#include "front/scheduling/scheduling.h"

#include "front/commands/commands.h"
#include "front/session.h"
#include "front/access/users.h"
#include "front/transactions/watched.h"

#define OVERLOADED_ERROR                                                                                               \
    "BUSY the node is overloaded, and the command has waited too long for its turn; nothing was done. Retry after a "  \
    "pause"

enum { NARROW_ARGUMENTS_MAX = 4, GUESS_PER_ARGUMENT_NS = 100000 };

static void run_session(struct flow *flow) {
    struct session *session = CONTAINER_OF(flow, struct session, flow);
    struct shard *core = session->front->port.core;
    const struct moment moment = core_moment(core);
    front_resume(session->front, session, moment.now, moment.wall, core_scratch(core));
    flow_end_slice(flow);
}

void scheduling_join(struct front *front, struct session *session) {
    if (front->port.core != NULL && !session->is_overflown) {
        struct run_queue *queue = core_run_queue(front->port.core);
        session->flow.run = run_session;
        struct flow_group *user = run_queue_group(queue, NULL, session_user_name(session));
        flow_join(&session->flow, queue, run_queue_group(queue, user, VIEW("(Redis)")));
    }
}

void session_abandon(struct session *session) {
    const struct command *command = session->last_command;
    const bool only_reads = command != NULL && (command->flags & COMMAND_READONLY) != 0;
    const bool is_queued = flow_is_queued(&session->flow) || list_node_linked(&session->rate.waiting);
    session->has_timed_out =
        (only_reads || is_queued) && session->flow.queue != NULL &&
        session->flow.queue->now->ns >= instant_after_ms(session->last_input, RUN_GIVING_UP_MIN_MS).ns;
    user_rate_abandon(session);
    flow_abandon(&session->flow, only_reads);
}

void session_hurry(struct session *session) {
    user_rate_lift(session);
    if (session->flow.queue != NULL) {
        run_queue_hurry(session->flow.queue);
    }
}

bool scheduling_is_abandoned(struct front *front, uint64_t token) {
    const struct flight *flight = flight_find(&front->flights, token);
    const struct session *session = flight != NULL ? flight->pending->session : NULL;
    return session == NULL || (session->has_timed_out && !session->has_pipelined);
}

static bool uses_keys(const struct command *command) {
    return (command->keys.first != 0 || (command->flags & COMMAND_READONLY) != 0 || command->run == run_exec) &&
           (command->flags & COMMAND_ADMIN) == 0;
}

/* The commands behind a refused one would run without it, and a bulk load does not retry. A command that has waited for
 * memory was admitted before that. */
static enum flow_need need_of(const struct call *call) {
    struct session *session = call->session;
    if (!uses_keys(call->command) || session->is_operators || session->is_uncounted ||
        session->reservation.wait == MEMORY_WAIT_EXPIRED) {
        return FLOW_CONTINUES;
    }
    session->has_pipelined = session->has_pipelined || session->order.ahead.size > 0 || session->in_flight > 0;
    return session->has_pipelined || session->replies != REPLIES_ON ||
                   (session->batch != NULL && session->batch->is_running)
               ? FLOW_STARTS
               : FLOW_STARTS_OR_FAILS;
}

/* Clients that time out return on new connections, whose cost is unknown. If their wide commands counted as cheap, they
 * would pass the quiet clients. So the guess is high, and fades as the connection gets a history. */
static void guess_cost(struct flow *flow, size_t arguments) {
    const uint64_t guess_ns = arguments * GUESS_PER_ARGUMENT_NS;
    if (arguments > NARROW_ARGUMENTS_MAX && flow->used_ns < guess_ns) {
        flow->usual_ns = max_u64(flow->usual_ns, guess_ns - flow->used_ns);
    }
}

bool scheduling_admits(struct call *call) {
    struct session *session = call->session;
    const enum flow_need need = need_of(call);
    if (session->flow.state != FLOW_REFUSED || need != FLOW_STARTS_OR_FAILS) {
        guess_cost(&session->flow, call->command->keys.last < 0 ? call->count : 0);
        /* A command that waited would lose the memory that it has been granted. */
        call->has_to_wait = session->reservation.room.claim == 0 && !flow_may_work(&session->flow, need);
        return !call->has_to_wait;
    }
    if (call->command->run == run_exec) {
        session_end_batch(call->front, session);
        watched_clear(session);
    }
    call_error(call, VIEW(OVERLOADED_ERROR));
    return false;
}
