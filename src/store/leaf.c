#include "store/leaf.h"

#include "base/codec.h"
#include "base/sort.h"
#include "shared/storage.h"
#include "store/patch.h"
#include "store/seal.h"

enum { DELETE_FLAG = 0x80, PATCH_FLAG = 0x40 };

/* In a batch's `patches`, the steps follow this. */
struct patch_head {
    size_t entry_offset;
    size_t steps_bytes;
    uint8_t base_seal[SEAL_BYTES];
};

void leaf_batch_release(struct leaf_batch *batch) {
    buffer_release(&batch->entries);
    buffer_release(&batch->patches);
    batch->count = 0;
}

void leaf_batch_clear(struct leaf_batch *batch) {
    buffer_clear(&batch->entries);
    buffer_clear(&batch->patches);
    batch->count = 0;
}

static inline uint8_t *begin_entry(uint8_t *to, unsigned head, struct view key, size_t value_bytes) {
    *to++ = (uint8_t)head;
    to = varint_store(to, key.size);
    memcpy(to, key.data, key.size);
    return varint_store(to + key.size, value_bytes);
}

uint8_t *leaf_entry_begin_patch(uint8_t *to, enum leaf_family family, struct view key, size_t value_bytes) {
    return begin_entry(to, (unsigned)family | PATCH_FLAG, key, value_bytes);
}

uint8_t *leaf_batch_put_room(struct leaf_batch *batch, enum leaf_family family, struct view key, size_t value_bytes) {
    ENSURE(key.size > 0);
    uint8_t *from = buffer_reserve(&batch->entries, 1 + 2 * VARINT_BYTES_MOST + key.size + value_bytes);
    uint8_t *to = begin_entry(from, (unsigned)family, key, value_bytes);
    buffer_commit(&batch->entries, (size_t)(to - from) + value_bytes);
    batch->count++;
    return to;
}

void leaf_batch_put(struct leaf_batch *batch, enum leaf_family family, struct view key, struct view value) {
    uint8_t *to = leaf_batch_put_room(batch, family, key, value.size);
    view_store(to, value);
}

void leaf_batch_delete(struct leaf_batch *batch, enum leaf_family family, struct view key) {
    write_u8(&batch->entries, (uint8_t)((unsigned)family | DELETE_FLAG));
    write_sized(&batch->entries, key);
    batch->count++;
}

bool leaf_entry_read(struct view entries, size_t *position, struct leaf_entry *ret_entry) {
    struct reader reader = reader_of(entries);
    reader.position = *position;
    uint8_t head = read_u8(&reader);
    *ret_entry = (struct leaf_entry){
        .family = (enum leaf_family)(head & ~(DELETE_FLAG | PATCH_FLAG)),
        .is_delete = (head & DELETE_FLAG) != 0,
        .is_patch = (head & PATCH_FLAG) != 0,
        .key = read_sized(&reader),
    };
    if (!ret_entry->is_delete) {
        ret_entry->value = read_sized(&reader);
    }
    *position = reader.position;
    return !reader.failed && ret_entry->family < LEAF_FAMILY_COUNT && ret_entry->key.size > 0;
}

bool leaf_batch_next(const struct leaf_batch *batch, size_t *position, struct leaf_entry *ret_entry) {
    struct view entries = buffer_view(&batch->entries);
    if (*position == entries.size) {
        return false;
    }
    /* Only leaf_batch_put() and leaf_batch_delete() make these bytes. */
    bool is_entry = leaf_entry_read(entries, position, ret_entry);
    ENSURE(is_entry);
    return true;
}

void leaf_batch_offer_patch(struct leaf_batch *batch, struct view base, struct view record, uint64_t place) {
    struct patch_head head = {.entry_offset = buffer_size(&batch->entries)};
    const size_t begin = buffer_size(&batch->patches);
    (void)buffer_reserve(&batch->patches, sizeof(head));
    buffer_commit(&batch->patches, sizeof(head));
    if (!patch_make(&batch->patches, base, record)) {
        buffer_truncate(&batch->patches, begin);
        return;
    }
    head.steps_bytes = buffer_size(&batch->patches) - begin - sizeof(head);
    seal_write_header(head.base_seal, base, place);
    memcpy(batch->patches.data + batch->patches.begin + begin, &head, sizeof(head));
}

