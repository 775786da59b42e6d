/* Checks that a restored table is a state that its source went through (--recovery).
 *
 * Each teller makes a chain of numbered steps. A *tick* is a single write of the teller's counter. A *transfer* is a
 * transaction that only checks that counter, moves money between shared accounts, and puts or deletes a note. Each step
 * thus depends on the one before, and the number of each teller's last step determines the whole table.
 *
 * Meanwhile the table splits, and keepers switch recovery on and off, make backups, and restore to random times. A
 * restored table must equal the model for its own step numbers, and those must fit its time.
 *
 * If the run ends with a lost majority, each keeper makes a backup before it. Afterwards the keepers restore those
 * backups, and times before the loss. The cluster may refuse any of that, but what it restores must pass the same
 * check. */
#include "sim/features/api_client.h"

#include "base/numbers.h"

#include <inttypes.h>
#include <stdio.h>

enum { TELLERS = 3, KEEPERS = 2, ACCOUNTS = 8, NOTES = 6, ARN_SIZE = 128, PATIENCE_S = 120, CLOCK_MARGIN_MS = 300 };
enum { BEFORE_LOSS_MS = 24000, RESTORES_AFTER_LOSS = 8 };
/* The items after the accounts belong to the tellers. */
enum { COUNTER, LAST_TRANSFER, FIRST_NOTE, OWN_ITEMS = FIRST_NOTE + NOTES, ITEMS = ACCOUNTS + TELLERS * OWN_ITEMS };

#define ABSENT INT64_MIN
#define ITEM   "'TableName':'wallet','Key':{'k':{'N':'%u'},'s':{'N':'0'}}"
#define IS_OLD "'ConditionExpression':'attribute_not_exists(n) OR n < :n',"
#define NUMBER "'ExpressionAttributeValues':{':n':{'N':'%d'}}"
#define SET    "'UpdateExpression':'SET n = :n'," NUMBER
#define ADD    "'UpdateExpression':'ADD n :n'," NUMBER

struct step {
    bool is_tick;
    bool deletes_note;
    uint32_t payer;
    uint32_t payee;
    uint32_t note;
    uint64_t began_ms; /* by the true time */
    uint64_t ended_ms;
};

struct teller {
    struct api_client client;
    struct ledger *ledger;
    uint32_t first_item;
    struct step *steps;
    int begun;
    int done;
};

enum keeper_task { CREATE, TAG, SWITCH, BACK_UP, RESTORE, AWAIT, SCAN, SCAN_INDEX, DELETE_COPY, DELETE_BACKUP };

struct keeper {
    struct api_client client;
    struct ledger *ledger;
    enum keeper_task task;
    uint32_t copy;
    uint64_t time_ms;   /* 0: the present */
    char arn[ARN_SIZE]; /* empty: it restores from the history */
    bool is_restore_acknowledged;
    uint64_t known_loss_ms; /* that all shards had heard of when it asked for the restore */
    uint64_t rests_until_ms;
    int steps_min[TELLERS];
    int steps_max[TELLERS];
    int64_t items[ITEMS];
};

enum loss_stage { LOSS_NONE, LOSS_IS_NEAR, LOSS_HAS_STRUCK, LOSS_IS_OVER };

struct ledger {
    struct feature_run *run;
    struct arena arena;
    struct teller tellers[TELLERS];
    struct keeper keepers[KEEPERS];
    uint32_t copies;
    uint32_t checked;
    bool is_stopping;
    uint64_t clock_error_ms; /* the greatest that any node has had */
    enum loss_stage loss_stage;
    uint64_t loss_ms;
    uint64_t loss_by_clocks_ms; /* the earliest time that a node has gone by since the loss */
    uint32_t attempts_left;     /* to restore a time before the loss */
};

static uint32_t draw(struct ledger *ledger, uint32_t limit) {
    return (uint32_t)rng_below(&ledger->run->rng, limit);
}

static uint64_t true_ms(const struct ledger *ledger) {
    return WORLD_EPOCH_MS + ledger->run->world.now.ns / NS_PER_MS;
}

/* ---- tellers ---- */

