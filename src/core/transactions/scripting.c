#include "transactions/scripting.h"

#include "coordinator/no_ops.h"
#include "coordinator/operation_events.h"
#include "front/front.h"
#include "front/notifications.h"
#include "links/lane.h"
#include "queries/publish.h"
#include "replica/collections.h"
#include "replica/due.h"
#include "script/script.h"
#include "shared/shard_state.h"
#include "transactions/function_lookup.h"
#include "transactions/recipes.h"
#include "transactions/runners.h"
#include "transactions/transfer.h"
#include "transactions/transfer_sources.h"
#include "types/element_cost.h"
#include "version/object_codec.h"
#include "orset/print.h"
#include "replica/key_version.h"
#include "wire/group_message.h"
#include "wire/limit_errors.h"
#include "wire/resp_writer.h"
#include "wire/script_message.h"
#include "wire/transfer_message.h"

enum { KEPT_BUFFER_BYTES = 64 * 1024 };

/* ---- ending early ---- */

static bool goes_on(const struct scripting *scripting) {
    return scripting->run.end == SCRIPTING_DONE;
}

/* These two end the run, unless it has ended already. They return false, which is what their callers return then. */
static bool refuse(struct scripting *scripting, enum reason reason, struct view error) {
    if (goes_on(scripting)) {
        scripting->run.end = SCRIPTING_REFUSED;
        scripting->run.reason = reason;
        buffer_append_view(&scripting->refusal, error);
    }
    return false;
}

static bool interrupt(struct scripting *scripting) {
    scripting->run.end = goes_on(scripting) ? SCRIPTING_INTERRUPTED : scripting->run.end;
    return false;
}

/* The result of an operation of a run that has ended. Nobody sees it. */
static struct result abandoned(void) {
    return (struct result){.outcome = OUTCOME_REFUSED, .detail = VIEW("ERR the script has been stopped")};
}

struct result scripting_refusal(const struct scripting *scripting) {
    return result_refused(scripting->run.reason, buffer_view(&scripting->refusal));
}

size_t scripting_bytes(const struct scripting *scripting) {
    const struct scripting_run *run = &scripting->run;
    size_t lua_bytes = run->has_lua ? scripts_bytes(scripting->scripts) : 0;
    return run->read_bytes + run->changed_bytes + run->logged_bytes + buffer_size(&scripting->published) +
           buffer_size(&scripting->events.records) +
           (lua_bytes > run->idle_lua_bytes ? lua_bytes - run->idle_lua_bytes : 0);
}

static bool fits_memory(const struct scripting *scripting) {
    return scripting_bytes(scripting) <= scripting->shard->load.budget.transaction_bytes;
}

static bool check_memory(struct scripting *scripting) {
    return fits_memory(scripting) || refuse(scripting, REASON_LIMIT, VIEW(LIMIT_ERROR_TRANSACTION_MEMORY));
}

/* Other clients may be served before this returns. */
static bool poll_host(struct scripting *scripting) {
    const struct scripting_job *job = &scripting->run.job;
    const char *error = NULL;
    if (!goes_on(scripting) || job->host->poll(job->self, &error)) {
        return goes_on(scripting);
    }
    return error != NULL ? refuse(scripting, REASON_NONE, view_of_string(error)) : interrupt(scripting);
}

static bool wait_for_host(struct scripting *scripting) {
    const struct scripting_job *job = &scripting->run.job;
    return goes_on(scripting) && (job->host->wait(job->self) || interrupt(scripting)) && check_memory(scripting);
}

/* ---- keys ---- */

void scripting_add_key(struct scripting *scripting, struct scripting_key *key) {
    struct scripting_run *run = &scripting->run;
    key->before = key->copy;
    key->changed_bytes = 0;
    key->access = 0;
    key->next = NULL;
    *(run->last_key != NULL ? &run->last_key->next : &run->first_key) = key;
    run->last_key = key;
    run->key_count++;
}

static struct scripting_key *find_key(struct scripting *scripting, struct view name) {
    return scripting->run.job.host->find_key(scripting->run.job.self, name);
}

/* Returns whether all of them are locked already. */
static bool find_keys(struct scripting *scripting, const struct view *names, size_t count) {
    bool has_all = true;
    for (size_t i = 0; i < count && poll_host(scripting); i++) {
        has_all = find_key(scripting, names[i]) != NULL && has_all;
    }
    return has_all;
}

