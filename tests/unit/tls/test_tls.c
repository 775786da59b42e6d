/* Two ends of a connection, with nothing between them. */
#include "tls/tls.h"

#include "authority.h"

#include <openssl/ssl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#define CLUSTER "c1000000000000000000000000000000"
#define NODE_A  "gramme:" CLUSTER "/a0000000000000000000000000000000"
#define NODE_B  "gramme:" CLUSTER "/b0000000000000000000000000000000"

struct ends {
    struct tls *near;
    struct tls *far;
    struct buffer heard_near;
    struct buffer heard_far;
    enum tls_status near_status;
    enum tls_status far_status;
};

static int make_authority(void **state) {
    static struct authority authority;
    authority_init(&authority);
    authority_sign(&authority, "a", NODE_A, 90);
    authority_sign(&authority, "b", NODE_B, 90);
    *state = &authority;
    return 0;
}

static int end_authority(void **state) {
    authority_release(*state);
    return 0;
}

static struct tls_credentials *load(const struct tls_options *options) {
    char problem[TLS_PROBLEM_SIZE] = "";
    struct tls_credentials *credentials = tls_credentials_load(options, problem);
    if (credentials == NULL) {
        fail_msg("%s", problem);
    }
    return credentials;
}

static void move(struct tls *from, struct tls *to, struct buffer *heard, enum tls_status *status) {
    struct buffer moved = {0};
    buffer_swap(&moved, tls_output(from));
    if (buffer_size(&moved) > 0) {
        *status = tls_take(to, buffer_view(&moved), heard);
    }
    buffer_release(&moved);
}

/* Until both have nothing to say. */
static void settle(struct ends *ends) {
    while (buffer_size(tls_output(ends->near)) > 0 || buffer_size(tls_output(ends->far)) > 0) {
        move(ends->near, ends->far, &ends->heard_far, &ends->far_status);
        move(ends->far, ends->near, &ends->heard_near, &ends->near_status);
    }
}

/* `near` dials. */
static struct ends connect_peers(const struct tls_options *near, const struct tls_options *far) {
    struct tls_credentials *near_credentials = load(near);
    struct tls_credentials *far_credentials = load(far);
    struct ends ends = {.near = tls_new(near_credentials, TLS_TO_PEER), .far = tls_new(far_credentials, TLS_FOR_PEER)};
    tls_credentials_release(near_credentials);
    tls_credentials_release(far_credentials);
    tls_greet(ends.near, 3);
    settle(&ends);
    return ends;
}

static void disconnect(struct ends *ends) {
    tls_free(ends->near);
    tls_free(ends->far);
    buffer_release(&ends->heard_near);
    buffer_release(&ends->heard_far);
}

static void test_peers_know_each_other(void **state) {
    const struct tls_options near = authority_options(*state, "a");
    const struct tls_options far = authority_options(*state, "b");
    struct ends ends = connect_peers(&near, &far);
    assert_true(tls_is_open(ends.near) && tls_is_open(ends.far));
    assert_int_equal(tls_peer(ends.near).bytes[0], 0xb0);
    assert_int_equal(tls_peer(ends.far).bytes[0], 0xa0);
    struct buffer uri = {0};
    assert_true(tls_uri(ends.near, 0, &uri));
    assert_true(view_equal(buffer_view(&uri), VIEW(NODE_B)));
    assert_false(tls_uri(ends.near, 1, &uri));
    buffer_release(&uri);
    disconnect(&ends);
}

static void test_bytes_pass_both_ways_until_the_end(void **state) {
    const struct tls_options options = authority_options(*state, "a");
    struct ends ends = connect_peers(&options, &options);
    static uint8_t large[300000];
    memset(large, 'x', sizeof(large));
    assert_true(tls_seal(ends.near, VIEW("hello")) && tls_seal(ends.near, view_of(large, sizeof(large))));
    assert_true(tls_seal(ends.far, VIEW("good day")));
    settle(&ends);
    assert_int_equal(buffer_size(&ends.heard_far), 5 + sizeof(large));
    assert_true(view_equal(buffer_view(&ends.heard_near), VIEW("good day")));
    tls_end(ends.near);
    move(ends.near, ends.far, &ends.heard_far, &ends.far_status);
    assert_int_equal(ends.far_status, TLS_IS_OVER);
    assert_true(tls_seal(ends.far, VIEW(" to you"))); /* the other way is still open */
    move(ends.far, ends.near, &ends.heard_near, &ends.near_status);
    assert_true(view_equal(buffer_view(&ends.heard_near), VIEW("good day to you")));
    disconnect(&ends);
}

