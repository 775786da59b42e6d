#include "front/ordering/runs.h"

#include "front/commands/commands.h"
#include "front/key_consistency.h"
#include "front/ordering/ordering.h"
#include "front/pending/answer.h"
#include "front/transactions/replies.h"
#include "front/scripts/reports.h"
#include "front/scripts/scripted.h"
#include "wire/operations/operation_cost.h"

enum {
    SCRIPT_WEIGHT = 8,                 /* a script counts as so many commands */
    TEXT_BYTES_PER_WEIGHT = 16 * 1024, /* the run has the text of each EVALSHA, which the input does not show */
    /* A transaction on several keys takes about as long as two commands, one after the other. */
    SERIES_WITHOUT_RUN_MAX = 2,
    /* Commands that overlap in series of this length are cheaper without locks, in spite of the round trips. */
    LONG_SERIES_COMMANDS = 64,
    WEIGHT_MAX_FLOOR = 32, /* shorter runs would spend most of their time on their commits */
};

/* The commands that could form a run. A *series* is a stretch of them that could overlap instead. */
struct candidates {
    struct call *calls;
    size_t count;
    size_t weight;
    uint64_t end; /* the position behind the last */
    uint32_t series_count;
    enum overlap overlap;  /* of the last series */
    struct view first_key; /* NULL data: none yet */
    bool has_several_keys;
    bool is_cut; /* to fit into the window */
    unsigned key_mix;
};

/* ---- choosing the commands ---- */

/* Each of these states changes how a single command is admitted or answered. */
static bool session_may_run(const struct call *call) {
    const struct session *session = call->session;
    return session->batch == NULL && session->user != NULL && session->replies == REPLIES_ON &&
           session->cache == NULL && !session_monitors(session) && !front_holds(call->front, true) &&
           (session->protocol > 2 || listening_count(&session->listening) == 0) &&
           !reservations_are_full(call->front, session->backlog.counted_bytes);
}

static bool may_join(struct call *call) {
    const struct command *command = call->command;
    if (command == NULL || !command_accepts(command, call->count) || (command->flags & COMMAND_BLOCKING) != 0) {
        return false;
    }
    if (command->group == GROUP_PUBSUB && listening_count(&call->session->listening) > 0) {
        return false; /* its own message must come right behind its reply */
    }
    const bool may_run = command_runs_script(command)
                             ? script_is_at_hand(call)
                             : command_runs_on_copies(command) && command->subcommand_count == 0;
    return may_run && !call_is_denied(call) && !call_finds_redirect(call);
}

static void note_series(struct candidates *candidates, const struct call *call) {
    const enum overlap overlap = ordering_overlap_of(call);
    if (overlap == OVERLAP_NONE || overlap != candidates->overlap) {
        candidates->series_count++;
        candidates->overlap = overlap;
    }
}

static void add_candidate(struct candidates *candidates, const struct call *call, uint64_t end) {
    note_series(candidates, call);
    for (size_t key = command_next_key(call->command, call->arguments, call->count, 0);
         key != 0 && !candidates->has_several_keys;
         key = command_next_key(call->command, call->arguments, call->count, key)) {
        candidates->first_key = candidates->first_key.data != NULL ? candidates->first_key : call->arguments[key];
        candidates->has_several_keys = !view_equal(candidates->first_key, call->arguments[key]);
    }
    candidates->calls = arena_grow(call->turn->arena, candidates->calls, candidates->count, sizeof(*call));
    candidates->calls[candidates->count++] = *call;
    candidates->weight +=
        command_runs_script(call->command) ? SCRIPT_WEIGHT + script_text_bytes(call) / TEXT_BYTES_PER_WEIGHT : 1;
    candidates->end = end;
}

