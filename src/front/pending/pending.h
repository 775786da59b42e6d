/* Commands that wait for results, and whose replies leave in order. answer.h turns the results into replies.
 *
 * A pending command has parts, one operation each. `gather` sees every result as it comes; when the last is there,
 * `finish` writes the one reply of the command. What a result holds is borrowed until front_complete() returns, so what
 * must last is copied. */
#ifndef GRAMME_FRONT_PENDING_PENDING_H
#define GRAMME_FRONT_PENDING_PENDING_H

#include "front/state.h"
#include "version/object.h"
#include "wire/operation.h"

/* A result that came. */
struct answer {
    struct front *front;
    struct pending *pending;
    const struct result *result;
    uint32_t part;
    struct wall_time wall;
    struct arena *arena;
    struct buffer *reply; /* finish: where the reply goes */
};

struct pending_kind {
    void (*gather)(struct answer *answer); /* may be NULL */
    void (*finish)(struct answer *answer);
    /* Of a chain: after gather(), the operation that comes next; false when that was the last. Its views are borrowed
     * from the front's encoding buffer or the step's arena. May be NULL. */
    bool (*next)(struct answer *answer, struct operation *ret_operation);
    /* See computations.h. It may pause, so it must use neither the session nor the front's buffers. May be NULL. */
    void (*compute)(struct answer *answer);
    /* Of a scatter, what becomes of each key: */
    struct operation operation; /* without a key and a value */
    bool has_values;   /* arguments are pairs of key and value; a read's value is empty, or a command on a collection */
    bool is_alone;     /* begins when all before it of the session are over, and those behind wait for it */
    bool only_removes; /* its writes add nothing to a collection */
    bool is_optional;  /* it fails instead of waiting for memory, which the replies behind it may be holding */
    bool outlives_session; /* a chain that leaves nothing half done because its client went away */
};

/* What is kept of one result until all are there. */
struct part {
    struct blob bytes;
    enum outcome outcome;
    bool is_there;
    uint8_t tag; /* for the handler */
};

/* Results of a command with several parts, by outcome. */
struct tally {
    uint32_t done;
    uint32_t failed;
    uint32_t hits;
    enum outcome worst; /* of the failed */
};

/* One turn of a chain. An operation may be answered before it is submitted; the next one is begun when the submission
 * of the one before has returned, not within it, or a long chain would fill the stack. */
struct chain_turn {
    struct operation operation;
    bool goes_on;
    bool is_over; /* the pending command is gone */
};

/* What CLIENT TRACKING does about a command (tracking/accesses.h). */
enum pending_tracking {
    PENDING_UNTRACKED,
    PENDING_TRACKS_WRITES,
    PENDING_TRACKS_READS, /* and writes */
    PENDING_BROADCASTS,
};

struct pending {
    struct pending *next;
    struct session *session; /* NULL: closed */
    uint64_t session_id;
    struct chain_turn *turn; /* while an operation of a chain is being submitted */
    const struct pending_kind *kind;
    uint32_t parts; /* results to wait for */
    uint32_t submitted;
    uint32_t answered;
    uint32_t option; /* the handler's */
    bool is_done;
    bool is_computing; /* computations.h */
    bool is_blocked;   /* it waits for others, or has done so (commands/blocking.h): among front.blocked */
    bool is_asleep;    /* nothing is in flight, and something else lets it go on */
    bool is_muted;     /* its reply is dropped (CLIENT REPLY) */
    bool writes;       /* one of its operations does */
    int protocol;      /* of the session when the command came */
    enum pending_tracking tracking;
    struct tally tally;
    struct blob detail; /* of the worst failure, when that is REFUSED */
    struct blob reply;  /* is_done; before that only if rereads.h has replaced it */
    struct blob key;    /* for contexts */
    struct blob rest;   /* sized arguments of a scatter, not yet submitted */
    size_t rest_position;
    struct blob gathered; /* a struct part for each part */
    size_t gathered_bytes;
    struct write_room room;
    size_t largest_result_bytes;
    size_t arena_start;  /* on copies: the arena's size at the first answer */
    bool is_cut_short;   /* it has failed, so its scatter begins no more reads */
    struct blob extra;   /* the handler's */
    struct blob pieces;  /* of a chain: sized ones so far, */
    size_t pieces_bytes; /* in so many of its bytes */
    struct instant begun;
    enum read_place read; /* these three: rereads.h */
    bool is_recent;
    struct blob arguments; /* their count, and then each one sized; empty if the read will not be repeated */
    const struct command *command;
    struct map_node blocked; /* by the id of its session */
    struct blob typed;       /* the start of the command as it was typed, for the slow log (latency.h) */
};

/* Whether the command only reads, and would hold much memory with a further result of that size. */
bool pending_is_long_read(const struct pending *pending, size_t bytes);
uint32_t pending_usual_deadline_ms(const struct front *front, const struct operation *operation);
/* Adds a piece to those of a chain. */
void pending_add_piece(struct front *front, struct pending *pending, struct view piece);
static inline struct reader pending_pieces(const struct pending *pending) {
    return reader_of(view_of(pending->pieces.data, pending->pieces_bytes));
}
/* Puts a command in the session's line. */
struct pending *pending_begin(struct front *front, struct session *session, const struct pending_kind *kind,
                              uint32_t parts);
/* Puts one with a single part at the head of the line, where it holds back all replies. */
struct pending *pending_begin_ahead(struct front *front, struct session *session, const struct pending_kind *kind);
/* Submits one part; without a deadline of its own it has the usual one, and never a later one. The pending command may
 * be gone when this returns from the last of its parts.
 */
void pending_submit(struct front *front, struct pending *pending, uint32_t part, const struct operation *operation);
/* The same by session_turn(), which was not LATER: it may stand in line behind others of the session on its key. */
void pending_submit_in_turn(struct front *front, struct pending *pending, uint32_t part,
                            const struct operation *operation, enum key_turn turn);
/* One that belongs to no session, and asks for somebody else: its kind outlives sessions. */
struct pending *pending_begin_apart(struct front *front, const struct pending_kind *kind);
/* Begins a chain of which no part was submitted: its next() says what comes first, if anything does. */
void pending_begin_chain(struct front *front, struct pending *pending, const struct turn *turn);
/* From now on its client counts as blocked, and CLIENT UNBLOCK finds it. */
void pending_block(struct front *front, struct pending *pending);
/* Nothing is in flight: next() has said that it must wait for others. */
void pending_sleep(struct front *front, struct pending *pending);
/* Goes on with one that sleeps: with its next operation, or to its end. That it slept is not counted as time
 * that it took. */
void pending_wake(struct front *front, struct pending *pending, struct answer *answer);
/* For a command that turns out to have no parts: finishes it at once. */
void pending_finish_empty(struct front *front, struct pending *pending, const struct turn *turn);
/* The result of a flight came; `answer` lacks the pending command, the part and the reply buffer. */
void pending_answer(struct front *front, struct flight *flight, struct answer *answer);
/* The session goes away, its pending commands stay until their results have come. */
void pending_orphan_all(struct front *front, struct session *session);

/* Room for what is kept of each part. */
void pending_gather_parts(struct front *front, struct pending *pending, uint32_t count);
struct part *pending_part(struct pending *pending, uint32_t part);
/* Keeps bytes of the answer's part. False, with the failure counted, when the command has gathered more than a reply
 * may hold. */
bool answer_keep(struct answer *answer, struct view bytes);

#endif
