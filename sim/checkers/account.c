#include "sim/checkers/account_state.h"

#include "sim/world/network.h"
#include "version/counter.h"
#include "version/fold.h"
#include "version/freed.h"

#include <stdio.h>
#include <stdlib.h>

void account_report(struct account *account, const char *format, const char *promise, const char *key, struct dot dot,
                    uint32_t value_id) {
    if (account->has_violation) {
        return;
    }
    account->has_violation = true;
    account->world->failed = true;
    int used = snprintf(account->violation, sizeof(account->violation), "%s key %s dot (%016llx,%llu) id %u: ", promise,
                        key, (unsigned long long)dot.actor, (unsigned long long)dot.n, value_id);
    snprintf(account->violation + used, sizeof(account->violation) - (size_t)used, "%s", format);
}

void account_violate(struct account *account, const char *format, const char *promise, const struct account_key *key,
                     struct dot dot, uint32_t value_id) {
    account_report(account, format, promise, key->name, dot, value_id);
}

void account_init(struct account *account, struct world *world, struct history *history) {
    memset(account, 0, sizeof(*account));
    account->world = world;
    account->history = history;
    map_init(&account->keys, 64);
}

void account_release(struct account *account) {
    struct map_cursor cursor = {0};
    struct map_node *node;
    while ((node = map_each(&account->keys, &cursor)) != NULL) {
        struct account_key *key = CONTAINER_OF(node, struct account_key, node);
        map_remove(&account->keys, node);
        for (size_t index = 0; index < key->count; index++) {
            free(key->stamps[index]->replaces);
            free(key->stamps[index]->resets);
            free(key->stamps[index]);
        }
        for (uint32_t index = 0; index < 2 * SIM_NODES_MOST; index++) {
            free(key->held[index].stamps);
        }
        free(key->draft.stamps);
        free(key->stamps);
        buffer_release(&key->drafts);
        map_release(&key->by_dot);
        free(key);
    }
    map_release(&account->keys);
}

struct account_key *account_key_find(const struct account *account, struct view name) {
    for (struct map_node *node = map_first(&account->keys, hash64(name, 0)); node != NULL; node = map_next(node)) {
        struct account_key *key = CONTAINER_OF(node, struct account_key, node);
        if (view_equal(view_of_string(key->name), name)) {
            return key;
        }
    }
    return NULL;
}

uint64_t account_floor(const struct account *account, const struct account_key *key) {
    return floors_of_key(&account->floor, view_of_string(key->name)).value;
}

struct account_key *account_key_of(struct account *account, struct view name) {
    struct account_key *key = account_key_find(account, name);
    if (key != NULL) {
        return key;
    }
    key = calloc(1, sizeof(*key));
    ENSURE(key != NULL && name.size < sizeof(key->name));
    memcpy(key->name, name.data, name.size);
    key->described = history_find_key(account->history, name);
    map_init(&key->by_dot, 64);
    map_insert(&account->keys, &key->node, hash64(name, 0));
    return key;
}

static uint64_t dot_hash(struct dot dot) {
    return dot.actor * UINT64_C(0x9e3779b97f4a7c15) + dot.n;
}

struct stamp_record *stamp_find(const struct account_key *key, struct dot dot) {
    for (struct map_node *node = map_first(&key->by_dot, dot_hash(dot)); node != NULL; node = map_next(node)) {
        struct stamp_record *stamp = CONTAINER_OF(node, struct stamp_record, node);
        if (dot_equal(stamp->dot, dot)) {
            return stamp;
        }
    }
    return NULL;
}

struct stamp_record *stamp_add(struct account_key *key, struct dot dot, const struct value *value, struct instant now) {
    struct stamp_record *stamp = calloc(1, sizeof(*stamp));
    ENSURE(stamp != NULL);
    stamp->dot = dot;
    stamp->value_id = value_id_of(value->bytes);
    stamp->hash = value->hash;
    stamp->time = value->time;
    stamp->made = now;
    stamp->index = (uint32_t)key->count;
    map_insert(&key->by_dot, &stamp->node, dot_hash(dot));
    if (key->count == key->capacity) {
        key->capacity = key->capacity == 0 ? 64 : key->capacity * 2;
        struct stamp_record **moved = realloc(key->stamps, sizeof(*moved) * key->capacity);
        ENSURE(moved != NULL);
        key->stamps = moved;
    }
    key->stamps[key->count++] = stamp;
    return stamp;
}

void stamp_replaces(struct stamp_record *stamp, uint32_t other) {
    for (uint32_t index = 0; index < stamp->replaces_count; index++) {
        if (stamp->replaces[index] == other) {
            return;
        }
    }
    uint32_t *moved = realloc(stamp->replaces, sizeof(other) * (stamp->replaces_count + 1));
    ENSURE(moved != NULL);
    stamp->replaces = moved;
    stamp->replaces[stamp->replaces_count++] = other;
}

/* ---- what nodes hold ---- */

