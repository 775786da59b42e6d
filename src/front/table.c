/* Joins the tables of all commands into one. */
#include "front/commands/commands.h"
#include "front/table_parts.h"
#include "types/commands.h"

/* All tables, in the order of COMMAND. Each entry has one of the two fields. */
static const struct table_entry {
    const struct command_part *own;
    const struct type_table *on_collections;
} parts[] = {
    {.own = &connection_command_part},
    {.own = &string_command_part},
    {.own = &key_command_part},
    {.own = &gramme_command_part},
    {.own = &pubsub_command_part},
    {.own = &script_call_command_part},
    {.own = &transaction_command_part},
    {.own = &administration_command_part},
    {.own = &script_management_command_part},
    {.own = &inspection_command_part},
    {.own = &sentinel_command_part},
    {.on_collections = &hash_commands},
    {.on_collections = &hash_expiry_commands},
    {.on_collections = &set_commands},
    {.on_collections = &set_operation_commands},
    {.on_collections = &sorted_set_commands},
    {.on_collections = &sorted_set_range_commands},
    {.on_collections = &sorted_set_operation_commands},
    {.on_collections = &list_commands},
    {.own = &queue_command_part},
    {.on_collections = &stream_commands},
    {.own = &stream_command_part},
    {.on_collections = &stream_pending_commands},
    {.on_collections = &geo_commands},
    {.on_collections = &sort_commands},
    {.own = &hyperloglog_command_part},
};

enum { PART_COUNT = sizeof(parts) / sizeof(parts[0]) };

/* Counts the commands that clients can send. */
static size_t part_count(const struct table_entry *part) {
    if (part->own != NULL) {
        return part->own->count;
    }
    size_t count = part->on_collections->count;
    while (count > 0 && part->on_collections->rows[count - 1].route == ROUTE_INTERNAL) {
        count--;
    }
    return count;
}

const struct command *command_at(size_t place) {
    for (const struct table_entry *part = parts; part < parts + PART_COUNT; part++) {
        if (place < part_count(part)) {
            return part->own != NULL ? &part->own->commands[place] : &part->on_collections->rows[place].info;
        }
        place -= part_count(part);
    }
    return NULL;
}

size_t command_count(void) {
    size_t count = 0;
    for (size_t i = 0; i < PART_COUNT; i++) {
        count += part_count(&parts[i]);
    }
    return count;
}

command_handler *command_handler_of(const struct command *command) {
    static command_handler *const routes[] = {
        [ROUTE_KEY] = run_on_type,   [ROUTE_REMOVAL] = run_range_removal,
        [ROUTE_KEYS] = run_on_types, [ROUTE_STORE_OPTION] = run_store_option,
        [ROUTE_INTERNAL] = NULL,
    };
    const struct type_command *on_collection = type_command_of(command);
    return on_collection != NULL ? routes[on_collection->route] : command->run;
}
