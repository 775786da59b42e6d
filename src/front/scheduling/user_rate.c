#include "front/scheduling/user_rate.h"

#include "base/numbers.h"
#include "base/load/rate_limiter.h"
#include "front/commands/commands.h"
#include "front/access/users.h"

static struct rate_limit limit_of(const struct rights *rights) {
    return (struct rate_limit){user_limit_id(buffer_view(&rights->name)), rights->user.rate_per_s, RATE_DELAYS};
}

static uint64_t used_quota(const struct session *session) {
    return session->rate.tick == session->user->rate.tick ? session->rate.used : 0;
}

uint64_t user_rate_allowance(const struct front *front, const struct session *session) {
    if (!session->rate.is_limited) {
        return UINT64_MAX;
    }
    const uint64_t quota = session->user->rate.quota;
    const uint64_t tokens = rate_limiter_available(front->options.limiter, limit_of(session->user));
    return quota == 0 ? tokens : min_u64(tokens, quota - min_u64(quota, used_quota(session)));
}

void user_rate_pay(const struct front *front, struct session *session, uint64_t count, uint64_t end) {
    if (session->rate.is_limited) {
        rate_limiter_take(front->options.limiter, limit_of(session->user), (double)count);
        session->rate.used = used_quota(session) + count;
        session->rate.tick = session->user->rate.tick;
        session->rate.paid_until = end;
    }
}

/* A limited user must still be able to log in, pass health checks and lift the limit. */
static bool is_exempt(const struct command *command) {
    return command->group == GROUP_CONNECTION ||
           ((command->flags & COMMAND_ADMIN) != 0 && command->run != run_gramme_dynamodb);
}

bool user_rate_admits(struct call *call) {
    struct session *session = call->session;
    const bool has_paid = session->order.position < session->rate.paid_until || session->is_on_copies ||
                          (session->batch != NULL && session->batch->is_running);
    ENSURE(!list_node_linked(&session->rate.waiting));
    if (has_paid || session->is_uncounted || is_exempt(call->command)) {
        return true;
    }
    if (user_rate_allowance(call->front, session) > 0) {
        user_rate_pay(call->front, session, 1, session->order.position + 1);
        return true;
    }
    list_push_back(&session->user->rate.waiting, &session->rate.waiting);
    session->rate.waiting_end = session->received_bytes - session->order.ahead.size;
    session->has_pipelined = session->has_pipelined || session->order.ahead.size > 0;
    call->front->options.limiter->delayed_commands++;
    call->has_to_wait = true;
    return false;
}

/* A client that closes its end right after sending, or that pipelines, may still expect its commands to run. */
void user_rate_abandon(struct session *session) {
    enum { TIMEOUT_MIN_MS = 50 };
    session->rate.has_given_up = list_node_linked(&session->rate.waiting) &&
                                 session->rate.waiting_end == session->received_bytes && session->in_flight == 0 &&
                                 !session->has_pipelined && session->replies == REPLIES_ON &&
                                 session->front->now.ns >= instant_after_ms(session->last_input, TIMEOUT_MIN_MS).ns;
}

void user_rate_lift(struct session *session) {
    const struct front_port *port = &session->front->port;
    session->rate.is_limited = false;
    if (list_node_linked(&session->rate.waiting)) {
        list_remove(&session->rate.waiting);
        port->driver.session_wake(port->driver.self, session);
    }
}

static void end_abandoned(struct front *front, struct rights *rights) {
    LIST_FOR_EACH_SAFE (struct session, session, rate.waiting, &rights->rate.waiting) {
        if (session->rate.has_given_up) {
            list_remove(&session->rate.waiting);
            session_kill(front, session, false);
        }
    }
}

/* Each session gets its first token here, or a session that runs earlier could take that token. */
static void resume_waiting(struct front *front, struct rights *rights) {
    const uint64_t tokens =
        rights->user.rate_per_s != 0 ? rate_limiter_available(front->options.limiter, limit_of(rights)) : UINT64_MAX;
    uint64_t resumed = 0;
    for (; resumed < tokens && !list_empty(&rights->rate.waiting); resumed++) {
        struct session *session = CONTAINER_OF(list_take_first(&rights->rate.waiting), struct session, rate.waiting);
        user_rate_pay(front, session, 1, session->order.position + 1);
        front->port.driver.session_wake(front->port.driver.self, session);
    }
    rights->rate.quota = resumed > 0 ? tokens / resumed : 1;
}

void user_rates_tick(struct front *front) {
    LIST_FOR_EACH (struct rights, rights, link, &front->rights) {
        rights->rate.tick++;
        rights->rate.quota = 0;
        end_abandoned(front, rights);
        if (!list_empty(&rights->rate.waiting)) {
            resume_waiting(front, rights);
        }
    }
}
