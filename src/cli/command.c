#include "cli/command.h"

#include "cli/options.h"
#include "cli/certificates/own_certificate.h"
#include "ring/regions.h"
#include "server/security/certificates.h"
#include "cli/certificates/certificate_access.h"
#include "tls/acceptance.h"
#include "server/cluster_settings/inherited.h"
#include "server/config/config.h"
#include "server/config/config_text.h"
#include "server/server.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static const struct command *const commands[] = {
    &command_server, &command_init,     &command_dev,      &command_sandbox, &command_check_config, &command_cluster,
    &command_backup, &command_restore,  &command_import,   &command_export,  &command_migrate,      &command_key,
    &command_cert,   &command_commands, &command_settings, &command_version,
};

enum { COMMAND_COUNT = sizeof(commands) / sizeof(commands[0]) };

/* --- Help -------------------------------------------------------------------------------------------------------- */

void command_print_help(const struct command *command) {
    printf("gramme %s - %s\n\nUsage: gramme %s %s\n\n%s", command->name, command->summary, command->name,
           command->arguments, command->help);
}

static void print_overview(FILE *to) {
    fprintf(to, "Gramme - a highly available key-value store for Redis and DynamoDB clients\n"
                "\n"
                "Usage: gramme COMMAND [ARGUMENTS]\n"
                "\n"
                "Commands:\n");
    for (size_t i = 0; i < COMMAND_COUNT; i++) {
        fprintf(to, "  %-14s%s\n", commands[i]->name, commands[i]->summary);
    }
    fprintf(to, "  %-14s%s\n", "help", "show this list, or the help of one command");
    fprintf(to, "\n"
                "Run 'gramme COMMAND --help' for details. Commands that connect to a node take\n"
                "its address as HOST:PORT, or as --host HOST and --port PORT.\n"
                "\n"
                "Exit codes: 0 success, 1 failure, 2 usage error, 3 invalid configuration, 4 the\n"
                "node is unreachable.\n");
}

static void complain(const struct command *command, const char *format, va_list arguments) {
    fprintf(stderr, "gramme %s: ", command->name);
    vfprintf(stderr, format, arguments);
    fputc('\n', stderr);
}

void command_complain(const struct command *command, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    complain(command, format, arguments);
    va_end(arguments);
}

int command_fail(const struct command *command, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    complain(command, format, arguments);
    va_end(arguments);
    return EXIT_CODE_FAILURE;
}

int command_usage_error(const struct command *command, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    complain(command, format, arguments);
    va_end(arguments);
    fprintf(stderr, "Run 'gramme %s --help' for usage.\n", command->name);
    return EXIT_CODE_USAGE;
}

int command_unknown_subcommand(const struct command *command, const char *name, const char *const *names) {
    const char *meant = suggest(view_of_string(name), names);
    return meant != NULL ? command_usage_error(command, "unknown subcommand '%s'; did you mean '%s'?", name, meant)
                         : command_usage_error(command, "unknown subcommand '%s'", name);
}

/* --- Dispatch ---------------------------------------------------------------------------------------------------- */

static const struct command *find_command(const char *name) {
    for (size_t i = 0; i < COMMAND_COUNT; i++) {
        if (strcmp(commands[i]->name, name) == 0) {
            return commands[i];
        }
    }
    const char *names[COMMAND_COUNT + 2] = {"help"};
    for (size_t i = 0; i < COMMAND_COUNT; i++) {
        names[i + 1] = commands[i]->name;
    }
    const char *meant = suggest(view_of_string(name), names);
    if (meant != NULL) {
        fprintf(stderr, "gramme: unknown command '%s'; did you mean '%s'?\n", name, meant);
    } else {
        fprintf(stderr, "gramme: unknown command '%s'\n", name);
    }
    fprintf(stderr, "Run 'gramme help' for a list of commands.\n");
    return NULL;
}

static int run_help(int argc, char **argv) {
    if (argc < 2) {
        print_overview(stdout);
        return EXIT_CODE_OK;
    }
    const struct command *command = find_command(argv[1]);
    if (command == NULL) {
        return EXIT_CODE_USAGE;
    }
    command_print_help(command);
    return EXIT_CODE_OK;
}

static int dispatch(int argc, char **argv) {
    if (argc < 2) {
        print_overview(stderr);
        return EXIT_CODE_USAGE;
    }
    const char *name = argv[1];
    if (strcmp(name, "help") == 0 || strcmp(name, "--help") == 0 || strcmp(name, "-h") == 0) {
        return run_help(argc - 1, argv + 1);
    }
    if (strcmp(name, "--version") == 0) {
        name = command_version.name;
    }
    const struct command *command = find_command(name);
    return command == NULL ? EXIT_CODE_USAGE : command->run(command, argc - 1, argv + 1);
}

