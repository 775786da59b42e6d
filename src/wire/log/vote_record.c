#include "wire/log/vote_record.h"

enum { VOTE_KEY_BYTES = 6, LOG_NAME_BYTES = 4 };

struct view vote_record_key(struct partition partition, struct vote_key *memory) {
    *memory = (struct vote_key){{'v', 'o', 't', 'e', (uint8_t)partition.value, (uint8_t)(partition.value >> 8)}};
    return view_of(memory->bytes, VOTE_KEY_BYTES);
}

struct view log_record_key(uint32_t shard_index, uint32_t slot, struct vote_key *memory) {
    *memory = (struct vote_key){{'l', 'o', 'g', 's', (uint8_t)shard_index, (uint8_t)slot, (uint8_t)(slot >> 8),
                                 (uint8_t)(slot >> 16), (uint8_t)(slot >> 24)}};
    return view_of(memory->bytes, sizeof(memory->bytes));
}

bool log_record_key_decode(struct view key, uint32_t *ret_slot) {
    struct reader reader = reader_of(key);
    reader_require(&reader, view_equal(read_bytes(&reader, LOG_NAME_BYTES), VIEW("logs")));
    (void)read_u8(&reader);
    *ret_slot = read_u32(&reader);
    return reader_finished(&reader);
}

void vote_record_write(struct buffer *buffer, uint64_t generation, const struct term *promise, struct view image) {
    write_u8(buffer, VOTE_RECORD_FORMAT);
    write_u64(buffer, generation);
    term_write(buffer, promise);
    write_sized(buffer, image);
}

bool vote_record_decode(struct view bytes, struct vote_record *ret_record) {
    struct reader reader = reader_of(bytes);
    reader_require(&reader, read_u8(&reader) == VOTE_RECORD_FORMAT);
    ret_record->generation = read_u64(&reader);
    ret_record->promise = term_read(&reader);
    const struct view image = read_sized(&reader);
    ret_record->sections = read_bytes(&reader, reader_left(&reader));
    return !reader.failed && log_image_decode(image, &ret_record->image);
}

bool vote_record_is_older_data(const struct vote_record *record) {
    struct reader reader = reader_of(record->sections);
    while (!reader.failed && reader_left(&reader) > 0) {
        if (read_sized(&reader).size == 0) {
            return !reader.failed;
        }
    }
    return false;
}

void stored_section_add(struct buffer *record, struct partition partition, const struct stored_section *section) {
    uint8_t header[sizeof(uint64_t) + VARINT_BYTES_MOST];
    store_u64(header, section->generation);
    const size_t header_bytes = (size_t)(varint_store(header + sizeof(uint64_t), section->index) - header);
    write_u16(record, partition.value);
    write_varint(record, header_bytes + section->changes.size);
    write_bytes(record, view_of(header, header_bytes));
    write_bytes(record, section->changes);
}

bool stored_section_decode(struct view bytes, struct stored_section *ret_section) {
    struct reader reader = reader_of(bytes);
    ret_section->generation = read_u64(&reader);
    ret_section->index = read_varint(&reader);
    ret_section->changes = read_bytes(&reader, reader_left(&reader));
    return !reader.failed;
}
