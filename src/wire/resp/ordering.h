/* How far the commands of one connection may overlap: the setting `ordering`. */
#ifndef GRAMME_WIRE_RESP_ORDERING_H
#define GRAMME_WIRE_RESP_ORDERING_H

enum ordering {
    ORDERING_BULK,   /* in order, but other commands may pass a blocked client that has been woken */
    ORDERING_STRICT, /* in order */
    ORDERING_PER_KEY /* only commands on the same key keep their order, and reads do not wait for commits */
};

#endif
