/* Decides whether one Redis server could have given a history of requests and replies.
 *
 * It could if there is one serial order of all calls, in which
 * - every reply is the model's (model.h),
 * - each connection's calls are in the order in which they were sent, pipelined or not, and
 * - a call comes before every call that was sent after its deadline.
 *
 * A blocking pop that finds no item joins a queue. After each call, the queue's clients take the available items in
 * turn. A client may leave the queue without an item once its timeout has passed.
 *
 * Two kinds of event are optional. A call in doubt takes effect once, at any time after it was sent, or never. A key or
 * field that has a TTL may expire between any two calls. A history with such events has no CALL_BLOCKING_POP.
 *
 * The search is that of Wing and Gong (1993), and skips the states that it has seen, as Lowe (2017) proposed. */
#ifndef GRAMME_SIM_SERIAL_SEARCH_H
#define GRAMME_SIM_SERIAL_SEARCH_H

#include "sim/serial/model.h"

#include <stddef.h>

enum { CALL_STEPS_MAX = 3, CONNECTION_CALLS_MAX = 160, HISTORY_DOUBTS_MAX = 24 };

enum call_kind {
    CALL_ATOMIC,       /* a command or a script */
    CALL_EXEC,         /* a transaction that ran */
    CALL_FAILED_EXEC,  /* one that WATCH has cancelled */
    CALL_BLOCKING_POP, /* its only step is a STEP_POP, whose reply is 0 after a timeout */
};

enum call_outcome {
    OUTCOME_ANSWERED,
    OUTCOME_NO_EFFECT, /* its replies are ignored */
    OUTCOME_IN_DOUBT,  /* likewise; later calls of its connection may overtake it */
};

struct serial_call {
    enum call_kind kind;
    enum call_outcome outcome;
    bool has_no_watches; /* its connection has none when it is sent, perhaps because it is a new one */
    uint32_t step_count;
    struct step steps[CALL_STEPS_MAX];
    uint64_t sent_ns;
    uint64_t deadline_ns; /* it had taken effect by then: its reply had come, or one of its messages */
    /* For a blocking pop. No reply shows when it joins the queue, so the history must set a limit. */
    uint64_t arrived_by_ns;
    uint64_t times_out_ns;
};

struct serial_history {
    bool may_fail_any_exec; /* even if no watched key has changed */
    uint32_t call_counts[MODEL_CONNECTIONS];
    struct serial_call calls[MODEL_CONNECTIONS][CONNECTION_CALLS_MAX];
};

enum serial_verdict { SERIAL_ORDER_FOUND, SERIAL_NO_ORDER, SERIAL_SEARCH_TOO_LONG };

struct serial_result {
    enum serial_verdict verdict;
    /* The longest order that was found has this many calls of each connection. */
    uint32_t ordered[MODEL_CONNECTIONS];
    uint32_t stuck_connection; /* its next call is the most urgent of those that are left */
};

struct serial_result serial_search(const struct serial_history *history, size_t states_max);

#endif
