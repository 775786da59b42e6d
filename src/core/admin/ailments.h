/* What keeps a member from doing all the work of a replica, as this node knows it from its links and from gossip. */
#ifndef GRAMME_CORE_ADMIN_AILMENTS_H
#define GRAMME_CORE_ADMIN_AILMENTS_H

#include "base/figure.h"
#include "ring/ring.h"

struct shard;

/* A member can have several. The worst comes first. */
enum {
    AILMENT_UNREACHABLE = 1 << 0,
    AILMENT_STORAGE_FAILED = 1 << 1,
    AILMENT_DISK_FULL = 1 << 2,
    AILMENT_MEMORY_FULL = 1 << 3,
    AILMENT_CATCHING_UP = 1 << 4,
    AILMENT_IMPAIRED = 1 << 5, /* includes a wrong clock */
};

/* First shard only. */
uint8_t ailments_of(const struct shard *shard, struct member_index member);
/* Describes the worst of the ailments, to follow the member's name. There must be at least one. */
const char *ailments_text(uint8_t ailments);
/* Lists what keeps tombstones from being purged. */
void ailments_figures(const struct shard *shard, const struct figure_list *list);

#endif
