/* WAIT replicas timeout. An acknowledged write is on W nodes of its region, and no further copies there are tracked.
 * Any count above W - 1 is therefore of copies in other regions (queries/remote_copies.h). */
#include "front/commands/collections/blocking.h"
#include "front/commands/commands.h"
#include "front/pending/answer.h"

/* The command asks again after this time, so that it notices a closed connection or CLIENT UNBLOCK. */
enum { TURN_MS = 250 };

struct wait {
    struct blocking blocking;
    struct wait_question question;
    uint8_t remote_copies;
    uint8_t earlier_copies; /* of the writes that the question leaves out */
};

static struct wait *wait_of(const struct pending *pending) {
    return (struct wait *)(void *)pending->extra.data;
}

static void gather_copies(struct answer *answer) {
    struct wait *wait = wait_of(answer->pending);
    struct session_writes *writes = &answer->pending->session->writes;
    struct wait_answer counted = {0};
    answer_count(answer);
    if (answer->result->object.size == sizeof(counted)) {
        memcpy(&counted, answer->result->object.data, sizeof(counted));
        wait->remote_copies =
            counted.remote_copies < wait->earlier_copies ? counted.remote_copies : wait->earlier_copies;
    }
    if (counted.lost_regions != 0) {
        writes->lost_regions = counted.lost_regions;
        writes->loss_reported_at = answer->front->now;
    }
    wait->blocking.is_over |= answer->result->outcome != OUTCOME_DONE || counted.lost_regions != 0 ||
                              wait->remote_copies >= wait->question.remote_copies;
}

/* WAIT takes nothing, so a client that may still read gets its reply, unless it would wait without a limit. */
static bool is_in_vain(const struct answer *answer) {
    const enum client_presence presence = blocking_client_presence(answer->front, answer->pending);
    return presence == CLIENT_GONE || (presence == CLIENT_HUNG_UP && wait_of(answer->pending)->blocking.until.ns == 0);
}

static bool ask_for_copies(struct answer *answer, struct operation *ret_operation) {
    struct wait *wait = wait_of(answer->pending);
    const uint64_t until_ns = wait->blocking.until.ns != 0 ? wait->blocking.until.ns : UINT64_MAX;
    if (wait->blocking.is_over || answer->front->now.ns >= until_ns) {
        return false;
    }
    if (answer->pending->answered > 0 && is_in_vain(answer)) {
        wait->blocking.is_abandoned = true;
        return false;
    }
    const uint64_t left_ms = (until_ns - answer->front->now.ns - 1) / NS_PER_MS + 1;
    const uint32_t turn_ms =
        answer->front->options.deadline_ms < TURN_MS ? answer->front->options.deadline_ms : TURN_MS;
    wait->question.time_ms = left_ms < turn_ms ? (uint32_t)left_ms : turn_ms;
    *ret_operation = (struct operation){
        .kind = OPERATION_WAIT,
        .value = arena_copy(answer->arena, view_of(&wait->question, sizeof(wait->question))),
        .context = arena_copy(answer->arena, answer->result->context),
    };
    return true;
}

static void finish_wait(struct answer *answer) {
    const struct wait *wait = wait_of(answer->pending);
    struct session_writes *writes = &answer->pending->session->writes;
    if (wait->remote_copies >= wait->question.remote_copies) {
        writes->uncounted = (struct write_span){0};
        writes->counted_copies = wait->remote_copies;
    }
    if (answer_all_good(answer) && !blocking_was_refused(answer)) {
        resp_write_integer(answer->reply, wait->question.write_quorum - 1 + wait->remote_copies);
    }
}

static const struct pending_kind wait_kind = {
    .gather = gather_copies, .next = ask_for_copies, .finish = finish_wait, .is_alone = true};

static void wait_for_regions(struct call *call, const struct blocking *blocking, uint32_t write_quorum,
                             int64_t copies) {
    const struct session_writes *writes = &call->session->writes;
    const bool is_counted_in_part = writes->counted_copies >= copies;
    const struct write_span *span = is_counted_in_part ? &writes->uncounted : &writes->all;
    struct pending *pending = pending_begin(call->front, call->session, &wait_kind, 0);
    pending->extra = blob_take(&call->front->blobs, sizeof(struct wait));
    struct wait *wait = wait_of(pending);
    memset(wait, 0, sizeof(*wait)); /* the question's padding is checksummed on its way to another shard */
    wait->blocking = *blocking;
    wait->earlier_copies = is_counted_in_part ? writes->counted_copies : UINT8_MAX;
    wait->question.writes.since = span->since.ns != 0 ? span->since : call->turn->now;
    wait->question.writes.regions = span->regions;
    wait->question.writes.state_since = span->state_since.ns != 0 ? span->state_since : call->turn->now;
    wait->question.writes.sole_holders = span->sole_holders;
    wait->question.writes.no_ops = span->no_ops;
    wait->question.losses_known_until.ns = writes->lost_regions == 0 ? writes->loss_reported_at.ns : 0;
    wait->question.remote_copies = copies < UINT8_MAX ? (uint32_t)copies : UINT8_MAX;
    wait->question.write_quorum = write_quorum;
    pending_block(call->front, pending);
    pending_begin_chain(call->front, pending, call->turn);
}

