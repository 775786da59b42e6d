#include "base/ensure.h"
#include "ring/keyspace_name.h"
#include "server/config/parser.h"
#include "server/config/settings.h"
#include "server/config/values.h"

const char *const keyspace_option_names[] = {"read-quorum",
                                             "write-quorum",
                                             "primary-read-quorum",
                                             "primary-write-quorum",
                                             "conflict",
                                             "durability",
                                             "maxmemory",
                                             "maxmemory-policy",
                                             "consistency",
                                             "write-scope",
                                             "home-region",
                                             "home-unreachable",
                                             "region-failover",
                                             NULL};

/* The index in keyspace_option_names, which is that of its NULL for an unknown name. */
static int option_of(struct view name) {
    int option = 0;
    while (keyspace_option_names[option] != NULL && !word_is(name, keyspace_option_names[option])) {
        option++;
    }
    return option;
}

bool parse_region_option(struct parser *parser, struct keyspace_line *keyspace, size_t option, struct view value) {
    const char *expected = region_option_set(&keyspace->regions, option, value);
    keyspace->region_options |= 1U << option;
    return expected == NULL ||
           parser_fail(parser, "%s must be %s, not '%.*s'", region_option_names[option], expected, SHOWN(value));
}

static bool parse_keyspace_option(struct parser *parser, struct keyspace_line *keyspace, struct view name,
                                  struct view value) {
    int option = option_of(name);
    keyspace->options |= 1U << option;
    switch (option) {
    case QUORUM_READ:
    case QUORUM_WRITE:
    case QUORUM_PRIMARY_READ:
    case QUORUM_PRIMARY_WRITE:
        return keyspace->quorums[option] != 0 ? parser_fail(parser, "'%.*s' is set twice", SHOWN(name))
                                              : parse_number(parser, keyspace_option_names[option], value, 1,
                                                             LIMIT_REPLICAS, &keyspace->quorums[option]);
    case OPTION_CONFLICT:
        return keyspace->conflict != NOT_SAID
                   ? parser_fail(parser, "'%.*s' is set twice", SHOWN(name))
                   : parse_choice(parser, "conflict", value, conflict_names, &keyspace->conflict);
    case OPTION_DURABILITY:
        return keyspace->durability != NOT_SAID
                   ? parser_fail(parser, "'%.*s' is set twice", SHOWN(name))
                   : parse_choice(parser, "durability", value, durability_names, &keyspace->durability);
    case OPTION_MAX_BYTES:
        return keyspace->max_bytes != 0 ? parser_fail(parser, "'%.*s' is set twice", SHOWN(name))
                                        : parse_size(parser, "maxmemory", value, 0, &keyspace->max_bytes);
    case OPTION_POLICY:
        return keyspace->policy != NOT_SAID
                   ? parser_fail(parser, "'%.*s' is set twice", SHOWN(name))
                   : parse_choice(parser, "maxmemory-policy", value, policy_names, &keyspace->policy);
    case OPTION_CONSISTENCY:
        return keyspace->consistency != NOT_SAID
                   ? parser_fail(parser, "'%.*s' is set twice", SHOWN(name))
                   : parse_choice(parser, "consistency", value, consistency_names, &keyspace->consistency);
    default:
        break;
    }
    size_t region_option = region_option_find(name);
    if (region_option < REGION_OPTION_COUNT) {
        return (keyspace->region_options >> region_option & 1) != 0
                   ? parser_fail(parser, "'%.*s' is set twice", SHOWN(name))
                   : parse_region_option(parser, keyspace, region_option, value);
    }
    return parser_fail_unknown(parser, "keyspace option", name, keyspace_option_names);
}

static bool fail_shape(struct parser *parser) {
    return parser_fail(parser, "expected 'keyspace PREFIX [read-quorum n] [write-quorum n] [primary-read-quorum n] "
                               "[primary-write-quorum n] [conflict c] [durability d] [maxmemory size] "
                               "[maxmemory-policy p] [consistency c]'");
}