/* Waits until the key is locked, together with the other keys of its command. NULL if the run has ended. */
static struct scripting_key *lock_key(struct scripting *scripting, struct view name) {
    struct scripting_key *key = goes_on(scripting) ? find_key(scripting, name) : NULL;
    const struct front_call *call = scripting->run.unlocked_call;
    if (key == NULL && call != NULL) {
        size_t count;
        const struct view *names =
            front_keys_of_call(scripting->front, call, workspace_arena(&scripting->workspace), &count);
        scripting->run.unlocked_call = NULL;
        (void)find_keys(scripting, names, count);
    }
    while (key == NULL && wait_for_host(scripting)) {
        key = find_key(scripting, name);
    }
    return key;
}

/* ---- operations ---- */

static struct apply_env env_of(struct scripting *scripting, const struct scripting_key *key, struct rng *rng) {
    struct shard *shard = scripting->shard;
    return (struct apply_env){
        .now = scripting->run.job.wall,
        .arena = workspace_arena(&scripting->workspace),
        .blobs = &shard->blobs,
        .rng = rng,
        .leased = key->reserved,
        .leased_count = key->reserved_count,
        .reply_bytes_max = shard->load.budget.reply_bytes,
        .read_bytes_max = shard->load.budget.command_bytes,
        .trees = key->copy.trees,
        .uses_trees = collections_use_trees(shard),
        .whole_bytes_max = shard->load.budget.reply_bytes,
    };
}

static void record_change(struct scripting_run *run, struct scripting_key *key, const struct operation *operation,
                          uint64_t seed) {
    run->changed_bytes -= key->changed_bytes;
    const struct collection_part *part = key->copy.object.collection;
    key->changed_bytes = object_value_bytes(&key->copy.object) + (part != NULL ? part_changed_bytes(part) : 0);
    run->changed_bytes += key->changed_bytes;
    if (key->changes != NULL) {
        size_t before = buffer_size(key->changes);
        struct operation change = *operation;
        change.event = KEY_EVENT_NONE; /* the lock holder raises no events, and may be too old to decode one */
        change_add(key->changes, seed, &change);
        run->logged_bytes += buffer_size(key->changes) - before;
    }
}

/* Each operation has random numbers of its own, so that those that changed something can be done again alone. */
static struct result apply_to_copy(struct scripting *scripting, struct scripting_key *key,
                                   const struct operation *operation, uint64_t seed) {
    struct rng rng;
    rng_init(&rng, seed);
    struct key_events events = {0};
    struct apply_env env = env_of(scripting, key, &rng);
    env.events = scripting->events.flags != 0 ? &events : NULL;
    const struct dot dot = key->copy.stamp.dot;
    bool was_changed = key->copy.is_changed;
    key->copy.is_changed = false;
    struct result result = apply(&key->copy, operation, &env);
    key->access |= key->copy.is_changed ? ACCESS_WRITTEN : operation->kind == OPERATION_READ ? ACCESS_READ : 0;
    if (events.count > 0 && result.outcome != OUTCOME_REFUSED && key->copy.trees->failed == NULL) {
        run_events_add(&scripting->events, operation->event, &events, key->key);
    }
    if (key->copy.is_changed) {
        record_change(&scripting->run, key, operation, seed);
    } else if (key->copy.trees->failed == NULL &&
               operation_was_no_op(scripting->shard, operation, &key->before.object, &result)) {
        key->has_no_op = true;
    }
    if (key->copy.is_changed && (operation->flags & OPERATION_ADD) != 0 && shard_traces_keys(scripting->shard)) {
        shard_trace(
            scripting->shard,
            &(struct trace_record){.kind = TRACE_DRAFTED, .key = key->key, .dot = dot, .object = &key->copy.object});
    }
    key->copy.is_changed = key->copy.is_changed || was_changed;
    key->copy.has_delta = false; /* it would describe only this operation */
    return result;
}

/* An operation that misses a tree node changes nothing, and is applied again when the node has arrived. */
static struct result run_operation(struct scripting *scripting, const struct operation *operation) {
    const struct scripting_job *job = &scripting->run.job;
    struct scripting_key *key = lock_key(scripting, operation->key);
    uint64_t seed = rng_next(&scripting->run.rng);
    for (uint32_t attempts = 0; key != NULL; attempts++) {
        struct result result = apply_to_copy(scripting, key, operation, seed);
        if (key->copy.trees->failed == NULL) {
            return result;
        }
        job->host->want_nodes(job->self, key, attempts);
        key = wait_for_host(scripting) ? key : NULL;
    }
    return abandoned();
}

