#include "server/config/quantities.h"

#include <stdio.h>

void size_to_text(uint64_t bytes, char ret_text[SIZE_TEXT_BYTES]) {
    static const char *const suffixes[] = {"", "kb", "mb", "gb"};
    size_t unit = 0;
    while (unit + 1 < sizeof(suffixes) / sizeof(suffixes[0]) && bytes != 0 && bytes % 1024 == 0) {
        bytes /= 1024;
        unit++;
    }
    snprintf(ret_text, SIZE_TEXT_BYTES, "%llu%s", (unsigned long long)bytes, suffixes[unit]);
}
