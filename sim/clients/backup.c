#include "sim/clients/backup.h"

#include "wire/resp/resp_reader.h"

static struct cluster *cluster_of(const struct sim_backup *backup) {
    return backup->plan.asked->cluster;
}

static int64_t now_ms(const struct sim_backup *backup) {
    return (int64_t)(cluster_of(backup)->world->now.ns / NS_PER_MS);
}

static void continue_after(struct sim_backup *backup, uint32_t ms) {
    world_schedule(cluster_of(backup)->world, &backup->next, 1 + ms * NS_PER_MS);
}

static void give_up(struct sim_backup *backup) {
    if (backup->cut.state != CUT_DONE) {
        backup->cut = (struct backup_cut){.state = CUT_DONE, .verdict = CUT_INCONSISTENT};
    }
}

static void on_ended(struct sim_session *session) {
    give_up(session->client);
}

static void on_received(struct sim_session *session, struct view bytes) {
    struct sim_backup *backup = session->client;
    struct cluster *cluster = cluster_of(backup);
    const struct resp_reply *reply;
    struct commit_summary summary;
    size_t consumed;
    buffer_append_view(&backup->input, bytes);
    if (resp_read(&(struct resp_reader){0}, buffer_view(&backup->input), &cluster->world->scratch, &consumed, &reply) !=
        RESP_REPLY_READY) {
        return;
    }
    if (reply->kind != RESP_REPLY_BULK || !commit_summary_decode(reply->text, &summary)) {
        give_up(backup);
        return;
    }
    backup->polled_nodes = 0;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        backup->polled_nodes |= commit_summary_covers(&summary, cluster->nodes[i].id) ? 1u << i : 0;
    }
    backup_cut_polled(&backup->cut, &summary, (struct poll_times){backup->sent_ms, now_ms(backup)});
    if (backup->cut.verdict == CUT_REGION_BEHIND) {
        backup->plan.copies_all_regions = true;
        backup->cut = (struct backup_cut){.copies_all_regions = true};
    }
    buffer_clear(&backup->input);
    continue_after(backup, backup->cut.delay_ms);
}

static void send_poll(struct sim_backup *backup) {
    struct buffer request = {0};
    if (backup->plan.asked->is_paused ||
        (backup->session.node == NULL && !node_session_open(backup->plan.asked, 0, &backup->session))) {
        give_up(backup);
        return;
    }
    buffer_append_view(&request, VIEW("GRAMME.SNAPSHOT "));
    buffer_append_view(&request, poll_verb_name(backup->cut.verb));
    buffer_append_byte(&request, '\n');
    backup->sent_ms = now_ms(backup);
    node_session_send(&backup->session, buffer_view(&request));
    buffer_release(&request);
}

/* The backup runs on the asked node's machine, so it reaches the nodes that answered that node's poll. */
static void open_next_snapshot(struct sim_backup *backup) {
    struct cluster *cluster = cluster_of(backup);
    struct node *node = &cluster->nodes[backup->next_node];
    const bool is_wanted =
        node_takes_part(node) && (backup->plan.copies_all_regions || node->region == backup->plan.asked->region);
    if (backup->next_node == 0) {
        backup_contents_clear(&backup->contents);
        backup->missing_nodes = 0;
    }
    /* `gramme backup` needs the nodes of a region that serves, and a region that is being removed does not. */
    const bool can_be_complete = backup->plan.copies_all_regions || !cluster_has_regions(cluster) ||
                                 (cluster_serving_regions(cluster) >> node->region & 1) != 0;
    if (is_wanted && can_be_complete && node->is_up && (backup->polled_nodes >> node->index & 1) != 0) {
        world_trace(cluster->world, "a backup opens a snapshot of node %u", node->index);
        backup_contents_add_node(&backup->contents, node, backup->plan.prefix);
    } else if (is_wanted) {
        backup->missing_nodes++;
    }
    backup->next_node = (backup->next_node + 1) % cluster->node_count;
    if (backup->next_node == 0) {
        backup_cut_snapshots_opened(&backup->cut);
    }
    continue_after(backup, is_wanted ? backup->plan.gap_ms : 0);
}

static void on_next(struct world *world, struct world_event *event) {
    struct sim_backup *backup = CONTAINER_OF(event, struct sim_backup, next);
    (void)world;
    if (backup->cut.state == CUT_SNAPSHOTTING) {
        open_next_snapshot(backup);
    } else if (backup->cut.state != CUT_DONE) {
        send_poll(backup);
    }
}

void sim_backup_start(struct sim_backup *backup, struct sim_backup_plan plan) {
    sim_backup_release(backup);
    backup->plan = plan;
    backup->cut.copies_all_regions = plan.copies_all_regions;
    backup->session = (struct sim_session){.received = on_received, .ended = on_ended, .client = backup};
    backup->next.happen = on_next;
    continue_after(backup, 0);
}

void sim_backup_release(struct sim_backup *backup) {
    if (backup->session.node != NULL) {
        node_session_close(&backup->session);
    }
    if (backup->plan.asked != NULL) {
        world_cancel(cluster_of(backup)->world, &backup->next);
    }
    buffer_release(&backup->input);
    backup_contents_clear(&backup->contents);
    *backup = (struct sim_backup){0};
}
