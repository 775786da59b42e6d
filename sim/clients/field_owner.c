#include "sim/clients/field_owner.h"

#include "sim/faults/recent_faults.h"

#include <inttypes.h>
#include <stdio.h>

enum { KEYS_PER_OWNER = 1000000, SHORT_TTL_MS = 1500, LONG_TTL_MS = 100000000, TEXT_SIZE = 256 };
enum { NO_SUCH_FIELD = -2, FIELD_REMOVED = 2 };

struct owner_verb {
    /* K and N stand for the key and the next key, F for the field, V for the value and T for the expiry time. */
    const char *pattern;
    uint32_t weight;
    bool writes;
    void (*check)(struct field_owner *owner, const struct resp_reply *reply);
};

static void require(struct field_owner *owner, bool condition, const char *problem) {
    char text[TEXT_SIZE];
    if (!condition) {
        (void)snprintf(text, sizeof(text), "G27 key own:%u, field %u, at %.6f s: %s: %s", owner->key, owner->field,
                       (double)owner->run->world.now.ns / NS_PER_S, owner->verb->pattern, problem);
        feature_run_fail(owner->run, text);
    }
}

static bool may_be_live(const struct field_owner *owner, const struct owned_field *field) {
    return field->value != 0 && (field->expires_at_ms == 0 || field->expires_at_ms > owner->clocks.slowest_ms);
}

static bool must_be_live(const struct field_owner *owner, const struct owned_field *field) {
    return field->value != 0 && !field->may_be_gone &&
           (field->expires_at_ms == 0 || field->expires_at_ms > owner->clocks.fastest_ms);
}

static struct owned_field *check_presence(struct field_owner *owner, bool is_found) {
    struct owned_field *field = &owner->fields[owner->field];
    require(owner, !is_found || may_be_live(owner, field), "the field has expired or was removed, but is shown");
    require(owner, is_found || !must_be_live(owner, field), "the field is gone before its time");
    return field;
}

static void check_count(struct field_owner *owner, int64_t found, int64_t cap) {
    int64_t min = 0;
    int64_t max = 0;
    for (uint32_t i = 0; i < OWNED_FIELDS; i++) {
        min += min < cap && must_be_live(owner, &owner->fields[i]) ? 1 : 0;
        max += may_be_live(owner, &owner->fields[i]) ? 1 : 0;
    }
    require(owner, found >= min && found <= max, "the reply does not match the number of live fields");
}

/* ---- replies ---- */

static void check_hlen(struct field_owner *owner, const struct resp_reply *reply) {
    check_count(owner, reply->integer, OWNED_FIELDS);
}

static void check_exists(struct field_owner *owner, const struct resp_reply *reply) {
    check_count(owner, reply->integer, 1);
}

static void check_hgetall(struct field_owner *owner, const struct resp_reply *reply) {
    int64_t values[OWNED_FIELDS] = {0};
    for (size_t i = 0; i + 1 < reply->count; i += 2) {
        uint64_t field;
        require(owner,
                view_to_uint64(reply->items[i].text, &field) && field < OWNED_FIELDS && values[field] == 0 &&
                    view_to_int64(reply->items[i + 1].text, &values[field]),
                "a field is unknown or repeated");
    }
    for (owner->field = 0; owner->field < OWNED_FIELDS; owner->field++) {
        const int64_t value = values[owner->field];
        require(owner, check_presence(owner, value != 0)->value == value || value == 0, "the value is wrong");
    }
}

static void check_hpexpiretime(struct field_owner *owner, const struct resp_reply *reply) {
    const int64_t found = reply->items[0].integer;
    const int64_t expected = (int64_t)check_presence(owner, found != NO_SUCH_FIELD)->expires_at_ms;
    require(owner, found == NO_SUCH_FIELD || found == (expected != 0 ? expected : -1), "the expiry time is wrong");
}

static void check_hset(struct field_owner *owner, const struct resp_reply *reply) {
    *check_presence(owner, reply->integer == 0) = (struct owned_field){.value = owner->written.value};
}