/* ---- recipes ---- */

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
static struct result leave_to_transfer(struct scripting *scripting, const struct operation *operation,
                                       const struct recipe *recipe) {
    struct operation *transfer = &scripting->run.transfer;
    if (scripting->run.steps == STEPS_ELSEWHERE) {
        (void)refuse(scripting, REASON_NEEDS_STEPS, VIEW(LIMIT_ERROR_NEEDS_STEPS));
    } else if (recipe->source_count > LIMIT_TRANSACTION_KEYS) {
        (void)refuse(scripting, REASON_LIMIT, VIEW(LIMIT_ERROR_TRANSFER_KEYS));
    } else {
        *transfer = *operation;
        transfer->key = arena_copy(&scripting->memory, operation->key);
        transfer->value = arena_copy(&scripting->memory, operation->value);
        const struct key_events events =
            operation_events(&find_key(scripting, operation->key)->copy.object, operation, OUTCOME_DONE,
                             &(struct effect){.kind = EFFECT_COLLECTION}, scripting->run.job.wall);
        run_events_add(&scripting->events, operation->event, &events, operation->key);
    }
    return replied(VIEW(":1\r\n"));
}

/* NULL if the run has ended. */
static const struct draft **lock_sources(struct scripting *scripting, const struct recipe *recipe, bool is_read) {
    const struct draft **copies =
        ARENA_ARRAY(workspace_arena(&scripting->workspace), const struct draft *, recipe->source_count);
    if (!find_keys(scripting, recipe->sources, recipe->source_count)) {
        (void)wait_for_host(scripting);
    }
    for (size_t i = 0; i < recipe->source_count && goes_on(scripting); i++) {
        struct scripting_key *source = lock_key(scripting, recipe->sources[i]);
        if (source != NULL) {
            source->access |= is_read ? ACCESS_READ : 0;
            copies[i] = &source->copy;
        }
        if (source != NULL && (scripting->events.flags & NOTIFY_KEY_MISS) != 0 &&
            !object_has_live(&source->copy.object, scripting->run.job.wall)) {
            run_events_add(&scripting->events, KEY_EVENT_NONE, &(struct key_events){1, {KEY_EVENT_KEYMISS}},
                           source->key);
        }
    }
    return goes_on(scripting) ? copies : NULL;
}

static bool fetch_nodes_of_sources(struct scripting *scripting, const struct recipe *recipe, uint32_t attempts) {
    const struct scripting_job *job = &scripting->run.job;
    for (size_t i = 0; i < recipe->source_count; i++) {
        struct scripting_key *source = find_key(scripting, recipe->sources[i]);
        if (source->copy.trees->failed != NULL) {
            job->host->want_nodes(job->self, source, attempts);
        }
    }
    return wait_for_host(scripting);
}

static struct result write_result_of_recipe(struct scripting *scripting, const struct recipe_result *result) {
    struct result written = run_operation(scripting, &result->write);
    bool has_failed = written.outcome == OUTCOME_REFUSED ||
                      ((result->write.flags & OPERATION_ON_TYPE) != 0 && view_starts_with(written.object, VIEW("-")));
    return has_failed ? written : replied(result->reply);
}

static struct result run_recipe(struct scripting *scripting, const struct operation *operation) {
    struct shard *shard = scripting->shard;
    const struct recipe recipe = recipe_decode(operation->value, workspace_arena(&scripting->workspace));
    const struct scripting_key *key = lock_key(scripting, operation->key);
    const struct draft **sources = lock_sources(scripting, &recipe, operation->kind == OPERATION_READ);
    if (key == NULL || sources == NULL) {
        return abandoned();
    }
    if ((operation->flags & OPERATION_IF_ABSENT) != 0 && object_has_live(&key->copy.object, scripting->run.job.wall)) {
        return replied(VIEW(":0\r\n"));
    }
    bool is_alone = scripting->run.steps != STEPS_NEVER && collections_use_trees(shard);
    bool is_readable = recipe.source_count == 0 ||
                       transfer_sources_seem_readable(shard, &recipe, part_count(sources[0]->object.collection));
    bool may_transfer = is_alone && transfer_is_possible(shard, operation->key);
    const struct recipe_budget small = {2 * shard->options.tree_step_bytes, RECIPE_ONE_STEP_ELEMENTS_MAX};
    const struct recipe_budget budget = may_transfer && is_readable ? small : one_step_budget(shard);
    const struct apply_env env = env_of(scripting, key, &scripting->run.rng);
    struct recipe_result result;
    enum recipe_end end = recipes_follow(operation, &recipe, sources, &env, budget, &result);
    for (uint32_t attempts = 0; end == RECIPE_MISSES_NODES; attempts++) {
        if (!fetch_nodes_of_sources(scripting, &recipe, attempts)) {
            return abandoned();
        }
        end = recipes_follow(operation, &recipe, sources, &env, budget, &result);
    }
    if (end != RECIPE_TOO_LARGE) {
        return end == RECIPE_WRITES
                   ? write_result_of_recipe(scripting, &result)
                   : (struct result){.outcome = OUTCOME_DONE, .reason = result.reason, .object = result.reply};
    }
    if (may_transfer) {
        return leave_to_transfer(scripting, operation, &recipe);
    }
    (void)refuse(scripting, is_alone ? REASON_NONE : REASON_LIMIT,
                 is_alone ? VIEW(TOO_FEW_TO_TRANSFER) : VIEW(LIMIT_ERROR_ONE_STEP));
    return abandoned();
}

