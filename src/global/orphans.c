#include "global/orphans.h"

#include "global/definitions.h"
#include "global/review.h"
#include "tables/recovery/rebuild.h"

/* The new original has no items, so it joins like any other replica. */
static struct table *new_original(struct shard *core, const struct table *replica, struct arena *arena) {
    struct table model = *replica;
    struct replica_set *set = &model.replicas;
    *set = replica_set_copy(&replica->replicas, arena);
    set->members[0] = (struct table_replica){.id = core_random(core) >> 1,
                                             .bucket_count = table_buckets(replica),
                                             .phase = REPLICA_JOINING,
                                             .loss_ms = core_majority_lost_ms(core)};
    return replica_new(core, &model, &set->members[0], arena);
}

/* The review then finds the orphan in the place of the planned replica, and adopts it. */
static void list_again(struct tables *tables, struct task *task, const struct table *replica, struct table *original) {
    struct shard *core = task->scheduler->core;
    const struct view region = region_of_name(replica->name);
    const struct view stored = original != NULL ? table_encode(original, task->arena) : VIEW("");
    if (original == NULL) {
        original = new_original(core, replica, task->arena);
    } else {
        original->replicas.home = view_equal(original->replicas.home, region) ? VIEW("") : original->replicas.home;
        original_add_replica(core, original, region, task->arena);
    }
    original_revise(original, true);
    (void)catalogue_swap(&tables->catalogue, task, original->name, stored, table_encode(original, task->arena));
}

void orphan_check(struct tables *tables, struct task *task, struct view name) {
    const struct shard *core = task->scheduler->core;
    struct table *replica = NULL;
    struct table *original = NULL;
    (void)catalogue_read(&tables->catalogue, task, name, &replica);
    if (replica == NULL || replica->is_deleting || !table_is_global(replica) || !region_is_reachable(core, VIEW("")) ||
        catalogue_read(&tables->catalogue, task, client_name(name), &original).outcome != OUTCOME_DONE ||
        (original != NULL && replica_set_find(&original->replicas, region_of_name(name)) != NULL)) {
        return;
    }
    const bool is_same_table =
        original != NULL && !original->is_deleting && table_identity(original) == table_identity(replica);
    const uint64_t catalogue_loss_ms = key_lost_ms(core, catalogue_key(VIEW(""), task->arena));
    if (replica_has_served(replica) && catalogue_loss_ms > loss_ms_of_version(replica->replicas.revision)) {
        if (original == NULL || is_same_table) {
            list_again(tables, task, replica, original);
        }
    } else if (!replica_has_served(replica) || replica_has_new_loss(replica)) {
        (void)review_delete_replica(tables, task, replica);
    }
}
