#include "cli/certificates/authority.h"
#include "cli/certificates/cert_show.h"
#include "cli/certificates/certificate_access.h"
#include "cli/command.h"
#include "cli/options.h"
#include "server/cluster_settings/inquiry.h"
#include "tls/acceptance.h"

#include <errno.h>
#include <stdio.h>

enum { AUTHORITY, CONFIG, TO, NAMES, DAYS, OPTION_COUNT };
enum { DAYS_MOST = 36500, WORDS_MOST = 64 };

struct cert_call {
    const struct command *command;
    const struct option *options;
    const char *authority; /* folder */
    uint32_t days;         /* 0: as usual */
    const char *const *words;
    size_t word_count;
};

static int run_ca(const struct cert_call *call) {
    struct certificate_error error;
    if (!authority_found(call->authority, call->days != 0 ? call->days : AUTHORITY_DAYS, &error)) {
        return command_fail(call->command, "%s", error.text);
    }
    printf("created %s/ca.crt, which nodes and clients need, and %s/ca.key, which signs certificates: keep the key off "
           "the nodes\n",
           call->authority, call->authority);
    return EXIT_CODE_OK;
}

static int issue(const struct cert_call *call, struct certificate_order *order, const char *to, const char *name,
                 struct issued *ret) {
    struct certificate_error error;
    order->days = call->days != 0 ? call->days : CERTIFICATE_DAYS;
    if (!authority_issue(call->authority, order, to, name, ret, &error)) {
        return command_fail(call->command, "%s", error.text);
    }
    if (!authority_check_trusted(call->authority, ret->authority, &error)) {
        command_complain(call->command, "warning: the existing %s is from another authority than the one in %s",
                         ret->authority, call->authority);
    }
    return EXIT_CODE_OK;
}

/* The folder of a file; "." when its path has none. */
static void folder_of(const char *path, char folder[CONFIG_PATH_SIZE]) {
    const char *slash = strrchr(path, '/');
    size_t size = slash == NULL ? 0 : slash == path ? 1 : (size_t)(slash - path);
    (void)snprintf(folder, CONFIG_PATH_SIZE, "%.*s", size == 0 ? 1 : (int)size, size == 0 ? "." : path);
}

/* HOST,HOST */
static bool add_names(const struct cert_call *call, struct node_hosts *hosts) {
    const char *at = call->options[NAMES].value;
    while (at != NULL && *at != '\0') {
        size_t size = strcspn(at, ",");
        char host[MEMBER_ADDRESS_SIZE];
        if (size >= sizeof(host)) {
            command_usage_error(call->command, "'%s' has a name that is too long", call->options[NAMES].value);
            return false;
        }
        memcpy(host, at, size);
        host[size] = '\0';
        if (size > 0 && !node_hosts_add(hosts, host)) {
            command_usage_error(call->command, "--names has more than %d names", AUTHORITY_HOSTS_MOST);
            return false;
        }
        at += at[size] == ',' ? size + 1 : size;
    }
    return true;
}

/* A renewed certificate keeps the names of the current one, since clients may connect by any of them. */
static void add_current_names(const struct config *config, struct node_hosts *hosts) {
    const struct tls_options options = {.certificate_file = config->tls.certificate,
                                        .key_file = config->tls.key,
                                        .authority_file = "",
                                        .cluster = config->secrets.cluster};
    char problem[TLS_PROBLEM_SIZE];
    char host[TLS_HOST_SIZE];
    struct node_id node;
    struct tls_credentials *current = tls_credentials_load(&options, problem);
    bool is_own = current != NULL && tls_credentials_node(current, &node) && node_id_equal(node, config->node);
    for (size_t nth = 0; is_own && tls_nth_host(current, nth, host); nth++) {
        (void)node_hosts_add(hosts, host);
    }
    tls_credentials_release(current);
}

/* The node must still be able to read the new files after they are moved over the current ones. */
static void copy_current_access(const struct cert_call *call, const struct config *config,
                                const struct issued *issued) {
    if (!certificate_copy_access(config->tls.key, issued->key) ||
        !certificate_copy_access(config->tls.certificate, issued->certificate)) {
        command_complain(call->command,
                         "cannot give the new files the owner and mode of the current ones (%s); install them with "
                         "cp rather than mv",
                         strerror(errno));
    }
}

/* Returns an exit code. Unless `is_required`, an authority that the node does not trust is only a warning. */
static int check_authority(const struct cert_call *call, const struct config *config, bool is_required) {
    char trusted[CONFIG_PATH_SIZE];
    struct certificate_error error;
    if (!authority_find_trusted(config, trusted) || authority_check_trusted(call->authority, trusted, &error)) {
        return EXIT_CODE_OK;
    }
    command_complain(call->command, "%s%s", is_required ? "" : "warning: ", error.text);
    return is_required ? EXIT_CODE_FAILURE : EXIT_CODE_OK;
}

