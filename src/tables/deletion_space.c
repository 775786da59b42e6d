#include "tables/deletion_space.h"

#include "wire/operation.h"

/* About what removing one row writes: its leaf and the nodes above, in the WAL and again in a table. */
enum { REWRITTEN_BYTES = 8 * 1024 };

uint32_t deletion_copies(const struct table *table) {
    const enum stream_view view = table->stream.view;
    const bool has_old_images = table->stream.is_enabled && (view == STREAM_OLD_IMAGE || view == STREAM_BOTH_IMAGES);
    return (has_old_images ? 1U : 0U) + (table->history_epoch != 0 ? 1U : 0U);
}

/* The core itself refuses the other programs on full disks. */
static uint64_t room_of(const struct bucket *bucket) {
    const struct program_call *call = bucket->call;
    return (call->operation->flags & OPERATION_ALLOWS_OOM) != 0 ? core_deletion_room(call->shard, bucket->key)
                                                                : UINT64_MAX;
}

size_t deletion_space_items_max(const struct bucket *bucket) {
    enum { ROOM_DIVISOR = 8 };
    return (size_t)(1 + room_of(bucket) / ROOM_DIVISOR / REWRITTEN_BYTES);
}

bool deletion_space_take(const struct bucket *bucket, struct copy_pace *pace, struct deletion_size size) {
    const uint64_t written_bytes = size.added_bytes + (uint64_t)size.rows * REWRITTEN_BYTES;
    const uint64_t room = written_bytes > size.removed_bytes ? room_of(bucket) : UINT64_MAX;
    const uint64_t now_ms = core_moment(bucket->call->shard).now.ns / NS_PER_MS;
    return room == UINT64_MAX || (size.added_bytes <= room && copy_pace_take(pace, now_ms, room, written_bytes));
}

void deletion_space_refuse(const struct program_call *call) {
    (void)execution_refuse(call->execution, REASON_DISK_FULL,
                           VIEW("IOERR the disk is too full to delete more items; nothing was written. Retry, turn off "
                                "recovery, or delete a backup or a table"));
}

bool deletion_space_admit(const struct bucket *bucket, struct copy_pace *pace) {
    const struct deletion_size size = {bucket->deleted_items, bucket->deleted_bytes, buffer_size(&bucket->changes)};
    const bool is_admitted = deletion_space_take(bucket, pace, size);
    if (!is_admitted) {
        deletion_space_refuse(bucket->call);
    }
    return is_admitted;
}
