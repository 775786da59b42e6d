#include "links/lane.h"

#include "base/limits.h"
#include "links/addresses.h"
#include "links/detection.h"
#include "links/keepalive.h"
#include "links/path.h"
#include "links/tunnel.h"
#include "shared/shard_state.h"
#include "wire/links/unheard_message.h"

/* Heartbeats in which a pause is forgotten, but for a third of it: thirteen seconds. */
enum { PAUSE_FADES = 128 };

static alarm_handler on_later;

struct peer *peer_of(struct shard *shard, struct member_index member) {
    return &shard->peers[member.value];
}

static bool is_in_handshake(const struct link *link) {
    return link->state != LINK_DIALING && link->state != LINK_UP;
}

static bool lane_is_up(const struct lane *lane) {
    return lane != NULL && lane->link != NULL && lane->link->state == LINK_UP && !lane->link->is_refused;
}

static bool lane_is_reachable(const struct lane *lane) {
    return lane_is_up(lane) && !lane->link->silent;
}

static uint32_t peer_shards(const struct shard *shard, const struct peer *peer) {
    return peer->shard_count != 0 ? peer->shard_count : shard->options.shard_count;
}

uint32_t peer_shard_count(const struct shard *shard, struct member_index member) {
    return peer_shards(shard, &shard->peers[member.value]);
}

uint32_t peer_shard_of(const struct shard *shard, struct member_index member, struct partition partition) {
    return partition_shard(partition, peer_shard_count(shard, member));
}

/* The lane of short messages to that shard of the member's which holds the partition; NULL: there is none. */
static struct lane *lane_to(const struct shard *shard, struct member_index member, struct partition partition) {
    return shard->peers[member.value].lanes[0][peer_shard_of(shard, member, partition)];
}

bool peer_still_answers(const struct shard *shard, struct member_index member, struct partition partition) {
    return member_index_equal(member, shard->self) || lane_is_reachable(lane_to(shard, member, partition));
}

bool peer_is_silent(const struct shard *shard, struct member_index member, struct partition partition) {
    const struct lane *lane = lane_to(shard, member, partition);
    const struct link *link = lane != NULL ? lane->link : NULL;
    return link != NULL && link->state == LINK_UP && link->silent && !link->is_refused;
}

bool peer_is_reachable(const struct shard *shard, struct member_index member, struct partition partition) {
    return peer_still_answers(shard, member, partition) && !peer_is_leaving(&shard->peers[member.value]);
}

bool peer_is_heard(const struct shard *shard, const struct peer *peer) {
    for (uint32_t index = 0; index < peer_shards(shard, peer); index++) {
        if (lane_is_reachable(peer->lanes[0][index])) {
            return true;
        }
    }
    return false;
}

uint64_t peer_round_trip_ns(const struct shard *shard, struct member_index member) {
    return shard->peers[member.value].round_trip_ns;
}

/* One ping that waited out a pause must not make the peer look distant, so the estimate rises slowly. */
static void peer_observe_round_trip(struct peer *peer, uint64_t ns) {
    uint64_t before = peer->round_trip_ns;
    uint64_t bound = before == 0 ? NS_PER_S : before + before / 4 + NS_PER_MS;
    peer->round_trip_ns = (ns < bound ? ns : bound) | 1;
    peer->health.round_trips_ns += ns;
    peer->health.round_trips++;
}

uint64_t lanes_bytes_received_from(const struct shard *shard, struct region region) {
    uint64_t bytes = 0;
    for (struct member_index member = {0}; member.value < ring_member_count(shard->ring); member.value++) {
        bytes +=
            ring_region_of(shard->ring, member).value == region.value ? shard->peers[member.value].bytes_received : 0;
    }
    return bytes;
}

struct release peer_release(const struct shard *shard, struct member_index member) {
    return member_index_equal(member, shard->self) ? release_of_this_build() : shard->peers[member.value].release;
}

enum peer_refusal peer_recent_refusal(const struct shard *shard, struct member_index member) {
    const struct peer *peer = &shard->peers[member.value];
    return shard_now(shard).ns < peer->refused_until.ns ? peer->refusal : REFUSAL_NONE;
}

bool peer_first_is_reachable(const struct shard *shard, struct member_index member) {
    return lane_is_reachable(shard->peers[member.value].lanes[0][0]);
}

bool peer_first_is_up(const struct shard *shard, struct member_index member) {
    const struct lane *lane = shard->peers[member.value].lanes[0][0];
    return lane != NULL && lane->link != NULL && lane->link->state == LINK_UP;
}

