/* Logs which client has sent FLUSHALL or FLUSHDB. These lines are an audit trail, so they are not rate-limited. */
#ifndef GRAMME_SERVER_FLUSH_LOG_H
#define GRAMME_SERVER_FLUSH_LOG_H

#include "front/driver_requests.h"

void flush_log(const struct flush_report *report);

#endif
