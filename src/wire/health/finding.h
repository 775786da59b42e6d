/* Every way in which a cluster can be unwell, with its name, severity and explanation. admin/findings.h decides which
 * of them apply. The numbers are gossiped, so add new kinds at the end. */
#ifndef GRAMME_WIRE_HEALTH_FINDING_H
#define GRAMME_WIRE_HEALTH_FINDING_H

#include "base/buffer.h"

enum finding_kind {
    /* These are the bit numbers of wire/health/troubles.h. */
    FINDING_STORAGE_FAILED,
    FINDING_STORAGE_FULL,
    FINDING_MEMORY_SHORT,
    FINDING_DISK_SLOW,
    FINDING_CLOCK_OFF,
    FINDING_CLIENTS_FULL,
    FINDING_BEGAN_EMPTY,
    FINDING_OTHER_SECRET,
    FINDING_DATA_LOST,
    /* Each node derives these from its view of the cluster. */
    FINDING_UNKNOWN,
    FINDING_UNREACHABLE,
    FINDING_DECLARED_DEAD,
    FINDING_NO_WRITE_QUORUM,
    FINDING_NO_READ_QUORUM,
    FINDING_PARTITIONS_UNAVAILABLE,
    FINDING_TOO_FEW_MEMBERS,
    FINDING_ZONES_SHARED,
    FINDING_SETTINGS_DIFFER,
    FINDING_USERS_DIFFER,
    FINDING_VERSIONS_DIFFER,
    /* Each node reports these about itself (wire/health/health_report.h). */
    FINDING_LINK_DOWN,
    FINDING_LINK_SLOW,
    FINDING_NODE_SLOW,
    FINDING_REQUESTS_FAILING,
    FINDING_REQUESTS_SLOW,
    FINDING_OVERLOADED,
    FINDING_WRITES_IN_DOUBT,
    FINDING_KEYSPACE_FULL,
    FINDING_DISK_NEARLY_FULL,
    FINDING_DISK_DAMAGED,
    FINDING_MEMORY_NEARLY_FULL,
    FINDING_CLIENTS_NEARLY_FULL,
    FINDING_CERTIFICATE_EXPIRING,
    FINDING_AUTHORITY_EXPIRING,
    FINDING_CERTIFICATE_INVALID,
    FINDING_CERTIFICATE_REJECTED,
    FINDING_CONFIG_INVALID,
    FINDING_RESTART_NEEDED,
    FINDING_ZONE_IGNORED,
    FINDING_WEIGHT_IGNORED,
    FINDING_MEMBER_IGNORED,
    FINDING_KEYSPACE_IGNORED,
    FINDING_USER_IGNORED,
    FINDING_ACCEPTS_OLDER_DATA,
    FINDING_CATCHING_UP,
    FINDING_CATCH_UP_SLOW,
    FINDING_HINTS_OLD,
    FINDING_CHANGE_STUCK,
    FINDING_PURGE_STUCK,
    /* Each node derives these too. */
    FINDING_REGION_UNREACHABLE,
    FINDING_REGION_BEHIND,
    FINDING_REGION_NO_QUORUM,
    FINDING_REGION_REQUIRED,
    FINDING_NO_MAJORITY,
    FINDING_MAJORITY_LOST,
    FINDING_KEYSPACE_SWITCHING,
    FINDING_BACKUP_OVERDUE,
    FINDING_OLDER_RELEASE,
    FINDING_KIND_COUNT,
};

/* The words for a node whose protocol is below PROTOCOL_VERSION_LEAST. The log and the command line use them too. */
#define OLDER_RELEASE_PROBLEM "runs an older release, which cannot share a cluster with this one"
#define OLDER_RELEASE_ADVICE  "stop all nodes, and start them with the new release"

enum severity {
    SEVERITY_NOTE,     /* may be intended, so `check` still passes */
    SEVERITY_WARNING,  /* needs an operator */
    SEVERITY_CRITICAL, /* clients get errors, or data is gone */
};

/* The strings are borrowed, and empty where they do not apply. */
struct finding {
    enum finding_kind kind;
    struct view member; /* the client address of a member, or "region NAME"; empty for the whole cluster */
    struct view peer;   /* a second member, such as the other end of a link */
    struct view detail; /* a number or a name that the explanation quotes */
};

const char *finding_name(enum finding_kind kind);
/* FINDING_UNKNOWN if this release has no such name. */
enum finding_kind finding_kind_of(struct view name);
enum severity finding_severity(enum finding_kind kind);
const char *severity_name(enum severity severity);
/* What is wrong and what to do, to follow the subject of the sentence. '@' stands for the peer, '$' for the detail.
 * A part in braces is left out if there is no detail. */
const char *finding_template(enum finding_kind kind);
/* Appends the whole sentence, without a full stop. */
void finding_explain(const struct finding *finding, struct buffer *text);

#endif
