/* What troubles a member: a bit each, as it tells all others in its record (wire/member_record.h), and the names that
 * people and programs see. Bits are never used again; one that is not known here is passed on, and has no name. */
#ifndef GRAMME_WIRE_TROUBLES_H
#define GRAMME_WIRE_TROUBLES_H

#include <stdint.h>

enum {
    TROUBLE_STORAGE_FAILED = 1 << 0,
    TROUBLE_STORAGE_FULL = 1 << 1,
    TROUBLE_MEMORY_SHORT = 1 << 2,
    TROUBLE_DISK_SLOW = 1 << 3,
    TROUBLE_CLOCK_OFF = 1 << 4,
    TROUBLE_CLIENTS_FULL = 1 << 5,
    TROUBLE_BEGAN_EMPTY = 1 << 6, /* its folder was empty, and the others remember one with data */
    /* Never told, but found by comparing what members tell. */
    TROUBLE_OTHER_SECRET = 1 << 7,
    /* About the cluster, so a node shows it only for itself: members/data_loss.h. */
    TROUBLE_DATA_LOST = 1 << 8,
};

enum { TROUBLE_COUNT = 9 };

/* Those that may be as they should. */
enum { TROUBLE_NOTES = TROUBLE_BEGAN_EMPTY };

/* Of the n-th bit: "storage-failed"; as short as `clock-off`. */
const char *trouble_name(uint32_t nth);
/* What it means, and what to do: a sentence that begins behind the member's address. */
const char *trouble_meaning(uint32_t nth);

#endif