static uint32_t place_of(uint32_t node, bool is_hint) {
    return 2 * node + (is_hint ? 1 : 0);
}

static void hold_nothing(struct account_key *key, uint32_t place, struct instant now) {
    struct held *held = &key->held[place];
    for (uint32_t index = 0; index < held->count; index++) {
        struct stamp_record *stamp = key->stamps[held->stamps[index]];
        stamp->held_by--;
        stamp->left = now;
    }
    held->count = 0;
}

/* What a replica held and holds no more must be covered by what it holds now. */
static void check_dropped(struct account *account, struct account_key *key, uint32_t place,
                          const struct object *object) {
    const struct held *held = &key->held[place];
    for (uint32_t index = 0; !key->is_forgotten[place / 2] && index < held->count; index++) {
        const struct stamp_record *stamp = key->stamps[held->stamps[index]];
        if (!context_contains(&object->context, stamp->dot) && stamp->time.value > account_floor(account, key)) {
            account_violate(account, "a replica dropped a value that nothing it holds covers", "G1", key, stamp->dot,
                            stamp->value_id);
            return;
        }
    }
}

static void note_stored_proposals(struct account *account, struct account_key *key, const struct object *object) {
    for (size_t index = key->count; key->only_proposed > 0 && index-- > 0;) {
        struct stamp_record *stamp = key->stamps[index];
        if (stamp->is_only_proposed && context_contains(&object->context, stamp->dot)) {
            stamp->is_only_proposed = false;
            key->only_proposed--;
            counter_check_added_once(account, key, stamp);
        }
    }
}

static void hold(struct account *account, struct account_key *key, uint32_t place, const struct object *object,
                 uint64_t floor) {
    struct held *held = &key->held[place];
    note_stored_proposals(account, key, object);
    check_dropped(account, key, place, object);
    hold_nothing(key, place, account->world->now);
    uint32_t *moved = realloc(held->stamps, sizeof(*moved) * (object->value_count + 1));
    ENSURE(moved != NULL);
    held->stamps = moved;
    for (uint32_t index = 0; index < object->value_count; index++) {
        const struct value *value = &object->values[index];
        struct stamp_record *stamp = stamp_find(key, value->dot);
        if (stamp == NULL) {
            account_violate(account, "a stored value has a dot that nobody stamped", "G4", key, value->dot, 0);
            return;
        }
        if (!digest_equal(stamp->hash, value->hash) && !counter_is_known_fold(stamp, value) &&
            !(value_is_freed(value) && !stamp->is_addition)) {
            account_violate(account, "one dot names two values", "G4", key, value->dot, stamp->value_id);
            return;
        }
        if (stamp->is_buried) {
            account_violate(account, "a deleted value is back after its tombstone was reaped", "G6", key, value->dot,
                            stamp->value_id);
            return;
        }
        if (value->time.value <= floor) {
            account_violate(account, "a value was stored that lies below the floor of a flush", "G6", key, value->dot,
                            stamp->value_id);
            return;
        }
        stamp->held_by++;
        held->stamps[held->count++] = stamp->index;
    }
}

/* Every event of the context was stamped. */
static void check_context(struct account *account, struct account_key *key, const struct object *object) {
    const struct context *context = &object->context;
    for (uint32_t index = 0; index < context->vector_count; index++) {
        struct dot last = context->vector[index];
        struct dot at = last;
        if (last.actor == FOLD_ACTOR) {
            continue;
        }
        /* A vector entry means every event up to it; what was checked before is checked again only at its end. */
        if (stamp_find(key, last) == NULL) {
            account_violate(account, "a context contains an event that was never stamped", "G4", key, last, 0);
            return;
        }
        for (at.n = last.n > 8 ? last.n - 8 : 1; at.n < last.n; at.n++) {
            if (stamp_find(key, at) == NULL) {
                account_violate(account, "a vector covers a gap in its actor's events", "G4", key, at, 0);
                return;
            }
        }
    }
    for (uint32_t index = 0; index < context->detached_count; index++) {
        if (stamp_find(key, context->detached[index]) == NULL) {
            account_violate(account, "a context contains an event that was never stamped", "G4", key,
                            context->detached[index], 0);
            return;
        }
    }
}

/* ---- stamps ---- */

/* A context also covers the deletions that its reader saw as absence: no id tells of those. */
static void replaces_deletions(struct account_key *key, struct stamp_record *stamp, const struct op_record *operation,
                               const struct object *object) {
    for (size_t index = 0; index < key->count; index++) {
        const struct stamp_record *other = key->stamps[index];
        if (other->value_id == 0 && index != stamp->index && other->made.ns < operation->start.ns &&
            context_contains(&object->context, other->dot)) {
            stamp_replaces(stamp, (uint32_t)index);
        }
    }
}

static void replaces_what_was_shown(struct account_key *key, struct stamp_record *stamp,
                                    const struct op_record *operation) {
    for (uint32_t shown = 0; shown < operation->shown_count; shown++) {
        for (size_t index = 0; index < key->count; index++) {
            if (key->stamps[index]->value_id == operation->shown[shown] && index != stamp->index) {
                stamp_replaces(stamp, (uint32_t)index);
            }
        }
    }
}

