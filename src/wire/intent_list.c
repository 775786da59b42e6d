#include "wire/intent_list.h"

#include "base/limits.h"

/* ---- terms ---- */

int term_compare(const struct term *a, const struct term *b) {
    if (a->counter != b->counter) {
        return a->counter < b->counter ? -1 : 1;
    }
    const int order = node_id_compare(a->node, b->node);
    return order != 0 ? order : (a->run > b->run) - (a->run < b->run);
}

void term_write(struct buffer *buffer, const struct term *term) {
    write_varint(buffer, term->counter);
    write_bytes(buffer, view_of(term->node.bytes, sizeof(term->node.bytes)));
    write_u64(buffer, term->run);
}

struct term term_read(struct reader *reader) {
    struct term term = {.counter = read_varint(reader)};
    read_into(reader, term.node.bytes, sizeof(term.node.bytes));
    term.run = read_u64(reader);
    return term;
}

/* ---- lists ---- */

#define HAS_REWINDS (UINT64_C(1) << 63)

bool intent_list_is_later(const struct intent_list *a, const struct intent_list *b) {
    const int order = term_compare(&a->term, &b->term);
    return order != 0 ? order > 0 : a->round > b->round;
}

void intent_list_write(struct buffer *buffer, const struct intent_list *list) {
    term_write(buffer, &list->term);
    write_varint(buffer, list->round);
    write_varint(buffer, list->time.ms | (list->rewind_count > 0 ? HAS_REWINDS : 0));
    write_u64(buffer, list->latest.value);
    write_varint(buffer, list->oldest_epoch);
    write_sized(buffer, list->intents);
    if (list->rewind_count > 0) {
        write_u8(buffer, list->rewind_count);
    }
    for (uint32_t i = 0; i < list->rewind_count; i++) {
        write_varint(buffer, list->rewinds[i].from.ms);
        write_u64(buffer, list->rewinds[i].written_until.value);
    }
}

struct intent_list intent_list_read(struct reader *reader) {
    struct intent_list list = {.term = term_read(reader)};
    list.round = read_varint(reader);
    list.time.ms = read_varint(reader);
    list.latest.value = read_u64(reader);
    list.oldest_epoch = read_varint(reader);
    list.intents = read_sized(reader);
    if ((list.time.ms & HAS_REWINDS) != 0) {
        const uint8_t count = read_u8(reader);
        reader->failed = reader->failed || count == 0 || count > REWINDS_MAX;
        list.rewind_count = reader->failed ? 0 : count;
        list.time.ms &= ~HAS_REWINDS;
    }
    for (uint32_t i = 0; i < list.rewind_count; i++) {
        list.rewinds[i].from.ms = read_varint(reader);
        list.rewinds[i].written_until.value = read_u64(reader);
    }
    return list;
}

/* ---- intents ---- */

void transaction_id_write(struct buffer *buffer, struct transaction_id id) {
    write_u16(buffer, id.primary.value);
    write_varint(buffer, id.lock);
    write_u64(buffer, id.locked_at.value);
}

struct transaction_id transaction_id_read(struct reader *reader) {
    struct transaction_id id = {.primary = {read_u16(reader)}};
    id.lock = read_varint(reader);
    id.locked_at.value = read_u64(reader);
    return id;
}

enum { RECEIPTS_BIT = 1 << 6, TRANSACTION_BIT = 1 << 7 };

void intent_body_begin(struct buffer *buffer, const struct intent_body *body) {
    write_u8(buffer,
             (uint8_t)(body->kind | (body->kind == INTENT_WRITE && body->is_of_transaction ? TRANSACTION_BIT : 0) |
                       (body->receipts.size > 0 ? RECEIPTS_BIT : 0)));
    write_varint(buffer, body->epoch);
    if (body->kind != INTENT_WRITE) {
        transaction_id_write(buffer, body->transaction);
    }
    if (body->kind == INTENT_RECORD) {
        write_sized(buffer, body->participants);
    }
    if (body->receipts.size > 0) {
        write_sized(buffer, body->receipts);
    }
}

bool intent_body_decode(struct view bytes, struct intent_body *ret_body) {
    struct reader reader = reader_of(bytes);
    const uint8_t first = read_u8(&reader);
    const uint8_t kind = first & (uint8_t)~RECEIPTS_BIT;
    struct intent_body body = {.kind = kind == (INTENT_WRITE | TRANSACTION_BIT) ? INTENT_WRITE : (enum intent_kind)kind,
                               .is_of_transaction = kind != INTENT_WRITE};
    body.epoch = read_varint(&reader);
    if (body.kind != INTENT_WRITE) {
        body.transaction = transaction_id_read(&reader);
    }
    if (body.kind == INTENT_RECORD) {
        body.participants = read_sized(&reader);
    }
    if (kind != first) {
        body.receipts = read_sized(&reader);
        reader.failed |= body.kind != INTENT_WRITE || body.receipts.size == 0;
    }
    body.writes = read_bytes(&reader, reader_left(&reader));
    struct reader writes = reader_of(body.writes);
    struct intent_write write;
    while (intent_write_read(&writes, &write)) {
    }
    if (reader.failed || !reader_finished(&writes) || body.kind < INTENT_WRITE || body.kind > INTENT_RECORD ||
        body.participants.size % sizeof(uint16_t) != 0 || (body.kind == INTENT_RECORD) != (body.writes.size == 0)) {
        return false;
    }
    *ret_body = body;
    return true;
}

void intent_write_add(struct buffer *buffer, const struct intent_write *write) {
    write_sized(buffer, write->key);
    write_sized(buffer, write->delta);
}

bool intent_write_read(struct reader *writes, struct intent_write *ret_write) {
    if (reader_left(writes) == 0 || writes->failed) {
        return false;
    }
    ret_write->key = read_sized(writes);
    ret_write->delta = read_sized(writes);
    writes->failed = writes->failed || ret_write->key.size > LIMIT_KEY_BYTES || ret_write->delta.size == 0;
    return !writes->failed;
}
