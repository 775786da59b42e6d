#include "front/binding/program.h"

#include "front/scripts/lookup.h"
#include "front/notifications.h"
#include "front/ordering/push_series.h"
#include "front/scripts/scripted.h"
#include "front/state.h"
#include "orset/print.h"
#include "ring/database.h"
#include "script/script.h"
#include "version/object_codec.h"
#include "wire/limit_errors.h"
#include "wire/operations/listing_message.h"
#include "wire/resp/resp_writer.h"
#include "wire/operations/thread_question.h"

#define KILLED_ERROR "ERR Script killed by user with SCRIPT KILL..."

struct program_run {
    const struct program_call *call;
    const struct front_call *unlocked_command;  /* the present command, until all of its keys have been named */
    const struct script_message *function_call; /* the FCALL that is running, or NULL */
    struct instant command_began;
    enum reason command_reason; /* of the last command's error */
    size_t idle_lua_bytes;      /* before the last script began */
    bool has_lua;               /* it is a script, or a batch that has reached one */
};

struct program_state {
    struct binding *binding;
    struct front *front;     /* runs the commands, */
    struct session *session; /* as this client's */
    struct scripts *scripts; /* NULL until the first script */
    struct program_run run;
};

/* A script, or the batch around it. */
struct running {
    struct program_state *state;
    struct execution *execution;
    const struct script_message *message;
    uint8_t database; /* of its commands from now on */
};

static size_t reply_bytes_max(const struct program_state *state) {
    return state->front->options.reply_bytes;
}

/* ---- the port of its front ---- */

static void submit(void *self, const struct operation *operation, uint64_t token) {
    const struct program_state *state = self;
    const struct program_call *call = state->run.call;
    const struct result result = execution_apply(call->execution, operation);
    front_complete(state->front, token, &result, state->run.command_began, call->wall,
                   execution_arena(call->execution));
}

static void expect(void *self, struct view key) {
    const struct program_state *state = self;
    execution_expect(state->run.call->execution, &key, 1);
}

/* front_call() takes the session's output at once. */
static void session_wake(void *self, struct session *session) {
    (void)self;
    (void)session;
}

/* ---- commands ---- */

/* All keys of a command are locked in one wait, instead of one after the other. */
static void before_locking(void *self) {
    struct program_state *state = self;
    const struct front_call *command = state->run.unlocked_command;
    if (command != NULL) {
        struct execution *execution = state->run.call->execution;
        size_t count;
        const struct view *keys = front_keys_of_call(state->front, command, execution_arena(execution), &count);
        state->run.unlocked_command = NULL;
        execution_expect(execution, keys, count);
    }
}

/* `reply` begins with the RESP error for a limit, whose text becomes the refusal. */
static bool refuse_with_reply(struct execution *execution, struct view reply) {
    return execution_refuse(execution, REASON_LIMIT, view_slice(reply, 1, view_find(reply, '\r') - 1));
}

/* Returns false if the run has ended. */
static bool run_command(struct running *running, const struct view *arguments, size_t count, int protocol,
                        bool is_of_script, struct buffer *reply) {
    struct program_state *state = running->state;
    if (!execution_begin_command(running->execution)) {
        return false;
    }
    const struct front_call command = {
        .arguments = arguments,
        .count = count,
        .protocol = protocol,
        .database = &running->database,
        .is_of_script = is_of_script,
        .is_read_only = running->message->is_read_only,
        .rights = running->message->rights,
        .now = core_moment(state->binding->core).now,
        .wall = state->run.call->wall,
    };
    state->run.unlocked_command = &command;
    state->run.command_began = command.now;
    state->run.command_reason =
        front_call(state->front, state->session, &command, execution_arena(running->execution), reply);
    state->run.unlocked_command = NULL;
    const bool is_placeholder =
        running->message->kind == SCRIPT_COMMAND && view_equal(arguments[0], VIEW(PLACEHOLDER_MSET));
    return execution_end_command(running->execution, !is_placeholder);
}

/* ---- scripts ---- */

static bool call_command(void *self, const struct view *arguments, size_t count, int protocol, struct buffer *reply) {
    return run_command(self, arguments, count, protocol, true, reply);
}

static bool has_met_limit(void *self) {
    const struct running *running = self;
    return running->state->run.command_reason == REASON_LIMIT;
}

