#include "sim/clients/guests.h"

#include "links/lane.h"
#include "members/tables/users.h"
#include "shared/shard_state.h"
#include "sim/faults/recent_faults.h"
#include "users/table.h"

#include <stdarg.h>
#include <stdio.h>

enum {
    PAUSE_MS = 40,    /* between two commands of a guest, at most twice that */
    ANSWER_MS = 4000, /* then the session is given up */
    HEARD_MS = 2500,  /* a word of later users takes so long at most, where two nodes hear each other */
    TOLD_MS = 1000,   /* longer than a link takes to come up */
};

/* The first violation counts. */
__attribute__((format(printf, 2, 3))) static void violate(struct guests *guests, const char *format, ...) {
    va_list arguments;
    if (guests->world->failed) {
        return;
    }
    va_start(arguments, format);
    vsnprintf(guests->violation, sizeof(guests->violation), format, arguments);
    va_end(arguments);
    guests->world->failed = true;
}

/* ---- what nodes know ---- */

static const struct shard *first_shard(const struct node *node) {
    return node->shards[0].shard;
}

/* The node's disk was lost after the latest change of this user began. */
static bool lost_its_disk(const struct guests *guests, const struct node *node, const struct guest_user *user) {
    const struct nemesis *nemesis = guests->nemesis;
    bool is_since = nemesis->disk_lost.ns != 0 && instant_after_ms(nemesis->disk_lost, ANSWER_MS).ns >= user->since.ns;
    return node == nemesis->victim && (is_since || nemesis->awaits_verdict);
}

static bool is_known_at(const struct node *node, const struct guest_user *user) {
    struct user_line line;
    return users_find(users_table(first_shard(node)), view_of_string(user->name), &line);
}

static uint64_t ns_since(const struct guests *guests, struct instant then) {
    return guests->world->now.ns - then.ns;
}

static uint64_t least_ns(uint64_t a, uint64_t b) {
    return a < b ? a : b;
}

/* News that waits in the queue of a narrow link has not been heard. It may take a request and an answer. */
static uint64_t queued_ns(const struct guests *guests, const struct node *node) {
    const struct network *network = &guests->cluster->network;
    const uint64_t longest_ns = 2 * network->longest_queue_ns[node->index];
    return node->bytes_per_ms != 0 || ns_since(guests, node->repaired) < longest_ns ? longest_ns : 0;
}

/* The other one has known for so long: each way, and with time for a word. What it knew when the link came up it told
 * at once. */
static bool hear_each_other(const struct guests *guests, const struct node *node, const struct node *other,
                            const struct guest_user *user) {
    struct member_index at_node;
    struct member_index at_other;
    if (node == other || !other->is_up || other->is_paused || !node_takes_part(other) ||
        !ring_find_member(first_shard(node)->ring, other->id, &at_node) ||
        !ring_find_member(first_shard(other)->ring, node->id, &at_other)) {
        return false;
    }
    if (!peer_first_is_reachable(first_shard(node), at_node) ||
        !peer_first_is_reachable(first_shard(other), at_other)) {
        return false;
    }
    const struct lane *lane = first_shard(node)->peers[at_node.value].lanes[0][0];
    uint64_t linked_ns = first_shard(node)->moment.now.ns - lane->link->since.ns;
    uint64_t known_ns = guests->world->now.ns - user->unknown_since[other->index].ns;
    uint64_t heard_ns = least_ns(ns_since(guests, guests->heard[node->index][other->index]),
                                 ns_since(guests, guests->heard[other->index][node->index]));
    uint64_t awake_ns = least_ns(ns_since(guests, node->resumed), ns_since(guests, other->resumed));
    /* A node can need longer than HEARD_MS to find a peer of another region unreachable. */
    const bool is_cut_off = guests->cluster->network.links[other->region][node->region].is_down;
    return known_ns > linked_ns + TOLD_MS * NS_PER_MS ||
           (!is_cut_off && least_ns(known_ns, least_ns(heard_ns, awake_ns)) >
                               HEARD_MS * NS_PER_MS + queued_ns(guests, node) + queued_ns(guests, other));
}

