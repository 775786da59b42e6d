#include "cli/follow/cut_over.h"

#include "server/system/clock.h"

#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <termios.h>
#include <unistd.h>

enum { QUIET_MS = 1000 };

static volatile sig_atomic_t is_cut_over_requested;

static void request_cut_over(int signal_number) {
    (void)signal_number;
    is_cut_over_requested = 1;
}

/* Reading from the terminal would stop a process in the background. */
static bool has_terminal(void) {
    return tcgetpgrp(STDIN_FILENO) == getpgrp();
}

static bool is_enter_pressed(void) {
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    char line[256];
    return has_terminal() && poll(&input, 1, 0) > 0 && read(STDIN_FILENO, line, sizeof(line)) > 0;
}

static struct source_status status_of(const struct follower *follower) {
    return follower->source->status(follower->self);
}

static void tick(void *self) {
    struct follower *follower = self;
    if (follower->source->poll != NULL) {
        follower->source->poll(follower->self);
    }
    if (follower->state == ATTACHING) {
        job_progress(follower->job, "waiting for the source to start sending its changes");
    } else if (follower->state == COPYING || follower->state == COMPARING) {
        pass_show_progress(&follower->import->pass, follower->job);
    } else if (follower->state != DONE) {
        const struct source_status status = status_of(follower);
        job_progress(follower->job, "%s: lag %.1f s, %zu keys waiting, %" PRIu64 " writes seen",
                     follower->state == FOLLOWING ? "following" : "waiting for writes to stop",
                     (double)(clock_now_ms() - follower->current_at_ms + status.behind_ms) / 1000, status.waiting,
                     status.writes);
    }
}

static bool goes_on(const struct follower *follower) {
    return job_ok(follower->job) && status_of(follower).gap == NULL;
}

bool follower_continues_pass(const struct follower *follower) {
    return goes_on(follower) && (follower->state == COPYING || follower->writes_seen == status_of(follower).writes);
}

/* Returns true if the target has all changes from before the round, and no client has written since the last round. */
static bool run_round(struct follower *follower) {
    int64_t began_ms = clock_now_ms();
    bool is_complete = follower->source->apply(follower->self) && goes_on(follower);
    if (is_complete) {
        follower->current_at_ms = began_ms;
    }
    if (follower->writes_seen == status_of(follower).writes) {
        return is_complete;
    }
    follower->writes_seen = status_of(follower).writes;
    follower->written_at_ms = clock_now_ms();
    return false;
}

/* A source that is behind looks as if the writers had stopped, so a cut-over relies only on this kind of round. */
static bool run_final_round(struct follower *follower) {
    return follower->source->await(follower->self) && run_round(follower);
}

/* ---- states; each function returns the next one ---- */

static enum follow_state attach(struct follower *follower) {
    follower->source->attach(follower->self);
    follower->current_at_ms = clock_now_ms();
    return COPYING;
}

static enum follow_state copy_all(struct follower *follower) {
    struct import *import = follower->import;
    bool is_target_empty = follower->copy_count++ == 0 && !import->target_had_keys;
    import->pass = (struct pass){.mode = is_target_empty ? MODE_WRITE : MODE_REPAIR};
    import_mark(import);
    if (!follower->source->pass(follower->self)) {
        return ATTACHING;
    }
    if (has_terminal()) {
        (void)tcflush(STDIN_FILENO, TCIFLUSH); /* an Enter that was pressed during the copy is no request */
    }
    job_print(follower->job,
              "copied %" PRIu64 " %s%s, and now following the source. To cut over:\n"
              "  1. Wait until the lag is small, then stop all clients that write to the source.\n"
              "  2. %s: kill -USR1 %d\n"
              "  3. When the %s has ended, point the clients at %s.",
              import->pass.keys, follower->job->unit, plural(import->pass.keys),
              has_terminal() ? "Press Enter, or run" : "Run", (int)getpid(), follower->job->command->name,
              follower->job->target_name);
    return FOLLOWING;
}

