#include "wire/health/finding.h"

#include "base/ensure.h"

static const struct {
    const char *name;
    enum severity severity;
    const char *text;
} kinds[FINDING_KIND_COUNT] = {
    [FINDING_STORAGE_FAILED] = {"storage-failed", SEVERITY_WARNING,
                                "has a storage failure: check its log and its disk, then restart it"},
    [FINDING_STORAGE_FULL] =
        {"storage-full", SEVERITY_WARNING,
         "has a full disk and rejects writes: free some disk space, and it will accept writes again automatically"},
    [FINDING_MEMORY_SHORT] =
        {"memory-short", SEVERITY_WARNING,
         "has no memory left for new values: delete some keys, raise its memory-limit, or add a node"},
    [FINDING_DISK_SLOW] = {"disk-slow", SEVERITY_WARNING,
                           "has a slow disk: each fsync takes over 200 ms, or several times as long as on the other "
                           "members; check what else is using the disk, or replace it"},
    [FINDING_CLOCK_OFF] =
        {"clock-off", SEVERITY_WARNING,
         "has a clock that is over a minute off from the other nodes: check its time service (chronyd, ntpd). A node "
         "whose clock disagrees with the majority forwards writes to other nodes"},
    [FINDING_CLIENTS_FULL] = {"clients-full", SEVERITY_CRITICAL,
                              "has reached max-clients and rejects new connections: use CLIENT LIST to find clients "
                              "that keep connections open, or raise max-clients"},
    [FINDING_BEGAN_EMPTY] =
        {"began-empty", SEVERITY_NOTE,
         "started with an empty data folder although it held data before, so it copies its data from the other nodes. "
         "If its disk is not mounted or 'data' names the wrong folder, stop the node, fix that, and start it once with "
         "'accept-older-data yes-i-know'. If the folder was lost or emptied on purpose, no action is needed"},
    [FINDING_OTHER_SECRET] = {"other-secret", SEVERITY_WARNING,
                              "has a different cluster-secret from the node that reports this, so the two refuse each "
                              "other: correct the wrong configuration, and restart that node"},
    [FINDING_DATA_LOST] = {"data-lost", SEVERITY_CRITICAL,
                           "reports lost data: every replica of some partitions was wiped or damaged before any was "
                           "refilled; restore a backup or accept the loss, then run 'gramme cluster acknowledge-loss'"},
    [FINDING_UNKNOWN] = {"unknown", SEVERITY_WARNING,
                         "reports a problem that this release does not know: ask a node with the newest release"},
    [FINDING_UNREACHABLE] = {"unreachable", SEVERITY_WARNING,
                             "is unreachable: start it, or repair the network to it; if it will never come back, $"},
    [FINDING_DECLARED_DEAD] = {"declared-dead", SEVERITY_WARNING, "was declared dead but is still in the ring: $"},
    [FINDING_NO_WRITE_QUORUM] = {"no-write-quorum", SEVERITY_CRITICAL, "refuses writes: it can reach only $"},
    [FINDING_NO_READ_QUORUM] = {"no-read-quorum", SEVERITY_CRITICAL, "cannot answer reads: it can reach only $"},
    [FINDING_PARTITIONS_UNAVAILABLE] = {"partitions-unavailable", SEVERITY_CRITICAL,
                                        "reaches too few replicas of $ partitions, so requests for their keys can "
                                        "fail: bring back the unreachable members"},
    [FINDING_TOO_FEW_MEMBERS] = {"too-few-members", SEVERITY_WARNING,
                                 "has only $ replicas of each partition because there are too few members: add a node, "
                                 "or lower the number with 'gramme cluster replicas'"},
    [FINDING_ZONES_SHARED] = {"zones-shared", SEVERITY_WARNING,
                              "has $ partitions with their replicas in fewer zones than they could be: give the zones "
                              "similar total weights"},
    [FINDING_SETTINGS_DIFFER] =
        {"settings-differ", SEVERITY_WARNING,
         "and @ differ in a setting such as answers-for, moved-port-offset, redis-mode or ordering, so clients get "
         "different behaviour: compare 'gramme check-config' on both, and give all nodes the same values"},
    [FINDING_USERS_DIFFER] = {"users-differ", SEVERITY_WARNING,
                              "and @ were started with different requirepass or user settings, so a login can work on "
                              "only one of them: give all nodes the same values"},
    [FINDING_VERSIONS_DIFFER] = {"versions-differ", SEVERITY_NOTE,
                                 "runs more than one release of Gramme: finish the upgrade"},
    [FINDING_LINK_DOWN] = {"link-down", SEVERITY_WARNING,
                           "cannot reach @{ except through $}, although both are running: check the network between "
                           "their peer ports, and look for 'refused' in their logs"},
    [FINDING_LINK_SLOW] = {"link-slow", SEVERITY_WARNING,
                           "has a slow link to @: round trips take over $ ms; check the network and the load on both "
                           "machines, or raise deadline-ms if they are far apart"},
    [FINDING_NODE_SLOW] =
        {"node-slow", SEVERITY_WARNING,
         "is running slowly: its threads keep stalling, or compute several times more slowly than those of the other "
         "members; check its CPU limit, steal time, swapping, other programs on its machine, and SLOWLOG GET"},
    [FINDING_REQUESTS_FAILING] = {"requests-failing", SEVERITY_CRITICAL,
                                  "keeps failing requests: look for members that are unreachable, full, slow "
                                  "or catching up"},
    [FINDING_REQUESTS_SLOW] =
        {"requests-slow", SEVERITY_WARNING,
         "takes over 250 ms for more than 1% of its requests: SLOWLOG GET shows where the time goes"},
    [FINDING_OVERLOADED] = {"overloaded", SEVERITY_CRITICAL,
                            "is overloaded, so commands wait or get BUSY{; its heaviest client is $}: run GRAMME.LOAD "
                            "on each node, and reduce that load, spread the clients over all nodes, or add a node"},
    [FINDING_WRITES_IN_DOUBT] =
        {"writes-in-doubt", SEVERITY_NOTE,
         "answered INDOUBT in the last 10 minutes: those writes may or may not have been applied"},
    [FINDING_KEYSPACE_FULL] = {"keyspace-full", SEVERITY_CRITICAL,
                               "rejects writes to a keyspace that has reached maxmemory and has nothing to evict: "
                               "delete keys, raise maxmemory, or change maxmemory-policy"},
    [FINDING_DISK_NEARLY_FULL] = {"disk-nearly-full", SEVERITY_WARNING,
                                  "has a nearly full disk ($% used): free some space, grow the disk, or add a node"},
    [FINDING_DISK_DAMAGED] =
        {"disk-damaged", SEVERITY_WARNING,
         "has found damaged data on its disk: check its log and replace the disk; a restart clears this warning"},
    [FINDING_MEMORY_NEARLY_FULL] = {"memory-nearly-full", SEVERITY_WARNING,
                                    "keeps its data in memory and uses over 90% of its memory-limit: delete some keys, "
                                    "raise the limit, or add a node"},
    [FINDING_CLIENTS_NEARLY_FULL] = {"clients-nearly-full", SEVERITY_WARNING,
                                     "uses over 90% of max-clients: close idle connections, or raise max-clients"},
    [FINDING_CERTIFICATE_EXPIRING] = {"certificate-expiring", SEVERITY_WARNING,
                                      "has a certificate that expires within $: renew it with 'gramme cert node'"},
    [FINDING_AUTHORITY_EXPIRING] =
        {"authority-expiring", SEVERITY_WARNING,
         "depends on a certificate authority that expires within $: create a new one with 'gramme cert ca', make all "
         "nodes and clients trust it, then renew the certificates"},
    [FINDING_CERTIFICATE_INVALID] =
        {"certificate-invalid", SEVERITY_CRITICAL,
         "uses an expired or otherwise invalid certificate, so new TLS connections fail: run 'gramme check-config' "
         "there for the cause, and renew it with 'gramme cert node'"},
    [FINDING_CERTIFICATE_REJECTED] = {"certificate-rejected", SEVERITY_WARNING,
                                      "cannot use its changed certificate files and would fail after a restart: "
                                      "'certificate-unusable' in its log has the cause"},
    [FINDING_CONFIG_INVALID] = {"config-invalid", SEVERITY_WARNING,
                                "would not start again with its changed configuration file: 'config-invalid' or "
                                "'edit-needs-command' in its log has the cause"},
    [FINDING_RESTART_NEEDED] =
        {"restart-needed", SEVERITY_WARNING,
         "does not use the changed '$' in its configuration file yet: restart it, or undo the change"},
    [FINDING_ZONE_IGNORED] = {"zone-ignored", SEVERITY_WARNING,
                              "has a changed zone for @ in its configuration, which the cluster ignores: change it "
                              "back to '$', and use 'gramme cluster zone' to move a node"},
    [FINDING_WEIGHT_IGNORED] = {"weight-ignored", SEVERITY_WARNING,
                                "has a changed weight for @ in its configuration, which the cluster ignores: change it "
                                "back to $, and use 'gramme cluster weight' to set a weight"},
    [FINDING_MEMBER_IGNORED] = {"member-ignored", SEVERITY_WARNING,
                                "has a member line for $, which never joined the cluster: remove the line, and use "
                                "'gramme init --join' to add a node"},
    [FINDING_KEYSPACE_IGNORED] = {"keyspace-ignored", SEVERITY_WARNING,
                                  "has a setting in its configuration that the cluster ignores ($): apply it with "
                                  "GRAMME.KEYSPACE SET, or make the configuration match GRAMME.KEYSPACES"},
    [FINDING_USER_IGNORED] = {"user-ignored", SEVERITY_WARNING,
                              "has a password or user in its configuration that the cluster ignores ($): apply it with "
                              "ACL SETUSER, or update the configuration"},
    [FINDING_ACCEPTS_OLDER_DATA] = {"accepts-older-data", SEVERITY_NOTE,
                                    "has accept-older-data in its configuration, so it would not notice an outdated "
                                    "data folder: remove the setting"},
    [FINDING_CATCHING_UP] =
        {"catching-up", SEVERITY_NOTE,
         "is catching up with the other replicas: run 'gramme cluster wait-healthy' before you stop another node"},
    [FINDING_CATCH_UP_SLOW] =
        {"catch-up-slow", SEVERITY_WARNING,
         "has been catching up for over an hour: 'gramme cluster wait-healthy' shows what is left"},
    [FINDING_HINTS_OLD] =
        {"hints-old", SEVERITY_WARNING,
         "has held writes for other members for over an hour: bring those members back, or check their disks"},
    [FINDING_CHANGE_STUCK] = {"change-stuck", SEVERITY_WARNING,
                              "has seen no progress in the membership change for an hour: 'gramme cluster watch' shows "
                              "what it is waiting for"},
    [FINDING_PURGE_STUCK] = {"purge-stuck", SEVERITY_WARNING,
                             "has been unable to free the space of deleted keys for 12 hours: gramme_fence_waits_for "
                             "in INFO names the member that it needs"},
    [FINDING_REGION_UNREACHABLE] =
        {"region-unreachable", SEVERITY_WARNING,
         "is unreachable, and will get the writes that it misses when it is back: repair the network to it, or start "
         "its nodes; if it is gone for good, run 'gramme cluster region remove $ --lost'"},
    [FINDING_REGION_BEHIND] = {"region-behind", SEVERITY_WARNING,
                               "is behind @ $: check the link between them, and the lag in 'gramme cluster status'"},
    [FINDING_KEYSPACE_SWITCHING] =
        {"keyspace-switching", SEVERITY_CRITICAL,
         "has a keyspace whose keys answer BUSY (see GRAMME.KEYSPACES), because its switch waits for $"},
    [FINDING_REGION_REQUIRED] = {"region-required", SEVERITY_CRITICAL,
                                 "has no reachable quorum, so commands fail in the keyspaces that need it: see "
                                 "write-scope and home-region in GRAMME.KEYSPACES"},
    [FINDING_REGION_NO_QUORUM] = {"region-no-quorum", SEVERITY_CRITICAL,
                                  "reaches too few members of its own region, so its requests go to another region, or "
                                  "fail where a keyspace forbids that: bring back the unreachable members"},
    [FINDING_NO_MAJORITY] =
        {"no-majority", SEVERITY_CRITICAL,
         "reaches no majority of in-sync replicas for $ partitions, so their tables, linearizable keys, "
         "locks, counters and pops fail: bring back the unreachable members, or declare them dead"},
    [FINDING_MAJORITY_LOST] = {"majority-lost", SEVERITY_CRITICAL,
                               "may have lost acknowledged writes, because a majority "
                               "of their replicas lost data or were declared dead: ids and locks can be granted again, "
                               "so raise your counters, then run 'gramme cluster acknowledge-loss'"},
    [FINDING_BACKUP_OVERDUE] = {"backup-overdue", SEVERITY_WARNING,
                                "has no $: check the timer or job that runs 'gramme backup', and its log"},
    [FINDING_OLDER_RELEASE] = {"older-release", SEVERITY_WARNING, OLDER_RELEASE_PROBLEM ": " OLDER_RELEASE_ADVICE},
};

