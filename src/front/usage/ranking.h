/* Adds up the usage reports (usage.h) of a node's shards. `reports` always holds one sized report for each shard. */
#ifndef GRAMME_FRONT_USAGE_RANKING_H
#define GRAMME_FRONT_USAGE_RANKING_H

#include "base/arena.h"
#include "front/usage/usage.h"

/* The entries are in the arena, heaviest first. Their names borrow from the reports. */
struct ranking {
    struct usage_entry *entries;
    size_t count;
};

struct ranking ranking_of(struct view reports, enum usage_kind kind, struct arena *arena);
/* Names the heaviest client, or its one connection that does most of its work. The name is empty if no client is heavy
 * enough to be the cause of an overload, which then comes through other nodes. */
struct view ranking_heaviest_client(struct view reports, struct arena *arena);

/* "users", "clients" and so on. */
struct view usage_kind_name(enum usage_kind kind);
/* Whole requests per second, and at least 1. */
uint64_t usage_entry_qps(const struct usage_entry *entry);
/* The name in printable ASCII, with \xHH for other bytes and for the backslash. */
struct view usage_entry_text(const struct usage_entry *entry, struct arena *arena);

#endif
