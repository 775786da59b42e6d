#include "tables/outbox.h"

#include "base/heap.h"
#include "base/mutant.h"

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
    for (; head->sequence < delivered.sequence; head->sequence++) {
        rows_add_change(&bucket->changes, row_numbered(ROW_OUTBOX, head->sequence, VIEW(""), bucket->call->memory),
                        VIEW(""));
    }
    head->offset = delivered.offset < tail.offset ? delivered.offset : tail.offset;
}

void outbox_write_start(const struct bucket *bucket, uint32_t count_max) {
    const struct program_call *call = bucket->call;
    if (bucket_has_outbox(bucket) && bucket->state.held_until == 0) {
        struct row_range range = rows_of_kind(ROW_OUTBOX, count_max, call->memory);
        range.first = row_numbered(ROW_OUTBOX, bucket->state.outbox_head.sequence, VIEW(""), call->memory);
        range.end = row_numbered(ROW_OUTBOX, bucket->state.outbox_tail.sequence, VIEW(""), call->memory);
        const struct operation query = {
            .kind = OPERATION_QUERY, .key = bucket->key, .value = rows_query(&range, 1, call->memory)};
        write_bytes(call->reply, execution_apply(call->execution, &query).object);
    }
}
