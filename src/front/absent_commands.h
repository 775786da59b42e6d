/* Commands and subcommands of Redis 7.0 that are in neither the command table nor the table of refusals. ACL rules may
 * name them, so that the users of a Redis ACL file can be copied unchanged. Such a rule has no effect. */
#ifndef GRAMME_FRONT_ABSENT_COMMANDS_H
#define GRAMME_FRONT_ABSENT_COMMANDS_H

#include "base/view.h"

/* `full_name` is "command" or "command|subcommand", in any letter case. */
bool command_is_absent(struct view full_name);

#endif
