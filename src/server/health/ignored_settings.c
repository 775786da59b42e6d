#include "server/health/ignored_settings.h"

#include "server/cluster_settings/lines.h"

#include <stdio.h>

static void add_named(struct health_report *report, enum finding_kind kind, struct view name) {
    char detail[HEALTH_DETAIL_BYTES_MAX + 1];
    (void)snprintf(detail, sizeof(detail), "%.*s", (int)name.size, (const char *)name.data);
    health_report_add(report, (struct health_entry){.kind = kind, .detail = view_of_string(detail)});
}

/* ---- members ---- */

/* A founder with an empty disk rebuilds the start of the membership log from its member lines, so those must keep their
 * original values. Any other node's configuration may also have the current ones. */
static bool check_member(const struct member *configured, bool is_founder, const struct cluster_settings *cluster,
                         struct health_report *report) {
    const struct member *original = membership_find_join(cluster->log, configured->id);
    if (original == NULL) {
        add_named(report, FINDING_MEMBER_IGNORED, view_of_string(configured->client_address));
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

/* ---- keyspaces and users ---- */

static bool check_lines(struct view lines, enum line_kind kind, const struct cluster_settings *cluster,
                        struct health_report *report) {
    struct line line;
    if (!lines_find_contradiction(lines, kind, cluster, &line)) {
        return true;
    }
    struct buffer name = {0};
    lines_append_name(&line, &name);
    add_named(report, kind == LINE_KEYSPACE ? FINDING_KEYSPACE_IGNORED : FINDING_USER_IGNORED, buffer_view(&name));
    buffer_release(&name);
    return false;
}

void ignored_settings_check(const struct config *config, struct view lines, const struct cluster_settings *cluster,
                            bool has_inherited_keyspaces, struct health_report *report) {
    check_members(config, cluster, report);
    /* Until a command changes the table, the other members refuse a node that restarts with a different one. */
    if (check_lines(lines, LINE_KEYSPACE, cluster, report) && cluster->keyspaces->version == 0 &&
        !has_inherited_keyspaces &&
        !digest_equal(keyspace_table_digest(&config->keyspaces), keyspace_table_digest(cluster->keyspaces))) {
        add_named(report, FINDING_KEYSPACE_IGNORED, VIEW("a removed quorum or keyspace setting"));
    }
    if (check_lines(lines, LINE_PASSWORD, cluster, report)) {
        (void)check_lines(lines, LINE_USER, cluster, report);
    }
}
