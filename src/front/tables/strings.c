/* The rows of the commands on strings and bitmaps. */
#include "front/table_parts.h"

#define COST_VALUES "O(N) for N bytes in all the values"

/* The first argument gives the number of keys, and a value follows each key. */
#define COUNTED_PAIRS(flags) {2, 0, 2, (flags), 1}

#define CONDITIONAL                                                                                                    \
    "Reads the key and then writes it at the key's coordinator. In two regions, or with a quorum of 1, two clients "   \
    "can act on the same old value. A lock that must never be granted twice needs a linearizable key."
#define COUNTS                                                                                                         \
    "The key becomes a replicated counter (a CRDT). Each increment counts once, including those made on both sides "   \
    "of a network partition. In two regions, or with a quorum of 1, two clients can receive the same number, unless "  \
    "the key is linearizable. `SET` and `DEL` replace only the increments that they have "                             \
    "seen. If concurrent increments together overflow 64 bits, the sum wraps around."
#define EDITS                                                                                                          \
    "Reads the value and writes the result at the key's coordinator. If two nodes do this at once, as during a "       \
    "network partition, both results are kept as siblings and `GET` returns the later one."
#define WRITES_BITS                                                                                                    \
    "Concurrent writes of different bits or ranges merge, unless the keyspace has `conflict lww`. Of concurrent "      \
    "writes of one bit or field, one wins, even with `BITFIELD INCRBY`."
#define READS_VALUE   "Reads the whole value, as `GET` does."
#define SETS_WITH_TTL "Behaves like `SET` with `EX` or `PX`."

