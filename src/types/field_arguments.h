/* The arguments of the hash commands that list their fields after the word FIELDS. Each function writes Redis 8's error
 * and returns false if they are wrong. */
#ifndef GRAMME_TYPES_FIELD_ARGUMENTS_H
#define GRAMME_TYPES_FIELD_ARGUMENTS_H

#include "types/type_call.h"

/* How a time is written. 0 means seconds from now. */
enum time_form { TIME_IN_MS = 1 << 0, TIME_IS_ABSOLUTE = 1 << 1 };

enum field_option {
    FIELD_NX = 1 << 0, /* in HSETEX, NX and XX are conditions on the key, as in Valkey */
    FIELD_XX = 1 << 1,
    FIELD_GT = 1 << 2,
    FIELD_LT = 1 << 3,
    FIELD_FNX = 1 << 4,
    FIELD_FXX = 1 << 5,
    FIELD_EXPIRES = 1 << 6, /* EX, PX, EXAT or PXAT */
    FIELD_PERSIST = 1 << 7,
    FIELD_KEEPTTL = 1 << 8,
};

struct field_arguments {
    const struct view *fields; /* for HSETEX, fields and values in turns */
    size_t count;              /* of the fields */
    uint32_t options;
    struct wall_time expires_at; /* 0: no time was given */
};

/* key FIELDS count field... */
bool field_arguments_read(struct type_call *call, struct field_arguments *ret_arguments);
bool field_arguments_read_hexpire(struct type_call *call, uint32_t time_form, struct field_arguments *ret_arguments);
bool field_arguments_read_hgetex(struct type_call *call, struct field_arguments *ret_arguments);
bool field_arguments_read_hsetex(struct type_call *call, struct field_arguments *ret_arguments);

#endif
