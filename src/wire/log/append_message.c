#include "wire/log/append_message.h"

#include "wire/log/log_format.h"

enum { KIND_MASK = 0x3, ROOT_SHIFT = 2, ROOT_MASK = 0x3, IS_IN_SYNC = 1 << 4, HAS_WRITTEN = 1 << 5 };

void append_section_add(struct buffer *buffer, const struct append_section *section) {
    write_u16(buffer, section->partition.value);
    write_u8(buffer, section->flags);
    write_varint(buffer, section->term);
    write_varint(buffer, section->placement_mark);
    write_varint(buffer, section->probe);
    write_varint(buffer, section->index);
    write_varint(buffer, section->commit);
    write_varint(buffer, section->commit - section->retired);
    if ((section->flags & APPEND_HAS_ROOT) != 0) {
        write_digest(buffer, section->root);
    }
    write_sized(buffer, section->payload);
}

bool append_section_read(struct reader *sections, struct append_section *ret_section) {
    if (reader_left(sections) == 0 || sections->failed) {
        return false;
    }
    struct append_section section = {.partition = {read_u16(sections)}};
    section.flags = read_u8(sections);
    section.term = read_varint(sections);
    section.placement_mark = read_varint(sections);
    section.probe = read_varint(sections);
    section.index = read_varint(sections);
    section.commit = read_varint(sections);
    const uint64_t unretired = read_varint(sections);
    section.retired = section.commit - unretired;
    if ((section.flags & APPEND_HAS_ROOT) != 0) {
        section.root = read_digest(sections);
    }
    section.payload = read_sized(sections);
    reader_require(sections, section.flags < 2 * APPEND_UNSYNCED && section.term > 0 &&
                                 section.term <= LOG_COUNTER_MAX && section.index <= LOG_COUNTER_MAX &&
                                 unretired <= section.commit);
    *ret_section = section;
    return !sections->failed;
}

void ack_section_add(struct buffer *buffer, const struct ack_section *section) {
    const bool has_written = section->kind == ACK_FOLLOWS && section->written > section->durable;
    write_u16(buffer, section->partition.value);
    write_u8(buffer, (uint8_t)((unsigned)section->kind | (unsigned)section->root << ROOT_SHIFT |
                               (section->is_in_sync ? IS_IN_SYNC : 0) | (has_written ? HAS_WRITTEN : 0)));
    write_varint(buffer, section->term);
    write_varint(buffer, section->probe);
    if (section->kind == ACK_FOLLOWS) {
        write_varint(buffer, section->durable);
        write_varint(buffer, section->merged);
    } else if (section->kind == ACK_OUTDATED) {
        write_varint(buffer, section->promise);
    }
    if (has_written) {
        write_varint(buffer, section->written);
    }
}

bool ack_section_read(struct reader *sections, struct ack_section *ret_section) {
    if (reader_left(sections) == 0 || sections->failed) {
        return false;
    }
    struct ack_section section = {.partition = {read_u16(sections)}};
    const uint8_t flags = read_u8(sections);
    section.kind = (enum ack_kind)(flags & KIND_MASK);
    section.root = (enum root_verdict)(flags >> ROOT_SHIFT & ROOT_MASK);
    section.is_in_sync = (flags & IS_IN_SYNC) != 0;
    section.term = read_varint(sections);
    section.probe = read_varint(sections);
    if (section.kind == ACK_FOLLOWS) {
        section.durable = read_varint(sections);
        section.merged = read_varint(sections);
    } else if (section.kind == ACK_OUTDATED) {
        section.promise = read_varint(sections);
    }
    if ((flags & HAS_WRITTEN) != 0) {
        section.written = read_varint(sections);
        reader_require(sections, section.kind == ACK_FOLLOWS && section.written > section.durable);
    }
    reader_require(sections, flags < 2 * HAS_WRITTEN && section.root <= ROOT_DIFFERS);
    *ret_section = section;
    return !sections->failed;
}
