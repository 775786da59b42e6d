/* The *path* of a lane is either direct, or a tunnel through a third node (links/tunnel.h). The lane's dialer chooses
 * it, so the layers above need no rule for a link that is cut while both of its ends run.
 *
 *                 the link is missed or lost, or a dial fails or stalls
 *      DIRECT  ----------------------------------------------------------->  TUNNELLED --+  the same again:
 *         ^                                                                   |    ^     |  another relay
 *         +----------- the hold time is over, and a direct dial succeeds -----+    +-----+
 *
 * A new link is an *attempt* until the peer's STATE has come, and the lane keeps its old link meanwhile. A link is
 * missed after half of the silence that makes its peer unreachable, so a tunnel usually takes its place in time. The
 * layers above then see a lost connection, and a new one in the same step. An acceptor that misses its link says
 * WANTED, because the cut may affect only one direction.
 *
 * The return to the direct path loses nothing, and the layers above do not notice it:
 *
 *      dialer                                                        acceptor
 *      --- direct: proofs, then RESUME in place of STATE ---------->
 *      <-- tunnel: the rest of the acceptor's output, FINISH -------  later output waits
 *      --- tunnel: the rest of the dialer's output, FINISH -------->  the direct link takes over
 *      <-- direct: RESUMED, and the output that has waited ---------
 *
 * The hold time doubles whenever the direct path fails again soon after a return, so a flapping link stays unused.
 *
 * Invariants:
 *   1. A lane has at most one attempt on each path, and at most one attempt of a dialer is past its proof. Both ends
 *      therefore choose the same link.
 *   2. An attempt replaces a link only if an end misses that link. A peer that was merely slow keeps its connection.
 *   3. A lane makes three attempts at a tunnel at once. After those, it makes them no faster than it dials. */
#ifndef GRAMME_CORE_LINKS_PATH_H
#define GRAMME_CORE_LINKS_PATH_H

#include "links/lane.h"
#include "wire/links/tunnel_message.h"

enum { PATH_HOLD_MS_MIN = 1000, PATH_HOLD_MS_MAX = 16000 };

void path_init(struct lane *lane);
/* Dials the peer directly, as soon as possible, unless the lane has a good link or is being dialed. */
void path_dial_now(struct shard *shard, struct lane *lane);
/* Ends the attempts of a lane that this end no longer dials. */
void path_stop(struct shard *shard, struct lane *lane, const char *why);
/* Has the lane's links checked in a step of their own, in which they may end. */
void path_review_soon(struct shard *shard, struct lane *lane);
/* Call it at each tick for a link that has a lane. `silence_ns` is from keepalive_tick(), or 0 in the handshake. */
void path_tick(struct shard *shard, struct link *link, uint64_t silence_ns);
/* Takes a link that is about to end out of its lane. */
void path_remove(struct shard *shard, struct link *link);
void path_on_wanted(struct shard *shard, struct link *link);

/* What the dialer does with an attempt whose proof has passed. */
enum path_choice { PATH_GREETS, PATH_RESUMES, PATH_LINK_GONE };
enum path_choice path_choose(struct shard *shard, struct link *attempt);
/* Makes a link in its handshake the lane's link, and ends the one before. */
void path_adopt(struct shard *shard, struct lane *lane, struct link *link);
void path_on_link_up(struct shard *shard, struct lane *lane);

/* Takes what has come in place of STATE: a TUNNEL message, or anything on a link that resumes. False when the link is
 * gone. */
bool path_take_resumption(struct shard *shard, struct link *link, const struct frame *frame);
/* The peer has sent or credited a part of a window through the link's tunnel. */
void path_on_tunnel_moved(const struct shard *shard, const struct link *link);
/* The peer's stream has ended in the link's tunnel. The link may be gone afterwards. */
void path_on_finish(struct shard *shard, struct link *link);

/* Whether a lane of this shard reaches the member through a relay. */
bool peer_find_relay(const struct shard *shard, struct member_index member, struct member_index *ret_relay);

#endif
