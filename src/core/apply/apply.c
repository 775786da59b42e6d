#include "apply/apply.h"

#include "base/limits.h"
#include "apply/apply_collection.h"
#include "apply/field_read.h"
#include "apply/operation_events.h"
#include "base/pacer.h"
#include "orset/part_values.h"
#include "orset/print.h"
#include "types/streams/stream_layout.h"
#include "types/type_call.h"
#include "version/bit_history.h"
#include "version/counter.h"
#include "version/fold.h"
#include "version/object_codec.h"
#include "version/shown.h"
#include "wire/operations/edit.h"
#include "wire/limit_errors.h"
#include "wire/operations/restore_message.h"

#include <stdckdint.h>

enum { CONDITIONS = OPERATION_IF_ABSENT | OPERATION_IF_PRESENT };

static bool has(const struct operation *operation, uint32_t flags) {
    return (operation->flags & flags) != 0;
}

static bool requires_ttl(const struct operation *operation, enum ttl_condition condition) {
    return (operation->ttl_conditions & condition) != 0;
}

static struct result refused(const char *error) {
    return (struct result){.outcome = OUTCOME_REFUSED, .detail = view_of_string(error)};
}

/* The caller finds the reason in the environment's trees, and does not use this. */
static struct result incomplete(void) {
    return refused("ERR internal error: a part of the collection is not in memory");
}

static struct result replied(const struct apply_env *env) {
    return (struct result){.outcome = OUTCOME_DONE, .object = buffer_view(env->reply)};
}

/* Commands on strings return the object as it was, and the client's node turns that into the reply. */
static struct result object_result(enum outcome outcome, const struct object *object, const struct apply_env *env) {
    struct result result = {.outcome = outcome, .object = env->encoded};
    if (result.object.size == 0 && !object_is_absent(object)) {
        object_encode(env->reply, object);
        result.object = buffer_view(env->reply);
    }
    return result;
}

/* An expiry time that is due by every clock if it is due now, and otherwise by none. */
static struct wall_time frozen(struct wall_time at, struct wall_time now) {
    return at.ms == 0 ? at : (struct wall_time){expiry_is_due(at, now) ? 1 : FIELD_EXPIRY_MS_MAX};
}

static bool has_expiries(const struct object *object) {
    const struct collection_part *part = object->collection;
    bool has_any = part != NULL && (part->expires_at.ms != 0 || part_fields_end(part).ms != 0);
    for (uint32_t i = 0; i < object->value_count && !has_any; i++) {
        has_any = object->values[i].expiry.at.ms != 0;
    }
    return has_any;
}

static struct object with_frozen_expiries(const struct object *object, const struct apply_env *env) {
    const struct expiry of_elements = object_hour(object);
    struct object copy = *object;
    struct value *values = ARENA_ARRAY(env->arena, struct value, object->value_count);
    for (uint32_t i = 0; i < object->value_count; i++) {
        values[i] = value_in_time(&object->values[i], of_elements);
        values[i].expiry.at = frozen(values[i].expiry.at, env->now);
    }
    copy.values = values;
    if (object->collection != NULL) {
        struct collection_part *part = ARENA_ARRAY(env->arena, struct collection_part, 1);
        *part = *object->collection;
        part->expires_at = frozen(part->expires_at, env->now);
        part->field_expiries.first = frozen(part->field_expiries.first, env->now);
        part->field_expiries.last = frozen(part->field_expiries.last, env->now);
        copy.collection = part;
    }
    return copy;
}

/* A result is copied into the log of every replica, so it has the old object only if the reply needs that.
 *
 * The client's node builds the reply later, and by its own clock. It must still see the old value that the write saw,
 * or an INCR from 7 to 8 could reply 1. */
static struct result write_result(enum outcome outcome, const struct object *object, const struct operation *operation,
                                  const struct apply_env *env) {
    if (!has(operation, OPERATION_RETURN_OLD)) {
        return (struct result){.outcome = outcome};
    }
    if (!has_expiries(object)) {
        return object_result(outcome, object, env);
    }
    const struct object old = with_frozen_expiries(object, env);
    object_encode(env->reply, &old);
    return (struct result){.outcome = outcome, .object = buffer_view(env->reply)};
}

/* ---- conditions ---- */

