#include "cli/archive/restic.h"

#include "base/hashing/hash.h"
#include "base/numbers.h"
#include "cli/archive/environment.h"
#include "cli/archive/local_state.h"
#include "cli/dynamodb/export_files.h"
#include "cli/process.h"
#include "cli/remote/reply.h"
#include "server/system/clock.h"

#include <errno.h>
#include <signal.h>

/* restic 0.18 retries each request for 15 minutes, during which no other backup could start. */
enum { RETRYING_S_MAX = 30, RETRIES_MIN = 3, POLL_MS = 200, MESSAGE_BYTES_MAX = 1200, SILENT_S_MAX = 3600 };
enum { SIGNAL_EXIT_CODES = 128, LOCK_REFUSALS_MAX = 2 };

struct attempt {
    struct archive *archive;
    const struct restic_command *command;
    struct process process;
    struct buffer errors; /* the last lines of standard error */
    uint64_t progress;
    uint64_t last_line_hash; /* without its elapsed time */
    int64_t progress_at_ms;
    uint32_t retries; /* since the last progress */
    int64_t first_retry_ms;
    int64_t last_retry_ms;
    uint32_t lock_refusals; /* failed requests to save a lock */
    bool had_lock_trouble;  /* so even a successful restic may have left a lock */
    bool has_progressed;
};

static void take_error(struct attempt *attempt, struct view line) {
    struct buffer message = {0};
    restic_message_read(&message, line);
    restic_hide_secrets(attempt->archive->address, &message);
    const struct view text = view_truncated(buffer_view(&message), MESSAGE_BYTES_MAX);
    const bool is_retry = text_contains(text, "retrying after");
    /* restic 0.14 leaves such a snapshot out of its list, and still exits with 0. */
    if (text_contains(text, "could not load snapshot") || text_contains(text, "failed to load snapshot")) {
        attempt->archive->unreadable_snapshots++;
    }
    attempt->lock_refusals += text_contains(text, "Save(<lock/") ? 1 : 0;
    attempt->had_lock_trouble |= text_contains(text, "<lock/") || text_contains(text, "while unlocking");
    if (is_retry) {
        attempt->last_retry_ms = clock_now_ms();
        attempt->first_retry_ms = attempt->retries++ == 0 ? attempt->last_retry_ms : attempt->first_retry_ms;
    }
    if (is_retry || buffer_size(&attempt->errors) + text.size > MESSAGE_BYTES_MAX) {
        buffer_clear(&attempt->errors);
    }
    buffer_append_string(&attempt->errors, text.size > 0 && buffer_size(&attempt->errors) > 0 ? " " : "");
    buffer_append_view(&attempt->errors, text);
    buffer_release(&message);
}

/* While restic waits for the store, it repeats its progress line with only a new elapsed time, such as [0:05]. */
static bool is_new_line(struct attempt *attempt, struct view line) {
    if (view_starts_with(line, VIEW("["))) {
        (void)view_take_until(&line, ']');
    }
    const uint64_t last_hash = attempt->last_line_hash;
    attempt->last_line_hash = hash64(line, 0);
    return attempt->last_line_hash != last_hash;
}

static void take_output(struct attempt *attempt) {
    const struct restic_command *command = attempt->command;
    uint64_t progress = attempt->progress;
    struct view line;
    while (process_next_line(&attempt->process, PROCESS_OUTPUT, &line)) {
        progress += is_new_line(attempt, line) ? 1 : 0;
        if (command->on_line != NULL) {
            command->on_line(command->self, line);
        }
    }
    progress = command->progress != NULL ? command->progress(command->self) : progress;
    if (progress != attempt->progress) {
        attempt->progress = progress;
        attempt->progress_at_ms = clock_now_ms();
        attempt->retries = 0;
        attempt->has_progressed = true;
    }
    while (process_next_line(&attempt->process, PROCESS_ERRORS, &line)) {
        take_error(attempt, line);
    }
}

/* A read-only or full store refuses a lock, and restic would go on asking for minutes. */
static bool should_do_without_lock(const struct attempt *attempt) {
    return attempt->command->can_do_without_lock && !attempt->has_progressed &&
           (attempt->lock_refusals >= LOCK_REFUSALS_MAX ||
            text_contains(buffer_view(&attempt->errors), "unable to create lock"));
}

