/* What ACL SETUSER needs of GRAMME.ACCESSKEY. */
#ifndef GRAMME_FRONT_COMMANDS_ACCESS_KEYS_H
#define GRAMME_FRONT_COMMANDS_ACCESS_KEYS_H

#include "front/call.h"

#define ACCESS_KEYS_UNSUPPORTED "first access key needs every member to be upgraded to this release, and reachable"

/* Whether every member can read a table of users that has an access key. */
bool access_keys_are_supported(const struct front *front);

#endif
