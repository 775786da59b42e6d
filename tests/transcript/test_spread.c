/* Large collections answer as small ones do, also where commands meet, an hour has passed, or nothing is left. */
#include "core_harness.h"
#include "links/lane.h"
#include "pages/spread.h"
#include "replica/forebears.h"
#include "shared/shard_state.h"
#include "wire/missed_message.h"

#include <stdio.h>

#define MARK "\xfc\x91\x3e\xd7\x08\xb5\x62"

static const struct rig_options small_records = {.collection_bytes = 100, .page_bytes = 100};

static void answer_all(struct rig *rig) {
    for (size_t i = 0; i < rig->asked_count; i++) {
        if (!rig->asked[i].is_answered) {
            give_answer(rig, &rig->asked[i], rig->asked[i].kind == MESSAGE_READ ? "same" : "stored");
        }
        disk_done(rig);
    }
    rig->asked_count = 0;
}

static void wait_ms(struct rig *rig, uint64_t ms) {
    for (uint64_t passed = 0; passed < ms; passed += 500) {
        pass_ms(rig, 500);
        answer_all(rig);
    }
}

#define EXPECT(rig, line, reply)                                                                                       \
    do {                                                                                                               \
        rig_forget(rig);                                                                                               \
        client(rig, "%s", line);                                                                                       \
        answer_all(rig);                                                                                               \
        expect_reply(rig, line, reply);                                                                                \
    } while (0)

static void expect_reply(struct rig *rig, const char *line, const char *expected) {
    struct view said = {0};
    for (struct view rest = buffer_view(&rig->log); rest.size > 0;) {
        struct view one = view_slice(rest, 0, view_find(rest, '\n'));
        said = view_starts_with(one, VIEW("client: ")) ? view_slice(one, 8, one.size - 8) : said;
        rest = view_slice(rest, one.size + 1, rest.size - one.size - 1);
    }
    if (!view_equal(said, view_of_string(expected))) {
        fail_msg("%s: %.*s, and not %s", line, (int)said.size, (const char *)said.data, expected);
    }
}

static size_t count_page_writes(struct rig *rig) {
    struct view log = buffer_view(&rig->log);
    size_t writes = 0;
    for (size_t at = 0; at < log.size; at++) {
        writes += view_starts_with(view_slice(log, at, log.size - at), VIEW("disk: write k/")) ? 1 : 0;
    }
    return writes;
}

/* The pull of b is still under way when the last page but its own is emptied: the order is empty, the root is deleted,
 * and b with it, since it lies there. */
static void two_who_pop_at_once_get_one_each(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    EXPECT(rig, "RPUSH k a b*80", ":2");
    EXPECT(rig, "LLEN k", ":2");
    client(rig, "LPOP k");
    client_of(rig, 1, "LPOP k");
    size_t second = rig->asked_count - 1;
    rig->asked[second].is_answered = true; /* later */
    for (size_t i = 0; i < rig->asked_count; i++) {
        if (!rig->asked[i].is_answered) {
            give_answer(rig, &rig->asked[i], rig->asked[i].kind == MESSAGE_READ ? "same" : "stored");
        }
        disk_done(rig);
    }
    rig_forget(rig);
    give_answer(rig, &rig->asked[second], "same");
    answer_all(rig);
    struct view log = buffer_view(&rig->log);
    assert_non_null(memmem(log.data, log.size, "client 1: b*80", 14));
    rig_free(rig);
}

static void who_pops_more_than_there_is_gets_all(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.collection_bytes = 100, .page_bytes = 4000});
    EXPECT(rig, "ZADD k 4 f8 4 f7 2 f9", ":3");
    EXPECT(rig, "ZPOPMAX k 4", "[f8, 4, f7, 4, f9, 2]");
    rig_free(rig);
}

static struct rig *rig_with_an_hour(void) {
    struct rig *rig = rig_new((struct rig_options){.collection_bytes = 50, .page_bytes = 4000});
    EXPECT(rig, "HSET k a 1 b 2", ":2");
    EXPECT(rig, "HSET k c 3", ":1"); /* in a page, without an hour of its own */
    EXPECT(rig, "EXPIRE k 1", ":1");
    return rig;
}

static void what_has_expired_stays_away(void **state) {
    (void)state;
    struct rig *rig = rig_with_an_hour();
    wait_ms(rig, 1500);
    EXPECT(rig, "HGETALL k", "[]");
    EXPECT(rig, "HSET k d 4", ":1");
    EXPECT(rig, "EXPIRE k 1000", ":1"); /* or a write two minutes later */
    EXPECT(rig, "HGETALL k", "[d, 4]");
    rig_free(rig);
}

/* A session whose TTL is renewed with every request outlives the TTL that held when a field was written. */
static void a_renewed_ttl_keeps_all_elements(void **state) {
    (void)state;
    const char *endings[] = {"EXPIRE k 2", "PERSIST k"};
    for (size_t i = 0; i < 2; i++) {
        struct rig *rig = rig_with_an_hour();
        EXPECT(rig, "HSET k d 4", ":1");
        for (int turn = 0; turn < 6; turn++) {
            wait_ms(rig, 500);
            EXPECT(rig, "EXPIRE k 1", ":1");
            EXPECT(rig, "HGET k d", "4");
        }
        EXPECT(rig, endings[i], ":1");
        wait_ms(rig, 1500);
        EXPECT(rig, "HMGET k a c d", "[1, 3, 4]");
        EXPECT(rig, "HLEN k", ":4");
        wait_ms(rig, 1000);
        EXPECT(rig, "HEXISTS k d", (i == 0 ? ":0" : ":1"));
        rig_free(rig);
    }
}

