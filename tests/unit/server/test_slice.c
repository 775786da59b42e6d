/* A shorter slice is asked for only where that does no harm. Each case has a process of its own. */
#include "server/loop/slice.h"

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static void holds_in_a_child(bool (*holds)(void)) {
    int status = -1;
    pid_t child = fork();
    if (child == 0) {
        _exit(holds() ? 0 : 1);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

/* 0 where the kernel has no such thing. */
static uint64_t slice_ns(void) {
    uint64_t words[6] = {0};
    (void)syscall(SYS_sched_getattr, 0, words, sizeof(words), 0);
    return words[3];
}

static bool is_short_and_as_nice(void) {
    uint64_t before = slice_ns();
    bool is_nice = setpriority(PRIO_PROCESS, 0, 19) == 0;
    slice_shorten();
    bool stays = before == 0 || prctl(PR_GET_SECCOMP) != 0;
    return is_nice && getpriority(PRIO_PROCESS, 0) == 19 && slice_ns() == (stays ? before : 100 * 1000);
}

static bool stays_a_batch(void) {
    bool is_batch = sched_setscheduler(0, SCHED_BATCH, &(struct sched_param){0}) == 0;
    uint64_t before = slice_ns();
    slice_shorten();
    return is_batch && sched_getscheduler(0) == SCHED_BATCH && slice_ns() == before;
}

/* As systemd's SystemCallFilter=~@resources does. */
static bool outlives_a_filter(void) {
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_sched_setattr, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_KILL_PROCESS),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog filter = {sizeof(steps) / sizeof(steps[0]), steps};
    bool is_filtered =
        prctl(PR_SET_NO_NEW_PRIVS, 1UL, 0UL, 0UL, 0UL) == 0 && prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0;
    slice_shorten();
    return is_filtered;
}

static void the_slice_is_shorter_and_nothing_else_changes(void **state) {
    (void)state;
    holds_in_a_child(is_short_and_as_nice);
    holds_in_a_child(stays_a_batch);
}

static void a_filter_of_system_calls_kills_no_node(void **state) {
    (void)state;
    holds_in_a_child(outlives_a_filter);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_slice_is_shorter_and_nothing_else_changes),
        cmocka_unit_test(a_filter_of_system_calls_kills_no_node),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
