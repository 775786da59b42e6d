/* Whether a node's table of users is one that it may admit clients by (members/tables/users.h). */
#ifndef GRAMME_WIRE_MEMBERS_USERS_STANDING_H
#define GRAMME_WIRE_MEMBERS_USERS_STANDING_H

enum users_standing {
    USERS_KNOWN,
    USERS_MAY_BE_NEW, /* not learned yet, and nothing shows that this node or the cluster has run before */
    USERS_LOST,       /* not learned yet, and the cluster has run before */
};

#define USERS_UNKNOWN_PROBLEM                                                                                          \
    "started without data and has not yet learned the cluster's users, which needs more members to be reachable"

#endif