/* Like a setting, an option may have `=` before its value, and a space before its unit. */
static bool parse_keyspace_options(struct parser *parser, struct keyspace_line *keyspace) {
    const struct word *end = parser->words.word + parser->words.count;
    for (const struct word *next = parser->words.word + 2; next < end;) {
        struct view value = (next++)->text;
        const struct view name = view_take_until(&value, '=');
        next += value.size == 0 && next < end && view_equal(next->text, VIEW("=")) ? 1 : 0;
        if (value.size == 0 && next == end) {
            return fail_shape(parser);
        }
        value = value.size > 0 ? value : (next++)->text;
        next += next < end && value_take_unit(parser, &value, next->text) ? 1 : 0;
        if (!parse_keyspace_option(parser, keyspace, name, value)) {
            return false;
        }
    }
    return true;
}

bool parse_keyspace(struct parser *parser) {
    const struct words *words = &parser->words;
    if (words->count < 2) {
        return fail_shape(parser);
    }
    const struct view prefix = words->word[1].text;
    if (!parser_check_exact(parser, "the prefix of a keyspace", &words->word[1])) {
        return false;
    }
    if (words->count == 2 && view_find(prefix, ' ') < prefix.size) {
        return parser_fail(
            parser,
            "this keyspace has no options, and its prefix has spaces; put only the prefix in quotes, or add an option");
    }
    if (prefix_is_pattern(prefix)) {
        return parser_fail(parser, PREFIX_IS_NO_PATTERN);
    }
    if (view_equal(prefix, VIEW(TABLES_KEYSPACE_NAME))) {
        return parser_fail(parser,
                           "the keyspace " TABLES_KEYSPACE_NAME " can only be changed with GRAMME.KEYSPACE SET");
    }
    if (prefix.size == 0 || prefix.size > KEYSPACE_PREFIX_SIZE) {
        return parser_fail(parser, "the prefix of a keyspace must be 1 to %d bytes long", KEYSPACE_PREFIX_SIZE);
    }
    for (size_t i = 0; i < parser->keyspace_count; i++) {
        if (view_equal(parser->keyspaces[i].prefix, prefix)) {
            return parser_fail(parser, "keyspace '%.*s' is defined twice, first in line %zu", SHOWN(prefix),
                               parser->keyspaces[i].line);
        }
    }
    if (parser->keyspace_count == LIMIT_KEYSPACES - 1) {
        return parser_fail(parser, "too many keyspaces; the limit is %d", LIMIT_KEYSPACES - 1);
    }
    struct keyspace_line *keyspace = &parser->keyspaces[parser->keyspace_count++];
    *keyspace = (struct keyspace_line){.line = parser->line,
                                       .prefix = prefix,
                                       .conflict = NOT_SAID,
                                       .durability = NOT_SAID,
                                       .policy = NOT_SAID,
                                       .consistency = NOT_SAID};
    return parse_keyspace_options(parser, keyspace);
}

/* 0 if neither the line nor the default keyspace sets it. */
static uint8_t quorum_of(const struct parser *parser, const struct keyspace_line *keyspace, size_t which) {
    return (uint8_t)(keyspace->quorums[which] != 0 ? keyspace->quorums[which] : parser->defaults.quorums[which]);
}

/* The cluster that this node is to join may have any number. */
static bool replicas_are_open(const struct parser *parser) {
    return parser->config.seed_count > 0 && parser->shape == NULL && settings_line_of(parser, "replicas") == 0;
}

static bool check_quorum(struct parser *parser, size_t line, const char *name, uint32_t quorum) {
    if (quorum <= parser->config.replicas || replicas_are_open(parser)) {
        return true;
    }
    parser->line = line;
    return parser_fail(parser, "%s %u must not be greater than replicas, which is %u", name, quorum,
                       parser->config.replicas);
}

