#include "cli/dynamodb/export_files.h"

#include "base/ensure.h"
#include "dynamodb/request/item_json.h"

#include <errno.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <stdarg.h>
#include <stdio.h>

/* A line has at most two images of an item, and JSON's escapes make each at most six times as long. */
enum { READ_BYTES = 64 * 1024, LINE_BYTES_MAX = 16 * 1024 * 1024 };

const char *arena_printf(struct arena *arena, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    const size_t size = (size_t)vsnprintf(NULL, 0, format, arguments) + 1;
    va_end(arguments);
    char *text = arena_take(arena, size);
    va_start(arguments, format);
    (void)vsnprintf(text, size, format, arguments);
    va_end(arguments);
    return text;
}

/* ---- checksums ---- */

static struct view hex_of(struct view bytes, struct arena *arena) {
    char *text = arena_take(arena, 2 * bytes.size + 1);
    for (size_t i = 0; i < bytes.size; i++) {
        (void)snprintf(text + 2 * i, 3, "%02x", bytes.data[i]);
    }
    return view_of(text, 2 * bytes.size);
}

bool file_md5(struct job *job, const char *path, struct arena *arena, struct file_md5 *ret_md5) {
    FILE *file = fopen(path, "rbe");
    if (file == NULL) {
        return job_fail(job, "cannot read %s: %s", path, strerror(errno));
    }
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    ENSURE(context != NULL);
    bool is_hashed = EVP_DigestInit_ex(context, EVP_md5(), NULL) == 1;
    uint8_t bytes[READ_BYTES];
    unsigned size = 0;
    while (is_hashed && feof(file) == 0 && ferror(file) == 0) {
        is_hashed = EVP_DigestUpdate(context, bytes, fread(bytes, 1, sizeof(bytes), file)) == 1;
    }
    if (ferror(file) != 0) {
        job_fail(job, "cannot read %s: %s", path, strerror(errno));
    } else if (!is_hashed || EVP_DigestFinal_ex(context, bytes, &size) != 1) {
        job_fail(job, "the checksums of an export need MD5, which OpenSSL does not provide on this machine");
    }
    *ret_md5 = (struct file_md5){.base64 = base64_encode(view_of(bytes, size), arena),
                                 .hex = hex_of(view_of(bytes, size), arena)};
    EVP_MD_CTX_free(context);
    (void)fclose(file);
    return job_ok(job);
}

/* ---- lines ---- */

/* Returns false at the end of the file, and after a failure. */
static bool read_more(struct line_reader *reader) {
    const int count = gzread(reader->file, buffer_reserve(&reader->input, READ_BYTES), READ_BYTES);
    int error = Z_OK;
    (void)gzerror(reader->file, &error);
    if (error == Z_ERRNO) {
        return job_fail(reader->job, "cannot read %s: %s", reader->path, strerror(errno));
    }
    if (error != Z_OK) {
        return job_fail(reader->job, "%s is damaged or truncated; download it again", reader->path);
    }
    buffer_commit(&reader->input, (size_t)count);
    return count > 0;
}

bool line_reader_open(struct line_reader *reader, struct job *job, const char *path) {
    *reader = (struct line_reader){.job = job, .path = path, .file = gzopen(path, "rbe")};
    if (reader->file == NULL) {
        return job_fail(job, "cannot read %s: %s", path, strerror(errno));
    }
    (void)read_more(reader);
    const struct view start = buffer_view(&reader->input);
    if (view_starts_with(start, VIEW("\xef\xbb\xbf"))) {
        reader->taken = 3;
    } else if (view_starts_with(start, VIEW("\xff\xfe")) || view_starts_with(start, VIEW("\xfe\xff"))) {
        job_fail(job, "%s is in UTF-16; convert it with 'iconv -f UTF-16 -t UTF-8'", path);
    } else if (view_starts_with(start, VIEW("\x28\xb5\x2f\xfd"))) {
        job_fail(job, "%s is compressed with Zstandard; unpack it with 'zstd -d'", path);
    } else if (view_starts_with(start, VIEW("$ion")) || view_starts_with(start, VIEW("\xe0\x01\x00\xea"))) {
        job_fail(job, "%s is in the Amazon Ion format; export the table again as DYNAMODB_JSON", path);
    }
    return job_ok(job);
}

void line_reader_close(struct line_reader *reader) {
    if (reader->file != NULL) {
        (void)gzclose(reader->file);
    }
    buffer_release(&reader->input);
}

/* Returns the size of the next line with its line feed, or 0 at the end. */
static size_t find_line(struct line_reader *reader) {
    size_t searched = 0;
    do {
        const struct view input = buffer_view(&reader->input);
        if (searched < input.size) {
            searched += view_find(view_slice(input, searched, input.size - searched), '\n');
        }
        if (searched < input.size) {
            return searched + 1;
        }
        if (searched > LINE_BYTES_MAX) {
            job_fail(reader->job, "%s, line %" PRIu64 ": longer than 16 MiB; each item needs a line of its own",
                     reader->path, reader->number);
            return 0;
        }
    } while (read_more(reader));
    return searched;
}

static bool is_space(uint8_t byte) {
    return byte == '\n' || byte == '\r' || byte == ' ' || byte == '\t';
}

bool line_reader_next(struct line_reader *reader, struct view *ret_line) {
    while (job_ok(reader->job)) {
        buffer_consume(&reader->input, reader->taken);
        reader->number++;
        reader->taken = find_line(reader);
        if (reader->taken == 0) {
            return false;
        }
        *ret_line = view_slice(buffer_view(&reader->input), 0, reader->taken);
        while (ret_line->size > 0 && is_space(ret_line->data[ret_line->size - 1])) {
            ret_line->size--;
        }
        if (ret_line->size > 0) {
            return job_ok(reader->job);
        }
    }
    return false;
}
