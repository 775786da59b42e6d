#include "apply/apply_collection.h"

#include "orset/merge.h"
#include "orset/read.h"
#include "orset/upkeep.h"
#include "types/orset_source.h"
#include "version/object_codec.h"
#include "version/shown.h"
#include "wire/limit_errors.h"

/* The part has its own writer, which lasts as long as the key's local actor. With one actor for both, each context
 * would have gaps where the other took dots. The bits leave the actor's run tag as it is. */
#define WRITER_BITS UINT64_C(0x00007f4a7c15e379)

/* The coordinator has done any long sweep in earlier steps (replica/collections/collections.h), so this loop is short.
 */
static struct orset *open_prepared(const struct object *object, const struct apply_env *env) {
    struct orset *set = part_open(object, env->trees, env->arena);
    ENSURE(set != NULL);
    set->step_bytes = SIZE_MAX;
    (void)orset_prepare(set, env->now);
    set->step_bytes = env->trees->step_bytes;
    return set;
}

static bool is_shown(const struct object *values, const struct orset *set, const struct apply_env *env) {
    const struct value *shown = object_shown(values, env->now, env->arena);
    return orset_live_count(set) > 0 && (shown == NULL || set->header.state.registers.added.value > shown->time.value);
}

static struct object *values_of(const struct object *object, struct arena *arena) {
    struct object *values = ARENA_ARRAY(arena, struct object, 1);
    *values = *object;
    values->collection = NULL;
    return values;
}

bool collection_open_call(const struct object *object, const struct apply_env *env, struct type_call *call,
                          struct orset **ret_view) {
    *ret_view = NULL;
    if (object->collection == NULL) {
        return true;
    }
    *ret_view = open_prepared(object, env);
    call->object = values_of(object, env->arena);
    call->stored = is_shown(call->object, *ret_view, env) ? orset_source_of(*ret_view) : NULL;
    call->stored = env->elements != NULL ? env->elements : call->stored;
    call->read_bytes_max = env->read_bytes_max;
    return part_is_complete(*ret_view, env->trees);
}

bool collection_read_whole(const struct object *object, const struct apply_env *env, struct result *ret_result) {
    struct orset *set = open_prepared(object, env);
    struct object whole = *values_of(object, env->arena);
    bool fits = !is_shown(&whole, set, env) || part_expand(set, env->now, env->whole_bytes_max, &whole);
    if (fits && !context_is_empty(&whole.context)) {
        object_encode(env->reply, &whole);
    }
    *ret_result = fits ? (struct result){.outcome = OUTCOME_DONE, .object = buffer_view(env->reply)}
                       : result_refused(REASON_LIMIT, VIEW(LIMIT_ERROR_WHOLE_COLLECTION));
    return !fits || part_is_complete(set, env->trees);
}

/* ---- effects ---- */

/* A write that replaces the key clears even an empty part. Another replica may have missed what emptied it. */
bool collection_is_affected(const struct object *object, const struct effect *effect) {
    const struct collection_part *part = object->collection;
    switch (effect->kind) {
    case EFFECT_VALUE:
        return effect->replaces_all && part != NULL;
    case EFFECT_EXPIRY:
        return part != NULL && part->kind != VALUE_TOMBSTONE;
    case EFFECT_COLLECTION:
    case EFFECT_UPKEEP:
        return true;
    case EFFECT_EXPIRED:
        return part != NULL;
    case EFFECT_RESTORE:
        return part != NULL || effect->restored.collection != NULL;
    case EFFECT_NONE:
    case EFFECT_INCREMENT:
        break;
    }
    return false;
}

/* The record of the key remembers every dot of its local actor, so the next one follows the last in the context. */
struct dot collection_next_dot(const struct orset *set, uint64_t local_actor) {
    uint64_t actor = local_actor ^ WRITER_BITS;
    struct dot_set seen = orset_seen_anywhere(set);
    uint64_t last = 0;
    for (const struct dot_run *run = dot_set_find(seen, actor);
         run != NULL && run < seen.runs + seen.count && run->actor == actor; run++) {
        last = run->last;
    }
    return (struct dot){actor, last + 1};
}

