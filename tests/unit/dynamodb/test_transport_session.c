/* The HTTP session, with a service that echoes each body. tests/unit/server/test_signatures.c checks real signatures.
 */
#include "dynamodb/transport/session.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define SIGNED_BY(id)                                                                                                  \
    "X-Amz-Date: 20150830T123600Z\r\nAuthorization: AWS4-HMAC-SHA256 Credential=" id                                   \
    "/20150830/moon/dynamodb/aws4_request, SignedHeaders=host, Signature=00\r\n"
#define POST    "POST / HTTP/1.1\r\nHost: localhost\r\nX-Amz-Target: T.Op\r\n" SIGNED_BY("any")
#define REQUEST POST "Content-Length: 2\r\n\r\n{}"

static struct rig {
    struct memory_budget memory;
    struct transport transport;
    struct http_session *session;
    struct moment moment;
    bool defers;
    struct api_caller caller;
    unsigned calls, abandoned, wakes;
} rig;

static struct api_call *echo(struct service *service, const struct api_request *request,
                             const struct api_caller *caller) {
    (void)service;
    assert_true(view_equal(request->target, VIEW("T.Op")) && view_equal(request->region, VIEW("moon")));
    rig.calls++;
    rig.caller = *caller;
    if (rig.defers) {
        return (struct api_call *)&rig;
    }
    caller->reply(caller->self, 200, request->body);
    return NULL;
}

static void abandon(struct api_call *call) {
    (void)call;
    rig.abandoned++;
}

static void wake(void *self, void *handle) {
    (void)self;
    (void)handle;
    rig.wakes++;
}

static bool is_own_host(void *self, struct view host) {
    (void)self;
    return view_equal(host, VIEW("localhost"));
}

static void reconnect(enum http_origin origin) {
    if (rig.session != NULL) {
        http_session_close(rig.session);
    }
    rig.session = http_session_open(&rig.transport, &(struct http_client){.address = "client", .origin = origin});
}

static int set_up(void **state) {
    (void)state;
    rig = (struct rig){.memory.full_bytes = 1 << 20, .moment.wall.ms = UINT64_C(1440938160000)};
    transport_init(&rig.transport, &(struct transport_options){.driver = {.wake = wake, .is_own_host = is_own_host},
                                                               .service = {.call = echo, .abandon = abandon},
                                                               .memory = &rig.memory});
    reconnect(HTTP_FROM_LOOPBACK);
    return 0;
}

static int tear_down(void **state) {
    (void)state;
    http_session_close(rig.session);
    transport_release(&rig.transport);
    return memory_budget_used(&rig.memory, MEMORY_FOR_CLIENTS) == 0 ? 0 : -1;
}

static void send_text(const char *text) {
    http_session_input(rig.session, view_of_string(text), rig.moment);
}

static void send_filler(uint8_t byte, size_t count) {
    struct buffer bytes = {0};
    memset(buffer_reserve(&bytes, count), byte, count);
    buffer_commit(&bytes, count);
    http_session_input(rig.session, buffer_view(&bytes), rig.moment);
    buffer_release(&bytes);
}

static void pass_seconds(uint64_t seconds) {
    rig.moment.now.ns += seconds * 1000 * NS_PER_MS;
    http_session_tick(rig.session, rig.moment);
}

static size_t count_in_output(const char *text) {
    const struct view output = buffer_view(http_session_output(rig.session));
    size_t count = 0;
    for (size_t at = 0; at < output.size; at++) {
        count += view_starts_with(view_slice(output, at, output.size - at), view_of_string(text)) ? 1 : 0;
    }
    return count;
}

/* The output is one reply with this text. The client reads it. */
static void expect_reply(const char *text) {
    struct buffer *output = http_session_output(rig.session);
    if (count_in_output("HTTP/1.1 ") != 1 || count_in_output(text) != 1) {
        fail_msg("expected %s in: %.*s", text, (int)buffer_size(output), (const char *)buffer_view(output).data);
    }
    const size_t bytes = buffer_size(output);
    buffer_clear(output);
    http_session_sent(rig.session, bytes);
}

static void test_a_reply_has_dynamodbs_headers(void **state) {
    (void)state;
    send_text(REQUEST);
    expect_reply(
        "HTTP/1.1 200 OK\r\nDate: Sun, 30 Aug 2015 12:36:00 GMT\r\nContent-Type: application/x-amz-json-1.0\r\n"
        "Content-Length: 2\r\nConnection: keep-alive\r\nx-amzn-RequestId: 00000000000000000000000000000001\r\n"
        "x-amz-crc32: 2745614147\r\n\r\n{}");
    assert_true(http_session_is_between_requests(rig.session));
}

