/* CLIENT TRACKING, CACHING, GETREDIR and TRACKINGINFO. The error texts that Redis has are the same here. */
#include "front/commands/commands.h"
#include "front/tracking/accesses.h"
#include "front/tracking/cache_clients.h"

enum {
    CLIENT_PREFIXES_MAX = 1024,
    COMMAND_PREFIX_BYTES_MAX = 256 * 1024, /* each new prefix is compared with all the others in one step */
    PREFIX_BYTES_MAX = 8 * 1024 * 1024,
};

struct tracking_options {
    bool is_bcast;
    bool is_optin;
    bool is_optout;
    bool is_noloop;
    bool has_redirect;
    int64_t redirect;
    struct view *prefixes;
    size_t prefix_count;
};

static bool refuse(struct call *call, const char *error) {
    call_error(call, view_of_string(error));
    return false;
}

static bool read_options(struct call *call, struct tracking_options *options) {
    options->prefixes = ARENA_ARRAY(call->turn->arena, struct view, call->count);
    for (size_t i = 3; i < call->count; i++) {
        bool has_value = i + 1 < call->count;
        if (has_value && call_is(call, i, VIEW("redirect"))) {
            if (options->has_redirect) {
                return refuse(call, "ERR A client can only redirect to a single other client");
            }
            options->has_redirect = true;
            if (!call_integer(call, ++i, &options->redirect)) {
                return false;
            }
        } else if (has_value && call_is(call, i, VIEW("prefix"))) {
            options->prefixes[options->prefix_count++] = call->arguments[++i];
        } else if (call_is(call, i, VIEW("bcast"))) {
            options->is_bcast = true;
        } else if (call_is(call, i, VIEW("optin"))) {
            options->is_optin = true;
        } else if (call_is(call, i, VIEW("optout"))) {
            options->is_optout = true;
        } else if (call_is(call, i, VIEW("noloop"))) {
            options->is_noloop = true;
        } else {
            return refuse(call, "ERR syntax error");
        }
    }
    return true;
}

static bool check_mode(struct call *call, const struct tracking_options *options) {
    const enum tracking_mode mode = session_tracking_mode(call->session);
    if (options->prefix_count > 0 && !options->is_bcast) {
        return refuse(call, "ERR PREFIX option requires BCAST mode to be enabled");
    }
    if (mode != TRACK_OFF && (mode == TRACK_BCAST) != options->is_bcast) {
        return refuse(call, "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and "
                            "then re-enabling it with a different mode.");
    }
    if (options->is_bcast && (options->is_optin || options->is_optout)) {
        return refuse(call, "ERR OPTIN and OPTOUT are not compatible with BCAST");
    }
    if (options->is_optin && options->is_optout) {
        return refuse(call, "ERR You can't specify both OPTIN mode and OPTOUT mode");
    }
    if ((options->is_optin && mode == TRACK_OPTOUT) || (options->is_optout && mode == TRACK_OPTIN)) {
        return refuse(call, "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and "
                            "then re-enabling it with a different mode.");
    }
    return true;
}

/* ---- prefixes ---- */

static size_t list_prefixes(const struct call *call, struct view **ret_prefixes) {
    const struct cache_client *client = call->session->cache;
    struct view *prefixes = NULL;
    size_t count = 0;
    for (struct list_node *node = client != NULL ? list_first(&client->prefixes) : NULL; node != NULL;
         node = list_next(&client->prefixes, node)) {
        prefixes = arena_grow(call->turn->arena, prefixes, count, sizeof(*prefixes));
        prefixes[count++] = CONTAINER_OF(node, struct client_prefix, of_client)->subscription.prefix->text;
    }
    *ret_prefixes = prefixes;
    return count;
}

static bool overlaps(struct call *call, struct view prefix, const struct view *others, size_t count,
                     struct view description) {
    for (size_t i = 0; i < count; i++) {
        if (view_starts_with(prefix, others[i]) || view_starts_with(others[i], prefix)) {
            CALL_ERROR_OF(call, VIEW("ERR Prefix '"), prefix, VIEW("' overlaps with "), description, VIEW(" prefix '"),
                          others[i], VIEW("'. Prefixes for a single client must not overlap."));
            return true;
        }
    }
    return false;
}

static bool prefixes_fit(struct call *call, const struct tracking_options *options, size_t old_count) {
    const struct prefix_table *table = &call->front->caches->prefixes;
    size_t bytes = table->blobs.bytes_in_use;
    size_t given_bytes = 0;
    if (old_count + options->prefix_count > CLIENT_PREFIXES_MAX) {
        return refuse(call, "ERR too many prefixes: the limit is 1024 per connection; use shorter ones");
    }
    for (size_t i = 0; i < options->prefix_count; i++) {
        if (options->prefixes[i].size > LIMIT_KEY_BYTES) {
            return refuse(call, "ERR the prefix is longer than 65536 bytes");
        }
        given_bytes += options->prefixes[i].size;
        if (given_bytes > COMMAND_PREFIX_BYTES_MAX) {
            return refuse(call, "ERR the prefixes of one command exceed 256 KiB; use shorter ones");
        }
        if (prefix_table_find(table, options->prefixes[i]) == NULL) {
            bytes += options->prefixes[i].size;
            if (bytes > PREFIX_BYTES_MAX) {
                return refuse(call, "ERR the prefixes of all clients exceed 8 MiB per thread; use fewer of them");
            }
        }
    }
    return true;
}