static void what_has_expired_is_deleted_in_every_page(void **state) {
    (void)state;
    struct rig *rig = rig_with_an_hour();
    rig_forget(rig);
    wait_ms(rig, 4 * 60000);
    assert_int_equal(count_page_writes(rig), 3); /* once each; of a and b too, which lie in the root */
    rig_free(rig);
}

/* This node was out of reach when others were told to keep it for longer. */
static void what_has_expired_here_alone_is_not_deleted(void **state) {
    (void)state;
    struct rig *rig = rig_with_an_hour();
    rig_forget(rig);
    for (int passed = 0; passed < 8 * 60; passed++) {
        pass_ms(rig, 500);
        for (size_t i = 0; i < rig->asked_count; i++) {
            bool is_read = rig->asked[i].kind == MESSAGE_READ; /* the root's, which comes before any page's */
            bool is_late = passed > 2 * 100; /* the reaper comes when the hour is over for every clock */
            give_answer(rig, &rig->asked[i], !is_read ? "stored" : is_late ? "object split b1=z:9~9000000" : "same");
        }
        rig->asked_count = 0;
    }
    struct view log = buffer_view(&rig->log);
    assert_non_null(memmem(log.data, log.size, "B: read k", 9));
    assert_null(memmem(log.data, log.size, "(deleted)", 9));
    rig_free(rig);
}

static void after_its_hour_it_is_split_as_before(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    EXPECT(rig, "SADD k a b c", ":3");
    EXPECT(rig, "EXPIRE k 1", ":1");
    wait_ms(rig, 1500);
    EXPECT(rig, "SADD k m*90", ":1");
    rig_forget(rig);
    client(rig, "SADD k n*90"); /* two minutes long all goes to the root, however much */
    answer_all(rig);
    struct view log = buffer_view(&rig->log);
    assert_non_null(memmem(log.data, log.size, "change k/", 9));
    rig_free(rig);
}

enum { MANY = 36, STEPS = 40, STEP_MS = 400, ANSWERS = 4 };

/* Of members that lie in more pages than are deleted at once. */
static struct rig *rig_with_many_pages(const char *command) {
    struct rig *rig = rig_new(small_records);
    for (int i = 0; i < MANY; i++) {
        char line[32];
        (void)snprintf(line, sizeof(line), command, i);
        EXPECT(rig, line, ":1");
    }
    return rig;
}

static void answer_some(struct rig *rig, size_t most) {
    size_t count = rig->asked_count;
    for (size_t i = 0; i < count && most > 0; i++) {
        if (!rig->asked[i].is_answered) {
            give_answer(rig, &rig->asked[i], rig->asked[i].kind == MESSAGE_READ ? "same" : "stored");
            most--;
        }
    }
    disk_done(rig);
}

/* Others are slow, so it takes longer than whoever asked may wait. */
static void go_on_slowly(struct rig *rig) {
    for (int step = 0; step < STEPS; step++) {
        pass_ms(rig, STEP_MS);
        answer_some(rig, SIZE_MAX);
    }
}

/* B has told its client long ago that it does not know. */
static void a_deletion_of_many_pages_ends_what_it_has_begun(void **state) {
    (void)state;
    struct rig *rig = rig_with_many_pages("SADD k %d*30");
    peer_operates(rig, 'B', true, "del k");
    go_on_slowly(rig);
    EXPECT(rig, "EXISTS k", ":0");
    rig_free(rig);
}

static void so_does_one_of_numbers_that_were_added_to(void **state) {
    (void)state;
    struct rig *rig = rig_with_many_pages("HINCRBY k %d*30 1");
    peer_operates(rig, 'B', true, "del k");
    go_on_slowly(rig);
    EXPECT(rig, "EXISTS k", ":0");
    rig_free(rig);
}

/* They expired, and a SET begins anew: none of them comes back, though that is too late. */
static void what_has_expired_in_many_pages_stays_away(void **state) {
    (void)state;
    struct rig *rig = rig_with_many_pages("HSET k %d*30 v");
    EXPECT(rig, "EXPIRE k 1", ":1");
    wait_ms(rig, 1500);
    peer_operates(rig, 'B', true, "set k x");
    go_on_slowly(rig);
    EXPECT(rig, "EXISTS k", ":0");
    EXPECT(rig, "HSET k a b", ":1");
    EXPECT(rig, "HLEN k", ":1");
    rig_free(rig);
}

/* Its client may have written something else by now. */
static void a_string_comes_too_late_behind_many_pages(void **state) {
    (void)state;
    struct rig *rig = rig_with_many_pages("SADD k %d*30");
    peer_operates(rig, 'B', true, "set k x");
    go_on_slowly(rig);
    EXPECT(rig, "EXISTS k", ":0");
    EXPECT(rig, "SET k y", "OK");
    EXPECT(rig, "GET k", "y");
    rig_free(rig);
}

