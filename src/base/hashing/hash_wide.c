/* Compiled for processors with AVX2, where there are such (CMakeLists.txt). */
#include "base/hashing/hash_wide.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

uint64_t hash64_wide(struct view bytes, uint64_t seed) {
    return XXH3_64bits_withSeed(bytes.data, bytes.size, seed);
}

struct digest hash128_wide(struct view bytes) {
    XXH128_hash_t hash = XXH3_128bits(bytes.data, bytes.size);
    return (struct digest){hash.low64, hash.high64};
}
