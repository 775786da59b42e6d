#include "front/batches.h"

#include "base/name_index.h"
#include "front/commands/commands.h"
#include "front/lookup.h"
#include "front/reports.h"
#include "front/rights.h"
#include "front/scripted.h"
#include "front/watched.h"
#include "ring/database.h"
#include "ring/page.h"
#include "ring/slot.h"
#include "types/type_call.h"

/* A batch with more keys is taken for a pipeline that a client library has wrapped in MULTI. */
enum { SHORT_KEYS_MAX = 128 };
/* A pipeline with more arguments is not worth forwarding. */
enum { FORWARDED_ARGUMENTS_MAX = 65536 };
/* With more keys, BUSY probably means that the locks do not fit into the coordinators' memory. */
enum { MANY_LOCKS = 1024 };

/* What is known about the segment's commands so far. */
struct survey {
    bool only_sets_and_reads;
    bool may_skip_read;
    bool is_in_one_slot;
    bool has_several_keys;
    bool reads_several_keys;
    bool has_invalid_key;
    bool has_script;
    bool has_select;
    bool counts_listeners;
    bool has_session_command; /* one that is neither a script nor runs on copies */
    uint8_t first_database;
    size_t command_count; /* in the transaction */
    size_t argument_count;
    size_t key_count;       /* each mention counts */
    struct view first;      /* these two are stored names */
    struct view first_read; /* NULL data: none yet */
    struct slot first_slot;
    struct view *declared; /* the keys for the message */
    size_t declared_count;
    struct buffer entries;
    struct view unknown[LOOKUP_MOST]; /* names of scripts whose texts are not here */
    size_t unknown_count;
};

size_t batch_read_queued(struct reader *commands, struct arena *arena, struct view **ret_arguments) {
    size_t count = (size_t)read_varint(commands);
    struct view *arguments = ARENA_ARRAY(arena, struct view, count);
    for (size_t i = 0; i < count; i++) {
        arguments[i] = read_sized(commands);
    }
    ENSURE(!commands->failed);
    *ret_arguments = arguments;
    return count;
}

bool batch_exceeds_limits(const struct result *result, size_t key_count) {
    if (result->outcome != OUTCOME_REFUSED) {
        return result->outcome == OUTCOME_BUSY && key_count > MANY_LOCKS;
    }
    return reason_is_limit(result->reason) || result->reason == REASON_AWAITS_UPGRADE ||
           result->reason == REASON_BEING_CONVERTED;
}

/* ---- single commands ---- */

/* A SET with no option but a time to live, or an MSET. It reads nothing before it writes. */
static bool is_plain_set(const struct call *call) {
    command_handler *run = call->command->run;
    bool has_time = call->count == 5 && call->arguments[3].size > 0 &&
                    ((call->arguments[3].data[0] | 0x20) == 'e' || (call->arguments[3].data[0] | 0x20) == 'p');
    return (run == run_set && (call->count == 3 || has_time)) || run == run_mset || run == run_setex ||
           run == run_psetex;
}

/* Whether the command would run on its own even if fewer than R copies can be read (coordinator/read.c). */
static bool may_skip_read(const struct call *call) {
    const struct type_command *on_collection = type_command_of(call->command);
    if (on_collection != NULL) {
        return on_collection->route == ROUTE_KEY && type_may_skip_read(on_collection, call->arguments, call->count);
    }
    return call->command->keys.first == 0 || is_plain_set(call);
}

static bool is_barrier(const struct command *command) {
    const struct view name = view_of_string(command->parent != NULL ? command->parent : command->name);
    return (command->flags & (COMMAND_WRITE | COMMAND_READONLY)) != 0 || command->group == GROUP_SCRIPTING ||
           command->run == run_hello || command->run == run_auth || command->run == run_client_tracking ||
           command->run == run_client_caching || view_equal(name, VIEW("acl")) ||
           view_starts_with(name, VIEW("gramme."));
}

/* A command that the user may no longer run goes to the session, which denies it and records that. */
static bool is_denied(const struct call *call) {
    struct view object;
    return call->session->is_restricted &&
           rights_check(call->session->user, call->command, call->arguments, call->count, &object) != DENIED_NOTHING;
}

/* Any other SELECT fails or changes nothing, which the session can report. */
static bool selects_database(const struct call *call, uint8_t *ret_database) {
    int64_t database;
    if (call->command->run != run_select || call->session->redirects || !view_to_int64(call->arguments[1], &database) ||
        database < 0 || database >= DATABASE_COUNT) {
        return false;
    }
    *ret_database = (uint8_t)database;
    return true;
}

/* The message names keys as a client of its own database would, which covers all databases only if that is 0. The
 * transaction finds an undeclared key when a command uses it. */
