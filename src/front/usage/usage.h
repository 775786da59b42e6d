/* Who causes a shard's load: the recent work of the heaviest users, clients, connections and tables, and the accesses
 * to the hottest keys and items. A request counts at the shard that has its connection, with its work in all shards.
 *
 * Work is counted in full, and accesses are sampled. All counts lose a quarter each second, so they describe about the
 * last four seconds. ranking.h adds up the reports of a node's shards. */
#ifndef GRAMME_FRONT_USAGE_USAGE_H
#define GRAMME_FRONT_USAGE_USAGE_H

#include "base/buffer.h"
#include "base/identity.h"
#include "base/load/sampler.h"
#include "base/load/top_counts.h"

enum usage_kind {
    USAGE_USERS,
    USAGE_CLIENTS, /* a client is all connections with the same host, user, name and API, such as a pool */
    USAGE_CONNECTIONS,
    USAGE_TABLES,
    USAGE_KEYS,
    USAGE_KINDS
};

enum {
    USAGE_KEY_BYTES_MAX = 512, /* a longer key is cut there, and "..." is appended */
    USAGE_ITEM_DATABASE = -1,  /* DynamoDB's items belong to no database */
    USAGE_REQUEST = 1 << 16,   /* one request; counts need fractions, because they decay */
};

struct usage {
    struct sampler cheap_commands, commands, items;
    struct top_counts top[USAGE_KINDS];
    struct instant decayed_at;
    struct buffer name;
};

struct usage_client {
    struct view address, user, name;
    bool uses_http;
};

/* The part of a report that describes one name. */
struct usage_entry {
    uint64_t id;
    uint64_t work_ns;  /* per second; 0 for a key */
    uint64_t requests; /* per second, in units of USAGE_REQUEST */
    uint64_t owner;    /* the id of a connection's client, or a key's database */
    struct view name;  /* any bytes */
};

void usage_init(struct usage *usage, uint64_t seed);
void usage_release(struct usage *usage);
bool usage_decay_is_due(const struct usage *usage, struct instant now);
void usage_decay(struct usage *usage, struct instant now);

void usage_charge_client(struct usage *usage, const struct usage_client *client, uint64_t work_ns, uint64_t requests);
void usage_charge_table(struct usage *usage, struct view table, uint64_t work_ns);
void usage_count_key(struct usage *usage, int database, struct view key, uint64_t accesses);

/* Appends a sized list of entries for each kind. A report never leaves its process. */
void usage_write_report(const struct usage *usage, struct instant now, struct buffer *report);
struct view usage_report_entries(struct view report, enum usage_kind kind);
/* Takes the first of the entries, and returns false if there is none. */
bool usage_take_entry(struct view *entries, struct usage_entry *ret_entry);

#endif
