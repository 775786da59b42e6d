#include "cli/restore/run.h"

#include "cli/login.h"
#include "cli/remote/key_scan.h"
#include "cli/remote/remote.h"
#include "cli/restore/admission.h"
#include "cli/restore/barrier.h"
#include "cli/restore/settings.h"
#include "cli/restore/staging.h"
#include "cli/restore/tables.h"
#include "ring/database.h"
#include "migration/page.h"
#include "server/system/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

bool restore_is_filtered(const struct restore_options *options) {
    return options->prefix.size > 0 || options->database != ALL_DATABASES || options->table.size > 0;
}

/* A restored marker would let a finished import continue without consent, and overwrite what clients have written. */
static bool is_work_in_progress(struct view stored) {
    return key_is_marker(0, stored) || staging_owns_key(stored);
}

static bool matches_filter(const struct restore_options *options, struct view key) {
    return (options->database == ALL_DATABASES || options->database == database_of_key(key)) &&
           view_starts_with(database_strip(key), options->prefix);
}

bool restore_selects_key(const struct restore_options *options, struct view stored) {
    struct view key = page_owner(stored);
    return !is_work_in_progress(key) && !key_is_internal(key) && matches_filter(options, key);
}

bool restore_is_key(const struct backup_key *key) {
    return !page_is(key->name) && (key->copy_count > 0 || !object_is_absent(&key->object));
}

void restore_show_progress(struct restore_run *run) {
    job_progress(&run->job, "%" PRIu64 " keys read, %" PRIu64 " restored", run->keys, run->restored);
}

static bool is_linearizable(const struct restore_run *run, struct view stored) {
    const struct keyspace_table *keyspaces = backup_reader_keyspaces(run->reader);
    return keyspaces != NULL && keyspace_is_linearizable(keyspace_of_key(keyspaces, page_owner(stored)));
}

bool restore_next_key(struct restore_run *run, struct backup_key *ret_key) {
    while (backup_reader_next(run->reader, ret_key)) {
        restore_show_progress(run);
        if (restore_selects_key(&run->options, ret_key->name)) {
            backup_coverage_check_key(run->coverage, ret_key);
            run->has_linearizable_keys |= is_linearizable(run, ret_key->name);
            run->keys += restore_is_key(ret_key) ? 1 : 0;
            return true;
        }
        if (staging_is_marker(ret_key) && matches_filter(&run->options, ret_key->name)) {
            restore_report_item(&run->report, FINDING_MISSING, "half-restored", finding_key(ret_key->name),
                                "the backup was taken during a restore, and may have only a part of the collections "
                                "that these markers name; use an earlier backup");
        }
    }
    return false;
}

/* ---- the result ---- */

static void print_json(struct restore_run *run, bool is_complete, double seconds) {
    const struct backup_reading read = backup_reader_figures(run->reader);
    const struct {
        const char *name;
        uint64_t value;
    } counts[] = {
        {"records", read.records},
        {"damaged", read.damaged},
        {"keys", run->keys},
        {"restored", run->restored},
        {"kept", run->kept},
        {"values", run->values},
        {"left_out", run->left_out},
        {"failed", run->sender.failed},
        {"sent_again", run->sender.again},
        {"verified", run->verified},
        {"verified_of", run->verified_of},
        {"tables", run->tables},
        {"restored_tables", run->restored_tables},
        {"kept_tables", run->kept_tables},
        {"items", run->items},
    };
    json_t *result = json_pack("{s:b}", "complete", is_complete);
    for (size_t i = 0; i < sizeof(counts) / sizeof(counts[0]); i++) {
        json_object_set_new(result, counts[i].name, json_integer((json_int_t)counts[i].value));
    }
    json_object_set_new(result, "seconds", json_real(seconds));
    json_object_set_new(result, "why", json_string(run->sender.why));
    if (run->source.was_chosen) {
        json_object_set_new(result, "backup_time", json_integer(run->source.time_s));
    }
    restore_report_print_json(&run->report, result);
}

