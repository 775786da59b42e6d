#include "dynamodb/transport/session.h"

#include "users/access_key.h"
#include "base/text/ascii.h"
#include "base/heap.h"
#include "dynamodb/transport/gzip.h"
#include "users/dynamodb_rules.h"

#include <llhttp.h>

enum { KEPT_BUFFER_BYTES = 16 * 1024 };

enum phase {
    PHASE_IDLE,
    PHASE_HEAD,
    PHASE_BODY,
    PHASE_SKIPPING,
    PHASE_CALLING,
    PHASE_ENDED,
    PHASE_ABORTED, /* ended, and the output is not worth waiting for */
};

enum body_encoding { BODY_PLAIN, BODY_GZIP, BODY_UNSUPPORTED };

struct http_session {
    struct transport *transport;
    void *handle;
    struct list_node link;
    uint64_t id;
    int descriptor;
    struct instant opened, last_input;
    uint64_t received_bytes, sent_bytes, requests;
    struct buffer local_address;
    struct buffer address;
    enum http_origin origin;
    struct instant stranger_deadline; /* 0 until the first tick */
    bool has_authenticated;

    enum phase phase;
    bool is_last; /* the next reply ends the session */
    bool is_draining;
    bool is_killed;       /* in any phase, because a call may still reply before the driver closes the session */
    struct moment moment; /* of the latest input */
    struct instant read_deadline;
    struct instant write_deadline; /* 0 unless a tick has found unsent output */

    llhttp_t parser;
    struct request_head head;
    size_t head_bytes; /* as they were sent */
    struct buffer body;
    size_t body_bytes; /* also those that were skipped */
    enum body_encoding encoding;
    struct identity identity;
    struct api_call *call;
    struct client_costs costs;

    struct buffer input; /* not parsed yet */
    struct buffer output;
    size_t held_bytes; /* as the transport knows them */
};

static bool has_ended(const struct http_session *session) {
    return session->phase == PHASE_ENDED || session->phase == PHASE_ABORTED;
}

static bool is_receiving(const struct http_session *session) {
    return session->phase == PHASE_HEAD || session->phase == PHASE_BODY || session->phase == PHASE_SKIPPING;
}

static bool can_parse(const struct http_session *session) {
    if (session->is_killed) {
        return false;
    }
    return is_receiving(session) ||
           (session->phase == PHASE_IDLE && buffer_size(&session->output) <= HTTP_UNSENT_BYTES_MAX);
}

/* ---- memory ---- */

/* During a call, the service counts its own copy of the body. */
static void account(struct http_session *session) {
    const bool has_body = session->phase == PHASE_BODY;
    const size_t bytes =
        (has_body ? session->body_bytes : 0) + buffer_size(&session->input) + buffer_size(&session->output);
    transport_account(session->transport, session->held_bytes, bytes);
    session->held_bytes = bytes;
}

static void drop_body(struct http_session *session) {
    buffer_clear(&session->body);
    buffer_shrink(&session->body, KEPT_BUFFER_BYTES);
}

/* ---- replies ---- */

/* The request's Origin header if that is listed, and otherwise empty. */
static struct view allowed_origin(const struct http_session *session) {
    for (struct view rest = session->transport->options.driver.cors_origins; rest.size > 0;) {
        const struct view origin = head_value(&session->head, VIEW("origin"));
        if (view_equal_ignoring_case(origin, view_take_until(&rest, ','))) {
            return origin;
        }
    }
    return VIEW("");
}

static struct reply_options next_reply(struct http_session *session) {
    struct transport *transport = session->transport;
    session->is_last = session->is_last || session->is_draining;
    return (struct reply_options){.request_id = {transport->options.seed, ++transport->replies},
                                  .time_s = session->moment.wall.ms / 1000,
                                  .closes = session->is_last,
                                  .allowed_origin = allowed_origin(session),
                                  .omits_body = view_equal(session->head.method, VIEW("HEAD"))};
}

