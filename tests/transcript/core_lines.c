/* What the shard said, as lines. */
#include "core_harness.h"

#include "wire/log/receipt.h"
#include "wire/members/cluster_version_message.h"
#include "wire/operations/operation_message.h"
#include "wire/repair/catch_up_message.h"
#include "wire/transactions/commit_message.h"
#include "wire/operations/compare_message.h"
#include "wire/members/consensus_message.h"
#include "wire/repair/exchange_message.h"
#include "wire/repair/filling_message.h"
#include "wire/transactions/group_message.h"
#include "wire/transactions/key_delta.h"
#include "wire/partition_message.h"
#include "wire/members/membership_message.h"
#include "wire/events/publish_message.h"

#include "replica/label.h"
#include "wire/resp/resp_reader.h"
#include "wire/members/stage_message.h"
#include "wire/members/table_message.h"

#include <stdio.h>

void line_begin(struct rig *rig, const char *who) {
    print_format(&rig->log, "%s: ", who);
}

void line_end(struct rig *rig) {
    buffer_append_byte(&rig->log, '\n');
}

static const char *alias_of(const struct rig *rig, struct view name) {
    for (size_t i = 0; i < rig->key_count; i++) {
        if (view_equal(view_of_string(rig->keys[i].name), name)) {
            return rig->keys[i].alias;
        }
    }
    return NULL;
}

void line_of_key(struct rig *rig, struct view name) {
    const char *alias = alias_of(rig, name);
    if (alias != NULL) {
        print_format(&rig->log, "%s", alias);
    } else {
        print_bytes(&rig->log, name);
    }
}

static void print_object_bytes(struct rig *rig, struct view bytes) {
    struct object object;
    assert_true(object_decode(bytes, &rig->notation.arena, &object));
    print_object(&rig->notation, &rig->log, &object);
}

static void print_context_bytes(struct rig *rig, struct view bytes) {
    struct context context;
    struct reader reader = reader_of(bytes);
    assert_true(context_decode(&reader, &rig->notation.arena, &context) && reader_finished(&reader));
    print_context(&rig->notation, &rig->log, &context);
}

/* ---- requests ---- */

static const char *put_word(uint8_t flags) {
    return (flags & PUT_REPAIR) != 0    ? "repair "
           : (flags & PUT_HINT) != 0    ? "hint "
           : (flags & PUT_HANDOFF) != 0 ? "home "
                                        : "put ";
}

static void print_put(struct rig *rig, struct view body) {
    struct message_put put;
    struct object object;
    assert_true(message_decode_put(body, &put));
    assert_int_equal(put.partition.value, ring_partition_of_key(rig->ring, put.key).value);
    assert_true(object_decode(put.object, &rig->notation.arena, &object));
    rig->last_time = object_greatest_time(&object);
    print_format(&rig->log, "%s", put_word(put.flags));
    line_of_key(rig, put.key);
    print_format(&rig->log, " ");
    print_object(&rig->notation, &rig->log, &object);
    for (uint32_t index = 0; (put.flags & PUT_HINT) != 0 && index < rig->options.members; index++) {
        if (node_id_equal(rig->ids[index], put.hint_for)) {
            print_format(&rig->log, ", for %c", 'A' + (char)index);
        }
    }
    if (put.fence != LABEL_FIRST) {
        print_format(&rig->log, ", fence %u", (unsigned)put.fence);
    }
}

static void print_group(struct rig *rig, struct view body) {
    struct reader reader = reader_of(body);
    print_format(&rig->log, "group of ");
    while (reader_left(&reader) > 0) {
        print_put(rig, read_bytes(&reader, read_u32(&reader)));
        print_format(&rig->log, reader_left(&reader) > 0 ? " and " : "");
    }
    assert_true(reader_finished(&reader));
}

