#include "cli/cluster/cluster_call.h"
#include "base/numbers.h"
#include "cli/remote/remote.h"
#include "cli/units.h"
#include "ring/keyspace.h"
#include "ring/plan.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { SHORT_ID = 8 };

struct planning {
    const struct cluster_call *call;
    struct cluster_state *state;
    struct ring *before;
    struct ring *after;
    struct plan *plans[LIMIT_REGIONS]; /* by region; NULL where there are no members before or after */
    struct plan total;      /* only the counts of what moves, the problems, and the highest number of replicas */
    uint64_t replica_bytes; /* of one partition, about; 0: nobody told */
    json_t *keyspaces;      /* of which quorums would not meet: prefix, read-quorum, write-quorum */
};

/* ---- how much there is ---- */

/* Partitions are taken for equally large: hashes deal keys out evenly. */
static void estimate(struct planning *planning) {
    uint64_t bytes = 0;
    uint64_t replicas = 0;
    FOR_EACH(member, cluster_list(planning->state, "members")) {
        char *text =
            cluster_is(member, "reachable") ? member_information(member, "persistence", CLUSTER_TIMEOUT_MS).text : NULL;
        if (text != NULL) {
            bytes += information_number(text, "gramme_storage_memory_bytes", 0) +
                     information_number(text, "gramme_storage_file_bytes", 0);
            replicas += cluster_number(member, "replicas");
            free(text);
        }
    }
    planning->replica_bytes = replicas == 0 ? 0 : bytes / replicas;
}

/* ---- quorums ---- */

static bool is_linearizable(const struct resp_reply *keyspace) {
    return view_equal(reply_field(keyspace, "consistency")->text, VIEW("linearizable"));
}

static int64_t quorum_after(const struct resp_reply *keyspace, const char *name, int64_t replicas) {
    const struct resp_reply *quorum = reply_field(keyspace, name);
    return quorum->kind == RESP_REPLY_INTEGER ? quorum->integer : majority_of((uint32_t)replicas);
}

/* Keyspaces whose reads and writes would not meet in one replica of the ring to be, R + W <= n. */
static void find_keyspaces(struct planning *planning) {
    struct cluster_state *state = planning->state;
    const struct view words[] = {VIEW("GRAMME.KEYSPACES"), VIEW("WITHDEFAULTS")};
    const struct resp_reply *reply = NULL;
    int64_t owners = planning->total.after.replica_count;
    planning->keyspaces = json_array();
    if (!client_ask(&state->client, words, 2, CLUSTER_TIMEOUT_MS, &reply) || reply->kind != RESP_REPLY_ARRAY) {
        return;
    }
    for (size_t i = 1; i < reply->count; i++) {
        const struct resp_reply *keyspace = &reply->items[i];
        int64_t reads = quorum_after(keyspace, "read-quorum", owners);
        int64_t writes = quorum_after(keyspace, "write-quorum", owners);
        if (reads + writes <= owners && keyspace->count > 1 && !is_linearizable(keyspace)) {
            json_array_append_new(planning->keyspaces,
                                  json_pack("{s:s%, s:I, s:I}", "prefix", (const char *)keyspace->items[1].text.data,
                                            keyspace->items[1].text.size, "read-quorum", (json_int_t)reads,
                                            "write-quorum", (json_int_t)writes));
        }
    }
}

/* The plan's minimum is for even shares. A join within a zone leaves them uneven, and so moves fewer. */
static uint32_t first_owned_minimum(const struct plan *plan) {
    return (uint32_t)min_u64(plan->first_owned_least, plan->first_owned_moved);
}

