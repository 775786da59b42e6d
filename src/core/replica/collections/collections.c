#include "replica/collections/collections.h"

#include "orset/merge.h"
#include "orset/part_values.h"
#include "orset/upkeep.h"
#include "replica/collections/collection_work.h"
#include "replica/collections/long_tasks.h"
#include "replica/collections/staging.h"
#include "replica/collections/tree_nodes.h"
#include "shared/shard_state.h"

static enum forest_status load_node(void *self, uint64_t generation, struct tree_node_id id, struct view *ret_node) {
    const struct collection_access *access = self;
    return tree_nodes_load(access->shard, (struct node_owner){access->partition, access->key, generation}, id,
                           ret_node);
}

struct collection_access *collections_access(struct shard *shard, struct partition partition, struct view key) {
    struct collection_access *access = ARENA_ARRAY(&shard->scratch, struct collection_access, 1);
    *access = (struct collection_access){
        .env = {.load = load_node,
                .self = access,
                .limits = collections_limits(shard, key),
                .floor = floor_of_key(&shard->floor, key),
                .step_bytes = shard->options.tree_step_bytes,
                .is_linearizable = collections_is_linearizable(shard, key)},
        .shard = shard,
        .family = replica_family(shard, partition),
        .partition = partition,
        .key = key,
    };
    return access;
}

/* ---- damage ---- */

static enum storage_status write_view(struct collection_access *access, const struct copy *copy, struct orset *set) {
    struct object object = part_commit(&copy->object, set);
    replica_trace_stored(access->shard, access->key, &object, true);
    enum storage_status status = replica_write(access->shard, access->partition, access->key, copy, &object, 0);
    return status == STORAGE_ERROR ? STORAGE_ERROR : STORAGE_FOUND;
}

/* A hint is not worth repairing: the replicas have the writes, or will get them from each other. */
static enum storage_status give_up_damaged(struct collection_access *access, const struct orset *damaged) {
    struct shard *shard = access->shard;
    struct copy copy;
    enum storage_status status =
        access->family == STORAGE_HINTS ? STORAGE_ABSENT : replica_load(shard, access->partition, access->key, &copy);
    if (status == STORAGE_PENDING || status == STORAGE_ERROR) {
        return status;
    }
    struct orset *set = status == STORAGE_FOUND ? part_open(&copy.object, &access->env, &shard->scratch) : NULL;
    if (set == NULL) {
        return replica_discard(shard, access->family, access->partition, access->key) ? STORAGE_FOUND : STORAGE_ERROR;
    }
    orset_forget_damaged(set, damaged);
    if (orset_status(set) == FOREST_WAITING) {
        return STORAGE_PENDING;
    }
    if (orset_status(set) != FOREST_COMPLETE) {
        set = part_open(&copy.object, &access->env, &shard->scratch);
        orset_forget_all(set);
    }
    shard->replica->damaged++;
    shard_trace(shard, &(struct trace_record){.kind = TRACE_DAMAGED, .key = access->key, .peer = shard->self});
    replica_lost(shard, access->partition);
    copy.record.local = (struct local_actor){0};
    return write_view(access, &copy, set);
}

enum storage_status collections_recover(struct collection_access *access) {
    const struct orset *failed = access->env.failed;
    access->env.failed = NULL;
    if (orset_status(failed) != FOREST_DAMAGED) {
        return orset_status(failed) == FOREST_WAITING ? STORAGE_PENDING : STORAGE_ERROR;
    }
    enum storage_status status = give_up_damaged(access, failed);
    if (status == STORAGE_FOUND) {
        collection_work_add(access->shard, access->partition, access->key, WORK_WAKE);
    }
    return status == STORAGE_ERROR ? STORAGE_ERROR : STORAGE_PENDING;
}

enum storage_status collections_store_view(struct collection_access *access, const struct copy *copy,
                                           struct orset *set) {
    return part_is_complete(set, &access->env) ? write_view(access, copy, set) : collections_recover(access);
}

/* ---- preparing ---- */

enum storage_status collections_load_prepared(struct shard *shard, struct partition partition, struct view key,
                                              struct copy *ret_copy) {
    enum storage_status status = replica_load(shard, partition, key, ret_copy);
    if (status != STORAGE_FOUND || !collections_need_preparing(shard, key, &ret_copy->object)) {
        return status;
    }
    struct collection_access *access = collections_access(shard, partition, key);
    struct orset *set = part_open(&ret_copy->object, &access->env, &shard->scratch);
    if (set == NULL) {
        return STORAGE_ERROR;
    }
    bool is_ready = orset_prepare(set, shard_wall(shard));
    status = collections_store_view(access, ret_copy, set);
    if (status != STORAGE_FOUND || is_ready) {
        return status == STORAGE_FOUND ? replica_load(shard, partition, key, ret_copy) : status;
    }
    collection_work_add(shard, partition, key, WORK_WAKE);
    return STORAGE_PENDING;
}