static bool could_know_better(const struct guests *guests, const struct node *node, const struct guest_user *user) {
    for (uint32_t index = 0; index < guests->cluster->node_count; index++) {
        const struct node *other = &guests->cluster->nodes[index];
        if (user->unknown_since[index].ns > 0 && !lost_its_disk(guests, other, user) &&
            hear_each_other(guests, node, other, user)) {
            return true;
        }
    }
    return false;
}

/* A node that was away then has let clients in only after a majority, or its patience. */
static bool began_too_early(const struct node *node, const struct guest_user *user, struct instant now) {
    return node->started.ns > user->since.ns && now.ns < node->started.ns + USERS_PATIENCE_MS * NS_PER_MS / 2;
}

static bool is_excused(struct guests *guests, const struct node *node, const struct guest_user *user,
                       bool should_know) {
    bool may_be_stale = !should_know || lost_its_disk(guests, node, user);
    return excuse_grant(guests->history, may_be_stale ? EXCUSE_STALE_USERS : EXCUSE_NONE, NULL);
}

static void check_served(struct guest_session *session) {
    struct guests *guests = session->guests;
    const struct guest_user *user = &guests->users[session->user];
    const struct node *node = session->session.node;
    guests->served++;
    if (user->state == GUEST_ABSENT) {
        violate(guests, "users: %s opens node %u, and was refused for certain", user->name, node->index);
    }
    if (user->state != GUEST_GONE || session->asked.ns <= user->since.ns) {
        return;
    }
    bool should_know = user->in_reach[node->index] || began_too_early(node, user, guests->world->now) ||
                       could_know_better(guests, node, user);
    if (!is_excused(guests, node, user, should_know)) {
        violate(guests, "users: %s was taken away at %.6f s, and is served by node %u, which %s", user->name,
                (double)user->since.ns / 1e9, node->index,
                user->in_reach[node->index] ? "was in reach then" : "could know better");
    }
}

static void check_refused(struct guest_session *session) {
    struct guests *guests = session->guests;
    const struct guest_user *user = &guests->users[session->user];
    const struct node *node = session->session.node;
    if (user->state == GUEST_PRESENT && session->asked.ns > user->since.ns &&
        !is_excused(guests, node, user, user->in_reach[node->index])) {
        violate(guests, "users: %s was made at %.6f s, and node %u does not know it", user->name,
                (double)user->since.ns / 1e9, node->index);
    }
}

/* A node that has just started cannot be told of a change before it reaches a member. */
static bool is_still_connecting(const struct guests *guests, const struct node *node) {
    if (!node->is_up || guests->world->now.ns >= node->started.ns + NS_PER_S) {
        return false;
    }
    const struct shard *shard = first_shard(node);
    for (struct member_index member = {0}; member.value < ring_member_count(shard->ring); member.value++) {
        if (!member_index_equal(member, shard->self) && peer_first_is_reachable(shard, member)) {
            return false;
        }
    }
    return shard_users_version(shard) == 0;
}

static bool is_in_reach(const struct guest_session *session, uint32_t index) {
    const struct shard *shard = first_shard(session->session.node);
    struct member_index member;
    return ring_find_member(shard->ring, session->guests->cluster->nodes[index].id, &member) &&
           ring_is_awaited(shard->ring, member) &&
           (peer_is_alive(shard, member) ||
            (!faults_are_recent(session->guests->cluster, session->guests->history) &&
             !is_still_connecting(session->guests, &session->guests->cluster->nodes[index])));
}

/* Who comes back while a change is being told is not told of it before that is answered. */
static void note_answered(struct guest_session *session, struct guest_user *user, enum guest_state state) {
    struct guests *guests = session->guests;
    guests->changes++;
    user->state = state;
    user->since = guests->world->now;
    for (uint32_t index = 0; index < guests->cluster->node_count; index++) {
        user->in_reach[index] =
            session->was_in_reach[index] && !session->fell_silent[index] && is_in_reach(session, index);
    }
}

/* ---- sessions ---- */

static uint64_t pause_ns(struct guests *guests, const struct guest_session *session) {
    uint64_t ms = session == &guests->administrator ? guests->administrator_ms : PAUSE_MS;
    return rng_below(&guests->rng, 2 * ms * NS_PER_MS) + NS_PER_MS;
}

