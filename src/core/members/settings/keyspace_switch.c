#include "members/settings/keyspace_switch.h"

#include "links/lane.h"
#include "links/member_space.h"
#include "members/membership/advance.h"
#include "members/settings/everyone.h"
#include "members/settings/keyspaces.h"
#include "ring/database.h"
#include "shared/shard_state.h"

enum { SWITCH_MS_MAX = 60000, SLOW_SWITCH_MS = 10000 };

static bool membership_is_at_rest(const struct shard *shard) {
    return ring_phase(shard->ring) == RING_REST && advance_is_over(shard);
}

static bool has_full_member(const struct shard *shard) {
    for (struct member_index member = {0}; member.value < ring_member_count(shard->ring); member.value++) {
        if (ring_is_awaited(shard->ring, member) && member_space_level(shard, member) >= SPACE_FULL) {
            return true;
        }
    }
    return false;
}

bool keyspace_switch_is_pending(const struct keyspace_table *table) {
    for (size_t i = 0; i < table->count; i++) {
        if (table->keyspaces[i].is_switching) {
            return true;
        }
    }
    return false;
}

bool keyspace_switch_creates_tables(const struct keyspace_table *table, struct view prefix) {
    return key_is_internal(prefix) && !key_is_internal(keyspace_prefix(keyspace_of_name(table, prefix)));
}

/* A full disk may never take what its replica lacks, and the keys could not even be deleted while the switch waits for
 * that. The creation of the tables' keyspace may wait, because it stops no client. */
const char *keyspace_switch_problem(const struct shard *shard, struct view prefix) {
    const bool creates_tables = keyspace_switch_creates_tables(shard->options.keyspaces, prefix);
    if (!membership_is_at_rest(shard)) {
        return "BUSY a keyspace cannot change its consistency or its home during a membership change; nothing was "
               "done. Retry when that has finished";
    }
    return has_full_member(shard) && !creates_tables
               ? "BUSY a keyspace cannot change its consistency or its home while a member's disk is full; nothing "
                 "was done. Free space on the member that 'gramme cluster check' names, and retry"
               : NULL;
}

static void begin_asking(struct shard *shard) {
    shard->keyspace_switch->is_asking = true;
    everyone_renew(shard);
}

static void publish(struct shard *shard, const struct keyspace_table *table) {
    begin_asking(shard);
    keyspaces_publish(shard, table);
}

static void ask_about_version(struct shard *shard, enum question question) {
    struct buffer payload = {0};
    write_varint(&payload, shard->keyspace_switch->final_table->version);
    begin_asking(shard);
    everyone_ask(shard, question, (struct hybrid_time){0}, buffer_view(&payload));
    buffer_release(&payload);
}

static void begin(struct shard *shard, enum switch_step step, const struct keyspace_table *final_table,
                  uint64_t version) {
    struct keyspace_switch *state = shard->keyspace_switch;
    if (state->final_table == NULL) {
        state->final_table = ARENA_ARRAY(&shard->permanent, struct keyspace_table, 1);
    }
    *state->final_table = *final_table;
    state->final_table->version = version;
    state->step = step;
    state->is_short = false;
    state->announced = (struct digest){0};
    state->ring_version = ring_version(shard->ring);
    state->gives_up_at = instant_after_ms(shard_now(shard), SWITCH_MS_MAX);
}

void keyspace_switch_begin_catch_up(struct shard *shard, const struct keyspace_table *final_table) {
    begin(shard, SWITCH_CATCHES_UP, final_table, shard->options.keyspaces->version);
    ask_about_version(shard, QUESTION_CAUGHT_UP);
}

/* A switch that is repeated keeps its table's version, and with it the progress that the shards have made. */
void keyspace_switch_begin(struct shard *shard, const struct keyspace_table *during,
                           const struct keyspace_table *final_table) {
    const struct keyspace_table *present = shard->options.keyspaces;
    struct keyspace_table announced = *during;
    announced.version =
        present->version + (digest_equal(keyspace_table_digest(during), keyspace_table_digest(present)) ? 0 : 1);
    begin(shard, SWITCH_ANNOUNCES, final_table, announced.version);
    shard->keyspace_switch->announced = keyspace_table_digest(during);
    publish(shard, &announced);
}

void keyspace_switch_begin_short(struct shard *shard, const struct keyspace_table *during,
                                 const struct keyspace_table *final_table) {
    ENSURE(!keyspace_switch_is_pending(shard->options.keyspaces));
    struct keyspace_table announced = *during;
    announced.version = shard->options.keyspaces->version + 1;
    begin(shard, SWITCH_ANNOUNCES, final_table, announced.version);
    shard->keyspace_switch->is_short = true;
    publish(shard, &announced);
}

bool keyspace_switch_is_running(const struct shard *shard) {
    return shard->keyspace_switch->step != SWITCH_NONE;
}

