#include "cli/backup/history.h"

#include "rocksdb/small_file.h"
#include "server/backup.h"
#include "wire/member_record.h"

struct manifest_values history_read_manifests(const struct stored_backup *backup, const char *name,
                                              struct arena *arena) {
    struct node_folders folders = {0};
    node_folders_of_backup(&folders, backup->path);
    struct manifest_values values = {ARENA_ARRAY(arena, struct view, folders.count), folders.count};
    for (size_t i = 0; i < folders.count; i++) {
        struct buffer manifest = {0};
        (void)small_file_read(folders.paths[i], BACKUP_MANIFEST, &manifest);
        values.items[i] = arena_copy(arena, manifest_value(buffer_view(&manifest), name));
        buffer_release(&manifest);
    }
    arena_release(&folders.arena);
    return values;
}

bool manifest_values_have(struct manifest_values values, struct view wanted) {
    for (size_t i = 0; i < values.count; i++) {
        if (view_equal(values.items[i], wanted)) {
            return true;
        }
    }
    return false;
}

bool history_reports_lost_data(const struct backup_reader *reader) {
    for (size_t i = 0; i < backup_reader_count(reader); i++) {
        struct reader record = reader_of(buffer_view(&backup_reader_folder(reader, i)->metadata.data_loss));
        struct loss_report loss;
        if (reader_left(&record) > 0 && loss_report_decode(&record, &loss) && loss_report_is_open(loss)) {
            return true;
        }
    }
    return false;
}

bool history_extend(struct manifest_values *later, struct manifest_values stores, struct arena *arena) {
    bool is_related = later->count == 0;
    for (size_t i = 0; i < stores.count; i++) {
        is_related = is_related || manifest_values_have(*later, stores.items[i]);
    }
    for (size_t i = 0; is_related && i < stores.count; i++) {
        if (!manifest_values_have(*later, stores.items[i])) {
            later->items = arena_grow(arena, later->items, later->count, sizeof(*later->items));
            later->items[later->count++] = stores.items[i];
        }
    }
    return is_related;
}

void history_check_newest(const char *path, const struct backup_reader *reader, struct restore_report *report,
                          struct job *job) {
    struct repository repository;
    struct manifest_values later = {0};
    const char *before_rebuild = NULL;
    size_t complete = 0;
    (void)repository_read(&repository, path, job);
    for (size_t i = repository.count; i > 0 && before_rebuild == NULL; i--) {
        const struct stored_backup *backup = &repository.backups[i - 1];
        const struct manifest_values stores = history_read_manifests(backup, "store", &repository.arena);
        if (backup->state == BACKUP_COMPLETE && stores.count > 0) {
            complete++;
            before_rebuild = history_extend(&later, stores, &repository.arena) ? NULL : backup->path;
        }
    }
    if (before_rebuild != NULL) {
        (void)restore_report_add(report, FINDING_MISSING, "older-backup",
                                 "every node has got a new data folder since %.600s, so the newest backup may lack its "
                                 "keys; name the backup that you want",
                                 before_rebuild);
    } else if (complete > 1 && history_reports_lost_data(reader)) {
        (void)restore_report_add(
            report, FINDING_MISSING, "older-backup",
            "the cluster reported lost data when the newest backup was taken; name one from before "
            "that loss, which 'gramme backup --list' shows");
    }
    repository_release(&repository);
}
