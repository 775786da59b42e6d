#include "cli/backup/cut.h"

#include "cli/information.h"
#include "cli/remote/remote.h"
#include "server/storage/backup_format.h"
#include "server/system/clock.h"

enum { BUSY_DELAY_MS = 100, CATCH_UP_MS_MAX = 30000 };

static int timeout_ms(const struct cut_plan *plan) {
    return (int)plan->job->timeout_s * 1000;
}

static void poll_through(const struct cut_plan *plan, struct cut_node *node, enum poll_verb verb,
                         struct commit_summary *sum) {
    const struct resp_reply *reply;
    struct commit_summary summary;
    if (!client_ask(node->client, WORDS(plan->command, poll_verb_name(verb)), timeout_ms(plan), &reply)) {
        node->state = CUT_NODE_DISCONNECTED;
    } else if (reply->kind == RESP_REPLY_BULK && commit_summary_decode(reply->text, &summary)) {
        commit_summary_add(sum, &summary);
        for (size_t i = 0; i < plan->count; i++) {
            plan->nodes[i]->is_polled |= commit_summary_covers(&summary, plan->nodes[i]->id);
        }
        node->is_polled |= node_id_equal(node->id, (struct node_id){{0}});
    }
}

/* One node polls all that it can reach, so a second is asked only during a network partition. */
static struct commit_summary poll_all(const struct cut_plan *plan, enum poll_verb verb) {
    struct commit_summary sum = {0};
    for (size_t i = 0; i < plan->count; i++) {
        plan->nodes[i]->is_polled = false;
    }
    for (size_t i = 0; i < plan->count; i++) {
        if (plan->nodes[i]->state == CUT_NODE_READY && !plan->nodes[i]->is_polled) {
            poll_through(plan, plan->nodes[i], verb, &sum);
        }
    }
    for (size_t i = 0; i < plan->count; i++) {
        sum.local.is_committing |= plan->nodes[i]->state == CUT_NODE_READY && !plan->nodes[i]->is_polled;
    }
    return sum;
}

static void request_snapshot(struct cut_node *node) {
    if (node->state == CUT_NODE_READY && !client_send(node->client, buffer_view(&node->request), REMOTE_REPLY_MS)) {
        node->state = CUT_NODE_DISCONNECTED;
    }
}

static void await_snapshot(const struct cut_plan *plan, struct cut_node *node) {
    const int64_t deadline_ms = clock_now_ms() + timeout_ms(plan);
    while (node->state == CUT_NODE_READY) {
        const struct resp_reply *reply;
        if (!client_receive(node->client, timeout_ms(plan), &reply)) {
            node->state = CUT_NODE_DISCONNECTED;
        } else if (reply_has_code(reply, "BUSY") && clock_now_ms() < deadline_ms) {
            job_sleep(plan->job, BUSY_DELAY_MS);
            request_snapshot(node);
        } else {
            buffer_set(&node->reply, reply->text);
            node->state = reply_is_error(reply) ? CUT_NODE_REFUSED : CUT_NODE_READY;
            return;
        }
    }
}

static void open_snapshots(const struct cut_plan *plan) {
    for (size_t i = 0; i < plan->count; i++) {
        request_snapshot(plan->nodes[i]);
    }
    for (size_t i = 0; i < plan->count; i++) {
        await_snapshot(plan, plan->nodes[i]);
    }
}

/* A node that answers INFO with an error stays in the backup. Only a lost connection leaves it out. */
static bool may_have_evicted_keys(const struct cut_plan *plan, struct cut_node *node) {
    const char *text = information_ask(node->client, "everything", timeout_ms(plan));
    if (text == NULL) {
        node->state = node->client->descriptor < 0 ? CUT_NODE_DISCONNECTED : node->state;
        return false;
    }
    return information_number(text, "gramme_cache_budget_bytes", 0) > 0 &&
           information_number(text, "gramme_health_partitions_met", 0) <
               information_number(text, "gramme_health_partitions_owned", 0);
}

/* A node that has just returned may have old copies of keys that the others have evicted. A restore would bring them
 * back. The wait is limited, because a node cannot sync while another replica is down. */
static void await_caches(const struct cut_plan *plan) {
    const int64_t deadline_ms = clock_now_ms() + CATCH_UP_MS_MAX;
    for (size_t i = 0; i < plan->count; i++) {
        while (plan->nodes[i]->state == CUT_NODE_READY && clock_now_ms() < deadline_ms &&
               may_have_evicted_keys(plan, plan->nodes[i])) {
            job_sleep(plan->job, BUSY_DELAY_MS);
        }
    }
}

enum cut_verdict cut_take(const struct cut_plan *plan) {
    struct backup_cut cut = {.copies_all_regions = plan->copies_all_regions};
    await_caches(plan);
    while (cut.state != CUT_DONE) {
        job_sleep(plan->job, cut.delay_ms);
        if (cut.state == CUT_SNAPSHOTTING) {
            open_snapshots(plan);
            backup_cut_snapshots_opened(&cut);
        } else {
            const int64_t sent_ms = clock_now_ms();
            const struct commit_summary summary = poll_all(plan, cut.verb);
            backup_cut_polled(&cut, &summary, (struct poll_times){sent_ms, clock_now_ms()});
        }
    }
    return cut.verdict;
}

/* ---- the verdict ---- */

unsigned cut_marks(enum cut_verdict verdict, bool copies_all_regions) {
    /* While another region is down, no backup can be better than this one, and a restore must not prefer an older one.
     */
    const bool is_complete = verdict == CUT_CONSISTENT || (verdict == CUT_REGION_UNREACHABLE && !copies_all_regions);
    return (copies_all_regions ? (unsigned)BACKUP_MARK_ALL_REGIONS : 0U) |
           (!is_complete ? (unsigned)BACKUP_MARK_INCONSISTENT : 0U);
}

void cut_explain(struct restore_report *report, enum cut_verdict verdict) {
    static const char *const reasons[CUT_CONSISTENT] = {
        [CUT_INCONSISTENT] = "commits did not end or the nodes were too slow; try again on a healthy cluster",
        [CUT_REGION_UNREACHABLE] = "another region is unreachable; add --regions if this machine can reach it",
        [CUT_REGION_BEHIND] = "the writes of another region did not arrive in time; add --regions",
    };
    if (verdict < CUT_CONSISTENT) {
        (void)restore_report_add(report, FINDING_NOTE, "transactions", "transactions may not be whole, because %s",
                                 reasons[verdict]);
    }
}
