#include "sim/mutant_runs.h"

#include "sim/regions/region_plan.h"
#include "sim/scenarios.h"
#include "sim/serial/requests.h"

enum { NODES = 4, BUSIER = 3, SHORTER = 3 };

enum workload_kind {
    STRINGS,
    ELEMENTS,
    FIELD_TTLS,
    TRANSACTIONS,
    QUEUES,
    PAGES,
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
    DYNAMODB
};

enum trait {
    LONG = 1 << 0,
    STRICT = 1 << 1,
    MANY_FAULTS = 1 << 2,
    MANY_FLUSHES = 1 << 3,
    CALM = 1 << 4,
    LONG_TASKS = 1 << 5,
    UPGRADE = 1 << 6,
    ALL_COMMANDS = 1 << 7,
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
    [MUTANT_ACTOR_PER_REPLICA] = {2, STRINGS, 0, 0, 0},
    [MUTANT_REWIND_REVIVES] = {1, BAD_MACHINES, NO_FAULTS, 3, 0},
    [MUTANT_FAULT_UNANNOUNCED] = {9, BAD_MACHINES, NO_FAULTS, 3, 0},
    [MUTANT_ERROR_IS_ABSENCE] = {1, STRINGS, FAULT_BIT(READ_ERROR) | FAULT_BIT(CORRUPT), 3, 0},
    [MUTANT_SKIP_SECOND_ROUND] = {13, STRINGS, FAULT_BIT(MEMORY), 3, STRICT | MANY_FAULTS},
    [MUTANT_SECOND_FORGETS_FIRST] = {2, STRINGS, MISSED_WRITES, 3, 0},
    [MUTANT_CLOCK_BELOW_BOUND] = {29, STRINGS, FAULT_BIT(CLOCK) | FAULT_BIT(STOP), 3, MANY_FAULTS},
    [MUTANT_BATCH_IGNORES_VERDICT] = {5, STRINGS, FAULT_BIT(MEMORY), 3, STRICT | MANY_FAULTS | ALL_COMMANDS},
    [MUTANT_OUTLINE_IS_OBJECT] = {3, STRINGS, 0, 0, 0},
    [MUTANT_FIELD_TTL_REWRITES_VALUE] = {18, FIELD_TTLS, FAULT_BIT(PARTITION), 5, MANY_FAULTS},
    [MUTANT_EXPIRED_FIELD_COUNTS_ON] = {1, FIELD_TTLS, NO_FAULTS, 3, 0},
    [MUTANT_EXPIRED_FIELDS_STAY] = {2, FIELD_TTLS, NO_FAULTS, 3, 0},
    [MUTANT_HASH_OUTLIVES_FIELDS] = {2, FIELD_TTLS, NO_FAULTS, 3, 0},
    [MUTANT_FALLBACK_IS_OWNER] = {25, STRINGS, FAULT_BIT(CRASH), 5, STRICT | MANY_FAULTS},
    [MUTANT_HANDOFF_UNSYNCED] = {1, STRINGS, MISSED_WRITES, 5, 0},
    [MUTANT_HINT_FORGOTTEN_AT_BOOT] = {17, STRINGS, MISSED_WRITES, 5, 0},
    [MUTANT_HINT_DROPPED] = {1, STRINGS, MISSED_WRITES, 5, 0},
    [MUTANT_MEMBER_UNWRITTEN] = {1, ELEMENTS, NO_FAULTS, 3, 0},
    [MUTANT_SCORE_IS_SET] = {1, ELEMENTS, NO_FAULTS, 3, 0},
    [MUTANT_KEY_UNHELD] = {3, TRANSACTIONS, NO_FAULTS, 5, STRICT},
    [MUTANT_HOLD_ENDS_EARLY] = {1, SERIAL_ORDER, NO_FAULTS, 3, 0},
    [MUTANT_READS_UNCHECKED] = {1, SERIAL_ORDER, NO_FAULTS, 3, 0},
    [MUTANT_PIPELINE_OVERLAPS] = {2, SERIAL_ORDER, NO_FAULTS, 3, 0},
    [MUTANT_PUBLISH_AFTER_UNLOCK] = {35, SERIAL_LINEARIZABLE, NO_FAULTS, 3, 0},
    [MUTANT_OUTCOME_NEVER_ASKED] = {1, LINEARIZABLE, 0, 3, MANY_FAULTS},
    [MUTANT_OUTBOX_TRIMMED_EARLY] = {1, DYNAMODB, NO_FAULTS, 3, 0},
    [MUTANT_CHILD_RESTARTS_SEQUENCE] = {2, DYNAMODB, NO_FAULTS, 3, 0},
    [MUTANT_SHARD_STAYS_OPEN] = {2, DYNAMODB, NO_FAULTS, 3, 0},
    [MUTANT_TOKEN_NOT_STORED] = {1, DYNAMODB, NO_FAULTS, 3, 0},
    [MUTANT_GROUP_IN_PIECES] = {2, TRANSACTIONS, 0, 0, 0},
    [MUTANT_RIDERS_TOLD_EARLY] = {26, ELEMENTS, FAULT_BIT(SLOW) | FAULT_BIT(LOSS), 3, MANY_FAULTS},
    [MUTANT_ABSENT_WORKER_TAKES] = {2, QUEUES, NO_FAULTS, 3, ALL_COMMANDS},
    [MUTANT_LIST_ANYWHERE] = {9, QUEUES, FAULT_BIT(SLOW), 3, STRICT},
    [MUTANT_SUMMARY_MISSES_WRITES] = {2, STRINGS, FAULT_BIT(STOP) | FAULT_BIT(CRASH), 3, 0},
    [MUTANT_EXPIRED_COUNT_FROZEN] = {2, TTLS, FAULT_BIT(STOP), 3, CALM | LONG},
    [MUTANT_TREES_KEPT_FROZEN] = {40, STRINGS, FAULT_BIT(STOP) | FAULT_BIT(CRASH), 3, 0},
    [MUTANT_EXCHANGE_ONE_WAY] = {11, IDLE_KEYS, FAULT_BIT(MEMORY), 3, MANY_FAULTS | CALM},
    [MUTANT_ROLLED_BACK_SERVES] = {2, STRINGS, FAULT_BIT(RESTORE), 3, LONG},
    [MUTANT_INFORMED_BY_ONE] = {1, STRINGS, FAULT_BIT(MEMORY) | FAULT_BIT(STOP) | FAULT_BIT(WIPE), 3,
                                STRICT | MANY_FAULTS},
    [MUTANT_FLUSH_UNHELD] = {2, STRINGS, FAULT_BIT(CLOCK), 3, MANY_FAULTS | MANY_FLUSHES},
    [MUTANT_FLUSH_TAKES_OLD] = {1, STRINGS, FAULT_BIT(SLOW) | FAULT_BIT(LOSS), 3, MANY_FLUSHES},
    [MUTANT_FLUSH_OF_OTHERS] = {10, STRINGS, FAULT_BIT(SLOW), 3, MANY_FLUSHES},
    [MUTANT_COMMIT_UNFILLED] = {18, STRINGS, MISSED_WRITES | FAULT_BIT(MEMBERS), 4, LONG},
    [MUTANT_FAREWELL_UNPROVEN] = {3, STRINGS, FAULT_BIT(LOSS) | FAULT_BIT(MEMBERS), 4, STRICT | LONG},
    [MUTANT_HINT_FOR_NOBODY] = {8, STRINGS, MISSED_WRITES | FAULT_BIT(MEMBERS), 4, LONG},
    [MUTANT_REAP_IN_A_MOVE] = {16, STRINGS, FAULT_BIT(LOSS) | FAULT_BIT(MEMBERS), 4, STRICT | LONG},
    [MUTANT_PAGE_WITHOUT_ANCESTORS] = {2, PAGES, NO_FAULTS, 3, 0},
    [MUTANT_PAGED_KEY_IS_SERVED] = {2, PAGES, NO_FAULTS, 3, 0},
    [MUTANT_CONVERSION_READS_ONE] = {2, PAGES, FAULT_BIT(FORGET), 3, 0},
    [MUTANT_USERS_UNSPREAD] = {2, USERS, MISSED_WRITES, 3, LONG},
    [MUTANT_USERS_UNKEPT] = {1, USERS, FAULT_BIT(CRASH) | FAULT_BIT(CRASH_ALL) | FAULT_BIT(STOP), 3, MANY_FAULTS},
    [MUTANT_USERS_UNHEARD] = {31, USERS, MISSED_WRITES, 3, LONG},
    [MUTANT_USERS_VOTERS_STAY] = {3, USERS, FAULT_BIT(MEMBERS), 3, LONG},
    [MUTANT_CRASH_DISTRUSTS_SYNC] = {5, OUTAGE, NO_FAULTS, 3, 0},
    [MUTANT_HEADER_IS_COLLECTION] = {1, ELEMENTS, MISSED_WRITES, 5, 0},
    [MUTANT_READ_SKIPS_CATCH_UP] = {14, ELEMENTS, MISSED_WRITES, 3, 0},
    [MUTANT_NODES_UNSWEPT] = {7, ELEMENTS, MISSED_WRITES, 4, 0},
    [MUTANT_LOST_CHILDREN_STAY] = {1, QUEUES, FAULT_BIT(CORRUPT), 3, MANY_FAULTS | CALM},
    [MUTANT_LONG_TASK_IGNORES_CHANGES] = {15, ELEMENTS, MISSED_WRITES, 3, LONG_TASKS},
    [MUTANT_REDO_WRITES_EARLY] = {2, BANK, NO_FAULTS, 4, 0},
    [MUTANT_REPLAY_WRITES_EARLY] = {2, BANK, FAULT_BIT(CRASH), 4, CALM},
    [MUTANT_EVENT_OF_FAILED_WRITE] = {2, EVENTS, FAULT_BIT(MEMORY) | FAULT_BIT(DISK) | MISSED_WRITES, 3, MANY_FAULTS},
    [MUTANT_EXPIRY_REPEATED] = {2, EVENTS, NO_FAULTS, 3, 0},
    [MUTANT_EXPIRY_PROGRESS_IGNORED] = {1, EVENTS, FAULT_BIT(CRASH), 3, 0},
    [MUTANT_EVICT_WITHOUT_HORIZON] = {13, CACHE, MISSED_WRITES, 3, 0},
    [MUTANT_RESTART_FORGETS_HORIZON] = {30, CACHE, FAULT_BIT(CRASH), 3, MANY_FAULTS},
    [MUTANT_VOLATILE_EVICTS_ALL] = {2, CACHE, NO_FAULTS, 3, 0},
    [MUTANT_BUDGET_MISSES_NODES] = {7, CACHE, NO_FAULTS, 3, 0},
    [MUTANT_REDO_ACK_BEFORE_DURABLE] = {2, BANK, NO_FAULTS, 4, 0},
    [MUTANT_REDO_DROPPED_EARLY] = {12, BANK, MISSED_WRITES, 4, CALM},
    [MUTANT_REDO_FORGOTTEN_AT_BOOT] = {2, BANK, FAULT_BIT(CRASH_ALL), 4, CALM},
    [MUTANT_GROUP_FORGETS_PENDING] = {3, GROUPS, MISSED_WRITES, 3, 0},
    [MUTANT_REDO_IGNORES_CONDITION] = {25, BANK, FAULT_BIT(CRASH), 4, STRICT | CALM},
    [MUTANT_SHIPMENT_GETS_NEW_EPOCH] = {8, STRINGS, NO_FAULTS, 0, CALM},
    [MUTANT_DROP_LEAVES_NO_MARK] = {2, STRINGS, NO_FAULTS, 0, CALM},
    [MUTANT_NO_INHERITANCE] = {8, STRINGS, FAULT_BIT(CRASH), 0, CALM},
    [MUTANT_RECEIPT_BEFORE_DURABLE] = {3, STRINGS, FAULT_BIT(DISK), 0, CALM},
    [MUTANT_REGION_SERVES_UNFILLED] = {10, STRINGS, FAULT_BIT(LOSS), 0, CALM},
    [MUTANT_SHIPMENT_SPLITS_BATCH] = {4, TRANSACTIONS, FAULT_BIT(LOSS), 0, CALM},
    [MUTANT_WAIT_IGNORES_BACKLOG] = {1, STRINGS, NO_FAULTS, 0, CALM},
    [MUTANT_ALL_REGIONS_IS_LOCAL] = {1, STRINGS, NO_FAULTS, 0, CALM},
    [MUTANT_HOME_IS_IGNORED] = {2, TRANSACTIONS, NO_FAULTS, 0, CALM},
    [MUTANT_REQUESTS_LEAVE_REGION] = {7, STRINGS, NO_FAULTS, 0, CALM},
    [MUTANT_TRACKING_IGNORES_GAP] = {8, CLIENT_CACHES, FAULT_BIT(LOSS), 5, 0},
    [MUTANT_WATCH_IS_UNCHECKED] = {7, CLIENT_CACHES, FAULT_BIT(SLOW), 5, 0},
    [MUTANT_REPAIR_OVERWRITES] = {2, STRINGS, MISSED_WRITES, 3, 0},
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

/* A scenario finds its bug at once, and goes on finding it when the code changes. Such a bug needs no row above. */
static const char *const scenario_paths[MUTANT_COUNT] = {
    [MUTANT_INGEST_KEEPS_SUMMARY] = "tests/scenarios/bootstrap/crash_during_ingestion.scenario",
    [MUTANT_INGEST_AFTER_FLUSH] = "tests/scenarios/bootstrap/flush_during_bootstrap.scenario",
    [MUTANT_INGEST_OLD_EPOCH] = "tests/scenarios/bootstrap/purge_during_bootstrap.scenario",
    [MUTANT_INGEST_TORN_TREE] = "tests/scenarios/bootstrap/tree_changes_during_bootstrap.scenario",
    [MUTANT_BACKUP_UNDRAINED] = "tests/scenarios/backup/commit_under_way.scenario",
    [MUTANT_GROUP_SHARES_REFUSAL] = "tests/scenarios/transactions/group_members_keep_their_results.scenario",
    [MUTANT_GROUP_REPEATED_IN_DOUBT] = "tests/scenarios/transactions/group_in_doubt.scenario",
    [MUTANT_GROUP_KEEPS_SLOW_MEMBER] = "tests/scenarios/transactions/group_with_a_slow_script.scenario",
    [MUTANT_KILL_HITS_GROUP] = "tests/scenarios/transactions/group_with_a_slow_script.scenario",
    [MUTANT_GROUP_PASSES_BLOCKED] = "tests/scenarios/transactions/group_serves_blocked_clients.scenario",
    [MUTANT_GROUP_HAS_ONE_FOOTPRINT] = "tests/scenarios/linearizable/group_of_table_transactions.scenario",
    [MUTANT_QUEUE_STOPS_DEADLINE] = "tests/scenarios/transactions/group_meets_a_locked_key.scenario",
    [MUTANT_READ_PASSES_COMMIT] = "tests/scenarios/order/read_waits_for_a_commit.scenario",
    [MUTANT_EARLY_REPLY_UNSYNCED] = "tests/scenarios/replication/early_reply_needs_its_quorum.scenario",
    [MUTANT_EARLY_REPLY_AT_ANY_W] = "tests/scenarios/replication/early_reply_needs_its_quorum.scenario",
    [MUTANT_EARLY_REPLY_WITH_SIBLING] = "tests/scenarios/replication/early_reply_and_siblings.scenario",
    [MUTANT_EARLY_REPLY_UNINFORMED] = "tests/scenarios/replication/early_reply_and_siblings.scenario",
    [MUTANT_SECOND_ROUND_AFTER_REPLY] = "tests/scenarios/replication/no_second_round_after_early_reply.scenario",
    [MUTANT_SET_ANYWHERE] = "tests/scenarios/write_order/set_waits_for_a_lock.scenario",
    [MUTANT_TOTAL_OUTLIVES_FLUSH] = "tests/scenarios/clocks/increment_during_a_flush.scenario",
    [MUTANT_UNINFORMED_ANSWERS] = "tests/scenarios/lost_data/empty_replica_does_not_count.scenario",
    [MUTANT_ELEMENTS_UNREAD] = "tests/scenarios/replication/stale_coordinator_reads_first.scenario",
    [MUTANT_JOINT_WRITES_ONE] = "tests/scenarios/replication/write_during_a_move.scenario",
    [MUTANT_ONE_STEP_WITHOUT_QUORUM] = "tests/scenarios/transactions/one_step_needs_a_quorum.scenario",
    [MUTANT_UNDECIDED_KEY_LEAVES] = "tests/scenarios/transactions/undecided_keys_stay_on_their_node.scenario",
    [MUTANT_KEY_LEAVES_AFTER_START] = "tests/scenarios/transactions/undecided_keys_stay_after_a_restart.scenario",
    [MUTANT_REDO_NEVER_REPLAYED] = "tests/scenarios/transactions/two_steps_survive_a_power_failure.scenario",
    [MUTANT_REDO_REUSES_DOTS] = "tests/scenarios/transactions/lock_ends_without_an_outcome.scenario",
    [MUTANT_SWITCH_SERVES_KEYS] = "tests/scenarios/linearizable/switch_on_and_off.scenario",
    [MUTANT_BACKUP_IGNORES_INTENTS] = "tests/scenarios/linearizable/backup_has_intents.scenario",
    [MUTANT_READ_OVERLAPS_WRITE] = "tests/scenarios/linearizable/read_waits_for_a_renewal.scenario",
    [MUTANT_READ_PASSES_LOCK] = "tests/scenarios/linearizable/read_waits_for_the_outcome.scenario",
    [MUTANT_INTENT_RETIRES_EARLY] = "tests/scenarios/linearizable/intent_stays_until_stored.scenario",
    [MUTANT_CLOCK_UNCORRECTED] = "tests/scenarios/clocks/one_wrong_clock.scenario",
    [MUTANT_TTL_FROM_SENDER] = "tests/scenarios/clocks/ttl_counts_at_the_leader.scenario",
    [MUTANT_FULL_NODE_LEADS] = "tests/scenarios/bad_machines/full_disk.scenario",
    [MUTANT_PREPARED_EXPIRES] = "tests/scenarios/linearizable/participant_waits_for_the_outcome.scenario",
    [MUTANT_RECORD_DROPPED_EARLY] = "tests/scenarios/linearizable/record_waits_for_every_participant.scenario",
    [MUTANT_OUTCOME_UNSAVED] = "tests/scenarios/linearizable/participant_stores_the_outcome.scenario",
    [MUTANT_ABORT_IN_DOUBT] = "tests/scenarios/linearizable/transaction_in_doubt_stays_whole.scenario",
    [MUTANT_READS_NOT_CONFIRMED] = "tests/scenarios/linearizable/read_only_transaction_is_confirmed.scenario",
    [MUTANT_READS_NOT_VOTED] = "tests/scenarios/linearizable/transaction_confirms_its_reads.scenario",
    [MUTANT_PUBLISH_BEFORE_COMMIT] = "tests/scenarios/linearizable/messages_follow_the_commit.scenario",
    [MUTANT_MERGE_UNCHOSEN] = "tests/scenarios/linearizable/unchosen_write_is_not_stored.scenario",
    [MUTANT_LOCKS_SURVIVE] = "tests/scenarios/linearizable/locks_end_with_the_term.scenario",
    [MUTANT_LOCK_UNNAMED] = "tests/scenarios/linearizable/lock_of_another_incarnation.scenario",
    [MUTANT_COMMIT_EARLY] = "tests/scenarios/linearizable/commit_waits_for_every_vote.scenario",
    [MUTANT_ABORT_UNCONFIRMED] = "tests/scenarios/linearizable/deposed_primary_does_not_abort.scenario",
    [MUTANT_OUTCOME_EARLY] = "tests/scenarios/linearizable/outcome_waits_for_the_round.scenario",
    [MUTANT_LATEST_DOT] = "tests/scenarios/linearizable/leader_fills_a_gap.scenario",
    [MUTANT_FALLBACK_RETIRES_INTENT] = "tests/scenarios/linearizable/hint_does_not_retire_an_intent.scenario",
    [MUTANT_LEADER_SKIPS_REPLAY] = "tests/scenarios/linearizable/leader_merges_before_it_serves.scenario",
    [MUTANT_ANSWER_UNCONFIRMED] = "tests/scenarios/linearizable/read_is_confirmed.scenario",
    [MUTANT_PREPARED_NOT_LOCKED] = "tests/scenarios/linearizable/new_leader_locks_prepared_keys.scenario",
    [MUTANT_VOTE_BEFORE_ROUND] = "tests/scenarios/linearizable/participant_votes_after_its_round.scenario",
    [MUTANT_QUERY_KEEPS_LOCKS] = "tests/scenarios/linearizable/late_commit_follows_an_abort.scenario",
    [MUTANT_ATTACHED_COPY_UNCOMPARED] = "tests/scenarios/transactions/forward_is_the_read.scenario",
    [MUTANT_UNINFORMED_COPY_ATTACHED] = "tests/scenarios/transactions/forward_is_the_read.scenario",
    [MUTANT_STALE_TREE_LENT] = "tests/scenarios/transactions/stale_own_copies.scenario",
    [MUTANT_REHEARSAL_COUNTS] = "tests/scenarios/transactions/stale_own_copies.scenario",
    [MUTANT_GUESS_FAILS_SCRIPT] = "tests/scenarios/transactions/stale_own_copies.scenario",
    [MUTANT_HOLD_OUTLIVES_ITSELF] = "tests/scenarios/transactions/lock_ends_with_a_pause.scenario",
    [MUTANT_USERS_UNTOLD] = "tests/scenarios/availability/returning_node_learns_the_users.scenario",
    [MUTANT_READ_IGNORES_HORIZON] = "tests/scenarios/eviction/read_ignores_a_stale_copy.scenario",
    [MUTANT_MERGE_IS_SILENT] = "tests/scenarios/availability/repair_invalidates_a_client_cache.scenario",
    [MUTANT_FOOTPRINT_IGNORED] = "tests/scenarios/linearizable/item_read_waits_for_the_outcome.scenario",
    [MUTANT_LOSS_STAYS_INFORMED] = "tests/scenarios/lost_data/damaged_replica_does_not_count.scenario",
    [MUTANT_READ_ONE] = "tests/scenarios/replication/read_asks_a_quorum.scenario",
};

struct run_options mutant_run_options(const struct run_options *given, enum mutant mutant, uint64_t seed) {
    const struct mutant_run *row = &runs[mutant];
    const enum workload_kind workload = row->workload;
    struct run_options run = *given;
    run.seed = seed;
    run.mutant = mutant;
    run.scenario_path = scenario_paths[mutant];
    run.region_faults = region_faults[mutant];
    run.has_regions = run.region_faults != 0;
    run.node_count = run.has_regions ? 0 : row->nodes != 0 ? row->nodes : NODES;
    run.shard_count = 1;
    run.operations_per_s *= workload == USERS || (row->traits & CALM) != 0 ? 1 : BUSIER;
    run.time_ns /= (row->traits & LONG) != 0 ? 1 : SHORTER;
    run.has_strict_quorums = (row->traits & STRICT) != 0;
    run.has_frequent_faults = (row->traits & MANY_FAULTS) != 0;
    run.has_frequent_flushes = (row->traits & MANY_FLUSHES) != 0;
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
    run.has_bad_machines = workload == BAD_MACHINES;
    run.switches = SWITCHES_NONE;
    run.has_long_tasks = (row->traits & LONG_TASKS) != 0;
    run.has_upgrade = (row->traits & UPGRADE) != 0;
    run.hashes = workload == ELEMENTS ? HASHES_ALONE : HASHES_NONE;
    run.transactions = workload == TRANSACTIONS || workload == QUEUES ? TRANSACTIONS_SOME : TRANSACTIONS_NONE;
    run.queues = workload == QUEUES ? QUEUES_ALONE : QUEUES_NONE;
    run.bank = workload == BANK ? BANK_SOME : BANK_NONE;
    run.groups = workload == GROUPS ? GROUPS_SOME : GROUPS_NONE;
    run.guests = workload == USERS ? GUESTS_SOME : GUESTS_NONE;
    run.scenarios = workload == PAGES       ? SCENARIO_BIT(PAGED)
                    : workload == IDLE_KEYS ? SCENARIO_BIT(GROWTH)
                    : workload == TTLS      ? SCENARIO_BIT(EXPIRY)
                                            : 0;
    return run;
}

uint64_t mutant_first_seed(enum mutant mutant) {
    return runs[mutant].first_seed != 0 ? runs[mutant].first_seed : 1;
}
