#include "repair/purge/expired_values.h"

#include "base/numbers.h"
#include "consensus/leader.h"
#include "links/clocks.h"
#include "repair/purge/expired_copy.h"
#include "repair/purge/reaper.h"
#include "repair/recovery.h"
#include "replica/due.h"
#include "replica/sync/informed.h"
#include "replica/replica.h"
#include "replica/sync/trees.h"
#include "ring/regional_key.h"
#include "shared/incidents.h"
#include "shared/leader_region.h"
#include "shared/shard_state.h"

enum {
    BATCHES_MAX = 32,
    VOTE_TIMEOUT_MS = 2000,
    LEADER_WAIT_MS = 100, /* for the leader to raise the time of its log */
    START_MS = 10000,     /* a purge is cheaper, so a short obstacle is waited out */
    PROVEN_COPIES = 2,    /* a greater W does not count, because raising W from 2 is no incident */
    RETRY_MS_MAX = 60 * 60 * 1000,
    /* The replica that takes over must scan the partition, which an ordinary restart should not cause. */
    TAKEOVER_MS = DUE_MARGIN_MS,
};

enum batch_state { ASKING_OTHERS, ASKING_REPLICAS };

struct expired_batch {
    struct list_node link;
    struct partition partition;
    bool is_regional; /* only the members of this region take part */
    enum batch_state state;
    uint64_t attempt; /* differs between the states, so that a late vote does not count */
    uint64_t ring_version;
    uint64_t keyspaces_version;
    struct blob keys;
    uint32_t count;
    struct blob votes; /* an enum expired_vote for each member and key */
    struct expired_history histories[CANDIDATES_TOGETHER];
    struct wall_time quiet_since; /* the latest of the voters (shared/incidents.h) */
    uint32_t awaited;             /* votes */
    bool awaits_leader;
    struct instant since;
};

static struct expired_values *state_of(const struct shard *shard) {
    return &shard->reaper->expired_values;
}

void expired_values_init(struct shard *shard) {
    struct expired_values *values = state_of(shard);
    list_init(&values->batches);
    pool_init(&values->pool, sizeof(struct expired_batch), 1);
    values->starts_at = instant_after_ms(shard_now(shard), START_MS);
    values->replaced_at = ARENA_ARRAY(&shard->permanent, struct instant, shard_member_capacity(shard));
    for (size_t i = 0; i < shard_member_capacity(shard); i++) {
        values->replaced_at[i] = values->starts_at;
    }
    /* A store without a record of incidents may have had any. */
    const bool is_new = shard->options.is_refilling && shard->options.refill_cause == REFILL_NEW_STORE;
    if ((!is_new && (shard->options.is_refilling || !shard->incidents->is_stored)) ||
        informed_started_with_damage(shard) || !unsynced_keys_is_empty(&shard->informed->unsynced)) {
        incidents_note(shard);
    }
    values->may_be_first_store = is_new;
}

static void end_batch(struct shard *shard, struct expired_batch *batch) {
    state_of(shard)->batch_count--;
    list_remove(&batch->link);
    blob_give(&shard->blobs, &batch->keys);
    blob_give(&shard->blobs, &batch->votes);
    pool_give(&state_of(shard)->pool, batch);
}

void expired_values_release(struct shard *shard) {
    pool_release(&state_of(shard)->pool);
    buffer_release(&state_of(shard)->found);
}

static void report(struct shard *shard, enum expired_obstacle obstacle) {
    state_of(shard)->reported_until[obstacle] = instant_after_ms(shard_now(shard), 2 * shard->due->free_retry_ms);
}

/* ---- messages ---- */

static void encode(struct buffer *output, enum fence_message_kind kind, const struct message_proof *message) {
    const size_t begun = message_begin_proof(output, kind, message);
    buffer_append_view(output, message->list);
    frame_end(output, begun);
}

