/* Options whose value is a list of names with commas between them, such as --faults. A list is a set of bits. */
#ifndef GRAMME_SIM_NAME_LISTS_H
#define GRAMME_SIM_NAME_LISTS_H

#include <stdint.h>

struct name_list {
    const char *option;
    int count;
    const char *(*name_of)(int bit);
};

/* The name `all` sets every bit. Returns false if a name is unknown. */
bool name_list_parse(const struct name_list *list, const char *text, uint32_t *ret_bits);
/* Prints a space, the option and its value, or nothing if no bit is set. */
void name_list_print(const struct name_list *list, uint32_t bits);

extern const struct name_list fault_names;
extern const struct name_list region_fault_names;
extern const struct name_list scenario_names;
extern const struct name_list serial_workload_names;

#endif
