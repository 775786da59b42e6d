/* The peers' ends of the links, and their words. */
#include "core/shard.h"
#include "core_harness.h"
#include "links/lane.h"
#include "members/gossip/gossip.h"
#include "members/gossip/member_records.h"
#include "replica/label.h"
#include "shared/hash_tree.h"
#include "shared/shard_state.h"
#include "transactions/execution/drafts.h"
#include "version/object_codec.h"
#include "wire/links/space_message.h"
#include "wire/members/entry_message.h"
#include "wire/members/requests_message.h"
#include "wire/operations/operation_message.h"
#include "wire/repair/exchange_message.h"
#include "wire/repair/fence_message.h"
#include "wire/transactions/group_message.h"
#include "wire/repair/eviction_message.h"
#include "wire/regions/region_message.h"
#include "wire/regions/region_report.h"
#include "wire/partition_message.h"
#include "wire/links/moving_message.h"
#include "wire/links/tunnel_message.h"
#include "wire/links/unheard_message.h"
#include "wire/members/question_message.h"
#include "wire/repair/recovery_message.h"
#include "wire/operations/share_message.h"

#include "wire/operations/thread_question.h"
#include "wire/members/witness_message.h"

#include <stdio.h>

static size_t index_of(char peer) {
    return (size_t)(peer - 'A');
}

/* ---- what comes from the shard ---- */

static void name_link(const struct fake_link *fake, char *who, size_t size) {
    if (fake->shard == 0) {
        (void)snprintf(who, size, "%c%s", fake->peer, fake->is_bulk ? " bulk" : "");
    } else {
        (void)snprintf(who, size, "%c/%u%s", fake->peer, fake->shard, fake->is_bulk ? " bulk" : "");
    }
}

static void note_partitions(struct asked *asked, const struct message_operation *operation) {
    struct share_ask share;
    if (asked->kind == MESSAGE_OPERATION && share_ask_decode(operation->operation.value, &share)) {
        for (uint32_t bit = 0; bit + share.first < RIG_PARTITIONS; bit++) {
            if (bitmap_has(share.asked, bit)) {
                bitmap_add(asked->partitions, bit);
            }
        }
    }
}

/* Each of a group is answered by itself. */
static void note_group(struct rig *rig, const struct fake_link *fake, struct view body) {
    struct reader reader = reader_of(body);
    struct message_put put;
    while (reader_left(&reader) > 0 && message_decode_put(read_bytes(&reader, read_u32(&reader)), &put)) {
        assert_true(rig->asked_count < RIG_ASKED);
        rig->asked[rig->asked_count++] =
            (struct asked){.peer = fake->peer, .shard = fake->shard, .kind = MESSAGE_PUT, .request = put.request};
    }
}

static void note_asked(struct rig *rig, const struct fake_link *fake, const struct frame *frame) {
    struct message_put put = {0};
    struct message_read read = {0};
    struct message_operation operation = {0};
    uint64_t request = 0;
    if (frame->kind == MESSAGE_PUT && message_decode_put(frame->body, &put)) {
        request = (put.flags & PUT_REPAIR) == 0 ? put.request : 0;
    } else if (frame->kind == MESSAGE_READ && message_decode_read(frame->body, &read)) {
        request = read.request;
    } else if (frame->kind == MESSAGE_OPERATION && message_decode_operation(frame->body, &operation)) {
        request = operation.request;
    } else if (frame->kind == MESSAGE_GROUP) {
        note_group(rig, fake, frame->body);
    }
    if (request != 0) {
        assert_true(rig->asked_count < RIG_ASKED);
        rig->last_wire_id = request;
        rig->asked[rig->asked_count++] =
            (struct asked){.peer = fake->peer, .shard = fake->shard, .kind = frame->kind, .request = request};
        rig->asked[rig->asked_count - 1].operation = operation.operation.kind;
        note_partitions(&rig->asked[rig->asked_count - 1], &operation);
    }
}

static void keep_message(struct rig *rig, const struct fake_link *fake, const struct frame *frame) {
    struct buffer bytes = {0};
    size_t begun = frame_begin(&bytes, frame->kind);
    buffer_append_view(&bytes, frame->body);
    const size_t fields = buffer_size(&bytes);
    buffer_append_view(&bytes, frame->tagged);
    assert_true(frame->tagged.size > 0 ? frame_end_tagged(&bytes, begun, fields) : frame_end(&bytes, begun));
    assert_true(rig->sent_count < RIG_ASKED);
    rig->sent[rig->sent_count++] =
        (struct sent_message){fake->peer, frame->kind, arena_copy(&rig->notation.arena, buffer_view(&bytes))};
    buffer_release(&bytes);
}

static void take_handshake(struct rig *rig, struct fake_link *fake, const struct frame *frame) {
    if (frame->kind == MESSAGE_PROOF) {
        fake->shard_proof = arena_copy(&rig->notation.arena, frame->body);
        assert_true(proof_is_valid(&rig->secrets, fake->is_accepted ? PROOF_OF_ACCEPTOR : PROOF_OF_DIALER,
                                   fake->peer_hello, fake->shard_hello, frame->body));
        return;
    }
    if (frame->kind == MESSAGE_HELLO) {
        fake->shard_hello = arena_copy(&rig->notation.arena, frame->body);
    }
    assert_true(message_decode_hello(fake->shard_hello, &rig->last_hello));
    assert_true(frame->kind == MESSAGE_HELLO || message_decode_state(frame->body, &rig->last_hello));
    fake->shard = rig->last_hello.target_shard;
    fake->is_bulk = rig->last_hello.is_bulk;
    if (rig->shows_links && frame->kind == (fake->is_accepted ? MESSAGE_STATE : MESSAGE_HELLO)) {
        char who[16];
        name_link(fake, who, sizeof(who));
        line_of_frame(rig, who, frame);
    }
}

