/* The users with whom a cluster is born, of a configuration. */
#ifndef GRAMME_SERVER_CONFIG_CONFIG_USERS_H
#define GRAMME_SERVER_CONFIG_CONFIG_USERS_H

#include "server/config/config.h"

/* Appends their table (users/table.h); nothing when none are said. Hashes their passwords, which takes time. */
void config_users(const struct config *config, struct buffer *ret_table);

#endif
