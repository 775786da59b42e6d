#include "rocksdb/scrub/file_check.h"

#include "base/codec.h"
#include "base/numbers.h"
#include "rocksdb/crc32c.h"
#include "rocksdb/space/file_keys.h"

#define TABLE_MAGIC    UINT64_C(0x88e241b785f4cff7)
#define FORMAT_6_MAGIC VIEW("\x3e\x00\x7a\x00")

enum {
    TABLE_FORMAT = 5,
    FOOTER_BYTES = 53,
    FOOTER_HANDLES_BYTES = 40,
    TRAILER_BYTES = 5, /* after each block: its compression, and a checksum */
    CHECKSUM_CRC32C = 1,
    CHECKSUM_XXH3 = 4,
    BLOB_MAGIC = 2395959,
    BLOB_FORMAT = 1,
    BLOB_HEADER_BYTES = 32,
    BLOB_PIECE_BYTES = 256 * 1024,
};

void file_layout_release(struct file_layout *layout) {
    buffer_release(&layout->blocks);
}

/* Returns all of the bytes or none. */
static struct view read_extent(const struct live_file *file, struct file_source source, struct extent extent) {
    if (extent.offset > file->bytes || extent.bytes > file->bytes - extent.offset) {
        return (struct view){0};
    }
    const struct view bytes = source.read(source.self, extent);
    return bytes.size == extent.bytes ? bytes : (struct view){0};
}

static uint32_t last_u32(struct view bytes) {
    struct reader reader = reader_of(view_slice(bytes, bytes.size - sizeof(uint32_t), sizeof(uint32_t)));
    return read_u32(&reader);
}

static bool ends_with_its_crc(struct view bytes) {
    return bytes.size > sizeof(uint32_t) &&
           crc32c_masked(crc32c_extend(0, view_slice(bytes, 0, bytes.size - sizeof(uint32_t)))) == last_u32(bytes);
}

static bool rest_is_zeros(struct reader *reader) {
    while (!reader->failed && reader_left(reader) > 0) {
        reader_require(reader, read_u8(reader) == 0);
    }
    return !reader->failed;
}

/* ---- blocks, each with its trailer ---- */

static struct extent read_handle(struct reader *reader) {
    const uint64_t offset = read_varint(reader);
    return (struct extent){offset, read_varint(reader) + TRAILER_BYTES};
}

static struct view contents_of(struct view block) {
    return block.size < TRAILER_BYTES ? (struct view){0} : view_slice(block, 0, block.size - TRAILER_BYTES);
}

static bool block_is_intact(struct view block, uint8_t checksum_type) {
    const uint32_t compression_factor = 0x6b9083d9;
    if (block.size < TRAILER_BYTES) {
        return false;
    }
    if (checksum_type == CHECKSUM_CRC32C) {
        return ends_with_its_crc(block);
    }
    const struct view contents = contents_of(block);
    return checksum_type == CHECKSUM_XXH3 &&
           ((uint32_t)hash64(contents, 0) ^ block.data[contents.size] * compression_factor) == last_u32(block);
}

/* The entries are followed by the offsets of the restart points, and by their number. */
static struct reader entries_of(struct view contents) {
    const uint64_t words = contents.size < sizeof(uint32_t) ? 1 : (uint64_t)last_u32(contents) + 1;
    const uint64_t bytes = words * sizeof(uint32_t);
    return reader_of(bytes > contents.size ? (struct view){0} : view_slice(contents, 0, contents.size - bytes));
}

/* `key` has the previous key, with which this one shares a prefix. */
static bool next_entry(struct reader *entries, struct buffer *key, struct view *ret_value) {
    const uint64_t shared = read_varint(entries);
    const uint64_t unshared = read_varint(entries);
    const uint64_t value_bytes = read_varint(entries);
    const struct view suffix = read_bytes(entries, unshared);
    *ret_value = read_bytes(entries, value_bytes);
    if (entries->failed || shared > buffer_size(key)) {
        return false;
    }
    buffer_truncate(key, shared);
    buffer_append_view(key, suffix);
    return true;
}

/* ---- tables ---- */

/* RocksDB 7 writes the sequence number into a table that it ingests, without updating the checksum. It refuses to open
 * the table if that number differs from the MANIFEST's. */
