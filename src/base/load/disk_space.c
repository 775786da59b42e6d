#include "base/load/disk_space.h"

static uint64_t smaller(uint64_t a, uint64_t b) {
    return a < b ? a : b;
}

static uint64_t base_reserve(const struct disk_space *space) {
    enum { DISK_PARTS = 20, BYTES_MAX = 64 * 1024 * 1024 };
    return smaller(space->total_bytes / DISK_PARTS, BYTES_MAX);
}

/* The level begins when less than this is free. The reserves grow with the data and not with the disk, so that a small
 * store can use the last gigabyte of a large shared disk. */
static uint64_t threshold(const struct disk_space *space, enum space_level level) {
    enum { DATA_PARTS = 20 };
    const uint64_t base = base_reserve(space);
    const uint64_t step = base / 2 + space->data_bytes / DATA_PARTS;
    return space->engine_bytes + base / 2 + step * (uint64_t)(SPACE_EXHAUSTED - level);
}

enum space_level disk_space_level(const struct disk_space *space) {
    if (space->total_bytes == 0) {
        return SPACE_AMPLE;
    }
    for (enum space_level level = SPACE_EXHAUSTED; level > SPACE_AMPLE; level--) {
        const uint64_t margin = level <= space->level ? base_reserve(space) / 4 : 0;
        if (space->free_bytes < threshold(space, level) + margin) {
            return level;
        }
    }
    return SPACE_AMPLE;
}

struct disk_space disk_space_after(struct disk_space space, uint64_t bytes) {
    space.free_bytes -= smaller(space.free_bytes, bytes);
    const enum space_level level = disk_space_level(&space);
    space.level = level > space.level ? level : space.level;
    return space;
}

uint64_t disk_space_until(const struct disk_space *space, enum space_level level) {
    if (space->level >= level) {
        return 0;
    }
    return space->total_bytes == 0 ? UINT64_MAX
                                   : space->free_bytes - smaller(space->free_bytes, threshold(space, level));
}

bool disk_space_takes_handoffs(const struct disk_space *space) {
    return space->free_bytes >= threshold(space, SPACE_EXHAUSTED) / 2;
}

uint64_t disk_space_for_deletions(const struct disk_space *space) {
    return space->level < SPACE_FULL || space->total_bytes == 0
               ? UINT64_MAX
               : space->free_bytes - smaller(space->free_bytes, space->minimum_bytes);
}