static void print_read(struct rig *rig, struct view body) {
    struct message_read read;
    assert_true(message_decode_read(body, &read));
    assert_int_equal(read.partition.value, ring_partition_of_key(rig->ring, read.key).value);
    print_format(&rig->log, "read ");
    line_of_key(rig, read.key);
    print_format(&rig->log, read.has_digest ? "" : ", without a digest");
    /* Who has nothing asks for the whole, who has something doesn't: that goes without saying. */
    bool has_nothing = read.has_digest && digest_equal(read.digest, hash128((struct view){0}));
    print_format(&rig->log, read.wants_whole == has_nothing ? "" : read.wants_whole ? ", whole" : ", an outline");
}

static void print_compare(struct rig *rig, struct view body) {
    struct message_compare compare;
    assert_true(message_decode_compare(body, &compare));
    rig->last_batch = compare.batch;
    print_format(&rig->log, "compare");
    for (uint32_t i = 0; i < compare.count; i++) {
        print_format(&rig->log, " ");
        line_of_key(rig, compare.keys[i].key);
    }
}

static void print_compared(struct rig *rig, struct view body) {
    struct message_compared compared;
    assert_true(message_decode_compared(body, &compared));
    print_format(&rig->log, "compared");
    for (uint32_t i = 0; i < compared.count; i++) {
        print_format(&rig->log, " %u%c", compared.verdicts[i].index, compared.verdicts[i].is_confirmed ? '+' : '-');
    }
}

static const char *verb_of(const struct operation *operation) {
    bool plain = (operation->flags & OPERATION_PLAIN) != 0;
    static const char *const names[OPERATION_KIND_COUNT] = {
        [OPERATION_EXPIRE] = "expire",   [OPERATION_FLUSH] = "flush",           [OPERATION_KEYSPACES] = "keyspaces",
        [OPERATION_MEMBERS] = "members", [OPERATION_RESTORE] = "restore",       [OPERATION_LIST] = "list",
        [OPERATION_THREAD] = "thread",   [OPERATION_SETTLE] = "settle",         [OPERATION_TABLE] = "users",
        [OPERATION_WAIT] = "wait",       [OPERATION_MERGE] = "merge",           [OPERATION_LOCK] = "hold",
        [OPERATION_INCREMENT] = "add",   [OPERATION_ASK_LEADER] = "ask-leader",
    };
    if (names[operation->kind] != NULL) {
        return names[operation->kind];
    }
    if (operation_is(operation, TRAIT_READS_KEY | TRAIT_INSPECTS)) {
        return operation_is_read(operation) ? "get" : "inspect";
    }
    if (operation->kind == OPERATION_REDO) {
        return (const char *[]){"store-redo", "drop-redo"}[operation->redo.verb];
    }
    if ((operation->flags & OPERATION_TOMBSTONE) != 0) {
        return plain ? "del" : "putdel";
    }
    if ((operation->flags & OPERATION_IF_ABSENT) != 0) {
        return "setnx";
    }
    if (operation->kind == OPERATION_SPLICE) {
        return operation->splice.offset == OPERATION_AT_END ? "append" : "setrange";
    }
    return plain ? "set" : "put";
}

/* What became of each key: its delta. */
static void print_settled(struct rig *rig, struct view value) {
    struct reader reader = reader_of(value);
    struct settle_part part;
    for (int count = 0; settle_read(&reader, &part); count++) {
        print_format(&rig->log, count == 0 ? "" : ", ");
        line_of_key(rig, part.key);
        print_format(&rig->log, part.changes.size == 0 ? " as it is" : "");
        if (part.changes.size > 0) {
            struct key_delta delta;
            assert_true(key_delta_decode(part.changes, &rig->notation.arena, &delta));
            print_format(&rig->log, " ");
            print_object(&rig->notation, &rig->log, &delta.object);
        }
    }
    assert_true(reader_finished(&reader));
}

