/* A set of keys in constant space, by their partitions and their segments of the Merkle tree. Like a Bloom filter, it
 * matches every key that was added, and some others. */
#ifndef GRAMME_WIRE_OPERATIONS_KEY_FILTER_H
#define GRAMME_WIRE_OPERATIONS_KEY_FILTER_H

#include "base/codec.h"

struct key_filter {
    uint64_t partitions; /* by key_filter_bit() */
    uint64_t segments;
};

static inline uint64_t key_filter_bit(uint32_t number) {
    return UINT64_C(1) << number % 64;
}

static inline bool key_filter_is_empty(struct key_filter filter) {
    return filter.partitions == 0;
}

static inline void key_filter_add(struct key_filter *filter, struct key_filter other) {
    filter->partitions |= other.partitions;
    filter->segments |= other.segments;
}

static inline bool key_filter_includes(struct key_filter filter, struct key_filter other) {
    return (other.partitions & ~filter.partitions) == 0 && (other.segments & ~filter.segments) == 0;
}

static inline void key_filter_write(struct buffer *buffer, struct key_filter filter) {
    write_varint(buffer, filter.partitions);
    if (!key_filter_is_empty(filter)) {
        write_varint(buffer, filter.segments);
    }
}

static inline struct key_filter key_filter_read(struct reader *reader) {
    const uint64_t partitions = read_varint(reader);
    return (struct key_filter){partitions, partitions != 0 ? read_varint(reader) : 0};
}

#endif
