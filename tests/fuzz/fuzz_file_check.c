/* Arbitrary bytes as a table, a blob file and a spare. The checks never ask for bytes outside the file.
 *
 * Random bytes fail the first checksum, so the input also becomes the blocks of a table with correct checksums. */
#include "rocksdb/scrub/spare_format.h"

static struct view read_memory(void *contents, struct extent extent) {
    return view_slice(*(const struct view *)contents, extent.offset, extent.bytes);
}

static void check(struct view contents, bool is_blob) {
    const struct live_file file = {.bytes = contents.size, .sequence = SEQUENCE_UNKNOWN, .is_blob = is_blob};
    const struct file_source source = {&contents, read_memory};
    struct file_layout layout = {0};
    struct file_position position = {0};
    struct extent damage;
    if (file_check_structure(&file, source, &layout) == FILE_INTACT &&
        file_find_damage(&file, source, &layout, &position, &damage)) {
        ENSURE(damage.offset + damage.bytes <= contents.size);
    }
    buffer_release(&position.last_key);
    file_layout_release(&layout);
}

static void check_as_blocks(struct view input) {
    enum { CHECKSUM_XXH3 = 4, HANDLES_END = 41, TABLE_FORMAT = 5 };
    struct reader reader = reader_of(input);
    struct buffer table = {0};
    struct buffer footer = {0};
    write_u8(&footer, CHECKSUM_XXH3);
    for (int i = 0; i < 3; i++) { /* a data block, the metaindex and the index */
        const struct view block = read_sized(&reader);
        if (i > 0) {
            write_varint(&footer, buffer_size(&table));
            write_varint(&footer, block.size);
        }
        write_bytes(&table, block);
        write_u8(&table, 0);
        write_u32(&table, (uint32_t)hash64(block, 0));
    }
    while (buffer_size(&footer) < HANDLES_END) {
        write_u8(&footer, 0);
    }
    write_bytes(&table, buffer_view(&footer));
    write_u32(&table, TABLE_FORMAT);
    write_u64(&table, UINT64_C(0x88e241b785f4cff7));
    check(buffer_view(&table), false);
    buffer_release(&table);
    buffer_release(&footer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    const struct view input = view_of(data, size);
    check(input, false);
    check(input, true);
    check_as_blocks(input);
    struct reader spare = reader_of(input);
    const struct live_file file = spare_read_header(&spare);
    for (struct spare_piece piece; spare_read_piece(&spare, &file, &piece);) {
        ENSURE(piece.offset + piece.bytes.size >= piece.offset);
    }
    return 0;
}
