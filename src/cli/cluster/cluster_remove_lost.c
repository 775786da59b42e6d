/* gramme cluster remove-lost: removes all unreachable members, even if they are a majority. The survivors declare them
 * dead (admin/forced_removal.h), and an ordinary change then takes them out of the ring. If the command is
 * interrupted between the two steps, running it again does the second. `region remove --lost` first checks that the
 * unreachable members are exactly one region. */
#include "cli/cluster/cluster_call.h"
#include "cli/cluster/findings.h"
#include "cli/units.h"
#include "server/system/clock.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <uv.h>

enum { DIGEST_TEXT_SIZE = 17, POLL_MS = 100, WORDS_MAX = 3 + 2 * LIMIT_MEMBERS };

struct loss {
    json_t *lost; /* arrays of members, as in the status */
    json_t *remaining;
    uint32_t replica_count;
    uint32_t partitions_by_copies[ALL_REPLICAS_MAX + 1]; /* by the number of replicas that remain */
    char digest[DIGEST_TEXT_SIZE];                       /* of the membership log and the lost members */
};

/* ---- the preview ---- */

static void assess(const struct cluster_state *state, const struct ring *ring, struct loss *loss) {
    const json_t *members = cluster_list(state, "members");
    bool remains[2 * LIMIT_MEMBERS] = {false};
    uint64_t digest = ring_digest(ring).low;
    FOR_EACH(member, members) {
        struct node_id id;
        struct member_index index;
        if (member_is_dead(member) || member_is_unreachable(member)) {
            json_array_append(loss->lost, member);
            digest = hash64(view_of_string(cluster_text(member, "id")), digest);
        } else if (node_id_from_text(cluster_text(member, "id"), &id) && ring_find_member(ring, id, &index)) {
            json_array_append(loss->remaining, member);
            remains[index.value] = true;
        }
    }
    (void)snprintf(loss->digest, sizeof(loss->digest), "%016" PRIx64, digest);
    for (uint32_t partition = 0; partition < ring_partition_count(ring); partition++) {
        struct member_index replicas[ALL_REPLICAS_MAX];
        loss->replica_count = ring_all_replicas(ring, (struct partition){(uint16_t)partition}, replicas);
        uint32_t copies = 0;
        for (uint32_t i = 0; i < loss->replica_count; i++) {
            copies += remains[replicas[i].value] ? 1 : 0;
        }
        loss->partitions_by_copies[copies]++;
    }
}

static void print_members(const char *heading, const json_t *members) {
    puts(heading);
    FOR_EACH(member, members) {
        printf("  %.8s  %s, zone %s\n", cluster_text(member, "id"), cluster_text(member, "client"),
               cluster_text(member, "zone"));
    }
}

static void print_last_lags(const struct cluster_state *state) {
    FOR_EACH(link, cluster_list(state, "region-links")) {
        const char *from = cluster_text(link, "from");
        const char *to = cluster_text(link, "to");
        if (cluster_number(cluster_region_named(state->status, from), "reachable") == 0 &&
            strcmp(to, cluster_text(state->status, "region")) == 0) {
            bool is_known = json_is_integer(json_object_get(link, "last-lag-ms"));
            const struct unit_text lag = units_of_ms(cluster_number(link, "last-lag-ms"));
            printf("  When region %s last reported, its lag to %s was %s. It may have accepted writes since.\n", from,
                   to, is_known ? lag.text : "unknown");
        }
    }
}

static void print_lost_majority(const struct cluster_state *state) {
    FOR_EACH(finding, cluster_list(state, "findings")) {
        if (finding_is(finding, FINDING_NO_MAJORITY) || finding_is(finding, FINDING_NO_READ_QUORUM) ||
            finding_is(finding, FINDING_PARTITIONS_UNAVAILABLE)) {
            puts(
                "  WARNING: some partitions have no majority without these members. Their keys can go back to earlier\n"
                "  values, so ids and locks can be granted again.");
            return;
        }
    }
}