/* A tombstone does not tell whose it is. If clients are deleting the key with contexts just now, it may rightly replace
 * what those were shown. */
static void replaces_for_deleters(struct account *account, struct account_key *key, struct stamp_record *stamp,
                                  const struct object *object) {
    const struct history *history = account->history;
    for (size_t index = history->count; index-- > 0;) {
        const struct op_record *operation = &history->operations[index];
        if (operation->start.ns + 10 * NS_PER_S < account->world->now.ns) {
            return;
        }
        if (operation->name == OP_DELETE_CONTEXT && strcmp(history->keys[operation->key].name, key->name) == 0) {
            replaces_what_was_shown(key, stamp, operation);
            replaces_deletions(key, stamp, operation, object);
        }
    }
}

/* What replaces a time from beyond the persisted bound takes one of the next two without moving the clock. */
static bool follows_directly(const struct account_key *key, struct hybrid_time time) {
    for (size_t index = 0; index < key->count; index++) {
        const uint64_t distance = time.value - key->stamps[index]->time.value;
        if (distance == 1 || distance == 2) {
            return true;
        }
    }
    return false;
}

/* A restart begins its clock above all that it issued before. Times that tell nothing of the clock are left
 * out: those far ahead, and those next to one of the key's. */
static void check_time(struct account *account, const struct account_key *key, uint32_t node, uint32_t shard,
                       struct wall_time wall, struct dot dot, const struct value *value) {
    const uint64_t surely_below_bound_ms = 4000;
    struct hybrid_time *newest = &account->newest[node][shard];
    bool was_held = key->described->part != PART_NONE; /* its time was made before */
    if (follows_directly(key, value->time) || was_held) {
        return;
    }
    if (value->time.value <= newest->value) {
        account_violate(account, "a shard stamped a time that is not above its last", "G4", key, dot,
                        value_id_of(value->bytes));
    } else if (hybrid_time_wall(value->time).ms < wall.ms + surely_below_bound_ms) {
        *newest = value->time;
    }
}

/* A SET that was forwarded to a second coordinator after a first one was silent: what became of that first try nobody
 * told its client, so for the promises on sequences of SETs it counts as in doubt. */
static void notice_second_coordinator(struct account *account, const struct account_key *key,
                                      const struct stamp_record *stamp) {
    for (size_t index = 0; stamp->value_id != 0 && index + 1 < key->count; index++) {
        if (key->stamps[index]->value_id == stamp->value_id && key->stamps[index]->made_by != stamp->made_by &&
            !stamp->is_only_proposed && !key->stamps[index]->is_only_proposed) {
            struct instant now = account->world->now;
            history_note_doubt(history_find_key(account->history, view_of_string(key->name)), now, now);
            return;
        }
    }
}

static void replaces_what_was_held(struct account_key *key, struct stamp_record *stamp, const struct held *own,
                                   const struct object *object) {
    bool is_surely = stamp->value_id != 0;
    for (uint32_t index = 0; index < own->count; index++) {
        const struct stamp_record *held = key->stamps[own->stamps[index]];
        if (is_surely || context_contains(&object->context, held->dot)) {
            stamp_replaces(stamp, held->index);
        }
    }
}

/* By a transaction, at R owners, since it began. */
static void replaces_what_was_read(struct account_key *key, struct stamp_record *stamp, struct instant began,
                                   const struct object *object) {
    for (size_t index = 0; index + 1 < key->count; index++) {
        const struct stamp_record *other = key->stamps[index];
        bool was_held = other->held_by > 0 || other->left.ns >= began.ns;
        if (was_held && context_contains(&object->context, other->dot) && object_find(object, other->dot) == NULL) {
            stamp_replaces(stamp, (uint32_t)index);
        }
    }
}

/* The operation that has written the value; NULL for a tombstone. */
static const struct op_record *writer_of(const struct account *account, const struct stamp_record *stamp) {
    const struct history *history = account->history;
    const bool is_known = stamp->value_id != 0 && stamp->value_id <= history->value_count;
    return is_known ? &history->operations[history->writer_of[stamp->value_id]] : NULL;
}

/* A redo record can bring a value that no lock holder has stored. A tombstone's transaction is not known, so it may
 * replace any value that a node has held. */
static void on_merging(struct account *account, struct account_key *key, uint32_t node, const struct object *delta) {
    for (const struct value *value = delta->values; value < delta->values + delta->value_count; value++) {
        if (stamp_find(key, value->dot) != NULL) {
            continue;
        }
        if (key->described->is_counter) {
            (void)counter_add_group(account, key, node, value->dot);
        }
        struct stamp_record *stamp = stamp_add(key, value->dot, value, account->world->now);
        const struct op_record *writer = writer_of(account, stamp);
        stamp->made_by = node;
        stamp->is_only_merged = true;
        if (key->described->is_counter) {
            counter_recorded(account, key, stamp, delta);
        } else {
            replaces_what_was_read(key, stamp, writer != NULL ? writer->start : (struct instant){1}, delta);
        }
        account->latest = value->time.value > account->latest.value ? value->time : account->latest;
    }
}