static void take_summary(struct rig *rig, const struct frame *frame) {
    bool is_summary = frame->kind == MESSAGE_SUMMARY || frame->kind == MESSAGE_SUMMARY_ANSWER;
    assert_true(!is_summary || message_decode_summary(frame->body, &rig->last_summary));
}

/* What the shard tells of itself, and whether anybody asked. */
static void take_gossip(struct rig *rig, const char *who, const struct frame *frame) {
    struct gossip_word word;
    struct gossip_record record;
    assert_true(message_decode_gossip(frame->kind, frame->body, &word));
    if (word.kind == MESSAGE_GOSSIP_SUMMARY) {
        rig->last_gossip = word;
        rig->last_gossip.list = (struct view){0};
    }
    struct reader list = reader_of(word.list);
    while (word.kind == MESSAGE_GOSSIP_RECORDS && gossip_list_next(&list, word.kind, &record)) {
        if (node_id_equal(record.id, rig->ids[rig->options.self])) {
            assert_true(member_record_decode(record.payload, &rig->last_record));
            rig->last_stamp = record.stamp;
        }
    }
    if (rig->shows_gossip) {
        line_of_frame(rig, who, frame);
    }
}

static bool is_ignored(uint8_t kind) {
    switch (kind) {
    case MESSAGE_PONG:
    case MESSAGE_PROBE: /* the detector has tests of its own */
    case MESSAGE_PROBE_ACK:
    case MESSAGE_PROBE_ASK:
    case MESSAGE_PROBE_NACK:
    case MESSAGE_FENCE:
    case MESSAGE_STORES_BEFORE:
    case MESSAGE_REGION_REPORT:
    case MESSAGE_ENTRY_VOTE:
    case MESSAGE_REQUESTS:
    case MESSAGE_MISSED:
    case MESSAGE_SPACE:
        return true;
    default:
        return false;
    }
}

static bool is_of_log(const struct frame *frame) {
    return frame->kind == MESSAGE_BALLOT || frame->kind == MESSAGE_VOTE || frame->kind == MESSAGE_APPEND ||
           frame->kind == MESSAGE_ACK;
}

/* A listing begins with a barrier at all members (queries/barriers.h). */
static bool is_barrier(const struct frame *frame) {
    struct message_operation message;
    struct share_ask ask;
    return frame->kind == MESSAGE_OPERATION && message_decode_operation(frame->body, &message) &&
           message.operation.kind == OPERATION_LIST && share_ask_decode(message.operation.value, &ask) &&
           ask.question == SHARE_THREADS && ask.text.size == 1 && ask.text.data[0] == THREAD_BARRIER;
}

static void pass_barrier(struct fake_link *fake, const struct asked *asked) {
    const struct view partitions = view_of(asked->partitions, sizeof(asked->partitions));
    struct buffer object = {0};
    share_encode(&object, &(struct share){.reached.partition = RIG_PARTITIONS, .told = partitions, .sure = partitions});
    message_encode_result(&fake->own_answers,
                          &(struct message_result){.request = asked->request, .result.object = buffer_view(&object)});
    buffer_release(&object);
}

/* A message that a test or a real peer must answer, or an answer of the shard. */
static void take_other(struct rig *rig, struct fake_link *fake, const struct frame *frame) {
    char who[16];
    name_link(fake, who, sizeof(who));
    take_summary(rig, frame);
    if (rig->options.keeps_messages) {
        keep_message(rig, fake, frame);
    } else {
        note_asked(rig, fake, frame);
    }
    if (is_of_log(frame)) {
        take_log_frame(rig, fake, who, frame);
    } else if (!rig->options.keeps_messages && is_barrier(frame)) {
        pass_barrier(fake, &rig->asked[--rig->asked_count]);
    } else if (frame->kind == MESSAGE_READ && rig->agrees_with_reads) {
        const struct message_read_answer same = {.request = rig->asked[--rig->asked_count].request,
                                                 .status = ANSWER_SAME,
                                                 .informed = true,
                                                 .fence = LABEL_FIRST};
        message_encode_read_answer(&fake->own_answers, &same);
    } else {
        line_of_frame(rig, who, frame);
    }
}

