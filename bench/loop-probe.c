/* A library that bench/overload preloads into servers. It records the most CPU time that a thread uses between two
 * polls, and can make the process slower. The benchmark reaches it through the file $LOOP_PROBE/PID. */
#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { SLEEP_MIN_US = 2000, KERNEL_SIGNAL_SET_BYTES = 8 };

static struct probe {
    _Atomic uint64_t longest_turn_us;
    _Atomic uint64_t sleep_factor; /* a thread sleeps that many times as long as it has worked */
} *probe;

__attribute__((constructor)) static void map_probe(void) {
    char path[PATH_MAX];
    const char *folder = getenv("LOOP_PROBE");
    const bool has_path = folder != NULL && snprintf(path, sizeof(path), "%s/%d", folder, getpid()) < PATH_MAX;
    const int file = has_path ? open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600) : -1;
    probe = file >= 0 && ftruncate(file, sizeof(*probe)) == 0
                ? mmap(NULL, sizeof(*probe), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0)
                : MAP_FAILED;
    if (probe == MAP_FAILED) {
        perror("loop-probe: cannot create a file in $LOOP_PROBE");
        _exit(EXIT_FAILURE);
    }
    close(file);
}

static void end_turn(void) {
    static thread_local uint64_t polled_us;
    static thread_local uint64_t debt_us;
    struct timespec used;
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    const uint64_t used_us = (uint64_t)used.tv_sec * 1000000 + (uint64_t)used.tv_nsec / 1000;
    const uint64_t turn_us = used_us - polled_us;
    uint64_t longest_us = probe->longest_turn_us;
    while (turn_us > longest_us && !atomic_compare_exchange_weak(&probe->longest_turn_us, &longest_us, turn_us)) {
    }
    polled_us = used_us;
    debt_us += turn_us * probe->sleep_factor;
    if (debt_us >= SLEEP_MIN_US) {
        (void)usleep((useconds_t)debt_us);
        debt_us = 0;
    }
}

int epoll_pwait(int epfd, struct epoll_event *events, int maxevents, int timeout, const sigset_t *ss) {
    end_turn();
    return (int)syscall(SYS_epoll_pwait, epfd, events, maxevents, timeout, ss, KERNEL_SIGNAL_SET_BYTES);
}

int epoll_wait(int epfd, struct epoll_event *events, int maxevents, int timeout) {
    return epoll_pwait(epfd, events, maxevents, timeout, NULL);
}