static void begin_step(struct teller *teller) {
    struct ledger *ledger = teller->ledger;
    struct step step = {.is_tick = teller->begun % 2 == 0, .began_ms = true_ms(ledger), .ended_ms = INT64_MAX};
    step.deletes_note = draw(ledger, 3) == 0;
    step.payer = draw(ledger, ACCOUNTS);
    step.payee = (step.payer + 1 + draw(ledger, ACCOUNTS - 1)) % ACCOUNTS;
    step.note = teller->first_item + FIRST_NOTE + draw(ledger, NOTES);
    teller->steps = arena_grow(&ledger->arena, teller->steps, (size_t)teller->begun, sizeof(step));
    teller->steps[teller->begun++] = step;
}

static void teller_ask(struct api_client *client) {
    struct teller *teller = CONTAINER_OF(client, struct teller, client);
    if (teller->begun == teller->done) {
        if (teller->ledger->is_stopping) {
            return;
        }
        begin_step(teller);
    }
    const int n = teller->begun;
    const struct step *step = &teller->steps[n - 1];
    if (step->is_tick) {
        api_client_write(client, "UpdateItem", "{" ITEM "," IS_OLD SET "}", teller->first_item + COUNTER, n);
        return;
    }
    api_client_write(client, "TransactWriteItems",
                     "{'TransactItems':[{'Update':{" ITEM "," ADD "}},{'Update':{" ITEM "," ADD "}},"
                     "{'ConditionCheck':{" ITEM "," IS_OLD NUMBER "}},{'Update':{" ITEM "," IS_OLD SET "}},",
                     step->payer, -n, step->payee, n, teller->first_item + COUNTER, n,
                     teller->first_item + LAST_TRANSFER, n);
    if (step->deletes_note) {
        api_client_write(client, "TransactWriteItems", "{'Delete':{" ITEM "}}]}", step->note);
    } else {
        api_client_write(client, "TransactWriteItems", "{'Update':{" ITEM "," SET "}}]}", step->note, n);
    }
}

/* A failed condition means that an earlier attempt has taken effect. */
static void teller_take(struct api_client *client, const struct api_answer *answer) {
    struct teller *teller = CONTAINER_OF(client, struct teller, client);
    struct step *step = &teller->steps[teller->done];
    api_client_expect(client, answer,
                      step->is_tick ? "ConditionalCheckFailedException" : "TransactionCanceledException");
    if (answer->outcome <= CALL_REJECTED) {
        step->ended_ms = true_ms(teller->ledger);
        teller->done++;
    }
}

/* ---- the check ---- */

static void clear_items(int64_t *items) {
    for (uint32_t i = 0; i < ITEMS; i++) {
        items[i] = ABSENT;
    }
}

static void read_items(struct ledger *ledger, const struct json_value *reply, int64_t *ret_items) {
    clear_items(ret_items);
    for (const struct json_value *json = json_at(reply, "Items")->first; json != NULL; json = json->next) {
        int64_t *item = &ret_items[json_integer_at(json, "k.N") % ITEMS];
        feature_run_fail(ledger->run, *item != ABSENT ? "recovery: a restored table has an item twice" : NULL);
        *item = json_integer_at(json, "n.N");
    }
}

static int64_t number_of(int64_t item) {
    return item != ABSENT ? item : 0;
}

static void replay(const struct teller *teller, int64_t count, int64_t *items) {
    for (int n = 1; n <= count; n++) {
        const struct step *step = &teller->steps[n - 1];
        items[teller->first_item + (step->is_tick ? COUNTER : LAST_TRANSFER)] = n;
        if (!step->is_tick) {
            items[step->payer] = number_of(items[step->payer]) - n;
            items[step->payee] = number_of(items[step->payee]) + n;
            items[step->note] = step->deletes_note ? ABSENT : n;
        }
    }
}

static bool fits_time(const struct teller *teller, int64_t count, uint64_t time_ms) {
    const uint64_t margin_ms = teller->ledger->clock_error_ms + CLOCK_MARGIN_MS;
    return (count == 0 || teller->steps[count - 1].began_ms <= time_ms + margin_ms) &&
           (count == teller->begun || teller->steps[count].ended_ms + margin_ms >= time_ms);
}

