/* Keeps a node's data and secrets from the other accounts of its machine. */
#ifndef GRAMME_SERVER_SECURITY_SECRECY_H
#define GRAMME_SERVER_SECURITY_SECRECY_H

#include "server/config/config.h"

/* Warns of the configuration, if it has passwords, and of the certificate's key. */
void secrecy_check(const struct config *config);

/* Takes all permissions of the group and of others from the stores in a data folder. The folder itself is closed too,
 * unless it has files that are not the node's. Its group may still pass through it to a Unix socket. Returns false if
 * every account can still read a store, because this one may not change its mode. */
bool secrecy_close_data(const char *data);

#define SECRECY_DATA_IS_OPEN                                                                                           \
    "every account of this machine can read the data, and this one cannot change its mode; give the data to this "     \
    "account with chown -R, or close the folder with chmod o= or with its mount options"

#endif
