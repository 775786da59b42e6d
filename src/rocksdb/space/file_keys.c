#include "rocksdb/space/file_keys.h"

#include "base/codec.h"
#include "base/rng.h"

#include <lz4.h>
#include <unistd.h>
#include <zstd.h>

enum { BLOCK_BYTES_MAX = 64 * 1024 * 1024 };

struct extent {
    uint64_t offset;
    uint64_t bytes;
};

/* One pass over a file. Its records are divided into `samples` equal spans, and each span has one random sample. */
struct pass {
    int descriptor;
    uint64_t file_bytes;
    uint64_t record_bytes;
    uint32_t samples;
    uint32_t taken;
    uint64_t next_sample; /* an offset */
    struct rng rng;
    struct buffer *keys;
    struct buffer raw; /* the result of read_extent() */
    struct buffer index;
    struct buffer block;
    struct buffer key;
};

static void choose_sample(struct pass *pass) {
    if (pass->samples != FILE_KEYS_ALL) {
        const uint64_t span = pass->record_bytes / pass->samples;
        pass->next_sample =
            pass->taken < pass->samples && span > 0 ? pass->taken * span + rng_below(&pass->rng, span) : UINT64_MAX;
    }
}

/* `end` is the offset at which the key's record ends. */
static void offer_key(struct pass *pass, struct view key, uint64_t end) {
    if (pass->samples == FILE_KEYS_ALL) {
        write_sized(pass->keys, key);
        return;
    }
    while (pass->next_sample < end) {
        write_sized(pass->keys, key);
        pass->taken++;
        choose_sample(pass);
    }
}

static bool read_extent(struct pass *pass, uint64_t offset, uint64_t bytes) {
    buffer_clear(&pass->raw);
    if (bytes > BLOCK_BYTES_MAX || offset > pass->file_bytes || bytes > pass->file_bytes - offset ||
        pread(pass->descriptor, buffer_reserve(&pass->raw, bytes + 1), bytes, (off_t)offset) != (ssize_t)bytes) {
        return false;
    }
    buffer_commit(&pass->raw, bytes);
    return true;
}

/* blob file = header, (u64 key length, u64 value length, 16 more bytes, key, value)*, footer */
static bool read_blob_file(struct pass *pass) {
    enum { HEADER_BYTES = 30, RECORD_HEADER_BYTES = 32, FOOTER_BYTES = 32 };
    uint64_t offset = HEADER_BYTES;
    pass->record_bytes = pass->file_bytes > FOOTER_BYTES ? pass->file_bytes - FOOTER_BYTES : 0;
    choose_sample(pass);
    while (offset < pass->record_bytes && read_extent(pass, offset, RECORD_HEADER_BYTES)) {
        struct reader header = reader_of(buffer_view(&pass->raw));
        const uint64_t key_bytes = read_u64(&header);
        const uint64_t value_bytes = read_u64(&header);
        const uint64_t key_offset = offset + RECORD_HEADER_BYTES;
        if (key_bytes > pass->file_bytes || value_bytes > pass->file_bytes) {
            return false;
        }
        offset = key_offset + key_bytes + value_bytes;
        if (pass->next_sample < offset) {
            if (!read_extent(pass, key_offset, key_bytes)) {
                return false;
            }
            offer_key(pass, buffer_view(&pass->raw), offset);
        }
    }
    return offset == pass->record_bytes;
}

bool table_block_decompress(uint8_t method, struct view stored, struct buffer *block) {
    enum { METHOD_NONE = 0, METHOD_LZ4 = 4, METHOD_ZSTD = 7 };
    if (method == METHOD_NONE) {
        buffer_set(block, stored);
        return true;
    }
    struct reader reader = reader_of(stored);
    const uint64_t bytes = read_varint(&reader);
    const struct view packed = read_bytes(&reader, reader_left(&reader));
    if (reader.failed || bytes == 0 || bytes > BLOCK_BYTES_MAX) {
        return false;
    }
    buffer_clear(block);
    void *to = buffer_reserve(block, bytes);
    buffer_commit(block, bytes);
    if (method == METHOD_LZ4) {
        return LZ4_decompress_safe((const char *)packed.data, to, (int)packed.size, (int)bytes) == (int)bytes;
    }
    return method == METHOD_ZSTD && ZSTD_decompress(to, bytes, packed.data, packed.size) == bytes;
}

/* Leaves the block's entries in `block`. In the file, one byte with the compression method follows the block.
 * block = entry*, u32* restart offsets, u32 their number */
