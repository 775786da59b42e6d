#include "front/shared_settings.h"

#include "front/table_change.h"

enum { SETTINGS_BYTES_MAX = 64 * 1024 };

bool shared_settings_next(struct reader *table, struct view *ret_name, struct view *ret_value) {
    *ret_name = read_sized(table);
    *ret_value = read_sized(table);
    return !table->failed;
}

bool shared_settings_apply(struct view table, struct view change, struct buffer *ret_table,
                           struct buffer *ret_problem) {
    struct reader reader = reader_of(change);
    struct view changed;
    struct view name;
    struct view value;
    if (!shared_settings_next(&reader, &changed, &value) || !reader_finished(&reader) ||
        table.size + change.size > SETTINGS_BYTES_MAX) {
        buffer_append_view(ret_problem,
                           VIEW("ERR the setting is malformed, or the shared settings would exceed 64 KiB"));
        return false;
    }
    for (reader = reader_of(table); shared_settings_next(&reader, &name, &value);) {
        if (!view_equal(name, changed)) {
            write_sized(ret_table, name);
            write_sized(ret_table, value);
        }
    }
    buffer_append_view(ret_table, change);
    return true;
}

bool shared_settings_find(struct view table, struct view name, struct view *ret_value) {
    struct view other;
    struct view value;
    for (struct reader reader = reader_of(table); shared_settings_next(&reader, &other, &value);) {
        if (view_equal(other, name)) {
            *ret_value = value;
            return true;
        }
    }
    return false;
}

static void submit(struct call *call, const struct audit_note *note, struct view name, struct view value) {
    struct buffer change = {0};
    write_sized(&change, name);
    write_sized(&change, value);
    table_change_submit(call, TABLE_SETTINGS, note, buffer_view(&change), VIEW("+OK\r\n"));
    buffer_release(&change);
}

bool shared_setting_find(const struct front *front, struct view name, struct view *ret_value) {
    return shared_settings_find(front->shared_settings, name, ret_value);
}

void shared_setting_submit(struct call *call, struct view name, struct view value) {
    submit(call, &(struct audit_note){.event = AUDIT_SETTINGS_CHANGED}, name, value);
}

void shared_record_submit(struct call *call, struct view name, struct view value) {
    submit(call, NULL, name, value);
}

bool front_enforces_table_limits(const struct front *front) {
    struct view value;
    return shared_setting_find(front, VIEW(TABLE_LIMITS_SETTING), &value) ? view_equal(value, VIEW("yes"))
                                                                          : front->options.enforces_table_limits;
}

void front_take_settings(struct front *front, struct view table) {
    front->shared_settings = table;
}
