#include "version/counter_fold.h"

#include "base/rng.h"
#include "version/counter.h"
#include "version/element.h"
#include "version/object_codec.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* A model cluster, beside a reference that keeps each increment as an event of its own. */

enum {
    REPLICAS = 3,
    NAMES = 3,
    EVENTS_MAX = 1024,
    IN_FLIGHT_MAX = 6,
    TAGS = 1 << 16,
    STEPS = 600,
    SEEDS = 100,
    LONG_VECTOR_SEEDS = 4
};

static const char *const names[NAMES] = {"only incremented", "a", "b"};

struct event_set {
    uint64_t words[EVENTS_MAX / 64];
};

struct copy {
    struct object object;
    struct event_set seen;
    struct event_set removed; /* increments that a removal or overwrite had seen */
};

struct replica {
    struct copy copy;
    struct dot last;          /* of the running process's actor */
    struct counter_fold fold; /* proved, but not yet applied here; actor 0: none */
};

struct increment {
    uint32_t name;
    struct fixed amount;
};

struct cluster {
    struct rng rng;
    struct arena arena;
    struct wall_time now;
    uint16_t last_tag;
    uint64_t live_runs[TAGS / 64];
    struct replica replicas[REPLICAS];
    struct copy in_flight[IN_FLIGHT_MAX]; /* hints and delayed messages; they can arrive more than once */
    struct increment increments[EVENTS_MAX];
    uint32_t increment_count;
    uint32_t folds;
};

static struct cluster cluster;

static uint32_t pick(uint32_t bound) {
    return (uint32_t)rng_below(&cluster.rng, bound);
}

static bool set_has(const struct event_set *set, uint32_t event) {
    return (set->words[event / 64] >> (event % 64) & 1) != 0;
}

static void set_add(struct event_set *set, uint32_t event) {
    set->words[event / 64] |= UINT64_C(1) << (event % 64);
}

static void restart(struct replica *replica) {
    uint16_t ended = actor_run_tag(replica->last.actor);
    uint16_t tag = ++cluster.last_tag;
    tag = (uint16_t)(tag * 40503U); /* distinct, and in no order */
    cluster.live_runs[ended / 64] &= ~(UINT64_C(1) << (ended % 64));
    cluster.live_runs[tag / 64] |= UINT64_C(1) << (tag % 64);
    replica->last = (struct dot){actor_of_run(tag, rng_next(&cluster.rng)), 0};
    replica->fold = (struct counter_fold){0};
}

static void begin(uint64_t seed) {
    cluster = (struct cluster){.now = {1000}};
    rng_init(&cluster.rng, seed);
    arena_init(&cluster.arena);
    for (uint32_t i = 0; i < REPLICAS; i++) {
        restart(&cluster.replicas[i]);
    }
}

static struct stamp next_stamp(const struct replica *replica) {
    cluster.now.ms++;
    return (struct stamp){.dot = {replica->last.actor, replica->last.n + 1},
                          .time = hybrid_time_of_wall(cluster.now),
                          .may_reuse_actors = true};
}

static void write_change(struct replica *replica, struct element_change change) {
    struct element_write write = {.kind = VALUE_FIELD, .changes = &change, .count = 1};
    struct stamp stamp = next_stamp(replica);
    struct object alone;
    replica->copy.object = elements_write(&replica->copy.object, &stamp, &write, cluster.now, &cluster.arena, &alone);
    replica->last.n += write.events;
}

static void increment(struct replica *replica, uint32_t name, struct fixed amount) {
    write_change(replica,
                 (struct element_change){.name = view_of_string(names[name]), .verb = ELEMENT_ADD, .addend = amount});
    cluster.increments[cluster.increment_count] = (struct increment){name, amount};
    set_add(&replica->copy.seen, cluster.increment_count++);
}

/* `name` is NAMES for all names. */
static void mark_removed(struct copy *copy, uint32_t name) {
    for (uint32_t i = 0; i < cluster.increment_count; i++) {
        if (set_has(&copy->seen, i) && (name == NAMES || cluster.increments[i].name == name)) {
            set_add(&copy->removed, i);
        }
    }
}

static void replace(struct replica *replica, uint32_t name, enum element_verb verb) {
    write_change(replica,
                 (struct element_change){.name = view_of_string(names[name]), .bytes = VIEW("0"), .verb = verb});
    mark_removed(&replica->copy, name);
}

