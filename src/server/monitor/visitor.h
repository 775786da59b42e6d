/* A visitor: one connection by HTTP, as bytes, with TLS or without.
 *
 *      READING --a request--> ENTERING --may he?--> WAITING for what the shards know --> WRITING --> READING, or
 *         |                                                                                 ^        PARTING
 *         +-- what anybody may see -----------------------------------------------------------+
 *
 * PARTING: he was told the end, and what he still sends is thrown away, since to close a socket over bytes that nobody
 * read would take the answer away from under his eyes. */
#ifndef GRAMME_SERVER_MONITOR_VISITOR_H
#define GRAMME_SERVER_MONITOR_VISITOR_H

#include "http/request.h"
#include "http/response.h"
#include "server/monitor/admission.h"
#include "tls/tls.h"

enum visitor_stage { VISITOR_READING, VISITOR_ENTERING, VISITOR_WAITING, VISITOR_WRITING, VISITOR_PARTING };

struct visitor {
    struct arrival *arrival; /* owned, with its socket */
    struct tls *tls;         /* NULL: without */
    enum visitor_stage stage;
    int64_t since_ms; /* in this stage; WRITING: since he last took something */
    bool has_spoken;
    bool was_served;
    struct buffer input;
    struct buffer output;
    struct http_request request; /* borrows from the input */
    size_t request_size;
    struct admission admission;
    enum slow_detail slow_detail;
    uint64_t round; /* WAITING: of questions to the shards */
};

void visitor_init(struct visitor *visitor, struct arrival *arrival, int64_t now_ms);
void visitor_release(struct visitor *visitor);

/* Takes what came. False: he is gone. */
bool visitor_read(struct visitor *visitor, const struct node *node);
/* The next request; MORE when there is none yet. */
enum http_reading visitor_next(struct visitor *visitor, uint16_t *ret_status);
void visitor_answer(struct visitor *visitor, struct http_response response, int64_t now_ms);
/* False: he is gone. After the last byte he is READING or PARTING. */
bool visitor_write(struct visitor *visitor, int64_t now_ms);
/* He is silent, or slow, for longer than anybody may be. */
bool visitor_takes_too_long(const struct visitor *visitor, int64_t now_ms);
void visitor_enter(struct visitor *visitor, enum visitor_stage stage, int64_t now_ms);

#endif
