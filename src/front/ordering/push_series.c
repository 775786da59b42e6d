#include "front/ordering/push_series.h"

#include "wire/resp/resp_writer.h"

enum { FIRST_ITEM = 2 };

static bool is_push(const struct batch_entry *entry) {
    return entry->kind == BATCH_COMMAND && entry->count > FIRST_ITEM &&
           (view_equal_ignoring_case(entry->arguments[0], VIEW("rpush")) ||
            view_equal_ignoring_case(entry->arguments[0], VIEW("lpush")));
}

static bool goes_on_with(const struct batch_entry *first, const struct batch_entry *next) {
    return is_push(next) && view_equal(first->arguments[0], next->arguments[0]) &&
           view_equal(first->arguments[1], next->arguments[1]);
}

static struct view *add_arguments(struct view *all, size_t *count, const struct view *more, size_t more_count,
                                  struct arena *arena) {
    for (size_t i = 0; i < more_count; i++) {
        all = arena_grow(arena, all, *count, sizeof(*all));
        all[(*count)++] = more[i];
    }
    return all;
}

struct push_series push_series_join(struct batch_entry *entry, struct reader *entries, struct arena *arena) {
    struct push_series series = {0};
    struct view *arguments = NULL;
    size_t count = 0;
    struct batch_entry next;
    struct reader ahead = *entries;
    while (is_push(entry) && batch_read(&ahead, arena, &next) && goes_on_with(entry, &next)) {
        if (series.count == 0) {
            arguments = add_arguments(arguments, &count, entry->arguments, entry->count, arena);
        }
        arguments = add_arguments(arguments, &count, next.arguments + FIRST_ITEM, next.count - FIRST_ITEM, arena);
        series.item_counts = arena_grow(arena, series.item_counts, series.count, sizeof(*series.item_counts));
        series.item_counts[series.count++] = next.count - FIRST_ITEM;
        series.items += next.count - FIRST_ITEM;
        *entries = ahead;
    }
    if (series.count > 0) {
        entry->arguments = arguments;
        entry->count = count;
    }
    return series;
}

void push_series_split(const struct push_series *series, struct buffer *replies, size_t start, struct arena *arena) {
    const struct view joint = arena_copy(arena, view_slice(buffer_view(replies), start, buffer_size(replies) - start));
    int64_t length;
    if (!view_starts_with(joint, VIEW(":")) || !view_to_int64(view_slice(joint, 1, joint.size - 3), &length)) {
        for (size_t i = 0; i < series->count; i++) {
            buffer_append_view(replies, joint);
        }
        return;
    }
    length -= (int64_t)series->items;
    buffer_truncate(replies, start);
    resp_write_integer(replies, length);
    for (size_t i = 0; i < series->count; i++) {
        length += (int64_t)series->item_counts[i];
        resp_write_integer(replies, length);
    }
}
