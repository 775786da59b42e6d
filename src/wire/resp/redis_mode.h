/* What kind of Redis server a port appears to be: the setting `redis-mode`. */
#ifndef GRAMME_WIRE_RESP_REDIS_MODE_H
#define GRAMME_WIRE_RESP_REDIS_MODE_H

enum redis_mode {
    REDIS_MODE_CLUSTER,
    REDIS_MODE_STANDALONE, /* one server, where cluster clients can still discover their own ports */
    REDIS_MODE_SINGLE      /* one server without cluster support */
};

#endif
