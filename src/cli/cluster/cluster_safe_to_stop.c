/* `gramme cluster safe-to-stop`: waits until the asked node reports that it may be stopped (admin/stop_check.h). */
#include "cli/cluster/cluster_call.h"
#include "cli/cluster/troubles.h"
#include "server/system/clock.h"

#include <stdio.h>
#include <uv.h>

enum { POLL_MS = 250, REASON_SIZE = 1024 };

struct answer {
    int code;
    char reason[REASON_SIZE];
};

static struct answer ask(const struct cluster_call *call) {
    struct answer answer = {.code = EXIT_CODE_UNREACHABLE};
    struct cluster_state state;
    cluster_state_init(&state, call->command, &call->address);
    if (cluster_state_read(&state, true) != EXIT_CODE_OK) {
        (void)snprintf(answer.reason, sizeof(answer.reason), "the node %s", state.problem);
    } else {
        answer.code = cluster_is(state.status, "safe-to-stop") ? EXIT_CODE_OK : EXIT_CODE_FAILURE;
        (void)snprintf(answer.reason, sizeof(answer.reason), "%s", cluster_text(state.status, "stop-reason"));
    }
    cluster_state_release(&state);
    return answer;
}

int cluster_safe_to_stop(const struct cluster_call *call) {
    const int64_t deadline_ms = clock_now_ms() + (int64_t)call->timeout_s * 1000;
    struct answer answer = ask(call);
    while (answer.code != EXIT_CODE_OK && clock_now_ms() < deadline_ms) {
        uv_sleep(POLL_MS);
        answer = ask(call);
    }
    const struct trouble_sentence reason = printable(view_of_string(answer.reason), "");
    if (call->json) {
        cluster_print_json(json_pack("{s:b,s:s}", "safe", answer.code == EXIT_CODE_OK, "reason", reason.text));
    } else if (answer.code == EXIT_CODE_OK) {
        printf("safe to stop%s%s\n", reason.text[0] != '\0' ? ", but " : "", reason.text);
    } else if (answer.code == EXIT_CODE_FAILURE) {
        command_complain(call->command, "not safe to stop after %u s: %s; see 'gramme cluster check'", call->timeout_s,
                         reason.text);
    } else {
        command_complain(call->command, "no verdict after %u s: %s", call->timeout_s, reason.text);
    }
    return answer.code;
}
