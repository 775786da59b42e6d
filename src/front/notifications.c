#include "front/notifications.h"

#include "base/text/decimal.h"
#include "front/call.h"
#include "front/shared_settings.h"
#include "front/state.h"

/* ---- the setting ---- */

uint32_t front_notify_setting(const struct front *front) {
    struct view letters;
    uint32_t flags;
    return shared_setting_find(front, VIEW(NOTIFY_SETTING), &letters) && notify_flags_parse(letters, &flags)
               ? flags
               : front->options.notify_flags;
}

void notify_setting_change(struct call *call, struct view letters) {
    char text[NOTIFY_FLAGS_TEXT_BYTES];
    struct view stored;
    uint32_t flags;
    if (!notify_flags_parse(letters, &flags)) {
        call_error(call, VIEW("ERR CONFIG SET failed (possibly related to argument '" NOTIFY_SETTING
                              "') - Invalid event class character. Use 'Ag$lshzxeKEtmdn'."));
    } else if (flags == 0 && call->front->options.notify_flags == 0 &&
               !shared_setting_find(call->front, VIEW(NOTIFY_SETTING), &stored)) {
        call_ok(call); /* this needs no majority */
    } else {
        shared_setting_submit(call, VIEW(NOTIFY_SETTING), notify_flags_format(flags, text));
    }
}

void front_set_notify_flags(struct front *front, uint32_t flags) {
    front->notify_flags = flags;
}

/* ---- labels ---- */

/* Commands whose writes look like those of SET or DEL, or like each other's. */
static const struct label {
    const char *command;
    enum key_event write;
    enum key_event deletion;
} labels[] = {
    {"rename", KEY_EVENT_RENAME_TO, KEY_EVENT_RENAME_FROM},
    {"renamenx", KEY_EVENT_RENAME_TO, KEY_EVENT_RENAME_FROM},
    {"move", KEY_EVENT_MOVE_TO, KEY_EVENT_MOVE_FROM},
    {"copy", KEY_EVENT_COPY_TO, KEY_EVENT_DEL},
    {"restore", KEY_EVENT_RESTORE, KEY_EVENT_DEL},
    {"restore-asking", KEY_EVENT_RESTORE, KEY_EVENT_DEL},
    {"gramme.restore", KEY_EVENT_RESTORE, KEY_EVENT_DEL},
    {"sort", KEY_EVENT_SORTSTORE, KEY_EVENT_DEL},
    {"sinterstore", KEY_EVENT_SINTERSTORE, KEY_EVENT_DEL},
    {"sunionstore", KEY_EVENT_SUNIONSTORE, KEY_EVENT_DEL},
    {"sdiffstore", KEY_EVENT_SDIFFSTORE, KEY_EVENT_DEL},
    {"zinterstore", KEY_EVENT_ZINTERSTORE, KEY_EVENT_DEL},
    {"zunionstore", KEY_EVENT_ZUNIONSTORE, KEY_EVENT_DEL},
    {"zdiffstore", KEY_EVENT_ZDIFFSTORE, KEY_EVENT_DEL},
    {"zrangestore", KEY_EVENT_ZRANGESTORE, KEY_EVENT_DEL},
    {"geosearchstore", KEY_EVENT_GEOSEARCHSTORE, KEY_EVENT_DEL},
    {"georadius", KEY_EVENT_GEORADIUSSTORE, KEY_EVENT_DEL},
    {"georadiusbymember", KEY_EVENT_GEORADIUSSTORE, KEY_EVENT_DEL},
};

static enum key_event label_write(const struct command *command, const struct operation *operation) {
    const struct view name = view_of_string(command->name);
    for (size_t i = 0; i < sizeof(labels) / sizeof(labels[0]); i++) {
        if (labels[i].command[0] == command->name[0] && view_equal(view_of_string(labels[i].command), name)) {
            return (operation->flags & OPERATION_TOMBSTONE) != 0 ? labels[i].deletion : labels[i].write;
        }
    }
    return KEY_EVENT_NONE;
}

/* As in Redis, a write reports no miss for a key that it reads in order to change it. */
static bool reports_misses(const struct command *command) {
    static const char *const writes[] = {"getex",    "copy", "pfmerge",   "bitop",
                                         "bitfield", "sort", "georadius", "georadiusbymember"};
    bool inspects = command->parent != NULL && command->group != GROUP_STREAM; /* OBJECT and MEMORY USAGE */
    bool reports = (command->flags & COMMAND_READONLY) != 0 && !inspects;
    for (size_t i = 0; i < sizeof(writes) / sizeof(writes[0]) && !reports; i++) {
        reports = view_equal(view_of_string(writes[i]), view_of_string(command->name));
    }
    return reports;
}

enum key_event front_label_operation(const struct front *front, const struct command *command,
                                     const struct operation *operation) {
    enum key_event event = operation->event;
    if (command == NULL || operation->kind == OPERATION_PROGRAM || operation_is(operation, TRAIT_SLEEPS)) {
        return KEY_EVENT_NONE;
    }
    if (event == KEY_EVENT_NONE && operation_is(operation, TRAIT_WRITES_VALUE)) {
        event = label_write(command, operation);
    } else if (operation_is_read(operation) && (front->notify_flags & NOTIFY_KEY_MISS) != 0) {
        event = reports_misses(command) ? KEY_EVENT_KEYMISS : KEY_EVENT_NONE;
    }
    return event;
}

/* ---- messages ---- */

bool front_has_subscribers(const struct front *front) {
    return subscriptions_exist(&front->subscriptions);
}

static struct view channel_name(struct view prefix, uint8_t database, struct view subject, struct arena *arena) {
    const struct view separator = VIEW("__:");
    uint8_t *name = arena_take(arena, prefix.size + DECIMAL_BYTES_MOST + separator.size + subject.size);
    const uint8_t *end = view_store(view_store(decimal_store(view_store(name, prefix), database), separator), subject);
    return view_of(name, (size_t)(end - name));
}

void front_notify(struct front *front, uint32_t channels, struct event_record record, bool is_own_slot,
                  struct arena *arena) {
    const struct view event = key_event_name(record.event);
    const struct view key = database_strip(record.key);
    const uint8_t database = database_of_key(record.key);
    if (key_is_internal(record.key)) {
        return;
    }
    if ((channels & NOTIFY_KEYSPACE) != 0) {
        subscriptions_notify(front, channel_name(VIEW("__keyspace@"), database, key, arena), event, is_own_slot);
    }
    if ((channels & NOTIFY_KEYEVENT) != 0) {
        subscriptions_notify(front, channel_name(VIEW("__keyevent@"), database, event, arena), key, is_own_slot);
    }
}
