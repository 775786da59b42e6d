#include "server/logging/mode_log.h"

#include "server/logging/log.h"

#include <stdatomic.h>

enum { ADDRESS_SIZE = 160 };

void mode_log_cluster_nodes_refused(struct view client_address) {
    static atomic_flag has_logged = ATOMIC_FLAG_INIT;
    if (atomic_flag_test_and_set(&has_logged)) {
        return;
    }
    char address[ADDRESS_SIZE];
    log_escape(client_address, address, sizeof(address));
    log_event(CONFIG_LOG_INFO, "cluster-nodes-refused",
              "client=\"%s\" remedy=\"if this client fails, set 'redis-mode single' on every node and restart them; "
              "give a Redis Cluster client the port that CLUSTER SLOTS names\"",
              address);
}