static void add_to_total(struct plan *total, const struct plan *plan) {
    total->replicas_moved += plan->replicas_moved;
    total->replicas_least += plan->replicas_least;
    total->replicas_dropped += plan->replicas_dropped;
    total->first_owned_moved += plan->first_owned_moved;
    total->first_owned_least += first_owned_minimum(plan);
    total->bytes_moved += plan->bytes_moved;
    total->bytes_known = plan->bytes_known;
    if (plan->after.replica_count > total->after.replica_count) {
        total->after.replica_count = plan->after.replica_count;
    }
    for (int problem = 0; problem < PLAN_PROBLEM_COUNT; problem++) {
        total->before.problems[problem] += plan->before.problems[problem];
        total->after.problems[problem] += plan->after.problems[problem];
    }
}

static void make_plans(struct planning *planning) {
    uint32_t partitions = ring_partition_count(planning->before);
    uint64_t *bytes = calloc(partitions, sizeof(*bytes));
    ENSURE(bytes != NULL);
    for (uint32_t i = 0; i < partitions; i++) {
        bytes[i] = planning->replica_bytes;
    }
    for (struct region region = {0}; region.value < ring_region_count(planning->after); region.value++) {
        struct ring *before = cluster_region_ring(planning->before, region);
        struct ring *after = cluster_region_ring(planning->after, region);
        struct plan **plan = &planning->plans[region.value];
        if (before != NULL || after != NULL) {
            *plan = plan_new(before, after, planning->replica_bytes > 0 ? bytes : NULL);
            add_to_total(&planning->total, *plan);
        }
        ring_free(before);
        ring_free(after);
    }
    free(bytes);
}

/* ---- text ---- */

static struct unit_text size_of(const struct plan *plan, uint64_t bytes) {
    return plan->bytes_known ? units_of_bytes(bytes) : (struct unit_text){"unknown"};
}

static void print_change(const json_t *change) {
    const char *kind = cluster_text(change, "change");
    if (strcmp(kind, "replicas") == 0) {
        printf("  %-8s of each partition: %" PRIu64 "\n", kind, cluster_number(change, "replicas"));
        return;
    }
    if (strcmp(kind, "region") == 0) {
        printf("  %-8s %s, replicas of each partition: %" PRIu64 "\n", kind, cluster_text(change, "name"),
               cluster_number(change, "replicas"));
        return;
    }
    printf("  %-8s %.*s", kind, SHORT_ID, cluster_text(change, "id"));
    if (strcmp(kind, "zone") == 0) {
        printf("  to %s", cluster_text(change, "zone"));
    } else if (cluster_text(change, "client")[0] != '\0') {
        printf("  %s, zone %s, weight %" PRIu64, cluster_text(change, "client"), cluster_text(change, "zone"),
               cluster_number(change, "weight"));
    } else if (strcmp(kind, "weight") == 0) {
        printf("  to %" PRIu64, cluster_number(change, "weight"));
    }
    if (cluster_text(change, "replaces")[0] != '\0') {
        printf(", replacing %.*s", SHORT_ID, cluster_text(change, "replaces"));
    }
    printf("%s\n", cluster_is(change, "within-zone") ? "; relieves only its zone, because disk space is short" : "");
}

/* The dead first, as it will be done. */
static void print_changes(const struct planning *planning) {
    for (int are_dead = 1; are_dead >= 0; are_dead--) {
        FOR_EACH(change, cluster_list(planning->state, "staged")) {
            if (are_dead == (strcmp(cluster_text(change, "change"), "dead") == 0)) {
                print_change(change);
            }
        }
    }
}

