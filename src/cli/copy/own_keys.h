/* The keys that an import has written, with hashes of their last two values. By these, the import tells its own
 * outdated copies from what clients have written. It does no I/O; marker.h stores the records.
 *
 *      record = u64 hash of the database and the key, u32 hash of the value, u32 hash of the value before */
#ifndef GRAMME_CLI_COPY_OWN_KEYS_H
#define GRAMME_CLI_COPY_OWN_KEYS_H

#include "base/buffer.h"
#include "base/map.h"
#include "base/pool.h"
#include "cli/copy/key_copy.h"

enum { OWN_KEY_RECORD_BYTES = 16 };

struct own_keys {
    struct map map;
    struct pool pool;
    struct buffer unsaved; /* records */
    size_t deleted_count;
};

void own_keys_init(struct own_keys *own);
void own_keys_release(struct own_keys *own);

enum own_key_state {
    OWN_KEY_UNKNOWN,
    OWN_KEY_DELETED,
    OWN_KEY_WRITTEN,
    OWN_KEY_DRIFTING, /* it may have another value by now, through a replayed command or a field that has expired */
};

enum own_key_state own_keys_state(const struct own_keys *own, uint64_t database, struct view name);
/* Whether the import has written that value, with that TTL. The copy needs its summary. */
bool own_keys_have_value(const struct own_keys *own, uint64_t database, const struct key_copy *copy);
/* The key is about to become equal to the copy. Adds a record to `unsaved` if that is a change. */
void own_keys_note(struct own_keys *own, uint64_t database, const struct key_copy *copy);
/* The key is about to be written in parts. Any value counts as the import's until the next own_keys_note(). */
void own_keys_note_partial(struct own_keys *own, uint64_t database, struct view key);
void own_keys_note_replay(struct own_keys *own, uint64_t database, struct view name);
/* Takes records that were saved earlier, in their order. */
void own_keys_load(struct own_keys *own, struct view records);
/* Passes the records of all keys to `take`, in chunks. It forgets the keys that were already deleted at the last call.
 * Until then, a write in doubt could bring one of them back. */
void own_keys_compact(struct own_keys *own, void (*take)(void *self, struct view records), void *self);

#endif
