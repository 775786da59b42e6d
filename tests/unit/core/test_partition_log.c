/* A partition's log and its receipts. Random changes go to a leader's log, to a follower that now and then starts again
 * from an image, and to a model that keeps everything in arrays. */
#include "consensus/log.h"

#include "base/numbers.h"
#include "base/rng.h"
#include "budget.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { SEEDS = 60, CHANGES = 250, ORIGINS = 3, REQUESTS = 64, OWN_PARTITION = 5, PENDING_MAX = CHANGES };

/* ---- the model ---- */

struct model_receipt {
    uint8_t body; /* 0: there is no receipt */
    bool is_pinned;
    bool was_ever_added;
};

struct model_origin {
    bool is_listed;
    uint64_t horizon;
    uint32_t reached; /* its latest request so far */
    struct model_receipt receipts[REQUESTS];
};

/* A request, by the indexes of its origin and of its number. */
struct name {
    uint32_t origin;
    uint32_t request;
};

struct model_entry {
    uint64_t index;
    uint64_t epoch;
    bool has_writes, has_receipt, is_alone;
    struct name transaction, client;
};

struct model {
    uint64_t index, floor, time, latest;
    struct model_origin origins[ORIGINS];
    struct model_entry entries[PENDING_MAX], prepared[PENDING_MAX];
    size_t entry_count, prepared_count;
};

/* Two origins are shards of one process, and the third has the same numbers as the first. */
static struct attempt_id id_of(struct name name) {
    return (struct attempt_id){1 + name.origin / 2, (name.request + 1ULL) * LIMIT_SHARDS + name.origin % 2};
}

static uint64_t model_horizon(const struct model *model, uint32_t origin) {
    return model->origins[origin].is_listed ? model->origins[origin].horizon : model->floor;
}

static void model_raise_horizon(struct model *model, uint32_t origin, uint64_t number, bool drops_pins) {
    struct model_origin *own = &model->origins[origin];
    own->horizon = max_u64(model_horizon(model, origin), number);
    own->is_listed = true;
    for (uint32_t i = 0; i < REQUESTS && id_of((struct name){origin, i}).number <= number; i++) {
        if (drops_pins || !own->receipts[i].is_pinned) {
            own->receipts[i] = (struct model_receipt){.was_ever_added = own->receipts[i].was_ever_added};
        }
    }
}

static void model_add_receipt(struct model *model, struct name name, uint8_t body, bool is_pinned) {
    struct model_receipt *receipt = &model->origins[name.origin].receipts[name.request];
    model_raise_horizon(model, name.origin, 0, false);
    if (receipt->body == 0 && (is_pinned || id_of(name).number > model_horizon(model, name.origin))) {
        *receipt = (struct model_receipt){body, is_pinned, true};
    }
}

/* Each request leaves the three before it open. */
static uint64_t lowest_open_of(struct name name) {
    return id_of((struct name){name.origin, name.request < 3 ? 0 : name.request - 3}).number;
}

static void model_add_client(struct model *model, const struct model_entry *entry) {
    if (entry->has_receipt) {
        model_raise_horizon(model, entry->client.origin, lowest_open_of(entry->client) - 1, true);
        model_add_receipt(model, entry->client, 'r', false);
    }
}

static void model_append(struct model *model, struct model_entry entry) {
    entry.index = model->index;
    if (entry.has_writes) {
        model->entries[model->entry_count++] = entry;
    }
}

static size_t model_find_prepared(const struct model *model, struct name name) {
    size_t i = 0;
    while (i < model->prepared_count && !attempt_id_equal(id_of(model->prepared[i].transaction), id_of(name))) {
        i++;
    }
    return i;
}

static void model_decide(struct model *model, struct name name, bool commits) {
    const size_t i = model_find_prepared(model, name);
    if (!commits) {
        model_add_receipt(model, name, COMMIT_RECEIPT_ABORTED, false);
    }
    if (i == model->prepared_count) {
        return;
    }
    const struct model_entry entry = model->prepared[i];
    memmove(&model->prepared[i], &model->prepared[i + 1], (--model->prepared_count - i) * sizeof(entry));
    if (commits) {
        model_add_receipt(model, name, COMMIT_RECEIPT_COMMITTED, !entry.is_alone);
        model_add_client(model, &entry);
        model_append(model, entry);
    }
}

