#include "cli/cluster/cluster_call.h"
#include "cli/login.h"
#include "cli/cluster/wait_healthy.h"

#include <stddef.h>
#include <stdio.h>
#include <string.h>

enum { WAIT_S = 60, WAIT_S_MOST = 86400, WEIGHT_MAX = 1000, DIGEST_DIGITS = 16 };

static int run_wait_healthy(const struct cluster_call *call) {
    return wait_healthy(call->command, &call->address, call->is_local ? MEMBERS_LOCAL : MEMBERS_ALL, call->timeout_s,
                        call->json);
}

static int check_number(const struct cluster_call *call, const char *word, const char *rule, uint64_t max) {
    uint64_t number;
    return word == NULL || (view_to_uint64(view_of_string(word), &number) && number >= 1 && number <= max)
               ? EXIT_CODE_OK
               : command_usage_error(call->command, "%s from 1 to %d, not '%s'", rule, (int)max, word);
}

static int check_weight(const struct cluster_call *call) {
    return check_number(call, call->words[1], "the weight must be a number", WEIGHT_MAX);
}

static int check_replicas(const struct cluster_call *call) {
    return check_number(call, call->words[0], "the number of replicas must be", LIMIT_REPLICAS);
}

static int check_region(const struct cluster_call *call) {
    if (!call->is_lost && !region_name_is_valid(call->words[0])) {
        return command_usage_error(call->command, "'%s' is not valid: " REGION_NAME_RULE, call->words[0]);
    }
    return check_number(call, call->words[1], "the number of replicas must be", LIMIT_REPLICAS);
}

static int check_digest(const struct cluster_call *call) {
    if (strlen(call->words[0]) != DIGEST_DIGITS || strspn(call->words[0], "0123456789abcdef") != DIGEST_DIGITS) {
        return command_usage_error(call->command,
                                   "'%s' is not a valid DIGEST: copy it from the last line of 'gramme cluster plan'",
                                   call->words[0]);
    }
    return EXIT_CODE_OK;
}

struct subcommand {
    const char *name;
    const char *words[CLUSTER_WORDS_MOST]; /* that it takes before the address; NULL: no more */
    int (*run)(const struct cluster_call *call);
    int (*check)(const struct cluster_call *call); /* of the words, before connecting; may be NULL */
    enum cluster_among among;                      /* where the first word names a node; 0: it names none */
    bool waits;                                    /* takes --timeout */
    bool may_be_local;                             /* takes --local */
    bool may_be_of_dead;                           /* takes --dead */
    bool needs_confirmation;                       /* takes --confirm */
    bool may_be_of_lost;                           /* takes --lost, and then --confirm */
    bool may_remove_region;                        /* takes --discard-tables */
    bool takes_node_out;                           /* a repeat finds that its node has left */
};

static const struct subcommand subcommands[] = {
    {.name = "status", .run = cluster_status},
    {.name = "ring", .run = cluster_ring},
    {.name = "check", .run = cluster_check},
    {.name = "acknowledge-loss", .run = cluster_acknowledge_loss},
    {.name = "finish-upgrade", .run = cluster_finish_upgrade},
    {.name = "join", .words = {"NODE"}, .run = cluster_join, .among = AMONG_WAITING},
    {.name = "leave", .words = {"NODE"}, .run = cluster_leave, .among = AMONG_MEMBERS, .takes_node_out = true},
    {.name = "replace",
     .words = {"OLD", "NEW"},
     .run = cluster_replace,
     .among = AMONG_MEMBERS,
     .may_be_of_dead = true,
     .takes_node_out = true},
    {.name = "weight", .words = {"NODE", "N"}, .run = cluster_weight, .check = check_weight, .among = AMONG_MEMBERS},
    {.name = "zone", .words = {"NODE", "ZONE"}, .run = cluster_zone, .among = AMONG_MEMBERS},
    {.name = "replicas", .words = {"N"}, .run = cluster_replicas, .check = check_replicas},
    {.name = "mark-down", .words = {"NODE"}, .run = cluster_mark_down, .among = AMONG_MEMBERS, .takes_node_out = true},
    {.name = "remove", .words = {"NODE"}, .run = cluster_remove, .among = AMONG_MEMBERS, .takes_node_out = true},
    {.name = "remove-lost", .run = cluster_remove_lost, .needs_confirmation = true},
    {.name = "region name", .words = {"NAME"}, .run = cluster_region_name, .check = check_region},
    {.name = "region add", .words = {"NAME", "REPLICAS"}, .run = cluster_region_add, .check = check_region},
    {.name = "region replicas", .words = {"NAME", "N"}, .run = cluster_region_replicas, .check = check_region},
    {.name = "region remove",
     .words = {"NAME"},
     .run = cluster_region_remove,
     .check = check_region,
     .may_be_of_lost = true,
     .may_remove_region = true},
    {.name = "plan", .run = cluster_plan},
    {.name = "commit", .words = {"DIGEST"}, .run = cluster_commit, .check = check_digest, .may_remove_region = true},
    {.name = "abort", .run = cluster_abort},
    {.name = "drain", .run = cluster_drain},
    {.name = "watch", .run = cluster_watch},
    {.name = "wait-healthy", .run = run_wait_healthy, .waits = true, .may_be_local = true},
    {.name = "safe-to-stop", .run = cluster_safe_to_stop, .waits = true},
};

