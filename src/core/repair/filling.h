/* Filling: how an owner that has nothing of a partition, or little, gets what another owner has: range by range, in the
 * order of places, as fast as it can store them and no faster.
 *
 *      has little                                          has it
 *      FILL: from this place on                      --->  scans
 *                                                    <---  PARCEL: these objects, and where to go on
 *      merges them, waits until they are durable, now and then,
 *      rests for as long as the load here asks
 *      FILL: from there on                           --->
 *      ... the end: what it still lacks, exchange finds
 *
 * Some partitions are filled at the same time, one parcel of each under way, so that a shard has the next to merge
 * while others are on their way. While clients ask for something, each rests for all of them. A shard's own hash tree
 * is the cursor: it begins at the first segment of which it has nothing, so that after a restart it goes on about where
 * it was.
 *
 * Nothing rests on it. It is how bytes travel once, and no more often; that a replica has all that others have it knows
 * from meeting them (repair/exchange.h), and a parcel that is lost is one more difference. While a partition is being
 * filled it is compared with nobody's. */
#ifndef GRAMME_CORE_REPAIR_FILLING_H
#define GRAMME_CORE_REPAIR_FILLING_H

#include "base/compress.h"
#include "base/figure.h"
#include "base/list.h"
#include "base/pool.h"
#include "ring/ring.h"
#include "shared/alarm.h"
#include "shared/storage.h"
#include "wire/filling_message.h"

struct shard;
struct source;

enum {
    FILLING_PULLS = 8,          /* partitions that are filled at the same time */
    FILLING_PATIENCE_MS = 3000, /* for a parcel; then the partition is left to exchange */
    FILLING_SCAN_BYTES = 64 * 1024,
    FILLING_SCAN_RECORDS = 128,      /* of small ones, about: what is merged in one turn delays what comes after */
    FILLING_SYNC_BYTES = 256 * 1024, /* that came since one waited for the disk: the next does */
    FILLING_REQUESTS_MOST = 256,     /* that wait here to be served */
    FILLING_JUDGED_MS = 2000, /* after a start nobody is served: time for those who remember to say that this store was
                                 rolled back (members/witness.h). Found by a seed. */
};

/* What this owner wants of a partition. */
enum filling_state { FILLING_NOTHING, FILLING_WANTED, FILLING_COMING, FILLING_OVER };

/* What is being got, of one partition. */
struct pull {
    uint64_t number; /* 0: nothing */
    struct member_index peer;
    struct partition partition;
    uint64_t place; /* everything below has come */
    bool is_end;
    bool is_storing; /* a parcel's objects are on their way to the disk */
    struct instant asked;
    uint64_t work_ns;  /* what merging the last parcel took */
    struct alarm rest; /* before the next parcel is asked for */
};

struct filling {
    uint8_t *states;              /* by partition */
    struct member_index *sources; /* by partition: that is to fill it; this node itself: any */
    uint32_t wanted;              /* partitions, those that come included */
    uint32_t next;                /* partition to look at first */
    struct pull pulls[FILLING_PULLS];
    uint64_t unsynced; /* bytes that came since a pull last waited for the disk */
    struct buffer unpacked;
    struct compressor compressor;
    /* For others */
    struct list requests; /* that wait to be served */
    uint32_t request_count;
    struct pool request_pool;
    bool is_scanning;  /* the first one's answer is owed by storage */
    struct alarm rest; /* before the next one is served */
    struct instant began;
    struct buffer list; /* of one parcel */
    uint64_t objects_sent, bytes_sent;
};

void filling_init(struct shard *shard);
void filling_release(struct shard *shard);
/* Owners are others now: whatever was wanted is so no more. */
void filling_adopt(struct shard *shard);
void filling_beat(struct shard *shard);

/* A new owner's partition is to be filled, by any owner that reads ask; once in a version of the ring, and not while
 * its tree isn't known. */
void filling_begin(struct shard *shard, struct partition partition);
/* That peer has much that is not here. False: nothing is lacking as a whole; the two are to compare keys. */
bool filling_begin_from(struct shard *shard, struct partition partition, struct member_index peer);
/* Whether a replica should bootstrap if it has nothing in `lacking` of the `occupied` segments of a peer's tree. */
static inline bool filling_is_worthwhile(uint32_t lacking, uint32_t occupied) {
    enum { FEW_SEGMENTS = 8 };
    return lacking > FEW_SEGMENTS && lacking * 2 >= occupied;
}
/* It is not to be compared now. */
bool filling_is_wanted(const struct shard *shard, struct partition partition);
/* Nothing is being filled. */
static inline bool filling_is_idle(const struct filling *filling) {
    return filling->wanted == 0;
}

/* All of wire/filling_message.h. */
void filling_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body);

/* For people and for monitoring. */
void filling_figures(const struct shard *shard, const struct figure_list *list);

/* ---- between filling's own files ---- */

void filling_server_init(struct shard *shard);
void filling_server_release(struct shard *shard);
void filling_on_fill(struct shard *shard, const struct source *source, struct view body);
void filling_serve(struct shard *shard);

#endif