static void take_frame(struct rig *rig, struct fake_link *fake, const struct frame *frame) {
    char who[16];
    if (is_ignored(frame->kind) || (frame->kind == MESSAGE_TUNNEL && !rig->keeps_tunnels)) {
        return;
    }
    switch (frame->kind) {
    case MESSAGE_HELLO:
    case MESSAGE_PROOF:
    case MESSAGE_STATE:
        take_handshake(rig, fake, frame);
        break;
    case MESSAGE_PING:
        rig->pings[index_of(fake->peer)]++;
        rig->last_ping_bytes = frame->body.size + frame->tagged.size;
        break;
    case MESSAGE_UNHEARD: /* it follows a ping */
        break;
    case MESSAGE_GOSSIP_SUMMARY:
    case MESSAGE_GOSSIP_DIGEST:
    case MESSAGE_GOSSIP_RECORDS:
    case MESSAGE_GOSSIP_WANT:
        name_link(fake, who, sizeof(who));
        take_gossip(rig, who, frame);
        break;
    case MESSAGE_MOVING:
        rig->moving[index_of(fake->peer)]++;
        if (rig->options.keeps_messages) {
            keep_message(rig, fake, frame);
        }
        break;
    case MESSAGE_EVICTED:
    case MESSAGE_USED:
    case MESSAGE_SHIPMENT:
    case MESSAGE_RECEIPT:
    case MESSAGE_SYNC:
    case MESSAGE_SYNC_ANSWER:
    case MESSAGE_SYNC_OFFER:
    case MESSAGE_SYNC_REQUEST:
    case MESSAGE_SYNC_END:
    case MESSAGE_UNSHIPPED:
    case MESSAGE_TUNNEL:
        keep_message(rig, fake, frame);
        break;
    case MESSAGE_REPLICA_STATES:
        rig->replica_states_told[index_of(fake->peer)] = frame->body.size / 3;
        break;
    case MESSAGE_BOUND:
        rig->bounds_told[index_of(fake->peer)]++;
        break;
    case MESSAGE_SUMMARY:
        take_summary(rig, frame);
        if (rig->options.exchange_period_ms != UINT32_MAX) { /* otherwise the test is about something else */
            name_link(fake, who, sizeof(who));
            line_of_frame(rig, who, frame);
        }
        break;
    default:
        take_other(rig, fake, frame);
    }
}

void flush_link(struct rig *rig, struct fake_link *fake) {
    struct frame frame;
    struct buffer *output = link_output(fake->link);
    struct view bytes = buffer_view(output);
    while (frame_reader_next(&fake->reader, &bytes, &frame) == FRAME_READY) {
        take_frame(rig, fake, &frame);
    }
    assert_int_equal(bytes.size, 0);
    buffer_clear(output);
}

/* A peer that is there takes a dial and greets. */
static void welcome(struct rig *rig, struct fake_link *fake) {
    fake->state = FAKE_OPEN;
    fake->reader = (struct frame_reader){0};
    shard_link_connected(rig->shard, fake->link, fake, rig->moment);
    flush_link(rig, fake);
    struct message_hello hello = rig_hello(rig, fake->peer, fake->shard, fake->is_bulk);
    give_handshake(rig, fake, &hello);
}

void rig_flush_links(struct rig *rig) {
    for (size_t i = 0; i < RIG_LINKS; i++) {
        struct fake_link *fake = &rig->links[i];
        if (fake->state == FAKE_DIALING && fake->peer != '?' && !rig->is_away[index_of(fake->peer)]) {
            welcome(rig, fake);
        }
    }
    for (size_t i = 0; i < RIG_LINKS; i++) {
        struct fake_link *fake = &rig->links[i];
        if (fake->state == FAKE_OPEN && (fake->is_woken || !rig->options.heeds_later)) {
            fake->is_woken = false;
            flush_link(rig, fake);
        }
    }
}

/* ---- links ---- */

struct message_hello rig_hello(const struct rig *rig, char peer, uint16_t shard, bool is_bulk) {
    uint16_t protocol = rig->protocols[index_of(peer)];
    return (struct message_hello){
        .magic = HELLO_MAGIC,
        .version_least = PROTOCOL_VERSION_LEAST,
        .version = protocol != 0 ? protocol : PROTOCOL_VERSION,
        .cluster = rig->secrets.cluster,
        .node = rig->ids[index_of(peer)],
        .shard_index = shard,
        .shard_count = (uint16_t)rig->options.peer_shard_count,
        .target_shard = 0,
        .is_bulk = is_bulk,
        .to = rig->ids[rig->options.self],
        .run = PEER_RUN + index_of(peer) + rig->peer_restarts,
        .ring = ring_digest(rig->ring),
        .keyspaces = keyspace_table_digest(&rig->keyspaces),
        .wall = {(uint64_t)((int64_t)rig->moment.wall.ms + rig->wall_offset_ms[index_of(peer)])},
        .now = rig->moment.now,
        .fence = rig->hello_fence,
        .membership = ring_version(rig->ring),
        .keyspaces_version = rig->hello_keyspaces,
        .is_agreeing = rig->hello_agreeing,
        .remembered = rig->hello_remembered,
    };
}

struct fake_link *rig_link(struct rig *rig, char peer, uint16_t shard, bool is_bulk) {
    for (size_t i = 0; i < RIG_LINKS; i++) {
        struct fake_link *fake = &rig->links[i];
        if (fake->state == FAKE_OPEN && fake->peer == peer && fake->shard == shard && fake->is_bulk == is_bulk) {
            return fake;
        }
    }
    return NULL;
}

struct fake_link *link_connects(struct rig *rig, char peer) {
    for (size_t i = 0; i < RIG_LINKS; i++) {
        struct fake_link *fake = &rig->links[i];
        if (fake->state == FAKE_DIALING && fake->peer == peer) {
            fake->state = FAKE_OPEN;
            fake->reader = (struct frame_reader){0};
            step_begin(rig);
            shard_link_connected(rig->shard, fake->link, fake, rig->moment);
            step_end(rig);
            return fake;
        }
    }
    fail_msg("%c is not being dialed", peer);
    return NULL;
}

