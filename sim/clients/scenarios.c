#include "sim/clients/scenarios.h"

#include "sim/checkers/element_rules.h"
#include "sim/clients/scenario_request.h"

#include <stdio.h>

enum { SCENARIO_FIELDS = 5, RENAMED_FIELDS_MAX = 4, TURN_KEYS = 64 /* of a scenario whose keys take turns */ };

/* The keys of one copy of a scenario, and a client's progress on them. */
struct scene {
    struct client *client;
    const struct key_record *keys; /* all of the history's */
    uint32_t first;
    uint32_t drawn;
    struct scenario_progress *progress;
};

static uint32_t draw_below(struct scene *scene, uint32_t bound) {
    return (uint32_t)rng_below(&scene->client->rng, bound);
}

static uint32_t draw_field(struct scene *scene) {
    return 1 + draw_below(scene, SCENARIO_FIELDS);
}

static const struct op_record *begun_by(const struct scene *scene) {
    return &scene->client->workload->history->operations[scene->progress->operation];
}

/* The work goes on only if the write that began it was acknowledged. */
static enum scenario_stage stage_of(const struct scene *scene) {
    bool goes_on = scene->progress->stage != STAGE_BEGIN && begun_by(scene)->outcome == OP_OK;
    return goes_on ? scene->progress->stage : STAGE_BEGIN;
}

static void begin_work(struct scene *scene, enum scenario_stage next) {
    scene->progress->stage = next;
    scene->progress->operation = (uint32_t)scene->client->operation;
}

/* ---- expiry ---- */

static struct change draw_expiry(struct scene *scene, uint32_t spread_ms) {
    const uint64_t now_ms = WORLD_EPOCH_MS + scene->client->workload->world->now.ns / NS_PER_MS;
    return (struct change){.kind = CHANGE_EXPIRE, .deadline_ms = now_ms + 50 + draw_below(scene, spread_ms)};
}

static void request_expiry(struct scene *scene, struct scenario_request *request, struct change expiry) {
    scenario_request_command(request, scene->drawn, REPLY_COUNTS, "PEXPIREAT %s %llu", scene->keys[scene->drawn].name,
                             (unsigned long long)expiry.deadline_ms);
    scenario_request_change(request, scene->drawn, expiry);
}

static void write_expiring(struct scene *scene, struct scenario_request *request) {
    const uint32_t key = scene->drawn;
    const struct key_record *record = &scene->keys[key];
    const uint32_t choice = draw_below(scene, 100);
    const struct change expiry = draw_expiry(scene, 1500);
    scenario_request_init(request, scene->client, OP_SCENARIO_WRITE, key, "writing a key that expires");
    if (choice < 10) {
        request_expiry(scene, request, expiry);
    } else if (choice < 14) {
        scenario_request_command(request, key, REPLY_COUNTS, "PERSIST %s", record->name);
        scenario_request_change(request, key, (struct change){.kind = CHANGE_EXPIRE});
    } else if (choice < 16) {
        scenario_request_delete(request, key);
    } else if (record->type == VALUE_STRING && choice < 60) {
        scenario_request_command(request, key, REPLY_CONFIRMS, "SET %s " SCENARIO_VALUE " PXAT %llu", record->name,
                                 request->id, (unsigned long long)expiry.deadline_ms);
        scenario_request_change(request, key, (struct change){.kind = CHANGE_CLEAR});
        scenario_request_change(request, key, (struct change){.kind = CHANGE_PUT, .value = request->id});
        scenario_request_change(request, key, expiry);
    } else if ((record->type == VALUE_FIELD || record->type == VALUE_SCORE) && choice < 26) {
        scenario_request_remove(request, key, draw_field(scene));
    } else {
        scenario_request_put(request, key, draw_field(scene));
    }
}

/* ---- bundle ---- */

