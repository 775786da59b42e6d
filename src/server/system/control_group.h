/* The processors and memory that Linux lets this process use. A limit on the process's control group or on any of its
 * ancestors applies. Both cgroup v1 and cgroup v2 are read, at their usual mount points under /sys/fs/cgroup. */
#ifndef GRAMME_SERVER_SYSTEM_CONTROL_GROUP_H
#define GRAMME_SERVER_SYSTEM_CONTROL_GROUP_H

#include <stdint.h>

/* `root` is put before the paths under /proc and /sys; it is empty except in tests. UINT64_MAX means no limit. */

/* The CPU quota as a number of processors, rounded up. */
uint64_t control_group_processors(const char *root);
uint64_t control_group_memory_bytes(const char *root);

/* The processors in this process's affinity mask, or its CPU quota if that is smaller. At least 1. */
uint32_t usable_processors(void);

#endif
