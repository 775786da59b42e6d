#include "coordinator/writes/versioning.h"

#include "base/mutant.h"
#include "base/numbers.h"
#include "consensus/expiry_time.h"
#include "coordinator/locks/key_lock.h"
#include "links/lane.h"
#include "members/clock_bound.h"
#include "members/settings/flush.h"
#include "replica/cache/cache_index.h"
#include "replica/label.h"
#include "version/counter.h"

/* ---- retired actors ---- */

static struct map_node *first_retired(const struct shard *shard, struct view key) {
    const struct map *retired = &shard->coordinator->retired_actors;
    return retired->size == 0 ? NULL : map_first(retired, hash64(key, 0));
}

void versioning_retire_actor(struct shard *shard, const struct request *request) {
    struct retired_actor *retired = pool_take(&shard->coordinator->retired_actor_pool);
    retired->actor = request->write.version.after.actor;
    map_insert(&shard->coordinator->retired_actors, &retired->node, hash64(request->operation.key, 0));
}

void versioning_forget_retired(struct shard *shard, struct view key, uint64_t actor) {
    struct map_node *next;
    for (struct map_node *node = first_retired(shard, key); node != NULL; node = next) {
        struct retired_actor *retired = CONTAINER_OF(node, struct retired_actor, node);
        next = map_next(node);
        if (retired->actor != actor) {
            map_remove(&shard->coordinator->retired_actors, node);
            pool_give(&shard->coordinator->retired_actor_pool, retired);
        }
    }
}

static bool is_retired(const struct shard *shard, const struct request *request, uint64_t actor) {
    for (struct map_node *node = first_retired(shard, request->operation.key); node != NULL; node = map_next(node)) {
        if (CONTAINER_OF(node, struct retired_actor, node)->actor == actor) {
            return true;
        }
    }
    return false;
}

/* ---- dots ---- */

/* A collection's TTL takes no dot, but its claim names the writer (orset/ttl/ttl_claims.h). */
static bool needs_actor(const struct copy *copy, const struct effect *effect) {
    return effect == NULL ||
           (effect->kind == EFFECT_EXPIRY ? copy->object.collection != NULL : effect->kind != EFFECT_RESTORE);
}

/* The low bits of a new actor name the latest flush of the key's database that this shard has been asked about. */
enum { FLUSH_TAG_MASK = 0xffff };

static uint64_t with_flush_tag(const struct shard *shard, struct view key, uint64_t actor) {
    struct hybrid_time told = floors_of_key(&shard->flush->told, key);
    uint64_t tag = hash64(view_of(&told, sizeof(told)), 0);
    return told.value == 0 ? actor : actor ^ ((actor ^ tag) & FLUSH_TAG_MASK);
}

/* A counter holds the sum of its actor's increments. If a flush may delete the counter, continuing it would carry the
 * old sum past the flush. A part's header does not show its totals, so there any actor from before the flush ends. */
static bool flush_may_delete_counter(const struct shard *shard, struct view key, const struct copy *copy) {
    const struct collection_part *part = copy->object.collection;
    uint64_t actor = copy->record.local.actor;
    if (part != NULL && part->oldest.value != 0 && flush_may_take(shard->flush, key, part->oldest) &&
        actor != with_flush_tag(shard, key, actor)) {
        return true;
    }
    for (uint32_t i = 0; i < copy->object.value_count; i++) {
        const struct value *value = &copy->object.values[i];
        if (value_is_counter(value) && flush_may_take(shard->flush, key, value->time) && value->dot.actor == actor) {
            return true;
        }
    }
    return false;
}

/* An actor that continues its expired counter cancels the old sum for good, although an unreachable member may have
 * renewed the TTL in time. A new actor leaves that sum in the object. The limit stops a key with many short windows
 * from growing throughout an outage. */
static bool counter_may_be_renewed(const struct shard *shard, const struct copy *copy) {
    enum { EXPIRED_COUNTERS_MAX = 16 };
    uint32_t expired = 0;
    bool has_own = false;
    for (uint32_t i = 0; i < copy->object.value_count; i++) {
        const struct value *value = &copy->object.values[i];
        if (value->type == VALUE_COUNTER && !value_is_live(value, shard_wall(shard))) {
            expired++;
            has_own = has_own || value->dot.actor == copy->record.local.actor;
        }
    }
    return has_own && expired <= EXPIRED_COUNTERS_MAX && !lanes_reach_all(shard);
}

/* A context may claim a dot that was never assigned. It would cover that dot's value, so the dot is unusable. */
static bool is_claimed(const struct copy *copy, const struct context *past, struct dot dot) {
    return context_contains_from(&copy->object.context, dot) || context_contains_from(past, dot);
}

/* Returns the key's local actor, advanced to its next dot. An actor lasts for one incarnation of the process, and only
 * while the key's record stays here. */
