#include "links/member_space.h"

#include "base/load/copy_space.h"
#include "base/numbers.h"
#include "ring/regions.h"

/* ---- reports ---- */

static struct space_report own_report(const struct shard *shard) {
    const struct disk_space *disk = &shard->load.disk;
    const uint64_t deletion_bytes = disk->level >= SPACE_FULL ? disk_space_for_deletions(disk) : 0;
    if (disk->total_bytes == 0) {
        return (struct space_report){.level = disk->level, .deletion_bytes = deletion_bytes};
    }
    /* An ample disk has at least one byte here, or its report would be that of no disk. */
    const uint64_t minority_bytes = max_u64(copy_minority_room(disk), disk->level == SPACE_AMPLE ? 1 : 0);
    return (struct space_report){disk->level, disk_space_until(disk, SPACE_LOW), minority_bytes, deletion_bytes};
}

static void send_report(struct shard *shard, struct link *link, struct space_report report) {
    link_wake(shard, link);
    message_encode_space(&link->output, report);
    link->space_sent = report;
    link->space_sent_at = shard_now(shard);
    link->space_repeats = 0;
}

/* The measure is relative, so a disk with ample space is seldom reported. */
static bool differ_notably(uint64_t a, uint64_t b) {
    enum { CHANGE_DIVISOR = 32 };
    return max_u64(a, b) - min_u64(a, b) > min_u64(a, b) / CHANGE_DIVISOR;
}

static bool is_outdated(struct space_report sent, struct space_report report) {
    return sent.level != report.level || differ_notably(sent.room_bytes, report.room_bytes) ||
           differ_notably(sent.minority_bytes, report.minority_bytes) ||
           differ_notably(sent.deletion_bytes, report.deletion_bytes);
}

/* The repeats end, so that an idle connection stays quiet (keepalive.h). */
static void report_if_due(struct shard *shard, struct link *link, struct space_report report) {
    enum { FIRST_REPEAT_MS = 2000, REPEATS = 4 };
    const uint32_t repeats = link->space_repeats;
    if (is_outdated(link->space_sent, report)) {
        send_report(shard, link, report);
    } else if (repeats < REPEATS &&
               shard_has_elapsed(shard, link->space_sent_at, (uint64_t)FIRST_REPEAT_MS << repeats)) {
        send_report(shard, link, link->space_sent);
        link->space_repeats = repeats + 1;
    }
}

static void find_greatest_level(struct shard *shard) {
    shard->load.peers_space_level = SPACE_AMPLE;
    for (struct peer *peer = shard->peers; peer < shard->peers + ring_member_count(shard->ring); peer++) {
        if (!ring_is_present(shard->ring, peer->member)) {
            peer->space = (struct space_report){0};
        } else if (peer->space.level > shard->load.peers_space_level) {
            shard->load.peers_space_level = peer->space.level;
        }
    }
}

void member_space_greet(struct shard *shard, struct link *link) {
    send_report(shard, link, own_report(shard));
}

void member_space_tick(struct shard *shard) {
    const struct space_report report = own_report(shard);
    for (struct list_node *node = list_first(&shard->lanes); node != NULL; node = list_next(&shard->lanes, node)) {
        const struct lane *lane = CONTAINER_OF(node, struct lane, all);
        struct link *link = lane->link;
        if (!lane->is_bulk && link != NULL && link->state == LINK_UP && buffer_size(&link->output) < LINK_OUTPUT_MOST) {
            report_if_due(shard, link, report);
        }
    }
    if (shard->load.peers_space_level != SPACE_AMPLE) {
        find_greatest_level(shard);
    }
}

void member_space_receive(struct shard *shard, const struct source *source, struct view body) {
    if (source->lane != NULL) {
        source->lane->peer->space = message_decode_space(body);
        find_greatest_level(shard);
    }
}

/* ---- levels ---- */

enum space_level member_space_level(const struct shard *shard, struct member_index member) {
    return member_index_equal(member, shard->self) ? shard->load.disk.level : shard->peers[member.value].space.level;
}

uint32_t member_space_count(const struct shard *shard, const struct member_index *members, size_t count,
                            enum space_level level) {
    uint32_t reached = 0;
    for (size_t i = 0; i < count; i++) {
        reached += member_space_level(shard, members[i]) >= level ? 1 : 0;
    }
    return reached;
}

