/* What the whole cluster has, told by one node: how the answers of several owners become one (queries/census.h). */
#include "core_harness.h"
#include "front/scripts/lookup.h"
#include "replica/sync/trees.h"
#include "shared/shard_state.h"
#include "wire/message.h"
#include "wire/operations/share_message.h"

#include <stdio.h>

enum { SURELY_READ_MS = 2000 };

static const char asked_b[] = "B: operation list , hopped";
static const char asked_c[] = "C: operation list , hopped";

/* Its disk has that object of k, if any, and it has read it. */
static struct rig *with(const char *object, struct rig_options options) {
    options.answers_for_cluster = true;
    options.holds_scans = true;
    struct rig *rig = rig_new(options);
    if (object != NULL) {
        disk_holds(rig, "k", object);
    }
    rig->holds_scans = false;
    rig->disk.writes_at_once = true;
    pass_ms(rig, SURELY_READ_MS);
    rig_forget(rig);
    return rig;
}

/* The peer answers the oldest question that it was asked. It lacks nothing, and tells all that it was asked for except
 * the partitions whose roots it sends. */
static void shares(struct rig *rig, char peer, struct share share) {
    struct buffer object = {0};
    struct buffer frames = {0};
    struct asked *asked = NULL;
    for (size_t i = rig->asked_count; i > 0; i--) {
        bool is_it = rig->asked[i - 1].peer == peer && !rig->asked[i - 1].is_answered;
        asked = is_it ? &rig->asked[i - 1] : asked;
    }
    assert_non_null(asked);
    asked->is_answered = true;
    struct reader roots = reader_of(share.roots);
    for (struct share_root root; share_next_root(&roots, &root);) {
        asked->partitions[root.partition / 8] &= (uint8_t)~(1U << root.partition % 8);
    }
    share.author = rig->ids[peer - 'A'];
    share.told = view_of(asked->partitions, sizeof(asked->partitions));
    share.sure = share.told;
    share_encode(&object, &share);
    struct message_result message = {.request = asked->request, .result = {.object = buffer_view(&object)}};
    message_encode_result(&frames, &message);
    peer_sends(rig, peer, 0, false, &frames);
    buffer_release(&frames);
    buffer_release(&object);
}

static void tells(struct rig *rig, char peer, struct position reached, const struct buffer *entries) {
    shares(rig, peer, (struct share){.reached = reached, .entries = buffer_view(entries)});
}

static const struct position the_end = {.partition = RIG_PARTITIONS};

/* So many milliseconds from now. */
static void tells_of_k_until(struct rig *rig, char peer, int64_t ms, bool is_shown, struct position reached) {
    struct wall_time wall = {(uint64_t)((int64_t)rig->moment.wall.ms + ms)};
    struct buffer entries = {0};
    share_write_key(&entries, &(struct share_key){.time = hybrid_time_of_wall(wall).value,
                                                  .is_shown = is_shown,
                                                  .key = rig_key_name(rig, "k")});
    tells(rig, peer, reached, &entries);
    buffer_release(&entries);
}

static void tells_of_k(struct rig *rig, char peer, int64_t ms, bool is_shown) {
    tells_of_k_until(rig, peer, ms, is_shown, the_end);
}

static void counts_k(struct rig *rig, char peer, uint32_t keys) {
    struct buffer entries = {0};
    share_write_count(&entries, (struct share_count){rig_partition(rig, "k").value, keys, 0});
    tells(rig, peer, the_end, &entries);
    buffer_release(&entries);
}

static void says_with_k(struct rig *rig, bool has_k) {
    char line[96];
    struct view name = rig_key_name(rig, "k");
    (void)snprintf(line, sizeof(line), "client: [0, [%.*s]]", has_k ? (int)name.size : 0, (const char *)name.data);
    says(rig, line);
}

static uint64_t *own_root(struct rig *rig) {
    return &rig->shard->trees->roots[rig_partition(rig, "k").value];
}

