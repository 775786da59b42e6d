#include "consensus/acceptor.h"

#include "replica/replica.h"
#include "replica/sync/trees.h"
#include "shared/shard_state.h"

/* Format 1 has the same layout, but its list has no rewinds. */
enum { RECORD_FORMAT_WITHOUT_REWINDS = 1, RECORD_FORMAT = 2, LOADS_MAX = 64 };
/* A leader sends its list to every replica each second while the list has intents. */
enum { LINGER_MS = 2000 };

/* ---- the record ---- */

struct record_key {
    uint8_t bytes[6];
};

/* Reads are parked by key alone, so each partition has a key of its own. */
static struct view key_of(struct partition partition, struct record_key *memory) {
    *memory = (struct record_key){{'v', 'o', 't', 'e', (uint8_t)partition.value, (uint8_t)(partition.value >> 8)}};
    return view_of(memory->bytes, sizeof(memory->bytes));
}

static void set_list(struct shard *shard, struct acceptor *acceptor, const struct intent_list *list) {
    const struct blob intents = blob_copy(&shard->blobs, list->intents);
    acceptor->list = *list;
    blob_give(&shard->blobs, &acceptor->intents);
    acceptor->intents = intents;
    acceptor->list.intents = blob_view(&intents);
    acceptor->lingers_from = instant_after_ms(shard_now(shard), LINGER_MS);
    list_remove_if_linked(&acceptor->with_intents);
    if (intents.size > 0) {
        list_push_back(&shard->acceptors->with_intents, &acceptor->with_intents);
    }
    if (list->time.ms > shard->acceptors->latest_time.ms) {
        shard->acceptors->latest_time = list->time;
    }
    /* A flush must remove these writes and all after a rewind, even if their leader has lost its clock. */
    if (list->rewind_count > 0) {
        clock_advance(&shard->clock, list->rewinds[list->rewind_count - 1].written_until);
    }
    clock_observe(&shard->clock, shard_wall(shard), acceptor->list.latest);
}

enum storage_status acceptor_store(struct shard *shard, struct partition partition, uint64_t token) {
    const struct acceptor *acceptor = &shard->acceptors->of[partition.value];
    struct storage *storage = &shard->options.storage;
    struct record_key key;
    buffer_clear(&shard->record);
    write_u8(&shard->record, RECORD_FORMAT);
    term_write(&shard->record, &acceptor->promise);
    intent_list_write(&shard->record, &acceptor->list);
    return storage->write(storage->self, STORAGE_HINTS, storage_votes_of(partition), key_of(partition, &key),
                          buffer_view(&shard->record), DURABILITY_SYNC, token);
}

static bool take_record(struct shard *shard, struct acceptor *acceptor, struct view record) {
    struct reader reader = reader_of(record);
    const uint8_t format = read_u8(&reader);
    const struct term promise = term_read(&reader);
    const struct intent_list list = intent_list_read(&reader);
    const bool is_known =
        format == RECORD_FORMAT || (format == RECORD_FORMAT_WITHOUT_REWINDS && list.rewind_count == 0);
    if (!is_known || !reader_finished(&reader)) {
        return false;
    }
    acceptor->promise = promise;
    set_list(shard, acceptor, &list);
    return true;
}

/* ---- loading ---- */

static void set_state(struct acceptors *acceptors, struct acceptor *acceptor, enum acceptor_state state) {
    acceptors->wanted -= acceptor->state == ACCEPTOR_WANTED ? 1 : 0;
    acceptors->loading -= acceptor->state == ACCEPTOR_LOADING ? 1 : 0;
    acceptor->state = state;
    acceptors->wanted += state == ACCEPTOR_WANTED ? 1 : 0;
    acceptors->loading += state == ACCEPTOR_LOADING ? 1 : 0;
}

static parked_handler on_read;

static void load(struct shard *shard, struct partition partition) {
    struct acceptor *acceptor = &shard->acceptors->of[partition.value];
    struct storage *storage = &shard->options.storage;
    struct record_key memory;
    const struct view key = key_of(partition, &memory);
    struct view record;
    const enum storage_status status =
        storage->read(storage->self, STORAGE_HINTS, storage_votes_of(partition), key, &record);
    if (status == STORAGE_PENDING) {
        replica_park(shard, key, on_read, partition.value);
    } else if (status == STORAGE_DAMAGED || (status == STORAGE_FOUND && !take_record(shard, acceptor, record))) {
        shard->replica->damaged++;
        replica_lost(shard, partition);
        (void)acceptor_store(shard, partition, 0);
    }
    set_state(shard->acceptors, acceptor,
              status == STORAGE_PENDING ? ACCEPTOR_LOADING
              : status == STORAGE_ERROR ? ACCEPTOR_WANTED
                                        : ACCEPTOR_READY);
}

