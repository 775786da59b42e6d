#include "types/collection.h"

#include "orset/read.h"

enum { CHANGES_FIRST = 4, CHUNK_ITEMS_FIRST = 8, CHUNK_ITEMS_MAX = 512 };

enum change_state {
    CHANGE_NONE, /* only while a function sets up the change */
    CHANGE_SET,
    CHANGE_INCREMENTED,
    CHANGE_TTL,
    CHANGE_REMOVED,
};

/* What the command has done to one name. */
struct pending_change {
    struct item item; /* the stored element, if any, with its new bytes; first, so that changes sort as items */
    enum change_state state;
    enum merge_rule rule;          /* CHANGE_SET of a score, and CHANGE_TTL */
    size_t stored_size;            /* item_size() of the stored element, or 0 if there is none */
    struct fixed addend;           /* CHANGE_INCREMENTED */
    const struct context *follows; /* CHANGE_SET, optional */
};

struct collection *collection_open(struct element_source *source, struct wall_time now, struct arena *arena) {
    struct collection *collection = ARENA_ARRAY(arena, struct collection, 1);
    *collection = (struct collection){
        .kind = source->kind,
        .count = source->count,
        .arena = arena,
        .source = source,
        .index = {.seed = now.ms}, /* the first change allocates the index */
    };
    return collection;
}

static bool is_ordered_by_name(const struct collection *collection) {
    return collection->kind == VALUE_ITEM || collection->kind == VALUE_ENTRY;
}

/* ---- lookups by name ---- */

static bool change_is_present(const struct pending_change *change) {
    return change->state == CHANGE_SET || change->state == CHANGE_INCREMENTED || change->state == CHANGE_TTL ||
           (change->state == CHANGE_NONE && change->stored_size > 0);
}

static struct pending_change *find_change(const struct collection *collection, struct view name) {
    pace(collection->arena, PACE_ELEMENT);
    uint32_t place = collection->index.count == 0 ? 0 : name_index_find(&collection->index, name);
    return place < collection->index.count ? collection->changes[place] : NULL;
}

/* Finds a stored element that is not in a removed range. */
static bool find_stored(const struct collection *collection, struct view name, struct item *ret_item) {
    for (uint32_t i = 0; i < collection->range_count; i++) {
        const struct name_range *range = &collection->ranges[i];
        if (view_compare(range->first, name) <= 0 && view_compare(name, range->last) <= 0) {
            return false;
        }
    }
    return collection->source->functions->find(collection->source, name, ret_item);
}

const struct item *collection_find(const struct collection *collection, struct view name) {
    const struct pending_change *change = find_change(collection, name);
    struct item stored;
    if (change != NULL) {
        return change_is_present(change) ? &change->item : NULL;
    }
    if (!find_stored(collection, name, &stored)) {
        return NULL;
    }
    struct item *item = ARENA_ARRAY(collection->arena, struct item, 1);
    *item = stored;
    return item;
}

bool collection_contains(const struct collection *collection, struct view name) {
    const struct pending_change *change = find_change(collection, name);
    struct item stored;
    return change != NULL ? change_is_present(change) : find_stored(collection, name, &stored);
}

struct context_check collection_check_context(const struct collection *hash, struct view name,
                                              const struct context *context) {
    return hash->source->functions->check_context(hash->source, name, context);
}

const struct item *collection_siblings(const struct collection *stream, const struct item *item, uint32_t *ret_count) {
    struct cell cell =
        item->has_siblings ? orset_find(stream->source->set, stream->kind, item->name) : (struct cell){0};
    *ret_count = cell.count > 0 ? cell.count : 1;
    if (cell.count == 0) {
        return item;
    }
    struct item *items = ARENA_ARRAY(stream->arena, struct item, cell.count);
    for (uint32_t i = 0; i < cell.count; i++) {
        const struct version *version = &cell.versions[i];
        items[i] =
            (struct item){.name = item->name, .bytes = version->bytes, .time = version->time, .dot = version->dot};
    }
    return items;
}

bool collection_awaits(const struct collection *collection, struct dot dot) {
    return collection->source->set != NULL && dot_set_has(collection->source->set->header.state.partial, dot);
}

/* ---- ordered reads ---- */

static void ensure_readable(const struct collection *collection, enum element_order order) {
    ENSURE(!collection->is_changed);
    ENSURE((order == ORDER_BY_NAME) == is_ordered_by_name(collection));
    ENSURE(order != ORDER_BY_SCORE || collection->kind == VALUE_SCORE);
}

static enum element_order cheapest_order(const struct collection *collection) {
    return is_ordered_by_name(collection) ? ORDER_BY_NAME : ORDER_OF_STORAGE;
}