/* A key without an expiry time counts as expiring later than any other. */
static bool expiry_conditions_hold(const struct operation *operation, const struct value *shown) {
    uint64_t old_ms = shown->expiry.at.ms;
    uint64_t new_ms = operation->expires_at_ms;
    return (!requires_ttl(operation, TTL_IF_NONE) || old_ms == 0) &&
           (!requires_ttl(operation, TTL_IF_SOME) || old_ms != 0) &&
           (!requires_ttl(operation, TTL_IF_LATER) || (old_ms != 0 && new_ms > old_ms)) &&
           (!requires_ttl(operation, TTL_IF_EARLIER) || old_ms == 0 || new_ms < old_ms);
}

/* A PERSIST of a string without a TTL writes nothing, because WATCH would take its timestamp for a change. Without a
 * majority it does write, to win against an EXPIRE that it could not see. */
static bool is_idle_persist(const struct operation *operation, const struct object *object, struct wall_time now) {
    struct value collection;
    if (operation->expires_at_ms != 0 || has(operation, OPERATION_WITHOUT_MAJORITY) ||
        object_live_collection(object, now, &collection)) {
        return false;
    }
    const struct expiry of_elements = object_hour(object);
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        if (value_is_live_in(value, of_elements, now) && value_expiry(value, of_elements).at.ms != 0) {
            return false;
        }
    }
    return true;
}

/* `shown` is the value that a GET would return, or NULL. */
static bool conditions_hold(const struct operation *operation, const struct object *object, const struct value *shown,
                            struct wall_time now) {
    if (shown != NULL && !expiry_conditions_hold(operation, shown)) {
        return false;
    }
    if (operation->kind == OPERATION_EXPIRE) {
        return shown != NULL && !is_idle_persist(operation, object, now);
    }
    if (has(operation, OPERATION_TOMBSTONE)) {
        return !has(operation, OPERATION_IF_PRESENT) || object_has_live(object, now);
    }
    return !has(operation, shown != NULL ? OPERATION_IF_ABSENT : OPERATION_IF_PRESENT);
}

struct operation apply_without_conditions(const struct operation *operation) {
    struct operation unconditional = *operation;
    unconditional.flags &= ~(uint32_t)(CONDITIONS | OPERATION_RETURN_OLD);
    unconditional.ttl_conditions = 0;
    if (operation->kind == OPERATION_RESTORE) {
        unconditional.restore.is_checked = false;
        unconditional.restore.is_later_step = false;
    }
    return unconditional;
}

/* ---- strings ---- */

static size_t splice_offset(const struct operation *operation, struct view before) {
    return operation->splice.offset == OPERATION_AT_END ? before.size : operation->splice.offset;
}

static size_t spliced_size(const struct operation *operation, struct view before) {
    size_t end = splice_offset(operation, before) + operation->value.size;
    return end > before.size ? end : before.size;
}

static struct blob splice(const struct operation *operation, struct view before, struct blobs *blobs) {
    struct blob spliced = blob_take(blobs, spliced_size(operation, before));
    const size_t offset = splice_offset(operation, before);
    view_store(spliced.data, before);
    if (offset > before.size) {
        memset(spliced.data + before.size, 0, offset - before.size);
    }
    view_store(spliced.data + offset, operation->value);
    return spliced;
}

static const char *increment_error(const struct operation *operation, const struct value *shown) {
    int64_t before = 0;
    int64_t after;
    if (shown != NULL && !view_to_int64(shown->bytes, &before)) {
        return "ERR value is not an integer or out of range";
    }
    return ckd_add(&after, before, operation->increment.addend) ? "ERR increment or decrement would overflow" : NULL;
}

static bool is_wrong_type(const struct operation *operation, const struct value *shown) {
    const bool needs_string = has(operation, OPERATION_RETURN_OLD) || operation_changes_string(operation);
    return needs_string && shown != NULL && value_is_element(shown);
}

/* Which values a new value replaces. A script has locked its keys and may be replayed with other dots, so its deletes
 * ignore their context (RENAME) and replace everything. A value that COPY adds as a sibling replaces nothing. */
static bool replaces_all(const struct operation *operation, const struct apply_env *env) {
    return has(operation, OPERATION_PLAIN) || operation->kind == OPERATION_SPLICE ||
           operation->kind == OPERATION_EDIT ||
           (env->context == NULL && (operation_reads_first(operation) || has(operation, OPERATION_TOMBSTONE)));
}

static struct context past_of(const struct operation *operation, const struct object *object,
                              const struct apply_env *env) {
    if (replaces_all(operation, env)) {
        return object_past(object, env->arena);
    }
    return env->context != NULL ? *env->context : context_empty();
}

