/* `gramme cluster check` merges the findings of all members, so it does not depend on gossip having arrived. It adds
 * the two things that no single node can see: a client port that does not answer, and members that disagree. */
#include "cli/cluster/cluster_call.h"
#include "cli/cluster/findings.h"
#include "server/system/clock.h"

#include <stdio.h>
#include <uv.h>

enum { RETRY_MS = 2000, PAUSE_MS = 400, KEY_SIZE = 3 * MEMBER_ADDRESS_SIZE };

struct check {
    const struct cluster_call *call;
    struct cluster_state *asked;
    json_t *findings; /* an object, because several members report the same finding */
};

struct key {
    char text[KEY_SIZE];
};

static struct key key_of(const char *name, const char *member, const char *peer) {
    struct key key;
    (void)snprintf(key.text, sizeof(key.text), "%s %s %s", name, member, peer);
    return key;
}

static bool is_unreachable(const struct check *check, const char *member) {
    return json_object_get(check->findings, key_of(finding_name(FINDING_UNREACHABLE), member, "").text) != NULL;
}

/* One finding stands for all members of an unreachable region. */
static bool is_in_unreachable_region(const json_t *status, const json_t *member) {
    char subject[KEY_SIZE];
    (void)snprintf(subject, sizeof(subject), "region %s", cluster_text(member, "region"));
    FOR_EACH(finding, json_object_get(status, "findings")) {
        if (finding_is(finding, FINDING_REGION_UNREACHABLE) && strcmp(cluster_text(finding, "member"), subject) == 0) {
            return true;
        }
    }
    return false;
}

static void take_finding(struct check *check, json_t *finding) {
    struct key key =
        key_of(cluster_text(finding, "name"), cluster_text(finding, "member"), cluster_text(finding, "peer"));
    if (json_object_get(check->findings, key.text) == NULL) {
        json_object_set(check->findings, key.text, finding);
    }
    json_decref(finding);
}

static void add_own_finding(struct check *check, const char *name, const char *member, const char *problem) {
    take_finding(check,
                 json_pack("{s:s, s:s, s:s, s:s, s:s++}", "name", name, "severity", severity_name(SEVERITY_WARNING),
                           "member", member, "peer", "", "text", member, " ", problem));
}

/* A gossiped report of a broken link can be out of date, so check_links() uses each member's own view instead. */
static void merge(struct check *check, const json_t *status) {
    FOR_EACH(finding, json_object_get(status, "findings")) {
        bool is_link = finding_is(finding, FINDING_LINK_DOWN) ||
                       (status != check->asked->status && finding_is(finding, FINDING_UNREACHABLE));
        if (!is_link) {
            take_finding(check, json_incref(finding));
        }
    }
}

static void check_links(struct check *check, const json_t *status, const char *member) {
    FOR_EACH(peer, json_object_get(status, "members")) {
        const char *address = cluster_text(peer, "client");
        const char *relay = cluster_text(peer, "relayed-by");
        if ((member_is_unreachable(peer) || relay[0] != '\0') && !is_unreachable(check, address) &&
            !is_in_unreachable_region(status, peer)) {
            take_finding(check, finding_to_json(FINDING_LINK_DOWN, member, address, relay));
        }
    }
}

static void compare(struct check *check, const json_t *status, const char *member) {
    static const char *const fields[] = {"version", "ring", "phase", "settled", "partitions", "replicas"};
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
        const json_t *expected = json_object_get(check->asked->status, fields[i]);
        const json_t *found = json_object_get(status, fields[i]);
        bool may_differ = strcmp(fields[i], "replicas") == 0 && json_object_get(status, "region") != NULL;
        if (!may_differ && !json_equal(expected, found)) {
            char values[2][64] = {"", ""};
            char problem[CLUSTER_PROBLEM_SIZE];
            (void)json_dumpb(found, values[0], sizeof(values[0]) - 1, JSON_ENCODE_ANY);
            (void)json_dumpb(expected, values[1], sizeof(values[1]) - 1, JSON_ENCODE_ANY);
            (void)snprintf(problem, sizeof(problem), "disagrees on '%s': it has %s, but the queried node has %s",
                           fields[i], values[0], values[1]);
            add_own_finding(check, "disagrees", member, problem);
        }
    }
}

