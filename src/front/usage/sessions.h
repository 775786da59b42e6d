/* Feeds the commands of Redis sessions into their shard's usage (usage.h). A command only raises its session's totals,
 * and the sessions are charged once a second. */
#ifndef GRAMME_FRONT_USAGE_SESSIONS_H
#define GRAMME_FRONT_USAGE_SESSIONS_H

#include "front/state.h"

void usage_sample_command(struct front *front, struct session *session, const struct resp_command *command,
                          struct sampler *sampler);

/* Call this after the dispatch of each command that the client has sent. */
static inline void usage_count_command(struct front *front, struct session *session,
                                       const struct resp_command *command) {
    /* A GET or a SET causes load only in large numbers, but a few reads of a large collection are enough. */
    enum { CHEAP_ARGUMENTS_MAX = 6 };
    const bool is_cheap = command->count <= CHEAP_ARGUMENTS_MAX && session->last_command != NULL &&
                          session->last_command->group == GROUP_STRING;
    struct sampler *sampler = is_cheap ? &front->usage.cheap_commands : &front->usage.commands;
    session->commands++;
    if (sampler_is_due(sampler)) {
        usage_sample_command(front, session, command, sampler);
    }
}

/* Call this before the session closes, or changes its user. */
void usage_charge_session(struct front *front, struct session *session);
void front_usage_tick(struct front *front, struct instant now);
/* Like usage_write_report(), with the latest work of all sessions. */
void front_report_usage(struct front *front, struct instant now, struct buffer *report);

#endif
