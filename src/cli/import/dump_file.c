#include "cli/import/dump_file.h"

#include "cli/archive/download.h"
#include "cli/copy/unpacker.h"
#include "rdb/file_reader.h"
#include "rdb/format.h"
#include "rdb/value_reader.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define AOF_ADVICE  "load it into redis-server, run SAVE, and import the dump.rdb"
#define PIPE_ADVICE "is not a regular file; the import reads it twice, so save it to a file first"

static const char *describe_other_file(struct view start) {
    static const struct {
        const char *magic;
        const char *description;
    } formats[] = {
        {"*", "is an append-only file (AOF), not an RDB file; " AOF_ADVICE},
        {"#TS:", "is an append-only file (AOF), not an RDB file; " AOF_ADVICE},
        {"file ", "is the manifest of an append-only file (AOF); " AOF_ADVICE},
        {"REDIS", "is truncated or damaged: its header has no version"},
        {"VALKEY", "is truncated or damaged: its header has no version"},
    };
    const char *packing = describe_unsupported_packing(start);
    if (packing != NULL) {
        return packing;
    }
    for (size_t i = 0; i < sizeof(formats) / sizeof(formats[0]); i++) {
        if (view_starts_with(start, view_of_string(formats[i].magic))) {
            return formats[i].description;
        }
    }
    return start.size == 0 ? "is empty" : "is not an RDB file: it does not start with REDIS or VALKEY";
}

/* Whether the folder has a file that matches the pattern and is not empty. */
static bool folder_has_data(const char *path, const char *pattern) {
    DIR *folder = opendir(path);
    bool is_found = false;
    if (folder == NULL) {
        return false;
    }
    for (const struct dirent *entry; !is_found && (entry = readdir(folder)) != NULL;) {
        struct stat status;
        is_found = fnmatch(pattern, entry->d_name, 0) == 0 && fstatat(dirfd(folder), entry->d_name, &status, 0) == 0 &&
                   status.st_size > 0;
    }
    (void)closedir(folder);
    return is_found;
}

static const char *describe_folder(const char *path) {
    return folder_has_data(path, "*.aof") || folder_has_data(path, "*.base.rdb")
               ? "is a folder with an append-only file (AOF); " AOF_ADVICE
               : "is a folder; name an RDB file, or use 'gramme restore' for a backup of Gramme";
}

static void check_aof_base(struct job *job, const char *path) {
    char resolved[PATH_MAX];
    if (realpath(path, resolved) != NULL && folder_has_data(dirname(resolved), "*.incr.aof")) {
        job_fail(job,
                 "%s lacks the writes in the .incr.aof files beside it. The whole folder is one append-only file "
                 "(AOF); " AOF_ADVICE,
                 path);
    } else {
        job_print(job, "warning: %s is the base of an append-only file, and lacks the writes in its .incr.aof files",
                  path);
    }
}

/* `redis-cli --rdb -` leaves the mark that ends a replica's download. Returns the file's size without it. */
static uint64_t bytes_before_end_mark(struct dump_file *file) {
    if (file->bytes < RDB_HEADER_BYTES + RDB_END_MARK_BYTES) {
        return file->bytes;
    }
    struct view mark = file_window_load(&file->window, file->bytes - RDB_END_MARK_BYTES, RDB_END_MARK_BYTES);
    size_t digits = 0;
    while (digits < mark.size && isxdigit(mark.data[digits])) {
        digits++;
    }
    return file->bytes - (digits == RDB_END_MARK_BYTES ? digits : 0);
}

static bool ends_with_right_checksum(struct dump_file *file) {
    uint64_t summed_bytes = bytes_before_end_mark(file) - RDB_CHECKSUM_BYTES;
    struct view end = file_window_load(&file->window, summed_bytes, RDB_CHECKSUM_BYTES);
    struct rdb_reader reader = rdb_reader_of(rdb_input_of(end, 0), NULL);
    uint64_t checksum = rdb_read_fixed(&reader, RDB_CHECKSUM_BYTES);
    return checksum != 0 && checksum == file_window_checksum(&file->window, summed_bytes);
}

static void report_failure(struct dump_file *file, const struct rdb_reader *reader, const struct buffer *key,
                           uint8_t type) {
    struct job *job = file->window.job;
    const char *path = file->window.path;
    struct quoted name = buffer_size(key) > 0 ? quote(buffer_view(key)) : (struct quoted){""};
    const char *near = buffer_size(key) > 0 ? ", in or after the key " : "";
    if (reader->status == RDB_TOO_NEW || ends_with_right_checksum(file)) {
        job_fail(job,
                 "%s has RDB version %u and a record of type %u, which Gramme does not know. Import from the running "
                 "server instead, which skips only the keys of unknown types",
                 path, reader->input.version, type);
    } else if (reader->status == RDB_TRUNCATED) {
        job_fail(job, "%s is truncated: it ends after %" PRIu64 " bytes%s%s. Copy or save it again", path, file->bytes,
                 near, name.text);
    } else {
        job_fail(job, "%s is damaged before byte %" PRIu64 "%s%s. Copy or save it again", path, reader->input.offset,
                 near, name.text);
    }
}

