/* A node's store, its disk and its faults. */
#include "world.h"

#include "orset/upkeep.h"
#include "tree/cursor.h"

struct source {
    struct world *world;
    const struct store *store;
    bool may_wait;
};

static enum forest_status load(void *self, struct tree_node_id id, struct view *ret_node) {
    const struct source *source = self;
    if (source->may_wait && pick(source->world, 4) == 0) {
        return FOREST_WAITING;
    }
    if (id.value >= source->store->record_count || source->store->records[id.value].size == 0) {
        return FOREST_DAMAGED;
    }
    *ret_node = source->store->records[id.value];
    return FOREST_COMPLETE;
}

struct wall_time node_now(const struct world *world, uint32_t node) {
    return (struct wall_time){world->now.ms + world->nodes[node].skew_ms};
}

static struct orset *open_view(struct world *world, uint32_t node, bool may_wait) {
    struct source *source = ARENA_ARRAY(&world->scratch, struct source, 1);
    *source = (struct source){world, world->nodes[node].store, may_wait};
    struct orset_options options = {{source, load}, world->limits, world->nodes[node].floor, world->step_bytes};
    struct orset *set = orset_open(source->store->header, &options, &world->scratch);
    ENSURE(set != NULL);
    set->keeps_single_ttl = world->keeps_single_ttl;
    return set;
}

struct orset *node_open(struct world *world, uint32_t node) {
    return open_view(world, node, world->may_wait && pick(world, 8) == 0);
}

static struct store *next_store(struct world *world, uint32_t node, uint64_t record_count, struct view **ret_records) {
    const struct store *before = world->nodes[node].store;
    struct store *store = ARENA_ARRAY(&world->arena, struct store, 1);
    struct view *records = ARENA_ARRAY(&world->arena, struct view, record_count);
    for (uint64_t id = 0; id < record_count; id++) {
        records[id] = id < before->record_count ? before->records[id] : (struct view){0};
    }
    *store = *before;
    store->records = records;
    store->record_count = record_count;
    store->previous = before;
    world->nodes[node].store = store;
    *ret_records = records;
    return store;
}

static struct store *store_view(struct world *world, uint32_t node, struct orset *set) {
    struct buffer header = {0};
    struct view *records;
    world->figures->void_expiries += set->hidden_before.ms < open_view(world, node, false)->hidden_before.ms ? 1 : 0;
    struct orset_commit commit = orset_commit(set, &header);
    struct store *store = next_store(world, node, set->header.forest.last_id + 1, &records);
    store->header = arena_copy(&world->arena, buffer_view(&header));
    for (uint32_t i = 0; i < commit.node_count; i++) {
        records[commit.nodes[i].id.value] = arena_copy(&world->arena, commit.nodes[i].node);
    }
    buffer_release(&header);
    return store;
}

/* The node begins with a new writer, and the writes that it was coordinating end in doubt. */
static void begin_again(struct world *world, uint32_t node) {
    world->nodes[node].next_dot = (struct dot){rng_next(&world->rng) | 1, 1};
    world->nodes[node].unsynced_writes = 0;
    world->nodes[node].losses++;
    world->nodes[node].is_refilled = false;
    history_abandon_resets(&world->history, node);
    for (uint32_t i = 0; i < world->write_count; i++) {
        world->writes[i].events = world->writes[i].coordinator == node ? 0 : world->writes[i].events;
    }
}

static void note_loss(struct world *world, uint32_t node) {
    world->nodes[node].must_fetch |= ((1U << REPLICAS) - 1) & ~(1U << node);
    for (uint32_t i = 0; i < world->write_count; i++) {
        world->writes[i].acknowledgers &= ~(1U << node);
    }
}

bool node_view_is_complete(struct world *world, uint32_t node, struct orset *set) {
    enum forest_status status = orset_status(set);
    world->figures->waits_for_disk += status == FOREST_WAITING ? 1 : 0;
    if (status == FOREST_DAMAGED && world->nodes[node].must_fetch == 0) {
        fail(world, "a tree is damaged although the disk lost nothing");
    }
    if (status == FOREST_DAMAGED) {
        struct orset *repaired = open_view(world, node, false);
        say(world, "node %u forgets a damaged range", node);
        orset_forget_damaged(repaired, set);
        if (orset_status(repaired) != FOREST_COMPLETE) {
            repaired = open_view(world, node, false);
            orset_forget_all(repaired);
        }
        (void)store_view(world, node, repaired);
        begin_again(world, node);
        note_loss(world, node);
        node_sync(world, node);
    }
    return status == FOREST_COMPLETE;
}

struct store *node_commit(struct world *world, uint32_t node, struct orset *set) {
    return node_view_is_complete(world, node, set) ? store_view(world, node, set) : NULL;
}

