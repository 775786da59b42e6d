/* Prometheus' text format, version 0.0.4: families of metrics, each with its help and its type once, and its samples
 * behind them. Source: Prometheus documentation, exposition formats. */
#ifndef GRAMME_HTTP_EXPOSITION_H
#define GRAMME_HTTP_EXPOSITION_H

#include "base/buffer.h"

#define EXPOSITION_TYPE "text/plain; version=0.0.4; charset=utf-8"

enum exposition_kind { EXPOSITION_COUNTER, EXPOSITION_GAUGE, EXPOSITION_HISTOGRAM };

void exposition_family(struct buffer *output, struct view name, enum exposition_kind kind, struct view help);

struct exposition_label {
    struct view name; /* empty: there is none */
    struct view value;
};

struct exposition_sample {
    struct view name;
    struct view suffix; /* of a histogram: "_bucket" */
    struct exposition_label labels[4];
    uint64_t value;
    uint32_t decimals; /* the value is so many tenths' powers of it: 1500 with 3 is 1.5 */
};

void exposition_sample(struct buffer *output, const struct exposition_sample *sample);
/* The value alone. */
void exposition_number(struct buffer *output, uint64_t value, uint32_t decimals);

#endif
