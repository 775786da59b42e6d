/* cursor     = u64 identity, varint created ms, varint (entries read + 1), id start, id oldest pending, pass,
 *              checkpoint, checkpoint, pass*
 * checkpoint = varint taken ms, [id lowest, dot set applied since]
 * pass       = id last, dot set
 * id         = varint ms, varint number
 *
 * The first pass is the writer's own, and its dots are the writer's context. It also covers the writer's dots up to
 * that of the record. A copy of a stream writes its entries before its records, so that rule covers the copied entries.
 */
#include "types/streams/stream_cursor.h"

#include "base/sort.h"
#include "orset/search.h"

enum { CHECKPOINT_INTERVAL_MS = 30000, SEARCH_BYTES = 1024 * 1024 };

static struct dot_set applied_dots(const struct collection *elements) {
    const struct orset *set = elements->source->set;
    return set != NULL ? set->header.state.context : (struct dot_set){0};
}

static struct dot_set known_dots(const struct collection *elements) {
    const struct orset *set = elements->source->set;
    return set != NULL ? orset_seen_anywhere(set) : (struct dot_set){0};
}

/* ---- passes ---- */

static void add_pass(struct stream_cursor *cursor, struct stream_id last, struct dot_set dots, struct arena *arena) {
    cursor->passes = arena_grow(arena, cursor->passes, cursor->pass_count, sizeof(*cursor->passes));
    cursor->passes[cursor->pass_count++] = (struct cursor_pass){last, dots};
}

static int compare_passes(const void *a, const void *b) {
    return stream_id_compare(((const struct cursor_pass *)a)->last, ((const struct cursor_pass *)b)->last);
}

/* Sorts the passes, gives each the dots of those that reach further, and drops those that add nothing. */
static void normalise(struct stream_cursor *cursor, struct arena *arena) {
    const uint32_t count = cursor->pass_count;
    if (count <= 1) {
        return;
    }
    struct cursor_pass *passes = sort_stable(cursor->passes, count, sizeof(*passes), compare_passes, arena);
    uint32_t kept = count - 1;
    for (uint32_t i = kept; i-- > 0;) {
        if (!dot_set_covers(passes[kept].dots, passes[i].dots)) {
            struct cursor_pass pass = {passes[i].last, dot_set_union(passes[i].dots, passes[kept].dots, arena)};
            kept -= stream_id_compare(pass.last, passes[kept].last) < 0 ? 1 : 0;
            passes[kept] = pass;
        }
    }
    cursor->passes = passes + kept;
    cursor->pass_count = count - kept;
}

/* Adds what both cursors cover, so that a conflict repeats entries and skips none. */
static void add_intersection(struct stream_cursor *merged, const struct stream_cursor *a, const struct stream_cursor *b,
                             struct arena *arena) {
    for (uint32_t i = 0; i < a->pass_count; i++) {
        for (uint32_t j = 0; j < b->pass_count; j++) {
            add_pass(merged, stream_id_min(a->passes[i].last, b->passes[j].last),
                     dot_set_intersection(a->passes[i].dots, b->passes[j].dots, arena), arena);
        }
    }
}

/* A node that has none of the stream answers NOGROUP, and the application then creates the group again. That newer
 * cursor has no say about the entries that it never saw, or the group would repeat its whole history. */
static void add_undisputed(struct stream_cursor *merged, const struct stream_cursor *cursor,
                           const struct stream_cursor *other, struct arena *arena) {
    const bool is_same = cursor->identity == other->identity;
    for (uint32_t i = 0; i < cursor->pass_count; i++) {
        const struct cursor_pass *pass = &cursor->passes[i];
        add_pass(merged, is_same ? pass->last : stream_id_min(pass->last, other->start), pass->dots, arena);
        if (cursor->created_ms < other->created_ms && other->pass_count > 0) {
            add_pass(merged, pass->last, dot_set_minus(pass->dots, other->passes[0].dots, arena), arena);
        }
    }
}

/* Siblings with one identity cover what either covers. */
static struct stream_cursor merge(const struct stream_cursor *a, const struct stream_cursor *b, struct arena *arena) {
    struct stream_cursor merged = {
        .identity = a->identity == b->identity ? a->identity : a->identity + b->identity,
        .created_ms = a->created_ms < b->created_ms ? a->created_ms : b->created_ms,
        .start = stream_id_min(a->start, b->start),
        .entries_read = a->entries_read > b->entries_read ? a->entries_read : b->entries_read,
        .is_outdated = true,
        .lacks_writes = a->lacks_writes || b->lacks_writes,
    };
    add_undisputed(&merged, a, b, arena);
    add_undisputed(&merged, b, a, arena);
    add_intersection(&merged, a, b, arena);
    normalise(&merged, arena);
    return merged;
}

