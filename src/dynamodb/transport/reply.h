/* HTTP replies with DynamoDB's headers, and the errors for requests that never reach the service. */
#ifndef GRAMME_DYNAMODB_TRANSPORT_REPLY_H
#define GRAMME_DYNAMODB_TRANSPORT_REPLY_H

#include "base/buffer.h"
#include "wire/members/users_standing.h"

enum rejection {
    REJECT_NOTHING,
    /* the connection */
    REJECT_TOO_MANY_CLIENTS,
    REJECT_WITHOUT_TLS,
    /* HTTP */
    REJECT_MALFORMED,
    REJECT_LARGE_HEAD,
    REJECT_LARGE_BODY,
    REJECT_SLOW,
    REJECT_METHOD,
    REJECT_WEB_ORIGIN,
    REJECT_BAD_GZIP,
    REJECT_ENCODING,
    REJECT_NO_MEMORY,
    REJECT_USERS_UNKNOWN,
    /* authentication, from here to the end */
    REJECT_UNSIGNED,
    REJECT_INCOMPLETE_SIGNATURE,
    REJECT_INVALID_SIGNATURE,
    REJECT_UNKNOWN_KEY,
    REJECT_NO_SECRET,
    REJECT_STRANGER,
    REJECT_HOST,
    REJECTION_COUNT,
};

struct reply_options {
    uint64_t request_id[2];
    uint64_t time_s;
    bool closes;                 /* the connection ends after this reply */
    bool omits_body;             /* the request's method was HEAD */
    bool is_plain_text;          /* instead of JSON */
    struct view allowed_origin;  /* CORS: the web page that may read the reply, or empty */
    struct view allowed_headers; /* CORS: those that a preflight request has asked for */
    bool is_preflight;
};

void http_reply_write(struct buffer *output, const struct reply_options *options, int status, struct view body);
/* An empty message stands for the usual one. */
void http_reply_write_rejection(struct buffer *output, const struct reply_options *options, enum rejection rejection,
                                struct view message);

#endif
