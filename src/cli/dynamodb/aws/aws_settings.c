#include "cli/dynamodb/aws/aws_settings.h"

#include "cli/dynamodb/aws/aws_profile.h"
#include "cli/dynamodb/export_files.h"
#include "cli/dynamodb/requests.h"
#include "items/text.h"
#include "server/config/encoding.h"
#include "server/config/text_file.h"

#include <stdlib.h>

/* What the two files say about one profile. */
struct profiles {
    struct aws_profile credentials;
    struct aws_profile config;
    struct aws_profile both; /* the credentials file wins */
};

static const char *variable(const char *name, const char *otherwise) {
    const char *value = getenv(name);
    return value != NULL && value[0] != '\0' ? value : otherwise;
}

/* A file that cannot be opened is empty, as for the AWS CLI. One that is read only in part could hide a source of
 * credentials, so that sets `*problem`. */
static struct view read_file(const char *path, struct arena *arena, const char **problem) {
    struct config_error error;
    struct buffer bytes = {0};
    struct buffer text = {0};
    path = path[0] == '~' ? arena_printf(arena, "%s%s", variable("HOME", ""), path + 1) : path;
    if (text_file_read(path, &bytes, &error)) {
        (void)encoding_read(buffer_view(&bytes), &text);
    } else if (buffer_size(&bytes) > 0) {
        *problem = arena_printf(arena, "%s", error.text);
    }
    buffer_release(&bytes);
    return arena_adopt(arena, &text);
}

/* AWS serves streams from another host. Other servers have one endpoint for both. */
static void take_endpoint(struct aws_settings *settings, const char *url, struct arena *arena) {
    struct view authority = text_after(view_of_string(url), "://", '/');
    struct view domain = view_take_until(&authority, ':');
    const bool is_dynamodb = text_is_among(view_take_until(&domain, '.'), "dynamodb");
    const struct view region = view_take_until(&domain, '.');
    if (is_dynamodb && text_is_among(domain, "amazonaws.com amazonaws.com.cn api.aws")) {
        const bool is_dual_stack = text_is_among(domain, "api.aws");
        settings->region = arena_string(arena, region);
        url = arena_string(arena, FORMAT(arena, "https://streams%dynamodb.%.%", is_dual_stack ? VIEW("-") : VIEW("."),
                                         region, domain));
    }
    settings->streams_url = variable("AWS_ENDPOINT_URL_DYNAMODB_STREAMS", url);
}

/* ---- credentials ---- */

static bool has(const struct aws_profile *profile, enum profile_setting setting) {
    return profile->values[setting].size > 0;
}

/* The setting that selects the first source of credentials, or PROFILE_SETTING_COUNT if there is none. */
static enum profile_setting first_source(const struct profiles *profiles) {
    static const enum profile_setting order[] = {PROFILE_ROLE_ARN, PROFILE_WEB_IDENTITY, PROFILE_SSO_ACCOUNT,
                                                 PROFILE_SSO_ROLE, PROFILE_KEY_ID,       PROFILE_LOGIN_SESSION,
                                                 PROFILE_PROCESS};
    for (size_t i = 0; i < sizeof(order) / sizeof(order[0]); i++) {
        if (has(order[i] == PROFILE_KEY_ID ? &profiles->credentials : &profiles->both, order[i])) {
            return order[i];
        }
    }
    return has(&profiles->config, PROFILE_KEY_ID) ? PROFILE_KEY_ID : PROFILE_SETTING_COUNT;
}

static struct profiles read_profiles(struct view credentials, struct view config, struct view name,
                                     struct arena *arena) {
    struct profiles profiles = {.credentials = aws_profile_read(credentials, name, SPELLING_CREDENTIALS, arena),
                                .config = aws_profile_read(config, name, SPELLING_CONFIG, arena)};
    profiles.both = profiles.credentials;
    aws_profile_fill(&profiles.both, &profiles.config);
    return profiles;
}

