/* Replaces a key in Gramme with a collection of any size: DEL, its elements in chunks of ordinary commands, and last
 * its TTL. A chunk whose outcome is unknown must not be sent twice, so the key is then rebuilt from the start. */
#ifndef GRAMME_CLI_COPY_REBUILD_H
#define GRAMME_CLI_COPY_REBUILD_H

#include "cli/copy/key_copy.h"
#include "cli/remote/remote.h"

/* Clears and uses the pipeline. Returns the error with which Gramme refused a command, or else a null. */
const struct resp_reply *rebuild_key(struct remote *gramme, struct pipeline *pipeline, const struct key_copy *copy);

#endif