int cli_run(int argc, char **argv) {
    int code = dispatch(argc, argv);
    /* What could not be written was not said: a full disk or a closed pipe must not look like success. */
    if (fflush(stdout) != 0 && code == EXIT_CODE_OK) {
        fprintf(stderr, "gramme: cannot write to standard output: %s\n", strerror(errno));
        return EXIT_CODE_FAILURE;
    }
    return code;
}

/* --- The small commands ------------------------------------------------------------------------------------------ */

static int run_server(const struct command *command, int argc, char **argv) {
    struct option options[] = {{"--config", NULL}, {NULL, NULL}};
    size_t words;
    enum options_status status = options_parse(command, options, argc, argv, NULL, 0, &words);
    if (status != OPTIONS_OK) {
        return status == OPTIONS_HELP ? EXIT_CODE_OK : EXIT_CODE_USAGE;
    }
    if (options[0].value == NULL && !config_is_in_environment()) {
        return command_usage_error(command,
                                   "--config FILE is missing, and neither GRAMME_DISCOVERY nor GRAMME_NODE_ID is set");
    }
    struct config config;
    if (!option_config(options[0].value != NULL ? options[0].value : "", &config)) {
        return EXIT_CODE_CONFIGURATION;
    }
    struct certificate_error failure;
    int code = EXIT_CODE_FAILURE;
    if (!config_has_discovery(&config) || own_certificate_issue(&config, &failure)) {
        code = server_run(&config);
    } else {
        command_complain(command, "%s", failure.text);
    }
    config_release(&config);
    return code;
}

const struct command command_server = {
    .name = "server",
    .arguments = "[--config FILE]",
    .summary = "run a node",
    .help = "Runs one node in the foreground and logs to standard error. SIGTERM or SIGINT\n"
            "stops the node cleanly. SIGHUP reloads its TLS certificates.\n"
            "\n"
            "  --config FILE  the node's configuration; 'gramme init' creates one, and\n"
            "                 'gramme check-config FILE' validates it\n"
            "\n"
            "Environment variables such as GRAMME_MEMORY_LIMIT override the file, or take its\n"
            "place. 'gramme settings' describes them.\n"
            "\n"
            "Exit codes: 0 stopped cleanly or left the cluster, 1 failure, 2 usage error, 3\n"
            "invalid configuration, or the node is no longer a member.\n",
    .run = run_server,
};

static void print_setting(void *context, struct view name, struct view value) {
    (void)context;
    printf("  %-26.*s%.*s\n", (int)name.size, (const char *)name.data, (int)value.size, (const char *)value.data);
}

static void print_hint(void *context, struct view hint) {
    (void)context;
    printf("note: %.*s\n", (int)hint.size, (const char *)hint.data);
}

static void print_small_regions(const struct config *config) {
    struct ring *ring = config_ring(config);
    for (struct region region = {0}; region.value < ring_region_count(ring); region.value++) {
        const uint32_t copies = ring_region_replicas(ring, region, (struct partition){0}).current;
        const uint32_t wanted = ring_region_configured_replicas(ring, region);
        if (copies < wanted) {
            printf("note: region %s has too few members for %u replicas, so its number of copies of each key is %u\n",
                   ring_region_name(ring, region), wanted, copies);
        }
    }
    ring_free(ring);
}

static void print_notes(const struct config *config) {
    for (size_t i = 0; i < config->keyspaces.count; i++) {
        const struct keyspace *keyspace = &config->keyspaces.keyspaces[i];
        if (!keyspace_is_linearizable(keyspace) && keyspace->read_quorum + keyspace->write_quorum <= config->replicas) {
            printf("note: keyspace '%.*s': read-quorum %u and write-quorum %u need not overlap among %u replicas, so a "
                   "read may miss an acknowledged write for a while\n",
                   (int)keyspace->prefix_bytes, (const char *)keyspace->prefix, keyspace->read_quorum,
                   keyspace->write_quorum, config->replicas);
        }
    }
    config_list_misspelt_variables(print_hint, NULL);
    if (config_has_discovery(config)) {
        printf("note: this node joins the cluster at %s, which the first %u nodes create\n", config->discovery.domain,
               config->discovery.founders);
    } else if (config->seed_count > 0) {
        printf("note: this node joins an existing cluster (seeds: %zu), which sets the number of partitions and "
               "replicas\n",
               config->seed_count);
    } else if (config->region_count > 0) {
        print_small_regions(config);
    } else if (config->member_count < config->replicas) {
        printf("note: too few members (%zu) for %u replicas, so the number of copies of each key is %zu\n",
               config->member_count, config->replicas, config->member_count);
    }
}