/* Returns NULL while it is worth waiting. */
static const char *find_stall(struct attempt *attempt) {
    const uint32_t timeout_s = attempt->archive->job->timeout_s;
    const int64_t retrying_ms = attempt->last_retry_ms - attempt->first_retry_ms;
    if (attempt->lock_refusals > 0 && should_do_without_lock(attempt)) {
        return "it accepts no lock";
    }
    if (attempt->retries >= RETRIES_MIN && retrying_ms >= (int64_t)min_u64(timeout_s, RETRYING_S_MAX) * 1000) {
        return "its requests keep failing";
    }
    const bool waits_longer = attempt->command->may_be_silent && attempt->retries < RETRIES_MIN;
    const uint32_t patience_s = (uint32_t)max_u64(timeout_s, waits_longer ? SILENT_S_MAX : 0);
    if (clock_now_ms() - attempt->progress_at_ms >= (int64_t)patience_s * 1000) {
        return arena_printf(&attempt->archive->arena, "restic has made no progress for %u s (--timeout)", patience_s);
    }
    return NULL;
}

/* restic 0.14 exits with 1 for all of these causes, so the texts decide. */
static const char *advice_for(struct view errors) {
    static const struct {
        const char *text;
        const char *advice;
    } causes[] = {
        {"wrong password", "the password is wrong; check RESTIC_PASSWORD_FILE or RESTIC_PASSWORD"},
        {"no space left", "a disk is full; free or add space"},
        {"quota", "the store is full; free or add space"},
        {"connection refused", "it is unreachable; check its address and the network"},
        {"dial tcp", "it is unreachable; check its address and the network"},
        {"verification failed", "it is damaged; run 'restic check --read-data', or choose another backup with --at"},
        {"already locked", "another restic has locked it; if none is running on any machine, run 'restic unlock'"},
        {"\"ssh\": executable file not found", "SFTP needs the SSH client; run 'apt install openssh-client'"},
        {"Is there a repository", "check its address and credentials, or create it with 'restic init'"},
    };
    for (size_t i = 0; i < sizeof(causes) / sizeof(causes[0]); i++) {
        if (text_contains(errors, causes[i].text)) {
            return causes[i].advice;
        }
    }
    return NULL;
}

static const char *explain(struct attempt *attempt, const char *stall) {
    struct arena *arena = &attempt->archive->arena;
    const struct view errors = buffer_view(&attempt->errors);
    const char *cause = advice_for(errors) != NULL ? advice_for(errors) : stall;
    /* restic exits with 130 after it has cleaned up for SIGINT. */
    const int exit_code = attempt->process.exit_code;
    const int number = exit_code > SIGNAL_EXIT_CODES ? exit_code - SIGNAL_EXIT_CODES : attempt->process.signal;
    if (cause == NULL) {
        cause = number != 0 ? arena_printf(arena, "restic was stopped by signal %d; run the command again", number)
                            : arena_printf(arena, "restic exited with code %d", exit_code);
    }
    return errors.size == 0
               ? cause
               : arena_printf(arena, "%s (restic: %.*s)", cause, (int)errors.size, (const char *)errors.data);
}

static enum restic_status judge(struct attempt *attempt, const char *stall) {
    if (attempt->process.exit_code == 0 && stall == NULL) {
        return RESTIC_DONE;
    }
    attempt->archive->problem = explain(attempt, stall);
    if (text_contains(buffer_view(&attempt->errors), "already locked")) {
        return RESTIC_LOCKED;
    }
    return should_do_without_lock(attempt) ? RESTIC_NO_LOCK : RESTIC_FAILED;
}

