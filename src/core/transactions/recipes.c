#include "transactions/recipes.h"

#include "coordinator/apply_collection.h"
#include "types/bounded_source.h"
#include "wire/restore_message.h"
#include "wire/transfer_message.h"

struct following {
    const struct recipe *recipe;
    const struct draft *const *copies;
    struct orset **views;
    struct read_budget reads;
    struct type_call call;
    struct buffer reply;
    struct buffer elements;
};

static struct recipe_size open_sources(struct following *following, const struct apply_env *env) {
    size_t count = following->recipe->source_count;
    struct object *objects = ARENA_ARRAY(env->arena, struct object, count);
    struct element_source **stored = ARENA_ARRAY(env->arena, struct element_source *, count);
    uint64_t *counts = ARENA_ARRAY(env->arena, uint64_t, count);
    following->views = ARENA_ARRAY(env->arena, struct orset *, count);
    for (size_t i = 0; i < count; i++) {
        const struct draft *copy = following->copies[i];
        struct type_call opened = {.object = &copy->object};
        struct apply_env source_env = *env;
        source_env.trees = copy->trees;
        (void)collection_open_call(&copy->object, &source_env, &opened, &following->views[i]);
        objects[i] = *opened.object;
        stored[i] = opened.stored != NULL ? bounded_source_of(opened.stored, &following->reads, env->arena) : NULL;
        counts[i] = opened.stored != NULL ? opened.stored->count : 0;
    }
    following->call.sources = objects;
    following->call.stored_sources = stored;
    return recipe_least_size(following->recipe, counts, env->arena);
}

static bool has_all_nodes(const struct following *following) {
    bool has_all = true;
    for (size_t i = 0; i < following->recipe->source_count; i++) {
        const struct orset *view = following->views[i];
        has_all = (view == NULL || part_is_complete(view, following->copies[i]->trees)) && has_all;
    }
    return has_all;
}

/* Writes the reply and the new elements, and returns their kind. */
static enum value_type make_elements(struct following *following) {
    struct type_call *call = &following->call;
    if (following->recipe->kind == RECIPE_COMMAND) {
        return recipe_run_command(following->recipe, call, &following->elements);
    }
    resp_write_integer(call->reply, 1);
    if (following->recipe->kind == RECIPE_ELEMENTS) {
        buffer_append_view(&following->elements, following->recipe->elements);
        return following->recipe->element_kind;
    }
    enum value_type kind = type_source_kind(call, 0);
    if (kind >= VALUE_FIELD) {
        recipe_list_elements(type_open_source(call, 0, kind), &following->elements);
    }
    return kind;
}

static bool fits(struct view elements, struct recipe_budget budget) {
    uint64_t count;
    return element_list_start(elements, budget.cost_max, &count).size == elements.size && count <= budget.written_max;
}

/* A command that would list too much is still run, on sources that seem to have one element and return none, so that it
 * reports wrong arguments and types. */
static void hide_elements(struct following *following) {
    following->reads.cost = following->reads.cost_max + 1;
    for (size_t i = 0; i < following->recipe->source_count; i++) {
        struct element_source *source = following->call.stored_sources[i];
        if (source != NULL && source->count > 0) {
            source->count = 1;
        }
    }
}

static enum recipe_end follow(struct following *following, const struct operation *operation,
                              const struct apply_env *env, struct recipe_budget budget,
                              struct recipe_result *ret_result) {
    struct recipe_size size = open_sources(following, env);
    bool lists_too_much = size.reads > budget.cost_max / ELEMENT_COST_BYTES ||
                          (operation->kind == OPERATION_PUT && size.results > budget.written_max);
    if (lists_too_much) {
        hide_elements(following);
    }
    enum value_type kind = make_elements(following);
    if (!has_all_nodes(following)) {
        return RECIPE_MISSES_NODES;
    }
    bool is_invalid = lists_too_much && following->call.has_failed;
    if ((read_budget_is_exceeded(&following->reads) && !is_invalid) ||
        !fits(buffer_view(&following->elements), budget)) {
        return RECIPE_TOO_LARGE;
    }
    ret_result->reply = arena_copy(env->arena, buffer_view(&following->reply));
    ret_result->reason = following->call.reason;
    if (operation->kind == OPERATION_READ || following->call.has_failed) {
        return RECIPE_REPLIES;
    }
    struct buffer value = {0};
    ret_result->write = recipe_write(operation->key, kind, buffer_view(&following->elements),
                                     following->recipe->expires_at_ms, &value, env->arena);
    operation_backdate(&ret_result->write, following->recipe->backdated_to);
    ret_result->write.event = operation->event;
    ret_result->write.value = arena_copy(env->arena, ret_result->write.value);
    buffer_release(&value);
    return RECIPE_WRITES;
}

enum recipe_end recipes_follow(const struct operation *operation, const struct recipe *recipe,
                               const struct draft *const *sources, const struct apply_env *env,
                               struct recipe_budget budget, struct recipe_result *ret_result) {
    struct following following = {
        .recipe = recipe,
        .copies = sources,
        .reads = {.cost_max = budget.cost_max},
        .call = {.now = env->now, .rng = env->rng, .arena = env->arena, .reply_bytes_max = env->reply_bytes_max},
    };
    following.call.reply = &following.reply;
    enum recipe_end end = follow(&following, operation, env, budget, ret_result);
    buffer_release(&following.reply);
    buffer_release(&following.elements);
    return end;
}