enum { SUBCOMMAND_COUNT = sizeof(subcommands) / sizeof(subcommands[0]) };

static const struct subcommand *find_subcommand(const struct command *command, const char *name) {
    const char *names[SUBCOMMAND_COUNT + 1] = {NULL};
    for (size_t i = 0; i < SUBCOMMAND_COUNT; i++) {
        if (strcmp(subcommands[i].name, name) == 0) {
            return &subcommands[i];
        }
        names[i] = subcommands[i].name;
    }
    (void)command_unknown_subcommand(command, name, names);
    return NULL;
}

/* The words behind the subcommand's name, and after them where to ask. */
static int take_words(const struct subcommand *subcommand, const char *const *words, size_t count,
                      const struct option *login, struct cluster_call *call) {
    size_t at = 0;
    for (size_t i = 0; i < CLUSTER_WORDS_MOST && subcommand->words[i] != NULL; i++) {
        if (at == count) {
            return command_usage_error(call->command, "'%s' is missing its argument %s", subcommand->name,
                                       subcommand->words[i]);
        }
        call->words[i] = words[at++];
    }
    if (at + 1 < count) {
        return command_usage_error(call->command, "unexpected argument '%s'", words[at + 1]);
    }
    return login_read(call->command, at < count ? words[at] : NULL, login, &call->address);
}

static int run_with_state(const struct subcommand *subcommand, struct cluster_call call) {
    struct cluster_state state;
    cluster_state_init(&state, call.command, &call.address);
    call.state = &state;
    int code = subcommand->check != NULL ? subcommand->check(&call) : EXIT_CODE_OK;
    code = code == EXIT_CODE_OK ? cluster_state_read(&state, false) : code;
    if (code == EXIT_CODE_OK && subcommand->takes_node_out && cluster_member_has_left(&state, call.words[0])) {
        code =
            command_fail(call.command, "there is nothing left to do: %s has already left the cluster", call.words[0]);
    }
    if (code == EXIT_CODE_OK && subcommand->among != 0) {
        call.node = cluster_find(&state, call.words[0], subcommand->among);
        code = call.node != NULL ? code : EXIT_CODE_FAILURE;
    }
    code = code == EXIT_CODE_OK ? subcommand->run(&call) : code;
    cluster_state_release(&state);
    return code;
}

static int check_options(const struct subcommand *subcommand, const struct cluster_call *call, bool has_timeout) {
    const struct command *command = call->command;
    if (has_timeout && !subcommand->waits) {
        return command_usage_error(command,
                                   "--timeout can only be used with 'wait-healthy' and 'safe-to-stop', not with '%s'",
                                   subcommand->name);
    }
    if (call->is_local && !subcommand->may_be_local) {
        return command_usage_error(command, "--local can only be used with 'wait-healthy', not with '%s'",
                                   subcommand->name);
    }
    if (call->is_lost && !subcommand->may_be_of_lost) {
        return command_usage_error(command, "--lost can only be used with 'region remove'; see also 'remove-lost'");
    }
    if (call->confirmation != NULL && !subcommand->needs_confirmation && !call->is_lost) {
        return command_usage_error(command, "--confirm can only be used with 'remove-lost' and 'region remove --lost'");
    }
    if (call->is_dead && !subcommand->may_be_of_dead) {
        return command_usage_error(
            command, "--dead can only be used with 'replace'; for a dead member, see also 'remove' and 'mark-down'");
    }
    if (call->discards_tables && !subcommand->may_remove_region) {
        return command_usage_error(command, "--discard-tables can only be used with 'region remove' and 'commit'");
    }
    return EXIT_CODE_OK;
}

