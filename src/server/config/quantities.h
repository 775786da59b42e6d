/* The sizes in a configuration file. */
#ifndef GRAMME_SERVER_CONFIG_QUANTITIES_H
#define GRAMME_SERVER_CONFIG_QUANTITIES_H

#include "base/text/units.h"

#define SIZE_BYTES_MAX (UINT64_C(1) << 42)
enum { SIZE_TEXT_BYTES = 24 };

/* Formats a size in the largest of kb, mb and gb that divides it, such as "256mb". */
void size_to_text(uint64_t bytes, char ret_text[SIZE_TEXT_BYTES]);

#endif