static struct value new_value(const struct operation *operation, const struct value *shown, struct view bytes) {
    bool keeps_expiry = has(operation, OPERATION_KEEP_EXPIRY) && shown != NULL;
    uint64_t at_ms = keeps_expiry ? shown->expiry.at.ms : operation->expires_at_ms;
    bool is_tombstone = has(operation, OPERATION_TOMBSTONE);
    return (struct value){
        .expiry = {.at = {is_tombstone ? 0 : at_ms}},
        .type = is_tombstone ? VALUE_TOMBSTONE : VALUE_STRING,
        .format = VALUE_FORMAT,
        .hash = hash128(bytes),
        .bytes = bytes,
    };
}

static struct result replied_because(enum reason reason, const struct apply_env *env) {
    struct result result = replied(env);
    result.reason = reason;
    return result;
}

static bool has_new_items(const struct object *object, const struct operation *operation) {
    const uint64_t arrival_ms = operation_arrival_ms(operation);
    return arrival_ms != 0 && hybrid_time_wall(object_last_write(object)).ms >= arrival_ms;
}

static struct result report_new_items(const struct apply_env *env) {
    buffer_clear(env->reply);
    resp_write_integer(env->reply, 1);
    return replied_because(REASON_NEW_ITEMS, env);
}

/* INCRBYFLOAT computes its result as Redis does, and adds the difference to the key's counter, so that a single writer
 * reads Redis' digits. Returns false if either number is beyond 64 bits. The result is then written as a string. */
static bool become_increment(const struct value *shown, const struct apply_env *env, struct effect *effect) {
    struct fixed before = {0};
    struct fixed after;
    if ((shown != NULL && !fixed_of_text(shown->bytes, &before)) || !fixed_read(blob_view(&effect->computed), &after)) {
        return false;
    }
    blob_give(env->blobs, &effect->computed);
    effect->kind = EFFECT_INCREMENT;
    effect->addend = fixed_wrapping_subtract(after, before);
    return true;
}

/* A linearizable key has no concurrent writes, and concurrent APPENDs do not commute. */
static bool needs_bit_history(const struct operation *operation) {
    const bool writes_bits = operation->kind == OPERATION_SPLICE
                                 ? operation->splice.offset != OPERATION_AT_END
                                 : operation->kind == OPERATION_EDIT && edit_is_of_bits(operation->value);
    return writes_bits && !operation_is_linearizable(operation);
}

static void append_bit_history(const struct object *object, const struct operation *operation,
                               const struct value *shown, const struct apply_env *env, struct blob *computed) {
    struct bit_range spliced;
    struct bit_write write = {shown, blob_view(computed), &spliced, 1};
    if (operation->kind == OPERATION_SPLICE) {
        spliced = (struct bit_range){8 * (uint64_t)operation->splice.offset, 8 * (uint64_t)operation->value.size};
    } else {
        write.ranges = edit_written_ranges(operation->value, env->arena, &write.range_count);
    }
    const struct view history = bit_history_after(object, write, env->now, env->arena);
    const struct blob whole = blob_take(env->blobs, write.after.size + history.size);
    view_store(whole.data, write.after);
    view_store(whole.data + write.after.size, history);
    blob_give(env->blobs, computed);
    *computed = whole;
}

static struct result evaluate_put(const struct object *object, const struct operation *operation,
                                  const struct value *shown, const struct apply_env *env, struct effect *effect) {
    struct view bytes = operation->value;
    if (operation->kind == OPERATION_EDIT) {
        const char *error =
            edit_apply(bytes, shown == NULL ? NULL : &shown->bytes, env->blobs, &effect->computed, env->reply);
        if (error == NULL && shown != NULL && edit_is_of_bits(bytes) &&
            view_equal(blob_view(&effect->computed), shown->bytes)) {
            blob_give(env->blobs, &effect->computed);
        }
        if (error != NULL || effect->computed.data == NULL) {
            const enum reason reason = error == edit_too_long ? REASON_LIMIT : REASON_NONE;
            return error != NULL ? result_refused(reason, view_of_string(error)) : replied(env);
        }
        if (edit_is_of_float(bytes) && become_increment(shown, env, effect)) {
            return replied(env);
        }
        bytes = blob_view(&effect->computed);
    } else if (operation->kind == OPERATION_SPLICE) {
        effect->computed = splice(operation, shown == NULL ? (struct view){0} : shown->bytes, env->blobs);
        bytes = blob_view(&effect->computed);
        resp_write_integer(env->reply, (int64_t)bytes.size);
    }
    const bool has_history = needs_bit_history(operation);
    if (has_history) {
        append_bit_history(object, operation, shown, env, &effect->computed);
        bytes = blob_view(&effect->computed);
    }
    effect->kind = EFFECT_VALUE;
    effect->value = new_value(operation, shown, bytes);
    effect->value.format = has_history ? VALUE_FORMAT_EXTENDED : VALUE_FORMAT;
    effect->past = past_of(operation, object, env);
    effect->replaces_all = replaces_all(operation, env);
    return operation->kind != OPERATION_PUT ? replied(env) : write_result(OUTCOME_DONE, object, operation, env);
}

