/* What other coordinators ask of this replica: puts, reads, proofs; and the answers owed to them when a write is as
 * durable as asked (replica/replica.h). */
#include "base/mutant.h"
#include "links/lane.h"
#include "links/member_space.h"
#include "links/progress.h"
#include "replica/batch_pins.h"
#include "replica/hints/deferred_hints.h"
#include "replica/collections/delta_limit.h"
#include "replica/hints/hint_count.h"
#include "replica/hints/hint_record.h"
#include "replica/cache/horizons.h"
#include "replica/sync/informed.h"
#include "replica/label.h"
#include "replica/replica_answers.h"
#include "replica/collections/staging.h"
#include "replica/sync/trees.h"
#include "replica/unsynced_batches.h"
#include "ring/regional_key.h"
#include "shared/leader_region.h"
#include "shared/repair_space.h"
#include "shared/shard_state.h"
#include "wire/operations/compare_message.h"

/* ---- others' puts ---- */

static void answer_put(struct shard *shard, const struct source *source, uint64_t request, enum answer_status status) {
    if (request == 0) {
        return; /* a repair: nobody waits for it */
    }
    if (source->is_from_log) {
        shard->up.merged(shard, request, status == ANSWER_STORED);
        return;
    }
    if (source->lane == NULL || source->is_shipment) {
        shard->up.absorbed(shard, request, status);
        return;
    }
    struct buffer *output = source_output(shard, source, 0);
    if (output != NULL) {
        struct message_put_answer answer = {.request = request, .status = status};
        message_encode_put_answer(output, &answer);
    }
}

static void answer_written(struct shard *shard, const struct waiting_write *waiting, bool is_durable) {
    answer_put(shard, &waiting->source, waiting->request, is_durable ? ANSWER_STORED : ANSWER_FAILED);
}

static void turn_down(struct shard *shard, const struct source *source, const struct message_put *put,
                      enum answer_status status) {
    answer_put(shard, source, put->request, status);
}

static bool placement_holds(const struct shard *shard, struct view key, struct partition partition, uint64_t mark) {
    return partition.value < ring_partition_count(shard->ring) &&
           ring_partition_of_key(shard->ring, key).value == partition.value &&
           shard_of_partition(shard, partition) == shard->options.shard_index &&
           mark <= ring_placement_mark(shard->ring, partition);
}

/* A fallback takes what stands in for one of the owners, a holder everything. A former owner takes what is counted on
 * it by requests of an earlier version, as long as there may be any; it is no place to bring anything to. */
static bool role_holds(const struct shard *shard, const struct message_put *put) {
    const uint8_t brought = PUT_HINT | PUT_HANDOFF | PUT_REPAIR;
    struct member_index owner;
    switch (replica_role(shard, put->partition)) {
    case ROLE_HOLDER:
        return (put->flags & PUT_HINT) == 0;
    case ROLE_FORMER:
        return (put->flags & brought) == 0 && !shard->replica->former_is_closed;
    case ROLE_FALLBACK:
        return (put->flags & PUT_HINT) != 0 && !ring_is_leaving(shard->ring, shard->self) &&
               ring_find_member(shard->ring, put->hint_for, &owner) &&
               (ring_is_holder(shard->ring, put->partition, owner) ||
                put->placement_mark < ring_placement_mark(shard->ring, put->partition));
    case ROLE_NONE:
        break;
    }
    return false;
}

static bool put_is_acceptable(struct shard *shard, const struct message_put *put, struct object *ret_object) {
    label_hear_from_afar(shard, put->fence);
    return placement_holds(shard, put->key, put->partition, put->placement_mark) && role_holds(shard, put) &&
           !ring_key_is_foreign(shard->ring, put->key) &&
           !label_refuses(shard, put->fence, (put->flags & PUT_HINT) != 0) &&
           object_decode(put->object, &shard->scratch, ret_object) && !object_is_absent(ret_object) &&
           object_is_whole(ret_object);
}

/* All of it was flushed since: as good as stored. */
static bool is_flushed_away(struct shard *shard, struct view key, struct object *object) {
    struct object incoming = *object;
    struct view held_to = MUTANT(FLUSH_OF_OTHERS) ? VIEW("") : key;
    return !MUTANT(FLUSH_TAKES_OLD) && !floor_leaves(shard, held_to, &incoming, object);
}