/* ---- questions to the cluster ---- */

enum { QUESTION_MARK = 0xff /* no OPERATION_LIST begins so (wire/listing_message.h) */ };

bool scripting_question_decode(struct view bytes, struct operation *ret_question) {
    struct reader reader = reader_of(bytes);
    return read_u8(&reader) == QUESTION_MARK && operation_decode(&reader, ret_question);
}

static struct result ask(struct scripting *scripting, struct view question) {
    const struct scripting_job *job = &scripting->run.job;
    struct view answer;
    while (!job->host->find_answer(job->self, question, &answer)) {
        if (!wait_for_host(scripting)) {
            return abandoned();
        }
    }
    return replied(answer);
}

static struct result ask_thread(struct scripting *scripting, const struct operation *operation) {
    struct operation timeless = *operation;
    struct buffer question = {0};
    timeless.deadline_ms = 0;
    timeless.stamp_ms = 0;
    write_u8(&question, QUESTION_MARK);
    operation_encode(&question, &timeless);
    struct result result = ask(scripting, buffer_view(&question));
    buffer_release(&question);
    return result;
}

/* ---- the port of its front ---- */

static struct result serve(struct scripting *scripting, const struct operation *operation) {
    enum { OPERATIONS_PER_POLL = 16 }; /* for a command on very many keys */
    if (++scripting->run.operations % OPERATIONS_PER_POLL == 0 ? !poll_host(scripting) : !goes_on(scripting)) {
        return abandoned();
    }
    if (operation->kind == OPERATION_LIST) {
        return ask(scripting, operation->value);
    }
    if (operation->kind == OPERATION_THREAD) {
        return ask_thread(scripting, operation);
    }
    return (operation->flags & OPERATION_BY_RECIPE) != 0 ? run_recipe(scripting, operation)
                                                         : run_operation(scripting, operation);
}

static void submit(void *self, const struct operation *operation, uint64_t token) {
    struct shard *shard = self;
    struct scripting *scripting = shard->scripting;
    const struct result result = serve(scripting, operation);
    shard->scripting = scripting; /* others may have run meanwhile */
    front_complete(scripting->front, token, &result, scripting->run.call_began, scripting->run.job.wall,
                   workspace_arena(&scripting->workspace));
}

/* The host then locks all expected keys in one wait, instead of one after the other. */
static void expect(void *self, struct view key) {
    struct shard *shard = self;
    struct scripting *scripting = shard->scripting;
    (void)find_keys(scripting, &key, 1);
    shard->scripting = scripting;
}

/* Or the script would not have come here. */
static bool all_speak(void *self, uint16_t protocol) {
    (void)self;
    (void)protocol;
    return true;
}

/* Is told when it is sure that what the script wrote is written. */
static void publish(void *self, bool is_sharded, struct view channel, struct view payload) {
    struct shard *shard = self;
    struct buffer *published = &shard->scripting->published;
    write_u8(published, is_sharded ? 1 : 0);
    write_sized(published, channel);
    write_sized(published, payload);
}

void scripting_publish(struct shard *shard, struct view published) {
    struct reader reader = reader_of(published);
    while (reader_left(&reader) > 0) {
        bool is_sharded = read_u8(&reader) != 0;
        struct view channel = read_sized(&reader);
        struct view payload = read_sized(&reader);
        (void)front_deliver(shard->front, is_sharded, channel, payload);
        publish_spread(shard, is_sharded, channel, payload);
    }
}

static void session_wake(void *self, struct session *session) {
    (void)self;
    (void)session; /* whoever called takes its output at once */
}

static void open_front(struct shard *shard, struct scripting *scripting) {
    scripting->shard = shard;
    struct front_options options = {
        .deadline_ms = shard->options.deadline_ms,
        .shard_count = 1,
        .max_pipelined = 1,
        .reply_bytes = shard->load.budget.reply_bytes,
        .command_bytes = shard->load.budget.command_bytes,
        .slow_us = -1,
        .secrets = shard->options.secrets,
        .answers_for_cluster = true,
    };
    struct front_port port = {
        .self = shard,
        .submit = submit,
        .expect = expect,
        .session_wake = session_wake,
        .all_speak = all_speak,
        .publish = publish,
    };
    scripting->front = front_new(options, port);
    front_describe_node_as(scripting->front, shard->front);
    scripting->session =
        front_open(scripting->front, NULL, &(struct client_ends){.address = "", .local_address = "", .descriptor = -1},
                   shard_now(shard));
}

