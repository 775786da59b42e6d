#include "replica/collections/collection_work.h"

#include "replica/collections/collection_parts.h"
#include "replica/collections/tree_nodes.h"
#include "shared/cleanup.h"
#include "shared/shard_state.h"

enum { QUEUE_FULL = 4096, REST_US = 2000 };

void collection_work_init(struct shard *shard) {
    struct collection_work *work = shard->collection_work;
    work->is_unfinished = ARENA_ZEROED(&shard->permanent, bool, ring_partition_count(shard->ring));
    map_init(&work->items, 0);
    list_init(&work->wakes);
    list_init(&work->queue);
    pool_init(&work->pool, sizeof(struct work_item), 64);
}

void collection_work_release(struct shard *shard) {
    map_release(&shard->collection_work->items);
    pool_release(&shard->collection_work->pool);
}

/* ---- the queue ---- */

struct work_item *collection_work_find(const struct shard *shard, struct view key, enum work_kind kind) {
    MAP_FOR_EACH_MATCH (struct work_item, item, node, &shard->collection_work->items, hash64(key, 0)) {
        if (item->kind == kind && view_equal(blob_view(&item->key), key)) {
            return item;
        }
    }
    return NULL;
}

void collection_work_schedule(struct shard *shard) {
    struct collection_work *work = shard->collection_work;
    uint64_t rest_ns = REST_US * UINT64_C(1000) * LOAD_SHARE_WHOLE / load_share(shard, LOAD_SHARE_WHOLE);
    if (!list_empty(&work->wakes)) {
        timers_schedule(&shard->timers, &work->alarm.timer, instant_after_ns(shard_now(shard), 1));
    } else if (!list_empty(&work->queue) && !timer_is_scheduled(&work->alarm.timer)) {
        timers_schedule(&shard->timers, &work->alarm.timer, instant_after_ns(shard_now(shard), rest_ns));
    }
}

void collection_work_add(struct shard *shard, struct partition partition, struct view key, enum work_kind kind) {
    struct collection_work *work = shard->collection_work;
    if (collection_work_find(shard, key, kind) != NULL) {
        return;
    }
    struct work_item *item = pool_take(&work->pool);
    *item = (struct work_item){.kind = kind, .partition = partition, .key = blob_copy(&shard->blobs, key)};
    if (kind == WORK_TIDY || kind == WORK_WRITE) {
        cleanup_note_pending(shard, partition);
    }
    map_insert(&work->items, &item->node, hash64(key, 0));
    list_push_back(kind == WORK_WAKE ? &work->wakes : &work->queue, &item->link);
    collection_work_schedule(shard);
}

void collection_work_found(struct shard *shard, struct partition partition, struct view key,
                           const struct object *object, bool verifies) {
    const struct collection_part *part = object->collection;
    if (part == NULL) {
        return;
    }
    if ((part->flags & PART_IS_UNTIDY) != 0 || collections_need_preparing(shard, key, object)) {
        collection_work_add(shard, partition, key, WORK_TIDY);
    }
    if (verifies && part->generation != 0) {
        collection_work_add(shard, partition, key, WORK_VERIFY);
    }
}

bool collection_work_is_full(const struct shard *shard) {
    return shard->collection_work->items.size >= QUEUE_FULL;
}

void collection_work_end(struct shard *shard, struct work_item *item) {
    map_remove(&shard->collection_work->items, &item->node);
    blob_give(&shard->blobs, &item->key);
    blob_give(&shard->blobs, &item->from);
    pool_give(&shard->collection_work->pool, item);
}