/* ---- loading ---- */

/* A missing write may have made entries pending, and may never arrive. The cursor must not cover those entries. None
 * of them is older than the writer's oldest pending entry, or than what was delivered since a checkpoint before it. */
static void rewind_for(struct stream_cursor *cursor, struct dot_set missing, struct stream_id from) {
    for (uint32_t i = 0; i < CURSOR_CHECKPOINTS; i++) {
        const struct cursor_checkpoint *checkpoint = &cursor->checkpoints[i];
        if (checkpoint->taken_ms != 0 && !dot_set_overlaps(checkpoint->applied, missing)) {
            from = stream_id_max(from, checkpoint->lowest);
        }
    }
    (void)stream_id_previous(&from);
    for (uint32_t i = 0; i < cursor->pass_count; i++) {
        cursor->lacks_writes = cursor->lacks_writes || stream_id_compare(from, cursor->passes[i].last) < 0;
        cursor->passes[i].last = stream_id_min(cursor->passes[i].last, from);
    }
}

static struct cursor_checkpoint read_checkpoint(struct reader *reader, struct dot_set applied, struct arena *arena) {
    struct cursor_checkpoint checkpoint = {.taken_ms = read_varint(reader)};
    if (checkpoint.taken_ms != 0) {
        checkpoint.lowest = stream_id_read(reader);
        struct dot_set since = dot_set_read(reader, arena);
        checkpoint.applied = reader->failed ? applied : dot_set_minus(applied, since, arena);
    }
    return checkpoint;
}

static struct stream_cursor decode(const struct collection *elements, const struct item *version) {
    struct arena *arena = elements->arena;
    struct reader reader = reader_of(version->bytes);
    struct stream_cursor cursor = {
        .identity = read_u64(&reader), .written = version->dot, .written_time = version->time};
    cursor.created_ms = read_varint(&reader);
    cursor.entries_read = (int64_t)(read_varint(&reader) - 1);
    cursor.start = stream_id_read(&reader);
    const struct stream_id oldest_pending = stream_id_read(&reader);
    const struct dot_set known = known_dots(elements);
    do {
        struct stream_id last = stream_id_read(&reader);
        struct dot_set dots = dot_set_read(&reader, arena);
        for (uint32_t i = 0; cursor.pass_count == 0 && i < CURSOR_CHECKPOINTS; i++) {
            cursor.checkpoints[i] = read_checkpoint(&reader, dots, arena);
        }
        if (reader.failed) {
            return (struct stream_cursor){.entries_read = ENTRIES_READ_UNKNOWN, .is_outdated = true};
        }
        if (cursor.pass_count == 0 && version->dot.n > 0) {
            struct dot_run own = {version->dot.actor, 1, version->dot.n};
            dots = dot_set_union(dots, dot_set_of_run(own, arena), arena);
        }
        /* The intersection drops the writers that the collection has forgotten. */
        add_pass(&cursor, last, dot_set_intersection(dots, known, arena), arena);
    } while (reader_left(&reader) > 0);

    const struct dot_set applied = applied_dots(elements);
    const struct dot_set missing = dot_set_minus(cursor.passes[0].dots, applied, arena);
    if (missing.count > 0) {
        rewind_for(&cursor, missing, oldest_pending);
    }
    normalise(&cursor, arena);
    struct dot_set newer = dot_set_minus(applied, cursor.passes[cursor.pass_count - 1].dots, arena);
    cursor.is_outdated = cursor.lacks_writes || dot_set_without_actor(newer, version->dot.actor, arena).count > 0;
    return cursor;
}

struct stream_cursor stream_cursor_load(const struct collection *elements, const struct item *record) {
    uint32_t count;
    const struct item *versions = collection_siblings(elements, record, &count);
    struct stream_cursor cursor = decode(elements, &versions[0]);
    for (uint32_t i = 1; i < count; i++) {
        struct stream_cursor sibling = decode(elements, &versions[i]);
        cursor = merge(&cursor, &sibling, elements->arena);
    }
    return cursor;
}

/* ---- storing ---- */

static void write_checkpoints(struct buffer *bytes, const struct stream_cursor *cursor, struct dot_set applied,
                              const struct cursor_move *move, struct arena *arena) {
    struct cursor_checkpoint kept[CURSOR_CHECKPOINTS] = {cursor->checkpoints[0], cursor->checkpoints[1]};
    if (move->now.ms - kept[0].taken_ms >= CHECKPOINT_INTERVAL_MS) {
        kept[1] = kept[0];
        kept[0] = (struct cursor_checkpoint){move->now.ms, applied, STREAM_ID_MAX};
    }
    for (uint32_t i = 0; i < CURSOR_CHECKPOINTS; i++) {
        write_varint(bytes, kept[i].taken_ms);
        if (kept[i].taken_ms != 0) {
            stream_id_write(bytes, stream_id_min(kept[i].lowest, move->first));
            dot_set_write(bytes, dot_set_minus(applied, kept[i].applied, arena));
        }
    }
}

