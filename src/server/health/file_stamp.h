/* Detects changes to a file without reading it. */
#ifndef GRAMME_SERVER_HEALTH_FILE_STAMP_H
#define GRAMME_SERVER_HEALTH_FILE_STAMP_H

#include "base/hashing/hash.h"

#include <sys/stat.h>

/* A hash that changes when the file is written, replaced or removed, or gets other permissions. It follows symbolic
 * links, because some tools replace a file by switching a link. */
static inline uint64_t file_stamp(const char *path, uint64_t seed) {
    struct stat about;
    if (stat(path, &about) != 0) {
        return seed;
    }
    const uint64_t marks[] = {about.st_ino,
                              (uint64_t)about.st_size,
                              (uint64_t)about.st_mtim.tv_sec,
                              (uint64_t)about.st_mtim.tv_nsec,
                              about.st_mode,
                              about.st_uid,
                              about.st_gid};
    return hash64(view_of(marks, sizeof(marks)), seed);
}

#endif
