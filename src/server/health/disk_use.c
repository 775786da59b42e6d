#include "server/health/disk_use.h"

#include <fts.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

enum { NEARLY_FULL_PERCENT = 85, STAT_BLOCK_BYTES = 512 };

static uint64_t database_bytes(const char *data_folder) {
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/db", data_folder);
    FTS *walk = fts_open((char *[]){path, NULL}, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    if (walk == NULL) {
        return 0;
    }
    uint64_t bytes = 0;
    for (const FTSENT *entry = fts_read(walk); entry != NULL; entry = fts_read(walk)) {
        bytes += entry->fts_info == FTS_F ? (uint64_t)entry->fts_statp->st_blocks * STAT_BLOCK_BYTES : 0;
    }
    (void)fts_close(walk);
    return bytes;
}

struct disk_use disk_use_measure(const char *data_folder) {
    struct statvfs disk;
    if (statvfs(data_folder, &disk) != 0) {
        return (struct disk_use){0};
    }
    uint64_t used_blocks = disk.f_blocks > disk.f_bfree ? disk.f_blocks - disk.f_bfree : 0;
    return (struct disk_use){
        .total_bytes = (used_blocks + disk.f_bavail) * disk.f_frsize,
        .free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize,
        .data_bytes = database_bytes(data_folder),
    };
}

uint32_t disk_use_percent(struct disk_use use) {
    return use.total_bytes == 0 ? 0 : 100 - (uint32_t)(100.0 * (double)use.free_bytes / (double)use.total_bytes);
}

/* The percentage alone would warn about a small database on a large shared disk that has ample room for it. It would
 * also come too late for a small disk, where the reserves can begin before that percentage. */
bool disk_use_is_nearly_full(struct disk_use use, enum space_level level) {
    const uint64_t ample_bytes = UINT64_C(2) << 30;
    if (level >= SPACE_LOW) {
        return true;
    }
    return disk_use_percent(use) > NEARLY_FULL_PERCENT &&
           (use.free_bytes < ample_bytes || use.free_bytes < use.data_bytes / 2);
}
