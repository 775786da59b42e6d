/* SENTINEL and ROLE. Every node poses as a Sentinel that watches the entry node (core_entry_node()), and lists the
 * other nodes of its region as replicas and as Sentinels. Source: Redis' Sentinel client specification. */
#include "front/sentinel.h"

#include "front/node_names.h"
#include "front/sentinel_clients.h"
#include "front/session.h"
#include "front/table_parts.h"
#include "front/threads.h"

/* A client that looks for a new node must not wait long for the one that has failed. */
enum { SHARE_NAME_MS = 100 };

/* ---- the region's nodes ---- */

static bool is_in_region(const struct shard *core, struct member_index member) {
    return sentinel_role_of(core, member) != SENTINEL_UNLISTED;
}

struct node_counts {
    uint32_t all;
    uint32_t usable;
};

static struct node_counts count_nodes(const struct shard *core) {
    struct node_counts counts = {0};
    const uint16_t members = (uint16_t)ring_member_count(core_cluster(core).ring);
    for (struct member_index member = {0}; member.value < members; member.value++) {
        counts.all += is_in_region(core, member) ? 1 : 0;
        counts.usable += is_in_region(core, member) && core_member(core, member).is_entry_candidate ? 1 : 0;
    }
    return counts;
}

static struct node_address address_of(const struct shard *core, struct member_index member) {
    return node_address_parse(core_member(core, member).client_address, 0);
}

/* A node that has not chosen yet describes itself, as a master that is down. */
static struct entry_node master_of(const struct shard *core) {
    const struct entry_node entry = core_entry_node(core);
    return entry.is_chosen ? entry : (struct entry_node){.member = core_cluster(core).self};
}

/* ---- descriptions, in which every value is a string ---- */

static void write_number_field(struct buffer *reply, const char *name, uint64_t number) {
    resp_write_bulk(reply, view_of_string(name));
    resp_write_decimal(reply, number);
}

struct description {
    struct member_index member;
    struct view name;
    const char *flags;
    size_t more_fields; /* that the caller appends */
};

static void describe(const struct shard *core, struct description node, int protocol, struct buffer *reply) {
    /* Spring Data Redis and other clients parse these, which measure a Sentinel's connections. */
    static const char *const zeros[] = {"link-pending-commands", "link-refcount",   "last-ping-sent",
                                        "last-ok-ping-reply",    "last-ping-reply", "down-after-milliseconds"};
    const size_t zero_count = sizeof(zeros) / sizeof(zeros[0]);
    const struct node_address address = address_of(core, node.member);
    char id[NODE_NAME_BYTES];
    const bool is_down = view_starts_with(view_of_string(node.flags), VIEW("s_down"));
    resp_write_map(reply, (is_down ? 6 : 5) + zero_count + node.more_fields, protocol);
    resp_write_text_field(reply, VIEW("name"), node.name);
    resp_write_text_field(reply, VIEW("ip"), address.host);
    write_number_field(reply, "port", address.port);
    resp_write_text_field(reply, VIEW("runid"), node_name(ring_member(core_cluster(core).ring, node.member)->id, id));
    resp_write_text_field(reply, VIEW("flags"), view_of_string(node.flags));
    for (size_t i = 0; i < zero_count; i++) {
        write_number_field(reply, zeros[i], 0);
    }
    if (is_down) {
        write_number_field(reply, "s-down-time", 0); /* rueidis looks for this field and ignores the flags */
    }
}

static void describe_master(const struct shard *core, struct view name, int protocol, struct buffer *reply) {
    const struct entry_node master = master_of(core);
    const uint32_t nodes = count_nodes(core).all;
    const uint32_t others = nodes > 0 ? nodes - 1 : 0;
    const char *flags = master.is_usable ? "master" : "s_down,o_down,master,disconnected";
    describe(core, (struct description){master.member, name, flags, 5}, protocol, reply);
    resp_write_text_field(reply, VIEW("role-reported"), VIEW("master"));
    write_number_field(reply, "config-epoch", 0);
    write_number_field(reply, "num-slaves", others);
    write_number_field(reply, "num-other-sentinels", others);
    write_number_field(reply, "quorum", core_cluster(core).keyspaces->keyspaces[0].write_quorum);
}

static void describe_replica(const struct shard *core, struct member_index member, int protocol, struct buffer *reply) {
    const struct member_view state = core_member(core, member);
    const struct node_address master = address_of(core, master_of(core).member);
    const char *flags = state.is_entry_candidate ? "slave" : "s_down,slave,disconnected";
    describe(core, (struct description){member, view_of_string(state.client_address), flags, 6}, protocol, reply);
    resp_write_text_field(reply, VIEW("role-reported"), VIEW("slave"));
    resp_write_text_field(reply, VIEW("master-link-status"), state.is_entry_candidate ? VIEW("ok") : VIEW("err"));
    resp_write_text_field(reply, VIEW("master-host"), master.host);
    write_number_field(reply, "master-port", master.port);
    write_number_field(reply, "slave-priority", 100);
    write_number_field(reply, "slave-repl-offset", 0);
}