static void delete_key(struct replica *replica) {
    struct stamp stamp = next_stamp(replica);
    struct context past = object_past(&replica->copy.object, &cluster.arena);
    struct value tombstone = {.type = VALUE_TOMBSTONE, .format = VALUE_FORMAT, .hash = hash128((struct view){0})};
    replica->copy.object =
        object_put(&replica->copy.object, &past, &stamp, &tombstone, CONFLICT_SIBLINGS, &cluster.arena);
    replica->last.n++;
    mark_removed(&replica->copy, NAMES);
}

static void merge(struct copy *into, const struct copy *from) {
    struct object reverse = object_merge(&from->object, &into->object, CONFLICT_SIBLINGS, &cluster.arena);
    into->object = object_merge(&into->object, &from->object, CONFLICT_SIBLINGS, &cluster.arena);
    assert_true(object_equal(&into->object, &reverse));
    for (uint32_t i = 0; i < EVENTS_MAX / 64; i++) {
        into->seen.words[i] |= from->seen.words[i];
        into->removed.words[i] |= from->removed.words[i];
    }
}

static void check_sums(const struct copy *copy) {
    assert_true(object_is_valid(&copy->object) && object_is_whole(&copy->object));
    for (uint32_t name = 0; name < NAMES; name++) {
        struct fixed expected = {0};
        struct element_sum sum = {0};
        for (uint32_t i = 0; i < cluster.increment_count; i++) {
            if (cluster.increments[i].name == name && set_has(&copy->seen, i) && !set_has(&copy->removed, i)) {
                assert_true(fixed_add(expected, cluster.increments[i].amount, &expected));
            }
        }
        for (uint32_t i = 0; i < copy->object.value_count; i++) {
            const struct value *value = &copy->object.values[i];
            if (value_is_counter(value) && view_equal(element_name(value), view_of_string(names[name]))) {
                element_sum_take(&sum, &copy->object, value);
            }
        }
        struct fixed shown = element_sum_on(&sum, (struct fixed){0});
        assert_int_equal(shown.whole, expected.whole);
        assert_int_equal(shown.parts, expected.parts);
    }
}

/* What the reaper waits for: everything in flight has arrived, and all replicas agree. */
static void converge(void) {
    struct copy *first = &cluster.replicas[0].copy;
    for (uint32_t i = 0; i < IN_FLIGHT_MAX; i++) {
        merge(first, &cluster.in_flight[i]);
        cluster.in_flight[i] = (struct copy){0};
    }
    for (uint32_t i = 1; i < REPLICAS; i++) {
        merge(first, &cluster.replicas[i].copy);
    }
    for (uint32_t i = 1; i < REPLICAS; i++) {
        cluster.replicas[i].copy = *first;
    }
}

static void prune(void) {
    converge();
    struct object *object = &cluster.replicas[0].copy.object;
    const struct context context = object->context;
    for (uint32_t i = 0; i < context.vector_count; i++) {
        if (actor_has_ended(cluster.live_runs, context.vector[i].actor) &&
            object_may_prune(object, context.vector[i])) {
            *object = object_prune(object, context.vector[i], &cluster.arena);
        }
    }
    for (uint32_t i = 1; i < REPLICAS; i++) {
        cluster.replicas[i].copy.object = *object;
    }
}

/* Each replica applies the fold at a time of its own, or never. */
static void prove_fold(void) {
    struct counter_fold folds[NAMES];
    converge();
    uint32_t count =
        counter_folds_find(&cluster.replicas[0].copy.object, cluster.live_runs, &cluster.arena, folds, NAMES);
    struct counter_fold fold = count == 0 ? (struct counter_fold){0} : folds[pick(count)];
    for (uint32_t i = 0; i < REPLICAS; i++) {
        cluster.replicas[i].fold = pick(4) == 0 ? cluster.replicas[i].fold : fold;
    }
}

static bool apply_fold(struct replica *replica) {
    struct object folded;
    if (!counter_fold_apply(&replica->copy.object, cluster.live_runs, replica->fold, &cluster.arena, &folded)) {
        return false;
    }
    replica->copy.object = folded;
    cluster.folds++;
    return true;
}