static bool properties_are_intact(struct view block, uint8_t checksum_type, uint64_t sequence) {
    struct buffer key = {0};
    struct buffer original = {0};
    struct view value;
    buffer_append_view(&original, block);
    for (struct reader entries = entries_of(contents_of(block)); next_entry(&entries, &key, &value);) {
        if (view_equal(buffer_view(&key), VIEW("rocksdb.external_sst_file.global_seqno")) &&
            value.size == sizeof(uint64_t) && (sequence == SEQUENCE_UNKNOWN || load_u64(value.data) == sequence)) {
            store_u64(original.data + (value.data - block.data), 0);
        }
    }
    const bool is_intact = block_is_intact(buffer_view(&original), checksum_type);
    buffer_release(&key);
    buffer_release(&original);
    return is_intact;
}

static bool meta_blocks_are_intact(const struct live_file *file, struct file_source source, struct extent metaindex,
                                   struct file_layout *layout) {
    struct buffer list = {0};
    struct buffer name = {0};
    struct view value;
    buffer_append_view(&list, read_extent(file, source, metaindex));
    bool is_intact = block_is_intact(buffer_view(&list), layout->checksum_type);
    struct reader entries = entries_of(contents_of(buffer_view(&list)));
    while (is_intact && next_entry(&entries, &name, &value)) {
        struct reader handle = reader_of(value);
        const struct extent extent = read_handle(&handle);
        const struct view block = read_extent(file, source, extent);
        layout->data.bytes = min_u64(layout->data.bytes, extent.offset);
        is_intact = view_equal(buffer_view(&name), VIEW("rocksdb.properties"))
                        ? properties_are_intact(block, layout->checksum_type, file->sequence)
                        : block_is_intact(block, layout->checksum_type);
    }
    buffer_release(&list);
    buffer_release(&name);
    return is_intact;
}

/* Each entry of the index is a restart point, with a whole key and a whole handle. The blocks must fill the data
 * exactly, so an index with another encoding cannot make an intact table look damaged. */
static void list_blocks(struct view index, struct file_layout *layout) {
    struct buffer plain = {0};
    const struct view stored = contents_of(index);
    if (!table_block_decompress(index.data[stored.size], stored, &plain)) {
        buffer_clear(&plain);
    }
    struct reader entries = entries_of(buffer_view(&plain));
    uint64_t end = 0;
    while (!entries.failed && reader_left(&entries) > 0) {
        reader_require(&entries, read_varint(&entries) == 0);
        (void)read_sized(&entries);
        const struct extent block = read_handle(&entries);
        reader_require(&entries, block.offset == end && block.bytes <= layout->data.bytes - end);
        buffer_append(&layout->blocks, &block, sizeof(block));
        end += block.bytes;
    }
    if (entries.failed || end != layout->data.bytes) {
        buffer_clear(&layout->blocks);
    }
    buffer_release(&plain);
}

static enum file_verdict check_table(const struct live_file *file, struct file_source source,
                                     struct file_layout *layout) {
    struct reader footer =
        reader_of(read_extent(file, source, (struct extent){file->bytes - FOOTER_BYTES, FOOTER_BYTES}));
    layout->checksum_type = read_u8(&footer);
    const struct view handle_bytes = read_bytes(&footer, FOOTER_HANDLES_BYTES);
    const uint32_t format = read_u32(&footer);
    if (read_u64(&footer) != TABLE_MAGIC) {
        return FILE_DAMAGED;
    }
    if (format != TABLE_FORMAT) {
        return view_starts_with(handle_bytes, FORMAT_6_MAGIC) ? FILE_OF_UNKNOWN_FORMAT : FILE_DAMAGED;
    }
    struct reader handles = reader_of(handle_bytes);
    const struct extent metaindex = read_handle(&handles);
    const struct extent index = read_handle(&handles);
    layout->data = (struct extent){0, index.offset};
    if (!rest_is_zeros(&handles) || !meta_blocks_are_intact(file, source, metaindex, layout)) {
        return FILE_DAMAGED;
    }
    const struct view index_block = read_extent(file, source, index);
    if (!block_is_intact(index_block, layout->checksum_type)) {
        return FILE_DAMAGED;
    }
    list_blocks(index_block, layout);
    return FILE_INTACT;
}

