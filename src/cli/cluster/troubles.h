/* What troubles a member, as a sentence that begins behind its address: "127.0.0.1:7001 has a full disk, ...: make room
 * on it". Each says what is wrong, and what to do. */
#ifndef GRAMME_CLI_CLUSTER_TROUBLES_H
#define GRAMME_CLI_CLUSTER_TROUBLES_H

#include "base/view.h"

enum { TROUBLE_SENTENCE_SIZE = 640 };

struct trouble_sentence {
    char text[TROUBLE_SENTENCE_SIZE];
};

/* Untrusted bytes, with a ? for each that is not printable ASCII or is among `banned`. */
struct trouble_sentence printable(struct view bytes, const char *banned);

/* Of a name that a node gave (wire/health/troubles.h), which may be of a later version. */
struct trouble_sentence trouble_sentence(const char *name);

/* What to do about an error that says who asks is not known well enough: it begins behind the error, with ": ". Empty
 * for others. */
const char *trouble_advice(struct view error);
/* Why a node that is there answered with an error. */
struct trouble_sentence trouble_of_error(struct view error);

/* The first trouble that a section "health" of INFO tells of, but for notes; NULL when there is none. */
const char *trouble_in_health(const char *text);

#endif
