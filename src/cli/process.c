#include "cli/process.h"

#include "server/system/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { READ_BYTES = 64 * 1024, STOP_MS = 5000, EXIT_POLL_MS = 5 };
/* The child reports the errno of a failed start through a third pipe. */
enum { FAILURE_PIPE = PROCESS_STREAM_COUNT, PIPE_COUNT };

static void close_pipe(int *descriptor) {
    if (*descriptor >= 0) {
        close(*descriptor);
    }
    *descriptor = -1;
}

/* Runs in the child. Returns false and sets errno on a failure. */
static bool prepare_child(const struct process_options *options, int pipes[PIPE_COUNT][2], pid_t parent) {
    if (options->kind == PROCESS_INTERACTIVE) {
        const int last = STDERR_FILENO + 1;
        if (dup2(pipes[PROCESS_OUTPUT][1], STDOUT_FILENO) < 0 || dup2(pipes[FAILURE_PIPE][1], last) < 0) {
            return false;
        }
        pipes[FAILURE_PIPE][1] = last;
        closefrom(last + 1);
        return fcntl(last, F_SETFD, FD_CLOEXEC) == 0;
    }
    const bool is_service = options->kind == PROCESS_SERVICE;
    (void)prctl(PR_SET_PDEATHSIG, is_service ? SIGTERM : SIGINT);
    if (getppid() != parent) {
        _exit(EXIT_FAILURE); /* the parent died before prctl() */
    }
    if (is_service) {
        (void)setpgid(0, 0);
    } else {
        /* If the parent dies, SIGPIPE must not end the child before it has cleaned up. */
        (void)fcntl(pipes[PROCESS_OUTPUT][0], F_SETFD, 0);
        (void)fcntl(pipes[PROCESS_ERRORS][0], F_SETFD, 0);
    }
    const int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
    return nothing >= 0 && dup2(nothing, STDIN_FILENO) >= 0 &&
           dup2(is_service ? options->log : pipes[PROCESS_OUTPUT][1], STDOUT_FILENO) >= 0 &&
           dup2(is_service ? options->log : pipes[PROCESS_ERRORS][1], STDERR_FILENO) >= 0;
}

[[noreturn]] static void become_child(const struct process_options *options, int pipes[PIPE_COUNT][2], pid_t parent) {
    sigset_t none;
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    (void)signal(SIGPIPE, SIG_DFL);
    if (prepare_child(options, pipes, parent) && (options->folder == NULL || chdir(options->folder) == 0) &&
        (options->variable == NULL || putenv(options->variable) == 0)) {
        /* NOLINTNEXTLINE(performance-no-int-to-ptr): exec changes no argument */
        char *const *arguments = (char *const *)(uintptr_t)options->arguments;
        execvpe(options->program, arguments, options->environment != NULL ? options->environment : environ);
    }
    const int error = errno;
    (void)!write(pipes[FAILURE_PIPE][1], &error, sizeof(error));
    _exit(EXIT_FAILURE);
}

bool process_start(struct process *process, const struct process_options *options) {
    int pipes[PIPE_COUNT][2] = {{-1, -1}, {-1, -1}, {-1, -1}};
    const pid_t parent = getpid();
    const bool has_pipes = (options->kind == PROCESS_SERVICE || pipe2(pipes[PROCESS_OUTPUT], O_CLOEXEC) == 0) &&
                           (options->kind != PROCESS_BATCH || pipe2(pipes[PROCESS_ERRORS], O_CLOEXEC) == 0) &&
                           pipe2(pipes[FAILURE_PIPE], O_CLOEXEC) == 0;
    (void)signal(SIGCHLD, SIG_DFL); /* if it is ignored, the exit code is lost */
    const pid_t pid = has_pipes ? fork() : -1;
    int error = pid < 0 ? errno : 0;
    if (pid == 0) {
        become_child(options, pipes, parent);
    }
    for (size_t i = 0; i < PIPE_COUNT; i++) {
        close_pipe(&pipes[i][1]);
    }
    while (pid > 0 && read(pipes[FAILURE_PIPE][0], &error, sizeof(error)) < 0 && errno == EINTR) {
    }
    close_pipe(&pipes[FAILURE_PIPE][0]);
    *process = (struct process){
        .pid = pid, .pipes = {pipes[PROCESS_OUTPUT][0], pipes[PROCESS_ERRORS][0]}, .has_exited = pid < 0};
    if (error != 0) {
        process_finish(process, SIGKILL);
    }
    errno = error;
    return error == 0;
}

static void check_exit(struct process *process, int options) {
    int status;
    if (!process->has_exited && waitpid(process->pid, &status, options) == process->pid) {
        process->has_exited = true;
        process->exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : -1;
        process->signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    }
}

static void read_pipe(struct process *process, size_t stream) {
    struct buffer *unread = &process->unread[stream];
    const ssize_t count = read(process->pipes[stream], buffer_reserve(unread, READ_BYTES), READ_BYTES);
    if (count > 0) {
        buffer_commit(unread, (size_t)count);
    } else if (count == 0 || errno != EINTR) {
        close_pipe(&process->pipes[stream]);
        buffer_append_string(unread, buffer_size(unread) > 0 ? "\n" : "");
    }
}

/* A grandchild such as ssh can keep a pipe open, so the end of the output is not awaited after the exit. */
bool process_poll(struct process *process, int timeout_ms) {
    struct pollfd waits[] = {{process->pipes[0], POLLIN, 0}, {process->pipes[1], POLLIN, 0}};
    const bool is_closed = process->pipes[0] < 0 && process->pipes[1] < 0;
    check_exit(process, WNOHANG);
    timeout_ms = is_closed && timeout_ms > 0 ? EXIT_POLL_MS : timeout_ms;
    const int ready = poll(waits, PROCESS_STREAM_COUNT, process->has_exited ? 0 : timeout_ms);
    for (size_t stream = 0; ready > 0 && stream < PROCESS_STREAM_COUNT; stream++) {
        if (waits[stream].revents != 0) {
            read_pipe(process, stream);
        }
    }
    return ready != 0 || !process->has_exited;
}

bool process_next_line(struct process *process, enum process_stream stream, struct view *ret_line) {
    const struct view unread = buffer_view(&process->unread[stream]);
    const size_t size = view_find(unread, '\n');
    if (size == unread.size) {
        return false;
    }
    *ret_line = view_truncated(unread, size);
    buffer_consume(&process->unread[stream], size + 1);
    return true;
}

void process_finish(struct process *process, int stop_signal) {
    if (!process->has_exited) {
        const int64_t deadline_ms = clock_now_ms() + STOP_MS;
        (void)kill(process->pid, stop_signal);
        while (stop_signal != SIGKILL && clock_now_ms() < deadline_ms && process_poll(process, EXIT_POLL_MS)) {
        }
    }
    if (!process->has_exited) {
        (void)kill(process->pid, SIGKILL);
        check_exit(process, 0);
    }
    for (size_t stream = 0; stream < PROCESS_STREAM_COUNT; stream++) {
        close_pipe(&process->pipes[stream]);
        buffer_release(&process->unread[stream]);
    }
}
