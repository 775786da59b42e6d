#include "coordinator/second_round.h"

#include "coordinator/lifetimes.h"

static struct context reported_siblings(struct shard *shard, const struct request *request) {
    struct context siblings;
    bool is_valid = request_decode_context(shard, blob_view(&request->write.siblings), &siblings);
    ENSURE(is_valid);
    return siblings;
}

void second_round_add_siblings(struct shard *shard, struct request *request, const struct context *siblings) {
    struct context before = reported_siblings(shard, request);
    struct context joined = context_join(&before, siblings, &shard->scratch);
    if (context_fits(&joined)) {
        request_keep_context(shard, &request->write.siblings, &joined);
    }
}

static struct dot_set reported_dots(struct shard *shard, const struct request *request) {
    struct reader reader = reader_of(blob_view(&request->write.reported));
    return reader_left(&reader) > 0 ? dot_set_read(&reader, &shard->scratch) : (struct dot_set){0};
}

void second_round_take_report(struct shard *shard, struct request *request, struct view kept) {
    struct reader reader = reader_of(kept);
    struct context siblings;
    if (!context_decode(&reader, &shard->scratch, &siblings)) {
        return;
    }
    second_round_add_siblings(shard, request, &siblings);
    if (reader_left(&reader) > 0) {
        struct dot_set dots =
            dot_set_union(reported_dots(shard, request), dot_set_read(&reader, &shard->scratch), &shard->scratch);
        request_keep(shard, &request->write.reported, dot_set_bytes(dots, &shard->scratch));
    }
    if (reader_left(&reader) > 0) {
        struct lifetime lifetime = {.born = {read_u64(&reader)}};
        lifetime.after.value = read_u64(&reader);
        lifetimes_take_report(request, lifetime, siblings.greatest);
    }
}

struct context second_round_seen(struct shard *shard, const struct request *request, const struct object *object) {
    struct dot first = request->write.dot;
    struct value *values = ARENA_ARRAY(&shard->scratch, struct value, object->value_count);
    struct object seen = *object;
    seen.values = values;
    seen.value_count = 0;
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        if (value->dot.actor != first.actor || value->dot.n <= first.n) {
            values[seen.value_count++] = *value;
        }
    }
    return object_past(&seen, &shard->scratch);
}

/* Under last-write-wins, the value may also have lost to an older write with a greater timestamp. Only a later dot of
 * the same actor proves that it was overwritten. */
bool second_round_is_obsolete(const struct shard *shard, const struct request *request, const struct copy *copy) {
    const struct request_write *write = &request->write;
    if (!operation_is(&request->operation, TRAIT_WRITES_VALUE) || object_find(&copy->object, write->dot) != NULL ||
        request->lifetime.was_evicted) {
        return false;
    }
    const struct local_actor *local = &copy->record.local;
    return request_conflict_rule(shard, request) != CONFLICT_LWW ||
           (local->actor == write->dot.actor && local->n > write->dot.n + write->later_additions);
}

void second_round_adjust(struct shard *shard, const struct request *request, const struct object *object,
                         struct effect *effect) {
    ENSURE(effect->kind == EFFECT_VALUE);
    if (request->lifetime.was_evicted) {
        *effect = effect_of_placeholder();
        return;
    }
    struct context siblings = reported_siblings(shard, request);
    struct context seen = second_round_seen(shard, request, object);
    struct context joined = context_join(&seen, &siblings, &shard->scratch);
    effect->past = context_until(&joined, request->write.dot, &shard->scratch);
    effect->reported = reported_dots(shard, request);
    const struct value *first = object_find(object, request->write.dot);
    if (first != NULL) {
        effect->value.expiry = first->expiry; /* an EXPIRE may have changed it since the first round */
    }
}