/* B's client is told that nobody knows, and goes on, while many pages were not even looked at. */
static void what_is_added_while_many_pages_are_deleted_stays(void **state) {
    (void)state;
    struct rig *rig = rig_with_many_pages("SADD k %d*30");
    peer_operates(rig, 'B', true, "del k");
    for (int step = 0; step < 12; step++) {
        pass_ms(rig, 100);
        answer_some(rig, ANSWERS);
    }
    rig_forget(rig);
    client(rig, "SADD k p q r s t u v w");
    for (int step = 0; step < STEPS; step++) {
        pass_ms(rig, 10);
        answer_some(rig, SIZE_MAX);
    }
    expect_reply(rig, "SADD", ":8");
    wait_ms(rig, 2 * SPREAD_DOUBT_MS);
    EXPECT(rig, "SCARD k", ":8");
    rig_free(rig);
}

/* As for want of memory, when every page could be read without the root. */
static void what_is_removed_goes_though_the_root_was_dropped_meanwhile(void **state) {
    (void)state;
    enum { PUSHES = 60 };
    struct rig *rig = rig_new((struct rig_options){.collection_bytes = 100, .page_bytes = 4000});
    EXPECT(rig, "RPUSH k a b*90", ":2");
    for (int i = 1; i <= PUSHES; i++) {
        char length[8];
        (void)snprintf(length, sizeof(length), ":%d", 2 + 2 * i);
        EXPECT(rig, "RPUSH k c d", length);
    }
    rig_forget(rig);
    client(rig, "LREM k 0 d");
    for (size_t i = 0; i < rig->asked_count; i++) {
        forebears_forget(rig->shard, rig_key_name(rig, "k"));
        give_answer(rig, &rig->asked[i], rig->asked[i].kind == MESSAGE_READ ? "same" : "stored");
        disk_done(rig);
    }
    expect_reply(rig, "LREM", ":60");
    rig->asked_count = 0;
    EXPECT(rig, "LLEN k", ":62");
    EXPECT(rig, "LPOS k d", "(nil)");
    rig_free(rig);
}

/* Others may have taken it for gone, and written without it. */
static void a_node_that_stood_still_reads_the_order_anew(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    EXPECT(rig, "SADD k a b c", ":3");
    EXPECT(rig, "SADD k d", ":1");
    EXPECT(rig, "SCARD k", ":4");
    uint64_t built = rig->shard->spread->built;
    pause_ms(rig, 300);
    pass_ms(rig, 100);
    EXPECT(rig, "SCARD k", ":4");
    assert_int_equal(rig->shard->spread->built, built);
    pause_ms(rig, 600);
    pass_ms(rig, 100);
    EXPECT(rig, "SCARD k", ":4");
    assert_int_equal(rig->shard->spread->built, built + 1);
    rig_free(rig);
}

/* It heard B all along, and B did not hear it. */
static void a_node_that_was_missed_reads_the_order_anew(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    struct buffer frames;
    EXPECT(rig, "SADD k a b c", ":3");
    EXPECT(rig, "SADD k d", ":1");
    EXPECT(rig, "SCARD k", ":4");
    uint64_t built = rig->shard->spread->built;
    buffer_init(&frames);
    message_encode_missed(&frames);
    peer_sends(rig, 'B', 0, false, &frames);
    buffer_release(&frames);
    EXPECT(rig, "SCARD k", ":4");
    assert_int_equal(rig->shard->spread->built, built + 1);
    rig_free(rig);
}

static void nobody_is_shown_the_presence(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.collection_bytes = 100, .page_bytes = 4000});
    EXPECT(rig, "SADD k a b c", ":3");
    EXPECT(rig, "EXPIRE k 1", ":1");
    wait_ms(rig, 3000);
    EXPECT(rig, "SADD k d", ":1");
    EXPECT(rig, "SREM k d", ":1"); /* the root shows nothing: it is in doubt */
    EXPECT(rig, "SADD k e", ":1");
    wait_ms(rig, 3000);
    EXPECT(rig, "SMEMBERS k", "[e]");
    rig_free(rig);
}

/* B has set a string a moment before this node found that nothing is left. */
static void a_collection_that_is_emptied_gives_way_to_a_string(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    EXPECT(rig, "SADD k a b c", ":3");
    EXPECT(rig, "SADD k d", ":1");
    wait_ms(rig, 500);
    EXPECT(rig, "SREM k a b c d", ":4");
    EXPECT(rig, "EXISTS k", ":0");
    peer_puts(rig, 'B', "k", "split b1=x@-5", 0);
    disk_done(rig);
    EXPECT(rig, "GET k", "x");
    rig_free(rig);
}

/* Keys are listed as whoever tells the latest time has them. */
static void a_collection_that_is_emptied_is_later_than_its_hour(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    EXPECT(rig, "SADD k a b c", ":3");
    EXPECT(rig, "SADD k d", ":1");
    wait_ms(rig, 500);
    EXPECT(rig, "PEXPIRE k 100000000", ":1");
    struct hybrid_time hour = rig->last_time;
    wait_ms(rig, 500);
    EXPECT(rig, "SREM k a b c d", ":4");
    assert_true(rig->last_time.value > hour.value); /* the root's, which goes last */
    rig_free(rig);
}

/* The page k/6 is split, and its own record has elements that were removed below it. */
static void what_is_emptied_stays_away(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    EXPECT(rig, "SADD k b c d", ":3");
    EXPECT(rig, "SADD k a", ":1");
    EXPECT(rig, "SADD k l", ":1");
    EXPECT(rig, "SADD k t", ":1");
    EXPECT(rig, "SREM k a l t b c d", ":6");
    EXPECT(rig, "EXISTS k", ":0");
    wait_ms(rig, 3000);
    EXPECT(rig, "EXISTS k", ":0");
    rig_free(rig);
}