/* An eviction from another region can arrive after its keyspace has stopped being a cache. */
static bool evicts_outside_cache(const struct shard *shard, struct view key, const struct object *incoming) {
    return lifetime_is_over(incoming->lifetime) && object_is_placeholder(incoming) &&
           !keyspace_is_cache(keyspace_of_key(shard->options.keyspaces, key));
}

/* A hint keeps the label that it came under; what an owner holds has none. */
static uint64_t mark_of(const struct message_put *put) {
    return (put->flags & PUT_HINT) != 0 ? put->fence : LABEL_FIRST;
}

static enum durability put_durability(const struct shard *shard, const struct source *source,
                                      const struct message_put *put) {
    if (source->is_from_log) {
        return DURABILITY_NONE;
    }
    bool must_last = (put->flags & PUT_HANDOFF) != 0 && !MUTANT(HANDOFF_UNSYNCED);
    return must_last ? DURABILITY_SYNC : replica_durability(shard, put->key);
}

bool replica_merge_grows(const struct copy *copy, const struct collection_merge *merge) {
    const size_t held_bytes = copy->is_head ? copy->facts.value_bytes : object_value_bytes(&copy->object);
    return object_value_bytes(&merge->object) > held_bytes || merge->growth_bytes > 0;
}

/* As a message, on its way home: siblings of two coordinators that were parted may come to more. */
static bool hint_can_travel(const struct object *merged) {
    enum { ROOM_FOR_THE_REST = 4 * 1024 * 1024 };
    return object_value_bytes(merged) <= LIMIT_MESSAGE_BYTES - ROOM_FOR_THE_REST;
}

/* A fallback without room says so before anything is done, and the next one is tried. */
static bool put_fits(struct shard *shard, const struct message_put *put, struct copy *copy, const struct object *merged,
                     bool is_admitted, bool *changes) {
    if ((put->flags & PUT_HINT) == 0) {
        return true;
    }
    uint32_t before = copy->hint_for.count;
    bool fits = hint_can_travel(merged) && (is_admitted || hint_count_has_room(shard)) &&
                hint_owners_add(&copy->hint_for, put->hint_for);
    *changes = *changes || copy->hint_for.count > before;
    return fits;
}

/* A sync finds a record in memory even if the disk has lost it, so a replica can be in sync again before its disk is
 * whole. In a busy partition, a repair that changes nothing has usually just been overtaken by a write. */
static bool may_lack_on_disk(const struct shard *shard, struct partition partition) {
    enum { QUIET_MS = 500 };
    return shard->replica->is_lost[partition.value] ||
           (shard->replica->losses[partition.value] > 0 &&
            shard_now(shard).ns >= instant_after_ms(shard->trees->changed[partition.value], QUIET_MS).ns);
}

/* Another owner repairs what memory has here: then it is the disk that lacks it, and the tree, built from the disk. Or
 * that owner only has something older, and is to get ours: for that the tree must stand for some rounds in between. */
static void refresh_disk(struct shard *shard, struct partition partition) {
    enum { REFRESH_ROUNDS = 3 };
    uint64_t *refreshed = &shard->replica->refreshed[partition.value];
    if (*refreshed != 0 && shard->informed->rounds < *refreshed + REFRESH_ROUNDS) {
        return;
    }
    *refreshed = shard->informed->rounds;
    replica_write_again(shard, partition);
    trees_doubt(shard, partition);
}

/* A committed entry holds up the epochs until a majority has stored it, as a hint does until its replica has. An
 * exhausted disk keeps its last reserve if the other replicas are enough. If they are not, the leader admits only the
 * deletions in tables, which can add a few rows. A leader in another region knows nothing of this disk. */
