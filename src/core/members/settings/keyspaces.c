#include "members/settings/keyspaces.h"

#include "links/lane.h"
#include "members/settings/absence.h"
#include "members/settings/keyspace_switch.h"
#include "ring/default_quorums.h"
#include "shared/incidents.h"
#include "shared/shard_state.h"
#include "wire/operation.h"
#include "wire/repair/fence_message.h"

static write_handler on_durable;

void keyspaces_init(struct shard *shard) {
    shard->keyspaces->durable = shard->options.keyspaces->version;
}

static struct view encode(struct shard *shard) {
    buffer_clear(&shard->encoded);
    keyspace_table_encode(&shard->encoded, shard->options.keyspaces);
    return buffer_view(&shard->encoded);
}

/* ---- keeping ---- */

static void keep(struct shard *shard) {
    struct keyspaces *keyspaces = shard->keyspaces;
    struct storage *storage = &shard->options.storage;
    if (keyspaces->wanted != 0 || keyspaces->durable == shard->options.keyspaces->version) {
        return;
    }
    keyspaces->wanted = shard->options.keyspaces->version;
    keyspaces->is_replaced = false;
    enum storage_status status =
        storage->remember_keyspaces(storage->self, encode(shard), write_token(shard, on_durable, 0));
    if (status != STORAGE_PENDING) {
        on_durable(shard, 0, status == STORAGE_FOUND);
    }
}

static void on_durable(struct shard *shard, uint64_t id, bool is_durable) {
    (void)id;
    struct keyspaces *keyspaces = shard->keyspaces;
    uint64_t kept = keyspaces->wanted;
    keyspaces->wanted = 0; /* a store that failed says so itself; the next beat asks again */
    if (!is_durable) {
        return;
    }
    if (!keyspaces->is_replaced) {
        keyspaces->durable = kept;
        shard->has_unsaved_keyspaces = kept != shard->options.keyspaces->version;
        everyone_settle(shard, QUESTION_KEYSPACES, &keyspaces->done, (struct hybrid_time){kept});
    }
    keep(shard); /* a later one may have come meanwhile */
}

bool keyspaces_are_later(const struct shard *shard, uint64_t version, struct digest digest) {
    struct digest own = keyspace_table_digest(shard->options.keyspaces);
    bool is_greater = digest.high != own.high ? digest.high > own.high : digest.low > own.low;
    return version != shard->options.keyspaces->version ? version > shard->options.keyspaces->version
                                                        : version != 0 && is_greater;
}

/* Tables that were replaced stay: requests under way have keyspaces of theirs. They are small, and changes are rare. */
static void adopt(struct shard *shard, const struct keyspace_table *table) {
    if (!keyspaces_are_later(shard, table->version, keyspace_table_digest(table))) {
        return;
    }
    struct keyspace_table *kept = ARENA_ARRAY(&shard->permanent, struct keyspace_table, 1);
    *kept = *table;
    shard->options.keyspaces = kept;
    shard->keyspaces->is_replaced = shard->keyspaces->is_replaced || shard->keyspaces->wanted == table->version;
    shard->keyspaces->durable = 0; /* of this one nothing is */
    shard->has_unsaved_keyspaces = true;
    shard_trace_peer(shard, TRACE_KEYSPACES, shard->self, NULL);
    keep(shard);
    shard->up.keyspaces_changed(shard);
}

/* ---- words ---- */

void keyspaces_on_handshake(struct shard *shard, uint64_t version) {
    shard->keyspaces->announced = version > shard->keyspaces->announced ? version : shard->keyspaces->announced;
}

bool keyspaces_are_settled(const struct shard *shard, uint64_t version) {
    return shard->options.keyspaces->version == version && shard->keyspaces->durable == version &&
           shard->incidents->awaited_keyspaces <= version;
}

bool keyspaces_are_outdated(const struct shard *shard) {
    return shard->keyspaces->announced > shard->options.keyspaces->version;
}

