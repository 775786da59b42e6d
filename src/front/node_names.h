/* A node's id and address in the forms that Redis clients expect. */
#ifndef GRAMME_FRONT_NODE_NAMES_H
#define GRAMME_FRONT_NODE_NAMES_H

#include "base/identity.h"
#include "base/view.h"

struct node_address {
    struct view host; /* without brackets */
    uint64_t port;
};

/* Takes "host:port" or "[v6]:port". */
struct node_address node_address_split(struct view whole);
struct node_address node_address_parse(const char *text, uint32_t port_offset);

enum { NODE_NAME_BYTES = 40 };

/* Redis' names have forty digits, so zeros follow the id. */
struct view node_name(struct node_id id, char text[NODE_NAME_BYTES]);

#endif