static const char *check_copy(const struct keeper *keeper) {
    int64_t model[ITEMS];
    int64_t total = 0;
    for (uint32_t i = 0; i < ACCOUNTS; i++) {
        total += number_of(keeper->items[i]);
    }
    if (total != 0) {
        return "recovery: the restored accounts have lost their total";
    }
    clear_items(model);
    for (uint32_t i = 0; i < TELLERS; i++) {
        const struct teller *teller = &keeper->ledger->tellers[i];
        const int64_t *own = &keeper->items[teller->first_item];
        const int64_t count = number_of(own[COUNTER] > own[LAST_TRANSFER] ? own[COUNTER] : own[LAST_TRANSFER]);
        if (count > keeper->steps_max[i] || count > teller->begun) {
            return "recovery: a snapshot has a write that began after its reply";
        }
        if (keeper->time_ms == 0 && count < keeper->steps_min[i]) {
            return "recovery: a snapshot lacks a write that was acknowledged before its request";
        }
        if (keeper->time_ms != 0 && !fits_time(teller, count, keeper->time_ms)) {
            return "recovery: a table is restored to another time";
        }
        replay(teller, count, model);
    }
    return memcmp(model, keeper->items, sizeof(model)) != 0 ? "recovery: the source never had the restored state"
                                                            : NULL;
}

/* Times are only as exact as the nodes' clocks, and the model does not know the table after the loss. */
static bool excuse_slow_clock(const struct keeper *keeper) {
    const struct ledger *ledger = keeper->ledger;
    const bool may_follow_loss = ledger->loss_stage == LOSS_IS_OVER && keeper->time_ms >= ledger->loss_by_clocks_ms;
    ledger->run->result->excuses.granted[EXCUSE_SLOW_CLOCK] += may_follow_loss ? 1 : 0;
    return may_follow_loss;
}

/* ---- keepers ---- */

static void ask_create(struct keeper *keeper) {
    api_client_write(
        &keeper->client, "CreateTable",
        "{'TableName':'wallet','BillingMode':'PAY_PER_REQUEST','Tags':[{'Key':'gramme:buckets','Value':'%u'}],"
        "'AttributeDefinitions':[{'AttributeName':'k','AttributeType':'N'},"
        "{'AttributeName':'s','AttributeType':'N'},{'AttributeName':'n','AttributeType':'N'}],"
        "'KeySchema':[{'AttributeName':'k','KeyType':'HASH'},{'AttributeName':'s','KeyType':'RANGE'}],"
        "'LocalSecondaryIndexes':[{'IndexName':'by_n','Projection':{'ProjectionType':'ALL'},"
        "'KeySchema':[{'AttributeName':'k','KeyType':'HASH'},{'AttributeName':'n','KeyType':'RANGE'}]}]}",
        1 + draw(keeper->ledger, 4));
}

struct loss_news {
    uint64_t earliest_ms;
    uint64_t latest_ms;
};

/* The last losses that the running shards have heard of. */
static struct loss_news loss_news_of(const struct cluster *cluster) {
    struct loss_news news = {.earliest_ms = UINT64_MAX};
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        for (uint32_t i = 0; node->is_up && node_takes_part(node) && i < node->shard_count; i++) {
            const uint64_t lost_ms = core_majority_lost_ms(node->shards[i].shard);
            news = (struct loss_news){min_u64(news.earliest_ms, lost_ms), max_u64(news.latest_ms, lost_ms)};
        }
    }
    return news;
}

static void ask_restore(struct keeper *keeper) {
    struct api_client *client = &keeper->client;
    keeper->known_loss_ms = min_u64(keeper->known_loss_ms, loss_news_of(&client->run->cluster).earliest_ms);
    const char *operation = keeper->arn[0] != '\0' ? "RestoreTableFromBackup" : "RestoreTableToPointInTime";
    api_client_write(client, operation, "{'TargetTableName':'copy%u',", keeper->copy);
    if (keeper->arn[0] != '\0') {
        api_client_write(client, operation, "'BackupArn':'%s'}", keeper->arn);
    } else if (keeper->time_ms == 0) {
        api_client_write(client, operation, "'SourceTableName':'wallet','UseLatestRestorableTime':true}");
    } else {
        api_client_write(client, operation, "'SourceTableName':'wallet','RestoreDateTime':%" PRIu64 "e-3}",
                         keeper->time_ms);
    }
}

