#include "cli/login.h"

#include "cli/remote/reply.h"
#include "cli/setup/service.h"
#include "server/config/config.h"
#include "server/config/encoding.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define OLDEST_RELEASE "0.6.0"

enum { HOST, PORT, SOCKET, CONFIG, USER, PASSWORD_FILE, CA, CERT, KEY };

static struct {
    bool uses_tls;
    char password[LOGIN_PASSWORD_SIZE];
    struct config_tls node; /* of --config: with a member's certificate nobody needs a password */
    struct client_login login;
    atomic_bool is_release_checked;
} held;

void login_take_flag(int *argc, char **argv) {
    held.uses_tls = options_take_flag(argc, argv, "--tls");
}

const struct client_login *login_of_options(void) {
    return &held.login;
}

/* Commands rely on fields and requests that older nodes lack, and would give incomplete results there. The first node
 * stands for its cluster. A server that names no release is left to the command, which reports its own problem. */
static bool check_release(struct client *client, const struct address *address, int timeout_ms) {
    const struct view request[] = {VIEW("INFO"), VIEW("server")};
    const struct resp_reply *info;
    char release[32];
    if (!client_ask(client, request, 2, timeout_ms, &info)) {
        return false;
    }
    const struct view reported = reply_info(info, "gramme_version");
    (void)snprintf(release, sizeof(release), "%.*s", (int)reported.size, (const char *)reported.data);
    if (reported.size > 0 && strverscmp(release, OLDEST_RELEASE) < 0) {
        client_release(client);
        client_init(client);
        (void)snprintf(client->error, sizeof(client->error),
                       "%.200s runs a release before " OLDEST_RELEASE
                       ": use the gramme program of that release until all nodes are upgraded",
                       address->text);
        return false;
    }
    held.is_release_checked = true;
    /* A node that has too many clients closes the connection after its error, which the command must see too. */
    return !reply_is_error(info) || client_connect(client, address->host, address->port, timeout_ms);
}

bool login_connect(struct client *client, const struct address *address, int timeout_ms) {
    client->login = &held.login;
    return client_connect(client, address->host, address->port, timeout_ms) &&
           (held.is_release_checked || check_release(client, address, timeout_ms));
}

/* --- Where ------------------------------------------------------------------------------------------------------- */

bool login_tells_place(const struct option *options) {
    return options[HOST].value != NULL || options[PORT].value != NULL || options[SOCKET].value != NULL ||
           options[CONFIG].value != NULL;
}

/* Who may not read the node's key goes without. */
static void take_files(const struct config *config) {
    held.node = config->tls;
    if (access(config->tls.key, R_OK) != 0) {
        held.node.certificate[0] = '\0';
        held.node.key[0] = '\0';
    }
}

/* Of the node that has the configuration: its socket, or, where it doesn't run, its address for clients. */
static int take_config(const char *path, struct address *ret_address) {
    struct config config;
    if (!option_config(path, &config)) {
        return EXIT_CODE_CONFIGURATION;
    }
    bool is_taken = config.unix_socket[0] != '\0' && access(config.unix_socket, F_OK) == 0
                        ? address_of_socket(config.unix_socket, ret_address)
                        : address_parse(config.members[config.self].client_address, ret_address);
    take_files(&config);
    config_release(&config);
    return is_taken ? EXIT_CODE_OK : EXIT_CODE_CONFIGURATION;
}

static int read_place(const struct command *command, const char *word, const struct option *options,
                      struct address *ret_address) {
    const struct option *socket = options[SOCKET].value != NULL ? &options[SOCKET] : &options[CONFIG];
    bool is_address = word != NULL || options[HOST].value != NULL || options[PORT].value != NULL;
    if (socket->value == NULL && !is_address) {
        /* The node that a package has installed here, if there is one, and it is ours to read. */
        if (access(SERVICE_CONFIG, R_OK) == 0) {
            return take_config(SERVICE_CONFIG, ret_address);
        }
        return config_is_in_environment() ? take_config("", ret_address) : EXIT_CODE_OK;
    }
    if (socket->value == NULL) {
        return option_address(command, word, &options[HOST], &options[PORT], ret_address) ? EXIT_CODE_OK
                                                                                          : EXIT_CODE_USAGE;
    }
    if (is_address || (options[SOCKET].value != NULL && options[CONFIG].value != NULL)) {
        return command_usage_error(command, "%s conflicts with another option or address: name the node only once",
                                   socket->name);
    }
    if (socket == &options[CONFIG]) {
        return take_config(socket->value, ret_address);
    }
    return address_of_socket(socket->value, ret_address)
               ? EXIT_CODE_OK
               : command_usage_error(command, "the socket path must be 1 to %d bytes long",
                                     CONFIG_SOCKET_PATH_SIZE - 1);
}