static bool may_grow(struct shard *shard, const struct source *source, const struct message_put *put,
                     const struct keyspace *keyspace, const struct collection_merge *merge) {
    enum { DELETION_ROWS_BYTES = 64 * 1024 };
    if ((put->flags & (PUT_REPAIR | PUT_HANDOFF)) != 0) {
        return repair_space_take(shard, put->key.size + put->object.size, (put->flags & PUT_HANDOFF) != 0);
    }
    const bool is_needed =
        (source->is_from_log ||
         (keyspace_is_linearizable(keyspace) && leader_of_key_is_local(shard, keyspace, put->key))) &&
        (shard->load.disk.level < SPACE_EXHAUSTED || !member_space_others_suffice(shard, put->partition));
    if (is_needed && key_is_internal(put->key) && load_disk_is_full(&shard->load) &&
        merge->growth_bytes <=
            DELETION_ROWS_BYTES + (int64_t)min_u64(disk_space_for_deletions(&shard->load.disk), INT32_MAX)) {
        return true;
    }
    return is_needed ? load_takes_handoff(shard) : load_takes_put(shard);
}

static enum answer_status refusal_of(struct shard *shard, const struct source *source, const struct message_put *put) {
    return deferred_hints_add(shard, source, put) ? ANSWER_DEFERRED : ANSWER_FAILED;
}

/* `is_admitted`: there is room for the group that it belongs to. Returns false if it has turned the put down. */
static bool put_store(struct shard *shard, const struct source *source, const struct message_put *put,
                      struct copy *copy, const struct collection_merge *merge, bool is_admitted) {
    struct storage *storage = &shard->options.storage;
    struct object merged = merge->object;
    bool changes = merge->is_changed;
    if (MUTANT(HINT_DROPPED) && (put->flags & PUT_HINT) != 0) {
        answer_put(shard, source, put->request, ANSWER_STORED);
        return false;
    }
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, put->key);
    const bool grows = changes && !is_admitted && replica_merge_grows(copy, merge);
    if ((grows && !may_grow(shard, source, put, keyspace, merge)) ||
        !put_fits(shard, put, copy, &merged, is_admitted, &changes) || !context_fits(&merged.context)) {
        shard->replica->refusals++;
        turn_down(shard, source, put, refusal_of(shard, source, put));
        return false;
    }
    bool wants_answer = ((put->flags & PUT_REPAIR) == 0 || put->request != 0) && merge->progress != MERGE_BEHIND;
    struct waiting_write *waiting = NULL;
    if (wants_answer) {
        waiting = waiting_write_new(shard, put->request);
        waiting->source = *source;
    }
    enum storage_status status;
    if (!changes && (put->flags & PUT_REPAIR) != 0 && merge->progress == MERGE_COMPLETE &&
        may_lack_on_disk(shard, put->partition)) {
        refresh_disk(shard, put->partition);
    }
    if (changes) {
        replica_trace_stored(shard, put->key, &merged, (put->flags & PUT_REPAIR) != 0);
        status =
            replica_store(shard, put->partition, put->key, copy, &merged, put_durability(shard, source, put), waiting);
    } else {
        status = storage->barrier(storage->self, put_durability(shard, source, put), (uint64_t)(uintptr_t)waiting);
    }
    if (waiting != NULL && (status != STORAGE_PENDING || MUTANT(ACK_BEFORE_DURABLE))) {
        answer_written(shard, waiting, status != STORAGE_ERROR);
    }
    if (waiting != NULL && status != STORAGE_PENDING) {
        waiting_write_free(shard, waiting);
    }
    return true;
}

void replica_catch_up_after(struct shard *shard, struct partition partition, struct view key, struct member_index from,
                            const struct collection_merge *merge, enum catch_up_urgency urgency) {
    if (merge->progress == MERGE_COMPLETE) {
        catch_ups_key_changed(shard, partition, key);
    } else {
        catch_ups_begin(shard, partition, key, from, merge, urgency);
    }
}

static void catch_up_after(struct shard *shard, const struct source *source, const struct message_put *put,
                           const struct object *incoming, const struct collection_merge *merge, bool is_answered) {
    struct member_index from = source->lane != NULL ? source->lane->peer->member : shard->self;
    replica_catch_up_after(shard, put->partition, put->key, from, merge,
                           (put->flags & PUT_HANDOFF) != 0 ? CATCH_UP_FOR_HANDOFF : CATCH_UP_IN_BACKGROUND);
    if (merge->progress == MERGE_BEHIND && !is_answered) {
        bool is_header = incoming->collection != NULL && incoming->collection->form == PART_HEADER;
        answer_put(shard, source, put->request, is_header ? ANSWER_OTHER : ANSWER_FAILED);
    }
}

