/* The keys that sign requests to AWS, and the JSON in which a profile's `credential_process` prints them. */
#ifndef GRAMME_CLI_DYNAMODB_AWS_AWS_KEYS_H
#define GRAMME_CLI_DYNAMODB_AWS_AWS_KEYS_H

#include "base/arena.h"

struct aws_keys {
    const char *id;
    const char *secret;
    const char *token;      /* may be empty */
    uint64_t expires_at_ms; /* since 1970; 0: never, or unknown */
};

/* Returns NULL, or what is wrong with the output. That text never quotes the output, which has secrets. */
const char *aws_keys_parse(struct view output, struct arena *arena, struct aws_keys *ret_keys);

#endif