static bool read_block(struct pass *pass, struct extent extent, struct buffer *block) {
    if (extent.bytes > BLOCK_BYTES_MAX || !read_extent(pass, extent.offset, extent.bytes + 1)) {
        return false;
    }
    const struct view raw = buffer_view(&pass->raw);
    if (!table_block_decompress(raw.data[extent.bytes], view_truncated(raw, extent.bytes), block) ||
        buffer_size(block) < sizeof(uint32_t)) {
        return false;
    }
    struct reader count = reader_of(view_from(buffer_view(block), buffer_size(block) - sizeof(uint32_t)));
    const uint64_t tail_bytes = ((uint64_t)read_u32(&count) + 1) * sizeof(uint32_t);
    if (tail_bytes > buffer_size(block)) {
        return false;
    }
    buffer_truncate(block, buffer_size(block) - tail_bytes);
    return true;
}

/* entry = varint bytes shared with the previous key, varint other key bytes, varint value bytes, key, value
 * A key ends in eight bytes with its sequence number and type. */
static bool read_data_block(struct pass *pass, struct extent extent) {
    if (!read_block(pass, extent, &pass->block)) {
        return false;
    }
    struct reader reader = reader_of(buffer_view(&pass->block));
    buffer_clear(&pass->key);
    while (reader_left(&reader) > 0) {
        const uint64_t shared = read_varint(&reader);
        const uint64_t unshared = read_varint(&reader);
        const uint64_t value_bytes = read_varint(&reader);
        const struct view suffix = read_bytes(&reader, unshared);
        (void)read_bytes(&reader, value_bytes);
        if (reader.failed || shared > buffer_size(&pass->key) || shared + unshared < sizeof(uint64_t)) {
            return false;
        }
        buffer_truncate(&pass->key, shared);
        buffer_append_view(&pass->key, suffix);
        offer_key(pass, view_truncated(buffer_view(&pass->key), shared + unshared - sizeof(uint64_t)),
                  extent.offset + extent.bytes * reader.position / buffer_size(&pass->block));
    }
    return true;
}

static struct extent read_block_handle(struct reader *reader) {
    const uint64_t offset = read_varint(reader);
    return (struct extent){offset, read_varint(reader)};
}

/* index entry = varint 0, sized key, block handle. The blocks are in ascending order. */
static bool next_block(struct reader *index, struct extent *block) {
    if (reader_left(index) == 0) {
        return false;
    }
    const uint64_t previous_end = block->offset + block->bytes;
    reader_require(index, read_varint(index) == 0);
    (void)read_sized(index);
    *block = read_block_handle(index);
    reader_require(index, block->offset >= previous_end);
    return !index->failed;
}

/* footer = u8 checksum type, handle of the metaindex, handle of the index, padding, u32 format, u64 magic number */
static bool read_index(struct pass *pass) {
    enum { FOOTER_BYTES = 53, FORMAT_OFFSET = 41, FORMAT = 5 };
    if (pass->file_bytes < FOOTER_BYTES || !read_extent(pass, pass->file_bytes - FOOTER_BYTES, FOOTER_BYTES)) {
        return false;
    }
    struct reader format = reader_of(view_from(buffer_view(&pass->raw), FORMAT_OFFSET));
    struct reader handles = reader_of(view_from(buffer_view(&pass->raw), 1));
    (void)read_block_handle(&handles);
    const struct extent index = read_block_handle(&handles);
    return read_u32(&format) == FORMAT && !handles.failed && read_block(pass, index, &pass->index);
}

static bool read_table(struct pass *pass) {
    if (!read_index(pass)) {
        return false;
    }
    struct reader index = reader_of(buffer_view(&pass->index));
    for (struct extent block = {0}; next_block(&index, &block);) {
        pass->record_bytes = block.offset + block.bytes;
    }
    choose_sample(pass);
    index = reader_of(buffer_view(&pass->index));
    for (struct extent block = {0}; next_block(&index, &block);) {
        if (pass->next_sample < block.offset + block.bytes && !read_data_block(pass, block)) {
            return false;
        }
    }
    return !index.failed;
}

bool file_keys_read(int descriptor, bool is_blob, uint32_t samples, struct buffer *keys) {
    const off_t bytes = lseek(descriptor, 0, SEEK_END);
    struct pass pass = {.descriptor = descriptor, .file_bytes = (uint64_t)bytes, .samples = samples, .keys = keys};
    rng_init(&pass.rng, pass.file_bytes);
    const bool is_whole = bytes > 0 && (is_blob ? read_blob_file(&pass) : read_table(&pass));
    buffer_release(&pass.raw);
    buffer_release(&pass.index);
    buffer_release(&pass.block);
    buffer_release(&pass.key);
    return is_whole;
}
