#include "core_harness.h"

#include "consensus/log_store.h"
#include "consensus/logs.h"
#include "consensus/vote_copies.h"
#include "core/shard.h"
#include "front/session.h"
#include "links/lane.h"
#include "replica/hints/hint_record.h"
#include "replica/label.h"
#include "replica/sync/missed_writes.h"
#include "shared/shard_state.h"
#include "types/collection.h"
#include "wire/members/entry_message.h"
#include "wire/members/requests_message.h"
#include "wire/operations/operation_message.h"
#include "wire/repair/fence_message.h"
#include "wire/members/member_record.h"
#include "wire/members/membership_message.h"
#include "wire/log/vote_record.h"
#include "shared/summary.h"

#include <stdio.h>
#include <stdlib.h>

enum { PARTITIONS = 256, PING_MS = 100, KEYS_TRIED = 100000, STEP_BYTES = 256 * 1024, TINY_STEP_BYTES = 512 };

static const struct forest_limits tiny_nodes = {.root_bytes = 32, .leaf_bytes = 64, .inner_bytes = 128};

static const uint64_t wall_base_ms = UINT64_C(1700000000000);

/* ---- what the shard asks of its driver ---- */

static char peer_name(struct member_index member) {
    return (char)('A' + member.value);
}

/* Members are at 10.0.0.N:17000; where nobody is, nobody answers. */
static char peer_at(struct rig *rig, const char *address) {
    unsigned number = 0;
    for (uint32_t i = 0; i < rig->options.members; i++) {
        if (rig->moved_to[i] != NULL && strcmp(rig->moved_to[i], address) == 0) {
            return (char)('A' + i);
        }
    }
    bool is_there = sscanf(address, "10.0.0.%u:17000", &number) == 1 && number >= 1 && number <= rig->options.members;
    return is_there && rig->moved_to[number - 1] == NULL ? (char)('A' + number - 1) : '?';
}

static void rig_link_dial(void *self, struct link *link, const char *address) {
    struct rig *rig = self;
    char peer = peer_at(rig, address);
    for (size_t i = 0; i < RIG_LINKS; i++) {
        struct fake_link *fake = &rig->links[i];
        if (fake->state == FAKE_FREE) {
            buffer_release(&fake->own_answers);
            *fake = (struct fake_link){.state = FAKE_DIALING, .link = link, .peer = peer};
            if (rig->shows_links && peer == '?') {
                print_format(&rig->log, "dials %s\n", address);
            } else if (rig->shows_links) {
                print_format(&rig->log, "dials %c\n", fake->peer);
            }
            return;
        }
    }
    fail_msg("too many links");
}

static struct fake_link *fake_of(struct rig *rig, const struct link *link) {
    for (size_t i = 0; i < RIG_LINKS; i++) {
        if (rig->links[i].state != FAKE_FREE && rig->links[i].link == link) {
            return &rig->links[i];
        }
    }
    fail_msg("no such link");
    return NULL;
}

static void rig_link_wake(void *self, struct link *link) {
    fake_of(self, link)->is_woken = true;
}

static void rig_link_close(void *self, struct link *link) {
    struct rig *rig = self;
    struct fake_link *fake = fake_of(rig, link);
    if (rig->shows_links) {
        print_format(&rig->log, "closes %c%s\n", fake->peer, fake->is_bulk ? " bulk" : "");
    }
    frame_reader_release(&fake->reader);
    fake->state = FAKE_FREE;
}

static void rig_session_wake(void *self, struct session *session) {
    (void)self;
    (void)session; /* all sessions are looked at after each step */
}

static struct instant rig_clock(void *self) {
    const struct rig *rig = self;
    return instant_after_ms(rig->moment.now, rig->step_ms);
}

static void rig_mail_wake(void *self, uint32_t to_shard) {
    struct rig *rig = self;
    rig->mail_woken[to_shard] = true;
}