bool leaf_batch_next_patch(const struct leaf_batch *batch, size_t *position, struct leaf_patch *ret_patch) {
    const struct view patches = buffer_view(&batch->patches);
    struct patch_head head;
    if (*position == patches.size) {
        return false;
    }
    memcpy(&head, patches.data + *position, sizeof(head));
    *ret_patch = (struct leaf_patch){
        .entry_offset = head.entry_offset,
        .base_seal = view_slice(patches, *position + offsetof(struct patch_head, base_seal), SEAL_BYTES),
        .steps = view_slice(patches, *position + sizeof(head), head.steps_bytes),
    };
    *position += sizeof(head) + head.steps_bytes;
    return true;
}

bool leaf_batch_visit_delete(void *batch, struct view key, struct view value) {
    (void)value;
    leaf_batch_delete(batch, LEAF_OBJECTS, key);
    return true;
}

static int compare_keys(const void *a, const void *b) {
    return view_compare(((const struct leaf_entry *)a)->key, ((const struct leaf_entry *)b)->key);
}

void leaf_batch_keep_unique(struct leaf_batch *batch) {
    struct leaf_batch unique = {0};
    struct arena arena = {0};
    struct leaf_entry *entries = ARENA_ARRAY(&arena, struct leaf_entry, batch->count + 1);
    for (size_t position = 0, i = 0; leaf_batch_next(batch, &position, &entries[i]); i++) {
    }
    entries = sort_stable(entries, batch->count, sizeof(*entries), compare_keys, &arena);
    for (uint32_t i = 0; i < batch->count; i++) {
        const bool repeats = (i > 0 && view_equal(entries[i - 1].key, entries[i].key)) ||
                             (i + 1 < batch->count && view_equal(entries[i].key, entries[i + 1].key));
        if (!entries[i].is_delete && !repeats) {
            leaf_batch_put(&unique, entries[i].family, entries[i].key, entries[i].value);
        }
    }
    arena_release(&arena);
    leaf_batch_release(batch);
    *batch = unique;
}

void leaf_run_init(struct leaf_run *run, enum leaf_family family, uint32_t records_most, size_t bytes_most) {
    *run = (struct leaf_run){.family = family, .records_most = records_most, .bytes_most = bytes_most};
}

void leaf_run_filter(struct leaf_run *run, struct view pattern) {
    buffer_append_view(&run->pattern, pattern);
}

void leaf_run_release(struct leaf_run *run) {
    buffer_release(&run->pattern);
    leaf_batch_release(&run->entries);
}

bool leaf_run_visit(void *self, struct view key, struct view value) {
    struct leaf_run *run = self;
    bool has_enough =
        run->entries.count + run->skipped_records / STORAGE_SKIPS_PER_RECORD >= run->records_most ||
        buffer_size(&run->entries.entries) + run->skipped_bytes / STORAGE_SKIPS_PER_RECORD >= run->bytes_most;
    bool is_short = key.size < LEAF_PLACE_BYTES; /* no key of ours */
    if (has_enough && (is_short || memcmp(key.data, run->last_place, LEAF_PLACE_BYTES) != 0)) {
        run->is_full = true;
        return false;
    }
    if (is_short) {
        return true;
    }
    memcpy(run->last_place, key.data, LEAF_PLACE_BYTES);
    if (storage_scan_selects(buffer_view(&run->pattern),
                             view_slice(key, LEAF_PLACE_BYTES, key.size - LEAF_PLACE_BYTES))) {
        leaf_batch_put(&run->entries, run->family, key, value);
    } else {
        run->skipped_records++;
        run->skipped_bytes += value.size;
    }
    return true;
}

static struct leaf_completion wait_for_completion(struct leaf_port *port) {
    struct leaf_completion completion;
    const bool has_completed = port->operations->wait(port) && port->operations->take(port, &completion);
    return has_completed ? completion : (struct leaf_completion){.status = LEAF_FAILED};
}

enum leaf_status leaf_get_and_wait(struct leaf_port *port, enum leaf_family family, struct view key,
                                   struct view *ret_value) {
    const enum leaf_status status = port->operations->get(port, family, key, 0, ret_value);
    if (status != LEAF_PENDING) {
        return status;
    }
    const struct leaf_completion completion = wait_for_completion(port);
    *ret_value = completion.value;
    return completion.status;
}

enum leaf_status leaf_submit_and_wait(struct leaf_port *port, struct leaf_batch *batch, enum durability durability) {
    enum leaf_status status = port->operations->submit(port, batch, durability, 0);
    status = status == LEAF_PENDING ? wait_for_completion(port).status : status;
    leaf_batch_clear(batch);
    return status;
}
