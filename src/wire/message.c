#include "wire/message.h"

#include "base/limits.h"
#include "wire/members/consensus_message.h"
#include "wire/operations/operation_message.h"

/* Clocks of peers are taken from and added to ours: none that could overflow is let in. */
static bool time_is_sane(uint64_t time) {
    return time <= INT64_MAX / 2;
}

/* What the link is for, as one byte. */
enum { LINK_SMALL = 0, LINK_BULK = 1, LINK_KNOCK = 2 };

void message_encode_hello(struct buffer *buffer, const struct message_hello *message) {
    size_t frame = frame_begin(buffer, MESSAGE_HELLO);
    write_u32(buffer, message->magic);
    write_u16(buffer, message->version_least);
    write_u16(buffer, message->version);
    write_bytes(buffer, view_of(message->cluster.bytes, sizeof(message->cluster.bytes)));
    write_bytes(buffer, view_of(message->node.bytes, sizeof(message->node.bytes)));
    write_u16(buffer, message->shard_index);
    write_u16(buffer, message->shard_count);
    write_u16(buffer, message->target_shard);
    write_u8(buffer, message->is_knock ? LINK_KNOCK : message->is_bulk ? LINK_BULK : LINK_SMALL);
    write_bytes(buffer, view_of(message->to.bytes, sizeof(message->to.bytes)));
    write_bytes(buffer, view_of(message->challenge.bytes, sizeof(message->challenge.bytes)));
    frame_end(buffer, frame);
}

void message_encode_proof(struct buffer *buffer, const struct proof *proof) {
    frame_end_with(buffer, frame_begin(buffer, MESSAGE_PROOF), view_of(proof->bytes, sizeof(proof->bytes)));
}

void message_encode_wrong_proof(struct buffer *buffer) {
    frame_end(buffer, frame_begin(buffer, MESSAGE_WRONG_PROOF));
}

void message_encode_state(struct buffer *buffer, const struct message_hello *message) {
    size_t frame = frame_begin(buffer, MESSAGE_STATE);
    write_u64(buffer, message->run);
    write_digest(buffer, message->ring);
    write_digest(buffer, message->keyspaces);
    write_u64(buffer, message->wall.ms);
    write_u64(buffer, message->now.ns);
    write_u64(buffer, message->fence);
    write_u64(buffer, floors_least(&message->flushed).value);
    write_u64(buffer, message->keyspaces_version);
    write_u64(buffer, message->membership);
    write_u8(buffer, message->is_agreeing ? 1 : 0);
    witness_encode(buffer, &message->remembered);
    floors_encode_rest(buffer, &message->flushed);
    write_u64(buffer, message->tables[TABLE_USERS]);
    release_encode(buffer, &message->release);
    write_u64(buffer, message->tables[TABLE_SETTINGS]);
    write_u64(buffer, message->tables[TABLE_FUNCTIONS]);
    write_u16(buffer, message->cluster_version);
    write_u8(buffer, message->knows_users ? 1 : 0);
    frame_end(buffer, frame);
}

static void read_state(struct reader *reader, struct message_hello *message) {
    message->run = read_u64(reader);
    message->ring = read_digest(reader);
    message->keyspaces = read_digest(reader);
    message->wall.ms = read_u64(reader);
    message->now.ns = read_u64(reader);
    message->fence = read_u64(reader);
    const struct hybrid_time flushed = {read_u64(reader)};
    message->keyspaces_version = read_u64(reader);
    message->membership = read_u64(reader);
    message->is_agreeing = read_u8(reader) != 0;
    (void)witness_decode(reader, &message->remembered);
    message->flushed = floors_decode_rest(reader, flushed);
    message->tables[TABLE_USERS] = read_u64(reader);
    message->release = release_decode(reader);
    message->tables[TABLE_SETTINGS] = read_u64(reader);
    message->tables[TABLE_FUNCTIONS] = read_u64(reader);
    message->cluster_version = read_u16(reader);
    message->knows_users = read_u8(reader) != 0;
}

bool message_decode_state(struct view body, struct message_hello *message) {
    struct reader reader = reader_of(body);
    struct message_hello whole = *message;
    read_state(&reader, &whole);
    /* A later protocol may append: only what this version knows is required. */
    if (reader.failed || whole.fence > FENCE_NUMBER_MOST || !time_is_sane(whole.wall.ms) ||
        !time_is_sane(whole.now.ns) || whole.tables[TABLE_USERS] > CONSENSUS_VERSION_MOST ||
        whole.cluster_version > whole.version) {
        return false;
    }
    *message = whole;
    return true;
}

