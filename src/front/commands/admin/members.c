/* GRAMME.MEMBERS: the members of the cluster, told and changed (admin/operator.h). */
#include "base/text/ascii.h"
#include "front/access/audit.h"
#include "front/commands/commands.h"
#include "front/pending/answer.h"
#include "wire/members/members_message.h"
#include "wire/members/stage_message.h"
#include "front/transactions/call_apply.h"

static const struct pending_kind change_kind = AUDITED(finish_with_ok);
static const struct pending_kind text_kind = {.finish = finish_with_bulk, .is_alone = true};

static void submit(struct call *call, const struct pending_kind *kind, const struct buffer *value) {
    struct operation operation = {.kind = OPERATION_MEMBERS,
                                  .value = arena_copy(call->turn->arena, buffer_view(value))};
    /* A commit can fail after it has declared a member dead. */
    const struct audit_note note = {.event = AUDIT_MEMBERS_CHANGED,
                                    .reports_failure = call->command->run == run_gramme_members_commit};
    audit_submit(call, kind, kind == &change_kind ? &note : NULL, VIEW(""), &operation);
}

void run_gramme_members(struct call *call) {
    struct buffer *value = &call->front->encoding;
    if (!call_must_wait_alone(call)) {
        buffer_clear(value);
        write_u8(value, MEMBERS_STATUS);
        submit(call, &text_kind, value);
    }
}

void run_gramme_members_log(struct call *call) {
    struct buffer *value = &call->front->encoding;
    int64_t after = 0;
    if (call_must_wait_alone(call) || !call_integer(call, 2, &after)) {
        return;
    }
    buffer_clear(value);
    write_u8(value, MEMBERS_LOG);
    write_u64(value, after < 0 ? 0 : (uint64_t)after);
    submit(call, &text_kind, value);
}

/* ---- changes ---- */

struct words {
    struct call *call;
    size_t next;
};

static struct view next_word(struct words *words) {
    if (words->next == words->call->count) {
        call_fail(words->call,
                  VIEW("ERR too few arguments; expected JOIN id zone weight client-address peer-address, REPLACE "
                       "old-id followed by JOIN's arguments, LEAVE id, WEIGHT id n, ZONE id zone, REPLICAS n, DEAD "
                       "id or ABORT"));
    }
    return words->call->has_failed ? (struct view){0} : words->call->arguments[words->next++];
}

static void read_text(struct words *words, char *text, size_t size) {
    const struct view word = next_word(words);
    if (!words->call->has_failed && word.size >= size) {
        call_fail(words->call, VIEW("ERR a node id, zone or address is too long"));
    } else if (!words->call->has_failed && word.size > 0) {
        memcpy(text, word.data, word.size);
    }
}

static struct node_id read_id(struct words *words) {
    char text[NODE_ID_TEXT_SIZE] = {0};
    struct node_id id = {{0}};
    read_text(words, text, sizeof(text));
    if (!words->call->has_failed && !node_id_from_text(text, &id)) {
        call_fail(words->call, VIEW("ERR a node id must be 32 hexadecimal digits"));
    }
    return id;
}

static uint32_t read_number(struct words *words, uint64_t most, struct view problem) {
    uint64_t number = 0;
    struct view word = next_word(words);
    if (!words->call->has_failed && (!view_to_uint64(word, &number) || number < 1 || number > most)) {
        call_fail(words->call, problem);
    }
    return (uint32_t)number;
}

static uint32_t read_weight(struct words *words) {
    return read_number(words, 1000, VIEW("ERR the weight must be a number from 1 to 1000"));
}

static void read_member(struct words *words, struct membership_event *event) {
    event->kind = MEMBERSHIP_JOIN;
    event->member.id = read_id(words);
    read_text(words, event->member.zone, sizeof(event->member.zone));
    event->member.weight = read_weight(words);
    read_text(words, event->member.client_address, sizeof(event->member.client_address));
    read_text(words, event->member.peer_address, sizeof(event->member.peer_address));
}

