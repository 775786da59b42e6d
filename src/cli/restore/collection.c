#include "cli/restore/collection.h"

#include "base/heap.h"
#include "orset/ttl/expired.h"
#include "orset/merge.h"
#include "orset/upkeep.h"
#include "types/orset_source.h"
#include "types/redis_payload.h"
#include "types/streams/stream_groups.h"

enum { STEP_BYTES = 512 * 1024, NODE_BYTES = 4096 };

struct source {
    struct restore_collection *collection;
    const struct backup_copy *copy;
    struct object object; /* the copy's, without any damaged range */
    struct part_env env;
    uint32_t repairs;
};

struct restore_collection {
    struct backup_reader *reader;
    const struct backup_key *key;
    struct wall_time now;
    struct arena lasting;
    struct arena scratch;   /* of one step */
    struct source *sources; /* NULL if the collection is read from pages */
    struct orset *merged;   /* what `sources` have in the current step */
    struct restore_pages pages;
    struct buffer from; /* the first key of the next step from `sources` */

    /* What the first pass has found. */
    uint64_t count;
    struct collection_facts facts;
    uint32_t steps;
    uint64_t actor; /* of the new dots; 0: the elements keep theirs */

    struct hybrid_time renewed_at; /* 0: the elements keep their times */
    struct part_env memory_env;    /* for a collection without stored nodes */
    bool empties_entries;          /* of a stream */
    uint32_t step;
    uint64_t digest; /* of the elements so far */
    uint64_t dots;   /* given out so far */
    struct update latest;
};

static void continue_at(struct restore_collection *collection, struct view key) {
    buffer_set(&collection->from, key);
}

/* ---- reading the copies ---- */

static enum forest_status load_node(void *self, uint64_t generation, struct tree_node_id id, struct view *ret_node) {
    const struct source *source = self;
    struct restore_collection *collection = source->collection;
    const struct backup_node node = {source->copy->folder, collection->key->partition, generation, id.value};
    return backup_reader_node(collection->reader, node, &collection->scratch, ret_node) ? FOREST_COMPLETE
                                                                                        : FOREST_DAMAGED;
}

/* Gives up the damaged range as a replica would, or the whole copy if it is damaged in several places. */
static void repair(struct source *source, const struct orset *damaged) {
    struct restore_collection *collection = source->collection;
    struct arena *lasting = &collection->lasting;
    if (source->repairs++ == 0 && !collection->key->was_read_before) {
        backup_reader_report_collection(collection->reader, source->copy->folder, collection->key->name);
    }
    struct orset *set =
        damaged != NULL && source->repairs == 1 ? part_open(&source->object, &source->env, lasting) : NULL;
    if (set != NULL) {
        orset_forget_damaged(set, damaged);
    }
    bool is_repaired = set != NULL && orset_status(set) == FOREST_COMPLETE;
    source->object = is_repaired ? part_commit(&source->object, set) : object_empty();
}

/* Merges the start of the range from every copy, and shortens the range to what all of them supplied. NULL if a copy
 * was damaged; it has then been repaired. */
static struct orset *merge_copies(struct restore_collection *collection, struct key_range *range,
                                  struct dot_set *ret_context) {
    struct arena *arena = &collection->scratch;
    const struct object nothing = object_empty();
    struct orset *merged = part_open(&nothing, &collection->sources[0].env, arena);
    for (uint32_t i = 0; i < collection->key->copy_count; i++) {
        struct source *source = &collection->sources[i];
        struct orset *set = part_open(&source->object, &source->env, arena);
        struct update update = set != NULL ? update_of(set) : (struct update){0};
        if (set != NULL) {
            range->end = update_add_cells(&update, set, *range, STEP_BYTES);
        }
        if (set == NULL || orset_status(set) != FOREST_COMPLETE) {
            repair(source, set);
            return NULL;
        }
        orset_merge_without_pauses(merged, &update);
        *ret_context = dot_set_union(*ret_context, update.state.context, arena);
    }
    do {
        merged->work_bytes = 0;
    } while (!orset_prepare(merged, collection->now));
    for (uint32_t i = 1; i < CELL_TREES; i++) {
        orset_unlink(merged, cell_tree(i), ALL_KEYS); /* expired elements are not restored */
    }
    return merged;
}