bool message_decode_hello(struct view body, struct message_hello *ret_message) {
    struct reader reader = reader_of(body);
    struct message_hello message = {0};
    message.magic = read_u32(&reader);
    message.version_least = read_u16(&reader);
    message.version = read_u16(&reader);
    read_into(&reader, message.cluster.bytes, sizeof(message.cluster.bytes));
    read_into(&reader, message.node.bytes, sizeof(message.node.bytes));
    message.shard_index = read_u16(&reader);
    message.shard_count = read_u16(&reader);
    message.target_shard = read_u16(&reader);
    uint8_t purpose = read_u8(&reader);
    message.is_bulk = purpose == LINK_BULK;
    message.is_knock = purpose == LINK_KNOCK;
    if (message.version >= PROTOCOL_VERSION_LEAST) {
        read_into(&reader, message.to.bytes, sizeof(message.to.bytes));
        read_into(&reader, message.challenge.bytes, sizeof(message.challenge.bytes));
    }
    /* A later protocol may append: only what this version knows is required. */
    if (reader.failed || message.magic != HELLO_MAGIC || purpose > LINK_KNOCK || message.shard_count == 0 ||
        message.shard_count > LIMIT_SHARDS || message.shard_index >= message.shard_count ||
        message.target_shard >= LIMIT_SHARDS) {
        return false;
    }
    *ret_message = message;
    return true;
}

enum ping_tag { PING_ECHO = 1, PING_KNOWS_MEDIAN = 2, PING_CORRECTION = 3, PING_REQUESTS = 4 };

void message_encode_ping(struct buffer *buffer, enum message_kind kind, const struct message_ping *message,
                         uint16_t version) {
    size_t frame = frame_begin(buffer, (uint8_t)kind);
    write_u64(buffer, message->wall.ms);
    write_u64(buffer, message->now.ns);
    const size_t fields = buffer_size(buffer);
    tagged_write_number(buffer, PING_ECHO, message->echo.ns);
    tagged_write_number(buffer, PING_KNOWS_MEDIAN, message->knows_median ? 1 : 0);
    tagged_write_number(buffer, PING_CORRECTION, (uint64_t)message->correction_ms);
    if (version >= PROTOCOL_VERSION_NEXT) {
        tagged_write_number(buffer, PING_REQUESTS, message->requests);
    }
    frame_end_tagged(buffer, frame, fields);
}

bool message_decode_ping(const struct frame *frame, struct message_ping *ret_message) {
    struct reader reader = reader_of(frame->body);
    struct message_ping message = {0};
    message.wall.ms = read_u64(&reader);
    message.now.ns = read_u64(&reader);
    message.echo.ns = tagged_number(frame->tagged, PING_ECHO);
    message.knows_median = tagged_number(frame->tagged, PING_KNOWS_MEDIAN) != 0;
    message.correction_ms = (int64_t)tagged_number(frame->tagged, PING_CORRECTION);
    message.requests = (uint32_t)tagged_number(frame->tagged, PING_REQUESTS);
    if (!reader_finished(&reader) || !time_is_sane(message.wall.ms) || !time_is_sane(message.now.ns) ||
        !time_is_sane(message.wall.ms + (uint64_t)message.correction_ms)) {
        return false;
    }
    *ret_message = message;
    return true;
}

void message_encode_leaving(struct buffer *buffer) {
    frame_end(buffer, frame_begin(buffer, MESSAGE_LEAVING));
}

static const int put_known_flags = PUT_REPAIR | PUT_HINT | PUT_HANDOFF | PUT_PATIENT;

void message_add_put(struct buffer *buffer, const struct message_put *message) {
    write_varint(buffer, message->request);
    write_u16(buffer, message->partition.value);
    write_varint(buffer, message->placement_mark);
    write_u8(buffer, message->flags);
    write_varint(buffer, message->fence);
    if ((message->flags & PUT_HINT) != 0) {
        write_bytes(buffer, view_of(message->hint_for.bytes, sizeof(message->hint_for.bytes)));
    }
    write_sized(buffer, message->key);
    write_bytes(buffer, message->object);
}