static void describe_sentinel(const struct shard *core, struct member_index member, int protocol,
                              struct buffer *reply) {
    char id[NODE_NAME_BYTES];
    const struct view name = node_name(ring_member(core_cluster(core).ring, member)->id, id);
    const char *flags = core_member(core, member).is_entry_candidate ? "sentinel" : "s_down,sentinel,disconnected";
    describe(core, (struct description){member, name, flags, 0}, protocol, reply);
}

typedef void describer(const struct shard *core, struct member_index member, int protocol, struct buffer *reply);

static void list_all_but(const struct shard *core, struct member_index omitted, describer *describe_one, int protocol,
                         struct buffer *reply) {
    resp_write_array(reply, count_nodes(core).all - (is_in_region(core, omitted) ? 1 : 0));
    const uint16_t members = (uint16_t)ring_member_count(core_cluster(core).ring);
    for (struct member_index member = {0}; member.value < members; member.value++) {
        if (is_in_region(core, member) && !member_index_equal(member, omitted)) {
            describe_one(core, member, protocol, reply);
        }
    }
}

/* ---- the master ---- */

static struct view shared_name(const struct pending *pending) {
    struct view report = view_from(blob_view(&pending->extra), 1);
    return view_take_until(&report, ' ');
}

/* These three reply even if some threads have not learned the name. */
static void finish_address(struct answer *answer) {
    const struct entry_node entry = core_entry_node(answer->front->port.core);
    if (!entry.is_usable) {
        resp_write_null_array(answer->reply, answer->pending->protocol); /* the client asks its next Sentinel */
        return;
    }
    const struct node_address address = address_of(answer->front->port.core, entry.member);
    resp_write_array(answer->reply, 2);
    resp_write_bulk(answer->reply, address.host);
    resp_write_decimal(answer->reply, address.port);
}

static void finish_master(struct answer *answer) {
    describe_master(answer->front->port.core, shared_name(answer->pending), answer->pending->protocol, answer->reply);
}

static void finish_replicas(struct answer *answer) {
    const struct shard *core = answer->front->port.core;
    list_all_but(core, master_of(core).member, describe_replica, answer->pending->protocol, answer->reply);
}

/* The client may listen for announcements on any node, and check the ROLE of any node. The default stands in for a name
 * that cannot be announced. */
static void share_name(struct call *call, const struct pending_kind *kind) {
    struct buffer *question = &call->front->encoding;
    buffer_clear(question);
    const struct view name = sentinel_name_is_plain(call->arguments[2]) ? call->arguments[2] : VIEW("mymaster");
    sentinel_clients_write_report(call->front, name, session_address(call->session), question);
    call_ask_all_threads(call, kind, SHARE_NAME_MS, buffer_view(question));
}

static void run_get_master_address(struct call *call) {
    static const struct pending_kind kind = ASKS_ALL_THREADS(finish_address);
    share_name(call, &kind);
}

static void run_master(struct call *call) {
    static const struct pending_kind kind = ASKS_ALL_THREADS(finish_master);
    if (sentinel_name_is_plain(call->arguments[2])) {
        share_name(call, &kind);
    } else {
        describe_master(call->front->port.core, call->arguments[2], call_protocol(call), call->reply);
    }
}

static void run_masters(struct call *call) {
    struct view name;
    size_t count = 0;
    for (struct view rest = sentinel_configured_names(call->front); sentinel_next_name(&rest, &name);) {
        count++;
    }
    resp_write_array(call->reply, count);
    for (struct view rest = sentinel_configured_names(call->front); sentinel_next_name(&rest, &name);) {
        describe_master(call->front->port.core, name, call_protocol(call), call->reply);
    }
}

/* ---- the other commands ---- */

static void run_replicas(struct call *call) {
    static const struct pending_kind kind = ASKS_ALL_THREADS(finish_replicas);
    share_name(call, &kind);
}

static void run_sentinels(struct call *call) {
    const struct shard *core = call->front->port.core;
    list_all_but(core, core_cluster(core).self, describe_sentinel, call_protocol(call), call->reply);
}

static void run_myid(struct call *call) {
    const struct cluster_view cluster = core_cluster(call->front->port.core);
    char id[NODE_NAME_BYTES];
    resp_write_bulk(call->reply, node_name(ring_member(cluster.ring, cluster.self)->id, id));
}

