#include "upgrade/old_votes.h"

#include "base/hashing/hash.h"
#include "wire/log/vote_record.h"

enum { FORMAT_WITHOUT_REWINDS = 1, FORMAT_WITH_REWINDS = 2 };
enum { INTENT_WRITE = 1, INTENT_PREPARED = 2, INTENT_RECORD = 3, HAS_RECEIPTS = 1 << 6, IS_OF_TRANSACTION = 1 << 7 };

#define HAS_REWINDS (UINT64_C(1) << 63)

/* Every replica derives the same id. */
static struct attempt_id read_transaction(struct reader *reader, struct buffer *partitions) {
    const size_t start = reader->position;
    write_u16(partitions, read_u16(reader));
    (void)read_varint(reader);
    (void)read_u64(reader);
    return (struct attempt_id){hash64(view_slice(reader->bytes, start, reader->position - start), 0), LIMIT_SHARDS};
}

static void add_commit_record(struct buffer *image, struct attempt_id id, struct view partitions) {
    log_item_add(image, &(struct log_item){.kind = LOG_ITEM_HORIZON, .id = attempt_origin_name(id)});
    log_item_add(image, &(struct log_item){.kind = LOG_ITEM_RECEIPT,
                                           .id = id,
                                           .bytes = commit_receipt_body(COMMIT_RECEIPT_COMMITTED),
                                           .pin = partitions});
}

static void add_entry(struct buffer *image, const struct log_change *change, uint64_t index) {
    struct buffer encoded = {0};
    log_change_write(&encoded, change);
    log_item_add(image, &(struct log_item){.kind = change->kind == LOG_WRITE ? LOG_ITEM_ENTRY : LOG_ITEM_PREPARED,
                                           .index = index,
                                           .bytes = buffer_view(&encoded)});
    buffer_release(&encoded);
}

/* Returns false if the intent is malformed. Its writes are checked with the new record. */
static bool add_intent(struct buffer *image, const struct log_head *head, struct view intent) {
    struct reader reader = reader_of(intent);
    const uint8_t first = read_u8(&reader);
    const uint8_t kind = first & (uint8_t)~(HAS_RECEIPTS | IS_OF_TRANSACTION);
    struct buffer partitions = {0};
    struct log_change change = {.kind = kind == INTENT_WRITE ? LOG_WRITE : LOG_PREPARE,
                                .is_of_transaction = kind != INTENT_WRITE || (first & IS_OF_TRANSACTION) != 0,
                                .epoch = read_varint(&reader),
                                .latest = head->latest};
    if (kind != INTENT_WRITE) {
        change.id = read_transaction(&reader, &partitions);
    }
    if (kind == INTENT_RECORD) {
        write_bytes(&partitions, read_sized(&reader));
    }
    if ((first & HAS_RECEIPTS) != 0) {
        (void)read_sized(&reader);
    }
    change.partitions = buffer_view(&partitions);
    change.writes = read_bytes(&reader, reader_left(&reader));
    if (kind == INTENT_RECORD) {
        add_commit_record(image, change.id, change.partitions);
    } else {
        add_entry(image, &change, head->index);
    }
    buffer_release(&partitions);
    return !reader.failed && kind >= INTENT_WRITE && kind <= INTENT_RECORD;
}

/* Rounds count from 0, and indexes from 1. */
static struct log_head read_list(struct reader *reader, struct view *ret_intents) {
    struct log_head head = {.term = term_read(reader)};
    head.index = read_varint(reader) + 1;
    const uint64_t time = read_varint(reader);
    head.time.ms = time & ~HAS_REWINDS;
    head.latest.value = read_u64(reader);
    (void)read_varint(reader);
    *ret_intents = read_sized(reader);
    const uint8_t count = (time & HAS_REWINDS) != 0 ? read_u8(reader) : 0;
    reader_require(reader, count <= REWINDS_MAX);
    for (; !reader->failed && head.rewind_count < count; head.rewind_count++) {
        head.rewinds[head.rewind_count].from.ms = read_varint(reader);
        head.rewinds[head.rewind_count].written_until.value = read_u64(reader);
    }
    return head;
}

bool old_vote_record_convert(struct view *record, struct arena *arena) {
    struct reader reader = reader_of(*record);
    const uint8_t format = read_u8(&reader);
    if (format != FORMAT_WITHOUT_REWINDS && format != FORMAT_WITH_REWINDS) {
        return false;
    }
    const struct term promise = term_read(&reader);
    struct view intents;
    const struct log_head head = read_list(&reader, &intents);
    struct buffer image = {0};
    struct buffer converted = {0};
    bool is_valid = reader_finished(&reader);
    log_head_write(&image, &head);
    for (struct reader list = reader_of(intents); is_valid && reader_left(&list) > 0;) {
        is_valid = add_intent(&image, &head, read_sized(&list));
    }
    if (is_valid) {
        vote_record_write(&converted, 0, &promise, buffer_view(&image));
        *record = arena_adopt(arena, &converted);
    }
    buffer_release(&image);
    return is_valid;
}
