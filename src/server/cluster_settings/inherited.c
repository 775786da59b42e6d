#include "server/cluster_settings/inherited.h"

#include "front/shared_settings.h"
#include "server/buffer_printf.h"
#include "server/cluster_settings/lines.h"
#include "server/cluster_settings/sealed_file.h"
#include "server/config/settings.h"
#include "server/storage/folder.h"

#include <stdio.h>

static void add_setting(struct buffer *settings, struct view name, struct view value) {
    write_sized(settings, name);
    write_sized(settings, value);
}

/* ---- the file ---- */

static bool has_database(const struct config *config) {
    char path[CONFIG_PATH_SIZE + 4];
    (void)snprintf(path, sizeof(path), "%s/db", config->data);
    return config->storage != CONFIG_STORAGE_MEMORY && folder_has_entries(path);
}

static void keep_old_default(struct inherited *inherited, const struct config *config, const char *name,
                             struct view value) {
    if (!config_has_setting(config, name)) {
        add_setting(&inherited->settings, view_of_string(name), value);
    }
}

enum inherited_source inherited_load(struct inherited *inherited, const struct config *config) {
    struct buffer contents = {0};
    const enum sealed_file_status status = sealed_file_read(config, INHERITED_FILE, &contents);
    struct reader reader = reader_of(buffer_view(&contents));
    buffer_append_view(&inherited->settings, read_sized(&reader));
    buffer_append_view(&inherited->keyspaces, read_sized(&reader));
    buffer_append_view(&inherited->users, read_sized(&reader));
    buffer_release(&contents);
    if (status != SEALED_FILE_ABSENT) {
        return status == SEALED_FILE_FOUND ? INHERITED_FROM_FILE : INHERITED_UNREADABLE;
    }
    if (!has_database(config)) {
        return INHERITED_NOTHING;
    }
    keep_old_default(inherited, config, "redis-mode", VIEW("cluster"));
    keep_old_default(inherited, config, "dynamodb-tables-grow", VIEW("no"));
    return INHERITED_FROM_OLD_DATA;
}

bool inherited_store(const struct inherited *inherited, const struct config *config) {
    struct buffer contents = {0};
    write_sized(&contents, buffer_view(&inherited->settings));
    write_sized(&contents, buffer_view(&inherited->keyspaces));
    write_sized(&contents, buffer_view(&inherited->users));
    const bool is_written = sealed_file_write(config, INHERITED_FILE, buffer_view(&contents));
    buffer_release(&contents);
    return is_written;
}

void inherited_release(struct inherited *inherited) {
    buffer_release(&inherited->settings);
    buffer_release(&inherited->keyspaces);
    buffer_release(&inherited->users);
}

/* ---- settings ---- */

void inherited_apply(const struct inherited *inherited, struct config *config) {
    struct reader reader = reader_of(buffer_view(&inherited->settings));
    for (struct view name, value; shared_settings_next(&reader, &name, &value);) {
        (void)settings_inherit(config, name, value);
    }
}

static void offer_setting(void *settings, struct view name, struct view value) {
    if (settings_is_inheritable(name)) {
        add_setting(settings, name, value);
    }
}

void inherited_offer(const struct config *config, struct buffer *settings) {
    config_describe(config, true, offer_setting, settings);
}

/* A value that the node would have anyway is not kept, so that the node follows a change of the default. */
void inherited_take_settings(struct inherited *inherited, struct config *config, struct view offer) {
    struct buffer own = {0};
    struct buffer taken = {0};
    inherited_offer(config, &own);
    struct reader reader = reader_of(offer);
    for (struct view name, value, other; shared_settings_next(&reader, &name, &value);) {
        const bool is_own = shared_settings_find(buffer_view(&own), name, &other) && view_equal(other, value) &&
                            !shared_settings_find(buffer_view(&inherited->settings), name, &other);
        if (!is_own && settings_inherit(config, name, value)) {
            add_setting(&taken, name, value);
        }
    }
    buffer_swap(&taken, &inherited->settings);
    buffer_release(&taken);
    buffer_release(&own);
}

/* ---- users and keyspaces ---- */

/* A member that refills keeps its own users, or a rolling restart of nodes without disks could change no password. */
static bool keeps_own_users(struct node_id node, bool has_users, const struct cluster_answer *answer) {
    struct member_index self;
    return answer->settings.users_version > 0 || answer->settings.users.size == 0 ||
           (has_users && ring_find_member(answer->ring, node, &self) && ring_phase(answer->ring) != RING_GATHERING);
}

bool inherited_contradicts(struct view lines, struct node_id node, const struct cluster_answer *answer,
                           struct buffer *why) {
    struct line line;
    if (lines_would_leave_open(lines, &answer->settings)) {
        buffer_printf(why, LINES_OPEN_PROBLEM " (requirepass)");
        return true;
    }
    if (!keeps_own_users(node, true, answer) &&
        (lines_find_contradiction(lines, LINE_PASSWORD, &answer->settings, &line) ||
         lines_find_contradiction(lines, LINE_USER, &answer->settings, &line))) {
        buffer_printf(why, "the cluster has a different password or different users than this configuration");
    } else if (answer->keyspaces.version == 0 &&
               lines_find_contradiction(lines, LINE_KEYSPACE, &answer->settings, &line)) {
        buffer_printf(why, "the quorums or keyspaces in this configuration differ from the cluster's");
    } else {
        return false;
    }
    buffer_printf(why, " (");
    lines_append_name(&line, why);
    buffer_printf(why, ")");
    return true;
}

void inherited_take_tables(struct inherited *inherited, const struct config *config, struct view users,
                           const struct cluster_answer *answer) {
    buffer_clear(&inherited->users);
    buffer_clear(&inherited->keyspaces);
    if (!keeps_own_users(config->node, users.size > 0, answer) && !view_equal(users, answer->settings.users)) {
        buffer_append_view(&inherited->users, answer->settings.users);
    }
    if (answer->keyspaces.version == 0 &&
        !digest_equal(keyspace_table_digest(&answer->keyspaces), keyspace_table_digest(&config->keyspaces))) {
        keyspace_table_encode(&inherited->keyspaces, &answer->keyspaces);
    }
}
