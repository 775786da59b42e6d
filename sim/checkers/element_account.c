#include "sim/checkers/element_account_state.h"

#include "links/lane.h"
#include "replica/collections/staging.h"
#include "types/streams/stream_layout.h"
#include "sim/checkers/element_rules.h"

#include <stdio.h>
#include <stdlib.h>

/* No client waits longer than this for a reply. */
enum { UNDER_WAY_S_MAX = 20 };

void element_account_init(struct element_account *elements, struct account *account, struct cluster *cluster) {
    const struct history *history = account->history;
    *elements = (struct element_account){.account = account, .cluster = cluster};
    elements->keys = calloc(history->key_count, sizeof(*elements->keys));
    ENSURE(elements->keys != NULL);
    for (uint32_t index = 0; index < history->key_count; index++) {
        elements->keys[index].described = &history->keys[index];
        elements->keys[index].is_unfollowed =
            history->keys[index].part == PART_ACCOUNT || history->keys[index].part == PART_GROUP_STREAM;
    }
    map_init(&elements->versions, 1024);
    elements->memory = (struct arena){0};
}

void element_account_release(struct element_account *elements) {
    free(elements->keys);
    map_release(&elements->versions);
    arena_release(&elements->memory);
}

struct element_key *element_key_of(const struct element_account *elements, const struct key_record *key) {
    return &elements->keys[key - elements->account->history->keys];
}

void element_violate(const struct element_account *elements, const struct element_key *key, const char *promise,
                     const struct version_record *version, const char *what) {
    account_report(elements->account, what, promise, key->described->name,
                   version != NULL ? version->held.version.dot : (struct dot){0}, version != NULL ? version->id : 0);
}

uint64_t element_flush_floor(const struct element_account *elements, const struct element_key *key) {
    return floors_of_key(&elements->account->floor, view_of_string(key->described->name)).value;
}

struct dot_set element_keep_dots(struct element_account *elements, struct dot_set dots) {
    struct dot_run *kept = ARENA_ARRAY(&elements->memory, struct dot_run, dots.count + 1);
    for (uint32_t i = 0; i < dots.count; i++) {
        kept[i] = dots.runs[i];
    }
    return (struct dot_set){kept, dots.count};
}

static struct arena *scratch_of(const struct element_account *elements) {
    return &elements->account->world->scratch;
}

static void list_add(struct element_account *elements, struct version_list *list, struct version_record *version) {
    if (list->count == list->capacity) {
        list->capacity = 2 * list->capacity + 4;
        struct version_record **items = ARENA_ARRAY(&elements->memory, struct version_record *, list->capacity);
        for (uint32_t i = 0; i < list->count; i++) {
            items[i] = list->items[i];
        }
        list->items = items;
    }
    list->items[list->count++] = version;
}

/* ---- who asked for a removal ---- */

static uint64_t latest_clock_ms(const struct element_account *elements) {
    return WORLD_EPOCH_MS + elements->account->world->now.ns / NS_PER_MS + CLOCK_SKEW_LIMIT_MS;
}

/* An EXPIRE deletes the key if its time has passed by the coordinator's clock. */
struct causes causes_find(const struct element_account *elements, const struct element_key *key, uint32_t element,
                          bool includes_increments) {
    const struct history *history = elements->account->history;
    const struct element_log *log = &key->described->log;
    const bool has_doubts = (key->described->windows.open & EXCUSE_BIT(IN_DOUBT)) != 0;
    const struct instant now = elements->account->world->now;
    const struct instant since = key->described->merged_at.ns == now.ns ? key->described->merged_since : now;
    struct causes causes = {0};
    for (size_t index = log->change_count; index-- > 0;) {
        const struct change *change = &log->changes[index];
        const struct op_record *operation = &history->operations[change->operation];
        if (!has_doubts && operation->start.ns + UNDER_WAY_S_MAX * NS_PER_S < since.ns) {
            break;
        }
        const bool is_under_way =
            operation->outcome == OP_PENDING || excuse_lands_by(key->described, operation).ns >= since.ns;
        const bool adds = change->kind == CHANGE_ADD && change->element == element && includes_increments;
        const bool deletes = change->deadline_ms != 0 && change->deadline_ms <= latest_clock_ms(elements);
        if (is_under_way && !operation_is_flush(operation->name) &&
            (element == ANY_ELEMENT || adds || deletes || change_covers(change, element))) {
            causes.operations[causes.count++ % CAUSES_MAX] = change->operation;
        }
    }
    return causes;
}

