/* How full the disk with a node's data is. */
#ifndef GRAMME_SERVER_HEALTH_DISK_USE_H
#define GRAMME_SERVER_HEALTH_DISK_USE_H

#include "base/load/disk_space.h"

#include <stdint.h>

struct disk_use {
    uint64_t total_bytes; /* without the blocks that are reserved for root; 0 if unknown */
    uint64_t free_bytes;
    uint64_t data_bytes; /* of the node's database, including its write-ahead log */
};

/* May wait for the disk. */
struct disk_use disk_use_measure(const char *data_folder);
/* Rounded up, as in df. */
uint32_t disk_use_percent(struct disk_use use);
bool disk_use_is_nearly_full(struct disk_use use, enum space_level level);

#endif
