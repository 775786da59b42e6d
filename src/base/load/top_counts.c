#include "base/load/top_counts.h"

#include "base/ensure.h"
#include "base/heap.h"

struct top_count *top_counts_next(const struct top_counts *counts, const struct top_count *count) {
    const size_t first = count == NULL ? 0 : (size_t)(count - counts->entries) + 1;
    for (size_t i = first; counts->entries != NULL && i < TOP_COUNTS_MAX; i++) {
        if (counts->entries[i].weight > 0) {
            return &counts->entries[i];
        }
    }
    return NULL;
}

void top_counts_release(struct top_counts *counts) {
    top_counts_decay(counts, UINT64_MAX);
}

static struct top_count *find_or_replace(struct top_count *set, uint64_t id) {
    struct top_count *lightest = set;
    for (struct top_count *count = set; count < set + TOP_WAYS; count++) {
        if (count->id == id) {
            return count;
        }
        lightest = count->weight < lightest->weight ? count : lightest;
    }
    heap_give(lightest->name);
    *lightest = (struct top_count){.id = id, .weight = lightest->weight};
    return lightest;
}

struct top_count *top_counts_add(struct top_counts *counts, uint64_t id, uint64_t amount, uint64_t events) {
    ENSURE(amount > 0);
    if (counts->entries == NULL) {
        counts->entries = heap_take_zeroed(TOP_COUNTS_MAX * sizeof(*counts->entries));
    }
    struct top_count *count = find_or_replace(counts->entries + id % (TOP_COUNTS_MAX / TOP_WAYS) * TOP_WAYS, id);
    count->weight += amount;
    count->amount += amount;
    count->events += events;
    return count;
}

void top_count_set_name(struct top_count *count, struct view name, uint64_t tag) {
    ENSURE(count->name == NULL);
    count->name = heap_take(name.size + 1); /* an empty name is a name too */
    count->name_size = name.size;
    count->tag = tag;
    view_store(count->name, name);
}

void top_counts_decay(struct top_counts *counts, uint64_t weight_min) {
    bool is_empty = true;
    for (struct top_count *count = NULL; (count = top_counts_next(counts, count)) != NULL;) {
        count->weight -= count->weight / TOP_DECAY_DIVISOR;
        count->amount -= count->amount / TOP_DECAY_DIVISOR;
        count->events -= count->events / TOP_DECAY_DIVISOR;
        if (count->weight < weight_min) {
            heap_give(count->name);
            *count = (struct top_count){0};
        }
        is_empty = is_empty && count->weight == 0;
    }
    if (is_empty) {
        heap_give(counts->entries);
        counts->entries = NULL;
    }
}
