#include "repair/reaper.h"

#include "base/mutant.h"
#include "consensus/acceptor.h"
#include "consensus/expiry_time.h"
#include "consensus/leader.h"
#include "links/lane.h"
#include "links/member_space.h"
#include "members/advance.h"
#include "regions/shipping.h"
#include "repair/equalizing.h"
#include "repair/fence.h"
#include "replica/collections/staging.h"
#include "replica/collections/collection_work.h"
#include "replica/hints/deferred_hints.h"
#include "replica/due.h"
#include "replica/sync/informed.h"
#include "replica/collections/partial_expiry.h"
#include "replica/label.h"
#include "replica/replica.h"
#include "replica/replica_answers.h"
#include "repair/stable_point.h"
#include "replica/sync/trees.h"
#include "ring/regional_key.h"
#include "shared/leader_region.h"
#include "shared/shard_state.h"
#include "wire/repair/fence_message.h"

enum {
    ENTRIES_AT_ONCE = 64, /* of one vector, to be pruned: the next pass takes the rest */
    /* When an expired field is reclaimed, a renewal of its TTL is older than this, whichever clock made it. */
    SHIPPING_LAG_MS_MAX = (DUE_MARGIN_MS - CLOCK_SKEW_LIMIT_MS) / 4,
    QUEUED_WORK_MAX = 8192, /* a pass waits while this many collections do; the scrub pauses sooner */
    STALLED_MS = 30000,     /* an epoch that takes this long counts as blocked, although all members are reachable */
};

static alarm_handler on_rested;
static parked_handler on_loaded;
static parked_handler on_listed_key_loaded;
static scan_handler on_scanned;

/* Every member can be asked, and nobody holds what he is not to hold: what he has might come back. */
static bool may_reap(const struct shard *shard) {
    return lanes_reach_all(shard) && advance_is_over(shard);
}

void reaper_init(struct shard *shard) {
    struct reaper *reaper = shard->reaper;
    uint32_t partitions = ring_partition_count(shard->ring);
    map_init(&reaper->by_attempt, 64);
    list_init(&reaper->waiting);
    list_init(&reaper->passed);
    pool_init(&reaper->pool, sizeof(struct candidates), 64);
    reaper->under_way = ARENA_ZEROED(&shard->permanent, uint32_t, partitions);
    reaper->rest.ring = on_rested;
    expired_values_init(shard);
}

void reaper_release(struct shard *shard) {
    expired_values_release(shard);
    map_release(&shard->reaper->by_attempt);
    pool_release(&shard->reaper->pool);
    for (uint32_t aim = 0; aim < PROOF_AIMS; aim++) {
        buffer_release(&shard->reaper->found[aim].keys);
        buffer_release(&shard->reaper->found_regional[aim].keys);
    }
}

/* ---- candidates ---- */

static void end(struct shard *shard, struct candidates *candidates) {
    struct reaper *reaper = shard->reaper;
    reaper->keys -= candidates->count;
    reaper->under_way[candidates->partition.value]--;
    map_remove(&reaper->by_attempt, &candidates->node);
    list_remove(&candidates->waiting);
    candidates_empty(candidates, &shard->blobs);
    pool_give(&reaper->pool, candidates);
}

/* NULL: an answer to what has ended, or has gone on. */
static struct candidates *meant_by(const struct shard *shard, const struct message_proof *answer,
                                   enum candidates_state state) {
    struct map_node *node = map_first(&shard->reaper->by_attempt, answer->attempt);
    struct candidates *candidates = node == NULL ? NULL : CONTAINER_OF(node, struct candidates, node);
    bool is_meant = candidates != NULL && candidates->state == state && candidates->aim == answer->aim &&
                    candidates->partition.value == answer->partition.value;
    return is_meant ? candidates : NULL;
}

/* What this owner's knowledge of the partition stands on. */
static uint64_t ground_of(const struct shard *shard, struct partition partition) {
    uint64_t ground[3] = {shard->options.run, shard->replica->losses[partition.value], ring_version(shard->ring)};
    return hash64(view_of(ground, sizeof(ground)), 0);
}

/* A replica catches up before it takes part in purges, unless it needs their space to catch up. A proof concerns only
 * the copy that the replica has, so the keys that it lacks do not matter. */
static bool may_prove(const struct shard *shard, const struct keyspace *keyspace, struct partition partition) {
    return replica_is_informed(shard, keyspace, partition) ||
           (load_disk_is_full(&shard->load) && !shard->is_rolled_back && !informed_is_withheld(shard, partition));
}

/* The replicas that take part in a purge. The first one drives it. */
static uint32_t find_replicas(const struct shard *shard, struct partition partition, bool is_regional,
                              struct member_index ret_members[ALL_REPLICAS_MAX]) {
    if (!is_regional) {
        return ring_all_replicas(shard->ring, partition, ret_members);
    }
    if (ring_region_state(shard->ring, ring_home(shard->ring)) != REGION_SERVING) {
        return 0; /* the region is being removed, and its ring names the replicas of another one */
    }
    memcpy(ret_members, ring_preference(shard->ring, partition),
           ring_replica_count(shard->ring) * sizeof(*ret_members));
    return ring_replica_count(shard->ring);
}

