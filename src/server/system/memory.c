#include "server/system/memory.h"

#include "server/system/control_group.h"

#include <jemalloc/jemalloc.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

/* Sanitizers bring allocators of their own, so jemalloc is not always linked. */
#pragma weak mallctl

/* Read by jemalloc as it starts. Blocks of that size and more come from one arena, which all threads share. */
const char *malloc_conf = "oversize_threshold:4194304";
enum { LARGE_BLOCK_BYTES = 4194304 };

/* A number that a file of the kernel begins with; 0: there is none. */
static uint64_t number_of_file(const char *path, const char *format) {
    unsigned long long number = 0;
    FILE *file = fopen(path, "re");
    if (file != NULL) {
        if (fscanf(file, format, &number) != 1) {
            number = 0;
        }
        (void)fclose(file);
    }
    return number;
}

uint64_t memory_resident_bytes(void) {
    return number_of_file("/proc/self/statm", "%*u %llu") * (uint64_t)sysconf(_SC_PAGESIZE);
}

bool memory_is_jemalloc(void) {
    return mallctl != NULL;
}

static uint64_t read_allocated_bytes(uint64_t otherwise) {
    if (mallctl == NULL) {
        return otherwise;
    }
    uint64_t epoch = 1;
    size_t size = sizeof(epoch);
    size_t allocated = 0;
    size_t allocated_size = sizeof(allocated);
    (void)mallctl("epoch", &epoch, &size, &epoch, size); /* its numbers are those of the last epoch */
    return mallctl("stats.allocated", &allocated, &allocated_size, NULL, 0) == 0 ? allocated : otherwise;
}

static _Atomic uint64_t peak_bytes;

uint64_t memory_allocated_bytes(uint64_t otherwise) {
    const uint64_t bytes = read_allocated_bytes(otherwise);
    uint64_t peak = atomic_load(&peak_bytes);
    while (bytes > peak && !atomic_compare_exchange_weak(&peak_bytes, &peak, bytes)) {
    }
    return bytes;
}

uint64_t memory_peak_bytes(void) {
    return atomic_load(&peak_bytes);
}

const uint64_t *memory_thread_allocated_bytes(void) {
    static const uint64_t zero;
    uint64_t *counter;
    size_t size = sizeof(counter);
    return mallctl != NULL && mallctl("thread.allocatedp", &counter, &size, NULL, 0) == 0 ? counter : &zero;
}

void memory_give_back(void) {
    if (mallctl != NULL) {
        (void)mallctl("arena.4096.purge", NULL, NULL, NULL, 0); /* 4096: all arenas */
    }
}

static bool control_arena(unsigned arena, const char *option, void *old, void *new, size_t size) {
    char name[64];
    size_t old_size = size;
    (void)snprintf(name, sizeof(name), "arena.%u.%s", arena, option);
    return mallctl(name, old, old != NULL ? &old_size : NULL, new, new != NULL ? size : 0) == 0;
}

static extent_hooks_t large_block_hooks;
static extent_alloc_t *map_extent;

static void *map_huge_pages(extent_hooks_t *hooks, void *address, size_t size, size_t alignment, bool *zero,
                            bool *commit, unsigned arena) {
    void *extent = map_extent(hooks, address, size, alignment, zero, commit, arena);
    if (extent != NULL && size >= LARGE_BLOCK_BYTES) {
        (void)madvise(extent, size, MADV_HUGEPAGE); /* it fails if the kernel has no huge pages */
    }
    return extent;
}

/* Page faults are most of what a large value costs. By default that arena gives every freed block back at once. It
 * exists from its first block on, and its number follows those of the threads' arenas. */
void memory_prepare_large_blocks(void) {
    unsigned arena = 0;
    size_t size = sizeof(arena);
    extent_hooks_t *hooks = NULL;
    ssize_t decay_ms = 10000;
    if (mallctl == NULL || mallctl("opt.narenas", &arena, &size, NULL, 0) != 0) {
        return;
    }
    void *volatile first = malloc(LARGE_BLOCK_BYTES);
    free(first);
    (void)control_arena(arena, "dirty_decay_ms", NULL, &decay_ms, sizeof(decay_ms));
    if (map_extent == NULL && control_arena(arena, "extent_hooks", (void *)&hooks, NULL, sizeof(extent_hooks_t *))) {
        large_block_hooks = *hooks;
        map_extent = hooks->alloc;
        large_block_hooks.alloc = map_huge_pages;
        hooks = &large_block_hooks;
        (void)control_arena(arena, "extent_hooks", NULL, (void *)&hooks, sizeof(extent_hooks_t *));
    }
}

void memory_give_back_blocks_of(size_t bytes) {
    unsigned count = 0;
    size_t size = sizeof(count);
    if (mallctl == NULL || mallctl("arenas.narenas", &count, &size, NULL, 0) != 0) {
        return;
    }
    for (unsigned arena = 0; arena < count; arena++) {
        (void)control_arena(arena, "oversize_threshold", NULL, &bytes, sizeof(bytes));
    }
}

uint64_t memory_of_machine(void) {
    uint64_t machine = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    uint64_t group = control_group_memory_bytes("");
    return group < machine ? group : machine;
}

void memory_available(uint64_t *ret_total, uint64_t *ret_available) {
    *ret_available = number_of_file("/proc/meminfo", "MemTotal: %*u kB MemFree: %*u kB MemAvailable: %llu") * 1024;
    *ret_total = *ret_available == 0 ? 0 : (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
}
