#include "base/values/hyperloglog.h"

#include <endian.h>
#include <math.h>

enum {
    INDEX_BITS = 14,
    RANK_BITS = 64 - INDEX_BITS, /* of the hash, in which zeros are counted */
    RANK_MOST = RANK_BITS + 1,
    REGISTER_BITS = 6,
    LAYOUT_DENSE = 0,
    LAYOUT_SPARSE = 1,
    LAYOUT_PLACE = 4, /* in the string */
    COUNT_PLACE = 8,
};

static const struct view magic = {(const uint8_t *)"HYLL", 4};

/* ---- adding ---- */

/* MurmurHash64A, which is Austin Appleby's: with another hash, the same element would count twice in a log that both
 * Redis and Gramme added to. */
static uint64_t hash_element(struct view bytes) {
    const uint64_t factor = 0xc6a4a7935bd1e995;
    uint64_t hash = 0xadc83b19 ^ bytes.size * factor;
    for (size_t at = 0; at < bytes.size; at += sizeof(uint64_t)) {
        size_t left = bytes.size - at;
        uint64_t word = 0;
        memcpy(&word, bytes.data + at, left < sizeof(word) ? left : sizeof(word));
        word = le64toh(word);
        if (left >= sizeof(word)) {
            word *= factor;
            word = (word ^ word >> 47) * factor;
        }
        hash = (hash ^ word) * factor;
    }
    hash = (hash ^ hash >> 47) * factor;
    return hash ^ hash >> 47;
}

static bool raise_register(uint8_t *kept, uint8_t rank) {
    bool is_greater = rank > *kept;
    *kept = is_greater ? rank : *kept;
    return is_greater;
}

bool hyperloglog_add(struct hyperloglog *log, struct view element) {
    uint64_t hash = hash_element(element);
    uint64_t rest = hash >> INDEX_BITS | UINT64_C(1) << RANK_BITS; /* so there is an end to the zeros */
    return raise_register(&log->registers[hash % HYPERLOGLOG_REGISTERS], (uint8_t)(__builtin_ctzll(rest) + 1));
}

void hyperloglog_merge(struct hyperloglog *log, const struct hyperloglog *other) {
    for (size_t i = 0; i < HYPERLOGLOG_REGISTERS; i++) {
        (void)raise_register(&log->registers[i], other->registers[i]);
    }
}

/* ---- counting ---- */

/* Ertl's sigma: x + x^2 + 2 x^4 + 4 x^8 ..., what the share of empty registers tells. Of x < 1. */
static double sum_of_empty(double x) {
    double sum = x;
    double before = -1;
    for (double weight = 1; sum != before; weight *= 2) {
        before = sum;
        x *= x;
        sum += x * weight;
    }
    return sum;
}

/* Ertl's tau: the same of the registers that are full, where `x` is the share of those that are not. */
static double sum_of_full(double x) {
    if (x == 0 || x == 1) {
        return 0;
    }
    double sum = 1 - x;
    double before = -1;
    for (double weight = 0.5; sum != before; weight /= 2) {
        before = sum;
        x = sqrt(x);
        sum -= (1 - x) * (1 - x) * weight;
    }
    return sum / 3;
}

uint64_t hyperloglog_count(const struct hyperloglog *log) {
    const double all = HYPERLOGLOG_REGISTERS;
    const double bias = 0.72134752044448170368; /* 1 / (2 ln 2) */
    uint32_t registers_of[1 << REGISTER_BITS] = {0};
    for (size_t i = 0; i < HYPERLOGLOG_REGISTERS; i++) {
        registers_of[log->registers[i]]++;
    }
    if (registers_of[0] == HYPERLOGLOG_REGISTERS) {
        return 0;
    }
    double sum = all * sum_of_full((all - registers_of[RANK_MOST]) / all);
    for (int rank = RANK_BITS; rank > 0; rank--) {
        sum = (sum + registers_of[rank]) / 2;
    }
    sum += all * sum_of_empty(registers_of[0] / all);
    double count = bias * all * all / sum;
    return count < (double)INT64_MAX ? (uint64_t)(count + 0.5) : INT64_MAX; /* no elements do that, but any SET can */
}

/* ---- as a string ---- */

/* Four registers are three bytes. */
static void read_dense(const uint8_t *from, struct hyperloglog *ret) {
    for (size_t i = 0; i < HYPERLOGLOG_REGISTERS; i += 4, from += 3) {
        uint32_t four = from[0] | (uint32_t)from[1] << 8 | (uint32_t)from[2] << 16;
        for (size_t j = 0; j < 4; j++) {
            ret->registers[i + j] = four >> (REGISTER_BITS * j) & ((1 << REGISTER_BITS) - 1);
        }
    }
}

/* Runs: 00nnnnnn and 01nnnnnn nnnnnnnn are n + 1 empty registers, 1vvvvvnn are n + 1 of v + 1. */
static bool read_sparse(struct view runs, struct hyperloglog *ret) {
    size_t filled = 0;
    for (size_t i = 0; i < runs.size; i++) {
        uint8_t first = runs.data[i];
        bool has_value = (first & 0x80) != 0;
        bool is_long = (first & 0xc0) == 0x40;
        if (is_long && i + 1 == runs.size) {
            return false;
        }
        size_t count = has_value ? first & 3U : first & 0x3fU;
        count = 1 + (is_long ? count << 8 | runs.data[++i] : count);
        if (count > HYPERLOGLOG_REGISTERS - filled) {
            return false;
        }
        memset(ret->registers + filled, has_value ? (first >> 2 & 0x1f) + 1 : 0, count);
        filled += count;
    }
    return filled == HYPERLOGLOG_REGISTERS;
}

bool hyperloglog_is(struct view bytes) {
    return bytes.size >= HYPERLOGLOG_HEAD_BYTES && view_starts_with(bytes, magic) &&
           bytes.data[LAYOUT_PLACE] <= LAYOUT_SPARSE;
}

enum hyperloglog_reading hyperloglog_read(struct view bytes, struct hyperloglog *ret) {
    if (!hyperloglog_is(bytes)) {
        return HYPERLOGLOG_OTHER;
    }
    struct view registers = view_slice(bytes, HYPERLOGLOG_HEAD_BYTES, bytes.size - HYPERLOGLOG_HEAD_BYTES);
    if (bytes.data[LAYOUT_PLACE] == LAYOUT_SPARSE) {
        return read_sparse(registers, ret) ? HYPERLOGLOG_READ : HYPERLOGLOG_BROKEN;
    }
    if (bytes.size != HYPERLOGLOG_BYTES) {
        return HYPERLOGLOG_OTHER;
    }
    read_dense(registers.data, ret);
    return HYPERLOGLOG_READ;
}

void hyperloglog_write(const struct hyperloglog *log, uint8_t to[HYPERLOGLOG_BYTES]) {
    memset(to, 0, HYPERLOGLOG_HEAD_BYTES);
    memcpy(to, magic.data, magic.size);
    to[LAYOUT_PLACE] = LAYOUT_DENSE;
    to[COUNT_PLACE + 7] = 0x80;
    to += HYPERLOGLOG_HEAD_BYTES;
    for (size_t i = 0; i < HYPERLOGLOG_REGISTERS; i += 4, to += 3) {
        uint32_t four = 0;
        for (size_t j = 0; j < 4; j++) {
            four |= (uint32_t)log->registers[i + j] << (REGISTER_BITS * j);
        }
        to[0] = (uint8_t)four;
        to[1] = (uint8_t)(four >> 8);
        to[2] = (uint8_t)(four >> 16);
    }
}
