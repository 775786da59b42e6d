#include "repair/filling.h"

#include "links/lane.h"
#include "repair/exchange.h"
#include "replica/replica_answers.h"
#include "replica/trees.h"
#include "shared/hash_tree.h"
#include "shared/shard_state.h"

static alarm_handler on_rested;
static write_handler on_durable;

/* ---- what is wanted ---- */

void filling_init(struct shard *shard) {
    struct filling *filling = shard->filling;
    uint32_t partitions = ring_partition_count(shard->ring);
    filling->states = ARENA_ARRAY(&shard->permanent, uint8_t, partitions);
    filling->sources = ARENA_ARRAY(&shard->permanent, struct member_index, partitions);
    memset(filling->states, FILLING_NOTHING, partitions);
    for (uint32_t index = 0; index < FILLING_PULLS; index++) {
        filling->pulls[index].rest.ring = on_rested;
    }
    buffer_init(&filling->unpacked);
    compressor_init(&filling->compressor);
    filling_server_init(shard);
}

void filling_release(struct shard *shard) {
    buffer_release(&shard->filling->unpacked);
    compressor_release(&shard->filling->compressor);
    filling_server_release(shard);
}

void filling_adopt(struct shard *shard) {
    struct filling *filling = shard->filling;
    memset(filling->states, FILLING_NOTHING, ring_partition_count(shard->ring));
    filling->wanted = 0;
    for (uint32_t index = 0; index < FILLING_PULLS; index++) {
        filling->pulls[index].number = 0;
        timers_cancel(&shard->timers, &filling->pulls[index].rest.timer);
    }
}

bool filling_is_wanted(const struct shard *shard, struct partition partition) {
    uint8_t state = shard->filling->states[partition.value];
    return state == FILLING_WANTED || state == FILLING_COMING;
}

/* The first segment of which nothing is here. */
static bool first_gap(const struct hash_tree *tree, uint64_t *ret_place) {
    static const struct digest nothing;
    for (uint32_t segment = 0; segment < HASH_TREE_SEGMENTS; segment++) {
        if (digest_equal(tree->segments[segment], nothing)) {
            *ret_place = hash_tree_first_place(segment);
            return true;
        }
    }
    return false;
}

static void want(struct shard *shard, struct partition partition, struct member_index from) {
    struct filling *filling = shard->filling;
    filling->states[partition.value] = FILLING_WANTED;
    filling->sources[partition.value] = from;
    filling->wanted++;
}

/* However it went, what is left is exchange's; the last one calls for it. */
static void want_no_more(struct shard *shard, struct partition partition) {
    struct filling *filling = shard->filling;
    filling->states[partition.value] = FILLING_OVER;
    filling->wanted--;
    if (filling->wanted == 0) {
        exchange_hurry(shard);
    }
}

void filling_begin(struct shard *shard, struct partition partition) {
    uint64_t place;
    const struct hash_tree *tree = trees_known(shard, partition);
    if (tree != NULL && shard->filling->states[partition.value] == FILLING_NOTHING && first_gap(tree, &place)) {
        want(shard, partition, shard->self);
    }
}

bool filling_begin_from(struct shard *shard, struct partition partition, struct member_index peer) {
    uint64_t place;
    const struct hash_tree *tree = trees_known(shard, partition);
    if (tree == NULL || filling_is_wanted(shard, partition) || !first_gap(tree, &place) ||
        !ring_is_owner(shard->ring, partition, peer)) {
        return false; /* an owner to come serves nobody: the two compare keys */
    }
    want(shard, partition, peer);
    return true;
}

/* ---- pulling ---- */

/* Whoever is named; or, of the owners that reads ask, the first in reach, another one for each partition. */
static bool choose_source(const struct shard *shard, struct partition partition, struct member_index *ret_source) {
    const struct member_index *list = ring_preference(shard->ring, partition);
    uint32_t owners = ring_replica_count(shard->ring);
    struct member_index named = shard->filling->sources[partition.value];
    bool is_any = member_index_equal(named, shard->self);
    for (uint32_t step = 0; step < owners; step++) {
        struct member_index owner = list[(partition.value + step) % owners];
        bool is_chosen = is_any ? !member_index_equal(owner, shard->self) && ring_is_awaited(shard->ring, owner)
                                : member_index_equal(owner, named);
        if (is_chosen && peer_is_reachable(shard, owner, partition)) {
            *ret_source = owner;
            return true;
        }
    }
    return false;
}

static void ask(struct shard *shard, struct pull *pull) {
    struct buffer *output = lane_output(shard, pull->peer, pull->partition, 0);
    pull->asked = shard_now(shard);
    if (output != NULL) {
        struct message_fill message = {.partition = pull->partition, .pull = pull->number, .place_from = pull->place};
        message_encode_fill(output, &message);
    }
}

static bool pull_begin(struct shard *shard, struct pull *pull, struct partition partition, struct member_index peer) {
    const struct hash_tree *tree = trees_known(shard, partition);
    if (tree == NULL || !first_gap(tree, &pull->place)) {
        want_no_more(shard, partition);
        return false;
    }
    shard->filling->states[partition.value] = FILLING_COMING;
    pull->number = shard->next_request++;
    pull->partition = partition;
    pull->peer = peer;
    pull->is_end = false;
    pull->is_storing = false;
    ask(shard, pull);
    return true;
}

