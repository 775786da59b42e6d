#include "front/sentinel_clients.h"

#include "base/hashing/hash.h"
#include "front/node_names.h"
#include "front/state.h"
#include "wire/operations/thread_question.h"

struct view sentinel_client_host(struct view address, const char *node_address) {
    const struct view mapped = VIEW("::ffff:");
    const struct view loopback = VIEW("127.0.0.1");
    struct view host = node_address_split(address).host;
    host = view_starts_with(host, mapped) ? view_from(host, mapped.size) : host;
    if (!view_equal(host, loopback) && !view_equal(host, VIEW("::1")) && !view_equal(host, VIEW("unix-socket"))) {
        return host;
    }
    const struct view own = node_address_parse(node_address, 0).host;
    return view_starts_with(own, VIEW("127.")) ? loopback : own;
}

static struct view host_of(const struct shard *core, struct view address) {
    return sentinel_client_host(address, core_member(core, core_cluster(core).self).client_address);
}

/* Returns the offset of the hash, or the size of the list if it is missing. */
static size_t find_host(struct view hosts, uint64_t hash) {
    size_t offset = 0;
    while (offset < hosts.size && memcmp(hosts.data + offset, &hash, sizeof(hash)) != 0) {
        offset += sizeof(hash);
    }
    return offset;
}

static void remember_host(struct buffer *hosts, uint64_t hash) {
    const size_t offset = find_host(buffer_view(hosts), hash);
    if (offset == buffer_size(hosts) && offset < SENTINEL_HOSTS_MAX * sizeof(hash)) {
        buffer_append(hosts, &hash, sizeof(hash));
    }
    const size_t last = buffer_size(hosts) - sizeof(hash);
    memmove(hosts->data + sizeof(hash), hosts->data, offset < last ? offset : last);
    memcpy(hosts->data, &hash, sizeof(hash));
}

void sentinel_clients_write_report(const struct front *front, struct view name, struct view address,
                                   struct buffer *report) {
    ENSURE(sentinel_name_is_plain(name));
    write_u8(report, THREAD_MASTER_NAME);
    buffer_append_view(report, name);
    buffer_append_byte(report, ' ');
    buffer_append_view(report, host_of(front->port.core, address));
}

void sentinel_clients_take_report(struct front *front, struct view report) {
    const size_t space = view_find(report, ' ');
    sentinel_remember_name(front, view_slice(report, 0, space));
    if (space < report.size) {
        remember_host(&front->sentinel.asking_hosts, hash64(view_from(report, space + 1), 0));
    }
}

bool sentinel_clients_include(const struct front *front, struct view address) {
    const struct shard *core = front->port.core;
    const struct view hosts = buffer_view(&front->sentinel.asking_hosts);
    return sentinel_is_in_use(front) &&
           (sentinel_has_configured_names(front) || find_host(hosts, hash64(host_of(core, address), 0)) < hosts.size);
}
