/* One shard as the relay, the acceptor and the dialer of tunnels (links/tunnel.h, links/path.h). The scenarios in
 * cut_links/ run whole tunnels. */
#include "core_harness.h"
#include "links/path.h"
#include "links/tunnel.h"

static const uint8_t zeros[TUNNEL_PIECE_BYTES_MAX];

static struct rig *rig_with(struct rig_options options) {
    struct rig *rig = rig_new(options);
    rig->keeps_tunnels = true;
    pass_ms(rig, 2 * HEARTBEAT_MS);
    rig->sent_count = 0;
    return rig;
}

static void tell(struct rig *rig, char peer, struct message_tunnel message) {
    struct buffer frames = {0};
    message_encode_tunnel(&frames, &message);
    peer_sends(rig, peer, 0, false, &frames);
    buffer_release(&frames);
}

static void open_to(struct rig *rig, char peer, enum tunnel_verb verb, uint64_t id, char node) {
    tell(rig, peer, (struct message_tunnel){.verb = verb, .id = id, .node = rig->ids[node - 'A'], .shard_count = 1});
}

static struct message_tunnel decode(const struct sent_message *sent) {
    struct message_tunnel message;
    assert_true(message_decode_tunnel(view_from(sent->frame, FRAME_HEADER_BYTES), &message));
    return message;
}

/* Removes the oldest TUNNEL message to the peer. Its verb is TUNNEL_VERB_COUNT if there is none. */
static struct message_tunnel take(struct rig *rig, char peer) {
    for (size_t i = 0; i < rig->sent_count; i++) {
        if (rig->sent[i].kind == MESSAGE_TUNNEL && rig->sent[i].peer == peer) {
            const struct message_tunnel message = decode(&rig->sent[i]);
            memmove(&rig->sent[i], &rig->sent[i + 1], (--rig->sent_count - i) * sizeof(rig->sent[0]));
            return message;
        }
    }
    return (struct message_tunnel){.verb = TUNNEL_VERB_COUNT};
}

static struct message_tunnel expect(struct rig *rig, char peer, enum tunnel_verb verb) {
    const struct message_tunnel message = take(rig, peer);
    assert_int_equal(message.verb, verb);
    return message;
}

static void send_data(struct rig *rig, char peer, uint64_t id, uint64_t offset, struct view bytes) {
    tell(rig, peer, (struct message_tunnel){.verb = TUNNEL_DATA, .id = id, .offset = offset, .bytes = bytes});
}

/* ---- the relay: A, between B and C ---- */

enum { ID_OF_B = 2 };

/* Returns the tunnel's id at C. */
static uint64_t open_through(struct rig *rig) {
    open_to(rig, 'B', TUNNEL_OPEN, ID_OF_B, 'C');
    const struct message_tunnel incoming = expect(rig, 'C', TUNNEL_INCOMING);
    assert_true(node_id_equal(incoming.node, rig->ids[1]));
    tell(rig, 'C', (struct message_tunnel){.verb = TUNNEL_ACCEPT, .id = incoming.id});
    assert_int_equal(expect(rig, 'B', TUNNEL_ACCEPT).id, ID_OF_B);
    return incoming.id;
}

static void expect_both_closed(struct rig *rig) {
    expect(rig, 'B', TUNNEL_CLOSE);
    expect(rig, 'C', TUNNEL_CLOSE);
    assert_true(list_empty(&rig_link(rig, 'B', 0, false)->link->carried));
    assert_true(list_empty(&rig_link(rig, 'C', 0, false)->link->carried));
}

static void a_relay_forwards_one_window_beyond_the_credit(void **state) {
    (void)state;
    struct rig *rig = rig_with((struct rig_options){0});
    const uint64_t id = open_through(rig);
    uint64_t offset = 0;
    for (; offset < TUNNEL_WINDOW_BYTES + sizeof(zeros); offset += sizeof(zeros)) {
        if (offset == TUNNEL_WINDOW_BYTES) {
            tell(rig, 'C', (struct message_tunnel){.verb = TUNNEL_CREDIT, .id = id, .offset = sizeof(zeros)});
            assert_int_equal(expect(rig, 'B', TUNNEL_CREDIT).offset, sizeof(zeros));
        }
        send_data(rig, 'B', ID_OF_B, offset, view_of(zeros, sizeof(zeros)));
        assert_int_equal(expect(rig, 'C', TUNNEL_DATA).offset, offset);
    }
    send_data(rig, 'B', ID_OF_B, offset, VIEW("x"));
    expect_both_closed(rig);
    rig_free(rig);
}

static void a_gap_or_a_credit_for_unsent_bytes_closes_the_tunnel(void **state) {
    (void)state;
    struct rig *rig = rig_with((struct rig_options){0});
    (void)open_through(rig);
    send_data(rig, 'B', ID_OF_B, 1, VIEW("x"));
    expect_both_closed(rig);
    tell(rig, 'C', (struct message_tunnel){.verb = TUNNEL_CREDIT, .id = open_through(rig), .offset = 1});
    expect_both_closed(rig);
    rig_free(rig);
}