/* The line whose keyspace would have this line's keys without it. */
static const struct keyspace_line *enclosing_line(const struct parser *parser, const struct keyspace_line *line) {
    const struct keyspace_line *found = &parser->defaults;
    for (size_t i = 0; i < parser->keyspace_count; i++) {
        const struct view prefix = parser->keyspaces[i].prefix;
        if (prefix.size < line->prefix.size && prefix.size > found->prefix.size &&
            view_starts_with(line->prefix, prefix)) {
            found = &parser->keyspaces[i];
        }
    }
    return found;
}

static bool line_is_linearizable(const struct parser *parser, const struct keyspace_line *line) {
    while (line->consistency == NOT_SAID && line != &parser->defaults) {
        line = enclosing_line(parser, line);
    }
    return line->consistency == CONSISTENCY_LINEARIZABLE;
}

/* As with GRAMME.KEYSPACE (struct keyspace_change), a longer prefix moves linearizable keys only on request. */
static const struct keyspace_line *line_with_home(const struct parser *parser, const struct keyspace_line *line) {
    const struct keyspace_line *defaults = &parser->defaults;
    while (line != defaults && (line->region_options >> REGION_OPTION_HOME & 1) == 0) {
        line = enclosing_line(parser, line);
        line = line_is_linearizable(parser, line) || line_is_linearizable(parser, defaults) ? line : defaults;
    }
    return line;
}

static struct keyspace keyspace_from_line(const struct parser *parser, const struct keyspace_line *line) {
    const struct keyspace_line *defaults = &parser->defaults;
    const uint8_t reads = quorum_of(parser, line, QUORUM_READ);
    const uint8_t writes = quorum_of(parser, line, QUORUM_WRITE);
    struct keyspace keyspace = {
        .prefix_bytes = (uint8_t)line->prefix.size,
        .read_quorum = reads != 0 ? reads : majority_of(parser->config.replicas),
        .write_quorum = writes != 0 ? writes : majority_of(parser->config.replicas),
        .primary_read_quorum = quorum_of(parser, line, QUORUM_PRIMARY_READ),
        .primary_write_quorum = quorum_of(parser, line, QUORUM_PRIMARY_WRITE),
        .is_read_quorum_fixed = reads != 0,
        .is_write_quorum_fixed = writes != 0,
        .conflict = (enum conflict_rule)defaults->conflict,
        .durability = (enum durability)defaults->durability,
        .policy = line->policy != NOT_SAID ? (enum eviction_policy)line->policy : EVICT_NOTHING,
        .max_bytes = line->max_bytes,
        .regions = defaults->regions,
    };
    region_options_take(&keyspace.regions, &line_with_home(parser, line)->regions, 1U << REGION_OPTION_HOME);
    if (line_is_linearizable(parser, line)) {
        keyspace_make_linearizable(&keyspace);
    }
    keyspace.conflict = line->conflict != NOT_SAID ? (enum conflict_rule)line->conflict : keyspace.conflict;
    keyspace.durability = line->durability != NOT_SAID ? (enum durability)line->durability : keyspace.durability;
    /* The default keyspace has no record of which of these settings the file has. */
    region_options_take(&keyspace.regions, &line->regions, line == defaults ? ~0U : line->region_options);
    view_store(keyspace.prefix, line->prefix);
    return keyspace;
}

static bool check_primary(struct parser *parser, size_t line, const char *name, uint32_t primary, uint32_t quorum) {
    if (primary <= quorum) {
        return true;
    }
    parser->line = line;
    return parser_fail(parser, "primary-%s %u must not be greater than %s, which is %u", name, primary, name, quorum);
}

/* Lines: where each was said, or the keyspace's own. */
static bool check_quorums(struct parser *parser, const struct keyspace *keyspace, const size_t lines[QUORUM_COUNT]) {
    return check_quorum(parser, lines[QUORUM_READ], "read-quorum", keyspace->read_quorum) &&
           check_quorum(parser, lines[QUORUM_WRITE], "write-quorum", keyspace->write_quorum) &&
           check_primary(parser, lines[QUORUM_PRIMARY_READ], "read-quorum", keyspace->primary_read_quorum,
                         keyspace->read_quorum) &&
           check_primary(parser, lines[QUORUM_PRIMARY_WRITE], "write-quorum", keyspace->primary_write_quorum,
                         keyspace->write_quorum);
}

