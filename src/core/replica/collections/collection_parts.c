#include "replica/collections/collection_parts.h"

#include "orset/part.h"
#include "replica/collections/collection_work.h"
#include "replica/collections/tree_nodes.h"
#include "shared/shard_state.h"
#include "version/object_codec.h"

/* The rows of a table are much larger than most elements. With the usual limits, each would have a leaf of its own. */
struct forest_limits collections_limits(const struct shard *shard, struct view key) {
    const struct forest_limits limits = shard->options.tree_limits;
    const bool is_usual = limits.leaf_bytes == FOREST_DEFAULT_LIMITS.leaf_bytes;
    return is_usual && key_is_internal(key) ? FOREST_MEMORY_LIMITS : limits;
}

bool collections_is_linearizable(const struct shard *shard, struct view key) {
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, key);
    return keyspace_is_linearizable(keyspace) && !keyspace_switches_key(keyspace, key);
}

bool collections_have_gaps(struct shard *shard, struct view object_bytes) {
    struct object object;
    struct orset_header header;
    return object_bytes_have_collection(object_bytes) && object_decode(object_bytes, &shard->scratch, &object) &&
           orset_header_decode(object.collection->bytes, &shard->scratch, &header) && header.state.partial.count > 0;
}

bool collections_have_flushed(struct shard *shard, struct view key, const struct object *object) {
    const struct collection_part *part = object->collection;
    return part != NULL && part->oldest.value != 0 && part->oldest.value <= floor_of_key(&shard->floor, key).value;
}

bool collections_need_preparing(struct shard *shard, struct view key, const struct object *object) {
    const struct collection_part *part = object->collection;
    struct orset_header header;
    if (part == NULL) {
        return false;
    }
    bool has_expired = (part->flags & PART_OUTLIVES_TTL) != 0 && part->expires_at.ms <= shard_wall(shard).ms;
    return collections_have_flushed(shard, key, object) || has_expired ||
           ((part->flags & PART_IS_UNTIDY) != 0 && orset_header_decode(part->bytes, &shard->scratch, &header) &&
            orset_header_blocks_commands(&header));
}

/* ---- storing ---- */

void collections_note_dropped(struct shard *shard, struct partition partition, const struct object *object) {
    if (object->collection != NULL && object->collection->generation != 0) {
        tree_nodes_note_orphans(shard, partition);
    }
}

const struct object *collections_before_store(struct shard *shard, const struct object *object) {
    ENSURE(object->collection->form == PART_HEADER);
    if (object->collection->generation != 0 || part_changed_bytes(object->collection) == 0) {
        return object;
    }
    struct collection_part *part = ARENA_ARRAY(&shard->scratch, struct collection_part, 1);
    struct object *named = ARENA_ARRAY(&shard->scratch, struct object, 1);
    *part = *object->collection;
    *named = *object;
    part->generation = tree_nodes_new_generation(shard);
    named->collection = part;
    return named;
}

void collections_after_store(struct shard *shard, struct partition partition, struct view key,
                             const struct collection_part *part, enum durability durability) {
    listeners_collection_stored(shard, key);
    uint32_t count;
    const struct forest_change *changes = part_node_changes(part, &shard->scratch, &count);
    if (part->generation != 0) {
        tree_nodes_store(shard, (struct node_owner){partition, key, part->generation}, changes, count, durability);
        shard->up.generation_stored(shard, part->generation);
    }
    if ((part->flags & PART_IS_UNTIDY) != 0) {
        collection_work_add(shard, partition, key, WORK_TIDY);
    }
}
