#include "replica/collections/staging.h"

#include "base/mutant.h"
#include "orset/staged.h"
#include "replica/collections/collection_work.h"
#include "replica/collections/tree_nodes.h"
#include "replica/label.h"
#include "shared/cleanup.h"
#include "shared/shard_state.h"
#include "wire/transactions/staged_record.h"

/* The store never refuses tree nodes, so this is what keeps a transfer from outrunning the disk. */
enum { UNWRITTEN_APPENDS_MAX = 2 };
/* Another shard may have heard of one more epoch than this one, and an entry holds back all after its own. */
enum { EPOCH_MARGIN = 2 };
enum { LOST_TREE_MS = 10000 };

enum tree_state { TREE_GROWING, TREE_COMPLETE, TREE_DURABLE, TREE_LOST };

struct staged_tree {
    struct list_node link;
    uint64_t id;
    struct dot first;
    struct blob key;
    struct partition partition;
    uint32_t losses;
    struct instant expires;
    uint64_t generation;
    struct blob header;
    uint64_t count; /* of the elements that were appended */
    uint32_t unwritten_appends;
    enum tree_state state;
    uint64_t last_epoch; /* DURABLE: it is discarded when this one has passed; 0 until its lease has ended */
};

/* ---- the list ---- */

/* A shard stages few trees at a time, so a list will do. */
static struct staged_tree *find(const struct shard *shard, uint64_t id) {
    LIST_FOR_EACH (struct staged_tree, tree, link, &shard->tree_nodes->staged) {
        if (tree->id == id) {
            return tree;
        }
    }
    return NULL;
}

static struct staged_tree *add(struct shard *shard, const struct staged_item *item, enum tree_state state) {
    struct blob memory = blob_take(&shard->blobs, sizeof(struct staged_tree));
    struct staged_tree *tree = (void *)memory.data;
    const struct partition partition = ring_partition_of_key(shard->ring, item->key);
    *tree = (struct staged_tree){
        .id = item->id,
        .first = item->first,
        .key = blob_copy(&shard->blobs, item->key),
        .partition = partition,
        .losses = shard->replica->losses[partition.value],
        .generation = item->generation,
        .header = blob_copy(&shard->blobs, item->header),
        .count = item->count,
        .state = state,
    };
    cleanup_note_pending(shard, partition); /* a start must find its record, or sweep its nodes */
    list_push_back(&shard->tree_nodes->staged, &tree->link);
    return tree;
}

/* ---- the record of durable trees ---- */

static struct view record_key(struct partition partition, uint8_t key[TREE_NODE_KEY_BYTES_MAX]) {
    return tree_nodes_record_key(STAGING_GENERATION, (struct tree_node_id){partition.value}, key);
}

static void store_record(struct shard *shard, struct partition partition) {
    struct storage *storage = &shard->options.storage;
    uint8_t room[TREE_NODE_KEY_BYTES_MAX];
    const struct view key = record_key(partition, room);
    struct buffer record = {0};
    ENSURE(!shard->tree_nodes->may_have_staged[partition.value]);
    LIST_FOR_EACH (const struct staged_tree, tree, link, &shard->tree_nodes->staged) {
        if (tree->state == TREE_DURABLE && tree->partition.value == partition.value) {
            staged_record_add(&record, &(struct staged_item){tree->id, tree->generation, tree->first, tree->count,
                                                             blob_view(&tree->key), blob_view(&tree->header)});
        }
    }
    if (buffer_size(&record) > 0) {
        (void)storage->write(storage->self, STORAGE_OBJECTS, storage_nodes_of(partition), key, buffer_view(&record),
                             DURABILITY_INTERVAL, 0);
    } else {
        tree_nodes_delete_record(shard, partition, key);
    }
    buffer_release(&record);
}

/* The repair of a damaged file may have taken some of their nodes, so each tree gets an outdated count of losses. */
static void add_stored(struct shard *shard, struct partition partition, struct view record) {
    struct reader items = reader_of(record);
    struct orset_header header;
    for (struct staged_item item; staged_record_next(&items, &item);) {
        if (ring_partition_of_key(shard->ring, item.key).value == partition.value &&
            orset_header_decode(item.header, &shard->scratch, &header)) {
            add(shard, &item, TREE_DURABLE)->losses--;
            tree_nodes_note_birth(shard, item.generation);
        }
    }
}