bool causes_are_acknowledged(const struct history *history, const struct causes *causes, struct instant before) {
    bool has_succeeded = false;
    for (uint32_t i = 0; i < causes->count; i++) {
        const struct op_record *operation = &history->operations[causes->operations[i % CAUSES_MAX]];
        const bool is_ok = operation->outcome == OP_OK && operation->end.ns < before.ns && !operation->is_repeated;
        if (!is_ok && operation->outcome != OP_FAILED) {
            return false;
        }
        has_succeeded = has_succeeded || is_ok;
    }
    return has_succeeded && causes->count <= CAUSES_MAX;
}

/* ---- versions ---- */

static uint64_t hash_of_dot(struct dot dot) {
    return dot.actor + dot.n * UINT64_C(0x9e3779b97f4a7c15);
}

/* A fold changes the amount of a total and keeps its dot. */
static uint64_t hash_of_version(const struct held_version *held) {
    const uint64_t seed = hash64(held->name, (uint64_t)held->kind << 8 | held->version.role);
    return hash64(held->version.role == VERSION_VALUE ? held->version.bytes : (struct view){0}, seed);
}

static struct version_record *find_version(const struct element_account *elements, const struct element_key *key,
                                           struct dot dot) {
    for (struct map_node *node = map_first(&elements->versions, hash_of_dot(dot)); node != NULL;
         node = map_next(node)) {
        struct version_record *version = CONTAINER_OF(node, struct version_record, node);
        if (version->key == key && dot_equal(version->held.version.dot, dot)) {
            return version;
        }
    }
    return NULL;
}

static uint32_t element_of(const struct key_record *key, const struct held_version *held, uint32_t id) {
    if (held->kind < VALUE_FIELD || (held->kind == VALUE_ENTRY && !stream_name_is_entry(held->name))) {
        return ANY_ELEMENT; /* any write replaces a string, or a stream's marker and statistics */
    }
    if (key->collection != COLLECTION_NONE) {
        return field_of_name(held->name);
    }
    return held->kind == VALUE_FIELD || held->kind == VALUE_SCORE ? number_in_text(held->name) : id;
}

/* A SET whose first coordinator was silent is sent to a second one, and the first may still apply it later. */
static void note_twins(struct element_account *elements, struct element_key *key, struct version_record *version) {
    struct history *history = elements->account->history;
    for (uint32_t i = 0; write_has_happened(version->write) && version->id != 0 && i < key->versions.count; i++) {
        struct version_record *twin = key->versions.items[i];
        if (twin->id != version->id || twin->element != version->element || twin == version ||
            !write_has_happened(twin->write)) {
            continue;
        }
        twin->has_twin = version->has_twin = true;
        if (version->held.kind == VALUE_STRING && twin->write->node != version->write->node) {
            struct op_record *operation = &history->operations[history->writer_of[version->id]];
            operation->is_repeated = true;
            history_note_doubt(key->described, operation->start, elements->account->world->now);
        } else if (version->held.kind != VALUE_STRING && key->described->collection != COLLECTION_NONE) {
            element_violate(elements, key, "G3", version, "one command was applied twice");
        }
    }
}

static struct version_record *add_version(struct element_account *elements, struct element_key *key,
                                          const struct write_record *write, const struct held_version *held) {
    struct version_record *version = ARENA_ARRAY(&elements->memory, struct version_record, 1);
    const uint32_t id = held_version_id(held);
    *version = (struct version_record){.key = key,
                                       .write = write,
                                       .held = *held,
                                       .hash = hash_of_version(held),
                                       .id = id <= elements->account->history->value_count ? id : 0,
                                       .element = element_of(key->described, held, id)};
    version->held.name = arena_copy(&elements->memory, held->name);
    version->held.version.bytes = (struct view){0};
    version->held.version.resets = (struct resets){0};
    if (key->described->collection == COLLECTION_SET && held->kind == VALUE_MEMBER) {
        version->causes = causes_find(elements, key, version->element, false);
    }
    note_twins(elements, key, version);
    map_insert(&elements->versions, &version->node, hash_of_dot(held->version.dot));
    list_add(elements, &key->versions, version);
    list_add(elements, &key->open, version);
    return version;
}

