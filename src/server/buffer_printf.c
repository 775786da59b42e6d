#include "server/buffer_printf.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

void buffer_printf(struct buffer *text, const char *format, ...) {
    char *formatted;
    va_list arguments;
    va_start(arguments, format);
    const int size = vasprintf(&formatted, format, arguments);
    va_end(arguments);
    ENSURE(size >= 0);
    buffer_append(text, formatted, (size_t)size);
    free(formatted);
}
