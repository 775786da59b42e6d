/* Formats text of any length into a buffer. It is not in base, because the pure layers may not use stdio. */
#ifndef GRAMME_SERVER_BUFFER_PRINTF_H
#define GRAMME_SERVER_BUFFER_PRINTF_H

#include "base/buffer.h"

__attribute__((format(printf, 2, 3))) void buffer_printf(struct buffer *text, const char *format, ...);

#endif