static bool is_removed(const struct version_record *version) {
    const struct removal_record *removal = version->removals;
    while (removal != NULL && !write_has_happened(removal->write)) {
        removal = removal->next;
    }
    return removal != NULL;
}

/* Whether a client has set an expiry time that some node's clock may have passed. */
static bool may_have_expired(const struct element_account *elements, const struct element_key *key) {
    const struct element_log *log = &key->described->log;
    for (size_t index = 0; index < log->change_count; index++) {
        const struct change *change = &log->changes[index];
        if (change->deadline_ms != 0 && change->deadline_ms <= latest_clock_ms(elements)) {
            return true;
        }
    }
    return false;
}

/* Whether the version may be gone although no write removed it. A tombstone says nothing that its context does not. */
static bool is_dead(const struct element_account *elements, const struct element_key *key,
                    struct version_record *version, const struct contents *contents) {
    const struct version *held = &version->held.version;
    if (version->held.kind == VALUE_TOMBSTONE || version->has_expired ||
        held->time.value <= element_flush_floor(elements, key)) {
        return true;
    }
    const struct registers *registers = contents->set != NULL ? &contents->set->header.state.registers : NULL;
    const bool is_recorded =
        registers != NULL && dot_set_has(registers->expired, held->dot) && held->born.ms < registers->expired_before.ms;
    version->has_expired = (is_recorded || !version->held.is_in_part) && may_have_expired(elements, key);
    return version->has_expired;
}

/* ---- records ---- */

struct change_of_copy {
    struct element_key *key;
    const struct node *node;
    struct version_list *held; /* before */
    struct contents contents;
    struct write_record *write; /* NULL: a merge */
    enum record_trust trust;
};

/* NULL if the record has no dot that is new. */
static struct write_record *find_write(struct element_account *elements, const struct change_of_copy *change) {
    struct element_key *key = change->key;
    struct arena *scratch = scratch_of(elements);
    const struct dot_set fresh = dot_set_minus(contents_dots(&change->contents, scratch), key->assigned, scratch);
    if (fresh.count == 0) {
        return NULL;
    }
    const struct dot_set own = dot_set_minus(fresh, key->recorded, scratch);
    for (uint32_t i = 0; i < own.count; i++) {
        const uint64_t tag = actor_run_tag(own.runs[i].actor);
        if (tag != lanes_run_tag(change->node->run) &&
            (key->staging_run == 0 || tag != lanes_run_tag(key->staging_run))) {
            account_report(elements->account, "a context has a dot that no coordinator assigned", "G4",
                           key->described->name, (struct dot){own.runs[i].actor, own.runs[i].last}, 0);
        }
    }
    struct write_record *write = ARENA_ARRAY(&elements->memory, struct write_record, 1);
    *write = (struct write_record){
        .dots = element_keep_dots(elements, fresh),
        .part_dots = element_keep_dots(elements, dot_set_minus(fresh, change->contents.value_dots, scratch)),
        .made = elements->account->world->now,
        .node = change->node->index,
    };
    key->assigned = element_keep_dots(elements, dot_set_union(key->assigned, fresh, scratch));
    elements->account->stamps++;
    return write;
}

/* A part also takes over the dots of values, so those do not show that it has applied a write's changes to the part. */
static bool has_applied(const struct contents *contents, const struct version_record *version,
                        const struct write_record *write) {
    if (!contents_keep_in_part(contents, &version->held)) {
        return dot_set_overlaps(contents->value_dots, write->dots);
    }
    return dot_set_overlaps(contents->part_dots, write->part_dots.count > 0 ? write->part_dots : write->dots);
}

static void check_held(struct element_account *elements, const struct change_of_copy *change,
                       const struct version_record *version, const struct held_version *held) {
    if (version->hash != hash_of_version(held) && !(held->is_freed && version->held.kind == VALUE_STRING)) {
        element_violate(elements, change->key, "G4", version, "one dot names two values");
    }
    if (version->is_purged && change->trust != RECORD_RECALLED) {
        element_violate(elements, change->key, "G6", version, "a removed version is back after it was purged");
    }
    for (const struct removal_record *removal = version->removals; removal != NULL; removal = removal->next) {
        if (!removal->is_repeated && !removal->is_given_up && write_has_happened(removal->write) &&
            has_applied(&change->contents, version, removal->write) && version->held.kind != VALUE_TOMBSTONE) {
            element_violate(elements, change->key, "G2", version,
                            "a copy has a version, and the write that removed it");
        }
    }
}

