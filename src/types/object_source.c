/* The element source for a collection that is stored in one object. Opening it decodes every element into an array in
 * dot order, which is its storage order. The array is sorted by name or score at most once, when a command needs it. */
#include "base/hashing/hash.h"
#include "types/collection.h"

struct object_source {
    struct element_source source;
    struct object object;
    struct item *items;
    struct name_index index;    /* of `items` */
    const struct item **sorted; /* NULL until it is needed */
    size_t bytes;
    struct arena *arena;
};

static struct object_source *object_source_of(struct element_source *source) {
    return (struct object_source *)source;
}

/* ---- from values to elements ---- */

/* The live values of one element. */
struct group {
    const struct value *base; /* the value that is shown, before increments */
    struct element_sum sum;
    bool has_increments;
};

static bool replaces_base(const struct value *value, const struct value *base) {
    if (value->type == VALUE_ENTRY && element_name(value).size == 0) {
        return view_compare(element_bytes(value), element_bytes(base)) > 0;
    }
    return value->time.value != base->time.value ? value->time.value > base->time.value
                                                 : dot_compare(value->dot, base->dot) > 0;
}

static void group_add(struct group *group, const struct object *object, const struct value *value) {
    if (value_is_counter(value)) {
        group->has_increments = true;
        element_sum_take(&group->sum, object, value);
    } else if (group->base == NULL || replaces_base(value, group->base)) {
        group->base = value;
    }
}

/* The base plus the increments. A base that is not a number hides the increments. */
static struct view field_bytes(const struct group *group, struct arena *arena) {
    struct view base = group->base == NULL ? (struct view){0} : element_bytes(group->base);
    struct fixed number = {0};
    if (!group->has_increments || (group->base != NULL && !fixed_read(base, &number))) {
        return base;
    }
    uint8_t *text = arena_take(arena, FIXED_TEXT_BYTES_MOST);
    return view_of(text, (size_t)(fixed_store(text, element_sum_on(&group->sum, number)) - text));
}

static struct view scored_bytes(const struct group *group, struct item *item, struct arena *arena) {
    struct view base = group->base == NULL ? (struct view){0} : element_bytes(group->base);
    item->set_score = score_read(base);
    if (!group->has_increments) {
        return base;
    }
    item->added_score = element_sum_on(&group->sum, (struct fixed){0});
    return score_bytes(score_sum(item->set_score, item->added_score), arena);
}

static uint32_t count_values(const struct object *object, enum value_type kind) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < object->value_count; i++) {
        count += value_kind(&object->values[i]) == kind ? 1 : 0;
    }
    return count;
}

/* An object's values are sorted by dot, so an element's first value has its least dot. */
static void decode_elements(struct object_source *self, struct wall_time now) {
    const struct object *object = &self->object;
    enum value_type kind = self->source.kind;
    uint32_t value_count = count_values(object, kind);
    pace(self->arena, (size_t)PACE_COMPARISON * value_count);
    struct group *groups = ARENA_ARRAY(self->arena, struct group, value_count);
    struct expiry expiry = object_hour(object);
    self->items = ARENA_ARRAY(self->arena, struct item, value_count);
    self->index = name_index_new(value_count, object->context.greatest.value, self->arena);
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        if (value_kind(value) != kind || !value_is_live_in(value, expiry, now)) {
            continue;
        }
        struct view name = element_name(value);
        uint32_t place = name_index_add(&self->index, name);
        struct item *item = &self->items[place];
        if (place == self->source.count) {
            groups[place] = (struct group){0};
            *item = (struct item){.name = name, .dot = value->dot};
            self->source.count++;
        }
        item->time = value->time.value > item->time.value ? value->time : item->time;
        group_add(&groups[place], object, value);
        pace(self->arena, PACE_ELEMENT);
    }
    for (uint32_t i = 0; i < self->source.count; i++) {
        struct item *item = &self->items[i];
        item->bytes =
            kind == VALUE_SCORE ? scored_bytes(&groups[i], item, self->arena) : field_bytes(&groups[i], self->arena);
        self->bytes += item_size(item);
        pace(self->arena, PACE_COMPARISON);
    }
}

/* ---- orders ---- */

static item_comparison *comparison_of(enum element_order order) {
    return order == ORDER_BY_SCORE ? item_compare_scores : item_compare_names;
}

static bool is_before(const struct item *item, enum element_order order, const struct element_bound *bound) {
    if (order == ORDER_BY_SCORE && score_read(item->bytes) != bound->score) {
        return score_read(item->bytes) < bound->score;
    }
    if (bound->side == BOUND_BEFORE_SCORE || bound->side == BOUND_AFTER_SCORE) {
        return bound->side == BOUND_AFTER_SCORE;
    }
    int names = view_compare(item->name, bound->name);
    return bound->side == BOUND_AFTER_NAME ? names <= 0 : names < 0;
}

/* Each kind has only one order besides its storage order, so one sorted array is enough. */
static const struct item **sorted_items(struct object_source *self, enum element_order order) {
    if (self->sorted == NULL) {
        struct item_list list = {ARENA_ARRAY(self->arena, const struct item *, self->source.count), self->source.count};
        for (uint32_t i = 0; i < list.count; i++) {
            list.items[i] = &self->items[i];
        }
        self->sorted = item_list_sorted(list, comparison_of(order), self->arena).items;
    }
    return self->sorted;
}

