#include "transactions/transaction_group.h"

#include "links/progress.h"
#include "routing/router.h"
#include "shared/shard_state.h"
#include "transactions/execution/execution.h"

struct script_message group_member_message(const struct group_member *member, struct arena *arena) {
    struct script_message message;
    const bool is_valid = script_message_decode(member->operation.value, arena, &message);
    ENSURE(is_valid && message.watched_count == 0);
    return message;
}

uint32_t group_member_left_ms(const struct shard *shard, const struct group_member *member) {
    const uint64_t now_ns = shard_now(shard).ns;
    if (member->operation.transaction.is_throttled) {
        return member->operation.deadline_ms;
    }
    return now_ns < member->deadline.ns ? (uint32_t)((member->deadline.ns - now_ns) / NS_PER_MS) : 0;
}

bool group_has_remote_member(const struct transaction_group *group) {
    for (const struct group_member *member = group_first(group); member != NULL; member = group_next(group, member)) {
        if (origin_is_remote(&member->origin, &member->operation)) {
            return true;
        }
    }
    return false;
}

void group_restart_deadlines(struct shard *shard, struct transaction_group *group) {
    for (struct group_member *member = group_first(group); member != NULL; member = group_next(group, member)) {
        member->deadline = instant_after_ms(shard_now(shard), member->operation.deadline_ms);
        progress_report(shard, &member->origin, PROGRESS_WORK, 0);
    }
}

/* ---- the operation ---- */

/* A group is as strict as its strictest member. It leaves each member a third of its time, to run again alone. */
static void add_demands(const struct shard *shard, struct operation *shared, const struct group_member *member) {
    const struct operation *own = &member->operation;
    const uint32_t left_ms = group_member_left_ms(shard, member);
    const uint32_t time_ms = own->transaction.is_throttled ? left_ms : left_ms - left_ms / 3;
    shared->deadline_ms = time_ms < shared->deadline_ms ? time_ms : shared->deadline_ms;
    shared->flags &= own->flags;
    shared->transaction.is_impatient |= own->transaction.is_impatient;
    shared->write_quorum = shared->write_quorum == own->write_quorum ? own->write_quorum : 0;
    shared->footprint = shared->footprint != 0 && own->footprint != 0 ? shared->footprint | own->footprint : 0;
}

struct operation group_operation(struct shard *shard, const struct transaction_group *group) {
    struct arena *scratch = &shard->scratch;
    struct operation shared = group_first(group)->operation;
    struct view *keys = NULL;
    size_t key_count = 0;
    for (const struct group_member *member = group_first(group); member != NULL; member = group_next(group, member)) {
        const struct script_message message = group_member_message(member, scratch);
        add_demands(shard, &shared, member);
        for (size_t i = 0; i < message.key_count; i++) {
            keys = arena_grow(scratch, keys, key_count, sizeof(*keys));
            keys[key_count++] = database_stored(message.database, message.keys[i], scratch);
        }
    }
    struct buffer encoded = {0};
    script_message_encode(&encoded, &(struct script_message){.keys = keys, .key_count = key_count, .protocol = 2});
    shared.attempt = (struct attempt){0};
    shared.key = arena_copy(scratch, shared.key);
    shared.value = arena_adopt(scratch, &encoded);
    shared.transaction = (struct transaction_options){.on_keys = true, .is_impatient = shared.transaction.is_impatient};
    return shared;
}

/* ---- the run ---- */

/* After this time a brief group starts no more members, and commits what it has. */
static uint64_t brief_run_ns(const struct shard *shard) {
    enum { RUNS_PER_DEADLINE = 8 };
    return shard->options.deadline_ms * NS_PER_MS / RUNS_PER_DEADLINE;
}

bool group_has_slow_member(const struct shard *shard, const struct operation *operation, uint64_t ran_ns) {
    return transaction_must_be_brief(operation) && operation->transaction.group->running != NULL &&
           ran_ns > 2 * brief_run_ns(shard);
}

bool execution_count_once(struct execution *execution) {
    const struct transaction_group *group = execution->run.job.operation->transaction.group;
    if (group == NULL) {
        return true;
    }
    struct group_member *member = group->member_count > 1 ? group->running : group_first(group);
    const bool is_first = !member->has_finished_run;
    member->has_finished_run = true;
    return is_first;
}

static size_t effect_bytes(const struct execution *execution) {
    return execution->run.written_bytes + buffer_size(&execution->published);
}

/* Returns false if the run cannot be committed. */
static bool run_member(struct execution *execution, struct group_member *member) {
    const struct script_message message = group_member_message(member, &execution->memory);
    const size_t effects_before = effect_bytes(execution);
    buffer_clear(&execution->reply);
    execution->run.steps = STEPS_NEVER;
    execution_call_program(execution, &member->operation, &message);
    member->has_effect = effect_bytes(execution) > effects_before;
    execution_serve_blocked(execution);
    const size_t reply_bytes = buffer_size(&execution->reply);
    return execution_goes_on(execution) &&
           execution_reserve(execution, reply_bytes > member->operation.value.size ? reply_bytes : 0);
}

void group_run_members(struct execution *execution, struct transaction_group *group) {
    struct shard *shard = execution->shard;
    const uint64_t until_ns = group->is_throttled ? UINT64_MAX : core_work_clock(shard) + brief_run_ns(shard);
    struct buffer replies = {0};
    for (struct group_member *member = group_first(group); member != NULL; member = group_next(group, member)) {
        member->has_effect = false;
    }
    group->running = group_first(group);
    while (group->running != NULL && execution_begin_command(execution) && run_member(execution, group->running)) {
        write_sized(&replies, buffer_view(&execution->reply));
        const bool has_room =
            core_work_clock(shard) < until_ns && buffer_size(&replies) < shard->load.budget.reply_bytes / 2;
        group->running = has_room ? group_next(group, group->running) : NULL;
    }
    buffer_release(&execution->reply);
    execution->reply = replies;
}
