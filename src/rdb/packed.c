#include "rdb/packed.h"

#include "base/text/decimal.h"

struct item {
    struct view string;
    int64_t integer;
    bool is_integer;
};

static struct item integer_item(uint64_t number, uint32_t bits) {
    uint64_t sign = UINT64_C(1) << (bits - 1);
    return (struct item){.integer = (int64_t)((number ^ sign) - sign), .is_integer = true};
}

static struct item read_integer(struct reader *reader, uint32_t bytes) {
    uint64_t number = 0;
    read_into(reader, &number, bytes);
    return integer_item(le64toh(number), 8 * bytes);
}

static struct item read_string(struct reader *reader, size_t bytes) {
    return (struct item){.string = read_bytes(reader, bytes)};
}

static size_t read_zip_length(struct reader *reader) {
    enum { FOUR_BYTES_FOLLOW = 0xFE };
    uint8_t first = read_u8(reader);
    return first == FOUR_BYTES_FOLLOW ? read_u32(reader) : first;
}

static struct item read_zipmap_item(struct reader *reader, bool is_value) {
    size_t bytes = read_zip_length(reader);
    size_t padding = is_value ? read_u8(reader) : 0;
    struct item item = read_string(reader, bytes);
    (void)read_take(reader, padding);
    return item;
}

static struct item read_ziplist_item(struct reader *reader) {
    enum { ZERO = 0xF1, TWELVE = 0xFD };
    (void)read_zip_length(reader); /* of the previous item */
    uint8_t first = read_u8(reader);
    if (first < 0x80) {
        return read_string(reader, first < 0x40 ? first : (size_t)(first & 63) << 8 | read_u8(reader));
    }
    if (first < 0xC0) {
        return read_string(reader, __builtin_bswap32(read_u32(reader)));
    }
    switch (first) {
    case 0xFE:
        return read_integer(reader, 1);
    case 0xC0:
        return read_integer(reader, 2);
    case 0xF0:
        return read_integer(reader, 3);
    case 0xD0:
        return read_integer(reader, 4);
    case 0xE0:
        return read_integer(reader, 8);
    default:
        reader->failed = reader->failed || first < ZERO || first > TWELVE;
        return integer_item((uint64_t)first - ZERO, 64);
    }
}

static struct item read_listpack_content(struct reader *reader) {
    uint8_t first = read_u8(reader);
    if (first < 0x80) {
        return integer_item(first, 64);
    }
    if (first < 0xC0) {
        return read_string(reader, first & 63);
    }
    if (first < 0xE0) {
        return integer_item((uint64_t)(first & 31) << 8 | read_u8(reader), 13);
    }
    if (first <= 0xF0) {
        return read_string(reader, first == 0xF0 ? read_u32(reader) : (size_t)(first & 15) << 8 | read_u8(reader));
    }
    reader->failed = reader->failed || first > 0xF4;
    return read_integer(reader, first < 0xF4 ? (first & 15U) + 1 : 8);
}

/* A listpack repeats each item's size after it, seven bits in a byte, so that it can be read backwards. */
static size_t trailer_bytes(size_t size) {
    size_t bytes = 1;
    while ((size >>= 7) != 0) {
        bytes++;
    }
    return bytes;
}

/* Older servers put a zero byte before a size that exactly fills two or more bytes. */
static bool may_have_padding(size_t size) {
    return size > 127 && trailer_bytes(size + 1) > trailer_bytes(size);
}

static struct item read_listpack_item(struct reader *reader) {
    size_t start = reader->position;
    struct item item = read_listpack_content(reader);
    size_t size = reader->position - start;
    bool is_padded = read_u8(reader) == 0 && may_have_padding(size);
    (void)read_take(reader, trailer_bytes(size) - (is_padded ? 0 : 1));
    return item;
}

struct packed packed_open(enum packed_encoding encoding, struct view bytes) {
    struct packed packed = {.reader = reader_of(bytes), .encoding = encoding};
    struct reader *reader = &packed.reader;
    bool is_valid = true;
    if (encoding == PACKED_INTSET) {
        uint32_t width = read_u32(reader);
        uint64_t count = read_u32(reader);
        is_valid = (width == 2 || width == 4 || width == 8) && count * width == reader_left(reader);
        packed.integer_bytes = width;
    } else if (encoding == PACKED_ZIPMAP) {
        (void)read_u8(reader); /* the count, which saturates */
    } else {
        is_valid = read_u32(reader) == bytes.size;
        (void)read_take(reader, encoding == PACKED_ZIPLIST ? 6 : 2); /* a ziplist's last offset, and the count */
    }
    reader->failed = reader->failed || !is_valid;
    return packed;
}

bool packed_has_more(struct packed *packed) {
    struct reader *reader = &packed->reader;
    size_t left = reader_left(reader);
    if (reader->failed || packed->encoding == PACKED_INTSET) {
        return !reader->failed && left > 0;
    }
    bool is_at_end = left > 0 && reader->bytes.data[reader->position] == PACKED_END;
    reader->failed = left == 0 || (left == 1) != is_at_end;
    return !reader->failed && !is_at_end;
}

static struct item next_item(struct packed *packed) {
    if (!packed_has_more(packed)) {
        packed->reader.failed = true;
        return (struct item){0};
    }
    size_t index = packed->index++;
    switch (packed->encoding) {
    case PACKED_ZIPMAP:
        return read_zipmap_item(&packed->reader, index % 2 == 1);
    case PACKED_ZIPLIST:
        return read_ziplist_item(&packed->reader);
    case PACKED_LISTPACK:
        return read_listpack_item(&packed->reader);
    case PACKED_INTSET:
        break;
    }
    return read_integer(&packed->reader, packed->integer_bytes);
}

struct view packed_text(struct packed *packed, struct arena *arena) {
    struct item item = next_item(packed);
    return item.is_integer ? decimal_text(item.integer, arena) : item.string;
}

int64_t packed_integer(struct packed *packed) {
    struct item item = next_item(packed);
    packed->reader.failed = packed->reader.failed || !item.is_integer;
    return item.integer;
}

void packed_skip(struct packed *packed) {
    (void)next_item(packed);
}

static void finish_item(struct listpack *listpack, size_t start) {
    size_t size = buffer_size(&listpack->bytes) - start;
    size_t bytes = trailer_bytes(size) + (may_have_padding(size) && !listpack->omits_padding ? 1 : 0);
    listpack->has_ambiguous_item |= may_have_padding(size);
    for (size_t i = 1; i <= bytes; i++) {
        write_u8(&listpack->bytes, (uint8_t)((size >> 7 * (bytes - i) & 127) | (i == 1 ? 0 : 128)));
    }
    listpack->count++;
}

void listpack_add_string(struct listpack *listpack, struct view string) {
    struct buffer *bytes = &listpack->bytes;
    size_t start = buffer_size(bytes);
    if (string.size < 64) {
        write_u8(bytes, (uint8_t)(0x80 | string.size));
    } else if (string.size < 4096) {
        write_u16(bytes, __builtin_bswap16((uint16_t)(0xE000 | string.size)));
    } else {
        write_u8(bytes, 0xF0);
        write_u32(bytes, (uint32_t)string.size);
    }
    write_bytes(bytes, string);
    finish_item(listpack, start);
}

void listpack_add_integer(struct listpack *listpack, uint64_t number) {
    size_t start = buffer_size(&listpack->bytes);
    if (number < 128) {
        write_u8(&listpack->bytes, (uint8_t)number);
    } else {
        write_u8(&listpack->bytes, 0xF4);
        write_u64(&listpack->bytes, number);
    }
    finish_item(listpack, start);
}
