/* YAJL turns half a surrogate pair into a question mark, but can swallow the next character with it. So each such
 * escape must become that of a question mark before YAJL reads it. */
#ifndef GRAMME_DYNAMODB_REQUEST_JSON_SURROGATES_H
#define GRAMME_DYNAMODB_REQUEST_JSON_SURROGATES_H

#include "base/arena.h"

/* Returns the document, or a changed copy of the same size. A part of a document must not split an escape or a pair. */
struct view json_without_lone_surrogates(struct view document, struct arena *arena);

#endif
