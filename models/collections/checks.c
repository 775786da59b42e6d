/* What must hold of a read, of a stored collection, and at the end of a run. */
#include "world.h"

#include "base/mutant.h"
#include "orset/read.h"
#include "orset/scores.h"
#include "orset/upkeep.h"
#include "tree/cursor.h"

/* Increment number p of an element adds 2^(p + SUM_SHIFT) and three quarters, so the low bits count the increments. */
enum { SUM_SHIFT = 6 };

struct fixed amount_of_power(uint32_t power) {
    return (struct fixed){INT64_C(1) << (power + SUM_SHIFT), FIXED_PARTS / 4 * 3};
}

struct view value_of_event(uint32_t event, uint32_t element, struct arena *arena) {
    double score = (double)(event % 7) - 3;
    uint8_t text[] = {(uint8_t)('1' + event % 9), (uint8_t)('0' + event / 9 % 10)};
    return arena_copy(arena, element_kind(element) == VALUE_SCORE ? view_of(&score, sizeof(score))
                                                                  : view_of(text, sizeof(text)));
}

event_set events_in_cell(const struct history *history, struct cell cell) {
    event_set events = 0;
    for (uint32_t i = 0; i < cell.count; i++) {
        for (uint32_t event = 0; event < history->count; event++) {
            events |= dot_equal(history->events[event].dot, cell.versions[i].dot) ? event_bit(event) : 0;
        }
    }
    return events;
}

event_set events_shown(struct world *world, const struct history *history, struct orset *set, uint32_t element) {
    struct cell cell = orset_find(set, element_kind(element), name_of_element(element));
    struct shown_element shown;
    if (!cell_show(cell, element_kind(element), name_of_element(element), &world->scratch, &shown)) {
        return 0;
    }
    event_set held = events_in_cell(history, cell);
    event_set events = 0;
    struct fixed sum = {0};
    for (uint32_t i = 0; i < history->count; i++) {
        const struct event *event = &history->events[i];
        if (event->kind == EVENT_SET && (held & event_bit(i)) != 0) {
            events |= event_bit(i);
        } else if (event->kind == EVENT_INCREMENT && event->element == element &&
                   (shown.added.whole & amount_of_power(event->power).whole) != 0) {
            events |= event_bit(i);
            (void)fixed_add(sum, amount_of_power(event->power), &sum);
        }
    }
    if (sum.whole != shown.added.whole || sum.parts != shown.added.parts) {
        fail(world, "an element's sum is not a sum of its increments");
    }
    return events;
}

/* Call it whenever a node may have found the TTL due. What the node can have known of may then be gone. */
void history_note_expiry(struct world *world, uint32_t node, const struct orset *set) {
    struct history *history = &world->history;
    const struct registers *registers = &set->header.state.registers;
    if (!world->keeps_single_ttl) {
        history->passed = registers->passed.ms > history->passed.ms ? registers->passed : history->passed;
        return;
    }
    if (!registers_ttl_is_due(registers, node_now(world, node))) {
        return;
    }
    for (uint32_t i = 0; i < history->count; i++) {
        bool is_after_flush = history->events[i].floor.value >= registers->ttl.stamp.value;
        history->seen_by_expiry |= is_after_flush ? 0 : world->nodes[node].store->known & event_bit(i);
    }
    if (registers->ttl.cutoff.ms > history->expired_before.ms) {
        history->expired_before = registers->ttl.cutoff;
    }
}

void history_abandon_resets(struct history *history, uint32_t node) {
    history->may_return |= history->awaiting_resets[node];
}

static event_set expired_or_flushed(const struct world *world, const struct history *history) {
    event_set events = 0;
    for (uint32_t i = 0; i < history->count; i++) {
        const struct event *event = &history->events[i];
        bool has_expired = (history->seen_by_expiry & event_bit(i)) != 0 && event->born.ms < history->expired_before.ms;
        has_expired = has_expired || event->born.ms < history->passed.ms;
        events |= has_expired || event->time.value <= world->floor.value ? event_bit(i) | event->contains : 0;
    }
    return events;
}

