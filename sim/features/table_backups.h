/* Takes backups while the table of table_model.h is written and splits. If a backup has all members of its regions, and
 * its cut is called consistent, then its buckets must match its directory, have each constant item once, and have
 * accounts that add up to zero. */
#ifndef GRAMME_SIM_FEATURES_TABLE_BACKUPS_H
#define GRAMME_SIM_FEATURES_TABLE_BACKUPS_H

#include "sim/clients/backup.h"
#include "sim/features/feature_run.h"

/* Starts as zero. */
struct table_backups {
    struct feature_run *run;
    struct view table_name;
    struct sim_backup backup;
    struct world_event next;
};

void table_backups_start(struct table_backups *backups, struct feature_run *run, struct view table_name);
void table_backups_stop(struct table_backups *backups);

/* Whether the tally in the state row has the sums of the bucket's rows, or is not current. */
bool bucket_has_true_tally(struct item_list rows);

/* A tally that differs from its rows is excused if its bucket has a gap (backup_contents.h). */
enum tally_verdict { TALLIES_RIGHT, TALLIES_EXCUSED, TALLIES_WRONG };

struct table_in_backup {
    uint32_t format;
    uint32_t items; /* that a restore would write */
    uint32_t rows;  /* of all kinds, in the table's own buckets */
    enum tally_verdict tallies;
};

struct table_in_backup table_backup_inspect(const struct backup_contents *contents, struct view name,
                                            struct arena *arena);

#endif
