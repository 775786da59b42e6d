#include "cli/command.h"
#include "cli/dev/dev_cluster.h"
#include "cli/dev/dev_network.h"
#include "cli/dev/dev_nodes.h"
#include "cli/options.h"
#include "server/system/clock.h"
#include "server/config/quantities.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { START_TIMEOUT_MS = 60000, PROBE_EACH_MS = 50, STOP_TIMEOUT_MS = 15000 };

enum { DELAY_MS_DEFAULT = 80, DELAY_MS_MAX = 1000 };

#define REGIONS_FOLDER "gramme-regions"

static void print_regions(const struct dev_cluster *cluster, uint32_t delay_ms) {
    printf("\nThe regions are %u ms apart (round trip):", delay_ms);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        if (i == 0 || strcmp(cluster->nodes[i].region, cluster->nodes[i - 1].region) != 0) {
            printf("\n  %-10s ports", cluster->nodes[i].region);
        }
        printf(" %u", cluster->nodes[i].client_port);
    }
    printf("\nSeparate them with the following command, and reconnect them with 'heal' in place of 'separate':\n"
           "  gramme dev separate --data '");
    for (const char *at = cluster->folder; *at != '\0'; at++) {
        (void)fputs(*at == '\'' ? "'\\''" : (char[]){*at, '\0'}, stdout);
    }
    printf("'\n");
}

static void print_table(const struct dev_nodes *nodes) {
    const struct dev_cluster *cluster = nodes->cluster;
    printf("%-8s%-24s%-24s%-10s%s\n", "node", "clients", "peers", "pid", "folder");
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const struct dev_node *node = &cluster->nodes[i];
        char name[16];
        char clients[24];
        char peers[24];
        snprintf(name, sizeof(name), "node%u", i + 1);
        snprintf(clients, sizeof(clients), "127.0.0.1:%u", node->client_port);
        snprintf(peers, sizeof(peers), "127.0.0.1:%u", node->peer_port);
        printf("%-8s%-24s%-24s%-10d%s\n", name, clients, peers, (int)nodes->processes[i].child.pid, node->folder);
    }
    printf("\nTry: redis-cli -c -p %u    Stop with Ctrl-C.\n", cluster->nodes[0].client_port);
    if (cluster->nodes[0].http_port != 0) {
        printf("Status page: http://127.0.0.1:%u/\n", cluster->nodes[0].http_port);
    }
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        if (cluster->nodes[i].dynamodb_port != 0) {
            printf("DynamoDB endpoint: http://127.0.0.1:%u\n", cluster->nodes[i].dynamodb_port);
            break;
        }
    }
}

static void print_unready(const struct dev_nodes *nodes) {
    for (uint32_t i = 0; i < nodes->cluster->node_count; i++) {
        if (!nodes->processes[i].is_ready) {
            fprintf(stderr, "gramme dev: node%u is not ready after %d s; see %s\n", i + 1, START_TIMEOUT_MS / 1000,
                    nodes->cluster->nodes[i].log_path);
        }
    }
}

/* Until all are ready (OK), one died (FAILURE), the time is over (UNREACHABLE), or a signal asks to stop, in which case
 * *ret_stopped. */
static int await_readiness(struct dev_nodes *nodes, bool *ret_stopped) {
    int64_t deadline_ms = clock_now_ms() + START_TIMEOUT_MS;
    while (clock_now_ms() < deadline_ms) {
        if (dev_nodes_are_ready(nodes)) {
            return EXIT_CODE_OK;
        }
        if (dev_nodes_wait(nodes, PROBE_EACH_MS) == DEV_EVENT_STOP) {
            *ret_stopped = true;
            return EXIT_CODE_OK;
        }
        if (dev_nodes_running(nodes) < nodes->cluster->node_count) {
            return EXIT_CODE_FAILURE;
        }
    }
    print_unready(nodes);
    return EXIT_CODE_UNREACHABLE;
}

static int watch(struct dev_nodes *nodes) {
    while (dev_nodes_wait(nodes, -1) != DEV_EVENT_STOP) {
        if (dev_nodes_running(nodes) == 0) {
            fprintf(stderr, "gramme dev: all nodes have exited\n");
            return EXIT_CODE_FAILURE;
        }
    }
    printf("stopping %u nodes\n", dev_nodes_running(nodes));
    fflush(stdout);
    return EXIT_CODE_OK;
}

static int run_nodes(const struct dev_cluster *cluster, uint32_t delay_ms) {
    struct dev_nodes nodes;
    bool stopped = false;
    dev_nodes_init(&nodes, cluster);
    bool has_started = dev_nodes_start(&nodes);
    struct dev_network *network = NULL;
    if (has_started && cluster->region_count > 0) {
        network = dev_network_start(cluster, delay_ms); /* after the forks, because it starts a thread */
        has_started = network != NULL;
        if (!has_started) {
            fprintf(stderr, "gramme dev: cannot start the proxy between the regions: %s\n", strerror(errno));
        }
    }
    int code = has_started ? await_readiness(&nodes, &stopped) : EXIT_CODE_FAILURE;
    if (code == EXIT_CODE_OK && !stopped) {
        print_table(&nodes);
        if (network != NULL) {
            print_regions(cluster, delay_ms);
        }
        printf("ready\n");
        fflush(stdout);
        code = watch(&nodes);
    }
    bool clean = dev_nodes_stop(&nodes, STOP_TIMEOUT_MS);
    dev_network_stop(network);
    return code == EXIT_CODE_OK && !clean ? EXIT_CODE_FAILURE : code;
}

