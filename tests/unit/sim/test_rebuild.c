/* Which tables a lost majority in one of 16 partitions affects. */
#include "tables/recovery/rebuild.h"

#include "idle_run.h"
#include "members/gossip/data_loss.h"
#include "tables/layout.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { PARTITIONS = 16, PARTITION_SLOTS = SLOT_COUNT / PARTITIONS };

static void lose(struct shard *core, uint64_t partition) {
    struct table_losses affected = {0};
    (void)table_losses_add(&affected, (struct partition){(uint16_t)(partition % PARTITIONS)}, LOSS_UNSTAMPED);
    data_loss_majority_found_in(core, &affected);
}

static void a_table_is_rebuilt_only_for_the_partitions_that_it_needs(void **state) {
    struct run *run = *state = idle_run_new(&(struct idle_options){.is_unwatched = true});
    struct shard *core = run->cluster.nodes[0].shards[0].shard;
    struct arena arena = {0};
    const uint64_t catalogue = ring_partition_of_key(run->cluster.ring, catalogue_key(VIEW(""), &arena)).value;
    struct table_index indexes[] = {{.id = (catalogue + 1) * PARTITION_SLOTS},
                                    {.kind = INDEX_GLOBAL, .id = SLOT_COUNT + (catalogue + 2) * PARTITION_SLOTS}};
    const struct table spared = {.bucket_count = 2, .version = 1, .indexes = indexes, .index_count = 1};
    lose(core, catalogue + 2);
    assert_false(table_needs_rebuild(core, &spared));

    struct table table = spared;
    table.origin.stage = SNAPSHOT_COPYING;
    assert_true(table_needs_rebuild(core, &table));

    table = spared;
    table.index_count = 2;
    assert_true(table_needs_rebuild(core, &table));
    table_place_index(core, &table, &indexes[1], &arena);
    assert_false(table_needs_rebuild(core, &table));

    table.plan = (struct split){.id = PARTITION_SLOTS, .pivot = 1};
    assert_true(table_needs_rebuild(core, &table));
    assert_true(directory_add(&table, &indexes[1], table.plan, &arena));
    table.plan.id = 0;
    assert_true(table_needs_rebuild(core, &table));

    lose(core, catalogue);
    assert_true(table_needs_rebuild(core, &spared));
    arena_release(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_table_is_rebuilt_only_for_the_partitions_that_it_needs, idle_run_free),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
