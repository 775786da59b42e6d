#include "cli/dev/dev_cluster.h"

#include "base/ensure.h"
#include "cli/command.h"
#include "cli/setup/ports.h"
#include "cli/random_id.h"
#include "server/system/memory.h"
#include "server/buffer_printf.h"
#include "server/storage/folder.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

static const char loopback[] = "127.0.0.1";

__attribute__((format(printf, 3, 4))) static bool fail(struct dev_cluster *cluster, int code, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(cluster->error, sizeof(cluster->error), format, arguments);
    va_end(arguments);
    cluster->exit_code = code;
    return false;
}

/* open_folder() has made sure that all paths in the cluster fit. */
static const char *join(char to[PATH_MAX], const char *folder, const char *name) {
    int size = snprintf(to, PATH_MAX, "%s/%s", folder, name);
    ENSURE(size > 0 && size < PATH_MAX);
    return to;
}

/* --- Folder and lock --------------------------------------------------------------------------------------------- */

static bool make_folder(struct dev_cluster *cluster, const char *path) {
    if (mkdir(path, 0700) != 0 && errno != EEXIST) {
        return fail(cluster, EXIT_CODE_FAILURE, "cannot create the folder %s: %s", path, strerror(errno));
    }
    return true;
}

static bool open_folder(struct dev_cluster *cluster, const char *folder) {
    if (!make_folder(cluster, folder)) {
        return false;
    }
    if (realpath(folder, cluster->folder) == NULL) {
        return fail(cluster, EXIT_CODE_FAILURE, "cannot use the folder %s: %s", folder, strerror(errno));
    }
    if (strlen(cluster->folder) > CONFIG_PATH_SIZE - 32 || strpbrk(cluster->folder, "\"\n\r\t") != NULL ||
        !config_can_hold(cluster->folder)) {
        return fail(cluster, EXIT_CODE_FAILURE, "the path %s is too long, or contains a quote, tab or line break",
                    cluster->folder);
    }
    return true;
}

static bool take_lock(struct dev_cluster *cluster) {
    char path[PATH_MAX];
    cluster->lock = open(join(path, cluster->folder, "lock"), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (cluster->lock < 0) {
        return fail(cluster, EXIT_CODE_FAILURE, "cannot open %s: %s", path, strerror(errno));
    }
    if (flock(cluster->lock, LOCK_EX | LOCK_NB) != 0) {
        return fail(cluster, EXIT_CODE_FAILURE,
                    errno == EWOULDBLOCK ? "another 'gramme dev' is running the cluster in %s" : "cannot lock %s",
                    cluster->folder);
    }
    return true;
}

/* In deep folders a node has none: such a path is short. */
static void name_socket(struct dev_node *node) {
    if (strlen(node->folder) + sizeof(SOCKET_NAME) < sizeof(node->unix_socket)) {
        (void)snprintf(node->unix_socket, sizeof(node->unix_socket), "%.*s/%s",
                       (int)(sizeof(node->unix_socket) - sizeof(SOCKET_NAME) - 1), node->folder, SOCKET_NAME);
    }
}

static void name_nodes(struct dev_cluster *cluster, uint32_t base_port) {
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct dev_node *node = &cluster->nodes[i];
        char name[16];
        snprintf(name, sizeof(name), "node%u", i + 1);
        join(node->folder, cluster->folder, name);
        join(node->config_path, node->folder, "gramme.conf");
        join(node->log_path, node->folder, "gramme.log");
        name_socket(node);
        node->client_port = (uint16_t)(base_port + i);
        node->http_port = port_for_page(loopback, node->client_port, NULL, 0);
        node->moved_port = (uint16_t)(base_port + i + CONFIG_MOVED_PORT_OFFSET);
        node->peer_port = (uint16_t)(base_port + i + DEV_PEER_PORT_STEP);
    }
}

static void assign_regions(struct dev_cluster *cluster) {
    static const char *const names[LIMIT_REGIONS] = {"east",      "west",      "north",     "south",
                                                     "northeast", "northwest", "southeast", "southwest"};
    for (uint32_t i = 0; cluster->region_count > 0 && i < cluster->node_count; i++) {
        struct dev_node *node = &cluster->nodes[i];
        snprintf(node->region, sizeof(node->region), "%s", names[i * cluster->region_count / cluster->node_count]);
        node->proxied_port = (uint16_t)(node->peer_port + cluster->node_count);
    }
}

