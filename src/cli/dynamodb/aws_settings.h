/* Where and as whom to call DynamoDB. The settings come only from the URL, AWS's variables and its profile files. */
#ifndef GRAMME_CLI_DYNAMODB_AWS_SETTINGS_H
#define GRAMME_CLI_DYNAMODB_AWS_SETTINGS_H

#include "base/arena.h"

struct aws_settings {
    const char *streams_url;
    const char *region;
    const char *key_id;
    const char *secret;
    const char *token; /* may be empty */
};

/* Returns what is wrong, or NULL. */
const char *aws_settings_read(const char *url, struct arena *arena, struct aws_settings *ret_settings);

#endif
