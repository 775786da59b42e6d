/* What a node tells of its settings, its clock and its cluster: CONFIG, TIME, CLUSTER. INFO is in info.c. */
#include "base/text/pattern.h"
#include "base/text/units.h"
#include "front/access/audit.h"
#include "front/commands/commands.h"
#include "front/commands/admin/keyspaces.h"
#include "front/monitoring/latency.h"
#include "front/notifications.h"
#include "front/backup_records.h"
#include "front/pending/answer.h"
#include "front/shared_settings.h"
#include "front/threads.h"
#include "front/access/users.h"

/* ---- CONFIG ---- */

struct settings {
    const struct call *call;
    struct buffer *reply;
    size_t count;
    struct pattern_budget budget;
};

static void emit_setting(void *context, struct view name, struct view value) {
    struct settings *settings = context;
    const struct call *call = settings->call;
    for (size_t i = 2; i < call->count && !pattern_budget_is_spent(&settings->budget); i++) {
        if (pattern_matches_within(call->arguments[i], name, CASE_ASIDE, &settings->budget)) {
            resp_write_bulk(settings->reply, name);
            resp_write_bulk(settings->reply, value);
            settings->count++;
            return;
        }
    }
}

/* The driver knows only the configuration file. Without a budget, its maxmemory is the node's memory-limit. */
static void emit_current(void *context, struct view name, struct view value) {
    const struct call *call = ((struct settings *)context)->call;
    const struct front_port *port = &call->front->port;
    uint8_t digits[DECIMAL_BYTES_MOST];
    if (port->core != NULL && is_budget_setting(name)) {
        const struct keyspace *keyspace = &core_cluster(port->core).keyspaces->keyspaces[0];
        if (!view_equal(name, VIEW("maxmemory"))) {
            value = view_of_string(policy_names[keyspace->policy]);
        } else if (keyspace->max_bytes != 0) {
            value = view_of(digits, (size_t)(decimal_store(digits, keyspace->max_bytes) - digits));
        }
    } else if (view_equal(name, VIEW("cluster-enabled")) && call_redis_mode(call) == REDIS_MODE_SINGLE) {
        value = VIEW("no");
    }
    emit_setting(context, name, value);
}

/* Of the user `default`, as in Redis, on every member. */
static const struct view password_setting = {(const uint8_t *)"requirepass", 11};

static struct view table_limits_value(const struct front *front) {
    return front_enforces_table_limits(front) ? VIEW("yes") : VIEW("no");
}

void run_config_get(struct call *call) {
    struct front *front = call->front;
    struct settings settings = {call, &front->encoding, 0, pattern_budget_for_short_names()};
    buffer_clear(settings.reply);
    front_list_settings(front, emit_current, &settings);
    for (unsigned i = 0; i < LATENCY_SETTINGS; i++) {
        uint8_t text[1 + DECIMAL_BYTES_MOST];
        const uint8_t *end = decimal_store_signed(text, latency_get(front, i));
        emit_setting(&settings, view_of_string(latency_settings[i].name), view_of(text, (size_t)(end - text)));
        if (latency_settings[i].other_name != NULL) {
            emit_setting(&settings, view_of_string(latency_settings[i].other_name),
                         view_of(text, (size_t)(end - text)));
        }
    }
    char letters[NOTIFY_FLAGS_TEXT_BYTES];
    emit_setting(&settings, VIEW(NOTIFY_SETTING), notify_flags_format(front_notify_setting(front), letters));
    emit_setting(&settings, VIEW(TABLE_LIMITS_SETTING), table_limits_value(front));
    uint8_t digits[DECIMAL_BYTES_MOST];
    emit_setting(&settings, VIEW(BACKUP_MAX_AGE_SETTING), front_backup_max_age(front, digits));
    /* Nobody knows a password that there is. */
    if (front->rights_of_default->user.needs_no_password) {
        emit_setting(&settings, password_setting, (struct view){0});
    }
    if (pattern_budget_is_spent(&settings.budget)) {
        call_limit_error(call, VIEW(PATTERN_TOO_COMPLEX));
        return;
    }
    resp_write_map(call->reply, settings.count, call_protocol(call));
    buffer_append_view(call->reply, buffer_view(settings.reply));
}

/* Returns the first error among the threads' answers, or an empty view. */
static struct view first_error(const struct pending *pending, bool *ret_has_success) {
    struct reader answers = pending_pieces(pending);
    struct view error = {0};
    *ret_has_success = false;
    for (struct view told; threads_read(&answers, &told);) {
        const bool is_error = view_starts_with(told, VIEW("-"));
        error = is_error && error.size == 0 ? told : error;
        *ret_has_success = *ret_has_success || (told.size > 0 && !is_error);
    }
    return error;
}