static void check_end(struct dump_file *file, uint64_t summed_bytes, uint64_t checksum, uint64_t end) {
    struct file_window *window = &file->window;
    file->checksum = file_window_checksum(window, summed_bytes);
    struct view rest = file_window_load(window, end, 1);
    if (checksum != 0 && checksum != file->checksum) {
        job_fail(window->job, "%s is damaged: its checksum is wrong. Copy or save it again", window->path);
    } else if (view_starts_with(rest, VIEW("*")) || view_starts_with(rest, VIEW("#TS:"))) {
        job_fail(window->job, "%s is an append-only file (AOF), with commands after its snapshot; " AOF_ADVICE,
                 window->path);
    } else if (rest.size > 0 && end != bytes_before_end_mark(file)) {
        job_fail(window->job, "%s is damaged: %" PRIu64 " bytes follow the end of its data", window->path,
                 file->bytes - end);
    }
}

static void check_records(struct dump_file *file, struct rdb_reader *reader) {
    struct rdb_record record = {0};
    struct buffer key = {0};
    while (rdb_read_record(reader, &record)) {
        if (record.kind == RDB_RECORD_PROPERTY && view_equal(record.name, VIEW("aof-base")) &&
            view_equal(record.property_value, VIEW("1"))) {
            check_aof_base(file->window.job, file->window.path);
        }
        if (record.kind == RDB_RECORD_KEY) {
            buffer_set(&key, record.name);
        }
        if (record.kind == RDB_RECORD_KEY || record.kind == RDB_RECORD_MODULE_DATA) {
            rdb_read_value(reader, record.type, (struct rdb_visitor){0});
        }
    }
    uint64_t summed_bytes = reader->input.offset;
    uint64_t checksum = rdb_read_checksum(reader);
    if (rdb_ok(reader)) {
        check_end(file, summed_bytes, checksum, reader->input.offset);
    } else {
        report_failure(file, reader, &key, record.type);
    }
    buffer_release(&key);
}

/* The file has no name, so it goes when it is closed or the process is killed. Returns -1 with errno. */
static int open_temporary_file(const char *folder) {
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/gramme-import-XXXXXX", folder);
    const int descriptor = mkostemp(path, O_CLOEXEC);
    if (descriptor >= 0) {
        (void)unlink(path);
    }
    return descriptor;
}

/* Returns false with errno. */
static bool write_out(int descriptor, struct buffer *bytes) {
    while (buffer_size(bytes) > 0) {
        const ssize_t written = write(descriptor, buffer_view(bytes).data, buffer_size(bytes));
        if (written < 0) {
            return false;
        }
        buffer_consume(bytes, (size_t)written);
    }
    return true;
}

/* An import reads each value several times, and a compressed file cannot be read at an offset. So the window gets an
 * unpacked copy in place of the file. */
static bool unpack(struct dump_file *file) {
    struct file_window *window = &file->window;
    struct job *job = window->job;
    const char *path = window->path;
    const char *folder = temporary_folder();
    struct unpacker unpacker;
    struct buffer bytes = {0};
    file_window_close(window);
    (void)unpacker_open(&unpacker, job, path);
    *window = (struct file_window){.job = job, .path = path, .descriptor = open_temporary_file(folder)};
    bool is_written = window->descriptor >= 0;
    for (file->bytes = 0; is_written && unpacker_read(&unpacker, &bytes);) {
        file->bytes += buffer_size(&bytes);
        job_progress(job, "unpacking: %.1f MB", (double)file->bytes / 1e6);
        is_written = write_out(window->descriptor, &bytes);
    }
    if (!is_written) {
        job_fail(job, "cannot unpack %s into %s: %s. Set TMPDIR to a folder with room for it, or unpack it yourself",
                 path, folder, strerror(errno));
    }
    unpacker_close(&unpacker);
    buffer_release(&bytes);
    return job_ok(job);
}

bool dump_file_open(struct dump_file *file, struct job *job, const char *path) {
    struct stat status;
    struct arena scratch = {0};
    *file = (struct dump_file){
        .window = {.job = job, .path = path, .descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)}};
    if (file->window.descriptor < 0 && strcmp(path, "-") == 0) {
        return job_fail(job, "standard input " PIPE_ADVICE);
    }
    if (file->window.descriptor < 0 || fstat(file->window.descriptor, &status) != 0) {
        bool may_be_url = strchr(path, ':') != NULL;
        const char *after_password = may_be_url ? strrchr(path, '@') : NULL;
        return job_fail(job, "cannot open %s%s: %s%s", after_password != NULL ? "***" : "",
                        after_password != NULL ? after_password : path, strerror(errno),
                        may_be_url ? "; for a running server, write redis://HOST:PORT" : "");
    }
    if (!S_ISREG(status.st_mode)) {
        return job_fail(job, "%s %s", path, S_ISDIR(status.st_mode) ? describe_folder(path) : PIPE_ADVICE);
    }
    file->bytes = (uint64_t)status.st_size;
    if (compression_of(file_window_load(&file->window, 0, 1)) != COMPRESSION_NONE && !unpack(file)) {
        return false;
    }
    struct rdb_reader reader = rdb_reader_of(
        (struct rdb_input){.end = file->bytes, .load = file_window_load, .self = &file->window}, &scratch);
    if (!rdb_read_header(&reader)) {
        return job_fail(job, "%s %s", path, describe_other_file(file_window_load(&file->window, 0, 1)));
    }
    file->records = reader.input;
    file->records.window = (struct view){0};
    check_records(file, &reader);
    arena_release(&scratch);
    return job_ok(job);
}