enum {
    NODES,
    DATA,
    BASE_PORT,
    DYNAMODB_PORT,
    STORAGE,
    DURABILITY,
    CONSISTENCY,
    REDIS_MODE,
    SHARDS,
    REPLICAS,
    READ_QUORUM,
    WRITE_QUORUM,
    REGIONS,
    DELAY,
    OPTION_COUNT
};

static bool read_shape(const struct command *command, const struct option *options, struct dev_shape *shape) {
    static const char *const storages[] = {"rocksdb", "memory", NULL};
    const uint32_t last_port = UINT16_MAX - DEV_PEER_PORT_STEP - DEV_NODES_MOST;
    *shape = (struct dev_shape){.has_dynamodb_port = options[DYNAMODB_PORT].value != NULL,
                                .storage = options[STORAGE].value,
                                .durability = options[DURABILITY].value,
                                .consistency = options[CONSISTENCY].value,
                                .redis_mode = options[REDIS_MODE].value};
    if (options[DATA].value == NULL || options[DATA].value[0] == '\0') {
        command_usage_error(command, "--data DIR is missing");
        return false;
    }
    return option_is_local(command, options[DATA].value, NULL) &&
           option_number(command, &options[NODES], 1, DEV_NODES_MOST, &shape->nodes) &&
           option_number(command, &options[REGIONS], 2, LIMIT_REGIONS, &shape->regions) &&
           option_number(command, &options[BASE_PORT], 1024, last_port, &shape->base_port) &&
           option_number(command, &options[DYNAMODB_PORT], 0, UINT16_MAX - DEV_NODES_MOST, &shape->dynamodb_port) &&
           option_number(command, &options[SHARDS], 1, LIMIT_SHARDS, &shape->shards) &&
           option_number(command, &options[REPLICAS], 1, LIMIT_REPLICAS, &shape->replicas) &&
           option_number(command, &options[READ_QUORUM], 1, LIMIT_REPLICAS, &shape->read_quorum) &&
           option_number(command, &options[WRITE_QUORUM], 1, LIMIT_REPLICAS, &shape->write_quorum) &&
           option_choice(command, &options[STORAGE], storages, "rocksdb or memory") &&
           option_choice(command, &options[DURABILITY], durability_names, "sync, interval or none") &&
           option_choice(command, &options[CONSISTENCY], consistency_names, "eventual or linearizable") &&
           option_choice(command, &options[REDIS_MODE], redis_mode_names, "standalone, single or cluster");
}

static int run_cluster(const struct command *command, const char *folder, const struct dev_shape *shape,
                       uint32_t delay_ms) {
    struct dev_cluster *cluster = calloc(1, sizeof(*cluster));
    if (cluster == NULL) {
        return EXIT_CODE_FAILURE;
    }
    int code = dev_cluster_open(cluster, folder, shape);
    if (code != EXIT_CODE_OK) {
        command_complain(command, "%s", cluster->error);
    } else {
        printf("%s cluster of %u nodes in %s\n", cluster->is_new ? "new" : "existing", cluster->node_count,
               cluster->folder);
        code = run_nodes(cluster, delay_ms);
    }
    dev_cluster_close(cluster);
    free(cluster);
    return code;
}

static int switch_network(const struct command *command, int argc, char **argv) {
    struct option options[] = {{"--data", NULL}, {NULL, NULL}};
    bool separates = strcmp(argv[0], "separate") == 0;
    size_t words;
    enum options_status status = options_parse(command, options, argc, argv, NULL, 0, &words);
    if (status != OPTIONS_OK) {
        return status == OPTIONS_HELP ? EXIT_CODE_OK : EXIT_CODE_USAGE;
    }
    const char *folder = options[0].value != NULL ? options[0].value : REGIONS_FOLDER;
    if (!option_is_local(command, folder, NULL)) {
        return EXIT_CODE_USAGE;
    }
    const char *problem = dev_network_set_separated(folder, separates);
    if (problem != NULL) {
        return command_fail(command, "%s: %s", folder, problem);
    }
    puts(separates ? "the regions are separated" : "the regions can reach each other again");
    return EXIT_CODE_OK;
}