/* The keepers rest for a part of the time, because no bucket splits while they copy. */
static bool is_resting(const struct keeper *keeper) {
    const struct ledger *ledger = keeper->ledger;
    if (ledger->loss_stage != LOSS_NONE) {
        return ledger->loss_stage == LOSS_IS_OVER ? ledger->attempts_left == 0
                                                  : true_ms(ledger) < keeper->rests_until_ms;
    }
    return ledger->is_stopping ? ledger->checked > 0 : true_ms(ledger) % 12000 > 6000;
}

static void keeper_ask(struct api_client *client) {
    struct keeper *keeper = CONTAINER_OF(client, struct keeper, client);
    const enum loss_stage loss_stage = keeper->ledger->loss_stage;
    if (loss_stage == LOSS_HAS_STRUCK || (loss_stage == LOSS_IS_NEAR && keeper->task == RESTORE)) {
        return;
    }
    switch (keeper->task) {
    case CREATE:
        ask_create(keeper);
        break;
    case TAG:
        api_client_write(client, "TagResource",
                         "{'ResourceArn':'arn:aws:dynamodb:us-east-1:000000000000:table/wallet','Tags':["
                         "{'Key':'gramme:buckets','Value':'auto'},{'Key':'gramme:split-bytes','Value':'%u'}]}",
                         loss_stage == LOSS_NONE ? 20 : INT32_MAX);
        break;
    case SWITCH:
        if (!is_resting(keeper)) {
            api_client_write(client, "UpdateContinuousBackups",
                             "{'TableName':'wallet','PointInTimeRecoverySpecification':{"
                             "'PointInTimeRecoveryEnabled':%s,'RecoveryPeriodInDays':1}}",
                             draw(keeper->ledger, 8) != 0 || loss_stage != LOSS_NONE ? "true" : "false");
        }
        break;
    case BACK_UP:
        api_client_write(client, "CreateBackup", "{'TableName':'wallet','BackupName':'daily'}");
        break;
    case RESTORE:
        ask_restore(keeper);
        break;
    case AWAIT:
    case DELETE_COPY:
        api_client_write(client, keeper->task == AWAIT ? "DescribeTable" : "DeleteTable", "{'TableName':'copy%u'}",
                         keeper->copy);
        break;
    case SCAN:
    case SCAN_INDEX:
        api_client_write(client, "Scan", "{'TableName':'copy%u','ConsistentRead':true%s}", keeper->copy,
                         keeper->task == SCAN ? "" : ",'IndexName':'by_n'");
        break;
    case DELETE_BACKUP:
        api_client_write(client, "DeleteBackup", "{'BackupArn':'%s'}", keeper->arn);
        break;
    }
}

/* The replies have three digits after the point. A missing time gives 0. */
static uint64_t time_at(const struct json_value *json, const char *path) {
    uint64_t ms = 0;
    json = json_at(json, path);
    for (size_t i = 0; json != NULL && i < json->text.size; i++) {
        ms = json->text.data[i] == '.' ? ms : 10 * ms + (uint64_t)(json->text.data[i] - '0');
    }
    return ms;
}

static enum keeper_task plan_copy(struct keeper *keeper, const struct json_value *reply) {
    struct ledger *ledger = keeper->ledger;
    const struct json_value *period = json_at(reply, "ContinuousBackupsDescription.PointInTimeRecoveryDescription");
    const uint64_t latest_ms = time_at(period, "LatestRestorableDateTime");
    const uint32_t kind = latest_ms != 0 ? draw(ledger, 5) : 0;
    keeper->copy = ledger->copies++;
    keeper->arn[0] = '\0';
    keeper->is_restore_acknowledged = false;
    keeper->known_loss_ms = UINT64_MAX;
    keeper->time_ms =
        kind > 1 ? rng_between(&ledger->run->rng, time_at(period, "EarliestRestorableDateTime"), latest_ms) : 0;
    for (uint32_t i = 0; i < TELLERS; i++) {
        keeper->steps_min[i] = ledger->tellers[i].done;
        keeper->steps_max[i] = INT32_MAX;
    }
    if (ledger->loss_stage == LOSS_IS_OVER) {
        ledger->attempts_left -= ledger->attempts_left > 0 ? 1 : 0;
        keeper->time_ms = ledger->loss_ms - 1 - draw(ledger, draw(ledger, 2) == 0 ? 5000 : BEFORE_LOSS_MS);
        return RESTORE;
    }
    keeper->time_ms = ledger->loss_stage == LOSS_NONE ? keeper->time_ms : 0;
    return kind == 0 || ledger->loss_stage != LOSS_NONE ? BACK_UP : RESTORE;
}

