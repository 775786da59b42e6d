/* What clients see of a collection with a deep tree when commands meet, when its TTL passes, and when it is emptied. */
#include "core_group.h"

#include <stdio.h>

enum { MEMBERS = 30 };

/* k is a set of the numbers below MEMBERS, with a TTL of one second. */
static struct group *group_with_a_set(void) {
    struct group *group = group_new((struct rig_options){0});
    for (int member = 0; member < MEMBERS; member++) {
        assert_string_equal(group_ask(group, 'A', "SADD k %d", member), ":1");
    }
    expect(group, 'A', "EXPIRE k 1", ":1");
    return group;
}

static void remove_all_but_zero(struct group *group) {
    for (int member = 1; member < MEMBERS; member++) {
        assert_string_equal(group_ask(group, 'B', "SREM k %d", member), ":1");
    }
}

static void expired_elements_stay_away_under_a_later_ttl(void **state) {
    (void)state;
    struct group *group = group_with_a_set();
    group_run(group, 1500);
    expect(group, 'B', "SMEMBERS k", "[]");
    expect(group, 'A', "SADD k new", ":1");
    expect(group, 'A', "TTL k", ":-1");
    expect(group, 'A', "EXPIRE k 1000", ":1");
    expect(group, 'C', "SMEMBERS k", "[new]");
    group_free(group);
}

/* A session whose TTL is renewed with every request outlives the TTL that held when an element was written. */
static void a_renewed_ttl_keeps_all_elements(void **state) {
    (void)state;
    const char *endings[] = {"EXPIRE k 2", "PERSIST k"};
    for (size_t i = 0; i < 2; i++) {
        struct group *group = group_with_a_set();
        expect(group, 'A', "SADD k later", ":1");
        for (int turn = 0; turn < 4; turn++) {
            group_run(group, 500);
            expect(group, 'A', "EXPIRE k 1", ":1");
        }
        expect(group, 'A', endings[i], ":1");
        group_run(group, 1500);
        expect(group, 'B', "SCARD k", ":31");
        group_run(group, 1000);
        expect(group, 'B', "SISMEMBER k later", i == 0 ? ":0" : ":1");
        group_free(group);
    }
}

static void a_replica_that_missed_a_renewal_does_not_expire_the_key(void **state) {
    (void)state;
    struct group *group = group_with_a_set();
    group->held_for = 'C';
    expect(group, 'A', "EXPIRE k 1000", ":1");
    group_lose(group, 'C');
    group->held_for = 0;
    group_run(group, 1500);
    expect(group, 'C', "SCARD k", ":30");
    group_free(group);
}

static void removing_the_last_element_removes_the_key_and_its_ttl(void **state) {
    (void)state;
    struct group *group = group_with_a_set();
    remove_all_but_zero(group);
    expect(group, 'C', "TTL k", ":1");
    expect(group, 'B', "SREM k 0", ":1");
    expect(group, 'C', "TTL k", ":-2");
    expect(group, 'C', "SADD k new", ":1");
    expect(group, 'B', "TTL k", ":-1");
    group_free(group);
}

static void a_transaction_keeps_the_ttl_unless_it_empties_the_collection(void **state) {
    (void)state;
    for (int empties = 0; empties < 2; empties++) {
        struct group *group = group_with_a_set();
        if (empties == 1) {
            remove_all_but_zero(group);
        }
        expect(group, 'B', "MULTI", "OK");
        expect(group, 'B', "SREM k 0", "QUEUED");
        expect(group, 'B', "SADD k new", "QUEUED");
        expect(group, 'B', "EXEC", "[:1, :1]");
        expect(group, 'C', "TTL k", empties == 1 ? ":-1" : ":1");
        group_free(group);
    }
}

static void a_string_in_place_of_a_collection_sees_the_key_and_its_ttl(void **state) {
    (void)state;
    struct group *group = group_with_a_set();
    expect(group, 'B', "EXPIRE k -1 NX", ":0");
    expect(group, 'B', "SET k x NX", "(nil)");
    expect(group, 'B', "SET k x XX KEEPTTL", "OK");
    expect(group, 'C', "PERSIST k", ":1");
    expect(group, 'C', "GETDEL k", "x");
    expect(group, 'A', "SCARD k", ":0");
    group_free(group);
}

static void only_one_of_two_deletions_finds_the_key(void **state) {
    (void)state;
    struct group *group = group_with_a_set();
    rig_forget(group_rig(group, 'A'));
    client(group_rig(group, 'A'), "DEL k");
    client_of(group_rig(group, 'B'), 1, "UNLINK k");
    client_of(group_rig(group, 'B'), 2, "SADD k new");
    assert_string_equal(group_reply(group, 'A', 0), ":1");
    assert_string_equal(group_reply(group, 'B', 1), ":0");
    assert_string_equal(group_reply(group, 'B', 2), ":1");
    group_run(group, 1500); /* the deleted tree is freed, and its TTL passes */
    expect(group, 'C', "SMEMBERS k", "[new]");
    group_free(group);
}

