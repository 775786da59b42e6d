/* A node's vote for its region's entry node (members/leaders/entry_node.h). The sender's shards use the same message to
 * report their fitness to its first shard.
 *
 *      ENTRY_VOTE = u8 fitness, u8 whether the sender finds its choice usable, id of its choice
 */
#ifndef GRAMME_WIRE_MEMBERS_ENTRY_MESSAGE_H
#define GRAMME_WIRE_MEMBERS_ENTRY_MESSAGE_H

#include "base/identity.h"
#include "wire/frame.h"

enum {
    MESSAGE_ENTRY_VOTE = 25,
    MESSAGE_ENTRY_CHOICE = 26, /* within a node, from its first shard */
};

/* How well a node can serve clients, worst first. */
enum fitness {
    FITNESS_NONE,
    FITNESS_LAST_RESORT, /* it is impaired, is being removed, or depends on other regions */
    FITNESS_CATCHING_UP,
    FITNESS_READY,
};

struct entry_vote {
    enum fitness fitness;
    bool is_confirmed; /* the sender itself reaches its choice, which is fit */
    struct node_id choice;
};

void message_encode_entry_vote(struct buffer *buffer, const struct entry_vote *vote);
bool message_decode_entry_vote(struct view body, struct entry_vote *ret_vote);

#endif