static bool send_to(struct shard *shard, struct member_index member, enum fence_message_kind kind,
                    const struct message_proof *message) {
    const bool can_send = !member_index_equal(member, shard->self) && ring_is_awaited(shard->ring, member) &&
                          peer_is_reachable(shard, member, message->partition);
    struct buffer *output = can_send ? lane_output(shard, member, message->partition, message->list.size) : NULL;
    if (output != NULL) {
        encode(output, kind, message);
    }
    return output != NULL;
}

static bool takes_part(const struct shard *shard, const struct expired_batch *batch, struct member_index member) {
    return ring_is_awaited(shard->ring, member) && (!batch->is_regional || ring_is_local(shard->ring, member));
}

static struct expired_key expired_key_of(struct partition partition, const struct proof_key *key) {
    return (struct expired_key){partition, key->key, {key->what.low}, key->what.high};
}

static void on_loaded(struct shard *shard, const struct parked *parked) {
    expired_values_receive(shard, &parked->source, (uint8_t)parked->id, blob_view(&parked->body));
}

/* ---- at each member ---- */

static void take_votes(struct shard *shard, struct member_index member, const struct message_proof *message);

static void on_ask(struct shard *shard, const struct source *source, const struct message_proof *message) {
    struct reader list = reader_of(message->list);
    struct buffer votes = {0};
    for (struct proof_key key; proof_next_key(&list, &key);) {
        const struct expired_key expired = expired_key_of(message->partition, &key);
        struct hybrid_time ttl_stamp = {0};
        enum expired_vote vote = expired_copy_vote(shard, &expired, message->ground, &ttl_stamp);
        vote = vote == EXPIRED_VOUCHES && message->number != ring_version(shard->ring) ? EXPIRED_BY_CLOCK : vote;
        if (vote == EXPIRED_NO_VOTE) {
            candidates_park(shard, source, MESSAGE_EXPIRED_ASK, message, &key, on_loaded);
        } else {
            message_add_proof(&votes, &(struct proof_key){key.key, {.low = vote, .high = ttl_stamp.value}});
        }
    }
    struct message_proof answer = *message;
    answer.ground = incidents_quiet_since(shard).ms;
    answer.list = arena_adopt(&shard->scratch, &votes);
    if (source->lane == NULL) {
        take_votes(shard, shard->self, &answer);
        return;
    }
    struct buffer *output = answer.list.size > 0 ? source_output(shard, source, answer.list.size) : NULL;
    if (output != NULL) {
        encode(output, MESSAGE_EXPIRED_VOTES, &answer);
    }
}

static void on_free(struct shard *shard, const struct source *source, const struct message_proof *message) {
    struct reader list = reader_of(message->list);
    for (struct proof_key key; proof_next_key(&list, &key);) {
        const struct expired_key expired = expired_key_of(message->partition, &key);
        const enum storage_status status = expired_copy_free(shard, &expired, (struct wall_time){message->ground});
        if (status == STORAGE_PENDING) {
            candidates_park(shard, source, MESSAGE_EXPIRED_FREE, message, &key, on_loaded);
        } else if (status == STORAGE_FOUND) {
            state_of(shard)->freed++;
        }
    }
}

/* ---- counting the votes ---- */

static uint8_t *vote_of(const struct expired_batch *batch, struct member_index member, uint32_t index) {
    return &batch->votes.data[(size_t)member.value * batch->count + index];
}

/* Of the members of one region, for one key. */
struct tally {
    uint32_t members;
    uint32_t voted;
    uint32_t vouched;
    bool has_objection;
};

static struct tally tally_of(const struct shard *shard, const struct expired_batch *batch, uint32_t index,
                             struct region region) {
    struct tally tally = {0};
    for (struct member_index member = {0}; member.value < ring_member_count(shard->ring); member.value++) {
        if (takes_part(shard, batch, member) && ring_region_of(shard->ring, member).value == region.value) {
            const uint8_t vote = *vote_of(batch, member, index);
            tally.members++;
            tally.voted += vote != EXPIRED_NO_VOTE ? 1 : 0;
            tally.vouched += vote == EXPIRED_VOUCHES ? 1 : 0;
            tally.has_objection = tally.has_objection || vote == EXPIRED_OBJECTS;
        }
    }
    return tally;
}

