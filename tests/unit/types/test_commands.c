/* The tables of commands on collections. */
#include "base/codec.h"
#include "types/commands.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void test_each_is_found_by_its_name(void **state) {
    const struct type_command *command;
    (void)state;
    assert_non_null(type_command_at(0));
    for (size_t i = 0; (command = type_command_at(i)) != NULL; i++) {
        if (type_command_find(view_of_string(command->info.name)) != command) {
            fail_msg("%s is not found: it has two rows, or types/commands.c lacks its initial", command->info.name);
        }
    }
    assert_null(type_command_find(VIEW("")));
    assert_null(type_command_find(VIEW("get")));
    assert_null(type_command_find(VIEW("zzz")));
}

/* Nobody checks the arity of what another node sends: no number of arguments ends the process. */
static void run_received(const struct type_command *command, uint64_t more, struct arena *arena) {
    const struct object none[8] = {0};
    struct context nothing = {0};
    struct element_write write;
    struct buffer encoded = {0};
    struct buffer reply = {0};
    struct rng rng;
    rng_init(&rng, 1);
    write_u8(&encoded, 2);
    write_varint(&encoded, 1 + more);
    write_sized(&encoded, view_of_string(command->info.name));
    for (uint64_t i = 0; i < more; i++) {
        write_sized(&encoded, VIEW("1"));
    }
    memset(arena_take(arena, 4096), 0xff, 4096);
    arena_reset(arena); /* what is read too far is no argument */
    struct type_call call = {.object = none, .sources = none, .follows = &nothing};
    call.rng = &rng;
    call.arena = arena;
    call.reply = &reply;
    assert_true(type_arguments_decode(buffer_view(&encoded), VIEW("1"), arena, &call));
    (void)type_run(&call, command, &write);
    assert_true(buffer_size(&reply) > 0);
    buffer_release(&reply);
    buffer_release(&encoded);
}

static void test_what_another_node_sends_may_lack_arguments(void **state) {
    struct arena arena = {0};
    (void)state;
    for (size_t i = 0; type_command_at(i) != NULL; i++) {
        for (uint64_t more = 0; more < 6; more++) {
            run_received(type_command_at(i), more, &arena);
        }
    }
    arena_release(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_is_found_by_its_name),
        cmocka_unit_test(test_what_another_node_sends_may_lack_arguments),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
