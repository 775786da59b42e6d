#include "tables/indexes/outbox.h"

#include "base/heap.h"
#include "base/mutant.h"
#include "base/numbers.h"
#include "tables/streams/records.h"

struct remembered_mark {
    struct map_node node;
    struct digest key;
    struct outbox_mark mark;
    uint32_t age;
};

static struct remembered_mark *find(const struct delivered_marks *marks, struct digest key) {
    for (struct map_node *node = map_first(&marks->by_bucket, key.low); node != NULL; node = map_next(node)) {
        struct remembered_mark *remembered = CONTAINER_OF(node, struct remembered_mark, node);
        if (digest_equal(remembered->key, key)) {
            return remembered;
        }
    }
    return NULL;
}

void delivered_marks_set(struct delivered_marks *marks, struct view bucket_key, struct outbox_mark mark) {
    const struct digest key = hash128(bucket_key);
    struct remembered_mark *remembered = find(marks, key);
    if (remembered == NULL) {
        remembered = heap_take_zeroed(sizeof(*remembered));
        remembered->key = key;
        map_insert(&marks->by_bucket, &remembered->node, key.low);
    }
    remembered->mark = mark;
    remembered->age = 0;
}

struct outbox_mark delivered_marks_get(const struct delivered_marks *marks, struct view bucket_key) {
    const struct remembered_mark *remembered = find(marks, hash128(bucket_key));
    return remembered != NULL ? remembered->mark : (struct outbox_mark){0};
}

void delivered_marks_prune(struct delivered_marks *marks, uint32_t age_max) {
    struct map_cursor cursor = {0};
    for (struct map_node *node; (node = map_each(&marks->by_bucket, &cursor)) != NULL;) {
        if (CONTAINER_OF(node, struct remembered_mark, node)->age++ >= age_max) {
            map_remove(&marks->by_bucket, node);
            heap_give(node);
        }
    }
}

/* After a lost majority, a mark can lie beyond the tail. */
void outbox_trim(struct bucket *bucket, struct outbox_mark delivered) {
    struct outbox_mark *head = &bucket->state.outbox_head;
    const struct outbox_mark tail = bucket->state.outbox_tail;
    if (delivered.sequence <= head->sequence || delivered.sequence > tail.sequence) {
        return;
    }
    delivered = MUTANT(OUTBOX_TRIMMED_EARLY) ? tail : delivered;
    struct arena *arena = bucket->call->memory;
    if (delivered.sequence - head->sequence > ROWS_REMOVED_MAX) {
        delivered.sequence = head->sequence + ROWS_REMOVED_MAX;
        const struct view last =
            bucket_peek_row(bucket, row_numbered(ROW_OUTBOX, delivered.sequence - 1, VIEW(""), arena));
        delivered.offset = max_u64(head->offset, outbox_entry_decode(last).end_offset);
    }
    struct buffer changes = {0};
    rows_add_removal(&changes, row_numbered(ROW_OUTBOX, head->sequence, VIEW(""), arena),
                     row_numbered(ROW_OUTBOX, delivered.sequence, VIEW(""), arena));
    program_write_rows(bucket->call, bucket->key, &changes);
    head->sequence = delivered.sequence;
    head->offset = delivered.offset < tail.offset ? delivered.offset : tail.offset;
}
