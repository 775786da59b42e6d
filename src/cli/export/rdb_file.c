#include "cli/export/rdb_file.h"

#include "base/codec.h"
#include "base/heap.h"
#include "cli/copy/file_window.h"
#include "rdb/format.h"
#include "rdb/writer.h"
#include "server/storage/folder.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define PARTIAL          ".partial"
#define FIELD_TTL_ADVICE "--rdb-version 12 for Redis 7.4 and later, or --rdb-version 80 for Valkey 9 and later"

enum { FLUSH_BYTES = 1024 * 1024, NAMED_KEYS_MAX = 1000 };

static void show_progress(void *self) {
    struct rdb_file *file = self;
    job_progress(file->job, "exporting: %" PRIu64 " keys, %.1f MB", file->keys,
                 (double)rdb_output_size(&file->output) / 1e6);
}

/* Takes over the file that an interrupted export has left, but not one that is in use. */
static bool open_partial(struct rdb_output *output) {
    const int descriptor = open(output->path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, S_IRUSR | S_IWUSR);
    if (!rdb_output_check(output, descriptor >= 0)) {
        return false;
    }
    (void)fchmod(descriptor, S_IRUSR | S_IWUSR); /* fails on file systems without modes */
    if (flock(descriptor, LOCK_EX | LOCK_NB) != 0) {
        (void)close(descriptor);
        return job_fail(output->job, "another export is using %s", output->path);
    }
    output->descriptor = descriptor;
    return true;
}

bool rdb_file_open(struct rdb_file *file, struct job *job, const struct export_options *options) {
    const size_t size = strlen(options->path) + sizeof(PARTIAL);
    char *partial = heap_take(size);
    struct stat status;
    (void)snprintf(partial, size, "%s" PARTIAL, options->path);
    *file = (struct rdb_file){
        .job = job,
        .options = options,
        .output = {.job = job, .path = partial, .descriptor = -1},
        .dialect = {options->version != 0 ? options->version : RDB_VERSION_REDIS_7_4, options->omits_padding},
        .needed_version = options->version != 0 ? options->version : RDB_VERSION_REDIS_5,
        .database = UINT64_MAX};
    if (lstat(options->path, &status) == 0 && (!options->replaces || !S_ISREG(status.st_mode))) {
        return job_fail(job, "%s %s", options->path,
                        S_ISREG(status.st_mode) ? "exists; choose another name, or use --replace"
                                                : "is not a regular file");
    }
    job->on_tick = show_progress;
    job->self = file;
    rdb_write_header(&file->output.bytes, file->needed_version);
    return open_partial(&file->output);
}

static void need_version(struct rdb_file *file, uint32_t version) {
    file->needed_version = version > file->needed_version ? version : file->needed_version;
}

void rdb_file_add_libraries(struct rdb_file *file, struct view list) {
    if (list.size > 0 && file->dialect.version < RDB_VERSION_REDIS_7) {
        job_print(file->job, "warning: leaving out the functions, which need --rdb-version 10 or later");
        return;
    }
    for (struct reader reader = reader_of(list); reader_left(&reader) > 0;) {
        need_version(file, RDB_VERSION_REDIS_7);
        write_u8(&file->output.bytes, RDB_OPCODE_FUNCTIONS);
        rdb_write_string(&file->output.bytes, read_sized(&reader));
    }
}

static void begin_key(struct rdb_file *file, uint32_t database) {
    const uint64_t target = key_scope_target_database(&file->options->scope, database);
    (void)rdb_output_flush(&file->output, FLUSH_BYTES);
    if (file->database != target) {
        rdb_write_database(&file->output.bytes, (uint32_t)target);
    }
    file->database = target;
}

void rdb_file_add_dump(struct rdb_file *file, uint32_t database, const struct key_copy *copy) {
    begin_key(file, database);
    rdb_write_key(&file->output.bytes, copy->key, copy->type, copy->expires_at_ms);
    buffer_append_view(&file->output.bytes, copy->input.window);
    file->keys++;
}