static enum expired_obstacle obstacle_to_proof(const struct shard *shard, const struct expired_key *expired,
                                               struct region region, struct tally tally) {
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, expired->key);
    const uint32_t replicas = ring_region_replicas(shard->ring, region, expired->partition).current;
    const uint64_t write_quorum = min_u64(min_u64(keyspace->write_quorum, PROVEN_COPIES), replicas);
    if (ring_phase(shard->ring) != RING_REST && (tally.vouched < tally.members || keyspace_is_linearizable(keyspace))) {
        return OBSTACLE_MEMBERSHIP_CHANGE;
    }
    const bool is_proven =
        keyspace_is_linearizable(keyspace)
            ? region.value != ring_home(shard->ring).value || tally.vouched > ring_replica_count(shard->ring) / 2
            : tally.members == tally.vouched || tally.members - tally.vouched < write_quorum;
    if (is_proven) {
        return OBSTACLE_NONE;
    }
    if (tally.voted == 0) {
        return OBSTACLE_REGION_ABSENT;
    }
    return tally.members - tally.voted < write_quorum ? OBSTACLE_CATCHING_UP : OBSTACLE_WRITE_QUORUM_ABSENT;
}

enum verdict { VERDICT_FREE, VERDICT_FREE_IF_RECENT /* the proof holds only since the last incident */, VERDICT_KEEP };

static enum verdict judge(struct shard *shard, const struct expired_batch *batch, uint32_t index,
                          const struct expired_key *expired) {
    bool is_unanimous = true;
    enum expired_obstacle obstacle = OBSTACLE_NONE;
    struct tally local = {0};
    uint32_t clocks = 0;
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        const struct tally tally = tally_of(shard, batch, index, region);
        if (tally.has_objection) {
            report(shard, OBSTACLE_COPIES_DIFFER);
            return VERDICT_KEEP;
        }
        is_unanimous = is_unanimous && tally.vouched == tally.members;
        clocks += tally.voted;
        local = region.value == ring_home(shard->ring).value ? tally : local;
        if (expired->ttl_hash != 0 && obstacle == OBSTACLE_NONE) {
            obstacle = obstacle_to_proof(shard, expired, region, tally);
        }
    }
    if (clocks < 2 || local.voted <= local.members / 2) {
        obstacle = OBSTACLE_NO_MAJORITY;
    }
    const bool relies_on_quorum = expired->ttl_hash != 0 && !is_unanimous &&
                                  !keyspace_is_linearizable(keyspace_of_key(shard->options.keyspaces, expired->key));
    if (obstacle == OBSTACLE_NONE && relies_on_quorum &&
        batch->histories[index].first_write.ms < batch->quiet_since.ms) {
        obstacle = OBSTACLE_INCIDENT;
    }
    report(shard, obstacle);
    if (obstacle != OBSTACLE_NONE) {
        return VERDICT_KEEP;
    }
    return relies_on_quorum ? VERDICT_FREE_IF_RECENT : VERDICT_FREE;
}

static void free_everywhere(struct shard *shard, const struct expired_batch *batch, struct buffer *keys,
                            struct wall_time quiet_since) {
    const struct message_proof message = {
        .partition = batch->partition, .ground = quiet_since.ms, .list = arena_adopt(&shard->scratch, keys)};
    for (uint16_t i = 0; message.list.size > 0 && i < ring_member_count(shard->ring); i++) {
        if (takes_part(shard, batch, (struct member_index){i})) {
            (void)send_to(shard, (struct member_index){i}, MESSAGE_EXPIRED_FREE, &message);
        }
    }
    on_free(shard, &(struct source){.shard = shard->options.shard_index}, &message);
}

