#include "sim/mutant_runs.h"

#include "sim/regions/region_plan.h"
#include "sim/clients/scenarios.h"
#include "sim/serial/requests.h"

enum { NODES = 4, BUSIER = 3, SHORTER = 3, PEAK_SHORTER = 30 };

enum workload_kind {
    STRINGS,
    ELEMENTS,
    FIELD_TTLS,
    TRANSACTIONS,
    QUEUES,
    CACHE,
    CLIENT_CACHES,
    EVENTS,
    IDLE_KEYS,
    USERS,
    OUTAGE,
    BANK,
    GROUPS,
    TTLS,
    SERIAL_ORDER,
    LINEARIZABLE,
    SERIAL_LINEARIZABLE,
    BAD_MACHINES,
    SMALL_DISKS,
    OVERLOAD,
    DYNAMODB,
    RECOVERY_AFTER_LOSS,
    GLOBAL_TABLES
};

enum trait {
    LONG = 1 << 0,
    STRICT = 1 << 1,
    MANY_FAULTS = 1 << 2,
    MANY_FLUSHES = 1 << 3,
    CALM = 1 << 4,
    ALL_COMMANDS = 1 << 5,
    PLANNED = 1 << 6,
};

#define MISSED_WRITES (FAULT_BIT(LOSS) | FAULT_BIT(PARTITION) | FAULT_BIT(CRASH))
#define NO_FAULTS     UINT32_MAX

