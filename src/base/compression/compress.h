/* Compression of what goes between nodes in bulk: Zstandard (RFC 8878), at its fastest level. */
#ifndef GRAMME_BASE_COMPRESSION_COMPRESS_H
#define GRAMME_BASE_COMPRESSION_COMPRESS_H

#include "base/buffer.h"
#include "base/codec.h"

/* Memory that is used again; made when it is first needed. Starts as zero. */
struct compressor {
    void *packing;
    void *unpacking;
};

enum {
    COMPRESS_BYTES_LEAST = 128,        /* of less, nothing can be saved */
    COMPRESS_BYTES_MOST = 1024 * 1024, /* more is not compressed: a few bytes must not ask for much memory */
};

void compressor_release(struct compressor *compressor);

/* Appends the compressed bytes; false, and nothing is appended, when they would not be fewer, or these are too many. */
bool compress_append(struct compressor *compressor, struct buffer *output, struct view bytes);
/* Appends the bytes again; false, and nothing is appended, when it is not `size` bytes that were compressed. */
bool decompress_append(struct compressor *compressor, struct buffer *output, struct view compressed, size_t size);

/* The last field of a message: the original size as a varint and the compressed bytes, or else 0 and the plain bytes.
 */
void compress_write(struct compressor *compressor, struct buffer *output, struct view bytes);
/* Reads such a field. The bytes may be in `room` afterwards. */
bool compress_read(struct compressor *compressor, struct reader *reader, struct buffer *room, struct view *ret_bytes);

#endif
