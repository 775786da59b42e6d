/* Makes keys in a target equal to their copies from a source, or only compares them. Every import of keys ends here,
 * and so does an export to a server. */
#ifndef GRAMME_CLI_COPY_COPIER_H
#define GRAMME_CLI_COPY_COPIER_H

#include "cli/copy/key_copy.h"
#include "cli/copy/losses.h"
#include "cli/copy/marker.h"
#include "cli/remote/remote.h"

enum copy_mode {
    MODE_CHECK,   /* name what Gramme cannot store; needs no target */
    MODE_COMPARE, /* name what differs */
    MODE_REPAIR,  /* write what differs */
    MODE_WRITE,   /* write without reading */
};

/* The mode and the results of one pass over a source. */
struct pass {
    enum copy_mode mode;
    uint64_t keys; /* that exist in the source, and were not skipped */
    uint64_t expired;
    uint64_t skipped;
    uint64_t different;
};

enum { COPIER_NAMED_SLOTS = 16384 };

struct copier {
    struct job *job;
    struct remote *target;
    struct losses losses;
    struct marker *marker; /* NULL unless the job writes */
    bool may_delete;       /* keys that the source lacks */
    bool may_replace_libraries;
    bool doubts_own_keys; /* clients may have changed them during an interruption */
    uint64_t skipped_users;
    uint64_t expiry_tolerance_ms;       /* for a source that reports only relative TTLs */
    uint64_t named[COPIER_NAMED_SLOTS]; /* hashes of recent messages, so that later passes do not repeat them */
};

/* Whether the job has no record of the key, and therefore never deletes it. */
bool copier_is_foreign(const struct copier *copier, uint64_t database, struct view key);
/* A key that cannot be stored is named, ends as COPY_UNSUPPORTED, and is deleted from the target so that no old or
 * partial value stays. Returns job_ok(). */
bool copier_run(struct copier *copier, struct pass *pass, uint64_t database, struct key_copy *copies, size_t count);
/* Names something that is not copied. */
__attribute__((format(printf, 3, 4))) void copier_skip(struct copier *copier, struct pass *pass, const char *format,
                                                       ...);
/* For a line of progress, such as "copying". */
const char *pass_activity(const struct pass *pass);
void pass_show_progress(const struct pass *pass, struct job *job);
/* Prints the result of the last pass. Fails the job if something was skipped, or if a comparison found differences. */
void copier_report(struct copier *copier, const struct pass *pass);

#endif
