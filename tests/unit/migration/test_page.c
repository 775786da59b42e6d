#include "migration/page.h"

#include "base/rng.h"
#include "ring/database.h"
#include "ring/keyspace.h"
#include "ring/slot.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { PAGE_NAME_BYTES_MOST = PAGE_MARK_BYTES + 1 + PAGE_DIGITS_MOST / 2 };

static const uint64_t SEED = UINT64_C(0x6772616d6d650010);

/* A name with a NUL byte, and one that is empty, are keys like others. */
static const struct view roots[] = {
    {(const uint8_t *)"visits", 6},   {(const uint8_t *)"{cart}:7", 8},     {(const uint8_t *)"cart:{7}", 8},
    {(const uint8_t *)"cart:{}7", 8}, {(const uint8_t *)"}{", 2},           {(const uint8_t *)"a\0b", 3},
    {(const uint8_t *)"\0", 1},       {(const uint8_t *)"\xfc\x91\x3e", 3}, {(const uint8_t *)"", 0},
};

enum { ROOTS = sizeof(roots) / sizeof(roots[0]) };

static bool place_equal(struct page_place a, struct page_place b) {
    return a.hash == b.hash && a.digits == b.digits;
}

/* Of each root in each database a page of each depth. */
static void for_each_page(void (*check)(struct view root, struct page_place place, struct view page, void *context),
                          void *context) {
    struct arena arena = {0};
    struct rng rng;
    rng_init(&rng, SEED);
    printf("seed 0x%" PRIx64 "\n", SEED);
    for (int database = 0; database < DATABASE_COUNT; database++) {
        for (size_t i = 0; i < ROOTS; i++) {
            struct view root = database_stored((uint8_t)database, roots[i], &arena);
            for (uint32_t digits = 1; digits <= PAGE_DIGITS_MOST; digits++) {
                struct page_place place = page_place_at(rng_next(&rng), digits);
                check(root, place, page_name(root, place, &arena), context);
            }
        }
    }
    arena_release(&arena);
}

static void check_way_back(struct view root, struct page_place place, struct view page, void *context) {
    (void)context;
    struct page_place found;
    assert_true(page_is(page));
    assert_true(page.size - root.size <= PAGE_NAME_BYTES_MOST);
    assert_true(view_equal(page_root(page, &found), root));
    assert_true(place_equal(found, place));
    assert_true(view_equal(page_owner(page), root));
}

static void a_name_leads_back_to_its_root_and_place(void **state) {
    (void)state;
    for_each_page(check_way_back, NULL);
}

static void a_root_is_at_its_own_place(void **state) {
    (void)state;
    struct arena arena = {0};
    for (size_t i = 0; i < ROOTS; i++) {
        struct page_place place = {1, 1};
        assert_true(view_equal(page_name(roots[i], page_place_at(UINT64_MAX, 0), &arena), roots[i]));
        assert_false(page_is(roots[i]));
        assert_true(view_equal(page_root(roots[i], &place), roots[i]));
        assert_true(place_equal(place, (struct page_place){0, 0}));
        assert_true(view_equal(page_owner(roots[i]), roots[i]));
    }
    assert_false(page_is(page_presence()));
    arena_release(&arena);
}

/* ---- places ---- */

static void a_place_contains_the_hashes_from_its_own_to_its_end(void **state) {
    (void)state;
    struct rng rng;
    rng_init(&rng, SEED);
    for (int round = 0; round < 10000; round++) {
        uint64_t hash = rng_next(&rng);
        uint32_t digits = (uint32_t)rng_between(&rng, 1, PAGE_DIGITS_MOST);
        struct page_place place = page_place_at(hash, digits);
        uint64_t end = page_place_end(place);
        assert_true(page_place_contains(place, hash));
        assert_true(page_place_contains(place, place.hash) && page_place_contains(place, end - 1));
        assert_false(page_place_contains(place, place.hash - 1));
        assert_false(page_place_contains(place, end));
        assert_true(place.hash <= hash && hash <= end - 1);
        assert_true(page_place_contains(page_place_at(hash, 0), rng_next(&rng)));
    }
}

static void each_hash_of_a_place_is_in_one_of_those_below(void **state) {
    (void)state;
    struct rng rng;
    rng_init(&rng, SEED);
    for (int round = 0; round < 10000; round++) {
        uint64_t hash = rng_next(&rng);
        uint32_t digits = (uint32_t)rng_below(&rng, PAGE_DIGITS_MOST);
        struct page_place place = page_place_at(hash, digits);
        uint64_t next = place.hash;
        uint32_t found = 0;
        for (uint64_t digit = 0; digit < PAGE_CHILDREN; digit++) {
            struct page_place below = page_place_below(place, digit);
            assert_int_equal(below.digits, digits + 1);
            assert_true(below.hash == next);
            found += page_place_contains(below, hash) ? 1 : 0;
            assert_true(page_place_contains(below, hash) == place_equal(below, page_place_at(hash, digits + 1)));
            next = page_place_end(below);
        }
        assert_int_equal(found, 1);
        assert_true(next == page_place_end(place));
    }
}