const char *finding_name(enum finding_kind kind) {
    ENSURE(kind < FINDING_KIND_COUNT);
    return kinds[kind].name;
}

enum finding_kind finding_kind_of(struct view name) {
    for (enum finding_kind kind = 0; kind < FINDING_KIND_COUNT; kind++) {
        if (view_equal(name, view_of_string(kinds[kind].name))) {
            return kind;
        }
    }
    return FINDING_UNKNOWN;
}

enum severity finding_severity(enum finding_kind kind) {
    ENSURE(kind < FINDING_KIND_COUNT);
    return kinds[kind].severity;
}

const char *severity_name(enum severity severity) {
    static const char *const names[] = {"note", "warning", "critical"};
    return names[severity];
}

const char *finding_template(enum finding_kind kind) {
    ENSURE(kind < FINDING_KIND_COUNT);
    return kinds[kind].text;
}

void finding_explain(const struct finding *finding, struct buffer *text) {
    buffer_append_view(text, finding->member.size > 0 ? finding->member : VIEW("the cluster"));
    buffer_append_byte(text, ' ');
    for (const char *at = finding_template(finding->kind); *at != '\0'; at++) {
        if (*at == '@') {
            buffer_append_view(text, finding->peer.size > 0 ? finding->peer : VIEW("a former member"));
        } else if (*at == '$') {
            buffer_append_view(text, finding->detail);
        } else if (*at == '{') {
            at += finding->detail.size > 0 ? 0 : view_find(view_of_string(at), '}');
        } else if (*at != '}') {
            buffer_append_byte(text, (uint8_t)*at);
        }
    }
}