void scripting_release(struct scripting *scripting) {
    if (scripting->front != NULL) {
        front_close(scripting->front, scripting->session);
        front_free(scripting->front);
    }
    scripts_free(scripting->scripts);
    buffer_release(&scripting->reply);
    buffer_release(&scripting->published);
    buffer_release(&scripting->events.records);
    buffer_release(&scripting->refusal);
    arena_release(&scripting->memory);
    workspace_release(&scripting->workspace);
}

/* ---- commands and scripts ---- */

struct running {
    struct scripting *scripting;
    const struct script_message *message;
    uint8_t database; /* of its commands from now on */
};

static void collect_garbage(struct scripting *scripting) {
    for (struct scripting_key *key = scripting->run.first_key; key != NULL; key = key->next) {
        if (key->before.is_changed) { /* by a script that ran before, on the same copy */
            workspace_keep(&scripting->workspace, &key->before);
        }
        if (key->copy.is_changed) {
            workspace_keep(&scripting->workspace, &key->copy);
        }
        (void)poll_host(scripting);
    }
    workspace_collect(&scripting->workspace);
}

/* `reply` begins with the RESP error for a limit, whose text becomes the refusal. */
static bool refuse_with_reply(struct scripting *scripting, struct view reply) {
    return refuse(scripting, REASON_LIMIT, view_slice(reply, 1, view_find(reply, '\r') - 1));
}

/* Returns false if the run has ended. */
static bool run_command(struct running *running, const struct view *arguments, size_t count, int protocol,
                        bool is_of_script, struct buffer *reply) {
    struct scripting *scripting = running->scripting;
    struct shard *shard = scripting->shard;
    if (!poll_host(scripting)) {
        return false;
    }
    if (workspace_is_full(&scripting->workspace)) {
        collect_garbage(scripting);
    }
    const struct front_call called = {
        .arguments = arguments,
        .count = count,
        .protocol = protocol,
        .database = &running->database,
        .is_of_script = is_of_script,
        .is_read_only = running->message->is_read_only,
        .rights = running->message->rights,
        .now = shard_now(shard),
        .wall = scripting->run.job.wall,
    };
    shard->scripting = scripting;
    scripting->run.unlocked_call = &called;
    scripting->run.call_began = called.now;
    run_events_begin_command(&scripting->events);
    scripting->run.command_reason =
        front_call(scripting->front, scripting->session, &called, workspace_arena(&scripting->workspace), reply);
    if (running->message->kind == SCRIPT_COMMAND && view_equal(arguments[0], VIEW(PLACEHOLDER_MSET))) {
        run_events_drop_command(&scripting->events);
    }
    scripting->run.unlocked_call = NULL;
    return goes_on(scripting) && check_memory(scripting);
}

static bool call(void *self, const struct view *arguments, size_t count, int protocol, struct buffer *reply) {
    return run_command(self, arguments, count, protocol, true, reply);
}

static bool has_met_limit(void *self) {
    const struct running *running = self;
    return running->scripting->run.command_reason == REASON_LIMIT;
}

static enum script_permission check(void *self, const struct view *arguments, size_t count) {
    const struct running *running = self;
    const struct scripting *scripting = running->scripting;
    if (!front_has_command(scripting->front, arguments, count)) {
        return SCRIPT_UNKNOWN_COMMAND;
    }
    return front_permits(scripting->front, scripting->session, running->message->rights, arguments, count)
               ? SCRIPT_MAY
               : SCRIPT_MAY_NOT;
}

static void write_log(void *self, int level, struct view text) {
    const struct running *running = self;
    front_report_log(running->scripting->front, level, text);
}

static bool poll(void *self, const char **ret_error) {
    const struct running *running = self;
    const struct scripting_job *job = &running->scripting->run.job;
    if (!job->host->poll(job->self, ret_error)) {
        return false;
    }
    if (!fits_memory(running->scripting)) {
        *ret_error = LIMIT_ERROR_TRANSACTION_MEMORY;
    }
    return *ret_error == NULL;
}

static uint64_t read_clock(void *self) {
    const struct running *running = self;
    return runners_clock(running->scripting->shard);
}