void message_encode_put(struct buffer *buffer, const struct message_put *message) {
    size_t frame = frame_begin(buffer, MESSAGE_PUT);
    message_add_put(buffer, message);
    frame_end(buffer, frame);
}

bool message_decode_put(struct view body, struct message_put *ret_message) {
    struct reader reader = reader_of(body);
    struct message_put message = {0};
    message.request = read_varint(&reader);
    message.partition.value = read_u16(&reader);
    message.placement_mark = read_varint(&reader);
    message.flags = read_u8(&reader);
    message.fence = read_varint(&reader);
    if ((message.flags & PUT_HINT) != 0) {
        read_into(&reader, message.hint_for.bytes, sizeof(message.hint_for.bytes));
    }
    message.key = read_sized(&reader);
    message.object = read_bytes(&reader, reader_left(&reader));
    if (reader.failed || (message.flags & ~put_known_flags) != 0 || message.fence > FENCE_NUMBER_MOST ||
        message.key.size > LIMIT_KEY_BYTES) {
        return false;
    }
    *ret_message = message;
    return true;
}

void message_encode_put_answer(struct buffer *buffer, const struct message_put_answer *message) {
    size_t frame = frame_begin(buffer, MESSAGE_PUT_ANSWER);
    write_varint(buffer, message->request);
    write_u8(buffer, (uint8_t)message->status);
    frame_end(buffer, frame);
}

bool message_decode_put_answer(struct view body, struct message_put_answer *ret_message) {
    struct reader reader = reader_of(body);
    struct message_put_answer message = {0};
    message.request = read_varint(&reader);
    uint8_t status = read_u8(&reader);
    if (!reader_finished(&reader) || (status != ANSWER_STORED && status != ANSWER_REFUSED && status != ANSWER_FAILED &&
                                      status != ANSWER_OTHER && status != ANSWER_DEFERRED)) {
        return false;
    }
    message.status = (enum answer_status)status;
    *ret_message = message;
    return true;
}

enum { READ_HAS_DIGEST = 1 << 0, READ_WHOLE = 1 << 1, READ_LACKS_ROOM = 1 << 2 };

void message_encode_read(struct buffer *buffer, const struct message_read *message) {
    size_t frame = frame_begin(buffer, MESSAGE_READ);
    write_varint(buffer, message->request);
    write_u16(buffer, message->partition.value);
    write_varint(buffer, message->placement_mark);
    write_u8(buffer, (uint8_t)((message->has_digest ? READ_HAS_DIGEST : 0) | (message->wants_whole ? READ_WHOLE : 0) |
                               (message->lacks_room ? READ_LACKS_ROOM : 0)));
    if (message->has_digest) {
        write_digest(buffer, message->digest);
    }
    write_bytes(buffer, message->key);
    frame_end(buffer, frame);
}

bool message_decode_read(struct view body, struct message_read *ret_message) {
    struct reader reader = reader_of(body);
    struct message_read message = {0};
    message.request = read_varint(&reader);
    message.partition.value = read_u16(&reader);
    message.placement_mark = read_varint(&reader);
    uint8_t flags = read_u8(&reader);
    message.has_digest = (flags & READ_HAS_DIGEST) != 0;
    message.wants_whole = (flags & READ_WHOLE) != 0;
    message.lacks_room = (flags & READ_LACKS_ROOM) != 0;
    if (message.has_digest) {
        message.digest = read_digest(&reader);
    }
    message.key = read_bytes(&reader, reader_left(&reader));
    if (reader.failed || flags > (READ_HAS_DIGEST | READ_WHOLE | READ_LACKS_ROOM) ||
        message.key.size > LIMIT_KEY_BYTES) {
        return false;
    }
    *ret_message = message;
    return true;
}

void message_encode_read_answer(struct buffer *buffer, const struct message_read_answer *message) {
    size_t frame = frame_begin(buffer, MESSAGE_READ_ANSWER);
    write_varint(buffer, message->request);
    write_u8(buffer, (uint8_t)message->status);
    write_u8(buffer, message->informed ? 1 : 0);
    write_varint(buffer, message->fence);
    if (message->status == ANSWER_OUTLINE) {
        write_varint(buffer, message->whole_bytes);
    }
    write_bytes(buffer, message->object);
    frame_end(buffer, frame);
}

