/* The commands on the TTLs of a hash's fields. orset/cell.h explains how those TTLs merge. */
#include "types/commands.h"
#include "types/field_arguments.h"

/* The values are replies. */
enum field_outcome { NO_SUCH_FIELD = -2, NO_TTL = -1, CONDITION_FAILED = 0, TTL_CHANGED = 1, FIELD_REMOVED = 2 };

static bool has(const struct field_arguments *arguments, uint32_t options) {
    return (arguments->options & options) != 0;
}

static uint32_t time_form_of(const struct type_call *call) {
    static const struct {
        const char *command;
        uint32_t form;
    } forms[] = {
        {"hpexpire", TIME_IN_MS}, {"hexpireat", TIME_IS_ABSOLUTE},   {"hpexpireat", TIME_IN_MS | TIME_IS_ABSOLUTE},
        {"hpttl", TIME_IN_MS},    {"hexpiretime", TIME_IS_ABSOLUTE}, {"hpexpiretime", TIME_IN_MS | TIME_IS_ABSOLUTE},
    };
    for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
        if (type_is(call, 0, view_of_string(forms[i].command))) {
            return forms[i].form;
        }
    }
    return 0;
}

/* ---- TTLs ---- */

/* A field without a TTL counts as expiring later than any other. */
static bool condition_holds(const struct field_arguments *arguments, const struct item *field) {
    const uint64_t new_ms = arguments->expires_at.ms;
    if (field->expires_at.ms == 0) {
        return !has(arguments, FIELD_XX | FIELD_GT);
    }
    return !has(arguments, FIELD_NX) && (!has(arguments, FIELD_GT) || new_ms > field->expires_at.ms) &&
           (!has(arguments, FIELD_LT) || new_ms < field->expires_at.ms);
}

/* Arguments without a time remove the TTL. */
static enum field_outcome change_ttl(struct type_call *call, const struct field_arguments *arguments,
                                     const struct item *field) {
    if (field == NULL) {
        return NO_SUCH_FIELD;
    }
    if (arguments->expires_at.ms == 0 && field->expires_at.ms == 0) {
        return NO_TTL;
    }
    if (!condition_holds(arguments, field)) {
        return CONDITION_FAILED;
    }
    if (expiry_is_due(arguments->expires_at, call->now)) {
        collection_remove(call->collection, field);
        type_notify(call, KEY_EVENT_HDEL);
        return FIELD_REMOVED;
    }
    collection_expire(call->collection, field, arguments->expires_at,
                      merge_rule_of(has(arguments, FIELD_GT), has(arguments, FIELD_LT)));
    type_notify(call, arguments->expires_at.ms != 0 ? KEY_EVENT_HEXPIRE : KEY_EVENT_HPERSIST);
    return TTL_CHANGED;
}

static void change_ttls(struct type_call *call, const struct field_arguments *arguments) {
    resp_write_array(call->reply, arguments->count);
    for (size_t i = 0; i < arguments->count; i++) {
        const struct item *field = collection_find(call->collection, arguments->fields[i]);
        resp_write_integer(call->reply, change_ttl(call, arguments, field));
    }
}

static void type_hexpire(struct type_call *call) {
    struct field_arguments arguments;
    if (type_open(call, VALUE_FIELD) != NULL && field_arguments_read_hexpire(call, time_form_of(call), &arguments)) {
        change_ttls(call, &arguments);
    }
}

static void type_hpersist(struct type_call *call) {
    struct field_arguments arguments;
    if (type_open(call, VALUE_FIELD) != NULL && field_arguments_read(call, &arguments)) {
        change_ttls(call, &arguments);
    }
}

/* Unlike TTL and EXPIRETIME, these commands round seconds up. */
static int64_t time_reply(const struct item *field, uint32_t form, struct wall_time now) {
    if (field == NULL || field->expires_at.ms == 0) {
        return field == NULL ? NO_SUCH_FIELD : NO_TTL;
    }
    uint64_t ms = field->expires_at.ms - ((form & TIME_IS_ABSOLUTE) != 0 ? 0 : now.ms);
    return (int64_t)((form & TIME_IN_MS) != 0 ? ms : (ms + 999) / 1000);
}

static void type_httl(struct type_call *call) {
    const struct collection *hash = type_open(call, VALUE_FIELD);
    const uint32_t form = time_form_of(call);
    struct field_arguments arguments;
    if (hash == NULL || !field_arguments_read(call, &arguments)) {
        return;
    }
    resp_write_array(call->reply, arguments.count);
    for (size_t i = 0; i < arguments.count; i++) {
        resp_write_integer(call->reply, time_reply(collection_find(hash, arguments.fields[i]), form, call->now));
    }
}

/* ---- values ---- */

/* Writes the field's value or a null, and returns the field or NULL. */
static const struct item *reply_with_field(struct type_call *call, struct view name) {
    const struct item *field = collection_find(call->collection, name);
    if (field == NULL) {
        resp_write_null(call->reply, call->protocol);
    } else {
        resp_write_bulk(call->reply, field->bytes);
    }
    return field;
}

static void type_hgetex(struct type_call *call) {
    struct field_arguments arguments;
    if (type_open(call, VALUE_FIELD) == NULL || !field_arguments_read_hgetex(call, &arguments)) {
        return;
    }
    resp_write_array(call->reply, arguments.count);
    for (size_t i = 0; i < arguments.count; i++) {
        const struct item *field = reply_with_field(call, arguments.fields[i]);
        if (has(&arguments, FIELD_EXPIRES | FIELD_PERSIST)) {
            (void)change_ttl(call, &arguments, field);
        }
    }
}

