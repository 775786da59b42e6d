#include "sim/checkers/divergence.h"

#include "replica/sync/trees.h"
#include "ring/regional_key.h"
#include "sim/checkers/parts.h"
#include "store/object_buffer.h"
#include "store/seal.h"
#include "version/object_codec.h"
#include "wire/log/vote_record.h"

/* Of the hashes of a partition's keys. */
struct key_sums {
    uint64_t shared;
    uint64_t regional;
};

/* One pass over the keys on a node's disk. */
struct disk_survey {
    const struct node *node;
    struct key_sums *sums; /* by partition */
    const char *problem;
};

/* A crash keeps a header together with its tree nodes, so the durable tree nodes belong to a durable header. */
static uint64_t hash_elements(struct disk_survey *survey, struct view leaf_key, struct view sealed, struct view key,
                              struct view object_bytes) {
    const struct node *node = survey->node;
    struct object object;
    struct view durable;
    if (!memory_leaf_durable(node->leaf, LEAF_OBJECTS, leaf_key, &durable) || !view_equal(durable, sealed)) {
        survey->problem = "G5: a replica keeps rewriting a collection";
        return 0;
    }
    const bool is_valid = object_decode(object_bytes, &node->cluster->world->scratch, &object);
    ENSURE(is_valid);
    const struct part_survey part = parts_survey(node, key, &object);
    survey->problem = part.is_intact ? NULL : "G5: a tree node stays missing or damaged";
    return part.digest;
}

static bool add_key(void *self, struct view leaf_key, struct view sealed) {
    struct disk_survey *survey = self;
    struct partition partition;
    struct record record;
    struct view key;
    struct view bytes;
    uint64_t place;
    if (!object_place_read(leaf_key, &partition, &place, &key) || !storage_holds_keys(partition)) {
        return false; /* tree nodes follow all keys */
    }
    if (!seal_open(sealed, place, &bytes) || !record_decode(bytes, &record)) {
        survey->problem = "G15: a record stays damaged";
        return false;
    }
    const uint64_t elements = object_bytes_have_collection(record.object_bytes)
                                  ? hash_elements(survey, leaf_key, sealed, key, record.object_bytes)
                                  : 0;
    if (record.object_bytes.size > 0) {
        struct key_sums *sums = &survey->sums[partition.value];
        *(key_is_regional(key) ? &sums->regional : &sums->shared) +=
            hash64(object_bytes_shared(record.object_bytes), hash64(key, elements));
    }
    return survey->problem == NULL;
}

/* The list has the replicas of each region one after the other. */
static bool follows_neighbour(const struct cluster *cluster, const struct member_index *replicas, uint32_t place) {
    return ring_region_of(cluster->ring, replicas[place]).value ==
           ring_region_of(cluster->ring, replicas[place - 1]).value;
}

static const char *disk_divergence(struct cluster *cluster) {
    const size_t partitions = ring_partition_count(cluster->ring);
    struct key_sums *sums = ARENA_ARRAY(&cluster->world->scratch, struct key_sums, partitions * cluster->node_count);
    memset(sums, 0, sizeof(*sums) * partitions * cluster->node_count);
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        struct disk_survey survey = {.node = node, .sums = &sums[node->index * partitions]};
        if (node_takes_part(node)) {
            memory_leaf_each(node->leaf, LEAF_OBJECTS, add_key, &survey);
        }
        if (survey.problem != NULL) {
            return survey.problem;
        }
    }
    for (struct partition partition = {0}; partition.value < (uint16_t)partitions; partition.value++) {
        struct member_index replicas[ALL_REPLICAS_MAX];
        const uint32_t count = ring_all_replicas(cluster->ring, partition, replicas);
        const struct key_sums *of_partition = &sums[partition.value];
        for (uint32_t place = 1; place < count; place++) {
            const struct key_sums own =
                of_partition[cluster_node_of_member(cluster, replicas[place])->index * partitions];
            const struct key_sums previous =
                of_partition[cluster_node_of_member(cluster, replicas[place - 1])->index * partitions];
            if (own.shared != previous.shared ||
                (follows_neighbour(cluster, replicas, place) && own.regional != previous.regional)) {
                return "G5: the disks of a partition's replicas stay different";
            }
        }
    }
    return NULL;
}

static const struct hash_tree *tree_at(struct cluster *cluster, struct partition partition,
                                       struct member_index member) {
    const struct node *node = cluster_node_of_member(cluster, member);
    return trees_known(node->shards[partition_shard(partition, node->shard_count)].shard, partition);
}

