/* Turns a leader's news (terms.h) into one section for each follower that needs one (leader.h).
 *
 * Every follower gets every change, but only the fastest ones that a majority needs get it at once. A question without
 * changes goes to those alone. A follower that has missed a change gets the whole log instead of the next one. */
#ifndef GRAMME_CORE_CONSENSUS_SECTIONS_H
#define GRAMME_CORE_CONSENSUS_SECTIONS_H

#include "consensus/terms.h"

/* Does nothing if there is no news, or only news that can wait. streams_flush() must follow. */
void sections_send(struct shard *shard, struct leader *leader);
/* Whether somebody waits for the log's first entry to be retired. */
bool sections_are_hurried(const struct leader *leader);

#endif
