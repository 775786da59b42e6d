#include "rocksdb/crc32c.h"

#include <endian.h>
#include <pthread.h>

/* For eight bytes in each step ("slicing by 8", Kounavis and Berry). */
static uint32_t table[8][256];

static void fill_table(void) {
    for (uint32_t byte = 0; byte < 256; byte++) {
        uint32_t rest = byte;
        for (int bit = 0; bit < 8; bit++) {
            rest = (rest & 1) != 0 ? rest >> 1 ^ UINT32_C(0x82f63b78) : rest >> 1;
        }
        table[0][byte] = rest;
    }
    for (uint32_t byte = 0; byte < 256; byte++) {
        for (int after = 1; after < 8; after++) {
            uint32_t before = table[after - 1][byte];
            table[after][byte] = before >> 8 ^ table[0][before & 0xff];
        }
    }
}

uint32_t crc32c_extend(uint32_t crc, struct view bytes) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, fill_table);
    uint32_t rest = ~crc;
    size_t at = 0;
    for (; at + 8 <= bytes.size; at += 8) {
        uint64_t next;
        memcpy(&next, bytes.data + at, sizeof(next));
        next = le64toh(next) ^ rest;
        rest = 0;
        for (int byte = 0; byte < 8; byte++) {
            rest ^= table[7 - byte][next >> (8 * byte) & 0xff];
        }
    }
    for (; at < bytes.size; at++) {
        rest = rest >> 8 ^ table[0][(rest ^ bytes.data[at]) & 0xff];
    }
    return ~rest;
}

uint32_t crc32c_masked(uint32_t crc) {
    return (crc >> 15 | crc << 17) + UINT32_C(0xa282ead8);
}
