/* How far a live import has come. It is stored in tags of the target's table, so that the import can continue from any
 * machine. See "Live tables" in docs/internals/import.md.
 *
 * Invariant: each item before the scan's position has been copied, and each later change of such an item is either
 * applied or comes after the position of its shard. A checkpoint stays true when a position is left out, because that
 * segment or shard is then read from its start. */
#ifndef GRAMME_CLI_DYNAMODB_CHECKPOINT_H
#define GRAMME_CLI_DYNAMODB_CHECKPOINT_H

#include "cli/dynamodb/replies.h"

/* Followed by a number from 0. Joined, the values are the format "1", a space, JSON that is compressed with zlib and
 * encoded in base64url, and a full stop. Tags after that are left over from a longer checkpoint. */
#define CHECKPOINT_TAG_PREFIX "gramme:import:"

struct shard_position {
    struct view id;
    struct view sequence; /* of the last record that was applied, unless the shard has ended */
    bool has_ended;
};

struct checkpoint {
    bool follows;             /* false only in a checkpoint of release 0.6.0, which is then not used */
    uint64_t began_ms;        /* when the scan began, since 1970 */
    uint64_t source_began_ms; /* no later than that, by the source's clock */
    uint64_t current_ms;      /* roughly, the time up to which the stream has been applied */
    uint64_t item_count;
    struct view stream_arn;
    struct scan_position scan;
    struct shard_position *shards;
    size_t shard_count;
};

/* `tags` is the first element of the list that ListTagsOfResource returns, or NULL. Returns false if they have no whole
 * checkpoint of a known format. */
bool checkpoint_read(const struct json_value *tags, struct arena *arena, struct checkpoint *ret_checkpoint);
/* How many tags a checkpoint may take beside those, and the import's marker. */
size_t checkpoint_room(const struct json_value *tags);
/* The JSON list for TagResource. Leaves out positions until it fits, and is empty if nothing does. */
struct view checkpoint_tags(const struct checkpoint *checkpoint, size_t room, struct arena *arena);
/* The keys of all tags that a checkpoint can have, as JSON strings with commas between them. */
struct view checkpoint_tag_keys(struct arena *arena);

#endif