bool staging_load(struct shard *shard, struct partition partition) {
    struct storage *storage = &shard->options.storage;
    bool *may_have_staged = &shard->tree_nodes->may_have_staged[partition.value];
    uint8_t room[TREE_NODE_KEY_BYTES_MAX];
    struct view record;
    if (*may_have_staged) {
        const enum storage_status status = storage->read(storage->self, STORAGE_OBJECTS, storage_nodes_of(partition),
                                                         record_key(partition, room), &record);
        *may_have_staged = status == STORAGE_PENDING || status == STORAGE_ERROR;
        if (status == STORAGE_FOUND) {
            add_stored(shard, partition, record);
        }
    }
    return !*may_have_staged;
}

/* ---- the end of a tree ---- */

static void forget(struct shard *shard, struct staged_tree *tree) {
    list_remove(&tree->link);
    if (tree->state == TREE_DURABLE) {
        store_record(shard, tree->partition);
    }
    blob_give(&shard->blobs, &tree->key);
    blob_give(&shard->blobs, &tree->header);
    struct blob memory = blob_lying_at(tree, sizeof(*tree));
    blob_give(&shard->blobs, &memory);
}

static void discard(struct shard *shard, struct staged_tree *tree) {
    tree_nodes_note_orphans(shard, tree->partition);
    forget(shard, tree);
}

static bool may_lack_nodes(const struct shard *shard, const struct staged_tree *tree) {
    return tree->losses != shard->replica->losses[tree->partition.value];
}

/* A loss seldom touches the tree, and an entry may depend on it. So a durable tree stays, and is verified later. */
static bool is_usable(const struct shard *shard, const struct staged_tree *tree, struct view key) {
    return view_equal(blob_view(&tree->key), key) && replica_role(shard, tree->partition) == ROLE_HOLDER &&
           (tree->state == TREE_DURABLE || !may_lack_nodes(shard, tree));
}

static bool has_expired(const struct shard *shard, struct staged_tree *tree) {
    if (shard_now(shard).ns <= tree->expires.ns || tree->state != TREE_DURABLE) {
        return shard_now(shard).ns > tree->expires.ns;
    }
    if (tree->last_epoch == 0 && label_is_learnt(shard)) {
        tree->last_epoch = shard->label->heard + EPOCH_MARGIN;
    }
    return tree->last_epoch != 0 && tree->last_epoch <= shard->label->passed;
}

void staging_beat(struct shard *shard) {
    LIST_FOR_EACH_SAFE (struct staged_tree, tree, link, &shard->tree_nodes->staged) {
        if (has_expired(shard, tree) || !is_usable(shard, tree, blob_view(&tree->key))) {
            discard(shard, tree);
        }
    }
}

uint64_t staging_wanted_epoch(const struct shard *shard) {
    uint64_t wanted = 0;
    LIST_FOR_EACH (const struct staged_tree, tree, link, &shard->tree_nodes->staged) {
        wanted = tree->last_epoch > wanted ? tree->last_epoch : wanted;
    }
    return wanted;
}

void staging_discard(struct shard *shard, uint64_t id) {
    struct staged_tree *tree = find(shard, id);
    if (tree != NULL) {
        discard(shard, tree);
    }
}

void staging_give_up(struct shard *shard, struct view key, uint64_t id) {
    if (find(shard, id) == NULL) {
        add(shard, &(struct staged_item){.id = id, .key = key}, TREE_LOST)->expires =
            instant_after_ms(shard_now(shard), LOST_TREE_MS);
    }
}

/* ---- questions ---- */

bool staging_has_durably(const struct shard *shard, struct view key, uint64_t id) {
    const struct staged_tree *tree = find(shard, id);
    return tree != NULL && tree->state == TREE_DURABLE && tree->unwritten_appends == 0 && is_usable(shard, tree, key);
}

void staging_mark_partitions(const struct shard *shard, bool *has_staged) {
    LIST_FOR_EACH (struct staged_tree, tree, link, &shard->tree_nodes->staged) {
        has_staged[tree->partition.value] = true;
    }
}

void staging_on_stored(struct shard *shard, uint64_t generation) {
    LIST_FOR_EACH (struct staged_tree, tree, link, &shard->tree_nodes->staged) {
        if (tree->generation == generation) {
            if (may_lack_nodes(shard, tree)) {
                collection_work_add(shard, tree->partition, blob_view(&tree->key), WORK_VERIFY);
            }
            shard->tree_nodes->installs++;
            forget(shard, tree);
            return;
        }
    }
}

void staging_list_generations(const struct shard *shard, struct buffer *generations) {
    LIST_FOR_EACH (const struct staged_tree, tree, link, &shard->tree_nodes->staged) {
        buffer_append(generations, &tree->generation, sizeof(tree->generation));
    }
}

