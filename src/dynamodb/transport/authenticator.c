#include "dynamodb/transport/authenticator.h"

#include "base/text/time_text.h"
#include "users/access_key.h"

void authenticator_set_users(struct authenticator *authenticator, struct view table) {
    buffer_set(&authenticator->users, table);
    authenticator->users_changes++;
    for (size_t i = 0; i < CACHED_CREDENTIALS; i++) {
        buffer_clear(&authenticator->cache[i].credential);
    }
}

void authenticator_release(struct authenticator *authenticator) {
    buffer_release(&authenticator->users);
    for (size_t i = 0; i < CACHED_CREDENTIALS; i++) {
        buffer_release(&authenticator->cache[i].credential);
        buffer_release(&authenticator->cache[i].user_name);
    }
}

void identity_release(struct identity *identity, const struct authenticator *authenticator) {
    if (identity->hash != NULL) {
        authenticator->cryptography->sha256_free(identity->hash);
    }
    buffer_release(&identity->user_name);
    user_release(&identity->user);
}

/* ---- keys and users ---- */

static const struct cached_credential *look_up(struct authenticator *authenticator, const struct sigv4 *signed_as) {
    struct cached_credential *cached = &authenticator->cache[hash64(signed_as->credential, 0) % CACHED_CREDENTIALS];
    struct user_line owner;
    if (view_equal(buffer_view(&cached->credential), signed_as->credential)) {
        return cached;
    }
    buffer_set(&cached->credential, signed_as->credential);
    buffer_clear(&cached->user_name);
    if (!access_key_id_is_valid(signed_as->key_id) ||
        !access_key_find(buffer_view(&authenticator->users), signed_as->key_id, &owner)) {
        return cached;
    }
    buffer_append_view(&cached->user_name, owner.name);
    if (authenticator->cryptography != NULL) {
        struct buffer secret_key = {0};
        sigv4_write_secret_key(authenticator->cryptography, &authenticator->secret, signed_as->key_id, &secret_key);
        sigv4_derive_key(authenticator->cryptography, buffer_view(&secret_key), signed_as, cached->signing_key);
        buffer_release(&secret_key);
    }
    return cached;
}

static void read_user(const struct authenticator *authenticator, struct identity *identity, struct view name) {
    struct user_line line;
    if (identity->users_changes == authenticator->users_changes &&
        view_equal(buffer_view(&identity->user_name), name)) {
        return;
    }
    identity->users_changes = authenticator->users_changes;
    buffer_set(&identity->user_name, name);
    user_release(&identity->user);
    user_init(&identity->user);
    if (users_find(buffer_view(&authenticator->users), name, &line)) {
        (void)user_read(&identity->user, line.rules);
    }
}

static enum rejection identify(struct authenticator *authenticator, struct identity *identity) {
    if (authenticator->lacks_users) {
        return REJECT_USERS_UNKNOWN;
    }
    const struct cached_credential *cached = look_up(authenticator, &identity->signed_as);
    identity->has_key = buffer_size(&cached->user_name) > 0;
    memcpy(identity->signing_key, cached->signing_key, SHA256_BYTES);
    read_user(authenticator, identity, identity->has_key ? buffer_view(&cached->user_name) : VIEW("default"));
    const bool may_act_as_default =
        identity->user.needs_no_password && !access_key_id_looks_issued(identity->signed_as.key_id);
    if (!identity->user.is_on || (!identity->has_key && !may_act_as_default)) {
        return REJECT_UNKNOWN_KEY;
    }
    return identity->has_key && authenticator->cryptography == NULL ? REJECT_NO_SECRET : REJECT_NOTHING;
}

/* ---- the credential's scope and date ---- */

static const char *scope_problem(const struct sigv4 *signed_as, const struct request_head *head) {
    if (!view_equal(signed_as->service, VIEW("dynamodb"))) {
        return "Credential should be scoped to correct service: 'dynamodb'.";
    }
    if (!view_equal(signed_as->terminator, VIEW("aws4_request"))) {
        return "Credential should be scoped with a valid terminator: 'aws4_request'.";
    }
    if (!view_equal(signed_as->day, view_slice(signed_as->date, 0, view_find(signed_as->date, 'T')))) {
        return "Date in Credential scope does not match YYYYMMDD from ISO-8601 version of date from HTTP.";
    }
    if (!sigv4_covers(signed_as, VIEW("host"))) {
        return "'Host' must be a 'SignedHeader' in the AWS Authorization.";
    }
    /* Otherwise a captured GetItem could be sent again as a DeleteItem. */
    if (head_count(head, VIEW("x-amz-target")) > 0 && !sigv4_covers(signed_as, VIEW("x-amz-target"))) {
        return "'X-Amz-Target' must be a 'SignedHeader' in the AWS Authorization.";
    }
    return NULL;
}