static void random_step(struct replica *replica, bool deletes_key) {
    uint32_t choice = pick(100);
    if (choice < 40) {
        struct fixed amount = {pick(3) == 0 ? 0 : (int64_t)pick(2000) - 1000,
                               pick(2) == 0 ? 0 : (int64_t)rng_below(&cluster.rng, FIXED_PARTS)};
        increment(replica, pick(NAMES), amount);
    } else if (choice < 48) {
        restart(replica);
    } else if (choice < 60) {
        merge(&replica->copy, &cluster.replicas[pick(REPLICAS)].copy);
    } else if (choice < 66) {
        cluster.in_flight[pick(IN_FLIGHT_MAX)] = replica->copy;
    } else if (choice < 72) {
        merge(&replica->copy, &cluster.in_flight[pick(IN_FLIGHT_MAX)]);
    } else if (choice < 75) {
        replace(replica, 1 + pick(NAMES - 1), pick(2) == 0 ? ELEMENT_SET : ELEMENT_REMOVE);
    } else if (choice < 76 && deletes_key) {
        delete_key(replica);
    } else if (choice < 78) {
        prune();
    } else if (choice < 84) {
        prove_fold();
    } else {
        (void)apply_fold(replica);
    }
}

static void run_history(uint32_t steps, bool deletes_key) {
    for (uint32_t step = 0; step < steps; step++) {
        struct replica *replica = &cluster.replicas[pick(REPLICAS)];
        random_step(replica, deletes_key);
        check_sums(&replica->copy);
    }
    converge();
    check_sums(&cluster.replicas[0].copy);
    arena_release(&cluster.arena);
}

static void test_random_histories_show_the_exact_sums(void **state) {
    (void)state;
    uint32_t folds = 0;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        begin(seed);
        run_history(STEPS, seed % 2 == 0);
        folds += cluster.folds;
    }
    assert_true(folds > 5 * SEEDS);
}

/* With a long version vector, elements share actors. The entries belong to a running process, so none is pruned. */
static void test_random_histories_with_reused_actors_show_the_exact_sums(void **state) {
    (void)state;
    for (uint64_t seed = 1; seed <= LONG_VECTOR_SEEDS; seed++) {
        begin(seed);
        struct dot *vector = ARENA_ARRAY(&cluster.arena, struct dot, ELEMENT_OWN_ACTORS_MAX);
        for (uint64_t i = 0; i < ELEMENT_OWN_ACTORS_MAX; i++) {
            vector[i] = (struct dot){i + 1, 1};
        }
        cluster.live_runs[0] |= 1;
        cluster.replicas[0].copy.object.context =
            (struct context){.vector = vector, .vector_count = ELEMENT_OWN_ACTORS_MAX};
        converge();
        run_history(STEPS / 3, true);
    }
}

/* ---- single cases ---- */

static int setup(void **state) {
    begin(1);
    *state = &cluster.replicas[0];
    return 0;
}

static int teardown(void **state) {
    (void)state;
    arena_release(&cluster.arena);
    return 0;
}

static void increment_across_restarts(struct replica *replica, uint32_t restarts) {
    for (uint32_t i = 0; i < restarts; i++) {
        increment(replica, 0, (struct fixed){1, 0});
        restart(replica);
    }
}

static bool find_fold(struct replica *replica) {
    return counter_folds_find(&replica->copy.object, cluster.live_runs, &cluster.arena, &replica->fold, 1) == 1;
}

/* Without a carry, the fractions would overflow 64 bits after about a hundred restarts. */
static void test_size_stays_bounded_across_many_restarts(void **state) {
    struct replica *replica = *state;
    for (uint32_t i = 0; i < 500; i++) {
        restart(replica);
        increment(replica, 0, (struct fixed){0, FIXED_PARTS - 1});
        assert_true(!find_fold(replica) || apply_fold(replica));
        prune();
        check_sums(&replica->copy);
        assert_in_range(replica->copy.object.context.vector_count, 1, COUNTER_FOLD_MIN);
    }
}

static void test_an_element_that_no_running_process_increments_is_left_alone(void **state) {
    struct replica *replica = *state;
    increment_across_restarts(replica, COUNTER_FOLD_MIN);
    increment(replica, 1, (struct fixed){1, 0});
    assert_false(find_fold(replica));
    increment(replica, 0, (struct fixed){1, 0});
    assert_true(find_fold(replica));
}

static void test_an_idle_element_with_very_many_counters_is_folded(void **state) {
    struct replica *replica = *state;
    increment_across_restarts(replica, COUNTER_FOLD_IDLE_MIN);
    assert_true(find_fold(replica) && apply_fold(replica));
    assert_int_equal(replica->copy.object.value_count, 1);
    check_sums(&replica->copy);
}

