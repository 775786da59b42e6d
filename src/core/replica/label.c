#include "replica/label.h"

#include "replica/replica.h"
#include "shared/shard_state.h"

static write_handler on_durable;

void label_init(struct shard *shard) {
    struct label *label = shard->label;
    uint64_t floor = shard->options.fence_floor;
    /* Older hints than that are taken from nobody; those that an earlier run has left are still to be drained. */
    label->heard = floor;
    label->now = floor;
    label->durable = floor;
    label->hint_floor = floor;
}

bool label_is_learnt(const struct shard *shard) {
    return shard->label->now != LABEL_UNKNOWN;
}

/* The first label that there is lets stamp what waited for it. */
static void take_label(struct shard *shard, uint64_t number) {
    bool is_first = !label_is_learnt(shard);
    shard->label->now = number;
    if (is_first) {
        shard_wake_for_versions(shard);
    }
}

void label_begin_first(struct shard *shard) {
    shard->label->heard = LABEL_FIRST;
    take_label(shard, LABEL_FIRST); /* durable or not: there is nothing below it */
}

void label_keep(struct shard *shard) {
    struct label *label = shard->label;
    struct storage *storage = &shard->options.storage;
    if (label->wanted != 0 || label->durable == label->heard) {
        return;
    }
    label->wanted = label->heard;
    enum storage_status status =
        storage->remember_fence(storage->self, label->wanted, write_token(shard, on_durable, 0));
    if (status != STORAGE_PENDING) {
        on_durable(shard, 0, status == STORAGE_FOUND);
    }
}

static void on_durable(struct shard *shard, uint64_t id, bool is_durable) {
    (void)id;
    struct label *label = shard->label;
    uint64_t number = label->wanted;
    label->wanted = 0; /* a store that failed says so itself; the next beat asks again */
    if (is_durable) {
        label->durable = number;
        take_label(shard, number);
    }
}

void label_hear(struct shard *shard, uint64_t number) {
    struct label *label = shard->label;
    if (number > label->heard && number <= FENCE_NUMBER_MOST) {
        label->heard = number;
        label_keep(shard);
    }
}

void label_hear_from_afar(struct shard *shard, uint64_t number) {
    if (shard->label->heard != LABEL_UNKNOWN) {
        label_hear(shard, number);
    }
}

void label_hear_passed(struct shard *shard, uint64_t number) {
    struct label *label = shard->label;
    label_hear(shard, number);
    if (number > label->passed && number <= FENCE_NUMBER_MOST) {
        label->passed = number;
    }
}

uint64_t label_of(const struct shard *shard, struct partition partition, uint64_t mark) {
    bool is_hint = replica_family(shard, partition) == STORAGE_HINTS;
    return is_hint ? mark : shard->label->now;
}

bool label_refuses(const struct shard *shard, uint64_t number, bool is_hint) {
    return number < shard->label->passed || (is_hint && (number < shard->label->hint_floor || !label_is_learnt(shard)));
}

uint64_t label_oldest_safe(const struct shard *shard) {
    const struct label *label = shard->label;
    /* An epoch begins only when the previous one has passed, so a larger gap means that `passed` is out of date. */
    return label->passed + 1 < label->heard ? label->heard : label->passed;
}

void label_figures(const struct shard *shard, const struct figure_list *list) {
    figure_most(list, VIEW("gramme_fence_heard"), shard->label->heard);
    figure_least(list, VIEW("gramme_fence_passed"), shard->label->passed);
}
