#include "cli/archive/download.h"

#include "cli/archive/environment.h"
#include "cli/archive/folder_size.h"
#include "cli/archive/locks.h"
#include "cli/units.h"
#include "server/storage/folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define FOLDER_PREFIX     "gramme-download-"
#define FOLDER_TEMPLATE   FOLDER_PREFIX "XXXXXX"
#define FINISHED_TEMPLATE FOLDER_PREFIX "0123456789abcdef" /* the start of the snapshot's id */

enum { ATTEMPTS_MAX = 4 };

struct transfer {
    struct job *job;
    const char *path;
    uint64_t total_bytes;
};

/* Returns -1 unless the folder is this user's, and no other process has locked it. */
static int lock_folder(const char *path) {
    const int descriptor = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    struct stat about;
    if (descriptor >= 0 &&
        (fstat(descriptor, &about) != 0 || about.st_uid != geteuid() || flock(descriptor, LOCK_EX | LOCK_NB) != 0)) {
        close(descriptor);
        return -1;
    }
    return descriptor;
}

/* An empty folder is left alone, because another command may just have created it. */
static void remove_leftovers(const char *parent) {
    DIR *folder = opendir(parent);
    for (const struct dirent *entry; folder != NULL && (entry = readdir(folder)) != NULL;) {
        const struct view name = view_of_string(entry->d_name);
        const struct backup_path path = backup_path(parent, entry->d_name);
        if (view_starts_with(name, VIEW(FOLDER_PREFIX)) &&
            (name.size == strlen(FOLDER_TEMPLATE) || name.size == strlen(FINISHED_TEMPLATE)) &&
            folder_has_entries(path.text)) {
            struct download leftover = {.path = path, .lock = lock_folder(path.text)};
            download_release(&leftover, leftover.lock < 0);
        }
    }
    if (folder != NULL) {
        closedir(folder);
    }
}

static bool make_folder(struct download *download, struct job *job, const char *parent, uint64_t bytes) {
    struct backup_path path = backup_path(parent, FOLDER_TEMPLATE);
    struct statvfs disk;
    remove_leftovers(parent);
    if (!folder_make(parent) || statvfs(parent, &disk) != 0) {
        return job_fail(job, "cannot write to %s: %s", parent, strerrordesc_np(errno));
    }
    if (disk.f_blocks > 0 && (uint64_t)disk.f_bavail * disk.f_frsize < bytes) {
        return job_fail(job, "the download needs %s, but %s has only %s free; name a FOLDER on a larger disk",
                        units_of_bytes(bytes).text, parent,
                        units_of_bytes((uint64_t)disk.f_bavail * disk.f_frsize).text);
    }
    if (mkdtemp(path.text) == NULL) {
        return job_fail(job, "cannot write to %s: %s", parent, strerrordesc_np(errno));
    }
    *download = (struct download){.path = path, .lock = lock_folder(path.text)};
    command_complain(job->command,
                     "the unencrypted download goes to %s; if you interrupt this command, run it again or delete that",
                     backup_path(parent, FOLDER_PREFIX "*").text);
    return true;
}

/* restic 0.14 prints no progress of a restore. It gives each file its full size when it first writes to it. */
static uint64_t show_progress(void *self) {
    const struct transfer *transfer = self;
    const struct folder_size size = folder_size_of(transfer->path);
    job_progress(transfer->job, "downloading: %s of %s", units_of_bytes(size.bytes).text,
                 units_of_bytes(transfer->total_bytes).text);
    return size.changed_ms;
}

const char *temporary_folder(void) {
    const char *folder = getenv("TMPDIR");
    return folder != NULL && folder[0] != '\0' ? folder : "/var/tmp";
}

/* Without its cache, restic reads what a new machine would have to read, so a damaged index shows. */
static enum restic_status run_restore(struct archive *archive, struct transfer *transfer, const char *id, bool locks) {
    const struct restic_command command = {
        .arguments =
            RESTIC_ARGUMENTS("restore", "--no-cache", "--target", transfer->path, id, locks ? NULL : "--no-lock"),
        .progress = show_progress,
        .self = transfer,
        .takes_lock = locks,
        .can_do_without_lock = locks,
    };
    return restic_run(archive, &command);
}

