#include "ring/shares.h"

#include "ring/memory.h"

struct share {
    uint16_t seat;
    bool keeps; /* has more than the floor already: rounding it up moves one partition less */
    bool subject;
    uint64_t remainder;
    struct node_id id;
};

enum { ALL_ZONES = UINT16_MAX };

/* The seats that divide partitions among themselves. */
struct share_pool {
    uint16_t zone; /* or ALL_ZONES */
    uint64_t weight;
    uint32_t partitions;
};

static bool is_in_pool(const struct share_pool *pool, const struct seat *seat) {
    return pool->zone == ALL_ZONES || seat->zone == pool->zone;
}

static struct share_pool pool_of(const struct placement *placement, uint16_t zone) {
    struct share_pool pool = {.zone = zone, .partitions = placement->partition_count};
    for (size_t i = 0; i < placement->member_count; i++) {
        const struct seat *seat = &placement->seats[placement->by_id[i]];
        if (is_in_pool(&pool, seat)) {
            pool.weight += seat->member.weight;
        } else {
            pool.partitions -= seat->owned;
        }
    }
    return pool;
}

static int compare_shares(const void *left, const void *right) {
    const struct share *a = left;
    const struct share *b = right;
    if (a->keeps != b->keeps) {
        return a->keeps ? -1 : 1;
    }
    if (a->subject != b->subject) {
        return a->subject ? -1 : 1;
    }
    if (a->remainder != b->remainder) {
        return a->remainder > b->remainder ? -1 : 1;
    }
    return node_id_compare(a->id, b->id);
}

void shares_set_targets(struct placement *placement, uint16_t subject, bool is_within_zone) {
    struct share_pool pool = pool_of(placement, is_within_zone ? placement->seats[subject].zone : ALL_ZONES);
    pool = pool.partitions > 0 ? pool : pool_of(placement, ALL_ZONES);
    const uint64_t total = pool.weight;
    uint32_t left = pool.partitions;
    struct share *shares = ZEROED(struct share, placement->member_count);
    size_t share_count = 0;
    for (size_t i = 0; i < placement->member_count; i++) {
        uint16_t number = placement->by_id[i];
        struct seat *seat = &placement->seats[number];
        if (!is_in_pool(&pool, seat)) {
            seat->target = seat->owned;
            continue;
        }
        uint64_t scaled = (uint64_t)pool.partitions * seat->member.weight;
        seat->target = (uint32_t)(scaled / total);
        left -= seat->target;
        if (scaled % total != 0) {
            shares[share_count++] = (struct share){.seat = number,
                                                   .keeps = seat->owned > seat->target,
                                                   .subject = number == subject,
                                                   .remainder = scaled % total,
                                                   .id = seat->member.id};
        }
    }
    ENSURE(left == 0 || left < share_count);
    qsort(shares, share_count, sizeof(*shares), compare_shares);
    for (size_t i = 0; i < left; i++) {
        placement->seats[shares[i].seat].target++;
    }
    free(shares);
}
