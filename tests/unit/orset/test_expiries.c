/* The TTLs of fields: how they merge, and what reading around expired fields costs. */
#include "budget.h"
#include "orset/ttl/expiries.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/rng.h"
#include "orset_rig.h"

#define FIELD VIEW("f")

enum { LATER_MS = 9000000 };

static void expire_field(struct replica *replica, struct view field, uint64_t at_ms) {
    (void)orset_expire_field(replica_begin(replica), field, (struct wall_time){at_ms}, MERGE_LATEST);
    replica_end(replica);
}

static uint64_t expiry_of(struct replica *replica, struct view field) {
    return cell_expires_at(orset_find(replica_prepare(replica), VALUE_FIELD, field)).ms;
}

static void exchange(struct replica *a, struct replica *b) {
    (void)replica_catch_up(a, b);
    (void)replica_catch_up(b, a);
    assert_replicas_equal(a, b);
}

/* Compares the header and the order of live fields with a walk over all cells. */
static void assert_index_is_exact(struct replica *replica) {
    struct orset *set = replica_prepare(replica);
    const uint64_t stored = orset_count(set, VALUE_FIELD);
    struct named_element *fields = ARENA_ARRAY(set->arena, struct named_element, stored + 1);
    struct field_expiries bounds = {0};
    uint64_t live = 0;
    uint64_t sum = 0;
    assert_int_equal(orset_read(set, VALUE_FIELD, ORDER_OF_KEYS, 0, stored, fields), stored);
    for (uint64_t i = 0; i < stored; i++) {
        const struct wall_time at = fields[i].shown.expires_at;
        bounds = (struct field_expiries){expiry_sooner(bounds.first, at), at.ms > bounds.last.ms ? at : bounds.last};
        live += expiry_is_due(at, replica->now) ? 0 : 1;
        sum += expiry_is_due(at, replica->now) ? 0 : hash64(fields[i].name, 0);
    }
    assert_memory_equal(&bounds, &set->header.field_expiries, sizeof(bounds));
    assert_int_equal(orset_live_count(set), live);
    assert_int_equal(orset_read(set, VALUE_FIELD, ORDER_OF_LIVE, 0, live / 2, fields), live / 2);
    assert_int_equal(orset_read(set, VALUE_FIELD, ORDER_OF_LIVE, live / 2, live - live / 2, fields + live / 2),
                     live - live / 2);
    for (uint64_t i = 0; i < live; i++) {
        sum -= hash64(fields[i].name, 0);
    }
    assert_int_equal(sum, 0);
}

/* ---- random histories, against a model that keeps every write and its causal past ---- */

enum { REPLICAS = 3, NAMES = 3, WRITES = 60, SEEDS = BUDGET(300) };
enum verb { SET, INCREMENT, EXPIRE, REMOVE, CLEAR, VERBS };

struct model_write {
    enum verb verb;
    uint64_t name;
    uint64_t past; /* a bit for each write that its replica had */
    uint64_t at_ms;
    int target; /* the SET that its replica showed */
    struct buffer delta;
};

struct history {
    struct rng rng;
    struct replica *replicas[REPLICAS];
    uint64_t seen[REPLICAS];
    struct model_write writes[WRITES];
};

static bool has(uint64_t writes, int index) {
    return (writes >> index & 1) != 0;
}

/* The latest SET that nothing has replaced, or -1. */
static int shown_set(const struct history *history, uint64_t seen, uint64_t name) {
    for (int i = WRITES - 1; i >= 0; i--) {
        const struct model_write *write = &history->writes[i];
        if (has(seen, i) && write->name == name && write->verb == SET) {
            return i;
        }
        if (has(seen, i) && (write->verb == CLEAR || (write->name == name && write->verb == REMOVE))) {
            seen &= ~write->past;
        }
    }
    return -1;
}

static void assert_as_modelled(const struct history *history, struct replica *replica, uint64_t seen) {
    for (uint64_t name = 0; name < NAMES; name++) {
        const struct view field = view_of(&name, sizeof(name));
        const int shown = shown_set(history, seen, name);
        uint64_t at_ms = 0;
        for (int i = shown; shown >= 0 && i < WRITES; i++) {
            const struct model_write *write = &history->writes[i];
            at_ms =
                i == shown || (has(seen, i) && write->verb == EXPIRE && write->target == shown) ? write->at_ms : at_ms;
        }
        const struct view bytes = replica_field(replica, field);
        assert_int_equal(bytes.size == 2 && bytes.data[0] == 'v' ? bytes.data[1] : -1, shown);
        assert_int_equal(expiry_of(replica, field), at_ms);
    }
    assert_index_is_exact(replica);
}