static void load_some(struct shard *shard) {
    struct acceptors *acceptors = shard->acceptors;
    for (uint32_t i = 0;
         i < ring_partition_count(shard->ring) && acceptors->wanted > 0 && acceptors->loading < LOADS_MAX; i++) {
        if (acceptors->of[i].state == ACCEPTOR_WANTED) {
            load(shard, (struct partition){(uint16_t)i});
        }
    }
}

/* A record that could not be read waits for the next tick. */
static void on_read(struct shard *shard, const struct parked *parked) {
    const struct acceptor *acceptor = &shard->acceptors->of[parked->id];
    if (acceptor->state == ACCEPTOR_LOADING) {
        load(shard, (struct partition){(uint16_t)parked->id});
    }
    if (acceptor->state == ACCEPTOR_READY && shard->acceptors->loading == 0) {
        load_some(shard);
    }
}

static void drop(struct shard *shard, struct partition partition) {
    struct acceptor *acceptor = &shard->acceptors->of[partition.value];
    struct storage *storage = &shard->options.storage;
    struct record_key key;
    set_list(shard, acceptor, &(struct intent_list){0});
    set_state(shard->acceptors, acceptor, ACCEPTOR_UNUSED);
    acceptor->promise = (struct term){0};
    (void)storage->remove(storage->self, STORAGE_HINTS, storage_votes_of(partition), key_of(partition, &key),
                          DURABILITY_INTERVAL, 0);
}

void acceptors_update(struct shard *shard) {
    struct acceptors *acceptors = shard->acceptors;
    const uint32_t count = ring_partition_count(shard->ring);
    if (acceptors->of == NULL && shard->has_leaders) {
        acceptors->of = ARENA_ZEROED(&shard->permanent, struct acceptor, count);
        list_init(&acceptors->with_intents);
    }
    for (uint32_t i = 0; acceptors->of != NULL && i < count; i++) {
        const struct partition partition = {(uint16_t)i};
        const enum replica_role role = replica_role(shard, partition);
        const bool is_needed = role == ROLE_HOLDER || role == ROLE_FORMER;
        if (is_needed && acceptors->of[i].state == ACCEPTOR_UNUSED) {
            set_state(acceptors, &acceptors->of[i], ACCEPTOR_WANTED);
        } else if (!is_needed && acceptors->of[i].state != ACCEPTOR_UNUSED) {
            drop(shard, partition);
        }
    }
}

void acceptors_tick(struct shard *shard, void (*on_lingering)(struct shard *shard, struct partition partition)) {
    struct acceptors *acceptors = shard->acceptors;
    struct list_node *node;
    if (acceptors->of == NULL) {
        return;
    }
    if (ring_phase(shard->ring) == RING_SETTLING) {
        acceptors_update(shard);
    }
    load_some(shard);
    while ((node = list_first(&acceptors->with_intents)) != NULL) {
        struct acceptor *acceptor = CONTAINER_OF(node, struct acceptor, with_intents);
        if (acceptor->lingers_from.ns > shard_now(shard).ns) {
            return;
        }
        acceptor->lingers_from = instant_after_ms(shard_now(shard), LINGER_MS);
        list_remove(node);
        list_push_back(&acceptors->with_intents, node);
        on_lingering(shard, (struct partition){(uint16_t)(acceptor - acceptors->of)});
    }
}

uint64_t acceptors_oldest_epoch(const struct shard *shard) {
    const struct acceptors *acceptors = shard->acceptors;
    const struct list *all = &acceptors->with_intents;
    uint64_t oldest = acceptors->wanted + acceptors->loading > 0 ? 0 : UINT64_MAX;
    if (acceptors->of == NULL) {
        return UINT64_MAX;
    }
    LIST_FOR_EACH (struct acceptor, acceptor, with_intents, all) {
        const uint64_t epoch = acceptor->list.oldest_epoch;
        oldest = epoch < oldest ? epoch : oldest;
    }
    return oldest;
}

