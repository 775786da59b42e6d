#include "members/tables/table_changes.h"

#include "base/mutant.h"
#include "links/lane.h"
#include "members/tables/cluster_table.h"
#include "shared/shard_state.h"
#include "wire/operation.h"

enum {
    RENEWAL_MS_PER_RANK = 500, /* members propose new voters one after another, in case the first ones fail */
    CHECK_MS = 300,
    WRITE_ID_TABLE_SHIFT = 48,
};

static const char needs_all[] = "NOREPLICAS the first change of this kind needs every member while a node is new or a "
                                "membership change is settling, and some are unreachable; nothing was done";
static const char too_many[] =
    "BUSY too many changes of this kind are in progress on this node; nothing was done. Retry shortly";

static write_handler on_durable;

/* ---- what Paxos reports ---- */

static struct cluster_table *table_of(const struct shard *shard, uint64_t id) {
    return &shard->tables->of[id >> WRITE_ID_TABLE_SHIFT];
}

static struct cluster_table *hosted_by(const struct paxos_host *host) {
    return table_of(host->shard, host->subject->first_write_id);
}

static void encode(const struct paxos_host *host, struct buffer *output, const struct consensus_word *word) {
    message_encode_table_vote(output, hosted_by(host)->kind->id, word);
}

static void on_offered(struct paxos_host *host) {
    for (uint32_t index = 0; index < TABLE_CHANGES_MAX; index++) {
        struct table_change *change = &hosted_by(host)->changes.slots[index];
        change->is_offered = change->is_offered || change->state == CHANGE_PROPOSED;
    }
}

static void on_chosen(struct paxos_host *host, uint64_t version, struct view entry) {
    struct cluster_table *table = hosted_by(host);
    ENSURE(version == table->version);
    cluster_table_adopt(table, version + 1, entry);
    for (size_t index = 0; index < ring_member_count(host->shard->ring); index++) {
        cluster_table_offer(table, (struct member_index){(uint16_t)index});
    }
}

/* Only the latest table is kept, so the peer's version does not matter. */
static void on_peer_behind(struct paxos_host *host, struct member_index peer, uint64_t version) {
    (void)version;
    cluster_table_offer(hosted_by(host), peer);
}

/* A wiped node must first adopt the newest reported version, because it may have voted on the next one. */
static bool has_reported(const struct paxos_host *host, struct member_index member) {
    const struct table_progress *progress = cluster_table_progress_of(hosted_by(host), member);
    return progress != NULL && progress->version <= hosted_by(host)->version;
}

static struct paxos_subject subject_of(enum table_id id) {
    return (struct paxos_subject){
        .promise_record = storage_table_promise(id),
        .on_durable = on_durable,
        .first_write_id = (uint64_t)id << WRITE_ID_TABLE_SHIFT,
        .seed = UINT64_C(0x7573657273) + id,
        .encode = encode,
        .on_chosen = on_chosen,
        .on_peer_behind = on_peer_behind,
        .on_offered = on_offered,
        .has_reported = has_reported,
    };
}

/* ---- voters ---- */

/* A wiped node ignores other nodes' proposals of version 1. Its own are safe if every member votes. */
static bool first_change_needs_all(const struct shard *shard) {
    return ring_phase(shard->ring) == RING_SETTLING || shard->tables->is_store_new;
}

/* Version 0 has the voters of the membership log; a later version names its own. If a majority of those was declared
 * dead, all the remaining ones form the quorum. */
static uint32_t find_voters(const struct cluster_table *table, struct member_index voters[LIMIT_MEMBERS],
                            uint32_t *ret_quorum, bool *ret_has_unknown) {
    const struct shard *shard = table->shard;
    struct table_record record;
    uint32_t count = 0;
    *ret_has_unknown = false;
    if (table->version == 0) {
        bool is_unanimous = first_change_needs_all(shard);
        for (size_t index = 0; index < ring_member_count(shard->ring); index++) {
            struct member_index member = {(uint16_t)index};
            if (is_unanimous ? ring_is_awaited(shard->ring, member) : ring_is_voter(shard->ring, member)) {
                voters[count++] = member;
            }
        }
        *ret_quorum = is_unanimous ? count : count / 2 + 1;
        return count;
    }
    bool is_whole = table_record_decode(blob_view(&table->record), &record);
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
    uint32_t majority = named / 2 + 1;
    *ret_quorum = majority <= named - dead || dead == named ? majority : named - dead;
    *ret_has_unknown = count + dead < named;
    return count;
}

