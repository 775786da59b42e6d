#include "server/cluster_settings/start.h"

#include "front/shared_settings.h"
#include "members/tables/cluster_table.h"
#include "members/membership/roster.h"
#include "server/buffer_printf.h"
#include "server/cluster_settings/sealed_file.h"
#include "server/config/config_users.h"
#include "server/storage/empty_folder.h"
#include "server/storage/folder.h"
#include "server/logging/log.h"
#include "store/metadata.h"
#include "store/store.h"

#include <errno.h>

/* ---- inheriting ---- */

static void log_inherited(const struct inherited *inherited) {
    char escaped[512];
    struct buffer text = {0};
    struct reader reader = reader_of(buffer_view(&inherited->settings));
    for (struct view name, value; shared_settings_next(&reader, &name, &value);) {
        buffer_printf(&text, ", %.*s %.*s", (int)name.size, (const char *)name.data, (int)value.size,
                      (const char *)value.data);
    }
    buffer_printf(&text, "%s%s", buffer_size(&inherited->users) > 0 ? ", users" : "",
                  buffer_size(&inherited->keyspaces) > 0 ? ", keyspaces" : "");
    if (buffer_size(&text) > 0) {
        log_escape(view_from(buffer_view(&text), strlen(", ")), escaped, sizeof(escaped));
        log_event(CONFIG_LOG_INFO, "settings-inherited",
                  "settings=\"%s\" why=\"the cluster has them, and the configuration leaves them out\"", escaped);
    }
    buffer_release(&text);
}

void start_settings_refresh(struct start_settings *start, struct config *config) {
    const struct inherited *inherited = &start->inherited;
    inherited_apply(inherited, config);
    start->users = buffer_view(buffer_size(&inherited->users) > 0 ? &inherited->users : &start->own_users);
    if (!keyspace_table_decode(buffer_view(&inherited->keyspaces), &start->keyspaces)) {
        start->keyspaces = config->keyspaces;
    }
    buffer_clear(&start->offer);
    inherited_offer(config, &start->offer);
}

/* A founder has no seeds, so it would not ask anybody after the loss of its disk. */
static bool has_lost_what_it_inherited(const struct start_settings *start, const struct config *config) {
    return start->source == INHERITED_UNREADABLE || (config->seed_count == 0 && empty_folder_is_refilled(config));
}

/* A node with seeds compares its users when it joins. */
static bool has_users_but_no_record(const struct start_settings *start, const struct config *config) {
    return config->seed_count == 0 && buffer_size(&start->own_users) > 0 && config->storage == CONFIG_STORAGE_MEMORY;
}

bool start_settings_prepare(struct start_settings *start, struct config *config) {
    bool is_open = false;
    config_users(config, &start->own_users);
    lines_of_config(config, buffer_view(&start->own_users), &start->lines);
    start->source = inherited_load(&start->inherited, config);
    if (has_lost_what_it_inherited(start, config) || has_users_but_no_record(start, config)) {
        struct inquiry inquiry = {0};
        cluster_inquire_of_others(config, &inquiry);
        if (inquiry.result == INQUIRY_ACCEPTED) {
            inherited_take_settings(&start->inherited, config, inquiry.answer.found.offer);
            is_open = lines_would_leave_open(buffer_view(&start->lines), &inquiry.answer.settings);
        }
        cluster_answer_release(&inquiry.answer);
    }
    if (is_open) {
        log_event(CONFIG_LOG_ERROR, "join-refused",
                  "why=\"" LINES_OPEN_PROBLEM "\" do=\"run that command, or remove the password from this "
                  "configuration\" data=\"%s\"",
                  config->data);
        return false;
    }
    start_settings_refresh(start, config);
    log_inherited(&start->inherited);
    return true;
}

static bool is_written(bool has_succeeded, const struct config *config, const char *name) {
    if (!has_succeeded) {
        log_event(CONFIG_LOG_ERROR, "data-unusable", "data=\"%s\" why=\"cannot write the file %s: %s\"", config->data,
                  name, strerrordesc_np(errno));
    }
    return has_succeeded;
}

bool start_settings_create(const struct start_settings *start, const struct config *config) {
    return start->source != INHERITED_NOTHING || config->storage == CONFIG_STORAGE_MEMORY ||
           is_written(folder_make(config->data) && inherited_store(&start->inherited, config), config, INHERITED_FILE);
}

bool start_settings_join(struct start_settings *start, struct config *config, const struct cluster_answer *answer) {
    inherited_apply(&start->inherited, config);
    inherited_take_settings(&start->inherited, config, answer->found.offer);
    inherited_take_tables(&start->inherited, config, buffer_view(&start->own_users), answer);
    start_settings_refresh(start, config);
    log_inherited(&start->inherited);
    return is_written(inherited_store(&start->inherited, config), config, INHERITED_FILE);
}

