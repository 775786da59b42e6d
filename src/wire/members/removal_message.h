/* The messages of a forced removal (admin/forced_removal.h). */
#ifndef GRAMME_WIRE_MEMBERS_REMOVAL_MESSAGE_H
#define GRAMME_WIRE_MEMBERS_REMOVAL_MESSAGE_H

enum removal_message_kind {
    MESSAGE_EXCLUSION = 84, /* the log entry that would declare the excluded members dead: membership_encode() */
    MESSAGE_EXPELLED = 85,  /* answers a HELLO: the id of the node that sent it, which was declared dead */
};

#endif
