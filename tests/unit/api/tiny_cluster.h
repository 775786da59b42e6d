/* Three nodes of one shard each, with memory for a disk and no front end. Their network loses and delays nothing. */
#ifndef GRAMME_TESTS_UNIT_API_TINY_CLUSTER_H
#define GRAMME_TESTS_UNIT_API_TINY_CLUSTER_H

#include "core/shard.h"

enum { TINY_NODES = 3, TINY_CONNECTIONS_MAX = 32 };

struct tiny_node {
    struct tiny_cluster *cluster;
    struct memory_leaf *leaf;
    struct store *store;
    struct shard *shard;
};

struct tiny_connection {
    struct tiny_node *nodes[2]; /* the one that has dialled is first */
    struct link *links[2];      /* the second is NULL until the connection has been accepted */
};

struct tiny_cluster {
    struct moment moment;
    struct membership log;
    struct ring *ring;
    struct keyspace_table keyspaces;
    struct tiny_node nodes[TINY_NODES];
    struct tiny_connection connections[TINY_CONNECTIONS_MAX];
    uint32_t connection_count;
};

/* Returns when all nodes are ready. */
struct tiny_cluster *tiny_cluster_new(void);
/* A test may free a shard itself before this, and set it to NULL. */
void tiny_cluster_free(struct tiny_cluster *cluster);
void tiny_cluster_run(struct tiny_cluster *cluster, uint32_t ms);

#endif
