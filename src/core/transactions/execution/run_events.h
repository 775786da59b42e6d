/* Collects the keyspace events of a script or a transaction in Redis' order. Its host publishes them after the commit.
 */
#ifndef GRAMME_CORE_TRANSACTIONS_EXECUTION_RUN_EVENTS_H
#define GRAMME_CORE_TRANSACTIONS_EXECUTION_RUN_EVENTS_H

#include "wire/events/event_message.h"

struct run_events {
    uint32_t flags; /* of `notify-keyspace-events` when the run began; 0: nothing is collected */
    struct buffer records;
    size_t command_start; /* of the present command's records */
};

void run_events_begin(struct run_events *run, uint32_t flags);
/* `label` is the `event` of the operation that has raised the events. */
void run_events_add(struct run_events *run, enum key_event label, const struct key_events *events, struct view key);

static inline void run_events_begin_command(struct run_events *run) {
    run->command_start = buffer_size(&run->records);
}

static inline void run_events_drop_command(struct run_events *run) {
    buffer_truncate(&run->records, run->command_start);
}

#endif
