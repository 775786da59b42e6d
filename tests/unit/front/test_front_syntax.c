/* The arguments in COMMAND DOCS must agree with the arity and the keys in the command table. */
#include "front_world.h"

#include "front/syntax.h"
#include "wire/resp/resp_reader.h"

static const struct resp_reply *field_of(const struct resp_reply *map, const char *name) {
    for (size_t i = 0; i + 1 < map->count; i += 2) {
        if (view_equal(map->items[i].text, view_of_string(name))) {
            return &map->items[i + 1];
        }
    }
    return NULL;
}

static bool has_flag(const struct resp_reply *argument, const char *flag) {
    const struct resp_reply *flags = field_of(argument, "flags");
    for (size_t i = 0; flags != NULL && i < flags->count; i++) {
        if (view_equal(flags->items[i].text, view_of_string(flag))) {
            return true;
        }
    }
    return false;
}

struct extent {
    size_t words_min;
    bool varies;
    bool has_key;
};

/* NOLINTNEXTLINE(misc-no-recursion): the brackets of a syntax bound the depth */
static struct extent extent_of(const struct resp_reply *arguments, bool is_choice) {
    struct extent total = {.words_min = is_choice ? SIZE_MAX : 0};
    for (size_t i = 0; i < arguments->count; i++) {
        const struct resp_reply *argument = &arguments->items[i];
        const struct resp_reply *parts = field_of(argument, "arguments");
        const struct view type = field_of(argument, "type")->text;
        struct extent one = {view_equal(type, VIEW("pure-token")) ? 0 : 1, false, view_equal(type, VIEW("key"))};
        one = parts != NULL ? extent_of(parts, view_equal(type, VIEW("oneof"))) : one;
        one.words_min += field_of(argument, "token") != NULL ? 1 : 0;
        one.words_min = has_flag(argument, "optional") ? 0 : one.words_min;
        total.varies |= one.varies || field_of(argument, "flags") != NULL ||
                        (is_choice && i > 0 && one.words_min != total.words_min);
        total.has_key |= one.has_key;
        total.words_min = !is_choice                        ? total.words_min + one.words_min
                          : one.words_min < total.words_min ? one.words_min
                                                            : total.words_min;
    }
    return total;
}

static struct extent extent_of_command(struct world *world, const struct command *command) {
    struct buffer bytes = {0};
    struct resp_reader reader = {0};
    const struct resp_reply *arguments;
    size_t consumed;
    if (syntax_of(command) == NULL) {
        return (struct extent){0};
    }
    syntax_write_arguments(&bytes, syntax_of(command), 1, 2);
    assert_int_equal(resp_read(&reader, buffer_view(&bytes), &world->arena, &consumed, &arguments), RESP_REPLY_READY);
    assert_int_equal(consumed, buffer_size(&bytes));
    const struct extent extent = extent_of(arguments, false);
    buffer_release(&bytes);
    return extent;
}

/* QUIT ignores its arguments, CLIENT KILL needs one of its optional filters, and a polygon needs three vertices. */
static bool has_loose_arity(struct view name) {
    for (struct view names = VIEW("quit client|kill geosearch geosearchstore"); names.size > 0;) {
        if (view_equal(view_take_until(&names, ' '), name)) {
            return true;
        }
    }
    return false;
}

static bool agrees(struct world *world, const struct command *command) {
    char text[COMMAND_NAME_BYTES];
    const struct view name = view_of(text, command_full_name(command, text));
    const struct extent extent = extent_of_command(world, command);
    const int words = (int)extent.words_min + (command->parent != NULL ? 2 : 1);
    const bool is_right = (has_loose_arity(name) || command->arity == (extent.varies ? -words : words)) &&
                          extent.has_key == (command->keys.first != 0);
    if (!is_right) {
        print_error("%.*s has the arity %d, and its syntax %d words\n", (int)name.size, text, command->arity, words);
    }
    return is_right;
}

static void test_every_command_has_the_syntax_that_its_row_implies(void **state) {
    size_t row_count;
    size_t found = 0;
    bool all_agree = true;
    (void)syntax_table(&row_count);
    const struct command *command;
    for (size_t i = 0; (command = command_at(i)) != NULL; i++) {
        const struct command *leaves = command->subcommand_count > 0 ? command->subcommands : command;
        for (size_t leaf = 0; leaf == 0 || leaf < command->subcommand_count; leaf++) {
            all_agree = agrees(*state, &leaves[leaf]) && all_agree;
            found += syntax_of(&leaves[leaf]) != NULL ? 1 : 0;
        }
    }
    assert_true(all_agree);
    assert_int_equal(found, row_count); /* every row names a command, and is in its sorted place */
}

/* `expected` is the reply's texts and integers, without its structure. */
static void expect_words(const char *syntax, const char *expected) {
    struct buffer bytes = {0};
    struct buffer words = {0};
    syntax_write_arguments(&bytes, syntax, 2, 3);
    for (struct view rest = buffer_view(&bytes); rest.size > 0;) {
        const struct view line = view_take_until(&rest, '\n');
        const size_t start = line.data[0] == '+' || line.data[0] == ':' ? 1 : 0;
        if (strchr("$%*~", line.data[0]) == NULL) {
            buffer_append_view(&words, view_slice(line, start, line.size - 1 - start));
            buffer_append_byte(&words, ' ');
        }
    }
    buffer_append_byte(&words, 0);
    assert_string_equal((const char *)buffer_view(&words).data, expected);
    buffer_release(&bytes);
    buffer_release(&words);
}

static void test_the_notation(void **state) {
    (void)state;
    expect_words("destination key...",
                 "name destination type key key_spec_index 0 name key type key key_spec_index 1 flags multiple ");
    expect_words("[GET pattern]...", "name pattern type pattern token GET flags optional multiple multiple_token ");
    expect_words("[WEIGHTS weight...]", "name weight type double token WEIGHTS flags optional multiple ");
    expect_words("(NX | EX seconds)",
                 "name nx type oneof arguments name nx type pure-token token NX name seconds type integer token EX ");
    expect_words("[LIMIT offset name]", "name limit type block token LIMIT flags optional arguments "
                                        "name offset type integer name name type string ");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_every_command_has_the_syntax_that_its_row_implies, world_setup,
                                        world_teardown),
        cmocka_unit_test(test_the_notation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
