/* How the next table of users is chosen, and what becomes of the changes that this node was asked for. */
#include "base/mutant.h"
#include "links/lane.h"
#include "members/users.h"
#include "shared/shard_state.h"
#include "users/table.h"

enum { PROTOCOL_WITH_FIRST_USERS_BY_MAJORITY = 10 };

static const char too_old[] =
    "ERR a member of the cluster runs a version without users: upgrade all nodes first; nothing was done";
static const char needs_all[] =
    "NOREPLICAS the first ACL change needs every member while a node is new or runs release 0.2.0, or a membership "
    "change is settling, and some are unreachable; nothing was done";
static const char too_many[] =
    "BUSY too many ACL changes are in progress on this node; nothing was done. Retry shortly";

/* ---- what Paxos reports ---- */

static void on_offered(struct shard *shard) {
    for (uint32_t index = 0; index < USERS_CHANGES_MOST; index++) {
        struct users_request *change = &shard->users->changes[index];
        change->is_offered = change->is_offered || change->state == USERS_PROPOSED;
    }
}

static void on_chosen(struct shard *shard, uint64_t version, struct view entry) {
    ENSURE(version == shard->users->version);
    users_adopt(shard, version + 1, entry);
    users_tell_all(shard);
}

/* Only the latest table is kept, so the peer's version does not matter. */
static void on_peer_behind(struct shard *shard, struct member_index peer, uint64_t version) {
    (void)version;
    users_tell_member(shard, peer);
}

static bool has_reported(const struct shard *shard, struct member_index member) {
    return users_known_of(shard, member) != NULL;
}

static const struct paxos_subject table_of_users = {
    .promise_record = STORAGE_MEMBERSHIP_USERS_PROMISE,
    .write_owner = WRITE_USERS_PROMISE,
    .seed = UINT64_C(0x7573657273),
    .encode = message_encode_consensus_of_users,
    .on_chosen = on_chosen,
    .on_peer_behind = on_peer_behind,
    .on_offered = on_offered,
    .has_reported = has_reported,
};

/* ---- voters ---- */

/* A wiped node ignores other nodes' proposals of version 1. Its own are safe if every member votes. */
static bool first_change_needs_all(const struct shard *shard) {
    return ring_phase(shard->ring) == RING_SETTLING || shard->users->is_store_new ||
           !lanes_all_speak(shard, PROTOCOL_WITH_FIRST_USERS_BY_MAJORITY);
}

/* Of version 0: those of the log. Of a later one: those whom it names, as far as this node's ring knows them.
 * Where more than half of these were declared dead, the rest will do: nobody else could ever tell anything. */
static uint32_t find_voters(const struct shard *shard, struct member_index voters[LIMIT_MEMBERS],
                            uint32_t *ret_quorum) {
    const struct users *users = shard->users;
    struct users_record record;
    uint32_t count = 0;
    if (users->version == 0) {
        bool is_unanimous = first_change_needs_all(shard);
        for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
            struct member_index member = {index};
            if (is_unanimous ? ring_is_awaited(shard->ring, member) : ring_is_voter(shard->ring, member)) {
                voters[count++] = member;
            }
        }
        *ret_quorum = is_unanimous ? count : count / 2 + 1;
        return count;
    }
    bool is_whole = users_record_decode(blob_view(&users->record), &record);
    ENSURE(is_whole);
    uint32_t named = (uint32_t)(record.voters.size / sizeof(struct node_id));
    uint32_t dead = 0;
    struct reader reader = reader_of(record.voters);
    for (uint32_t index = 0; index < named; index++) {
        struct node_id id;
        struct member_index member;
        read_into(&reader, id.bytes, sizeof(id.bytes));
        bool is_known = ring_find_member(shard->ring, id, &member);
        dead += is_known && ring_is_excused(shard->ring, member) ? 1 : 0;
        if (is_known && !ring_is_excused(shard->ring, member)) {
            voters[count++] = member;
        }
    }
    uint32_t majority = MUTANT(USERS_BY_ONE) ? 1 : named / 2 + 1;
    *ret_quorum = majority <= named - dead || dead == named ? majority : named - dead;
    return count;
}

void users_choice_seat(struct shard *shard) {
    struct consensus *machine = &shard->users->paxos.machine;
    struct member_index voters[LIMIT_MEMBERS];
    struct member_set wanted;
    uint32_t quorum;
    uint32_t count = find_voters(shard, voters, &quorum);
    member_set_clear(&wanted);
    for (uint32_t index = 0; index < count; index++) {
        member_set_add(&wanted, voters[index]);
    }
    if (quorum != machine->quorum || memcmp(&wanted, &machine->voters, sizeof(wanted)) != 0) {
        consensus_seat(machine, voters, count, quorum);
    }
}

