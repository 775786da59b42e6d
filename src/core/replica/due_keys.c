#include "replica/due_keys.h"

#include "base/heap.h"

static size_t stride_of(size_t key_bytes) {
    const size_t alignment = alignof(struct due_key);
    return sizeof(struct due_key) + (key_bytes + alignment - 1) / alignment * alignment;
}

static struct due_key *key_at(void *base, size_t offset) {
    void *address = (uint8_t *)base + offset;
    return address;
}

struct due_key *due_keys_next(struct due_keys *list, struct due_key *after) {
    if (list == NULL) {
        return NULL;
    }
    struct due_key *next = after == NULL ? key_at(list + 1, 0) : key_at(after, stride_of(after->key_bytes));
    return next < key_at(list + 1, list->bytes) ? next : NULL;
}

struct due_key *due_keys_find(struct due_keys *list, uint64_t place, struct view key) {
    struct due_key *listed = due_keys_next(list, NULL);
    while (listed != NULL && (listed->place != place || !view_equal(due_key_name(listed), key))) {
        listed = due_keys_next(list, listed);
    }
    return listed;
}

void due_keys_clear(struct due_keys **list, size_t *total_bytes) {
    if (*list != NULL) {
        *total_bytes -= sizeof(**list) + (*list)->capacity;
        heap_give(*list);
        *list = NULL;
    }
}

static void resize(struct due_keys **list, size_t capacity, size_t *total_bytes) {
    struct due_keys *resized = heap_take(sizeof(*resized) + capacity);
    *resized = (struct due_keys){0};
    if (*list != NULL) {
        memcpy(resized, *list, sizeof(*resized) + (*list)->bytes);
    }
    due_keys_clear(list, total_bytes);
    resized->capacity = (uint32_t)capacity;
    *total_bytes += sizeof(*resized) + capacity;
    *list = resized;
}

struct due_key *due_keys_add(struct due_keys **list, uint64_t place, struct view key, size_t *total_bytes) {
    const size_t used = *list == NULL ? 0 : (*list)->bytes;
    const size_t needed = used + stride_of(key.size);
    if (needed > DUE_KEYS_BYTES_MAX) {
        return NULL;
    }
    if (*list == NULL || needed > (*list)->capacity) {
        resize(list, needed + used / 4, total_bytes);
    }
    struct due_key *listed = key_at(*list + 1, used);
    *listed = (struct due_key){.place = place, .key_bytes = (uint16_t)key.size};
    view_store((uint8_t *)(listed + 1), key);
    (*list)->bytes = (uint32_t)needed;
    return listed;
}

void due_keys_tidy(struct due_keys **list, size_t *total_bytes) {
    struct due_keys *keys = *list;
    if (keys == NULL) {
        return;
    }
    size_t kept = 0;
    keys->earliest = (struct due_time){0};
    for (struct due_key *listed = due_keys_next(keys, NULL), *next; listed != NULL; listed = next) {
        next = due_keys_next(keys, listed);
        if (due_time_is_set(listed->time)) {
            struct due_key *target = key_at(keys + 1, kept);
            due_time_bring_forward(&keys->earliest, listed->time);
            kept += stride_of(listed->key_bytes);
            if (target != listed) {
                memmove(target, listed, stride_of(listed->key_bytes));
            }
        }
    }
    keys->bytes = (uint32_t)kept;
    if (kept == 0) {
        due_keys_clear(list, total_bytes);
    } else if (kept < keys->capacity / 2) {
        resize(list, kept, total_bytes);
    }
}