static void type_hgetdel(struct type_call *call) {
    struct field_arguments arguments;
    if (type_open(call, VALUE_FIELD) == NULL || !field_arguments_read(call, &arguments)) {
        return;
    }
    resp_write_array(call->reply, arguments.count);
    for (size_t i = 0; i < arguments.count; i++) {
        const struct item *field = reply_with_field(call, arguments.fields[i]);
        if (field != NULL) {
            collection_remove(call->collection, field);
            type_notify(call, KEY_EVENT_HDEL);
        }
    }
}

/* It looks up every field, so that a hash on disk is read in one go. */
static bool may_set(const struct collection *hash, const struct field_arguments *arguments) {
    if (has(arguments, hash->count > 0 ? FIELD_NX : FIELD_XX)) {
        return false;
    }
    size_t found = 0;
    for (size_t i = 0; i < arguments->count && has(arguments, FIELD_FNX | FIELD_FXX); i++) {
        found += collection_contains(hash, arguments->fields[2 * i]) ? 1 : 0;
    }
    return found == (has(arguments, FIELD_FXX) ? arguments->count : 0);
}

static void type_hsetex(struct type_call *call) {
    struct field_arguments arguments;
    struct collection *hash = field_arguments_read_hsetex(call, &arguments) ? type_open(call, VALUE_FIELD) : NULL;
    if (hash == NULL) {
        return;
    }
    const bool sets = may_set(hash, &arguments);
    for (size_t i = 0; sets && i < arguments.count; i++) {
        const struct view *pair = &arguments.fields[2 * i];
        if (has(&arguments, FIELD_KEEPTTL)) {
            collection_set_keeping_ttl(hash, pair[0], pair[1]);
        } else if (expiry_is_due(arguments.expires_at, call->now)) {
            (void)collection_remove_names(hash, pair, 1);
        } else {
            (void)collection_set_expiring(hash, pair[0], pair[1], arguments.expires_at);
        }
    }
    if (sets) {
        const bool removes = expiry_is_due(arguments.expires_at, call->now);
        type_notify(call, KEY_EVENT_HSET);
        type_notify_if(call, arguments.expires_at.ms != 0, removes ? KEY_EVENT_HDEL : KEY_EVENT_HEXPIRE);
        type_notify_if(call, hash->count == 0, KEY_EVENT_DEL);
    }
    resp_write_integer(call->reply, sets ? 1 : 0);
}

/* ---- the table ---- */

#define CHANGE_FLAGS (COMMAND_WRITE | COMMAND_FAST)
#define NOTE_TTLS                                                                                                      \
    "Applies to the value that the coordinator has read, so a concurrent `HSET` or `HDEL` wins. Of two concurrent "    \
    "changes to a field's TTL, the later one wins if it meets its own `GT` or `LT`."

#define SETS_TTLS(name, summary)                                                                                       \
    ON_KEY(name, type_hexpire, TYPE_WRITES, -6, CHANGE_FLAGS, GROUP_HASH, ONE_KEY(KEY_RW | KEY_UPDATE), NULL, "7.4.0", \
           summary, COST_PER_ELEMENT, NOTE_TTLS)
#define READS_TTLS(name, tips, summary)                                                                                \
    ON_KEY(name, type_httl, TYPE_READS, -5, READ_FLAGS, GROUP_HASH, ONE_KEY(KEY_RO | KEY_ACCESS), tips, "7.4.0",       \
           summary, COST_PER_ELEMENT, NOTE_NONE)

static const struct type_command rows[] = {
    SETS_TTLS("hexpire", "Sets the TTL of fields in seconds"),
    SETS_TTLS("hpexpire", "Sets the TTL of fields in milliseconds"),
    SETS_TTLS("hexpireat", "Makes fields expire at a Unix time in seconds"),
    SETS_TTLS("hpexpireat", "Makes fields expire at a Unix time in milliseconds"),
    READS_TTLS("httl", TIP_RANDOM_OUTPUT, "Returns the TTLs of fields in seconds"),
    READS_TTLS("hpttl", TIP_RANDOM_OUTPUT, "Returns the TTLs of fields in milliseconds"),
    READS_TTLS("hexpiretime", NULL, "Returns when fields expire, in Unix seconds"),
    READS_TTLS("hpexpiretime", NULL, "Returns when fields expire, in Unix milliseconds"),
    ON_KEY("hpersist", type_hpersist, TYPE_WRITES, -5, CHANGE_FLAGS, GROUP_HASH, ONE_KEY(KEY_RW | KEY_UPDATE), NULL,
           "7.4.0", "Removes the TTLs of fields", COST_PER_ELEMENT, NOTE_TTLS),
    ON_KEY("hgetex", type_hgetex, TYPE_WRITES, -5, CHANGE_FLAGS, GROUP_HASH, ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE),
           NULL, "8.0.0", "Returns the values of fields and can change their TTLs", COST_PER_ELEMENT, NOTE_TTLS),
    ON_KEY("hsetex", type_hsetex, TYPE_WRITES, -6, ADD_FLAGS, GROUP_HASH, ONE_KEY(KEY_RW | KEY_UPDATE), NULL, "8.0.0",
           "Sets fields together with their TTL", COST_PER_ELEMENT,
           "In two regions, or with a quorum of 1, two clients can both succeed "
           "with `FNX`. Reads then return the later value, with its TTL."),
    ON_KEY("hgetdel", type_hgetdel, TYPE_WRITES, -5, CHANGE_FLAGS, GROUP_HASH,
           ONE_KEY(KEY_RW | KEY_ACCESS | KEY_DELETE), NULL, "8.0.0", "Removes fields and returns their values",
           COST_PER_ELEMENT, NOTE_POPS),
};

const struct type_table hash_expiry_commands = TYPE_TABLE(rows);