void table_changes_update_voters(struct cluster_table *table) {
    struct consensus *machine = &table->changes.paxos.machine;
    struct member_index voters[LIMIT_MEMBERS];
    struct member_set wanted;
    uint32_t quorum;
    uint32_t count = find_voters(table, voters, &quorum, &machine->has_unknown_voters);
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

bool table_has_current_voters(const struct cluster_table *table) {
    struct table_record record;
    struct buffer ids = {0};
    if (table->version == 0 || MUTANT(USERS_VOTERS_STAY) || !table_record_decode(blob_view(&table->record), &record)) {
        return true;
    }
    append_voters(table->shard, &ids);
    bool are_current = view_equal(buffer_view(&ids), record.voters);
    buffer_release(&ids);
    return are_current;
}

/* ---- changes ---- */

static struct table_change *change_in(struct cluster_table *table, enum table_change_state state) {
    struct table_change *first = NULL;
    for (uint32_t index = 0; index < TABLE_CHANGES_MAX; index++) {
        struct table_change *change = &table->changes.slots[index];
        if (change->state == state && (first == NULL || change->number < first->number)) {
            first = change;
        }
    }
    return first;
}

/* The slot is freed first, because the answer may lead to the next change at once. */
static void end(struct shard *shard, struct table_change *change, const struct result *result) {
    struct origin origin = change->origin;
    bool is_renewal = change->is_renewal;
    blob_give(&shard->blobs, &change->change);
    *change = (struct table_change){0};
    if (!is_renewal) {
        origin_answer(shard, &origin, result);
    }
}

static void end_with(struct shard *shard, struct table_change *change, enum outcome outcome, const char *detail) {
    struct result result = {.outcome = outcome, .detail = view_of_string(detail)};
    end(shard, change, &result);
}

static bool add_change(struct cluster_table *table, struct view bytes, struct table_change wanted) {
    struct table_change *change = change_in(table, CHANGE_UNUSED);
    if (change == NULL) {
        return false;
    }
    *change = wanted;
    change->state = CHANGE_WAITING;
    change->number = ++table->changes.next_number;
    change->mark = hash64(view_of(&change->number, sizeof(change->number)), table->shard->options.run);
    change->change = blob_copy(&table->shard->blobs, bytes);
    return true;
}

static uint32_t reachable_voters(const struct cluster_table *table) {
    uint32_t count = 0;
    struct member_index voter = {0};
    for (; member_set_next(&table->changes.paxos.machine.voters, &voter); voter.value++) {
        count += member_index_equal(voter, table->shard->self) || peer_first_is_reachable(table->shard, voter) ? 1 : 0;
    }
    return count;
}

/* Appends the record that results from the change, or returns false with the problem. */
static bool apply(struct cluster_table *table, const struct table_change *change, struct buffer *record,
                  struct buffer *problem) {
    struct table_record before = {0};
    struct table_record after = {0};
    struct buffer contents = {0};
    struct buffer voters = {0};
    (void)table_record_decode(blob_view(&table->record), &before);
    bool is_done = change->is_renewal;
    if (is_done) {
        buffer_append_view(&contents, cluster_table_contents(table));
    } else if (table->edit == NULL) {
        buffer_append_view(problem, VIEW("ERR this node cannot change that table"));
    } else {
        is_done = table->edit(cluster_table_contents(table), blob_view(&change->change), &contents, problem);
    }
    if (is_done) {
        append_voters(table->shard, &voters);
        after.marks[0] = change->mark;
        memcpy(after.marks + 1, before.marks, sizeof(after.marks) - sizeof(after.marks[0]));
        after.voters = MUTANT(USERS_VOTERS_STAY) && before.voters.size > 0 ? before.voters : buffer_view(&voters);
        after.table = buffer_view(&contents);
        table_record_encode(record, &after);
    }
    buffer_release(&voters);
    buffer_release(&contents);
    return is_done;
}

static void begin_spreading(const struct cluster_table *table, struct table_change *change) {
    change->state = CHANGE_SPREADING;
    change->version = table->version;
    change->electors = table->changes.paxos.machine.voters;
    change->quorum = table->changes.paxos.machine.quorum;
}

/* Whether this node has certainly not voted for a successor of that version. */
static bool vouches_for(const struct cluster_table *table, uint64_t version) {
    const struct paxos_host *paxos = &table->changes.paxos;
    bool may_have_forgotten = paxos->is_wiped || paxos->machine.abstain_below > version ||
                              (version == 0 && table->shard->tables->is_store_new);
    return table->version == version && !may_have_forgotten && !consensus_is_under_way(&paxos->machine);
}

/* Only the functions and the settings are checked. */
static bool may_check(const struct cluster_table *table, const struct table_change *change, struct view record) {
    struct table_record after;
    return table->kind->id != TABLE_USERS && !change->is_renewal && change->check_until.ns == 0 &&
           vouches_for(table, table->version) && table_record_decode(record, &after) &&
           view_equal(after.table, cluster_table_contents(table));
}

static void send_check(const struct cluster_table *table, struct member_index to, struct table_check check) {
    struct buffer *output = lane_first_output(table->shard, to);
    if (output != NULL) {
        message_encode_table_check(output, table->kind->id, &check);
    }
}

static void begin_check(const struct cluster_table *table, struct table_change *change) {
    change->state = CHANGE_CHECKING;
    change->check_until = instant_after_ms(shard_now(table->shard), CHECK_MS);
    for (struct member_index voter = {0}; member_set_next(&table->changes.paxos.machine.voters, &voter);
         voter.value++) {
        if (!member_index_equal(voter, table->shard->self) && peer_first_is_reachable(table->shard, voter)) {
            member_set_add(&change->unconfirmed, voter);
            send_check(table, voter, (struct table_check){CHECK_ASKS, change->mark, table->version});
        }
    }
}

void table_changes_receive_check(struct cluster_table *table, struct member_index from,
                                 const struct table_check *check) {
    if (check->step == CHECK_ASKS) {
        enum table_check_step step = vouches_for(table, check->version) ? CHECK_CONFIRMS : CHECK_DENIES;
        send_check(table, from, (struct table_check){step, check->mark, check->version});
        return;
    }
    for (uint32_t index = 0; index < TABLE_CHANGES_MAX; index++) {
        struct table_change *change = &table->changes.slots[index];
        if (change->state == CHANGE_CHECKING && change->mark == check->mark) {
            member_set_remove(&change->unconfirmed, from);
            change->state = check->step == CHECK_CONFIRMS ? CHANGE_CHECKING : CHANGE_WAITING;
        }
    }
}

static void continue_check(const struct cluster_table *table, struct table_change *change) {
    if (member_set_count(&change->unconfirmed) == 0) {
        begin_spreading(table, change);
    } else if (shard_now(table->shard).ns >= change->check_until.ns) {
        change->state = CHANGE_WAITING;
    }
}

static void propose(struct cluster_table *table, struct table_change *change) {
    struct shard *shard = table->shard;
    struct buffer record = {0};
    struct buffer problem = {0};
    if (!apply(table, change, &record, &problem)) {
        struct result result = {.outcome = OUTCOME_REFUSED};
        result.detail = arena_copy(&shard->scratch, buffer_view(&problem));
        end(shard, change, &result);
    } else if (may_check(table, change, buffer_view(&record))) {
        begin_check(table, change);
    } else {
        change->state = CHANGE_PROPOSED;
        change->base = table->version;
        if (!consensus_propose(&table->changes.paxos.machine, buffer_view(&record), shard_now(shard))) {
            change->state = CHANGE_WAITING;
        }
    }
    buffer_release(&record);
    buffer_release(&problem);
}

/* Changes are proposed one at a time. Returns whether one was proposed or has ended. */
static bool propose_next(struct cluster_table *table) {
    struct shard *shard = table->shard;
    struct table_change *change = change_in(table, CHANGE_WAITING);
    if (change == NULL || change_in(table, CHANGE_PROPOSED) != NULL ||
        table->changes.paxos.machine.proposer.phase != CONSENSUS_IDLE) {
        return false;
    }
    if (reachable_voters(table) >= table->changes.paxos.machine.quorum) {
        propose(table, change);
        return change->state != CHANGE_WAITING;
    }
    if (change->is_offered) {
        end_with(shard, change, OUTCOME_INDOUBT, "");
    } else if (table->version == 0 && first_change_needs_all(shard)) {
        end_with(shard, change, OUTCOME_REFUSED, needs_all);
    } else {
        end_with(shard, change, OUTCOME_NOQUORUM, "");
    }
    return true;
}

static bool has_mark(const struct cluster_table *table, uint64_t mark) {
    struct table_record record = {0};
    bool has_it = false;
    (void)table_record_decode(blob_view(&table->record), &record);
    for (uint32_t index = 0; index < TABLE_MARKS; index++) {
        has_it = has_it || record.marks[index] == mark;
    }
    return has_it;
}

/* Runs while the machine still has the previous version. A proposal whose mark is missing can never be chosen, because
 * its base has another successor, so it is tried again. */
static void check_own_proposal(struct cluster_table *table) {
    struct table_change *change = change_in(table, CHANGE_PROPOSED);
    if (change == NULL) {
        return;
    }
    if (has_mark(table, change->mark)) {
        begin_spreading(table, change);
    } else if (change->is_offered && table->version - change->base > TABLE_MARKS) {
        change->until = (struct instant){0}; /* its mark may have been pushed out, so it ends in doubt */
    } else {
        change->state = CHANGE_WAITING;
        change->is_offered = false;
    }
}

static void advance(struct cluster_table *table) {
    struct member_index voters[LIMIT_MEMBERS];
    uint32_t quorum;
    uint32_t count = find_voters(table, voters, &quorum, &table->changes.paxos.machine.has_unknown_voters);
    paxos_host_advance(&table->changes.paxos, table->version, voters, count);
    table_changes_update_voters(table);
}

void table_changes_advance(struct cluster_table *table, uint64_t version_before) {
    struct paxos_host *paxos = &table->changes.paxos;
    check_own_proposal(table);
    if (version_before == 0 && paxos->machine.acceptor.accepted.counter == 0) {
        paxos->is_wiped = table->shard->tables->is_store_new;
        if (table->kind->on_first_version != NULL) {
            table->kind->on_first_version(table->shard);
        }
    }
    advance(table);
}

/* ---- the end of a change ---- */

/* Whether so many voters have the version that no choice is made without one of them. */
static bool has_quorum(const struct cluster_table *table, const struct member_set *voters, uint32_t quorum,
                       uint64_t version) {
    uint32_t count = 0;
    struct member_index voter = {0};
    for (; member_set_next(voters, &voter); voter.value++) {
        bool is_self = member_index_equal(voter, table->shard->self);
        const struct table_progress *known = is_self ? NULL : cluster_table_progress_of(table, voter);
        count += (is_self && cluster_table_node_version(table) >= version) || (known != NULL && known->whole >= version)
                     ? 1
                     : 0;
    }
    return count >= quorum;
}

static bool all_reachable_have(const struct cluster_table *table, uint64_t version) {
    const struct shard *shard = table->shard;
    bool have_it = cluster_table_node_version(table) >= version;
    for (size_t index = 0; have_it && index < ring_member_count(shard->ring); index++) {
        struct member_index member = {(uint16_t)index};
        if (!member_index_equal(member, shard->self) && ring_is_awaited(shard->ring, member) &&
            peer_is_alive(shard, member)) {
            const struct table_progress *known = cluster_table_progress_of(table, member);
            have_it = known != NULL && known->whole >= version;
        }
    }
    return have_it;
}

static bool has_spread(const struct cluster_table *table, const struct table_change *change) {
    const struct consensus *machine = &table->changes.paxos.machine;
    if (change->version == 0 || MUTANT(USERS_UNSPREAD)) {
        return true;
    }
    return all_reachable_have(table, change->version) &&
           has_quorum(table, &change->electors, change->quorum, change->version) &&
           has_quorum(table, &machine->voters, machine->quorum, change->version);
}

static void expire(struct cluster_table *table, struct table_change *change) {
    if (change->state == CHANGE_PROPOSED) {
        consensus_withdraw(&table->changes.paxos.machine);
    }
    bool is_certain = !change->is_offered && change->state != CHANGE_SPREADING;
    end_with(table->shard, change, is_certain ? OUTCOME_NOQUORUM : OUTCOME_INDOUBT, "");
}

static void end_changes(struct cluster_table *table) {
    for (uint32_t index = 0; index < TABLE_CHANGES_MAX; index++) {
        struct table_change *change = &table->changes.slots[index];
        if (change->state == CHANGE_CHECKING) {
            continue_check(table, change);
        }
        if (change->state == CHANGE_SPREADING && has_spread(table, change)) {
            end_with(table->shard, change, OUTCOME_DONE, "");
        } else if (change->state != CHANGE_UNUSED && shard_now(table->shard).ns >= change->until.ns) {
            expire(table, change);
        }
    }
}

void table_changes_continue(struct cluster_table *table) {
    do {
        paxos_host_finish_writes(&table->changes.paxos);
        end_changes(table);
    } while (propose_next(table));
}

/* ---- events ---- */

static void on_durable(struct shard *shard, uint64_t id, bool is_durable) {
    struct cluster_table *table = table_of(shard, id);
    paxos_host_on_durable(&table->changes.paxos, id, is_durable);
    table_changes_continue(table);
}

void table_changes_begin(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    if (operation->table.id >= TABLE_COUNT) {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED, "ERR internal error: there is no such cluster table");
        return;
    }
    struct cluster_table *table = &shard->tables->of[operation->table.id];
    struct table_change change = {
        .origin = *origin,
        .until = instant_after_ms(shard_now(shard), operation->deadline_ms),
    };
    if (!add_change(table, operation->value, change)) {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED, too_many);
    } else {
        table_changes_update_voters(table);
        table_changes_continue(table);
    }
}

