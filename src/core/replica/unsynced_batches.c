#include "replica/unsynced_batches.h"

#include "base/codec.h"
#include "replica/collections/collection_work.h"
#include "replica/replica.h"
#include "shared/shard_state.h"

/* The limit matters only while the disk stalls. */
enum { HELD_BYTES_MAX = 32 * 1024 * 1024, MESSAGE_OVERHEAD_BYTES = 1024 };

struct unsynced_key {
    struct map_node node;
    struct unsynced_batch *batch;
};

struct unsynced_batch {
    struct map_node node;
    struct list_node link;
    uint64_t position; /* in the order of writes */
    bool has_failed;
    struct list messages;
    struct buffer awaited_keys; /* each with its size */
    struct blob memory;         /* of this struct */
    uint32_t key_count;
    struct unsynced_key keys[];
};

struct held_output {
    struct list_node link;
    bool is_answer;
    struct source source;       /* of an answer */
    struct member_index member; /* of any other message */
    struct partition partition; /* likewise */
    size_t bytes;               /* the sender's estimate, which chooses the connection */
    size_t counted_bytes;       /* in `held_bytes` */
    struct buffer frames;
};

static struct unsynced_batch *find_by_id(const struct shard *shard, uint64_t id) {
    return ITEM_OF(map_first(&shard->unsynced_batches->by_id, id), struct unsynced_batch, node);
}

/* Returns the latest of the key's batches. */
static struct unsynced_batch *find_by_key(const struct shard *shard, struct view key) {
    const struct map *by_key = &shard->unsynced_batches->by_key;
    struct map_node *node = by_key->size == 0 ? NULL : map_first(by_key, hash64(key, 0));
    return node != NULL ? CONTAINER_OF(node, struct unsynced_key, node)->batch : NULL;
}

/* ---- waiting ---- */

bool unsynced_batches_have(const struct shard *shard, struct view key) {
    return find_by_key(shard, key) != NULL;
}

struct view unsynced_batches_later_key(const struct shard *shard, struct view one, struct view other) {
    const struct unsynced_batch *of_other = find_by_key(shard, other);
    if (of_other == NULL) {
        return one;
    }
    const struct unsynced_batch *of_one = find_by_key(shard, one);
    return of_one != NULL && of_one->position > of_other->position ? one : other;
}

enum storage_status unsynced_batches_await(struct shard *shard, struct view key) {
    struct unsynced_batch *batch = find_by_key(shard, key);
    if (batch == NULL || batch->has_failed) {
        return batch == NULL ? STORAGE_FOUND : STORAGE_ERROR;
    }
    write_sized(&batch->awaited_keys, key);
    return STORAGE_PENDING;
}

static struct buffer *hold(struct shard *shard, struct unsynced_batch *batch, struct view key,
                           const struct held_output *message) {
    if (batch->has_failed || shard->unsynced_batches->held_bytes >= HELD_BYTES_MAX) {
        return NULL;
    }
    struct held_output *held = (void *)blob_copy(&shard->blobs, view_of(message, sizeof(*message))).data;
    held->counted_bytes = message->bytes + key.size + MESSAGE_OVERHEAD_BYTES;
    shard->unsynced_batches->held_bytes += held->counted_bytes;
    list_push_back(&batch->messages, &held->link);
    return &held->frames;
}

struct buffer *key_lane_output(struct shard *shard, struct view key, struct member_index member,
                               struct partition partition, size_t bytes) {
    struct unsynced_batch *batch = find_by_key(shard, key);
    if (batch == NULL) {
        return lane_output(shard, member, partition, bytes);
    }
    const struct held_output message = {.member = member, .partition = partition, .bytes = bytes};
    return peer_still_answers(shard, member, partition) ? hold(shard, batch, key, &message) : NULL;
}

struct buffer *key_source_output(struct shard *shard, struct view key, const struct source *source, size_t bytes) {
    struct unsynced_batch *batch = find_by_key(shard, key);
    if (batch == NULL) {
        return source_output(shard, source, bytes);
    }
    return hold(shard, batch, key, &(struct held_output){.is_answer = true, .source = *source, .bytes = bytes});
}

/* ---- the end of the wait ---- */

static void send_held(struct shard *shard, const struct held_output *held) {
    struct buffer *output = held->is_answer ? source_output(shard, &held->source, held->bytes)
                                            : lane_output(shard, held->member, held->partition, held->bytes);
    if (output != NULL) {
        buffer_append_view(output, buffer_view(&held->frames));
    }
}

static void end_messages(struct shard *shard, struct unsynced_batch *batch, bool sends) {
    LIST_DRAIN (struct held_output, held, link, &batch->messages) {
        struct blob memory = blob_lying_at(held, sizeof(*held));
        if (sends) {
            send_held(shard, held);
        }
        shard->unsynced_batches->held_bytes -= held->counted_bytes;
        buffer_release(&held->frames);
        blob_give(&shard->blobs, &memory);
    }
}

static void wake_awaited_keys(struct shard *shard, struct unsynced_batch *batch) {
    struct reader keys = reader_of(buffer_view(&batch->awaited_keys));
    while (reader_left(&keys) > 0) {
        const struct view key = read_sized(&keys);
        collection_work_add(shard, ring_partition_of_key(shard->ring, key), key, WORK_WAKE);
    }
    buffer_clear(&batch->awaited_keys);
}