static void model_drop_origin(struct model *model, uint32_t origin) {
    for (uint32_t i = 0; i < REQUESTS; i++) {
        if (model->origins[origin].receipts[i].body != 0) {
            return;
        }
    }
    model->floor = max_u64(model->floor, model_horizon(model, origin));
    model->origins[origin].is_listed = false;
}

static void model_apply(struct model *model, const struct log_change *change, struct model_entry entry) {
    const struct name name = entry.transaction;
    struct model_receipt *receipt = &model->origins[name.origin].receipts[name.request];
    entry.index = ++model->index;
    if (change->kind == LOG_WRITE || change->kind == LOG_PREPARE) {
        model->latest = max_u64(model->latest, change->latest.value);
    }
    if (change->kind == LOG_WRITE) {
        model_add_client(model, &entry);
        model_append(model, entry);
    } else if (change->kind == LOG_PREPARE) {
        model_raise_horizon(model, name.origin, lowest_open_of(name) - 1, true);
        model->prepared[model->prepared_count++] = entry;
    } else if (change->kind == LOG_COMMIT || change->kind == LOG_ABORT) {
        model_decide(model, name, change->kind == LOG_COMMIT);
    } else if (change->kind == LOG_UNPIN) {
        receipt->is_pinned = false;
        receipt->body = id_of(name).number > model_horizon(model, name.origin) ? receipt->body : 0;
    } else if (change->kind == LOG_FORGET) {
        model_raise_horizon(model, name.origin, id_of(name).number, false);
    } else if (change->kind == LOG_DROP_ORIGIN) {
        model_drop_origin(model, name.origin);
    } else {
        model->time = max_u64(model->time, change->time.ms);
    }
}

/* ---- comparing ---- */

static void assert_same_receipts(const struct partition_log *log, const struct model *model) {
    for (uint32_t i = 0; i < ORIGINS * REQUESTS; i++) {
        const struct name name = {i / REQUESTS, i % REQUESTS};
        const struct model_receipt *expected = &model->origins[name.origin].receipts[name.request];
        const struct log_receipt *receipt = log_receipts_find(&log->receipts, id_of(name));
        const uint64_t horizon = log_receipts_horizon(&log->receipts, log->head.floor, id_of(name));
        assert_true(!expected->was_ever_added || receipt != NULL || id_of(name).number <= horizon);
        assert_int_equal(horizon, model_horizon(model, name.origin));
        assert_int_equal(receipt != NULL ? receipt->body.data[0] : 0, expected->body);
        assert_int_equal(receipt != NULL && receipt->pin.size > 0, expected->is_pinned);
    }
}

static void assert_same(const struct partition_log *log, const struct model *model) {
    const struct log_entry *entry = NULL;
    uint64_t oldest_epoch = UINT64_MAX;
    assert_true(log->head.index == model->index && log->head.floor == model->floor);
    assert_true(log->head.time.ms == model->time && log->head.latest.value == model->latest);
    assert_int_equal(partition_log_count(log), model->entry_count + model->prepared_count);
    assert_int_equal(partition_log_has_entries(log), partition_log_count(log) > 0);
    for (size_t i = 0; (entry = partition_log_next(log, entry)) != NULL; i++) {
        const bool is_prepared = i >= model->entry_count;
        const struct model_entry *expected =
            is_prepared ? &model->prepared[i - model->entry_count] : &model->entries[i];
        assert_true(entry->index == expected->index && entry->change.epoch == expected->epoch);
        assert_true(view_equal(entry->change.writes, expected->has_writes ? VIEW("\1k\1d") : (struct view){0}));
        assert_int_equal(partition_log_find_prepared(log, entry->change.id) == entry, is_prepared);
        assert_true(!is_prepared || !expected->has_receipt ||
                    partition_log_prepares_receipt(log, id_of(expected->client)));
        oldest_epoch = min_u64(oldest_epoch, expected->epoch);
    }
    assert_int_equal(partition_log_oldest_epoch(log), oldest_epoch);
    assert_same_receipts(log, model);
}

/* ---- logs ---- */