/* The certificate contains both ids. Only the node's own socket is asked, because a node that is not set up yet may
 * share its address with an unrelated one. */
static int check_node(const struct cert_call *call, const struct config *config) {
    struct inquiry inquiry = {0};
    cluster_inquire_at(config, config->unix_socket, &inquiry);
    struct member_index member;
    bool is_stranger =
        inquiry.result == INQUIRY_ACCEPTED && !ring_find_member(inquiry.answer.ring, config->node, &member);
    cluster_answer_release(&inquiry.answer);
    if (inquiry.result == INQUIRY_OTHER_CLUSTER) {
        command_complain(call->command, "the node at %s has a different cluster-id than %s: correct the file",
                         config->unix_socket, config->path);
        return EXIT_CODE_CONFIGURATION;
    }
    if (is_stranger) {
        command_complain(call->command, "warning: no member of the running cluster has the node-id in %s",
                         config->path);
    }
    return check_authority(call, config, config->tls.peers != CONFIG_PEERS_PLAIN);
}

static int check_client(const struct cert_call *call, const char *path) {
    struct config config;
    if (!option_config(path, &config)) {
        return EXIT_CODE_CONFIGURATION;
    }
    if (config.tls.naming != CONFIG_NAMING_URI) {
        command_complain(call->command,
                         "warning: %s lacks 'tls-auth-clients-user uri', so the certificate will not log the user in",
                         path);
    }
    int code = check_authority(call, &config, true);
    config_release(&config);
    return code;
}

static int run_node(const struct cert_call *call) {
    const char *path = call->options[CONFIG].value;
    struct config config;
    struct certificate_order order;
    struct issued issued;
    struct node_hosts hosts = {.count = 0};
    char folder[CONFIG_PATH_SIZE];
    if (path == NULL) {
        return command_usage_error(call->command, "--config FILE is missing: give the node's configuration file");
    }
    if (!add_names(call, &hosts)) {
        return EXIT_CODE_USAGE;
    }
    if (!option_config(path, &config)) {
        return EXIT_CODE_CONFIGURATION;
    }
    if (call->options[NAMES].value == NULL) {
        add_current_names(&config, &hosts);
    }
    authority_order_node(&config, &hosts, &order);
    folder_of(path, folder);
    const char *to = call->options[TO].value != NULL ? call->options[TO].value : folder;
    int code = check_node(call, &config);
    code = code == EXIT_CODE_OK ? issue(call, &order, to, "node", &issued) : code;
    if (code == EXIT_CODE_OK) {
        printf("created %s and %s for %s, valid for", issued.certificate, issued.key, order.name);
        for (size_t i = 0; i < hosts.count; i++) {
            printf("%s %s", i == 0 ? "" : ",", hosts.host[i]);
        }
        printf("\n");
        copy_current_access(call, &config, &issued);
    }
    config_release(&config);
    return code;
}

static int run_client(const struct cert_call *call) {
    const char *user = call->words[0];
    struct certificate_order order = {.kind = CERTIFICATE_OF_CLIENT};
    struct issued issued;
    if (!certificate_name_user(user, order.uri) || strcmp(user, "ca") == 0 || user[0] == '.') {
        return command_usage_error(call->command,
                                   "'%s' cannot be the user name in a certificate: use up to %d letters, digits and "
                                   "-._~@+: (not 'ca', and no leading dot)",
                                   user, CERTIFICATE_NAME_MOST);
    }
    (void)snprintf(order.name, sizeof(order.name), "%s", user);
    const char *to = call->options[TO].value != NULL ? call->options[TO].value : ".";
    int code = call->options[CONFIG].value != NULL ? check_client(call, call->options[CONFIG].value) : EXIT_CODE_OK;
    code = code == EXIT_CODE_OK ? issue(call, &order, to, user, &issued) : code;
    if (code == EXIT_CODE_OK) {
        printf("created %s and %s for the user %s\n", issued.certificate, issued.key, user);
    }
    return code;
}

static int run_show(const struct cert_call *call) {
    int code = EXIT_CODE_OK;
    for (size_t i = 0; i < call->word_count; i++) {
        int shown = cert_show(call->command, call->words[i]);
        code = code == EXIT_CODE_OK ? shown : code;
    }
    return code;
}

struct subcommand {
    const char *name;
    const char *word; /* that it needs */
    size_t words_most;
    unsigned options; /* that it takes, a bit each */
    int (*run)(const struct cert_call *call);
};

static const struct subcommand subcommands[] = {
    {.name = "ca", .run = run_ca, .options = 1 << AUTHORITY | 1 << DAYS},
    {.name = "node", .run = run_node, .options = 1 << AUTHORITY | 1 << DAYS | 1 << CONFIG | 1 << TO | 1 << NAMES},
    {.name = "client",
     .word = "USER",
     .words_most = 1,
     .run = run_client,
     .options = 1 << AUTHORITY | 1 << DAYS | 1 << CONFIG | 1 << TO},
    {.name = "show", .word = "FILE", .words_most = WORDS_MOST, .run = run_show},
};