static void decide(struct shard *shard, struct expired_batch *batch) {
    struct reader list = reader_of(blob_view(&batch->keys));
    struct buffer passed[VERDICT_KEEP] = {0};
    struct proof_key key;
    for (uint32_t index = 0; proof_next_key(&list, &key); index++) {
        const struct expired_key expired = expired_key_of(batch->partition, &key);
        const enum verdict verdict = judge(shard, batch, index, &expired);
        if (verdict != VERDICT_KEEP) {
            message_add_proof(&passed[verdict], &key);
        }
    }
    free_everywhere(shard, batch, &passed[VERDICT_FREE], (struct wall_time){0});
    free_everywhere(shard, batch, &passed[VERDICT_FREE_IF_RECENT], batch->quiet_since);
    end_batch(shard, batch);
}

/* ---- the states ---- */

static bool is_replica(const struct shard *shard, struct partition partition, struct member_index member) {
    const struct region_replicas replicas =
        ring_region_replicas(shard->ring, ring_region_of(shard->ring, member), partition);
    uint32_t count = replicas.count;
    while (count > 0 && !member_index_equal(replicas.members[count - 1], member)) {
        count--;
    }
    return count > 0 || member_index_equal(member, shard->self);
}

static void enter(struct shard *shard, struct expired_batch *batch, enum batch_state state) {
    batch->state = state;
    batch->attempt = shard->next_request++;
    batch->since = shard_now(shard);
    batch->awaited = 0;
    const struct message_proof message = {.partition = batch->partition,
                                          .number = batch->ring_version,
                                          .attempt = batch->attempt,
                                          .ground = expired_term_hash(shard, batch->partition),
                                          .list = blob_view(&batch->keys)};
    for (struct member_index member = {0}; member.value < ring_member_count(shard->ring); member.value++) {
        if (takes_part(shard, batch, member) &&
            is_replica(shard, batch->partition, member) == (state == ASKING_REPLICAS) &&
            send_to(shard, member, MESSAGE_EXPIRED_ASK, &message)) {
            batch->awaited += batch->count;
        }
    }
    if (state == ASKING_REPLICAS) {
        batch->awaited += batch->count;
        on_ask(shard, &(struct source){.shard = shard->options.shard_index}, &message);
    }
}

static bool is_current(const struct shard *shard, const struct expired_batch *batch) {
    return batch->ring_version == ring_version(shard->ring) &&
           batch->keyspaces_version == shard->options.keyspaces->version;
}

static bool has_ended_state(const struct shard *shard, const struct expired_batch *batch) {
    const uint64_t least_ms = batch->state == ASKING_OTHERS && batch->awaits_leader ? LEADER_WAIT_MS : 0;
    return shard_now(shard).ns >= instant_after_ms(batch->since, batch->awaited == 0 ? least_ms : VOTE_TIMEOUT_MS).ns;
}

static void advance_batches(struct shard *shard) {
    LIST_FOR_EACH_SAFE (struct expired_batch, batch, link, &state_of(shard)->batches) {
        if (!is_current(shard, batch)) {
            end_batch(shard, batch);
        } else if (has_ended_state(shard, batch) && batch->state == ASKING_OTHERS) {
            enter(shard, batch, ASKING_REPLICAS);
        } else if (has_ended_state(shard, batch)) {
            decide(shard, batch);
        }
    }
}

/* Votes come in the order of the question, without the keys that the member must first read. */
static void take_votes(struct shard *shard, struct member_index member, const struct message_proof *message) {
    LIST_FOR_EACH (struct expired_batch, batch, link, &state_of(shard)->batches) {
        if (batch->attempt != message->attempt || !is_current(shard, batch)) {
            continue;
        }
        batch->quiet_since.ms = max_u64(batch->quiet_since.ms, message->ground);
        struct reader asked = reader_of(blob_view(&batch->keys));
        struct reader votes = reader_of(message->list);
        struct proof_key key;
        struct proof_key vote;
        bool has_vote = member.value < ring_member_count(shard->ring) && proof_next_key(&votes, &vote);
        for (uint32_t index = 0; has_vote && batch->awaited > 0 && proof_next_key(&asked, &key); index++) {
            if (view_equal(key.key, vote.key) && *vote_of(batch, member, index) == EXPIRED_NO_VOTE) {
                const bool agrees = (vote.what.low == EXPIRED_BY_CLOCK || vote.what.low == EXPIRED_VOUCHES) &&
                                    vote.what.high <= batch->histories[index].ttl_stamp.value;
                *vote_of(batch, member, index) = agrees ? (uint8_t)vote.what.low : (uint8_t)EXPIRED_OBJECTS;
                batch->awaited--;
                has_vote = proof_next_key(&votes, &vote);
            }
        }
    }
}

