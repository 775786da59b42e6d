#include "server/monitor/families.h"

#include <stdio.h>

static const struct {
    const char *figure;
    const char *name; /* NULL: by rule; "": none */
    const char *help;
} known[] = {
    /* Clients, and what they ask. */
    {"connected_clients", NULL, "Connected clients"},
    {"blocked_clients", NULL, "Clients blocked on a key or by CLIENT PAUSE"},
    {"tracking_clients", NULL, "Clients that have turned on CLIENT TRACKING"},
    {"tracking_total_keys", NULL, "Keys that this node's clients may be caching"},
    {"tracking_total_items", NULL, "Pairs of a tracked key and a client that has read it"},
    {"tracking_total_prefixes", NULL, "Prefixes that this node's clients track with BCAST"},
    {"gramme_tracking_watches", NULL, "Keys that this replica watches for the client caches of any node"},
    {"gramme_tracking_resets", NULL, "Invalidation streams that failed, which flushes client caches"},
    {"maxclients", "gramme_clients_limit", "Maximum number of connected clients (max-clients)"},
    {"gramme_clients", "", ""},
    {"total_connections_received", NULL, "Client connections accepted"},
    {"rejected_connections", NULL, "Client connections rejected because of max-clients"},
    {"total_commands_processed", NULL, "Client commands processed"},
    {"total_error_replies", NULL, "Error replies to clients; gramme_errors_total splits them by error code"},
    {"total_net_input_bytes", "gramme_clients_received_bytes_total", "Bytes received from clients"},
    {"total_net_output_bytes", "gramme_clients_sent_bytes_total", "Bytes sent to clients"},
    {"acl_access_denied_auth", NULL, "Logins that failed because of a wrong user name or password"},
    {"acl_access_denied_cmd", NULL, "Commands denied because the user may not run them"},
    {"acl_access_denied_key", NULL, "Commands denied because the user may not access a key"},
    {"acl_access_denied_channel", NULL, "Commands denied because the user may not access a channel"},
    {"gramme_transactions_unisolated", NULL, "Reads of several keys that ran without isolation"},
    {"gramme_pipeline_runs", NULL, "Stretches of pipelined commands that ran as one transaction"},
    {"gramme_repeated_reads", NULL, "Reads that were repeated in a transaction because a write came in between"},
    {"gramme_dynamodb_requests", NULL, "Requests to the DynamoDB API"},
    {"gramme_dynamodb_client_errors", NULL, "DynamoDB requests that were invalid, or failed a condition"},
    {"gramme_dynamodb_throttled", NULL, "DynamoDB requests that were throttled by overload or by a limit"},
    {"gramme_rate_limits_active", NULL, "Limits of users, tables and indexes that clients of any node are using"},
    {"gramme_user_limit_delays", NULL, "Times that a Redis connection had to wait for its user's rate limit"},
    {"gramme_user_limit_throttles", NULL, "DynamoDB requests throttled by their user's rate limit"},
    {"gramme_table_limit_throttles", NULL, "Items and pages throttled by the throughput of a table or index"},
    {"gramme_dynamodb_server_errors", NULL, "DynamoDB requests that got HTTP status 500 or 503"},
    {"gramme_dynamodb_index_updates", NULL, "Changes of items that this node has delivered to global indexes"},
    {"gramme_dynamodb_index_backlog", NULL, "Changes of items that wait for delivery to global indexes"},
    {"gramme_dynamodb_expired_items", NULL, "Items that this node has deleted because of their TTL"},
    {"gramme_dynamodb_splits", NULL, "Buckets of tables and global indexes that this node has split"},
    {"gramme_dynamodb_connections", NULL, "Open connections to the DynamoDB port"},
    {"gramme_dynamodb_connections_accepted", NULL, "Connections to the DynamoDB port that were accepted"},
    {"gramme_dynamodb_refused_signatures", NULL, "DynamoDB requests refused for their signature or access key"},
    {"gramme_dynamodb_bad_http_requests", NULL, "DynamoDB requests refused as malformed, too large or too slow"},
    {"gramme_dynamodb_memory_refusals", NULL, "DynamoDB requests refused because clients use too much memory"},
    {"expired_keys", NULL, "Keys that expired, each counted at one node"},
    {"evicted_keys", NULL, "Keys that were evicted, each counted at the node that chose it"},
    {"gramme_cache_budget_bytes", NULL, "Sum of maxmemory over all keyspaces"},
    {"gramme_cache_used_bytes", NULL, "Bytes on this node that count against a maxmemory"},
    {"gramme_cache_full", NULL, "1 if a keyspace has reached maxmemory, has nothing to evict and refuses writes"},
    {"gramme_cache_scanning", NULL, "1 while the node scans its data to find out what counts against maxmemory"},
    {"gramme_cache_delayed_writes", NULL, "Times that a write had to wait for evictions"},
    {"gramme_keyspace_events", NULL, "Keyspace events that this node has raised"},
    {"gramme_keyspace_events_dropped", NULL,
     "Times that an expiry could not be checked, or events may have been lost before they were published"},
    {"gramme_subscribers_disconnected", NULL,
     "Subscribers that were disconnected because they may have missed a message"},
    {"gramme_outage_disconnections", NULL, "Client connections that were closed because the node could serve no key"},
    {"gramme_expiry_queue_bytes", NULL, "Memory for the keys whose expiry this node will announce next"},
    {"gramme_expiry_lag_ms", NULL, "How far this node is behind with announcing expiries"},
    {"keyspace_hits", NULL, "Reads that found the key"},
    {"keyspace_misses", NULL, "Reads that did not find the key"},
    {"gramme_operations_now", NULL, "Client operations waiting for a result"},
    /* Memory and storage. */
    {"used_memory", "gramme_memory_allocated_bytes", "Memory in use according to the allocator"},
    {"used_memory_rss", "gramme_memory_resident_bytes", "Resident memory of the process"},
    {"total_system_memory", "gramme_memory_machine_bytes", "Memory of the machine, or the limit of the node's cgroup"},
    {"maxmemory", "gramme_memory_limit_bytes", "Memory that the node may use (memory-limit)"},
    {"gramme_memory_is_short", "gramme_memory_short", "1 if the node is at its memory-limit and refuses writes"},
    {"gramme_storage_failed", NULL, "1 if storage has failed; the node stores no writes until it is restarted"},
    {"gramme_storage_stalled", NULL, "1 if storage has fallen behind and is delaying writes"},
    {"gramme_storage_sync_us", NULL, "How long the disk takes to make a write durable"},
    {"gramme_storage_file_bytes", NULL, "Size of the database files"},
    {"gramme_disk_size_bytes", NULL, "Size of the disk that holds the data folder"},
    {"gramme_disk_free_bytes", NULL, "Free space on the disk that holds the data folder"},
    {"gramme_disk_data_bytes", NULL, "Disk space that the database uses, including its write-ahead log"},
    {"gramme_disk_live_bytes", NULL,
     "Estimated size of the database without its garbage; includes tombstones and hints"},
    {"gramme_disk_garbage_bytes", NULL,
     "Estimated disk space that compactions can free, or that only a snapshot keeps"},
    {"gramme_disk_room_bytes", NULL, "Disk space that is left until the node refuses clients' writes"},
    {"gramme_disk_level", NULL, "0: ample space; 1: copies yield; 2: clients may only delete; 3: repair stops too"},
    {"gramme_backup_age_ms", NULL, "Age of the cluster's last complete backup; the time since 1970 if it has none"},
    {"gramme_backup_archived_age_ms", NULL,
     "Age of the cluster's last archived backup; the time since 1970 if it has none"},
    {"gramme_backup_max_age_ms", NULL, "Age at which a backup is overdue (backup-max-age); 0 if no time is set"},
    {"gramme_storage_snapshots", NULL, "Open snapshots of backups, which keep old files on the disk"},
    {"gramme_purge_blocked_by_absence", NULL,
     "Members that block the purge of tombstones because they are unreachable or failed"},
    {"gramme_purge_blocked_by_catch_up", NULL, "Members that block the purge of tombstones until they have caught up"},
    {"gramme_expired_kept_reason", NULL,
     "Above 0 while expired values must keep their space; the status page says why"},
    {"gramme_purge_blocked_by_change", NULL, "1 while a membership change blocks the purge of tombstones"},
    {"gramme_storage_corrupt_records", NULL, "Corrupt records that storage has detected"},
    {"gramme_collection_catch_ups", NULL, "Large collections that this node is fetching from other replicas"},
    {"gramme_collection_catch_ups_completed", NULL, "Large collections that this node has brought up to date"},
    {"gramme_collection_catch_up_bytes", NULL, "Bytes received to bring large collections up to date"},
    {"gramme_collection_delta_queue_bytes", NULL, "Writes to collections that wait to be merged at this replica"},
    {"gramme_collection_deltas_refused", NULL, "Writes to collections that this replica refused because it lagged"},
    {"gramme_collection_transfers", NULL, "Large collections that this node has begun to write in steps"},
    {"gramme_collection_node_requests", NULL, "Times that a transaction has had to fetch tree nodes and run again"},
    {"gramme_collection_nodes_read", NULL, "Tree nodes of large collections that were read"},
    {"gramme_collection_nodes_awaited", NULL, "Tree nodes of large collections that had to come from the disk"},
    {"gramme_collection_nodes_written", NULL, "Tree nodes of large collections that were written or deleted"},
    {"gramme_storage_scrubbed_files", NULL, "Files that the scrub has read from the disk"},
    {"gramme_records_damaged", NULL, "Damaged records that this node has to restore from other replicas"},
    /* The node as a whole. */
    {"gramme_health_ready", "gramme_ready", "1 if the node has contacted the other members and serves clients"},
    {"gramme_health_catching_up", "gramme_catching_up", "1 if the node may lack data and fails its readiness probe"},
    {"gramme_health_leaving", "gramme_leaving", "1 while the node is stopping"},
    {"gramme_health_members_missing", "gramme_members_missing", "Members that are unreachable or stopping"},
    {"gramme_health_storage_failed", "", ""},
    {"gramme_health_uninformed_partitions", "", ""},
    {"gramme_health_trees_in_doubt", "", ""},
    {"gramme_health_partitions_owned", "", ""},
    {"gramme_health_partitions_met", "", ""},
    {"gramme_health_hints_held", "", ""},
    {"gramme_health_hints_uncounted", "", ""},
    {"gramme_health_requests", "", ""},
    {"gramme_clock_off", NULL, "1 if this node's clock differs from most others by more than a minute"},
    {"gramme_clock_correction_ms", NULL, "How far this node corrects its clock to agree with most members"},
    {"gramme_impaired", NULL, "1 if this node has a full, failed or slow disk, full memory, a slow CPU or slow links"},
    {"gramme_requests_failed", NULL, "Requests of this node's clients that failed for lack of replicas, space or time"},
    {"gramme_started_clean", NULL, "1 if the node shut down cleanly before this start"},
    {"gramme_tls_days_left", "", ""},
    {"gramme_tls_seconds_left", "gramme_certificate_left_seconds", "Time until the node's certificate expires"},
    /* Members, keyspaces and users. */
    {"gramme_members", NULL, "Members of the cluster"},
    {"gramme_members_reachable", NULL, "Members that this node can reach, including itself"},
    {"gramme_members_relayed", NULL, "Members that this node reaches only through another node"},
    {"gramme_replicas", NULL, "Configured number of replicas of each key (N)"},
    {"gramme_replicas_effective", NULL, "Actual number of replicas: N, or fewer if there are too few members"},
    {"gramme_read_quorum", NULL, "Nodes that must answer a read (R)"},
    {"gramme_write_quorum", NULL, "Nodes that must acknowledge a write (W)"},
    {"gramme_membership_phase", NULL,
     "Phase of a membership change: 0 none, 1 gathering, 2 joint, 3 committed, 4 settling"},
    {"gramme_cluster_version", NULL, "Oldest protocol that a member may run; finishing an upgrade raises it"},
    {"gramme_membership_version", NULL, "Version of the membership log; equal on all nodes when they agree"},
    {"gramme_keyspaces_version", NULL, "Version of the keyspace settings; equal on all nodes when they agree"},
    {"gramme_keyspaces_switching", NULL,
     "Keyspaces that are changing their consistency or home; their keys answer BUSY"},
    {"gramme_users_version", NULL, "Version of the user table; equal on all nodes when they agree"},
    {"gramme_users_confirmed", NULL, "0 if the node could not check its users with a majority of the members"},
    /* Requests that this node coordinated. */
    {"gramme_error_noreplicas", NULL, "Writes refused because too few nodes were reachable"},
    {"gramme_error_noquorum", NULL, "Reads that failed because too few nodes answered"},
    {"gramme_error_indoubt", NULL, "Writes with an unknown outcome because too few nodes answered"},
    {"gramme_requests_now", NULL, "Requests that this node is coordinating now"},
    {"gramme_requests_turned_away", NULL, "Requests rejected with BUSY"},
    {"gramme_clients_queued", NULL, "Clients whose next command waits for admission"},
    {"gramme_queue_waits", NULL, "Times that a client has waited for admission"},
    {"gramme_queue_wait_us", NULL, "Time that clients have waited for admission"},
    {"gramme_work_window_us", NULL, "Expected CPU time of the commands that a shard may have in progress"},
    {"gramme_shard_delay_us", NULL, "Work that a message waits for at the busiest shard"},
    {"gramme_requests_timed", NULL, "Coordinated requests whose latency was measured"},
    {"gramme_overloaded_shards", NULL, "Shards in which commands have waited for most of the last three seconds"},
    {"gramme_requests_slow", NULL, "Coordinated requests that took over 250 ms"},
    {"gramme_usual_latency_us", NULL, "Typical latency of requests that involve other nodes"},
    {"gramme_batched_reads", NULL, "Coordinated reads that shared their messages to the replicas with other reads"},
    {"gramme_hedged_reads", NULL, "Reads that asked an extra replica because an answer was late"},
    {"gramme_read_repairs", NULL, "Stale replicas updated by read repair"},
    /* Leaders and logs. */
    {"gramme_sloppy_requests", NULL, "Requests that went on without a leader, because their partition had no majority"},
    {"gramme_partitions_led", NULL, "Partitions that this node leads"},
    {"gramme_preferred_leader", NULL, "1 if this node leads all its partitions, because most clients use it"},
    {"gramme_current_leaders", NULL, "Partitions that this node leads and can read without fetching other copies"},
    {"gramme_elections", NULL, "Elections that this node has won"},
    {"gramme_failed_elections", NULL, "Elections that this node gave up, for lack of a majority or for another leader"},
    {"gramme_accept_rounds", NULL, "Batches of log changes that this leader has sent to its followers"},
    {"gramme_confirm_rounds", NULL, "Times that this leader asked its followers for an answer without sending changes"},
    {"gramme_intents", NULL, "Writes and prepared transactions in the logs that this node leads"},
    {"gramme_log_bytes", NULL, "Size of the writes and prepared transactions in this node's logs, also as a follower"},
    {"gramme_stuck_transactions", NULL,
     "Prepared transactions that have waited over 5 s for their outcome, with their keys locked"},
    {"gramme_prepared_transactions", NULL, "Prepared entries of transactions that this leader has appended"},
    {"gramme_linearizable_transactions", NULL, "Commits that this leader has begun as their first or only partition"},
    {"gramme_outcome_queries", NULL, "Times that this leader had to ask others for the outcome of a transaction"},
    /* What nobody waits for. */
    {"gramme_hints_held", NULL, "Hints: writes that this node stores for replicas that were unreachable"},
    {"gramme_redo_records_held", NULL, "Redo records that this node keeps for transactions that are being committed"},
    {"gramme_redo_records_replayed", NULL, "Commits that this node took over because their own node was lost or slow"},
    {"gramme_hints_oldest_ms", NULL, "Upper bound on the age of the oldest hint"},
    {"gramme_hints_delivered", NULL, "Hints handed off to their replicas"},
    {"gramme_uninformed_partitions", NULL, "Partitions that are catching up on this node and may lack data"},
    {"gramme_partitions_owned", NULL, "Partitions of which this node is a replica"},
    {"gramme_partitions_met", NULL, "Partitions synced from all their other replicas since the node started"},
    {"gramme_partitions_to_fill", NULL, "Partitions that this node still has to bootstrap in a membership change"},
    {"gramme_partitions_to_bring_home", NULL, "Partitions that this node still has to hand off to their new replicas"},
    {"gramme_partitions_wanted", NULL, "Partitions that this node is still fetching from other replicas"},
    {"gramme_purge_lag_ms", NULL, "How far purging is behind the writes, while nothing blocks it"},
    {"gramme_tombstones_oldest_ms", NULL, "Age of the oldest tombstone"},
    {"gramme_fence_heard", NULL, "Latest garbage-collection epoch that has started (docs/internals/repair.md)"},
    {"gramme_fence_passed", NULL,
     "Latest garbage-collection epoch that has finished; lags while it waits for a member"},
    {"gramme_background_share", NULL, "Speed of background work, from 1 (slowest) to 16 (full speed)"},
    {"gramme_flush_floor_ms", NULL, "Time of the last FLUSHALL or FLUSHDB, in seconds since 1970; 0 if there was none"},
};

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
        if (view_ends_with(view_of_string(words), view_of_string(units[i].end))) {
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
