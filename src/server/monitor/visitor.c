#include "server/monitor/visitor.h"

#include "base/codec.h"
#include "base/text/time_text.h"
#include "server/security/certificates.h"
#include "tls/names.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum {
    REQUEST_MS = 10 * 1000, /* from the first byte, or the beginning, to the end of a request */
    REST_MS = 75 * 1000,    /* between two: programs ask once a minute at the least */
    ANSWER_MS = 10 * 1000,  /* without his taking anything */
    PARTING_MS = 1000,
    READ_BYTES = 16 * 1024,
};

void visitor_init(struct visitor *visitor, struct arrival *arrival, int64_t now_ms) {
    *visitor = (struct visitor){.arrival = arrival, .since_ms = now_ms, .admission = {.descriptor = -1}};
}

/* A password may have been in it. */
static void forget(struct buffer *buffer) {
    if (buffer->data != NULL) {
        OPENSSL_cleanse(buffer->data, buffer->capacity);
    }
    buffer_release(buffer);
}

void visitor_release(struct visitor *visitor) {
    admission_end(&visitor->admission);
    tls_free(visitor->tls);
    forget(&visitor->input);
    buffer_release(&visitor->output);
    (void)close(visitor->arrival->descriptor);
    arrival_free(visitor->arrival);
}

void visitor_enter(struct visitor *visitor, enum visitor_stage stage, int64_t now_ms) {
    visitor->stage = stage;
    visitor->since_ms = now_ms;
}

/* ---- input ---- */

static bool send_sealed(struct visitor *visitor);

static void name_user(struct visitor *visitor, const struct node *node) {
    struct buffer uri = {0};
    buffer_clear(&visitor->arrival->names);
    for (size_t nth = 0; node->name.certificates_name_users && tls_uri(visitor->tls, nth, &uri); nth++) {
        write_sized(&visitor->arrival->names, tls_read_user(buffer_view(&uri)));
    }
    buffer_release(&uri);
}

static bool take_tls(struct visitor *visitor, const struct node *node, struct view bytes) {
    bool was_open = tls_is_open(visitor->tls);
    enum tls_status status = tls_take(visitor->tls, bytes, &visitor->input);
    if (!was_open && tls_is_open(visitor->tls)) {
        name_user(visitor, node);
    }
    return send_sealed(visitor) && status == TLS_GOES_ON;
}

bool visitor_read(struct visitor *visitor, const struct node *node) {
    uint8_t bytes[READ_BYTES];
    ssize_t count = recv(visitor->arrival->descriptor, bytes, sizeof(bytes), 0);
    if (count <= 0) {
        return count < 0 && (errno == EAGAIN || errno == EINTR);
    }
    if (visitor->stage == VISITOR_PARTING) {
        return true;
    }
    if (!visitor->has_spoken && bytes[0] == TLS_FIRST_BYTE && node->certificates != NULL) {
        visitor->tls = certificates_new_tls(node->certificates, TLS_FOR_CLIENT);
    }
    visitor->has_spoken = true;
    struct view came = view_of(bytes, (size_t)count);
    if (visitor->tls != NULL) {
        return take_tls(visitor, node, came);
    }
    buffer_append_view(&visitor->input, came);
    return true;
}

enum http_reading visitor_next(struct visitor *visitor, uint16_t *ret_status) {
    return buffer_size(&visitor->input) == 0
               ? HTTP_MORE
               : http_request_read(buffer_view(&visitor->input), &visitor->request, &visitor->request_size, ret_status);
}

/* ---- output ---- */

void visitor_answer(struct visitor *visitor, struct http_response response, int64_t now_ms) {
    const struct time_text date = time_text_as(TIME_FORMAT_HTTP, time(NULL));
    response.date = date.text;
    response.is_head = visitor->request.method == HTTP_HEAD;
    response.stays = visitor->request.stays && response.status < 500 && response.status != 405;
    visitor->request.stays = response.stays;
    admission_end(&visitor->admission);
    http_response_write(&visitor->output, &response);
    visitor_enter(visitor, VISITOR_WRITING, now_ms);
}

/* What is left stands in the buffer. */
static bool send_some(const struct visitor *visitor, struct buffer *output, bool *ret_has_sent) {
    while (buffer_size(output) > 0) {
        struct view bytes = buffer_view(output);
        ssize_t sent = send(visitor->arrival->descriptor, bytes.data, bytes.size, MSG_NOSIGNAL | MSG_DONTWAIT);
        if (sent < 0) {
            return errno == EAGAIN || errno == EINTR;
        }
        buffer_consume(output, (size_t)sent);
        *ret_has_sent = true;
    }
    return true;
}

static bool send_sealed(struct visitor *visitor) {
    bool has_sent = false;
    return send_some(visitor, tls_output(visitor->tls), &has_sent);
}

/* The answer is out. */
static void end_answer(struct visitor *visitor, int64_t now_ms) {
    OPENSSL_cleanse(visitor->input.data + visitor->input.begin, visitor->request_size);
    buffer_consume(&visitor->input, visitor->request_size);
    buffer_shrink(&visitor->output, READ_BYTES);
    visitor->request_size = 0;
    visitor->was_served = true;
    visitor_enter(visitor, visitor->request.stays ? VISITOR_READING : VISITOR_PARTING, now_ms);
    if (visitor->stage == VISITOR_PARTING) {
        if (visitor->tls != NULL) {
            tls_end(visitor->tls);
            (void)send_sealed(visitor);
        }
        (void)shutdown(visitor->arrival->descriptor, SHUT_WR);
    }
}

bool visitor_write(struct visitor *visitor, int64_t now_ms) {
    bool has_sent = false;
    struct buffer *output = &visitor->output;
    if (visitor->tls != NULL) {
        if (!tls_seal(visitor->tls, buffer_view(output))) {
            return false;
        }
        buffer_clear(output);
        output = tls_output(visitor->tls);
    }
    if (!send_some(visitor, output, &has_sent)) {
        return false;
    }
    visitor->since_ms = has_sent ? now_ms : visitor->since_ms;
    if (buffer_size(output) == 0) {
        end_answer(visitor, now_ms);
    }
    return true;
}

bool visitor_takes_too_long(const struct visitor *visitor, int64_t now_ms) {
    bool rests = visitor->was_served && buffer_size(&visitor->input) == 0;
    const int64_t limits[] = {
        [VISITOR_READING] = rests ? REST_MS : REQUEST_MS,
        [VISITOR_ENTERING] = REQUEST_MS,
        [VISITOR_WAITING] = REQUEST_MS,
        [VISITOR_WRITING] = ANSWER_MS,
        [VISITOR_PARTING] = PARTING_MS,
    };
    return now_ms - visitor->since_ms > limits[visitor->stage];
}
