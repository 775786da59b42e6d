/* The messages between a leader's shard and a follower's (consensus/stream.h). Each has a header, and then a section
 * for every partition that it concerns. A section names a term by its counter alone, because the term's node and
 * incarnation are those of the process that sends the APPEND. All decoders borrow from their input. */
#ifndef GRAMME_WIRE_LOG_APPEND_MESSAGE_H
#define GRAMME_WIRE_LOG_APPEND_MESSAGE_H

#include "base/codec.h"
#include "base/identity.h"

/* The header of an APPEND is its sender's garbage-collection epoch, as a varint. That of an ACK is the u64 incarnation
 * of the leader that it is meant for. */
enum { MESSAGE_APPEND = 202, MESSAGE_ACK = 203 };

enum append_flag {
    APPEND_WHOLE = 1 << 0,    /* the payload is the image of the whole log */
    APPEND_URGENT = 1 << 1,   /* a commit waits for the follower's answer */
    APPEND_ANSWER = 1 << 2,   /* answer at once too, without waiting for the disk */
    APPEND_SYNC = 1 << 3,     /* make the merges durable now, and report them */
    APPEND_HAS_ROOT = 1 << 4, /* compare the partition's Merkle roots */
    APPEND_UNSYNCED = 1 << 5, /* the changes count when they are written, so start no fsync for them */
};

struct append_section {
    struct partition partition;
    uint8_t flags;
    uint64_t term;
    uint64_t placement_mark;
    uint64_t probe; /* counts the leader's sections for this partition */
    uint64_t index; /* of the log before the changes in the payload */
    uint64_t commit;
    uint64_t retired;
    struct digest root;
    struct view payload; /* sized changes (wire/log/log_format.h) */
};

/* The values are sent. */
enum ack_kind {
    ACK_FOLLOWS,
    ACK_GAP,      /* the follower knows no greater term, but needs the whole log */
    ACK_OUTDATED, /* it has promised a greater term */
    ACK_ABSTAINS, /* it is no replica, or cannot use its store */
};

enum root_verdict { ROOT_NOT_COMPARED, ROOT_SAME, ROOT_DIFFERS };

struct ack_section {
    struct partition partition;
    enum ack_kind kind;
    enum root_verdict root;
    bool is_in_sync;
    uint64_t term;
    uint64_t probe;   /* of the latest section that it answers */
    uint64_t durable; /* FOLLOWS: the follower has stored the log up to this index */
    uint64_t written; /* FOLLOWS: likewise without an fsync; or 0, if that is no further */
    uint64_t merged;  /* FOLLOWS: it has durably merged the entries up to this index, other than retired ones */
    uint64_t promise; /* OUTDATED: the counter of that term */
};

void append_section_add(struct buffer *buffer, const struct append_section *section);
void ack_section_add(struct buffer *buffer, const struct ack_section *section);
/* These return false after the last section, or at a malformed one. */
bool append_section_read(struct reader *sections, struct append_section *ret_section);
bool ack_section_read(struct reader *sections, struct ack_section *ret_section);

#endif
