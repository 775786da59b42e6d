#include "cli/dynamodb/aws/aws_process.h"

#include "base/numbers.h"
#include "cli/dynamodb/export_files.h"
#include "cli/dynamodb/aws/shell_words.h"
#include "cli/process.h"
#include "server/system/clock.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>

/* The AWS CLI also renews keys 15 minutes before they expire. */
enum { RENEWAL_LEAD_MS = 15 * 60 * 1000, PAUSE_MS_MIN = 1000, PAUSE_MS_MAX = 60 * 1000 };
enum { OUTPUT_BYTES_MAX = 1024 * 1024, POLL_MS = 10 };

/* Returns NULL or what went wrong. */
static const char *run(const char *const *words, uint32_t timeout_s, struct arena *arena, struct view *ret_output) {
    const struct process_options options = {.kind = PROCESS_INTERACTIVE, .program = words[0], .arguments = words};
    const int64_t until_ms = clock_now_ms() + (int64_t)timeout_s * 1000;
    const char *problem = NULL;
    struct process process;
    if (!process_start(&process, &options)) {
        return arena_printf(arena,
                            "cannot be started: %s. It runs without a shell, so give its whole path, without ~ or "
                            "variables",
                            strerror(errno));
    }
    while (problem == NULL && process_poll(&process, POLL_MS)) {
        if (buffer_size(&process.unread[PROCESS_OUTPUT]) > OUTPUT_BYTES_MAX) {
            problem = "printed more than 1 MiB";
        } else if (!process.has_exited && clock_now_ms() >= until_ms) {
            problem = arena_printf(arena, "did not end within %u s (--timeout)", timeout_s);
        }
    }
    *ret_output = arena_copy(arena, buffer_view(&process.unread[PROCESS_OUTPUT]));
    process_finish(&process, SIGKILL);
    if (problem != NULL || process.exit_code == 0) {
        return problem;
    }
    return process.signal != 0 ? arena_printf(arena, "was killed by signal %d", process.signal)
                               : arena_printf(arena, "exited with %d", process.exit_code);
}

static bool have_expired(const struct aws_keys *keys) {
    return keys->id == NULL || (keys->expires_at_ms != 0 && keys->expires_at_ms <= unix_time_ms());
}

/* The problem names only the program, because its arguments can be secret. So can a first word such as TOKEN=x. */
static const char *fetch(struct view command, uint32_t timeout_s, struct arena *arena, struct aws_keys *ret_keys) {
    struct shell_words words;
    struct view output = {0};
    if (!shell_words_split(command, arena, &words) || words.count == 0) {
        return "is not a valid command; check its quotes and backslashes";
    }
    const char *problem = run((const char *const *)words.all, timeout_s, arena, &output);
    if (problem == NULL && (problem = aws_keys_parse(output, arena, ret_keys)) != NULL) {
        problem = arena_printf(arena, "has invalid output: %s", problem);
    } else if (problem == NULL && have_expired(ret_keys)) {
        problem = "printed keys that have expired; log in again, and check this machine's clock";
    }
    const struct view program = view_of(words.all[0], strcspn(words.all[0], "= "));
    return problem == NULL ? NULL : arena_printf(arena, "%s %s", quote(program).text, problem);
}

/* Short-lived keys are renewed at half their remaining time. That also spares a program that answers from a cache. */
static uint64_t pause_before_renewal(const struct aws_process *process, uint64_t now_ms) {
    const uint64_t expires_at_ms = process->keys.expires_at_ms;
    const uint64_t left_ms = expires_at_ms > now_ms ? expires_at_ms - now_ms : 0;
    if (process->problem[0] != '\0') {
        return max_u64(PAUSE_MS_MIN, min_u64(left_ms / 2, PAUSE_MS_MAX));
    }
    if (expires_at_ms == 0) {
        return UINT64_MAX - now_ms;
    }
    return left_ms - min_u64(left_ms / 2, RENEWAL_LEAD_MS);
}

static void renew(struct aws_process *process, struct job *job) {
    struct arena arena = {0};
    struct aws_keys keys = {0};
    const char *problem = fetch(buffer_view(&process->command), job->timeout_s, &arena, &keys);
    if (problem == NULL) {
        arena_release(&process->arena);
        process->arena = arena;
        process->keys = keys;
        process->problem[0] = '\0';
    } else {
        (void)snprintf(process->problem, sizeof(process->problem), "the profile's credential_process %s", problem);
        arena_release(&arena);
        if (!have_expired(&process->keys)) {
            job_notify(job, "warning: %s; the import goes on with the keys that it has", process->problem);
        }
    }
    process->ran_at_ms = unix_time_ms();
    process->renews_at_ms = process->ran_at_ms + pause_before_renewal(process, process->ran_at_ms);
}

const char *aws_process_keys(struct aws_process *process, struct view command, struct job *job,
                             struct aws_keys *ret_keys) {
    if (!view_equal(command, buffer_view(&process->command))) {
        aws_process_release(process);
        buffer_set(&process->command, command);
    }
    if (unix_time_ms() >= process->renews_at_ms) {
        renew(process, job);
    }
    if (process->problem[0] != '\0' && have_expired(&process->keys)) {
        return process->problem;
    }
    *ret_keys = process->keys;
    return NULL;
}

void aws_process_note_refusal(struct aws_process *process) {
    process->renews_at_ms = min_u64(process->renews_at_ms, process->ran_at_ms + PAUSE_MS_MIN);
}

void aws_process_release(struct aws_process *process) {
    buffer_release(&process->command);
    arena_release(&process->arena);
    *process = (struct aws_process){0};
}
