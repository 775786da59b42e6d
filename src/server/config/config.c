#include "server/config/config.h"

#include "shared/budget.h"
#include "base/buffer.h"
#include "base/ensure.h"
#include "base/limits.h"
#include "server/config/discovery.h"
#include "server/config/encoding.h"
#include "server/config/environment.h"
#include "server/config/parser.h"
#include "server/config/paths.h"
#include "server/config/settings.h"
#include "server/config/text_file.h"
#include "server/system/control_group.h"
#include "server/system/memory.h"
#include "wire/members/member_record.h"

#include <stdio.h>
#include <stdlib.h>

/* What the cluster has been born with can't be changed by a file. */
static bool take_shape(struct parser *parser) {
    struct config *config = &parser->config;
    const struct ring_options *shape = parser->shape;
    if (shape == NULL) {
        return true;
    }
    bool partitions_differ = config->partitions != shape->partition_count;
    bool replicas_differ = config->replicas != shape->replica_count;
    if (partitions_differ && (settings_line_of(parser, "partitions") != 0 || config->seed_count == 0)) {
        parser->line = settings_line_of(parser, "partitions");
        return parser_fail(parser,
                           "partitions is %u, but the cluster was created with %u; this setting cannot be changed",
                           config->partitions, shape->partition_count);
    }
    if (replicas_differ && (settings_line_of(parser, "replicas") != 0 || config->seed_count == 0)) {
        parser->line = settings_line_of(parser, "replicas");
        return parser_fail(parser,
                           "replicas is %u, but the cluster was created with %u; write that number here, and use "
                           "'gramme cluster replicas' to change the number of replicas",
                           config->replicas, shape->replica_count);
    }
    config->partitions = shape->partition_count;
    config->replicas = shape->replica_count;
    return true;
}

static bool parse_all(struct parser *parser, struct view text) {
    struct view line;
    while (line_take(&text, &line)) {
        parser->line++;
        if (!parser_read_line(parser, line)) {
            return false;
        }
    }
    parser->config.secrets.has_previous = settings_line_of(parser, "previous-cluster-secret") != 0;
    parser->base = VIEW(""); /* the paths that discovery derives from `data` have it already */
    if (!finish_discovery(parser)) {
        return false;
    }
    parser->config.has_dynamodb_secret = settings_line_of(parser, "dynamodb-secret") != 0;
    return settings_check_presence(parser) && finish_regions(parser) && take_shape(parser) && finish_tls(parser) &&
           finish_members(parser) && finish_moved_port(parser) && finish_keyspaces(parser);
}

enum sources { TEXT_ONLY, ENVIRONMENT_AND_TEXT };

static bool parse_text_of(struct view text, const char *file_name, enum sources sources,
                          const struct ring_options *shape, struct config *ret_config, struct config_error *ret_error) {
    struct parser *parser = calloc(1, sizeof(*parser));
    ENSURE(parser != NULL);
    parser->file_name = file_name;
    parser->base = path_base_of(sources == TEXT_ONLY ? "" : file_name);
    parser->shape = shape;
    parser->error = ret_error;
    settings_init(parser);
    struct buffer decoded = {0};
    bool legal =
        encoding_read(text, &decoded)
            ? (sources == TEXT_ONLY || environment_read_settings(parser)) && parse_all(parser, buffer_view(&decoded))
            : parser_fail(parser, "the file is damaged, or in UTF-16 without a byte order mark; save it as UTF-8");
    if (legal) {
        *ret_config = parser->config;
    } else {
        config_release(&parser->config);
    }
    buffer_release(&decoded);
    arena_release(&parser->arena);
    free(parser->member_lines);
    free(parser);
    return legal;
}

bool config_parse(struct view text, const char *file_name, struct config *ret_config, struct config_error *ret_error) {
    return parse_text_of(text, file_name, TEXT_ONLY, NULL, ret_config, ret_error);
}

void config_release(struct config *config) {
    free(config->members);
    free(config->seeds);
    free(config->routes);
    buffer_release(&config->users);
    buffer_release(&config->password);
    memset(config, 0, sizeof(*config));
}