#define OUTDATED_CONTEXT                                                                                               \
    "ERR the context is out of date because the key's increments were compacted after it was read; nothing was "       \
    "written. Read the key again and write with its new context"

static struct result evaluate_write(const struct object *object, const struct operation *operation,
                                    const struct apply_env *env, struct effect *effect) {
    /* A plain SET must not look at the old values: the coordinator may have loaded them without their bytes. */
    bool looks = operation_reads_first(operation) || operation->ttl_conditions != 0;
    const struct value *shown = looks ? object_shown(object, env->now, env->arena) : NULL;
    if (!conditions_hold(operation, object, shown, env->now)) {
        return write_result(OUTCOME_UNCHANGED, object, operation, env);
    }
    if (is_wrong_type(operation, shown)) {
        return result_refused(REASON_WRONG_TYPE, VIEW(TYPE_WRONG));
    }
    const char *error = operation->kind == OPERATION_INCREMENT ? increment_error(operation, shown) : NULL;
    if (error != NULL) {
        return refused(error);
    }
    if (env->context != NULL && !replaces_all(operation, env) &&
        fold_outdates_context(object, env->context, env->live_runs)) {
        return refused(OUTDATED_CONTEXT);
    }
    if (operation->kind == OPERATION_SPLICE &&
        spliced_size(operation, shown == NULL ? (struct view){0} : shown->bytes) > LIMIT_VALUE_BYTES) {
        return result_refused(REASON_LIMIT, VIEW(LIMIT_ERROR_STRING));
    }
    if (operation->kind == OPERATION_EXPIRE) {
        effect->kind = EFFECT_EXPIRY;
        effect->expires_at.ms = operation->expires_at_ms;
        if (operation->expires_at_ms == 0 && !has(operation, OPERATION_RETURN_OLD)) {
            resp_write_integer(env->reply, shown->expiry.at.ms != 0 ? 1 : 0);
            return replied(env);
        }
    } else if (operation->kind == OPERATION_INCREMENT) {
        effect->kind = EFFECT_INCREMENT;
        effect->addend = (struct fixed){operation->increment.addend, 0};
    } else {
        return evaluate_put(object, operation, shown, env, effect);
    }
    return write_result(OUTCOME_DONE, object, operation, env);
}

/* Unlike a DEL, this also removes a key that has expired. */
static struct result evaluate_eviction(const struct object *object, const struct operation *operation,
                                       const struct apply_env *env, struct effect *effect) {
    struct key_life life = object_life(object);
    if (!life.is_key || (requires_ttl(operation, TTL_IF_SOME) && life.expires_at_ms == 0)) {
        return (struct result){.outcome = OUTCOME_UNCHANGED};
    }
    effect->kind = EFFECT_VALUE;
    effect->value = new_value(operation, NULL, (struct view){0});
    effect->past = object_past(object, env->arena);
    effect->replaces_all = true;
    return (struct result){.outcome = OUTCOME_DONE};
}

/* ---- collections ---- */

static struct result too_long(struct effect *effect) {
    effect->is_long = true;
    return (struct result){.outcome = OUTCOME_DONE};
}

/* These commands write small records, but a full node must accept them, or its streams could never shrink. */
static bool drains_stream(const struct type_command *command) {
    return command->info.group == GROUP_STREAM && (command->info.flags & COMMAND_DENYOOM) == 0;
}

