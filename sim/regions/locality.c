#include "sim/regions/locality.h"

#include "members/settings/flush.h"
#include "shared/shard_state.h"
#include "sim/clients/client_parts.h"
#include "sim/regions/region_state.h"
#include "wire/message.h"
#include "wire/operations/operation_message.h"

enum { RECOVERY_MS = 3000, REMOTE_LOCK_MS = 1000 };

/* Half of the roles keep all their clients in one region, so that their isolation is checked without an excuse. */
static void place_clients(struct region_run *run) {
    struct workload *workload = run->workload;
    for (int role = 0; role < CLIENT_ROLES; role++) {
        const bool is_spread = role == CLIENT_USUAL || rng_chance(&run->plan.rng, 500000);
        const uint32_t regions =
            is_spread ? run->locality.inhabited : 1U << region_draw(&run->plan, run->locality.inhabited);
        for (struct client *client = workload->clients; client < workload->clients + workload->client_count; client++) {
            client->region = client->role == (enum client_role)role ? region_draw(&run->plan, regions) : client->region;
        }
    }
}

void locality_init(struct region_run *run) {
    locality_tick(run);
}

static bool serves_locally(const struct node *node) {
    bool serves = node->is_up;
    for (uint32_t i = 0; serves && i < node->shard_count; i++) {
        const struct ring *ring = node->shards[i].shard->ring;
        serves = ring_region_state(ring, ring_home(ring)) == REGION_SERVING;
    }
    return serves;
}

static void note_home_gone(struct region_run *run);

void locality_tick(struct region_run *run) {
    struct locality *locality = &run->locality;
    uint32_t inhabited = 0;
    locality->flushed = run->history->flushes_pending > 0 ? run->world->now : locality->flushed;
    for (const struct node *node = run->cluster->nodes; node < run->cluster->nodes + run->cluster->node_count; node++) {
        struct instant *disturbed = &locality->disturbed[node->region];
        if (node_takes_part(node)) {
            const struct instant at =
                serves_locally(node) && node != run->faults.relay && !regions_have(run->refilling, node->region)
                    ? node->started
                    : run->world->now;
            inhabited |= 1U << node->region;
            *disturbed = at.ns > disturbed->ns ? at : *disturbed;
        }
    }
    note_home_gone(run);
    if (inhabited != locality->inhabited) {
        locality->inhabited = inhabited;
        place_clients(run);
    }
}

/* ---- which regions use a key ---- */

/* Without an operation, the use counts as a write. */
static void note_use(struct region_run *run, struct op_record *operation, struct key_record *key, uint32_t region) {
    key->recent_regions |= 1U << region;
    key->writing_regions |= operation == NULL || operation_writes_its_keys(operation->name) ? 1U << region : 0;
    excuse_open_between_regions(key, run->world->now);
    if (operation != NULL) {
        operation->regions |= 1U << region;
    }
    key->regions |= 1U << region;
}

/* The node's own region and, while that is being added or removed, the region that serves in its place. */
static void note_use_at(struct region_run *run, struct op_record *operation, struct key_record *key,
                        const struct node *node) {
    note_use(run, operation, key, node->region);
    if (!node->is_up) {
        return;
    }
    const struct ring *ring = node->shards[0].shard->ring;
    note_use(
        run, operation, key,
        cluster_node_of(run->cluster, ring_member(ring, ring_preference(ring, (struct partition){0})[0])->id)->region);
}

/* Wherever its clients are, such a key has no excuse for concurrent writes. */
static bool stays_at_home(const struct region_run *run, const struct key_record *key) {
    return key->has_home && regions_have(cluster_serving_regions(run->cluster), 0);
}

/* A scan ignores home regions, and is checked on its client's own keys. */
static void note_operation(struct region_run *run, const struct client *client, const struct node *node) {
    struct history *history = run->history;
    struct op_record *operation = &history->operations[client->operation];
    for (uint32_t i = 0; i < operation->key_count; i++) {
        struct key_record *key = &history->keys[operation->keys[i]];
        if (stays_at_home(run, key)) {
            note_use(run, operation, key, 0);
        } else {
            note_use_at(run, operation, key, node);
        }
    }
    for (uint32_t i = 0; operation->name == OP_LIST && i < history->key_count; i++) {
        if (history->keys[i].is_solo && history->keys[i].owner == client->index) {
            note_use_at(run, operation, &history->keys[i], node);
        }
    }
}

/* Requests that were under way when the home stopped serving can end in another region. */
static void note_home_gone(struct region_run *run) {
    if (ring_phase(run->cluster->ring) != RING_COMMITTED) {
        return;
    }
    const uint32_t serving = cluster_serving_regions(run->cluster);
    for (uint32_t i = 0; !regions_have(serving, 0) && regions_have(run->locality.inhabited, 0) &&
                         i < run->history->key_count * SIM_REGIONS_MAX;
         i++) {
        struct key_record *key = &run->history->keys[i / SIM_REGIONS_MAX];
        if (key->has_home && regions_have(serving, i % SIM_REGIONS_MAX)) {
            note_use(run, NULL, key, i % SIM_REGIONS_MAX);
        }
    }
}

void locality_on_sending(struct region_run *run, struct client *client) {
    note_operation(run, client, client->session.node);
}

