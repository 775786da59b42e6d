#include "wire/operations/string_range.h"

struct view string_range_encode(struct string_range range, uint8_t memory[STRING_RANGE_BYTES]) {
    store_u64(memory, (uint64_t)range.first);
    store_u64(memory + sizeof(uint64_t), (uint64_t)range.last);
    return view_of(memory, STRING_RANGE_BYTES);
}

struct view string_range_select(struct view encoded, struct view string) {
    if (encoded.size != STRING_RANGE_BYTES) {
        return (struct view){0};
    }
    const int64_t size = (int64_t)string.size;
    int64_t first = (int64_t)load_u64(encoded.data);
    int64_t last = (int64_t)load_u64(encoded.data + sizeof(uint64_t));
    if (first < 0 && last < 0 && first > last) {
        return (struct view){0};
    }
    first = first < 0 ? first + size : first;
    last = last < 0 ? last + size : last;
    first = first < 0 ? 0 : first;
    last = last < 0 ? 0 : last >= size ? size - 1 : last;
    return size == 0 || first > last ? (struct view){0} : view_slice(string, (size_t)first, (size_t)(last - first + 1));
}
