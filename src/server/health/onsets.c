#include "server/health/onsets.h"

#include "admin/findings.h"
#include "base/hashing/hash.h"
#include "base/numbers.h"

#include <stdlib.h>

struct onset {
    uint64_t hash;
    uint64_t began_ms;
};

struct observation {
    const struct onsets *before;
    struct onsets after;
    uint64_t now_ms;
};

static uint64_t hash_of(const struct finding *finding) {
    return hash64(finding->peer, hash64(finding->member, finding->kind));
}

static size_t count_of(const struct onsets *onsets) {
    return buffer_size(&onsets->items) / sizeof(struct onset);
}

static int by_hash(const void *a, const void *b) {
    const struct onset *first = a;
    const struct onset *second = b;
    return compare_u64(first->hash, second->hash);
}

void onsets_release(struct onsets *onsets) {
    buffer_release(&onsets->items);
}

uint64_t onsets_age_ms(const struct onsets *onsets, const struct finding *finding, uint64_t now_ms) {
    if (count_of(onsets) == 0) {
        return 0;
    }
    const struct onset wanted = {.hash = hash_of(finding)};
    const struct onset *found = bsearch(&wanted, onsets->items.data, count_of(onsets), sizeof(wanted), by_hash);
    return found == NULL ? 0 : now_ms - min_u64(found->began_ms, now_ms);
}

static void observe(void *context, const struct finding *finding) {
    struct observation *observation = context;
    const uint64_t age_ms = onsets_age_ms(observation->before, finding, observation->now_ms);
    const struct onset onset = {.hash = hash_of(finding), .began_ms = observation->now_ms - age_ms};
    buffer_append(&observation->after.items, &onset, sizeof(onset));
}

struct onsets onsets_observe(const struct onsets *before, const struct shard *shard, uint64_t now_ms) {
    struct observation observation = {.before = before, .now_ms = now_ms};
    findings_each(shard, observe, &observation);
    if (count_of(&observation.after) > 0) {
        qsort(observation.after.items.data, count_of(&observation.after), sizeof(struct onset), by_hash);
    }
    return observation.after;
}
