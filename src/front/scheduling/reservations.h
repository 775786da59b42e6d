/* Sessions reserve memory from the node's budget (base/load/memory_budget.h), and wait if there is none.
 *
 *      NONE --a large command is arriving-------> INPUT: the socket is not read
 *      NONE --a large write or a script is next--> COMMAND: it stays in the input
 *      INPUT, COMMAND --there is room-----------> NONE
 *      INPUT          --waiting is hopeless-----> NONE; the command is skipped, and gets BUSY
 *      COMMAND        --waiting is hopeless-----> EXPIRED --the command gets BUSY--> NONE
 *
 * Other threads free memory without notice, so a front polls while anything waits. See also postponed.h. */
#ifndef GRAMME_FRONT_SCHEDULING_RESERVATIONS_H
#define GRAMME_FRONT_SCHEDULING_RESERVATIONS_H

#include "base/identity.h"
#include "base/list.h"
#include "base/load/memory_budget.h"

struct call;
struct front;
struct pending;
struct session;

enum memory_wait { MEMORY_WAIT_NONE, MEMORY_WAIT_INPUT, MEMORY_WAIT_COMMAND, MEMORY_WAIT_EXPIRED };

/* A large write's claim for memory (core/api.h). */
struct write_room {
    uint64_t claim; /* 0: none */
    size_t value_bytes;
    size_t unclaimed_bytes; /* of a write that was small enough to start without a claim */
};

/* A session's part. */
struct reservation {
    struct list_node link; /* while it holds much, or waits */
    enum memory_wait wait;
    struct instant since;   /* when it began to wait, or last got what it waited for */
    struct write_room room; /* for its next command, which takes it over */
    size_t sent_bytes;      /* of its output buffer, which is freed only when all of it is sent */
    size_t free_bytes;      /* of its input, which was read before the session could be stopped */
};

struct reservations {
    struct list sessions;
    struct list postponed; /* postponed.h */
    size_t sent_bytes;
    size_t free_bytes;       /* counted apart, or many waiting sessions would leave no room for any of them */
    size_t read_bytes;       /* for the results of reads that are being repeated */
    size_t late_write_bytes; /* for the replies of writes that have turned out to be large */
    size_t unclaimed_bytes;  /* of the writes in progress */
    struct memory_account clients, short_input;
    struct instant recounted;
};

/* Counts the session's memory at the end of a step, and decides whether more input may be read. */
void reservations_settle(struct front *front, struct session *session);
void reservations_forget(struct front *front, struct session *session);
/* Returns false if the command has to wait, or has been refused. */
bool reservations_admit(struct call *call);
/* Likewise for pipelined commands of that total size, which are to run as one transaction (ordering/runs.h). The caller
 * makes the first of them wait. */
bool reservations_admit_run(struct call *call, const struct call *calls, size_t count, size_t bytes);
/* The session's next command has begun, and takes over what it was granted. */
void reservations_begin_command(struct front *front, struct session *session, struct pending *pending);
/* Returns what was granted to a command that has not taken it over. */
void reservations_revoke(struct front *front, struct session *session);
void reservations_end_command(struct front *front, struct pending *pending);
void reservations_tick(struct front *front);
/* Resumes the sessions that can go on. */
void reservations_poll(struct front *front, struct instant now);

/* Clients hold so much that none may add something long. `own_bytes`: what the asking command holds itself. */
bool reservations_are_full(struct front *front, size_t own_bytes);

/* The most that one command, or the queue for one EXEC, may have. */
size_t reservations_request_bytes_max(const struct front *front);

/* The following need a budget. */

/* What the node's clients hold, apart from `own_bytes`. */
size_t reservations_of_others(struct front *front, size_t own_bytes);
void reservations_note_progress(const struct front *front);
/* Whether no holder of memory has made progress for a whole deadline. */
bool reservations_are_stalled(const struct front *front);
bool reservations_waited_too_long(const struct front *front, struct instant since);

#endif
