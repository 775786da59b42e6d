/* What Redis has and this store does not: functions, modules. Test
 * suites, libraries and frameworks clean it up before they begin, and ask what there is of it: there is nothing, and
 * that is the answer. Whatever would make some is refused. */
#include "front/commands/commands.h"
#include "front/text.h"

/* ---- FUNCTION, SCRIPT ---- */

bool accepts_flush(struct call *call, struct view error) {
    bool is_right =
        call->count == 2 || (call->count == 3 && (call_is(call, 2, VIEW("sync")) || call_is(call, 2, VIEW("async"))));
    if (!is_right) {
        call_error(call, error);
    }
    return is_right;
}

void run_function_flush(struct call *call) {
    if (accepts_flush(call, VIEW("ERR FUNCTION FLUSH only supports SYNC|ASYNC option"))) {
        call_ok(call);
    }
}

void run_function_list(struct call *call) {
    resp_write_array(call->reply, 0);
}

void run_function_stats(struct call *call) {
    int protocol = call_protocol(call);
    resp_write_map(call->reply, 2, protocol);
    resp_write_bulk(call->reply, VIEW("running_script"));
    resp_write_null(call->reply, protocol);
    resp_write_bulk(call->reply, VIEW("engines"));
    resp_write_map(call->reply, 0, protocol);
}

void run_function_delete(struct call *call) {
    call_error(call, VIEW("ERR Library not found"));
}

void run_function_kill(struct call *call) {
    call_error(call, VIEW("NOTBUSY No scripts in execution right now."));
}

/* Whatever would make or run some. */
void run_no_scripting(struct call *call) {
    bool is_debugger = view_equal(view_of_string(call->command->parent), VIEW("script"));
    CALL_ERROR_OF(call, VIEW("ERR '"), view_of_string(call->command->parent), VIEW("' is not supported: "),
                  is_debugger ? VIEW("Gramme does not have a Lua debugger")
                              : VIEW("Gramme does not have functions; use EVAL"));
}

/* ---- MODULE ---- */

void run_module_list(struct call *call) {
    resp_write_array(call->reply, 0);
}
