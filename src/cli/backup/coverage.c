#include "cli/backup/coverage.h"

#include "base/heap.h"
#include "cli/backup/manifest.h"
#include "members/membership/roster.h"
#include "ring/regional_key.h"
#include "server/storage/backup_format.h"

#include <stdio.h>

enum member_state {
    MEMBER_BACKED_UP,
    MEMBER_CATCHING_UP, /* it has a backup, which may lack writes that it had acknowledged */
    MEMBER_DEAD,        /* it has no backup, and the cluster had given up on its data */
    MEMBER_MISSING,
};

struct backup_coverage {
    struct restore_report *report;
    struct ring *ring;         /* seen from the best region; NULL if no backup has a readable membership log */
    enum member_state *states; /* by position in the ring */
    uint32_t write_quorum;
    bool is_quorum_assumed;
    bool needs_all_regions;
    bool has_several_regions; /* that are serving */
};

/* How many replicas of one partition are in each state. */
struct replicas {
    uint32_t total;
    uint32_t missing;
    uint32_t unreliable; /* catching up or dead */
    uint32_t backed_up;  /* including those that were catching up */
};

/* ---- the cluster that the backups describe ---- */

static struct ring *ring_of(const struct store_birth *metadata) {
    struct membership log = {0};
    struct roster_kept kept;
    struct ring *ring = NULL;
    if (roster_read(buffer_view(&metadata->membership), &log, &kept)) {
        (void)ring_new(&log, kept.shape, &ring);
    }
    membership_release(&log);
    return ring;
}

struct ring *backup_newest_ring(const struct backup_reader *reader) {
    struct ring *newest = NULL;
    for (size_t i = 0; i < backup_reader_count(reader); i++) {
        struct ring *ring = ring_of(&backup_reader_folder(reader, i)->metadata);
        if (ring != NULL && (newest == NULL || ring_version(ring) > ring_version(newest))) {
            struct ring *older = newest;
            newest = ring;
            ring = older;
        }
        ring_free(ring);
    }
    return newest;
}

/* Releases before 0.3.0 store keyspaces only once they were changed by command. Without them the default is assumed. */
static void find_write_quorum(struct backup_coverage *coverage, const struct keyspace_table *keyspaces) {
    uint32_t quorum = ring_replica_count(coverage->ring);
    uint32_t by_default = ring_options_at_birth(coverage->ring).replica_count / 2 + 1;
    coverage->is_quorum_assumed = keyspaces == NULL;
    if (keyspaces == NULL && by_default < quorum) {
        quorum = by_default;
    }
    for (size_t i = 0; keyspaces != NULL && i < keyspaces->count; i++) {
        const struct keyspace *keyspace = &keyspaces->keyspaces[i];
        const uint32_t majority = ring_replica_count(coverage->ring) / 2 + 1;
        const uint32_t copies = keyspace_is_linearizable(keyspace) ? majority : keyspace->write_quorum;
        quorum = copies < quorum ? copies : quorum;
    }
    coverage->write_quorum = quorum;
}

static bool was_catching_up(const struct store_birth *metadata) {
    bool syncs_all = metadata->keyspaces.count > 0;
    for (size_t i = 0; i < metadata->keyspaces.count; i++) {
        syncs_all = syncs_all && metadata->keyspaces.keyspaces[i].durability == DURABILITY_SYNC;
    }
    return metadata->doubts_all || metadata->damaged.count + metadata->unverified.count > 0 ||
           (metadata->doubts_unsynced && !syncs_all);
}

static enum member_state state_of(const struct ring *ring, struct member_index member,
                                  const struct backup_reader *reader) {
    enum member_state state = ring_is_awaited(ring, member) ? MEMBER_MISSING : MEMBER_DEAD;
    for (size_t i = 0; state != MEMBER_BACKED_UP && i < backup_reader_count(reader); i++) {
        const struct backup_folder *folder = backup_reader_folder(reader, i);
        if (folder->is_readable && node_id_equal(folder->node, ring_member(ring, member)->id)) {
            state = was_catching_up(&folder->metadata) ? MEMBER_CATCHING_UP : MEMBER_BACKED_UP;
        }
    }
    return state;
}