/* BCAST without a prefix stands for the empty one, which may overlap with others. */
static bool check_prefixes(struct call *call, struct tracking_options *options) {
    struct view *old;
    const size_t old_count = list_prefixes(call, &old);
    if (!prefixes_fit(call, options, old_count)) {
        return false;
    }
    for (size_t i = 0; i < options->prefix_count; i++) {
        const struct view *prefix = &options->prefixes[i];
        if (overlaps(call, *prefix, old, old_count, VIEW("an existing")) ||
            overlaps(call, *prefix, prefix + 1, options->prefix_count - i - 1, VIEW("another provided"))) {
            return false;
        }
    }
    if (options->is_bcast && options->prefix_count == 0 && (old_count == 0 || old[old_count - 1].size > 0)) {
        options->prefixes[options->prefix_count++] = VIEW("");
    }
    return true;
}

/* ---- CLIENT TRACKING ---- */

/* The target may be connected to any node, so the command runs again when that node has answered. */
static bool find_target(struct call *call, struct cache_client *client, int64_t target) {
    const struct front_port *port = &call->front->port;
    if (!call->session->has_looked_up && target > 0 && core_find_client(port->core, (uint64_t)target)) {
        client->wanted_redirect = (uint64_t)target;
        return !call_must_sync(call);
    }
    bool is_found = call->session->has_looked_up && client->wanted_redirect != 0;
    client->wanted_redirect = 0;
    return is_found || refuse(call, "ERR The client ID you want redirect to does not exist");
}

static void turn_on(struct call *call, struct tracking_options *options) {
    struct front *front = call->front;
    if (front->port.core == NULL) {
        (void)refuse(call, "ERR CLIENT TRACKING is not available on this connection");
        return;
    }
    struct cache_client *client = cache_client_of(front, call->session);
    if ((options->has_redirect && !find_target(call, client, options->redirect)) || !check_mode(call, options) ||
        !check_prefixes(call, options)) {
        return;
    }
    client->mode = options->is_bcast    ? TRACK_BCAST
                   : options->is_optin  ? TRACK_OPTIN
                   : options->is_optout ? TRACK_OPTOUT
                                        : TRACK_READS;
    client->is_noloop = options->is_noloop;
    client->redirect = (uint64_t)options->redirect;
    client->redirect_state = REDIRECT_WORKS;
    for (size_t i = 0; i < options->prefix_count; i++) {
        cache_client_add_prefix(front, client, options->prefixes[i]);
    }
    accesses_sync(front, call->session, true);
}

/* CLIENT TRACKING ON | OFF [REDIRECT id] [PREFIX prefix ...] [BCAST] [OPTIN] [OPTOUT] [NOLOOP] */
void run_client_tracking(struct call *call) {
    struct tracking_options options = {0};
    if (call_must_wait_alone(call) || !read_options(call, &options)) {
        return;
    }
    if (call_is(call, 2, VIEW("on"))) {
        turn_on(call, &options);
    } else if (call_is(call, 2, VIEW("off"))) {
        cache_client_turn_off(call->front, call->session);
        call_ok(call);
    } else {
        call_syntax_error(call);
    }
}

/* ---- the other commands ---- */

void run_client_caching(struct call *call) {
    const enum tracking_mode mode = session_tracking_mode(call->session);
    const bool is_yes = call_is(call, 2, VIEW("yes"));
    if (mode == TRACK_OFF) {
        call_error(call, VIEW("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
                              "OPTOUT mode enabled"));
    } else if (!is_yes && !call_is(call, 2, VIEW("no"))) {
        call_syntax_error(call);
    } else if (is_yes && mode != TRACK_OPTIN) {
        call_error(call, VIEW("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode."));
    } else if (!is_yes && mode != TRACK_OPTOUT) {
        call_error(call, VIEW("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode."));
    } else {
        call->session->cache->has_exception = true;
        call_ok(call);
    }
}

void run_client_getredir(struct call *call) {
    resp_write_integer(call->reply, session_tracking_redirect(call->session));
}

static void write_flags(struct call *call) {
    const struct cache_client *client = call->session->cache;
    const enum tracking_mode mode = session_tracking_mode(call->session);
    const char *flags[5] = {mode == TRACK_OFF ? "off" : "on"};
    size_t count = 1;
    if (mode == TRACK_BCAST) {
        flags[count++] = "bcast";
    } else if (mode == TRACK_OPTIN || mode == TRACK_OPTOUT) {
        flags[count++] = mode == TRACK_OPTIN ? "optin" : "optout";
        if (client->has_exception) {
            flags[count++] = mode == TRACK_OPTIN ? "caching-yes" : "caching-no";
        }
    }
    if (mode != TRACK_OFF && client->is_noloop) {
        flags[count++] = "noloop";
    }
    if (session_redirect_is_broken(call->session)) {
        flags[count++] = "broken_redirect";
    }
    resp_write_set(call->reply, count, call_protocol(call));
    for (size_t i = 0; i < count; i++) {
        resp_write_bulk(call->reply, view_of_string(flags[i]));
    }
}

void run_client_trackinginfo(struct call *call) {
    struct view *prefixes;
    const size_t count = list_prefixes(call, &prefixes);
    resp_write_map(call->reply, 3, call_protocol(call));
    resp_write_bulk(call->reply, VIEW("flags"));
    write_flags(call);
    resp_write_bulk(call->reply, VIEW("redirect"));
    run_client_getredir(call);
    resp_write_bulk(call->reply, VIEW("prefixes"));
    resp_write_array(call->reply, count);
    for (size_t i = 0; i < count; i++) {
        resp_write_bulk(call->reply, prefixes[i]);
    }
}