/* `function` is NULL for a script. */
static bool run_lua(struct running *running, const struct function_entry *function, struct buffer *reply) {
    struct scripting *scripting = running->scripting;
    const struct script_message *message = running->message;
    size_t bytes_max = scripting->shard->load.budget.transaction_bytes;
    size_t bytes = scripting_bytes(scripting);
    struct script_run run = {
        .text = message->text,
        .keys = message->keys,
        .key_count = message->key_count,
        .arguments = message->arguments,
        .argument_count = message->argument_count,
        .protocol = message->protocol,
        .seed = rng_next(&scripting->run.rng),
        .memory_bytes_max = bytes < bytes_max ? bytes_max - bytes : 0,
    };
    const struct script_world world = {.self = running,
                                       .call = call,
                                       .has_met_limit = has_met_limit,
                                       .log = write_log,
                                       .check = check,
                                       .poll = poll,
                                       .clock = read_clock};
    if (function != NULL) {
        run.text = function->library->code;
        run.library = function->library->digest;
        run.function = arena_copy(&scripting->memory, function->name); /* the table may change during the run */
    }
    scripting->scripts = scripting->scripts != NULL ? scripting->scripts : scripts_new();
    scripting->run.idle_lua_bytes = scripts_bytes(scripting->scripts);
    scripting->run.has_lua = true;
    size_t before = buffer_size(reply);
    enum script_outcome outcome = script_run(scripting->scripts, &run, &world, reply);
    if (outcome == SCRIPT_ABORTED) {
        return refuse_with_reply(scripting, view_slice(buffer_view(reply), before, buffer_size(reply) - before));
    }
    return outcome == SCRIPT_FINISHED || interrupt(scripting);
}

static bool call_function(struct running *running, const struct function_index *table, struct buffer *reply) {
    struct scripting *scripting = running->scripting;
    struct script_message call = *running->message;
    const struct function_entry *function = function_index_find(table, call.text);
    if (function == NULL || (call.is_read_only && (function->flags & SCRIPT_NO_WRITES) == 0)) {
        resp_write_error(reply, function == NULL
                                    ? VIEW(FUNCTION_NOT_FOUND)
                                    : VIEW("ERR Can not execute a script with write flag using *_ro command."));
        return true;
    }
    struct running restricted = *running;
    restricted.message = &call;
    call.is_read_only = (function->flags & SCRIPT_NO_WRITES) != 0;
    scripting->run.function_call = running->message;
    bool has_finished = run_lua(&restricted, function, reply);
    scripting->run.function_call = NULL;
    return has_finished;
}

static bool run_function(struct running *running, struct buffer *reply) {
    struct scripting *scripting = running->scripting;
    struct function_index fetched = {0};
    struct buffer question = {0};
    function_lookup_question(scripting->shard, running->message, &question);
    struct view answer = buffer_size(&question) > 0 ? ask(scripting, buffer_view(&question)).object : VIEW("");
    const struct function_index *table = function_lookup_table(scripting->shard, running->message, answer, &fetched);
    if (table == NULL) {
        (void)refuse(scripting, REASON_NONE,
                     VIEW("BUSY the key's coordinator is still receiving the latest functions; nothing was "
                          "done. Retry shortly"));
    }
    bool has_finished = goes_on(scripting) && call_function(running, table, reply);
    function_index_release(&fetched);
    buffer_release(&question);
    return has_finished;
}

static bool is_lua(const struct script_message *message) {
    return message->kind == SCRIPT_IN_LUA || message->kind == SCRIPT_FUNCTION;
}

static bool run_script(struct running *running, struct buffer *reply) {
    return running->message->kind == SCRIPT_FUNCTION ? run_function(running, reply) : run_lua(running, NULL, reply);
}

/* ---- batches ---- */

static bool run_entry(struct running *running, const struct batch_entry *entry, struct buffer *reply) {
    struct script_message script;
    switch (entry->kind) {
    case BATCH_COMMAND:
        return run_command(running, entry->arguments, entry->count, running->message->protocol, false, reply);
    case BATCH_SCRIPT:
        if (!script_message_decode(entry->bytes, &running->scripting->memory, &script) || !is_lua(&script)) {
            resp_write_error(reply, VIEW("ERR internal error: the script or transaction request is malformed"));
            return true;
        }
        return run_script(&(struct running){running->scripting, &script, script.database}, reply);
    case BATCH_REPLY:
        buffer_append_view(reply, entry->bytes);
        break;
    }
    return true;
}

/* Returns false if the entries are malformed, or the run has ended. */
static bool count_entries(struct scripting *scripting, struct view text, size_t *ret_count) {
    enum { ENTRIES_PER_POLL = 64 };
    struct reader reader = reader_of(text);
    struct batch_entry entry;
    for (*ret_count = 0; batch_read(&reader, &scripting->shard->scratch, &entry);) {
        if (++*ret_count % ENTRIES_PER_POLL == 0 && !poll_host(scripting)) {
            return false;
        }
    }
    return reader_finished(&reader);
}

/* Appends the replies as EXEC has them, or the reply of a lone command. If a batch that may fall back is refused, the
 * client's session runs it command by command, so it is refused early. */