bool peer_is_alive(const struct shard *shard, struct member_index member) {
    const struct peer *peer = &shard->peers[member.value];
    bool is_self = member_index_equal(member, shard->self);
    return is_self ? !shard->is_leaving : peer_is_heard(shard, peer) && !peer_is_leaving(peer);
}

bool peer_is_impaired(const struct shard *shard, struct member_index member) {
    return shard->peers[member.value].impaired_until.ns != 0;
}

bool peer_yields(const struct shard *shard, struct member_index member, struct partition partition) {
    if (!peer_is_impaired(shard, member)) {
        return false;
    }
    const struct member_index *replicas = ring_preference(shard->ring, partition);
    const uint32_t count = ring_replica_count(shard->ring);
    uint32_t impaired = 0;
    bool has_healthy = false;
    for (uint32_t place = 0; place < count; place++) {
        impaired += peer_is_impaired(shard, replicas[place]) ? 1 : 0;
        has_healthy |= !peer_is_impaired(shard, replicas[place]) && peer_is_alive(shard, replicas[place]);
    }
    return has_healthy && 2 * impaired < count;
}

void peer_observe_latency(struct peer *peer, uint64_t took_ns) {
    /* A quantile by unequal steps: up 19 of a unit when above, down 1 when below, balances where 5 % lie above. */
    uint64_t unit = peer->latency_p95_ns / 256 + NS_PER_US / 4;
    if (took_ns > peer->latency_p95_ns) {
        peer->latency_p95_ns += 19 * unit;
    } else if (peer->latency_p95_ns > unit) {
        peer->latency_p95_ns -= unit;
    }
}

bool lanes_clock_is_off(const struct shard *shard) {
    uint32_t heard = 0;
    uint32_t off = 0;
    for (size_t index = 0; index < ring_member_count(shard->ring); index++) {
        const struct peer *peer = &shard->peers[index];
        if (index == shard->self.value || !peer->has_wall_offset || !peer_is_alive(shard, peer->member)) {
            continue;
        }
        heard++;
        int64_t offset_ms = peer->wall_offset_ms < 0 ? -peer->wall_offset_ms : peer->wall_offset_ms;
        off += offset_ms > CLOCK_SKEW_LIMIT_MS ? 1 : 0;
    }
    return off * 2 > heard + 1;
}

uint32_t lanes_awaited_members(const struct shard *shard) {
    uint32_t count = 0;
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        count += ring_is_awaited(shard->ring, (struct member_index){index}) ? 1 : 0;
    }
    return count;
}

uint32_t lanes_reachable_members(const struct shard *shard) {
    uint32_t count = 0;
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        struct member_index member = {index};
        count += ring_is_awaited(shard->ring, member) && peer_is_alive(shard, member) ? 1 : 0;
    }
    return count;
}

void lanes_note_return(struct shard *shard) {
    if (lanes_reachable_members(shard) == (shard->is_leaving ? 0 : 1)) {
        shard->linked_by = instant_after_ms(shard_now(shard), RELINK_MS);
    }
}

bool lanes_are_coming_up(const struct shard *shard) {
    return shard_now(shard).ns < shard->linked_by.ns;
}

bool lanes_reach_all(const struct shard *shard) {
    return lanes_reachable_members(shard) == lanes_awaited_members(shard);
}

struct member_index lanes_primary(const struct shard *shard, struct partition partition, bool *ret_is_served) {
    const struct member_index *list = ring_preference(shard->ring, partition);
    for (uint32_t place = 0; place < ring_replica_count(shard->ring); place++) {
        if (peer_is_alive(shard, list[place]) && !peer_yields(shard, list[place], partition)) {
            *ret_is_served = true;
            return list[place];
        }
    }
    *ret_is_served = false;
    return list[0];
}

bool lanes_is_primary(const struct shard *shard, struct partition partition) {
    bool is_served;
    return member_index_equal(lanes_primary(shard, partition, &is_served), shard->self);
}

/* ---- links ---- */

struct link *link_new(struct shard *shard, struct lane *lane, enum link_state state) {
    struct link *link = pool_take(&shard->link_pool);
    link->lane = lane;
    link->state = state;
    link->since = shard_now(shard);
    link->last_heard = shard_now(shard);
    link->last_sent = shard_now(shard);
    link->probe_at = instant_after_ms(shard_now(shard), PROBE_MS);
    link->reader = (struct frame_reader){0};
    list_init(&link->carried);
    list_push_back(&shard->links, &link->all);
    return link;
}