static bool drives_purge(const struct shard *shard, struct partition partition, struct view key) {
    return key_is_regional(key) ? member_index_equal(ring_preference(shard->ring, partition)[0], shard->self)
                                : ring_is_first_of_all(shard->ring, partition, shard->self);
}

static bool is_complete(const struct shard *shard, const struct candidates *candidates, uint64_t mark) {
    struct member_index list[ALL_REPLICAS_MAX];
    uint32_t count = find_replicas(shard, candidates->partition, candidates->is_regional, list);
    uint64_t all = 0;
    for (uint32_t place = 0; place < count; place++) {
        all |= ring_is_awaited(shard->ring, list[place]) ? UINT64_C(1) << place : 0;
    }
    return (mark & all) == all;
}

/* False when it stands on another ground than it proved on: it has lost something since. */
static bool is_on_its_ground(struct candidates *candidates, uint32_t place, uint64_t ground) {
    bool has_proved = (candidates->proved >> place & 1) != 0;
    if (candidates->state == CANDIDATES_PROVING && !has_proved) {
        candidates->proved |= UINT64_C(1) << place;
        candidates->grounds[place] = ground;
        return true;
    }
    return has_proved && candidates->grounds[place] == ground;
}

/* An owner says yes to the keys of that list; those of which it was the last go to `done`, if that is not NULL. False:
 * what it said before counts no more. */
static bool add_owner(const struct shard *shard, struct candidates *candidates, struct member_index owner,
                      const struct message_proof *answer, struct buffer *done) {
    struct member_index list[ALL_REPLICAS_MAX];
    uint32_t count = find_replicas(shard, candidates->partition, candidates->is_regional, list);
    struct candidates_cursor cursor = candidates_first(candidates);
    struct reader keys = reader_of(answer->list);
    struct proof_key key;
    uint32_t place = 0;
    while (place < count && !member_index_equal(list[place], owner)) {
        place++;
    }
    if (place == count) {
        return true; /* it owns nothing of it any more */
    }
    if (!is_on_its_ground(candidates, place, answer->ground)) {
        return false;
    }
    candidates->heard = shard_now(shard);
    while (proof_next_key(&keys, &key)) {
        uint64_t *mark = candidates_find(candidates, &cursor, &key);
        if (mark == NULL || (*mark & CANDIDATE_DONE) != 0) {
            continue;
        }
        *mark |= UINT64_C(1) << place;
        if (is_complete(shard, candidates, *mark)) {
            *mark |= CANDIDATE_DONE;
            candidates->done++;
            if (done != NULL) {
                message_add_proof(done, &key);
            }
        }
    }
    return true;
}

/* All owners have proved those that are done; whoever has said nothing of the others by now is not waited for. */
static void end_proof(struct shard *shard, struct candidates *candidates) {
    uint64_t heard = shard->label->heard;
    shard->reaper->keys -= candidates->count - candidates->done;
    candidates_keep_done(candidates, &shard->blobs);
    candidates->state = CANDIDATES_PROVEN;
    candidates->since = shard_now(shard);
    candidates->number = (candidates->number > heard ? candidates->number : heard) + FENCE_MARGIN;
    shard->reaper->proofs += candidates->count;
    /* Reclaiming is an ordinary write, so it need not wait for an epoch, during which a busy hash would change. */
    struct reader proven = reader_of(blob_view(&candidates->keys));
    for (struct proof_key key;
         candidates->aim == PROOF_SHIPPED && candidates->count > 0 && proof_next_key(&proven, &key);) {
        collection_work_add(shard, candidates->partition, key.key, WORK_RECLAIM);
    }
}

/* ---- words ---- */

static struct message_proof head_of(const struct candidates *candidates) {
    return (struct message_proof){.partition = candidates->partition,
                                  .aim = candidates->aim,
                                  .number = candidates->number,
                                  .attempt = candidates->attempt};
}

/* A message to each other owner of the partition about those keys. */
static void tell_owners(struct shard *shard, enum fence_message_kind kind, const struct message_proof *message,
                        bool is_regional) {
    struct member_index list[ALL_REPLICAS_MAX];
    uint32_t count = find_replicas(shard, message->partition, is_regional, list);
    for (uint32_t place = 0; place < count; place++) {
        struct buffer *output = member_index_equal(list[place], shard->self)
                                    ? NULL
                                    : lane_output(shard, list[place], message->partition, message->list.size);
        if (output != NULL) {
            size_t begun = message_begin_proof(output, kind, message);
            buffer_append_view(output, message->list);
            frame_end(output, begun);
        }
    }
}

