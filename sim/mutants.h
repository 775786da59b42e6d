/* The catalogue of planted bugs (base/mutant.h), for the simulator and the model of collections. */
#ifndef GRAMME_SIM_MUTANTS_H
#define GRAMME_SIM_MUTANTS_H

#define MUTANT_LIST(X)                                                                                                 \
    X(ACK_BEFORE_DURABLE, "ack-before-durable", "a replica acknowledges before its batch is durable")                  \
    X(REUSE_DOT, "reuse-dot", "a restarted replica goes on with the actor of the run before and a counter from one")   \
    X(MERGE_WITHOUT_DOTS, "merge-without-dots", "merging does not compare dots with the other's context")              \
    X(ANSWER_COVERS_SIBLINGS, "answer-covers-siblings", "a put answers with the whole object's context")               \
    X(INDOUBT_IS_FAILED, "indoubt-is-failed", "a put that may have landed is reported as certainly not done")          \
    X(EVENT_OF_FAILED_WRITE, "event-of-failed-write", "a write that was refused publishes its events")                 \
    X(EXPIRY_REPEATED, "expiry-repeated", "a write over an expired key announces the expiry again")                    \
    X(EXPIRY_PROGRESS_IGNORED, "expiry-progress-ignored", "a new announcer does not resume where the last one was")    \
    X(READS_UNCHECKED, "reads-unchecked", "overlapping reads are not repeated after a recent write")                   \
    X(PIPELINE_OVERLAPS, "pipeline-overlaps", "a command does not wait for earlier ones on other keys")                \
    X(REWIND_REVIVES, "rewind-revives", "a leader that sets its time back forgets what had expired")                   \
    X(FAULT_UNANNOUNCED, "fault-unannounced", "a node with a stalled disk or a slow link stays in use")                \
    X(RECEIPT_IGNORED, "receipt-ignored", "a write is repeated although a node has its receipt")                       \
    X(NO_RUN_QUEUE, "no-run-queue", "every command starts as soon as it arrives")                                      \
    X(OUTCOME_NEVER_ASKED, "outcome-never-asked", "a participant never asks for the outcome")                          \
    X(PUBLISH_AFTER_UNLOCK, "publish-after-unlock", "such a script publishes when its keys are unlocked")              \
    X(OUTBOX_TRIMMED_EARLY, "outbox-trimmed-early", "outbox entries are removed before they are delivered")            \
    X(CHILD_RESTARTS_SEQUENCE, "child-restarts-sequence", "a child shard does not continue its parent's numbers")      \
    X(SHARD_STAYS_OPEN, "shard-stays-open", "a split does not close the stream's shard")                               \
    X(TOKEN_NOT_STORED, "token-not-stored", "a transaction's token is not written with it")                            \
    X(TALLY_SKIPS_INDEXES, "tally-skips-indexes", "a delivery leaves the tally of its bucket unchanged")               \
    X(CHANGE_ROWS_PILE_UP, "change-rows-pile-up", "a write of a global table leaves the item's earlier change row")    \
    X(DELETES_STAY_LOCAL, "deletes-stay-local", "a replica of a global table ships no tombstones")                     \
    X(LOSS_KEEPS_HISTORY, "loss-keeps-history", "a lost majority leaves all times of a history restorable")            \
    X(LWW_KEEPS_OLDEST, "lww-keeps-oldest", "lww merges keep the least time")                                          \
    X(TOKEN_ANY_KEY, "token-any-key", "a context is accepted for any key")                                             \
    X(LOSE_EXPIRY_ON_MERGE, "lose-expiry-on-merge", "merging forgets the greater expiry stamp")                        \
    X(FIELD_TTL_REWRITES_VALUE, "field-ttl-rewrites-value", "HEXPIRE writes the field's value again")                  \
    X(EXPIRED_FIELD_COUNTS_ON, "expired-field-counts-on", "HINCRBY adds to a field that has expired")                  \
    X(EXPIRED_FIELDS_STAY, "expired-fields-stay", "expired fields are never reclaimed")                                \
    X(HASH_OUTLIVES_FIELDS, "hash-outlives-fields", "a hash still exists after its last field has expired")            \
    X(HANDOFF_UNSYNCED, "handoff-unsynced", "an owner acknowledges a hint before it is durable")                       \
    X(HINT_FORGOTTEN_AT_BOOT, "hint-forgotten-at-boot", "a restarted fallback does not look for the hints it holds")   \
    X(HINT_DROPPED, "hint-dropped", "a fallback acknowledges a hint and keeps nothing")                                \
    X(MOVE_AWAITS_FULL_DISK, "move-awaits-full-disk", "a join waits until an exhausted replica has caught up")         \
    X(COUNTERS_ADOPTED, "counters-adopted", "an addition takes over what other actors have added so far")              \
    X(RESETS_FORGOTTEN, "resets-forgotten", "what was replaced of a counter is counted again with a later addition")   \
    X(MEMBER_UNWRITTEN, "member-unwritten", "a member that is there already is not written when it is added again")    \
    X(SCORE_IS_SET, "score-is-set", "ZINCRBY sets the score that it comes to")                                         \
    X(KEY_UNHELD, "key-unheld", "a transaction does not hold its keys")                                                \
    X(ABSENT_WORKER_TAKES, "absent-worker-takes", "a blocked client that has hung up still takes an item")             \
    X(TREE_IGNORES_WRITES, "tree-ignores-writes", "a tree that is being built misses the writes behind its cursor")    \
    X(SUMMARY_MISSES_WRITES, "summary-misses-writes", "a write changes its Merkle tree only in memory")                \
    X(EXPIRED_COUNT_FROZEN, "expired-count-frozen", "an expired key stays counted after it is overwritten")            \
    X(TREES_KEPT_FROZEN, "trees-kept-frozen", "a tree of the last stop misses the writes that come before it is read") \
    X(CENSUS_TELLS_BEYOND, "census-tells-beyond", "SCAN tells what lies behind its cursor too")                        \
    X(EXCHANGE_ONE_WAY, "exchange-one-way", "an exchange sends what the other lacks and asks for nothing")             \
    X(ROLLED_BACK_SERVES, "rolled-back-serves", "a node whose disk is as it was some time ago is believed")            \
    X(REAP_CHANGED, "reap-changed", "an owner reaps whatever it holds, not only the proven tombstone")                 \
    X(FLUSH_TAKES_OLD, "flush-takes-old", "what arrives from below the floor of a flush is stored")                    \
    X(FLUSH_OF_OTHERS, "flush-of-others", "what arrives is held to the floor of the first database, not of its own")   \
    X(COMMIT_UNFILLED, "commit-unfilled", "reads go by the new owners before these were filled")                       \
    X(FAREWELL_UNPROVEN, "farewell-unproven", "a former owner deletes before the owners have what it has")             \
    X(HINT_FOR_NOBODY, "hint-for-nobody", "a hint for one who is no owner any more stays where it is")                 \
    X(REAP_IN_A_MOVE, "reap-in-a-move", "tombstones are reaped while the owners change")                               \
    X(USERS_UNSPREAD, "users-unspread", "a change of users is answered before all in reach go by it")                  \
    X(USERS_UNKEPT, "users-unkept", "a node keeps the first table of users that it had, and no later one")             \
    X(USERS_UNHEARD, "users-unheard", "a node that starts lets clients in by the users that it knew")                  \
    X(USERS_VOTERS_STAY, "users-voters-stay", "who has left the cluster still votes on users")                         \
    X(CRASH_DISTRUSTS_SYNC, "crash-distrusts-sync", "once a keyspace was set, a crashed node distrusts `sync` keys")   \
    X(READ_SKIPS_CATCH_UP, "read-skips-catch-up", "a read goes on although another replica has more elements")         \
    X(NODES_UNSWEPT, "nodes-unswept", "tree nodes stay when their header is gone")                                     \
    X(LOST_CHILDREN_STAY, "lost-children-stay", "the children of a damaged tree node are never deleted")               \
    X(REDO_WRITES_EARLY, "redo-writes-early", "a transaction writes its keys before W nodes have its redo record")     \
    X(REDO_ACK_BEFORE_DURABLE, "redo-ack-before-durable", "a keeper acknowledges a redo record before it is durable")  \
    X(REDO_DROPPED_EARLY, "redo-dropped-early", "a redo record is dropped before its deltas are durable")              \
    X(REDO_FORGOTTEN_AT_BOOT, "redo-forgotten-at-boot", "a restarted keeper does not look for its redo records")       \
    X(GROUP_FORGETS_PENDING, "group-forgets-pending", "XREADGROUP does not make its entries pending")                  \
    X(TREE_NOT_INSTALLED, "tree-not-installed", "a large RENAME clears its destination without the staged tree")       \
    X(EVICT_WITHOUT_HORIZON, "evict-without-horizon", "a replica evicts a key and remembers nothing")                  \
    X(RESTART_FORGETS_HORIZON, "restart-forgets-horizon", "a restarted replica accepts what it had evicted")           \
    X(VOLATILE_EVICTS_ALL, "volatile-evicts-all", "a volatile policy evicts keys without a TTL")                       \
    X(BUDGET_MISSES_NODES, "budget-misses-nodes", "the tree nodes of collections do not count against maxmemory")      \
    X(SHIPMENT_GETS_NEW_EPOCH, "shipment-gets-new-epoch", "the receiver of a shipment gives its writes a new epoch")   \
    X(DROP_LEAVES_NO_MARK, "drop-leaves-no-mark", "a write that cannot be shipped leaves no mark")                     \
    X(NO_INHERITANCE, "no-inheritance", "the unshipped writes of a lost neighbour are not marked")                     \
    X(RECEIPT_BEFORE_DURABLE, "receipt-before-durable", "a receipt counts replicas that have not answered")            \
    X(REGION_SERVES_UNFILLED, "region-serves-unfilled", "a new region serves before it is filled")                     \
    X(SHIPMENT_SPLITS_BATCH, "shipment-splits-batch", "the keys of an atomic batch are shipped one by one")            \
    X(WAIT_IGNORES_BACKLOG, "wait-ignores-backlog", "WAIT counts remote replicas that lack the write")                 \
    X(ALL_REGIONS_IS_LOCAL, "all-regions-is-local", "write-scope all-regions waits for one region")                    \
    X(HOME_IS_IGNORED, "home-is-ignored", "every region coordinates a key that has a home region")                     \
    X(REQUESTS_LEAVE_REGION, "requests-leave-region", "a healthy region forwards its requests")                        \
    X(TRACKING_IGNORES_GAP, "tracking-ignores-gap", "a lost invalidation does not flush client caches")                \
    X(WATCH_IS_UNCHECKED, "watch-is-unchecked", "a replica does not compare a new watch with its copy")

