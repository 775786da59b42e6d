/* The options of a keyspace that matter only in a cluster with several regions (docs/operations/regions.md). */
#ifndef GRAMME_RING_REGION_OPTIONS_H
#define GRAMME_RING_REGION_OPTIONS_H

#include "base/codec.h"
#include "ring/membership.h"

/* By enum value, and then NULL. */
extern const char *const write_scope_names[];
extern const char *const home_outage_names[];
extern const char *const failover_names[];

enum write_scope { WRITE_SCOPE_LOCAL, WRITE_SCOPE_ALL_REGIONS };
enum home_outage { HOME_OUTAGE_REFUSE, HOME_OUTAGE_LOCAL };
enum failover { FAILOVER_TO_NEAREST, FAILOVER_NEVER };

/* All zeros are the defaults. */
struct region_options {
    enum write_scope scope;
    enum home_outage outage;
    enum failover failover;
    char home[REGION_NAME_SIZE]; /* empty: none */
};

enum { REGION_OPTION_SCOPE, REGION_OPTION_HOME, REGION_OPTION_OUTAGE, REGION_OPTION_FAILOVER, REGION_OPTION_COUNT };
extern const char *const region_option_names[REGION_OPTION_COUNT];

/* The index in region_option_names, or REGION_OPTION_COUNT. Names and values may have any letter case. */
size_t region_option_find(struct view name);
const char *region_option_text(const struct region_options *options, size_t option);
/* Returns NULL, or a description of the valid values. */
const char *region_option_set(struct region_options *options, size_t option, struct view value);
bool region_options_are_default(const struct region_options *options);
/* Copies the options that have their bit in `which`. */
void region_options_take(struct region_options *options, const struct region_options *from, unsigned which);

void region_options_write(struct buffer *buffer, const struct region_options *options);
/* Invalid values fail the reader. */
struct region_options region_options_read(struct reader *reader);

#endif