static enum keeper_task take_success(struct keeper *keeper, const struct json_value *reply) {
    struct ledger *ledger = keeper->ledger;
    if (keeper->task == BACK_UP && ledger->loss_stage >= LOSS_HAS_STRUCK) {
        return SWITCH; /* the model does not know the table after the loss */
    }
    if (keeper->task == SWITCH) {
        return plan_copy(keeper, reply);
    }
    for (uint32_t i = 0; i < TELLERS && keeper->task <= RESTORE && keeper->arn[0] == '\0'; i++) {
        keeper->steps_max[i] = ledger->tellers[i].begun;
    }
    keeper->is_restore_acknowledged |= keeper->task == RESTORE;
    if (keeper->task == BACK_UP) {
        const struct view arn = json_at(reply, "BackupDetails.BackupArn")->text;
        (void)snprintf(keeper->arn, ARN_SIZE, "%.*s", (int)arn.size, (const char *)arn.data);
    } else if (keeper->task == AWAIT) {
        /* A time that is up to a second outside the period is moved to its edge. */
        const uint64_t time_ms = keeper->time_ms != 0 ? time_at(reply, "Table.RestoreSummary.RestoreDateTime") : 0;
        const bool is_near = imaxabs((int64_t)(time_ms - keeper->time_ms)) <= 1000;
        feature_run_fail(ledger->run, is_near ? NULL : "recovery: a restored table reports another time");
        keeper->time_ms = time_ms;
        return view_equal(json_at(reply, "Table.TableStatus")->text, VIEW("ACTIVE")) ? SCAN : AWAIT;
    } else if (keeper->task == SCAN) {
        read_items(ledger, reply, keeper->items);
        if (ledger->loss_stage == LOSS_NONE || keeper->time_ms < ledger->loss_ms) {
            const char *problem = check_copy(keeper);
            feature_run_fail(ledger->run, problem != NULL && !excuse_slow_clock(keeper) ? problem : NULL);
            ledger->checked++;
        }
    } else if (keeper->task == SCAN_INDEX) {
        int64_t items[ITEMS];
        read_items(ledger, reply, items);
        const bool is_equal = memcmp(items, keeper->items, sizeof(items)) == 0;
        feature_run_fail(ledger->run, is_equal ? NULL : "recovery: a restored index differs from its table");
    }
    return keeper->task == DELETE_BACKUP ? SWITCH : keeper->task + 1;
}

/* These follow from an upgrade, from the other keeper's switches, or from an earlier attempt that was in doubt. */
static const struct expected_error {
    const char *error;
    enum keeper_task task;
    enum keeper_task next;
    bool is_discarded; /* only may_be_discarded() allows that */
} rejections[] = {
    {"ValidationException", TAG, TAG, false},
    {"ContinuousBackupsUnavailableException", SWITCH, SWITCH, false},
    {"ContinuousBackupsUnavailableException", BACK_UP, SWITCH, false},
    {"PointInTimeRecoveryUnavailableException", RESTORE, SWITCH, false},
    {"InvalidRestoreTimeException", RESTORE, SWITCH, false},
    {"BackupInUseException", RESTORE, RESTORE, false},
    {"TableInUseException", RESTORE, AWAIT, false},
    {"TableAlreadyExistsException", RESTORE, AWAIT, false},
    {"BackupNotFoundException", RESTORE, SWITCH, true},
    {"ResourceNotFoundException", AWAIT, SWITCH, true},
    {"ResourceNotFoundException", DELETE_COPY, DELETE_BACKUP, false},
    {"ResourceInUseException", DELETE_COPY, DELETE_COPY, false},
    {"BackupNotFoundException", DELETE_BACKUP, SWITCH, false},
};

/* A lack of space cancels a backup, but only pauses an acknowledged restore. A clock can jump past the recovery period.
 * After a loss, a backup may be gone, and a restore may be refused while its source is checked. A restore that began
 * before the news of the loss has read an unchecked source, and is discarded. */
