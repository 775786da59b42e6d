#include "store/object_buffer.h"

#include "base/ensure.h"

enum { LISTED_BYTES_MAX = 256 /* entries, and records of small values */ };

void object_buffer_init(struct object_buffer *buffer) {
    *buffer = (struct object_buffer){0};
    map_init(&buffer->map, 0);
    blobs_init(&buffer->blobs);
    blobs_list_up_to(&buffer->blobs, LISTED_BYTES_MAX);
    list_init(&buffer->dirty);
    list_init(&buffer->held);
}

void object_buffer_release(struct object_buffer *buffer) {
    blobs_release(&buffer->blobs);
    map_release(&buffer->map);
}

void object_place_write(uint8_t to[PLACE_BYTES], struct partition partition, uint64_t hash) {
    to[0] = (uint8_t)(partition.value >> 8);
    to[1] = (uint8_t)partition.value;
    for (unsigned i = 0; i < 8; i++) {
        to[2 + i] = (uint8_t)(hash >> (56 - 8 * i));
    }
}

struct leaf_range object_range(struct partition partition, uint64_t first_hash, uint64_t last_hash) {
    const struct partition next = {(uint16_t)(partition.value + 1)};
    struct leaf_range range;
    object_place_write(range.from, partition, first_hash);
    object_place_write(range.to, last_hash == UINT64_MAX ? next : partition, last_hash + 1);
    return range;
}

bool object_place_read(struct view leaf_key, struct partition *ret_partition, uint64_t *ret_hash,
                       struct view *ret_key) {
    if (leaf_key.size < PLACE_BYTES) {
        return false;
    }
    uint64_t hash = 0;
    for (unsigned i = 0; i < 8; i++) {
        hash = hash << 8 | leaf_key.data[2 + i];
    }
    ret_partition->value = (uint16_t)(leaf_key.data[0] << 8 | leaf_key.data[1]);
    *ret_hash = hash;
    *ret_key = view_slice(leaf_key, PLACE_BYTES, leaf_key.size - PLACE_BYTES);
    return true;
}

struct object_entry *object_buffer_find(const struct object_buffer *buffer, const struct record_name *name) {
    if (buffer->map.size == 0) {
        return NULL;
    }
    MAP_FOR_EACH_MATCH (struct object_entry, entry, node, &buffer->map, name->hash) {
        if (view_equal(object_entry_key(entry), name->key) && entry->family == name->family &&
            (entry->leaf_key[0] << 8 | entry->leaf_key[1]) == name->partition.value) {
            return entry;
        }
    }
    return NULL;
}

/* Keys begin where the padding would: a few bytes less may be a smaller class. */
static size_t entry_size(size_t leaf_bytes) {
    size_t size = offsetof(struct object_entry, leaf_key) + leaf_bytes;
    return size < sizeof(struct object_entry) ? sizeof(struct object_entry) : size;
}

struct object_entry *object_buffer_add(struct object_buffer *buffer, const struct record_name *name) {
    struct view key = name->key;
    size_t leaf_bytes = PLACE_BYTES + key.size;
    struct object_entry *entry = (void *)blob_take(&buffer->blobs, entry_size(leaf_bytes)).data;
    *entry = (struct object_entry){
        .leaf_bytes = (uint32_t)leaf_bytes, .state = OBJECT_READING, .family = (uint8_t)name->family};
    object_place_write(entry->leaf_key, name->partition, name->hash);
    view_store(entry->leaf_key + PLACE_BYTES, key);
    map_insert(&buffer->map, &entry->node, name->hash);
    return entry;
}

static struct blob blob_of_entry(const struct object_entry *entry) {
    return blob_lying_at((void *)entry, entry_size(entry->leaf_bytes));
}

static void unlink_entry(struct object_entry *entry) {
    list_remove_if_linked(&entry->link);
}

static void drop_entry(struct object_buffer *buffer, struct object_entry *entry) {
    ENSURE(!entry->dirty && !entry->reading && entry->pins == 0);
    unlink_entry(entry);
    map_remove(&buffer->map, &entry->node);
    blob_give(&buffer->blobs, &entry->record);
    struct blob self = blob_of_entry(entry);
    blob_give(&buffer->blobs, &self);
}

