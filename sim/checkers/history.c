#include "sim/checkers/history.h"

#include "base/ensure.h"
#include "wire/operation.h"

#include <stdlib.h>

static void *grow(void *array, size_t *capacity, size_t wanted, size_t item_bytes) {
    if (wanted <= *capacity) {
        return array;
    }
    size_t larger = *capacity == 0 ? 64 : *capacity * 2;
    larger = larger < wanted ? wanted : larger;
    void *moved = realloc(array, larger * item_bytes);
    ENSURE(moved != NULL);
    *capacity = larger;
    return moved;
}

void history_init(struct history *history) {
    memset(history, 0, sizeof(*history));
}

void history_release(struct history *history) {
    for (size_t index = 0; index < history->count; index++) {
        free(history->operations[index].shown);
        free(history->operations[index].read);
    }
    for (uint32_t key = 0; key < history->key_count; key++) {
        free(history->keys[key].windows.items);
        element_log_release(&history->keys[key].log);
    }
    free(history->key_table);
    free(history->operations);
    free(history->writer_of);
    free(history->keys);
}

uint32_t history_add_key(struct history *history, const struct key_record *key) {
    struct key_record *moved = realloc(history->keys, sizeof(*key) * (history->key_count + 1));
    ENSURE(moved != NULL);
    history->keys = moved;
    history->keys[history->key_count] = *key;
    return history->key_count++;
}

void history_index_keys(struct history *history) {
    history->key_table_size = 4 * history->key_count + 1;
    history->key_table = calloc(history->key_table_size, sizeof(*history->key_table));
    ENSURE(history->key_table != NULL);
    for (uint32_t key = 0; key < history->key_count; key++) {
        uint64_t place = hash64(view_of_string(history->keys[key].name), 0) % history->key_table_size;
        while (history->key_table[place] != 0) {
            place = (place + 1) % history->key_table_size;
        }
        history->key_table[place] = key + 1;
    }
}

struct key_record *history_find_key(const struct history *history, struct view name) {
    uint64_t place = hash64(name, 0) % history->key_table_size;
    for (; history->key_table[place] != 0; place = (place + 1) % history->key_table_size) {
        struct key_record *key = &history->keys[history->key_table[place] - 1];
        if (view_equal(view_of_string(key->name), name)) {
            return key;
        }
    }
    return NULL;
}

uint32_t history_first_queue(const struct history *history) {
    uint32_t key = 0;
    while (key < history->key_count && history->keys[key].part != PART_QUEUE) {
        key++;
    }
    return key;
}

bool operation_writes_value(enum operation_name name) {
    return name == OP_SET || name == OP_PUT || name == OP_SET_IF_ABSENT || name == OP_FORGERY || name == OP_ADD ||
           name == OP_NUMBER || name == OP_FIELD_SET || name == OP_FIELD_ADD || name == OP_PAIR_ADD ||
           name == OP_COUNT_UP || name == OP_LOCK || name == OP_PUSH || name == OP_SCENARIO_WRITE;
}

bool operation_only_reads(enum operation_name name) {
    return name == OP_GET || name == OP_READ || name == OP_COUNT || name == OP_FIELD_GET ||
           name == OP_COLLECTION_READ || name == OP_COLLECTION_COUNT || name == OP_PAIR_READ || name == OP_QUEUE_READ ||
           name == OP_SCENARIO_READ || name == OP_BALANCES;
}

bool key_has_causal_account(const struct key_record *key) {
    return key->collection == COLLECTION_NONE && key->part != PART_QUEUE && key->part != PART_SCENARIO &&
           key->part != PART_ACCOUNT && key->part != PART_MARKER && key->part != PART_GROUP_STREAM;
}

