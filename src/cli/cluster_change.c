#include "cli/cluster_call.h"
#include "cli/cluster_state.h"

#include "base/ensure.h"
#include "admin/stage.h"

#include <stdio.h>

enum { WORDS_MOST = 6 * STAGE_CHANGES_MOST, SHORT_ID = 8, WEIGHT_MOST = 1000, DIGEST_DIGITS = 16 };

/* The words of one command to the node, borrowed. */
struct words {
    struct view word[WORDS_MOST];
    size_t count;
};

static void say(struct words *words, const char *word) {
    ENSURE(words->count < WORDS_MOST);
    words->word[words->count++] = view_of_string(word);
}

static struct words begin(const char *question) {
    struct words words = {.count = 0};
    say(&words, "GRAMME.MEMBERS");
    say(&words, question);
    return words;
}

static void say_record(struct words *words, const json_t *node, const char *weight) {
    say(words, cluster_text(node, "id"));
    say(words, cluster_text(node, "zone"));
    say(words, weight);
    say(words, cluster_text(node, "client"));
    say(words, cluster_text(node, "peer"));
}

/* ---- what is the same in all of them ---- */

static int open_state(struct cluster_state *state, const struct cluster_call *call) {
    cluster_state_init(state, call->command, &call->address);
    return cluster_state_read(state, false);
}

/* The same, and the node among those that the command's first word means. NULL, and said so: *ret_code is how it ends.
 */
static const json_t *open_with(struct cluster_state *state, const struct cluster_call *call, enum cluster_among among,
                               int *ret_code) {
    *ret_code = open_state(state, call);
    const json_t *found = *ret_code == EXIT_CODE_OK ? cluster_find(state, call->words[0], among) : NULL;
    if (found == NULL && *ret_code == EXIT_CODE_OK) {
        *ret_code = EXIT_CODE_FAILURE;
    }
    return found;
}

/* Stages, and tells what comes next. */
static int stage(struct cluster_state *state, const struct cluster_call *call, const struct words *words,
                 const char *what) {
    int code = cluster_state_ask(state, words->word, words->count, NULL);
    code = code == EXIT_CODE_OK ? cluster_state_read(state, false) : code;
    if (code != EXIT_CODE_OK) {
        return code;
    }
    if (call->json) {
        json_t *told = json_pack("{s:s, s:O, s:O}", "digest", cluster_text(state->status, "digest"), "staged",
                                 cluster_list(state, "staged"), "waiting", cluster_list(state, "waiting"));
        json_dumpf(told, stdout, JSON_COMPACT);
        putchar('\n');
        json_decref(told);
    } else {
        printf("staged: %s. Review it with 'gramme cluster plan %s'\n", what, call->address.text);
    }
    return EXIT_CODE_OK;
}

static int finish(struct cluster_state *state, int code) {
    cluster_state_release(state);
    return code;
}

/* ---- one by one ---- */

int cluster_join(const struct cluster_call *call) {
    struct cluster_state state;
    char weight[24];
    char what[128];
    int code;
    const json_t *node = open_with(&state, call, AMONG_WAITING, &code);
    if (node == NULL) {
        return finish(&state, code);
    }
    struct words words = begin("STAGE");
    (void)snprintf(weight, sizeof(weight), "%llu", (unsigned long long)cluster_number(node, "weight"));
    (void)snprintf(what, sizeof(what), "join %.*s", SHORT_ID, cluster_text(node, "id"));
    say(&words, "JOIN");
    say_record(&words, node, weight);
    return finish(&state, stage(&state, call, &words, what));
}

/* One word and a member, e.g. LEAVE id. */
static int stage_of_member(struct cluster_state *state, const struct cluster_call *call, const char *change,
                           const char *verb, const json_t *member) {
    char what[128];
    struct words words = begin("STAGE");
    (void)snprintf(what, sizeof(what), "%s %.*s", verb, SHORT_ID, cluster_text(member, "id"));
    say(&words, change);
    say(&words, cluster_text(member, "id"));
    return stage(state, call, &words, what);
}