static void rig_trace(void *self, const struct trace_record *record) {
    struct rig *rig = self;
    char name = peer_name(record->peer);
    if (!rig->shows_links) {
        return;
    }
    switch (record->kind) {
    case TRACE_LINK_UP:
        print_format(&rig->log, "up %c %s\n", name, record->text);
        break;
    case TRACE_LINK_DOWN:
        print_format(&rig->log, "down %c: %s\n", name, record->text);
        break;
    case TRACE_PEER_SILENT:
        print_format(&rig->log, "silent %c %s\n", name, record->text);
        break;
    case TRACE_PEER_HEARD:
        print_format(&rig->log, "heard %c\n", name);
        break;
    case TRACE_PEER_LEAVING:
        print_format(&rig->log, "leaving %c\n", name);
        break;
    case TRACE_OUTDATED_PEER:
        print_format(&rig->log, "outdated %c\n", record->text == NULL ? name : '?');
        break;
    case TRACE_OTHER_SECRET:
        print_format(&rig->log, "other secret %c\n", record->text == NULL ? name : '?');
        break;
    case TRACE_REFUSED:
        print_format(&rig->log, "refused: %s\n", record->text);
        break;
    case TRACE_IMPAIRED:
    case TRACE_RECOVERED:
    case TRACE_CLOCK_OFF:
        print_format(&rig->log, "clock off\n");
        break;
    default:
        break;
    }
}

/* An owner's record or a fallback's: whichever the bytes are. */
static struct object open_record(struct rig *rig, struct view bytes, struct hint_owners *ret_owners) {
    struct record record;
    struct object object;
    *ret_owners = (struct hint_owners){0};
    bool opens = hint_record_decode(bytes, ret_owners, &record) &&
                 object_decode(record.object_bytes, &rig->notation.arena, &object);
    if (!opens) {
        *ret_owners = (struct hint_owners){0};
        opens = record_decode(bytes, &record) && object_decode(record.object_bytes, &rig->notation.arena, &object);
    }
    assert_true(opens);
    return object;
}

static void print_owners(struct rig *rig, const struct hint_owners *owners) {
    for (uint32_t i = 0; i < owners->count; i++) {
        print_format(&rig->log, "%s%c", i == 0 ? " for " : "", owners->ids[i].bytes[0]);
    }
}

static void rig_watch_disk(void *context, const char *what, struct view key, struct view bytes) {
    struct rig *rig = context;
    if (storage_holds_votes(disk_record(&rig->disk, key)->partition)) {
        uint32_t slot;
        if (rig->shows_log && log_record_key_decode(key, &slot)) {
            print_format(&rig->log, "disk: %s log record\n", what);
        }
        return;
    }
    line_begin(rig, "disk");
    print_format(&rig->log, "%s ", what);
    if (!storage_holds_keys(disk_record(&rig->disk, key)->partition)) {
        print_format(&rig->log, "redo record");
        line_end(rig);
        return;
    }
    line_of_key(rig, key);
    if (bytes.size > 0) {
        struct hint_owners owners;
        struct object object = open_record(rig, bytes, &owners);
        print_format(&rig->log, " ");
        print_object(&rig->notation, &rig->log, &object);
        print_owners(rig, &owners);
    }
    line_end(rig);
}

/* The linker sends the core's calls of consistency_classify() here (CMakeLists.txt). */
struct operation __real_consistency_classify(const struct shard *shard, const struct operation *operation);
struct operation __wrap_consistency_classify(const struct shard *shard, const struct operation *operation);

struct operation __wrap_consistency_classify(const struct shard *shard, const struct operation *operation) {
    const struct rig *rig = shard->options.driver.self;
    struct operation marked = *operation;
    marked.flags |= rig->options.is_sloppy ? OPERATION_WITHOUT_MAJORITY : 0;
    return __real_consistency_classify(shard, &marked);
}

/* ---- a step ---- */

void step_begin(struct rig *rig) {
    disk_end_loans(&rig->disk);
    rig->notation.wall = rig->moment.wall;
}