/* The keys of a step are known by their locks, so only the operation's own key is named. */
static void print_commit_step(struct rig *rig, const struct operation *operation) {
    static const char *const kinds[] = {"", "confirm", "write", "prepare", "commit", "abort"};
    struct commit_step step;
    assert_true(commit_step_decode(operation->value, &step));
    print_format(&rig->log, "operation %s", kinds[step.kind]);
    if (step.kind < STEP_COMMIT) {
        print_format(&rig->log, " ");
        line_of_key(rig, operation->key);
    }
    struct reader parts = reader_of(step.parts);
    for (struct commit_part part; commit_part_read(&parts, &part);) {
        struct reader locks = reader_of(part.locks);
        for (struct commit_lock lock; commit_lock_read(&locks, &lock);) {
            struct object delta;
            if (object_decode(commit_change_decode(lock.change).delta, &rig->notation.arena, &delta)) {
                print_format(&rig->log, " ");
                print_object(&rig->notation, &rig->log, &delta);
            } else if (lock.change.size > 0) {
                print_format(&rig->log, " (malformed)"); /* the test has granted the lock with an impossible dot */
            }
        }
    }
}

static void print_operation(struct rig *rig, struct view body) {
    struct message_operation message;
    assert_true(message_decode_operation(body, &message));
    if (message.operation.kind == OPERATION_COMMIT_STEP) {
        print_commit_step(rig, &message.operation);
        print_format(&rig->log, message.hopped ? ", hopped" : "");
        return;
    }
    print_format(&rig->log, "operation %s ", verb_of(&message.operation));
    if (message.operation.kind == OPERATION_SETTLE) {
        print_settled(rig, message.operation.value);
        print_format(&rig->log, message.operation.settle.is_decided ? ", decided" : "");
        print_format(&rig->log, message.operation.settle.is_written ? ", written" : "");
    } else if (message.operation.key.size > 0) {
        line_of_key(rig, message.operation.key);
    }
    bool may_wait = message.operation.kind == OPERATION_LOCK && message.operation.lock.may_wait;
    print_format(&rig->log, may_wait ? ", alone" : "");
    bool is_text = message.operation.kind != OPERATION_KEYSPACES && message.operation.kind != OPERATION_TABLE &&
                   message.operation.kind != OPERATION_RESTORE && message.operation.kind != OPERATION_LIST &&
                   message.operation.kind != OPERATION_THREAD && message.operation.kind != OPERATION_SETTLE &&
                   message.operation.kind != OPERATION_REDO && message.operation.kind != OPERATION_MERGE &&
                   message.operation.kind != OPERATION_ASK_LEADER;
    if (is_text && message.operation.value.size > 0) {
        print_format(&rig->log, " ");
        print_bytes(&rig->log, message.operation.value);
    }
    const bool is_sloppy = (message.operation.flags & OPERATION_WITHOUT_MAJORITY) != 0;
    print_format(&rig->log, is_sloppy && !rig->options.is_sloppy ? ", without a majority" : "");
    print_format(&rig->log, message.hopped ? ", hopped" : "");
}

/* ---- answers ---- */

static void print_put_answer(struct rig *rig, struct view body) {
    struct message_put_answer answer;
    assert_true(message_decode_put_answer(body, &answer));
    const char *words = answer.status == ANSWER_STORED    ? "stored"
                        : answer.status == ANSWER_REFUSED ? "refused"
                        : answer.status == ANSWER_FAILED  ? "failed"
                        : answer.status == ANSWER_OTHER   ? "other"
                                                          : "?";
    print_format(&rig->log, "%s", words);
}

static void print_read_answer(struct rig *rig, struct view body) {
    static const char *const words[] = {"?", "object ", "same", "absent", "refused", "failed", "outline "};
    struct message_read_answer answer;
    assert_true(message_decode_read_answer(body, &answer));
    print_format(&rig->log, "%s", words[answer.status]);
    if (answer.status == ANSWER_OBJECT || answer.status == ANSWER_OUTLINE) {
        print_object_bytes(rig, answer.object);
    } else if (answer.status == ANSWER_ABSENT && !answer.informed) {
        print_format(&rig->log, ", uninformed");
    }
}

