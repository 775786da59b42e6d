/* Keeps a node's certificate and key readable for the account that runs the node, which is seldom the account that
 * renews them. */
#ifndef GRAMME_CLI_CERTIFICATES_CERTIFICATE_ACCESS_H
#define GRAMME_CLI_CERTIFICATES_CERTIFICATE_ACCESS_H

#include "server/config/config.h"

/* Gives the file at `path` the owner, group and mode of the file at `model`. True also when `model` does not exist.
 * False with errno. */
bool certificate_copy_access(const char *model, const char *path);

/* The first of the configured TLS files that the owner of the data folder cannot read, or NULL. Only root can test
 * another account's access, so the result is always NULL for other callers. */
const char *certificate_unreadable_file(const struct config *config);

#endif
