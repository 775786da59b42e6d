/* A generation: the records that one file of the journal holds, in memory and found by key. Its image is what the file
 * has, byte for byte, so nothing is kept twice. Newer records of a key hide older ones.
 *
 *      image      | head | frame: entry entry entry | frame: entry ...                      room |
 *                                  ^                          ^
 *      slots      | hash, offset | - | hash, offset | ...      found by a key's hash
 *                        |                ^
 *      buckets    | first slot |   chain  |                   all keys whose first two bytes are alike
 *
 * One thread at a time adds; any number look meanwhile and see a record or don't, never half of one. */
#ifndef GRAMME_ROCKSDB_WAL_GENERATION_H
#define GRAMME_ROCKSDB_WAL_GENERATION_H

#include "rocksdb/pace.h"
#include "store/leaf.h"

#include <stdatomic.h>

enum { GENERATION_BUCKETS = 4096, GENERATION_AHEAD = 8 };

struct generation {
    uint8_t *image;
    size_t capacity;
    size_t bytes; /* of the image that are in use; whoever adds knows it alone */
    uint32_t slot_count;
    uint32_t key_count;
    _Atomic uint64_t *slots;
    uint32_t *chains; /* of each slot: one more than the next slot in its bucket, 0 at the end */
    _Atomic uint32_t buckets[GENERATION_BUCKETS];
};

/* Room for so many bytes, and for so many keys at least. */
void generation_init(struct generation *generation, size_t capacity, uint32_t keys);
/* As many keys as a run of small records has in so many bytes. */
uint32_t generation_keys_in(size_t bytes);
/* The image will be filled at once, so huge pages save most of its page faults. */
void generation_expect_one_frame(struct generation *generation);
void generation_release(struct generation *generation);
/* Before it is released: most of its memory goes back piece by piece. What it held is gone. */
void generation_shed(struct generation *generation, struct pace *pace);
/* As it was in the beginning. */
void generation_empty(struct generation *generation);
/* What an image lies in: from the kernel, and back to it. What malloc() had to give it would keep for the next one. */
void *generation_map(size_t bytes);
void generation_unmap(void *memory, size_t bytes);

/* Another `bytes` with `records` in them fit. */
bool generation_has_room(const struct generation *generation, size_t bytes, uint32_t records);
/* What lies in [from, to) of the image are entries of a batch: they can be found from now on. False when they aren't:
 * those before the first that is none were taken. */
bool generation_add(struct generation *generation, size_t from, size_t to);

/* The entry lies in the image. A deletion is one too. */
bool generation_find(const struct generation *generation, enum leaf_family family, struct view key,
                     struct leaf_entry *ret_entry);

/* Prefetches the slot of an object or a hint with that hash. */
void generation_expect(const struct generation *generation, enum leaf_family family, uint64_t hash);

/* The newest entry of each key in [from, to), in no order; an empty `to` is the end. */
void generation_each(const struct generation *generation, enum leaf_family family, struct view from, struct view to,
                     void (*visit)(void *self, const struct leaf_entry *entry), void *self);

/* The first eight bytes of a key, as a number that sorts like them. */
uint64_t generation_key_prefix(struct view key);
/* The entries of a family, sorted by key: `ret_offsets` has room for key_count. Returns how many. Nobody adds
 * meanwhile. */
uint32_t generation_sort(const struct generation *generation, enum leaf_family family, struct pace *pace,
                         uint64_t *ret_offsets);
struct leaf_entry generation_entry(const struct generation *generation, uint64_t offset);
/* The entry there will be looked at soon. Sorted ones lie all over the image: who passes them asks for each so many
 * before its turn. */
void generation_fetch(const struct generation *generation, uint64_t offset);

#endif
