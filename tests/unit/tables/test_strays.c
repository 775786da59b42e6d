#include "tables/recovery/strays.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { LOSS_MS = 1000, SECONDS_PER_DAY = 24 * 60 * 60 };

static struct instant at_second(uint64_t second) {
    return instant_after_ms((struct instant){0}, second * 1000);
}

static void failed_searches_get_rare_but_never_stop(void **state) {
    (void)state;
    struct stray_progress progress = {0};
    uint32_t searches = 0;
    for (uint64_t second = 0; second < SECONDS_PER_DAY; second++) {
        if (!strays_are_paused(&progress, LOSS_MS, at_second(second))) {
            strays_note_failure(&progress, LOSS_MS, at_second(second));
            searches++;
        }
    }
    assert_in_range(searches, 24, 36);
}

static void a_new_loss_ends_the_pause(void **state) {
    (void)state;
    struct stray_progress progress = {0};
    for (int failures = 0; failures < 20; failures++) {
        strays_note_failure(&progress, LOSS_MS, at_second(0));
    }
    assert_true(strays_are_paused(&progress, LOSS_MS, at_second(60)));
    assert_false(strays_are_paused(&progress, LOSS_MS + 1, at_second(60)));
    strays_note_failure(&progress, LOSS_MS + 1, at_second(60));
    assert_false(strays_are_paused(&progress, LOSS_MS + 1, at_second(70)));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(failed_searches_get_rare_but_never_stop),
        cmocka_unit_test(a_new_loss_ends_the_pause),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
