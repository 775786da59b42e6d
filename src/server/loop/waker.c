#include "server/loop/waker.h"

#include "base/list.h"

#include <errno.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* The exchange makes visible what the callers wrote before they found a wake-up pending. */
static void on_readable(uv_poll_t *poll, int /* status */, int /* events */) {
    struct waker *waker = CONTAINER_OF(poll, struct waker, poll);
    eventfd_t count;
    (void)eventfd_read(waker->descriptor, &count);
    (void)atomic_exchange(&waker->is_pending, false);
    waker->on_wake(waker);
}

int waker_init(struct waker *waker, uv_loop_t *loop, void (*on_wake)(struct waker *waker)) {
    *waker = (struct waker){.descriptor = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK), .on_wake = on_wake};
    const int status =
        waker->descriptor < 0 ? uv_translate_sys_error(errno) : uv_poll_init(loop, &waker->poll, waker->descriptor);
    return status != 0 ? status : uv_poll_start(&waker->poll, UV_READABLE, on_readable);
}

void waker_release(struct waker *waker) {
    (void)close(waker->descriptor);
}

void waker_wake(struct waker *waker) {
    if (!atomic_exchange(&waker->is_pending, true)) {
        (void)eventfd_write(waker->descriptor, 1);
    }
}
