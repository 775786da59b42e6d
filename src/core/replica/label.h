/* Labels: the number of the latest fence that this shard has heard of stands on what it sends from its store, and on
 * the hints that it takes. So whoever gets something knows whether that can be from before a fence that has passed, and
 * refuses it then (repair/purge/fence.h). A number is durable here before anything is labelled with it. */
#ifndef GRAMME_CORE_REPLICA_LABEL_H
#define GRAMME_CORE_REPLICA_LABEL_H

#include "base/figure.h"
#include "ring/ring.h"

struct shard;

enum {
    LABEL_UNKNOWN = 0,
    LABEL_FIRST = 1, /* of everything before there was a fence */
};

struct label {
    uint64_t now;        /* what this shard takes from its store now is labelled so: durable, but for the first */
    uint64_t heard;      /* the greatest number that it knows of */
    uint64_t passed;     /* as far as it knows */
    uint64_t durable;    /* the greatest number that its store remembers */
    uint64_t wanted;     /* on its way to the disk; 0: none */
    uint64_t hint_floor; /* hints below it are refused */
};

void label_init(struct shard *shard);
/* Nobody knows of any number: the first one holds. */
void label_begin_first(struct shard *shard);
/* This shard may stamp, and take hints. */
bool label_is_learnt(const struct shard *shard);

/* Has the store remember the greatest number. */
void label_keep(struct shard *shard);

/* A number that somebody knows of: from a word. */
void label_hear(struct shard *shard, uint64_t number);
/* There is that number, at least: it tells nothing to a shard that knows none, since an old hint's may be long past. */
void label_hear_from_afar(struct shard *shard, uint64_t number);
/* A fact, from whoever knows it. */
void label_hear_passed(struct shard *shard, uint64_t number);

/* Of what is taken now from this node's store: an owner's own, or a hint with this mark. */
uint64_t label_of(const struct shard *shard, struct partition partition, uint64_t mark);
/* What came under that label is from before a fence that has passed; as a hint: from before one that this shard
 * drained. */
bool label_refuses(const struct shard *shard, uint64_t number, bool is_hint);
/* Data from an earlier epoch may be older than a purge. Unlike label_refuses(), this also holds just after a start,
 * when the shard has not been told which epoch has passed. */
uint64_t label_oldest_safe(const struct shard *shard);

/* For people and for monitoring. */
void label_figures(const struct shard *shard, const struct figure_list *list);

#endif
