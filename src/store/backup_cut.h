/* Decides when a backup opens its snapshots. The nodes cannot open them at one instant, so the snapshots form a
 * *consistent cut* only if no transaction commits from before the first until after the last. Every transaction is then
 * on W nodes or on none. `gramme backup` and the simulator drive this state machine with commit polls.
 *
 *          +--- next attempt: a commit came in between, or the commits did not end in time ---+
 *          v                                                                                  |
 *      DRAINING --nothing is committing--> SNAPSHOTTING --all are open--> CHECKING -----------+--> DONE
 *
 * The first attempt pauses nothing, and always opens snapshots. That suffices without transactions. Otherwise it has
 * flushed the write-ahead logs, which makes the pause of the next attempt short. No attempt pauses while the lag of
 * a region that is not copied would outlast the pause.
 *
 * Invariant: the verdict describes the snapshots that were opened last. It rests on equal fingerprints before and after
 * them, and not on the pause or on any timeout. */
#ifndef GRAMME_STORE_BACKUP_CUT_H
#define GRAMME_STORE_BACKUP_CUT_H

#include "wire/transactions/commit_poll.h"

enum cut_state { CUT_DRAINING, CUT_SNAPSHOTTING, CUT_CHECKING, CUT_DONE };

enum cut_verdict {
    CUT_INCONSISTENT,
    CUT_REGION_UNREACHABLE, /* a transaction of that other region may have arrived in part */
    CUT_REGION_BEHIND,      /* likewise; a cut of all regions does not depend on their lag */
    CUT_CONSISTENT,
};

/* The driver sets `copies_all_regions` and leaves the rest zero. Until the state is DONE, it waits for `delay_ms`. It
 * then opens the snapshots if the state is SNAPSHOTTING, and otherwise sends a poll with `verb`. */
struct backup_cut {
    bool copies_all_regions;
    enum cut_state state;
    enum poll_verb verb;
    uint32_t delay_ms;
    enum cut_verdict verdict;

    uint32_t attempt;
    uint32_t polls;     /* of this attempt */
    int64_t began_ms;   /* likewise */
    bool has_snapshots; /* likewise */
    struct commit_summary before;
    int64_t idle_since_ms;  /* the end of the first poll, of any attempt, that found the activity of `before` */
    bool has_remote_writes; /* all commits of other regions have ended, and are on the nodes that are copied */
};

struct poll_times {
    int64_t sent_ms;
    int64_t answered_ms;
};

/* The summary must cover every node that is copied. If it cannot, `local.is_committing` must be set. */
void backup_cut_polled(struct backup_cut *cut, const struct commit_summary *summary, struct poll_times times);
void backup_cut_snapshots_opened(struct backup_cut *cut);

#endif
