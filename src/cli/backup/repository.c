#include "cli/backup/repository.h"

#include "base/text/time_text.h"
#include "server/storage/backup.h"
#include "server/storage/folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

static const char *const suffixes[] = {
    [BACKUP_COMPLETE] = "", [BACKUP_INCOMPLETE] = ".incomplete", [BACKUP_PARTIAL] = ".partial"};

static const char *keep_text(struct arena *arena, const char *text) {
    return (const char *)arena_copy(arena, view_of(text, strlen(text) + 1)).data;
}

/* Returns the sorted paths of the folder's entries, followed by NULL. Returns NULL and sets errno on an error. */
static const char **list_folder(const char *folder, struct arena *arena) {
    struct dirent **entries;
    int count = scandir(folder, &entries, NULL, alphasort);
    if (count < 0) {
        return NULL;
    }
    const char **paths = ARENA_ARRAY(arena, const char *, (size_t)count + 1);
    size_t kept = 0;
    for (int i = 0; i < count; i++) {
        if (entries[i]->d_name[0] != '.') {
            paths[kept++] = keep_text(arena, backup_path(folder, entries[i]->d_name).text);
        }
        free(entries[i]);
    }
    free((void *)entries);
    paths[kept] = NULL;
    return paths;
}

static bool parse_name(const char *path, struct stored_backup *ret_backup) {
    const char *slash = strrchr(path, '/');
    struct view rest = view_of_string(slash != NULL ? slash + 1 : path);
    int64_t time_s;
    const bool has_time = time_text_take(&rest, TIME_FORMAT_NAME, &time_s);
    for (unsigned state = BACKUP_COMPLETE; has_time && state <= BACKUP_PARTIAL; state++) {
        if (view_equal(rest, view_of_string(suffixes[state]))) {
            *ret_backup = (struct stored_backup){path, time_s, (enum backup_state)state};
            return true;
        }
    }
    return false;
}

static const char *path_for(struct repository *repository, time_t time_s, enum backup_state state) {
    char name[64];
    (void)snprintf(name, sizeof(name), "%s%s", time_text_as(TIME_FORMAT_NAME, time_s).text, suffixes[state]);
    return keep_text(&repository->arena, backup_path(repository->path, name).text);
}

static struct stored_backup *append(struct repository *repository, struct stored_backup backup) {
    repository->backups = arena_grow(&repository->arena, repository->backups, repository->count, sizeof(backup));
    repository->backups[repository->count] = backup;
    return &repository->backups[repository->count++];
}

static bool find_backups(struct repository *repository, struct job *job) {
    const char **paths = list_folder(repository->path, &repository->arena);
    if (paths == NULL) {
        return job_fail(job, "cannot read %s: %s", repository->path, strerrordesc_np(errno));
    }
    for (struct stored_backup backup; *paths != NULL; paths++) {
        if (parse_name(*paths, &backup)) {
            (void)append(repository, backup);
        }
    }
    return true;
}

bool repository_read(struct repository *repository, const char *path, struct job *job) {
    *repository = (struct repository){.path = path, .lock = -1};
    return find_backups(repository, job);
}

/* Another program may name its folders after their time too. A backup has nothing but a folder for each node. */
static bool has_only_node_folders(const char *path) {
    DIR *folder = opendir(path);
    bool is_ours = folder != NULL;
    for (const struct dirent *entry; is_ours && (entry = readdir(folder)) != NULL;) {
        struct node_id node;
        is_ours = strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
                  (entry->d_type != DT_REG && node_id_from_text(entry->d_name, &node));
    }
    if (folder != NULL) {
        closedir(folder);
    }
    return is_ours;
}

