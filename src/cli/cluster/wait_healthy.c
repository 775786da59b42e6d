#include "cli/cluster/wait_healthy.h"

#include "cli/cluster/troubles.h"
#include "server/system/clock.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

enum { ASK_MS = 2000, PAUSE_MS = 100, WHY_SIZE = 640 };

/* Under load some writes are always on their way to another region. They get this long even after the timeout. */
enum { SHIPPING_MS = 2000 };

/* What the first node that isn't well waits for. */
struct waiting {
    enum member_scope scope;
    uint32_t members;
    bool is_reached; /* the node that was named */
    bool is_healthy;
    bool has_lost_data;
    int64_t unshipped_since_ms;    /* of the oldest write that another region may lack; INT64_MAX: there is none */
    char sender[MEMBER_TEXT_SIZE]; /* the node that has that write */
    char node[MEMBER_TEXT_SIZE];
    char why[WHY_SIZE];
};

__attribute__((format(printf, 3, 4))) static void waits(struct waiting *waiting, const char *node, const char *format,
                                                        ...) {
    va_list arguments;
    va_start(arguments, format);
    if (waiting->is_healthy) {
        waiting->is_healthy = false;
        snprintf(waiting->node, sizeof(waiting->node), "%s", node);
        vsnprintf(waiting->why, sizeof(waiting->why), format, arguments);
    }
    va_end(arguments);
}

static void judge(struct waiting *waiting, const char *node, const char *text) {
    uint64_t owned = information_number(text, "gramme_health_partitions_owned", 0);
    uint64_t met = information_number(text, "gramme_health_partitions_met", 0);
    uint64_t missing = information_number(text, "gramme_health_members_missing", 0);
    uint64_t remote_missing = information_number(text, "gramme_health_remote_members_missing", 0);
    uint64_t uninformed = information_number(text, "gramme_health_uninformed_partitions", 0);
    uint64_t in_doubt = information_number(text, "gramme_health_trees_in_doubt", 0);
    uint64_t uncounted = information_number(text, "gramme_health_hints_uncounted", 0);
    uint64_t hints = information_number(text, "gramme_health_hints_held", 0);
    uint64_t ready = information_number(text, "gramme_health_ready", 0);
    const char *trouble = trouble_in_health(text);
    if (information_number(text, "gramme_health_loading", 0) != 0) {
        waits(waiting, node, "%s", trouble_of_error(VIEW("LOADING")).text);
    } else if (trouble != NULL) {
        waits(waiting, node, "%s", trouble_sentence(trouble).text);
    } else if (information_number(text, "gramme_health_leaving", 0) != 0) {
        waits(waiting, node, "is shutting down");
    } else if (missing > 0) {
        waits(waiting, node, "cannot reach %" PRIu64 " of the members", missing);
    } else if (remote_missing > 0 && waiting->scope == MEMBERS_ALL) {
        waits(waiting, node,
              "cannot reach %" PRIu64 " members of other regions; add --local to wait for one region only",
              remote_missing);
    } else if (ready == 0) {
        waits(waiting, node, "is not ready");
    } else if (uninformed > 0) {
        waits(waiting, node, "may be missing data in %" PRIu64 " partitions until anti-entropy has repaired them",
              uninformed);
    } else if (in_doubt > 0) {
        waits(waiting, node, "still has to scan %" PRIu64 " partitions on its disk", in_doubt);
    } else if (uncounted > 0) {
        waits(waiting, node, "still has to count the hints of %" PRIu64 " partitions", uncounted);
    } else if (hints > 0) {
        waits(waiting, node, "still has to deliver %" PRIu64 " hints to other members", hints);
    } else if (met < owned) {
        waits(waiting, node, "has compared only %" PRIu64 " of its %" PRIu64 " partitions with the other replicas", met,
              owned);
    } else if (information_number(text, "gramme_health_catching_up", 0) != 0) {
        waits(waiting, node, "is still catching up: see /health/ready on its http-port for the reason");
    }
    waiting->has_lost_data = waiting->has_lost_data || information_number(text, "gramme_health_data_lost", 0) != 0;
}

static void note_unshipped(struct waiting *waiting, const char *node, const char *text, int64_t asked_ms) {
    uint64_t age_ms = information_number(text, "gramme_health_unshipped_ms", 0);
    int64_t since_ms = age_ms < INT64_MAX ? asked_ms - (int64_t)age_ms : INT64_MIN;
    if (waiting->scope == MEMBERS_ALL && age_ms > 0 && since_ms < waiting->unshipped_since_ms) {
        waiting->unshipped_since_ms = since_ms;
        (void)snprintf(waiting->sender, sizeof(waiting->sender), "%s", node);
    }
}