static void a_relay_keeps_one_tunnel_for_a_lane(void **state) {
    (void)state;
    struct rig *rig = rig_with((struct rig_options){0});
    (void)open_through(rig);
    open_to(rig, 'B', TUNNEL_OPEN, ID_OF_B + 2, 'C');
    assert_int_equal(expect(rig, 'B', TUNNEL_CLOSE).id, ID_OF_B);
    expect(rig, 'C', TUNNEL_CLOSE);
    expect(rig, 'C', TUNNEL_INCOMING);
    rig_free(rig);
}

static void a_relay_reports_a_lost_carrier_and_refuses_a_peer_that_it_misses(void **state) {
    (void)state;
    struct rig *rig = rig_with((struct rig_options){.members = 4});
    (void)open_through(rig);
    peer_dies(rig, 'C');
    expect(rig, 'B', TUNNEL_CLOSE);
    rig->is_silent[3] = true;
    pass_ms(rig, SILENCE_MS - HEARTBEAT_MS);
    for (const char *target = "ABCD"; *target != '\0'; target++) {
        rig->sent_count = 0;
        open_to(rig, 'B', TUNNEL_OPEN, ID_OF_B, *target);
        expect(rig, 'B', TUNNEL_CLOSE);
        assert_int_equal(rig->sent_count, 0);
    }
    rig_free(rig);
}

static void a_relay_refuses_two_peers_of_another_region(void **state) {
    (void)state;
    struct rig *rig = rig_with((struct rig_options){.members = 4, .regions = 2, .replicas = 2});
    open_to(rig, 'C', TUNNEL_OPEN, 2, 'D');
    expect(rig, 'C', TUNNEL_CLOSE);
    open_to(rig, 'C', TUNNEL_OPEN, 4, 'B');
    expect(rig, 'B', TUNNEL_INCOMING);
    rig_free(rig);
}

/* ---- the acceptor: C, with B as the relay ---- */

static struct rig *acceptor_with_tunnel_of_a(void) {
    struct rig *rig = rig_with((struct rig_options){.members = 4, .self = 2});
    rig->shows_links = true;
    open_to(rig, 'B', TUNNEL_INCOMING, 1, 'A');
    expect(rig, 'B', TUNNEL_ACCEPT);
    return rig;
}

static void a_tunnel_needs_the_whole_handshake(void **state) {
    (void)state;
    struct rig *rig = acceptor_with_tunnel_of_a();
    struct buffer frames = {0};
    message_encode_tunnel(&frames, &(struct message_tunnel){.verb = TUNNEL_OPEN, .id = 1, .node = rig->ids[3]});
    send_data(rig, 'B', 1, 0, buffer_view(&frames));
    says(rig, "refused: the connection did not start with a handshake");
    expect(rig, 'B', TUNNEL_CLOSE);
    assert_int_equal(rig->sent_count, 0);
    buffer_release(&frames);
    rig_free(rig);
}

/* Sends HELLO as that member, a proof by these secrets, and STATE. */
static void greet_in_tunnel(struct rig *rig, char member, const struct token_secrets *secrets) {
    struct message_hello hello = rig_hello(rig, member, 0, false);
    hello.to = rig->ids[rig->options.self];
    struct buffer frames = {0};
    message_encode_hello(&frames, &hello);
    const size_t offset = buffer_size(&frames);
    send_data(rig, 'B', 1, 0, buffer_view(&frames));
    struct view answer = expect(rig, 'B', TUNNEL_DATA).bytes;
    struct frame question;
    assert_true(frame_peek(&answer, &question));
    const struct proof proof =
        proof_make(secrets, PROOF_OF_DIALER, question.body, view_from(buffer_view(&frames), FRAME_HEADER_BYTES));
    buffer_clear(&frames);
    message_encode_proof(&frames, &proof);
    message_encode_state(&frames, &hello);
    send_data(rig, 'B', 1, offset, buffer_view(&frames));
    buffer_release(&frames);
}

static bool is_relayed(const struct rig *rig, char peer) {
    struct member_index relay;
    return peer_find_relay(rig->shard, (struct member_index){(uint16_t)(peer - 'A')}, &relay);
}

static void only_the_named_dialer_with_the_secret_gets_the_lane(void **state) {
    (void)state;
    struct rig *rig = acceptor_with_tunnel_of_a();
    struct token_secrets others = rig->secrets;
    ((uint8_t *)&others.current)[0] ^= 1;
    greet_in_tunnel(rig, 'A', &others);
    says(rig, "other secret A");
    assert_false(is_relayed(rig, 'A'));
    rig_free(rig);

    rig = acceptor_with_tunnel_of_a();
    greet_in_tunnel(rig, 'D', &rig->secrets);
    says(rig, "refused: the peer's certificate names a different node than its handshake");
    assert_false(is_relayed(rig, 'D'));
    rig_free(rig);

    rig = acceptor_with_tunnel_of_a();
    greet_in_tunnel(rig, 'A', &rig->secrets);
    assert_true(is_relayed(rig, 'A'));
    rig_free(rig);
}