static void restore(struct orset_write *write, const struct effect *effect) {
    write->set->step_bytes = SIZE_MAX; /* its sender has bounded the update */
    /* A later single TTL overrides the deadline that has passed, which would show the expired elements again. */
    const struct ttl ended = registers_ttl(&write->set->header.state.registers).ended.ttl;
    if (effect->restored_part.state.registers.ttl.stamp.value >= ended.stamp.value) {
        orset_drop_expired(write->set, write->set->hidden_before);
    }
    (void)orset_merge(write->set, &effect->restored_part, (struct view){0});
    for (uint32_t i = 0; i < effect->restored_part.piece_count; i++) {
        orset_write_touch(write, effect->restored_part.pieces[i].range);
    }
}

static void write_effect(struct orset_write *write, struct effect *effect, struct hybrid_time time) {
    if (effect->kind == EFFECT_COLLECTION) {
        orset_source_write(write, time, &effect->elements);
        return;
    }
    orset_command_begin(write, time);
    if (effect->kind == EFFECT_UPKEEP || effect->kind == EFFECT_EXPIRED) {
        if (effect->expires_at.ms != 0) {
            orset_begin_reclaim(write->set, effect->expires_at);
        }
        orset_write_upkeep(write);
    } else if (effect->kind != EFFECT_EXPIRY) {
        (void)orset_clear(write);
    } else if (orset_live_count(write->set) > 0) {
        orset_set_ttl(write, effect->expires_at);
    }
    orset_command_end(write);
}

struct hybrid_time collection_write_time(const struct object *object, struct hybrid_time assigned,
                                         struct hybrid_time backdated_to, struct hybrid_time flushed_until) {
    if (backdated_to.value == 0) {
        return assigned;
    }
    struct hybrid_time past =
        object_is_placeholder(object) ? flushed_until : hybrid_time_max(object_greatest_time(object), flushed_until);
    if (object->collection != NULL && expiry_is_due(object->collection->expires_at, hybrid_time_wall(assigned))) {
        past = hybrid_time_max(past, hybrid_time_of_wall((struct wall_time){object->collection->expires_at.ms + 1}));
    }
    const struct hybrid_time earliest = hybrid_time_max(backdated_to, (struct hybrid_time){past.value + 1});
    return earliest.value < assigned.value ? earliest : assigned;
}

bool collection_apply_effect(struct draft *draft, struct effect *effect, const struct apply_env *env) {
    struct object *object = &draft->object;
    struct stamp *stamp = &draft->stamp;
    const bool was_absent = object_is_absent(object);
    struct orset *set = effect->view != NULL ? effect->view : open_prepared(object, env);
    if (effect->backdated_to.value != 0 && object_is_placeholder(object)) {
        set->header.state.registers.greatest.value = 0; /* a placeholder's timestamp is its birth, and not a write */
    }
    struct hybrid_time greatest = set->header.state.registers.greatest;
    struct hybrid_time time = collection_write_time(object, stamp->time, effect->backdated_to, set->floor);
    time.value = time.value > greatest.value ? time.value : greatest.value + 1;
    /* A transaction's version is assigned when it locks the key, which is before it runs. */
    struct wall_time born = env->now.ms < hybrid_time_wall(time).ms ? env->now : hybrid_time_wall(time);
    struct orset_write write = orset_write_begin(set, collection_next_dot(set, stamp->dot.actor), born);
    /* An earlier command of this draft has changed the values, as a DEL does. Other replicas move their values into a
     * part before they merge the delta, so the delta must carry that change. */
    if (object->collection == NULL && draft->has_changed_values) {
        orset_write_touch(&write, ALL_KEYS);
    }
    if (effect->kind == EFFECT_RESTORE) {
        restore(&write, effect);
    } else {
        write_effect(&write, effect, time);
    }
    struct update delta = orset_write_end(&write);
    if (effect->kind == EFFECT_RESTORE) {
        delta.applied = dot_set_intersection(effect->restored_part.applied, delta.state.context, env->arena);
    }
    if (!part_is_complete(set, env->trees)) {
        return false;
    }
    *object = part_commit_write(object, &write, &delta);
    object->mark = was_absent || stamp->mark < object->mark ? stamp->mark : object->mark;
    stamp->time = hybrid_time_max(stamp->time, time);
    return true;
}
