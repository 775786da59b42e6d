/* SHA-256 and scrypt for passwords, and SHA-256 and HMAC for the signatures of DynamoDB clients. */
#ifndef GRAMME_SERVER_SECURITY_HASHING_H
#define GRAMME_SERVER_SECURITY_HASHING_H

#include "dynamodb/transport/cryptography.h"
#include "users/password.h"

/* `cluster`: its id; borrowed. */
struct password_means hashing_means(struct view cluster);

extern const struct cryptography hashing_cryptography;

#endif
