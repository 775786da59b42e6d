/* The rows of the commands on keys of any type, and on whole databases. */
#include "front/table_parts.h"

#define COST_FLUSH "O(1); space is reclaimed in the background"

#define DELETES                                                                                                        \
    "Reads each key to count it, then writes a tombstone. The tombstone is purged only after every replica has it, "   \
    "so a deleted key does not come back. Several keys are deleted in one transaction."
#define RENAMES                                                                                                        \
    NOTE_ATOMIC " A value written concurrently to the old key stays there. Siblings move with the key, and a counter " \
                "becomes a plain number."
#define RESTORES                                                                                                       \
    "Accepts payloads from Redis 5 to 8 and Valkey, except module types, arrays and "                                  \
    "very large collections, for which there is `gramme import`. `IDLETIME` and `FREQ` are ignored. Without "          \
    "`REPLACE`, the command checks for the key as `SETNX` does. To restore a backup, use `gramme restore` instead."
#define EXPIRES                                                                                                        \
    "The expiry time is stored separately from the value, so [changing a TTL](../guide/data-types.md#ttls) never "     \
    "brings back an older value. A time in the past deletes the key. Each node expires keys by its own clock, unless " \
    "most members disagree with that clock."
#define LISTS_KEYS                                                                                                     \
    "With `answers-for cluster`, any node answers for the whole cluster, even while nodes are down, and reports each " \
    "key that `GET` would find once. With `answers-for node`, and on the port for Redis Cluster clients, a node "      \
    "reports only the slots that `CLUSTER SLOTS` assigns to it. The reply is `-NOQUORUM` while too few replicas of "   \
    "some keys are reachable, or while replicas are catching up."
#define UNKNOWN_USE                                                                                                    \
    "No node sees all reads of a key. To remove unused keys, renew a TTL with `GETEX`, or use an [eviction "           \
    "policy](../guide/cache.md)."
#define FLUSHES                                                                                                        \
    "Needs [all members but one](../guarantees.md#some-changes-need-every-member), and otherwise fails without "       \
    "deleting anything. `ASYNC` and `SYNC` make no difference."

static const struct command object_table[] = {
    {"encoding", run_object_encoding, 3, COMMAND_READONLY, GROUP_GENERIC, SECOND_KEY(KEY_RO), TIP_RANDOM_OUTPUT,
     "2.2.3", "Returns the encoding that Redis would use for the value", COST_CONSTANT,
     "Depends only on the current value, so it is not always `raw` after `APPEND` or `SETRANGE`.", PART_OF("object")},
    {"freq", run_object_use, 3, COMMAND_READONLY, GROUP_GENERIC, SECOND_KEY(KEY_RO), TIP_RANDOM_OUTPUT, "4.0.0",
     "Not supported: fails if the key exists", COST_CONSTANT, UNKNOWN_USE, PART_OF("object")},
    {"idletime", run_object_use, 3, COMMAND_READONLY, GROUP_GENERIC, SECOND_KEY(KEY_RO), TIP_RANDOM_OUTPUT, "2.2.3",
     "Not supported: fails if the key exists", COST_CONSTANT, UNKNOWN_USE, PART_OF("object")},
    {"refcount", run_object_refcount, 3, COMMAND_READONLY, GROUP_GENERIC, SECOND_KEY(KEY_RO), TIP_RANDOM_OUTPUT,
     "2.2.3", "Always returns 1 for an existing key", COST_CONSTANT, NOTE_NONE, PART_OF("object")},
    HELP_OF("object", COMMAND_ACL_KEYSPACE),
};

static const struct command memory_table[] = {
    {"usage", run_memory_usage, -3, COMMAND_READONLY, GROUP_SERVER, SECOND_KEY(KEY_RO), NULL, "4.0.0",
     "Returns the bytes that one replica stores for a key", COST_CONSTANT,
     "Counts the key's name, siblings and context. The size of a collection is estimated from 16 elements, whatever "
     "`SAMPLES` says.",
     PART_OF("memory")},
    {"stats", run_memory_stats, 2, 0, GROUP_SERVER, NO_KEYS,
     "nondeterministic_output request_policy:all_shards response_policy:special", "4.0.0",
     "Reports this node's memory use", COST_CONSTANT,
     "Leaves out the fields about Redis' own data structures. `keys.count` is the node's share, as in `INFO`.",
     PART_OF("memory")},
    HELP_OF("memory", 0),
};