static void run_batch(struct running *running, struct buffer *reply) {
    struct scripting *scripting = running->scripting;
    bool may_fall_back = (scripting->run.job.operation->flags & OPERATION_MAY_FALL_BACK) != 0;
    struct reader reader = reader_of(running->message->text);
    struct batch_entry entry;
    size_t count;
    if (!count_entries(scripting, running->message->text, &count)) {
        resp_write_error(reply, VIEW("ERR internal error: the transaction's commands are malformed"));
        return;
    }
    if (running->message->kind == SCRIPT_BATCH) {
        resp_write_array(reply, count);
    }
    while (goes_on(scripting) && batch_read(&reader, &scripting->memory, &entry)) {
        size_t before = buffer_size(reply);
        if (!run_entry(running, &entry, reply)) {
            return;
        }
        struct view last = view_slice(buffer_view(reply), before, buffer_size(reply) - before);
        if (may_fall_back && entry.kind == BATCH_COMMAND && has_met_limit(running)) {
            (void)refuse_with_reply(scripting, last);
        } else if (buffer_size(reply) > scripting->shard->load.budget.reply_bytes) {
            (void)refuse(scripting, REASON_LIMIT, VIEW(LIMIT_ERROR_REPLY));
        }
    }
}

/* A transaction that is only a recipe or a conversion has no commands. */
static void run_lone_operation(struct scripting *scripting) {
    struct result result = serve(scripting, scripting->run.job.operation);
    buffer_append_view(&scripting->reply, result.object);
    (void)(result.outcome == OUTCOME_DONE ? check_memory(scripting) : refuse(scripting, result.reason, result.detail));
}

/* ---- client-side caching ---- */

/* A script that reads anything also depends on its declared keys, because clients cache its reply under those. */
static void mark_declared_as_read(struct scripting *scripting) {
    const struct script_message *message = scripting->run.job.message;
    struct scripting_key *key = scripting->run.first_key;
    while (key != NULL && (key->access & ACCESS_READ) == 0) {
        key = key->next;
    }
    for (size_t i = 0; key != NULL && i < message->key_count && poll_host(scripting); i++) {
        key = lock_key(scripting, database_stored(message->database, message->keys[i], &scripting->memory));
        if (key != NULL && key->access == 0) {
            key->access = ACCESS_READ;
        }
    }
}

static void prepend_accesses(struct scripting *scripting) {
    struct buffer accesses = {0};
    for (struct scripting_key *key = scripting->run.first_key; key != NULL && poll_host(scripting); key = key->next) {
        struct key_access access = {.flags = key->access | ACCESS_UNCACHEABLE};
        if (key->access == ACCESS_READ && !key->copy.is_changed) {
            access = key_access_of(&key->copy.object, key->copy.trees->floor, scripting->run.job.wall,
                                   &scripting->shard->scratch);
        }
        access.key = key->key;
        key_access_encode(&accesses, &access);
    }
    /* Without them, the client's whole cache is flushed. */
    if (buffer_size(&accesses) + buffer_size(&scripting->reply) <= scripting->shard->load.budget.reply_bytes) {
        key_accesses_prepend(&scripting->reply, buffer_view(&accesses));
    }
    buffer_release(&accesses);
}

/* ---- one run ---- */

/* Reclaiming removes the earliest expiries, and takes only those that are long past. */
static bool may_have_reclaimed_since(const struct watched_key *watched, const struct collection_part *part,
                                     struct wall_time now) {
    const struct wall_time first = part != NULL ? part->field_expiries.first : (struct wall_time){0};
    return first.ms != watched->first_expiry_ms && !expiry_is_due(first, (struct wall_time){watched->since_ms}) &&
           now.ms > watched->since_ms + DUE_MARGIN_MS - CLOCK_SKEW_LIMIT_MS;
}

/* The expiry of a field is not a write, so it does not change the print. Also returns true if the run has ended. */
static bool has_field_expired(struct scripting *scripting, struct scripting_key *key,
                              const struct watched_key *watched) {
    const struct scripting_job *job = &scripting->run.job;
    for (uint32_t attempts = 0;; attempts++) {
        const struct wall_time next = part_next_field_expiry(&key->copy.object, (struct wall_time){watched->since_ms},
                                                             key->copy.trees, workspace_arena(&scripting->workspace));
        if (key->copy.trees->failed == NULL) {
            return expiry_is_due(next, job->wall) ||
                   may_have_reclaimed_since(watched, key->copy.object.collection, job->wall);
        }
        job->host->want_nodes(job->self, key, attempts);
        if (!wait_for_host(scripting)) {
            return true;
        }
    }
}