static void test_a_counter_belongs_to_the_actor_that_wrote_it(void **state) {
    struct replica *replica = *state;
    struct dot *vector = ARENA_ARRAY(&cluster.arena, struct dot, ELEMENT_OWN_ACTORS_MAX - 2);
    for (uint64_t i = 0; i < ELEMENT_OWN_ACTORS_MAX - 2; i++) {
        vector[i] = (struct dot){i + 1, 1};
    }
    replica->copy.object.context = (struct context){.vector = vector, .vector_count = ELEMENT_OWN_ACTORS_MAX - 2};
    increment(replica, 0, (struct fixed){1, 1});
    increment(replica, 1, (struct fixed){1, 1}); /* takes pooled actors */
    assert_int_equal(replica->copy.object.value_count, 4);
    for (uint32_t i = 0; i < replica->copy.object.value_count; i++) {
        assert_true(counter_belongs_to(&replica->copy.object.values[i], replica->last.actor));
        assert_false(counter_belongs_to(&replica->copy.object.values[i], replica->last.actor + 1));
    }
}

static void test_a_backup_adds_nothing_to_its_folded_counters(void **state) {
    struct replica *replica = *state;
    increment(&cluster.replicas[1], 0, (struct fixed){100, 0}); /* is in the backup, but is not folded */
    converge();
    for (uint32_t i = 0; i < COUNTER_FOLD_MIN; i++) {
        increment(replica, 0, (struct fixed){1, FIXED_PARTS / 3});
        restart(replica);
    }
    increment(replica, 1, (struct fixed){5, 0});
    const struct object backup = replica->copy.object;
    increment(replica, 0, (struct fixed){1, 0});
    assert_true(find_fold(replica) && apply_fold(replica));
    prune();
    struct copy restored = {.object = counter_fold_filter_backup(&replica->copy.object, &backup, &cluster.arena)};
    merge(&replica->copy, &restored);
    check_sums(&replica->copy);
}

static void test_a_fold_is_refused_if_a_later_increment_turns_up(void **state) {
    struct replica *replica = *state;
    struct replica *other = &cluster.replicas[1];
    increment(other, 0, (struct fixed){1, 0});
    converge();
    increment(other, 0, (struct fixed){1, 0});
    restart(other);
    increment_across_restarts(replica, COUNTER_FOLD_MIN);
    increment(replica, 0, (struct fixed){1, 0});
    assert_true(find_fold(replica));
    merge(&replica->copy, &other->copy);
    assert_false(apply_fold(replica));
}

static void expire_in(struct replica *replica, uint64_t ms) {
    struct expiry expiry = {{cluster.now.ms + ms}, next_stamp(replica).time};
    replica->copy.object = object_expire(&replica->copy.object, expiry, cluster.now, &cluster.arena);
}

static void test_a_fold_keeps_the_ttl(void **state) {
    struct replica *replica = *state;
    increment_across_restarts(replica, COUNTER_FOLD_MIN);
    increment(replica, 0, (struct fixed){1, 0});
    assert_true(find_fold(replica));
    uint64_t at_ms = cluster.now.ms + 5000;
    expire_in(replica, 5000);
    assert_true(apply_fold(replica));
    assert_int_equal(object_life(&replica->copy.object).expires_at_ms, at_ms);
}

static void test_expired_counters_are_not_folded_with_live_ones(void **state) {
    struct replica *replica = *state;
    increment_across_restarts(replica, 1);
    expire_in(replica, 10);
    cluster.now.ms += 20;
    increment_across_restarts(replica, COUNTER_FOLD_MIN);
    increment(replica, 0, (struct fixed){1, 0});
    assert_true(find_fold(replica));
    assert_false(apply_fold(replica));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_histories_show_the_exact_sums),
        cmocka_unit_test(test_random_histories_with_reused_actors_show_the_exact_sums),
        cmocka_unit_test_setup_teardown(test_size_stays_bounded_across_many_restarts, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_element_that_no_running_process_increments_is_left_alone, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_an_idle_element_with_very_many_counters_is_folded, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_counter_belongs_to_the_actor_that_wrote_it, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_backup_adds_nothing_to_its_folded_counters, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_fold_is_refused_if_a_later_increment_turns_up, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_fold_keeps_the_ttl, setup, teardown),
        cmocka_unit_test_setup_teardown(test_expired_counters_are_not_folded_with_live_ones, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
