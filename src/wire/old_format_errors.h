/* The errors for a paged collection of release 0.2.0 that has not been converted (routing/old_formats.h). */
#ifndef GRAMME_WIRE_OLD_FORMAT_ERRORS_H
#define GRAMME_WIRE_OLD_FORMAT_ERRORS_H

#define OLD_FORMAT_AWAITS_UPGRADE                                                                                      \
    "BUSY this large collection is in the format of release 0.2.0, and is converted when all nodes have been "         \
    "upgraded and have connected; nothing was done"
#define OLD_FORMAT_BEING_CONVERTED                                                                                     \
    "BUSY this large collection is being converted from the format of release 0.2.0; nothing was done. Retry shortly"

#endif