struct fake_link *link_accepts(struct rig *rig, char peer, uint16_t shard, bool is_bulk) {
    for (size_t i = 0; i < RIG_LINKS; i++) {
        struct fake_link *fake = &rig->links[i];
        if (fake->state == FAKE_FREE) {
            buffer_release(&fake->own_answers);
            *fake = (struct fake_link){
                .state = FAKE_OPEN, .peer = peer, .shard = shard, .is_bulk = is_bulk, .is_accepted = true};
            fake->reader = (struct frame_reader){0};
            step_begin(rig);
            fake->link = shard_link_accept(rig->shard, fake, rig->moment);
            step_end(rig);
            assert_ptr_equal(link_handle(fake->link), fake);
            return fake;
        }
    }
    fail_msg("too many links");
    return NULL;
}

void link_sends(struct rig *rig, struct fake_link *fake, struct view bytes) {
    step_begin(rig);
    shard_link_input(rig->shard, fake->link, bytes, rig->moment);
    step_end(rig);
}

void link_breaks(struct rig *rig, struct fake_link *fake) {
    if (fake->state == FAKE_OPEN) {
        frame_reader_release(&fake->reader);
    }
    fake->state = FAKE_FREE;
    step_begin(rig);
    shard_link_closed(rig->shard, fake->link, rig->moment);
    step_end(rig);
}

void peer_dials(struct rig *rig, char peer) {
    for (uint16_t shard = 0; shard < rig->options.peer_shard_count; shard++) {
        for (int is_bulk = 0; is_bulk < 2; is_bulk++) {
            struct fake_link *fake = link_accepts(rig, peer, shard, is_bulk == 1);
            struct message_hello hello = rig_hello(rig, peer, shard, is_bulk == 1);
            link_sends_hello(rig, fake, &hello);
        }
    }
}

void peer_dies(struct rig *rig, char peer) {
    rig->is_away[index_of(peer)] = true;
    for (size_t i = 0; i < RIG_LINKS; i++) {
        if (rig->links[i].state == FAKE_OPEN && rig->links[i].peer == peer) {
            link_breaks(rig, &rig->links[i]);
        }
    }
}

void peer_returns(struct rig *rig, char peer) {
    rig->is_away[index_of(peer)] = false;
    step_begin(rig);
    step_end(rig);
}

/* ---- the peers' requests ---- */

void peer_sends(struct rig *rig, char peer, uint16_t shard, bool is_bulk, const struct buffer *frames) {
    struct fake_link *fake = rig_link(rig, peer, shard, is_bulk);
    if (fake == NULL) {
        fail_msg("no link with %c", peer);
        return;
    }
    link_sends(rig, fake, buffer_view(frames));
}

static void send_and_release(struct rig *rig, char peer, uint16_t shard, struct buffer *frames) {
    peer_sends(rig, peer, shard, false, frames);
    buffer_release(frames);
}

static void say_to_all(struct rig *rig, char peer, enum message_kind kind) {
    struct message_ping ping = {.now = instant_after_ms(rig->moment.now, rig->step_ms)};
    ping.now.ns -= rig->on_its_way_ms * NS_PER_MS;
    ping.wall.ms = (uint64_t)((int64_t)rig->moment.wall.ms + rig->wall_offset_ms[index_of(peer)]);
    for (size_t i = 0; i < RIG_LINKS; i++) {
        if (rig->links[i].state == FAKE_OPEN && rig->links[i].peer == peer) {
            struct buffer bytes = {0};
            message_encode_ping(&bytes, kind, &ping, PROTOCOL_VERSION);
            link_sends(rig, &rig->links[i], buffer_view(&bytes));
            buffer_release(&bytes);
        }
    }
}

void peer_pings(struct rig *rig, char peer) {
    say_to_all(rig, peer, MESSAGE_PING);
}

void peer_answers_pings(struct rig *rig, char peer) {
    for (uint32_t left = rig->pings[index_of(peer)]; left > 0; left--) {
        say_to_all(rig, peer, MESSAGE_PONG);
    }
    rig->pings[index_of(peer)] = 0;
}

void peer_puts(struct rig *rig, char peer, const char *key, const char *object, uint8_t flags) {
    peer_hints(rig, peer, key, object, flags, 0);
}

static struct message_put put_of(struct rig *rig, const char *key, const char *object, uint8_t flags) {
    return (struct message_put){
        .request = (flags & PUT_REPAIR) != 0 ? 0 : 77,
        .partition = rig_partition(rig, key),
        .placement_mark = ring_placement_mark(rig->ring, rig_partition(rig, key)),
        .flags = flags,
        .fence = rig->label != 0 ? rig->label : LABEL_FIRST,
        .key = rig_key_name(rig, key),
        .object = notation_object_bytes(&rig->notation, object),
    };
}

static void peer_sends_put(struct rig *rig, char peer, const struct message_put *put) {
    struct buffer frames = {0};
    message_encode_put(&frames, put);
    bool is_bulk = put->object.size >= BULK_BYTES && rig_link(rig, peer, 0, true) != NULL;
    peer_sends(rig, peer, 0, is_bulk, &frames);
    buffer_release(&frames);
}

