/* Reads the keys of changed items from all shards of a stream. The keys come in no order, so the caller
 * must read each item from the table. That works for every StreamViewType, and a shard need not wait for its parent. */
#ifndef GRAMME_CLI_DYNAMODB_STREAM_READER_H
#define GRAMME_CLI_DYNAMODB_STREAM_READER_H

#include "base/map.h"
#include "cli/dynamodb/checkpoint.h"
#include "cli/dynamodb/item_reads.h"
#include "cli/follow/cut_over.h"

/* Set the first four fields, and leave the rest zero. */
struct stream_reader {
    struct remote *source;
    const struct table *table;
    /* Gets each key once. Returns how many of the unexplained deletions were writes of clients. */
    uint64_t (*take_changes)(void *self, const struct stream_changes *changes);
    void *self;
    struct source_status status;
    struct view arn;
    struct map shards;
    uint64_t ignores_before_ms; /* the scan has seen the changes of older records */
    int64_t list_at_ms;         /* when to look for new shards */
    bool has_rewound; /* an iterator has expired since the start, so any number of empty pages may lie ahead */
};

/* Skips all records so far, and borrows the ARN. These three return false if there is a gap, or if the job has failed.
 */
bool stream_reader_start(struct stream_reader *reader, struct view arn);
/* Continues at the positions of the checkpoint, and borrows its ARN. */
bool stream_reader_resume(struct stream_reader *reader, const struct checkpoint *checkpoint);
/* Reads one page of each shard. */
bool stream_reader_poll(struct stream_reader *reader);
/* Sets the shards of the checkpoint. They are valid until the next poll. */
void stream_reader_describe(struct stream_reader *reader, struct checkpoint *checkpoint, struct arena *arena);
void stream_reader_release(struct stream_reader *reader);

#endif