/* ---- blob files ---- */

/* The header has no checksum. Its column family is one more than `enum leaf_family`, because RocksDB's default family
 * comes first. Its last fields are zeros, because Gramme's blobs are not compressed and do not expire. */
static enum file_verdict check_blob_file(const struct live_file *file, struct file_source source,
                                         struct file_layout *layout) {
    struct reader header = reader_of(read_extent(file, source, (struct extent){0, BLOB_FILE_HEADER_BYTES}));
    reader_require(&header, read_u32(&header) == BLOB_MAGIC);
    reader_require(&header, read_u32(&header) == BLOB_FORMAT);
    reader_require(&header, read_u32(&header) == file->family + 1);
    if (!rest_is_zeros(&header) || file->bytes < BLOB_FILE_HEADER_BYTES + BLOB_FILE_FOOTER_BYTES) {
        return FILE_DAMAGED;
    }
    const struct extent footer = {file->bytes - BLOB_FILE_FOOTER_BYTES, BLOB_FILE_FOOTER_BYTES};
    layout->data = (struct extent){BLOB_FILE_HEADER_BYTES, footer.offset - BLOB_FILE_HEADER_BYTES};
    return ends_with_its_crc(read_extent(file, source, footer)) ? FILE_INTACT : FILE_DAMAGED;
}

/* `blob` has the rest of the data, and is shortened to the first blob if its header is intact. */
static bool blob_is_intact(const struct live_file *file, struct file_source source, struct extent *blob,
                           struct buffer *last_key) {
    const struct view header = read_extent(file, source, (struct extent){blob->offset, BLOB_HEADER_BYTES});
    struct reader fields = reader_of(header);
    const uint64_t key_bytes = read_u64(&fields);
    const uint64_t value_bytes = read_u64(&fields);
    if (fields.failed || !ends_with_its_crc(view_slice(header, 0, BLOB_HEADER_BYTES - sizeof(uint32_t))) ||
        max_u64(key_bytes, value_bytes) > blob->bytes || BLOB_HEADER_BYTES + key_bytes + value_bytes > blob->bytes) {
        return false;
    }
    blob->bytes = BLOB_HEADER_BYTES + key_bytes + value_bytes;
    const uint32_t expected = last_u32(header);
    struct buffer key = {0};
    buffer_append_view(&key, read_extent(file, source, (struct extent){blob->offset + BLOB_HEADER_BYTES, key_bytes}));
    uint32_t crc = crc32c_extend(0, buffer_view(&key));
    for (uint64_t at = BLOB_HEADER_BYTES + key_bytes; at < blob->bytes; at += BLOB_PIECE_BYTES) {
        const struct extent piece = {blob->offset + at, min_u64(blob->bytes - at, BLOB_PIECE_BYTES)};
        crc = crc32c_extend(crc, read_extent(file, source, piece));
    }
    const bool is_intact = crc32c_masked(crc) == expected;
    if (is_intact) {
        buffer_swap(&key, last_key);
    }
    buffer_release(&key);
    return is_intact;
}

/* ---- both kinds ---- */

enum file_verdict file_check_structure(const struct live_file *file, struct file_source source,
                                       struct file_layout *layout) {
    buffer_clear(&layout->blocks);
    return file->is_blob ? check_blob_file(file, source, layout) : check_table(file, source, layout);
}

bool file_find_damage(const struct live_file *file, struct file_source source, const struct file_layout *layout,
                      struct file_position *position, struct extent *ret_damage) {
    const struct view blocks = buffer_view(&layout->blocks);
    const uint64_t end = file->is_blob ? layout->data.bytes : blocks.size / sizeof(struct extent);
    while (position->next < end) {
        struct extent extent;
        bool is_intact;
        if (file->is_blob) {
            extent = (struct extent){layout->data.offset + position->next, end - position->next};
            is_intact = blob_is_intact(file, source, &extent, &position->last_key);
        } else {
            memcpy(&extent, blocks.data + position->next * sizeof(extent), sizeof(extent));
            is_intact = block_is_intact(read_extent(file, source, extent), layout->checksum_type);
        }
        if (!is_intact) {
            *ret_damage = extent;
            return true;
        }
        position->next += file->is_blob ? extent.bytes : 1;
    }
    return false;
}