static enum script_permission check_command(void *self, const struct view *arguments, size_t count) {
    const struct running *running = self;
    const struct program_state *state = running->state;
    if (!front_has_command(state->front, arguments, count)) {
        return SCRIPT_UNKNOWN_COMMAND;
    }
    return front_permits(state->front, state->session, running->message->rights, arguments, count) ? SCRIPT_MAY
                                                                                                   : SCRIPT_MAY_NOT;
}

static void write_log(void *self, int level, struct view text) {
    const struct running *running = self;
    front_report_log(running->state->front, level, text);
}

static bool poll_execution(void *self, const char **ret_error) {
    const struct running *running = self;
    return execution_check(running->execution, ret_error);
}

static uint64_t read_clock(void *self) {
    const struct running *running = self;
    return core_work_clock(running->state->binding->core);
}

/* `function` is NULL for a script. */
static bool run_lua(struct running *running, const struct function_entry *function, struct buffer *reply) {
    struct program_state *state = running->state;
    const struct script_message *message = running->message;
    struct script_run run = {
        .text = message->text,
        .keys = message->keys,
        .key_count = message->key_count,
        .arguments = message->arguments,
        .argument_count = message->argument_count,
        .protocol = message->protocol,
        .seed = rng_next(state->run.call->rng),
        .memory_bytes_max = execution_free_bytes(running->execution),
    };
    const struct script_world world = {.self = running,
                                       .call = call_command,
                                       .has_met_limit = has_met_limit,
                                       .log = write_log,
                                       .check = check_command,
                                       .poll = poll_execution,
                                       .clock = read_clock};
    if (function != NULL) {
        run.text = function->library->code;
        run.library = function->library->digest;
        run.function = arena_copy(state->run.call->memory, function->name); /* the table may change during the run */
    }
    state->scripts = state->scripts != NULL ? state->scripts : scripts_new();
    state->run.idle_lua_bytes = scripts_bytes(state->scripts);
    state->run.has_lua = true;
    execution_allow_rehearsal(running->execution);
    const size_t before = buffer_size(reply);
    const enum script_outcome outcome = script_run(state->scripts, &run, &world, reply);
    if (outcome == SCRIPT_ABORTED) {
        return refuse_with_reply(running->execution,
                                 view_slice(buffer_view(reply), before, buffer_size(reply) - before));
    }
    return outcome == SCRIPT_FINISHED || execution_interrupt(running->execution);
}

/* ---- functions ---- */

/* Asks all nodes of the region for that version of the function's library, or a later one. */
static struct view fetch_library(const struct running *running, uint64_t version) {
    struct buffer text = {0};
    struct buffer question = {0};
    write_u8(&text, THREAD_LIBRARY_WANTED);
    write_varint(&text, version);
    write_bytes(&text, running->message->text);
    listing_ask_encode(&question, &(struct listing_ask){
                                      .question = LISTING_THREADS, .is_of_cluster = true, .text = buffer_view(&text)});
    const struct operation operation = {.kind = OPERATION_LIST, .value = buffer_view(&question)};
    const struct view answer = execution_apply(running->execution, &operation).object;
    struct listing_answer listing;
    buffer_release(&text);
    buffer_release(&question);
    return answer.size > 0 && listing_answer_decode(answer, &listing) ? listing.keys : VIEW("");
}

/* An FCALL carries only the function's name. This shard's table is behind that of the client's node only while a change
 * is spreading, or just after a reconnection. Returns the shard's table or `fetched`, or NULL if no node of this region
 * has the client's version yet. */
static const struct function_index *find_functions(const struct running *running, struct function_index *fetched) {
    const struct binding *binding = running->state->binding;
    const struct function_index *own = front_functions(binding->front);
    const uint64_t needed = running->message->functions_version;
    const uint64_t latest = core_latest_table_version(binding->core, TABLE_FUNCTIONS);
    const uint64_t wanted = needed > latest ? needed : latest;
    struct reader answers = reader_of(own->version < wanted ? fetch_library(running, wanted) : VIEW(""));
    struct view answer;
    while (threads_read(&answers, &answer)) {
        struct reader reader = reader_of(answer);
        const uint64_t version = read_varint(&reader);
        if (version > own->version) {
            function_index_build(fetched, version, read_bytes(&reader, reader_left(&reader)));
            return fetched;
        }
    }
    return own->version >= needed ? own : NULL;
}

static bool call_function(struct running *running, const struct function_index *table, struct buffer *reply) {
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
    running->state->run.function_call = running->message;
    const bool has_finished = run_lua(&restricted, function, reply);
    running->state->run.function_call = NULL;
    return has_finished;
}

