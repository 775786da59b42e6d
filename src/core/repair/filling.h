/* Bootstrap: a replica that has little or nothing of a partition pulls it from one other replica, as a sorted stream.
 *
 *      target                                              source
 *      FILL: from this place on                      --->  scans
 *                                                    <---  PARCEL: a batch of records, and where to continue
 *      adds them to a table (replica/sync/ingestion.h)
 *      pauses, for clients and for the rate limit
 *      FILL: from there on                           --->  pauses for its own clients, and scans
 *
 * Bootstrap is only an optimisation. The syncs (repair/exchange.h) prove that a replica has all data, and send whatever
 * was left out here. They skip a partition until its bootstrap is over. */
#ifndef GRAMME_CORE_REPAIR_FILLING_H
#define GRAMME_CORE_REPAIR_FILLING_H

#include "base/compression/compress.h"
#include "base/figure.h"
#include "base/pool.h"
#include "replica/sync/ingestion.h"
#include "ring/ring.h"
#include "shared/alarm.h"

struct source;

enum {
    FILLING_PULLS = 4,          /* partitions that are filled at the same time */
    FILLING_PATIENCE_MS = 3000, /* for a batch */
    FILLING_ATTEMPTS_MAX = 3,   /* of pulls for a partition under one ring, and of timeouts in a pull */
    FILLING_SCAN_BYTES = 64 * 1024,
    FILLING_REQUESTS_MOST = 256, /* that wait here to be served */
    FILLING_JUDGED_MS = 2000, /* after a start nobody is served: time for those who remember to say that this store was
                                 rolled back (members/gossip/witness.h). Found by a seed. */
};

/* NEW: this shard has not held the partition, so it needs no comparison to know that it lacks the data. */
enum filling_state { FILLING_NOTHING, FILLING_NEW, FILLING_WANTED, FILLING_COMING };

struct filled_partition {
    enum filling_state state;
    struct member_index source; /* this node itself: any replica */
    uint32_t attempts;          /* a complete one uses up all of them */
};

/* BUSY: its alarm will ring. BLOCKED by the store or the rate limit: it tries again at the next tick. */
enum pull_state { PULL_IDLE, PULL_ASKING, PULL_BUSY, PULL_BLOCKED };
enum pull_phase { PULL_NODES, PULL_KEYS, PULL_COMPLETE, PULL_ABANDONED };

struct pull {
    enum pull_state state;
    enum pull_phase phase;
    uint64_t number;
    struct member_index peer;
    uint64_t peer_run;
    uint64_t place;                      /* everything below has come */
    uint64_t range_bytes, range_batches; /* that have come below it */
    struct instant asked;
    uint32_t timeouts;
    struct alarm alarm;
    struct ingestion ingestion;
};

struct filling {
    struct filled_partition *partitions;
    uint32_t wanted; /* partitions, those that come included */
    uint32_t next;   /* partition to look at first */
    struct pull pulls[FILLING_PULLS];
    uint64_t bytes_received;   /* under this ring, before compression */
    uint64_t node_bytes_per_s; /* the rate limit; 0: none */
    uint64_t debt_bytes;       /* received, and not yet covered by the rate limit */
    struct compressor compressor;
    /* For others */
    struct instant serves_from;
    uint64_t batch_ns; /* the average time that this shard spends on sending a batch */
    uint32_t request_count;
    struct pool request_pool;
    uint64_t objects_sent, bytes_sent;
};

void filling_init(struct shard *shard);
void filling_release(struct shard *shard);
/* Owners are others now: whatever was wanted is so no more. */
void filling_adopt(struct shard *shard);
void filling_beat(struct shard *shard);

/* Bootstraps a NEW partition from any replica that reads ask. */
void filling_begin(struct shard *shard, struct partition partition);
/* That peer has much that is not here. Returns false if the two must sync instead. */
bool filling_begin_from(struct shard *shard, struct partition partition, struct member_index peer);
/* Whether the partition's attempts are used up, so that the sync must send the rest, however much that is. */
bool filling_is_over(const struct shard *shard, struct partition partition);
/* It is not to be compared now. */
bool filling_is_wanted(const struct shard *shard, struct partition partition);
/* A pull can outlast the ring that wanted it, until it has stored what it has received. */
bool filling_is_pulling(const struct shard *shard, struct partition partition);
/* NULL unless it is pulling. */
const struct pull *filling_pull_of(const struct shard *shard, struct partition partition);
/* The replica that a wanted partition would be pulled from now. Returns false if none is reachable. */
bool filling_choose_source(const struct shard *shard, struct partition partition, struct member_index *ret_source);
/* Whether the peer may pull from this shard the range of a partition's keys or tree nodes. */
bool filling_may_serve(const struct shard *shard, struct partition range, struct member_index peer);
/* Nothing is being filled. */
static inline bool filling_is_idle(const struct filling *filling) {
    return filling->wanted == 0;
}

void filling_on_fill(struct shard *shard, const struct source *source, struct view body);
void filling_on_parcel(struct shard *shard, const struct source *source, struct view body);

/* For people and for monitoring. */
void filling_figures(const struct shard *shard, const struct figure_list *list);

#endif
