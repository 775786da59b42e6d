/* Gets keys from a profile's `credential_process`, and runs that program again before they expire. */
#ifndef GRAMME_CLI_DYNAMODB_AWS_AWS_PROCESS_H
#define GRAMME_CLI_DYNAMODB_AWS_AWS_PROCESS_H

#include "cli/dynamodb/aws/aws_keys.h"
#include "cli/remote/job.h"

/* Starts as zero. The times count from 1970, because keys also age while the machine is suspended. */
struct aws_process {
    struct buffer command;
    struct aws_keys keys; /* the id is NULL if there are none */
    struct arena arena;   /* of the keys */
    uint64_t ran_at_ms;
    uint64_t renews_at_ms;
    char problem[1024]; /* of the last run, or empty */
};

/* Returns NULL, or why there are no valid keys. The keys last until the next call. The program runs without a shell,
 * shares standard input and standard error, and is killed after the job's timeout. */
const char *aws_process_keys(struct aws_process *process, struct view command, struct job *job,
                             struct aws_keys *ret_keys);
/* AWS has refused the keys, so they are renewed early. */
void aws_process_note_refusal(struct aws_process *process);
void aws_process_release(struct aws_process *process);

#endif