static void flush_mail(struct rig *rig, uint32_t to_shard) {
    struct frame frame;
    struct buffer *output = shard_mail_output(rig->shard, to_shard);
    struct view bytes = buffer_view(output);
    char who[16];
    (void)snprintf(who, sizeof(who), "shard %u", to_shard);
    while (frame_reader_next(&rig->mail_readers[to_shard], &bytes, &frame) == FRAME_READY) {
        struct message_operation message;
        if (frame.kind == MESSAGE_OPERATION && message_decode_operation(frame.body, &message)) {
            assert_true(rig->asked_count < RIG_ASKED);
            rig->asked[rig->asked_count++] =
                (struct asked){.peer = (char)('0' + to_shard), .kind = frame.kind, .request = message.request};
        }
        if (frame.kind != MESSAGE_VERDICTS && frame.kind != MESSAGE_DIAL && frame.kind != MESSAGE_FENCE &&
            frame.kind != MESSAGE_REPORT && frame.kind != MESSAGE_ENTRY_VOTE && frame.kind != MESSAGE_ENTRY_CHOICE &&
            frame.kind != MESSAGE_REQUESTS) {
            line_of_frame(rig, who, &frame);
        }
    }
    buffer_clear(output);
}

static void flush_session(struct rig *rig, int number) {
    struct session *session = rig->sessions[number];
    struct buffer *output = session_output(session);
    struct buffer *replies = &rig->replies[number];
    size_t consumed;
    buffer_append_view(replies, buffer_view(output));
    buffer_clear(output);
    while (buffer_size(replies) > 0 && line_of_reply(rig, number, buffer_view(replies), &consumed)) {
        buffer_consume(replies, consumed);
    }
    if (session_wants_close(session)) {
        print_format(&rig->log, number == 0 ? "client: closed\n" : "client %d: closed\n", number);
        assembly_close(&rig->assembly, session, rig->moment);
        rig->sessions[number] = NULL;
        buffer_clear(replies); /* it may have been closed in the middle of one */
    } else if (session_has_more(session)) {
        assembly_resume(&rig->assembly, session, rig->moment); /* what waited may go on now */
    }
}

static bool has_output(const struct rig *rig) {
    bool found = false;
    for (size_t i = 0; i < RIG_LINKS; i++) {
        found |= rig->links[i].state == FAKE_OPEN && rig->links[i].is_woken;
    }
    for (size_t i = 0; i < RIG_SHARDS; i++) {
        found |= rig->mail_woken[i];
    }
    for (size_t i = 0; i < RIG_CLIENTS; i++) {
        found |= rig->sessions[i] != NULL && buffer_size(session_output(rig->sessions[i])) > 0;
    }
    return found;
}

static void flush(struct rig *rig) {
    rig_flush_links(rig);
    for (uint32_t i = 0; i < rig->options.shard_count; i++) {
        if (rig->mail_woken[i]) {
            rig->mail_woken[i] = false;
            flush_mail(rig, i);
        }
    }
    for (int i = 0; i < RIG_CLIENTS; i++) {
        if (rig->sessions[i] != NULL) {
            flush_session(rig, i);
        }
    }
}

/* The end of a turn sends and stores what the logs have collected. As in a server, a log record waits for a timer
 * unless the shard asks for that step. */
static bool end_turn(struct rig *rig) {
    const bool has_work =
        logs_have_work(rig->shard) && (shard_awaits_end_of_turn(rig->shard) || !log_store_needs_flush(rig->shard));
    if (has_work) {
        shard_end_turn(rig->shard, rig->moment);
    }
    return has_work;
}

void step_end(struct rig *rig) {
    do {
        flush(rig);
    } while (end_turn(rig) || followers_answer(rig) || has_output(rig));
}

/* ---- life ---- */

static void use_defaults(struct rig_options *options) {
    options->members = options->members != 0 ? options->members : 3;
    options->replicas = options->replicas != 0 ? options->replicas : 3;
    options->shard_count = options->shard_count != 0 ? options->shard_count : 1;
    options->peer_shard_count = options->peer_shard_count != 0 ? options->peer_shard_count : 1;
    options->read_quorum = options->read_quorum != 0 ? options->read_quorum : 2;
    options->exchange_period_ms = options->exchange_period_ms != 0 ? options->exchange_period_ms : UINT32_MAX;
    options->write_quorum = options->write_quorum != 0 ? options->write_quorum : 2;
}

