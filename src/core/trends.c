#include "core/trends.h"

enum { HOUR_MS = 3600 * 1000, CATCHING_UP_MS = 60 * 1000, IN_DOUBT_MS = 600 * 1000, PURGE_MS = 12 * HOUR_MS };

/* Each change of the report is gossiped, so equally heavy clients must not take turns every second. */
static void report_overload(struct trends *trends, const struct trend_sample *sample, struct health_report *report) {
    enum { NAME_KEPT_MS = 5000 };
    if (sample->at_ms >= trends->named_until_ms) {
        trends->named_client = sample->heaviest_client;
        trends->named_until_ms = sample->at_ms + NAME_KEPT_MS;
    }
    health_report_add(
        report, (struct health_entry){.kind = FINDING_OVERLOADED, .detail = view_of_string(trends->named_client.text)});
}

static void check_requests(struct trends *trends, const struct trend_sample *sample, struct health_report *report) {
    uint64_t added[VITAL_COUNT];
    for (size_t i = 0; i < VITAL_COUNT; i++) {
        added[i] = sample->vitals[i] - trends->previous.vitals[i];
    }
    bool is_failing = added[VITAL_FAILED] > 0;
    bool is_slow = added[VITAL_SLOW_REQUESTS] * 100 > added[VITAL_TIMED_REQUESTS];
    /* Pipelines are never rejected, so only their waiting shows an overload. */
    bool is_behind = added[VITAL_REJECTED] > 0 || sample->vitals[VITAL_OVERLOADED_SHARDS] > 0;
    if (added[VITAL_IN_DOUBT] > 0) {
        trends->in_doubt_until_ms = sample->at_ms + IN_DOUBT_MS;
    }
    const bool is_rejecting = symptom_observe(&trends->rejecting, SYMPTOM_SHORT, added[VITAL_REJECTED] > 0);
    const bool is_overloaded = symptom_observe(&trends->overloaded, SYMPTOM_SHORT, is_behind);
    health_report_add_if(report, FINDING_REQUESTS_FAILING,
                         symptom_observe(&trends->failing, SYMPTOM_SHORT, is_failing) && !is_rejecting);
    if (is_overloaded) {
        report_overload(trends, sample, report);
    }
    health_report_add_if(report, FINDING_REQUESTS_SLOW, symptom_observe(&trends->slow, SYMPTOM_LONG, is_slow));
    health_report_add_if(report, FINDING_KEYSPACE_FULL, sample->vitals[VITAL_KEYSPACE_FULL] > 0);
    health_report_add_if(report, FINDING_WRITES_IN_DOUBT, sample->at_ms < trends->in_doubt_until_ms);
}

static void check_background_work(struct trends *trends, const struct trend_sample *sample,
                                  struct health_report *report) {
    const struct trend_sample *previous = &trends->previous;
    uint64_t elapsed_ms = previous->at_ms == 0 ? 0 : sample->at_ms - previous->at_ms;
    uint64_t finished = sample->vitals[VITAL_EPOCH_FINISHED];
    bool purge_is_idle =
        sample->vitals[VITAL_EPOCH_STARTED] > finished && finished == previous->vitals[VITAL_EPOCH_FINISHED];
    bool change_is_idle = sample->change_progress != 0 && sample->change_progress == previous->change_progress;
    trends->catching_up_ms = sample->is_catching_up ? trends->catching_up_ms + elapsed_ms : 0;
    trends->holding_hints_ms = sample->vitals[VITAL_HINTS] > 0 ? trends->holding_hints_ms + elapsed_ms : 0;
    trends->change_idle_ms = change_is_idle ? trends->change_idle_ms + elapsed_ms : 0;
    trends->purge_idle_ms = purge_is_idle ? trends->purge_idle_ms + elapsed_ms : 0;
    health_report_add_if(report, trends->catching_up_ms > HOUR_MS ? FINDING_CATCH_UP_SLOW : FINDING_CATCHING_UP,
                         trends->catching_up_ms > CATCHING_UP_MS);
    health_report_add_if(report, FINDING_HINTS_OLD, trends->holding_hints_ms > HOUR_MS);
    health_report_add_if(report, FINDING_CHANGE_STUCK, trends->change_idle_ms > HOUR_MS);
    health_report_add_if(report, FINDING_PURGE_STUCK, trends->purge_idle_ms > PURGE_MS);
}

void trends_check(struct trends *trends, const struct trend_sample *sample, struct health_report *report) {
    health_report_add_if(report, FINDING_NODE_SLOW,
                         symptom_observe(&trends->stalling, SYMPTOM_SHORT, sample->is_stalling) ||
                             sample->has_slow_cpu);
    check_requests(trends, sample, report);
    check_background_work(trends, sample, report);
    trends->previous = *sample;
}
