/* The Redis or Valkey server of an import or an export: its URL, and the options for logging in there. */
#ifndef GRAMME_CLI_IMPORT_REDIS_ENDPOINT_H
#define GRAMME_CLI_IMPORT_REDIS_ENDPOINT_H

#include "cli/import/source_url.h"
#include "cli/options.h"

/* Rows in the table of a command's options. `role` is "source" or "target". */
#define ENDPOINT_OPTIONS(role)                                                                                         \
    {"--" role "-user", NULL}, {"--" role "-password-file", NULL}, {"--" role "-ca", NULL}, {"--" role "-cert", NULL}, \
    {                                                                                                                  \
        "--" role "-key", NULL                                                                                         \
    }
enum { ENDPOINT_USER, ENDPOINT_PASSWORD_FILE, ENDPOINT_CA, ENDPOINT_CERT, ENDPOINT_KEY, ENDPOINT_OPTION_COUNT };

#define ENDPOINT_HELP(role)                                                                                            \
    "  --" role "-user NAME           log in to the " role " as this user\n"                                           \
    "  --" role "-password-file FILE  read its password from FILE instead of the URL or\n"                             \
    "                               the environment variable REDISCLI_AUTH\n"                                          \
    "  --" role "-ca FILE             the certificate authority to trust\n"                                            \
    "  --" role "-any-name            accept that authority's certificates whichever\n"                                \
    "                               host they name, as redis-cli does\n"                                               \
    "  --" role "-cert FILE           a client certificate, if the " role " requires one\n"                            \
    "  --" role "-key FILE            the private key of that certificate\n"

/* Set `role`, and leave the rest zero. */
struct redis_endpoint {
    const char *role;
    const char *word; /* the argument that is a URL, or NULL */
    const char *problem;
    bool accepts_any_name;
    struct source_url url;
    struct client_login login;
};

/* Takes the first URL and the flag from the arguments, and masks the passwords of all URLs. Call it before any
 * argument can appear in a message. */
void redis_endpoint_take(struct redis_endpoint *endpoint, int *argc, char **argv);
/* The name of an option for logging in that was given, or NULL. `options` are the rows of ENDPOINT_OPTIONS. */
const char *redis_endpoint_find_option(const struct redis_endpoint *endpoint, const struct option *options);
/* Sets `login`. Returns an exit code, and says what is wrong. */
int redis_endpoint_read(struct redis_endpoint *endpoint, const struct command *command, const struct option *options);
void redis_endpoint_release(struct redis_endpoint *endpoint);

#endif
