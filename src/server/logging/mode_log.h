/* Logs the remedy for clients that `redis-mode standalone` does not suit. */
#ifndef GRAMME_SERVER_LOGGING_MODE_LOG_H
#define GRAMME_SERVER_LOGGING_MODE_LOG_H

#include "base/view.h"

/* Any thread may call this. Only the first call logs, because some libraries probe on every connection. */
void mode_log_cluster_nodes_refused(struct view client_address);

#endif
