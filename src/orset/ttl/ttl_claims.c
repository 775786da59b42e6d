#include "orset/ttl/ttl_claims.h"

/* ---- which deadlines count ---- */

/* The claims, followed by the single TTL as one more claim. */
struct contest {
    struct ttl_claims claims;
    struct ttl_claim single;
};

static bool is_overridden(const struct ttl *ttl, const struct ttl *single) {
    return ttl->stamp.value < single->stamp.value || (ttl->stamp.value == single->stamp.value && single->at.ms == 0);
}

/* NULL if the claim no longer counts. `index` goes up to and including the number of claims. */
static const struct ttl_claim *claim_at(const struct contest *contest, uint32_t index) {
    const struct ttl_claim *claim = index < contest->claims.count ? &contest->claims.items[index] : &contest->single;
    return claim->is_replaced || is_overridden(&claim->own.ttl, &contest->single.own.ttl) ? NULL : claim;
}

static bool ends_after(const struct ttl_claim *claim, struct wall_time time) {
    return claim->own.ttl.cutoff.ms == 0 || claim->own.ttl.cutoff.ms > time.ms;
}

static bool is_void(const struct contest *contest, const struct ttl_deadline *deadline) {
    for (uint32_t i = 0; i <= contest->claims.count; i++) {
        const struct ttl_claim *claim = claim_at(contest, i);
        if (claim == NULL) {
            continue;
        }
        bool applies = claim->kind == TTL_SET ||
                       (claim->kind == TTL_RECREATED && claim->own.deleted.value > deadline->deleted.value);
        if (applies && claim->began.ms < deadline->ttl.cutoff.ms && ends_after(claim, deadline->ttl.cutoff)) {
            return true;
        }
    }
    return false;
}

/* Whether a TTL_SET claim applies to the addition that left the inherited claim. */
static bool is_governed(const struct contest *contest, const struct ttl_claim *inherited) {
    for (uint32_t i = 0; i <= contest->claims.count; i++) {
        const struct ttl_claim *claim = claim_at(contest, i);
        if (claim != NULL && claim->kind == TTL_SET && ends_after(inherited, claim->began) &&
            ends_after(claim, inherited->began)) {
            return true;
        }
    }
    return false;
}

static void count_deadline(struct ttl_status *status, const struct contest *contest,
                           const struct ttl_deadline *deadline, struct wall_time passed) {
    const uint64_t cutoff_ms = deadline->ttl.cutoff.ms;
    if (cutoff_ms == 0 || is_overridden(&deadline->ttl, &contest->single.own.ttl) || is_void(contest, deadline)) {
        return;
    }
    if (cutoff_ms <= passed.ms) {
        status->ended = cutoff_ms > status->ended.ttl.cutoff.ms ? *deadline : status->ended;
    } else if (status->next.ttl.cutoff.ms == 0 || cutoff_ms < status->next.ttl.cutoff.ms) {
        status->next = *deadline;
    }
}

/* A claim keeps only the last deadline that its writer saw pass, which stands for all earlier ones. If it is void, it
 * still hides the elements that were born before the claims that void it began. */
static void count_ended(struct ttl_status *status, const struct contest *contest, const struct ttl_deadline *ended,
                        struct wall_time passed) {
    if (!is_void(contest, ended)) {
        count_deadline(status, contest, ended, passed);
        return;
    }
    for (uint32_t i = 0; i < contest->claims.count; i++) {
        const struct ttl_claim *claim = claim_at(contest, i);
        if (claim != NULL && claim->began.ms < ended->ttl.cutoff.ms) {
            const struct ttl_deadline earlier = {{ended->ttl.stamp, claim->began, claim->began}, ended->deleted};
            count_deadline(status, contest, &earlier, passed);
        }
    }
}

const struct ttl_claim *ttl_claims_latest(struct ttl_claims claims) {
    const struct ttl_claim *latest = NULL;
    for (uint32_t i = 0; i < claims.count; i++) {
        const struct ttl_claim *claim = &claims.items[i];
        if (claim->kind != TTL_INHERITED && (latest == NULL || claim->stamp.value > latest->stamp.value)) {
            latest = claim;
        }
    }
    return latest;
}

