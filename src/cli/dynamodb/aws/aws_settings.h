/* Where and as whom to call DynamoDB. The settings come only from the URL, AWS's variables and its profile files. The
 * sources of credentials have the precedence that they have in the AWS CLI. If the first is one that the import cannot
 * use, that is an error, because a later one could lead to a table of the same name in another account. */
#ifndef GRAMME_CLI_DYNAMODB_AWS_AWS_SETTINGS_H
#define GRAMME_CLI_DYNAMODB_AWS_AWS_SETTINGS_H

#include "cli/dynamodb/aws/aws_keys.h"

struct aws_settings {
    const char *streams_url;
    const char *region;
    struct view process; /* a command that prints the keys, or empty */
    struct aws_keys keys;
};

/* Returns what is wrong, or NULL. */
const char *aws_settings_read(const char *url, struct arena *arena, struct aws_settings *ret_settings);

#endif