static struct aws_keys keys_of(const struct aws_profile *profile, struct arena *arena) {
    const enum profile_setting token =
        has(profile, PROFILE_SESSION_TOKEN) ? PROFILE_SESSION_TOKEN : PROFILE_SECURITY_TOKEN;
    return (struct aws_keys){.id = arena_string(arena, profile->values[PROFILE_KEY_ID]),
                             .secret = arena_string(arena, profile->values[PROFILE_SECRET]),
                             .token = arena_string(arena, profile->values[token])};
}

/* Returns NULL, or why the profile's first source is of no use. */
static const char *take_credentials(struct aws_settings *settings, const struct profiles *profiles, struct view name,
                                    struct arena *arena) {
    const enum profile_setting source = first_source(profiles);
    if (variable("AWS_WEB_IDENTITY_TOKEN_FILE", NULL) != NULL) {
        return "no credentials for the source: AWS_WEB_IDENTITY_TOKEN_FILE is set, and the import cannot assume a "
               "role. Move it and AWS_ROLE_ARN into a profile P, and set AWS_PROFILE to another profile with "
               "'credential_process = aws configure export-credentials --profile P'";
    }
    if (source == PROFILE_PROCESS) {
        settings->process = profiles->both.values[PROFILE_PROCESS];
    } else if (source == PROFILE_KEY_ID) {
        const bool is_in_credentials = has(&profiles->credentials, PROFILE_KEY_ID);
        settings->keys = keys_of(is_in_credentials ? &profiles->credentials : &profiles->config, arena);
    } else if (source != PROFILE_SETTING_COUNT) {
        return arena_printf(arena,
                            "no credentials for the source: the profile %s has %s, which the import cannot use, and "
                            "which comes before its other credentials. Set AWS_PROFILE to another profile with "
                            "'credential_process = aws configure export-credentials --profile %s'",
                            quote(name).text, profile_setting_name(source), quote(name).text);
    }
    return NULL;
}

const char *aws_settings_read(const char *url, struct arena *arena, struct aws_settings *ret_settings) {
    const char *credentials_path = variable("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials");
    const char *config_path = variable("AWS_CONFIG_FILE", "~/.aws/config");
    const struct view name = view_of_string(variable("AWS_PROFILE", variable("AWS_DEFAULT_PROFILE", "default")));
    const char *problem = NULL;
    const struct view credentials = read_file(credentials_path, arena, &problem);
    const struct profiles profiles = read_profiles(credentials, read_file(config_path, arena, &problem), name, arena);
    const char *region = arena_string(arena, profiles.both.values[PROFILE_REGION]);
    struct aws_settings settings = {
        .region = variable("AWS_REGION", variable("AWS_DEFAULT_REGION", region[0] != '\0' ? region : "us-east-1")),
        .keys = {.id = variable("AWS_ACCESS_KEY_ID", ""),
                 .secret = variable("AWS_SECRET_ACCESS_KEY", ""),
                 .token = variable("AWS_SESSION_TOKEN", variable("AWS_SECURITY_TOKEN", ""))}};
    const struct aws_keys *keys = &settings.keys;
    if (keys->id[0] == '\0' &&
        (problem != NULL || (problem = take_credentials(&settings, &profiles, name, arena)) != NULL)) {
        return problem;
    }
    if (settings.process.size == 0 && (keys->id[0] == '\0' || keys->secret[0] == '\0')) {
        return arena_printf(arena,
                            "no credentials for the source: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give "
                            "the profile %s both keys or a credential_process, under [NAME] in %s or under "
                            "[profile NAME] in %s",
                            quote(name).text, credentials_path, config_path);
    }
    if (strpbrk(arena_printf(arena, "%s%s%s%s", settings.region, keys->id, keys->secret, keys->token), "\r\n") !=
        NULL) {
        return "an AWS variable has a line break; if it comes from a file, give that file Unix line endings";
    }
    take_endpoint(&settings, url, arena);
    *ret_settings = settings;
    return NULL;
}