static const struct command string_rows[] = {
    {"get", run_get, 2, READ_FLAGS, GROUP_STRING, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "1.0.0",
     "Returns a key's value, or the newest of its siblings", COST_CONSTANT,
     "If the key has siblings, use "
     "`GRAMME.GET` to see all of them.",
     LEAF},
    {"set", run_set, -3, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_STRING,
     ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE | KEY_VARIABLE), NULL, "1.0.0", "Sets a key's value", COST_CONSTANT,
     "A value that is written concurrently, as on the other side of a network partition, remains as a sibling. With "
     "`NX`, `XX`, `GET`, `KEEPTTL`, `IFEQ`, `IFNE`, "
     "`IFDEQ` or `IFDNE` it reads the key first, as `SETNX` does.",
     LEAF},
    {"setnx", run_setnx, 3, COMMAND_WRITE | COMMAND_DENYOOM | COMMAND_FAST, GROUP_STRING, ONE_KEY(KEY_OW | KEY_INSERT),
     NULL, "1.0.0", "Sets a key only if it does not exist", COST_CONSTANT, CONDITIONAL, LEAF},
    {"setex", run_setex, 4, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_STRING, ONE_KEY(KEY_OW | KEY_UPDATE), NULL, "2.0.0",
     "Sets a key with a TTL in seconds", COST_CONSTANT, SETS_WITH_TTL, LEAF},
    {"psetex", run_psetex, 4, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_STRING, ONE_KEY(KEY_OW | KEY_UPDATE), NULL,
     "2.6.0", "Sets a key with a TTL in milliseconds", COST_CONSTANT, SETS_WITH_TTL, LEAF},
    {"getset", run_getset, 3, COMMAND_WRITE | COMMAND_DENYOOM | COMMAND_FAST, GROUP_STRING,
     ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL, "1.0.0", "Sets a key and returns its previous value",
     COST_CONSTANT, CONDITIONAL, LEAF},
    {"getdel", run_getdel, 2, COMMAND_WRITE | COMMAND_FAST, GROUP_STRING, ONE_KEY(KEY_RW | KEY_ACCESS | KEY_DELETE),
     NULL, "6.2.0", "Deletes a key and returns its value", COST_CONSTANT, CONDITIONAL, LEAF},
    {"delex", run_delex, -2, COMMAND_WRITE | COMMAND_FAST, GROUP_STRING, ONE_KEY(KEY_RW | KEY_ACCESS | KEY_DELETE),
     NULL, "8.4.0", "Deletes a key, depending on its value or digest", COST_CONSTANT, CONDITIONAL, LEAF},
    {"delifeq", run_delifeq, 3, COMMAND_WRITE | COMMAND_FAST, GROUP_STRING, ONE_KEY(KEY_RW | KEY_ACCESS | KEY_DELETE),
     NULL, "9.0.0", "Deletes a key if it has the given value", COST_CONSTANT, CONDITIONAL, LEAF},
    {"digest", run_digest, 2, READ_FLAGS, GROUP_STRING, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "8.4.0",
     "Returns the XXH3 hash of a value", COST_BYTES, READS_VALUE, LEAF},
    {"getex", run_getex, -2, COMMAND_WRITE | COMMAND_FAST, GROUP_STRING, ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE),
     NULL, "6.2.0", "Returns a key's value and changes its TTL", COST_CONSTANT, CONDITIONAL, LEAF},
    {"strlen", run_strlen, 2, READ_FLAGS, GROUP_STRING, ONE_KEY(KEY_RO), NULL, "2.2.0", "Returns the length of a value",
     COST_CONSTANT, READS_VALUE, LEAF},
    {"incr", run_incr, 2, ADD_FLAGS, GROUP_STRING, ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL, "1.0.0",
     "Adds one to a counter", COST_CONSTANT, COUNTS, LEAF},
    {"decr", run_decr, 2, ADD_FLAGS, GROUP_STRING, ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL, "1.0.0",
     "Subtracts one from a counter", COST_CONSTANT, COUNTS, LEAF},
    {"incrby", run_incrby, 3, ADD_FLAGS, GROUP_STRING, ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL, "1.0.0",
     "Adds an integer to a counter", COST_CONSTANT, COUNTS, LEAF},
    {"decrby", run_decrby, 3, ADD_FLAGS, GROUP_STRING, ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL, "1.0.0",
     "Subtracts an integer from a counter", COST_CONSTANT, COUNTS, LEAF},
    {"incrbyfloat", run_incrbyfloat, 3, ADD_FLAGS, GROUP_STRING, ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL,
     "2.6.0", "Adds a floating-point number to a value", COST_CONSTANT,
     "A replicated counter like `INCRBY`, with which it can be mixed: concurrent increments add up. Each result is "
     "rounded as in Redis. If the value or the result is 2^63 or more, the result is written as by `SET` instead.",
     LEAF},
    {"append", run_append, 3, COMMAND_WRITE | COMMAND_DENYOOM | COMMAND_FAST, GROUP_STRING,
     ONE_KEY(KEY_RW | KEY_INSERT), NULL, "2.0.0", "Appends bytes to a value", COST_BYTES, EDITS, LEAF},
    {"setrange", run_setrange, 4, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_STRING, ONE_KEY(KEY_RW | KEY_UPDATE), NULL,
     "2.2.0", "Overwrites part of a value, starting at an offset", COST_BYTES, WRITES_BITS, LEAF},
    {"getrange", run_getrange, 4, COMMAND_READONLY, GROUP_STRING, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "2.4.0",
     "Returns part of a value", COST_BYTES, READS_VALUE, LEAF},
    {"substr", run_getrange, 4, COMMAND_READONLY, GROUP_STRING, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "1.0.0",
     "An alias of GETRANGE", COST_BYTES, READS_VALUE, LEAF},
    {"mget", run_mget, -2, READ_FLAGS, GROUP_STRING, ALL_KEYS(KEY_RO | KEY_ACCESS), "request_policy:multi_shard",
     "1.0.0", "Returns the values of several keys", COST_KEYS,
     NOTE_READS_TOGETHER " If one key cannot be read, the whole command fails.", LEAF},
    {"mset", run_mset, -3, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_STRING, ALL_PAIRS(KEY_OW | KEY_UPDATE),
     "request_policy:multi_shard response_policy:all_succeeded", "1.0.1", "Sets several keys", COST_KEYS, NOTE_ATOMIC,
     LEAF},
    {"msetnx", run_msetnx, -3, COMMAND_JOINT | COMMAND_WRITE | COMMAND_DENYOOM, GROUP_STRING,
     ALL_PAIRS(KEY_OW | KEY_INSERT), "request_policy:multi_shard response_policy:agg_min", "1.0.1",
     "Sets several keys only if none of them exists", COST_KEYS, NOTE_ATOMIC, LEAF},
    {"msetex", run_msetex, -4, COMMAND_JOINT | COMMAND_WRITE | COMMAND_DENYOOM | COMMAND_MOVABLE_KEYS, GROUP_STRING,
     COUNTED_PAIRS(KEY_OW | KEY_UPDATE), "request_policy:multi_shard response_policy:all_succeeded", "8.4.0",
     "Sets several keys with one TTL, optionally only if all or none of them exist", COST_KEYS, NOTE_ATOMIC, LEAF},
    {"lcs", run_lcs, -3, COMMAND_READONLY, GROUP_STRING, TWO_KEYS(KEY_RO | KEY_ACCESS), NULL, "7.0.0",
     "Finds the longest common subsequence of two values", "O(N*M/64) for values of N and M bytes",
     "The product of the two lengths can be at most 134,217,728.", LEAF},

    {"setbit", run_setbit, 4, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_BITMAP, ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE),
     NULL, "2.2.0", "Sets or clears a bit and returns its previous state", COST_BYTES, WRITES_BITS, LEAF},
    {"getbit", run_getbit, 3, READ_FLAGS, GROUP_BITMAP, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "2.2.0",
     "Returns one bit of a value", COST_BYTES, READS_VALUE, LEAF},
    {"bitcount", run_bitcount, -2, COMMAND_READONLY, GROUP_BITMAP, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "2.6.0",
     "Counts the set bits in a value or in part of it", COST_BYTES, READS_VALUE, LEAF},
    {"bitpos", run_bitpos, -3, COMMAND_READONLY, GROUP_BITMAP, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "2.8.7",
     "Finds the first set or clear bit", COST_BYTES, READS_VALUE, LEAF},
    {"bitfield", run_bitfield, -2, COMMAND_WRITE | COMMAND_DENYOOM, GROUP_BITMAP,
     ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE | KEY_VARIABLE), NULL, "3.2.0",
     "Reads, sets and increments integers packed into a value", COST_BYTES, WRITES_BITS, LEAF},
    {"bitfield_ro", run_bitfield_ro, -2, READ_FLAGS, GROUP_BITMAP, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "6.0.0",
     "Reads integers packed into a value", COST_BYTES, READS_VALUE, LEAF},
    {"bitop", run_bitop, -4, COMMAND_JOINT | COMMAND_WRITE | COMMAND_DENYOOM, GROUP_BITMAP,
     KEYS_FROM_SECOND(KEY_OW | KEY_UPDATE), NULL, "2.6.0", "Combines values bit by bit and stores the result",
     COST_VALUES, NOTE_ATOMIC, SOURCES(KEY_RO | KEY_ACCESS)},
};

const struct command_part string_command_part = PART_OF_ROWS(string_rows);
