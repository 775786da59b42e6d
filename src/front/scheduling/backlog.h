/* What the node holds for a client that does not read: replies, and the commands behind them.
 *
 * Many clients write a whole pipeline before they read its first reply. Were input left in the socket while replies
 * wait, client and node would each wait for the other to read. So input is taken on, and once much of it is kept,
 * commands begin again although their replies wait too:
 *
 *      replies not read       input kept        next command      input
 *      < 1 MiB                any               begins            is read
 *      1 MiB and more         < 1 MiB           waits             is read
 *      the same               1 MiB and more    begins            is read
 *      near the limit         1 MiB and more    waits             waits
 *
 * A client in the last line, or with LIMIT_OUTPUT_BYTES to read, that reads nothing for BACKLOG_PATIENCE_MS is closed;
 * one that reads goes on, however slowly. What others publish does not wait for a listener, so he is closed at that
 * limit at once.
 *
 * Commands under way count with the replies they may come to: of large values few are read at once.
 *
 * All clients of a front share `most_bytes`: past it, each has 64 KiB of either, until enough was read. Every client
 * can still start one command, so large commands also reserve their memory (reservations.h).
 */
#ifndef GRAMME_FRONT_SCHEDULING_BACKLOG_H
#define GRAMME_FRONT_SCHEDULING_BACKLOG_H

#include "base/identity.h"

#include <stddef.h>

struct front;
struct session;

enum {
    BACKLOG_PATIENCE_MS = 10000,
    BACKLOG_LONG_BYTES = 256 * 1024,
    BACKLOG_FIRST_REPLY_BYTES = 256 * 1024, /* what a session's replies are expected to have until some have come */
};

/* A session's part. */
struct backlog {
    size_t reply_bytes;   /* that each command under way may come to, going by those before */
    size_t counted_bytes; /* in the sum of all, at its last step */
    bool takes_input;     /* commands wait, and there is room for more of them */
    bool is_stuck;        /* nothing goes on until the client reads: */
    size_t seen_bytes;    /* it had so much to read */
    struct instant seen_at;
};

struct backlogs {
    size_t bytes;
    size_t gathered_bytes; /* of the parts of replies that are not complete yet */
    size_t most_bytes;     /* 0: any number */
    bool has_asked;        /* for it */
    bool has_stuck;
};

/* Replies and messages that were not read. */
size_t session_unread(const struct session *session);
/* The next command may begin, as far as replies go; `input_bytes` of commands are kept. */
bool backlog_allows(const struct front *front, const struct session *session, size_t input_bytes);
/* A result added so many bytes to what the session has to read. */
void backlog_learn(struct session *session, size_t reply_bytes);
/* The end of a step. */
void backlog_settle(struct front *front, struct session *session);
void backlog_forget(struct front *front, struct session *session);
/* Updates the session's part of `bytes`. */
void backlog_count(struct front *front, struct session *session);
/* Every so often: learns `most_bytes`, an eighth of the node's memory-limit for all its threads. */
void backlogs_look_at_limit(struct front *front);
/* Now and then, while backlogs_need_care(): true when the client's patience is over. */
bool backlog_is_hopeless(const struct front *front, struct session *session);
bool backlogs_need_care(const struct front *front);

#endif
