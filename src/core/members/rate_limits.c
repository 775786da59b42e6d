#include "members/rate_limits.h"

#include "links/lane.h"
#include "members/tables/users.h"
#include "shared/shard_state.h"

struct rate_limiter *shard_rate_limiter(const struct shard *shard) {
    return &shard->users->limiter;
}

static void send_to_shard(void *self, uint32_t shard, struct view report) {
    message_encode_demand(mail_output(self, shard), report);
}

static void send_to_nodes(void *self, struct view report) {
    struct shard *shard = self;
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(shard->ring); member.value++) {
        struct buffer *output = member_index_equal(member, shard->self) ? NULL : lane_first_output(shard, member);
        if (output != NULL) {
            message_encode_demand(output, report);
        }
    }
}

void rate_limits_tick(struct shard *shard) {
    const struct demand_outlet outlet = {.self = shard, .to_shard = send_to_shard, .to_nodes = send_to_nodes};
    rate_limiter_tick(shard_rate_limiter(shard), shard_now(shard), &outlet);
}

void rate_limits_receive(struct shard *shard, const struct source *source, struct view body) {
    const struct demand_sender sender = source->lane != NULL
                                            ? (struct demand_sender){DEMAND_OF_NODE, source->lane->peer->member.value}
                                            : (struct demand_sender){DEMAND_OF_SHARD, source->shard};
    rate_limiter_receive(shard_rate_limiter(shard), sender, body, shard_now(shard));
}

void rate_limits_figures(const struct shard *shard, const struct figure_list *list) {
    const struct rate_limiter *limiter = shard_rate_limiter(shard);
    figure_most(list, VIEW("gramme_rate_limits_active"), limiter->buckets.size);
    figure_count(list, VIEW("gramme_user_limit_delays"), limiter->delayed_commands);
    figure_count(list, VIEW("gramme_user_limit_throttles"), limiter->refused_requests);
    figure_count(list, VIEW("gramme_table_limit_throttles"), limiter->throttled_accesses);
}
