/* LZF, in which Redis compresses long strings of its dumps (Lehmann's liblzf): only reading it. */
#ifndef GRAMME_BASE_COMPRESSION_LZF_H
#define GRAMME_BASE_COMPRESSION_LZF_H

#include "base/view.h"

/* No byte of input gives more: who is told a greater size need not look for room. */
enum { LZF_GROWTH_MOST = 264 };

/* False unless the input is whole and gives `size` bytes exactly. `to` may hold anything then. */
bool lzf_unpack(struct view packed, uint8_t *to, size_t size);

#endif
