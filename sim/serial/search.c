#include "sim/serial/search.h"

#include "base/arena.h"
#include "base/buffer.h"
#include "base/hashing/hash.h"
#include "base/heap.h"
#include "base/list.h"
#include "base/map.h"

/* The state after the first calls of an order. Like the model, it is compared by its bytes. */
struct prefix {
    struct model model;
    uint32_t next[MODEL_CONNECTIONS];  /* a connection in the queue is still at its blocking pop */
    uint32_t queue[MODEL_CONNECTIONS]; /* blocked connections, the earliest first */
    uint32_t queue_length;
    /* These two are zero except within a chain of optional events. */
    uint32_t chain_target; /* 1 + the connection whose call ends the chain */
    uint32_t unneeded;     /* the chain's events that share no key with a later one */
    /* The calls in doubt that have been sent, and have not taken effect. It is not part of the digest. */
    uint32_t doubts;
};

/* A set of optional events has a bit for the expiries of each key, and then one for each call in doubt. */
static_assert(MODEL_KEYS + HISTORY_DOUBTS_MAX <= 32, "a set of optional events has 32 bits");
static_assert(MODEL_CONNECTIONS + HISTORY_DOUBTS_MAX <= MODEL_WATCHERS, "each call in doubt has a watcher");

struct task {
    struct prefix prefix;
    bool tries_chains; /* the extensions without optional events have all failed */
};

struct seen_state {
    struct map_node node;
    struct digest digest;
    uint32_t doubts;
};