/* A lock holder may write what a replay has merged elsewhere already. hold() checks that the value is the same. */
static void on_stamped_again(struct account *account, struct account_key *key, uint32_t node, uint32_t shard,
                             const struct trace_record *record) {
    struct stamp_record *stamp = stamp_find(key, record->dot);
    if (!stamp->is_only_merged) {
        account_violate(account, "a dot was used twice", "G4", key, record->dot, stamp->value_id);
        return;
    }
    stamp->is_only_merged = false;
    hold(account, key, place_of(node, record->is_hint), record->object,
         floors_of_key(&account->floor_of[node][shard], record->key).value);
}

static void reset_draft(struct account_key *key, uint32_t capacity) {
    uint32_t *moved = realloc(key->draft.stamps, sizeof(*moved) * (capacity + 1));
    ENSURE(moved != NULL);
    key->draft = (struct held){.stamps = moved};
}

static void begin_draft(struct account_key *key, const struct held *own) {
    reset_draft(key, own->count);
    for (uint32_t i = 0; i < own->count; i++) {
        key->draft.stamps[key->draft.count++] = own->stamps[i];
    }
}

/* hold() checks the values when a node stores them. */
static void continue_draft(struct account_key *key, const struct object *object) {
    reset_draft(key, object->value_count);
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct stamp_record *stamp = stamp_find(key, object->values[i].dot);
        if (stamp != NULL) {
            key->draft.stamps[key->draft.count++] = stamp->index;
        }
    }
}

static void on_stamped(struct account *account, struct account_key *key, uint32_t node, uint32_t shard,
                       struct wall_time wall, const struct trace_record *record) {
    const struct value *value = object_find(record->object, record->dot);
    account->stamps++;
    if (value == NULL) {
        account_violate(account, "a coordinator lost its own new value", "G1", key, record->dot, 0);
        return;
    }
    if (stamp_find(key, record->dot) != NULL) {
        on_stamped_again(account, key, node, shard, record);
        return;
    }
    check_time(account, key, node, shard, wall, record->dot, value);
    struct stamp_record *stamp = stamp_add(key, record->dot, value, account->world->now);
    stamp->is_only_proposed = record->is_proposed;
    key->only_proposed += record->is_proposed ? 1 : 0;
    stamp->made_by = node;
    if (key->described->is_counter) {
        counter_stamped(account, key, stamp, record->object);
    }
    account->latest = value->time.value > account->latest.value ? value->time : account->latest;
    notice_second_coordinator(account, key, stamp);
    const struct op_record *operation = writer_of(account, stamp);
    /* A tombstone does not tell whose it is: DEL replaces what is held, GRAMME.DEL less than that, which the context
     * it was stamped with shows. */
    bool is_plain = operation == NULL || operation->name == OP_SET || operation->name == OP_SET_IF_ABSENT ||
                    operation->name == OP_NUMBER || operation->name == OP_LOCK;
    const struct held *own = record->is_proposed ? &key->draft : &key->held[place_of(node, record->is_hint)];
    if (operation != NULL && operation->name == OP_COUNT_UP) {
        replaces_what_was_read(key, stamp, operation->start, record->object);
    } else if (stamp->is_addition) {
        addition_replaces(key, stamp, own, record->object);
    } else if (!is_plain) {
        replaces_what_was_shown(key, stamp, operation);
        replaces_deletions(key, stamp, operation, record->object);
    } else {
        replaces_what_was_held(key, stamp, own, record->object);
    }
    if (stamp->value_id == 0) {
        replaces_for_deleters(account, key, stamp, record->object);
    }
    if (record->is_proposed) {
        continue_draft(key, record->object);
    } else {
        hold(account, key, place_of(node, record->is_hint), record->object,
             floors_of_key(&account->floor_of[node][shard], record->key).value);
    }
    check_context(account, key, record->object);
}

/* The record has the first dot of a write. If a group of transactions has raised a pair, its sum has the last. */
static void on_written(struct account *account, struct account_key *key, uint32_t node, uint32_t shard,
                       struct wall_time wall, struct trace_record record) {
    const struct value *sum = object_counter_of(record.object, record.dot.actor);
    const struct stamp_record *before = NULL;
    if (key->described->part == PART_PAIR && sum != NULL && sum->dot.n > record.dot.n) {
        record.dot = sum->dot;
        before = counter_add_group(account, key, node, sum->dot);
    }
    on_stamped(account, key, node, shard, wall, &record);
    if (before != NULL) {
        stamp_replaces(stamp_find(key, record.dot), before->index);
    }
}

/* Under `lww` a value is done when a later one has won over it. */
static bool is_done(const struct account_key *key, const struct stamp_record *stamp, const struct object *object) {
    return key->described->is_lww && (object == NULL || context_contains(&object->context, stamp->dot));
}

