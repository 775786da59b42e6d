/* Hashes. Each field is an element of its own, so concurrent writes to different fields are all kept. */
#include "base/text/float_text.h"
#include "base/limits.h"
#include "types/commands.h"
#include "types/random.h"
#include "types/scan.h"

#include <stdckdint.h>

static struct collection *open_hash(struct type_call *call) {
    return type_open(call, VALUE_FIELD);
}

static void write_value(struct type_call *call, const struct item *item) {
    if (item == NULL) {
        resp_write_null(call->reply, call->protocol);
    } else {
        resp_write_bulk(call->reply, item->bytes);
    }
}

static void write_field(struct type_call *call, const struct item *item, bool with_value) {
    resp_write_bulk(call->reply, item->name);
    if (with_value) {
        resp_write_bulk(call->reply, item->bytes);
    }
}

static void write_pair(struct type_call *call, const struct item *item) {
    write_field(call, item, true);
}

/* ---- writing ---- */

/* Returns how many fields are new, or -1 after an error. */
static int64_t set_fields(struct type_call *call) {
    if (call->count % 2 == 1) {
        type_arity_error(call);
        return -1;
    }
    struct collection *hash = open_hash(call);
    int64_t added = 0;
    for (size_t i = 2; hash != NULL && i < call->count; i += 2) {
        added += collection_set(hash, call->arguments[i], call->arguments[i + 1]) ? 1 : 0;
    }
    type_notify(call, KEY_EVENT_HSET);
    return hash == NULL ? -1 : added;
}

static void type_hset(struct type_call *call) {
    int64_t added = set_fields(call);
    if (added >= 0) {
        resp_write_integer(call->reply, added);
    }
}

static void type_hmset(struct type_call *call) {
    if (set_fields(call) >= 0) {
        resp_write_raw(call->reply, VIEW("+OK\r\n"));
    }
}

static void type_hsetnx(struct type_call *call) {
    struct collection *hash = open_hash(call);
    if (hash != NULL) {
        bool is_new = !collection_contains(hash, call->arguments[2]) &&
                      collection_set(hash, call->arguments[2], call->arguments[3]);
        type_notify_if(call, is_new, KEY_EVENT_HSET);
        resp_write_integer(call->reply, is_new ? 1 : 0);
    }
}

/* GRAMME.HSET key field value, with a context. front/commands/strings/versions.c builds the client's reply. */
static void type_gramme_hset(struct type_call *call) {
    struct collection *hash = open_hash(call);
    if (hash == NULL) {
        return;
    }
    struct context_check check = collection_check_context(hash, call->arguments[2], call->follows);
    if (check.siblings_kept >= LIMIT_SIBLINGS) {
        type_error(call, VIEW("ERR too many siblings: a field can have at most 64; read it with GRAMME.HGET and write "
                              "with the returned context"));
        return;
    }
    if (check.is_outdated) {
        type_error(call, VIEW("ERR the context is out of date because the field's increments were compacted after it "
                              "was read; nothing was written. Read the field again and write with its new context"));
        return;
    }
    type_notify(call, KEY_EVENT_HSET);
    collection_set_following(hash, call->arguments[2], call->arguments[3], call->follows);
    resp_write_integer(call->reply, 1);
}

static void type_hdel(struct type_call *call) {
    type_remove_named(call, VALUE_FIELD, KEY_EVENT_HDEL);
}

static void type_hincrby(struct type_call *call) {
    int64_t addend;
    int64_t number = 0;
    if (!type_integer(call, 3, &addend)) {
        return;
    }
    struct collection *hash = open_hash(call);
    if (hash == NULL) {
        return;
    }
    const struct item *field = collection_find(hash, call->arguments[2]);
    if (field != NULL && !view_to_int64(field->bytes, &number)) {
        type_error(call, VIEW("ERR hash value is not an integer"));
        return;
    }
    if (ckd_add(&number, number, addend)) {
        type_error(call, VIEW("ERR increment or decrement would overflow"));
        return;
    }
    uint8_t *text = arena_take(call->arena, 1 + DECIMAL_BYTES_MOST);
    struct view sum = view_of(text, (size_t)(decimal_store_signed(text, number) - text));
    collection_add(hash, call->arguments[2], (struct fixed){.whole = addend}, sum);
    type_notify(call, KEY_EVENT_HINCRBY);
    resp_write_integer(call->reply, number);
}

/* If the field and the addend both fit a fixed-point number, the write is an increment, which adds up with concurrent
 * ones. Otherwise it sets the sum. */
