#include "cli/import/from_file.h"

#include "base/codec.h"
#include "base/heap.h"
#include "cli/copy/libraries.h"
#include "cli/import/dump_file.h"
#include "rdb/file_reader.h"
#include "rdb/value_reader.h"
#include "server/system/clock.h"

#include <inttypes.h>
#include <stdio.h>

enum { BATCH_KEYS = 1000, BATCH_BYTES = 4 * 1024 * 1024 };

struct file_import {
    struct import *import;
    struct dump_file file;
    struct rdb_reader reader;
    uint64_t database; /* of the batch */
    struct key_copy copies[BATCH_KEYS];
    size_t count;
    uint64_t bytes;
    struct arena names;
    struct buffer libraries;
    bool looks_for_collisions; /* before the first pass */
};

static void show_progress(void *self) {
    struct file_import *state = self;
    struct import *import = state->import;
    job_progress(&import->job, "%s: %.0f%% of %.1f MB, %" PRIu64 " key%s", pass_activity(&import->pass),
                 100.0 * (double)state->file.window.offset / (double)(state->file.bytes + 1),
                 (double)state->file.bytes / 1e6, import->pass.keys, plural(import->pass.keys));
}

static void find_collisions(struct file_import *state) {
    struct view *keys = ARENA_ARRAY(&state->names, struct view, state->count);
    size_t count = 0;
    for (size_t i = 0; i < state->count; i++) {
        if (key_copy_exists_at(&state->copies[i], unix_time_ms())) {
            keys[count++] = state->copies[i].key;
        }
    }
    (void)import_find_collisions(state->import, state->database, keys, count);
}

static void flush(struct file_import *state) {
    if (state->looks_for_collisions) {
        find_collisions(state);
    } else {
        copier_run(&state->import->copier, &state->import->pass, state->database, state->copies, state->count);
    }
    state->count = 0;
    state->bytes = 0;
    arena_reset(&state->names);
    state->reader.input.window = (struct view){0}; /* the copier has moved the file's window */
}

static void add_key(struct file_import *state, const struct rdb_record *record) {
    const uint64_t database = key_scope_target_database(&state->import->scope, record->database);
    if (state->count == BATCH_KEYS || state->bytes >= BATCH_BYTES || state->database != database) {
        flush(state);
    }
    struct key_copy *copy = &state->copies[state->count++];
    *copy = (struct key_copy){
        .key = arena_copy(&state->names, record->name), .expires_at_ms = record->expires_at_ms, .type = record->type};
    key_copy_parse(copy, &state->reader);
    state->database = database;
    state->bytes += copy->key.size + copy->summary.bytes + copy->summary.count;
}

static void take_record(struct file_import *state, const struct rdb_record *record) {
    struct copier *copier = &state->import->copier;
    struct pass *pass = &state->import->pass;
    const bool is_key = record->kind == RDB_RECORD_KEY;
    if (is_key ? !key_selection_has(&state->import->scope.source, record->database, record->name)
               : state->looks_for_collisions) {
        if (is_key || record->kind == RDB_RECORD_MODULE_DATA) {
            rdb_read_value(&state->reader, record->type, (struct rdb_visitor){0});
        }
        return;
    }
    switch (record->kind) {
    case RDB_RECORD_KEY:
        if (record->has_module_metadata && !state->looks_for_collisions) {
            copier_skip(copier, pass, "what a module has attached to %s: Gramme has no modules",
                        quote(record->name).text);
        }
        add_key(state, record);
        break;
    case RDB_RECORD_FUNCTIONS:
        write_sized(&state->libraries, record->name);
        break;
    case RDB_RECORD_MODULE_DATA:
        /* Redis 8 and Redis Stack save such data even if the module was never used, so this is no failure. */
        rdb_read_value(&state->reader, record->type, (struct rdb_visitor){0});
        job_print(copier->job, "note: leaving out the module data %s, which belongs to no key", state->reader.module);
        break;
    case RDB_RECORD_SLOT_IMPORT:
        job_print(copier->job,
                  "warning: this node was importing slots, so import its file before those of the other nodes");
        break;
    case RDB_RECORD_PROPERTY:
        break;
    }
}

static bool run_pass(void *self) {
    struct file_import *state = self;
    struct job *job = &state->import->job;
    struct rdb_record record = {0};
    struct arena scratch = {0};
    state->reader = rdb_reader_of(state->file.records, &scratch);
    while (job_ok(job) && rdb_read_record(&state->reader, &record)) {
        take_record(state, &record);
    }
    if (!rdb_ok(&state->reader)) {
        job_fail(job, "%s changed during the import", state->file.window.path);
    }
    flush(state);
    libraries_copy(&state->import->copier, &state->import->pass, buffer_view(&state->libraries));
    buffer_clear(&state->libraries);
    arena_release(&scratch);
    state->import->copier.doubts_own_keys = false;
    return job_ok(job);
}

/* A file never changes, so a key that differs from it is no outdated copy, and the marker needs no records. */
static bool begin(struct file_import *state) {
    struct import *import = state->import;
    char name[64];
    snprintf(name, sizeof(name), "the file with the checksum %016" PRIx64, state->file.checksum);
    if (!import_open_target(import) || !import_begin(import, IMPORT_MARKER_KEY, name)) {
        return false;
    }
    marker_own_all(&import->marker);
    import->copier.may_delete = import->replaces;
    state->looks_for_collisions = import_may_collide(import);
    const bool is_free = !state->looks_for_collisions || (run_pass(state) && import_expect_no_collisions(import));
    state->looks_for_collisions = false;
    return is_free;
}

void import_from_file(struct import *import, const char *path) {
    struct file_import *state = heap_take_zeroed(sizeof(*state));
    state->import = import;
    import->job.on_tick = show_progress;
    import->job.self = state;
    if (dump_file_open(&state->file, &import->job, path) && begin(state)) {
        import_advise_mode(import);
        import_run_passes(import, run_pass, state);
    }
    import->job.on_tick = NULL;
    file_window_close(&state->file.window);
    arena_release(&state->names);
    buffer_release(&state->libraries);
    heap_give(state);
}