static bool run_function(struct running *running, struct buffer *reply) {
    struct function_index fetched = {0};
    const struct function_index *table = find_functions(running, &fetched);
    if (table == NULL) {
        (void)execution_refuse(running->execution, REASON_NONE,
                               VIEW("BUSY the key's coordinator is still receiving the latest functions; nothing was "
                                    "done. Retry shortly"));
    }
    const bool has_finished = execution_goes_on(running->execution) && call_function(running, table, reply);
    function_index_release(&fetched);
    return has_finished;
}

static bool is_lua(const struct script_message *message) {
    return message->kind == SCRIPT_IN_LUA || message->kind == SCRIPT_FUNCTION;
}

/* `sent` is the script as its operation has it, which may be by its hash. */
static bool run_script(struct running *running, const struct script_message *sent, struct buffer *reply) {
    const size_t before = execution_locking_operations(running->execution);
    const bool has_finished =
        running->message->kind == SCRIPT_FUNCTION ? run_function(running, reply) : run_lua(running, NULL, reply);
    const bool has_only_read = execution_locking_operations(running->execution) == before;
    if (!has_only_read || (has_finished && !execution_is_rehearsal(running->execution))) {
        script_history_note(&running->state->binding->script_history, sent, has_only_read);
    }
    return has_finished;
}

/* ---- batches ---- */

static bool run_entry(struct running *running, const struct batch_entry *entry, struct buffer *reply) {
    struct script_message script;
    switch (entry->kind) {
    case BATCH_COMMAND:
        return run_command(running, entry->arguments, entry->count, running->message->protocol, false, reply);
    case BATCH_SCRIPT:
        if (!script_message_decode(entry->bytes, running->state->run.call->memory, &script) || !is_lua(&script)) {
            resp_write_error(reply, VIEW("ERR internal error: the script or transaction request is malformed"));
            return true;
        }
        return run_script(&(struct running){running->state, running->execution, &script, script.database}, &script,
                          reply);
    case BATCH_REPLY:
        buffer_append_view(reply, entry->bytes);
        break;
    }
    return true;
}

/* Joined pushes would raise only one keyspace event, and leave no room for a blocked client between them. */
static bool run_pipelined(struct running *running, struct batch_entry *entry, struct reader *later,
                          struct buffer *reply) {
    struct front *front = running->state->front;
    struct arena *memory = running->state->run.call->memory;
    const bool may_join =
        front->notify_flags == 0 && running->state->binding->front->options.ordering != ORDERING_STRICT;
    const struct push_series series = may_join ? push_series_join(entry, later, memory) : (struct push_series){0};
    const size_t start = buffer_size(reply);
    if (!run_entry(running, entry, reply)) {
        return false;
    }
    if (series.count > 0) {
        const struct command *push = command_named(front, entry->arguments, entry->count);
        for (size_t i = 0; i < series.count; i++) {
            latency_count(front, push, buffer_view(reply).data[start] == '-');
        }
        push_series_split(&series, reply, start, memory);
    }
    execution_serve_blocked(running->execution);
    return true;
}

/* Returns false if the entries are malformed, or the run has ended. */
static bool count_entries(const struct running *running, size_t *ret_count) {
    enum { ENTRIES_PER_YIELD = 64 };
    struct reader reader = reader_of(running->message->text);
    struct batch_entry entry;
    for (*ret_count = 0; batch_read(&reader, core_scratch(running->state->binding->core), &entry);) {
        if (++*ret_count % ENTRIES_PER_YIELD == 0 && !execution_yield(running->execution)) {
            return false;
        }
    }
    return reader_finished(&reader);
}

/* Appends the replies of the commands, for EXEC as an array. If a pipeline's run is refused, the
 * client's session runs it command by command, so it is refused early. */
static void run_batch(struct running *running, struct buffer *reply) {
    const struct program_call *call = running->state->run.call;
    const enum script_kind kind = running->message->kind;
    const bool may_fall_back = call->operation->transaction.may_fall_back || kind == SCRIPT_PIPELINE;
    struct reader reader = reader_of(running->message->text);
    struct batch_entry entry;
    size_t count;
    if (!count_entries(running, &count)) {
        resp_write_error(reply, VIEW("ERR internal error: the transaction's commands are malformed"));
        return;
    }
    if (kind == SCRIPT_BATCH) {
        resp_write_array(reply, count);
    } else if (kind == SCRIPT_COMMAND) {
        execution_allow_transfer(running->execution);
    }
    while (execution_goes_on(running->execution) && batch_read(&reader, call->memory, &entry)) {
        const size_t before = buffer_size(reply);
        if (!(kind == SCRIPT_PIPELINE ? run_pipelined(running, &entry, &reader, reply)
                                      : run_entry(running, &entry, reply))) {
            return;
        }
        if (may_fall_back && entry.kind == BATCH_COMMAND && has_met_limit(running)) {
            (void)refuse_with_reply(running->execution,
                                    view_slice(buffer_view(reply), before, buffer_size(reply) - before));
        } else if (buffer_size(reply) > reply_bytes_max(running->state)) {
            (void)execution_refuse(running->execution, REASON_LIMIT, VIEW(LIMIT_ERROR_REPLY));
        }
    }
}

