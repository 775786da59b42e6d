/* Plays a scenario file on a simulated cluster. tests/scenarios/README.md describes the language. */
#ifndef GRAMME_SIM_PLAY_PLAY_H
#define GRAMME_SIM_PLAY_PLAY_H

#include "sim/run.h"

void play_run(const struct run_options *options, struct run_result *ret_result);

#endif