static void link_free(struct shard *shard, struct link *link) {
    if (link->knocks != NULL) {
        link->knocks->knock = NULL;
    }
    list_remove(&link->all);
    frame_reader_release(&link->reader);
    buffer_release(&link->output);
    buffer_release(&link->own_hello);
    buffer_release(&link->peer_hello);
    pool_give(&shard->link_pool, link);
}

void link_end(struct shard *shard, struct link *link, const char *why) {
    const struct lane *lane = link->lane;
    const bool was_up = link->state == LINK_UP;
    tunnels_lose_carrier(shard, link);
    if (lane != NULL) {
        path_remove(shard, link);
    }
    if (link->tunnel != NULL) {
        tunnel_free(shard, link->tunnel);
    }
    link_free(shard, link);
    if (lane != NULL && was_up) {
        shard_trace_peer(shard, TRACE_LINK_DOWN, lane->peer->member, why);
        shard->up.peer_lost(shard, lane->peer->member);
    }
}

void link_abandon(struct shard *shard, struct link *link, const char *why) {
    if (link->tunnel == NULL) {
        shard->options.driver.link_close(shard->options.driver.self, link);
    }
    link_end(shard, link, why);
}

void link_take_over(struct shard *shard, struct link *link, struct link *before) {
    ENSURE(link->tunnel == NULL && list_empty(&link->carried) && link->lane == before->lane);
    ENSURE(before == before->lane->link && before->tunnel != NULL);
    tunnel_free(shard, before->tunnel);
    const struct link own = *link;
    *link = *before;
    link->handle = own.handle;
    link->all = own.all;
    link->is_proved = own.is_proved;
    link->awake = own.awake;
    link->reader = own.reader;
    link->output = own.output;
    link->own_hello = own.own_hello;
    link->peer_hello = own.peer_hello;
    link->last_heard = shard_now(shard);
    link->is_missed = false;
    link->wanted_at = (struct instant){0};
    list_init(&link->carried);
    link_wake(shard, link);
    buffer_append_view(&link->output, buffer_view(&before->output));
    link->lane->link = link;
    link_free(shard, before);
}

void link_refuse(struct shard *shard, struct link *link, struct member_index member, const char *why) {
    shard_trace_peer(shard, TRACE_REFUSED, member, why);
    link_abandon(shard, link, why);
}

void link_wake(struct shard *shard, struct link *link) {
    link->last_sent = shard_now(shard);
    if (link->awake) {
        return;
    }
    link->awake = true;
    struct link *socket = link->tunnel == NULL ? link : link->tunnel->carrier;
    if (socket == link || (socket != NULL && !socket->awake)) {
        socket->awake = true;
        shard->options.driver.link_wake(shard->options.driver.self, socket);
    }
}

/* Words that waited (in a stopped process's socket, on a slow path) make the peer's clock look late: the greatest
 * offset is the truest. It fades, slowly, since clocks drift.
 *
 * In a turn in which a script ran for long, words come that were said after the turn's own time. By that, the peer's
 * clock would look early, and for many minutes all that it asks for would seem too old. */
static void peer_observe_time(struct shard *shard, struct peer *peer, struct instant theirs) {
    const int64_t fade_ppm = 500;
    int64_t offset_ns = (int64_t)theirs.ns - (int64_t)shard_clock(shard).ns;
    int64_t since_us = (int64_t)((shard_now(shard).ns - peer->time_offset_at.ns) / NS_PER_US);
    int64_t faded_ns = peer->time_offset_ns - since_us * fade_ppm / 1000;
    if (!peer->has_time_offset || offset_ns >= faded_ns) {
        peer->has_time_offset = true;
        peer->time_offset_ns = offset_ns;
        peer->time_offset_at = shard_now(shard);
    }
}

/* A machine that was suspended has a clock that stood still. Its answer to what was said at `probed` came later than
 * that: so the offset is less than the two tell, however slow the path is; unless our own clock stood still since. */
static void peer_bound_time(struct shard *shard, struct peer *peer, struct instant theirs, struct instant probed) {
    int64_t most_ns = (int64_t)theirs.ns - (int64_t)probed.ns;
    if (peer->time_offset_ns > most_ns && probed.ns >= peer->time_offset_at.ns) {
        peer->time_offset_ns = most_ns;
        peer->time_offset_at = shard_now(shard);
    }
}

uint64_t peer_age_ns(const struct shard *shard, const struct peer *peer, struct instant sent) {
    /* Within a turn this thread may have stood still, and what it reads now have waited. */
    int64_t their_now_ns = (int64_t)shard_clock(shard).ns + peer->time_offset_ns;
    int64_t age_ns = their_now_ns - (int64_t)sent.ns;
    return peer->has_time_offset && age_ns > 0 ? (uint64_t)age_ns : 0;
}