static int run_cluster(const struct command *command, int argc, char **argv) {
    struct option options[] = {{"--timeout", NULL}, {"--confirm", NULL}, LOGIN_OPTIONS, {NULL, NULL}};
    const char *words[CLUSTER_WORDS_MOST + 3];
    size_t count;
    struct cluster_call call = {.command = command, .address = address_default(), .timeout_s = WAIT_S};
    login_take_flag(&argc, argv);
    call.json = options_take_flag(&argc, argv, "--json");
    call.is_dead = options_take_flag(&argc, argv, "--dead");
    call.is_lost = options_take_flag(&argc, argv, "--lost");
    call.is_local = options_take_flag(&argc, argv, "--local");
    call.discards_tables = options_take_flag(&argc, argv, "--discard-tables");
    enum options_status parsed =
        options_parse(command, options, argc, argv, words, sizeof(words) / sizeof(words[0]), &count);
    if (parsed != OPTIONS_OK) {
        return parsed == OPTIONS_HELP ? EXIT_CODE_OK : EXIT_CODE_USAGE;
    }
    if (count == 0) {
        return command_usage_error(command, "a subcommand is missing, for example 'gramme cluster status'");
    }
    char name[64];
    size_t name_words = strcmp(words[0], "region") == 0 ? 2 : 1;
    if (count < name_words) {
        return command_usage_error(command, "'region' must be followed by name, add, replicas or remove");
    }
    if (name_words == 2) {
        (void)snprintf(name, sizeof(name), "region %s", words[1]);
        words[0] = name;
    }
    const struct subcommand *subcommand = find_subcommand(command, words[0]);
    if (subcommand == NULL) {
        return EXIT_CODE_USAGE;
    }
    int code = take_words(subcommand, words + name_words, count - name_words, &options[2], &call);
    if (code != EXIT_CODE_OK) {
        return code;
    }
    call.confirmation = options[1].value;
    code = check_options(subcommand, &call, options[0].value != NULL);
    if (code != EXIT_CODE_OK) {
        return code;
    }
    if (!option_number(command, &options[0], 0, WAIT_S_MOST, &call.timeout_s)) {
        return EXIT_CODE_USAGE;
    }
    return subcommand->waits ? subcommand->run(&call) : run_with_state(subcommand, call);
}

