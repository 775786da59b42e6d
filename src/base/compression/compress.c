#include "base/compression/compress.h"

#include <zstd.h>

#include "base/ensure.h"
#include "base/poison.h"

enum { LEVEL = 1 };

void compressor_release(struct compressor *compressor) {
    ZSTD_freeCCtx(compressor->packing);
    ZSTD_freeDCtx(compressor->unpacking);
}

bool compress_append(struct compressor *compressor, struct buffer *output, struct view bytes) {
    if (bytes.size < COMPRESS_BYTES_LEAST || bytes.size > COMPRESS_BYTES_MOST) {
        return false;
    }
    if (compressor->packing == NULL) {
        compressor->packing = ZSTD_createCCtx();
        ENSURE(compressor->packing != NULL);
    }
    /* It writes faster where it can't run out of room. */
    size_t most = ZSTD_compressBound(bytes.size);
    uint8_t *to = buffer_reserve(output, most);
    size_t size = ZSTD_compressCCtx(compressor->packing, to, most, bytes.data, bytes.size, LEVEL);
    if (ZSTD_isError(size) != 0 || size >= bytes.size) {
        return false;
    }
    memory_is_written(to, size);
    buffer_commit(output, size);
    return true;
}

bool decompress_append(struct compressor *compressor, struct buffer *output, struct view compressed, size_t size) {
    if (size > COMPRESS_BYTES_MOST) {
        return false;
    }
    if (compressor->unpacking == NULL) {
        compressor->unpacking = ZSTD_createDCtx();
        ENSURE(compressor->unpacking != NULL);
    }
    uint8_t *to = buffer_reserve(output, size);
    if (ZSTD_decompressDCtx(compressor->unpacking, to, size, compressed.data, compressed.size) != size) {
        return false;
    }
    memory_is_written(to, size);
    buffer_commit(output, size);
    return true;
}

void compress_write(struct compressor *compressor, struct buffer *output, struct view bytes) {
    size_t before = buffer_size(output);
    write_varint(output, bytes.size);
    if (!compress_append(compressor, output, bytes)) {
        buffer_truncate(output, before);
        write_varint(output, 0);
        write_bytes(output, bytes);
    }
}

bool compress_read(struct compressor *compressor, struct reader *reader, struct buffer *room, struct view *ret_bytes) {
    uint64_t size = read_varint(reader);
    *ret_bytes = read_bytes(reader, reader_left(reader));
    if (reader->failed || size == 0) {
        return !reader->failed;
    }
    buffer_clear(room);
    if (size > COMPRESS_BYTES_MOST || !decompress_append(compressor, room, *ret_bytes, (size_t)size)) {
        return false;
    }
    *ret_bytes = buffer_view(room);
    return true;
}
