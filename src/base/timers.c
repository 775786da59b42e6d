#include "base/timers.h"

#include "base/ensure.h"

#include <stdlib.h>

/* A heap of four children each, half as deep as one of two. Places count from 1, so that 0 can mean "not scheduled";
 * the parent of place p is (p + 2) / 4. */
enum { CHILDREN = 4, CAPACITY_LEAST = 16 };

/* What is compared lies in the heap: thousands of timers, each in a structure of its own, are far apart in memory. */
struct timer_place {
    struct instant due;
    uint64_t sequence;
    struct timer *timer;
};

static bool earlier(const struct timer_place *a, const struct timer_place *b) {
    return a->due.ns != b->due.ns ? a->due.ns < b->due.ns : a->sequence < b->sequence;
}

static void put(struct timers *timers, size_t position, struct timer_place place) {
    timers->heap[position - 1] = place;
    place.timer->position = position;
}

static struct timer_place at(const struct timers *timers, size_t position) {
    return timers->heap[position - 1];
}

static void rise(struct timers *timers, size_t position, struct timer_place place) {
    while (position > 1) {
        size_t parent = (position + CHILDREN - 2) / CHILDREN;
        if (!earlier(&place, &timers->heap[parent - 1])) {
            break;
        }
        put(timers, position, at(timers, parent));
        position = parent;
    }
    put(timers, position, place);
}

static void sink(struct timers *timers, size_t position, struct timer_place place) {
    for (;;) {
        size_t first = CHILDREN * (position - 1) + 2;
        size_t end = first + CHILDREN <= timers->size + 1 ? first + CHILDREN : timers->size + 1;
        const struct timer_place *least = &place;
        size_t taken = 0;
        for (size_t child = first; child < end; child++) {
            if (earlier(&timers->heap[child - 1], least)) {
                least = &timers->heap[child - 1];
                taken = child;
            }
        }
        if (taken == 0) {
            break;
        }
        put(timers, position, *least);
        position = taken;
    }
    put(timers, position, place);
}

/* Finds the place of a timer that now holds a position which may be too high or too low for it. */
static void settle(struct timers *timers, size_t position, struct timer_place place) {
    rise(timers, position, place);
    if (place.timer->position == position) {
        sink(timers, position, place);
    }
}

void timers_init(struct timers *timers) {
    *timers = (struct timers){.heap = NULL};
}

void timers_release(struct timers *timers) {
    free(timers->heap);
    timers_init(timers);
}

void timers_stop(struct timers *timers) {
    for (; timers->size > 0; timers->size--) {
        at(timers, timers->size).timer->position = 0;
    }
    timers->is_stopped = true;
}

void timers_schedule(struct timers *timers, struct timer *timer, struct instant due) {
    if (timers->is_stopped) {
        return;
    }
    struct timer_place place = {due, timers->next_sequence++, timer};
    timer->due = due;
    if (timer->position != 0) {
        ENSURE(timer->position <= timers->size && at(timers, timer->position).timer == timer);
        settle(timers, timer->position, place);
        return;
    }
    if (timers->size == timers->capacity) {
        size_t capacity = timers->capacity == 0 ? CAPACITY_LEAST : timers->capacity * 2;
        struct timer_place *heap = realloc(timers->heap, capacity * sizeof(*heap));
        ENSURE(heap != NULL);
        timers->heap = heap;
        timers->capacity = capacity;
    }
    timers->size++;
    rise(timers, timers->size, place);
}

void timers_cancel(struct timers *timers, struct timer *timer) {
    size_t position = timer->position;
    if (position == 0) {
        return;
    }
    ENSURE(position <= timers->size && at(timers, position).timer == timer);
    timer->position = 0;
    struct timer_place last = at(timers, timers->size);
    timers->size--;
    if (last.timer != timer) {
        settle(timers, position, last);
    }
}

bool timers_next(const struct timers *timers, struct instant *ret_due) {
    if (timers->size == 0) {
        return false;
    }
    *ret_due = timers->heap[0].due;
    return true;
}

struct timer *timers_first(const struct timers *timers) {
    return timers->size > 0 ? timers->heap[0].timer : NULL;
}

struct timer *timers_expire(struct timers *timers, struct instant now) {
    if (timers->size == 0 || timers->heap[0].due.ns > now.ns) {
        return NULL;
    }
    struct timer *timer = timers->heap[0].timer;
    timers_cancel(timers, timer);
    return timer;
}