/* The answer to a peer's LOCK: the key as it was read, and the dot of what will be written. */
static void print_held(struct rig *rig, struct view bytes, struct rig_hold *hold) {
    struct held_message held;
    assert_true(held_message_decode(bytes, &held));
    assert_true(node_id_equal(held.holder, rig->ids[rig->options.self]));
    hold->hold = held.hold;
    hold->stamp = held.stamp;
    hold->object = arena_copy(&rig->notation.arena, held.object);
    print_format(&rig->log, "held ");
    if (held.object.size > 0) {
        print_object_bytes(rig, held.object);
    } else {
        print_format(&rig->log, "absent");
    }
    struct context next = {.vector = &held.stamp.dot, .vector_count = 1};
    print_format(&rig->log, ", next ");
    print_context(&rig->notation, &rig->log, &next);
}

static void print_result(struct rig *rig, struct view body) {
    static const char *const words[] = {"done", "unchanged", "noreplicas", "indoubt", "noquorum", "busy", "refused"};
    struct message_result message;
    assert_true(message_decode_result(body, &message));
    bool is_of_hold = message.request >= RIG_HOLD_REQUEST && message.request < RIG_HOLD_REQUEST + RIG_HOLDS;
    if (rig->options.keeps_messages) { /* only the real peer knows what it asked for */
        print_format(&rig->log, "result %s", words[message.result.outcome]);
        return;
    }
    if (is_of_hold && message.result.outcome == OUTCOME_DONE) {
        print_held(rig, message.result.object, &rig->holds[message.request - RIG_HOLD_REQUEST]);
        return;
    }
    print_format(&rig->log, "result %s", words[message.result.outcome]);
    if (message.result.object.size > 0) {
        print_format(&rig->log, " ");
        print_object_bytes(rig, message.result.object);
    }
    if (message.result.context.size > 0) {
        print_format(&rig->log, ", context ");
        print_context_bytes(rig, message.result.context);
    }
    if (message.result.detail.size > 0) {
        print_format(&rig->log, ": ");
        buffer_append_view(&rig->log, message.result.detail);
    }
}

static void print_proof(struct rig *rig, const char *verb, struct view body) {
    struct message_proof message;
    struct proof_key key;
    assert_true(message_decode_proof(body, &message));
    rig->attempt = message.attempt;
    struct reader list = reader_of(message.list);
    print_format(&rig->log, "%s", verb);
    while (proof_next_key(&list, &key)) {
        print_format(&rig->log, " ");
        line_of_key(rig, key.key);
        if (message.aim == PROOF_PRUNES) {
            struct dot entry = proof_entry(key.what);
            struct context context = {.vector = &entry, .vector_count = 1};
            print_format(&rig->log, " without ");
            print_context(&rig->notation, &rig->log, &context);
        }
    }
    print_format(&rig->log, ", fence %u", (unsigned)message.number);
}

/* The time as milliseconds from now, by the test's clock. */
static void print_question(struct rig *rig, const struct frame *frame) {
    static const char *const questions[QUESTIONS] = {"flush ask",       "flush hold",      "flush do", "keyspaces",
                                                     "flush do in",     "drained",         "equal",    "caught up",
                                                     "cluster version", "await keyspaces", "cut off",  "flush held"};
    struct message_question message;
    assert_true(message_decode_question(frame->body, &message));
    rig->attempt = message.attempt;
    print_format(&rig->log, "%s%s", frame->kind == MESSAGE_REPLY ? "reply to " : "", questions[message.question]);
    struct reader payload = reader_of(message.payload);
    uint16_t databases = message.question == QUESTION_FLUSH_SOME ? read_u16(&payload) : 0;
    for (int database = 0; database < DATABASE_COUNT; database++) {
        if ((databases >> database & 1) != 0) {
            print_format(&rig->log, " %d", database);
        }
    }
    if (message.time.value != 0) {
        int64_t ms = (int64_t)hybrid_time_wall(message.time).ms - (int64_t)rig->moment.wall.ms;
        print_format(&rig->log, " %+lld", (long long)ms);
    }
}

