/* Follows a running node's configuration file, to report edits that have no effect or would break the next start. It
 * never applies a setting. An edit that the cluster agrees with is recorded as a start would record it, so that a later
 * command cannot turn it into a reason to refuse the next start. */
#ifndef GRAMME_SERVER_HEALTH_CONFIG_WATCH_H
#define GRAMME_SERVER_HEALTH_CONFIG_WATCH_H

#include "core/health.h"
#include "server/cluster_settings/start.h"
#include "wire/health/health_report.h"

struct config_watch;

/* Borrows `running` and `start` for the life of the watch. `started_at` is when the process started, in
 * seconds since 1970. */
struct config_watch *config_watch_new(const struct config *running, const struct start_settings *start,
                                      int64_t started_at);
void config_watch_free(struct config_watch *watch);

/* Reads the file again if it has changed. This hashes passwords, so it must not run on a shard's thread. */
void config_watch_poll(struct config_watch *watch);
/* May run at the same time as config_watch_poll(). */
void config_watch_check(struct config_watch *watch, const struct cluster_settings *cluster,
                        struct health_report *report);

#endif
