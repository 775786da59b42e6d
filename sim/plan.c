#include "sim/plan.h"

#include "sim/clients/scenarios.h"

#include <stdio.h>

enum { WRITE_QUORUM = 2, REPLICAS = 3, COUNTER_KEYS = 8, COLLECTION_KEYS = 10 };

/* Recorded seeds depend on these numbers. */
enum {
    DRAW_HASHES,
    DRAW_TRANSACTIONS,
    DRAW_SLOW_READS,
    DRAW_QUEUES,
    DRAW_GUESTS = 5,
    DRAW_FLUSHES,
    DRAW_COLLECTIONS = DRAW_FLUSHES, /* and one more for each collection */
    DRAW_QUORUMS = 10000,
    DRAW_HAS_SCENARIOS = 10002,
    DRAW_SCENARIOS,
    DRAW_KEYSPACES,
    DRAW_OUTAGE,
    DRAW_IDLE,
    DRAW_GROWTH,
    DRAW_NODE_BYTES,
    DRAW_STEP_BYTES,
    DRAW_UPGRADE,
    DRAW_LONG_TASKS,
    DRAW_LONG_WRITE_ELEMENTS,
    DRAW_BANK,
    DRAW_GROUPS = 20000,
    DRAW_REGIONS = 30000,
    DRAW_RECONFIGURE,
    DRAW_HAS_FEATURES,
    DRAW_FEATURES,
    DRAW_SWITCHES = 40000,
    DRAW_OWN_CLOCKS = 50000,
    DRAW_LINEARIZABLE,
    DRAW_TABLES,
    DRAW_GLOBAL_TABLES,
    DRAW_RECOVERY,
    DRAW_SMALL_DISKS,
    DRAW_LINEARIZABLE_KEYSPACE,
    DRAW_WANDERING_LOAD,
};

static uint64_t draw(uint64_t seed, uint64_t number, uint64_t bound) {
    return hash64(view_of(&seed, sizeof(seed)), number) % bound;
}

static bool one_in(const struct run_options *options, uint64_t number, uint64_t count) {
    return draw(options->seed, number, count) == 0;
}

static void draw_beyond_basic(const struct run_options *options, struct run_plan *plan) {
    const uint64_t quorums = draw(options->seed, DRAW_QUORUMS, 8);
    bool are_quorums_given = options->reads_one || options->has_one_replica || options->has_planned_work;
    plan->has_all_commands = true;
    plan->reads_one = plan->reads_one || (!are_quorums_given && quorums == 0);
    plan->replica_count = !are_quorums_given && quorums == 1 ? 1 : plan->replica_count;
    const bool draws_scenarios = options->scenarios == 0 && !options->draws_no_scenarios;
    if (draws_scenarios && one_in(options, DRAW_HAS_SCENARIOS, 2)) {
        plan->scenarios = 1 + (uint32_t)draw(options->seed, DRAW_SCENARIOS, SCENARIO_BIT(IDLE) - 1);
    }
    if (draws_scenarios && one_in(options, DRAW_IDLE, 4)) {
        plan->scenarios |= SCENARIO_BIT(IDLE);
    }
    if (draws_scenarios && one_in(options, DRAW_GROWTH, 8)) {
        plan->scenarios |= SCENARIO_BIT(GROWTH);
    }
    plan->has_upgrade = plan->has_upgrade || (!options->is_quiet_network && one_in(options, DRAW_UPGRADE, 5));
    plan->has_bank = plan->has_bank || (options->bank == BANK_DRAWN && one_in(options, DRAW_BANK, 4));
    plan->has_groups = plan->has_groups || (options->groups == GROUPS_DRAWN && one_in(options, DRAW_GROUPS, 4));
    plan->changes_keyspaces = one_in(options, DRAW_KEYSPACES, 3);
    plan->has_outage = plan->has_outage || one_in(options, DRAW_OUTAGE, 2);
    plan->has_long_tasks = plan->has_long_tasks || one_in(options, DRAW_LONG_TASKS, 4);
}

void plan_trees(const struct run_plan *plan, struct cluster_options *options) {
    const uint32_t node_bytes[] = {48, 48, 160, FOREST_DEFAULT_LIMITS.leaf_bytes};
    static const size_t step_bytes[] = {128, 1024, 256 * 1024};
    const uint32_t bytes = node_bytes[draw(plan->seed, DRAW_NODE_BYTES, 4)];
    options->tree_limits = (struct forest_limits){.root_bytes = bytes, .leaf_bytes = bytes, .inner_bytes = 2 * bytes};
    options->tree_step_bytes = step_bytes[draw(plan->seed, DRAW_STEP_BYTES, 3)];
    options->long_write_elements =
        plan->has_long_tasks ? 1 + (uint32_t)draw(plan->seed, DRAW_LONG_WRITE_ELEMENTS, 5) : 4096;
}

