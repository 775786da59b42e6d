/* `gramme cluster drain`: takes the asked node out of the cluster in one command, for stop hooks.
 *
 * The command bypasses the staged changes, which belong to an operator. It talks to a member other than the leaving
 * one, because only a member that stays can tell a finished handoff from a crash. */
#include "cli/cluster/cluster_call.h"
#include "server/system/clock.h"

#include <stdio.h>
#include <uv.h>

enum { POLL_MS = 250, NO_ANSWER_MS = 60000, PROGRESS_SIZE = 1024 };

enum drain_state { DRAIN_WAITING, DRAIN_DONE, DRAIN_REFUSED };

struct drain {
    const struct cluster_call *call;
    const struct cluster_state *leaver; /* its status is read once */
    struct cluster_state observer;
    size_t next_observer;
    char progress[PROGRESS_SIZE]; /* what was printed last */
};

static enum drain_state report(struct drain *drain, const char *what, const char *detail) {
    char line[PROGRESS_SIZE];
    (void)snprintf(line, sizeof(line), "%s %s", what, detail);
    if (strcmp(line, drain->progress) != 0 && !drain->call->json) {
        printf("%s\n", line);
        (void)fflush(stdout);
    }
    memcpy(drain->progress, line, sizeof(line));
    return DRAIN_WAITING;
}

static const char *leaver_id(const struct drain *drain) {
    return cluster_text(drain->leaver->status, "self");
}

static bool is_neighbour(const struct drain *drain, const json_t *member) {
    return strcmp(cluster_text(member, "region"), cluster_text(drain->leaver->status, "region")) == 0;
}

/* The observer is in the same region, so that it reports that region's number of replicas. */
static void choose_observer(struct drain *drain) {
    const json_t *members = cluster_list(drain->leaver, "members");
    struct address address = drain->call->address;
    for (size_t tries = 0; tries < json_array_size(members); tries++) {
        const json_t *member = json_array_get(members, drain->next_observer++ % json_array_size(members));
        if (strcmp(cluster_text(member, "id"), leaver_id(drain)) != 0 && is_neighbour(drain, member) &&
            address_parse(cluster_text(member, "client"), &address)) {
            break;
        }
    }
    cluster_state_init(&drain->observer, drain->call->command, &address);
}

/* A refusal is retried: another node that is being drained may have come first. */
static enum drain_state propose(struct drain *drain) {
    const struct view words[] = {VIEW("GRAMME.MEMBERS"), VIEW("CHANGE"), VIEW("LEAVE"),
                                 view_of_string(leaver_id(drain))};
    const struct resp_reply *reply;
    char reason[CLUSTER_PROBLEM_SIZE];
    if (!client_ask(&drain->observer.client, words, sizeof(words) / sizeof(words[0]), CLUSTER_COMMIT_TIMEOUT_MS,
                    &reply) ||
        reply->kind != RESP_REPLY_ERROR) {
        return DRAIN_WAITING;
    }
    (void)snprintf(reason, sizeof(reason), "%.*s", (int)reply->text.size, (const char *)reply->text.data);
    if (view_starts_with(reply->text, VIEW("NOPERM"))) {
        command_complain(drain->call->command, "%s", reason);
        return DRAIN_REFUSED;
    }
    return report(drain, "retrying after:", reason);
}

static enum drain_state take_step(struct drain *drain) {
    const json_t *status = drain->observer.status;
    const json_t *members = cluster_list(&drain->observer, "members");
    const json_t *leaver = NULL;
    const json_t *unreachable = NULL;
    uint64_t staying = 0;
    FOR_EACH(member, members) {
        bool is_dead = member_is_dead(member);
        leaver = strcmp(cluster_text(member, "id"), leaver_id(drain)) == 0 ? member : leaver;
        unreachable = is_dead || cluster_is(member, "reachable") ? unreachable : member;
        staying += is_dead || member == leaver || !is_neighbour(drain, member) ? 0 : 1;
    }
    if (leaver == NULL) {
        /* An observer that lags behind may not know yet that the node has joined. */
        bool is_current = cluster_number(status, "version") >= cluster_number(drain->leaver->status, "version");
        return is_current ? DRAIN_DONE : DRAIN_WAITING;
    }
    if (cluster_is(status, "settled") && staying < cluster_number(status, "replicas")) {
        command_complain(drain->call->command,
                         "only %llu members would be left for %llu replicas, so nothing was done; add a node first, or "
                         "use 'gramme cluster leave' to accept fewer copies",
                         (unsigned long long)staying, (unsigned long long)cluster_number(status, "replicas"));
        return DRAIN_REFUSED;
    }
    if (unreachable != NULL) {
        return report(drain, "waiting for the unreachable member", cluster_text(unreachable, "client"));
    }
    if (cluster_is(status, "settled")) {
        return propose(drain);
    }
    bool is_leaving = strcmp(cluster_text(leaver, "state"), "leaving") == 0;
    return report(drain, is_leaving ? "handing off partitions, in phase" : "waiting for another change, in phase",
                  cluster_text(status, "phase"));
}

static int run_to_end(struct drain *drain) {
    int64_t heard_ms = clock_now_ms();
    for (;;) {
        int code = cluster_state_read(&drain->observer, true);
        if (code == EXIT_CODE_OK) {
            enum drain_state state = take_step(drain);
            if (state != DRAIN_WAITING) {
                return state == DRAIN_DONE ? EXIT_CODE_OK : EXIT_CODE_FAILURE;
            }
            heard_ms = clock_now_ms();
        } else if (clock_now_ms() - heard_ms > NO_ANSWER_MS) {
            command_complain(drain->call->command, "no other member answers: %s %s", drain->observer.address.text,
                             drain->observer.problem);
            return code;
        } else {
            (void)report(drain, drain->observer.address.text, drain->observer.problem);
            cluster_state_release(&drain->observer);
            choose_observer(drain);
        }
        uv_sleep(POLL_MS);
    }
}

int cluster_drain(const struct cluster_call *call) {
    struct drain drain = {.call = call, .leaver = call->state};
    choose_observer(&drain);
    const int code = run_to_end(&drain);
    cluster_state_release(&drain.observer);
    if (code == EXIT_CODE_OK) {
        printf(call->json ? "{\"done\":\"left\",\"id\":\"%s\"}\n" : "left: %.8s has handed off all its data\n",
               leaver_id(&drain));
    }
    return code;
}
