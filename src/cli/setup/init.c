#include "cli/command.h"
#include "cli/setup/new_nodes.h"
#include "cli/options.h"
#include "cli/setup/ports.h"
#include "cli/setup/service.h"

#include <stdio.h>
#include <stdlib.h>

enum { FOLDER, PORT, DATA, ZONE, JOIN, AUTHORITY, CONSISTENCY, REDIS_MODE, DYNAMODB_PORT, OPTION_COUNT };

/* --- What to do next --------------------------------------------------------------------------------------------- */

/* For a shell; a path with a quote was refused. */
static const char *quote_of(const char *path) {
    return strpbrk(path, " $&;()<>|*?[]#~`!{}") == NULL ? "" : "'";
}

/* The service's folders are there already on its machine, and what lies around them is not to be touched. */
static void tell_copy(const struct new_nodes *nodes, const struct new_node *node, const char *host) {
    if (nodes->is_service) {
        const char *quote = quote_of(node->staged);
        printf("  tar -C %s%s%s -c etc/gramme var/lib/gramme | ssh root@%s tar -C / -x\n", quote, node->staged, quote,
               host);
    } else {
        const char *quote = quote_of(node->folder);
        printf("  tar -C / --exclude=ca.key -c %s%s%s | ssh %s tar -C / -x\n", quote, node->folder + 1, quote, host);
    }
}

static void tell_copies(const struct new_nodes *nodes) {
    bool is_first = true;
    for (size_t i = 0; i < nodes->count; i++) {
        const struct new_node *node = &nodes->nodes[i];
        if (node->is_here) {
            continue;
        }
        if (is_first) {
            printf(nodes->is_service ? "\nInstall the package on each machine, then copy the node's files there:\n"
                                     : "\nCopy each folder to the same path on its machine:\n");
        }
        is_first = false;
        tell_copy(nodes, node, node->host);
    }
}

static void tell_start(const struct new_nodes *nodes) {
    printf(nodes->count == 1 ? "\nStart the node:\n" : "\nStart each node on its machine:\n");
    if (nodes->is_service) {
        printf("  systemctl enable --now gramme\n");
        return;
    }
    for (size_t i = 0; i < nodes->count; i++) {
        const struct new_node *node = &nodes->nodes[i];
        const char *around = quote_of(node->folder);
        printf("  gramme server --config %s%s%s    # %s\n", around, node->config_path, around, node->address);
    }
}

static void tell_page(const struct new_nodes *nodes) {
    const struct new_node *first = &nodes->nodes[0];
    if (first->http_port != 0) {
        bool is_six = strchr(first->host, ':') != NULL;
        printf("  http%s://%s%s%s:%u/    # the status page, for a browser\n", nodes->speaks_tls ? "s" : "",
               is_six ? "[" : "", first->host, is_six ? "]" : "", first->http_port);
    }
}

static void print_dynamodb_endpoint(const struct new_nodes *nodes) {
    const struct new_node *first = &nodes->nodes[0];
    if (first->dynamodb_port != 0) {
        const int host_size = (int)(strrchr(first->address, ':') - first->address);
        printf("\nThe endpoint for DynamoDB clients:\n  http%s://%.*s:%u\n", nodes->speaks_tls ? "s" : "", host_size,
               first->address, first->dynamodb_port);
    }
}

static void tell_clients(const struct new_nodes *nodes) {
    if (!nodes->speaks_tls) {
        printf("\n"
               "Connect:\n"
               "  redis-cli -h %s -p %u\n",
               nodes->nodes[0].host, nodes->nodes[0].port);
        return;
    }
    const char *quote = quote_of(nodes->folder);
    printf("\n"
           "Connect with TLS and the password of the user 'default':\n"
           "  REDISCLI_AUTH=$(cat %s%s/password%s) redis-cli --tls --cacert %s%s/ca/ca.crt%s -h %s -p %u\n"
           "\n"
           "Keep %s/ca/ca.key off the nodes: anyone who has it can issue certificates for this cluster.\n",
           quote, nodes->folder, quote, quote, nodes->folder, quote, nodes->nodes[0].host, nodes->nodes[0].port,
           nodes->folder);
}