static void behind_the_last_place_there_is_none(void **state) {
    (void)state;
    for (uint32_t digits = 0; digits <= PAGE_DIGITS_MOST; digits++) {
        assert_true(page_place_end(page_place_at(UINT64_MAX, digits)) == 0);
    }
    uint64_t hash = 0;
    uint32_t count = 0;
    do {
        hash = page_place_end(page_place_at(hash, 2));
        count++;
    } while (hash != 0 && count <= 256);
    assert_int_equal(count, 256);
}

/* ---- what others make up ---- */

static void assert_no_page(struct view key) {
    struct page_place place = {1, 1};
    assert_true(view_equal(page_root(key, &place), key));
    assert_true(place_equal(place, (struct page_place){0, 0}));
    assert_true(view_equal(page_owner(key), key));
    (void)slot_of_key(key);
}

static void half_a_name_is_no_page(void **state) {
    (void)state;
    struct arena arena = {0};
    for (uint32_t digits = 1; digits <= PAGE_DIGITS_MOST; digits++) {
        struct view page = page_name((struct view){0}, page_place_at(UINT64_C(0x123456789abcdef0), digits), &arena);
        for (size_t size = 0; size < page.size; size++) {
            uint8_t *part = malloc(size + 1); /* by itself: whoever reads beyond it is found out */
            assert_non_null(part);
            memcpy(part + 1, page.data, size);
            assert_no_page(view_of(part + 1, size));
            free(part);
        }
    }
    arena_release(&arena);
}

static void bytes_behind_the_mark_are_a_page_only_if_they_are_its_name(void **state) {
    (void)state;
    struct rng rng;
    struct arena arena = {0};
    uint8_t key[PAGE_NAME_BYTES_MOST + 8];
    uint64_t pages = 0;
    rng_init(&rng, SEED);
    for (int round = 0; round < 100000; round++) {
        size_t size = (size_t)rng_between(&rng, PAGE_MARK_BYTES, sizeof(key));
        rng_fill(&rng, key, sizeof(key));
        memcpy(key, page_presence().data, PAGE_MARK_BYTES);
        uint8_t digits = (uint8_t)rng_below(&rng, rng_chance(&rng, 500000) ? 20 : 256);
        key[PAGE_MARK_BYTES] = digits;
        if (digits % 2 == 1 && digits < PAGE_DIGITS_MOST) {
            key[PAGE_MARK_BYTES + 1 + digits / 2] &= 0xf0; /* the half of a byte that tells no digit */
        }
        struct page_place place;
        struct view root = page_root(view_of(key, size), &place);
        if (place.digits == 0) {
            assert_no_page(view_of(key, size));
        } else {
            assert_true(view_equal(page_name(root, place, &arena), view_of(key, size)));
            pages++;
        }
    }
    assert_true(pages > 1000);
    arena_release(&arena);
}

static void the_items_of_a_run_share_their_first_five_digits(void **state) {
    (void)state;
    uint8_t name[8 + PAGE_MARK_BYTES + 8] = {0};
    memcpy(name + 8, page_presence().data, PAGE_MARK_BYTES);
    uint64_t first = page_hash(view_of(name, sizeof(name)));
    name[7]++;
    uint64_t second = page_hash(view_of(name, sizeof(name)));
    name[sizeof(name) - 1]++;
    uint64_t of_another_run = page_hash(view_of(name, sizeof(name)));
    assert_true(first != second && page_place_contains(page_place_at(first, 5), second));
    assert_false(page_place_contains(page_place_at(first, 5), of_another_run));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_items_of_a_run_share_their_first_five_digits),
        cmocka_unit_test(a_name_leads_back_to_its_root_and_place),
        cmocka_unit_test(a_root_is_at_its_own_place),
        cmocka_unit_test(a_place_contains_the_hashes_from_its_own_to_its_end),
        cmocka_unit_test(each_hash_of_a_place_is_in_one_of_those_below),
        cmocka_unit_test(behind_the_last_place_there_is_none),
        cmocka_unit_test(half_a_name_is_no_page),
        cmocka_unit_test(bytes_behind_the_mark_are_a_page_only_if_they_are_its_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
