#include "dynamodb/transport/gzip.h"

#include "base/poison.h"

#define ZLIB_CONST
#include <zlib.h>

enum { PIECE_BYTES = 16 * 1024, GZIP_WINDOW_BITS = MAX_WBITS + 16 };

/* A body can grow a thousandfold, so the limits are checked after each piece. A body may have several members. */
static enum rejection inflate_members(struct transport *transport, z_stream *stream, struct buffer *content) {
    const size_t compressed_bytes = stream->avail_in;
    for (int status = Z_OK; status != Z_STREAM_END || stream->avail_in > 0;) {
        if (status == Z_STREAM_END) {
            (void)inflateReset(stream);
        }
        stream->next_out = buffer_reserve(content, PIECE_BYTES);
        stream->avail_out = PIECE_BYTES;
        memory_is_written(stream->next_out, PIECE_BYTES);
        status = inflate(stream, Z_NO_FLUSH);
        const size_t bytes = PIECE_BYTES - stream->avail_out;
        if (status != Z_OK && status != Z_STREAM_END) {
            return REJECT_BAD_GZIP;
        }
        if (buffer_size(content) + bytes > transport_body_bytes_max(transport)) {
            return REJECT_LARGE_BODY;
        }
        if (!transport_has_room(transport, compressed_bytes + buffer_size(content), bytes)) {
            return REJECT_NO_MEMORY;
        }
        buffer_commit(content, bytes);
        transport_account(transport, 0, bytes);
    }
    return REJECT_NOTHING;
}

enum rejection gzip_inflate_body(struct transport *transport, struct buffer *body) {
    z_stream stream = {.next_in = buffer_view(body).data, .avail_in = (uInt)buffer_size(body)};
    struct buffer content = {0};
    if (inflateInit2(&stream, GZIP_WINDOW_BITS) != Z_OK) {
        return REJECT_NO_MEMORY;
    }
    const enum rejection rejection = inflate_members(transport, &stream, &content);
    (void)inflateEnd(&stream);
    transport_account(transport, buffer_size(&content), 0);
    buffer_swap(body, &content);
    buffer_release(&content);
    return rejection;
}
