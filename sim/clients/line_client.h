/* A client that sends inline commands, one request at a time, each to a random node. */
#ifndef GRAMME_SIM_CLIENTS_LINE_CLIENT_H
#define GRAMME_SIM_CLIENTS_LINE_CLIENT_H

#include "sim/world/cluster.h"
#include "wire/resp/resp_reader.h"

/* The owner sets the members before `session`, and leaves the others zero. */
struct line_client {
    struct cluster *cluster;
    struct rng *rng;
    uint32_t avoided_regions; /* a bit for each region whose nodes it does not use */
    struct node *only_node;   /* NULL: any */
    uint32_t think_ms;        /* the longest pause between requests; 0: 40 ms */
    uint32_t patience_ms;     /* for a reply; 0: four seconds */
    /* Appends the next request, or nothing. Each of its commands ends with a newline. */
    void (*ask)(struct line_client *client, struct buffer *request);
    /* Gets the reply to the last of those commands, or NULL if none came or it is INDOUBT. */
    void (*take)(struct line_client *client, const struct resp_reply *reply);
    /* Gets the replies to the other commands. It may be NULL. */
    void (*take_earlier)(struct line_client *client, const struct resp_reply *reply);

    struct sim_session session;
    struct world_event next;
    struct buffer input;
    uint32_t replies_left;
};

void line_client_start(struct line_client *client);
/* It can be started again. */
void line_client_stop(struct line_client *client);

#endif
