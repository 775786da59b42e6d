/* Checks keyspace notifications against what the clients have done (G25).
 *
 * Each key has one client, which writes it a few times, one command at a time, and leaves it alone after an error. The
 * checker therefore knows which events must come and which may. What it demands depends on the phase in which the key
 * lived. Quorums are strict and clocks are right. */
#ifndef GRAMME_SIM_CHECKERS_EVENT_CHECK_H
#define GRAMME_SIM_CHECKERS_EVENT_CHECK_H

#include <stdint.h>

enum { EVENT_KEY_WRITES = 4, EVENT_SUBSCRIBERS = 2 };

enum event_demand {
    DEMAND_EXACT,    /* nothing fails: every event comes once, and `expired` within a second */
    DEMAND_FAILOVER, /* one node crashes and returns: a key that is left to expire is still announced once */
    DEMAND_CAUSE,    /* any fault: every event has a cause, and see event_check_is_deaf() */
};

enum seen_event { SEEN_SET, SEEN_SADD, SEEN_EXPIRE, SEEN_PERSIST, SEEN_DEL, SEEN_EXPIRED, SEEN_EVENTS };

enum write_result { WRITE_IN_DOUBT, WRITE_APPLIED, WRITE_NOT_APPLIED };

struct event_write {
    enum seen_event event;
    enum write_result result;
    uint64_t expires_at_ms; /* 0 unless it sets a TTL */
    uint64_t sent_ms;
    uint64_t answered_ms;
};

struct event_tally {
    uint32_t counts[SEEN_EVENTS];
    enum seen_event last;
    uint64_t first_expired_ms;
    uint64_t last_expired_ms;
};

struct event_key {
    enum event_demand demand;
    uint32_t write_count;
    struct event_write writes[EVENT_KEY_WRITES];
    struct event_tally tallies[EVENT_SUBSCRIBERS];
};

struct event_check {
    uint64_t crash_ms;        /* of DEMAND_FAILOVER */
    uint64_t expiries;        /* that had to be announced */
    uint64_t near_crash;      /* that were excused, because they came just before the crash */
    uint64_t missed_renewals; /* `expired` events that were excused (docs/guide/cache.md) */
};

/* Call this when all TTLs have passed. Returns the violation, or NULL. */
const char *event_check_key(struct event_check *check, const struct event_key *key, const struct event_tally *tally);
/* Whether a subscriber lacks the event of a SET or SADD that was sent after `since_ms`, under any faults. It must have
 * been connected since then, and no process may have ended. */
bool event_check_is_deaf(const struct event_key *key, const struct event_tally *tally, uint64_t since_ms);

#endif