static void commands_on_several_keys_see_all_elements(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    EXPECT(rig, "SADD k a b c", ":3");
    EXPECT(rig, "SADD k d", ":1");
    EXPECT(rig, "SINTERCARD 1 k", ":4");
    rig_free(rig);
}

static void what_is_refused_has_written_nothing(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    EXPECT(rig, "ZADD k 1 a 2 b 3 c", ":3");
    EXPECT(rig, "ZADD k 9 a x b", "-ERR value is not a valid float");
    EXPECT(rig, "ZSCORE k a", "1");
    rig_free(rig);
}

static void an_addition_is_to_one_member(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    EXPECT(rig, "ZADD k 1 a 2 b 3 c", ":3");
    EXPECT(rig, "ZADD k incr 1 a 2 b", "-ERR INCR option supports a single increment-element pair");
    rig_free(rig);
}

static void an_index_that_is_none_is_an_error(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    EXPECT(rig, "RPUSH k a b c", ":3");
    EXPECT(rig, "LINDEX k x", "-ERR value is not an integer or out of range");
    EXPECT(rig, "LSET k x v", "-ERR value is not an integer or out of range");
    rig_free(rig);
}

/* As with the marks of databases. */
static void clients_have_no_keys_named_like_pages(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    rig_key(rig, MARK "\x01\x60", "ABC"); /* its alias is cut to the mark */
    rig_forget(rig);
    client(rig, "SET " MARK " text");
    says(rig, "client: -ERR...");
    rig_free(rig);
}

/* The node ends: "must hold: place.digits <= PAGE_DIGITS_MOST && !page_is(root)". */
static void no_key_of_a_client_ends_the_node(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    rig_key(rig, MARK "\x11", "ABC"); /* seventeen digits: no page has such a name */
    client(rig, "HSET " MARK " f v g w*80 h x");
    answer_all(rig);
    client(rig, "HSET " MARK " i x");
    answer_all(rig);
    rig_free(rig);
}

/* A leaderboard is given a new hour with every score. */
static void an_hour_to_come_leaves_the_order_alone(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    EXPECT(rig, "SADD k a b c", ":3");
    EXPECT(rig, "SADD k d", ":1");
    EXPECT(rig, "SCARD k", ":4");
    uint64_t built = rig->shard->spread->built;
    EXPECT(rig, "EXPIRE k 1", ":1");
    EXPECT(rig, "SADD k e", ":1");
    EXPECT(rig, "PERSIST k", ":1");
    wait_ms(rig, 1500);
    EXPECT(rig, "SREM k e", ":1");
    EXPECT(rig, "EXPIRE k 1", ":1");
    EXPECT(rig, "SCARD k", ":4");
    assert_int_equal(rig->shard->spread->built, built);
    wait_ms(rig, 1500);
    EXPECT(rig, "SCARD k", ":0");
    EXPECT(rig, "SADD k f", ":1");
    EXPECT(rig, "SCARD k", ":1");
    rig_free(rig);
}

/* B is back before this node has found out that nothing is left, and does not know that it should look. */
static void who_took_the_last_element_deletes_the_key_though_another_is_first_by_then(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    rig_key(rig, "j", "BAC");
    peer_dies(rig, 'B');
    EXPECT(rig, "SADD j a b c", ":3");
    client(rig, "SREM j a b c");
    for (size_t i = 0; rig->shard->spread->built == 0; i++) {
        assert_true(i < rig->asked_count);
        give_answer(rig, &rig->asked[i], rig->asked[i].kind == MESSAGE_READ ? "same" : "stored");
        disk_done(rig);
    }
    peer_returns(rig, 'B');
    pass_ms(rig, 100);
    answer_all(rig);
    wait_ms(rig, 1000);
    EXPECT(rig, "EXISTS j", ":0");
    rig_free(rig);
}

/* ---- the last element ---- */

/* One answer after the other, and none behind that line. */
static void answer_until(struct rig *rig, const char *text) {
    for (size_t i = 0; !was_said(rig, text); i++) {
        assert_true(i < rig->asked_count);
        if (!rig->asked[i].is_answered) {
            give_answer(rig, &rig->asked[i], rig->asked[i].kind == MESSAGE_READ ? "same" : "stored");
        }
        disk_done(rig);
    }
}

/* Of a set with an hour `d` alone is left, and the order is not known. */
static struct rig *rig_with_one_member_and_no_order(void) {
    struct rig *rig = rig_new(small_records);
    EXPECT(rig, "SADD k a b c", ":3");
    EXPECT(rig, "SADD k d", ":1");
    EXPECT(rig, "EXPIRE k 1000", ":1");
    EXPECT(rig, "SREM k a b c", ":3");
    wait_ms(rig, 500);
    orders_doubt(rig->shard);
    rig_forget(rig);
    return rig;
}

static void who_removes_the_last_element_finds_no_key_though_the_order_was_not_known(void **state) {
    (void)state;
    struct rig *rig = rig_with_one_member_and_no_order();
    client(rig, "SREM k d");
    answer_until(rig, "client: :1");
    EXPECT(rig, "TTL k", ":-2");
    rig_free(rig);
}

