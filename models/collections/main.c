/* collection-model [--seeds N] [--from SEED] [--verbose] [--mutant NAME | --mutants]
 *
 * Runs the model of world.h. With --mutants, it breaks each rule in turn and requires that some seed notices. */
#ifndef GRAMME_MUTANTS /* the linter runs without the build's definitions */
#define GRAMME_MUTANTS
#endif

#include "world.h"

#include "sim/mutants.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { STEPS = 700, HEALING_ROUNDS = 9 };

/* Each rate is in hundredths of the steps. */
struct plan {
    struct workload workload;
    uint32_t write_rate;
    uint32_t loss_percent;
    uint32_t crash_rate;
    bool has_one_writer;
    bool loses_data;
    bool flushes;
    bool heals;
};

void fail(struct world *world, const char *why) {
    world->failure = world->failure != NULL ? world->failure : why;
}

void say(const struct world *world, const char *format, ...) {
    if (world->is_verbose) {
        va_list arguments;
        va_start(arguments, format);
        printf("%4u ", world->step);
        vprintf(format, arguments);
        putchar('\n');
        va_end(arguments);
    }
}

static struct plan draw_plan(struct world *world) {
    struct plan plan = {.workload = {.weights = {[COMMAND_SET] = 6, [COMMAND_REMOVE] = 3}}};
    static const enum value_type kinds[] = {VALUE_FIELD, VALUE_FIELD, VALUE_SCORE, VALUE_SCORE,
                                            VALUE_ITEM,  VALUE_ENTRY, VALUE_MEMBER};
    enum value_type kind = kinds[pick(world, sizeof(kinds) / sizeof(kinds[0]))];
    bool may_count = kind == VALUE_FIELD || kind == VALUE_SCORE;
    plan.workload.kind = kind - KIND_FIRST;
    plan.workload.names = pick(world, 2) == 0 ? NAMES : 2;
    plan.workload.changes_kind = pick(world, 4) == 0;
    plan.workload.weights[COMMAND_SET_AFTER] = pick(world, 3) * 3;
    plan.workload.weights[COMMAND_INCREMENT] = may_count ? pick(world, 3) * 10 * (1 + pick(world, 2) * 4) : 0;
    plan.workload.weights[COMMAND_TRIM] = kind == VALUE_ITEM || kind == VALUE_ENTRY ? 2 : 0;
    plan.workload.weights[COMMAND_DEL] = pick(world, 2);
    plan.workload.weights[COMMAND_EXPIRE] = pick(world, 3) * 3;
    plan.write_rate = 2 + pick(world, 10);
    plan.loss_percent = pick(world, 4) * 12;
    plan.crash_rate = pick(world, 3);
    plan.has_one_writer = pick(world, 3) == 0;
    plan.loses_data = pick(world, 2) == 0;
    plan.flushes = pick(world, 4) == 0;
    plan.heals = pick(world, 2) == 0;
    return plan;
}

static void begin_step(struct world *world) {
    arena_reset(&world->scratch);
    world->step++;
}

static void finish_background_work(struct world *world, uint32_t node) {
    for (bool has_work = true; has_work && world->failure == NULL;) {
        begin_step(world);
        struct orset *set = node_open_prepared(world, node);
        if (set != NULL) {
            (void)node_commit(world, node, set);
        }
        node_tidy(world, node);
        client_write_resets(world, node);
        struct orset_header *header = &node_open(world, node)->header;
        has_work = set == NULL || header->forest.garbage.value != 0 || header->jobs[ORSET_JOB_DROP].size > 0 ||
                   header->roots[ORSET_EXPIRED_SPARE].size > 0 || header->jobs[ORSET_JOB_RESETS].size > 0 ||
                   (world->nodes[node].must_fetch & MUST_SCRUB) != 0;
    }
}

/* The first `delayed` messages stay in flight. */
static void deliver_everything(struct world *world, uint32_t delayed) {
    while ((world->message_count > delayed || world->transfer_count > 0) && world->failure == NULL) {
        begin_step(world);
        if (world->message_count > delayed) {
            network_deliver(world, delayed, false);
        } else {
            network_advance_catch_up(world, 0);
        }
    }
}

/* Every replica catches up from every node. That lets a stable point advance by one proof. */
static void heal(struct world *world, bool loses_messages, uint32_t delayed) {
    say(world, "the cluster heals");
    world->message_count = loses_messages ? 0 : world->message_count;
    for (uint32_t node = 0; node < NODES; node++) {
        world->nodes[node].floor = world->floor;
        finish_background_work(world, node);
    }
    deliver_everything(world, delayed);
    for (uint32_t pair = 0; pair < 2 * NODES * REPLICAS; pair++) {
        network_start_catch_up(world, NODES - 1 - pair / REPLICAS % NODES, pair % REPLICAS);
        deliver_everything(world, delayed);
        finish_background_work(world, pair % REPLICAS);
        node_sync(world, pair % REPLICAS);
    }
    network_drop_hint(world);
    stable_point_advance(world);
}