/* Stops at the first element that the source misses. */
static uint32_t read_span(const struct collection *collection, enum element_order order, struct span span,
                          enum direction direction, struct item *items) {
    struct element_source *source = collection->source;
    ENSURE(span_count(span) == 0 || span.to <= source->count);
    return span_count(span) > 0 ? source->functions->read(source, order, span, direction, items) : 0;
}

uint32_t collection_rank(const struct collection *collection, enum element_order order, struct element_bound bound) {
    ensure_readable(collection, order);
    ENSURE(order != ORDER_OF_STORAGE);
    const uint32_t rank = collection->source->functions->rank(collection->source, order, bound);
    return rank < collection->count ? rank : collection->count;
}

struct item collection_at(const struct collection *collection, enum element_order order, uint32_t rank) {
    struct item item;
    ensure_readable(collection, order);
    ENSURE(rank < collection->count);
    pace(collection->arena, PACE_ELEMENT);
    if (read_span(collection, order, (struct span){rank, rank + 1}, FORWARDS, &item) == 0) {
        return (struct item){.name = VIEW(""), .bytes = VIEW("")};
    }
    return item;
}

/* Reads one name at a rank of the source. */
static bool read_stored_name(struct element_source *source, uint32_t rank, struct view *ret_name) {
    struct item item;
    if (source->functions->read(source, ORDER_BY_NAME, (struct span){rank, rank + 1}, FORWARDS, &item) == 0) {
        return false;
    }
    *ret_name = item.name;
    return true;
}

bool collection_end_position(const struct collection *list, bool is_last, struct view *ret_position) {
    uint32_t count = list->source->count;
    ensure_readable(list, ORDER_BY_NAME);
    return count > 0 && read_stored_name(list->source, is_last ? count - 1 : 0, ret_position);
}

struct span collection_end_span(const struct collection *collection, uint64_t wanted, bool is_last) {
    uint32_t count = wanted < collection->count ? (uint32_t)wanted : collection->count;
    return is_last ? (struct span){collection->count - count, collection->count} : (struct span){0, count};
}

struct collection_cursor collection_cursor(const struct collection *collection, enum element_order order,
                                           struct span span, enum direction direction) {
    ensure_readable(collection, order);
    ENSURE(span.to <= collection->count);
    return (struct collection_cursor){.collection = collection, .order = order, .direction = direction, .unread = span};
}

struct collection_cursor collection_walk(const struct collection *collection) {
    return collection_cursor(collection, cheapest_order(collection), (struct span){0, collection->count}, FORWARDS);
}

static void read_chunk(struct collection_cursor *cursor) {
    uint32_t count = cursor->chunk == NULL ? CHUNK_ITEMS_FIRST : 2 * cursor->chunk_capacity;
    count = count < CHUNK_ITEMS_MAX ? count : CHUNK_ITEMS_MAX;
    count = count < span_count(cursor->unread) ? count : span_count(cursor->unread);
    if (count > cursor->chunk_capacity) {
        cursor->chunk = ARENA_ARRAY(cursor->collection->arena, struct item, count);
        cursor->chunk_capacity = count;
    }
    struct span span = cursor->unread;
    if (cursor->direction == FORWARDS) {
        span.to = cursor->unread.from += count;
    } else {
        span.from = cursor->unread.to -= count;
    }
    cursor->chunk_count = read_span(cursor->collection, cursor->order, span, cursor->direction, cursor->chunk);
    cursor->chunk_next = 0;
    if (cursor->chunk_count < count) {
        cursor->unread = (struct span){0};
    }
}

const struct item *collection_next(struct collection_cursor *cursor) {
    if (cursor->chunk_next == cursor->chunk_count && span_count(cursor->unread) > 0) {
        read_chunk(cursor);
    }
    if (cursor->chunk_next == cursor->chunk_count) {
        return NULL;
    }
    const struct item *item = &cursor->chunk[cursor->chunk_next++];
    pace(cursor->collection->arena, PACE_ELEMENT + item_size(item) / PACE_BYTES_PER_UNIT);
    return item;
}

/* ---- lists of elements ---- */

int item_compare_names(const struct item *a, const struct item *b) {
    return view_compare(a->name, b->name);
}

int item_compare_scores(const struct item *a, const struct item *b) {
    double left = score_read(a->bytes);
    double right = score_read(b->bytes);
    return left != right ? (left > right) - (left < right) : view_compare(a->name, b->name);
}

static int item_compare_dots(const struct item *a, const struct item *b) {
    return dot_compare(a->dot, b->dot);
}

