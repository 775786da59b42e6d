/* The keys that expire next, in the partitions whose expiries this shard announces (expiry/expiry_announcer.h).
 * Writes feed the queue. When it is full it drops the latest expiries, and a scan fetches them again in time. A hash
 * has one entry, for its own expiry or that of its next field.
 *
 * Expiries are ordered by *position*: their time, then the key's hash. A boundary can therefore lie among a million
 * keys that expire in the same millisecond. Each partition has two boundaries:
 *
 *     ---- announced, or in the queue ----|---- all in the queue ----|---- in the store; some in the queue ---->
 *                                       taken                 min(complete, limit)
 *
 *     (no entry) --write or scan--> QUEUED --due--> CHECKING --the read confirms it--> announced
 *                                     ^                |
 *                                     +-- read failed -+
 *
 * Invariant: an expiry is *pending* if it lies after `taken`, or if its key has an entry at or before it. Only a
 * pending expiry is announced, and it stops being pending in that step. A write that replaces a key after its expiry
 * announces a pending one at once, because nothing would be left to check. */
#ifndef GRAMME_CORE_EXPIRY_EXPIRY_QUEUE_H
#define GRAMME_CORE_EXPIRY_EXPIRY_QUEUE_H

#include "base/blobs.h"
#include "base/map.h"
#include "base/timers.h"
#include "shared/completions.h"
#include "shared/storage.h"
#include "version/object.h"

enum { EXPIRY_HASH_BITS = 20 };

static inline uint64_t expiry_position_ms(uint64_t position) {
    return position >> EXPIRY_HASH_BITS;
}

/* The last position of that millisecond. */
static inline uint64_t expiry_position_after(struct wall_time time) {
    return ((time.ms + 1) << EXPIRY_HASH_BITS) - 1;
}

struct expiry_entry {
    struct map_node node;
    struct timer earliest;       /* QUEUED: in its partition's heap. `due` is the position in either state */
    struct timer latest;         /* QUEUED after `taken`: in the queue's heap, in reverse order */
    struct expiry_entry **check; /* CHECKING: the announcer's pointer to it, which is cleared if the entry goes */
    uint32_t record_bytes;
    uint32_t key_bytes;
    struct partition partition;
    bool is_exact; /* otherwise its time may be too early, because a tree of expiries was not read */
    uint8_t key[];
};

struct expiry_partition {
    bool is_announcer;
    uint64_t taken;
    uint64_t inherited;          /* `taken` when this shard took over; no other replica has announced a later expiry */
    uint64_t complete;           /* UINT64_MAX once it has been scanned under the present `limit` */
    struct wall_time in_touch;   /* from when on it is the announcer, with no sign of missing writes */
    struct instant paused_until; /* nothing is checked or scanned before */
    struct timers entries;
};

struct expiry_scan {
    enum { EXPIRY_SCAN_IDLE, EXPIRY_SCAN_READY, EXPIRY_SCAN_READING } state;
    struct partition partition;
    uint64_t next_hash;
    uint64_t token;
};

struct expiry_queue {
    struct blobs memory;
    struct map entries; /* by hash of key */
    struct timers latest;
    size_t bytes;
    uint64_t limit; /* later expiries are not queued */
    struct expiry_scan scan;
    struct expiry_partition partitions[];
};

/* These set `shard->expiry_queue`, which all other functions need. Expiries up to the start are not announced. */
void expiry_queue_start(struct shard *shard);
void expiry_queue_stop(struct shard *shard);

/* This replica has replaced `before` with the encoded object, which is empty if it has removed the record. */
void expiry_queue_changed(struct shard *shard, struct partition partition, struct view key, const struct object *before,
                          struct view encoded);

/* This replica has lost records. Their expiries must not be announced again when repair brings them back. */
void expiry_queue_lost(struct shard *shard, struct partition partition);

static inline struct view expiry_entry_key(const struct expiry_entry *entry) {
    return view_of(entry->key, entry->key_bytes);
}

/* Makes the partition's next due entry CHECKING, and stores it in `check`. False if none is due. */
bool expiry_queue_take(struct shard *shard, struct partition partition, struct expiry_entry **check);
/* Ends a check with what R replicas have, and returns STORAGE_FOUND. Any other result leaves the check as it is. After
 * STORAGE_PENDING, park on the key and call again with a NULL `object`: the fields of a hash are coming from disk. */
enum storage_status expiry_queue_confirm(struct shard *shard, struct expiry_entry *entry, const struct object *object);
/* These two also end a check. */
void expiry_queue_put_back(struct shard *shard, struct expiry_entry *entry);
void expiry_queue_remove(struct shard *shard, struct expiry_entry *entry);
/* Removes at most `count_max` QUEUED entries up to the position, and returns how many. */
size_t expiry_queue_discard(struct shard *shard, struct partition partition, uint64_t position, size_t count_max);

/* The queue may lack any key of the partition. */
void expiry_queue_rescan(struct shard *shard, struct partition partition);
/* Reads the next records of a partition that needs it, unless a read is under way. */
void expiry_queue_scan(struct shard *shard, scan_handler *on_scanned);
/* `on_scanned` must call this. */
void expiry_queue_on_scanned(struct shard *shard, const struct scan_page *page);

#endif
