/* The calls from the front to the core and to the driver. */
#include "front/binding/binding.h"

#include "front/binding/cluster_replies.h"
#include "front/binding/program.h"
#include "front/tracking/port.h"
#include "ring/regions.h"
#include "users/password.h"

static struct shard *core_of(void *self) {
    return ((struct binding *)self)->core;
}

static const struct front_driver *driver_of(void *self) {
    return &((struct binding *)self)->driver;
}

/* ---- operations and events ---- */

static void submit(void *self, const struct operation *operation, uint64_t token) {
    const struct binding *binding = self;
    core_submit(binding->core, &binding->client, operation, token);
}

static void expect(void *self, struct view key) {
    core_prefetch(core_of(self), key);
}

static bool is_crowded(void *self) {
    return core_is_crowded(core_of(self));
}

static void poll_memory(void *self) {
    core_poll_memory(core_of(self));
}

static void publish(void *self, bool is_sharded, struct view channel, struct view payload) {
    core_publish(core_of(self), is_sharded, channel, payload);
}

static void show(void *self, uint32_t thread, struct view line) {
    core_send_note(core_of(self), thread, line);
}

static uint64_t work_clock(void *self) {
    return core_work_clock(core_of(self));
}

static void time_limits_changed(void *self) {
    const struct binding *binding = self;
    core_set_time_limits(binding->core, front_slow_us(binding->front), front_script_time_limit_ms(binding->front));
}

/* ---- the cluster ---- */

static bool cluster_command(void *self, const struct view *arguments, size_t count, uint32_t port_offset, int protocol,
                            struct buffer *reply) {
    return cluster_reply(core_of(self), arguments, count, port_offset, protocol, reply);
}

static bool moved(void *self, struct view key, uint32_t port_offset, struct buffer *text) {
    return cluster_find_redirect(core_of(self), key, port_offset, text);
}

static size_t placement(void *self, struct view key, struct placement *ret_placement) {
    return cluster_find_placement(core_of(self), key, ret_placement);
}

static void information(void *self, struct view section, struct buffer *text) {
    const struct front_driver *driver = driver_of(self);
    core_describe(core_of(self), section, text);
    if (driver->information != NULL) {
        driver->information(driver->self, section, text);
    }
}

static void count_keys(void *self, struct key_counts *ret_counts) {
    core_count_keys(core_of(self), ret_counts);
}

static void figures(void *self, const struct figure_list *list) {
    core_list_metrics(core_of(self), list);
}

static bool all_speak(void *self, uint16_t protocol) {
    return core_all_support(core_of(self), protocol);
}

static void keyspaces(void *self, int protocol, struct buffer *reply) {
    cluster_reply_keyspaces(core_of(self), protocol, reply);
}

static const struct keyspace *default_keyspace(void *self) {
    return &core_cluster(core_of(self)).keyspaces->keyspaces[0];
}

static uint8_t least_write_quorum(void *self) {
    const struct keyspace_table *table = core_cluster(core_of(self)).keyspaces;
    uint8_t least = LIMIT_REPLICAS;
    for (size_t index = 0; index < table->count; index++) {
        uint8_t quorum = table->keyspaces[index].write_quorum;
        least = quorum < least ? quorum : least;
    }
    return least;
}

static bool all_keyspaces_sync(void *self) {
    const struct keyspace_table *table = core_cluster(core_of(self)).keyspaces;
    bool all_sync = true;
    for (size_t index = 0; index < table->count; index++) {
        all_sync = all_sync && table->keyspaces[index].durability == DURABILITY_SYNC;
    }
    return all_sync;
}

static bool has_other_regions(void *self) {
    const struct ring *ring = core_cluster(core_of(self)).ring;
    uint32_t count = 0;
    for (struct region region = {0}; region.value < ring_region_count(ring); region.value++) {
        count += ring_region_state(ring, region) != REGION_EMPTY ? 1 : 0;
    }
    return count > 1;
}

/* ---- client-side caches ---- */

static uint64_t watch_key(void *self, struct view key, uint64_t watch, uint64_t version) {
    return core_watch(core_of(self), key, watch, version);
}

static void unwatch_key(void *self, uint64_t stream, uint64_t key_hash, uint64_t watch) {
    core_unwatch(core_of(self), stream, key_hash, watch);
}

static void subscribe(void *self, struct view prefix) {
    core_subscribe(core_of(self), prefix);
}

static void unsubscribe(void *self, struct view prefix) {
    core_unsubscribe(core_of(self), prefix);
}