static struct view encode(const struct stream_cursor *cursor, struct dot_set applied, const struct cursor_move *move,
                          struct arena *arena) {
    struct buffer bytes = {0};
    write_u64(&bytes, cursor->identity);
    write_varint(&bytes, cursor->created_ms);
    write_varint(&bytes, (uint64_t)cursor->entries_read + 1);
    stream_id_write(&bytes, cursor->start);
    stream_id_write(&bytes, move->oldest_pending);
    stream_id_write(&bytes, move->reached);
    dot_set_write(&bytes, applied);
    write_checkpoints(&bytes, cursor, applied, move, arena);
    for (uint32_t i = 0; i < cursor->pass_count; i++) {
        const struct cursor_pass *pass = &cursor->passes[i];
        if (stream_id_compare(pass->last, move->reached) > 0 || !dot_set_covers(applied, pass->dots)) {
            stream_id_write(&bytes, pass->last);
            dot_set_write(&bytes, pass->dots);
        }
    }
    return arena_adopt(arena, &bytes);
}

struct view stream_cursor_encode(const struct stream_cursor *cursor, const struct collection *elements,
                                 const struct cursor_move *move) {
    return encode(cursor, applied_dots(elements), move, elements->arena);
}

struct view stream_cursor_encode_copy(const struct stream_cursor *cursor, struct stream_id position,
                                      struct arena *arena) {
    struct stream_cursor copy = {
        .identity = cursor->identity, .start = cursor->start, .entries_read = cursor->entries_read};
    struct cursor_move move = {.reached = position, .oldest_pending = STREAM_ID_MAX};
    return encode(&copy, (struct dot_set){0}, &move, arena);
}

/* ---- finding what is not covered ---- */

struct finding {
    const struct stream_cursor *cursor;
    const struct stream *stream;
    int64_t limit;
    struct undelivered found;
};

static bool is_full(const struct finding *finding) {
    return finding->found.count >= finding->limit || finding->found.bytes >= DELIVERY_BYTES_MAX ||
           finding->found.is_paused;
}

static void take_entry(struct finding *finding, const struct item *entry, struct dot_set covered) {
    const struct collection *elements = finding->stream->elements;
    struct undelivered *found = &finding->found;
    const uint32_t before = found->count;
    uint32_t count;
    const struct item *versions = collection_siblings(elements, entry, &count);
    for (uint32_t i = 0; i < count; i++) {
        bool is_retry = found->count > before && view_equal(found->entries[found->count - 1].bytes, versions[i].bytes);
        if (!is_retry && !dot_set_has(covered, versions[i].dot)) {
            found->entries = arena_grow(elements->arena, found->entries, found->count, sizeof(*found->entries));
            found->entries[found->count++] = versions[i];
            found->bytes += versions[i].bytes.size;
        }
    }
    found->reached = stream_id_of_name(entry->name);
}

/* A search pauses at a separator of the tree, which may be only the start of a name. */
static struct stream_id id_before(struct view separator) {
    uint8_t name[STREAM_ID_BYTES] = {0};
    memcpy(name, separator.data, separator.size < sizeof(name) ? separator.size : sizeof(name));
    struct stream_id id = stream_id_of_name(view_of(name, sizeof(name)));
    (void)stream_id_previous(&id);
    return id;
}

static void search_pass(struct finding *finding, const struct cursor_pass *pass, const struct entry_search *search) {
    const struct collection *elements = finding->stream->elements;
    struct undelivered *found = &finding->found;
    while (!is_full(finding) && stream_id_compare(found->reached, pass->last) < 0) {
        struct stream_id first = found->reached;
        struct view name = {0};
        enum tree_search_result result = TREE_SEARCH_NONE;
        (void)stream_id_next(&first);
        if (search->dots.count > 0) {
            result = orset_search_entries(elements->source->set, search, stream_id_name(first, elements->arena),
                                          stream_id_name(pass->last, elements->arena), &name);
        }
        const struct item *entry =
            result == TREE_SEARCH_FOUND && stream_name_is_entry(name) ? collection_find(elements, name) : NULL;
        if (entry != NULL) {
            found->has_late = true;
            take_entry(finding, entry, pass->dots);
        } else if (result == TREE_SEARCH_NONE) {
            found->reached = pass->last;
        } else {
            found->is_paused = true;
            found->reached = stream_id_max(found->reached, id_before(name));
        }
    }
}