void keyspace_switch_give_up(struct shard *shard) {
    if (shard->keyspace_switch->is_short) {
        shard->keyspace_switch->step = SWITCH_NONE;
        everyone_finish(shard, OUTCOME_INDOUBT, "");
        return;
    }
    const bool has_begun = shard->keyspace_switch->step != SWITCH_CATCHES_UP;
    shard->keyspace_switch->step = SWITCH_NONE;
    if (has_begun) {
        everyone_finish(
            shard, OUTCOME_INDOUBT,
            "INDOUBT the switch has not finished, and the keyspace's keys may answer BUSY. It continues when all "
            "members are running; check the result with GRAMME.KEYSPACES");
    } else {
        everyone_finish(
            shard, OUTCOME_REFUSED,
            "BUSY the eviction policy cannot change until all members are in sync; nothing was done. Run 'gramme "
            "cluster wait-healthy', and repeat the command");
    }
}

void keyspace_switch_all_answered(struct shard *shard, bool all_agree) {
    struct keyspace_switch *state = shard->keyspace_switch;
    state->is_asking = false;
    if (state->step == SWITCH_FINISHES) {
        state->step = SWITCH_NONE;
        everyone_finish(shard, OUTCOME_DONE, "");
    } else if (state->step == SWITCH_CATCHES_UP && shard->options.keyspaces->version != state->final_table->version) {
        keyspace_switch_give_up(shard);
    } else if (state->step == SWITCH_CATCHES_UP && all_agree) {
        state->step = SWITCH_NONE;
        state->final_table->version++;
        publish(shard, state->final_table);
    } else if (state->is_short) {
        state->step = SWITCH_FINISHES;
    } else if (all_agree || state->step == SWITCH_ANNOUNCES) {
        state->step++;
    }
}

void keyspace_switch_suspend(struct shard *shard) {
    shard->keyspace_switch->step = SWITCH_NONE;
}

static bool may_resume(const struct shard *shard) {
    return shard_is_first(shard) && member_index_equal(keyspaces_leader(shard), shard->self) && !shard->is_leaving &&
           !keyspace_switch_is_running(shard) && membership_is_at_rest(shard);
}

/* The steps cover all keys, so they finish the switches of all keyspaces at once. */
static void resume(struct shard *shard) {
    const struct keyspace_switch *state = shard->keyspace_switch;
    const struct keyspace_table *present = shard->options.keyspaces;
    const struct origin nobody = {.kind = ORIGIN_NOBODY};
    if (!everyone_begin(shard, ATTENDANCE_ALL, everyone_usual_deadline(shard), &nobody)) {
        return;
    }
    const bool remembers_goal = state->final_table != NULL && state->final_table->version == present->version &&
                                digest_equal(state->announced, keyspace_table_digest(present));
    struct keyspace_table *final_table = ARENA_ARRAY(&shard->scratch, struct keyspace_table, 1);
    *final_table = remembers_goal ? *state->final_table : *present;
    for (size_t i = 0; i < final_table->count; i++) {
        final_table->keyspaces[i].is_switching = false;
    }
    keyspace_switch_begin(shard, present, final_table);
}

const char *keyspace_switch_obstacle(const struct shard *shard) {
    const struct instant since = shard->keyspace_switch->switching_since;
    if (since.ns == 0) {
        return NULL;
    }
    if (!lanes_reach_all(shard)) {
        return "unreachable members: start them, or declare them dead";
    }
    if (ring_phase(shard->ring) != RING_REST) {
        return "the membership change: let it finish, or abort it";
    }
    return shard_now(shard).ns >= instant_after_ms(since, SLOW_SWITCH_MS).ns
               ? "all replicas to store the same data: look for a member with a full or slow disk, or a bad link"
               : NULL;
}

void keyspace_switch_tick(struct shard *shard) {
    struct keyspace_switch *state = shard->keyspace_switch;
    if (!keyspace_switch_is_pending(shard->options.keyspaces)) {
        state->switching_since = (struct instant){0};
    } else if (state->switching_since.ns == 0) {
        state->switching_since = shard_now(shard);
    } else if (may_resume(shard)) {
        resume(shard);
    }
    if (state->step == SWITCH_NONE || state->is_asking) {
        return;
    }
    if (shard_now(shard).ns >= state->gives_up_at.ns || ring_version(shard->ring) != state->ring_version ||
        shard->options.keyspaces->version != state->final_table->version) {
        keyspace_switch_give_up(shard);
    } else if (state->step == SWITCH_FINISHES) {
        state->final_table->version++;
        publish(shard, state->final_table);
    } else if (state->step == SWITCH_CATCHES_UP) {
        ask_about_version(shard, QUESTION_CAUGHT_UP);
    } else {
        ask_about_version(shard, state->step == SWITCH_DRAINS ? QUESTION_SWITCH_DRAINED : QUESTION_SWITCH_EQUAL);
    }
}