static void end_request(struct http_session *session) {
    session->phase = session->is_last ? PHASE_ENDED : PHASE_IDLE;
    session->head.method = VIEW("");
    session->head_bytes = 0;
    session->requests++;
}

/* The present request has its reply before its end. The connection can serve another once the rest has been read. */
static void skip_request(struct http_session *session) {
    session->phase = session->is_last ? PHASE_ENDED : PHASE_SKIPPING;
    drop_body(session);
}

/* The id of a key is reported only if Gramme may have issued it. Anything else could be a misplaced secret. */
static void report_failed_login(const struct http_session *session, enum rejection rejection) {
    static const char *const reasons[REJECTION_COUNT] = {
        [REJECT_INCOMPLETE_SIGNATURE] = "the signature is malformed",
        [REJECT_INVALID_SIGNATURE] = "the signature is wrong, or its date is not current",
        [REJECT_UNKNOWN_KEY] = "the access key is unknown, or its user is off",
        [REJECT_NO_SECRET] = "this node has no dynamodb-secret",
        [REJECT_STRANGER] = "the access key is unknown, and the client is on another machine",
    };
    audit_logger *audit = session->transport->options.driver.audit;
    if (audit == NULL || reasons[rejection] == NULL) {
        return;
    }
    /* After a malformed signature, the identity is still that of the previous request. */
    const struct identity *identity = &session->identity;
    const struct view id = rejection != REJECT_INCOMPLETE_SIGNATURE ? identity->signed_as.key_id : VIEW("");
    const bool has_key = id.size > 0 && identity->has_key;
    const bool is_issued = access_key_id_is_valid(id) && access_key_id_looks_issued(id);
    audit(&(struct audit_record){.event = AUDIT_LOGIN_FAILED,
                                 .outcome = AUDIT_FAILED,
                                 .command = VIEW("DynamoDB"),
                                 .subject = has_key || is_issued ? id : VIEW(""),
                                 .user = has_key ? buffer_view(&identity->user_name) : VIEW(""),
                                 .address = buffer_view(&session->address),
                                 .why = reasons[rejection]});
}

static void reject(struct http_session *session, enum rejection rejection, struct view message) {
    const struct reply_options options = next_reply(session);
    session->transport->rejections[rejection]++;
    report_failed_login(session, rejection);
    http_reply_write_rejection(&session->output, &options, rejection, message);
    skip_request(session);
}

/* A request that has its reply already does not get a second one. */
static void reject_and_end(struct http_session *session, enum rejection rejection, struct view message) {
    session->is_last = true;
    if (session->phase == PHASE_SKIPPING) {
        skip_request(session);
    } else {
        reject(session, rejection, message);
    }
}

static void answer_health_check(struct http_session *session) {
    struct reply_options options = next_reply(session);
    options.is_plain_text = true;
    http_reply_write(&session->output, &options, 200, VIEW("healthy: gramme\n"));
    skip_request(session);
}

/* Every operation needs an Authorization header, which a browser sends to another origin only after this consent. */
static void answer_preflight(struct http_session *session) {
    if (allowed_origin(session).size == 0) {
        reject(session, REJECT_WEB_ORIGIN, VIEW(""));
        return;
    }
    struct reply_options options = next_reply(session);
    options.is_preflight = true;
    options.allowed_headers = head_value(&session->head, VIEW("access-control-request-headers"));
    http_reply_write(&session->output, &options, 200, VIEW(""));
    skip_request(session);
}

/* ---- calls of the service ---- */

static bool caller_may(void *self, const struct dynamodb_right *right) {
    const struct http_session *session = self;
    return dynamodb_is_allowed(&session->identity.user, right);
}

static void caller_reply(void *self, int status, struct view json) {
    struct http_session *session = self;
    const struct transport_driver *driver = &session->transport->options.driver;
    ENSURE(session->phase == PHASE_CALLING);
    /* An SDK retries on the connection that it has. On a new one, a load balancer can choose another node. */
    session->is_last = session->is_last || status == 503;
    const struct reply_options options = next_reply(session);
    http_reply_write(&session->output, &options, status, json);
    session->call = NULL;
    end_request(session);
    account(session);
    driver->wake(driver->self, session->handle);
}