static bool is_away(const json_t *member) {
    return !cluster_is(member, "reachable") && strcmp(cluster_text(member, "state"), "dead") != 0;
}

int cluster_leave(const struct cluster_call *call) {
    struct cluster_state state;
    int code;
    const json_t *member = open_with(&state, call, AMONG_MEMBERS, &code);
    if (member == NULL) {
        return finish(&state, code);
    }
    if (is_away(member)) {
        command_complain(call->command,
                         "%s is unreachable, so it cannot hand off its partitions: start it, or run 'gramme cluster "
                         "remove %s' if it will never come back",
                         cluster_text(member, "client"), call->words[0]);
        return finish(&state, EXIT_CODE_FAILURE);
    }
    return finish(&state, stage_of_member(&state, call, "LEAVE", "leave", member));
}

int cluster_replace(const struct cluster_call *call) {
    struct cluster_state state;
    char weight[24];
    char what[128];
    int code;
    const json_t *old = open_with(&state, call, AMONG_MEMBERS, &code);
    const json_t *node = old != NULL ? cluster_find(&state, call->words[1], AMONG_WAITING) : NULL;
    if (node == NULL) {
        return finish(&state, old == NULL ? code : EXIT_CODE_FAILURE);
    }
    if (is_away(old) && !call->is_dead) {
        command_complain(
            call->command,
            "%s is unreachable, and the change would wait for it: start it, or add --dead if it will never come back",
            cluster_text(old, "client"));
        return finish(&state, EXIT_CODE_FAILURE);
    }
    struct words words = begin("STAGE");
    if (call->is_dead && strcmp(cluster_text(old, "state"), "dead") != 0) {
        say(&words, "DEAD");
        say(&words, cluster_text(old, "id"));
    }
    (void)snprintf(weight, sizeof(weight), "%llu", (unsigned long long)cluster_number(node, "weight"));
    (void)snprintf(what, sizeof(what), "replace %.*s with %.*s%s", SHORT_ID, cluster_text(old, "id"), SHORT_ID,
                   cluster_text(node, "id"), call->is_dead ? ", declaring it dead" : "");
    say(&words, "REPLACE");
    say(&words, cluster_text(old, "id"));
    say_record(&words, node, weight);
    return finish(&state, stage(&state, call, &words, what));
}

int cluster_weight(const struct cluster_call *call) {
    struct cluster_state state;
    uint64_t weight;
    char what[128];
    if (!view_to_uint64(view_of_string(call->words[1]), &weight) || weight < 1 || weight > WEIGHT_MOST) {
        return command_usage_error(call->command, "the weight must be a number from 1 to %d, not '%s'", WEIGHT_MOST,
                                   call->words[1]);
    }
    int code;
    const json_t *member = open_with(&state, call, AMONG_MEMBERS, &code);
    if (member == NULL) {
        return finish(&state, code);
    }
    struct words words = begin("STAGE");
    (void)snprintf(what, sizeof(what), "weight %.*s %s", SHORT_ID, cluster_text(member, "id"), call->words[1]);
    say(&words, "WEIGHT");
    say(&words, cluster_text(member, "id"));
    say(&words, call->words[1]);
    return finish(&state, stage(&state, call, &words, what));
}

int cluster_zone(const struct cluster_call *call) {
    struct cluster_state state;
    char what[128];
    int code;
    const json_t *member = open_with(&state, call, AMONG_MEMBERS, &code);
    if (member == NULL) {
        return finish(&state, code);
    }
    struct words words = begin("STAGE");
    (void)snprintf(what, sizeof(what), "move %.*s to zone %s", SHORT_ID, cluster_text(member, "id"), call->words[1]);
    say(&words, "ZONE");
    say(&words, cluster_text(member, "id"));
    say(&words, call->words[1]);
    return finish(&state, stage(&state, call, &words, what));
}