/* A bottom-up merge sort. */
struct item_list item_list_sorted(struct item_list list, item_comparison *compare, struct arena *arena) {
    const struct item **items = list.items;
    uint32_t count = list.count;
    bool is_sorted = true;
    for (uint32_t i = 1; is_sorted && i < count; i++) {
        is_sorted = compare(items[i - 1], items[i]) <= 0;
        pace(arena, PACE_COMPARISON);
    }
    if (is_sorted) {
        return list;
    }
    const struct item **other = ARENA_ARRAY(arena, const struct item *, count);
    for (uint64_t run = 1; run < count; run *= 2) {
        for (uint64_t from = 0; from < count; from += 2 * run) {
            uint64_t middle = from + run < count ? from + run : count;
            uint64_t end = middle + run < count ? middle + run : count;
            uint64_t a = from;
            uint64_t b = middle;
            for (uint64_t to = from; to < end; to++) {
                other[to] = items[b == end || (a < middle && compare(items[a], items[b]) <= 0) ? a++ : b++];
                pace(arena, PACE_COMPARISON);
            }
        }
        const struct item **merged = other;
        other = items;
        items = merged;
    }
    return (struct item_list){items, count};
}

/* The stored elements of a span of the cheapest order. Only all of them together are sorted as collection_list()
 * describes. A part stays as it is stored, so that looking it up in another collection visits each leaf once. */
static struct item_list list_stored(const struct collection *collection, struct span span) {
    struct item *items = ARENA_ARRAY(collection->arena, struct item, span_count(span));
    uint32_t count = read_span(collection, cheapest_order(collection), span, FORWARDS, items);
    struct item_list list = {ARENA_ARRAY(collection->arena, const struct item *, count), count};
    for (uint32_t i = 0; i < count; i++) {
        list.items[i] = &items[i];
        pace(collection->arena, PACE_COMPARISON);
    }
    const bool needs_sort = span_count(span) == collection->source->count && !is_ordered_by_name(collection);
    return needs_sort ? item_list_sorted(list, item_compare_dots, collection->arena) : list;
}

struct item_list collection_list(const struct collection *collection) {
    ENSURE(collection->range_count == 0);
    struct item_list stored = list_stored(collection, (struct span){0, collection->source->count});
    if (!collection->is_changed) {
        return stored;
    }
    size_t capacity = (size_t)stored.count + collection->index.count;
    struct item_list list = {ARENA_ARRAY(collection->arena, const struct item *, capacity), 0};
    for (uint32_t i = 0; i < stored.count; i++) {
        const struct pending_change *change = find_change(collection, stored.items[i]->name);
        if (change == NULL || change_is_present(change)) {
            list.items[list.count++] = change == NULL ? stored.items[i] : &change->item;
        }
    }
    for (uint32_t i = 0; i < collection->index.count; i++) {
        const struct pending_change *change = collection->changes[i];
        pace(collection->arena, PACE_COMPARISON);
        if (change->stored_size == 0 && change_is_present(change)) {
            list.items[list.count++] = &change->item;
        }
    }
    return is_ordered_by_name(collection) ? item_list_sorted(list, item_compare_names, collection->arena) : list;
}

static struct item_list list_unexpired(const struct collection *hash, struct scan_step step) {
    struct item *items = ARENA_ARRAY(hash->arena, struct item, span_count(step.span));
    uint32_t count = hash->source->functions->read(hash->source, ORDER_WITH_EXPIRED, step.span, FORWARDS, items);
    struct item_list list = {ARENA_ARRAY(hash->arena, const struct item *, count), 0};
    for (uint32_t i = 0; i < count; i++) {
        pace(hash->arena, PACE_COMPARISON);
        if (!expiry_is_due(items[i].expires_at, step.expired_by)) {
            list.items[list.count++] = &items[i];
        }
    }
    return item_list_sorted(list, item_compare_dots, hash->arena);
}

struct item_list collection_scan(const struct collection *collection, uint64_t cursor, uint64_t wanted,
                                 uint64_t *ret_next) {
    ensure_readable(collection, ORDER_OF_STORAGE);
    struct scan_step step = collection->source->functions->scan(collection->source, cursor, wanted);
    *ret_next = step.next;
    if (step.expired_by.ms != 0 && span_count(step.span) > 0) {
        return list_unexpired(collection, step);
    }
    step.span.to = step.span.to < collection->count ? step.span.to : collection->count;
    return list_stored(collection, step.span);
}

/* ---- changes ---- */

/* Returns the name's change, and adds one if there is none. A caller that has the stored element passes it as `known`,
 * which saves a lookup. */
