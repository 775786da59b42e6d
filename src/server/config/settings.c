#include "server/config/settings.h"

#include "base/ensure.h"
#include "base/text/utf8.h"
#include "front/backup_records.h"
#include "front/sentinel.h"
#include "server/config/environment.h"
#include "server/config/paths.h"
#include "server/config/quantities.h"
#include "server/config/values.h"
#include "wire/events/key_event.h"

#include <stdio.h>
#include <stdlib.h>

static const char *const storage_names[] = {"rocksdb", "memory", NULL};
const char *const log_level_names[] = {"debug", "info", "warning", "error", NULL};
static const char *const answers_for_names[] = {"node", "cluster", NULL};
const char *const redis_mode_names[] = {"cluster", "standalone", "single", NULL};
static const char *const ordering_names[] = {"bulk", "strict", "per-key", NULL};
static const char *const empty_folder_names[] = {"auto", "stop", "refill", "recover", NULL};
static const char *const demand_names[] = {"no", "optional", "yes", NULL};
static const char *const naming_names[] = {"off", "uri", NULL};
static const char *const peers_names[] = {"no", "accept", "prefer", "require", NULL};
static const char *const switch_names[] = {"no", "yes", NULL};
static const char *const yes_names[] = {"yes-i-know", NULL};

/* A field of struct parser: numbers, choices and flags of 1, 4 or 8 bytes are kept and shown alike. */
struct place {
    size_t at;
    size_t size;
};

struct setting {
    const char *name;
    /* The word into its place. NULL: the line has several words, and there may be several such lines. */
    bool (*read)(struct parser *parser, const struct setting *setting, struct view word);
    bool (*read_line)(struct parser *parser);
    /* NULL: a secret. */
    void (*show)(const struct setting *setting, const void *value, char text[CONFIG_PATH_SIZE]);
    struct place place;
    struct place shown; /* in the configuration, where that isn't `place` */
    uint64_t least;
    uint64_t most;
    uint64_t standard; /* when it isn't said */
    uint64_t unit_us;  /* of a time (quantities.h) */
    const char *const *choices;
    bool is_required;
    bool has_passwords; /* read_line() expands the variables, and takes any bytes */
    bool is_live;       /* shards may be told another value (CONFIG SET), so they show it */
};

/* --- Kinds ------------------------------------------------------------------------------------------------------- */

static uint64_t number_at(const void *from, size_t size) {
    uint8_t byte;
    uint32_t word;
    uint64_t number;
    switch (size) {
    case sizeof(byte):
        memcpy(&byte, from, size);
        return byte;
    case sizeof(word):
        memcpy(&word, from, size);
        return word;
    default:
        ENSURE(size == sizeof(number));
        memcpy(&number, from, size);
        return number;
    }
}

static void keep(struct parser *parser, const struct setting *setting, uint64_t number) {
    void *to = (char *)parser + setting->place.at;
    uint8_t byte = (uint8_t)number;
    uint32_t word = (uint32_t)number;
    switch (setting->place.size) {
    case sizeof(byte):
        memcpy(to, &byte, sizeof(byte));
        break;
    case sizeof(word):
        memcpy(to, &word, sizeof(word));
        break;
    default:
        ENSURE(setting->place.size == sizeof(number));
        memcpy(to, &number, sizeof(number));
        break;
    }
}

static bool read_number(struct parser *parser, const struct setting *setting, struct view word) {
    uint64_t number;
    bool is_read =
        setting->unit_us != 0 ? duration_from_text(word, setting->unit_us, &number) : view_to_uint64(word, &number);
    if (!is_read || number < setting->least || number > setting->most) {
        return parser_fail(parser, "%s must be a number from %u to %u, not '%.*s'", setting->name,
                           (unsigned)setting->least, (unsigned)setting->most, SHOWN(word));
    }
    keep(parser, setting, number);
    return true;
}

static bool read_power_of_two(struct parser *parser, const struct setting *setting, struct view word) {
    if (!read_number(parser, setting, word)) {
        return false;
    }
    uint64_t number = number_at((const char *)parser + setting->place.at, setting->place.size);
    return (number & (number - 1)) == 0 ||
           parser_fail(parser, "%s must be a power of two, not %llu", setting->name, (unsigned long long)number);
}

