#include "store/summary_log.h"

#include "store/seal.h"

/* metadata.copy leaves such keys out. */
#define KEY_PREFIX "tree+"

enum {
    KEY_BYTES = 7,
    START = 0, /* the first byte of a note that begins with two totals; no entry begins with it */
    START_BYTES = 1 + 2 * sizeof(uint64_t),
};

static uint64_t checksum_of(struct view entries) {
    return entries.size == 0 ? 0 : hash64(entries, SUMMARY_FORMAT);
}

static void put_note(struct leaf_batch *batch, uint32_t shard_index, uint64_t checksum, struct view body) {
    uint8_t key[KEY_BYTES] = KEY_PREFIX;
    key[KEY_BYTES - 2] = (uint8_t)(shard_index >> 8);
    key[KEY_BYTES - 1] = (uint8_t)shard_index;
    checksum = htole64(checksum);
    size_t size = sizeof(checksum) + body.size;
    uint8_t *to = leaf_batch_put_room(batch, LEAF_METADATA, view_of(key, sizeof(key)), SEAL_BYTES + size);
    memcpy(to + SEAL_BYTES, &checksum, sizeof(checksum));
    memcpy(to + SEAL_BYTES + sizeof(checksum), body.data, body.size);
    seal_write_header(to, view_of(to + SEAL_BYTES, size), hash64(view_of(key, sizeof(key)), 0));
}

void summary_log_put(struct leaf_batch *batch, uint32_t shard_index, uint64_t *checksum, struct view entries) {
    *checksum += checksum_of(entries);
    put_note(batch, shard_index, *checksum, entries);
}

static void write_start(struct buffer *body, uint64_t expected, uint64_t total) {
    write_u8(body, START);
    write_u64(body, expected);
    write_u64(body, total);
}

void summary_log_put_start(struct leaf_batch *batch, uint64_t expected, uint64_t run) {
    struct buffer body = {0};
    write_start(&body, expected, run);
    put_note(batch, 0, 0, buffer_view(&body));
    buffer_release(&body);
}

static bool open_note(struct view key, struct view value, uint64_t *ret_checksum, struct view *ret_body) {
    struct view record;
    if (key.size != KEY_BYTES || !view_starts_with(key, VIEW(KEY_PREFIX)) || !seal_take_off(value, &record)) {
        return false;
    }
    struct reader reader = reader_of(record);
    *ret_checksum = read_u64(&reader);
    *ret_body = read_bytes(&reader, reader_left(&reader));
    return !reader.failed;
}

uint64_t summary_log_checksum(struct view key, struct view value) {
    uint64_t checksum;
    struct view body;
    return open_note(key, value, &checksum, &body) ? checksum : 0;
}

void summary_log_collect(struct buffer *log, struct view batch_entries) {
    struct leaf_entry entry;
    uint64_t checksum;
    struct view body;
    for (size_t at = 0; at < batch_entries.size && leaf_entry_read(batch_entries, &at, &entry);) {
        if (entry.family == LEAF_METADATA && !entry.is_delete && open_note(entry.key, entry.value, &checksum, &body)) {
            write_sized(log, body);
        }
    }
}

static void check_total(struct summaries *summaries, uint64_t total, uint64_t expected) {
    if (total != expected) {
        summaries_release(summaries);
    }
}

/* Returns the total. */
static uint64_t replay(struct view log, struct summaries *summaries) {
    struct reader notes = reader_of(log);
    uint64_t total = 0;
    while (!notes.failed && reader_left(&notes) > 0) {
        struct view entries = read_sized(&notes);
        struct reader reader = reader_of(entries);
        if (entries.size >= START_BYTES && read_u8(&reader) == START) {
            check_total(summaries, total, read_u64(&reader));
            total = read_u64(&reader);
            entries = read_bytes(&reader, reader_left(&reader));
        }
        total += checksum_of(entries);
        if (!summaries_apply(summaries, entries)) {
            summaries_release(summaries);
        }
    }
    return total;
}

struct summaries summary_log_replay(struct view log, uint64_t expected) {
    struct summaries summaries = {0};
    uint64_t total = replay(log, &summaries);
    check_total(&summaries, total, expected);
    return summaries;
}

/* The new note has the same total as the log, so a log that was wrong stays detectably wrong. */
void summary_log_compact(struct buffer *log) {
    struct summaries summaries = {0};
    struct buffer entries = {0};
    uint64_t total = replay(buffer_view(log), &summaries);
    summaries_encode(&entries, &summaries);
    summaries_release(&summaries);
    buffer_clear(log);
    write_varint(log, START_BYTES + buffer_size(&entries));
    write_start(log, 0, total - checksum_of(buffer_view(&entries)));
    buffer_append_view(log, buffer_view(&entries));
    buffer_release(&entries);
}
