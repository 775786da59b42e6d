#include "store/memory_table.h"

#include "base/codec.h"
#include "base/hashing/hash.h"
#include "base/heap.h"
#include "base/sort.h"
#include "store/leaf.h"

enum {
    LINE_BYTES = 64, /* of a cache */
    LINE_BUCKETS = LINE_BYTES / sizeof(void *),
    STEP_BUCKETS = 4 * LINE_BUCKETS,
    SEGMENT_BUCKETS = 4096,
    SEGMENTS_FIRST = 4,
    PARTITIONS_FIRST = 16,
    RANGE_PARTITIONS = (UINT16_MAX + 1) / MEMORY_TABLE_RANGES,
};

/* next, varint length of the key, varint length of the value, key, value */
struct memory_record {
    struct memory_record *next;
    uint8_t bytes[];
};

/* The records of one partition. Up to SEGMENT_BUCKETS the buckets are one array that is replaced by a larger one;
 * beyond, segments of so many, that stay where they are. */
struct memory_partition {
    union {
        struct memory_record **buckets;
        struct memory_record ***segments;
    } in;
    size_t bucket_count; /* a multiple of LINE_BUCKETS; 0: no records */
    size_t size;
};

struct parts {
    struct view key;
    struct view value;
    size_t bytes; /* of the whole record */
};

/* `order` is what keys of a partition are sorted by before all else; `spread` has the same bits backwards, so that
 * splitting a bucket by its next bit divides its range in two halves. */
struct place {
    size_t partition;
    uint64_t order;
    uint64_t spread;
};

static size_t load_length(const uint8_t **from) {
    size_t value = 0;
    for (unsigned shift = 0;; shift += 7) {
        uint8_t byte = *(*from)++;
        value |= (size_t)(byte & 0x7f) << shift;
        if (byte < 0x80) {
            return value;
        }
    }
}

static inline struct parts parts_of(const struct memory_record *record) {
    const uint8_t *from = record->bytes;
    size_t key_bytes = load_length(&from);
    size_t value_bytes = load_length(&from);
    return (struct parts){
        .key = view_of(from, key_bytes),
        .value = view_of(from + key_bytes, value_bytes),
        .bytes = (size_t)(from - (const uint8_t *)record) + key_bytes + value_bytes,
    };
}

/* ---- places ---- */

static uint64_t reverse_bits(uint64_t bits) {
    const uint64_t ones = UINT64_C(0x5555555555555555);
    const uint64_t twos = UINT64_C(0x3333333333333333);
    const uint64_t fours = UINT64_C(0x0f0f0f0f0f0f0f0f);
    bits = (bits >> 1 & ones) | (bits & ones) << 1;
    bits = (bits >> 2 & twos) | (bits & twos) << 2;
    bits = (bits >> 4 & fours) | (bits & fours) << 4;
    return __builtin_bswap64(bits);
}

/* A key that is shorter than a place goes on with zeros, which sorts it no differently. */
static struct place place_of(const struct memory_table *table, struct view key) {
    uint8_t padded[LEAF_PLACE_BYTES] = {0};
    const uint8_t *from = key.data;
    uint64_t order;
    if (table->keys == MEMORY_TABLE_NAMES) {
        return (struct place){.spread = hash64(key, 0)};
    }
    if (__builtin_expect(key.size < sizeof(padded), 0)) {
        view_store(padded, key);
        from = padded;
    }
    memcpy(&order, from + 2, sizeof(order));
    order = be64toh(order);
    return (struct place){(size_t)from[0] << 8 | from[1], order, reverse_bits(order)};
}

/* ---- buckets ---- */

static unsigned level_bits(size_t bucket_count) {
    return 63 - (unsigned)__builtin_clzll(bucket_count);
}

static struct memory_record **bucket_at(const struct memory_partition *partition, size_t index) {
    return __builtin_expect(partition->bucket_count <= SEGMENT_BUCKETS, 1)
               ? &partition->in.buckets[index]
               : &partition->in.segments[index / SEGMENT_BUCKETS][index % SEGMENT_BUCKETS];
}

/* With 2^bits <= bucket_count < 2 * 2^bits, the buckets behind the last aren't split off yet: their records lie in the
 * lower half. */
static size_t bucket_index(const struct memory_partition *partition, uint64_t spread) {
    size_t mask = ((size_t)2 << level_bits(partition->bucket_count)) - 1;
    size_t index = (size_t)spread & mask;
    return index < partition->bucket_count ? index : index & mask >> 1;
}

