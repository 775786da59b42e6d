#include "cli/export/live_keys.h"

#include "base/heap.h"
#include "base/name_index.h"
#include "cli/copy/fetch.h"
#include "server/system/clock.h"

struct live_export {
    struct remote *gramme;
    struct rdb_file *file;
    struct name_index seen; /* digests of the keys so far, unless one scan lists them all */
};

/* A node that lists only its share can return a key twice, and also lists the keys of members that it cannot reach. */
static bool is_repeated(struct live_export *export, uint32_t database, struct view key) {
    struct digest digest = hash128(key);
    const uint32_t known = export->seen.count;
    digest.low += database;
    return !export->gramme->lists_all_keys &&
           name_index_add(&export->seen, arena_copy(export->seen.arena, view_of(&digest, sizeof(digest)))) < known;
}

static bool is_string(const struct key_copy *copy) {
    return copy->state == COPY_ENCODED && copy->summary.kind == RDB_STRING;
}

/* A user who may not run GRAMME.GET gets no warning. Its reply is a context and the values. */
static void find_siblings(struct live_export *export, uint32_t database, const struct key_copy *copies, size_t count) {
    struct pipeline pipeline = {.database = database};
    for (size_t i = 0; i < count; i++) {
        if (is_string(&copies[i])) {
            pipeline_request(&pipeline, REQUEST_READ, copies[i].key);
            pipeline_command(&pipeline, WORDS(VIEW("GRAMME.GET"), copies[i].key));
        }
    }
    (void)remote_run(export->gramme, &pipeline);
    for (size_t i = 0; i < pipeline.count; i++) {
        const struct request *request = &pipeline.requests[i];
        rdb_file_note_siblings(export->file, database, request->key,
                               request->reply->count > 0 ? request->reply->count - 1 : 0);
    }
    pipeline_release(&pipeline);
}

static void write_key(struct live_export *export, uint32_t database, const struct key_copy *copy) {
    if (copy->state == COPY_ABSENT || is_repeated(export, database, copy->key)) {
        return;
    }
    if (dump_suits_all(copy)) {
        rdb_file_add_dump(export->file, database, copy);
        return;
    }
    struct live_value live = {export->gramme, database, copy};
    const struct value_source source = value_source_of_live(&live);
    rdb_file_add_value(export->file, database, &source);
}

static bool write_page(void *self, uint32_t database, const struct view *keys, size_t count) {
    struct live_export *export = self;
    struct job *job = export->file->job;
    struct pipeline pipeline = {.database = database};
    struct key_copy *copies = fetch_sizes(export->gramme, database, keys, count);
    for (size_t done = 0; done < count && job_ok(job);) {
        const size_t end = done + fetch_batch_count(copies + done, count - done);
        fetch_values(export->gramme, &pipeline, copies + done, end - done, FETCH_NO_POSITIONS);
        find_siblings(export, database, copies + done, end - done);
        for (; done < end && job_ok(job); done++) {
            write_key(export, database, &copies[done]);
        }
    }
    heap_give(copies);
    pipeline_release(&pipeline);
    return job_ok(job);
}

void live_keys_export(struct remote *gramme, struct rdb_file *file) {
    struct arena arena = {0};
    struct live_export export = {gramme, file, name_index_new(0, unix_time_ms(), &arena)};
    (void)key_scan(gramme, file->options->scope.source, write_page, &export);
    arena_release(&arena);
}
