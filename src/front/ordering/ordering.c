#include "front/ordering/ordering.h"

#include "base/mutant.h"
#include "front/commands/commands.h"
#include "front/ordering/runs.h"
#include "front/scripts/scripted.h"
#include "front/transactions/survey.h"
#include "ring/database.h"

/* Other commands concern only the connection or the node, and wait by themselves if they have to. */
static bool is_ordered(const struct command *command) {
    return command->keys.first != 0 || (command->flags & (COMMAND_WRITE | COMMAND_READONLY)) != 0 ||
           command->group == GROUP_PUBSUB || command->group == GROUP_SCRIPTING || command->run == run_exec;
}

/* A command of a bulk load: it stores, adds to or removes one key, and has no condition. */
static bool is_plain_write(const struct call *call) {
    command_handler *run = call->command->run;
    if (run == run_mset || run == run_del) {
        return call->count == (run == run_mset ? 3 : 2);
    }
    if (run == run_expire || run == run_pexpire || run == run_expireat || run == run_pexpireat) {
        return call->count == 3;
    }
    return call_may_skip_read(call) || run == run_incr || run == run_incrby || run == run_decr || run == run_decrby ||
           run == run_restore;
}

enum overlap ordering_overlap_of(const struct call *call) {
    const struct command *command = call->command;
    if (command->run == run_publish || command->run == run_spublish) {
        return OVERLAP_MESSAGES;
    }
    if (command->keys.first == 0 || (command->flags & COMMAND_BLOCKING) != 0 || command_runs_script(command)) {
        return OVERLAP_NONE;
    }
    const bool is_own = !command_runs_on_copies(command); /* such as GRAMME.PUT, which can be in no run */
    if (!is_own && (command->flags & COMMAND_READONLY) != 0) {
        return OVERLAP_READS;
    }
    const bool is_bulk =
        is_own ? command->group != GROUP_TRANSACTIONS && command->keys.first == 1 : is_plain_write(call);
    return call->front->options.ordering == ORDERING_BULK && is_bulk ? OVERLAP_WRITES : OVERLAP_NONE;
}

/* A MULTI block that runs command by command was too large for a transaction, and would take too long in order. */
static bool keeps_order(const struct call *call) {
    const struct session *session = call->session;
    return call->front->options.ordering != ORDERING_PER_KEY &&
           session->order.position >= session->order.unordered_until &&
           (session->batch == NULL || !session->batch->is_running);
}

static bool may_write_key(const struct call *call) {
    const struct view key = database_stored(call->session->database, call->arguments[1], call->turn->arena);
    const struct busy_keys *busy = &call->front->busy_keys;
    const uint64_t hash = hash64(key, 0);
    return busy_keys_allow(busy, call->session->id, hash, KEY_USE_WRITE) ||
           (call_is_repeatable_set(call) && busy_keys_have_short_line(busy, call->session->id, hash));
}

static bool may_overlap(const struct call *call, enum overlap overlap) {
    const struct session_order *order = &call->session->order;
    if (overlap == OVERLAP_NONE || overlap != order->overlap) {
        return false;
    }
    return overlap != OVERLAP_WRITES || (call->command == order->command && may_write_key(call));
}

static bool reads_several_keys(const struct call *call) {
    const struct command *command = call->command;
    if (command->keys.first == command->keys.last && command->keys.counted_by == 0 && !command_sorts(command)) {
        return false;
    }
    const size_t first = command_next_key(command, call->arguments, call->count, 0);
    return command_next_key(command, call->arguments, call->count, first) != 0 ||
           (command_sorts(command) && command_next_pattern(call->arguments, call->count, 0) != 0);
}

static bool may_begin_run(const struct session_order *order) {
    return order->ahead.size > 0 && order->position >= order->single_until &&
           (order->has_waited || order->position >= order->uniform_until);
}

bool ordering_admits(struct call *call) {
    struct session *session = call->session;
    struct session_order *order = &session->order;
    if (!is_ordered(call->command)) {
        /* It may change the database or the protocol, which all reads in flight must share. And it must not pass for a
         * PUBLISH that has ended, whose messages go ahead of the commands that wait. */
        const bool is_over = order->overlap == OVERLAP_MESSAGES && session->in_flight == 0;
        order->overlap = order->overlap == OVERLAP_READS || is_over ? OVERLAP_NONE : order->overlap;
        return true;
    }
    const enum overlap overlap = ordering_overlap_of(call);
    if (!keeps_order(call)) {
        /* A subscription must still not overtake the connection's own messages. */
        const bool subscribes = call->command->group == GROUP_PUBSUB && overlap != OVERLAP_MESSAGES;
        order->overlap = OVERLAP_ANY;
        return !subscribes || !call_must_wait_alone(call);
    }
    if (session->in_flight > 0 && !may_overlap(call, overlap) && !MUTANT(PIPELINE_OVERLAPS)) {
        order->has_waited = true;
        return !call_must_wait_alone(call);
    }
    if (session->in_flight == 0) {
        call->has_to_wait = may_begin_run(order) && run_begin(call);
        order->has_waited = false;
        if (call->has_to_wait) {
            order->overlap = OVERLAP_NONE;
            return false;
        }
        order->overlap = overlap;
        order->command = call->command;
        order->database = session->database;
    }
    if (overlap == OVERLAP_READS) {
        order->read = reads_several_keys(call) ? READ_OF_SEVERAL_KEYS
                      : session->in_flight > 0 ? READ_BEHIND
                                               : READ_FIRST;
    }
    return true;
}