/* With a time that has passed, HSETEX only removes a live field, and its reply does not say so. */
static void check_hsetex(struct field_owner *owner, const struct resp_reply *reply) {
    require(owner, reply->integer == 1, "the field was not set");
    owner->fields[owner->field] = owner->written;
    owner->is_lost = !must_be_live(owner, &owner->written);
}

static void check_hincrby(struct field_owner *owner, const struct resp_reply *reply) {
    const int64_t before = reply->integer - owner->written.value;
    struct owned_field *field = check_presence(owner, before != 0);
    require(owner, before == 0 || before == field->value, "the sum is wrong");
    *field = (struct owned_field){reply->integer, before != 0 ? field->expires_at_ms : 0, false};
}

static void check_hpexpireat(struct field_owner *owner, const struct resp_reply *reply) {
    const int64_t outcome = reply->items[0].integer;
    struct owned_field *field = check_presence(owner, outcome != NO_SUCH_FIELD);
    require(owner, outcome != FIELD_REMOVED || !must_be_live(owner, &owner->written), "the field was removed");
    if (outcome != NO_SUCH_FIELD) {
        *field = (struct owned_field){outcome == FIELD_REMOVED ? 0 : field->value, owner->written.expires_at_ms, false};
    }
}

static void check_hpersist(struct field_owner *owner, const struct resp_reply *reply) {
    owner->written.expires_at_ms = 0;
    check_hpexpireat(owner, reply);
}

static void check_hdel(struct field_owner *owner, const struct resp_reply *reply) {
    struct owned_field *field = check_presence(owner, reply->integer == 1);
    field->value = reply->integer == 1 ? 0 : field->value;
}

static void note_expired_may_be_gone(struct field_owner *owner) {
    for (uint32_t i = 0; i < OWNED_FIELDS; i++) {
        owner->fields[i].may_be_gone = !must_be_live(owner, &owner->fields[i]);
    }
}

/* A field that has expired stays expired when the clocks are set back. */
static void read_clocks(struct field_owner *owner, const struct cluster *cluster) {
    const struct clock_range clocks = corrected_clocks(cluster);
    if (clocks.fastest_ms < owner->clocks.fastest_ms) {
        owner->clocks.fastest_ms += (cluster->world->now.ns - owner->clocks_read_at.ns) / NS_PER_MS;
        note_expired_may_be_gone(owner);
    }
    owner->clocks = clocks;
    owner->clocks_read_at = cluster->world->now;
}

/* The client's node computes the reply by its own clock, so only a hash that is live on every clock is surely gone. */
static void check_del(struct field_owner *owner, const struct resp_reply *reply) {
    check_exists(owner, reply);
    note_expired_may_be_gone(owner);
    for (uint32_t i = 0; i < OWNED_FIELDS; i++) {
        if (must_be_live(owner, &owner->fields[i])) {
            memset(owner->fields, 0, sizeof(owner->fields));
        }
    }
}

static void check_rename(struct field_owner *owner, const struct resp_reply *reply) {
    (void)reply;
    check_count(owner, 1, 1);
    note_expired_may_be_gone(owner);
    owner->key++;
}

static const struct owner_verb verbs[] = {
    {"hlen K", 8, false, check_hlen},
    {"exists K", 10, false, check_exists},
    {"hgetall K", 12, false, check_hgetall},
    {"hpexpiretime K fields 1 F", 10, false, check_hpexpiretime},
    {"hset K F V", 5, true, check_hset},
    {"hsetex K pxat T fields 1 F V", 18, true, check_hsetex},
    {"hincrby K F V", 8, true, check_hincrby},
    {"hpexpireat K T fields 1 F", 18, true, check_hpexpireat},
    {"hpersist K fields 1 F", 4, true, check_hpersist},
    {"hdel K F", 4, true, check_hdel},
    {"del K", 2, true, check_del},
    {"rename K N", 1, true, check_rename},
};

enum { WEIGHTS = 100 };