void peer_hints(struct rig *rig, char peer, const char *key, const char *object, uint8_t flags, char hint_for) {
    struct message_put put = put_of(rig, key, object, flags);
    if (hint_for != 0) {
        put.hint_for = rig->ids[hint_for - 'A'];
    }
    peer_sends_put(rig, peer, &put);
}

void peer_puts_under(struct rig *rig, char peer, const char *key, const char *object, uint64_t fence) {
    rig->label = fence;
    peer_puts(rig, peer, key, object, 0);
    rig->label = 0;
}

void peer_proves(struct rig *rig, char peer, enum fence_message_kind kind, const char *key, const char *object,
                 uint64_t number) {
    struct view name = rig_key_name(rig, key);
    struct record record;
    if (object == NULL) {
        assert_true(record_decode(buffer_view(&disk_record(&rig->disk, name)->bytes), &record));
    }
    struct view bytes = object == NULL ? record.object_bytes : notation_object_bytes(&rig->notation, object);
    struct message_proof head = {
        .partition = rig_partition(rig, key), .number = number, .attempt = rig->attempt, .ground = rig->ground};
    struct buffer frames = {0};
    size_t begun = message_begin_proof(&frames, kind, &head);
    message_add_proof(&frames, &(struct proof_key){name, hash_tree_entry(0, name, bytes)});
    frame_end(&frames, begun);
    send_and_release(rig, peer, 0, &frames);
}

void peer_prunes(struct rig *rig, char peer, enum fence_message_kind kind, const char *key, const char *entry,
                 uint64_t number) {
    struct context context = notation_context(&rig->notation, entry);
    struct message_proof head = {.partition = rig_partition(rig, key),
                                 .aim = PROOF_PRUNES,
                                 .number = number,
                                 .attempt = rig->attempt,
                                 .ground = rig->ground};
    struct buffer frames = {0};
    size_t begun = message_begin_proof(&frames, kind, &head);
    message_add_proof(&frames, &(struct proof_key){rig_key_name(rig, key), proof_of_entry(context.vector[0])});
    frame_end(&frames, begun);
    send_and_release(rig, peer, 0, &frames);
}

static void peer_speaks(struct rig *rig, char peer, enum question_message_kind kind, enum question question,
                        int64_t ms) {
    struct wall_time wall = {(uint64_t)((int64_t)rig->moment.wall.ms + ms)};
    struct message_question message = {
        .question = question, .attempt = rig->attempt, .time = hybrid_time_of_wall(wall)};
    struct buffer frames = {0};
    message_encode_question(&frames, kind, &message);
    send_and_release(rig, peer, 0, &frames);
}

void peer_questions(struct rig *rig, char peer, enum question question, int64_t ms) {
    peer_speaks(rig, peer, MESSAGE_QUESTION, question, ms);
}

void peer_responds(struct rig *rig, char peer, enum question question, int64_t ms) {
    peer_speaks(rig, peer, MESSAGE_REPLY, question, ms);
}

void peer_fence(struct rig *rig, char peer, uint64_t heard, uint64_t drained, uint64_t passed) {
    struct message_fence message = {.heard = heard, .drained = drained, .agreed = drained, .passed = passed};
    struct buffer frames = {0};
    message_encode_fence(&frames, &message);
    send_and_release(rig, peer, 0, &frames);
}

void peer_summary(struct rig *rig, char peer, uint64_t version) {
    struct gossip_word word = {.kind = MESSAGE_GOSSIP_SUMMARY, .version = version};
    word.hash = rig->shard->records->gossip.hash;
    struct buffer frames = {0};
    message_encode_gossip(&frames, &word);
    send_and_release(rig, peer, 0, &frames);
}

void record_frame(struct rig *rig, struct buffer *frames, char of, uint64_t generation,
                  const struct member_record *record) {
    struct buffer payload = {0};
    struct buffer list = {0};
    member_record_encode(&payload, record);
    struct gossip_record one = {
        .id = rig->ids[index_of(of)], .stamp = {generation, 1}, .payload = buffer_view(&payload)};
    gossip_list_add(&list, MESSAGE_GOSSIP_RECORDS, &one);
    struct gossip_word word = {.kind = MESSAGE_GOSSIP_RECORDS, .list = buffer_view(&list)};
    message_encode_gossip(frames, &word);
    buffer_release(&list);
    buffer_release(&payload);
}

void peer_tells_record(struct rig *rig, char peer, char of, uint64_t generation, const struct member_record *record) {
    struct buffer frames = {0};
    record_frame(rig, &frames, of, generation, record);
    send_and_release(rig, peer, 0, &frames);
}

void peer_fence_flushed(struct rig *rig, char peer, int64_t ms) {
    struct wall_time wall = {(uint64_t)((int64_t)rig->moment.wall.ms + ms)};
    struct message_fence message = {.heard = LABEL_FIRST,
                                    .drained = LABEL_FIRST,
                                    .agreed = LABEL_FIRST,
                                    .passed = LABEL_FIRST,
                                    .flushed = hybrid_time_of_wall(wall).value};
    struct buffer frames = {0};
    message_encode_fence(&frames, &message);
    send_and_release(rig, peer, 0, &frames);
}

static struct view outline_of(struct rig *rig, const char *text) {
    struct object object = notation_object(&rig->notation, text);
    struct buffer bytes = {0};
    object = object_outline(&object, &rig->notation.arena);
    object_encode(&bytes, &object);
    struct view view = arena_copy(&rig->notation.arena, buffer_view(&bytes));
    buffer_release(&bytes);
    return view;
}

