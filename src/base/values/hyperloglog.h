/* HyperLogLog: how many different elements were seen, within about 0.8 %, in 12 KiB whatever their number. Each element
 * is hashed; some bits of the hash choose a register, which keeps the longest run of zeros that the others ended with.
 * So to add twice changes nothing, and to merge is to take the greater registers, in any order.
 *
 * As a string it is what Redis makes of one, so that either reads the other's:
 *
 *      "HYLL"   u8 how the registers lie   3 zeros   u64 the last count, with the highest bit: out of date   registers
 *
 * dense (0) in 6 bits each, the lowest first, or sparse (1) in runs of equal ones. Both are read; dense is written, and
 * no count, so that equal registers make equal strings.
 *
 * Sources: Flajolet, Fusy, Gandouet, Meunier: HyperLogLog, the analysis of a near-optimal cardinality estimation
 * algorithm; for the count, Ertl: New cardinality estimation algorithms for HyperLogLog sketches, section 4. */
#ifndef GRAMME_BASE_VALUES_HYPERLOGLOG_H
#define GRAMME_BASE_VALUES_HYPERLOGLOG_H

#include "base/view.h"

enum {
    HYPERLOGLOG_REGISTERS = 1 << 14,
    HYPERLOGLOG_HEAD_BYTES = 16,
    HYPERLOGLOG_BYTES = HYPERLOGLOG_HEAD_BYTES + HYPERLOGLOG_REGISTERS * 6 / 8, /* of the string that is written */
};

/* All zeros: nothing was seen. */
struct hyperloglog {
    uint8_t registers[HYPERLOGLOG_REGISTERS];
};

enum hyperloglog_reading {
    HYPERLOGLOG_READ,
    HYPERLOGLOG_OTHER,  /* a string of another kind */
    HYPERLOGLOG_BROKEN, /* it begins as one, and its registers are damaged */
};

/* A first look: whether the bytes begin as one. */
bool hyperloglog_is(struct view bytes);
/* `ret` is undefined unless it could be read. */
enum hyperloglog_reading hyperloglog_read(struct view bytes, struct hyperloglog *ret);
void hyperloglog_write(const struct hyperloglog *log, uint8_t to[HYPERLOGLOG_BYTES]);

/* True when a register changed: so the element is new. False says little. */
bool hyperloglog_add(struct hyperloglog *log, struct view element);
void hyperloglog_merge(struct hyperloglog *log, const struct hyperloglog *other);
uint64_t hyperloglog_count(const struct hyperloglog *log);

#endif
