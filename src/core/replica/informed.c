#include "replica/informed.h"

#include "base/mutant.h"
#include "replica/replica.h"
#include "shared/shard_state.h"

void informed_init(struct shard *shard) {
    struct informed *informed = shard->informed;
    uint32_t partitions = ring_partition_count(shard->ring);
    informed->met = ARENA_ZEROED(&shard->permanent, struct instant, partitions);
    informed->met_with = ARENA_ZEROED(&shard->permanent, uint8_t, partitions);
    informed->is_withheld = ARENA_ZEROED(&shard->permanent, bool, partitions);
    const struct unsynced_keys *unsynced = shard->options.unsynced;
    unsynced_keys_init_none(&informed->unsynced);
    if (shard->options.may_lack_unsynced) {
        unsynced_keys_add(&informed->unsynced, unsynced != NULL ? &unsynced->table : shard->options.keyspaces);
    }
    if (MUTANT(CRASH_DISTRUSTS_SYNC) && shard->options.may_lack_unsynced && shard->options.keyspaces->version > 0) {
        unsynced_keys_init_all(&informed->unsynced);
    }
    shard->options.unsynced = NULL;
}

void informed_check_doubt(struct shard *shard) {
    struct informed *informed = shard->informed;
    struct storage *storage = &shard->options.storage;
    bool is_in_doubt = shard->options.is_refilling || shard->options.may_lack_unsynced || informed->has_lost;
    if (is_in_doubt && informed->met_count == shard->replica->held) {
        storage->settle_doubt(storage->self);
    }
}

void informed_settle_idle(struct shard *shard) {
    if (shard->replica->held == 0 && !shard->informed->is_idle_settled) {
        shard->informed->is_idle_settled = true;
        informed_check_doubt(shard);
    }
}

/* The last partition to be filled ends the doubt about this shard's data for good. */
static void met_all(struct shard *shard, struct partition partition) {
    struct informed *informed = shard->informed;
    bool is_first = informed->met[partition.value].ns == 0;
    if (informed_is_withheld(shard, partition)) {
        return;
    }
    informed->met[partition.value] = shard_now(shard);
    informed->met_count += is_first ? 1 : 0;
    shard->replica->is_lost[partition.value] = false;
    if (is_first) {
        informed_check_doubt(shard);
    }
}

bool informed_equals_neighbours(const struct shard *shard, struct partition partition) {
    const struct member_index *list = ring_preference(shard->ring, partition);
    for (uint32_t place = 0; place < ring_replica_count(shard->ring); place++) {
        if (ring_is_awaited(shard->ring, list[place]) && !member_index_equal(list[place], shard->self) &&
            (shard->informed->met_with[partition.value] >> place & 1) == 0) {
            return false;
        }
    }
    return true;
}

void informed_meet(struct shard *shard, struct partition partition, struct member_index peer) {
    shard->informed->met_with[partition.value] |=
        ring_replica_bit(shard->ring, partition, peer) | ring_replica_bit(shard->ring, partition, shard->self);
    if (informed_equals_neighbours(shard, partition) || MUTANT(INFORMED_BY_ONE)) {
        met_all(shard, partition);
    }
}

void informed_withhold(struct shard *shard, struct partition partition, bool is_withheld) {
    struct informed *informed = shard->informed;
    if (informed->is_withheld[partition.value] == is_withheld) {
        return;
    }
    informed->is_withheld[partition.value] = is_withheld;
    informed->withheld_count = is_withheld ? informed->withheld_count + 1 : informed->withheld_count - 1;
    if (!is_withheld && ring_is_owner(shard->ring, partition, shard->self) &&
        informed_equals_neighbours(shard, partition)) {
        met_all(shard, partition);
    }
}

bool informed_is_withheld(const struct shard *shard, struct partition partition) {
    return shard->informed->withheld_count > 0 && shard->informed->is_withheld[partition.value];
}

void informed_meet_nobody(struct shard *shard) {
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        struct partition partition = {(uint16_t)index};
        if (replica_role(shard, partition) == ROLE_HOLDER && ring_is_owner(shard->ring, partition, shard->self)) {
            met_all(shard, partition);
        }
    }
}

/* Who meets whom goes by the owners that reads ask: those of another list are met anew, by one that was not sure of its
 * data before. */
void informed_adopt(struct shard *shard, struct partition partition, bool is_filled) {
    struct informed *informed = shard->informed;
    bool is_holder = replica_role(shard, partition) == ROLE_HOLDER;
    informed->met_with[partition.value] = 0;
    if (is_holder && is_filled) {
        met_all(shard, partition);
    } else if (!is_holder && informed->met[partition.value].ns != 0) {
        informed->met[partition.value] = (struct instant){0};
        informed->met_count--;
    }
}

void informed_forget(struct shard *shard, struct partition partition) {
    struct informed *informed = shard->informed;
    informed->met_count -= informed->met[partition.value].ns != 0 ? 1 : 0;
    informed->met[partition.value] = (struct instant){0};
    informed->met_with[partition.value] = 0;
    informed->has_lost = true;
}

bool informed_has_met_all(const struct shard *shard, struct partition partition) {
    return shard->informed->met[partition.value].ns != 0;
}

bool informed_lacks(const struct shard *shard, struct partition partition, struct member_index peer) {
    const struct informed *informed = shard->informed;
    return informed->met[partition.value].ns == 0 &&
           (ring_replica_bit(shard->ring, partition, peer) & ~informed->met_with[partition.value]) != 0;
}

uint32_t informed_count(const struct shard *shard) {
    return shard->informed->met_count;
}

void informed_figures(const struct shard *shard, const struct figure_list *list) {
    figure_level(list, VIEW("gramme_partitions_met"), shard->informed->met_count);
    figure_count(list, VIEW("gramme_exchange_rounds"), shard->informed->rounds);
}
