#include "rocksdb/wal/journal_frame.h"

#include "base/codec.h"

enum { CHECKED_BYTES = 24, FOLLOWS_SYNCED = 1 };

static const uint8_t mark[7] = {'G', 'R', 'A', 'M', 'M', 'E', 'J'};

static void store_u32(uint8_t *to, uint32_t value) {
    value = htole32(value);
    memcpy(to, &value, sizeof(value));
}

void journal_head_write(uint8_t to[JOURNAL_HEAD_BYTES], const struct journal_head *head) {
    memcpy(to, mark, sizeof(mark));
    to[sizeof(mark)] = JOURNAL_FORMAT;
    store_u64(to + 8, head->number);
    store_u64(to + 16, head->seed);
    store_u64(to + CHECKED_BYTES, hash64(view_of(to, CHECKED_BYTES), 0));
}

unsigned journal_head_format(struct view file) {
    uint64_t checksum = 0;
    if (file.size < JOURNAL_HEAD_BYTES || memcmp(file.data, mark, sizeof(mark)) != 0) {
        return 0;
    }
    memcpy(&checksum, file.data + CHECKED_BYTES, sizeof(checksum));
    return le64toh(checksum) == hash64(view_of(file.data, CHECKED_BYTES), 0) ? file.data[sizeof(mark)] : 0;
}

void journal_frame_seal(uint8_t *frame, const struct journal_frame *what, uint64_t seed) {
    ENSURE(what->body.data == frame + JOURNAL_FRAME_BYTES && what->body.size <= UINT32_MAX);
    store_u64(frame, hash64(what->body, seed));
    store_u32(frame + 8, (uint32_t)what->body.size);
    store_u32(frame + 12, what->follows_synced ? FOLLOWS_SYNCED : 0);
    store_u64(frame + 16, what->synced);
    store_u64(frame + CHECKED_BYTES, hash64(view_of(frame, CHECKED_BYTES), seed));
}

bool journal_frame_read(struct view file, size_t at, uint64_t seed, struct journal_frame *ret_frame) {
    if (at > file.size || file.size - at < JOURNAL_FRAME_BYTES) {
        return false;
    }
    struct reader reader = reader_of(view_slice(file, at, file.size - at));
    uint64_t body_checksum = read_u64(&reader);
    uint32_t body_bytes = read_u32(&reader);
    uint32_t flags = read_u32(&reader);
    uint64_t synced = read_u64(&reader);
    if (read_u64(&reader) != hash64(view_of(file.data + at, CHECKED_BYTES), seed)) {
        return false;
    }
    size_t left = reader_left(&reader);
    struct view body = read_bytes(&reader, body_bytes < left ? body_bytes : left);
    *ret_frame = (struct journal_frame){
        .at = at,
        .body = body,
        .synced = synced,
        .follows_synced = (flags & FOLLOWS_SYNCED) != 0,
        .is_cut_short = body.size < body_bytes,
        .is_body_damaged = body.size < body_bytes || hash64(body, seed) != body_checksum,
    };
    return true;
}

bool journal_frame_find(struct view file, size_t from, uint64_t seed, struct journal_frame *ret_frame) {
    while (from < file.size && !journal_frame_read(file, from, seed, ret_frame)) {
        from++;
    }
    return from < file.size;
}
