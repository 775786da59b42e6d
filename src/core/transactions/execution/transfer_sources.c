#include "transactions/execution/transfer_sources.h"

#include "orset/keys.h"
#include "shared/shard_state.h"
#include "types/element_cost.h"
#include "wire/transactions/transfer_message.h"

/* A source that is read in full is limited like a reply that has this many bytes for each element besides its own. */
enum { WHOLE_ELEMENT_BYTES = 24, USUAL_ELEMENT_BYTES = 64 };

/* Half of a step is shared in proportion to the sizes, so that all sources advance through the names together. */
void transfer_sources_begin(struct shard *shard, struct transfer_sources *sources) {
    size_t count = sources->recipe.source_count;
    size_t half = shard->options.tree_step_bytes / 2;
    uint64_t total = 1;
    for (size_t i = 0; i < count; i++) {
        total += sources->items[i].count;
    }
    for (size_t i = 0; i < count; i++) {
        struct transfer_source *source = &sources->items[i];
        source->slice_cost = (uint32_t)(half * source->count / total + half / count + 1);
        source->is_read = source->kind == VALUE_TOMBSTONE;
    }
    if (sources->recipe.kind == RECIPE_ELEMENTS) {
        sources->kind = sources->recipe.element_kind;
        buffer_append_view(&sources->output, sources->recipe.elements);
    }
}

void transfer_sources_release(struct transfer_sources *sources) {
    for (size_t i = 0; i < sources->recipe.source_count; i++) {
        buffer_release(&sources->items[i].unused);
    }
    buffer_release(&sources->output);
    buffer_release(&sources->error);
}

/* A single element never does, whatever its size. */
static bool costs_more(const struct buffer *elements, size_t cost) {
    uint64_t count;
    return element_list_start(buffer_view(elements), cost, &count).size < buffer_size(elements);
}

static bool reads_in_full(const struct recipe *recipe) {
    return !recipe_works_on_slices(recipe) && !recipe_copies(recipe);
}

bool transfer_sources_want_slice(const struct shard *shard, const struct transfer_sources *sources, uint32_t place) {
    const struct transfer_source *source = &sources->items[place];
    return !source->is_read && (reads_in_full(&sources->recipe) || !costs_more(&source->unused, source->slice_cost)) &&
           !costs_more(&sources->output, shard->options.tree_step_bytes);
}

bool transfer_sources_take_slice(struct transfer_sources *sources, uint32_t place, struct view elements) {
    struct transfer_source *source = &sources->items[place];
    uint64_t count;
    if (!element_list_check(elements, source->kind, &count)) {
        return false;
    }
    buffer_append_view(&source->unused, elements);
    source->rank += count;
    source->is_read = count == 0;
    return true;
}

/* ---- running the command ---- */

static struct view position_of(struct view name, struct arena *arena) {
    return element_key(VALUE_MEMBER, name, arena);
}

/* The position up to which every source has been read. It is empty if a source has nothing to show yet. */
static struct view common_position(const struct transfer_sources *sources, struct arena *arena) {
    struct view least = ALL_KEYS.end;
    for (size_t i = 0; i < sources->recipe.source_count; i++) {
        const struct transfer_source *source = &sources->items[i];
        struct reader elements = reader_of(buffer_view(&source->unused));
        struct view last = {0};
        if (source->is_read) {
            continue;
        }
        if (reader_left(&elements) == 0 || reads_in_full(&sources->recipe)) {
            return (struct view){0};
        }
        for (struct listed_element element; element_list_next(&elements, &element);) {
            last = element.name;
        }
        last = position_of(last, arena);
        least = view_compare(last, least) < 0 ? last : least;
    }
    return least;
}

/* An object with the source's unused elements up to that position. It borrows the bytes that `ret_bytes` counts. */
static struct object object_until(const struct transfer_source *source, struct view position, struct shard *shard,
                                  size_t *ret_bytes) {
    struct reader elements = reader_of(buffer_view(&source->unused));
    struct object object = {.context = {.greatest = shard_time(shard)}};
    struct value *values = NULL;
    bool takes_all = view_equal(position, ALL_KEYS.end);
    *ret_bytes = 0;
    for (struct listed_element element; element_list_next(&elements, &element);) {
        if (!takes_all && view_compare(position_of(element.name, &shard->scratch), position) > 0) {
            break;
        }
        values = arena_grow(&shard->scratch, values, object.value_count, sizeof(*values));
        values[object.value_count] = (struct value){.dot = {1, object.value_count + UINT64_C(1)},
                                                    .time = object.context.greatest,
                                                    .type = source->kind,
                                                    .format = VALUE_FORMAT,
                                                    .bytes = element.value};
        object.value_count++;
        *ret_bytes = elements.position;
    }
    object.values = values;
    return object;
}

static void run_until(struct shard *shard, struct transfer_sources *sources, struct view position) {
    size_t count = sources->recipe.source_count;
    struct object *objects = ARENA_ARRAY(&shard->scratch, struct object, count);
    size_t *used = ARENA_ARRAY(&shard->scratch, size_t, count);
    for (size_t i = 0; i < count; i++) {
        objects[i] = object_until(&sources->items[i], position, shard, &used[i]);
    }
    struct type_call call = {.sources = objects,
                             .now = sources->now,
                             .rng = &shard->rng,
                             .arena = &shard->scratch,
                             .reply = &sources->error};
    enum value_type kind = recipe_run_command(&sources->recipe, &call, &sources->output);
    sources->kind = kind != VALUE_TOMBSTONE ? kind : sources->kind;
    if (!call.has_failed) {
        buffer_clear(&sources->error);
    }
    for (size_t i = 0; i < count; i++) {
        buffer_consume(&sources->items[i].unused, used[i]);
    }
}

static bool fits_in_full(const struct shard *shard, uint64_t count, size_t bytes) {
    const struct budget *budget = &shard->load.budget;
    return count * WHOLE_ELEMENT_BYTES + bytes <= budget->reply_bytes &&
           elements_fit(ELEMENTS_COMBINED, count, bytes, budget->command_bytes);
}

bool transfer_sources_seem_readable(const struct shard *shard, const struct recipe *recipe, uint64_t first_count) {
    return !reads_in_full(recipe) || fits_in_full(shard, first_count, first_count * USUAL_ELEMENT_BYTES);
}

bool transfer_sources_advance(struct shard *shard, struct transfer_sources *sources) {
    if (sources->is_finished) {
        return true;
    }
    if (sources->recipe.kind == RECIPE_ELEMENTS || recipe_copies(&sources->recipe)) {
        struct transfer_source *source = sources->recipe.kind != RECIPE_ELEMENTS ? &sources->items[0] : NULL;
        if (source != NULL) {
            sources->kind = source->kind;
            buffer_append_view(&sources->output, buffer_view(&source->unused));
            buffer_clear(&source->unused);
        }
        sources->is_finished = source == NULL || source->is_read;
        return true;
    }
    if (reads_in_full(&sources->recipe) &&
        !fits_in_full(shard, sources->items[0].count, buffer_size(&sources->items[0].unused))) {
        return false;
    }
    struct view position = common_position(sources, &shard->scratch);
    if (position.size > 0) {
        run_until(shard, sources, position);
        sources->is_finished = view_equal(position, ALL_KEYS.end);
    }
    return true;
}
