#include "http/fields.h"

#include "base/text/base64url.h"

struct view http_host_name(struct view host) {
    if (host.size > 0 && host.data[0] == '[') {
        size_t end = view_find(host, ']');
        return view_slice(host, 1, end - 1);
    }
    return view_slice(host, 0, view_find(host, ':'));
}

/* Four numbers: nothing else that ends in a digit is the name of a host. */
static bool is_four_numbers(struct view name) {
    size_t points = 0;
    for (size_t i = 0; i < name.size; i++) {
        bool is_digit = name.data[i] >= '0' && name.data[i] <= '9';
        if (!is_digit && name.data[i] != '.') {
            return false;
        }
        points += is_digit ? 0 : 1;
    }
    return points == 3;
}

bool http_host_is_plain(struct view host) {
    struct view name = http_host_name(host);
    bool is_in_brackets = host.size > 0 && host.data[0] == '['; /* only an address of IPv6 can be */
    return is_in_brackets || is_four_numbers(name) || view_equal_ignoring_case(name, VIEW("localhost"));
}

bool http_read_login(struct view authorization, struct buffer *user, struct buffer *password) {
    static const char scheme[] = "basic ";
    size_t scheme_size = sizeof(scheme) - 1;
    if (authorization.size <= scheme_size ||
        !view_equal_ignoring_case(view_slice(authorization, 0, scheme_size), view_of(scheme, scheme_size))) {
        return false;
    }
    /* A login may have any amount of padding, which base64_decode() would reject. */
    while (authorization.data[authorization.size - 1] == '=') {
        authorization.size--;
    }
    struct arena arena = {0};
    struct view login;
    const bool is_read =
        base64_decode(view_from(authorization, scheme_size), &arena, &login) && view_find(login, ':') < login.size;
    if (is_read) {
        buffer_append_view(user, view_take_until(&login, ':'));
        buffer_append_view(password, login);
    }
    arena_release(&arena);
    return is_read;
}
