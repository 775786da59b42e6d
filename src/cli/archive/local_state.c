#include "cli/archive/local_state.h"

#include "base/hashing/hash.h"
#include "cli/archive/environment.h"
#include "cli/dynamodb/export_files.h"
#include "cli/random_number.h"
#include "rocksdb/small_file.h"
#include "server/buffer_printf.h"
#include "server/system/clock.h"
#include "server/storage/folder.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define RUN_SUFFIX ".run"

/* A record reaches this far ahead, so that it covers the last moments before a kill or a power failure. */
enum { AHEAD_MS = 2000 };

struct state_folders {
    const char *paths[LOCAL_STATE_FOLDERS_MAX];
    size_t count;
    const char *prefix; /* of this archive's files */
};

static struct state_folders folders_of(struct archive *archive) {
    struct arena *arena = &archive->arena;
    const char *cache = restic_cache_folder(arena);
    const char *local = archive_local_folder(archive->address, arena);
    const uint64_t hash = hash64(view_of_string(local != NULL ? local : archive->address->shown), 0);
    struct state_folders folders = {.prefix = arena_printf(arena, "%016" PRIx64 "-", hash)};
    if (cache != NULL) {
        folders.paths[folders.count++] = arena_printf(arena, "%s/gramme", cache);
    }
    if (archive->backup_folder != NULL) {
        folders.paths[folders.count++] = arena_printf(arena, "%s/.archive", archive->backup_folder);
    }
    return folders;
}

struct host_name host_name(void) {
    struct host_name name = {{0}};
    (void)gethostname(name.text, sizeof(name.text) - 1);
    return name;
}

/* ---- runs ---- */

static bool open_locked(struct run_file *file, int flags) {
    file->descriptor = open(file->path.text, O_RDWR | O_NOFOLLOW | flags, 0600);
    if (file->descriptor >= 0 && flock(file->descriptor, LOCK_EX | LOCK_NB) != 0) {
        close(file->descriptor);
        return false;
    }
    return file->descriptor >= 0;
}

static void close_file(const struct run_file *file, bool stays) {
    if (!stays) {
        (void)unlink(file->path.text);
    }
    close(file->descriptor);
}

void run_record_open(struct run_record *record, struct archive *archive) {
    const struct state_folders folders = folders_of(archive);
    const char *name = arena_printf(&archive->arena, "%s%016" PRIx64 RUN_SUFFIX, folders.prefix, random_number());
    *record = (struct run_record){.from_ms = unix_time_ms()};
    for (size_t i = 0; i < folders.count; i++) {
        struct run_file file = {.path = backup_path(folders.paths[i], name)};
        if (folder_make(folders.paths[i]) && open_locked(&file, O_CREAT | O_EXCL)) {
            (void)folder_sync_parent(file.path.text);
            record->files[record->count++] = file;
        }
    }
}

/* The text never changes its length, so it is overwritten in place. */
static void write_record(struct run_record *record, int pid, uint64_t until_ms) {
    struct buffer text = {0};
    record->until_ms = until_ms;
    buffer_printf(&text, "host %s\n", host_name().text);
    manifest_add_number(&text, "pid", (uint64_t)pid);
    manifest_add_number(&text, "from-ms", record->from_ms);
    manifest_add_number(&text, "until-ms", until_ms);
    for (size_t i = 0; i < record->count; i++) {
        if (pwrite(record->files[i].descriptor, buffer_view(&text).data, buffer_size(&text), 0) > 0) {
            (void)fdatasync(record->files[i].descriptor);
        }
    }
    buffer_release(&text);
}

void run_record_renew(struct run_record *record, int pid) {
    if (unix_time_ms() + AHEAD_MS / 2 > record->until_ms) {
        write_record(record, pid, unix_time_ms() + AHEAD_MS);
    }
}

void run_record_close(struct run_record *record, int pid, bool may_have_left_lock) {
    if (may_have_left_lock) {
        write_record(record, pid, unix_time_ms());
    }
    for (size_t i = 0; i < record->count; i++) {
        close_file(&record->files[i], may_have_left_lock);
    }
}

/* An empty record is left alone, because its run may be about to lock it. */
static void take_if_dead(struct dead_runs *runs, const char *folder, const char *name, const char *prefix,
                         struct arena *arena) {
    struct dead_run run = {.file.path = backup_path(folder, name),
                           .is_of_archive = view_starts_with(view_of_string(name), view_of_string(prefix))};
    struct buffer text = {0};
    if (small_file_read(folder, name, &text) == 0 && buffer_size(&text) > 0 && open_locked(&run.file, O_CLOEXEC)) {
        run.text = arena_copy(arena, buffer_view(&text));
        runs->items = arena_grow(arena, runs->items, runs->count, sizeof(run));
        runs->items[runs->count++] = run;
    }
    buffer_release(&text);
}

struct dead_runs dead_runs_take(struct archive *archive) {
    const struct state_folders folders = folders_of(archive);
    struct dead_runs runs = {0};
    for (size_t i = 0; i < folders.count; i++) {
        DIR *folder = opendir(folders.paths[i]);
        for (const struct dirent *entry; folder != NULL && (entry = readdir(folder)) != NULL;) {
            if (view_ends_with(view_of_string(entry->d_name), VIEW(RUN_SUFFIX))) {
                take_if_dead(&runs, folders.paths[i], entry->d_name, folders.prefix, &archive->arena);
            }
        }
        if (folder != NULL) {
            closedir(folder);
        }
    }
    return runs;
}

bool dead_run_matches(const struct dead_run *run, const struct restic_lock *lock) {
    return view_equal(manifest_value(run->text, "host"), view_of_string(lock->host)) &&
           manifest_number(run->text, "pid") == lock->pid &&
           manifest_number(run->text, "from-ms") <= (uint64_t)lock->time_ms &&
           manifest_number(run->text, "until-ms") >= (uint64_t)lock->time_ms;
}

void dead_runs_release(struct dead_runs runs) {
    for (size_t i = 0; i < runs.count; i++) {
        close_file(&runs.items[i].file, runs.items[i].is_needed || !runs.items[i].is_of_archive);
    }
}

/* ---- marks ---- */

static const char *mark_name(struct archive *archive, const struct state_folders *folders, enum archive_mark mark) {
    return arena_printf(&archive->arena, "%s%s", folders->prefix,
                        mark == ARCHIVE_MARK_PRUNE_DUE ? "prune-due" : "unlocked");
}

void archive_mark_set(struct archive *archive, enum archive_mark mark) {
    const struct state_folders folders = folders_of(archive);
    for (size_t i = 0; i < folders.count; i++) {
        if (folder_make(folders.paths[i])) {
            (void)small_file_replace(folders.paths[i], mark_name(archive, &folders, mark), VIEW(""));
        }
    }
}

void archive_mark_clear(struct archive *archive, enum archive_mark mark) {
    const struct state_folders folders = folders_of(archive);
    for (size_t i = 0; i < folders.count; i++) {
        (void)small_file_remove(folders.paths[i], mark_name(archive, &folders, mark));
    }
}

int64_t archive_mark_time(struct archive *archive, enum archive_mark mark) {
    const struct state_folders folders = folders_of(archive);
    int64_t time_s = 0;
    for (size_t i = 0; i < folders.count; i++) {
        struct stat about;
        if (stat(backup_path(folders.paths[i], mark_name(archive, &folders, mark)).text, &about) == 0) {
            time_s = about.st_mtime > time_s ? about.st_mtime : time_s;
        }
    }
    return time_s;
}
