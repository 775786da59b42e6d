#include "links/leaving.h"

#include "shared/shard_state.h"

void leaving_tell(struct shard *shard, struct link *link) {
    message_encode_leaving(&link->output);
    link_ping(shard, link);
    link->pongs_awaited = link->pings_open;
}

void leaving_receive(struct shard *shard, const struct link *link) {
    struct peer *peer = link->lane->peer;
    /* One that comes late, by a link of an earlier process, says nothing of this one. */
    if (link->run == peer->run && !peer_is_leaving(peer)) {
        peer->leaving_run = link->run;
        shard_trace_peer(shard, TRACE_PEER_LEAVING, peer->member, NULL);
    }
}

/* It may still bring requests of a peer that did not know, or an answer is still on its way out. */
static bool is_needed(const struct link *link) {
    return link->state == LINK_UP && !link->silent && (link->pongs_awaited > 0 || buffer_size(&link->output) > 0);
}

void leaving_begin(struct shard *shard) {
    if (shard->is_leaving) {
        return;
    }
    shard->is_leaving = true;
    LIST_FOR_EACH (struct link, link, all, &shard->links) {
        if (link->state == LINK_UP) {
            leaving_tell(shard, link);
        }
    }
}

bool leaving_is_heard(const struct shard *shard) {
    LIST_FOR_EACH (struct link, link, all, &shard->links) {
        if (is_needed(link)) {
            return false;
        }
    }
    return true;
}