static void write_at_random(struct history *history, int index, uint64_t writer) {
    struct rng *rng = &history->rng;
    struct replica *replica = history->replicas[writer];
    struct model_write *made = &history->writes[index];
    made->verb = (enum verb)rng_below(rng, rng_below(rng, 2) == 0 ? VERBS : REMOVE);
    made->name = rng_below(rng, NAMES);
    made->past = history->seen[writer];
    made->target = shown_set(history, made->past, made->name);
    made->verb = made->target < 0 && made->verb == EXPIRE ? SET : made->verb;
    replica->now.ms = RIG_START_MS + 10 * (uint64_t)index;
    made->at_ms = rng_below(rng, 3) == 0 ? 0 : replica->now.ms + rng_below(rng, 200);
    const struct view field = view_of(&made->name, sizeof(made->name));
    const uint8_t value[] = {'v', (uint8_t)index};
    if (made->verb == SET) {
        (void)orset_set_expiring(replica_begin(replica), VALUE_FIELD, field, view_of(value, sizeof(value)),
                                 (struct wall_time){made->at_ms});
        replica_end(replica);
    } else if (made->verb == INCREMENT) {
        replica_increment(replica, field, 1);
    } else if (made->verb == EXPIRE) {
        expire_field(replica, field, made->at_ms);
    } else if (made->verb == REMOVE) {
        replica_remove(replica, VALUE_FIELD, field);
    } else {
        replica_clear(replica);
    }
    buffer_append_view(&made->delta, buffer_view(&replica->delta));
    history->seen[writer] |= UINT64_C(1) << index;
}

static void run_history(uint64_t seed) {
    struct history history = {.replicas = {replica_new(1), replica_new(2), replica_new(3)}};
    rng_init(&history.rng, seed);
    for (int i = 0; i < WRITES; i++) {
        uint64_t writer = rng_below(&history.rng, REPLICAS);
        uint64_t other = rng_below(&history.rng, REPLICAS + seed % 5);
        write_at_random(&history, i, writer);
        if (other < REPLICAS && other != writer) {
            (void)replica_catch_up(history.replicas[writer], history.replicas[other]);
            history.seen[writer] |= history.seen[other];
        }
        assert_as_modelled(&history, history.replicas[writer], history.seen[writer]);
    }
    struct replica *observer = replica_new(4);
    for (uint64_t i = 0; i < 2 * (uint64_t)WRITES; i++) {
        uint64_t index = i < WRITES ? rng_below(&history.rng, WRITES) : i * 7 % WRITES;
        replica_merge(observer, buffer_view(&history.writes[index].delta));
    }
    assert_as_modelled(&history, observer, UINT64_MAX);
    exchange(history.replicas[0], history.replicas[1]);
    exchange(history.replicas[0], history.replicas[2]);
    assert_replicas_equal(history.replicas[0], observer);
    for (int i = 0; i < WRITES; i++) {
        buffer_release(&history.writes[i].delta);
    }
}

static void test_ttls_merge_in_any_order_as_the_model_says(void **state) {
    print_message("seeds 1 to %d\n", SEEDS);
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        run_history(seed);
        (void)rig_teardown(state);
    }
}

/* ---- fields that have only totals ---- */

static void test_a_counter_keeps_its_ttl_through_increments_and_folds(void **state) {
    (void)state;
    struct replica *a = replica_new(1);
    replica_increment(a, FIELD, 1);
    struct replica *b = replica_copy(a, 2);
    expire_field(b, FIELD, LATER_MS);
    replica_increment(a, FIELD, 1);
    replica_increment(b, FIELD, 1);
    exchange(a, b);
    assert_int_equal(expiry_of(a, FIELD), LATER_MS);
    struct replica *c = replica_copy(b, 3);
    struct orset *set = replica_open(c);
    orset_close_writer(set, 1);
    orset_close_writer(set, 2);
    replica_commit(c, set);
    replica_increment(c, FIELD, 1);
    replica_increment(c, FIELD, 1);
    assert_int_equal(orset_find(replica_open(c), VALUE_FIELD, FIELD).count, 3);
    assert_int_equal(expiry_of(c, FIELD), LATER_MS);
}

static void test_a_ttl_neither_revives_a_field_nor_passes_to_a_new_counter(void **state) {
    (void)state;
    struct replica *a = replica_new(1);
    replica_increment(a, FIELD, 5);
    struct replica *b = replica_copy(a, 2);
    expire_field(b, FIELD, LATER_MS);
    replica_remove(a, VALUE_FIELD, FIELD);
    replica_receive(b, a);
    assert_int_equal(replica_count(b), 0);
    struct replica *purger = replica_copy(b, 3);
    struct orset_write *write = replica_begin(purger);
    orset_begin_purge(write->set, write->set->header.state.context);
    orset_write_upkeep(write);
    assert_true(tree_is_empty(&write->set->trees[ORSET_ELEMENTS]));
    replica_increment(a, FIELD, 1);
    exchange(a, b);
    assert_true(view_equal(replica_field(b, FIELD), VIEW("1")));
    assert_int_equal(expiry_of(b, FIELD), 0);
}