static bool is_as_meant(struct shard *shard, enum proof_aim aim, const struct proof_key *key, const struct copy *copy) {
    if (aim == PROOF_STABLE) {
        return digest_equal(stable_point_claim(shard, key->key, copy), key->what);
    }
    if (aim == PROOF_EXPIRED) {
        return key->what.low != 0 && stable_point_ended_ttl(shard, &copy->object).cutoff.ms >= key->what.low;
    }
    if (aim == PROOF_FOLDS) {
        const struct fold fold = due_fold(shard, &copy->object);
        return fold.latest != NULL && digest_equal(fold.name, key->what);
    }
    if (aim == PROOF_PRUNES) {
        struct dot entry = proof_entry(key->what);
        const struct local_actor *local = &copy->record.local;
        bool is_own = local->run == shard->options.run && local->actor == entry.actor;
        return !is_own && object_may_prune(&copy->object, entry);
    }
    bool is_same = digest_equal(trees_entry(shard, key->key, copy->record.object_bytes), key->what);
    if (aim == PROOF_SHIPPED) {
        return is_same || shipping_lags_less(shard, SHIPPING_LAG_MS_MAX);
    }
    due_pass_timestamp(shard, &copy->object);
    return (is_same && due_is_reapable(shard, &copy->object)) || MUTANT(REAP_CHANGED);
}

/* The copy is there and is what is meant; PENDING when storage has to look first. */
static enum storage_status load_same(struct shard *shard, const struct message_proof *message,
                                     const struct proof_key *key, struct copy *ret_copy) {
    enum storage_status status = replica_load(shard, message->partition, key->key, ret_copy);
    if (status != STORAGE_FOUND) {
        return status;
    }
    return is_as_meant(shard, message->aim, key, ret_copy) ? STORAGE_FOUND : STORAGE_ABSENT;
}

/* The expiry that a purge, or the freeing of hidden elements, would make final. */
static struct ttl expiry_to_prove(struct shard *shard, enum proof_aim aim, const struct object *object) {
    return aim == PROOF_EXPIRED ? stable_point_ended_ttl(shard, object)
                                : (struct ttl){.stamp = object_greatest_time(object), .at = due_last_expiry(object)};
}

/* A leader with a slow clock could still serve or renew a linearizable key whose expiry the log has not passed. */
static bool awaits_leaders_time(struct shard *shard, const struct message_proof *message, const struct proof_key *key,
                                const struct object *object) {
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, key->key);
    if (!keyspace_is_linearizable(keyspace) || !leader_of_key_is_local(shard, keyspace, key->key) ||
        (message->aim != PROOF_REAPS && message->aim != PROOF_EXPIRED)) {
        return false;
    }
    const struct acceptor *acceptor = acceptor_of(shard, message->partition);
    const struct ttl expiry = expiry_to_prove(shard, message->aim, object);
    return acceptor == NULL || !expiry_time_has_passed(&acceptor->log.head, expiry.at, expiry.stamp);
}

static void on_prove(struct shard *shard, const struct source *source, const struct message_proof *message) {
    struct reader list = reader_of(message->list);
    struct proof_key key;
    struct buffer proven = {0};
    uint32_t count = 0;
    bool needs_leader = false;
    label_hear(shard, message->number);
    struct message_proof head = {
        .partition = message->partition,
        .aim = message->aim,
        .number = shard->label->heard,
        .attempt = message->attempt,
        .ground = ground_of(shard, message->partition),
    };
    size_t begun = message_begin_proof(&proven, MESSAGE_PROVEN, &head);
    while (proof_next_key(&list, &key)) {
        struct copy copy;
        const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, key.key);
        if (!may_prove(shard, keyspace, message->partition)) {
            continue; /* not worth a read */
        }
        enum storage_status status = load_same(shard, message, &key, &copy);
        bool is_allowed = may_prove(shard, keyspace, message->partition); /* reading may find damage */
        if (status == STORAGE_PENDING) {
            candidates_park(shard, source, MESSAGE_PROVE, message, &key, on_loaded);
        } else if (status == STORAGE_FOUND && awaits_leaders_time(shard, message, &key, &copy.object)) {
            /* The leader passes only the expiries that are older than the margin. */
            const struct wall_time expiry = expiry_to_prove(shard, message->aim, &copy.object).at;
            needs_leader = needs_leader || expiry.ms + DUE_MARGIN_MS <= shard_wall(shard).ms;
        } else if (status == STORAGE_FOUND && is_allowed) {
            message_add_proof(&proven, &key);
            count++;
        }
    }
    frame_end(&proven, begun);
    bool has_lost = head.ground != ground_of(shard, message->partition); /* a record of another key of the list */
    if (count > 0 && !has_lost) {
        replica_answer_durably(shard, source, buffer_view(&proven));
    }
    buffer_release(&proven);
    if (needs_leader) {
        shard->up.pass_expiries(shard, message->partition);
    }
}

