/* A hash that outgrows one record: what comes to it from then on goes to pages, and what is there stays where it is. */
#include "core_harness.h"
#include "pages/order.h"
#include "replica/complete_pages.h"
#include "ring/page.h"
#include "shared/shard_state.h"

#include <stdio.h>

static const struct rig_options small_records = {.collection_bytes = 100, .page_bytes = 100};

static void both_store(struct rig *rig) {
    answer(rig, 'B', "stored");
    answer(rig, 'C', "stored");
    disk_done(rig);
}

/* k holds the field f. */
static struct rig *rig_with_a_hash(struct rig_options options) {
    struct rig *rig = rig_new(options);
    client(rig, "HSET k f v");
    answer(rig, 'B', "absent");
    both_store(rig);
    rig_forget(rig);
    return rig;
}

/* It holds g too, which was too much for one record. */
static struct rig *rig_with_a_large_hash(void) {
    struct rig *rig = rig_with_a_hash(small_records);
    client(rig, "HSET k g w*80");
    both_store(rig);
    rig_forget(rig);
    return rig;
}

/* That has the field h. */
static struct rig *rig_with_a_page(void) {
    struct rig *rig = rig_with_a_large_hash();
    client(rig, "HSET k h x");
    answer(rig, 'B', "same");
    answer(rig, 'B', "absent");
    both_store(rig);
    return rig;
}

static void the_write_that_is_too_much_says_that_the_hash_is_split(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_hash(small_records);
    client(rig, "HSET k g w*80");
    says(rig, "B: change k split a2!=g:w*80", "C: change k split a2!=g:w*80");
    answer(rig, 'B', "stored");
    says(rig, "disk: write k split a1=f:v & a2=g:w*80");
    disk_done(rig);
    says(rig, "client: :1");
    rig_free(rig);
}

static void nothing_is_split_while_somebody_does_not_know_pages(void **state) {
    (void)state;
    struct rig_options options = small_records;
    options.protocol = PROTOCOL_WITH_PAGES - 1;
    struct rig *rig = rig_with_a_hash(options);
    client(rig, "HSET k g w*80");
    says(rig, "B: change k a2!=g:w*80", "C: change k a2!=g:w*80");
    rig_free(rig);
}

/* Of a page that is not there nothing is known yet, so it is read first. */
static void a_new_field_goes_to_its_page(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_large_hash();
    client(rig, "HSET k h x");
    says(rig, "B: read k"); /* it may have been deleted; that is asked once */
    answer(rig, 'B', "same");
    says(rig, "B: read k/9");
    answer(rig, 'B', "absent");
    says(rig, "disk: write k/9 aa1=h:x", "B: put k/9 aa1=h:x", "C: put k/9 aa1=h:x");
    answer(rig, 'B', "stored");
    disk_done(rig);
    says(rig, "client: :1");
    disk_has(rig, "k", "split a1=f:v & a2=g:w*80");
    rig_free(rig);
}

static void a_field_of_the_root_is_read_and_written_through_its_page(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_large_hash();
    client(rig, "HGET k f");
    says(rig, "B: read k"); /* which tells that it is split; that is remembered */
    answer(rig, 'B', "same");
    says(rig, "B: read k/a");
    answer(rig, 'B', "same");
    says(rig, "client: v");
    client(rig, "HSET k f new");
    says(rig, "B: change k/a aa1=f:new over a1", "C: change k/a aa1=f:new over a1");
    both_store(rig);
    says(rig, "disk: write k/a aa1=f:new over a2", "client: :0");
    client(rig, "HGET k f");
    answer(rig, 'B', "same");
    says(rig, "B: read k/a", "client: new");
    rig_free(rig);
}

static bool is_complete(struct rig *rig, struct view field) {
    struct page_place place = page_place_at(page_hash(field), 1);
    return complete_pages_has(rig->shard, page_name(rig_key_name(rig, "k"), place, &rig->shard->scratch));
}

/* B writes to the root, as if that were all there is. */
static void who_has_not_heard_of_the_split_is_heard(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_page();
    client(rig, "HSET k h y"); /* with this write the page says all that the root does of h */
    both_store(rig);
    pass_ms(rig, 10);
    client(rig, "HGET k h");
    answer(rig, 'B', "same");
    assert_true(is_complete(rig, VIEW("h")));
    rig_forget(rig);
    peer_puts(rig, 'B', "k", "a1=f:v & b1=h:later", 0);
    says(rig, "disk: write k split a1=f:v & a2=g:w*80 & b1=h:later");
    disk_done(rig);
    says(rig, "B: stored");
    assert_false(is_complete(rig, VIEW("h")));
    client(rig, "HGET k h");
    says(rig, "B: read k");
    answer(rig, 'B', "same");
    says(rig, "B: read k/9");
    answer(rig, 'B', "same");
    says(rig, "client: later");
    rig_free(rig);
}

