#include "server/monitor/families.h"

#include <stdio.h>

static const struct {
    const char *figure;
    const char *name; /* NULL: by rule; "": none */
    const char *help;
} known[] = {
    /* Clients, and what they ask. */
    {"connected_clients", NULL, "Clients that are connected"},
    {"blocked_clients", NULL, "Clients that wait for a key, or for the end of CLIENT PAUSE"},
    {"maxclients", "gramme_clients_limit", "Clients that may be connected (max-clients)"},
    {"gramme_clients", "", ""},
    {"total_connections_received", NULL, "Connections of clients"},
    {"rejected_connections", NULL, "Clients that were turned away, since there were as many as max-clients allows"},
    {"total_commands_processed", NULL, "Commands of clients"},
    {"total_error_replies", NULL, "Error replies to clients; gramme_errors_total has them by their first word"},
    {"total_net_input_bytes", "gramme_clients_received_bytes_total", "Bytes that clients sent"},
    {"total_net_output_bytes", "gramme_clients_sent_bytes_total", "Bytes that were sent to clients"},
    {"acl_access_denied_auth", NULL, "Wrong names or passwords"},
    {"acl_access_denied_cmd", NULL, "Commands that a user had no right to"},
    {"acl_access_denied_key", NULL, "Commands on keys that a user had no right to"},
    {"acl_access_denied_channel", NULL, "Commands on channels that a user had no right to"},
    {"gramme_transactions_unisolated", NULL, "Transactions that read several keys but ran command by command"},
    {"expired_keys", NULL, "Keys whose last value had expired, each counted at one node"},
    {"evicted_keys", "", ""}, /* never any */
    {"keyspace_hits", NULL, "Reads of keys that were there"},
    {"keyspace_misses", NULL, "Reads of keys that were not there"},
    {"gramme_operations_now", NULL, "Operations of clients that wait for their results"},
    /* Memory and storage. */
    {"used_memory", "gramme_memory_allocated_bytes", "Memory that the allocator has given out"},
    {"used_memory_rss", "gramme_memory_resident_bytes", "Memory of the process that is in use"},
    {"total_system_memory", "gramme_memory_machine_bytes", "Memory of the machine, or of its control group"},
    {"maxmemory", "gramme_memory_limit_bytes", "Memory that the node may use (memory-limit)"},
    {"gramme_memory_is_short", "gramme_memory_short", "1: the node is at its memory-limit, and refuses values"},
    {"gramme_storage_failed", NULL, "1: the store has failed, and takes no writes until the node is started again"},
    {"gramme_storage_stalled", NULL, "1: the store makes writes wait, since it is behind"},
    {"gramme_storage_sync_us", NULL, "How long the disk takes to make a write durable"},
    {"gramme_storage_file_bytes", NULL, "Size of the store's files"},
    {"gramme_storage_corrupt_records", NULL, "Records that were not what was written, and were filled by other owners"},
    {"gramme_records_damaged", NULL, "Records that were found damaged, and are filled by other owners"},
    /* The node as a whole. */
    {"gramme_health_ready", "gramme_ready", "1: the node has met the others, and serves"},
    {"gramme_health_catching_up", "gramme_catching_up", "1: the node may lack data, and fails its readiness probe"},
    {"gramme_health_leaving", "gramme_leaving", "1: the node stops"},
    {"gramme_health_members_missing", "gramme_members_missing", "Members that are out of reach, or stop"},
    {"gramme_health_storage_failed", "", ""},
    {"gramme_health_uninformed_partitions", "", ""},
    {"gramme_health_trees_in_doubt", "", ""},
    {"gramme_health_partitions_owned", "", ""},
    {"gramme_health_partitions_met", "", ""},
    {"gramme_health_hints_held", "", ""},
    {"gramme_health_hints_uncounted", "", ""},
    {"gramme_health_requests", "", ""},
    {"gramme_clock_off", NULL, "1: most other clocks say that this one is over a minute off"},
    {"gramme_started_clean", NULL, "1: the node had stopped in good order before this start"},
    {"gramme_tls_days_left", "", ""},
    {"gramme_tls_seconds_left", "gramme_certificate_left_seconds", "Time until the node's certificate ends"},
    /* Members, keyspaces and users. */
    {"gramme_members", NULL, "Members of the cluster"},
    {"gramme_members_reachable", NULL, "Members that this node reaches, itself included"},
    {"gramme_replicas", NULL, "Copies of each key, as configured (N)"},
    {"gramme_replicas_effective", NULL, "Copies that there can be, with the members that there are"},
    {"gramme_read_quorum", NULL, "Copies that a read asks for (R)"},
    {"gramme_write_quorum", NULL, "Copies that acknowledge a write (W)"},
    {"gramme_membership_phase", NULL, "Of a change of members: 0 none, 1 gathering, 2 joint, 3 committed, 4 settling"},
    {"gramme_membership_version", NULL, "Version of the list of members: the same on all nodes when they agree"},
    {"gramme_keyspaces_version", NULL, "Version of the keyspaces: the same on all nodes when they agree"},
    {"gramme_users_version", NULL, "Version of the users: the same on all nodes when they agree"},
    {"gramme_users_confirmed", NULL, "0: the node could not ask a majority which users there are"},
    /* Requests that this node coordinated. */
    {"gramme_error_noreplicas", NULL, "Writes that were not done, since too few nodes were in reach"},
    {"gramme_error_noquorum", NULL, "Reads that too few nodes answered"},
    {"gramme_error_indoubt", NULL, "Writes that may have landed or not, since too few nodes answered"},
    {"gramme_requests_now", NULL, "Requests that this node coordinates"},
    {"gramme_requests_turned_away", NULL, "Requests that were told BUSY"},
    {"gramme_usual_latency_us", NULL, "How long requests take that go to other nodes"},
    {"gramme_hedged_reads", NULL, "Reads that asked one more replica, since an answer was late"},
    {"gramme_read_repairs", NULL, "Replicas that a read brought up to date"},
    /* What nobody waits for. */
    {"gramme_hints_held", NULL, "Writes that this node keeps for owners that were out of reach"},
    {"gramme_hints_oldest_ms", NULL, "At most so old is the oldest write that is kept for an owner"},
    {"gramme_hints_delivered", NULL, "Kept writes that were brought home"},
    {"gramme_uninformed_partitions", NULL, "Partitions of this node that may lack data: the other owners are asked"},
    {"gramme_partitions_owned", NULL, "Partitions that this node holds"},
    {"gramme_partitions_met", NULL, "Of these, those found equal to all other copies since the start"},
    {"gramme_partitions_to_fill", NULL, "Partitions that this node gets by a change of members, and has yet to fill"},
    {"gramme_partitions_to_bring_home", NULL, "Partitions that this node gave away, and still holds data of"},
    {"gramme_partitions_wanted", NULL, "Partitions that this node still gets from other owners"},
    {"gramme_tombstones_oldest_ms", NULL, "Age of the oldest deletion that is still remembered"},
    {"gramme_large_commands", NULL, "Commands that several pages of a large collection had to answer"},
    {"gramme_large_elements", NULL, "Elements of large collections that this node keeps in order"},
    {"gramme_large_clearing", NULL, "Pages of large collections that are still to be deleted"},
    {"gramme_large_orders", NULL, "Large collections that this node keeps in order"},
    {"gramme_large_floors", NULL, "Large collections that were deleted or replaced at once, by a floor"},
    {"gramme_large_orders_built", NULL, "Orders of large collections that were read anew"},
    {"gramme_large_orders_bytes", NULL, "Memory that the orders of large collections take"},
    {"gramme_fence_heard", NULL, "The latest fence that has begun (docs/repair.md)"},
    {"gramme_fence_passed", NULL, "The latest fence that is over: behind the one that began, it waits for a member"},
    {"gramme_background_share", NULL, "Share of background work, in per cent of what it does when nobody waits"},
    {"gramme_flush_floor_ms", NULL, "When the last FLUSHALL or FLUSHDB was, in seconds since 1970; 0: never"},
};

