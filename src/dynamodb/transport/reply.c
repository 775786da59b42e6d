#include "dynamodb/transport/reply.h"

#include "base/text/decimal.h"
#include "base/text/time_text.h"
#include "dynamodb/service.h"

#include <zlib.h>

#define CORAL "com.amazon.coral.service#"

static const struct {
    int status;
    const char *type;
    const char *message;
} rejections[REJECTION_COUNT] = {
    [REJECT_TOO_MANY_CLIENTS] = {503, "com.amazon.coral.availability#ThrottlingException",
                                 "This node has reached max-clients. Retry shortly, or use fewer connections."},
    [REJECT_WITHOUT_TLS] = {400, CORAL "AccessDeniedException", "This port requires TLS. Use an https:// endpoint."},
    [REJECT_MALFORMED] = {400, CORAL "MalformedHttpRequestException", "The request is not valid HTTP/1.1."},
    [REJECT_LARGE_HEAD] = {431, CORAL "MalformedHttpRequestException",
                           "The request's headers exceed the limit of 100 fields or 16 KiB."},
    [REJECT_LARGE_BODY] =
        {413, CORAL "RequestEntityTooLargeException",
         "The request's body exceeds the limit of 24 MiB, or 3/8 of memory-limit. Split it into smaller requests."},
    [REJECT_SLOW] = {408, CORAL "RequestTimeoutException",
                     "The request did not arrive in time; nothing was done. Send it again."},
    [REJECT_METHOD] = {404, CORAL "UnknownOperationException",
                       "This is a DynamoDB endpoint. Send operations with POST, or use GET / as a health check."},
    [REJECT_WEB_ORIGIN] = {403, CORAL "AccessDeniedException",
                           "CORS: this node does not allow requests from that web page. Add the page's origin to the "
                           "setting dynamodb-cors-origins."},
    [REJECT_BAD_GZIP] = {400, CORAL "SerializationException",
                         "The request has Content-Encoding: gzip, but its body is not valid gzip."},
    [REJECT_ENCODING] = {415, CORAL "SerializationException",
                         "This Content-Encoding is not supported. Use gzip, or turn off request compression."},
    [REJECT_NO_MEMORY] = {503, "com.amazon.coral.availability#ThrottlingException",
                          "Other requests and unread replies use too much of memory-limit; nothing was done. Retry "
                          "shortly."},
    [REJECT_USERS_UNKNOWN] = {503, "com.amazon.coral.availability#ServiceUnavailableException",
                              "This node " USERS_UNKNOWN_PROBLEM ". Retry, or use another node."},
    [REJECT_UNSIGNED] = {400, CORAL "MissingAuthenticationTokenException", "Request is missing Authentication Token"},
    [REJECT_INCOMPLETE_SIGNATURE] = {400, CORAL "IncompleteSignatureException",
                                     "The request signature does not conform to AWS standards."},
    [REJECT_INVALID_SIGNATURE] = {400, CORAL "InvalidSignatureException",
                                  "The request signature we calculated does not match the signature you provided. "
                                  "Check your AWS Secret Access Key and signing method. Consult the service "
                                  "documentation for details."},
    [REJECT_UNKNOWN_KEY] = {400, CORAL "UnrecognizedClientException",
                            "The security token included in the request is invalid."},
    [REJECT_NO_SECRET] = {400, CORAL "UnrecognizedClientException",
                          "This node cannot check access keys, because its configuration has no dynamodb-secret."},
    [REJECT_STRANGER] = {400, CORAL "AccessDeniedException",
                         "This node refuses unknown access keys from other machines. Create a key with "
                         "GRAMME.ACCESSKEY CREATE."},
    [REJECT_HOST] = {421, CORAL "AccessDeniedException",
                     "This node does not answer to that host name without an access key. Use its address, or set the "
                     "name with listen-dynamodb."},
};

static const char *reason_of(int status) {
    switch (status) {
    case 200:
        return "OK";
    case 400:
        return "Bad Request";
    case 403:
        return "Forbidden";
    case 404:
        return "Not Found";
    case 408:
        return "Request Timeout";
    case 413:
        return "Request Entity Too Large";
    case 415:
        return "Unsupported Media Type";
    case 421:
        return "Misdirected Request";
    case 431:
        return "Request Header Fields Too Large";
    case 500:
        return "Internal Server Error";
    case 503:
        return "Service Unavailable";
    default:
        return "Error";
    }
}

static void write_number(struct buffer *output, struct view before, uint64_t number) {
    uint8_t digits[DECIMAL_BYTES_MOST];
    buffer_append_view(output, before);
    buffer_append(output, digits, (size_t)(decimal_store(digits, number) - digits));
}

static void write_request_id(struct buffer *output, const uint64_t id[2]) {
    static const char digits[] = "0123456789ABCDEF";
    for (unsigned i = 0; i < 32; i++) {
        buffer_append_byte(output, (uint8_t)digits[id[i / 16] >> (60 - i % 16 * 4) & 15]);
    }
}

static void write_cors_headers(struct buffer *output, const struct reply_options *options) {
    buffer_append_view(output, VIEW("\r\nVary: Origin\r\nAccess-Control-Allow-Origin: "));
    buffer_append_view(output, options->allowed_origin);
    if (options->is_preflight) {
        buffer_append_view(output, VIEW("\r\nAccess-Control-Allow-Methods: POST\r\nAccess-Control-Max-Age: 600"
                                        "\r\nAccess-Control-Allow-Headers: "));
        buffer_append_view(output, options->allowed_headers);
    } else {
        buffer_append_view(output, VIEW("\r\nAccess-Control-Expose-Headers: Date, x-amzn-RequestId, x-amz-crc32"));
    }
}

void http_reply_write(struct buffer *output, const struct reply_options *options, int status, struct view body) {
    write_number(output, VIEW("HTTP/1.1 "), (uint64_t)status);
    buffer_append_byte(output, ' ');
    buffer_append_view(output, view_of_string(reason_of(status)));
    /* SDKs correct their clocks by this header after a signature has expired. */
    buffer_append_view(output, VIEW("\r\nDate: "));
    buffer_append_string(output, time_text_as(TIME_FORMAT_HTTP, (int64_t)options->time_s).text);
    buffer_append_view(output, VIEW("\r\nContent-Type: "));
    buffer_append_view(output, options->is_plain_text ? VIEW("text/plain") : VIEW("application/x-amz-json-1.0"));
    write_number(output, VIEW("\r\nContent-Length: "), body.size);
    buffer_append_view(output, VIEW("\r\nConnection: "));
    buffer_append_view(output, options->closes ? VIEW("close") : VIEW("keep-alive"));
    buffer_append_view(output, VIEW("\r\nx-amzn-RequestId: "));
    write_request_id(output, options->request_id);
    write_number(output, VIEW("\r\nx-amz-crc32: "), crc32_z(0, body.data, body.size));
    if (options->allowed_origin.size > 0) {
        write_cors_headers(output, options);
    }
    buffer_append_view(output, VIEW("\r\n\r\n"));
    if (!options->omits_body) {
        buffer_append_view(output, body);
    }
}

void http_reply_write_rejection(struct buffer *output, const struct reply_options *options, enum rejection rejection,
                                struct view message) {
    struct buffer json = {0};
    service_write_error(&json, view_of_string(rejections[rejection].type),
                        message.size > 0 ? message : view_of_string(rejections[rejection].message));
    http_reply_write(output, options, rejections[rejection].status, buffer_view(&json));
    buffer_release(&json);
}