static void forget_keys(struct shard *shard, struct unsynced_batch *batch) {
    for (uint32_t i = 0; i < batch->key_count; i++) {
        map_remove(&shard->unsynced_batches->by_key, &batch->keys[i].node);
    }
    batch->key_count = 0;
}

static void batch_free(struct shard *shard, struct unsynced_batch *batch) {
    struct blob memory = batch->memory;
    forget_keys(shard, batch);
    map_remove(&shard->unsynced_batches->by_id, &batch->node);
    list_remove(&batch->link);
    buffer_release(&batch->awaited_keys);
    blob_give(&shard->blobs, &memory);
}

/* The messages that wait already stay, because one may also have the keys of an earlier batch. */
void unsynced_batches_on_quorum(struct shard *shard, uint64_t id) {
    struct unsynced_batch *batch = find_by_id(shard, id);
    if (batch != NULL) {
        forget_keys(shard, batch);
        wake_awaited_keys(shard, batch);
    }
}

/* Batches can end in any order, and a message may also have the keys of an earlier one. */
static void end_batch(struct shard *shard, struct unsynced_batch *batch) {
    const bool is_first = list_first(&shard->unsynced_batches->all) == &batch->link;
    struct unsynced_batch *earlier = is_first ? NULL : CONTAINER_OF(batch->link.previous, struct unsynced_batch, link);
    if (earlier != NULL && !earlier->has_failed) {
        list_append(&earlier->messages, &batch->messages);
    }
    end_messages(shard, batch, is_first);
    wake_awaited_keys(shard, batch);
    batch_free(shard, batch);
}

static void on_written(struct shard *shard, uint64_t id, bool is_durable) {
    struct unsynced_batch *batch = find_by_id(shard, id);
    ENSURE(batch != NULL);
    if (is_durable) {
        end_batch(shard, batch);
        return;
    }
    end_messages(shard, batch, false);
    wake_awaited_keys(shard, batch);
    batch->has_failed = true;
}

/* ---- beginning ---- */

static enum durability strongest_durability(const struct shard *shard, const struct view *keys, uint32_t count) {
    enum durability strongest = DURABILITY_NONE;
    for (uint32_t i = 0; i < count && strongest != DURABILITY_SYNC; i++) {
        enum durability durability = replica_durability(shard, keys[i]);
        strongest = durability < strongest ? durability : strongest;
    }
    return strongest;
}

/* The barrier shares the fsync of the writes before it. */
static enum storage_status ask_disk(struct shard *shard, uint64_t id, enum durability durability) {
    struct storage *storage = &shard->options.storage;
    return storage->barrier(storage->self, durability, write_token(shard, on_written, id));
}

static struct unsynced_batch *batch_new(struct shard *shard, uint64_t id, uint32_t count) {
    struct unsynced_batches *batches = shard->unsynced_batches;
    struct blob memory = blob_take(&shard->blobs, sizeof(struct unsynced_batch) + count * sizeof(struct unsynced_key));
    struct unsynced_batch *batch = (void *)memory.data;
    *batch = (struct unsynced_batch){.position = batches->added++, .memory = memory, .key_count = count};
    list_init(&batch->messages);
    list_push_back(&batches->all, &batch->link);
    map_insert(&batches->by_id, &batch->node, id);
    return batch;
}

static void begin_batch(struct shard *shard, uint64_t id, const struct view *keys, uint32_t count) {
    struct unsynced_batch *batch = batch_new(shard, id, count);
    for (uint32_t i = 0; i < count; i++) {
        batch->keys[i] = (struct unsynced_key){.batch = batch};
        map_insert(&shard->unsynced_batches->by_key, &batch->keys[i].node, hash64(keys[i], 0));
    }
}

/* A store that refuses the barrier has refused the batch too. */
void unsynced_batches_add(struct shard *shard, uint64_t id, const struct view *keys, uint32_t count) {
    if (ask_disk(shard, id, strongest_durability(shard, keys, count)) == STORAGE_PENDING) {
        begin_batch(shard, id, keys, count);
    }
}

/* The answer gets a batch without keys, so that no other message waits with it. */
struct buffer *tree_source_output(struct shard *shard, struct view key, const struct source *source, size_t bytes) {
    if (*replica_unsynced_tree_writes(shard, key) == 0) {
        return key_source_output(shard, key, source, bytes);
    }
    uint64_t id = shard->next_request++;
    enum storage_status status = ask_disk(shard, id, replica_durability(shard, key));
    if (status != STORAGE_PENDING) {
        return status == STORAGE_FOUND ? key_source_output(shard, key, source, bytes) : NULL;
    }
    const struct held_output message = {.is_answer = true, .source = *source, .bytes = bytes};
    return hold(shard, batch_new(shard, id, 0), key, &message);
}

void unsynced_batches_init(struct shard *shard) {
    map_init(&shard->unsynced_batches->by_id, 16);
    map_init(&shard->unsynced_batches->by_key, 64);
    list_init(&shard->unsynced_batches->all);
}

void unsynced_batches_release(struct shard *shard) {
    struct list_node *node;
    while ((node = list_first(&shard->unsynced_batches->all)) != NULL) {
        struct unsynced_batch *batch = CONTAINER_OF(node, struct unsynced_batch, link);
        end_messages(shard, batch, false);
        batch_free(shard, batch);
    }
    map_release(&shard->unsynced_batches->by_id);
    map_release(&shard->unsynced_batches->by_key);
}