bool message_decode_read_answer(struct view body, struct message_read_answer *ret_message) {
    struct reader reader = reader_of(body);
    struct message_read_answer message = {0};
    message.request = read_varint(&reader);
    uint8_t status = read_u8(&reader);
    uint8_t flags = read_u8(&reader);
    message.fence = read_varint(&reader);
    message.whole_bytes = status == ANSWER_OUTLINE ? read_varint(&reader) : 0;
    reader_require(&reader, message.whole_bytes <= UINT32_MAX);
    message.object = read_bytes(&reader, reader_left(&reader));
    if (reader.failed || message.fence > FENCE_NUMBER_MOST || status < ANSWER_OBJECT || status > ANSWER_OUTLINE ||
        flags > 1) {
        return false;
    }
    message.status = (enum answer_status)status;
    message.informed = (flags & 1) != 0;
    *ret_message = message;
    return true;
}

enum operation_tag { OPERATION_TAG_ATTEMPT = 3, OPERATION_TAG_FIRST_TRY = 4, OPERATION_TAG_LIMIT = 5 };

enum { HOPPED = 1, HOPPED_FROM_CONFIRMER = 2 };

#define REPEATED_BIT (UINT64_C(1) << 63)

static void write_attempt(struct buffer *buffer, const struct attempt *attempt) {
    const uint64_t fields[] = {htole64(attempt->id.process), htole64(attempt->id.number),
                               htole64(attempt->lowest_open | (attempt->is_repeated ? REPEATED_BIT : 0))};
    tagged_write(buffer, OPERATION_TAG_ATTEMPT, view_of(fields, sizeof(fields)));
}

static struct attempt read_attempt(struct view bytes) {
    struct reader reader = reader_of(bytes);
    struct attempt attempt = {.id.process = read_u64(&reader)};
    attempt.id.number = read_u64(&reader);
    const uint64_t third = read_u64(&reader);
    attempt.lowest_open = third & ~REPEATED_BIT;
    attempt.is_repeated = third > REPEATED_BIT;
    reader_require(&reader, attempt.lowest_open > 0 && attempt.lowest_open <= attempt.id.number &&
                                attempt.id.number <= ATTEMPT_NUMBER_MAX);
    return reader_finished(&reader) && attempt_exists(&attempt) ? attempt : (struct attempt){0};
}

void message_encode_operation(struct buffer *buffer, const struct message_operation *message) {
    size_t frame = frame_begin(buffer, MESSAGE_OPERATION);
    write_varint(buffer, message->request);
    write_u8(buffer, !message->hopped ? 0 : message->sender_confirms ? HOPPED_FROM_CONFIRMER : HOPPED);
    write_varint(buffer, message->placement_mark);
    write_u64(buffer, message->sent.ns);
    operation_encode(buffer, &message->operation);
    const bool has_attempt = attempt_exists(&message->operation.attempt);
    const uint64_t first_try_ns = message->operation.first_try.ns;
    if (!has_attempt && first_try_ns == 0) {
        frame_end(buffer, frame);
        return;
    }
    const size_t fields = buffer_size(buffer);
    if (has_attempt) {
        write_attempt(buffer, &message->operation.attempt);
    }
    if (first_try_ns != 0) {
        tagged_write_number(buffer, OPERATION_TAG_FIRST_TRY, first_try_ns);
        tagged_write_number(buffer, OPERATION_TAG_LIMIT, message->operation.limit_ms);
    }
    frame_end_tagged(buffer, frame, fields);
}

void message_decode_operation_fields(struct view tagged, struct message_operation *message) {
    message->operation.attempt = read_attempt(tagged_value(tagged, OPERATION_TAG_ATTEMPT));
    const uint64_t first_try_ns = tagged_number(tagged, OPERATION_TAG_FIRST_TRY);
    const uint64_t limit_ms = tagged_number(tagged, OPERATION_TAG_LIMIT);
    if (first_try_ns != 0 && first_try_ns <= message->sent.ns && limit_ms <= UINT32_MAX) {
        message->operation.first_try.ns = first_try_ns;
        message->operation.limit_ms = (uint32_t)limit_ms;
    }
}

static size_t value_bytes_max(enum operation_kind kind) {
    if (kind == OPERATION_SETTLE || kind == OPERATION_REDO || kind == OPERATION_MERGE ||
        kind == OPERATION_COMMIT_STEP) {
        return LIMIT_MESSAGE_BYTES;
    }
    return kind == OPERATION_RESTORE ? LIMIT_RESTORED_BYTES : LIMIT_VALUE_BYTES;
}