static const struct command key_rows[] = {
    {"del", run_del, -2, COMMAND_WRITE, GROUP_GENERIC, ALL_KEYS(KEY_RM | KEY_DELETE),
     "request_policy:multi_shard response_policy:agg_sum", "1.0.0", "Deletes keys", COST_KEYS, DELETES, LEAF},
    {"unlink", run_del, -2, COMMAND_WRITE | COMMAND_FAST, GROUP_GENERIC, ALL_KEYS(KEY_RM | KEY_DELETE),
     "request_policy:multi_shard response_policy:agg_sum", "4.0.0", "Deletes keys, exactly as DEL does", COST_KEYS,
     DELETES, LEAF},
    {"exists", run_exists, -2, READ_FLAGS, GROUP_GENERIC, ALL_KEYS(KEY_RO),
     "request_policy:multi_shard response_policy:agg_sum", "1.0.0", "Counts how many of the given keys exist",
     COST_KEYS, NOTE_READS_TOGETHER, LEAF},
    {"touch", run_exists, -2, READ_FLAGS, GROUP_GENERIC, ALL_KEYS(KEY_RO),
     "request_policy:multi_shard response_policy:agg_sum", "3.2.1", "Counts how many of the given keys exist",
     COST_KEYS, NOTE_READS_TOGETHER, LEAF},
    {"object", NULL, -2, 0, GROUP_GENERIC, NO_KEYS, NULL, "2.2.3", "Commands for inspecting how values are stored",
     UNDOCUMENTED, PARENT_OF(object_table)},
    {"memory", NULL, -2, 0, GROUP_SERVER, NO_KEYS, NULL, "4.0.0", "Commands for inspecting memory use", UNDOCUMENTED,
     PARENT_OF(memory_table)},
    {"rename", run_rename, 3, COMMAND_JOINT | COMMAND_WRITE, GROUP_GENERIC, TWO_KEYS(KEY_RW | KEY_ACCESS | KEY_DELETE),
     NULL, "1.0.0", "Renames a key", COST_BYTES, RENAMES, TARGET(KEY_OW | KEY_UPDATE)},
    {"renamenx", run_renamenx, 3, COMMAND_JOINT | COMMAND_WRITE | COMMAND_FAST, GROUP_GENERIC,
     TWO_KEYS(KEY_RW | KEY_ACCESS | KEY_DELETE), NULL, "1.0.0", "Renames a key only if the new name does not exist",
     COST_BYTES, RENAMES, TARGET(KEY_OW | KEY_INSERT)},
    {"copy", run_copy, -3, COMMAND_JOINT | COMMAND_WRITE | COMMAND_DENYOOM, GROUP_GENERIC,
     TWO_KEYS(KEY_RO | KEY_ACCESS), NULL, "6.2.0", "Copies a key's value and TTL to another key", COST_BYTES,
     NOTE_ATOMIC " Siblings are copied too, and a counter becomes a plain number.", TARGET(KEY_OW | KEY_UPDATE)},
    {"move", run_move, 3, COMMAND_JOINT | COMMAND_WRITE | COMMAND_FAST, GROUP_GENERIC,
     ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL, "1.0.0", "Moves a key to another database", COST_BYTES, RENAMES,
     LEAF},
    {"dump", run_dump, 2, COMMAND_READONLY, GROUP_GENERIC, ONE_KEY(KEY_RO | KEY_ACCESS), TIP_RANDOM_OUTPUT, "2.6.0",
     "Serializes a value in Redis' DUMP format", COST_BYTES,
     "The payload is not compressed. Redis 5 and later can restore it; a stream with consumer groups needs Redis 7.",
     LEAF},
    {"restore", run_restore, -4, COMMAND_WRITE | COMMAND_DENYOOM | COMMAND_DANGEROUS, GROUP_GENERIC,
     ONE_KEY(KEY_OW | KEY_UPDATE), NULL, "2.6.0", "Creates a key from a DUMP payload of Gramme or Redis", COST_BYTES,
     RESTORES, LEAF},
    {"restore-asking", run_restore, -4, COMMAND_WRITE | COMMAND_DENYOOM | COMMAND_DANGEROUS, GROUP_GENERIC,
     ONE_KEY(KEY_OW | KEY_UPDATE), NULL, "3.0.0", "An alias of RESTORE, which Redis Cluster's MIGRATE sends",
     COST_BYTES, RESTORES, LEAF},
    {"type", run_type, 2, READ_FLAGS, GROUP_GENERIC, ONE_KEY(KEY_RO), NULL, "1.0.0", "Returns a key's data type",
     COST_CONSTANT, NOTE_NONE, LEAF},
    {"ttl", run_ttl, 2, READ_FLAGS, GROUP_GENERIC, ONE_KEY(KEY_RO | KEY_ACCESS), TIP_RANDOM_OUTPUT, "1.0.0",
     "Returns a key's remaining TTL in seconds", COST_CONSTANT, NOTE_NONE, LEAF},
    {"pttl", run_pttl, 2, READ_FLAGS, GROUP_GENERIC, ONE_KEY(KEY_RO | KEY_ACCESS), TIP_RANDOM_OUTPUT, "2.6.0",
     "Returns a key's remaining TTL in milliseconds", COST_CONSTANT, NOTE_NONE, LEAF},
    {"expiretime", run_expiretime, 2, READ_FLAGS, GROUP_GENERIC, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "7.0.0",
     "Returns a key's expiry time in Unix seconds", COST_CONSTANT, NOTE_NONE, LEAF},
    {"pexpiretime", run_pexpiretime, 2, READ_FLAGS, GROUP_GENERIC, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "7.0.0",
     "Returns a key's expiry time in Unix milliseconds", COST_CONSTANT, NOTE_NONE, LEAF},
    {"expire", run_expire, -3, COMMAND_WRITE | COMMAND_FAST, GROUP_GENERIC, ONE_KEY(KEY_RW | KEY_UPDATE), NULL, "1.0.0",
     "Sets a key's TTL in seconds", COST_CONSTANT, EXPIRES, LEAF},
    {"pexpire", run_pexpire, -3, COMMAND_WRITE | COMMAND_FAST, GROUP_GENERIC, ONE_KEY(KEY_RW | KEY_UPDATE), NULL,
     "2.6.0", "Sets a key's TTL in milliseconds", COST_CONSTANT, EXPIRES, LEAF},
    {"expireat", run_expireat, -3, COMMAND_WRITE | COMMAND_FAST, GROUP_GENERIC, ONE_KEY(KEY_RW | KEY_UPDATE), NULL,
     "1.2.0", "Sets a key's expiry time in Unix seconds", COST_CONSTANT, EXPIRES, LEAF},
    {"pexpireat", run_pexpireat, -3, COMMAND_WRITE | COMMAND_FAST, GROUP_GENERIC, ONE_KEY(KEY_RW | KEY_UPDATE), NULL,
     "2.6.0", "Sets a key's expiry time in Unix milliseconds", COST_CONSTANT, EXPIRES, LEAF},
    {"persist", run_persist, 2, COMMAND_WRITE | COMMAND_FAST, GROUP_GENERIC, ONE_KEY(KEY_RW | KEY_UPDATE), NULL,
     "2.2.0", "Removes a key's TTL", COST_CONSTANT, EXPIRES, LEAF},

    {"scan", run_scan, -2, COMMAND_READONLY, GROUP_GENERIC, NO_KEYS, "nondeterministic_output request_policy:special",
     "2.8.0", "Returns a batch of keys and a cursor for the next batch", "O(1) per call, O(N) for all N keys",
     LISTS_KEYS, LEAF},
    {"keys", run_keys, 2, COMMAND_READONLY | COMMAND_DANGEROUS, GROUP_GENERIC, NO_KEYS,
     "request_policy:all_shards nondeterministic_output_order", "1.0.0", "Lists all keys that match a pattern",
     COST_KEYS, LISTS_KEYS, LEAF},
    {"randomkey", run_randomkey, 1, COMMAND_READONLY, GROUP_GENERIC, NO_KEYS,
     "request_policy:all_shards nondeterministic_output", "1.0.0", "Returns a random key", COST_CONSTANT, LISTS_KEYS,
     LEAF},
    {"dbsize", run_dbsize, 1, READ_FLAGS | COMMAND_ACL_KEYSPACE, GROUP_SERVER, NO_KEYS,
     "request_policy:all_shards response_policy:agg_sum", "1.0.0", "Counts the keys in the selected database",
     COST_PARTITIONS,
     "Covers the whole cluster or only this node, as `SCAN` does. An expired key is still counted for a few seconds.",
     LEAF},

    {"flushall", run_flushall, -1, COMMAND_WRITE | COMMAND_DANGEROUS | COMMAND_ACL_KEYSPACE, GROUP_SERVER, NO_KEYS,
     "request_policy:all_shards response_policy:all_succeeded", "1.0.0",
     "Deletes all keys of all databases, on every member", COST_FLUSH, FLUSHES, LEAF},
    {"flushdb", run_flushall, -1, COMMAND_WRITE | COMMAND_DANGEROUS | COMMAND_ACL_KEYSPACE, GROUP_SERVER, NO_KEYS,
     "request_policy:all_shards response_policy:all_succeeded", "1.0.0",
     "Deletes all keys of the selected database, on every member", COST_FLUSH, FLUSHES, LEAF},
};

const struct command_part key_command_part = PART_OF_ROWS(key_rows);
