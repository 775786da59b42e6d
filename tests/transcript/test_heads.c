/* Large objects whose heads are in memory (replica/heads.h): what is done to them without their bytes. `disk_slow()`
 * means here that nobody may ask the disk: it would tell. */
#include "core_harness.h"
#include "replica/sync/trees.h"
#include "shared/shard_state.h"

static struct rig *rig_with_large(void) {
    struct rig *rig = rig_new((struct rig_options){0});
    peer_puts(rig, 'B', "k", "b1=x*5000", 0);
    disk_done(rig);
    rig_forget(rig);
    disk_slow(rig, "k");
    return rig;
}

static void a_set_replaces_a_large_value_unread(void **state) {
    (void)state;
    struct rig *rig = rig_with_large();
    client(rig, "SET k v");
    says(rig, "disk: write k a1=v over b1", "client: OK");
    rig_free(rig);
}

static void so_does_another_owners_put_that_has_seen_it(void **state) {
    (void)state;
    struct rig *rig = rig_with_large();
    peer_puts(rig, 'B', "k", "b2=y*6000", 0);
    says(rig, "disk: write k b2=y*6000");
    disk_done(rig);
    says(rig, "B: stored");
    rig_free(rig);
}

static void a_put_beside_it_needs_its_bytes(void **state) {
    (void)state;
    struct rig *rig = rig_with_large();
    peer_puts(rig, 'C', "k", "c1=y", 0);
    says(rig, "disk: read k");
    disk_found(rig, "k");
    says(rig, "disk: write k b1=x*5000 & c1=y");
    disk_done(rig);
    says(rig, "C: stored");
    rig_free(rig);
}

static void it_is_compared_unread(void **state) {
    (void)state;
    struct rig *rig = rig_with_large();
    peer_reads(rig, 'B', "k", "b1=x*5000");
    says(rig, "B: same");
    peer_reads(rig, 'B', "k", "b1=y*5000");
    says(rig, "B: outline b1=");
    rig_free(rig);
}

static void who_wants_its_bytes_reads_them(void **state) {
    (void)state;
    struct rig *rig = rig_with_large();
    rig->options.is_sloppy = true;
    client(rig, "GET k");
    says(rig, "disk: read k");
    client_of(rig, 1, "APPEND k z");
    says(rig, "disk: read k");
    rig_free(rig);
}

static void the_tree_is_that_of_what_lies_there(void **state) {
    (void)state;
    enum { SURELY_READ_MS = 2000 }; /* all partitions */
    struct rig *rig = rig_new((struct rig_options){0});
    struct trees *trees = rig->shard->trees;
    rig->disk.writes_at_once = true;
    pass_ms(rig, SURELY_READ_MS);
    peer_puts(rig, 'B', "k", "b1=x*5000", 0);
    peer_puts(rig, 'B', "k", "b2=y*6000", 0);
    client(rig, "SET k v");
    for (uint32_t index = 0; index < trees->owned; index++) {
        trees->scrub_due = (struct instant){0};
        pass_ms(rig, 100);
    }
    assert_int_equal(trees->scrubbed, trees->owned);
    assert_int_equal(trees->divergences, 0);
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_set_replaces_a_large_value_unread),
        cmocka_unit_test(so_does_another_owners_put_that_has_seen_it),
        cmocka_unit_test(a_put_beside_it_needs_its_bytes),
        cmocka_unit_test(it_is_compared_unread),
        cmocka_unit_test(who_wants_its_bytes_reads_them),
        cmocka_unit_test(the_tree_is_that_of_what_lies_there),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
