#include "dynamodb/operations/range_merge.h"

#include "base/ensure.h"

/* A merge holds an item of each partition key. This fits the largest items of the 50 keys that DynamoDB allows. */
enum { FIRST_ITEMS_BYTES_MAX = 24 * 1024 * 1024 };

static int compare_values(struct merge_term term, struct attribute a, struct attribute b) {
    return term.is_descending ? view_compare(b.bytes, a.bytes) : view_compare(a.bytes, b.bytes);
}

static struct view partition_of(const struct range_read *range) {
    return view_slice(range->first, 0, range->partition_bytes);
}

/* ---- continuing ---- */

/* The range goes on at the rows with that prefix, or just after them. */
static void skip_to(struct range_read *range, struct view prefix, bool keeps_prefix, struct arena *arena) {
    const struct view bound = keeps_prefix == range->is_backwards ? row_prefix_end(prefix, arena) : prefix;
    if (range->is_backwards && view_compare(bound, range->end) < 0) {
        range->end = bound;
    } else if (!range->is_backwards && view_compare(bound, range->first) > 0) {
        range->first = bound;
    }
}

/* The first term in which the partition keys differ decides about the rows that tie with the item in all earlier terms.
 */
void range_merge_start_after(const struct merge_order *order, struct range_read *range, struct attribute key,
                             struct arena *arena) {
    const struct table_index *index = range->index;
    struct view prefix = partition_of(range);
    uint32_t next_place = index->partition_key_count;
    for (const struct merge_term *term = order->terms; term < order->terms + order->count; term++) {
        for (; next_place <= term->place; next_place++) {
            prefix = row_prefix_add(prefix, attribute_get(key, index->keys[next_place].name), true, arena);
        }
        if (term->place >= index->partition_key_count) {
            continue;
        }
        const int side =
            compare_values(*term, range->partition_key[term->place], attribute_get(key, index->keys[term->place].name));
        if (side != 0) {
            skip_to(range, prefix, side > 0, arena);
            return;
        }
    }
    skip_to(range, row_of_item(range->table, index, key, arena), false, arena);
}

/* ---- reading ---- */

/* The unread rows of one partition key. */
struct cursor {
    struct row_page rows;
    struct attribute values[KEYS_MAX]; /* of the first row, for each term */
    struct range_read rest;            /* of the range that the rows are from */
    const struct range_read *next;
    const struct range_read *end;
    size_t taken_bytes; /* from that range */
};

struct merge {
    struct api_call *call;
    const struct merge_order *order;
    struct cursor *cursors;
    size_t count;
    struct cursor **queue; /* those that have rows, with the next item's last */
    size_t queued;
};

static bool precedes(const struct merge_order *order, const struct cursor *a, const struct cursor *b) {
    int side = 0;
    for (uint32_t i = 0; i < order->count && side == 0; i++) {
        side = compare_values(order->terms[i], a->values[i], b->values[i]);
    }
    return side < 0;
}

static void enqueue(struct merge *merge, struct cursor *cursor) {
    ENSURE(merge->queued < merge->count);
    const struct attribute item = item_of_row(cursor->rows.rows[0].value);
    for (uint32_t i = 0; i < merge->order->count; i++) {
        cursor->values[i] = attribute_get(item, cursor->rest.index->keys[merge->order->terms[i].place].name);
    }
    size_t low = 0;
    for (size_t high = merge->queued; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (precedes(merge->order, cursor, merge->queue[middle])) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    memmove(&merge->queue[low + 1], &merge->queue[low], (merge->queued++ - low) * sizeof(struct cursor *));
    merge->queue[low] = cursor;
}

static void count_range(struct api_call *call, struct cursor *cursor) {
    const struct range_read *range = &cursor->rest;
    call_count_read(call, range->table, range->index, cursor->taken_bytes, range->is_consistent ? 2 : 1);
    cursor->taken_bytes = 0;
}

/* Queues the cursor unless it has reached its end. Returns false if the call has failed. */
static bool advance(struct merge *merge, struct cursor *cursor) {
    while (cursor->rows.count == 0) {
        if (range_is_empty(&cursor->rest)) {
            if (cursor->next == cursor->end) {
                return true;
            }
            count_range(merge->call, cursor);
            cursor->rest = *cursor->next++;
        }
        if (!range_read_ahead(merge->call, &cursor->rest, merge->count, &cursor->rows)) {
            return false;
        }
    }
    enqueue(merge, cursor);
    return true;
}

static bool open_cursors(struct merge *merge, const struct range_read *ranges, size_t count) {
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !view_equal(partition_of(&ranges[i]), partition_of(&ranges[i - 1]))) {
            merge->cursors[merge->count++] = (struct cursor){.rest = ranges[i], .next = &ranges[i + 1]};
        }
        merge->cursors[merge->count - 1].end = &ranges[i + 1];
    }
    size_t bytes = 0;
    for (struct cursor *cursor = merge->cursors; cursor < merge->cursors + merge->count; cursor++) {
        if (!advance(merge, cursor)) {
            return false;
        }
        bytes += row_page_value(cursor->rows).size;
        if (bytes > FIRST_ITEMS_BYTES_MAX) {
            return api_check(merge->call,
                             VIEW("This order needs one item of each partition key in memory, and these exceed 24 MiB; "
                                  "name fewer keys, or put the partition key first in ORDER BY"));
        }
    }
    return true;
}

bool range_merge_read_page(struct api_call *call, const struct merge_order *order, const struct range_read *ranges,
                           size_t count, struct range_page *page) {
    struct merge merge = {.call = call,
                          .order = order,
                          .cursors = ARENA_ARRAY(call->arena, struct cursor, count),
                          .queue = ARENA_ARRAY(call->arena, struct cursor *, count)};
    bool works = open_cursors(&merge, ranges, count);
    while (works && merge.queued > 0 && !attribute_exists(page->last)) {
        struct cursor *cursor = merge.queue[--merge.queued];
        const size_t bytes_before = page->bytes;
        range_take_rows(call, &cursor->rest, (struct row_page){.count = 1, .rows = cursor->rows.rows}, page);
        cursor->taken_bytes += page->bytes - bytes_before;
        cursor->rows.rows++;
        cursor->rows.count--;
        works = attribute_exists(page->last) || advance(&merge, cursor);
    }
    for (size_t i = 0; i < merge.count && works; i++) {
        count_range(call, &merge.cursors[i]);
    }
    return works;
}
