#include "cli/remote/job.h"

#include "server/system/clock.h"

#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>
#include <uv.h>

static void erase_progress(struct job *job) {
    if (job->has_open_line) {
        fputs("\r\033[K", stderr);
    }
    job->has_open_line = false;
}

bool job_fail(struct job *job, const char *format, ...) {
    char text[2048];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    if (job_ok(job)) {
        erase_progress(job);
        command_complain(job->command, "%s", text);
        job->exit_code = EXIT_CODE_FAILURE;
    }
    return false;
}

void job_print(struct job *job, const char *format, ...) {
    va_list arguments;
    erase_progress(job);
    va_start(arguments, format);
    vprintf(format, arguments);
    va_end(arguments);
    putchar('\n');
    (void)fflush(stdout);
}

void job_notify(struct job *job, const char *format, ...) {
    va_list arguments;
    erase_progress(job);
    va_start(arguments, format);
    vfprintf(stderr, format, arguments);
    va_end(arguments);
    fputc('\n', stderr);
}

void job_progress(struct job *job, const char *format, ...) {
    int64_t now_ms = clock_now_ms();
    va_list arguments;
    if (job->progress_at_ms == 0) {
        job->progress_at_ms = now_ms;
    }
    if (now_ms - job->progress_at_ms < 1000 || job->hides_progress || !job_ok(job)) {
        return;
    }
    erase_progress(job);
    va_start(arguments, format);
    vfprintf(stderr, format, arguments);
    va_end(arguments);
    job->progress_at_ms = now_ms;
    job->has_open_line = isatty(STDERR_FILENO) != 0;
    fputs(job->has_open_line ? "" : "\n", stderr);
}

void job_tick(struct job *job) {
    if (job->on_tick != NULL) {
        job->on_tick(job->self);
    }
}

void job_sleep(struct job *job, int64_t ms) {
    enum { TICK_MS = 20 };
    for (int64_t until_ms = clock_now_ms() + ms; ms > 0; ms = until_ms - clock_now_ms()) {
        uv_sleep(ms < TICK_MS ? (unsigned)ms : TICK_MS);
        job_tick(job);
    }
}

bool job_retry(struct job *job, struct retry *retry, const char *problem) {
    enum { REPORT_MS = 5000, PAUSE_MS_MIN = 5, PAUSE_MS_MAX = 500 };
    int64_t now_ms = clock_now_ms();
    if (retry->began_ms == 0) {
        *retry = (struct retry){now_ms, now_ms};
    }
    int64_t waited_ms = now_ms - retry->began_ms;
    if (waited_ms >= (int64_t)job->timeout_s * 1000) {
        return job_fail(job, "gave up after %u s (--timeout): %s", job->timeout_s, problem);
    }
    if (now_ms - retry->reported_ms >= REPORT_MS) {
        job_notify(job, "waiting: %s", problem);
        retry->reported_ms = now_ms;
    }
    job_sleep(job, PAUSE_MS_MIN + (waited_ms / 2 < PAUSE_MS_MAX ? waited_ms / 2 : PAUSE_MS_MAX));
    return job_ok(job);
}

void job_retry_rest(struct job *job, struct retry *retry, size_t before, size_t left, const char *problem) {
    *retry = left < before ? (struct retry){0} : *retry;
    if (left > 0) {
        (void)job_retry(job, retry, problem);
    }
}

struct quoted quote(struct view bytes) {
    struct quoted quoted = {"\""};
    size_t size = 1;
    size_t i = 0;
    for (; i < bytes.size && size + sizeof("\\xff\"...") <= sizeof(quoted.text); i++) {
        uint8_t byte = bytes.data[i];
        if (byte < ' ' || byte > '~') {
            size += (size_t)snprintf(quoted.text + size, sizeof(quoted.text) - size, "\\x%02x", byte);
            continue;
        }
        if (byte == '"' || byte == '\\') {
            quoted.text[size++] = '\\';
        }
        quoted.text[size++] = (char)byte;
    }
    snprintf(quoted.text + size, sizeof(quoted.text) - size, "\"%s", i < bytes.size ? "..." : "");
    return quoted;
}
