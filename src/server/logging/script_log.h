/* redis.log() in the node's log. Any client can call it, so the text is escaped and the rate is limited: a script can
 * neither forge a line of the node's own nor fill the disk. */
#ifndef GRAMME_SERVER_LOGGING_SCRIPT_LOG_H
#define GRAMME_SERVER_LOGGING_SCRIPT_LOG_H

#include "base/view.h"

/* `level` is Redis' level, from 0 (LOG_DEBUG) to 3 (LOG_WARNING). Any thread may call this. */
void script_log(int level, struct view text);

#endif
