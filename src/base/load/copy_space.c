#include "base/load/copy_space.h"

#include "base/numbers.h"

/* The margin takes what a copy writes before it hears that the room is gone. */
uint64_t copy_minority_room(const struct disk_space *space) {
    enum { MARGIN_DIVISOR = 4 };
    struct disk_space empty = *space;
    empty.free_bytes = UINT64_MAX;
    empty.level = SPACE_AMPLE;
    const uint64_t clients_reserve = disk_space_until(&empty, SPACE_FULL) - disk_space_until(&empty, SPACE_LOW);
    const uint64_t left = disk_space_until(space, SPACE_FULL);
    return left - min_u64(left, clients_reserve / MARGIN_DIVISOR);
}

/* After the first blocks, a few are enough. */
static void end_block(struct copy_sample *sample) {
    enum { FIRST_BLOCKS = 32, STRIDE = 16 };
    if (sample->blocks < FIRST_BLOCKS || sample->blocks % STRIDE == 0) {
        struct buffer compressed = {0};
        compress_write(&sample->compressor, &compressed, buffer_view(&sample->block));
        sample->plain_bytes += buffer_size(&sample->block);
        sample->compressed_bytes += buffer_size(&compressed);
        buffer_release(&compressed);
    }
    sample->blocks++;
    buffer_clear(&sample->block);
}

void copy_sample_add(struct copy_sample *sample, struct view bytes) {
    enum { BLOCK_BYTES = 8 * 1024 };
    for (struct reader rest = reader_of(bytes); reader_left(&rest) > 0;) {
        const size_t size = min_u64(reader_left(&rest), BLOCK_BYTES - buffer_size(&sample->block));
        buffer_append_view(&sample->block, read_bytes(&rest, size));
        if (buffer_size(&sample->block) == BLOCK_BYTES) {
            end_block(sample);
        }
    }
}

/* The store compresses with LZ4, whose output is about a third larger than that of Zstandard. It leaves its newest data
 * as it is, and that of the upper levels, which is about an eighth. */
uint64_t copy_sample_disk_bytes(const struct copy_sample *sample, uint64_t bytes) {
    enum { NEWEST_BYTES = 256 * 1024 * 1024, LZ4_PERCENT = 133, PERCENT_MIN = 12, RESERVE_DIVISOR = 6 };
    const uint64_t percent =
        sample->plain_bytes > 0 ? LZ4_PERCENT * sample->compressed_bytes / sample->plain_bytes : 100;
    const uint64_t stored = min_u64(bytes, max_u64(NEWEST_BYTES, bytes / 100 * max_u64(percent, PERCENT_MIN)));
    return stored + stored / RESERVE_DIVISOR;
}

void copy_sample_finish(struct copy_sample *sample) {
    compressor_release(&sample->compressor);
    buffer_release(&sample->block);
}

/* A written byte takes room twice at first, in the WAL and as the reserve for its flush, and the next interval may pass
 * before that is reported. The minimum lets a copy reach the end of the room, where it yields. */
bool copy_pace_take(struct copy_pace *pace, uint64_t now_ms, uint64_t room, uint64_t bytes) {
    enum { INTERVAL_MS = 250, ROOM_DIVISOR = 8, BYTES_MIN = 256 * 1024 };
    if (now_ms >= pace->ends_ms) {
        *pace = (struct copy_pace){.ends_ms = now_ms + INTERVAL_MS};
    }
    if (room == 0 || pace->bytes >= BYTES_MIN + room / ROOM_DIVISOR) {
        return false;
    }
    pace->bytes += bytes;
    return true;
}
