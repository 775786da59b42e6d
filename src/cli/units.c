#include "cli/units.h"

#include <inttypes.h>
#include <stdio.h>

struct unit_text units_of_bytes(uint64_t bytes) {
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
    struct unit_text size;
    size_t unit = 0;
    uint64_t tenths = bytes * 10;
    while (tenths >= 10240 && unit + 1 < sizeof(units) / sizeof(units[0])) {
        tenths /= 1024;
        unit++;
    }
    (void)snprintf(size.text, sizeof(size.text), "%" PRIu64 ".%" PRIu64 " %s", tenths / 10, tenths % 10, units[unit]);
    return size;
}

struct unit_text units_of_ms(uint64_t ms) {
    struct unit_text time;
    uint64_t minutes = ms / 60000;
    if (ms < 1000) {
        (void)snprintf(time.text, sizeof(time.text), "%" PRIu64 " ms", ms);
    } else if (minutes < 10) {
        (void)snprintf(time.text, sizeof(time.text), "%" PRIu64 ".%" PRIu64 " s", ms / 1000, ms % 1000 / 100);
    } else {
        (void)snprintf(time.text, sizeof(time.text), "%" PRIu64 " h %" PRIu64 " min", minutes / 60, minutes % 60);
    }
    return time;
}