static void print_stage(struct rig *rig, const struct frame *frame) {
    struct message_stage message;
    struct membership list = {0};
    assert_true(message_decode_stage(frame->body, &message) && membership_decode(message.events, &list));
    print_format(&rig->log, "stage of %zu", list.count);
    membership_release(&list);
}

static void print_roots(struct rig *rig, struct view body) {
    struct message_roots message;
    struct exchange_root root;
    uint32_t count = 0;
    assert_true(message_decode_roots(body, &message));
    while (reader_left(&message.roots) > 0 && message_next_root(&message.roots, &root)) {
        count++;
    }
    print_format(&rig->log, "roots of %u, knowing of %u losses", count, message.your_losses);
}

/* ---- members ---- */

static char member_of(const struct rig *rig, struct node_id id) {
    for (uint32_t i = 0; i < RIG_MEMBERS; i++) {
        if (node_id_equal(rig->ids[i], id)) {
            return (char)('A' + i);
        }
    }
    return '?';
}

static void print_membership(struct rig *rig, struct view body) {
    struct message_membership message;
    assert_true(message_decode_membership(body, &message));
    print_format(&rig->log, "membership %u", (unsigned)message.version);
}

static void print_addresses(struct rig *rig, struct view body) {
    struct reader list = reader_of(body);
    struct node_id id;
    struct member_addresses addresses;
    print_format(&rig->log, "addresses");
    while (addresses_list_next(&list, &id, &addresses)) {
        print_format(&rig->log, " of %c: %s %s", member_of(rig, id), addresses.client, addresses.peer);
    }
}

static void print_gossip(struct rig *rig, const struct frame *frame) {
    static const char *const words[] = {"summary", "digest", "records", "want"};
    struct gossip_word word;
    struct gossip_record record;
    assert_true(message_decode_gossip(frame->kind, frame->body, &word));
    print_format(&rig->log, "gossip %s", words[word.kind - MESSAGE_GOSSIP_SUMMARY]);
    if (word.kind == MESSAGE_GOSSIP_SUMMARY) {
        print_format(&rig->log, "%s of version %u", word.is_answer ? " as an answer" : "", (unsigned)word.version);
        return;
    }
    struct reader list = reader_of(word.list);
    while (gossip_list_next(&list, word.kind, &record)) {
        print_format(&rig->log, " %c", member_of(rig, record.id));
    }
}

static void print_fill(struct rig *rig, struct view body) {
    struct message_fill fill;
    assert_true(message_decode_fill(body, &fill));
    rig->last_pull = fill.pull;
    print_format(&rig->log, "fill%s, from %llu on", storage_holds_nodes(fill.partition) ? " nodes" : "",
                 (unsigned long long)fill.place_from);
}

static void print_parcel(struct rig *rig, struct view body) {
    struct compressor compressor = {0};
    struct buffer room = {0};
    struct message_parcel parcel;
    struct parcel_object object;
    uint32_t count = 0;
    assert_true(message_decode_parcel(body, &compressor, &room, &parcel));
    struct reader list = reader_of(parcel.list);
    while (parcel_next(&list, &object)) {
        count++;
    }
    print_format(&rig->log, "parcel of %u%s", count, parcel.is_end ? ", the last" : "");
    buffer_release(&room);
    compressor_release(&compressor);
}

static void print_publish(struct rig *rig, struct view body) {
    struct message_publish message;
    struct reader series = reader_of(body);
    assert_true(published_read(&series, &message) && reader_finished(&series));
    print_format(&rig->log, "publish ");
    print_bytes(&rig->log, message.channel);
    print_format(&rig->log, " ");
    print_bytes(&rig->log, message.payload);
    print_format(&rig->log, message.is_sharded ? ", sharded" : "");
}

static void print_users(struct rig *rig, const struct frame *frame) {
    struct message_table users;
    struct table_progress known;
    if (frame->kind == MESSAGE_TABLE) {
        assert_true(message_decode_table(frame->body, &users));
        print_format(&rig->log, "users of version %u", (unsigned)users.version);
    } else {
        assert_true(message_decode_table_progress(frame->body, &known));
        print_format(&rig->log, "knows users of version %u%s", (unsigned)known.version,
                     known.whole == known.version ? ", for good" : "");
    }
}

