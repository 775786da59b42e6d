/* Picks events at random. The average gap between samples adapts to the rate of events, within its bounds, so that a
 * period has one to two times SAMPLES_PER_PERIOD. A sampler has its own random stream, so it changes no simulation. */
#ifndef GRAMME_BASE_LOAD_SAMPLER_H
#define GRAMME_BASE_LOAD_SAMPLER_H

#include "base/rng.h"

enum { SAMPLES_PER_PERIOD = 64, SAMPLE_GAP_MAX = 256 };

struct sampler {
    uint32_t events_left; /* until the next sample */
    uint32_t gap;         /* the average distance between samples */
    uint32_t gap_min;
    uint32_t samples;
    struct rng rng;
};

/* `gap_min` is a power of two. With 1, rare events are counted exactly. */
void sampler_init(struct sampler *sampler, uint32_t gap_min, uint64_t seed);
void sampler_end_period(struct sampler *sampler);

/* Call this for each event. If it returns true, call sampler_take() before the next one. */
static inline bool sampler_is_due(struct sampler *sampler) {
    return --sampler->events_left == 0;
}

/* Returns the number of events that this sample stands for. */
uint32_t sampler_take(struct sampler *sampler);

#endif