struct orset *node_open_prepared(struct world *world, uint32_t node) {
    struct orset *set = node_open(world, node);
    bool is_ready = orset_prepare(set, node_now(world, node));
    if (!node_view_is_complete(world, node, set)) {
        return NULL;
    }
    history_note_expiry(world, node, set);
    if (!is_ready) {
        world->figures->pauses++;
        (void)node_commit(world, node, set);
    }
    return is_ready ? set : NULL;
}

void node_start(struct world *world, uint32_t node, const struct store *store) {
    static const struct store empty = {.oldest_step = UINT32_MAX};
    world->nodes[node].store = store != NULL ? store : &empty;
    world->nodes[node].synced = world->nodes[node].store;
    begin_again(world, node);
}

void node_sync(struct world *world, uint32_t number) {
    struct node *node = &world->nodes[number];
    struct history *history = &world->history;
    node->synced = node->store;
    node->must_fetch = node->is_refilled ? 0 : node->must_fetch;
    node->is_refilled = false;
    for (uint32_t i = 0; i < world->write_count; i++) {
        struct pending_write *write = &world->writes[i];
        if ((node->unsynced_writes & event_bit(i)) == 0) {
            continue;
        }
        write->acknowledgers |= 1U << number;
        if (__builtin_popcount(write->acknowledgers) >= 2 && (write->events & ~history->acknowledged) != 0) {
            say(world, "write %u is acknowledged", i);
            history->acknowledged |= write->events;
            world->figures->acknowledged++;
        }
        if (__builtin_popcount(write->acknowledgers & ~(1U << FALLBACK)) >= 2) {
            history->acknowledged_by_replicas |= write->events;
        }
    }
    node->unsynced_writes = 0;
}

/* The clock starts above a bound that the node stored ahead of time. */
void node_crash(struct world *world, uint32_t number) {
    struct node *node = &world->nodes[number];
    const struct store *kept = node->store;
    while (kept != node->synced && pick(world, 3) != 0) {
        kept = kept->previous;
    }
    say(world, "node %u crashes%s", number, kept == node->store ? "" : " and loses unsynced steps");
    world->figures->crashes++;
    node->clock.value += hybrid_time_of_wall((struct wall_time){pick(world, 2) * (uint64_t)pick(world, 200)}).value;
    if (node->must_fetch != 0) {
        note_loss(world, number);
    }
    node_start(world, number, kept);
}

void node_wipe(struct world *world, uint32_t node) {
    say(world, "node %u is wiped", node);
    world->figures->wipes++;
    node_start(world, node, NULL);
    note_loss(world, node);
}

/* The node goes on until it reads the record. Acknowledged data is still safe, because it is the only node to lose any.
 */
void node_damage(struct world *world, uint32_t node) {
    const struct store *before = world->nodes[node].store;
    uint64_t id = pick(world, (uint32_t)before->record_count + 1);
    struct view *records;
    if (id >= before->record_count || before->records[id].size == 0) {
        return;
    }
    say(world, "node %u loses record %u", node, (uint32_t)id);
    world->figures->damaged_nodes++;
    (void)next_store(world, node, before->record_count, &records);
    records[id] = (struct view){0};
    world->nodes[node].has_leaked = true;
    note_loss(world, node);
    world->nodes[node].must_fetch |= MUST_SCRUB;
    world->nodes[node].is_refilled = false;
    node_sync(world, node);
}

/* Like a scrub, it reads every node, and so finds all damage. */
static void scrub(struct world *world, uint32_t node) {
    struct orset *set = open_view(world, node, false);
    struct tree_cursor cursor;
    for (uint32_t tree = 0; tree < ORSET_TREES; tree++) {
        for (bool has_entry = tree_seek(&cursor, &set->trees[tree], VIEW("")); has_entry;) {
            has_entry = tree_next(&cursor);
        }
    }
    (void)node_view_is_complete(world, node, set);
    if (orset_status(set) == FOREST_COMPLETE) {
        world->nodes[node].must_fetch &= ~(uint32_t)MUST_SCRUB;
        note_loss(world, node);
        world->nodes[node].losses++;
    }
}

void node_tidy(struct world *world, uint32_t node) {
    if ((world->nodes[node].must_fetch & MUST_SCRUB) != 0) {
        scrub(world, node);
        return;
    }
    struct orset *set = node_open(world, node);
    if (orset_header_is_untidy(&set->header, set->floor)) {
        orset_tidy(set);
        (void)node_commit(world, node, set);
    }
}

bool nodes_have_all_data(const struct world *world) {
    return (world->nodes[0].must_fetch | world->nodes[1].must_fetch | world->nodes[2].must_fetch) == 0;
}
