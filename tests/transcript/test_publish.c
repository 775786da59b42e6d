/* The way of a published message from node to node (queries/publish.h). A is the sequencer while it is reachable. */
#include "core_harness.h"
#include "queries/publish.h"
#include "shared/shard_state.h"

static const struct message_publish message = {.channel = {(const uint8_t *)"a", 1},
                                               .payload = {(const uint8_t *)"x", 1}};

static void peer_publishes(struct rig *rig, char peer, enum publish_message_kind kind, char origin, uint64_t number) {
    struct buffer series = {0};
    struct buffer frames = {0};
    published_add(&series, &message);
    const uint64_t run = (uint32_t)(origin - 'A') == rig->options.self ? rig->shard->options.run : 7;
    message_encode_publication(
        &frames, kind,
        &(struct message_publication){.position = {.origin = rig->ids[origin - 'A'], .run = run, .number = number},
                                      .contents = buffer_view(&series)});
    peer_sends(rig, peer, 0, false, &frames);
    buffer_release(&series);
    buffer_release(&frames);
}

static void peer_counts(struct rig *rig, char peer, uint64_t number, uint32_t count) {
    struct buffer frames = {0};
    message_encode_subscribers(&frames, &(struct message_subscribers){rig->shard->options.run, number, count});
    peer_sends(rig, peer, 0, false, &frames);
    buffer_release(&frames);
}

static struct rig *rig_with_subscriber(struct rig_options options) {
    struct rig *rig = rig_new(options);
    client_of(rig, 1, "SUBSCRIBE a");
    rig_forget(rig);
    return rig;
}

static void the_reply_counts_the_subscribers_of_all_nodes(void **state) {
    (void)state;
    struct rig *rig = rig_with_subscriber((struct rig_options){0});
    client(rig, "PUBLISH a x");
    says(rig, "B bulk: deliver #1, publish a x", "C bulk: deliver #1, publish a x", "client 1: [message, a, x]");
    peer_counts(rig, 'B', 1, 2);
    peer_counts(rig, 'B', 1, 2);
    says_nothing(rig);
    peer_counts(rig, 'C', 1, 4);
    says(rig, "client: :7");
    client(rig, "SPUBLISH a x");
    peer_counts(rig, 'C', 2, 0);
    rig_forget(rig);
    peer_dies(rig, 'B');
    says(rig, "client: :0");
    rig_free(rig);
}

static void the_sequencer_passes_a_publication_on(void **state) {
    (void)state;
    struct rig *rig = rig_with_subscriber((struct rig_options){0});
    peer_publishes(rig, 'C', MESSAGE_TO_SEQUENCE, 'C', 1);
    says(rig, "B bulk: deliver #1, publish a x", "C: #1 has 1 subscribers", "C bulk: deliver #1, publish a x",
         "client 1: [message, a, x]");
    peer_publishes(rig, 'C', MESSAGE_PUBLICATION, 'C', 1);
    says_nothing(rig);
    rig_free(rig);
}

static void an_overdue_publication_is_sent_directly(void **state) {
    (void)state;
    struct rig *rig = rig_with_subscriber((struct rig_options){.self = 1});
    client(rig, "PUBLISH a x");
    says(rig, "A bulk: sequence #1, publish a x");
    pass_ms(rig, FEED_PATIENCE_MS + 1);
    says(rig, "A bulk: deliver #1, publish a x", "C bulk: deliver #1, publish a x", "client 1: [message, a, x]");
    client_of(rig, 2, "PUBLISH a x");
    peer_publishes(rig, 'A', MESSAGE_PUBLICATION, 'B', 1);
    peer_counts(rig, 'C', 1, 1);
    says_nothing(rig);
    pass_ms(rig, FEED_PATIENCE_MS + 1);
    says(rig, "A bulk: sequence #2, publish a x", "A bulk: settled up to #0", "A bulk: deliver #1, publish a x",
         "A bulk: deliver #2, publish a x", "client: :2");
    rig_free(rig);
}

static void a_publisher_waits_for_the_slowest_node(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    struct buffer request = {0};
    buffer_append_view(&request, VIEW("*3\r\n$7\r\nPUBLISH\r\n$1\r\na\r\n$4194304\r\n"));
    memset(buffer_reserve(&request, PUBLISH_WINDOW_BYTES), 'x', PUBLISH_WINDOW_BYTES);
    buffer_commit(&request, PUBLISH_WINDOW_BYTES);
    buffer_append_view(&request, VIEW("\r\n"));
    client_sends_bytes(rig, 0, buffer_view(&request));
    assert_true(was_said(rig, "C bulk: deliver #1"));
    rig_forget(rig);
    client_of(rig, 1, "PUBLISH a x");
    peer_counts(rig, 'B', 1, 0);
    says_nothing(rig);
    peer_counts(rig, 'C', 1, 0);
    says(rig, "B bulk: deliver #2, publish a x", "C bulk: deliver #2, publish a x", "client: :0");
    buffer_release(&request);
    rig_free(rig);
}

static void a_publication_is_not_delivered_ahead_of_a_missing_one(void **state) {
    (void)state;
    struct rig *rig = rig_with_subscriber((struct rig_options){.self = 1});
    peer_publishes(rig, 'A', MESSAGE_PUBLICATION, 'C', 2);
    pass_ms(rig, 100);
    says(rig, "C: has up to #0");
    peer_publishes(rig, 'C', MESSAGE_PUBLICATION, 'C', 1);
    peer_publishes(rig, 'C', MESSAGE_PUBLICATION, 'C', 2);
    says(rig, "C: #1 has 1 subscribers", "client 1: [message, a, x]", "C: #2 has 1 subscribers",
         "client 1: [message, a, x]");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_reply_counts_the_subscribers_of_all_nodes),
        cmocka_unit_test(the_sequencer_passes_a_publication_on),
        cmocka_unit_test(an_overdue_publication_is_sent_directly),
        cmocka_unit_test(a_publisher_waits_for_the_slowest_node),
        cmocka_unit_test(a_publication_is_not_delivered_ahead_of_a_missing_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
