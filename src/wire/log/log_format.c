#include "wire/log/log_format.h"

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
    reader_require(reader, term.counter <= LOG_COUNTER_MAX);
    return term;
}

/* ---- changes ---- */

enum { TRANSACTION_BIT = 1 << 7 };

static bool has_writes(enum log_change_kind kind) {
    return kind == LOG_WRITE || kind == LOG_PREPARE;
}

static bool has_id(enum log_change_kind kind) {
    return kind != LOG_WRITE && kind != LOG_TIME;
}

void log_change_write(struct buffer *buffer, const struct log_change *change) {
    write_u8(buffer, (uint8_t)((uint8_t)change->kind | (change->is_of_transaction ? TRANSACTION_BIT : 0)));
    if (has_id(change->kind)) {
        attempt_id_write(buffer, change->id);
    }
    if (change->kind == LOG_PREPARE) {
        write_varint(buffer, change->id.number - change->lowest_open);
        write_sized(buffer, change->partitions);
    }
    if (change->kind == LOG_TIME) {
        write_varint(buffer, change->time.ms);
    }
    if (has_writes(change->kind)) {
        write_varint(buffer, change->epoch);
        write_u64(buffer, change->latest.value);
        write_sized(buffer, change->receipts);
        write_bytes(buffer, change->writes);
    }
}

static bool writes_are_valid(struct view writes) {
    struct reader reader = reader_of(writes);
    for (struct log_write write; log_write_read(&reader, &write);) {
    }
    return reader_finished(&reader);
}

static bool is_partition_list(struct view bytes) {
    return bytes.size % sizeof(uint16_t) == 0;
}

bool log_change_decode(struct view bytes, struct log_change *ret_change) {
    struct reader reader = reader_of(bytes);
    const uint8_t first = read_u8(&reader);
    struct log_change change = {.kind = (enum log_change_kind)(first & ~TRANSACTION_BIT),
                                .is_of_transaction = (first & TRANSACTION_BIT) != 0};
    reader_require(&reader, change.kind >= LOG_WRITE && change.kind <= LOG_TIME);
    if (has_id(change.kind)) {
        change.id = attempt_id_read(&reader);
    }
    if (change.kind == LOG_PREPARE) {
        const uint64_t distance = read_varint(&reader);
        change.lowest_open = change.id.number - distance;
        change.partitions = read_sized(&reader);
        reader_require(&reader, distance <= change.id.number && change.partitions.size > 0 &&
                                    is_partition_list(change.partitions));
    }
    if (change.kind == LOG_TIME) {
        change.time.ms = read_varint(&reader);
    }
    if (has_writes(change.kind)) {
        change.epoch = read_varint(&reader);
        change.latest.value = read_u64(&reader);
        change.receipts = read_sized(&reader);
        change.writes = read_bytes(&reader, reader_left(&reader));
        reader_require(&reader, receipts_are_valid(change.receipts) && writes_are_valid(change.writes));
    }
    *ret_change = change;
    return reader_finished(&reader);
}

void log_write_add(struct buffer *buffer, const struct log_write *write) {
    write_sized(buffer, write->key);
    write_sized(buffer, write->delta);
}

bool log_write_read(struct reader *writes, struct log_write *ret_write) {
    if (reader_left(writes) == 0 || writes->failed) {
        return false;
    }
    ret_write->key = read_sized(writes);
    ret_write->delta = read_sized(writes);
    reader_require(writes, ret_write->key.size <= LIMIT_KEY_BYTES);
    return !writes->failed;
}

struct view commit_receipt_body(enum commit_receipt receipt) {
    return receipt == COMMIT_RECEIPT_COMMITTED ? VIEW("\1") : VIEW("\2");
}

/* ---- whole logs ---- */

bool log_head_is_later(const struct log_head *a, const struct log_head *b) {
    const int order = term_compare(&a->term, &b->term);
    return order != 0 ? order > 0 : a->index > b->index;
}