static bool find_client(void *self, uint64_t client) {
    return core_find_client(core_of(self), client);
}

static void redirect(void *self, uint64_t client, struct view keys) {
    core_redirect(core_of(self), client, keys);
}

static void sync_caches(void *self, uint64_t token) {
    core_sync_caches(core_of(self), token);
}

static const struct tracking_port tracking = {watch_key,   unwatch_key, subscribe,  unsubscribe,
                                              find_client, redirect,    sync_caches};

/* ---- the driver ---- */

static void session_wake(void *self, struct session *session) {
    driver_of(self)->session_wake(driver_of(self)->self, session);
}

static enum client_presence session_presence(void *self, const struct session *session) {
    return driver_of(self)->session_presence(driver_of(self)->self, session);
}

static void configuration(void *self, void (*emit)(void *context, struct view name, struct view value), void *context) {
    const struct front_driver *driver = driver_of(self);
    if (driver->configuration != NULL) {
        driver->configuration(driver->self, emit, context);
    }
}

static const char *rewrite(void *self, struct view settings) {
    const struct front_driver *driver = driver_of(self);
    return driver->rewrite == NULL ? "ERR The server is running without a config file"
                                   : driver->rewrite(driver->self, settings);
}

static const char *renew(void *self) {
    const struct front_driver *driver = driver_of(self);
    return driver->renew == NULL ? NULL : driver->renew(driver->self);
}

static void sleep_for(void *self, uint64_t ms) {
    driver_of(self)->sleep(driver_of(self)->self, ms);
}

static void backup(void *self, enum backup_kind kind, struct view argument, uint64_t token) {
    const struct front_driver *driver = driver_of(self);
    const char *refusal = driver->backup != NULL ? driver->backup(driver->self, kind, argument, token)
                                                 : "ERR this node has no data on disk to back up";
    if (refusal != NULL) {
        binding_complete(self, token, &(struct result){.outcome = OUTCOME_REFUSED, .detail = view_of_string(refusal)});
    }
}

static void ask_password(void *self, struct view question, uint64_t token) {
    const struct front_driver *driver = driver_of(self);
    struct password_question asked;
    struct buffer answer = {0};
    enum password_outcome outcome = PASSWORD_ANSWERED;
    if (driver->ask_password != NULL) {
        outcome = driver->ask_password(driver->self, question, token, &answer);
    } else if (password_question_read(question, &asked)) {
        password_answer_write(&asked, &password_means_of_nothing, &answer);
    }
    if (outcome != PASSWORD_LATER) {
        const struct result result = {.outcome = outcome == PASSWORD_BUSY ? OUTCOME_BUSY : OUTCOME_DONE,
                                      .object = buffer_view(&answer)};
        binding_complete(self, token, &result);
    }
    buffer_release(&answer);
}

static void draw(void *self, uint8_t *ret_bytes, size_t size) {
    const struct front_driver *driver = driver_of(self);
    if (driver->draw != NULL) {
        driver->draw(driver->self, ret_bytes, size);
        return;
    }
    for (size_t i = 0; i < size; i++) {
        ret_bytes[i] = (uint8_t)core_random(core_of(self));
    }
}

struct front_port binding_port(struct binding *binding) {
    const struct front_driver *driver = &binding->driver;
    return (struct front_port){
        .self = binding,
        .submit = submit,
        .expect = core_facts(binding->core).prefetches ? expect : NULL,
        .is_crowded = is_crowded,
        .poll_memory = poll_memory,
        .publish = publish,
        .show = show,
        .work_clock = work_clock,
        .time_limits_changed = time_limits_changed,
        .kill_scripts = redis_program_kill,
        .long_function = redis_program_long_function,
        .cluster_command = cluster_command,
        .moved = moved,
        .placement = placement,
        .information = information,
        .count_keys = count_keys,
        .figures = figures,
        .all_speak = all_speak,
        .keyspaces = keyspaces,
        .default_keyspace = default_keyspace,
        .least_write_quorum = least_write_quorum,
        .all_keyspaces_sync = all_keyspaces_sync,
        .has_other_regions = has_other_regions,
        .tracking = &tracking,
        .session_wake = session_wake,
        .session_presence = driver->session_presence != NULL ? session_presence : NULL,
        .configuration = configuration,
        .rewrite = rewrite,
        .renew = renew,
        .sleep = driver->sleep != NULL ? sleep_for : NULL,
        .backup = backup,
        .ask_password = ask_password,
        .draw = draw,
        .script_log = driver->script_log,
        .flush_log = driver->flush_log,
    };
}