static void ask_member(struct check *check, const char *member) {
    struct cluster_state state;
    struct address address;
    if (!address_parse(member, &address)) {
        add_own_finding(check, "no-answer", member, "is not a valid address");
        return;
    }
    cluster_state_init(&state, check->call->command, &address);
    int code = cluster_state_read(&state, true);
    if (code == EXIT_CODE_OK) {
        compare(check, state.status, member);
        merge(check, state.status);
        check_links(check, state.status, member);
    } else if (strcmp(state.problem, finding_template(FINDING_CLIENTS_FULL)) == 0) {
        take_finding(check, finding_to_json(FINDING_CLIENTS_FULL, member, "", ""));
    } else if (code != EXIT_CODE_UNREACHABLE || !is_unreachable(check, member)) {
        add_own_finding(check, "no-answer", member, state.problem);
    }
    cluster_state_release(&state);
}

static void ask_all(struct check *check) {
    json_object_clear(check->findings);
    merge(check, check->asked->status);
    FOR_EACH(member, cluster_list(check->asked, "members")) {
        if (!member_is_dead(member) && !is_in_unreachable_region(check->asked->status, member)) {
            ask_member(check, cluster_text(member, "client"));
        }
    }
}

/* Returns a new reference to the output of --json. */
static json_t *summarize(const struct check *check) {
    const json_t *status = check->asked->status;
    json_t *problems = json_array();
    json_t *notes = json_array();
    json_t *details = json_array();
    const char *key;
    json_t *finding;
    json_object_foreach(check->findings, key, finding) {
        json_array_append_new(finding_is_note(finding) ? notes : problems, json_string(cluster_text(finding, "text")));
        json_array_append(details, finding);
    }
    return json_pack("{s:b, s:I, s:I, s:s, s:b, s:o, s:o, s:o}", "ok", json_array_size(problems) == 0, "members",
                     (json_int_t)json_array_size(cluster_list(check->asked, "members")), "version",
                     (json_int_t)cluster_number(status, "version"), "phase", cluster_text(status, "phase"), "settled",
                     cluster_is(status, "settled"), "findings", problems, "notes", notes, "details", details);
}

static void print(const json_t *summary, bool as_json) {
    if (as_json) {
        json_dumpf(summary, stdout, JSON_COMPACT);
        putchar('\n');
        return;
    }
    FOR_EACH(text, json_object_get(summary, "findings")) {
        printf("%s\n", json_string_value(text));
    }
    FOR_EACH(text, json_object_get(summary, "notes")) {
        printf("note: %s\n", json_string_value(text));
    }
    if (cluster_is(summary, "ok")) {
        printf("ok: %llu members agree on membership version %llu (phase %s) and can reach each other\n",
               (unsigned long long)cluster_number(summary, "members"),
               (unsigned long long)cluster_number(summary, "version"), cluster_text(summary, "phase"));
    }
}

/* A change or a recovery takes a moment to reach every member, so a failed check is repeated before it counts. */
int cluster_check(const struct cluster_call *call) {
    struct check check = {.call = call, .asked = call->state, .findings = json_object()};
    int64_t deadline_ms = clock_now_ms() + RETRY_MS;
    int code = EXIT_CODE_OK;
    for (int tries = 1; code == EXIT_CODE_OK; tries++) {
        ask_all(&check);
        json_t *summary = summarize(&check);
        bool is_ok = cluster_is(summary, "ok");
        if (is_ok || (tries > 1 && clock_now_ms() >= deadline_ms)) {
            print(summary, call->json);
            json_decref(summary);
            code = is_ok ? EXIT_CODE_OK : EXIT_CODE_FAILURE;
            break;
        }
        json_decref(summary);
        uv_sleep(PAUSE_MS);
        code = cluster_state_read(call->state, false);
    }
    json_decref(check.findings);
    return code;
}