/* --- Ports ------------------------------------------------------------------------------------------------------- */

static bool check_ports(struct dev_cluster *cluster) {
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        static const char *const whose[] = {"the clients", "the cluster clients", "the peers", "the peers"};
        const struct dev_node *node = &cluster->nodes[i];
        const uint16_t ports[] = {node->client_port, node->moved_port, node->peer_port, node->proxied_port};
        for (size_t j = 0; j < sizeof(ports) / sizeof(ports[0]); j++) {
            if (ports[j] != 0 && !port_is_free(loopback, ports[j])) {
                return fail(cluster, EXIT_CODE_FAILURE, "port %u of 127.0.0.1, for %s of node%u, cannot be used: %s%s",
                            ports[j], whose[j], i + 1, strerror(errno),
                            cluster->is_new ? "; choose another --base-port" : "");
            }
        }
    }
    return true;
}

static uint16_t wanted_dynamodb_port(const struct dev_cluster *cluster, const struct dev_shape *shape, uint32_t index) {
    if (!shape->has_dynamodb_port) {
        return (uint16_t)(cluster->nodes[index].client_port + DEV_DYNAMODB_PORT_STEP);
    }
    return (uint16_t)(shape->dynamodb_port == 0 ? 0 : shape->dynamodb_port + index);
}

static bool is_port_of_cluster(const struct dev_cluster *cluster, uint16_t port) {
    for (const struct dev_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        if (port == node->client_port || port == node->http_port || port == node->moved_port ||
            port == node->peer_port || port == node->proxied_port) {
            return true;
        }
    }
    return false;
}

/* Someone who only wants Redis should not be stopped by another program on a DynamoDB port. */
static void give_up_taken_dynamodb_ports(struct dev_cluster *cluster) {
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct dev_node *node = &cluster->nodes[i];
        if (node->dynamodb_port != 0 &&
            (is_port_of_cluster(cluster, node->dynamodb_port) || !port_is_free(loopback, node->dynamodb_port))) {
            (void)fprintf(stderr,
                          "gramme dev: warning: port %u of 127.0.0.1 is taken, so node%u does not serve the DynamoDB "
                          "API; choose another --dynamodb-port\n",
                          node->dynamodb_port, i + 1);
            node->dynamodb_port = 0;
        }
    }
}

/* --- A new cluster ----------------------------------------------------------------------------------------------- */

struct birth {
    char cluster[NODE_ID_TEXT_SIZE];
    char secret[NODE_ID_TEXT_SIZE];
    char dynamodb_secret[NODE_ID_TEXT_SIZE];
    char nodes[DEV_NODES_MOST][NODE_ID_TEXT_SIZE];
};

static void draw_birth(struct birth *birth, uint32_t nodes) {
    draw_id(birth->cluster);
    draw_id(birth->secret);
    draw_id(birth->dynamodb_secret);
    for (uint32_t i = 0; i < nodes; i++) {
        draw_id(birth->nodes[i]);
    }
}

static void write_regions(struct buffer *text, const struct dev_cluster *cluster, uint32_t replicas, uint32_t own) {
    if (cluster->region_count == 0) {
        buffer_printf(text, "replicas %u\n", replicas);
        return;
    }
    for (uint32_t i = 0; i < cluster->node_count; i += cluster->node_count / cluster->region_count) {
        buffer_printf(text, "region %s %u\n", cluster->nodes[i].region, replicas);
    }
    buffer_printf(text, "listen-peers 127.0.0.1:%u\n", cluster->nodes[own].proxied_port);
    for (const struct dev_node *other = cluster->nodes; other < cluster->nodes + cluster->node_count; other++) {
        if (strcmp(other->region, cluster->nodes[own].region) == 0) {
            buffer_printf(text, "peer-route 127.0.0.1:%u 127.0.0.1:%u\n", other->peer_port, other->proxied_port);
        }
    }
}

