#include "cli/dynamodb/aws_settings.h"

#include "cli/dynamodb/aws_profile.h"
#include "cli/dynamodb/export_files.h"
#include "cli/dynamodb/requests.h"
#include "items/text.h"
#include "server/config/encoding.h"
#include "server/config/text_file.h"

#include <stdlib.h>

static const char *variable(const char *name, const char *otherwise) {
    const char *value = getenv(name);
    return value != NULL && value[0] != '\0' ? value : otherwise;
}

/* A file that cannot be read is empty. */
static struct view read_file(const char *path, struct arena *arena) {
    struct config_error error;
    struct buffer bytes = {0};
    struct buffer text = {0};
    path = path[0] == '~' ? arena_printf(arena, "%s%s", variable("HOME", ""), path + 1) : path;
    if (text_file_read(path, &bytes, &error)) {
        (void)encoding_read(buffer_view(&bytes), &text);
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

const char *aws_settings_read(const char *url, struct arena *arena, struct aws_settings *ret_settings) {
    const char *credentials_path = variable("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials");
    const char *config_path = variable("AWS_CONFIG_FILE", "~/.aws/config");
    const struct view profile = view_of_string(variable("AWS_PROFILE", variable("AWS_DEFAULT_PROFILE", "default")));
    const struct view credentials = read_file(credentials_path, arena);
    const struct view config = read_file(config_path, arena);
    const struct view both = FORMAT(arena, "%\n%", credentials, config);
    const char *region = arena_string(arena, aws_profile_value(both, profile, "region"));
    struct aws_settings settings = {
        .region = variable("AWS_REGION", variable("AWS_DEFAULT_REGION", region[0] != '\0' ? region : "us-east-1")),
        .key_id = variable("AWS_ACCESS_KEY_ID", ""),
        .secret = variable("AWS_SECRET_ACCESS_KEY", ""),
        .token = variable("AWS_SESSION_TOKEN", "")};
    /* Keys beside a role only serve to assume it, and could lead to a table of the same name in another account. */
    if (settings.key_id[0] == '\0' && aws_profile_value(both, profile, "role_arn").size == 0) {
        const struct view file =
            aws_profile_value(credentials, profile, "aws_access_key_id").size > 0 ? credentials : config;
        settings.key_id = arena_string(arena, aws_profile_value(file, profile, "aws_access_key_id"));
        settings.secret = arena_string(arena, aws_profile_value(file, profile, "aws_secret_access_key"));
        settings.token = arena_string(arena, aws_profile_value(file, profile, "aws_session_token"));
    }
    if (settings.key_id[0] == '\0' || settings.secret[0] == '\0') {
        return arena_printf(
            arena,
            "no credentials for the source: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give the profile %s "
            "keys in %s or %s. For SSO or a role, 'aws configure export-credentials' prints the keys",
            quote(profile).text, credentials_path, config_path);
    }
    if (strpbrk(arena_printf(arena, "%s%s%s%s", settings.region, settings.key_id, settings.secret, settings.token),
                "\r\n") != NULL) {
        return "an AWS variable has a line break; if it comes from a file, give that file Unix line endings";
    }
    take_endpoint(&settings, url, arena);
    *ret_settings = settings;
    return NULL;
}
