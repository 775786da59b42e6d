#include "replica/sync/informed.h"

#include "base/mutant.h"
#include "replica/replica.h"
#include "shared/shard_state.h"

/* This fails only if the store has failed for good, and then no later write reaches the disk either. */
static void store_doubt(struct shard *shard) {
    struct storage *storage = &shard->options.storage;
    (void)storage->remember_doubt(storage->self, &shard->informed->doubt);
}

/* A partition that the shard does not store needs no doubt, because it is bootstrapped before it is read here. */
static void adopt_doubt(struct shard *shard, const struct partition_set *of_node, struct partition_set *own) {
    for (uint32_t index = 0; of_node != NULL && index < ring_partition_count(shard->ring); index++) {
        const struct partition partition = {(uint16_t)index};
        if (!partition_set_has(of_node, partition)) {
            continue;
        }
        (void)partition_set_add(&shard->informed->doubted_at_start, partition);
        if (replica_family(shard, partition) == STORAGE_OBJECTS) {
            shard->replica->is_lost[index] = true;
            (void)partition_set_add(own, partition);
        }
    }
}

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
    informed->had_unsynced_keys = !unsynced_keys_is_empty(&informed->unsynced);
    shard->options.unsynced = NULL;
    informed->doubt.is_total = shard->options.is_refilling;
    informed->doubt.has_unsynced = shard->options.may_lack_unsynced;
    adopt_doubt(shard, shard->options.damaged, &informed->doubt.damaged);
    adopt_doubt(shard, shard->options.unverified, &informed->doubt.unverified);
    if (informed->doubted_at_start.count > 0) {
        store_doubt(shard);
    }
    shard->options.damaged = shard->options.unverified = NULL;
}

bool informed_started_incomplete(const struct shard *shard, struct partition partition) {
    return shard->options.is_refilling || partition_set_has(&shard->informed->doubted_at_start, partition);
}

bool informed_started_with_damage(const struct shard *shard) {
    return shard->informed->doubted_at_start.count > 0;
}

void informed_check_doubt(struct shard *shard) {
    struct informed *informed = shard->informed;
    if (!doubt_is_empty(&informed->doubt) && informed->met_count == shard->replica->held) {
        informed->doubt = (struct doubt){0};
        store_doubt(shard);
    }
}

void informed_doubt_all(struct shard *shard) {
    if (!shard->informed->doubt.is_total) {
        shard->informed->doubt.is_total = true;
        store_doubt(shard);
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
    const bool was_unverified = partition_set_remove(&informed->doubt.unverified, partition);
    if ((partition_set_remove(&informed->doubt.damaged, partition) || was_unverified) && !informed->doubt.is_total) {
        store_doubt(shard);
    }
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
    if (informed_equals_neighbours(shard, partition)) {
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

void informed_forget(struct shard *shard, struct partition partition, bool is_loss) {
    struct informed *informed = shard->informed;
    informed->met_count -= informed->met[partition.value].ns != 0 ? 1 : 0;
    informed->met[partition.value] = (struct instant){0};
    informed->met_with[partition.value] = 0;
    if (partition_set_add(is_loss ? &informed->doubt.damaged : &informed->doubt.unverified, partition) &&
        !informed->doubt.is_total) {
        store_doubt(shard);
    }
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
