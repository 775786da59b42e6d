#include "dynamodb/call_costs.h"

enum { SEARCHED_BYTES = 1024, NAME_BYTES = 255 };

static struct view find_table(struct view rest) {
    while (rest.size > 0) {
        const struct view word = view_take_until(&rest, '"');
        if (view_equal(word, VIEW("TableName")) || view_equal(word, VIEW("RequestItems"))) {
            (void)view_take_until(&rest, '"');
            return view_truncated(view_take_until(&rest, '"'), NAME_BYTES);
        }
    }
    return VIEW("");
}

/* SDKs put the name before a large item or after it. */
struct view call_costs_guess_table(struct view json) {
    const struct view name = find_table(view_truncated(json, SEARCHED_BYTES));
    return name.size > 0 || json.size <= SEARCHED_BYTES ? name
                                                        : find_table(view_from(json, json.size - SEARCHED_BYTES));
}

uint64_t call_costs_predict(const struct call_costs *costs, const struct client_costs *client, uint64_t kind) {
    return client != NULL && client->latest.kind == kind ? client->latest.usual_ns
                                                         : costs->usual_ns[kind % CALL_KINDS_KEPT];
}

static uint64_t average_ns(uint64_t usual_ns, uint64_t cost_ns) {
    return usual_ns > 0 ? (3 * usual_ns + cost_ns) / 4 : cost_ns;
}

void call_costs_learn(struct call_costs *costs, struct client_costs *client, uint64_t kind, uint64_t cost_ns) {
    uint64_t *usual_ns = &costs->usual_ns[kind % CALL_KINDS_KEPT];
    *usual_ns = average_ns(*usual_ns, cost_ns);
    if (client != NULL) {
        client->used_ns += cost_ns;
        client->latest =
            (struct call_cost){kind, average_ns(client->latest.kind == kind ? client->latest.usual_ns : 0, cost_ns)};
    }
}