static struct replicas replicas_of(const struct backup_coverage *coverage, struct partition partition) {
    const struct member_index *owners = ring_preference(coverage->ring, partition);
    struct replicas replicas = {.total = ring_replica_count(coverage->ring)};
    for (uint32_t i = 0; i < replicas.total; i++) {
        enum member_state state = coverage->states[owners[i].value];
        replicas.missing += state == MEMBER_MISSING ? 1 : 0;
        replicas.unreliable += state == MEMBER_CATCHING_UP || state == MEMBER_DEAD ? 1 : 0;
        replicas.backed_up += state == MEMBER_BACKED_UP || state == MEMBER_CATCHING_UP ? 1 : 0;
    }
    return replicas;
}

/* If no replica is missing, a write that all of them have lost can still be in another region. */
static bool may_lack_writes(const struct backup_coverage *coverage, struct replicas replicas) {
    return (replicas.missing > 0 || coverage->has_several_regions) &&
           replicas.missing + replicas.unreliable >= coverage->write_quorum;
}

static bool is_in_state(const struct backup_coverage *coverage, struct member_index member, enum member_state state) {
    return ring_is_local(coverage->ring, member) && coverage->states[member.value] == state;
}

/* ---- findings ---- */

/* Returns whether any partition may lack acknowledged writes. */
static bool report_partitions(struct backup_coverage *coverage) {
    json_t *without_copy = NULL;
    json_t *short_of_copies = NULL;
    uint32_t count = ring_partition_count(coverage->ring);
    for (uint32_t number = 0; number < count; number++) {
        struct replicas replicas = replicas_of(coverage, (struct partition){(uint16_t)number});
        if (!may_lack_writes(coverage, replicas)) {
            continue;
        }
        if (replicas.backed_up == 0 && without_copy == NULL) {
            without_copy = restore_report_add(coverage->report, FINDING_MISSING, "partitions-without-copy",
                                              "these partitions (of %u) are in none of the backups", count);
        } else if (replicas.backed_up > 0 && short_of_copies == NULL) {
            short_of_copies = restore_report_add(
                coverage->report, FINDING_MISSING, "partitions-short-of-copies",
                "these partitions (of %u) may lack acknowledged writes, which needed only %u of %u replicas", count,
                coverage->write_quorum, replicas.total);
        }
        finding_add_item(replicas.backed_up == 0 ? without_copy : short_of_copies, json_integer(number));
    }
    return without_copy != NULL || short_of_copies != NULL;
}

static uint32_t count_members(const struct backup_coverage *coverage, enum member_state state) {
    uint32_t count = 0;
    for (size_t i = 0; i < ring_present_count(coverage->ring); i++) {
        count += is_in_state(coverage, ring_nth_by_id(coverage->ring, i), state) ? 1 : 0;
    }
    return count;
}

static void name_members(const struct backup_coverage *coverage, enum member_state state, json_t *finding) {
    for (size_t i = 0; i < ring_present_count(coverage->ring); i++) {
        struct member_index index = ring_nth_by_id(coverage->ring, i);
        const struct member *member = ring_member(coverage->ring, index);
        char id[NODE_ID_TEXT_SIZE];
        char name[NODE_ID_TEXT_SIZE + MEMBER_ADDRESS_SIZE + 4];
        if (is_in_state(coverage, index, state)) {
            node_id_to_text(member->id, id);
            (void)snprintf(name, sizeof(name), "%s (%s)", id, member->client_address);
            finding_add_item(finding, finding_text(view_of_string(name)));
        }
    }
}

static void report_members(struct backup_coverage *coverage) {
    struct restore_report *report = coverage->report;
    uint32_t missing = count_members(coverage, MEMBER_MISSING);
    uint32_t total = missing + count_members(coverage, MEMBER_BACKED_UP) + count_members(coverage, MEMBER_CATCHING_UP) +
                     count_members(coverage, MEMBER_DEAD);
    bool lacks_writes = report_partitions(coverage) || missing >= coverage->write_quorum;
    if (missing > 0) {
        name_members(coverage, MEMBER_MISSING,
                     restore_report_add(report, lacks_writes ? FINDING_MISSING : FINDING_NOTE, "nodes",
                                        "%u of %u nodes have no readable backup among these folders, %s", missing,
                                        total,
                                        lacks_writes ? "and may hold acknowledged writes that the others lack"
                                                     : "but the others hold every acknowledged write"));
    }
    if (lacks_writes && count_members(coverage, MEMBER_CATCHING_UP) > 0) {
        name_members(coverage, MEMBER_CATCHING_UP,
                     restore_report_add(report, FINDING_NOTE, "nodes-catching-up",
                                        "these nodes were still catching up, so their backups cannot replace others"));
    }
    if (missing > 0 && !lacks_writes && coverage->is_quorum_assumed) {
        (void)restore_report_add(report, FINDING_NOTE, "write-quorum-assumed",
                                 "backups made before 0.3.0 do not record write-quorum, so the default of %u is "
                                 "assumed; if it was lower, restore the folders of all nodes",
                                 coverage->write_quorum);
    }
}