/* A bug without a row starts at seed 1, on strings. */
static const struct mutant_run {
    uint16_t first_seed;
    enum workload_kind workload;
    uint32_t faults; /* 0: the seed chooses */
    uint8_t nodes;   /* 0: NODES */
    uint8_t traits;
} runs[MUTANT_COUNT] = {
    [MUTANT_REWIND_REVIVES] = {1, BAD_MACHINES, NO_FAULTS, 3, 0},
    [MUTANT_FAULT_UNANNOUNCED] = {9, BAD_MACHINES, NO_FAULTS, 3, 0},
    [MUTANT_RECEIPT_IGNORED] = {14, BAD_MACHINES, NO_FAULTS, 3, 0},
    [MUTANT_NO_RUN_QUEUE] = {4, OVERLOAD, NO_FAULTS, 3, 0},
    [MUTANT_FIELD_TTL_REWRITES_VALUE] = {21, FIELD_TTLS, FAULT_BIT(PARTITION), 5, MANY_FAULTS},
    [MUTANT_EXPIRED_FIELD_COUNTS_ON] = {1, FIELD_TTLS, NO_FAULTS, 3, 0},
    [MUTANT_EXPIRED_FIELDS_STAY] = {2, FIELD_TTLS, NO_FAULTS, 3, 0},
    [MUTANT_HASH_OUTLIVES_FIELDS] = {3, FIELD_TTLS, NO_FAULTS, 3, 0},
    [MUTANT_HANDOFF_UNSYNCED] = {1, STRINGS, MISSED_WRITES, 5, 0},
    [MUTANT_HINT_FORGOTTEN_AT_BOOT] = {17, STRINGS, MISSED_WRITES, 5, 0},
    [MUTANT_HINT_DROPPED] = {1, STRINGS, MISSED_WRITES, 5, 0},
    [MUTANT_MOVE_AWAITS_FULL_DISK] = {3, SMALL_DISKS, NO_FAULTS, 3, CALM},
    [MUTANT_MEMBER_UNWRITTEN] = {1, ELEMENTS, NO_FAULTS, 3, 0},
    [MUTANT_SCORE_IS_SET] = {1, ELEMENTS, NO_FAULTS, 3, 0},
    [MUTANT_KEY_UNHELD] = {4, TRANSACTIONS, NO_FAULTS, 5, STRICT},
    [MUTANT_READS_UNCHECKED] = {4, SERIAL_ORDER, NO_FAULTS, 3, 0},
    [MUTANT_PIPELINE_OVERLAPS] = {2, SERIAL_ORDER, NO_FAULTS, 3, 0},
    [MUTANT_PUBLISH_AFTER_UNLOCK] = {44, SERIAL_LINEARIZABLE, NO_FAULTS, 3, 0},
    [MUTANT_OUTCOME_NEVER_ASKED] = {17, LINEARIZABLE, 0, 3, MANY_FAULTS},
    [MUTANT_OUTBOX_TRIMMED_EARLY] = {1, DYNAMODB, NO_FAULTS, 3, 0},
    [MUTANT_CHILD_RESTARTS_SEQUENCE] = {4, DYNAMODB, NO_FAULTS, 3, 0},
    [MUTANT_SHARD_STAYS_OPEN] = {4, DYNAMODB, NO_FAULTS, 3, 0},
    [MUTANT_TALLY_SKIPS_INDEXES] = {1, DYNAMODB, NO_FAULTS, 3, 0},
    [MUTANT_CHANGE_ROWS_PILE_UP] = {1, GLOBAL_TABLES, NO_FAULTS, 0, CALM},
    [MUTANT_DELETES_STAY_LOCAL] = {1, GLOBAL_TABLES, NO_FAULTS, 0, CALM},
    [MUTANT_LOSS_KEEPS_HISTORY] = {3, RECOVERY_AFTER_LOSS, FAULT_BIT(STOP), 3, 0},
    [MUTANT_TOKEN_NOT_STORED] = {1, DYNAMODB, NO_FAULTS, 3, 0},
    [MUTANT_ABSENT_WORKER_TAKES] = {2, QUEUES, NO_FAULTS, 3, ALL_COMMANDS},
    [MUTANT_SUMMARY_MISSES_WRITES] = {2, STRINGS, FAULT_BIT(STOP) | FAULT_BIT(CRASH), 3, 0},
    [MUTANT_EXPIRED_COUNT_FROZEN] = {2, TTLS, FAULT_BIT(STOP), 3, CALM | LONG},
    [MUTANT_TREES_KEPT_FROZEN] = {72, STRINGS, FAULT_BIT(STOP) | FAULT_BIT(CRASH), 3, 0},
    [MUTANT_EXCHANGE_ONE_WAY] = {11, IDLE_KEYS, FAULT_BIT(MEMORY) | FAULT_BIT(PARTITION), 4, MANY_FAULTS | CALM},
    [MUTANT_ROLLED_BACK_SERVES] = {2, STRINGS, FAULT_BIT(RESTORE), 3, LONG},
    [MUTANT_FLUSH_TAKES_OLD] = {2, STRINGS, FAULT_BIT(SLOW) | FAULT_BIT(LOSS), 3, MANY_FLUSHES},
    [MUTANT_FLUSH_OF_OTHERS] = {10, STRINGS, FAULT_BIT(SLOW), 3, MANY_FLUSHES},
    [MUTANT_COMMIT_UNFILLED] = {19, STRINGS, MISSED_WRITES | FAULT_BIT(MEMBERS), 4, LONG},
    [MUTANT_FAREWELL_UNPROVEN] = {29, STRINGS, FAULT_BIT(LOSS) | FAULT_BIT(MEMBERS), 4, STRICT | LONG},
    [MUTANT_HINT_FOR_NOBODY] = {44, STRINGS, MISSED_WRITES | FAULT_BIT(MEMBERS), 4, LONG},
    [MUTANT_REAP_IN_A_MOVE] = {552, STRINGS, FAULT_BIT(LOSS) | FAULT_BIT(MEMBERS), 4, STRICT | LONG},
    [MUTANT_USERS_UNSPREAD] = {2, USERS, MISSED_WRITES, 3, LONG},
    [MUTANT_USERS_UNKEPT] = {1, USERS, FAULT_BIT(CRASH) | FAULT_BIT(CRASH_ALL) | FAULT_BIT(STOP), 3, MANY_FAULTS},
    [MUTANT_USERS_UNHEARD] = {59, USERS, MISSED_WRITES, 3, LONG},
    [MUTANT_USERS_VOTERS_STAY] = {3, USERS, FAULT_BIT(MEMBERS), 3, LONG},
    [MUTANT_CRASH_DISTRUSTS_SYNC] = {5, OUTAGE, NO_FAULTS, 3, 0},
    [MUTANT_READ_SKIPS_CATCH_UP] = {193, ELEMENTS, MISSED_WRITES, 3, 0},
    [MUTANT_NODES_UNSWEPT] = {7, ELEMENTS, MISSED_WRITES, 4, 0},
    [MUTANT_LOST_CHILDREN_STAY] = {1, QUEUES, FAULT_BIT(CORRUPT), 3, MANY_FAULTS | CALM},
    [MUTANT_REDO_WRITES_EARLY] = {1, BANK, FAULT_BIT(PARTITION), 5, MANY_FAULTS | CALM | ALL_COMMANDS},
    [MUTANT_EVENT_OF_FAILED_WRITE] = {6, EVENTS, FAULT_BIT(MEMORY) | FAULT_BIT(DISK) | MISSED_WRITES, 3, MANY_FAULTS},
    [MUTANT_EXPIRY_REPEATED] = {2, EVENTS, NO_FAULTS, 3, 0},
    [MUTANT_EXPIRY_PROGRESS_IGNORED] = {2, EVENTS, FAULT_BIT(CRASH), 3, 0},
    [MUTANT_EVICT_WITHOUT_HORIZON] = {13, CACHE, MISSED_WRITES, 3, 0},
    [MUTANT_RESTART_FORGETS_HORIZON] = {30, CACHE, FAULT_BIT(CRASH), 3, MANY_FAULTS},
    [MUTANT_VOLATILE_EVICTS_ALL] = {2, CACHE, NO_FAULTS, 3, 0},
    [MUTANT_BUDGET_MISSES_NODES] = {7, CACHE, NO_FAULTS, 3, 0},
    [MUTANT_REDO_ACK_BEFORE_DURABLE] = {14, BANK, FAULT_BIT(PARTITION), 5, MANY_FAULTS | CALM},
    [MUTANT_REDO_DROPPED_EARLY] = {59, BANK, MISSED_WRITES, 5, MANY_FAULTS | CALM},
    [MUTANT_REDO_FORGOTTEN_AT_BOOT] = {14, BANK, MISSED_WRITES | FAULT_BIT(CRASH_ALL), 5, MANY_FAULTS | CALM},
    [MUTANT_GROUP_FORGETS_PENDING] = {26, GROUPS, MISSED_WRITES, 3, 0},
    [MUTANT_TREE_NOT_INSTALLED] = {1, BANK, NO_FAULTS, 3, CALM},
    [MUTANT_SHIPMENT_GETS_NEW_EPOCH] = {8, STRINGS, NO_FAULTS, 0, CALM},
    [MUTANT_DROP_LEAVES_NO_MARK] = {2, STRINGS, NO_FAULTS, 0, CALM},
    [MUTANT_NO_INHERITANCE] = {132, STRINGS, FAULT_BIT(CRASH), 0, CALM},
    [MUTANT_RECEIPT_BEFORE_DURABLE] = {17, STRINGS, FAULT_BIT(DISK), 0, CALM},
    [MUTANT_REGION_SERVES_UNFILLED] = {10, STRINGS, FAULT_BIT(LOSS), 0, CALM},
    [MUTANT_SHIPMENT_SPLITS_BATCH] = {10, TRANSACTIONS, FAULT_BIT(LOSS), 0, CALM},
    [MUTANT_WAIT_IGNORES_BACKLOG] = {1, STRINGS, NO_FAULTS, 0, CALM},
    [MUTANT_ALL_REGIONS_IS_LOCAL] = {1, STRINGS, NO_FAULTS, 0, CALM},
    [MUTANT_HOME_IS_IGNORED] = {2, TRANSACTIONS, NO_FAULTS, 0, CALM},
    [MUTANT_REQUESTS_LEAVE_REGION] = {7, STRINGS, NO_FAULTS, 0, CALM},
    [MUTANT_TRACKING_IGNORES_GAP] = {14, CLIENT_CACHES, FAULT_BIT(LOSS), 5, 0},
    [MUTANT_WATCH_IS_UNCHECKED] = {7, CLIENT_CACHES, FAULT_BIT(SLOW), 5, 0},
};