struct ttl_status ttl_claims_status(struct ttl_claims claims, struct ttl single, struct wall_time passed) {
    const struct ttl_claim *latest = ttl_claims_latest(claims);
    const bool has_later = latest != NULL && latest->stamp.value > single.stamp.value;
    const struct contest contest = {claims, {.stamp = single.stamp, .is_replaced = has_later, .own = {.ttl = single}}};
    struct ttl_status status = {.began = {UINT64_MAX}, .is_deleted = has_later && latest->kind == TTL_DELETED};
    const struct ttl_claim *inherited = NULL; /* the longest of those that count */
    for (uint32_t i = 0; i <= claims.count; i++) {
        const struct ttl_claim *claim = claim_at(&contest, i);
        if (claim == NULL) {
            continue;
        }
        status.deleted = claim->own.deleted.value > status.deleted.value ? claim->own.deleted : status.deleted;
        count_ended(&status, &contest, &claim->ended, passed);
        if (claim->kind == TTL_INHERITED) {
            bool is_longer = inherited == NULL ||
                             (inherited->own.ttl.cutoff.ms != 0 && ends_after(claim, inherited->own.ttl.cutoff));
            inherited = is_longer && !is_governed(&contest, claim) ? claim : inherited;
        } else if (claim->kind != TTL_DELETED) {
            count_deadline(&status, &contest, &claim->own, passed);
            status.began = ends_after(claim, passed) && claim->began.ms < status.began.ms ? claim->began : status.began;
        }
    }
    if (inherited != NULL) {
        count_deadline(&status, &contest, &inherited->own, passed);
    }
    return status;
}

struct hybrid_time ttl_claims_last_deadline(struct ttl_claims claims, struct ttl single, struct hybrid_time until) {
    struct hybrid_time last = {single.at.ms != 0 && single.stamp.value <= until.value ? single.stamp.value : 0};
    for (uint32_t i = 0; i < 2 * claims.count; i++) {
        const struct ttl *ttl = i % 2 == 0 ? &claims.items[i / 2].own.ttl : &claims.items[i / 2].ended.ttl;
        if (ttl->at.ms != 0 && ttl->stamp.value <= until.value && !is_overridden(ttl, &single)) {
            last = ttl->stamp.value > last.value ? ttl->stamp : last;
        }
    }
    return last;
}

/* ---- changing ---- */

static int compare_places(const struct ttl_claim *a, const struct ttl_claim *b) {
    if (a->actor != b->actor) {
        return a->actor < b->actor ? -1 : 1;
    }
    return (a->kind == TTL_INHERITED) - (b->kind == TTL_INHERITED);
}

/* Two nodes can make a claim with the same stamp, when one replays the other's transaction. */
static bool wins(const struct ttl_claim *a, const struct ttl_claim *b) {
    if (a->stamp.value != b->stamp.value || a->is_replaced != b->is_replaced) {
        return a->stamp.value != b->stamp.value ? a->stamp.value > b->stamp.value : a->is_replaced;
    }
    if (a->kind != b->kind || a->began.ms != b->began.ms) {
        return a->kind != b->kind ? a->kind < b->kind : a->began.ms < b->began.ms;
    }
    const int order = memcmp(&a->own, &b->own, sizeof(a->own));
    return (order != 0 ? order : memcmp(&a->ended, &b->ended, sizeof(a->ended))) > 0;
}

struct ttl_claims ttl_claims_merge(struct ttl_claims a, struct ttl_claims b, struct arena *arena) {
    if (a.count == 0 && b.count == 0) {
        return a;
    }
    struct ttl_claim *items = ARENA_ARRAY(arena, struct ttl_claim, (size_t)a.count + b.count);
    uint32_t count = 0;
    for (uint32_t i = 0, j = 0; i < a.count || j < b.count;) {
        int order = i >= a.count ? 1 : j >= b.count ? -1 : compare_places(&a.items[i], &b.items[j]);
        items[count++] = order < 0 || (order == 0 && wins(&a.items[i], &b.items[j])) ? a.items[i] : b.items[j];
        i += order <= 0 ? 1 : 0;
        j += order >= 0 ? 1 : 0;
    }
    return (struct ttl_claims){items, count};
}

struct ttl_claims ttl_claims_with(struct ttl_claims claims, const struct ttl_claim *claim, struct arena *arena) {
    struct ttl_claim *others = ARENA_ARRAY(arena, struct ttl_claim, claims.count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < claims.count; i++) {
        const struct ttl_claim *old = &claims.items[i];
        const struct ttl_claim replaced = {
            .actor = old->actor, .stamp = old->stamp, .kind = old->kind, .is_replaced = true};
        if (compare_places(old, claim) != 0) {
            others[count++] = claim->kind == TTL_INHERITED ? *old : replaced;
        }
    }
    return ttl_claims_merge((struct ttl_claims){others, count}, (struct ttl_claims){claim, 1}, arena);
}

