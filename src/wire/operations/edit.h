/* Edits: writes whose new value is made out of the old one's bytes. The coordinator that holds the key makes it, and
 * tells what became of it, not the value, which may be long (OPERATION_EDIT; see SPLICE in wire/operation.h for those
 * that need no more than an offset).
 *
 *      fields    BITFIELD, SETBIT: steps that read, set or add to integers among the bits, one after the other
 *      float     INCRBYFLOAT: the text of a number that is added
 *      elements  PFADD: what a HyperLogLog has seen (base/values/hyperloglog.h)
 *      log       PFMERGE: another HyperLogLog, which is merged into it */
#ifndef GRAMME_WIRE_OPERATIONS_EDIT_H
#define GRAMME_WIRE_OPERATIONS_EDIT_H

#include "base/arena.h"
#include "base/values/bits.h"
#include "base/blobs.h"
#include "base/codec.h"
#include "base/values/hyperloglog.h"
#include "wire/events/key_event.h"

enum field_verb { FIELD_GET, FIELD_SET, FIELD_ADD, FIELD_VERB_COUNT };

struct field_step {
    enum field_verb verb;
    enum bit_overflow overflow;
    struct bit_field field;
    int64_t number; /* set or added */
};

/* Begins an edit of fields, to which steps are appended. */
void edit_write_fields(struct buffer *edit);
void edit_write_step(struct buffer *edit, const struct field_step *step);
void edit_write_float(struct buffer *edit, struct view text);

void edit_write_elements(struct buffer *edit, const struct view *elements, size_t count);
void edit_write_log(struct buffer *edit, const struct hyperloglog *log);

/* Whether the edit is a SETBIT or a BITFIELD. */
bool edit_is_of_bits(struct view edit);
/* Whether it is an INCRBYFLOAT. */
bool edit_is_of_float(struct view edit);
/* Whether it is a PFMERGE. */
bool edit_is_merge(struct view edit);
enum key_event edit_event(struct view edit);

/* Makes the new value, and appends what is told of it. `before` is NULL where there is no value. Returns NULL, or the
 * whole error line why nothing was made. No value is made, and `ret_value` is empty, where there is nothing to change.
 */
const char *edit_apply(struct view edit, const struct view *before, struct blobs *blobs, struct blob *ret_value,
                       struct buffer *told);
/* The fields that an edit of bits may write. edit_apply() must have accepted the edit. */
struct bit_range *edit_written_ranges(struct view edit, struct arena *arena, size_t *ret_count);
/* Of steps that only read: appends what is told. */
void edit_tell(struct view edit, struct view value, struct buffer *told);

enum { EDIT_TOLD_BYTES = 9 /* of a step */ };

/* What is told of each step: the number before (FIELD_SET), there or after (FIELD_ADD); false when it did not fit and
 * nothing was done. Of a float: the text of the sum. Of elements and logs: a byte, 1 if anything changed. */
bool edit_read_told(struct reader *told, int64_t *ret_number);

/* Reads a value that has to be a HyperLogLog. Returns NULL, or the whole error line. */
const char *edit_read_log(struct view value, struct hyperloglog *ret);
/* edit_apply() returns this address if the value would exceed its size limit. */
extern const char edit_too_long[];

#endif