static void peer_asks(struct rig *rig, char peer, const char *key, const char *compare_with, bool wants_whole) {
    struct message_read read = {
        .request = 77,
        .partition = rig_partition(rig, key),
        .placement_mark = ring_placement_mark(rig->ring, rig_partition(rig, key)),
        .wants_whole = wants_whole,
        .key = rig_key_name(rig, key),
    };
    if (compare_with != NULL) {
        bool is_absent = strcmp(compare_with, "absent") == 0;
        read.has_digest = true;
        struct view bytes = is_absent ? (struct view){0} : notation_object_bytes(&rig->notation, compare_with);
        read.digest = hash128(bytes.size < RIG_OUTLINE_BYTES ? bytes : outline_of(rig, compare_with));
    }
    struct buffer frames = {0};
    message_encode_read(&frames, &read);
    send_and_release(rig, peer, 0, &frames);
}

void peer_reads(struct rig *rig, char peer, const char *key, const char *compare_with) {
    peer_asks(rig, peer, key, compare_with, false);
}

void peer_reads_whole(struct rig *rig, char peer, const char *key) {
    peer_asks(rig, peer, key, NULL, true);
}

static const struct {
    const char *verb;
    enum operation_kind kind;
    uint32_t flags;
} verbs[] = {
    {"get", OPERATION_READ, 0},
    {"set", OPERATION_PUT, OPERATION_PLAIN},
    {"append", OPERATION_SPLICE, 0},
    {"setnx", OPERATION_PUT, OPERATION_PLAIN | OPERATION_IF_ABSENT | OPERATION_RETURN_OLD},
    {"put", OPERATION_PUT, 0},
    {"del", OPERATION_PUT, OPERATION_PLAIN | OPERATION_TOMBSTONE | OPERATION_IF_PRESENT},
    {"expire", OPERATION_EXPIRE, 0},
    {"inspect", OPERATION_INSPECT, 0},
    {"restore", OPERATION_RESTORE, 0},
};

static struct operation operation_of(struct rig *rig, const char *text) {
    char verb[16];
    char key[16];
    char argument[32];
    int rest = 0;
    int words = sscanf(text, "%15s %15s %n%31s", verb, key, &rest, argument);
    assert_in_range(words, 2, 3);
    for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++) {
        if (strcmp(verbs[i].verb, verb) != 0) {
            continue;
        }
        struct operation operation = {.kind = verbs[i].kind, .flags = verbs[i].flags, .deadline_ms = 1000};
        operation.key = rig_key_name(rig, key);
        operation.splice.offset = operation.kind == OPERATION_SPLICE ? OPERATION_AT_END : 0;
        if (operation_is(&operation, TRAIT_WRITES_VALUE) && words == 3) {
            operation.value = expand_bytes(&rig->notation.arena, view_of_string(argument));
        } else if (operation.kind == OPERATION_RESTORE) {
            operation.value = notation_object_bytes(&rig->notation, text + rest);
        } else if (operation.kind == OPERATION_EXPIRE) {
            uint64_t later_ms = 0;
            assert_true(view_to_uint64(view_of_string(argument), &later_ms));
            operation.expires_at_ms = rig->moment.wall.ms + later_ms;
        } else if (operation.kind == OPERATION_INSPECT) {
            operation.target = rig->ids[index_of(argument[0])];
        }
        return operation;
    }
    fail_msg("no verb %s", verb);
    return (struct operation){0};
}

static void encode_operation(struct rig *rig, struct buffer *frames, bool hopped, const char *text) {
    struct message_operation message = {
        .request = 77,
        .hopped = hopped,
        .sent = {rig->moment.now.ns - rig->on_its_way_ms * NS_PER_MS},
        .operation = operation_of(rig, text),
    };
    message.placement_mark = ring_placement_mark(rig->ring, ring_partition_of_key(rig->ring, message.operation.key));
    message_encode_operation(frames, &message);
}

void peer_operates(struct rig *rig, char peer, bool hopped, const char *text) {
    struct buffer frames = {0};
    encode_operation(rig, &frames, hopped, text);
    send_and_release(rig, peer, 0, &frames);
}

/* ---- transactions of peers ---- */

static void peer_asks_operation(struct rig *rig, char peer, uint64_t request, const struct operation *operation) {
    struct message_operation message = {
        .request = request,
        .hopped = true,
        .placement_mark = ring_placement_mark(rig->ring, ring_partition_of_key(rig->ring, operation->key)),
        .sent = {rig->moment.now.ns - rig->on_its_way_ms * NS_PER_MS},
        .operation = *operation,
    };
    struct buffer frames = {0};
    message_encode_operation(&frames, &message);
    send_and_release(rig, peer, 0, &frames);
}

static void ask_to_hold(struct rig *rig, char peer, const char *key, int64_t age, bool is_alone) {
    assert_true(rig->hold_count < RIG_HOLDS);
    struct rig_hold *hold = &rig->holds[rig->hold_count];
    hold->peer = peer;
    (void)snprintf(hold->key, sizeof(hold->key), "%s", key);
    const struct operation operation = {
        .kind = OPERATION_LOCK,
        .key = rig_key_name(rig, key),
        .deadline_ms = 1000,
        .lock = {.age = age, .may_wait = is_alone},
    };
    peer_asks_operation(rig, peer, RIG_HOLD_REQUEST + rig->hold_count++, &operation);
}

