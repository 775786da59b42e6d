#include "server/loop/slice.h"

#include <sched.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { SLICE_NS = 100 * 1000 }; /* the least that there is */

/* The first version of the kernel's struct sched_attr, which glibc declares only from 2.41 on. */
struct scheduling {
    uint32_t size;
    uint32_t policy;
    uint64_t flags;
    int32_t nice;
    uint32_t priority;
    uint64_t runtime_ns;
    uint64_t deadline_ns;
    uint64_t period_ns;
};

void slice_shorten(void) {
    struct scheduling scheduling = {0};
    if (prctl(PR_GET_SECCOMP) != 0 || syscall(SYS_sched_getattr, 0, &scheduling, sizeof(scheduling), 0) != 0 ||
        scheduling.policy != SCHED_OTHER) {
        return;
    }
    scheduling.runtime_ns = SLICE_NS;
    (void)syscall(SYS_sched_setattr, 0, &scheduling, 0); /* it serves without, too */
}
