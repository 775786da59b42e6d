/* Generated lines and values: a line is split as Redis splits it, and a value that is written is read back. */
#include "base/rng.h"
#include "server/config/config.h"
#include "server/config/words.h"
#include "wire/resp/resp.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define ID   "0000000000000000000000000000000a"
#define HEAD "cluster-id " ID "\ncluster-secret " ID "\nnode-id " ID "\nmember " ID " z 1 127.0.0.1:1 127.0.0.1:2\n"

enum { SEED = 7, ROUNDS = 5000 };

static void append_pieces(struct rng *rng, const char *const *pieces, size_t count, struct buffer *text) {
    for (uint64_t left = rng_between(rng, 1, 8); left > 0; left--) {
        buffer_append_string(text, pieces[rng_below(rng, count)]);
    }
}

static void assert_split_as_by_redis(struct view line, const struct words *words) {
    struct resp_parser parser = {0};
    struct resp_command command;
    size_t consumed;
    assert_int_equal(resp_parse(&parser, line, &consumed, &command), RESP_COMMAND);
    assert_int_equal(command.count, words->count);
    for (size_t i = 0; i < words->count; i++) {
        assert_true(view_equal(command.arguments[i], words->word[i].text));
    }
    resp_parser_release(&parser);
}

static void a_line_is_split_as_by_redis_or_refused(void **state) {
    (void)state;
    static const char *const pieces[] = {"a", "n", "x41", " ", " ", "\t", "\"", "'", "\\", " \"b c\" ", " 'd\\ e' "};
    struct rng rng;
    struct arena arena = {0};
    struct buffer line = {0};
    size_t accepted = 0;
    print_message("seed %d\n", SEED);
    rng_init(&rng, SEED);
    for (int round = 0; round < ROUNDS; round++) {
        struct words words;
        buffer_set(&line, VIEW("name "));
        append_pieces(&rng, pieces, sizeof(pieces) / sizeof(pieces[0]), &line);
        buffer_append_byte(&line, '\n');
        if (words_split(view_truncated(buffer_view(&line), buffer_size(&line) - 1), &arena, &words) == NULL) {
            assert_split_as_by_redis(buffer_view(&line), &words);
            accepted++;
        }
        arena_reset(&arena);
    }
    assert_in_range(accepted, ROUNDS / 10, ROUNDS - ROUNDS / 10);
    arena_release(&arena);
    buffer_release(&line);
}

static void a_path_is_read_back_as_it_was_written(void **state) {
    (void)state;
    static const char *const pieces[] = {"a", " ", "\t",   "\"", "'",       "\\", "#",        "=",           ":",
                                         "`", "$", "${A}", "${", "${B:-c}", "}",  "\xc2\xa0", "\xe2\x80\x9c"};
    struct rng rng;
    struct buffer path = {0};
    struct buffer text = {0};
    print_message("seed %d\n", SEED);
    rng_init(&rng, SEED);
    for (int round = 0; round < ROUNDS; round++) {
        struct config config;
        struct config_error error;
        buffer_set(&path, VIEW("/"));
        append_pieces(&rng, pieces, sizeof(pieces) / sizeof(pieces[0]), &path);
        buffer_append_byte(&path, '\0');
        const char *written = (const char *)buffer_view(&path).data;
        buffer_set(&text, VIEW(HEAD));
        config_append_path(&text, "data", written, "");
        if (config_parse(buffer_view(&text), "f", &config, &error)) {
            assert_string_equal(config.data, written);
            config_release(&config);
        } else {
            assert_true(strpbrk(written, "\"\\") != NULL ||
                        (strpbrk(written, "`\x9c") != NULL && strchr(written, '#') != NULL));
            assert_true(view_ends_with(buffer_view(&text), VIEW("data \n")));
        }
    }
    buffer_release(&path);
    buffer_release(&text);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_line_is_split_as_by_redis_or_refused),
        cmocka_unit_test(a_path_is_read_back_as_it_was_written),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
