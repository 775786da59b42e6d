#include "wire/repair/exchange_message.h"

#include "wire/frame.h"

enum { ROOT_BYTES = 19 };

/* Only whole roots can follow the horizons, so the length modulo ROOT_BYTES shows which form they have. */
enum { GREATEST_REMAINDER = 8, LIST_REMAINDER = 9 };

static void write_horizons(struct buffer *buffer, struct horizon_report report) {
    const size_t start = buffer_size(buffer);
    if (report.greatest.value == 0) {
        return;
    }
    write_u64(buffer, report.greatest.value);
    if (report.list.size > 0) {
        write_sized(buffer, report.list);
        while ((buffer_size(buffer) - start) % ROOT_BYTES != LIST_REMAINDER) {
            write_u8(buffer, 0);
        }
    }
}

static struct horizon_report read_horizons(struct reader *reader) {
    const size_t remainder = reader_left(reader) % ROOT_BYTES;
    struct horizon_report report = {0};
    if (remainder != GREATEST_REMAINDER && remainder != LIST_REMAINDER) {
        return report;
    }
    report.greatest.value = read_u64(reader);
    bool is_valid = report.greatest.value != 0;
    if (remainder == LIST_REMAINDER) {
        report.list = read_sized(reader);
        is_valid = is_valid && report.list.size > 0;
        for (size_t padding = reader_left(reader) % ROOT_BYTES; padding > 0; padding--) {
            is_valid = read_u8(reader) == 0 && is_valid;
        }
    }
    reader->failed = reader->failed || !is_valid;
    return report;
}

void message_encode_summary(struct buffer *buffer, enum exchange_message_kind kind,
                            const struct message_summary *message) {
    size_t begun = frame_begin(buffer, (uint8_t)kind);
    write_digest(buffer, message->ring);
    write_digest(buffer, message->roots);
    write_u32(buffer, message->losses);
    write_u32(buffer, message->turns);
    write_u32(buffer, message->your_losses);
    write_u32(buffer, message->your_turns);
    write_horizons(buffer, message->horizons);
    frame_end(buffer, begun);
}

bool message_decode_summary(struct view body, struct message_summary *ret_message) {
    struct reader reader = reader_of(body);
    struct message_summary message = {.ring = read_digest(&reader)};
    message.roots = read_digest(&reader);
    message.losses = read_u32(&reader);
    message.turns = read_u32(&reader);
    message.your_losses = read_u32(&reader);
    message.your_turns = read_u32(&reader);
    message.horizons = read_horizons(&reader);
    if (!reader_finished(&reader)) {
        return false;
    }
    *ret_message = message;
    return true;
}

size_t message_begin_roots(struct buffer *buffer, const struct message_roots *head) {
    size_t begun = frame_begin(buffer, MESSAGE_ROOTS);
    write_digest(buffer, head->ring);
    write_u32(buffer, head->losses);
    write_u32(buffer, head->your_losses);
    write_horizons(buffer, head->horizons);
    return begun;
}

void message_add_root(struct buffer *buffer, const struct exchange_root *root) {
    write_u16(buffer, root->partition.value);
    write_u8(buffer, root->wants_answer ? 1 : 0);
    write_digest(buffer, root->root);
}

size_t message_begin_same(struct buffer *buffer, uint32_t losses) {
    size_t begun = frame_begin(buffer, MESSAGE_SAME);
    write_u32(buffer, losses);
    return begun;
}

size_t message_begin_sync_offer(struct buffer *buffer) {
    return frame_begin(buffer, MESSAGE_SYNC_OFFER);
}

void message_add_partition(struct buffer *buffer, struct partition partition) {
    write_u16(buffer, partition.value);
}

bool message_decode_roots(struct view body, struct message_roots *ret_message) {
    struct reader reader = reader_of(body);
    struct message_roots message = {.ring = read_digest(&reader)};
    message.losses = read_u32(&reader);
    message.your_losses = read_u32(&reader);
    message.horizons = read_horizons(&reader);
    message.roots = reader;
    if (reader.failed) {
        return false;
    }
    *ret_message = message;
    return true;
}

bool message_next_root(struct reader *roots, struct exchange_root *ret_root) {
    struct exchange_root root = {.partition = {read_u16(roots)}};
    uint8_t wants_answer = read_u8(roots);
    root.wants_answer = wants_answer == 1;
    root.root = read_digest(roots);
    if (roots->failed || wants_answer > 1) {
        return false;
    }
    *ret_root = root;
    return true;
}

bool message_decode_same(struct view body, uint32_t *ret_losses, struct reader *ret_same) {
    struct reader reader = reader_of(body);
    *ret_losses = read_u32(&reader);
    *ret_same = reader;
    return !reader.failed;
}

bool message_next_partition(struct reader *list, struct partition *ret_partition) {
    struct partition partition = {read_u16(list)};
    if (list->failed) {
        return false;
    }
    *ret_partition = partition;
    return true;
}

enum { REQUEST_IS_MUTUAL = 1, REQUEST_HAS_KEYS = 2 };

void message_encode_sync_request(struct buffer *buffer, const struct message_sync_request *message) {
    size_t begun = frame_begin(buffer, MESSAGE_SYNC_REQUEST);
    write_u64(buffer, message->id);
    write_u16(buffer, message->partition.value);
    write_digest(buffer, message->ring);
    write_u8(buffer,
             (message->is_mutual ? REQUEST_IS_MUTUAL : 0) | (message->bootstrap_keys != 0 ? REQUEST_HAS_KEYS : 0));
    if (message->bootstrap_keys != 0) {
        write_varint(buffer, message->bootstrap_keys);
    }
    frame_end(buffer, begun);
}

bool message_decode_sync_request(struct view body, struct message_sync_request *ret_message) {
    struct reader reader = reader_of(body);
    struct message_sync_request message = {.id = read_u64(&reader)};
    message.partition.value = read_u16(&reader);
    message.ring = read_digest(&reader);
    const uint8_t flags = read_u8(&reader);
    message.is_mutual = (flags & REQUEST_IS_MUTUAL) != 0;
    message.bootstrap_keys = (flags & REQUEST_HAS_KEYS) != 0 ? read_varint(&reader) : 0;
    if (!reader_finished(&reader) || message.id == 0 ||
        (flags & ~REQUEST_IS_MUTUAL) != (message.bootstrap_keys != 0 ? REQUEST_HAS_KEYS : 0)) {
        return false;
    }
    *ret_message = message;
    return true;
}

void message_encode_sync_end(struct buffer *buffer, const struct message_sync_end *message) {
    size_t begun = frame_begin(buffer, MESSAGE_SYNC_END);
    write_u64(buffer, message->id);
    write_u16(buffer, message->partition.value);
    write_u8(buffer, (uint8_t)message->outcome);
    write_horizons(buffer, message->horizons);
    frame_end(buffer, begun);
}

bool message_decode_sync_end(struct view body, struct message_sync_end *ret_message) {
    struct reader reader = reader_of(body);
    struct message_sync_end message = {.id = read_u64(&reader)};
    message.partition.value = read_u16(&reader);
    const uint8_t outcome = read_u8(&reader);
    message.horizons = read_horizons(&reader);
    if (!reader_finished(&reader) || message.id == 0 || outcome > SYNC_DELIVERED_OTHER_KEYS) {
        return false;
    }
    message.outcome = (enum sync_outcome)outcome;
    *ret_message = message;
    return true;
}
