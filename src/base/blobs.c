#include "base/blobs.h"

#include "base/ensure.h"
#include "base/poison.h"

#include <stdlib.h>

enum {
    CLASS_STEP = 16, /* of the first classes */
    CLASS_LEAST = 32,
    CLASS_EVEN_MOST = 128, /* from here on classes are a quarter of a doubling apart */
    CLASS_EVEN_BITS = 7,
    CLASSES_EVEN = (CLASS_EVEN_MOST - CLASS_LEAST) / CLASS_STEP + 1,
    SLAB_BYTES = 64 * 1024 - 16, /* with its head one of the allocator's own classes */
};

struct slab {
    struct slab *next;
    uint64_t unused; /* keeps what follows at a multiple of 16 */
};

struct large {
    struct large *next;
    struct large *previous;
};

struct free_blob {
    struct free_blob *next;
};

static size_t class_bytes(uint32_t class_index) {
    if (class_index < CLASSES_EVEN) {
        return CLASS_LEAST + (size_t)class_index * CLASS_STEP;
    }
    uint32_t quarters = class_index - CLASSES_EVEN;
    return (size_t)(CLASS_EVEN_MOST / 4) * (5 + quarters % 4) << quarters / 4;
}

static uint32_t class_of(size_t size) {
    if (size <= CLASS_EVEN_MOST) {
        return size <= CLASS_LEAST ? 0 : (uint32_t)(size - CLASS_LEAST + CLASS_STEP - 1) / CLASS_STEP;
    }
    uint32_t bits = 63 - (uint32_t)__builtin_clzll((unsigned long long)size - 1);
    uint32_t quarter = (uint32_t)((size - 1) >> (bits - 2)) & 3;
    return CLASSES_EVEN + 4 * (bits - CLASS_EVEN_BITS) + quarter;
}

void blobs_init(struct blobs *blobs) {
    memset(blobs, 0, sizeof(*blobs));
    blobs->classes = BLOB_CLASSES;
}

void blobs_list_up_to(struct blobs *blobs, size_t size) {
    ENSURE(blobs->bytes_in_use == 0);
    blobs->classes = class_of(size) + 1;
}

void blobs_release(struct blobs *blobs) {
    for (struct slab *slab = blobs->slabs; slab != NULL;) {
        struct slab *next = slab->next;
        memory_unpoison(slab + 1, SLAB_BYTES);
        free(slab);
        slab = next;
    }
    for (struct large *large = blobs->large; large != NULL;) {
        struct large *next = large->next;
        free(large);
        large = next;
    }
    blobs_init(blobs);
}

/* From the latest slab, of which no more is touched than is taken. */
static uint8_t *take_fresh(struct blobs *blobs, size_t bytes) {
    if (blobs->fresh_bytes < bytes) {
        struct slab *slab = malloc(sizeof(struct slab) + SLAB_BYTES);
        ENSURE(slab != NULL);
        slab->next = blobs->slabs;
        slab->unused = 0;
        blobs->slabs = slab;
        blobs->fresh = (uint8_t *)(slab + 1);
        blobs->fresh_bytes = SLAB_BYTES;
        memory_poison(blobs->fresh, SLAB_BYTES);
    }
    uint8_t *data = blobs->fresh;
    blobs->fresh += bytes;
    blobs->fresh_bytes -= bytes;
    memory_unpoison(data, bytes);
    return data;
}

static uint8_t *take_given(struct blobs *blobs, uint32_t class_index, size_t bytes) {
    struct free_blob *blob = blobs->free[class_index];
    memory_unpoison(blob, bytes);
    blobs->free[class_index] = blob->next;
    __builtin_prefetch(blob->next, 1); /* the next call reads it, and it may have been free for long */
    return (uint8_t *)blob;
}

static uint8_t *take_large(struct blobs *blobs, size_t size) {
    struct large *large = malloc(sizeof(struct large) + size);
    ENSURE(large != NULL);
    large->next = blobs->large;
    large->previous = NULL;
    if (large->next != NULL) {
        large->next->previous = large;
    }
    blobs->large = large;
    return (uint8_t *)(large + 1);
}

static void give_large(struct blobs *blobs, uint8_t *data) {
    struct large *large = (struct large *)(void *)data - 1;
    if (large->previous != NULL) {
        large->previous->next = large->next;
    } else {
        ENSURE(blobs->large == large);
        blobs->large = large->next;
    }
    if (large->next != NULL) {
        large->next->previous = large->previous;
    }
    free(large);
}

struct blob blob_take(struct blobs *blobs, size_t size) {
    ENSURE(size <= UINT32_MAX);
    if (size == 0) {
        return (struct blob){NULL, 0, 0};
    }
    uint32_t class_index = class_of(size);
    if (class_index >= blobs->classes) {
        blobs->bytes_in_use += size;
        return (struct blob){take_large(blobs, size), (uint32_t)size, class_index};
    }
    size_t bytes = class_bytes(class_index);
    uint8_t *data = blobs->free[class_index] != NULL ? take_given(blobs, class_index, bytes) : take_fresh(blobs, bytes);
    memory_poison(data + size, bytes - size);
    blobs->bytes_in_use += bytes;
    return (struct blob){data, (uint32_t)size, class_index};
}

struct blob blob_lying_at(void *data, size_t size) {
    return (struct blob){data, (uint32_t)size, class_of(size)};
}

struct blob blob_copy(struct blobs *blobs, struct view view) {
    struct blob blob = blob_take(blobs, view.size);
    view_store(blob.data, view);
    return blob;
}

void blob_give(struct blobs *blobs, struct blob *blob) {
    if (blob->data == NULL) {
        return;
    }
    if (blob->class_index >= blobs->classes) {
        blobs->bytes_in_use -= blob->size;
        give_large(blobs, blob->data);
    } else {
        struct free_blob *given = (void *)blob->data;
        size_t bytes = class_bytes(blob->class_index);
        memory_unpoison(given, bytes);
        given->next = blobs->free[blob->class_index];
        blobs->free[blob->class_index] = given;
        blobs->bytes_in_use -= bytes;
        memory_poison(given, bytes);
    }
    *blob = (struct blob){NULL, 0, 0};
}