/* The inner nodes are damaged too, so the replica has to search for the leaves of the deleted tree. */
static void damaged_tree_nodes_are_freed_without_a_scrub(void **state) {
    (void)state;
    struct group *group = group_with_a_set();
    struct disk *disk = &group_rig(group, 'C')->disk;
    for (int member = 0; member < 4 * MEMBERS; member++) {
        assert_string_equal(group_ask(group, 'A', "SADD k %080d", member), ":1");
    }
    group_run(group, 500); /* the sweep that follows a start ends */
    for (struct disk_record *record = disk->records; record < disk->records + disk->record_count; record++) {
        record->is_damaged = storage_holds_nodes(record->partition) && buffer_size(&record->bytes) > 0;
    }
    expect(group, 'A', "DEL k", ":1");
    group_run(group, 300);
    for (size_t i = 0; i < disk->record_count; i++) {
        assert_false(disk->records[i].is_damaged);
    }
    group_free(group);
}

static void deleted_tree_nodes_are_freed_at_every_replica(void **state) {
    (void)state;
    struct group *group = group_with_a_set();
    expect(group, 'A', "DEL k", ":1");
    group_run(group, 500);
    for (uint32_t member = 0; member < group->count; member++) {
        const struct disk *disk = &group->rigs[member]->disk;
        size_t written = 0;
        for (size_t i = 0; i < disk->record_count; i++) {
            if (storage_holds_nodes(disk->records[i].partition)) {
                assert_int_equal(buffer_size(&disk->records[i].bytes), 0);
                written++;
            }
        }
        assert_true(written > 3);
    }
    group_free(group);
}

/* Redis returns a small hash in one batch, but a few long values may not fit into one reply. */
static void a_scan_takes_several_batches_if_the_elements_are_long(void **state) {
    (void)state;
    struct group *group = group_new((struct rig_options){0});
    expect(group, 'A', "HSET k a 1 b 2 c 3", ":3");
    assert_non_null(strstr(group_ask(group, 'B', "HSCAN k 0 COUNT 1"), "[0, ["));
    expect(group, 'A', "HSET k a x*50000 b x*50000 c x*50000", ":0");
    assert_null(strstr(group_ask(group, 'B', "HSCAN k 0 COUNT 1"), "[0, ["));
    group_free(group);
}

static void blocked_clients_get_one_item_each(void **state) {
    (void)state;
    struct group *group = group_new((struct rig_options){0});
    client_of(group_rig(group, 'B'), 1, "BLPOP k 0");
    group_run(group, 10);
    client_of(group_rig(group, 'C'), 1, "BLPOP k 0");
    group_run(group, 10);
    expect(group, 'A', "RPUSH k a*80 b*80 c*80", ":3");
    assert_non_null(strstr(group_reply(group, 'B', 1), ", a*80]"));
    assert_non_null(strstr(group_reply(group, 'C', 1), ", b*80]"));
    expect(group, 'A', "LRANGE k 0 -1", "[c*80]");
    group_free(group);
}

/* A restore would take such a key for a page of release 0.2.0 (migration/page.h). */
static void clients_cannot_use_the_names_of_pages(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    client(rig, "SET \xfc\x91\x3e\xd7\x08\xb5\x62\x01\x60k text");
    says(rig, "client: -ERR...");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(expired_elements_stay_away_under_a_later_ttl),
        cmocka_unit_test(a_renewed_ttl_keeps_all_elements),
        cmocka_unit_test(a_replica_that_missed_a_renewal_does_not_expire_the_key),
        cmocka_unit_test(removing_the_last_element_removes_the_key_and_its_ttl),
        cmocka_unit_test(a_transaction_keeps_the_ttl_unless_it_empties_the_collection),
        cmocka_unit_test(a_string_in_place_of_a_collection_sees_the_key_and_its_ttl),
        cmocka_unit_test(only_one_of_two_deletions_finds_the_key),
        cmocka_unit_test(damaged_tree_nodes_are_freed_without_a_scrub),
        cmocka_unit_test(deleted_tree_nodes_are_freed_at_every_replica),
        cmocka_unit_test(a_scan_takes_several_batches_if_the_elements_are_long),
        cmocka_unit_test(blocked_clients_get_one_item_each),
        cmocka_unit_test(clients_cannot_use_the_names_of_pages),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
