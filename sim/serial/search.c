#include "sim/serial/search.h"

#include "base/arena.h"
#include "base/buffer.h"
#include "base/hash.h"
#include "base/heap.h"
#include "base/list.h"
#include "base/map.h"

/* The state after the first calls of an order. Like the model, it is compared by its bytes. */
struct prefix {
    struct model model;
    uint32_t next[MODEL_CONNECTIONS];  /* a connection in the queue is still at its blocking pop */
    uint32_t queue[MODEL_CONNECTIONS]; /* blocked connections, the earliest first */
    uint32_t queue_length;
};

struct seen_state {
    struct map_node node;
    struct digest digest;
};

struct search {
    const struct serial_history *history;
    /* The earliest time by which that call or a later one of the connection had begun to take effect. */
    uint64_t urgency_ns[MODEL_CONNECTIONS][CONNECTION_CALLS_MAX + 1];
    struct buffer stack; /* of prefixes that have yet to be extended */
    struct map seen;
    struct arena arena;
};

enum extension { EXTENSION_IMPOSSIBLE, EXTENSION_READS, EXTENSION_WRITES };

static uint64_t earlier(uint64_t a_ns, uint64_t b_ns) {
    return a_ns < b_ns ? a_ns : b_ns;
}

static const struct serial_call *next_call(const struct search *search, const struct prefix *prefix,
                                           uint32_t connection) {
    const uint32_t next = prefix->next[connection];
    return next < search->history->call_counts[connection] ? &search->history->calls[connection][next] : NULL;
}

/* ---- the queue of blocked connections ---- */

/* Returns the queue's length if the connection is not blocked. */
static uint32_t place_in_queue(const struct prefix *prefix, uint32_t connection) {
    uint32_t place = 0;
    while (place < prefix->queue_length && prefix->queue[place] != connection) {
        place++;
    }
    return place;
}

static void leave_queue(struct prefix *prefix, uint32_t place) {
    prefix->next[prefix->queue[place]]++;
    prefix->queue_length--;
    memmove(&prefix->queue[place], &prefix->queue[place + 1], (prefix->queue_length - place) * sizeof(uint32_t));
    prefix->queue[prefix->queue_length] = 0;
}

/* Returns false if a client would get another item than it did. */
static bool serve_queue(const struct search *search, struct prefix *prefix) {
    for (uint32_t place = 0; place < prefix->queue_length;) {
        const uint32_t connection = prefix->queue[place];
        const struct step *pop = &next_call(search, prefix, connection)->steps[0];
        bool has_item = false;
        const int32_t item = model_apply(&prefix->model, connection, pop, &has_item);
        if (!has_item) {
            place++;
        } else if (item == pop->reply) {
            leave_queue(prefix, place);
        } else {
            return false;
        }
    }
    return true;
}

/* ---- real time ---- */

static void compute_urgency(struct search *search) {
    for (uint32_t connection = 0; connection < MODEL_CONNECTIONS; connection++) {
        uint64_t *urgency_ns = search->urgency_ns[connection];
        const uint32_t count = search->history->call_counts[connection];
        ENSURE(count <= CONNECTION_CALLS_MAX);
        urgency_ns[count] = UINT64_MAX;
        for (uint32_t i = count; i-- > 0;) {
            const struct serial_call *call = &search->history->calls[connection][i];
            const uint64_t arrived_by_ns = call->kind == CALL_BLOCKING_POP ? call->arrived_by_ns : UINT64_MAX;
            urgency_ns[i] = earlier(earlier(call->deadline_ns, arrived_by_ns), urgency_ns[i + 1]);
        }
    }
}

static uint64_t urgency_of(const struct search *search, const struct prefix *prefix, uint32_t connection) {
    const uint64_t *urgency_ns = &search->urgency_ns[connection][prefix->next[connection]];
    const bool is_blocked = place_in_queue(prefix, connection) < prefix->queue_length;
    return is_blocked ? earlier(next_call(search, prefix, connection)->deadline_ns, urgency_ns[1]) : urgency_ns[0];
}

static uint32_t most_urgent(const struct search *search, const struct prefix *prefix) {
    uint32_t found = 0;
    for (uint32_t connection = 1; connection < MODEL_CONNECTIONS; connection++) {
        found = urgency_of(search, prefix, connection) < urgency_of(search, prefix, found) ? connection : found;
    }
    return found;
}

/* ---- extending an order ---- */

