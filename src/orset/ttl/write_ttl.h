/* What a write does to the collection's TTL without being asked to. For orset/write.c. */
#ifndef GRAMME_ORSET_TTL_WRITE_TTL_H
#define GRAMME_ORSET_TTL_WRITE_TTL_H

#include "orset/write.h"

/* The birth time of the write's versions. No deadline that is known to have passed hides them. */
struct wall_time write_ttl_birth(const struct orset_write *write);
/* Call it before the first addition of a command. */
void write_ttl_before_adding(struct orset_write *write);
/* Call it after a command that has removed elements. */
void write_ttl_after_removing(struct orset_write *write);
void write_ttl_after_deleting(struct orset_write *write);

#endif
