/* Tells the user what an import deletes or overwrites in Gramme, and asks first if a client may have written it. */
#ifndef GRAMME_CLI_COPY_LOSSES_H
#define GRAMME_CLI_COPY_LOSSES_H

#include "cli/remote/job.h"

enum loss_kind { LOSS_DELETION, LOSS_OVERWRITE, LOSS_KIND_COUNT };

/* Starts as zero. */
struct losses {
    bool are_wanted;                  /* by --replace, so they are only counted */
    bool has_consent;                 /* by --yes, or by one answer for all losses */
    bool need_consent;                /* the next losses may be writes of clients */
    uint64_t counts[LOSS_KIND_COUNT]; /* since the last report */
};

/* Asks before `name` is deleted or overwritten. Without a terminal the answer is no, which fails the job. Returns
 * job_ok(). */
bool losses_ask(struct losses *losses, struct job *job, const char *name);
/* Names a key on standard error before it is deleted or overwritten, and asks if `need_consent`. Returns job_ok(). */
__attribute__((format(printf, 4, 5))) bool losses_admit(struct losses *losses, struct job *job, enum loss_kind kind,
                                                        const char *name_format, ...);
/* Prints the counts on standard error, unless there was no loss since the last report. */
void losses_report(struct losses *losses, struct job *job);

#endif
