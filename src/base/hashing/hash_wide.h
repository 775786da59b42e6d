/* The same hashes of long byte strings by the wide registers of newer processors, in half the instructions. */
#ifndef GRAMME_BASE_HASHING_HASH_WIDE_H
#define GRAMME_BASE_HASHING_HASH_WIDE_H

#include "base/hashing/hash.h"

/* Shorter ones take no wide registers. */
enum { HASH_WIDE_BYTES_LEAST = 241 };

/* This processor has them; hash64_wide() and hash128_wide() are for no other. */
static inline bool hash_can_be_wide(void) {
#ifdef __x86_64__
    return __builtin_cpu_supports("avx2");
#else
    return false;
#endif
}

uint64_t hash64_wide(struct view bytes, uint64_t seed);
struct digest hash128_wide(struct view bytes);

#endif