enum storage_status collections_load_to_read(struct shard *shard, struct partition partition, struct view key,
                                             struct copy *ret_copy) {
    enum storage_status status = replica_load_to_read(shard, partition, key, ret_copy);
    bool is_prepared = status != STORAGE_FOUND || !collections_need_preparing(shard, key, &ret_copy->object);
    return is_prepared ? status : collections_load_prepared(shard, partition, key, ret_copy);
}

/* ---- merging ---- */

/* Each gap in a replica's context makes its merges slower. */
enum { GAPS_BEFORE_CATCH_UP = 16 };

static enum merge_progress progress_of(const struct orset *set, const struct object *incoming,
                                       const struct update *update, const struct merge_result *result) {
    const struct orset_state *own = &set->header.state;
    bool is_paused = result->paused_at.size > 0;
    if (collections_is_delta(incoming)) {
        return is_paused ? MERGE_BEHIND : MERGE_COMPLETE;
    }
    if (!orset_has_applied(set, &update->state)) {
        return MERGE_BEHIND;
    }
    bool differs = incoming->collection != NULL && (update->piece_count == 0 || is_paused) &&
                   dot_set_equal(own->context, update->state.context) && own->digest != update->state.digest;
    return differs ? MERGE_DIFFERS : MERGE_COMPLETE;
}

static struct view kept_dots(const struct orset *set, const struct update *update) {
    struct dot_set seen = orset_seen_anywhere(set);
    bool keeps = orset_header_count(&set->header) > 0 && !dot_set_covers(update->state.context, seen);
    return keeps ? dot_set_bytes(seen, set->arena) : (struct view){0};
}

/* A write that installs a staged tree must not clear the key here unless that tree takes its place. */
static enum storage_status install_staged(struct collection_access *access, const struct object *incoming,
                                          const struct merge_result *result, struct object *merged) {
    const uint64_t tree = staging_named_by(incoming);
    const size_t step_bytes = access->env.step_bytes;
    if (tree == 0) {
        return STORAGE_FOUND;
    }
    if (result->is_repeated) {
        staging_discard(access->shard, tree); /* it is still there if a catch-up was faster */
        return STORAGE_FOUND;
    }
    const size_t kept_bytes_max =
        step_bytes == SIZE_MAX ? SIZE_MAX : 4 * (step_bytes + incoming->collection->bytes.size);
    return result->paused_at.size == 0 ? staging_install(access, tree, kept_bytes_max, merged) : STORAGE_ERROR;
}

struct part_merge {
    struct object theirs;
    struct update update;
    struct merge_result result;
    struct orset *set;    /* NULL if either side is malformed */
    struct object merged; /* if the view is complete */
};

static void merge_parts(struct part_merge *merge, const struct object *copy, struct part_env *env,
                        struct arena *arena) {
    const bool is_valid = part_as_update(&merge->theirs, arena, &merge->update);
    merge->set = is_valid ? part_open(copy, env, arena) : NULL;
    if (merge->set == NULL) {
        return;
    }
    if (merge->theirs.collection == NULL) {
        update_claim_deletion(&merge->update, &merge->theirs, arena);
    }
    merge->result = orset_merge(merge->set, &merge->update, (struct view){0});
    if (part_is_complete(merge->set, env)) {
        merge->merged = part_commit(copy, merge->set);
    }
}

static void merge_in_task(struct long_task *task) {
    merge_parts(task->data, &task->object, &task->trees, &task->work);
}

bool collections_is_long_delta(const struct shard *shard, const struct object *incoming) {
    enum { DELTA_BYTES_PER_ELEMENT = 32 };
    return collections_is_delta(incoming) &&
           incoming->collection->bytes.size / DELTA_BYTES_PER_ELEMENT > shard->options.long_write_elements;
}

