#include "wire/tagged.h"

void tagged_write(struct buffer *buffer, uint64_t tag, struct view value) {
    write_varint(buffer, tag);
    write_sized(buffer, value);
}

void tagged_write_number(struct buffer *buffer, uint64_t tag, uint64_t number) {
    uint8_t bytes[VARINT_BYTES_MOST];
    const uint8_t *end = varint_store(bytes, number);
    tagged_write(buffer, tag, view_of(bytes, (size_t)(end - bytes)));
}

struct view tagged_value(struct view fields, uint64_t tag) {
    for (struct reader reader = reader_of(fields); !reader.failed && reader_left(&reader) > 0;) {
        const uint64_t found = read_varint(&reader);
        const struct view value = read_sized(&reader);
        if (found == tag && !reader.failed) {
            return value;
        }
    }
    return (struct view){0};
}

uint64_t tagged_number(struct view fields, uint64_t tag) {
    struct reader reader = reader_of(tagged_value(fields, tag));
    const uint64_t number = read_varint(&reader);
    return reader_finished(&reader) ? number : 0;
}
