/* Runs one Paxos machine (consensus.h) on a node's first shard. The membership log (council.h) and each cluster table
 * (cluster_table.h) have a host. The host sends the machine's messages to the other nodes' first shards, stores its
 * promises, and keeps a wiped voter from voting.
 *
 * A voter with a new store may have voted before and forgotten it. It abstains from every version until all awaited
 * members have reported how far they are. It then abstains only from the entry that may still be in progress:
 *
 *     wiped --all members have reported--> abstains from one entry --that entry is chosen--> votes
 *                     |                                                                        ^
 *                     +---- no entry is in progress, or every choice needs all voters ---------+
 *
 * While it abstains from one entry, the voter tells proposers so. The entry is then chosen even if a majority was
 * wiped.
 *
 * The owner proposes, withdraws and ticks on `machine` itself, and calls paxos_host_finish_writes() afterwards. */
#ifndef GRAMME_CORE_MEMBERS_PAXOS_PAXOS_HOST_H
#define GRAMME_CORE_MEMBERS_PAXOS_PAXOS_HOST_H

#include "members/paxos/consensus.h"
#include "shared/completions.h"
#include "shared/storage.h"

struct paxos_host;
struct source;

/* What differs between the things that the members agree on. */
struct paxos_subject {
    enum storage_membership promise_record;
    write_handler *on_durable; /* of its promises; it must call paxos_host_on_durable() */
    uint64_t first_write_id;
    uint64_t seed; /* mixed into the shard's seed */
    void (*encode)(const struct paxos_host *host, struct buffer *output, const struct consensus_word *word);
    /* This node has counted the votes for the next entry. The other members do not know the result yet. */
    void (*on_chosen)(struct paxos_host *host, uint64_t version, struct view entry);
    /* The peer knows only `version` entries, and should be sent the rest. */
    void (*on_peer_behind)(struct paxos_host *host, struct member_index peer, uint64_t version);
    /* Optional. The version has advanced while this node was proposing. */
    void (*on_proposal_ended)(struct paxos_host *host);
    /* Optional. A voter may have accepted this node's own entry, so withdrawing it no longer rules it out. */
    void (*on_offered)(struct paxos_host *host);
    /* Whether the member has reported its version to this process. */
    bool (*has_reported)(const struct paxos_host *host, struct member_index member);
};

struct paxos_host {
    struct consensus machine;
    struct shard *shard;
    const struct paxos_subject *subject;
    uint64_t stored_at_once; /* the number of a promise that was durable as soon as it was written, or 0 */
    bool store_has_failed;
    bool is_wiped; /* it may have forgotten a vote, and some members have not reported yet */
};

/* `promise` is the stored record; it is empty if there is none. The host has no voters until paxos_host_advance(). */
void paxos_host_init(struct paxos_host *host, struct shard *shard, const struct paxos_subject *subject,
                     struct view promise);
void paxos_host_release(struct paxos_host *host);

/* Like consensus_advance(). A wiped voter abstains from the new version too. */
void paxos_host_advance(struct paxos_host *host, uint64_t version, const struct member_index *voters,
                        uint32_t voter_count);
void paxos_host_receive(struct paxos_host *host, const struct source *source, const struct consensus_word *word);
void paxos_host_on_durable(struct paxos_host *host, uint64_t id, bool is_durable);
/* Reports to the machine the writes that ended at once. The machine cannot be told from within its own call. */
void paxos_host_finish_writes(struct paxos_host *host);

bool paxos_host_all_have_reported(const struct paxos_host *host);
/* Lets a wiped voter vote again if all members have reported, and returns whether that happened in this call. `latest`
 * is the greatest version that they reported. `is_in_progress` says that the entry after it may have votes. */
bool paxos_host_try_rejoin(struct paxos_host *host, uint64_t latest, bool is_in_progress);
/* Ends an abstention from one entry if every choice needs all voters, because the others were declared dead, or if all
 * voters abstain. */
void paxos_host_try_resume(struct paxos_host *host);
/* Replaces the stored promise with a record that makes the next process abstain below `version`. */
void paxos_host_store_abstention(struct paxos_host *host, uint64_t version);

#endif
