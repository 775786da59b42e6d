/* The memory of this process, and what it may have. */
#ifndef GRAMME_SERVER_MEMORY_H
#define GRAMME_SERVER_MEMORY_H

#include <stdint.h>

uint64_t memory_resident_bytes(void);
/* As the allocator counts, where it tells. */
uint64_t memory_allocated_bytes(uint64_t otherwise);
/* The most that memory_allocated_bytes() has returned. */
uint64_t memory_peak_bytes(void);
bool memory_is_jemalloc(void);
/* Counters of the bytes that the calling thread has allocated and freed. They stay 0 without jemalloc. */
void memory_thread_counters(const uint64_t **ret_allocated, const uint64_t **ret_freed);
/* Gives back to the system what the allocator keeps for later. */
void memory_give_back(void);
/* Of the machine, or of the control group if that has less: where `memory-limit` is not said, three quarters of it. */
uint64_t memory_of_machine(void);
/* Both are 0 if the kernel does not report them. */
void memory_available(uint64_t *ret_total, uint64_t *ret_available);

#endif
