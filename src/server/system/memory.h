/* The memory of this process, and what it may have. */
#ifndef GRAMME_SERVER_SYSTEM_MEMORY_H
#define GRAMME_SERVER_SYSTEM_MEMORY_H

#include <stddef.h>
#include <stdint.h>

uint64_t memory_resident_bytes(void);
/* As the allocator counts, where it tells. */
uint64_t memory_allocated_bytes(uint64_t otherwise);
/* The most that memory_allocated_bytes() has returned. */
uint64_t memory_peak_bytes(void);
bool memory_is_jemalloc(void);
/* A counter of the bytes that the calling thread has allocated. It stays 0 without jemalloc. */
const uint64_t *memory_thread_allocated_bytes(void);
/* Gives back to the system what the allocator keeps for later. */
void memory_give_back(void);
/* Call it before other threads start. Blocks of several megabytes then use huge pages, and are kept for reuse. */
void memory_prepare_large_blocks(void);
/* From now on the allocator gives back each freed block of that size at once. It applies only to the arenas that exist,
 * and a new thread can add one. */
void memory_give_back_blocks_of(size_t bytes);
/* Of the machine, or of the control group if that has less: where `memory-limit` is not said, three quarters of it. */
uint64_t memory_of_machine(void);
/* Both are 0 if the kernel does not report them. */
void memory_available(uint64_t *ret_total, uint64_t *ret_available);

#endif