static struct result evaluate_command(const struct object *object, const struct operation *operation,
                                      const struct apply_env *env, struct effect *effect) {
    static const struct context no_context;
    struct type_call call = {
        .object = object,
        .follows = env->context != NULL ? env->context : &no_context,
        .now = env->now,
        .rng = env->rng,
        .arena = env->arena,
        .reply = env->reply,
        .reply_bytes_max = env->reply_bytes_max,
    };
    const struct type_command *command = NULL;
    if (type_arguments_decode(operation->value, operation->key, env->arena, &call)) {
        command = type_command_find(call.arguments[0]);
    }
    if (command == NULL || (operation_is_read(operation) && command->use != TYPE_READS)) {
        return refused("ERR the key's coordinator does not know this command: upgrade all nodes first");
    }
    bool may_be_long = env->short_changes_max != 0;
    call.short_changes_max = env->short_changes_max;
    call.short_reads_max = env->short_reads_max;
    if (may_be_long && call.count / 2 > call.short_changes_max) {
        return too_long(effect);
    }
    if (!collection_open_call(object, env, &call, &effect->view)) {
        return incomplete();
    }
    bool writes = type_run(&call, command, &effect->elements);
    if (effect->view != NULL && !part_is_complete(effect->view, env->trees)) {
        return incomplete();
    }
    if ((writes || call.is_long) && has_new_items(object, operation)) {
        return report_new_items(env);
    }
    if (call.is_long || (may_be_long && writes && effect->elements.count > call.short_changes_max)) {
        return too_long(effect);
    }
    effect->is_conditional = call.is_conditional;
    effect->events = call.events;
    if (writes) {
        const struct context *follows = effect_follows(effect);
        effect->kind = EFFECT_COLLECTION;
        effect->grows = collection_grew(call.collection) && !drains_stream(command);
        effect->wakes_all = call.wakes_all;
        effect->backdated_to = operation_backdated_to(operation);
        effect->past = follows != NULL ? *follows : context_empty();
        if (object->context.greatest.value > effect->past.greatest.value) {
            effect->past.greatest = object->context.greatest;
        }
    }
    return replied_because(call.reason, env);
}

static struct result evaluate_upkeep(const struct object *object, struct wall_time reclaims_until,
                                     const struct apply_env *env, struct effect *effect) {
    struct orset_header header;
    if (object->collection == NULL || !orset_header_decode(object->collection->bytes, env->arena, &header) ||
        (!orset_header_owes_writes(&header) && !expiry_is_due(header.field_expiries.first, reclaims_until))) {
        return (struct result){.outcome = OUTCOME_UNCHANGED};
    }
    effect->kind = EFFECT_UPKEEP;
    effect->expires_at = reclaims_until;
    return (struct result){.outcome = OUTCOME_DONE};
}

/* A reader that gives a limit gets the header of a larger collection, and then reads it in batches. */
static struct result evaluate_whole(const struct object *object, const struct operation *operation,
                                    const struct apply_env *env) {
    struct apply_env limited = *env;
    struct result result;
    limited.whole_bytes_max =
        operation->read_whole.bytes_max > 0 ? operation->read_whole.bytes_max : env->whole_bytes_max;
    if (!collection_read_whole(object, &limited, &result)) {
        return incomplete();
    }
    return result.outcome == OUTCOME_REFUSED && operation->read_whole.bytes_max > 0
               ? object_result(OUTCOME_DONE, object, env)
               : result;
}

/* ---- backups ---- */

#define PREDATES_FLUSH "ERR the key predates this cluster's last flush; run the restore again"

static bool has_only_strings(const struct object *object) {
    for (uint32_t i = 0; i < object->value_count; i++) {
        if (object->values[i].type != VALUE_STRING) {
            return false;
        }
    }
    return object->value_count > 0 && object->value_count <= LIMIT_SIBLINGS && object->collection == NULL;
}

/* GRAMME.RESTORE NX replaces what has been deleted or has expired. A SET in another region can be concurrent
 * with it. The values therefore get the earliest possible timestamps, from the start of the restore on, and lose to
 * that SET. The actor depends on the timestamp, so that a retry cannot give one dot two meanings. */
static struct object as_new_versions(const struct object *restored, const struct object *object, struct arena *arena) {
    uint64_t replaced = object_is_placeholder(object) ? 0 : object_greatest_time(object).value;
    struct hybrid_time time = hybrid_time_max(restored->context.greatest, (struct hybrid_time){replaced + 1});
    struct dot dot = {hash64(view_of(&time, sizeof(time)), restored->values[0].dot.actor) | 1, 1};
    struct value *values = ARENA_ARRAY(arena, struct value, restored->value_count);
    struct context context = object_past(object, arena);
    for (uint32_t i = 0; i < restored->value_count; i++, dot.n++, time.value++) {
        values[i] = restored->values[i];
        values[i].dot = dot;
        values[i].time = time;
        values[i].expiry.stamp.value = values[i].expiry.at.ms != 0 ? time.value : 0;
        context = context_add(&context, dot, arena);
        context.greatest = hybrid_time_max(context.greatest, time);
    }
    return (struct object){.context = context, .values = values, .value_count = restored->value_count};
}