/* Marks the versions that the copy has now, and returns them. */
static struct version_list take_versions(struct element_account *elements, const struct change_of_copy *change) {
    const struct contents *contents = &change->contents;
    struct element_key *key = change->key;
    struct version_list list = {ARENA_ARRAY(scratch_of(elements), struct version_record *, contents->count + 1), 0, 0};
    key->records++;
    for (uint32_t index = 0; index < contents->count; index++) {
        const struct held_version *held = &contents->versions[index];
        struct version_record *version = find_version(elements, key, held->version.dot);
        if (held->version.role == VERSION_HIDDEN && version == NULL) {
            continue;
        }
        if (version == NULL && change->write != NULL && dot_set_has(change->write->dots, held->version.dot)) {
            version = add_version(elements, key, change->write, held);
        } else if (version == NULL) {
            account_report(elements->account, "a copy has a version that no coordinator stored", "G4",
                           key->described->name, held->version.dot, held_version_id(held));
            continue;
        }
        check_held(elements, change, version, held);
        version->mark = key->records;
        list.items[list.count++] = version;
    }
    return list;
}

static bool list_has(const struct version_list *list, const struct version_record *version) {
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->items[i] == version) {
            return true;
        }
    }
    return false;
}

/* A total of that element that the write has made in the part, or dot 0. */
static struct dot new_total(const struct change_of_copy *change, struct view name) {
    const struct contents *contents = &change->contents;
    for (uint32_t index = 0; index < contents->count; index++) {
        const struct held_version *held = &contents->versions[index];
        if (held->is_in_part && held->version.role == VERSION_TOTAL &&
            dot_set_has(change->write->dots, held->version.dot) && view_equal(held->name, name)) {
            return held->version.dot;
        }
    }
    return (struct dot){0};
}

#define CAUSELESS_REMOVAL "a write removed a version that no command under way removes"

static void note_removal(struct element_account *elements, const struct change_of_copy *change,
                         struct version_record *version) {
    struct element_key *key = change->key;
    const bool is_total = version->held.version.role == VERSION_TOTAL;
    /* A replayed delta also brings the earlier removals that its transaction had read and this copy had missed. */
    const bool is_replayed = dot_set_overlaps(key->recorded, change->write->dots);
    struct removal_record *removal = ARENA_ARRAY(&elements->memory, struct removal_record, 1);
    *removal = (struct removal_record){.next = version->removals,
                                       .write = change->write,
                                       .is_repeated =
                                           is_removed(version) && (is_replayed || !list_has(change->held, version))};
    version->removals = removal;
    if (removal->is_repeated || key->described->part == PART_QUEUE) {
        return; /* sim/checkers/queues.h judges which items a client may take */
    }
    removal->causes = causes_find(elements, key, version->element, is_total);
    /* An increment carries totals over into a new total. */
    const struct dot total = is_total ? new_total(change, version->held.name) : (struct dot){0};
    if (total.n != 0) {
        removal->causes.count = 0;
    } else if (removal->causes.count == 0 && change->write->is_only_proposed) {
        change->write->removed_without_cause = version;
    } else if (removal->causes.count == 0) {
        element_violate(elements, key, "G1", version, CAUSELESS_REMOVAL);
    }
}

/* Looks at the versions that the copy lacks, and closes those that are removed and that nobody holds. */
static void check_missing(struct element_account *elements, const struct change_of_copy *change) {
    struct element_key *key = change->key;
    uint32_t open = 0;
    for (uint32_t i = 0; i < key->open.count; i++) {
        struct version_record *version = key->open.items[i];
        const bool is_gone = version->mark != key->records && contents_have_seen(&change->contents, &version->held);
        const bool is_explained = is_gone && is_dead(elements, key, version, &change->contents);
        if (is_gone && !is_explained && change->write != NULL && !version->is_given_up) {
            note_removal(elements, change, version);
        } else if (is_gone && !is_explained && !is_removed(version) && !version->is_given_up) {
            element_violate(elements, key, "G1", version, "a copy has dropped a version that no write removed");
        }
        if (version->holders > 0 || !is_gone) {
            key->open.items[open++] = version;
        }
    }
    key->open.count = open;
    for (uint32_t i = 0; change->trust == RECORD_SOUND && i < change->held->count; i++) {
        struct version_record *version = change->held->items[i];
        if (version->mark != key->records && !contents_have_seen(&change->contents, &version->held) &&
            !version->is_purged && !is_dead(elements, key, version, &change->contents) &&
            !dot_set_has(key->stable, version->held.version.dot)) {
            element_violate(elements, key, "G1", version, "a copy has dropped a version that it does not cover");
        }
    }
}