enum restic_status restic_run(struct archive *archive, const struct restic_command *command) {
    struct attempt attempt = {.archive = archive, .command = command, .progress_at_ms = clock_now_ms()};
    attempt.progress = command->progress != NULL ? command->progress(command->self) : 0;
    struct run_record record = {0};
    const char *stall = NULL;
    const struct process_options options = {.kind = PROCESS_BATCH,
                                            .program = command->arguments[0],
                                            .arguments = command->arguments,
                                            .environment = restic_environment(archive->address, &archive->arena),
                                            .folder = command->folder};
    if (!restic_environment_has_password()) {
        archive->problem = "its password is missing; set RESTIC_PASSWORD_FILE or RESTIC_PASSWORD";
        return RESTIC_FAILED;
    }
    if (command->takes_lock) {
        run_record_open(&record, archive);
    }
    if (!process_start(&attempt.process, &options)) {
        archive->problem = errno == ENOENT || errno == EACCES
                               ? "restic is not installed, or cannot be run from PATH; run 'apt install restic'"
                               : arena_printf(&archive->arena, "cannot start restic: %s", strerrordesc_np(errno));
        run_record_close(&record, 0, false);
        return RESTIC_FAILED;
    }
    run_record_renew(&record, attempt.process.pid);
    while (stall == NULL && process_poll(&attempt.process, POLL_MS)) {
        run_record_renew(&record, attempt.process.pid);
        take_output(&attempt);
        stall = attempt.process.has_exited ? NULL : find_stall(&attempt);
    }
    process_finish(&attempt.process, SIGINT);
    const enum restic_status status = judge(&attempt, stall);
    run_record_close(&record, attempt.process.pid, status == RESTIC_FAILED || attempt.had_lock_trouble);
    buffer_release(&attempt.errors);
    return status;
}

bool archive_fail(struct archive *archive, const char *action) {
    return job_fail(archive->job, "cannot %s the archive %s: %s", action, archive->address->shown, archive->problem);
}

/* Some versions print notices before the list. */
static void keep_list(void *output, struct view line) {
    if (view_starts_with(line, VIEW("["))) {
        buffer_set(output, line);
    }
}

bool archive_read(struct archive *archive, const char *cluster, struct archived_backups *ret_backups) {
    struct buffer output = {0};
    const struct restic_command command = {
        .arguments = RESTIC_ARGUMENTS("snapshots", "--json", "--no-lock", archive->trusts_cache ? NULL : "--no-cache"),
        .on_line = keep_list,
        .self = &output};
    bool is_read = restic_run(archive, &command) == RESTIC_DONE;
    if (is_read && !snapshots_parse(buffer_view(&output), &archive->arena, ret_backups)) {
        archive->problem = "the output of 'restic snapshots --json' is not a list; use restic 0.14 or later";
        is_read = false;
    }
    buffer_release(&output);
    if (!is_read) {
        return false;
    }
    size_t kept = 0;
    for (size_t i = 0; i < ret_backups->count; i++) {
        if (strncasecmp(ret_backups->items[i].cluster, cluster, strlen(cluster)) == 0) {
            ret_backups->items[kept++] = ret_backups->items[i];
        }
    }
    ret_backups->count = kept;
    if (archive->unreadable_snapshots > 0) {
        command_complain(archive->job->command, "warning: restic cannot read %zu snapshot%s; run 'restic check'",
                         archive->unreadable_snapshots, plural(archive->unreadable_snapshots));
    }
    if (ret_backups->newer_formats > 0) {
        command_complain(archive->job->command,
                         "warning: ignoring %zu archived backup%s that only a later release reads",
                         ret_backups->newer_formats, plural(ret_backups->newer_formats));
    }
    return true;
}

struct backup_summary *archive_summaries(struct archive *archive, struct archived_backups backups) {
    struct backup_summary *summaries = ARENA_ARRAY(&archive->arena, struct backup_summary, backups.count + 1);
    for (size_t i = 0; i < backups.count; i++) {
        summaries[i] = backups.items[i].summary;
    }
    return summaries;
}

struct id_reader {
    struct restic_ids ids;
    struct arena *arena;
};

static void keep_id(void *self, struct view line) {
    struct id_reader *reader = self;
    struct restic_ids *ids = &reader->ids;
    if (restic_is_id(line)) {
        ids->items = arena_grow(reader->arena, (void *)ids->items, ids->count, sizeof(*ids->items));
        ids->items[ids->count++] = arena_printf(reader->arena, "%.*s", (int)line.size, (const char *)line.data);
    }
}

bool archive_list(struct archive *archive, const char *kind, struct restic_ids *ret_ids) {
    struct id_reader reader = {.arena = &archive->arena};
    const struct restic_command command = {
        .arguments = RESTIC_ARGUMENTS("list", "--no-lock", "--no-cache", kind), .on_line = keep_id, .self = &reader};
    const bool is_listed = restic_run(archive, &command) == RESTIC_DONE;
    *ret_ids = reader.ids;
    return is_listed;
}

bool restic_ids_have(struct restic_ids ids, const char *id) {
    for (size_t i = 0; i < ids.count; i++) {
        if (strncmp(ids.items[i], id, strlen(id)) == 0) {
            return true;
        }
    }
    return false;
}