static void write_config(struct buffer *text, const struct dev_cluster *cluster, const struct birth *birth,
                         const struct dev_shape *shape, uint32_t own) {
    buffer_printf(text, "# Created by 'gramme dev'. After editing, validate it with 'gramme check-config FILE'.\n");
    buffer_printf(text, "cluster-id %s\ncluster-secret %s\nnode-id %s\n", birth->cluster, birth->secret,
                  birth->nodes[own]);
    config_append_path(text, "data", cluster->nodes[own].folder, "data");
    buffer_printf(text, "storage %s\n", shape->storage != NULL ? shape->storage : "rocksdb");
    buffer_printf(text, "durability %s\n", shape->durability != NULL ? shape->durability : "sync");
    buffer_printf(text, "shards %u\n", shape->shards != 0 ? shape->shards : 1);
    write_regions(text, cluster, shape->replicas != 0 ? shape->replicas : 3, own);
    if (shape->consistency != NULL && strcmp(shape->consistency, consistency_names[CONSISTENCY_LINEARIZABLE]) == 0) {
        buffer_printf(text, "consistency linearizable\n");
        if (cluster->region_count > 0) {
            buffer_printf(text, "home-region %s\n", cluster->nodes[0].region);
        }
    }
    if (shape->read_quorum != 0) {
        buffer_printf(text, "read-quorum %u\n", shape->read_quorum);
    }
    if (shape->write_quorum != 0) {
        buffer_printf(text, "write-quorum %u\n", shape->write_quorum);
    }
    if (cluster->nodes[own].unix_socket[0] != '\0') {
        config_append_path(text, "unix-socket", cluster->nodes[own].unix_socket, "");
    }
    buffer_printf(text, "http-port %u\n", cluster->nodes[own].http_port);
    buffer_printf(text, "dynamodb-port %u\ndynamodb-secret %s\n", cluster->nodes[own].dynamodb_port,
                  birth->dynamodb_secret);
    /* The nodes share one machine or cgroup, and each would otherwise size its cache as if it were alone. */
    buffer_printf(text, "object-buffer %llumb\n",
                  (unsigned long long)(memory_of_machine() / 3 / cluster->node_count >> 20) + 1);
    buffer_printf(text, "redis-mode %s\n", shape->redis_mode != NULL ? shape->redis_mode : "standalone");
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        buffer_printf(text, "member %s %s%slocal 1 127.0.0.1:%u 127.0.0.1:%u\n", birth->nodes[i],
                      cluster->nodes[i].region, cluster->region_count > 0 ? "/" : "", cluster->nodes[i].client_port,
                      cluster->nodes[i].peer_port);
    }
}

/* Nothing is made of options that contradict each other. */
static bool check_shape(struct dev_cluster *cluster, const struct birth *birth, const struct dev_shape *shape) {
    struct config config;
    struct config_error error;
    struct buffer text = {0};
    write_config(&text, cluster, birth, shape, 0);
    bool legal = config_parse(buffer_view(&text), "gramme.conf", &config, &error);
    buffer_release(&text);
    if (!legal) {
        const char *sentence = strstr(error.text, ": ");
        return fail(cluster, EXIT_CODE_USAGE, "these options conflict: %s",
                    sentence == NULL ? error.text : sentence + 2);
    }
    config_release(&config);
    return true;
}

/* Flushed to the disk: a power cut must not leave a node with data and without its identity. */
static bool write_file(struct dev_cluster *cluster, const char *path, struct view text) {
    (void)unlink(path); /* an interrupted attempt may have left it */
    return folder_write_file(path, text) ||
           fail(cluster, EXIT_CODE_FAILURE, "cannot write %s: %s", path, strerror(errno));
}

static bool make_node(struct dev_cluster *cluster, const struct birth *birth, const struct dev_shape *shape,
                      uint32_t own) {
    struct dev_node *node = &cluster->nodes[own];
    (void)node_id_from_text(birth->nodes[own], &node->id);
    struct buffer text = {0};
    write_config(&text, cluster, birth, shape, own);
    const bool is_written =
        make_folder(cluster, node->folder) && write_file(cluster, node->config_path, buffer_view(&text));
    buffer_release(&text);
    return is_written;
}

static bool is_there(const struct dev_node *node, const char *name) {
    char path[PATH_MAX];
    return access(join(path, node->folder, name), F_OK) == 0;
}

/* What a try that was cut short has left is none of another cluster's. */
static bool check_folders(struct dev_cluster *cluster) {
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const struct dev_node *node = &cluster->nodes[i];
        if (is_there(node, "data")) {
            return fail(cluster, EXIT_CODE_FAILURE,
                        "%s has data, but %s/cluster is missing, so it may belong to another cluster: choose another "
                        "--data folder",
                        node->folder, cluster->folder);
        }
    }
    return true;
}