/* By the true time, and by every clock that is off by no more than may be. */
static bool value_has_expired(const struct account *account, const struct value *value) {
    const uint64_t off_most_ms = 60000;
    uint64_t now_ms = WORLD_EPOCH_MS + account->world->now.ns / NS_PER_MS;
    return value->expiry.at.ms != 0 && value->expiry.at.ms + off_most_ms < now_ms;
}

/* Its owners held the tombstone alone, or what has expired. */
static void on_reaped(struct account *account, struct account_key *key, uint32_t node, const struct object *object) {
    for (uint32_t index = 0; index < object->value_count; index++) {
        struct stamp_record *stamp = stamp_find(key, object->values[index].dot);
        const struct value *value = &object->values[index];
        bool is_gone = value->type == VALUE_TOMBSTONE || value_has_expired(account, value);
        if (stamp == NULL || !is_gone) {
            account_violate(account, "something was reaped that is neither deleted nor expired", "G1", key,
                            object->values[index].dot, 0);
            return;
        }
        stamp->is_reaped = true;
    }
    for (size_t index = 0; index < key->count; index++) {
        struct stamp_record *stamp = key->stamps[index];
        bool was_seen = context_contains(&object->context, stamp->dot);
        bool is_value = stamp->value_id != 0 && object_find(object, stamp->dot) == NULL;
        stamp->is_buried = stamp->is_buried || (is_value && was_seen);
        stamp->is_reaped = stamp->is_reaped || is_done(key, stamp, object);
    }
    hold_nothing(key, place_of(node, false), account->world->now);
}

static void reach(const struct account *account, struct account_key *key, const struct object *object);

/* An acknowledged value, which nothing that is held, nor was reaped or pruned, rightly replaced; in none of its stamps,
 * should it have been forwarded twice. */
static bool is_unreached(const struct account *account, const struct account_key *key,
                         const struct stamp_record *stamp) {
    const struct history *history = account->history;
    const struct key_record *described = history_find_key(history, view_of_string(key->name));
    if (stamp->value_id == 0 || described->is_lww || !described->is_durable) {
        return false;
    }
    for (size_t index = 0; index < key->count; index++) {
        if (key->stamps[index]->value_id == stamp->value_id && key->stamps[index]->is_reached) {
            return false;
        }
    }
    return history->operations[history->writer_of[stamp->value_id]].outcome == OP_OK;
}

/* No node holds a value of that actor, and what it wrote was rightly replaced: it will never be known again. */
static void on_pruned(struct account *account, struct account_key *key, struct dot entry) {
    reach(account, key, NULL);
    for (size_t index = 0; index < key->count; index++) {
        struct stamp_record *stamp = key->stamps[index];
        bool was_never_taken = stamp->dot.n > entry.n && stamp->held_by == 0;
        if (stamp->dot.actor != entry.actor || was_never_taken) {
            continue;
        }
        if (stamp->held_by > 0) {
            account_violate(account, "an actor was pruned of which a node still holds a value", "G6", key, stamp->dot,
                            stamp->value_id);
        } else if (is_unreached(account, key, stamp)) {
            account_violate(account, "an actor was pruned whose acknowledged value nothing replaced", "G1", key,
                            stamp->dot, stamp->value_id);
        }
        stamp->is_buried = true;
        stamp->is_pruned = true;
    }
}

/* ---- flushes ---- */

static uint8_t database_of(const struct account_key *key) {
    return database_of_key(view_of_string(key->name));
}

static void drop_below(struct account *account, struct account_key *key, uint32_t place, uint64_t floor) {
    struct held *held = &key->held[place];
    uint32_t count = 0;
    for (uint32_t index = 0; index < held->count; index++) {
        struct stamp_record *stamp = key->stamps[held->stamps[index]];
        if (stamp->time.value <= floor) {
            stamp->held_by--;
            stamp->left = account->world->now;
        } else {
            held->stamps[count++] = held->stamps[index];
        }
    }
    held->count = count;
}

/* Of all keys, those of the node's other shards too: these show it again should they store it before they know. */
static void on_flushed(struct account *account, uint32_t node, uint32_t shard, uint8_t database,
                       struct hybrid_time floor) {
    struct map_cursor cursor = {0};
    struct map_node *at;
    struct floors floors = floors_at((uint16_t)(1u << database), floor);
    (void)floors_raise(&account->floor_of[node][shard], &floors);
    (void)floors_raise(&account->floor, &floors);
    while ((at = map_each(&account->keys, &cursor)) != NULL) {
        struct account_key *key = CONTAINER_OF(at, struct account_key, node);
        if (database_of(key) == database) {
            drop_below(account, key, place_of(node, false), floor.value);
            drop_below(account, key, place_of(node, true), floor.value);
        }
    }
}

bool account_is_flushed(const struct account *account, struct view key, const struct object *object) {
    return object->context.greatest.value <= floors_of_key(&account->floor, key).value;
}