/* SDKs recognise these messages. */
static bool is_current(const struct sigv4 *signed_as, int64_t now_s, struct buffer *message) {
    const bool has_expired = signed_as->time_s + CLOCK_SKEW_MAX_S < now_s;
    if (!has_expired && signed_as->time_s <= now_s + CLOCK_SKEW_MAX_S) {
        return true;
    }
    buffer_append_view(message, has_expired ? VIEW("Signature expired: ") : VIEW("Signature not yet current: "));
    buffer_append_view(message, signed_as->date);
    buffer_append_view(message, has_expired ? VIEW(" is now earlier than ") : VIEW(" is still later than "));
    const int64_t limit_s = has_expired ? now_s - CLOCK_SKEW_MAX_S : now_s + CLOCK_SKEW_MAX_S;
    buffer_append_string(message, time_text_as(SIGV4_TIME_FORMAT, limit_s).text);
    buffer_append_view(message, VIEW(" ("));
    buffer_append_string(message, time_text_as(SIGV4_TIME_FORMAT, now_s).text);
    buffer_append_view(message, has_expired ? VIEW(" - 15 min.)") : VIEW(" + 15 min.)"));
    return false;
}

/* ---- the stages of a request ---- */

static void begin_hash(const struct cryptography *cryptography, struct identity *identity) {
    uint8_t unused[SHA256_BYTES];
    if (identity->hash == NULL) {
        identity->hash = cryptography->sha256_new();
    } else if (identity->is_hashing) {
        cryptography->sha256_finish(identity->hash, unused); /* an earlier request was rejected within its body */
    }
    identity->is_hashing = true;
}

enum rejection authenticate_head(struct authenticator *authenticator, struct identity *identity,
                                 const struct request_head *head, uint64_t now_s, struct buffer *ret_message) {
    if (head_value(head, VIEW("authorization")).size == 0) {
        return REJECT_UNSIGNED;
    }
    if (!sigv4_read(head, &identity->signed_as, ret_message)) {
        return REJECT_INCOMPLETE_SIGNATURE;
    }
    const enum rejection rejection = identify(authenticator, identity);
    if (rejection != REJECT_NOTHING || !identity->has_key) {
        return rejection;
    }
    const char *problem = scope_problem(&identity->signed_as, head);
    if (problem != NULL) {
        buffer_append_view(ret_message, view_of_string(problem));
        return REJECT_INVALID_SIGNATURE;
    }
    if (!is_current(&identity->signed_as, (int64_t)now_s, ret_message)) {
        return REJECT_INVALID_SIGNATURE;
    }
    begin_hash(authenticator->cryptography, identity);
    return REJECT_NOTHING;
}

void authenticate_body(const struct authenticator *authenticator, struct identity *identity, struct view piece) {
    if (identity->has_key) {
        authenticator->cryptography->sha256_add(identity->hash, piece);
    }
}

enum rejection authenticate_end(struct authenticator *authenticator, struct identity *identity,
                                const struct request_head *head, struct buffer *scratch) {
    /* A key that was revoked while the body arrived must not work, not even as `default`. */
    const bool had_key = identity->has_key;
    if (identity->users_changes != authenticator->users_changes &&
        (identify(authenticator, identity) != REJECT_NOTHING || identity->has_key != had_key)) {
        return REJECT_UNKNOWN_KEY;
    }
    if (!identity->has_key) {
        return REJECT_NOTHING;
    }
    const struct sigv4_check check = {.head = head,
                                      .signed_as = &identity->signed_as,
                                      .key = identity->signing_key,
                                      .hash = identity->hash,
                                      .scratch = scratch};
    identity->is_hashing = false;
    return sigv4_matches(authenticator->cryptography, &check) ? REJECT_NOTHING : REJECT_INVALID_SIGNATURE;
}