enum operation_name key_read_operation(const struct key_record *key) {
    if (key->part == PART_QUEUE || key->part == PART_ACCOUNT) {
        return key->part == PART_QUEUE ? OP_QUEUE_READ : OP_BALANCES;
    }
    if (key->part == PART_SCENARIO || key->part == PART_MARKER || key->part == PART_GROUP_STREAM) {
        return OP_SCENARIO_READ;
    }
    return key->collection != COLLECTION_NONE ? OP_COLLECTION_READ : key->is_counter ? OP_COUNT : OP_GET;
}

/* None as long as another, so that their places in an object and in an index differ. */
static const char *const field_names[FIELDS] = {"a", "name", "field:of:a:cart", "", "n", "count"};

struct view field_name(uint32_t field) {
    return view_of_string(field_names[field]);
}

uint32_t field_of_name(struct view name) {
    uint32_t field = 0;
    while (field < FIELDS && !view_equal(field_name(field), name)) {
        field++;
    }
    return field;
}

const char *operation_text(const struct history *history, const struct op_record *operation) {
    static const char *const texts[OP_NAMES] = {
        "SET",         "PUT",     "DEL",       "DEL+context",    "GET",
        "READ",        "SET NX",  "EXPIRE",    "PERSIST",        "FORGERY",
        "FLUSHALL",    "FLUSHDB", "KEYSPACE",  "INCRBY",         "GET counter",
        "SET counter", "SCAN",    "HSET",      "HDEL",           "HINCRBY",
        "HGET",        "HGETALL", "HLEN",      "raising a pair", "reading a pair",
        "counting up", "locking", "unlocking", "pushing",        "popping",
        "awaiting",    "LMOVE",   "LREM",      "LRANGE"};
    static const char *const of_sets[] = {"SADD", "SREM", NULL, "SISMEMBER", "SMEMBERS", "SCARD"};
    static const char *const of_sorted_sets[] = {"ZADD", "ZREM", "ZINCRBY", "ZSCORE", "ZRANGE", "ZCARD"};
    enum collection_kind kind = history->keys[operation->key].collection;
    if (operation->text != NULL) {
        return operation->text;
    }
    if (operation->name < OP_FIELD_SET || operation->name > OP_COLLECTION_COUNT || kind <= COLLECTION_HASH) {
        return texts[operation->name];
    }
    return (kind == COLLECTION_SET ? of_sets : of_sorted_sets)[operation->name - OP_FIELD_SET];
}

bool operation_is_on(const struct history *history, const struct op_record *operation, const struct key_record *key) {
    bool is_on = false;
    for (uint32_t at = 0; at < operation->key_count; at++) {
        is_on = is_on || &history->keys[operation->keys[at]] == key;
    }
    return is_on;
}

struct instant operation_end(const struct op_record *operation) {
    return operation->outcome == OP_PENDING ? (struct instant){UINT64_MAX} : operation->end;
}

bool operation_is_flush(enum operation_name name) {
    return name == OP_FLUSH || name == OP_FLUSH_DATABASE;
}

bool operation_writes_its_keys(enum operation_name name) {
    return !operation_only_reads(name) && !operation_is_flush(name) && name != OP_KEYSPACE && name != OP_LIST &&
           name != OP_WAIT;
}

void history_add_operation_key(struct history *history, size_t index, uint32_t key) {
    struct op_record *operation = &history->operations[index];
    ENSURE(operation->key_count < OPERATION_KEYS_MAX);
    operation->keys[operation->key_count++] = key;
    history->keys[key].writes_pending += operation_writes_its_keys(operation->name) ? 1 : 0;
}

void history_note_landing(struct key_record *key, struct instant until) {
    key->may_land_until = until.ns > key->may_land_until.ns ? until : key->may_land_until;
}

void history_note_doubt(struct key_record *key, struct instant since, struct instant now) {
    excuse_open(key, EXCUSE_IN_DOUBT, since);
    history_note_landing(key, instant_after_ms(now, LANDING_MS));
}

