/* Whether what a request waits for still makes progress, which lets it outlive its deadline (shared/deadline.h):
 *
 *      this thread        has come back from a pause, and will now read what was answered meanwhile
 *      this node's disk   has made a write durable that a request waited for, or returned a record
 *      another replica    has stored or read something for a coordinator here, sent a piece of a long message, taken
 *                         bytes off a link that has more, or reported that its own disk makes progress
 *
 * Each disk makes writes durable in their order, so progress ahead of a request brings that request nearer too. */
#ifndef GRAMME_CORE_LINKS_PROGRESS_H
#define GRAMME_CORE_LINKS_PROGRESS_H

#include "shared/deadline.h"
#include "shared/origin.h"

struct shard;
struct peer;

enum {
    PROGRESS_LOOK_MS = 50,  /* past its deadline a request is looked at so often */
    PROGRESS_TELL_MS = 200, /* answers have waited for the disk so long: others are told that it moves */
};

struct progress {
    uint32_t answers_owed; /* for writes on their way to the disk */
    uint64_t bytes;        /* of records on their way to the disk for which somebody waits */
    struct instant moved;  /* the disk: what was waited for became durable, or nothing was waited for */
    struct instant read;   /* the disk: a record that was asked for came */
    struct instant owes;   /* since when somebody has waited without a pause */
    struct instant back;   /* this thread had not run for a while: answers lie in its sockets, unread */
};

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

/* Asks the sender of an operation to wait for another deadline, plus `extra_ms`. Does nothing for other origins. */
void progress_report(struct shard *shard, const struct origin *origin, enum progress_kind kind, uint32_t extra_ms);
/* The deadline of a change that takes a few round trips to all members, including those of other regions. */
uint32_t progress_cluster_deadline_ms(const struct shard *shard, uint32_t deadline_ms);

/* Call these before and after lanes_heartbeat(). The second sends MOVING while progress_is_news(). */
void progress_tick(struct shard *shard);
void progress_announce(struct shard *shard);

#endif
