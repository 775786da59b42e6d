/* Skims requests: finds where each ends and what its first word is, and keeps none of it, however large it is. For a
 * node that has only one answer to give (server/storage/loading.h). */
#ifndef GRAMME_SERVER_NETWORK_SKIM_H
#define GRAMME_SERVER_NETWORK_SKIM_H

#include "base/view.h"

enum { SKIM_WORD_SIZE = 16 };

enum skim_status {
    SKIM_MORE,    /* nothing is complete yet: all bytes were taken */
    SKIM_REQUEST, /* one is complete */
    SKIM_CORRUPT, /* neither RESP nor lines of words */
};

struct skim {
    char word[SKIM_WORD_SIZE]; /* the first one, cut; in upper case */
    char line[SKIM_WORD_SIZE]; /* that has begun */
    size_t line_bytes;
    uint32_t arguments; /* of an array, still to come; 0: between two requests, or within a line */
    uint64_t skipped;   /* bytes of the argument that is passing by, still to come */
    bool is_first;      /* argument */
};

/* Takes bytes from the front of the view, up to the end of one request. */
enum skim_status skim_read(struct skim *skim, struct view *bytes);
/* No part of a request has come. */
bool skim_is_between(const struct skim *skim);

#endif
