/* Budgets, policies, and eviction without tombstones (eviction/eviction.h, replica/cache/horizons.h). */
#include "eviction/eviction.h"
#include "core_group.h"
#include "replica/cache/horizons.h"
#include "replica/sync/informed.h"
#include "replica/replica.h"
#include "shared/shard_state.h"
#include "wire/repair/eviction_message.h"

enum { ROOMY = 1 << 20, TWO_KEYS = 2000 /* with values of 600 bytes */ };

static struct group *cache_new(enum eviction_policy policy, uint64_t max_bytes) {
    struct group *group = group_new((struct rig_options){.policy = policy, .max_bytes = max_bytes});
    for (uint32_t i = 0; i < group->count; i++) {
        rig_key(group->rigs[i], "l", "ABC");
        rig_key(group->rigs[i], "m", "ABC");
    }
    return group;
}

static bool has(struct group *group, char member, const char *key) {
    struct rig *rig = group_rig(group, member);
    struct copy copy;
    return replica_load(rig->shard, rig_partition(rig, key), rig_key_name(rig, key), &copy) == STORAGE_FOUND &&
           object_is_key(&copy.object);
}

/* A runs the command while the other member gets no messages. */
static void without(struct group *group, char member, const char *command, const char *reply) {
    group->held_for = member;
    expect(group, 'A', command, reply);
    group_lose(group, member);
    group->held_for = 0;
}

/* ---- stale replicas ---- */

static void an_older_value_does_not_return(void **state) {
    (void)state;
    for (const char *reader = "AC"; *reader != '\0'; reader++) {
        struct group *group = cache_new(EVICT_ALLKEYS_LRU, ROOMY);
        group_turns_sloppy(group);
        expect(group, 'A', "SET k old", "OK");
        without(group, 'C', "SET k new", "OK");
        group_evict_silently(group, "AB");
        group->held_for = 'B';
        expect(group, *reader, "EXISTS k", ":0");
        assert_false(has(group, *reader, "k"));
        group_free(group);
    }
}

static void a_new_collection_does_not_merge_with_an_evicted_one(void **state) {
    (void)state;
    struct group *group = cache_new(EVICT_ALLKEYS_LRU, ROOMY);
    group_turns_sloppy(group);
    expect(group, 'A', "SADD k a b c", ":3");
    group_evict_silently(group, "AB");
    without(group, 'C', "SADD k d", ":1");
    expect(group, 'C', "SCARD k", ":0");
    group_free(group);
}

static void a_delta_does_not_bring_back_a_part(void **state) {
    (void)state;
    struct group *group = cache_new(EVICT_ALLKEYS_LRU, ROOMY);
    expect(group, 'A', "SADD k a b c", ":3");
    group_evict_silently(group, "C");
    group->held_for = 'C';
    expect(group, 'A', "SADD k d", ":1");
    group->held_for = 0;
    group_run(group, 10);
    assert_false(has(group, 'C', "k"));
    group_free(group);
}

static void a_delete_that_finds_nothing_completes_the_eviction(void **state) {
    (void)state;
    struct group *group = cache_new(EVICT_ALLKEYS_LRU, ROOMY);
    group_turns_sloppy(group);
    expect(group, 'A', "SET k old", "OK");
    group_evict_silently(group, "A");
    without(group, 'C', "DEL k", ":0");
    group->held_for = 'A';
    expect(group, 'C', "EXISTS k", ":0");
    group_free(group);
}

static void a_set_survives_the_eviction_of_what_it_replaces(void **state) {
    (void)state;
    struct group *group = cache_new(EVICT_ALLKEYS_LRU, ROOMY);
    expect(group, 'A', "SET k old", "OK");
    group_evict_silently(group, "BC");
    expect(group, 'A', "SET k newer", "OK");
    expect(group, 'B', "STRLEN k", ":5");
    group_free(group);
}

static void a_set_is_not_written_again_once_its_coordinator_has_evicted_it(void **state) {
    (void)state;
    struct group *group = cache_new(EVICT_ALLKEYS_LRU, ROOMY);
    expect(group, 'A', "SET k old", "OK");
    group_evict_silently(group, "BC");
    rig_forget(group_rig(group, 'A'));
    client(group_rig(group, 'A'), "SET k new");
    group_evict_silently(group, "A");
    assert_string_equal(group_reply(group, 'A', 0), "OK");
    expect(group, 'B', "EXISTS k", ":0");
    group_free(group);
}