static struct pending_change *change_of(struct collection *collection, struct view name, const struct item *known) {
    pace(collection->arena, PACE_ELEMENT);
    uint32_t count = collection->index.count;
    if (count == 0) {
        collection->index = name_index_new(CHANGES_FIRST, collection->index.seed, collection->arena);
        collection->changes = ARENA_ARRAY(collection->arena, struct pending_change *, CHANGES_FIRST);
    }
    uint32_t place = name_index_add(&collection->index, name);
    if (place < count) {
        return collection->changes[place];
    }
    bool is_full = count >= CHANGES_FIRST && (count & (count - 1)) == 0;
    if (is_full) {
        struct pending_change **changes = ARENA_ARRAY(collection->arena, struct pending_change *, 2 * (size_t)count);
        memcpy((void *)changes, (const void *)collection->changes, sizeof(struct pending_change *) * count);
        collection->changes = changes;
    }
    struct pending_change *change = ARENA_ARRAY(collection->arena, struct pending_change, 1);
    struct item stored;
    known = known == NULL && find_stored(collection, name, &stored) ? &stored : known;
    *change = known == NULL ? (struct pending_change){.item = {.name = name}}
                            : (struct pending_change){.item = *known, .stored_size = item_size(known)};
    collection->changes[count] = change;
    return change;
}

/* A source that has missed data can contradict its count, so the count stops at 0. */
static void reduce_count(struct collection *collection, uint32_t removed) {
    collection->count -= removed < collection->count ? removed : collection->count;
}

/* Returns true if the element is new. */
static bool write_change(struct collection *collection, struct pending_change *change, enum change_state state,
                         struct view bytes) {
    bool is_new = !change_is_present(change);
    change->item.bytes = bytes;
    change->item.has_siblings = false;
    change->state = state;
    collection->count += is_new ? 1 : 0;
    collection->is_changed = true;
    return is_new;
}

bool collection_set(struct collection *collection, struct view name, struct view bytes) {
    return collection_set_expiring(collection, name, bytes, (struct wall_time){0});
}

bool collection_set_expiring(struct collection *hash, struct view name, struct view bytes,
                             struct wall_time expires_at) {
    struct pending_change *change = change_of(hash, name, NULL);
    change->item.expires_at = expires_at;
    return write_change(hash, change, CHANGE_SET, bytes);
}

void collection_set_keeping_ttl(struct collection *hash, struct view name, struct view bytes) {
    (void)write_change(hash, change_of(hash, name, NULL), CHANGE_SET, bytes);
}

bool collection_set_score(struct collection *set, struct view name, struct view bytes, enum merge_rule rule) {
    struct pending_change *change = change_of(set, name, NULL);
    change->rule = rule;
    return write_change(set, change, CHANGE_SET, bytes);
}

void collection_expire(struct collection *hash, const struct item *field, struct wall_time at, enum merge_rule rule) {
    struct pending_change *change = change_of(hash, field->name, field);
    change->rule = rule;
    change->item.expires_at = at;
    change->state = change->state == CHANGE_NONE ? CHANGE_TTL : change->state;
    hash->is_changed = true;
}

void collection_set_following(struct collection *collection, struct view name, struct view bytes,
                              const struct context *follows) {
    struct pending_change *change = change_of(collection, name, NULL);
    (void)write_change(collection, change, CHANGE_SET, bytes);
    change->follows = follows;
    change->item.expires_at = (struct wall_time){0};
}

void collection_add(struct collection *collection, struct view name, struct fixed addend, struct view bytes) {
    struct pending_change *change = change_of(collection, name, NULL);
    struct fixed sum;
    /* After the command has set or removed the element, an increment only changes the value to set. */
    bool is_increment =
        change->state != CHANGE_SET && change->state != CHANGE_REMOVED && fixed_add(change->addend, addend, &sum);
    if (is_increment) {
        change->addend = sum;
    }
    (void)write_change(collection, change, is_increment ? CHANGE_INCREMENTED : CHANGE_SET, bytes);
}

void collection_remove(struct collection *collection, const struct item *item) {
    struct pending_change *change = change_of(collection, item->name, item);
    reduce_count(collection, change_is_present(change) ? 1 : 0);
    change->state = CHANGE_REMOVED;
    collection->is_changed = true;
}

uint32_t collection_remove_names(struct collection *collection, const struct view *names, size_t count) {
    uint32_t removed = 0;
    for (size_t i = 0; i < count; i++) {
        const struct item *item = collection_find(collection, names[i]);
        if (item != NULL) {
            collection_remove(collection, item);
            removed++;
        }
    }
    return removed;
}

