#include "sim/checkers/event_check.h"

#include <stddef.h>

enum { EXPIRED_WITHIN_MS = 1000, CRASH_WINDOW_MS = 300 };

struct expectation {
    uint32_t min[SEEN_EVENTS];
    uint32_t max[SEEN_EVENTS];
    uint64_t first_expiry_ms; /* that may be announced */
    uint64_t last_expiry_ms;
    uint64_t final_expiry_ms; /* that certainly happened, with no write after it; or 0 */
    bool may_hide_renewal;    /* a TTL was cancelled, and the key was written again after that TTL */
};

static const struct event_write *next_change_of_ttl(const struct event_key *key, const struct event_write *write) {
    for (const struct event_write *next = write + 1; next < key->writes + key->write_count; next++) {
        if (next->result != WRITE_NOT_APPLIED && next->event != SEEN_SADD) {
            return next;
        }
    }
    return NULL;
}

static void expect_expiry(struct expectation *expected, const struct event_key *key, const struct event_write *write) {
    const struct event_write *next = next_change_of_ttl(key, write);
    const struct event_write *last = &key->writes[key->write_count - 1];
    const uint64_t at_ms = write->expires_at_ms;
    const bool is_written_later = last->result == WRITE_IN_DOUBT || last->answered_ms >= at_ms;
    if (next != NULL && next->result == WRITE_APPLIED && next->answered_ms < at_ms) {
        expected->may_hide_renewal = expected->may_hide_renewal || is_written_later;
        return;
    }
    const bool is_certain = write->result == WRITE_APPLIED && (next == NULL || next->sent_ms >= at_ms);
    expected->min[SEEN_EXPIRED] += is_certain ? 1 : 0;
    expected->max[SEEN_EXPIRED]++;
    expected->first_expiry_ms = at_ms < expected->first_expiry_ms ? at_ms : expected->first_expiry_ms;
    expected->last_expiry_ms = at_ms > expected->last_expiry_ms ? at_ms : expected->last_expiry_ms;
    expected->final_expiry_ms = is_certain && !is_written_later ? at_ms : 0;
}

static void expect_event(struct expectation *expected, enum seen_event event, enum write_result result) {
    expected->min[event] += result == WRITE_APPLIED ? 1 : 0;
    expected->max[event]++;
}

static struct expectation expectation_of(const struct event_key *key) {
    struct expectation expected = {.first_expiry_ms = UINT64_MAX};
    for (const struct event_write *write = key->writes; write < key->writes + key->write_count; write++) {
        if (write->result == WRITE_NOT_APPLIED) {
            continue;
        }
        expect_event(&expected, write->event, write->result);
        if (write->expires_at_ms != 0 && write->event == SEEN_SET) {
            expect_event(&expected, SEEN_EXPIRE, write->result);
        }
        /* A PEXPIREAT whose time has passed when it runs is a delete. */
        if (write->event == SEEN_EXPIRE &&
            (write->result == WRITE_IN_DOUBT || write->answered_ms >= write->expires_at_ms)) {
            expect_event(&expected, SEEN_DEL, WRITE_IN_DOUBT);
        }
        if (write->expires_at_ms != 0) {
            expect_expiry(&expected, key, write);
        }
    }
    return expected;
}

static const char *check_exact(const struct event_key *key, const struct expectation *expected,
                               const struct event_tally *tally) {
    const struct event_write *last = &key->writes[key->write_count - 1];
    for (int event = 0; event < SEEN_EVENTS; event++) {
        if (tally->counts[event] < expected->min[event] || tally->counts[event] > expected->max[event]) {
            return tally->counts[event] < expected->min[event] ? "an event is missing" : "an event came twice";
        }
    }
    if (tally->last_expired_ms > expected->last_expiry_ms + EXPIRED_WITHIN_MS) {
        return "`expired` took more than a second";
    }
    bool is_alive = last->event == SEEN_SET && last->result == WRITE_APPLIED && last->expires_at_ms == 0;
    return is_alive && tally->last == SEEN_EXPIRED ? "`expired` came after the `set` that followed it" : NULL;
}

static const char *check_failover(struct event_check *check, const struct expectation *expected,
                                  const struct event_tally *tally) {
    const uint64_t at_ms = expected->final_expiry_ms;
    if (at_ms == 0 || expected->max[SEEN_EXPIRED] != 1 || expected->may_hide_renewal) {
        return NULL;
    }
    check->expiries++;
    if (tally->counts[SEEN_EXPIRED] == 1) {
        return NULL;
    }
    if (at_ms <= check->crash_ms && at_ms + CRASH_WINDOW_MS > check->crash_ms) {
        check->near_crash++;
        return NULL;
    }
    return tally->counts[SEEN_EXPIRED] == 0 ? "a failover lost an expiry" : "a failover repeated an expiry";
}

const char *event_check_key(struct event_check *check, const struct event_key *key, const struct event_tally *tally) {
    const struct expectation expected = expectation_of(key);
    for (int event = 0; event < SEEN_EXPIRED; event++) {
        if (tally->counts[event] > 0 && expected.max[event] == 0) {
            return "an event came that no command has caused";
        }
    }
    if (tally->counts[SEEN_EXPIRED] > 0 && tally->first_expired_ms < expected.first_expiry_ms) {
        if (key->demand == DEMAND_EXACT || !expected.may_hide_renewal) {
            return "`expired` came for a key that had not expired";
        }
        check->missed_renewals++;
    }
    if (key->demand == DEMAND_EXACT) {
        check->expiries += expected.min[SEEN_EXPIRED];
        return check_exact(key, &expected, tally);
    }
    return key->demand == DEMAND_FAILOVER ? check_failover(check, &expected, tally) : NULL;
}

bool event_check_is_deaf(const struct event_key *key, const struct event_tally *tally, uint64_t since_ms) {
    const struct expectation expected = expectation_of(key);
    return key->writes[0].sent_ms > since_ms &&
           (tally->counts[SEEN_SET] < expected.min[SEEN_SET] || tally->counts[SEEN_SADD] < expected.min[SEEN_SADD]);
}
