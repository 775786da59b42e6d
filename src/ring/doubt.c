#include "ring/doubt.h"

#include "base/codec.h"

enum { ONLY_UNSYNCED = 0, ANY_WRITE = 1, FORMAT_WITH_PARTITIONS = 2 };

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
    return !doubt->is_total && !doubt->has_unsynced && doubt->damaged.count == 0;
}

void doubt_encode(struct buffer *buffer, const struct doubt *doubt) {
    ENSURE(!doubt_is_empty(doubt));
    if (doubt->is_total || doubt->damaged.count == 0) {
        write_u8(buffer, doubt->is_total ? ANY_WRITE : ONLY_UNSYNCED);
        return;
    }
    size_t bytes = sizeof(doubt->damaged.bits);
    while (doubt->damaged.bits[bytes - 1] == 0) {
        bytes--;
    }
    write_u8(buffer, ANY_WRITE);
    write_u8(buffer, FORMAT_WITH_PARTITIONS);
    write_u8(buffer, doubt->has_unsynced ? 1 : 0);
    buffer_append(buffer, doubt->damaged.bits, bytes);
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
    const struct view bits = read_bytes(&reader, reader_left(&reader));
    if (extent != ANY_WRITE || format != FORMAT_WITH_PARTITIONS || bits.size == 0 ||
        bits.size > sizeof(doubt->damaged.bits) || bits.data[bits.size - 1] == 0) {
        doubt->is_total = true;
        doubt->has_unsynced = true;
        return;
    }
    doubt->has_unsynced |= has_unsynced;
    for (size_t index = 0; index < 8 * bits.size; index++) {
        if ((bits.data[index / 8] >> index % 8 & 1) != 0) {
            (void)partition_set_add(&doubt->damaged, (struct partition){(uint16_t)index});
        }
    }
}
