#include "sim/world/tunnel_taps.h"

#include <stdlib.h>

void tunnel_taps_release(struct tunnel_taps *taps) {
    for (size_t i = 0; i < taps->count; i++) {
        frame_reader_release(&taps->items[i].reader);
    }
    free(taps->items);
    *taps = (struct tunnel_taps){0};
}

/* An end sends OPEN to the relay, and gets INCOMING from it. Both name the tunnel's other end. */
struct tunnel_tap *tunnel_taps_take(struct tunnel_taps *taps, uint32_t from, const struct message_tunnel *message) {
    ENSURE(from <= 1);
    if (message->verb == TUNNEL_OPEN || message->verb == TUNNEL_INCOMING) {
        struct tunnel_tap *items = realloc(taps->items, (taps->count + 1) * sizeof(*items));
        ENSURE(items != NULL);
        items[taps->count++] = (struct tunnel_tap){
            .id = message->id, .sender = message->verb == TUNNEL_OPEN ? from : 1 - from, .receiver = message->node};
        taps->items = items;
    }
    for (size_t i = taps->count; message->verb == TUNNEL_DATA && i-- > 0;) {
        if (taps->items[i].id == message->id) {
            return taps->items[i].sender == from ? &taps->items[i] : NULL;
        }
    }
    return NULL;
}