static void call_service(struct http_session *session) {
    const struct transport_service *service = &session->transport->options.service;
    const struct api_request request = {.target = head_value(&session->head, VIEW("x-amz-target")),
                                        .body = buffer_view(&session->body),
                                        .host = head_host(&session->head),
                                        .region = session->identity.signed_as.region,
                                        .user = buffer_view(&session->identity.user_name),
                                        .user_rate_per_s = session->identity.user.rate_per_s,
                                        .address = buffer_view(&session->address)};
    const struct api_caller caller = {
        .self = session, .may = caller_may, .reply = caller_reply, .costs = &session->costs};
    session->phase = PHASE_CALLING;
    session->has_authenticated = true;
    account(session);
    struct api_call *call = service->call(service->service, &request, &caller);
    session->call = session->phase == PHASE_CALLING ? call : NULL;
    drop_body(session);
}

static void finish_request(struct http_session *session) {
    struct transport *transport = session->transport;
    if (session->phase == PHASE_BODY) {
        enum rejection rejection =
            authenticate_end(&transport->authenticator, &session->identity, &session->head, &transport->scratch);
        /* The signature covers the compressed bytes, so a forged request is never inflated. */
        if (rejection == REJECT_NOTHING && session->encoding == BODY_GZIP) {
            rejection = gzip_inflate_body(transport, &session->body);
        }
        if (rejection == REJECT_NOTHING) {
            call_service(session);
            return;
        }
        reject(session, rejection, VIEW(""));
    }
    end_request(session);
}

/* ---- checks of the head ---- */

static bool is_absent_or(const struct request_head *head, struct view name, struct view value) {
    return head_count(head, name) == 0 || view_equal_ignoring_case(head_value(head, name), value);
}

/* A proxy and this node must not be able to disagree about what a request means. */
static bool is_unambiguous(const struct http_session *session) {
    static const char *const single[] = {"host", "authorization", "x-amz-target", "x-amz-date", "transfer-encoding"};
    const struct request_head *head = &session->head;
    for (size_t i = 0; i < sizeof(single) / sizeof(single[0]); i++) {
        if (head_count(head, view_of_string(single[i])) > 1) {
            return false;
        }
    }
    return session->parser.http_major == 1 && is_absent_or(head, VIEW("transfer-encoding"), VIEW("chunked")) &&
           (session->parser.http_minor == 0 || head_count(head, VIEW("host")) == 1);
}

static bool is_health_check(const struct http_session *session) {
    return (session->parser.method == HTTP_GET || session->parser.method == HTTP_HEAD) &&
           view_equal(head_target(&session->head).path, VIEW("/"));
}

static enum body_encoding encoding_of(const struct request_head *head) {
    enum body_encoding encoding = BODY_PLAIN;
    for (size_t i = 0; i < head_field_count(head); i++) {
        struct head_field field = head_field(head, i);
        while (view_equal(field.name, VIEW("content-encoding")) && field.value.size > 0) {
            const struct view name = view_trimmed(view_take_until(&field.value, ','));
            const bool is_gzip =
                view_equal_ignoring_case(name, VIEW("gzip")) || view_equal_ignoring_case(name, VIEW("x-gzip"));
            if (name.size > 0 && !view_equal_ignoring_case(name, VIEW("identity"))) {
                encoding = is_gzip && encoding == BODY_PLAIN ? BODY_GZIP : BODY_UNSUPPORTED;
            }
        }
    }
    return encoding;
}

static enum rejection check_origin(const struct http_session *session) {
    const struct transport_driver *driver = &session->transport->options.driver;
    if (session->identity.has_key || session->origin == HTTP_FROM_TRUSTED) {
        return REJECT_NOTHING;
    }
    if (session->origin == HTTP_FROM_STRANGER) {
        return REJECT_STRANGER;
    }
    const struct view host = head_host(&session->head);
    return driver->is_own_host == NULL || driver->is_own_host(driver->self, host) ? REJECT_NOTHING : REJECT_HOST;
}

