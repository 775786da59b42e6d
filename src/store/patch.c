#include "store/patch.h"

#include "base/codec.h"
#include "base/numbers.h"

/* After a difference, the two versions count as equal again where ANCHOR_BYTES match. That place is looked for only
 * within SEARCH_BYTES, which bounds the time for unrelated versions. */
enum { ANCHOR_BYTES = 12, SEARCH_BYTES = 256, SEARCH_STEP = 8 };

struct match {
    size_t in_record;
    size_t in_base;
    size_t size;
};

static size_t common_prefix(const uint8_t *a, const uint8_t *b, size_t max) {
    size_t size = 0;
    while (size + 32 <= max && memcmp(a + size, b + size, 32) == 0) {
        size += 32;
    }
    while (size < max && a[size] == b[size]) {
        size++;
    }
    return size;
}

/* The arguments point behind the bytes that are compared. */
static size_t common_suffix(const uint8_t *a, const uint8_t *b, size_t max) {
    size_t size = 0;
    while (size + 32 <= max && memcmp(a - size - 32, b - size - 32, 32) == 0) {
        size += 32;
    }
    while (size < max && *(a - size - 1) == *(b - size - 1)) {
        size++;
    }
    return size;
}

/* memmem() prepares a table for each call, which costs several times as much as searching so short a window. */
static const uint8_t *search(const uint8_t *start, size_t window, const uint8_t *anchor) {
    const uint8_t *end = start + (window >= ANCHOR_BYTES ? window - ANCHOR_BYTES + 1 : 0);
    for (const uint8_t *at = start; (at = memchr(at, anchor[0], (size_t)(end - at))) != NULL; at++) {
        if (memcmp(at, anchor, ANCHOR_BYTES) == 0) {
            return at;
        }
    }
    return NULL;
}

/* Most changes overwrite bytes in place, so the first attempt assumes that nothing has moved. A search costs
 * far more, so that attempt goes the whole way if the rest of both versions has the same size. */
static bool find_anchor(struct view base, struct view record, struct match from, bool may_move, struct match *ret) {
    const size_t window = min_u64(base.size - from.in_base, 2 * SEARCH_BYTES);
    const bool keeps_size = record.size - from.in_record == base.size - from.in_base;
    const size_t reach =
        min_u64(record.size - from.in_record, may_move || keeps_size ? SEARCH_BYTES : SEARCH_BYTES / 4);
    const uint8_t *start = base.data + from.in_base;
    for (size_t ahead = 0; ahead + ANCHOR_BYTES <= reach; ahead += SEARCH_STEP) {
        const uint8_t *anchor = record.data + from.in_record + ahead;
        const bool is_in_place = ahead + ANCHOR_BYTES <= window && memcmp(start + ahead, anchor, ANCHOR_BYTES) == 0;
        const uint8_t *found = is_in_place ? start + ahead : may_move ? search(start, window, anchor) : NULL;
        if (found != NULL) {
            const size_t back = common_suffix(found, anchor, min_u64(ahead, (size_t)(found - start)));
            *ret = (struct match){from.in_record + ahead - back, (size_t)(found - base.data) - back, 0};
            return true;
        }
    }
    return false;
}

static void write_step(struct buffer *patch, struct view record, size_t from, struct match match) {
    write_sized(patch, view_slice(record, from, match.in_record - from));
    write_varint(patch, match.in_base);
    write_varint(patch, match.size);
}

bool patch_make(struct buffer *patch, struct view base, struct view record) {
    if (min_u64(base.size, record.size) < PATCH_RECORD_BYTES_MIN || base.size > PATCH_RECORD_BYTES_MAX ||
        record.size > PATCH_RECORD_BYTES_MAX) {
        return false;
    }
    const size_t begin = buffer_size(patch);
    const size_t tail =
        common_suffix(base.data + base.size, record.data + record.size, min_u64(base.size, record.size));
    base.size -= tail;
    record.size -= tail;
    struct match done = {0};
    struct match next;
    while (find_anchor(base, record, done, false, &next) || find_anchor(base, record, done, true, &next)) {
        next.size = common_prefix(base.data + next.in_base, record.data + next.in_record,
                                  min_u64(base.size - next.in_base, record.size - next.in_record));
        write_step(patch, record, done.in_record, next);
        done = (struct match){next.in_record + next.size, next.in_base + next.size, 0};
    }
    write_step(patch, record, done.in_record, (struct match){record.size, base.size, tail});
    const bool is_small = buffer_size(patch) - begin < (record.size + tail) / 2;
    if (!is_small) {
        buffer_truncate(patch, begin);
    }
    return is_small;
}

bool patch_apply(struct buffer *record, struct view base, struct view patch) {
    struct reader reader = reader_of(patch);
    for (size_t size = 0; reader_left(&reader) > 0;) {
        const struct view added = read_sized(&reader);
        const uint64_t offset = read_varint(&reader);
        const uint64_t length = read_varint(&reader);
        if (reader.failed || offset > base.size || length > base.size - offset ||
            size + added.size + length > PATCH_RECORD_BYTES_MAX) {
            return false;
        }
        buffer_append_view(record, added);
        buffer_append_view(record, view_slice(base, offset, length));
        size += added.size + length;
    }
    return true;
}
