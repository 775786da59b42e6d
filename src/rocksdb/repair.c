#include "rocksdb/repair.h"

#include "rocksdb/backup/files.h"
#include "rocksdb/cursor.h"
#include "rocksdb/wal/journal_files.h"
#include "rocksdb/metadata_copy.h"
#include "rocksdb/salvage.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum {
    PATH_SIZE = ROCKSDB_LEAF_PATH_BYTES + 64,
    LINE_SIZE = 256,
    RECORDS_NEAR_KEY = 64, /* a note has only a prefix of the last key that could be read */
};

/* ---- snapshots ---- */

/* A snapshot consists of hard links. An interrupted repair may have left one. */
static char *make_snapshot(struct rocksdb_leaf *leaf, char ret_path[PATH_SIZE]) {
    (void)snprintf(ret_path, PATH_SIZE, "%s/repair", leaf->path);
    files_remove_folder(ret_path);
    return rocksdb_leaf_link_files(leaf, ret_path);
}

/* Opens one column family of the snapshot, without the selected tables. */
static char *open_snapshot(struct rocksdb_leaf *leaf, const char *path, const struct tables *tables, size_t family,
                           enum open_mode mode, struct snapshot *ret_snapshot) {
    char *error = rocksdb_leaf_error("cannot write a snapshot", tables_remove_selected(tables, leaf->path, path));
    if (error != NULL) {
        return error;
    }
    const char *names[] = {rocksdb_family_names[DEFAULT_FAMILY], rocksdb_family_names[family]};
    const rocksdb_options_t *family_options = leaf->family_options[family < LEAF_FAMILY_COUNT ? family : LEAF_METADATA];
    const rocksdb_options_t *options[] = {family_options, family_options};
    rocksdb_column_family_handle_t *handles[2] = {NULL};
    rocksdb_options_set_paranoid_checks(leaf->database_options, mode == OPEN_NORMALLY);
    rocksdb_t *database =
        rocksdb_open_for_read_only_column_families(leaf->database_options, path, 2, names, options, handles, 0, &error);
    if (error == NULL) {
        rocksdb_column_family_handle_destroy(handles[0]);
        *ret_snapshot = (struct snapshot){database, handles[1]};
    }
    return error;
}

static void close_snapshot(struct snapshot snapshot) {
    rocksdb_column_family_handle_destroy(snapshot.family);
    rocksdb_close(snapshot.database);
}

/* Opens the snapshot with this table as the only one of its column family, and returns RocksDB's error. */
static char *open_alone(struct rocksdb_leaf *leaf, const char *path, struct tables *tables, const struct table *table) {
    struct snapshot snapshot = {0};
    for (size_t i = 0; i < tables->count; i++) {
        tables->items[i].is_selected = &tables->items[i] != table && tables->items[i].family == table->family;
    }
    char *error = open_snapshot(leaf, path, tables, table->family, OPEN_NORMALLY, &snapshot);
    if (error == NULL) {
        close_snapshot(snapshot);
    }
    for (size_t i = 0; i < tables->count; i++) {
        tables->items[i].is_selected = false;
    }
    return error;
}

/* ---- losses ---- */

static char *note_loss(struct rocksdb_leaf *leaf, const char *description) {
    return damage_note_loss(leaf->path, description) ? NULL : rocksdb_leaf_error("cannot record the loss", errno);
}

/* Finds an unused name beside the database folder, and returns its last component. */
static const char *name_kept_folder(const struct rocksdb_leaf *leaf, char ret_path[PATH_SIZE]) {
    long long stamp = (long long)time(NULL);
    do {
        (void)snprintf(ret_path, PATH_SIZE, "%s.damaged-%lld", leaf->path, stamp++);
    } while (access(ret_path, F_OK) == 0);
    const char *slash = strrchr(ret_path, '/');
    return slash == NULL ? ret_path : slash + 1;
}

/* Nothing tells which keys the table held or deleted, so its whole range goes. That can be most of the node's data, and
 * may be the only copy: the old files stay for the operator. */
static char *delete_range_of(struct rocksdb_leaf *leaf, const struct table *table) {
    char kept[PATH_SIZE];
    char line[LINE_SIZE];
    (void)snprintf(line, sizeof(line),
                   "%s cannot be opened: all records in its key range are lost to this node; the old files are kept "
                   "in %.100s",
                   table->name, name_kept_folder(leaf, kept));
    char *error = rocksdb_leaf_link_files(leaf, kept);
    const struct view from = buffer_view(&table->from);
    const struct view to = buffer_view(&table->to);
    if (error == NULL && !damage_note_lost_range(leaf->path, from, to, line)) {
        error = rocksdb_leaf_error("cannot record the loss", errno);
    }
    if (error == NULL) {
        rocksdb_delete_range_cf(leaf->database, leaf->write_unlogged, leaf->families[table->family], text_of(from),
                                from.size, text_of(to), to.size, &error);
    }
    return error == NULL ? rocksdb_leaf_flush_memtable(leaf, leaf->families[table->family]) : error;
}