static void who_removes_the_last_element_is_answered_though_the_order_is_slow(void **state) {
    (void)state;
    struct rig *rig = rig_with_one_member_and_no_order();
    client(rig, "SREM k d");
    answer_until(rig, "B: read k/0");
    pass_ms(rig, 700);
    expect_reply(rig, "SREM", ":1");
    rig_free(rig);
}

static void who_leaves_an_element_in_its_page_needs_no_order(void **state) {
    (void)state;
    struct rig *rig = rig_with_one_member_and_no_order();
    EXPECT(rig, "SADD k a l", ":2"); /* both in k/6 */
    orders_doubt(rig->shard);
    uint64_t built = rig->shard->spread->built;
    EXPECT(rig, "SREM k a", ":1");
    assert_int_equal(rig->shard->spread->built, built);
    rig_free(rig);
}

/* This node removed `d`, and has forgotten that the set may be empty: as after a restart, or if another had done it. */
static struct rig *rig_with_nothing_but_an_hour(void) {
    struct rig *rig = rig_with_one_member_and_no_order();
    struct order *order = order_new(rig->shard, rig_key_name(rig, "k"), rig_partition(rig, "k"), VALUE_MEMBER);
    order->is_ready = true;
    assert_true(ranked_add(&order->ranked, 0, VIEW("x")) && ranked_add(&order->ranked, 0, VIEW("y")));
    EXPECT(rig, "SREM k d", ":1");
    orders_doubt(rig->shard);
    EXPECT(rig, "EXISTS k", ":1");
    return rig;
}

static void an_emptied_collection_goes_when_it_is_read(void **state) {
    (void)state;
    struct rig *rig = rig_with_nothing_but_an_hour();
    EXPECT(rig, "SMEMBERS k", "[]");
    wait_ms(rig, 500);
    EXPECT(rig, "EXISTS k", ":0");
    rig_free(rig);
}

static void what_is_added_while_the_root_is_deleted_is_shown_at_once(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    EXPECT(rig, "SADD k a b c", ":3");
    EXPECT(rig, "SADD k d", ":1");
    EXPECT(rig, "SREM k a b c", ":3");
    wait_ms(rig, 500);
    EXPECT(rig, "SCARD k", ":1");
    client(rig, "SREM k d");
    size_t next = 0;
    for (; rig->shard->spread->emptied == 0; next++) {
        assert_true(next < rig->asked_count);
        give_answer(rig, &rig->asked[next], rig->asked[next].kind == MESSAGE_READ ? "same" : "stored");
        disk_done(rig);
    }
    next = rig->asked_count; /* what is asked about the root is answered later */
    client_of(rig, 1, "SADD k e");
    for (; !was_said(rig, "client 1: :1"); next++) {
        assert_true(next < rig->asked_count);
        give_answer(rig, &rig->asked[next], rig->asked[next].kind == MESSAGE_READ ? "same" : "stored");
        disk_done(rig);
    }
    answer_all(rig);
    EXPECT(rig, "SMEMBERS k", "[e]");
    rig_free(rig);
}

static void what_is_added_to_an_emptied_collection_does_not_take_over_its_hour(void **state) {
    (void)state;
    struct rig *rig = rig_with_nothing_but_an_hour();
    EXPECT(rig, "SADD k e", ":1");
    EXPECT(rig, "TTL k", ":-1");
    EXPECT(rig, "SMEMBERS k", "[e]");
    rig_free(rig);
}

static void nor_where_a_link_comes_up_while_the_root_is_read(void **state) {
    (void)state;
    struct rig *rig = rig_with_nothing_but_an_hour();
    client(rig, "SADD k e");
    orders_doubt(rig->shard);
    answer_all(rig);
    expect_reply(rig, "SADD", ":1");
    EXPECT(rig, "TTL k", ":-1");
    rig_free(rig);
}

static void what_is_added_while_nobody_finds_out_is_refused(void **state) {
    (void)state;
    struct rig *rig = rig_with_nothing_but_an_hour();
    rig_forget(rig);
    client(rig, "SADD k e");
    answer_until(rig, "B: read k/0");
    pass_ms(rig, 700);
    assert_true(was_said(rig, "client: -BUSY"));
    assert_false(was_said(rig, "disk: write"));
    rig_free(rig);
}

static void what_is_added_beside_an_element_keeps_the_hour(void **state) {
    (void)state;
    struct rig *rig = rig_with_one_member_and_no_order();
    EXPECT(rig, "SADD k e", ":1");
    EXPECT(rig, "SCARD k", ":2");
    EXPECT(rig, "PERSIST k", ":1");
    rig_free(rig);
}

/* Of a million elements thousands of pages are split, and take longer to read than an addition may wait. */
static void the_first_element_is_found_before_all_split_pages_are_read(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    enum { BRANCHES = 6, MEMBERS = 10 * BRANCHES };
    char line[32];
    for (int number = 0, added = 0; added < MEMBERS; number++) {
        snprintf(line, sizeof(line), "SADD k m%d", number);
        uint64_t digits = page_hash(view_of_string(line + strlen("SADD k "))) >> 52;
        if (digits == ((uint64_t)(added % BRANCHES) << 8 | 0xff)) { /* none lies near the root */
            EXPECT(rig, line, ":1");
            added++;
        }
    }
    EXPECT(rig, "EXPIRE k 1000", ":1");
    orders_doubt(rig->shard);
    rig_forget(rig);
    client(rig, "SADD k e");
    answer_until(rig, "disk: write");
    assert_in_range(rig->asked_count, 1, 5 * SPREAD_AT_ONCE); /* what is under way, for each step down */
    rig_free(rig);
}

