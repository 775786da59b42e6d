#include "cli/restore/barrier.h"

#include "cli/remote/remote.h"
#include "server/system/clock.h"
#include "wire/transactions/commit_poll.h"

enum { POLL_DELAY_MS = 50 };

static const struct resp_reply *peek(struct restore_run *run) {
    const struct resp_reply *reply;
    return restore_ask(&run->sender, WORDS(VIEW("GRAMME.SNAPSHOT"), poll_verb_name(POLL_PEEK)), &reply) ? reply
                                                                                                        : &reply_null;
}

bool barrier_is_permitted(struct restore_run *run) {
    if (reply_has_code(peek(run), "NOPERM")) {
        (void)restore_report_add(
            &run->report, FINDING_NOTE, "unchecked-writes",
            "the restore could not check for writes on their way, because its user lacks +gramme.snapshot");
        return false;
    }
    return true;
}

/* Returns NULL if no write that is older than `waited_ms` is on its way. */
static const char *find_obstacle(struct restore_run *run, int64_t waited_ms) {
    struct commit_summary summary;
    if (!commit_summary_decode(peek(run)->text, &summary) || summary.lacks_local_quorum) {
        return "too many nodes are unreachable";
    }
    if (summary.lacks_remote_quorum) {
        return "too many nodes of another region are unreachable";
    }
    if (summary.lag_ms > waited_ms) {
        return "another region has writes that have not arrived here";
    }
    return summary.owes_hints ? "hinted handoff has not finished" : NULL;
}

bool barrier_await(struct restore_run *run) {
    const int64_t began_ms = clock_now_ms();
    for (const char *obstacle; (obstacle = find_obstacle(run, clock_now_ms() - began_ms)) != NULL;) {
        if (clock_now_ms() - began_ms >= (int64_t)run->job.timeout_s * 1000) {
            (void)restore_report_add(&run->report, FINDING_MISSING, "unseen-writes",
                                     "%s, so a key that seems missing may have a newer value", obstacle);
            return job_fail(&run->job, "the restore could hide newer writes; run it again when the cluster is healthy, "
                                       "or take that risk with --ignore-unseen");
        }
        job_progress(&run->job, "waiting, because %s", obstacle);
        job_sleep(&run->job, POLL_DELAY_MS);
    }
    return true;
}
