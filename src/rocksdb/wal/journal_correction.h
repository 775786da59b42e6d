/* Corrects single flipped bits in a WAL segment, by searching for the bit that makes a frame's checksum right again.
 * That is worth a second of a start, because a frame that is lost puts every partition in doubt. The search tries fewer
 * than 2^30 candidates against a checksum of 64 bits, so it practically never accepts a wrong one. */
#ifndef GRAMME_ROCKSDB_WAL_JOURNAL_CORRECTION_H
#define GRAMME_ROCKSDB_WAL_JOURNAL_CORRECTION_H

#include "base/view.h"

/* Stops at the first frame that it cannot correct, or when it has hashed `budget_bytes` in its searches. Returns the
 * number of bits that it has changed. */
uint32_t journal_correct_bits(uint8_t *segment, size_t size, uint64_t seed, uint64_t budget_bytes);

#endif
