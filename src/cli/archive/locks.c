#include "cli/archive/locks.h"

#include "cli/archive/local_state.h"
#include "server/system/clock.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>

/* restic renews a lock every five minutes, and takes one that is 30 minutes old for stale. */
enum { TWO_RENEWALS_S = 600, STALE_MS = 30 * 60 * 1000 };

struct own_locks {
    struct restic_lock *items;
    size_t count;
};

/* Some versions print notices first. */
static void keep_object(void *output, struct view line) {
    if (buffer_size(output) > 0 || view_starts_with(line, VIEW("{"))) {
        buffer_append_view(output, line);
    }
}

static bool read_lock(struct archive *archive, const char *id, struct restic_lock *ret_lock) {
    struct buffer output = {0};
    const struct restic_command command = {
        .arguments = RESTIC_ARGUMENTS("cat", "--no-lock", "lock", id), .on_line = keep_object, .self = &output};
    const bool is_read = restic_run(archive, &command) == RESTIC_DONE &&
                         restic_lock_parse(buffer_view(&output), &archive->arena, ret_lock);
    buffer_release(&output);
    return is_read;
}

static bool is_old(const struct restic_lock *lock) {
    return (int64_t)unix_time_ms() - lock->time_ms > STALE_MS;
}

/* A run leaves two locks if it dies while it renews one. But the second could also be that of another container with
 * the same name and process id, so it counts only once it has gone without renewal. */
static bool find_owner(struct dead_runs runs, const struct restic_lock *lock) {
    bool has_owner = false;
    for (struct dead_run *run = runs.items; run < runs.items + runs.count; run++) {
        if (dead_run_matches(run, lock)) {
            has_owner = has_owner || !run->is_needed || is_old(lock);
            run->is_needed = true;
        }
    }
    return has_owner;
}

/* Returns false unless every lock of the archive belongs to one of the runs. */
static bool read_own_locks(struct archive *archive, struct dead_runs runs, struct own_locks *ret_locks) {
    struct restic_ids ids;
    if (!archive_list(archive, "locks", &ids)) {
        return false;
    }
    *ret_locks = (struct own_locks){ARENA_ARRAY(&archive->arena, struct restic_lock, ids.count + 1), ids.count};
    for (size_t i = 0; i < ids.count; i++) {
        if (!read_lock(archive, ids.items[i], &ret_locks->items[i]) || !find_owner(runs, &ret_locks->items[i])) {
            return false;
        }
    }
    return true;
}

/* restic looks for a young lock's process by sending it SIGHUP, which would hit a new process with the same id. */
static bool restic_finds_stale(const struct restic_lock *lock) {
    return is_old(lock) || (strcmp(lock->host, host_name().text) == 0 && lock->pid <= INT32_MAX &&
                            kill((pid_t)lock->pid, 0) != 0 && errno == ESRCH);
}

static void remove_locks(struct archive *archive, struct own_locks locks) {
    bool has_exclusive = false;
    bool are_stale = locks.count > 0;
    for (size_t i = 0; i < locks.count; i++) {
        has_exclusive = has_exclusive || locks.items[i].is_exclusive;
        are_stale = are_stale && restic_finds_stale(&locks.items[i]);
    }
    if (are_stale && !has_exclusive) {
        archive->has_unlocked = true;
        archive_mark_set(archive, ARCHIVE_MARK_UNLOCKED);
    }
    /* A shared lock hinders no upload, so it can wait until restic finds it stale. */
    if (are_stale || has_exclusive) {
        (void)restic_run(archive, &(struct restic_command){
                                      .arguments = RESTIC_ARGUMENTS("unlock", are_stale ? NULL : "--remove-all")});
    }
}

void locks_remove_own_dead(struct archive *archive) {
    const struct dead_runs runs = dead_runs_take(archive);
    struct own_locks locks;
    bool has_run = false;
    for (size_t i = 0; i < runs.count; i++) {
        has_run = has_run || runs.items[i].is_of_archive;
    }
    if (has_run && read_own_locks(archive, runs, &locks)) {
        remove_locks(archive, locks);
    } else {
        for (size_t i = 0; i < runs.count; i++) {
            runs.items[i].is_needed = true;
        }
    }
    dead_runs_release(runs);
}

bool locks_were_just_removed(struct archive *archive) {
    const int64_t age_s = (int64_t)unix_time_ms() / 1000 - archive_mark_time(archive, ARCHIVE_MARK_UNLOCKED);
    return archive->has_unlocked || llabs(age_s) < TWO_RENEWALS_S;
}