static void test_strangers_are_refused_and_both_say_why(void **state) {
    struct authority *authority = *state;
    struct authority other;
    authority_init(&other);
    authority_sign(&other, "forged", NODE_A, 90);
    authority_sign(authority, "elsewhere", "gramme:c2000000000000000000000000000000/a0000000000000000000000000000000",
                   9);
    authority_sign(authority, "client", NULL, 90);
    authority_sign(authority, "late", NODE_A, -1);
    struct tls_options forged = authority_options(&other, "forged");
    forged.authority_file = authority->file;
    const struct {
        struct tls_options options;
        const char *far_says;
        const char *near_says;
    } cases[] = {
        {forged, "the other end's certificate was rejected: unable to get local issuer certificate",
         "the other end rejected the connection: unknown CA"},
        {authority_options(authority, "elsewhere"), "the peer's certificate does not name a node of this cluster",
         "the other end rejected the connection: bad certificate"},
        {authority_options(authority, "client"), "the peer's certificate does not name a node of this cluster",
         "the other end rejected the connection: bad certificate"},
        {authority_options(authority, "late"), "the other end's certificate was rejected: certificate has expired",
         "the other end rejected the connection: certificate expired"},
    };
    const struct tls_options far = authority_options(authority, "b");
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct ends ends = connect_peers(&cases[i].options, &far);
        assert_false(tls_is_open(ends.far));
        assert_int_equal(ends.far_status, TLS_HAS_FAILED);
        assert_int_equal(ends.near_status, TLS_HAS_FAILED);
        assert_string_equal(tls_problem(ends.far), cases[i].far_says);
        assert_string_equal(tls_problem(ends.near), cases[i].near_says);
        disconnect(&ends);
    }
    authority_release(&other);
}

static void test_what_is_no_tls_fails(void **state) {
    const struct tls_options options = authority_options(*state, "a");
    struct tls_credentials *credentials = load(&options);
    struct tls *tls = tls_new(credentials, TLS_FOR_CLIENT);
    struct buffer plain = {0};
    assert_int_equal(tls_take(tls, VIEW("\x16\x03\x01\xff\xff and so on"), &plain), TLS_HAS_FAILED);
    assert_int_equal(tls_take(tls, VIEW("more"), &plain), TLS_HAS_FAILED);
    assert_true(strlen(tls_problem(tls)) > 0);
    assert_int_equal(buffer_size(&plain), 0);
    buffer_release(&plain);
    tls_free(tls);
    tls_credentials_release(credentials);
}

/* As much of it as there is. */
static void give_output(BIO *from, struct tls *to, struct buffer *heard, enum tls_status *ret_status) {
    uint8_t bytes[16384];
    int size;
    while ((size = BIO_read(from, bytes, sizeof(bytes))) > 0) {
        *ret_status = tls_take(to, view_of(bytes, (size_t)size), heard);
    }
}

/* Each time that it asks for new keys it is told new ones. */
static void test_a_client_that_takes_no_answers_is_given_up(void **state) {
    const struct tls_options options = authority_options(*state, "a");
    struct tls_credentials *credentials = load(&options);
    struct tls *tls = tls_new(credentials, TLS_FOR_CLIENT);
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *client = SSL_new(context);
    BIO *input = BIO_new(BIO_s_mem());
    BIO *output = BIO_new(BIO_s_mem());
    struct buffer heard = {0};
    enum tls_status status = TLS_GOES_ON;
    SSL_set_bio(client, input, output);
    while (SSL_connect(client) != 1) {
        give_output(output, tls, &heard, &status);
        struct view answer = buffer_view(tls_output(tls));
        (void)BIO_write(input, answer.data, (int)answer.size);
        buffer_clear(tls_output(tls));
    }
    size_t most = 0;
    for (int i = 0; i < 10000 && status == TLS_GOES_ON; i++) {
        (void)SSL_key_update(client, SSL_KEY_UPDATE_REQUESTED);
        (void)SSL_write(client, "x", 1);
        give_output(output, tls, &heard, &status);
        most = buffer_size(tls_output(tls));
    }
    assert_int_equal(status, TLS_HAS_FAILED);
    assert_string_equal(tls_problem(tls), "the other end keeps requesting key updates without reading the replies");
    assert_true(most < 100000);
    buffer_release(&heard);
    SSL_free(client);
    SSL_CTX_free(context);
    tls_free(tls);
    tls_credentials_release(credentials);
}

