#include "cli/import/redis_endpoint.h"

#include <stdlib.h>

static const char *any_name_flag(const struct redis_endpoint *endpoint) {
    return strcmp(endpoint->role, "source") == 0 ? "--source-any-name" : "--target-any-name";
}

void redis_endpoint_take(struct redis_endpoint *endpoint, int *argc, char **argv) {
    for (int i = 1; i < *argc; i++) {
        const bool is_prefix = strcmp(argv[i - 1], "--prefix") == 0 || strncmp(argv[i], "--prefix=", 9) == 0;
        if (is_prefix) {
            continue; /* keys can be URLs */
        }
        if (endpoint->word == NULL && strstr(argv[i], "://") != NULL) {
            endpoint->word = argv[i];
            endpoint->problem = source_url_parse(argv[i], &endpoint->url);
        }
        source_url_mask(argv[i]);
    }
    endpoint->accepts_any_name = options_take_flag(argc, argv, any_name_flag(endpoint));
}

const char *redis_endpoint_find_option(const struct redis_endpoint *endpoint, const struct option *options) {
    for (int i = 0; i < ENDPOINT_OPTION_COUNT; i++) {
        if (options[i].value != NULL) {
            return options[i].name;
        }
    }
    return endpoint->accepts_any_name ? any_name_flag(endpoint) : NULL;
}

static int read_password(struct redis_endpoint *endpoint, const struct command *command, const struct option *options) {
    const struct option *file = &options[ENDPOINT_PASSWORD_FILE];
    struct source_url *url = &endpoint->url;
    if (file->value != NULL && url->password[0] != '\0') {
        return command_usage_error(command,
                                   "both the URL and %s give a password. A single word before the @ is a password; "
                                   "name a user with %s",
                                   file->name, options[ENDPOINT_USER].name);
    }
    if (file->value != NULL && login_read_password(command, file->value, url->password) != EXIT_CODE_OK) {
        return EXIT_CODE_FAILURE;
    }
    const char *user = options[ENDPOINT_USER].value != NULL ? options[ENDPOINT_USER].value : url->user;
    const char *password = url->password[0] != '\0' ? url->password : getenv("REDISCLI_AUTH");
    endpoint->login.user = user[0] != '\0' && strcmp(user, "default") != 0 ? user : NULL;
    endpoint->login.password = password != NULL && password[0] != '\0' ? password : NULL;
    if (endpoint->login.user != NULL && endpoint->login.password == NULL) {
        return command_usage_error(command, "the %s's user needs a password: use %s FILE", endpoint->role, file->name);
    }
    return EXIT_CODE_OK;
}

static int read_trust(struct redis_endpoint *endpoint, const struct command *command, const struct option *options) {
    const struct client_tls_files files = {options[ENDPOINT_CA].value, options[ENDPOINT_CERT].value,
                                           options[ENDPOINT_KEY].value};
    char problem[CLIENT_TLS_PROBLEM_SIZE];
    if ((files.certificate == NULL) != (files.key == NULL)) {
        return command_usage_error(command, "%s and %s must be used together", options[ENDPOINT_CERT].name,
                                   options[ENDPOINT_KEY].name);
    }
    if (endpoint->accepts_any_name && files.authority == NULL) {
        return command_usage_error(command, "%s needs %s, because anyone can get a certificate from a public authority",
                                   any_name_flag(endpoint), options[ENDPOINT_CA].name);
    }
    if (!endpoint->url.uses_tls && files.authority == NULL && files.certificate == NULL) {
        return EXIT_CODE_OK;
    }
    endpoint->login.trust = client_trust_new(&files, problem);
    if (endpoint->login.trust == NULL) {
        return command_fail(command, "%s", problem);
    }
    client_trust_set_server(endpoint->login.trust,
                            endpoint->accepts_any_name ? TLS_SERVER_SOURCE_OF_ANY_NAME : TLS_SERVER_SOURCE);
    return EXIT_CODE_OK;
}

int redis_endpoint_read(struct redis_endpoint *endpoint, const struct command *command, const struct option *options) {
    const int code = endpoint->problem != NULL ? command_usage_error(command, "%s", endpoint->problem)
                                               : read_password(endpoint, command, options);
    return code != EXIT_CODE_OK ? code : read_trust(endpoint, command, options);
}

void redis_endpoint_release(struct redis_endpoint *endpoint) {
    if (endpoint->login.trust != NULL) {
        client_trust_free(endpoint->login.trust);
    }
}