static int run_dev(const struct command *command, int argc, char **argv) {
    if (argc > 1 && (strcmp(argv[1], "separate") == 0 || strcmp(argv[1], "heal") == 0)) {
        return switch_network(command, argc - 1, argv + 1);
    }
    const char *variable = getenv("GRAMME_REDIS_MODE");
    char default_mode[32];
    (void)snprintf(default_mode, sizeof(default_mode), "%s", variable != NULL ? variable : "");
    config_clear_environment(); /* one node's folder or port must not apply to all of them */
    struct option options[OPTION_COUNT + 1] = {
        [NODES] = {"--nodes", NULL},
        [DATA] = {"--data", NULL},
        [BASE_PORT] = {"--base-port", NULL},
        [DYNAMODB_PORT] = {"--dynamodb-port", NULL},
        [STORAGE] = {"--storage", NULL},
        [DURABILITY] = {"--durability", NULL},
        [CONSISTENCY] = {"--consistency", NULL},
        [REDIS_MODE] = {"--redis-mode", NULL},
        [SHARDS] = {"--shards", NULL},
        [REPLICAS] = {"--replicas", NULL},
        [READ_QUORUM] = {"--read-quorum", NULL},
        [WRITE_QUORUM] = {"--write-quorum", NULL},
        [REGIONS] = {"--regions", NULL},
        [DELAY] = {"--delay", NULL},
    };
    size_t words;
    enum options_status status = options_parse(command, options, argc, argv, NULL, 0, &words);
    if (status != OPTIONS_OK) {
        return status == OPTIONS_HELP ? EXIT_CODE_OK : EXIT_CODE_USAGE;
    }
    const char *delay = options[DELAY].value;
    uint64_t delay_ms = DELAY_MS_DEFAULT;
    if (delay != NULL && options[REGIONS].value == NULL) {
        return command_usage_error(command, "--delay can only be used with --regions");
    }
    if (delay != NULL && (!duration_from_text(view_of_string(delay), UNIT_MS, &delay_ms) || delay_ms > DELAY_MS_MAX)) {
        return command_usage_error(command, "--delay must be a time from 0ms to %dms, not '%s'", DELAY_MS_MAX, delay);
    }
    if (options[REGIONS].value != NULL && options[DATA].value == NULL) {
        options[DATA].value = REGIONS_FOLDER;
    }
    if (options[REDIS_MODE].value == NULL && default_mode[0] != '\0') {
        options[REDIS_MODE].value = default_mode;
    }
    struct dev_shape shape;
    if (!read_shape(command, options, &shape)) {
        return EXIT_CODE_USAGE;
    }
    return run_cluster(command, options[DATA].value, &shape, (uint32_t)delay_ms);
}

const struct command command_dev = {
    .name = "dev",
    .arguments = "--data DIR [--nodes N] [OPTIONS]\n"
                 "       gramme dev --regions R [--delay TIME] [OPTIONS]\n"
                 "       gramme dev separate | heal [--data DIR]",
    .summary = "run a development cluster on this machine",
    .help = "Runs the cluster in DIR on loopback until Ctrl-C or SIGTERM, and creates it\n"
            "first if it does not exist. When all nodes are serving, prints a table of them\n"
            "and the word 'ready' on a line of its own. A node that dies is reported but not\n"
            "restarted. Node K keeps its gramme.conf, its gramme.log and its data in\n"
            "DIR/nodeK.\n"
            "\n"
            "  --data DIR        the cluster's folder, which is created if needed\n"
            "  --nodes N         the number of nodes (default: 3)\n"
            "  --regions R       run R regions (2 to 8) of N nodes each: east, west and so\n"
            "                    on. DIR then defaults to " REGIONS_FOLDER ".\n"
            "  --delay TIME      the round trip between regions in this run (default: 80ms)\n"
            "  --base-port P     the client port of node 1 (default: 7001); node K uses\n"
            "                    P+K-1. A node's status page is at its client port + 1000,\n"
            "                    its port for cluster-aware clients at + 5000, and its peer\n"
            "                    port at + 10000.\n"
            "  --dynamodb-port P\n"
            "                    the port of node 1 for the DynamoDB API (default: its\n"
            "                    client port + 2000); node K uses P+K-1. 0 turns the API off.\n"
            "                    For an existing cluster, it applies only to this run.\n"
            "  --storage S       rocksdb (default), or memory, which loses a node's data when\n"
            "                    the node stops\n"
            "  --durability D    when a replica acknowledges a write: sync (default) after\n"
            "                    fsync, interval once the operating system has it, none once\n"
            "                    it is in memory\n"
            "  --consistency C   eventual (default), or linearizable, which makes locks and\n"
            "                    counters safe but needs a majority of a key's replicas. With\n"
            "                    --regions, east is then the home region of all keys.\n"
            "  --redis-mode M    standalone (default), cluster, or single for clients such\n"
            "                    as Redis Commander that must see no sign of a cluster\n"
            "  --shards S        shards (threads) per node (default: 1)\n"
            "  --replicas N      copies of each key (default: 3)\n"
            "  --read-quorum R   replicas that must answer a read (default: N/2+1)\n"
            "  --write-quorum W  replicas that must acknowledge a write (default: N/2+1)\n"
            "\n"
            "While regions are running, 'gramme dev separate' takes the network between them\n"
            "down, and 'gramme dev heal' brings it back.\n"
            "\n"
            "An existing cluster keeps its settings: options that contradict them are\n"
            "refused.\n"
            "\n"
            "Exit codes: 0 stopped cleanly, 1 failure, 2 usage error, 3 invalid\n"
            "configuration, 4 the nodes did not become ready.\n",
    .run = run_dev,
};
