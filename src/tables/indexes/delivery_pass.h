/* One pass of delivery.h: reads a page of a bucket's outbox, writes its changes to the indexes, and moves the bucket's
 * mark (outbox.h) past that page. */
#ifndef GRAMME_TABLES_INDEXES_DELIVERY_PASS_H
#define GRAMME_TABLES_INDEXES_DELIVERY_PASS_H

#include "tables/tables.h"

/* The views must stay valid while the task waits. */
struct delivery_pass {
    struct view key;
    struct view table; /* its stored name */
    uint32_t bucket;
    uint64_t wanted_end; /* the entries before this sequence had been committed when the pass began */
};

enum pass_end {
    PASS_FINISHES,
    PASS_LEAVES_ENTRIES,
    PASS_STALLS, /* it has failed, or the bucket waits for its parent, or a lost majority has taken wanted entries */
};

enum pass_end delivery_pass_run(struct tables *tables, struct task *task, const struct delivery_pass *pass);

struct outbox_page {
    struct bucket_state state;
    struct outbox_mark from; /* the first entry that is not known to be delivered */
    struct row_page entries; /* none of them lies before `from`, or beyond the state's tail */
};

/* Whether a page from one replica can be delivered as it is. An index ignores every entry before the last one that it
 * has had, so delivering across a gap would lose the missing entries. */
bool outbox_page_is_complete(const struct outbox_page *page, uint64_t wanted_end);

#endif
