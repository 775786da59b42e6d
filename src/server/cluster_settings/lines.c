#include "server/cluster_settings/lines.h"

#include "front/backup_records.h"
#include "front/notifications.h"
#include "front/shared_settings.h"
#include "ring/default_quorums.h"
#include "ring/regions.h"
#include "server/buffer_printf.h"
#include "server/config/parser.h"
#include "users/access_key.h"
#include "users/password.h"

#include <inttypes.h>
#include <stdio.h>

#define DEFAULT_USER VIEW("default")
#define TEXT(view)   (int)(view).size, (const char *)(view).data

struct number_text {
    char digits[24];
};

static struct view number(uint64_t value, struct number_text *text) {
    (void)snprintf(text->digits, sizeof(text->digits), "%" PRIu64, value);
    return view_of_string(text->digits);
}

static struct view quorum(uint8_t value, bool is_fixed, struct number_text *text) {
    return is_fixed ? number(value, text) : VIEW(KEYSPACE_MAJORITY_NAME);
}

/* As GRAMME.KEYSPACE SET takes it. */
static struct view option_value(const struct keyspace *keyspace, size_t option, struct number_text *text) {
    switch (option) {
    case QUORUM_READ:
        return quorum(keyspace->read_quorum, keyspace->is_read_quorum_fixed, text);
    case QUORUM_WRITE:
        return quorum(keyspace->write_quorum, keyspace->is_write_quorum_fixed, text);
    case QUORUM_PRIMARY_READ:
        return number(keyspace->primary_read_quorum, text);
    case QUORUM_PRIMARY_WRITE:
        return number(keyspace->primary_write_quorum, text);
    case OPTION_CONFLICT:
        return view_of_string(conflict_names[keyspace->conflict]);
    case OPTION_DURABILITY:
        return view_of_string(durability_names[keyspace->durability]);
    case OPTION_MAX_BYTES:
        return number(keyspace->max_bytes, text);
    case OPTION_POLICY:
        return view_of_string(policy_names[keyspace->policy]);
    case OPTION_CONSISTENCY:
        return view_of_string(consistency_names[keyspace->consistency]);
    default:
        return view_of_string(region_option_text(&keyspace->regions, option - OPTION_FIRST_OF_REGIONS));
    }
}

static struct view rules_of(struct view users, struct view name) {
    struct user_line line;
    return users_find(users, name, &line) ? line.rules : VIEW("");
}

static bool is_password_rule(struct view rule) {
    return view_starts_with(rule, VIEW("#")) || view_equal(rule, VIEW("nopass"));
}

/* ---- the list ---- */

static void add(struct buffer *lines, struct line line) {
    write_u8(lines, (uint8_t)line.kind);
    write_sized(lines, line.subject);
    write_sized(lines, line.option);
    write_sized(lines, line.value);
    write_u8(lines, line.is_set ? 1 : 0);
}

bool lines_next(struct reader *lines, struct line *ret_line) {
    ret_line->kind = (enum line_kind)read_u8(lines);
    ret_line->subject = read_sized(lines);
    ret_line->option = read_sized(lines);
    ret_line->value = read_sized(lines);
    ret_line->is_set = read_u8(lines) != 0;
    return !lines->failed && ret_line->kind < LINE_KIND_COUNT;
}

void lines_append_name(const struct line *line, struct buffer *text) {
    static const char *const words[LINE_KIND_COUNT] = {[LINE_USER] = "user ",
                                                       [LINE_KEYSPACE] = "keyspace ",
                                                       [LINE_SETTING] = "",
                                                       [LINE_MEMBER] = "member ",
                                                       [LINE_REGION] = "region "};
    if (line->kind == LINE_PASSWORD) {
        buffer_printf(text, "requirepass");
    } else if (line->kind == LINE_KEYSPACE && line->subject.size == 0) {
        buffer_append_view(text, line->option);
    } else {
        buffer_printf(text, "%s%.*s", words[line->kind], TEXT(line->subject));
    }
}

static void add_users(const struct config *config, struct view users, struct buffer *lines) {
    struct buffer passwords = {0};
    for (struct view rules = rules_of(users, DEFAULT_USER); rules.size > 0;) {
        const struct view rule = view_take_until(&rules, ' ');
        if (is_password_rule(rule)) {
            buffer_printf(&passwords, "%.*s ", TEXT(rule));
        }
    }
    add(lines, (struct line){.kind = LINE_PASSWORD,
                             .subject = DEFAULT_USER,
                             .value = buffer_view(&passwords),
                             .is_set = buffer_size(&config->password) > 0});
    buffer_release(&passwords);
    bool has_default = false;
    for (struct reader reader = reader_of(buffer_view(&config->users)); reader_left(&reader) > 0;) {
        const struct view name = read_sized(&reader);
        (void)read_sized(&reader);
        add(lines, (struct line){.kind = LINE_USER, .subject = name, .value = rules_of(users, name), .is_set = true});
        has_default = has_default || view_equal(name, DEFAULT_USER);
    }
    if (!has_default) {
        add(lines, (struct line){.kind = LINE_USER, .subject = DEFAULT_USER, .value = rules_of(users, DEFAULT_USER)});
    }
}

