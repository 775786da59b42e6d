/* The command line of gramme-load, read and checked. */
#ifndef GRAMME_BENCH_LOAD_OPTIONS_H
#define GRAMME_BENCH_LOAD_OPTIONS_H

#include "load/engine.h"
#include "load/key_choice.h"

#include <stddef.h>
#include <stdint.h>

enum {
    TARGETS_MOST = 64,
    PIDS_MOST = 64,
    EXIT_USAGE = 2,
    EXIT_UNREACHABLE = 4,
    EXIT_VIOLATION = 5,
};

enum mix {
    MIX_STRINGS, /* SET and GET, by read_share */
    MIX_TURNS,   /* SET and GET in turns */
    MIX_REREAD,  /* the same, each GET of the key that its connection has just set */
    MIX_INCR,
    MIX_DEL,
    MIX_MGET,
    MIX_HSET,
    MIX_HGET,
    MIX_SADD, /* half of them SREM */
    MIX_ZADD,
    MIX_ZRANK,
    MIX_ZRANGE,   /* the ten highest scores */
    MIX_XADD,     /* with a MAXLEN that keeps the number of entries */
    MIX_PUSH,     /* LPUSH */
    MIX_LIST,     /* LPUSH and RPOP in turns */
    MIX_QUEUE,    /* LPUSH by half of the connections, BRPOP by the others */
    MIX_LOCK,     /* each connection takes a lock of its own by SET NX, and gives it back by a script */
    MIX_LIMIT,    /* a script that counts a key up, and lets it expire */
    MIX_TRANSFER, /* MULTI, DECRBY, INCRBY, EXEC */
    MIX_TRANSFER_SCRIPT,
    MIX_MSET,
    MIX_MULTI_SET, /* a pipeline of SETs in MULTI */
};

struct options {
    struct target targets[TARGETS_MOST];
    size_t target_count;
    long pids[PIDS_MOST];
    size_t pid_count;
    size_t connections;
    size_t pipeline;
    uint64_t keys;
    uint64_t first_key;
    enum distribution distribution;
    uint64_t expire_at_ms; /* 0: SET gives no expiry time */
    uint64_t elements;     /* a collection */
    size_t value_bytes;
    enum mix mix;
    double read_share;   /* of all operations, 0 to 1 */
    uint64_t rate;       /* operations a second; 0: as fast as answers come */
    double seconds;      /* 0: no limit */
    uint64_t operations; /* 0: no limit */
    unsigned wait_replicas;
    uint64_t seed;
    bool in_order;    /* keys 0, 1, 2, ... instead of at random */
    bool in_one_slot; /* the two keys of a transfer */
    bool json;
    uint64_t timeout_ms;
    uint64_t give_up_ms;
    const char *history_path;
    const char *load_path;
    const char *verify_path;
    const char *acked_path;
};

/* Says on standard error what is wrong, and ends the program, when something is. */
void options_read(struct options *ret_options, int argc, char **argv);

/* What the engine needs of them. */
struct engine_settings options_settings(const struct options *options);

#endif