static void audit_change(const struct answer *answer) {
    bool has_success;
    const bool has_error = first_error(answer->pending, &has_success).size > 0;
    const bool is_in_doubt = answer->pending->tally.failed > 0 || (has_error && has_success);
    audit_end(answer->front, answer->pending, is_in_doubt ? AUDIT_IN_DOUBT : has_error ? AUDIT_FAILED : AUDIT_DONE);
}

static void gather_change_of_node(struct answer *answer) {
    struct operation next;
    threads_gather(answer);
    if (!threads_next(answer, &next)) {
        audit_change(answer);
    }
}

static void gather_change_of_region(struct answer *answer) {
    threads_gather_all(answer);
    audit_change(answer);
}

static void finish_change(struct answer *answer) {
    bool has_success;
    const struct view error = first_error(answer->pending, &has_success);
    if (error.size > 0) {
        answer_error(answer, view_from(error, 1));
    } else {
        threads_finish_ok(answer);
    }
}

static void submit_change(struct call *call, struct view question) {
    static const struct server_kinds kinds =
        SERVER_KINDS_GATHERING(gather_change_of_node, gather_change_of_region, finish_change);
    call_ask_server(call, &kinds, &(struct audit_note){.event = AUDIT_SETTINGS_CHANGED}, question);
}

static bool is_named(const struct latency_bounds *setting, struct view name) {
    return view_equal_ignoring_case(view_of_string(setting->name), name) ||
           (setting->other_name != NULL && view_equal_ignoring_case(view_of_string(setting->other_name), name));
}

/* LATENCY_SETTINGS: none has that name. */
static unsigned find_live(struct view name) {
    unsigned i = 0;
    while (i < LATENCY_SETTINGS && !is_named(&latency_settings[i], name)) {
        i++;
    }
    return i;
}

/* Accepts the units of the configuration file. */
static bool read_live_value(const struct latency_bounds *setting, struct view text, int64_t *ret_number) {
    uint64_t number;
    const bool is_quantity = setting->is_size
                                 ? size_from_text(text, &number)
                                 : setting->unit_us != 0 && duration_from_text(text, setting->unit_us, &number);
    if (!is_quantity || number > INT64_MAX) {
        return view_to_int64(text, ret_number);
    }
    *ret_number = (int64_t)number;
    return true;
}

struct wanted_setting {
    struct view name;
    struct view value;
    bool is_known;
    bool is_so;
};

static void compare_setting(void *context, struct view name, struct view value) {
    struct wanted_setting *wanted = context;
    if (view_equal_ignoring_case(name, wanted->name)) {
        wanted->is_known = true;
        wanted->is_so |= view_equal_ignoring_case(value, wanted->value);
    }
}

static void refuse_setting(struct call *call, struct view name) {
    struct wanted_setting known = {.name = name};
    front_list_settings(call->front, compare_setting, &known);
    if (view_equal_ignoring_case(name, VIEW(NOTIFY_SETTING)) ||
        view_equal_ignoring_case(name, VIEW(BACKUP_MAX_AGE_SETTING)) ||
        view_equal_ignoring_case(name, VIEW(TABLE_LIMITS_SETTING))) {
        CALL_ERROR_OF(call, VIEW("ERR CONFIG SET failed - "), name,
                      VIEW(" applies to the whole cluster; change it in a separate command"));
    } else if (known.is_known) {
        CALL_ERROR_OF(call, VIEW("ERR CONFIG SET failed (possibly related to argument '"), name,
                      VIEW("') - this setting cannot be changed at run time; if 'gramme settings' lists it, edit the "
                           "configuration file and restart the node"));
    } else {
        CALL_ERROR_OF(call, VIEW("ERR Unknown option or number of arguments for CONFIG SET - '"), name, VIEW("'"));
    }
}

/* Frameworks set what they need, whether it is so or not. */
static bool is_so_already(struct call *call, size_t argument) {
    struct wanted_setting wanted = {.name = call->arguments[argument], .value = call->arguments[argument + 1]};
    front_list_settings(call->front, compare_setting, &wanted);
    compare_setting(&wanted, VIEW(TABLE_LIMITS_SETTING), table_limits_value(call->front));
    uint32_t flags;
    return wanted.is_so || (call_is(call, argument, VIEW(NOTIFY_SETTING)) && notify_flags_parse(wanted.value, &flags) &&
                            flags == front_notify_setting(call->front));
}

/* Who sets the name of a certificate's file to what it is has renewed the file. */
static bool is_renewed(struct view name) {
    return view_equal_ignoring_case(name, VIEW("tls-cert-file")) ||
           view_equal_ignoring_case(name, VIEW("tls-key-file")) ||
           view_equal_ignoring_case(name, VIEW("tls-ca-cert-file"));
}