/* NULL if the caller must park on the key. */
static const struct part_merge *merge_long_delta(struct collection_access *access, const struct copy *copy,
                                                 const struct object *incoming) {
    struct shard *shard = access->shard;
    uint64_t name = hash64(incoming->collection->bytes, 0);
    struct long_task *task = long_tasks_find_result(shard, access->key, copy, name);
    if (task != NULL) {
        access->env.failed = task->trees.failed;
        return task->data;
    }
    struct buffer encoded = {0};
    object_encode(&encoded, incoming);
    task = long_task_begin(shard, access->partition, access->key, copy, name, merge_in_task);
    struct part_merge *merge = ARENA_ARRAY(&task->inputs, struct part_merge, 1);
    bool is_valid = object_decode(arena_copy(&task->inputs, buffer_view(&encoded)), &task->inputs, &merge->theirs);
    ENSURE(is_valid);
    buffer_release(&encoded);
    task->data = merge;
    return NULL;
}

static enum storage_status finish_merge(struct collection_access *access, const struct copy *copy,
                                        const struct object *incoming, const struct part_merge *merge,
                                        struct collection_merge *ret_merge) {
    struct shard *shard = access->shard;
    struct arena *arena = &shard->scratch;
    if (merge->set == NULL) {
        return STORAGE_ERROR;
    }
    if (access->env.failed != NULL) {
        return collections_recover(access);
    }
    const struct orset *set = merge->set;
    const struct update *update = &merge->update;
    *ret_merge = (struct collection_merge){
        .growth_bytes = set->growth_bytes,
        .has_gaps = !dot_set_covers(set->header.state.context, update->state.partial),
        .progress = progress_of(set, incoming, update, &merge->result),
        .target = update->state,
        .kept = kept_dots(set, update),
    };
    /* A hint has only the writes that its replica missed, so its gaps are normal. */
    bool has_many_gaps = set->header.state.context.count > update->state.context.count + GAPS_BEFORE_CATCH_UP;
    if (has_many_gaps && ret_merge->progress == MERGE_COMPLETE && access->family == STORAGE_OBJECTS &&
        !orset_has_applied(set, &update->state)) {
        ret_merge->progress = MERGE_DIFFERS;
    }
    struct object own = merge->merged;
    const enum storage_status status = install_staged(access, incoming, &merge->result, &own);
    const struct object theirs = object_without_tree_values(incoming, arena);
    own.mark = object_is_absent(&copy->object) ? incoming->mark : own.mark;
    own.lifetime = object_is_absent(&copy->object) ? incoming->lifetime : own.lifetime;
    ret_merge->object =
        object_merge(&own, &theirs, keyspace_of_key(shard->options.keyspaces, access->key)->conflict, arena);
    ret_merge->is_changed = copy->is_flushed || !object_equal(&ret_merge->object, &copy->object);
    if (!lifetime_is_pinned(ret_merge->object.lifetime) && access->family == STORAGE_OBJECTS &&
        lifetime_is_over(replica_lifetime_of(shard, access->partition, access->key, copy, &ret_merge->object))) {
        /* Storing it will evict the key, so there is nothing to fetch. A log may also be repeating a write whose staged
         * tree has been installed and evicted since. */
        ret_merge->progress = MERGE_COMPLETE;
        return status == STORAGE_ERROR ? STORAGE_FOUND : status;
    }
    return status;
}

static enum storage_status merge_now(struct collection_access *access, const struct copy *copy,
                                     const struct object *incoming, struct collection_merge *ret_merge) {
    struct part_merge merge = {.theirs = *incoming};
    merge_parts(&merge, &copy->object, &access->env, &access->shard->scratch);
    return finish_merge(access, copy, incoming, &merge, ret_merge);
}

enum storage_status collections_merge(struct shard *shard, struct partition partition, struct view key,
                                      const struct copy *copy, const struct object *incoming,
                                      struct collection_merge *ret_merge) {
    return merge_now(collections_access(shard, partition, key), copy, incoming, ret_merge);
}

enum storage_status collections_merge_completely(struct shard *shard, struct partition partition, struct view key,
                                                 const struct copy *copy, const struct object *incoming,
                                                 struct collection_merge *ret_merge) {
    struct collection_access *access = collections_access(shard, partition, key);
    access->env.step_bytes = SIZE_MAX;
    return merge_now(access, copy, incoming, ret_merge);
}

enum storage_status collections_merge_any_size(struct shard *shard, struct partition partition, struct view key,
                                               const struct copy *copy, const struct object *incoming,
                                               struct collection_merge *ret_merge) {
    if (!collections_is_long_delta(shard, incoming)) {
        return collections_merge(shard, partition, key, copy, incoming, ret_merge);
    }
    struct collection_access *access = collections_access(shard, partition, key);
    const struct part_merge *merge = merge_long_delta(access, copy, incoming);
    return merge != NULL ? finish_merge(access, copy, incoming, merge, ret_merge) : STORAGE_PENDING;
}
