#include "admin/ailments.h"

#include "links/lane.h"
#include "members/membership/advance.h"
#include "members/gossip/member_records.h"
#include "shared/shard_state.h"
#include "wire/health/troubles.h"

/* A member that has just restarted has not checked itself yet, and the record of its previous process proves nothing.
 */
static bool may_be_catching_up(const struct shard *shard, struct member_index member) {
    const struct member_facts *facts = &shard->records->of[member.value];
    const struct health_report report = records_health_of(shard, member);
    return health_report_is_empty(&report) || facts->condition.is_behind || facts->condition.is_catching_up;
}

uint8_t ailments_of(const struct shard *shard, struct member_index member) {
    if (!ring_is_awaited(shard->ring, member) || !peer_is_alive(shard, member)) {
        return AILMENT_UNREACHABLE;
    }
    const uint64_t troubles = shard->records->of[member.value].condition.troubles;
    const bool is_impaired =
        peer_is_impaired(shard, member) || (troubles & (TROUBLE_DISK_SLOW | TROUBLE_CLOCK_OFF)) != 0;
    return (uint8_t)(((troubles & TROUBLE_STORAGE_FAILED) != 0 ? AILMENT_STORAGE_FAILED : 0) |
                     ((troubles & TROUBLE_STORAGE_FULL) != 0 ? AILMENT_DISK_FULL : 0) |
                     ((troubles & TROUBLE_MEMORY_SHORT) != 0 ? AILMENT_MEMORY_FULL : 0) |
                     (may_be_catching_up(shard, member) ? AILMENT_CATCHING_UP : 0) |
                     (is_impaired ? AILMENT_IMPAIRED : 0));
}

const char *ailments_text(uint8_t ailments) {
    static const char *const texts[] = {"is unreachable",   "has a storage failure", "has a full disk",
                                        "is out of memory", "is catching up",        "is impaired"};
    ENSURE(ailments != 0 && ailments < 1U << sizeof(texts) / sizeof(texts[0]));
    return texts[__builtin_ctz(ailments)];
}

void ailments_figures(const struct shard *shard, const struct figure_list *list) {
    if (!shard_is_first(shard)) {
        return;
    }
    uint64_t absent = 0;
    uint64_t catching_up = 0;
    for (struct member_index member = {0}; member.value < ring_member_count(shard->ring); member.value++) {
        const uint8_t ailments = ring_is_awaited(shard->ring, member) ? ailments_of(shard, member) : 0;
        absent += (ailments & (AILMENT_UNREACHABLE | AILMENT_STORAGE_FAILED)) != 0 ? 1 : 0;
        catching_up += (ailments & AILMENT_CATCHING_UP) != 0 ? 1 : 0;
    }
    figure_level(list, VIEW("gramme_purge_blocked_by_absence"), absent);
    figure_level(list, VIEW("gramme_purge_blocked_by_catch_up"), catching_up);
    figure_level(list, VIEW("gramme_purge_blocked_by_change"), advance_is_over(shard) ? 0 : 1);
}
