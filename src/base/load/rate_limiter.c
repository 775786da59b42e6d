#include "base/load/rate_limiter.h"

#include "base/codec.h"
#include "base/heap.h"
#include "base/numbers.h"

enum { FULL_DEMAND = 4096, REPORT_LIFETIME_MS = 1000 };

static const double burst_s = 1;
/* Demand stops growing at this debt, so all shards that want more than they get have equal shares. */
static const double full_demand_s = 0.25;
/* A shard with more than its part of the burst repays that from this fraction of its refill. If it used the whole
 * refill, its clients would stall whenever other shards become busy. */
static const double repaid_fraction = 0.25;

/* Tokens are measured in seconds of the whole rate, so shards need not agree on the rate while it changes. */
struct share {
    uint64_t per_s;
    double debt_s;
    double debt_max_s;
};

struct token_bucket {
    struct map_node node;
    struct share shares[RATE_CLASSES];
    uint64_t own_demand; /* at the last tick */
    uint64_t reported[DEMAND_ORIGINS];
};

/* Its entries are included in `reported` of their buckets. */
struct demand_report {
    struct map_node node;
    enum demand_origin origin;
    struct instant expires;
    size_t size;
    uint8_t entries[];
};

static double lesser(double a, double b) {
    return a < b ? a : b;
}

static double greater(double a, double b) {
    return a > b ? a : b;
}

/* ---- tokens ---- */

static struct token_bucket *bucket_of(struct rate_limiter *limiter, uint64_t id) {
    struct map_node *node = map_first(&limiter->buckets, id);
    if (node != NULL) {
        return CONTAINER_OF(node, struct token_bucket, node);
    }
    struct token_bucket *bucket = heap_take_zeroed(sizeof(*bucket));
    for (size_t i = 0; i < RATE_CLASSES; i++) {
        bucket->shares[i].debt_max_s = burst_s;
    }
    map_insert(&limiter->buckets, &bucket->node, id);
    return bucket;
}

/* Raising a limit shortens the time to repay a debt, but lowering it does not punish earlier requests. */
static struct share *share_of(struct rate_limiter *limiter, struct rate_limit limit) {
    ENSURE(limit.per_s > 0);
    struct share *share = &bucket_of(limiter, limit.id)->shares[limit.clients];
    if (limit.per_s > share->per_s) {
        share->debt_s *= (double)share->per_s / (double)limit.per_s;
    }
    share->per_s = limit.per_s;
    return share;
}

uint64_t rate_limiter_available(struct rate_limiter *limiter, struct rate_limit limit) {
    const double almost_one = 0.9999; /* a rounding error must not count as a token */
    const struct share *share = share_of(limiter, limit);
    const double tokens = (share->debt_max_s - share->debt_s) * (double)limit.per_s;
    return (uint64_t)lesser(greater(tokens, 0) + almost_one, UINT32_MAX);
}

void rate_limiter_take(struct rate_limiter *limiter, struct rate_limit limit, double tokens) {
    struct share *share = share_of(limiter, limit);
    share->debt_s = greater(share->debt_s + tokens / (double)limit.per_s, 0);
}

static uint64_t demand_of(const struct share *share) {
    return share->debt_s > 0 ? 1 + (uint64_t)(lesser(share->debt_s / full_demand_s, 1) * (FULL_DEMAND - 1)) : 0;
}

/* Returns the demand of the whole cluster. */
static uint64_t refill(struct token_bucket *bucket, double elapsed_s) {
    bucket->own_demand = demand_of(&bucket->shares[RATE_REFUSES]) + demand_of(&bucket->shares[RATE_DELAYS]);
    const uint64_t total = bucket->own_demand + bucket->reported[DEMAND_OF_SHARD] + bucket->reported[DEMAND_OF_NODE];
    for (struct share *share = bucket->shares; total > 0 && share < bucket->shares + RATE_CLASSES; share++) {
        const uint64_t demand = demand_of(share);
        const double refill_s = elapsed_s * (double)demand / (double)total;
        const double fair_burst_s = burst_s * FULL_DEMAND / (double)(FULL_DEMAND + total - demand);
        const double used_burst_s = lesser(share->debt_max_s, share->debt_s);
        share->debt_max_s = greater(fair_burst_s, used_burst_s - refill_s * repaid_fraction);
        share->debt_s = greater(share->debt_s - refill_s, 0);
    }
    return total;
}

/* ---- received reports ---- */

static uint64_t key_of(struct demand_sender sender) {
    return (uint64_t)sender.index * DEMAND_ORIGINS + sender.origin;
}

static struct demand_report *find_report(const struct rate_limiter *limiter, struct demand_sender sender) {
    struct map_node *node = map_first(&limiter->reports, key_of(sender));
    return node != NULL ? CONTAINER_OF(node, struct demand_report, node) : NULL;
}

enum counting { ADD, SUBTRACT };

