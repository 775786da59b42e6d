/* Both ends of a script's report (wire/transactions/script_report.h). The front that runs the script's commands
 * collects it, and the front of the script's client passes it on to the log, to ACL LOG and to monitors. */
#ifndef GRAMME_FRONT_SCRIPTS_REPORTS_H
#define GRAMME_FRONT_SCRIPTS_REPORTS_H

#include "front/pending/pending.h"
#include "wire/transactions/script_report.h"

/* ---- where the script runs; see also front_report_begin() ---- */

/* Drops the entry if the client's node does not want it, or if the report is full. */
void report_add(struct front *front, enum report_kind kind, uint8_t code, struct view text);
bool report_wants_commands(const struct front *front);

/* ---- at the client's node ---- */

enum script_reporting report_wanted(const struct front *front);
/* The gather() of a command that runs scripts. It also works after the client has disconnected. */
void report_deliver(struct answer *answer);
/* For its finish(): the result's reply without the report. */
struct view report_strip(const struct answer *answer);

#endif
