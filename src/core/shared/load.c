#include "shared/load.h"

#include "base/mutant.h"
#include "shared/shard_state.h"
#include "wire/operations/operation_cost.h"

void load_init(struct shard *shard) {
    const struct shard_options *options = &shard->options;
    shard->load.budget = options->budget.step_bytes != 0 ? options->budget : budget_for(0, options->shard_count);
    run_queue_init(&shard->load.queue, &shard->moment.now, options->max_requests / 2 + 1);
    shard->load.queue.deadline_ms = options->deadline_ms;
    shard->load.queue.clock = MUTANT(NO_RUN_QUEUE) ? NULL : options->driver.clock;
    shard->load.queue.clock_self = options->driver.self;
    shard->load.share = LOAD_SHARE_WHOLE;
    shard->load.usual_ns = LOAD_USUAL_MS * NS_PER_MS;
    shard->load.window_ends = instant_after_ms(shard_now(shard), LOAD_WINDOW_MS);
}

/* ---- admission ---- */

bool load_step_is_full(const struct shard *shard) {
    return arena_bytes(&shard->scratch) > shard->load.budget.step_bytes;
}

bool load_output_is_backed_up(const struct shard *shard, const struct buffer *output) {
    enum { BACKLOG_BYTES_MIN = 8 * 1024 * 1024 };
    const struct memory_budget *budget = shard->load.budget.shared;
    return buffer_size(output) > BACKLOG_BYTES_MIN && budget != NULL &&
           buffer_size(output) > budget->tight_bytes / shard->options.shard_count;
}

static uint32_t working_requests(const struct shard *shard) {
    return shard->load.requests - shard->load.locks - shard->load.intent_parts;
}

bool load_is_crowded(const struct shard *shard) {
    return working_requests(shard) >= shard->options.max_requests / 2 || shard->load.bytes >= LOAD_BYTES_MOST / 2;
}

static bool has_room(const struct shard *shard, const struct operation *operation) {
    size_t bytes = operation->key.size + operation->value.size + operation->context.size;
    bool has_bytes = shard->load.bytes == 0 || shard->load.bytes + bytes <= LOAD_BYTES_MOST;
    return working_requests(shard) < shard->options.max_requests && has_bytes;
}

bool load_makes_room(const struct operation *operation) {
    return (operation->flags & OPERATION_ALLOWS_OOM) != 0 && key_is_internal(operation->key);
}

/* A command on a collection, or a script, may take away, and tells by itself if it does not
 * (coordinator/writes/batch.c). */
static bool brings_values(const struct operation *operation) {
    const bool may_not = (operation->flags & OPERATION_TOMBSTONE) != 0 || operation->kind == OPERATION_UPDATE ||
                         operation->kind == OPERATION_PROGRAM || operation->kind == OPERATION_LOCK ||
                         load_makes_room(operation);
    return operation->kind == OPERATION_RESTORE || (operation->flags & OPERATION_MAY_SKIP_READ) != 0 ||
           (operation_is(operation, TRAIT_WRITES_VALUE) && !may_not);
}

bool load_admits(struct shard *shard, const struct operation *operation) {
    bool fits_memory = !shard->load.memory_is_short || !brings_values(operation);
    /* Finishing a commit makes room, and an operator's operations are on no key. */
    bool is_always = operation_place(operation) != PLACE_COORDINATOR || operation->kind == OPERATION_MERGE ||
                     operation->kind == OPERATION_ASK_LEADER;
    bool is_admitted = is_always || (has_room(shard, operation) && fits_memory);
    shard->load.turned_away += is_admitted ? 0 : 1;
    return is_admitted;
}

static bool count_refusal(struct shard *shard, bool is_taken) {
    shard->load.refused += is_taken ? 0 : 1;
    return is_taken;
}

bool load_takes_put(struct shard *shard) {
    return count_refusal(shard, !shard->load.memory_is_short && shard->load.disk.level < SPACE_EXHAUSTED);
}

bool load_takes_handoff(struct shard *shard) {
    return count_refusal(shard, disk_space_takes_handoffs(&shard->load.disk));
}

/* An operation that does not fit goes to the next replica. A lock must not, or two transactions could hold the key. */
bool load_fits_disk(const struct shard *shard, const struct operation *operation) {
    return !load_disk_is_full(&shard->load) || operation->kind == OPERATION_LOCK || !brings_values(operation);
}

void load_began(struct shard *shard, size_t bytes) {
    shard->load.requests++;
    shard->load.bytes += bytes;
}

void load_ended(struct shard *shard, size_t bytes) {
    ENSURE(shard->load.requests > 0 && shard->load.bytes >= bytes);
    shard->load.requests--;
    shard->load.bytes -= bytes;
}

/* A shard that sends many cheap operations hears of the delay often enough from a sample of their results. */
uint32_t load_delay_to_report_us(struct shard *shard, const struct result *result) {
    enum { SAMPLE_PERIOD = 7 };
    struct load *load = &shard->load;
    const bool reports = load->queue.window.delay_ns > WINDOW_REPORTED_DELAY_NS &&
                         (++load->results_sent % SAMPLE_PERIOD == 0 || result_cost_ns(result) > COST_COMMAND_NS ||
                          load->queue.window.delay_ns > WINDOW_SEVERE_DELAY_NS);
    return (uint32_t)max_u64(result->delay_us, reports ? load->queue.window.delay_ns / NS_PER_US : 0);
}