static bool read_size(struct parser *parser, const struct setting *setting, struct view word) {
    uint64_t bytes;
    if (!parse_size(parser, setting->name, word, setting->least, &bytes)) {
        return false;
    }
    keep(parser, setting, bytes);
    return true;
}

/* -1 turns off what the time is for. */
static bool read_microseconds(struct parser *parser, const struct setting *setting, struct view word) {
    uint64_t time = UINT64_MAX;
    bool is_off = word_is(word, "-1");
    if (!is_off && (!duration_from_text(word, UNIT_US, &time) || time > INT64_MAX)) {
        return parser_fail(parser, "%s must be a number of microseconds, or -1, not '%.*s'", setting->name,
                           SHOWN(word));
    }
    keep(parser, setting, time);
    return true;
}

static void show_microseconds(const struct setting *setting, const void *value, char text[CONFIG_PATH_SIZE]) {
    snprintf(text, CONFIG_PATH_SIZE, "%lld", (long long)number_at(value, setting->place.size));
}

static void show_number(const struct setting *setting, const void *value, char text[CONFIG_PATH_SIZE]) {
    struct place place = setting->shown.size > 0 ? setting->shown : setting->place;
    snprintf(text, CONFIG_PATH_SIZE, "%llu", (unsigned long long)number_at(value, place.size));
}

static bool read_backup_age(struct parser *parser, const struct setting *setting, struct view word) {
    if (!word_is(word, BACKUP_MAX_AGE_AUTO_NAME)) {
        return read_number(parser, setting, word);
    }
    keep(parser, setting, BACKUP_MAX_AGE_AUTO);
    return true;
}

static void show_backup_age(const struct setting *setting, const void *value, char text[CONFIG_PATH_SIZE]) {
    if (number_at(value, setting->place.size) == BACKUP_MAX_AGE_AUTO) {
        snprintf(text, CONFIG_PATH_SIZE, BACKUP_MAX_AGE_AUTO_NAME);
    } else {
        show_number(setting, value, text);
    }
}

static bool read_choice(struct parser *parser, const struct setting *setting, struct view word) {
    int choice;
    if (!parse_choice(parser, setting->name, word, setting->choices, &choice)) {
        return false;
    }
    keep(parser, setting, (uint64_t)choice);
    return true;
}

static void show_choice(const struct setting *setting, const void *value, char text[CONFIG_PATH_SIZE]) {
    snprintf(text, CONFIG_PATH_SIZE, "%s", setting->choices[number_at(value, sizeof(int))]);
}

/* A flag that takes a word of consent. */
static bool read_yes(struct parser *parser, const struct setting *setting, struct view word) {
    int choice;
    if (!parse_choice(parser, setting->name, word, yes_names, &choice)) {
        return false;
    }
    keep(parser, setting, true);
    return true;
}

static void show_yes(const struct setting *setting, const void *value, char text[CONFIG_PATH_SIZE]) {
    bool is_set = number_at(value, setting->place.size) != 0;
    snprintf(text, CONFIG_PATH_SIZE, "%s", is_set ? yes_names[0] : "");
}

static bool read_hex16(struct parser *parser, const struct setting *setting, struct view word) {
    return parse_hex16(parser, setting->name, word, (uint8_t *)parser + setting->place.at);
}

static bool read_secret(struct parser *parser, const struct setting *setting, struct view word) {
    return read_hex16(parser, setting, word) ||
           parser_fail(parser,
                       "%s must be 32 hexadecimal digits, and not all zeros; 'openssl rand -hex 16' creates one",
                       setting->name);
}

static void show_hex16(const struct setting *setting, const void *value, char text[CONFIG_PATH_SIZE]) {
    struct node_id id;
    ENSURE(setting->place.size == sizeof(id));
    memcpy(&id, value, sizeof(id));
    node_id_to_text(id, text);
}

