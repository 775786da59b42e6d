/* Arguments that pass unchanged from a command, through the shard, to the shard's driver. */
#ifndef GRAMME_FRONT_DRIVER_REQUESTS_H
#define GRAMME_FRONT_DRIVER_REQUESTS_H

#include "base/view.h"

/* What the driver knows of a client's end of its connection. */
enum client_presence {
    CLIENT_CONNECTED,
    CLIENT_HUNG_UP, /* it sends nothing more. TCP does not say whether it still reads */
    CLIENT_GONE,    /* no reply can reach it, and the session has all of its input */
};

enum backup_kind {
    BACKUP_TO_FOLDER, /* GRAMME.BACKUP: the argument is the path of a new folder */
    BACKUP_TO_CLIENT, /* GRAMME.SNAPSHOT: the argument is a request (store/snapshot_page.h) */
};

/* The first byte of a request that opens a snapshot. */
enum { SNAPSHOT_REQUEST_OPENS = 1 };

#endif
