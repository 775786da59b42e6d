/* Decides when a live import saves its checkpoint, and whether it can continue at one. */
#ifndef GRAMME_CLI_DYNAMODB_LIVE_PROGRESS_H
#define GRAMME_CLI_DYNAMODB_LIVE_PROGRESS_H

#include "cli/dynamodb/stream_reader.h"

/* Set the first three fields, and leave the rest zero. */
struct live_progress {
    struct remote *target;
    struct view table;
    size_t room; /* see checkpoint_room() */
    struct checkpoint checkpoint;
    bool is_inherited; /* the checkpoint is that of an interrupted process, and no pass has used it yet */
    bool is_valid;     /* the checkpoint's invariant holds, so it may be saved */
    bool has_given_up; /* after a save that the target has refused */
    int64_t first_saved_at_ms;
    int64_t saves_at_ms;
};

/* Returns why a scan cannot continue at the inherited checkpoint, or NULL. */
const char *live_progress_obstacle(const struct live_progress *progress, struct view stream_arn);
/* Saves a valid checkpoint if that is due. Call it only when all that has been read from the source is written. */
void live_progress_save(struct live_progress *progress, struct stream_reader *stream);

#endif