static void what_is_added_where_nobody_can_be_read_does_not_wait(void **state) {
    (void)state;
    struct rig *rig = rig_with_one_member_and_no_order();
    rig_forget(rig);
    client(rig, "SADD k e");
    for (size_t i = 0; i < rig->asked_count; i++) {
        give_answer(rig, &rig->asked[i], rig->asked[i].kind == MESSAGE_READ ? "absent, uninformed" : "stored");
        disk_done(rig);
    }
    expect_reply(rig, "SADD", ":1");
    rig_free(rig);
}

static void a_transaction_that_empties_a_collection_adds_to_a_new_one(void **state) {
    (void)state;
    struct rig *rig = rig_with_one_member_and_no_order();
    EXPECT(rig, "MULTI", "OK");
    EXPECT(rig, "SREM k d", "QUEUED");
    EXPECT(rig, "SADD k e", "QUEUED");
    EXPECT(rig, "EXEC", "[:1, :1]");
    EXPECT(rig, "TTL k", ":-1");
    EXPECT(rig, "SMEMBERS k", "[e]");
    rig_free(rig);
}

static void a_transaction_that_leaves_an_element_keeps_the_hour(void **state) {
    (void)state;
    struct rig *rig = rig_with_one_member_and_no_order();
    EXPECT(rig, "SADD k a", ":1");
    EXPECT(rig, "MULTI", "OK");
    EXPECT(rig, "SREM k d", "QUEUED");
    EXPECT(rig, "SADD k e", "QUEUED");
    EXPECT(rig, "EXEC", "[:1, :1]");
    EXPECT(rig, "SCARD k", ":2");
    EXPECT(rig, "PERSIST k", ":1");
    rig_free(rig);
}

/* ---- a command in the place of the collection ---- */

/* B sees the pages emptied, and deletes the root before the command comes to it. */
static struct rig *rig_whose_root_goes_under(const char *line, const char *other_line) {
    struct rig *rig = rig_with_one_member_and_no_order();
    client(rig, "%s", line);
    if (other_line != NULL) {
        client_of(rig, 1, "%s", other_line);
    }
    answer_until(rig, "(deleted)");
    peer_puts(rig, 'B', "k", "split b1=(deleted) over a4", 0);
    answer_all(rig);
    return rig;
}

static void a_deletion_tells_of_the_key_though_another_node_deletes_the_root(void **state) {
    (void)state;
    const char *const lines[] = {"DEL k", "UNLINK k", "EXPIRE k -1", "EXPIRE k -1 XX"};
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        struct rig *rig = rig_whose_root_goes_under(lines[i], NULL);
        expect_reply(rig, lines[i], ":1");
        EXPECT(rig, "EXISTS k", ":0");
        rig_free(rig);
    }
}

static void of_two_deletions_one_tells_of_the_key(void **state) {
    (void)state;
    struct rig *rig = rig_whose_root_goes_under("DEL k", "DEL k");
    assert_int_not_equal(was_said(rig, "client: :1"), was_said(rig, "client 1: :1"));
    rig_free(rig);

    rig = rig_with_one_member_and_no_order();
    client(rig, "DEL k");
    client_of(rig, 1, "DEL k");
    answer_all(rig);
    assert_int_not_equal(was_said(rig, "client: :1"), was_said(rig, "client 1: :1"));
    rig_free(rig);
}

static void a_string_that_needs_the_key_is_set_though_another_node_deletes_the_root(void **state) {
    (void)state;
    struct rig *rig = rig_whose_root_goes_under("SET k x XX", NULL);
    expect_reply(rig, "SET", "OK");
    EXPECT(rig, "GET k", "x");
    rig_free(rig);
}

static void a_string_keeps_the_hour_though_another_node_deletes_the_root(void **state) {
    (void)state;
    struct rig *rig = rig_whose_root_goes_under("SET k x KEEPTTL", NULL);
    expect_reply(rig, "SET", "OK");
    EXPECT(rig, "PERSIST k", ":1");
    rig_free(rig);
}

/* This node has missed that the key was given an hour. */
static void a_condition_that_does_not_hold_deletes_no_page(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    EXPECT(rig, "HSET k a 1 b 2 c 3", ":3");
    EXPECT(rig, "HSET k d 4", ":1");
    rig_forget(rig);
    client(rig, "EXPIRE k -1 NX");
    peer_puts(rig, 'B', "k", "split b1=z:9~9000000", 0);
    answer_all(rig);
    expect_reply(rig, "EXPIRE", ":0");
    assert_false(was_said(rig, "(deleted)"));
    rig_free(rig);
}

/* B tells of the split ahead of its answer, and has a page of the collection. */
static struct rig *rig_that_has_missed_the_collection(void) {
    struct rig *rig = rig_new(small_records);
    client(rig, "SET k 5");
    disk_done(rig);
    peer_puts(rig, 'B', "k", "split a1=5", PUT_REPAIR);
    peer_puts(rig, 'B', "k/c", "b2=n:1", PUT_REPAIR);
    answer(rig, 'B', "stored, keeps b1");
    return rig;
}