struct ttl_claims ttl_claims_forget(struct ttl_claims claims, uint64_t actor, struct arena *arena) {
    struct ttl_claim *items = ARENA_ARRAY(arena, struct ttl_claim, claims.count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < claims.count; i++) {
        if (claims.items[i].actor != actor || !claims.items[i].is_replaced) {
            items[count++] = claims.items[i];
        }
    }
    return (struct ttl_claims){items, count};
}

/* ---- encoding ---- */

/* claims   = varint count, claim*
 * claim    = u64 actor, u8 (flags | kind), time stamp, [varint began, deadline own], [deadline ended]
 * deadline = time stamp, varint at, varint (cutoff - at), time deleted
 * time     = varint (greatest + 1 - time), or 0 for the time 0 */
enum { KIND_MASK = 3, IS_REPLACED = 4, HAS_ENDED = 8, CLAIM_BYTES_MIN = 10 };

static void write_time(struct buffer *buffer, struct hybrid_time time, struct hybrid_time greatest) {
    write_varint(buffer, time.value != 0 ? greatest.value + 1 - time.value : 0);
}

static void write_deadline(struct buffer *buffer, const struct ttl_deadline *deadline, struct hybrid_time greatest) {
    write_time(buffer, deadline->ttl.stamp, greatest);
    write_varint(buffer, deadline->ttl.at.ms);
    write_varint(buffer, deadline->ttl.cutoff.ms - deadline->ttl.at.ms);
    write_time(buffer, deadline->deleted, greatest);
}

void ttl_claims_write(struct buffer *buffer, struct ttl_claims claims, struct hybrid_time greatest) {
    write_varint(buffer, claims.count);
    for (uint32_t i = 0; i < claims.count; i++) {
        const struct ttl_claim *claim = &claims.items[i];
        const bool has_ended = claim->ended.ttl.at.ms != 0;
        write_u64(buffer, claim->actor);
        write_u8(buffer, (uint8_t)(claim->kind | (claim->is_replaced ? IS_REPLACED : 0) | (has_ended ? HAS_ENDED : 0)));
        write_time(buffer, claim->stamp, greatest);
        if (!claim->is_replaced) {
            write_varint(buffer, claim->began.ms);
            write_deadline(buffer, &claim->own, greatest);
        }
        if (has_ended) {
            write_deadline(buffer, &claim->ended, greatest);
        }
    }
}

static struct hybrid_time read_time(struct reader *reader, struct hybrid_time greatest) {
    const uint64_t distance = read_varint(reader);
    reader_require(reader, distance <= greatest.value);
    return (struct hybrid_time){distance != 0 ? greatest.value + 1 - distance : 0};
}

static struct ttl_deadline read_deadline(struct reader *reader, struct hybrid_time greatest) {
    struct ttl ttl = {.stamp = read_time(reader, greatest)};
    ttl.at.ms = read_varint(reader);
    ttl.cutoff.ms = ttl.at.ms + read_varint(reader);
    reader_require(reader, ttl.cutoff.ms == ttl.at.ms || (ttl.at.ms != 0 && ttl.cutoff.ms > ttl.at.ms &&
                                                          ttl.cutoff.ms <= hybrid_time_wall(greatest).ms + 1));
    return (struct ttl_deadline){ttl, read_time(reader, greatest)};
}

static struct ttl_claim read_claim(struct reader *reader, struct hybrid_time greatest) {
    struct ttl_claim claim = {.actor = read_u64(reader)};
    const uint8_t flags = read_u8(reader);
    reader_require(reader, flags < (HAS_ENDED | IS_REPLACED));
    claim.kind = (enum ttl_claim_kind)(flags & KIND_MASK);
    claim.is_replaced = (flags & IS_REPLACED) != 0;
    claim.stamp = read_time(reader, greatest);
    if (!claim.is_replaced) {
        claim.began.ms = read_varint(reader);
        claim.own = read_deadline(reader, greatest);
    }
    if ((flags & HAS_ENDED) != 0) {
        claim.ended = read_deadline(reader, greatest);
        reader_require(reader, claim.ended.ttl.at.ms != 0);
    }
    return claim;
}

struct ttl_claims ttl_claims_read(struct reader *reader, struct hybrid_time greatest, struct arena *arena) {
    const uint64_t count = read_varint(reader);
    reader_require(reader, count <= reader_left(reader) / CLAIM_BYTES_MIN);
    struct ttl_claim *items = ARENA_ARRAY(arena, struct ttl_claim, reader->failed ? 0 : count);
    for (uint64_t i = 0; i < count && !reader->failed; i++) {
        items[i] = read_claim(reader, greatest);
        reader_require(reader, i == 0 || compare_places(&items[i - 1], &items[i]) < 0);
    }
    return (struct ttl_claims){items, reader->failed ? 0 : (uint32_t)count};
}