void object_buffer_fill(struct object_buffer *buffer, struct object_entry *entry, struct view record) {
    ENSURE(entry->state == OBJECT_READING && !entry->reading);
    entry->record = blob_copy(&buffer->blobs, record);
    entry->state = OBJECT_FOUND;
    list_push_back(&buffer->held, &entry->link);
}

void object_buffer_hold(struct object_buffer *buffer, struct object_entry *entry, enum object_state state) {
    ENSURE(entry->state == OBJECT_READING && !entry->reading);
    ENSURE(state == OBJECT_ABSENT || state == OBJECT_DAMAGED || state == OBJECT_ERROR);
    entry->state = (uint8_t)state;
    list_push_back(&buffer->held, &entry->link);
}

static void mark_dirty(struct object_buffer *buffer, struct object_entry *entry, enum object_state state,
                       uint64_t batch) {
    buffer->dirty_count += entry->dirty ? 0 : 1;
    entry->state = (uint8_t)state;
    entry->dirty = true;
    entry->batch = batch;
    list_push_back(&buffer->dirty, &entry->link);
}

void object_buffer_remove(struct object_buffer *buffer, struct object_entry *entry, uint64_t batch) {
    ENSURE(batch >= entry->batch);
    unlink_entry(entry);
    buffer->dirty_bytes -= entry->dirty ? entry->record.size : 0;
    blob_give(&buffer->blobs, &entry->record);
    mark_dirty(buffer, entry, OBJECT_ABSENT, batch);
}

void object_buffer_write_unkept(struct object_buffer *buffer, struct object_entry *entry, uint64_t batch) {
    object_buffer_remove(buffer, entry, batch);
    entry->state = OBJECT_ERROR;
}

void object_buffer_write(struct object_buffer *buffer, struct object_entry *entry, struct view record, uint64_t batch) {
    ENSURE(batch >= entry->batch);
    unlink_entry(entry);
    buffer->dirty_bytes += record.size - (entry->dirty ? entry->record.size : 0);
    if (record.size > 0 && record.size == entry->record.size) {
        memmove(entry->record.data, record.data, record.size);
    } else {
        struct blob written = blob_copy(&buffer->blobs, record);
        blob_give(&buffer->blobs, &entry->record);
        entry->record = written;
    }
    mark_dirty(buffer, entry, OBJECT_FOUND, batch);
}

void object_buffer_read_over(struct object_buffer *buffer, struct object_entry *entry) {
    ENSURE(entry->reading);
    entry->reading = false;
    if (entry->state != OBJECT_READING && !entry->dirty) {
        list_push_back(&buffer->held, &entry->link);
    }
}

void object_buffer_settle(struct object_buffer *buffer, uint64_t batch) {
    for (struct list_node *node = list_first(&buffer->dirty); node != NULL; node = list_first(&buffer->dirty)) {
        struct object_entry *entry = CONTAINER_OF(node, struct object_entry, link);
        if (entry->batch > batch) {
            return;
        }
        list_remove(node);
        entry->dirty = false;
        buffer->dirty_count--;
        buffer->dirty_bytes -= entry->record.size;
        if (!entry->reading) {
            list_push_back(&buffer->held, &entry->link);
        }
    }
}

void object_buffer_unpin(struct object_buffer *buffer, struct object_entry *entry) {
    ENSURE(entry->pins > 0);
    if (--entry->pins == 0 && !entry->reading && !list_node_linked(&entry->link)) {
        list_push_back(&buffer->held, &entry->link);
    }
}

void object_buffer_evict(struct object_buffer *buffer, struct object_entry *entry) {
    if (entry->state == OBJECT_FOUND && !entry->dirty && !entry->reading && entry->pins == 0) {
        drop_entry(buffer, entry);
    }
}

void object_buffer_end_turn(struct object_buffer *buffer) {
    for (struct list_node *node = list_first(&buffer->held); node != NULL; node = list_first(&buffer->held)) {
        struct object_entry *entry = CONTAINER_OF(node, struct object_entry, link);
        if (entry->pins == 0) {
            drop_entry(buffer, entry);
        } else {
            list_remove(node);
        }
    }
}