/* h was removed before the hash was split, and B has not heard of that. */
static void what_was_removed_from_the_root_is_gone_from_its_pages(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    disk_holds(rig, "k", "split d1=f:v over b1");
    peer_reads(rig, 'B', "k/9", "b1=h:x");
    says(rig, "B: object  over b1 d1");
    peer_reads(rig, 'B', "k/9", NULL);
    says(rig, "B: object  over b1 d1");
    peer_reads(rig, 'B', "k/9", "absent");
    says(rig, "B: absent");
    peer_puts(rig, 'B', "k/9", "b1=h:x & b2=h:y", 0);
    says(rig, "disk: write k/9 b2=h:y over d1");
    rig_free(rig);
}

/* Others went on without it, and it is deleted: a field that is added makes it anew. */
static void a_node_that_stood_still_asks_whether_the_hash_is_there(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_page();
    client(rig, "HSET k h y");
    both_store(rig);
    pause_ms(rig, 600);
    rig_forget(rig);
    rig->asked_count = 0; /* what it reads anew by itself is of no interest */
    client(rig, "HSET k h z");
    says(rig, "B: read k");
    answer(rig, 'B', "object split b1=(deleted) over a2");
    says(rig, "disk: write k split b1=(deleted) over a2", "disk: write k split a3=h:z & b1=(deleted)",
         "B: put k split a3=h:z & b1=(deleted)", "C: put k split a3=h:z & b1=(deleted)");
    rig_free(rig);
}

/* With the page goes what was known of its root, which has to be read again before B's answer counts. */
static void a_page_that_is_damaged_when_an_answer_comes_ends_nothing(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_page();
    client(rig, "HGET k h");
    rig_forget(rig);
    disk_damaged(rig, "k/9");
    disk_slow(rig, "k");
    answer(rig, 'B', "object b1=h:y");
    says(rig, "disk: remove k/9", "disk: read k");
    rig_forget(rig);
    disk_found(rig, "k");
    disk_done(rig);
    disk_has(rig, "k/9", "b1=h:y");
    rig_free(rig);
}

/* The write that split it was lost. Until the next beat a full buffer may have dropped its record again. */
static void what_is_above_a_page_is_said_to_be_split_as_soon_as_it_is_read(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_hash(small_records);
    peer_puts(rig, 'B', "k/9", "b1=h:y", 0);
    disk_done(rig);
    disk_slow(rig, "k");
    pass_ms(rig, 200);
    disk_has(rig, "k", "a1=f:v");
    disk_found(rig, "k");
    disk_has(rig, "k", "split a1=f:v");
    rig_free(rig);
}

/* The page is split, and the disk takes its time to tell what it has below that. */
static bool order_outlasts_a_split(const char *below) {
    struct rig *rig = rig_with_a_page();
    struct view root = rig_key_name(rig, "k");
    order_new(rig->shard, root, rig_partition(rig, "k"), VALUE_FIELD)->is_ready = true;
    if (below != NULL) {
        disk_holds(rig, "k/93", below);
    }
    disk_slow(rig, "k/93");
    peer_puts(rig, 'B', "k/9", "split b1=h:y", 0);
    assert_non_null(order_find(rig->shard, root));
    disk_found(rig, "k/93");
    bool outlasts = order_find(rig->shard, root) != NULL;
    rig_free(rig);
    return outlasts;
}

static void a_split_costs_the_order_only_where_pages_were_below_already(void **state) {
    (void)state;
    assert_true(order_outlasts_a_split(NULL));
    assert_false(order_outlasts_a_split("c1=i:z"));
}

/* The flush took the root and k/9, and not what was written below them just behind it. */
static void a_page_that_outlasts_a_flush_gets_forebears_again(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    peer_fence_flushed(rig, 'B', -10);
    disk_done(rig);
    peer_puts(rig, 'B', "k/93", "b1=h:y", 0);
    disk_done(rig);
    rig_forget(rig);
    pass_ms(rig, 100);
    says(rig, "B: read k/9");
    answer(rig, 'B', "absent");
    pass_ms(rig, 100);
    both_store(rig);
    pass_ms(rig, 100);
    disk_has(rig, "k/9", "split a1=(deleted)");
    rig_free(rig);
}

