/* Bodies of messages between nodes: no bytes make a decoder read beyond them, and what one accepts is sound enough for
 * the protocol: indices in range, lists that end where they say. The first byte is the kind. */
#include "base/arena.h"
#include "base/ensure.h"
#include "base/limits.h"
#include "base/load/rate_limiter.h"
#include "ring/keyspace.h"
#include "wire/operations/abandoned_message.h"
#include "wire/operations/operation_message.h"
#include "wire/transactions/commit_poll.h"
#include "wire/repair/catch_up_message.h"
#include "wire/operations/compare_message.h"
#include "wire/members/consensus_message.h"
#include "wire/members/demand_message.h"
#include "wire/links/detector_message.h"
#include "wire/members/entry_message.h"
#include "wire/events/event_message.h"
#include "wire/repair/eviction_message.h"
#include "wire/repair/exchange_message.h"
#include "wire/repair/fence_message.h"
#include "wire/repair/filling_message.h"
#include "wire/members/gossip_message.h"
#include "wire/transactions/group_message.h"
#include "wire/transactions/key_delta.h"
#include "wire/partition_message.h"
#include "wire/members/cluster_version_message.h"
#include "wire/links/room_message.h"
#include "wire/links/space_message.h"
#include "wire/links/impaired_message.h"
#include "wire/links/speed_message.h"
#include "wire/members/member_record.h"
#include "wire/members/members_message.h"
#include "wire/members/membership_message.h"
#include "wire/message.h"
#include "wire/events/publish_message.h"
#include "wire/members/question_message.h"
#include "wire/repair/recovery_message.h"
#include "wire/transactions/script_message.h"
#include "wire/transactions/script_report.h"
#include "wire/operations/share_message.h"
#include "wire/operations/wait_message.h"
#include "wire/operations/waits_message.h"
#include "wire/log/lease_message.h"
#include "wire/members/requests_message.h"
#include "wire/members/table_message.h"
#include "wire/events/tracking_message.h"
#include "wire/links/tunnel_message.h"

