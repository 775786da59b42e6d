#include "server/config/reference.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>

#include "server/config/quantities.h"
#include "server/config/settings.h"

enum { TEXT_BYTES = 2048, WORD_BYTES = 64 };

static int write_page(void **state) {
    struct buffer page = {0};
    config_reference_write(&page);
    *state = strndup((const char *)buffer_view(&page).data, buffer_size(&page));
    buffer_release(&page);
    return 0;
}

static int free_page(void **state) {
    free(*state);
    return 0;
}

/* The text after `marker`, which must be on the page exactly once. */
static const char *after(const char *page, const char *marker) {
    const char *found = strstr(page, marker);
    if (found == NULL || strstr(found + 1, marker) != NULL) {
        fail_msg("the page must have '%s' exactly once", marker);
    }
    return found + strlen(marker);
}

static const char *section_of(const char *page, const char *name) {
    char heading[WORD_BYTES];
    snprintf(heading, sizeof(heading), "\n### `%s`\n\n", name);
    return after(page, heading);
}

/* Parses the page's example file with one more line. */
static bool parse_example(const char *page, const char *name, const char *value, struct config *ret_config,
                          struct config_error *ret_error) {
    char text[TEXT_BYTES];
    const char *example = after(page, "```text\n");
    snprintf(text, sizeof(text), "%.*s%s %s\n", (int)strcspn(example, "`"), example, name, value);
    return config_parse(view_of_string(text), "example", ret_config, ret_error);
}

static void append_setting(void *context, struct view name, struct view value) {
    buffer_append_view(context, name);
    buffer_append_view(context, value);
}

static void describe_example(const char *page, const char *name, const char *value, struct buffer *ret_settings) {
    struct config config;
    struct config_error error;
    if (!parse_example(page, name, value, &config, &error)) {
        fail_msg("%s", error.text);
    }
    *ret_settings = (struct buffer){0};
    config_describe(&config, true, append_setting, ret_settings);
    config_release(&config);
}

static void test_every_setting_has_a_section(void **state) {
    size_t count = 0;
    for (; settings_name_at(count) != NULL; count++) {
        const char *section = section_of(*state, settings_name_at(count));
        if (strncmp(section, "- Values: \n", strlen("- Values: \n")) == 0) {
            fail_msg("the page gives no values for %s", settings_name_at(count));
        }
    }
    assert_true(count >= 50);
}

static void test_every_keyspace_option_has_a_row(void **state) {
    for (const char *const *name = keyspace_option_names; *name != NULL; name++) {
        char row[WORD_BYTES];
        snprintf(row, sizeof(row), "\n| `%s` | `", *name);
        (void)after(section_of(*state, "keyspace"), row);
    }
}

static void test_writing_a_default_changes_nothing(void **state) {
    struct buffer expected;
    size_t checked = 0;
    describe_example(*state, "#", "", &expected);
    for (size_t i = 0; settings_name_at(i) != NULL; i++) {
        const char *name = settings_name_at(i);
        char value[WORD_BYTES];
        struct buffer found;
        if (sscanf(section_of(*state, name), "- Values: %*[^\n] - Default: `%63[^`]", value) != 1) {
            continue;
        }
        describe_example(*state, name, value, &found);
        if (!view_equal(buffer_view(&found), buffer_view(&expected))) {
            fail_msg("the default of %s is not %s", name, value);
        }
        buffer_release(&found);
        checked++;
    }
    buffer_release(&expected);
    assert_true(checked >= 24);
}

/* A value within its range may still conflict with another setting, which is a different error. */
static bool is_in_range(const char *page, const char *name, uint64_t number) {
    char value[WORD_BYTES];
    struct config config;
    struct config_error error;
    snprintf(value, sizeof(value), "%lld", (long long)number);
    if (!parse_example(page, name, value, &config, &error)) {
        return strstr(error.text, " must be a ") == NULL;
    }
    config_release(&config);
    return true;
}

static void test_ranges_are_exact(void **state) {
    size_t checked = 0;
    for (size_t i = 0; settings_name_at(i) != NULL; i++) {
        const char *name = settings_name_at(i);
        char words[2][WORD_BYTES];
        uint64_t low = 0;
        uint64_t high = 0;
        if (sscanf(section_of(*state, name), "- Values: `%63[^`]` to `%63[^`]", words[0], words[1]) != 2) {
            continue;
        }
        assert_true(size_from_text(view_of_string(words[0]), &low) && size_from_text(view_of_string(words[1]), &high));
        if (!is_in_range(*state, name, low) || !is_in_range(*state, name, high) || is_in_range(*state, name, low - 1) ||
            is_in_range(*state, name, high + 1)) {
            fail_msg("the range of %s is not %s to %s", name, words[0], words[1]);
        }
        checked++;
    }
    assert_true(checked >= 19);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_setting_has_a_section),
        cmocka_unit_test(test_every_keyspace_option_has_a_row),
        cmocka_unit_test(test_writing_a_default_changes_nothing),
        cmocka_unit_test(test_ranges_are_exact),
    };
    return cmocka_run_group_tests(tests, write_page, free_page);
}