static void print_keys(struct restore_run *run, double seconds) {
    const struct backup_reading read = backup_reader_figures(run->reader);
    job_print(&run->job,
              "%" PRIu64 " record%s read, %" PRIu64 " damaged; %" PRIu64 " key%s found: %" PRIu64
              " restored with %" PRIu64 " value%s, %" PRIu64 " skipped as deleted or expired",
              read.records, plural(read.records), read.damaged, run->keys, plural(run->keys), run->restored,
              run->values, plural(run->values), run->left_out);
    if (run->kept > 0) {
        printf("%" PRIu64 " already existed in the cluster and stayed unchanged; --replace overwrites such keys\n",
               run->kept);
    }
    printf("%" PRIu64 " retried, %" PRIu64 " failed, in %.1f s", run->sender.again, run->sender.failed, seconds);
    if (run->verified_of > 0) {
        printf("; %" PRIu64 " of %" PRIu64 " sampled keys read back correctly", run->verified, run->verified_of);
    }
    job_print(&run->job, "%s", "");
}

static void print_text(struct restore_run *run, double seconds) {
    if (run->options.table.size == 0) {
        print_keys(run, seconds);
    }
    if (run->tables > 0) {
        job_print(&run->job, "%" PRIu64 " DynamoDB table%s found: %" PRIu64 " restored with %" PRIu64 " item%s",
                  run->tables, plural(run->tables), run->restored_tables, run->items, plural(run->items));
    }
    if (run->kept_tables > 0) {
        job_print(&run->job, "%" PRIu64 " already existed with all items of the backup, and stayed unchanged",
                  run->kept_tables);
    }
}

static void print_result(struct restore_run *run, bool is_sent, double seconds) {
    bool is_stored = is_sent && run->sender.failed == 0 && run->failed_tables == 0 && run->verified == run->verified_of;
    bool is_complete = is_stored && restore_report_is_complete(&run->report);
    if (run->options.json) {
        print_json(run, is_complete, seconds);
    } else {
        print_text(run, seconds);
    }
    restore_report_print(&run->report, run->job.command);
    if (!is_stored) {
        run->job.exit_code = EXIT_CODE_FAILURE;
    } else if (!is_complete && !run->options.accepts_missing) {
        job_fail(&run->job, "the restore is incomplete: supply what is missing and run it again, or accept the result "
                            "with --accept-missing");
    }
}

/* ---- the steps ---- */

static void choose_method(struct restore_run *run, bool is_same_cluster) {
    run->flushed_ms = restore_ask_info(&run->sender, "gramme_flush_floor_ms");
    run->rewrites = is_same_cluster || run->flushed_ms != 0 || run->options.replaces;
}

static bool write_keys(struct restore_run *run, bool is_same_cluster) {
    choose_method(run, is_same_cluster); /* again, because a flush may have made the room that the admission awaited */
    run->awaits_barrier = !run->options.ignores_unseen && barrier_is_permitted(run);
    bool is_sent = run->rewrites ? restore_by_rewriting(run, run->flushed_ms) : restore_by_merging(run);
    if (!is_sent) {
        (void)restore_report_add(&run->report, FINDING_MISSING, "interrupted",
                                 "the restore stopped before its last key%s%s. It is safe to run it again",
                                 job_ok(&run->job) ? ": " : "", job_ok(&run->job) ? run->sender.client.error : "");
    } else if (run->keys == run->left_out && restore_is_filtered(&run->options)) {
        (void)restore_report_add(
            &run->report, FINDING_MISSING, "no-keys",
            "the backup has no live key that matches; a key that was already deleted needs an earlier backup");
    }
    return is_sent;
}

/* A counter that was created after the backup starts again too, so a whole restore warns even without such a key. */
static void warn_of_repeated_ids(struct restore_run *run) {
    const struct keyspace_table *keyspaces = backup_reader_keyspaces(run->reader);
    const bool has_keyspace =
        !restore_is_filtered(&run->options) && keyspaces != NULL && keyspace_table_has_linearizable(keyspaces);
    if (has_keyspace || run->has_linearizable_keys || run->restored_tables > 0) {
        (void)restore_report_add(
            &run->report, FINDING_NOTE, "linearizable-keys",
            "restored linearizable keys and tables lack all writes since the backup, so ids, fencing tokens and locks "
            "can be granted again; raise your counters before clients use them");
    }
}