/* The owner of a local archive could not read this user's lock, and its uploads would fail meanwhile. */
static bool may_lock(struct archive *archive) {
    const char *folder = archive_local_folder(archive->address, &archive->arena);
    struct stat about;
    return folder == NULL || stat(backup_path(folder, "config").text, &about) != 0 || about.st_uid == geteuid() ||
           about.st_uid == 0;
}

/* A prune replaces index files before it deletes any data. */
static bool may_have_been_pruned(struct archive *archive, struct restic_ids earlier_index) {
    const char *problem = archive->problem;
    struct restic_ids index;
    bool has_changed = false;
    if (archive_list(archive, "index", &index)) {
        for (size_t i = 0; i < earlier_index.count && !has_changed; i++) {
            has_changed = !restic_ids_have(index, earlier_index.items[i]);
        }
    }
    archive->problem = problem;
    return has_changed;
}

/* A lock keeps prunes away. But a restore must also work with read access, from a full store, and while a prune runs or
 * has died. The download then goes without a lock, and starts again if a prune has moved its data. */
static bool fetch(struct archive *archive, struct transfer *transfer, const char *id) {
    const bool locks = may_lock(archive);
    if (locks) {
        locks_remove_own_dead(archive);
    }
    for (unsigned attempt = 1;; attempt++) {
        struct restic_ids index;
        const enum restic_status status = locks ? run_restore(archive, transfer, id, true) : RESTIC_NO_LOCK;
        if (status == RESTIC_DONE || status == RESTIC_FAILED || !archive_list(archive, "index", &index)) {
            return status == RESTIC_DONE;
        }
        if (run_restore(archive, transfer, id, false) == RESTIC_DONE) {
            return true;
        }
        if (attempt == ATTEMPTS_MAX || !may_have_been_pruned(archive, index)) {
            return false;
        }
        job_notify(archive->job, "another restic has pruned the archive, so the download starts again");
    }
}

bool download_run(struct download *download, struct archive *archive, const struct archived_backup *backup,
                  const char *parent) {
    if (!make_folder(download, archive->job, parent != NULL ? parent : temporary_folder(), backup->bytes)) {
        return false;
    }
    struct transfer transfer = {archive->job, download->path.text, backup->bytes};
    if (!fetch(archive, &transfer, backup->id)) {
        return archive_fail(archive, "download from");
    }
    const struct folder_size size = folder_size_of(transfer.path);
    return (size.files == backup->files && size.bytes == backup->bytes) ||
           job_fail(archive->job,
                    "snapshot %.8s is incomplete: it has %" PRIu64 " of %" PRIu64 " files, and %" PRIu64 " of %" PRIu64
                    " bytes; choose an earlier backup with --at",
                    backup->id, size.files, backup->files, size.bytes, backup->bytes);
}

static struct backup_path finished_path(const struct archived_backup *backup, const char *parent) {
    char name[sizeof(FINISHED_TEMPLATE)];
    (void)snprintf(name, sizeof(name), FOLDER_PREFIX "%.16s", backup->id);
    return backup_path(parent != NULL ? parent : temporary_folder(), name);
}

void download_offer(struct download *download, const struct archived_backup *backup, const char *parent) {
    const struct backup_path path = finished_path(backup, parent);
    if (folder_rename(download->path.text, path.text)) {
        download->path = path;
    }
}

bool download_reuse(struct download *download, struct job *job, const struct archived_backup *backup,
                    const char *parent) {
    struct download found = {.path = finished_path(backup, parent)};
    found.lock = lock_folder(found.path.text);
    if (found.lock < 0) {
        return false;
    }
    const struct folder_size size = folder_size_of(found.path.text);
    if (size.files != backup->files || size.bytes != backup->bytes) {
        download_release(&found, false);
        return false;
    }
    *download = found;
    remove_leftovers(parent != NULL ? parent : temporary_folder());
    command_complain(job->command, "using the unencrypted download that an earlier run has left in %s",
                     found.path.text);
    return true;
}

void download_release(struct download *download, bool keeps_folder) {
    if (download->path.text[0] != '\0' && !keeps_folder) {
        (void)folder_remove(download->path.text);
    }
    if (download->path.text[0] != '\0' && download->lock >= 0) {
        close(download->lock);
    }
}