void peer_observe_clocks(struct shard *shard, struct peer *peer, const struct message_ping *clocks) {
    peer_observe_time(shard, peer, clocks->now);
    clocks_hear(shard, peer, clocks);
}

uint64_t peer_patience_ms(const struct peer *peer) {
    uint64_t ms = 2 * peer->pause_ns / NS_PER_MS;
    return ms < SILENCE_MS ? SILENCE_MS : ms > SILENCE_MOST_MS ? SILENCE_MOST_MS : ms;
}

static void peer_observe_pause(struct peer *peer, uint64_t ns) {
    peer->pause_ns = ns > peer->pause_ns ? ns : peer->pause_ns;
}

/* After a pause of this node, the peer's reports arrive all at once, and so span no time. */
static bool is_one_way(const struct shard *shard, const struct link *link) {
    return keepalive_unheard_ns(shard, link) > KEEPALIVE_MISSED_MS * NS_PER_MS;
}

void link_heard(struct shard *shard, struct link *link, size_t bytes) {
    link->pinged_at = (struct instant){0};
    link->is_missed = false;
    enum { PING_AND_PONG_BYTES = 104 };
    link->used_at = bytes > PING_AND_PONG_BYTES ? shard_now(shard) : link->used_at;
    if (link->lane != NULL && link->state == LINK_UP) {
        link->lane->peer->bytes_received += bytes;
        peer_observe_pause(link->lane->peer, shard_now(shard).ns - link->last_heard.ns);
    }
    link->last_heard = shard_now(shard);
    if (link->lane != NULL && link->state == LINK_UP && !link->is_refused) {
        detection_heard(shard, link->lane->peer->member);
    }
    if (link->silent && !is_one_way(shard, link)) {
        lanes_note_return(shard);
        link->silent = false;
        shard_trace_peer(shard, TRACE_PEER_HEARD, link->lane->peer->member, NULL);
    }
}

/* ---- lanes ---- */

struct lane *lane_get(struct shard *shard, struct peer *peer, bool is_bulk, uint16_t peer_shard) {
    struct lane **place = &peer->lanes[is_bulk ? 1 : 0][peer_shard];
    if (*place == NULL) {
        struct lane *lane = pool_take(&shard->lane_pool);
        lane->peer = peer;
        lane->is_bulk = is_bulk;
        lane->peer_shard = peer_shard;
        path_init(lane);
        list_push_back(&shard->lanes, &lane->all);
        *place = lane;
    }
    return *place;
}

void lanes_dial_now(struct shard *shard, struct member_index member) {
    struct peer *peer = peer_of(shard, member);
    for (uint32_t place = 0; place < 2 * LIMIT_SHARDS; place++) {
        struct lane *lane = peer->lanes[place / LIMIT_SHARDS][place % LIMIT_SHARDS];
        if (lane != NULL) {
            path_dial_now(shard, lane);
        }
    }
}

void lanes_dial_from_all_shards(struct shard *shard, struct member_index member) {
    lanes_dial_now(shard, member);
    for (uint32_t to = 0; to < shard->options.shard_count; to++) {
        if (to != shard->options.shard_index) {
            struct buffer *output = mail_output(shard, to);
            const size_t frame = frame_begin(output, MESSAGE_DIAL);
            write_u16(output, member.value);
            frame_end(output, frame);
        }
    }
}

void lanes_on_dial(struct shard *shard, const struct source *source, struct view body) {
    struct reader reader = reader_of(body);
    if (source->lane == NULL) {
        lanes_dial_now(shard, (struct member_index){read_u16(&reader)});
    }
}

struct partition lanes_path(const struct shard *shard) {
    for (struct partition partition = {0}; partition.value < ring_partition_count(shard->ring); partition.value++) {
        if (shard_of_partition(shard, partition) == shard->options.shard_index) {
            return partition;
        }
    }
    return (struct partition){0};
}

void peer_want_lanes(struct shard *shard, struct peer *peer) {
    struct node_id own = ring_member(shard->ring, shard->self)->id;
    if (node_id_compare(peer->id, own) <= 0) {
        return;
    }
    uint32_t theirs = peer_shards(shard, peer);
    bool wanted[LIMIT_SHARDS] = {false};
    bool has_partitions[LIMIT_SHARDS] = {false};
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        struct partition partition = {(uint16_t)index};
        if (shard_of_partition(shard, partition) == shard->options.shard_index) {
            wanted[partition_shard(partition, theirs)] = true;
        }
        has_partitions[partition_shard(partition, theirs)] = true;
    }
    wanted[partition_shard(lanes_path(shard), theirs)] = true;
    for (uint32_t index = 0; shard_is_first(shard) && index < theirs; index++) {
        wanted[index] = wanted[index] || !has_partitions[index];
    }
    for (uint16_t index = 0; index < LIMIT_SHARDS; index++) {
        for (int is_bulk = 0; is_bulk < 2; is_bulk++) {
            struct lane *lane = peer->lanes[is_bulk][index];
            if (wanted[index] && (lane == NULL || !lane->dialed_here)) {
                lane = lane_get(shard, peer, is_bulk == 1, index);
                lane->dialed_here = true;
                path_dial_now(shard, lane);
            } else if (!wanted[index] && lane != NULL && lane->dialed_here) {
                lane->dialed_here = false;
            }
        }
    }
}