static void write_bundle(struct scene *scene, struct scenario_request *request) {
    const uint32_t choice = draw_below(scene, 100);
    const uint32_t field = draw_field(scene);
    const bool removes = choice < 20 && stage_of(scene) == STAGE_REMOVE;
    const uint32_t left_out = draw_below(scene, 2 * OPERATION_KEYS_MAX);
    scenario_request_init(request, scene->client, OP_SCENARIO_WRITE, scene->first + (left_out == 0 ? 1 : 0),
                          "writing a bundle");
    for (uint32_t key = scene->first; key < scene->first + OPERATION_KEYS_MAX; key++) {
        enum value_type type = scene->keys[key].type;
        if (key - scene->first == left_out) {
            continue;
        }
        if (choice >= 90) {
            scenario_request_delete(request, key);
        } else if (!removes) {
            scenario_request_put(request, key, field);
        } else if (type != VALUE_STRING && type != VALUE_ENTRY) {
            bool has_fields = type == VALUE_FIELD || type == VALUE_SCORE;
            scenario_request_remove(request, key, has_fields ? field : begun_by(scene)->value_id);
        }
    }
    begin_work(scene, removes ? STAGE_BEGIN : STAGE_REMOVE);
}

/* ---- smove ---- */

static void write_moving(struct scene *scene, struct scenario_request *request) {
    const uint32_t from = scene->first;
    const uint32_t to = scene->first + 1;
    const enum scenario_stage stage = stage_of(scene);
    const uint32_t member = stage == STAGE_BEGIN ? 0 : begun_by(scene)->value_id;
    scenario_request_init(request, scene->client, OP_SCENARIO_WRITE, stage == STAGE_REMOVE ? to : from,
                          "moving a member");
    if (stage == STAGE_BEGIN) {
        scenario_request_put(request, from, 0);
        begin_work(scene, STAGE_MOVE);
    } else if (stage == STAGE_MOVE) {
        scenario_request_command(request, from, REPLY_MOVES, "SMOVE %s %s " SCENARIO_VALUE, scene->keys[from].name,
                                 scene->keys[to].name, member);
        scenario_request_change(request, from, (struct change){.kind = CHANGE_REMOVE, .element = member});
        scenario_request_change(request, to, (struct change){.kind = CHANGE_PUT, .element = member, .value = 1});
        scene->progress->stage = draw_below(scene, 10) == 0 ? STAGE_BEGIN : STAGE_REMOVE;
    } else {
        scenario_request_remove(request, to, member);
        scene->progress->stage = STAGE_BEGIN;
    }
}

/* ---- rename ---- */

static void write_renaming(struct scene *scene, struct scenario_request *request) {
    const uint32_t live = scene->first;
    const uint32_t draft = scene->first + 1;
    struct scenario_progress *progress = scene->progress;
    if (stage_of(scene) == STAGE_BEGIN) {
        scenario_request_init(request, scene->client, OP_SCENARIO_WRITE, draft, "filling a draft");
        scenario_request_delete(request, draft);
        progress->fields = 1 + draw_below(scene, RENAMED_FIELDS_MAX);
        for (uint32_t field = 1; field <= progress->fields; field++) {
            scenario_request_put(request, draft, field);
        }
        begin_work(scene, STAGE_MOVE);
        return;
    }
    scenario_request_init(request, scene->client, OP_SCENARIO_WRITE, live, "RENAME");
    const struct op_record *filling = begun_by(scene);
    scenario_request_command(request, live, REPLY_MOVES, "RENAME %s %s", scene->keys[draft].name,
                             scene->keys[live].name);
    scenario_request_change(request, draft, (struct change){.kind = CHANGE_CLEAR});
    scenario_request_change(request, live, (struct change){.kind = CHANGE_REPLACE, .source_filled = filling->start});
    for (uint32_t field = 1; field <= progress->fields; field++) {
        scenario_request_change(request, live,
                                (struct change){.kind = CHANGE_PUT, .element = field, .value = filling->value_id});
    }
    progress->stage = STAGE_BEGIN;
}

/* ---- stream ---- */