/* Four sizes to each doubling, as allocators have them, but few small ones: thousands of partitions grow through each
 * at about the same time, and leave its memory behind. */
static size_t room_for(size_t bucket_count) {
    size_t step = bucket_count <= 4 * STEP_BUCKETS ? STEP_BUCKETS : ((size_t)1 << level_bits(bucket_count - 1)) / 4;
    return (bucket_count + step - 1) / step * step;
}

static void *replace(void *old, size_t old_bytes, size_t bytes) {
    uint8_t *memory = heap_take_zeroed(bytes);
    if (old_bytes > 0) {
        memcpy(memory, old, old_bytes);
    }
    heap_give(old);
    return memory;
}

static void add_segment(struct memory_partition *partition, size_t segment_count) {
    if (segment_count == 1) {
        struct memory_record **only = partition->in.buckets;
        partition->in.segments = heap_take_zeroed(SEGMENTS_FIRST * sizeof(only));
        partition->in.segments[0] = only;
    } else if (segment_count >= SEGMENTS_FIRST && (segment_count & (segment_count - 1)) == 0) {
        size_t bytes = segment_count * sizeof(*partition->in.segments);
        partition->in.segments = replace((void *)partition->in.segments, bytes, 2 * bytes);
    }
    partition->in.segments[segment_count] = heap_take_zeroed(SEGMENT_BUCKETS * sizeof(struct memory_record *));
}

/* A line of empty buckets more. */
static void add_buckets(struct memory_table *table, struct memory_partition *partition) {
    size_t count = partition->bucket_count;
    table->expected = NULL;
    if (count >= SEGMENT_BUCKETS && count % SEGMENT_BUCKETS == 0) {
        add_segment(partition, count / SEGMENT_BUCKETS);
    } else if (count < SEGMENT_BUCKETS && count == room_for(count)) {
        const size_t bytes = sizeof(*partition->in.buckets);
        partition->in.buckets =
            replace((void *)partition->in.buckets, count * bytes, room_for(count + LINE_BUCKETS) * bytes);
    }
    partition->bucket_count += LINE_BUCKETS;
    table->bucket_count += LINE_BUCKETS;
}

static void give_buckets(struct memory_table *table, struct memory_partition *partition) {
    if (partition->bucket_count > SEGMENT_BUCKETS) {
        for (size_t at = 0; at < partition->bucket_count; at += SEGMENT_BUCKETS) {
            heap_give((void *)partition->in.segments[at / SEGMENT_BUCKETS]);
        }
    }
    heap_give((void *)partition->in.buckets);
    table->bucket_count -= partition->bucket_count;
    table->expected = NULL;
    *partition = (struct memory_partition){.size = 0};
}

static void split(const struct memory_table *table, struct memory_partition *partition, size_t upper, size_t level) {
    struct memory_record **from = bucket_at(partition, upper - level);
    struct memory_record **to = bucket_at(partition, upper);
    while (*from != NULL) {
        struct memory_record *record = *from;
        if (((size_t)place_of(table, parts_of(record).key).spread & level) != 0) {
            *from = record->next;
            record->next = *to;
            *to = record;
        } else {
            from = &record->next;
        }
    }
}

/* Neighbours, since they share what has to come from memory. */
static void split_some(struct memory_table *table, struct memory_partition *partition) {
    size_t upper = partition->bucket_count;
    size_t level = (size_t)1 << level_bits(upper);
    add_buckets(table, partition);
    for (size_t i = 0; i < LINE_BUCKETS; i++) {
        split(table, partition, upper + i, level);
    }
}

/* ---- the table ---- */

void memory_table_init(struct memory_table *table, enum memory_table_keys keys) {
    *table = (struct memory_table){.keys = keys};
}

/* The first partition from `number` on that may have records, or at least `partition_count`. */
static size_t skip_unused(const struct memory_table *table, size_t number) {
    while (number < table->partition_count &&
           number % RANGE_PARTITIONS >= table->used_ends[number / RANGE_PARTITIONS]) {
        number = (number | (RANGE_PARTITIONS - 1)) + 1;
    }
    return number;
}

void memory_table_release(struct memory_table *table) {
    for (size_t i = 0; i < table->partition_count; i = skip_unused(table, i + 1)) {
        struct memory_partition *partition = &table->partitions[i];
        for (size_t j = 0; j < partition->bucket_count; j++) {
            for (struct memory_record *record = *bucket_at(partition, j), *next = NULL; record != NULL; record = next) {
                next = record->next;
                heap_give(record);
            }
        }
        give_buckets(table, partition);
    }
    heap_give(table->partitions);
    *table = (struct memory_table){.keys = table->keys};
}

