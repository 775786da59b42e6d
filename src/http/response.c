#include "http/response.h"

#include "base/text/decimal.h"

static const struct {
    uint16_t status;
    const char *reason;
    const char *more; /* fields */
} statuses[] = {
    {200, "OK", ""},
    {400, "Bad Request", ""},
    {401, "Unauthorized", "WWW-Authenticate: Basic realm=\"Gramme\", charset=\"UTF-8\"\r\n"},
    {403, "Forbidden", ""},
    {404, "Not Found", ""},
    {405, "Method Not Allowed", "Allow: GET, HEAD\r\n"},
    {408, "Request Timeout", ""},
    {413, "Content Too Large", ""},
    {421, "Misdirected Request", ""},
    {431, "Request Header Fields Too Large", ""},
    {503, "Service Unavailable", ""},
    {505, "HTTP Version Not Supported", ""},
};

enum { STATUS_COUNT = sizeof(statuses) / sizeof(statuses[0]) };

void http_response_write(struct buffer *output, const struct http_response *response) {
    size_t at = 0;
    while (at < STATUS_COUNT && statuses[at].status != response->status) {
        at++;
    }
    ENSURE(at < STATUS_COUNT);
    buffer_append_string(output, "HTTP/1.1 ");
    text_append_number(output, response->status);
    buffer_append_string(output, " ");
    buffer_append_string(output, statuses[at].reason);
    buffer_append_string(output, "\r\nContent-Type: ");
    buffer_append_string(output, response->type);
    buffer_append_string(output, "\r\nContent-Length: ");
    text_append_number(output, response->body.size);
    buffer_append_string(output, "\r\n");
    buffer_append_string(output, statuses[at].more);
    if (response->date != NULL) {
        buffer_append_string(output, "Date: ");
        buffer_append_string(output, response->date);
        buffer_append_string(output, "\r\n");
    }
    buffer_append_string(output, "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
                                 "connect-src 'self'; frame-ancestors 'none'\r\n"
                                 "Cross-Origin-Resource-Policy: same-origin\r\n"
                                 "X-Content-Type-Options: nosniff\r\n"
                                 "Referrer-Policy: no-referrer\r\n"
                                 "Cache-Control: no-store\r\n");
    buffer_append_string(output, response->stays ? "Connection: keep-alive\r\n\r\n" : "Connection: close\r\n\r\n");
    if (!response->is_head) {
        buffer_append_view(output, response->body);
    }
}