static bool make_cluster(struct dev_cluster *cluster, const char *marker, const struct dev_shape *shape) {
    struct birth birth;
    cluster->is_new = true;
    cluster->node_count = (shape->nodes != 0 ? shape->nodes : 3) * (shape->regions != 0 ? shape->regions : 1);
    cluster->region_count = shape->regions;
    if (shape->regions != 0 && cluster->node_count > DEV_NODES_MOST / 2) {
        return fail(cluster, EXIT_CODE_USAGE, "--nodes counts for each region, which makes %u nodes; the limit is %d",
                    cluster->node_count, DEV_NODES_MOST / 2);
    }
    draw_birth(&birth, cluster->node_count);
    name_nodes(cluster, shape->base_port != 0 ? shape->base_port : 7001);
    assign_regions(cluster);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct dev_node *node = &cluster->nodes[i];
        node->dynamodb_port = node->configured_dynamodb_port = wanted_dynamodb_port(cluster, shape, i);
    }
    bool is_made = check_shape(cluster, &birth, shape) && check_folders(cluster) && check_ports(cluster);
    for (uint32_t i = 0; is_made && i < cluster->node_count; i++) {
        is_made = make_node(cluster, &birth, shape, i);
    }
    char text[64];
    snprintf(text, sizeof(text), "nodes %u\nbase-port %u\n", cluster->node_count, cluster->nodes[0].client_port);
    return is_made && write_file(cluster, marker, view_of_string(text));
}

/* --- One that is there ------------------------------------------------------------------------------------------- */

static bool compare_text(struct dev_cluster *cluster, const char *option, const char *asked, const char *present) {
    return asked == NULL || strcmp(asked, present) == 0 ||
           fail(cluster, EXIT_CODE_USAGE,
                "the cluster in %s has --%s %s, not %s: leave the option out to start it as it is, or choose another "
                "--data folder for a new one",
                cluster->folder, option, present, asked);
}

static bool compare_number(struct dev_cluster *cluster, const char *option, uint32_t asked, uint32_t present) {
    char asked_text[16];
    char present_text[16];
    snprintf(asked_text, sizeof(asked_text), "%u", asked);
    snprintf(present_text, sizeof(present_text), "%u", present);
    return asked == 0 || compare_text(cluster, option, asked_text, present_text);
}

static bool compare_shape(struct dev_cluster *cluster, const struct config *config, const struct dev_shape *shape) {
    const struct keyspace *defaults = &config->keyspaces.keyspaces[0];
    return compare_number(cluster, "nodes", shape->nodes,
                          cluster->node_count / (cluster->region_count > 0 ? cluster->region_count : 1)) &&
           compare_number(cluster, "regions", shape->regions, cluster->region_count) &&
           compare_number(cluster, "shards", shape->shards, config->shards) &&
           compare_number(cluster, "replicas", shape->replicas, config->replicas) &&
           compare_number(cluster, "read-quorum", shape->read_quorum, defaults->read_quorum) &&
           compare_number(cluster, "write-quorum", shape->write_quorum, defaults->write_quorum) &&
           compare_text(cluster, "storage", shape->storage,
                        config->storage == CONFIG_STORAGE_MEMORY ? "memory" : "rocksdb") &&
           compare_text(cluster, "durability", shape->durability, durability_names[defaults->durability]) &&
           compare_text(cluster, "consistency", shape->consistency, consistency_names[defaults->consistency]) &&
           compare_text(cluster, "redis-mode", shape->redis_mode, redis_mode_names[config->redis_mode]);
}

static void load_dynamodb_port(struct dev_cluster *cluster, struct dev_node *node, const struct config *config,
                               const struct dev_shape *shape) {
    if (config_has_setting(config, "listen-dynamodb")) {
        return; /* the user has chosen an address, and the node reports any problem with it */
    }
    node->configured_dynamodb_port = (uint16_t)config->dynamodb_port;
    node->dynamodb_port = shape->has_dynamodb_port
                              ? wanted_dynamodb_port(cluster, shape, (uint32_t)(node - cluster->nodes))
                              : node->configured_dynamodb_port;
}

