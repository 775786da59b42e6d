#include "sim/queues.h"

#include "base/ensure.h"

#include <stdlib.h>

/* Of one item. */
struct fate {
    uint32_t given;    /* to so many consumers */
    uint32_t there;    /* in so many lists at the end */
    size_t last_given; /* by that operation */
};

static bool takes_for_good(enum operation_name name) {
    return name == OP_POP || name == OP_AWAIT_ITEM;
}

static void follow(const struct history *history, size_t last_reads, struct fate *fates) {
    for (size_t index = 0; index < history->count; index++) {
        const struct op_record *operation = &history->operations[index];
        bool is_given = takes_for_good(operation->name);
        bool is_there = operation->name == OP_QUEUE_READ && index >= last_reads;
        for (uint32_t at = 0; (is_given || is_there) && at < operation->read_count; at++) {
            struct fate *fate = &fates[operation->read[at]];
            fate->given += is_given ? 1 : 0;
            fate->there += is_there ? 1 : 0;
            fate->last_given = index;
        }
    }
}

static uint32_t place_in(const struct op_record *read, uint32_t id) {
    uint32_t place = 0;
    while (place < read->read_count && read->read[place] != id) {
        place++;
    }
    return place;
}

static bool takes(const struct op_record *operation, uint32_t id) {
    return (takes_for_good(operation->name) || operation->name == OP_MOVE) &&
           place_in(operation, id) < operation->read_count;
}

/* One list gave it away twice, or has it still, and an owner had forgotten by then that it was gone. */
static bool was_back(const struct history *history, uint32_t list, size_t last_reads, uint32_t id) {
    uint32_t count = 0;
    struct instant last = {0};
    for (size_t index = 0; index < history->count; index++) {
        const struct op_record *operation = &history->operations[index];
        bool is_there =
            operation->name == OP_QUEUE_READ && index >= last_reads && place_in(operation, id) < operation->read_count;
        if (operation->key == list && (is_there || takes(operation, id))) {
            count++;
            last = operation->end;
        }
    }
    return count > 1 && history->keys[list].lost.ns != 0 && history->keys[list].lost.ns < last.ns;
}

/* It left a list twice where the nodes disagreed who serves that, or where one had forgotten that it was gone. */
static bool may_be_taken_twice(const struct history *history, const struct isolation *isolation, size_t last_reads,
                               uint32_t id) {
    for (size_t index = 0; index < history->count; index++) {
        const struct op_record *operation = &history->operations[index];
        if (takes(operation, id) &&
            (isolation_explains(isolation, operation) || was_back(history, operation->key, last_reads, id))) {
            return true;
        }
    }
    return false;
}

/* It writes two pages in one piece. One node alone may have had them, and lost the one to which the item went. */
static bool may_be_torn(const struct history *history, const struct op_record *move) {
    const struct key_record *list = &history->keys[move->key];
    return move->is_rotation && list->is_paged && list->damaged.ns >= move->start.ns;
}

/* Pops whose end nobody knows, and which may have taken something that was pushed by then, or a moment later: what a
 * node has forwarded before it stopped is done for as long as its deadline allows. */
static uint32_t count_doubtful(const struct history *history, struct instant since) {
    enum { DEADLINE_MS = 350 /* sim/run.c */ };
    uint32_t count = 0;
    for (size_t index = 0; index < history->count; index++) {
        const struct op_record *operation = &history->operations[index];
        bool is_over = operation->outcome == OP_OK || operation->outcome == OP_FAILED;
        bool is_before = is_over || (operation->outcome == OP_IN_DOUBT &&
                                     instant_after_ms(operation->end, DEADLINE_MS).ns < since.ns);
        count += (takes_for_good(operation->name) || may_be_torn(history, operation)) && !is_before ? 1 : 0;
    }
    return count;
}

/* The later of two pushes by one client to the same end stands further out. */
static bool is_in_order(const struct history *history, const struct op_record *read, uint32_t first, uint32_t second) {
    const struct op_record *earlier = &history->operations[history->writer_of[read->read[first]]];
    const struct op_record *later = &history->operations[history->writer_of[read->read[second]]];
    bool is_pair = earlier->client == later->client && earlier->is_at_right == later->is_at_right &&
                   earlier->key == read->key && later->key == read->key && earlier->outcome == OP_OK &&
                   later->outcome == OP_OK && earlier->end.ns <= later->start.ns;
    return !is_pair || (first < second) == later->is_at_right;
}

/* Only of the first list: into the others items are moved. */
static void judge_order(struct history *history) {
    const uint32_t first_key = history_first_queue(history);
    for (size_t index = 0; index < history->count; index++) {
        struct op_record *read = &history->operations[index];
        for (uint32_t first = 0; read->name == OP_QUEUE_READ && read->key == first_key && first < read->read_count;
             first++) {
            for (uint32_t second = 0; second < read->read_count; second++) {
                if (!is_in_order(history, read, first, second)) {
                    read->suspect = "what one client pushed does not stand in the order of its pushes";
                }
            }
            if (place_in(read, read->read[first]) != first) {
                read->suspect = "an item is twice in one list";
            }
        }
    }
}

const char *queues_judge(struct history *history, const struct isolation *isolation, size_t last_reads,
                         uint32_t *ret_id) {
    struct fate *fates = calloc(history->value_count + 1, sizeof(*fates));
    uint32_t gone = 0;
    struct instant first_gone = {UINT64_MAX};
    ENSURE(fates != NULL);
    follow(history, last_reads, fates);
    for (uint32_t id = 1; id <= history->value_count; id++) {
        const struct op_record *push = &history->operations[history->writer_of[id]];
        const struct fate *fate = &fates[id];
        if (push->name != OP_PUSH || history->keys[push->key].is_flushed) {
            continue;
        }
        if (push->outcome == OP_OK && fate->given + fate->there == 0) {
            *ret_id = id;
            gone++;
            first_gone = push->start.ns < first_gone.ns ? push->start : first_gone;
        }
        if (fate->given + fate->there > 1 && !may_be_taken_twice(history, isolation, last_reads, id)) {
            history->operations[fate->last_given].suspect = "an item was given away twice, or is still there";
        }
    }
    free(fates);
    judge_order(history);
    return gone > count_doubtful(history, first_gone)
               ? "an item that was pushed and acknowledged is gone, and no pop that is in doubt can have taken it"
               : NULL;
}
