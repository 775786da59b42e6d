#include "cli/copy/unpacker.h"

#include <ctype.h>
#include <errno.h>

enum { READ_BYTES = 64 * 1024, OUTPUT_BYTES_MIN = 1024 };

#define GZIP_MAGIC "\x1f\x8b"

enum compression compression_of(struct view start) {
    if (view_starts_with(start, VIEW(GZIP_MAGIC))) {
        return COMPRESSION_GZIP;
    }
    return view_starts_with(start, VIEW("\x28\xb5\x2f\xfd")) ? COMPRESSION_ZSTD : COMPRESSION_NONE;
}

const char *describe_unsupported_packing(struct view start) {
    const struct {
        size_t offset;
        struct view magic;
        const char *description;
    } formats[] = {
        {0, VIEW("\3757zXZ"), "is compressed with xz; unpack it with unxz first"},
        {0, VIEW("BZh"), "is compressed with bzip2; unpack it with bunzip2 first"},
        {0, VIEW("\x04\x22\x4d\x18"), "is compressed with LZ4; unpack it with unlz4 first"},
        {0, VIEW("PK\x03\x04"), "is a zip archive; unpack it first"},
        {256, VIEW("\0ustar"), "is a tar archive; unpack it first"}, /* without the zero, "mustard" could match */
    };
    for (size_t i = 0; i < sizeof(formats) / sizeof(formats[0]); i++) {
        if (formats[i].offset < start.size && view_starts_with(view_from(start, formats[i].offset), formats[i].magic)) {
            return formats[i].description;
        }
    }
    return compression_of(start) != COMPRESSION_NONE ? "is compressed twice; unpack it once first" : NULL;
}

/* Returns false at the end of the file, and after a failure. */
static bool fill_raw(struct unpacker *unpacker) {
    struct buffer *raw = &unpacker->raw;
    if (buffer_size(raw) == 0) {
        buffer_commit(raw, fread(buffer_reserve(raw, READ_BYTES), 1, READ_BYTES, unpacker->file));
    }
    if (ferror(unpacker->file) != 0) {
        return job_fail(unpacker->job, "cannot read %s: %s", unpacker->path, strerror(errno));
    }
    return buffer_size(raw) > 0;
}

static void fail_as_damaged(const struct unpacker *unpacker, const char *cause) {
    job_fail(unpacker->job, "%s is damaged or truncated (%s); copy or download it again", unpacker->path, cause);
}

/* gzread() would silently drop everything from the first byte that begins no member. */
static void find_gzip_member(struct unpacker *unpacker) {
    const uint8_t byte = buffer_view(&unpacker->raw).data[0];
    if (byte == 0 || isspace(byte)) {
        buffer_consume(&unpacker->raw, 1);
    } else if (byte == (uint8_t)GZIP_MAGIC[0]) {
        (void)inflateReset(&unpacker->gzip);
        unpacker->is_in_member = true;
    } else {
        job_fail(unpacker->job, "%s has other data after its gzip data; download it again, or split it",
                 unpacker->path);
    }
}

static void unpack_gzip(struct unpacker *unpacker, struct buffer *output) {
    z_stream *gzip = &unpacker->gzip;
    const struct view raw = buffer_view(&unpacker->raw);
    gzip->next_in = (Bytef *)raw.data;
    gzip->avail_in = (uInt)raw.size;
    gzip->next_out = buffer_reserve(output, READ_BYTES);
    gzip->avail_out = READ_BYTES;
    const int status = inflate(gzip, Z_NO_FLUSH);
    buffer_consume(&unpacker->raw, raw.size - gzip->avail_in);
    buffer_commit(output, READ_BYTES - gzip->avail_out);
    unpacker->is_in_member = status != Z_STREAM_END;
    if (status != Z_OK && status != Z_STREAM_END) {
        fail_as_damaged(unpacker, gzip->msg != NULL ? gzip->msg : zError(status));
    }
}

static void unpack_zstd(struct unpacker *unpacker, struct buffer *output) {
    const struct view raw = buffer_view(&unpacker->raw);
    ZSTD_inBuffer from = {.src = raw.data, .size = raw.size};
    ZSTD_outBuffer to = {.dst = buffer_reserve(output, READ_BYTES), .size = READ_BYTES};
    const size_t status = ZSTD_decompressStream(unpacker->zstd, &to, &from);
    buffer_consume(&unpacker->raw, from.pos);
    buffer_commit(output, to.pos);
    unpacker->is_in_member = status != 0;
    if (ZSTD_isError(status) != 0) {
        job_fail(unpacker->job, "cannot unpack %s (%s); try it with unzstd", unpacker->path, ZSTD_getErrorName(status));
    }
}

bool unpacker_read(struct unpacker *unpacker, struct buffer *output) {
    const size_t before = buffer_size(output);
    while (buffer_size(output) < before + OUTPUT_BYTES_MIN && job_ok(unpacker->job)) {
        if (!fill_raw(unpacker)) {
            if (unpacker->is_in_member) {
                fail_as_damaged(unpacker, "the compressed data ends too early");
            }
            break;
        }
        if (unpacker->compression == COMPRESSION_NONE) {
            buffer_append_view(output, buffer_view(&unpacker->raw));
            buffer_clear(&unpacker->raw);
        } else if (unpacker->compression == COMPRESSION_ZSTD) {
            unpack_zstd(unpacker, output);
        } else if (unpacker->is_in_member) {
            unpack_gzip(unpacker, output);
        } else {
            find_gzip_member(unpacker);
        }
    }
    return buffer_size(output) > before && job_ok(unpacker->job);
}

bool unpacker_open(struct unpacker *unpacker, struct job *job, const char *path) {
    enum { GZIP_WINDOW_BITS = 16 + MAX_WBITS };
    *unpacker = (struct unpacker){.job = job, .path = path, .file = fopen(path, "rbe")};
    if (unpacker->file == NULL) {
        return job_fail(job, "cannot read %s: %s", path, strerror(errno));
    }
    (void)fill_raw(unpacker);
    unpacker->compression = compression_of(buffer_view(&unpacker->raw));
    if (unpacker->compression == COMPRESSION_GZIP) {
        const int status = inflateInit2(&unpacker->gzip, GZIP_WINDOW_BITS);
        ENSURE(status == Z_OK);
    } else if (unpacker->compression == COMPRESSION_ZSTD) {
        unpacker->zstd = ZSTD_createDStream();
        ENSURE(unpacker->zstd != NULL);
    }
    return job_ok(job);
}

void unpacker_close(struct unpacker *unpacker) {
    if (unpacker->file != NULL) {
        (void)fclose(unpacker->file);
    }
    if (unpacker->compression == COMPRESSION_GZIP) {
        (void)inflateEnd(&unpacker->gzip);
    }
    (void)ZSTD_freeDStream(unpacker->zstd);
    buffer_release(&unpacker->raw);
}
