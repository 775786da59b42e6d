#include "transactions/execution/recipes.h"

#include "apply/apply_collection.h"
#include "apply/operation_events.h"
#include "shared/shard_state.h"
#include "transactions/execution/temporaries.h"
#include "transactions/execution/transfer.h"
#include "transactions/execution/transfer_sources.h"
#include "types/bounded_source.h"
#include "types/element_cost.h"
#include "types/recipe.h"
#include "wire/limit_errors.h"
#include "wire/operations/restore_message.h"
#include "wire/transactions/transfer_message.h"

struct recipe_budget {
    size_t cost_max; /* of listed_element_cost(), for the elements that it reads, and again for those that it writes */
    size_t written_max;    /* elements */
    bool may_be_temporary; /* then it can have more */
};

enum recipe_end {
    RECIPE_REPLIES, /* it has nothing to store: the command only reads, or has failed */
    RECIPE_WRITES,
    RECIPE_TOO_LARGE,
    RECIPE_MISSES_NODES, /* `failed` is set in the trees of some sources */
};

/* The bytes live in the environment's arena. */
struct recipe_result {
    struct view reply;
    enum reason reason;             /* if the reply is an error */
    struct operation write;         /* WRITES: replaces the operation's key */
    struct stored_result temporary; /* unless its count is 0, `write` has only its first element */
};

struct following {
    const struct recipe *recipe;
    const struct execution *execution;
    const struct execution_key *const *sources;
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
        const struct draft *copy = &following->sources[i]->copy;
        struct type_call opened = {.object = &copy->object};
        struct apply_env source_env = *env;
        source_env.trees = copy->trees;
        source_env.elements = temporary_source(following->sources[i]);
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
        has_all = (view == NULL || part_is_complete(view, following->sources[i]->copy.trees)) && has_all;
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
    bool lists_too_much =
        size.reads > budget.cost_max / ELEMENT_COST_BYTES ||
        (operation->kind == OPERATION_STORE && !budget.may_be_temporary && size.results > budget.written_max);
    if (lists_too_much) {
        hide_elements(following);
    }
    enum value_type kind = make_elements(following);
    if (!has_all_nodes(following)) {
        return RECIPE_MISSES_NODES;
    }
    bool is_invalid = lists_too_much && following->call.has_failed;
    struct stored_result stored = {.kind = kind, .elements = buffer_view(&following->elements)};
    const bool fits = element_list_start(stored.elements, budget.cost_max, &stored.count).size == stored.elements.size;
    const bool is_temporary = budget.may_be_temporary && temporary_suits(following->execution, &stored);
    if ((read_budget_is_exceeded(&following->reads) && !is_invalid) || !fits ||
        (stored.count > budget.written_max && !is_temporary)) {
        return RECIPE_TOO_LARGE;
    }
    ret_result->reply = paced_copy(env->arena, buffer_view(&following->reply));
    ret_result->reason = following->call.reason;
    if (operation->kind == OPERATION_COMBINE || following->call.has_failed) {
        return RECIPE_REPLIES;
    }
    if (is_temporary) {
        ret_result->temporary = stored;
        ret_result->temporary.elements = paced_copy(env->arena, stored.elements);
        stored.elements = element_list_start(stored.elements, 0, &stored.count);
    }
    struct buffer value = {0};
    ret_result->write =
        recipe_write(operation->key, kind, stored.elements, following->recipe->expires_at_ms, &value, env->arena);
    operation_backdate(&ret_result->write, following->recipe->backdated_to);
    ret_result->write.event = operation->event;
    ret_result->write.value = arena_copy(env->arena, ret_result->write.value);
    buffer_release(&value);
    return RECIPE_WRITES;
}

/* `sources` has one key for each source of the recipe. The environment's own trees are not used. */
static enum recipe_end recipes_follow(struct execution *execution, const struct operation *operation,
                                      const struct recipe *recipe, const struct execution_key *const *sources,
                                      const struct apply_env *env, struct recipe_budget budget,
                                      struct recipe_result *ret_result) {
    struct following following = {
        .recipe = recipe,
        .execution = execution,
        .sources = sources,
        .reads = {.cost_max = budget.cost_max},
        .call = {.now = env->now, .rng = env->rng, .arena = env->arena, .reply_bytes_max = env->reply_bytes_max},
    };
    following.call.reply = &following.reply;
    workspace_begin_pacing(&execution->workspace, execution->run.job.pacer);
    enum recipe_end end = follow(&following, operation, env, budget, ret_result);
    workspace_end_pacing(&execution->workspace);
    buffer_release(&following.reply);
    buffer_release(&following.elements);
    return end;
}