static enum follow_state follow(struct follower *follower) {
    int64_t next_round_ms = clock_now_ms() + follower->source->round_ms;
    (void)run_round(follower);
    if (is_cut_over_requested == 0 && !is_enter_pressed()) {
        job_sleep(follower->job, next_round_ms - clock_now_ms());
        return FOLLOWING;
    }
    is_cut_over_requested = 1;
    job_print(follower->job, "cutting over as soon as the source has taken no write for a second");
    return DRAINING;
}

static enum follow_state drain(struct follower *follower) {
    const struct import *import = follower->import;
    if (!run_round(follower) || follower->current_at_ms - follower->written_at_ms < QUIET_MS ||
        !run_final_round(follower)) {
        job_sleep(follower->job, follower->source->round_ms);
        return DRAINING;
    }
    bool saw_fault = import->target.writes_in_doubt > 0 || follower->copy_count > 1 || import->pass.skipped > 0 ||
                     import->copier.skipped_users > 0 || status_of(follower).saw_fault;
    return import->is_quick && !saw_fault ? DONE : COMPARING;
}

static enum follow_state compare(struct follower *follower) {
    struct import *import = follower->import;
    bool is_last = follower->unexplained_passes >= IMPORT_REPAIRS_MAX;
    import->pass = (struct pass){.mode = is_last ? MODE_COMPARE : MODE_REPAIR};
    if (!import_settle(import)) {
        return DRAINING;
    }
    job_print(follower->job, "comparing all %ss", follower->job->unit);
    bool is_undisturbed = follower->source->pass(follower->self) && run_final_round(follower);
    if (!goes_on(follower)) {
        return ATTACHING;
    }
    if (!is_undisturbed) {
        job_print(follower->job, "a client still writes to the source; stop it, and the cut-over will start again");
        return DRAINING;
    }
    if (import->pass.different == 0 && !import_has_doubts(import)) {
        return DONE;
    }
    if (is_last) {
        job_fail(follower->job,
                 "%ss still differ after %d repairs. Check that no client writes to either side, and "
                 "that %s does not evict keys",
                 follower->job->unit, IMPORT_REPAIRS_MAX, follower->job->target_name);
    } else {
        job_print(follower->job, "repaired %" PRIu64 " %s%s", import->pass.different, follower->job->unit,
                  plural(import->pass.different));
    }
    follower->unexplained_passes++;
    return DRAINING;
}

static void finish(struct follower *follower, enum follow_state last) {
    struct import *import = follower->import;
    if (!import_unmark(import)) {
        return;
    }
    if (last == COMPARING) {
        import->pass.mode = MODE_COMPARE;
        copier_report(&import->copier, &import->pass);
    }
    job_print(follower->job, "cut-over complete%s: point the clients at %s",
              job_ok(follower->job) ? "" : ", without the items that cannot be copied", follower->job->target_name);
}

void follower_run(struct follower *follower) {
    static enum follow_state (*const steps[])(struct follower *) = {
        [ATTACHING] = attach, [COPYING] = copy_all, [FOLLOWING] = follow, [DRAINING] = drain, [COMPARING] = compare,
    };
    struct job *job = follower->job = &follower->import->job;
    enum follow_state last = ATTACHING;
    job->on_tick = tick;
    job->self = follower;
    (void)sigaction(SIGUSR1, &(struct sigaction){.sa_handler = request_cut_over, .sa_flags = SA_RESTART}, NULL);
    while (job_ok(job) && follower->state != DONE) {
        last = follower->state;
        follower->state = steps[last](follower);
        if (last != FOLLOWING || follower->state != FOLLOWING || !job_ok(job)) {
            losses_report(&follower->import->copier.losses, job);
        }
        if (!goes_on(follower) && job_ok(job)) {
            job_print(job, "%s, so all %ss will be compared again", status_of(follower).gap, job->unit);
            follower->state = ATTACHING;
        }
    }
    job->on_tick = NULL;
    finish(follower, last);
}
