/* Lets any thread wake an event loop. Several calls may share one callback.
 *
 * It replaces uv_async_t. Before libuv 1.45, the woken thread spins until the caller has returned from its system call,
 * which is long whenever the woken thread has taken the caller's core. */
#ifndef GRAMME_SERVER_LOOP_WAKER_H
#define GRAMME_SERVER_LOOP_WAKER_H

#include <stdatomic.h>
#include <uv.h>

struct waker {
    uv_poll_t poll; /* close it with uv_close() before the loop ends */
    int descriptor;
    atomic_bool is_pending;
    void (*on_wake)(struct waker *waker);
};

/* Returns 0, or one of libuv's errors. */
int waker_init(struct waker *waker, uv_loop_t *loop, void (*on_wake)(struct waker *waker));
/* No thread may use the waker from now on. */
void waker_release(struct waker *waker);
void waker_wake(struct waker *waker);

#endif
