#include "node/assembly.h"

#include "core/snapshot.h"
#include "front/figures.h"

void assembly_init(struct assembly *assembly, const struct shard_options *core, struct front_options redis,
                   const struct front_driver *driver, struct moment moment) {
    assembly->core = shard_new(core, moment);
    redis.secrets = core->secrets;
    binding_init(&assembly->redis, assembly->core, redis, driver);
}

void assembly_release(struct assembly *assembly) {
    shard_stop(assembly->core);
    binding_release(&assembly->redis);
    shard_free(assembly->core);
}

struct session *assembly_open(struct assembly *assembly, void *handle, const struct client_ends *ends,
                              struct moment moment) {
    shard_begin_step(assembly->core, moment);
    return front_open(assembly->redis.front, handle, ends, moment.now);
}

bool assembly_enter(struct assembly *assembly, struct session *session, struct view user, struct moment moment) {
    shard_begin_step(assembly->core, moment);
    return front_enter(assembly->redis.front, session, user);
}

void assembly_enter_as_node(struct assembly *assembly, struct session *session, struct node_id node) {
    const struct ring *ring = shard_ring(assembly->core);
    struct member_index member;
    if (ring_find_member(ring, node, &member) && ring_is_awaited(ring, member)) {
        front_enter_as_operator(assembly->redis.front, session);
    }
}

void assembly_input(struct assembly *assembly, struct session *session, struct view bytes, struct moment moment) {
    shard_begin_client_step(assembly->core, moment);
    front_input(assembly->redis.front, session, bytes, moment.now, moment.wall, core_scratch(assembly->core));
    shard_end_client_step(assembly->core);
}

void assembly_resume(struct assembly *assembly, struct session *session, struct moment moment) {
    shard_begin_client_step(assembly->core, moment);
    front_resume(assembly->redis.front, session, moment.now, moment.wall, core_scratch(assembly->core));
    shard_end_client_step(assembly->core);
}

void assembly_close(struct assembly *assembly, struct session *session, struct moment moment) {
    shard_begin_step(assembly->core, moment);
    front_close(assembly->redis.front, session);
}

void assembly_complete(struct assembly *assembly, uint64_t token, const struct result *result, struct moment moment) {
    shard_begin_step(assembly->core, moment);
    binding_complete(&assembly->redis, token, result);
}

void assembly_write_snapshot(struct assembly *assembly, struct buffer *text) {
    struct buffer figures = {0};
    struct buffer slow = {0};
    figures_tell(assembly->redis.front, &figures);
    latency_tell_slow(assembly->redis.front, &slow);
    shard_tell_snapshot(assembly->core, buffer_view(&figures), buffer_view(&slow), text);
    buffer_release(&figures);
    buffer_release(&slow);
}