/* A switch waits until the replicas are equal, which exhausted disks prevent. */
bool plan_has_switches(const struct run_options *options) {
    return options->switches == SWITCHES_DRAWN ? one_in(options, DRAW_SWITCHES, 4) && !options->has_small_disks
                                               : options->switches == SWITCHES_SOME;
}

bool plan_checks_eventual_keys(const struct run_options *options) {
    return !plan_has_switches(options) && !options->loses_majority && !one_in(options, DRAW_LINEARIZABLE_KEYSPACE, 4);
}

/* The tokens of DynamoDB's transactions rely on the length of their TTL. */
bool plan_trusts_own_clocks(const struct run_options *options) {
    return !options->has_bad_machines && !options->has_tables &&
           (options->is_basic || one_in(options, DRAW_OWN_CLOCKS, 2));
}

/* --overload checks that load alone elects no other leader. */
bool plan_has_wandering_load(const struct run_options *options) {
    return !options->is_basic && !options->checks_overload && one_in(options, DRAW_WANDERING_LOAD, 2);
}

struct run_options plan_combine(const struct run_options *options) {
    struct run_options drawn = *options;
    const bool has_features =
        options->has_global_tables ? !one_in(options, DRAW_HAS_FEATURES, 8) : one_in(options, DRAW_HAS_FEATURES, 2);
    const uint64_t features = has_features ? draw(options->seed, DRAW_FEATURES, 32) : 0;
    drawn.has_regions |= options->node_count == 0 && one_in(options, DRAW_REGIONS, 3);
    drawn.reconfigures |= one_in(options, DRAW_RECONFIGURE, 6);
    drawn.has_upgrade |= !options->is_quiet_network && one_in(options, DRAW_UPGRADE, 5);
    drawn.is_cache |= (features & 1) != 0;
    drawn.has_client_caches |= (features & 2) != 0;
    drawn.checks_events |= (features & 4) != 0;
    drawn.has_field_ttls |= (features & 8) != 0;
    drawn.has_functions |= (features & 16) != 0;
    drawn.is_linearizable |= features != 0 && !options->reads_one && one_in(options, DRAW_LINEARIZABLE, 4);
    drawn.has_tables |= features != 0 && !options->reads_one && one_in(options, DRAW_TABLES, 4);
    drawn.has_global_tables |=
        features != 0 && drawn.has_regions && !options->reads_one && one_in(options, DRAW_GLOBAL_TABLES, 3);
    drawn.has_recovery |= drawn.has_global_tables && one_in(options, DRAW_RECOVERY, 4);
    drawn.has_small_disks |=
        drawn.has_global_tables && !options->has_one_replica && one_in(options, DRAW_SMALL_DISKS, 4);
    return drawn;
}

struct run_plan plan_draw(const struct run_options *options) {
    static const enum run_hashes hashes[] = {HASHES_NONE, HASHES_NONE, HASHES_SOME, HASHES_ALONE};
    struct run_plan plan = {
        .seed = options->seed,
        .is_basic = options->is_basic,
        .client_count = options->client_count,
        .hashes = options->hashes == HASHES_DRAWN ? hashes[draw(options->seed, DRAW_HASHES, 4)] : options->hashes,
        .has_guests =
            options->guests == GUESTS_DRAWN ? one_in(options, DRAW_GUESTS, 4) : options->guests == GUESTS_SOME,
        .has_transactions = options->transactions == TRANSACTIONS_DRAWN ? one_in(options, DRAW_TRANSACTIONS, 2)
                                                                        : options->transactions == TRANSACTIONS_SOME,
        .flush_per_million = options->has_frequent_flushes || one_in(options, DRAW_FLUSHES, 8) ? 20000 : 400,
        .replica_count = options->has_one_replica ? 1 : REPLICAS,
        .reads_one = options->reads_one,
        .has_strict_quorums = options->has_strict_quorums,
        .scenarios = options->scenarios,
        .has_outage = options->has_outage,
        .has_long_tasks = options->has_long_tasks,
        .has_upgrade = options->has_upgrade,
        .has_bank = options->bank == BANK_SOME,
        .has_groups = options->groups == GROUPS_SOME,
    };
    plan.has_queues = plan.has_transactions && (options->queues == QUEUES_DRAWN ? one_in(options, DRAW_QUEUES, 3)
                                                                                : options->queues == QUEUES_ALONE);
    if (!options->is_basic) {
        draw_beyond_basic(options, &plan);
    }
    /* An atomic batch is written when all its keys are at hand in one step. A real disk caches what was just read, but
     * the simulated one does not, so with slow reads hardly a batch is written. A quarter of the seeds try that. */
    plan.may_read_slowly = (!plan.has_transactions && plan.scenarios == 0 && !plan.has_bank && !plan.has_groups) ||
                           one_in(options, DRAW_SLOW_READS, 4);
    return plan;
}

