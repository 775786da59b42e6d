/* Loads memory into the processor's cache before it is read, so that the misses of several lines overlap. */
#ifndef GRAMME_BASE_PREFETCH_H
#define GRAMME_BASE_PREFETCH_H

#include <stddef.h>
#include <stdint.h>

enum { CACHE_LINE_BYTES = 64 };

/* It never faults, whatever the address is. */
static inline void prefetch_bytes(const void *memory, size_t bytes) {
    const uintptr_t end = (uintptr_t)memory + bytes;
    for (uintptr_t line = (uintptr_t)memory & ~(uintptr_t)(CACHE_LINE_BYTES - 1); line < end;
         line += CACHE_LINE_BYTES) {
        __builtin_prefetch((const void *)line);
    }
}

#endif