static enum rejection check_request(struct http_session *session, size_t declared_bytes, struct buffer *ret_message) {
    struct transport *transport = session->transport;
    if (session->parser.method != HTTP_POST) {
        return REJECT_METHOD;
    }
    session->encoding = encoding_of(&session->head);
    if (session->encoding == BODY_UNSUPPORTED) {
        return REJECT_ENCODING;
    }
    enum rejection rejection = authenticate_head(&transport->authenticator, &session->identity, &session->head,
                                                 session->moment.wall.ms / 1000, ret_message);
    if (rejection == REJECT_NOTHING) {
        rejection = check_origin(session);
    }
    return rejection == REJECT_NOTHING && !transport_has_room(transport, 0, declared_bytes) ? REJECT_NO_MEMORY
                                                                                            : rejection;
}

static void admit_request(struct http_session *session, size_t declared_bytes) {
    struct buffer *message = &session->transport->scratch;
    const bool awaits_continue =
        session->parser.http_minor > 0 &&
        view_equal_ignoring_case(head_value(&session->head, VIEW("expect")), VIEW("100-continue"));
    buffer_clear(message);
    const enum rejection rejection = check_request(session, declared_bytes, message);
    if (rejection != REJECT_NOTHING) {
        /* A client that waits for 100 Continue may or may not send its body after an error. */
        session->is_last = session->is_last || awaits_continue;
        reject(session, rejection, buffer_view(message));
        return;
    }
    session->phase = PHASE_BODY;
    if (awaits_continue) {
        buffer_append_view(&session->output, VIEW("HTTP/1.1 100 Continue\r\n\r\n"));
    }
}

/* ---- the parser's callbacks ---- */

/* Stops the parser once the session has ended. */
static int parser_verdict(const struct http_session *session) {
    return has_ended(session) ? -1 : 0;
}

static int on_message_begin(llhttp_t *parser) {
    struct http_session *session = parser->data;
    session->phase = PHASE_HEAD;
    session->read_deadline.ns = session->moment.now.ns + HTTP_READ_TIMEOUT_MS * NS_PER_MS;
    session->body_bytes = 0;
    head_clear(&session->head);
    return 0;
}

/* Returns false for the trailers of a chunked body, which are ignored, and if the head has grown too large. */
static bool head_takes(struct http_session *session, size_t bytes) {
    const struct request_head *head = &session->head;
    if (session->phase == PHASE_HEAD &&
        (head_field_count(head) == HEAD_FIELDS_MAX ||
         buffer_size(&head->target) + buffer_size(&head->text) + bytes > HEAD_BYTES_MAX)) {
        reject_and_end(session, REJECT_LARGE_HEAD, VIEW(""));
    }
    return session->phase == PHASE_HEAD;
}

static int on_url(llhttp_t *parser, const char *at, size_t size) {
    struct http_session *session = parser->data;
    if (head_takes(session, size)) {
        buffer_append(&session->head.target, at, size);
    }
    return parser_verdict(session);
}

static int on_header_field(llhttp_t *parser, const char *at, size_t size) {
    struct http_session *session = parser->data;
    if (head_takes(session, size)) {
        head_append_name(&session->head, view_of(at, size));
    }
    return parser_verdict(session);
}

static int on_header_value(llhttp_t *parser, const char *at, size_t size) {
    struct http_session *session = parser->data;
    if (head_takes(session, size)) {
        head_append_value(&session->head, view_of(at, size));
    }
    return parser_verdict(session);
}

static int on_header_part_complete(llhttp_t *parser) {
    struct http_session *session = parser->data;
    if (session->phase == PHASE_HEAD) {
        head_end_part(&session->head);
    }
    return 0;
}