static struct local_actor next_dot(struct shard *shard, const struct request *request, const struct copy *copy,
                                   const struct context *past, struct local_actor local) {
    uint64_t incarnation = shard->options.run;
    bool continues = local.run == incarnation && local.actor != 0 &&
                     !is_claimed(copy, past, (struct dot){local.actor, local.n + 1}) &&
                     !is_retired(shard, request, local.actor);
    if (MUTANT(REUSE_DOT)) {
        continues = continues || local.actor != 0;
        local.n = local.run == incarnation ? local.n : 0;
        local.run = incarnation;
    }
    if (!continues) {
        local = (struct local_actor){.run = incarnation};
        do {
            local.actor =
                with_flush_tag(shard, request->operation.key, actor_of_run(shard->run_tag, rng_next(&shard->rng)));
        } while (local.actor == 0 || is_claimed(copy, past, (struct dot){local.actor, 1}));
    }
    local.n++;
    return local;
}

/* ---- timestamps ---- */

/* The timestamp is later than everything in the copy and in the causal past. It is also later than the last flush,
 * which the clock alone does not ensure after the store was wiped. */
static bool next_timestamp(struct shard *shard, const struct request *request, const struct copy *copy,
                           struct hybrid_time past, struct hybrid_time *ret_time) {
    uint64_t flushed = floor_of_key(&shard->floor, request->operation.key).value;
    if (request_has(request, OPERATION_GIVES_WAY)) {
        /* This write must lose to any concurrent one, so it is only just later than what it deletes. */
        ret_time->value = max_u64(past.value, flushed) + 1;
        return true;
    }
    uint64_t latest = max_u64(object_greatest_time(&copy->object).value, past.value);
    latest = max_u64(latest, copy->object.lifetime.after.value);
    latest = max_u64(latest, flushed);
    if (request_needs_leader(request)) {
        latest = max_u64(latest, expiry_time_floor(&leader_log(leader_find(shard, request->partition))->head).value);
    }
    const struct hybrid_time above = {latest + 1};
    if (clock_stamp(&shard->clock, shard_wall(shard), above, ret_time)) {
        return true;
    }
    clock_bound_keep(shard);
    return clock_stamp(&shard->clock, shard_wall(shard), above, ret_time);
}

static bool awaits_eviction(struct shard *shard, const struct request *request) {
    return shard->cache_index->has_budgets && !request->write.is_sent && !operation_evicts(&request->operation) &&
           cache_index_delays(shard, request->operation.key);
}

bool versioning_assign(struct shard *shard, struct request *request, const struct copy *copy,
                       const struct effect *effect) {
    static const struct context no_past;
    const struct context *past = effect != NULL ? &effect->past : &no_past;
    struct request_version *version = &request->write.version;
    bool increments = effect == NULL || effect_increments(effect);
    /* A flush between an entry and its merge would leave a gap in the collection's history at every replica. */
    const bool may_leave_gap = request_needs_leader(request) && copy->object.collection != NULL;
    /* A transaction waits for a flush when it commits, not when it locks. */
    const bool awaits_flush =
        request->operation.kind != OPERATION_LOCK &&
        (((increments || may_leave_gap) && flush_is_asked(shard)) ||
         (may_leave_gap && flush_is_held(shard) && flush_may_be_missed(shard, request->operation.key)));
    if (awaits_flush || awaits_eviction(shard, request) || !label_is_learnt(shard) ||
        !next_timestamp(shard, request, copy, past->greatest, &version->stamp.time)) {
        request_await_timestamp(shard, request);
        return false;
    }
    version->stamp.mark = request_writes_hint(shard, request) ? shard->label->now : LABEL_FIRST;
    version->before = copy->record.local;
    if (needs_actor(copy, effect)) {
        bool needs_new_actor = increments && (flush_may_delete_counter(shard, request->operation.key, copy) ||
                                              counter_may_be_renewed(shard, copy));
        version->after =
            next_dot(shard, request, copy, past, needs_new_actor ? (struct local_actor){0} : version->before);
        version->stamp.dot = (struct dot){version->after.actor, version->after.n};
    }
    return true;
}

/* ---- committing ---- */

static bool continues_sum(const struct copy *copy, const struct effect *effect, uint64_t actor) {
    if (effect != NULL && effect->kind == EFFECT_INCREMENT) {
        return object_counter_of(&copy->object, actor) != NULL;
    }
    return effect == NULL || effect_increments(effect);
}

void versioning_commit(struct shard *shard, struct request *request, struct copy *copy, const struct draft *draft,
                       const struct effect *effect) {
    struct request_version *version = &request->write.version;
    if (!needs_actor(copy, effect)) {
        return;
    }
    struct dot first = version->stamp.dot;
    uint32_t dots = (uint32_t)(draft->stamp.dot.n - first.n);
    struct hybrid_time last = {draft->stamp.time.value - 1};
    if (effect == NULL) {
        clock_observe(&shard->clock, shard_wall(shard), last);
    }
    if (continues_sum(copy, effect, first.actor)) {
        flush_sum_carried(shard, last);
    }
    version->after.n = draft->stamp.dot.n - 1;
    copy->record.local = version->after;
    request->write.dot = dots > 0 ? first : (struct dot){0, 0};
}
