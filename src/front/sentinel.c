#include "front/sentinel.h"

#include "front/node_names.h"
#include "front/state.h"
#include "ring/regions.h"
#include "wire/resp/text.h"

enum { NAME_BYTES_MAX = 128, ASKED_NAMES_BYTES_MAX = 4096 };

/* The clients of a node that crashes reconnect at once, and ioredis gives up for good if an announcement interrupts it
 * at that. The delay also hides a change that is undone. */
enum { ANNOUNCEMENT_DELAY_MS = 500 };

/* ---- names ---- */

bool sentinel_has_configured_names(const struct front *front) {
    return front->options.sentinel_names[0] != '\0';
}

struct view sentinel_configured_names(const struct front *front) {
    return sentinel_has_configured_names(front) ? view_of_string(front->options.sentinel_names) : VIEW("mymaster");
}

bool sentinel_next_name(struct view *names, struct view *ret_name) {
    if (names->size == 0) {
        return false;
    }
    *ret_name = view_take_until(names, ',');
    return true;
}

bool sentinel_name_is_plain(struct view name) {
    bool is_plain = name.size > 0 && name.size <= NAME_BYTES_MAX;
    for (size_t i = 0; is_plain && i < name.size; i++) {
        is_plain = name.data[i] > ' ' && name.data[i] != ',';
    }
    return is_plain;
}

static bool is_among(struct view names, struct view name) {
    struct view other;
    while (sentinel_next_name(&names, &other)) {
        if (view_equal(other, name)) {
            return true;
        }
    }
    return false;
}

static void append_name(struct buffer *names, struct view name) {
    buffer_append_view(names, name);
    buffer_append_byte(names, ',');
}

void sentinel_remember_name(struct front *front, struct view name) {
    if (!sentinel_name_is_plain(name)) {
        return;
    }
    struct buffer kept = {0};
    struct view other;
    for (struct view rest = buffer_view(&front->sentinel.asked_names); sentinel_next_name(&rest, &other);) {
        if (!view_equal(other, name) && other.size + rest.size < ASKED_NAMES_BYTES_MAX) {
            append_name(&kept, other);
        }
    }
    append_name(&kept, name);
    buffer_release(&front->sentinel.asked_names);
    front->sentinel.asked_names = kept;
}

bool sentinel_is_in_use(const struct front *front) {
    return sentinel_has_configured_names(front) || buffer_size(&front->sentinel.asked_names) > 0;
}

/* ---- announcements ---- */

enum sentinel_role sentinel_role_of(const struct shard *core, struct member_index member) {
    const struct cluster_view cluster = core_cluster(core);
    const struct entry_node entry = core_entry_node(core);
    if (!ring_is_awaited(cluster.ring, member) || !ring_is_local(cluster.ring, member)) {
        return SENTINEL_UNLISTED;
    }
    if (member_index_equal(member, entry.is_chosen ? entry.member : cluster.self)) {
        return SENTINEL_MASTER;
    }
    return core_member(core, member).is_entry_candidate ? SENTINEL_REPLICA : SENTINEL_REPLICA_DOWN;
}

bool sentinel_owns_channel(struct view channel) {
    const struct view events =
        VIEW("switch-master,redirect-to-master,reset-master,sdown,odown,reboot,role-change,slave,sentinel,"
             "dup-sentinel,sentinel-address-switch,sentinel-address-update,convert-to-slave,fix-slave-config,"
             "elected-leader,try-failover,selected-slave,promoted-slave,slave-reconf-sent,slave-reconf-inprog,"
             "slave-reconf-done,failover-detected,failover-end,failover-end-for-timeout");
    if (view_starts_with(channel, VIEW("+")) || view_starts_with(channel, VIEW("-"))) {
        return is_among(events, view_slice(channel, 1, channel.size - 1));
    }
    /* Some clients also listen for these without a sign. */
    return is_among(VIEW("switch-master,failover-end,failover-end-for-timeout,fix-slave-config"), channel);
}

static void append_address(struct buffer *text, const char *address) {
    const struct node_address parts = node_address_parse(address, 0);
    buffer_append_byte(text, ' ');
    buffer_append_view(text, parts.host);
    buffer_append_byte(text, ' ');
    text_append_number(text, parts.port);
}

/* Its text is "[KIND] [ID HOST PORT @] NAME MASTER-HOST MASTER-PORT [NEW-HOST NEW-PORT]". */
struct announcement {
    struct view channel;
    struct view kind; /* with a space after it */
    struct view id;   /* this and `address` describe a node other than the master */
    const char *address;
    const char *new_master;
};

static void announce_for_name(struct front *front, const struct announcement *event, struct view name) {
    struct buffer text = {0};
    buffer_append_view(&text, event->kind);
    if (event->address != NULL) {
        buffer_append_view(&text, event->id);
        append_address(&text, event->address);
        buffer_append_view(&text, VIEW(" @ "));
    }
    buffer_append_view(&text, name);
    append_address(&text, front->sentinel.master.address);
    if (event->new_master != NULL) {
        append_address(&text, event->new_master);
    }
    (void)front_deliver(front, false, event->channel, buffer_view(&text));
    buffer_release(&text);
}