static int on_headers_complete(llhttp_t *parser) {
    struct http_session *session = parser->data;
    const uint64_t declared_bytes = (parser->flags & F_CONTENT_LENGTH) != 0 ? parser->content_length : 0;
    session->head.method = view_of_string(llhttp_method_name((llhttp_method_t)parser->method));
    session->is_last = llhttp_should_keep_alive(parser) == 0 || parser->method == HTTP_CONNECT;
    if (!is_unambiguous(session)) {
        reject_and_end(session, REJECT_MALFORMED, VIEW(""));
    } else if (declared_bytes > transport_body_bytes_max(session->transport)) {
        reject_and_end(session, REJECT_LARGE_BODY, VIEW(""));
    } else if (is_health_check(session)) {
        answer_health_check(session);
    } else if (parser->method == HTTP_OPTIONS && head_count(&session->head, VIEW("origin")) > 0) {
        answer_preflight(session);
    } else {
        admit_request(session, (size_t)declared_bytes);
    }
    return parser_verdict(session);
}

static void extend_read_deadline(struct http_session *session, size_t bytes) {
    const uint64_t earned_ns = session->read_deadline.ns + bytes * (1000 * NS_PER_MS / HTTP_BODY_BYTES_PER_S_MIN);
    const uint64_t latest_ns = session->moment.now.ns + HTTP_READ_TIMEOUT_MS * NS_PER_MS;
    session->read_deadline.ns = earned_ns < latest_ns ? earned_ns : latest_ns;
}

/* Memory is taken as the body arrives, so that a header alone reserves none. */
static int on_body(llhttp_t *parser, const char *at, size_t size) {
    struct http_session *session = parser->data;
    session->body_bytes += size;
    extend_read_deadline(session, size);
    if (session->body_bytes > transport_body_bytes_max(session->transport)) {
        reject_and_end(session, REJECT_LARGE_BODY, VIEW(""));
    } else if (session->phase == PHASE_BODY &&
               !transport_has_room(session->transport, session->body_bytes - size, size)) {
        reject(session, REJECT_NO_MEMORY, VIEW(""));
    } else if (session->phase == PHASE_BODY) {
        buffer_append(&session->body, at, size);
        authenticate_body(&session->transport->authenticator, &session->identity, view_of(at, size));
        account(session);
    }
    return parser_verdict(session);
}

static int on_message_complete(llhttp_t *parser) {
    (void)parser;
    return HPE_PAUSED;
}

static const llhttp_settings_t parser_settings = {
    .on_message_begin = on_message_begin,
    .on_url = on_url,
    .on_header_field = on_header_field,
    .on_header_field_complete = on_header_part_complete,
    .on_header_value = on_header_value,
    .on_header_value_complete = on_header_part_complete,
    .on_headers_complete = on_headers_complete,
    .on_body = on_body,
    .on_message_complete = on_message_complete,
};

/* ---- input ---- */

static void reject_malformed(struct http_session *session) {
    struct buffer *message = &session->transport->scratch;
    const char *reason = llhttp_get_error_reason(&session->parser);
    buffer_clear(message);
    buffer_append_view(message, VIEW("The request is not valid HTTP/1.1: "));
    buffer_append_view(message, view_of_string(reason != NULL ? reason : "unknown error"));
    reject_and_end(session, REJECT_MALFORMED, buffer_view(message));
}

/* Parses up to the end of one request, and returns the number of bytes that it has used. */
static size_t parse_request(struct http_session *session, struct view bytes) {
    const char *text = (const char *)bytes.data;
    const llhttp_errno_t status = llhttp_execute(&session->parser, text, bytes.size);
    if (status == HPE_PAUSED) {
        const size_t used = (size_t)(llhttp_get_error_pos(&session->parser) - text);
        /* This also makes the parser forget an Upgrade header, which a server may ignore. */
        llhttp_reset(&session->parser);
        finish_request(session);
        return used;
    }
    if (status != HPE_OK && !has_ended(session)) {
        reject_malformed(session);
    } else if (session->phase == PHASE_HEAD && (session->head_bytes += bytes.size) > HEAD_BYTES_MAX) {
        reject_and_end(session, REJECT_LARGE_HEAD, VIEW("")); /* the parser skips blanks without a callback */
    }
    return bytes.size;
}

