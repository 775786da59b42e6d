#include "wire/frame.h"

#include "base/codec.h"
#include "base/hashing/hash.h"

enum {
    KEPT_BYTES = 64 * 1024, /* of a reader between messages */
};

static const uint64_t FIRST_SIX = UINT64_MAX >> 16;

struct header {
    uint32_t body_bytes;
    uint8_t kind;
    uint8_t flags;
    bool is_checked;
    uint64_t checksum;
};

static struct header header_load(const uint8_t *from) {
    ENSURE(from != NULL);
    uint64_t word = load_u64(from);
    bool is_checked = frame_check(word & FIRST_SIX) == (uint16_t)(word >> 48);
    return (struct header){(uint32_t)word, (uint8_t)(word >> 32), (uint8_t)(word >> 40), is_checked,
                           load_u64(from + 8)};
}

static void header_store(uint8_t *to, size_t body_bytes, uint8_t kind, uint8_t flags) {
    ENSURE(body_bytes <= FRAME_BODY_BYTES_MOST);
    uint64_t word = (uint64_t)body_bytes | (uint64_t)kind << 32 | (uint64_t)flags << 40;
    word |= (uint64_t)frame_check(word) << 48;
    store_u64(to, word);
    store_u64(to + 8, hash64(view_of(to + FRAME_HEADER_BYTES, body_bytes), word));
}

size_t frame_begin(struct buffer *buffer, uint8_t kind) {
    size_t position = buffer_size(buffer);
    uint8_t *header = buffer_reserve(buffer, FRAME_HEADER_BYTES);
    memset(header, 0, FRAME_HEADER_BYTES);
    header[4] = kind;
    buffer_commit(buffer, FRAME_HEADER_BYTES);
    return position;
}

/* Makes room for the further headers from the back, so that each byte moves once and before it is overwritten. */
static void split(struct buffer *buffer, size_t position, size_t body_bytes) {
    size_t further = (body_bytes - 1) / FRAME_BODY_BYTES_MOST;
    (void)buffer_reserve(buffer, further * FRAME_HEADER_BYTES);
    buffer_commit(buffer, further * FRAME_HEADER_BYTES);
    uint8_t *first = buffer->data + buffer->begin + position;
    uint8_t kind = first[4];
    uint8_t *body = first + FRAME_HEADER_BYTES;
    for (size_t i = further; i > 0; i--) {
        size_t from = i * FRAME_BODY_BYTES_MOST;
        size_t bytes = i == further ? body_bytes - from : FRAME_BODY_BYTES_MOST;
        uint8_t *frame = first + i * LIMIT_FRAME_BYTES;
        memmove(frame + FRAME_HEADER_BYTES, body + from, bytes);
        header_store(frame, bytes, kind, i == further ? 0 : FRAME_FLAG_MORE);
    }
    header_store(first, FRAME_BODY_BYTES_MOST, kind, FRAME_FLAG_MORE);
}

bool frame_end(struct buffer *buffer, size_t position) {
    ENSURE(position + FRAME_HEADER_BYTES <= buffer_size(buffer));
    size_t body_bytes = buffer_size(buffer) - position - FRAME_HEADER_BYTES;
    if (body_bytes > LIMIT_MESSAGE_BYTES) {
        buffer_truncate(buffer, position);
        return false;
    }
    if (body_bytes > FRAME_BODY_BYTES_MOST) {
        split(buffer, position, body_bytes);
        return true;
    }
    uint8_t *header = buffer->data + buffer->begin + position;
    header_store(header, body_bytes, header[4], 0);
    return true;
}

/* The bytes of the frames are in place, and none is moved: each frame is filled, and the next begins behind it. */
static void append_in_frames(struct buffer *buffer, size_t position, struct view rest) {
    uint8_t *header = buffer->data + buffer->begin + position;
    uint8_t kind = header[4];
    size_t body_bytes = buffer_size(buffer) - position - FRAME_HEADER_BYTES;
    while (rest.size > 0) {
        size_t room = FRAME_BODY_BYTES_MOST - body_bytes;
        size_t bytes = rest.size < room ? rest.size : room;
        buffer_append(buffer, rest.data, bytes);
        rest = view_slice(rest, bytes, rest.size - bytes);
        header_store(header, body_bytes + bytes, kind, rest.size > 0 ? FRAME_FLAG_MORE : 0);
        if (rest.size > 0) {
            header = buffer_reserve(buffer, FRAME_HEADER_BYTES);
            buffer_commit(buffer, FRAME_HEADER_BYTES);
            body_bytes = 0;
        }
    }
}