static void ended(struct sim_session *at) {
    struct guest_session *session = at->client;
    session->is_in_doubt = session->is_in_doubt || session->is_waiting;
    session->is_waiting = false;
    session->is_in = false;
    buffer_clear(&session->input);
}

/* Who has just lost a right tries it at once. */
static void guests_try_now(struct guests *guests, uint32_t user) {
    guests->latest = user;
    for (uint32_t index = 0; index < GUEST_SESSIONS; index++) {
        world_schedule(guests->world, &guests->sessions[index].next, 1 + index);
    }
}

/* An answer to the administrator; what is in doubt is asked for again later. */
static void take_change(struct guest_session *session, struct view line) {
    struct guest_user *user = &session->guests->users[session->user];
    bool is_adding = user->state == GUEST_COMING;
    bool is_in_doubt = view_starts_with(line, VIEW("-INDOUBT"));
    world_trace(session->guests->world, "%s %s: %.*s", user->name, is_adding ? "is made" : "is taken away",
                (int)line.size, (const char *)line.data);
    if (line.data[0] != '-') {
        note_answered(session, user, is_adding ? GUEST_PRESENT : GUEST_GONE);
        guests_try_now(session->guests, session->user);
    } else if (is_adding && !is_in_doubt && !session->is_in_doubt) {
        user->state = GUEST_ABSENT;
    }
    session->is_in_doubt = session->is_in_doubt || is_in_doubt;
}

static void take_line(struct guest_session *session, struct view line) {
    struct guests *guests = session->guests;
    session->is_waiting = false;
    if (session != &guests->administrator) {
        world_trace(guests->world, "%s at node %u: %.*s", guests->users[session->user].name,
                    session->session.node->index, (int)line.size - 2, (const char *)line.data);
    }
    if (session == &guests->administrator) {
        take_change(session, line);
    } else if (line.data[0] != '-') {
        check_served(session);
        session->is_in = true;
    } else if (view_starts_with(line, VIEW("-WRONGPASS"))) {
        check_refused(session);
    }
}

static void received(struct sim_session *at, struct view bytes) {
    struct guest_session *session = at->client;
    buffer_append_view(&session->input, bytes);
    struct view input = buffer_view(&session->input);
    const uint8_t *end = input.size == 0 ? NULL : memchr(input.data, '\n', input.size);
    if (end != NULL && session->is_waiting) {
        take_line(session, view_of(input.data, (size_t)(end - input.data) + 1));
        buffer_clear(&session->input);
    }
}

/* Half of the time the one that started last: it may have missed something. */
static struct node *some_node(struct guests *guests) {
    struct cluster *cluster = guests->cluster;
    struct node *node;
    do {
        node = &cluster->nodes[rng_below(&guests->rng, cluster->node_count)];
    } while (!node_takes_part(node));
    bool wants_latest = rng_chance(&guests->rng, 500000);
    for (uint32_t index = 0; wants_latest && index < cluster->node_count; index++) {
        struct node *other = &cluster->nodes[index];
        node = node_takes_part(other) && other->started.ns > node->started.ns ? other : node;
    }
    return node;
}

/* False: that node lets nobody in. */
static bool connect(struct guest_session *session) {
    struct guests *guests = session->guests;
    struct node *node = some_node(guests);
    if (session->session.node != NULL) {
        node_session_close(&session->session);
    }
    ended(&session->session);
    session->session = (struct sim_session){
        .received = received, .ended = ended, .client = session, .logs_in = session != &guests->administrator};
    return !node->is_paused && node_session_open(node, (uint32_t)rng_below(&guests->rng, 4), &session->session);
}

static void ask(struct guest_session *session, const char *format, const char *name) {
    char line[96];
    int size = snprintf(line, sizeof(line), format, name);
    session->is_waiting = true;
    session->asked = session->guests->world->now;
    for (uint32_t index = 0; index < session->guests->cluster->node_count; index++) {
        session->was_in_reach[index] = is_in_reach(session, index);
        session->fell_silent[index] = false;
    }
    if (session == &session->guests->administrator) {
        world_trace(session->guests->world, "node %u is asked: %.*s", session->session.node->index, size - 2, line);
    }
    node_session_send(&session->session, view_of(line, (size_t)size));
}

