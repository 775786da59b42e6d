/* Background work between two regions of one node each: A is "east", and B is "west". */
#include "core_group.h"

#include "front/state.h"
#include "regions/shipping_state.h"
#include "replica/due.h"
#include "replica/label.h"

static struct group *two_nodes(struct rig_options options) {
    options.members = options.regions = 2;
    options.replicas = 1;
    struct group *group = group_new(options);
    group_run(group, 1000);
    return group;
}

/* ---- the outbox ---- */

enum { OUTBOX_BYTES = 400000, VALUE_BYTES = 10000, WRITE_BYTES_MAX = VALUE_BYTES + 200 };

/* A writes more than its outbox takes, and the shipments are lost. */
static struct group *with_backlog(void) {
    struct budget budget = budget_for(0, 1);
    budget.outbox_bytes = OUTBOX_BYTES;
    struct group *group = two_nodes((struct rig_options){.budget = budget});
    group->held_for = 'B';
    for (int i = 0; i <= OUTBOX_BYTES / VALUE_BYTES; i++) {
        assert_string_equal(group_ask(group, 'A', "SET k x*%d", VALUE_BYTES), "OK");
    }
    group_run(group, 50);
    group_lose(group, 'B');
    return group;
}

static void a_write_to_all_regions_passes_a_backlog(void **state) {
    (void)state;
    struct group *group = with_backlog();
    group->held_for = 0;
    assert_null(strstr(group_ask(group, 'A', "GRAMME.PUT urgent v SCOPE all-regions"), "INDOUBT"));
    expect(group, 'B', "GET urgent", "v");
    group_free(group);
}

static void both_queues_share_the_budget(void **state) {
    (void)state;
    struct group *group = with_backlog();
    struct rig *rig = group_rig(group, 'A');
    const struct outbox_queue *queues = rig->shard->shipping->destinations[1].outbox.queues;
    rig->assembly.redis.front->options.ordering = ORDERING_PER_KEY; /* one connection has all the writes in flight */
    for (int i = 0; i < OUTBOX_BYTES / VALUE_BYTES; i++) {
        client(rig, "GRAMME.PUT urgent%d x*%d SCOPE all-regions", i, VALUE_BYTES);
        group_run(group, 1);
    }
    assert_in_range(queues[OUTBOX_AWAITED].bytes + queues[OUTBOX_WRITES].bytes, OUTBOX_BYTES,
                    OUTBOX_BYTES + 2 * WRITE_BYTES_MAX);
    group_free(group);
}

/* Like a node that has just started, B knows the current epoch, but not which one has passed. */
static void a_shipment_from_an_old_epoch_is_refused_after_a_start(void **state) {
    (void)state;
    for (uint64_t epochs_later = 0; epochs_later <= 2; epochs_later += 2) {
        struct group *group = two_nodes((struct rig_options){0});
        struct label *label = group_rig(group, 'B')->shard->label;
        group->holds[MESSAGE_SHIPMENT] = true;
        expect(group, 'A', "SET k v", "OK");
        group_run(group, 50);
        label->heard += epochs_later;
        label->passed = 0;
        group_deliver(group, 'B', MESSAGE_SHIPMENT);
        expect(group, 'B', "EXISTS k", epochs_later == 0 ? ":1" : ":0");
        group_free(group);
    }
}

/* ---- evictions ---- */

/* A evicts a write of "k" before it is shipped. The placeholder of the next sync is held on its way to B. */
static struct group *with_placeholder_in_flight(void) {
    struct group *group = two_nodes((struct rig_options){.policy = EVICT_VOLATILE_LRU, .max_bytes = 1 << 20});
    expect(group, 'A', "SET k old EX 1000", "OK");
    group_run(group, 100);
    group_disconnect(group, 'A', "B");
    expect(group, 'A', "SET k evicted EX 1000", "OK");
    group_evict_silently(group, "A");
    group->holds[MESSAGE_SHIPMENT] = true;
    group_connect(group, 'A', "B");
    group_run(group, 1000);
    return group;
}

static void a_late_placeholder_evicts_only_while_the_keyspace_is_a_cache(void **state) {
    (void)state;
    for (int is_cache = 0; is_cache < 2; is_cache++) {
        struct group *group = with_placeholder_in_flight();
        if (!is_cache) {
            expect(group, 'B', "CONFIG SET maxmemory-policy noeviction", "OK");
        }
        expect(group, 'B', "GET k", "old");
        group_deliver(group, 'B', MESSAGE_SHIPMENT);
        expect(group, 'B', "EXISTS k", is_cache ? ":0" : ":1");
        group_free(group);
    }
}