static void print_publication(struct rig *rig, const struct frame *frame) {
    struct message_publication message;
    struct message_subscribers answer;
    if (frame->kind == MESSAGE_SUBSCRIBERS) {
        assert_true(message_decode_subscribers(frame->body, &answer));
        print_format(&rig->log, "#%u has %u subscribers", (unsigned)answer.number, answer.count);
        return;
    }
    if (frame->kind == MESSAGE_FEED_RECEIPT) {
        struct message_feed_receipt receipt;
        assert_true(message_decode_feed_receipt(frame->body, &receipt));
        print_format(&rig->log, "has up to #%u", (unsigned)receipt.number);
        return;
    }
    assert_true(message_decode_publication(frame->body, &message));
    if (message.position.number == 0) {
        print_format(&rig->log, "settled up to #%u", (unsigned)message.position.settled);
        return;
    }
    print_format(&rig->log, "%s #%u, ", frame->kind == MESSAGE_TO_SEQUENCE ? "sequence" : "deliver",
                 (unsigned)message.position.number);
    print_publish(rig, message.contents);
}

static void print_notice(struct rig *rig, const struct frame *frame) {
    switch (frame->kind) {
    case MESSAGE_CLUSTER_VERSION:
        print_format(&rig->log, "cluster version");
        break;
    case MESSAGE_EXPIRED_ASK:
    case MESSAGE_EXPIRED_VOTES:
    case MESSAGE_EXPIRED_FREE:
        print_format(&rig->log, "about expired keys");
        break;
    case MESSAGE_SEEKER:
        print_format(&rig->log, "a node waits to join");
        break;
    case MESSAGE_KEYSPACES:
        print_format(&rig->log, "keyspaces of a later version");
        break;
    default:
        fail_msg("a message of unknown kind %u", frame->kind);
    }
}

static void print_word_of_members(struct rig *rig, const struct frame *frame) {
    switch (frame->kind) {
    case MESSAGE_STAGE:
        print_stage(rig, frame);
        break;
    case MESSAGE_FEED_RECEIPT:
    case MESSAGE_TO_GATEWAY:
    case MESSAGE_TO_SEQUENCE:
    case MESSAGE_PUBLICATION:
    case MESSAGE_SUBSCRIBERS:
        print_publication(rig, frame);
        break;
    case MESSAGE_CATCH_UP:
    case MESSAGE_CATCH_UP_ANSWER:
        print_format(&rig->log, frame->kind == MESSAGE_CATCH_UP ? "catch-up request" : "catch-up answer");
        break;
    case MESSAGE_FILL:
        print_fill(rig, frame->body);
        break;
    case MESSAGE_PARCEL:
        print_parcel(rig, frame->body);
        break;
    case MESSAGE_CONSENSUS_PREPARE:
        print_format(&rig->log, "prepare");
        break;
    case MESSAGE_CONSENSUS_PROMISE:
    case MESSAGE_CONSENSUS_REFUSED:
        print_format(&rig->log, frame->kind == MESSAGE_CONSENSUS_PROMISE ? "promise" : "ballot refused");
        break;
    case MESSAGE_CONSENSUS_ACCEPT:
    case MESSAGE_CONSENSUS_ACCEPTED:
        print_format(&rig->log, frame->kind == MESSAGE_CONSENSUS_ACCEPT ? "accept" : "accepted");
        break;
    case MESSAGE_CONSENSUS_PREPARE + CONSENSUS_OF_TABLE:
        print_format(&rig->log, "users: prepare");
        break;
    case MESSAGE_CONSENSUS_ACCEPT + CONSENSUS_OF_TABLE:
        print_format(&rig->log, "users: accept");
        break;
    case MESSAGE_TABLE:
    case MESSAGE_TABLE_PROGRESS:
        print_users(rig, frame);
        break;
    case MESSAGE_MEMBERSHIP:
        print_membership(rig, frame->body);
        break;
    case MESSAGE_ADDRESSES:
        print_addresses(rig, frame->body);
        break;
    case MESSAGE_GOSSIP_SUMMARY:
    case MESSAGE_GOSSIP_DIGEST:
    case MESSAGE_GOSSIP_RECORDS:
    case MESSAGE_GOSSIP_WANT:
        print_gossip(rig, frame);
        break;
    case MESSAGE_QUESTION:
    case MESSAGE_REPLY:
        print_question(rig, frame);
        break;
    default:
        print_notice(rig, frame);
    }
}

