/* Numbers with units, as people write them: in any case, with or without a blank between. */
#ifndef GRAMME_BASE_TEXT_UNITS_H
#define GRAMME_BASE_TEXT_UNITS_H

#include "base/view.h"

/* Bytes, alone or with b, k, m, g or t. The forms kb, Ki and KiB all mean 1024 bytes. */
bool size_from_text(struct view text, uint64_t *ret_bytes);

/* Microseconds in the units that a time may have. */
enum { UNIT_US = 1, UNIT_MS = 1000, UNIT_S = 1000 * 1000 };

/* In that unit, which is meant where none is told; false when it isn't a whole number of them. */
bool duration_from_text(struct view text, uint64_t unit_us, uint64_t *ret);

#endif
