#include "cli/process.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <unistd.h>

#include <cmocka.h>

static void run_script(struct process *process, struct process_options options, const char *script) {
    options.program = "sh";
    options.arguments = (const char *[]){"sh", "-c", script, NULL};
    assert_true(process_start(process, &options));
    while (process_poll(process, 100)) {
    }
}

static void expect_line(struct process *process, enum process_stream stream, const char *text) {
    struct view line;
    assert_true(process_next_line(process, stream, &line));
    assert_true(view_equal(line, view_of_string(text)));
}

static void test_output_and_exit_code_are_collected(void **state) {
    (void)state;
    struct process process;
    (void)signal(SIGCHLD, SIG_IGN);
    run_script(&process, (struct process_options){.kind = PROCESS_BATCH, .variable = (char[]){"A=b"}, .folder = "/"},
               "cat; echo $A; printf %s \"$(pwd)\" >&2; exit 127");
    expect_line(&process, PROCESS_OUTPUT, "b");
    expect_line(&process, PROCESS_ERRORS, "/");
    process_finish(&process, SIGINT);
    assert_true(process.exit_code == 127 && process.signal == 0);
}

static void test_a_missing_program_sets_errno(void **state) {
    (void)state;
    for (enum process_kind kind = PROCESS_BATCH; kind <= PROCESS_SERVICE; kind++) {
        const char *const arguments[] = {"/no/such/program", NULL};
        const struct process_options options = {
            .kind = kind, .program = arguments[0], .arguments = arguments, .log = STDERR_FILENO};
        struct process process;
        assert_false(process_start(&process, &options));
        assert_int_equal(errno, ENOENT);
    }
}

/* A password file can be /dev/fd/N for restic, but a credential_process must not get the import's connections. */
static void test_only_a_batch_job_inherits_descriptors(void **state) {
    (void)state;
    const int descriptor = fcntl(STDERR_FILENO, F_DUPFD, 99);
    assert_int_equal(descriptor, 99);
    for (enum process_kind kind = PROCESS_BATCH; kind <= PROCESS_INTERACTIVE; kind++) {
        struct process process;
        run_script(&process, (struct process_options){.kind = kind}, "test -L /proc/self/fd/99");
        process_finish(&process, SIGKILL);
        assert_int_equal(process.exit_code, kind == PROCESS_BATCH ? 0 : 1);
    }
    close(descriptor);
}

static void test_the_child_does_not_ignore_sigpipe(void **state) {
    (void)state;
    struct process process;
    (void)signal(SIGPIPE, SIG_IGN);
    run_script(&process, (struct process_options){.kind = PROCESS_INTERACTIVE}, "kill -PIPE $$");
    (void)signal(SIGPIPE, SIG_DFL);
    process_finish(&process, SIGKILL);
    assert_true(process.exit_code == -1 && process.signal == SIGPIPE);
}

static void test_a_service_has_its_own_group_and_blocks_no_signal(void **state) {
    (void)state;
    const char *const arguments[] = {"sleep", "60", NULL};
    const struct process_options options = {
        .kind = PROCESS_SERVICE, .program = "sleep", .arguments = arguments, .log = STDERR_FILENO};
    struct process process;
    sigset_t all;
    sigset_t before;
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, &before);
    assert_true(process_start(&process, &options));
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    assert_int_equal(getpgid(process.pid), process.pid);
    process_finish(&process, SIGTERM);
    assert_int_equal(process.signal, SIGTERM);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_output_and_exit_code_are_collected),
        cmocka_unit_test(test_a_missing_program_sets_errno),
        cmocka_unit_test(test_only_a_batch_job_inherits_descriptors),
        cmocka_unit_test(test_the_child_does_not_ignore_sigpipe),
        cmocka_unit_test(test_a_service_has_its_own_group_and_blocks_no_signal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
