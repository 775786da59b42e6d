/* The encodings in which Redis packs a sequence of strings and integers into one string. All of them can be read from
 * untrusted bytes, and listpacks can be written. Source: zipmap.c, ziplist.c, listpack.c and intset.c in Redis. */
#ifndef GRAMME_RDB_PACKED_H
#define GRAMME_RDB_PACKED_H

#include "base/arena.h"
#include "base/codec.h"

enum packed_encoding { PACKED_ZIPMAP, PACKED_ZIPLIST, PACKED_LISTPACK, PACKED_INTSET };

struct packed {
    struct reader reader; /* fails if the bytes are damaged, or if the caller reads past the last item */
    enum packed_encoding encoding;
    uint32_t integer_bytes; /* in an intset */
    size_t index;           /* of the next item */
};

struct packed packed_open(enum packed_encoding encoding, struct view bytes);
bool packed_has_more(struct packed *packed);
/* The next item. An integer is converted to text in the arena. */
struct view packed_text(struct packed *packed, struct arena *arena);
/* The next item, which must be an integer. */
int64_t packed_integer(struct packed *packed);
void packed_skip(struct packed *packed);

enum { LISTPACK_HEADER_BYTES = 6, PACKED_END = 0xFF };

/* The items of a listpack, without its header and its end marker. */
struct listpack {
    struct buffer bytes;
    size_t count;
    /* Older servers pad an item of 16,383 or 2,097,151 bytes, newer ones do not, and each reads only its own kind. */
    bool omits_padding;
    bool has_ambiguous_item;
};

void listpack_add_string(struct listpack *listpack, struct view string);
void listpack_add_integer(struct listpack *listpack, uint64_t number);

#endif
