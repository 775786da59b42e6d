#include "ring/doubt.h"

#include "base/codec.h"

enum { ONLY_UNSYNCED = 0, ANY_WRITE = 1, FORMAT_WITH_PARTITIONS = 2, FORMAT_WITH_UNVERIFIED = 3 };

bool partition_set_has(const struct partition_set *set, struct partition partition) {
    ENSURE(partition.value < PARTITION_COUNT_MOST);
    return (set->bits[partition.value / 8] >> partition.value % 8 & 1) != 0;
}

bool partition_set_add(struct partition_set *set, struct partition partition) {
    if (partition_set_has(set, partition)) {
        return false;
    }
    set->bits[partition.value / 8] ^= (uint8_t)(1U << partition.value % 8);
    set->count++;
    return true;
}

bool partition_set_remove(struct partition_set *set, struct partition partition) {
    if (!partition_set_has(set, partition)) {
        return false;
    }
    set->bits[partition.value / 8] ^= (uint8_t)(1U << partition.value % 8);
    set->count--;
    return true;
}

bool doubt_is_empty(const struct doubt *doubt) {
    return !doubt->is_total && !doubt->has_unsynced && doubt->damaged.count + doubt->unverified.count == 0;
}

static struct view bitmap_of(const struct partition_set *set) {
    size_t bytes = sizeof(set->bits);
    while (bytes > 0 && set->bits[bytes - 1] == 0) {
        bytes--;
    }
    return view_of(set->bits, bytes);
}

void doubt_encode(struct buffer *buffer, const struct doubt *doubt) {
    ENSURE(!doubt_is_empty(doubt));
    if (doubt->is_total || doubt->damaged.count + doubt->unverified.count == 0) {
        write_u8(buffer, doubt->is_total ? ANY_WRITE : ONLY_UNSYNCED);
        return;
    }
    write_u8(buffer, ANY_WRITE);
    write_u8(buffer, FORMAT_WITH_UNVERIFIED);
    write_u8(buffer, doubt->has_unsynced ? 1 : 0);
    write_sized(buffer, bitmap_of(&doubt->damaged));
    buffer_append_view(buffer, bitmap_of(&doubt->unverified));
}

static bool is_bitmap(struct view bits) {
    return bits.size == 0 || (bits.size <= PARTITION_COUNT_MOST / 8 && bits.data[bits.size - 1] != 0);
}

static void add_bitmap(struct partition_set *set, struct view bits) {
    for (size_t index = 0; index < 8 * bits.size; index++) {
        if ((bits.data[index / 8] >> index % 8 & 1) != 0) {
            (void)partition_set_add(set, (struct partition){(uint16_t)index});
        }
    }
}

void doubt_merge(struct doubt *doubt, struct view record) {
    struct reader reader = reader_of(record);
    const uint8_t extent = read_u8(&reader);
    if (extent == ONLY_UNSYNCED && reader_finished(&reader)) {
        doubt->has_unsynced = true;
        return;
    }
    const uint8_t format = read_u8(&reader);
    const bool has_unsynced = read_u8(&reader) != 0;
    const struct view damaged =
        format == FORMAT_WITH_UNVERIFIED ? read_sized(&reader) : read_bytes(&reader, reader_left(&reader));
    const struct view unverified = read_bytes(&reader, reader_left(&reader));
    const bool has_partitions =
        damaged.size + unverified.size > 0 && (format == FORMAT_WITH_PARTITIONS || format == FORMAT_WITH_UNVERIFIED);
    if (extent != ANY_WRITE || !reader_finished(&reader) || !has_partitions || !is_bitmap(damaged) ||
        !is_bitmap(unverified)) {
        doubt->is_total = true;
        doubt->has_unsynced = true;
        return;
    }
    doubt->has_unsynced |= has_unsynced;
    add_bitmap(&doubt->damaged, damaged);
    add_bitmap(&doubt->unverified, unverified);
}