void table_changes_receive(struct cluster_table *table, const struct source *source,
                           const struct consensus_word *word) {
    struct table_record record;
    bool is_request = word->kind == MESSAGE_CONSENSUS_PREPARE || word->kind == MESSAGE_CONSENSUS_ACCEPT;
    if (is_request && table->version == 0 && table->shard->tables->is_store_new) {
        return; /* it may have voted for another version 1 before it lost its disk */
    }
    if (word->entry.size == 0 || table_record_decode(word->entry, &record)) {
        paxos_host_receive(&table->changes.paxos, source, word);
    }
}

/* The members have changed, or one of them may not vote on this version, or this node has inherited version 0. */
static void renew(struct cluster_table *table) {
    struct shard *shard = table->shard;
    bool is_abstaining = !table->changes.paxos.is_wiped && table->changes.paxos.machine.abstain_below > table->version;
    const bool is_due = table->version == 0 ? table->kind->id == TABLE_USERS && shard->options.has_inherited_users
                                            : !table_has_current_voters(table) || is_abstaining;
    if (!is_due || change_in(table, CHANGE_WAITING) != NULL || change_in(table, CHANGE_PROPOSED) != NULL) {
        table->changes.renewal_due_since = (struct instant){0};
        return;
    }
    if (table->changes.renewal_due_since.ns == 0) {
        table->changes.renewal_due_since = shard_now(shard);
    }
    uint64_t patience_ms = (uint64_t)ring_rank(shard->ring, shard->self) * RENEWAL_MS_PER_RANK;
    if (shard_now(shard).ns >= table->changes.renewal_due_since.ns + patience_ms * NS_PER_MS) {
        struct table_change change = {.is_renewal = true, .until = instant_after_ms(shard_now(shard), 2000)};
        (void)add_change(table, (struct view){0}, change);
    }
}

void table_changes_tick(struct cluster_table *table) {
    paxos_host_try_resume(&table->changes.paxos);
    consensus_tick(&table->changes.paxos.machine, shard_now(table->shard));
    /* Members do not report whether a change is in progress, so a wiped voter must assume that one is. */
    (void)paxos_host_try_rejoin(&table->changes.paxos, table->version, true);
    renew(table);
    table_changes_continue(table);
}

void table_changes_init(struct cluster_table *table, struct view promise, uint64_t abstains_below) {
    struct paxos_host *paxos = &table->changes.paxos;
    table->changes.subject = subject_of(table->kind->id);
    paxos_host_init(paxos, table->shard, &table->changes.subject, promise);
    paxos->is_wiped = abstains_below == CONSENSUS_VERSION_MOST;
    advance(table);
    if (!paxos->is_wiped && abstains_below > paxos->machine.acceptor.version) {
        consensus_abstain_openly(&paxos->machine, abstains_below - 1);
    }
}
