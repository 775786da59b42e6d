#include "front/ordering/ordering.h"

#include "base/mutant.h"
#include "front/commands/commands.h"
#include "front/ordering/runs.h"
#include "front/scripts/scripted.h"

/* Other commands concern only the connection or the node, and wait by themselves if they have to. */
static bool is_ordered(const struct command *command) {
    return command->keys.first != 0 || (command->flags & (COMMAND_WRITE | COMMAND_READONLY)) != 0 ||
           command->group == GROUP_PUBSUB || command->group == GROUP_SCRIPTING || command->run == run_exec;
}

enum overlap ordering_overlap_of(const struct call *call) {
    const struct command *command = call->command;
    if (command->run == run_publish || command->run == run_spublish) {
        return OVERLAP_MESSAGES;
    }
    if (command->keys.first == 0 || (command->flags & COMMAND_BLOCKING) != 0 || command_runs_script(command)) {
        return OVERLAP_NONE;
    }
    const bool is_read = (command->flags & COMMAND_READONLY) != 0;
    if (command_runs_on_copies(command)) {
        return is_read ? OVERLAP_READS : OVERLAP_NONE;
    }
    /* Gramme's own commands can be in no run, and a restore would take a round trip for each key. */
    const bool is_of_restore = is_read || command->run == run_gramme_restore;
    return is_of_restore && call->front->options.ordering == ORDERING_BULK ? OVERLAP_SAME_COMMAND : OVERLAP_NONE;
}

static bool keeps_order(const struct call *call) {
    const struct session_order *order = &call->session->order;
    return call->front->options.ordering != ORDERING_PER_KEY && order->position >= order->unordered_until;
}

static bool may_overlap(const struct call *call, enum overlap overlap) {
    const struct session_order *order = &call->session->order;
    return overlap != OVERLAP_NONE && overlap == order->overlap &&
           (overlap != OVERLAP_SAME_COMMAND || call->command == order->command);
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
        order->has_waited = order->has_waited && session->reservation.wait == MEMORY_WAIT_COMMAND;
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