static void take(struct line_client *client, const struct resp_reply *reply) {
    struct field_owner *owner = CONTAINER_OF(client, struct field_owner, client);
    struct run_result *result = owner->run->result;
    reply = reply != NULL && owner->is_transaction && reply->count > 0 ? &reply->items[0] : reply;
    field_owner_note_clocks(owner, corrected_clocks(client->cluster));
    if (reply == NULL || view_starts_with(reply->text, VIEW("INDOUBT")) || owner->is_lost) {
        result->in_doubt++;
        owner->is_lost = owner->is_lost || owner->verb->writes;
    } else if (reply->kind == RESP_REPLY_ERROR) {
        result->failed++;
    } else {
        result->ok++;
        owner->verb->check(owner, reply);
    }
}

/* ---- requests ---- */

static void write_command(const struct field_owner *owner, struct buffer *request) {
    const struct view placeholders = VIEW("KNFVT");
    const uint64_t numbers[] = {owner->key, owner->key + 1, owner->field, (uint64_t)owner->written.value,
                                owner->written.expires_at_ms};
    for (const char *letter = owner->verb->pattern; *letter != 0; letter++) {
        const size_t place = view_find(placeholders, (uint8_t)*letter);
        char text[TEXT_SIZE] = {*letter};
        if (place < placeholders.size) {
            (void)snprintf(text, sizeof(text), "%s%" PRIu64, place < 2 ? "own:" : "", numbers[place]);
        }
        buffer_append_view(request, view_of_string(text));
    }
}

static void ask(struct line_client *client, struct buffer *request) {
    struct field_owner *owner = CONTAINER_OF(client, struct field_owner, client);
    struct rng *rng = client->rng;
    if (owner->is_lost) {
        memset(owner->fields, 0, sizeof(owner->fields));
        owner->key += 2; /* a RENAME in doubt may still write the next key */
        owner->is_lost = false;
    }
    owner->verb = verbs;
    for (uint64_t draw = rng_below(rng, WEIGHTS); draw >= owner->verb->weight; owner->verb++) {
        draw -= owner->verb->weight;
    }
    read_clocks(owner, client->cluster);
    /* A hash with two fields often ends. */
    owner->field = (uint32_t)rng_below(rng, owner->key % 3 == 0 ? 2 : OWNED_FIELDS);
    owner->written.value++;
    owner->written.expires_at_ms =
        owner->clocks.fastest_ms + rng_below(rng, rng_below(rng, 4) == 0 ? LONG_TTL_MS : SHORT_TTL_MS);
    owner->is_transaction = rng_below(rng, 5) == 0;
    buffer_append_view(request, owner->is_transaction ? VIEW("multi\n") : VIEW(""));
    write_command(owner, request);
    buffer_append_view(request, owner->is_transaction ? VIEW("\nincr other\nexec\n") : VIEW("\n"));
}

void field_owner_init(struct field_owner *owner, struct feature_run *run, struct rng *rng, uint32_t index) {
    *owner = (struct field_owner){.client = {.cluster = &run->cluster, .rng = rng, .ask = ask, .take = take},
                                  .run = run,
                                  .key = index * KEYS_PER_OWNER};
    owner->client.avoided_regions = run->regions.count > 0 ? ~(1U << index % run->regions.count) : 0;
}

/* A write that goes on without its read quorum may not have seen the earlier ones. */
void field_owner_watch(struct field_owner *owner, const struct trace_record *record) {
    char name[TEXT_SIZE];
    if (record->kind == TRACE_UNREAD) {
        (void)snprintf(name, sizeof(name), "own:%u", owner->key);
        owner->is_lost = owner->is_lost || view_equal(record->key, view_of_string(name));
    }
}

void field_owner_note_clocks(struct field_owner *owner, struct clock_range clocks) {
    struct clock_range *seen = &owner->clocks;
    seen->slowest_ms = clocks.slowest_ms < seen->slowest_ms ? clocks.slowest_ms : seen->slowest_ms;
    seen->fastest_ms = clocks.fastest_ms > seen->fastest_ms ? clocks.fastest_ms : seen->fastest_ms;
}
