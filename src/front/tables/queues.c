/* The table of commands that take from one of several keys, wait for them, or move between two (pops.c, moves.c). */
#include "front/table_parts.h"

#define MOVES_LIST (COMMAND_WRITE | COMMAND_DENYOOM)
#define POPS_FLAGS (COMMAND_WRITE | COMMAND_MOVABLE_KEYS)

#define BLOCKING_POP                                                                                                   \
    "The item is lost if the reply is lost or is `-INDOUBT`. For work that must not be lost, use `BLMOVE` "            \
    "and remove the item when the work is done."

static const struct command rows[] = {
    {"blpop", run_blpop, -3, COMMAND_WRITE | COMMAND_BLOCKING, GROUP_LIST,
     KEYS_BEFORE_LAST(KEY_RW | KEY_ACCESS | KEY_DELETE), NULL, "2.0.0",
     "Pops the first item of the first non-empty list, or waits for one", COST_LOOKUP, BLOCKING_POP, LEAF},
    {"brpop", run_brpop, -3, COMMAND_WRITE | COMMAND_BLOCKING, GROUP_LIST,
     KEYS_BEFORE_LAST(KEY_RW | KEY_ACCESS | KEY_DELETE), NULL, "2.0.0",
     "Pops the last item of the first non-empty list, or waits for one", COST_LOOKUP, BLOCKING_POP, LEAF},
    {"lmpop", run_lmpop, -4, POPS_FLAGS, GROUP_LIST, COUNTED_KEYS(1, KEY_RW | KEY_ACCESS | KEY_DELETE), NULL, "7.0.0",
     "Pops items from the first non-empty list", COST_PER_ELEMENT, NOTE_POPS, LEAF},
    {"blmpop", run_blmpop, -5, POPS_FLAGS | COMMAND_BLOCKING, GROUP_LIST,
     COUNTED_KEYS(2, KEY_RW | KEY_ACCESS | KEY_DELETE), NULL, "7.0.0",
     "Pops items from the first non-empty list, or waits for them", COST_PER_ELEMENT, NOTE_POPS, LEAF},
    {"bzpopmin", run_bzpopmin, -3, COMMAND_WRITE | COMMAND_FAST | COMMAND_BLOCKING, GROUP_SORTED_SET,
     KEYS_BEFORE_LAST(KEY_RW | KEY_ACCESS | KEY_DELETE), NULL, "5.0.0",
     "Pops the member with the lowest score, or waits for one", COST_LOOKUP, NOTE_POPS, LEAF},
    {"bzpopmax", run_bzpopmax, -3, COMMAND_WRITE | COMMAND_FAST | COMMAND_BLOCKING, GROUP_SORTED_SET,
     KEYS_BEFORE_LAST(KEY_RW | KEY_ACCESS | KEY_DELETE), NULL, "5.0.0",
     "Pops the member with the highest score, or waits for one", COST_LOOKUP, NOTE_POPS, LEAF},
    {"zmpop", run_zmpop, -4, POPS_FLAGS, GROUP_SORTED_SET, COUNTED_KEYS(1, KEY_RW | KEY_ACCESS | KEY_DELETE), NULL,
     "7.0.0", "Pops members from the first non-empty sorted set", COST_PER_ELEMENT, NOTE_POPS, LEAF},
    {"bzmpop", run_bzmpop, -5, POPS_FLAGS | COMMAND_BLOCKING, GROUP_SORTED_SET,
     COUNTED_KEYS(2, KEY_RW | KEY_ACCESS | KEY_DELETE), NULL, "7.0.0",
     "Pops members from the first non-empty sorted set, or waits for them", COST_PER_ELEMENT, NOTE_POPS, LEAF},
    {"lmove", run_lmove, 5, COMMAND_JOINT | MOVES_LIST, GROUP_LIST, TWO_KEYS(KEY_RW | KEY_ACCESS | KEY_DELETE), NULL,
     "6.2.0", "Moves an item from one list to another", COST_LOOKUP, NOTE_ATOMIC, TARGET(KEY_RW | KEY_INSERT)},
    {"blmove", run_blmove, 6, MOVES_LIST | COMMAND_BLOCKING, GROUP_LIST, TWO_KEYS(KEY_RW | KEY_ACCESS | KEY_DELETE),
     NULL, "6.2.0", "Moves an item from one list to another, or waits for one", COST_LOOKUP,
     "Each attempt is one transaction, even if the keys are on different nodes.", TARGET(KEY_RW | KEY_INSERT)},
    {"rpoplpush", run_rpoplpush, 3, COMMAND_JOINT | MOVES_LIST, GROUP_LIST, TWO_KEYS(KEY_RW | KEY_ACCESS | KEY_DELETE),
     NULL, "1.2.0", "Moves a list's last item to the front of another list", COST_LOOKUP, NOTE_ATOMIC,
     TARGET(KEY_RW | KEY_INSERT)},
    {"brpoplpush", run_brpoplpush, 4, MOVES_LIST | COMMAND_BLOCKING, GROUP_LIST,
     TWO_KEYS(KEY_RW | KEY_ACCESS | KEY_DELETE), NULL, "2.2.0",
     "Moves a list's last item to the front of another list, or waits for one", COST_LOOKUP,
     "Each attempt is one transaction, even if the keys are on different nodes.", TARGET(KEY_RW | KEY_INSERT)},
    {"smove", run_smove, 4, COMMAND_JOINT | COMMAND_WRITE | COMMAND_FAST, GROUP_SET,
     TWO_KEYS(KEY_RW | KEY_ACCESS | KEY_DELETE), NULL, "1.0.0", "Moves a member from one set to another", COST_LOOKUP,
     NOTE_ATOMIC, TARGET(KEY_RW | KEY_INSERT)},
};

const struct command_part queue_command_part = PART_OF_ROWS(rows);
