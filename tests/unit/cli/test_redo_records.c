#include "cli/migrate/redo_records.h"

#include "sim/clients/old_elements.h"
#include "version/object_codec.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct object hash_with(enum element_verb verb, struct arena *arena) {
    struct element_change change = {.name = VIEW("f"), .addend = {7, 0}, .verb = verb};
    struct element_write write = {.kind = VALUE_FIELD, .changes = &change, .count = 1};
    const struct stamp stamp = {.dot = {9, 1}, .time = {1 << 20}, .mark = 1};
    const struct object nothing = object_empty();
    struct object delta;
    return elements_write(&nothing, &stamp, &write, (struct wall_time){1}, arena, &delta);
}

/* Returns the delta as the migrated piece has it. */
static struct object migrated(const struct object *delta, bool changes, struct arena *arena) {
    struct buffer encoded = {0};
    struct buffer entries = {0};
    object_encode(&encoded, delta);
    redo_entry_add(&entries, &(struct redo_entry){VIEW("k"), {5}, buffer_view(&encoded)});
    struct redo_piece piece = {.header = {.id = {1, 2}, .piece_count = 1, .label = 3, .write_quorum = 2},
                               .entries = buffer_view(&entries)};
    buffer_clear(&encoded);
    assert_int_equal(redo_piece_encode_migrated(&encoded, piece), changes);

    struct redo_entry entry;
    struct object object = object_empty();
    assert_true(redo_piece_decode(arena_copy(arena, buffer_view(&encoded)), &piece));
    struct reader reader = reader_of(piece.entries);
    assert_true(redo_entry_read(&reader, &entry) && object_decode(entry.delta, arena, &object));
    assert_true(view_equal(entry.key, VIEW("k")) && entry.locked_at.value == 5 && piece.header.label == 3);
    buffer_release(&entries);
    buffer_release(&encoded);
    return object;
}

static void a_delta_loses_only_what_needs_a_migration(void **state) {
    (void)state;
    struct arena arena = {0};
    const struct object plain = hash_with(ELEMENT_SET, &arena);
    struct object result = migrated(&plain, false, &arena);
    assert_true(object_equal(&result, &plain));

    struct object split = plain;
    split.is_split = true;
    result = migrated(&split, true, &arena);
    assert_true(object_equal(&result, &plain));

    const struct object counted = hash_with(ELEMENT_ADD, &arena);
    result = migrated(&counted, true, &arena);
    assert_int_equal(result.value_count, 0);
    assert_true(context_contains(&result.context, counted.values[0].dot));
    arena_release(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_delta_loses_only_what_needs_a_migration),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