static void a_value_that_replaces_a_pinned_one_is_pinned(void **state) {
    (void)state;
    struct group *group = cache_new(EVICT_VOLATILE_LRU, ROOMY);
    without(group, 'C', "SET k old", "OK");
    expect(group, 'C', "SET k new EX 100", "OK");
    expect(group, 'C', "SET l new EX 100", "OK");
    assert_true(lifetime_is_pinned(disk_object(group_rig(group, 'C'), "k").lifetime));
    assert_false(lifetime_is_pinned(disk_object(group_rig(group, 'C'), "l").lifetime));
    group_free(group);
}

static void a_pinned_key_drops_the_value_of_an_evicted_copy(void **state) {
    (void)state;
    struct group *group = cache_new(EVICT_VOLATILE_LRU, ROOMY);
    expect(group, 'A', "SET k 100 EX 100", "OK");
    group_evict_silently(group, "AB");
    without(group, 'C', "INCR k", ":1");
    without(group, 'B', "INCR k", ":2");
    group_free(group);
}

static void a_refilled_replica_adopts_a_horizon_only_while_it_is_equal(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.policy = EVICT_ALLKEYS_LRU, .is_refilling = true});
    struct message_summary summary = {.ring = ring_digest(rig->ring)};
    struct buffer frame = {0};
    pass_ms(rig, 2000);
    message_encode_summary(&frame, MESSAGE_SUMMARY, &summary);
    peer_sends(rig, 'B', 0, false, &frame);
    summary = rig->last_summary;
    summary.your_losses = summary.losses;
    summary.your_turns = summary.turns;
    summary.horizons.greatest.value = 77;
    for (uint64_t expected = 0; expected <= 77; expected += 77) {
        summary.roots.low ^= 1;
        buffer_clear(&frame);
        message_encode_summary(&frame, MESSAGE_ALL_SAME, &summary);
        peer_sends(rig, 'B', 0, false, &frame);
        assert_int_equal(replica_horizon(rig->shard, rig_partition(rig, "k"), rig_key_name(rig, "k")).value, expected);
    }
    buffer_release(&frame);
    rig_forget(rig);
    rig_free(rig);
}

/* ---- budgets ---- */

/* k is the oldest key and expires last, but it is read, and C takes no part in those reads. */
static void each_replica_chooses_the_victim_of_the_policy(void **state) {
    (void)state;
    const enum eviction_policy policies[] = {EVICT_ALLKEYS_LRU, EVICT_ALLKEYS_LFU, EVICT_VOLATILE_LRU,
                                             EVICT_VOLATILE_LFU, EVICT_VOLATILE_TTL};
    for (size_t i = 0; i < sizeof(policies) / sizeof(policies[0]); i++) {
        struct group *group = cache_new(policies[i], TWO_KEYS);
        expect(group, 'A', "SET k x*600 EX 300", "OK");
        group_run(group, 20);
        expect(group, 'A', "SET l x*600 EX 200", "OK");
        group_run(group, 20);
        expect(group, 'A', "STRLEN k", ":600");
        expect(group, 'A', "SET m x*600 EX 100", "OK");
        group_run(group, 5);
        for (char member = 'A'; member != 'D'; member++) {
            assert_true(has(group, member, "k"));
            assert_int_equal(has(group, member, "l"), policies[i] == EVICT_VOLATILE_TTL);
            assert_int_equal(has(group, member, "m"), policies[i] != EVICT_VOLATILE_TTL);
        }
        group_free(group);
    }
}

static void a_write_waits_for_an_eviction(void **state) {
    (void)state;
    struct group *group = cache_new(EVICT_ALLKEYS_RANDOM, TWO_KEYS);
    expect(group, 'A', "SET k x*3000", "OK");
    expect(group, 'A', "SET l v", "OK");
    assert_int_equal(group_rig(group, 'A')->shard->cache_index->delayed_writes, 1);
    assert_false(has(group, 'A', "k"));
    group_free(group);
}

static void a_full_keyspace_refuses_growth_until_a_key_may_go(void **state) {
    (void)state;
    const char *const writes[] = {"SET l v", "INCR l", "SADD l v", "MSET l v m v"};
    struct group *group = cache_new(EVICT_VOLATILE_RANDOM, TWO_KEYS);
    expect(group, 'A', "HSET k f x*3000", ":1");
    group_run(group, 200);
    for (size_t i = 0; i < sizeof(writes) / sizeof(writes[0]); i++) {
        assert_non_null(strstr(group_ask(group, 'A', "%s", writes[i]), "BUSY"));
    }
    expect(group, 'A', "EXPIRE k 100", ":1");
    group_run(group, 5);
    expect(group, 'B', "EXISTS k", ":0");
    expect(group, 'A', "SET l v", "OK");
    group_free(group);
}

/* ---- changing the policy ---- */

