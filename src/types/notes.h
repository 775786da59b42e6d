/* Costs and notes that several tables of commands share. Notes are Markdown. The reference
 * prints commands that have the same note as one entry, so a note must not depend on the name before it. */
#ifndef GRAMME_TYPES_NOTES_H
#define GRAMME_TYPES_NOTES_H

/* Costs of commands on one collection. N is the size of the collection, and M the number of elements that the command
 * names, returns or removes. */
#define COST_CONSTANT     "O(1)"
#define COST_LOOKUP       "O(log N)"
#define COST_PER_ELEMENT  "O(M log N)"
#define COST_RANGE        "O(log N + M)"
#define COST_WHOLE        "O(N)"
#define COST_WHOLE_SORTED "O(N log N)"

/* The command behaves as in Redis, apart from what the reference says about all commands or about its group. */
#define NOTE_NONE           ""

#define NOTE_ATOMIC         "Runs as a transaction of one command, even if the keys are on different nodes."
#define NOTE_READS_TOGETHER "The result is a snapshot of all keys while nothing fails."
#define NOTE_REMOVES_SEEN                                                                                              \
    "Removes only what the coordinator has read. An element that is written concurrently elsewhere survives."
#define NOTE_SCAN "As in Redis, `COUNT` is ignored if `OBJECT ENCODING` reports a listpack or an intset."
#define NOTE_POPS                                                                                                      \
    "Each element goes to one client, and is lost if the reply is lost or is `-INDOUBT`. In two regions, or with a "   \
    "quorum of 1, two clients can receive the same element."

#endif