static bool read_path(struct parser *parser, const struct setting *setting, struct view word) {
    return path_read_setting(parser, setting->name, word, (char *)parser + setting->place.at, setting->place.size);
}

static bool read_address(struct parser *parser, const struct setting *setting, struct view word) {
    return parse_address(parser, setting->name, word, (char *)parser + setting->place.at);
}

static bool read_text(struct parser *parser, const struct setting *setting, struct view word) {
    return parse_text(parser, setting->name, word, (char *)parser + setting->place.at, setting->place.size);
}

static bool read_master_names(struct parser *parser, const struct setting *setting, struct view word) {
    struct view name;
    for (struct view rest = word; sentinel_next_name(&rest, &name);) {
        if (!sentinel_name_is_plain(name)) {
            return parser_fail(parser, "%s must be names of 1 to 128 bytes, separated by commas and without spaces",
                               setting->name);
        }
    }
    return read_text(parser, setting, word);
}

/* Whether a browser could send this as its Origin header. */
static bool is_web_origin(struct view origin) {
    struct view rest = origin;
    const struct view scheme = view_take_until(&rest, ':');
    const struct view default_port = view_equal_ignoring_case(scheme, VIEW("https")) ? VIEW(":443") : VIEW(":80");
    const struct view forbidden = VIEW("/?#@*");
    bool is_valid =
        scheme.size > 0 && rest.size > 2 && view_starts_with(rest, VIEW("//")) && view_find(origin, ' ') == origin.size;
    for (size_t i = 2; is_valid && i < rest.size; i++) {
        is_valid = rest.data[i] <= '~' && view_find(forbidden, rest.data[i]) == forbidden.size &&
                   !view_equal(view_slice(rest, i, rest.size - i), default_port);
    }
    return is_valid;
}

static bool read_web_origins(struct parser *parser, const struct setting *setting, struct view word) {
    for (struct view rest = word; rest.size > 0;) {
        const struct view origin = view_take_until(&rest, ',');
        if (!is_web_origin(origin)) {
            return parser_fail(parser,
                               "%s must list origins such as http://localhost:3000, without a path, a wildcard or "
                               "a default port, not '%.*s'",
                               setting->name, SHOWN(origin));
        }
    }
    return read_text(parser, setting, word);
}

static bool read_home(struct parser *parser, const struct setting *setting, struct view word) {
    (void)setting;
    return parse_region_option(parser, &parser->defaults, REGION_OPTION_HOME, word);
}

static bool read_events(struct parser *parser, const struct setting *setting, struct view word) {
    return notify_flags_parse(word, &parser->config.notify_flags) ||
           parser_fail(parser, "%s must consist of the letters KEAg$lshzxetdmn, not '%.*s'", setting->name,
                       SHOWN(word));
}

static void show_events(const struct setting *setting, const void *value, char text[CONFIG_PATH_SIZE]) {
    text[notify_flags_format((uint32_t)number_at(value, setting->place.size), text).size] = '\0';
}

static void show_text(const struct setting *setting, const void *value, char text[CONFIG_PATH_SIZE]) {
    ENSURE(setting->place.size <= CONFIG_PATH_SIZE);
    memcpy(text, value, setting->place.size);
}

/* --- Settings ---------------------------------------------------------------------------------------------------- */

#define PLACE(field)                    offsetof(struct parser, field), sizeof(((struct parser *)NULL)->field)
#define SECRET(field)                   .read = read_secret, .place = {PLACE(field)}
#define ID(field)                       .read = read_hex16, .show = show_hex16, .place = {PLACE(field)}
#define RANGE(field, low, high, normal) .place = {PLACE(field)}, .least = (low), .most = (high), .standard = (normal)
/* Bounds, and what it is when it isn't said. */
#define NUMBER(field, low, high, normal) .read = read_number, .show = show_number, RANGE(field, low, high, normal)
#define SIZE(field, low, normal)         .read = read_size, .show = show_number, RANGE(field, low, 0, normal)
#define TIME(field, unit, low, high, normal)                                                                           \
    .read = read_number, .show = show_number, .unit_us = (unit), RANGE(field, low, high, normal)
