#include "repair/purge/stable_point.h"

#include "orset/print.h"
#include "orset/upkeep.h"
#include "replica/collections/collections.h"
#include "replica/due.h"
#include "replica/sync/trees.h"
#include "types/streams/stream_groups.h"
#include "shared/shard_state.h"

/* Only a guess says that a writer has ended. A replica that is using the writer never guesses so, and its claim then
 * differs from the others'. */
static bool has_ended(const struct shard *shard, struct dot_set context, uint32_t run) {
    uint64_t actor = context.runs[run].actor;
    return (run == 0 || context.runs[run - 1].actor != actor) && actor_has_ended(shard->due->runs, actor);
}

/* A search that does not end within this step counts the writer as used. */
static bool is_unused(struct collection_access *access, const struct copy *copy, uint64_t actor) {
    struct orset *set = part_open(&copy->object, &access->env, &access->shard->scratch);
    struct view from = {0};
    return orset_find_writer(set, actor, &from) == WRITER_IS_UNUSED && orset_status(set) == FOREST_COMPLETE;
}

static void forget_replaced_claims(const struct shard *shard, struct orset *set) {
    struct registers *registers = &set->header.state.registers;
    const struct ttl_claims claims = registers->claims;
    for (uint32_t i = 0; i < claims.count; i++) {
        if (actor_has_ended(shard->due->runs, claims.items[i].actor)) {
            registers->claims = ttl_claims_forget(registers->claims, claims.items[i].actor, set->arena);
        }
    }
}

bool stable_point_forget(struct shard *shard, struct partition partition, struct view key, const struct copy *copy,
                         struct object *ret_object) {
    const struct collection_part *part = copy->object.collection;
    struct collection_access *access = collections_access(shard, partition, key);
    struct orset *set = part != NULL ? part_open(&copy->object, &access->env, &shard->scratch) : NULL;
    if (set == NULL || set->header.jobs[ORSET_JOB_RESETS].size > 0 || (part->flags & PART_HAS_EXPIRED) != 0) {
        return false;
    }
    if (tree_is_empty(&set->trees[ORSET_ELEMENTS]) && !context_is_empty(&copy->object.context)) {
        *ret_object = copy->object;
        ret_object->collection = NULL;
        return true;
    }
    if (stream_groups_lack_writes(set)) {
        return false;
    }
    const struct dot_set context = set->header.state.context;
    orset_settle(set, orset_seen_anywhere(set));
    for (uint32_t run = 0; run < context.count; run++) {
        if (has_ended(shard, context, run)) {
            orset_close_writer(set, context.runs[run].actor);
            if (is_unused(access, copy, context.runs[run].actor)) {
                (void)orset_forget_writer(set, context.runs[run].actor);
            }
        }
    }
    forget_replaced_claims(shard, set);
    bool has_resets = tree_summarise(&set->trees[ORSET_ELEMENTS], ALL_KEYS).hidden > 0;
    if (has_resets && !set->is_linearizable && ring_is_first_of_all(shard->ring, partition, shard->self)) {
        orset_begin_purge(set, context);
    }
    if (orset_status(set) != FOREST_COMPLETE) {
        return false;
    }
    *ret_object = part_commit(&copy->object, set);
    return has_resets || ret_object->collection->fingerprint != part->fingerprint;
}

/* The claim includes the result, because a search for a writer can end at one replica and pause at another. If only
 * some replicas forgot the writer, anti-entropy would bring it back again and again. */
struct digest stable_point_claim(struct shard *shard, struct view key, const struct copy *copy) {
    struct digest claim = {trees_entry(shard, key, copy->record.object_bytes).low, 0};
    struct object result;
    if (stable_point_forget(shard, ring_partition_of_key(shard->ring, key), key, copy, &result)) {
        claim.high = result.collection != NULL ? result.collection->fingerprint : 1;
    }
    return claim;
}

struct ttl stable_point_ended_ttl(struct shard *shard, const struct object *object) {
    struct orset_header header;
    bool has_header =
        object->collection != NULL && orset_header_decode(object->collection->bytes, &shard->scratch, &header);
    return has_header && registers_hidden_before(&header.state.registers).ms != 0
               ? registers_ttl(&header.state.registers).ended.ttl
               : (struct ttl){0};
}

bool stable_point_drop_expired(struct shard *shard, struct partition partition, struct view key,
                               const struct copy *copy, struct wall_time cutoff) {
    struct collection_access *access = collections_access(shard, partition, key);
    struct orset *set = part_open(&copy->object, &access->env, &shard->scratch);
    const struct orset_state before = set->header.state;
    orset_drop_expired(set, cutoff);
    print_carry_over(&before, &set->header.state);
    return orset_status(set) == FOREST_COMPLETE && collections_store_view(access, copy, set) == STORAGE_FOUND;
}