void peer_holds(struct rig *rig, char peer, const char *key, int64_t age) {
    ask_to_hold(rig, peer, key, age, false);
}

void peer_holds_alone(struct rig *rig, char peer, const char *key, int64_t age) {
    ask_to_hold(rig, peer, key, age, true);
}

/* The latest that it was given. */
static const struct rig_hold *hold_of(struct rig *rig, char peer, struct view name) {
    const struct rig_hold *found = NULL;
    for (size_t i = 0; i < rig->hold_count; i++) {
        const struct rig_hold *hold = &rig->holds[i];
        bool is_it = hold->peer == peer && hold->hold != 0 && view_equal(rig_key_name(rig, hold->key), name);
        found = is_it ? hold : found;
    }
    assert_non_null(found);
    return found;
}

static void encode_delta(struct rig *rig, const struct rig_hold *hold, const struct operation *change,
                         struct buffer *encoded) {
    struct arena *arena = &rig->notation.arena;
    struct part_env trees = {.limits = FOREST_DEFAULT_LIMITS, .step_bytes = SIZE_MAX};
    struct draft draft = {.object = object_empty(),
                          .stamp = hold->stamp,
                          .rule = keyspace_of_key(rig->shard->options.keyspaces, change->key)->conflict,
                          .trees = &trees};
    const struct apply_env env = {
        .now = rig->moment.wall, .arena = arena, .blobs = &rig->shard->blobs, .trees = &trees};
    struct key_delta delta;
    assert_true(hold->object.size == 0 || object_decode(hold->object, arena, &draft.object));
    (void)draft_apply(&draft, change, &env);
    if (draft.is_changed && draft_make_delta(&draft, hold->stamp.time, 0, arena, &delta)) {
        key_delta_encode(encoded, &delta);
    }
}

void rig_peer_settles(struct rig *rig, char peer, const char *const *texts, size_t count) {
    struct operation settle = {.kind = OPERATION_SETTLE, .deadline_ms = 1000, .target = rig->ids[rig->options.self]};
    struct buffer value = {0};
    for (size_t i = 0; i < count; i++) {
        struct buffer changes = {0};
        struct settle_part part;
        if (strncmp(texts[i], "leave ", 6) == 0) {
            part.key = rig_key_name(rig, texts[i] + 6);
        } else {
            const struct operation change = operation_of(rig, texts[i]);
            part.key = change.key;
            encode_delta(rig, hold_of(rig, peer, part.key), &change, &changes);
        }
        part.hold = hold_of(rig, peer, part.key)->hold;
        part.changes = buffer_view(&changes);
        settle_add(&value, &part);
        settle.key = part.key;
        buffer_release(&changes);
    }
    settle.value = buffer_view(&value);
    peer_asks_operation(rig, peer, 77, &settle);
    buffer_release(&value);
}

void peer_groups(struct rig *rig, char peer, const char *key, const char *object, const char *other_key,
                 const char *other_object) {
    struct message_put puts[] = {put_of(rig, key, object, 0), put_of(rig, other_key, other_object, 0)};
    struct buffer frames = {0};
    size_t frame = frame_begin(&frames, MESSAGE_GROUP);
    for (size_t i = 0; i < 2; i++) {
        struct buffer put = {0};
        if (!ring_is_owner(rig->ring, puts[i].partition, (struct member_index){(uint16_t)rig->options.self})) {
            puts[i].flags = PUT_HINT;
            puts[i].hint_for = rig->ids[peer - 'A'];
        }
        message_add_put(&put, &puts[i]);
        write_u32(&frames, (uint32_t)buffer_size(&put));
        buffer_append_view(&frames, buffer_view(&put));
        buffer_release(&put);
    }
    frame_end(&frames, frame);
    send_and_release(rig, peer, 0, &frames);
}

static void mail_sends(struct rig *rig, uint32_t from_shard, struct buffer *frames) {
    step_begin(rig);
    shard_mail_input(rig->shard, from_shard, buffer_view(frames), rig->moment);
    step_end(rig);
    buffer_release(frames);
}

void mail_operates(struct rig *rig, uint32_t from_shard, const char *text) {
    struct buffer frames = {0};
    encode_operation(rig, &frames, false, text);
    mail_sends(rig, from_shard, &frames);
}

/* ---- the peers' answers ---- */

static const char *after(const char *text, const char *start) {
    size_t size = strlen(start);
    return strncmp(text, start, size) == 0 ? text + size : NULL;
}

static void encode_put_answer(struct buffer *frames, uint64_t request, const char *text) {
    struct message_put_answer answer = {.request = request, .status = ANSWER_FAILED};
    if (strcmp(text, "stored") == 0) {
        answer.status = ANSWER_STORED;
    } else if (strcmp(text, "refused") == 0) {
        answer.status = ANSWER_REFUSED;
    } else if (strcmp(text, "other") == 0) {
        answer.status = ANSWER_OTHER;
    } else {
        assert_string_equal(text, "failed");
    }
    message_encode_put_answer(frames, &answer);
}

