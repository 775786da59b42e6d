#include "dynamodb/transport/sigv4.h"

#include "base/text/ascii.h"
#include "base/text/time_text.h"
#include "users/password.h"

#define ALGORITHM "AWS4-HMAC-SHA256"

enum { QUERY_PARAMETERS_MAX = 32 };

/* ---- reading ---- */

static bool complain(struct buffer *problem, struct view sentence) {
    if (buffer_size(problem) > 0) {
        buffer_append_byte(problem, ' ');
    }
    buffer_append_view(problem, sentence);
    return false;
}

/* Parameters are separated by commas, blanks or both. */
static void read_parameters(struct view rest, struct sigv4 *signed_as) {
    while (rest.size > 0) {
        struct view words = view_take_until(&rest, ',');
        while (words.size > 0) {
            struct view value = view_take_until(&words, ' ');
            const struct view name = view_take_until(&value, '=');
            if (view_equal(name, VIEW("Credential"))) {
                signed_as->credential = value;
            } else if (view_equal(name, VIEW("SignedHeaders"))) {
                signed_as->signed_headers = value;
            } else if (view_equal(name, VIEW("Signature"))) {
                signed_as->signature = value;
            }
        }
    }
}

static bool is_complete(const struct sigv4 *signed_as, struct buffer *problem) {
    bool has_all = true;
    if (signed_as->credential.size == 0) {
        has_all = complain(problem, VIEW("Authorization header requires 'Credential' parameter."));
    }
    if (signed_as->signature.size == 0) {
        has_all = complain(problem, VIEW("Authorization header requires 'Signature' parameter."));
    }
    if (signed_as->signed_headers.size == 0) {
        has_all = complain(problem, VIEW("Authorization header requires 'SignedHeaders' parameter."));
    }
    if (signed_as->date.size == 0) {
        has_all = complain(
            problem, VIEW("Authorization header requires existence of either a 'X-Amz-Date' or a 'Date' header."));
    }
    return has_all;
}

/* The region becomes a part of ARNs, whose parts are separated by colons. */
static bool is_region(struct view name) {
    return ascii_is_graphic(name) && view_find(name, ':') == name.size && name.size <= SIGV4_REGION_BYTES_MAX;
}

static bool read_credential(struct sigv4 *signed_as, struct buffer *problem) {
    struct view rest = signed_as->credential;
    signed_as->key_id = view_take_until(&rest, '/');
    signed_as->scope = rest;
    signed_as->day = view_take_until(&rest, '/');
    signed_as->region = view_take_until(&rest, '/');
    signed_as->service = view_take_until(&rest, '/');
    signed_as->terminator = rest;
    if (rest.size == 0 || view_find(rest, '/') < rest.size) {
        return complain(problem,
                        VIEW("Credential must have exactly 5 slash-delimited elements, e.g. keyid/date/region/service/"
                             "term."));
    }
    if (signed_as->credential.size > SIGV4_CREDENTIAL_BYTES_MAX) {
        return complain(problem, VIEW("Credential must be at most 512 bytes long."));
    }
    return is_region(signed_as->region) || complain(problem, VIEW("Credential should be scoped to a valid region."));
}

bool sigv4_read(const struct request_head *head, struct sigv4 *ret_signed, struct buffer *ret_problem) {
    struct view rest = head_value(head, VIEW("authorization"));
    *ret_signed = (struct sigv4){.date = head_value(head, VIEW("x-amz-date"))};
    if (ret_signed->date.size == 0) {
        ret_signed->date = head_value(head, VIEW("date"));
    }
    if (!view_equal(view_take_until(&rest, ' '), VIEW(ALGORITHM))) {
        return complain(ret_problem, VIEW("Unsupported AWS 'algorithm'. Sign the request with " ALGORITHM "."));
    }
    read_parameters(rest, ret_signed);
    if (!is_complete(ret_signed, ret_problem) || !read_credential(ret_signed, ret_problem)) {
        return false;
    }
    rest = ret_signed->date;
    return (time_text_take(&rest, SIGV4_TIME_FORMAT, &ret_signed->time_s) && rest.size == 0 &&
            ret_signed->time_s >= 0) ||
           complain(ret_problem, VIEW("Date must be in ISO-8601 'basic format', such as 20150830T123600Z."));
}

