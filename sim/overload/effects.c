#include "sim/overload/effects.h"

#include "base/heap.h"
#include "store/object_buffer.h"

struct marks {
    size_t count;
    bool *is_stored;
};

/* The other records are those of consensus, which may keep the entry of an aborted transaction. */
static bool holds_data(struct view place) {
    struct partition partition;
    struct view key;
    uint64_t hash;
    return object_place_read(place, &partition, &hash, &key) &&
           (storage_holds_keys(partition) || storage_holds_nodes(partition));
}

static bool find_marks(void *self, struct view place, struct view record) {
    const struct marks *marks = self;
    const struct view prefix = VIEW(OVERLOAD_MARK);
    for (struct view rest = holds_data(place) ? record : VIEW(""); rest.size > 0; rest = view_from(rest, 1)) {
        if (rest.data[0] == prefix.data[0] && view_starts_with(rest, prefix)) {
            struct view digits = view_from(rest, prefix.size);
            uint64_t number;
            if (view_to_uint64(view_take_until(&digits, '.'), &number) && number < marks->count) {
                marks->is_stored[number] = true;
            }
        }
    }
    return true;
}

const char *effects_problem(const struct crowd *crowd) {
    const struct view outcomes = buffer_view(&crowd->outcomes);
    const char *problem = NULL;
    if (!crowd->form->is_marked || outcomes.size == 0) {
        return NULL;
    }
    struct marks marks = {outcomes.size, heap_take_zeroed(outcomes.size * sizeof(bool))};
    for (uint32_t i = 0; i < crowd->cluster->node_count; i++) {
        if (node_takes_part(&crowd->cluster->nodes[i])) {
            memory_leaf_each(crowd->cluster->nodes[i].leaf, LEAF_OBJECTS, find_marks, &marks);
        }
    }
    for (size_t i = 0; i < marks.count && problem == NULL; i++) {
        if (outcomes.data[i] == (marks.is_stored[i] ? ATTEMPT_REFUSED : ATTEMPT_SERVED)) {
            world_trace(crowd->cluster->world, "the disks contradict the reply to %s %zu", crowd->form->name, i);
            problem = marks.is_stored[i] ? "G18: a refused write is stored" : "G30: an acknowledged write is lost";
        }
    }
    heap_give(marks.is_stored);
    return problem;
}