void keyspaces_receive(struct shard *shard, const struct source *source, struct view body) {
    (void)source;
    struct message_question message;
    struct keyspace_table table;
    if (message_decode_question(body, &message) && keyspace_table_decode(message.payload, &table)) {
        adopt(shard, &table);
    }
}

void keyspaces_tell(struct shard *shard, struct buffer *output) {
    struct message_question message = {.question = QUESTION_KEYSPACES, .payload = encode(shard)};
    message_encode_question(output, MESSAGE_KEYSPACES, &message);
}

void keyspaces_asked(struct shard *shard, uint64_t id, struct view bytes) {
    struct keyspaces *keyspaces = shard->keyspaces;
    struct keyspace_table table;
    if (!keyspace_table_decode(bytes, &table)) {
        return; /* the attempt ends at its deadline */
    }
    adopt(shard, &table);
    bool is_kept = table.version == shard->options.keyspaces->version &&
                   digest_equal(keyspace_table_digest(&table), keyspace_table_digest(shard->options.keyspaces));
    if (is_kept && keyspaces->durable == table.version) {
        everyone_answer(shard, QUESTION_KEYSPACES, id, (struct hybrid_time){0});
    } else if (is_kept) {
        everyone_owe(shard, &keyspaces->done, (struct everyone_debt){.id = id, .time = {table.version}});
    }
}

/* ---- publishing ---- */

static void send_table(struct shard *shard, const struct keyspace_table *table) {
    struct buffer bytes = {0};
    keyspace_table_encode(&bytes, table);
    everyone_ask(shard, QUESTION_KEYSPACES, (struct hybrid_time){0}, buffer_view(&bytes));
    buffer_release(&bytes);
}

/* A member that alone had got a table with W=1 could acknowledge writes that the others believe impossible. */
static void publish_next(struct shard *shard) {
    const struct keyspace_table *table = shard->keyspaces->next;
    if (incidents_concern_keyspaces(table)) {
        everyone_ask(shard, QUESTION_AWAIT_KEYSPACES, (struct hybrid_time){table->version}, (struct view){0});
    } else {
        send_table(shard, table);
    }
}

void keyspaces_publish(struct shard *shard, const struct keyspace_table *table) {
    struct keyspaces *keyspaces = shard->keyspaces;
    if (keyspaces->next == NULL) {
        keyspaces->next = ARENA_ARRAY(&shard->permanent, struct keyspace_table, 1);
    }
    *keyspaces->next = *table;
    keyspaces->is_confirming =
        table->version > shard->options.keyspaces->version && table->version > keyspaces->confirmed + 1;
    if (keyspaces->is_confirming) {
        send_table(shard, shard->options.keyspaces);
    } else {
        publish_next(shard);
    }
}

bool keyspaces_on_stored(struct shard *shard) {
    struct keyspaces *keyspaces = shard->keyspaces;
    keyspaces->confirmed = keyspaces->next->version - (keyspaces->is_confirming ? 1 : 0);
    if (!keyspaces->is_confirming) {
        return false;
    }
    keyspaces->is_confirming = false;
    everyone_renew(shard);
    publish_next(shard);
    return true;
}

static void on_await_durable(struct shard *shard, uint64_t id, bool is_durable) {
    if (is_durable) {
        everyone_answer(shard, QUESTION_AWAIT_KEYSPACES, id, (struct hybrid_time){0});
    }
}

void keyspaces_await(struct shard *shard, uint64_t id, uint64_t version) {
    incidents_await_keyspaces(shard, version);
    write_barrier(shard, DURABILITY_SYNC, on_await_durable, id);
}

void keyspaces_on_awaited(struct shard *shard) {
    everyone_renew(shard);
    send_table(shard, shard->keyspaces->next);
}

/* ---- a change ---- */

struct member_index keyspaces_leader(const struct shard *shard) {
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        struct member_index member = ring_nth_by_id(shard->ring, nth);
        if (ring_is_awaited(shard->ring, member)) {
            return member;
        }
    }
    return shard->self;
}