/* A list or a number that was written entirely after the backup may be a copy of the backup's, under other dots. */
static bool may_double(const struct object *object, const struct object *restored, struct wall_time now) {
    const struct collection_part *part = object->collection;
    const uint64_t backed_up = object_greatest_time(restored).value;
    bool is_newer = part != NULL && part->oldest.value > backed_up;
    bool adds_up = is_newer && part->kind == VALUE_ITEM;
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        is_newer |= value->type == VALUE_STRING && value_is_live(value, now) && value->time.value > backed_up;
    }
    for (uint32_t i = 0; i < restored->value_count; i++) {
        adds_up |= value_is_counter(&restored->values[i]);
    }
    return is_newer && adds_up;
}

/* False if a client has deleted or replaced the collection since the earlier steps of its restore. */
static bool has_elements_as_old_as(const struct object *object, const struct object *restored, struct wall_time now) {
    const uint64_t oldest = object->collection != NULL ? object->collection->oldest.value : 0;
    return oldest != 0 && oldest <= object_greatest_time(restored).value && object_has_live(object, now);
}

/* Actors are random numbers, so the dots of another cluster identify its writes here too. A record that is restored
 * twice is therefore stored once, and does not undo what has overwritten it since. */
static struct result evaluate_restore(const struct object *object, const struct operation *operation,
                                      const struct apply_env *env, struct effect *effect) {
    struct object *restored = &effect->restored;
    if (!object_decode(operation->value, env->arena, restored) || object_is_absent(restored) ||
        !object_is_whole(restored) || object_needs_migration(restored) ||
        (has(operation, OPERATION_IF_ABSENT) && !has_only_strings(restored)) ||
        ((object->collection != NULL || restored->collection != NULL) &&
         !part_as_update(restored, env->arena, &effect->restored_part))) {
        return refused("ERR the payload is not a valid record from a Gramme backup");
    }
    if (restored->collection != NULL && restored->context.greatest.value <= env->flushed_until.value) {
        return refused(PREDATES_FLUSH);
    }
    for (uint32_t i = 0; i < restored->value_count; i++) {
        if (restored->values[i].time.value <= env->flushed_until.value) {
            return refused(PREDATES_FLUSH);
        }
    }
    if (object_is_placeholder(restored) || lifetime_is_over(restored->lifetime)) {
        return (struct result){.outcome = OUTCOME_DONE}; /* the key had been evicted */
    }
    if (fold_outdates_copy(object, restored)) {
        return (struct result){.outcome = OUTCOME_UNCHANGED};
    }
    if (operation->restore.is_later_step && !has_elements_as_old_as(object, restored, env->now)) {
        return (struct result){.outcome = OUTCOME_UNCHANGED};
    }
    if (operation->restore.is_checked && !object_is_absent(object) && !object_is_placeholder(object)) {
        if (!object_has_live(object, env->now)) {
            return refused(RESTORE_KEY_IS_DELETED);
        }
        if (may_double(object, restored, env->now)) {
            return (struct result){.outcome = OUTCOME_UNCHANGED};
        }
    }
    if (has(operation, OPERATION_IF_ABSENT)) {
        if (object_has_live(object, env->now)) {
            return (struct result){.outcome = OUTCOME_UNCHANGED};
        }
        *restored = as_new_versions(restored, object, env->arena);
        effect->restored_part = (struct update){0};
    }
    effect->kind = EFFECT_RESTORE;
    effect->past.greatest = restored->context.greatest;
    return (struct result){.outcome = OUTCOME_DONE};
}