enum step_status { STEP_READ, STEP_LAST, STEP_DAMAGED };

/* An element of nearly the greatest size needs a step of its own. Returns where the range must end for that. */
static struct view end_before_huge_element(const struct update *update, struct view end) {
    uint64_t count = 0;
    struct view last = end;
    for (uint32_t i = 0; i < update->piece_count; i++) {
        const struct piece *piece = &update->pieces[i];
        count += piece->count;
        last = piece->count > 0 ? piece->entries[piece->count - 1].key : last;
    }
    return count > 1 ? last : end;
}

/* The update's context is what the copies have seen for all keys. */
static enum step_status read_parts(struct restore_collection *collection, struct update *ret_update) {
    struct key_range range = {arena_copy(&collection->scratch, buffer_view(&collection->from)), ALL_KEYS.end};
    struct dot_set context = {0};
    struct orset *merged = merge_copies(collection, &range, &context);
    if (merged == NULL) {
        return STEP_DAMAGED;
    }
    *ret_update = update_of(merged);
    ret_update->state.registers = registers_without_claims(&ret_update->state.registers);
    ret_update->state.context = dot_set_union(context, ret_update->state.context, &collection->scratch);
    const struct update without_cells = *ret_update;
    range.end = update_add_cells(ret_update, merged, range, 2 * (size_t)STEP_BYTES);
    if (ret_update->bytes > LIMIT_VALUE_BYTES - STEP_BYTES) {
        range.end = end_before_huge_element(ret_update, range.end);
        *ret_update = without_cells;
        range.end = update_add_cells(ret_update, merged, range, 2 * (size_t)STEP_BYTES);
    }
    continue_at(collection, range.end);
    merged->header.state.context = ret_update->state.context;
    collection->merged = merged;
    return view_equal(buffer_view(&collection->from), ALL_KEYS.end) ? STEP_LAST : STEP_READ;
}

static enum step_status read_step(struct restore_collection *collection, struct update *ret_update) {
    arena_reset(&collection->scratch);
    if (collection->sources != NULL) {
        return read_parts(collection, ret_update);
    }
    return restore_pages_next(&collection->pages, collection->now, STEP_BYTES, ret_update) ? STEP_READ : STEP_LAST;
}

/* ---- elements ---- */

/* Without resets, and with each TTL inside its value. If the element has running totals, one value stands for all its
 * versions. */
static uint32_t plain_versions(const struct piece_entry *entry, struct arena *arena, struct version *ret_versions) {
    struct shown_element shown;
    if (!cell_show(entry->cell, element_key_kind(entry->key), element_key_name(entry->key), arena, &shown)) {
        return 0;
    }
    uint32_t count = 0;
    bool has_total = false;
    struct version latest = {0};
    for (uint32_t i = 0; i < entry->cell.count; i++) {
        const struct version *version = &entry->cell.versions[i];
        const struct version plain = {
            .dot = version->dot, .time = version->time, .born = version->born, .bytes = version->bytes};
        has_total = has_total || version->role == VERSION_TOTAL;
        latest = version->time.value == shown.time.value && version->role != VERSION_TTL ? plain : latest;
        if (version->role == VERSION_VALUE) {
            ret_versions[count] = plain;
            ret_versions[count].rule = version->rule;
            ret_versions[count++].expires_at = cell_value_expires_at(entry->cell, version);
        }
    }
    if (has_total) {
        latest.bytes = shown.bytes;
        latest.expires_at = shown.expires_at;
        ret_versions[0] = latest;
    }
    return has_total ? 1 : count;
}

static uint32_t renewed_version(const struct restore_collection *collection, const struct piece_entry *entry,
                                struct arena *arena, struct version *ret_version) {
    enum value_type kind = element_key_kind(entry->key);
    struct shown_element shown;
    if (kind != collection->facts.kind || expiry_is_due(cell_expires_at(entry->cell), collection->now) ||
        !cell_show(entry->cell, kind, element_key_name(entry->key), arena, &shown)) {
        return 0;
    }
    if (collection->empties_entries && stream_name_is_entry(element_key_name(entry->key))) {
        shown.bytes = VIEW("");
    }
    *ret_version = (struct version){.time = collection->renewed_at,
                                    .born = hybrid_time_wall(collection->renewed_at),
                                    .bytes = shown.bytes,
                                    .expires_at = shown.expires_at};
    return 1;
}