/* A node without region lines learns the regions only later. */
static bool check_home(struct parser *parser, const struct keyspace *keyspace, size_t line) {
    bool is_valid = keyspace->regions.home[0] == '\0' || parser->config.region_count == 0;
    for (size_t i = 0; i < parser->config.region_count; i++) {
        is_valid = is_valid || strcmp(parser->config.regions[i].name, keyspace->regions.home) == 0;
    }
    parser->line = is_valid ? parser->line : line;
    return is_valid || parser_fail(parser, "home-region %s is not defined by a region line", keyspace->regions.home);
}

static const char *consistency_problem(const struct parser *parser, const struct keyspace *keyspace,
                                       const struct keyspace_line *line) {
    for (size_t which = 0; which < QUORUM_COUNT; which++) {
        if (line->quorums[which] != 0) {
            return "a linearizable keyspace always uses a majority of the replicas; remove its quorums, or use "
                   "consistency eventual";
        }
    }
    if (parser->config.region_count > 1 && keyspace->regions.home[0] == '\0') {
        return "in a cluster with several regions, a linearizable keyspace needs a home-region, whose replicas agree "
               "on its writes; add one, or use consistency eventual";
    }
    const char *error = keyspace_consistency_problem(keyspace);
    return error != NULL ? error + strlen("ERR ") : NULL;
}

static bool check_consistency(struct parser *parser, const struct keyspace *keyspace, const struct keyspace_line *line,
                              size_t line_number) {
    const char *problem = keyspace_is_linearizable(keyspace) ? consistency_problem(parser, keyspace, line) : NULL;
    parser->line = problem == NULL ? parser->line : line_number;
    return problem == NULL || parser_fail(parser, "%s", problem);
}

static unsigned default_options(const struct parser *parser) {
    unsigned options = 0;
    for (unsigned option = 0; option < OPTION_COUNT; option++) {
        options |= settings_line_of(parser, keyspace_option_names[option]) != 0 ? 1U << option : 0;
    }
    return options;
}

bool finish_keyspaces(struct parser *parser) {
    const unsigned inherited = default_options(parser) & ~(1U << OPTION_MAX_BYTES | 1U << OPTION_POLICY);
    parser->config.keyspace_options[0] = default_options(parser);
    struct keyspace_table *table = &parser->config.keyspaces;
    keyspace_table_init(table);
    table->keyspaces[0] = keyspace_from_line(parser, &parser->defaults);
    const size_t lines[QUORUM_COUNT] = {
        settings_line_of(parser, "read-quorum"), settings_line_of(parser, "write-quorum"),
        settings_line_of(parser, "primary-read-quorum"), settings_line_of(parser, "primary-write-quorum")};
    if (!check_consistency(parser, &table->keyspaces[0], &parser->defaults, settings_line_of(parser, "consistency")) ||
        !check_quorums(parser, &table->keyspaces[0], lines) ||
        !check_home(parser, &table->keyspaces[0], settings_line_of(parser, "home-region"))) {
        return false;
    }
    for (size_t i = 0; i < parser->keyspace_count; i++) {
        const struct keyspace_line *line = &parser->keyspaces[i];
        struct keyspace keyspace = keyspace_from_line(parser, line);
        const size_t own[QUORUM_COUNT] = {line->line, line->line, line->line, line->line};
        if (!check_consistency(parser, &keyspace, line, line->line) || !check_quorums(parser, &keyspace, own) ||
            !check_home(parser, &keyspace, line->line)) {
            return false;
        }
        parser->config.keyspace_options[table->count] = line->options | inherited;
        bool added = keyspace_table_add(table, &keyspace);
        ENSURE(added);
    }
    return true;
}
