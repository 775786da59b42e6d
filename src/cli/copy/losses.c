#include "cli/copy/losses.h"

#include "cli/remote/question.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

enum { NAMED_MAX = 1000 };

bool losses_ask(struct losses *losses, struct job *job, const char *name) {
    if (!job_ok(job) || losses->has_consent) {
        return job_ok(job);
    }
    job_notify(job,
               "To go on, what differs from the source must be deleted or overwritten in %s. The first is %s.\n"
               "If clients have written it there, that undoes their writes.",
               job->target_name, name);
    losses->has_consent = question_can_be_asked() && question_continue();
    return losses->has_consent ||
           job_fail(job, "stopped before that change. With --yes, the %s makes all such changes", job->command->name);
}

bool losses_admit(struct losses *losses, struct job *job, enum loss_kind kind, const char *name_format, ...) {
    char name[1024];
    va_list arguments;
    va_start(arguments, name_format);
    (void)vsnprintf(name, sizeof(name), name_format, arguments);
    va_end(arguments);
    if (!job_ok(job) || (losses->need_consent && !losses->are_wanted && !losses_ask(losses, job, name))) {
        return false;
    }
    const char *verb = kind == LOSS_DELETION ? "deleting" : "overwriting";
    const uint64_t count = ++losses->counts[kind];
    if (!losses->are_wanted && count <= NAMED_MAX) {
        job_notify(job, "%s %s, which %s", verb, name,
                   kind == LOSS_DELETION ? "the source lacks" : "differs from the source");
    } else if (!losses->are_wanted && count == NAMED_MAX + 1) {
        job_notify(job, "%s more %ss, which are only counted", verb, job->unit);
    }
    return true;
}

void losses_report(struct losses *losses, struct job *job) {
    const uint64_t deleted = losses->counts[LOSS_DELETION];
    const uint64_t overwritten = losses->counts[LOSS_OVERWRITE];
    if (deleted + overwritten > 0) {
        job_notify(job, "%" PRIu64 " %s%s deleted and %" PRIu64 " overwritten in Gramme", deleted, job->unit,
                   plural(deleted), overwritten);
    }
    memset(losses->counts, 0, sizeof(losses->counts));
}