/* ---- a large hash ---- */

enum { MANY = 20000, SPARSE = 1000, LIVE = 2 * MANY / SPARSE };

/* Of each thousand fields, one has no TTL, one expires later, and the others have expired. */
static struct replica *mostly_expired(void) {
    struct replica *replica = replica_new(1);
    struct orset_write *write = replica_begin(replica);
    for (uint64_t i = 0; i < MANY; i++) {
        const struct wall_time at = {i % SPARSE < 2 ? i % SPARSE * LATER_MS : RIG_START_MS + i};
        (void)orset_set_expiring(write, VALUE_FIELD, view_of(&i, sizeof(i)), VIEW("v"), at);
    }
    replica_end(replica);
    replica->now.ms += MANY;
    return replica;
}

static void test_reads_do_not_visit_expired_fields(void **state) {
    (void)state;
    struct replica *replica = mostly_expired();
    struct named_element fields[LIVE];
    for (uint64_t rank = 0; rank < LIVE; rank++) {
        replica->loads = 0;
        assert_int_equal(orset_read(replica_prepare(replica), VALUE_FIELD, ORDER_OF_LIVE, rank, 1, fields), 1);
        assert_in_range(replica->loads, 1, 10);
    }
    assert_index_is_exact(replica);
    replica_make_cold(replica);
    struct orset *set;
    int attempts = 0;
    do {
        set = replica_prepare(replica);
        (void)orset_read(set, VALUE_FIELD, ORDER_OF_LIVE, 0, orset_status(set) == FOREST_COMPLETE ? LIVE : 0, fields);
        assert_in_range(++attempts, 1, 12);
    } while (replica_load_wanted(replica, set));
}

static void test_reclaiming_takes_small_steps_and_spares_a_concurrent_value(void **state) {
    (void)state;
    const uint64_t name = 2;
    struct replica *a = mostly_expired();
    struct replica *b = replica_copy(a, 2);
    replica_set(b, VALUE_FIELD, view_of(&name, sizeof(name)), VIEW("new"));
    struct orset *set = replica_open(a);
    orset_begin_reclaim(set, (struct wall_time){RIG_START_MS + SPARSE});
    replica_commit(a, set);
    while (orset_header_owes_writes(&replica_open(a)->header)) {
        orset_write_upkeep(replica_begin(a));
        replica_end(a);
        assert_in_range(buffer_size(&a->delta), 1, 4096);
        replica_receive(b, a);
    }
    assert_int_equal(replica_count(b), MANY - (SPARSE - 2) + 1);
    assert_index_is_exact(b);
}

static void test_the_index_is_rebuilt_after_damage_and_after_a_delete_with_survivors(void **state) {
    (void)state;
    struct replica *a = mostly_expired();
    struct replica *b = replica_copy(a, 2);
    struct replica *finder = replica_copy(a, 3);
    struct orset *damaged = replica_open(finder);
    expiries_report_damage(damaged, (struct expiring_field){FIELD, {1}});
    struct orset *set = replica_open(b);
    orset_forget_damaged(set, damaged);
    assert_false(orset_prepare(set, b->now));
    replica_commit(b, set);
    for (uint64_t name = 0; name < MANY; name += SPARSE) {
        expire_field(a, view_of(&name, sizeof(name)), LATER_MS + name);
        replica_receive(b, a);
    }
    assert_index_is_exact(b);
    replica_set(a, VALUE_FIELD, FIELD, VIEW("v"));
    expire_field(a, FIELD, LATER_MS);
    replica_clear(b);
    replica_receive(a, b);
    assert_int_equal(replica_count(a), 1);
    assert_index_is_exact(a);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_ttls_merge_in_any_order_as_the_model_says, rig_teardown),
        cmocka_unit_test_teardown(test_a_counter_keeps_its_ttl_through_increments_and_folds, rig_teardown),
        cmocka_unit_test_teardown(test_a_ttl_neither_revives_a_field_nor_passes_to_a_new_counter, rig_teardown),
        cmocka_unit_test_teardown(test_reads_do_not_visit_expired_fields, rig_teardown),
        cmocka_unit_test_teardown(test_reclaiming_takes_small_steps_and_spares_a_concurrent_value, rig_teardown),
        cmocka_unit_test_teardown(test_the_index_is_rebuilt_after_damage_and_after_a_delete_with_survivors,
                                  rig_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