static bool meets_new_items(const struct program_call *call) {
    const struct script_message *message = call->message;
    for (size_t i = 0; message->kind == SCRIPT_COMMAND && i < message->argument_count && i < message->key_count; i++) {
        struct reader reader = reader_of(message->arguments[i]);
        const uint64_t arrival_ms = read_u64(&reader);
        const struct operation read = {.kind = OPERATION_READ,
                                       .key = database_stored(message->database, message->keys[i], call->memory)};
        const struct result result = arrival_ms != 0 ? execution_apply(call->execution, &read) : (struct result){0};
        struct object object;
        if (result.outcome == OUTCOME_DONE && result.object.size > 0 &&
            object_decode(result.object, call->memory, &object) && object_has_live(&object, call->wall) &&
            hybrid_time_wall(object_last_write(&object)).ms >= arrival_ms) {
            return true;
        }
    }
    return false;
}

/* ---- one run ---- */

/* The statistics and the report count only if the run has finished, because another may follow. */
static void finish_run(struct program_state *state, const struct program_call *call) {
    struct front *of_clients = state->binding->front;
    if (buffer_size(call->reply) > reply_bytes_max(state)) {
        (void)execution_refuse(call->execution, REASON_LIMIT, VIEW(LIMIT_ERROR_REPLY));
    }
    const bool has_finished = execution_goes_on(call->execution) && !execution_is_rehearsal(call->execution);
    const bool counts = has_finished && execution_count_once(call->execution);
    if (counts && (call->message->kind == SCRIPT_BATCH || call->message->kind == SCRIPT_PIPELINE)) {
        front_take_errors(of_clients, state->front);
    } else {
        front_drop_errors(state->front);
    }
    front_take_counts(of_clients, state->front, counts && call->message->kind != SCRIPT_COMMAND);
    if (has_finished) {
        front_report_finish(state->front, call->reply, 0, reply_bytes_max(state));
    }
}

/* Ends the run if this thread lacks the text. The text is copied, because the cache can change during the run. */
static const struct script_message *find_script(struct front *of_clients, const struct program_call *call) {
    struct reader sent = reader_of(call->message->text);
    const struct view name = read_bytes(&sent, SCRIPT_NAME_BYTES);
    struct script_message *script = ARENA_ARRAY(call->memory, struct script_message, 1);
    *script = *call->message;
    script->kind = SCRIPT_IN_LUA;
    script->text = read_bytes(&sent, reader_left(&sent));
    if (script->text.size > 0) {
        lookup_keep(of_clients, script->text, TEXT_EVICTABLE);
    } else {
        script->text = arena_copy(call->memory, texts_find(&of_clients->texts, name));
    }
    if (script->text.size == 0) {
        (void)execution_refuse(call->execution, REASON_UNKNOWN_SCRIPT, VIEW(NO_SCRIPT_ERROR));
    }
    return script;
}

/* Scripts that share a commit have one time in milliseconds. Each gets another microsecond, because rate limiters use
 * TIME as a unique member of a sorted set. */
static void choose_time(struct program_state *state, struct wall_time wall) {
    const uint64_t next_us = state->binding->front->script_time_us + 1;
    state->front->script_time_us = next_us / 1000 == wall.ms ? next_us : wall.ms * 1000;
    state->binding->front->script_time_us = state->front->script_time_us;
}

