/* Finds the streams that a request names. A stream's records are in the buckets of its table, or in those of the
 * table's *heir* once the table is deleted: a backup or a remnant (tables/streams/remnant.h). ListStreams is here too.
 */
#ifndef GRAMME_DYNAMODB_OPERATIONS_STREAM_LOOKUP_H
#define GRAMME_DYNAMODB_OPERATIONS_STREAM_LOOKUP_H

#include "dynamodb/call.h"
#include "tables/streams/streams.h"

struct found_stream {
    const struct table *table; /* the table or its heir; NULL if the call has failed */
    struct view table_name;    /* as the table is or was stored, so that it names one replica */
    struct stream_entry entry;
};

static inline bool stream_is_enabled(const struct found_stream *stream) {
    return stream->table->stream.is_enabled && stream->table->stream.began_ms == stream->entry.began_ms;
}

/* Both check the caller's rights. The first reads the field StreamArn, and the second may use a cached definition. */
struct found_stream stream_of_arn(struct api_call *call);
struct found_stream stream_of_iterator(struct api_call *call, struct view table_name, uint64_t began_ms);

void write_stream_names(struct api_call *call, const struct found_stream *stream);

#endif
