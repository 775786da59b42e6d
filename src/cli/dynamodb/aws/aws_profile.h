/* The syntax of ~/.aws/credentials and ~/.aws/config, which the AWS CLI reads as Python's INI files. */
#ifndef GRAMME_CLI_DYNAMODB_AWS_AWS_PROFILE_H
#define GRAMME_CLI_DYNAMODB_AWS_AWS_PROFILE_H

#include "base/arena.h"

enum profile_setting {
    PROFILE_REGION,
    PROFILE_KEY_ID,
    PROFILE_SECRET,
    PROFILE_SESSION_TOKEN,
    PROFILE_SECURITY_TOKEN,
    PROFILE_ROLE_ARN,
    PROFILE_WEB_IDENTITY,
    PROFILE_SSO_ACCOUNT,
    PROFILE_SSO_ROLE,
    PROFILE_LOGIN_SESSION,
    PROFILE_PROCESS, /* the only value that can have blanks or several lines */
    PROFILE_SETTING_COUNT,
};

/* Which sections belong to a profile. */
enum profile_spelling {
    SPELLING_CREDENTIALS, /* [NAME] */
    SPELLING_CONFIG,      /* [profile NAME] and [default] */
};

struct aws_profile {
    struct view values[PROFILE_SETTING_COUNT]; /* empty if missing */
};

/* The setting's name in the files. */
const char *profile_setting_name(enum profile_setting setting);
/* The values may borrow from the text. A line that makes no sense is ignored. */
struct aws_profile aws_profile_read(struct view text, struct view name, enum profile_spelling spelling,
                                    struct arena *arena);
/* Gives the profile those values of `other` that it lacks. */
void aws_profile_fill(struct aws_profile *profile, const struct aws_profile *other);

#endif
