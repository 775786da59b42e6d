#include "rocksdb/wal/patch_chain.h"

#include "base/codec.h"
#include "store/patch.h"
#include "store/seal.h"

enum { LINK_BYTES = 7, DEPTH_OFFSET = SEAL_BYTES + LINK_BYTES - 1, RECENT_COUNT = 64 };

static_assert(SEAL_BYTES + PATCH_RECORD_BYTES_MAX <= UINT16_MAX, "the size of a base fits its field");

void patch_scratch_release(struct patch_scratch *scratch) {
    buffer_release(&scratch->value);
    buffer_release(&scratch->previous);
}

static void append(struct generation *generation, const void *bytes, size_t size) {
    ENSURE(size <= generation->capacity - generation->bytes);
    if (size > 0) {
        memcpy(generation->image + generation->bytes, bytes, size);
        generation->bytes += size;
    }
}

static unsigned depth_of(const struct leaf_entry *entry) {
    return entry->is_patch ? entry->value.data[DEPTH_OFFSET] : 0;
}

static bool is_base(const struct generation *generation, const struct leaf_entry *entry,
                    const struct leaf_patch *patch) {
    return !entry->is_delete && view_starts_with(entry->value, patch->base_seal) &&
           depth_of(entry) < PATCH_CHAIN_DEPTH_MAX && (size_t)(entry->value.data - generation->image) <= UINT32_MAX;
}

static void append_patch(struct generation *generation, const struct leaf_entry *entry, const struct leaf_entry *base,
                         struct view patch) {
    const uint32_t offset = htole32((uint32_t)(base->value.data - generation->image));
    const uint16_t size = htole16((uint16_t)base->value.size);
    const uint8_t depth = (uint8_t)(depth_of(base) + 1);
    uint8_t *to = generation->image + generation->bytes;
    const uint8_t *value = leaf_entry_begin_patch(to, entry->family, entry->key, SEAL_BYTES + LINK_BYTES + patch.size);
    generation->bytes += (size_t)(value - to);
    append(generation, entry->value.data, SEAL_BYTES);
    append(generation, &offset, sizeof(offset));
    append(generation, &size, sizeof(size));
    append(generation, &depth, sizeof(depth));
    append(generation, patch.data, patch.size);
}

/* The index gets a frame's entries only after they were written. `recent` has the offsets of those that this batch may
 * write again, by a byte of their keys' hashes. */
static bool find_base(const struct generation *generation, const struct leaf_entry *entry, size_t recent,
                      struct leaf_entry *ret_base) {
    if (recent != 0) {
        *ret_base = generation_entry(generation, recent);
        if (ret_base->family == entry->family && view_equal(ret_base->key, entry->key)) {
            return true;
        }
    }
    return generation_find(generation, entry->family, entry->key, ret_base);
}

/* Returns the offset in the batch's entries up to which they were copied. */
static size_t append_up_to_last_patch(struct generation *generation, const struct leaf_batch *batch) {
    const struct view entries = buffer_view(&batch->entries);
    size_t recent[RECENT_COUNT] = {0};
    size_t copied = 0;
    struct leaf_patch patch;
    for (size_t position = 0; leaf_batch_next_patch(batch, &position, &patch);) {
        struct leaf_entry entry;
        struct leaf_entry base;
        append(generation, entries.data + copied, patch.entry_offset - copied);
        copied = patch.entry_offset;
        const bool is_entry = leaf_batch_next(batch, &copied, &entry);
        ENSURE(is_entry && entry.key.size >= LEAF_PLACE_BYTES);
        size_t *slot = &recent[entry.key.data[LEAF_PLACE_BYTES - 1] % RECENT_COUNT];
        const bool applies = find_base(generation, &entry, *slot, &base) && is_base(generation, &base, &patch);
        *slot = generation->bytes;
        if (applies) {
            append_patch(generation, &entry, &base, patch.steps);
        } else {
            append(generation, entries.data + patch.entry_offset, copied - patch.entry_offset);
        }
    }
    return copied;
}

void patch_chain_append(struct generation *generation, const struct leaf_batch *batch) {
    const struct view entries = buffer_view(&batch->entries);
    ENSURE(entries.size <= generation->capacity - generation->bytes);
    const size_t copied = buffer_size(&batch->patches) > 0 ? append_up_to_last_patch(generation, batch) : 0;
    if (copied < entries.size) {
        append(generation, entries.data + copied, entries.size - copied);
    }
}

/* Moves `value` to its base. The bytes may be those of a damaged frame. */
static bool follow_link(const struct generation *generation, struct view *value, struct view *ret_patch) {
    struct reader reader = reader_of(*value);
    (void)read_bytes(&reader, SEAL_BYTES);
    const size_t offset = read_u32(&reader);
    const size_t size = read_u16(&reader);
    (void)read_u8(&reader);
    if (reader.failed || size < SEAL_BYTES || offset + size > (size_t)(value->data - generation->image)) {
        return false;
    }
    *ret_patch = read_bytes(&reader, reader_left(&reader));
    *value = view_of(generation->image + offset, size);
    return true;
}

struct view patch_chain_value(const struct generation *generation, const struct leaf_entry *entry,
                              struct patch_scratch *scratch) {
    if (!entry->is_patch || entry->value.size <= DEPTH_OFFSET) {
        return entry->value;
    }
    const struct view seal = view_slice(entry->value, 0, SEAL_BYTES);
    struct view patches[PATCH_CHAIN_DEPTH_MAX];
    struct view value = entry->value;
    unsigned count = 0;
    for (; count < depth_of(entry); count++) {
        if (count == PATCH_CHAIN_DEPTH_MAX || !follow_link(generation, &value, &patches[count])) {
            return seal;
        }
    }
    while (count > 0) {
        buffer_swap(&scratch->value, &scratch->previous);
        buffer_set(&scratch->value, seal);
        if (!patch_apply(&scratch->value, view_slice(value, SEAL_BYTES, value.size - SEAL_BYTES), patches[--count])) {
            return seal;
        }
        value = buffer_view(&scratch->value);
    }
    return value;
}
