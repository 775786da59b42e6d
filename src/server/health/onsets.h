/* When each of the present findings (admin/findings.h) began, as far as this process has seen. A finding that clears
 * and comes back begins again. */
#ifndef GRAMME_SERVER_HEALTH_ONSETS_H
#define GRAMME_SERVER_HEALTH_ONSETS_H

#include "wire/health/finding.h"

struct shard;

/* Starts with zeros. */
struct onsets {
    struct buffer items; /* sorted by their findings' hashes */
};

void onsets_release(struct onsets *onsets);
/* Returns the onsets of the first shard's findings. Those that `before` lacks begin now. */
struct onsets onsets_observe(const struct onsets *before, const struct shard *shard, uint64_t now_ms);
/* Ignores the finding's detail, which can change while it lasts. Returns 0 for a finding that has not been observed. */
uint64_t onsets_age_ms(const struct onsets *onsets, const struct finding *finding, uint64_t now_ms);

#endif