static void inject_fault(struct world *world, const struct plan *plan) {
    uint32_t choice = pick(world, 6);
    if ((choice == 0 || choice == 5) && plan->flushes) {
        say(world, "a flush begins");
        world->floor = hybrid_time_of_wall(node_now(world, pick(world, NODES)));
        for (uint32_t node = 0; node < NODES; node++) {
            world->floor =
                world->nodes[node].floor.value > world->floor.value ? world->nodes[node].floor : world->floor;
        }
        world->figures->flushes++;
    } else if (choice == 1 && plan->loses_data && world->may_lose_data) {
        node_wipe(world, pick(world, REPLICAS));
        world->may_lose_data = false;
    } else if (choice <= 4 && choice > 1 && plan->loses_data && world->may_lose_data) {
        node_damage(world, pick(world, REPLICAS));
        world->may_lose_data = nodes_have_all_data(world);
    }
}

static void run_background(struct world *world, const struct plan *plan, uint32_t node) {
    world->nodes[node].floor = world->floor;
    node_tidy(world, node);
    client_write_resets(world, node);
    network_drop_hint(world);
    stable_point_advance(world);
    uint32_t delayed = pick(world, 2) == 0 ? world->message_count : 0;
    for (uint32_t rounds = plan->heals && pick(world, 6) == 0 ? 1 + pick(world, 4) : 0; rounds > 0; rounds--) {
        heal(world, delayed == 0 && pick(world, 2) == 0, delayed);
    }
}

static void run_network(struct world *world, const struct plan *plan, uint32_t choice) {
    if (choice < 35 && world->message_count > 0) {
        uint32_t place = pick(world, world->message_count);
        if (pick(world, 100) < plan->loss_percent) {
            network_drop(world, place);
        } else {
            network_deliver(world, place, pick(world, 6) == 0);
        }
    } else if (choice >= 35 && choice < 39) {
        network_start_catch_up(world, pick(world, NODES), pick(world, REPLICAS));
    } else if (choice >= 39 && world->transfer_count > 0) {
        uint32_t place = pick(world, world->transfer_count);
        (pick(world, 30) == 0 ? network_end_catch_up : network_advance_catch_up)(world, place);
    }
}

static void run_step(struct world *world, const struct plan *plan) {
    uint32_t choice = pick(world, 100);
    uint32_t node = pick(world, NODES);
    begin_step(world);
    world->now.ms++;
    if (choice < plan->write_rate) {
        uint32_t coordinator = pick(world, 10) == 0 ? FALLBACK : pick(world, REPLICAS);
        client_write(world, plan->has_one_writer && pick(world, 8) != 0 ? 0 : coordinator, &plan->workload);
    } else if (choice < 70) {
        run_network(world, plan, choice);
    } else if (choice < 73) {
        network_start_read(world);
    } else if (choice < 82 && world->read_count > 0) {
        network_advance_read(world, pick(world, world->read_count));
    } else if (choice < 84) {
        client_take_token(world, node, &plan->workload);
    } else if (choice < 93) {
        node_sync(world, node);
    } else if (choice < 97) {
        run_background(world, plan, node);
    } else if (choice < 97 + plan->crash_rate) {
        node_crash(world, node);
    } else if (choice == 99) {
        inject_fault(world, plan);
    }
}

/* A write's deltas stay in flight while its writer ends and the collection is deleted. They must hold back the stable
 * points that would forget the writer. */
static void delay_last_deltas(struct world *world, const struct plan *plan) {
    client_write(world, 0, &plan->workload);
    node_sync(world, 0);
    node_crash(world, 0);
    uint32_t delayed = world->message_count;
    heal(world, false, delayed);
    client_write(world, 1, &(struct workload){.weights = {[COMMAND_DEL] = 1}, .names = 1});
    for (uint32_t round = 0; round < HEALING_ROUNDS && world->failure == NULL; round++) {
        heal(world, false, delayed);
    }
}