static void an_acceptor_refuses_strangers_and_tunnels_that_it_no_longer_wants(void **state) {
    (void)state;
    struct rig *rig = rig_with((struct rig_options){.self = 2});
    tell(rig, 'B', (struct message_tunnel){.verb = TUNNEL_INCOMING, .id = 1, .node = {{'?'}}});
    expect(rig, 'B', TUNNEL_CLOSE);
    tell(rig, 'B',
         (struct message_tunnel){.verb = TUNNEL_INCOMING, .id = 3, .node = rig->ids[0], .is_requested = true});
    expect(rig, 'B', TUNNEL_CLOSE);
    rig_free(rig);
}

/* ---- the dialer: A ---- */

static uint32_t refuse_all_openings(struct rig *rig) {
    uint32_t count = 0;
    for (const char *name = "CDE"; *name != '\0'; name++) {
        const char relay = *name;
        for (struct message_tunnel open = take(rig, relay); open.verb != TUNNEL_VERB_COUNT; open = take(rig, relay)) {
            if (open.verb == TUNNEL_OPEN) {
                count++;
                tell(rig, relay, (struct message_tunnel){.verb = TUNNEL_CLOSE, .id = open.id});
            }
        }
    }
    return count;
}

static void a_dead_peer_is_unreachable_at_once_and_causes_few_attempts(void **state) {
    (void)state;
    enum { SECONDS = 20, LANES = 2, STEP_MS = 10, QUICK_ATTEMPTS = 6 };
    struct rig *rig = rig_with((struct rig_options){.members = 5});
    peer_dies(rig, 'B');
    assert_false(peer_is_alive(rig->shard, (struct member_index){1}));
    uint32_t count = 0;
    for (uint32_t ms = 0; ms < SECONDS * 1000; ms += STEP_MS) {
        pass_ms(rig, STEP_MS);
        count += refuse_all_openings(rig);
        rig->sent_count = 0;
    }
    assert_in_range(count, SECONDS, LANES * (SECONDS + QUICK_ATTEMPTS));
    rig_free(rig);
}

/* ---- any role ---- */

/* Mostly names a tunnel that exists, with an offset that fits, so that the messages reach every state. */
static struct message_tunnel draw_message(struct rig *rig, struct rng *rng, char peer) {
    struct message_tunnel message = {.verb = (enum tunnel_verb)rng_below(rng, TUNNEL_VERB_COUNT),
                                     .id = rng_below(rng, 8),
                                     .node = rig->ids[rng_below(rng, 4)],
                                     .shard = (uint16_t)rng_below(rng, 2),
                                     .shard_count = (uint16_t)rng_below(rng, 3),
                                     .offset = rng_below(rng, 3),
                                     .bytes = view_of(zeros, rng_between(rng, 1, 12))};
    LIST_FOR_EACH (const struct tunnel, leg, on_carrier, &rig_link(rig, peer, 0, false)->link->carried) {
        if (message.verb > TUNNEL_INCOMING && rng_below(rng, 3) != 0) {
            message.id = leg->id;
            message.offset = message.verb == TUNNEL_CREDIT ? leg->sent : leg->received;
        }
    }
    return message;
}

static void random_messages_leave_the_direct_links_up(void **state) {
    (void)state;
    struct rig *rig = rig_with((struct rig_options){.members = 4, .self = 1});
    struct rng rng;
    rng_init(&rng, 1);
    print_message("seed 1\n");
    for (uint32_t step = 0; step < 20000; step++) {
        const char peer = "ACD"[rng_below(&rng, 3)];
        tell(rig, peer, draw_message(rig, &rng, peer));
        pass_ms(rig, rng_below(&rng, 3));
        rig->sent_count = 0;
    }
    assert_int_equal(lanes_reachable_members(rig->shard), 4);
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_relay_forwards_one_window_beyond_the_credit),
        cmocka_unit_test(a_gap_or_a_credit_for_unsent_bytes_closes_the_tunnel),
        cmocka_unit_test(a_relay_keeps_one_tunnel_for_a_lane),
        cmocka_unit_test(a_relay_reports_a_lost_carrier_and_refuses_a_peer_that_it_misses),
        cmocka_unit_test(a_relay_refuses_two_peers_of_another_region),
        cmocka_unit_test(a_tunnel_needs_the_whole_handshake),
        cmocka_unit_test(only_the_named_dialer_with_the_secret_gets_the_lane),
        cmocka_unit_test(an_acceptor_refuses_strangers_and_tunnels_that_it_no_longer_wants),
        cmocka_unit_test(a_dead_peer_is_unreachable_at_once_and_causes_few_attempts),
        cmocka_unit_test(random_messages_leave_the_direct_links_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
