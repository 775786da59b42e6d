#include "rocksdb/log_tail.h"

#include "rocksdb/crc32c.h"

#include <endian.h>

enum { BLOCK_BYTES = 32 * 1024, HEADER_BYTES = 7, TYPE_WHOLE = 1, TYPE_FIRST = 2, TYPE_MIDDLE = 3, TYPE_LAST = 4 };

/* The type of the fragment that begins at `at`, and where it ends; 0 when none does. */
static uint8_t fragment_at(struct view block, size_t at, size_t *ret_end) {
    if (block.data == NULL || block.size - at < HEADER_BYTES) {
        return 0;
    }
    uint32_t stored;
    memcpy(&stored, block.data + at, sizeof(stored));
    size_t length = (size_t)block.data[at + 4] | (size_t)block.data[at + 5] << 8;
    uint8_t type = block.data[at + 6];
    if (type < TYPE_WHOLE || type > TYPE_LAST || length > block.size - at - HEADER_BYTES) {
        return 0;
    }
    if (crc32c_masked(crc32c_extend(0, view_slice(block, at + 6, 1 + length))) != le32toh(stored)) {
        return 0;
    }
    *ret_end = at + HEADER_BYTES + length;
    return type;
}

static bool all_zeros(struct view bytes) {
    for (size_t i = 0; i < bytes.size; i++) {
        if (bytes.data[i] != 0) {
            return false;
        }
    }
    return true;
}

/* Steps over fragments from `at` on; where the first wrong one begins, or the end of the block. */
static size_t step_over(struct view block, size_t at, bool *starts_batch) {
    while (block.size - at >= HEADER_BYTES) {
        uint8_t type = fragment_at(block, at, &at);
        if (type == 0) {
            return at;
        }
        *starts_batch = *starts_batch || type == TYPE_WHOLE || type == TYPE_FIRST;
    }
    return block.size;
}

/* Behind a wrong length nobody knows where the next fragment begins, so every place of the block is tried. */
static bool batch_starts_after(struct view block, size_t after) {
    bool starts = false;
    while (after < block.size && !starts) {
        size_t wrong = step_over(block, after, &starts);
        after = wrong + 1;
    }
    return starts;
}

static struct view block_of(struct view log, size_t at) {
    size_t rest = log.size - at;
    return view_slice(log, at, rest < BLOCK_BYTES ? rest : BLOCK_BYTES);
}

enum log_state log_examine(struct view log, size_t *ret_wrong) {
    bool starts = false;
    size_t block_at = 0;
    size_t wrong = 0;
    for (; block_at < log.size; block_at += BLOCK_BYTES) {
        struct view block = block_of(log, block_at);
        wrong = step_over(block, 0, &starts);
        if (wrong < block.size) {
            break;
        }
    }
    *ret_wrong = block_at >= log.size ? log.size : block_at + wrong;
    if (block_at >= log.size || all_zeros(view_slice(log, block_at + wrong, log.size - block_at - wrong))) {
        return LOG_WHOLE;
    }
    starts = batch_starts_after(block_of(log, block_at), wrong + 1);
    for (block_at += BLOCK_BYTES; block_at < log.size && !starts; block_at += BLOCK_BYTES) {
        step_over(block_of(log, block_at), 0, &starts);
    }
    return starts ? LOG_DAMAGED : LOG_TORN_TAIL;
}

/* ---- writing ---- */

static void encode_fragment(uint8_t type, struct view bytes, struct buffer *to) {
    uint8_t *head = buffer_reserve(to, HEADER_BYTES + bytes.size);
    head[4] = (uint8_t)bytes.size;
    head[5] = (uint8_t)(bytes.size >> 8);
    head[6] = type;
    view_store(head + HEADER_BYTES, bytes);
    uint32_t checksum = htole32(crc32c_masked(crc32c_extend(0, view_of(head + 6, 1 + bytes.size))));
    memcpy(head, &checksum, sizeof(checksum));
    buffer_commit(to, HEADER_BYTES + bytes.size);
}

/* `offset` is the position in the log of the first byte of `to`. */
static void encode_record(size_t offset, struct view record, struct buffer *to) {
    static const uint8_t zeros[HEADER_BYTES] = {0};
    bool is_first = true;
    bool is_last = false;
    while (!is_last) {
        size_t room = BLOCK_BYTES - (offset + buffer_size(to)) % BLOCK_BYTES;
        if (room < HEADER_BYTES) {
            buffer_append(to, zeros, room);
            room = BLOCK_BYTES;
        }
        room -= HEADER_BYTES;
        is_last = record.size <= room;
        size_t size = is_last ? record.size : room;
        uint8_t type = is_first ? (is_last ? TYPE_WHOLE : TYPE_FIRST) : (is_last ? TYPE_LAST : TYPE_MIDDLE);
        encode_fragment(type, view_slice(record, 0, size), to);
        record = view_slice(record, size, record.size - size);
        is_first = false;
    }
}