struct member_index keyspaces_coordinator(const struct shard *shard) {
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        struct member_index member = ring_nth_by_id(shard->ring, nth);
        if (ring_is_awaited(shard->ring, member) && peer_is_alive(shard, member)) {
            return member;
        }
    }
    return shard->self;
}

static uint32_t count_regions(const struct ring *ring) {
    uint32_t count = 0;
    for (struct region region = {0}; ring_has_regions(ring) && region.value < ring_region_count(ring); region.value++) {
        count += ring_region_state(ring, region) != REGION_EMPTY ? 1 : 0;
    }
    return count;
}

/* A cluster without regions accepts any home, so that it can be restored from the backup of one that has them. */
static const char *region_options_problem(const struct shard *shard, const struct keyspace_change *change,
                                          const struct keyspace_table *after) {
    const struct keyspace *changed = keyspace_of_name(after, keyspace_prefix(&change->keyspace));
    const struct view name = view_of_string(change->keyspace.regions.home);
    if (name.size > 0 && ring_has_regions(shard->ring) && !ring_has_serving_region(shard->ring, name)) {
        return "ERR home-region must be a serving region of this cluster; 'gramme cluster status' lists them";
    }
    return keyspace_is_linearizable(changed) && count_regions(shard->ring) > 1 &&
                   !ring_has_serving_region(shard->ring, view_of_string(changed->regions.home))
               ? "ERR a linearizable keyspace needs a home-region in a cluster with several regions; add one to the "
                 "command"
               : NULL;
}

/* A region with fewer replicas lowers the quorums to its own number. */
static uint32_t most_replicas(const struct ring *ring) {
    uint32_t most = ring_replica_count(ring);
    for (struct region region = {0}; region.value < ring_region_count(ring); region.value++) {
        uint32_t count = ring_region_replicas(ring, region, (struct partition){0}).current;
        most = count > most && ring_region_state(ring, region) == REGION_SERVING ? count : most;
    }
    return most;
}

/* Whether keys that could be evicted so far may be kept for good under the new table. */
static bool protects_cache_keys(const struct shard *shard, const struct keyspace_table *table, struct view prefix) {
    const struct keyspace *before = keyspace_of_name(shard->options.keyspaces, prefix);
    const struct keyspace *after = keyspace_of_name(table, prefix);
    return keyspace_is_cache(before) &&
           (!keyspace_is_cache(after) || (policy_is_volatile(after->policy) && !policy_is_volatile(before->policy)));
}

static enum attendance needed_attendance(const struct keyspace_table *present, const struct keyspace_table *table,
                                         struct view prefix) {
    const struct keyspace *before = keyspace_of_name(present, prefix);
    const struct keyspace *after = keyspace_of_name(table, prefix);
    const bool needs_all = before->consistency != after->consistency || before->policy != after->policy ||
                           !view_equal(view_of_string(before->regions.home), view_of_string(after->regions.home)) ||
                           absence_leaves_quorum(before) || absence_leaves_quorum(after);
    return keyspace_switch_is_pending(present) || (needs_all && !keyspace_switch_creates_tables(present, prefix))
               ? ATTENDANCE_ALL
               : ATTENDANCE_ALL_BUT_ONE;
}