/* ---- edits ---- */

struct edit_text edit_text_of(struct view what, struct view command) {
    struct edit_text text;
    log_escape(what, text.line, sizeof(text.line));
    log_escape(command, text.command, sizeof(text.command));
    return text;
}

static void log_refusal(const struct config *config, struct edit_text text) {
    log_event(CONFIG_LOG_ERROR, "edit-refused",
              "line=\"%s\" command=\"%s\" why=\"the line was edited since the last start, but the cluster has another "
              "value, which only a command changes\" do=\"undo the edit, start the node, run the command, and edit the "
              "line again; or delete " RECORDED_LINES_FILE " in the data folder to start with the cluster's value\" "
              "data=\"%s\"",
              text.line, text.command, config->data);
}

static struct view stored_contents(const struct store_birth *birth, enum table_id id, uint64_t *ret_version) {
    struct stored_table stored = {0};
    struct table_record record = {0};
    if (stored_table_decode(buffer_view(&birth->tables[id]), &stored)) {
        (void)table_record_decode(stored.record, &record);
    }
    *ret_version = stored.version;
    return record.table;
}

/* The cluster may have changed while this node was down. */
static void take_newer(struct cluster_settings *cluster, const struct cluster_settings *other) {
    if (ring_version(other->ring) > ring_version(cluster->ring)) {
        cluster->log = other->log;
        cluster->ring = other->ring;
    }
    if (other->keyspaces->version > cluster->keyspaces->version) {
        cluster->keyspaces = other->keyspaces;
    }
    if (other->users_version > cluster->users_version) {
        cluster->users = other->users;
        cluster->users_version = other->users_version;
    }
    if (other->shared_version > cluster->shared_version) {
        cluster->shared = other->shared;
    }
}

static bool check_edits(struct view before, struct view now, const struct config *config,
                        struct cluster_settings cluster) {
    struct inquiry inquiry = {0};
    struct buffer what = {0};
    struct buffer command = {0};
    enum edit_status status = lines_judge_edits(before, now, &cluster, &what, &command);
    if (status != EDIT_AGREES) {
        cluster_inquire_of_others(config, &inquiry);
    }
    if (inquiry.result == INQUIRY_ACCEPTED) {
        /* A running member refuses a node with other keyspaces, so its own count as if a command had set them. */
        const bool are_configured = cluster.keyspaces->version == 0 && inquiry.answer.keyspaces.version == 0;
        inquiry.answer.keyspaces.version += are_configured ? 1 : 0;
        take_newer(&cluster, &inquiry.answer.settings);
        buffer_clear(&what);
        buffer_clear(&command);
        status = lines_judge_edits(before, now, &cluster, &what, &command);
    }
    if (status == EDIT_IS_IGNORED) {
        log_refusal(config, edit_text_of(buffer_view(&what), buffer_view(&command)));
    }
    cluster_answer_release(&inquiry.answer);
    buffer_release(&what);
    buffer_release(&command);
    return status != EDIT_IS_IGNORED;
}

/* A store that is unreadable, or that belongs to another node, is reported when it is opened. */
bool start_settings_check(const struct start_settings *start, const struct config *config, struct leaf_port *port) {
    struct buffer before = {0};
    struct store_birth birth = {0};
    struct membership log = {0};
    struct roster_kept kept;
    struct ring *ring = NULL;
    bool may_start = true;
    if (sealed_file_read(config, RECORDED_LINES_FILE, &before) == SEALED_FILE_FOUND &&
        !view_equal(buffer_view(&before), buffer_view(&start->lines)) && store_read_metadata(port, &birth) &&
        node_id_equal(birth.node, config->node) && birth.keyspaces.count > 0 &&
        roster_read(buffer_view(&birth.membership), &log, &kept) && ring_new(&log, kept.shape, &ring) == RING_OK) {
        struct cluster_settings cluster = {.log = &log, .ring = ring, .keyspaces = &birth.keyspaces};
        cluster.users = stored_contents(&birth, TABLE_USERS, &cluster.users_version);
        cluster.shared = stored_contents(&birth, TABLE_SETTINGS, &cluster.shared_version);
        may_start = check_edits(buffer_view(&before), buffer_view(&start->lines), config, cluster);
    }
    ring_free(ring);
    membership_release(&log);
    store_birth_release(&birth);
    buffer_release(&before);
    return may_start;
}

/* A node must also start on a full disk. The next start then finds the earlier files, or none, and tries again. */
void start_settings_record(const struct start_settings *start, const struct config *config) {
    (void)inherited_store(&start->inherited, config);
    (void)sealed_file_write(config, RECORDED_LINES_FILE, buffer_view(&start->lines));
}

void start_settings_release(struct start_settings *start) {
    inherited_release(&start->inherited);
    buffer_release(&start->own_users);
    buffer_release(&start->lines);
    buffer_release(&start->offer);
}
