#include "base/load/sampler.h"

#include "base/ensure.h"

/* A fixed distance would always pick the same step of a client's loop. */
static void draw_distance(struct sampler *sampler) {
    sampler->events_left = (uint32_t)rng_between(&sampler->rng, 1, 2 * (uint64_t)sampler->gap - 1);
}

void sampler_init(struct sampler *sampler, uint32_t gap_min, uint64_t seed) {
    *sampler = (struct sampler){.gap = gap_min, .gap_min = gap_min};
    rng_init(&sampler->rng, seed);
    draw_distance(sampler);
}

void sampler_end_period(struct sampler *sampler) {
    if (sampler->gap > sampler->gap_min && sampler->samples < SAMPLES_PER_PERIOD) {
        sampler->gap /= 2;
        draw_distance(sampler);
    }
    sampler->samples = 0;
}

uint32_t sampler_take(struct sampler *sampler) {
    const uint32_t weight = sampler->gap;
    ENSURE(sampler->events_left == 0);
    /* A sudden load must not be sampled in full until the period ends. */
    if (++sampler->samples >= 2 * SAMPLES_PER_PERIOD && sampler->gap < SAMPLE_GAP_MAX) {
        sampler->gap *= 2;
        sampler->samples -= SAMPLES_PER_PERIOD / 2;
    }
    draw_distance(sampler);
    return weight;
}
