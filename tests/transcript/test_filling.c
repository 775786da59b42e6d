/* How an owner that has little of a partition gets it from another, parcel by parcel, and how it serves one
 * (repair/filling.h). */
#include "core_harness.h"
#include "repair/exchange.h"
#include "repair/filling.h"
#include "replica/label.h"
#include "shared/shard_state.h"

enum { NEXT_PLACE = 500 };

static struct rig *rig_at_rest(void) {
    struct rig *rig = rig_new((struct rig_options){.exchange_period_ms = 3600000});
    pass_ms(rig, 4000); /* all trees are known, and this store would have been judged */
    rig_forget(rig);
    return rig;
}

/* The peer has data in the partition, and this node has none. */
static void root_from(struct rig *rig, char peer, struct partition partition) {
    struct buffer frames = {0};
    const size_t begun = message_begin_roots(&frames, &(struct message_roots){.ring = ring_digest(rig->ring)});
    message_add_root(&frames, &(struct exchange_root){.partition = partition, .root = {7, 7}});
    frame_end(&frames, begun);
    peer_sends(rig, peer, 0, false, &frames);
    buffer_release(&frames);
}

/* Without an object, it is an empty batch of tree nodes. */
static void parcel_from(struct rig *rig, char peer, const char *key, const char *object, uint64_t pull, bool is_end) {
    struct compressor compressor = {0};
    struct buffer list = {0};
    struct buffer frames = {0};
    if (object != NULL) {
        parcel_add(&list,
                   &(struct parcel_object){rig_key_name(rig, key), notation_object_bytes(&rig->notation, object)});
    }
    struct message_parcel parcel = {
        .partition = object != NULL ? rig_partition(rig, key) : storage_nodes_of(rig_partition(rig, key)),
        .pull = pull,
        .placement_mark = ring_placement_mark(rig->ring, rig_partition(rig, key)),
        .fence = LABEL_FIRST,
        .is_end = is_end,
        .place_next = is_end ? UINT64_MAX : NEXT_PLACE,
        .list = buffer_view(&list),
    };
    assert_true(message_encode_parcel(&frames, &parcel, &compressor));
    peer_sends(rig, peer, 0, false, &frames);
    buffer_release(&frames);
    buffer_release(&list);
    compressor_release(&compressor);
    pass_ms(rig, 1);
}

static void fill_from(struct rig *rig, char peer, const char *key) {
    struct buffer frames = {0};
    message_encode_fill(&frames, &(struct message_fill){.partition = rig_partition(rig, key), .pull = 5});
    peer_sends(rig, peer, 0, false, &frames);
    buffer_release(&frames);
}

static void who_lacks_much_asks_on_for_parcel_after_parcel(void **state) {
    (void)state;
    struct rig *rig = rig_at_rest();
    root_from(rig, 'B', rig_partition(rig, "k"));
    says_nothing(rig); /* no keys are compared */
    assert_true(filling_is_wanted(rig->shard, rig_partition(rig, "k")));
    root_from(rig, 'C', rig_partition(rig, "k"));
    says_nothing(rig); /* nor with another one, while it is filled */
    pass_ms(rig, 100);
    says(rig, "B: fill nodes, from 0 on");
    parcel_from(rig, 'B', "k", NULL, rig->last_pull, true);
    says(rig, "B: fill, from 0 on");
    parcel_from(rig, 'B', "k", "b1=v", rig->last_pull + 1, false);
    parcel_from(rig, 'C', "k", "b1=v", rig->last_pull, false);
    says_nothing(rig); /* another pull's, and another peer's */
    parcel_from(rig, 'B', "k", "b1=v", rig->last_pull, false);
    says(rig, "disk: write k b1=v", "B: fill, from 500 on");
    disk_done(rig);
    parcel_from(rig, 'B', "k", "b1=v", rig->last_pull, true);
    assert_false(filling_is_wanted(rig->shard, rig_partition(rig, "k")));
    rig_free(rig);
}

static void several_partitions_are_filled_at_the_same_time(void **state) {
    (void)state;
    struct rig *rig = rig_at_rest();
    for (uint16_t index = 0; index < FILLING_PULLS + 1; index++) {
        root_from(rig, 'B', (struct partition){index});
    }
    pass_ms(rig, 100);
    uint32_t coming = 0;
    for (uint16_t index = 0; index < FILLING_PULLS + 1; index++) {
        coming += rig->shard->filling->partitions[index].state == FILLING_COMING ? 1 : 0;
        assert_true(filling_is_wanted(rig->shard, (struct partition){index})); /* and compared with nobody's */
    }
    assert_int_equal(coming, FILLING_PULLS);
    rig_free(rig);
}

static void a_parcel_that_does_not_come_leaves_the_rest_to_exchange(void **state) {
    (void)state;
    struct rig *rig = rig_at_rest();
    root_from(rig, 'B', rig_partition(rig, "k"));
    pass_ms(rig, FILLING_ATTEMPTS_MAX * FILLING_PATIENCE_MS - 100);
    assert_true(filling_is_wanted(rig->shard, rig_partition(rig, "k")));
    pass_ms(rig, 300);
    assert_false(filling_is_wanted(rig->shard, rig_partition(rig, "k")));
    assert_true(filling_is_idle(rig->shard->filling));
    rig_free(rig);
}

static void an_owner_serves_what_it_has_but_not_just_after_its_start(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    peer_puts(rig, 'B', "k", "b1=v", PUT_REPAIR);
    disk_done(rig);
    rig_forget(rig);
    fill_from(rig, 'B', "k");
    pass_ms(rig, FILLING_JUDGED_MS - 100);
    says_nothing(rig); /* whoever remembers this store has that long to say that it was rolled back */
    pass_ms(rig, 200);
    says(rig, "B bulk: parcel of 1, the last");
    fill_from(rig, 'B', "k");
    pass_ms(rig, 100);
    says(rig, "B bulk: parcel of 1, the last");
    rig_free(rig);
}

static void a_source_pauses_between_batches_while_its_clients_are_slow(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    peer_puts(rig, 'B', "k", "b1=v", PUT_REPAIR);
    disk_done(rig);
    pass_ms(rig, FILLING_JUDGED_MS + 100);
    rig_forget(rig);
    rig->shard->load.is_idle = false;
    rig->shard->load.share = 1;
    rig->shard->filling->batch_ns = NS_PER_MS; /* a step takes no virtual time */
    fill_from(rig, 'B', "k");
    fill_from(rig, 'C', "k");
    pass_ms(rig, 200);
    says(rig, "B bulk: parcel of 1, the last");
    says_nothing(rig);
    pass_ms(rig, 100);
    says(rig, "C bulk: parcel of 1, the last");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_lacks_much_asks_on_for_parcel_after_parcel),
        cmocka_unit_test(several_partitions_are_filled_at_the_same_time),
        cmocka_unit_test(a_parcel_that_does_not_come_leaves_the_rest_to_exchange),
        cmocka_unit_test(an_owner_serves_what_it_has_but_not_just_after_its_start),
        cmocka_unit_test(a_source_pauses_between_batches_while_its_clients_are_slow),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
