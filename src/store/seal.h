/* How a record rests in a leaf: a format byte, XXH3-64 of the record seeded with its place, the record. The seed makes
 * a whole record that turned up under another key as wrong as a damaged one. */
#ifndef GRAMME_STORE_SEAL_H
#define GRAMME_STORE_SEAL_H

#include "base/hashing/hash.h"

#include <endian.h>

enum { SEAL_FORMAT = 1, SEAL_BYTES = 9 };

static inline void seal_write_header(uint8_t to[SEAL_BYTES], struct view record, uint64_t place) {
    uint64_t checksum = htole64(hash64(record, place));
    to[0] = SEAL_FORMAT;
    memcpy(to + 1, &checksum, sizeof(checksum));
}

/* `to` has room for SEAL_BYTES and the record. */
static inline void seal_write(uint8_t *to, struct view record, uint64_t place) {
    seal_write_header(to, record, place);
    view_store(to + SEAL_BYTES, record);
}

/* What was sealed here, and has not left memory since or was checked when it came back: it need not be checked again.
 * False, with *ret_record untouched, for bytes that nobody sealed. */
static inline bool seal_take_off(struct view sealed, struct view *ret_record) {
    if (sealed.size < SEAL_BYTES || sealed.data[0] != SEAL_FORMAT) {
        return false;
    }
    *ret_record = view_slice(sealed, SEAL_BYTES, sealed.size - SEAL_BYTES);
    return true;
}

/* False, with *ret_record untouched, when these are not the bytes that were sealed for this place. */
static inline bool seal_open(struct view sealed, uint64_t place, struct view *ret_record) {
    uint64_t checksum;
    struct view record;
    if (!seal_take_off(sealed, &record)) {
        return false;
    }
    memcpy(&checksum, sealed.data + 1, sizeof(checksum));
    if (le64toh(checksum) != hash64(record, place)) {
        return false;
    }
    *ret_record = record;
    return true;
}

#endif
