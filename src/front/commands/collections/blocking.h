/* Commands that wait until a key holds something (BLPOP and its like).
 *
 *      begin --> try each key --something--> reply
 *                 ^      | nothing                          time is over, or it may not wait
 *                 |      v                                  --> null
 *                 +-- asleep: nothing is in flight for it; each key's first owner in reach was asked to tell when
 *                     there is something, for a moment at a time (queues/waits.h)
 *
 * From its first sleep on the session is blocked, as CLIENT LIST and INFO tell it. It begins no other command. A
 * command whose node has no room for its questions ends with -BUSY.
 *
 * A command on several keys is *joint*: each of its attempts is one transaction on all of them.
 *
 * A command is *abandoned* if its client has hung up and it has blocked, or might have blocked had it run on arrival.
 * So is the last command of a client that is gone. It then takes nothing and has no reply, and the commands behind it
 * never run. */
#ifndef GRAMME_FRONT_COMMANDS_COLLECTIONS_BLOCKING_H
#define GRAMME_FRONT_COMMANDS_COLLECTIONS_BLOCKING_H

#include "front/call.h"
#include "wire/operation.h"

enum { BLOCKING_TURN_MS = 2000 };

/* Kept with the pending command. */
struct blocking {
    bool may_wait;
    bool must_report; /* a key's coordinator may hold the reply to a push until this command is done */
    bool has_place;   /* a key's coordinator keeps its place in line until it asks again */
    bool is_renewing; /* its waits have ended without news, so it need not try the keys before it asks again */
    bool is_move;     /* BLMOVE or BRPOPLPUSH */
    bool is_joint;
    bool is_over;           /* its time, or somebody ended it (CLIENT UNBLOCK), ... */
    bool is_refused;        /* ... with an error */
    bool is_abandoned;      /* ... or without a reply */
    bool has_met_new_items; /* which were added after it arrived */
    bool is_asking;         /* inside blocking_begin() */
    bool was_woken;         /* meanwhile */
    bool has_failed;        /* a question of this turn */
    uint32_t turn;          /* answers of earlier ones count no more */
    uint32_t left;          /* answers of this turn to come */
    uint32_t vain_turns;    /* in a row, that failed while no time passed */
    uint32_t sleep_ms_max;  /* it tries the keys again after this time, even without news; 0: the usual turn */
    enum value_type kind;
    uint64_t own_keys;    /* the session's `filled_keys` when it began */
    uint64_t woken_by;    /* the key_bit() of each key whose other writes wait until this command is done */
    struct instant since; /* when it first slept */
    struct instant asked;
    struct instant until; /* ns 0: for ever */
};

/* The argument with the seconds. False, with the error written. */
bool blocking_read(struct call *call, size_t argument, enum value_type kind, struct blocking *ret_blocking);

/* The same for a time that was read already; 0: for ever. */
struct blocking blocking_for(const struct call *call, uint64_t time_ns, enum value_type kind);

/* What the pending command of a kind that may block has at the start of its `extra`. */
static inline struct blocking *blocking_of(struct pending *pending) {
    return (struct blocking *)(void *)pending->extra.data;
}

/* Makes the command joint. Call it before the first attempt, and again if the arguments have changed. */
void blocking_make_joint(struct call *call, struct pending *pending);
struct operation blocking_joint_attempt(const struct answer *answer);
/* Whether the reply of an attempt is a null. */
bool blocking_found_nothing(const struct answer *answer);
/* Whether a joint attempt has failed with WRONGTYPE after the command has waited. */
bool blocking_met_other_type(const struct answer *answer);

/* From a chain's next(), when nothing was there under any key. False: try again at once. True: next() ends now, and is
 * called once more when there may be something, or when the time is over; then `is_over` says so. */
bool blocking_begin(struct answer *answer, const struct view *keys, uint32_t count);
/* The same with a question for each key: a command on a collection, encoded, that replies 0 when there is nothing. */
bool blocking_begin_with(struct answer *answer, const struct view *keys, const struct view *questions, uint32_t count);

enum client_presence blocking_client_presence(const struct front *front, const struct pending *pending);
/* Call before each step that takes something. If the command is abandoned, `is_over` is set too. */
bool blocking_check_abandoned(const struct front *front, struct pending *pending);

/* Call for each operation that looks for something to take (see operation_arrival_ms()). */
void blocking_set_arrival(const struct answer *answer, struct operation *operation);
/* Call for the result of such an operation. Returns whether it has met new items. */
bool blocking_note_new_items(const struct answer *answer);

/* Whether the reply says that a key holds another type, and the command has already blocked. Such a key counts as
 * empty: as in Redis, the type matters only when the command arrives. */
bool blocking_skips_reply(struct answer *answer);

/* Flags to add to each operation of the command. They let it pass the requests that wait for this command. */
uint32_t blocking_step_flags(const struct answer *answer);

static inline bool blocking_owes_report(const struct blocking *blocking) {
    return blocking->must_report || blocking->is_abandoned || blocking->has_place || blocking->woken_by != 0;
}

/* From the last next(), for each key: tells the key's coordinator that the command is done, if it asked to be told
 * or the command was abandoned. The coordinator then wakes the next client. */
void blocking_report_done(struct answer *answer, struct view key);

/* From finish(), when nothing came: true if the usual reply must not be written. CLIENT UNBLOCK's error has then been
 * written, or the command was abandoned and the session is closing. */
bool blocking_was_refused(struct answer *answer);

/* CLIENT UNBLOCK: false when the client does not wait. What it may be taking at this moment it still gets. */
bool blocking_end(struct front *front, uint64_t session_id, bool with_error, const struct turn *turn);

#endif
