#include "cli/dynamodb/export_files.h"

#include "base/ascii.h"
#include "base/base64url.h"
#include "base/ensure.h"

#include <errno.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <stdarg.h>

/* A line has at most two images of an item, and JSON's escapes make each at most six times as long. */
enum { READ_BYTES = 64 * 1024, LINE_BYTES_MAX = 16 * 1024 * 1024 };

#define GZIP_MAGIC "\x1f\x8b"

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
    char *text = arena_take(arena, 2 * bytes.size);
    hex_encode(bytes, text);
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

bool file_may_have_items(const char *path) {
    static const char *const signs[] = {"\"Item\"", "\"Items\"", "\"Keys\"", "\"NewImage\"", "\"OldImage\""};
    char start[1024] = {0};
    gzFile file = gzopen(path, "rbe");
    if (file == NULL) {
        return true;
    }
    bool may_have_items = gzread(file, start, sizeof(start) - 1) < 0;
    (void)gzclose(file);
    const char first = start[strspn(start, "\xef\xbb\xbf \t\r\n[")];
    for (size_t i = 0; first == '{' && i < sizeof(signs) / sizeof(signs[0]); i++) {
        may_have_items = may_have_items || strstr(start, signs[i]) != NULL;
    }
    return may_have_items;
}

/* Returns false at the end of the file, and after a failure. */
static bool fill_raw(struct line_reader *reader) {
    if (buffer_size(&reader->raw) == 0) {
        buffer_commit(&reader->raw, fread(buffer_reserve(&reader->raw, READ_BYTES), 1, READ_BYTES, reader->file));
    }
    if (ferror(reader->file) != 0) {
        return job_fail(reader->job, "cannot read %s: %s", reader->path, strerror(errno));
    }
    return buffer_size(&reader->raw) > 0;
}

static void fail_as_damaged(const struct line_reader *reader) {
    job_fail(reader->job, "%s is damaged or truncated; download it again", reader->path);
}

static bool is_space(uint8_t byte) {
    return byte == '\n' || byte == '\r' || byte == ' ' || byte == '\t';
}

/* gzread() would silently drop everything from the first byte that begins no member. */
static void find_member(struct line_reader *reader) {
    const uint8_t byte = buffer_view(&reader->raw).data[0];
    if (byte == 0 || is_space(byte)) {
        buffer_consume(&reader->raw, 1);
    } else if (byte == (uint8_t)GZIP_MAGIC[0]) {
        (void)inflateReset(&reader->inflater);
        reader->state = FILE_IN_MEMBER;
    } else {
        job_fail(reader->job, "%s has other data after its gzip data; download it again, or split it", reader->path);
    }
}

static void inflate_member(struct line_reader *reader) {
    z_stream *inflater = &reader->inflater;
    const struct view raw = buffer_view(&reader->raw);
    inflater->next_in = (Bytef *)raw.data;
    inflater->avail_in = (uInt)raw.size;
    inflater->next_out = buffer_reserve(&reader->input, READ_BYTES);
    inflater->avail_out = READ_BYTES;
    const int status = inflate(inflater, Z_NO_FLUSH);
    buffer_consume(&reader->raw, raw.size - inflater->avail_in);
    buffer_commit(&reader->input, READ_BYTES - inflater->avail_out);
    if (status == Z_STREAM_END) {
        reader->state = FILE_BETWEEN_MEMBERS;
    } else if (status != Z_OK) {
        fail_as_damaged(reader);
    }
}

/* Returns false at the end of the file, and after a failure. */
static bool read_more(struct line_reader *reader) {
    const size_t before = buffer_size(&reader->input);
    while (buffer_size(&reader->input) == before && job_ok(reader->job) && fill_raw(reader)) {
        if (reader->state == FILE_PLAIN) {
            buffer_append_view(&reader->input, buffer_view(&reader->raw));
            buffer_clear(&reader->raw);
        } else if (reader->state == FILE_BETWEEN_MEMBERS) {
            find_member(reader);
        } else {
            inflate_member(reader);
        }
    }
    const bool has_more = buffer_size(&reader->input) > before;
    if (!has_more && reader->state == FILE_IN_MEMBER) {
        fail_as_damaged(reader);
    }
    return has_more && job_ok(reader->job);
}

bool line_reader_open(struct line_reader *reader, struct job *job, const char *path) {
    enum { GZIP_WINDOW_BITS = 16 + MAX_WBITS };
    *reader = (struct line_reader){.job = job, .path = path, .file = fopen(path, "rbe")};
    if (reader->file == NULL) {
        return job_fail(job, "cannot read %s: %s", path, strerror(errno));
    }
    if (fill_raw(reader) && view_starts_with(buffer_view(&reader->raw), VIEW(GZIP_MAGIC))) {
        const int status = inflateInit2(&reader->inflater, GZIP_WINDOW_BITS);
        ENSURE(status == Z_OK);
        reader->state = FILE_IN_MEMBER;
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
        (void)fclose(reader->file);
    }
    if (reader->state != FILE_PLAIN) {
        (void)inflateEnd(&reader->inflater);
    }
    buffer_release(&reader->raw);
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
