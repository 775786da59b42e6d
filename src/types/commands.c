#include "types/commands.h"

static const struct {
    const struct type_table *table;
    char initials[4]; /* the first letters of its commands, so that a search can skip the other tables */
} tables[] = {
    {&hash_commands, "gh"},
    {&hash_expiry_commands, "h"},
    {&set_commands, "s"},
    {&set_operation_commands, "s"},
    {&sorted_set_commands, "z"},
    {&sorted_set_range_commands, "z"},
    {&sorted_set_operation_commands, "z"},
    {&list_commands, "lr"},
    {&stream_commands, "x"},
    {&stream_pending_commands, "x"},
    {&stream_read_commands, "g"},
    {&stream_xgroup_commands, "x"},
    {&stream_xinfo_commands, "x"},
    {&geo_commands, "g"},
    {&sort_commands, "s"},
    {&queue_commands, "g"},
    {&fill_commands, "g"},
    {&row_commands, "g"},
    {&encoding_commands, "g"},
    {&whole_value_commands, "g"},
};

enum { TABLE_COUNT = sizeof(tables) / sizeof(tables[0]) };

const struct type_command *type_command_at(size_t place) {
    for (size_t i = 0; i < TABLE_COUNT; i++) {
        if (place < tables[i].table->count) {
            return &tables[i].table->rows[place];
        }
        place -= tables[i].table->count;
    }
    return NULL;
}

static const struct type_command *find_in_table(const struct type_table *table, struct view name) {
    for (size_t i = 0; i < table->count; i++) {
        const char *row_name = table->rows[i].info.name;
        if ((uint8_t)row_name[1] == name.data[1] && view_equal(view_of_string(row_name), name)) {
            return &table->rows[i];
        }
    }
    return NULL;
}

const struct type_command *type_command_find(struct view name) {
    const struct type_command *command = NULL;
    for (size_t i = 0; name.size >= 2 && command == NULL && i < TABLE_COUNT; i++) {
        struct view initials = view_of(tables[i].initials, sizeof(tables[i].initials));
        if (view_find(initials, name.data[0]) < initials.size) {
            command = find_in_table(tables[i].table, name);
        }
    }
    return command;
}
