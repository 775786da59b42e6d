/* A DEL or SET of very many pages sets a floor: whom it asks, when it does not, and what is left to do. */
#include "core_harness.h"
#include "pages/spread.h"
#include "replica/due.h"
#include "shared/shard_state.h"

#define CLOCK_IS_SILENT INT64_MIN

/* How far the clocks of B and C are ahead of this node's. */
struct clocks {
    int64_t ahead_ms[2];
    uint32_t asked;
};

static void tell_time(struct rig *rig, struct asked *asked, enum outcome outcome, int64_t ahead_ms) {
    uint64_t time = htole64(shard_time(rig->shard).value + (uint64_t)(ahead_ms * 65536));
    const struct message_result message = {.request = asked->request,
                                           .result = {.outcome = outcome, .object = view_of(&time, sizeof(time))}};
    struct buffer frames;
    buffer_init(&frames);
    asked->is_answered = true;
    message_encode_result(&frames, &message);
    peer_sends(rig, asked->peer, 0, false, &frames);
    buffer_release(&frames);
}

static void answer_all(struct rig *rig, struct clocks *clocks) {
    for (size_t i = 0; i < rig->asked_count; i++) {
        struct asked *asked = &rig->asked[i];
        bool is_of_clock = asked->kind == MESSAGE_OPERATION;
        if (!asked->is_answered && !is_of_clock) {
            give_answer(rig, asked, asked->kind == MESSAGE_READ ? "same" : "stored");
        } else if (!asked->is_answered && clocks->ahead_ms[asked->peer - 'B'] != CLOCK_IS_SILENT) {
            clocks->asked++;
            tell_time(rig, asked, OUTCOME_DONE, clocks->ahead_ms[asked->peer - 'B']);
        }
        disk_done(rig);
    }
    rig->asked_count = 0;
}

static void wait_ms(struct rig *rig, uint64_t ms) {
    for (uint64_t passed = 0; passed < ms; passed += 250) {
        pass_ms(rig, 250);
        answer_all(rig, &(struct clocks){{0}, 0});
    }
}

static void expect_with(struct rig *rig, struct clocks *clocks, const char *line, const char *said) {
    rig_forget(rig);
    client(rig, "%s", line);
    answer_all(rig, clocks);
    if (!was_said(rig, said)) {
        fail_msg("%s: no \"%s\" in %.*s", line, said, (int)buffer_size(&rig->log),
                 (const char *)buffer_view(&rig->log).data);
    }
}

static void expect(struct rig *rig, const char *line, const char *said) {
    expect_with(rig, &(struct clocks){{0}, 0}, line, said);
}

static struct rig *rig_with_pages(uint16_t protocol) {
    struct rig *rig = rig_new(
        (struct rig_options){.collection_bytes = 100, .page_bytes = 4000, .floor_pages = 1, .protocol = protocol});
    expect(rig, "HSET k a 1 b 2 c 3", "client: :3");
    expect(rig, "HSET k n 4", "client: :1");
    expect(rig, "HINCRBY k sum 5", "client: :5");
    wait_ms(rig, 500);
    return rig;
}

static void no_page_is_written_and_all_clocks_are_asked_twice(void **state) {
    (void)state;
    struct rig *rig = rig_with_pages(0);
    struct clocks clocks = {{0}, 0};
    expect_with(rig, &clocks, "DEL k", "client: :1");
    assert_false(was_said(rig, "disk: write k/"));
    assert_int_equal(clocks.asked, 4);
    expect(rig, "DEL k", "client: :0");
    expect(rig, "HINCRBY k sum 1", "client: :1");
    expect(rig, "HINCRBY k sum 1", "client: :2");
    expect(rig, "HGETALL k", "client: [sum, 2]");
    rig_free(rig);
}

static void the_next_collection_is_counted_without_a_walk(void **state) {
    (void)state;
    struct rig *rig = rig_with_pages(0);
    expect(rig, "DEL k", "client: :1");
    uint64_t built = rig->shard->spread->built;
    expect(rig, "RPUSH k x y", "client: :2");
    expect(rig, "RPUSH k z", "client: :3");
    wait_ms(rig, 2 * DUE_TOMBSTONES_MS);
    expect(rig, "LPOP k", "client: x");
    expect(rig, "LLEN k", "client: :2");
    assert_int_equal(rig->shard->spread->built, built);
    rig_free(rig);
}

