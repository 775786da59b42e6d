#include "repair/filling.h"

#include "links/lane.h"
#include "links/sending_scans.h"
#include "repair/exchange.h"
#include "replica/label.h"
#include "replica/sync/trees.h"
#include "replica/unsynced_batches.h"
#include "shared/repair_space.h"
#include "shared/shard_state.h"

struct fill_request {
    struct alarm alarm;
    struct member_index peer;
    struct message_fill fill;
};

static alarm_handler advance;

/* ---- what is wanted ---- */

void filling_init(struct shard *shard) {
    struct filling *filling = shard->filling;
    const size_t bytes = ring_partition_count(shard->ring) * sizeof(*filling->partitions);
    filling->partitions = arena_take_zeroed(&shard->permanent, bytes);
    filling->serves_from = instant_after_ms(shard_now(shard), FILLING_JUDGED_MS);
    pool_init(&filling->request_pool, sizeof(struct fill_request), 64);
    filling_adopt(shard);
}

void filling_release(struct shard *shard) {
    for (uint32_t index = 0; index < FILLING_PULLS; index++) {
        if (shard->filling->pulls[index].state != PULL_IDLE) {
            ingestion_release(&shard->filling->pulls[index].ingestion);
        }
    }
    compressor_release(&shard->filling->compressor);
    pool_release(&shard->filling->request_pool);
}

void filling_adopt(struct shard *shard) {
    struct filling *filling = shard->filling;
    for (struct partition at = {0}; at.value < ring_partition_count(shard->ring); at.value++) {
        const bool is_new = replica_role(shard, at) != ROLE_HOLDER ||
                            (replica_is_filling(shard, at) && filling->partitions[at.value].state != FILLING_NOTHING);
        filling->partitions[at.value] = (struct filled_partition){.state = is_new ? FILLING_NEW : FILLING_NOTHING};
    }
    filling->wanted = 0;
    filling->bytes_received = 0;
    for (uint32_t index = 0; index < FILLING_PULLS; index++) {
        filling->pulls[index].phase = PULL_ABANDONED;
    }
}

const struct pull *filling_pull_of(const struct shard *shard, struct partition partition) {
    for (uint32_t index = 0; index < FILLING_PULLS; index++) {
        const struct pull *pull = &shard->filling->pulls[index];
        if (pull->state != PULL_IDLE && pull->ingestion.partition.value == partition.value) {
            return pull;
        }
    }
    return NULL;
}

bool filling_is_pulling(const struct shard *shard, struct partition partition) {
    return filling_pull_of(shard, partition) != NULL;
}

bool filling_is_wanted(const struct shard *shard, struct partition partition) {
    return shard->filling->partitions[partition.value].state >= FILLING_WANTED;
}

/* An exhausted disk may get room only through a move or a purge. Both need the syncs that a bootstrap holds up. */
static bool is_exhausted(const struct shard *shard) {
    return shard->load.disk.level == SPACE_EXHAUSTED;
}

bool filling_is_over(const struct shard *shard, struct partition partition) {
    return shard->filling->partitions[partition.value].attempts >= FILLING_ATTEMPTS_MAX || is_exhausted(shard);
}

/* A tree is unknown until an earlier drop of the partition has ended. */
static bool want(struct shard *shard, struct partition partition, struct member_index from) {
    if (trees_known(shard, partition) == NULL || filling_is_wanted(shard, partition) ||
        filling_is_over(shard, partition)) {
        return false;
    }
    shard->filling->partitions[partition.value].state = FILLING_WANTED;
    shard->filling->partitions[partition.value].source = from;
    shard->filling->wanted++;
    return true;
}

static void want_no_more(struct shard *shard, struct filled_partition *filled) {
    filled->state = FILLING_NOTHING;
    if (--shard->filling->wanted == 0) {
        exchange_hurry(shard);
    }
}

void filling_begin(struct shard *shard, struct partition partition) {
    if (shard->filling->partitions[partition.value].state == FILLING_NEW) {
        (void)want(shard, partition, shard->self);
    }
}

bool filling_begin_from(struct shard *shard, struct partition partition, struct member_index peer) {
    return ring_is_owner(shard->ring, partition, peer) && want(shard, partition, peer);
}

/* ---- pulling ---- */

