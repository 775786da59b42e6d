/* Progress: whether what a request waits for is still moving.
 *
 * A deadline is for what stands still: a request that too few have answered ends when nothing that it waits for has
 * moved for a whole deadline. What moves:
 *
 *      the request        began, or had its turn (coordinator/request.h)
 *      this thread        came back from a pause, and will now read what was answered meanwhile
 *      this node's disk   made a write durable for which somebody had waited, or gave a record that was asked for
 *      another owner      stored or read what a coordinator here had asked of it, sent a piece of a long message, or
 * took bytes off a link that is not empty yet, or said that its disk moves: it does where answers have waited for that
 * for a while
 *
 * A queue that moves and a saturated shard count too (coordinator/moving_queues.h, links/speed.h).
 *
 * Large records show nothing before they are over: so everybody has a millisecond more for each PROGRESS_PACE_BYTES of
 * them that are under way. Writes become durable in the order in which they were made, on each disk: what moves before
 * a request brings it nearer to its end.
 *
 * So a request is answered as soon as its outcome is certain; at its deadline, where those who should answer are gone
 * or a disk hangs; and whatever happens after DEADLINES_MOST deadlines, and what its bytes may take. Waiting for a turn
 * may take as long again, and ends with BUSY. A request that needs another region may take DISTANCE_LIMIT_MIN_MS and
 * one deadline, if that is longer.
 *
 * Nobody else is told of a longer deadline: a coordinator that was asked by another node stamps nothing after the time
 * that it was given (routing/router.h), however much moves. */
#ifndef GRAMME_CORE_LINKS_PROGRESS_H
#define GRAMME_CORE_LINKS_PROGRESS_H

#include "base/identity.h"

struct shard;
struct peer;

enum {
    PROGRESS_PACE_BYTES = 4 * 1024, /* a millisecond: what a disk and a path between nodes do at least */
    PROGRESS_LOOK_MS = 50,          /* past its deadline a request is looked at so often */
    PROGRESS_TELL_MS = 200,         /* answers have waited for the disk so long: others are told that it moves */
    DEADLINES_MOST = 8,
    /* The limit of a request leaves at least this much for round trips to other regions, so that a short deadline does
     * not make a distant region unusable. It covers the two round trips of a forwarded write to all regions. */
    DISTANCE_LIMIT_MIN_MS = 2000,
};

struct progress {
    uint32_t answers_owed; /* for writes on their way to the disk */
    uint64_t bytes;        /* of records on their way to the disk for which somebody waits */
    struct instant moved;  /* the disk: what was waited for became durable, or nothing was waited for */
    struct instant read;   /* the disk: a record that was asked for came */
    struct instant owes;   /* since when somebody has waited without a pause */
    struct instant back;   /* this thread had not run for a while: answers lie in its sockets, unread */
};

/* What that many bytes may take. */
static inline uint64_t progress_pace_ms(size_t bytes) {
    return bytes / PROGRESS_PACE_BYTES;
}

/* One more answer waits for the disk. */
void progress_answer_owed(struct shard *shard);
/* Its record has so many bytes. */
void progress_disk_owes(struct shard *shard, size_t bytes);
/* That answer is given, or given up. */
void progress_answer_given(struct shard *shard, size_t bytes);
/* Something that was waited for is durable. */
void progress_disk_moved(struct shard *shard);
/* So it was in the last `patience_ms`. False also when nobody waits for it. */
bool progress_disk_moves(const struct shard *shard, uint64_t patience_ms);
/* A record that was asked for has come. */
void progress_disk_read(struct shard *shard);
/* So it was in the last `patience_ms`. */
bool progress_disk_reads(const struct shard *shard, uint64_t patience_ms);
/* Others are to hear that it moves. */
bool progress_is_news(const struct shard *shard);
static inline bool progress_is_back(const struct progress *progress, struct instant now) {
    return progress->back.ns != 0 && now.ns < progress->back.ns + PROGRESS_LOOK_MS * NS_PER_MS;
}
/* This thread has missed heartbeats, and its next one has yet to see to that: others may have gone on without it. */
bool progress_is_late(const struct shard *shard);
void progress_peer_moved(const struct shard *shard, struct peer *peer);
bool progress_peer_moves(const struct shard *shard, const struct peer *peer, uint64_t patience_ms);
/* A part of a message has come. Only a message of several frames counts as a move. */
void progress_peer_sent_part(const struct shard *shard, struct peer *peer, bool has_several_frames);
/* Whether that has happened in the last `patience_ms`, so that the peer's answers may be waiting behind a message. */
bool progress_peer_is_sending(const struct shard *shard, const struct peer *peer, uint64_t patience_ms);

/* Call these before and after lanes_heartbeat(). The second sends MOVING while progress_is_news(). */
void progress_tick(struct shard *shard);
void progress_announce(struct shard *shard);

#endif