bool frame_end_with(struct buffer *buffer, size_t position, struct view rest) {
    ENSURE(position + FRAME_HEADER_BYTES <= buffer_size(buffer));
    size_t begun_bytes = buffer_size(buffer) - position - FRAME_HEADER_BYTES;
    if (begun_bytes + rest.size <= FRAME_BODY_BYTES_MOST || begun_bytes >= FRAME_BODY_BYTES_MOST) {
        buffer_append_view(buffer, rest);
        return frame_end(buffer, position);
    }
    if (begun_bytes + rest.size > LIMIT_MESSAGE_BYTES) {
        buffer_truncate(buffer, position);
        return false;
    }
    /* All at once, so that no header moves while it is written. */
    size_t further = (begun_bytes + rest.size - 1) / FRAME_BODY_BYTES_MOST;
    (void)buffer_reserve(buffer, rest.size + further * FRAME_HEADER_BYTES);
    append_in_frames(buffer, position, rest);
    return true;
}

bool frame_end_tagged(struct buffer *buffer, size_t position, size_t fields_position) {
    write_u32(buffer, (uint32_t)(buffer_size(buffer) - fields_position));
    if (!frame_end(buffer, position)) {
        return false;
    }
    const size_t last = position + (buffer_size(buffer) - position - 1) / LIMIT_FRAME_BYTES * LIMIT_FRAME_BYTES;
    uint8_t *header = buffer->data + buffer->begin + last;
    header_store(header, buffer_size(buffer) - last - FRAME_HEADER_BYTES, header[4], FRAME_FLAG_TAGGED);
    return true;
}

bool frame_peek(struct view *input, struct frame *ret_frame) {
    if (input->size < FRAME_HEADER_BYTES) {
        return false;
    }
    struct header header = header_load(input->data);
    size_t bytes = FRAME_HEADER_BYTES + (size_t)header.body_bytes;
    if (!header.is_checked || (header.flags & ~FRAME_FLAG_TAGGED) != 0 || bytes > input->size) {
        return false;
    }
    *ret_frame =
        (struct frame){.kind = header.kind, .body = view_of(input->data + FRAME_HEADER_BYTES, header.body_bytes)};
    *input = view_slice(*input, bytes, input->size - bytes);
    return true;
}

void frame_reader_release(struct frame_reader *reader) {
    buffer_release(&reader->partial);
    buffer_release(&reader->message);
}

/* Ends what the last answer lent out. */
static void take_back(struct frame_reader *reader) {
    if (reader->message_lent) {
        buffer_clear(&reader->message);
        buffer_shrink(&reader->message, KEPT_BYTES);
        reader->proved = 0;
        reader->message_lent = false;
    }
}

static bool header_valid(const struct frame_reader *reader, const struct header *header) {
    bool more = (header->flags & FRAME_FLAG_MORE) != 0;
    return header->is_checked && header->body_bytes <= FRAME_BODY_BYTES_MOST &&
           (more ? header->flags == FRAME_FLAG_MORE : (header->flags & ~FRAME_FLAG_TAGGED) == 0) &&
           (!reader->continues || header->kind == reader->kind) && (!more || header->body_bytes > 0) &&
           header->body_bytes <= LIMIT_MESSAGE_BYTES - reader->proved;
}

static void move_front(struct view *input, struct buffer *partial, size_t bytes) {
    bytes = bytes < input->size ? bytes : input->size;
    buffer_append(partial, input->data, bytes);
    *input = view_slice(*input, bytes, input->size - bytes);
}

/* False when the header of the next frame is not all here, or is none: *ret_status says which. */
static bool next_header(struct frame_reader *reader, struct view *input, struct header *ret_header,
                        enum frame_status *ret_status) {
    struct buffer *partial = &reader->partial;
    bool is_new = buffer_size(partial) < FRAME_HEADER_BYTES;
    if (is_new) {
        move_front(input, partial, FRAME_HEADER_BYTES - buffer_size(partial));
    }
    if (buffer_size(partial) < FRAME_HEADER_BYTES) {
        *ret_status = FRAME_MORE;
        return false;
    }
    *ret_header = header_load(buffer_view(partial).data);
    *ret_status = FRAME_CORRUPT;
    return !is_new || header_valid(reader, ret_header);
}

