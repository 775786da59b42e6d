#include "coordinator/bundle.h"

#include "base/mutant.h"
#include "links/lane.h"
#include "regions/shipping.h"
#include "ring/regional_key.h"
#include "shared/shard_state.h"

void bundle_release(struct shard *shard) {
    struct bundle *bundle = shard->bundle;
    buffer_release(&bundle->shipped);
    for (uint32_t i = 0; i < sizeof(bundle->parts) / sizeof(bundle->parts[0]); i++) {
        buffer_release(&bundle->parts[i].puts);
    }
}

struct bundle_frame bundle_begin(struct shard *shard, struct partition partition) {
    struct bundle *bundle = shard->bundle;
    struct bundle_frame outer = bundle->open;
    bundle->open = (struct bundle_frame){.is_open = true,
                                         .partition = partition,
                                         .first = bundle->part_count,
                                         .first_shipped = buffer_size(&bundle->shipped)};
    return outer;
}

static struct bundle_part *part_of(struct bundle *bundle, struct member_index member) {
    const uint32_t most = sizeof(bundle->parts) / sizeof(bundle->parts[0]);
    for (uint32_t i = bundle->open.first; i < bundle->part_count; i++) {
        if (member_index_equal(bundle->parts[i].member, member)) {
            return &bundle->parts[i];
        }
    }
    if (bundle->part_count == most) {
        return NULL;
    }
    struct bundle_part *part = &bundle->parts[bundle->part_count++];
    part->member = member;
    part->count = 0;
    buffer_clear(&part->puts);
    return part;
}

static bool takes(const struct bundle *bundle, const struct message_put *put) {
    return bundle->open.is_open && put->partition.value == bundle->open.partition.value;
}

bool bundle_add(struct shard *shard, struct member_index member, const struct message_put *put) {
    struct bundle *bundle = shard->bundle;
    if (!takes(bundle, put)) {
        return false;
    }
    struct bundle_part *part = part_of(bundle, member);
    if (part == NULL) {
        return false;
    }
    group_add_put(&part->puts, put);
    part->count++;
    return true;
}

/* Ships the PUTs from that offset on as one atomic batch. */
static void ship_from(struct shard *shard, size_t offset, struct partition partition, struct instant since) {
    struct buffer *shipped = &shard->bundle->shipped;
    if (buffer_size(shipped) > offset) {
        shipping_add(shard, partition, view_slice(buffer_view(shipped), offset, buffer_size(shipped) - offset), since);
        buffer_truncate(shipped, offset);
        buffer_shrink(shipped, BULK_BYTES);
    }
}

void bundle_ship(struct shard *shard, const struct message_put *put, struct instant since) {
    if (key_is_regional(put->key)) {
        return;
    }
    const size_t offset = buffer_size(&shard->bundle->shipped);
    group_add_put(&shard->bundle->shipped, put);
    if (MUTANT(SHIPMENT_SPLITS_BATCH) || !takes(shard->bundle, put)) {
        ship_from(shard, offset, put->partition, since);
    } else if (shard->bundle->open.since.ns == 0 || since.ns < shard->bundle->open.since.ns) {
        shard->bundle->open.since = since;
    }
}

/* Each by itself, where they are more than a message may hold. */
static void send_one_by_one(struct buffer *output, struct view puts) {
    struct reader reader = reader_of(puts);
    while (reader_left(&reader) > 0) {
        size_t frame = frame_begin(output, MESSAGE_PUT);
        frame_end_with(output, frame, read_bytes(&reader, read_u32(&reader)));
    }
}

void bundle_end(struct shard *shard, struct bundle_frame outer) {
    struct bundle *bundle = shard->bundle;
    for (uint32_t i = bundle->open.first; i < bundle->part_count; i++) {
        struct bundle_part *part = &bundle->parts[i];
        struct view puts = buffer_view(&part->puts);
        /* It was in reach when each of them was added, in this very step. */
        struct buffer *output = lane_output(shard, part->member, bundle->open.partition, puts.size);
        if (output != NULL && (part->count == 1 || puts.size > LIMIT_MESSAGE_BYTES)) {
            send_one_by_one(output, puts);
        } else if (output != NULL) {
            size_t frame = frame_begin(output, MESSAGE_GROUP);
            frame_end_with(output, frame, puts);
        }
        buffer_clear(&part->puts);
        buffer_shrink(&part->puts, 64 * 1024);
    }
    ship_from(shard, bundle->open.first_shipped, bundle->open.partition, bundle->open.since);
    bundle->part_count = bundle->open.first;
    bundle->open = outer;
}
