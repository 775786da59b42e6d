#include "apply/operation_events.h"

#include "wire/operations/edit.h"

static bool has(const struct operation *operation, uint32_t flags) {
    return (operation->flags & flags) != 0;
}

/* GETSET, GETDEL, GETEX and SET with GET count as reads. */
static bool reports_miss(const struct operation *operation) {
    return operation->event == KEY_EVENT_KEYMISS ||
           (has(operation, OPERATION_RETURN_OLD) && !operation_changes_string(operation));
}

/* Redis deletes the destination of these commands first, so it is a new key even if it existed. */
static bool always_creates(enum key_event label) {
    return label == KEY_EVENT_RENAME_TO || label == KEY_EVENT_COPY_TO || label == KEY_EVENT_RESTORE;
}

static enum key_event deletion_event(const struct operation *operation) {
    if (operation->event == KEY_EVENT_RENAME_FROM || operation->event == KEY_EVENT_MOVE_FROM) {
        return operation->event;
    }
    return operation_evicts(operation) ? KEY_EVENT_EVICTED : KEY_EVENT_DEL;
}

static void add_string_events(struct key_events *events, const struct operation *operation) {
    if (operation->kind == OPERATION_INCREMENT) {
        key_events_add(events, KEY_EVENT_INCRBY);
    } else if (operation->kind == OPERATION_SPLICE) {
        key_events_add(events, operation->splice.offset == OPERATION_AT_END ? KEY_EVENT_APPEND : KEY_EVENT_SETRANGE);
    } else if (operation->kind == OPERATION_EDIT) {
        key_events_add(events, edit_event(operation->value));
    } else {
        key_events_add(events, KEY_EVENT_SET);
        if (operation->expires_at_ms != 0) {
            key_events_add(events, KEY_EVENT_EXPIRE);
        }
    }
}

static void add_write_events(struct key_events *events, const struct operation *operation, const struct effect *effect,
                             bool existed) {
    if (!existed || always_creates(operation->event)) {
        key_events_add(events, KEY_EVENT_NEW);
    }
    if (operation->event != KEY_EVENT_NONE) {
        key_events_add(events, operation->event);
    } else if (effect->kind == EFFECT_RESTORE) {
        key_events_add(events, KEY_EVENT_RESTORE);
    } else if (!effect_has_elements(effect)) {
        add_string_events(events, operation);
    }
}

static bool writes_data(const struct effect *effect, struct wall_time now) {
    return effect->kind == EFFECT_VALUE || effect->kind == EFFECT_INCREMENT || effect_has_elements(effect) ||
           (effect->kind == EFFECT_RESTORE && object_has_live(&effect->restored, now));
}

static bool has_ttl(const struct object *object) {
    const struct collection_part *part = object->collection;
    return (part != NULL && part->kind != VALUE_TOMBSTONE ? part->expires_at.ms : object_life(object).expires_at_ms) !=
           0;
}

struct key_events operation_events(const struct object *object, const struct operation *operation, enum outcome outcome,
                                   const struct effect *effect, struct wall_time now) {
    struct key_events events = {0};
    const bool existed = object_has_live(object, now);
    if (!existed && reports_miss(operation)) {
        key_events_add(&events, KEY_EVENT_KEYMISS);
    }
    if (outcome != OUTCOME_DONE || operation->event == KEY_EVENT_SILENT) {
        return events;
    }
    if (operation->kind == OPERATION_EXPIRE) {
        if (operation->expires_at_ms != 0 || has_ttl(object)) {
            key_events_add(&events, operation->expires_at_ms != 0 ? KEY_EVENT_EXPIRE : KEY_EVENT_PERSIST);
        }
    } else if (has(operation, OPERATION_TOMBSTONE)) {
        if (existed || !operation_evicts(operation)) {
            key_events_add(&events, deletion_event(operation));
        }
    } else if (writes_data(effect, now) || (operation->kind == OPERATION_EDIT && edit_is_merge(operation->value))) {
        add_write_events(&events, operation, effect, existed);
    } else if (!existed && effect->events.count > 0) {
        key_events_add(&events, KEY_EVENT_NEW); /* an HSETEX with a past time creates the key and deletes it */
    }
    for (size_t i = 0; i < effect->events.count; i++) {
        key_events_add(&events, effect->events.events[i]);
    }
    return events;
}
