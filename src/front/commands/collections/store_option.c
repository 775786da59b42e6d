/* SORT, GEORADIUS and GEORADIUSBYMEMBER, which only read unless they have a STORE option. With that option they run as
 * commands on several keys, which expect the destination as their first argument. */
#include "front/commands/commands.h"

void run_store_option(struct call *call) {
    const struct call typed = *call;
    const size_t destination = command_next_key(typed.command, typed.arguments, typed.count, 1);
    const bool is_sort = command_sorts(typed.command);
    if (is_sort && command_next_pattern(typed.arguments, typed.count, 0) != 0) {
        run_sort_with_patterns(call, destination);
        return;
    }
    struct command variant = {.name = is_sort ? "sort_ro" : typed.command->name, .group = typed.command->group};
    call->command = &variant;
    if (destination == 0) {
        run_on_type(call);
    } else {
        struct view *arguments = ARENA_ARRAY(call->turn->arena, struct view, typed.count + 1);
        arguments[0] = typed.arguments[0];
        arguments[1] = typed.arguments[destination];
        memcpy(arguments + 2, typed.arguments + 1, (typed.count - 1) * sizeof(*arguments));
        variant.name = is_sort                               ? "sort"
                       : call_is(call, 0, VIEW("georadius")) ? "gramme.radius"
                                                             : "gramme.radiusbymember";
        variant.keys = (struct command_keys){.first = 1, .last = 2, .step = 1};
        call->arguments = arguments;
        call->count++;
        run_on_types(call);
    }
    call->command = typed.command;
    call->arguments = typed.arguments;
    call->count = typed.count;
}