static void print_coordination(struct rig *rig, const struct frame *frame) {
    switch (frame->kind) {
    case MESSAGE_PROGRESS:
        print_format(&rig->log, "still working");
        break;
    default:
        print_word_of_members(rig, frame);
    }
}

static const char *handshake_word(const struct rig *rig, uint8_t kind) {
    return kind == MESSAGE_WRONG_PROOF ? "wrong proof" : rig->last_hello.is_knock ? "knock" : "hello";
}

void line_of_frame(struct rig *rig, const char *who, const struct frame *frame) {
    line_begin(rig, who);
    switch (frame->kind) {
    case MESSAGE_WRONG_PROOF:
    case MESSAGE_HELLO:
    case MESSAGE_STATE:
        print_format(&rig->log, "%s", handshake_word(rig, frame->kind));
        break;
    case MESSAGE_PUT:
        print_put(rig, frame->body);
        break;
    case MESSAGE_GROUP:
        print_group(rig, frame->body);
        break;
    case MESSAGE_PUT_ANSWER:
        print_put_answer(rig, frame->body);
        break;
    case MESSAGE_READ:
        print_read(rig, frame->body);
        break;
    case MESSAGE_READ_ANSWER:
        print_read_answer(rig, frame->body);
        break;
    case MESSAGE_COMPARE:
        print_compare(rig, frame->body);
        break;
    case MESSAGE_COMPARED:
        print_compared(rig, frame->body);
        break;
    case MESSAGE_OPERATION:
        print_operation(rig, frame->body);
        break;
    case MESSAGE_LEAVING:
        print_format(&rig->log, "leaving");
        break;
    case MESSAGE_RESULT:
        print_result(rig, frame->body);
        break;
    case MESSAGE_SUMMARY:
        print_format(&rig->log, "summary");
        break;
    case MESSAGE_SUMMARY_ANSWER:
        print_format(&rig->log, "summary answer");
        break;
    case MESSAGE_ALL_SAME:
        print_format(&rig->log, "all same");
        break;
    case MESSAGE_ROOTS:
        print_roots(rig, frame->body);
        break;
    case MESSAGE_PROVE:
        print_proof(rig, "prove", frame->body);
        break;
    case MESSAGE_PROVEN:
        print_proof(rig, "proven", frame->body);
        break;
    case MESSAGE_CONFIRM:
        print_proof(rig, "confirm", frame->body);
        break;
    case MESSAGE_CONFIRMED:
        print_proof(rig, "confirmed", frame->body);
        break;
    case MESSAGE_REAP:
        print_proof(rig, "reap", frame->body);
        break;
    default:
        print_coordination(rig, frame);
    }
    line_end(rig);
}

/* ---- replies ---- */

static bool print_token(struct rig *rig, struct view text) {
    for (size_t i = 0; i < rig->key_count; i++) {
        struct context context;
        if (token_decode(&rig->secrets, view_of_string(rig->keys[i].name), text, &rig->notation.arena, &context)) {
            print_format(&rig->log, "<");
            print_context(&rig->notation, &rig->log, &context);
            print_format(&rig->log, ">");
            return true;
        }
    }
    return false;
}

