/* The rows of the Pub/Sub commands. */
#include "front/table_parts.h"

#define COST_CHANNELS "O(N) for N channels"

#define SUBSCRIBES                                                                                                     \
    "Receives messages published on any node. Inside `MULTI`, it receives those since the start of `EXEC`."
#define PUBLISHES                                                                                                      \
    "The message is not stored. A subscriber that has missed one is [disconnected](../guide/cache.md#pubsub). The "    \
    "reply counts the subscribers in this region."
#define INSPECTS_CHANNELS                                                                                              \
    "Covers all reachable nodes with `answers-for cluster`. Covers only this node with `answers-for node`, and on "    \
    "the port for Redis Cluster clients."

static const struct command pubsub_table[] = {
    {"channels", run_pubsub_channels, -2, TELL_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "2.8.0",
     "Lists the channels that have subscribers", COST_CHANNELS, INSPECTS_CHANNELS, PART_OF("pubsub")},
    {"numpat", run_pubsub_numpat, 2, TELL_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "2.8.0",
     "Counts the patterns that have subscribers", "O(N) for N patterns", INSPECTS_CHANNELS, PART_OF("pubsub")},
    {"numsub", run_pubsub_numsub, -2, TELL_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "2.8.0",
     "Counts the subscribers of each channel", COST_CHANNELS, INSPECTS_CHANNELS, PART_OF("pubsub")},
    {"shardchannels", run_pubsub_shardchannels, -2, TELL_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "7.0.0",
     "Lists the sharded channels that have subscribers", COST_CHANNELS, INSPECTS_CHANNELS, PART_OF("pubsub")},
    {"shardnumsub", run_pubsub_shardnumsub, -2, TELL_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "7.0.0",
     "Counts the subscribers of each sharded channel", COST_CHANNELS, INSPECTS_CHANNELS, PART_OF("pubsub")},
    HELP_OF("pubsub", 0),
};

static const struct command pubsub_rows[] = {
    {"subscribe", run_subscribe, -2, LISTEN_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "2.0.0", "Subscribes to channels",
     COST_CHANNELS, SUBSCRIBES, LEAF},
    {"unsubscribe", run_unsubscribe, -1, LISTEN_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "2.0.0",
     "Unsubscribes from some or all channels", COST_CHANNELS, NOTE_NONE, LEAF},
    {"psubscribe", run_psubscribe, -2, LISTEN_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "2.0.0",
     "Subscribes to the channels that match patterns", COST_CHANNELS, SUBSCRIBES, LEAF},
    {"punsubscribe", run_punsubscribe, -1, LISTEN_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "2.0.0",
     "Unsubscribes from some or all patterns", COST_CHANNELS, NOTE_NONE, LEAF},
    {"publish", run_publish, 3, TELL_FLAGS | COMMAND_FAST | COMMAND_MAY_REPLICATE, GROUP_PUBSUB, NO_KEYS, NULL, "2.0.0",
     "Sends a message to a channel's subscribers on all nodes", "O(N+M+K) for N subscribers, M patterns, K members",
     PUBLISHES, LEAF},
    {"ssubscribe", run_ssubscribe, -2, LISTEN_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "7.0.0",
     "Subscribes to sharded channels", COST_CHANNELS, SUBSCRIBES, LEAF},
    {"sunsubscribe", run_sunsubscribe, -1, LISTEN_FLAGS, GROUP_PUBSUB, NO_KEYS, NULL, "7.0.0",
     "Unsubscribes from some or all sharded channels", COST_CHANNELS, NOTE_NONE, LEAF},
    {"spublish", run_spublish, 3, TELL_FLAGS | COMMAND_FAST | COMMAND_MAY_REPLICATE, GROUP_PUBSUB, NO_KEYS, NULL,
     "7.0.0", "Sends a message to a sharded channel's subscribers on all nodes",
     "O(N+K) for N subscribers and K members", PUBLISHES, LEAF},
    {"pubsub", NULL, -2, 0, GROUP_PUBSUB, NO_KEYS, NULL, "2.8.0", "Commands for inspecting channels", UNDOCUMENTED,
     PARENT_OF(pubsub_table)},
};

const struct command_part pubsub_command_part = PART_OF_ROWS(pubsub_rows);