/* The report may be NULL. */
static void count_report(struct rate_limiter *limiter, const struct demand_report *report, enum counting counting) {
    if (report == NULL) {
        return;
    }
    struct reader reader = reader_of(view_of(report->entries, report->size));
    while (reader_left(&reader) >= sizeof(uint64_t) + sizeof(uint32_t)) {
        uint64_t *sum = &bucket_of(limiter, read_u64(&reader))->reported[report->origin];
        const uint32_t demand = read_u32(&reader);
        ENSURE(counting == ADD || *sum >= demand);
        *sum = counting == ADD ? *sum + demand : *sum - demand;
    }
}

static void drop_report(struct rate_limiter *limiter, struct demand_report *report) {
    count_report(limiter, report, SUBTRACT);
    map_remove(&limiter->reports, &report->node);
    heap_give(report);
}

static void expire_reports(struct rate_limiter *limiter, struct instant now) {
    struct map_cursor cursor = {0};
    for (struct map_node *node; (node = map_each(&limiter->reports, &cursor)) != NULL;) {
        struct demand_report *report = CONTAINER_OF(node, struct demand_report, node);
        if (report->expires.ns <= now.ns) {
            drop_report(limiter, report);
        }
    }
}

void rate_limiter_receive(struct rate_limiter *limiter, struct demand_sender sender, struct view report,
                          struct instant now) {
    struct demand_report *kept = find_report(limiter, sender);
    if (kept != NULL) {
        drop_report(limiter, kept);
    }
    if (report.size > 0) {
        kept = heap_take(sizeof(*kept) + report.size);
        kept->origin = sender.origin;
        kept->expires = instant_after_ms(now, REPORT_LIFETIME_MS);
        kept->size = report.size;
        view_store(kept->entries, report);
        map_insert(&limiter->reports, &kept->node, key_of(sender));
        count_report(limiter, kept, ADD);
    }
}

/* ---- sent reports ---- */

enum demand_scope { SCOPE_SHARD, SCOPE_NODE, SCOPE_CLUSTER };

static struct view write_report(const struct rate_limiter *limiter, enum demand_scope scope, struct buffer *report) {
    struct map_cursor cursor = {0};
    buffer_clear(report);
    for (struct map_node *node; (node = map_each(&limiter->buckets, &cursor)) != NULL;) {
        const struct token_bucket *bucket = CONTAINER_OF(node, struct token_bucket, node);
        const uint64_t demand = bucket->own_demand + (scope >= SCOPE_NODE ? bucket->reported[DEMAND_OF_SHARD] : 0) +
                                (scope == SCOPE_CLUSTER ? bucket->reported[DEMAND_OF_NODE] : 0);
        if (demand > 0) {
            write_u64(report, node->hash);
            write_u32(report, (uint32_t)min_u64(demand, UINT32_MAX));
        }
    }
    return buffer_view(report);
}

static void send_reports(struct rate_limiter *limiter, const struct demand_outlet *outlet) {
    const bool is_first = limiter->shard_index == 0;
    struct buffer buffer = {0};
    const struct view own = write_report(limiter, is_first ? SCOPE_NODE : SCOPE_SHARD, &buffer);
    const bool has_news = own.size > 0 || limiter->had_demand;
    limiter->had_demand = own.size > 0;
    if (has_news && is_first) {
        outlet->to_nodes(outlet->self, own);
    } else if (has_news) {
        outlet->to_shard(outlet->self, 0, own);
    }
    for (uint32_t shard = 1; is_first && shard < limiter->shard_count; shard++) {
        const struct demand_report *of_receiver = find_report(limiter, (struct demand_sender){DEMAND_OF_SHARD, shard});
        count_report(limiter, of_receiver, SUBTRACT);
        outlet->to_shard(outlet->self, shard, write_report(limiter, SCOPE_CLUSTER, &buffer));
        count_report(limiter, of_receiver, ADD);
    }
    buffer_release(&buffer);
}

/* ---- the limiter ---- */

void rate_limiter_init(struct rate_limiter *limiter, uint32_t shard_index, uint32_t shard_count, struct instant now) {
    *limiter = (struct rate_limiter){.shard_index = shard_index, .shard_count = shard_count, .refilled = now};
    map_init(&limiter->buckets, 0);
    map_init(&limiter->reports, 0);
}

void rate_limiter_release(struct rate_limiter *limiter) {
    struct map_cursor cursor = {0};
    expire_reports(limiter, (struct instant){UINT64_MAX});
    for (struct map_node *node; (node = map_each(&limiter->buckets, &cursor)) != NULL;) {
        heap_give(CONTAINER_OF(node, struct token_bucket, node));
    }
    map_release(&limiter->buckets);
    map_release(&limiter->reports);
}

void rate_limiter_tick(struct rate_limiter *limiter, struct instant now, const struct demand_outlet *outlet) {
    const double elapsed_s = (double)(now.ns - limiter->refilled.ns) / 1e9;
    limiter->refilled = now;
    if (limiter->buckets.size == 0) {
        return;
    }
    expire_reports(limiter, now);
    struct map_cursor cursor = {0};
    for (struct map_node *node; (node = map_each(&limiter->buckets, &cursor)) != NULL;) {
        struct token_bucket *bucket = CONTAINER_OF(node, struct token_bucket, node);
        if (refill(bucket, elapsed_s) == 0) {
            map_remove(&limiter->buckets, node);
            heap_give(bucket);
        }
    }
    send_reports(limiter, outlet);
}
