#include "orset_rig.h"

#include "tree/records.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

enum { REPLICAS_MAX = 8 };

static struct replica replicas[REPLICAS_MAX];
static size_t replica_total;

struct replica *replica_new(uint64_t actor) {
    assert_true(replica_total < REPLICAS_MAX);
    struct replica *replica = &replicas[replica_total++];
    *replica = (struct replica){.next_dot = {actor, 1}, .now = {RIG_START_MS}, .step_bytes = RIG_STEP_BYTES};
    replica->arena = (struct arena){0};
    return replica;
}

static void store_record(struct replica *replica, uint64_t id, struct view bytes) {
    if (id >= replica->record_capacity) {
        size_t capacity = 2 * id + 1;
        struct buffer *records = realloc(replica->records, capacity * sizeof(*records));
        ENSURE(records != NULL);
        memset(records + replica->record_capacity, 0, (capacity - replica->record_capacity) * sizeof(*records));
        replica->records = records;
        replica->record_capacity = capacity;
    }
    buffer_clear(&replica->records[id]);
    buffer_append_view(&replica->records[id], bytes);
}

struct replica *replica_copy(const struct replica *from, uint64_t actor) {
    struct replica *replica = replica_new(actor);
    replica->now = from->now;
    buffer_append_view(&replica->header, buffer_view(&from->header));
    for (size_t id = 0; id < from->record_capacity; id++) {
        if (buffer_size(&from->records[id]) > 0) {
            store_record(replica, id, buffer_view(&from->records[id]));
        }
    }
    return replica;
}

int rig_teardown(void **state) {
    (void)state;
    while (replica_total > 0) {
        struct replica *replica = &replicas[--replica_total];
        for (size_t id = 0; id < replica->record_capacity; id++) {
            buffer_release(&replica->records[id]);
        }
        free(replica->records);
        free(replica->is_in_memory);
        buffer_release(&replica->header);
        buffer_release(&replica->delta);
        arena_release(&replica->arena);
    }
    return 0;
}

void replica_make_cold(struct replica *replica) {
    free(replica->is_in_memory);
    replica->is_in_memory = calloc(replica->record_capacity, sizeof(bool));
    assert_non_null(replica->is_in_memory);
}

bool replica_load_wanted(struct replica *replica, const struct orset *set) {
    for (const struct forest_record *record = set->forest->first; record != NULL; record = record->next) {
        if (record->status == FOREST_WAITING) {
            replica->is_in_memory[record->node.id.value] = true;
        }
    }
    return orset_status(set) == FOREST_WAITING;
}

static enum forest_status load(void *self, struct tree_node_id id, struct view *ret_node) {
    struct replica *replica = self;
    if (id.value >= replica->record_capacity || buffer_size(&replica->records[id.value]) == 0) {
        return FOREST_DAMAGED;
    }
    if (replica->is_in_memory != NULL && !replica->is_in_memory[id.value]) {
        return FOREST_WAITING;
    }
    replica->loads++;
    *ret_node = arena_copy(&replica->arena, buffer_view(&replica->records[id.value]));
    return FOREST_COMPLETE;
}

static void note_memory(struct replica *replica) {
    size_t bytes = arena_bytes(&replica->arena);
    replica->step_memory_max = bytes > replica->step_memory_max ? bytes : replica->step_memory_max;
}

struct orset *replica_open(struct replica *replica) {
    struct orset_options options = {{replica, load}, {512, 1024, 1024}, replica->floor, replica->step_bytes};
    arena_reset(&replica->arena);
    struct view header = arena_copy(&replica->arena, buffer_view(&replica->header));
    struct orset *set = orset_open(header, &options, &replica->arena);
    assert_non_null(set);
    return set;
}

void replica_commit(struct replica *replica, struct orset *set) {
    assert_int_equal(orset_status(set), FOREST_COMPLETE);
    buffer_clear(&replica->header);
    struct orset_commit commit = orset_commit(set, &replica->header);
    for (uint32_t i = 0; i < commit.node_count; i++) {
        store_record(replica, commit.nodes[i].id.value, commit.nodes[i].node);
    }
    note_memory(replica);
}

struct orset *replica_prepare(struct replica *replica) {
    for (;;) {
        struct orset *set = replica_open(replica);
        if (orset_prepare(set, replica->now)) {
            return set;
        }
        replica_commit(replica, set);
    }
}

struct orset_write *replica_begin(struct replica *replica) {
    replica->now.ms++;
    struct orset *set = replica_prepare(replica);
    struct hybrid_time greatest = set->header.state.registers.greatest;
    struct hybrid_time time = hybrid_time_of_wall(replica->now);
    replica->write = orset_write_begin(set, replica->next_dot, replica->now);
    orset_command_begin(&replica->write, time.value > greatest.value ? time : (struct hybrid_time){greatest.value + 1});
    return &replica->write;
}

