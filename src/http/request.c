#include "http/request.h"

#include "base/text/ascii.h"

enum { BAD_REQUEST = 400, TOO_LARGE = 413, HEAD_TOO_LARGE = 431, WRONG_VERSION = 505 };

/* The next line without its end, of bytes that have one: LF, or CR LF. */
static struct view take_line(struct view *rest) {
    struct view line = view_take_until(rest, '\n');
    bool has_return = line.size > 0 && line.data[line.size - 1] == '\r';
    return view_slice(line, 0, line.size - (has_return ? 1 : 0));
}

/* Empty lines before the request line are ignored (RFC 9112, 2.2). They count toward the size limit. */
static size_t leading_empty_lines_size(struct view bytes) {
    size_t size = 0;
    for (;;) {
        size_t end = size + (size < bytes.size && bytes.data[size] == '\r' ? 1 : 0);
        if (end == bytes.size || bytes.data[end] != '\n') {
            return size;
        }
        size = end + 1;
    }
}

/* The size of the head with its empty line; 0: it is not there yet. */
static size_t head_size(struct view bytes, size_t start) {
    for (size_t at = start; at + 1 < bytes.size; at++) {
        bool ends_line = bytes.data[at] == '\n';
        if (ends_line && bytes.data[at + 1] == '\n') {
            return at + 2;
        }
        if (ends_line && at + 2 < bytes.size && bytes.data[at + 1] == '\r' && bytes.data[at + 2] == '\n') {
            return at + 3;
        }
    }
    return 0;
}

/* Reads a target in origin form, "/path?query", or absolute form, "http://host/path?query" (RFC 9112, 3.2). Only the
 * absolute form sets `ret_host`. False when the target has neither form. */
static bool read_target(struct view target, struct view *ret_host, struct view *ret_path) {
    target = view_slice(target, 0, view_find(target, '?'));
    size_t slash = view_find(target, '/');
    struct view scheme = view_slice(target, 0, slash);
    struct view rest = view_slice(target, slash, target.size - slash);
    *ret_path = target;
    if (slash == 0) {
        return target.size > 0;
    }
    bool is_http = view_equal_ignoring_case(scheme, VIEW("http:")) || view_equal_ignoring_case(scheme, VIEW("https:"));
    if (!is_http || !view_starts_with(rest, VIEW("//"))) {
        return false;
    }
    struct view after_slashes = view_slice(rest, 2, rest.size - 2);
    struct view host = view_slice(after_slashes, 0, view_find(after_slashes, '/'));
    bool has_path = host.size < after_slashes.size;
    *ret_host = host;
    *ret_path =
        has_path ? view_slice(after_slashes, host.size, after_slashes.size - host.size) : view_slice(rest, 0, 1);
    /* A user name before the host can disguise the host (RFC 9110, 4.2.4). */
    return host.size > 0 && view_find(host, '@') == host.size;
}

/* 0, or why not. */
static uint16_t read_first_line(struct view line, struct http_request *request, struct view *ret_target_host) {
    struct view method = view_take_until(&line, ' ');
    struct view target = view_take_until(&line, ' ');
    bool is_old = view_equal(line, VIEW("HTTP/1.0"));
    if (!view_starts_with(line, VIEW("HTTP/")) || method.size == 0 || target.size == 0) {
        return BAD_REQUEST;
    }
    if (!is_old && !view_equal(line, VIEW("HTTP/1.1"))) {
        return WRONG_VERSION;
    }
    request->method = view_equal(method, VIEW("GET"))    ? HTTP_GET
                      : view_equal(method, VIEW("HEAD")) ? HTTP_HEAD
                                                         : HTTP_OTHER_METHOD;
    request->stays = !is_old;
    return read_target(target, ret_target_host, &request->path) || request->method == HTTP_OTHER_METHOD ? 0
                                                                                                        : BAD_REQUEST;
}

/* Said once at most: who says it twice may mean either. */
static uint16_t keep_once(struct view *to, struct view value) {
    bool is_first = to->size == 0;
    *to = value;
    return is_first && value.size > 0 ? 0 : BAD_REQUEST;
}

/* Whether a comma-separated list contains the token (RFC 9110, 5.6.1). */
static bool has_token(struct view list, struct view token) {
    while (list.size > 0) {
        if (view_equal_ignoring_case(view_trimmed(view_take_until(&list, ',')), token)) {
            return true;
        }
    }
    return false;
}

static uint16_t read_field(struct view line, struct http_request *request) {
    size_t colon = view_find(line, ':');
    struct view name = view_slice(line, 0, colon);
    if (colon == line.size || colon == 0 || view_find(name, ' ') < name.size || view_find(name, '\t') < name.size) {
        return BAD_REQUEST;
    }
    struct view value = view_trimmed(view_slice(line, colon + 1, line.size - colon - 1));
    if (view_equal_ignoring_case(name, VIEW("host"))) {
        return keep_once(&request->host, value);
    }
    if (view_equal_ignoring_case(name, VIEW("authorization"))) {
        return keep_once(&request->authorization, value);
    }
    if (view_equal_ignoring_case(name, VIEW("connection")) && has_token(value, VIEW("close"))) {
        request->stays = false;
    }
    bool has_length = view_equal_ignoring_case(name, VIEW("content-length")) && !view_equal(value, VIEW("0"));
    return has_length || view_equal_ignoring_case(name, VIEW("transfer-encoding")) ? TOO_LARGE : 0;
}

static uint16_t read_head(struct view head, struct http_request *request) {
    struct view line = take_line(&head);
    struct view target_host = {0};
    uint16_t problem = ascii_has_control(line) ? BAD_REQUEST : read_first_line(line, request, &target_host);
    bool needs_host = request->stays;
    while (problem == 0 && (line = take_line(&head)).size > 0) {
        problem = ascii_has_control(line) ? BAD_REQUEST : read_field(line, request);
    }
    if (problem == 0 && needs_host && request->host.size == 0) {
        return BAD_REQUEST;
    }
    /* The host in an absolute target overrides the Host field (RFC 9112, 3.2.2). */
    request->host = target_host.size > 0 ? target_host : request->host;
    return problem;
}

enum http_reading http_request_read(struct view bytes, struct http_request *ret_request, size_t *ret_size,
                                    uint16_t *ret_status) {
    bytes = view_slice(bytes, 0, bytes.size < HTTP_REQUEST_BYTES_MOST ? bytes.size : HTTP_REQUEST_BYTES_MOST);
    size_t start = leading_empty_lines_size(bytes);
    size_t size = head_size(bytes, start);
    *ret_request = (struct http_request){.method = HTTP_OTHER_METHOD};
    if (size == 0) {
        *ret_status = HEAD_TOO_LARGE;
        return bytes.size < HTTP_REQUEST_BYTES_MOST ? HTTP_MORE : HTTP_REFUSED;
    }
    *ret_size = size;
    *ret_status = read_head(view_slice(bytes, start, size - start), ret_request);
    return *ret_status == 0 ? HTTP_REQUEST : HTTP_REFUSED;
}
