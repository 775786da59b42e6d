#include "server/health/config_watch.h"

#include "base/ensure.h"
#include "server/config/paths.h"
#include "server/cluster_settings/sealed_file.h"
#include "server/config/config_users.h"
#include "server/health/file_stamp.h"
#include "server/health/ignored_settings.h"
#include "server/logging/log.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* The file as it was read after a change. */
struct edition {
    bool is_valid;
    struct config config;
    struct buffer lines; /* server/cluster_settings/lines.h */
    bool has_logged_refusal;
    struct health_report report; /* what is wrong regardless of the cluster's state */
};

struct config_watch {
    const struct config *running;
    const struct start_settings *start;
    bool can_reload; /* a pipe cannot be read twice */
    uint64_t stamp;

    pthread_mutex_t mutex;    /* guards the fields below */
    struct edition *edited;   /* NULL until the file changes */
    uint64_t checked_version; /* of the cluster's settings when `report` was made; 0: it must be made again */
    struct health_report report;
    struct buffer recorded; /* the lines that the next start compares its own with */
    bool must_record;       /* the data folder does not have them yet */
};

static void edition_free(struct edition *edition) {
    if (edition != NULL) {
        config_release(&edition->config);
        buffer_release(&edition->lines);
        free(edition);
    }
}

/* Covers the configuration file and the secret files that GRAMME_*_FILE variables name. */
static uint64_t stamp_of_files(const struct config *config) {
    uint64_t stamp = file_stamp(config->path, 1);
    for (char **variable = environ; *variable != NULL; variable++) {
        const char *suffix = strstr(*variable, "_FILE=");
        if (suffix != NULL && view_starts_with(view_of_string(*variable), VIEW("GRAMME_"))) {
            char path[CONFIG_PATH_SIZE];
            const bool fits =
                path_join(path_base_of(config->path), view_of_string(suffix + strlen("_FILE=")), path, sizeof(path));
            stamp = fits ? file_stamp(path, stamp) : stamp;
        }
    }
    return stamp;
}

struct config_watch *config_watch_new(const struct config *running, const struct start_settings *start,
                                      int64_t started_at) {
    struct config_watch *watch = calloc(1, sizeof(*watch));
    struct stat about;
    ENSURE(watch != NULL);
    watch->running = running;
    watch->start = start;
    buffer_append_view(&watch->recorded, buffer_view(&start->lines));
    bool has_file = stat(running->path, &about) == 0 && S_ISREG(about.st_mode);
    watch->can_reload = has_file || running->path[0] == '\0';
    bool was_edited_while_loading = has_file && about.st_mtim.tv_sec > started_at;
    watch->stamp = was_edited_while_loading ? 0 : stamp_of_files(running);
    pthread_mutex_init(&watch->mutex, NULL);
    return watch;
}

void config_watch_free(struct config_watch *watch) {
    edition_free(watch->edited);
    buffer_release(&watch->recorded);
    pthread_mutex_destroy(&watch->mutex);
    free(watch);
}

static void add_setting(void *list, struct view name, struct view value) {
    /* The first two act only during a start. The others belong to the cluster, so a restart would not apply them. */
    static const char *const skipped[] = {
        "empty-folder",         "accept-older-data", "read-quorum", "write-quorum", "primary-read-quorum",
        "primary-write-quorum", "conflict",          "durability",  "write-scope",  "home-region",
        "home-unreachable",     "region-failover",   "consistency"};
    for (size_t i = 0; i < sizeof(skipped) / sizeof(skipped[0]); i++) {
        if (view_equal(name, view_of_string(skipped[i]))) {
            return;
        }
    }
    write_sized(list, name);
    write_sized(list, value);
}

static void list_restart_settings(const struct config *config, struct buffer *list) {
    const struct member *self = &config->members[config->self];
    const struct token_secrets *secrets = &config->secrets;
    add_setting(list, VIEW("member"), view_of_string(self->client_address));
    add_setting(list, VIEW("member"), view_of_string(self->peer_address));
    add_setting(list, VIEW("cluster-secret"), view_of(&secrets->current, sizeof(secrets->current)));
    add_setting(list, VIEW("previous-cluster-secret"), view_of(&secrets->previous, sizeof(secrets->previous)));
    add_setting(list, VIEW("dynamodb-secret"), view_of(&config->dynamodb_secret, sizeof(config->dynamodb_secret)));
    /* Other defaults derive from the memory limit, so it must be compared before them. */
    add_setting(list, VIEW("memory-limit"), view_of(&config->memory_limit_bytes, sizeof(config->memory_limit_bytes)));
    config_describe(config, false, add_setting, list);
}

static void check_restart_settings(const struct config *running, struct edition *edition) {
    struct buffer before = {0};
    struct buffer after = {0};
    list_restart_settings(running, &before);
    list_restart_settings(&edition->config, &after);
    struct reader used = reader_of(buffer_view(&before));
    struct reader edited = reader_of(buffer_view(&after));
    while (reader_left(&used) > 0) {
        struct view name = read_sized(&used);
        (void)read_sized(&edited);
        if (!view_equal(read_sized(&used), read_sized(&edited))) {
            health_report_add(&edition->report, (struct health_entry){.kind = FINDING_RESTART_NEEDED, .detail = name});
            break;
        }
    }
    buffer_release(&before);
    buffer_release(&after);
}

