/* A question to every shard of every member, and its answers (members/settings/everyone.h), little-endian with varints;
 * and the table of keyspaces as it is passed on (members/settings/keyspaces.h). */
#ifndef GRAMME_WIRE_MEMBERS_QUESTION_MESSAGE_H
#define GRAMME_WIRE_MEMBERS_QUESTION_MESSAGE_H

#include "base/codec.h"
#include "version/clock.h"

enum question_message_kind {
    MESSAGE_QUESTION = 50,
    MESSAGE_REPLY = 51,     /* to a question: nothing in its payload */
    MESSAGE_KEYSPACES = 52, /* the payload: a table that the other end hasn't got */
};

enum question {
    QUESTION_FLUSH_ASK,  /* which is the greatest time that you know of? */
    QUESTION_FLUSH_HOLD, /* stamp nothing at or below this from now on, nor after a restart */
    QUESTION_FLUSH_DO,   /* all hold: what was stamped at or below it is gone, after a restart too */
    QUESTION_KEYSPACES,  /* this is the table from now on, after a restart too */
    QUESTION_FLUSH_SOME, /* as FLUSH_DO, of the databases that the payload names alone */
    /* Each of these is answered at once, with a time of 1 if it is not so yet. The payload is a table's version. */
    QUESTION_SWITCH_DRAINED, /* have all writes from before that table ended, and reached the other regions? */
    QUESTION_SWITCH_EQUAL,   /* do you durably have all that the other replicas had then? */
    QUESTION_CAUGHT_UP,      /* have you synced with each replica since you last connected to it? */
    /* It is answered when the version in `time` is durable. */
    QUESTION_CLUSTER_VERSION,
    /* The table with the version in `time` may have W=1 (shared/incidents.h). */
    QUESTION_AWAIT_KEYSPACES,
    /* Go on without the absent member (members/settings/absence.h). `time` is the version of the asker's keyspaces. */
    QUESTION_CUT_OFF,
    /* The receiver has missed a FLUSH_HOLD, whose flush may still take effect. It has no reply. */
    QUESTION_FLUSH_HELD,
    QUESTIONS,
};

struct message_question {
    enum question question;
    uint64_t attempt; /* of the one that asks */
    struct hybrid_time time;
    struct view payload;
    struct instant deadline; /* on the asker's clock; 0: none. Only between regions */
    bool has_absent;         /* every member but one is asked */
    struct node_id absent;
    struct node_id asker;
};

void message_encode_question(struct buffer *buffer, enum question_message_kind kind,
                             const struct message_question *message);
bool message_decode_question(struct view body, struct message_question *ret_message);

#endif