/* C's clock is ahead, and this node has missed what C added. */
static void what_was_added_before_goes_though_it_comes_later(void **state) {
    (void)state;
    struct rig *rig = rig_with_pages(0);
    expect_with(rig, &(struct clocks){{0, 3000}, 0}, "DEL k", "client: :1");
    peer_puts(rig, 'C', "k/c", "c1=n:9@2000", 0);
    wait_ms(rig, 3 * SPREAD_DOUBT_MS);
    expect(rig, "HGETALL k", "client: []");
    peer_puts(rig, 'C', "k/c", "c2=n:10@2000", 0);
    wait_ms(rig, 3 * SPREAD_DOUBT_MS);
    expect(rig, "HGETALL k", "client: [n, 10]");
    rig_free(rig);
}

static void expect_page_by_page(struct rig *rig, struct clocks clocks) {
    expect_with(rig, &clocks, "DEL k", "client: :1");
    assert_true(was_said(rig, "disk: write k/c "));
    rig_free(rig);
}

static void there_is_none_unless_every_member_can_pass_it(void **state) {
    (void)state;
    expect_page_by_page(rig_with_pages(PROTOCOL_WITH_FLOORS - 1), (struct clocks){{0}, 0});
    expect_page_by_page(rig_with_pages(0), (struct clocks){{0, 2 * CLOCK_SKEW_LIMIT_MS}, 0});
    expect_page_by_page(rig_with_pages(0), (struct clocks){{-2 * CLOCK_SKEW_LIMIT_MS, 0}, 0});
    struct rig *rig = rig_with_pages(0);
    peer_dies(rig, 'C');
    expect_page_by_page(rig, (struct clocks){{0}, 0});
    rig = rig_with_pages(0);
    peer_puts(rig, 'C', "k/c", "c1=n:9@900000", 0);
    expect_page_by_page(rig, (struct clocks){{0}, 0});
}

static void it_is_in_doubt_if_a_clock_has_not_passed_it(void **state) {
    (void)state;
    struct rig *rig = rig_with_pages(0);
    rig_forget(rig);
    client(rig, "DEL k");
    for (size_t i = 0; !was_said(rig, "(deleted)"); i++) {
        assert_true(i < rig->asked_count);
        if (rig->asked[i].kind == MESSAGE_OPERATION) {
            tell_time(rig, &rig->asked[i], OUTCOME_DONE, 0);
        } else {
            give_answer(rig, &rig->asked[i], "same");
        }
    }
    answer_all(rig, &(struct clocks){{0, CLOCK_IS_SILENT}, 0});
    assert_false(was_said(rig, "client: "));
    peer_dies(rig, 'C');
    assert_true(was_said(rig, "client: -INDOUBT"));
    rig_free(rig);
}

static void pages_are_swept_when_a_member_that_was_away_is_back(void **state) {
    (void)state;
    struct rig *rig = rig_with_pages(0);
    expect(rig, "SET k x*2000", "client: OK");
    peer_dies(rig, 'C');
    due_look_again(rig->shard, ring_partition_of_key(rig->shard->ring, VIEW("k")));
    rig_forget(rig);
    wait_ms(rig, 2 * DUE_TOMBSTONES_MS);
    assert_false(was_said(rig, "disk: write k/"));
    peer_returns(rig, 'C');
    wait_ms(rig, 3 * DUE_TOMBSTONES_MS);
    assert_true(was_said(rig, "disk: write k/c "));
    rig_free(rig);
}

static void pages_tell_of_a_short_string_and_not_of_a_long_one(void **state) {
    (void)state;
    struct rig *rig = rig_with_pages(0);
    expect(rig, "SET k x*1000", "client: OK");
    rig_forget(rig);
    peer_reads_whole(rig, 'B', "k/c");
    assert_true(was_said(rig, "x*1000"));
    expect(rig, "SET k x*2000", "client: OK");
    rig_forget(rig);
    peer_reads_whole(rig, 'B', "k/c");
    assert_true(was_said(rig, "B: ") && !was_said(rig, "x*"));
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_page_is_written_and_all_clocks_are_asked_twice),
        cmocka_unit_test(the_next_collection_is_counted_without_a_walk),
        cmocka_unit_test(what_was_added_before_goes_though_it_comes_later),
        cmocka_unit_test(there_is_none_unless_every_member_can_pass_it),
        cmocka_unit_test(it_is_in_doubt_if_a_clock_has_not_passed_it),
        cmocka_unit_test(pages_are_swept_when_a_member_that_was_away_is_back),
        cmocka_unit_test(pages_tell_of_a_short_string_and_not_of_a_long_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
