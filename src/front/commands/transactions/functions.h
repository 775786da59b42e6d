/* FUNCTION, which shows and changes the cluster's libraries (script/function_table.h). FCALL is in scripts.c. */
#ifndef GRAMME_FRONT_COMMANDS_TRANSACTIONS_FUNCTIONS_H
#define GRAMME_FRONT_COMMANDS_TRANSACTIONS_FUNCTIONS_H

#include "front/call.h"

void run_function_load(struct call *call);
void run_function_restore(struct call *call);
void run_function_delete(struct call *call);
void run_function_flush(struct call *call);
void run_function_list(struct call *call);
void run_function_dump(struct call *call);
void run_function_stats(struct call *call);

/* Answers THREAD_LONG_FUNCTION: nothing, or a varint of milliseconds and the call's sized words. */
void functions_describe_long_call(const struct front *front, struct buffer *answer);
/* Answers THREAD_LIBRARY_WANTED, which has a varint version and a function's name. A first thread with at least that
 * version appends its own, and the function's library if there is one. */
void functions_provide_library(const struct front *front, struct reader *question, struct buffer *answer);

#endif