static bool check_replicas(const struct cluster_call *call, const char *word) {
    uint64_t replicas;
    if (!view_to_uint64(view_of_string(word), &replicas) || replicas < 1 || replicas > LIMIT_REPLICAS) {
        (void)command_usage_error(call->command, "the number of replicas must be from 1 to %d, not '%s'",
                                  LIMIT_REPLICAS, word);
        return false;
    }
    return true;
}

int cluster_replicas(const struct cluster_call *call) {
    struct cluster_state state;
    char what[128];
    if (!check_replicas(call, call->words[0])) {
        return EXIT_CODE_USAGE;
    }
    int code = open_state(&state, call);
    if (code != EXIT_CODE_OK) {
        return finish(&state, code);
    }
    struct words words = begin("STAGE");
    (void)snprintf(what, sizeof(what), "%s replicas of each partition", call->words[0]);
    say(&words, "REPLICAS");
    say(&words, call->words[0]);
    return finish(&state, stage(&state, call, &words, what));
}

/* True, and said so: it lives. */
static bool lives(const struct cluster_call *call, const json_t *member, const char *instead) {
    if (!cluster_is(member, "reachable")) {
        return false;
    }
    command_complain(call->command,
                     "%s is reachable, so it cannot be declared dead%s%s; to declare it dead, stop it first",
                     cluster_text(member, "client"), instead[0] == '\0' ? "" : ": ", instead);
    return true;
}

int cluster_mark_down(const struct cluster_call *call) {
    struct cluster_state state;
    int code;
    const json_t *member = open_with(&state, call, AMONG_MEMBERS, &code);
    if (member == NULL) {
        return finish(&state, code);
    }
    if (lives(call, member, "")) {
        return finish(&state, EXIT_CODE_FAILURE);
    }
    return finish(&state, stage_of_member(&state, call, "DEAD", "mark-down", member));
}

int cluster_remove(const struct cluster_call *call) {
    struct cluster_state state;
    char what[128];
    int code;
    const json_t *member = open_with(&state, call, AMONG_MEMBERS, &code);
    if (member == NULL) {
        return finish(&state, code);
    }
    if (lives(call, member, "use 'gramme cluster leave', which hands off its data first")) {
        return finish(&state, EXIT_CODE_FAILURE);
    }
    struct words words = begin("STAGE");
    if (strcmp(cluster_text(member, "state"), "dead") != 0) {
        say(&words, "DEAD");
        say(&words, cluster_text(member, "id"));
    }
    say(&words, "LEAVE");
    say(&words, cluster_text(member, "id"));
    (void)snprintf(what, sizeof(what), "remove %.*s, declaring it dead", SHORT_ID, cluster_text(member, "id"));
    return finish(&state, stage(&state, call, &words, what));
}

/* ---- regions ---- */

static int refuse(const struct cluster_call *call, const char *region, const char *reason) {
    command_complain(call->command, "region %s %s", region, reason);
    return EXIT_CODE_FAILURE;
}

static struct words begin_region(const char *name, const char *replicas) {
    struct words words = begin("STAGE");
    say(&words, "REGION");
    say(&words, name);
    say(&words, replicas);
    return words;
}

static int stage_name(struct cluster_state *state, const struct cluster_call *call) {
    char replicas[24];
    char what[128];
    if (cluster_list(state, "regions") != NULL) {
        return refuse(call, cluster_text(state->status, "region"),
                      "cannot be renamed; 'gramme cluster region add' creates another region");
    }
    if (json_array_size(cluster_list(state, "staged")) > 0 || !cluster_is(state->status, "settled")) {
        return refuse(call, call->words[0],
                      "must be named in a change of its own: finish the staged or running change first, or run 'gramme "
                      "cluster abort'");
    }
    (void)snprintf(replicas, sizeof(replicas), "%llu", (unsigned long long)cluster_number(state->status, "replicas"));
    (void)snprintf(what, sizeof(what), "all members become region %s", call->words[0]);
    struct words words = begin_region(call->words[0], replicas);
    return stage(state, call, &words, what);
}