size_t history_begin(struct history *history, enum operation_name name, uint32_t client, uint32_t key,
                     struct instant now) {
    history->operations =
        grow(history->operations, &history->capacity, history->count + 1, sizeof(*history->operations));
    struct op_record *operation = &history->operations[history->count];
    *operation = (struct op_record){.name = name, .client = client, .key = key, .start = now, .end = now};
    if (operation_writes_value(name)) {
        operation->value_id = ++history->value_count;
        history->writer_of =
            grow(history->writer_of, &history->value_capacity, history->value_count + 1, sizeof(*history->writer_of));
        history->writer_of[operation->value_id] = (uint32_t)history->count;
    }
    history->flushes_pending += operation_is_flush(name) ? 1 : 0;
    history_add_operation_key(history, history->count, key);
    return history->count++;
}

void history_end(struct history *history, size_t index, enum op_outcome outcome, struct instant now) {
    struct op_record *operation = &history->operations[index];
    operation->outcome = outcome;
    operation->end = now;
    history->outcomes[operation->name][outcome]++;
    for (uint32_t at = 0; operation_writes_its_keys(operation->name) && at < operation->key_count; at++) {
        struct key_record *key = &history->keys[operation->keys[at]];
        key->writes_pending--;
        if (outcome == OP_IN_DOUBT) {
            history_note_doubt(key, operation->start, now);
        }
    }
    history->flushes_pending -= operation_is_flush(operation->name) ? 1 : 0;
    for (uint32_t key = 0; operation_is_flush(operation->name) && outcome == OP_IN_DOUBT && key < history->key_count;
         key++) {
        history_note_landing(&history->keys[key], instant_after_ms(now, LANDING_MS));
    }
}

void history_set_shown(struct history *history, size_t index, const uint32_t *ids, uint32_t count,
                       struct instant asked) {
    struct op_record *operation = &history->operations[index];
    if (count == 0) {
        return;
    }
    operation->shown = malloc(sizeof(*ids) * count);
    ENSURE(operation->shown != NULL);
    memcpy(operation->shown, ids, sizeof(*ids) * count);
    operation->shown_count = count;
    operation->asked = asked;
}

void history_add_read(struct history *history, size_t index, uint32_t id) {
    struct op_record *operation = &history->operations[index];
    uint32_t *moved = realloc(operation->read, sizeof(id) * (operation->read_count + 1));
    ENSURE(moved != NULL);
    operation->read = moved;
    operation->read[operation->read_count++] = id;
}

uint32_t value_id_of(struct view bytes) {
    uint64_t id = 0;
    size_t end = 3;
    if (bytes.size < 5 || memcmp(bytes.data, "id:", 3) != 0) {
        return 0;
    }
    while (end < bytes.size && bytes.data[end] != ':') {
        end++;
    }
    return view_to_uint64(view_slice(bytes, 3, end - 3), &id) && id <= UINT32_MAX ? (uint32_t)id : 0;
}

uint32_t number_in_text(struct view text) {
    size_t at = 0;
    uint32_t number = 0;
    while (at < text.size && text.data[at] != ':') {
        at++;
    }
    for (at++; at < text.size && text.data[at] >= '0' && text.data[at] <= '9'; at++) {
        number = 10 * number + (uint32_t)(text.data[at] - '0');
    }
    return number;
}

uint64_t key_shows(const struct key_record *key, uint32_t field) {
    return key->collection == COLLECTION_SET ? key->fields[field] != 0
           : field < FIELDS_SET              ? key->fields[field]
                                             : key->sums[field];
}

enum excuse key_excuse_for(const struct key_record *key, uint32_t field, uint64_t shown, struct instant since) {
    uint64_t least = key_shows(key, field);
    bool has_unseen_additions = shown > least && shown <= least + key->unseen[field];
    return has_unseen_additions ? EXCUSE_UNREAD : excuse_between(key, EXCUSES_OF_SOLO_KEYS, since, WINDOW_STILL_OPEN);
}