static void append_voters(const struct shard *shard, struct buffer *ids) {
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        struct member_index member = ring_nth_by_id(shard->ring, nth);
        if (ring_is_voter(shard->ring, member)) {
            struct node_id id = ring_member(shard->ring, member)->id;
            buffer_append(ids, id.bytes, sizeof(id.bytes));
        }
    }
}

bool users_are_seated(const struct shard *shard) {
    struct users_record record;
    struct buffer ids;
    if (shard->users->version == 0 || MUTANT(USERS_VOTERS_STAY) ||
        !users_record_decode(blob_view(&shard->users->record), &record)) {
        return true;
    }
    buffer_init(&ids);
    append_voters(shard, &ids);
    bool are_seated = view_equal(buffer_view(&ids), record.voters);
    buffer_release(&ids);
    return are_seated;
}

/* ---- changes ---- */

static struct users_request *change_in(struct users *users, enum users_request_state state) {
    struct users_request *first = NULL;
    for (uint32_t index = 0; index < USERS_CHANGES_MOST; index++) {
        struct users_request *change = &users->changes[index];
        if (change->state == state && (first == NULL || change->number < first->number)) {
            first = change;
        }
    }
    return first;
}

/* Whoever wanted it may ask for the next thing at once. */
static void end(struct shard *shard, struct users_request *change, const struct result *result) {
    struct origin origin = change->origin;
    bool is_renewal = change->is_renewal;
    blob_give(&shard->blobs, &change->change);
    *change = (struct users_request){0};
    if (!is_renewal) {
        origin_answer(shard, &origin, result);
    }
}

static void end_with(struct shard *shard, struct users_request *change, enum outcome outcome, const char *detail) {
    struct result result = {.outcome = outcome, .detail = view_of_string(detail)};
    end(shard, change, &result);
}

static bool add_change(struct shard *shard, struct view bytes, struct users_request wanted) {
    struct users *users = shard->users;
    struct users_request *change = change_in(users, USERS_NONE);
    if (change == NULL) {
        return false;
    }
    *change = wanted;
    change->state = USERS_WAITING;
    change->number = ++users->next_number;
    change->mark = hash64(view_of(&change->number, sizeof(change->number)), shard->options.run);
    change->change = blob_copy(&shard->blobs, bytes);
    return true;
}

static uint32_t voters_in_reach(const struct shard *shard) {
    uint32_t count = 0;
    struct member_index voter = {0};
    for (; member_set_next(&shard->users->paxos.machine.voters, &voter); voter.value++) {
        count += member_index_equal(voter, shard->self) || peer_first_is_reachable(shard, voter) ? 1 : 0;
    }
    return count;
}

/* The record that the change leads to from the present one; false when it may not. */
static bool apply(struct shard *shard, const struct users_request *change, struct buffer *record,
                  struct buffer *problem) {
    struct users_record before = {0};
    struct users_record after = {0};
    struct buffer table;
    struct buffer voters;
    buffer_init(&table);
    buffer_init(&voters);
    (void)users_record_decode(blob_view(&shard->users->record), &before);
    bool is_done = change->is_renewal;
    if (is_done) {
        buffer_append_view(&table, users_table(shard));
    } else {
        is_done = users_apply(users_table(shard), blob_view(&change->change), &table, problem);
    }
    if (is_done) {
        append_voters(shard, &voters);
        after.marks[0] = change->mark;
        memcpy(after.marks + 1, before.marks, sizeof(after.marks) - sizeof(after.marks[0]));
        after.voters = MUTANT(USERS_VOTERS_STAY) && before.voters.size > 0 ? before.voters : buffer_view(&voters);
        after.table = buffer_view(&table);
        users_record_encode(record, &after);
    }
    buffer_release(&voters);
    buffer_release(&table);
    return is_done;
}

static void propose(struct shard *shard, struct users_request *change) {
    struct buffer record;
    struct buffer problem;
    buffer_init(&record);
    buffer_init(&problem);
    if (!apply(shard, change, &record, &problem)) {
        struct result result = {.outcome = OUTCOME_REFUSED};
        result.detail = arena_copy(&shard->scratch, buffer_view(&problem));
        end(shard, change, &result);
    } else {
        change->state = USERS_PROPOSED;
        change->base = shard->users->version;
        if (!consensus_propose(&shard->users->paxos.machine, buffer_view(&record), shard_now(shard))) {
            change->state = USERS_WAITING;
        }
    }
    buffer_release(&record);
    buffer_release(&problem);
}

