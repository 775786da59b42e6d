#include "orset/client_context.h"

#include "base/limits.h"
#include "orset/ttl/expired.h"
#include "orset/seen.h"

/* A total appears in the context as a vector entry with a reset. The fraction gets a second entry, whose reset
 * holds it as an integer. That entry's actor differs in these bits, and its number is one higher. */
#define FRACTION_ACTOR_BITS UINT64_C(0x00005bd1e9955bd1)

/* A context would need an entry for each dot of a run that follows a gap. It gets only the run's two ends, as numbers
 * that no real dot has: twice the first number, and twice the last plus one, each added to this. */
#define RUN_ENDS_BASE DOT_NUMBER_MAX

static struct context context_of_runs(struct dot_set dots, struct arena *arena) {
    struct dot *vector = ARENA_ARRAY(arena, struct dot, dots.count);
    struct dot *ends = ARENA_ARRAY(arena, struct dot, 2 * (size_t)dots.count);
    struct context context = {.vector = vector, .detached = ends};
    for (size_t index = 0; index < dots.count; index++) {
        const struct dot_run *run = &dots.runs[index];
        if (run->first == 1) {
            vector[context.vector_count++] = (struct dot){run->actor, run->last};
        } else {
            ends[context.detached_count++] = (struct dot){run->actor, RUN_ENDS_BASE + 2 * run->first};
            ends[context.detached_count++] = (struct dot){run->actor, RUN_ENDS_BASE + 2 * run->last + 1};
        }
    }
    return context;
}

static struct dot_set runs_after_gaps(const struct context *context, struct arena *arena) {
    struct dot_run *runs = ARENA_ARRAY(arena, struct dot_run, context->detached_count / 2);
    uint32_t count = 0;
    for (uint32_t i = 0; i + 1 < context->detached_count; i++) {
        struct dot start = context->detached[i];
        struct dot end = context->detached[i + 1];
        if (start.n < RUN_ENDS_BASE + 2 || start.n % 2 != 0 || end.actor != start.actor || end.n % 2 == 0) {
            continue;
        }
        struct dot_run run = {start.actor, (start.n - RUN_ENDS_BASE) / 2, (end.n - RUN_ENDS_BASE) / 2};
        bool touches_previous =
            count > 0 && runs[count - 1].actor == run.actor && runs[count - 1].last + 1 == run.first;
        if (run.last < DOT_NUMBER_MAX && !touches_previous) {
            runs[count++] = run;
        }
    }
    return (struct dot_set){runs, count};
}

static struct context with_total(const struct context *context, struct dot dot, uint64_t sum, struct arena *arena) {
    struct context entry = context_normalise(&dot, 1, NULL, 0, context->greatest, arena);
    entry = context_reset(&entry, &(struct reset){dot, {(int64_t)sum, 0}}, 1, arena);
    entry.resets = memcpy(ARENA_ARRAY(arena, struct reset, 1), entry.resets, sizeof(struct reset));
    return context_join(context, &entry, arena);
}

static struct context context_of_cell(struct cell cell, struct arena *arena) {
    struct context context = context_empty();
    struct resets resets = cell_past_of(cell, arena).resets;
    for (uint32_t i = 0; i < cell.count; i++) {
        const struct version *version = &cell.versions[i];
        context.greatest = version->time.value > context.greatest.value ? version->time : context.greatest;
        context = context_contains(&context, version->dot) ? context : context_add(&context, version->dot, arena);
    }
    /* These include the resets that the versions hold, because the write's coordinator may not have those versions. */
    for (uint32_t i = 0; i < resets.count; i++) {
        const struct total_reset *reset = &resets.items[i];
        struct dot fraction = {reset->dot.actor ^ FRACTION_ACTOR_BITS, reset->dot.n + 1};
        context = with_total(&context, reset->dot, (uint64_t)reset->amount.whole, arena);
        context = with_total(&context, fraction, (uint64_t)reset->amount.parts, arena);
    }
    return context;
}

struct context client_context_of(struct orset *set, struct view key, struct arena *arena) {
    struct context versions = context_of_cell(whole_cell_get(set, key), arena);
    struct context seen = context_of_runs(seen_of_key(set, key), arena);
    struct context both = context_join(&versions, &seen, arena);
    return both.vector_count + both.detached_count <= LIMIT_CONTEXT_ENTRIES ? both : versions;
}

struct dot_set dot_set_of_context(const struct context *context, struct arena *arena) {
    struct dot_run *vector = ARENA_ARRAY(arena, struct dot_run, context->vector_count);
    struct dot_run *detached = ARENA_ARRAY(arena, struct dot_run, context->detached_count);
    uint32_t vector_count = 0;
    uint32_t detached_count = 0;
    for (uint32_t i = 0; i < context->vector_count; i++) {
        struct dot dot = context->vector[i];
        vector[vector_count++] = (struct dot_run){dot.actor, 1, dot.n < DOT_NUMBER_MAX ? dot.n : DOT_NUMBER_MAX - 1};
    }
    for (uint32_t i = 0; i < context->detached_count; i++) {
        struct dot dot = context->detached[i];
        struct dot_run *last = detached_count > 0 ? &detached[detached_count - 1] : NULL;
        if (dot.n >= DOT_NUMBER_MAX) {
            continue;
        }
        if (last != NULL && last->actor == dot.actor && last->last + 1 == dot.n) {
            last->last = dot.n;
        } else {
            detached[detached_count++] = (struct dot_run){dot.actor, dot.n, dot.n};
        }
    }
    return dot_set_union((struct dot_set){vector, vector_count}, (struct dot_set){detached, detached_count}, arena);
}

struct cell_past client_context_past(const struct context *context, struct arena *arena) {
    struct total_reset *resets = ARENA_ARRAY(arena, struct total_reset, context->reset_count);
    struct dot_set dots = dot_set_union(dot_set_of_context(context, arena), runs_after_gaps(context, arena), arena);
    struct cell_past past = {dots, {resets, 0}};
    for (uint32_t i = 0; i < context->reset_count; i++) {
        const struct reset *whole = &context->resets[i];
        const struct reset *fraction = context_reset_of(context, whole->dot.actor ^ FRACTION_ACTOR_BITS);
        if (fraction != NULL && fraction->dot.n == whole->dot.n + 1 && fraction->dot.n < DOT_NUMBER_MAX &&
            (uint64_t)fraction->sum.whole < FIXED_PARTS) {
            resets[past.resets.count++] = (struct total_reset){whole->dot, {whole->sum.whole, fraction->sum.whole}};
            past.dots = dot_set_without_actor(past.dots, fraction->dot.actor, arena);
            past.dots = dot_set_minus(past.dots, dot_set_of_dot(whole->dot, arena), arena);
        }
    }
    return past;
}