void replica_end(struct replica *replica) {
    orset_command_end(&replica->write);
    struct update delta = orset_write_end(&replica->write);
    buffer_clear(&replica->delta);
    update_encode(&replica->delta, &delta, &replica->arena);
    replica->next_dot.n = replica->write.next;
    replica_commit(replica, replica->write.set);
}

static struct update decode(struct view bytes, struct arena *arena) {
    struct update update;
    assert_true(update_decode(bytes, arena, &update));
    return update;
}

void replica_merge(struct replica *replica, struct view update) {
    struct buffer from = {0};
    do {
        struct orset *set = replica_open(replica);
        struct update decoded = decode(update, set->arena);
        struct merge_result result = orset_merge(set, &decoded, arena_copy(set->arena, buffer_view(&from)));
        replica_commit(replica, set);
        buffer_clear(&from);
        buffer_append_view(&from, result.paused_at);
    } while (buffer_size(&from) > 0);
    buffer_release(&from);
}

void replica_receive(struct replica *replica, const struct replica *from) {
    replica_merge(replica, buffer_view(&from->delta));
}

struct traffic replica_catch_up(struct replica *replica, struct replica *from) {
    const struct catch_up_limits limits = {.parts = 16, .few_cells = 32, .update_bytes = 64 * 1024};
    struct traffic traffic = {0};
    struct buffer bytes = {0};
    struct catch_up catch_up;
    catch_up_init(&catch_up);
    for (enum catch_up_result result = CATCH_UP_ASK; result != CATCH_UP_DONE;) {
        if (result == CATCH_UP_ASK) {
            struct catch_up_request request = catch_up_next(&catch_up);
            struct update answer = catch_up_answer(replica_open(from), request, limits);
            buffer_clear(&bytes);
            update_encode(&bytes, &answer, &from->arena);
            note_memory(from);
            traffic.round_trips++;
            traffic.bytes += request.range.first.size + request.range.end.size + buffer_size(&bytes);
        }
        struct orset *set = replica_open(replica);
        struct update answer = decode(buffer_view(&bytes), set->arena);
        result = catch_up_take(&catch_up, set, &answer);
        assert_int_not_equal(result, CATCH_UP_INVALID);
        replica_commit(replica, set);
    }
    catch_up_release(&catch_up);
    buffer_release(&bytes);
    return traffic;
}

void assert_replicas_equal(struct replica *a, struct replica *b) {
    const struct orset_header *ours = &replica_open(a)->header;
    const struct orset_header *theirs = &replica_open(b)->header;
    assert_true(dot_set_equal(ours->state.context, theirs->state.context));
    assert_true(dot_set_equal(ours->state.partial, theirs->state.partial));
    assert_int_equal(ours->state.digest, theirs->state.digest);
    assert_int_equal(orset_header_count(ours), orset_header_count(theirs));
}

void replica_set(struct replica *replica, enum value_type kind, struct view name, struct view bytes) {
    (void)orset_set_expiring(replica_begin(replica), kind, name, bytes, (struct wall_time){0});
    replica_end(replica);
}

void replica_increment(struct replica *replica, struct view field, int64_t addend) {
    (void)orset_increment(replica_begin(replica), VALUE_FIELD, field, (struct fixed){addend, 0});
    replica_end(replica);
}

void replica_remove(struct replica *replica, enum value_type kind, struct view name) {
    (void)orset_remove(replica_begin(replica), kind, name);
    replica_end(replica);
}

void replica_clear(struct replica *replica) {
    (void)orset_clear(replica_begin(replica));
    replica_end(replica);
}

void replica_expire(struct replica *replica, uint64_t after_ms) {
    struct orset_write *write = replica_begin(replica);
    orset_set_ttl(write, (struct wall_time){replica->now.ms + after_ms});
    replica_end(replica);
}

uint64_t replica_count(struct replica *replica) {
    return orset_header_count(&replica_prepare(replica)->header);
}

struct view replica_field(struct replica *replica, struct view field) {
    struct orset *set = replica_prepare(replica);
    struct shown_element shown = {0};
    (void)cell_show(orset_find(set, VALUE_FIELD, field), VALUE_FIELD, field, set->arena, &shown);
    return shown.bytes;
}

struct view number_name(struct number_name *name, uint64_t number) {
    for (size_t i = 0; i < sizeof(name->bytes); i++) {
        name->bytes[i] = (uint8_t)(number >> (56 - 8 * i));
    }
    return view_of(name->bytes, sizeof(name->bytes));
}
