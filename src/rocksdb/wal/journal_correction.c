#include "rocksdb/wal/journal_correction.h"

#include "base/codec.h"
#include "rocksdb/wal/journal_frame.h"
#include "store/leaf.h"
#include "store/seal.h"

enum { SECTOR_BYTES = 512 };

struct search {
    uint8_t *segment;
    size_t size;
    uint64_t seed;
    uint64_t budget_bytes;
};

/* Both the bytes and their checksum are in the segment. */
struct checked_bytes {
    struct view bytes;
    const uint8_t *checksum;
    uint64_t seed;
};

static bool is_right(struct checked_bytes checked) {
    return hash64(checked.bytes, checked.seed) == load_u64(checked.checksum);
}

/* Tries each bit of `suspects`, and keeps the change that makes both checks pass. `first` is the cheaper one. */
static bool try_bits(struct search *search, struct view suspects, struct checked_bytes first,
                     struct checked_bytes second) {
    uint8_t *bytes = search->segment + (suspects.data - search->segment);
    const uint64_t cost = first.bytes.size + JOURNAL_FRAME_BYTES;
    for (size_t bit = 0; bit < 8 * suspects.size && search->budget_bytes >= cost; bit++) {
        search->budget_bytes -= cost;
        bytes[bit / 8] ^= (uint8_t)(1U << bit % 8);
        if (is_right(first) && is_right(second)) {
            return true;
        }
        bytes[bit / 8] ^= (uint8_t)(1U << bit % 8);
    }
    return false;
}

/* Returns false for an entry that has no seal of its own (store/seal.h). */
static bool find_seal(const struct leaf_entry *entry, struct checked_bytes *ret_seal) {
    const bool is_metadata = entry->family == LEAF_METADATA;
    struct view record;
    if (entry->is_patch || !seal_take_off(entry->value, &record) ||
        (!is_metadata && entry->key.size < LEAF_PLACE_BYTES)) {
        return false;
    }
    const uint64_t place = is_metadata ? hash64(entry->key, 0) : __builtin_bswap64(load_u64(entry->key.data + 2));
    *ret_seal = (struct checked_bytes){record, entry->value.data + 1, place};
    return true;
}

/* A wrong seal narrows the search down to one entry, so the size of the frame hardly matters. */
static bool correct_sealed_entry(struct search *search, struct checked_bytes body) {
    struct leaf_entry entry;
    struct checked_bytes seal;
    for (size_t from = 0, to = 0; to < body.bytes.size && leaf_entry_read(body.bytes, &to, &entry); from = to) {
        if (find_seal(&entry, &seal) && !is_right(seal)) {
            const struct view head = view_slice(body.bytes, from, to - from - entry.value.size);
            return try_bits(search, head, body, body) || try_bits(search, entry.value, seal, body);
        }
    }
    return false;
}

static bool correct_unsealed_bytes(struct search *search, struct checked_bytes body) {
    struct leaf_entry entry;
    struct checked_bytes seal;
    size_t from = 0;
    for (size_t to = 0; to < body.bytes.size && leaf_entry_read(body.bytes, &to, &entry); from = to) {
        const size_t proven = find_seal(&entry, &seal) && is_right(seal) ? entry.value.size : 0;
        if (try_bits(search, view_slice(body.bytes, from, to - from - proven), body, body)) {
            return true;
        }
    }
    return try_bits(search, view_from(body.bytes, from), body, body);
}

/* A power failure leaves such frames, and no search would correct them. */
static bool looks_torn(const struct search *search, const struct journal_frame *frame) {
    static const uint8_t zeros[SECTOR_BYTES];
    const size_t end = frame->at + JOURNAL_FRAME_BYTES + frame->body.size;
    bool is_torn = frame->is_cut_short;
    for (size_t at = frame->at / SECTOR_BYTES * SECTOR_BYTES; at < end && at + SECTOR_BYTES <= search->size;
         at += SECTOR_BYTES) {
        is_torn = is_torn || memcmp(search->segment + at, zeros, SECTOR_BYTES) == 0;
    }
    return is_torn;
}

static bool correct_body(struct search *search, const struct journal_frame *frame) {
    const struct checked_bytes body = {frame->body, search->segment + frame->at, search->seed};
    return !looks_torn(search, frame) && (correct_sealed_entry(search, body) || correct_unsealed_bytes(search, body));
}

static bool correct_header(struct search *search, size_t at) {
    const size_t bytes = JOURNAL_FRAME_BYTES - sizeof(uint64_t);
    const struct checked_bytes header = {view_of(search->segment + at, bytes), search->segment + at + bytes,
                                         search->seed};
    return try_bits(search, view_of(search->segment + at, JOURNAL_FRAME_BYTES), header, header);
}

uint32_t journal_correct_bits(uint8_t *segment, size_t size, uint64_t seed, uint64_t budget_bytes) {
    struct search search = {segment, size, seed, budget_bytes};
    uint32_t corrected = 0;
    for (size_t at = JOURNAL_HEAD_BYTES; at + JOURNAL_FRAME_BYTES <= size;) {
        struct journal_frame frame;
        const bool has_header = journal_frame_read(view_of(segment, size), at, seed, &frame);
        if (has_header && !frame.is_body_damaged) {
            at += JOURNAL_FRAME_BYTES + frame.body.size;
        } else if (has_header ? correct_body(&search, &frame) : correct_header(&search, at)) {
            corrected++;
        } else {
            break;
        }
    }
    return corrected;
}
