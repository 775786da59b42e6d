/* The calls from the core to the front. Those in the other direction are in port.c. */
#include "front/binding/binding.h"

#include "front/binding/program.h"
#include "front/dismissal.h"
#include "front/monitoring/figures.h"
#include "front/notifications.h"
#include "front/scheduling/postponed.h"
#include "front/scheduling/reservations.h"
#include "front/scheduling/scheduling.h"
#include "front/backup_records.h"
#include "front/shared_settings.h"
#include "front/state.h"
#include "front/tracking/port.h"
#include "front/usage/sessions.h"
#include "script/function_table.h"

static struct front *front_of(void *self) {
    return ((struct binding *)self)->front;
}

static struct moment moment_of(void *self) {
    return core_moment(((struct binding *)self)->core);
}

static struct arena *scratch_of(void *self) {
    return core_scratch(((struct binding *)self)->core);
}

/* ---- operations ---- */

void binding_complete(void *self, uint64_t token, const struct result *result) {
    const struct moment moment = moment_of(self);
    front_complete(front_of(self), token, result, moment.now, moment.wall, scratch_of(self));
}

static bool reserve_read(void *self, uint64_t token, size_t bytes) {
    return postponed_reserve_read(front_of(self), token, bytes, moment_of(self).now);
}

static bool reserve_write(void *self, uint64_t token, size_t bytes) {
    return postponed_reserve_write(front_of(self), token, bytes, moment_of(self).now);
}

static bool lacks_reservation(void *self, uint64_t token) {
    return postponed_lacks_reservation(front_of(self), token);
}

static bool postpone(void *self, uint64_t token, const struct operation *operation, size_t bytes) {
    return postponed_add(front_of(self), token, operation, bytes, moment_of(self).now);
}

/* Redis runs the writes of a client that has closed its connection, and some clients rely on that. */
static bool is_abandoned(void *self, uint64_t token, bool may_write) {
    return !may_write && scheduling_is_abandoned(front_of(self), token);
}

static const struct client_memory client_memory = {reserve_read, reserve_write, lacks_reservation, postpone};

/* ---- events ---- */

static void on_tick(void *self) {
    front_beat(front_of(self), moment_of(self).now);
    figures_tick(front_of(self), moment_of(self).now);
    front_usage_tick(front_of(self), moment_of(self).now);
    script_copy_tick(front_of(self));
    user_rates_tick(front_of(self));
    sentinel_tick(front_of(self), moment_of(self).now);
}

static uint64_t oldest_epoch(void *self, uint64_t epoch) {
    return front_oldest_watched_epoch(front_of(self), epoch, moment_of(self).now);
}

static void on_memory_poll(void *self) {
    reservations_poll(front_of(self), moment_of(self).now);
    postponed_poll(front_of(self), moment_of(self).wall, scratch_of(self));
}

static void on_table(void *self, enum table_id id, uint64_t version, struct view contents) {
    struct binding *binding = self;
    if (id == TABLE_USERS) {
        front_take_users(binding->front, version, contents);
        front_take_users_standing(binding->front, core_users_standing(binding->core));
    } else if (id == TABLE_FUNCTIONS) {
        function_index_build(front_functions(binding->front), version, contents);
    } else if (id == TABLE_SETTINGS) {
        front_take_settings(binding->front, contents);
        binding->enforces_table_limits = front_enforces_table_limits(binding->front);
        core_set_backup_times(binding->core, front_backup_times(binding->front));
        core_set_notify_flags(binding->core, front_notify_setting(binding->front));
        front_set_notify_flags(binding->front, core_notify_flags(binding->core));
    }
}

static void on_users_revoked(void *self) {
    front_send_away(front_of(self));
}

static void on_key_events(void *self, struct view records, uint32_t channels) {
    const struct binding *binding = self;
    struct reader reader = reader_of(records);
    struct event_record record;
    while (front_has_subscribers(binding->front) && event_records_next(&reader, &record)) {
        if (key_event_class(record.event) != 0) {
            const struct partition partition = ring_partition_of_key(core_cluster(binding->core).ring, record.key);
            front_notify(binding->front, channels, record, core_coordinates(binding->core, partition),
                         scratch_of(self));
        }
    }
}

