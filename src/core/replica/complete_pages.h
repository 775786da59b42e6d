/* Complete pages: those whose own record, as this node has it, already holds all that their forebears have for them
 * (forebears.h), so that it can be read alone.
 *
 * That is so once such a page has been written, since what is written is always the whole; and it stays so, since a
 * record of a page only grows in what it knows, and one that is split changes seldom. What is noted here is forgotten
 *
 *      of one page             when its record goes, or is split itself, or is taken for a forebear
 *      of all below a root     when a record changes that was split before
 *      of all                  when this node is no longer sure of its records
 *
 * and may be forgotten at any time: then the next who loads the page compares again. Noted is the hash of a name, in
 * one of a few places that others may take. */
#ifndef GRAMME_CORE_REPLICA_COMPLETE_PAGES_H
#define GRAMME_CORE_REPLICA_COMPLETE_PAGES_H

#include "base/blobs.h"
#include "base/view.h"

struct shard;

enum { COMPLETE_PAGES_ROOTS = 1024 };

struct complete_pages {
    struct blobs blobs;
    struct blob notes; /* none before there is a page; twice as many places when over half are taken */
    uint32_t taken;
    uint64_t cleared;
    uint64_t changed[COMPLETE_PAGES_ROOTS]; /* by the hash of the root's name */
};

void complete_pages_init(struct shard *shard);
void complete_pages_release(struct shard *shard);

bool complete_pages_has(struct shard *shard, struct view page);
void complete_pages_add(struct shard *shard, struct view page);

void complete_pages_forget(struct shard *shard, struct view page);
void complete_pages_forget_below(struct shard *shard, struct view key);
void complete_pages_clear(struct shard *shard);

#endif