/* Nothing that is here stays beside what comes, nor comes again. */
static bool is_replaced(const struct object *held, const struct object *incoming) {
    bool is_replaced = true;
    for (uint32_t index = 0; is_replaced && index < held->value_count; index++) {
        struct dot dot = held->values[index].dot;
        is_replaced = context_contains(&incoming->context, dot) && object_find(incoming, dot) == NULL;
    }
    return is_replaced;
}

enum storage_status replica_load_for_merge(struct shard *shard, struct partition partition, struct view key,
                                           const struct object *incoming, struct copy *ret_copy) {
    if (incoming->collection == NULL && replica_load_head(shard, partition, key, ret_copy) &&
        is_replaced(&ret_copy->object, incoming)) {
        return STORAGE_FOUND;
    }
    return replica_load(shard, partition, key, ret_copy);
}
enum put_arrival { ARRIVED_NOW, ARRIVED_EARLIER /* and was parked */, ARRIVED_IN_GROUP /* that was admitted */ };

static void refuse_delta(struct shard *shard, const struct source *source, const struct message_put *put) {
    delta_limit_on_refused(shard, source, put, true);
    turn_down(shard, source, put, ANSWER_FAILED);
}

/* Once its task has begun, a long delta must be parked. */
static bool refuses_before_merging(const struct shard *shard, const struct message_put *put,
                                   const struct object *delta) {
    return delta_limit_only_catches_up(shard, put->partition, put->key) ||
           (collections_is_long_delta(shard, delta) && !delta_limit_has_room(shard, put->key));
}

static void park_put(struct shard *shard, const struct source *source, const struct message_put *put, bool is_delta,
                     enum put_arrival arrival) {
    if (is_delta && arrival == ARRIVED_NOW && !delta_limit_has_room(shard, put->key)) {
        refuse_delta(shard, source, put);
        return;
    }
    buffer_clear(&shard->encoded);
    message_add_put(&shard->encoded, put);
    (is_delta ? replica_park_delta : replica_park_message)(shard, put->key, replica_on_parked_put, source,
                                                           buffer_view(&shard->encoded));
}

static void take_put(struct shard *shard, const struct source *source, const struct message_put *sent,
                     enum put_arrival arrival) {
    const bool is_admitted = arrival == ARRIVED_IN_GROUP;
    struct message_put put = *sent;
    struct object incoming;
    struct copy copy;
    bool is_here = put.partition.value < ring_partition_count(shard->ring);
    if (is_here && replica_role(shard, put.partition) == ROLE_HOLDER &&
        put.placement_mark < ring_placement_mark(shard->ring, put.partition)) {
        put.flags &= (uint8_t)~PUT_HINT; /* it was a fallback when that was sent, and is an owner now */
    }
    if (!put_is_acceptable(shard, &put, &incoming)) {
        shard->replica->refusals++;
        turn_down(shard, source, &put, ANSWER_REFUSED);
        return;
    }
    if (is_flushed_away(shard, put.key, &incoming) || evicts_outside_cache(shard, put.key, &incoming)) {
        answer_put(shard, source, put.request, ANSWER_STORED);
        return;
    }
    incoming.mark = mark_of(&put);
    clock_observe(&shard->clock, shard_wall(shard), incoming.context.greatest);
    if (collections_is_delta(&incoming) && arrival == ARRIVED_NOW && refuses_before_merging(shard, &put, &incoming)) {
        refuse_delta(shard, source, &put);
        return;
    }
    struct collection_merge merge = {0};
    enum storage_status status = replica_load_for_merge(shard, put.partition, put.key, &incoming, &copy);
    bool has_part =
        (status == STORAGE_FOUND || status == STORAGE_ABSENT) && collections_are_involved(&copy.object, &incoming);
    if (has_part) { /* all puts of an atomic batch must be merged in this step */
        status = is_admitted ? collections_merge(shard, put.partition, put.key, &copy, &incoming, &merge)
                             : collections_merge_any_size(shard, put.partition, put.key, &copy, &incoming, &merge);
    }
    if (status == STORAGE_PENDING) {
        park_put(shard, source, sent, collections_is_delta(&incoming), arrival);
    } else if (status == STORAGE_DAMAGED || status == STORAGE_ERROR) {
        turn_down(shard, source, &put, ANSWER_FAILED);
    } else if (has_part && merge.progress == MERGE_BEHIND && deferred_hints_add(shard, source, &put)) {
        turn_down(shard, source, &put, ANSWER_DEFERRED);
    } else if (has_part) {
        shard->replica->puts++;
        const bool is_stored = put_store(shard, source, &put, &copy, &merge, is_admitted);
        if (!is_admitted && staging_named_by(&incoming) != 0) { /* a catch-up would copy the tree in parts */
            unsynced_batches_add(shard, shard->next_request++, &put.key, 1);
        }
        catch_up_after(shard, source, &put, &incoming, &merge, !is_stored);
    } else {
        shard->replica->puts++;
        merge.is_changed = replica_merged(shard, put.key, &copy, &incoming, &merge.object);
        (void)put_store(shard, source, &put, &copy, &merge, is_admitted);
    }
}