static struct result evaluate(const struct object *object, const struct operation *operation,
                              const struct apply_env *env, struct effect *ret_effect) {
    *ret_effect = (struct effect){.kind = EFFECT_NONE};
    buffer_clear(env->reply);
    if (operation->kind == OPERATION_RESTORE) {
        return evaluate_restore(object, operation, env, ret_effect);
    }
    if (operation->kind == OPERATION_UPKEEP && has(operation, OPERATION_GIVES_WAY)) {
        ret_effect->kind = EFFECT_EXPIRED;
        ret_effect->expires_at = env->now;
        ret_effect->past.greatest = object_greatest_time(object);
        return (struct result){.outcome = OUTCOME_DONE};
    }
    if (operation->kind == OPERATION_UPKEEP) {
        return evaluate_upkeep(object, (struct wall_time){operation->upkeep.reclaims_until_ms}, env, ret_effect);
    }
    if (operation_is(operation, TRAIT_COMMAND)) {
        return evaluate_command(object, operation, env, ret_effect);
    }
    if (operation->kind == OPERATION_READ_WHOLE && object->collection != NULL) {
        return evaluate_whole(object, operation, env);
    }
    if (watch_read_applies(operation, object)) {
        return watch_read(object, env);
    }
    if (field_read_applies(operation, object)) {
        return field_read(object, operation, env);
    }
    if (operation_is_read(operation)) {
        return object_result(OUTCOME_DONE, object, env);
    }
    if (operation_evicts(operation)) {
        return evaluate_eviction(object, operation, env, ret_effect);
    }
    return evaluate_write(object, operation, env, ret_effect);
}

/* A DEL or HDEL that finds its key evicted has nothing to remove, but a replica outside its read quorum may still have
 * the key. So it writes the placeholder, which completes the eviction at W replicas. */
struct result apply_evaluate(const struct object *object, const struct operation *operation,
                             const struct apply_env *env, struct effect *ret_effect) {
    struct result result = evaluate(object, operation, env, ret_effect);
    if (object->lifetime.after.value != 0 && ret_effect->kind == EFFECT_NONE && !ret_effect->is_long &&
        !operation_is_read(operation) && result.outcome != OUTCOME_REFUSED && object_is_placeholder(object)) {
        ret_effect->kind = effect_of_placeholder().kind;
    }
    return result;
}

/* ---- effects ---- */

bool effect_increments(const struct effect *effect) {
    for (uint32_t i = 0; effect_has_elements(effect) && i < effect->elements.count; i++) {
        if (effect->elements.changes[i].verb == ELEMENT_ADD) {
            return true;
        }
    }
    return effect->kind == EFFECT_INCREMENT;
}

bool effect_siblings_fit(const struct effect *effect, const struct object *object) {
    if (effect->kind != EFFECT_VALUE) {
        return true;
    }
    size_t bytes = effect->value.bytes.size;
    uint32_t siblings = 0;
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        bool stays = value->type != VALUE_COUNTER && !context_contains(&effect->past, value->dot);
        bytes += stays ? value->bytes.size : 0;
        siblings += stays ? 1 : 0;
    }
    return bytes <= LIMIT_SIBLINGS_BYTES && siblings < LIMIT_SIBLINGS;
}

/* An expiry time that has no timestamp yet gets that of the write. */
static struct object with_value(const struct draft *draft, const struct effect *effect, struct arena *arena) {
    struct value value = effect->value;
    if (value.expiry.at.ms != 0 && value.expiry.stamp.value == 0) {
        value.expiry.stamp = draft->stamp.time;
    }
    return object_put(&draft->object, &effect->past, &draft->stamp, &value, draft->rule, arena);
}

/* The restored object keeps its dots and times. Only its garbage-collection epoch comes from this cluster. */
static struct object with_restored(const struct draft *draft, const struct effect *effect, struct arena *arena) {
    struct object restored = effect->restored;
    if (draft->object.collection != NULL) {
        restored = object_without_tree_values(&restored, arena);
    }
    restored.mark = draft->stamp.mark;
    restored.lifetime = draft->object.lifetime;
    return object_merge(&draft->object, &restored, draft->rule, arena);
}

static struct object with_final_expiries(const struct object *object, const struct apply_env *env) {
    const struct expiry of_elements = object_hour(object);
    struct object copy = *object;
    struct value *values = ARENA_ARRAY(env->arena, struct value, object->value_count);
    for (uint32_t i = 0; i < object->value_count; i++) {
        values[i] = value_in_time(&object->values[i], of_elements);
        if (expiry_is_due(values[i].expiry.at, env->now)) {
            values[i].expiry = (struct expiry){{1}, {values[i].expiry.stamp.value + 1}};
        }
    }
    copy.values = values;
    return copy;
}