static bool is_healthy(struct region_run *run, uint32_t region, struct instant since) {
    if (run->plan.has_local_faults) {
        return false;
    }
    locality_tick(run);
    return instant_after_ms(run->locality.disturbed[region], RECOVERY_MS).ns < since.ns;
}

/* A script takes along the keys that it does not declare. */
static bool may_belong_to(const struct region_run *run, const struct op_record *operation, const struct node *from,
                          const struct key_record *key, const struct operation *sent) {
    const struct view name = client_name_of(&run->history->keys[operation->key]);
    if (operation->name == OP_LIST) {
        return operation->node == from->index;
    }
    return operation_is_on(run->history, operation, key) ||
           (operation->node == from->index && sent->kind == OPERATION_PROGRAM &&
            memmem(sent->value.data, sent->value.size, name.data, name.size) != NULL);
}

/* A transaction that has failed over stays in the other region until its commit is over. */
static struct instant oldest_unfinished(const struct region_run *run, const struct node *node,
                                        const struct key_record *key) {
    const struct history *history = run->history;
    for (const struct op_record *operation = history->operations;
         key->part != PART_NONE && operation < history->operations + history->count; operation++) {
        if ((operation->outcome == OP_PENDING || operation->outcome == OP_IN_DOUBT) && operation->node == node->index &&
            operation_is_on(history, operation, key)) {
            return operation->start;
        }
    }
    return run->world->now;
}

void locality_on_crossing(struct region_run *run, const struct node *from, const struct node *to, uint8_t kind,
                          struct view body) {
    const struct workload *workload = run->workload;
    struct message_operation message = {0};
    struct message_read read = {0};
    if (kind == MESSAGE_OPERATION ? !message_decode_operation(body, &message)
                                  : kind != MESSAGE_READ || !message_decode_read(body, &read)) {
        return;
    }
    const struct view name = kind == MESSAGE_OPERATION ? message.operation.key : read.key;
    struct key_record *key = name.size > 0 ? history_find_key(run->history, name) : NULL;
    for (const struct client *client = workload->clients; client < workload->clients + workload->client_count;
         client++) {
        struct op_record *operation = client->is_busy ? &run->history->operations[client->operation] : NULL;
        if (operation != NULL && may_belong_to(run, operation, from, key, &message.operation)) {
            note_operation(run, client, to);
        }
    }
    if (key == NULL || stays_at_home(run, key)) {
        return;
    }
    world_trace(run->world, "node %u asks node %u, in another region, for %s", from->index, to->index, key->name);
    note_use(run, NULL, key, to->region);
    if (kind == MESSAGE_OPERATION && message.operation.kind == OPERATION_LOCK) {
        key->locked_remotely = run->world->now;
    }
    /* A script runs at the home of the keys that it names, and may use others. */
    const bool may_cross = key->has_home || (key->part != PART_NONE && run->plan.has_stronger_keyspaces);
    if (!may_cross && is_healthy(run, from->region, oldest_unfinished(run, from, key)) &&
        ring_phase(run->cluster->ring) == RING_REST) {
        account_report(run->elements->account, "a healthy region sends a request to another region", "regions",
                       key->name, (struct dot){0}, 0);
    }
}

/* ---- latency ---- */

/* Transactions and queues can wait longer than a round trip for locks and items. An MGET may include a key that has a
 * home region. */
static bool may_wait(const struct region_run *run, const struct op_record *operation) {
    const struct key_record *key = &run->history->keys[operation->key];
    const bool may_be_mget = operation->name == OP_GET || operation->name == OP_COUNT;
    return key->part != PART_NONE || key->has_home || key->awaits_all_regions ||
           (may_be_mget && run->plan.has_stronger_keyspaces) || operation_is_flush(operation->name) ||
           operation->name == OP_KEYSPACE || operation->name == OP_WAIT;
}

static enum excuse excuse_for_delay(const struct region_run *run, const struct op_record *operation,
                                    struct instant sent) {
    /* Increments in any database wait for the second round of a flush, and later commands on their keys behind them. */
    if (instant_after_ms(run->locality.flushed, 2 * (uint64_t)FLUSH_ASKED_MS).ns >= sent.ns) {
        return EXCUSE_FLUSH;
    }
    const struct instant locked = run->history->keys[operation->key].locked_remotely;
    const bool meets_lock = locked.ns != 0 && instant_after_ms(locked, REMOTE_LOCK_MS).ns >= sent.ns;
    return meets_lock && operation_writes_its_keys(operation->name) ? EXCUSE_REMOTE_LOCK : EXCUSE_NONE;
}

void locality_on_answer(struct region_run *run, struct client *client) {
    struct op_record *operation = &run->history->operations[client->operation];
    if (run->world->now.ns >= client->sent.ns + 2 * run->plan.delay_ns && !may_wait(run, operation) &&
        is_healthy(run, run->cluster->nodes[operation->node].region, client->sent) &&
        !excuse_grant(run->history, excuse_for_delay(run, operation, client->sent), operation)) {
        account_report(run->elements->account, "a request in a healthy region took as long as a round trip to another",
                       "regions", run->history->keys[operation->key].name, (struct dot){0}, operation->value_id);
    }
}
