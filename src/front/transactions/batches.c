#include "front/transactions/batches.h"

#include "front/commands/commands.h"
#include "front/scripts/scripted.h"
#include "front/transactions/survey.h"
#include "front/transactions/watched.h"
#include "ring/database.h"

/* With more keys, BUSY probably means that the locks do not fit into the coordinators' memory. */
enum { MANY_LOCKS = 1024 };

/* What is known about the segment's commands so far. */
struct segment_survey {
    struct survey transaction;
    bool has_select;
    bool has_session_command; /* one that is neither a script nor runs on copies */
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
    return reason_is_limit(result->reason);
}

/* ---- single commands ---- */

static bool is_barrier(const struct command *command) {
    const struct view name = view_of_string(command->parent != NULL ? command->parent : command->name);
    return (command->flags & (COMMAND_WRITE | COMMAND_READONLY)) != 0 || command->group == GROUP_SCRIPTING ||
           command->run == run_hello || command->run == run_auth || command->run == run_client_tracking ||
           command->run == run_client_caching || view_equal(name, VIEW("acl")) ||
           view_starts_with(name, VIEW("gramme."));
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

/* ---- segments ---- */

/* Returns false for a barrier. */
static bool survey_command(struct call *call, struct segment_survey *survey, struct segment *segment) {
    const struct command *command = call->command;
    uint8_t database = call->session->database;
    bool runs_anywhere = command_runs_script(command) || command_runs_on_copies(command);
    bool joins = runs_anywhere || command_blocks_on_keys(command) || selects_database(call, &database);
    if (!joins && is_barrier(command)) {
        return false;
    }
    survey->has_session_command = survey->has_session_command || !runs_anywhere;
    /* A command that the user may no longer run goes to the session, which denies it and records that. */
    joins = joins && !call_is_denied(call);
    buffer_append_byte(&segment->places, joins ? PLACE_TRANSACTION : PLACE_SESSION);
    if (joins) {
        survey_add(&survey->transaction, call);
        survey->has_select = survey->has_select || command->run == run_select;
        call->session->database = database;
    }
    return true;
}

/* The session's database follows the segment's SELECTs meanwhile. */
static void survey_segment(struct call *exec, struct segment_survey *survey, struct segment *segment) {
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
    exec->session->database = survey->transaction.first_database;
}

const struct command *batch_barrier_before_write(struct call *exec) {
    const struct command *barrier = NULL;
    for (struct reader reader = reader_of(buffer_view(&exec->session->batch->commands)); reader_left(&reader) > 0;) {
        struct view *arguments;
        const size_t count = batch_read_queued(&reader, exec->turn->arena, &arguments);
        const struct command *command = command_named(exec->front, arguments, count);
        const bool joins =
            command_runs_script(command) || command_runs_on_copies(command) || command_blocks_on_keys(command);
        if (barrier != NULL && joins && command_counts_as_write(command)) {
            return barrier;
        }
        barrier = barrier == NULL && !joins && is_barrier(command) ? command : barrier;
    }
    return NULL;
}

void segment_run_one_by_one(struct segment *segment) {
    size_t count = buffer_size(&segment->places);
    if (count > 0) {
        memset(segment->places.data + segment->places.begin, PLACE_SESSION, count);
    }
}

/* ---- the segment's transaction ---- */

/* Clients send such a batch for the sake of isolation, and not merely to save round trips. */
static bool looks_like_transaction(const struct segment_survey *segment) {
    const struct survey *survey = &segment->transaction;
    return survey->command_count > 1 && survey->key_count > 0 && !segment->has_session_command &&
           (survey->is_in_one_slot || !survey->only_sets_and_reads);
}

static enum atomicity atomicity_of(const struct session *session, const struct segment_survey *segment) {
    if (session->watched_count > 0 || segment->transaction.has_linearizable_key) {
        return ATOMICITY_REQUIRED;
    }
    return looks_like_transaction(segment) && segment->transaction.key_count <= SHORT_KEYS_MAX ? ATOMICITY_PREFERRED
                                                                                               : ATOMICITY_OPTIONAL;
}

/* The plan's operation borrows from `encoded`. */
static struct transaction_plan plan_transaction(struct call *exec, const struct segment_survey *segment,
                                                struct buffer *encoded) {
    const struct session *session = exec->session;
    const struct survey *survey = &segment->transaction;
    struct script_message message = survey_message(survey, exec->front, SCRIPT_BATCH, session->protocol);
    message.watched = watched_keys(session, exec->turn->arena, &message.watched_count);
    script_message_encode(encoded, &message);
    const enum atomicity atomicity = atomicity_of(session, segment);
    const bool has_keys = survey->key_count > 0 || message.watched_count > 0;
    const struct view first = survey->key_count == 0 && has_keys ? message.watched[0].key : survey->first;
    struct transaction_request request = {
        /* The batch may end before the operation is submitted, so the key is copied. */
        .key = arena_copy(exec->turn->arena, first),
        .payload = buffer_view(encoded),
        .atomicity = atomicity,
        .uses_other_keys = survey->has_several_keys,
        .spans_slots = !survey->is_in_one_slot,
        .must_run_locally = segment->has_select || !has_keys,
        .may_be_throttled = message.watched_count == 0 && !survey->has_script,
        .has_few_keys = atomicity == ATOMICITY_OPTIONAL && looks_like_transaction(segment) &&
                        survey_has_few_keys(survey, exec->turn),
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

static void plan_segment(struct call *exec, const struct segment_survey *surveyed, struct batch_plan *plan) {
    const struct session *session = exec->session;
    const struct survey *survey = &surveyed->transaction;
    struct batch *batch = session->batch;
    struct segment *segment = &batch->segment;
    /* A single command is atomic by itself, unless it reads several keys. */
    const bool has_several_steps = survey->command_count > 1 || survey->reads_several_keys;
    plan->has_transaction =
        session->watched_count > 0 || ((survey->key_count > 0 || survey->publishes) && has_several_steps);
    if (plan->has_transaction) {
        plan->transaction = plan_transaction(exec, surveyed, &plan->encoded);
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
    struct segment_survey segment = {.transaction = survey_begin(exec->session->database)};
    struct survey *survey = &segment.transaction;
    *ret_plan = (struct batch_plan){0};
    survey_segment(exec, &segment, &exec->session->batch->segment);
    bool has_texts = survey->unknown_count == 0 || lookup_texts(exec, survey->unknown, survey->unknown_count);
    if (has_texts) {
        plan_segment(exec, &segment, ret_plan);
    }
    buffer_release(&survey->entries);
    return has_texts;
}
