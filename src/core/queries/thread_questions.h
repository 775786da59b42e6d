/* Asks all threads of a region a question (wire/operations/thread_question.h): for PUBSUB, the texts of scripts, and
 * commands such as CLIENT PAUSE. Only reachable nodes are asked.
 *
 * SCRIPT LOAD and SCRIPT FLUSH also go to one node of each other region, which passes them on. The client does not wait
 * for that. */
#ifndef GRAMME_CORE_QUERIES_THREAD_QUESTIONS_H
#define GRAMME_CORE_QUERIES_THREAD_QUESTIONS_H

#include "ring/regions.h"
#include "shared/origin.h"
#include "wire/operations/share_message.h"

/* For a front end. The result's object is a listing_answer with the threads' sized answers. */
void thread_questions_begin(struct shard *shard, struct view question, uint32_t deadline_ms,
                            const struct origin *origin);
/* For a module. The result's object has the threads' sized answers. */
void thread_questions_ask_region(struct shard *shard, struct region region, struct view question,
                                 const struct origin *origin);
/* A SHARE_THREADS of another node, which is for all shards of this one. */
void thread_questions_relay(struct shard *shard, const struct share_ask *ask, uint32_t deadline_ms,
                            const struct origin *origin);
/* A SHARE_THREADS for this shard alone. */
void thread_questions_answer(struct shard *shard, const struct share_ask *ask, const struct origin *origin);

#endif