static void on_proven(struct shard *shard, struct member_index from, const struct message_proof *message) {
    struct candidates *candidates = meant_by(shard, message, CANDIDATES_PROVING);
    label_hear(shard, message->number);
    if (candidates == NULL) {
        return;
    }
    candidates->number = message->number > candidates->number ? message->number : candidates->number;
    if (!add_owner(shard, candidates, from, message, NULL)) {
        end(shard, candidates); /* the next pass proves it anew */
    } else if (candidates->done == candidates->count) {
        end_proof(shard, candidates);
    }
}

/* The part's writer numbers its dots by the part's context, so it must not outlive the part. */
static bool forget_in_part(struct shard *shard, struct partition partition, struct view key, const struct copy *copy) {
    struct copy rewritten = *copy;
    struct object object;
    if (!stable_point_forget(shard, partition, key, copy, &object)) {
        return false;
    }
    if (object.collection == NULL) {
        rewritten.record.local = (struct local_actor){0};
        collections_note_dropped(shard, partition, &copy->object);
        replica_forget_parsed(shard, key);
    }
    if (shard_traces_keys(shard)) {
        shard_trace(shard, &(struct trace_record){.kind = TRACE_FORGOTTEN, .key = key, .object = &copy->object});
    }
    return replica_write(shard, partition, key, &rewritten, &object, 0) != STORAGE_ERROR;
}

static void let_go(struct shard *shard, const struct message_proof *message, const struct proof_key *key,
                   const struct copy *copy) {
    struct reaper *reaper = shard->reaper;
    if (message->aim == PROOF_STABLE) {
        reaper->pruned += forget_in_part(shard, message->partition, key->key, copy) ? 1 : 0;
    } else if (message->aim == PROOF_EXPIRED) {
        const struct wall_time cutoff = {key->what.low};
        reaper->pruned += stable_point_drop_expired(shard, message->partition, key->key, copy, cutoff) ? 1 : 0;
    } else if (message->aim == PROOF_FOLDS) {
        const struct fold fold = due_fold(shard, &copy->object);
        (void)replica_fold(shard, message->partition, key->key, copy, &fold);
    } else if (message->aim == PROOF_PRUNES) {
        bool is_done = replica_prune(shard, message->partition, key->key, copy, proof_entry(key->what));
        reaper->pruned += is_done ? 1 : 0;
    } else if (message->aim == PROOF_REAPS && !shard->up.log_writes_key(shard, key->key) &&
               replica_reap(shard, message->partition, key->key, copy)) {
        reaper->reaped++;
        due_purged(shard, message->partition, trees_place(shard, key->key), key->key, copy->was.is_key);
    }
}

static void on_reap(struct shard *shard, const struct source *source, const struct message_proof *message) {
    struct reader list = reader_of(message->list);
    struct proof_key key;
    while (proof_next_key(&list, &key)) {
        struct copy copy;
        enum storage_status status = load_same(shard, message, &key, &copy);
        if (status == STORAGE_PENDING) {
            candidates_park(shard, source, MESSAGE_REAP, message, &key, on_loaded);
        } else if (status == STORAGE_FOUND) {
            let_go(shard, message, &key, &copy);
        } else {
            shard->reaper->changed++;
        }
    }
}

/* What all owners have confirmed they let go, and this one too. */
static void on_confirmed(struct shard *shard, struct member_index from, const struct message_proof *message) {
    struct candidates *candidates = meant_by(shard, message, CANDIDATES_CONFIRMING);
    struct source self = {.shard = shard->options.shard_index};
    struct buffer done = {0};
    if (candidates == NULL) {
        return;
    }
    if (!add_owner(shard, candidates, from, message, &done)) {
        shard->reaper->changed += candidates->count - candidates->done;
        end(shard, candidates); /* the next pass proves it anew */
    } else if (buffer_size(&done) > 0) {
        struct message_proof reap = head_of(candidates);
        const bool is_regional = candidates->is_regional;
        reap.list = buffer_view(&done);
        if (candidates->done == candidates->count) {
            end(shard, candidates);
        }
        tell_owners(shard, MESSAGE_REAP, &reap, is_regional);
        on_reap(shard, &self, &reap);
    }
    buffer_release(&done);
}

/* An owner that has lost its copy since it proved it may have taken something older in its place, while the fence had
 * not passed; or may hold nothing, and takes nothing older from now on. */
