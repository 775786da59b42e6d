/* Places as numbers and as text, and how far they are apart. The numbers are those that Redis 7.0 gave. */
#include "base/values/geohash.h"

#include "base/rng.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static const struct place palermo = {13.361389, 38.115556};
static const struct place catania = {15.087269, 37.502669};

static void test_numbers_are_those_of_redis(void **state) {
    (void)state;
    char text[GEOHASH_TEXT_BYTES];
    assert_true(geohash_of(palermo) == UINT64_C(3479099956230698));
    assert_true(geohash_of(catania) == UINT64_C(3479447370796909));
    assert_true(geohash_of((struct place){-180, -85.05112878}) == 0);
    assert_true(geohash_of((struct place){179.9999999, 85.0511287}) == (UINT64_C(1) << 52) - 1);
    geohash_text(geohash_of(palermo), text);
    assert_memory_equal(text, "sqc8b49rny0", sizeof(text));
}

/* A place comes back as the middle of its cell, and that has the same number. */
static void test_places_come_back(void **state) {
    (void)state;
    struct rng rng;
    rng_init(&rng, 7);
    for (int i = 0; i < 10000; i++) {
        struct place place = {(double)rng_below(&rng, 359999) / 1000 - 180,
                              (double)rng_below(&rng, 170000) / 1000 - 85};
        uint64_t number = geohash_of(place);
        struct place back = geohash_place(number);
        assert_true(number < UINT64_C(1) << 52 && geohash_of(back) == number);
        assert_true(fabs(back.longitude - place.longitude) < 3e-6 && fabs(back.latitude - place.latitude) < 2e-6);
        assert_true(place_distance_m(place, back) < 0.6);
    }
}

static void test_what_is_a_place(void **state) {
    (void)state;
    assert_true(place_is_valid((struct place){180, 85.05112878}));
    assert_true(place_is_valid((struct place){-180, -85.05112878}));
    assert_false(place_is_valid((struct place){180.001, 0}));
    assert_false(place_is_valid((struct place){0, -85.052}));
    assert_false(place_is_valid((struct place){(double)NAN, 0}));
    /* The utmost place has a number of its own, and comes back too. */
    assert_true(geohash_place(geohash_of((struct place){180, 0})).longitude == 180);
}

static void test_distances(void **state) {
    (void)state;
    assert_true(fabs(place_distance_m(palermo, catania) - 166274.2) < 0.2);
    assert_true(place_distance_m(palermo, palermo) == 0);
    assert_true(fabs(place_distance_m((struct place){179.5, 0}, (struct place){-179.5, 0}) - 111226.3) < 0.1);
    assert_true(fabs(place_distance_m((struct place){5, 10}, (struct place){5, 11}) - 111226.3) < 0.1);
}

static void test_boxes(void **state) {
    (void)state;
    const struct place middle = {0, 60};
    /* A degree of longitude is half as long there. */
    assert_true(place_is_in_box((struct place){0.99, 60}, middle, 111300, 1000));
    assert_false(place_is_in_box((struct place){1.01, 60}, middle, 111300, 1000));
    assert_true(place_is_in_box((struct place){0, 60.49}, middle, 1000, 111300));
    assert_false(place_is_in_box((struct place){0, 60.51}, middle, 1000, 111300));
}

/* A number from -1 to 1. A quarter of the draws are at or very near an end. */
static double draw(struct rng *rng) {
    double number = (double)rng_below(rng, 1 << 30) / (1 << 29) - 1;
    return rng_below(rng, 4) > 0 ? number : copysign(1 - ldexp(1, -(int)rng_below(rng, 64)), number);
}

static bool is_covered(uint64_t geohash, struct place middle, double width_m, double height_m) {
    struct geohash_range ranges[GEOHASH_RANGES_MAX];
    size_t count = geohash_cover(middle, width_m, height_m, ranges);
    bool is_inside = false;
    for (size_t i = 0; i < count; i++) {
        assert_true(ranges[i].from < ranges[i].to && ranges[i].to <= 1ULL << 52);
        assert_true(i == 0 || ranges[i - 1].to < ranges[i].from);
        is_inside = is_inside || (ranges[i].from <= geohash && geohash < ranges[i].to);
    }
    return is_inside;
}

/* Each place is on the edge of its circle and at a corner of its box, where a cover that is too small would miss it. */
static void test_a_cover_holds_every_place_of_its_area(void **state) {
    struct rng rng;
    (void)state;
    rng_init(&rng, 1);
    for (int i = 0; i < 100 * 1000; i++) {
        struct place middle = {180 * draw(&rng), 85.05112878 * draw(&rng)};
        double degrees = ldexp(360, -(int)rng_below(&rng, 30));
        struct place near = {remainder(middle.longitude + degrees * draw(&rng), 360),
                             middle.latitude + degrees * draw(&rng)};
        if (!place_is_valid(near) || geohash_of(near) >= 1ULL << 52) {
            continue;
        }
        uint64_t geohash = geohash_of(near);
        struct place place = geohash_place(geohash);
        double radius_m = place_distance_m(middle, place);
        double width_m = 2 * place_distance_m(place, (struct place){middle.longitude, place.latitude});
        double height_m = 2 * place_distance_m(middle, (struct place){middle.longitude, place.latitude});
        assert_true(is_covered(geohash, middle, 2 * radius_m, 2 * radius_m));
        assert_true(is_covered(geohash, middle, width_m, height_m));
    }
    assert_true(is_covered(0, palermo, INFINITY, INFINITY));
    assert_false(is_covered(geohash_of(catania), palermo, 50 * 1000, 50 * 1000));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_numbers_are_those_of_redis),
        cmocka_unit_test(test_places_come_back),
        cmocka_unit_test(test_what_is_a_place),
        cmocka_unit_test(test_distances),
        cmocka_unit_test(test_boxes),
        cmocka_unit_test(test_a_cover_holds_every_place_of_its_area),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
