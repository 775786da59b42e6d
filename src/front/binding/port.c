/* The calls from the front to the core that a test or a transaction may replace. */
#include "front/binding/binding.h"

#include "front/binding/cluster_replies.h"
#include "front/binding/program.h"
#include "front/state.h"

static struct shard *core_of(void *self) {
    return ((struct binding *)self)->core;
}

/* ---- operations and events ---- */

static void submit(void *self, const struct operation *operation, uint64_t token) {
    const struct binding *binding = self;
    core_submit(binding->core, &binding->client, operation, token);
}

static void expect(void *self, struct view key) {
    core_prefetch(core_of(self), key);
}

static void show(void *self, uint32_t thread, struct view line) {
    core_send_note(core_of(self), thread, line);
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
    const struct front_driver *driver = &((struct binding *)self)->front->port.driver;
    core_describe(core_of(self), section, text);
    if (driver->information != NULL) {
        driver->information(driver->self, section, text);
    }
}

static void keyspaces(void *self, bool names_defaults, int protocol, struct buffer *reply) {
    cluster_reply_keyspaces(core_of(self), names_defaults, protocol, reply);
}

static const struct keyspace_table *keyspace_table(void *self) {
    return core_cluster(core_of(self)).keyspaces;
}

static uint8_t least_write_quorum(void *self) {
    const struct keyspace_table *table = keyspace_table(self);
    uint8_t least = LIMIT_REPLICAS;
    for (size_t index = 0; index < table->count; index++) {
        uint8_t quorum = table->keyspaces[index].write_quorum;
        least = quorum < least ? quorum : least;
    }
    return least;
}

struct front_port binding_port(struct binding *binding, const struct front_driver *driver) {
    return (struct front_port){
        .self = binding,
        .core = binding->core,
        .driver = *driver,
        .submit = submit,
        .expect = core_facts(binding->core).prefetches ? expect : NULL,
        .show = show,
        .kill_scripts = redis_program_kill,
        .long_function = redis_program_long_function,
        .cluster_command = cluster_command,
        .moved = moved,
        .placement = placement,
        .information = information,
        .keyspace_table = keyspace_table,
        .has_leaders = true,
        .keyspaces = keyspaces,
        .least_write_quorum = least_write_quorum,
    };
}
