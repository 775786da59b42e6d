#include "store/backup_cut.h"

enum {
    LAST_ATTEMPT = 6,
    POLL_DELAY_MS = 2,
    RETRY_DELAY_MS = 700, /* grows with each attempt, so that clients get most of the time */
};

static bool stayed_idle(struct commit_activity before, struct commit_activity after) {
    return !before.is_committing && !after.is_committing && before.fingerprint == after.fingerprint;
}

static bool awaits_other_regions(const struct backup_cut *cut, const struct commit_summary *summary) {
    return cut->copies_all_regions || !summary->lacks_remote_quorum;
}

/* A lag counts only if it was sampled after all commits had ended, which takes a second poll. */
static void note_remote_writes(struct backup_cut *cut, const struct commit_summary *summary, struct poll_times times) {
    const bool is_unchanged = (cut->attempt > 0 || cut->polls > 1) && stayed_idle(cut->before.local, summary->local) &&
                              stayed_idle(cut->before.remote, summary->remote);
    cut->idle_since_ms = is_unchanged ? cut->idle_since_ms : times.answered_ms;
    if (cut->copies_all_regions || !summary->has_other_regions) {
        cut->has_remote_writes = !summary->remote.is_committing;
    } else {
        cut->has_remote_writes = is_unchanged && !summary->lacks_remote_quorum &&
                                 (summary->lag_ms == 0 || times.sent_ms - summary->lag_ms > cut->idle_since_ms);
    }
}

static void begin_checking(struct backup_cut *cut) {
    cut->state = CUT_CHECKING;
    cut->verb = cut->verb == POLL_PEEK ? POLL_PEEK : POLL_RESUME;
}

static void drain(struct backup_cut *cut, const struct commit_summary *summary, struct poll_times times) {
    cut->began_ms = cut->polls++ == 0 ? times.answered_ms : cut->began_ms;
    note_remote_writes(cut, summary, times);
    cut->before = *summary;
    cut->before.nodes = (struct view){0};
    const bool is_drained =
        !summary->local.is_committing && (cut->has_remote_writes || !awaits_other_regions(cut, summary));
    if (is_drained || (cut->attempt == 0 && cut->polls > 1)) {
        cut->state = CUT_SNAPSHOTTING;
    } else if (times.answered_ms - cut->began_ms > summary->pause_ms / 2) {
        begin_checking(cut);
    } else {
        cut->delay_ms = POLL_DELAY_MS * cut->polls;
    }
}

static enum cut_verdict judge(const struct backup_cut *cut, const struct commit_summary *after) {
    if (!stayed_idle(cut->before.local, after->local)) {
        return CUT_INCONSISTENT;
    }
    if (cut->has_remote_writes && stayed_idle(cut->before.remote, after->remote)) {
        return CUT_CONSISTENT;
    }
    return awaits_other_regions(cut, after) ? CUT_INCONSISTENT : CUT_REGION_UNREACHABLE;
}

static void check(struct backup_cut *cut, const struct commit_summary *summary) {
    const bool awaits_lag = !cut->copies_all_regions && summary->has_other_regions && !summary->lacks_remote_quorum;
    cut->verdict = cut->has_snapshots ? judge(cut, summary) : cut->verdict;
    if (cut->verdict != CUT_INCONSISTENT || cut->attempt == LAST_ATTEMPT) {
        const bool is_stuck_locally = cut->verb == POLL_RESUME && cut->before.local.is_committing;
        cut->verdict =
            cut->verdict == CUT_INCONSISTENT && awaits_lag && !is_stuck_locally ? CUT_REGION_BEHIND : cut->verdict;
        cut->state = CUT_DONE;
        return;
    }
    *cut = (struct backup_cut){
        .copies_all_regions = cut->copies_all_regions,
        .state = CUT_DRAINING,
        .verb = awaits_lag && summary->lag_ms > summary->pause_ms ? POLL_PEEK : POLL_PAUSE,
        .delay_ms = cut->attempt * RETRY_DELAY_MS,
        .attempt = cut->attempt + 1,
        .before = cut->before,
        .idle_since_ms = cut->idle_since_ms,
    };
}

void backup_cut_polled(struct backup_cut *cut, const struct commit_summary *summary, struct poll_times times) {
    ENSURE(cut->state == CUT_DRAINING || cut->state == CUT_CHECKING);
    cut->delay_ms = 0;
    if (cut->state == CUT_DRAINING) {
        drain(cut, summary, times);
    } else {
        check(cut, summary);
    }
}

void backup_cut_snapshots_opened(struct backup_cut *cut) {
    ENSURE(cut->state == CUT_SNAPSHOTTING);
    cut->has_snapshots = true;
    begin_checking(cut);
}