/* A change of policy waits for that, and these groups run no anti-entropy. */
static void meet_all_replicas(struct shard *shard) {
    for (uint32_t partition = 0; partition < ring_partition_count(shard->ring); partition++) {
        for (uint32_t member = 0; member < ring_member_count(shard->ring); member++) {
            informed_meet(shard, (struct partition){(uint16_t)partition}, (struct member_index){(uint16_t)member});
        }
    }
}

static void a_former_cache_keeps_a_key_that_one_replica_lacks(void **state) {
    (void)state;
    struct group *group = cache_new(EVICT_ALLKEYS_LRU, ROOMY);
    for (uint32_t i = 0; i < group->count; i++) {
        meet_all_replicas(group->rigs[i]->shard);
    }
    expect(group, 'A', "SET k v", "OK");
    group_evict_silently(group, "C");
    expect(group, 'A', "CONFIG SET maxmemory-policy noeviction", "OK");
    group->held_for = 'B';
    expect(group, 'C', "EXISTS k", ":1");
    assert_true(has(group, 'A', "k"));
    group_free(group);
}

/* ---- keyspaces ---- */

static uint64_t horizon_of(struct rig *rig, const char *key) {
    return horizons_at(rig->shard, (struct partition){0}, view_of_string(key)).value;
}

static void restart_horizons(struct rig *rig, uint64_t greatest, struct view lists) {
    horizons_release(rig->shard);
    rig->shard->options.horizon.value = greatest;
    rig->shard->options.horizon_lists = lists;
    horizons_init(rig->shard);
}

static void horizons_follow_their_keys_to_other_keyspaces(void **state) {
    (void)state;
    struct group *group = cache_new(EVICT_ALLKEYS_LRU, ROOMY);
    struct rig *rig = group_rig(group, 'A');
    horizons_raise(rig->shard, (struct partition){0}, VIEW("page:1"), (struct hybrid_time){5});
    expect(group, 'A', "GRAMME.KEYSPACE SET page: maxmemory-policy allkeys-lru", "OK");
    assert_int_equal(horizon_of(rig, "page:1"), 5);
    horizons_raise(rig->shard, (struct partition){0}, VIEW("page:1"), (struct hybrid_time){7});
    expect(group, 'A', "GRAMME.KEYSPACE DEL page:", "OK");
    assert_int_equal(horizon_of(rig, "page:1"), 7);
    group_free(group);
}

/* The list has the horizons 3 for "", 9 for "a:" and 5 for "b:". Release 0.3.0 stores only the greatest. */
static void stored_horizons_cover_the_keys_of_another_table(void **state) {
    (void)state;
    struct group *group = cache_new(EVICT_ALLKEYS_LRU, ROOMY);
    struct rig *rig = group_rig(group, 'A');
    expect(group, 'A', "GRAMME.KEYSPACE SET b:c: maxmemory-policy allkeys-lru", "OK");
    restart_horizons(rig, 9, VIEW("\37\0\3\0\0\0\0\0\0\0\2a:\11\0\0\0\0\0\0\0\2b:\5\0\0\0\0\0\0\0"));
    assert_int_equal(horizon_of(rig, "a:1"), 9);
    assert_int_equal(horizon_of(rig, "b:c:1"), 5);
    restart_horizons(rig, 9, VIEW(""));
    assert_int_equal(horizon_of(rig, "b:c:1"), 9);
    group_free(group);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_older_value_does_not_return),
        cmocka_unit_test(a_new_collection_does_not_merge_with_an_evicted_one),
        cmocka_unit_test(a_delta_does_not_bring_back_a_part),
        cmocka_unit_test(a_delete_that_finds_nothing_completes_the_eviction),
        cmocka_unit_test(a_set_survives_the_eviction_of_what_it_replaces),
        cmocka_unit_test(a_set_is_not_written_again_once_its_coordinator_has_evicted_it),
        cmocka_unit_test(a_value_that_replaces_a_pinned_one_is_pinned),
        cmocka_unit_test(a_pinned_key_drops_the_value_of_an_evicted_copy),
        cmocka_unit_test(a_refilled_replica_adopts_a_horizon_only_while_it_is_equal),
        cmocka_unit_test(each_replica_chooses_the_victim_of_the_policy),
        cmocka_unit_test(a_write_waits_for_an_eviction),
        cmocka_unit_test(a_full_keyspace_refuses_growth_until_a_key_may_go),
        cmocka_unit_test(a_former_cache_keeps_a_key_that_one_replica_lacks),
        cmocka_unit_test(horizons_follow_their_keys_to_other_keyspaces),
        cmocka_unit_test(stored_horizons_cover_the_keys_of_another_table),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
