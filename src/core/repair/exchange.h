/* Anti-entropy between the replicas of a partition (Dynamo, section 4.7). One node of each pair begins a round every
 * exchange_period_ms, and soon again while it finds differences:
 *
 *      initiator                                    peer
 *      SUMMARY: all roots, as one digest      --->
 *      the same? ALL_SAME, and done           <---  SUMMARY_ANSWER: its own
 *      ROOTS of all partitions that both own  --->  equal roots: SAME, for those that asked
 *                                                   others: a sync in each direction (sync_requests.h)
 *
 * Equal roots and a completed sync prove the same thing: this replica has all that the peer had. Both lead to
 * exchange_met(). A replica that lacks most of a partition bootstraps it first (filling.h).
 *
 * A replica that has not got a peer's data since its process began waits neither for that peer nor for the period. It
 * begins a round when the last of its trees is known, and whenever a peer becomes reachable after that.
 *
 * Nothing has to be undone when a message is lost, because the next round finds the same difference. Trees in doubt
 * take no part. Invariant: a repair is merged like any other write, and never overwrites. */
#ifndef GRAMME_CORE_REPAIR_EXCHANGE_H
#define GRAMME_CORE_REPAIR_EXCHANGE_H

#include "base/figure.h"
#include "repair/sync_source.h"
#include "replica/sync/trees.h"
#include "wire/repair/exchange_message.h"

enum {
    EXCHANGE_FIRST_ROUNDS = 40,              /* after a start come sooner, while this node has not met all owners ... */
    EXCHANGE_FIRST_DIVISOR = 8,              /* ... by so much */
    EXCHANGE_QUIET_MS = 500,                 /* not written for so long: what differs is not just under way ... */
    EXCHANGE_BUSY_MS = 60000,                /* ... or it was not compared in this period */
    EXCHANGE_STALLED_MOST = 4,               /* stalled rounds in a row; after them one waits out its period */
    EXCHANGE_HURRY_MS = 150,                 /* until the next round, while differences are found */
    EXCHANGE_MANY_DIFFERENCES = 32,          /* a round that finds this many never counts as stalled */
    EXCHANGE_BYTES_A_BEAT = 4 * 1024 * 1024, /* sent by a shard in a heartbeat, or a little more */
};

struct exchange {
    struct instant next_round;
    bool is_hurried;          /* this shard begins the next round with every peer whose data it needs */
    uint32_t trees_differing; /* in this round */
    uint32_t trees_before;    /* in the one before */
    uint32_t stalled_rounds;  /* in a row that found no fewer: what no repair can mend, or busy keys */
    uint16_t *compared; /* by partition, a bit for each replica: its data was found here in this EXCHANGE_BUSY_MS */
    struct instant compared_until;
    uint32_t losses;      /* answers to what was sent before the last one say nothing */
    uint64_t young_until; /* round: with more than this one behind it, this shard waits out its period */
    bool was_whole;       /* at the last beat: no tree was in doubt ... */
    uint32_t reached;     /* ... and so many members were in reach */
    uint64_t trees_sent, bytes_sent;
    struct sync_counts synced;
};

void exchange_init(struct shard *shard);
void exchange_release(struct shard *shard);

/* The ring has changed. */
void exchange_adopt(struct shard *shard);

/* Only comparisons and syncs that begin from now on count. The next rounds compare every partition, busy or not. */
void exchange_ask_anew(struct shard *shard);
/* This replica lost some of what it had: no earlier comparison or sync counts. */
void exchange_on_lost(struct shard *shard);
/* There is something to meet about: rounds follow each other soon for a while. */
void exchange_hurry(struct shard *shard);
/* Syncs the partition from each other replica and back, even while it is busy. */
void exchange_compare_soon(struct shard *shard, struct partition partition);
void exchange_beat(struct shard *shard);
/* All of wire/repair/exchange_message.h. */
void exchange_on_message(struct shard *shard, const struct source *source, uint8_t kind, struct view body);

/* For people and for monitoring. */
void exchange_figures(const struct shard *shard, const struct figure_list *list);

/* ---- between the exchange's own files ---- */

void exchange_begin_round(struct shard *shard);
/* Every partition needs a comparison with every other replica. */
void exchange_forget_comparisons(struct shard *shard);
/* The next round comes soon, unless the last ones have made no progress. */
void exchange_note_difference(struct shard *shard);
/* Every conclusion that this replica has all that the peer had passes through here. The horizons are the peer's, and
 * must be empty if this replica may have a cache key that they would not protect. */
void exchange_met(struct shard *shard, struct partition partition, struct member_index peer,
                  struct horizon_report horizons);
/* Whether this replica is catching up or joining, and has not got the peer's data and horizons yet. */
bool exchange_needs_horizons(const struct shard *shard, struct partition partition, struct member_index peer);
/* Whether this replica must get the peer's data even if the partition is never quiet. */
bool exchange_needs_comparison(const struct shard *shard, struct partition partition, struct member_index peer);
/* Both own it, and its tree is known here. */
bool exchange_is_comparable(const struct shard *shard, struct member_index peer, struct partition partition);
void exchange_on_summary(struct shard *shard, const struct source *source, enum exchange_message_kind kind,
                         struct view body);
void exchange_on_roots(struct shard *shard, struct member_index peer, struct view body);
void exchange_on_same(struct shard *shard, struct member_index peer, struct view body);

#endif
