/* Decides whether a set of backups holds every write that the cluster had acknowledged.
 *
 * A write is acknowledged by W nodes, which can be any members because of hinted handoff. So the backups are complete
 * if fewer than W members have none, where W is the smallest write quorum of any keyspace. A replica that was catching
 * up, or had been declared dead, may have lost a write that it acknowledged. It counts as absent in each partition that
 * also lacks a backup, and in all partitions if another region may have that write.
 *
 * Every region has all keys and tables, so one region that meets this rule makes the backups complete. Only a note then
 * mentions the writes that the other regions had not shipped yet, unless the backup was taken with --regions. */
#ifndef GRAMME_CLI_BACKUP_COVERAGE_H
#define GRAMME_CLI_BACKUP_COVERAGE_H

#include "cli/backup/reader.h"
#include "cli/information.h"
#include "cli/restore/report.h"

struct backup_coverage;

/* NULL if no folder has a readable membership log. The caller frees it. */
struct ring *backup_newest_ring(const struct backup_reader *reader);

/* Adds the members and partitions that the backups lack to the report, which must outlive the coverage.
 * MEMBERS_ALL demands every region, even if the manifests do not. */
struct backup_coverage *backup_coverage_new(const struct backup_reader *reader, struct restore_report *report,
                                            enum member_scope scope);
void backup_coverage_free(struct backup_coverage *coverage);

/* Adds the key to the report if damaged copies may have held its newest value. */
void backup_coverage_check_key(struct backup_coverage *coverage, const struct backup_key *key);

struct backup_region {
    struct view name;
    bool lacks_nodes; /* so many that its regional keys (ring/regional_key.h) may lack acknowledged writes */
};

struct backup_regions {
    struct backup_region all[LIMIT_REGIONS];
    size_t count;
};

/* The serving regions from which the reader has any node. A cluster without regions has none. */
struct backup_regions backup_regions_of(const struct backup_reader *reader, struct arena *arena);

#endif
