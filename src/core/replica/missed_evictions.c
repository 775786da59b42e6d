#include "replica/missed_evictions.h"

#include "replica/replica.h"
#include "version/object_codec.h"

void missed_evictions_list(struct shard *shard, struct buffer *list, struct view key, struct view object,
                           struct hybrid_time horizon) {
    struct object decoded;
    if (horizon.value != 0 && object_bytes_have_lifetime(object) && object_decode(object, &shard->scratch, &decoded) &&
        lifetime_is_over((struct lifetime){decoded.lifetime.born, horizon})) {
        evictable_key_add(list, &(struct evictable_key){key, decoded.lifetime.born});
    }
}

struct view missed_evictions_placeholder(struct shard *shard, struct partition partition,
                                         const struct evictable_key *listed) {
    const struct object placeholder = {
        .context.greatest = listed->born,
        .lifetime = {listed->born, replica_horizon(shard, partition, listed->key)},
    };
    buffer_clear(&shard->encoded);
    if (lifetime_is_over(placeholder.lifetime)) {
        object_encode(&shard->encoded, &placeholder);
    }
    return buffer_view(&shard->encoded);
}