static void encode_read_answer(struct rig *rig, struct buffer *frames, uint64_t request, const char *text) {
    struct message_read_answer answer = {
        .request = request, .status = ANSWER_FAILED, .informed = true, .fence = LABEL_FIRST};
    const char *object = after(text, "object ");
    const char *outline = after(text, "outline ");
    if (object != NULL) {
        answer.status = ANSWER_OBJECT;
        answer.object = notation_object_bytes(&rig->notation, object);
    } else if (outline != NULL) {
        answer.status = ANSWER_OUTLINE;
        answer.object = outline_of(rig, outline);
        answer.whole_bytes = notation_object_bytes(&rig->notation, outline).size;
    } else if (strcmp(text, "same") == 0) {
        answer.status = ANSWER_SAME;
    } else if (after(text, "absent") != NULL) {
        answer.status = ANSWER_ABSENT;
        answer.informed = strcmp(text, "absent") == 0;
    } else if (strcmp(text, "refused") == 0) {
        answer.status = ANSWER_REFUSED;
    } else {
        assert_string_equal(text, "failed");
    }
    message_encode_read_answer(frames, &answer);
}

/* "b1=v, next b2" */
static void encode_held(struct rig *rig, struct buffer *frames, const struct asked *asked, const char *text) {
    const char *comma = strstr(text, ", next ");
    char object[64];
    assert_non_null(comma);
    (void)snprintf(object, sizeof(object), "%.*s", (int)(comma - text), text);
    bool is_absent = strcmp(object, "absent") == 0;
    struct context next = notation_context(&rig->notation, comma + strlen(", next "));
    struct wall_time later = {rig->moment.wall.ms + 1};
    const struct held_message held = {
        .hold = 5,
        .holder = rig->ids[asked->peer >= 'A' ? index_of(asked->peer) : rig->options.self],
        .stamp = {.dot = next.vector[0], .time = hybrid_time_of_wall(later), .mark = LABEL_FIRST},
        .object = is_absent ? (struct view){0} : notation_object_bytes(&rig->notation, object),
    };
    struct buffer encoded = {0};
    held_message_encode(&encoded, &held);
    struct message_result message = {.request = asked->request, .result.object = buffer_view(&encoded)};
    message.result.judged_at_ms = rig->options.is_sloppy ? 0 : rig->moment.wall.ms; /* only a leader has a time */
    message_encode_result(frames, &message);
    buffer_release(&encoded);
}

static void encode_result(struct rig *rig, struct buffer *frames, const struct asked *asked, const char *text) {
    static const char *const outcomes[] = {"done", "unchanged", "noreplicas", "indoubt", "noquorum", "busy", "refused"};
    const char *logged = after(text, "logged ");
    text = logged != NULL ? logged : text;
    for (size_t i = 0; i < sizeof(outcomes) / sizeof(outcomes[0]); i++) {
        const char *rest = after(text, outcomes[i]);
        if (rest == NULL) {
            continue;
        }
        struct message_result message = {.request = asked->request, .result.outcome = (enum outcome)i};
        message.result.unconfirmed_term = rig->unconfirmed_term;
        message.result.is_logged = logged != NULL;
        message.result.reason = strcmp(rest, ", no majority") == 0 ? REASON_NO_MAJORITY
                                : strcmp(rest, ", no vote") == 0   ? REASON_NO_VOTE
                                                                   : REASON_NONE;
        if (asked->operation == OPERATION_PROGRAM && message.result.outcome == OUTCOME_DONE) {
            message.result.object = VIEW("+done\r\n");
        } else if (after(rest, ", replies ") != NULL) {
            message.result.object = view_of_string(after(rest, ", replies "));
        } else if (*rest == ' ') {
            message.result.object = notation_object_bytes(&rig->notation, rest + 1);
        }
        message_encode_result(frames, &message);
        return;
    }
    fail_msg("no outcome %s", text);
}

void give_answer(struct rig *rig, struct asked *asked, const char *text) {
    struct buffer frames = {0};
    asked->is_answered = true;
    switch (asked->kind) {
    case MESSAGE_PUT:
        encode_put_answer(&frames, asked->request, text);
        break;
    case MESSAGE_READ:
        encode_read_answer(rig, &frames, asked->request, text);
        break;
    default:
        if (after(text, "held ") != NULL) {
            encode_held(rig, &frames, asked, after(text, "held "));
        } else {
            encode_result(rig, &frames, asked, text);
        }
    }
    if (asked->peer >= 'A') {
        send_and_release(rig, asked->peer, asked->shard, &frames);
    } else {
        mail_sends(rig, (uint32_t)(asked->peer - '0'), &frames);
    }
}

void answer(struct rig *rig, char peer, const char *text) {
    for (size_t i = 0; i < rig->asked_count; i++) {
        if (rig->asked[i].peer == peer && !rig->asked[i].is_answered) {
            give_answer(rig, &rig->asked[i], text);
            return;
        }
    }
    fail_msg("%c was not asked", peer);
}

void answer_nth(struct rig *rig, char peer, size_t number, const char *text) {
    for (size_t i = 0; i < rig->asked_count; i++) {
        if (rig->asked[i].peer == peer && number-- == 0) {
            give_answer(rig, &rig->asked[i], text);
            return;
        }
    }
    fail_msg("%c was not asked so often", peer);
}

void answers_never(struct rig *rig, char peer) {
    for (size_t i = 0; i < rig->asked_count; i++) {
        rig->asked[i].is_answered |= rig->asked[i].peer == peer;
    }
}

void mail_answers(struct rig *rig, uint32_t from_shard, const char *text) {
    answer(rig, (char)('0' + from_shard), text);
}