bool sigv4_covers(const struct sigv4 *signed_as, struct view header_name) {
    for (struct view rest = signed_as->signed_headers; rest.size > 0;) {
        if (view_equal(view_take_until(&rest, ';'), header_name)) {
            return true;
        }
    }
    return false;
}

/* ---- keys ---- */

void sigv4_write_secret_key(const struct cryptography *cryptography, const struct secret *secret, struct view id,
                            struct buffer *text) {
    uint8_t code[SHA256_BYTES];
    cryptography->hmac(view_of(secret->bytes, sizeof(secret->bytes)), id, code);
    hexadecimal_write(code, sizeof(code), text);
}

void sigv4_derive_key(const struct cryptography *cryptography, struct view secret_key, const struct sigv4 *signed_as,
                      uint8_t ret_key[SHA256_BYTES]) {
    struct buffer first = {0};
    buffer_append_view(&first, VIEW("AWS4"));
    buffer_append_view(&first, secret_key);
    cryptography->hmac(buffer_view(&first), signed_as->day, ret_key);
    cryptography->hmac(view_of(ret_key, SHA256_BYTES), signed_as->region, ret_key);
    cryptography->hmac(view_of(ret_key, SHA256_BYTES), signed_as->service, ret_key);
    cryptography->hmac(view_of(ret_key, SHA256_BYTES), signed_as->terminator, ret_key);
    buffer_release(&first);
}

/* ---- the canonical request ---- */

static void write_line(struct buffer *text, struct view line) {
    buffer_append_view(text, line);
    buffer_append_byte(text, '\n');
}

/* Removes empty segments, "." and "..", and keeps a final slash. */
static void normalize_path(struct view path, struct buffer *normal) {
    for (struct view rest = path; rest.size > 0;) {
        const struct view segment = view_take_until(&rest, '/');
        if (view_equal(segment, VIEW(".."))) {
            size_t size = buffer_size(normal);
            while (size > 0 && buffer_view(normal).data[size - 1] != '/') {
                size--;
            }
            buffer_truncate(normal, size > 0 ? size - 1 : 0);
        } else if (segment.size > 0 && !view_equal(segment, VIEW("."))) {
            buffer_append_byte(normal, '/');
            buffer_append_view(normal, segment);
        }
    }
    if (buffer_size(normal) == 0 || path.data[path.size - 1] == '/') {
        buffer_append_byte(normal, '/');
    }
}

/* Every service but S3 encodes the path a second time. */
static void write_path(struct buffer *text, struct view path) {
    static const char digits[] = "0123456789ABCDEF";
    const struct view marks = VIEW("-_.~/");
    for (size_t i = 0; i < path.size; i++) {
        const uint8_t byte = path.data[i];
        const bool is_letter = (byte | 0x20) >= 'a' && (byte | 0x20) <= 'z';
        if (is_letter || (byte >= '0' && byte <= '9') || view_find(marks, byte) < marks.size) {
            buffer_append_byte(text, byte);
        } else {
            const char escape[] = {'%', digits[byte >> 4], digits[byte & 15]};
            buffer_append(text, escape, sizeof(escape));
        }
    }
    buffer_append_byte(text, '\n');
}

static bool comes_before(struct head_field a, struct head_field b) {
    const int order = view_compare(a.name, b.name);
    return order != 0 ? order < 0 : view_compare(a.value, b.value) < 0;
}

/* Sorts the parameters, and keeps the client's encoding of them. No operation of the API has any. */
static bool write_query(struct buffer *text, struct view query) {
    struct head_field sorted[QUERY_PARAMETERS_MAX];
    size_t count = 0;
    for (; query.size > 0 && count < QUERY_PARAMETERS_MAX; count++) {
        struct head_field parameter = {.value = view_take_until(&query, '&')};
        parameter.name = view_take_until(&parameter.value, '=');
        size_t at = count;
        for (; at > 0 && comes_before(parameter, sorted[at - 1]); at--) {
            sorted[at] = sorted[at - 1];
        }
        sorted[at] = parameter;
    }
    for (size_t i = 0; i < count; i++) {
        buffer_append_view(text, i > 0 ? VIEW("&") : VIEW(""));
        buffer_append_view(text, sorted[i].name);
        buffer_append_byte(text, '=');
        buffer_append_view(text, sorted[i].value);
    }
    buffer_append_byte(text, '\n');
    return query.size == 0;
}