event_set events_alive(const struct world *world, const struct history *history) {
    event_set events = 0;
    for (uint32_t element = 0; element < ELEMENTS; element++) {
        events |= history->of_element[element];
    }
    return events & ~history->may_be_gone & ~expired_or_flushed(world, history);
}

static void check_element(struct world *world, struct orset *set, uint32_t element, event_set must_show,
                          event_set must_hide) {
    event_set shown = events_shown(world, &world->history, set, element);
    event_set missing = must_show & world->history.of_element[element] & ~shown;
    if (orset_status(set) != FOREST_COMPLETE) {
        return;
    }
    for (uint32_t i = 0; i < world->history.count; i++) {
        bool is_increment = world->history.events[i].kind == EVENT_INCREMENT;
        if ((missing & event_bit(i)) != 0) {
            say(world, "event %u is missing", i);
            fail(world, is_increment ? "an acknowledged increment is lost" : "an acknowledged write is lost");
        } else if ((shown & must_hide & event_bit(i)) != 0) {
            say(world, "event %u is shown", i);
            fail(world, is_increment ? "a removed increment is back" : "a removed or expired element is back");
        }
    }
}

/* A removed increment can return only within a later total of its writer, or within a fold. That takes a missing reset:
 * expiry and flushes leave none, and drop the versions that hold them. */
static event_set increments_that_may_return(const struct world *world) {
    const struct history *history = &world->history;
    event_set without_resets = history->may_return | expired_or_flushed(world, history);
    event_set carried = history->folded | history->removed_by_tokens;
    event_set increments = 0;
    for (uint32_t node = 0; node < NODES; node++) {
        without_resets |= history->awaiting_resets[node];
    }
    for (uint32_t i = 0; i < history->count; i++) {
        carried |= history->events[i].contains;
        increments |= history->events[i].kind == EVENT_INCREMENT ? event_bit(i) : 0;
    }
    return increments & ((without_resets & carried) | (history->absorbed & history->removed_by_tokens));
}

/* What an acknowledged EXPIRE or PERSIST has seen stays until its time, whatever concurrent writes did with the TTL. */
static event_set events_kept_by_ttls(const struct world *world, event_set acknowledged) {
    const struct history *history = &world->history;
    event_set kept = 0;
    event_set flushed = 0;
    for (uint32_t i = 0; i < history->count && !world->keeps_single_ttl; i++) {
        const struct event *event = &history->events[i];
        bool holds = (acknowledged & ~history->replaced_ttls & event_bit(i)) != 0 &&
                     !expiry_is_due(event->expires_at, history->passed);
        kept |= holds ? event->keeps : 0;
        flushed |= event->time.value <= world->floor.value ? event_bit(i) | event->contains : 0;
    }
    return kept & ~flushed & ~history->may_be_gone;
}

void check_shows(struct world *world, struct orset *set, event_set acknowledged) {
    const struct history *history = &world->history;
    event_set must_show = acknowledged & (events_alive(world, history) | events_kept_by_ttls(world, acknowledged));
    const struct registers *registers = &set->header.state.registers;
    event_set must_hide = 0;
    for (uint32_t i = 0; i < history->count; i++) {
        const struct event *event = &history->events[i];
        bool is_acknowledged = (acknowledged & event_bit(i)) != 0;
        bool is_flushed = event->time.value <= set->floor.value;
        must_hide |= (is_acknowledged ? event->removed : 0) | (is_flushed ? event_bit(i) : 0);
        if (is_acknowledged && event->sets_ttl &&
            event->time.value > registers_without_claims(registers).ttl.stamp.value) {
            fail(world, "an acknowledged TTL is lost");
        }
    }
    const struct ttl ttl = world->keeps_single_ttl ? registers->ttl : registers_ttl(registers).next.ttl;
    if (ttl.at.ms != 0 && ttl.stamp.value <= set->floor.value) {
        fail(world, "a TTL has outlived a flush");
    }
    must_hide &= ~increments_that_may_return(world);
    for (uint32_t element = 0; element < ELEMENTS; element++) {
        check_element(world, set, element, must_show, must_hide);
    }
    check_structure(world, set);
}

