/* Predicts whether a transaction will only read, so that it can run without locks. A wrong prediction costs only time.
 * Commands say what they do, and a script is judged by its last runs in this shard, or at first by its text. */
#ifndef GRAMME_FRONT_BINDING_READ_PREDICTION_H
#define GRAMME_FRONT_BINDING_READ_PREDICTION_H

#include "wire/transactions/script_message.h"

struct front;

enum { PREDICTED_SCRIPTS = 512 };

/* All zeros is an empty one. A script can displace another. */
struct script_history {
    struct script_record {
        uint32_t tag;
        uint32_t distrust; /* the runs without a write that must follow before it counts as a reader */
    } records[PREDICTED_SCRIPTS];
};

void script_history_note(struct script_history *history, const struct script_message *message, bool has_only_read);
bool predict_only_reads(const struct script_history *history, struct front *front, const struct script_message *message,
                        struct arena *scratch);

#endif
