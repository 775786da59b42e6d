/* Commands that read a string's size or a part of it (wire/operations/string_range.h). */
#ifndef GRAMME_FRONT_COMMANDS_STRINGS_STRING_PARTS_H
#define GRAMME_FRONT_COMMANDS_STRINGS_STRING_PARTS_H

#include "front/commands/commands.h"
#include "wire/operations/string_range.h"

struct string_part {
    struct view bytes;
    uint64_t whole_size;
    uint8_t option; /* as it was submitted */
};

/* Reads the key in the call's first argument. */
void string_part_submit(struct call *call, const struct pending_kind *kind, uint8_t option, struct string_range range);
/* Counts the hit or miss. A missing key is an empty string. Returns false after writing an error. It also takes the
 * answer to a READ with `omits_string` and no range, whose part is empty. */
bool string_part_of(struct answer *answer, struct string_part *ret_part);

#endif