/* One after the other. True when something was begun or ended. */
static bool propose_next(struct shard *shard) {
    struct users *users = shard->users;
    struct users_request *change = change_in(users, USERS_WAITING);
    if (change == NULL || change_in(users, USERS_PROPOSED) != NULL ||
        users->paxos.machine.proposer.phase != CONSENSUS_IDLE) {
        return false;
    }
    if (voters_in_reach(shard) >= users->paxos.machine.quorum) {
        propose(shard, change);
        return change->state != USERS_WAITING;
    }
    if (change->is_offered) {
        end_with(shard, change, OUTCOME_INDOUBT, "");
    } else if (users->version == 0 && first_change_needs_all(shard)) {
        end_with(shard, change, OUTCOME_REFUSED, needs_all);
    } else {
        end_with(shard, change, OUTCOME_NOQUORUM, "");
    }
    return true;
}

static bool has_mark(const struct shard *shard, uint64_t mark) {
    struct users_record record = {0};
    bool has_it = false;
    (void)users_record_decode(blob_view(&shard->users->record), &record);
    for (uint32_t index = 0; index < USERS_MARKS; index++) {
        has_it = has_it || record.marks[index] == mark;
    }
    return has_it;
}

/* The machine is still that of the version before. What was proposed was chosen, now or a few versions ago; or it never
 * will be, for its version has another successor, and is tried again. */
static void look_what_was_chosen(struct shard *shard) {
    struct users *users = shard->users;
    struct users_request *change = change_in(users, USERS_PROPOSED);
    if (change == NULL) {
        return;
    }
    if (has_mark(shard, change->mark)) {
        change->state = USERS_SPREADING;
        change->version = users->version;
        change->electors = users->paxos.machine.voters;
        change->quorum = users->paxos.machine.quorum;
    } else if (change->is_offered && users->version - change->base > USERS_MARKS) {
        change->until = (struct instant){0}; /* nobody knows any more: the next look ends it, in doubt */
    } else {
        change->state = USERS_WAITING;
        change->is_offered = false;
    }
}

static void advance(struct shard *shard) {
    struct member_index voters[LIMIT_MEMBERS];
    uint32_t quorum;
    uint32_t count = find_voters(shard, voters, &quorum);
    paxos_host_advance(&shard->users->paxos, shard->users->version, voters, count);
    users_choice_seat(shard);
}

void users_choice_advance(struct shard *shard, uint64_t version_before) {
    struct paxos_host *paxos = &shard->users->paxos;
    look_what_was_chosen(shard);
    if (version_before == 0 && paxos->machine.acceptor.accepted.counter == 0) {
        paxos->is_wiped = shard->users->is_store_new;
        if (paxos->is_wiped || !shard->users->has_heard_majority) {
            users_send_clients_away(shard);
        }
    }
    advance(shard);
}

/* ---- the end of a change ---- */

/* So many of those have it that no choice is made without one. */
static bool has_quorum(const struct shard *shard, const struct member_set *voters, uint32_t quorum, uint64_t version) {
    uint32_t count = 0;
    struct member_index voter = {0};
    for (; member_set_next(voters, &voter); voter.value++) {
        bool is_self = member_index_equal(voter, shard->self);
        const struct message_users_known *known = is_self ? NULL : users_known_of(shard, voter);
        count += (is_self && users_whole(shard) >= version) || (known != NULL && known->whole >= version) ? 1 : 0;
    }
    return count >= quorum;
}

static bool all_in_reach_have(const struct shard *shard, uint64_t version) {
    bool have_it = users_whole(shard) >= version;
    for (uint16_t index = 0; have_it && index < ring_member_count(shard->ring); index++) {
        struct member_index member = {index};
        if (!member_index_equal(member, shard->self) && ring_is_awaited(shard->ring, member) &&
            peer_is_alive(shard, member)) {
            const struct message_users_known *known = users_known_of(shard, member);
            have_it = known != NULL && known->whole >= version;
        }
    }
    return have_it;
}

static bool has_spread(const struct shard *shard, const struct users_request *change) {
    const struct consensus *machine = &shard->users->paxos.machine;
    if (MUTANT(USERS_UNSPREAD)) {
        return true;
    }
    return all_in_reach_have(shard, change->version) &&
           has_quorum(shard, &change->electors, change->quorum, change->version) &&
           has_quorum(shard, &machine->voters, machine->quorum, change->version);
}

static void expire(struct shard *shard, struct users_request *change) {
    if (change->state == USERS_PROPOSED) {
        consensus_withdraw(&shard->users->paxos.machine);
    }
    bool is_certain = !change->is_offered && change->state != USERS_SPREADING;
    end_with(shard, change, is_certain ? OUTCOME_NOQUORUM : OUTCOME_INDOUBT, "");
}

