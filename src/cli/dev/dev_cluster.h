/* The folder of a cluster for development: DIR/node1/gramme.conf and so on, all on 127.0.0.1, and DIR/cluster, which is
 * written last and says that the rest is complete. DIR/lock is held while a cluster runs. */
#ifndef GRAMME_CLI_DEV_DEV_CLUSTER_H
#define GRAMME_CLI_DEV_DEV_CLUSTER_H

#include "server/config/config.h"

#include <limits.h>

/* From the port for clients to that for other nodes. That of the page: cli/setup/ports.h. */
enum { DEV_PEER_PORT_STEP = 10000 };
enum { DEV_DYNAMODB_PORT_STEP = 2000 };

/* A node's unix-socket, in its folder. */
#define SOCKET_NAME "clients.sock"

enum { DEV_NODES_MOST = 64, DEV_ERROR_SIZE = PATH_MAX + 512 };

/* What was asked for on the command line. Zero and NULL: not said. */
struct dev_shape {
    uint32_t nodes; /* in each region */
    uint32_t regions;
    uint32_t base_port;
    uint32_t dynamodb_port; /* of the first node; 0 turns the API off */
    bool has_dynamodb_port;
    uint32_t shards;
    uint32_t replicas;
    uint32_t read_quorum;
    uint32_t write_quorum;
    const char *storage;
    const char *durability;
    const char *consistency;
    const char *redis_mode;
};

struct dev_node {
    char folder[PATH_MAX];
    char config_path[PATH_MAX];
    char log_path[PATH_MAX];
    char unix_socket[CONFIG_SOCKET_PATH_SIZE]; /* empty: there is none */
    uint16_t client_port;
    uint16_t http_port;  /* 0: there is none */
    uint16_t moved_port; /* 0: there is none */
    uint16_t peer_port;
    uint16_t dynamodb_port;            /* 0: there is none in this run */
    uint16_t configured_dynamodb_port; /* if it is another, the node's environment overrides it */
    /* In a cluster with regions, `peer_port` belongs to the proxy (cli/dev/dev_network.h). */
    uint16_t proxied_port; /* where the node itself listens; 0 without regions */
    struct node_id id;
    char region[REGION_NAME_SIZE];
};

struct dev_cluster {
    char folder[PATH_MAX]; /* absolute */
    int lock;              /* descriptor, -1 when not held */
    bool is_new;
    uint32_t node_count;
    uint32_t region_count; /* 0: it has no regions */
    struct dev_node nodes[DEV_NODES_MOST];
    int exit_code;
    char error[DEV_ERROR_SIZE]; /* a sentence, after a failure */
};

/* Makes the folder if it isn't there, and locks it: fails while another one runs this cluster. Then makes the cluster
 * of that shape in it; or takes the one that is there as it is, if nothing that the shape says contradicts it. Returns
 * an exit code. */
int dev_cluster_open(struct dev_cluster *cluster, const char *folder, const struct dev_shape *shape);
void dev_cluster_close(struct dev_cluster *cluster);

#endif