static void hold(struct element_account *elements, struct element_key *key, struct version_list *held,
                 struct version_list versions) {
    for (uint32_t i = 0; i < versions.count; i++) {
        if (versions.items[i]->holders++ == 0 && !list_has(&key->open, versions.items[i])) {
            list_add(elements, &key->open, versions.items[i]);
        }
    }
    for (uint32_t i = 0; i < held->count; i++) {
        held->items[i]->holders--;
    }
    held->count = 0;
    for (uint32_t i = 0; i < versions.count; i++) {
        list_add(elements, held, versions.items[i]);
    }
}

/* Returns false if the copy cannot be followed. */
static bool read_copy(struct element_account *elements, struct change_of_copy *change, const struct object *object) {
    struct element_key *key = change->key;
    if (key->is_unfollowed) {
        return false;
    }
    const bool is_complete =
        contents_read(change->node, view_of_string(key->described->name), object, &change->contents);
    if (!is_complete && change->trust == RECORD_SOUND) {
        element_violate(elements, key, "G14", NULL, "a node has a header without all its tree nodes");
    }
    change->write = find_write(elements, change);
    if (!is_complete && change->write != NULL) {
        key->is_unfollowed = excuse_grant(elements->account->history, EXCUSE_LOST_DATA, NULL);
    }
    return is_complete;
}

/* One replica hides or drops expired elements first, and the others learn that later. */
static void note_expiry(struct element_account *elements, const struct change_of_copy *change) {
    const struct orset *set = change->contents.set;
    if (set != NULL && set->header.state.registers.expired_before.ms > change->key->expired_before.ms) {
        change->key->expired_before = set->header.state.registers.expired_before;
        elements->account->let_go++;
    }
    if (set != NULL && set->header.state.registers.passed.ms > change->key->passed.ms) {
        change->key->passed = set->header.state.registers.passed;
        elements->account->let_go++;
    }
}

static void note_stored_proposals(struct element_account *elements, struct element_key *key,
                                  const struct object *object) {
    const struct contents contents = contents_of_header(object, scratch_of(elements));
    const struct dot_set stored = contents_dots(&contents, scratch_of(elements));
    for (struct write_record **link = &key->only_proposed; *link != NULL;) {
        struct write_record *write = *link;
        if (!dot_set_overlaps(stored, write->dots)) {
            link = &write->next_proposed;
            continue;
        }
        *link = write->next_proposed;
        write->is_only_proposed = false;
        if (write->removed_without_cause != NULL) {
            element_violate(elements, key, "G1", write->removed_without_cause, CAUSELESS_REMOVAL);
        }
        increments_check_once(elements, key, write);
        for (uint32_t i = 0; i < key->versions.count; i++) {
            if (key->versions.items[i]->write == write) {
                note_twins(elements, key, key->versions.items[i]);
            }
        }
    }
}

void element_account_record(struct element_account *elements, const struct node *node, bool is_hint, struct view name,
                            const struct object *object, enum record_trust trust) {
    struct element_key *key = element_key_of(elements, history_find_key(elements->account->history, name));
    struct change_of_copy change = {
        .key = key, .node = node, .held = &key->held[2 * node->index + (is_hint ? 1 : 0)], .trust = trust};
    struct version_list versions = {0};
    if (key->only_proposed != NULL) {
        note_stored_proposals(elements, key, object);
    }
    if (!object_is_absent(object) && read_copy(elements, &change, object)) {
        versions = take_versions(elements, &change);
        check_missing(elements, &change);
        note_expiry(elements, &change);
    }
    key->latest[node->index] = change.write;
    hold(elements, key, change.held, versions);
}

void element_account_forget_node(struct element_account *elements, const struct node *node) {
    for (uint32_t index = 0; index < elements->account->history->key_count; index++) {
        struct element_key *key = &elements->keys[index];
        hold(elements, key, &key->held[2 * (size_t)node->index], (struct version_list){0});
        hold(elements, key, &key->held[2 * node->index + 1], (struct version_list){0});
    }
}

/* ---- trace records ---- */