bool account_value_is_below(const struct account *account, struct view name, uint32_t value_id) {
    const struct account_key *key = account_key_find(account, name);
    for (size_t index = 0; key != NULL && index < key->count; index++) {
        if (key->stamps[index]->value_id == value_id && key->stamps[index]->time.value <= account_floor(account, key)) {
            return true;
        }
    }
    return false;
}

/* More than a minute ahead of the true time: no clock that coordinates knows of it. */
static bool is_far_ahead(struct hybrid_time time, struct instant now) {
    const uint64_t ahead_ms = 60000;
    return hybrid_time_wall(time).ms > WORLD_EPOCH_MS + now.ns / NS_PER_MS + ahead_ms;
}

/* The databases that it empties: its own, which is that of the key that its client drew, or all. */
static uint16_t databases_of(const struct account *account, const struct op_record *flush) {
    struct view key = view_of_string(account->history->keys[flush->key].name);
    return flush->name == OP_FLUSH ? DATABASES_ALL : (uint16_t)(1u << database_of_key(key));
}

static void check_flushed(struct account *account, const struct account_key *key, const struct op_record *flush,
                          uint64_t floor) {
    const struct history *history = account->history;
    for (size_t index = 0; index < key->count; index++) {
        const struct stamp_record *stamp = key->stamps[index];
        const struct op_record *writer =
            stamp->value_id == 0 ? NULL : &history->operations[history->writer_of[stamp->value_id]];
        bool was_before = writer != NULL && writer->outcome == OP_OK && writer->end.ns < flush->start.ns &&
                          stamp->made.ns < flush->start.ns; /* an item may have moved here since */
        if (was_before && stamp->held_by > 0 && stamp->time.value > floor && !is_far_ahead(stamp->time, flush->start)) {
            account_violate(account, "a flush left a value that was acknowledged before it began", "G6", key,
                            stamp->dot, stamp->value_id);
        }
    }
}

void account_flush_answered(struct account *account, const struct op_record *flush, const struct floors *least) {
    struct flush_answered *answered = &account->flushes[account->flush_count % FLUSHES_KEPT];
    uint16_t databases = databases_of(account, flush);
    struct map_cursor cursor = {0};
    struct map_node *at;
    *answered = (struct flush_answered){.time = account->world->now};
    for (uint32_t database = 0; database < DATABASE_COUNT; database++) {
        bool is_flushed = (databases >> database & 1) != 0;
        answered->floor.of[database].value = is_flushed ? least->of[database].value : 0;
    }
    account->flush_count++;
    while ((at = map_each(&account->keys, &cursor)) != NULL) {
        const struct account_key *key = CONTAINER_OF(at, struct account_key, node);
        if ((databases >> database_of(key) & 1) != 0) {
            check_flushed(account, key, flush, least->of[database_of(key)].value);
        }
    }
}

struct hybrid_time account_answered_flush(const struct account *account, struct view name, struct instant time) {
    uint64_t floor = 0;
    for (uint32_t index = 0; index < account->flush_count && index < FLUSHES_KEPT; index++) {
        const struct flush_answered *answered = &account->flushes[index];
        uint64_t of_key = floors_of_key(&answered->floor, name).value;
        floor = answered->time.ns < time.ns && of_key > floor ? of_key : floor;
    }
    return (struct hybrid_time){floor};
}

bool account_value_is_flushed(const struct account *account, struct view name, uint32_t value_id, struct instant time) {
    const struct account_key *key = account_key_find(account, name);
    const uint64_t floor = account_answered_flush(account, name, time).value;
    bool has_any = false;
    for (size_t index = 0; key != NULL && index < key->count; index++) {
        const struct stamp_record *stamp = key->stamps[index];
        if (stamp->value_id == value_id && stamp->time.value > floor) {
            return false;
        }
        has_any = has_any || stamp->value_id == value_id;
    }
    return has_any && floor != 0;
}

void account_watch(struct account *account, uint32_t node, uint32_t shard, struct wall_time wall,
                   const struct trace_record *record) {
    if (record->kind == TRACE_STAMPED) {
        on_written(account, account_key_of(account, record->key), node, shard, wall, *record);
    } else if (record->kind == TRACE_PROPOSED) {
        struct account_key *key = account_key_of(account, record->key);
        begin_draft(key, &key->held[place_of(node, false)]);
    } else if (record->kind == TRACE_DRAFTED) {
        counter_drafted(account_key_of(account, record->key), record->dot, record->object);
    } else if (record->kind == TRACE_REDO_MERGE) {
        on_merging(account, account_key_of(account, record->key), node, record->object);
    } else if (record->kind == TRACE_STORED) {
        struct account_key *key = account_key_of(account, record->key);
        hold(account, key, place_of(node, record->is_hint), record->object,
             floors_of_key(&account->floor_of[node][shard], record->key).value);
        check_context(account, key, record->object);
    } else if (record->kind == TRACE_FLUSHED) {
        on_flushed(account, node, shard, (uint8_t)record->dot.actor, (struct hybrid_time){record->dot.n});
    } else if (record->kind == TRACE_REAPED) {
        account->let_go++;
        on_reaped(account, account_key_of(account, record->key), node, record->object);
    } else if (record->kind == TRACE_FOLDED) {
        struct account_key *key = account_key_of(account, record->key);
        account->let_go++;
        counter_folded(account, key, &key->held[place_of(node, false)], record);
        hold(account, key, place_of(node, false), record->object,
             floors_of_key(&account->floor_of[node][shard], record->key).value);
    } else if (record->kind == TRACE_PRUNED) {
        account->let_go++;
        on_pruned(account, account_key_of(account, record->key), record->dot);
    } else if (record->kind == TRACE_HINT_GONE || record->kind == TRACE_DAMAGED || record->kind == TRACE_LET_GO) {
        hold_nothing(account_key_of(account, record->key), place_of(node, record->is_hint), account->world->now);
    } else if (record->kind == TRACE_TREE_DIVERGED) {
        account->loss_found = account->world->now;
    }
}