/* ---- the source's functions ---- */

static bool object_source_find(struct element_source *source, struct view name, struct item *ret_item) {
    const struct object_source *self = object_source_of(source);
    uint32_t place = source->count == 0 ? 0 : name_index_find(&self->index, name);
    if (place == source->count) {
        return false;
    }
    *ret_item = self->items[place];
    return true;
}

static uint32_t object_source_rank(struct element_source *source, enum element_order order,
                                   struct element_bound bound) {
    struct object_source *self = object_source_of(source);
    uint32_t low = 0;
    const struct item **sorted = sorted_items(self, order);
    for (uint32_t high = source->count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (is_before(sorted[middle], order, &bound)) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static uint32_t object_source_read(struct element_source *source, enum element_order order, struct span span,
                                   enum direction direction, struct item *items) {
    struct object_source *self = object_source_of(source);
    uint32_t count = span_count(span);
    const struct item **sorted = order == ORDER_OF_STORAGE ? NULL : sorted_items(self, order);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t rank = direction == FORWARDS ? span.from + i : span.to - 1 - i;
        items[i] = sorted == NULL ? self->items[rank] : *sorted[rank];
        pace(self->arena, PACE_COMPARISON);
    }
    return count;
}

/* One batch has all elements, as with a small collection in Redis. */
static struct scan_step object_source_scan(struct element_source *source, uint64_t cursor, uint64_t wanted) {
    (void)cursor;
    (void)wanted;
    return (struct scan_step){.span = {0, source->count}};
}

static struct context_check object_source_check_context(struct element_source *source, struct view name,
                                                        const struct context *context) {
    const struct object *object = &object_source_of(source)->object;
    struct context_check check = {0};
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        bool is_kept = value->type == VALUE_FIELD && !context_contains(context, value->dot);
        check.siblings_kept += is_kept && view_equal(element_name(value), name) ? 1 : 0;
    }
    return check;
}

static const struct element_source_functions object_functions = {
    .find = object_source_find,
    .rank = object_source_rank,
    .read = object_source_read,
    .scan = object_source_scan,
    .check_context = object_source_check_context,
};

struct element_source *element_source_of_items(enum value_type kind, struct item *items, uint32_t count,
                                               struct arena *arena) {
    struct object_source *self = ARENA_ARRAY(arena, struct object_source, 1);
    uint64_t seed = 0; /* it depends on all names, so that no client can choose names that collide */
    for (uint32_t i = 0; i < count; i++) {
        seed = hash64(items[i].name, seed);
    }
    *self = (struct object_source){.source = {.functions = &object_functions, .kind = kind, .count = count},
                                   .items = items,
                                   .index = name_index_new(count, seed, arena),
                                   .arena = arena};
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t place = name_index_add(&self->index, items[i].name);
        ENSURE(place == i);
        pace(arena, PACE_ELEMENT);
    }
    return &self->source;
}

/* ---- collections ---- */

struct collection *collection_of(const struct object *object, enum value_type kind, struct wall_time now,
                                 struct arena *arena) {
    struct object_source *self = ARENA_ARRAY(arena, struct object_source, 1);
    *self = (struct object_source){
        .source = {.functions = &object_functions, .kind = kind},
        .object = *object,
        .arena = arena,
    };
    if (object->value_count > 0) {
        decode_elements(self, now);
    }
    return collection_open(&self->source, now, arena);
}

struct collection *collection_new(enum value_type kind, struct wall_time now, struct arena *arena) {
    const struct object nothing = object_empty();
    return collection_of(&nothing, kind, now, arena);
}

size_t collection_bytes(const struct collection *collection) {
    ENSURE(collection->source->functions == &object_functions);
    return (size_t)((int64_t)object_source_of(collection->source)->bytes + collection_growth(collection));
}

/* ---- siblings ---- */

struct siblings siblings_of_field(const struct object *object, struct view name, struct wall_time now,
                                  struct arena *arena) {
    struct value *all = ARENA_ARRAY(arena, struct value, object->value_count);
    struct siblings siblings = {.values = ARENA_ARRAY(arena, struct view, (size_t)object->value_count + 1)};
    struct expiry expiry = object_hour(object);
    struct group group = {0};
    uint32_t count = 0;
    for (uint32_t i = 0; i < object->value_count; i++) {
        struct value value = value_in_time(&object->values[i], expiry);
        if (value_kind(&value) != VALUE_FIELD || !view_equal(element_name(&value), name)) {
            continue;
        }
        all[count++] = value;
        if (value_is_counter(&value) && value_is_live(&value, now)) {
            group_add(&group, object, &value);
        }
    }
    /* The increments are added to each sibling that is a number. If none is, they are a sibling of their own. */
    bool needs_own_sibling = group.has_increments;
    for (uint32_t i = 0; i < count; i++) {
        struct fixed number;
        if (!value_is_counter(&all[i]) && value_is_live(&all[i], now)) {
            group.base = &all[i];
            needs_own_sibling = needs_own_sibling && !fixed_read(element_bytes(&all[i]), &number);
            siblings.values[siblings.count++] = field_bytes(&group, arena);
        }
    }
    if (needs_own_sibling) {
        group.base = NULL;
        siblings.values[siblings.count++] = field_bytes(&group, arena);
    }
    siblings.context = element_context(all, count, arena);
    return siblings;
}