/* ---- background ---- */

void load_asked(struct shard *shard) {
    shard->load.asked++;
}

/* A quantile by unequal steps: up 99 of a unit when above, down 1 when below, balances where 1 % lie above. */
static void observe_usual(struct load *load, uint64_t ns) {
    uint64_t unit = load->usual_ns / 512 + NS_PER_US;
    if (ns > load->usual_ns) {
        load->usual_ns += 99 * unit;
    } else if (load->usual_ns > unit) {
        load->usual_ns -= unit;
    }
}

/* Faster than a millisecond is never slow. */
static uint64_t slow_ns(const struct shard *shard) {
    uint64_t most_ns = shard->options.background_latency_ms * NS_PER_MS;
    uint64_t usual_ns = shard->load.usual_ns + shard->load.usual_ns / 2;
    uint64_t least_ns = NS_PER_MS;
    usual_ns = usual_ns < least_ns ? least_ns : usual_ns;
    return usual_ns < most_ns ? usual_ns : most_ns;
}

void load_measured(struct shard *shard, uint64_t ns) {
    struct load *load = &shard->load;
    load->timed++;
    load->very_slow += ns > LOAD_VERY_SLOW_MS * NS_PER_MS ? 1 : 0;
    load->ended++;
    load->asked++;
    load->slow += ns > slow_ns(shard) ? 1 : 0;
    if (load->quiet >= 2 && ring_phase(shard->ring) == RING_REST) {
        observe_usual(load, ns);
    }
}

/* Too few operations to speak of a hundredth: then one slow one is enough. Who is slow with the least of work besides
 * has another reason: what is usual is then found anew, little by little. */
void load_beat(struct shard *shard) {
    struct load *load = &shard->load;
    run_queue_tick(&load->queue);
    if (shard_now(shard).ns < load->window_ends.ns) {
        return;
    }
    bool is_slow = load->slow > 0 && (uint64_t)load->slow * 100 >= load->ended;
    if (is_slow && load->share == 1 && load->usual_ns < shard->options.background_latency_ms * NS_PER_MS) {
        load->usual_ns += load->usual_ns / 16;
    }
    uint32_t share = is_slow ? load->share / 2 : load->share * 2;
    load->share = share == 0 ? 1 : share > LOAD_SHARE_WHOLE ? LOAD_SHARE_WHOLE : share;
    load->is_idle = load->asked == 0;
    load->quiet++;
    load->ended = 0;
    load->slow = 0;
    load->asked = 0;
    load->window_ends = instant_after_ms(shard_now(shard), LOAD_WINDOW_MS);
}

uint32_t load_scan_records(const struct shard *shard) {
    enum { IDLE_FACTOR = 16 };
    return shard->options.scan_records * (shard->load.is_idle ? IDLE_FACTOR : 1);
}

uint32_t load_share(const struct shard *shard, uint32_t budget) {
    uint32_t share = (uint32_t)((uint64_t)budget * shard->load.share / LOAD_SHARE_WHOLE);
    return share == 0 ? 1 : share;
}

uint64_t load_rest_ns(struct shard *shard, enum load_steps steps, uint64_t took_ns) {
    struct load *load = &shard->load;
    uint64_t most_ns = LOAD_REST_MOST_MS * NS_PER_MS;
    uint64_t parts = steps != LOAD_REGION_SYNC && load->is_idle ? 1 : (uint64_t)steps;
    load->quiet = 0;
    if (took_ns > most_ns) {
        return most_ns;
    }
    uint64_t share =
        load->share > LOAD_MOVING_SHARE_MIN || steps == LOAD_BOOTSTRAP_SOURCE ? load->share : LOAD_MOVING_SHARE_MIN;
    uint64_t rest_ns = took_ns * parts * LOAD_SHARE_WHOLE / share - took_ns;
    return rest_ns < most_ns ? rest_ns : most_ns;
}

/* ---- for those who look ---- */

void load_figures(const struct shard *shard, const struct figure_list *list) {
    const struct load *load = &shard->load;
    figure_level(list, VIEW("gramme_requests_now"), load->requests);
    figure_level(list, VIEW("gramme_request_bytes_now"), load->bytes);
    figure_level(list, VIEW("gramme_overloaded_shards"), run_queue_is_overloaded(&load->queue) ? 1 : 0);
    figure_count(list, VIEW("gramme_requests_timed"), load->timed);
    figure_count(list, VIEW("gramme_requests_failed"), load->failed);
    figure_count(list, VIEW("gramme_requests_slow"), load->very_slow);
    figure_count(list, VIEW("gramme_requests_turned_away"), load->turned_away + load->queue.refused);
    figure_level(list, VIEW("gramme_clients_queued"), load->queue.waiting.flows.size);
    figure_count(list, VIEW("gramme_queue_waits"), load->queue.admitted_late);
    figure_count(list, VIEW("gramme_queue_wait_us"), load->queue.waited_ns / NS_PER_US);
    figure_most(list, VIEW("gramme_work_window_us"), load->queue.window.size_ns / NS_PER_US);
    figure_most(list, VIEW("gramme_shard_delay_us"), load->queue.window.delay_ns / NS_PER_US);
    figure_count(list, VIEW("gramme_puts_refused_for_memory"), load->refused);
    figure_most(list, VIEW("gramme_background_share"), load->share);
    figure_most(list, VIEW("gramme_usual_latency_us"), load->usual_ns / NS_PER_US);
}
