/* Answers of HTTP/1.1. Each forbids what a page of ours never needs: scripts, styles and connections of others, to be
 * shown in somebody's frame, to be kept, to be taken for something else than it is. */
#ifndef GRAMME_HTTP_RESPONSE_H
#define GRAMME_HTTP_RESPONSE_H

#include "base/buffer.h"

#define HTTP_TYPE_TEXT "text/plain; charset=utf-8"

struct http_response {
    uint16_t status;
    const char *type;
    struct view body;
    const char *date; /* the value of the Date field (RFC 9110, 5.6.7); NULL: no such field */
    bool is_head;     /* the body is left out, but not its size */
    bool stays;
};

/* Appends it. 401 asks for a name and a password, 405 says what is allowed. */
void http_response_write(struct buffer *output, const struct http_response *response);

#endif
