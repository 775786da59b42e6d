/* Replays the logged commands of large keys. A command is never sent twice if its outcome is unknown; its key becomes
 * dirty instead, as it does after an error. */
#ifndef GRAMME_CLI_FOLLOW_REPLAY_H
#define GRAMME_CLI_FOLLOW_REPLAY_H

#include "cli/follow/changes.h"
#include "cli/remote/remote.h"

/* Uses up the commands of the batch, whose keys must differ. Returns false if a key has become dirty. */
bool replay_changes(struct remote *target, struct changes *changes, uint32_t database, struct change *batch,
                    size_t count);

#endif
