#include "types/streams/stream_policy.h"

enum deletion_policy policy_at(const struct type_call *call, size_t argument) {
    return type_is(call, argument, VIEW("keepref"))  ? POLICY_KEEPREF
           : type_is(call, argument, VIEW("delref")) ? POLICY_DELREF
           : type_is(call, argument, VIEW("acked"))  ? POLICY_ACKED
                                                     : POLICY_NONE;
}

struct policy_groups policy_load_groups(const struct stream *stream, enum deletion_policy policy) {
    struct policy_groups loaded = {.stream = stream, .policy = policy};
    if (policy != POLICY_DELREF && policy != POLICY_ACKED) {
        return loaded;
    }
    const struct span ranks = stream_groups(stream);
    loaded.count = span_count(ranks);
    loaded.groups = ARENA_ARRAY(stream->elements->arena, struct stream_group, loaded.count);
    loaded.cursors = ARENA_ARRAY(stream->elements->arena, struct stream_cursor, loaded.count);
    for (uint32_t i = 0; i < loaded.count; i++) {
        loaded.groups[i] = group_at(stream, ranks.from + i);
        if (policy == POLICY_ACKED) {
            loaded.cursors[i] = group_cursor(&loaded.groups[i]);
        }
    }
    return loaded;
}

bool policy_keeps(const struct policy_groups *groups, struct stream_id id) {
    struct pending_entry pending;
    if (groups->policy != POLICY_ACKED) {
        return false;
    }
    for (uint32_t i = 0; i < groups->count; i++) {
        if (!stream_cursor_has_passed(&groups->cursors[i], groups->stream, id) ||
            group_find_pending(&groups->groups[i], id, &pending)) {
            return true;
        }
    }
    return stream_may_lack_groups(groups->stream);
}

void policy_forget(const struct policy_groups *groups, struct stream_id id) {
    for (uint32_t i = 0; groups->policy == POLICY_DELREF && i < groups->count; i++) {
        (void)group_remove_pending(&groups->groups[i], id);
    }
}

/* ---- trimming with ACKED ---- */

/* One group's pending entries, in order of id. */
struct pending_walk {
    struct collection_cursor cursor;
    struct stream_id id;
    bool has_id;
};

static void walk_advance(struct pending_walk *walk, const struct stream_group *group) {
    const struct item *record = collection_next(&walk->cursor);
    struct pending_entry pending = {0};
    walk->has_id = record != NULL && group_read_pending(group, record, &pending);
    walk->id = pending.id;
}

static struct pending_walk *begin_walks(const struct policy_groups *groups) {
    const struct collection *elements = groups->stream->elements;
    const struct stream_range range = {stream_first_id(groups->stream), STREAM_ID_MAX};
    struct pending_walk *walks = ARENA_ARRAY(elements->arena, struct pending_walk, groups->count);
    for (uint32_t i = 0; i < groups->count; i++) {
        const struct span pending = group_pending(&groups->groups[i], NULL, range);
        walks[i].cursor = collection_cursor(elements, ORDER_BY_NAME, pending, FORWARDS);
        walk_advance(&walks[i], &groups->groups[i]);
    }
    return walks;
}

/* Takes the lowest pending id of all groups, and returns its ranks: one, or none if its entry was deleted. After the
 * last id, both ranks are the end of the entries. */
static struct span next_pending(const struct policy_groups *groups, struct pending_walk *walks) {
    const struct stream *stream = groups->stream;
    uint32_t lowest = groups->count;
    for (uint32_t i = 0; i < groups->count; i++) {
        pace(stream->elements->arena, PACE_COMPARISON);
        if (walks[i].has_id && (lowest == groups->count || stream_id_compare(walks[i].id, walks[lowest].id) < 0)) {
            lowest = i;
        }
    }
    if (lowest == groups->count) {
        return (struct span){stream->entries.to, stream->entries.to};
    }
    const struct stream_id id = walks[lowest].id;
    walk_advance(&walks[lowest], &groups->groups[lowest]);
    return (struct span){stream_rank(stream, id, false), stream_rank(stream, id, true)};
}

/* The candidates up to the first entry that some group has yet to deliver. */
static struct span delivered_by_all(const struct policy_groups *groups, struct span candidates) {
    for (uint32_t i = 0; i < groups->count; i++) {
        const struct stream_id position = stream_cursor_position(&groups->cursors[i], groups->stream);
        const uint32_t end = stream_rank(groups->stream, position, true);
        candidates.to = end < candidates.to ? end : candidates.to;
    }
    return candidates;
}

/* Removes the spans between the pending entries, so that the cost does not depend on how many entries go. */
static uint32_t trim_acknowledged(const struct policy_groups *groups, struct trim_request request) {
    struct collection *elements = groups->stream->elements;
    struct span rest = delivered_by_all(groups, request.candidates);
    if (span_count(rest) == 0 || stream_may_lack_groups(groups->stream)) {
        return 0;
    }
    struct pending_walk *walks = begin_walks(groups);
    struct span *spans = NULL;
    size_t span_total = 0;
    uint32_t removed = 0;
    for (uint32_t skipped = 0; skipped <= request.skipped_max && span_count(rest) > 0 && removed < request.wanted;
         skipped++) {
        const struct span kept = next_pending(groups, walks);
        const struct span before = {rest.from, kept.from < rest.to ? kept.from : rest.to};
        if (span_count(before) > 0) {
            spans = arena_grow(elements->arena, spans, span_total, sizeof(*spans));
            spans[span_total] = span_start(before, request.wanted - removed);
            removed += span_count(spans[span_total++]);
        }
        rest.from = kept.to > rest.from ? kept.to : rest.from;
    }
    if (span_total > 0) {
        collection_remove_spans(elements, spans, span_total);
    }
    return removed;
}

/* ---- trimming with the other policies ---- */

/* Lists the pending entries of each group whose entries are in the span. An id whose entry was deleted earlier stays
 * pending, as in Redis. */
static struct pending_list *list_references(struct type_call *call, const struct policy_groups *groups,
                                            struct span span) {
    const struct stream *stream = groups->stream;
    const struct item last = collection_at(stream->elements, ORDER_BY_NAME, span.to - 1);
    const struct stream_range range = {stream_first_id(stream), stream_id_of_name(last.name)};
    struct pending_list *lists = ARENA_ARRAY(call->arena, struct pending_list, groups->count);
    for (uint32_t i = 0; i < groups->count; i++) {
        const struct stream_group *group = &groups->groups[i];
        const struct pending_list all =
            stream_list_pending(call, group, group_pending(group, NULL, range), INT64_MAX, 0);
        lists[i] = (struct pending_list){.entries = all.entries};
        for (uint32_t j = 0; j < all.count; j++) {
            if (stream_find(stream, all.entries[j].id) != NULL) {
                lists[i].entries[lists[i].count++] = all.entries[j];
            }
        }
    }
    return lists;
}

uint32_t policy_trim(struct type_call *call, const struct policy_groups *groups, struct trim_request request) {
    if (groups->policy == POLICY_ACKED) {
        return trim_acknowledged(groups, request);
    }
    const struct span span = span_start(request.candidates, request.wanted);
    const struct pending_list *references =
        groups->count > 0 && span_count(span) > 0 ? list_references(call, groups, span) : NULL;
    collection_remove_spans(groups->stream->elements, &span, 1);
    for (uint32_t i = 0; references != NULL && i < groups->count; i++) {
        for (uint32_t j = 0; j < references[i].count; j++) {
            (void)group_remove_pending(&groups->groups[i], references[i].entries[j].id);
        }
    }
    return span_count(span);
}
