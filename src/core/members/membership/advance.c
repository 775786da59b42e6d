#include "members/membership/advance.h"

#include "base/mutant.h"
#include "base/numbers.h"
#include "links/lane.h"
#include "members/tables/cluster_table.h"
#include "members/membership/council.h"
#include "members/gossip/member_records.h"
#include "members/membership/roster.h"
#include "ring/regions.h"
#include "shared/shard_state.h"

void advance_init(struct shard *shard) {
    struct advance *advance = shard->advance;
    size_t members = shard_member_capacity(shard);
    if (shard_is_first(shard)) {
        advance->of = ARENA_ZEROED(&shard->permanent, struct message_report, members);
    }
    advance->own.run = shard->options.run;
}

void advance_adopt(struct shard *shard) {
    shard->advance->due_since = (struct instant){0};
}

bool advance_all_have_drained(const struct shard *shard) {
    return shard->advance->all_drained >= roster_version(shard);
}

bool advance_is_over(const struct shard *shard) {
    return MUTANT(REAP_IN_A_MOVE) || ring_phase(shard->ring) == RING_REST;
}

/* ---- reports ---- */

static bool is_news(const struct message_report *report, const struct message_report *told) {
    return memcmp(report, told, sizeof(*report)) != 0;
}

/* What all shards of this node say together; of what is not durable it says nothing. */
static struct message_report report_of_node(const struct shard *shard) {
    struct message_report report = shard->advance->own;
    for (uint32_t index = 1; index < shard->options.shard_count; index++) {
        const struct message_report *of = &shard->advance->of_shards[index];
        report.drained = min_u64(report.drained, of->drained);
        report.filled = min_u64(report.filled, of->filled);
        report.clean = min_u64(report.clean, of->clean);
        report.to_fill += of->to_fill;
        report.former += of->former;
        report.copied_mib += of->copied_mib;
        report.shares_left += of->shares_left;
        report.copy_ms = (uint32_t)max_u64(report.copy_ms, of->copy_ms);
    }
    report.drained = min_u64(report.drained, roster_durable(shard));
    report.clean = min_u64(report.clean, shard->roster->cleaned);
    if (!cluster_tables_have_current_voters(shard)) {
        report.clean = min_u64(report.clean, roster_version(shard) - 1); /* a leaving member still votes on a table */
    }
    report.all_drained = 0;
    return report;
}

uint64_t advance_clean_of_node(const struct shard *shard) {
    uint64_t clean = shard->advance->own.clean;
    for (uint32_t index = 1; index < shard->options.shard_count; index++) {
        clean = min_u64(clean, shard->advance->of_shards[index].clean);
    }
    return clean;
}

static void mail_report(struct shard *shard, uint32_t to_shard, const struct message_report *report) {
    struct buffer *output = mail_output(shard, to_shard);
    frame_end_with(output, frame_begin(output, MESSAGE_REPORT), view_of(report, sizeof(*report)));
}

static void tell_shards(struct shard *shard) {
    struct message_report report = shard->advance->own;
    report.all_drained = shard->advance->all_drained;
    for (uint32_t index = 1; index < shard->options.shard_count; index++) {
        mail_report(shard, index, &report);
    }
}

static void report(struct shard *shard) {
    struct advance *advance = shard->advance;
    bool is_idle = shard_now(shard).ns < advance->spoke.ns + ADVANCE_IDLE_MS * NS_PER_MS;
    struct message_report report = shard_is_first(shard) ? report_of_node(shard) : advance->own;
    if (is_idle && !is_news(&report, &advance->told)) {
        return;
    }
    advance->told = report;
    advance->spoke = shard_now(shard);
    if (!shard_is_first(shard)) {
        mail_report(shard, 0, &report);
        return;
    }
    advance->of[shard->self.value] = report;
    records_report(shard, &report);
    tell_shards(shard);
}

void advance_report_soon(struct shard *shard) {
    shard->advance->told = (struct message_report){0};
}

void advance_receive(struct shard *shard, const struct source *source, struct view body) {
    struct message_report message;
    struct advance *advance = shard->advance;
    if (source->lane != NULL || body.size != sizeof(message)) {
        return;
    }
    view_store(&message, body);
    if (shard_is_first(shard)) {
        advance->of_shards[source->shard] = message;
    } else {
        advance->all_drained = message.all_drained;
    }
}

/* What the other members' records say. */
static void hear_members(struct shard *shard) {
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        struct member_index member = {index};
        if (!member_index_equal(member, shard->self)) {
            shard->advance->of[index] = records_report_of(shard, member);
        }
    }
}

/* ---- the next phase ---- */