static bool write_keys_and_tables(struct restore_run *run, bool is_same_cluster) {
    const bool has_one_table = run->options.table.size > 0;
    run->coverage = backup_coverage_new(run->reader, &run->report, MEMBERS_LOCAL);
    bool is_sent = has_one_table || write_keys(run, is_same_cluster);
    if (is_sent && (has_one_table || !restore_is_filtered(&run->options))) {
        is_sent = restore_tables(run);
    }
    backup_coverage_free(run->coverage);
    warn_of_repeated_ids(run);
    if (is_sent && !restore_is_filtered(&run->options) && run->keys == run->left_out && run->tables == 0) {
        (void)restore_report_add(&run->report, FINDING_NOTE, "no-keys",
                                 "the backup has no keys; if it was taken after a flush, name an earlier one");
    }
    return is_sent;
}

static enum settings_mode settings_mode(const struct restore_options *options, bool is_same_cluster) {
    if (options->sets_settings) {
        return SETTINGS_OVERWRITE;
    }
    if (restore_is_filtered(options)) {
        return SETTINGS_IGNORE;
    }
    return is_same_cluster ? SETTINGS_COMPARE : SETTINGS_ADD;
}

static void restore_from_reader(struct restore_run *run) {
    int64_t began_ms = clock_now_ms();
    char cluster[64];
    if (!restore_begin(&run->sender, cluster)) {
        job_fail(&run->job, "%s", run->sender.client.error);
        run->job.exit_code = EXIT_CODE_UNREACHABLE;
        return;
    }
    struct view manifest = buffer_view(&backup_reader_folder(run->reader, 0)->manifest);
    bool is_same_cluster = view_equal_ignoring_case(manifest_value(manifest, "cluster-id"), view_of_string(cluster));
    struct restore_settings settings = {
        .sender = &run->sender, .reader = run->reader, .mode = settings_mode(&run->options, is_same_cluster)};
    choose_method(run, is_same_cluster);
    bool is_sent = restore_admit(run);
    if (is_sent) {
        restore_settings_before_keys(&settings);
        is_sent = write_keys_and_tables(run, is_same_cluster);
    }
    if (is_sent) {
        restore_settings_after_keys(&settings);
    }
    print_result(run, is_sent, (double)(clock_now_ms() - began_ms) / 1000);
}

/* A wrong address should show before a long download. */
static bool can_connect(struct restore_run *run) {
    struct client client;
    client_init(&client);
    if (!login_connect(&client, &run->options.address, REMOTE_CONNECT_MS)) {
        job_fail(&run->job, "%s", client.error);
        run->job.exit_code = EXIT_CODE_UNREACHABLE;
    }
    client_release(&client);
    return job_ok(&run->job);
}

void restore_run(struct restore_run *run, const struct source_options *options) {
    char error[BACKUP_ERROR_SIZE] = "";
    struct backup_source *source = &run->source;
    bool is_right_backup = false; /* and so worth keeping for another run */
    restore_report_init(&run->report);
    run->job.hides_progress = isatty(STDERR_FILENO) == 0 && run->options.json;
    if ((options->archive == NULL || can_connect(run)) && backup_source_find(source, options, &run->job)) {
        run->reader = backup_reader_open(source->folders.paths, source->folders.count, &run->report, error);
    }
    if (run->reader == NULL) {
        job_fail(&run->job, "%s", error);
    } else {
        if (source->was_chosen && options->archive == NULL && !options->has_time) {
            command_complain(run->job.command, "using the newest complete backup, %s", source->name);
        }
        backup_source_check_archive(source, &run->report);
        backup_source_check_history(source, run->reader, &run->report);
        is_right_backup = restore_report_is_complete(&run->report);
        restore_init(&run->sender, &run->options.address, &run->report, run->job.timeout_s);
        run->sender.room = (struct restore_room){.job = run->options.ignores_space ? NULL : &run->job,
                                                 .gives_up = run->options.has_timeout};
        restore_from_reader(run);
        is_right_backup = is_right_backup && backup_reader_figures(run->reader).damaged == 0;
        restore_release(&run->sender);
        backup_reader_close(run->reader);
    }
    const bool keeps_download = options->archive != NULL && is_right_backup && !job_ok(&run->job);
    if (keeps_download) {
        command_complain(run->job.command,
                         "the unencrypted download stays in %s; the next restore of this backup uses and removes it, "
                         "or you can delete it",
                         source->download.path.text);
    }
    restore_report_release(&run->report);
    backup_source_release(source, keeps_download);
}
