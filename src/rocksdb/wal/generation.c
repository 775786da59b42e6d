#include "rocksdb/wal/generation.h"

#include "base/heap.h"
#include "base/limits.h"

#include <stdlib.h>
#include <sys/mman.h>

enum { BYTES_PER_KEY = 171, SLOTS_LEAST = 1024, OFFSET_BITS = 40, PREFIX_BYTES = 8, LINE_BYTES = 64, CHAIN_STEP = 32 };

static const uint64_t offset_mask = (UINT64_C(1) << OFFSET_BITS) - 1;

uint32_t generation_keys_in(size_t bytes) {
    return (uint32_t)(bytes / BYTES_PER_KEY);
}

void *generation_map(size_t bytes) {
    if (bytes == 0) {
        return NULL;
    }
    void *memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    ENSURE(memory != MAP_FAILED);
    return memory;
}

void generation_unmap(void *memory, size_t bytes) {
    int failure = memory == NULL ? 0 : munmap(memory, bytes);
    ENSURE(failure == 0);
}

/* A quarter of the slots stays free. */
void generation_init(struct generation *generation, size_t capacity, uint32_t keys) {
    uint32_t slots = SLOTS_LEAST;
    while (slots / 4 * 3 <= keys) {
        slots *= 2;
    }
    *generation = (struct generation){
        .image = generation_map(capacity),
        .capacity = capacity,
        .slot_count = slots,
        .slots = generation_map(slots * sizeof(*generation->slots)),
        .chains = generation_map(slots * sizeof(*generation->chains)),
    };
}

void generation_expect_one_frame(struct generation *generation) {
    (void)madvise(generation->image, generation->capacity,
                  MADV_HUGEPAGE); /* it fails if the kernel has no huge pages */
}

void generation_release(struct generation *generation) {
    generation_unmap(generation->image, generation->capacity);
    generation_unmap((void *)generation->slots, generation->slot_count * sizeof(*generation->slots));
    generation_unmap(generation->chains, generation->slot_count * sizeof(*generation->chains));
}

void generation_shed(struct generation *generation, struct pace *pace) {
    for (size_t at = 0; at + PACE_PIECE_BYTES <= generation->capacity; at += PACE_PIECE_BYTES) {
        (void)madvise(generation->image + at, PACE_PIECE_BYTES, MADV_DONTNEED);
        pace_rest_if_due(pace);
    }
}

void generation_empty(struct generation *generation) {
    generation->bytes = 0;
    generation->key_count = 0;
    memset((void *)generation->slots, 0, generation->slot_count * sizeof(*generation->slots));
    memset(generation->chains, 0, generation->slot_count * sizeof(*generation->chains));
    memset((void *)generation->buckets, 0, sizeof(generation->buckets));
}

bool generation_has_room(const struct generation *generation, size_t bytes, uint32_t records) {
    return bytes <= generation->capacity - generation->bytes &&
           records < generation->slot_count / 4 * 3 - generation->key_count;
}

struct leaf_entry generation_entry(const struct generation *generation, uint64_t offset) {
    struct leaf_entry entry;
    size_t position = offset;
    bool is_entry = leaf_entry_read(view_of(generation->image, generation->capacity), &position, &entry);
    ENSURE(is_entry); /* it was one when it was added */
    return entry;
}

/* Objects and hints carry a hash of their own behind the partition (store/store.h). */
static uint64_t hash_of(enum leaf_family family, struct view key) {
    uint64_t hash;
    if (family == LEAF_METADATA || key.size < LEAF_PLACE_BYTES) {
        return hash64(key, (uint64_t)family);
    }
    memcpy(&hash, key.data + LEAF_PLACE_BYTES - sizeof(hash), sizeof(hash));
    return hash ^ (uint64_t)family << 32;
}

static uint32_t first_two(struct view key) {
    return (uint32_t)(key.size > 0 ? key.data[0] << 8 : 0) | (uint32_t)(key.size > 1 ? key.data[1] : 0);
}

/* A partition's keys, tree nodes, redo records and log lie PARTITION_COUNT_MOST apart. In one bucket, a scan of the
 * keys would have to pass all the others. */
static uint32_t bucket_of(uint32_t first_bytes) {
    return (first_bytes + first_bytes / PARTITION_COUNT_MOST * (GENERATION_BUCKETS / 4)) % GENERATION_BUCKETS;
}

/* The slot with the key, or the free one where it belongs. */
static uint32_t probe(const struct generation *generation, enum leaf_family family, struct view key, uint64_t hash,
                      struct leaf_entry *ret_entry, uint64_t *ret_slot) {
    uint32_t at = (uint32_t)hash & (generation->slot_count - 1);
    for (;; at = (at + 1) & (generation->slot_count - 1)) {
        uint64_t slot = atomic_load_explicit(&generation->slots[at], memory_order_acquire);
        *ret_slot = slot;
        if (slot == 0) {
            return at;
        }
        if (slot >> OFFSET_BITS == hash >> OFFSET_BITS) {
            *ret_entry = generation_entry(generation, slot & offset_mask);
            if (ret_entry->family == family && view_equal(ret_entry->key, key)) {
                return at;
            }
        }
    }
}