/* ---- the administrator ---- */

static void name_user(struct guests *guests, struct guest_user *user) {
    memset(user, 0, sizeof(*user));
    (void)snprintf(user->name, sizeof(user->name), "guest%u", guests->named++);
}

static bool is_tried(const struct guests *guests, uint32_t user) {
    bool is_tried = false;
    for (uint32_t index = 0; index < GUEST_SESSIONS; index++) {
        is_tried = is_tried || guests->sessions[index].user == user;
    }
    return is_tried;
}

static void change(struct guest_session *session) {
    struct guests *guests = session->guests;
    struct guest_user *user = &guests->users[session->user];
    if (user->state != GUEST_COMING && user->state != GUEST_GOING) {
        session->user = (uint32_t)rng_below(&guests->rng, GUEST_USERS);
        user = &guests->users[session->user];
        session->is_in_doubt = false;
    }
    if (user->state == GUEST_GONE && is_tried(guests, session->user)) {
        return;
    }
    if (user->state == GUEST_GONE) {
        name_user(guests, user);
    }
    if (user->state == GUEST_ABSENT || user->state == GUEST_COMING) {
        user->state = GUEST_COMING;
        ask(session, "ACL SETUSER %s on nopass allkeys +@all\r\n", user->name);
    } else {
        user->state = GUEST_GOING;
        ask(session, "ACL DELUSER %s\r\n", user->name);
    }
}

static void administer(struct world *world, struct world_event *event) {
    struct guest_session *session = CONTAINER_OF(event, struct guest_session, next);
    if (session->is_waiting && world->now.ns < session->asked.ns + ANSWER_MS * NS_PER_MS) {
        world_schedule(world, event, pause_ns(session->guests, session));
        return;
    }
    if (connect(session)) {
        change(session);
    }
    world_schedule(world, event, pause_ns(session->guests, session));
}

/* ---- guests ---- */

static void visit(struct world *world, struct world_event *event) {
    struct guest_session *session = CONTAINER_OF(event, struct guest_session, next);
    struct guests *guests = session->guests;
    const struct node *node = session->session.node;
    if (node != NULL && session->is_in && !session->is_waiting && !rng_chance(&guests->rng, 100000)) {
        if (node->is_paused) {
            world_schedule(world, event, pause_ns(guests, session));
            return;
        }
        ask(session, "PING%s\r\n", "");
    } else if (!session->is_waiting || world->now.ns >= session->asked.ns + ANSWER_MS * NS_PER_MS) {
        bool wants_latest = rng_chance(&guests->rng, 300000);
        session->user = wants_latest ? guests->latest : (uint32_t)rng_below(&guests->rng, GUEST_USERS);
        if (connect(session)) {
            ask(session, "AUTH %s any\r\n", guests->users[session->user].name);
        }
    }
    world_schedule(world, event, pause_ns(guests, session));
}

/* ---- life ---- */

static void session_init(struct guests *guests, struct guest_session *session,
                         void (*happen)(struct world *world, struct world_event *event)) {
    session->guests = guests;
    session->next.happen = happen;
    session->input = (struct buffer){0};
    session->session.client = session;
}

void guests_init(struct guests *guests, struct world *world, struct cluster *cluster, const struct nemesis *nemesis,
                 uint64_t seed) {
    memset(guests, 0, sizeof(*guests));
    guests->world = world;
    guests->cluster = cluster;
    guests->nemesis = nemesis;
    rng_init(&guests->rng, seed);
    guests->administrator_ms = rng_between(&guests->rng, 100, 2000);
    session_init(guests, &guests->administrator, administer);
    for (uint32_t index = 0; index < GUEST_SESSIONS; index++) {
        session_init(guests, &guests->sessions[index], visit);
    }
    for (uint32_t index = 0; index < GUEST_USERS; index++) {
        name_user(guests, &guests->users[index]);
    }
}

