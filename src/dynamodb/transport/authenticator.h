/* Finds the user who has signed a request. Each shard has one authenticator, which caches signing keys.
 *
 * Everything but the signature itself is checked when the headers have arrived, so that a client without a key cannot
 * make the node keep a body. While the user `default` needs no password, a dummy key acts as that user, and its
 * signature and date are not checked. An unknown key that looks like one of Gramme's is no dummy: it may have been
 * revoked, or this node may not have heard of it yet. */
#ifndef GRAMME_DYNAMODB_TRANSPORT_AUTHENTICATOR_H
#define GRAMME_DYNAMODB_TRANSPORT_AUTHENTICATOR_H

#include "dynamodb/transport/reply.h"
#include "dynamodb/transport/sigv4.h"
#include "users/user.h"

enum { CLOCK_SKEW_MAX_S = 15 * 60, CACHED_CREDENTIALS = 64 };

struct cached_credential {
    struct buffer credential;
    struct buffer user_name; /* empty: no user has the key */
    uint8_t signing_key[SHA256_BYTES];
};

struct authenticator {
    const struct cryptography *cryptography; /* NULL: the node has no secret, and cannot check signatures */
    struct secret secret;
    struct buffer users; /* users/table.h */
    bool lacks_users;    /* the table may be out of date, so nobody is admitted */
    uint64_t users_changes;
    struct cached_credential cache[CACHED_CREDENTIALS];
};

/* Who sent a connection's present request. It starts zeroed, and is kept between requests, because reading a user's
 * rules costs more than checking them. */
struct identity {
    struct sigv4 signed_as;
    bool has_key; /* false: it acts as `default`, without a check of its signature */
    uint8_t signing_key[SHA256_BYTES];
    struct sha256 *hash; /* of the body so far; NULL until it is needed */
    bool is_hashing;
    struct buffer user_name;
    struct user user;
    uint64_t users_changes; /* when the user was read */
};

void authenticator_set_users(struct authenticator *authenticator, struct view table);
void authenticator_release(struct authenticator *authenticator);
void identity_release(struct identity *identity, const struct authenticator *authenticator);

/* The three stages of a request. The head must not change between them. A rejection may come with a message. */
enum rejection authenticate_head(struct authenticator *authenticator, struct identity *identity,
                                 const struct request_head *head, uint64_t now_s, struct buffer *ret_message);
void authenticate_body(const struct authenticator *authenticator, struct identity *identity, struct view piece);
enum rejection authenticate_end(struct authenticator *authenticator, struct identity *identity,
                                const struct request_head *head, struct buffer *scratch);

#endif
