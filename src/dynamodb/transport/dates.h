/* The date formats of the API. Times count from 1970, in UTC. */
#ifndef GRAMME_DYNAMODB_TRANSPORT_DATES_H
#define GRAMME_DYNAMODB_TRANSPORT_DATES_H

#include "base/arena.h"
#include "base/buffer.h"

/* 20150830T123600Z, as in signatures. */
bool date_read_basic(struct view text, uint64_t *ret_time_s);
void date_write_basic(uint64_t time_s, struct buffer *text);
/* Sun, 30 Aug 2015 12:36:00 GMT */
void date_write_http(uint64_t time_s, struct buffer *text);
/* 2015-08-30T12:36:00.000 */
struct view text_of_time(uint64_t ms, struct arena *arena);

#endif
