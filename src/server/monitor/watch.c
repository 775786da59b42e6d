#include "server/monitor/watch.h"

#include "base/ensure.h"
#include "base/heap.h"
#include "server/loop/loop.h"

#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

struct seat {
    pthread_mutex_t mutex; /* of what follows, up to the counts */
    struct buffer text;    /* not taken yet, or empty */
    struct ring *ring;
    struct table_metrics tables;
    struct buffer next; /* the loop's */
    _Atomic uint64_t answered;
};

struct watch {
    int descriptor;
    uint32_t shard_count;
    _Atomic uint64_t asked;
    struct seat seats[];
};

struct watch *watch_new(uint32_t shard_count) {
    struct watch *watch = heap_take_zeroed(sizeof(*watch) + shard_count * sizeof(struct seat));
    watch->shard_count = shard_count;
    watch->descriptor = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    ENSURE(watch->descriptor >= 0); /* there were descriptors when the limit was looked at */
    for (uint32_t index = 0; index < shard_count; index++) {
        pthread_mutex_init(&watch->seats[index].mutex, NULL);
        table_metrics_init(&watch->seats[index].tables);
    }
    return watch;
}

void watch_free(struct watch *watch) {
    if (watch == NULL) {
        return;
    }
    for (uint32_t index = 0; index < watch->shard_count; index++) {
        struct seat *seat = &watch->seats[index];
        buffer_release(&seat->text);
        buffer_release(&seat->next);
        table_metrics_release(&seat->tables);
        ring_free(seat->ring);
        pthread_mutex_destroy(&seat->mutex);
    }
    (void)close(watch->descriptor);
    heap_give(watch);
}

int watch_descriptor(const struct watch *watch) {
    return watch->descriptor;
}

bool watch_ask(struct watch *watch, struct node *node) {
    struct loop *loops = atomic_load(&node->loops);
    if (loops == NULL) {
        return false;
    }
    atomic_fetch_add(&watch->asked, 1);
    for (uint32_t index = 0; index < watch->shard_count; index++) {
        loop_wake(&loops[index]);
    }
    return true;
}

uint32_t watch_answered(const struct watch *watch) {
    uint64_t asked = atomic_load(&watch->asked);
    uint32_t count = 0;
    for (uint32_t index = 0; index < watch->shard_count; index++) {
        count += atomic_load(&watch->seats[index].answered) == asked ? 1 : 0;
    }
    return count;
}

void watch_take(struct watch *watch, uint32_t shard, struct buffer *text, struct ring **ring,
                struct table_metrics *tables) {
    struct seat *seat = &watch->seats[shard];
    pthread_mutex_lock(&seat->mutex);
    table_metrics_move(tables, &seat->tables);
    if (buffer_size(&seat->text) > 0) {
        buffer_swap(&seat->text, text);
        buffer_clear(&seat->text);
    }
    if (seat->ring != NULL) {
        ring_free(*ring);
        *ring = seat->ring;
        seat->ring = NULL;
    }
    pthread_mutex_unlock(&seat->mutex);
}

void watch_answer(struct loop *loop) {
    struct watch *watch = loop->node->watch;
    struct seat *seat = watch == NULL ? NULL : &watch->seats[loop->index];
    uint64_t asked = watch == NULL ? 0 : atomic_load_explicit(&watch->asked, memory_order_acquire);
    if (seat == NULL || atomic_load_explicit(&seat->answered, memory_order_relaxed) == asked) {
        return;
    }
    buffer_clear(&seat->next);
    assembly_write_snapshot(&loop->assembly, &seat->next);
    struct ring *ring = loop->index == 0 ? ring_retain(shard_ring(loop->shard)) : NULL;
    pthread_mutex_lock(&seat->mutex);
    buffer_swap(&seat->text, &seat->next);
    table_metrics_move(&seat->tables, &loop->assembly.table_metrics);
    struct ring *older = seat->ring;
    seat->ring = ring;
    pthread_mutex_unlock(&seat->mutex);
    ring_free(older);
    atomic_store(&seat->answered, asked);
    (void)eventfd_write(watch->descriptor, 1);
}