/* The first shard replaces the weight and the addresses with the member's own. */
static void read_zone_change(struct words *words, struct membership_event *event) {
    event->kind = MEMBERSHIP_JOIN;
    event->replaces = read_id(words);
    event->member = (struct member){.id = event->replaces, .weight = 1, .client_address = "-:1", .peer_address = "-:2"};
    read_text(words, event->member.zone, sizeof(event->member.zone));
}

static void read_region_name(struct words *words, struct membership_event *event) {
    event->kind = MEMBERSHIP_REGION;
    read_text(words, event->member.zone, sizeof(event->member.zone));
    if (!region_name_is_valid(event->member.zone)) {
        call_fail(words->call, VIEW("ERR " REGION_NAME_RULE));
    }
}

static bool view_is(struct view word, const char *text) {
    return view_equal_ignoring_case(word, view_of_string(text));
}

/* False: the change is alone, and no move. */
static bool read_event(struct words *words, struct membership_event *event) {
    struct view word = next_word(words);
    if (view_is(word, "JOIN")) {
        read_member(words, event);
    } else if (view_is(word, "REPLACE")) {
        event->replaces = read_id(words);
        read_member(words, event);
    } else if (view_is(word, "LEAVE")) {
        event->kind = MEMBERSHIP_LEAVE;
        event->member.id = read_id(words);
    } else if (view_is(word, "WEIGHT")) {
        event->kind = MEMBERSHIP_WEIGHT;
        event->member.id = read_id(words);
        event->member.weight = read_weight(words);
    } else if (view_is(word, "ZONE")) {
        read_zone_change(words, event);
    } else if (view_is(word, "REPLICAS") || view_is(word, "REGION")) {
        event->kind = MEMBERSHIP_REPLICAS;
        if (view_is(word, "REGION")) {
            read_region_name(words, event);
        }
        event->replica_count =
            read_number(words, LIMIT_REPLICAS, VIEW("ERR the replica count must be a number from 1 to 7"));
    } else if (view_is(word, "DEAD")) {
        event->kind = MEMBERSHIP_EXCUSE;
        event->member.id = read_id(words);
        return false;
    } else if (view_is(word, "ABORT")) {
        event->kind = MEMBERSHIP_ABORT;
        return false;
    } else {
        call_fail(words->call,
                  VIEW("ERR unknown membership change; expected JOIN, REPLACE, LEAVE, WEIGHT, ZONE, REPLICAS, "
                       "REGION, DEAD or ABORT"));
    }
    return true;
}

/* Placeholders where the node that proposes it puts in its own. */
static void add_event(struct words *words, struct membership *log, struct membership_event *event) {
    stage_placeholder(event);
    if (!words->call->has_failed && membership_add(log, event) == MEMBERSHIP_INVALID) {
        call_fail(words->call,
                  VIEW("ERR invalid zone or address: a zone must be one word of at most 63 characters, and an "
                       "address must be host:port"));
    }
}

/* The changes in the arguments, as the value of that question. */
static void submit_events(struct call *call, enum members_question question, bool is_entry) {
    struct words words = {.call = call, .next = question == MEMBERS_FORCE ? 3 : 2};
    struct membership log = {0};
    bool is_move = false;
    while (!call->has_failed && words.next < call->count) {
        struct membership_event event = {0};
        is_move = read_event(&words, &event) || is_move;
        add_event(&words, &log, &event);
    }
    if (is_move && is_entry) {
        struct membership_event move = {.kind = MEMBERSHIP_MOVE};
        add_event(&words, &log, &move);
    }
    if (!call->has_failed) {
        struct buffer *value = &call->front->encoding;
        buffer_clear(value);
        write_u8(value, (uint8_t)question);
        membership_encode(value, &log, 0);
        submit(call, &change_kind, value);
    }
    membership_release(&log);
}

void run_gramme_members_change(struct call *call) {
    if (!call_must_wait_alone(call)) {
        submit_events(call, view_is(call->arguments[2], "FORCE") ? MEMBERS_FORCE : MEMBERS_CHANGE, true);
    }
}

/* ---- the stage ---- */