static void a_late_placeholder_spares_a_key_that_was_pinned_meanwhile(void **state) {
    (void)state;
    struct group *group = with_placeholder_in_flight();
    expect(group, 'B', "SET k pinned", "OK");
    group->holds[MESSAGE_SHIPMENT] = false;
    group_run(group, 100);
    expect(group, 'A', "GET k", "pinned");
    expect(group, 'B', "GET k", "pinned");
    group_free(group);
}

/* ---- expired fields ---- */

static bool stores_field_with_ttl(const struct group *group, char member) {
    return disk_object(group_rig(group, member), "k").collection->field_expiries.first.ms != 0;
}

static struct group *with_expiring_field(void) {
    struct group *group = two_nodes((struct rig_options){0});
    expect(group, 'A', "HSET k brief 1 lasting 2", ":2");
    (void)group_ask(group, 'A', "HEXPIRE k 1 FIELDS 1 brief");
    group_run(group, 100);
    assert_true(stores_field_with_ttl(group, 'A') && stores_field_with_ttl(group, 'B'));
    return group;
}

static void pass_until_reclaimed(struct group *group) {
    enum { STEP_MS = 100 };
    for (int ms = 0; ms < DUE_MARGIN_MS + DUE_EXPIRED_MS; ms += STEP_MS) {
        pass_ms(group_rig(group, 'A'), STEP_MS);
        pass_ms(group_rig(group, 'B'), STEP_MS);
        group_run(group, 0);
    }
}

static void an_expired_field_is_reclaimed_in_both_regions(void **state) {
    (void)state;
    struct group *group = with_expiring_field();
    pass_until_reclaimed(group);
    assert_false(stores_field_with_ttl(group, 'A') || stores_field_with_ttl(group, 'B'));
    expect(group, 'B', "HLEN k", ":1");
    group_free(group);
}

static void a_field_is_not_reclaimed_while_another_region_has_a_longer_ttl(void **state) {
    (void)state;
    for (const char *member = "AB"; *member != '\0'; member++) {
        struct group *group = with_expiring_field();
        group->holds[MESSAGE_SHIPMENT] = true;
        (void)group_ask(group, *member, "HEXPIRE k 1000 FIELDS 1 brief");
        pass_until_reclaimed(group);
        group->holds[MESSAGE_SHIPMENT] = false;
        group_run(group, 1000);
        expect(group, 'A', "HLEN k", ":2");
        expect(group, 'B', "HLEN k", ":2");
        group_free(group);
    }
}

/* ---- flushes ---- */

static void a_flush_that_arrives_after_its_deadline_holds_nothing_up(void **state) {
    (void)state;
    for (int timely_rounds = 0; timely_rounds < 2; timely_rounds++) {
        struct group *group = two_nodes((struct rig_options){0});
        struct rig *west = group_rig(group, 'B');
        group->holds[MESSAGE_QUESTION] = true;
        client(group_rig(group, 'A'), "FLUSHALL");
        group_run(group, 10);
        if (timely_rounds > 0) {
            group_deliver(group, 'B', MESSAGE_QUESTION);
        }
        assert_non_null(strstr(group_reply(group, 'A', 0), "NOREPLICAS"));
        group_run(group, 200);
        group_deliver(group, 'B', MESSAGE_QUESTION);
        const struct instant arrived = west->moment.now;
        expect(group, 'B', "INCR k", ":1");
        expect(group, 'B', "MSETNX x 1 y 2", ":1");
        assert_in_range(west->moment.now.ns - arrived.ns, 0, 100 * NS_PER_MS);
        group_free(group);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_to_all_regions_passes_a_backlog),
        cmocka_unit_test(both_queues_share_the_budget),
        cmocka_unit_test(a_shipment_from_an_old_epoch_is_refused_after_a_start),
        cmocka_unit_test(a_late_placeholder_evicts_only_while_the_keyspace_is_a_cache),
        cmocka_unit_test(a_late_placeholder_spares_a_key_that_was_pinned_meanwhile),
        cmocka_unit_test(an_expired_field_is_reclaimed_in_both_regions),
        cmocka_unit_test(a_field_is_not_reclaimed_while_another_region_has_a_longer_ttl),
        cmocka_unit_test(a_flush_that_arrives_after_its_deadline_holds_nothing_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
