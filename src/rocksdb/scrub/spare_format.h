/* The contents of a spare file (rocksdb/scrub/spare.h). Numbers are little-endian, and a checksum is the XXH3-64 of the
 * piece's bytes, seeded with that of the header and the offset.
 *
 *      spare = "gramme-spare 1\n", u64 file size, u64 sequence number, u8 family, u8 is blob, piece*
 *      piece = u64 offset, sized bytes, u64 checksum
 *
 * The header of a MANIFEST's spare has zeros in all fields. */
#ifndef GRAMME_ROCKSDB_SCRUB_SPARE_FORMAT_H
#define GRAMME_ROCKSDB_SCRUB_SPARE_FORMAT_H

#include "base/codec.h"
#include "rocksdb/scrub/file_check.h"

struct spare_piece {
    uint64_t offset;
    struct view bytes;
};

void spare_write_header(struct buffer *spare, const struct live_file *file);
void spare_write_piece(struct buffer *spare, const struct live_file *file, struct spare_piece piece);

/* The result has no number, and only a piece proves that it is right. */
struct live_file spare_read_header(struct reader *spare);
/* Returns false at the end, at a damaged piece, and if the spare belongs to another file. */
bool spare_read_piece(struct reader *spare, const struct live_file *file, struct spare_piece *ret_piece);

#endif