/* For a key that was absent at its WATCH, and is absent now. */
static bool may_have_come_and_gone(const struct shard *shard, const struct scripting_key *key,
                                   const struct watched_key *watched) {
    enum { MARGIN_MS = 2000 }; /* a write can get its timestamp before the WATCH, and be stored after it */
    const struct object *object = &key->copy.object;
    if (object_last_write(object).value >= watched->changed_from) {
        return true;
    }
    if (key->absent_since != 0 && key->absent_since <= watched->absent_since) {
        return false;
    }
    const struct wall_time since = hybrid_time_wall((struct hybrid_time){watched->absent_since});
    const struct hybrid_time forgotten = hybrid_time_max(floor_of_key(&shard->floor, key->key), object->lifetime.after);
    return watched->may_be_purged || (since.ms != 0 && hybrid_time_wall(forgotten).ms + MARGIN_MS >= since.ms);
}

static bool has_changed(struct scripting *scripting, struct scripting_key *key, const struct watched_key *watched) {
    if (object_print(&key->copy.object, scripting->run.job.wall) != watched->print) {
        return true;
    }
    if (watched->print == 0) {
        return watched->changed_from != 0 && may_have_come_and_gone(scripting->shard, key, watched);
    }
    return watched->since_ms != 0 && has_field_expired(scripting, key, watched);
}

static bool is_as_watched(struct scripting *scripting) {
    const struct scripting_job *job = &scripting->run.job;
    for (size_t i = 0; i < job->message->watched_count && poll_host(scripting); i++) {
        const struct watched_key *watched = &job->message->watched[i];
        struct scripting_key *key = lock_key(scripting, watched->key);
        if (key == NULL || has_changed(scripting, key, watched)) {
            return false;
        }
    }
    return true;
}

static void clear(struct buffer *buffer) {
    buffer_clear(buffer);
    buffer_shrink(buffer, KEPT_BUFFER_BYTES);
}

void scripting_begin(struct shard *shard, struct scripting *scripting, const struct scripting_job *job) {
    if (scripting->front == NULL) {
        open_front(shard, scripting);
    }
    scripting->run = (struct scripting_run){
        .job = *job,
        .steps = job->message->kind != SCRIPT_COMMAND                ? STEPS_NEVER
                 : (job->operation->flags & OPERATION_IN_STEPS) != 0 ? STEPS_HERE
                                                                     : STEPS_ELSEWHERE,
    };
    rng_init(&scripting->run.rng, job->seed);
    buffer_clear(&scripting->reply);
    buffer_clear(&scripting->published);
    buffer_clear(&scripting->refusal);
    run_events_begin(&scripting->events, shard->notify_flags);
    front_set_notify_flags(scripting->front, shard->notify_flags);
}

enum scripting_end scripting_run(struct scripting *scripting) {
    struct shard *shard = scripting->shard;
    const struct script_message *message = scripting->run.job.message;
    struct running running = {scripting, message, message->database};
    struct buffer *reply = &scripting->reply;
    front_report_begin(scripting->front, message->reporting);
    if (!is_as_watched(scripting)) {
        buffer_append_view(reply, message->protocol == 3 ? VIEW("_\r\n") : VIEW("*-1\r\n"));
    } else if ((scripting->run.job.operation->flags & (OPERATION_BY_RECIPE | OPERATION_CONVERTS)) != 0) {
        run_lone_operation(scripting);
    } else if (is_lua(message)) {
        (void)run_script(&running, reply);
    } else {
        run_batch(&running, reply);
    }
    const struct operation *operation = scripting->run.job.operation;
    const bool is_tracked = operation->client != 0 && (operation->flags & OPERATION_SCRIPT) != 0;
    if (is_tracked && scripting->run.has_lua && message->kind != SCRIPT_BATCH) {
        mark_declared_as_read(scripting);
    }
    if (buffer_size(reply) > shard->load.budget.reply_bytes) {
        (void)refuse(scripting, REASON_LIMIT, VIEW(LIMIT_ERROR_REPLY));
    }
    if (goes_on(scripting) && message->kind == SCRIPT_BATCH) {
        front_take_errors(shard->front, scripting->front);
    } else {
        front_drop_errors(scripting->front);
    }
    front_take_counts(shard->front, scripting->front, goes_on(scripting) && message->kind != SCRIPT_COMMAND);
    if (goes_on(scripting)) {
        front_report_finish(scripting->front, reply, 0, shard->load.budget.reply_bytes);
    }
    if (goes_on(scripting) && is_tracked && scripting->run.transfer.kind == 0) {
        prepend_accesses(scripting);
    }
    return scripting->run.end;
}

void scripting_forget(struct scripting *scripting) {
    clear(&scripting->reply);
    clear(&scripting->published);
    clear(&scripting->events.records);
    arena_reset(&scripting->memory);
    workspace_clear(&scripting->workspace);
}
