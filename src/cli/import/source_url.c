#include "cli/import/source_url.h"

#include "cli/remote/reply.h"
#include "base/text/ascii.h"

#include <stdio.h>

static bool percent_decode(struct view text, char ret_text[LOGIN_PASSWORD_SIZE]) {
    size_t size = 0;
    for (size_t i = 0; i < text.size; i++) {
        char byte = (char)text.data[i];
        if (byte == '%' && i + 2 < text.size && hex_decode(view_slice(text, i + 1, 2), &byte, 1)) {
            i += 2;
        }
        if (byte == '\0' || size + 1 == LOGIN_PASSWORD_SIZE) {
            return false;
        }
        ret_text[size++] = byte;
    }
    ret_text[size] = '\0';
    return true;
}

const char *source_url_parse(const char *text, struct source_url *ret_url) {
    struct view rest = view_of_string(text);
    struct view scheme = view_take_until(&rest, ':');
    char address[ADDRESS_TEXT_SIZE];
    *ret_url = (struct source_url){.uses_tls = text_is_among(scheme, "rediss valkeys")};
    if ((!ret_url->uses_tls && !text_is_among(scheme, "redis valkey")) || !view_starts_with(rest, VIEW("//"))) {
        return "the URL must start with redis:// or rediss://";
    }
    const char *start = text + scheme.size + strlen("://");
    const char *at = strrchr(start, '@');
    /* Without a colon it is a password, as for redis-cli. */
    struct view password = view_of(start, at == NULL ? 0 : (size_t)(at - start));
    struct view user = text_contains(password, ":") ? view_take_until(&password, ':') : VIEW("");
    if (!percent_decode(user, ret_url->user) || !percent_decode(password, ret_url->password)) {
        return "the user or password in the URL is too long, or has a zero byte";
    }
    rest = view_of_string(at == NULL ? start : at + 1);
    struct view host = view_take_until(&rest, '/');
    if (text_contains(host, "?") || (rest.size > 0 && !view_equal(rest, VIEW("0")))) {
        return "the URL must end after the port; choose a database with --database";
    }
    bool has_port = text_contains(host, ":") && host.data[host.size - 1] != ']';
    int size =
        snprintf(address, sizeof(address), "%.*s%s", (int)host.size, (const char *)host.data, has_port ? "" : ":6379");
    bool is_valid = (size_t)size < sizeof(address) && address_parse(address, &ret_url->address);
    return is_valid ? NULL : "the URL has no valid host and port";
}

void source_url_mask(char *text) {
    char *start = strstr(text, "://");
    char *at = start == NULL ? NULL : strrchr(start, '@');
    char *query = start == NULL ? NULL : strchr(start, '?');
    if (query != NULL) {
        memset(query + 1, '*', strlen(query + 1));
    }
    if (at != NULL) {
        start += strlen("://");
        memset(start, '*', (size_t)(at - start));
    }
}
