/* HSCAN, SSCAN and ZSCAN. The element source defines the cursor and chooses each batch. */
#ifndef GRAMME_TYPES_SCAN_H
#define GRAMME_TYPES_SCAN_H

#include "types/type_call.h"

#define SCAN_NOVALUES_NEEDS_HASH "ERR NOVALUES option can only be used in HSCAN"

/* Runs a whole scan command. `write` writes `replies` replies for each element. */
void scan_reply(struct type_call *call, enum value_type kind, size_t replies,
                void (*write)(struct type_call *call, const struct item *item));

/* Parses a cursor. SCAN uses this too. */
bool scan_read_cursor(struct view text, uint64_t *ret);

#endif