/* ---- voting ---- */

struct acceptor *acceptor_of(const struct shard *shard, struct partition partition) {
    struct acceptor *all = shard->acceptors->of;
    const bool exists = all != NULL && partition.value < ring_partition_count(shard->ring);
    return exists && all[partition.value].state == ACCEPTOR_READY ? &all[partition.value] : NULL;
}

bool acceptor_is_in_sync(const struct shard *shard, struct partition partition) {
    return replica_is_informed(shard, NULL, partition);
}

/* A former replica still votes in rounds that began under an earlier ring. */
static bool may_vote(const struct shard *shard, const struct leader_ballot *ballot) {
    const uint64_t mark = ring_placement_mark(shard->ring, ballot->partition);
    if (replica_role(shard, ballot->partition) == ROLE_FORMER) {
        return ballot->placement_mark < mark && !shard->replica->former_is_closed;
    }
    return ballot->placement_mark <= mark;
}

static bool names_term(const struct leader_ballot *ballot) {
    return ballot->kind == BALLOT_ELECT || ballot->kind == BALLOT_ACCEPT || ballot->kind == BALLOT_CONFIRM;
}

/* A ballot that comes twice is stored twice, because its first write may not be durable yet. */
static enum storage_status grant(struct shard *shard, struct acceptor *acceptor, const struct leader_ballot *ballot,
                                 uint64_t token) {
    if (ballot->kind == BALLOT_CONFIRM) {
        acceptor->served_at =
            term_compare(&ballot->list.term, &acceptor->promise) == 0 ? shard_now(shard) : acceptor->served_at;
        return STORAGE_FOUND;
    }
    acceptor->served_at = shard_now(shard);
    acceptor->promise = ballot->list.term;
    if (ballot->kind == BALLOT_ACCEPT && intent_list_is_later(&ballot->list, &acceptor->list)) {
        set_list(shard, acceptor, &ballot->list);
    }
    return acceptor_store(shard, ballot->partition, token);
}

struct vote acceptor_vote(struct shard *shard, const struct leader_ballot *ballot, uint64_t token,
                          enum storage_status *ret_status) {
    struct acceptor *acceptor = acceptor_of(shard, ballot->partition);
    struct vote vote = {
        .kind = VOTE_ABSTAINS, .partition = ballot->partition, .id = ballot->id, .wall = shard_wall(shard)};
    *ret_status = STORAGE_FOUND;
    if (acceptor == NULL || !may_vote(shard, ballot)) {
        return vote;
    }
    const bool is_outdated = names_term(ballot) && term_compare(&ballot->list.term, &acceptor->promise) < 0;
    if (names_term(ballot) && !is_outdated) {
        *ret_status = grant(shard, acceptor, ballot, token);
    }
    if (*ret_status == STORAGE_ERROR) {
        return vote;
    }
    const struct hash_tree *tree = ballot->wants_root ? trees_known(shard, ballot->partition) : NULL;
    vote.kind = is_outdated ? VOTE_OUTDATED : VOTE_GRANTED;
    vote.is_in_sync = acceptor_is_in_sync(shard, ballot->partition);
    vote.has_promise = is_outdated || !names_term(ballot);
    vote.has_list = !is_outdated && (ballot->kind == BALLOT_ELECT || ballot->kind == BALLOT_COPY);
    vote.has_root = tree != NULL;
    vote.promise = acceptor->promise;
    vote.list = acceptor->list;
    vote.root = tree != NULL ? tree->sum : (struct digest){0};
    return vote;
}

bool acceptor_merge(struct shard *shard, const struct vote *vote) {
    struct acceptor *acceptor = acceptor_of(shard, vote->partition);
    ENSURE(acceptor != NULL);
    const bool takes_promise = vote->has_promise && term_compare(&vote->promise, &acceptor->promise) > 0;
    const bool takes_list = vote->has_list && intent_list_is_later(&vote->list, &acceptor->list);
    if (takes_promise) {
        acceptor->promise = vote->promise;
        acceptor->served_at = (struct instant){0};
    }
    if (takes_list) {
        set_list(shard, acceptor, &vote->list);
    }
    return takes_promise || takes_list;
}