static void on_confirm(struct shard *shard, const struct source *source, const struct message_proof *message) {
    struct reader list = reader_of(message->list);
    struct proof_key key;
    struct buffer confirmed = {0};
    label_hear_passed(shard, message->number);
    while (proof_next_key(&list, &key)) {
        struct copy copy;
        enum storage_status status = load_same(shard, message, &key, &copy);
        bool is_nothing = status == STORAGE_ABSENT && object_is_absent(&copy.object);
        if (status == STORAGE_PENDING) {
            candidates_park(shard, source, MESSAGE_CONFIRM, message, &key, on_loaded);
        } else if ((status == STORAGE_FOUND || is_nothing) && !deferred_hints_have(shard, key.key, message->number)) {
            message_add_proof(&confirmed, &key);
        } else {
            shard->reaper->changed++;
        }
    }
    struct message_proof answer = *message;
    answer.ground = ground_of(shard, message->partition);
    answer.list = buffer_view(&confirmed);
    struct buffer *output = source->lane == NULL ? NULL : source_output(shard, source, answer.list.size);
    if (source->lane == NULL) {
        on_confirmed(shard, shard->self, &answer);
    } else if (output != NULL && answer.list.size > 0) {
        size_t begun = message_begin_proof(output, MESSAGE_CONFIRMED, &answer);
        buffer_append_view(output, answer.list);
        frame_end(output, begun);
    }
    buffer_release(&confirmed);
}

void reaper_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    struct message_proof message;
    if (!message_decode_proof(body, &message) || message.partition.value >= ring_partition_count(shard->ring) ||
        shard_of_partition(shard, message.partition) != shard->options.shard_index ||
        !ring_is_owner(shard->ring, message.partition, shard->self) || !advance_is_over(shard)) {
        return;
    }
    if (kind == MESSAGE_PROVE && source->lane != NULL) {
        on_prove(shard, source, &message);
    } else if (kind == MESSAGE_PROVEN && source->lane != NULL) {
        on_proven(shard, source->lane->peer->member, &message);
    } else if (kind == MESSAGE_CONFIRM) {
        on_confirm(shard, source, &message);
    } else if (kind == MESSAGE_CONFIRMED && source->lane != NULL) {
        on_confirmed(shard, source->lane->peer->member, &message);
    } else if (kind == MESSAGE_REAP) {
        on_reap(shard, source, &message);
    }
}

/* ---- the sweep ---- */

/* While a member is unreachable, or an earlier purge of the partition is in progress, a pass only updates the due times
 * and counts expired keys. */
static bool choose_partition(struct shard *shard) {
    struct reaper *reaper = shard->reaper;
    uint32_t partitions = ring_partition_count(shard->ring);
    bool may_purge = may_reap(shard) && reaper->keys < REAPER_KEYS_MOST;
    for (uint32_t step = 1; step <= partitions; step++) {
        struct partition partition = {(uint16_t)((shard->due->passes[DUE_REAPER].partition.value + step) % partitions)};
        bool purges = may_purge && reaper->under_way[partition.value] == 0;
        if (trees_known(shard, partition) != NULL && due_is_due(shard, partition, purges)) {
            reaper->pace.overdue_ms = purges ? due_overdue_ms(shard, partition) : reaper->pace.overdue_ms;
            due_begin_pass(shard, DUE_REAPER, partition);
            due_narrow_pass(shard, purges, trees_segments_per_scan(shard, partition));
            reaper->has_range = due_next_range(shard, 0, &reaper->next_hash, &reaper->last_hash);
            reaper->is_midway = true;
            return true;
        }
    }
    reaper->pace.overdue_ms = 0;
    return false;
}

/* The owners are asked about all that was found for one aim. */
static void begin_proof(struct shard *shard, struct partition partition, enum proof_aim aim, bool is_regional) {
    struct reaper *reaper = shard->reaper;
    struct found *found = is_regional ? &reaper->found_regional[aim] : &reaper->found[aim];
    if (found->count == 0) {
        return;
    }
    struct candidates *candidates = pool_take(&reaper->pool);
    *candidates = (struct candidates){
        .partition = partition,
        .aim = aim,
        .is_regional = is_regional,
        .number = shard->label->heard,
        .attempt = shard->next_request++,
        .time = found->time,
        .since = shard_now(shard),
        .heard = shard_now(shard),
    };
    candidates_fill(candidates, &shard->blobs, buffer_view(&found->keys), found->count);
    map_insert(&reaper->by_attempt, &candidates->node, candidates->attempt);
    list_push_back(&reaper->waiting, &candidates->waiting);
    reaper->keys += found->count;
    reaper->under_way[partition.value]++;
    found->count = 0;
    found->time = (struct hybrid_time){0};
    buffer_clear(&found->keys);
    struct message_proof message = head_of(candidates);
    message.ground = reaper->ground;
    message.list = blob_view(&candidates->keys);
    tell_owners(shard, MESSAGE_PROVE, &message, is_regional);
    add_owner(shard, candidates, shard->self, &message, NULL);
    if (candidates->done == candidates->count) {
        end_proof(shard, candidates); /* an only owner has nobody to ask */
    }
}

static void propose(struct shard *shard, struct partition partition, struct view key, enum proof_aim aim,
                    struct digest what, struct hybrid_time time) {
    const bool is_regional = key_is_regional(key);
    struct found *found = is_regional ? &shard->reaper->found_regional[aim] : &shard->reaper->found[aim];
    if (found->count == CANDIDATES_TOGETHER || buffer_size(&found->keys) + key.size > CANDIDATES_BYTES) {
        begin_proof(shard, partition, aim, is_regional);
    }
    message_add_proof(&found->keys, &(struct proof_key){key, what});
    found->count++;
    found->time = time.value > found->time.value ? time : found->time;
}