static void add_key(const struct call *call, struct survey *survey, struct view name, bool is_read) {
    const uint8_t database = call->session->database;
    const struct view key = database_stored(database, name, call->turn->arena);
    if (name.size > LIMIT_KEY_BYTES - DATABASE_MARK_BYTES || page_has_mark(name) || database_of_key(name) != 0) {
        survey->has_invalid_key = true;
        if (key.size > LIMIT_KEY_BYTES || (database == 0 && (page_has_mark(key) || database_of_key(key) != 0))) {
            return; /* its command will fail */
        }
    }
    if (is_read && survey->first_read.data == NULL) {
        survey->first_read = key;
    }
    if (survey->key_count++ == 0) {
        survey->first = key;
        survey->first_slot = slot_of_key(key);
    }
    survey->reads_several_keys = survey->reads_several_keys || (is_read && !view_equal(key, survey->first_read));
    survey->has_several_keys = survey->has_several_keys || !view_equal(key, survey->first);
    survey->is_in_one_slot = survey->is_in_one_slot && slot_of_key(key).value == survey->first_slot.value;
    if (database == survey->first_database || survey->first_database == 0) {
        survey->declared = arena_grow(call->turn->arena, survey->declared, survey->declared_count, sizeof(key));
        survey->declared[survey->declared_count++] = database == survey->first_database ? name : key;
    }
}

static void add_script(struct call *call, struct survey *survey) {
    bool has_name = view_starts_with(view_of_string(call->command->name), VIEW("evalsha"));
    if (has_name && survey->unknown_count < LOOKUP_MOST &&
        texts_find(&call->front->texts, call->arguments[1]).data == NULL) {
        survey->unknown[survey->unknown_count++] = call->arguments[1];
    }
    survey->has_script = true;
    survey->counts_listeners = survey->counts_listeners || script_counts_listeners(call);
    script_add_to_batch(call, &survey->entries);
}

static void add_command(struct call *call, struct survey *survey) {
    const struct command *command = call->command;
    bool is_read = (command->flags & COMMAND_READONLY) != 0 && !command_runs_script(command);
    survey->only_sets_and_reads = survey->only_sets_and_reads && (is_read || is_plain_set(call));
    survey->may_skip_read = survey->may_skip_read && may_skip_read(call);
    for (size_t key = command_next_key(command, call->arguments, call->count, 0); key != 0;
         key = command_next_key(command, call->arguments, call->count, key)) {
        add_key(call, survey, call->arguments[key], is_read);
    }
    if (command_sorts(command) && command_next_pattern(call->arguments, call->count, 0) != 0) {
        survey->reads_several_keys = true;
    }
    if (command_runs_script(command)) {
        add_script(call, survey);
    } else {
        batch_add_command(&survey->entries, call->arguments, call->count);
    }
    survey->counts_listeners = survey->counts_listeners ||
                               (command->group == GROUP_PUBSUB && subscriptions_exist(&call->front->subscriptions));
    survey->argument_count += call->count;
    survey->command_count++;
}

/* ---- segments ---- */

/* Returns false for a barrier. */
static bool survey_command(struct call *call, struct survey *survey, struct segment *segment) {
    const struct command *command = call->command;
    uint8_t database = call->session->database;
    bool runs_anywhere = command_runs_script(command) || command_runs_on_copies(command);
    bool joins = runs_anywhere || command_blocks_on_keys(command) || selects_database(call, &database);
    if (!joins && is_barrier(command)) {
        return false;
    }
    survey->has_session_command = survey->has_session_command || !runs_anywhere;
    joins = joins && !is_denied(call);
    buffer_append_byte(&segment->places, joins ? PLACE_TRANSACTION : PLACE_SESSION);
    if (joins) {
        add_command(call, survey);
        survey->has_select = survey->has_select || command->run == run_select;
        call->session->database = database;
    }
    return true;
}

/* The session's database follows the segment's SELECTs meanwhile. */
static void survey_segment(struct call *exec, struct survey *survey, struct segment *segment) {
    struct reader reader = reader_of(buffer_view(&exec->session->batch->commands));
    struct call call = *exec;
    buffer_clear(&segment->places);
    for (bool goes_on = true; goes_on && reader_left(&reader) > 0;) {
        struct view *arguments;
        call.count = batch_read_queued(&reader, exec->turn->arena, &arguments);
        call.arguments = arguments;
        call.command = command_named(exec->front, arguments, call.count);
        goes_on = survey_command(&call, survey, segment);
        if (!goes_on && buffer_size(&segment->places) == 0) {
            buffer_append_byte(&segment->places, PLACE_SESSION);
        }
    }
    segment->database = exec->session->database;
    exec->session->database = survey->first_database;
}

void segment_run_one_by_one(struct segment *segment) {
    size_t count = buffer_size(&segment->places);
    if (count > 0) {
        memset(segment->places.data + segment->places.begin, PLACE_SESSION, count);
    }
}

