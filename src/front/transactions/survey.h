/* Collects the commands that are to run as one transaction: those of a MULTI block (batches.h) or of a pipeline
 * (runs.h). It encodes them, and notes what the planner needs to know about them (transaction_plan.h). */
#ifndef GRAMME_FRONT_TRANSACTIONS_SURVEY_H
#define GRAMME_FRONT_TRANSACTIONS_SURVEY_H

#include "front/call.h"
#include "front/scripts/lookup.h"
#include "front/transactions/transaction_plan.h"

/* More keys are a sign of a pipeline, even if a client library has wrapped it in MULTI. */
enum { SHORT_KEYS_MAX = 128 };

struct survey {
    bool only_sets_and_reads;
    bool may_skip_read;
    bool is_in_one_slot;
    bool has_several_keys;
    bool reads_several_keys;
    bool has_invalid_key;
    bool has_script;
    bool has_write;
    bool publishes;
    bool has_linearizable_key;
    uint8_t first_database;
    size_t command_count;
    size_t argument_count;
    size_t key_count;       /* each mention counts */
    struct view first;      /* these two are stored names */
    struct view first_read; /* NULL data: none yet */
    struct slot first_slot;
    struct view *declared; /* the keys for the message; they borrow from the commands' arguments */
    size_t declared_count;
    struct buffer entries; /* the caller releases it */
    struct view *unknown;  /* names of scripts whose texts are not here; at most LOOKUP_MOST */
    size_t unknown_count;
};

struct survey survey_begin(uint8_t database);
/* The call's keys are in its session's present database. */
void survey_add(struct survey *survey, struct call *call);
/* Whether forwarding the transaction to the coordinator of its only slot is as cheap as for a short one. */
bool survey_has_few_keys(const struct survey *survey, const struct turn *turn);
/* It has no watched keys, and borrows from the survey. */
struct script_message survey_message(const struct survey *survey, const struct front *front, enum script_kind kind,
                                     int protocol);

/* Whether it is a plain SET of ordinary keys, which may be repeated. */
bool call_is_repeatable_set(const struct call *call);
/* Whether the command would run on its own even if fewer than R copies can be read (coordinator/reads/read.c). */
bool call_may_skip_read(const struct call *call);
/* Whether the session's user may not run the command. Nothing is recorded. */
bool call_is_denied(const struct call *call);

#endif
