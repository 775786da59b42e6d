/* Questions to all threads of the node, each of which has sessions and a slow log of its own: CLIENT LIST, SLOWLOG GET
 * and the like. An OPERATION_THREAD goes to one shard after the other (a chain, pending_kind.next), and its front
 * answers at once. */
#ifndef GRAMME_FRONT_THREADS_H
#define GRAMME_FRONT_THREADS_H

#include "front/call.h"

enum thread_question {
    THREAD_CLIENTS = 1, /* a line of CLIENT LIST for each session that the filter lets pass */
    THREAD_KILL,        /* closes those: u64 how many */
    THREAD_UNBLOCK,     /* u64 id of a session, u8 with an error: u64 1 if it was blocked */
    THREAD_SLOW,        /* entries of the slow log */
    THREAD_SLOW_RESET,
    THREAD_SETTING, /* u8 of enum latency_setting, u64 number; again and again */
    THREAD_RESETSTAT,
    THREAD_HISTOGRAMS, /* of commands (latency.h) */
    THREAD_EVENTS,     /* latency events */
    THREAD_EVENTS_RESET,
    THREAD_CHANNELS, /* see subscriptions_tell() */
    THREAD_PAUSE,    /* u64 until when, monotonic ns, u8 whether for writes alone; 0: no longer */
    THREAD_FIGURES,  /* all that INFO tells of (figures.h) */
    THREAD_TEXT,     /* the text of a script, for SCRIPT LOAD */
    THREAD_NO_TEXTS, /* SCRIPT FLUSH */
    THREAD_MONITOR,  /* u8 thread: it has a connection that monitors */
    /* Other nodes ask these too, and those of texts above: the numbers stay. */
    THREAD_TEXT_WANTED, /* a script's name (texts.h): nothing, or u8 1 and its text */
    THREAD_TEXTS_KNOWN, /* names: a byte for each, 1 if the text is there */
    THREAD_DENIALS,     /* what users were refused (denials.h) */
    THREAD_DENIALS_RESET,
    THREAD_KILL_SCRIPTS, /* u8 1 if there were any */
    THREAD_SHIPPING,     /* a shipping_poll; the shard answers, not its front (regions/shipping_report.h) */
    THREAD_KILL_FUNCTIONS,
    THREAD_LONG_FUNCTION,  /* commands/functions.h */
    THREAD_LIBRARY_WANTED, /* likewise */
    THREAD_COMMITS,        /* a commit_poll; the shard answers, not its front (queries/commit_polls.h) */
};

/* The session came by the port whose clients know one address: what it asks is answered for the whole cluster. The
 * clients of the other port ask every node. */
bool call_is_for_cluster(const struct call *call);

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
void threads_gather(struct answer *answer);
void threads_gather_all(struct answer *answer);
bool threads_next(struct answer *answer, struct operation *ret_operation);
/* OK, when all have done it. */
void threads_finish_ok(struct answer *answer);
/* The next thread's answer, of pending_pieces(); false after the last. */
bool threads_read(struct reader *answers, struct view *ret_answer);

#endif
