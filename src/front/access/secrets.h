/* Arguments that may hold a password. The slow log, MONITOR, ACL LOG and errors never show them, because errors end up
 * in the logs of applications. A typing error moves a password to another place, so only what is known to be harmless
 * is shown. */
#ifndef GRAMME_FRONT_ACCESS_SECRETS_H
#define GRAMME_FRONT_ACCESS_SECRETS_H

#include "front/call.h"

#define SECRET_REDACTED "(redacted)"

/* The argument, or what stands for it. */
struct view secret_shown(const struct command *command, const struct view *arguments, size_t place);
/* The same for one of the rules of ACL SETUSER, in an error about that rule. */
struct view secret_shown_rule(const struct view *rules, size_t place);
/* Whether a command that is unknown could be a mistyped one that carries a password. */
bool secret_may_be_among(const struct view *arguments, size_t count);
/* For a command with the flag COMMAND_SECRET, before it runs: what was typed is kept without them. */
void secrets_hide(struct call *call);

#endif