static void note_proposal(struct element_account *elements, struct element_key *key, const struct node *node,
                          const struct object *object) {
    struct change_of_copy change = {
        .key = key, .node = node, .held = &key->held[2 * (size_t)node->index], .trust = RECORD_MAY_HAVE_LOST};
    if (read_copy(elements, &change, object)) {
        if (change.write != NULL) {
            change.write->is_only_proposed = true;
            change.write->next_proposed = key->only_proposed;
            key->only_proposed = change.write;
        }
        (void)take_versions(elements, &change);
        check_missing(elements, &change);
    }
    key->latest[node->index] = key->proposed[node->index] = change.write;
}

static void note_merging(struct element_account *elements, struct element_key *key, const struct object *delta) {
    struct arena *scratch = scratch_of(elements);
    const struct contents contents = contents_of_header(delta, scratch);
    const struct dot_set fresh = dot_set_minus(contents_dots(&contents, scratch), key->assigned, scratch);
    if (fresh.count > 0) {
        key->recorded = element_keep_dots(elements, dot_set_union(key->recorded, fresh, scratch));
    }
}

/* A lock holder may write what a replay has merged elsewhere already. */
static bool was_recorded(const struct element_key *key, const struct trace_record *record) {
    bool was_recorded = dot_set_has(key->recorded, record->dot);
    for (uint32_t i = 0; record->elements != NULL && i < record->elements->count; i++) {
        was_recorded = was_recorded || dot_set_has(key->recorded, record->elements->changes[i].dot);
    }
    return was_recorded;
}

static void note_stamped(struct element_account *elements, struct element_key *key, const struct node *node,
                         const struct trace_record *record) {

    const struct write_record *write = key->latest[node->index];
    if (write == NULL && (record->elements != NULL || record->dot.n != 0) && !was_recorded(key, record)) {
        account_report(elements->account, "a dot was assigned twice", "G4", key->described->name, record->dot, 0);
    } else if (write != NULL && key->described->collection != COLLECTION_NONE) {
        increments_note_command(elements, key, write, record);
    }
}

/* The replicas are about to count the writes that they have only heard of as applied. Those writes are lost, so the
 * versions that they replaced stay. The history's checkers judge whether such a write was acknowledged. */
static void give_up_lost_removals(struct version_record *version, struct dot_set lost) {
    for (struct removal_record *removal = version->removals; removal != NULL; removal = removal->next) {
        removal->is_given_up = removal->is_given_up || dot_set_overlaps(lost, removal->write->dots);
    }
}

/* All replicas have proved that they have this object, and no older message or hint is left. */
static void note_stable(struct element_account *elements, struct element_key *key, const struct node *node,
                        const struct trace_record *record) {
    struct arena *scratch = scratch_of(elements);
    struct contents contents;
    elements->account->let_go++;
    if (record->kind == TRACE_PRUNED) {
        const struct dot_set entry = dot_set_of_run((struct dot_run){record->dot.actor, 1, record->dot.n}, scratch);
        key->stable = element_keep_dots(elements, dot_set_union(key->stable, entry, scratch));
        increments_note_stable(key, elements->account->world->now);
        return;
    }
    const bool is_complete = contents_read(node, view_of_string(key->described->name), record->object, &contents);
    key->stable = element_keep_dots(elements, dot_set_union(key->stable, contents_dots(&contents, scratch), scratch));
    increments_note_stable(key, elements->account->world->now);
    key->records++;
    for (uint32_t i = 0; i < contents.count; i++) {
        struct version_record *version = find_version(elements, key, contents.versions[i].version.dot);
        if (version != NULL) {
            version->mark = key->records;
            give_up_lost_removals(version, contents.partial);
        }
        if (version != NULL && record->kind == TRACE_REAPED && !is_dead(elements, key, version, &contents)) {
            version->has_expired = may_have_expired(elements, key);
            if (!version->has_expired && version->held.version.role == VERSION_VALUE) {
                element_violate(elements, key, "G1", version,
                                "a version was purged that is neither deleted nor expired");
            }
        }
    }
    for (uint32_t i = 0; is_complete && !key->is_unfollowed && i < key->versions.count; i++) {
        struct version_record *version = key->versions.items[i];
        version->is_given_up = version->is_given_up || (version->mark != key->records &&
                                                        dot_set_has(contents.partial, version->held.version.dot));
        version->is_purged =
            version->is_purged || (version->mark != key->records && version->held.kind != VALUE_TOMBSTONE &&
                                   contents_have_seen(&contents, &version->held));
    }
}

