/* Random histories are stored in pages as release 0.2.0 stored them, converted, and compared with a plain array. */
#include "migration/page_walk.h"

#include "base/rng.h"
#include "migration/elements.h"
#include "orset/merge.h"
#include "orset/part.h"
#include "orset/read.h"
#include "orset/upkeep.h"
#include "version/element.h"
#include "sim/clients/old_elements.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { NAMES = 60, PAGES_MAX = 1024, WRITES = 250, START_MS = 1000000 };

struct page {
    struct page_place place;
    struct object record;
    struct dot last_dot;
};

struct world {
    struct arena arena;
    struct rng rng;
    struct wall_time now;
    struct page pages[PAGES_MAX]; /* the first is the root */
    uint32_t page_count;
    struct view names[NAMES];
    bool exists[NAMES]; /* the reference */
    int64_t values[NAMES];
};

static struct view text_of(int64_t number, struct arena *arena) {
    char text[32];
    return arena_copy(arena, view_of(text, (size_t)snprintf(text, sizeof(text), "%" PRId64, number)));
}

/* Half of the names form one run of list items, whose hashes share five digits. Many of those share a dot. */
static struct world *world_new(uint64_t seed) {
    struct world *world = calloc(1, sizeof(*world));
    assert_non_null(world);
    rng_init(&world->rng, seed);
    world->now.ms = START_MS;
    world->page_count = 1;
    world->pages[0].last_dot.actor = 1;
    for (int i = 0; i < NAMES; i++) {
        uint8_t name[8 + PAGE_MARK_BYTES + 8] = {0};
        rng_fill(&world->rng, name, 8);
        memcpy(name + 8, page_presence().data, PAGE_MARK_BYTES);
        name[sizeof(name) - 1] = (uint8_t)seed;
        world->names[i] = arena_copy(&world->arena, view_of(name, i % 2 == 0 ? 8 : sizeof(name)));
    }
    return world;
}

static void world_free(struct world *world) {
    arena_release(&world->arena);
    free(world);
}

/* ---- release 0.2.0 ---- */

static struct page *find_page(struct world *world, struct page_place place) {
    for (uint32_t i = 0; i < world->page_count; i++) {
        if (world->pages[i].place.hash == place.hash && world->pages[i].place.digits == place.digits) {
            return &world->pages[i];
        }
    }
    return NULL;
}

static struct page *page_at(struct world *world, struct page_place place) {
    struct page *page = find_page(world, place);
    if (page == NULL) {
        assert_true(world->page_count < PAGES_MAX);
        page = &world->pages[world->page_count++];
        *page = (struct page){.place = place, .last_dot = {rng_next(&world->rng) | 1, 0}};
    }
    return page;
}

static uint32_t leaf_depth(struct world *world, uint64_t hash) {
    uint32_t digits = 0;
    for (const struct page *page; (page = find_page(world, page_place_at(hash, digits))) && page->record.is_split;) {
        digits++;
    }
    return digits;
}

static struct object load(struct world *world, const struct page *page) {
    struct object object = page->record;
    for (uint32_t digits = 0; digits < page->place.digits; digits++) {
        struct object above = find_page(world, page_place_at(page->place.hash, digits))->record;
        struct value *values = ARENA_ARRAY(&world->arena, struct value, above.value_count);
        uint32_t count = 0;
        for (uint32_t i = 0; i < above.value_count; i++) {
            if (value_is_element(&above.values[i]) &&
                page_place_contains(page->place, page_hash(element_name(&above.values[i])))) {
                values[count++] = above.values[i];
            }
        }
        above.values = values;
        above.value_count = count;
        above.is_split = false;
        object = object_merge(&object, &above, CONFLICT_SIBLINGS, &world->arena);
    }
    return object;
}

static struct stamp next_stamp(struct world *world, struct page *page) {
    page->last_dot.n++;
    world->now.ms++;
    return (struct stamp){.dot = page->last_dot, .time = hybrid_time_of_wall(world->now)};
}