void account_forget_node(struct account *account, uint32_t node) {
    struct map_cursor cursor = {0};
    struct map_node *at;
    memset(account->floor_of[node], 0, sizeof(account->floor_of[node]));
    while ((at = map_each(&account->keys, &cursor)) != NULL) {
        struct account_key *key = CONTAINER_OF(at, struct account_key, node);
        hold_nothing(key, place_of(node, false), account->world->now);
        hold_nothing(key, place_of(node, true), account->world->now);
    }
}

void account_left(struct account *account, uint32_t node, struct view name) {
    hold_nothing(account_key_of(account, name), place_of(node, false), account->world->now);
}

void account_lose_record(struct account *account, uint32_t node, struct view name, bool is_forgotten) {
    struct account_key *key = account_key_of(account, name);
    key->is_forgotten[node] = key->is_forgotten[node] || is_forgotten;
}

bool account_was_reaped(struct account *account, struct view name, const struct object *object) {
    struct account_key *key = account_key_of(account, name);
    bool is_reaped = object->value_count > 0;
    for (uint32_t index = 0; is_reaped && index < object->value_count; index++) {
        const struct stamp_record *stamp = stamp_find(key, object->values[index].dot);
        is_reaped = stamp != NULL && stamp->is_reaped;
    }
    return is_reaped;
}

void account_wipe_node(struct account *account, uint32_t node) {
    memset(account->newest[node], 0, sizeof(account->newest[node]));
}

void account_recall(struct account *account, uint32_t node, bool is_hint, struct view key,
                    const struct object *object) {
    hold(account, account_key_of(account, key), place_of(node, is_hint), object, 0);
    drop_below(account, account_key_of(account, key), place_of(node, is_hint),
               floors_of_key(&account->floor, key).value);
}

bool account_is_covered(struct account *account, struct view name, uint32_t value_id, const struct object *object) {
    const struct account_key *key = account_key_of(account, name);
    for (size_t index = key->count; index-- > 0;) {
        const struct stamp_record *stamp = key->stamps[index];
        if (stamp->value_id == value_id && (stamp->is_pruned || stamp->time.value <= account_floor(account, key) ||
                                            context_contains(&object->context, stamp->dot))) {
            return true;
        }
    }
    return false;
}

const struct op_record *account_kept_beside(struct account *account, struct view name, uint32_t value_id,
                                            const struct object *object) {
    const struct history *history = account->history;
    const struct account_key *key = account_key_of(account, name);
    size_t count = key->count;
    while (count > 0 && key->stamps[count - 1]->value_id != value_id) {
        count--;
    }
    for (uint32_t i = 0; count > 0 && i < object->value_count; i++) {
        const uint32_t id = value_id_of(object->values[i].bytes);
        const struct op_record *earlier =
            id != 0 && id != value_id ? &history->operations[history->writer_of[id]] : NULL;
        if (earlier != NULL && earlier->outcome == OP_OK && object_find(object, key->stamps[count - 1]->dot) != NULL &&
            earlier->end.ns < history->operations[history->writer_of[value_id]].start.ns) {
            return earlier;
        }
    }
    return NULL;
}

/* ---- the end ---- */

/* From the object's values, or from all that nodes hold, by what each stamp replaced. */
static void reach(const struct account *account, struct account_key *key, const struct object *object) {
    uint32_t *queue = malloc(sizeof(*queue) * (key->count + 1));
    size_t begin = 0;
    size_t end = 0;
    ENSURE(queue != NULL);
    for (size_t index = 0; index < key->count; index++) {
        struct stamp_record *stamp = key->stamps[index];
        bool is_held = object == NULL ? stamp->held_by > 0 : object_find(object, stamp->dot) != NULL;
        stamp->is_reached = stamp->is_reaped || stamp->is_pruned || is_held || is_done(key, stamp, object) ||
                            stamp->time.value <= account_floor(account, key);
        if (stamp->is_reached) {
            queue[end++] = (uint32_t)index;
        }
    }
    while (begin < end) {
        struct stamp_record *stamp = key->stamps[queue[begin++]];
        for (size_t index = 0; stamp->fold_count > 0 && index < key->count; index++) {
            if (key->stamps[index]->folded_into == stamp && !key->stamps[index]->is_reached) {
                key->stamps[index]->is_reached = true;
                queue[end++] = (uint32_t)index;
            }
        }
        for (uint32_t index = 0; index < stamp->replaces_count; index++) {
            struct stamp_record *other = key->stamps[stamp->replaces[index]];
            if (!other->is_reached) {
                other->is_reached = true;
                queue[end++] = other->index;
            }
        }
    }
    free(queue);
}

