#include "load/key_choice.h"

#include <math.h>

static const double theta = 0.99;
static const double golden_section = 0.6180339887;

enum { EXACT_TERMS = 1000 };

/* Sums 1 / rank^theta. An integral replaces the long tail, so that a run on many keys starts at once. */
static double zeta(uint64_t ranks) {
    double sum = 0.0;
    for (uint64_t rank = 1; rank <= ranks && rank <= EXACT_TERMS; rank++) {
        sum += pow((double)rank, -theta);
    }
    if (ranks > EXACT_TERMS) {
        sum += (pow((double)ranks + 0.5, 1.0 - theta) - pow(EXACT_TERMS + 0.5, 1.0 - theta)) / (1.0 - theta);
    }
    return sum;
}

static uint64_t greatest_common_divisor(uint64_t one, uint64_t other) {
    while (other != 0) {
        uint64_t rest = one % other;
        one = other;
        other = rest;
    }
    return one;
}

void key_choice_init(struct key_choice *choice, enum distribution distribution, uint64_t keys) {
    *choice = (struct key_choice){.distribution = distribution, .keys = keys, .zeta = zeta(keys)};
    choice->stride = (uint64_t)((double)keys * golden_section);
    while (greatest_common_divisor(choice->stride, keys) != 1) {
        choice->stride++;
    }
    if (keys > 2) {
        choice->eta = (1.0 - pow(2.0 / (double)keys, 1.0 - theta)) / (1.0 - zeta(2) / choice->zeta);
    }
}

/* The approximation that YCSB uses: exact for the two most popular keys, and continuous for the others. */
static uint64_t zipfian_rank(const struct key_choice *choice, uint32_t draw) {
    double share = (double)draw / 4294967296.0;
    double weight = share * choice->zeta;
    if (weight < 1.0 + pow(0.5, theta)) {
        return weight < 1.0 ? 0 : 1;
    }
    return (uint64_t)((double)choice->keys * pow(choice->eta * (share - 1.0) + 1.0, 1.0 / (1.0 - theta)));
}

uint64_t key_choice_next(const struct key_choice *choice, uint64_t issued, uint32_t draw) {
    if (choice->distribution == DISTRIBUTION_UNIFORM) {
        return draw % choice->keys;
    }
    uint64_t rank = choice->distribution == DISTRIBUTION_ZIPFIAN ? zipfian_rank(choice, draw) : issued;
    return rank % choice->keys * choice->stride % choice->keys;
}
