/* Tables of commands that the front runs itself, and that are in the same file as their handlers or their notes. */
#ifndef GRAMME_FRONT_TABLE_PARTS_H
#define GRAMME_FRONT_TABLE_PARTS_H

#include "front/commands/commands.h"
#include "wire/command_rows.h"

struct command_part {
    const struct command *commands;
    size_t count;
    const struct command_note *notes;
    size_t note_count;
};

#define PART_OF_ROWS(rows, notes)                                                                                      \
    { (rows), sizeof(rows) / sizeof((rows)[0]), (notes), sizeof(notes) / sizeof((notes)[0]) }

extern const struct command_part queue_part;
extern const struct command_part stream_part;
extern const struct command_part hyperloglog_part;

#endif
