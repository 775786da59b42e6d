#include "rocksdb/salvage.h"

#include "rocksdb/cursor.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

enum { BATCH_BYTES_MAX = 4 * 1024 * 1024, LINE_SIZE = 160 };

struct salvage {
    struct rocksdb_leaf *leaf;
    rocksdb_column_family_handle_t *family;
    const struct table *table; /* NULL in salvage_values(), which has no remainder either */
    struct snapshot remainder;
    struct buffer position; /* every key before it is done */
    struct view end;
    struct buffer gap_start; /* the latest range that could not be read */
    struct buffer gap_end;
    uint64_t records_left;
    rocksdb_writebatch_t *batch;
    char *error; /* the first one that ends the salvage */
};

/* ---- writing ---- */

static void write_batch(struct salvage *salvage) {
    if (salvage->error == NULL) {
        rocksdb_write(salvage->leaf->database, salvage->leaf->write_unlogged, salvage->batch, &salvage->error);
    }
    rocksdb_writebatch_clear(salvage->batch);
}

/* A NULL value deletes the key. */
static void write_record(struct salvage *salvage, struct view key, const struct view *value) {
    size_t bytes = 0;
    if (value == NULL) {
        rocksdb_writebatch_delete_cf(salvage->batch, salvage->family, text_of(key), key.size);
    } else {
        rocksdb_writebatch_put_cf(salvage->batch, salvage->family, text_of(key), key.size, text_of(*value),
                                  value->size);
    }
    (void)rocksdb_writebatch_data(salvage->batch, &bytes);
    if (bytes >= BATCH_BYTES_MAX) {
        write_batch(salvage);
    }
}

static void note_loss(struct salvage *salvage, const char *description) {
    if (salvage->error == NULL && !damage_note_lost_range(salvage->leaf->path, buffer_view(&salvage->gap_start),
                                                          buffer_view(&salvage->gap_end), description)) {
        salvage->error = rocksdb_leaf_error("cannot record the loss", errno);
    }
}

static void move_to(struct salvage *salvage, struct view key) {
    buffer_set(&salvage->position, key);
}

static void move_past(struct salvage *salvage, struct view key) {
    move_to(salvage, key);
    buffer_append_byte(&salvage->position, 0);
}

static bool has_work(const struct salvage *salvage) {
    return salvage->error == NULL && salvage->records_left > 0 &&
           view_compare(buffer_view(&salvage->position), salvage->end) < 0;
}

/* ---- gaps: ranges that a cursor cannot read ---- */

/* A point lookup still works for a key that a newer table holds, or that the damaged table's filter rules out. Returns
 * false if the key is lost. */
static bool salvage_key(struct salvage *salvage, struct view key, struct view older) {
    struct rocksdb_leaf *leaf = salvage->leaf;
    struct damaged_block block;
    char *error = NULL;
    rocksdb_pinnableslice_t *found =
        rocksdb_get_pinned_cf(leaf->database, leaf->read_options, salvage->family, text_of(key), key.size, &error);
    if (error != NULL && !damage_parse(error, &block)) {
        salvage->error = error;
        return false;
    }
    if (found == NULL) {
        write_record(salvage, key, NULL);
    } else {
        struct view value;
        value.data = (const uint8_t *)rocksdb_pinnableslice_value(found, &value.size);
        if (!view_equal(value, older)) {
            write_record(salvage, key, &value);
        }
        rocksdb_pinnableslice_destroy(found);
    }
    bool is_readable = error == NULL;
    rocksdb_free(error);
    return is_readable;
}

/* Looks up each key that the remainder has in the gap, and returns how many of them are lost. Stops early if the
 * remainder is damaged too. */
static uint64_t salvage_keys(struct salvage *salvage, struct view gap_end) {
    struct cursor older;
    uint64_t lost = 0;
    cursor_init(&older, salvage->remainder.database, salvage->remainder.family, buffer_view(&salvage->position),
                gap_end);
    for (; older.has_record && salvage->error == NULL; cursor_next(&older)) {
        lost += salvage_key(salvage, older.key, older.value) ? 0 : 1;
        move_past(salvage, older.key);
    }
    if (older.error == NULL) {
        move_to(salvage, gap_end);
    }
    cursor_release(&older);
    return lost;
}

static void delete_up_to(struct salvage *salvage, struct view gap_end) {
    struct view from = buffer_view(&salvage->position);
    if (view_compare(from, gap_end) < 0) {
        rocksdb_writebatch_delete_range_cf(salvage->batch, salvage->family, from.size == 0 ? "" : text_of(from),
                                           from.size, text_of(gap_end), gap_end.size);
        move_to(salvage, gap_end);
    }
}

static void describe_gap(struct salvage *salvage, const struct damaged_block *block, uint64_t lost) {
    char line[LINE_SIZE] = "a large value cannot be read: it is lost to this node";
    const struct table *table = salvage->table;
    if (table != NULL && strcmp(block->file, table->name) == 0) {
        uint64_t in_block = 1 + table->records * block->bytes / table->bytes;
        lost = in_block > lost ? in_block : lost;
    }
    if (block->file[0] != '\0') {
        (void)snprintf(line, sizeof(line),
                       "%s cannot be read at %" PRIu64 ": about %" PRIu64 " records are lost to this node", block->file,
                       block->offset, lost > 0 ? lost : 1);
    }
    note_loss(salvage, line);
}

