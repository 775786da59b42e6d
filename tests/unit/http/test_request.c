#include "http/request.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void assert_text(struct view found, const char *expected) {
    assert_int_equal(found.size, strlen(expected));
    assert_memory_equal(found.data == NULL ? (const void *)"" : found.data, expected, found.size);
}

static void test_what_is_understood(void **state) {
    (void)state;
    static const char text[] = "GET /state.json?since=1 HTTP/1.1\r\nHost: node1:8001\r\nauthorization:  Basic YTpi \r\n"
                               "Accept: */*\r\n\r\nGET /";
    struct http_request request;
    size_t size = 0;
    uint16_t status = 0;
    assert_int_equal(http_request_read(view_of_string(text), &request, &size, &status), HTTP_REQUEST);
    assert_int_equal(size, strlen(text) - strlen("GET /"));
    assert_int_equal(request.method, HTTP_GET);
    assert_text(request.path, "/state.json");
    assert_text(request.host, "node1:8001");
    assert_text(request.authorization, "Basic YTpi");
    assert_true(request.stays);
}

static void test_in_pieces(void **state) {
    (void)state;
    static const char text[] = "HEAD / HTTP/1.1\r\nHost: a\r\n\r\n";
    struct http_request request;
    size_t size = 0;
    uint16_t status;
    for (size_t count = 0; count < strlen(text); count++) {
        assert_int_equal(http_request_read(view_of(text, count), &request, &size, &status), HTTP_MORE);
    }
    assert_int_equal(http_request_read(view_of_string(text), &request, &size, &status), HTTP_REQUEST);
    assert_int_equal(request.method, HTTP_HEAD);
}

/* By hand, in a terminal, lines end with LF alone. */
static void test_who_stays(void **state) {
    (void)state;
    static const struct {
        const char *text;
        bool stays;
    } cases[] = {
        {"GET / HTTP/1.1\nHost: a\n\n", true},
        {"GET / HTTP/1.1\nHost: a\nConnection: Close\n\n", false},
        {"GET / HTTP/1.1\nHost: a\nConnection: TE, close\n\n", false},
        {"GET / HTTP/1.1\nHost: a\nConnection: ,close ,TE\nConnection: TE\n\n", false},
        {"GET / HTTP/1.1\nHost: a\nConnection: TE, closed,\n\n", true},
        {"GET / HTTP/1.0\n\n", false},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct http_request request;
        size_t size;
        uint16_t status;
        assert_int_equal(http_request_read(view_of_string(cases[i].text), &request, &size, &status), HTTP_REQUEST);
        assert_int_equal(request.stays, cases[i].stays);
    }
}

static void test_absolute_targets_and_leading_empty_lines(void **state) {
    (void)state;
    static const struct {
        const char *text;
        const char *host;
        const char *path;
    } cases[] = {
        {"GET http://b:8001/metrics?x=/y HTTP/1.1\r\nHost: a\r\n\r\n", "b:8001", "/metrics"},
        {"GET HTTPS://[::1]?x=/y HTTP/1.1\r\nHost: a\r\n\r\n", "[::1]", "/"},
        {"GET http://b HTTP/1.0\r\n\r\n", "b", "/"},
        {"\r\n\n\r\nGET /metrics HTTP/1.1\r\nHost: a\r\n\r\n", "a", "/metrics"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct view text = view_of_string(cases[i].text);
        struct http_request request;
        size_t size;
        uint16_t status;
        for (size_t part = 0; part < text.size; part++) {
            assert_int_equal(http_request_read(view_slice(text, 0, part), &request, &size, &status), HTTP_MORE);
        }
        assert_int_equal(http_request_read(text, &request, &size, &status), HTTP_REQUEST);
        assert_int_equal(size, text.size);
        assert_true(view_equal(request.host, view_of_string(cases[i].host)));
        assert_true(view_equal(request.path, view_of_string(cases[i].path)));
    }
}

static void test_what_is_refused(void **state) {
    (void)state;
    static const struct {
        const char *text;
        uint16_t status;
    } cases[] = {
        {"GET / HTTP/1.1\r\n\r\n", 400},                       /* which host? */
        {"GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n", 400}, /* the same */
        {"GET / HTTP/1.1\r\nHost:\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nHost : a\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nHost: a\r\n folded: b\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nHost: a\x01\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nHost: a\rX: b\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nno field\r\n\r\n", 400},
        {"GET http://a/ HTTP/1.1\r\n\r\n", 400},
        {"GET ftp://a/ HTTP/1.1\r\nHost: a\r\n\r\n", 400},
        {"GET http:/a HTTP/1.1\r\nHost: a\r\n\r\n", 400},
        {"GET http:/// HTTP/1.1\r\nHost: a\r\n\r\n", 400},
        {"GET http://localhost:1@a/ HTTP/1.1\r\nHost: a\r\n\r\n", 400},
        {"GET ?a HTTP/1.1\r\nHost: a\r\n\r\n", 400},
        {"GET /\r\n\r\n", 400},
        {"*1\r\n$4\r\nPING\r\n\r\n", 400},
        {" \r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\n", 413},
        {"GET / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n", 413},
        {"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", 505},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct http_request request;
        size_t size;
        uint16_t status = 0;
        assert_int_equal(http_request_read(view_of_string(cases[i].text), &request, &size, &status), HTTP_REFUSED);
        assert_int_equal(status, cases[i].status);
    }
}

static void test_other_methods_are_read(void **state) {
    (void)state;
    struct http_request request;
    size_t size;
    uint16_t status;
    struct view text = VIEW("DELETE /keys HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n");
    assert_int_equal(http_request_read(text, &request, &size, &status), HTTP_REQUEST);
    assert_int_equal(request.method, HTTP_OTHER_METHOD);
}

/* However it is cut, a head without an end is given up at the limit, and one that is just as long is read. */
static void test_the_limit(void **state) {
    (void)state;
    static uint8_t text[HTTP_REQUEST_BYTES_MOST + 1];
    struct http_request request;
    size_t size;
    uint16_t status = 0;
    memset(text, 'a', sizeof(text));
    memcpy(text, "GET / HTTP/1.1\r\nHost: a\r\nX: ", 28);
    assert_int_equal(http_request_read(view_of(text, HTTP_REQUEST_BYTES_MOST - 1), &request, &size, &status),
                     HTTP_MORE);
    assert_int_equal(http_request_read(view_of(text, HTTP_REQUEST_BYTES_MOST), &request, &size, &status), HTTP_REFUSED);
    assert_int_equal(status, 431);
    memcpy(text + HTTP_REQUEST_BYTES_MOST - 4, "\r\n\r\n", 4);
    assert_int_equal(http_request_read(view_of(text, HTTP_REQUEST_BYTES_MOST), &request, &size, &status), HTTP_REQUEST);
    assert_int_equal(size, HTTP_REQUEST_BYTES_MOST);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_is_understood), cmocka_unit_test(test_absolute_targets_and_leading_empty_lines),
        cmocka_unit_test(test_in_pieces),          cmocka_unit_test(test_who_stays),
        cmocka_unit_test(test_what_is_refused),    cmocka_unit_test(test_other_methods_are_read),
        cmocka_unit_test(test_the_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
