/* A throwaway node for tests. It is configured through the environment, so that the user can add any setting. */
#include "cli/dev/dev_cluster.h"
#include "cli/options.h"
#include "cli/random_id.h"
#include "ring/database.h"
#include "server/server.h"

#include <stdio.h>
#include <stdlib.h>

static void set_environment(uint32_t port, bool is_insecure) {
    static const char *const drawn[] = {"GRAMME_CLUSTER_ID", "GRAMME_CLUSTER_SECRET", "GRAMME_DYNAMODB_SECRET",
                                        "GRAMME_NODE_ID"};
    enum { AS_DEFAULT, ALWAYS };
    char text[128];
    for (size_t i = 0; i < sizeof(drawn) / sizeof(drawn[0]); i++) {
        draw_id(text);
        (void)setenv(drawn[i], text, ALWAYS);
    }
    (void)snprintf(text, sizeof(text), "${GRAMME_NODE_ID} local 1 127.0.0.1:%u 127.0.0.1:%u", port,
                   port + DEV_PEER_PORT_STEP);
    (void)setenv("GRAMME_MEMBER", text, ALWAYS);
    (void)setenv("GRAMME_STORAGE", "memory", ALWAYS);
    (void)setenv("GRAMME_REPLICAS", "1", ALWAYS);
    (void)snprintf(text, sizeof(text), "%s:%u", is_insecure ? "*" : "127.0.0.1", port);
    (void)setenv("GRAMME_LISTEN_CLIENTS", text, AS_DEFAULT);
    (void)setenv("GRAMME_INSECURE_BIND", is_insecure ? "yes-i-know" : "", ALWAYS);
    (void)snprintf(text, sizeof(text), "%u", port + DEV_DYNAMODB_PORT_STEP);
    (void)setenv("GRAMME_DYNAMODB_PORT", text, AS_DEFAULT);
    (void)setenv("GRAMME_DYNAMODB_TABLES_GROW", "yes", AS_DEFAULT);
    (void)setenv("GRAMME_MOVED_PORT_OFFSET", "0", AS_DEFAULT);
    (void)setenv("GRAMME_SHARDS", "1", AS_DEFAULT);
    (void)setenv("GRAMME_REDIS_MODE", "single", AS_DEFAULT);
}

static int run_sandbox(const struct command *command, int argc, char **argv) {
    struct option options[] = {{"--port", NULL}, {NULL, NULL}};
    const bool is_insecure = options_take_flag(&argc, argv, "--insecure");
    uint32_t port = 7001;
    size_t words;
    const enum options_status status = options_parse(command, options, argc, argv, NULL, 0, &words);
    if (status != OPTIONS_OK || !option_number(command, &options[0], 1, UINT16_MAX - DEV_PEER_PORT_STEP, &port)) {
        return status == OPTIONS_HELP ? EXIT_CODE_OK : EXIT_CODE_USAGE;
    }
    set_environment(port, is_insecure);
    struct config config;
    struct config_error error;
    if (!config_load("", &config, &error)) {
        command_complain(command, "%s", error.text);
        return EXIT_CODE_CONFIGURATION;
    }
    /* The first CreateTable would otherwise have to create the keyspace of the tables. */
    struct keyspace tables = {.prefix_bytes = DATABASE_MARK_BYTES, .read_quorum = 1, .write_quorum = 1};
    memcpy(tables.prefix, internal_key_mark().data, DATABASE_MARK_BYTES);
    keyspace_make_linearizable(&tables);
    (void)keyspace_table_add(&config.keyspaces, &tables);
    const int code = server_run(&config);
    config_release(&config);
    return code;
}

const struct command command_sandbox = {
    .name = "sandbox",
    .arguments = "[--port P] [--insecure]",
    .summary = "run a throwaway node for tests, with both APIs",
    .help = "Runs one node without a password, and keeps its data in memory until it stops.\n"
            "Variables such as GRAMME_DYNAMODB_PORT change its settings.\n\n"
            "  --port P    the Redis port (default: 7001). The DynamoDB API is at P + 2000.\n"
            "  --insecure  listen on all addresses instead of loopback, as a container must.\n"
            "              Anyone who can reach the ports has full access.\n",
    .run = run_sandbox,
};