/* An application that subscribes to the pattern * gets no announcements in a cluster without Sentinel clients. */
static void announce(struct front *front, struct announcement event) {
    if (!sentinel_is_in_use(front) && channel_find(&front->subscriptions, CHANNEL_PLAIN, event.channel) == NULL) {
        return;
    }
    const struct view configured = sentinel_configured_names(front);
    struct view name;
    for (struct view rest = configured; sentinel_next_name(&rest, &name);) {
        announce_for_name(front, &event, name);
    }
    for (struct view rest = buffer_view(&front->sentinel.asked_names); sentinel_next_name(&rest, &name);) {
        if (!is_among(configured, name)) {
            announce_for_name(front, &event, name);
        }
    }
}

static void announce_replica(struct front *front, struct view channel, const char *address) {
    announce(front, (struct announcement){channel, VIEW("slave "), view_of_string(address), address, NULL});
}

static struct announced_node node_state(const struct shard *core, struct member_index member) {
    struct announced_node state = {.role = sentinel_role_of(core, member)};
    const char *address = core_member(core, member).client_address;
    memcpy(state.address, address, strlen(address) + 1);
    return state;
}

static bool has_same_address(const struct announced_node *a, const struct announced_node *b) {
    return view_equal(view_of_string(a->address), view_of_string(b->address));
}

/* Whether the node has differed from its last announcement for long enough. */
static bool is_due(struct announced_node *announced, bool differs, struct instant now) {
    if (!differs) {
        announced->announce_at.ns = 0;
    } else if (announced->announce_at.ns == 0) {
        announced->announce_at = instant_after_ms(now, ANNOUNCEMENT_DELAY_MS);
    }
    return differs && now.ns >= announced->announce_at.ns;
}

/* Returns true if it has announced a new master. node-redis listens for +sdown, and most others for +switch-master. */
static bool update_master(struct front *front, const struct announced_node *current, struct instant now) {
    struct announced_node *announced = &front->sentinel.master;
    if (announced->address[0] == '\0') {
        /* Until now this node has described itself as a master that is down, and clients may wait for a switch. */
        *announced = node_state(front->port.core, core_cluster(front->port.core).self);
    } else if (is_due(announced, !has_same_address(announced, current), now)) {
        announce(front, (struct announcement){.channel = VIEW("+sdown"), .kind = VIEW("master ")});
    } else {
        return false;
    }
    announce(front, (struct announcement){.channel = VIEW("+switch-master"), .new_master = current->address});
    *announced = *current;
    return true;
}

/* Sentinel has no event for a replica that is removed or changes its address, so its old address goes down. */
static void announce_member(struct front *front, struct member_index member, const struct announced_node *old,
                            const struct announced_node *current) {
    const struct cluster_view cluster = core_cluster(front->port.core);
    const bool is_new = old->role == SENTINEL_UNLISTED || !has_same_address(old, current);
    if (old->role == SENTINEL_REPLICA && (is_new || current->role == SENTINEL_UNLISTED)) {
        announce_replica(front, VIEW("+sdown"), old->address);
    }
    if (current->role == SENTINEL_UNLISTED || current->role == SENTINEL_MASTER) {
        return;
    }
    if (is_new && !member_index_equal(member, cluster.self)) {
        char digits[NODE_NAME_BYTES];
        const struct view id = node_name(ring_member(cluster.ring, member)->id, digits);
        announce(front, (struct announcement){VIEW("+sentinel"), VIEW("sentinel "), id, current->address, NULL});
    }
    if (is_new || old->role == SENTINEL_MASTER) {
        announce_replica(front, VIEW("+slave"), current->address);
    }
    if (current->role == SENTINEL_REPLICA_DOWN) {
        announce_replica(front, VIEW("+sdown"), current->address);
    } else if (old->role == SENTINEL_REPLICA_DOWN) {
        announce_replica(front, VIEW("-sdown"), current->address);
    }
}

/* A node without a usable entry node announces nothing: it may be the one that is isolated. */
void sentinel_tick(struct front *front, struct instant now) {
    const struct shard *core = front->port.core;
    struct sentinel *sentinel = &front->sentinel;
    const struct entry_node entry = core_entry_node(core);
    const struct announced_node master = node_state(core, entry.member);
    const bool has_switched = entry.is_usable && update_master(front, &master, now);
    if (!entry.is_usable) {
        sentinel->master.announce_at.ns = 0;
    }
    const bool is_settled = entry.is_usable && has_same_address(&master, &sentinel->master);
    const uint16_t count = (uint16_t)ring_member_count(core_cluster(core).ring);
    while (buffer_size(&sentinel->members) < count * sizeof(struct announced_node)) {
        buffer_append(&sentinel->members, &(struct announced_node){0}, sizeof(struct announced_node));
    }
    struct announced_node *announced = (void *)sentinel->members.data;
    for (struct member_index member = {0}; member.value < count; member.value++, announced++) {
        const struct announced_node current = node_state(core, member);
        const bool differs = is_settled && (current.role != announced->role || !has_same_address(&current, announced));
        if (is_due(announced, differs, now) || (differs && has_switched)) {
            announce_member(front, member, announced, &current);
            *announced = current;
        }
    }
}