static void add_keyspaces(const struct config *config, struct buffer *lines) {
    for (size_t i = 0; i < config->keyspaces.count; i++) {
        const struct keyspace *keyspace = &config->keyspaces.keyspaces[i];
        struct line line = {.kind = LINE_KEYSPACE, .subject = keyspace_prefix(keyspace), .is_set = i > 0};
        add(lines, line);
        for (size_t option = keyspace_is_linearizable(keyspace) ? QUORUM_COUNT : 0; option < OPTION_COUNT; option++) {
            struct number_text text;
            line.option = view_of_string(keyspace_option_names[option]);
            line.value = option_value(keyspace, option, &text);
            line.is_set = (config->keyspace_options[i] >> option & 1) != 0;
            add(lines, line);
        }
    }
}

struct setting_lister {
    const struct config *config;
    struct buffer *lines;
};

static void add_setting(void *context, struct view name, struct view value) {
    static const char *const shared[] = {NOTIFY_SETTING, BACKUP_MAX_AGE_SETTING, TABLE_LIMITS_SETTING};
    const struct setting_lister *lister = context;
    for (size_t i = 0; i < sizeof(shared) / sizeof(shared[0]); i++) {
        if (view_equal(name, view_of_string(shared[i]))) {
            const bool is_set = config_has_setting(lister->config, shared[i]);
            add(lister->lines, (struct line){.kind = LINE_SETTING, .subject = name, .value = value, .is_set = is_set});
        }
    }
}

static void add_members(const struct config *config, struct buffer *lines) {
    struct number_text text;
    for (size_t i = 0; config_has_setting(config, "member") && i < config->member_count; i++) {
        const struct member *member = &config->members[i];
        char id[NODE_ID_TEXT_SIZE];
        node_id_to_text(member->id, id);
        add(lines, (struct line){LINE_MEMBER, view_of_string(id), VIEW(""), VIEW(""), true});
        add(lines, (struct line){LINE_MEMBER, view_of_string(id), VIEW("zone"), view_of_string(member->zone), true});
        add(lines, (struct line){LINE_MEMBER, view_of_string(id), VIEW("weight"), number(member->weight, &text), true});
    }
    if (config->seed_count > 0) {
        add(lines, (struct line){.kind = LINE_MEMBER});
    }
    for (const struct config_region *region = config->regions; region < config->regions + config->region_count;
         region++) {
        add(lines,
            (struct line){LINE_REGION, view_of_string(region->name), VIEW(""), number(region->replicas, &text), true});
    }
}

void lines_of_config(const struct config *config, struct view users, struct buffer *lines) {
    add_users(config, users, lines);
    add_keyspaces(config, lines);
    config_describe(config, true, add_setting, &(struct setting_lister){config, lines});
    add_members(config, lines);
}

/* ---- comparing with the cluster ---- */

/* Hashes can be compared as text, because their salt depends only on the user's name and the cluster's id. */
static bool has_rules(struct view rules, struct view wanted) {
    bool has_all = true;
    while (has_all && wanted.size > 0) {
        const struct view rule = view_take_until(&wanted, ' ');
        has_all = rule_is_of_access_key(rule);
        for (struct view rest = rules; !has_all && rest.size > 0;) {
            has_all = view_equal(view_take_until(&rest, ' '), rule);
        }
    }
    return has_all;
}

static uint8_t sign_of(struct view rules) {
    return rules.size > 0 && (rules.data[0] == '+' || rules.data[0] == '-') ? rules.data[0] : 0;
}

/* Takes the first rules whose order does not matter: those of one selector that all allow commands, all forbid them, or
 * are not about commands. A rule for all commands makes the others of its run redundant. */
static struct view take_run(struct view *rules) {
    const struct view all = *rules;
    const struct view first = view_take_until(rules, ' ');
    while (rules->size > 0 && rules->data[0] != '(' && sign_of(*rules) == sign_of(first)) {
        (void)view_take_until(rules, ' ');
    }
    const bool is_for_all = view_equal(first, VIEW("+@all")) || view_equal(first, VIEW("-@all"));
    return is_for_all ? first : view_slice(all, 0, all.size - rules->size);
}

static bool are_same_rules(struct view one, struct view other) {
    bool are_same = true;
    while (are_same && (one.size > 0 || other.size > 0)) {
        const struct view run = take_run(&one);
        const struct view other_run = take_run(&other);
        are_same = has_rules(run, other_run) && has_rules(other_run, run);
    }
    return are_same;
}

