/* What Redis has and Gramme does not: a Lua debugger and modules. Frameworks ask for them when they start, and get an
 * empty answer. */
#include "front/commands/commands.h"

/* ---- SCRIPT ---- */

bool accepts_flush(struct call *call, struct view error) {
    bool is_right =
        call->count == 2 || (call->count == 3 && (call_is(call, 2, VIEW("sync")) || call_is(call, 2, VIEW("async"))));
    if (!is_right) {
        call_error(call, error);
    }
    return is_right;
}

void run_no_scripting(struct call *call) {
    call_error(call, VIEW("ERR 'script' is not supported: Gramme does not have a Lua debugger"));
}

/* ---- MODULE ---- */

void run_module_list(struct call *call) {
    resp_write_array(call->reply, 0);
}