/* Finds the entries below the cursor's top that it does not cover, among those that were added with these dots. */
static void find_late(struct finding *finding, struct dot_set dots) {
    const struct stream_cursor *cursor = finding->cursor;
    const struct collection *elements = finding->stream->elements;
    const struct orset *set = elements->source->set;
    struct entry_search search = {
        .known = cursor->written,
        .known_time = cursor->written_time,
        .loaded_bytes_max = SEARCH_BYTES + (set != NULL ? forest_loaded_bytes(set->forest) : 0),
    };
    finding->found.reached = cursor->start;
    for (uint32_t i = 0; i < cursor->pass_count; i++) {
        search.dots = dot_set_minus(dots, cursor->passes[i].dots, elements->arena);
        search_pass(finding, &cursor->passes[i], &search);
    }
}

/* A pass can cover only writes that the replica has applied in full. A late entry of any other write waits until then,
 * because each read would find it again. */
struct undelivered stream_cursor_next(const struct stream_cursor *cursor, const struct stream *stream, int64_t limit) {
    struct finding finding = {cursor, stream, limit, {0}};
    find_late(&finding, applied_dots(stream->elements));
    if (is_full(&finding) || stream_id_compare(finding.found.reached, stream->newest) >= 0) {
        return finding.found;
    }
    struct span span = {stream_rank(stream, finding.found.reached, true), stream->entries.to};
    span = span_start(span, (uint64_t)(finding.limit - finding.found.count));
    struct collection_cursor walk = collection_cursor(stream->elements, ORDER_BY_NAME, span, FORWARDS);
    for (const struct item *entry; !is_full(&finding) && (entry = collection_next(&walk)) != NULL;) {
        take_entry(&finding, entry, (struct dot_set){0});
    }
    return finding.found;
}

/* The limits keep the cursor small. Entries beyond them are delivered again once their writes are applied. */
void stream_cursor_cover(struct stream_cursor *cursor, const struct collection *elements,
                         const struct undelivered *delivered) {
    enum { RUNS_MAX = 64, PASSES_MAX = 16 };
    struct arena *arena = elements->arena;
    struct dot_set dots = {0};
    for (uint32_t i = 0; i < delivered->count && dots.count < RUNS_MAX; i++) {
        if (collection_awaits(elements, delivered->entries[i].dot)) {
            dots = dot_set_union(dots, dot_set_of_dot(delivered->entries[i].dot, arena), arena);
        }
    }
    if (dots.count > 0 && cursor->pass_count < PASSES_MAX) {
        add_pass(cursor, delivered->reached, dots, arena);
    }
}

/* A dot that the collection has forgotten is in no pass, and counts as covered, as it does in find_late(). */
static bool pass_covers(const struct cursor_pass *pass, const struct collection *elements, const struct item *entry) {
    const struct dot_set applied = applied_dots(elements);
    uint32_t count;
    const struct item *versions = collection_siblings(elements, entry, &count);
    for (uint32_t i = 0; i < count; i++) {
        const struct dot dot = versions[i].dot;
        if (!dot_set_has(pass->dots, dot) && (dot_set_has(applied, dot) || collection_awaits(elements, dot))) {
            return false;
        }
    }
    return true;
}

bool stream_cursor_has_passed(const struct stream_cursor *cursor, const struct stream *stream, struct stream_id id) {
    if (stream_id_compare(id, cursor->start) <= 0) {
        return true;
    }
    for (uint32_t i = 0; i < cursor->pass_count; i++) {
        if (stream_id_compare(id, cursor->passes[i].last) <= 0) {
            const struct item *entry = stream_find(stream, id);
            return entry == NULL || pass_covers(&cursor->passes[i], stream->elements, entry);
        }
    }
    return false;
}

struct stream_id stream_cursor_top(const struct stream_cursor *cursor) {
    return cursor->pass_count == 0 ? cursor->start
                                   : stream_id_max(cursor->start, cursor->passes[cursor->pass_count - 1].last);
}

struct stream_id stream_cursor_position(const struct stream_cursor *cursor, const struct stream *stream) {
    struct finding finding = {cursor, stream, 1, {0}};
    find_late(&finding, known_dots(stream->elements));
    if (!is_full(&finding)) {
        return finding.found.reached;
    }
    uint32_t rank = stream_rank(stream, finding.found.reached, finding.found.is_paused);
    if (rank == stream->entries.from) {
        return cursor->start;
    }
    struct item before = collection_at(stream->elements, ORDER_BY_NAME, rank - 1);
    return stream_id_max(cursor->start, stream_id_of_name(before.name));
}