/* These break the rules of collections, and the model in models/collections must find them. */
#define MODEL_MUTANT_LIST(X)                                                                                           \
    X(CATCH_UP_JOINS_LAST_CONTEXT, "catch-up-joins-last-context", "the last answer's context counts for all keys")     \
    X(SENDER_OMITS_RANGE_CONTEXTS, "sender-omits-range-contexts", "a piece has only its sender's context")             \
    X(READ_DOES_NOT_WAIT, "read-does-not-wait", "a read does not wait for the other replica's writes")                 \
    X(READ_IGNORES_REGISTERS, "read-ignores-registers", "a read does not merge the other replica's TTL")               \
    X(MERGE_TAKES_DEAD, "merge-takes-dead", "a merge accepts versions that have expired or were flushed")              \
    X(EXPIRY_IGNORES_DOTS, "expiry-ignores-dots", "expiry also drops versions that it did not see")                    \
    X(EXPIRY_IGNORES_TIME, "expiry-ignores-time", "expiry also drops versions born after the deadline")                \
    X(BORN_BY_HYBRID_CLOCK, "born-by-hybrid-clock", "expiry goes by a clock that runs ahead after a restart")          \
    X(OTHER_KINDS_STAY, "other-kinds-stay", "a write leaves the elements of other kinds")                              \
    X(RESET_OUTLIVES_TOTAL, "reset-outlives-total", "a reset also applies to its writer's next total")                 \
    X(STABLE_WITHOUT_EPOCHS, "stable-without-epochs", "a stable point does not wait for older messages and hints")     \
    X(FORGET_USED_WRITER, "forget-used-writer", "a writer leaves the context while it still has versions")

/* clang-format off */
enum mutant {
    MUTANT_NONE = 0,
#define MUTANT_ENUM(name, text, summary) MUTANT_##name,
    MUTANT_LIST(MUTANT_ENUM)
    MUTANT_COUNT, /* of the simulator's */
    MODEL_MUTANT_LIST(MUTANT_ENUM)
#undef MUTANT_ENUM
    MUTANT_MODEL_END,
    MUTANT_MODEL_FIRST = MUTANT_COUNT + 1
};
/* clang-format on */

#ifdef GRAMME_MUTANTS
extern enum mutant mutant_active;
#endif

/* The name on the command line and a sentence; NULL beyond the last. */
const char *mutant_name(enum mutant mutant);
const char *mutant_summary(enum mutant mutant);
/* False when there is no such mutant. */
bool mutant_find(const char *name, enum mutant *ret_mutant);

#endif