void replica_put(struct shard *shard, const struct source *source, const struct message_put *put) {
    struct source asker = *source;
    asker.is_patient = (put->flags & PUT_PATIENT) != 0;
    take_put(shard, &asker, put, ARRIVED_NOW);
}

void replica_on_parked_put(struct shard *shard, const struct source *source, struct view body) {
    struct message_put put;
    if (message_decode_put(body, &put)) {
        take_put(shard, source, &put, ARRIVED_EARLIER);
    }
}

void replica_on_put(struct shard *shard, const struct source *source, struct view body) {
    struct message_put put;
    if (!message_decode_put(body, &put)) {
        shard->replica->refusals++;
        return;
    }
    if ((put.flags & (PUT_REPAIR | PUT_HANDOFF)) == 0) {
        load_asked(shard);
    }
    replica_put(shard, source, &put);
}

/* How much more the put brings than is here; less than nothing, if it takes away. */
static int64_t growth_by(struct shard *shard, const struct message_put *put, const struct copy *copy) {
    struct object incoming;
    bool is_object = object_decode(put->object, &shard->scratch, &incoming);
    return is_object ? (int64_t)object_value_bytes(&incoming) - (int64_t)object_value_bytes(&copy->object) : 0;
}

/* A trial merge loads the tree nodes that the put will need. `lacks_tree` is set if the put installs a staged tree, and
 * this replica cannot do that. */
static enum storage_status load_for_group(struct shard *shard, const struct message_put *put, struct copy *ret_copy,
                                          bool *lacks_tree) {
    enum storage_status status = replica_load(shard, put->partition, put->key, ret_copy);
    const struct collection_part *part = status == STORAGE_FOUND ? ret_copy->object.collection : NULL;
    bool has_nodes = part != NULL && part->generation != 0;
    struct collection_merge merge;
    struct object incoming;
    if ((!has_nodes && !object_bytes_have_collection(put->object)) ||
        !object_decode(put->object, &shard->scratch, &incoming)) {
        return status;
    }
    bool installs = staging_named_by(&incoming) != 0;
    if ((has_nodes || installs) && (status == STORAGE_FOUND || status == STORAGE_ABSENT)) {
        status = collections_merge(shard, put->partition, put->key, ret_copy, &incoming, &merge);
    }
    *lacks_tree = *lacks_tree || (installs && status != STORAGE_FOUND);
    return status;
}

static bool decode_own_put(struct shard *shard, struct view body, struct message_put *ret_put) {
    return message_decode_put(body, ret_put) &&
           placement_holds(shard, ret_put->key, ret_put->partition, ret_put->placement_mark) &&
           replica_role(shard, ret_put->partition) != ROLE_NONE;
}

/* The group's first `loaded` puts have been loaded, and `next` must wait. Returns false if there is no room for that.
 * No catch-up follows then, because it would fetch only a part of the group. */