static void a_forebear_that_others_have_is_read_and_not_written(void **state) {
    (void)state;
    struct rig *rig = rig_new(small_records);
    peer_fence_flushed(rig, 'B', -10);
    disk_done(rig);
    peer_puts(rig, 'B', "k/93", "b1=h:y", 0);
    pass_ms(rig, 100);
    answer(rig, 'B', "object split c1=i:z");
    pass_ms(rig, 300);
    disk_has(rig, "k/9", "split c1=i:z");
    rig_free(rig);
}

/* Other owners take what this one cannot: its order would count what is gone, and lack what has come. */
static void a_write_that_is_missed_costs_the_order(void **state) {
    (void)state;
    for (int way = 0; way < 3; way++) {
        struct rig *rig = rig_with_a_page();
        struct view root = rig_key_name(rig, "k");
        order_new(rig->shard, root, rig_partition(rig, "k"), VALUE_FIELD)->is_ready = true;
        rig->shard->load.disk_is_full = way == 0;
        rig->disk.is_behind = way == 1;
        if (way == 2) {
            disk_unreadable(rig, "k/9");
        }
        peer_puts(rig, 'B', "k/9", "b1=h:y", 0);
        assert_true(was_said(rig, "B: failed"));
        assert_null(order_find(rig->shard, root));
        rig_free(rig);
    }
}

static void elements_are_counted_where_they_are_written(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_page();
    order_new(rig->shard, rig_key_name(rig, "k"), rig_partition(rig, "k"), VALUE_FIELD)->is_ready = true;
    rig->shard->has_failed_store = true;
    rig_forget(rig);
    client(rig, "HLEN k");
    assert_false(was_said(rig, "client: "));
    answer(rig, 'B', "done, replies :3\r\n");
    assert_true(was_said(rig, "client: :3"));
    rig_free(rig);
}

/* The field that lies in the same page of the first level as h, from that number on. */
static int field_beside(int from, char *name, size_t size) {
    struct page_place place = page_place_at(page_hash(VIEW("h")), 1);
    do {
        snprintf(name, size, "f%d", from++);
    } while (!page_place_contains(place, page_hash(view_of_string(name))));
    return from;
}

static void who_waits_for_a_page_that_is_split_goes_below_at_once(void **state) {
    (void)state;
    char names[4][16];
    struct rig *rig = rig_with_a_page();
    for (int i = 0, from = 0; i < 4; i++) {
        from = field_beside(from, names[i], sizeof(names[i]));
    }
    client(rig, "HSET k %s v %s w*80", names[0], names[1]);
    client_of(rig, 1, "HDEL k %s", names[2]);
    client_of(rig, 2, "HDEL k %s", names[3]);
    rig_forget(rig);
    both_store(rig);
    assert_true(was_said(rig, "disk: write k/9 split"));
    assert_false(was_said(rig, "read k/9\n"));
    assert_true(was_said(rig, "read k/9"));
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_write_that_is_too_much_says_that_the_hash_is_split),
        cmocka_unit_test(nothing_is_split_while_somebody_does_not_know_pages),
        cmocka_unit_test(a_new_field_goes_to_its_page),
        cmocka_unit_test(a_field_of_the_root_is_read_and_written_through_its_page),
        cmocka_unit_test(who_has_not_heard_of_the_split_is_heard),
        cmocka_unit_test(what_was_removed_from_the_root_is_gone_from_its_pages),
        cmocka_unit_test(a_node_that_stood_still_asks_whether_the_hash_is_there),
        cmocka_unit_test(a_page_that_is_damaged_when_an_answer_comes_ends_nothing),
        cmocka_unit_test(what_is_above_a_page_is_said_to_be_split_as_soon_as_it_is_read),
        cmocka_unit_test(a_split_costs_the_order_only_where_pages_were_below_already),
        cmocka_unit_test(a_page_that_outlasts_a_flush_gets_forebears_again),
        cmocka_unit_test(a_forebear_that_others_have_is_read_and_not_written),
        cmocka_unit_test(a_write_that_is_missed_costs_the_order),
        cmocka_unit_test(elements_are_counted_where_they_are_written),
        cmocka_unit_test(who_waits_for_a_page_that_is_split_goes_below_at_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