static void a_string_clears_pages_of_which_its_coordinator_knew_nothing(void **state) {
    (void)state;
    struct rig *rig = rig_that_has_missed_the_collection();
    answer_all(rig);
    expect_reply(rig, "SET", "OK");
    assert_int_equal(count_page_writes(rig), 2); /* as it came, and its deletion */
    EXPECT(rig, "GET k", "5");
    rig_free(rig);
}

static void nor_does_it_take_what_was_added_after_it_was_deleted(void **state) {
    (void)state;
    struct rig *rig = rig_that_has_missed_the_collection();
    peer_puts(rig, 'B', "k", "split b3=(deleted) over a1 b2", 0);
    for (size_t i = 0, reads = 0; i < rig->asked_count; i++) {
        if (rig->asked[i].kind == MESSAGE_READ && reads++ == 0xc) {
            give_answer(rig, &rig->asked[i], "object b4=n:2 over a1 b3");
        }
    }
    answer_all(rig);
    expect_reply(rig, "SET", "OK");
    wait_ms(rig, 3 * SPREAD_DOUBT_MS);
    EXPECT(rig, "HGETALL k", "[n, 2]");
    rig_free(rig);
}

static void nor_what_was_added_to_its_number_meanwhile(void **state) {
    (void)state;
    struct rig *rig = rig_that_has_missed_the_collection();
    peer_puts(rig, 'B', "k", "split a1=5 & c1=(+1) over b1", 0);
    answer_all(rig);
    expect_reply(rig, "SET", "OK");
    EXPECT(rig, "GET k", "6");
    rig_free(rig);
}

/* B has set the string, and died before it had cleared a page. */
static void who_takes_a_string_takes_the_elements_under_it(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    EXPECT(rig, "HSET k a 1 b 2 c 3", ":3");
    EXPECT(rig, "HSET k n 4", ":1");
    wait_ms(rig, 500);
    peer_puts(rig, 'B', "k", "split b1=x over a3", 0);
    EXPECT(rig, "GETDEL k", "x");
    wait_ms(rig, 3 * SPREAD_DOUBT_MS);
    EXPECT(rig, "HGETALL k", "[]");
    rig_free(rig);
}

static void an_owner_tells_of_the_split_to_whoever_sets_a_string_without_it(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    EXPECT(rig, "HSET k a 1 b 2 c 3", ":3");
    rig_forget(rig);
    peer_puts(rig, 'B', "k", "b1=x", PUT_NAME_KEPT);
    assert_true(was_said(rig, "B: repair k split b1=x"));
    rig_free(rig);
}

/* Each level of pages would be given a deadline of its own, though the answer is known. */
static void a_walk_that_has_failed_goes_no_deeper(void **state) {
    (void)state;
    struct rig *rig = rig_with_many_pages("SADD k %d*30");
    rig_forget(rig);
    client(rig, "DEL k");
    size_t first_level = rig->asked_count;
    give_answer(rig, &rig->asked[0], "failed");
    assert_int_equal(rig->asked_count, first_level + 1); /* the third owner */
    give_answer(rig, &rig->asked[first_level], "failed");
    answer_some(rig, SIZE_MAX);
    assert_int_equal(rig->asked_count, first_level + 1);
    assert_true(was_said(rig, "client: -NOQUORUM"));
    rig_free(rig);
}

static size_t writes_of_twelve_items(uint16_t protocol_of_c) {
    struct rig *rig = rig_new((struct rig_options){.collection_bytes = 100, .page_bytes = 4000});
    rig->shard->peers[2].version = protocol_of_c;
    EXPECT(rig, "RPUSH k x*80", ":1");
    EXPECT(rig, "LPOP k 0", "[]");
    EXPECT(rig, "RPUSH k a b c d e f g h i j l m", ":13");
    size_t writes = count_page_writes(rig);
    EXPECT(rig, "RPOP k 12", "[m, l, j, i, h, g, f, e, d, c, b, a]");
    writes += count_page_writes(rig);
    rig_free(rig);
    return writes;
}

static void items_of_one_run_come_and_go_in_one_write_each_way(void **state) {
    (void)state;
    assert_int_equal(writes_of_twelve_items(PROTOCOL_WITH_RUNS), 2);
    assert_true(writes_of_twelve_items(PROTOCOL_WITH_RUNS - 1) > 8);
    assert_true(writes_of_twelve_items(0) > 8); /* not heard since this node's start */
}

/* What the page has from the root is written after the root, which is forgotten by its write. */
static void a_transaction_writes_a_page_behind_the_root_whose_elements_it_has(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.collection_bytes = 100, .page_bytes = 4000});
    client(rig, "MULTI"); /* so that all of them lie in the root */
    for (int field = 0; field < 40; field++) {
        client(rig, "HSET k %d v", field);
    }
    client(rig, "EXEC");
    answer_all(rig);
    EXPECT(rig, "MULTI", "OK");
    EXPECT(rig, "HSET k 7 w", "QUEUED");
    EXPECT(rig, "EXPIRE k 100", "QUEUED");
    EXPECT(rig, "EXEC", "[:0, :1]");
    assert_int_equal(count_page_writes(rig), 1);
    EXPECT(rig, "HGET k 7", "w");
    EXPECT(rig, "HLEN k", ":40");
    rig_free(rig);
}