/* NULL while it has no records. */
static struct memory_partition *partition_at(const struct memory_table *table, size_t number) {
    return number < table->partition_count && table->partitions[number].bucket_count > 0 ? &table->partitions[number]
                                                                                         : NULL;
}

static struct memory_partition *partition_for_put(struct memory_table *table, size_t number) {
    if (number >= table->partition_count) {
        size_t count = table->partition_count == 0 ? PARTITIONS_FIRST : table->partition_count;
        while (count <= number) {
            count *= 2;
        }
        const size_t bytes = sizeof(*table->partitions);
        table->partitions = replace(table->partitions, table->partition_count * bytes, count * bytes);
        table->partition_count = count;
    }
    struct memory_partition *partition = &table->partitions[number];
    if (partition->bucket_count == 0) {
        uint16_t *end = &table->used_ends[number / RANGE_PARTITIONS];
        *end = number % RANGE_PARTITIONS < *end ? *end : (uint16_t)(number % RANGE_PARTITIONS + 1);
        add_buckets(table, partition);
    }
    return partition;
}

/* Where the record hangs, or the end of its bucket. */
static struct memory_record **find(const struct memory_partition *partition, uint64_t spread, struct view key) {
    struct memory_record **link = bucket_at(partition, bucket_index(partition, spread));
    while (*link != NULL && !view_equal(parts_of(*link).key, key)) {
        link = &(*link)->next;
    }
    return link;
}

bool memory_table_get(const struct memory_table *table, struct view key, struct view *ret_value) {
    struct place place = place_of(table, key);
    const struct memory_partition *partition = partition_at(table, place.partition);
    if (partition == NULL) {
        return false;
    }
    const struct memory_record *record = *bucket_at(partition, bucket_index(partition, place.spread));
    for (; record != NULL; record = record->next) {
        struct parts parts = parts_of(record);
        if (view_equal(parts.key, key)) {
            *ret_value = parts.value;
            return true;
        }
    }
    return false;
}

static void fetch(const struct memory_record *record) {
    __builtin_prefetch(record);
    __builtin_prefetch((const uint8_t *)record + LINE_BYTES);
}

void memory_table_expect(struct memory_table *table, uint16_t partition, uint64_t hash) {
    const struct memory_partition *at = partition_at(table, partition);
    const struct memory_record *first = table->fetched;
    if (first != NULL && first->next != NULL && place_of(table, parts_of(first).key).order != table->fetched_hash) {
        fetch(first->next);
    }
    table->fetched = table->expected != NULL ? *table->expected : NULL;
    table->fetched_hash = table->expected_hash;
    if (table->fetched != NULL) {
        fetch(table->fetched);
    }
    table->expected = at == NULL ? NULL : bucket_at(at, bucket_index(at, reverse_bits(hash)));
    table->expected_hash = hash;
    __builtin_prefetch((const void *)table->expected);
}

/* It hangs in no bucket any more. */
static void give_record(struct memory_table *table, struct memory_record *record) {
    table->fetched = table->fetched == record ? NULL : table->fetched;
    heap_give(record);
}

static inline void copy_in(struct memory_record *record, const uint8_t *lengths, size_t length_bytes, struct view key,
                           struct view value) {
    memcpy(record->bytes, lengths, length_bytes);
    view_store(record->bytes + length_bytes, key);
    view_store(record->bytes + length_bytes + key.size, value);
}

void memory_table_put(struct memory_table *table, struct view key, struct view value) {
    uint8_t lengths[2 * VARINT_BYTES_MOST];
    size_t length_bytes = (size_t)(varint_store(varint_store(lengths, key.size), value.size) - lengths);
    size_t bytes = sizeof(struct memory_record) + length_bytes + key.size + value.size;
    struct place place = place_of(table, key);
    struct memory_partition *partition = partition_for_put(table, place.partition);
    struct memory_record **link = find(partition, place.spread, key);
    struct memory_record *old = *link;
    size_t old_bytes = old == NULL ? 0 : parts_of(old).bytes;
    table->bytes = table->bytes - old_bytes + bytes;
    if (old != NULL && bytes == old_bytes) {
        copy_in(old, lengths, length_bytes, key, value);
        return;
    }
    struct memory_record *record = heap_take(bytes);
    copy_in(record, lengths, length_bytes, key, value);
    record->next = old == NULL ? NULL : old->next;
    *link = record;
    if (old != NULL) {
        give_record(table, old);
        return;
    }
    table->size++;
    if (++partition->size > partition->bucket_count + LINE_BUCKETS / 2) {
        split_some(table, partition);
    }
}