void plan_describe(const struct run_plan *plan, char *text, size_t text_bytes) {
    size_t used = (size_t)snprintf(text, text_bytes, "N=%u%s%s%s%s%s%s%s%s%s%s", plan->replica_count,
                                   plan->reads_one ? " R=1" : "", plan->hashes != HASHES_NONE ? " hashes" : "",
                                   plan->has_queues         ? " queues"
                                   : plan->has_transactions ? " transactions"
                                                            : "",
                                   plan->has_guests ? " guests" : "", plan->changes_keyspaces ? " keyspaces" : "",
                                   plan->has_outage ? " outage" : "", plan->has_upgrade ? " upgrade" : "",
                                   plan->has_long_tasks ? " long-tasks" : "", plan->has_bank ? " bank" : "",
                                   plan->has_groups ? " groups" : "");
    for (int scenario = 0; scenario < SCENARIO_KINDS && used < text_bytes; scenario++) {
        if ((plan->scenarios >> scenario & 1) != 0) {
            used += (size_t)snprintf(text + used, text_bytes - used, " %s", scenario_name((enum scenario)scenario));
        }
    }
}

/* ---- keyspaces ---- */

/* Like the default one, but for its conflict rule and durability. */
static void add_keyspace(struct keyspace_table *table, const char *prefix, enum conflict_rule conflict,
                         enum durability durability) {
    struct keyspace keyspace = table->keyspaces[0];
    keyspace.conflict = conflict;
    keyspace.durability = durability;
    keyspace.prefix_bytes = (uint8_t)strlen(prefix);
    memcpy(keyspace.prefix, prefix, keyspace.prefix_bytes);
    bool added = keyspace_table_add(table, &keyspace);
    ENSURE(added);
}

void plan_keyspaces(const struct run_plan *plan, struct rng *rng, struct keyspace_table *ret_keyspaces) {
    struct keyspace *first = &ret_keyspaces->keyspaces[0];
    keyspace_table_init(ret_keyspaces);
    /* Strict quorums in half of the seeds; one owner at least in a quarter; fallbacks as they come in the last. */
    uint8_t primary =
        (uint8_t)(rng_chance(rng, 500000) || plan->has_strict_quorums ? WRITE_QUORUM : rng_below(rng, WRITE_QUORUM));
    first->primary_read_quorum = primary;
    first->primary_write_quorum = primary;
    if (plan->reads_one || plan->replica_count == 1) {
        /* Default quorums would rise when a region with more replicas joins. */
        first->is_read_quorum_fixed = first->is_write_quorum_fixed = true;
        first->read_quorum = 1;
        first->write_quorum = (uint8_t)plan->replica_count;
        first->primary_read_quorum = primary == WRITE_QUORUM ? 1 : 0;
        first->primary_write_quorum = primary == WRITE_QUORUM ? first->write_quorum : primary;
    }
    add_keyspace(ret_keyspaces, "lww:", CONFLICT_LWW, DURABILITY_SYNC);
    add_keyspace(ret_keyspaces, "none:", CONFLICT_SIBLINGS, DURABILITY_NONE);
    add_keyspace(ret_keyspaces, "interval:", CONFLICT_SIBLINGS, DURABILITY_INTERVAL);
}

/* ---- keys ---- */

/* Some of the keys lie in another database, under names that others have in the first. */
static void move_keys(struct history *history) {
    for (uint32_t index = 0; index < history->key_count; index++) {
        struct key_record *key = &history->keys[index];
        char name[KEY_NAME_SIZE];
        size_t length = strlen(key->name);
        if (index % 2 == 1 && length + DATABASE_MARK_BYTES < KEY_NAME_SIZE) {
            memcpy(name, key->name, length + 1);
            name[length - 1] = (char)(name[length - 1] == '0' ? '0' : name[length - 1] - 1);
            database_mark((uint8_t)(index % 4 == 1 ? 1 : 15), (uint8_t *)key->name);
            memcpy(key->name + DATABASE_MARK_BYTES, name, length + 1);
        }
    }
}