void run_gramme_members_stage(struct call *call) {
    if (!call_must_wait_alone(call)) {
        submit_events(call, MEMBERS_STAGE, false);
    }
}

void run_gramme_members_unstage(struct call *call) {
    struct words words = {.call = call, .next = 2};
    struct buffer *value = &call->front->encoding;
    struct node_id id = {{0}};
    if (call_must_wait_alone(call)) {
        return;
    }
    if (!view_is(call->arguments[2], "ALL")) {
        id = read_id(&words);
    }
    if (!call->has_failed) {
        buffer_clear(value);
        write_u8(value, MEMBERS_UNSTAGE);
        write_bytes(value, view_of(id.bytes, sizeof(id.bytes)));
        submit(call, &change_kind, value);
    }
}

/* 16 hexadecimal digits. */
static bool read_digest_word(struct view word, uint64_t *ret) {
    if (!hex_decode(word, ret, sizeof(*ret))) {
        return false;
    }
    *ret = be64toh(*ret);
    return true;
}

void run_gramme_members_commit(struct call *call) {
    struct buffer *value = &call->front->encoding;
    uint64_t digest = 0;
    bool has_digest = call->count > 2;
    if (call_must_wait_alone(call)) {
        return;
    }
    if (call->count > 3 || (has_digest && !read_digest_word(call->arguments[2], &digest))) {
        call_error(call, VIEW("ERR the plan digest must be the 16 hexadecimal digits printed at the end of the plan"));
        return;
    }
    buffer_clear(value);
    write_u8(value, MEMBERS_COMMIT);
    write_u8(value, has_digest ? 1 : 0);
    write_u64(value, digest);
    submit(call, &change_kind, value);
}

static void submit_without_arguments(struct call *call, enum members_question question) {
    struct buffer *value = &call->front->encoding;
    if (!call_must_wait_alone(call)) {
        buffer_clear(value);
        write_u8(value, (uint8_t)question);
        submit(call, &change_kind, value);
    }
}

void run_gramme_members_acknowledge_loss(struct call *call) {
    submit_without_arguments(call, MEMBERS_ACKNOWLEDGE_LOSS);
}

void run_gramme_members_finish_upgrade(struct call *call) {
    submit_without_arguments(call, MEMBERS_FINISH_UPGRADE);
}

/* ---- who wants to join ---- */

static struct challenge challenge_of(const struct call *call) {
    return challenge_derive(&call->front->options.secrets, call->session->seek_number, call->session->id);
}

/* Each challenge is good for one request, on the connection that asked for it. */
static void submit_seek(struct call *call) {
    struct buffer *value = &call->front->encoding;
    const struct challenge challenge = challenge_of(call);
    call->session->seek_number = 0;
    buffer_clear(value);
    write_u8(value, MEMBERS_SEEK);
    write_sized(value, blob_view(&call->session->address));
    write_sized(value, view_of(&challenge, sizeof(challenge)));
    write_sized(value, call->arguments[2]);
    write_sized(value, call->arguments[3]);
    submit(call, &text_kind, value);
}

/* SEEK [request proof]: see server/discovery/joining.h. */
void run_gramme_members_seek(struct call *call) {
    enum { WORDS_WITHOUT_CHALLENGE_MIN = 9 }; /* of a seeker below PROTOCOL_VERSION_LEAST */
    if (call_must_wait_alone(call)) {
        return;
    }
    if (call->count == 2) {
        call->session->seek_number = core_random(call->front->port.core) | 1;
        const struct challenge challenge = challenge_of(call);
        resp_write_bulk(call->reply, view_of(&challenge, sizeof(challenge)));
    } else if (call->count >= WORDS_WITHOUT_CHALLENGE_MIN) {
        call_error(call, VIEW(MEMBERS_RELEASE_TOO_OLD));
    } else if (call->count != 4) {
        call_error(call, VIEW("ERR syntax error"));
    } else if (call->session->seek_number == 0) {
        call_error(call, VIEW("ERR this connection has no unused challenge; send GRAMME.MEMBERS SEEK first"));
    } else {
        submit_seek(call);
    }
}