static uint32_t on_published(void *self, const struct message_publish *message, bool only_counts) {
    struct front *front = front_of(self);
    if (!message->is_sharded && sentinel_owns_channel(message->channel)) {
        return 0;
    }
    return only_counts ? subscriptions_count(&front->subscriptions, message->is_sharded, message->channel)
                       : front_deliver(front, message->is_sharded, message->channel, message->payload);
}

static void on_feed_loss(void *self, enum feed_kind feed, struct instant lost_at) {
    front_dismiss_subscribers(front_of(self), feed, lost_at);
}

static void on_note(void *self, uint32_t from_shard, struct view note) {
    front_shown(front_of(self), from_shard, note);
}

static bool on_question(void *self, struct view question, struct buffer *answer) {
    const struct moment moment = moment_of(self);
    return front_asked(front_of(self), question, moment.now, moment.wall, scratch_of(self), answer);
}

/* ---- client-side caches ---- */

static void caches_synced(void *self, uint64_t token) {
    const struct front *front = self;
    binding_complete(front->port.self, token, &(struct result){.outcome = OUTCOME_DONE});
}

static void caches_tick(void *self) {
    struct front *front = self;
    front_tracking_tick(front, core_moment(front->port.core).wall);
}

/* ---- life ---- */

static void add_listeners(struct binding *binding) {
    binding->caches = (struct cache_listener){.self = binding->front,
                                              .key_changed = front_key_changed,
                                              .stream_failed = front_stream_failed,
                                              .invalidate_lost = front_invalidate_lost,
                                              .broadcast = front_broadcast,
                                              .flush = front_flush_caches,
                                              .accept_redirect = front_accept_redirect,
                                              .deliver = front_deliver_invalidation,
                                              .redirect_lost = front_redirect_lost,
                                              .has_redirects = front_has_redirects,
                                              .prefixes = front_prefixes,
                                              .synced = caches_synced,
                                              .tick = caches_tick,
                                              .send = front_send_invalidations};
    core_set_cache_listener(binding->core, &binding->caches);
    core_add_listener(binding->core, &(struct core_listener){.self = binding,
                                                             .on_tick = on_tick,
                                                             .oldest_epoch = oldest_epoch,
                                                             .on_memory_poll = on_memory_poll,
                                                             .on_table = on_table,
                                                             .on_users_revoked = on_users_revoked,
                                                             .on_key_events = on_key_events,
                                                             .on_published = on_published,
                                                             .on_feed_loss = on_feed_loss,
                                                             .on_note = on_note,
                                                             .on_question = on_question});
}

void binding_init(struct binding *binding, struct shard *core, struct front_options options,
                  const struct front_driver *driver) {
    const struct core_facts facts = core_facts(core);
    options.deadline_ms = facts.deadline_ms;
    options.shard_index = facts.shard_index;
    options.shard_count = facts.shard_count;
    options.client_id_base = (uint64_t)facts.address.value << CLIENT_COUNTER_BITS;
    options.memory = facts.memory;
    options.reply_bytes = facts.reply_bytes;
    options.command_bytes = facts.command_bytes;
    options.tracking_bytes = facts.tracking_bytes;
    *binding = (struct binding){
        .core = core,
        .client = {
            .self = binding, .complete = binding_complete, .memory = &client_memory, .is_abandoned = is_abandoned}};
    binding->front = front_new(options, binding_port(binding, driver));
    front_share_time_limits(binding->front);
    redis_program_init(binding);
    core_set_table_editor(core, TABLE_SETTINGS, backup_records_apply);
    core_set_table_editor(core, TABLE_FUNCTIONS, function_table_apply);
    add_listeners(binding);
}

void binding_release(struct binding *binding) {
    front_free(binding->front);
    pool_release(&binding->program_states);
}
