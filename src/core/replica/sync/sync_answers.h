/* The target's answers to a sync (sync_walk.h). An answer that describes data leaves only when that data is durable.
 * The callers check that this shard is a replica of the partition, and decide whether a sync may begin. */
#ifndef GRAMME_CORE_REPLICA_SYNC_SYNC_ANSWERS_H
#define GRAMME_CORE_REPLICA_SYNC_SYNC_ANSWERS_H

#include "base/list.h"
#include "base/pool.h"
#include "shared/hash_tree.h"
#include "shared/origin.h"
#include "wire/regions/region_message.h"

struct shard;

struct sync_answers {
    struct list waiting, scanning; /* the lists that were asked for */
    uint32_t listing_count;        /* of both */
    uint32_t scan_count;
    uint32_t last_scan;
    struct pool pool;
};

void sync_answers_init(struct shard *shard);
void sync_answers_release(struct shard *shard);

/* The verdict is SYNC_BUSY or SYNC_DECLINED. */
void sync_answers_refuse(struct shard *shard, const struct source *asker, uint64_t id, enum sync_verdict verdict);
/* Answers SYNC_COMPARE with SYNC_SAME or with the tree's segments. */
void sync_answers_compare(struct shard *shard, const struct source *asker, const struct message_sync *question,
                          const struct hash_tree *tree);
/* Answers SYNC_LIST after a scan. The list may end before the range does. */
void sync_answers_list(struct shard *shard, const struct source *asker, const struct message_sync *question);

#endif
