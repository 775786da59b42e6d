/* What the commands on streams share: opening the key, parsing ids, and writing entries and errors. A function that
 * returns false has written the error. */
#ifndef GRAMME_TYPES_STREAMS_STREAM_CALL_H
#define GRAMME_TYPES_STREAMS_STREAM_CALL_H

#include "types/streams/stream_groups.h"
#include "types/type_call.h"

#define STREAM_INVALID_ID "ERR Invalid stream ID specified as stream command argument"

/* A key that does not exist is an empty stream. */
bool stream_open(struct type_call *call, struct stream *ret);
bool stream_open_existing(struct type_call *call, struct view error, struct stream *ret);
/* Opens the group that argument 2 names. `error_end` is appended to the NOGROUP error. */
bool stream_open_group(struct type_call *call, struct view error_end, struct stream *ret_stream,
                       struct stream_group *ret_group);
/* For XGROUP and XINFO, whose NOGROUP error has other words. */
bool stream_require_group(struct type_call *call, const struct stream_group *group);

/* Checks the name of a new group or consumer against GROUP_NAME_BYTES_MAX. */
bool stream_name_fits(struct type_call *call, size_t argument);
bool stream_read_id(struct type_call *call, size_t argument, struct stream_id *ret);
/* Reads one end of a range: -, +, an id, or an id after a parenthesis, which excludes that id. */
bool stream_read_bound(struct type_call *call, size_t argument, bool is_first, struct stream_id *ret);
/* Reads an integer of at least `min`. `error` is for a smaller one. */
bool stream_read_at_least(struct type_call *call, size_t argument, int64_t min, struct view error, int64_t *ret);
/* `command` is in upper case. A subcommand's key is argument 1, and its name is argument 2. */
void stream_subcommand_error(struct type_call *call, struct view command);

void stream_write_id(struct type_call *call, struct stream_id id);
/* An item without bytes stands for an entry that was deleted. */
void stream_write_entry(struct type_call *call, const struct item *entry);
/* Writes the two members of an entry's array, without its header. */
void stream_write_id_and_fields(struct type_call *call, const struct item *entry);
/* Writes up to `limit` entries of the span. Going backwards, those are its newest entries. */
void stream_write_entries(struct type_call *call, const struct stream *stream, struct span span, int64_t limit,
                          enum direction direction);

struct pending_list {
    struct pending_entry *entries;
    uint32_t count;
};

/* Reads up to `limit` pending entries of a span that have been idle for at least that long. */
struct pending_list stream_list_pending(struct type_call *call, const struct stream_group *group, struct span span,
                                        int64_t limit, int64_t idle_min_ms);

#endif
