#include "links/progress.h"

#include "base/numbers.h"
#include "links/lane.h"
#include "shared/shard_state.h"
#include "wire/links/moving_message.h"

void progress_answer_owed(struct shard *shard) {
    struct progress *progress = shard->progress;
    if (progress->answers_owed == 0) {
        progress->moved = shard_now(shard);
        progress->owes = shard_now(shard);
    }
    progress->answers_owed++;
}

void progress_disk_owes(struct shard *shard, size_t bytes) {
    shard->progress->bytes += bytes;
}

void progress_disk_moved(struct shard *shard) {
    shard->progress->moved = shard_now(shard);
}

void progress_answer_given(struct shard *shard, size_t bytes) {
    struct progress *progress = shard->progress;
    ENSURE(progress->answers_owed > 0 && progress->bytes >= bytes);
    progress->answers_owed--;
    progress->bytes -= bytes;
}

bool progress_disk_moves(const struct shard *shard, uint64_t patience_ms) {
    patience_ms += progress_pace_ms(shard->progress->bytes);
    return shard->progress->answers_owed > 0 &&
           shard_now(shard).ns < instant_after_ms(shard->progress->moved, patience_ms).ns;
}

void progress_disk_read(struct shard *shard) {
    shard->progress->read = shard_now(shard);
}

bool progress_disk_reads(const struct shard *shard, uint64_t patience_ms) {
    struct instant read = shard->progress->read;
    return read.ns != 0 && shard_now(shard).ns < instant_after_ms(read, patience_ms).ns;
}

bool progress_is_news(const struct shard *shard) {
    return shard_now(shard).ns >= instant_after_ms(shard->progress->owes, PROGRESS_TELL_MS).ns &&
           progress_disk_moves(shard, shard->options.deadline_ms / 2);
}

bool progress_is_late(const struct shard *shard) {
    return shard_now(shard).ns > instant_after_ms(shard->last_heartbeat, SILENCE_MS / 2).ns;
}

void progress_peer_moved(const struct shard *shard, struct peer *peer) {
    peer->moved = shard_now(shard);
}

bool progress_peer_moves(const struct shard *shard, const struct peer *peer, uint64_t patience_ms) {
    patience_ms += progress_pace_ms(shard->load.bytes);
    return peer->moved.ns != 0 && shard_now(shard).ns < instant_after_ms(peer->moved, patience_ms).ns;
}

void progress_peer_sent_part(const struct shard *shard, struct peer *peer, bool has_several_frames) {
    peer->partly_received = shard_now(shard);
    if (has_several_frames) {
        progress_peer_moved(shard, peer);
    }
}

bool progress_peer_is_sending(const struct shard *shard, const struct peer *peer, uint64_t patience_ms) {
    return peer->partly_received.ns != 0 && !shard_has_elapsed(shard, peer->partly_received, patience_ms);
}

void progress_report(struct shard *shard, const struct origin *origin, enum progress_kind kind, uint32_t extra_ms) {
    struct buffer *output = origin->kind == ORIGIN_MESSAGE ? source_output(shard, &origin->source, 0) : NULL;
    if (output != NULL) {
        message_encode_progress(output, &(struct message_progress){origin->token, extra_ms, kind == PROGRESS_WORK});
    }
}

uint32_t progress_cluster_deadline_ms(const struct shard *shard, uint32_t deadline_ms) {
    enum { ROUND_TRIPS = 4 };
    uint64_t longest_ns = 0;
    for (struct member_index member = {0}; member.value < ring_member_count(shard->ring); member.value++) {
        if (!ring_is_local(shard->ring, member) && peer_is_alive(shard, member)) {
            longest_ns = max_u64(longest_ns, peer_round_trip_ns(shard, member));
        }
    }
    return deadline_ms + deadline_distance_ms(shard, ROUND_TRIPS * longest_ns / NS_PER_MS);
}

void progress_tick(struct shard *shard) {
    shard->progress->back = lanes_were_paused(shard) ? shard_now(shard) : shard->progress->back;
    LIST_FOR_EACH (struct link, link, all, &shard->links) {
        if (link->state == LINK_UP && buffer_size(&link->output) > 0 && link->output.begin != link->output_begin) {
            progress_peer_moved(shard, link->lane->peer); /* it has taken a part of the output that waits */
        }
        link->output_begin = link->output.begin;
    }
}

void progress_announce(struct shard *shard) {
    if (!progress_is_news(shard)) {
        return;
    }
    LIST_FOR_EACH (struct link, link, all, &shard->links) {
        if (link->state == LINK_UP && !link->silent && !link->lane->is_bulk) {
            link_wake(shard, link);
            message_encode_moving(&link->output);
        }
    }
}
