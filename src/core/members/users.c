#include "members/users.h"

#include "base/mutant.h"
#include "front/front.h"
#include "links/lane.h"
#include "shared/shard_state.h"
#include "shared/token.h"

enum { KEPT_FORMAT = 1 };

static void look_at_door(struct shard *shard);

/* ---- the table ---- */

struct view users_table(const struct shard *shard) {
    struct users_record record = {.table = blob_view(&shard->users->record)};
    if (shard->users->version > 0) {
        bool is_whole = users_record_decode(blob_view(&shard->users->record), &record);
        ENSURE(is_whole); /* no other is adopted */
    }
    return record.table;
}

static struct message_users message_of(const struct shard *shard) {
    return (struct message_users){shard->users->version, blob_view(&shard->users->record)};
}

static void mail_table(struct shard *shard, uint32_t to_shard) {
    struct message_users message = message_of(shard);
    message_encode_users(mail_output(shard, to_shard), &message);
}

void users_adopt(struct shard *shard, uint64_t version, struct view bytes) {
    struct users *users = shard->users;
    struct users_record record;
    uint64_t before = users->version;
    if (version <= before || !users_record_decode(bytes, &record)) {
        return;
    }
    struct blob copy = blob_copy(&shard->blobs, bytes); /* it may be borrowed from what is given back */
    blob_give(&shard->blobs, &users->record);
    users->record = copy;
    users->version = version;
    shard_trace_peer(shard, TRACE_USERS, shard->self, NULL);
    front_take_users(shard->front, version, users_table(shard));
    if (!shard_is_first(shard)) {
        return;
    }
    users_choice_advance(shard, before);
    users_keep(shard);
    for (uint32_t index = 1; index < shard->options.shard_count; index++) {
        if (users->of_shards[index] < version) {
            mail_table(shard, index);
        }
    }
}

/* ---- keeping ---- */

bool users_kept_read(struct view bytes, struct users_kept *ret_kept) {
    struct reader reader = reader_of(bytes);
    struct users_record record;
    bool is_known = read_u8(&reader) == KEPT_FORMAT;
    struct users_kept kept = {.version = read_varint(&reader)};
    kept.abstains_below = read_varint(&reader);
    kept.record = read_bytes(&reader, reader_left(&reader));
    if (!is_known || reader.failed || kept.version == 0 || !users_record_decode(kept.record, &record)) {
        return false;
    }
    *ret_kept = kept;
    return true;
}

void users_keep(struct shard *shard) {
    struct users *users = shard->users;
    struct storage *storage = &shard->options.storage;
    struct buffer bytes;
    if (users->is_writing || users->durable == users->version) {
        return;
    }
    buffer_init(&bytes);
    write_u8(&bytes, KEPT_FORMAT);
    write_varint(&bytes, users->version);
    write_varint(&bytes, users->paxos.is_wiped ? CONSENSUS_VERSION_MOST : users->paxos.machine.abstain_below);
    write_bytes(&bytes, blob_view(&users->record));
    users->is_writing = true;
    users->wanted = users->version;
    bool is_unkept = MUTANT(USERS_UNKEPT) && users->version > 1;
    enum storage_status status = is_unkept
                                     ? STORAGE_FOUND
                                     : storage->remember_membership(storage->self, STORAGE_MEMBERSHIP_USERS,
                                                                    buffer_view(&bytes), write_token(WRITE_USERS, 0));
    buffer_release(&bytes);
    if (status != STORAGE_PENDING) {
        users_on_durable(shard, status == STORAGE_FOUND);
    }
}

void users_on_durable(struct shard *shard, bool is_durable) {
    struct users *users = shard->users;
    users->is_writing = false; /* a store that failed says so itself; the next beat asks again */
    if (is_durable) {
        users->durable = users->wanted;
        users_keep(shard); /* a later one may have come meanwhile */
        users_choice_settle(shard);
    }
}

uint64_t users_whole(const struct shard *shard) {
    const struct users *users = shard->users;
    uint64_t whole = users->durable;
    for (uint32_t index = 1; index < shard->options.shard_count; index++) {
        whole = users->of_shards[index] < whole ? users->of_shards[index] : whole;
    }
    return whole;
}

/* ---- telling ---- */

/* By this lane first shards tell each other how far they are. */
static bool is_of_first(const struct lane *lane) {
    return lane->peer_shard == 0 && !lane->is_bulk;
}

/* What is written there comes before all that is said by this link later, also when it is silent for now. */
static struct buffer *first_output(struct shard *shard, struct member_index member) {
    struct lane *lane = shard->peers[member.value].lanes[0][0];
    if (member_index_equal(member, shard->self) || !peer_first_is_up(shard, member) ||
        lane->link->version < PROTOCOL_WITH_USERS) {
        return NULL;
    }
    link_wake(shard, lane->link);
    return &lane->link->output;
}

