/* Writes that depend on a string's current value: SET IFEQ, DELEX and DELIFEQ. Each runs as a transaction of one
 * command at the key's coordinator, which reads, compares and writes under the key's lock. */
#ifndef GRAMME_FRONT_COMMANDS_STRINGS_COMPARISONS_H
#define GRAMME_FRONT_COMMANDS_STRINGS_COMPARISONS_H

#include "front/call.h"

enum comparison_kind { COMPARE_NOTHING, IF_EQUAL, IF_NOT_EQUAL, IF_DIGEST_EQUAL, IF_DIGEST_NOT_EQUAL };

struct comparison {
    enum comparison_kind kind;
    struct view operand;
};

/* COMPARE_NOTHING unless the word is IFEQ, IFNE, IFDEQ or IFDNE. */
enum comparison_kind comparison_named(struct view word);
/* Submits the write if the comparison holds, and replies as SET or DEL does. */
void compare_and_write(struct call *call, struct comparison comparison, const struct operation *write);

#endif
