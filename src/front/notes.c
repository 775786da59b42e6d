/* What the commands cost, and what they mean in a store with quorums: for COMMAND DOCS, `gramme commands` and
 * docs/commands.md. Complexities are those of Redis where nothing is said to differ. A request to R or W of N owners is
 * taken for constant. */
#include "front/command.h"

#include <stddef.h>

#define ONE          "O(1)"
#define EACH_KEY     "O(N) where N is the number of keys"
#define EACH_CHANNEL "O(N) where N is the number of channels"
#define BYTES        "O(N) where N is the size of the value"
#define CLIENTS      "O(N) where N is the number of connections of this thread"
#define SLOTS        "O(N) where N is the number of partitions"
#define COMMANDS     "O(N) where N is the number of commands"
#define SETTINGS     "O(N) where N is the number of settings"
#define MEMBERS      "O(N) where N is the number of members"
#define LOG          "O(N) where N is the number of entries"
#define AS_REDIS     ""
#define NOT_ATOM     "Each key on its own: others may see some of it done. In doubt as a whole when one part is."
#define OF_LISTENERS "Of all nodes in reach, or of this one: see SCAN."
#define READS_ONE                                                                                                      \
    "Reads at R, then writes at W, one after the other at the first owner in reach. Under failure two may win."
#define COUNTS                                                                                                         \
    "A counter of its own: each addition counts once, also those made at the same time in parts of a cluster that "    \
    "are "                                                                                                             \
    "parted. The answer is of what the coordinator read: two may be told the same number, so it is no source of "      \
    "unique "                                                                                                          \
    "ones. SET and DEL replace what they have seen of it. Additions at once may carry a sum past 64 bits: it goes on " \
    "at "                                                                                                              \
    "the other end. Waits for R, then W."
#define EDITS                                                                                                          \
    "Reads at R, then writes at W, one after the other at the first owner in reach. Follows what it read, as APPEND: " \
    "of two "                                                                                                          \
    "made at the same time in parts of a cluster that are parted, the later is shown. Refused while a member runs a "  \
    "version without it."
#define COPIES                                                                                                         \
    "In one piece, as a transaction is. If a fault comes between, both keys may be there, never none. What others "    \
    "write to the old key meanwhile stays there. Concurrent values come along; a counter as the number that it shows."
#define ENTRIES      "O(N) where N is the number of entries"
#define NO_SCRIPTING "Refused. What cleans up, or asks what there is, is answered: there is nothing."
#define USERS        "O(N) where N is the number of users"
#define CHANGES_USERS                                                                                                  \
    "Needs a majority of the members, and is answered when all in reach go by it. Connections end whose user is gone " \
    "or off, or whose password was taken away."
#define PASSWORDS                                                                                                      \
    "The first time that a password is given to a node it takes 50 ms to look at, so that guessing does too."
#define RUNS "What the script does, and O(N) where N is the size of its keys' values"
#define ALONE                                                                                                          \
    "Alone among scripts, transactions and commands that read before they write, wherever its keys lie. Across a cut " \
    "both sides run."
#define NEVER "Never waits for a majority, and answers for this node alone."

