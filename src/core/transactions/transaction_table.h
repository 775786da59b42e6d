/* A shard's running transactions and their keys (transactions.h). */
#ifndef GRAMME_CORE_TRANSACTIONS_TRANSACTION_TABLE_H
#define GRAMME_CORE_TRANSACTIONS_TRANSACTION_TABLE_H

#include "base/buffer.h"
#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "shared/sliced_work.h"

enum { CONTENDED_KEYS = 64 };

/* The first key of transactions that have recently collided on it. */
struct contended_key {
    uint64_t hash;
    struct instant until;
};

struct transactions {
    const struct requester *of_keys; /* its token is the id of a struct transaction_key */
    const struct requester *of_transfers;
    struct map keys;       /* struct transaction_key by id */
    struct map names;      /* by transaction and name */
    struct map partitions; /* by transaction and partition: the first key of each */
    struct list all;
    struct list with_transfers;
    struct list ready;         /* those that wait for their next time slice */
    struct sliced_work slices; /* for them */
    struct pool pool;
    struct pool key_pool;
    struct instant paused_until; /* commit_pause.h */
    struct contended_key contended[CONTENDED_KEYS];
    struct buffer encoded;
    size_t snapshot_bytes; /* of the keys that all snapshots have read */
    uint64_t commits, begun, begun_anew, transfers, node_requests, rehearsals, snapshots, failed_snapshots;
};

#endif