/* --- As whom ----------------------------------------------------------------------------------------------------- */

int login_read_password(const struct command *command, const char *path, char ret_password[LOGIN_PASSWORD_SIZE]) {
    uint8_t bytes[2 * LOGIN_PASSWORD_SIZE + 2]; /* enough for UTF-16 with a byte order mark */
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return command_fail(command, "cannot open %s: %s", path, strerror(errno));
    }
    size_t size = fread(bytes, 1, sizeof(bytes), file);
    (void)fclose(file);
    struct buffer text = {0};
    bool is_text = encoding_read(view_of(bytes, size), &text);
    buffer_append_byte(&text, '\0');
    const char *password = (const char *)buffer_view(&text).data;
    size_t length = strcspn(password, "\r\n");
    bool is_valid = is_text && length > 0 && length < LOGIN_PASSWORD_SIZE;
    if (is_valid) {
        (void)snprintf(ret_password, LOGIN_PASSWORD_SIZE, "%.*s", (int)length, password);
    } else {
        command_complain(command, "the first line of %s must be the password, but it is %s", path,
                         is_text ? "empty or too long" : "not text; save it as UTF-8");
    }
    buffer_release(&text);
    return is_valid ? EXIT_CODE_OK : EXIT_CODE_FAILURE;
}

static int read_user(const struct command *command, const struct option *options) {
    const char *password = getenv("GRAMME_PASSWORD");
    held.login.user = options[USER].value != NULL ? options[USER].value : "default";
    held.login.password = password != NULL && password[0] != '\0' ? password : NULL;
    if (options[PASSWORD_FILE].value != NULL) {
        held.login.password = held.password;
        return login_read_password(command, options[PASSWORD_FILE].value, held.password);
    }
    if (options[USER].value != NULL && held.login.password == NULL) {
        return command_usage_error(command, "--user needs a password: use --password-file FILE or set GRAMME_PASSWORD");
    }
    return EXIT_CODE_OK;
}

static const char *file_or(const char *named, const char *of_node) {
    bool has_other = held.node.clients != CONFIG_DEMAND_NO && of_node[0] != '\0';
    return named == NULL && has_other ? of_node : named;
}

static int read_tls(const struct command *command, const struct option *options) {
    bool has_own = options[CERT].value != NULL || options[KEY].value != NULL;
    const struct client_tls_files files = {
        .authority = file_or(options[CA].value, held.node.authority),
        .certificate = has_own ? options[CERT].value : file_or(NULL, held.node.certificate),
        .key = has_own ? options[KEY].value : file_or(NULL, held.node.key),
    };
    char problem[CLIENT_TLS_PROBLEM_SIZE];
    if ((files.certificate == NULL) != (files.key == NULL)) {
        return command_usage_error(command, "--cert and --key must be used together");
    }
    if (!held.uses_tls && files.authority == NULL && files.certificate == NULL) {
        return EXIT_CODE_OK;
    }
    held.login.trust = client_trust_new(&files, problem);
    if (held.login.trust == NULL) {
        command_complain(command, "%s", problem);
    }
    return held.login.trust == NULL ? EXIT_CODE_FAILURE : EXIT_CODE_OK;
}

int login_read(const struct command *command, const char *word, const struct option *options,
               struct address *ret_address) {
    int code = read_place(command, word, options, ret_address);
    code = code == EXIT_CODE_OK ? read_user(command, options) : code;
    return code == EXIT_CODE_OK ? read_tls(command, options) : code;
}