void users_tell(struct shard *shard, struct buffer *output) {
    struct message_users message = message_of(shard);
    message_encode_users(output, &message);
}

static bool is_due_again(const struct shard *shard, const struct users_peer *of) {
    return shard_now(shard).ns >= instant_after_ms(of->told_at, USERS_AGAIN_MS).ns;
}

void users_tell_member(struct shard *shard, struct member_index member) {
    struct users_peer *of = &shard->users->of[member.value];
    bool is_told = of->told == shard->users->version && !is_due_again(shard, of);
    struct buffer *output = is_told || of->known.version >= shard->users->version ? NULL : first_output(shard, member);
    if (output != NULL) {
        of->told = shard->users->version;
        of->told_at = shard_now(shard);
        users_tell(shard, output);
    }
}

void users_tell_all(struct shard *shard) {
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        users_tell_member(shard, (struct member_index){index});
    }
}

/* A word may be lost; without changes there would be no other. */
static void tell_again(struct shard *shard) {
    for (uint16_t index = 0; index < ring_member_count(shard->ring) && !MUTANT(USERS_UNTOLD); index++) {
        if (is_due_again(shard, &shard->users->of[index])) {
            users_tell_member(shard, (struct member_index){index});
        }
    }
}

static struct message_users_known known_here(const struct shard *shard) {
    return (struct message_users_known){shard->users->version, users_whole(shard), shard->users->paxos.is_wiped};
}

static void say_known(struct shard *shard, struct member_index member) {
    struct message_users_known known = known_here(shard);
    struct buffer *output = first_output(shard, member);
    if (output != NULL) {
        message_encode_users_known(output, &known);
    }
}

static bool is_news(const struct message_users_known *known, const struct message_users_known *told) {
    return known->version != told->version || known->whole != told->whole || known->is_new != told->is_new;
}

/* Not only who asked wants to know: a member that can't hear that one learns here that it is behind. */
static void say_all(struct shard *shard) {
    struct message_users_known known = known_here(shard);
    if (!is_news(&known, &shard->users->told)) {
        return;
    }
    shard->users->told = known;
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        say_known(shard, (struct member_index){index});
    }
}

void users_link_up(struct shard *shard, struct link *link) {
    struct lane *lane = link->lane;
    if (!shard_is_first(shard) || !is_of_first(lane)) {
        return;
    }
    shard->users->of[lane->peer->member.value] = (struct users_peer){.told_at = shard_now(shard)};
    if (shard->users->version > 0) {
        say_known(shard, lane->peer->member);
    } else {
        look_at_door(shard);
    }
}

const struct message_users_known *users_known_of(const struct shard *shard, struct member_index member) {
    const struct users_peer *of = &shard->users->of[member.value];
    bool is_present = of->run != 0 && of->run == shard->peers[member.value].run;
    return is_present && peer_first_is_reachable(shard, member) ? &of->known : NULL;
}

/* ---- clients ---- */

/* These clients were admitted by a configuration that was already out of date. The next ones wait as at any start,
 * because the table may come from the minority side of a network partition. */
void users_send_clients_away(struct shard *shard) {
    struct users *users = shard->users;
    struct message_users_known known = {.version = users->version, .is_new = true};
    front_send_away(shard->front);
    users->is_open = false;
    users->is_confirmed = false;
    users->opens_at = instant_after_ms(shard_now(shard), USERS_PATIENCE_MS);
    for (uint32_t index = 1; index < shard->options.shard_count; index++) {
        message_encode_users_known(mail_output(shard, index), &known);
    }
}

/* A majority of those who choose what follows is heard, and they know of no later one. */
static bool is_current(const struct shard *shard) {
    const struct users *users = shard->users;
    uint32_t heard = 0;
    struct member_index voter = {0};
    for (; member_set_next(&users->paxos.machine.voters, &voter); voter.value++) {
        bool is_self = member_index_equal(voter, shard->self);
        const struct message_users_known *known = is_self ? &users->told : users_known_of(shard, voter);
        if (users->version == 0) {
            /* Nobody reports version 0. A peer with a later table would have sent it before the link came up. */
            heard += is_self || peer_first_is_reachable(shard, voter) ? 1 : 0;
        } else {
            heard += known != NULL && !known->is_new && known->version <= users->version ? 1 : 0;
        }
    }
    return heard >= (users->version == 0 ? users->paxos.machine.voter_count / 2 + 1 : users->paxos.machine.quorum);
}

static void confirm(struct shard *shard) {
    struct message_users_known known = {.version = shard->users->version};
    shard->users->is_confirmed = true;
    for (uint32_t index = 1; index < shard->options.shard_count; index++) {
        message_encode_users_known(mail_output(shard, index), &known);
    }
}

