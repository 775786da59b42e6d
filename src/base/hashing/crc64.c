#include "base/hashing/crc64.h"

#include <endian.h>

enum { BYTE_VALUES = 256, SLICES = 8, LONG_BYTES = 4096 };

/* 0xad93d23594c935a9, its bits in the other order. */
static const uint64_t polynomial = UINT64_C(0x95ac9329ac4bc9b5);

static uint64_t shift(uint64_t crc, int bits) {
    for (int bit = 0; bit < bits; bit++) {
        crc = crc >> 1 ^ (polynomial & (0 - (crc & 1)));
    }
    return crc;
}

/* What four bits at the end of the checksum make of it. */
static uint64_t crc_short(uint64_t crc, struct view bytes) {
    uint64_t table[16];
    for (unsigned i = 0; i < 16; i++) {
        table[i] = shift(i, 4);
    }
    for (size_t i = 0; i < bytes.size; i++) {
        crc ^= bytes.data[i];
        crc = crc >> 4 ^ table[crc & 15];
        crc = crc >> 4 ^ table[crc & 15];
    }
    return crc;
}

/* Eight bytes at a time: the tables take some microseconds to make, and a value may have megabytes. */
static uint64_t crc_long(uint64_t crc, struct view bytes) {
    uint64_t table[SLICES][BYTE_VALUES];
    for (unsigned i = 0; i < BYTE_VALUES; i++) {
        table[0][i] = shift(i, 8);
    }
    for (unsigned slice = 1; slice < SLICES; slice++) {
        for (unsigned i = 0; i < BYTE_VALUES; i++) {
            table[slice][i] = table[slice - 1][i] >> 8 ^ table[0][table[slice - 1][i] & 0xff];
        }
    }
    for (size_t at = 0; at < bytes.size; at += SLICES) {
        uint64_t word;
        memcpy(&word, bytes.data + at, sizeof(word));
        word = le64toh(word) ^ crc;
        crc = 0;
        for (unsigned slice = 0; slice < SLICES; slice++) {
            crc ^= table[SLICES - 1 - slice][word >> 8 * slice & 0xff];
        }
    }
    return crc;
}

uint64_t crc64(uint64_t crc, struct view bytes) {
    size_t whole = bytes.size < LONG_BYTES ? 0 : bytes.size - bytes.size % SLICES;
    crc = whole == 0 ? crc : crc_long(crc, view_slice(bytes, 0, whole));
    return crc_short(crc, view_slice(bytes, whole, bytes.size - whole));
}