static void add_entry(struct generation *generation, const struct leaf_entry *entry, uint64_t offset) {
    struct leaf_entry before;
    uint64_t slot;
    uint64_t hash = hash_of(entry->family, entry->key);
    uint32_t at = probe(generation, entry->family, entry->key, hash, &before, &slot);
    atomic_store_explicit(&generation->slots[at], (hash & ~offset_mask) | offset, memory_order_release);
    if (slot == 0) {
        _Atomic uint32_t *bucket = &generation->buckets[bucket_of(first_two(entry->key))];
        generation->chains[at] = atomic_load_explicit(bucket, memory_order_relaxed);
        generation->key_count++;
        atomic_store_explicit(bucket, at + 1, memory_order_release);
    }
}

/* Prefetches the slot of the entry at `*position`, and moves on to the next entry. */
static void prefetch_next_slot(const struct generation *generation, struct view image, size_t *position) {
    struct leaf_entry entry;
    if (*position < image.size && leaf_entry_read(image, position, &entry)) {
        const uint32_t at = (uint32_t)hash_of(entry.family, entry.key) & (generation->slot_count - 1);
        __builtin_prefetch((const void *)&generation->slots[at], 1);
    }
}

bool generation_add(struct generation *generation, size_t from, size_t to) {
    ENSURE(from > 0 && to <= generation->capacity && to <= offset_mask);
    struct view image = view_of(generation->image, to);
    struct leaf_entry entry;
    size_t ahead = from;
    for (unsigned i = 0; i < GENERATION_AHEAD; i++) {
        prefetch_next_slot(generation, image, &ahead);
    }
    for (size_t position = from; position < to; from = position) {
        prefetch_next_slot(generation, image, &ahead);
        if (!leaf_entry_read(image, &position, &entry) || !generation_has_room(generation, 0, 0)) {
            return false;
        }
        add_entry(generation, &entry, from);
    }
    return true;
}

bool generation_find(const struct generation *generation, enum leaf_family family, struct view key,
                     struct leaf_entry *ret_entry) {
    uint64_t slot;
    (void)probe(generation, family, key, hash_of(family, key), ret_entry, &slot);
    return slot != 0;
}

void generation_fetch(const struct generation *generation, uint64_t offset) {
    const uint8_t *entry = generation->image + offset;
    __builtin_prefetch(entry);
    __builtin_prefetch(entry + LINE_BYTES);
}

/* The entry of one of the next slots, for those who pass all. */
static void fetch_ahead(const struct generation *generation, uint32_t slot) {
    if (slot + GENERATION_AHEAD < generation->slot_count) {
        uint64_t ahead = atomic_load_explicit(&generation->slots[slot + GENERATION_AHEAD], memory_order_relaxed);
        generation_fetch(generation, ahead & offset_mask);
    }
}

/* What hash_of() makes of a key with that hash. */
static uint64_t expected_hash(enum leaf_family family, uint64_t hash) {
    return htobe64(hash) ^ (uint64_t)family << 32;
}

void generation_expect(const struct generation *generation, enum leaf_family family, uint64_t hash) {
    uint32_t at = (uint32_t)expected_hash(family, hash) & (generation->slot_count - 1);
    __builtin_prefetch((const void *)&generation->slots[at]);
}

/* ---- ranges ---- */

/* Entries lie all over the image, so several are prefetched before the first is read. Returns how many it has taken. */
static uint32_t take_from_chain(const struct generation *generation, uint32_t *next, uint64_t ret_offsets[CHAIN_STEP]) {
    uint32_t count = 0;
    for (; *next != 0 && count < CHAIN_STEP; count++) {
        ret_offsets[count] = atomic_load_explicit(&generation->slots[*next - 1], memory_order_acquire) & offset_mask;
        __builtin_prefetch(generation->image + ret_offsets[count]);
        *next = generation->chains[*next - 1];
    }
    return count;
}

/* A scan of one partition ends at the first hash of the next, whose bucket then has no key in the range. */
static bool is_start_of_partition(enum leaf_family family, struct view key) {
    static const uint8_t first_hash[sizeof(uint64_t)];
    return family != LEAF_METADATA && key.size == LEAF_PLACE_BYTES &&
           memcmp(key.data + LEAF_PLACE_BYTES - sizeof(first_hash), first_hash, sizeof(first_hash)) == 0;
}