/* The files may have been edited; what they say is taken, if it still is a cluster of this folder. */
static bool load_node(struct dev_cluster *cluster, struct dev_node *node, const struct dev_shape *shape) {
    struct config config;
    struct config_error error;
    char host[MEMBER_ADDRESS_SIZE];
    if (!config_load(node->config_path, &config, &error)) {
        return fail(cluster, EXIT_CODE_CONFIGURATION, "%s", error.text);
    }
    const struct member *self = &config.members[config.self];
    size_t folder_size = strlen(node->folder);
    if (config.storage != CONFIG_STORAGE_MEMORY &&
        (strncmp(config.data, node->folder, folder_size) != 0 || config.data[folder_size] != '/')) {
        fail(cluster, EXIT_CODE_CONFIGURATION,
             "%s keeps its data in %s, outside of its folder: was the cluster moved or copied? Correct 'data' "
             "in all its gramme.conf files",
             node->config_path, config.data);
    } else if (config.member_count != cluster->node_count) {
        fail(cluster, EXIT_CODE_CONFIGURATION, "%s has %zu members, but the cluster has %u nodes", node->config_path,
             config.member_count, cluster->node_count);
    } else if (config.region_count > 0 && (config.tls.peers != CONFIG_PEERS_PLAIN ||
                                           !config_split_address(config.listen_peers, host, &node->proxied_port))) {
        fail(cluster, EXIT_CODE_CONFIGURATION,
             "%s: the proxy between the regions needs listen-peers, and cannot relay tls-peers", node->config_path);
    } else {
        cluster->region_count = (uint32_t)config.region_count;
        node->id = self->id;
        snprintf(node->region, sizeof(node->region), "%.*s",
                 config.region_count > 0 ? (int)strcspn(self->zone, "/") : 0, self->zone);
        bool split = config_split_address(self->client_address, host, &node->client_port) &&
                     config_split_address(self->peer_address, host, &node->peer_port);
        memcpy(node->unix_socket, config.unix_socket, sizeof(node->unix_socket));
        node->http_port = port_is_free(loopback, (uint16_t)config.http_port) ? (uint16_t)config.http_port : 0;
        node->moved_port = config.moved_port_offset == 0 ? 0 : (uint16_t)(node->client_port + config.moved_port_offset);
        load_dynamodb_port(cluster, node, &config, shape);
        (void)(split ? compare_shape(cluster, &config, shape)
                     : fail(cluster, EXIT_CODE_CONFIGURATION, "%s: bad address", node->config_path));
    }
    config_release(&config);
    return cluster->exit_code == EXIT_CODE_OK;
}

static bool load_cluster(struct dev_cluster *cluster, const char *marker, const struct dev_shape *shape) {
    unsigned nodes = 0;
    unsigned base_port = 0;
    FILE *file = fopen(marker, "re");
    int read = file == NULL ? 0 : fscanf(file, "nodes %u base-port %u", &nodes, &base_port);
    if (file != NULL) {
        fclose(file);
    }
    if (read != 2 || nodes < 1 || nodes > DEV_NODES_MOST || base_port < 1 || base_port > UINT16_MAX) {
        return fail(cluster, EXIT_CODE_CONFIGURATION,
                    "%s is damaged or was not written by 'gramme dev': choose another --data folder", marker);
    }
    cluster->node_count = nodes;
    bool is_loaded = compare_number(cluster, "base-port", shape->base_port, base_port);
    name_nodes(cluster, base_port);
    for (uint32_t i = 0; is_loaded && i < nodes; i++) {
        is_loaded = load_node(cluster, &cluster->nodes[i], shape);
    }
    return is_loaded && check_ports(cluster);
}

int dev_cluster_open(struct dev_cluster *cluster, const char *folder, const struct dev_shape *shape) {
    memset(cluster, 0, sizeof(*cluster));
    cluster->lock = -1;
    char marker[PATH_MAX];
    if (open_folder(cluster, folder) && take_lock(cluster)) {
        const bool exists = access(join(marker, cluster->folder, "cluster"), F_OK) == 0;
        if (exists ? load_cluster(cluster, marker, shape) : make_cluster(cluster, marker, shape)) {
            give_up_taken_dynamodb_ports(cluster);
        }
    }
    return cluster->exit_code;
}

void dev_cluster_close(struct dev_cluster *cluster) {
    if (cluster->lock >= 0) {
        close(cluster->lock);
        cluster->lock = -1;
    }
}
