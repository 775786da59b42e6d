/* Members, keyspaces and users are read from the configuration only when a cluster is created. Afterwards they are
 * changed by command. This module finds the settings that contradict what the cluster now uses. What was added by
 * command, and is simply absent from the configuration, is no contradiction. */
#ifndef GRAMME_SERVER_HEALTH_IGNORED_SETTINGS_H
#define GRAMME_SERVER_HEALTH_IGNORED_SETTINGS_H

#include "core/health.h"
#include "server/config/config.h"
#include "wire/health/health_report.h"

/* `lines` are those of `config` (server/cluster_settings/lines.h). Reports the first case of each kind. */
void ignored_settings_check(const struct config *config, struct view lines, const struct cluster_settings *cluster,
                            bool has_inherited_keyspaces, struct health_report *report);

#endif
