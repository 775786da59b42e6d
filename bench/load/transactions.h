/* Transactions, scripts and MSETs on several keys, as client libraries send them. */
#ifndef GRAMME_BENCH_LOAD_TRANSACTIONS_H
#define GRAMME_BENCH_LOAD_TRANSACTIONS_H

#include "load/options.h"

/* Appends one operation of the options' mix, whose keys follow from `number`. Returns its number of replies. */
unsigned transactions_write(struct octets *output, const struct options *options, uint64_t number, const char *value);

#endif