static void make_ring(struct rig *rig) {
    static const char *const regions[] = {"east", "west", "south"};
    rig->birth = (struct membership){0};
    for (uint32_t i = 0; i < rig->options.regions; i++) {
        struct membership_event event = {.lamport = 1,
                                         .issuer.bytes = {'A'},
                                         .kind = MEMBERSHIP_REGION,
                                         .member.id.bytes = {'A'},
                                         .replica_count = rig->options.replicas};
        (void)snprintf(event.member.zone, sizeof(event.member.zone), "%s", regions[i]);
        assert_int_equal(membership_add(&rig->birth, &event), MEMBERSHIP_ADDED);
    }
    for (uint32_t i = 0; i < rig->options.members; i++) {
        struct membership_event event = {.lamport = i + 1, .kind = MEMBERSHIP_JOIN, .member.weight = 1};
        rig->ids[i].bytes[0] = (uint8_t)('A' + i);
        event.issuer = rig->ids[i];
        event.member.id = rig->ids[i];
        (void)snprintf(event.member.zone, sizeof(event.member.zone), "zone%u", i);
        if (rig->options.regions > 0) {
            (void)snprintf(event.member.zone, sizeof(event.member.zone), "%s/zone%u",
                           regions[rig->options.regions * i / rig->options.members], i);
        }
        (void)snprintf(event.member.client_address, sizeof(event.member.client_address), "10.0.0.%u:7000", i + 1);
        (void)snprintf(event.member.peer_address, sizeof(event.member.peer_address), "10.0.0.%u:17000", i + 1);
        assert_int_equal(membership_add(&rig->birth, &event), MEMBERSHIP_ADDED);
    }
    struct ring_options options = {.partition_count = PARTITIONS, .replica_count = rig->options.replicas};
    assert_int_equal(ring_new(&rig->birth, options, &rig->ring), RING_OK);
}

void rig_assume_current(struct rig *rig) {
    for (uint32_t i = 0; i < PARTITIONS; i++) {
        rig->shard->missed_writes->partitions[i].behind = 0;
    }
}

/* A shard that starts copies the votes of all other replicas, and then hurries its anti-entropy. */
static void assume_votes_are_copied(struct shard *shard) {
    for (uint32_t i = 0; i < PARTITIONS; i++) {
        shard->vote_copies->of[i].places = UINT8_MAX;
    }
    shard->vote_copies->is_complete = true;
}

static void start_shard(struct rig *rig, struct shard_options options) {
    struct summaries summaries = {0};
    struct buffer *entries = rig->options.summary_entries;
    assert_true(entries == NULL || summaries_apply(&summaries, buffer_view(entries)));
    options.summaries = &summaries;
    options.storage.summary_entries = entries;
    const struct front_options front = {
        .answers_for_cluster = rig->options.answers_for_cluster,
        .slow_us = rig->options.slow_ms != 0 ? (int64_t)rig->options.slow_ms * 1000 : -1,
        .max_pipelined = 128,
    };
    const struct front_driver driver = {.self = rig, .session_wake = rig_session_wake};
    assembly_init(&rig->assembly, &options, front, &driver, &(struct dynamodb_options){.serves = false}, rig->moment);
    rig->shard = rig->assembly.core;
    rig_assume_current(rig);
    if (!rig->options.is_refilling) {
        assume_votes_are_copied(rig->shard);
    }
    summaries_release(&summaries);
}