static void test_a_chunked_request_may_come_byte_by_byte(void **state) {
    (void)state;
    const struct view request =
        VIEW(POST "Empty:\r\nTransfer-Encoding: chunked\r\n\r\n2;x=y\r\n{\"\r\n5\r\na\":1}\r\n0\r\n"
                  "X-Amz-Target: Ignored\r\n\r\n");
    for (size_t i = 0; i < request.size; i++) {
        assert_int_equal(rig.calls, 0);
        http_session_input(rig.session, view_slice(request, i, 1), rig.moment);
    }
    expect_reply("\r\n\r\n{\"a\":1}");
}

static void test_pipelined_requests_are_served_one_at_a_time(void **state) {
    (void)state;
    rig.defers = true;
    send_text(REQUEST REQUEST);
    assert_int_equal(rig.calls, 1);
    assert_false(http_session_wants_input(rig.session) || http_session_has_more(rig.session));
    pass_seconds(3600);
    rig.caller.reply(rig.caller.self, 500, VIEW("first"));
    assert_int_equal(rig.wakes, 1);
    expect_reply("first");
    assert_true(http_session_has_more(rig.session));
    http_session_resume(rig.session, rig.moment);
    assert_int_equal(rig.calls, 2);
    assert_false(http_session_is_idle(rig.session));
    reconnect(HTTP_FROM_LOOPBACK);
    assert_int_equal(rig.abandoned, 1);
}

static void test_continue_is_sent_only_for_an_acceptable_request(void **state) {
    (void)state;
    send_text(POST "Expect: 100-continue\r\nContent-Length: 2\r\n\r\n");
    expect_reply("HTTP/1.1 100 Continue\r\n\r\n");
    send_text("{}");
    expect_reply("200 OK");
    send_text("POST / HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n");
    expect_reply("MissingAuthenticationTokenException");
    assert_true(http_session_wants_close(rig.session));
}