void staging_list_parts(const struct shard *shard, struct view key, struct buffer *parts) {
    LIST_FOR_EACH (const struct staged_tree, tree, link, &shard->tree_nodes->staged) {
        if (tree->state != TREE_LOST && view_equal(blob_view(&tree->key), key)) {
            const struct collection_part part = {
                .form = PART_HEADER, .generation = tree->generation, .bytes = blob_view(&tree->header)};
            buffer_append(parts, &part, sizeof(part));
        }
    }
}

/* ---- appending ---- */

/* The view has an environment of its own, so that damage in it is not taken for damage in the key's tree. */
static struct orset *open_tree(struct shard *shard, const struct staged_tree *tree, struct view key,
                               struct object *object) {
    struct collection_part *part = ARENA_ARRAY(&shard->scratch, struct collection_part, 1);
    *part = (struct collection_part){.form = PART_HEADER,
                                     .generation = tree->generation,
                                     .bytes = arena_copy(&shard->scratch, blob_view(&tree->header))};
    object->collection = part;
    struct orset *set = part_open(object, &collections_access(shard, tree->partition, key)->env, &shard->scratch);
    ENSURE(set != NULL);
    return set;
}

static void store_nodes(struct shard *shard, struct staged_tree *tree, const struct collection_part *part) {
    struct storage *storage = &shard->options.storage;
    const struct node_owner owner = {tree->partition, blob_view(&tree->key), tree->generation};
    uint32_t count;
    const struct forest_change *changes = part_node_changes(part, &shard->scratch, &count);
    tree_nodes_store(shard, owner, changes, count, DURABILITY_INTERVAL);
    blob_give(&shard->blobs, &tree->header);
    tree->header = blob_copy(&shard->blobs, part->bytes);
    if (tree->state == TREE_DURABLE) {
        store_record(shard, tree->partition);
    }

    const enum durability durability = tree->state == TREE_DURABLE ? DURABILITY_SYNC : DURABILITY_INTERVAL;
    struct waiting_write *waiting = waiting_write_new(shard, tree->id);
    waiting->is_staged = true;
    const enum storage_status status = storage->barrier(storage->self, durability, (uint64_t)(uintptr_t)waiting);
    if (status == STORAGE_ERROR) {
        shard_note_failed_store(shard);
    }
    if (status == STORAGE_PENDING) {
        tree->unwritten_appends++;
    } else {
        waiting_write_free(shard, waiting);
    }
}

void staging_on_written(struct shard *shard, uint64_t id) {
    struct staged_tree *tree = find(shard, id);
    if (tree != NULL && tree->unwritten_appends > 0 && --tree->unwritten_appends == 0 && tree->state == TREE_DURABLE) {
        collection_work_add(shard, tree->partition, blob_view(&tree->key), WORK_WAKE);
    }
}

static enum forest_status add_elements(struct shard *shard, struct staged_tree *tree, struct view key,
                                       const struct append_request *append) {
    struct object object = object_empty();
    struct orset *set = open_tree(shard, tree, key, &object);
    struct orset_write write = staged_write_begin(set, (struct dot){tree->first.actor, tree->first.n + tree->count},
                                                  append->time, append->born);
    struct reader elements = reader_of(append->elements);
    for (struct listed_element element; element_list_next(&elements, &element);) {
        staged_write_add(&write, append->kind, element.name, element.bytes, element.expires_at);
    }
    staged_write_end(&write);
    if (orset_status(set) == FOREST_COMPLETE) {
        tree->count = write.next - tree->first.n;
        tree->state = !append->is_last ? TREE_GROWING : append->is_for_log ? TREE_DURABLE : TREE_COMPLETE;
        store_nodes(shard, tree, part_commit(&object, set).collection);
    }
    return orset_status(set);
}

/* DONE if the replica can take more elements. */
static struct result admit(struct shard *shard, const struct staged_tree *tree) {
    if (shard->has_failed_store) {
        return result_refused(REASON_STORE_FAILED, VIEW(STORE_FAILED_DETAIL));
    }
    if (load_disk_is_full(&shard->load)) {
        return result_refused(REASON_DISK_FULL, VIEW(DISK_FULL_DETAIL));
    }
    if (!load_takes_put(shard)) {
        return result_refused(REASON_MEMORY_FULL, VIEW("BUSY a replica is short of memory; nothing was written"));
    }
    return (struct result){.outcome = tree->unwritten_appends < UNWRITTEN_APPENDS_MAX ? OUTCOME_DONE : OUTCOME_BUSY};
}