static void write_stream(struct scene *scene, struct scenario_request *request) {
    const uint32_t key = scene->first;
    const uint32_t choice = draw_below(scene, 100);
    const char *name = scene->keys[key].name;
    scenario_request_init(request, scene->client, OP_SCENARIO_WRITE, key, "writing a stream");
    if (choice < 5) {
        scenario_request_command(request, key, REPLY_COUNTS, "XTRIM %s MAXLEN 0", name);
        scenario_request_change(request, key, (struct change){.kind = CHANGE_CLEAR});
    } else if (choice < 35 && stage_of(scene) == STAGE_REMOVE) {
        scenario_request_command(request, key, REPLY_COUNTS, "XDEL %s %s", name, scene->progress->entry);
        scenario_request_change(request, key,
                                (struct change){.kind = CHANGE_REMOVE, .element = begun_by(scene)->value_id});
        scene->progress->stage = STAGE_BEGIN;
    } else {
        scenario_request_put(request, key, 0);
        begin_work(scene, STAGE_REMOVE);
    }
}

/* ---- idle ---- */

/* A checker can prove that a write was lost only after the key's replicas have converged, and only if nothing has
 * removed the write or repaired the key by then. On a busy key another write nearly always comes first. So the idle
 * keys take turns, one each second. In its turn a key gets an expiry time or is replaced by a string. Soon afterwards a
 * client adds one element, often through another node, and then the key is only read. */
enum {
    IDLE_ELEMENTS = 3, /* enough for a tree with tiny nodes to have two levels */
    IDLE_ADDING_S = 2, /* how long after its turn a key may get the element */
    IDLE_VISITED_S = 6,
};

static void add_turn_keys(struct history *history, enum scenario scenario) {
    for (uint32_t at = 0; at < TURN_KEYS; at++) {
        struct key_record key = {.is_durable = true,
                                 .part = PART_SCENARIO,
                                 .scenario = scenario,
                                 .type = at % 2 == 0 ? VALUE_FIELD : VALUE_SCORE,
                                 .is_mixed = scenario == SCENARIO_IDLE && at % 3 == 2};
        snprintf(key.name, sizeof(key.name), "%s:%u", scenario_name(scenario), at);
        history_add_key(history, &key);
    }
}

/* The key whose turn began `age_s` seconds ago. */
static uint32_t key_of_turn(const struct scene *scene, uint32_t age_s) {
    const uint64_t now_s = scene->client->workload->world->now.ns / NS_PER_S;
    return scene->first + (uint32_t)((now_s + TURN_KEYS - age_s) % TURN_KEYS);
}

enum idle_step { IDLE_READ, IDLE_FILL, IDLE_END, IDLE_ADD };

/* `age_s` is the time since the key's turn began. A step that failed is tried again while there is time. */
static enum idle_step idle_step_of(const struct history *history, uint32_t key, uint32_t age_s) {
    const struct element_log *log = &history->keys[key].log;
    size_t count = log->change_count;
    while (count > 0 && !change_may_apply(history, &log->changes[count - 1])) {
        count--;
    }
    if (count == 0) {
        return IDLE_FILL;
    }
    if (log->changes[count - 1].kind == CHANGE_PUT) {
        bool is_under_way = history->operations[log->changes[count - 1].operation].outcome == OP_PENDING;
        return age_s == 0 && !is_under_way ? IDLE_END : IDLE_READ;
    }
    return age_s > 0 && age_s <= IDLE_ADDING_S ? IDLE_ADD : IDLE_READ;
}

static void write_idle(struct scene *scene, struct scenario_request *request, enum idle_step step) {
    const uint32_t key = scene->drawn;
    const struct key_record *record = &scene->keys[key];
    scenario_request_init(request, scene->client, OP_SCENARIO_WRITE, key, "writing an idle key");
    if (step == IDLE_FILL) {
        for (uint32_t field = 1; field <= IDLE_ELEMENTS; field++) {
            scenario_request_put(request, key, field);
        }
    } else if (step == IDLE_ADD) {
        scenario_request_put(request, key, draw_field(scene));
    } else if (record->is_mixed) {
        scenario_request_command(request, key, REPLY_CONFIRMS, "SET %s " SCENARIO_VALUE, record->name, request->id);
        scenario_request_change(request, key, (struct change){.kind = CHANGE_RETYPE});
    } else {
        request_expiry(scene, request, draw_expiry(scene, 600));
    }
}

