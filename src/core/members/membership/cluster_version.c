#include "members/membership/cluster_version.h"

#include "base/numbers.h"
#include "links/lane.h"
#include "shared/shard_state.h"

static uint16_t normalize(uint16_t version) {
    return version == CLUSTER_VERSION_UNDECIDED ? version : (uint16_t)max_u64(version, PROTOCOL_VERSION_LEAST);
}

static bool is_undecided(const struct shard *shard) {
    return shard->cluster_version->current == CLUSTER_VERSION_UNDECIDED;
}

void cluster_version_init(struct shard *shard) {
    const uint16_t stored = normalize(shard->options.cluster_version);
    ENSURE(stored <= shard_protocol(shard));
    *shard->cluster_version = (struct cluster_version){.current = stored, .written = stored, .durable = stored};
}

bool cluster_version_has(const struct shard *shard, uint16_t protocol) {
    return protocol <= max_u64(shard->cluster_version->written, PROTOCOL_VERSION_LEAST);
}

uint16_t cluster_version_oldest_protocol(const struct shard *shard) {
    return is_undecided(shard) ? PROTOCOL_VERSION_LEAST : shard->cluster_version->current;
}

uint16_t cluster_version_shown(const struct shard *shard) {
    return is_undecided(shard) ? shard_protocol(shard) : shard->cluster_version->current;
}

void cluster_version_figures(const struct shard *shard, const struct figure_list *list) {
    figure_least(list, VIEW("gramme_cluster_version"), cluster_version_shown(shard));
}

/* ---- storing ---- */

static void answer_questions(struct shard *shard) {
    struct cluster_version *state = shard->cluster_version;
    everyone_settle(shard, QUESTION_CLUSTER_VERSION, &state->debts, (struct hybrid_time){state->durable});
}

static void on_durable(struct shard *shard, uint64_t version, bool is_durable) {
    if (is_durable && version > shard->cluster_version->durable) {
        shard->cluster_version->durable = (uint16_t)version;
        answer_questions(shard);
    }
}

static void store(struct shard *shard, uint16_t version) {
    const struct storage *storage = &shard->options.storage;
    if (version <= shard->cluster_version->written) {
        return;
    }
    const enum storage_status status =
        storage->remember_cluster_version(storage->self, version, write_token(shard, on_durable, version));
    if (status != STORAGE_ERROR) {
        shard->cluster_version->written = version;
        on_durable(shard, version, status == STORAGE_FOUND);
    }
}

/* ---- spreading ---- */

static void send_version(struct shard *shard, struct link *link) {
    link_wake(shard, link);
    message_encode_cluster_version(&link->output, shard->cluster_version->current);
}

/* A connection has no protocol until the peer's handshake has been accepted. */
static struct link *find_excluded_link(struct shard *shard) {
    LIST_FOR_EACH (struct link, link, all, &shard->links) {
        if (link->version != 0 && link->version < shard->cluster_version->current) {
            return link;
        }
    }
    return NULL;
}

void cluster_version_adopt(struct shard *shard, uint16_t version) {
    version = normalize(version);
    if (version <= shard->cluster_version->current) {
        return;
    }
    ENSURE(version <= shard_protocol(shard));
    shard->cluster_version->current = version;
    store(shard, version);
    LIST_FOR_EACH (struct link, link, all, &shard->links) {
        if (link->state == LINK_UP) {
            send_version(shard, link);
        }
    }
    for (uint32_t index = 0; index < shard->options.shard_count; index++) {
        if (index != shard->options.shard_index) {
            message_encode_cluster_version(mail_output(shard, index), version);
        }
    }
    for (struct link *link = find_excluded_link(shard); link != NULL; link = find_excluded_link(shard)) {
        link_abandon(shard, link, "the peer's release is older than the cluster version");
    }
}

void cluster_version_receive(struct shard *shard, const struct source *source, struct view body) {
    const uint16_t protocol = source->lane != NULL ? source->lane->peer->version : shard_protocol(shard);
    uint16_t version = 0;
    if (message_decode_cluster_version(body, &version) && version <= protocol) {
        cluster_version_adopt(shard, version);
    }
}

/* The version may have risen since this shard sent its handshake. */
void cluster_version_on_link_up(struct shard *shard, struct link *link) {
    ENSURE(link->version >= shard->cluster_version->current);
    if (shard->cluster_version->current != normalize(shard->options.cluster_version)) {
        send_version(shard, link);
    }
}

/* ---- raising ---- */

/* The newest protocol that all members support, or 0 if a member is unreachable and may have been rolled back. */
static uint16_t confirmed_protocol(const struct shard *shard) {
    uint64_t protocol = shard_protocol(shard);
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(shard->ring); member.value++) {
        if (!member_index_equal(member, shard->self) && ring_is_awaited(shard->ring, member)) {
            protocol = min_u64(protocol, peer_is_alive(shard, member) ? shard->peers[member.value].version : 0);
        }
    }
    return (uint16_t)protocol;
}

/* A single node stays undecided. It may be the founder of a larger cluster, which it forgot when it lost its data. */
void cluster_version_tick(struct shard *shard) {
    if (is_undecided(shard) && lanes_awaited_members(shard) > 1 && confirmed_protocol(shard) != 0) {
        cluster_version_adopt(shard, confirmed_protocol(shard));
    }
    store(shard, shard->cluster_version->current); /* a full disk may have refused it */
}

const char *cluster_version_require(struct shard *shard, uint16_t protocol) {
    if (cluster_version_has(shard, protocol)) {
        return NULL;
    }
    if (confirmed_protocol(shard) < protocol) {
        return "ERR a member runs an older release or is unreachable; nothing was done. Upgrade and start every "
               "member that 'gramme cluster status' lists, and retry";
    }
    store(shard, protocol);
    if (!cluster_version_has(shard, protocol)) {
        return "IOERR the cluster version could not be stored; nothing was done. Check this node's disk, and retry";
    }
    cluster_version_adopt(shard, protocol);
    return NULL;
}

void cluster_version_finish_upgrade(struct shard *shard, uint32_t deadline_ms, const struct origin *origin) {
    if (!everyone_begin(shard, ATTENDANCE_ALL, instant_after_ms(shard_now(shard), deadline_ms), origin)) {
        return;
    }
    const char *refusal = cluster_version_require(shard, shard_protocol(shard));
    if (refusal != NULL) {
        everyone_finish(shard, OUTCOME_REFUSED, refusal);
    } else {
        cluster_version_adopt(shard, shard_protocol(shard)); /* an undecided node has stored no version yet */
        everyone_ask(shard, QUESTION_CLUSTER_VERSION, (struct hybrid_time){shard_protocol(shard)}, VIEW(""));
    }
}

void cluster_version_on_question(struct shard *shard, uint64_t id, uint64_t version) {
    everyone_owe(shard, &shard->cluster_version->debts, (struct everyone_debt){.id = id, .time = {version}});
    answer_questions(shard);
}
