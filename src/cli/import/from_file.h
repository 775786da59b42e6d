/* Imports an RDB file. A batch of keys holds only their places in the file, so memory does not grow with its size. */
#ifndef GRAMME_CLI_IMPORT_FROM_FILE_H
#define GRAMME_CLI_IMPORT_FROM_FILE_H

#include "cli/import/import.h"

void import_from_file(struct import *import, const char *path);

#endif
