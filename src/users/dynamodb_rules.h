/* How a user's rules apply to the DynamoDB API. An operation is a subcommand of `dynamodb`, such as dynamodb|putitem,
 * and a table is the key dynamodb:NAME. */
#ifndef GRAMME_USERS_DYNAMODB_RULES_H
#define GRAMME_USERS_DYNAMODB_RULES_H

#include "users/user.h"

enum dynamodb_category {
    DYNAMODB_READ,
    DYNAMODB_WRITE,
    DYNAMODB_ADMIN, /* also @dangerous, like the admin commands of Redis */
};

/* Whether the name is `dynamodb`, or `dynamodb|` and an operation of the API. Case does not matter. */
bool dynamodb_command_exists(struct view name);
/* Whether one of the user's selectors allows both the operation and the table. An empty table stands for none. */
bool dynamodb_is_allowed(const struct user *user, struct view operation, enum dynamodb_category category,
                         struct view table);

#endif