static void a_pop_does_not_try_every_item_of_a_list_that_has_just_expired(void **state) {
    (void)state;
    const char *pops[] = {"LPOP k", "RPOP k 1"};
    for (size_t i = 0; i < sizeof(pops) / sizeof(pops[0]); i++) {
        struct rig *rig = rig_new(small_records);
        EXPECT(rig, "RPUSH k a*80 b*80 c*80", ":3");
        EXPECT(rig, "PEXPIRE k 100", ":1");
        EXPECT(rig, "LLEN k", ":3");
        client(rig, "%s", pops[i]);
        pass_ms(rig, 200);
        rig_forget(rig);
        give_answer(rig, &rig->asked[0], "same");
        expect_reply(rig, pops[i], "(nil)");
        rig_free(rig);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(two_who_pop_at_once_get_one_each),
        cmocka_unit_test(who_pops_more_than_there_is_gets_all),
        cmocka_unit_test(what_has_expired_stays_away),
        cmocka_unit_test(a_renewed_ttl_keeps_all_elements),
        cmocka_unit_test(what_has_expired_is_deleted_in_every_page),
        cmocka_unit_test(what_has_expired_here_alone_is_not_deleted),
        cmocka_unit_test(after_its_hour_it_is_split_as_before),
        cmocka_unit_test(a_deletion_of_many_pages_ends_what_it_has_begun),
        cmocka_unit_test(so_does_one_of_numbers_that_were_added_to),
        cmocka_unit_test(what_has_expired_in_many_pages_stays_away),
        cmocka_unit_test(a_string_comes_too_late_behind_many_pages),
        cmocka_unit_test(what_is_added_while_many_pages_are_deleted_stays),
        cmocka_unit_test(what_is_removed_goes_though_the_root_was_dropped_meanwhile),
        cmocka_unit_test(a_node_that_stood_still_reads_the_order_anew),
        cmocka_unit_test(a_node_that_was_missed_reads_the_order_anew),
        cmocka_unit_test(nobody_is_shown_the_presence),
        cmocka_unit_test(a_collection_that_is_emptied_gives_way_to_a_string),
        cmocka_unit_test(what_is_emptied_stays_away),
        cmocka_unit_test(a_collection_that_is_emptied_is_later_than_its_hour),
        cmocka_unit_test(commands_on_several_keys_see_all_elements),
        cmocka_unit_test(what_is_refused_has_written_nothing),
        cmocka_unit_test(an_addition_is_to_one_member),
        cmocka_unit_test(an_index_that_is_none_is_an_error),
        cmocka_unit_test(clients_have_no_keys_named_like_pages),
        cmocka_unit_test(no_key_of_a_client_ends_the_node),
        cmocka_unit_test(an_hour_to_come_leaves_the_order_alone),
        cmocka_unit_test(who_took_the_last_element_deletes_the_key_though_another_is_first_by_then),
        cmocka_unit_test(who_removes_the_last_element_finds_no_key_though_the_order_was_not_known),
        cmocka_unit_test(who_removes_the_last_element_is_answered_though_the_order_is_slow),
        cmocka_unit_test(who_leaves_an_element_in_its_page_needs_no_order),
        cmocka_unit_test(an_emptied_collection_goes_when_it_is_read),
        cmocka_unit_test(what_is_added_while_the_root_is_deleted_is_shown_at_once),
        cmocka_unit_test(what_is_added_to_an_emptied_collection_does_not_take_over_its_hour),
        cmocka_unit_test(nor_where_a_link_comes_up_while_the_root_is_read),
        cmocka_unit_test(what_is_added_while_nobody_finds_out_is_refused),
        cmocka_unit_test(what_is_added_beside_an_element_keeps_the_hour),
        cmocka_unit_test(the_first_element_is_found_before_all_split_pages_are_read),
        cmocka_unit_test(what_is_added_where_nobody_can_be_read_does_not_wait),
        cmocka_unit_test(a_transaction_that_empties_a_collection_adds_to_a_new_one),
        cmocka_unit_test(a_transaction_that_leaves_an_element_keeps_the_hour),
        cmocka_unit_test(a_deletion_tells_of_the_key_though_another_node_deletes_the_root),
        cmocka_unit_test(of_two_deletions_one_tells_of_the_key),
        cmocka_unit_test(a_string_that_needs_the_key_is_set_though_another_node_deletes_the_root),
        cmocka_unit_test(a_string_keeps_the_hour_though_another_node_deletes_the_root),
        cmocka_unit_test(a_condition_that_does_not_hold_deletes_no_page),
        cmocka_unit_test(a_string_clears_pages_of_which_its_coordinator_knew_nothing),
        cmocka_unit_test(nor_does_it_take_what_was_added_after_it_was_deleted),
        cmocka_unit_test(nor_what_was_added_to_its_number_meanwhile),
        cmocka_unit_test(who_takes_a_string_takes_the_elements_under_it),
        cmocka_unit_test(an_owner_tells_of_the_split_to_whoever_sets_a_string_without_it),
        cmocka_unit_test(a_walk_that_has_failed_goes_no_deeper),
        cmocka_unit_test(items_of_one_run_come_and_go_in_one_write_each_way),
        cmocka_unit_test(a_transaction_writes_a_page_behind_the_root_whose_elements_it_has),
        cmocka_unit_test(a_pop_does_not_try_every_item_of_a_list_that_has_just_expired),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
