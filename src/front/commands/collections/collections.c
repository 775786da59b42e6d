/* Commands on one collection: they travel as they were typed to the owner that holds the key, which runs them
 * (types/type_call.h); its reply is the client's. */
#include "front/commands/commands.h"
#include "front/pending/answer.h"
#include "types/element_cost.h"
#include "types/type_call.h"
#include "wire/limit_errors.h"

static const struct pending_kind on_type_kind = {.finish = finish_with_reply};

/* How many arguments describe one element that the command adds. An entry of a stream takes all of them. */
static size_t arguments_per_element(const struct call *call) {
    enum command_group group = call->command->group;
    if (group == GROUP_STREAM) {
        return call->count;
    }
    return group == GROUP_GEO ? 3 : group == GROUP_HASH || group == GROUP_SORTED_SET ? 2 : 1;
}

static bool fits_memory(const struct call *call, const struct type_command *command, size_t bytes) {
    size_t budget_bytes = call->front->options.command_bytes;
    size_t count = call->count - 2;
    if (command->use == TYPE_ADDS || command->use == TYPE_SETS) {
        return elements_fit(ELEMENTS_WRITTEN, count / arguments_per_element(call), bytes, budget_bytes);
    }
    return elements_fit(ELEMENTS_READ, count, bytes, budget_bytes);
}

void run_on_type(struct call *call) {
    struct buffer *encoded = &call->front->encoding;
    char full_name[COMMAND_NAME_BYTES];
    struct view name = view_of(full_name, command_full_name(call->command, full_name));
    const struct type_command *command = type_command_find(name);
    struct view *arguments = ARENA_ARRAY(call->turn->arena, struct view, call->count);
    ENSURE(command != NULL);
    memcpy(arguments, call->arguments, sizeof(*arguments) * call->count);
    arguments[0] = name;
    if (call->command->parent != NULL) { /* a handler expects the key first, so it swaps places with the subcommand */
        arguments[1] = call->arguments[2];
        arguments[2] = call->arguments[1];
    }
    buffer_clear(encoded);
    type_arguments_encode(encoded, arguments, call->count, call_protocol(call));
    if (!fits_memory(call, command, buffer_size(encoded))) {
        call_limit_error(call, VIEW(LIMIT_ERROR_ELEMENTS));
        return;
    }
    call_submit(call, &on_type_kind, 0,
                &(struct operation){
                    .kind = command->use != TYPE_READS ? OPERATION_UPDATE : OPERATION_QUERY,
                    .key = arguments[1],
                    .value = buffer_view(encoded),
                });
}
