/* Writes the audit trail to the log. Every change gets its line. Failed logins are rate-limited, because any stranger
 * can cause them. Any thread may call these functions. */
#ifndef GRAMME_SERVER_LOGGING_AUDIT_LOG_H
#define GRAMME_SERVER_LOGGING_AUDIT_LOG_H

#include "wire/health/audit_record.h"

void audit_log(const struct audit_record *record);
/* This node has admitted another because of `auto-join`. */
void audit_log_auto_join(const char *node_id, const char *peer_address);

#endif