/* The cluster may have a value already that keeps its dot, and would not take a TTL that has moved into that value. */
static struct cell with_separate_ttls(struct cell plain, struct cell original, struct arena *arena) {
    struct cell separate = {0};
    for (uint32_t i = 0; i < original.count; i++) {
        struct version version = original.versions[i];
        if (version.role == VERSION_TOTAL) {
            return plain;
        }
        version.resets = (struct resets){0};
        separate = version.role != VERSION_HIDDEN ? cell_with(separate, &version, arena) : separate;
    }
    return separate;
}

/* A consumer group's cursor names dots, so it must change when they do. */
static struct view renumbered_bytes(struct restore_collection *collection, struct view key, struct view bytes) {
    if (element_key_kind(key) != VALUE_ENTRY || !stream_name_has_tag(element_key_name(key), STREAM_RECORD_CURSOR) ||
        collection->sources == NULL) {
        return bytes;
    }
    struct orset **copies = ARENA_ARRAY(&collection->scratch, struct orset *, collection->key->copy_count);
    for (uint32_t i = 0; i < collection->key->copy_count; i++) {
        copies[i] = part_open(&collection->sources[i].object, &collection->sources[i].env, &collection->scratch);
    }
    return stream_cursor_bytes_for_copy(collection->merged, element_key_name(key), copies, collection->key->copy_count);
}

/* Returns the step's visible elements, and adds them to the digest. They include expired fields, so that a restore that
 * is repeated later sends the same writes. */
static struct piece take_elements(struct restore_collection *collection, const struct update *step) {
    struct arena *arena = &collection->scratch;
    struct piece_entry *entries = NULL;
    uint64_t count = 0;
    for (uint32_t i = 0; i < step->piece_count; i++) {
        for (uint64_t at = 0; at < step->pieces[i].count; at++) {
            const struct piece_entry *entry = &step->pieces[i].entries[at];
            struct version *versions = ARENA_ARRAY(arena, struct version, entry->cell.count);
            const struct cell cell = {versions, collection->renewed_at.value != 0
                                                    ? renewed_version(collection, entry, arena, versions)
                                                    : plain_versions(entry, arena, versions)};
            for (uint32_t v = 0; v < cell.count; v++) {
                uint64_t seed =
                    hash64(entry->key, collection->digest) + versions[v].time.value + versions[v].expires_at.ms;
                collection->digest = hash64(versions[v].bytes, seed);
                collection->dots++;
                if (collection->actor != 0) {
                    versions[v].dot = (struct dot){collection->actor, collection->dots};
                    versions[v].bytes = renumbered_bytes(collection, entry->key, versions[v].bytes);
                }
            }
            if (cell.count > 0) {
                entries = arena_grow(arena, entries, count, sizeof(*entries));
                bool may_keep_ttls = collection->actor == 0 && cell.count < entry->cell.count;
                entries[count++] = (struct piece_entry){
                    entry->key, may_keep_ttls ? with_separate_ttls(cell, entry->cell, arena) : cell};
            }
        }
    }
    return (struct piece){.range = ALL_KEYS, .entries = entries, .count = count};
}

/* ---- the two passes ---- */

static void start_pass(struct restore_collection *collection) {
    restore_pages_release(&collection->pages);
    continue_at(collection, ALL_KEYS.first);
    collection->digest = 0;
    collection->dots = 0;
}

/* The dots of a page's elements come from their names, and do not tell one copy of the page from another. */
static bool context_names_all(const struct restore_collection *collection, const struct update *step) {
    for (uint32_t i = 0; i < step->piece_count; i++) {
        if (!dot_set_covers(step->state.context, step->pieces[i].beyond)) {
            return false;
        }
    }
    return collection->sources != NULL;
}

struct element_counts {
    struct orset_header header;
    uint64_t stream_entries;
    uint64_t expiring_fields;
    struct field_expiries field_expiries;
};

