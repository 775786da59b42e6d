/* Questions to all threads of the node, each of which has sessions and a slow log of its own: CLIENT LIST, SLOWLOG GET
 * and the like. An OPERATION_THREAD goes to one shard after the other (a chain, pending_kind.next), and its front
 * answers at once. */
#ifndef GRAMME_FRONT_THREADS_H
#define GRAMME_FRONT_THREADS_H

#include "front/access/audit.h"
#include "wire/operations/thread_question.h"

/* The session came by the port whose clients know one address: what it asks is answered for the whole cluster. The
 * clients of the other port ask every node. */
bool call_is_for_cluster(const struct call *call);
/* The mode of the port that the session came by. */
enum redis_mode call_redis_mode(const struct call *call);

/* A kind of pending command that asks, with its own finish(). */
#define ASKS_THREADS(own_finish)                                                                                       \
    {.gather = threads_gather, .next = threads_next, .finish = (own_finish), .is_alone = true}
/* The same for call_ask_all_threads(). */
#define ASKS_ALL_THREADS(own_finish) {.gather = threads_gather_all, .finish = (own_finish), .is_alone = true}

/* The kinds of a command for call_ask_server(). It goes on if its client leaves, so that it is not left half done. */
struct server_kinds {
    struct pending_kind of_node;
    struct pending_kind of_region;
};

#define SERVER_KINDS(own_finish) SERVER_KINDS_GATHERING(threads_gather, threads_gather_all, own_finish)
#define SERVER_KINDS_GATHERING(gather_node, gather_region, own_finish)                                                 \
    {                                                                                                                  \
        .of_node = {.gather = (gather_node),                                                                           \
                    .next = threads_next,                                                                              \
                    .finish = (own_finish),                                                                            \
                    .is_alone = true,                                                                                  \
                    .outlives_session = true},                                                                         \
        .of_region = {.gather = (gather_region), .finish = (own_finish), .is_alone = true, .outlives_session = true},  \
    }

/* Asks the threads of what the client takes for one server. That is the whole region, because a load balancer or
 * Sentinel may have sent it to any node. A client of the mode `cluster` asks each node itself, so only this node
 * answers it. The note may be NULL; otherwise the kinds must call audit_end(). */
void call_ask_server(struct call *call, const struct server_kinds *kinds, const struct audit_note *note,
                     struct view question);
/* Has those threads do what a question without arguments says, and replies OK. */
void call_tell_server(struct call *call, enum thread_question question);

/* `question` begins with a u8 of enum thread_question. Nothing, when it must wait for others of its session. */
void call_ask_threads(struct call *call, const struct pending_kind *kind, struct view question);
/* The same with a number for finish(). */
void call_ask_threads_with(struct call *call, const struct pending_kind *kind, uint32_t option, struct view question);
/* Asks the threads of all reachable nodes one of the questions in queries/thread_questions.c. The command waits
 * `most_ms` for their answers, or until its own deadline if that is 0. */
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