static bool renew_files(struct call *call) {
    const struct front_port *port = &call->front->port;
    const char *problem = port->driver.renew == NULL ? NULL : port->driver.renew(port->driver.self);
    if (problem != NULL) {
        CALL_ERROR_OF(call, VIEW("ERR CONFIG SET failed - "), view_of_string(problem), VIEW(""));
    }
    return problem == NULL;
}

static void set_password(struct call *call) {
    struct view password = call->arguments[3];
    uint8_t *rule = arena_take(call->turn->arena, password.size + 1);
    rule[0] = '>';
    view_store(rule + 1, password);
    const struct view rules[] = {VIEW("resetpass"),
                                 password.size > 0 ? view_of(rule, password.size + 1) : VIEW("nopass")};
    acl_set_user(call, VIEW("default"), rules, 2);
}

static void set_table_limits(struct call *call) {
    const bool enforces = call_is(call, 3, VIEW("yes"));
    if (enforces || call_is(call, 3, VIEW("no"))) {
        shared_setting_submit(call, VIEW(TABLE_LIMITS_SETTING), enforces ? VIEW("yes") : VIEW("no"));
    } else {
        call_error(call, VIEW("ERR CONFIG SET failed (possibly related to argument '" TABLE_LIMITS_SETTING
                              "') - argument must be 'yes' or 'no'"));
    }
}

/* These two settings belong to the whole cluster, so they cannot change atomically with those of one node. Returns
 * false if the command changes neither of them and has no error. */
static bool set_budget(struct call *call) {
    const struct front_port *port = &call->front->port;
    const struct keyspace current =
        port->core != NULL ? core_cluster(port->core).keyspaces->keyspaces[0] : (struct keyspace){0};
    struct keyspace wanted = current;
    bool changes_others = false;
    unsigned mentions[2] = {0}; /* of the policy and of the budget */
    for (size_t i = 2; i < call->count; i += 2) {
        const char *problem = NULL;
        if (!is_budget_setting(call->arguments[i])) {
            changes_others = changes_others || !is_so_already(call, i);
        } else if (mentions[call_is(call, i, VIEW("maxmemory")) ? 1 : 0]++ > 0) {
            problem = "duplicate parameter";
        } else if (keyspace_limits_memory(&current) || !is_so_already(call, i)) {
            problem = read_budget_setting(call->arguments[i], call->arguments[i + 1], &wanted);
        }
        if (problem != NULL) {
            CALL_ERROR_OF(call, VIEW("ERR CONFIG SET failed (possibly related to argument '"), call->arguments[i],
                          VIEW("') - "), view_of_string(problem));
            return true;
        }
    }
    if (wanted.policy == current.policy && wanted.max_bytes == current.max_bytes) {
        return false;
    }
    struct keyspace_change change = keyspace_change_none();
    change.keyspace.policy = wanted.policy != current.policy ? wanted.policy : change.keyspace.policy;
    change.keyspace.max_bytes = wanted.max_bytes != current.max_bytes ? wanted.max_bytes : change.keyspace.max_bytes;
    if (changes_others) {
        call_error(call, VIEW("ERR CONFIG SET failed - maxmemory and maxmemory-policy apply to the whole cluster; "
                              "change other settings in a separate command"));
    } else {
        submit_keyspace_change(call, &change);
    }
    return true;
}

/* Returns false unless the command's only setting belongs to the whole cluster. */
static bool set_for_cluster(struct call *call) {
    if (call_is(call, 2, password_setting)) {
        set_password(call);
    } else if (call_is(call, 2, VIEW(NOTIFY_SETTING))) {
        notify_setting_change(call, call->arguments[3]);
    } else if (call_is(call, 2, VIEW(TABLE_LIMITS_SETTING))) {
        set_table_limits(call);
    } else if (call_is(call, 2, VIEW(BACKUP_MAX_AGE_SETTING))) {
        backup_records_set_max_age(call, call->arguments[3]);
    } else {
        return false;
    }
    return true;
}

