#include "types/bounded_source.h"

#include "base/pacer.h"
#include "wire/transactions/transfer_message.h"

/* The first elements show how large they are. Reading more at once could load far more than the budget. */
enum { FIRST_READ_ITEMS = 16 };

struct bounded_source {
    struct element_source source;
    struct element_source *inner;
    struct read_budget *budget;
    const struct arena *arena;
    size_t read_cost; /* of the `read_count` elements that were read by rank */
    size_t read_count;
};

static struct bounded_source *self_of(struct element_source *source) {
    return (struct bounded_source *)source;
}

static bool find(struct element_source *source, struct view name, struct item *ret_item) {
    struct bounded_source *self = self_of(source);
    bool is_found = !read_budget_is_exceeded(self->budget) && self->inner->functions->find(self->inner, name, ret_item);
    self->budget->cost += listed_element_cost(name, is_found ? ret_item->bytes : (struct view){0});
    return is_found;
}

static uint32_t rank(struct element_source *source, enum element_order order, struct element_bound bound) {
    struct element_source *inner = self_of(source)->inner;
    return inner->functions->rank(inner, order, bound);
}

/* How many more elements of the size seen so far would just exceed the budget. */
static size_t count_affordable(const struct bounded_source *self) {
    size_t left = self->budget->cost_max - self->budget->cost;
    return self->read_count == 0 ? FIRST_READ_ITEMS : left / (self->read_cost / self->read_count) + 1;
}

static uint32_t read(struct element_source *source, enum element_order order, struct span span,
                     enum direction direction, struct item *items) {
    struct bounded_source *self = self_of(source);
    uint32_t total = 0;
    self->budget->count += span_count(span);
    while (span_count(span) > 0 && !read_budget_is_exceeded(self->budget)) {
        uint32_t wanted =
            count_affordable(self) < span_count(span) ? (uint32_t)count_affordable(self) : span_count(span);
        struct span part = direction == FORWARDS ? (struct span){span.from, span.from + wanted}
                                                 : (struct span){span.to - wanted, span.to};
        uint32_t count = self->inner->functions->read(self->inner, order, part, direction, items + total);
        for (uint32_t i = total; i < total + count; i++) {
            size_t cost = listed_element_cost(items[i].name, items[i].bytes);
            self->read_cost += cost;
            self->budget->cost += cost;
            pace(self->arena, PACE_COMPARISON);
        }
        self->read_count += count;
        total += count;
        if (count < wanted) {
            break;
        }
        span = direction == FORWARDS ? (struct span){part.to, span.to} : (struct span){span.from, part.from};
    }
    return total;
}

/* COUNT is only a hint, so a huge one gets a shorter batch and no error. */
static struct scan_step scan(struct element_source *source, uint64_t cursor, uint64_t wanted) {
    struct bounded_source *self = self_of(source);
    uint64_t wanted_max = self->budget->scan_max != 0 ? self->budget->scan_max : UINT64_MAX;
    return self->inner->functions->scan(self->inner, cursor, wanted < wanted_max ? wanted : wanted_max);
}

static struct context_check check_context(struct element_source *source, struct view name,
                                          const struct context *context) {
    struct element_source *inner = self_of(source)->inner;
    return inner->functions->check_context(inner, name, context);
}

static const struct element_source_functions functions = {find, rank, read, scan, check_context};

struct element_source *bounded_source_of(struct element_source *source, struct read_budget *budget,
                                         struct arena *arena) {
    struct bounded_source *self = ARENA_ARRAY(arena, struct bounded_source, 1);
    *self = (struct bounded_source){.source = *source, .inner = source, .budget = budget, .arena = arena};
    self->source.functions = &functions;
    return &self->source;
}
