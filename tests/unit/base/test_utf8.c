#include "base/text/utf8.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { TEXT_BYTES = 27 };

static bool is_valid_among_ascii(size_t place, struct view bytes) {
    uint8_t text[TEXT_BYTES];
    memset(text, 'a', sizeof(text));
    view_store(text + place, bytes);
    return utf8_is_valid(view_of(text, sizeof(text)));
}

static void every_place_of_a_long_text_is_checked(void **state) {
    (void)state;
    for (size_t place = 0; place + 3 <= TEXT_BYTES; place++) {
        assert_true(is_valid_among_ascii(place, VIEW("\xe2\x82\xac")));
        assert_false(is_valid_among_ascii(place + 1, VIEW("\xe2\x82")));
        assert_false(is_valid_among_ascii(place, VIEW("\x80")));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_place_of_a_long_text_is_checked)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
