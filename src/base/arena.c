#include "base/arena.h"

#include "base/ensure.h"
#include "base/pacer.h"
#include "base/poison.h"

#include <stdlib.h>

enum {
    ALIGNMENT = 16,
    CHUNK_BYTES = 64 * 1024,
    KEPT_BYTES = 1024 * 1024,
    GROWTH_BYTES = 4 * 1024 * 1024,
};

struct arena_chunk {
    struct arena_chunk *next;
    size_t capacity;
    alignas(ALIGNMENT) uint8_t data[];
};

static struct arena_chunk *chunk_new(size_t capacity) {
    ENSURE(capacity <= SIZE_MAX - sizeof(struct arena_chunk));
    struct arena_chunk *chunk = malloc(sizeof(struct arena_chunk) + capacity);
    ENSURE(chunk != NULL);
    chunk->next = NULL;
    chunk->capacity = capacity;
    memory_poison(chunk->data, capacity);
    return chunk;
}

static void chunk_free(struct arena_chunk *chunk) {
    memory_unpoison(chunk->data, chunk->capacity);
    free(chunk);
}

static void chunks_free(const struct arena *arena, struct arena_chunk *chunk) {
    while (chunk != NULL) {
        struct arena_chunk *next = chunk->next;
        pace_bytes(arena, chunk->capacity);
        chunk_free(chunk);
        chunk = next;
    }
}

void arena_release(struct arena *arena) {
    chunks_free(arena, arena->first);
    *arena = (struct arena){0};
}

void arena_reset(struct arena *arena) {
    if (arena->first == NULL) {
        return;
    }
    if (arena->current == arena->first) { /* as after most steps: the others need no look */
        memory_poison(arena->first->data, arena->used);
        arena->used = 0;
        return;
    }
    size_t further = 0;
    for (struct arena_chunk *chunk = arena->first; chunk != NULL; chunk = chunk->next) {
        further += chunk == arena->first ? 0 : chunk->capacity;
        memory_poison(chunk->data, chunk->capacity);
    }
    if (further > KEPT_BYTES) {
        chunks_free(arena, arena->first->next);
        arena->first->next = NULL;
    }
    arena->current = arena->first;
    arena->used = 0;
    arena->passed = 0;
}

/* Goes on in the next chunk if that has the room; otherwise a new one is put before it, which keeps it for later. The
 * first chunk always has the common size, since it is the one never freed. */
static void arena_turn(struct arena *arena, size_t bytes) {
    if (arena->first == NULL) {
        arena->first = chunk_new(CHUNK_BYTES);
        arena->current = arena->first;
        arena->used = 0;
        if (bytes <= CHUNK_BYTES) {
            return;
        }
    }
    struct arena_chunk *next = arena->current->next;
    if (next == NULL || next->capacity < bytes) {
        size_t capacity = bytes > CHUNK_BYTES ? bytes : CHUNK_BYTES;
        size_t before = arena->passed + arena->current->capacity;
        if (arena->on_growth != NULL && before / GROWTH_BYTES != (before + capacity) / GROWTH_BYTES) {
            arena->on_growth(arena->observer, capacity + GROWTH_BYTES);
        }
        struct arena_chunk *chunk = chunk_new(capacity);
        chunk->next = next;
        arena->current->next = chunk;
        next = chunk;
    }
    arena->passed += arena->current->capacity;
    arena->current = next;
    arena->used = 0;
}

static size_t aligned(size_t bytes) {
    return (bytes + ALIGNMENT - 1) & ~(size_t)(ALIGNMENT - 1);
}

void *arena_take(struct arena *arena, size_t bytes) {
    ENSURE(bytes <= SIZE_MAX / 2);
    size_t rounded = aligned(bytes);
    if (arena->current == NULL || arena->current->capacity - arena->used < rounded) {
        arena_turn(arena, rounded);
    }
    uint8_t *memory = arena->current->data + arena->used;
    arena->used += rounded;
    memory_unpoison(memory, bytes);
    return memory;
}

void arena_shrink_last(struct arena *arena, size_t bytes, size_t kept_bytes) {
    ENSURE(kept_bytes <= bytes && aligned(bytes) <= arena->used);
    size_t start = arena->used - aligned(bytes);
    memory_poison(arena->current->data + start + kept_bytes, bytes - kept_bytes);
    arena->used = start + aligned(kept_bytes);
}

struct view arena_copy(struct arena *arena, struct view view) {
    if (view.size == 0) {
        return view_of(NULL, 0);
    }
    void *memory = arena_take(arena, view.size);
    memcpy(memory, view.data, view.size);
    return view_of(memory, view.size);
}

void *arena_grow(struct arena *arena, void *items, size_t count, size_t item_bytes) {
    if ((count & (count - 1)) != 0) {
        return items;
    }
    void *larger = arena_take(arena, (count == 0 ? 1 : 2 * count) * item_bytes);
    return count == 0 ? larger : memcpy(larger, items, count * item_bytes);
}

struct view arena_adopt(struct arena *arena, struct buffer *buffer) {
    const struct view copy = buffer_size(buffer) > 0 ? arena_copy(arena, buffer_view(buffer)) : VIEW("");
    buffer_release(buffer);
    return copy;
}

void *arena_take_zeroed(struct arena *arena, size_t bytes) {
    return memset(arena_take(arena, bytes), 0, bytes);
}