/* Objects are not safe to use without their metadata, so the node starts as one whose disk was replaced. */
static char *start_with_empty_folder(struct rocksdb_leaf *leaf) {
    char kept[PATH_SIZE];
    char parent[PATH_SIZE];
    char line[LINE_SIZE];
    (void)snprintf(line, sizeof(line),
                   "the metadata cannot be read and has no intact copy: all records are lost to this node; the old "
                   "files are kept in %.100s",
                   name_kept_folder(leaf, kept));
    (void)snprintf(parent, sizeof(parent), "%s/..", leaf->path);
    rocksdb_leaf_close_database(leaf);
    int number = rename(leaf->path, kept) == 0 && mkdir(leaf->path, 0700) == 0 ? journal_sync_folder(parent) : errno;
    return number == 0 ? note_loss(leaf, line) : rocksdb_leaf_error("cannot set the damaged folder aside", number);
}

/* ---- removing tables ---- */

/* Leaves the database closed. */
static char *remove_selected(struct rocksdb_leaf *leaf, const struct tables *tables) {
    rocksdb_leaf_close_database(leaf);
    return rocksdb_leaf_error("cannot write the MANIFEST", tables_remove_selected(tables, leaf->path, leaf->path));
}

static char *replace_metadata(struct rocksdb_leaf *leaf, struct view entries) {
    rocksdb_column_family_handle_t *family = leaf->families[LEAF_METADATA];
    rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
    struct leaf_entry entry;
    char *error = NULL;
    rocksdb_writebatch_delete_range_cf(batch, family, "", 0, text_of(AFTER_ALL_KEYS), AFTER_ALL_KEYS.size);
    for (size_t position = 0; position < entries.size && leaf_entry_read(entries, &position, &entry);) {
        rocksdb_writebatch_put_cf(batch, family, text_of(entry.key), entry.key.size, text_of(entry.value),
                                  entry.value.size);
    }
    rocksdb_write(leaf->database, leaf->write_unlogged, batch, &error);
    rocksdb_writebatch_destroy(batch);
    return error == NULL ? rocksdb_leaf_flush_memtable(leaf, family) : error;
}

/* The tables come first: they are still readable if only Merkle trees are damaged, and an older release may have
 * written them without refreshing the copy. */
static char *remove_metadata_tables(struct rocksdb_leaf *leaf, struct tables *tables) {
    struct buffer entries = {0};
    char *error = metadata_copy_collect(leaf, &entries);
    int load_error = 0;
    if (error != NULL && damage_is_corruption(error)) {
        rocksdb_free(error);
        load_error = metadata_copy_load(leaf->path, &entries);
        error = load_error == ENOENT ? start_with_empty_folder(leaf)
                                     : rocksdb_leaf_error("cannot read the copy of the metadata", load_error);
    }
    if (error == NULL && load_error == 0) {
        for (size_t i = 0; i < tables->count; i++) {
            tables->items[i].is_selected = tables->items[i].family == LEAF_METADATA;
        }
        error = replace_metadata(leaf, buffer_view(&entries));
        error = error == NULL ? remove_selected(leaf, tables) : error;
    }
    buffer_release(&entries);
    return error;
}

/* Selects the table, and makes the database's answers independent of it. */
static char *make_redundant(struct rocksdb_leaf *leaf, const char *path, struct tables *tables, struct table *table) {
    struct snapshot remainder = {0};
    char *error = open_alone(leaf, path, tables, table);
    table->is_selected = true;
    if (error != NULL && damage_is_corruption(error)) {
        rocksdb_free(error);
        return delete_range_of(leaf, table);
    }
    error = error == NULL ? open_snapshot(leaf, path, tables, table->family, OPEN_FOR_REPAIR, &remainder) : error;
    if (error == NULL) {
        error = salvage_table(leaf, table, remainder);
        close_snapshot(remainder);
    }
    return error;
}

/* Leaves the database closed, unless it fails. */
static char *remove_table(struct rocksdb_leaf *leaf, struct tables *tables, struct table *table) {
    char path[PATH_SIZE];
    if (table->family == LEAF_METADATA) {
        return remove_metadata_tables(leaf, tables);
    }
    if (table->family >= LEAF_FAMILY_COUNT) {
        table->is_selected = true; /* it holds nothing that is ever read */
        return remove_selected(leaf, tables);
    }
    char *error = make_snapshot(leaf, path);
    error = error == NULL ? make_redundant(leaf, path, tables, table) : error;
    files_remove_folder(path);
    return error == NULL ? remove_selected(leaf, tables) : error;
}

/* Returns the table that was noted last. That puts tables that cannot be opened first, which matters because they make
 * reads of other tables' keys fail too. */