static void count_elements(struct element_counts *counts, struct piece elements, struct wall_time now) {
    for (uint64_t i = 0; i < elements.count; i++) {
        const struct wall_time expires_at = cell_expires_at(elements.entries[i].cell);
        if (expiry_is_due(expires_at, now)) {
            continue;
        }
        struct view key = elements.entries[i].key;
        counts->header.counts[element_key_kind(key) - KIND_FIRST]++;
        counts->stream_entries += element_key_kind(key) == VALUE_ENTRY && stream_name_is_entry(element_key_name(key));
        struct field_expiries *bounds = &counts->field_expiries;
        counts->expiring_fields += expires_at.ms != 0 ? 1 : 0;
        bounds->first = expiry_sooner(bounds->first, expires_at);
        bounds->last = expires_at.ms > bounds->last.ms ? expires_at : bounds->last;
    }
}

/* Elements that have outlived a TTL, or were added after a flush had removed it, never expire. */
static struct collection_facts facts_of(const struct restore_collection *collection,
                                        const struct element_counts *counts) {
    const struct registers *registers = &counts->header.state.registers;
    struct collection_facts facts = {.kind = orset_header_kind(&counts->header), .added = registers->added};
    if (facts.kind != VALUE_TOMBSTONE) {
        facts.length =
            facts.kind == VALUE_ENTRY ? counts->stream_entries : counts->header.counts[facts.kind - KIND_FIRST];
    }
    if (facts.kind == VALUE_FIELD) {
        facts.expiring_fields = counts->expiring_fields;
        facts.field_expiries = counts->field_expiries;
    }
    if (!registers_ttl_is_due(registers, collection->now) &&
        registers->ttl.stamp.value > collection->key->flushed_until.value) {
        facts.expires_at = registers->ttl.at;
    }
    return facts;
}

/* Returns false if a copy was damaged. It has then been repaired. */
static bool survey(struct restore_collection *collection) {
    struct update step;
    struct element_counts counts = {0};
    enum step_status status;
    start_pass(collection);
    collection->steps = 0;
    do {
        status = read_step(collection, &step);
        if (status == STEP_DAMAGED) {
            return false;
        }
        count_elements(&counts, take_elements(collection, &step), collection->now);
        collection->steps++;
    } while (status != STEP_LAST);
    counts.header.state.registers = step.state.registers;
    collection->count = orset_header_count(&counts.header);
    collection->facts = facts_of(collection, &counts);
    collection->actor = collection->steps == 1 && context_names_all(collection, &step) ? 0 : collection->digest | 1;
    start_pass(collection);
    return true;
}

struct restore_collection *restore_collection_open(struct backup_reader *reader, const struct backup_key *key,
                                                   struct wall_time now) {
    struct restore_collection *collection = heap_take_zeroed(sizeof(*collection));
    *collection = (struct restore_collection){.reader = reader, .key = key, .now = now};
    collection->sources = ARENA_ARRAY(&collection->lasting, struct source, key->copy_count);
    for (uint32_t i = 0; i < key->copy_count; i++) {
        struct source *source = &collection->sources[i];
        *source = (struct source){.collection = collection, .copy = &key->copies[i], .object = key->copies[i].object};
        if (key->object.is_split && source->object.collection == NULL) {
            source->object = object_empty(); /* a root's elements are read as a page, or have been converted */
        }
        source->env = (struct part_env){
            .load = load_node,
            .self = source,
            .limits = {NODE_BYTES, NODE_BYTES, NODE_BYTES},
            .floor = key->flushed_until,
            .step_bytes = SIZE_MAX / 2,
        };
    }
    while (!survey(collection)) {
    }
    return collection;
}

struct restore_collection *restore_collection_open_pages(struct backup_reader *reader, const struct backup_key *root,
                                                         struct page_places orphans, struct wall_time now) {
    struct restore_collection *collection = heap_take_zeroed(sizeof(*collection));
    *collection = (struct restore_collection){
        .key = root, .pages = {.reader = reader, .root = root, .orphans = orphans}, .now = now};
    (void)survey(collection);
    return collection;
}