bool repository_lock(struct repository *repository, const char *path, struct job *job) {
    *repository = (struct repository){.path = path, .lock = -1};
    if (folder_make(path)) {
        repository->lock = open(backup_path(path, ".lock").text, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    }
    if (repository->lock < 0 || flock(repository->lock, LOCK_EX | LOCK_NB) != 0) {
        return job_fail(job, "cannot write to %s: %s", path,
                        errno == EWOULDBLOCK ? "another 'gramme backup' is using it" : strerrordesc_np(errno));
    }
    (void)find_backups(repository, job);
    for (size_t i = 0; i < repository->count; i++) {
        if (repository->backups[i].state == BACKUP_PARTIAL && has_only_node_folders(repository->backups[i].path)) {
            (void)repository_remove(repository, &repository->backups[i], job);
        }
    }
    return job_ok(job);
}

void repository_release(struct repository *repository) {
    if (repository->lock >= 0) {
        close(repository->lock);
    }
    arena_release(&repository->arena);
}

struct stored_backup *repository_add(struct repository *repository, struct job *job) {
    int64_t time_s = time(NULL);
    if (repository->count > 0 && time_s <= repository->backups[repository->count - 1].time_s) {
        time_s = repository->backups[repository->count - 1].time_s + 1;
    }
    const char *path = path_for(repository, time_s, BACKUP_PARTIAL);
    if (!folder_make(path)) {
        job_fail(job, "cannot create %s: %s", path, strerrordesc_np(errno));
        return NULL;
    }
    return append(repository, (struct stored_backup){path, time_s, BACKUP_PARTIAL});
}

bool repository_set_state(struct repository *repository, struct stored_backup *backup, enum backup_state state,
                          struct job *job) {
    const char *path = path_for(repository, backup->time_s, state);
    if (!folder_sync(backup->path) || rename(backup->path, path) != 0 || !folder_sync_parent(path)) {
        return job_fail(job, "cannot rename %s: %s", backup->path, strerrordesc_np(errno));
    }
    *backup = (struct stored_backup){path, backup->time_s, state};
    return true;
}

bool repository_remove(struct repository *repository, struct stored_backup *backup, struct job *job) {
    if (backup->state != BACKUP_PARTIAL && !repository_set_state(repository, backup, BACKUP_PARTIAL, job)) {
        return false;
    }
    return folder_remove(backup->path) || job_fail(job, "cannot remove %s: %s", backup->path, strerrordesc_np(errno));
}

/* ---- finding the folders of nodes ---- */

bool node_folder_has_manifest(const char *folder) {
    return access(backup_path(folder, BACKUP_MANIFEST).text, F_OK) == 0;
}

static void add_folder(struct node_folders *folders, const char *path) {
    folders->paths = arena_grow(&folders->arena, (void *)folders->paths, folders->count, sizeof(path));
    folders->paths[folders->count++] = path;
}

/* Folders with other names could be backups of one node from different days. */
void node_folders_of_backup(struct node_folders *folders, const char *backup) {
    for (const char **path = list_folder(backup, &folders->arena); path != NULL && *path != NULL; path++) {
        struct node_id node;
        if (node_folder_has_manifest(*path) && node_id_from_text(strrchr(*path, '/') + 1, &node)) {
            add_folder(folders, *path);
        }
    }
}

bool node_folders_lock(struct node_folders *folders, enum folder_use use) {
    const int operation = (use == FOLDERS_FOR_REMOVAL ? LOCK_EX : LOCK_SH) | LOCK_NB;
    bool is_free = true;
    folders->locks = ARENA_ARRAY(&folders->arena, int, folders->count + 1);
    for (size_t i = 0; i < folders->count; i++) {
        folders->locks[i] = open(folders->paths[i], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (folders->locks[i] >= 0 && flock(folders->locks[i], operation) != 0 && errno == EWOULDBLOCK) {
            is_free = false;
        }
    }
    return is_free;
}

void node_folders_release(struct node_folders *folders) {
    for (size_t i = 0; folders->locks != NULL && i < folders->count; i++) {
        if (folders->locks[i] >= 0) {
            close(folders->locks[i]);
        }
    }
    arena_release(&folders->arena);
}

static bool is_partial(const char *path) {
    struct stored_backup backup;
    char *real = realpath(path, NULL);
    bool is = real != NULL && parse_name(real, &backup) && backup.state == BACKUP_PARTIAL;
    free(real);
    return is;
}

bool node_folders_find(struct node_folders *folders, const char *const *arguments, size_t count, struct job *job) {
    for (size_t i = 0; i < count && job_ok(job); i++) {
        const char *path = arguments[i];
        size_t before = folders->count;
        if (is_partial(path)) {
            return job_fail(job, "%s is not a backup: it was interrupted, or is still being written", path);
        }
        if (!node_folder_has_manifest(path)) {
            node_folders_of_backup(folders, path);
        }
        if (folders->count == before) {
            add_folder(folders, path);
        } else if (count > 1) {
            return job_fail(job, "%s is the backup of a whole cluster; name only one such folder", path);
        }
    }
    return job_ok(job);
}