/* These bugs need regions, with those faults between them. */
static const uint8_t region_faults[MUTANT_COUNT] = {
    [MUTANT_SHIPMENT_GETS_NEW_EPOCH] = REGION_FAULT_BIT(LATE),
    [MUTANT_DROP_LEAVES_NO_MARK] = REGION_FAULT_BIT(LINK),
    [MUTANT_NO_INHERITANCE] = REGION_FAULT_BIT(RELAY),
    [MUTANT_RECEIPT_BEFORE_DURABLE] = REGION_FAULT_BIT(RELAY),
    [MUTANT_REGION_SERVES_UNFILLED] = REGION_FAULT_BIT(ADD),
    [MUTANT_SHIPMENT_SPLITS_BATCH] = REGION_FAULT_BIT(RELAY),
    [MUTANT_WAIT_IGNORES_BACKLOG] = REGION_FAULT_BIT(LINK),
    [MUTANT_ALL_REGIONS_IS_LOCAL] = REGION_FAULT_BIT(LINK),
    [MUTANT_HOME_IS_IGNORED] = REGION_FAULT_BIT(LATE),
    [MUTANT_REQUESTS_LEAVE_REGION] = REGION_FAULT_BIT(LATE),
};

struct run_options mutant_run_options(const struct run_options *given, enum mutant mutant, uint64_t seed) {
    const struct mutant_run *row = &runs[mutant];
    const enum workload_kind workload = row->workload;
    struct run_options run = *given;
    run.seed = seed;
    run.mutant = mutant;
    run.region_faults = region_faults[mutant];
    run.has_global_tables = workload == GLOBAL_TABLES;
    run.has_regions = run.region_faults != 0 || run.has_global_tables;
    run.node_count = run.has_regions ? 0 : row->nodes != 0 ? row->nodes : NODES;
    run.shard_count = 1;
    run.operations_per_s *= workload == USERS || (row->traits & CALM) != 0 ? 1 : BUSIER;
    run.time_ns /= (row->traits & LONG) != 0 ? 1 : workload == OVERLOAD ? PEAK_SHORTER : SHORTER;
    run.has_strict_quorums = (row->traits & STRICT) != 0;
    run.has_frequent_faults = (row->traits & MANY_FAULTS) != 0;
    run.has_frequent_flushes = (row->traits & MANY_FLUSHES) != 0;
    run.has_planned_work = (row->traits & PLANNED) != 0;
    run.is_quiet_network = row->faults == NO_FAULTS;
    run.faults = run.is_quiet_network ? 0 : row->faults;
    run.is_basic = workload != OUTAGE && (row->traits & ALL_COMMANDS) == 0;
    run.draws_no_scenarios = true;
    run.has_client_caches = workload == CLIENT_CACHES;
    run.is_cache = workload == CACHE;
    run.checks_events = workload == EVENTS;
    run.has_outage = workload == OUTAGE;
    run.has_field_ttls = workload == FIELD_TTLS;
    run.serial_workloads =
        workload == SERIAL_ORDER || workload == SERIAL_LINEARIZABLE ? (1U << SERIAL_WORKLOADS) - 1 : 0;
    run.is_linearizable = workload == LINEARIZABLE || workload == SERIAL_LINEARIZABLE;
    run.has_tables = workload == DYNAMODB;
    run.has_recovery = run.loses_majority = workload == RECOVERY_AFTER_LOSS;
    run.has_bad_machines = workload == BAD_MACHINES;
    run.has_small_disks = workload == SMALL_DISKS;
    run.checks_overload = workload == OVERLOAD;
    run.switches = SWITCHES_NONE;
    run.hashes = workload == ELEMENTS ? HASHES_ALONE : HASHES_NONE;
    run.transactions = workload == TRANSACTIONS || workload == QUEUES ? TRANSACTIONS_SOME : TRANSACTIONS_NONE;
    run.queues = workload == QUEUES ? QUEUES_ALONE : QUEUES_NONE;
    run.bank = workload == BANK ? BANK_SOME : BANK_NONE;
    run.groups = workload == GROUPS ? GROUPS_SOME : GROUPS_NONE;
    run.guests = workload == USERS ? GUESTS_SOME : GUESTS_NONE;
    run.scenarios = workload == IDLE_KEYS ? SCENARIO_BIT(GROWTH) : workload == TTLS ? SCENARIO_BIT(EXPIRY) : 0;
    return run;
}

uint64_t mutant_first_seed(enum mutant mutant) {
    return runs[mutant].first_seed != 0 ? runs[mutant].first_seed : 1;
}