/* ---- within a run ---- */

#define TOO_FEW_TO_TRANSFER                                                                                            \
    "NOREPLICAS too few of the destination's own replicas are reachable to write a large collection; nothing was done"

static struct result replied(struct view reply) {
    return (struct result){.outcome = OUTCOME_DONE, .object = reply};
}

static struct recipe_budget one_step_budget(const struct shard *shard) {
    const struct budget *budget = &shard->load.budget;
    size_t affordable = budget->command_bytes / element_cost(ELEMENTS_WRITTEN, 1, 0);
    size_t cost_max = budget->command_bytes / element_cost(ELEMENTS_COMBINED, 1, 0) * ELEMENT_COST_BYTES;
    return (struct recipe_budget){
        .cost_max = LIMIT_RESTORED_BYTES + (cost_max < budget->reply_bytes ? cost_max : budget->reply_bytes),
        .written_max = affordable < RECIPE_ONE_STEP_ELEMENTS_MAX ? affordable : RECIPE_ONE_STEP_ELEMENTS_MAX,
    };
}

/* The run goes on as if the key had been written. The transaction writes it afterwards, with a transfer. */
static struct result leave_to_transfer(struct execution *execution, const struct operation *operation,
                                       const struct recipe *recipe) {
    struct operation *transfer = &execution->run.transfer;
    if (execution->run.steps == STEPS_ELSEWHERE) {
        (void)execution_refuse(execution, REASON_NEEDS_STEPS, VIEW(LIMIT_ERROR_NEEDS_STEPS));
    } else if (recipe->source_count > LIMIT_TRANSACTION_KEYS) {
        (void)execution_refuse(execution, REASON_LIMIT, VIEW(LIMIT_ERROR_TRANSFER_KEYS));
    } else {
        *transfer = *operation;
        transfer->key = arena_copy(&execution->memory, operation->key);
        transfer->value = arena_copy(&execution->memory, operation->value);
        const struct key_events events =
            operation_events(&execution_find_key(execution, operation->key)->copy.object, operation, OUTCOME_DONE,
                             &(struct effect){.kind = EFFECT_COLLECTION}, execution->run.job.wall);
        run_events_add(&execution->events, operation->event, &events, operation->key);
    }
    return replied(VIEW(":1\r\n"));
}

/* NULL if the run has ended. */
static const struct execution_key **lock_sources(struct execution *execution, const struct recipe *recipe,
                                                 bool is_read) {
    const struct execution_key **sources =
        ARENA_ARRAY(workspace_arena(&execution->workspace), const struct execution_key *, recipe->source_count);
    if (!execution_find_keys(execution, recipe->sources, recipe->source_count)) {
        (void)execution_wait(execution);
    }
    for (size_t i = 0; i < recipe->source_count && execution_goes_on(execution); i++) {
        struct execution_key *source = execution_lock_key(execution, recipe->sources[i]);
        if (source != NULL) {
            source->access |= is_read ? ACCESS_READ : 0;
            sources[i] = source;
        }
        if (source != NULL && (execution->events.flags & NOTIFY_KEY_MISS) != 0 &&
            !object_has_live(&source->copy.object, execution->run.job.wall)) {
            run_events_add(&execution->events, KEY_EVENT_NONE, &(struct key_events){1, {KEY_EVENT_KEYMISS}},
                           source->key);
        }
    }
    return execution_goes_on(execution) ? sources : NULL;
}

static bool fetch_nodes_of_sources(struct execution *execution, const struct recipe *recipe, uint32_t attempts) {
    const struct execution_job *job = &execution->run.job;
    for (size_t i = 0; i < recipe->source_count; i++) {
        struct execution_key *source = execution_find_key(execution, recipe->sources[i]);
        if (source->copy.trees->failed != NULL) {
            job->host->want_nodes(job->self, source, attempts);
        }
    }
    return execution_wait(execution);
}

