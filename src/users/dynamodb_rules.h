/* How a user's rules apply to the DynamoDB API. An operation is a subcommand of `dynamodb`, such as dynamodb|putitem,
 * and a table is the key dynamodb:NAME. */
#ifndef GRAMME_USERS_DYNAMODB_RULES_H
#define GRAMME_USERS_DYNAMODB_RULES_H

#include "users/user.h"

enum dynamodb_category {
    DYNAMODB_READ,
    DYNAMODB_WRITE,
    DYNAMODB_ADMIN, /* also @dangerous, like the admin commands of Redis */
    DYNAMODB_ANY,   /* asks whether any operation is allowed on the table; the right's names do not matter */
};

/* What a request, or one action within it, needs. A rule that denies any of the three names by name denies it. */
struct dynamodb_right {
    struct view operation;
    struct view action;     /* IAM's name for an action of a transaction or a statement; allowing it is enough */
    struct view equivalent; /* the operation with the same effect as this part of a batch, or as this statement */
    enum dynamodb_category category;
    struct view table; /* empty: none */
};

/* Whether the name is `dynamodb`, or `dynamodb|` and an operation or action of the API. Case does not matter. */
bool dynamodb_command_exists(struct view name);
/* Whether one of the user's selectors allows both the operation and the table. */
bool dynamodb_is_allowed(const struct user *user, const struct dynamodb_right *right);

#endif
