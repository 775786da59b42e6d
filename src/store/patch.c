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

static struct match match_at(struct view base, struct view record, struct match from, size_t in_base,
                             size_t in_record) {
    const size_t back = common_suffix(base.data + in_base, record.data + in_record,
                                      min_u64(in_record - from.in_record, in_base - from.in_base));
    return (struct match){in_record - back, in_base - back, 0};
}

/* Most changes overwrite bytes in place, and most others are the only one that changes the size. The bytes behind them
 * are therefore as far from the last match, or from the end, as they were in the base. */
static bool find_unmoved(struct view base, struct view record, struct match from, struct match *ret) {
    const size_t end = min_u64(record.size, from.in_record + SEARCH_BYTES);
    for (size_t at = from.in_record; at + ANCHOR_BYTES <= end; at += SEARCH_STEP) {
        const size_t places[] = {at - from.in_record + from.in_base, at + base.size - record.size};
        for (size_t i = 0; i < 2; i++) {
            if (places[i] >= from.in_base && places[i] <= base.size && base.size - places[i] >= ANCHOR_BYTES &&
                memcmp(base.data + places[i], record.data + at, ANCHOR_BYTES) == 0) {
                *ret = match_at(base, record, from, places[i], at);
                return true;
            }
        }
    }
    return false;
}

/* A search costs as much as all the comparisons of find_unmoved(), so the steps double. */
static bool find_moved(struct view base, struct view record, struct match from, struct match *ret) {
    const size_t window = min_u64(base.size - from.in_base, 2 * SEARCH_BYTES);
    for (size_t ahead = SEARCH_STEP; ahead <= SEARCH_BYTES && from.in_record + ahead + ANCHOR_BYTES <= record.size;
         ahead *= 2) {
        const size_t at = from.in_record + ahead;
        const uint8_t *found = memmem(base.data + from.in_base, window, record.data + at, ANCHOR_BYTES);
        if (found != NULL) {
            *ret = match_at(base, record, from, (size_t)(found - base.data), at);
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
    while (find_unmoved(base, record, done, &next) || find_moved(base, record, done, &next)) {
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