static void make_shard(struct rig *rig) {
    /* WAIT and attempts compare incarnations. */
    const uint64_t run = rig->options.regions > 0 || rig->options.keeps_messages ? PEER_RUN + rig->options.self : 7;
    struct shard_options options = {
        .ring = rig->ring,
        .log = &rig->birth,
        .addresses = rig->options.addresses,
        .configured_addresses = rig->options.configured_addresses,
        .self = {(uint16_t)rig->options.self},
        .member_capacity = 16,
        .had_earlier_store = rig->options.had_earlier_store,
        .log_is_kept = !rig->options.log_is_new,
        .promise = rig->options.promise,
        .shard_count = rig->options.shard_count,
        .keyspaces = &rig->keyspaces,
        .secrets = rig->secrets,
        .seed = rig->options.seed != 0 ? rig->options.seed : 42,
        .protocol = rig->options.protocol,
        .is_never_impaired = true,
        .run = run,
        .clock_floor = rig->options.clock_floor,
        .lineage = {.store = 5, .count = 2, .runs = {{.run = 5, .bound = {1000}}, {.run = run}}},
        .fence_floor = rig->options.fence_unknown ? LABEL_UNKNOWN : LABEL_FIRST,
        .was_clean = !rig->options.was_unclean,
        .may_lack_unsynced = rig->options.was_unclean,
        .is_refilling = rig->options.is_refilling,
        .data_loss = rig->options.data_loss,
        .start_sample_bytes = rig->options.start_sample_bytes,
        .exchange_period_ms = rig->options.exchange_period_ms,
        .scrub_period_ms = UINT64_MAX / 4,
        .outline_bytes = RIG_OUTLINE_BYTES,
        .tree_limits = rig->options.has_tiny_nodes ? tiny_nodes : FOREST_DEFAULT_LIMITS,
        .tree_step_bytes = rig->options.has_tiny_nodes ? TINY_STEP_BYTES : STEP_BYTES,
        .long_write_elements = rig->options.long_write_elements != 0 ? rig->options.long_write_elements : 4096,
        .long_task_rest_ns = 10 * NS_PER_MS,
        .script_slice_us = rig->options.has_virtual_work ? 200 : 0,
        .heads_bytes = 64 * 1024,
        .scan_records = 64,
        .deadline_ms = 1000,
        .max_requests = rig->options.max_requests != 0 ? rig->options.max_requests : 4096,
        .budget = rig->options.budget,
        .background_latency_ms = 50,
        .prune_pause_ms = 5000,
        .storage = disk_storage(&rig->disk),
        .driver = {.self = rig,
                   .link_dial = rig_link_dial,
                   .link_wake = rig_link_wake,
                   .link_close = rig_link_close,
                   .mail_wake = rig_mail_wake,
                   .clock = rig->options.has_virtual_work ? NULL : rig_clock,
                   .trace = rig_trace},
    };
    start_shard(rig, options);
    for (uint32_t i = 0; i < rig->options.members; i++) {
        rig->shard->peers[i].latency_p95_ns = (1 + i) * NS_PER_MS; /* so that nobody takes turns with B */
    }
}

static void set_now(struct rig *rig, uint64_t now_ns) {
    rig->moment = (struct moment){.now = {now_ns}, .wall = {wall_base_ms + now_ns / NS_PER_MS}};
    rig->notation.wall = rig->moment.wall;
}

struct rig *rig_new(struct rig_options options) {
    struct rig *rig = calloc(1, sizeof(*rig));
    assert_non_null(rig);
    use_defaults(&options);
    rig->options = options;
    set_now(rig, NS_PER_S);
    rig->next_ping_ns = rig->moment.now.ns + PING_MS * NS_PER_MS;
    notation_init(&rig->notation);
    rig->log = (struct buffer){0};
    disk_init(&rig->disk, rig_watch_disk, rig);
    rig->disk.holds_clock = options.holds_clock;
    rig->holds_scans = options.holds_scans;
    set_now(rig, rig->moment.now.ns);
    keyspace_table_init(&rig->keyspaces);
    rig->keyspaces.keyspaces[0].read_quorum = options.read_quorum;
    rig->keyspaces.keyspaces[0].write_quorum = options.write_quorum;
    rig->keyspaces.keyspaces[0].primary_write_quorum = options.primary_write_quorum;
    rig->keyspaces.keyspaces[0].conflict = options.conflict;
    rig->keyspaces.keyspaces[0].durability = options.durability;
    rig->keyspaces.keyspaces[0].policy = options.policy;
    rig->keyspaces.keyspaces[0].max_bytes = options.max_bytes;
    rig->keyspaces.keyspaces[0].regions = options.region_options;
    memset(rig->secrets.cluster.bytes, 'c', sizeof(rig->secrets.cluster.bytes));
    memset(rig->secrets.current.bytes, 's', sizeof(rig->secrets.current.bytes));
    make_ring(rig);
    make_shard(rig);
    char owners[RIG_MEMBERS + 1] = "ABCDEFGH";
    owners[ring_replica_count(rig->ring)] = '\0';
    rig_key(rig, "k", options.shard_count == 1 ? owners : "");
    for (uint32_t i = 0; i < options.members; i++) {
        rig->is_away[i] = options.stays_alone;
        if (i < options.self && !options.stays_alone) {
            peer_dials(rig, (char)('A' + i));
        }
    }
    pass_ms(rig, 0);
    rig->disk.holds_log = options.keeps_messages;
    rig_forget(rig);
    return rig;
}

