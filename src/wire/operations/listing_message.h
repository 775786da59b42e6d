/* What a front asks of the keys that its node shows (queries/listing.h) or that the whole cluster has
 * (queries/census.h), and what is answered: the value of OPERATION_LIST and the object of its result. Never leaves the
 * node; what does is a share_ask (wire/operations/share_message.h). */
#ifndef GRAMME_WIRE_OPERATIONS_LISTING_MESSAGE_H
#define GRAMME_WIRE_OPERATIONS_LISTING_MESSAGE_H

#include "base/codec.h"
#include "version/object.h"

enum listing_question {
    LISTING_KEYS = 1,    /* from the cursor on */
    LISTING_COUNT = 2,   /* the same, but only how many */
    LISTING_RANDOM = 3,  /* the first one from a place that the cursor, a random number, means */
    LISTING_THREADS = 4, /* `text` is a question to each thread (queries/thread_questions.h) */
    LISTING_SLOT = 5,    /* as KEYS of the cluster, but only in the partition of `slot` */
};

struct listing_ask {
    enum listing_question question;
    uint64_t cursor; /* 0: from the beginning; else what the last answer told */
    uint32_t most;   /* keys looked at; COUNT looks at all */
    bool is_of_cluster;
    uint8_t database;
    struct slot slot;
    struct view text; /* KEYS: empty, or a pattern. The answer may leave out the keys that do not match it */
};

enum { LISTING_PATTERN_BYTES_MAX = 512 };

struct listing_answer {
    uint64_t cursor; /* where to go on; 0: that was all */
    uint64_t count;  /* keys that were found; with a pattern also a fraction of those that were left out */
    /* As listing_next_key() reads them; of COUNT none; of THREADS the sized answers of all. */
    struct view keys;
};

void listing_ask_encode(struct buffer *buffer, const struct listing_ask *ask);
bool listing_ask_decode(struct view bytes, struct listing_ask *ret_ask);
void listing_answer_encode(struct buffer *buffer, const struct listing_answer *answer);
bool listing_answer_decode(struct view bytes, struct listing_answer *ret_answer);

void listing_write_key(struct buffer *keys, enum value_type kind, struct view key);
/* False after the last. */
bool listing_next_key(struct reader *keys, enum value_type *ret_kind, struct view *ret_key);

#endif
