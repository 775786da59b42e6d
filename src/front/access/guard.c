#include "front/access/guard.h"

#include "front/access/users.h"

#include "front/access/rights.h"

static bool is_nobody_known(const struct call *call) {
    const struct rights *rights = call->session->user;
    return rights == call->front->rights_of_default && rights->user.needs_no_password;
}

bool guard_refuses(struct call *call) {
    if ((call->command->flags & COMMAND_NO_AUTH) != 0 || session_awaits_users(call->session) ||
        !is_nobody_known(call)) {
        return false;
    }
    call_error(call,
               VIEW("DENIED this node refuses clients on other machines while the user 'default' has no password. To "
                    "set one, connect to the node's unix-socket and run: ACL SETUSER default >PASSWORD"));
    call->session->is_closing = true;
    return true;
}
