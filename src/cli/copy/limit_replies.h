/* Recognises the errors with which a node reports that a command has exceeded a limit. */
#ifndef GRAMME_CLI_COPY_LIMIT_REPLIES_H
#define GRAMME_CLI_COPY_LIMIT_REPLIES_H

#include "base/view.h"

bool error_reports_limit(struct view text);

#endif