static void write_element(struct world *world, struct page *page, struct view name, enum element_verb verb,
                          int64_t number) {
    struct element_change change = {
        .name = name, .bytes = text_of(number, &world->arena), .addend = {number, 0}, .verb = verb};
    struct element_write write = {.kind = VALUE_FIELD, .changes = &change, .count = 1};
    const struct object loaded = load(world, page);
    const struct stamp stamp = next_stamp(world, page);
    struct object delta;
    page->record = elements_write(&loaded, &stamp, &write, world->now, &world->arena, &delta);
}

/* `depth` is less than that of the leaf if the writer has missed a split. */
static struct page *write_at(struct world *world, int name, uint32_t depth, enum element_verb verb, int64_t number) {
    struct page *page = page_at(world, page_place_at(page_hash(world->names[name]), depth));
    write_element(world, page, world->names[name], verb, number);
    world->values[name] = verb == ELEMENT_REMOVE ? 0 : verb == ELEMENT_ADD ? world->values[name] + number : number;
    world->exists[name] = verb != ELEMENT_REMOVE;
    return page;
}

static void replace_root(struct world *world, enum value_type type, uint64_t expires_ms) {
    struct page *root = &world->pages[0];
    const struct context past = object_past(&root->record, &world->arena);
    const struct stamp stamp = next_stamp(world, root);
    const struct value value = {.type = type, .format = VALUE_FORMAT, .expiry = {{expires_ms}, {0}}};
    root->record = object_put(&root->record, &past, &stamp, &value, CONFLICT_SIBLINGS, &world->arena);
}

static void forget_all(struct world *world) {
    memset(world->exists, 0, sizeof(world->exists));
    memset(world->values, 0, sizeof(world->values));
}

static void write_randomly(struct world *world) {
    int name = (int)rng_below(&world->rng, NAMES);
    uint32_t depth = leaf_depth(world, page_hash(world->names[name]));
    uint64_t choice = rng_below(&world->rng, 200);
    int64_t number = (int64_t)rng_below(&world->rng, 100) - 20;
    if (choice == 0) {
        replace_root(world, VALUE_TOMBSTONE, 0);
        world->pages[0].record.floor = world->pages[0].record.context.greatest;
        forget_all(world);
    } else if (choice < 20) {
        (void)write_at(world, name, (uint32_t)rng_below(&world->rng, depth + 1), ELEMENT_ADD, number);
    } else {
        static const enum element_verb verbs[] = {ELEMENT_SET, ELEMENT_ADD, ELEMENT_REMOVE};
        struct page *page = write_at(world, name, depth, verbs[choice % 3], number);
        page->record.is_split = depth < 9 && rng_below(&world->rng, name % 2 == 0 ? 20 : 4) == 0;
    }
}

/* ---- converting ---- */

static struct orset *open_part(struct world *world, const struct object *root) {
    struct part_env *env = ARENA_ARRAY(&world->arena, struct part_env, 1);
    *env = (struct part_env){.limits = {1 << 20, 1 << 20, 1 << 20}, .step_bytes = SIZE_MAX / 2};
    return part_open(root, env, &world->arena);
}

static void merge_update(struct world *world, struct object *root, const struct update *update) {
    struct orset *set = open_part(world, root);
    struct update decoded;
    assert_true(update_decode(part_of_update(root, update, &world->arena).collection->bytes, &world->arena, &decoded));
    assert_int_equal(orset_merge(set, &decoded, (struct view){0}).paused_at.size, 0);
    *root = part_commit(root, set);
}

