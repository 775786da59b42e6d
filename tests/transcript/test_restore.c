/* GRAMME.RESTORE: an object of another cluster is merged with what is there, and durable at W
 * (apply/apply.c).
 */
#include "core_harness.h"
#include "sim/clients/old_elements.h"
#include "version/object_codec.h"
#include "wire/resp/resp_writer.h"

static void it_is_merged_and_answered_at_w(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    peer_operates(rig, 'B', true, "restore k x3=old & y1=other");
    says(rig, "disk: write k x3=old & y1=other", "B: put k x3=old & y1=other", "C: put k x3=old & y1=other");
    disk_done(rig);
    says_nothing(rig);
    answer(rig, 'C', "stored");
    says(rig, "B: result done");
    rig_free(rig);
}

static void twice_is_once(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    disk_holds(rig, "k", "x3=old");
    peer_operates(rig, 'B', true, "restore k x3=old");
    says(rig, "disk: write k x3=old", "B: put k x3=old", "C: put k x3=old");
    rig_free(rig);
}

static void what_was_written_over_it_stays(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    disk_holds(rig, "k", "z1=new over x3");
    peer_operates(rig, 'B', true, "restore k x3=old");
    says(rig, "disk: write k z1=new over x3", "B: put k z1=new over x3", "C: put k z1=new over x3");
    rig_free(rig);
}

static void what_is_none_is_refused_and_nothing_is_written(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    client(rig, "GRAMME.RESTORE k garbage");
    says(rig, "client: -ERR the payload is not a valid record from a Gramme backup");
    rig_free(rig);
}

/* `gramme restore` converts these itself. */
static void pages_and_counters_of_elements_are_refused(void **state) {
    (void)state;
    for (int is_split = 0; is_split < 2; is_split++) {
        struct rig *rig = rig_new_sloppy((struct rig_options){0});
        struct arena arena = {0};
        struct buffer bytes = {0};
        struct buffer command = {0};
        struct element_change change = {
            .name = VIEW("f"), .addend = {7, 0}, .verb = is_split ? ELEMENT_SET : ELEMENT_ADD};
        struct element_write write = {.kind = VALUE_FIELD, .changes = &change, .count = 1};
        const struct stamp stamp = {.dot = {9, 1}, .time = {1 << 20}, .mark = 1};
        struct object object = object_empty();
        struct object delta;
        object = elements_write(&object, &stamp, &write, (struct wall_time){1}, &arena, &delta);
        object.is_split = is_split != 0;
        object_encode(&bytes, &object);
        resp_write_array(&command, 3);
        resp_write_bulk(&command, VIEW("GRAMME.RESTORE"));
        resp_write_bulk(&command, rig_key_name(rig, "k"));
        resp_write_bulk(&command, buffer_view(&bytes));
        client_sends_bytes(rig, 0, buffer_view(&command));
        says(rig, "client: -ERR the payload is not a valid record from a Gramme backup");
        buffer_release(&command);
        buffer_release(&bytes);
        arena_release(&arena);
        rig_free(rig);
    }
}

static void without_w_nodes_nothing_is_written(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    peer_dies(rig, 'B');
    peer_dies(rig, 'C');
    client(rig, "GRAMME.RESTORE k garbage");
    says(rig, "client: -NOREPLICAS...");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_is_merged_and_answered_at_w),
        cmocka_unit_test(twice_is_once),
        cmocka_unit_test(what_was_written_over_it_stays),
        cmocka_unit_test(what_is_none_is_refused_and_nothing_is_written),
        cmocka_unit_test(pages_and_counters_of_elements_are_refused),
        cmocka_unit_test(without_w_nodes_nothing_is_written),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