static void sends_root(struct rig *rig, char peer, uint64_t root) {
    struct buffer roots = {0};
    for (int repeat = 0; repeat < 2; repeat++) {
        share_write_root(&roots, (struct share_root){rig_partition(rig, "k").value, root});
    }
    shares(rig, peer, (struct share){.reached = the_end, .roots = buffer_view(&roots)});
    buffer_release(&roots);
}

/* One peer has all partitions, so one message will do. Storage answers this node's own scans a moment later. */
static void scan(struct rig *rig) {
    client(rig, "SCAN 0");
    says(rig, asked_c);
    pass_ms(rig, 200);
    says_nothing(rig);
}

static void of_three_counts_the_middle_one_is_told(void **state) {
    (void)state;
    struct rig *rig = with(NULL, (struct rig_options){0});
    client(rig, "DBSIZE");
    says(rig, asked_b, asked_c);
    counts_k(rig, 'B', 7);
    says_nothing(rig);
    counts_k(rig, 'C', 2);
    says(rig, "client: :2");
    client(rig, "DBSIZE");
    rig_forget(rig);
    counts_k(rig, 'B', 7);
    tells(rig, 'C', the_end, &(struct buffer){0}); /* an empty partition has no entry */
    says(rig, "client: :0");
    rig_free(rig);
}

/* An owner that was away has neither heard of what was written meanwhile nor of what was deleted. */
static void the_later_copy_says_whether_there_is_a_key(void **state) {
    (void)state;
    struct rig *rig = with("b1=x", (struct rig_options){0});
    scan(rig);
    tells_of_k(rig, 'C', 60000, false);
    says_with_k(rig, false);
    scan(rig);
    tells_of_k(rig, 'C', -60000, false);
    says_with_k(rig, true);
    rig_free(rig);
    rig = with("b1=(deleted)", (struct rig_options){0});
    scan(rig);
    tells_of_k(rig, 'C', 60000, true);
    says_with_k(rig, true);
    rig_free(rig);
}

static void a_verifier_with_the_same_root_lists_nothing(void **state) {
    (void)state;
    struct rig *rig = with("b1=x", (struct rig_options){0});
    scan(rig);
    sends_root(rig, 'C', *own_root(rig));
    says_with_k(rig, true);
    rig_free(rig);
}

/* It has the whole deadline again, however long the first round took. */
static void a_verifier_with_another_root_is_asked_for_its_keys(void **state) {
    (void)state;
    struct rig *rig = with("b1=x", (struct rig_options){0});
    scan(rig);
    pass_ms(rig, rig->shard->options.deadline_ms - 250);
    sends_root(rig, 'C', *own_root(rig) + 1);
    says(rig, asked_c);
    pass_ms(rig, 200);
    tells_of_k(rig, 'C', 60000, false);
    says_with_k(rig, false);
    rig_free(rig);
}

/* The scan may have missed a write that has arrived since it began. */
static void a_root_from_after_the_scan_began_does_not_match(void **state) {
    (void)state;
    struct rig *rig = with("b1=x", (struct rig_options){0});
    client(rig, "SCAN 0");
    says(rig, asked_c);
    sends_root(rig, 'C', ++*own_root(rig));
    pass_ms(rig, 200);
    says(rig, asked_c);
    rig_free(rig);
}

static void for_one_that_dies_another_is_asked(void **state) {
    (void)state;
    struct rig *rig = with(NULL, (struct rig_options){0});
    scan(rig);
    peer_dies(rig, 'C');
    says(rig, asked_b);
    tells_of_k(rig, 'B', 0, true);
    says_with_k(rig, true);
    rig_free(rig);
}

static void without_a_quorum_nothing_is_told(void **state) {
    (void)state;
    struct rig *rig = with(NULL, (struct rig_options){0});
    peer_dies(rig, 'B');
    peer_dies(rig, 'C');
    rig_forget(rig);
    client(rig, "SCAN 0");
    pass_ms(rig, 200);
    says(rig, "client: -NOQUORUM...");
    client(rig, "DBSIZE");
    says(rig, "client: -NOQUORUM...");
    rig_free(rig);
}