uint16_t lanes_run_tag(uint64_t run) {
    return (uint16_t)hash64(view_of(&run, sizeof(run)), 0);
}

void lanes_init(struct shard *shard) {
    shard->later.ring = on_later;
    size_t members = shard_member_capacity(shard);
    pool_init(&shard->lane_pool, sizeof(struct lane), 16);
    pool_init(&shard->link_pool, sizeof(struct link), 16);
    pool_init(&shard->tunnel_pool, sizeof(struct tunnel), 16);
    list_init(&shard->lanes);
    list_init(&shard->links);
    shard->peers = ARENA_ZEROED(&shard->permanent, struct peer, members);
    for (uint16_t index = 0; index < members; index++) {
        shard->peers[index].member = (struct member_index){index};
    }
    lanes_adopt(shard);
}

static void peer_end_lanes(struct shard *shard, struct peer *peer, const char *why) {
    for (uint32_t place = 0; place < 2 * LIMIT_SHARDS; place++) {
        struct lane *lane = peer->lanes[place / LIMIT_SHARDS][place % LIMIT_SHARDS];
        if (lane == NULL) {
            continue;
        }
        lane->dialed_here = false;
        path_stop(shard, lane, why);
        if (lane->link != NULL && lane->link->state == LINK_UP && !lane->link->is_refused) {
            lane->link->is_refused = true; /* it is told why, and ends soon */
            lane->link->since = shard_now(shard);
            tunnels_lose_carrier(shard, lane->link);
            shard_trace_peer(shard, TRACE_LINK_DOWN, peer->member, why);
            shard->up.peer_lost(shard, peer->member);
        } else if (lane->link != NULL && is_in_handshake(lane->link)) {
            link_abandon(shard, lane->link, why);
        }
    }
}

void lanes_adopt(struct shard *shard) {
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        struct peer *peer = &shard->peers[index];
        if (index == shard->self.value || !ring_is_awaited(shard->ring, peer->member)) {
            peer_end_lanes(shard, peer, "no longer a member");
        } else if (peer->latency_p95_ns == 0) {
            peer->id = ring_member(shard->ring, peer->member)->id;
            peer->latency_p95_ns = 2 * NS_PER_MS;
            peer_want_lanes(shard, peer);
        }
    }
    clocks_compare(shard);
}

void lanes_release(struct shard *shard) {
    struct list_node *node;
    while ((node = list_first(&shard->links)) != NULL) {
        link_free(shard, CONTAINER_OF(node, struct link, all));
    }
    pool_release(&shard->tunnel_pool);
    pool_release(&shard->link_pool);
    pool_release(&shard->lane_pool);
}

/* ---- knocking ---- */

static void peer_knock(struct shard *shard, struct peer *peer) {
    struct link *link = link_new(shard, NULL, LINK_DIALING);
    const char *address = addresses_dial(shard, peer->member, peer->knock_dials++);
    link->knocks = peer;
    peer->knock = link;
    shard->options.driver.link_dial(shard->options.driver.self, link, address);
}

/* One that is to dial this node and does not may not know where it is. */
static void peer_look_for(struct shard *shard, struct peer *peer) {
    struct node_id own = ring_member(shard->ring, shard->self)->id;
    struct instant now = shard_now(shard);
    bool is_missed = !member_index_equal(peer->member, shard->self) && ring_is_awaited(shard->ring, peer->member) &&
                     node_id_compare(peer->id, own) < 0 && !peer_first_is_up(shard, peer->member);
    if (!is_missed) {
        peer->knock_backoff_ms = 0;
        peer->knock_dials = 0;
        return;
    }
    if (peer->knock_backoff_ms == 0) {
        peer->knock_backoff_ms = KNOCK_LEAST_MS;
        /* After a start, elections wait for the connections. */
        peer->knock_at = instant_after_ms(now, peer->run == 0 ? 0 : KNOCK_LEAST_MS);
    }
    if (peer->knock == NULL && now.ns >= peer->knock_at.ns && !shard->is_rolled_back) {
        peer_knock(shard, peer);
        peer->knock_at = instant_after_ms(now, peer->knock_backoff_ms);
        peer->knock_backoff_ms =
            peer->knock_backoff_ms * 2 > KNOCK_MOST_MS ? KNOCK_MOST_MS : peer->knock_backoff_ms * 2;
    }
}

