/* One run of `gramme import` or `gramme export`: its first failure, its patience, and what it prints. Results go to
 * standard output, and progress and errors to standard error. */
#ifndef GRAMME_CLI_REMOTE_JOB_H
#define GRAMME_CLI_REMOTE_JOB_H

#include "base/view.h"
#include "cli/command.h"

enum { JOB_TIMEOUT_S_DEFAULT = 300, JOB_TIMEOUT_S_MAX = 7 * 24 * 3600 };

struct job {
    const struct command *command;
    const char *unit;        /* what an import counts: "key" or "item" */
    const char *target_name; /* in messages */
    uint32_t timeout_s;      /* for how long a server may fail before the job gives up */
    int exit_code;           /* sticky */
    /* May be NULL. Called between requests and while waiting; must not send requests through a `struct remote`. */
    void (*on_tick)(void *self);
    void *self;
    bool hides_progress;
    int64_t progress_at_ms;
    bool has_open_line; /* of progress, on a terminal */
};

static inline bool job_ok(const struct job *job) {
    return job->exit_code == EXIT_CODE_OK;
}

/* Prints only the first failure. Returns false. */
__attribute__((format(printf, 2, 3))) bool job_fail(struct job *job, const char *format, ...);
__attribute__((format(printf, 2, 3))) void job_print(struct job *job, const char *format, ...);
/* Prints a line of progress that stays. */
__attribute__((format(printf, 2, 3))) void job_notify(struct job *job, const char *format, ...);
/* Prints at most once a second. */
__attribute__((format(printf, 2, 3))) void job_progress(struct job *job, const char *format, ...);
void job_tick(struct job *job);
void job_sleep(struct job *job, int64_t ms);

/* A series of failed attempts. Starts as zero. */
struct retry {
    int64_t began_ms;
    int64_t reported_ms;
};

/* Pauses before the next attempt. Fails the job and returns false once the series has lasted for `timeout_s`. */
bool job_retry(struct job *job, struct retry *retry, const char *problem);
/* Like job_retry(), after an attempt that has left some of `before` requests. Any progress starts a new series. */
void job_retry_rest(struct job *job, struct retry *retry, size_t before, size_t left, const char *problem);

struct quoted {
    char text[400];
};

/* Untrusted bytes in double quotes, with the escapes that redis-cli reads. A long text is shortened. */
struct quoted quote(struct view bytes);

static inline const char *plural(uint64_t count) {
    return count == 1 ? "" : "s";
}

#endif
