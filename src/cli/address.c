#include "cli/address.h"

#include "base/text/utf8.h"
#include "server/config/config.h"

#include <stdio.h>

struct address address_default(void) {
    return (struct address){.host = "127.0.0.1", .port = 7001, .text = "127.0.0.1:7001"};
}

/* Removes the spaces and quotes that come with an address that was pasted, or passed through a file of variables. */
static struct view unwrap(struct view text) {
    const struct view no_break_space = VIEW("\xc2\xa0");
    while (blank_size(text) > 0) {
        text = view_from(text, blank_size(text));
    }
    text = view_trimmed(text);
    text.size -= view_ends_with(text, no_break_space) ? no_break_space.size : 0;
    const bool is_quoted =
        text.size >= 2 && (text.data[0] == '"' || text.data[0] == '\'') && text.data[text.size - 1] == text.data[0];
    return is_quoted ? view_slice(text, 1, text.size - 2) : text;
}

/* What stands in a URL before the path, if it is one of a Redis client; a user or a password would not be used. */
static struct view strip(struct view text) {
    static const struct view scheme = {(const uint8_t *)"redis://", 8};
    text = unwrap(text);
    if (text.size <= scheme.size || !view_equal_ignoring_case(view_slice(text, 0, scheme.size), scheme)) {
        return text;
    }
    text = view_slice(text, scheme.size, text.size - scheme.size);
    return view_slice(text, 0, view_find(text, '/'));
}

bool address_of_socket(const char *path, struct address *ret_address) {
    if (path[0] == '\0' || strlen(path) >= CONFIG_SOCKET_PATH_SIZE) {
        return false;
    }
    const char *before = path[0] == '/' || path[0] == '.' ? "" : "./";
    const char *quote = strpbrk(path, " $&;()<>|*?[]#~`!{}") == NULL ? "" : "'";
    *ret_address = (struct address){.port = 0};
    snprintf(ret_address->host, sizeof(ret_address->host), "%s", path);
    snprintf(ret_address->text, sizeof(ret_address->text), "%s%s%s%s", quote, before, path, quote);
    return true;
}

bool address_parse(const char *typed, struct address *ret_address) {
    char text[ADDRESS_TEXT_SIZE];
    struct view stripped = strip(view_of_string(typed));
    if (stripped.size == 0 || stripped.size >= sizeof(text) || view_find(stripped, '@') < stripped.size) {
        return false;
    }
    (void)snprintf(text, sizeof(text), "%.*s", (int)stripped.size, (const char *)stripped.data);
    if (text[0] == '/' || strncmp(text, "./", 2) == 0) {
        return address_of_socket(text, ret_address);
    }
    const char *colon = strrchr(text, ':');
    uint64_t port = 0;
    if (colon == NULL || !view_to_uint64(view_of_string(colon + 1), &port) || port == 0 || port > UINT16_MAX) {
        return false;
    }
    struct view host = view_of(text, (size_t)(colon - text));
    if (host.size > 2 && text[0] == '[' && colon[-1] == ']') {
        host = view_slice(host, 1, host.size - 2);
    }
    if (host.size == 0 || host.size >= ADDRESS_HOST_SIZE) {
        return false;
    }
    *ret_address = (struct address){.port = (uint16_t)port};
    memcpy(ret_address->host, host.data, host.size);
    snprintf(ret_address->text, sizeof(ret_address->text), "%s", text);
    return true;
}
