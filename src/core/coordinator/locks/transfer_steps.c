#include "coordinator/locks/transfer_steps.h"

#include "coordinator/locks/locks.h"
#include "coordinator/writes/merge_write.h"
#include "coordinator/log/tree_search.h"
#include "replica/collections/staging.h"
#include "types/bounded_source.h"
#include "types/orset_source.h"
#include "types/recipe.h"
#include "version/object_codec.h"
#include "types/streams/stream_groups.h"
#include "wire/transactions/group_message.h"

enum { SLICE_COST_MAX = 4 * 1024 * 1024 };

uint64_t transfer_steps_version_of(const struct object *object, struct view encoded) {
    if (object->collection != NULL) {
        return object->collection->fingerprint;
    }
    return object_has_elements(object) ? hash64(encoded, 0) : 0;
}

static bool is_as_locked(struct shard *shard, const struct request *lock, const struct copy *copy) {
    struct object locked;
    const struct held_message granted = merge_write_decode_lock(shard, lock, &locked);
    return transfer_steps_version_of(&locked, granted.object) ==
           transfer_steps_version_of(&copy->object, copy->record.object_bytes);
}

/* The view is not prepared, so expired fields are copied too. Leaving them out would shift the ranks between slices. */
static struct view list_slice(struct shard *shard, struct orset *set, const struct slice_request *slice) {
    struct read_budget budget = {.cost_max = slice->cost_max < SLICE_COST_MAX ? slice->cost_max : SLICE_COST_MAX};
    struct element_source *whole = orset_source_of(set);
    bool is_selected = slice->selection.size > 0;
    const struct span all =
        is_selected ? recipe_selected_span(slice->selection, whole, &shard->scratch) : (struct span){0, whole->count};
    struct element_source *source = bounded_source_of(whole, &budget, &shard->scratch);
    uint64_t first = all.from + slice->rank;
    uint64_t end = first + budget.cost_max / ELEMENT_COST_BYTES + 1;
    struct span span = {first < all.to ? (uint32_t)first : all.to, end < all.to ? (uint32_t)end : all.to};
    struct item *items = ARENA_ARRAY(&shard->scratch, struct item, span_count(span));
    uint32_t count =
        source->functions->read(source, is_selected ? ORDER_BY_SCORE : ORDER_OF_STORAGE, span, FORWARDS, items);
    for (uint32_t i = 0; i < count; i++) {
        items[i].bytes = element_bytes_for_copy(whole, &items[i]);
    }
    buffer_clear(&shard->encoded);
    for (uint32_t i = 0; i < count && buffer_size(&shard->encoded) < budget.cost_max; i++) {
        element_list_add_expiring(&shard->encoded, items[i].name, items[i].bytes, items[i].expires_at);
    }
    return arena_copy(&shard->scratch, buffer_view(&shard->encoded));
}

/* Returns FOUND, PENDING, ERROR, or ABSENT if the key has changed. */
static enum storage_status read_slice(struct shard *shard, const struct request *lock,
                                      const struct slice_request *slice, struct view *ret_elements) {
    struct collection_access *access = collections_access(shard, lock->partition, lock->operation.key);
    struct copy copy;
    enum storage_status status = replica_load(shard, access->partition, access->key, &copy);
    if (status != STORAGE_FOUND && status != STORAGE_ABSENT) {
        return status == STORAGE_PENDING ? STORAGE_PENDING : STORAGE_ERROR;
    }
    if (!is_as_locked(shard, lock, &copy)) {
        return STORAGE_ABSENT;
    }
    if (slice->cost_max == 0) {
        return STORAGE_FOUND;
    }
    struct orset *set = part_open(&copy.object, &access->env, &shard->scratch);
    if (set == NULL) {
        return STORAGE_ERROR;
    }
    *ret_elements = list_slice(shard, set, slice);
    return part_is_complete(set, &access->env) ? STORAGE_FOUND : collections_recover(access);
}

static bool serve_slice(struct shard *shard, struct view key, const struct slice_request *slice,
                        struct result *ret_result) {
    struct request *lock = locks_find(shard, slice->lock, key);
    enum storage_status status = STORAGE_ABSENT;
    if (lock != NULL && !locks_is_broken(shard, lock)) {
        status = read_slice(shard, lock, slice, &ret_result->object);
    }
    if (status == STORAGE_FOUND) {
        ret_result->outcome = OUTCOME_DONE;
        locks_extend(shard, lock, slice->lease_ms);
    } else if (status == STORAGE_ERROR) {
        *ret_result = result_refused(REASON_STORE_FAILED,
                                     VIEW("IOERR a node cannot read its copy of a key; nothing was written"));
    } else {
        *ret_result = (struct result){.outcome = OUTCOME_UNCHANGED};
    }
    return status != STORAGE_PENDING;
}

bool transfer_steps_answer(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    const struct origin asker = *origin;
    struct transfer_step step;
    struct result result = {.outcome = OUTCOME_REFUSED,
                            .detail = VIEW("ERR internal error: a step of a transfer is malformed")};
    if (transfer_step_decode(operation->value, &step)) {
        result = (struct result){0};
        bool is_served = true;
        if (step.kind == TRANSFER_RENEW) {
            result.outcome =
                locks_renew(shard, step.renew.locks, step.renew.lease_ms) ? OUTCOME_DONE : OUTCOME_UNCHANGED;
        } else if (step.kind == TRANSFER_SLICE) {
            is_served = serve_slice(shard, operation->key, &step.slice, &result);
        } else if (step.kind == TRANSFER_FIND) {
            is_served = tree_search_answer(shard, operation->key, &step.find, &result);
        } else {
            is_served = staging_append(shard, operation->key, &step.append, &result);
        }
        if (!is_served) {
            return false;
        }
    }
    origin_answer(shard, &asker, &result);
    return true;
}
