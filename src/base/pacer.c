#include "base/pacer.h"

void pacer_add(struct pacer *pacer, size_t units) {
    pacer->units += units;
    if (pacer->units >= pacer->interval) {
        pacer->units = 0;
        pacer->poll(pacer);
    }
}

struct view paced_copy(struct arena *arena, struct view bytes) {
    if (bytes.size <= PACE_PIECE_BYTES) {
        return arena_copy(arena, bytes);
    }
    uint8_t *copy = arena_take(arena, bytes.size);
    for (size_t at = 0; at < bytes.size; at += PACE_PIECE_BYTES) {
        memcpy(copy + at, bytes.data + at, bytes.size - at < PACE_PIECE_BYTES ? bytes.size - at : PACE_PIECE_BYTES);
        pace_bytes(arena, PACE_PIECE_BYTES);
    }
    return view_of(copy, bytes.size);
}