static int stage_new_region(struct cluster_state *state, const struct cluster_call *call) {
    const char *name = call->words[0];
    const json_t *waiting = cluster_list(state, "waiting");
    struct words words = begin_region(name, call->words[1]);
    char weights[STAGE_CHANGES_MOST - 1][24];
    char what[128];
    size_t count = 0;
    if (cluster_list(state, "regions") == NULL) {
        return refuse(call, name,
                      "cannot be added before the existing members have a region: run 'gramme cluster region name "
                      "NAME', and commit that");
    }
    if (cluster_region_named(state->status, name) != NULL) {
        return refuse(call, name, "already exists; add nodes to it with 'gramme cluster join'");
    }
    for (size_t i = 0; i < json_array_size(waiting) && count < STAGE_CHANGES_MOST - 1; i++) {
        const json_t *node = json_array_get(waiting, i);
        const char *zone = cluster_text(node, "zone");
        if (view_equal(view_of(zone, strcspn(zone, "/")), view_of_string(name))) {
            (void)snprintf(weights[count], sizeof(weights[count]), "%llu",
                           (unsigned long long)cluster_number(node, "weight"));
            say(&words, "JOIN");
            say_record(&words, node, weights[count++]);
        }
    }
    if (count == 0) {
        return refuse(call, name,
                      "has no waiting nodes: create each with 'gramme init REGION/HOST --join FILE', and start it");
    }
    (void)snprintf(what, sizeof(what), "add region %s with %zu node%s", name, count, count == 1 ? "" : "s");
    return stage(state, call, &words, what);
}

static int stage_region_replicas(struct cluster_state *state, const struct cluster_call *call) {
    const json_t *region = cluster_find_region(state, call->words[0]);
    char what[128];
    if (region == NULL) {
        return EXIT_CODE_FAILURE;
    }
    (void)snprintf(what, sizeof(what), "%s replicas of each partition in region %s", call->words[1], call->words[0]);
    struct words words = begin_region(cluster_text(region, "name"), call->words[1]);
    return stage(state, call, &words, what);
}

static int stage_region_removal(struct cluster_state *state, const struct cluster_call *call) {
    const json_t *region = cluster_find_region(state, call->words[0]);
    const json_t *members = cluster_list(state, "members");
    const char *name = cluster_text(region, "name");
    struct words words = begin("STAGE");
    char what[128];
    if (region == NULL) {
        return EXIT_CODE_FAILURE;
    }
    if (json_array_size(cluster_list(state, "regions")) == 1) {
        return refuse(call, name, "is the only one, so it cannot be removed");
    }
    if (strcmp(name, cluster_text(state->status, "region")) == 0) {
        return refuse(call, name, "includes the queried node, which would stop: ask a member of a region that stays");
    }
    if (cluster_number(region, "reachable") == 0) {
        return refuse(call, name, "is unreachable, so it cannot hand off its data; add --lost if it is gone for good");
    }
    if (cluster_number(region, "members") > STAGE_CHANGES_MOST) {
        return refuse(call, name, "has more than the 64 members that one change can remove: let some leave first");
    }
    for (size_t i = 0; i < json_array_size(members) && words.count + 2 <= WORDS_MOST; i++) {
        if (strcmp(cluster_text(json_array_get(members, i), "region"), name) == 0) {
            say(&words, "LEAVE");
            say(&words, cluster_text(json_array_get(members, i), "id"));
        }
    }
    (void)snprintf(what, sizeof(what), "all members of region %s leave", name);
    return stage(state, call, &words, what);
}