/* Whoever is named; or, of the owners that reads ask, the first in reach, another one for each partition. */
bool filling_choose_source(const struct shard *shard, struct partition partition, struct member_index *ret_source) {
    const struct member_index *list = ring_preference(shard->ring, partition);
    uint32_t owners = ring_replica_count(shard->ring);
    struct member_index named = shard->filling->partitions[partition.value].source;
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

static uint64_t bytes_per_tick(const struct shard *shard) {
    const uint64_t rate = shard->filling->node_bytes_per_s;
    return rate == 0 ? UINT64_MAX : rate / shard->options.shard_count / (1000 / HEARTBEAT_MS) + 1;
}

static struct partition range_of(const struct pull *pull) {
    return pull->phase == PULL_NODES ? storage_nodes_of(pull->ingestion.partition) : pull->ingestion.partition;
}

static void ask(struct shard *shard, struct pull *pull) {
    if (shard->filling->debt_bytes >= bytes_per_tick(shard)) {
        pull->state = PULL_BLOCKED;
        return;
    }
    struct buffer *output = lane_output(shard, pull->peer, pull->ingestion.partition, 0);
    pull->state = PULL_ASKING;
    pull->asked = shard_now(shard);
    pull->number = shard->next_request++;
    if (output != NULL) {
        message_encode_fill(output, &(struct message_fill){range_of(pull), pull->number, pull->place});
    }
}

/* A pull ends instead of waiting for room, because its unused tree nodes cannot be swept before that. */
static bool lacks_room(const struct shard *shard) {
    return shard->load.memory_is_short || is_exhausted(shard);
}

static void pull_next(struct shard *shard, struct pull *pull) {
    struct filling *filling = shard->filling;
    uint32_t partitions = ring_partition_count(shard->ring);
    for (uint32_t step = 0; filling->wanted > 0 && !lacks_room(shard) && step < partitions; step++) {
        struct partition partition = {(uint16_t)((filling->next + step) % partitions)};
        struct filled_partition *filled = &filling->partitions[partition.value];
        struct member_index source;
        if (filled->state != FILLING_WANTED || filling_is_pulling(shard, partition)) {
            continue;
        }
        if (filling_choose_source(shard, partition, &source)) {
            *pull = (struct pull){.peer = source, .peer_run = peer_of(shard, source)->run, .alarm.ring = advance};
            pull->phase = PULL_NODES;
            ingestion_init(&pull->ingestion, partition, shard_wall(shard), &pull->alarm);
            filled->state = FILLING_COMING;
            filling->next = (partition.value + 1u) % partitions;
            ask(shard, pull);
            return;
        }
        if (!member_index_equal(filled->source, shard->self)) {
            want_no_more(shard, filled); /* its source is unreachable */
        }
    }
}

static void advance(struct shard *shard, struct alarm *alarm) {
    struct pull *pull = CONTAINER_OF(alarm, struct pull, alarm);
    struct filled_partition *filled = &shard->filling->partitions[pull->ingestion.partition.value];
    pull->phase = lacks_room(shard) || pull->ingestion.has_failed ? PULL_ABANDONED : pull->phase;
    const bool has_ended_range = pull->place == 0 || pull->phase == PULL_ABANDONED;
    if (pull->ingestion.count > 0 && (has_ended_range || ingestion_is_due(shard, &pull->ingestion))) {
        pull->state = ingestion_store_table(shard, &pull->ingestion) ? PULL_BUSY : PULL_BLOCKED;
    } else if (pull->phase < PULL_COMPLETE) {
        ask(shard, pull);
    } else {
        pull->state = PULL_IDLE;
        ingestion_release(&pull->ingestion);
        if (filled->state == FILLING_COMING) {
            filled->attempts += pull->phase == PULL_COMPLETE ? FILLING_ATTEMPTS_MAX : 1;
            want_no_more(shard, filled);
        }
        pull_next(shard, pull);
    }
}

/* A source that has restarted may have lost writes, and then reuses the versions of tree nodes. */
static bool is_source_alive(struct shard *shard, const struct pull *pull) {
    return peer_is_reachable(shard, pull->peer, pull->ingestion.partition) &&
           peer_of(shard, pull->peer)->run == pull->peer_run;
}

static void drop_waiting_partitions(struct shard *shard) {
    for (uint32_t index = 0; shard->filling->wanted > 0 && index < ring_partition_count(shard->ring); index++) {
        if (shard->filling->partitions[index].state == FILLING_WANTED) {
            want_no_more(shard, &shard->filling->partitions[index]);
        }
    }
}

void filling_beat(struct shard *shard) {
    if (is_exhausted(shard)) {
        drop_waiting_partitions(shard);
    }
    uint64_t *debt = &shard->filling->debt_bytes;
    *debt -= *debt < bytes_per_tick(shard) ? *debt : bytes_per_tick(shard);
    for (uint32_t index = 0; index < FILLING_PULLS; index++) {
        struct pull *pull = &shard->filling->pulls[index];
        const bool has_timed_out = shard_now(shard).ns >= instant_after_ms(pull->asked, FILLING_PATIENCE_MS).ns;
        if (pull->state == PULL_IDLE) {
            pull_next(shard, pull);
        } else if (pull->state == PULL_ASKING && (pull->phase == PULL_ABANDONED || has_timed_out)) {
            pull->phase =
                ++pull->timeouts < FILLING_ATTEMPTS_MAX && is_source_alive(shard, pull) ? pull->phase : PULL_ABANDONED;
            advance(shard, &pull->alarm);
        } else if (pull->state == PULL_BLOCKED) {
            advance(shard, &pull->alarm);
        }
    }
}

static bool awaits(struct shard *shard, const struct pull *pull, const struct peer *from,
                   const struct message_parcel *parcel) {
    return pull->state == PULL_ASKING && pull->number == parcel->pull && pull->phase != PULL_ABANDONED &&
           member_index_equal(pull->peer, from->member) && is_source_alive(shard, pull) &&
           range_of(pull).value == parcel->partition.value && (parcel->is_end || parcel->place_next > pull->place) &&
           parcel->placement_mark <= ring_placement_mark(shard->ring, pull->ingestion.partition);
}

void filling_on_parcel(struct shard *shard, const struct source *source, struct view body) {
    struct filling *filling = shard->filling;
    const struct instant begun = shard_clock(shard);
    struct message_parcel parcel;
    struct buffer unpacked = {0};
    const bool is_valid = source->lane != NULL && message_decode_parcel(body, &filling->compressor, &unpacked, &parcel);
    for (struct pull *pull = filling->pulls; is_valid && pull < filling->pulls + FILLING_PULLS; pull++) {
        if (!awaits(shard, pull, source->lane->peer, &parcel)) {
            continue;
        }
        if (!repair_space_take(shard, parcel.list.size, false)) {
            pull->phase = PULL_ABANDONED;
        } else {
            ingestion_add(shard, &pull->ingestion, &parcel);
            filling->bytes_received += parcel.list.size;
            filling->debt_bytes += parcel.list.size;
            pull->place = parcel.is_end ? 0 : parcel.place_next;
            pull->range_bytes = parcel.is_end ? 0 : pull->range_bytes + parcel.list.size;
            pull->range_batches = parcel.is_end ? 0 : pull->range_batches + 1;
            pull->phase += parcel.is_end ? 1 : 0;
            pull->state = PULL_BUSY;
            const uint64_t rest_ns = load_rest_ns(shard, LOAD_FILLING, shard_clock(shard).ns - begun.ns);
            timers_schedule(&shard->timers, &pull->alarm.timer, instant_after_ns(shard_now(shard), rest_ns));
        }
    }
    buffer_release(&unpacked);
}

/* ---- at the source, which keeps no state between two batches ---- */

bool filling_may_serve(const struct shard *shard, struct partition range, struct member_index peer) {
    const struct partition partition = storage_keys_of(range);
    return range.value <= storage_nodes_of(partition).value && partition.value < ring_partition_count(shard->ring) &&
           replica_role(shard, partition) == ROLE_HOLDER && ring_is_owner(shard->ring, partition, shard->self) &&
           ring_is_holder(shard->ring, partition, peer) && peer_is_reachable(shard, peer, partition);
}

static void send_parcel(struct shard *shard, const struct fill_request *request, const struct scan_page *page) {
    struct filling *filling = shard->filling;
    const struct partition partition = storage_keys_of(request->fill.partition);
    struct view latest = VIEW("");
    struct buffer list = {0};
    for (uint32_t index = 0; index < page->count; index++) {
        const struct storage_scanned *at = &page->records[index];
        struct parcel_object item = {at->key, at->record};
        if (storage_holds_nodes(request->fill.partition)) {
            parcel_add(&list, &item);
        } else if (replica_scanned_object(shard, at, &item.object)) {
            parcel_add(&list, &item);
            latest = unsynced_batches_later_key(shard, latest, at->key);
            filling->objects_sent++;
        }
    }
    const struct message_parcel parcel = {
        .partition = request->fill.partition,
        .pull = request->fill.pull,
        .placement_mark = ring_placement_mark(shard->ring, partition),
        .fence = label_of(shard, partition, LABEL_FIRST),
        .is_end = page->is_end,
        .place_next = page->is_end ? UINT64_MAX : page->next_hash,
        .list = buffer_view(&list),
    };
    /* It takes the connection for large messages, so that no client's request waits behind it. */
    struct buffer *output = key_lane_output(shard, latest, request->peer, partition, BULK_BYTES + parcel.list.size);
    const size_t before = output == NULL ? 0 : buffer_size(output);
    if (output != NULL && message_encode_parcel(output, &parcel, &filling->compressor)) {
        filling->bytes_sent += buffer_size(output) - before;
    }
    buffer_release(&list);
}

static void on_scanned(struct shard *shard, const struct scan_page *page) {
    struct fill_request *request = (struct fill_request *)(uintptr_t)page->id;
    if (page->status == STORAGE_FOUND && filling_may_serve(shard, request->fill.partition, request->peer)) {
        const struct instant begun = shard_clock(shard);
        send_parcel(shard, request, page);
        shard->filling->batch_ns = (7 * shard->filling->batch_ns + shard_clock(shard).ns - begun.ns) / 8;
    }
    pool_give(&shard->filling->request_pool, request);
    shard->filling->request_count--;
}

static void serve(struct shard *shard, struct alarm *alarm) {
    struct fill_request *request = CONTAINER_OF(alarm, struct fill_request, alarm);
    enum { PAGES_PER_BATCH = 4 };
    const struct scan_range range = {STORAGE_OBJECTS,
                                     request->fill.partition,
                                     request->fill.place_from,
                                     UINT64_MAX,
                                     PAGES_PER_BATCH * shard->options.scan_records,
                                     FILLING_SCAN_BYTES};
    if (!filling_may_serve(shard, request->fill.partition, request->peer) ||
        !sending_scan_begin(shard, &range, on_scanned, (uintptr_t)request)) {
        on_scanned(shard, &(struct scan_page){.id = (uintptr_t)request, .status = STORAGE_ERROR});
    }
}

/* A new replica coordinates no requests yet, so only its sources can see that clients are slowed down. However many
 * batches are waiting, each must be sent before its target gives up. */
static struct instant reserve_turn(struct shard *shard) {
    struct filling *filling = shard->filling;
    const struct instant turn = filling->serves_from.ns > shard_now(shard).ns ? filling->serves_from : shard_now(shard);
    if (turn.ns < instant_after_ms(shard_now(shard), FILLING_PATIENCE_MS / 4).ns) {
        filling->serves_from = instant_after_ns(turn, load_rest_ns(shard, LOAD_BOOTSTRAP_SOURCE, filling->batch_ns));
    }
    return turn;
}

void filling_on_fill(struct shard *shard, const struct source *source, struct view body) {
    struct filling *filling = shard->filling;
    struct message_fill fill;
    if (source->lane != NULL && message_decode_fill(body, &fill) && filling->request_count < FILLING_REQUESTS_MOST) {
        struct fill_request *request = pool_take(&filling->request_pool);
        *request = (struct fill_request){.alarm.ring = serve, .peer = source->lane->peer->member, .fill = fill};
        filling->request_count++;
        timers_schedule(&shard->timers, &request->alarm.timer, reserve_turn(shard));
    }
}

/* ---- for those who look ---- */

void filling_figures(const struct shard *shard, const struct figure_list *list) {
    const struct filling *filling = shard->filling;
    figure_level(list, VIEW("gramme_partitions_wanted"), filling->wanted);
    figure_count(list, VIEW("gramme_filling_ingested"), shard->replica->ingested);
    figure_count(list, VIEW("gramme_filling_objects"), filling->objects_sent);
    figure_count(list, VIEW("gramme_filling_bytes"), filling->bytes_sent);
}