/* Stops after each update with that chance, and then may have failed to store it. */
static void attempt(struct world *world, struct object *root, uint32_t stops_per_million) {
    const struct object start = world->pages[0].record;
    struct page_walk *walk = page_walk_begin(&start, world->now, 1 + rng_below(&world->rng, 600));
    for (bool goes_on = true; goes_on;) {
        enum page_walk_state state = page_walk_advance(walk);
        for (uint32_t digit = 0; state == PAGE_WALK_READS && digit < PAGE_CHILDREN; digit++) {
            const struct page *child = find_page(world, page_place_below(page_walk_place(walk), digit));
            if (child != NULL) {
                page_walk_take(walk, digit, &child->record);
            }
        }
        goes_on = state == PAGE_WALK_READS || !rng_chance(&world->rng, stops_per_million);
        if (state != PAGE_WALK_READS && (goes_on || rng_below(&world->rng, 2) == 0)) {
            merge_update(world, root, page_walk_update(walk));
            assert_true(page_walk_has_ended(root->collection) == (state == PAGE_WALK_LAST_UPDATE));
        }
        goes_on = goes_on && state != PAGE_WALK_LAST_UPDATE;
    }
    page_walk_free(walk);
}

static struct object convert(struct world *world, uint32_t stops_per_million) {
    struct object root = world->pages[0].record;
    root.value_count = 0; /* the walk converts the root's elements, so opening the part must not */
    root.context = context_empty();
    attempt(world, &root, stops_per_million);
    if (root.collection == NULL || !page_walk_has_ended(root.collection)) {
        attempt(world, &root, 0);
    }
    return root;
}

static struct orset *assert_converts_to_reference(struct world *world, const struct object *root) {
    struct orset *set = open_part(world, root);
    uint64_t count = 0;
    assert_true(orset_prepare(set, world->now));
    for (int i = 0; i < NAMES; i++) {
        struct shown_element shown;
        struct cell cell = orset_find(set, VALUE_FIELD, world->names[i]);
        assert_int_equal(cell_show(cell, VALUE_FIELD, world->names[i], &world->arena, &shown), world->exists[i]);
        assert_true(!world->exists[i] || view_equal(shown.bytes, text_of(world->values[i], &world->arena)));
        count += world->exists[i] ? 1 : 0;
    }
    assert_int_equal(orset_header_count(&set->header), count);
    assert_int_equal(set->header.state.partial.count, 0);
    return set;
}

static void test_any_history_converts_to_the_same_state_however_often_it_is_interrupted(void **state) {
    (void)state;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct world *world = world_new(seed);
        for (uint64_t i = 0, in_root = rng_between(&world->rng, 1, NAMES); i < in_root; i++) {
            (void)write_at(world, (int)rng_below(&world->rng, NAMES), 0, i % 2 ? ELEMENT_SET : ELEMENT_ADD, 7);
        }
        world->pages[0].record.is_split = true;
        for (int i = 0; i < WRITES; i++) {
            write_randomly(world);
        }
        const struct object straight = convert(world, 0);
        const struct object resumed = convert(world, 400000);
        if (straight.collection->fingerprint != resumed.collection->fingerprint) {
            fail_msg("seed %" PRIu64 ": the interrupted conversion differs", seed);
        }
        (void)assert_converts_to_reference(world, &resumed);
        world_free(world);
    }
}

/* ---- counters without pages ---- */

static void test_counters_become_totals_that_count_once(void **state) {
    (void)state;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct world *world = world_new(seed);
        for (int i = 0; i < WRITES; i++) {
            const int name = (int)rng_below(&world->rng, NAMES);
            const enum element_verb verbs[] = {ELEMENT_ADD, ELEMENT_ADD, ELEMENT_SET,
                                               world->exists[name] ? ELEMENT_REMOVE : ELEMENT_ADD};
            (void)write_at(world, name, 0, verbs[rng_below(&world->rng, 4)], (int64_t)rng_below(&world->rng, 99) - 40);
        }
        struct object root = world->pages[0].record;
        const struct update counters = old_counters_as_update(&root, world->now, &world->arena);
        const struct update again = old_counters_as_update(&root, (struct wall_time){world->now.ms + 1}, &world->arena);
        merge_update(world, &root, &counters);
        merge_update(world, &root, &again);
        (void)assert_converts_to_reference(world, &root);
        world_free(world);
    }
}