static void add_usual_keys(struct history *history, uint32_t client_count) {
    struct key_record key = {.is_durable = true};
    for (uint32_t index = 0; index < 12; index++) {
        snprintf(key.name, sizeof(key.name), "shared:%u", index);
        history_add_key(history, &key);
    }
    for (uint32_t index = 0; index < 4; index++) {
        key.is_lww = true;
        snprintf(key.name, sizeof(key.name), "lww:%u", index);
        history_add_key(history, &key);
    }
    for (uint32_t index = 0; index < 3; index++) {
        key = (struct key_record){0};
        snprintf(key.name, sizeof(key.name), "none:%u", index);
        history_add_key(history, &key);
        snprintf(key.name, sizeof(key.name), "interval:%u", index);
        history_add_key(history, &key);
    }
    for (uint32_t index = 0; index < COUNTER_KEYS; index++) {
        bool is_lww = index % 4 == 3;
        key = (struct key_record){
            .is_durable = true, .is_counter = true, .is_pure = index < COUNTER_KEYS / 2, .is_lww = is_lww};
        snprintf(key.name, sizeof(key.name), "%scounter:%u", is_lww ? "lww:" : "", index);
        history_add_key(history, &key);
    }
    for (uint32_t client = 0; client < client_count; client++) {
        for (uint32_t index = 0; index < 4; index++) {
            key = (struct key_record){.is_durable = true, .is_solo = true, .owner = client, .is_lww = index == 3};
            snprintf(key.name, sizeof(key.name), "%ssolo:%u:%u", index == 3 ? "lww:" : "", client, index);
            history_add_key(history, &key);
        }
    }
}

/* Half of them hashes. */
static enum collection_kind draw_collection(const struct run_plan *plan, uint32_t key) {
    static const enum collection_kind kinds[] = {COLLECTION_HASH, COLLECTION_HASH, COLLECTION_SET,
                                                 COLLECTION_SORTED_SET};
    return kinds[draw(plan->seed, DRAW_COLLECTIONS + key, 4)];
}

/* Some that all clients write, and two of each client's own. */
static void add_collections(struct history *history, const struct run_plan *plan) {
    static const char *const names[COLLECTION_KINDS] = {"", "hash", "set", "sorted"};
    for (uint32_t index = 0; index < COLLECTION_KEYS; index++) {
        bool is_lww = index % 5 == 4;
        struct key_record key = {.is_durable = true,
                                 .collection = draw_collection(plan, index),
                                 .is_mixed = !is_lww && index % 2 == 1,
                                 .is_lww = is_lww};
        snprintf(key.name, sizeof(key.name), "%s%s:%u", is_lww ? "lww:" : "", names[key.collection], index);
        history_add_key(history, &key);
    }
    for (uint32_t index = 0; index < 2 * plan->client_count; index++) {
        struct key_record key = {.is_durable = true,
                                 .collection = draw_collection(plan, COLLECTION_KEYS + index),
                                 .is_mixed = index % 2 == 1,
                                 .is_solo = true,
                                 .owner = index / 2};
        snprintf(key.name, sizeof(key.name), "solo%s:%u:%u", names[key.collection], key.owner, index % 2);
        history_add_key(history, &key);
    }
}

/* In databases 1 and 7. */
static void add_transacted(struct history *history, enum key_part part, const char *name, uint32_t count) {
    for (uint32_t index = 0; index < count; index++) {
        struct key_record key = {.is_durable = true, .part = part, .is_counter = part == PART_PAIR, .is_pure = true};
        uint32_t twin = history->key_count + 1;
        key.is_apart = part == PART_PAIR && index == 2;
        size_t mark = index % 2 == 0 ? 0 : DATABASE_MARK_BYTES; /* in databases 0 and 7 */
        if (mark > 0) {
            database_mark(7, (uint8_t *)key.name);
        }
        snprintf(key.name + mark, sizeof(key.name) - mark, key.is_apart ? "%s%u:a" : "{%s%u}a", name, index);
        key.twin = part == PART_PAIR ? twin : 0;
        history_add_key(history, &key);
        if (part == PART_PAIR) {
            key.name[strlen(key.name) - 1] = 'b';
            key.twin = twin - 1;
            history_add_key(history, &key);
        }
    }
}

/* In one database, or no item could move. */
static void add_queues(struct history *history) {
    for (uint32_t index = 0; index < QUEUE_KEYS; index++) {
        struct key_record key = {.is_durable = true, .part = PART_QUEUE};
        snprintf(key.name, sizeof(key.name), "queue%u", index);
        history_add_key(history, &key);
    }
}

void plan_add_usual_keys(const struct run_plan *plan, struct history *history) {
    if (plan->hashes != HASHES_ALONE) {
        add_usual_keys(history, plan->client_count);
    }
    if (plan->hashes != HASHES_NONE) {
        add_collections(history, plan);
    }
    move_keys(history);
}

void plan_add_transacted_keys(const struct run_plan *plan, struct history *history) {
    if (plan->has_queues) {
        add_queues(history);
    } else if (plan->has_transactions) {
        add_transacted(history, PART_PAIR, "pair", 3);
        add_transacted(history, PART_NUMBER, "number", 2);
        add_transacted(history, PART_LOCK, "lock", 2);
    }
}