void expired_values_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    struct message_proof message;
    if (!message_decode_proof(body, &message) || message.partition.value >= ring_partition_count(shard->ring) ||
        shard_of_partition(shard, message.partition) != shard->options.shard_index) {
        return;
    }
    if (kind == MESSAGE_EXPIRED_ASK) {
        on_ask(shard, source, &message);
    } else if (kind == MESSAGE_EXPIRED_FREE) {
        on_free(shard, source, &message);
    } else if (source->lane != NULL) {
        take_votes(shard, source->lane->peer->member, &message);
        advance_batches(shard);
    }
}

/* ---- finding the keys ---- */

static void begin_batch(struct shard *shard, struct partition partition) {
    struct expired_values *values = state_of(shard);
    struct expired_batch *batch = pool_take(&values->pool);
    *batch = (struct expired_batch){
        .partition = partition,
        .is_regional = values->found_is_regional,
        .ring_version = ring_version(shard->ring),
        .keyspaces_version = shard->options.keyspaces->version,
        .keys = blob_copy(&shard->blobs, buffer_view(&values->found)),
        .count = values->found_count,
        .votes = blob_take(&shard->blobs, ring_member_count(shard->ring) * values->found_count),
        .awaits_leader = values->awaits_leader,
    };
    memcpy(batch->histories, values->histories, values->found_count * sizeof(*batch->histories));
    memset(batch->votes.data, EXPIRED_NO_VOTE, batch->votes.size);
    list_push_back(&values->batches, &batch->link);
    values->batch_count++;
    values->found_count = 0;
    buffer_clear(&values->found);
    enter(shard, batch, ASKING_OTHERS);
}

void expired_values_ask(struct shard *shard, struct partition partition) {
    struct expired_values *values = state_of(shard);
    if (values->found_count > 0) {
        begin_batch(shard, partition);
    }
    if (values->awaits_leader) {
        values->awaits_leader = false;
        shard->up.pass_expiries(shard, partition);
    }
    advance_batches(shard);
}

void expired_values_offer(struct shard *shard, struct partition partition, struct view key,
                          const struct object *object) {
    struct expired_values *values = state_of(shard);
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, key);
    if (!due_may_free(object)) {
        values->keeps_counters = values->keeps_counters || (object_is_key(object) && due_is_reapable(shard, object));
        return;
    }
    const struct expired_key expired = expired_copy_describe(shard, partition, key, object);
    if (expired.until.ms == 0) {
        if (object->collection != NULL && expiry_is_due(object->collection->field_expiries.first, shard_wall(shard))) {
            report(shard, OBSTACLE_FIELD_TTLS);
        }
        return;
    }
    if (keyspace_is_linearizable(keyspace) && !leader_of_key_is_local(shard, keyspace, key)) {
        return; /* the home region frees it for all regions */
    }
    if (values->found_count == CANDIDATES_TOGETHER || buffer_size(&values->found) >= CANDIDATES_BYTES ||
        (values->found_count > 0 && values->found_is_regional != key_is_regional(key))) {
        begin_batch(shard, partition);
    }
    values->found_is_regional = key_is_regional(key);
    message_add_proof(&values->found, &(struct proof_key){key, {.low = expired.until.ms, .high = expired.ttl_hash}});
    values->histories[values->found_count++] = expired_copy_history(shard, &expired, object);
    values->awaits_leader = values->awaits_leader || expired_copy_awaits_leader(shard, &expired);
}

