#include "server/system/control_group.h"

#include "base/numbers.h"

#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NO_LIMIT UINT64_MAX

enum { NUMBERS_TEXT_SIZE = 64, DECIMAL = 10 };

/* Reads the limit that the folder of one group sets. */
typedef uint64_t limit_reader(const char *folder);

/* The nth number on a file's first line. 0 when the file is missing or says "max" or -1, which mean no limit. */
static uint64_t read_number(const char *folder, const char *name, unsigned nth) {
    char path[PATH_MAX];
    char text[NUMBERS_TEXT_SIZE];
    FILE *file = snprintf(path, sizeof(path), "%s/%s", folder, name) < PATH_MAX ? fopen(path, "re") : NULL;
    if (file == NULL) {
        return 0;
    }
    char *at = fgets(text, sizeof(text), file);
    (void)fclose(file);
    long long number = 0;
    for (unsigned i = 0; at != NULL && i <= nth; i++) {
        number = strtoll(at, &at, DECIMAL);
    }
    return number > 0 ? (uint64_t)number : 0;
}

static uint64_t read_processors(const char *folder) {
    uint64_t quota_us = read_number(folder, "cpu.max", 0);
    uint64_t period_us = read_number(folder, "cpu.max", 1);
    if (quota_us == 0) {
        quota_us = read_number(folder, "cpu.cfs_quota_us", 0);
        period_us = read_number(folder, "cpu.cfs_period_us", 0);
    }
    return quota_us == 0 || period_us == 0 ? NO_LIMIT : (quota_us + period_us - 1) / period_us;
}

/* Above memory.high the kernel does not kill a process, but throttles it until it misses every deadline. */
static uint64_t read_memory_bytes(const char *folder) {
    static const char *const names[] = {"memory.max", "memory.high", "memory.limit_in_bytes"};
    uint64_t limit = NO_LIMIT;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        uint64_t bytes = read_number(folder, names[i], 0);
        limit = bytes != 0 ? min_u64(limit, bytes) : limit;
    }
    return limit;
}

/* Walks from the group up to the mount point. A container often has its own group mounted there, and then the folders
 * below do not exist. `controller` is empty for cgroup v2. */
static uint64_t tightest_limit(const char *root, const char *controller, char *group, limit_reader *read_limit) {
    uint64_t limit = NO_LIMIT;
    for (char *end = group + strlen(group); end != NULL; end = strrchr(group, '/')) {
        char folder[PATH_MAX];
        *end = '\0';
        if (snprintf(folder, sizeof(folder), "%s/sys/fs/cgroup/%s%s", root, controller, group) < PATH_MAX) {
            limit = min_u64(limit, read_limit(folder));
        }
    }
    return limit;
}

static bool lists_controller(char *list, const char *controller) {
    while (list != NULL) {
        if (strcmp(strsep(&list, ","), controller) == 0) {
            return true;
        }
    }
    return false;
}

/* Each line of /proc/self/cgroup is "id:controller,controller:/group". The line for cgroup v2 lists no controller. */
static uint64_t find_limit(const char *root, const char *controller, limit_reader *read_limit) {
    char line[PATH_MAX];
    uint64_t limit = NO_LIMIT;
    (void)snprintf(line, sizeof(line), "%s/proc/self/cgroup", root);
    FILE *file = fopen(line, "re");
    if (file == NULL) {
        return limit;
    }
    while (fgets(line, sizeof(line), file) != NULL) {
        char *rest = line;
        (void)strsep(&rest, ":");
        char *controllers = strsep(&rest, ":");
        char *group = strsep(&rest, "\n");
        if (group != NULL && controllers[0] == '\0') {
            limit = min_u64(limit, tightest_limit(root, "", group, read_limit));
        } else if (group != NULL && lists_controller(controllers, controller)) {
            limit = min_u64(limit, tightest_limit(root, controller, group, read_limit));
        }
    }
    (void)fclose(file);
    return limit;
}

uint64_t control_group_processors(const char *root) {
    return find_limit(root, "cpu", read_processors);
}

uint64_t control_group_memory_bytes(const char *root) {
    return find_limit(root, "memory", read_memory_bytes);
}

uint32_t usable_processors(void) {
    cpu_set_t allowed;
    /* The call fails on a machine with more processors than a cpu_set_t holds. */
    long count =
        sched_getaffinity(0, sizeof(allowed), &allowed) == 0 ? CPU_COUNT(&allowed) : sysconf(_SC_NPROCESSORS_ONLN);
    return (uint32_t)min_u64(count < 1 ? 1 : (uint64_t)count, control_group_processors(""));
}