#define CHOICE(field, names, normal)                                                                                   \
    .read = read_choice, .show = show_choice, .choices = (names), RANGE(field, 0, 0, normal)
#define PATH(field) .read = read_path, .show = show_text, .place = {PLACE(field)}
#define TEXT(field) .read = read_text, .show = show_text, .place = {PLACE(field)}
#define YES(field)  .read = read_yes, .show = show_yes, .place = {PLACE(field)}
/* Of the default keyspace: kept as said, shown as it became. */
#define AS_BECAME(field)     .shown = {PLACE(config.keyspaces.keyspaces[0].field)}
#define QUORUM(which, field) NUMBER(defaults.quorums[which], 1, LIMIT_REPLICAS, 0), AS_BECAME(field)

/* In the order in which they are shown. */
static const struct setting settings[] = {
    {"cluster-id", ID(config.secrets.cluster), .is_required = true},
    {"cluster-secret", SECRET(config.secrets.current), .is_required = true},
    {"previous-cluster-secret", SECRET(config.secrets.previous)},
    {"node-id", ID(config.node), .is_required = true},
    {"data", PATH(config.data), .is_required = true},
    {"storage", CHOICE(config.storage, storage_names, CONFIG_STORAGE_ROCKSDB)},
    {"shards", NUMBER(config.shards, 1, LIMIT_SHARDS, 0)},
    {"partitions", .read = read_power_of_two, .show = show_number,
     RANGE(config.partitions, PARTITION_COUNT_LEAST, PARTITION_COUNT_MOST, PARTITION_COUNT_DEFAULT)},
    {"replicas", NUMBER(config.replicas, 1, LIMIT_REPLICAS, 3)},
    {"consistency", CHOICE(defaults.consistency, consistency_names, CONSISTENCY_EVENTUAL), AS_BECAME(consistency)},
    {"read-quorum", QUORUM(QUORUM_READ, read_quorum)},
    {"write-quorum", QUORUM(QUORUM_WRITE, write_quorum)},
    {"primary-read-quorum", QUORUM(QUORUM_PRIMARY_READ, primary_read_quorum)},
    {"primary-write-quorum", QUORUM(QUORUM_PRIMARY_WRITE, primary_write_quorum)},
    {"conflict", CHOICE(defaults.conflict, conflict_names, CONFLICT_SIBLINGS), AS_BECAME(conflict)},
    {"durability", CHOICE(defaults.durability, durability_names, DURABILITY_SYNC), AS_BECAME(durability)},
    {"maxmemory", SIZE(defaults.max_bytes, 0, 0), AS_BECAME(max_bytes), .is_live = true},
    {"maxmemory-policy", CHOICE(defaults.policy, policy_names, EVICT_NOTHING), AS_BECAME(policy), .is_live = true},
    {"write-scope", CHOICE(defaults.regions.scope, write_scope_names, 0), AS_BECAME(regions.scope)},
    {"home-region", .read = read_home, .show = show_text, .place = {PLACE(defaults.regions.home)},
     AS_BECAME(regions.home)},
    {"home-unreachable", CHOICE(defaults.regions.outage, home_outage_names, 0), AS_BECAME(regions.outage)},
    {"region-failover", CHOICE(defaults.regions.failover, failover_names, 0), AS_BECAME(regions.failover)},
    {"keyspace", .read_line = parse_keyspace},
    {"requirepass", .read_line = parse_requirepass, .has_passwords = true},
    {"user", .read_line = parse_user, .has_passwords = true},
    {"region", .read_line = parse_region},
    {"member", .read_line = parse_member},
    {"seed", .read_line = parse_seed},
    {"discovery", TEXT(config.discovery.address)},
    {"founders", NUMBER(config.discovery.founders, 1, 255, 3)},
    {"node-name", TEXT(config.discovery.node_name)},
    {"auto-join", CHOICE(config.auto_join, switch_names, 0)},
    {"listen-clients", .read = read_address, .show = show_text, .place = {PLACE(config.listen_clients)}},
    {"listen-peers", .read = read_address, .show = show_text, .place = {PLACE(config.listen_peers)}},
    {"peer-route", .read_line = parse_peer_route},
    {"http-port", NUMBER(config.http_port, 0, UINT16_MAX, 0)},
    {"listen-http", .read = read_address, .show = show_text, .place = {PLACE(config.listen_http)}},
    {"dynamodb-port", NUMBER(config.dynamodb_port, 0, UINT16_MAX, 0)},
    {"listen-dynamodb", .read = read_address, .show = show_text, .place = {PLACE(config.listen_dynamodb)}},
    {"dynamodb-cors-origins", .read = read_web_origins, .show = show_text,
     .place = {PLACE(config.dynamodb_cors_origins)}},
    {"dynamodb-encrypted-disks", YES(config.has_encrypted_disks)},
    {"dynamodb-tables-grow", CHOICE(config.new_tables_grow, switch_names, 1)},
    {"dynamodb-strict-transaction-size", CHOICE(config.strict_transaction_size, switch_names, 0)},
    {"dynamodb-enforce-limits", CHOICE(config.enforces_table_limits, switch_names, 0), .is_live = true},
    {"dynamodb-secret", SECRET(config.dynamodb_secret)},
    {"unix-socket", PATH(config.unix_socket)},
    {"object-buffer", SIZE(config.object_buffer_bytes, 64 << 10, 0)},
    {"deadline-ms", TIME(config.deadline_ms, UNIT_MS, 10, 600000, 1000)},
    {"exchange-period-ms", TIME(config.exchange_period_ms, UNIT_MS, 100, 3600000, 5000)},
    {"scrub-period-s", TIME(config.scrub_period_s, UNIT_S, 1, 31536000, 86400)},
    {"backup-max-age", .read = read_backup_age, .show = show_backup_age, .unit_us = UNIT_S,
     RANGE(config.backup_max_age_s, 0, BACKUP_MAX_AGE_S_MAX, BACKUP_MAX_AGE_AUTO), .is_live = true},
    {"max-clients", NUMBER(config.max_clients, 1, 1000000, LIMIT_CLIENTS)},
    {"tracking-table-max-keys", NUMBER(config.tracked_keys_max, 0, INT32_MAX, 1000000), .is_live = true},
    {"max-requests", NUMBER(config.max_requests, 1, 1000000, 4096)},
    {"memory-limit", SIZE(config.memory_limit_bytes, 64 << 20, 0)},
    {"script-memory-limit", SIZE(config.script_memory_limit_bytes, 1 << 20, 0)},
    {"busy-reply-threshold", TIME(config.script_time_limit_ms, UNIT_MS, 0, INT32_MAX, 5000), .is_live = true},
    {"notify-keyspace-events", .read = read_events, .show = show_events, .place = {PLACE(config.notify_flags)},
     .is_live = true},
    {"background-latency-ms", TIME(config.background_latency_ms, UNIT_MS, 1, 60000, 50)},
    {"bootstrap-rate-limit", SIZE(config.bootstrap_bytes_per_s, 0, 0), .is_live = true},
    {"moved-port-offset", NUMBER(config.moved_port_offset, 0, 60000, CONFIG_MOVED_PORT_OFFSET)},
    {"answers-for", CHOICE(config.answers_for, answers_for_names, CONFIG_ANSWERS_FOR_CLUSTER)},
    {"redis-mode", CHOICE(config.redis_mode, redis_mode_names, REDIS_MODE_STANDALONE)},
    {"sentinel-names", .read = read_master_names, .show = show_text, .place = {PLACE(config.sentinel_names)}},
    {"ordering", CHOICE(config.ordering, ordering_names, ORDERING_BULK)},
    {"slowlog-log-slower-than", .read = read_microseconds, .show = show_microseconds, .unit_us = UNIT_US,
     RANGE(config.slow_us, 0, 0, 10000), .is_live = true},
    {"slowlog-max-len", NUMBER(config.slow_most, 0, 65536, 128), .is_live = true},
    {"latency-monitor-threshold", TIME(config.latency_threshold_ms, UNIT_MS, 0, INT32_MAX, 0), .is_live = true},
    {"tls-cert-file", PATH(config.tls.certificate)},
    {"tls-key-file", PATH(config.tls.key)},
    {"tls-ca-cert-file", PATH(config.tls.authority)},
    {"tls-ca-key-file", PATH(config.tls.authority_key)},
    {"tls-names", TEXT(config.tls.names)},
    {"tls-clients", CHOICE(config.tls.clients, demand_names, CONFIG_DEMAND_NO)},
    {"tls-auth-clients", CHOICE(config.tls.client_certificates, demand_names, CONFIG_DEMAND_OPTIONAL)},
    {"tls-auth-clients-user", CHOICE(config.tls.naming, naming_names, CONFIG_NAMING_OFF)},
    {"tls-peers", CHOICE(config.tls.peers, peers_names, CONFIG_PEERS_PLAIN)},
    {"log-level", CHOICE(config.log_level, log_level_names, CONFIG_LOG_INFO)},
    {"debug-commands", YES(config.debug_commands)},
    {"insecure-bind", YES(config.insecure_bind)},
    {"empty-folder", CHOICE(config.empty_folder, empty_folder_names, CONFIG_EMPTY_FOLDER_AUTO)},
    {"accept-older-data", YES(config.accepts_older_data)},
};

