#include "tree/pointer.h"

static void raise_mark(uint64_t *mark, uint64_t value) {
    *mark = value > *mark ? value : *mark;
}

bool pointer_accumulate(struct view bytes, bool is_measured, struct tree_summary *summary) {
    struct reader reader = pointer_after_id(bytes);
    summary->count += read_varint(&reader);
    if (!is_measured) {
        return reader_finished(&reader);
    }
    summary->hidden += read_varint(&reader);
    summary->digest += read_u64(&reader);
    while (reader_left(&reader) > 0) {
        uint8_t tag = read_u8(&reader);
        size_t size = tag % 8u + 1;
        if (read_take(&reader, size) == NULL || tag / 8 > TREE_MARKS) {
            return false;
        }
        /* The digest precedes the marks, so the eight bytes that end with this mark are all inside the pointer. */
        uint64_t word;
        memcpy(&word, bytes.data + reader.position - sizeof(word), sizeof(word));
        word = le64toh(word) >> (64 - 8 * size);
        if (tag / 8 < TREE_MARKS) {
            raise_mark(&summary->marks[tag / 8], word);
        } else {
            summary->flagged += word;
        }
    }
    return !reader.failed;
}

bool pointer_decode(struct view bytes, bool is_measured, struct pointer *ret_pointer) {
    ret_pointer->id = pointer_id(bytes);
    ret_pointer->version = pointer_version(bytes);
    summary_clear(&ret_pointer->summary);
    return pointer_accumulate(bytes, is_measured, &ret_pointer->summary);
}

bool pointer_count_unflagged(struct view bytes, uint64_t *ret_count) {
    struct pointer pointer;
    bool is_valid = pointer_decode(bytes, true, &pointer) && pointer.summary.flagged <= pointer.summary.count;
    *ret_count = pointer.summary.count - pointer.summary.flagged;
    return is_valid;
}

/* Writes eight bytes, but keeps only the first `size`. */
static uint8_t *store_word(uint8_t *to, uint64_t value, size_t size) {
    value = htole64(value);
    memcpy(to, &value, sizeof(value));
    return to + size;
}

static inline uint8_t *store_mark(uint8_t *to, size_t index, uint64_t mark) {
    if (mark == 0) {
        return to;
    }
    size_t size = 8 - (size_t)__builtin_clzll(mark) / 8;
    *to = (uint8_t)(index * 8 + size - 1);
    return store_word(to + 1, mark, size);
}

struct view pointer_encode(const struct pointer *pointer, bool is_measured, uint8_t buffer[POINTER_BYTES_MAX]) {
    const struct tree_summary *summary = &pointer->summary;
    uint8_t *to = store_word(buffer, pointer->version, NODE_VERSION_BYTES);
    to = varint_store(varint_store(to, pointer->id.value), summary->count);
    if (is_measured) {
        to = store_word(varint_store(to, summary->hidden), summary->digest, 8);
        for (size_t i = 0; i < TREE_MARKS; i++) {
            to = store_mark(to, i, summary->marks[i]);
        }
        to = store_mark(to, TREE_MARKS, summary->flagged);
    }
    return view_of(buffer, (size_t)(to - buffer));
}

void summary_accumulate(struct tree_summary *summary, const struct tree_summary *added) {
    summary->count += added->count;
    summary->hidden += added->hidden;
    summary->flagged += added->flagged;
    summary->digest += added->digest;
    for (size_t i = 0; i < TREE_MARKS; i++) {
        raise_mark(&summary->marks[i], added->marks[i]);
    }
}

void summary_deduct(struct tree_summary *summary, const struct tree_summary *removed) {
    summary->count -= removed->count;
    summary->hidden -= removed->hidden;
    summary->flagged -= removed->flagged;
    summary->digest -= removed->digest;
}