/* Parses the next command into the call. Returns false if it is incomplete or malformed. */
static bool read_ahead(struct call *call, struct view *ahead) {
    struct resp_parser *parser = &call->front->lookahead;
    struct resp_command command;
    size_t consumed;
    if (ahead->size == 0) {
        return false;
    }
    if (resp_parse(parser, *ahead, &consumed, &command) != RESP_COMMAND) {
        resp_parser_release(parser);
        *parser = (struct resp_parser){0};
        return false;
    }
    /* The arguments of an inline command may be in the parser's memory. */
    struct view *arguments = ARENA_ARRAY(call->turn->arena, struct view, command.count);
    for (size_t i = 0; i < command.count; i++) {
        arguments[i] =
            ahead->data[0] == '*' ? command.arguments[i] : arena_copy(call->turn->arena, command.arguments[i]);
    }
    call->arguments = arguments;
    call->count = command.count;
    call->command = command_named(call->front, arguments, command.count);
    *ahead = view_slice(*ahead, consumed, ahead->size - consumed);
    return true;
}

/* A pipeline of reads is one series, and is not worth parsing twice. Returns false if the first two commands suggest
 * that, unless overlapping has just failed. */
static bool find_candidates(const struct call *first, struct candidates *candidates) {
    const struct session *session = first->session;
    const uint64_t start = session->received_bytes - session->order.ahead.size;
    const size_t used = (size_t)(start - session->order.position);
    const size_t room = used < RUN_BYTES_MAX ? RUN_BYTES_MAX - used : 0;
    const size_t size = session->order.ahead.size < room ? session->order.ahead.size : room;
    struct view ahead = view_slice(session->order.ahead, 0, size);
    struct call call = *first;
    const uint64_t followers_max = user_rate_allowance(first->front, session);
    const uint64_t weight_max = max_u64(flow_batch_max_ns(&session->flow) / COST_LOCK_NS, WEIGHT_MAX_FLOOR);
    while (may_join(&call) && (candidates->key_mix |= call_key_mix(&call)) != KEYS_MIXED) {
        add_candidate(candidates, &call, start + size - ahead.size);
        if (!session->order.has_waited && candidates->count == 2 && candidates->series_count == 1) {
            return false;
        }
        candidates->is_cut = candidates->weight >= weight_max && ahead.size > 0;
        if (candidates->is_cut || candidates->weight >= RUN_COMMANDS_MAX || candidates->count > followers_max ||
            !read_ahead(&call, &ahead)) {
            break;
        }
    }
    return true;
}

static bool is_worth_a_run(const struct candidates *candidates) {
    return candidates->series_count > (candidates->has_several_keys ? SERIES_WITHOUT_RUN_MAX : 1) &&
           candidates->count < (size_t)candidates->series_count * LONG_SERIES_COMMANDS;
}

/* ---- the transaction ---- */

void run_submit(struct front *front, struct pending *pending, const struct survey *survey, const struct turn *turn,
                struct instant first_try) {
    const struct script_message message = survey_message(survey, front, SCRIPT_PIPELINE, pending->protocol);
    struct buffer encoded = {0};
    script_message_encode(&encoded, &message);
    struct transaction_plan plan = transaction_plan(&(struct transaction_request){
        .key = arena_copy(turn->arena, survey->first),
        .payload = buffer_view(&encoded),
        .is_bulk = true,
        .may_split = true,
        .uses_other_keys = survey->has_several_keys,
        .spans_slots = !survey->is_in_one_slot,
        .must_run_locally = survey->key_count == 0,
        .may_be_throttled = !survey->has_script,
        .has_few_keys = survey_has_few_keys(survey, turn),
        .is_read_only = !survey->has_write,
    });
    plan.operation.first_try = first_try;
    plan.operation.transaction.is_impatient = true;
    plan.operation.transaction.failed_snapshots =
        SNAPSHOT_TRIES_MAX; /* pipelined reads have done without locks already */
    pending_submit(front, pending, 0, &plan.operation);
    buffer_release(&encoded);
}