static struct table *next_noted_table(const struct rocksdb_leaf *leaf, const struct tables *tables) {
    struct table *next = NULL;
    struct damage damage;
    struct buffer notes = {0};
    damage_read_notes(leaf->path, &notes);
    for (size_t position = 0; damage_next(buffer_view(&notes), &position, &damage);) {
        for (size_t i = 0; i < tables->count; i++) {
            next = strcmp(tables->items[i].name, damage.block.file) == 0 ? &tables->items[i] : next;
        }
    }
    buffer_release(&notes);
    return next;
}

static char *remove_noted_tables(struct rocksdb_leaf *leaf) {
    char *error = NULL;
    for (bool has_more = true; has_more && error == NULL;) {
        struct tables tables;
        tables_init(&tables, leaf);
        struct table *table = next_noted_table(leaf, &tables);
        has_more = table != NULL;
        if (has_more) {
            error = remove_table(leaf, &tables, table);
            error = error == NULL ? rocksdb_leaf_open_database(leaf, OPEN_FOR_REPAIR) : error;
        }
        tables_release(&tables);
    }
    return error;
}

/* ---- finding the damage ---- */

/* Appends a struct damage for each table that cannot be opened. RocksDB's error does not always name the table, so each
 * one is tried alone. A flipped bit can give one table an unknown format version, but several such tables were written
 * by a newer RocksDB and must be left alone. */
static char *find_unopenable(struct rocksdb_leaf *leaf, struct tables *tables, struct buffer *found) {
    char path[PATH_SIZE];
    size_t unknown_formats = 0;
    char *error = make_snapshot(leaf, path);
    for (size_t i = 0; error == NULL && i < tables->count; i++) {
        struct damage damage = {.has_key = false};
        error = open_alone(leaf, path, tables, &tables->items[i]);
        if (error == NULL || !damage_is_corruption(error)) {
            continue;
        }
        unknown_formats += strstr(error, "unsupported format_version") != NULL ? 1 : 0;
        memcpy(damage.block.file, tables->items[i].name, sizeof(damage.block.file));
        buffer_append(found, &damage, sizeof(damage));
        rocksdb_free(error);
        error = NULL;
    }
    files_remove_folder(path);
    if (error == NULL && unknown_formats > 1) {
        return strdup("they were written by a newer RocksDB; start the build of Gramme that wrote them");
    }
    return error;
}

static char *note_unopenable(struct rocksdb_leaf *leaf) {
    struct tables tables;
    struct buffer found = {0};
    tables_init(&tables, leaf);
    char *error = find_unopenable(leaf, &tables, &found);
    if (error == NULL && buffer_size(&found) == 0) {
        /* No table is at fault, so RocksDB skipped something else when it opened the database for the repair. */
        error = note_loss(leaf, "the database could only be opened without its checks: writes may be lost");
    }
    for (size_t at = 0; error == NULL && at < buffer_size(&found); at += sizeof(struct damage)) {
        struct damage damage;
        memcpy(&damage, buffer_view(&found).data + at, sizeof(damage));
        error = damage_note(leaf->path, &damage) ? NULL : rocksdb_leaf_error("cannot record the damage", errno);
    }
    buffer_release(&found);
    tables_release(&tables);
    return error;
}

/* A compaction that meets a damaged large value reports neither a file nor a key, so all records are read. */
static char *salvage_noted_values(struct rocksdb_leaf *leaf) {
    struct damage damage;
    struct buffer notes = {0};
    char *error = NULL;
    damage_read_notes(leaf->path, &notes);
    for (size_t position = 0; error == NULL && damage_next(buffer_view(&notes), &position, &damage);) {
        if (damage.block.file[0] != '\0' || (damage.has_key && damage.family == LEAF_METADATA)) {
            continue;
        }
        if (damage.has_key) {
            error = salvage_values(leaf, damage.family, view_of(damage.key, damage.key_bytes), RECORDS_NEAR_KEY);
        } else {
            error = salvage_values(leaf, LEAF_OBJECTS, VIEW(""), UINT64_MAX);
            error = error == NULL ? salvage_values(leaf, LEAF_HINTS, VIEW(""), UINT64_MAX) : error;
        }
    }
    buffer_release(&notes);
    return error;
}

char *repair_tables(struct rocksdb_leaf *leaf, enum repair_scope scope) {
    char *error = rocksdb_leaf_open_database(leaf, OPEN_FOR_REPAIR);
    error = error == NULL && scope == REPAIR_UNOPENABLE ? note_unopenable(leaf) : error;
    error = error == NULL ? remove_noted_tables(leaf) : error;
    /* Reading the large values can reveal more damaged tables. */
    error = error == NULL ? salvage_noted_values(leaf) : error;
    error = error == NULL ? remove_noted_tables(leaf) : error;
    rocksdb_leaf_close_database(leaf);
    return error;
}
