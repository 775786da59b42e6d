#include "sim/checkers/isolation.h"

static bool share_a_key(const struct history *history, const struct op_record *one, const struct op_record *other) {
    bool do_share = false;
    for (uint32_t at = 0; at < one->key_count; at++) {
        do_share = do_share || operation_is_on(history, other, &history->keys[one->keys[at]]);
    }
    return do_share;
}

/* A transaction is sloppy if any of its locks has no leader. */
static enum excuse sloppy_excuse(const struct history *history, const struct op_record *operation) {
    const enum excuse excuse = excuse_during(history, operation, EXCUSE_BIT(SLOPPY_QUORUM));
    return excuse != EXCUSE_NONE || operation->extra_read == 0
               ? excuse
               : excuse_on_key(&history->keys[operation->extra_read - 1], operation, EXCUSE_BIT(SLOPPY_QUORUM));
}

enum excuse isolation_excuse(const struct history *history, const struct op_record *operation, struct instant since) {
    /* A flush takes all of a transaction or nothing of it, so it cannot make a sum wrong. */
    const enum key_part part = history->keys[operation->key].part;
    uint32_t kinds = EXCUSES_OF_READS | EXCUSE_BIT(IN_DOUBT);
    kinds &= part == PART_PAIR || part == PART_ACCOUNT ? ~EXCUSE_BIT(FLUSH) : ~0u;
    enum excuse excuse = excuse_during(history, operation, kinds);
    for (uint32_t at = 0; excuse == EXCUSE_NONE && at < operation->key_count; at++) {
        excuse = excuse_between(&history->keys[operation->keys[at]], kinds, since, operation->end);
    }
    for (size_t at = 0; excuse == EXCUSE_NONE && at < history->count; at++) {
        const struct op_record *other = &history->operations[at];
        bool overlaps = other->start.ns <= operation->end.ns && other->end.ns >= since.ns;
        if (overlaps && share_a_key(history, operation, other)) {
            excuse = sloppy_excuse(history, other);
        }
    }
    return excuse;
}

const struct op_record *isolation_find_breach(struct history *history) {
    for (size_t index = 0; index < history->count; index++) {
        struct op_record *operation = &history->operations[index];
        if (operation->suspect != NULL &&
            !excuse_grant(history, isolation_excuse(history, operation, operation->suspect_since), operation)) {
            return operation;
        }
    }
    return NULL;
}