/* Returns the number of bytes that it has used or discarded. */
static size_t parse(struct http_session *session, struct view bytes) {
    size_t used = 0;
    while (used < bytes.size && can_parse(session)) {
        used += parse_request(session, view_slice(bytes, used, bytes.size - used));
    }
    return has_ended(session) ? bytes.size : used;
}

void http_session_input(struct http_session *session, struct view bytes, struct moment moment) {
    session->moment = moment;
    session->last_input = moment.now;
    session->received_bytes += bytes.size;
    const size_t used = buffer_size(&session->input) == 0 ? parse(session, bytes) : 0;
    buffer_append_view(&session->input, view_slice(bytes, used, bytes.size - used));
    account(session);
}

void http_session_resume(struct http_session *session, struct moment moment) {
    session->moment = moment;
    buffer_consume(&session->input, parse(session, buffer_view(&session->input)));
    account(session);
}

/* ---- the driver's other calls ---- */

struct http_session *http_session_open(struct transport *transport, const struct http_client *client) {
    struct http_session *session = heap_take_zeroed(sizeof(*session));
    session->transport = transport;
    session->handle = client->handle;
    session->origin = client->origin;
    buffer_append_view(&session->address, view_of_string(client->address));
    buffer_append_view(&session->local_address, client->local_address);
    session->id = client->id;
    session->descriptor = client->descriptor;
    session->opened = client->opened;
    session->last_input = client->opened;
    list_push_back(&transport->sessions, &session->link);
    llhttp_init(&session->parser, HTTP_REQUEST, &parser_settings);
    session->parser.data = session;
    transport->sessions_open++;
    transport->sessions_opened++;
    return session;
}

void http_session_close(struct http_session *session) {
    struct transport *transport = session->transport;
    if (session->call != NULL) {
        transport->options.service.abandon(session->call);
    }
    transport_account(transport, session->held_bytes, 0);
    transport->sessions_open--;
    identity_release(&session->identity, &transport->authenticator);
    head_release(&session->head);
    list_remove(&session->link);
    buffer_release(&session->local_address);
    buffer_release(&session->address);
    buffer_release(&session->body);
    buffer_release(&session->input);
    buffer_release(&session->output);
    heap_give(session);
}

/* A request that has begun still gets its reply. */
static void dismiss(struct http_session *session) {
    session->is_draining = true;
    session->phase = session->phase == PHASE_IDLE && buffer_size(&session->input) == 0 ? PHASE_ENDED : session->phase;
}

uint32_t http_sessions_dismiss(struct transport *transport, struct instant opened_by) {
    uint32_t count = 0;
    LIST_FOR_EACH (struct http_session, session, link, &transport->sessions) {
        if (!session->is_draining && !has_ended(session) && session->opened.ns <= opened_by.ns) {
            dismiss(session);
            transport->options.driver.wake(transport->options.driver.self, session->handle);
            count++;
        }
    }
    return count;
}

static void expire_stranger(struct http_session *session, struct instant now) {
    if (session->origin != HTTP_FROM_STRANGER || session->has_authenticated) {
        return;
    }
    if (session->stranger_deadline.ns == 0) {
        session->stranger_deadline.ns = now.ns + HTTP_STRANGER_TIMEOUT_MS * NS_PER_MS;
    } else if (now.ns > session->stranger_deadline.ns) {
        dismiss(session);
    }
}

