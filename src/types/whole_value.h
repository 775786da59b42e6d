/* DUMP and MEMORY USAGE, which work on a value of any type. They run at the key's coordinator as the internal commands
 * gramme.dump and gramme.usage. */
#ifndef GRAMME_TYPES_WHOLE_VALUE_H
#define GRAMME_TYPES_WHOLE_VALUE_H

#endif
