/* Protection against DNS rebinding. A web page can point a name of its own at this node, and the browser would then
 * treat the node as a part of that page. A request must therefore name the node by an address, or by one of its names.
 */
#ifndef GRAMME_SERVER_NETWORK_HOST_NAMES_H
#define GRAMME_SERVER_NETWORK_HOST_NAMES_H

#include "base/view.h"

struct certificates;

/* Takes the value of a Host header, and two of the node's addresses as HOST:PORT. `certificates` may be NULL. */
bool host_names_node(struct view host, const char *listen_address, const char *client_address,
                     struct certificates *certificates);

#endif