/* The coordinator reads only its own region, and another region may have extended a TTL. */
static void reclaim_fields(struct shard *shard, struct partition partition, struct view key, struct view object_bytes) {
    struct member_index replicas[ALL_REPLICAS_MAX];
    if (ring_key_replicas(shard->ring, key, replicas) > ring_replica_count(shard->ring)) {
        propose(shard, partition, key, PROOF_SHIPPED, trees_entry(shard, key, object_bytes), (struct hybrid_time){0});
    } else {
        collection_work_add(shard, partition, key, WORK_RECLAIM);
    }
}

/* A reachable replica proves nothing while it catches up, which can take hours. Only the failed purges show that. */
static void watch_for_failing_purges(struct shard *shard, struct partition partition, const struct object *object) {
    enum { FAILED_PURGES_MIN = 2 };
    if (shard->due->partitions[partition.value].failed_purges >= FAILED_PURGES_MIN && object_is_key(object) &&
        due_is_reapable(shard, object)) {
        shard->reaper->failing_until = instant_after_ms(shard_now(shard), DUE_EXPIRED_MS);
    }
}

static void take_copy(struct shard *shard, struct partition partition, uint64_t hash, struct view key,
                      const struct copy *copy) {
    const struct object *object = &copy->object;
    struct object forgetful;
    bool forgets = due_part_may_forget(object) && stable_point_forget(shard, partition, key, copy, &forgetful);
    if (forgets) {
        due_found_part(shard, hash, key, object);
    }
    watch_for_failing_purges(shard, partition, object);
    if (shard->due->passes[DUE_REAPER].frees) {
        expired_values_offer(shard, partition, key, object);
    }
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, key);
    if (!shard->due->passes[DUE_REAPER].purges || !may_reap(shard) || !drives_purge(shard, partition, key) ||
        !may_prove(shard, keyspace, partition)) {
        return;
    }
    if (due_is_reapable(shard, object)) {
        propose(shard, partition, key, PROOF_REAPS, trees_entry(shard, key, copy->record.object_bytes),
                object_greatest_time(object));
        return;
    }
    if (expiry_is_due(partial_expiry_of(object), shard_wall(shard))) {
        collection_work_add(shard, partition, key, WORK_TIDY);
    }
    if (due_part_has_expired(object)) {
        const struct digest cutoff = {.low = stable_point_ended_ttl(shard, object).cutoff.ms};
        propose(shard, partition, key, PROOF_EXPIRED, cutoff, (struct hybrid_time){0});
    }
    if (due_has_fields_to_reclaim(shard, object)) {
        reclaim_fields(shard, partition, key, copy->record.object_bytes);
        return;
    }
    const struct fold fold = due_fold(shard, object);
    if (fold.latest != NULL) {
        propose(shard, partition, key, PROOF_FOLDS, fold.name, (struct hybrid_time){0});
    }
    if (!forgets && !due_should_prune(shard, hash, key, object)) {
        return;
    }
    const struct context *context = &object->context;
    uint32_t place = due_next_prunable(shard, object, 0);
    if (forgets && place >= context->vector_count) { /* pruning would change the object, and fail this proof */
        propose(shard, partition, key, PROOF_STABLE, stable_point_claim(shard, key, copy),
                object_greatest_time(object));
    }
    for (uint32_t count = 0; place < context->vector_count && count < ENTRIES_AT_ONCE; count++) {
        propose(shard, partition, key, PROOF_PRUNES, proof_of_entry(context->vector[place]), (struct hybrid_time){0});
        place = due_next_prunable(shard, object, place + 1);
    }
}

static void take_record(struct shard *shard, struct partition partition, const struct storage_scanned *scanned) {
    struct copy copy = {0};
    if (scanned->status != STORAGE_FOUND || !record_decode(scanned->record, &copy.record) ||
        !object_decode(copy.record.object_bytes, &shard->scratch, &copy.object)) {
        return;
    }
    due_pass_timestamp(shard, &copy.object);
    due_found(shard, DUE_REAPER, scanned->hash, scanned->key, &copy.object);
    if (floor_leaves_bytes(shard, scanned->key, copy.record.object_bytes)) {
        take_copy(shard, partition, scanned->hash, scanned->key, &copy);
    }
}

/* Longer the less of the time there is for what no client waits for. */
static void rest(struct shard *shard, uint32_t ms) {
    uint64_t rest_ms = purge_pause_ms(shard->reaper->pace, ms * LOAD_SHARE_WHOLE / load_share(shard, LOAD_SHARE_WHOLE));
    timers_schedule(&shard->timers, &shard->reaper->rest.timer, instant_after_ms(shard_now(shard), rest_ms));
}

