/* AWS Signature Version 4, with the signature in the Authorization header. */
#ifndef GRAMME_DYNAMODB_TRANSPORT_SIGV4_H
#define GRAMME_DYNAMODB_TRANSPORT_SIGV4_H

#include "base/hashing/hash.h"
#include "dynamodb/transport/cryptography.h"
#include "dynamodb/transport/head.h"

#define SIGV4_TIME_FORMAT "%Y%m%dT%H%M%SZ"

enum { SIGV4_CREDENTIAL_BYTES_MAX = 512, SIGV4_REGION_BYTES_MAX = 64 };

/* The views point into the request's head. */
struct sigv4 {
    struct view credential; /* KEY-ID/DAY/REGION/SERVICE/aws4_request */
    struct view key_id;
    struct view scope; /* the credential without the key's id */
    struct view day;
    struct view region;
    struct view service;
    struct view terminator;
    struct view signed_headers;
    struct view signature;
    struct view date;
    int64_t time_s; /* of that date */
};

/* Reads the Authorization and date headers. Returns false, and appends DynamoDB's message, if they are incomplete. */
bool sigv4_read(const struct request_head *head, struct sigv4 *ret_signed, struct buffer *ret_problem);
bool sigv4_covers(const struct sigv4 *signed_as, struct view header_name);

/* Appends the secret of an access key: HMAC(dynamodb-secret, id), in hexadecimal. */
void sigv4_write_secret_key(const struct cryptography *cryptography, const struct secret *secret, struct view id,
                            struct buffer *text);
/* The key for all requests with this credential. */
void sigv4_derive_key(const struct cryptography *cryptography, struct view secret_key, const struct sigv4 *signed_as,
                      uint8_t ret_key[SHA256_BYTES]);

struct sigv4_check {
    const struct request_head *head;
    const struct sigv4 *signed_as;
    const uint8_t *key;     /* from sigv4_derive_key() */
    struct sha256 *hash;    /* has been given the body, and is finished by the check */
    struct buffer *scratch; /* is overwritten */
};

bool sigv4_matches(const struct cryptography *cryptography, const struct sigv4_check *check);

#endif