static void look_from(struct backup_coverage *coverage, struct region region, const struct backup_reader *reader) {
    struct ring *before = coverage->ring;
    coverage->ring = ring_seen_from(before, region);
    ring_free(before);
    find_write_quorum(coverage, backup_reader_keyspaces(reader));
}

static bool is_covered(const struct backup_coverage *coverage) {
    for (struct partition partition = {0}; partition.value < (uint16_t)ring_partition_count(coverage->ring);
         partition.value++) {
        if (may_lack_writes(coverage, replicas_of(coverage, partition))) {
            return false;
        }
    }
    return count_members(coverage, MEMBER_MISSING) < coverage->write_quorum;
}

/* With --regions, the operator has asked for the writes that have not left their region yet. */
static void report_other_region(struct backup_coverage *coverage, struct region region) {
    (void)restore_report_add(
        coverage->report, coverage->needs_all_regions ? FINDING_MISSING : FINDING_NOTE, "other-region",
        "this is a backup of region %s; it may lack the writes of region %s that had not arrived there yet",
        ring_region_name(coverage->ring, ring_home(coverage->ring)), ring_region_name(coverage->ring, region));
}

static uint32_t count_serving_regions(const struct ring *ring) {
    uint32_t count = 0;
    for (struct region region = {0}; region.value < ring_region_count(ring); region.value++) {
        count += ring_region_state(ring, region) == REGION_SERVING ? 1 : 0;
    }
    return count;
}

/* Prefers a region whose backups are complete, and then the one with the most backups. */
static void choose_region(struct backup_coverage *coverage, const struct backup_reader *reader) {
    enum { COVERED_SCORE = 2 * LIMIT_MEMBERS };
    uint32_t scores[LIMIT_REGIONS] = {0};
    struct region best = {0};
    for (struct region region = {0}; region.value < ring_region_count(coverage->ring); region.value++) {
        if (ring_region_state(coverage->ring, region) == REGION_SERVING) {
            look_from(coverage, region, reader);
            scores[region.value] = 1 + count_members(coverage, MEMBER_BACKED_UP) +
                                   count_members(coverage, MEMBER_CATCHING_UP) +
                                   (is_covered(coverage) ? COVERED_SCORE : 0);
            best = scores[region.value] > scores[best.value] ? region : best;
        }
    }
    look_from(coverage, best, reader);
    for (struct region region = {0}; region.value < ring_region_count(coverage->ring); region.value++) {
        if (region.value != best.value && scores[region.value] > 0 && scores[region.value] < COVERED_SCORE) {
            report_other_region(coverage, region);
        }
    }
}

/* Without a membership log only the number of members is known, from the manifests. */
static void report_member_count(struct restore_report *report, const struct backup_reader *reader) {
    size_t members = 0;
    size_t found = 0;
    for (size_t i = 0; i < backup_reader_count(reader); i++) {
        const struct backup_folder *folder = backup_reader_folder(reader, i);
        bool is_new = folder->is_readable;
        for (size_t earlier = 0; earlier < i; earlier++) {
            const struct backup_folder *other = backup_reader_folder(reader, earlier);
            is_new = is_new && !(other->is_readable && node_id_equal(other->node, folder->node));
        }
        found += is_new ? 1 : 0;
        members = folder->members > members ? folder->members : members;
    }
    if (found < members) {
        (void)restore_report_add(report, FINDING_MISSING, "nodes",
                                 "%zu of %zu nodes have no readable backup among these folders", members - found,
                                 members);
    }
}

static bool has_mark(const struct backup_reader *reader, const char *line) {
    for (size_t i = 0; i < backup_reader_count(reader); i++) {
        if (manifest_number(buffer_view(&backup_reader_folder(reader, i)->manifest), line) != 0) {
            return true;
        }
    }
    return false;
}

