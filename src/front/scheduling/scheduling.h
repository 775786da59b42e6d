/* Each Redis connection is a flow of its shard's run queue (base/load/run_queue.h), in the group of its user. A command
 * that has to wait stays in the session's input, so nothing has been done for it, and its deadline has not begun. */
#ifndef GRAMME_FRONT_SCHEDULING_SCHEDULING_H
#define GRAMME_FRONT_SCHEDULING_SCHEDULING_H

#include "front/call.h"
#include "wire/operations/operation_cost.h"

/* The session has got another user. */
void scheduling_join(struct front *front, struct session *session);
/* Returns false if the command has to wait, or has been refused. */
bool scheduling_admits(struct call *call);
/* Whether nobody waits for the result of that read any more. */
bool scheduling_is_abandoned(struct front *front, uint64_t token);

/* Returns what scheduling_finish() must be given. A result is expected to cost as much as the session's last ones. */
static inline uint32_t scheduling_start(struct session *session, const struct operation *operation) {
    uint64_t cost_ns = session != NULL && session->flow.queue != NULL ? operation_cost_ns(operation) : 0;
    if (cost_ns == 0) {
        return 0;
    }
    if (session->flow.queue->garbage_cost_ns != 0 && operation_leaves_garbage(operation)) {
        cost_ns += session->flow.queue->garbage_cost_ns;
    }
    session->flow.used_ns += cost_ns;
    return flow_start(&session->flow, cost_ns + session->result_cost_ns);
}

static inline void scheduling_finish(struct session *session, uint32_t window_ns, const struct result *result) {
    if (window_ns > 0) {
        const uint64_t cost_ns = result_cost_ns(result);
        session->flow.used_ns += cost_ns;
        session->result_cost_ns = (session->result_cost_ns + cost_ns) / 2;
        flow_finish(&session->flow, window_ns);
    }
}

#endif