static struct view add_fraction(struct type_call *call, struct collection *hash, struct view before, long double addend,
                                long double sum) {
    struct fixed number = {0};
    struct fixed fraction;
    struct fixed total;
    bool is_counted = (before.size == 0 || fixed_read(before, &number)) && fixed_of_number(addend, &fraction) &&
                      fixed_add(number, fraction, &total);
    uint8_t *text = arena_take(call->arena, is_counted ? FIXED_TEXT_BYTES_MOST : FLOAT_TEXT_BYTES_MOST);
    if (is_counted) {
        struct view shown = view_of(text, (size_t)(fixed_store(text, total) - text));
        collection_add(hash, call->arguments[2], fraction, shown);
        return shown;
    }
    struct view shown = view_of(text, float_store((char *)text, sum));
    collection_set_keeping_ttl(hash, call->arguments[2], shown);
    return shown;
}

static void type_hincrbyfloat(struct type_call *call) {
    long double addend;
    long double number = 0;
    if (!float_read(call->arguments[3], &addend)) {
        type_error(call, VIEW("ERR value is not a valid float"));
        return;
    }
    if (__builtin_isinf(addend)) {
        type_error(call, VIEW("ERR value is NaN or Infinity"));
        return;
    }
    struct collection *hash = open_hash(call);
    if (hash == NULL) {
        return;
    }
    const struct item *field = collection_find(hash, call->arguments[2]);
    if (field != NULL && !float_read(field->bytes, &number)) {
        type_error(call, VIEW("ERR hash value is not a float"));
        return;
    }
    number += addend;
    if (__builtin_isnan(number) || __builtin_isinf(number)) {
        type_error(call, VIEW("ERR increment would produce NaN or Infinity"));
        return;
    }
    struct view before = field == NULL ? (struct view){0} : field->bytes;
    type_notify(call, KEY_EVENT_HINCRBYFLOAT);
    resp_write_bulk(call->reply, add_fraction(call, hash, before, addend, number));
}

/* ---- reading ---- */

static void type_hget(struct type_call *call) {
    const struct collection *hash = open_hash(call);
    if (hash != NULL) {
        write_value(call, collection_find(hash, call->arguments[2]));
    }
}

static void type_hmget(struct type_call *call) {
    const struct collection *hash = open_hash(call);
    if (hash == NULL) {
        return;
    }
    resp_write_array(call->reply, call->count - 2);
    for (size_t i = 2; i < call->count; i++) {
        write_value(call, collection_find(hash, call->arguments[i]));
    }
}

static void type_hexists(struct type_call *call) {
    const struct collection *hash = open_hash(call);
    if (hash != NULL) {
        resp_write_integer(call->reply, collection_contains(hash, call->arguments[2]) ? 1 : 0);
    }
}

static void type_hstrlen(struct type_call *call) {
    const struct collection *hash = open_hash(call);
    const struct item *field = hash == NULL ? NULL : collection_find(hash, call->arguments[2]);
    if (hash != NULL) {
        resp_write_integer(call->reply, field == NULL ? 0 : (int64_t)field->bytes.size);
    }
}

static void type_hlen(struct type_call *call) {
    const struct collection *hash = open_hash(call);
    if (hash != NULL) {
        resp_write_integer(call->reply, hash->count);
    }
}

static void type_hgetall(struct type_call *call) {
    const struct collection *hash = open_hash(call);
    if (hash == NULL) {
        return;
    }
    struct item_list fields = type_list_for_reply(call, hash);
    resp_write_map(call->reply, fields.count, call->protocol);
    for (uint32_t i = 0; i < fields.count; i++) {
        write_pair(call, item_list_at(fields, i, call->arena));
    }
}

static void write_names_or_values(struct type_call *call, bool wants_values) {
    const struct collection *hash = open_hash(call);
    if (hash == NULL) {
        return;
    }
    struct item_list fields = type_list_for_reply(call, hash);
    resp_write_array(call->reply, fields.count);
    for (uint32_t i = 0; i < fields.count; i++) {
        const struct item *field = item_list_at(fields, i, call->arena);
        resp_write_bulk(call->reply, wants_values ? field->bytes : field->name);
    }
}

static void type_hkeys(struct type_call *call) {
    write_names_or_values(call, false);
}

static void type_hvals(struct type_call *call) {
    write_names_or_values(call, true);
}

static void type_hscan(struct type_call *call) {
    scan_reply(call, VALUE_FIELD, 2, write_pair);
}

static void type_hrandfield(struct type_call *call) {
    random_reply(call, VALUE_FIELD, VIEW("withvalues"), write_field);
}

/* ---- the table ---- */

#define SETS                                                                                                           \
    "Fields merge separately. If one field is set concurrently in two places, reads return the later value, and "      \
    "`GRAMME.HGET` returns both."

