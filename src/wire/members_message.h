/* What an operator, or a node that wants to join, asks of the members (admin/operator.h): the value of an
 * OPERATION_MEMBERS, which begins with the question's number, and the answer to SEEK. */
#ifndef GRAMME_WIRE_MEMBERS_MESSAGE_H
#define GRAMME_WIRE_MEMBERS_MESSAGE_H

#include "base/codec.h"
#include "ring/ring.h"

enum members_question {
    MEMBERS_STATUS = 1,
    MEMBERS_LOG = 2,
    MEMBERS_CHANGE = 3,
    MEMBERS_SEEK = 4,
    MEMBERS_STAGE = 5,
    MEMBERS_UNSTAGE = 6,
    MEMBERS_COMMIT = 7,
    MEMBERS_ACKNOWLEDGE_LOSS = 8,
    MEMBERS_FORCE = 9,
    MEMBERS_FINISH_UPGRADE = 10,
};

/* Who wants to join, and a proof that it has the secret of the cluster that it names. */
struct members_seeker {
    struct cluster_id cluster;
    uint8_t proof[16];
    struct member member;
};

void members_prove(const struct secret *secret, const struct members_seeker *seeker, uint8_t ret_proof[16]);
/* A keyed hash of a table of users, which reveals nothing about its passwords. */
void members_hash_users(const struct secret *secret, struct view users, uint8_t ret_hash[16]);
void members_write_seeker(struct buffer *buffer, const struct members_seeker *seeker);
bool members_read_seeker(struct reader *reader, struct members_seeker *ret_seeker);

/* The answer to SEEK. */
struct members_found {
    struct ring_options shape;
    uint64_t keyspaces_version; /* 0: those of the configuration, which must be the same everywhere */
    struct digest keyspaces;
    bool is_staged;     /* it may be a member any moment */
    struct view events; /* the whole log, as membership_encode() writes it; borrowed */
    /* Where members are now, as addresses_list_add() writes it. */
    struct view addresses;
};
/* The seeker's newest protocol follows this mark in SEEK's last word, because a client that has not logged in may send
 * only ten words. */
#define SEEK_PROTOCOL_MARK "+protocol"
/* A node below PROTOCOL_VERSION_LEAST does not know the mark and answers this, so it never admits the seeker. */
#define SEEK_MARK_IS_UNKNOWN "ERR a node id, zone or address is too long"
/* Reads what follows the hash in that word. Returns 0 if it names no protocol. */
uint16_t members_read_seek_protocol(struct view suffix);
#define MEMBERS_RELEASE_TOO_OLD "WRONGCLUSTER the joining node's release is older than the cluster version; upgrade it"

void members_write_found(struct buffer *buffer, const struct members_found *found);
bool members_read_found(struct view bytes, struct members_found *ret_found);

#endif