struct rig *rig_new_sloppy(struct rig_options options) {
    options.is_sloppy = true;
    return rig_new(options);
}

void rig_free(struct rig *rig) {
    for (int i = 0; i < RIG_CLIENTS; i++) {
        if (rig->sessions[i] != NULL) {
            assembly_close(&rig->assembly, rig->sessions[i], rig->moment);
        }
        buffer_release(&rig->replies[i]);
    }
    assembly_release(&rig->assembly);
    for (size_t i = 0; i < RIG_LINKS; i++) {
        if (rig->links[i].state != FAKE_FREE) {
            frame_reader_release(&rig->links[i].reader);
        }
        buffer_release(&rig->links[i].own_answers);
    }
    for (size_t i = 0; i < RIG_SHARDS; i++) {
        frame_reader_release(&rig->mail_readers[i]);
    }
    disk_release(&rig->disk);
    ring_free(rig->ring);
    membership_release(&rig->birth);
    notation_release(&rig->notation);
    buffer_release(&rig->log);
    free(rig);
}

/* ---- keys ---- */

static bool is_owned_by(const struct rig *rig, struct partition partition, const char *owners) {
    const struct member_index *list = ring_preference(rig->ring, partition);
    for (size_t i = 0; owners[i] != '\0'; i++) {
        if (peer_name(list[i]) != owners[i]) {
            return false;
        }
    }
    return true;
}

static void add_key(struct rig *rig, const char *alias, const char *owners, uint32_t shard, uint32_t shard_count) {
    assert_true(rig->key_count < RIG_KEYS);
    struct rig_key *key = &rig->keys[rig->key_count];
    for (int number = 0; number < KEYS_TRIED; number++) {
        (void)snprintf(key->name, sizeof(key->name), "%s%d", alias, number);
        struct partition partition = ring_partition_of_key(rig->ring, view_of_string(key->name));
        if (is_owned_by(rig, partition, owners) && partition_shard(partition, shard_count) == shard) {
            (void)snprintf(key->alias, sizeof(key->alias), "%s", alias);
            rig->key_count++;
            return;
        }
    }
    fail_msg("no partition is owned by %s", owners);
}

void rig_key_of_shard(struct rig *rig, const char *alias, const char *owners, uint32_t shard) {
    add_key(rig, alias, owners, shard, rig->options.shard_count);
}

void rig_key_of_peer_shard(struct rig *rig, const char *alias, const char *owners, uint32_t shard) {
    add_key(rig, alias, owners, shard, rig->options.peer_shard_count);
}

void rig_key_beside(struct rig *rig, const char *alias, const char *other) {
    struct view name = rig_key_name(rig, other);
    assert_true(rig->key_count < RIG_KEYS);
    struct rig_key *key = &rig->keys[rig->key_count++];
    (void)snprintf(key->alias, sizeof(key->alias), "%s", alias);
    (void)snprintf(key->name, sizeof(key->name), "{%.*s}%s", (int)name.size, (const char *)name.data, alias);
}

void rig_key(struct rig *rig, const char *alias, const char *owners) {
    rig_key_of_shard(rig, alias, owners, 0);
}

struct view rig_key_name(struct rig *rig, const char *alias) {
    for (size_t i = 0; i < rig->key_count; i++) {
        if (strcmp(rig->keys[i].alias, alias) == 0) {
            return view_of_string(rig->keys[i].name);
        }
    }
    fail_msg("no key %s", alias);
    return (struct view){0};
}

struct partition rig_partition(struct rig *rig, const char *alias) {
    return ring_partition_of_key(rig->ring, rig_key_name(rig, alias));
}

/* ---- clients ---- */

static struct view word_meant(struct rig *rig, struct view word) {
    for (size_t i = 0; i < rig->key_count; i++) {
        if (view_equal(view_of_string(rig->keys[i].alias), word)) {
            return view_of_string(rig->keys[i].name);
        }
    }
    return expand_bytes(&rig->notation.arena, word);
}

