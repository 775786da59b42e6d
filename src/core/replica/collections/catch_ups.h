/* Fetches what this replica lacks of a large collection (orset/catch_up.h).
 *
 * Read repair, anti-entropy, hints and partition handoff send a key's object. For a collection with tree nodes that is
 * only the header, which tells the receiver whether it is behind. The receiver then starts a catch-up from the sender:
 *
 *     WAITING --> ASKING <--> MERGING --> ended; whatever is parked on the key runs again
 *
 * A catch-up first waits a moment, because on a busy key the missing deltas are usually on their way already. It also
 * waits for a catch-up of the same key from another reachable replica, which usually brings the same elements. It ends
 * without a trace if the sender does not answer; the next comparison starts another. */
#ifndef GRAMME_CORE_REPLICA_COLLECTIONS_CATCH_UPS_H
#define GRAMME_CORE_REPLICA_COLLECTIONS_CATCH_UPS_H

#include "base/figure.h"
#include "replica/collections/collections.h"
#include "base/compression/compress.h"

/* Of background catch-ups. */
struct catch_up_queue {
    struct list queued;
    uint32_t running;
    uint32_t running_max;
};

struct catch_ups {
    struct map by_id;
    struct map by_key;
    struct catch_up_queue local;
    struct catch_up_queue remote; /* from other regions */
    struct list expected;         /* jobs whose answer may still be on its way from another region */
    struct compressor compressor;
    struct buffer converted; /* an update that was compressed or decompressed */
    struct pool pool;
    uint64_t begun, completed, bytes_received, refused_deltas;
};

enum catch_up_urgency {
    CATCH_UP_IN_BACKGROUND,
    CATCH_UP_FOR_HANDOFF, /* in the background too, but even on a full disk: garbage collection waits for handoffs */
    CATCH_UP_FOR_CLIENT,
};

void catch_ups_init(struct shard *shard);
void catch_ups_release(struct shard *shard);

/* After a merge that was not complete. `from` may be this node, for a hint of a partition that it now holds. */
void catch_ups_begin(struct shard *shard, struct partition partition, struct view key, struct member_index from,
                     const struct collection_merge *merge, enum catch_up_urgency urgency);
/* After a delta was refused (delta_limit.h). With `replaces_deltas`, more may be refused until the catch-up ends, and a
 * second one follows to fetch those. */
void catch_ups_begin_after_refusal(struct shard *shard, struct partition partition, struct view key,
                                   struct member_index from, bool replaces_deltas);
bool catch_ups_replace_deltas(const struct shard *shard, struct view key);
/* The key's record is being deleted or has lost data, so what its catch-ups have merged no longer counts. */
void catch_ups_abandon(struct shard *shard, struct view key);
void catch_ups_abandon_partition(struct shard *shard, struct partition partition);
/* Whether a catch-up of the key has been fetching for longer than a client should wait. Whatever is parked on the key
 * runs again when that becomes true. */
bool catch_ups_are_slow(const struct shard *shard, struct view key);
/* A delta was stored, which may be what a read was waiting for. */
void catch_ups_key_changed(struct shard *shard, struct partition partition, struct view key);

/* The garbage-collection epoch in which the oldest open request to another region was sent, or UINT64_MAX. */
uint64_t catch_ups_oldest_remote_epoch(const struct shard *shard);

void catch_ups_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body);
void catch_ups_peer_lost(struct shard *shard, struct member_index member);

void catch_ups_figures(const struct shard *shard, const struct figure_list *list);

#endif