static void test_a_greeting_names_its_shard(void **state) {
    const struct tls_options options = authority_options(*state, "a");
    struct tls_credentials *credentials = load(&options);
    struct tls *tls = tls_new(credentials, TLS_TO_PEER);
    uint32_t shard = 0;
    tls_greet(tls, 41);
    struct view greeting = buffer_view(tls_output(tls));
    for (size_t size = 1; size < greeting.size; size += 7) {
        assert_int_equal(tls_greeting_shard(credentials, view_slice(greeting, 0, size), &shard), TLS_GREETING_MORE);
    }
    assert_int_equal(tls_greeting_shard(credentials, greeting, &shard), TLS_GREETING_READY);
    assert_int_equal(shard, 41);
    assert_int_equal(tls_greeting_shard(credentials, VIEW("\x16\x03\x01\0\x05nope!"), &shard), TLS_GREETING_CORRUPT);
    tls_free(tls);
    tls_credentials_release(credentials);
}

/* ---- files ---- */

static void refuse(const struct tls_options *options, const char *file, const char *expected) {
    char problem[TLS_PROBLEM_SIZE];
    char whole[TLS_PROBLEM_SIZE];
    assert_null(tls_credentials_load(options, problem));
    (void)snprintf(whole, sizeof(whole), "%s: %s", file, expected);
    assert_string_equal(problem, whole);
}

static void append_file(const char *from, const char *to) {
    char command[512];
    (void)snprintf(command, sizeof(command), "cat %s >> %s", from, to);
    assert_int_equal(system(command), 0);
}

static void test_files_that_do_not_fit_are_refused(void **state) {
    struct authority *authority = *state;
    struct tls_options options = authority_options(authority, "a");
    struct tls_options wrong = options;
    wrong.key_file = authority_path(authority, "b", "key");
    refuse(&wrong, wrong.key_file, "this key does not match the certificate");
    wrong = options;
    wrong.certificate_file = options.key_file;
    refuse(&wrong, wrong.certificate_file, "contains no certificate in PEM format");
    wrong = options;
    wrong.key_file = options.certificate_file;
    refuse(&wrong, wrong.key_file, "contains no private key in PEM format");
    wrong = options;
    wrong.authority_file = "/tmp/no/such/file";
    refuse(&wrong, wrong.authority_file, "cannot open it: No such file or directory");
}

static void test_a_chain_is_in_order(void **state) {
    struct authority *authority = *state;
    authority_sign(authority, "chain", NODE_A, 90);
    struct tls_options options = authority_options(authority, "chain");
    append_file(authority->file, options.certificate_file);
    tls_credentials_release(load(&options));
    append_file(authority_path(authority, "b", "crt"), options.certificate_file);
    refuse(&options, options.certificate_file,
           "the certificates do not form a chain; each must be signed by the next one in the file");
}

static void test_what_a_certificate_says_of_its_node(void **state) {
    const struct tls_options options = authority_options(*state, "a");
    struct tls_credentials *credentials = load(&options);
    struct node_id node;
    assert_true(tls_credentials_node(credentials, &node));
    assert_int_equal(node.bytes[0], 0xa0);
    int64_t days = (tls_credentials_end(credentials) - (int64_t)time(NULL)) / (24 * 60 * 60);
    assert_int_equal(days, 90);
    tls_credentials_release(credentials);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_peers_know_each_other),
        cmocka_unit_test(test_bytes_pass_both_ways_until_the_end),
        cmocka_unit_test(test_strangers_are_refused_and_both_say_why),
        cmocka_unit_test(test_what_is_no_tls_fails),
        cmocka_unit_test(test_a_client_that_takes_no_answers_is_given_up),
        cmocka_unit_test(test_a_greeting_names_its_shard),
        cmocka_unit_test(test_files_that_do_not_fit_are_refused),
        cmocka_unit_test(test_a_chain_is_in_order),
        cmocka_unit_test(test_what_a_certificate_says_of_its_node),
    };
    return cmocka_run_group_tests(tests, make_authority, end_authority);
}