static enum extension run_call(const struct search *search, struct prefix *prefix, uint32_t connection) {
    const struct serial_call *call = next_call(search, prefix, connection);
    const bool is_exec = call->kind == CALL_EXEC || call->kind == CALL_FAILED_EXEC;
    bool has_written = false;
    if (is_exec && model_begin_exec(&prefix->model, connection) != (call->kind == CALL_EXEC)) {
        return EXTENSION_IMPOSSIBLE;
    }
    for (uint32_t i = 0; call->kind != CALL_FAILED_EXEC && i < call->step_count; i++) {
        const int32_t reply = model_apply(&prefix->model, connection, &call->steps[i], &has_written);
        if (call->kind == CALL_BLOCKING_POP && reply == 0) {
            prefix->queue[prefix->queue_length++] = connection;
            return EXTENSION_WRITES;
        }
        if (reply != call->steps[i].reply) {
            return EXTENSION_IMPOSSIBLE;
        }
    }
    prefix->next[connection]++;
    if (!has_written) {
        return EXTENSION_READS;
    }
    return serve_queue(search, prefix) ? EXTENSION_WRITES : EXTENSION_IMPOSSIBLE;
}

/* Appends the connection's next call to the order, or the timeout of its blocking pop. Something else must happen by
 * `limit_ns`, so nothing that begins later may come first. */
static enum extension extend(const struct search *search, struct prefix *prefix, uint32_t connection,
                             uint64_t limit_ns) {
    const struct serial_call *call = next_call(search, prefix, connection);
    const uint32_t place = place_in_queue(prefix, connection);
    if (call == NULL || call->sent_ns > limit_ns) {
        return EXTENSION_IMPOSSIBLE;
    }
    if (place == prefix->queue_length) {
        return run_call(search, prefix, connection);
    }
    if (call->steps[0].reply != 0 || call->times_out_ns > limit_ns) {
        return EXTENSION_IMPOSSIBLE;
    }
    leave_queue(prefix, place);
    return EXTENSION_WRITES;
}

static void push_if_new(struct search *search, const struct prefix *prefix) {
    const struct digest digest = hash128(view_of(prefix, sizeof(*prefix)));
    for (struct map_node *node = map_first(&search->seen, digest.low); node != NULL; node = map_next(node)) {
        if (digest_equal(CONTAINER_OF(node, struct seen_state, node)->digest, digest)) {
            return;
        }
    }
    struct seen_state *state = ARENA_ARRAY(&search->arena, struct seen_state, 1);
    state->digest = digest;
    map_insert(&search->seen, &state->node, digest.low);
    buffer_append(&search->stack, prefix, sizeof(*prefix));
}

/* A call whose replies show that it wrote nothing can move forward to any place where it fits. If one fits here, no
 * other extension needs to be tried. */
static void push_extensions(struct search *search, const struct prefix *prefix) {
    const uint64_t limit_ns = urgency_of(search, prefix, most_urgent(search, prefix));
    struct prefix writes[MODEL_CONNECTIONS];
    uint32_t write_count = 0;
    for (uint32_t connection = 0; connection < MODEL_CONNECTIONS; connection++) {
        struct prefix *extended = &writes[write_count];
        *extended = *prefix;
        const enum extension extension = extend(search, extended, connection, limit_ns);
        if (extension == EXTENSION_READS) {
            push_if_new(search, extended);
            return;
        }
        write_count += extension == EXTENSION_WRITES ? 1 : 0;
    }
    for (uint32_t i = 0; i < write_count; i++) {
        push_if_new(search, &writes[i]);
    }
}

static struct prefix pop_prefix(struct search *search) {
    struct prefix prefix;
    const size_t kept = buffer_size(&search->stack) - sizeof(prefix);
    memcpy(&prefix, buffer_view(&search->stack).data + kept, sizeof(prefix));
    buffer_truncate(&search->stack, kept);
    return prefix;
}

static uint32_t sum_of(const uint32_t counts[MODEL_CONNECTIONS]) {
    uint32_t sum = 0;
    for (uint32_t connection = 0; connection < MODEL_CONNECTIONS; connection++) {
        sum += counts[connection];
    }
    return sum;
}

struct serial_result serial_search(const struct serial_history *history, size_t states_max) {
    struct search *search = heap_take_zeroed(sizeof(*search));
    struct serial_result result = {.verdict = SERIAL_NO_ORDER};
    search->history = history;
    map_init(&search->seen, 1024);
    arena_init(&search->arena);
    compute_urgency(search);
    push_if_new(search, &(struct prefix){0});
    while (result.verdict == SERIAL_NO_ORDER && buffer_size(&search->stack) > 0) {
        const struct prefix prefix = pop_prefix(search);
        if (sum_of(prefix.next) >= sum_of(result.ordered)) {
            memcpy(result.ordered, prefix.next, sizeof(result.ordered));
            result.stuck_connection = most_urgent(search, &prefix);
        }
        if (sum_of(prefix.next) == sum_of(history->call_counts)) {
            result.verdict = SERIAL_ORDER_FOUND;
        } else if (search->seen.size > states_max) {
            result.verdict = SERIAL_SEARCH_TOO_LONG;
        } else {
            push_extensions(search, &prefix);
        }
    }
    buffer_release(&search->stack);
    map_release(&search->seen);
    arena_release(&search->arena);
    heap_give(search);
    return result;
}
