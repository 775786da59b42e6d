/* A generation against a plain list of what was put into it. */
#include "rocksdb/wal/generation.h"

#include "base/codec.h"
#include "base/rng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { KEYS = 500, STEPS = 3000, CAPACITY = 1024 * 1024, KEY_BYTES_MOST = 24 };

struct known {
    uint8_t key[KEY_BYTES_MOST];
    size_t key_bytes;
    enum leaf_family family;
    uint32_t value; /* 0: was never put */
    bool is_deleted;
};

struct model {
    struct rng rng;
    struct generation generation;
    struct known known[KEYS];
    uint32_t seen;
};

/* Some begin alike for longer than a prefix, some are prefixes of others, and some are of few bytes. */
static void name_keys(struct model *model) {
    for (uint32_t i = 0; i < KEYS; i++) {
        struct known *known = &model->known[i];
        known->family = (enum leaf_family)(i % LEAF_FAMILY_COUNT);
        known->key_bytes = i % 5 == 0 ? 3 : 12 + i % 12;
        memset(known->key, (int)(i % 3), sizeof(known->key));
        known->key[0] = (uint8_t)(i >> 8 | i % 4 << 6); /* keys, tree nodes, redo records and logs */
        known->key[1] = (uint8_t)i;
        known->key[known->key_bytes - 1] = (uint8_t)(i % 7);
    }
}

static struct view key_of(const struct known *known) {
    return view_of(known->key, known->key_bytes);
}

static void put(struct model *model, struct known *known, uint32_t value, bool is_delete) {
    struct leaf_batch batch = {0};
    struct generation *generation = &model->generation;
    if (is_delete) {
        leaf_batch_delete(&batch, known->family, key_of(known));
    } else {
        leaf_batch_put(&batch, known->family, key_of(known), view_of(&value, sizeof(value)));
    }
    struct view entries = buffer_view(&batch.entries);
    assert_true(generation_has_room(generation, entries.size, batch.count));
    memcpy(generation->image + generation->bytes, entries.data, entries.size);
    assert_true(generation_add(generation, generation->bytes, generation->bytes + entries.size));
    generation->bytes += entries.size;
    leaf_batch_release(&batch);
    known->value = value;
    known->is_deleted = is_delete;
}

static void has(const struct known *known, const struct leaf_entry *entry) {
    assert_int_equal(entry->is_delete, known->is_deleted);
    assert_true(known->is_deleted || view_equal(entry->value, view_of(&known->value, sizeof(known->value))));
}

static struct known *known_by(struct model *model, enum leaf_family family, struct view key) {
    for (uint32_t i = 0; i < KEYS; i++) {
        if (model->known[i].family == family && view_equal(key_of(&model->known[i]), key)) {
            return &model->known[i];
        }
    }
    fail_msg("a key that was never put");
    return NULL;
}

/* It changes nothing, whatever lies there. */
static void expect(struct model *model, const struct known *known) {
    uint64_t hash;
    memcpy(&hash, known->key + LEAF_PLACE_BYTES - sizeof(hash), sizeof(hash));
    generation_expect(&model->generation, known->family, be64toh(hash));
}

static void visit(void *self, const struct leaf_entry *entry) {
    struct model *model = self;
    has(known_by(model, entry->family, entry->key), entry);
    model->seen++;
}

static void finds_what_is_there(struct model *model) {
    for (uint32_t i = 0; i < KEYS; i++) {
        struct leaf_entry entry;
        const struct known *known = &model->known[i];
        expect(model, known);
        assert_int_equal(generation_find(&model->generation, known->family, key_of(known), &entry), known->value != 0);
        if (known->value != 0) {
            has(known, &entry);
        }
    }
}

static void finds_ranges(struct model *model, enum leaf_family family) {
    const struct known *from = &model->known[rng_below(&model->rng, KEYS)];
    const struct known *to = &model->known[rng_below(&model->rng, KEYS)];
    struct view last = rng_below(&model->rng, 4) == 0 ? view_of(NULL, 0) : key_of(to);
    uint32_t expected = 0;
    if (last.size > 0 && view_compare(key_of(from), last) > 0) {
        return;
    }
    for (uint32_t i = 0; i < KEYS; i++) {
        const struct known *known = &model->known[i];
        expected += known->value != 0 && known->family == family && view_compare(key_of(known), key_of(from)) >= 0 &&
                            (last.size == 0 || view_compare(key_of(known), last) < 0)
                        ? 1
                        : 0;
    }
    model->seen = 0;
    generation_each(&model->generation, family, key_of(from), last, visit, model);
    assert_int_equal(model->seen, expected);
}

static void sorts(struct model *model, enum leaf_family family) {
    static uint64_t offsets[KEYS];
    uint32_t expected = 0;
    for (uint32_t i = 0; i < KEYS; i++) {
        expected += model->known[i].value != 0 && model->known[i].family == family ? 1 : 0;
    }
    uint32_t count = generation_sort(&model->generation, family, &(struct pace){0}, offsets);
    assert_int_equal(count, expected);
    for (uint32_t i = 0; i < count; i++) {
        struct leaf_entry entry = generation_entry(&model->generation, offsets[i]);
        has(known_by(model, family, entry.key), &entry);
        assert_true(i == 0 || view_compare(generation_entry(&model->generation, offsets[i - 1]).key, entry.key) < 0);
    }
}

static void answers_as_a_list_would(void **state) {
    (void)state;
    static struct model model;
    const uint64_t seed = 5;
    print_message("seed %lu\n", (unsigned long)seed);
    rng_init(&model.rng, seed);
    name_keys(&model);
    generation_init(&model.generation, CAPACITY, KEYS);
    model.generation.bytes = 1; /* nothing begins at 0 */
    for (uint32_t step = 1; step <= STEPS; step++) {
        put(&model, &model.known[rng_below(&model.rng, KEYS)], step, rng_below(&model.rng, 4) == 0);
        if (step % 100 == 0) {
            enum leaf_family family = (enum leaf_family)(step / 100 % LEAF_FAMILY_COUNT);
            finds_what_is_there(&model);
            finds_ranges(&model, family);
            sorts(&model, family);
        }
    }
    generation_release(&model.generation);
}

static void says_when_it_is_full(void **state) {
    (void)state;
    struct generation generation;
    generation_init(&generation, 1000, 10);
    assert_true(generation_has_room(&generation, 1000, 10));
    assert_false(generation_has_room(&generation, 1001, 10));
    assert_false(generation_has_room(&generation, 10, generation.slot_count));
    generation_release(&generation);
}

static void refuses_what_is_no_entry(void **state) {
    (void)state;
    struct generation generation;
    generation_init(&generation, 100, 10);
    memset(generation.image, 0xff, 100);
    assert_false(generation_add(&generation, 1, 100));
    generation_release(&generation);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(answers_as_a_list_would),
        cmocka_unit_test(says_when_it_is_full),
        cmocka_unit_test(refuses_what_is_no_entry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
