#include "wire/transactions/key_delta.h"

#include "version/object_codec.h"

void key_delta_encode(struct buffer *buffer, const struct key_delta *delta) {
    write_u64(buffer, delta->locked_at.value);
    write_u64(buffer, delta->next_dot.actor);
    write_varint(buffer, delta->next_dot.n);
    write_u64(buffer, delta->next_time.value);
    write_varint(buffer, delta->arrivals);
    write_varint(buffer, delta->staged_tree);
    object_encode(buffer, &delta->object);
}

bool key_delta_decode(struct view bytes, struct arena *arena, struct key_delta *ret_delta) {
    struct reader reader = reader_of(bytes);
    struct key_delta delta = {.locked_at = {read_u64(&reader)}};
    delta.next_dot.actor = read_u64(&reader);
    delta.next_dot.n = read_varint(&reader);
    delta.next_time.value = read_u64(&reader);
    const uint64_t arrivals = read_varint(&reader);
    delta.arrivals = (uint32_t)arrivals;
    delta.staged_tree = read_varint(&reader);
    if (reader.failed || arrivals > UINT32_MAX || delta.next_time.value < delta.locked_at.value ||
        !object_decode(read_bytes(&reader, reader_left(&reader)), arena, &delta.object) ||
        object_is_absent(&delta.object) || !object_is_whole(&delta.object)) {
        return false;
    }
    const struct collection_part *part = delta.object.collection;
    *ret_delta = delta;
    return part != NULL ? part->form == PART_UPDATE && part->generation == 0 : delta.staged_tree == 0;
}