bool expired_values_is_busy(const struct shard *shard) {
    return state_of(shard)->batch_count >= BATCHES_MAX;
}

/* ---- when and where to free ---- */

static bool should_stand_in(const struct shard *shard, struct partition partition) {
    const struct member_index *replicas = ring_preference(shard->ring, partition);
    for (uint32_t i = 0; i < ring_replica_count(shard->ring); i++) {
        if (member_index_equal(replicas[i], shard->self)) {
            return i > 0;
        }
        if (shard_now(shard).ns < state_of(shard)->replaced_at[replicas[i].value].ns) {
            return false;
        }
    }
    return false;
}

static bool has_ttls(const struct hash_tree *tree) {
    bool has_any = false;
    for (uint32_t database = 0; tree != NULL && database < DATABASE_COUNT; database++) {
        has_any = has_any || tree->counts[database].expiring > 0;
    }
    return has_any;
}

static void choose_partitions(struct shard *shard, bool frees) {
    for (struct partition partition = {0}; partition.value < ring_partition_count(shard->ring); partition.value++) {
        if (shard_of_partition(shard, partition) == shard->options.shard_index) {
            const bool did = shard->due->partitions[partition.value].stands_in;
            due_stand_in(shard, partition,
                         frees && should_stand_in(shard, partition) &&
                             (did || has_ttls(trees_known(shard, partition))));
        }
    }
}

/* An empty store is no incident if the node has never had another one, which takes all members to confirm. */
static void watch_incidents(struct shard *shard) {
    enum { FOUNDING_MS = 60000 };
    struct expired_values *values = state_of(shard);
    if (values->may_be_first_store && shard->recovery->origin != ORIGIN_FIRST) {
        if (shard->recovery->origin == ORIGIN_UNVERIFIED && !shard_has_elapsed(shard, shard->started, FOUNDING_MS)) {
            return;
        }
        values->may_be_first_store = false;
        incidents_note(shard);
    }
    if (!clocks_await_peers(shard)) {
        incidents_close(shard);
    }
}

void expired_values_tick(struct shard *shard, bool is_purging_blocked) {
    struct expired_values *values = state_of(shard);
    const struct instant now = shard_now(shard);
    size_t reachable = 0;
    for (struct member_index member = {0}; member.value < ring_member_count(shard->ring); member.value++) {
        if (!is_purging_blocked || peer_is_alive(shard, member)) {
            values->replaced_at[member.value] = instant_after_ms(now, TAKEOVER_MS);
            reachable++;
        }
    }
    if (!is_purging_blocked) {
        values->starts_at = instant_after_ms(now, START_MS);
        values->keeps_counters = false;
    }
    watch_incidents(shard);
    const bool frees = now.ns >= values->starts_at.ns;
    values->steady_since = frees && reachable == values->reachable ? values->steady_since : now;
    values->reachable = reachable;
    if (frees || shard->due->free_retry_ms != 0) {
        choose_partitions(shard, frees);
    }
    /* The keys that cannot be freed pile up, so they are read less often the longer nothing changes. */
    const uint64_t retry_ms = DUE_EXPIRED_MS + (now.ns - values->steady_since.ns) / NS_PER_MS / 8;
    shard->due->free_retry_ms = frees ? min_u64(retry_ms, RETRY_MS_MAX) : 0;
    advance_batches(shard);
}

void expired_values_figures(const struct shard *shard, const struct figure_list *list) {
    const struct expired_values *values = state_of(shard);
    uint32_t obstacle = shard->due->free_retry_ms != 0 ? EXPIRED_OBSTACLES - 1 : OBSTACLE_NONE;
    while (obstacle != OBSTACLE_NONE && shard_now(shard).ns >= values->reported_until[obstacle].ns) {
        obstacle--;
    }
    obstacle = obstacle == OBSTACLE_NONE && values->keeps_counters ? OBSTACLE_COUNTERS : obstacle;
    figure_count(list, VIEW("gramme_expired_values_freed"), values->freed);
    figure_most(list, VIEW("gramme_expired_kept_reason"), obstacle);
}