void restore_collection_close(struct restore_collection *collection) {
    restore_pages_release(&collection->pages);
    arena_release(&collection->lasting);
    arena_release(&collection->scratch);
    buffer_release(&collection->from);
    heap_give(collection);
}

uint64_t restore_collection_count(const struct restore_collection *collection) {
    return collection->count;
}

uint32_t restore_collection_steps(const struct restore_collection *collection) {
    return collection->steps;
}

struct view collection_length_command(enum value_type kind) {
    static const char *const commands[] = {[VALUE_FIELD] = "HLEN",
                                           [VALUE_MEMBER] = "SCARD",
                                           [VALUE_SCORE] = "ZCARD",
                                           [VALUE_ITEM] = "LLEN",
                                           [VALUE_ENTRY] = "XLEN"};
    return view_of_string(commands[kind]);
}

struct collection_facts restore_collection_facts(const struct restore_collection *collection) {
    return collection->facts;
}

void restore_collection_renew(struct restore_collection *collection, uint64_t actor, struct hybrid_time time) {
    start_pass(collection);
    collection->step = 0;
    collection->actor = actor;
    collection->renewed_at = time;
}

static struct registers renewed_registers(const struct restore_collection *collection) {
    const struct hybrid_time time = collection->renewed_at;
    const struct wall_time expires_at = collection->facts.expires_at;
    return (struct registers){.greatest = time,
                              .added = time,
                              .added_kind = collection->facts.kind,
                              .ttl = expires_at.ms != 0 ? (struct ttl){time, expires_at, expires_at}
                                                        : (struct ttl){.at = {0}}};
}

/* The steps of a paged list overlap, so each element from a page is a piece of its own. */
static void add_renumbered(struct restore_collection *collection, struct piece elements, uint64_t first_dot) {
    struct arena *arena = &collection->scratch;
    struct update *update = &collection->latest;
    if (elements.count == 0) {
        return;
    }
    update->state.context = dot_set_of_run((struct dot_run){collection->actor, 1, collection->dots}, arena);
    update->applied = dot_set_of_run((struct dot_run){collection->actor, first_dot, collection->dots}, arena);
    if (collection->sources != NULL) {
        struct view last = elements.entries[elements.count - 1].key;
        elements.range = (struct key_range){elements.entries[0].key, range_of_key(last, arena).end};
        update_add_piece(update, elements, arena);
        return;
    }
    for (uint64_t i = 0; i < elements.count; i++) {
        const struct piece_entry *entry = &elements.entries[i];
        update_add_piece(update, (struct piece){.range = range_of_key(entry->key, arena), .entries = entry, .count = 1},
                         arena);
    }
}

bool restore_collection_next(struct restore_collection *collection, struct update *ret_update) {
    struct update step;
    bool is_last = ++collection->step == collection->steps;
    if (read_step(collection, &step) != (is_last ? STEP_LAST : STEP_READ)) {
        return false;
    }
    uint64_t first_dot = collection->dots + 1;
    struct piece elements = take_elements(collection, &step);
    struct update *update = &collection->latest;
    bool is_renewed = collection->renewed_at.value != 0;
    *update =
        (struct update){.state = {.registers = is_renewed ? renewed_registers(collection) : step.state.registers}};
    update->state.registers.closed = (struct dot_set){0}; /* the new replicas do not have those writes yet */
    if (collection->actor != 0) {
        add_renumbered(collection, elements, first_dot);
    } else {
        update->state.context = step.state.context;
        update->applied = step.state.context;
        update_add_piece(update, elements, &collection->scratch);
    }
    *ret_update = *update;
    return !is_last || is_renewed || collection->actor == 0 || collection->actor == (collection->digest | 1);
}

static struct orset *open_empty(struct restore_collection *collection, struct arena *arena) {
    const struct object nothing = object_empty();
    collection->memory_env =
        (struct part_env){.limits = {NODE_BYTES, NODE_BYTES, NODE_BYTES}, .step_bytes = SIZE_MAX / 2};
    return part_open(&nothing, &collection->memory_env, arena);
}

static struct orset *open_latest(struct restore_collection *collection) {
    struct orset *set = open_empty(collection, &collection->scratch);
    orset_merge_without_pauses(set, &collection->latest);
    (void)orset_prepare(set, collection->now);
    return set;
}