/* CONFIG SET name value [name value ...]: all of them, or none. */
void run_config_set(struct call *call) {
    struct buffer *question = &call->front->encoding;
    uint32_t seen = 0;
    bool renews = false;
    if (call->count % 2 != 0) {
        call_wrong_arity(call, call->command);
        return;
    }
    if ((call->count == 4 && set_for_cluster(call)) || set_budget(call)) {
        return;
    }
    buffer_clear(question);
    write_u8(question, THREAD_SETTING);
    for (size_t i = 2; i < call->count; i += 2) {
        unsigned setting = find_live(call->arguments[i]);
        int64_t number;
        if (setting == LATENCY_SETTINGS && (is_budget_setting(call->arguments[i]) || is_so_already(call, i))) {
            renews |= is_renewed(call->arguments[i]);
            continue;
        }
        if (setting == LATENCY_SETTINGS) {
            refuse_setting(call, call->arguments[i]);
            return;
        }
        const struct latency_bounds *bounds = &latency_settings[setting];
        bool is_number = read_live_value(bounds, call->arguments[i + 1], &number);
        if ((seen & 1U << setting) != 0) {
            CALL_ERROR_OF(call, VIEW("ERR CONFIG SET failed (possibly related to argument '"),
                          view_of_string(bounds->name), VIEW("') - duplicate parameter"));
            return;
        }
        if (!is_number || number < bounds->least || number > bounds->most) {
            CALL_ERROR_OF(call, VIEW("ERR CONFIG SET failed (possibly related to argument '"),
                          view_of_string(bounds->name),
                          VIEW("') - argument must be an integer within the setting's range"));
            return;
        }
        seen |= 1U << setting;
        write_u8(question, (uint8_t)setting);
        write_u64(question, (uint64_t)number);
    }
    if (call_must_wait_alone(call) || (renews && !renew_files(call))) {
        return;
    }
    if (seen != 0) {
        submit_change(call, buffer_view(question));
        return;
    }
    if (renews) {
        audit_now(call, &(struct audit_note){.event = AUDIT_SETTINGS_CHANGED});
    }
    call_ok(call);
}

void run_config_rewrite(struct call *call) {
    submit_change(call, view_of(&(uint8_t){THREAD_REWRITE}, 1));
}

/* The error names the node, because the client may be connected to another. */
static void answer_rewrite_error(const struct front *front, const char *problem, struct buffer *answer) {
    const struct shard *core = front->port.core;
    buffer_append_byte(answer, '-');
    buffer_append_string(answer, problem);
    if (core != NULL) {
        buffer_append_view(answer, VIEW(" (on the node "));
        buffer_append_string(answer, core_member(core, core_cluster(core).self).client_address);
        buffer_append_byte(answer, ')');
    }
}

/* What CONFIG SET can change, as it is now: all threads have the same. */
void config_rewrite_file(struct front *front, struct buffer *answer) {
    struct buffer text = {0};
    if (front->options.shard_index != 0) {
        return;
    }
    for (unsigned i = 0; i < LATENCY_SETTINGS; i++) {
        uint8_t number[1 + DECIMAL_BYTES_MOST];
        const uint8_t *end = decimal_store_signed(number, latency_get(front, i));
        buffer_append_view(&text, view_of_string(latency_settings[i].name));
        buffer_append_byte(&text, ' ');
        buffer_append(&text, number, (size_t)(end - number));
        buffer_append_byte(&text, '\n');
    }
    const struct front_driver *driver = &front->port.driver;
    const char *problem = driver->rewrite != NULL ? driver->rewrite(driver->self, buffer_view(&text))
                                                  : "ERR The server is running without a config file";
    buffer_release(&text);
    if (problem != NULL) {
        answer_rewrite_error(front, problem, answer);
    } else {
        buffer_append_byte(answer, '+');
    }
}

void run_config_resetstat(struct call *call) {
    call_tell_server(call, THREAD_RESETSTAT);
}

/* ---- TIME, CLUSTER ---- */

/* Seconds, and microseconds within the second; the clock given to the core counts milliseconds. */
void run_time(struct call *call) {
    resp_write_array(call->reply, 2);
    resp_write_decimal(call->reply, call->turn->wall.ms / 1000);
    const uint64_t script_us = call->front->script_time_us;
    const uint64_t within_ms = script_us / 1000 == call->turn->wall.ms ? script_us % 1000 : 0;
    resp_write_decimal(call->reply, call->turn->wall.ms % 1000 * 1000 + within_ms);
}

/* StackExchange.Redis takes any server that answers for a cluster, whatever mode it reports. */
void run_cluster_nodes(struct call *call) {
    if (call_redis_mode(call) != REDIS_MODE_CLUSTER) {
        const struct front_driver *driver = &call->front->node_port->driver;
        if (driver->cluster_nodes_refused != NULL) {
            driver->cluster_nodes_refused(blob_view(&call->session->address));
        }
        call_error(call, VIEW("ERR CLUSTER NODES is not available on this port with redis-mode standalone; connect to "
                              "the port for Redis Cluster clients, which CLUSTER SLOTS names, or set redis-mode single "
                              "for a client that should see no cluster"));
    } else {
        run_cluster(call);
    }
}

void run_cluster(struct call *call) {
    struct front *front = call->front;
    bool is_of_moved_ports = call->session->redirects || front->options.answers_for_cluster;
    uint32_t port_offset = is_of_moved_ports ? front->options.moved_port_offset : 0;
    if (!front->node_port->cluster_command(front->node_port->self, call->arguments, call->count, port_offset,
                                           call_protocol(call), call->reply)) {
        call_unknown_subcommand(call);
    }
}
