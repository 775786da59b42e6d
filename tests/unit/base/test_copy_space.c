/* The estimates and the pace of copies. */
#include "base/load/copy_space.h"

#include "base/load/disk_space.h"
#include "base/rng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define MIB (UINT64_C(1) << 20)

static uint64_t disk_bytes(size_t random_percent, uint64_t bytes) {
    struct copy_sample sample = {0};
    uint8_t row[1000] = {0};
    struct rng rng;
    rng_init(&rng, 1);
    for (int i = 0; i < 1000; i++) {
        rng_fill(&rng, row, sizeof(row) * random_percent / 100);
        copy_sample_add(&sample, view_of(row, sizeof(row)));
    }
    copy_sample_finish(&sample);
    return copy_sample_disk_bytes(&sample, bytes);
}

static void only_large_copies_count_on_compression(void **state) {
    (void)state;
    assert_int_equal(disk_bytes(100, 6000 * MIB), 7000 * MIB);
    assert_in_range(disk_bytes(30, 10000 * MIB), 4000 * MIB, 5500 * MIB);
    assert_in_range(disk_bytes(0, 10000 * MIB), 1000 * MIB, 1500 * MIB);
    assert_int_equal(disk_bytes(0, 60 * MIB), 70 * MIB);
}

/* Two nodes could each copy 1 GB/s, every byte takes room twice, and they learn of the room only every 400 ms. */
static void fast_copies_stop_before_clients_are_refused(void **state) {
    (void)state;
    for (uint64_t total = 200 * MIB; total < 5000 * MIB; total += total / 7) {
        struct disk_space disk = {.total_bytes = total, .free_bytes = total / 2, .data_bytes = total / 2};
        struct copy_pace paces[2] = {0};
        uint64_t room = 0;
        for (uint64_t step = 0; step == 0 || room > 0; step++) {
            const uint64_t now_ms = step / 16;
            room = step % 6400 == 0 ? disk_space_until(&disk, SPACE_LOW) : room;
            disk.free_bytes -= copy_pace_take(&paces[step % 2], now_ms, room, MIB / 8) ? MIB / 4 : 0;
        }
        assert_int_equal(disk_space_until(&disk, SPACE_LOW), 0);
        assert_true(disk_space_level(&disk) < SPACE_FULL);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_large_copies_count_on_compression),
        cmocka_unit_test(fast_copies_stop_before_clients_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