static void ask_about_found(struct shard *shard, struct partition partition) {
    for (uint32_t aim = 0; aim < PROOF_AIMS; aim++) {
        begin_proof(shard, partition, (enum proof_aim)aim, false);
        begin_proof(shard, partition, (enum proof_aim)aim, true);
    }
    expired_values_ask(shard, partition);
}

static void read_listed_key(struct shard *shard, struct view key) {
    const struct partition partition = shard->due->passes[DUE_REAPER].partition;
    struct copy copy;
    const enum storage_status status = replica_role(shard, partition) == ROLE_HOLDER
                                           ? replica_load_to_read(shard, partition, key, &copy)
                                           : STORAGE_ERROR;
    if (status == STORAGE_PENDING) {
        shard->reaper->reads++;
        replica_park(shard, key, on_listed_key_loaded, 0);
    } else if (status != STORAGE_ERROR) {
        due_pass_timestamp(shard, &copy.object);
        due_found_key(shard, trees_place(shard, key), key, &copy.object);
    }
    if (status == STORAGE_FOUND) {
        take_copy(shard, partition, trees_place(shard, key), key, &copy);
    }
}

static void end_reads(struct shard *shard) {
    ask_about_found(shard, shard->due->passes[DUE_REAPER].partition);
    if (!shard->reaper->is_midway) {
        due_end_pass(shard, DUE_REAPER);
    }
    rest(shard, REAPER_REST_MS);
}

static void on_listed_key_loaded(struct shard *shard, const struct parked *parked) {
    read_listed_key(shard, blob_view(&parked->key));
    if (--shard->reaper->reads == 0) {
        end_reads(shard);
    }
}

/* The pass ends with the last of its listed keys. */
static void read_listed_keys(struct shard *shard) {
    struct reaper *reaper = shard->reaper;
    size_t bytes = 0;
    reaper->ground = ground_of(shard, shard->due->passes[DUE_REAPER].partition);
    for (uint32_t count = 0; reaper->is_midway && count < CANDIDATES_TOGETHER && bytes < REAPER_SCAN_BYTES; count++) {
        const struct due_key *listed = due_next_key(shard);
        reaper->is_midway = listed != NULL;
        if (listed != NULL) {
            bytes += listed->value_bytes;
            read_listed_key(shard, arena_copy(&shard->scratch, due_key_name(listed)));
        }
    }
    if (reaper->reads == 0) {
        end_reads(shard);
    }
}

/* Purges that wait for an absent member must not keep a pass from freeing values. */
static void continue_pass(struct shard *shard) {
    struct reaper *reaper = shard->reaper;
    struct due_pass *pass = &shard->due->passes[DUE_REAPER];
    const bool is_full = reaper->keys >= REAPER_KEYS_MOST;
    if ((is_full && shard->due->free_retry_ms == 0) || shard->collection_work->items.size >= QUEUED_WORK_MAX ||
        expired_values_is_busy(shard) || (!reaper->is_midway && !choose_partition(shard))) {
        return;
    }
    pass->purges = pass->purges && !is_full;
    if (!reaper->has_range) {
        read_listed_keys(shard);
        return;
    }
    const struct scan_range range = {STORAGE_OBJECTS,   pass->partition,          reaper->next_hash,
                                     reaper->last_hash, load_scan_records(shard), REAPER_SCAN_BYTES};
    reaper->is_scanning = scan_begin(shard, &range, on_scanned, 0);
}

static void on_scanned(struct shard *shard, const struct scan_page *page) {
    struct reaper *reaper = shard->reaper;
    struct partition partition = shard->due->passes[DUE_REAPER].partition;
    uint32_t keys = reaper->keys;
    size_t bytes = 0;
    reaper->is_scanning = false;
    if (page->status == STORAGE_ERROR) {
        reaper->is_midway = false;
        due_look_again(shard, partition);
        return;
    }
    reaper->ground = ground_of(shard, partition);
    for (uint32_t index = 0; index < page->count; index++) {
        bytes += page->records[index].key.size + page->records[index].record.size;
        take_record(shard, partition, &page->records[index]);
    }
    reaper->next_hash = page->next_hash;
    reaper->has_range = !page->is_end || due_next_range(shard, hash_tree_segment(reaper->last_hash) + 1,
                                                        &reaper->next_hash, &reaper->last_hash);
    due_advance_pass(shard, reaper->has_range ? reaper->next_hash : UINT64_MAX, bytes);
    ask_about_found(shard, partition);
    if (!reaper->has_range) {
        read_listed_keys(shard);
        return;
    }
    rest(shard, reaper->keys > keys ? REAPER_REST_MS : REAPER_IDLE_REST_MS);
}