static bool park_group(struct shard *shard, const struct source *source, struct view body,
                       const struct message_put *next, uint32_t loaded) {
    const struct view awaited = next->key;
    const bool is_delta = object_bytes_have_collection(next->object);
    struct reader reader = reader_of(body);
    struct message_put put;
    if (is_delta && !delta_limit_has_room(shard, awaited)) {
        delta_limit_on_refused(shard, source, next, false);
        return false;
    }
    (is_delta ? replica_park_delta : replica_park_message)(shard, awaited, replica_on_group, source, body);
    for (uint32_t i = 0; i < loaded; i++) {
        if (decode_own_put(shard, read_bytes(&reader, read_u32(&reader)), &put)) {
            batch_pin_key(shard, awaited, put.partition, put.key);
        }
    }
    return true;
}

/* One that is not at hand keeps all of them waiting, and where there is no room for all none is taken: else half of a
 * group would be here. */
void replica_on_group(struct shard *shard, const struct source *source, struct view body) {
    struct reader reader = reader_of(body);
    struct message_put put;
    struct copy copy;
    int64_t growth = 0;
    bool lacks_tree = false;
    bool can_store_all = true;
    uint32_t count = 0;
    for (; reader_left(&reader) > 0 && !reader.failed; count++) {
        bool is_ours = decode_own_put(shard, read_bytes(&reader, read_u32(&reader)), &put);
        enum storage_status status = is_ours ? load_for_group(shard, &put, &copy, &lacks_tree) : STORAGE_ERROR;
        if (status == STORAGE_PENDING) {
            if (park_group(shard, source, body, &put, count)) {
                return;
            }
            can_store_all = false;
            break;
        }
        bool lacks_room =
            is_ours && replica_family(shard, put.partition) == STORAGE_HINTS && !hint_count_has_room(shard);
        can_store_all = can_store_all && !lacks_room && !(is_ours && status == STORAGE_ERROR);
        growth += status == STORAGE_FOUND || status == STORAGE_ABSENT ? growth_by(shard, &put, &copy) : 0;
    }
    bool is_admitted = can_store_all && !lacks_tree && (growth <= 0 || load_takes_put(shard));
    struct view *keys = ARENA_ARRAY(&shard->scratch, struct view, count);
    uint32_t taken = 0;
    shard->options.storage.begin_atomic(shard->options.storage.self);
    reader = reader_of(body);
    while (reader_left(&reader) > 0 && !reader.failed) {
        bool is_put = message_decode_put(read_bytes(&reader, read_u32(&reader)), &put);
        if (is_put && is_admitted) {
            load_asked(shard);
            take_put(shard, source, &put, ARRIVED_IN_GROUP);
            keys[taken++] = put.key;
        } else if (is_put) {
            turn_down(shard, source, &put, ANSWER_FAILED);
        }
    }
    shard->options.storage.end_atomic(shard->options.storage.self);
    if (taken > 0) {
        unsynced_batches_add(shard, shard->next_request++, keys, taken);
    }
}

static void answer_proof(struct shard *shard, const struct source *source, struct view answer,
                         enum storage_status status) {
    struct buffer *output = status == STORAGE_FOUND ? source_output(shard, source, answer.size) : NULL;
    if (output != NULL) {
        buffer_append_view(output, answer);
    }
}

void replica_answer_durably(struct shard *shard, const struct source *source, struct view answer) {
    struct storage *storage = &shard->options.storage;
    struct waiting_write *waiting = waiting_write_new(shard, 0);
    waiting->is_proof = true;
    waiting->source = *source;
    waiting->kept = blob_copy(&shard->blobs, answer);
    enum storage_status status = storage->barrier(storage->self, DURABILITY_SYNC, (uint64_t)(uintptr_t)waiting);
    if (status != STORAGE_PENDING) {
        answer_proof(shard, source, answer, status);
        waiting_write_free(shard, waiting);
    }
}

struct waiting_write *replica_on_storage_written(struct shard *shard, uint64_t token, enum storage_status status) {
    struct waiting_write *waiting = (struct waiting_write *)(uintptr_t)token;
    if (status == STORAGE_ERROR) {
        shard_note_failed_store(shard);
    }
    progress_disk_moved(shard);
    if (waiting->tree_writes != NULL && status == STORAGE_FOUND) {
        --*waiting->tree_writes;
    }
    if (waiting->is_own) {
        return waiting;
    }
    if (waiting->is_staged) {
        staging_on_written(shard, waiting->request);
    } else if (waiting->is_proof) {
        answer_proof(shard, &waiting->source, blob_view(&waiting->kept), status);
    } else if (!MUTANT(ACK_BEFORE_DURABLE)) {
        answer_written(shard, waiting, status == STORAGE_FOUND);
    }
    waiting_write_free(shard, waiting);
    return NULL;
}