static const struct type_command rows[] = {
    ON_KEY("hset", type_hset, TYPE_SETS, -4, ADD_FLAGS, GROUP_HASH, ONE_KEY(KEY_RW | KEY_UPDATE), NULL, "2.0.0",
           "Sets fields and returns how many are new", COST_PER_ELEMENT, SETS),
    ON_KEY("hget", type_hget, TYPE_READS, 3, READ_FLAGS, GROUP_HASH, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "2.0.0",
           "Returns a field's value", COST_LOOKUP, NOTE_NONE),
    ON_KEY("hmset", type_hmset, TYPE_SETS, -4, ADD_FLAGS, GROUP_HASH, ONE_KEY(KEY_RW | KEY_UPDATE), NULL, "2.0.0",
           "Sets fields and returns OK", COST_PER_ELEMENT, SETS),
    ON_KEY("hmget", type_hmget, TYPE_READS, -3, READ_FLAGS, GROUP_HASH, ONE_KEY(KEY_RO | KEY_ACCESS), NULL, "2.0.0",
           "Returns the values of several fields", COST_PER_ELEMENT, NOTE_NONE),
    ON_KEY("hgetall", type_hgetall, TYPE_READS, 2, COMMAND_READONLY, GROUP_HASH, ONE_KEY(KEY_RO | KEY_ACCESS),
           TIP_RANDOM_ORDER, "2.0.0", "Returns all fields with their values", COST_WHOLE, NOTE_NONE),
    ON_KEY("hdel", type_hdel, TYPE_WRITES, -3, COMMAND_WRITE | COMMAND_FAST, GROUP_HASH, ONE_KEY(KEY_RW | KEY_DELETE),
           NULL, "2.0.0", "Removes fields and returns how many existed", COST_PER_ELEMENT, NOTE_REMOVES_SEEN),
    ON_KEY("hsetnx", type_hsetnx, TYPE_WRITES, 4, ADD_FLAGS, GROUP_HASH, ONE_KEY(KEY_RW | KEY_INSERT), NULL, "2.0.0",
           "Sets a field only if it does not exist", COST_LOOKUP,
           "In two regions, or with a quorum of 1, two clients can both succeed. Reads then return the later value."),
    ON_KEY("hexists", type_hexists, TYPE_READS, 3, READ_FLAGS, GROUP_HASH, ONE_KEY(KEY_RO), NULL, "2.0.0",
           "Checks whether a field exists", COST_LOOKUP, NOTE_NONE),
    ON_KEY("hlen", type_hlen, TYPE_READS, 2, READ_FLAGS, GROUP_HASH, ONE_KEY(KEY_RO), NULL, "2.0.0",
           "Counts the fields", COST_CONSTANT, NOTE_NONE),
    ON_KEY("hstrlen", type_hstrlen, TYPE_READS, 3, READ_FLAGS, GROUP_HASH, ONE_KEY(KEY_RO), NULL, "3.2.0",
           "Returns the length of a field's value", COST_LOOKUP, NOTE_NONE),
    ON_KEY("hkeys", type_hkeys, TYPE_READS, 2, COMMAND_READONLY, GROUP_HASH, ONE_KEY(KEY_RO | KEY_ACCESS),
           TIP_RANDOM_ORDER, "2.0.0", "Returns the names of all fields", COST_WHOLE, NOTE_NONE),
    ON_KEY("hvals", type_hvals, TYPE_READS, 2, COMMAND_READONLY, GROUP_HASH, ONE_KEY(KEY_RO | KEY_ACCESS),
           TIP_RANDOM_ORDER, "2.0.0", "Returns the values of all fields", COST_WHOLE, NOTE_NONE),
    ON_KEY("hincrby", type_hincrby, TYPE_ADDS, 4, ADD_FLAGS, GROUP_HASH, ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE),
           NULL, "2.0.0", "Adds an integer to a field", COST_LOOKUP,
           "Concurrent increments add up, including those made on both sides of a network partition."),
    ON_KEY("hincrbyfloat", type_hincrbyfloat, TYPE_ADDS, 4, ADD_FLAGS, GROUP_HASH,
           ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE), NULL, "2.6.0", "Adds a decimal number to a field", COST_LOOKUP,
           "Concurrent increments add up if they fit a 64-bit integer with 17 decimal places. Any other result is "
           "written as a plain value, and the later one wins."),
    ON_KEY("hrandfield", type_hrandfield, TYPE_READS, -2, COMMAND_READONLY, GROUP_HASH, ONE_KEY(KEY_RO | KEY_ACCESS),
           TIP_RANDOM_OUTPUT, "6.2.0", "Returns random fields", COST_PER_ELEMENT, NOTE_NONE),
    ON_KEY("hscan", type_hscan, TYPE_READS, -3, COMMAND_READONLY, GROUP_HASH, ONE_KEY(KEY_RO | KEY_ACCESS),
           TIP_RANDOM_OUTPUT, "2.8.0", "Returns a batch of fields and values, and a cursor", COST_RANGE, NOTE_SCAN),
    INTERNAL("gramme.hset", type_gramme_hset, TYPE_ADDS),
};

const struct type_table hash_commands = TYPE_TABLE(rows);