void element_account_watch(struct element_account *elements, const struct node *node,
                           const struct trace_record *record) {
    struct element_key *key = element_key_of(elements, history_find_key(elements->account->history, record->key));
    if (record->kind == TRACE_STAMPED && !key->is_unfollowed) {
        note_stamped(elements, key, node, record);
    } else if (record->kind == TRACE_PROPOSED && !key->is_unfollowed) {
        note_proposal(elements, key, node, record->object);
    } else if (record->kind == TRACE_PREPARED_DELTA && staging_named_by(record->object) != 0) {
        key->staging_run = node->run;
    } else if (record->kind == TRACE_REDO_MERGE) {
        note_merging(elements, key, record->object);
    } else if (record->kind == TRACE_REAPED || record->kind == TRACE_FORGOTTEN || record->kind == TRACE_PRUNED) {
        note_stable(elements, key, node, record);
    }
}

/* ---- questions ---- */

bool element_account_includes(const struct element_account *elements, struct view name, const struct object *copy,
                              const struct object *object) {
    const struct element_key *key = element_key_of(elements, history_find_key(elements->account->history, name));
    struct arena *scratch = scratch_of(elements);
    const struct contents held = contents_of_header(copy, scratch);
    const struct dot_set values = dot_set_union(held.value_dots, key->stable, scratch);
    for (uint32_t i = 0; i < object->value_count; i++) {
        if (!dot_set_has(values, object->values[i].dot)) {
            return false;
        }
    }
    return dot_set_covers(copy->collection != NULL ? dot_set_union(held.part_dots, key->stable, scratch) : values,
                          contents_of_header(object, scratch).part_dots);
}

bool element_account_dot_of(struct element_account *elements, const struct key_record *described,
                            const struct op_record *operation, struct dot *ret_dot) {
    const struct element_key *key = element_key_of(elements, described);
    const uint64_t floor = element_flush_floor(elements, key);
    if (key->is_unfollowed) {
        return false;
    }
    for (uint32_t field = 0; operation->name == OP_FIELD_SET && field < FIELDS; field++) {
        if ((operation->fields >> field & 1) != 0 && key->last_set[field].ns < operation->start.ns) {
            element_violate(elements, key, "G1", NULL, "a field was acknowledged that no coordinator wrote");
        }
    }
    for (uint32_t i = key->increment_count; operation->name == OP_FIELD_ADD && i-- > 0;) {
        if (key->increments[i].id == operation->value_id &&
            (write_has_happened(key->increments[i].write) || key->increments[i].time.value <= floor)) {
            *ret_dot = key->increments[i].dot;
            return key->increments[i].time.value > floor && !dot_set_has(key->stable, *ret_dot);
        }
    }
    if (operation->name == OP_FIELD_ADD) {
        element_violate(elements, key, "G1", NULL, "an increment was acknowledged that no coordinator wrote");
    }
    for (uint32_t i = key->versions.count; i-- > 0;) {
        const struct version_record *version = key->versions.items[i];
        if (version->id == operation->value_id && write_has_happened(version->write)) {
            *ret_dot = version->held.version.dot;
            const bool has_moved = version->has_twin && (version->held.kind != VALUE_STRING || operation->is_repeated);
            return !has_moved && version->held.version.time.value > floor && !dot_set_has(key->stable, *ret_dot);
        }
    }
    return false;
}

bool element_account_is_flushed(const struct element_account *elements, const struct key_record *described, uint32_t id,
                                struct hybrid_time floor) {
    const struct element_key *key = element_key_of(elements, described);
    bool has_any = false;
    for (uint32_t i = 0; floor.value != 0 && i < key->versions.count; i++) {
        const struct version_record *version = key->versions.items[i];
        if (version->id == id && version->held.version.time.value > floor.value) {
            return false;
        }
        has_any = has_any || version->id == id;
    }
    return has_any;
}

static bool is_acknowledged(const struct history *history, const struct version_record *version,
                            struct instant before) {
    if (!write_has_happened(version->write) || version->has_twin) {
        return false;
    }
    const struct op_record *writer = version->id != 0 ? &history->operations[history->writer_of[version->id]] : NULL;
    if (writer == NULL) {
        return causes_are_acknowledged(history, &version->causes, before);
    }
    return writer->outcome == OP_OK && writer->end.ns < before.ns && version->write->made.ns <= writer->end.ns &&
           operation_is_on(history, writer, version->key->described);
}