static void run_program(void *self, const struct program_call *call) {
    struct program_state *state = self;
    const struct script_message *message =
        call->message->kind == SCRIPT_BY_HASH ? find_script(state->binding->front, call) : call->message;
    struct running running = {state, call->execution, message, message->database};
    ENSURE(state->run.call == NULL);
    state->run = (struct program_run){.call = call};
    choose_time(state, call->wall);
    front_set_notify_flags(state->front, core_notify_flags(state->binding->core));
    front_report_begin(state->front, message->reporting);
    if (!execution_goes_on(call->execution) || !execution_watches_hold(call->execution)) {
        buffer_append_view(call->reply, message->protocol == 3 ? VIEW("_\r\n") : VIEW("*-1\r\n"));
    } else if (is_lua(message)) {
        (void)run_script(&running, call->message, call->reply);
    } else if (meets_new_items(call)) {
        buffer_append_view(call->reply, VIEW(NEW_ITEMS_REPLY));
    } else {
        run_batch(&running, call->reply);
    }
    if (is_lua(message)) {
        execution_depend_on_named_keys(call->execution); /* clients cache a script's reply under those */
    }
    finish_run(state, call);
    state->run.call = NULL;
}

/* ---- states ---- */

static void *new_state(void *self) {
    struct binding *binding = self;
    const struct front_options *of_clients = &binding->front->options;
    struct program_state *state = pool_take(&binding->program_states);
    const struct front_options options = {
        .deadline_ms = of_clients->deadline_ms,
        .shard_count = 1,
        .max_pipelined = 1,
        .reply_bytes = of_clients->reply_bytes,
        .command_bytes = of_clients->command_bytes,
        .slow_us = -1,
        .secrets = of_clients->secrets,
        .answers_for_cluster = true,
    };
    const struct front_port port = {
        .self = state, .submit = submit, .expect = expect, .driver.session_wake = session_wake};
    const struct client_ends no_ends = {.address = "", .local_address = "", .descriptor = -1};
    state->binding = binding;
    state->front = front_new(options, port);
    front_describe_node_as(state->front, binding->front);
    state->session = front_open(state->front, NULL, &no_ends, core_moment(binding->core).now);
    return state;
}

static void free_state(void *self) {
    struct program_state *state = self;
    front_free(state->front);
    scripts_free(state->scripts);
    pool_give(&state->binding->program_states, state);
}

static size_t idle_bytes(const void *self) {
    const struct program_state *state = self;
    return state->scripts != NULL ? scripts_bytes(state->scripts) : 0;
}

static size_t running_bytes(const void *self) {
    const struct program_state *state = self;
    const size_t bytes = state->run.has_lua ? scripts_bytes(state->scripts) : 0;
    return bytes > state->run.idle_lua_bytes ? bytes - state->run.idle_lua_bytes : 0;
}

static bool expects_only_reads(void *self, const struct script_message *message) {
    const struct binding *binding = self;
    return predict_only_reads(&binding->script_history, binding->front, message, core_scratch(binding->core));
}

void redis_program_init(struct binding *binding) {
    pool_init(&binding->program_states, sizeof(struct program_state), 4);
    binding->program = (struct program){
        .numbers = 1U << SCRIPT_IN_LUA | 1U << SCRIPT_BATCH | 1U << SCRIPT_COMMAND | 1U << SCRIPT_FUNCTION |
                   1U << SCRIPT_PIPELINE | 1U << SCRIPT_BY_HASH,
        .self = binding,
        .run = run_program,
        .new_state = new_state,
        .free_state = free_state,
        .running_bytes = running_bytes,
        .idle_bytes = idle_bytes,
        .before_locking = before_locking,
        .expects_only_reads = expects_only_reads,
    };
    core_add_program(binding->core, &binding->program);
}

/* ---- SCRIPT KILL, FUNCTION KILL and FUNCTION STATS ---- */

struct long_search {
    bool wants_functions;
    const char *error; /* to end them with, or NULL */
    const struct program_run *first;
    uint64_t ran_ms;
};

static const char *visit_long_run(void *context, void *self, uint64_t ran_ms) {
    struct long_search *search = context;
    const struct program_run *run = &((struct program_state *)self)->run;
    if (!run->has_lua || (run->function_call != NULL) != search->wants_functions) {
        return NULL;
    }
    if (search->first == NULL) {
        search->first = run;
        search->ran_ms = ran_ms;
    }
    return search->error;
}

bool redis_program_kill(void *self, bool of_functions) {
    struct binding *binding = self;
    struct long_search search = {.wants_functions = of_functions, .error = KILLED_ERROR};
    core_visit_long_runs(binding->core, &binding->program, visit_long_run, &search);
    return search.first != NULL;
}

const struct script_message *redis_program_long_function(void *self, uint64_t *ret_ran_ms) {
    struct binding *binding = self;
    struct long_search search = {.wants_functions = true};
    core_visit_long_runs(binding->core, &binding->program, visit_long_run, &search);
    *ret_ran_ms = search.ran_ms;
    return search.first != NULL ? search.first->function_call : NULL;
}