void generation_each(const struct generation *generation, enum leaf_family family, struct view from, struct view to,
                     void (*visit)(void *self, const struct leaf_entry *entry), void *self) {
    uint32_t first = first_two(from);
    uint32_t last = to.size == 0 ? UINT16_MAX : first_two(to);
    last -= last > first && is_start_of_partition(family, to) ? 1 : 0;
    const bool is_wide =
        last - first >= GENERATION_BUCKETS || first / PARTITION_COUNT_MOST != last / PARTITION_COUNT_MOST;
    const uint32_t buckets = is_wide ? GENERATION_BUCKETS : last - first + 1;
    for (uint32_t i = 0; i < buckets; i++) {
        uint32_t next = atomic_load_explicit(&generation->buckets[(bucket_of(first) + i) % GENERATION_BUCKETS],
                                             memory_order_acquire);
        uint64_t offsets[CHAIN_STEP];
        for (uint32_t count; (count = take_from_chain(generation, &next, offsets)) > 0;) {
            for (uint32_t nth = 0; nth < count; nth++) {
                struct leaf_entry entry = generation_entry(generation, offsets[nth]);
                if (entry.family == family && view_compare(entry.key, from) >= 0 &&
                    (to.size == 0 || view_compare(entry.key, to) < 0)) {
                    visit(self, &entry);
                }
            }
        }
    }
}

/* ---- order ---- */

struct sorted {
    uint64_t prefix; /* of the key, as a number */
    uint64_t offset;
};

uint64_t generation_key_prefix(struct view key) {
    uint8_t bytes[PREFIX_BYTES] = {0};
    uint64_t prefix;
    memcpy(bytes, key.data, key.size < PREFIX_BYTES ? key.size : PREFIX_BYTES);
    memcpy(&prefix, bytes, sizeof(prefix));
    return be64toh(prefix);
}

/* By three digits of eleven bits, the lowest first: a key's partition and the seventeen highest bits of its place. */
enum { DIGIT_BITS = 11, DIGITS = 3, DIGIT_VALUES = 1 << DIGIT_BITS, LOWEST_BIT = 64 - DIGIT_BITS * DIGITS };

static struct sorted *sort_by_digits(struct sorted *from, struct sorted *to, uint32_t count, struct pace *pace) {
    for (unsigned digit = 0; digit < DIGITS; digit++) {
        unsigned shift = LOWEST_BIT + digit * DIGIT_BITS;
        uint32_t places[DIGIT_VALUES + 1] = {0};
        for (uint32_t i = 0; i < count; i++) {
            places[(from[i].prefix >> shift) % DIGIT_VALUES + 1]++;
            pace_step(pace);
        }
        for (uint32_t value = 0; value < DIGIT_VALUES; value++) {
            places[value + 1] += places[value];
        }
        for (uint32_t i = 0; i < count; i++) {
            to[places[(from[i].prefix >> shift) % DIGIT_VALUES]++] = from[i];
            pace_step(pace);
        }
        struct sorted *sorted = to;
        to = from;
        from = sorted;
    }
    return from;
}

static int compare(const void *left, const void *right, void *self) {
    const struct sorted *a = left;
    const struct sorted *b = right;
    if (a->prefix != b->prefix) {
        return a->prefix < b->prefix ? -1 : 1;
    }
    return view_compare(generation_entry(self, a->offset).key, generation_entry(self, b->offset).key);
}

/* What has all digits in common lies together, and is few keys where they are hashed. */
static void sort_rests(const struct generation *generation, struct sorted *sorted, uint32_t count, struct pace *pace) {
    for (uint32_t begin = 0, end = 0; begin < count; begin = end) {
        pace_step(pace);
        while (end < count && sorted[end].prefix >> LOWEST_BIT == sorted[begin].prefix >> LOWEST_BIT) {
            end++;
        }
        if (end - begin > 1) {
            qsort_r(&sorted[begin], end - begin, sizeof(*sorted), compare, (void *)(uintptr_t)generation);
        }
    }
}

uint32_t generation_sort(const struct generation *generation, enum leaf_family family, struct pace *pace,
                         uint64_t *ret_offsets) {
    struct sorted *both = heap_take(2 * (size_t)generation->key_count * sizeof(*both) + 1);
    uint32_t count = 0;
    for (uint32_t at = 0; at < generation->slot_count; at++) {
        pace_step(pace);
        fetch_ahead(generation, at);
        uint64_t slot = atomic_load_explicit(&generation->slots[at], memory_order_acquire);
        if (slot != 0) {
            struct leaf_entry entry = generation_entry(generation, slot & offset_mask);
            if (entry.family == family) {
                both[count++] = (struct sorted){generation_key_prefix(entry.key), slot & offset_mask};
            }
        }
    }
    struct sorted *sorted = sort_by_digits(both, both + generation->key_count, count, pace);
    sort_rests(generation, sorted, count, pace);
    for (uint32_t i = 0; i < count; i++) {
        ret_offsets[i] = sorted[i].offset;
        pace_step(pace);
    }
    heap_give(both);
    return count;
}
