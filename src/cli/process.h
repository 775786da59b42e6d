/* Runs another program as a child process. The child blocks no signal, and does not ignore SIGPIPE.
 *
 * This module calls fork() itself, because neither posix_spawn() nor libuv can end a child when its parent dies. */
#ifndef GRAMME_CLI_PROCESS_H
#define GRAMME_CLI_PROCESS_H

#include "base/buffer.h"

#include <sys/types.h>

enum process_kind {
    /* Has no input, and writes both streams to pipes. Gets SIGINT if this process dies. */
    PROCESS_BATCH,
    /* Shares standard input and standard error, and no other descriptor. Writes its output to a pipe. */
    PROCESS_INTERACTIVE,
    /* Has no input, and writes both streams to a log. Is in its own process group, so that Ctrl-C does not reach it.
     * Gets SIGTERM if this process dies. */
    PROCESS_SERVICE,
};

struct process_options {
    enum process_kind kind;
    const char *program;          /* is looked for in PATH, unless it has a slash */
    const char *const *arguments; /* from the program's name to NULL */
    char **environment;           /* NULL: that of this process, with `variable` */
    char *variable;               /* NAME=VALUE, or NULL */
    const char *folder;           /* NULL: that of this process */
    int log;                      /* the descriptor for PROCESS_SERVICE */
};

enum process_stream { PROCESS_OUTPUT, PROCESS_ERRORS, PROCESS_STREAM_COUNT };

struct process {
    pid_t pid;
    int pipes[PROCESS_STREAM_COUNT]; /* -1 after the end, or if the stream has no pipe */
    struct buffer unread[PROCESS_STREAM_COUNT];
    bool has_exited;
    int exit_code; /* -1 after a signal */
    int signal;    /* that ended the process, or 0 */
};

/* Returns false and sets errno if the program cannot be run. Otherwise process_finish() must follow. */
bool process_start(struct process *process, const struct process_options *options);
/* Waits up to that long for output. Returns false once the process has exited and its output has been read. */
bool process_poll(struct process *process, int timeout_ms);
/* The next complete line, which is valid until the next process_poll(). */
bool process_next_line(struct process *process, enum process_stream stream, struct view *ret_line);
/* Sends that signal if the process still runs, and kills it if it does not exit soon. Frees the unread output. */
void process_finish(struct process *process, int stop_signal);

#endif
