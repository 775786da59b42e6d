#include "front/sentinel.h"

#include "front/node_names.h"
#include "front/state.h"
#include "wire/text.h"

enum { NAME_BYTES_MAX = 128, ASKED_NAMES_BYTES_MAX = 4096 };

/* The clients of a node that crashes reconnect at once, and ioredis gives up for good if an announcement interrupts it
 * at that. The delay also hides a change that is undone. */
enum { ANNOUNCEMENT_DELAY_MS = 500 };

#define SWITCH_CHANNEL VIEW("+switch-master")

/* ---- names ---- */

static bool has_configured_names(const struct front *front) {
    return front->options.sentinel_names[0] != '\0';
}

struct view sentinel_configured_names(const struct front *front) {
    return has_configured_names(front) ? view_of_string(front->options.sentinel_names) : VIEW("mymaster");
}

bool sentinel_next_name(struct view *names, struct view *ret_name) {
    if (names->size == 0) {
        return false;
    }
    const size_t comma = view_find(*names, ',');
    const size_t taken = comma < names->size ? comma + 1 : comma;
    *ret_name = view_slice(*names, 0, comma);
    *names = view_slice(*names, taken, names->size - taken);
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

/* ---- announcements ---- */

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

/* node-redis listens for +sdown, and the other clients for +switch-master. */
static void announce(struct front *front, struct view name, const char *address) {
    struct buffer text = {0};
    buffer_append_view(&text, VIEW("master "));
    const size_t prefix_bytes = buffer_size(&text);
    buffer_append_view(&text, name);
    append_address(&text, front->sentinel.announced_address);
    (void)front_deliver(front, false, VIEW("+sdown"), buffer_view(&text));
    buffer_consume(&text, prefix_bytes);
    append_address(&text, address);
    (void)front_deliver(front, false, SWITCH_CHANNEL, buffer_view(&text));
    buffer_release(&text);
}

/* An application that subscribes to the pattern * gets no announcements in a cluster without Sentinel clients. */
static bool has_sentinel_clients(const struct front *front) {
    return has_configured_names(front) || buffer_size(&front->sentinel.asked_names) > 0 ||
           channel_find(&front->subscriptions, CHANNEL_PLAIN, SWITCH_CHANNEL) != NULL;
}

static void announce_for_all_names(struct front *front, const char *address) {
    const struct view configured = sentinel_configured_names(front);
    struct view name;
    for (struct view rest = configured; sentinel_next_name(&rest, &name);) {
        announce(front, name, address);
    }
    for (struct view rest = buffer_view(&front->sentinel.asked_names); sentinel_next_name(&rest, &name);) {
        if (!is_among(configured, name)) {
            announce(front, name, address);
        }
    }
}

void sentinel_tick(struct front *front, struct instant now) {
    struct sentinel *sentinel = &front->sentinel;
    const struct entry_node entry = core_entry_node(front->port.core);
    const char *address = entry.is_usable ? core_member(front->port.core, entry.member).client_address : NULL;
    if (address == NULL || view_equal(view_of_string(address), view_of_string(sentinel->announced_address))) {
        sentinel->announce_at.ns = 0;
        return;
    }
    const bool is_first = sentinel->announced_address[0] == '\0';
    if (sentinel->announce_at.ns == 0) {
        sentinel->announce_at = instant_after_ms(now, is_first ? 0 : ANNOUNCEMENT_DELAY_MS);
    }
    if (now.ns < sentinel->announce_at.ns) {
        return;
    }
    if (!is_first && has_sentinel_clients(front)) {
        announce_for_all_names(front, address);
    }
    sentinel->announce_at.ns = 0;
    memcpy(sentinel->announced_address, address, strlen(address) + 1);
}