struct search {
    const struct serial_history *history;
    /* The earliest time by which that call or a later one of the connection had begun to take effect. */
    uint64_t urgency_ns[MODEL_CONNECTIONS][CONNECTION_CALLS_MAX + 1];
    const struct serial_call *doubts[HISTORY_DOUBTS_MAX];
    uint32_t doubt_count;
    size_t states_max;
    struct buffer stack; /* of tasks */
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

static void index_calls(struct search *search) {
    for (uint32_t connection = 0; connection < MODEL_CONNECTIONS; connection++) {
        uint64_t *urgency_ns = search->urgency_ns[connection];
        const uint32_t count = search->history->call_counts[connection];
        ENSURE(count <= CONNECTION_CALLS_MAX);
        urgency_ns[count] = UINT64_MAX;
        for (uint32_t i = count; i-- > 0;) {
            const struct serial_call *call = &search->history->calls[connection][i];
            const uint64_t arrived_by_ns = call->kind == CALL_BLOCKING_POP ? call->arrived_by_ns : UINT64_MAX;
            urgency_ns[i] = earlier(earlier(call->deadline_ns, arrived_by_ns), urgency_ns[i + 1]);
            if (call->outcome == OUTCOME_IN_DOUBT) {
                ENSURE(search->doubt_count < HISTORY_DOUBTS_MAX);
                search->doubts[search->doubt_count++] = call;
            }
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

/* A call in doubt does not take effect in its connection's order. From here on it is an optional event. */
static void pass_unanswered(const struct search *search, struct prefix *prefix, uint32_t connection) {
    const struct serial_call *call = next_call(search, prefix, connection);
    for (uint32_t doubt = 0; doubt < search->doubt_count; doubt++) {
        if (search->doubts[doubt] == call) {
            prefix->doubts |= 1U << doubt;
            if (call->kind == CALL_EXEC) {
                model_move_watches(&prefix->model, connection, MODEL_CONNECTIONS + doubt);
            }
        }
    }
    prefix->next[connection]++;
}

static enum extension run_call(const struct search *search, struct prefix *prefix, uint32_t connection) {
    const struct serial_call *call = next_call(search, prefix, connection);
    const bool is_exec = call->kind == CALL_EXEC || call->kind == CALL_FAILED_EXEC;
    bool has_written = false;
    if (call->has_no_watches) {
        (void)model_begin_exec(&prefix->model, connection);
    }
    if (call->outcome != OUTCOME_ANSWERED) {
        pass_unanswered(search, prefix, connection);
        return EXTENSION_READS;
    }
    if (is_exec && model_begin_exec(&prefix->model, connection) != (call->kind == CALL_EXEC) &&
        !(call->kind == CALL_FAILED_EXEC && search->history->may_fail_any_exec)) {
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

/* A state with more calls in doubt left can do all that one with fewer can, so it stands for both. */
static bool visit(struct search *search, const struct prefix *prefix) {
    const struct digest digest = hash128(view_of(prefix, offsetof(struct prefix, doubts)));
    for (struct map_node *node = map_first(&search->seen, digest.low); node != NULL; node = map_next(node)) {
        const struct seen_state *seen = CONTAINER_OF(node, struct seen_state, node);
        if (digest_equal(seen->digest, digest) && (prefix->doubts & ~seen->doubts) == 0) {
            return false;
        }
    }
    struct seen_state *state = ARENA_ARRAY(&search->arena, struct seen_state, 1);
    *state = (struct seen_state){.digest = digest, .doubts = prefix->doubts};
    map_insert(&search->seen, &state->node, digest.low);
    return true;
}

static void append_if_new(struct search *search, const struct prefix *prefix, struct buffer *tasks) {
    if (visit(search, prefix)) {
        buffer_append(tasks, &(struct task){.prefix = *prefix}, sizeof(struct task));
    }
}

static struct task task_at(const struct buffer *tasks, size_t offset) {
    struct task task;
    memcpy(&task, buffer_view(tasks).data + offset, sizeof(task));
    return task;
}

static struct task pop_task(struct buffer *tasks) {
    const size_t kept = buffer_size(tasks) - sizeof(struct task);
    const struct task task = task_at(tasks, kept);
    buffer_truncate(tasks, kept);
    return task;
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
            append_if_new(search, extended, &search->stack);
            return;
        }
        write_count += extension == EXTENSION_WRITES ? 1 : 0;
    }
    if (prefix->doubts != 0 || prefix->model.ttls != 0) {
        buffer_append(&search->stack, &(struct task){.prefix = *prefix, .tries_chains = true}, sizeof(struct task));
    }
    for (uint32_t i = 0; i < write_count; i++) {
        append_if_new(search, &writes[i], &search->stack);
    }
}

/* ---- optional events ----
 *
 * An optional event has no deadline, so it can move behind any call or event with which it shares no key. It is
 * therefore enough to try chains of them just before an answered call, in which each event shares a key with a later
 * one or with that call. */

static uint32_t keys_of_call(const struct prefix *prefix, const struct serial_call *call, uint32_t watcher) {
    uint32_t keys = call->kind == CALL_EXEC || call->kind == CALL_FAILED_EXEC ? prefix->model.watched[watcher] : 0;
    for (uint32_t i = 0; i < call->step_count; i++) {
        keys |= step_keys(&call->steps[i]);
    }
    return keys;
}

/* The keys of each call in doubt, as they are at the start of a chain. */
struct doubt_keys {
    uint32_t of[HISTORY_DOUBTS_MAX];
};

static uint32_t events_on_keys(const struct doubt_keys *doubt_keys, uint32_t keys) {
    uint32_t events = keys;
    for (uint32_t doubt = 0; doubt < HISTORY_DOUBTS_MAX; doubt++) {
        events |= (doubt_keys->of[doubt] & keys) != 0 ? 1U << (MODEL_KEYS + doubt) : 0;
    }
    return events;
}

/* Adds the keys that calls in doubt link to these, directly or through each other. */
static uint32_t linked_keys(const struct doubt_keys *doubt_keys, uint32_t keys) {
    for (uint32_t before = 0; before != keys;) {
        before = keys;
        for (uint32_t doubt = 0; doubt < HISTORY_DOUBTS_MAX; doubt++) {
            keys |= (doubt_keys->of[doubt] & keys) != 0 ? doubt_keys->of[doubt] : 0;
        }
    }
    return keys;
}

/* Returns false if the call would change nothing, which is no different from leaving it out. */
static bool run_doubt(const struct search *search, struct prefix *prefix, uint32_t doubt) {
    const struct serial_call *call = search->doubts[doubt];
    bool has_written = false;
    prefix->doubts &= ~(1U << doubt);
    if (!model_begin_exec(&prefix->model, MODEL_CONNECTIONS + doubt)) {
        return false;
    }
    for (uint32_t i = 0; i < call->step_count; i++) {
        ENSURE(call->steps[i].kind != STEP_WATCH);
        (void)model_apply(&prefix->model, 0, &call->steps[i], &has_written);
    }
    return has_written;
}

static void lengthen_chain(struct search *search, const struct prefix *chain, const struct doubt_keys *doubt_keys,
                           uint32_t keys, struct buffer *chains) {
    for (uint32_t ttl = 0; ttl < MODEL_TTLS; ttl++) {
        const uint32_t key_bit = 1U << model_key_of_ttl(ttl);
        if ((chain->model.ttls >> ttl & 1) != 0 && (keys & key_bit) != 0) {
            struct prefix longer = *chain;
            model_expire(&longer.model, ttl);
            longer.unneeded = (chain->unneeded & ~events_on_keys(doubt_keys, key_bit)) | key_bit;
            append_if_new(search, &longer, chains);
        }
    }
    for (uint32_t doubt = 0; doubt < search->doubt_count; doubt++) {
        if ((chain->doubts >> doubt & 1) != 0 && (keys & doubt_keys->of[doubt]) != 0) {
            struct prefix longer = *chain;
            longer.unneeded &= ~events_on_keys(doubt_keys, doubt_keys->of[doubt]);
            longer.unneeded |= 1U << (MODEL_KEYS + doubt);
            if (run_doubt(search, &longer, doubt)) {
                append_if_new(search, &longer, chains);
            }
        }
    }
}

/* Appends to `found` the states after a chain and the connection's next call, those with the shortest chains first. */
static void find_chains(struct search *search, const struct prefix *prefix, uint32_t connection, struct buffer *found) {
    const uint64_t limit_ns = urgency_of(search, prefix, most_urgent(search, prefix));
    const struct serial_call *call = next_call(search, prefix, connection);
    if (call == NULL || call->sent_ns > limit_ns) {
        return;
    }
    struct doubt_keys doubt_keys = {0};
    for (uint32_t doubt = 0; doubt < search->doubt_count; doubt++) {
        if ((prefix->doubts >> doubt & 1) != 0) {
            doubt_keys.of[doubt] = keys_of_call(prefix, search->doubts[doubt], MODEL_CONNECTIONS + doubt);
        }
    }
    const uint32_t call_keys = keys_of_call(prefix, call, connection);
    const uint32_t needed = events_on_keys(&doubt_keys, call_keys);
    const uint32_t keys = linked_keys(&doubt_keys, call_keys);
    struct buffer chains = {0};
    struct prefix chain = *prefix;
    chain.chain_target = 1 + connection;
    lengthen_chain(search, &chain, &doubt_keys, keys, &chains);
    for (size_t at = 0; at < buffer_size(&chains) && search->seen.size <= search->states_max;
         at += sizeof(struct task)) {
        chain = task_at(&chains, at).prefix;
        lengthen_chain(search, &chain, &doubt_keys, keys, &chains);
        const bool is_needed = (chain.unneeded & ~needed) == 0;
        chain.chain_target = chain.unneeded = 0;
        if (is_needed && extend(search, &chain, connection, limit_ns) != EXTENSION_IMPOSSIBLE) {
            append_if_new(search, &chain, found);
        }
    }
    buffer_release(&chains);
}

static void push_chains(struct search *search, const struct prefix *prefix) {
    struct buffer found = {0};
    for (uint32_t connection = 0; connection < MODEL_CONNECTIONS; connection++) {
        find_chains(search, prefix, connection, &found);
    }
    while (buffer_size(&found) > 0) {
        const struct task task = pop_task(&found);
        buffer_append(&search->stack, &task, sizeof(task));
    }
    buffer_release(&found);
}

/* ---- the search ---- */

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
    search->states_max = states_max;
    map_init(&search->seen, 1024);
    search->arena = (struct arena){0};
    index_calls(search);
    append_if_new(search, &(struct prefix){0}, &search->stack);
    while (result.verdict == SERIAL_NO_ORDER && buffer_size(&search->stack) > 0) {
        const struct task task = pop_task(&search->stack);
        const struct prefix prefix = task.prefix;
        if (sum_of(prefix.next) >= sum_of(result.ordered)) {
            memcpy(result.ordered, prefix.next, sizeof(result.ordered));
            result.stuck_connection = most_urgent(search, &prefix);
        }
        if (sum_of(prefix.next) == sum_of(history->call_counts)) {
            result.verdict = SERIAL_ORDER_FOUND;
        } else {
            (task.tries_chains ? push_chains : push_extensions)(search, &prefix);
            result.verdict = search->seen.size > states_max ? SERIAL_SEARCH_TOO_LONG : SERIAL_NO_ORDER;
        }
    }
    buffer_release(&search->stack);
    map_release(&search->seen);
    arena_release(&search->arena);
    heap_give(search);
    return result;
}