enum { SETTING_COUNT = sizeof(settings) / sizeof(settings[0]) };
static_assert(SETTING_COUNT <= (int)SETTINGS_MOST, "struct config has an entry for each setting");

void settings_init(struct parser *parser) {
    for (size_t i = 0; i < SETTING_COUNT; i++) {
        if (settings[i].standard != 0) {
            keep(parser, &settings[i], settings[i].standard);
        }
    }
}

struct view settings_main_name(struct view name) {
    return word_is(name, "lua-time-limit") ? VIEW("busy-reply-threshold") : name;
}

size_t settings_index_of(struct view name) {
    size_t at = 0;
    name = settings_main_name(name);
    while (at < SETTING_COUNT && !word_is(name, settings[at].name)) {
        at++;
    }
    return at;
}

static bool fail_unknown(struct parser *parser, struct view name) {
    const char *names[SETTING_COUNT + 1] = {NULL};
    for (size_t i = 0; i < SETTING_COUNT; i++) {
        names[i] = settings[i].name;
    }
    return parser_fail_unknown(parser, "setting", name, names);
}

/* Takes `name =value` for `name = value`, and `512 MB` for one value. */
static bool read_one_value(struct parser *parser, const struct setting *setting) {
    const struct words *words = &parser->words;
    struct view value = words->count > 1 ? words->word[1].text : VIEW("");
    if (value.size > 1 && words->word[1].quote != '"' && (value.data[0] == '=' || value.data[0] == ':')) {
        if (words->word[1].quote != 0) {
            return parser_fail(parser, "a value that starts with = or : needs double quotes");
        }
        value = view_from(value, 1);
    }
    const bool takes_unit = setting->read == read_size || setting->unit_us != 0;
    const bool has_unit = takes_unit && words->count == 3 && value_take_unit(parser, &value, words->word[2].text);
    if (words->count != 2 && !has_unit) {
        return parser_fail(parser, "'%s' takes one value, not %zu (%s)", setting->name, words->count - 1,
                           takes_unit ? "a number, and a unit from 'gramme settings'"
                                      : "put a value that contains spaces in double quotes");
    }
    return setting->read(parser, setting, value);
}

