/* Messages about a cluster table (members/tables/cluster_table.h). Those about the users are frames of their own. Those
 * about any other table are wrapped in a MESSAGE_OF_TABLE. */
#ifndef GRAMME_WIRE_MEMBERS_TABLE_MESSAGE_H
#define GRAMME_WIRE_MEMBERS_TABLE_MESSAGE_H

#include "wire/members/consensus_message.h"
#include "wire/members/table_id.h"

enum table_message_kind {
    MESSAGE_TABLE = 106,          /* a version that the receiver lacks */
    MESSAGE_TABLE_PROGRESS = 107, /* which version the sender has */
    MESSAGE_OF_TABLE = 195,       /* u8 table, u8 kind, then the body of that kind */
    MESSAGE_TABLE_CHECK = 196,    /* whether a version is the latest; only inside a MESSAGE_OF_TABLE */
};

enum { TABLE_MARKS = 16 };

/* The value that Paxos chooses. */
struct table_record {
    uint64_t marks[TABLE_MARKS]; /* identify the latest changes, newest first, so that a proposer finds its own */
    struct view voters;          /* the sorted ids of the nodes that choose the next version */
    struct view table;
};

struct message_table {
    uint64_t version;
    struct view record; /* encoded */
};

struct table_progress {
    uint64_t version; /* of the sending shard */
    uint64_t whole;   /* the version that its node has stored, and that all of the node's shards use */
    bool is_new;      /* the sender's store is new, so it may have forgotten later versions */
};

enum table_check_step { CHECK_ASKS, CHECK_CONFIRMS, CHECK_DENIES };

struct table_check {
    enum table_check_step step;
    uint64_t mark; /* of the change that asks */
    uint64_t version;
};

void table_record_encode(struct buffer *buffer, const struct table_record *record);
/* Returns false if the bytes are malformed. The record points into them. */
bool table_record_decode(struct view bytes, struct table_record *ret_record);

/* Each appends one whole frame. */
void message_encode_table(struct buffer *buffer, enum table_id id, const struct message_table *message);
void message_encode_table_progress(struct buffer *buffer, enum table_id id, const struct table_progress *message);
void message_encode_table_check(struct buffer *buffer, enum table_id id, const struct table_check *message);
void message_encode_table_vote(struct buffer *buffer, enum table_id id, const struct consensus_word *word);

/* Each returns false if the body is malformed. The first replaces a MESSAGE_OF_TABLE with the message inside it. */
bool table_message_unwrap(uint8_t *kind, struct view *body, enum table_id *ret_id);
bool message_decode_table(struct view body, struct message_table *ret_message);
bool message_decode_table_check(struct view body, struct table_check *ret_message);
bool message_decode_table_progress(struct view body, struct table_progress *ret_message);

#endif