static void run_check_quorum(struct call *call) {
    if (!core_entry_node(call->front->port.core).is_usable) {
        call_error(call, VIEW("NOQUORUM this node knows of no node that can reach a write quorum"));
        return;
    }
    buffer_append_view(call->reply, VIEW("+OK "));
    text_append_number(call->reply, count_nodes(call->front->port.core).usable);
    buffer_append_view(call->reply, VIEW(" usable Sentinels. Quorum and failover authorization can be reached\r\n"));
}

/* Sentinel clients check that ROLE agrees with what Sentinel has told them. Other clients and health checks use the
 * role to learn whether a node accepts writes, so INFO and HELLO always report a master. */
static void run_role(struct call *call) {
    const struct shard *core = call->front->port.core;
    const bool follows_sentinel =
        !call->session->redirects && sentinel_clients_include(call->front, session_address(call->session));
    const enum sentinel_role role =
        follows_sentinel ? sentinel_role_of(core, core_cluster(core).self) : SENTINEL_UNLISTED;
    if (role == SENTINEL_REPLICA || role == SENTINEL_REPLICA_DOWN) {
        const struct node_address master = address_of(core, master_of(core).member);
        resp_write_array(call->reply, 5);
        resp_write_bulk(call->reply, VIEW("slave"));
        resp_write_bulk(call->reply, master.host);
        resp_write_integer(call->reply, (int64_t)master.port);
        resp_write_bulk(call->reply, role == SENTINEL_REPLICA ? VIEW("connected") : VIEW("connect"));
        resp_write_integer(call->reply, 0);
        return;
    }
    resp_write_array(call->reply, 3);
    resp_write_bulk(call->reply, VIEW("master"));
    resp_write_integer(call->reply, 0);
    resp_write_array(call->reply, 0);
}

#define ANY_NAME     "Accepts any name."
#define ALL_OTHERS   "Lists the region's other nodes. They accept writes too."
#define SENTINEL_ROW SETUP_FLAGS, GROUP_CONNECTION, NO_KEYS, NULL

static const struct command sentinel_table[] = {
    {"get-master-addr-by-name", run_get_master_address, 3, SENTINEL_ROW, "2.8.4",
     "Returns the address of the node that Sentinel clients should use", COST_MEMBERS, ANY_NAME, PART_OF("sentinel")},
    {"master", run_master, 3, SENTINEL_ROW, "2.8.4", "Describes the node that Sentinel clients should use",
     COST_MEMBERS, ANY_NAME, PART_OF("sentinel")},
    {"masters", run_masters, 2, SENTINEL_ROW, "2.8.4", "Describes that node once for each name in sentinel-names",
     COST_MEMBERS, NOTE_NONE, PART_OF("sentinel")},
    {"replicas", run_replicas, 3, SENTINEL_ROW, "5.0.0", "Lists the nodes that Sentinel clients may read from",
     COST_MEMBERS, ALL_OTHERS, PART_OF("sentinel")},
    {"slaves", run_replicas, 3, SENTINEL_ROW, "2.8.0", "The older name of SENTINEL REPLICAS", COST_MEMBERS, ALL_OTHERS,
     PART_OF("sentinel")},
    {"sentinels", run_sentinels, 3, SENTINEL_ROW, "2.8.4", "Lists the region's other nodes as Sentinels", COST_MEMBERS,
     NOTE_NONE, PART_OF("sentinel")},
    {"myid", run_myid, 2, SENTINEL_ROW, "6.2.0", "Returns this node's ID", COST_CONSTANT, NOTE_NONE,
     PART_OF("sentinel")},
    {"ckquorum", run_check_quorum, 3, SENTINEL_ROW, "2.8.4", "Checks that there is a node for Sentinel clients",
     COST_MEMBERS, NOTE_NONE, PART_OF("sentinel")},
    HELP_OF("sentinel", COMMAND_ACL_CONNECTION),
};

static const struct command sentinel_rows[] = {
    {"sentinel", NULL, -2, 0, GROUP_CONNECTION, NO_KEYS, NULL, "2.8.4", "Commands for Redis Sentinel clients",
     UNDOCUMENTED, PARENT_OF(sentinel_table)},
    {"role", run_role, 1, SETUP_FLAGS | COMMAND_FAST | COMMAND_ACL_ADMIN, GROUP_SERVER, NO_KEYS, NULL, "2.8.12",
     "Reports the role that Sentinel clients expect of this node", COST_CONSTANT,
     "Reports `master`. To the hosts of [Sentinel clients](../guide/connect.md#reading-from-replicas), all but the "
     "entry node report `slave` on their ordinary port, and still accept writes.",
     LEAF},
};

const struct command_part sentinel_command_part = PART_OF_ROWS(sentinel_rows);
