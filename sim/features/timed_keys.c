#include "sim/features/timed_keys.h"

#include "links/clocks.h"
#include "sim/features/probes.h"

#include <stdio.h>

/* A new leader's clock may differ from the old one's by the tolerance, and its time may stand still for a second. */
enum { EARLY_MS_MAX = CLOCK_TOLERANCE_MS, LATE_MS_MAX = 1000 + CLOCK_TOLERANCE_MS };

/* @ stands for the key, and # for its TTL. Each read replies 1 or 0. */
static const struct {
    const char *write;
    const char *read;
} forms[] = {
    {"SET @ v NX PX #\n", "EXISTS @\n"},
    {"PSETEX @ # v\n", "EXISTS @ @:absent\n"},
    {"INCR @\nPEXPIRE @ #\n", "EXISTS @\n"},
    {"SET @ v\nGETEX @ PX #\n", "STRLEN @\n"},
    {"MULTI\nSADD @ a b c\nPEXPIRE @ #\nEXEC\n", "SISMEMBER @ a\n"},
    {"MULTI\nHSET @ f v g v\nHPEXPIRE @ # FIELDS 1 f\nEXEC\n", "HSET @ h v\nHEXISTS @ f\n"},
    {"MULTI\nHSET @ f v\nPEXPIRE @ #\nEXEC\n", "HSET @ h v\nHEXISTS @ f\n"},
    {"MULTI\nSET @:other v PX #\nSET @ v PX #\nEXEC\n", "EXISTS @\n"},
};

static void ask(struct line_client *client, struct buffer *request) {
    struct timed_keys *keys = CONTAINER_OF(client, struct timed_keys, client);
    struct timed_key *key = keys->asked = &keys->keys[rng_below(client->rng, TIMED_KEYS)];
    char name[PROBE_TEXT_SIZE];
    char ttl[PROBE_TEXT_SIZE];
    keys->asked_at = keys->run->world.now;
    if (key->state == TIMED_UNUSED || rng_below(client->rng, 5) == 0) {
        *key = (struct timed_key){.number = ++keys->written, .sent = keys->asked_at};
        key->form = (uint32_t)rng_below(client->rng, sizeof(forms) / sizeof(forms[0]));
        key->ttl_ms = (uint32_t)rng_between(client->rng, 100, 3000);
    }
    (void)snprintf(name, sizeof(name), PROBE_LINEARIZABLE "timed%u", key->number);
    (void)snprintf(ttl, sizeof(ttl), "%u", key->ttl_ms);
    for (const char *at = key->state == TIMED_UNUSED ? forms[key->form].write : forms[key->form].read; *at != '\0';
         at++) {
        buffer_append_view(request, *at == '@'   ? view_of_string(name)
                                    : *at == '#' ? view_of_string(ttl)
                                                 : view_of(at, 1));
    }
}

static bool has_set_ttl(const struct resp_reply *reply) {
    while (reply->kind == RESP_REPLY_ARRAY && reply->count > 0) {
        reply = &reply->items[reply->count - 1];
    }
    return reply->kind == RESP_REPLY_INTEGER ? reply->integer == 1
                                             : reply->kind != RESP_REPLY_ERROR && reply->text.size > 0;
}

static const char *judge_read(const struct timed_keys *keys, const struct timed_key *key, bool exists) {
    const bool is_timed = keys->steady_since.ns != 0 && key->sent.ns >= keys->steady_since.ns;
    if (exists && key->state == TIMED_GONE) {
        return "has come back after it expired";
    }
    if (is_timed && exists && keys->asked_at.ns > instant_after_ms(key->acknowledged, key->ttl_ms + LATE_MS_MAX).ns) {
        return "has outlived its TTL";
    }
    const bool is_early =
        instant_after_ms(keys->run->world.now, EARLY_MS_MAX).ns < instant_after_ms(key->sent, key->ttl_ms).ns;
    return is_timed && !exists && is_early ? "has expired early" : NULL;
}

static void take(struct line_client *client, const struct resp_reply *reply) {
    struct timed_keys *keys = CONTAINER_OF(client, struct timed_keys, client);
    struct timed_key *key = keys->asked;
    if (reply == NULL || reply->kind == RESP_REPLY_ERROR) {
        return;
    }
    if (key->state == TIMED_UNUSED) {
        key->state = has_set_ttl(reply) ? TIMED_WRITTEN : TIMED_UNUSED;
        key->acknowledged = keys->run->world.now;
        return;
    }
    const char *problem = judge_read(keys, key, reply->integer != 0);
    if (problem != NULL) {
        char text[PROBE_TEXT_SIZE];
        (void)snprintf(text, sizeof(text), "G30: " PROBE_LINEARIZABLE "timed%u %s", key->number, problem);
        feature_run_fail(keys->run, text);
    }
    key->state = reply->integer != 0 ? TIMED_WRITTEN : TIMED_GONE;
}

void timed_keys_start(struct timed_keys *keys, struct feature_run *run) {
    keys->run = run;
    keys->client = (struct line_client){.cluster = &run->cluster, .rng = &run->rng, .ask = ask, .take = take};
    line_client_start(&keys->client);
}