static struct object with_effect(const struct draft *draft, struct effect *effect, const struct apply_env *env) {
    const struct object *object = &draft->object;
    switch (effect->kind) {
    case EFFECT_VALUE:
        return with_value(draft, effect, env->arena);
    case EFFECT_INCREMENT:
        return counter_add(object, &draft->stamp, effect->addend, env->now, draft->rule, env->arena);
    case EFFECT_EXPIRY:
        return object_expire(object, (struct expiry){effect->expires_at, draft->stamp.time}, env->now, env->arena);
    case EFFECT_COLLECTION:
        return elements_replace_values(object, effect->elements.replaces_all, env->now, env->arena);
    case EFFECT_RESTORE:
        return with_restored(draft, effect, env->arena);
    case EFFECT_EXPIRED:
        return with_final_expiries(object, env);
    case EFFECT_UPKEEP:
    case EFFECT_NONE:
        break;
    }
    return *object;
}

static uint32_t count_dots(const struct effect *effect) {
    return effect->kind == EFFECT_VALUE || effect->kind == EFFECT_INCREMENT ? 1 : 0;
}

static bool apply_to_values(struct draft *draft, struct effect *effect, const struct apply_env *env) {
    if (effect->kind == EFFECT_NONE) {
        return true;
    }
    const struct object object = with_effect(draft, effect, env);
    if (!context_fits(&object.context)) {
        return false;
    }
    draft->object = object;
    draft->is_changed = true;
    draft->has_changed_values = true;
    draft->stamp.dot.n += count_dots(effect);
    draft->stamp.time.value += draft->stamp.time.value < UINT64_MAX ? 1 : 0;
    return true;
}

/* Each new element can serve one blocked client. The consumers of a stream must also hear that it has been replaced. */
static uint32_t count_arrivals(const struct object *object, const struct effect *effect) {
    const struct element_write *elements = &effect->elements;
    const bool was_stream = object->collection != NULL && object->collection->kind == VALUE_ENTRY;
    const bool replaces = effect_has_elements(effect) ? elements->replaces_all : effect->kind == EFFECT_VALUE;
    if (effect->wakes_all || (was_stream && replaces)) {
        return UINT32_MAX;
    }
    uint32_t count = 0;
    for (uint32_t i = 0; effect_has_elements(effect) && i < elements->count; i++) {
        const struct element_change *change = &elements->changes[i];
        bool is_for_clients = elements->kind != VALUE_ENTRY || stream_name_is_entry(change->name);
        count += change->verb != ELEMENT_REMOVE && is_for_clients ? 1 : 0;
    }
    return count;
}

bool apply_effect(struct draft *draft, struct effect *effect, const struct apply_env *env) {
    if (!collection_is_affected(&draft->object, effect)) {
        return apply_to_values(draft, effect, env);
    }
    const uint32_t arrivals = count_arrivals(&draft->object, effect);
    struct draft next = *draft;
    if (!collection_apply_effect(&next, effect, env) || !apply_to_values(&next, effect, env)) {
        return false;
    }
    next.arrivals = arrivals > UINT32_MAX - next.arrivals ? UINT32_MAX : next.arrivals + arrivals;
    *draft = next;
    return true;
}

struct result apply(struct draft *draft, const struct operation *operation, const struct apply_env *env) {
    if (!operation_is(operation, TRAIT_READS_KEY | TRAIT_WRITES_VALUE) && operation->kind != OPERATION_EXPIRE) {
        return refused("ERR This Redis command is not allowed from script");
    }
    struct operation kept = *operation;
    if (operation_is(operation, TRAIT_COMMAND)) {
        kept.value = arena_copy(env->arena, operation->value);
    }
    struct buffer reply = {0};
    struct apply_env own_env = *env;
    struct effect effect;
    own_env.reply = &reply;
    struct result result = apply_evaluate(&draft->object, &kept, &own_env, &effect);
    if (effect.is_long) {
        *env->is_long = true;
        buffer_release(&reply);
        return incomplete();
    }
    if (env->events != NULL) {
        *env->events = operation_events(&draft->object, &kept, result.outcome, &effect, env->now);
    }
    result.object = result.object.data == env->encoded.data ? result.object : paced_copy(env->arena, result.object);
    buffer_release(&reply);
    if (effect.kind == EFFECT_VALUE) {
        effect.value.bytes = arena_copy(env->arena, effect.value.bytes);
    }
    blob_give(env->blobs, &effect.computed);
    return apply_effect(draft, &effect, env) ? result : result_refused(REASON_LIMIT, VIEW(LIMIT_ERROR_HISTORY));
}