static void encode_command(struct rig *rig, struct buffer *bytes, const char *text) {
    struct view words[16];
    size_t count = 0;
    struct view rest = view_of_string(text);
    while (rest.size > 0) {
        size_t size = view_find(rest, ' ');
        assert_true(count < sizeof(words) / sizeof(words[0]));
        words[count++] = word_meant(rig, view_slice(rest, 0, size));
        size_t taken = size == rest.size ? size : size + 1;
        rest = view_slice(rest, taken, rest.size - taken);
    }
    print_format(bytes, "*%zu\r\n", count);
    for (size_t i = 0; i < count; i++) {
        print_format(bytes, "$%zu\r\n", words[i].size);
        buffer_append_view(bytes, words[i]);
        print_format(bytes, "\r\n");
    }
}

void client_sends_bytes(struct rig *rig, int number, struct view bytes) {
    step_begin(rig);
    if (rig->sessions[number] == NULL) {
        const struct client_ends ends = {"10.1.0.1:40000", "10.1.0.2:6379", 9};
        rig->sessions[number] = assembly_open(&rig->assembly, rig, &ends, rig->moment);
    }
    assembly_input(&rig->assembly, rig->sessions[number], bytes, rig->moment);
    step_end(rig);
}

static void client_says(struct rig *rig, int number, const char *command) {
    struct buffer bytes = {0};
    encode_command(rig, &bytes, command);
    client_sends_bytes(rig, number, buffer_view(&bytes));
    buffer_release(&bytes);
}

void client_of(struct rig *rig, int number, const char *command, ...) {
    char text[1024];
    va_list arguments;
    va_start(arguments, command);
    int size = vsnprintf(text, sizeof(text), command, arguments);
    va_end(arguments);
    assert_in_range(size, 1, sizeof(text) - 1);
    client_says(rig, number, text);
}

void client(struct rig *rig, const char *command, ...) {
    char text[1024];
    va_list arguments;
    va_start(arguments, command);
    int size = vsnprintf(text, sizeof(text), command, arguments);
    va_end(arguments);
    assert_in_range(size, 1, sizeof(text) - 1);
    client_says(rig, 0, text);
}

void client_writes(struct rig *rig, int number, const char *command) {
    rig->agrees_with_reads = true;
    client_says(rig, number, command);
    rig->agrees_with_reads = false;
}

const char *token(struct rig *rig, const char *key, const char *text) {
    struct context context = notation_context(&rig->notation, text);
    struct view made = token_encode(&rig->secrets, rig_key_name(rig, key), &context, &rig->notation.arena);
    char *copy = arena_take(&rig->notation.arena, made.size + 1);
    memcpy(copy, made.data, made.size);
    copy[made.size] = '\0';
    return copy;
}

/* ---- the disk ---- */

static bool finish_write(struct rig *rig, enum storage_status status) {
    struct disk_write write;
    if (!disk_take_write(&rig->disk, &write)) {
        return false;
    }
    if (write.token != 0) {
        step_begin(rig);
        shard_storage_written(rig->shard, write.token, status, rig->moment);
        step_end(rig);
    }
    return true;
}

void disk_done(struct rig *rig) {
    for (size_t left = rig->disk.write_count; left > 0; left--) {
        finish_write(rig, STORAGE_FOUND);
    }
}

void disk_done_first(struct rig *rig) {
    assert_true(finish_write(rig, STORAGE_FOUND));
}

void disk_done_first_if_any(struct rig *rig) {
    finish_write(rig, STORAGE_FOUND);
}

void disk_fails(struct rig *rig) {
    rig->disk.has_stopped = true;
    while (finish_write(rig, STORAGE_ERROR)) {
    }
}

void disk_holds(struct rig *rig, const char *key, const char *text) {
    disk_holds_object(rig, key, notation_object(&rig->notation, text));
}

void disk_holds_object(struct rig *rig, const char *key, struct object object) {
    struct buffer bytes = {0};
    struct local_actor nobody = {0};
    if (!object_is_absent(&object)) {
        record_encode(&bytes, &nobody, &object);
    }
    struct view name = rig_key_name(rig, key);
    struct disk_record *record = disk_record(&rig->disk, name);
    record->partition = ring_partition_of_key(rig->ring, name);
    disk_record_set(record, buffer_view(&bytes));
    buffer_release(&bytes);
}

void disk_slow(struct rig *rig, const char *key) {
    disk_record(&rig->disk, rig_key_name(rig, key))->is_pending = true;
}