static bool expand_values(struct parser *parser, const struct setting *setting) {
    for (size_t i = 1; i < parser->words.count && !setting->has_passwords; i++) {
        struct word *word = &parser->words.word[i];
        if (!utf8_is_valid(word->written) && word->quote != '"' && setting->read != read_path) {
            return parser_fail(parser, "this line is not valid UTF-8; save the file as UTF-8, or put the value in "
                                       "double quotes if these bytes are intended");
        }
        if (!environment_expand(parser, &word->text)) {
            return false;
        }
    }
    return true;
}

bool settings_read_line(struct parser *parser) {
    const struct words *words = &parser->words;
    size_t at = settings_index_of(words->word[0].text);
    if (at == SETTING_COUNT) {
        return fail_unknown(parser, words->word[0].text);
    }
    const struct setting *setting = &settings[at];
    if (!expand_values(parser, setting)) {
        return false;
    }
    parser->config.is_set[at] = true;
    if (setting->read_line != NULL) {
        parser->set_in[at] = parser->line;
        return setting->read_line(parser);
    }
    if (parser->set_in[at] != 0) {
        return parser_fail(parser, "'%s' is set twice, first in line %zu", setting->name, parser->set_in[at]);
    }
    parser->set_in[at] = parser->line;
    return read_one_value(parser, setting);
}