bool restore_collection_expand(struct restore_collection *collection, struct object *ret_object) {
    return collection->steps == 1 && collection->facts.expiring_fields == 0 &&
           part_expand(open_latest(collection), collection->now, SIZE_MAX, ret_object);
}

struct collection *restore_collection_elements(struct restore_collection *collection) {
    struct orset *set = collection->sources != NULL ? collection->merged : open_latest(collection);
    (void)orset_prepare(set, collection->now);
    return collection_open(orset_source_of(set), collection->now, &collection->scratch);
}

/* ---- as a value of Redis ---- */

static bool visit_steps(struct restore_collection *collection, struct rdb_visitor visitor, bool *ret_is_readable) {
    bool goes_on = true;
    restore_collection_renew(collection, 1, (struct hybrid_time){1});
    while (goes_on && collection->step < collection->steps) {
        struct update step;
        goes_on = *ret_is_readable = restore_collection_next(collection, &step);
        for (uint32_t i = 0; goes_on && i < step.piece_count; i++) {
            for (uint64_t at = 0; goes_on && at < step.pieces[i].count; at++) {
                const struct piece_entry *entry = &step.pieces[i].entries[at];
                const struct item item = {.name = element_key_name(entry->key),
                                          .bytes = entry->cell.versions[0].bytes,
                                          .expires_at = entry->cell.versions[0].expires_at};
                goes_on = redis_item_visit(collection->facts.kind, &item, visitor);
            }
        }
    }
    return goes_on;
}

static bool visit_merged(struct restore_collection *collection, struct rdb_visitor visitor, bool *ret_is_readable) {
    struct arena arena = {0};
    struct buffer encoded = {0};
    struct orset *set = open_empty(collection, &arena);
    for (struct update step; *ret_is_readable && collection->step < collection->steps; buffer_clear(&encoded)) {
        *ret_is_readable = restore_collection_next(collection, &step);
        if (*ret_is_readable) {
            /* The set borrows from the update, so that must outlive its step. */
            update_encode(&encoded, &step, &collection->scratch);
            *ret_is_readable = update_decode(arena_copy(&arena, buffer_view(&encoded)), &arena, &step);
        }
        if (*ret_is_readable) {
            orset_merge_without_pauses(set, &step);
        }
    }
    (void)orset_prepare(set, collection->now);
    const bool is_visited =
        *ret_is_readable && redis_value_visit(collection_open(orset_source_of(set), collection->now, &arena), visitor);
    buffer_release(&encoded);
    arena_release(&arena);
    return is_visited;
}

static bool skip_entry(void *self, const struct rdb_element *entry) {
    (void)self, (void)entry;
    return true;
}

/* A stream's groups depend on the ids of its entries, so a second pass collects those in memory, without the fields. */
static bool visit_stream(struct restore_collection *collection, struct rdb_visitor visitor, bool *ret_is_readable) {
    if (!visit_steps(collection, visitor, ret_is_readable)) {
        return false;
    }
    restore_collection_renew(collection, collection->actor, collection->renewed_at);
    collection->empties_entries = true;
    visitor.element = skip_entry;
    const bool is_visited = visit_merged(collection, visitor, ret_is_readable);
    collection->empties_entries = false;
    return is_visited;
}

/* The steps of a list or a stream in pages overlap, so those are merged in memory. */
bool restore_collection_visit(struct restore_collection *collection, struct rdb_visitor visitor,
                              bool *ret_is_readable) {
    const enum value_type kind = collection->facts.kind;
    struct update step;
    *ret_is_readable = true;
    start_pass(collection);
    collection->step = 0;
    if (collection->steps == 1) {
        *ret_is_readable = restore_collection_next(collection, &step);
        return *ret_is_readable && redis_value_visit(restore_collection_elements(collection), visitor);
    }
    if (collection->sources == NULL && (kind == VALUE_ENTRY || kind == VALUE_ITEM)) {
        return visit_merged(collection, visitor, ret_is_readable);
    }
    return (kind == VALUE_ENTRY ? visit_stream : visit_steps)(collection, visitor, ret_is_readable);
}
