#include "rocksdb/backup/mirror.h"

#include "base/heap.h"
#include "rocksdb/internal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/sendfile.h>
#include <unistd.h>

enum { TABLE_BYTES = 256 * 1024 * 1024, OPEN_FILES_MAX = 64, COPY_BYTES = 1 << 30 };

struct mirror {
    rocksdb_options_t *options;
    rocksdb_t *database;
    rocksdb_column_family_handle_t *families[MARK_FAMILY];
    enum leaf_family family;
    rocksdb_sstfilewriter_t *table; /* NULL until there is something to write */
    size_t table_bytes;
    char table_path[ROCKSDB_LEAF_PATH_BYTES];
    char *error;
};

/* Returns 0 or an errno. */
static int copy_file(const char *from, const char *to) {
    int source = open(from, O_RDONLY | O_CLOEXEC);
    if (source < 0) {
        return errno;
    }
    int target = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    ssize_t count = -1;
    while (target >= 0 && (count = sendfile(target, source, NULL, COPY_BYTES)) > 0) {
    }
    int error = count < 0 ? errno : 0;
    if (target >= 0 && close(target) != 0) {
        error = errno;
    }
    close(source);
    return error;
}

/* Tables never change, so they can be shared. A file system without hard links gets copies. */
static char *inherit_file(const char *previous, const char *path, const char *name) {
    char from[ROCKSDB_LEAF_PATH_BYTES];
    char to[ROCKSDB_LEAF_PATH_BYTES];
    bool is_table = strstr(name, ".sst") != NULL;
    if (!is_table && strcmp(name, "CURRENT") != 0 && !view_starts_with(view_of_string(name), VIEW("MANIFEST-"))) {
        return NULL;
    }
    (void)snprintf(from, sizeof(from), "%s/%s", previous, name);
    (void)snprintf(to, sizeof(to), "%s/%s", path, name);
    return is_table && link(from, to) == 0 ? NULL : rocksdb_leaf_error(from, copy_file(from, to));
}

static char *inherit_files(const char *previous, const char *path) {
    DIR *folder = opendir(previous);
    if (folder == NULL) {
        return rocksdb_leaf_error(previous, errno);
    }
    char *error = NULL;
    for (const struct dirent *entry; error == NULL && (entry = readdir(folder)) != NULL;) {
        error = inherit_file(previous, path, entry->d_name);
    }
    closedir(folder);
    return error;
}

struct mirror *mirror_open(const char *path, const char *previous) {
    enum { LOG_LEVEL_ERROR = 3 };
    struct mirror *mirror = heap_take_zeroed(sizeof(*mirror));
    rocksdb_options_t *options = rocksdb_options_create();
    const rocksdb_options_t *family_options[MARK_FAMILY] = {options, options, options, options};
    rocksdb_options_set_create_if_missing(options, previous == NULL);
    rocksdb_options_set_create_missing_column_families(options, previous == NULL);
    rocksdb_options_set_disable_auto_compactions(options, 1);
    rocksdb_options_set_compression(options, rocksdb_zstd_compression);
    rocksdb_options_set_max_open_files(options, OPEN_FILES_MAX);
    rocksdb_options_set_info_log_level(options, LOG_LEVEL_ERROR);
    mirror->options = options;
    (void)snprintf(mirror->table_path, sizeof(mirror->table_path), "%s/incoming", path);
    mirror->error = previous != NULL ? inherit_files(previous, path) : NULL;
    if (mirror->error == NULL) {
        mirror->database = rocksdb_open_column_families(options, path, MARK_FAMILY, rocksdb_family_names,
                                                        family_options, mirror->families, &mirror->error);
    }
    return mirror;
}

void mirror_close(struct mirror *mirror) {
    ENSURE(mirror->table == NULL);
    if (mirror->database != NULL) {
        for (size_t i = 0; i < MARK_FAMILY; i++) {
            rocksdb_column_family_handle_destroy(mirror->families[i]);
        }
        rocksdb_close(mirror->database);
    }
    rocksdb_options_destroy(mirror->options);
    rocksdb_free(mirror->error);
    heap_give(mirror);
}

const char *mirror_error(const struct mirror *mirror) {
    return mirror->error;
}

void mirror_begin_family(struct mirror *mirror, enum leaf_family family, struct cursor *ret_cursor) {
    mirror->family = family;
    cursor_init(ret_cursor, mirror->database, mirror->families[family], VIEW(""), AFTER_ALL_KEYS);
}

static void finish_table(struct mirror *mirror) {
    const char *paths[] = {mirror->table_path};
    if (mirror->error == NULL) {
        rocksdb_sstfilewriter_finish(mirror->table, &mirror->error);
    }
    rocksdb_sstfilewriter_destroy(mirror->table);
    mirror->table = NULL;
    mirror->table_bytes = 0;
    if (mirror->error == NULL) {
        /* RocksDB moves a file by linking it, and does not recognise every way in which a file system refuses that. */
        char probe[ROCKSDB_LEAF_PATH_BYTES + sizeof(".link")];
        (void)snprintf(probe, sizeof(probe), "%s.link", mirror->table_path);
        bool has_links = link(mirror->table_path, probe) == 0 && unlink(probe) == 0;
        rocksdb_ingestexternalfileoptions_t *options = rocksdb_ingestexternalfileoptions_create();
        rocksdb_ingestexternalfileoptions_set_move_files(options, has_links);
        rocksdb_ingest_external_file_cf(mirror->database, mirror->families[mirror->family], paths, 1, options,
                                        &mirror->error);
        rocksdb_ingestexternalfileoptions_destroy(options);
    }
    (void)unlink(mirror->table_path);
}

void mirror_write(struct mirror *mirror, struct view key, const struct view *value) {
    if (mirror->error == NULL && mirror->table == NULL) {
        rocksdb_envoptions_t *environment = rocksdb_envoptions_create();
        mirror->table = rocksdb_sstfilewriter_create(environment, mirror->options);
        rocksdb_envoptions_destroy(environment);
        rocksdb_sstfilewriter_open(mirror->table, mirror->table_path, &mirror->error);
    }
    if (mirror->error != NULL) {
        return;
    }
    if (value == NULL) {
        rocksdb_sstfilewriter_delete(mirror->table, text_of(key), key.size, &mirror->error);
    } else {
        rocksdb_sstfilewriter_put(mirror->table, text_of(key), key.size, text_of(*value), value->size, &mirror->error);
    }
    mirror->table_bytes += key.size + (value != NULL ? value->size : 0);
    if (mirror->table_bytes >= TABLE_BYTES) {
        finish_table(mirror);
    }
}

void mirror_end_family(struct mirror *mirror) {
    if (mirror->table != NULL) {
        finish_table(mirror);
    }
}

/* A compaction that fails leaves the tables as they were. */
void mirror_compact(struct mirror *mirror) {
    for (size_t i = 0; i < LEAF_FAMILY_COUNT; i++) {
        rocksdb_compact_range_cf(mirror->database, mirror->families[i], NULL, 0, NULL, 0);
    }
}