static bool keyspace_agrees(const struct line *line, const struct cluster_settings *cluster) {
    struct keyspace keyspace = *keyspace_of_name(cluster->keyspaces, line->subject);
    if (keyspace.prefix_bytes != line->subject.size) {
        return false;
    }
    default_quorums_mark_others(&keyspace, default_quorums_replicas(cluster->keyspaces, cluster->ring));
    if (!view_equal(line->value, VIEW(KEYSPACE_MAJORITY_NAME))) {
        keyspace.is_read_quorum_fixed = keyspace.is_write_quorum_fixed = true;
    }
    for (size_t option = 0; option < OPTION_COUNT; option++) {
        struct number_text text;
        if (view_equal(line->option, view_of_string(keyspace_option_names[option]))) {
            return view_equal(line->value, option_value(&keyspace, option, &text));
        }
    }
    return true;
}

static bool member_has(const struct member *member, const struct line *line) {
    struct number_text text;
    return line->option.size == 0 ||
           view_equal(line->value, view_equal(line->option, VIEW("zone")) ? view_of_string(member->zone)
                                                                          : number(member->weight, &text));
}

static struct node_id id_of(const struct line *line) {
    struct node_id id = {{0}};
    (void)hexadecimal_read(line->subject, id.bytes, sizeof(id.bytes));
    return id;
}

/* A line may keep the values with which the member joined, because a founder needs those after a lost disk. */
static bool member_agrees(const struct line *line, const struct cluster_settings *cluster) {
    const struct member *original = membership_find_join(cluster->log, id_of(line));
    struct member_index index;
    return original != NULL && (member_has(original, line) || (ring_find_member(cluster->ring, original->id, &index) &&
                                                               member_has(ring_member(cluster->ring, index), line)));
}

static bool region_agrees(const struct line *line, const struct cluster_settings *cluster) {
    bool has_had = false;
    for (const struct membership_event *event = cluster->log->events;
         event < cluster->log->events + cluster->log->count; event++) {
        struct number_text text;
        has_had = has_had ||
                  (event->kind == MEMBERSHIP_REGION && view_equal(line->subject, view_of_string(event->member.zone)) &&
                   view_equal(line->value, number(event->replica_count, &text)));
    }
    return has_had;
}

static bool agrees(const struct line *line, const struct cluster_settings *cluster) {
    struct view value;
    switch (line->kind) {
    case LINE_PASSWORD:
        return has_rules(rules_of(cluster->users, DEFAULT_USER), line->value);
    case LINE_USER:
        return are_same_rules(rules_of(cluster->users, line->subject), line->value);
    case LINE_KEYSPACE:
        return keyspace_agrees(line, cluster);
    case LINE_SETTING:
        return shared_settings_find(cluster->shared, line->subject, &value) && view_equal(value, line->value);
    case LINE_MEMBER:
        return member_agrees(line, cluster);
    case LINE_REGION:
        return region_agrees(line, cluster);
    case LINE_KIND_COUNT:
        break;
    }
    return true;
}

/* Until then, each node takes the value from its own configuration. */
static bool was_set_by_command(const struct line *line, const struct cluster_settings *cluster) {
    struct view value;
    return line->kind == LINE_PASSWORD || line->kind == LINE_USER ? cluster->users_version > 0
           : line->kind == LINE_KEYSPACE                          ? cluster->keyspaces->version > 0
           : line->kind == LINE_SETTING ? shared_settings_find(cluster->shared, line->subject, &value)
                                        : true;
}

bool lines_find_contradiction(struct view lines, enum line_kind kind, const struct cluster_settings *cluster,
                              struct line *ret_line) {
    for (struct reader reader = reader_of(lines); lines_next(&reader, ret_line);) {
        if (ret_line->kind == kind && ret_line->is_set && !agrees(ret_line, cluster)) {
            return true;
        }
    }
    return false;
}

bool lines_would_leave_open(struct view lines, const struct cluster_settings *cluster) {
    struct line line;
    bool has_password = false;
    for (struct reader reader = reader_of(lines); lines_next(&reader, &line);) {
        has_password = has_password || (line.kind == LINE_PASSWORD && !has_rules(line.value, VIEW("nopass")));
    }
    return has_password && cluster->users_version > 0 &&
           has_rules(rules_of(cluster->users, DEFAULT_USER), VIEW("on nopass"));
}

/* ---- edits ---- */

static bool is_same_line(const struct line *one, const struct line *other) {
    return one->kind == other->kind && view_equal(one->subject, other->subject);
}