/* The fence has passed: every owner, this one too, says whether it still is as it was proved. */
static void confirm(struct shard *shard, struct candidates *candidates) {
    struct source source = {.shard = shard->options.shard_index};
    struct message_proof message = head_of(candidates);
    message.list = arena_copy(&shard->scratch, blob_view(&candidates->keys)); /* they may end before this does */
    candidates->state = CANDIDATES_CONFIRMING;
    candidates->since = shard_now(shard);
    list_remove(&candidates->waiting);
    list_push_back(&shard->reaper->waiting, &candidates->waiting);
    tell_owners(shard, MESSAGE_CONFIRM, &message, candidates->is_regional);
    on_confirm(shard, &source, &message);
}

/* One at a time, so that no client waits for many: what may go is confirmed, then more is looked for. */
static void step(struct shard *shard) {
    struct list_node *passed = list_first(&shard->reaper->passed);
    if (passed != NULL) {
        confirm(shard, CONTAINER_OF(passed, struct candidates, waiting));
        rest(shard, REAPER_REST_MS);
    } else {
        continue_pass(shard);
    }
}

static void on_rested(struct shard *shard, struct alarm *alarm) {
    (void)alarm;
    step(shard);
}

/* What came to nothing begins anew with the next pass. */
static void settle(struct shard *shard, struct candidates *candidates) {
    uint64_t now = shard_now(shard).ns;
    bool has_passed = shard->label->passed >= candidates->number;
    bool is_late = now >= candidates->since.ns + REAPER_PROOF_MS * NS_PER_MS;
    bool is_silent = now >= candidates->heard.ns + REAPER_SILENCE_MS * NS_PER_MS;
    if (candidates->state == CANDIDATES_PROVEN) {
        if (has_passed) {
            list_remove(&candidates->waiting);
            list_push_back(&shard->reaper->passed, &candidates->waiting);
        }
    } else if (candidates->state == CANDIDATES_PROVING && candidates->done > 0 && is_silent) {
        end_proof(shard, candidates);
    } else if (is_late) {
        end(shard, candidates);
    }
}

/* How long ago the first purge in progress began its current step. */
static uint64_t reaper_under_way_ms(const struct shard *shard) {
    struct list_node *passed = list_first(&shard->reaper->passed);
    struct list_node *first = passed != NULL ? passed : list_first(&shard->reaper->waiting);
    return first == NULL
               ? 0
               : (shard_now(shard).ns - CONTAINER_OF(first, struct candidates, waiting)->since.ns) / NS_PER_MS;
}

/* A replica with a full disk may lack expired values for good, and a purge needs equal replicas. */
static bool is_purging_blocked(const struct shard *shard) {
    return !may_reap(shard) || member_space_any_is(shard, SPACE_FULL) ||
           shard_now(shard).ns < shard->reaper->failing_until.ns ||
           (list_empty(&shard->reaper->passed) && reaper_under_way_ms(shard) > STALLED_MS);
}

void reaper_beat(struct shard *shard) {
    struct reaper *reaper = shard->reaper;
    uint64_t wanted = max_u64(equalizing_wanted_epoch(shard), staging_wanted_epoch(shard));
    struct hybrid_time time = {0};
    LIST_FOR_EACH_SAFE (struct candidates, candidates, waiting, &reaper->waiting) {
        uint64_t number = candidates->state == CANDIDATES_PROVEN ? candidates->number : 0;
        bool is_later = number != 0 && candidates->time.value > time.value;
        time = is_later ? candidates->time : time;
        settle(shard, candidates);
        wanted = number > shard->label->passed && number > wanted ? number : wanted;
    }
    fence_want(shard, wanted, time);
    due_tick(shard);
    const bool is_blocked = is_purging_blocked(shard);
    reaper->pace.unblocked_ms = is_blocked ? 0 : reaper->pace.unblocked_ms + HEARTBEAT_MS;
    shard->load.queue.garbage_cost_ns = purge_surcharge_ns(reaper->pace);
    expired_values_tick(shard, is_blocked);
    if (!reaper->is_scanning && reaper->reads == 0 && !timer_is_scheduled(&reaper->rest.timer)) {
        step(shard);
    }
}

/* ---- for those who look ---- */

void reaper_figures(const struct shard *shard, const struct figure_list *list) {
    const struct reaper *reaper = shard->reaper;
    figure_level(list, VIEW("gramme_tombstones_under_way"), reaper->keys);
    figure_most(list, VIEW("gramme_tombstones_under_way_ms"), reaper_under_way_ms(shard));
    figure_most(list, VIEW("gramme_purge_lag_ms"), purge_lag_ms(reaper->pace));
    figure_count(list, VIEW("gramme_tombstones_proven"), reaper->proofs);
    figure_count(list, VIEW("gramme_tombstones_reaped"), reaper->reaped);
    figure_count(list, VIEW("gramme_tombstones_changed"), reaper->changed);
    figure_count(list, VIEW("gramme_vector_entries_pruned"), reaper->pruned);
    expired_values_figures(shard, list);
}

static void on_loaded(struct shard *shard, const struct parked *parked) {
    reaper_receive(shard, &parked->source, (uint8_t)parked->id, blob_view(&parked->body));
}