void log_head_write(struct buffer *buffer, const struct log_head *head) {
    term_write(buffer, &head->term);
    write_varint(buffer, head->index);
    write_varint(buffer, head->time.ms);
    write_u64(buffer, head->latest.value);
    write_varint(buffer, head->floor);
    write_u8(buffer, head->rewind_count);
    for (uint32_t i = 0; i < head->rewind_count; i++) {
        write_varint(buffer, head->rewinds[i].from.ms);
        write_u64(buffer, head->rewinds[i].written_until.value);
    }
}

static struct log_head head_read(struct reader *reader) {
    struct log_head head = {.term = term_read(reader)};
    head.index = read_varint(reader);
    head.time.ms = read_varint(reader);
    head.latest.value = read_u64(reader);
    head.floor = read_varint(reader);
    const uint8_t count = read_u8(reader);
    reader_require(reader, head.index <= LOG_COUNTER_MAX && head.floor <= ATTEMPT_NUMBER_MAX && count <= REWINDS_MAX);
    for (; !reader->failed && head.rewind_count < count; head.rewind_count++) {
        head.rewinds[head.rewind_count].from.ms = read_varint(reader);
        head.rewinds[head.rewind_count].written_until.value = read_u64(reader);
    }
    return head;
}

void log_item_add(struct buffer *buffer, const struct log_item *item) {
    write_u8(buffer, (uint8_t)item->kind);
    if (item->kind == LOG_ITEM_HORIZON) {
        attempt_id_write(buffer, item->id);
        write_varint(buffer, item->horizon);
    } else if (item->kind == LOG_ITEM_RECEIPT) {
        attempt_id_write(buffer, item->id);
        write_sized(buffer, item->bytes);
        write_sized(buffer, item->pin);
    } else {
        write_varint(buffer, item->index);
        write_sized(buffer, item->bytes);
    }
}

bool log_item_read(struct reader *items, struct log_item *ret_item) {
    if (reader_left(items) == 0 || items->failed) {
        return false;
    }
    struct log_item item = {.kind = (enum log_item_kind)read_u8(items)};
    if (item.kind == LOG_ITEM_HORIZON) {
        item.id = attempt_id_read(items);
        item.horizon = read_varint(items);
        reader_require(items, item.horizon <= ATTEMPT_NUMBER_MAX);
    } else if (item.kind == LOG_ITEM_RECEIPT) {
        item.id = attempt_id_read(items);
        item.bytes = read_sized(items);
        item.pin = read_sized(items);
        reader_require(items, is_partition_list(item.pin));
    } else {
        item.index = read_varint(items);
        item.bytes = read_sized(items);
        reader_require(items, item.kind == LOG_ITEM_ENTRY || item.kind == LOG_ITEM_PREPARED);
    }
    *ret_item = item;
    return !items->failed;
}

static bool entry_is_valid(const struct log_item *item) {
    struct log_change change;
    return item->index > 0 && log_change_decode(item->bytes, &change) &&
           (item->kind == LOG_ITEM_PREPARED ? change.kind == LOG_PREPARE : change.writes.size > 0);
}

bool log_image_decode(struct view bytes, struct log_image *ret_image) {
    struct reader reader = reader_of(bytes);
    struct log_image image = {.head = head_read(&reader)};
    struct reader items = reader;
    uint64_t previous_index = 0;
    image.items = read_bytes(&reader, reader_left(&reader));
    for (struct log_item item; log_item_read(&items, &item);) {
        if (item.kind == LOG_ITEM_ENTRY || item.kind == LOG_ITEM_PREPARED) {
            reader_require(&items, item.index <= image.head.index && entry_is_valid(&item));
        }
        if (item.kind == LOG_ITEM_ENTRY) {
            reader_require(&items, item.index >= previous_index);
            previous_index = item.index;
        }
    }
    *ret_image = image;
    return reader_finished(&items);
}
