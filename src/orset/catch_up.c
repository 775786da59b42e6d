#include "orset/catch_up.h"

#include "base/mutant.h"
#include "orset/ttl/expired.h"
#include "orset/seen.h"

/* ---- the sender ---- */

struct update catch_up_answer(struct orset *set, struct catch_up_request request, struct catch_up_limits limits) {
    struct update update = update_of(set);
    struct key_range range = request.range;
    if (request.wants_cells) {
        (void)update_add_cells(&update, set, range, limits.update_bytes);
        return update;
    }
    struct whole_summary summary = whole_summarise(set, range);
    struct view *ends = ARENA_ARRAY(set->arena, struct view, limits.parts);
    bool has_few = summary.count <= limits.few_cells;
    uint32_t count = has_few ? 0 : tree_divide(&set->trees[summary.fullest], range, limits.parts - 1, ends);
    ends[count++] = range.end;
    for (uint32_t i = 0; i < count && update.bytes < limits.update_bytes; i++) {
        struct key_range part = {range.first, ends[i]};
        range.first = update_add_digests(&update, set, part, limits.few_cells, limits.update_bytes);
    }
    return update;
}

/* ---- the receiver ---- */

/* request = first, end, u32 size of first, u32 size of end, u8 wants cells */
enum { REQUEST_TAIL_BYTES = 9 };

static void push_request(struct catch_up *catch_up, struct catch_up_request request) {
    write_bytes(&catch_up->requests, request.range.first);
    write_bytes(&catch_up->requests, request.range.end);
    write_u32(&catch_up->requests, (uint32_t)request.range.first.size);
    write_u32(&catch_up->requests, (uint32_t)request.range.end.size);
    write_u8(&catch_up->requests, request.wants_cells ? 1 : 0);
}

struct catch_up_request catch_up_next(const struct catch_up *catch_up) {
    struct view stack = buffer_view(&catch_up->requests);
    struct reader tail = reader_of(view_slice(stack, stack.size - REQUEST_TAIL_BYTES, REQUEST_TAIL_BYTES));
    size_t first_size = read_u32(&tail);
    size_t end_size = read_u32(&tail);
    size_t end_at = stack.size - REQUEST_TAIL_BYTES - end_size;
    return (struct catch_up_request){
        {view_slice(stack, end_at - first_size, first_size), view_slice(stack, end_at, end_size)}, read_u8(&tail) != 0};
}

static void pop_request(struct catch_up *catch_up, struct catch_up_request request) {
    size_t bytes = request.range.first.size + request.range.end.size + REQUEST_TAIL_BYTES;
    buffer_truncate(&catch_up->requests, buffer_size(&catch_up->requests) - bytes);
}

void catch_up_init(struct catch_up *catch_up) {
    *catch_up = (struct catch_up){0};
    push_request(catch_up, (struct catch_up_request){.range = ALL_KEYS});
}

void catch_up_release(struct catch_up *catch_up) {
    buffer_release(&catch_up->requests);
    buffer_release(&catch_up->common);
    buffer_release(&catch_up->paused_at);
}

static bool answers(const struct update *answer, struct key_range range) {
    for (uint32_t i = 0; i < answer->piece_count; i++) {
        if (!view_equal(answer->pieces[i].range.first, range.first)) {
            return false;
        }
        range.first = answer->pieces[i].range.end;
    }
    return answer->piece_count > 0 && answer->applied.count == 0 && view_compare(range.first, range.end) <= 0;
}

static struct dot_set common_after(const struct catch_up *catch_up, const struct merge_result *result,
                                   struct arena *arena) {
    struct reader reader = reader_of(buffer_view(&catch_up->common));
    if (buffer_size(&catch_up->common) == 0 || (result->has_merged && MUTANT(CATCH_UP_JOINS_LAST_CONTEXT))) {
        return result->common;
    }
    struct dot_set before = dot_set_read(&reader, arena);
    return result->has_merged ? dot_set_intersection(before, result->common, arena) : before;
}

/* Digests help only where most cells are equal, which the two counts show. */
static struct catch_up_request request_for(struct orset *set, const struct piece *piece) {
    uint64_t count = whole_summarise(set, piece->range).count;
    return (struct catch_up_request){piece->range, count <= piece->count / 2 || piece->count <= count / 2};
}

enum catch_up_result catch_up_take(struct catch_up *catch_up, struct orset *set, const struct update *answer) {
    struct catch_up_request asked = catch_up_next(catch_up);
    if (!answers(answer, asked.range)) {
        return CATCH_UP_INVALID;
    }
    struct merge_result result = orset_merge(set, answer, arena_copy(set->arena, buffer_view(&catch_up->paused_at)));
    struct catch_up_request *next = ARENA_ARRAY(set->arena, struct catch_up_request, result.differing_count + 1);
    uint32_t count = 0;
    for (; count < result.differing_count; count++) {
        next[count] = request_for(set, result.differing[count]);
    }
    /* After a pause the request stays on top of the stack, so that the same answer is accepted again. */
    bool is_paused = result.paused_at.size > 0;
    struct view from = is_paused ? asked.range.first : answer->pieces[answer->piece_count - 1].range.end;
    struct catch_up_request rest = {{arena_copy(set->arena, from), arena_copy(set->arena, asked.range.end)},
                                    asked.wants_cells};
    bool is_last = asked.range.first.data == buffer_view(&catch_up->requests).data;
    bool is_done = is_last && count == 0 && range_is_empty(rest.range);
    struct dot_set common = common_after(catch_up, &result, set->arena);
    if (is_done) {
        seen_promote(set, common);
    }
    if (orset_status(set) != FOREST_COMPLETE) {
        return CATCH_UP_RETRY;
    }
    pop_request(catch_up, asked);
    if (!is_paused && !range_is_empty(rest.range)) {
        push_request(catch_up, rest);
    }
    while (count > 0) {
        push_request(catch_up, next[--count]);
    }
    if (is_paused) {
        push_request(catch_up, rest);
    }
    if (result.has_merged) {
        buffer_clear(&catch_up->common);
        dot_set_write(&catch_up->common, common);
    }
    buffer_set(&catch_up->paused_at, result.paused_at);
    return is_done ? CATCH_UP_DONE : is_paused ? CATCH_UP_REPEAT : CATCH_UP_ASK;
}