/* ---- others' reads ---- */

/* An answer without an object never waits for the disk. If the object may not be sent, the read fails at once. */
static void answer_read(struct shard *shard, const struct source *source, struct view key,
                        const struct message_read_answer *answer) {
    const struct message_read_answer failure = {.request = answer->request, .status = ANSWER_FAILED};
    bool has_object = answer->object.size > 0 && answer->status != ANSWER_ABSENT;
    struct buffer *output = has_object ? key_source_output(shard, key, source, answer->object.size) : NULL;
    if (output == NULL) {
        output = source_output(shard, source, 0);
        answer = has_object ? &failure : answer;
    }
    if (output != NULL) {
        message_encode_read_answer(output, answer);
    }
}

/* What is here, or its outline where that is large: the asker may have the values. */
static void answer_with_object(struct shard *shard, const struct message_read *read, struct view object_bytes,
                               struct message_read_answer *answer) {
    struct view compared = replica_compared(shard, object_bytes);
    if (read->has_digest && digest_equal(read->digest, hash128(object_bytes_shared(compared)))) {
        answer->status = ANSWER_SAME;
        return;
    }
    const bool is_whole = (read->wants_whole && (!read->lacks_room || object_bytes.size <= MEMORY_LARGE_BYTES)) ||
                          compared.data == object_bytes.data;
    answer->whole_bytes = object_bytes.size;
    answer->status = is_whole ? ANSWER_OBJECT : ANSWER_OUTLINE;
    answer->object = is_whole ? object_bytes : compared;
}

/* The same by the object's head, if that is at hand. */
static bool answer_by_head(struct shard *shard, const struct message_read *read, struct message_read_answer *answer) {
    struct copy copy;
    if (read->wants_whole || !replica_load_head(shard, read->partition, read->key, &copy)) {
        return false;
    }
    bool is_same = read->has_digest && digest_equal(read->digest, copy.facts.digest);
    answer->status = is_same ? ANSWER_SAME : ANSWER_OUTLINE;
    answer->object = is_same ? (struct view){0} : copy.record.object_bytes;
    answer->whole_bytes = copy.record.object_bytes.size + copy.facts.value_bytes;
    answer->fence = label_of(shard, read->partition, object_bytes_mark(copy.record.object_bytes));
    return true;
}

/* Returns false if the disk must first read the record. */
static bool answer_by_record(struct shard *shard, const struct message_read *read, struct message_read_answer *answer) {
    struct view object = {0};
    enum storage_status status = replica_load_bytes(shard, read->partition, read->key, &object);
    if (status == STORAGE_PENDING) {
        return false;
    }
    answer->status = ANSWER_FAILED;
    if (status == STORAGE_ABSENT) {
        answer->status = ANSWER_ABSENT;
        const uint64_t horizon = htole64(replica_horizon(shard, read->partition, read->key).value);
        answer->object =
            horizon != 0 ? arena_copy(&shard->scratch, view_of(&horizon, sizeof(horizon))) : answer->object;
    } else if (object.size > 0) {
        answer->fence = label_of(shard, read->partition, object_bytes_mark(object));
        answer_with_object(shard, read, object, answer);
    }
    return true;
}

/* A former owner answers those who go by an earlier version, and think that it is one; an owner to come answers nobody.
 * As fallbacks they would have what was once written, and not what was since. */
static bool may_be_read(const struct shard *shard, const struct message_read *read) {
    bool is_earlier = read->placement_mark < ring_placement_mark(shard->ring, read->partition);
    if (replica_role(shard, read->partition) == ROLE_FORMER) {
        return is_earlier && !shard->replica->former_is_closed;
    }
    return !replica_is_filling(shard, read->partition) && !informed_is_withheld(shard, read->partition);
}