/* At the deadline, nothing may be left of what was written under a TTL or was there when the TTL was set, whatever the
 * clocks said. */
void check_expires_whole(struct world *world, uint32_t node, event_set written) {
    const struct history *history = &world->history;
    struct orset *set = node_open(world, node);
    struct wall_time at = orset_expires_at(set, node_now(world, node));
    if (at.ms == 0) {
        return;
    }
    for (uint32_t i = 0; i < history->count; i++) {
        written = (written & event_bit(i)) != 0 && history->events[i].kind == EVENT_TTL ? ~(event_set)0 : written;
    }
    set->step_bytes = SIZE_MAX;
    (void)orset_prepare(set, at);
    for (uint32_t element = 0; element < ELEMENTS; element++) {
        event_set left = events_in_cell(history, orset_find(set, element_kind(element), name_of_element(element)));
        if ((left & written) != 0 && orset_status(set) == FOREST_COMPLETE) {
            fail(world, "an element outlives its TTL");
        }
    }
}

/* No sweep will come back for a version that a merge lets in after its expiry, if the TTL has changed since. */
void check_holds_nothing_expired(struct world *world, uint32_t node) {
    struct orset *set = node_open(world, node);
    const struct registers *registers = &set->header.state.registers;
    struct tree_cursor cursor;
    bool is_swept = registers->expired.count > 0 && set->header.jobs[ORSET_JOB_SWEEP].size == 0;
    for (bool has_entry = is_swept && tree_seek(&cursor, &set->trees[ORSET_ELEMENTS], VIEW("")); has_entry;) {
        struct cell cell = orset_decode_cell(set, ORSET_ELEMENTS, cursor.key, cursor.value);
        for (const struct version *version = cell.versions; cell.count > 0; cell.count--, version++) {
            if (version->born.ms < registers->expired_before.ms && dot_set_has(registers->expired, version->dot)) {
                fail(world, "a replica holds a version that it knows to have expired");
            }
        }
        has_entry = tree_next(&cursor);
    }
}

static void check_scores(struct world *world, struct orset *set) {
    struct named_element members[NAMES + 1];
    uint64_t count = orset_read(set, VALUE_SCORE, ORDER_OF_SCORES, 0, NAMES, members);
    bool is_right = count == tree_summarise(&set->trees[ORSET_SCORES], (struct key_range){0}).count &&
                    count == orset_count(set, VALUE_SCORE);
    double previous = -4;
    for (uint64_t i = 0; i < count && is_right; i++) {
        struct shown_element shown;
        double score;
        memcpy(&score, members[i].shown.bytes.data, sizeof(score));
        is_right = cell_show(orset_find(set, VALUE_SCORE, members[i].name), VALUE_SCORE, members[i].name,
                             &world->scratch, &shown) &&
                   view_equal(shown.bytes, members[i].shown.bytes) && score >= previous &&
                   orset_score_rank(set, score_key(score, members[i].name, &world->scratch)) == i;
        previous = score;
    }
    if (!is_right && orset_status(set) == FOREST_COMPLETE) {
        fail(world, "the tree of scores differs from the members");
    }
}

static void check_hidden(struct world *world, struct orset *set, bool must_be_freed) {
    struct tree_cursor cursor;
    for (uint32_t i = 0; i < CELL_TREES; i++) {
        for (bool has = tree_seek(&cursor, &set->trees[cell_tree(i)], VIEW("")); has; has = tree_next(&cursor)) {
            struct cell cell = orset_decode_cell(set, cell_tree(i), cursor.key, cursor.value);
            for (const struct version *version = cell.versions; cell.count > 0; cell.count--, version++) {
                const bool has_expired = version->born.ms < set->hidden_before.ms;
                if (has_expired != (i > 0) && !version_is_expiry_reset(version)) {
                    fail(world, "a version is in the wrong tree");
                } else if (has_expired && must_be_freed) {
                    fail(world, "an expired version is never freed");
                }
            }
        }
    }
}