bool settings_read_value(struct parser *parser, const char *name, struct view value) {
    parser->words = (struct words){ARENA_ARRAY(&parser->arena, struct word, 2), 2};
    parser->words.word[0] = (struct word){view_of_string(name), view_of_string(name), 0};
    parser->words.word[1] = (struct word){value, value, '"'};
    return settings_read_line(parser);
}

bool settings_is_repeatable(size_t index) {
    return settings[index].read_line != NULL && strcmp(settings[index].name, "requirepass") != 0;
}

bool settings_check_presence(struct parser *parser) {
    parser->line = 0;
    for (size_t i = 0; i < SETTING_COUNT; i++) {
        bool is_optional = !settings[i].is_required ||
                           (parser->config.storage == CONFIG_STORAGE_MEMORY && strcmp(settings[i].name, "data") == 0);
        if (parser->set_in[i] == 0 && !is_optional) {
            return parser_fail(parser, "'%s' is missing", settings[i].name);
        }
    }
    return true;
}

size_t settings_line_of(const struct parser *parser, const char *name) {
    size_t at = settings_index_of(view_of_string(name));
    ENSURE(at < SETTING_COUNT);
    return parser->set_in[at];
}

/* --- Facts for the reference page -------------------------------------------------------------------------------- */

static void format_choices(const char *const *choices, char text[SETTING_FACT_BYTES]) {
    size_t used = 0;
    for (size_t i = 0; choices[i] != NULL; i++) {
        const char *separator = i == 0 ? "" : choices[i + 1] == NULL ? " or " : ", ";
        used += (size_t)snprintf(text + used, SETTING_FACT_BYTES - used, "%s`%s`", separator, choices[i]);
        ENSURE(used < SETTING_FACT_BYTES);
    }
}

static void format_values(const struct setting *setting, char text[SETTING_FACT_BYTES]) {
    if (setting->read == read_choice || setting->read == read_yes) {
        format_choices(setting->read == read_yes ? yes_names : setting->choices, text);
    } else if (setting->read == read_size) {
        char low[SIZE_TEXT_BYTES];
        char high[SIZE_TEXT_BYTES];
        size_to_text(setting->least, low);
        size_to_text(SIZE_BYTES_MAX, high);
        snprintf(text, SETTING_FACT_BYTES, "`%s` to `%s`", low, high);
    } else if (setting->most != 0) {
        const char *kind = setting->read == read_power_of_two ? ", a power of two"
                           : setting->read == read_backup_age ? " seconds, or `" BACKUP_MAX_AGE_AUTO_NAME "`"
                           : setting->unit_us == UNIT_MS      ? " milliseconds"
                           : setting->unit_us == UNIT_S       ? " seconds"
                                                              : "";
        snprintf(text, SETTING_FACT_BYTES, "`%llu` to `%llu`%s", (unsigned long long)setting->least,
                 (unsigned long long)setting->most, kind);
    } else if (setting->read == read_microseconds) {
        snprintf(text, SETTING_FACT_BYTES, "a number of microseconds, or `-1`");
    } else if (setting->read == read_path) {
        snprintf(text, SETTING_FACT_BYTES, "a path of up to %zu bytes", setting->place.size - 1);
    } else if (setting->read == read_events) {
        snprintf(text, SETTING_FACT_BYTES, "any of the letters `KEAg$lshzxetdmn`");
    } else if (setting->read == read_home) {
        snprintf(text, SETTING_FACT_BYTES, "`none`, or the name of a region");
    } else if (setting->read == read_address) {
        snprintf(text, SETTING_FACT_BYTES, "`HOST:PORT` or `[IPV6]:PORT`");
    } else if (setting->read == read_hex16 || setting->read == read_secret) {
        snprintf(text, SETTING_FACT_BYTES, "32 hexadecimal digits");
    }
}

