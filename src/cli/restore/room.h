/* Keeps a restore within the room that the members' disks have for copies (base/load/copy_space.h). */
#ifndef GRAMME_CLI_RESTORE_ROOM_H
#define GRAMME_CLI_RESTORE_ROOM_H

#include "base/load/copy_space.h"
#include "cli/information.h"
#include "cli/remote/job.h"

struct restore;

struct restore_room {
    struct job *job; /* NULL: the restore ignores the room */
    bool gives_up;   /* after the job's timeout */
    /* What one replica of the restored data may take, or UINT64_MAX, and the member that sets this limit. */
    uint64_t bytes;
    struct member_text member;
    uint64_t smallest_bytes; /* of any one member */
    int64_t asked_ms;
    struct copy_pace pace;
};

void restore_room_refresh(struct restore *sender);
/* Waits until the restore may write that much. Returns false if it has given up, and has failed the job. */
bool restore_room_take(struct restore *sender, uint64_t bytes);

#endif