static void print_members(const struct plan *plan) {
    int width = 12;
    for (size_t i = 0; i < plan->member_count; i++) {
        int length = (int)strlen(plan->members[i].record.zone);
        width = length > width ? length : width;
    }
    printf("%-10s%-23s%-*s%13s%15s%17s%7s%7s%12s\n", "member", "address", width, "zone", "weight", "first-owned",
           "replicas", "gains", "loses", "receives");
    for (size_t i = 0; i < plan->member_count; i++) {
        const struct plan_member *member = &plan->members[i];
        char id[NODE_ID_TEXT_SIZE];
        char weight[32];
        char first[32];
        char replicas[32];
        node_id_to_text(member->record.id, id);
        (void)snprintf(weight, sizeof(weight), "%u -> %u", member->before.weight, member->after.weight);
        (void)snprintf(first, sizeof(first), "%u -> %u", member->before.first_owned, member->after.first_owned);
        (void)snprintf(replicas, sizeof(replicas), "%u -> %u", member->before.replicas, member->after.replicas);
        printf("%-10.*s%-23s%-*s%13s%15s%17s%7u%7u%12s\n", SHORT_ID, id, member->record.client_address, width,
               member->record.zone, weight, first, replicas, member->replicas_gained, member->replicas_lost,
               size_of(plan, member->bytes_gained).text);
    }
}

static void print_spread(const char *when, const struct plan_cluster *cluster) {
    const struct plan_spread *first = &cluster->first_owned;
    const struct plan_spread *replicas = &cluster->replicas;
    printf("balance %s: first replica of %u (weight %u) to %u (weight %u) partitions, stores %u (weight %u) to %u "
           "(weight %u)\n",
           when, first->least.count, first->least.weight, first->most.count, first->most.weight, replicas->least.count,
           replicas->least.weight, replicas->most.count, replicas->most.weight);
}

static void print_problems(const struct plan *plan) {
    for (int problem = 0; problem < PLAN_PROBLEM_COUNT; problem++) {
        uint32_t before = plan->before.problems[problem];
        uint32_t after = plan->after.problems[problem];
        if (after > 0) {
            printf("WARNING: %u partitions %s (before the change: %u)\n", after,
                   plan_problem_text((enum plan_problem)problem), before);
        }
    }
}

/* All regions have the same quorums. */
static void print_small_region(const struct planning *planning, const struct plan *plan) {
    const uint32_t replicas = plan->after.replica_count;
    const uint32_t quorum = majority_of(planning->total.after.replica_count);
    if (replicas > majority_of(replicas) && replicas <= quorum) {
        printf("WARNING: the default quorums would be %u, a majority of the largest region, so this region could not "
               "serve by itself while one of its %u replicas is down\n",
               quorum, replicas);
    }
}

static void print_keyspaces(const struct planning *planning) {
    FOR_EACH(keyspace, planning->keyspaces) {
        uint32_t owners = planning->total.after.replica_count;
        const char *prefix = cluster_text(keyspace, "prefix");
        printf("WARNING: keyspace '%s' would read %" PRIu64 " and write %" PRIu64
               " of %u replicas, so a read may miss the last write. Raise its quorums before you commit:\n"
               "  redis-cli ... GRAMME.KEYSPACE SET '%s' read-quorum majority write-quorum majority\n",
               prefix, cluster_number(keyspace, "read-quorum"), cluster_number(keyspace, "write-quorum"), owners,
               prefix);
    }
}

/* Members that the change would wait for: not those that it declares dead, which nothing waits for. */
static json_t *away_of(const struct planning *planning) {
    json_t *away = json_array();
    FOR_EACH(member, cluster_list(planning->state, "members")) {
        bool is_awaited = !member_is_dead(member);
        FOR_EACH(change, cluster_list(planning->state, "staged")) {
            is_awaited = is_awaited && !(strcmp(cluster_text(change, "change"), "dead") == 0 &&
                                         strcmp(cluster_text(change, "id"), cluster_text(member, "id")) == 0);
        }
        if (is_awaited && !cluster_is(member, "reachable")) {
            json_array_append(away, member);
        }
    }
    return away;
}

/* During a change not all members vote, so only the commit can find out. */
static bool lacks_majority(const struct cluster_state *state) {
    size_t voters = 0;
    size_t reachable = 0;
    FOR_EACH(member, cluster_list(state, "members")) {
        voters += member_is_dead(member) ? 0 : 1;
        reachable += cluster_is(member, "reachable") ? 1 : 0;
    }
    return 2 * reachable <= voters && cluster_is(state->status, "settled");
}

