/* Answers a commit poll (wire/transactions/commit_poll.h) and sums up the answers. thread_questions.h carries it to the
 * shards. */
#ifndef GRAMME_CORE_QUERIES_COMMIT_POLLS_H
#define GRAMME_CORE_QUERIES_COMMIT_POLLS_H

#include "wire/transactions/commit_poll.h"

struct shard;

/* Completes a front's question, which ends with the verb. The result lives in scratch memory. */
struct view commit_polls_add_region(struct shard *shard, struct view question);
/* Appends this shard's report, or nothing if the question is malformed. */
void commit_polls_report(struct shard *shard, struct view question, struct buffer *answer);
/* `reports` are sized. The encoded summary lives in scratch memory. */
struct view commit_polls_summarize(struct shard *shard, struct view reports);

#endif