/* A default below the setting's range stands for one that is worked out after parsing. */
static void format_default(const struct setting *setting, char text[SETTING_FACT_BYTES]) {
    if (setting->standard < setting->least) {
        return;
    }
    if (setting->read == read_choice) {
        snprintf(text, SETTING_FACT_BYTES, "`%s`", setting->choices[setting->standard]);
    } else if (setting->read == read_backup_age) {
        snprintf(text, SETTING_FACT_BYTES, "`" BACKUP_MAX_AGE_AUTO_NAME "`");
    } else if (setting->read == read_size) {
        char size[SIZE_TEXT_BYTES];
        size_to_text(setting->standard, size);
        snprintf(text, SETTING_FACT_BYTES, "`%s`", size);
    } else if (setting->most != 0 || setting->read == read_microseconds) {
        snprintf(text, SETTING_FACT_BYTES, "`%llu`", (unsigned long long)setting->standard);
    }
}

const char *settings_name_at(size_t index) {
    return index < SETTING_COUNT ? settings[index].name : NULL;
}

struct setting_facts settings_facts(const char *name) {
    size_t at = settings_index_of(view_of_string(name));
    ENSURE(at < SETTING_COUNT);
    struct setting_facts facts = {.is_required = settings[at].is_required, .is_live = settings[at].is_live};
    format_values(&settings[at], facts.values);
    format_default(&settings[at], facts.standard);
    return facts;
}

/* --- Settings that a node can take from its cluster -------------------------------------------------------------- */

bool settings_is_inheritable(struct view name) {
    static const char *const names[] = {"answers-for",
                                        "backup-max-age",
                                        "dynamodb-encrypted-disks",
                                        "dynamodb-enforce-limits",
                                        "dynamodb-strict-transaction-size",
                                        "dynamodb-tables-grow",
                                        "moved-port-offset",
                                        "notify-keyspace-events",
                                        "ordering",
                                        "redis-mode",
                                        "sentinel-names"};
    bool is_listed = false;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        is_listed = is_listed || view_equal(name, view_of_string(names[i]));
    }
    return is_listed;
}

bool settings_inherit(struct config *config, struct view name, struct view value) {
    if (!settings_is_inheritable(name) || config->is_set[settings_index_of(name)]) {
        return false;
    }
    const struct setting *setting = &settings[settings_index_of(name)];
    struct config_error error;
    struct parser *parser = calloc(1, sizeof(*parser));
    ENSURE(parser != NULL);
    parser->file_name = "";
    parser->error = &error;
    const bool is_valid = setting->read(parser, setting, value);
    if (is_valid) {
        memcpy((char *)config + (setting->place.at - offsetof(struct parser, config)),
               (const char *)parser + setting->place.at, setting->place.size);
    }
    arena_release(&parser->arena);
    free(parser);
    return is_valid;
}

/* --- What a configuration means ---------------------------------------------------------------------------------- */

void config_describe(const struct config *config, bool with_live,
                     void (*emit)(void *context, struct view name, struct view value), void *context) {
    for (size_t i = 0; i < SETTING_COUNT; i++) {
        const struct setting *setting = &settings[i];
        if (setting->show != NULL && (with_live || !setting->is_live)) {
            size_t at = setting->shown.size > 0 ? setting->shown.at : setting->place.at;
            char text[CONFIG_PATH_SIZE];
            setting->show(setting, (const char *)config + (at - offsetof(struct parser, config)), text);
            emit(context, view_of_string(setting->name), view_of_string(text));
        }
    }
}

bool config_has_setting(const struct config *config, const char *setting) {
    size_t at = settings_index_of(view_of_string(setting));
    ENSURE(at < SETTING_COUNT);
    return config->is_set[at];
}
