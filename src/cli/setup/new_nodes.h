/* The folders of nodes that are yet to start, as `gramme init` makes them: DIR/gramme.conf and DIR/data of one, or
 * DIR/node1 and so on of several, which are the members that a cluster is born with. Each folder can be moved to its
 * node's machine, to the same path.
 *
 * A cluster that other machines reach speaks TLS: then its authority is DIR/ca, and DIR/password has that of `default`.
 *
 * Nodes for the installed service (cli/setup/service.h) have their places. That of this machine is made there; those of
 * others are DIR/HOST/etc/gramme and DIR/HOST/var/lib/gramme until they are brought to theirs. */
#ifndef GRAMME_CLI_SETUP_NEW_NODES_H
#define GRAMME_CLI_SETUP_NEW_NODES_H

#include "server/config/config.h"

#include <limits.h>

enum { NEW_NODES_MOST = 64, NEW_NODES_ERROR_SIZE = PATH_MAX + CONFIG_ERROR_SIZE };

struct new_node {
    char id[NODE_ID_TEXT_SIZE];
    char zone[MEMBER_ZONE_SIZE];
    char region[REGION_NAME_SIZE];     /* may be empty; otherwise the zone begins with it */
    char address[MEMBER_ADDRESS_SIZE]; /* for clients */
    char host[MEMBER_ADDRESS_SIZE];    /* the two parts of that address */
    uint16_t port;
    char peer_address[MEMBER_ADDRESS_SIZE];
    uint16_t http_port;     /* of its page; 0: none */
    uint16_t dynamodb_port; /* 0: none */
    char folder[PATH_MAX];  /* as its machine knows it */
    char config_path[PATH_MAX];
    bool is_here;          /* an address of this machine; the caller's to say */
    char staged[PATH_MAX]; /* what stands before its paths on this machine; mostly empty */
};

struct new_nodes {
    const char *zone;       /* NULL: each machine is one */
    const char *data;       /* of a single one; NULL: in its folder */
    const char *member;     /* configuration of a member of the cluster that it is to join; NULL: it is a new one */
    const char *authority;  /* folder of the one that signs for it; NULL: to be found beside the member's */
    const char *redis_mode; /* of a new cluster; NULL: standalone */
    uint32_t dynamodb_port; /* of the first node on each machine; 0: none */
    bool has_dynamodb_port; /* false: none, or with `member` the same distance from the client port as there */
    bool is_linearizable;   /* the default keyspace of a new cluster */
    bool is_service;        /* each is that of the installed package */
    bool is_insecure;       /* everything that can reach them is trusted */
    bool speaks_tls;        /* as wished; then as it became */
    bool founds_region;     /* the node joins a region that the cluster does not have yet */
    char folder[PATH_MAX];  /* of them all */
    char authority_path[PATH_MAX];
    char trusted[CONFIG_PATH_SIZE];   /* the file with the authorities that the members trust; may be empty */
    char password[NODE_ID_TEXT_SIZE]; /* of a new cluster's `default` */
    size_t count;
    struct new_node nodes[NEW_NODES_MOST];
    char error[NEW_NODES_ERROR_SIZE]; /* a sentence, after a failure */
};

/* HOST, or HOST:PORT; false when it is neither. */
bool new_nodes_add(struct new_nodes *nodes, const char *address, uint16_t usual_port);
/* Puts the name in front of the node's zone. False if the name is not valid. */
bool new_node_set_region(struct new_node *node, struct view name);
/* Draws their ids, and makes the folders. Nothing is overwritten, and nothing made of what a node would refuse. Returns
 * an exit code. */
int new_nodes_make(struct new_nodes *nodes, const char *folder);
/* Stores the message in `nodes->error`, and returns `code`. */
__attribute__((format(printf, 3, 4))) int new_nodes_fail(struct new_nodes *nodes, int code, const char *format, ...);

#endif
