/* Lists of findings (admin/findings.h) for `gramme cluster status` and `check`. A list is a JSON array of objects
 * with the keys name, severity, member, peer and text, as in the reply to GRAMME.MEMBERS. */
#ifndef GRAMME_CLI_CLUSTER_FINDINGS_H
#define GRAMME_CLI_CLUSTER_FINDINGS_H

#include "wire/health/finding.h"

#include <jansson.h>

/* Returns a new reference. */
json_t *finding_to_json(enum finding_kind kind, const char *member, const char *peer, const char *detail);
bool finding_is(const json_t *finding, enum finding_kind kind);
bool finding_is_note(const json_t *finding);

#endif