/* The next partition of which somebody in reach has more. */
static void pull_next(struct shard *shard, struct pull *pull) {
    struct filling *filling = shard->filling;
    uint32_t partitions = ring_partition_count(shard->ring);
    for (uint32_t step = 0; filling->wanted > 0 && step < partitions; step++) {
        struct partition partition = {(uint16_t)((filling->next + step) % partitions)};
        struct member_index source;
        if (filling->states[partition.value] != FILLING_WANTED) {
            continue;
        }
        if (choose_source(shard, partition, &source)) {
            if (pull_begin(shard, pull, partition, source)) {
                filling->next = (partition.value + 1u) % partitions;
                return;
            }
        } else if (!member_index_equal(filling->sources[partition.value], shard->self)) {
            want_no_more(shard, partition); /* whoever was to send it is out of reach */
        }
    }
}

static void pull_over(struct shard *shard, struct pull *pull) {
    pull->number = 0;
    want_no_more(shard, pull->partition);
    pull_next(shard, pull);
}

void filling_beat(struct shard *shard) {
    for (uint32_t index = 0; index < FILLING_PULLS; index++) {
        struct pull *pull = &shard->filling->pulls[index];
        if (pull->number == 0) {
            pull_next(shard, pull);
        } else if (!timer_is_scheduled(&pull->rest.timer) &&
                   shard_now(shard).ns >= pull->asked.ns + FILLING_PATIENCE_MS * NS_PER_MS) {
            pull_over(shard, pull);
        }
    }
}

/* A number is given up with its pull: what comes or ends later is of none. */
static struct pull *pull_find(const struct shard *shard, uint64_t number) {
    for (uint32_t index = 0; number != 0 && index < FILLING_PULLS; index++) {
        if (shard->filling->pulls[index].number == number) {
            return &shard->filling->pulls[index];
        }
    }
    return NULL;
}

/* ---- a parcel ---- */

static void take(struct shard *shard, const struct source *source, const struct message_parcel *parcel) {
    struct reader list = reader_of(parcel->list);
    struct parcel_object object;
    while (parcel_next(&list, &object)) {
        struct message_put put = {
            .partition = parcel->partition,
            .placement_mark = parcel->placement_mark,
            .flags = PUT_REPAIR,
            .fence = parcel->fence,
            .key = object.key,
            .object = object.object,
        };
        replica_put(shard, source, &put);
    }
}

static bool is_awaited(const struct pull *pull, const struct source *source, const struct message_parcel *parcel) {
    return member_index_equal(pull->peer, source->lane->peer->member) && !pull->is_storing &&
           pull->partition.value == parcel->partition.value && (parcel->is_end || parcel->place_next > pull->place);
}

static void go_on(struct shard *shard, struct pull *pull) {
    if (pull->is_end) {
        pull_over(shard, pull);
    } else {
        ask(shard, pull);
    }
}

static void on_rested(struct shard *shard, struct alarm *rest) {
    go_on(shard, CONTAINER_OF(rest, struct pull, rest));
}

static void rest(struct shard *shard, struct pull *pull, uint64_t took_ns) {
    uint64_t rest_ns = load_rest_ns(shard, LOAD_FILLING, took_ns);
    if (rest_ns == 0) {
        go_on(shard, pull);
    } else {
        timers_schedule(&shard->timers, &pull->rest.timer, instant_after_ns(shard_now(shard), rest_ns));
    }
}

/* One waits for the disk now and then, and all others with it once that is slow: nothing is fetched faster than it can
 * be stored, nor a disk asked to sync each small parcel. */
static void store(struct shard *shard, struct pull *pull, size_t bytes) {
    struct storage *storage = &shard->options.storage;
    shard->filling->unsynced += bytes;
    if (shard->filling->unsynced < FILLING_SYNC_BYTES) {
        rest(shard, pull, pull->work_ns);
        return;
    }
    shard->filling->unsynced = 0;
    pull->is_storing = true;
    uint64_t token = write_token(shard, on_durable, pull->number);
    enum storage_status status = storage->barrier(storage->self, DURABILITY_SYNC, token);
    if (status != STORAGE_PENDING) {
        on_durable(shard, pull->number, status == STORAGE_FOUND);
    }
}

static void on_parcel(struct shard *shard, const struct source *source, struct view body) {
    struct filling *filling = shard->filling;
    struct message_parcel parcel;
    if (filling->wanted == 0 || !message_decode_parcel(body, &filling->compressor, &filling->unpacked, &parcel)) {
        return;
    }
    struct pull *pull = pull_find(shard, parcel.pull);
    if (pull == NULL || !is_awaited(pull, source, &parcel)) {
        return; /* it was given up, or is another's */
    }
    struct instant begun = shard_clock(shard);
    take(shard, source, &parcel);
    pull->work_ns = shard_clock(shard).ns - begun.ns;
    pull->place = parcel.place_next;
    pull->is_end = parcel.is_end;
    store(shard, pull, parcel.list.size);
}

/* A store that has failed says so itself, and takes nothing more. */
static void on_durable(struct shard *shard, uint64_t id, bool is_durable) {
    (void)is_durable;
    struct pull *pull = pull_find(shard, id);
    if (pull != NULL && pull->is_storing) {
        pull->is_storing = false;
        rest(shard, pull, pull->work_ns);
    }
}

void filling_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    if (source->lane == NULL) {
        return; /* shards of one node share no partition */
    }
    if (kind == MESSAGE_FILL) {
        filling_on_fill(shard, source, body);
    } else {
        on_parcel(shard, source, body);
    }
}

/* ---- for those who look ---- */

void filling_figures(const struct shard *shard, const struct figure_list *list) {
    const struct filling *filling = shard->filling;
    figure_level(list, VIEW("gramme_partitions_wanted"), filling->wanted);
    figure_count(list, VIEW("gramme_filling_objects"), filling->objects_sent);
    figure_count(list, VIEW("gramme_filling_bytes"), filling->bytes_sent);
}
