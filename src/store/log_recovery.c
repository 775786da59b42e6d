#include "store/log_recovery.h"

#include "base/arena.h"
#include "base/heap.h"
#include "base/sort.h"
#include "shared/storage.h"
#include "store/object_buffer.h"
#include "store/seal.h"
#include "wire/log/vote_record.h"

struct found_record {
    uint32_t slot;
    struct view sections;
};

struct log_recovery {
    struct leaf_batch *changes;
    struct arena arena;
    struct found_record *records;
    size_t count;
    struct buffer *sections; /* by partition */
    bool has_older_data;
    bool has_damage;
};

static bool take_log_record(void *self, struct view leaf_key, struct view sealed) {
    struct log_recovery *recovery = self;
    struct partition partition;
    uint64_t place;
    struct view key;
    struct view record;
    uint32_t slot;
    if (!object_place_read(leaf_key, &partition, &place, &key) || !log_record_key_decode(key, &slot)) {
        return true;
    }
    leaf_batch_delete(recovery->changes, LEAF_HINTS, leaf_key);
    if (!seal_open(sealed, place, &record) || record.size == 0 || record.data[0] != LOG_RECORD_FORMAT) {
        recovery->has_damage = true;
        return true;
    }
    recovery->records = arena_grow(&recovery->arena, recovery->records, recovery->count, sizeof(*recovery->records));
    recovery->records[recovery->count++] =
        (struct found_record){slot, arena_copy(&recovery->arena, view_slice(record, 1, record.size - 1))};
    return true;
}

/* Records of different shards have no partition in common, so their order does not matter. */
static int compare_slots(const void *left, const void *right) {
    const uint32_t a = ((const struct found_record *)left)->slot;
    const uint32_t b = ((const struct found_record *)right)->slot;
    return (a > b) - (a < b);
}

static void sort_sections(struct log_recovery *recovery) {
    recovery->records =
        sort_stable(recovery->records, recovery->count, sizeof(*recovery->records), compare_slots, &recovery->arena);
    for (size_t i = 0; i < recovery->count; i++) {
        struct reader reader = reader_of(recovery->records[i].sections);
        while (reader_left(&reader) > 0) {
            const uint16_t partition = read_u16(&reader);
            const struct view section = read_sized(&reader);
            if (reader.failed || partition >= PARTITION_COUNT_MOST) {
                recovery->has_damage = true;
                break;
            }
            write_sized(&recovery->sections[partition], section);
        }
    }
}

/* A damaged vote record stays as it is, and its shard finds the damage. Older data keeps only what it can mark. */
static bool extend_vote_record(void *self, struct view leaf_key, struct view sealed) {
    struct log_recovery *recovery = self;
    struct partition partition;
    uint64_t place;
    struct view key;
    struct view record;
    uint32_t slot;
    if (!object_place_read(leaf_key, &partition, &place, &key) || log_record_key_decode(key, &slot)) {
        return true;
    }
    struct buffer *added = &recovery->sections[storage_keys_of(partition).value];
    if (recovery->has_older_data) {
        write_sized(added, VIEW(""));
    }
    const struct view sections = buffer_view(added);
    if (sections.size > 0 && seal_open(sealed, place, &record) && record.size > 0 &&
        record.data[0] == VOTE_RECORD_FORMAT) {
        const size_t size = record.size + sections.size;
        uint8_t *to = leaf_batch_put_room(recovery->changes, LEAF_HINTS, leaf_key, SEAL_BYTES + size);
        (void)view_store(view_store(to + SEAL_BYTES, record), sections);
        seal_write_header(to, view_of(to + SEAL_BYTES, size), place);
    } else if (recovery->has_older_data) {
        leaf_batch_delete(recovery->changes, LEAF_HINTS, leaf_key);
    }
    return true;
}

/* All of these keys begin with a letter, so a greater byte ends the range. */
static enum leaf_status scan_votes(struct leaf_port *port, uint16_t last_partition,
                                   bool (*visit)(void *self, struct view key, struct view value), void *self) {
    uint8_t from[PLACE_BYTES];
    uint8_t to[PLACE_BYTES + 1] = {[PLACE_BYTES] = UINT8_MAX};
    object_place_write(from, storage_votes_of((struct partition){0}), 0);
    object_place_write(to, storage_votes_of((struct partition){last_partition}), UINT64_MAX);
    return port->operations->scan(port, LEAF_HINTS, view_of(from, sizeof(from)), view_of(to, sizeof(to)), visit, self);
}

enum leaf_status log_recovery_run(struct leaf_port *port, struct leaf_batch *changes, bool has_older_data,
                                  bool *ret_has_damage) {
    struct log_recovery recovery = {.changes = changes, .has_older_data = has_older_data};
    enum leaf_status status = scan_votes(port, 0, take_log_record, &recovery);
    if (status == LEAF_DONE && (recovery.count > 0 || has_older_data)) {
        recovery.sections = heap_take_zeroed(PARTITION_COUNT_MOST * sizeof(struct buffer));
        sort_sections(&recovery);
        status = scan_votes(port, PARTITION_COUNT_MOST - 1, extend_vote_record, &recovery);
        for (size_t i = 0; i < PARTITION_COUNT_MOST; i++) {
            buffer_release(&recovery.sections[i]);
        }
        heap_give(recovery.sections);
    }
    arena_release(&recovery.arena);
    *ret_has_damage = recovery.has_damage;
    return status;
}