/* The help is longer than the 4,095 bytes that ISO C guarantees for a string. */
__extension__ const struct command command_cluster = {
    .name = "cluster",
    .arguments = "status | ring | check | watch | plan | abort [--json] [HOST:PORT]\n"
                 "       gramme cluster join | leave | remove | mark-down NODE [--json] [HOST:PORT]\n"
                 "       gramme cluster replace OLD NEW [--dead] [--json] [HOST:PORT]\n"
                 "       gramme cluster weight NODE N [--json] [HOST:PORT]\n"
                 "       gramme cluster zone NODE ZONE [--json] [HOST:PORT]\n"
                 "       gramme cluster replicas N [--json] [HOST:PORT]\n"
                 "       gramme cluster region (name | remove) NAME [--json] [HOST:PORT]\n"
                 "       gramme cluster region (add | replicas) NAME N [--json] [HOST:PORT]\n"
                 "       gramme cluster region remove NAME --lost [--confirm DIGEST] [HOST:PORT]\n"
                 "       gramme cluster commit DIGEST [--json] [HOST:PORT]\n"
                 "       gramme cluster remove-lost [--confirm DIGEST] [--json] [HOST:PORT]\n"
                 "       gramme cluster drain | acknowledge-loss [--json] [HOST:PORT]\n"
                 "       gramme cluster finish-upgrade [--json] [HOST:PORT]\n"
                 "       gramme cluster safe-to-stop [--timeout S] [--json] [HOST:PORT]\n"
                 "       gramme cluster wait-healthy [--timeout S] [--local] [--json] [HOST:PORT]",
    .summary = "show the cluster's health, and add or remove members",
    .help = "HOST:PORT is the client address of any member. The default is the node that the\n"
            "package runs on this machine, or else 127.0.0.1:7001. NODE, OLD and NEW are a\n"
            "node's id, at least its first four digits, or its client address; the host alone\n"
            "is enough if it runs only one node. --json prints JSON on one line.\n"
            "\n"
            "To inspect the cluster:\n"
            "\n"
            "  status            show each member as this node sees it, warnings, and any\n"
            "                    staged or running change\n"
            "  check             ask every member for problems, such as unreachable or slow\n"
            "                    members, full disks, expiring certificates and ignored\n"
            "                    settings, and whether it agrees on the membership\n"
            "  ring              draw how the partitions are spread over the members; with\n"
            "                    --json, list the replicas of each partition\n"
            "  safe-to-stop      wait until the node at HOST:PORT can be stopped without\n"
            "                    costing a partition its quorum. Replicas that are down,\n"
            "                    full, failed, impaired or catching up do not count.\n"
            "                    After --timeout seconds (default 60), fail and show why.\n"
            "  wait-healthy      wait until the cluster is in sync: all members are ready\n"
            "                    and reach each other, no hints are waiting, and each has\n"
            "                    compared its data with the other replicas since it started.\n"
            "                    After --timeout seconds (default 60), fail and show why.\n"
            "                    With --local, wait only for the region of HOST:PORT.\n"
            "  acknowledge-loss  clear the findings data-lost and majority-lost.\n"
            "                    To get the data back, restore a backup.\n"
            "\n"
            "After every member runs the new release:\n"
            "\n"
            "  finish-upgrade    raise the cluster version. The cluster then refuses older\n"
            "                    releases, and can no longer be rolled back.\n"
            "\n"
            "To change the membership, first stage one or more changes:\n"
            "\n"
            "  join              add a node that was started with a seed of this cluster and\n"
            "                    is waiting to join\n"
            "  leave             let a running member hand off its partitions and stop\n"
            "  replace           let the waiting node NEW take the place of OLD; add --dead\n"
            "                    if OLD will never come back\n"
            "  remove            declare an unreachable member dead and take it out\n"
            "  mark-down         declare an unreachable member dead, so that nothing waits\n"
            "                    for it; remove or replace it later\n"
            "  weight            set a member's relative share of the data, 1 to 1000\n"
            "  zone              move a member to another zone\n"
            "  replicas          set the number of replicas of each partition, 1 to 7\n"
            "  region name       make a cluster without regions the first region\n"
            "  region add        create a region with N replicas of each partition, from the\n"
            "                    waiting nodes whose zones begin with NAME/\n"
            "  region replicas   set the number of replicas in one region\n"
            "  region remove     let all members of a region hand off their data and stop;\n"
            "                    delete its replicas of global tables first. If that cannot\n"
            "                    be checked, this and commit need --discard-tables.\n"
            "\n"
            "Then review the changes and apply them together:\n"
            "\n"
            "  plan              show the staged changes, the data that they would move, and\n"
            "                    the DIGEST that identifies this plan\n"
            "  commit            apply the plan, unless it has changed since it was shown\n"
            "  watch             follow the running change until it ends; interrupting watch\n"
            "                    does not stop the change\n"
            "  abort             discard the staged changes, and undo the running change,\n"
            "                    which is possible until the new replicas have their data\n"
            "\n"
            "To shrink the cluster in one step, for example from a stop hook:\n"
            "\n"
            "  drain             let the node at HOST:PORT leave, and wait until it has handed\n"
            "                    off its data. Waits for other changes first, and refuses to\n"
            "                    leave fewer members than replicas.\n"
            "\n"
            "If so many members are gone for good that 'remove' cannot work:\n"
            "\n"
            "  remove-lost       list the unreachable members, what may be lost with them,\n"
            "                    and a DIGEST; with --confirm DIGEST, remove them all. This\n"
            "                    needs no majority, and cannot be undone.\n"
            "                    'region remove NAME --lost' does this for one whole region.\n"
            "\n"
            "The columns of status, which leaves out those that are empty:\n"
            "\n"
            "  status            reachable, relayed (through another member), not responding,\n"
            "                    unreachable (once that has lasted), or declared dead (by an\n"
            "                    operator); during a change also joining or leaving\n"
            "  last seen         when this node last heard from a silent member\n"
            "  weight            the member's relative share of the data\n"
            "  partitions        how many partitions it stores\n"
            "  to copy           partitions that it still has to fetch or verify\n"
            "  to hand off       partitions that it still has to pass to other members\n"
            "  lag               the age of the oldest write that the other region lacks\n"
            "  backlog           the size of the writes that it lacks\n" LOGIN_HELP "\n"
            "Exit codes: 0 success (status: all members respond; check: no problem found),\n"
            "1 unhealthy or refused, 2 usage error, 4 the node is unreachable.\n",
    .run = run_cluster,
};