static bool majority_has_space(const struct shard *shard, struct partition partition,
                               const struct member_index *replicas, uint32_t count) {
    uint32_t with_space = 0;
    for (uint32_t i = 0; i < count; i++) {
        const bool has_space = member_space_level(shard, replicas[i]) < SPACE_FULL;
        with_space += has_space && peer_is_reachable(shard, replicas[i], partition) ? 1 : 0;
    }
    return count == 0 || 2 * with_space > count;
}

bool member_space_others_suffice(const struct shard *shard, struct partition partition) {
    const struct ring *ring = shard->ring;
    uint32_t other_count;
    const struct member_index *others = ring_other_owners(ring, partition, &other_count);
    return majority_has_space(shard, partition, ring_preference(ring, partition), ring_replica_count(ring)) &&
           majority_has_space(shard, partition, others, other_count);
}

/* ---- the room for copies ---- */

static struct space_report report_of(const struct shard *shard, struct member_index member) {
    const struct space_report report =
        member_index_equal(member, shard->self) ? own_report(shard) : shard->peers[member.value].space;
    const bool has_disk = report.level != SPACE_AMPLE || report.minority_bytes != 0;
    return has_disk ? report : (struct space_report){SPACE_AMPLE, UINT64_MAX, UINT64_MAX, UINT64_MAX};
}

uint64_t member_space_room(const struct shard *shard, struct member_index member) {
    return peer_is_alive(shard, member) ? report_of(shard, member).room_bytes : UINT64_MAX;
}

/* Whether all the member's partitions have a majority, in its region, of reachable replicas with more room. */
static bool is_in_minority(const struct shard *shard, struct member_index member, uint64_t room_bytes) {
    const struct ring *ring = shard->ring;
    const struct region region = ring_region_of(ring, member);
    bool is_short[LIMIT_MEMBERS] = {0};
    uint32_t short_members = 0;
    for (struct member_index other = {0}; other.value < (uint16_t)ring_member_count(ring); other.value++) {
        is_short[other.value] = ring_is_present(ring, other) && ring_region_of(ring, other).value == region.value &&
                                (!peer_is_alive(shard, other) || report_of(shard, other).room_bytes <= room_bytes);
        short_members += is_short[other.value] ? 1 : 0;
    }
    for (uint32_t partition = 0; partition < ring_partition_count(ring); partition++) {
        struct member_index replicas[ALL_REPLICAS_MAX];
        const uint32_t count = ring_all_replicas(ring, (struct partition){(uint16_t)partition}, replicas);
        uint32_t in_region = 0;
        uint32_t short_replicas = 0;
        bool has_member = false;
        for (uint32_t i = 0; i < count; i++) {
            in_region += ring_region_of(ring, replicas[i]).value == region.value ? 1 : 0;
            short_replicas += is_short[replicas[i].value] ? 1 : 0;
            has_member = has_member || member_index_equal(replicas[i], member);
        }
        if (has_member && 2 * short_replicas >= in_region) {
            return false;
        }
        if (2 * short_members < in_region) {
            break; /* they are too few for any partition */
        }
    }
    return true;
}

uint64_t member_space_copy_room(const struct shard *shard, struct member_index member) {
    const struct space_report report = report_of(shard, member);
    if (member_space_room(shard, member) == UINT64_MAX) {
        return UINT64_MAX;
    }
    if (!is_in_minority(shard, member, report.room_bytes)) {
        return report.room_bytes;
    }
    return report.level >= SPACE_FULL ? UINT64_MAX : report.minority_bytes;
}

/* ---- the room for deletions ---- */

static uint64_t deletion_room_of(const struct shard *shard, struct member_index member) {
    const struct space_report report = report_of(shard, member);
    return report.level >= SPACE_FULL ? report.deletion_bytes : UINT64_MAX;
}

uint64_t member_space_deletion_room(const struct shard *shard, struct partition partition) {
    if (!member_space_any_is(shard, SPACE_FULL)) {
        return UINT64_MAX;
    }
    const struct member_index *replicas = ring_preference(shard->ring, partition);
    const uint32_t count = ring_replica_count(shard->ring);
    uint64_t best = 0;
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t room = deletion_room_of(shard, replicas[i]);
        uint32_t with_room = 0;
        for (uint32_t other = 0; other < count; other++) {
            with_room += deletion_room_of(shard, replicas[other]) >= room ? 1 : 0;
        }
        best = 2 * with_room > count ? max_u64(best, room) : best;
    }
    return best;
}