void collection_clear(struct collection *collection) {
    ENSURE(collection->source->removes_ranges && !collection->is_changed);
    collection->replaces_all = true;
    collection->count = 0;
    collection->is_changed = true;
}

static void remove_as_ranges(struct collection *collection, const struct span *spans, size_t count) {
    collection->ranges = ARENA_ARRAY(collection->arena, struct name_range, count);
    for (const struct span *span = spans; span < spans + count; span++) {
        struct name_range *range = &collection->ranges[collection->range_count];
        if (span_count(*span) == 0) {
            continue;
        }
        if (read_stored_name(collection->source, span->from, &range->first) &&
            read_stored_name(collection->source, span->to - 1, &range->last)) {
            collection->range_count++;
        }
        reduce_count(collection, span_count(*span));
        collection->is_changed = true;
    }
}

void collection_remove_spans(struct collection *collection, const struct span *spans, size_t count) {
    struct collection_cursor *cursors = ARENA_ARRAY(collection->arena, struct collection_cursor, count);
    for (size_t i = 0; i < count; i++) {
        cursors[i] = collection_cursor(collection, ORDER_BY_NAME, spans[i], FORWARDS);
    }
    if (collection->source->removes_ranges) {
        remove_as_ranges(collection, spans, count);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        for (const struct item *item; (item = collection_next(&cursors[i])) != NULL;) {
            collection_remove(collection, item);
        }
    }
}

/* ---- the result ---- */

static struct element_change element_change_of(const struct pending_change *change) {
    return (struct element_change){
        .name = change->item.name,
        .bytes = change->item.bytes,
        .addend = change->addend,
        .rule = change->rule,
        .follows = change->follows,
        .expires_at_ms = change->item.expires_at.ms,
        .verb = change->state == CHANGE_REMOVED ? ELEMENT_REMOVE
                : change->state == CHANGE_TTL   ? ELEMENT_EXPIRE
                : change->state == CHANGE_SET   ? ELEMENT_SET
                                                : ELEMENT_ADD,
    };
}

/* The changes get their dots in the order in which they are reported. Stored elements come first, in dot order, so that
 * fields that one command overwrites keep their order among each other. */
bool collection_changes(const struct collection *collection, struct element_write *ret_write) {
    uint32_t pending = collection->index.count;
    struct element_change *changes = ARENA_ARRAY(collection->arena, struct element_change, pending);
    struct item_list stored = {ARENA_ARRAY(collection->arena, const struct item *, pending), 0};
    uint32_t count = 0;
    for (uint32_t i = 0; i < pending; i++) {
        const struct pending_change *change = collection->changes[i];
        pace(collection->arena, PACE_COMPARISON);
        if (change->stored_size > 0) {
            stored.items[stored.count++] = &change->item;
        }
    }
    stored = item_list_sorted(stored, item_compare_dots, collection->arena);
    for (uint32_t i = 0; i < stored.count; i++) {
        changes[count++] = element_change_of((const struct pending_change *)item_list_at(stored, i, collection->arena));
    }
    for (uint32_t i = 0; i < pending; i++) {
        const struct pending_change *change = collection->changes[i];
        pace(collection->arena, PACE_COMPARISON);
        if (change->stored_size == 0 && change_is_present(change)) {
            changes[count++] = element_change_of(change);
        }
    }
    *ret_write = (struct element_write){
        .kind = collection->kind,
        .changes = changes,
        .count = count,
        .ranges = collection->ranges,
        .range_count = collection->range_count,
        .replaces_all = collection->replaces_all,
        .expires_at_ms = collection->expires_at_ms,
    };
    return count > 0 || collection->range_count > 0 || (collection->replaces_all && collection->source->count > 0);
}

int64_t collection_growth(const struct collection *collection) {
    int64_t bytes = 0;
    for (uint32_t i = 0; i < collection->index.count; i++) {
        const struct pending_change *change = collection->changes[i];
        pace(collection->arena, PACE_COMPARISON);
        size_t size = change->state == CHANGE_REMOVED ? 0 : item_size(&change->item);
        bytes += (int64_t)size - (int64_t)change->stored_size;
    }
    return bytes;
}

/* ---- scores ---- */

double score_read(struct view bytes) {
    double score = 0;
    if (bytes.size == sizeof(score)) {
        memcpy(&score, bytes.data, sizeof(score));
    }
    return score;
}

struct view score_bytes(double score, struct arena *arena) {
    static_assert(sizeof(score) == SCORE_BYTES && __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__,
                  "scores are stored as little-endian doubles");
    return arena_copy(arena, view_of(&score, sizeof(score)));
}