/* Returns false if the disk must first read the record. */
static bool prepare_answer(struct shard *shard, const struct message_read *read,
                           struct message_read_answer *ret_answer) {
    load_asked(shard);
    *ret_answer = (struct message_read_answer){.request = read->request};
    if (!placement_holds(shard, read->key, read->partition, read->placement_mark) || !may_be_read(shard, read)) {
        shard->replica->refusals++;
        ret_answer->status = ANSWER_REFUSED;
        return true;
    }
    if (shard->up.log_outruns_only_store(shard, read->key)) {
        ret_answer->status = ANSWER_FAILED;
        return true;
    }
    if (!answer_by_head(shard, read, ret_answer) && !answer_by_record(shard, read, ret_answer)) {
        return false;
    }
    shard->replica->reads++;
    ret_answer->informed =
        replica_family(shard, read->partition) == STORAGE_OBJECTS &&
        replica_is_informed(shard, keyspace_of_key(shard->options.keyspaces, read->key), read->partition);
    return true;
}

void replica_on_read(struct shard *shard, const struct source *source, struct view body) {
    struct message_read read;
    struct message_read_answer answer;
    if (!message_decode_read(body, &read)) {
        shard->replica->refusals++;
    } else if (prepare_answer(shard, &read, &answer)) {
        answer_read(shard, source, read.key, &answer);
    } else {
        replica_park_message(shard, read.key, replica_on_read, source, body);
    }
}

/* Adds the key's verdict to `compared`. A key on disk is parked as a COMPARE of its own, so that it delays no other. */
static void compare_key(struct shard *shard, const struct source *source, const struct compared_key *key,
                        struct message_compared *compared) {
    const struct message_read read = {
        .partition = key->partition,
        .placement_mark = key->placement_mark,
        .has_digest = true,
        .digest = key->digest,
        .key = key->key,
    };
    struct message_read_answer answer = {.status = ANSWER_FAILED};
    if (!load_step_is_full(shard) && !prepare_answer(shard, &read, &answer)) {
        buffer_clear(&shard->encoded);
        message_add_compare(&shard->encoded, compared->batch, key, 1);
        replica_park_message(shard, read.key, replica_compare, source, buffer_view(&shard->encoded));
        return;
    }
    bool is_same = answer.status == ANSWER_SAME ||
                   (answer.status == ANSWER_ABSENT && digest_equal(key->digest, hash128((struct view){0})));
    compared->verdicts[compared->count++] =
        (struct compare_verdict){key->index, is_same && answer.informed && !shard->up.is_key_held(shard, key->key) &&
                                                 !shard->up.log_may_be_ahead(shard, key->partition, key->placement_mark,
                                                                             key->key, source->lane->peer)};
}

void replica_compare(struct shard *shard, const struct source *source, struct view body) {
    struct message_compare compare;
    if (source->lane == NULL || !message_decode_compare(body, &compare)) {
        shard->replica->refusals++;
        return;
    }
    struct message_compared compared = {.batch = compare.batch};
    for (uint32_t i = 0, ahead = 1; i < compare.count; i++) {
        for (; ahead < compare.count && ahead <= i + REPLICA_PREFETCHED_KEYS; ahead++) {
            replica_prefetch(shard, compare.keys[ahead].partition, compare.keys[ahead].key);
        }
        compare_key(shard, source, &compare.keys[i], &compared);
    }
    struct buffer *output = compared.count > 0 ? source_output(shard, source, 0) : NULL;
    if (output != NULL) {
        message_encode_compared(output, &compared);
    }
}

void replica_prefetch(struct shard *shard, struct partition partition, struct view key) {
    struct storage *storage = &shard->options.storage;
    if (storage->expect != NULL && partition.value < ring_partition_count(shard->ring)) {
        storage->expect(storage->self, replica_family(shard, partition), partition, key);
    }
}

void replica_expect(struct shard *shard, const struct frame *frame) {
    struct message_read read = {0};
    struct message_put put = {0};
    if (frame->kind == MESSAGE_READ && message_decode_read(frame->body, &read)) {
        put = (struct message_put){.partition = read.partition, .key = read.key};
    } else if (frame->kind != MESSAGE_PUT || !message_decode_put(frame->body, &put)) {
        return;
    }
    replica_prefetch(shard, put.partition, put.key);
}