void check_structure(struct world *world, struct orset *set) {
    check_hidden(world, set, false);
    bool is_right = whole_summarise(set, ALL_KEYS).digest == set->header.state.digest;
    for (uint32_t first = 0; first < ELEMENTS; first += NAMES) {
        enum value_type kind = element_kind(first);
        struct named_element elements[NAMES];
        uint64_t count = orset_read(set, kind, ORDER_OF_KEYS, 0, NAMES, elements);
        uint64_t visible = 0;
        for (uint32_t element = first; element < first + NAMES; element++) {
            visible += cell_is_visible(orset_find(set, kind, name_of_element(element))) ? 1 : 0;
        }
        is_right = is_right && count == visible && count == orset_count(set, kind);
        for (uint64_t i = 0; i < count; i++) {
            is_right = is_right && orset_rank(set, kind, element_key(kind, elements[i].name, &world->scratch)) == i;
        }
    }
    if (!is_right && orset_status(set) == FOREST_COMPLETE) {
        fail(world, "counts, ranks or the digest differ from the elements");
    }
    check_scores(world, set);
}

bool states_are_equal(struct world *world, const struct orset_state *a, const struct orset_state *b) {
    struct buffer *bytes = world->compared;
    buffer_clear(&bytes[0]);
    buffer_clear(&bytes[1]);
    orset_state_write(&bytes[0], a);
    orset_state_write(&bytes[1], b);
    return view_equal(buffer_view(&bytes[0]), buffer_view(&bytes[1]));
}

static void check_nothing_is_left_over(struct world *world, uint32_t node, struct orset *set) {
    const struct orset_state *state = &set->header.state;
    const struct store *store = world->nodes[node].store;
    struct tree_cursor cursor;
    for (uint32_t i = 0; i < state->context.count; i++) {
        uint64_t actor = state->context.runs[i].actor;
        struct view from = {0};
        if (writer_has_ended(world, actor) && orset_find_writer(set, actor, &from) == WRITER_IS_UNUSED) {
            fail(world, "an unused writer stays in the context");
        }
    }
    if (set->header.state.partial.count > 0 || !tree_is_empty(&set->trees[ORSET_SEEN])) {
        fail(world, "range contexts stay for ever");
    }
    for (bool has_entry = tree_seek(&cursor, &set->trees[ORSET_ELEMENTS], VIEW("")); has_entry;) {
        struct cell cell = orset_decode_cell(set, ORSET_ELEMENTS, cursor.key, cursor.value);
        bool has_total = false;
        for (uint32_t i = 0; i < cell.count; i++) {
            has_total = has_total || cell.versions[i].role == VERSION_TOTAL;
        }
        if (!cell_is_visible(cell) && !has_total) {
            fail(world, "resets stay for ever");
        }
        has_entry = tree_next(&cursor);
    }
    size_t bytes = 0;
    for (uint64_t id = 0; id < store->record_count; id++) {
        bytes += store->records[id].size;
    }
    if (bytes != forest_loaded_bytes(set->forest) && !world->nodes[node].has_leaked) {
        fail(world, "a record belongs to no tree");
    }
}

void check_end(struct world *world) {
    struct orset *first = node_open(world, 0);
    memset(world->history.awaiting_resets, 0, sizeof(world->history.awaiting_resets));
    for (uint32_t node = 0; node < REPLICAS; node++) {
        struct orset *set = node_open(world, node);
        set->step_bytes = SIZE_MAX;
        bool is_equal = states_are_equal(world, &first->header.state, &set->header.state);
        for (uint32_t element = 0; element < ELEMENTS; element++) {
            is_equal = is_equal && events_shown(world, &world->history, first, element) ==
                                       events_shown(world, &world->history, set, element);
        }
        if (!is_equal) {
            fail(world, "the replicas differ for good");
        }
        check_shows(world, set, world->history.acknowledged);
        check_hidden(world, set, true);
        check_nothing_is_left_over(world, node, set);
    }
}
