#include "cli/import/import.h"

#include "base/heap.h"
#include "cli/remote/key_scan.h"
#include "cli/remote/topology.h"
#include "cli/cluster/wait_healthy.h"
#include "ring/database.h"

#include <inttypes.h>

enum { COLLISIONS_NAMED_MAX = 10 };

struct import *import_new(const struct command *command, const char *target_name) {
    struct import *import = heap_take_zeroed(sizeof(*import));
    import->job =
        (struct job){.command = command, .unit = "key", .target_name = target_name, .timeout_s = JOB_TIMEOUT_S_DEFAULT};
    import->target_address = address_default();
    import->copier.job = &import->job;
    import->copier.target = &import->target;
    return import;
}

void import_free(struct import *import) {
    remote_close(&import->target);
    marker_release(&import->marker);
    heap_give(import);
}

static bool stop_at_first_key(void *self, uint32_t database, const struct view *keys, size_t count) {
    (void)self, (void)database, (void)keys, (void)count;
    return false;
}

bool import_writes(const struct import *import) {
    return import->goal == GOAL_COPY || import->goal == GOAL_FOLLOW;
}

void import_announce_resumption(struct import *import) {
    job_print(&import->job, "continuing an interrupted %s", import->job.command->name);
    import->copier.losses.need_consent = true;
    import->copier.doubts_own_keys = true;
}

bool import_open_target(struct import *import) {
    return import->goal == GOAL_CHECK || remote_open_gramme(&import->target, &import->job, &import->target_address);
}

bool import_begin(struct import *import, const char *marker_key, const char *source_name) {
    struct remote *target = &import->target;
    if (!import_writes(import)) {
        return true;
    }
    marker_init(&import->marker, target, marker_key, view_of_string(source_name), &import->scope);
    import->copier.marker = &import->marker;
    import->copier.may_delete = true;
    import->copier.may_replace_libraries = import->replaces && !key_scope_is_limited(&import->scope);
    import->resumes = marker_load(&import->marker);
    import->target_had_keys = import->resumes || !key_scan(target, import->scope.target, stop_at_first_key, NULL);
    if (import->replaces) {
        marker_own_all(&import->marker);
    }
    if (import->resumes) {
        target->writes_in_doubt++; /* the interrupted process may have left writes in flight */
        import_announce_resumption(import);
    }
    return job_ok(&import->job);
}

/* ---- collisions ---- */

bool import_may_collide(const struct import *import) {
    return import->target_had_keys && !import->resumes && !import->replaces;
}

bool import_find_collisions(struct import *import, uint64_t database, const struct view *keys, size_t count) {
    struct pipeline pipeline = {.database = (uint32_t)database};
    for (size_t i = 0; i < count && database < DATABASE_COUNT; i++) {
        pipeline_request(&pipeline, REQUEST_READ, keys[i]);
        pipeline_command(&pipeline, WORDS(VIEW("EXISTS"), keys[i]));
    }
    (void)remote_run(&import->target, &pipeline);
    for (size_t i = 0; i < pipeline.count; i++) {
        const struct resp_reply *reply = pipeline.requests[i].reply;
        /* ERR is for a name that Gramme cannot have, which the copy reports. */
        if (!reply_has_code(reply, "ERR") && remote_expect(&import->target, reply, "EXISTS") && reply->integer > 0 &&
            ++import->collisions <= COLLISIONS_NAMED_MAX) {
            job_notify(&import->job, "%s in database %" PRIu64 " exists on both sides", quote(keys[i]).text, database);
        }
    }
    pipeline_release(&pipeline);
    return job_ok(&import->job);
}

bool import_expect_no_collisions(struct import *import) {
    import->target_had_keys = false;
    return import->collisions == 0
               ? job_ok(&import->job)
               : job_fail(&import->job,
                          "%s already has keys of the same name (%" PRIu64 "), so nothing was imported. --database "
                          "with --into-database keeps them apart. --replace overwrites them, and with a server as the "
                          "source also deletes all other keys, or those that --prefix and --database select",
                          import->target_address.text, import->collisions);
}

/* ---- passes ---- */

void import_mark(struct import *import) {
    if (import->set_marker != NULL) {
        import->set_marker(import->self, true);
    } else if (import_writes(import)) {
        marker_store(&import->marker);
    }
}

void import_advise_mode(struct import *import) {
    if (!import_writes(import)) {
        return;
    }
    const struct resp_reply *info = remote_ask(&import->target, NULL, 0, WORDS(VIEW("INFO"), VIEW("cluster")));
    if (view_equal(reply_info(info, "cluster_enabled"), VIEW("1"))) {
        job_notify(&import->job,
                   "note: %s reports that it is a cluster. Applications such as JuiceFS and Nchan then use other key "
                   "names or commands than on a single Redis server. If yours does, set 'redis-mode single' on every "
                   "node before it connects",
                   import->target_address.text);
    }
}

bool import_has_doubts(const struct import *import) {
    return import->settled_doubts != import->target.writes_in_doubt;
}

static bool wait_until_healthy(struct import *import) {
    char problem[HEALTH_PROBLEM_SIZE];
    struct retry retry = {0};
    while (!cluster_is_healthy(&import->target.current->address, problem) && job_retry(&import->job, &retry, problem)) {
    }
    return job_ok(&import->job);
}

bool import_settle(struct import *import) {
    if (import->target.kind != REMOTE_GRAMME) {
        import->settled_doubts = import->target.writes_in_doubt;
        return job_ok(&import->job);
    }
    job_print(&import->job, "waiting until all members of Gramme are up and in sync");
    if (wait_until_healthy(import) && import_has_doubts(import)) {
        /* A node that was paused runs the commands in its sockets only now. A write that reached only one replica
         * becomes visible with the next whole round of anti-entropy. */
        uint64_t wait_ms = import->target.deadline_ms + 2 * import->target.exchange_period_ms;
        job_print(&import->job, "waiting %.0f s for writes whose outcome is unknown", (double)wait_ms / 1000);
        job_sleep(&import->job, (int64_t)wait_ms);
        wait_until_healthy(import);
    }
    import->settled_doubts = import->target.writes_in_doubt;
    return job_ok(&import->job);
}

void import_run_passes(struct import *import, bool (*run_pass)(void *self), void *self) {
    enum copy_mode mode = import->target_had_keys ? MODE_REPAIR : MODE_WRITE;
    if (!import_writes(import)) {
        mode = import->goal == GOAL_CHECK ? MODE_CHECK : MODE_COMPARE;
    }
    import_mark(import);
    for (int passes = 0; !import_has_doubts(import) || import_settle(import); passes++) {
        import->pass = (struct pass){.mode = passes == 0 ? mode : MODE_REPAIR};
        if (!run_pass(self) || !import_has_doubts(import)) {
            break;
        }
        if (passes == IMPORT_REPAIRS_MAX) {
            job_fail(&import->job, "writes keep ending in doubt: %s", import->target.problem);
            break;
        }
        job_print(&import->job, "the outcome of some writes is unknown, so all %ss will be compared", import->job.unit);
    }
    losses_report(&import->copier.losses, &import->job);
    import_unmark(import);
    copier_report(&import->copier, &import->pass);
}

bool import_unmark(struct import *import) {
    if (import->set_marker != NULL) {
        import->set_marker(import->self, false);
    } else if (import_writes(import) && job_ok(&import->job)) {
        marker_remove(&import->marker);
    }
    return job_ok(&import->job);
}
