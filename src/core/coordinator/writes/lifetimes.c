#include "coordinator/writes/lifetimes.h"

#include "replica/cache/horizons.h"
#include "replica/label.h"

/* The present keyspace, which may be newer than the one that the request began with. */
static const struct keyspace *keyspace_of(const struct shard *shard, const struct request *request) {
    return keyspace_of_key(shard->options.keyspaces, request->operation.key);
}

static void raise_horizon(struct request *request, struct hybrid_time horizon) {
    request->lifetime.horizon = hybrid_time_max(request->lifetime.horizon, horizon);
}

void lifetimes_take_absence(struct request *request, struct view horizon) {
    if (horizon.size == sizeof(uint64_t)) {
        struct reader reader = reader_of(horizon);
        raise_horizon(request, (struct hybrid_time){read_u64(&reader)});
    }
}

/* A hint is never evicted, because its replicas may have nothing else that tells them of its writes. */
static bool apply_horizon(struct shard *shard, const struct request *request, struct copy *copy) {
    if (object_is_absent(&copy->object)) {
        return true;
    }
    copy->object.lifetime = lifetime_after(keyspace_of(shard, request), &copy->object, request->lifetime.horizon);
    if (!lifetime_is_over(copy->object.lifetime)) {
        return true;
    }
    if (request_writes_hint(shard, request) ||
        !replica_evict_everywhere(shard, request->partition, request->operation.key, copy, request->lifetime.horizon)) {
        return false;
    }
    *copy = (struct copy){0};
    return true;
}

enum storage_status lifetimes_check_copy(struct shard *shard, struct request *request) {
    struct copy copy;
    enum storage_status status = replica_load(shard, request->partition, request->operation.key, &copy);
    if (status != STORAGE_FOUND && status != STORAGE_ABSENT) {
        return status;
    }
    return apply_horizon(shard, request, &copy) ? STORAGE_FOUND : STORAGE_ERROR;
}

/* The write's timestamp will be just above the birth. A birth at the clock's bound would let it skip the wait for a new
 * bound (version/clock.h). */
static struct object placeholder(struct shard *shard, struct request *request) {
    enum { TIMESTAMP_GAP = 2 };
    raise_horizon(request, replica_horizon(shard, request->partition, request->operation.key));
    raise_horizon(request, horizons_shared(shard, request->operation.key));
    struct hybrid_time born = {request->lifetime.horizon.value + 1};
    if (shard_time(shard).value + TIMESTAMP_GAP < shard->clock.bound.value) {
        born = hybrid_time_max(born, shard_time(shard));
    }
    born = hybrid_time_max(born, (struct hybrid_time){floor_of_key(&shard->floor, request->operation.key).value + 1});
    return (struct object){.context = {.greatest = born},
                           .mark = request_writes_hint(shard, request) ? shard->label->now : LABEL_FIRST,
                           .lifetime = {born, request->lifetime.horizon}};
}

bool lifetimes_prepare_write(struct shard *shard, struct request *request, struct copy *copy) {
    if (!keyspace_is_cache(request->keyspace) && !lifetime_is_set(copy->object.lifetime)) {
        return true;
    }
    if (!apply_horizon(shard, request, copy)) {
        return false;
    }
    if (object_is_absent(&copy->object)) {
        copy->object = placeholder(shard, request);
    }
    return true;
}

void lifetimes_prepare_lock(struct shard *shard, struct request *request, struct copy *copy) {
    if (lifetimes_prepare_write(shard, request, copy) && lifetime_is_set(copy->object.lifetime)) {
        buffer_clear(&shard->encoded);
        object_encode(&shard->encoded, &copy->object);
        copy->record.object_bytes = arena_copy(&shard->scratch, buffer_view(&shard->encoded));
    }
}

void lifetimes_resume_long_write(struct shard *shard, struct request *request, const struct copy *copy,
                                 struct draft *draft) {
    if (object_is_absent(&copy->object) && keyspace_is_cache(request->keyspace)) {
        draft->object.lifetime.born = request->write.version.stamp.time;
    }
    draft->object.lifetime = lifetime_after(keyspace_of(shard, request), &draft->object, request->lifetime.horizon);
}

void lifetimes_finish_draft(struct shard *shard, struct request *request, const struct copy *copy, struct draft *draft,
                            const struct effect *effect) {
    struct object *object = &draft->object;
    if (!lifetime_is_pinned(object->lifetime) && !object_is_placeholder(object)) {
        const struct keyspace *keyspace = keyspace_of(shard, request);
        /* A client's context can replace values that this node has never seen, and those may be pinned. */
        bool replaces_unseen = effect != NULL && request->operation.context.size > 0 &&
                               !context_covered_by(&effect->past, &copy->object.context);
        if (replaces_unseen || !keyspace_is_cache(keyspace)) {
            object->lifetime.born.value = 0;
        }
        object->lifetime = lifetime_after(keyspace, object, (struct hybrid_time){0});
        draft->delta.lifetime = object->lifetime;
    }
    request->lifetime.is_unpinned = !lifetime_is_pinned(object->lifetime);
}
