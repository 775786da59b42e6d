/* HTTP: any bytes are a request, too few, or refused; what is read lies within them, and however they are cut the same
 * is read. */
#include "base/ensure.h"
#include "http/fields.h"
#include "http/json.h"
#include "http/request.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_within(struct view part, struct view whole) {
    ENSURE(part.size == 0 || (part.data >= whole.data && part.data + part.size <= whole.data + whole.size));
}

static void check_fields(const struct http_request *request) {
    struct buffer user = {0};
    struct buffer password = {0};
    check_within(http_host_name(request->host), request->host);
    (void)http_host_is_plain(request->host);
    (void)http_read_login(request->authorization, &user, &password);
    ENSURE(buffer_size(&user) + buffer_size(&password) <= request->authorization.size);
    buffer_release(&user);
    buffer_release(&password);
}

/* Of any text: every byte that would end a string, or the line, is written as something else. */
static void check_json(struct view text) {
    struct buffer output = {0};
    struct json json = {.output = &output};
    json_text(&json, JSON_NO_NAME, text);
    struct view written = buffer_view(&output);
    for (size_t i = 1; i + 1 < written.size; i++) {
        ENSURE(written.data[i] >= ' ' && written.data[i] != '"' && written.data[i] != '<');
    }
    buffer_release(&output);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct view bytes = view_of(data, size);
    struct http_request request;
    size_t request_size = 0;
    uint16_t status = 0;
    enum http_reading reading = http_request_read(bytes, &request, &request_size, &status);
    check_json(bytes);
    if (reading == HTTP_REQUEST) {
        struct http_request again;
        size_t again_size = 0;
        ENSURE(request_size <= size && request_size <= HTTP_REQUEST_BYTES_MOST);
        check_within(request.path, bytes);
        check_within(request.host, bytes);
        check_within(request.authorization, bytes);
        check_fields(&request);
        ENSURE(http_request_read(view_of(data, request_size - 1), &again, &again_size, &status) == HTTP_MORE);
    }
    ENSURE(reading != HTTP_REFUSED || status >= 400);
    return 0;
}