void disk_finishes_read(struct rig *rig, struct disk_record *record, enum storage_status status) {
    record->is_pending = false;
    step_begin(rig);
    shard_storage_read(rig->shard, record->partition, buffer_view(&record->key), status, rig->moment);
    step_end(rig);
}

void disk_found(struct rig *rig, const char *key) {
    disk_finishes_read(rig, disk_record(&rig->disk, rig_key_name(rig, key)), STORAGE_FOUND);
}

void disk_unreadable(struct rig *rig, const char *key) {
    disk_record(&rig->disk, rig_key_name(rig, key))->is_unreadable = true;
}

void disk_damaged(struct rig *rig, const char *key) {
    disk_record(&rig->disk, rig_key_name(rig, key))->is_damaged = true;
}

void disk_found_unreadable(struct rig *rig, const char *key) {
    disk_unreadable(rig, key);
    disk_finishes_read(rig, disk_record(&rig->disk, rig_key_name(rig, key)), STORAGE_ERROR);
}

struct object disk_object(struct rig *rig, const char *key) {
    struct view bytes = buffer_view(&disk_record(&rig->disk, rig_key_name(rig, key))->bytes);
    struct hint_owners owners;
    return bytes.size > 0 ? open_record(rig, bytes, &owners) : object_empty();
}

void disk_has(struct rig *rig, const char *key, const char *wanted) {
    struct object object = disk_object(rig, key);
    struct buffer text = {0};
    print_object(&rig->notation, &text, &object);
    if (!view_equal(buffer_view(&text), view_of_string(wanted))) {
        fail_msg("the disk has %.*s, not %s", (int)buffer_size(&text), (const char *)buffer_view(&text).data, wanted);
    }
    buffer_release(&text);
}

/* ---- time ---- */

static void peers_ping(struct rig *rig) {
    for (uint32_t i = 0; i < rig->options.members; i++) {
        if (i != rig->options.self && !rig->is_silent[i] && !rig->is_away[i]) {
            peer_pings(rig, (char)('A' + i));
        }
    }
}

void scan_answers(struct rig *rig, bool has_records, bool is_end) {
    struct disk_scan scan;
    struct storage_scanned found[DISK_RECORDS];
    uint32_t count;
    assert_true(disk_take_scan(&rig->disk, &scan, found, &count));
    step_begin(rig);
    shard_storage_scanned(rig->shard,
                          &(struct scan_page){scan.token, STORAGE_FOUND, found, has_records ? count : 0, is_end, 1},
                          rig->moment);
    step_end(rig);
}

/* The disk answers scans as time goes by. */
static void answer_scans(struct rig *rig) {
    struct disk_scan scan;
    struct storage_scanned found[DISK_RECORDS];
    uint32_t count;
    while (!rig->holds_scans && disk_take_scan(&rig->disk, &scan, found, &count)) {
        step_begin(rig);
        shard_storage_scanned(rig->shard, &(struct scan_page){scan.token, STORAGE_FOUND, found, count, true, 0},
                              rig->moment);
        step_end(rig);
    }
}

void pass_ns(struct rig *rig, uint64_t ns) {
    uint64_t until_ns = rig->moment.now.ns + ns;
    for (;;) {
        uint64_t due_ns = shard_next_deadline(rig->shard).ns;
        bool is_ping = rig->next_ping_ns <= due_ns;
        due_ns = is_ping ? rig->next_ping_ns : due_ns;
        if (due_ns > until_ns) {
            break;
        }
        set_now(rig, due_ns > rig->moment.now.ns ? due_ns : rig->moment.now.ns);
        if (is_ping) {
            rig->next_ping_ns += PING_MS * NS_PER_MS;
            peers_ping(rig);
        } else {
            step_begin(rig);
            shard_tick(rig->shard, rig->moment);
            step_end(rig);
            answer_scans(rig);
        }
    }
    set_now(rig, until_ns);
}

void pass_ms(struct rig *rig, uint64_t ms) {
    pass_ns(rig, ms * NS_PER_MS);
}

void pause_ms(struct rig *rig, uint64_t ms) {
    set_now(rig, rig->moment.now.ns + ms * NS_PER_MS);
    rig->next_ping_ns = rig->moment.now.ns + PING_MS * NS_PER_MS;
}
