#include "members/paxos/paxos_host.h"

#include "links/lane.h"
#include "shared/shard_state.h"

/* ---- the machine's port ---- */

/* A proposer that has adopted an entry from a promise offers that one instead of its own. */
static void note_offer(struct paxos_host *host) {
    if (host->subject->on_offered != NULL && host->machine.proposer.adopted.counter == 0) {
        host->subject->on_offered(host);
    }
}

static void send_message(void *self, struct member_index to, const struct consensus_word *word) {
    struct paxos_host *host = self;
    struct buffer *output = lane_first_output(host->shard, to);
    if (output == NULL) {
        return;
    }
    if (word->kind == MESSAGE_CONSENSUS_ACCEPT) {
        note_offer(host);
    }
    host->subject->encode(host, output, word);
}

static void store_promise(void *self, uint64_t number, const struct consensus_state *state) {
    struct paxos_host *host = self;
    struct storage *storage = &host->shard->options.storage;
    struct buffer bytes = {0};
    consensus_state_write(&bytes, state);
    const uint64_t token = write_token(host->shard, host->subject->on_durable, host->subject->first_write_id + number);
    enum storage_status status =
        storage->remember_membership(storage->self, host->subject->promise_record, buffer_view(&bytes), token);
    buffer_release(&bytes);
    if (ballot_compare(state->accepted, host->machine.proposer.ballot) == 0) {
        note_offer(host); /* this node has accepted it, and may be the only voter */
    }
    if (status == STORAGE_FOUND) {
        host->stored_at_once = number;
    } else if (status != STORAGE_PENDING) {
        host->store_has_failed = true;
    }
}

static void on_chosen(void *self, uint64_t version, struct view entry) {
    struct paxos_host *host = self;
    host->subject->on_chosen(host, version, entry);
}

static void on_proposal_ended(void *self) {
    struct paxos_host *host = self;
    if (host->subject->on_proposal_ended != NULL) {
        host->subject->on_proposal_ended(host);
    }
}

static void on_peer_behind(void *self, struct member_index peer, uint64_t version) {
    struct paxos_host *host = self;
    host->subject->on_peer_behind(host, peer, version);
}

/* ---- events ---- */

void paxos_host_init(struct paxos_host *host, struct shard *shard, const struct paxos_subject *subject,
                     struct view promise) {
    const struct consensus_port port = {
        .self = host,
        .send = send_message,
        .keep = store_promise,
        .chosen = on_chosen,
        .ended = on_proposal_ended,
        .peer_is_behind = on_peer_behind,
    };
    const struct consensus_options options = {
        .self = shard->self,
        .id = ring_member(shard->ring, shard->self)->id,
        .run = shard->options.run,
        .seed = shard->options.seed ^ subject->seed,
    };
    struct consensus_state stored;
    bool has_promise = consensus_state_read(promise, &stored);
    *host = (struct paxos_host){.shard = shard, .subject = subject};
    consensus_init(&host->machine, port, &shard->blobs, &options, has_promise ? &stored : NULL, shard_now(shard));
    if (has_promise && stored.promised.counter == 0 && stored.version > 0) { /* from paxos_host_store_abstention() */
        consensus_abstain_openly(&host->machine, stored.version - 1);
    }
}

void paxos_host_release(struct paxos_host *host) {
    consensus_release(&host->machine);
}

void paxos_host_advance(struct paxos_host *host, uint64_t version, const struct member_index *voters,
                        uint32_t voter_count) {
    if (host->is_wiped) {
        consensus_abstain_below(&host->machine, version + 1);
    }
    consensus_advance(&host->machine, version, voters, voter_count);
}

/* A late message from a process that has ended is dropped, because its successor may have forgotten that vote. */
void paxos_host_receive(struct paxos_host *host, const struct source *source, const struct consensus_word *word) {
    const struct lane *lane = source->lane;
    if (lane != NULL && lane->link != NULL && lane->link->run == lane->peer->run) {
        consensus_receive(&host->machine, lane->peer->member, word, shard_now(host->shard));
        paxos_host_finish_writes(host);
    }
}

void paxos_host_on_durable(struct paxos_host *host, uint64_t id, bool is_durable) {
    consensus_kept(&host->machine, id - host->subject->first_write_id, is_durable);
    paxos_host_finish_writes(host);
}

void paxos_host_finish_writes(struct paxos_host *host) {
    while (host->stored_at_once != 0 || host->store_has_failed) {
        uint64_t number = host->stored_at_once;
        bool is_durable = !host->store_has_failed;
        host->stored_at_once = 0;
        host->store_has_failed = false;
        consensus_kept(&host->machine, number, is_durable);
    }
}

/* ---- a wiped voter ---- */

bool paxos_host_all_have_reported(const struct paxos_host *host) {
    const struct shard *shard = host->shard;
    for (size_t index = 0; index < ring_member_count(shard->ring); index++) {
        struct member_index member = {(uint16_t)index};
        if (!member_index_equal(member, shard->self) && ring_is_awaited(shard->ring, member) &&
            !host->subject->has_reported(host, member)) {
            return false;
        }
    }
    return true;
}

bool paxos_host_try_rejoin(struct paxos_host *host, uint64_t latest, bool is_in_progress) {
    if (!host->is_wiped || !paxos_host_all_have_reported(host)) {
        return false;
    }
    host->is_wiped = false;
    if (is_in_progress && !consensus_needs_all(&host->machine)) {
        consensus_abstain_openly(&host->machine, latest);
    } else {
        consensus_abstain_no_more(&host->machine);
    }
    return true;
}

static bool is_voter_with_lowest_id(const struct paxos_host *host) {
    const struct consensus *machine = &host->machine;
    for (struct member_index voter = {0}; member_set_next(&machine->voters, &voter); voter.value++) {
        if (node_id_compare(ring_member(host->shard->ring, voter)->id, machine->id) < 0) {
            return false;
        }
    }
    return member_set_has(&machine->voters, machine->self);
}

/* If all voters abstain, only one may resume, or a majority could choose without the one that chooses alone. An
 * unreachable member may know an entry that a dead voter chose alone, so every member must have reported. */
void paxos_host_try_resume(struct paxos_host *host) {
    struct consensus *machine = &host->machine;
    if (!host->is_wiped && consensus_abstains_openly(machine) &&
        (consensus_needs_all(machine) || (consensus_all_abstain(machine) && is_voter_with_lowest_id(host))) &&
        paxos_host_all_have_reported(host)) {
        consensus_resume(machine);
    }
}

void paxos_host_store_abstention(struct paxos_host *host, uint64_t version) {
    store_promise(host, 0, &(struct consensus_state){.version = version});
    paxos_host_finish_writes(host);
}