/* `source` is the view in which reading failed. */
static void salvage_gap(struct salvage *salvage, struct snapshot source, const struct damaged_block *block) {
    buffer_set(&salvage->gap_start, buffer_view(&salvage->position));
    cursor_find_resume(source.database, source.family, buffer_view(&salvage->position), salvage->end,
                       &salvage->gap_end);
    note_loss(salvage, "");
    uint64_t lost = salvage->table == NULL ? 0 : salvage_keys(salvage, buffer_view(&salvage->gap_end));
    delete_up_to(salvage, buffer_view(&salvage->gap_end));
    describe_gap(salvage, block, lost);
}

/* Takes the error. Damage to another table is noted, so that the repair removes that table too. */
static void handle_read_error(struct salvage *salvage, struct snapshot source, char *error) {
    struct damage damage = {.has_key = false};
    if (!damage_parse(error, &damage.block)) {
        salvage->error = error;
        return;
    }
    rocksdb_free(error);
    bool names_table = damage.block.file[0] != '\0';
    if (names_table && !damage_note(salvage->leaf->path, &damage)) {
        salvage->error = rocksdb_leaf_error("cannot record the damage", errno);
    } else if (names_table && salvage->table == NULL) {
        /* The salvage of that table loses fewer keys than deleting the gap would. */
        struct buffer resume = {0};
        cursor_find_resume(source.database, source.family, buffer_view(&salvage->position), salvage->end, &resume);
        move_to(salvage, buffer_view(&resume));
        buffer_release(&resume);
    } else {
        salvage_gap(salvage, source, &damage.block);
    }
}

/* ---- readable ranges ---- */

/* Handles the smaller of the two cursors' keys, and moves past it. */
static void compare_next(struct salvage *salvage, struct cursor *current, struct cursor *older) {
    int order = !older->has_record ? -1 : !current->has_record ? 1 : view_compare(current->key, older->key);
    if (order > 0) {
        write_record(salvage, older->key, NULL);
    } else if (salvage->table != NULL && (order < 0 || !view_equal(current->value, older->value))) {
        write_record(salvage, current->key, &current->value);
    }
    move_past(salvage, order > 0 ? older->key : current->key);
    salvage->records_left--;
    if (order <= 0) {
        cursor_next(current);
    }
    if (order >= 0) {
        cursor_next(older);
    }
}

/* Runs up to the end of the range, or through the next gap. */
static void salvage_some(struct salvage *salvage) {
    const struct snapshot own = {salvage->leaf->database, salvage->family};
    struct cursor current;
    struct cursor older = {.has_record = false};
    cursor_init(&current, own.database, own.family, buffer_view(&salvage->position), salvage->end);
    if (salvage->table != NULL) {
        cursor_init(&older, salvage->remainder.database, salvage->remainder.family, buffer_view(&salvage->position),
                    salvage->end);
    }
    while (has_work(salvage) && current.error == NULL && older.error == NULL &&
           (current.has_record || older.has_record)) {
        compare_next(salvage, &current, &older);
    }
    if (has_work(salvage) && current.error != NULL) {
        handle_read_error(salvage, own, cursor_take_error(&current));
    } else if (has_work(salvage) && older.error != NULL) {
        handle_read_error(salvage, salvage->remainder, cursor_take_error(&older));
    } else {
        move_to(salvage, salvage->end);
    }
    cursor_release(&current);
    if (salvage->table != NULL) {
        cursor_release(&older);
    }
}

static char *run(struct salvage *salvage, struct view from) {
    salvage->batch = rocksdb_writebatch_create();
    move_to(salvage, from);
    while (has_work(salvage)) {
        salvage_some(salvage);
    }
    write_batch(salvage);
    rocksdb_writebatch_destroy(salvage->batch);
    buffer_release(&salvage->position);
    buffer_release(&salvage->gap_start);
    buffer_release(&salvage->gap_end);
    return salvage->error != NULL ? salvage->error : rocksdb_leaf_flush_memtable(salvage->leaf, salvage->family);
}

char *salvage_table(struct rocksdb_leaf *leaf, const struct table *table, struct snapshot remainder) {
    struct salvage salvage = {
        .leaf = leaf,
        .family = leaf->families[table->family],
        .table = table,
        .remainder = remainder,
        .end = buffer_view(&table->to),
        .records_left = UINT64_MAX,
    };
    return run(&salvage, buffer_view(&table->from));
}

char *salvage_values(struct rocksdb_leaf *leaf, enum leaf_family family, struct view from, uint64_t records_max) {
    struct salvage salvage = {
        .leaf = leaf,
        .family = leaf->families[family],
        .end = AFTER_ALL_KEYS,
        .records_left = records_max,
    };
    return run(&salvage, from);
}