/* Scripts read standard output, so the advice goes to standard error. */
static void print_mode_advice(const struct new_nodes *nodes) {
    if (nodes->redis_mode == NULL) {
        (void)fflush(stdout);
        (void)fputs(
            "\n"
            "The cluster has 'redis-mode standalone', which suits most Redis clients. Applications that detect\n"
            "a cluster by themselves, such as Nchan and JuiceFS, need 'redis-mode single' in every node's\n"
            "gramme.conf. Choose before they store data; --redis-mode sets the mode of a new cluster.\n",
            stderr);
    }
}

static void tell_next(const struct new_nodes *nodes) {
    const struct new_node *first = &nodes->nodes[0];
    const char *quote = quote_of(nodes->member != NULL ? nodes->member : first->folder);
    tell_copies(nodes);
    tell_start(nodes);
    if (nodes->member != NULL) {
        if (nodes->founds_region) {
            printf("\nWhen all nodes of the new region are running, add it with its number of replicas:\n"
                   "  gramme cluster region add %s 3",
                   first->region);
        } else {
            printf("\nThe node waits until you add it to the cluster:\n  gramme cluster join %.8s", first->id);
        }
        printf(" --config %s%s%s\n"
               "  gramme cluster plan --config %s%s%s    # shows what will move, and the command to commit it\n",
               quote, nodes->member, quote, quote, nodes->member, quote);
        return;
    }
    printf("\n"
           "Check that the cluster is healthy:\n"
           "  gramme cluster wait-healthy --config %s%s%s\n",
           quote, first->config_path, quote);
    tell_page(nodes);
    tell_clients(nodes);
    print_dynamodb_endpoint(nodes);
    print_mode_advice(nodes);
}

/* --- The command ------------------------------------------------------------------------------------------------- */

static bool add_addresses(const struct command *command, const char *const *words, size_t count, uint32_t port,
                          struct new_nodes *nodes) {
    static const char *const here[] = {"127.0.0.1"};
    const char *const *addresses = count == 0 ? here : words;
    for (size_t i = 0; i < (count == 0 ? 1 : count); i++) {
        const char *slash = strchr(addresses[i], '/');
        if (!new_nodes_add(nodes, slash != NULL ? slash + 1 : addresses[i], (uint16_t)port)) {
            command_usage_error(command, "'%s' is not a valid HOST or HOST:PORT (the highest allowed port is %d)",
                                addresses[i], UINT16_MAX - 10000);
            return false;
        }
        if (slash != NULL &&
            (strchr(slash + 1, '/') != NULL ||
             !new_node_set_region(&nodes->nodes[i], view_of(addresses[i], (size_t)(slash - addresses[i]))))) {
            command_usage_error(command, "'%s' is not a valid REGION/HOST: " REGION_NAME_RULE, addresses[i]);
            return false;
        }
        if ((slash == NULL) != (strchr(addresses[0], '/') == NULL)) {
            command_usage_error(command, "only one of '%s' and '%s' has a region: write every address as REGION/HOST",
                                addresses[0], addresses[i]);
            return false;
        }
        nodes->nodes[i].is_here = config_is_loopback(nodes->nodes[i].address) || host_is_here(nodes->nodes[i].host);
    }
    return true;
}

static int make(const struct command *command, struct new_nodes *nodes, const char *folder) {
    int code = new_nodes_make(nodes, folder);
    if (code != EXIT_CODE_OK) {
        command_complain(command, "%s", nodes->error);
        return code;
    }
    if (nodes->count == 1) {
        printf("created %s%s for a node %s\n", nodes->nodes[0].staged, nodes->nodes[0].config_path,
               nodes->member != NULL ? "that will join an existing cluster" : "of a new cluster");
    } else {
        printf("created a new cluster of %zu nodes; the first is in %s%s\n", nodes->count, nodes->nodes[0].staged,
               nodes->nodes[0].folder);
    }
    tell_next(nodes);
    return EXIT_CODE_OK;
}

