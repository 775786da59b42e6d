/* What a coordinator does when the deadline of a request has passed. The request goes on while what it waits for makes
 * progress (links/progress.h), up to its end (shared/deadline.h). Otherwise it fails. */
#ifndef GRAMME_CORE_COORDINATOR_DEADLINES_TIMEOUTS_H
#define GRAMME_CORE_COORDINATOR_DEADLINES_TIMEOUTS_H

#include "shared/alarm.h"

alarm_handler timeouts_on_deadline;

#endif
