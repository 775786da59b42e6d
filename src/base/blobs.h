/* Byte strings of any length with free lists by size class: what must outlive a step (a parked message, a key of a
 * request in flight) lives here. No malloc once warm for sizes up to 1 KiB; larger ones go to malloc. Classes are 16
 * bytes apart up to 128 bytes, then four to each doubling: most of a shard's memory is records, and what lies between
 * a record and its class is lost. */
#ifndef GRAMME_BASE_BLOBS_H
#define GRAMME_BASE_BLOBS_H

#include "base/view.h"

enum { BLOB_CLASSES = 19 }; /* 32 B to 1 KiB */

struct blob {
    uint8_t *data;
    uint32_t size;
    uint32_t class_index;
};

struct blobs {
    uint32_t classes; /* that have free lists; larger blobs are malloc'd */
    void *free[BLOB_CLASSES];
    void *slabs;
    uint8_t *fresh; /* what is left of the latest slab */
    size_t fresh_bytes;
    void *large; /* those from malloc, so that blobs_release() can end them too */
    size_t bytes_in_use;
};

void blobs_init(struct blobs *blobs);
/* Free lists for blobs up to that size only. What is given back to one never serves another: where there is much, and
 * its sizes change over the days, malloc does better, whose pages may hold anything once they are empty. */
void blobs_list_up_to(struct blobs *blobs, size_t size);
void blobs_release(struct blobs *blobs);                 /* ends every blob, given back or not */
struct blob blob_take(struct blobs *blobs, size_t size); /* uninitialised; size 0 gives data NULL */
struct blob blob_copy(struct blobs *blobs, struct view view);
void blob_give(struct blobs *blobs, struct blob *blob); /* leaves it empty; giving an empty blob does nothing */

/* The blob that was taken in that size and lies there: for what begins with its own memory's use. */
struct blob blob_lying_at(void *data, size_t size);

static inline struct view blob_view(const struct blob *blob) {
    return view_of(blob->data, blob->size);
}

#endif