/* A flush that did not certainly fail was not over when the write began. */
static bool flush_may_cover(const struct account *account, uint32_t value_id) {
    const struct history *history = account->history;
    const struct op_record *writer = &history->operations[history->writer_of[value_id]];
    unsigned own = 1u << database_of_key(view_of_string(history->keys[writer->key].name));
    for (size_t index = 0; index < history->count; index++) {
        const struct op_record *flush = &history->operations[index];
        bool is_over = flush->outcome != OP_PENDING && flush->end.ns < writer->start.ns;
        bool is_flush = flush->name == OP_FLUSH || flush->name == OP_FLUSH_DATABASE;
        if (is_flush && flush->outcome != OP_FAILED && !is_over && (databases_of(account, flush) & own) != 0) {
            return true;
        }
    }
    return false;
}

static void check_acknowledged(struct account *account, struct account_key *key, uint32_t value_id) {
    for (size_t index = 0; index < key->count; index++) {
        const struct stamp_record *stamp = key->stamps[index];
        if (stamp->value_id == value_id && stamp->time.value <= account_floor(account, key) &&
            !flush_may_cover(account, value_id)) {
            account_violate(account,
                            "an acknowledged write lies below the floor of a flush that was over before it began", "G1",
                            key, stamp->dot, value_id);
        }
        if (stamp->value_id == value_id && stamp->is_reached) {
            return;
        }
    }
    account_violate(account,
                    "an acknowledged write is gone: not in the final set, and nothing there rightly replaced it", "G1",
                    key, (struct dot){0}, value_id);
}

/* A SET that was stamped a second time since is a new write to who was shown the first. */
static bool may_stand_beside(const struct account_key *key, const struct value *value, struct instant asked) {
    const struct stamp_record *held = NULL;
    bool has_first = false;
    for (size_t index = 0; index < key->count; index++) {
        const struct stamp_record *stamp = key->stamps[index];
        held = dot_equal(stamp->dot, value->dot) ? stamp : held;
        has_first =
            has_first || (stamp->value_id == value_id_of(value->bytes) && stamp->time.value < value->time.value);
    }
    return held != NULL && has_first && held->made.ns > asked.ns;
}

static void check_zombies(struct account *account, struct account_key *key, const struct object *object) {
    for (size_t index = 0; index < account->history->count; index++) {
        const struct op_record *operation = &account->history->operations[index];
        bool replaced = operation->outcome == OP_OK && operation->name == OP_PUT &&
                        strcmp(account->history->keys[operation->key].name, key->name) == 0;
        for (uint32_t shown = 0; replaced && shown < operation->shown_count; shown++) {
            for (uint32_t at = 0; at < object->value_count; at++) {
                const struct value *value = &object->values[at];
                if (value->type != VALUE_TOMBSTONE && value_id_of(value->bytes) == operation->shown[shown] &&
                    !may_stand_beside(key, value, operation->asked)) {
                    account_violate(account, "a value stands beside the acknowledged put that replaced it", "G2", key,
                                    value->dot, operation->shown[shown]);
                }
            }
        }
    }
}

void account_check_final(struct account *account, struct view name, const struct object *object,
                         struct hybrid_time flushed) {
    struct account_key *key = account_key_of(account, name);
    const struct key_record *described = history_find_key(account->history, name);
    if (described != NULL && described->is_counter && described->is_lww) {
        counter_check_final(account, key, object, flushed);
    }
    if (described == NULL || described->is_lww || !described->is_durable) {
        return; /* lww drops concurrent writes by design; other durabilities promise less */
    }
    reach(account, key, object);
    for (size_t index = 0; index < account->history->count; index++) {
        const struct op_record *operation = &account->history->operations[index];
        if (operation->outcome == OP_OK && operation->value_id != 0 && operation->name != OP_FORGERY &&
            operation_is_on(account->history, operation, described)) {
            check_acknowledged(account, key, operation->value_id);
        }
    }
    for (size_t index = 0; index < key->count; index++) {
        const struct stamp_record *stamp = key->stamps[index];
        if (!stamp->is_reached && context_contains(&object->context, stamp->dot)) {
            account_violate(account, "the final context contains an event that nothing in the final set follows", "G4",
                            key, stamp->dot, stamp->value_id);
        }
    }
    check_zombies(account, key, object);
    counter_check_final(account, key, object, flushed);
}