/* ---- the segment's transaction ---- */

/* Clients send such a batch for the sake of isolation, and not merely to save round trips. */
static bool looks_like_transaction(const struct survey *survey) {
    return survey->command_count > 1 && survey->key_count > 0 && !survey->has_session_command &&
           (survey->is_in_one_slot || !survey->only_sets_and_reads);
}

static bool has_few_keys(const struct call *exec, const struct survey *survey) {
    if (!survey->is_in_one_slot || !looks_like_transaction(survey) || survey->reads_several_keys ||
        survey->argument_count > FORWARDED_ARGUMENTS_MAX || survey->has_invalid_key) {
        return false;
    }
    struct name_index distinct = name_index_new(SHORT_KEYS_MAX + 1, exec->turn->wall.ms, exec->turn->arena);
    for (size_t i = 0; i < survey->declared_count && distinct.count <= SHORT_KEYS_MAX; i++) {
        (void)name_index_add(&distinct, survey->declared[i]);
    }
    return distinct.count <= SHORT_KEYS_MAX;
}

static enum atomicity atomicity_of(const struct session *session, const struct survey *survey) {
    if (session->watched_count > 0) {
        return ATOMICITY_REQUIRED;
    }
    return looks_like_transaction(survey) && survey->key_count <= SHORT_KEYS_MAX ? ATOMICITY_PREFERRED
                                                                                 : ATOMICITY_OPTIONAL;
}

/* The plan's operation borrows from `encoded`. */
static struct transaction_plan plan_transaction(struct call *exec, const struct survey *survey,
                                                struct buffer *encoded) {
    const struct session *session = exec->session;
    struct script_message message = {
        .text = buffer_view(&survey->entries),
        .keys = survey->declared,
        .key_count = survey->declared_count,
        .protocol = (uint8_t)session->protocol,
        .database = session->database,
        .kind = SCRIPT_BATCH,
        .reporting = report_wanted(exec->front),
    };
    message.watched = watched_keys(session, exec->turn->arena, &message.watched_count);
    ENSURE(survey->key_count > 0 || message.watched_count > 0);
    script_message_encode(encoded, &message);
    const enum atomicity atomicity = atomicity_of(session, survey);
    struct transaction_request request = {
        /* The batch may end before the operation is submitted, so the key is copied. */
        .key = arena_copy(exec->turn->arena, survey->key_count > 0 ? survey->first : message.watched[0].key),
        .payload = buffer_view(encoded),
        .atomicity = atomicity,
        .uses_other_keys = survey->has_several_keys,
        .spans_slots = !survey->is_in_one_slot,
        .must_run_locally = survey->counts_listeners || survey->has_select,
        .may_be_queued = message.watched_count == 0 && !survey->has_script,
        .has_few_keys = atomicity == ATOMICITY_OPTIONAL && has_few_keys(exec, survey),
        .is_read_only = !session->batch->has_writes,
        .may_skip_read = survey->may_skip_read && message.watched_count == 0,
    };
    for (size_t i = 0; i < message.watched_count; i++) {
        const struct view keys[] = {request.key, message.watched[i].key};
        request.uses_other_keys = request.uses_other_keys || !view_equal(keys[0], keys[1]);
        request.spans_slots = request.spans_slots || keys_span_slots(keys, 2);
    }
    return transaction_plan(&request);
}

static void plan_segment(struct call *exec, const struct survey *survey, struct batch_plan *plan) {
    const struct session *session = exec->session;
    struct batch *batch = session->batch;
    struct segment *segment = &batch->segment;
    /* A single command is atomic by itself, unless it reads several keys. */
    plan->has_transaction = session->watched_count > 0 ||
                            (survey->key_count > 0 && (survey->command_count > 1 || survey->reads_several_keys));
    if (plan->has_transaction) {
        plan->transaction = plan_transaction(exec, survey, &plan->encoded);
    } else {
        segment_run_one_by_one(segment);
        segment->database = session->database;
    }
    segment->may_fall_back = plan->transaction.may_split;
    segment->key_count = survey->key_count;
    segment->reads_several_keys = survey->reads_several_keys;
    segment->is_whole_batch = !batch->is_running && survey->command_count == batch->count;
}

bool batch_plan(struct call *exec, struct batch_plan *ret_plan) {
    struct survey survey = {
        .only_sets_and_reads = true,
        .may_skip_read = true,
        .is_in_one_slot = true,
        .first_database = exec->session->database,
    };
    *ret_plan = (struct batch_plan){0};
    survey_segment(exec, &survey, &exec->session->batch->segment);
    bool has_texts = survey.unknown_count == 0 || lookup_texts(exec, survey.unknown, survey.unknown_count);
    if (has_texts) {
        plan_segment(exec, &survey, ret_plan);
    }
    buffer_release(&survey.entries);
    return has_texts;
}