static void ask_member(struct waiting *waiting, const char *node) {
    const int64_t asked_ms = clock_now_ms();
    struct address address;
    if (!address_parse(node, &address)) {
        waits(waiting, node, "is not a valid address");
        return;
    }
    const struct information info = information_fetch(&address, "health", ASK_MS);
    if (info.text == NULL) {
        waits(waiting, node, "cannot be queried: %s", info.error);
    } else {
        judge(waiting, node, info.text);
        note_unshipped(waiting, node, info.text, asked_ms);
    }
    free(info.text);
}

static struct waiting ask_all(const struct address *address, enum member_scope scope) {
    struct waiting waiting = {.scope = scope, .is_healthy = true, .unshipped_since_ms = INT64_MAX};
    const struct information info = information_fetch(address, "members", ASK_MS);
    if (info.text == NULL) {
        waits(&waiting, address->text, "cannot be queried: %s", info.error);
    } else {
        waiting.is_reached = true;
        char *at = info.text;
        const char *line;
        while ((line = information_next_member_in(&at, scope)) != NULL) {
            waiting.members++;
            ask_member(&waiting, information_field(line, "address").text);
        }
        if (waiting.members == 0) {
            waits(&waiting, address->text, "reports no members: check that it is a Gramme node");
        }
    }
    free(info.text);
    return waiting;
}

bool cluster_is_healthy(const struct address *address, char ret_problem[HEALTH_PROBLEM_SIZE]) {
    struct waiting waiting = ask_all(address, MEMBERS_LOCAL);
    snprintf(ret_problem, HEALTH_PROBLEM_SIZE, "%s %s", waiting.node, waiting.why);
    return waiting.is_healthy;
}

static void print_json(const struct waiting *waiting, long long waited_ms) {
    printf("{\"healthy\":%s,\"members\":%u,\"waited_ms\":%lld", waiting->is_healthy ? "true" : "false",
           waiting->members, waited_ms);
    if (!waiting->is_healthy) {
        printf(",\"node\":\"%s\",\"waits_for\":\"", waiting->node);
        for (const char *at = waiting->why; *at != '\0'; at++) {
            putchar(*at == '"' || *at == '\\' || (unsigned char)*at < ' ' ? '\'' : *at);
        }
        printf("\"");
    }
    printf("}\n");
}

/* Once all nodes are healthy, the writes from before that moment must still reach the other regions. */
static struct waiting ask_until(const struct address *address, enum member_scope scope, int64_t deadline_ms) {
    int64_t barrier_ms = clock_now_ms();
    for (;;) {
        struct waiting waiting = ask_all(address, scope);
        const bool is_shipping = waiting.is_healthy && waiting.unshipped_since_ms <= barrier_ms;
        if (is_shipping) {
            waits(&waiting, waiting.sender,
                  "still has writes to send to another region; add --local to wait for one region only");
        } else {
            barrier_ms = clock_now_ms();
        }
        const bool has_time =
            clock_now_ms() < deadline_ms || (is_shipping && clock_now_ms() < barrier_ms + SHIPPING_MS);
        if (waiting.is_healthy || !has_time) {
            return waiting;
        }
        uv_sleep(PAUSE_MS);
    }
}

int wait_healthy(const struct command *command, const struct address *address, enum member_scope scope,
                 uint32_t timeout_s, bool json) {
    int64_t began_ms = clock_now_ms();
    struct waiting waiting = ask_until(address, scope, began_ms + (int64_t)timeout_s * 1000);
    long long waited_ms = (long long)(clock_now_ms() - began_ms);
    if (json) {
        print_json(&waiting, waited_ms);
    } else if (waiting.is_healthy) {
        printf("healthy: %u member%s, after %lld.%lld s\n", waiting.members, waiting.members == 1 ? "" : "s",
               waited_ms / 1000, waited_ms % 1000 / 100);
    } else {
        command_complain(command, "not healthy after %u s: %s %s", timeout_s, waiting.node, waiting.why);
    }
    if (waiting.has_lost_data && !json) {
        command_complain(command, "warning: the cluster %s", trouble_sentence("data-lost").text);
    }
    if (waiting.is_healthy) {
        return EXIT_CODE_OK;
    }
    return waiting.is_reached ? EXIT_CODE_FAILURE : EXIT_CODE_UNREACHABLE;
}