bool message_decode_operation(struct view body, struct message_operation *ret_message) {
    struct reader reader = reader_of(body);
    struct message_operation message = {0};
    ret_message->request = message.request = read_varint(&reader);
    uint8_t hopped = read_u8(&reader);
    message.hopped = hopped != 0;
    message.sender_confirms = hopped == HOPPED_FROM_CONFIRMER;
    message.placement_mark = read_varint(&reader);
    message.sent.ns = read_u64(&reader);
    bool is_whole = operation_decode(&reader, &message.operation) && reader_finished(&reader);
    if (hopped > HOPPED_FROM_CONFIRMER || !time_is_sane(message.sent.ns) || !is_whole ||
        message.operation.key.size > LIMIT_KEY_BYTES ||
        message.operation.value.size > value_bytes_max(message.operation.kind)) {
        return false;
    }
    *ret_message = message;
    return true;
}

enum result_tag { RESULT_TAG_FLOORS = 1, RESULT_TAG_WORK = 2, RESULT_TAG_DELAY = 3 };

void message_encode_result(struct buffer *buffer, const struct message_result *message) {
    size_t frame = frame_begin(buffer, MESSAGE_RESULT);
    write_varint(buffer, message->request);
    result_encode(buffer, &message->result);
    const size_t fields = buffer_size(buffer);
    if (message->flushed != NULL) {
        struct buffer floors = {0};
        write_u64(&floors, floors_least(message->flushed).value);
        floors_encode_rest(&floors, message->flushed);
        tagged_write(buffer, RESULT_TAG_FLOORS, buffer_view(&floors));
        buffer_release(&floors);
    }
    if (message->result.work_us != 0 || message->result.delay_us != 0) {
        tagged_write_number(buffer, RESULT_TAG_WORK, message->result.work_us);
        tagged_write_number(buffer, RESULT_TAG_DELAY, message->result.delay_us);
    }
    if (buffer_size(buffer) == fields) {
        frame_end(buffer, frame);
    } else {
        frame_end_tagged(buffer, frame, fields);
    }
}

void message_decode_result_fields(struct view tagged, struct result *result) {
    result->work_us = (uint32_t)tagged_number(tagged, RESULT_TAG_WORK);
    result->delay_us = (uint32_t)tagged_number(tagged, RESULT_TAG_DELAY);
}

bool message_decode_result_floors(struct view tagged, struct floors *ret_floors) {
    struct reader reader = reader_of(tagged_value(tagged, RESULT_TAG_FLOORS));
    const struct hybrid_time least = {read_u64(&reader)};
    *ret_floors = floors_decode_rest(&reader, least);
    return reader_finished(&reader);
}

bool message_decode_result(struct view body, struct message_result *ret_message) {
    struct reader reader = reader_of(body);
    struct message_result message = {.request = read_varint(&reader)};
    if (!result_decode(&reader, &message.result) || !reader_finished(&reader)) {
        return false;
    }
    *ret_message = message;
    return true;
}

void message_encode_progress(struct buffer *buffer, const struct message_progress *message) {
    size_t frame = frame_begin(buffer, MESSAGE_PROGRESS);
    write_varint(buffer, message->request);
    write_u32(buffer, message->extra_ms);
    write_u8(buffer, message->is_work ? 1 : 0);
    frame_end(buffer, frame);
}

bool message_decode_progress(struct view body, struct message_progress *ret_message) {
    struct reader reader = reader_of(body);
    ret_message->request = read_varint(&reader);
    ret_message->extra_ms = read_u32(&reader);
    ret_message->is_work = read_u8(&reader) != 0;
    return reader_finished(&reader);
}

enum hello_status hello_target(struct view input, uint32_t *ret_shard) {
    struct frame_reader reader = {0};
    struct frame frame;
    struct view rest = input;
    enum frame_status status = frame_reader_next(&reader, &rest, &frame);
    enum hello_status answer = status == FRAME_MORE ? HELLO_MORE : HELLO_CORRUPT;
    struct message_hello hello;
    if (status == FRAME_READY && frame.kind == MESSAGE_HELLO && message_decode_hello(frame.body, &hello)) {
        *ret_shard = hello.target_shard;
        answer = HELLO_READY;
    }
    frame_reader_release(&reader);
    return answer;
}