/* ---- words of the links themselves ---- */

static void link_say_ping(struct shard *shard, struct link *link, enum message_kind kind, struct instant echo) {
    struct message_ping ping = {
        .wall = shard->machine_wall, .now = shard_clock(shard), .echo = echo, .requests = shard->load.requests};
    ping.wall.ms +=
        (ping.now.ns - shard_now(shard).ns) / NS_PER_MS; /* both clocks as of now, even late in a long turn */
    ping.knows_median = shard->median_clock.source == MEDIAN_COMPUTED;
    ping.correction_ms = (int64_t)shard_wall(shard).ms - (int64_t)shard->machine_wall.ms;
    link_wake(shard, link);
    message_encode_ping(&link->output, kind, &ping, link->version);
}

bool link_take_ping(struct shard *shard, struct link *link, const struct frame *frame) {
    struct message_ping ping;
    if (!message_decode_ping(frame, &ping)) {
        shard_trace_peer(shard, TRACE_REFUSED, link->lane->peer->member,
                         "received a ping that does not match the negotiated protocol version");
        link_abandon(shard, link, "protocol version mismatch");
        return false;
    }
    link->lane->peer->requests = ping.requests;
    peer_observe_clocks(shard, link->lane->peer, &ping);
    if (frame->kind == MESSAGE_PONG) {
        if (link->probed.ns != 0) {
            peer_bound_time(shard, link->lane->peer, ping.now, link->probed);
        }
        link->probed = (struct instant){0};
        if (ping.echo.ns != 0 && ping.echo.ns <= shard_now(shard).ns && !link->lane->is_bulk) {
            link->lane->peer->echo_ns = shard_now(shard).ns - ping.echo.ns;
            link->lane->peer->echoed = shard_now(shard);
        }
        if (link->probed_again.ns != 0 && ping.echo.ns >= link->probed_again.ns) {
            /* The earlier pings will get no answer: a peer skips them while its output is full. */
            link->pings_open = 0;
            link->timed_pongs = 0;
        }
        if (link->timed_pongs > 0 && --link->timed_pongs == 0) {
            peer_observe_round_trip(link->lane->peer, shard_now(shard).ns - link->timed_at.ns);
        }
        link->pings_open -= link->pings_open > 0 ? 1 : 0;
        link->pong_due_since = link->pings_open > 0 ? shard_clock(shard) : (struct instant){0};
        link->pongs_awaited -= link->pongs_awaited > 0 ? 1 : 0;
    } else if (buffer_size(&link->output) < LINK_OUTPUT_MOST) {
        link_say_ping(shard, link, MESSAGE_PONG, ping.now);
    }
    return true;
}

/* ---- output ---- */

static struct buffer *output_of(struct shard *shard, struct link *link) {
    if (shard->is_rolled_back || buffer_size(&link->output) > LINK_OUTPUT_MOST) {
        return NULL; /* it takes in nothing: as good as out of reach */
    }
    link_wake(shard, link);
    link->used_at = shard_now(shard);
    return &link->output;
}

struct buffer *lane_open_output(struct shard *shard, struct lane *lane, size_t bytes) {
    struct peer *peer = lane->peer;
    if (bytes >= BULK_BYTES && lane_is_reachable(peer->lanes[1][lane->peer_shard])) {
        lane = peer->lanes[1][lane->peer_shard];
    }
    return lane_is_reachable(lane) ? output_of(shard, lane->link) : NULL;
}

struct buffer *lane_output(struct shard *shard, struct member_index member, struct partition partition, size_t bytes) {
    struct lane *lane = lane_to(shard, member, partition);
    return lane == NULL ? NULL : lane_open_output(shard, lane, bytes);
}

struct buffer *lane_output_even_silent(struct shard *shard, struct member_index member, struct partition partition) {
    const struct lane *lane = lane_to(shard, member, partition);
    return lane_is_up(lane) ? output_of(shard, lane->link) : NULL;
}

static struct link *link_to(const struct shard *shard, struct member_index member, struct partition partition) {
    const struct lane *lane = lane_to(shard, member, partition);
    return lane_is_reachable(lane) ? lane->link : NULL;
}