struct replica_log {
    struct blobs blobs;
    struct log_memory memory;
    struct partition_log log;
};

static void replica_log_init(struct replica_log *own) {
    blobs_init(&own->blobs);
    own->memory = (struct log_memory){.blobs = &own->blobs};
    map_init(&own->memory.origins, 0);
    partition_log_init(&own->log, &own->memory, (struct partition){OWN_PARTITION});
}

static void replica_log_release(struct replica_log *own) {
    partition_log_replace(&own->log, &(struct log_image){0}, (struct instant){0});
    assert_true(own->blobs.bytes_in_use == 0 && own->memory.receipt_bytes == 0 && own->memory.origins.size == 0);
    map_release(&own->memory.origins);
    blobs_release(&own->blobs);
}

/* The bytes end here, so the log must have copied them. */
static void apply(struct partition_log *log, const struct log_change *change) {
    struct buffer bytes = {0};
    struct log_change decoded;
    log_change_write(&bytes, change);
    assert_true(log_change_decode(buffer_view(&bytes), &decoded));
    partition_log_apply(log, &decoded, buffer_view(&bytes), (struct instant){1});
    memset(bytes.data, 0, bytes.end);
    buffer_release(&bytes);
}

static void copy_by_image(struct partition_log *to, const struct partition_log *from) {
    struct buffer original = {0};
    struct buffer copy = {0};
    struct log_image image;
    partition_log_encode(from, &original);
    assert_true(log_image_decode(buffer_view(&original), &image));
    partition_log_replace(to, &image, (struct instant){2});
    partition_log_encode(to, &copy);
    assert_true(view_equal(buffer_view(&original), buffer_view(&copy)));
    buffer_release(&original);
    buffer_release(&copy);
}

/* ---- random changes ---- */

/* Requests arrive somewhat out of order, and some of them twice. */
static struct name random_name(struct rng *rng, struct model *model) {
    const uint32_t origin = (uint32_t)rng_below(rng, ORIGINS);
    uint32_t *reached = &model->origins[origin].reached;
    *reached += *reached < REQUESTS - 1 && rng_below(rng, 3) == 0 ? 1 : 0;
    return (struct name){origin, *reached - (uint32_t)rng_below(rng, min_u64(*reached, 5) + 1)};
}

static void apply_random_change(struct rng *rng, struct model *model, struct replica_log replicas[2]) {
    enum log_change_kind kind = (enum log_change_kind)rng_between(rng, LOG_WRITE, LOG_TIME);
    struct model_entry entry = {.epoch = rng_below(rng, 1000)};
    struct buffer receipts = {0};
    entry.has_writes = rng_below(rng, 4) != 0;
    entry.has_receipt = rng_below(rng, 2) == 0;
    entry.is_alone = rng_below(rng, 4) == 0;
    entry.transaction = random_name(rng, model);
    entry.client = random_name(rng, model);
    if ((kind == LOG_COMMIT || kind == LOG_ABORT) && model->prepared_count > 0 && rng_below(rng, 3) != 0) {
        entry.transaction = model->prepared[rng_below(rng, model->prepared_count)].transaction;
    } else if (kind == LOG_PREPARE && model_find_prepared(model, entry.transaction) < model->prepared_count) {
        kind = LOG_COMMIT;
    }
    if (entry.has_receipt) {
        receipt_write(&receipts, &(struct receipt){id_of(entry.client), lowest_open_of(entry.client), VIEW("r")});
    }
    const struct view partitions = entry.is_alone         ? VIEW("\5\0")
                                   : entry.epoch % 2 == 0 ? VIEW("\5\0\7\0")
                                                          : VIEW("\7\0");
    const struct log_change change = {.kind = kind,
                                      .id = id_of(entry.transaction),
                                      .lowest_open = lowest_open_of(entry.transaction),
                                      .epoch = entry.epoch,
                                      .latest = {model->index + entry.epoch % 20},
                                      .time = {model->index + entry.epoch % 50},
                                      .partitions = partitions,
                                      .receipts = buffer_view(&receipts),
                                      .writes = entry.has_writes ? VIEW("\1k\1d") : (struct view){0}};
    model_apply(model, &change, entry);
    apply(&replicas[0].log, &change);
    apply(&replicas[1].log, &change);
    buffer_release(&receipts);
}