/* Fails where the node's next start would. */
static bool load(const struct config *running, struct config *config, struct config_error *ret_error) {
    if (!config_load(running->path, config, ret_error) ||
        !config_take_shape(config, config_ring_options(running), ret_error)) {
        return false;
    }
    if (!node_id_equal(config->node, running->node) ||
        memcmp(&config->secrets.cluster, &running->secrets.cluster, sizeof(config->secrets.cluster)) != 0) {
        *ret_error = (struct config_error){"node-id or cluster-id no longer matches the data folder; change it back"};
        return false;
    }
    return true;
}

static struct edition *read_edition(const struct config *running, const struct inherited *inherited) {
    struct edition *edition = calloc(1, sizeof(*edition));
    struct config_error error;
    ENSURE(edition != NULL);
    edition->is_valid = load(running, &edition->config, &error);
    if (edition->is_valid) {
        struct buffer users = {0};
        config_users(&edition->config, &users);
        lines_of_config(&edition->config, buffer_view(&users), &edition->lines);
        buffer_release(&users);
        inherited_apply(inherited, &edition->config);
        check_restart_settings(running, edition);
    } else {
        log_event(CONFIG_LOG_WARNING, "config-invalid", "why=\"%s\"", error.text);
        health_report_add(&edition->report, (struct health_entry){.kind = FINDING_CONFIG_INVALID});
    }
    return edition;
}

static void record_lines(struct config_watch *watch) {
    struct buffer lines = {0};
    pthread_mutex_lock(&watch->mutex);
    if (watch->must_record) {
        buffer_append_view(&lines, buffer_view(&watch->recorded));
    }
    watch->must_record = false;
    pthread_mutex_unlock(&watch->mutex);
    if (buffer_size(&lines) > 0) {
        (void)sealed_file_write(watch->running, RECORDED_LINES_FILE, buffer_view(&lines));
    }
    buffer_release(&lines);
}

void config_watch_poll(struct config_watch *watch) {
    record_lines(watch);
    uint64_t stamp = stamp_of_files(watch->running);
    if (!watch->can_reload || stamp == watch->stamp) {
        return;
    }
    watch->stamp = stamp;
    struct edition *edition = read_edition(watch->running, &watch->start->inherited);
    pthread_mutex_lock(&watch->mutex);
    edition_free(watch->edited);
    watch->edited = edition;
    watch->checked_version = 0;
    pthread_mutex_unlock(&watch->mutex);
}

static void log_edit_needs_command(struct view what, struct view command) {
    const struct edit_text text = edit_text_of(what, command);
    log_event(CONFIG_LOG_WARNING, "edit-needs-command",
              "line=\"%s\" command=\"%s\" meaning=\"the cluster has another "
              "value, so this node would refuse to start; run the command, or undo the edit\"",
              text.line, text.command);
}

static void judge_edits(struct config_watch *watch, const struct cluster_settings *cluster,
                        struct health_report *report) {
    struct edition *edited = watch->edited;
    const struct view lines = buffer_view(&edited->lines);
    if (watch->running->storage == CONFIG_STORAGE_MEMORY || view_equal(lines, buffer_view(&watch->recorded))) {
        return;
    }
    struct buffer what = {0};
    struct buffer command = {0};
    const enum edit_status status = lines_judge_edits(buffer_view(&watch->recorded), lines, cluster, &what, &command);
    if (status == EDIT_AGREES) {
        buffer_clear(&watch->recorded);
        buffer_append_view(&watch->recorded, lines);
        watch->must_record = true;
    } else if (status == EDIT_IS_IGNORED && !edited->has_logged_refusal) {
        edited->has_logged_refusal = true;
        log_edit_needs_command(buffer_view(&what), buffer_view(&command));
    }
    health_report_add_if(report, FINDING_CONFIG_INVALID, status == EDIT_IS_IGNORED);
    buffer_release(&what);
    buffer_release(&command);
}

static struct health_report make_report(struct config_watch *watch, const struct cluster_settings *cluster) {
    const struct edition *edited = watch->edited;
    struct health_report report = edited != NULL ? edited->report : (struct health_report){0};
    if (edited == NULL || edited->is_valid) {
        const struct config *config = edited != NULL ? &edited->config : watch->running;
        ignored_settings_check(config, buffer_view(edited != NULL ? &edited->lines : &watch->start->lines), cluster,
                               buffer_size(&watch->start->inherited.keyspaces) > 0, &report);
        health_report_add_if(&report, FINDING_ACCEPTS_OLDER_DATA, config->accepts_older_data);
    }
    if (edited != NULL && edited->is_valid) {
        judge_edits(watch, cluster, &report);
    }
    return report;
}

void config_watch_check(struct config_watch *watch, const struct cluster_settings *cluster,
                        struct health_report *report) {
    uint64_t version =
        ring_version(cluster->ring) + cluster->keyspaces->version + cluster->users_version + cluster->shared_version;
    pthread_mutex_lock(&watch->mutex);
    if (version != watch->checked_version) {
        watch->checked_version = version;
        watch->report = make_report(watch, cluster);
    }
    health_report_add_all(report, &watch->report);
    pthread_mutex_unlock(&watch->mutex);
}