bool lane_is_awake(const struct shard *shard, struct member_index member, struct partition partition) {
    const struct link *link = link_to(shard, member, partition);
    return link != NULL && link->awake;
}

static struct buffer *lane_open_output_later(struct shard *shard, struct lane *lane, size_t bytes, uint32_t ms) {
    struct link *link = lane_is_reachable(lane) ? lane->link : NULL;
    bool may_wait =
        link != NULL && !link->awake && !shard->is_rolled_back && buffer_size(&link->output) + bytes < LATER_BYTES_MOST;
    if (!may_wait) {
        return lane_open_output(shard, lane, bytes);
    }
    link->has_later = true;
    const struct instant due = instant_after_ms(shard_now(shard), ms);
    if (!timer_is_scheduled(&shard->later.timer) || due.ns < shard->later.timer.due.ns) {
        timers_schedule(&shard->timers, &shard->later.timer, due);
    }
    return &link->output;
}

struct buffer *lane_output_within(struct shard *shard, struct member_index member, struct partition partition,
                                  size_t bytes, uint32_t ms) {
    struct lane *lane = lane_to(shard, member, partition);
    return lane == NULL ? NULL : lane_open_output_later(shard, lane, bytes, ms);
}

struct buffer *lane_output_later(struct shard *shard, struct member_index member, struct partition partition,
                                 size_t bytes) {
    return lane_output_within(shard, member, partition, bytes, LATER_MS);
}

static void on_later(struct shard *shard, struct alarm *alarm) {
    (void)alarm;
    LIST_FOR_EACH (struct link, link, all, &shard->links) {
        if (link->has_later) {
            link->has_later = false;
            link_wake(shard, link);
        }
    }
}

struct buffer *lane_first_output(struct shard *shard, struct member_index member) {
    struct lane *lane = peer_of(shard, member)->lanes[0][0];
    return lane == NULL ? NULL : lane_open_output(shard, lane, 0);
}

struct buffer *source_output(struct shard *shard, const struct source *source, size_t bytes) {
    if (source->lane == NULL) {
        return mail_output(shard, source->shard);
    }
    if (source->lane->generation != source->generation) {
        return NULL; /* whoever asked has lost its link since, and knows it */
    }
    struct lane *small = source->lane->peer->lanes[0][source->lane->peer_shard];
    bool is_large = bytes >= BULK_BYTES && lane_is_reachable(source->lane->peer->lanes[1][source->lane->peer_shard]);
    if (lane_is_reachable(small) || (small != NULL && is_large)) {
        return source->is_patient ? lane_open_output_later(shard, small, bytes, LATER_MS)
                                  : lane_open_output(shard, small, bytes);
    }
    /* Whoever stood still for a while reads on where it stopped, and waits for what it had asked. The link by which it
     * did may be the only one that it was heard on since. */
    struct lane *up = lane_is_reachable(source->lane) || !lane_is_up(small) ? source->lane : small;
    return lane_is_up(up) ? output_of(shard, up->link) : NULL;
}

bool source_is_heard(const struct source *source) {
    const struct lane *lane = source->lane;
    return lane == NULL || (lane->generation == source->generation &&
                            (lane_is_reachable(lane) || lane_is_reachable(lane->peer->lanes[0][lane->peer_shard])));
}

struct buffer *mail_output(struct shard *shard, uint32_t to_shard) {
    struct mailbox *mailbox = &shard->mailboxes[to_shard];
    if (!mailbox->awake) {
        mailbox->awake = true;
        shard->options.driver.mail_wake(shard->options.driver.self, to_shard);
    }
    return &mailbox->output;
}

/* ---- time ---- */

void link_ping(struct shard *shard, struct link *link) {
    if (link->pings_open == 0) {
        link->probed = link->pong_due_since = shard_clock(shard);
    }
    const bool is_probe = link->pings_open == 0 || link->probe_at.ns <= shard_now(shard).ns;
    const uint64_t period_ms = ring_is_local(shard->ring, link->lane->peer->member) ? LOCAL_PROBE_MS : PROBE_MS;
    link->probe_at = is_probe ? instant_after_ms(shard_now(shard), period_ms) : link->probe_at;
    link->probed_again = is_probe && link->pings_open > 0 ? shard_clock(shard) : (struct instant){0};
    link_say_ping(shard, link, MESSAGE_PING, (struct instant){0});
    link->pings_open++;
    link->pinged_at = link->pinged_at.ns != 0 ? link->pinged_at : shard_clock(shard);
    if (link->timed_pongs == 0 && !link->lane->is_bulk) { /* on a bulk link, a ping may wait behind megabytes */
        link->timed_pongs = link->pings_open;
        link->timed_at = shard_now(shard);
    }
}