/* Anti-entropy never ends between replicas whose Merkle trees differ, even if their disks are equal. */
static bool merkle_trees_differ(struct cluster *cluster) {
    for (struct partition partition = {0}; partition.value < (uint16_t)ring_partition_count(cluster->ring);
         partition.value++) {
        struct member_index replicas[ALL_REPLICAS_MAX];
        const uint32_t count = ring_all_replicas(cluster->ring, partition, replicas);
        for (uint32_t place = 0; place < count; place++) {
            const struct hash_tree *tree = tree_at(cluster, partition, replicas[place]);
            const struct hash_tree *previous = tree_at(cluster, partition, replicas[place > 0 ? place - 1 : 0]);
            const enum tree_scope scope =
                place > 0 && follows_neighbour(cluster, replicas, place) ? TREE_ALL_KEYS : TREE_WITHOUT_REGIONAL_KEYS;
            if (tree == NULL || !digest_equal(hash_tree_root(tree, scope), hash_tree_root(previous, scope)) ||
                (scope == TREE_ALL_KEYS && !digest_equal(tree->regional_sum, previous->regional_sum))) {
                return true;
            }
        }
    }
    return false;
}

static bool has_entries(struct view bytes) {
    struct vote_record record;
    if (!vote_record_decode(bytes, &record) || record.sections.size > 0) {
        return true;
    }
    struct reader items = reader_of(record.image.items);
    for (struct log_item item; log_item_read(&items, &item);) {
        if (item.kind == LOG_ITEM_ENTRY || item.kind == LOG_ITEM_PREPARED) {
            return true;
        }
    }
    return false;
}

struct pending_search {
    bool counts_log_records;
    bool has_found;
};

/* A damaged vote counts as lost, and its replica copies the others'. */
static bool find_pending_write(void *self, struct view leaf_key, struct view sealed) {
    struct partition partition;
    struct view key;
    struct view bytes;
    uint64_t place;
    uint32_t slot;
    struct pending_search *search = self;
    if (!object_place_read(leaf_key, &partition, &place, &key) || !storage_holds_votes(partition)) {
        search->has_found = true;
    } else if (seal_open(sealed, place, &bytes)) {
        search->has_found = log_record_key_decode(key, &slot) ? search->counts_log_records : has_entries(bytes);
    }
    return !search->has_found;
}

bool node_keeps_pending_writes(struct node *node, bool counts_log_records) {
    struct pending_search search = {.counts_log_records = counts_log_records};
    memory_leaf_each(node->leaf, LEAF_HINTS, find_pending_write, &search);
    return search.has_found;
}

struct vote_search {
    struct node *node;
    bool has_stray;
};

/* Call it only for a node without pending writes, whose family of hints then has nothing but vote records. */
static bool find_stray_vote(void *self, struct view leaf_key, struct view sealed) {
    struct vote_search *search = self;
    struct cluster *cluster = search->node->cluster;
    struct member_index replicas[ALL_REPLICAS_MAX];
    struct partition partition;
    struct view key;
    uint64_t place;
    uint32_t slot;
    (void)sealed;
    if (!object_place_read(leaf_key, &partition, &place, &key) || log_record_key_decode(key, &slot)) {
        return true;
    }
    search->has_stray = true;
    for (uint32_t i = ring_all_replicas(cluster->ring, storage_keys_of(partition), replicas); i > 0; i--) {
        search->has_stray = search->has_stray && cluster_node_of_member(cluster, replicas[i - 1]) != search->node;
    }
    return !search->has_stray;
}

static bool keeps_stray_vote(struct node *node) {
    struct vote_search search = {.node = node};
    if (ring_phase(node->cluster->ring) == RING_REST) {
        memory_leaf_each(node->leaf, LEAF_HINTS, find_stray_vote, &search);
    }
    return search.has_stray;
}

const char *cluster_divergence(struct cluster *cluster) {
    if (merkle_trees_differ(cluster)) {
        return "G5: the replicas of a partition stay different";
    }
    for (struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        if (node_takes_part(node) && node_keeps_pending_writes(node, true)) {
            return "G9: a node still keeps a hint or a log entry";
        }
        if (node_takes_part(node) && keeps_stray_vote(node)) {
            return "G10: a former replica keeps the log of a partition";
        }
    }
    return disk_divergence(cluster);
}