static void check_tunnel(struct view body) {
    struct message_tunnel message;
    if (message_decode_tunnel(body, &message)) {
        struct buffer again = {0};
        ENSURE(message.shard < LIMIT_SHARDS && (message.bytes.size > 0) == (message.verb == TUNNEL_DATA));
        message_encode_tunnel(&again, &message);
        ENSURE(view_equal(view_from(buffer_view(&again), FRAME_HEADER_BYTES), body));
        buffer_release(&again);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_tracking(struct view body) {
    struct message_tracking message;
    struct key_access access;
    struct view accesses = {0};
    if (message_decode_tracking(body, &message) && message.verb == TRACKING_DELIVER) {
        for (struct reader keys = reader_of(message.bytes); reader_left(&keys) > 0;) {
            (void)read_sized(&keys);
            ENSURE(!keys.failed);
        }
    }
    (void)key_accesses_take(&body, &accesses);
    for (struct reader reader = reader_of(accesses); key_access_decode(&reader, &access);) {
        ENSURE(access.key.size < accesses.size);
    }
}

static void check_sync(uint8_t kind, struct view body) {
    struct message_sync_request request;
    struct message_sync_end end;
    struct buffer encoded = {0};
    if (kind == MESSAGE_SYNC_OFFER) {
        struct partition partition;
        for (struct reader list = reader_of(body); message_next_partition(&list, &partition);) {
        }
    } else if (kind == MESSAGE_SYNC_REQUEST && message_decode_sync_request(body, &request)) {
        ENSURE(request.id != 0);
        message_encode_sync_request(&encoded, &request);
        ENSURE(view_equal(view_slice(buffer_view(&encoded), buffer_size(&encoded) - body.size, body.size), body));
    } else if (kind == MESSAGE_SYNC_END && message_decode_sync_end(body, &end)) {
        ENSURE(end.id != 0 && end.outcome <= SYNC_DELIVERED_OTHER_KEYS && end.horizons.list.size < body.size);
    }
    buffer_release(&encoded);
}

static void check_exchange(uint8_t kind, struct view body) {
    struct message_summary summary;
    struct message_roots roots;
    uint32_t losses;
    struct reader list;
    struct exchange_root root;
    struct partition partition;
    if (kind == MESSAGE_ROOTS && message_decode_roots(body, &roots)) {
        while (reader_left(&roots.roots) > 0 && message_next_root(&roots.roots, &root)) {
        }
    } else if (kind >= MESSAGE_SUMMARY && kind <= MESSAGE_ALL_SAME) {
        struct keyspace_table table;
        struct hybrid_time times[LIMIT_KEYSPACES] = {{0}};
        keyspace_table_init(&table);
        horizon_report_apply((struct horizon_report){.list = body}, &table, times);
        (void)message_decode_summary(body, &summary);
    } else if (kind == MESSAGE_SAME && message_decode_same(body, &losses, &list)) {
        while (reader_left(&list) > 0 && message_next_partition(&list, &partition)) {
        }
    }
}

static void check_parcel(struct view body) {
    struct compressor compressor = {0};
    struct buffer room = {0};
    struct message_parcel parcel;
    struct parcel_object object;
    if (message_decode_parcel(body, &compressor, &room, &parcel)) {
        struct reader list = reader_of(parcel.list);
        while (parcel_next(&list, &object)) {
            ENSURE(object.key.size <= LIMIT_KEY_BYTES);
        }
        ENSURE(reader_finished(&list) && parcel.fence <= FENCE_NUMBER_MOST);
    }
    buffer_release(&room);
    compressor_release(&compressor);
}

static void check_fence(uint8_t kind, struct view body) {
    struct message_fence fence;
    struct message_proof proof;
    struct proof_key key;
    if (kind == MESSAGE_FENCE && message_decode_fence(body, &fence)) {
        ENSURE(fence.drained <= fence.heard && fence.passed <= fence.heard && fence.heard <= FENCE_NUMBER_MOST);
    } else if (kind > MESSAGE_FENCE && message_decode_proof(body, &proof)) {
        struct reader list = reader_of(proof.list);
        ENSURE(proof.aim < PROOF_AIMS && proof.number <= FENCE_NUMBER_MOST);
        while (proof_next_key(&list, &key)) {
            ENSURE(key.key.size <= LIMIT_KEY_BYTES);
        }
        ENSURE(reader_finished(&list));
    }
}

static void check_question(struct view body) {
    struct message_question question;
    struct keyspace_table table;
    struct keyspace_change change;
    if (message_decode_question(body, &question)) {
        ENSURE(question.question < QUESTIONS);
        if (keyspace_table_decode(question.payload, &table)) {
            ENSURE(table.count >= 1 && table.count <= LIMIT_KEYSPACES);
            ENSURE(keyspace_of_key(&table, VIEW("any")) != NULL);
        }
        if (keyspace_change_decode(question.payload, &change)) {
            keyspace_table_init(&table);
            bool is_made = keyspace_table_change(&table, &change, 3) == NULL;
            ENSURE(!is_made || table.keyspaces[0].write_quorum <= 3);
        }
    }
}

/* What is accepted is written again as the same bytes. */
static void check_consensus(uint8_t kind, struct view body) {
    struct consensus_word word;
    struct consensus_state state;
    struct buffer again = {0};
    if (message_decode_consensus(kind, body, &word)) {
        ENSURE(ballot_compare(word.accepted, word.ballot) <= 0 && word.entry.size <= CONSENSUS_ENTRY_BYTES_MOST);
        message_encode_consensus(&again, &word);
        ENSURE(buffer_size(&again) == FRAME_HEADER_BYTES + body.size);
        ENSURE(view_equal(view_slice(buffer_view(&again), FRAME_HEADER_BYTES, body.size), body));
    }
    buffer_clear(&again);
    if (consensus_state_read(body, &state)) {
        consensus_state_write(&again, &state);
        ENSURE(view_equal(buffer_view(&again), body));
    }
    buffer_release(&again);
}

/* What is read can be followed: somebody chooses the next one. */
static void check_users(uint8_t kind, struct view body) {
    struct message_table users;
    struct table_progress known;
    struct table_record record;
    enum table_id id;
    ENSURE(!table_message_unwrap(&kind, &body, &id) || id < TABLE_COUNT);
    struct table_check check;
    ENSURE(!message_decode_table_check(body, &check) || check.step <= CHECK_DENIES);
    if (kind == MESSAGE_TABLE && message_decode_table(body, &users)) {
        ENSURE(users.version > 0 && table_record_decode(users.record, &record) && record.voters.size > 0);
    }
    if (kind == MESSAGE_TABLE_PROGRESS && message_decode_table_progress(body, &known)) {
        ENSURE(known.whole <= known.version);
    }
}

/* What is read is written and read as the same. */
static void check_member_record(struct view payload) {
    struct member_record record;
    struct member_record again;
    struct buffer bytes = {0};
    const struct table_losses losses = table_losses_decode(payload, UINT32_MAX);
    ENSURE(table_losses_latest(&losses) <= UINT32_MAX);
    if (member_record_decode(payload, &record)) {
        member_record_encode(&bytes, &record);
        ENSURE(buffer_size(&bytes) <= GOSSIP_PAYLOAD_BYTES_MOST && buffer_size(&bytes) <= payload.size);
        /* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison): the decoder starts from a zeroed record */
        ENSURE(member_record_decode(buffer_view(&bytes), &again) && memcmp(&record, &again, sizeof(record)) == 0);
    }
    buffer_release(&bytes);
}

static void check_addresses(struct view body) {
    struct reader list = reader_of(body);
    struct node_id id;
    struct member_addresses addresses;
    while (addresses_list_next(&list, &id, &addresses)) {
        ENSURE(member_address_is_plain(addresses.client) && member_address_is_plain(addresses.peer));
    }
    ENSURE(list.failed || reader_finished(&list));
}

static void check_gossip(uint8_t kind, struct view body) {
    struct gossip_word word;
    struct gossip_record record;
    struct buffer again = {0};
    if (message_decode_gossip(kind, body, &word)) {
        struct reader list = reader_of(word.list);
        while (gossip_list_next(&list, word.kind, &record)) {
            ENSURE(record.payload.size <= GOSSIP_PAYLOAD_BYTES_MOST);
            check_member_record(record.payload);
        }
        ENSURE(reader_finished(&list));
        message_encode_gossip(&again, &word);
        ENSURE(buffer_size(&again) == FRAME_HEADER_BYTES + body.size);
        ENSURE(view_equal(view_slice(buffer_view(&again), FRAME_HEADER_BYTES, body.size), body));
    }
    buffer_release(&again);
}

static void check_share_ask(struct view bytes) {
    struct share_ask ask;
    if (share_ask_decode(bytes, &ask)) {
        ENSURE(ask.asked.size <= PARTITION_COUNT_MOST / 8);
    }
}

/* Of an answer as it is, and of what it would be as one share's entries. */
static void check_shares(struct view bytes) {
    struct reader answer = reader_of(bytes);
    struct share share = {.entries = bytes, .roots = bytes};
    do {
        struct reader keys = reader_of(share.entries);
        struct reader counts = reader_of(share.entries);
        struct share_key key;
        struct share_count count;
        while (share_next_key(&keys, &key)) {
            ENSURE(key.key.size <= share.entries.size);
        }
        while (share_next_count(&counts, &count)) {
        }
        struct reader roots = reader_of(share.roots);
        for (struct share_root root; share_next_root(&roots, &root);) {
            ENSURE(root.root != 0);
        }
        (void)bitmap_has(share.told, PARTITION_COUNT_MOST);
    } while (share_next(&answer, &share));
}

/* ---- transactions ---- */

/* PUTs, each behind its size. */
static void check_group(struct view body) {
    struct reader reader = reader_of(body);
    struct message_put put;
    while (reader_left(&reader) > 0 && !reader.failed) {
        if (message_decode_put(read_bytes(&reader, read_u32(&reader)), &put)) {
            ENSURE(put.key.size <= LIMIT_KEY_BYTES && put.fence <= FENCE_NUMBER_MOST);
        }
    }
}

/* What is accepted is written again as the same bytes. */
static void check_held(struct view bytes) {
    struct held_message held;
    struct buffer again = {0};
    struct arena arena = {0};
    if (held_message_decode(bytes, &held)) {
        held_message_encode(&again, &held);
        ENSURE(view_equal(buffer_view(&again), bytes));
    }
    buffer_release(&again);
    arena_release(&arena);
}

static void check_key_delta(struct view bytes) {
    struct arena arena = {0};
    struct buffer again = {0};
    struct key_delta delta;
    struct key_delta second;
    if (key_delta_decode(bytes, &arena, &delta)) {
        key_delta_encode(&again, &delta);
        ENSURE(key_delta_decode(buffer_view(&again), &arena, &second) && dot_equal(delta.next_dot, second.next_dot));
    }
    buffer_release(&again);
    arena_release(&arena);
}

/* The same. */
static void check_settle(struct view value) {
    struct reader reader = reader_of(value);
    struct settle_part part;
    struct buffer again = {0};
    while (settle_read(&reader, &part)) {
        check_key_delta(part.changes);
        settle_add(&again, &part);
    }
    ENSURE(!reader_finished(&reader) || view_equal(buffer_view(&again), value));
    buffer_release(&again);
}

static void check_script(struct view value);

static void check_batch(struct view entries, struct arena *arena) {
    struct reader reader = reader_of(entries);
    struct batch_entry entry;
    while (batch_read(&reader, arena, &entry)) {
        if (entry.kind == BATCH_SCRIPT) {
            check_script(entry.bytes);
        } else if (entry.kind == BATCH_COMMAND) {
            ENSURE(entry.count > 0 && entry.arguments[0].size <= entries.size);
        }
    }
    ENSURE(reader.failed || reader_finished(&reader));
}

static void check_script(struct view value) {
    struct script_message script;
    struct script_message same;
    struct buffer again = {0};
    struct arena arena = {0};
    if (script_message_decode(value, &arena, &script)) {
        script_message_encode(&again, &script);
        ENSURE(buffer_size(&again) <= value.size);
        ENSURE(script_message_decode(buffer_view(&again), &arena, &same));
        ENSURE(same.key_count == script.key_count && same.watched_count == script.watched_count);
        ENSURE(same.reporting == script.reporting);
        if (script.kind) {
            check_batch(script.text, &arena);
        }
    }
    buffer_release(&again);
    arena_release(&arena);
}

static void check_script_report(struct view bytes) {
    struct view list;
    struct report_entry entry;
    struct view reply = script_report_decode(bytes, &list);
    struct reader entries = reader_of(list);
    ENSURE(list.size + reply.size <= bytes.size);
    while (report_entry_decode(&entries, &entry)) {
        ENSURE(entry.text.size < list.size);
    }
}

static void check_commit_poll(struct view body) {
    struct commit_poll poll;
    struct commit_report report;
    struct commit_summary summary;
    ENSURE(!commit_poll_decode(body, &poll) || poll.verb < POLL_VERB_COUNT);
    ENSURE(!commit_report_decode(body, &report) || report.shard_count > 0);
    if (commit_summary_decode(body, &summary)) {
        (void)commit_summary_covers(&summary, (struct node_id){{0}});
    }
}

static void check_demand(struct view body) {
    struct rate_limiter limiter;
    rate_limiter_init(&limiter, 0, 1, (struct instant){0});
    rate_limiter_receive(&limiter, (struct demand_sender){DEMAND_OF_NODE, 1}, body, (struct instant){0});
    rate_limiter_release(&limiter);
}

static void check_operation(struct view body) {
    check_commit_poll(body);
    struct message_operation message = {0};
    check_script_report(body);
    struct shipping_poll poll;
    if (shipping_poll_decode(body, &poll)) {
        ENSURE(!key_filter_is_empty(poll.recounted_keys) || poll.recounted_keys.segments == 0);
    }
    struct shipping_report report;
    if (shipping_report_decode(body, &report)) {
        ENSURE(report.region_count <= LIMIT_REGIONS);
    }
    message_decode_operation_fields(body, &message);
    if (message_decode_operation(body, &message)) {
        const struct operation *operation = &message.operation;
        check_share_ask(operation->value);
        check_key_delta(operation->value);
        if (operation->kind == OPERATION_SETTLE) {
            check_settle(operation->value);
        } else if (operation->kind == OPERATION_PROGRAM) {
            check_script(operation->value);
        }
    }
}

static void check_result_floors(struct view tagged) {
    struct floors floors;
    struct floors same;
    message_decode_result_fields(tagged, &(struct result){0});
    if (!message_decode_result_floors(tagged, &floors)) {
        return;
    }
    struct buffer again = {0};
    struct frame_reader frames = {0};
    struct frame frame;
    message_encode_result(&again, &(struct message_result){.flushed = &floors});
    struct view rest = buffer_view(&again);
    ENSURE(frame_reader_next(&frames, &rest, &frame) == FRAME_READY);
    ENSURE(message_decode_result_floors(frame.tagged, &same) && memcmp(&floors, &same, sizeof(same)) == 0);
    frame_reader_release(&frames);
    buffer_release(&again);
}

static void check_membership(struct view body) {
    struct members_found found;
    (void)message_decode_membership(body, &(struct message_membership){0});
    (void)members_read_request(body, &(struct members_request){0});
    if (members_read_found(body, &found)) {
        check_addresses(found.addresses);
    }
}

/* The decoders of all its messages get the same bytes. */
static void check_handshake(struct view body) {
    struct message_hello hello = {.version = PROTOCOL_VERSION};
    ENSURE(!message_decode_state(body, &hello) || hello.fence <= FENCE_NUMBER_MOST);
    if (message_decode_hello(body, &hello)) {
        ENSURE(hello.shard_count >= 1 && hello.shard_count <= LIMIT_SHARDS && hello.shard_index < hello.shard_count);
    }
    ENSURE(!proof_is_valid(&(struct token_secrets){.has_previous = true}, PROOF_OF_DIALER, body, body, body));
}

/* The messages about who leads. Their decoders get the same bytes. */
static void check_leadership(struct view body) {
    struct reader reader = reader_of(body);
    (void)message_decode_lease(body, &(struct message_lease){0});
    (void)message_decode_requests(body, &(struct request_counts){0});
    (void)message_decode_claim(body, &(struct message_claim){0});
    (void)read_sized(&reader);
    for (struct handed_wait wait; handed_wait_read(&reader, &wait);) {
        ENSURE(wait.state <= HANDED_WOKEN);
    }
}

static void check_request(uint8_t kind, struct view body) {
    struct message_ping ping;
    struct message_put put;
    struct message_put_answer put_answer;
    struct message_read read;
    struct message_read_answer read_answer;
    struct message_result result;
    switch (kind) {
    case MESSAGE_HELLO:
        check_handshake(body);
        break;
    case MESSAGE_PING:
        (void)message_decode_ping(&(struct frame){.body = body}, &ping);
        (void)message_decode_ping(
            &(struct frame){.body = view_of((uint64_t[2]){0}, sizeof(uint64_t[2])), .tagged = body}, &ping);
        break;
    case MESSAGE_PUT:
        (void)message_decode_put(body, &put);
        break;
    case MESSAGE_PUT_ANSWER:
        (void)message_decode_put_answer(body, &put_answer);
        break;
    case MESSAGE_READ:
        (void)message_decode_read(body, &read);
        break;
    case MESSAGE_READ_ANSWER:
        (void)message_decode_read_answer(body, &read_answer);
        break;
    case MESSAGE_OPERATION:
        check_operation(body);
        break;
    case MESSAGE_PROGRESS:
        (void)message_decode_progress(body, &(struct message_progress){0});
        break;
    case MESSAGE_RESULT:
        if (message_decode_result(body, &result)) {
            check_shares(result.result.object);
            check_held(result.result.object);
        }
        check_shares(body);
        check_result_floors(body);
        break;
    case MESSAGE_CLUSTER_VERSION:
        (void)message_decode_cluster_version(body, &(uint16_t){0});
        break;
    case MESSAGE_ROOM:
        (void)message_decode_room(body, &(struct message_room){0});
        break;
    case MESSAGE_SPACE:
        (void)message_decode_space(body);
        break;
    case MESSAGE_IMPAIRED:
        (void)message_decode_speed(body);
        (void)message_decode_impaired(body);
        break;
    case MESSAGE_MISSED:
        (void)message_decode_partition(body, &(struct partition){0});
        break;
    case MESSAGE_MEMBERSHIP:
        check_membership(body);
        break;
    case MESSAGE_GROUP:
        check_group(body);
        break;
    default:
        (void)message_decode_probe(body, &(struct message_probe){0});
    }
}

static void check_replica_states(struct view body) {
    struct reader list = reader_of(body);
    struct replica_state_entry entry;
    struct buffer again = {0};
    while (message_next_replica_state(&list, &entry)) {
        message_add_replica_state(&again, entry);
    }
    ENSURE(list.failed || view_equal(buffer_view(&again), body));
    buffer_release(&again);
}

/* What is accepted is written again as the same bytes. */
static void check_catch_up(uint8_t kind, struct view body) {
    struct message_catch_up request;
    struct message_catch_up_answer answer;
    struct buffer again = {0};
    if (kind == MESSAGE_CATCH_UP && message_decode_catch_up(body, &request)) {
        ENSURE(request.key.size <= LIMIT_KEY_BYTES);
        message_encode_catch_up(&again, &request);
    } else if (kind == MESSAGE_CATCH_UP_ANSWER && message_decode_catch_up_answer(body, &answer)) {
        ENSURE(answer.epoch <= FENCE_NUMBER_MOST);
        message_encode_catch_up_answer(&again, &answer);
    }
    struct frame_reader frames = {0};
    struct frame frame;
    struct view rest = buffer_view(&again);
    ENSURE(rest.size == 0 ||
           (frame_reader_next(&frames, &rest, &frame) == FRAME_READY && view_equal(frame.body, body)));
    frame_reader_release(&frames);
    buffer_release(&again);
}

static void check_compare(uint8_t kind, struct view body) {
    struct message_compare compare;
    struct message_compared compared;
    if (kind == MESSAGE_COMPARE && message_decode_compare(body, &compare)) {
        struct buffer again = {0};
        ENSURE(compare.count >= 1 && compare.count <= COMPARE_KEYS_MAX);
        message_add_compare(&again, compare.batch, compare.keys, compare.count);
        ENSURE(view_equal(buffer_view(&again), body));
        buffer_release(&again);
    } else if (kind == MESSAGE_COMPARED && message_decode_compared(body, &compared)) {
        ENSURE(compared.count >= 1 && compared.count <= COMPARE_KEYS_MAX);
    }
}

static void check_eviction(uint8_t kind, struct view body) {
    struct message_evicted evicted;
    struct message_used used;
    struct buffer again = {0};
    if (kind == MESSAGE_EVICTED && message_decode_evicted(body, &evicted)) {
        message_encode_evicted(&again, &evicted);
    } else if (kind == MESSAGE_USED && message_decode_used(body, &used)) {
        message_encode_used(&again, &used);
    }
    ENSURE(buffer_size(&again) == 0 ||
           view_equal(view_slice(buffer_view(&again), FRAME_HEADER_BYTES, buffer_size(&again) - FRAME_HEADER_BYTES),
                      body));
    buffer_release(&again);
}

static void check_events(uint8_t kind, struct view body) {
    struct message_events events;
    struct message_expiry_progress progress;
    struct buffer again = {0};
    if (kind == MESSAGE_EVENTS && message_decode_events(body, &events)) {
        message_encode_events(&again, &events);
    } else if (kind == MESSAGE_EXPIRY_PROGRESS && message_decode_expiry_progress(body, &progress)) {
        message_encode_expiry_progress(&again, &progress);
    } else {
        return;
    }
    buffer_consume(&again, FRAME_HEADER_BYTES);
    ENSURE(view_equal(buffer_view(&again), body));
    buffer_release(&again);
}

static void check_publication(uint8_t kind, struct view body) {
    struct message_publication publication;
    struct message_publish message;
    if (kind == MESSAGE_SUBSCRIBERS) {
        (void)message_decode_subscribers(body, &(struct message_subscribers){0});
    } else if (kind == MESSAGE_FEED_RECEIPT) {
        (void)message_decode_feed_receipt(body, &(struct message_feed_receipt){0});
    } else if (message_decode_publication(body, &publication)) {
        for (struct reader series = reader_of(publication.contents); published_read(&series, &message);) {
            ENSURE(message.channel.size + message.payload.size < publication.contents.size);
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size == 0) {
        return 0;
    }
    struct view body = view_of(data + 1, size - 1);
    uint8_t kind = data[0];
    if (kind >= MESSAGE_CONSENSUS_ABSTAINS && kind <= MESSAGE_CONSENSUS_BEHIND) {
        check_consensus(kind, body);
    } else if (kind == MESSAGE_OF_TABLE || kind == MESSAGE_TABLE || kind == MESSAGE_TABLE_PROGRESS) {
        check_users(kind, body);
    } else if (kind == MESSAGE_TUNNEL) {
        check_tunnel(body);
    } else if (kind == MESSAGE_ADDRESSES) {
        check_addresses(body);
        check_member_record(body);
    } else if (kind >= MESSAGE_GOSSIP_SUMMARY && kind <= MESSAGE_GOSSIP_WANT) {
        check_gossip(kind, body);
    } else if (kind >= MESSAGE_QUESTION && kind <= MESSAGE_KEYSPACES) {
        check_question(body);
    } else if (kind >= MESSAGE_FENCE && kind <= MESSAGE_REAP) {
        check_fence(kind, body);
    } else if (kind == MESSAGE_ENTRY_VOTE) {
        struct entry_vote vote;
        ENSURE(!message_decode_entry_vote(body, &vote) || vote.fitness <= FITNESS_READY);
    } else if (kind == MESSAGE_REPLICA_STATES) {
        check_replica_states(body);
    } else if (kind == MESSAGE_REFILL || kind == MESSAGE_REFILLED) {
        struct message_refill refill;
        ENSURE(!message_decode_refill(body, &refill) || refill.id != 0);
    } else if (kind == MESSAGE_CATCH_UP || kind == MESSAGE_CATCH_UP_ANSWER) {
        check_catch_up(kind, body);
    } else if (kind == MESSAGE_COMPARE || kind == MESSAGE_COMPARED) {
        check_compare(kind, body);
    } else if (kind == MESSAGE_EVICTED || kind == MESSAGE_USED) {
        check_eviction(kind, body);
    } else if (kind == MESSAGE_TRACKING) {
        check_tracking(body);
    } else if (kind == MESSAGE_EVENTS || kind == MESSAGE_EXPIRY_PROGRESS) {
        check_events(kind, body);
    } else if (kind == MESSAGE_TO_GATEWAY || kind == MESSAGE_FEED_RECEIPT ||
               (kind >= MESSAGE_TO_SEQUENCE && kind <= MESSAGE_SUBSCRIBERS)) {
        check_publication(kind, body);
    } else if (kind == MESSAGE_ABANDONED) {
        (void)message_decode_abandoned(body, &(uint64_t){0});
    } else if (kind == MESSAGE_DEMAND) {
        check_demand(body);
    } else if (kind == MESSAGE_LEASE_REQUEST || kind == MESSAGE_REQUESTS || kind == MESSAGE_WAITS) {
        check_leadership(body);
    } else if (kind == MESSAGE_PARCEL) {
        check_parcel(body);
    } else if (kind == MESSAGE_MEASURE) {
        (void)message_decode_measure(body, &(struct partition){0});
    } else if (kind == MESSAGE_RANGE_SIZE) {
        (void)message_decode_size(body, &(struct message_size){0});
    } else if (kind == MESSAGE_FILL) {
        (void)message_decode_fill(body, &(struct message_fill){0});
    } else if (kind >= MESSAGE_ROOTS && kind <= MESSAGE_ALL_SAME) {
        check_exchange(kind, body);
    } else if (kind >= MESSAGE_SYNC_OFFER && kind <= MESSAGE_SYNC_END) {
        check_sync(kind, body);
    } else {
        check_request(kind, body);
    }
    return 0;
}