static bool may_be_discarded(const struct keeper *keeper) {
    const struct feature_run *run = keeper->ledger->run;
    const bool has_lacked_space = run->nemesis.fired[FAULT_FULL_DISK] > 0 || run->cluster.has_had_low_disk;
    const bool follows_loss = keeper->ledger->loss_stage == LOSS_IS_OVER;
    return ((has_lacked_space || follows_loss) && !keeper->is_restore_acknowledged) ||
           (follows_loss && keeper->known_loss_ms < loss_news_of(&run->cluster).latest_ms) ||
           (run->nemesis.fired[FAULT_FAR_CLOCK] > 0 && keeper->time_ms != 0);
}

static enum keeper_task take_rejection(struct keeper *keeper, const struct api_answer *answer) {
    if (keeper->task == BACK_UP && keeper->ledger->loss_stage >= LOSS_HAS_STRUCK &&
        view_equal(answer->error, VIEW("TableInUseException"))) {
        return SWITCH; /* the request was under way at the loss, and the table is being checked */
    }
    for (size_t i = 0; i < sizeof(rejections) / sizeof(rejections[0]); i++) {
        const struct expected_error *known = &rejections[i];
        if (known->task == keeper->task && view_equal(answer->error, view_of_string(known->error)) &&
            (may_be_discarded(keeper) || !known->is_discarded)) {
            return known->next;
        }
    }
    api_client_expect(&keeper->client, answer, "");
    return keeper->task;
}

static void keeper_take(struct api_client *client, const struct api_answer *answer) {
    struct keeper *keeper = CONTAINER_OF(client, struct keeper, client);
    if (answer->outcome <= CALL_REJECTED) {
        keeper->task =
            answer->outcome == CALL_ACCEPTED ? take_success(keeper, answer->json) : take_rejection(keeper, answer);
    }
    if (keeper->task == DELETE_BACKUP && keeper->arn[0] == '\0') {
        keeper->task = SWITCH;
    }
    client->stays_in_region = keeper->task == CREATE;
}

/* ---- phases ---- */

/* The first table's region becomes the home of all tables, and only the first region has three replicas for sure. */
static void prepare(struct feature_run *run, void *state) {
    struct ledger *ledger = state;
    ledger->run = run;
    for (uint32_t i = 0; i < TELLERS; i++) {
        ledger->tellers[i] =
            (struct teller){.client = {.run = run, .think_ms = 150, .ask = teller_ask, .take = teller_take},
                            .ledger = ledger,
                            .first_item = ACCOUNTS + i * OWN_ITEMS};
    }
    for (uint32_t i = 0; i < KEEPERS; i++) {
        ledger->keepers[i] = (struct keeper){.client = {.run = run,
                                                        .think_ms = 200,
                                                        .is_patient = true,
                                                        .stays_in_region = true,
                                                        .ask = keeper_ask,
                                                        .take = keeper_take},
                                             .ledger = ledger,
                                             .task = i == 0 ? CREATE : SWITCH};
    }
    ledger->is_stopping = true; /* after one copy, because other features wait for a moment without writes */
    api_client_start(&ledger->keepers[0].client);
    for (uint32_t waited = 0; ledger->keepers[0].task == CREATE && waited < PATIENCE_S; waited++) {
        feature_run_pass_s(run, 1);
    }
}

static void start(struct feature_run *run, void *state) {
    struct ledger *ledger = state;
    (void)run;
    ledger->is_stopping = false;
    for (uint32_t i = 0; i < TELLERS; i++) {
        api_client_start(&ledger->tellers[i].client);
    }
    api_client_start(&ledger->keepers[1].client);
}

/* The machine's time, unless the node has corrected it forwards. */
static uint64_t slow_time_ms(const struct node *node) {
    const struct shard *shard = node->shards[0].shard;
    return max_u64(node_wall_ms(node), shard != NULL ? core_plausible_wall(shard).ms : UINT64_MAX);
}

static void watch(struct feature_run *run, void *state, struct node *node, const struct trace_record *record) {
    struct ledger *ledger = state;
    (void)record;
    if (ledger->loss_stage >= LOSS_HAS_STRUCK) {
        ledger->loss_by_clocks_ms = min_u64(ledger->loss_by_clocks_ms, slow_time_ms(node));
    }
    for (node = run->cluster.nodes; ledger->run != NULL && node < run->cluster.nodes + run->cluster.node_count;
         node++) {
        const uint64_t error_ms = node->is_up ? (uint64_t)imaxabs((int64_t)(node_wall_ms(node) - true_ms(ledger))) : 0;
        ledger->clock_error_ms = error_ms > ledger->clock_error_ms ? error_ms : ledger->clock_error_ms;
    }
}