static void link_check(struct shard *shard, struct link *link) {
    uint64_t now = shard_now(shard).ns;
    if (shard->is_rolled_back && link->state != LINK_DIALING) {
        link_abandon(shard, link, "this node's data folder was rolled back or replaced");
        return;
    }
    if (link->is_refused && now - link->since.ns > GREETING_MS * NS_PER_MS) {
        link_abandon(shard, link, "no longer a member");
        return;
    }
    if (is_in_handshake(link) && now - link->since.ns > GREETING_MS * NS_PER_MS) {
        link_abandon(shard, link, "handshake timed out");
        return;
    }
    if (link->state != LINK_UP) {
        if (link->lane != NULL) {
            path_tick(shard, link, 0);
        }
        return;
    }
    bool is_local = ring_is_local(shard->ring, link->lane->peer->member);
    uint64_t silence_ns = keepalive_tick(shard, link);
    uint64_t patience_ms = is_local ? peer_patience_ms(link->lane->peer) : SILENCE_MOST_MS;
    const bool hears_nothing = silence_ns > (patience_ms + shard->options.extra_silence_ms) * NS_PER_MS;
    if (!link->silent && (hears_nothing || is_one_way(shard, link))) {
        link->silent = true;
        shard_trace_peer(shard, TRACE_PEER_SILENT, link->lane->peer->member, link->lane->is_bulk ? "bulk" : "small");
        shard->up.peer_lost(shard, link->lane->peer->member);
    }
    if (link->silent && silence_ns > ABANDON_MS * NS_PER_MS) {
        link_abandon(shard, link, "the peer was silent for too long");
        return;
    }
    if (keepalive_needs_ping(shard, link) && buffer_size(&link->output) < LINK_OUTPUT_MOST) {
        link_ping(shard, link);
        if (hears_nothing) {
            message_encode_unheard(&link->output);
        }
    }
    path_tick(shard, link, silence_ns);
}

/* Since the last tick, the wall clock has moved by over a second against the monotonic clock. */
static bool clock_has_jumped(struct shard *shard) {
    const int64_t before_ms = shard->detection->wall_lead_ms;
    shard->detection->wall_lead_ms = (int64_t)shard->machine_wall.ms - (int64_t)(shard_now(shard).ns / NS_PER_MS);
    const int64_t jump_ms = shard->detection->wall_lead_ms - before_ms;
    return jump_ms > 1000 || jump_ms < -1000;
}

bool lanes_were_paused(const struct shard *shard) {
    return shard_now(shard).ns - shard->last_heartbeat.ns > 2 * HEARTBEAT_MS * NS_PER_MS;
}

void lanes_heartbeat(struct shard *shard) {
    const bool was_paused = lanes_were_paused(shard);
    const bool has_clock_jumped = clock_has_jumped(shard);
    clocks_tick(shard);
    shard->last_heartbeat = shard_now(shard);
    LIST_FOR_EACH_SAFE (struct link, link, all, &shard->links) {
        if (was_paused) {
            /* It was we who were away: what the peers sent in the meantime is still to be read. */
            link->last_heard = shard_now(shard);
        }
        if (was_paused || has_clock_jumped) {
            link->used_at = shard_now(shard); /* so that pings compare the clocks again */
        }
        link_check(shard, link);
    }
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        shard->peers[index].pause_ns -= shard->peers[index].pause_ns / PAUSE_FADES;
        if (shard_is_first(shard)) {
            peer_look_for(shard, &shard->peers[index]);
        }
    }
}

/* ---- for those who look ---- */

void lanes_figures(const struct shard *shard, const struct figure_list *list) {
    figure_least(list, VIEW("gramme_members_reachable"), lanes_reachable_members(shard));
    uint32_t relayed = 0;
    for (struct member_index member = {0}, relay; member.value < ring_member_count(shard->ring); member.value++) {
        relayed += peer_find_relay(shard, member, &relay) ? 1 : 0;
    }
    figure_most(list, VIEW("gramme_members_relayed"), relayed);
    figure_most(list, VIEW("gramme_clock_off"), lanes_clock_is_off(shard) ? 1 : 0);
    figure_most(list, VIEW("gramme_impaired"), peer_is_impaired(shard, shard->self) ? 1 : 0);
    const uint64_t own_ms = shard->machine_wall.ms;
    const uint64_t used_ms = shard_wall(shard).ms;
    figure_most(list, VIEW("gramme_clock_correction_ms"), own_ms > used_ms ? own_ms - used_ms : used_ms - own_ms);
}
