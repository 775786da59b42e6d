/* What a member reports about its disk (links/member_space.h). */
#ifndef GRAMME_WIRE_LINKS_SPACE_MESSAGE_H
#define GRAMME_WIRE_LINKS_SPACE_MESSAGE_H

#include "base/codec.h"
#include "base/load/disk_space.h"
#include "wire/frame.h"

enum { MESSAGE_SPACE = 216 };

/* All zeros stand for a member without a disk. */
struct space_report {
    enum space_level level;
    uint64_t room_bytes;     /* until SPACE_LOW */
    uint64_t minority_bytes; /* until shortly before SPACE_FULL */
    uint64_t deletion_bytes; /* disk_space_for_deletions(), if the disk is full */
};

static inline void message_encode_space(struct buffer *buffer, struct space_report report) {
    const size_t frame = frame_begin(buffer, MESSAGE_SPACE);
    write_u8(buffer, (uint8_t)report.level);
    write_u64(buffer, report.room_bytes);
    write_u64(buffer, report.minority_bytes);
    write_u64(buffer, report.deletion_bytes);
    frame_end(buffer, frame);
}

/* A malformed body reports no limit. */
static inline struct space_report message_decode_space(struct view body) {
    struct reader reader = reader_of(body);
    const uint8_t level = read_u8(&reader);
    const uint64_t room_bytes = read_u64(&reader);
    const uint64_t minority_bytes = read_u64(&reader);
    const uint64_t deletion_bytes = read_u64(&reader);
    if (reader.failed || level > SPACE_EXHAUSTED) {
        return (struct space_report){0};
    }
    return (struct space_report){(enum space_level)level, room_bytes, minority_bytes, deletion_bytes};
}

#endif
