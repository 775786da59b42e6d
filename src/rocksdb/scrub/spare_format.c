#include "rocksdb/scrub/spare_format.h"

#define MAGIC VIEW("gramme-spare 1\n")

void spare_write_header(struct buffer *spare, const struct live_file *file) {
    write_bytes(spare, MAGIC);
    write_u64(spare, file->bytes);
    write_u64(spare, file->sequence);
    write_u8(spare, (uint8_t)file->family);
    write_u8(spare, file->is_blob ? 1 : 0);
}

struct live_file spare_read_header(struct reader *spare) {
    reader_require(spare, view_equal(read_bytes(spare, MAGIC.size), MAGIC));
    struct live_file file = {.bytes = read_u64(spare)};
    file.sequence = read_u64(spare);
    file.family = read_u8(spare);
    file.is_blob = read_u8(spare) != 0;
    return file;
}

static uint64_t checksum_of(const struct live_file *file, struct spare_piece piece) {
    struct buffer context = {0};
    spare_write_header(&context, file);
    write_u64(&context, piece.offset);
    const uint64_t seed = hash64(buffer_view(&context), 0);
    buffer_release(&context);
    return hash64(piece.bytes, seed);
}

void spare_write_piece(struct buffer *spare, const struct live_file *file, struct spare_piece piece) {
    write_u64(spare, piece.offset);
    write_sized(spare, piece.bytes);
    write_u64(spare, checksum_of(file, piece));
}

bool spare_read_piece(struct reader *spare, const struct live_file *file, struct spare_piece *ret_piece) {
    struct spare_piece piece = {.offset = read_u64(spare)};
    piece.bytes = read_sized(spare);
    const uint64_t checksum = read_u64(spare);
    if (spare->failed || piece.offset > INT64_MAX || checksum != checksum_of(file, piece)) {
        return false;
    }
    *ret_piece = piece;
    return true;
}