static bool find(struct view lines, const struct line *wanted, struct line *ret_line) {
    for (struct reader reader = reader_of(lines); lines_next(&reader, ret_line);) {
        if (is_same_line(ret_line, wanted) && view_equal(ret_line->option, wanted->option)) {
            return true;
        }
    }
    return false;
}

/* Whether an entry of the new list was edited, and differs from the cluster. */
static bool edit_differs(const struct line *line, struct view before, const struct cluster_settings *cluster) {
    struct line old;
    const bool was_set = find(before, line, &old) && old.is_set;
    const bool is_edited =
        line->is_set ? !was_set || !view_equal(old.value, line->value) : was_set && agrees(&old, cluster);
    return is_edited && !agrees(line, cluster);
}

/* Whether a whole line of the old list is gone, although the cluster still has what it described. A node with seeds
 * needs no lines for the other members, and lists an entry without a subject to say so. */
static bool removal_differs(const struct line *old, struct view before, struct view now,
                            const struct cluster_settings *cluster) {
    struct line other;
    struct member_index index;
    if (!old->is_set || old->option.size > 0 || old->kind == LINE_REGION || find(now, old, &other)) {
        return false;
    }
    if (old->kind == LINE_MEMBER) {
        return !find(now, &(struct line){.kind = LINE_MEMBER}, &other) &&
               ring_find_member(cluster->ring, id_of(old), &index);
    }
    bool agreed = true;
    for (struct reader reader = reader_of(before); agreed && lines_next(&reader, &other);) {
        agreed = !is_same_line(&other, old) || !other.is_set || agrees(&other, cluster);
    }
    return agreed;
}

static void explain_keyspace(const struct line *line, struct view before, struct view now,
                             const struct cluster_settings *cluster, struct buffer *command) {
    struct line option;
    buffer_printf(command, "GRAMME.KEYSPACE SET '%.*s'", TEXT(line->subject));
    for (struct reader reader = reader_of(now); lines_next(&reader, &option);) {
        if (is_same_line(&option, line) && option.option.size > 0 && edit_differs(&option, before, cluster)) {
            buffer_printf(command, " %.*s %.*s", TEXT(option.option), TEXT(option.value));
        }
    }
}

/* The rule `reset` would also revoke a user's access keys. */
static void explain_edit(const struct line *line, struct buffer *command) {
    const bool has_password = !view_starts_with(line->value, VIEW("nopass"));
    if (line->kind == LINE_PASSWORD) {
        buffer_printf(command, "ACL SETUSER default %s", has_password ? "resetpass '>PASSWORD'" : "nopass");
    } else if (line->kind == LINE_USER) {
        buffer_printf(command,
                      "ACL SETUSER %.*s resetpass resetkeys resetchannels clearselectors -@all off "
                      "ratelimit:0 RULES...",
                      TEXT(line->subject));
    } else if (line->kind == LINE_SETTING) {
        buffer_printf(command, "CONFIG SET %.*s '%.*s'", TEXT(line->subject), TEXT(line->value));
    } else if (line->kind == LINE_REGION) {
        buffer_printf(command, "gramme cluster region");
    } else if (line->option.size == 0) {
        buffer_printf(command, "gramme init --join, and then gramme cluster join");
    } else {
        buffer_printf(command, "gramme cluster %.*s %.*s %.*s", TEXT(line->option), TEXT(line->subject),
                      TEXT(line->value));
    }
}

static void explain_removal(const struct line *old, struct buffer *command) {
    const char *words = old->kind == LINE_MEMBER     ? "gramme cluster leave"
                        : old->kind == LINE_KEYSPACE ? "GRAMME.KEYSPACE DEL"
                                                     : "ACL DELUSER";
    buffer_printf(command, "%s '%.*s'", words, TEXT(old->subject));
}

enum edit_status lines_judge_edits(struct view before, struct view now, const struct cluster_settings *cluster,
                                   struct buffer *what, struct buffer *command) {
    enum edit_status status = EDIT_AGREES;
    struct line line;
    for (struct reader reader = reader_of(now); lines_next(&reader, &line);) {
        if (!edit_differs(&line, before, cluster)) {
            continue;
        }
        if (!was_set_by_command(&line, cluster)) {
            status = EDIT_NEEDS_START;
            continue;
        }
        lines_append_name(&line, what);
        if (line.kind == LINE_KEYSPACE) {
            explain_keyspace(&line, before, now, cluster, command);
        } else {
            explain_edit(&line, command);
        }
        return EDIT_IS_IGNORED;
    }
    for (struct reader reader = reader_of(before); lines_next(&reader, &line);) {
        if (!removal_differs(&line, before, now, cluster)) {
            continue;
        }
        if (was_set_by_command(&line, cluster)) {
            lines_append_name(&line, what);
            explain_removal(&line, command);
            return EDIT_IS_IGNORED;
        }
        status = EDIT_NEEDS_START;
    }
    return status;
}