static void print_away(const struct planning *planning) {
    if (lacks_majority(planning->state)) {
        printf("WARNING: this plan cannot be committed without a majority of the members: start those that are "
               "unreachable, or run 'gramme cluster remove-lost' if they are gone for good\n");
        return;
    }
    json_t *away = away_of(planning);
    FOR_EACH(member, away) {
        printf("WARNING: %s %.*s is unreachable, and the change would wait for it: start it first, or run 'gramme "
               "cluster remove' or 'mark-down' if it will never come back\n",
               cluster_text(member, "client"), SHORT_ID, cluster_text(member, "id"));
    }
    json_decref(away);
}

static void print_moves(const struct plan *plan) {
    print_members(plan);
    printf("\n%u partition replicas will be copied (minimum possible: %u) and %u dropped; data to transfer: about %s\n",
           plan->replicas_moved, plan->replicas_least, plan->replicas_dropped, size_of(plan, plan->bytes_moved).text);
    printf("%u partitions will get a new first replica (minimum possible: %u)\n", plan->first_owned_moved,
           first_owned_minimum(plan));
    print_spread("before", &plan->before);
    print_spread("after ", &plan->after);
}

static void print_region(const struct planning *planning, const char *name, const struct plan *plan) {
    if (plan_is_empty(plan)) {
        printf("Region %s: no data moves.\n", name);
    } else if (plan->before.member_count == 0) {
        printf("Region %s is added. One copy of the data crosses to it: about %s before compression.\n", name,
               size_of(plan, planning->replica_bytes * plan->partition_count).text);
        print_members(plan);
    } else if (plan->after.member_count == 0) {
        printf("Region %s is removed. Its members hand off what the other regions lack, and stop.\n", name);
        print_members(plan);
    } else {
        printf("Region %s:\n", name);
        print_moves(plan);
    }
}

static void print_plan(const struct planning *planning) {
    const char *digest = cluster_text(planning->state->status, "digest");
    printf("Changes staged on membership version %" PRIu64 ":\n", cluster_number(planning->state->status, "version"));
    print_changes(planning);
    for (struct region region = {0}; region.value < LIMIT_REGIONS; region.value++) {
        const struct plan *plan = planning->plans[region.value];
        if (plan == NULL) {
            continue;
        }
        printf("\n");
        if (ring_has_regions(planning->after)) {
            print_region(planning, ring_region_name(planning->after, region), plan);
        } else {
            print_moves(plan);
        }
        print_problems(plan);
        print_small_region(planning, plan);
    }
    print_keyspaces(planning);
    print_away(planning);
    if (!cluster_is(planning->state->status, "settled")) {
        printf("Another change is in progress. Wait for it with 'gramme cluster watch' before you commit.\n");
    }
    printf("\n"
           "Nothing has changed yet. To apply this plan, run:\n"
           "  gramme cluster commit %s %s\n",
           digest, planning->call->address.text);
}

/* ---- JSON ---- */

static json_t *part_of(const struct plan_part *part) {
    return json_pack("{s:b, s:I, s:I, s:I}", "present", part->present, "weight", (json_int_t)part->weight,
                     "first-owned", (json_int_t)part->first_owned, "replicas", (json_int_t)part->replicas);
}

static json_t *member_of(const struct plan *plan, const struct plan_member *member) {
    char id[NODE_ID_TEXT_SIZE];
    node_id_to_text(member->record.id, id);
    json_t *value = json_pack(
        "{s:s, s:s, s:s, s:o, s:o, s:I, s:I, s:I, s:I}", "id", id, "client", member->record.client_address, "zone",
        member->record.zone, "before", part_of(&member->before), "after", part_of(&member->after), "replicas-gained",
        (json_int_t)member->replicas_gained, "replicas-lost", (json_int_t)member->replicas_lost, "first-owned-gained",
        (json_int_t)member->first_owned_gained, "first-owned-lost", (json_int_t)member->first_owned_lost);
    if (plan->bytes_known) {
        json_object_set_new(value, "bytes-gained", json_integer((json_int_t)member->bytes_gained));
        json_object_set_new(value, "bytes-lost", json_integer((json_int_t)member->bytes_lost));
    }
    return value;
}