/* Each run of blanks becomes one space. */
static void write_value(struct buffer *text, struct view value) {
    bool follows_blank = false;
    for (size_t i = 0; i < value.size; i++) {
        const bool is_blank = value.data[i] == ' ' || value.data[i] == '\t';
        if (!is_blank || !follows_blank) {
            buffer_append_byte(text, is_blank ? ' ' : value.data[i]);
        }
        follows_blank = is_blank;
    }
}

/* Returns false if the request has no such header. */
static bool write_header(struct buffer *text, const struct request_head *head, struct view name) {
    uint8_t separator = ':';
    buffer_append_view(text, name);
    for (size_t i = 0; i < head_field_count(head); i++) {
        const struct head_field field = head_field(head, i);
        if (view_equal(field.name, name)) {
            buffer_append_byte(text, separator);
            write_value(text, field.value);
            separator = ',';
        }
    }
    buffer_append_byte(text, '\n');
    return separator == ',';
}

/* The names must be sorted and distinct, which also keeps the text shorter than the request's head. */
static bool write_headers(struct buffer *text, const struct request_head *head, struct view names) {
    for (struct view before = {0}; names.size > 0;) {
        const struct view name = view_take_until(&names, ';');
        if (view_compare(before, name) >= 0 || !write_header(text, head, name)) {
            return false;
        }
        before = name;
    }
    buffer_append_byte(text, '\n');
    return true;
}

static bool write_canonical_request(const struct sigv4_check *check, struct request_target target,
                                    const uint8_t body_hash[SHA256_BYTES]) {
    struct buffer *text = check->scratch;
    write_line(text, check->head->method);
    write_path(text, target.path);
    if (!write_query(text, target.query) || !write_headers(text, check->head, check->signed_as->signed_headers)) {
        return false;
    }
    write_line(text, check->signed_as->signed_headers);
    hexadecimal_write(body_hash, SHA256_BYTES, text);
    return true;
}

static bool matches_target(const struct cryptography *cryptography, const struct sigv4_check *check,
                           struct request_target target, const uint8_t body_hash[SHA256_BYTES]) {
    struct buffer *text = check->scratch;
    uint8_t hash[SHA256_BYTES];
    uint8_t given[SHA256_BYTES];
    uint8_t expected[SHA256_BYTES];
    buffer_clear(text);
    if (!hexadecimal_read(check->signed_as->signature, given, sizeof(given)) ||
        !write_canonical_request(check, target, body_hash)) {
        return false;
    }
    cryptography->sha256_add(check->hash, buffer_view(text));
    cryptography->sha256_finish(check->hash, hash);

    buffer_clear(text);
    write_line(text, VIEW(ALGORITHM));
    write_line(text, check->signed_as->date);
    write_line(text, check->signed_as->scope);
    hexadecimal_write(hash, sizeof(hash), text);
    cryptography->hmac(view_of(check->key, SHA256_BYTES), buffer_view(text), expected);
    return cryptography->equal(given, expected);
}

/* The specification signs the normalized path, but some signers take the path as it is. No operation depends on it. */
bool sigv4_matches(const struct cryptography *cryptography, const struct sigv4_check *check) {
    struct request_target target = head_target(check->head);
    uint8_t body_hash[SHA256_BYTES];
    cryptography->sha256_finish(check->hash, body_hash);
    if (matches_target(cryptography, check, target, body_hash)) {
        return true;
    }
    struct buffer normal = {0};
    normalize_path(target.path, &normal);
    target.path = buffer_view(&normal);
    const bool matches = matches_target(cryptography, check, target, body_hash);
    buffer_release(&normal);
    return matches;
}