static int check_combination(const struct command *command, const struct option *options, size_t count,
                             bool is_service) {
    if (count > 1 && (options[JOIN].value != NULL || options[DATA].value != NULL)) {
        return command_usage_error(command, "%s can only be used with a single ADDRESS",
                                   options[JOIN].value != NULL ? "--join" : "--data");
    }
    const struct option *shared = &options[options[CONSISTENCY].value != NULL ? CONSISTENCY : REDIS_MODE];
    if (shared->value != NULL && options[JOIN].value != NULL) {
        return command_usage_error(command, "%s cannot be used with --join, which copies the cluster's", shared->name);
    }
    if (is_service && options[DATA].value != NULL) {
        return command_usage_error(command,
                                   "--data cannot be used with --service, which keeps its data in " SERVICE_DATA
                                   ": mount a disk there");
    }
    return EXIT_CODE_OK;
}

static bool has_local_folders(const struct command *command, const struct option *options) {
    return option_is_local(command, options[FOLDER].value, NULL) &&
           option_is_local(command, options[DATA].value, NULL) &&
           option_is_local(command, options[AUTHORITY].value, NULL);
}

static int run_init(const struct command *command, int argc, char **argv) {
    struct option options[OPTION_COUNT + 1] = {
        [FOLDER] = {"--folder", NULL},
        [PORT] = {"--port", NULL},
        [DATA] = {"--data", NULL},
        [ZONE] = {"--zone", NULL},
        [JOIN] = {"--join", NULL},
        [AUTHORITY] = {"--authority", NULL},
        [CONSISTENCY] = {"--consistency", NULL},
        [REDIS_MODE] = {"--redis-mode", NULL},
        [DYNAMODB_PORT] = {"--dynamodb-port", NULL},
    };
    const char *words[NEW_NODES_MOST];
    size_t count;
    uint32_t port = 7001;
    bool is_insecure = options_take_flag(&argc, argv, "--insecure");
    bool speaks_tls = options_take_flag(&argc, argv, "--tls");
    bool is_service = options_take_flag(&argc, argv, "--service");
    enum options_status status = options_parse(command, options, argc, argv, words, NEW_NODES_MOST, &count);
    if (status != OPTIONS_OK) {
        return status == OPTIONS_HELP ? EXIT_CODE_OK : EXIT_CODE_USAGE;
    }
    if (is_insecure && speaks_tls) {
        return command_usage_error(command, "--insecure and --tls cannot be used together");
    }
    if (check_combination(command, options, count, is_service) != EXIT_CODE_OK ||
        !has_local_folders(command, options) ||
        !option_choice(command, &options[CONSISTENCY], consistency_names, "eventual or linearizable") ||
        !option_choice(command, &options[REDIS_MODE], redis_mode_names, "standalone, single or cluster")) {
        return EXIT_CODE_USAGE;
    }
    if (options[AUTHORITY].value != NULL && options[JOIN].value == NULL) {
        command_complain(command, "warning: --authority has no effect without --join; this creates a new cluster");
    }
    struct new_nodes *nodes = calloc(1, sizeof(*nodes));
    if (nodes == NULL) {
        return EXIT_CODE_FAILURE;
    }
    nodes->zone = options[ZONE].value;
    nodes->data = options[DATA].value;
    nodes->member = options[JOIN].value;
    nodes->authority = options[AUTHORITY].value;
    nodes->is_linearizable =
        options[CONSISTENCY].value != NULL && strcmp(options[CONSISTENCY].value, "linearizable") == 0;
    nodes->redis_mode = options[REDIS_MODE].value;
    nodes->is_service = is_service;
    nodes->is_insecure = is_insecure;
    nodes->speaks_tls = speaks_tls;
    nodes->has_dynamodb_port = options[DYNAMODB_PORT].value != NULL;
    int code = EXIT_CODE_USAGE;
    if (option_number(command, &options[PORT], 1, UINT16_MAX - 10000, &port) &&
        option_number(command, &options[DYNAMODB_PORT], 0, UINT16_MAX - NEW_NODES_MOST, &nodes->dynamodb_port) &&
        add_addresses(command, words, count, port, nodes)) {
        code = make(command, nodes, options[FOLDER].value != NULL ? options[FOLDER].value : "gramme");
    }
    free(nodes);
    return code;
}