static void test_requests_that_leave_the_connection_usable(void **state) {
    (void)state;
    static const char *const cases[][2] = {
        {"GET / HTTP/1.1\r\nHost: balancer\r\n\r\n", "\r\n\r\nhealthy"},
        {"HEAD / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n", "200 OK"},
        {"OPTIONS / HTTP/1.1\r\nHost: localhost\r\nOrigin: http://page\r\n\r\n", "dynamodb-cors-origins"},
        {"OPTIONS * HTTP/1.1\r\nHost: localhost\r\n\r\n", "404 Not Found"},
        {"GET http://balancer?a HTTP/1.1\r\nHost: balancer\r\n\r\n", "\r\n\r\nhealthy"},
        {"POST http://page.example/ HTTP/1.1\r\nHost: localhost\r\n" SIGNED_BY("any") "\r\n", "421 Misdirected"},
        {POST "Connection: Upgrade\r\nUpgrade: h2c\r\nContent-Length: 2\r\n\r\n{}", "200 OK"},
        {POST "Content-Encoding: gzip\r\nContent-Length: 2\r\n\r\n{}", "not valid gzip"},
        {POST "Content-Encoding: gzip\r\n\r\n", "not valid gzip"},
        {POST "Content-Encoding: br\r\n\r\n", "415 Unsupported"},
        {POST "Content-Encoding: gzip\r\nContent-Encoding: gzip\r\n\r\n", "415 Unsupported"},
        {"POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\n{}", "MissingAuthenticationToken"},
        {"POST / HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic YTpi\r\n\r\n", "IncompleteSignature"},
        {"POST / HTTP/1.1\r\nHost: localhost\r\nAuthorization: AWS4-HMAC-SHA256\r\n\r\n", "requires 'Credential'"},
        {"POST / HTTP/1.1\r\nHost: localhost\r\n" SIGNED_BY("a/b") "\r\n", "exactly 5 slash-delimited"},
        {"POST / HTTP/1.1\r\nHost: page.example\r\n" SIGNED_BY("any") "\r\n", "421 Misdirected"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        send_text(cases[i][0]);
        assert_int_equal(count_in_output("Access-Control"), 0);
        expect_reply(cases[i][1]);
        send_text(REQUEST);
        expect_reply("\r\n\r\n{}");
    }
}

static void test_requests_that_end_the_connection(void **state) {
    (void)state;
    static const char *const cases[][2] = {
        {"*1\r\n$4\r\nPING\r\n", "MalformedHttpRequestException"},
        {"POST / HTTP/1.1\r\n\r\n", "400 Bad"},
        {"POST / HTTP/2.0\r\nHost: localhost\r\n\r\n", "400 Bad"},
        {POST "Host: other\r\n\r\n", "400 Bad"},
        {POST "Content-Length: 2\r\nContent-Length: 3\r\n\r\n{}", "400 Bad"},
        {POST "Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", "400 Bad"},
        {POST "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n", "400 Bad"},
        {POST "Transfer-Encoding: chunked\r\n\r\nxyz\r\n", "400 Bad"},
        {POST "Content-Length: 25165825\r\n\r\n", "413 Request"},
        {POST "Connection: close\r\n\r\n", "Connection: close"},
        {"GET / HTTP/1.0\r\n\r\n", "Connection: close"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        reconnect(HTTP_FROM_LOOPBACK);
        send_text(cases[i][0]);
        send_text(REQUEST);
        expect_reply(cases[i][1]);
        assert_true(http_session_wants_close(rig.session));
    }
}

static void test_the_head_is_bounded(void **state) {
    (void)state;
    for (const char *filler = "a "; *filler != '\0'; filler++) {
        reconnect(HTTP_FROM_LOOPBACK);
        send_text(POST "Long:");
        send_filler((uint8_t)*filler, HEAD_BYTES_MAX);
        expect_reply("431 Request");
    }
    reconnect(HTTP_FROM_LOOPBACK);
    send_text(POST);
    for (int i = 0; i < HEAD_FIELDS_MAX; i++) {
        send_text("A: b\r\n");
    }
    expect_reply("431 Request");
}

static void test_bodies_count_against_the_memory_budget(void **state) {
    (void)state;
    struct http_session *other = rig.session;
    send_text(POST "Content-Length: 900000\r\n\r\n");
    send_filler(' ', 800000);
    rig.session = NULL;
    reconnect(HTTP_FROM_LOOPBACK);
    send_text(POST "Content-Length: 300000\r\n\r\n");
    expect_reply("ThrottlingException");
    send_filler(' ', 300000);
    send_text(POST "Transfer-Encoding: chunked\r\n\r\n50000\r\n");
    send_filler(' ', 0x50000);
    expect_reply("503 Service");
    send_text("\r\n0\r\n\r\n" REQUEST);
    expect_reply("200 OK");
    http_session_close(other);
    assert_int_equal(rig.transport.held_bytes, 0);
}

static void test_a_body_that_can_never_fit_is_not_throttled(void **state) {
    (void)state;
    send_text(POST "Content-Length: 2000000\r\n\r\n");
    expect_reply("413 Request");
}

static void test_a_chunked_body_has_the_same_limit(void **state) {
    (void)state;
    rig.memory.full_bytes = SIZE_MAX;
    send_text(POST "Transfer-Encoding: chunked\r\n\r\n2000000\r\n");
    send_filler(' ', REQUEST_BYTES_MAX + 1);
    expect_reply("413 Request");
}

static void test_only_half_sent_requests_time_out(void **state) {
    (void)state;
    pass_seconds(3600);
    send_text("POST / HT");
    pass_seconds(9);
    send_text("TP/1.1\r\n");
    assert_false(http_session_wants_close(rig.session));
    pass_seconds(2);
    expect_reply("RequestTimeoutException");

    reconnect(HTTP_FROM_LOOPBACK);
    send_text(POST "Content-Length: 900000\r\n\r\n");
    for (int second = 0; second < 30; second++) {
        send_filler(' ', HTTP_BODY_BYTES_PER_S_MIN);
        pass_seconds(1);
    }
    assert_false(http_session_wants_close(rig.session));
    for (int second = 0; second < 11; second++) {
        send_text(" ");
        pass_seconds(1);
    }
    expect_reply("408 Request");
}

static void test_a_client_that_does_not_read_is_stopped(void **state) {
    (void)state;
    while (http_session_wants_input(rig.session)) {
        send_text(REQUEST);
    }
    assert_in_range(buffer_size(http_session_output(rig.session)), HTTP_UNSENT_BYTES_MAX, HTTP_UNSENT_BYTES_MAX + 999);
    assert_false(http_session_has_more(rig.session));
    pass_seconds(1);
    pass_seconds(59);
    assert_false(http_session_must_close(rig.session));
    pass_seconds(2);
    assert_true(http_session_must_close(rig.session));
}

static void test_a_stopping_node_announces_the_end(void **state) {
    (void)state;
    rig.defers = true;
    send_text(REQUEST REQUEST);
    http_session_drain(rig.session);
    rig.caller.reply(rig.caller.self, 200, VIEW("{}"));
    expect_reply("Connection: close");
    assert_true(http_session_wants_close(rig.session) && !http_session_has_more(rig.session));
}

static void test_a_dismissed_client_gets_the_reply_that_it_is_owed(void **state) {
    (void)state;
    rig.defers = true;
    send_text(REQUEST);
    assert_int_equal(http_sessions_dismiss(&rig.transport, rig.moment.now), 1);
    assert_int_equal(http_sessions_dismiss(&rig.transport, rig.moment.now), 0);
    assert_false(http_session_wants_close(rig.session));
    rig.caller.reply(rig.caller.self, 200, VIEW("{}"));
    expect_reply("Connection: close");
    assert_true(http_session_wants_close(rig.session));
}

static void test_who_may_act_as_default(void **state) {
    (void)state;
    reconnect(HTTP_FROM_STRANGER);
    send_text(REQUEST);
    expect_reply("from other machines");
    pass_seconds(1);
    assert_false(http_session_wants_close(rig.session));
    pass_seconds(31);
    assert_true(http_session_wants_close(rig.session));
    reconnect(HTTP_FROM_TRUSTED);
    send_text("POST / HTTP/1.1\r\nHost: balancer\r\nX-Amz-Target: T.Op\r\n" SIGNED_BY("any") "\r\n");
    expect_reply("200 OK");

    send_text(POST "Content-Length: 2\r\n\r\n{");
    transport_set_users(&rig.transport, VIEW("user default on accesskey:GRAMAAAAAAAAAAAAAAAA ~* &* +@all\n"));
    send_text("}");
    expect_reply("UnrecognizedClientException");
    send_text("POST / HTTP/1.1\r\nHost: localhost\r\n" SIGNED_BY("GRAMAAAAAAAAAAAAAAAA") "\r\n");
    expect_reply("no dynamodb-secret");
}

static bool may(const struct api_caller *caller, struct view operation, enum dynamodb_category category,
                struct view table) {
    return caller->may(caller->self,
                       &(struct dynamodb_right){.operation = operation, .category = category, .table = table});
}

static void test_the_service_asks_for_the_users_rights(void **state) {
    (void)state;
    transport_set_users(&rig.transport, VIEW("user default on nopass ~dynamodb:a resetchannels -@all +@read\n"));
    rig.defers = true;
    send_text(REQUEST);
    assert_true(may(&rig.caller, VIEW("GetItem"), DYNAMODB_READ, VIEW("a")));
    assert_false(may(&rig.caller, VIEW("GetItem"), DYNAMODB_READ, VIEW("b")));
    assert_false(may(&rig.caller, VIEW("PutItem"), DYNAMODB_WRITE, VIEW("a")));
    assert_false(may(&rig.caller, VIEW("DeleteTable"), DYNAMODB_ADMIN, VIEW("a")));
}

static bool kill_client(void *count, const struct client_info *client) {
    assert_int_equal(client->commands_in_flight, 1);
    ++*(int *)count;
    return true;
}

static void test_a_killed_session_starts_no_more_requests(void **state) {
    (void)state;
    int count = 0;
    rig.defers = true;
    send_text(REQUEST REQUEST);
    http_sessions_visit(&rig.transport, kill_client, &count);
    http_sessions_visit(&rig.transport, kill_client, &count);
    assert_true(count == 1 && rig.wakes == 1);
    rig.caller.reply(rig.caller.self, 200, VIEW("{}"));
    http_session_resume(rig.session, rig.moment);
    assert_true(rig.calls == 1 && http_session_must_close(rig.session));
}

#define WITH_RIG(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void) {
    const struct CMUnitTest tests[] = {
        WITH_RIG(test_a_reply_has_dynamodbs_headers),
        WITH_RIG(test_a_chunked_request_may_come_byte_by_byte),
        WITH_RIG(test_pipelined_requests_are_served_one_at_a_time),
        WITH_RIG(test_continue_is_sent_only_for_an_acceptable_request),
        WITH_RIG(test_requests_that_leave_the_connection_usable),
        WITH_RIG(test_requests_that_end_the_connection),
        WITH_RIG(test_the_head_is_bounded),
        WITH_RIG(test_bodies_count_against_the_memory_budget),
        WITH_RIG(test_a_body_that_can_never_fit_is_not_throttled),
        WITH_RIG(test_a_chunked_body_has_the_same_limit),
        WITH_RIG(test_only_half_sent_requests_time_out),
        WITH_RIG(test_a_client_that_does_not_read_is_stopped),
        WITH_RIG(test_a_stopping_node_announces_the_end),
        WITH_RIG(test_a_dismissed_client_gets_the_reply_that_it_is_owed),
        WITH_RIG(test_a_killed_session_starts_no_more_requests),
        WITH_RIG(test_who_may_act_as_default),
        WITH_RIG(test_the_service_asks_for_the_users_rights),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
