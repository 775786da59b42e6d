/* The source of a sync between two replicas of one region. A sync proves that the target has, as durably as the
 * keyspaces ask, everything that the source had when the sync began. It needs no equal trees, so it ends under load.
 *
 *      COMPARING --segments differ--> LISTING <--> SCANNING --no range is left--> STORING
 *          +--the roots are equal--> ended <--------the target has stored all objects--+
 *
 * The source sends each object that the target does not list (replica/sync/sync_walk.h) as a repair, and waits for the
 * answer. For a large collection that object is the header. While the target fetches the elements, the source repeats
 * the same header, and not the current one, which a busy collection would always have left behind.
 *
 * Anti-entropy (sync_requests.h) and partition handoff (farewell.h) start syncs.
 *
 * A sync fails if the target refuses an object or stops answering, or if the source loses or regains data meanwhile.
 * A fetch that fails looks like one that is slow, so it has a time limit too, which doubles until a sync succeeds.
 * Nothing is retried here. models/sync.pml checks these rules. */
#ifndef GRAMME_CORE_REPAIR_SYNC_SOURCE_H
#define GRAMME_CORE_REPAIR_SYNC_SOURCE_H

#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "shared/origin.h"
#include "wire/repair/exchange_message.h"
#include "wire/message.h"

struct shard;

/* The request ids of a sync's PUTs have this bit. */
#define SYNC_WIRE_ID_BIT (UINT64_C(1) << 61)

struct sync_order;
typedef void sync_end_handler(struct shard *shard, const struct sync_order *order, enum sync_outcome outcome);

struct sync_counts {
    uint64_t keys_compared, objects_sent, bytes;
};

struct sync_order {
    struct partition partition;
    struct member_index target;
    bool is_handoff; /* the target fsyncs every object, and takes it even if its disk is nearly full */
    struct sync_counts *counts;
    sync_end_handler *on_end;
    /* These are for `on_end`. */
    uint64_t id;
    struct source asker;
    uint64_t bootstrap_keys; /* as in the SYNC_REQUEST */
    bool is_mutual;
};

struct sync_sources {
    struct map by_id;
    struct map by_target; /* and partition */
    struct list all;      /* oldest first */
    struct pool pool;
    struct map objects; /* that the targets have not stored yet */
    struct pool object_pool;
    uint64_t *unanswered_bytes;        /* of those objects, by target */
    struct slow_fetches *slow_fetches; /* by partition */
    uint32_t scan_count;
    struct instant scanned_at;
    struct instant answered_at;
    uint64_t bytes_left; /* in this tick */
};

void sync_sources_init(struct shard *shard);
void sync_sources_release(struct shard *shard);

/* Does nothing if a sync with the order's id is running. Any other sync of that partition to that target is dropped.
 * `on_end` may be called before this returns. */
void sync_source_start(struct shard *shard, const struct sync_order *order);
/* Drops all syncs without calling their handlers. */
void sync_sources_clear(struct shard *shard);
/* Scans pause for the rest of the tick once the syncs have sent and received about that many bytes. */
void sync_sources_tick(struct shard *shard, uint64_t bytes);

void sync_sources_on_answer(struct shard *shard, struct member_index from, struct view body);
void sync_sources_on_put_answer(struct shard *shard, struct member_index from, const struct message_put_answer *answer);

#endif
