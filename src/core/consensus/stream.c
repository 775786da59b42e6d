#include "consensus/stream.h"

#include "base/map.h"
#include "links/lane.h"
#include "members/leaders/preferred_leader.h"
#include "replica/label.h"
#include "shared/shard_state.h"

/* The followers of a node that leads all partitions store nothing else, so a longer wait saves most of their fsyncs. */
enum { SOLE_LEADER_LATER_MS = 4 };

struct pending_sections {
    struct buffer bytes;
    bool is_urgent;
};

struct log_stream {
    struct map_node node;
    struct list_node all;
    struct list_node filled;
    struct member_index member;
    struct partition partition; /* any one of the peer shard's, which finds the connection */
    struct pending_sections appends;
    struct pending_sections acks;
};

struct log_streams {
    struct map by_peer;
    struct list all;
    struct list filled;
};

void streams_init(struct shard *shard) {
    shard->log_streams = ARENA_ZEROED(&shard->permanent, struct log_streams, 1);
    map_init(&shard->log_streams->by_peer, 0);
    list_init(&shard->log_streams->all);
    list_init(&shard->log_streams->filled);
}

void streams_release(struct shard *shard) {
    LIST_FOR_EACH (struct log_stream, stream, all, &shard->log_streams->all) {
        buffer_release(&stream->appends.bytes);
        buffer_release(&stream->acks.bytes);
    }
    map_release(&shard->log_streams->by_peer);
}

static struct log_stream *open_stream(struct shard *shard, struct member_index member, struct partition partition) {
    struct log_streams *streams = shard->log_streams;
    const uint64_t name = (uint64_t)peer_shard_of(shard, member, partition) * LIMIT_MEMBERS + member.value;
    struct log_stream *stream = ITEM_OF(map_first(&streams->by_peer, name), struct log_stream, node);
    ENSURE(!member_index_equal(member, shard->self));
    if (stream == NULL) {
        stream = ARENA_ZEROED(&shard->permanent, struct log_stream, 1);
        stream->member = member;
        map_insert(&streams->by_peer, &stream->node, name);
        list_push_back(&streams->all, &stream->all);
    }
    if (!list_node_linked(&stream->filled)) {
        stream->partition = partition;
        list_push_back(&streams->filled, &stream->filled);
    }
    return stream;
}

bool stream_has_room(struct shard *shard, struct member_index member, struct partition partition, bool is_bulk) {
    const struct buffer *output = lane_output(shard, member, partition, is_bulk ? BULK_BYTES : 0);
    return output != NULL && !load_output_is_backed_up(shard, output);
}

void stream_add_append(struct shard *shard, struct member_index member, const struct append_section *section) {
    struct pending_sections *appends = &open_stream(shard, member, section->partition)->appends;
    ENSURE(section->payload.size < BULK_BYTES);
    append_section_add(&appends->bytes, section);
    appends->is_urgent |= (section->flags & APPEND_URGENT) != 0;
}

void stream_send_bulk(struct shard *shard, struct member_index member, const struct append_section *section) {
    struct buffer *output = lane_output(shard, member, section->partition, BULK_BYTES);
    if (output != NULL) {
        const size_t frame = frame_begin(output, MESSAGE_APPEND);
        write_varint(output, shard->label->now);
        append_section_add(output, section);
        (void)frame_end(output, frame);
    }
}

void stream_add_ack(struct shard *shard, struct member_index member, const struct ack_section *section,
                    bool is_urgent) {
    struct pending_sections *acks = &open_stream(shard, member, section->partition)->acks;
    ack_section_add(&acks->bytes, section);
    acks->is_urgent |= is_urgent;
}

/* The size is given as 0, because a message on the bulk connection could overtake the stream's earlier ones. */
static void send_sections(struct shard *shard, const struct log_stream *stream, uint8_t kind,
                          struct pending_sections *sections) {
    if (buffer_size(&sections->bytes) == 0) {
        return;
    }
    const uint32_t later_ms = preferred_leader_claims(shard, shard->self) ? SOLE_LEADER_LATER_MS : LATER_MS;
    struct buffer *output = sections->is_urgent || buffer_size(&sections->bytes) >= LATER_BYTES_MOST
                                ? lane_output(shard, stream->member, stream->partition, 0)
                                : lane_output_within(shard, stream->member, stream->partition, 0, later_ms);
    if (output != NULL && !load_output_is_backed_up(shard, output)) {
        const size_t frame = frame_begin(output, kind);
        if (kind == MESSAGE_APPEND) {
            write_varint(output, shard->label->now);
        } else {
            write_u64(output, peer_of(shard, stream->member)->run);
        }
        (void)frame_end_with(output, frame, buffer_view(&sections->bytes));
    }
    sections->is_urgent = false;
    buffer_clear(&sections->bytes);
    buffer_shrink(&sections->bytes, BULK_BYTES);
}

void streams_flush(struct shard *shard) {
    LIST_DRAIN (struct log_stream, stream, filled, &shard->log_streams->filled) {
        send_sections(shard, stream, MESSAGE_ACK, &stream->acks);
        send_sections(shard, stream, MESSAGE_APPEND, &stream->appends);
    }
}
