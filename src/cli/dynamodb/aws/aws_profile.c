#include "cli/dynamodb/aws/aws_profile.h"

#include "base/numbers.h"
#include "cli/dynamodb/aws/shell_words.h"
#include "cli/remote/reply.h"

struct line {
    struct view text; /* trimmed */
    size_t indent;
};

const char *profile_setting_name(enum profile_setting setting) {
    static const char *const names[PROFILE_SETTING_COUNT] = {
        [PROFILE_REGION] = "region",
        [PROFILE_KEY_ID] = "aws_access_key_id",
        [PROFILE_SECRET] = "aws_secret_access_key",
        [PROFILE_SESSION_TOKEN] = "aws_session_token",
        [PROFILE_SECURITY_TOKEN] = "aws_security_token",
        [PROFILE_ROLE_ARN] = "role_arn",
        [PROFILE_WEB_IDENTITY] = "web_identity_token_file",
        [PROFILE_SSO_ACCOUNT] = "sso_account_id",
        [PROFILE_SSO_ROLE] = "sso_role_name",
        [PROFILE_LOGIN_SESSION] = "login_session",
        [PROFILE_PROCESS] = "credential_process",
    };
    return names[setting];
}

/* Returns the bytes before the first of two separators. Removes those and the separator from `rest`. */
static struct view take_until_either(struct view *rest, uint8_t one, uint8_t other) {
    size_t size = 0;
    while (size < rest->size && rest->data[size] != one && rest->data[size] != other) {
        size++;
    }
    const struct view taken = view_truncated(*rest, size);
    *rest = view_from(*rest, min_u64(size + 1, rest->size));
    return taken;
}

/* Skips blank lines and comments. The line is empty at the end of the text. */
static struct line take_line(struct view *rest) {
    while (rest->size > 0) {
        const struct view whole = take_until_either(rest, '\n', '\r');
        const struct view text = view_trimmed(whole);
        if (text.size > 0 && text.data[0] != '#' && text.data[0] != ';') {
            return (struct line){text, (size_t)(text.data - whole.data)};
        }
    }
    return (struct line){0};
}

/* Lines that are indented more than a setting belong to it: they continue a command, or are nested below a name such as
 * `s3 =`. Appends them to `value` unless that is NULL. */
static void take_continuation(struct view *rest, size_t indent, struct buffer *value) {
    struct view ahead = *rest;
    for (struct line line; (line = take_line(&ahead)).indent > indent && line.text.data[0] != '['; *rest = ahead) {
        if (value != NULL) {
            buffer_append_byte(value, '\n');
            buffer_append_view(value, line.text);
        }
    }
}

static void take_setting(struct aws_profile *profile, struct line line, struct view *rest, struct arena *arena) {
    const struct view name = view_trimmed(take_until_either(&line.text, '=', ':'));
    struct view value = view_trimmed(line.text);
    if (text_is_among(name, profile_setting_name(PROFILE_PROCESS))) {
        struct buffer command = {0};
        buffer_append_view(&command, value);
        take_continuation(rest, line.indent, &command);
        value = arena_adopt(arena, &command);
    } else if (value.size == 0) {
        take_continuation(rest, line.indent, NULL);
    } else {
        value = take_until_either(&value, ' ', '\t'); /* the rest is a comment */
    }
    for (int setting = 0; setting < PROFILE_SETTING_COUNT; setting++) {
        if (profile->values[setting].size == 0 &&
            text_is_among(name, profile_setting_name((enum profile_setting)setting))) {
            profile->values[setting] = value;
        }
    }
}

static bool is_config_section(struct view header, struct view name, struct arena *arena) {
    struct shell_words words;
    if (!view_starts_with(header, VIEW("profile"))) {
        return view_equal(header, name) && view_equal(name, VIEW("default"));
    }
    return shell_words_split(header, arena, &words) && words.count == 2 &&
           view_equal(view_of_string(words.all[1]), name);
}

static bool is_section_of(struct view header, struct view name, enum profile_spelling spelling, struct arena *arena) {
    return spelling == SPELLING_CONFIG ? is_config_section(header, name, arena) : view_equal(header, name);
}

void aws_profile_fill(struct aws_profile *profile, const struct aws_profile *other) {
    for (int setting = 0; setting < PROFILE_SETTING_COUNT; setting++) {
        if (profile->values[setting].size == 0) {
            profile->values[setting] = other->values[setting];
        }
    }
}

struct aws_profile aws_profile_read(struct view text, struct view name, enum profile_spelling spelling,
                                    struct arena *arena) {
    struct aws_profile profile = {0};
    struct aws_profile inherited = {0}; /* [DEFAULT] in capitals applies to every section of its file */
    struct aws_profile ignored = {0};
    struct aws_profile *section = &ignored;
    struct view found_header = {0};
    for (struct line line; (line = take_line(&text)).text.size > 0;) {
        if (line.text.data[0] != '[') {
            take_setting(section, line, &text, arena);
            continue;
        }
        const struct view header = text_after(line.text, "[", ']');
        section = view_equal(header, VIEW("DEFAULT")) ? &inherited : &ignored;
        if (is_section_of(header, name, spelling, arena)) {
            /* Of [default] and [profile default], the AWS CLI takes only the later one. */
            profile = view_equal(header, found_header) ? profile : (struct aws_profile){0};
            found_header = header;
            section = &profile;
        }
    }
    if (found_header.size > 0) {
        aws_profile_fill(&profile, &inherited);
    }
    return profile;
}
