/* `region NAME REPLICAS`: the regions with which a cluster is created. */
#include "server/config/settings.h"
#include "server/config/values.h"

static const struct config_region *find_region(const struct config *config, const char *zone) {
    for (size_t i = 0; i < config->region_count; i++) {
        if (view_equal(view_of_string(config->regions[i].name), view_of(zone, strcspn(zone, "/")))) {
            return &config->regions[i];
        }
    }
    return NULL;
}

bool parse_region(struct parser *parser) {
    struct config *config = &parser->config;
    const struct word *word = parser->words.word;
    struct config_region region = {0};
    if (parser->words.count != 3) {
        return parser_fail(parser, "expected 'region NAME REPLICAS', for example: region east 3");
    }
    if (config->region_count == LIMIT_REGIONS) {
        return parser_fail(parser, "too many regions; the limit is %d", LIMIT_REGIONS);
    }
    if (!parse_text(parser, "the name of a region", word[1].text, region.name, sizeof(region.name)) ||
        !parse_number(parser, "the replicas of a region", word[2].text, 1, LIMIT_REPLICAS, &region.replicas)) {
        return false;
    }
    if (!region_name_is_valid(region.name)) {
        return parser_fail(parser, "'%s' is not valid: " REGION_NAME_RULE, region.name);
    }
    if (find_region(config, region.name) != NULL) {
        return parser_fail(parser, "region %s is defined twice", region.name);
    }
    config->regions[config->region_count++] = region;
    return true;
}

bool finish_regions(struct parser *parser) {
    struct config *config = &parser->config;
    bool has_member[LIMIT_REGIONS] = {false};
    if (config->region_count == 0) {
        return true;
    }
    parser->line = settings_line_of(parser, "region");
    if (config->seed_count > 0 || settings_line_of(parser, "replicas") != 0) {
        return parser_fail(
            parser, config->seed_count > 0
                        ? "a node with seed or discovery learns the regions from the cluster; remove the region lines"
                        : "each region line has its own number of replicas; remove the replicas line");
    }
    for (size_t i = 0; i < config->member_count; i++) {
        const struct config_region *region = find_region(config, config->members[i].zone);
        if (region == NULL) {
            parser->line = parser->member_lines[i];
            return parser_fail(parser, "the zone '%s' is in no region; write it as REGION/ZONE, for example %s/a",
                               config->members[i].zone, config->regions[0].name);
        }
        has_member[region - config->regions] = true;
    }
    config->replicas = 0;
    for (size_t i = 0; i < config->region_count; i++) {
        if (!has_member[i]) {
            return parser_fail(parser, "region %s has no member", config->regions[i].name);
        }
        config->replicas =
            config->regions[i].replicas > config->replicas ? config->regions[i].replicas : config->replicas;
    }
    return true;
}