static int change_region(const struct cluster_call *call,
                         int (*change)(struct cluster_state *state, const struct cluster_call *call)) {
    struct cluster_state state;
    if (!region_name_is_valid(call->words[0])) {
        return command_usage_error(call->command, "'%s' is not valid: " REGION_NAME_RULE, call->words[0]);
    }
    if (call->words[1] != NULL && !check_replicas(call, call->words[1])) {
        return EXIT_CODE_USAGE;
    }
    int code = open_state(&state, call);
    return finish(&state, code == EXIT_CODE_OK ? change(&state, call) : code);
}

int cluster_region_name(const struct cluster_call *call) {
    return change_region(call, stage_name);
}

int cluster_region_add(const struct cluster_call *call) {
    return change_region(call, stage_new_region);
}

int cluster_region_replicas(const struct cluster_call *call) {
    return change_region(call, stage_region_replicas);
}

int cluster_region_remove(const struct cluster_call *call) {
    return call->is_lost ? cluster_remove_lost(call) : change_region(call, stage_region_removal);
}

/* ---- all of it ---- */

/* `done` is the value in JSON, which scripts may compare. `text` is for people. */
static void tell_done(const struct cluster_call *call, const struct cluster_state *state, const char *done,
                      const char *text, bool is_move) {
    if (call->json) {
        json_t *told =
            json_pack("{s:s, s:I, s:s}", "done", done, "version", (json_int_t)cluster_number(state->status, "version"),
                      "phase", cluster_text(state->status, "phase"));
        json_dumpf(told, stdout, JSON_COMPACT);
        putchar('\n');
        json_decref(told);
    } else if (!is_move) {
        printf("%s\n", text);
    } else {
        printf("%s: membership version %llu, phase %s. Follow it with 'gramme cluster watch %s'\n", text,
               (unsigned long long)cluster_number(state->status, "version"), cluster_text(state->status, "phase"),
               call->address.text);
    }
}

int cluster_commit(const struct cluster_call *call) {
    struct cluster_state state;
    if (strlen(call->words[0]) != DIGEST_DIGITS || strspn(call->words[0], "0123456789abcdef") != DIGEST_DIGITS) {
        return command_usage_error(call->command,
                                   "'%s' is not a valid DIGEST: copy it from the last line of 'gramme cluster plan'",
                                   call->words[0]);
    }
    int code = open_state(&state, call);
    if (code == EXIT_CODE_OK) {
        struct words words = begin("COMMIT");
        say(&words, call->words[0]);
        code = cluster_state_ask(&state, words.word, words.count, NULL);
    }
    code = code == EXIT_CODE_OK ? cluster_state_read(&state, false) : code;
    if (code == EXIT_CODE_OK) {
        tell_done(call, &state, "committed", "committed", true);
    }
    return finish(&state, code);
}

/* What is under way, if it can still be undone; else what is staged. */
int cluster_abort(const struct cluster_call *call) {
    struct cluster_state state;
    int code = open_state(&state, call);
    if (code != EXIT_CODE_OK) {
        return finish(&state, code);
    }
    bool is_staged = json_array_size(cluster_list(&state, "staged")) > 0;
    const char *phase = cluster_text(state.status, "phase");
    bool is_early = strcmp(phase, "gathering") == 0 || strcmp(phase, "joint") == 0;
    if (!is_staged && !is_early) {
        command_complain(call->command, "there is nothing to abort: nothing is staged, and %s",
                         cluster_is(state.status, "settled")
                             ? "no change is in progress"
                             : "the running change cannot be undone because reads already use the new replicas");
        return finish(&state, EXIT_CODE_FAILURE);
    }
    struct words words = begin(is_early ? "CHANGE" : "UNSTAGE");
    say(&words, is_early ? "ABORT" : "ALL");
    code = cluster_state_ask(&state, words.word, words.count, NULL);
    code = code == EXIT_CODE_OK ? cluster_state_read(&state, false) : code;
    if (code == EXIT_CODE_OK) {
        tell_done(call, &state, is_early ? "the change that was under way is aborted" : "what was staged is dropped",
                  is_early ? "aborted the running change" : "discarded the staged changes", is_early);
    }
    return finish(&state, code);
}
