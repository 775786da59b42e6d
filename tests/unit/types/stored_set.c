#include "stored_set.h"

#include "orset/merge.h"
#include "orset/upkeep.h"
#include "tree/records.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

void stored_set_init(struct stored_set *stored, struct forest_limits limits, size_t step_bytes,
                     uint32_t misses_per_million) {
    *stored = (struct stored_set){.limits = limits, .step_bytes = step_bytes, .misses_per_million = misses_per_million};
    stored->epoch = 1;
    stored->header = (struct buffer){0};
}

void stored_set_release(struct stored_set *stored) {
    for (size_t id = 0; id < stored->capacity; id++) {
        buffer_release(&stored->nodes[id].bytes);
    }
    free(stored->nodes);
    buffer_release(&stored->header);
}

static enum forest_status load(void *self, struct tree_node_id id, struct view *ret_node) {
    struct stored_set *stored = self;
    assert_true(id.value < stored->capacity && buffer_size(&stored->nodes[id.value].bytes) > 0);
    const uint64_t words[] = {id.value, stored->epoch};
    if (stored->nodes[id.value].wanted_in != stored->epoch &&
        hash64(view_of(words, sizeof(words)), 0) % 1000000 < stored->misses_per_million) {
        return FOREST_WAITING;
    }
    *ret_node = buffer_view(&stored->nodes[id.value].bytes);
    return FOREST_COMPLETE;
}

static struct orset *open_view(struct stored_set *stored, struct arena *arena) {
    struct orset_options options = {
        .source = {stored, load}, .limits = stored->limits, .step_bytes = stored->step_bytes};
    struct orset *set = orset_open(arena_copy(arena, buffer_view(&stored->header)), &options, arena);
    assert_non_null(set);
    return set;
}

struct orset *stored_set_open(struct stored_set *stored, struct wall_time now, struct arena *arena) {
    for (;;) {
        struct orset *set = open_view(stored, arena);
        if (orset_prepare(set, now) && orset_status(set) == FOREST_COMPLETE) {
            return set;
        }
        (void)stored_set_commit(stored, set);
    }
}

bool stored_set_is_complete(struct stored_set *stored, const struct orset *set) {
    if (orset_status(set) == FOREST_COMPLETE) {
        return true;
    }
    assert_int_equal(orset_status(set), FOREST_WAITING);
    for (const struct forest_record *record = set->forest->first; record != NULL; record = record->next) {
        if (record->status == FOREST_WAITING) {
            stored->nodes[record->node.id.value].wanted_in = stored->epoch;
        }
    }
    stored->waits++;
    return false;
}

static void store_node(struct stored_set *stored, struct forest_change change) {
    size_t id = change.id.value;
    if (id >= stored->capacity) {
        stored->nodes = realloc(stored->nodes, 2 * id * sizeof(struct stored_node));
        assert_non_null(stored->nodes);
        for (; stored->capacity < 2 * id; stored->capacity++) {
            stored->nodes[stored->capacity] = (struct stored_node){0};
        }
    }
    struct buffer *bytes = &stored->nodes[id].bytes;
    stored->node_count += (size_t)(change.node.size > 0) - (buffer_size(bytes) > 0);
    buffer_release(bytes);
    *bytes = (struct buffer){0};
    buffer_append_view(bytes, change.node);
}

bool stored_set_commit(struct stored_set *stored, struct orset *set) {
    if (!stored_set_is_complete(stored, set)) {
        return false;
    }
    buffer_clear(&stored->header);
    struct orset_commit commit = orset_commit(set, &stored->header);
    for (uint32_t i = 0; i < commit.node_count; i++) {
        store_node(stored, commit.nodes[i]);
    }
    stored->epoch++;
    return true;
}

void stored_set_merge(struct stored_set *stored, struct view update, struct arena *arena) {
    struct update decoded;
    assert_true(update_decode(update, arena, &decoded));
    for (struct view from = {0};;) {
        struct orset *set = open_view(stored, arena);
        struct view paused_at = arena_copy(arena, orset_merge(set, &decoded, from).paused_at);
        if (stored_set_commit(stored, set)) {
            if (paused_at.size == 0) {
                return;
            }
            from = paused_at;
        }
    }
}

void stored_set_tidy(struct stored_set *stored, struct arena *arena) {
    for (struct orset *set; set = open_view(stored, arena), orset_header_is_untidy(&set->header, set->floor);) {
        orset_tidy(set);
        (void)stored_set_commit(stored, set);
    }
}