/* What one of them tells beyond the place that another has reached is asked for again from there on, and told once. */
static void nothing_is_told_beyond_the_least_place_reached(void **state) {
    (void)state;
    struct rig *rig = with(NULL, (struct rig_options){0});
    uint32_t partition = rig_partition(rig, "k").value;
    assert_int_not_equal(partition, 0);
    scan(rig);
    tells_of_k_until(rig, 'C', 0, true, (struct position){.partition = partition});
    says(rig, asked_b);
    pass_ms(rig, 200);
    tells_of_k(rig, 'B', 0, true);
    says_with_k(rig, true);
    rig_free(rig);
}

/* ---- texts of scripts ---- */

#define RETURN_1 "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
static const char no_script[] = "client: -NOSCRIPT No matching script. Please use EVAL.";

/* Two threads of the peer answer its oldest question; the second has the text, if any. */
static void tells_text(struct rig *rig, char peer, const char *text) {
    struct buffer object = {0};
    struct buffer frames = {0};
    struct asked *asked = NULL;
    for (size_t i = rig->asked_count; i > 0; i--) {
        bool is_it = rig->asked[i - 1].peer == peer && !rig->asked[i - 1].is_answered;
        asked = is_it ? &rig->asked[i - 1] : asked;
    }
    assert_non_null(asked);
    asked->is_answered = true;
    write_sized(&object, (struct view){0});
    write_varint(&object, text == NULL ? 0 : 1 + strlen(text));
    if (text != NULL) {
        write_u8(&object, 1);
        buffer_append_view(&object, view_of_string(text));
    }
    struct message_result message = {.request = asked->request, .result = {.object = buffer_view(&object)}};
    message_encode_result(&frames, &message);
    peer_sends(rig, peer, 0, false, &frames);
    buffer_release(&frames);
    buffer_release(&object);
}

/* The first that has it is enough, and nobody is asked again. */
static void a_text_is_taken_from_whoever_has_it(void **state) {
    (void)state;
    struct rig *rig = with("b1=x", (struct rig_options){0});
    client(rig, "EVALSHA " RETURN_1 " 1 k");
    says(rig, asked_b, asked_c);
    tells_text(rig, 'C', "return 1");
    says(rig, "client: :1");
    tells_text(rig, 'B', "return 1");
    says_nothing(rig);

    client(rig, "EVALSHA " RETURN_1 " 1 k");
    says(rig, "client: :1");
    rig_free(rig);
}

static void a_text_that_nobody_has(void **state) {
    (void)state;
    struct rig *rig = with(NULL, (struct rig_options){0});
    client(rig, "EVALSHA " RETURN_1 " 0");
    says(rig, asked_b, asked_c);
    tells_text(rig, 'B', NULL);
    says_nothing(rig);
    tells_text(rig, 'C', NULL);
    says(rig, no_script);
    rig_free(rig);
}

static void for_a_silent_node_a_text_waits_briefly(void **state) {
    (void)state;
    struct rig *rig = with(NULL, (struct rig_options){0});
    client(rig, "EVALSHA " RETURN_1 " 0");
    says(rig, asked_b, asked_c);
    tells_text(rig, 'B', NULL);
    pass_ms(rig, LOOKUP_MS - 1);
    says_nothing(rig);
    pass_ms(rig, 2);
    says(rig, no_script);
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(of_three_counts_the_middle_one_is_told),
        cmocka_unit_test(the_later_copy_says_whether_there_is_a_key),
        cmocka_unit_test(a_verifier_with_the_same_root_lists_nothing),
        cmocka_unit_test(a_verifier_with_another_root_is_asked_for_its_keys),
        cmocka_unit_test(a_root_from_after_the_scan_began_does_not_match),
        cmocka_unit_test(for_one_that_dies_another_is_asked),
        cmocka_unit_test(without_a_quorum_nothing_is_told),
        cmocka_unit_test(nothing_is_told_beyond_the_least_place_reached),
        cmocka_unit_test(a_text_is_taken_from_whoever_has_it),
        cmocka_unit_test(a_text_that_nobody_has),
        cmocka_unit_test(for_a_silent_node_a_text_waits_briefly),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