static void look_at_door(struct shard *shard) {
    struct users *users = shard->users;
    users->has_heard_majority = users->has_heard_majority || is_current(shard);
    if (!users->is_confirmed && users_whole(shard) == users->version && is_current(shard)) {
        confirm(shard);
    }
    if (users->is_open || (!users->is_confirmed && shard_now(shard).ns < users->opens_at.ns)) {
        return;
    }
    users->is_open = true;
    if (!users->is_confirmed) {
        shard_trace_peer(shard, TRACE_USERS_UNCONFIRMED, shard->self, NULL);
    }
}

bool users_let_in(const struct shard *shard) {
    return shard->users->is_open;
}

/* ---- words ---- */

static void receive_table(struct shard *shard, const struct source *source, struct view body) {
    struct message_users message;
    bool is_mail = source->lane == NULL;
    if (!message_decode_users(body, &message)) {
        return;
    }
    bool is_later = message.version > shard->users->version;
    users_adopt(shard, message.version, message.record);
    if (shard_is_first(shard) && !is_later && !is_mail && is_of_first(source->lane)) {
        say_known(shard, source->lane->peer->member); /* what was said before has not come */
    }
    if (shard_is_first(shard)) {
        return;
    }
    if (is_later && !is_mail) {
        mail_table(shard, 0);
    }
    struct message_users_known known = {.version = shard->users->version};
    message_encode_users_known(mail_output(shard, 0), &known);
}

static void receive_known(struct shard *shard, const struct source *source, struct view body) {
    struct users *users = shard->users;
    struct message_users_known known;
    if (!message_decode_users_known(body, &known)) {
        return;
    }
    if (!shard_is_first(shard) && source->lane == NULL) {
        if (known.is_new) {
            front_send_away(shard->front);
        }
        users->is_confirmed = !known.is_new;
    }
    if (!shard_is_first(shard)) {
        return;
    }
    if (source->lane == NULL) {
        users->of_shards[source->shard] = known.version;
        return;
    }
    struct peer *peer = source->lane->peer;
    if (!is_of_first(source->lane)) {
        return;
    }
    users->of[peer->member.value].run = peer->run;
    users->of[peer->member.value].known = known;
    if (known.version < users->version && !MUTANT(USERS_UNTOLD)) {
        users_tell_member(shard, peer->member);
    } else if (known.version > users->version) {
        say_known(shard, peer->member); /* it tells what is missing here */
    }
}

void users_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    struct consensus_word word;
    if (kind == MESSAGE_USERS) {
        receive_table(shard, source, body);
    } else if (kind == MESSAGE_USERS_KNOWN) {
        receive_known(shard, source, body);
    } else if (shard_is_first(shard) && source->lane != NULL &&
               message_decode_consensus((uint8_t)(kind - CONSENSUS_OF_USERS), body, &word)) {
        users_choice_receive(shard, source, &word);
    }
    if (shard_is_first(shard)) {
        users_choice_settle(shard);
        say_all(shard);
        look_at_door(shard);
    }
}

/* ---- life ---- */

void users_init(struct shard *shard) {
    struct users *users = shard->users;
    struct users_kept kept = {.record = shard->options.users};
    size_t members = shard_member_capacity(shard);
    (void)users_kept_read(shard->options.users_kept, &kept);
    users->version = kept.version;
    users->record = blob_copy(&shard->blobs, kept.record);
    shard->options.users = (struct view){0}; /* lent for the start alone */
    shard->options.users_kept = (struct view){0};
    bool may_be_revoked =
        users->version > 0 || (kept.record.size > 0 && shard->options.log_is_kept && lanes_awaited_members(shard) > 2);
    users->is_open = !may_be_revoked || MUTANT(USERS_UNHEARD);
    users->is_confirmed = users->is_open;
    users->opens_at = instant_after_ms(shard_now(shard), USERS_PATIENCE_MS);
    users->durable = users->version;
    for (uint32_t index = 0; index < LIMIT_SHARDS; index++) {
        users->of_shards[index] = users->version;
    }
    if (shard_is_first(shard)) {
        users->of = ARENA_ARRAY(&shard->permanent, struct users_peer, members);
        memset(users->of, 0, sizeof(*users->of) * members);
        users_choice_init(shard, shard->options.users_promise, kept.abstains_below);
        users->told = known_here(shard);
    }
    shard->options.users_promise = (struct view){0};
}

void users_release(struct shard *shard) {
    if (shard_is_first(shard)) {
        paxos_host_release(&shard->users->paxos);
    }
}

void users_adopt_ring(struct shard *shard) {
    if (shard_is_first(shard)) {
        users_choice_seat(shard);
    }
}

void users_beat(struct shard *shard) {
    if (shard_is_first(shard)) {
        users_keep(shard);
        users_choice_beat(shard);
        tell_again(shard);
        say_all(shard);
        look_at_door(shard);
    }
}

/* ---- for those who look ---- */

void users_figures(const struct shard *shard, const struct figure_list *list) {
    figure_least(list, VIEW("gramme_users_version"), shard->users->version);
    figure_least(list, VIEW("gramme_users_confirmed"), shard->users->is_confirmed ? 1 : 0);
}