struct backup_coverage *backup_coverage_new(const struct backup_reader *reader, struct restore_report *report,
                                            enum member_scope scope) {
    struct backup_coverage *coverage = heap_take_zeroed(sizeof(*coverage));
    coverage->report = report;
    coverage->ring = backup_newest_ring(reader);
    coverage->needs_all_regions = scope == MEMBERS_ALL || has_mark(reader, BACKUP_LINE_ALL_REGIONS);
    if (has_mark(reader, BACKUP_LINE_INCONSISTENT)) {
        (void)restore_report_add(report, FINDING_MISSING, "transactions",
                                 "the backup may have a part of a transaction");
    }
    if (coverage->ring == NULL) {
        report_member_count(report, reader);
        return coverage;
    }
    coverage->states = heap_take_zeroed(ring_member_count(coverage->ring) * sizeof(*coverage->states));
    for (size_t i = 0; i < ring_present_count(coverage->ring); i++) {
        struct member_index member = ring_nth_by_id(coverage->ring, i);
        coverage->states[member.value] = state_of(coverage->ring, member, reader);
    }
    coverage->has_several_regions = count_serving_regions(coverage->ring) > 1;
    choose_region(coverage, reader);
    report_members(coverage);
    return coverage;
}

void backup_coverage_free(struct backup_coverage *coverage) {
    ring_free(coverage->ring);
    heap_give(coverage->states);
    heap_give(coverage);
}

/* The coverage of a region's own keys, which are linearizable. The caller must free its ring. */
static struct backup_coverage regional_coverage(const struct backup_coverage *coverage, struct region region) {
    struct backup_coverage regional = {.ring = ring_seen_from(coverage->ring, region), .states = coverage->states};
    regional.write_quorum = ring_replica_count(regional.ring) / 2 + 1;
    return regional;
}

struct backup_regions backup_regions_of(const struct backup_reader *reader, struct arena *arena) {
    struct backup_regions regions = {0};
    struct restore_report ignored;
    restore_report_init(&ignored);
    struct backup_coverage *coverage = backup_coverage_new(reader, &ignored, MEMBERS_LOCAL);
    const struct ring *ring = coverage->ring;
    for (struct region region = {0}; ring != NULL && ring_has_regions(ring) && region.value < ring_region_count(ring);
         region.value++) {
        if (ring_region_state(ring, region) != REGION_SERVING) {
            continue;
        }
        const struct backup_coverage regional = regional_coverage(coverage, region);
        if (count_members(&regional, MEMBER_BACKED_UP) + count_members(&regional, MEMBER_CATCHING_UP) > 0) {
            regions.all[regions.count++] = (struct backup_region){
                arena_copy(arena, view_of_string(ring_region_name(ring, region))), !is_covered(&regional)};
        }
        ring_free(regional.ring);
    }
    backup_coverage_free(coverage);
    restore_report_release(&ignored);
    return regions;
}

static bool is_short_of_copies(const struct backup_coverage *coverage, const struct backup_key *key) {
    const struct replicas replicas = replicas_of(coverage, key->partition);
    return key->damaged_copies + replicas.missing + replicas.unreliable >= coverage->write_quorum;
}

static bool may_be_outdated(const struct backup_coverage *coverage, const struct backup_key *key) {
    struct region region;
    if (coverage->ring == NULL || key->partition.value >= ring_partition_count(coverage->ring)) {
        return true;
    }
    if (!key_is_regional(key->name) || !ring_find_key_region(coverage->ring, key->name, &region)) {
        return is_short_of_copies(coverage, key);
    }
    const struct backup_coverage regional = regional_coverage(coverage, region);
    const bool is_short = is_short_of_copies(&regional, key);
    ring_free(regional.ring);
    return is_short;
}

void backup_coverage_check_key(struct backup_coverage *coverage, const struct backup_key *key) {
    if (key->damaged_copies == 0) {
        return;
    }
    if (key->intact_copies == 0) {
        restore_report_item(coverage->report, FINDING_MISSING, "keys-without-copy", finding_key(key->name),
                            "these keys, or pages of them, are damaged in every backup");
    } else if (may_be_outdated(coverage, key)) {
        restore_report_item(coverage->report, FINDING_MISSING, "keys-short-of-copies", finding_key(key->name),
                            "these keys have so many damaged copies that their newest value may be lost");
    }
}
