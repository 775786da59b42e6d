#include "repair/purge/purge_protocol.h"

#include "base/mutant.h"
#include "consensus/acceptor.h"
#include "consensus/expiry_time.h"
#include "links/lane.h"
#include "members/membership/advance.h"
#include "regions/shipping.h"
#include "repair/purge/fence.h"
#include "repair/purge/stable_point.h"
#include "replica/collections/collection_work.h"
#include "replica/due.h"
#include "replica/hints/deferred_hints.h"
#include "replica/label.h"
#include "replica/replica.h"
#include "replica/replica_answers.h"
#include "replica/sync/informed.h"
#include "replica/sync/trees.h"
#include "ring/regional_key.h"
#include "shared/leader_region.h"
#include "shared/shard_state.h"
#include "wire/repair/fence_message.h"

enum {
    /* When an expired field is reclaimed, a renewal of its TTL is older than this, whichever clock made it. */
    SHIPPING_LAG_MS_MAX = (DUE_MARGIN_MS - CLOCK_SKEW_LIMIT_MS) / 4,
};

static parked_handler on_loaded;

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
uint64_t purge_ground(const struct shard *shard, struct partition partition) {
    uint64_t ground[3] = {shard->options.run, shard->replica->losses[partition.value], ring_version(shard->ring)};
    return hash64(view_of(ground, sizeof(ground)), 0);
}

/* A replica catches up before it takes part in purges, unless it needs their space to catch up. A proof concerns only
 * the copy that the replica has, so the keys that it lacks do not matter. */
bool purge_may_prove(const struct shard *shard, const struct keyspace *keyspace, struct partition partition) {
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

bool purge_is_driver(const struct shard *shard, struct partition partition, struct view key) {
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
        .ground = purge_ground(shard, message->partition),
    };
    size_t begun = message_begin_proof(&proven, MESSAGE_PROVEN, &head);
    while (proof_next_key(&list, &key)) {
        struct copy copy;
        const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, key.key);
        if (!purge_may_prove(shard, keyspace, message->partition)) {
            continue; /* not worth a read */
        }
        enum storage_status status = load_same(shard, message, &key, &copy);
        bool is_allowed = purge_may_prove(shard, keyspace, message->partition); /* reading may find damage */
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
    bool has_lost = head.ground != purge_ground(shard, message->partition); /* a record of another key of the list */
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
    answer.ground = purge_ground(shard, message->partition);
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

void purge_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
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

/* ---- the replica that drives a purge ---- */

/* The owners are asked about all that was found for one aim. */
void purge_begin_proof(struct shard *shard, struct partition partition, enum proof_aim aim, bool is_regional) {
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

void purge_propose(struct shard *shard, struct partition partition, struct view key, enum proof_aim aim,
                   struct digest what, struct hybrid_time time) {
    const bool is_regional = key_is_regional(key);
    struct found *found = is_regional ? &shard->reaper->found_regional[aim] : &shard->reaper->found[aim];
    if (found->count == CANDIDATES_TOGETHER || buffer_size(&found->keys) + key.size > CANDIDATES_BYTES) {
        purge_begin_proof(shard, partition, aim, is_regional);
    }
    message_add_proof(&found->keys, &(struct proof_key){key, what});
    found->count++;
    found->time = time.value > found->time.value ? time : found->time;
}

/* The fence has passed: every owner, this one too, says whether it still is as it was proved. */
void purge_confirm(struct shard *shard, struct candidates *candidates) {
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

/* What came to nothing begins anew with the next pass. */
void purge_settle(struct shard *shard, struct candidates *candidates) {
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

static void on_loaded(struct shard *shard, const struct parked *parked) {
    purge_receive(shard, &parked->source, (uint8_t)parked->id, blob_view(&parked->body));
}