/* --- Files ------------------------------------------------------------------------------------------------------- */

static uint32_t processor_count(void) {
    uint32_t count = usable_processors();
    return count > LIMIT_SHARDS ? LIMIT_SHARDS : count;
}

static bool load(const char *path, const struct ring_options *shape, struct config *ret_config,
                 struct config_error *ret_error) {
    struct buffer text = {0};
    struct config config;
    bool has_file = path[0] != '\0';
    bool legal = (!has_file || text_file_read(path, &text, ret_error)) &&
                 parse_text_of(buffer_view(&text), has_file ? path : "environment", ENVIRONMENT_AND_TEXT, shape,
                               &config, ret_error);
    buffer_release(&text);
    if (!legal) {
        return false;
    }
    (void)snprintf(config.path, sizeof(config.path), "%s", path);
    config.shards = config.shards == 0 ? processor_count() : config.shards;
    bool has_limit = config.memory_limit_bytes != 0;
    config.memory_limit_bytes = has_limit ? config.memory_limit_bytes : memory_of_machine() / 4 * 3;
    if (config.object_buffer_bytes == 0) {
        config.object_buffer_bytes = config.memory_limit_bytes / 4 * 3;
    }
    if (config.script_memory_limit_bytes == 0) {
        config.script_memory_limit_bytes = budget_default_transaction_bytes(config.memory_limit_bytes);
    }
    *ret_config = config;
    return true;
}

bool config_load(const char *path, struct config *ret_config, struct config_error *ret_error) {
    return load(path, NULL, ret_config, ret_error);
}

bool config_take_shape(struct config *config, struct ring_options shape, struct config_error *ret_error) {
    struct config shaped;
    char path[CONFIG_PATH_SIZE];
    bool is_it = config->partitions == shape.partition_count && config->replicas == shape.replica_count;
    if (is_it && config->seed_count == 0) {
        return true;
    }
    memcpy(path, config->path, sizeof(path));
    if (!load(path, &shape, &shaped, ret_error)) {
        return false;
    }
    config_release(config);
    *config = shaped;
    return true;
}

/* --- Ring -------------------------------------------------------------------------------------------------------- */

void config_add_members(const struct config *config, struct membership *log) {
    for (size_t i = 0; i < config->region_count; i++) {
        struct node_id first = config->members[0].id;
        struct membership_event event = {.lamport = 1,
                                         .issuer = first,
                                         .kind = MEMBERSHIP_REGION,
                                         .member.id = first,
                                         .replica_count = config->regions[i].replicas};
        memcpy(event.member.zone, config->regions[i].name, REGION_NAME_SIZE);
        enum membership_status status = membership_add(log, &event);
        ENSURE(status == MEMBERSHIP_ADDED);
    }
    for (size_t i = 0; i < config->member_count; i++) {
        struct membership_event event = {
            .lamport = i + 1, .issuer = config->members[i].id, .kind = MEMBERSHIP_JOIN, .member = config->members[i]};
        enum membership_status status = membership_add(log, &event);
        ENSURE(status == MEMBERSHIP_ADDED);
    }
}

void config_add_addresses(const struct config *config, struct buffer *list) {
    for (size_t i = 0; i < config->member_count; i++) {
        const struct member *member = &config->members[i];
        struct member_addresses addresses;
        memcpy(addresses.client, member->client_address, sizeof(addresses.client));
        memcpy(addresses.peer, member->peer_address, sizeof(addresses.peer));
        addresses_list_add(list, member->id, &addresses);
    }
}

struct ring_options config_ring_options(const struct config *config) {
    return (struct ring_options){.partition_count = config->partitions, .replica_count = config->replicas};
}

struct ring *config_ring(const struct config *config) {
    struct membership log = {0};
    config_add_members(config, &log);
    struct ring *ring = NULL;
    enum ring_status status = ring_new(&log, config_ring_options(config), &ring);
    ENSURE(status == RING_OK);
    membership_release(&log);
    return ring;
}
