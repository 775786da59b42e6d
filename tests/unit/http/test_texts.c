#include "http/exposition.h"
#include "http/json.h"
#include "http/response.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* What is written: answers, JSON, Prometheus' text. */

static void assert_written(struct buffer *buffer, const char *expected) {
    buffer_append_byte(buffer, 0);
    assert_string_equal((const char *)buffer_view(buffer).data, expected);
    buffer_release(buffer);
}

static void test_json(void **state) {
    (void)state;
    struct buffer text = {0};
    struct json json = {.output = &text};
    json_begin(&json, JSON_NO_NAME, '{');
    json_text(&json, VIEW("a\"b"), VIEW("<script>\\\n\x01\x7f"));
    json_text(&json, VIEW("bytes"), VIEW("\xff\xc3\xa4\xc3"));
    json_begin(&json, VIEW("list"), '[');
    json_number(&json, JSON_NO_NAME, UINT64_MAX);
    json_begin(&json, JSON_NO_NAME, '[');
    json_end(&json, ']');
    json_bool(&json, JSON_NO_NAME, true);
    json_end(&json, ']');
    json_as_is(&json, VIEW("more"), VIEW("{}"));
    json_end(&json, '}');
    assert_written(&text, "{\"a\\u0022b\":\"\\u003cscript>\\u005c\\u000a\\u0001\\u007f\",\"bytes\":\"\\ufffd\xc3\xa4"
                          "\\ufffd\",\"list\":[18446744073709551615,[],true],\"more\":{}}");
}

static void test_exposition(void **state) {
    (void)state;
    struct buffer text = {0};
    exposition_family(&text, VIEW("a_seconds"), EXPOSITION_GAUGE, VIEW("One\\two\n\"three\""));
    const struct exposition_sample sample = {
        .name = VIEW("a_seconds"), .labels = {{VIEW("b"), VIEW("\"\\\n\xff")}, {VIEW("c"), VIEW("d")}}, .value = 1};
    exposition_sample(&text, &sample);
    assert_written(&text, "# HELP a_seconds One\\\\two\\n\"three\"\n# TYPE a_seconds gauge\n"
                          "a_seconds{b=\"\\\"\\\\\\n?\",c=\"d\"} 1\n");
}

static void test_fractions(void **state) {
    (void)state;
    static const struct {
        uint64_t value;
        uint32_t decimals;
        const char *text;
    } cases[] = {{0, 0, "0"},    {16, 6, "0.000016"}, {1500, 3, "1.5"},
                 {2000, 3, "2"}, {1, 3, "0.001"},     {UINT64_MAX, 6, "18446744073709.551615"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct buffer text = {0};
        exposition_number(&text, cases[i].value, cases[i].decimals);
        assert_written(&text, cases[i].text);
    }
}

/* A HEAD is told how much a GET would get, and no more. */
static void test_responses(void **state) {
    (void)state;
    struct buffer whole = {0};
    struct buffer head = {0};
    struct http_response response = {.status = 401, .type = HTTP_TYPE_TEXT, .body = VIEW("who?"), .stays = true};
    http_response_write(&whole, &response);
    response.is_head = true;
    http_response_write(&head, &response);
    struct view text = buffer_view(&whole);
    assert_true(view_starts_with(text, VIEW("HTTP/1.1 401 Unauthorized\r\nContent-Type: text/plain; charset=utf-8\r\n"
                                            "Content-Length: 4\r\nWWW-Authenticate: Basic realm=\"Gramme\"")));
    assert_true(view_equal(view_slice(text, text.size - 8, 8), VIEW("\r\n\r\nwho?")));
    assert_true(view_equal(view_slice(text, 0, text.size - 4), buffer_view(&head)));
    buffer_release(&whole);
    buffer_release(&head);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_json), cmocka_unit_test(test_exposition),
                                       cmocka_unit_test(test_fractions), cmocka_unit_test(test_responses)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
