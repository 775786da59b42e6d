/* Replicas move their elements into parts at different times, and the parts must merge as the values would have. */
#include "orset/part_values.h"

#include "orset/merge.h"
#include "orset/part.h"
#include "version/element.h"
#include "sim/clients/old_elements.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { EXPIRY_MS = 9000 };

static struct stamp stamp_at(uint64_t actor, uint64_t ms) {
    return (struct stamp){.dot = {actor, 1}, .time = hybrid_time_of_wall((struct wall_time){ms})};
}

static struct object with_field(struct object object, struct view name, struct stamp stamp, struct arena *arena) {
    struct element_change change = {.name = name, .bytes = VIEW("value")};
    struct element_write write = {.kind = VALUE_FIELD, .changes = &change, .count = 1};
    struct object delta;
    return elements_write(&object, &stamp, &write, hybrid_time_wall(stamp.time), arena, &delta);
}

static struct object expiring_hash(struct arena *arena) {
    const struct object hash = with_field(object_empty(), VIEW("old"), stamp_at(1, 1000), arena);
    return object_expire(&hash, (struct expiry){{EXPIRY_MS}, stamp_at(1, 2000).time}, (struct wall_time){2000}, arena);
}

static uint64_t merged_expiry_ms(const struct object *ours, const struct object *theirs, struct arena *arena) {
    struct part_env env = {.limits = FOREST_DEFAULT_LIMITS, .step_bytes = SIZE_MAX};
    struct orset *set = part_open(ours, &env, arena);
    const struct update update = update_of_values(theirs, arena);
    (void)orset_merge(set, &update, (struct view){0});
    return registers_ttl(&set->header.state.registers).next.ttl.at.ms;
}

static void test_a_replica_that_missed_a_deletion_does_not_bring_back_the_ttl(void **state) {
    struct arena arena = {0};
    (void)state;
    const struct object stale = expiring_hash(&arena);
    const struct stamp deletion = stamp_at(2, 3000);
    const struct value tombstone = {.type = VALUE_TOMBSTONE, .format = VALUE_FORMAT, .hash = hash128((struct view){0})};
    const struct object deleted = object_put(&stale, &stale.context, &deletion, &tombstone, CONFLICT_SIBLINGS, &arena);
    const struct object again = with_field(deleted, VIEW("new"), stamp_at(3, 4000), &arena);
    assert_int_equal(merged_expiry_ms(&stale, &again, &arena), 0);
    assert_int_equal(merged_expiry_ms(&again, &stale, &arena), 0);
    arena_release(&arena);
}

static void test_a_write_that_missed_the_ttl_leaves_it(void **state) {
    struct arena arena = {0};
    (void)state;
    const struct object expiring = expiring_hash(&arena);
    const struct object unread = with_field(object_empty(), VIEW("new"), stamp_at(2, 3000), &arena);
    assert_int_equal(merged_expiry_ms(&expiring, &unread, &arena), EXPIRY_MS);
    arena_release(&arena);
}

static void test_an_update_of_many_ranges_is_merged_whole(void **state) {
    struct arena arena = {0};
    (void)state;
    const struct object nothing = object_empty();
    const struct object hash = with_field(nothing, VIEW("last"), stamp_at(1, 1000), &arena);
    const struct update whole = update_of_values(&hash, &arena);
    struct update split = {.state = whole.state};
    struct piece rest = whole.pieces[0];
    for (uint8_t i = 1; i <= 200; i++) {
        const struct view end = arena_copy(&arena, view_of((const uint8_t[]){0, 0, i}, 3));
        update_add_piece(&split, (struct piece){.range = {rest.range.first, end}}, &arena);
        rest.range.first = end;
    }
    update_add_piece(&split, rest, &arena);
    struct part_env env = {.limits = FOREST_DEFAULT_LIMITS, .step_bytes = SIZE_MAX / 2};
    struct orset *set = part_open(&nothing, &env, &arena);
    orset_merge_without_pauses(set, &split);
    assert_int_equal(orset_header_count(&set->header), 1);
    arena_release(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_replica_that_missed_a_deletion_does_not_bring_back_the_ttl),
        cmocka_unit_test(test_a_write_that_missed_the_ttl_leaves_it),
        cmocka_unit_test(test_an_update_of_many_ranges_is_merged_whole),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
