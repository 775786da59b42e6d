#include "sim/checkers/stored_logs.h"

#include "consensus/acceptor.h"
#include "consensus/open_logs.h"
#include "shared/shard_state.h"
#include "store/object_buffer.h"
#include "store/seal.h"
#include "version/object_codec.h"
#include "wire/log/vote_record.h"

struct log_search {
    struct arena *arena;
    struct view key;
    struct partition partition;
    uint64_t generation; /* of the vote record */
    struct stored_deltas found;
};

/* Returns false if the record is absent or damaged. */
static bool read_record(struct arena *arena, const struct node *node, struct partition partition, struct view name,
                        struct view *ret_bytes) {
    const uint64_t place = hash64(name, SIM_PLACE_SEED);
    uint8_t *leaf_key = arena_take(arena, PLACE_BYTES + name.size);
    struct view sealed;
    object_place_write(leaf_key, storage_votes_of(partition), place);
    view_store(leaf_key + PLACE_BYTES, name);
    return memory_leaf_durable(node->leaf, LEAF_HINTS, view_of(leaf_key, PLACE_BYTES + name.size), &sealed) &&
           seal_open(sealed, place, ret_bytes);
}

static void search_change(struct log_search *search, struct view bytes) {
    struct stored_deltas *found = &search->found;
    struct log_change change;
    struct reader writes = reader_of(log_change_decode(bytes, &change) ? change.writes : (struct view){0});
    for (struct log_write write; log_write_read(&writes, &write);) {
        struct object delta;
        if (view_equal(write.key, search->key) && object_decode(write.delta, search->arena, &delta)) {
            found->deltas = arena_grow(search->arena, found->deltas, found->count, sizeof(*found->deltas));
            found->deltas[found->count++] = delta;
        }
    }
}

static void search_section(struct log_search *search, struct view bytes) {
    struct stored_section section;
    if (stored_section_decode(bytes, &section) && section.generation == search->generation) {
        for (struct reader changes = reader_of(section.changes); !changes.failed && reader_left(&changes) > 0;) {
            search_change(search, read_sized(&changes));
        }
    }
}

static void search_vote_record(struct log_search *search, const struct vote_record *record) {
    struct reader items = reader_of(record->image.items);
    search->generation = record->generation;
    for (struct log_item item; log_item_read(&items, &item);) {
        if (item.kind == LOG_ITEM_ENTRY || item.kind == LOG_ITEM_PREPARED) {
            search_change(search, item.bytes);
        }
    }
    for (struct reader sections = reader_of(record->sections); !sections.failed && reader_left(&sections) > 0;) {
        search_section(search, read_sized(&sections));
    }
}

static void search_log_record(struct log_search *search, struct view bytes) {
    struct reader record = reader_of(bytes);
    for ((void)read_u8(&record); !record.failed && reader_left(&record) > 0;) {
        const uint16_t partition = read_u16(&record);
        const struct view section = read_sized(&record);
        if (partition == search->partition.value) {
            search_section(search, section);
        }
    }
}

struct stored_deltas stored_logs_deltas(struct cluster *cluster, const struct node *node, struct view key) {
    struct log_search search = {&cluster->world->scratch, key, ring_partition_of_key(cluster->ring, key), 0, {0}};
    struct vote_record record;
    struct vote_key name;
    struct view bytes;
    if (!read_record(search.arena, node, search.partition, vote_record_key(search.partition, &name), &bytes) ||
        !vote_record_decode(bytes, &record)) {
        return search.found;
    }
    search_vote_record(&search, &record);
    const uint32_t shard = partition_shard(search.partition, node->shard_count);
    for (uint32_t slot = 0;
         read_record(search.arena, node, (struct partition){0}, log_record_key(shard, slot, &name), &bytes); slot++) {
        search_log_record(&search, bytes);
    }
    return search.found;
}

bool stored_logs_write_key(struct cluster *cluster, struct view key) {
    const struct partition partition = ring_partition_of_key(cluster->ring, key);
    bool writes = false;
    for (const struct node *node = cluster->nodes; !writes && node < cluster->nodes + cluster->node_count; node++) {
        const struct shard *shard =
            node->is_up ? node->shards[partition_shard(partition, node->shard_count)].shard : NULL;
        writes = shard != NULL && acceptor_of(shard, partition) != NULL
                     ? open_log_writes_key(shard, partition, key)
                     : node_takes_part(node) && stored_logs_deltas(cluster, node, key).count > 0;
    }
    return writes;
}
