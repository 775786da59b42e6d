/* The checksum at the end of what Redis' DUMP gives: CRC-64 with Jones' polynomial, reflected, begun with 0. */
#ifndef GRAMME_BASE_HASHING_CRC64_H
#define GRAMME_BASE_HASHING_CRC64_H

#include "base/view.h"

/* `crc` is the checksum of the preceding bytes, or 0 at the start. */
uint64_t crc64(uint64_t crc, struct view bytes);

#endif
