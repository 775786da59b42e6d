/* What an operator, or a node that wants to join, asks of the members (admin/operator.h): the value of an
 * OPERATION_MEMBERS, which begins with the question's number, and the answer to SEEK. */
#ifndef GRAMME_WIRE_MEMBERS_MEMBERS_MESSAGE_H
#define GRAMME_WIRE_MEMBERS_MEMBERS_MESSAGE_H

#include "base/codec.h"
#include "ring/ring.h"
#include "version/proof.h"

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

/* A node that wants to join. */
struct members_seeker {
    struct cluster_id cluster;
    struct member member;
};

void members_write_seeker(struct buffer *buffer, const struct members_seeker *seeker);
bool members_read_seeker(struct reader *reader, struct members_seeker *ret_seeker);

/* The request in SEEK (server/discovery/joining.h). */
struct members_request {
    struct challenge challenge; /* for the seed */
    uint16_t protocol;          /* the seeker's newest */
    struct members_seeker seeker;
};

void members_write_request(struct buffer *buffer, const struct members_request *request);
bool members_read_request(struct view bytes, struct members_request *ret_request);

/* The answer to SEEK, which follows the seed's proof. */
struct members_found {
    struct ring_options shape;
    struct view keyspaces; /* an encoded table */
    uint64_t users_version;
    struct view users;
    uint64_t shared_version;
    struct view shared; /* the settings that CONFIG SET has changed for all nodes */
    struct view offer;  /* those of the member's configuration that another node can inherit */
    bool is_staged;     /* it may be a member any moment */
    struct view events; /* the whole log, as membership_encode() writes it; borrowed */
    /* Where members are now, as addresses_list_add() writes it. */
    struct view addresses;
};

/* What a node below PROTOCOL_VERSION_LEAST answers when it is asked for a challenge. */
#define SEEK_HAS_NO_CHALLENGE   "ERR wrong number of arguments for 'gramme.members|seek' command"
#define MEMBERS_OTHER_SECRET    "WRONGCLUSTER this node has a different cluster-secret"
#define MEMBERS_RELEASE_TOO_OLD "WRONGCLUSTER the joining node's release is older than the cluster version; upgrade it"

void members_write_found(struct buffer *buffer, const struct members_found *found);
bool members_read_found(struct view bytes, struct members_found *ret_found);

#endif
