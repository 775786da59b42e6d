#include "types/recipe.h"

#include "types/fill.h"
#include "types/sorted_sets/sorted_set.h"
#include "types/streams/stream_groups.h"
#include "wire/transactions/script_message.h"
#include "wire/transactions/transfer_message.h"
#include "types/sort.h"

/* ---- encoding ---- */

void recipe_encode(struct buffer *buffer, const struct recipe *recipe) {
    write_u8(buffer, (uint8_t)recipe->kind);
    write_u8(buffer, (uint8_t)recipe->protocol);
    write_u8(buffer, (uint8_t)recipe->element_kind);
    write_varint(buffer, recipe->expires_at_ms);
    write_varint(buffer, recipe->backdated_to.value);
    view_list_write(buffer, recipe->sources, recipe->source_count);
    view_list_write(buffer, recipe->arguments, recipe->argument_count);
    write_bytes(buffer, recipe->elements);
}

struct recipe recipe_decode(struct view bytes, struct arena *arena) {
    struct reader reader = reader_of(bytes);
    struct recipe recipe = {.kind = (enum recipe_kind)read_u8(&reader)};
    recipe.protocol = read_u8(&reader);
    recipe.element_kind = (enum value_type)read_u8(&reader);
    recipe.expires_at_ms = read_varint(&reader);
    recipe.backdated_to.value = read_varint(&reader);
    recipe.sources = view_list_read(&reader, arena, &recipe.source_count);
    recipe.arguments = view_list_read(&reader, arena, &recipe.argument_count);
    recipe.elements = read_bytes(&reader, reader_left(&reader));
    ENSURE(reader_finished(&reader));
    return recipe;
}

/* ---- what commands read ---- */

/* Which source a command lists in full. It only looks up names in the others. */
enum listing { LISTS_ALL, LISTS_SMALLEST, LISTS_FIRST, LISTS_NONE };

static enum listing listing_of(const struct recipe *recipe, bool *ret_works_on_slices) {
    static const struct {
        const char *name;
        enum listing listing;
        bool works_on_slices;
    } commands[] = {
        {"sunionstore", LISTS_ALL, true},      {"zunionstore", LISTS_ALL, true},  {"sinterstore", LISTS_SMALLEST, true},
        {"zinterstore", LISTS_SMALLEST, true}, {"sdiffstore", LISTS_FIRST, true}, {"zdiffstore", LISTS_FIRST, true},
        {"sunion", LISTS_ALL, false},          {"zunion", LISTS_ALL, false},      {"sinter", LISTS_SMALLEST, false},
        {"zinter", LISTS_SMALLEST, false},     {"sdiff", LISTS_FIRST, false},     {"zdiff", LISTS_FIRST, false},
        {"sort", LISTS_FIRST, false},
    };
    *ret_works_on_slices = recipe->kind != RECIPE_COMMAND;
    for (size_t i = 0; recipe->kind == RECIPE_COMMAND && i < sizeof(commands) / sizeof(commands[0]); i++) {
        if (view_equal(recipe->arguments[0], view_of_string(commands[i].name))) {
            *ret_works_on_slices = commands[i].works_on_slices;
            return commands[i].listing;
        }
    }
    return recipe->kind == RECIPE_COMMAND ? LISTS_NONE : LISTS_ALL;
}

bool recipe_works_on_slices(const struct recipe *recipe) {
    bool works_on_slices;
    (void)listing_of(recipe, &works_on_slices);
    return works_on_slices;
}

static bool is_command(const struct recipe *recipe, struct view name) {
    return recipe->kind == RECIPE_COMMAND && view_equal(recipe->arguments[0], name);
}

bool recipe_copies(const struct recipe *recipe) {
    return recipe->kind == RECIPE_COPY || is_command(recipe, VIEW("zrangestore"));
}

void recipe_write_selection(const struct recipe *recipe, struct buffer *selection) {
    if (is_command(recipe, VIEW("zrangestore"))) {
        type_arguments_encode(selection, recipe->arguments, recipe->argument_count, recipe->protocol);
    }
}

