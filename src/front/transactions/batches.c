#include "front/transactions/batches.h"

#include "front/commands/commands.h"
#include "front/scripts/scripted.h"
#include "front/transactions/survey.h"
#include "front/transactions/watched.h"
#include "ring/database.h"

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

/* ---- single commands ---- */

static bool may_join(const struct command *command) {
    return command_runs_script(command) || command_runs_on_copies(command) || command_blocks_on_keys(command);
}

/* For a command that may join the transaction. PING and its like can as well run in the session. */
static bool needs_transaction(const struct command *command) {
    return command->keys.first != 0 || command_counts_as_write(command);
}

/* For a command that may not join the transaction. */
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

/* ---- the layout ---- */

static const struct command *first_of(const struct command *earlier, const struct command *later) {
    return earlier != NULL ? earlier : later;
}

void batch_note_queued(const struct call *call) {
    const struct command *command = call->command;
    struct batch *batch = call->session->batch;
    struct batch_layout *layout = &batch->layout;
    const bool writes = command_counts_as_write(command);
    layout->has_transaction = layout->has_transaction || call->session->watched_count > 0;
    if (may_join(command)) {
        if (needs_transaction(command)) {
            const struct command *barrier = first_of(layout->before_reads, writes ? layout->before_writes : NULL);
            layout->obstacle = first_of(layout->obstacle, barrier);
            layout->has_transaction = true;
        }
    } else if (writes && command->keys.first != 0) {
        /* GRAMME.PUT and its like commit on their own, so they must be the only command on keys. */
        layout->obstacle = first_of(layout->obstacle, layout->has_transaction ? command : NULL);
        layout->before_reads = first_of(layout->before_reads, command);
        layout->has_transaction = true;
    } else if (!is_barrier(command)) {
        return;
    } else if (!layout->has_transaction) {
        layout->prefix_count = batch->count;
    } else if ((command->flags & COMMAND_READONLY) != 0) {
        layout->before_writes = first_of(layout->before_writes, command);
    } else {
        layout->before_reads = first_of(layout->before_reads, command);
    }
}

/* ---- segments ---- */

static enum command_place survey_command(struct call *call, struct segment_survey *survey) {
    const struct command *command = call->command;
    uint8_t database = call->session->database;
    const bool selects = selects_database(call, &database);
    survey->has_session_command =
        survey->has_session_command || !(command_runs_script(command) || command_runs_on_copies(command));
    /* A command that the user may no longer run goes to the session, which denies it and records that. */
    if (!(selects || may_join(command)) || call_is_denied(call)) {
        return PLACE_SESSION;
    }
    survey_add(&survey->transaction, call);
    survey->has_select = survey->has_select || selects;
    call->session->database = database;
    return selects ? PLACE_BOTH : PLACE_TRANSACTION;
}

/* Surveys all remaining commands. The session's database follows their SELECTs meanwhile. */
static void survey_segment(struct call *exec, struct segment_survey *survey, struct batch *batch) {
    struct call call = *exec;
    bool is_past_barrier = false;
    for (struct reader reader = reader_of(buffer_view(&batch->commands)); reader_left(&reader) > 0;) {
        struct view *arguments;
        call.count = batch_read_queued(&reader, exec->turn->arena, &arguments);
        call.arguments = arguments;
        call.command = command_named(exec->front, arguments, call.count);
        is_past_barrier = is_past_barrier || call.command == batch->layout.before_reads;
        buffer_append_byte(&batch->segment.places,
                           (uint8_t)(is_past_barrier ? PLACE_SESSION : survey_command(&call, survey)));
    }
    batch->segment.database = exec->session->database;
    exec->session->database = survey->transaction.first_database;
}

/* Leaves the next commands to the session. */
static void place_in_session(struct segment *segment, size_t count) {
    buffer_clear(&segment->places);
    for (size_t i = 0; i < count; i++) {
        buffer_append_byte(&segment->places, PLACE_SESSION);
    }
}

/* ---- the segment's transaction ---- */

/* Clients send such a batch for the sake of isolation, and not merely to save round trips. */
static bool looks_like_transaction(const struct segment_survey *segment) {
    const struct survey *survey = &segment->transaction;
    return survey->command_count > 1 && survey->key_count > 0 && !segment->has_session_command &&
           (survey->is_in_one_slot || !survey->only_sets_and_reads);
}

static bool is_pipeline(const struct session *session, const struct segment_survey *segment) {
    return session->watched_count == 0 && !segment->transaction.has_linearizable_key &&
           (!looks_like_transaction(segment) || segment->transaction.key_count > SHORT_KEYS_MAX);
}

/* The plan's operation borrows from `encoded`. */
static struct transaction_plan plan_transaction(struct call *exec, const struct segment_survey *segment,
                                                struct buffer *encoded) {
    const struct session *session = exec->session;
    const struct survey *survey = &segment->transaction;
    struct script_message message = survey_message(survey, exec->front, SCRIPT_BATCH, session->protocol);
    message.watched = watched_keys(session, exec->turn->arena, &message.watched_count);
    script_message_encode(encoded, &message);
    const bool is_bulk = is_pipeline(session, segment);
    const bool has_keys = survey->key_count > 0 || message.watched_count > 0;
    const struct view first = survey->key_count == 0 && has_keys ? message.watched[0].key : survey->first;
    struct transaction_request request = {
        /* The batch may end before the operation is submitted, so the key is copied. */
        .key = arena_copy(exec->turn->arena, first),
        .payload = buffer_view(encoded),
        .is_bulk = is_bulk,
        .uses_other_keys = survey->has_several_keys,
        .spans_slots = !survey->is_in_one_slot,
        .must_run_locally = segment->has_select || !has_keys,
        .may_be_throttled = message.watched_count == 0 && !survey->has_script,
        .has_few_keys = is_bulk && looks_like_transaction(segment) && survey_has_few_keys(survey, exec->turn),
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
        place_in_session(segment, buffer_size(&segment->places));
    }
    segment->is_whole_batch = !batch->is_running && survey->command_count == batch->count;
}

bool batch_plan(struct call *exec, struct batch_plan *ret_plan) {
    struct batch *batch = exec->session->batch;
    *ret_plan = (struct batch_plan){0};
    if (!batch->is_running && batch->layout.prefix_count > 0) {
        place_in_session(&batch->segment, batch->layout.prefix_count);
        return true;
    }
    struct segment_survey segment = {.transaction = survey_begin(exec->session->database)};
    struct survey *survey = &segment.transaction;
    buffer_clear(&batch->segment.places);
    survey_segment(exec, &segment, batch);
    bool has_texts = survey->unknown_count == 0 || lookup_texts(exec, survey->unknown, survey->unknown_count);
    if (has_texts) {
        plan_segment(exec, &segment, ret_plan);
    }
    buffer_release(&survey->entries);
    return has_texts;
}
