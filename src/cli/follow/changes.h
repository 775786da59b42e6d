/* What has changed in the source and not yet in the target. It does no I/O.
 *
 *      clean --any change--> dirty --changes_begin_copy()--> clean, or logged if the key is large
 *      logged --a command that can be replayed--> logged, with that command in its log
 *      logged --any other change, or a replay that failed--> dirty
 *
 * A clean key takes no memory. Invariant, once all keys were copied and all changes have arrived here: each key is
 * equal on both sides, or dirty, or equal after the commands in its log that are later than its copy. Marking a key as
 * dirty is therefore always safe. models/follow.pml checks these rules. */
#ifndef GRAMME_CLI_FOLLOW_CHANGES_H
#define GRAMME_CLI_FOLLOW_CHANGES_H

#include "base/map.h"
#include "cli/copy/key_copy.h"
#include "cli/copy/key_scope.h"
#include "ring/database.h"

enum { CHANGES_BYTES_MAX = 512 * 1024 * 1024 };

struct change_queue {
    struct tracked_key *first;
    struct tracked_key *last;
    size_t count;
};

struct changes {
    struct map keys;
    struct change_queue queues[DATABASE_COUNT];
    struct key_scope scope; /* for effects.h */
    bool has_touched_scope; /* likewise, by the current command */
    size_t bytes;
    size_t bytes_max;
    const char *gap;           /* why some changes are unknown, so that all keys must be compared; NULL if none are */
    uint64_t writes;           /* counts the source's changes other than deletions, which expiry also causes */
    bool has_unsupported;      /* the source may have written something that Gramme cannot have; only a pass names it */
    bool follows_field_expiry; /* the last notification was hexpired, so a del is the end of that hash */
    bool are_libraries_dirty;
};

void changes_init(struct changes *changes, size_t bytes_max);
void changes_release(struct changes *changes);
/* Forgets all keys, and the gap. */
void changes_clear(struct changes *changes);
size_t changes_waiting(const struct changes *changes);

/* For a database or a name that Gramme cannot have, these functions at most set `has_unsupported`. */
void changes_mark(struct changes *changes, uint64_t database, struct view key);

struct logged_command {
    struct stream_position position; /* of its end */
    const struct view *words;
    size_t count;
    uint64_t expires_at_ms; /* the key's new expiry time; 0: unchanged; UINT64_MAX: never */
    bool builds_on_field;   /* like HINCRBY, it goes wrong unnoticed if the target has let its field expire */
};

/* Notes a command that depends only on this key. If the key is not logged, it becomes dirty. */
void changes_log(struct changes *changes, uint64_t database, struct view key, const struct logged_command *command);

/* From now on, a command that builds on a field makes the key dirty. */
void changes_note_field_ttls(struct changes *changes, uint64_t database, struct view key);

/* Call it before the key is read from the source, so that a change after the read is not forgotten. */
void changes_begin_copy(struct changes *changes, uint64_t database, struct view key, bool starts_log);
/* The target now has the key as it was at that position. Without this call, nothing is replayed. */
void changes_end_copy(struct changes *changes, uint64_t database, struct view key, struct stream_position position,
                      uint64_t expires_at_ms);

struct change {
    struct view key;
    bool is_dirty;
    struct view *commands; /* in RESP, to be replayed in order; there may be none */
    size_t command_count;
    uint64_t earliest_expiry_ms; /* a replay is valid only if it ends before the target lets the key expire */
};

/* Removes the first key from a queue, which must not be empty. The result lives in the arena. */
struct change changes_take(struct changes *changes, uint32_t database, struct arena *arena);

#endif
