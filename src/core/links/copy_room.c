#include "links/copy_room.h"

#include "base/numbers.h"
#include "links/member_space.h"
#include "shared/shard_state.h"
#include "wire/copy_room_message.h"

/* A smaller part of the room is not worth a message, so a disk with ample space is seldom reported. */
enum { CHANGE_DIVISOR = 32 };

static uint64_t own_room(const struct shard *shard) {
    return disk_space_until(&shard->load.disk, SPACE_LOW);
}

static void report_change(struct shard *shard, struct link *link, uint64_t room) {
    const uint64_t smaller = min_u64(room, link->room_sent);
    const enum space_level level = shard->load.disk.level;
    if ((level != SPACE_AMPLE || max_u64(room, link->room_sent) - smaller > smaller / CHANGE_DIVISOR) &&
        link->version >= PROTOCOL_WITH_COPY_ROOM && buffer_size(&link->output) < LINK_OUTPUT_MOST) {
        link_wake(shard, link);
        message_encode_copy_room(&link->output, (struct message_copy_room){room, level});
        link->room_sent = room;
    }
}

void copy_room_greet(struct shard *shard, struct link *link) {
    link->room_sent = link->room_received = UINT64_MAX;
    report_change(shard, link, own_room(shard));
}

void copy_room_tick(struct shard *shard) {
    const uint64_t room = own_room(shard);
    for (struct list_node *node = list_first(&shard->lanes); node != NULL; node = list_next(&shard->lanes, node)) {
        const struct lane *lane = CONTAINER_OF(node, struct lane, all);
        if (!lane->is_bulk && lane->link != NULL && lane->link->state == LINK_UP) {
            report_change(shard, lane->link, room);
        }
    }
}

void copy_room_receive(struct shard *shard, const struct source *source, struct view body) {
    if (source->lane != NULL && source->lane->link != NULL) {
        const struct message_copy_room room = message_decode_copy_room(body);
        source->lane->link->room_received = room.bytes;
        member_space_note(shard, source->lane->peer, room.level);
    }
}

uint64_t copy_room_of(const struct shard *shard, struct member_index member) {
    if (member_index_equal(member, shard->self)) {
        return own_room(shard);
    }
    uint64_t room = UINT64_MAX;
    for (uint32_t index = 0; index < peer_shard_count(shard, member); index++) {
        const struct lane *lane = shard->peers[member.value].lanes[0][index];
        if (lane != NULL && lane->link != NULL && lane->link->state == LINK_UP && !lane->link->silent) {
            room = min_u64(room, lane->link->room_received);
        }
    }
    return room;
}
