/* gramme cluster finish-upgrade: raises the cluster version. */
#include "cli/cluster/cluster_call.h"

#include <stdio.h>

int cluster_finish_upgrade(const struct cluster_call *call) {
    const struct view words[] = {VIEW("GRAMME.MEMBERS"), VIEW("FINISH-UPGRADE")};
    const unsigned long long version = cluster_number(call->state->status, "protocol");
    const int code = cluster_state_ask(call->state, words, sizeof(words) / sizeof(words[0]), NULL);
    if (code == EXIT_CODE_OK && call->json) {
        printf("{\"cluster-version\":%llu}\n", version);
    } else if (code == EXIT_CODE_OK) {
        printf("the upgrade is finished: every member has stored cluster version %llu\n", version);
    }
    return code;
}