static void retire_oldest(struct model *model, struct replica_log replicas[2]) {
    memmove(&model->entries[0], &model->entries[1], --model->entry_count * sizeof(model->entries[0]));
    partition_log_drop(&replicas[0].log, partition_log_next(&replicas[0].log, NULL));
    partition_log_drop(&replicas[1].log, partition_log_next(&replicas[1].log, NULL));
}

static void run_seed(uint64_t seed) {
    struct model model = {0};
    struct replica_log replicas[2];
    struct rng rng;
    rng_init(&rng, seed);
    replica_log_init(&replicas[0]);
    replica_log_init(&replicas[1]);
    while (model.index < CHANGES) {
        apply_random_change(&rng, &model, replicas);
        if (model.entry_count > 0 && rng_below(&rng, 6) == 0) {
            retire_oldest(&model, replicas);
        }
        if (rng_below(&rng, 10) == 0) {
            copy_by_image(&replicas[1].log, &replicas[0].log);
        }
        assert_same(&replicas[0].log, &model);
        assert_same(&replicas[1].log, &model);
    }
    replica_log_release(&replicas[0]);
    replica_log_release(&replicas[1]);
}

/* ---- tests ---- */

static void logs_and_their_images_follow_the_model(void **state) {
    (void)state;
    print_message("seeds 1 to %d\n", BUDGET(SEEDS));
    for (uint64_t seed = 1; seed <= BUDGET(SEEDS); seed++) {
        run_seed(seed);
    }
}

static void partitions_of_one_shard_share_no_receipt(void **state) {
    (void)state;
    const struct attempt_id id = id_of((struct name){0, 1});
    struct replica_log own;
    struct partition_log other;
    replica_log_init(&own);
    partition_log_init(&other, &own.memory, (struct partition){OWN_PARTITION + 1});
    apply(&own.log, &(struct log_change){.kind = LOG_ABORT, .id = id});
    assert_null(log_receipts_find(&other.receipts, id));
    apply(&other, &(struct log_change){.kind = LOG_FORGET, .id = id});
    partition_log_replace(&other, &(struct log_image){0}, (struct instant){0});
    assert_non_null(log_receipts_find(&own.log.receipts, id));
    replica_log_release(&own);
}

static void a_rewind_ends_when_the_time_has_caught_up(void **state) {
    (void)state;
    const struct log_image image = {.head = {.time = {10}, .rewind_count = 2, .rewinds = {{{90}, {1}}, {{50}, {2}}}}};
    const uint8_t counts[][2] = {{49, 2}, {50, 1}, {20, 1}, {90, 0}};
    struct replica_log own;
    replica_log_init(&own);
    partition_log_replace(&own.log, &image, (struct instant){0});
    for (size_t i = 0; i < sizeof(counts) / sizeof(counts[0]); i++) {
        apply(&own.log, &(struct log_change){.kind = LOG_TIME, .time = {counts[i][0]}});
        assert_int_equal(own.log.head.rewind_count, counts[i][1]);
    }
    replica_log_release(&own);
}

static void an_entry_outlasts_its_log_while_it_is_being_merged(void **state) {
    (void)state;
    struct replica_log own;
    replica_log_init(&own);
    apply(&own.log, &(struct log_change){.kind = LOG_WRITE, .writes = VIEW("\1k\1d")});
    struct log_entry *entry = partition_log_next(&own.log, NULL);
    entry->merge.running = 3;
    assert_true(log_entry_end_merge(&own.memory, entry));
    partition_log_replace(&own.log, &(struct log_image){0}, (struct instant){0});
    assert_false(log_entry_end_merge(&own.memory, entry));
    assert_true(own.blobs.bytes_in_use > 0 && view_equal(entry->change.writes, VIEW("\1k\1d")));
    assert_false(log_entry_end_merge(&own.memory, entry));
    replica_log_release(&own);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(logs_and_their_images_follow_the_model),
        cmocka_unit_test(partitions_of_one_shard_share_no_receipt),
        cmocka_unit_test(a_rewind_ends_when_the_time_has_caught_up),
        cmocka_unit_test(an_entry_outlasts_its_log_while_it_is_being_merged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