static struct result write_result_of_recipe(struct execution *execution, struct execution_key *key,
                                            const struct recipe_result *result) {
    const bool replaces_temporary = key->temporary != NULL;
    temporary_drop(execution, key);
    struct result written = execution_apply_to_key(execution, &result->write);
    bool has_failed = written.outcome == OUTCOME_REFUSED ||
                      (operation_is(&result->write, TRAIT_COMMAND) && view_starts_with(written.object, VIEW("-")));
    if (has_failed && replaces_temporary) {
        (void)execution_refuse(execution, REASON_LIMIT, VIEW(LIMIT_ERROR_ONE_STEP));
    } else if (!has_failed && result->temporary.count > 0) {
        temporary_keep(execution, key, &result->temporary);
    }
    return has_failed ? written : replied(result->reply);
}

/* A run that cannot be suspended has only small sources. */
static bool may_be_temporary(const struct execution *execution, const struct recipe *recipe) {
    const struct execution_job *job = &execution->run.job;
    return recipe->kind == RECIPE_COMMAND && job->pacer != NULL && job->message->kind != SCRIPT_COMMAND;
}

static struct result refuse_as_too_large(struct execution *execution, bool is_alone) {
    (void)(is_alone ? execution_refuse(execution, REASON_NONE, VIEW(TOO_FEW_TO_TRANSFER))
                    : execution_refuse(execution, REASON_LIMIT, VIEW(LIMIT_ERROR_ONE_STEP)));
    return execution_abandoned();
}

struct result execution_run_recipe(struct execution *execution, const struct operation *operation) {
    struct shard *shard = execution->shard;
    const struct recipe recipe = recipe_decode(operation->value, workspace_arena(&execution->workspace));
    struct execution_key *key = execution_lock_key(execution, operation->key);
    const struct execution_key **sources = lock_sources(execution, &recipe, operation->kind == OPERATION_COMBINE);
    if (key == NULL || sources == NULL) {
        return execution_abandoned();
    }
    if ((operation->flags & OPERATION_IF_ABSENT) != 0 && object_has_live(&key->copy.object, execution->run.job.wall)) {
        return replied(VIEW(":0\r\n"));
    }
    if (execution->run.job.pacer == NULL && recipe.source_count > 0 &&
        core_is_long(shard, part_count(sources[0]->copy.object.collection))) {
        (void)execution_interrupt(execution);
        return execution_abandoned();
    }
    bool is_alone = execution->run.steps != STEPS_NEVER && operation->kind == OPERATION_STORE;
    if (is_alone && execution->run.job.has_transferred) {
        return leave_to_transfer(execution, operation, &recipe);
    }
    bool is_readable = recipe.source_count == 0 ||
                       transfer_sources_seem_readable(shard, &recipe, part_count(sources[0]->copy.object.collection));
    bool may_transfer = is_alone && transfer_is_possible(shard, operation->key);
    const struct recipe_budget small = {.cost_max = 2 * shard->options.tree_step_bytes,
                                        .written_max = RECIPE_ONE_STEP_ELEMENTS_MAX};
    struct recipe_budget budget = may_transfer && is_readable ? small : one_step_budget(shard);
    budget.may_be_temporary = !is_alone && may_be_temporary(execution, &recipe);
    const struct apply_env env = execution_env(execution, key, &execution->run.rng);
    struct recipe_result result = {0};
    enum recipe_end end = recipes_follow(execution, operation, &recipe, sources, &env, budget, &result);
    for (uint32_t attempts = 0; end == RECIPE_MISSES_NODES; attempts++) {
        if (!fetch_nodes_of_sources(execution, &recipe, attempts)) {
            return execution_abandoned();
        }
        end = recipes_follow(execution, operation, &recipe, sources, &env, budget, &result);
    }
    if (end != RECIPE_TOO_LARGE) {
        result.temporary.is_too_large = result.temporary.count > budget.written_max;
        return end == RECIPE_WRITES
                   ? write_result_of_recipe(execution, key, &result)
                   : (struct result){.outcome = OUTCOME_DONE, .reason = result.reason, .object = result.reply};
    }
    if (may_transfer) {
        return leave_to_transfer(execution, operation, &recipe);
    }
    return refuse_as_too_large(execution, is_alone);
}