/* ---- what only the root knows ---- */

/* Name 0 is in the root, and name 2 in a page. */
static struct world *world_with_page(void) {
    struct world *world = world_new(1);
    write_at(world, 0, 0, ELEMENT_SET, 1)->record.is_split = true;
    (void)write_at(world, 2, 1, ELEMENT_SET, 2);
    return world;
}

static void expire(struct world *world, struct page *page, uint64_t after_ms) {
    world->now.ms++;
    const struct expiry expiry = {{after_ms != 0 ? world->now.ms + after_ms : 0}, hybrid_time_of_wall(world->now)};
    page->record = object_expire(&page->record, expiry, world->now, &world->arena);
}

static uint64_t converted_ttl_ms(struct world *world) {
    const struct object root = convert(world, 0);
    uint64_t at_ms = orset_expires_at(assert_converts_to_reference(world, &root), world->now).ms;
    return at_ms != 0 ? at_ms - world->now.ms : 0;
}

static void test_the_ttl_of_the_root_applies_to_all_pages(void **state) {
    (void)state;
    struct world *world = world_with_page();
    expire(world, &world->pages[0], 500);
    assert_int_equal(converted_ttl_ms(world), 500);
    world->now.ms += 500;
    forget_all(world);
    assert_int_equal(converted_ttl_ms(world), 0);
    world_free(world);
}

static void test_a_page_outlives_its_own_ttl_if_the_root_was_renewed_in_time(void **state) {
    (void)state;
    struct world *world = world_with_page();
    expire(world, &world->pages[1], 100);
    expire(world, &world->pages[0], 1000);
    world->now.ms += 500;
    expire(world, &world->pages[0], 0);
    assert_int_equal(converted_ttl_ms(world), 0);
    world_free(world);
}

static void test_a_page_that_expired_before_the_key_was_created_again_stays_expired(void **state) {
    (void)state;
    struct world *world = world_with_page();
    expire(world, &world->pages[1], 100);
    world->now.ms += 500;
    replace_root(world, VALUE_TOMBSTONE, 0);
    forget_all(world);
    (void)write_at(world, 4, 0, ELEMENT_SET, 4);
    expire(world, &world->pages[0], 1000);
    assert_int_equal(converted_ttl_ms(world), 1000);
    world_free(world);
}

static void test_a_string_hides_the_pages_even_after_it_has_expired(void **state) {
    (void)state;
    struct world *world = world_with_page();
    replace_root(world, VALUE_STRING, world->now.ms + 100);
    forget_all(world);
    assert_int_equal(converted_ttl_ms(world), 0);
    world->now.ms += 500;
    assert_int_equal(converted_ttl_ms(world), 0);
    world_free(world);
}

static void test_a_deletion_of_the_root_alone_spares_the_pages(void **state) {
    (void)state;
    struct world *world = world_with_page();
    replace_root(world, VALUE_TOMBSTONE, 0);
    world->exists[0] = false;
    assert_int_equal(converted_ttl_ms(world), 0);
    world_free(world);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_counters_become_totals_that_count_once),
        cmocka_unit_test(test_any_history_converts_to_the_same_state_however_often_it_is_interrupted),
        cmocka_unit_test(test_the_ttl_of_the_root_applies_to_all_pages),
        cmocka_unit_test(test_a_page_outlives_its_own_ttl_if_the_root_was_renewed_in_time),
        cmocka_unit_test(test_a_page_that_expired_before_the_key_was_created_again_stays_expired),
        cmocka_unit_test(test_a_string_hides_the_pages_even_after_it_has_expired),
        cmocka_unit_test(test_a_deletion_of_the_root_alone_spares_the_pages),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
