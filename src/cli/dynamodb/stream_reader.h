/* Reads the keys of changed items from all shards of a stream. The keys come in no order and may repeat, so the caller
 * must read each item from the table. That works for every StreamViewType, and a shard need not wait for its parent. */
#ifndef GRAMME_CLI_DYNAMODB_STREAM_READER_H
#define GRAMME_CLI_DYNAMODB_STREAM_READER_H

#include "base/map.h"
#include "cli/dynamodb/item_reads.h"
#include "cli/follow/cut_over.h"

/* Set the first three fields, and leave the rest zero. */
struct stream_reader {
    struct remote *source;
    void (*take_keys)(void *self, struct items keys);
    void *self;
    struct source_status status;
    struct view arn;
    struct map shards;
    int64_t list_at_ms; /* when to look for new shards */
    bool has_rewound;   /* an iterator has expired since the start, so any number of empty pages may lie ahead */
};

/* Skips all records so far, and borrows the ARN. Both return false if there is a gap, or if the job has failed. */
bool stream_reader_start(struct stream_reader *reader, struct view arn);
/* Reads one page of each shard. */
bool stream_reader_poll(struct stream_reader *reader);
void stream_reader_release(struct stream_reader *reader);

#endif
