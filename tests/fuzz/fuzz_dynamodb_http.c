/* The HTTP session of the DynamoDB API, and its reader of signatures. Any bytes get replies in bounded memory, and the
 * service gets the same calls however the bytes are divided and whenever it replies. */
#include "base/text/ascii.h"
#include "base/heap.h"
#include "dynamodb/transport/session.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* ---- cryptography under which the signature of 64 zeros is always right ---- */

static struct sha256 *hash_new(void) {
    return heap_take(1);
}

static void hash_add(struct sha256 *state, struct view bytes) {
    ENSURE(state != NULL);
    (void)hash64(bytes, 0); /* so that a sanitizer checks them */
}

static void hash_finish(struct sha256 *state, uint8_t ret_hash[SHA256_BYTES]) {
    ENSURE(state != NULL);
    memset(ret_hash, 0, SHA256_BYTES);
}

static void hash_free(struct sha256 *state) {
    heap_give(state);
}

static void hmac(struct view key, struct view bytes, uint8_t ret_code[SHA256_BYTES]) {
    (void)hash64(bytes, hash64(key, 0));
    memset(ret_code, 0, SHA256_BYTES);
}

static bool equal(const uint8_t a[SHA256_BYTES], const uint8_t b[SHA256_BYTES]) {
    return memcmp(a, b, SHA256_BYTES) == 0;
}

static const struct cryptography cryptography = {.sha256_new = hash_new,
                                                 .sha256_add = hash_add,
                                                 .sha256_finish = hash_finish,
                                                 .sha256_free = hash_free,
                                                 .hmac = hmac,
                                                 .equal = equal};

/* ---- the service ---- */

struct run {
    bool defers;
    bool owes_reply;
    struct api_caller caller;
    uint64_t digest; /* of all calls */
};

static struct api_call *take_call(struct service *service, const struct api_request *request,
                                  const struct api_caller *caller) {
    struct run *run = (struct run *)service;
    ENSURE(!run->owes_reply && request->region.size <= SIGV4_REGION_BYTES_MAX);
    run->digest = hash64(request->body, hash64(request->target, hash64(request->host, run->digest)));
    const struct dynamodb_right right = {
        .operation = request->target, .category = DYNAMODB_WRITE, .table = request->region};
    run->digest += caller->may(caller->self, &right) ? 1 : 0;
    run->caller = *caller;
    run->owes_reply = run->defers;
    if (!run->defers) {
        caller->reply(caller->self, 200, VIEW("{}"));
    }
    return run->defers ? (struct api_call *)run : NULL;
}

static void wake(void *self, void *handle) {
    (void)self;
    (void)handle;
}

static void settle(struct run *run, struct http_session *session, struct moment moment) {
    for (;;) {
        ENSURE(buffer_size(http_session_output(session)) < 2 * (size_t)HTTP_UNSENT_BYTES_MAX);
        const size_t bytes = buffer_size(http_session_output(session));
        buffer_clear(http_session_output(session));
        http_session_sent(session, bytes);
        if (run->owes_reply) {
            run->owes_reply = false;
            run->caller.reply(run->caller.self, 200, VIEW("{}"));
        } else if (http_session_has_more(session)) {
            http_session_resume(session, moment);
        } else {
            ENSURE(http_session_is_idle(session));
            return;
        }
    }
}

static bool check_client(void *context, const struct client_info *client) {
    (void)context;
    ENSURE(ascii_is_graphic(client->command));
    return false;
}

static uint64_t serve(struct view bytes, size_t piece_bytes, bool defers) {
    struct run run = {.defers = defers};
    struct moment moment = {.wall.ms = UINT64_C(1440938160000)}; /* 20150830T123600Z */
    struct transport transport;
    transport_init(
        &transport,
        &(struct transport_options){
            .driver = {.wake = wake, .cryptography = &cryptography, .cors_origins = VIEW("http://a,http://b")},
            .service = {.service = (struct service *)&run, .call = take_call}});
    transport_set_users(&transport, VIEW("user default on nopass ~* &* +@all\n"
                                         "user shop on accesskey:GRAMAAAAAAAAAAAAAAAA ~dynamodb:a* -@all +@write\n"));
    struct http_session *session = http_session_open(&transport, &(struct http_client){.address = "client"});
    for (size_t at = 0; at < bytes.size; at += piece_bytes) {
        const size_t left = bytes.size - at;
        http_session_input(session, view_slice(bytes, at, left < piece_bytes ? left : piece_bytes), moment);
        http_sessions_visit(&transport, check_client, NULL);
        settle(&run, session, moment);
    }
    moment.now.ns += UINT64_C(3600000) * NS_PER_MS;
    http_session_tick(session, moment);
    ENSURE(http_session_is_between_requests(session));
    http_session_close(session);
    transport_release(&transport);
    return run.digest;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    const struct view bytes = view_of(data, size);
    const uint64_t whole = serve(bytes, size, false);
    const uint64_t divided = serve(bytes, 1 + size % 7, true);
    /* The limit on blanks in a head is checked only between pieces. */
    ENSURE(whole == divided || size > HEAD_BYTES_MAX);
    return 0;
}
