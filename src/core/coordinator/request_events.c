#include "coordinator/request_events.h"

#include "base/mutant.h"
#include "apply/operation_events.h"
#include "links/notifications.h"

void request_events_keep(struct shard *shard, struct request *request, const struct object *object,
                         enum outcome outcome, const struct effect *effect) {
    const struct wall_time now = shard_wall(shard);
    const struct key_events events = operation_events(object, &request->operation, outcome, effect, now);
    struct buffer records = {0};
    event_records_add(&records, shard->notify_flags, &events, request->operation.key);
    request_keep(shard, &request->events.records, buffer_view(&records));
    request->events.follow_expiry =
        effect->kind != EFFECT_NONE && object_is_key(object) && !object_has_live(object, now);
    buffer_release(&records);
}

void request_events_keep_miss(struct shard *shard, struct request *request, struct view encoded) {
    struct object object = object_empty();
    if (encoded.size == 0 || object_decode(encoded, &shard->scratch, &object)) {
        request_events_keep(shard, request, &object, OUTCOME_DONE, &(struct effect){.kind = EFFECT_NONE});
    }
}

/* Another replica can take over a write, but the key's coordinator announces that the old value had expired. A
 * subscriber that got `expired` after `set` would think that the key is gone. */
void request_events_publish(struct shard *shard, const struct request *request, enum outcome outcome) {
    const struct view records = blob_view(&request->events.records);
    if (outcome != OUTCOME_DONE && outcome != OUTCOME_UNCHANGED && outcome != OUTCOME_INDOUBT &&
        !MUTANT(EVENT_OF_FAILED_WRITE)) {
        return;
    }
    if (request->events.follow_expiry) {
        notifications_publish_at_coordinator(shard, request->partition, records);
    } else {
        notifications_publish(shard, records);
    }
}