static json_t *problems_of(const struct plan_cluster *cluster) {
    return json_pack("{s:I, s:I, s:I}", "few-members", (json_int_t)cluster->problems[PLAN_FEW_MEMBERS], "few-zones",
                     (json_int_t)cluster->problems[PLAN_FEW_ZONES], "zones-missed",
                     (json_int_t)cluster->problems[PLAN_ZONES_MISSED]);
}

static void print_json(const struct planning *planning) {
    const struct plan *plan = &planning->total;
    const json_t *status = planning->state->status;
    json_t *members = json_array();
    for (struct region region = {0}; region.value < LIMIT_REGIONS; region.value++) {
        const struct plan *part = planning->plans[region.value];
        for (size_t i = 0; part != NULL && i < part->member_count; i++) {
            json_t *member = member_of(part, &part->members[i]);
            if (ring_has_regions(planning->after)) {
                json_object_set_new(member, "region", json_string(ring_region_name(planning->after, region)));
            }
            json_array_append_new(members, member);
        }
    }
    json_t *whole = json_pack(
        "{s:s, s:I, s:b, s:O, s:I, s:I, s:I, s:I, s:I, s:o, s:o, s:o}", "digest", cluster_text(status, "digest"),
        "version", (json_int_t)cluster_number(status, "version"), "settled", cluster_is(status, "settled"), "staged",
        json_object_get(status, "staged"), "replicas-moved", (json_int_t)plan->replicas_moved, "replicas-least",
        (json_int_t)plan->replicas_least, "replicas-dropped", (json_int_t)plan->replicas_dropped, "first-owned-moved",
        (json_int_t)plan->first_owned_moved, "first-owned-least", (json_int_t)first_owned_minimum(plan),
        "problems-before", problems_of(&plan->before), "problems-after", problems_of(&plan->after), "members", members);
    json_object_set(whole, "keyspaces-without-overlap", planning->keyspaces);
    json_object_set_new(whole, "out-of-reach", away_of(planning));
    if (plan->bytes_known) {
        json_object_set_new(whole, "bytes-moved", json_integer((json_int_t)plan->bytes_moved));
    }
    cluster_print_json(whole);
}

/* ---- the whole ---- */

static int plan_staged(struct planning *planning) {
    struct cluster_state *state = planning->state;
    if (json_array_size(cluster_list(state, "staged")) == 0) {
        return command_fail(planning->call->command,
                            "nothing is staged; stage a change with 'gramme cluster join', "
                            "'leave', 'replace', 'weight', 'zone', 'replicas', 'region' or 'remove'");
    }
    int code = cluster_read_log(state);
    planning->before = state->ring;
    if (code == EXIT_CODE_OK && membership_lamport(&state->log) != cluster_number(state->status, "version")) {
        return command_fail(planning->call->command, "the membership changed while the plan was being made: try again");
    }
    code = code == EXIT_CODE_OK ? cluster_after(state, &state->log, &planning->after) : code;
    if (code != EXIT_CODE_OK) {
        return code;
    }
    estimate(planning);
    make_plans(planning);
    find_keyspaces(planning);
    return EXIT_CODE_OK;
}

int cluster_plan(const struct cluster_call *call) {
    struct planning planning = {.call = call, .state = call->state};
    int code = plan_staged(&planning);
    if (code == EXIT_CODE_OK && call->json) {
        print_json(&planning);
    } else if (code == EXIT_CODE_OK) {
        print_plan(&planning);
    }
    for (size_t i = 0; i < LIMIT_REGIONS; i++) {
        plan_free(planning.plans[i]);
    }
    json_decref(planning.keyspaces);
    ring_free(planning.after);
    return code;
}