static enum frame_status take_message(const struct header *last, struct view bytes, struct frame *ret_frame) {
    struct frame frame = {.kind = last->kind, .body = bytes};
    if (last->flags == FRAME_FLAG_TAGGED) {
        const size_t end = bytes.size < sizeof(uint32_t) ? 0 : bytes.size - sizeof(uint32_t);
        struct reader tail = reader_of(view_slice(bytes, end, bytes.size - end));
        const size_t size = read_u32(&tail);
        if (tail.failed || size > end) {
            return FRAME_CORRUPT;
        }
        frame.body.size = end - size;
        frame.tagged = view_slice(bytes, end - size, size);
    }
    *ret_frame = frame;
    return FRAME_READY;
}

/* Appends the body of a frame that cannot be read in place to its message. */
static enum frame_status next_of_message(struct frame_reader *reader, const struct header *header, struct view *input,
                                         struct frame *ret_frame) {
    struct buffer *message = &reader->message;
    (void)buffer_reserve(message, 1); /* so that even an empty body has an address */
    move_front(input, message, reader->proved + header->body_bytes - buffer_size(message));
    if (buffer_size(message) < reader->proved + header->body_bytes) {
        return FRAME_MORE;
    }
    struct view body = view_slice(buffer_view(message), reader->proved, header->body_bytes);
    if (hash64(body, load_u64(buffer_view(&reader->partial).data)) != header->checksum) {
        return FRAME_CORRUPT;
    }
    buffer_clear(&reader->partial);
    reader->proved += header->body_bytes;
    reader->kind = header->kind;
    reader->continues = (header->flags & FRAME_FLAG_MORE) != 0;
    if (reader->continues) {
        return FRAME_READY;
    }
    reader->message_lent = true;
    return take_message(header, buffer_view(message), ret_frame);
}

static enum frame_status take_single(struct view bytes, struct frame *ret_frame) {
    struct header header = header_load(bytes.data);
    struct view body = view_slice(bytes, FRAME_HEADER_BYTES, header.body_bytes);
    if (hash64(body, load_u64(bytes.data)) != header.checksum) {
        return FRAME_CORRUPT;
    }
    *ret_frame = (struct frame){.kind = header.kind, .body = body};
    return FRAME_READY;
}

/* A frame that is there as a whole, and is a message by itself, is read where it lies: so are nearly all. */
static bool is_whole_in(const struct frame_reader *reader, struct view input, size_t *ret_bytes) {
    if (reader->continues || buffer_size(&reader->partial) > 0 || input.size < FRAME_HEADER_BYTES) {
        return false;
    }
    struct header header = header_load(input.data);
    *ret_bytes = FRAME_HEADER_BYTES + (size_t)header.body_bytes;
    return header.flags == 0 && header_valid(reader, &header) && input.size >= *ret_bytes;
}

/* One frame; READY with reader->continues: one of a message whose end is still to come. */
static enum frame_status next_frame(struct frame_reader *reader, struct view *input, struct frame *ret_frame) {
    struct header header;
    enum frame_status status;
    size_t bytes;
    if (is_whole_in(reader, *input, &bytes)) {
        struct view whole = view_slice(*input, 0, bytes);
        *input = view_slice(*input, bytes, input->size - bytes);
        return take_single(whole, ret_frame);
    }
    if (!next_header(reader, input, &header, &status)) {
        return status;
    }
    return next_of_message(reader, &header, input, ret_frame);
}

enum frame_status frame_reader_next(struct frame_reader *reader, struct view *input, struct frame *ret_frame) {
    enum frame_status status = reader->corrupt ? FRAME_CORRUPT : FRAME_READY;
    if (!reader->corrupt) {
        take_back(reader);
        do {
            status = next_frame(reader, input, ret_frame);
        } while (status == FRAME_READY && reader->continues);
    }
    reader->corrupt = status == FRAME_CORRUPT;
    return status;
}