void guests_start(struct guests *guests) {
    world_schedule(guests->world, &guests->administrator.next, NS_PER_S);
    for (uint32_t index = 0; index < GUEST_SESSIONS; index++) {
        world_schedule(guests->world, &guests->sessions[index].next, NS_PER_S);
    }
}

static void session_stop(struct guest_session *session) {
    world_cancel(session->guests->world, &session->next);
    if (session->session.node != NULL) {
        node_session_close(&session->session);
    }
}

void guests_stop(struct guests *guests) {
    session_stop(&guests->administrator);
    for (uint32_t index = 0; index < GUEST_SESSIONS; index++) {
        session_stop(&guests->sessions[index]);
    }
}

void guests_release(struct guests *guests) {
    buffer_release(&guests->administrator.input);
    for (uint32_t index = 0; index < GUEST_SESSIONS; index++) {
        buffer_release(&guests->sessions[index].input);
    }
}

static void look_at_table(struct guests *guests, const struct node *node) {
    for (uint32_t index = 0; index < GUEST_USERS; index++) {
        struct guest_user *user = &guests->users[index];
        bool is_unknown = (user->state == GUEST_GOING || user->state == GUEST_GONE) && !is_known_at(node, user);
        if (!is_unknown) {
            user->unknown_since[node->index] = (struct instant){0}; /* it may have had a table from before the user */
        } else if (user->unknown_since[node->index].ns == 0) {
            user->unknown_since[node->index] = guests->world->now;
        }
    }
}

static bool is_changing_users(const struct node *node) {
    const struct table_change *changes = first_shard(node)->users->table->changes.slots;
    for (const struct table_change *change = changes; change < changes + TABLE_CHANGES_MAX; change++) {
        if (change->state != CHANGE_UNUSED && !change->is_renewal) {
            return true;
        }
    }
    return false;
}

/* A change waits for the members that are reachable when it ends, which is a moment before its reply arrives. */
static void follow_silences(struct guest_session *administrator, const struct trace_record *record) {
    const bool returns_in_time = (record->kind == TRACE_PEER_HEARD || record->kind == TRACE_LINK_UP) &&
                                 is_changing_users(administrator->session.node);
    for (uint32_t index = 0; index < administrator->guests->cluster->node_count; index++) {
        if (record->kind == TRACE_PEER_SILENT) {
            administrator->fell_silent[index] |= !is_in_reach(administrator, index);
        } else if (returns_in_time) {
            administrator->fell_silent[index] &= !is_in_reach(administrator, index);
        }
    }
}

void guests_watch(struct guests *guests, const struct node *node, const struct trace_record *record) {
    if (guests->administrator.is_waiting && guests->administrator.session.node == node) {
        follow_silences(&guests->administrator, record);
    }
    if (record->kind == TRACE_USERS) {
        look_at_table(guests, node);
    } else if (record->kind == TRACE_LINK_UP || record->kind == TRACE_PEER_HEARD) {
        guests->heard[node->index][record->peer.value] = guests->world->now;
    }
}

void guests_heal(struct guests *guests) {
    guests->administrator_ms = 200;
    guests->changes_before_healing = guests->changes;
}

bool guests_are_settled(struct guests *guests) {
    const struct shard *first = NULL;
    for (uint32_t index = 0; index < guests->cluster->node_count; index++) {
        const struct node *node = &guests->cluster->nodes[index];
        for (uint32_t at = 0; node_takes_part(node) && at < node->shard_count; at++) {
            const struct shard *shard = node->shards[at].shard;
            first = first == NULL ? shard : first;
            if (shard->users->table->version != first->users->table->version ||
                !view_equal(users_table(shard), users_table(first))) {
                violate(guests, "users: nodes go by different tables though everything healed");
            }
        }
        if (node_takes_part(node) &&
            (!users_let_in(first_shard(node)) || !cluster_tables_have_current_voters(first_shard(node)))) {
            violate(guests, "users: node %u lets nobody in, or others should vote, though everything healed",
                    node->index);
        }
    }
    if (guests->administrator.asked.ns > 0 && guests->changes == guests->changes_before_healing) {
        violate(guests, "users: none could be made or taken away though everything healed");
    }
    return !guests->world->failed;
}
