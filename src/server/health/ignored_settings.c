#include "server/health/ignored_settings.h"

#include "server/config/settings.h"
#include "users/table.h"

#include <stdio.h>

static void add_named(struct health_report *report, enum finding_kind kind, const char *setting, struct view name) {
    char detail[HEALTH_DETAIL_BYTES_MAX + 1];
    (void)snprintf(detail, sizeof(detail), "%s%.*s", setting, (int)name.size, (const char *)name.data);
    health_report_add(report, (struct health_entry){.kind = kind, .detail = view_of_string(detail)});
}

/* ---- members ---- */

/* A founder with an empty disk rebuilds the start of the membership log from its member lines, so those must keep their
 * original values. Any other node's configuration may also have the current ones. */
static bool check_member(const struct member *configured, bool is_founder, const struct cluster_settings *cluster,
                         struct health_report *report) {
    const struct member *original = membership_find_join(cluster->log, configured->id);
    if (original == NULL) {
        add_named(report, FINDING_MEMBER_IGNORED, "", view_of_string(configured->client_address));
        return false;
    }
    struct member_index index;
    bool may_be_current = !is_founder && ring_find_member(cluster->ring, configured->id, &index);
    const struct member *expected = may_be_current ? ring_member(cluster->ring, index) : original;
    bool zone_fits = strcmp(configured->zone, original->zone) == 0 || strcmp(configured->zone, expected->zone) == 0;
    bool weight_fits = configured->weight == original->weight || configured->weight == expected->weight;
    if (!zone_fits) {
        health_report_add(report,
                          (struct health_entry){FINDING_ZONE_IGNORED, expected->id, view_of_string(expected->zone)});
    }
    if (!weight_fits) {
        char weight[16];
        (void)snprintf(weight, sizeof(weight), "%u", expected->weight);
        health_report_add(report, (struct health_entry){FINDING_WEIGHT_IGNORED, expected->id, view_of_string(weight)});
    }
    return zone_fits && weight_fits;
}

static void check_members(const struct config *config, const struct cluster_settings *cluster,
                          struct health_report *report) {
    if (!config_has_setting(config, "member")) { /* the other members were derived from a DNS name */
        (void)check_member(&config->members[config->self], false, cluster, report);
        return;
    }
    bool is_founder = config->seed_count == 0;
    for (size_t i = 0; i < config->member_count; i++) {
        if (!check_member(&config->members[i], is_founder, cluster, report)) {
            return;
        }
    }
}

/* ---- keyspaces ---- */

/* The name of a setting that differs, or NULL. With `only_set_in`, settings that it leaves out are not compared. */
static const char *keyspace_difference(const struct keyspace *a, const struct keyspace *b,
                                       const struct config *only_set_in) {
    const struct {
        const char *name;
        bool differs;
    } settings[] = {
        {"consistency", a->consistency != b->consistency},
        {"read-quorum", a->read_quorum != b->read_quorum},
        {"write-quorum", a->write_quorum != b->write_quorum},
        {"primary-read-quorum", a->primary_read_quorum != b->primary_read_quorum},
        {"primary-write-quorum", a->primary_write_quorum != b->primary_write_quorum},
        {"conflict", a->conflict != b->conflict},
        {"durability", a->durability != b->durability},
        {"maxmemory", a->max_bytes != b->max_bytes},
        {"maxmemory-policy", a->policy != b->policy},
        {"write-scope", a->regions.scope != b->regions.scope},
        {"home-region", strcmp(a->regions.home, b->regions.home) != 0},
        {"home-unreachable", a->regions.outage != b->regions.outage},
        {"region-failover", a->regions.failover != b->regions.failover},
    };
    for (size_t i = 0; i < sizeof(settings) / sizeof(settings[0]); i++) {
        if (settings[i].differs && (only_set_in == NULL || config_has_setting(only_set_in, settings[i].name))) {
            return settings[i].name;
        }
    }
    return NULL;
}

static void check_keyspaces(const struct config *config, const struct keyspace_table *used,
                            struct health_report *report) {
    const struct keyspace_table *configured = &config->keyspaces;
    const char *setting = keyspace_difference(&configured->keyspaces[0], &used->keyspaces[0], config);
    if (setting != NULL) {
        add_named(report, FINDING_KEYSPACE_IGNORED, setting, VIEW(""));
        return;
    }
    for (size_t i = 1; i < configured->count; i++) {
        struct view prefix = keyspace_prefix(&configured->keyspaces[i]);
        const struct keyspace *match = keyspace_of_name(used, prefix);
        if (match->prefix_bytes != prefix.size || keyspace_difference(&configured->keyspaces[i], match, NULL) != NULL) {
            add_named(report, FINDING_KEYSPACE_IGNORED, "keyspace ", prefix);
            return;
        }
    }
    /* Until a command changes the table, the other members refuse a node that restarts with a different one. */
    if (used->version == 0 && !digest_equal(keyspace_table_digest(configured), keyspace_table_digest(used))) {
        add_named(report, FINDING_KEYSPACE_IGNORED, "a removed quorum or keyspace setting", VIEW(""));
    }
}

/* ---- users ---- */

/* Hashes can be compared as text, because their salt depends only on the user's name and the cluster's id. */
static bool has_passwords_of(struct view used, struct view configured) {
    while (configured.size > 0) {
        const struct view rule = view_take_until(&configured, ' ');
        if (view_starts_with(rule, VIEW("#")) && memmem(used.data, used.size, rule.data, rule.size) == NULL) {
            return false;
        }
    }
    return true;
}

static struct view rules_of(struct view table, struct view name) {
    struct user_line line;
    return users_find(table, name, &line) ? line.rules : VIEW("");
}

static void check_users(const struct config *config, struct view configured, struct view used,
                        struct health_report *report) {
    if (buffer_size(&config->password) > 0 &&
        !has_passwords_of(rules_of(used, VIEW("default")), rules_of(configured, VIEW("default")))) {
        add_named(report, FINDING_USER_IGNORED, "requirepass", VIEW(""));
        return;
    }
    struct reader lines = reader_of(buffer_view(&config->users));
    while (reader_left(&lines) > 0) {
        struct view name = read_sized(&lines);
        (void)read_sized(&lines);
        if (!view_equal(rules_of(used, name), rules_of(configured, name))) {
            add_named(report, FINDING_USER_IGNORED, "user ", name);
            return;
        }
    }
}

void ignored_settings_check(const struct config *config, struct view users, const struct cluster_settings *cluster,
                            struct health_report *report) {
    check_members(config, cluster, report);
    check_keyspaces(config, cluster->keyspaces, report);
    check_users(config, users, cluster->users, report);
}