void keyspaces_begin(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    struct keyspace_change change;
    struct keyspace_table table = *shard->options.keyspaces;
    default_quorums_adapt(&table, shard->ring); /* while all quorums were fixed, the table has not followed N */
    const char *problem = keyspace_change_decode(operation->value, &change)
                              ? keyspace_table_change(&table, &change, most_replicas(shard->ring))
                              : "ERR the keyspace change is malformed, or this version does not support it";
    problem = problem != NULL ? problem : region_options_problem(shard, &change, &table);
    struct keyspace_table *during = ARENA_ARRAY(&shard->scratch, struct keyspace_table, 1);
    const bool is_switch = problem == NULL && keyspace_table_plan_switch(shard->options.keyspaces, &table,
                                                                         keyspace_prefix(&change.keyspace), during);
    problem = is_switch ? keyspace_switch_problem(shard, keyspace_prefix(&change.keyspace)) : problem;
    if (problem != NULL) {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED, problem);
        return;
    }
    const struct keyspace_table *present = shard->options.keyspaces;
    const struct view prefix = keyspace_prefix(&change.keyspace);
    if (!everyone_begin(shard, needed_attendance(present, &table, prefix),
                        instant_after_ms(shard_now(shard), operation->deadline_ms), origin)) {
        return;
    }
    if (shard->everyone->has_absent ||
        (is_switch && keyspace_switch_creates_tables(present, prefix) && !keyspace_switch_is_pending(present))) {
        keyspace_switch_begin_short(shard, is_switch ? during : present, &table);
        return;
    }
    if (is_switch) {
        keyspace_switch_begin(shard, during, &table);
        return;
    }
    if (protects_cache_keys(shard, &table, prefix)) {
        keyspace_switch_begin_catch_up(shard, &table);
        return;
    }
    table.version = shard->options.keyspaces->version + 1;
    keyspaces_publish(shard, &table);
}

/* ---- default quorums ---- */

bool keyspaces_fit_ring(const struct shard *shard) {
    return !default_quorums_are_outdated(shard->options.keyspaces, shard->ring);
}

static void adapt_default_quorums(struct shard *shard) {
    const struct origin nobody = {.kind = ORIGIN_NOBODY};
    if (!shard_is_first(shard) || shard->everyone->attempt != 0 || shard->is_leaving || keyspaces_fit_ring(shard) ||
        !member_index_equal(keyspaces_leader(shard), shard->self) ||
        !everyone_begin(shard, ATTENDANCE_ALL, everyone_usual_deadline(shard), &nobody)) {
        return;
    }
    struct keyspace_table table = *shard->options.keyspaces;
    default_quorums_adapt(&table, shard->ring);
    table.version++;
    keyspaces_publish(shard, &table);
}

/* ---- inherited keyspaces ---- */

/* A change that changes nothing still makes a version, which then takes the place of every member's configuration. */
static void store_inherited(struct shard *shard) {
    struct keyspaces *keyspaces = shard->keyspaces;
    if (!shard->options.has_inherited_keyspaces || shard->options.keyspaces->version > 0 || !shard_is_first(shard) ||
        shard_now(shard).ns < keyspaces->asks_at.ns || !lanes_reach_all(shard)) {
        return;
    }
    const struct keyspace_change change = keyspace_change_none();
    struct buffer encoded = {0};
    keyspace_change_encode(&encoded, &change);
    const struct operation operation = {.kind = OPERATION_KEYSPACES,
                                        .value = arena_adopt(&shard->scratch, &encoded),
                                        .deadline_ms = shard->options.deadline_ms};
    keyspaces->asks_at = instant_after_ms(shard_now(shard), shard->options.deadline_ms);
    shard->up.route(shard, &operation, &(struct origin){.kind = ORIGIN_NOBODY});
}

void keyspaces_beat(struct shard *shard) {
    keep(shard);
    keyspace_switch_tick(shard);
    adapt_default_quorums(shard);
    store_inherited(shard);
}

/* ---- for those who look ---- */

void keyspaces_figures(const struct shard *shard, const struct figure_list *list) {
    const struct keyspace_table *table = shard->options.keyspaces;
    const struct keyspace *usual = &table->keyspaces[0];
    figure_most(list, VIEW("gramme_read_quorum"), usual->read_quorum);
    figure_most(list, VIEW("gramme_write_quorum"), usual->write_quorum);
    figure_most(list, VIEW("gramme_primary_read_quorum"), usual->primary_read_quorum);
    figure_most(list, VIEW("gramme_primary_write_quorum"), usual->primary_write_quorum);
    figure_most(list, VIEW("gramme_keyspaces"), table->count);
    figure_least(list, VIEW("gramme_keyspaces_version"), table->version);
}