const struct command command_init = {
    .name = "init",
    .arguments = "[ADDRESS...] [--folder DIR] [--port P] [--zone Z] [--data DIR] [--tls | --insecure]\n"
                 "       gramme init [ADDRESS...] --service [OPTIONS]\n"
                 "       gramme init [ADDRESS] --join FILE [OPTIONS]",
    .summary = "create the configuration of a new node or cluster",
    .help = "Creates configuration files and data folders, then prints the next steps. Starts\n"
            "nothing and overwrites nothing.\n"
            "\n"
            "ADDRESS is the HOST or HOST:PORT at which clients and other nodes reach a node.\n"
            "One address creates a node in DIR. Several create a cluster in DIR/node1,\n"
            "DIR/node2 and so on. Without an address, the node listens on loopback.\n"
            "\n"
            "To span regions, write each address as REGION/HOST, such as east/10.0.0.1.\n"
            "Each region keeps three replicas of all data, and serves its own clients.\n"
            "\n"
            "If any address is not on loopback, all connections use TLS, with a new\n"
            "certificate authority in DIR/ca. The user 'default' then gets a password, which\n"
            "is written to DIR/password.\n"
            "\n"
            "  --folder DIR     where to put configuration and data (default: gramme)\n"
            "  --service        set up the package's systemd service: this machine's node\n"
            "                   goes to /etc/gramme and /var/lib/gramme, and the files for\n"
            "                   other machines go to DIR\n"
            "  --port P         the client port (default: 7001). The status page is at\n"
            "                   P+1000, the port for cluster-aware clients at P+5000, and the\n"
            "                   peer port at P+10000.\n"
            "  --dynamodb-port P\n"
            "                   serve the DynamoDB API on port P, such as 9001. Further nodes\n"
            "                   on the same host use P+1 and so on. The API is off by default\n"
            "                   and with 0; a node that joins serves it if FILE's node does.\n"
            "  --join FILE      create a node that will join an existing cluster; FILE is the\n"
            "                   configuration of one of its members. Its id, secret and\n"
            "                   keyspaces, the authority and ADDRESS are checked against the\n"
            "                   running cluster.\n"
            "  --zone Z         the node's zone (default: its host); a key's replicas are\n"
            "                   placed in different zones where possible\n"
            "  --data DIR       an empty folder for the data, such as a dedicated disk\n"
            "  --authority DIR  with --join: the certificate authority that signs the node's\n"
            "                   certificate, if it is not next to FILE\n"
            "  --consistency C  eventual (default), or linearizable, which makes locks and\n"
            "                   counters safe but needs a majority of a key's replicas. The\n"
            "                   first address's region is then the home region of all keys.\n"
            "  --redis-mode M   standalone (default), cluster, or single for clients such\n"
            "                   as Nchan, JuiceFS and Redis Commander, which must see no sign\n"
            "                   of a cluster\n"
            "  --tls            use TLS even on loopback\n"
            "  --insecure       serve other machines without passwords or encryption. Anyone\n"
            "                   who can reach the ports has full access.\n"
            "\n"
            "Exit codes: 0 success, 1 failure, 2 usage error, 3 the --join configuration is\n"
            "invalid.\n",
    .run = run_init,
};
