/* Questions to all threads of the node, each of which has sessions and a slow log of its own: CLIENT LIST, SLOWLOG GET
 * and the like. An OPERATION_THREAD goes to one shard after the other (a chain, pending_kind.next), and its front
 * answers at once. */
#ifndef GRAMME_FRONT_THREADS_H
#define GRAMME_FRONT_THREADS_H

#include "front/call.h"
#include "wire/thread_question.h"

/* The session came by the port whose clients know one address: what it asks is answered for the whole cluster. The
 * clients of the other port ask every node. */
bool call_is_for_cluster(const struct call *call);
/* The mode of the port that the session came by. */
enum redis_mode call_redis_mode(const struct call *call);

/* A kind of pending command that asks, with its own finish(). */
#define ASKS_THREADS(own_finish)                                                                                       \
    { .gather = threads_gather, .next = threads_next, .finish = (own_finish), .is_alone = true }
/* The same for call_ask_all_threads(). */
#define ASKS_ALL_THREADS(own_finish)                                                                                   \
    { .gather = threads_gather_all, .finish = (own_finish), .is_alone = true }

/* `question` begins with a u8 of enum thread_question. Nothing, when it must wait for others of its session. */
void call_ask_threads(struct call *call, const struct pending_kind *kind, struct view question);
/* The same with a number for finish(). */
void call_ask_threads_with(struct call *call, const struct pending_kind *kind, uint32_t option, struct view question);
/* Asks the threads of all reachable nodes one of the questions in queries/census.c. The command waits `most_ms` for
 * their answers, or until its own deadline if that is 0. */
void call_ask_all_threads(struct call *call, const struct pending_kind *kind, uint32_t most_ms, struct view question);
/* Submits that question as a part of a pending command. */
void threads_submit_to_all(struct front *front, struct pending *pending, uint32_t part, uint32_t most_ms,
                           struct view question);
/* The operation that asks all threads. It borrows the front's `encoding`. */
struct operation threads_operation_for_all(struct front *front, uint32_t deadline_ms, struct view question);
void threads_gather(struct answer *answer);
void threads_gather_all(struct answer *answer);
bool threads_next(struct answer *answer, struct operation *ret_operation);
/* OK, when all have done it. */
void threads_finish_ok(struct answer *answer);

#endif