static void begin_idle(struct client *client, uint32_t first) {
    const struct workload *workload = client->workload;
    struct scene scene = {.client = client, .keys = workload->history->keys, .first = first, .drawn = first};
    const uint32_t age_s = draw_below(&scene, IDLE_VISITED_S);
    /* All keys are filled first, so that their replicas agree before their turns come. */
    while (scene.drawn < first + TURN_KEYS && scene.keys[scene.drawn].log.change_count > 0) {
        scene.drawn++;
    }
    if (scene.drawn == first + TURN_KEYS) {
        scene.drawn = key_of_turn(&scene, age_s);
    }
    const enum idle_step step = idle_step_of(workload->history, scene.drawn, age_s);
    if (workload->is_quiet || step == IDLE_READ) {
        scenario_read(client, scene.drawn);
        return;
    }
    struct scenario_request request;
    write_idle(&scene, &request, step);
    scenario_request_send(&request);
}

/* ---- growth ---- */

/* A busy collection gets its tree early in the run. These keys take turns too, so every second one of them outgrows its
 * header. Nothing removes an element, so every read must show all acknowledged ones. */
enum { GROWTH_VISITED_S = 4 };

static void begin_growth(struct client *client, uint32_t first) {
    const struct history *history = client->workload->history;
    struct scene scene = {.client = client, .keys = history->keys, .first = first};
    const uint32_t key = key_of_turn(&scene, draw_below(&scene, GROWTH_VISITED_S));
    const struct element_log *log = &history->keys[key].log;
    uint32_t written = 0;
    for (size_t index = 0; index < log->change_count; index++) {
        written += change_may_apply(history, &log->changes[index]) ? 1 : 0;
    }
    if (client->workload->is_quiet || written >= SCENARIO_FIELDS || draw_below(&scene, 3) != 0) {
        scenario_read(client, key);
        return;
    }
    struct scenario_request request;
    scenario_request_init(&request, client, OP_SCENARIO_WRITE, key, "writing a growing key");
    scenario_request_put(&request, key, written + 1);
    scenario_request_send(&request);
}

/* ---- all of them ---- */

static const struct scenario_kind {
    const char *name;
    void (*write)(struct scene *scene, struct scenario_request *request);
    bool reads_together; /* its keys are read by transactions, and exist in two copies */
    bool has_one_writer;
    uint32_t key_count;
    enum value_type types[OPERATION_KEYS_MAX];
    void (*begin_turn)(struct client *client, uint32_t first); /* if its keys take turns; then only `name` is set too */
} kinds[SCENARIO_KINDS] = {
    [SCENARIO_EXPIRY] = {"expiry",
                         write_expiring,
                         false,
                         false,
                         6,
                         {VALUE_STRING, VALUE_FIELD, VALUE_FIELD, VALUE_MEMBER, VALUE_SCORE, VALUE_ITEM},
                         NULL},
    [SCENARIO_BUNDLE] = {"bundle",
                         write_bundle,
                         true,
                         false,
                         6,
                         {VALUE_FIELD, VALUE_MEMBER, VALUE_STRING, VALUE_SCORE, VALUE_ITEM, VALUE_ENTRY},
                         NULL},
    [SCENARIO_SMOVE] = {"smove", write_moving, true, false, 2, {VALUE_MEMBER, VALUE_MEMBER}, NULL},
    [SCENARIO_RENAME] = {"rename", write_renaming, true, true, 2, {VALUE_FIELD, VALUE_FIELD}, NULL},
    [SCENARIO_STREAM] = {"stream", write_stream, false, false, 1, {VALUE_ENTRY}, NULL},
    [SCENARIO_IDLE] = {.name = "idle", .begin_turn = begin_idle},
    [SCENARIO_GROWTH] = {.name = "growth", .begin_turn = begin_growth},
};