static void end_changes(struct shard *shard) {
    for (uint32_t index = 0; index < USERS_CHANGES_MOST; index++) {
        struct users_request *change = &shard->users->changes[index];
        if (change->state == USERS_SPREADING && has_spread(shard, change)) {
            end_with(shard, change, OUTCOME_DONE, "");
        } else if (change->state != USERS_NONE && shard_now(shard).ns >= change->until.ns) {
            expire(shard, change);
        }
    }
}

void users_choice_settle(struct shard *shard) {
    do {
        paxos_host_finish_writes(&shard->users->paxos);
        end_changes(shard);
    } while (propose_next(shard));
}

/* ---- events ---- */

void users_on_promise_durable(struct shard *shard, uint64_t token, bool is_durable) {
    paxos_host_on_durable(&shard->users->paxos, token, is_durable);
    users_choice_settle(shard);
}

void users_greeted(struct shard *shard, uint64_t version, bool is_new_run) {
    if (!shard_is_first(shard) || shard->users->version > 0) {
        return;
    }
    shard->users->is_table_announced = shard->users->is_table_announced || version > 0;
    if (is_new_run) {
        consensus_start_over(&shard->users->paxos.machine); /* the member may have lost its votes with its disk */
    }
}

bool users_await_first_table(const struct shard *shard) {
    return shard->users->durable == 0 && (shard->users->is_table_announced || shard->users->version > 0);
}

void users_begin(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    struct users_request change = {
        .origin = *origin,
        .until = instant_after_ms(shard_now(shard), operation->deadline_ms),
    };
    if (!lanes_all_speak(shard, PROTOCOL_WITH_USERS)) {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED, too_old);
    } else if (!add_change(shard, operation->value, change)) {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED, too_many);
    } else {
        users_choice_seat(shard);
        users_choice_settle(shard);
    }
}

void users_choice_receive(struct shard *shard, const struct source *source, const struct consensus_word *word) {
    struct users_record record;
    bool is_request = word->kind == MESSAGE_CONSENSUS_PREPARE || word->kind == MESSAGE_CONSENSUS_ACCEPT;
    if (is_request && shard->users->version == 0 && shard->users->is_store_new) {
        return; /* it may have voted for another version 1 before it lost its disk */
    }
    if (word->entry.size == 0 || users_record_decode(word->entry, &record)) {
        paxos_host_receive(&shard->users->paxos, source, word);
    }
}

/* The members have changed, or one of them may not vote on this version. */
static void renew(struct shard *shard) {
    struct users *users = shard->users;
    bool is_abstaining = !users->paxos.is_wiped && users->paxos.machine.abstain_below > users->version;
    if (users->version == 0 || change_in(users, USERS_WAITING) != NULL || change_in(users, USERS_PROPOSED) != NULL ||
        (users_are_seated(shard) && !is_abstaining)) {
        users->unseated_since = (struct instant){0};
        return;
    }
    if (users->unseated_since.ns == 0) {
        users->unseated_since = shard_now(shard);
    }
    uint64_t patience_ms = (uint64_t)ring_rank(shard->ring, shard->self) * USERS_RENEWAL_MS;
    if (shard_now(shard).ns >= users->unseated_since.ns + patience_ms * NS_PER_MS) {
        struct users_request change = {.is_renewal = true, .until = instant_after_ms(shard_now(shard), 2000)};
        (void)add_change(shard, (struct view){0}, change);
    }
}

void users_choice_beat(struct shard *shard) {
    consensus_tick(&shard->users->paxos.machine, shard_now(shard));
    /* Members do not report whether a change is in progress, so a wiped voter must assume that one is. */
    (void)paxos_host_try_rejoin(&shard->users->paxos, shard->users->version, true);
    if (!shard->users->paxos.is_wiped && consensus_needs_all(&shard->users->paxos.machine)) {
        consensus_abstain_no_more(&shard->users->paxos.machine); /* the other voters were declared dead */
    }
    renew(shard);
    users_choice_settle(shard);
}

void users_choice_init(struct shard *shard, struct view promise, uint64_t abstains_below) {
    struct paxos_host *paxos = &shard->users->paxos;
    paxos_host_init(paxos, shard, &table_of_users, promise);
    paxos->is_wiped = abstains_below == CONSENSUS_VERSION_MOST;
    advance(shard);
    if (!paxos->is_wiped) {
        consensus_abstain_below(&paxos->machine, abstains_below);
    }
}