/* The tree has the chunk. Returns false if it is not yet as durable as it must be. */
static bool confirm(const struct shard *shard, const struct staged_tree *tree, struct result *ret_result) {
    const bool is_durable = tree->state == TREE_DURABLE;
    *ret_result = is_durable && shard->has_failed_store ? result_refused(REASON_STORE_FAILED, VIEW(STORE_FAILED_DETAIL))
                                                        : (struct result){.outcome = OUTCOME_DONE};
    return !is_durable || tree->unwritten_appends == 0;
}

bool staging_append(struct shard *shard, struct view key, const struct append_request *append,
                    struct result *ret_result) {
    struct partition partition = ring_partition_of_key(shard->ring, key);
    if (append->is_for_log && !staging_load(shard, partition)) {
        *ret_result = (struct result){.outcome = OUTCOME_BUSY};
        return true;
    }
    struct staged_tree *tree = find(shard, append->tree);
    *ret_result = (struct result){.outcome = OUTCOME_UNCHANGED};
    if (tree == NULL && append->rank == 0 && replica_role(shard, partition) == ROLE_HOLDER && !shard->is_rolled_back) {
        const struct staged_item empty = {append->tree, tree_nodes_new_generation(shard), append->first, .key = key};
        tree = add(shard, &empty, TREE_GROWING);
    }
    if (tree == NULL || tree->state == TREE_LOST || !is_usable(shard, tree, key) || append->rank > tree->count) {
        return true;
    }
    tree->expires = instant_after_ms(shard_now(shard), append->lease_ms);
    tree->last_epoch = 0;
    if (append->rank < tree->count || tree->state != TREE_GROWING) {
        return confirm(shard, tree, ret_result);
    }
    *ret_result = admit(shard, tree);
    enum forest_status status =
        ret_result->outcome == OUTCOME_DONE ? add_elements(shard, tree, key, append) : FOREST_COMPLETE;
    if (status == FOREST_DAMAGED || status == FOREST_UNREADABLE) {
        ret_result->outcome = OUTCOME_UNCHANGED;
    }
    if (ret_result->outcome != OUTCOME_DONE && ret_result->outcome != OUTCOME_BUSY) {
        discard(shard, tree);
    }
    return status != FOREST_WAITING && (ret_result->outcome != OUTCOME_DONE || confirm(shard, tree, ret_result));
}

/* ---- installing ---- */

/* An update has no nodes, so its `generation` is free to carry the id. */
struct object staging_name_in_delta(const struct object *delta, uint64_t id, struct arena *arena) {
    struct collection_part *part = ARENA_ARRAY(arena, struct collection_part, 1);
    struct object named = *delta;
    *part = *delta->collection;
    part->generation = id;
    named.collection = part;
    return named;
}

uint64_t staging_named_by(const struct object *incoming) {
    const struct collection_part *part = incoming->collection;
    return part != NULL && part->form == PART_UPDATE ? part->generation : 0;
}

enum storage_status staging_install(struct collection_access *access, uint64_t id, size_t kept_bytes_max,
                                    struct object *object) {
    struct shard *shard = access->shard;
    (void)staging_load(shard, access->partition); /* a log tries a failed merge again */
    struct staged_tree *tree = find(shard, id);
    struct orset *cleared = part_open(object, &access->env, &shard->scratch);
    if (cleared == NULL || tree == NULL || tree->state == TREE_GROWING || !is_usable(shard, tree, access->key)) {
        return STORAGE_ERROR;
    }
    if (tree->state == TREE_LOST || dot_set_has(cleared->header.state.context, tree->first) ||
        MUTANT(TREE_NOT_INSTALLED)) {
        return STORAGE_FOUND; /* there is nothing to install, or a catch-up was faster */
    }
    struct object installed = *object;
    struct orset *staged = open_tree(shard, tree, access->key, &installed);
    bool is_absorbed = staged_absorb(staged, cleared, kept_bytes_max);
    if (!part_is_complete(cleared, &access->env)) {
        return collections_recover(access);
    }
    if (orset_status(staged) == FOREST_DAMAGED) {
        discard(shard, tree); /* or a leader would wait for it for ever */
    }
    if (!is_absorbed || orset_status(staged) != FOREST_COMPLETE) {
        return orset_status(staged) == FOREST_WAITING ? STORAGE_PENDING : STORAGE_ERROR;
    }
    collections_note_dropped(shard, access->partition, object);
    *object = part_commit(&installed, staged);
    return STORAGE_FOUND;
}
