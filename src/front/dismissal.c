#include "front/dismissal.h"

#include "front/state.h"

enum { FIRST_COMMAND_WAIT_MS = 1000 };

static bool may_dismiss(const struct session *session, struct instant opened_by) {
    return !session->is_dismissed && !session->is_closing && session->opened.ns <= opened_by.ns;
}

static void dismiss(struct front *front, struct session *session) {
    session->is_dismissed = true;
    front->port.driver.session_wake(front->port.driver.self, session);
}

/* ---- subscribers ---- */

static bool may_match_events(const struct channel *channel) {
    const struct view prefix = VIEW("__key"); /* of __keyspace@ and __keyevent@ */
    const struct view name = blob_view(&channel->name);
    if (channel->kind != CHANNEL_PATTERN) {
        return channel->kind == CHANNEL_PLAIN && view_starts_with(name, prefix);
    }
    size_t same = 0;
    while (same < prefix.size && same < name.size && name.data[same] == prefix.data[same]) {
        same++;
    }
    const struct view special = VIEW("*?[\\");
    return same == prefix.size || (same < name.size && view_find(special, name.data[same]) < special.size);
}

/* Sentinel's announcements and the invalidations of client-side caches are not published through a feed. */
static bool may_match_messages(const struct channel *channel) {
    const struct view name = blob_view(&channel->name);
    if (channel->kind == CHANNEL_PLAIN) {
        return !sentinel_owns_channel(name) && !view_equal(name, VIEW("__redis__:invalidate"));
    }
    return channel->kind != CHANNEL_MONITOR;
}

static bool listens_to(const struct session *session, enum feed_kind feed) {
    LIST_FOR_EACH (const struct subscription, subscription, of_session, &session->listening.subscriptions) {
        if (feed == FEED_EVENTS ? may_match_events(subscription->channel) : may_match_messages(subscription->channel)) {
            return true;
        }
    }
    return false;
}

void front_dismiss_subscribers(struct front *front, enum feed_kind feed, struct instant lost_at) {
    LIST_FOR_EACH (struct session, session, link, &front->sessions) {
        if (may_dismiss(session, lost_at) && listens_to(session, feed)) {
            front->statistics.dismissed_subscribers++;
            dismiss(front, session);
        }
    }
}

/* ---- all clients ---- */

/* Operators and exporters also use the ordinary port, with commands such as INFO and GRAMME.MEMBERS. */
static bool examines_node(const struct session *session) {
    const struct command *command = session->last_command;
    return session->is_operators || session->is_uncounted || session_monitors(session) ||
           (command != NULL && command->group == GROUP_SERVER &&
            (command->flags & (COMMAND_WRITE | COMMAND_READONLY)) == 0);
}

/* Its first command may still be on the way, and may be one that examines the node. */
static bool has_just_connected(const struct session *session, struct instant now) {
    return session->last_command == NULL && now.ns - session->opened.ns < FIRST_COMMAND_WAIT_MS * NS_PER_MS;
}

/* After READONLY, a client can still read the linearizable keys of which this node has a copy. */
void front_dismiss_clients(struct front *front, struct instant opened_by) {
    LIST_FOR_EACH (struct session, session, link, &front->sessions) {
        if (may_dismiss(session, opened_by) && !examines_node(session) && !session->reads_stale &&
            !has_just_connected(session, opened_by)) {
            front->statistics.dismissed_clients++;
            dismiss(front, session);
        }
    }
}
