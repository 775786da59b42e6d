/* A connection of either API, as CLIENT LIST shows it and as CLIENT KILL selects it. */
#ifndef GRAMME_WIRE_RESP_CLIENT_INFO_H
#define GRAMME_WIRE_RESP_CLIENT_INFO_H

#include "base/identity.h"
#include "base/view.h"

struct client_totals {
    uint64_t input_bytes, output_bytes, commands, work_ns;
};

/* The views are borrowed. What an API does not have stays zero. */
struct client_info {
    uint64_t id;
    struct view api;
    struct view address, local_address;
    int descriptor;
    struct view name, library_name, library_version;
    struct view user;                /* empty until it has logged in */
    struct view command;             /* the latest */
    struct view flags, capabilities; /* a letter for each */
    struct instant opened, last_input;
    uint8_t database, protocol;
    uint32_t channels, patterns, shard_channels;
    bool is_subscriber, is_in_multi, is_tracking;
    uint32_t queued_commands, commands_in_flight;
    uint64_t redirect;
    size_t input_bytes, free_input_bytes, argument_bytes, queued_bytes;
    size_t output_bytes, output_capacity, held_output_bytes, memory_bytes;
    struct client_totals totals;
};

/* Returns true to have the connection closed. */
typedef bool client_visitor(void *context, const struct client_info *client);

/* The connections of one front end in one shard. */
struct client_source {
    void *self;
    void (*visit)(void *self, client_visitor *visitor, void *context);
};

#endif
