/* What the replicas of a partition ask each other in an election, and their votes (consensus/election.h). */
#ifndef GRAMME_WIRE_LOG_VOTE_MESSAGE_H
#define GRAMME_WIRE_LOG_VOTE_MESSAGE_H

#include "wire/log/log_format.h"

enum { MESSAGE_BALLOT = 200, MESSAGE_VOTE = 201 };

enum ballot_kind {
    BALLOT_PRE_VOTE = 1, /* would an election disturb a leader? It changes nothing */
    BALLOT_ELECT,        /* promise the term, and send the log */
    BALLOT_COPY,         /* send the promise and the log (consensus/vote_copies.h) */
    /* These two get no vote. */
    BALLOT_RESIGN,    /* the sender is preferred as the leader, and has all the receiver's data */
    BALLOT_TAKE_OVER, /* the sender has resigned in the receiver's favour */
};

struct leader_ballot {
    enum ballot_kind kind;
    struct partition partition;
    uint64_t id;
    uint64_t placement_mark;
    bool wants_root;
    struct term term; /* ELECT */
};

enum vote_kind {
    VOTE_GRANTED,
    VOTE_OUTDATED, /* the voter has promised a greater term */
    VOTE_DECLINED, /* of a pre-vote: the node of `promise` leads, or is about to */
    VOTE_ABSTAINS, /* the voter is no replica, or cannot use its store */
};

struct vote {
    enum vote_kind kind;
    struct partition partition;
    uint64_t id; /* of the ballot */
    bool is_in_sync;
    bool may_lack_unsynced; /* a crash may have lost changes that it had received */
    uint8_t lease_holders;  /* a bit for each place in the preference list (consensus/lease.h) */
    bool has_promise;
    bool has_root;
    struct term promise;
    struct view log;    /* an image that has been checked; or empty */
    struct digest root; /* of the partition's Merkle tree */
};

/* These encode a whole frame. The decoders borrow from the body. */
void ballot_encode(struct buffer *buffer, const struct leader_ballot *ballot);
void vote_encode(struct buffer *buffer, const struct vote *vote);
bool ballot_decode(struct view body, struct leader_ballot *ret_ballot);
bool vote_decode(struct view body, struct vote *ret_vote);

#endif
