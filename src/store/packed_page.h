/* How the record of a page (ring/page.h) rests in memory storage. An item of a list has a position, a dot, a time and a
 * digest, 44 bytes beside its own. Packed they come to about 6: the digest is computed again, and the rest is told by
 * how it differs from the item before. What a page has taken over from the split page above it is not kept twice: it
 * *borrows* those bytes.
 *
 * Pages of other types rest as they are. Their elements are read and written again and again, and each time would pay
 * for the whole page; an item is written once and read once.
 *
 * What holds: any bytes, a record or not, are the same when they are unpacked. Packed ones never leave the process, so
 * they are no format, and are trusted. */
#ifndef GRAMME_STORE_PACKED_PAGE_H
#define GRAMME_STORE_PACKED_PAGE_H

#include "base/arena.h"
#include "base/buffer.h"

/* Finds the packed page above the one at hand, or nothing. It is asked only where that may have something to lend. */
struct page_lender {
    struct view (*find)(void *self);
    void *self;
};

/* Appends to `packed`. `before`: the same page as it was last packed, below the same page above; empty: there is none.
 */
void page_pack(struct buffer *packed, struct view bytes, struct view before, const struct page_lender *lender,
               struct arena *arena);
/* The record, which lies in `packed` or in `room`. The page above must be what it was for page_pack(). */
struct view page_unpack(struct buffer *room, struct view packed, const struct page_lender *lender, struct arena *arena);

/* True, and the record, of one that rests as it is. */
bool packed_page_shows(struct view packed, struct view *ret_record);
/* Pages below may borrow from it; it borrows nothing itself. False of empty bytes. */
bool packed_page_lends(struct view packed);

#endif
