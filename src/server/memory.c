#include "server/memory.h"

#include "server/control_group.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdio.h>
#include <unistd.h>

/* jemalloc's, where it is linked: sanitizers bring allocators of their own. */
extern int mallctl(const char *name, void *old, size_t *old_size, void *new, size_t new_size) __attribute__((weak));

/* Read by jemalloc as it starts. By itself it gives memory of 8 MiB and more back to the system at once, and has it
 * mapped and zeroed again for the next large value: of what a SET of 12 MB costs that was two thirds. */
extern const char *malloc_conf;
const char *malloc_conf = "oversize_threshold:0";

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

static const uint64_t *thread_counter(const char *name) {
    static const uint64_t zero;
    uint64_t *counter;
    size_t size = sizeof(counter);
    return mallctl != NULL && mallctl(name, &counter, &size, NULL, 0) == 0 ? counter : &zero;
}

void memory_thread_counters(const uint64_t **ret_allocated, const uint64_t **ret_freed) {
    *ret_allocated = thread_counter("thread.allocatedp");
    *ret_freed = thread_counter("thread.deallocatedp");
}

void memory_give_back(void) {
    if (mallctl != NULL) {
        (void)mallctl("arena.4096.purge", NULL, NULL, NULL, 0); /* 4096: all arenas */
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