static void finish_run(struct answer *answer) {
    const struct result *result = answer->result;
    struct session_order *order = &answer->pending->session->order;
    struct run *run = &order->run;
    buffer_clear(&run->replies);
    if (result->outcome == OUTCOME_DONE) {
        run->outcome = RUN_COMMITTED;
        buffer_append_view(&run->replies, report_strip(answer));
    } else if (result->outcome == OUTCOME_INDOUBT || result->reason == REASON_KILLED) {
        run->outcome = result->outcome == OUTCOME_INDOUBT ? RUN_IN_DOUBT : RUN_KILLED;
        resp_write_error(&run->replies, outcome_text(result->outcome, result->detail));
    } else {
        return;
    }
    run->end = order->single_until;
}

static const struct pending_kind run_kind = {
    .gather = report_deliver, .finish = finish_run, .is_alone = true, .outlives_session = true};

bool run_begin(struct call *call) {
    struct session *session = call->session;
    if (!session_may_run(call)) {
        return false;
    }
    struct candidates candidates = {0};
    if (!find_candidates(call, &candidates)) {
        session->order.uniform_until = session->received_bytes;
        return false;
    }
    const bool is_worthwhile = is_worth_a_run(&candidates) && session->reservation.wait != MEMORY_WAIT_EXPIRED;
    if (is_worthwhile && !reservations_admit_run(call, candidates.calls, candidates.count,
                                                 (size_t)(candidates.end - session->order.position))) {
        return true;
    }
    session->order.single_until = candidates.end;
    if (!is_worthwhile) {
        return false;
    }
    if (candidates.is_cut) {
        flow_note_batch_cut(&session->flow);
    }
    user_rate_pay(call->front, session, candidates.count - 1, candidates.end);
    struct survey survey = survey_begin(session->database);
    for (size_t i = 0; i < candidates.count; i++) {
        survey_add(&survey, &candidates.calls[i]);
    }
    struct pending *pending = pending_begin(call->front, session, &run_kind, 1);
    pending->command = NULL; /* the transaction counts its commands */
    call->front->statistics.runs++;
    /* A new connection has no earlier result from which the window could tell what the locks cost. */
    session->result_cost_ns = max_u64(session->result_cost_ns, candidates.weight * COST_LOCK_NS);
    run_submit(call->front, pending, &survey, call->turn, (struct instant){0});
    buffer_release(&survey.entries);
    return true;
}

/* ---- the replies ---- */

/* A plain SET that needs no leader may take effect twice, so it is repeated too. */
static bool must_run_again(const struct call *call, enum run_outcome outcome) {
    if (outcome == RUN_KILLED) {
        return !command_runs_script(call->command);
    }
    return outcome == RUN_IN_DOUBT &&
           (!command_counts_as_write(call->command) ||
            (call_is_repeatable_set(call) && !call_needs_leader(call) && call->command->run != run_mset));
}

bool run_replay(struct front *front, struct session *session, const struct view *arguments, size_t count,
                const struct turn *turn) {
    struct run *run = &session->order.run;
    const struct call call = {.front = front,
                              .session = session,
                              .command = command_named(front, arguments, count),
                              .arguments = arguments,
                              .count = count,
                              .turn = turn};
    if (must_run_again(&call, run->outcome)) {
        return false;
    }
    struct view replies = buffer_view(&run->replies);
    const struct view reply = replies_take(&replies, 1);
    const bool is_script = command_runs_script(call.command);
    session->last_command = call.command;
    session->has_looked_up = false;
    if (run->outcome != RUN_COMMITTED) {
        latency_error(front, view_slice(reply, 1, reply.size - 1));
    }
    if (run->outcome != RUN_COMMITTED || is_script) {
        latency_count(front, call.command, view_starts_with(reply, VIEW("-")));
    }
    if (run->outcome == RUN_IN_DOUBT && is_script) {
        session->is_closing = true; /* as for a script on its own (commands/scripts.c) */
        return true;
    }
    call_replay(front, session, arguments, count, reply, turn);
    if (run->outcome == RUN_COMMITTED) {
        buffer_consume(&run->replies, reply.size);
        buffer_shrink(&run->replies, 0);
    }
    return true;
}