static void print_reply(struct rig *rig, const struct resp_reply *reply, int depth) {
    switch (reply->kind) {
    case RESP_REPLY_ERROR:
        print_format(&rig->log, "-");
        buffer_append_view(&rig->log, reply->text);
        break;
    case RESP_REPLY_NULL:
        print_format(&rig->log, "(nil)");
        break;
    case RESP_REPLY_INTEGER:
    case RESP_REPLY_BOOLEAN:
        print_format(&rig->log, ":%lld", (long long)reply->integer);
        break;
    case RESP_REPLY_SIMPLE:
    case RESP_REPLY_BULK:
    case RESP_REPLY_NUMBER:
        if (!print_token(rig, reply->text)) {
            print_bytes(&rig->log, reply->text);
        }
        break;
    case RESP_REPLY_ARRAY:
    case RESP_REPLY_MAP:
    case RESP_REPLY_SET:
    case RESP_REPLY_PUSH:
        print_format(&rig->log, "[");
        for (size_t i = 0; i < reply->count && depth < RESP_REPLY_DEPTH_MOST; i++) {
            print_format(&rig->log, i == 0 ? "" : ", ");
            print_reply(rig, &reply->items[i], depth + 1);
        }
        print_format(&rig->log, "]");
        break;
    }
}

bool line_of_reply(struct rig *rig, int client, struct view reply, size_t *ret_consumed) {
    struct resp_reader reader = {0};
    const struct resp_reply *tree;
    char who[16];
    enum resp_reply_status status = resp_read(&reader, reply, &rig->notation.arena, ret_consumed, &tree);
    if (status == RESP_REPLY_MORE) {
        return false;
    }
    assert_int_equal(status, RESP_REPLY_READY);
    (void)snprintf(who, sizeof(who), client == 0 ? "client" : "client %d", client);
    line_begin(rig, who);
    print_reply(rig, tree, 0);
    line_end(rig);
    return true;
}

/* ---- comparing ---- */

static bool line_fits(struct view line, struct view wanted) {
    bool is_open = wanted.size > 3 && memcmp(wanted.data + wanted.size - 3, "...", 3) == 0;
    return is_open ? view_starts_with(line, view_slice(wanted, 0, wanted.size - 3)) : view_equal(line, wanted);
}

static struct view take_line(struct view *text) {
    size_t size = view_find(*text, '\n');
    struct view line = view_slice(*text, 0, size);
    size_t taken = size == text->size ? size : size + 1;
    *text = view_slice(*text, taken, text->size - taken);
    return line;
}

void rig_forget(struct rig *rig) {
    buffer_clear(&rig->log);
}

bool was_said(struct rig *rig, const char *text) {
    struct view log = buffer_view(&rig->log);
    return log.size > 0 && memmem(log.data, log.size, text, strlen(text)) != NULL;
}

const char *last_reply(struct rig *rig, int client) {
    char who[16];
    char *reply = NULL;
    size_t size = (size_t)snprintf(who, sizeof(who), client == 0 ? "client: " : "client %d: ", client);
    for (struct view text = buffer_view(&rig->log); text.size > 0;) {
        struct view line = take_line(&text);
        if (view_starts_with(line, view_of(who, size))) {
            reply = memcpy(arena_take(&rig->notation.arena, line.size - size + 1), line.data + size, line.size - size);
            reply[line.size - size] = '\0';
        }
    }
    return reply;
}

void rig_says(struct rig *rig, const char *file, int line, const char *const *lines, size_t count) {
    struct view text = buffer_view(&rig->log);
    bool fits = true;
    for (size_t i = 0; i < count && fits; i++) {
        fits = text.size > 0 && line_fits(take_line(&text), view_of_string(lines[i]));
    }
    if (!fits || text.size > 0) {
        print_error("%s:%d: it was to say\n", file, line);
        for (size_t i = 0; i < count; i++) {
            print_error("    %s\n", lines[i]);
        }
        print_error("but it said\n");
        for (text = buffer_view(&rig->log); text.size > 0;) {
            struct view said = take_line(&text);
            if (said.size > 0) {
                print_error("    %.*s\n", (int)(said.size < 400 ? said.size : 400), (const char *)said.data);
            }
        }
        _fail(file, line);
    }
    rig_forget(rig);
}