void rdb_file_add_value(struct rdb_file *file, uint32_t database, const struct value_source *source) {
    begin_key(file, database);
    const struct written_value written = value_write(&file->output, file->dialect, source);
    if (written.outcome == VALUE_NEEDS_FIELD_TTLS && ++file->keys_left_out <= NAMED_KEYS_MAX) {
        job_notify(file->job, "cannot export %s in database %u: it has fields with a TTL, which RDB %u cannot hold",
                   quote(source->key).text, database, file->dialect.version);
    }
    if (written.outcome != VALUE_WRITTEN) {
        return;
    }
    file->keys++;
    need_version(file, written.version);
    if (written.has_ambiguous_item) {
        job_print(file->job,
                  "warning: servers disagree on how to store an entry of %s. Use --new-listpacks for Redis 8.8 and "
                  "Valkey 9, and not for older ones; test the file with the server's redis-check-rdb",
                  quote(source->key).text);
    }
}

void rdb_file_note_siblings(struct rdb_file *file, uint32_t database, struct view key, size_t count) {
    if (count > 1 && ++file->keys_with_siblings <= NAMED_KEYS_MAX) {
        job_notify(file->job, "warning: %s in database %u has %zu siblings; the file has only the one that GET returns",
                   quote(key).text, database, count);
    }
}

/* The version and the counts are filled in afterwards, so the checksum needs a pass of its own. */
bool rdb_file_finish(struct rdb_file *file) {
    struct rdb_output *output = &file->output;
    struct file_window window = {.job = file->job, .path = output->path, .descriptor = output->descriptor};
    struct buffer header = {0};
    rdb_write_header(&header, file->needed_version);
    rdb_output_overwrite(output, 0, buffer_view(&header));
    buffer_release(&header);
    write_u8(&output->bytes, RDB_OPCODE_END);
    (void)rdb_output_flush(output, 0);
    write_u64(&output->bytes, file_window_checksum(&window, output->offset));
    window.descriptor = -1;
    file_window_close(&window);
    const char *path = file->options->path;
    if (!rdb_output_flush(output, 0) ||
        !rdb_output_check(output, ftruncate(output->descriptor, (off_t)output->offset) == 0 &&
                                      fsync(output->descriptor) == 0 && rename(output->path, path) == 0 &&
                                      folder_sync_parent(path))) {
        return false;
    }
    (void)close(output->descriptor);
    output->descriptor = -1;
    return true;
}

void rdb_file_report(struct rdb_file *file) {
    struct job *job = file->job;
    if (file->keys_with_siblings > 0) {
        job_notify(job, "warning: the file lacks siblings of %" PRIu64 " key%s", file->keys_with_siblings,
                   plural(file->keys_with_siblings));
    }
    if (file->options->version == 0 && file->needed_version == RDB_VERSION_REDIS_7_4) {
        job_notify(job, "note: hashes have fields with a TTL, so the file is RDB 12, which needs Redis 7.4 or later. "
                        "For Valkey 9, export again with --rdb-version 80");
    } else if (file->options->version == 0 && file->needed_version == RDB_VERSION_REDIS_7) {
        job_notify(job, "note: there are streams or functions, so the file is RDB 10, which needs Redis 7 or Valkey");
    }
    job_print(job, "%" PRIu64 " key%s exported to %s (%" PRIu64 " bytes)", file->keys, plural(file->keys),
              file->options->path, file->output.offset);
    if (file->keys_left_out > 0) {
        job_fail(job, "the file lacks %" PRIu64 " key%s; use " FIELD_TTL_ADVICE, file->keys_left_out,
                 plural(file->keys_left_out));
    }
}

void rdb_file_close(struct rdb_file *file) {
    if (file->output.descriptor >= 0) {
        (void)unlink(file->output.path);
        (void)close(file->output.descriptor);
    }
    file->job->on_tick = NULL;
    file->job->self = NULL;
    buffer_release(&file->output.bytes);
    heap_give((void *)(uintptr_t)file->output.path);
}