static void print_preview(const struct cluster_call *call, const struct cluster_state *state, const struct loss *loss) {
    print_members("These members would be removed for good:", loss->lost);
    print_members("These members would remain, and need disk space for all the data:", loss->remaining);
    puts("\nWhat may be lost:");
    if (loss->partitions_by_copies[0] > 0) {
        printf("  %u partitions have NO replica left. Their keys are lost, unless you restore a backup afterwards.\n",
               loss->partitions_by_copies[0]);
    }
    for (uint32_t copies = 1; copies < loss->replica_count; copies++) {
        if (loss->partitions_by_copies[copies] > 0) {
            printf("  %u partitions have %u of %u replicas left.\n", loss->partitions_by_copies[copies], copies,
                   loss->replica_count);
        }
    }
    print_last_lags(state);
    print_lost_majority(state);
    printf("  Writes, deletes and changes of users that reached only the removed members are lost, even if they\n"
           "  were acknowledged. These are the last ones before the failure, and any that the remaining members\n"
           "  had not caught up on.\n"
           "\n"
           "WARNING: make sure that the removed members are switched off. If they are only cut off by the network,\n"
           "they keep accepting writes until they reach a remaining member, and all those writes are lost.\n"
           "Never run this command on both sides: they would go on as two clusters that cannot be joined again.\n"
           "\n"
           "Nothing has changed yet. This cannot be undone. To go ahead, run:\n");
    if (call->is_lost) {
        printf("  gramme cluster region remove %s --lost", call->words[0]);
    } else {
        printf("  gramme cluster remove-lost");
    }
    printf(" --confirm %s %s\n", loss->digest, call->address.text);
}

static void print_preview_json(const struct loss *loss) {
    json_t *partitions = json_array();
    for (uint32_t copies = 0; copies <= loss->replica_count; copies++) {
        json_array_append_new(partitions, json_integer(loss->partitions_by_copies[copies]));
    }
    json_t *preview = json_pack("{s:s, s:O, s:O, s:o}", "digest", loss->digest, "lost", loss->lost, "remaining",
                                loss->remaining, "partitions-by-replicas-left", partitions);
    cluster_print_json(preview);
}

/* ---- the removal ---- */

/* Writes `change ID` for each member that matches, and returns the number of words. */
static size_t list_changes(const struct cluster_state *state, bool (*matches)(const json_t *member), struct view change,
                           struct view *ret_words) {
    const json_t *members = cluster_list(state, "members");
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(members) && i < LIMIT_MEMBERS; i++) {
        if (matches(json_array_get(members, i))) {
            ret_words[count++] = change;
            ret_words[count++] = view_of_string(cluster_text(json_array_get(members, i), "id"));
        }
    }
    return count;
}

static bool all_are_declared_dead(const struct cluster_state *state, const json_t *lost) {
    FOR_EACH(before, lost) {
        const json_t *member = cluster_member(state, cluster_text(before, "id"));
        if (member != NULL && !member_is_dead(member)) {
            return false;
        }
    }
    return true;
}

static int declare_dead(struct cluster_state *state, const json_t *lost) {
    struct view words[WORDS_MAX] = {VIEW("GRAMME.MEMBERS"), VIEW("CHANGE"), VIEW("FORCE")};
    const size_t count = list_changes(state, member_is_unreachable, VIEW("DEAD"), words + 3);
    const int64_t deadline_ms = clock_now_ms() + CLUSTER_COMMIT_TIMEOUT_MS;
    int code = count > 0 ? cluster_state_ask(state, words, 3 + count, NULL) : EXIT_CODE_OK;
    while (code == EXIT_CODE_OK && !all_are_declared_dead(state, lost)) {
        if (clock_now_ms() > deadline_ms) {
            return command_fail(state->command, "the remaining members did not all agree in time, but may still do so: "
                                                "check 'gramme cluster status', and run 'remove-lost' again");
        }
        uv_sleep(POLL_MS);
        code = cluster_state_read(state, false);
    }
    return code;
}