/* The members of a leaving region report `filled` when their stores have the writes of their logs. */
static bool must_report_filled(const struct shard *shard, struct member_index member) {
    return ring_phase(shard->ring) == RING_JOINT &&
           (ring_is_in_other(shard->ring, member) ||
            ring_region_is_leaving(shard->ring, ring_region_of(shard->ring, member)));
}

static void look_at_all(struct shard *shard) {
    struct advance *advance = shard->advance;
    uint64_t all_drained = UINT64_MAX;
    for (uint16_t index = 0; index < ring_member_count(shard->ring); index++) {
        if (ring_is_awaited(shard->ring, (struct member_index){index})) {
            all_drained = min_u64(all_drained, advance->of[index].drained);
        }
    }
    bool is_news = all_drained != advance->all_drained;
    advance->all_drained = all_drained;
    if (is_news) {
        tell_shards(shard);
    }
}

/* The entry that the present phase ends with, once nothing is waited for. */
static bool next_entry(const struct shard *shard, enum membership_kind *ret_kind) {
    struct member_index late;
    if (!advance_all_have_drained(shard)) {
        return false;
    }
    switch (ring_phase(shard->ring)) {
    case RING_REST:
        return false;
    case RING_GATHERING:
        *ret_kind = MEMBERSHIP_JOINT;
        return true;
    case RING_JOINT:
        *ret_kind = MEMBERSHIP_COMMIT;
        return !advance_waits_for(shard, &late) || MUTANT(COMMIT_UNFILLED);
    case RING_COMMITTED:
        *ret_kind = MEMBERSHIP_DONE;
        return true;
    case RING_SETTLING:
        *ret_kind = MEMBERSHIP_SETTLED;
        return !advance_waits_for(shard, &late);
    }
    return false;
}

static void propose_next_phase(struct shard *shard) {
    struct advance *advance = shard->advance;
    enum membership_kind kind;
    if (!next_entry(shard, &kind)) {
        advance->due_since = (struct instant){0};
        return;
    }
    if (advance->due_since.ns == 0) {
        advance->due_since = shard_now(shard);
    }
    uint64_t patience_ms = (uint64_t)ring_rank(shard->ring, shard->self) * ADVANCE_RANK_MS;
    if (shard_now(shard).ns >= advance->due_since.ns + patience_ms * NS_PER_MS) {
        struct membership_event event = {.kind = kind};
        (void)council_propose(shard, &event, 1);
    }
}

void advance_beat(struct shard *shard) {
    report(shard);
    if (shard_is_first(shard)) {
        hear_members(shard);
        look_at_all(shard);
        propose_next_phase(shard);
    }
}

static bool is_late(const struct shard *shard, struct member_index member) {
    uint64_t version = roster_version(shard);
    const struct message_report *of = &shard->advance->of[member.value];
    bool is_clean = ring_phase(shard->ring) != RING_SETTLING || of->clean >= version;
    bool is_filled = !advance_all_have_drained(shard) || !must_report_filled(shard, member) || of->filled >= version;
    return ring_is_awaited(shard->ring, member) && (of->drained < version || !is_clean || !is_filled);
}

/* One that is away keeps the others from getting on: they are late because of it. */
bool advance_waits_for(const struct shard *shard, struct member_index *ret_member) {
    bool is_found = false;
    for (uint16_t index = 0; shard_is_first(shard) && index < ring_member_count(shard->ring); index++) {
        struct member_index member = {index};
        bool is_away = !member_index_equal(member, shard->self) && !peer_is_alive(shard, member);
        if (is_late(shard, member) && (is_away || !is_found)) {
            *ret_member = member;
            is_found = true;
            if (is_away) {
                return true;
            }
        }
    }
    return is_found;
}

/* A replica that stays has no share in a partition with a new replica, so its own count is the lower bound. */
struct move_progress advance_progress(const struct shard *shard) {
    struct move_progress progress = {0};
    uint64_t shares = 0;
    for (uint16_t index = 0; shard_is_first(shard) && index < ring_member_count(shard->ring); index++) {
        const struct message_report *of = &shard->advance->of[index];
        if (ring_phase(shard->ring) != RING_REST && ring_is_awaited(shard->ring, (struct member_index){index})) {
            shares += of->shares_left;
            progress.partitions_left = max_u64(progress.partitions_left, (uint64_t)of->to_fill + of->former);
            progress.copy_ms = max_u64(progress.copy_ms, of->copy_ms);
        }
    }
    const uint64_t shared = (shares + SHARES_PER_PARTITION - 1) / SHARES_PER_PARTITION;
    progress.partitions_left = min_u64(max_u64(progress.partitions_left, shared), ring_partition_count(shard->ring));
    return progress;
}