void log_append(struct buffer *log, struct view record) {
    encode_record(0, record, log);
}

/* ---- taking out what is damaged ---- */

enum { BATCH_BYTES_LEAST = 12 /* sequence and count: RocksDB refuses a log with less */ };

struct salvage {
    FILE *to;
    size_t written;
    bool failed;
    struct buffer batch; /* of fragments so far */
    bool is_in_batch;
    bool is_in_gap;
    struct log_salvage figures;
};

static void put_batch(struct salvage *salvage, struct view batch) {
    struct buffer bytes = {0};
    encode_record(salvage->written, batch, &bytes);
    size_t size = buffer_size(&bytes);
    salvage->failed = salvage->failed || fwrite(buffer_view(&bytes).data, 1, size, salvage->to) != size;
    salvage->written += size;
    salvage->is_in_gap = false;
    salvage->figures.kept++;
    buffer_release(&bytes);
}

static void note_gap(struct salvage *salvage, size_t bytes) {
    salvage->figures.gaps += salvage->is_in_gap ? 0 : 1;
    salvage->figures.lost_bytes += bytes + buffer_size(&salvage->batch);
    salvage->is_in_gap = true;
    salvage->is_in_batch = false;
    buffer_clear(&salvage->batch);
}

static void take_fragment(struct salvage *salvage, uint8_t type, struct view bytes) {
    bool is_start = type == TYPE_WHOLE || type == TYPE_FIRST;
    if (is_start == salvage->is_in_batch) {
        note_gap(salvage, is_start ? 0 : bytes.size); /* a batch without its end, or an end without its batch */
    }
    if (!is_start && !salvage->is_in_batch) {
        return;
    }
    salvage->is_in_batch = true;
    buffer_append_view(&salvage->batch, bytes);
    if (type == TYPE_WHOLE || type == TYPE_LAST) {
        if (buffer_size(&salvage->batch) >= BATCH_BYTES_LEAST) {
            put_batch(salvage, buffer_view(&salvage->batch));
        }
        salvage->is_in_batch = false;
        buffer_clear(&salvage->batch);
    }
}

/* Where the next fragment begins behind one that is wrong, or the end of the block. Its length may be right still. If
 * it isn't, each place is tried, and a fragment is one if another follows it or the block ends there: a value may have
 * the bytes of a log in it. */
static size_t find_next(struct view block, size_t wrong) {
    size_t end = 0;
    size_t next = 0;
    size_t by_length = wrong + HEADER_BYTES;
    by_length +=
        block.size - wrong > HEADER_BYTES ? (size_t)block.data[wrong + 4] | (size_t)block.data[wrong + 5] << 8 : 0;
    bool is_last = by_length <= block.size && block.size - by_length < HEADER_BYTES;
    if (is_last || (by_length < block.size && fragment_at(block, by_length, &end) != 0)) {
        return by_length;
    }
    for (size_t at = wrong + 1; at + HEADER_BYTES <= block.size; at++) {
        if (fragment_at(block, at, &end) != 0 &&
            (block.size - end < HEADER_BYTES || fragment_at(block, end, &next) != 0)) {
            return at;
        }
    }
    return block.size;
}

static void salvage_block(struct salvage *salvage, struct view block) {
    size_t at = 0;
    while (block.size - at >= HEADER_BYTES) {
        size_t end = 0;
        uint8_t type = fragment_at(block, at, &end);
        if (type == 0) {
            end = find_next(block, at);
            note_gap(salvage, end - at);
        } else {
            take_fragment(salvage, type, view_slice(block, at + HEADER_BYTES, end - at - HEADER_BYTES));
        }
        at = end;
    }
}

bool log_salvage(struct view log, FILE *to, struct log_salvage *ret_salvage) {
    struct salvage salvage = {.to = to};
    for (size_t at = 0; at < log.size; at += BLOCK_BYTES) {
        salvage_block(&salvage, block_of(log, at));
    }
    buffer_release(&salvage.batch);
    *ret_salvage = salvage.figures;
    return !salvage.failed;
}
