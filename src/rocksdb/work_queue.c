#include "rocksdb/work_queue.h"

#include "base/ensure.h"

#include <errno.h>
#include <time.h>

void work_list_push(struct work_list *list, struct work_item *item) {
    item->next = NULL;
    if (list->first == NULL) {
        list->first = item;
    } else {
        list->last->next = item;
    }
    list->last = item;
}

struct work_item *work_list_take(struct work_list *list) {
    struct work_item *item = list->first;
    if (item != NULL) {
        list->first = item->next;
    }
    return item;
}

struct instant instant_now(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (struct instant){(uint64_t)now.tv_sec * NS_PER_S + (uint64_t)now.tv_nsec};
}

void condition_init(pthread_cond_t *condition) {
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(condition, &attributes);
    pthread_condattr_destroy(&attributes);
}

bool condition_wait(pthread_cond_t *condition, pthread_mutex_t *mutex, struct instant deadline) {
    if (deadline.ns == 0) {
        return pthread_cond_wait(condition, mutex) == 0;
    }
    if (deadline.ns <= instant_now().ns) {
        return false; /* without a system call */
    }
    struct timespec until = {(time_t)(deadline.ns / NS_PER_S), (long)(deadline.ns % NS_PER_S)};
    return pthread_cond_timedwait(condition, mutex, &until) != ETIMEDOUT;
}

void work_queue_init(struct work_queue *queue) {
    *queue = (struct work_queue){.stopped = false};
    pthread_mutex_init(&queue->mutex, NULL);
    condition_init(&queue->filled);
}

void work_queue_release(struct work_queue *queue) {
    ENSURE(queue->list.first == NULL);
    pthread_cond_destroy(&queue->filled);
    pthread_mutex_destroy(&queue->mutex);
}

void work_queue_push(struct work_queue *queue, struct work_item *item) {
    struct work_list list = {NULL, NULL};
    work_list_push(&list, item);
    work_queue_push_all(queue, &list);
}

void work_queue_push_all(struct work_queue *queue, struct work_list *list) {
    const bool has_several = list->first != list->last;
    pthread_mutex_lock(&queue->mutex);
    for (struct work_item *item; (item = work_list_take(list)) != NULL;) {
        work_list_push(&queue->list, item);
    }
    const bool wakes = queue->sleepers > 0;
    pthread_mutex_unlock(&queue->mutex);
    if (wakes) {
        (has_several ? pthread_cond_broadcast : pthread_cond_signal)(&queue->filled);
    }
}

bool work_queue_take(struct work_queue *queue, struct instant deadline, size_t most, struct work_list *ret_list) {
    *ret_list = (struct work_list){NULL, NULL};
    pthread_mutex_lock(&queue->mutex);
    queue->sleepers++;
    while (queue->list.first == NULL && !queue->stopped && condition_wait(&queue->filled, &queue->mutex, deadline)) {
    }
    queue->sleepers--;
    if (most == SIZE_MAX) {
        *ret_list = queue->list;
        queue->list = (struct work_list){NULL, NULL};
    }
    for (size_t i = 0; i < most && queue->list.first != NULL; i++) {
        work_list_push(ret_list, work_list_take(&queue->list));
    }
    pthread_mutex_unlock(&queue->mutex);
    return ret_list->first != NULL;
}

void work_queue_stop(struct work_queue *queue) {
    pthread_mutex_lock(&queue->mutex);
    queue->stopped = true;
    pthread_mutex_unlock(&queue->mutex);
    pthread_cond_broadcast(&queue->filled);
}