static bool has_acknowledged_removal(const struct history *history, const struct version_record *version,
                                     struct instant before) {
    for (const struct removal_record *removal = version->removals; removal != NULL; removal = removal->next) {
        if (write_has_happened(removal->write) && causes_are_acknowledged(history, &removal->causes, before)) {
            return true;
        }
    }
    return false;
}

const char *element_account_judge_field(const struct element_account *elements, const struct op_record *read,
                                        uint32_t field, uint32_t id) {
    const struct history *history = elements->account->history;
    const struct element_key *key = element_key_of(elements, &history->keys[read->key]);
    const bool is_set = key->described->collection == COLLECTION_SET;
    uint64_t shown_time = 0;
    uint64_t owed_time = 0;
    bool is_known = false;
    for (uint32_t i = 0; !key->is_unfollowed && i < key->versions.count; i++) {
        const struct version_record *version = key->versions.items[i];
        const uint64_t time = version->held.version.time.value;
        if (version->element != field || !write_has_happened(version->write)) {
            continue;
        }
        if (id != 0 && (is_set || version->id == id)) {
            is_known = true;
            shown_time =
                time > shown_time && !has_acknowledged_removal(history, version, read->start) ? time : shown_time;
        }
        if (time > owed_time && time > element_flush_floor(elements, key) && !is_removed(version) &&
            is_acknowledged(history, version, read->start)) {
            owed_time = time;
        }
    }
    if (is_known && shown_time == 0) {
        return "an acknowledged write had removed it before the read began";
    }
    return owed_time > shown_time && (is_known || id == 0)
               ? "a later value was acknowledged before the read began, and nothing has removed it"
               : NULL;
}

/* ---- the end ---- */

static bool has_surviving_removal(const struct version_record *version, struct dot_set survivors) {
    for (const struct removal_record *removal = version->removals; removal != NULL; removal = removal->next) {
        if (dot_set_overlaps(survivors, removal->write->dots)) {
            return true;
        }
    }
    return false;
}

void element_account_check_final(struct element_account *elements, const struct key_record *described,
                                 const struct contents *contents) {
    const struct history *history = elements->account->history;
    const struct instant now = elements->account->world->now;
    struct element_key *key = element_key_of(elements, described);
    struct arena *scratch = scratch_of(elements);
    const struct dot_set survivors = dot_set_union(contents_dots(contents, scratch), key->stable, scratch);
    const struct change_of_copy change = {.key = key, .contents = *contents};
    if (!key->is_unfollowed) {
        (void)take_versions(elements, &change);
    }
    for (uint32_t i = 0; !key->is_unfollowed && i < key->versions.count; i++) {
        struct version_record *version = key->versions.items[i];
        const bool is_there = version->mark == key->records;
        if (is_there && version->held.kind != VALUE_TOMBSTONE && has_acknowledged_removal(history, version, now)) {
            element_violate(elements, key, "G6", version, "a version is there that an acknowledged write removed");
        }
        if (!is_there && is_acknowledged(history, version, now) && !has_surviving_removal(version, survivors) &&
            !is_dead(elements, key, version, contents)) {
            element_violate(elements, key, "G1", version,
                            "an acknowledged version is gone, and no write that survived has removed it");
        }
    }
    for (uint32_t field = 0; described->collection != COLLECTION_NONE && field < FIELDS; field++) {
        const struct shown_field shown = contents_show_field(contents, field_name(field), scratch);
        key->shown[field] = shown.set + shown.added;
        if (!key->is_unfollowed) {
            increments_check_sum(elements, key, field, shown.added);
        }
    }
}

void element_account_check_read(struct element_account *elements, const struct op_record *read) {
    const struct element_key *key = element_key_of(elements, &elements->account->history->keys[read->key]);
    for (uint32_t field = 0; field < read->read_count; field++) {
        if (read->read[field] != key->shown[field]) {
            char what[160];
            snprintf(what, sizeof(what), "at the end a read shows field \"%s\" as %u, not as %llu",
                     (const char *)field_name(field).data, read->read[field], (unsigned long long)key->shown[field]);
            element_violate(elements, key, "G1", NULL, what);
        }
    }
}