static bool is_idle(const struct ledger *ledger) {
    bool is_idle = ledger->checked > 0 && ledger->attempts_left == 0;
    for (uint32_t i = 0; i < KEEPERS; i++) {
        is_idle = is_idle && ledger->keepers[i].task == SWITCH && ledger->keepers[i].client.node == NULL;
    }
    for (uint32_t i = 0; i < TELLERS; i++) {
        is_idle = is_idle && ledger->tellers[i].client.node == NULL;
    }
    return is_idle;
}

static void finish_copies(struct feature_run *run, struct ledger *ledger) {
    ledger->is_stopping = true;
    for (uint32_t waited = 0; !run->world.failed && !is_idle(ledger); waited++) {
        feature_run_fail(run, waited == PATIENCE_S ? "liveness: a restore does not finish after healing" : NULL);
        feature_run_pass_s(run, 1);
    }
    for (uint32_t i = 0; i < TELLERS; i++) {
        api_client_stop(&ledger->tellers[i].client);
    }
    for (uint32_t i = 0; i < KEEPERS; i++) {
        api_client_stop(&ledger->keepers[i].client);
    }
}

static void stop(struct feature_run *run, void *state) {
    (void)run;
    ((struct ledger *)state)->is_stopping = true;
}

/* A copy needs room, which small disks have only after their own check. */
static void check(struct feature_run *run, void *state) {
    struct ledger *ledger = state;
    finish_copies(run, ledger);
    feature_run_describe(run, " restores=%u", ledger->checked);
}

/* ---- a lost majority ---- */

/* The first backup is old enough to be proven. The second is made about when the victims are cut off. */
static void before_loss(struct feature_run *run, void *state) {
    struct ledger *ledger = state;
    ledger->loss_stage = LOSS_IS_NEAR;
    ledger->keepers[0].task = draw(ledger, 4) != 0 ? TAG : SWITCH; /* a bucket that has just split has no proof */
    ledger->keepers[1].rests_until_ms = true_ms(ledger) + BEFORE_LOSS_MS + draw(ledger, 3000);
    api_client_start(&ledger->keepers[0].client);
    start(run, state);
    feature_run_pass_s(run, BEFORE_LOSS_MS / 1000);
}

/* The tellers go on, so that some of their writes come before the news of the loss. */
static void at_loss(struct feature_run *run, void *state) {
    struct ledger *ledger = state;
    (void)run;
    ledger->loss_stage = LOSS_HAS_STRUCK;
    ledger->loss_ms = ledger->loss_by_clocks_ms = true_ms(ledger);
}

static void after_loss(struct feature_run *run, void *state) {
    struct ledger *ledger = state;
    const uint32_t checked = ledger->checked;
    for (struct keeper *keeper = ledger->keepers; keeper < ledger->keepers + KEEPERS; keeper++) {
        keeper->task = keeper->task == BACK_UP && keeper->client.node == NULL ? SWITCH : keeper->task;
    }
    ledger->loss_stage = LOSS_IS_OVER;
    ledger->attempts_left = RESTORES_AFTER_LOSS;
    finish_copies(run, ledger);
    feature_run_describe(run, " restores-after-loss=%u", ledger->checked - checked);
}

static void release(struct feature_run *run, void *state) {
    (void)run;
    arena_release(&((struct ledger *)state)->arena);
}

const struct feature recovery_feature = {
    .name = "recovery",
    .state_bytes = sizeof(struct ledger),
    .phases = {[FEATURE_BEFORE_FAULTS] = prepare,
               [FEATURE_START] = start,
               [FEATURE_STOP] = stop,
               [FEATURE_CHECK] = check,
               [FEATURE_BEFORE_LOSS] = before_loss,
               [FEATURE_LOSS] = at_loss,
               [FEATURE_AFTER_LOSS] = after_loss,
               [FEATURE_RELEASE] = release},
    .watch = watch,
};
