/* Finds the keys that a command in the replication stream, or a keyspace notification, has changed. It ignores keys
 * outside the scope of the changes, so other applications can go on writing during a cut-over.
 *
 * Every argument of an unknown command is taken for a key. Copying a key that did not change, or that does not exist,
 * only costs time, so the commands of modules and of future versions need no entry here. */
#ifndef GRAMME_CLI_FOLLOW_EFFECTS_H
#define GRAMME_CLI_FOLLOW_EFFECTS_H

#include "cli/follow/changes.h"

/* `database` is the one that the stream has selected; SELECT changes it. */
void effects_of_command(struct changes *changes, uint64_t *database, struct stream_position position,
                        const struct view *words, size_t count);
void effects_of_notification(struct changes *changes, struct view channel, struct view key);

#endif