bool memory_table_delete(struct memory_table *table, struct view key) {
    struct place place = place_of(table, key);
    struct memory_partition *partition = partition_at(table, place.partition);
    struct memory_record **link = partition == NULL ? NULL : find(partition, place.spread, key);
    if (link == NULL || *link == NULL) {
        return false;
    }
    struct memory_record *record = *link;
    *link = record->next;
    table->size--;
    table->bytes -= parts_of(record).bytes;
    give_record(table, record);
    if (--partition->size == 0) {
        give_buckets(table, partition);
    }
    return true;
}

/* ---- scans ---- */

struct table_scan {
    struct view from;
    const struct view *to;
    bool (*visit)(void *self, struct view key, struct view value);
    void *self;
    const struct memory_record **found;
    size_t count;
    struct arena arena;
};

static int compare_keys(const void *a, const void *b) {
    const struct memory_record *const *one = a;
    const struct memory_record *const *other = b;
    return view_compare(parts_of(*one).key, parts_of(*other).key);
}

static void gather(struct table_scan *scan, const struct memory_record *record) {
    for (; record != NULL; record = record->next) {
        struct view key = parts_of(record).key;
        if (view_compare(key, scan->from) < 0 || (scan->to != NULL && view_compare(key, *scan->to) >= 0)) {
            continue;
        }
        scan->found = arena_grow(&scan->arena, scan->found, scan->count, sizeof(record));
        scan->found[scan->count++] = record;
    }
}

/* What was gathered, in order; false once the visitor has enough. */
static bool visit_gathered(struct table_scan *scan) {
    scan->found = sort_stable(scan->found, scan->count, sizeof(*scan->found), compare_keys, &scan->arena);
    bool goes_on = true;
    for (size_t i = 0; i < scan->count && goes_on; i++) {
        struct parts parts = parts_of(scan->found[i]);
        goes_on = scan->visit(scan->self, parts.key, parts.value);
    }
    scan->count = 0;
    arena_reset(&scan->arena);
    return goes_on;
}

/* The greatest order that lies in a bucket: it holds all that share as many of the first bits as its number has. */
static uint64_t bucket_last(const struct memory_partition *partition, uint64_t order, size_t index) {
    unsigned bits = level_bits(partition->bucket_count);
    size_t level = (size_t)1 << bits;
    bool is_split = (index & (level - 1)) + level < partition->bucket_count;
    return order | UINT64_MAX >> (bits + is_split);
}

static bool scan_partition(struct table_scan *scan, const struct memory_partition *partition, uint64_t first,
                           uint64_t last) {
    for (;;) {
        size_t index = bucket_index(partition, reverse_bits(first));
        gather(scan, *bucket_at(partition, index));
        if (scan->count > 0 && !visit_gathered(scan)) {
            return false;
        }
        uint64_t seen = bucket_last(partition, first, index);
        if (seen >= last) {
            return true;
        }
        first = seen + 1;
    }
}

static void scan_places(const struct memory_table *table, struct table_scan *scan) {
    struct place first = place_of(table, scan->from);
    struct place last = {.partition = SIZE_MAX, .order = UINT64_MAX};
    if (scan->to != NULL) {
        last = place_of(table, *scan->to);
    }
    for (size_t i = first.partition; i < table->partition_count && i <= last.partition; i = skip_unused(table, i + 1)) {
        const struct memory_partition *partition = partition_at(table, i);
        if (partition != NULL && !scan_partition(scan, partition, i == first.partition ? first.order : 0,
                                                 i == last.partition ? last.order : UINT64_MAX)) {
            return;
        }
    }
}

void memory_table_scan(const struct memory_table *table, struct view from, const struct view *to,
                       bool (*visit)(void *self, struct view key, struct view value), void *self) {
    struct table_scan scan = {.from = from, .to = to, .visit = visit, .self = self};
    if (table->keys == MEMORY_TABLE_PLACES) {
        scan_places(table, &scan);
    } else if (table->size > 0) {
        for (size_t i = 0; i < table->partitions[0].bucket_count; i++) {
            gather(&scan, *bucket_at(&table->partitions[0], i));
        }
        visit_gathered(&scan);
    }
    arena_release(&scan.arena);
}
