#include "store/snapshot_page.h"

enum { PAGE_BYTES = 960 * 1024, PAGE_READ_BYTES = 16 * 1024 * 1024, PIECE_HAS_MORE = 1, PIECE_IS_COMPRESSED = 2 };

void snapshot_request_encode(struct buffer *buffer, const struct snapshot_request *request) {
    write_u8(buffer, (uint8_t)request->verb);
    write_u64(buffer, request->id);
    write_u8(buffer, (uint8_t)request->family);
    write_sized(buffer, request->from);
    write_sized(buffer, request->ranges);
}

void snapshot_range_encode(struct buffer *ranges, struct view end, uint64_t digest) {
    write_sized(ranges, end);
    write_u64(ranges, digest);
}

static bool ranges_ascend(struct view from, struct view ranges) {
    struct reader reader = reader_of(ranges);
    do {
        struct view end = read_sized(&reader);
        (void)read_u64(&reader);
        if (reader.failed || view_compare(from, end) >= 0) {
            return false;
        }
        from = end;
    } while (reader_left(&reader) > 0);
    return true;
}

bool snapshot_request_decode(struct view bytes, struct snapshot_request *ret_request) {
    struct reader reader = reader_of(bytes);
    uint8_t verb = read_u8(&reader);
    uint64_t id = read_u64(&reader);
    uint8_t family = read_u8(&reader);
    struct view from = read_sized(&reader);
    struct view ranges = read_sized(&reader);
    if (!reader_finished(&reader) || verb < SNAPSHOT_OPEN || verb > SNAPSHOT_CLOSE || family >= LEAF_FAMILY_COUNT ||
        (verb == SNAPSHOT_READ && !ranges_ascend(from, ranges))) {
        return false;
    }
    *ret_request = (struct snapshot_request){(enum snapshot_verb)verb, id, (enum leaf_family)family, from, ranges};
    return true;
}

static void begin_range(struct page_writer *writer) {
    writer->end = read_sized(&writer->ranges);
    writer->wanted_digest = read_u64(&writer->ranges);
    writer->range_digest = 0;
    writer->range_offset = buffer_size(writer->page);
}

static void finish_page(struct page_writer *writer, struct view reached) {
    write_u8(writer->page, PAGE_ITEM_END);
    write_sized(writer->page, reached);
    write_u64(writer->page, writer->page_digest);
}

/* Returns false if that has finished the page. */
static bool finish_range(struct page_writer *writer) {
    bool is_unchanged = writer->range_digest == writer->wanted_digest;
    if (is_unchanged) {
        buffer_truncate(writer->page, writer->range_offset);
    }
    write_u8(writer->page, is_unchanged ? PAGE_ITEM_UNCHANGED : PAGE_ITEM_CHANGED);
    if (reader_left(&writer->ranges) == 0 || writer->read_bytes >= PAGE_READ_BYTES) {
        finish_page(writer, writer->end);
        return false;
    }
    begin_range(writer);
    return true;
}

void page_writer_begin(struct page_writer *writer, struct view ranges) {
    *writer = (struct page_writer){.page = writer->page, .ranges = reader_of(ranges)};
    buffer_clear(writer->page);
    begin_range(writer);
}

bool page_writer_add(struct page_writer *writer, struct view key, struct view value) {
    while (view_compare(key, writer->end) >= 0) {
        if (!finish_range(writer)) {
            return false;
        }
    }
    if (buffer_size(writer->page) >= PAGE_BYTES) {
        finish_page(writer, key);
        return false;
    }
    uint64_t digest = snapshot_record_digest(key, value);
    writer->range_digest += digest;
    writer->page_digest += digest;
    writer->read_bytes += key.size + value.size;
    write_u8(writer->page, PAGE_ITEM_RECORD);
    write_sized(writer->page, key);
    write_sized(writer->page, value);
    return true;
}

void page_writer_end(struct page_writer *writer) {
    while (finish_range(writer)) {
    }
}

void snapshot_piece_encode(struct buffer *reply, struct buffer *page, struct compressor *compressor) {
    size_t size = buffer_size(page) < COMPRESS_BYTES_MOST ? buffer_size(page) : COMPRESS_BYTES_MOST;
    struct view piece = view_of(buffer_view(page).data, size);
    unsigned flags = size < buffer_size(page) ? PIECE_HAS_MORE : 0;
    write_varint(reply, size);
    if (compress_append(compressor, reply, piece)) {
        flags |= PIECE_IS_COMPRESSED;
    } else {
        write_bytes(reply, piece);
    }
    write_u8(reply, (uint8_t)flags);
    buffer_consume(page, size);
}

bool snapshot_piece_decode(struct view reply, struct compressor *compressor, struct buffer *page, bool *ret_has_more) {
    struct reader reader = reader_of(reply);
    uint64_t size = read_varint(&reader);
    if (size == 0 || reader_left(&reader) == 0) {
        return false;
    }
    struct view piece = read_bytes(&reader, reader_left(&reader) - 1);
    uint8_t flags = read_u8(&reader);
    *ret_has_more = (flags & PIECE_HAS_MORE) != 0;
    if ((flags & PIECE_IS_COMPRESSED) != 0) {
        return decompress_append(compressor, page, piece, size);
    }
    write_bytes(page, piece);
    return piece.size == size;
}

bool page_item_read(struct reader *page, struct page_item *ret_item) {
    uint8_t kind = read_u8(page);
    if (kind < PAGE_ITEM_RECORD || kind > PAGE_ITEM_END) {
        return false;
    }
    *ret_item = (struct page_item){.kind = (enum page_item_kind)kind};
    if (kind == PAGE_ITEM_RECORD) {
        ret_item->key = read_sized(page);
        ret_item->value = read_sized(page);
    } else if (kind == PAGE_ITEM_END) {
        ret_item->key = read_sized(page);
        ret_item->digest = read_u64(page);
    }
    return !page->failed;
}