enum { SUBCOMMAND_COUNT = sizeof(subcommands) / sizeof(subcommands[0]) };

static const struct subcommand *find_subcommand(const struct command *command, const char *name) {
    const char *names[SUBCOMMAND_COUNT + 1] = {NULL};
    for (size_t i = 0; i < SUBCOMMAND_COUNT; i++) {
        if (strcmp(subcommands[i].name, name) == 0) {
            return &subcommands[i];
        }
        names[i] = subcommands[i].name;
    }
    (void)command_unknown_subcommand(command, name, names);
    return NULL;
}

static bool suits(const struct subcommand *subcommand, const struct cert_call *call) {
    for (size_t i = 0; i < OPTION_COUNT; i++) {
        if (call->options[i].value != NULL && (subcommand->options & 1U << i) == 0) {
            command_usage_error(call->command, "'%s' does not take %s", subcommand->name, call->options[i].name);
            return false;
        }
    }
    if (subcommand->word != NULL && call->word_count == 0) {
        command_usage_error(call->command, "'%s' is missing its argument %s", subcommand->name, subcommand->word);
        return false;
    }
    if (call->word_count > subcommand->words_most) {
        command_usage_error(call->command, "unexpected argument '%s'", call->words[subcommand->words_most]);
        return false;
    }
    return true;
}

static int run_cert(const struct command *command, int argc, char **argv) {
    struct option options[OPTION_COUNT + 1] = {
        [AUTHORITY] = {"--authority", NULL}, [CONFIG] = {"--config", NULL}, [TO] = {"--to", NULL},
        [NAMES] = {"--names", NULL},         [DAYS] = {"--days", NULL},
    };
    const char *words[WORDS_MOST + 1];
    size_t count;
    enum options_status status = options_parse(command, options, argc, argv, words, WORDS_MOST + 1, &count);
    if (status != OPTIONS_OK) {
        return status == OPTIONS_HELP ? EXIT_CODE_OK : EXIT_CODE_USAGE;
    }
    if (count == 0) {
        return command_usage_error(command, "a subcommand is missing: ca, node, client or show");
    }
    const struct subcommand *subcommand = find_subcommand(command, words[0]);
    struct cert_call call = {.command = command,
                             .options = options,
                             .authority =
                                 options[AUTHORITY].value != NULL ? options[AUTHORITY].value : AUTHORITY_FOLDER,
                             .words = words + 1,
                             .word_count = count - 1};
    if (subcommand == NULL || !suits(subcommand, &call) || !option_is_local(command, call.authority, NULL) ||
        !option_is_local(command, options[TO].value, NULL) ||
        !option_number(command, &options[DAYS], 1, DAYS_MOST, &call.days)) {
        return EXIT_CODE_USAGE;
    }
    return subcommand->run(&call);
}

const struct command command_cert = {
    .name = "cert",
    .arguments = "ca [--authority DIR] [--days N]\n"
                 "       gramme cert node --config FILE [--names HOST,...] [--to DIR] [--authority DIR] [--days N]\n"
                 "       gramme cert client USER [--config FILE] [--to DIR] [--authority DIR] [--days N]\n"
                 "       gramme cert show FILE...",
    .summary = "create or show TLS certificates",
    .help = "  ca      create a certificate authority, which signs the other certificates:\n"
            "          ca.crt and ca.key in the --authority folder\n"
            "  node    create node.crt and node.key next to the node's configuration; the\n"
            "          certificate names the node's id and addresses\n"
            "  client  create USER.crt and USER.key in the current folder; the certificate\n"
            "          names the user\n"
            "  show    show the subject, issuer and expiry date of certificates\n"
            "\n"
            "Options:\n"
            "\n"
            "  --authority DIR   the folder of the certificate authority (default: ca); keep\n"
            "                    its key off the nodes\n"
            "  --config FILE     the node's configuration (for 'client', that of any node);\n"
            "                    an authority that the node would reject is refused\n"
            "  --names HOST,...  other host names or addresses by which clients reach the\n"
            "                    node\n"
            "  --to DIR          write the new files and a copy of ca.crt to DIR, which is\n"
            "                    created if needed\n"
            "  --days N          days until the certificate expires (default: 365, or 3650\n"
            "                    for an authority)\n"
            "\n"
            "Existing files are never overwritten. To renew a certificate, create the new one\n"
            "in another folder, then copy its two files over the old ones with cp, which\n"
            "keeps their owner and mode. If 'node' can read the old files, the new ones get\n"
            "the same owner and mode, so mv works too. They also get the same host names,\n"
            "unless you give --names.\n"
            "\n"
            "Exit codes: 0 success, 1 failure (show: a certificate is expired or not yet\n"
            "valid), 2 usage error, 3 invalid configuration.\n",
    .run = run_cert,
};
