/* The state of a configuration that is being read. Internal to the configuration reader. */
#ifndef GRAMME_SERVER_CONFIG_PARSER_H
#define GRAMME_SERVER_CONFIG_PARSER_H

#include "base/arena.h"
#include "base/limits.h"
#include "server/config/config.h"
#include "server/config/words.h"

enum { QUORUM_READ, QUORUM_WRITE, QUORUM_PRIMARY_READ, QUORUM_PRIMARY_WRITE, QUORUM_COUNT };

/* The other entries of keyspace_option_names. */
enum {
    OPTION_CONFLICT = QUORUM_COUNT,
    OPTION_DURABILITY,
    OPTION_MAX_BYTES,
    OPTION_POLICY,
    OPTION_CONSISTENCY,
    OPTION_FIRST_OF_REGIONS,
    OPTION_COUNT = OPTION_FIRST_OF_REGIONS + REGION_OPTION_COUNT,
};

enum { NOT_SAID = -1, SETTINGS_MOST = CONFIG_SETTINGS_MAX, MEMBER_WEIGHT_MAX = 1000 };

/* A setting from the environment counts as this line plus its index. No file has that many lines. */
enum { FIRST_ENVIRONMENT_LINE = 1 << 30 };

/* The options of a `keyspace` line, followed by NULL. Each is also a setting, which applies to the default keyspace. */
extern const char *const keyspace_option_names[];

/* A keyspace as it was written: what it doesn't say comes from the default one, which may stand below it. */
struct keyspace_line {
    size_t line;
    struct view prefix;
    uint32_t quorums[QUORUM_COUNT]; /* 0 when not said */
    int conflict;
    int durability;
    int policy;
    int consistency;
    uint64_t max_bytes;
    struct region_options regions;
    unsigned region_options; /* a bit for each one that the line sets */
    unsigned options;        /* likewise, by keyspace_option_names */
};

struct parser {
    const char *file_name;
    struct view base; /* of relative paths (paths.h) */
    size_t line;      /* 0: what is wrong is in no line */
    struct words words;
    const struct ring_options *shape; /* of the cluster, where it is known */
    struct config config;
    struct config_error *error;
    size_t set_in[SETTINGS_MOST]; /* by settings: line, 0 when not yet */
    struct keyspace_line defaults;
    struct keyspace_line keyspaces[LIMIT_KEYSPACES];
    size_t keyspace_count;
    size_t *member_lines;
    struct arena arena; /* for values that are not part of the file's text */
    size_t expanded_bytes;
    bool is_literal; /* the current value is a secret file's or a derived one, so `${` means nothing in it */
};

/* Always false, for `return parser_fail(...)`; the error begins with the file and the line. */
__attribute__((format(printf, 2, 3))) bool parser_fail(struct parser *parser, const char *format, ...);

/* The line that parser->line counts. */
bool parser_read_line(struct parser *parser, struct view line);

/* Joins two texts with a space. The result lasts as long as the parser. */
struct view parser_join(struct parser *parser, struct view first, struct view second);

/* For a password, a user's name, a zone or a prefix, where earlier releases kept single quotes and a leading `=`.
 * Refuses both, because the writer may or may not mean them. */
bool parser_check_exact(struct parser *parser, const char *what, const struct word *word);

/* Fails with "unknown WHAT". A line or a word that is unknown may be a misplaced secret, so the message repeats it only
 * if it is a misspelling of one of `names`, which end with NULL. */
bool parser_fail_unknown(struct parser *parser, const char *what, struct view word, const char *const *names);

/* What a message may repeat of a value: its start, and nothing of a URL's login. */
struct view parser_shown(struct view value);
/* For %.*s. */
#define SHOWN(word) (int)parser_shown(word).size, (const char *)parser_shown(word).data

/* --- Lines of several words (keyspaces.c, members.c, users.c) ----------------------------------------------------- */

bool parse_keyspace(struct parser *parser);
bool parse_region_option(struct parser *parser, struct keyspace_line *keyspace, size_t option, struct view value);
bool parse_member(struct parser *parser);
bool parse_region(struct parser *parser);
bool parse_seed(struct parser *parser);
bool parse_peer_route(struct parser *parser);
void parser_keep_member(struct parser *parser, const struct member *member);

bool parse_user(struct parser *parser);
bool parse_requirepass(struct parser *parser);
bool parse_password(struct parser *parser, struct view password);

/* When all lines are read: what one says with others. They must be called in this order. */
bool finish_regions(struct parser *parser);
bool finish_tls(struct parser *parser);
bool finish_members(struct parser *parser);
bool finish_moved_port(struct parser *parser);
bool finish_keyspaces(struct parser *parser);

#endif