/* A small cluster has fewer replicas than its keyspaces ask for. */
static uint32_t least_write_quorum(const struct call *call) {
    const struct front_port *port = &call->front->port;
    struct placement placement;
    uint32_t replicas = 0;
    size_t count = port->placement(port->self, (struct view){0}, &placement);
    for (size_t i = 0; i < count; i++) {
        replicas += placement.replicas[i].is_owner ? 1 : 0;
    }
    uint32_t quorum = port->least_write_quorum(port->self);
    uint32_t asked = call->session->least_quorum;
    quorum = asked != 0 && asked < quorum ? asked : quorum;
    return replicas == 0 ? 1 : quorum < replicas ? quorum : replicas;
}

static bool read_timeout(struct call *call, int64_t *ret_ms) {
    if (!view_to_int64(call->arguments[call->count - 1], ret_ms)) {
        call_error(call, VIEW("ERR timeout is not an integer or out of range"));
        return false;
    }
    if (*ret_ms < 0) {
        call_error(call, VIEW("ERR timeout is negative"));
    }
    return *ret_ms >= 0;
}

void run_wait(struct call *call) {
    int64_t replicas;
    int64_t timeout_ms;
    if (!call_integer(call, 1, &replicas) || !read_timeout(call, &timeout_ms) || call_must_wait_alone(call)) {
        return;
    }
    const uint32_t write_quorum = least_write_quorum(call);
    const uint64_t time_ns = (uint64_t)timeout_ms > UINT64_MAX / NS_PER_MS ? 0 : (uint64_t)timeout_ms * NS_PER_MS;
    const struct blocking blocking = blocking_for(call, time_ns, VALUE_STRING);
    if (replicas >= write_quorum && blocking.may_wait && front_has_other_regions(call->front)) {
        wait_for_regions(call, &blocking, write_quorum, replicas - (write_quorum - 1));
    } else {
        resp_write_integer(call->reply, write_quorum - 1);
    }
}

/* ---- WAITAOF ---- */

static void find_memory_storage(void *context, struct view name, struct view value) {
    *(bool *)context |= view_equal(name, VIEW("storage")) && view_equal(value, VIEW("memory"));
}

/* A session does not record which keyspaces it has written to, so all of them must sync. */
static bool writes_are_synced(const struct front *front) {
    const struct keyspace_table *table = front->port.core != NULL ? core_cluster(front->port.core).keyspaces : NULL;
    bool is_in_memory = false;
    front_list_settings(front, find_memory_storage, &is_in_memory);
    bool all_sync = table != NULL && !is_in_memory;
    for (size_t index = 0; all_sync && index < table->count; index++) {
        all_sync = table->keyspaces[index].durability == DURABILITY_SYNC;
    }
    return all_sync;
}

/* The first of a write's W copies counts as the local one, whichever node has it. */
void run_waitaof(struct call *call) {
    int64_t local;
    int64_t replicas;
    int64_t timeout_ms;
    if (!call_integer(call, 1, &local)) {
        return;
    }
    if (local != 0 && local != 1) {
        call_error(call, VIEW("ERR value is out of range, value must between 0 and 1"));
        return;
    }
    if (!view_to_int64(call->arguments[2], &replicas) || replicas < 0) {
        call_error(call, VIEW("ERR value is out of range, must be positive"));
        return;
    }
    if (!read_timeout(call, &timeout_ms) || call_must_wait_alone(call)) {
        return;
    }
    const bool is_synced = writes_are_synced(call->front);
    if (!is_synced && (local > 0 || replicas > 0)) {
        call_error(call, VIEW("ERR WAITAOF cannot confirm that the writes are on disk: it needs disk storage, and "
                              "'durability sync' in every keyspace"));
        return;
    }
    resp_write_array(call->reply, 2);
    resp_write_integer(call->reply, is_synced ? 1 : 0);
    resp_write_integer(call->reply, is_synced ? least_write_quorum(call) - 1 : 0);
}