static const char *run_seed(uint64_t seed, bool is_verbose, struct figures *figures) {
    struct world *world = calloc(1, sizeof(*world));
    ENSURE(world != NULL);
    rng_init(&world->rng, seed);
    world->arena = (struct arena){0};
    world->scratch = (struct arena){0};
    world->figures = figures;
    world->is_verbose = is_verbose;
    world->now.ms = 1000000;
    uint32_t node_bytes = pick(world, 4) == 0 ? 1024 : 32 + pick(world, 64);
    world->limits = (struct forest_limits){node_bytes, node_bytes, node_bytes};
    world->step_bytes = pick(world, 2) == 0 ? 1 + pick(world, 600) : 1000000;
    world->keeps_single_ttl = seed % 3 == 0;
    world->may_wait = true;
    world->may_lose_data = true;
    bool has_skew = pick(world, 2) == 0;
    for (uint32_t node = 0; node < NODES; node++) {
        world->nodes[node].skew_ms = has_skew ? pick(world, 60) : 0;
        node_start(world, node, NULL);
    }
    struct plan plan = draw_plan(world);
    for (uint32_t step = 0; step < STEPS && world->failure == NULL; step++) {
        run_step(world, &plan);
    }
    world->may_wait = false;
    bool delays_deltas = pick(world, 10) == 0;
    if (delays_deltas) {
        delay_last_deltas(world, &plan);
    }
    for (uint32_t round = 0; round < HEALING_ROUNDS && world->failure == NULL; round++) {
        heal(world, round == 0 && !delays_deltas, 0);
    }
    if (world->failure == NULL) {
        deliver_everything(world, 0);
        check_end(world);
    }
    while (world->transfer_count > 0) {
        network_end_catch_up(world, 0);
    }
    const char *failure = world->failure;
    buffer_release(&world->compared[0]);
    buffer_release(&world->compared[1]);
    arena_release(&world->arena);
    arena_release(&world->scratch);
    free(world);
    return failure;
}

struct options {
    uint64_t seeds;
    uint64_t from;
    bool is_verbose;
    bool tries_mutants;
};

/* Stops at the first seed that fails. */
static const char *run_seeds(const struct options *options, struct figures *figures, uint64_t *ret_seed) {
    const char *failure = NULL;
    for (uint64_t i = 0; i < options->seeds && failure == NULL; i++) {
        *ret_seed = options->from + i;
        failure = run_seed(*ret_seed, options->is_verbose, figures);
    }
    return failure;
}

static int try_mutants(const struct options *options) {
    uint32_t found = 0;
    for (int mutant = MUTANT_MODEL_FIRST; mutant < MUTANT_MODEL_END; mutant++) {
        struct figures figures = {0};
        uint64_t seed = 0;
        mutant_active = (enum mutant)mutant;
        const char *failure = run_seeds(options, &figures, &seed);
        printf("%s %-32s seed %" PRIu64 ": %s\n", failure != NULL ? "ok  " : "FAIL", mutant_name(mutant_active), seed,
               failure != NULL ? failure : "nothing was found");
        (void)fflush(stdout);
        found += failure != NULL ? 1 : 0;
    }
    uint32_t missed = MUTANT_MODEL_END - MUTANT_MODEL_FIRST - found;
    printf("%u passed, %u failed\n", found, missed);
    return missed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

static int try_rules(const struct options *options) {
    struct figures figures = {0};
    uint64_t seed = 0;
    const char *failure = run_seeds(options, &figures, &seed);
#define PRINT_FIGURE(name) printf("%-20s %" PRIu64 "\n", #name, figures.name);
    FIGURES(PRINT_FIGURE)
    if (failure != NULL) {
        printf("FAIL seed %" PRIu64 ": %s\n", seed, failure);
    }
    printf("%d passed, %d failed\n", failure == NULL, failure != NULL);
    return failure == NULL ? EXIT_SUCCESS : EXIT_FAILURE;
}

int main(int count, char **arguments) {
    struct options options = {.seeds = 1000, .from = 1};
    for (int i = 1; i < count; i++) {
        const char *flag = arguments[i];
        struct view value = view_of_string(i + 1 < count ? arguments[i + 1] : "");
        if (strcmp(flag, "--verbose") == 0) {
            options.is_verbose = true;
        } else if (strcmp(flag, "--mutants") == 0) {
            options.tries_mutants = true;
        } else if ((strcmp(flag, "--seeds") == 0 && view_to_uint64(value, &options.seeds)) ||
                   (strcmp(flag, "--from") == 0 && view_to_uint64(value, &options.from)) ||
                   (strcmp(flag, "--mutant") == 0 && value.size > 0 && mutant_find(arguments[i + 1], &mutant_active))) {
            i++;
        } else {
            (void)fputs("usage: collection-model [--seeds N] [--from SEED] [--verbose] [--mutant NAME | --mutants]\n",
                        stderr);
            return 2;
        }
    }
    return options.tries_mutants ? try_mutants(&options) : try_rules(&options);
}