void http_session_tick(struct http_session *session, struct moment moment) {
    session->moment = moment;
    expire_stranger(session, moment.now);
    if (is_receiving(session) && moment.now.ns > session->read_deadline.ns) {
        reject_and_end(session, REJECT_SLOW, VIEW(""));
    }
    if (buffer_size(&session->output) > 0 && session->write_deadline.ns == 0) {
        session->write_deadline.ns = moment.now.ns + HTTP_WRITE_TIMEOUT_MS * NS_PER_MS;
    } else if (buffer_size(&session->output) > 0 && moment.now.ns > session->write_deadline.ns &&
               session->phase != PHASE_CALLING) {
        session->phase = PHASE_ABORTED;
        drop_body(session);
    }
    buffer_shrink(&session->input, 0);
    buffer_shrink(&session->body, 0);
    account(session);
}

void http_session_hang_up(struct http_session *session) {
    if (session->call != NULL) {
        session->transport->options.service.hang_up(session->call);
    }
}

void http_session_drain(struct http_session *session) {
    session->is_draining = true;
}

struct buffer *http_session_output(struct http_session *session) {
    return &session->output;
}

void http_session_sent(struct http_session *session, size_t bytes) {
    session->sent_bytes += bytes;
    session->write_deadline.ns = 0;
    account(session);
}

struct view http_session_address(const struct http_session *session) {
    return buffer_view(&session->address);
}

bool http_session_wants_input(const struct http_session *session) {
    return buffer_size(&session->input) == 0 && !has_ended(session);
}

bool http_session_has_more(const struct http_session *session) {
    return buffer_size(&session->input) > 0 && can_parse(session);
}

bool http_session_is_idle(const struct http_session *session) {
    return has_ended(session) || (session->phase != PHASE_CALLING && buffer_size(&session->input) == 0);
}

bool http_session_is_between_requests(const struct http_session *session) {
    return http_session_is_idle(session) && !is_receiving(session);
}

bool http_session_wants_close(const struct http_session *session) {
    return has_ended(session);
}

bool http_session_must_close(const struct http_session *session) {
    return session->phase == PHASE_ABORTED || session->is_killed;
}

/* ---- CLIENT LIST and CLIENT KILL ---- */

/* The latest operation as ACL rules name it, or nothing. The client may have put any text into the header. */
static struct view latest_command(const struct http_session *session, struct buffer *name) {
    if (session->phase == PHASE_HEAD || has_ended(session)) {
        return VIEW(""); /* the head may be incomplete */
    }
    struct view operation = head_value(&session->head, VIEW("x-amz-target"));
    (void)view_take_until(&operation, '.');
    buffer_set(name, VIEW("dynamodb|"));
    for (size_t i = 0; i < operation.size; i++) {
        buffer_append_byte(name, ascii_lower(operation.data[i]));
    }
    return operation.size > 0 && dynamodb_command_exists(buffer_view(name)) ? buffer_view(name) : VIEW("");
}

static struct client_info describe(const struct http_session *session) {
    return (struct client_info){
        .id = session->id,
        .api = VIEW("dynamodb"),
        .address = buffer_view(&session->address),
        .local_address = buffer_view(&session->local_address),
        .descriptor = session->descriptor,
        .user = session->has_authenticated ? buffer_view(&session->identity.user_name) : VIEW(""),
        .command = latest_command(session, &session->transport->scratch),
        .opened = session->opened,
        .last_input = session->last_input,
        .commands_in_flight = session->phase == PHASE_CALLING ? 1 : 0,
        .input_bytes = buffer_size(&session->input),
        .free_input_bytes = session->input.capacity - session->input.end,
        .argument_bytes = session->body.capacity,
        .output_bytes = buffer_size(&session->output),
        .output_capacity = session->output.capacity,
        .memory_bytes = sizeof(*session) + session->input.capacity + session->body.capacity + session->output.capacity,
        .totals = {session->received_bytes, session->sent_bytes, session->requests, session->costs.used_ns},
    };
}

void http_sessions_visit(void *self, client_visitor *visitor, void *context) {
    struct transport *transport = self;
    LIST_FOR_EACH (struct http_session, session, link, &transport->sessions) {
        const struct client_info client = describe(session);
        if (!session->is_killed && visitor(context, &client)) {
            session->is_killed = true;
            transport->options.driver.wake(transport->options.driver.self, session->handle);
        }
    }
}