struct span recipe_selected_span(struct view selection, struct element_source *source, struct arena *arena) {
    struct buffer errors = {0};
    struct type_call call = {.arena = arena, .reply = &errors};
    struct span span = {0};
    if (source->kind == VALUE_SCORE && type_arguments_decode(selection, (struct view){0}, arena, &call)) {
        span = zrangestore_span(&call, collection_open(source, (struct wall_time){0}, arena));
    }
    buffer_release(&errors);
    return span;
}

/* Returns 0 if the options are wrong. The command reports that when it runs. */
static uint64_t sort_result_count(const struct recipe *recipe, uint64_t source_count, struct arena *arena) {
    enum { FIRST_OPTION = 3 };
    struct buffer errors = {0};
    struct type_call call = {
        .arguments = recipe->arguments, .count = recipe->argument_count, .arena = arena, .reply = &errors};
    struct sorting sorting;
    bool is_valid = sorting_read(&call, FIRST_OPTION, true, &sorting);
    buffer_release(&errors);
    return is_valid ? span_count(sorting_span(&sorting, (uint32_t)source_count)) : 0;
}

struct recipe_size recipe_least_size(const struct recipe *recipe, const uint64_t *counts, struct arena *arena) {
    bool works_on_slices;
    enum listing listing = listing_of(recipe, &works_on_slices);
    struct recipe_size size = {0};
    for (size_t i = 0; i < recipe->source_count && listing != LISTS_NONE; i++) {
        if (listing == LISTS_ALL) {
            size.reads += counts[i];
            size.results = counts[i] > size.results ? counts[i] : size.results;
        } else if (i == 0 || (listing == LISTS_SMALLEST && counts[i] < size.reads)) {
            size.reads = counts[i];
        }
    }
    if (is_command(recipe, VIEW("sort"))) {
        size.results = sort_result_count(recipe, size.reads, arena);
    }
    return size;
}

/* ---- results ---- */

void recipe_list_elements(const struct collection *collection, struct buffer *elements) {
    struct item_list list = collection_list(collection);
    for (uint32_t i = 0; i < list.count; i++) {
        const struct item *item = item_list_at(list, i, collection->arena);
        element_list_add_expiring(elements, item->name, element_bytes_for_copy(collection->source, item),
                                  item->expires_at);
    }
}

enum value_type recipe_run_command(const struct recipe *recipe, struct type_call *call, struct buffer *elements) {
    static const struct object nothing;
    struct element_write write;
    call->arguments = recipe->arguments;
    call->count = recipe->argument_count;
    call->protocol = recipe->protocol;
    call->source_count = recipe->source_count;
    call->object = &nothing;
    if (!type_run(call, type_command_find(recipe->arguments[0]), &write)) {
        return VALUE_TOMBSTONE;
    }
    for (uint32_t i = 0; i < write.count; i++) {
        element_list_add(elements, write.changes[i].name, write.changes[i].bytes);
        pace(call->arena, PACE_ELEMENT);
    }
    return write.kind;
}

struct element_write recipe_changes(enum value_type kind, struct view elements, struct arena *arena) {
    struct element_write write = {.kind = kind};
    struct reader reader = reader_of(elements);
    for (struct listed_element element; element_list_next(&reader, &element);) {
        write.changes = arena_grow(arena, write.changes, write.count, sizeof(*write.changes));
        write.changes[write.count++] = (struct element_change){
            .name = element.name, .bytes = element.bytes, .verb = ELEMENT_SET, .expires_at_ms = element.expires_at.ms};
    }
    return write;
}

struct operation recipe_write(struct view key, enum value_type kind, struct view elements, uint64_t expires_at_ms,
                              struct buffer *value, struct arena *arena) {
    const struct element_write write = recipe_changes(kind, elements, arena);
    if (write.count == 0) {
        const uint32_t deletes = OPERATION_PLAIN | OPERATION_TOMBSTONE | OPERATION_IF_PRESENT;
        return (struct operation){.kind = OPERATION_PUT, .flags = deletes, .key = key};
    }
    type_fill_encode(value, &write, expires_at_ms, false);
    return (struct operation){.kind = OPERATION_UPDATE, .key = key, .value = buffer_view(value)};
}