static const struct command_note table[] = {
    {"ping", ONE, AS_REDIS},
    {"echo", ONE, AS_REDIS},
    {"quit", ONE, AS_REDIS},
    {"reset", ONE, AS_REDIS},
    {"hello", ONE, PASSWORDS},
    {"auth", ONE, PASSWORDS},
    {"select", ONE,
     "0 to 15, each with keys of its own. Quorums, conflict rules and hashtags are the same in all. Clients of the "
     "port "
     "that answers MOVED have database 0 alone, as in a Redis Cluster."},
    {"client|id", ONE, AS_REDIS},
    {"client|setname", ONE, AS_REDIS},
    {"client|getname", ONE, AS_REDIS},
    {"client|setinfo", ONE, AS_REDIS},
    {"client|list", CLIENTS, OF_LISTENERS},
    {"client|kill", CLIENTS,
     "Of this node, all its threads. Every client is the user default; LADDR and MAXAGE are unknown."},
    {"client|pause", ONE,
     "Clients of this node; those of others go on. Commands about connections and the node are not held back."},
    {"client|unpause", ONE, "Of this node."},
    {"client|reply", ONE, AS_REDIS},
    {"client|info", ONE, AS_REDIS},
    {"client|no-evict", ONE, "Nothing is ever evicted."},
    {"client|no-touch", ONE, "Reads leave no trace on a key anyway."},
    {"function|flush", ONE, AS_REDIS},
    {"function|list", ONE, AS_REDIS},
    {"function|stats", ONE, AS_REDIS},
    {"function|kill", ONE, AS_REDIS},
    {"function|delete", ONE, AS_REDIS},
    {"function|load", ONE, NO_SCRIPTING},
    {"function|dump", ONE, NO_SCRIPTING},
    {"function|restore", ONE, NO_SCRIPTING},
    {"eval", RUNS, ALONE},
    {"evalsha", RUNS, ALONE " The text may have come by any node in reach."},
    {"eval_ro", RUNS, ALONE},
    {"evalsha_ro", RUNS, ALONE " The text may have come by any node in reach."},
    {"script|flush", "O(N) where N is the number of texts", "Those of all nodes in reach."},
    {"script|exists", "O(N) where N is the number of names", "At any node in reach."},
    {"script|kill", ONE, AS_REDIS},
    {"script|load", "O(N) where N is the size of the text", "At all nodes in reach."},
    {"script|debug", ONE, NO_SCRIPTING},
    {"module|list", ONE, AS_REDIS},
    {"acl|whoami", ONE, AS_REDIS},
    {"acl|users", USERS, AS_REDIS},
    {"acl|list", USERS, "Passwords are shown as scrypt made them, not as SHA-256."},
    {"acl|deluser", USERS, CHANGES_USERS},
    {"acl|log", LOG, "Of this node, including what the scripts of its clients were refused."},
    {"acl|setuser", USERS, CHANGES_USERS},
    {"acl|getuser", USERS, AS_REDIS},
    {"acl|cat", COMMANDS, AS_REDIS},
    {"acl|genpass", ONE, AS_REDIS},
    {"acl|load", ONE, "Refused: the cluster keeps its users, and there is no file."},
    {"acl|save", ONE, "The cluster has saved them already."},
    {"acl|dryrun", ONE, AS_REDIS},
    {"client|tracking", ONE, "ON is refused: no node learns of all writes. OFF is accepted."},
    {"client|trackinginfo", ONE, AS_REDIS},
    {"client|getredir", ONE, AS_REDIS},
    {"client|caching", ONE, AS_REDIS},
    {"client|unblock", ONE, AS_REDIS},
    {"readonly", ONE, "Any node serves any request, with or without it."},
    {"readwrite", ONE, "Any node serves any request, with or without it."},
    {"asking", ONE, "Any node serves any request, with or without it."},

    {"get", ONE,
     "Asks R owners, merges, and shows the latest of the values; repairs owners that lack something. GRAMME.GET shows "
     "them "
     "all."},
    {"set", ONE,
     "Done when W nodes have it durably, and replaces every value that its coordinator or N-W+1 owners know of. NX, "
     "XX, GET "
     "and KEEPTTL read at R first, at the first owner in reach: under failure two may win."},
    {"setnx", ONE, "Not a lock: " READS_ONE},
    {"setex", ONE, "As SET EX."},
    {"psetex", ONE, "As SET PX."},
    {"getset", ONE, READS_ONE},
    {"getdel", ONE, READS_ONE},
    {"getex", ONE, READS_ONE},
    {"strlen", ONE, "As GET, and tells the size."},
    {"incr", ONE, COUNTS},
    {"decr", ONE, "As INCR."},
    {"incrby", ONE, "As INCR."},
    {"decrby", ONE, "As INCR."},
    {"incrbyfloat", ONE,
     EDITS " Additions that must all count, whatever happens, are INCRBY's: count in the smallest unit."},
    {"append", BYTES,
     "Follows what it read: of two at once, at two nodes, both values stay, and GET shows the later one."},
    {"setrange", BYTES, "Follows what it read, as APPEND. A value may have 16 MiB."},
    {"getrange", BYTES, "As GET, and tells a part."},
    {"substr", BYTES, "Another name of GETRANGE."},
    {"mget", EACH_KEY, "Each key on its own, many at a time; an error for one is an error for all."},
    {"mset", EACH_KEY, NOT_ATOM},
    {"msetnx", "O(N) where N is the number of keys", "In one piece, as a transaction is."},
    {"lcs", "O(N*M/64) where N and M are the sizes of the values",
     "Each key as GET. The product of the sizes may be 134217728."},

    {"setbit", BYTES, EDITS " A value may have 16 MiB, thus 134217728 bits."},
    {"getbit", BYTES, "As GET, and tells a bit."},
    {"bitcount", BYTES, "As GET, and counts."},
    {"bitpos", BYTES, "As GET, and looks."},
    {"bitfield", "O(N) where N is the size of the value and the number of steps",
     EDITS " With GET alone it is a read."},
    {"bitfield_ro", BYTES, "As GET, and tells of it."},
    {"bitop", "O(N) where N is the size of the values", "In one piece, as a transaction is."},

    {"del", EACH_KEY,
     "Counts the keys that were there when R owners were read; writes a tombstone at W. It stays deleted: the "
     "tombstone goes "
     "when every owner has it. " NOT_ATOM},
    {"unlink", EACH_KEY, "As DEL."},
    {"exists", EACH_KEY, "As GET, for each key."},
    {"touch", EACH_KEY, "As EXISTS: reads leave no trace on a key."},
    {"rename", BYTES, COPIES},
    {"renamenx", BYTES, COPIES " The new key is looked at and written as by SET NX."},
    {"copy", BYTES,
     "Reads one key, then writes the other, as SET does, or as SET NX without REPLACE. Concurrent values come along; a "
     "counter "
     "as the number that it shows."},
    {"move", BYTES, COPIES " The new key is looked at and written as by SET NX."},
    {"dump", BYTES, "As GET, in a form that Redis reads from version 5 on, not compressed."},
    {"restore", BYTES,
     "As SET, or as SET NX without REPLACE. Takes what Redis 5, 6 and 7 dump, but no stream with consumer groups, no "
     "module's value, and no collection larger than 16 MiB; IDLETIME and FREQ are read and forgotten. What `gramme "
     "backup` saves is restored by `gramme restore`."},
    {"restore-asking", BYTES, "As RESTORE."},
    {"type", ONE, "Strings, so far."},
    {"object|encoding", ONE,
     "What Redis would choose for the value as it is; after APPEND and SETRANGE that is not always `raw`."},
    {"object|freq", ONE, "Nobody counts reads: the error that Redis gives without an LFU policy."},
    {"object|idletime", ONE, "Seconds since the value was written: reads leave no trace."},
    {"object|refcount", ONE, "Always 1."},
    {"memory|usage", ONE, "Bytes that one replica keeps: name, values and context."},
    {"ttl", ONE, AS_REDIS},
    {"pttl", ONE, AS_REDIS},
    {"expiretime", ONE, AS_REDIS},
    {"pexpiretime", ONE, AS_REDIS},
    {"expire", ONE,
     "Sets a register of its own beside the values, of which the latest wins: it brings no older value back. A time in "
     "the past "
     "deletes. Each node goes by its own clock, so clocks should agree to a second or so."},
    {"pexpire", ONE, "As EXPIRE."},
    {"expireat", ONE, "As EXPIRE."},
    {"pexpireat", ONE, "As EXPIRE."},
    {"persist", ONE, "As EXPIRE."},

    {"scan", "O(1) for every call; O(N) for all keys",
     "Tells of the whole cluster at any node, with nodes down too: each key once that GET would find. With "
     "'answers-for "
     "node', and at the port of cluster clients, of the keys that this node shows, those for which CLUSTER SLOTS names "
     "it: asked of all nodes, each key once. -NOQUORUM while too few owners of some keys are in reach, -LOADING while "
     "they may lack data. COUNT is a hint."},
    {"keys", "O(N) where N is the number of keys", "Of the whole cluster, or of this node: see SCAN."},
    {"randomkey", ONE, "Of the whole cluster, or of this node: see SCAN."},
    {"dbsize", SLOTS,
     "Of the whole cluster, or of this node: see SCAN. What has expired is counted until its space is given back, two "
     "minutes later or so."},

    {"flushall", "O(1); space comes back by and by",
     "For the whole cluster, and for good: needs every member, or is refused. ASYNC and SYNC are one."},
    {"flushdb", "O(1); space comes back by and by", "As FLUSHALL."},

    {"subscribe", EACH_CHANNEL, "At whichever node: a message published at any node comes to all. Not in a batch."},
    {"unsubscribe", EACH_CHANNEL, AS_REDIS},
    {"psubscribe", EACH_CHANNEL, "As SUBSCRIBE."},
    {"punsubscribe", EACH_CHANNEL, AS_REDIS},
    {"publish", "O(N+M+K) where N listen to the channel, M patterns are listened to and there are K members",
     "Reaches who listens at any node that is linked just now: at most once, and kept nowhere. Answers with those of "
     "this thread "
     "alone."},
    {"ssubscribe", EACH_CHANNEL, "As SUBSCRIBE, at any node: sharded channels are only other names here."},
    {"sunsubscribe", EACH_CHANNEL, AS_REDIS},
    {"spublish", "O(N+K) where N listen to the channel and there are K members", "As PUBLISH, to sharded channels."},
    {"pubsub|channels", CLIENTS, OF_LISTENERS},
    {"pubsub|numpat", ONE, OF_LISTENERS},
    {"pubsub|numsub", EACH_CHANNEL, OF_LISTENERS},
    {"pubsub|shardchannels", CLIENTS, OF_LISTENERS},
    {"pubsub|shardnumsub", EACH_CHANNEL, OF_LISTENERS},

    {"multi", ONE, AS_REDIS},
    {"exec", "Depends on the commands",
     "The commands run alone, as a script does, and those of one slot are written as one. Others come between where a "
     "command asks the cluster (KEYS), or more than 128 keys are written unwatched."},
    {"discard", ONE, AS_REDIS},
    {"watch", "O(N) where N is the number of keys", "The keys may lie at different nodes."},
    {"unwatch", ONE, AS_REDIS},

    {"gramme.get", ONE, "key [R n] [PR n]: the context and all concurrent values, tombstones aside."},
    {"gramme.put", ONE,
     "key value [CONTEXT c] [W n] [PW n] [EX s]: replaces what the context has seen; concurrent values stay beside "
     "it."},
    {"gramme.del", ONE, "key [CONTEXT c] [W n] [PW n]: deletes what the context has seen."},
    {"gramme.hget", "O(N) where N is the size of the hash",
     "key field [R n] [PR n]: the field's context and all its concurrent values; null if there is none."},
    {"gramme.hset", "O(N) where N is the size of the hash",
     "key field value [CONTEXT c] [W n] [PW n]: replaces what the context has seen of the field; concurrent values "
     "stay "
     "beside it."},
    {"gramme.explain", ONE, "The key's slot, partition and owners, and what each of them holds."},
    {"gramme.keyspaces", "O(N) where N is the number of keyspaces", AS_REDIS},
    {"gramme.keyspace|set", MEMBERS,
     "Quorums, conflict rule and durability of a prefix; needs every member, or is refused."},
    {"gramme.keyspace|del", MEMBERS, "Needs every member, or is refused."},
    {"gramme.members|log", LOG, "Used by nodes that join and by `gramme cluster`."},
    {"gramme.members|change", ONE,
     "A majority of the members chooses it. `gramme cluster` stages, plans and commits instead."},
    {"gramme.members|stage", ONE, "Used by `gramme cluster`."},
    {"gramme.members|unstage", ONE, "Used by `gramme cluster`."},
    {"gramme.members|commit", ONE, "Used by `gramme cluster`."},
    {"gramme.members|acknowledge-loss", ONE, "Used by `gramme cluster acknowledge-loss`."},
    {"gramme.members|seek", LOG, "Used by nodes that join."},
    {"gramme.members", MEMBERS, "JSON: members, phase of the change under way, what is staged. " NEVER},
    {"gramme.backup", "O(N) where N is the number of files of the store",
     "Of this node: `gramme backup --cluster` asks all."},
    {"gramme.restore", ONE, "Used by `gramme restore`: merged with what is there, so twice is once."},

    {"info", ONE, "Redis' fields where there is something like them, and gramme_* fields. Of this node."},
    {"config|get", SETTINGS, "Of this node."},
    {"config|set", ONE,
     "slowlog-log-slower-than, slowlog-max-len and latency-monitor-threshold, of this node, until it stops. What else "
     "a "
     "node reads when it starts is refused; keyspaces change by GRAMME.KEYSPACE. tls-cert-file, set to what it is, is "
     "read anew."},
    {"config|resetstat", ONE, OF_LISTENERS},
    {"config|rewrite", SETTINGS,
     "What CONFIG SET can set, into the file that this node was started with; all else in it stays."},
    {"debug|sleep", ONE,
     "The thread that serves this connection, with its part of the keys; where the configuration says debug-commands "
     "yes-i-know. Other parts of DEBUG there are none."},
    {"slowlog|get", ENTRIES,
     "Commands that came to this node; times are those of a thread's clock, which is read once a turn. An entry has "
     "the command, shortened as in Redis, and, seventh, names and microseconds: queued behind others on the key, "
     "this or that coordinator's own store, and each replica that it asked. The nodes' logs are not added up."},
    {"slowlog|len", ONE, "Of this node."},
    {"slowlog|reset", ONE, "Of this node."},
    {"latency|histogram", COMMANDS, "Of this node. Bounds are powers of two."},
    {"latency|history", ONE, "Of this node; command is the only event."},
    {"latency|latest", ONE, "Of this node; command is the only event."},
    {"latency|reset", ONE, "Of this node."},
    {"wait", ONE,
     "Answers at once: a write is answered when W nodes have it, durably where its keyspace says so, so W-1 beside the "
     "coordinator have each write of this connection that was answered. W is the least of all keyspaces, or what "
     "GRAMME.PUT asked for. Others that have it too are not counted, and it is not waited for them: a write that must "
     "reach "
     "more asks for it with GRAMME.PUT W."},
    {"command", COMMANDS, AS_REDIS},
    {"command|count", ONE, AS_REDIS},
    {"command|docs", COMMANDS, "Without arguments and history."},
    {"command|info", COMMANDS, AS_REDIS},
    {"command|list", COMMANDS, AS_REDIS},
    {"command|getkeys", "O(N) where N is the number of arguments", AS_REDIS},
    {"command|getkeysandflags", ONE, AS_REDIS},
    {"cluster|info", SLOTS, "`ok` while every slot has an owner in reach. " NEVER},
    {"cluster|slots", SLOTS,
     "For each range of slots the first owner in reach, and no replicas: any node takes any request."},
    {"cluster|shards", SLOTS, "As CLUSTER SLOTS."},
    {"cluster|nodes", MEMBERS, "Every member that is an owner is a master; flags tell whom this node holds for down."},
    {"cluster|myid", ONE, AS_REDIS},
    {"cluster|keyslot", "O(N) where N is the size of the key", AS_REDIS},
    {"monitor", ONE,
     "Of this node, by whatever port. Times are in milliseconds, and a line of more than 32 MB is cut."},
    {"time", ONE, AS_REDIS},
};

const struct command_note *general_note_find(struct view full_name) {
    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        if (view_equal(full_name, view_of_string(table[i].name))) {
            return &table[i];
        }
    }
    return NULL;
}
