/* The space on a node's disk, and who may still use it.
 *
 * Freeing space takes space: a purge needs equal replicas, a move needs their last writes, and a compaction writes
 * before it deletes. As the disk fills, its users therefore stop one after another, and each leaves a reserve for those
 * that come after it:
 *
 *     |--------- used ---------|---- anything ----|-- clients --|-- repair --|-- deletions, compactions --|
 *                                     AMPLE             LOW          FULL              EXHAUSTED
 *
 * The server and the simulator both decide the level here. */
#ifndef GRAMME_BASE_LOAD_DISK_SPACE_H
#define GRAMME_BASE_LOAD_DISK_SPACE_H

#include <stdint.h>

enum space_level {
    SPACE_AMPLE,
    SPACE_LOW,       /* copies, such as backups and index backfills, yield to clients */
    SPACE_FULL,      /* clients may only delete; replicas still take each other's data */
    SPACE_EXHAUSTED, /* only what frees space may use any */
};

struct disk_space {
    uint64_t total_bytes; /* 0 if the node has no disk, or has not measured it */
    uint64_t free_bytes;
    uint64_t data_bytes;    /* the store's files, including their garbage */
    uint64_t garbage_bytes; /* an estimate of what compactions would free now */
    uint64_t engine_bytes;  /* the free space that the engine needs to flush its memtables and to compact */
    uint64_t minimum_bytes; /* the part of that without which it can free nothing: one flush, and one rewritten file */
    enum space_level level;
};

/* The level for these figures. `space->level` is the previous level, which ends only once there is a margin. */
enum space_level disk_space_level(const struct disk_space *space);
/* The figures once that many more bytes are written. The level does not fall. */
struct disk_space disk_space_after(struct disk_space space, uint64_t bytes);
/* How much more the store can take before it reaches `level`; UINT64_MAX without a disk. */
uint64_t disk_space_until(const struct disk_space *space, enum space_level level);
/* A handoff lets its sender delete, so it may use half of the last reserve. */
bool disk_space_takes_handoffs(const struct disk_space *space);
/* How much a full disk has for what deletions must keep; UINT64_MAX if it is not full, or has not been measured. */
uint64_t disk_space_for_deletions(const struct disk_space *space);

#endif
