/* The version of Redis that Gramme reports. Clients choose their features by it. */
#ifndef GRAMME_BASE_REDIS_VERSION_H
#define GRAMME_BASE_REDIS_VERSION_H

#define REDIS_VERSION        "7.4.0"
#define REDIS_VERSION_NUMBER 0x070400

#endif