const char *scenario_name(enum scenario scenario) {
    return kinds[scenario].name;
}

static void add_copy(struct history *history, enum scenario scenario, bool is_apart) {
    const struct scenario_kind *kind = &kinds[scenario];
    const uint32_t first = history->key_count;
    for (uint32_t at = 0; at < kind->key_count; at++) {
        enum value_type type = kind->types[at];
        struct key_record key = {.is_durable = true,
                                 .part = PART_SCENARIO,
                                 .scenario = scenario,
                                 .scenario_first = first,
                                 .type = type,
                                 .is_apart = is_apart};
        snprintf(key.name, sizeof(key.name), is_apart ? "%s:%u" : "{%s}%u", kind->name, at);
        history_add_key(history, &key);
    }
}

void scenarios_add_keys(struct history *history, uint32_t scenarios) {
    for (int scenario = 0; scenario < SCENARIO_KINDS; scenario++) {
        if ((scenarios >> scenario & 1) == 0) {
            continue;
        }
        if (kinds[scenario].begin_turn != NULL) {
            add_turn_keys(history, (enum scenario)scenario);
            continue;
        }
        add_copy(history, (enum scenario)scenario, true);
        if (kinds[scenario].reads_together) {
            add_copy(history, (enum scenario)scenario, false);
        }
    }
}

/* The drawn key and some of the others, so that a transaction may be of any two types. */
static void read_together(struct scene *scene, struct scenario_request *request, uint32_t key_count) {
    const uint32_t second =
        scene->first + (scene->drawn - scene->first + 1 + draw_below(scene, key_count - 1)) % key_count;
    const bool reads_all = draw_below(scene, 2) == 0;
    scenario_request_init(request, scene->client, OP_SCENARIO_READ, scene->drawn, "reading in a transaction");
    for (uint32_t key = scene->first; key < scene->first + key_count; key++) {
        if (reads_all || key == scene->drawn || key == second) {
            scenario_request_read(request, key);
        }
    }
}

void scenario_read(struct client *client, uint32_t key) {
    struct scenario_request request;
    scenario_request_init(&request, client, OP_SCENARIO_READ, key, "reading");
    scenario_request_read(&request, key);
    scenario_request_send(&request);
}

void scenario_begin(struct client *client) {
    const struct workload *workload = client->workload;
    const struct history *history = workload->history;
    /* The keys that take turns come last. Each such scenario gets half of the operations that the later ones leave. */
    uint32_t end = workload->scenario_keys_end;
    while (kinds[history->keys[end - 1].scenario].begin_turn != NULL) {
        end -= TURN_KEYS;
        if (end == workload->first_scenario_key || rng_chance(&client->rng, 500000)) {
            kinds[history->keys[end].scenario].begin_turn(client, end);
            return;
        }
    }
    const uint32_t key = (uint32_t)rng_between(&client->rng, workload->first_scenario_key, end - 1);
    const struct key_record *record = &history->keys[key];
    const struct scenario_kind *kind = &kinds[record->scenario];
    struct scene scene = {client, history->keys, record->scenario_first, key,
                          &client->scenario.progress[record->scenario][record->is_apart]};
    struct scenario_request request;
    /* Once all has healed nothing is written any more, so that the last reads see what the faults have left. */
    bool may_write =
        !workload->is_quiet && (!kind->has_one_writer || client->index % SCENARIO_CLIENTS == record->is_apart);
    if (may_write && (kind->has_one_writer || rng_chance(&client->rng, 600000))) {
        kind->write(&scene, &request);
    } else if (kind->reads_together) {
        read_together(&scene, &request, kind->key_count);
    } else {
        scenario_read(client, key);
        return;
    }
    scenario_request_send(&request);
}