static void print_members(const struct config *config) {
    struct ring *ring = config_ring(config);
    int zone_width = 11;
    for (size_t i = 0; i < config->member_count; i++) {
        int width = (int)strlen(config->members[i].zone);
        zone_width = width > zone_width ? width : zone_width;
    }
    printf("members:\n  %-33s%-*s %-7s%-24s%-24s%s\n", "id", zone_width, "zone", "weight", "clients", "peers",
           "partitions");
    for (size_t i = 0; i < config->member_count; i++) {
        const struct member *member = &config->members[i];
        char id[NODE_ID_TEXT_SIZE];
        node_id_to_text(member->id, id);
        printf("  %-33s%-*s %-7u%-23s %-23s %u%s\n", id, zone_width, member->zone, member->weight,
               member->client_address, member->peer_address,
               ring_first_owned_count(ring, (struct member_index){(uint16_t)i}),
               i == config->self ? "  (this node)" : "");
    }
    ring_free(ring);
}

/* These may be intended, so they do not fail the check. */
static void warn_of_certificate(const struct config *config, struct certificates *certificates) {
    struct tls_credentials *credentials = certificates_now(certificates);
    const char *unreadable = certificate_unreadable_file(config);
    char host[MEMBER_ADDRESS_SIZE];
    uint16_t port;
    if (config->tls.authority[0] != '\0' && !tls_is_from_own_authority(credentials)) {
        printf("warning: %s does not verify against tls-ca-cert-file; clients that trust only that authority will "
               "refuse it\n",
               config->tls.certificate);
    }
    if (config_split_address(config->members[config->self].client_address, host, &port) &&
        !tls_covers_host(credentials, host)) {
        printf("warning: %s is not valid for %s; clients that connect to that address will refuse it\n",
               config->tls.certificate, host);
    }
    if (unreadable != NULL) {
        printf("warning: the owner of %s cannot read %s; change the file's owner or mode, or the node will not start "
               "as that user\n",
               config->data, unreadable);
    }
    tls_credentials_release(credentials);
}

static bool check_certificates(const struct config *config, const char *path) {
    struct certificates *certificates;
    char problem[TLS_PROBLEM_SIZE];
    if (config_has_discovery(config)) {
        struct certificate_error failure;
        bool is_valid = own_certificate_check(config, &failure);
        if (!is_valid) {
            fprintf(stderr, "%s: %s\n", path, failure.text);
        }
        return is_valid;
    }
    bool is_good = certificates_open(config, &certificates, problem) &&
                   (certificates == NULL || certificates_check(certificates, problem));
    if (!is_good) {
        fprintf(stderr, "%s: %s\n", path, problem);
    } else if (certificates != NULL) {
        warn_of_certificate(config, certificates);
    }
    certificates_close(certificates);
    return is_good;
}

static int run_check_config(const struct command *command, int argc, char **argv) {
    struct option options[] = {{NULL, NULL}};
    const char *path = "environment";
    size_t words;
    enum options_status status = options_parse(command, options, argc, argv, &path, 1, &words);
    if (status != OPTIONS_OK) {
        return status == OPTIONS_HELP ? EXIT_CODE_OK : EXIT_CODE_USAGE;
    }
    if (words == 0 && !config_is_in_environment()) {
        return command_usage_error(command, "FILE is missing");
    }
    struct config config;
    if (!option_config(words > 0 ? path : "", &config)) {
        return EXIT_CODE_CONFIGURATION;
    }
    if (!check_certificates(&config, path)) {
        config_release(&config);
        return EXIT_CODE_CONFIGURATION;
    }
    struct inherited inherited = {0};
    (void)inherited_load(&inherited, &config);
    inherited_apply(&inherited, &config);
    inherited_release(&inherited);
    printf("settings:\n");
    config_describe(&config, true, print_setting, NULL);
    print_members(&config);
    print_notes(&config);
    printf("%s: ok\n", path);
    config_release(&config);
    return EXIT_CODE_OK;
}

const struct command command_check_config = {
    .name = "check-config",
    .arguments = "[FILE]",
    .summary = "validate a configuration file and show its settings",
    .help = "Reads FILE as 'gramme server --config FILE' would. Shows the settings, without\n"
            "secrets, and each member's share of the ring. Also checks that peers and clients\n"
            "would accept the node's certificate. Starts and changes nothing. Without FILE,\n"
            "it checks the settings in the environment.\n"
            "\n"
            "Exit codes: 0 the configuration is valid, 2 usage error, 3 it is invalid.\n",
    .run = run_check_config,
};

static int run_version(const struct command *command, int argc, char **argv) {
    struct option options[] = {{NULL, NULL}};
    size_t words;
    enum options_status status = options_parse(command, options, argc, argv, NULL, 0, &words);
    if (status != OPTIONS_OK) {
        return status == OPTIONS_HELP ? EXIT_CODE_OK : EXIT_CODE_USAGE;
    }
    printf("gramme " GRAMME_VERSION "\n");
    return EXIT_CODE_OK;
}

const struct command command_version = {
    .name = "version",
    .arguments = "",
    .summary = "print the version",
    .help = "Prints 'gramme' and the version, on one line.\n",
    .run = run_version,
};