static int wait_for_change(const struct cluster_call *call, struct cluster_state *state) {
    int code = cluster_state_read(state, false);
    return code == EXIT_CODE_OK ? cluster_watch(call) : code;
}

static int take_out_of_ring(const struct cluster_call *call, struct cluster_state *state) {
    struct view words[WORDS_MAX] = {VIEW("GRAMME.MEMBERS"), VIEW("CHANGE")};
    int code = cluster_is(state->status, "settled") ? EXIT_CODE_OK : wait_for_change(call, state);
    const size_t count = code == EXIT_CODE_OK ? list_changes(state, member_is_dead, VIEW("LEAVE"), words + 2) : 0;
    if (count > 0) {
        code = cluster_state_ask(state, words, 2 + count, NULL);
        code = code == EXIT_CODE_OK ? wait_for_change(call, state) : code;
    }
    return code;
}

static int remove_members(const struct cluster_call *call, struct cluster_state *state, const struct loss *loss) {
    if (strcasecmp(call->confirmation, loss->digest) != 0) {
        return command_fail(call->command,
                            "that digest does not match the members that are unreachable now; nothing was "
                            "done. Run the command without --confirm to review them");
    }
    int code = declare_dead(state, loss->lost);
    if (code != EXIT_CODE_OK) {
        return code;
    }
    code = take_out_of_ring(call, state);
    if (code != EXIT_CODE_OK) {
        command_complain(call->command, "the lost members were declared dead: run 'remove-lost' again to remove them");
    } else if (!call->json && call->is_lost) {
        printf("Removed region %s. To build it again, create new nodes and run 'gramme cluster region add'.\n",
               call->words[0]);
    } else if (!call->json) {
        puts("Removed the lost members. Next, add new nodes with 'gramme init --join' and 'gramme cluster join'.");
    }
    return code;
}

static int check_lost_region(const struct cluster_state *state, const char *name) {
    const json_t *region = cluster_find_region(state, name);
    if (region == NULL) {
        return EXIT_CODE_FAILURE;
    }
    if (cluster_number(region, "reachable") > 0) {
        return command_fail(
            state->command,
            "region %s still has reachable members; nothing was done. Remove it without --lost, or remove "
            "only the unreachable members with 'gramme cluster remove-lost'",
            name);
    }
    FOR_EACH(member, cluster_list(state, "members")) {
        if (member_is_unreachable(member) &&
            strcmp(cluster_text(member, "region"), cluster_text(region, "name")) != 0) {
            return command_fail(
                state->command,
                "all remaining members must take part, but %s is unreachable too; nothing was done. Start "
                "it, or remove all unreachable members with 'gramme cluster remove-lost'",
                cluster_text(member, "client"));
        }
    }
    return EXIT_CODE_OK;
}

int cluster_remove_lost(const struct cluster_call *call) {
    struct loss loss = {.lost = json_array(), .remaining = json_array()};
    int code = call->is_lost ? check_lost_region(call->state, call->words[0]) : EXIT_CODE_OK;
    code = code == EXIT_CODE_OK ? cluster_read_log(call->state) : code;
    if (code == EXIT_CODE_OK) {
        assess(call->state, call->state->ring, &loss);
        if (json_array_size(loss.lost) == 0) {
            command_complain(call->command, "there is nothing to remove: all members are reachable");
            code = EXIT_CODE_FAILURE;
        } else if (call->confirmation != NULL) {
            code = remove_members(call, call->state, &loss);
        } else if (call->json) {
            print_preview_json(&loss);
        } else {
            print_preview(call, call->state, &loss);
        }
    }
    json_decref(loss.lost);
    json_decref(loss.remaining);
    return code;
}
