/* The cryptography that signatures need. A pure layer may not call OpenSSL, so the server supplies these functions. */
#ifndef GRAMME_DYNAMODB_TRANSPORT_CRYPTOGRAPHY_H
#define GRAMME_DYNAMODB_TRANSPORT_CRYPTOGRAPHY_H

#include "base/view.h"

enum { SHA256_BYTES = 32 };

struct sha256;

struct cryptography {
    struct sha256 *(*sha256_new)(void);
    void (*sha256_add)(struct sha256 *state, struct view bytes);
    /* The state then starts a new hash. */
    void (*sha256_finish)(struct sha256 *state, uint8_t ret_hash[SHA256_BYTES]);
    void (*sha256_free)(struct sha256 *state);
    /* HMAC-SHA256. The result may overwrite the key. */
    void (*hmac)(struct view key, struct view bytes, uint8_t ret_code[SHA256_BYTES]);
    /* Compares in constant time. */
    bool (*equal)(const uint8_t a[SHA256_BYTES], const uint8_t b[SHA256_BYTES]);
};

#endif