static bool ends_with(const char *text, const char *end) {
    size_t size = strlen(text);
    size_t end_size = strlen(end);
    return size > end_size && strcmp(text + size - end_size, end) == 0;
}

static void name_by_rule(struct view figure, bool is_count, struct family *family) {
    static const char *const before[] = {"gramme_", "total_"};
    static const struct {
        const char *end;
        uint32_t decimals;
    } units[] = {{"_ms", 3}, {"_us", 6}};
    char words[FAMILY_NAME_SIZE - 32];
    for (size_t i = 0; i < sizeof(before) / sizeof(before[0]); i++) {
        size_t skipped = view_starts_with(figure, view_of_string(before[i])) ? strlen(before[i]) : 0;
        figure = view_slice(figure, skipped, figure.size - skipped);
    }
    (void)snprintf(words, sizeof(words), "%.*s", (int)figure.size, (const char *)figure.data);
    const char *unit = "";
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
        if (ends_with(words, units[i].end)) {
            words[strlen(words) - strlen(units[i].end)] = '\0';
            family->decimals = units[i].decimals;
            unit = "_seconds";
        }
    }
    (void)snprintf(family->name, sizeof(family->name), "gramme_%s%s%s", words, unit, is_count ? "_total" : "");
    (void)snprintf(family->help, sizeof(family->help), "%s", words);
    for (char *at = family->help; *at != '\0'; at++) {
        *at = *at == '_' ? ' ' : *at;
    }
    family->help[0] =
        (char)(family->help[0] >= 'a' && family->help[0] <= 'z' ? family->help[0] - 'a' + 'A' : family->help[0]);
}

bool family_of_figure(struct view figure, enum figure_kind kind, struct family *ret_family) {
    *ret_family = (struct family){.is_count = kind == FIGURE_COUNT};
    name_by_rule(figure, ret_family->is_count, ret_family);
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        if (!view_equal(figure, view_of_string(known[i].figure))) {
            continue;
        }
        if (known[i].name != NULL && known[i].name[0] == '\0') {
            return false;
        }
        if (known[i].name != NULL) {
            (void)snprintf(ret_family->name, sizeof(ret_family->name), "%s", known[i].name);
        }
        (void)snprintf(ret_family->help, sizeof(ret_family->help), "%s", known[i].help);
    }
    return true;
}
