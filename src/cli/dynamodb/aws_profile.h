/* The syntax of ~/.aws/credentials and ~/.aws/config. */
#ifndef GRAMME_CLI_DYNAMODB_AWS_PROFILE_H
#define GRAMME_CLI_DYNAMODB_AWS_PROFILE_H

#include "base/view.h"

/* The value of a setting in the section [PROFILE] or [profile PROFILE]. It is empty if there is none. */
struct view aws_profile_value(struct view text, struct view profile, const char *setting);

#endif
