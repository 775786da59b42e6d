#include "members/tables/cluster_table.h"

#include "base/mutant.h"
#include "links/lane.h"
#include "shared/shard_state.h"

enum { STORED_FORMAT = 1 };

static write_handler on_durable;

/* ---- storing ---- */

bool stored_table_decode(struct view bytes, struct stored_table *ret_stored) {
    struct reader reader = reader_of(bytes);
    struct table_record record;
    bool is_known = read_u8(&reader) == STORED_FORMAT;
    struct stored_table stored = {.version = read_varint(&reader)};
    stored.abstains_below = read_varint(&reader);
    stored.record = read_bytes(&reader, reader_left(&reader));
    if (!is_known || reader.failed || stored.version == 0 || !table_record_decode(stored.record, &record)) {
        return false;
    }
    *ret_stored = stored;
    return true;
}

/* After a failure, the next tick tries again. */
static void end_write(struct cluster_table *table, bool is_durable) {
    table->durable_version = is_durable ? table->writing_version : table->durable_version;
    table->writing_version = 0;
}

static void store(struct cluster_table *table) {
    const struct paxos_host *paxos = &table->changes.paxos;
    const struct storage *storage = &table->shard->options.storage;
    struct buffer bytes = {0};
    if (table->writing_version != 0 || table->durable_version == table->version) {
        return;
    }
    write_u8(&bytes, STORED_FORMAT);
    write_varint(&bytes, table->version);
    write_varint(&bytes, paxos->is_wiped ? CONSENSUS_VERSION_MOST : paxos->machine.abstain_below);
    write_bytes(&bytes, blob_view(&table->record));
    table->writing_version = table->version;
    enum storage_status status = STORAGE_FOUND;
    if (!MUTANT(USERS_UNKEPT) || table->version == 1) {
        status = storage->remember_membership(storage->self, storage_table_record(table->kind->id), buffer_view(&bytes),
                                              write_token(table->shard, on_durable, table->kind->id));
    }
    buffer_release(&bytes);
    if (status != STORAGE_PENDING) {
        end_write(table, status == STORAGE_FOUND);
    }
    if (status == STORAGE_FOUND) {
        table_changes_continue(table);
    }
}

uint64_t cluster_table_node_version(const struct cluster_table *table) {
    uint64_t version = table->durable_version;
    for (uint32_t index = 1; index < table->shard->options.shard_count; index++) {
        version = table->shard_versions[index] < version ? table->shard_versions[index] : version;
    }
    return version;
}

/* ---- this shard's copy ---- */

struct view cluster_table_contents(const struct cluster_table *table) {
    struct table_record record = {.table = blob_view(&table->record)};
    if (table->version > 0) {
        bool is_valid = table_record_decode(blob_view(&table->record), &record);
        ENSURE(is_valid);
    }
    return record.table;
}

void cluster_table_encode(const struct cluster_table *table, struct buffer *output) {
    message_encode_table(output, table->kind->id, &(struct message_table){table->version, blob_view(&table->record)});
}

void cluster_table_adopt(struct cluster_table *table, uint64_t version, struct view record) {
    struct shard *shard = table->shard;
    struct table_record decoded;
    uint64_t before = table->version;
    if (version <= before || !table_record_decode(record, &decoded)) {
        return;
    }
    struct blob copy = blob_copy(&shard->blobs, record);
    blob_give(&shard->blobs, &table->record);
    table->record = copy;
    table->version = version;
    if (table->kind->on_adopted != NULL) {
        table->kind->on_adopted(shard);
    }
    NOTIFY_LISTENERS(shard, on_table, table->kind->id, version, cluster_table_contents(table))
    if (!shard_is_first(shard)) {
        return;
    }
    table_changes_advance(table, before);
    store(table);
    for (uint32_t index = 1; index < shard->options.shard_count; index++) {
        if (table->shard_versions[index] < version) {
            cluster_table_encode(table, mail_output(shard, index));
        }
    }
}

/* ---- other members ---- */

static bool leads_to_first_shard(const struct lane *lane) {
    return lane->peer_shard == 0 && !lane->is_bulk;
}

/* A silent link is used too, so that the message precedes whatever is sent when the link recovers. */
static struct buffer *output_to(const struct cluster_table *table, struct member_index member) {
    struct shard *shard = table->shard;
    const struct lane *lane = shard->peers[member.value].lanes[0][0];
    if (member_index_equal(member, shard->self) || !peer_first_is_up(shard, member)) {
        return NULL;
    }
    link_wake(shard, lane->link);
    return &lane->link->output;
}

/* A large table gets more time, or its copies would pile up on a slow link. */
static bool is_resend_due(const struct cluster_table *table, const struct table_peer *peer) {
    uint64_t wait_ms = TABLE_RESEND_MS * (1 + (uint64_t)table->record.size / BULK_BYTES);
    return shard_now(table->shard).ns >= instant_after_ms(peer->sent_at, wait_ms).ns;
}

void cluster_table_offer(struct cluster_table *table, struct member_index member) {
    struct table_peer *peer = &table->peers[member.value];
    bool is_on_its_way = peer->sent_version == table->version && !is_resend_due(table, peer);
    struct buffer *output = is_on_its_way || peer->progress.version >= table->version ? NULL : output_to(table, member);
    if (output != NULL) {
        peer->sent_version = table->version;
        peer->sent_at = shard_now(table->shard);
        cluster_table_encode(table, output);
    }
}

static void resend(struct cluster_table *table) {
    for (size_t index = 0; index < ring_member_count(table->shard->ring); index++) {
        if (is_resend_due(table, &table->peers[index])) {
            cluster_table_offer(table, (struct member_index){(uint16_t)index});
        }
    }
}

static struct table_progress own_progress(const struct cluster_table *table) {
    return (struct table_progress){table->version, cluster_table_node_version(table), table->changes.paxos.is_wiped};
}

static void report_to(const struct cluster_table *table, struct member_index member) {
    struct table_progress progress = own_progress(table);
    struct buffer *output = output_to(table, member);
    if (output != NULL) {
        message_encode_table_progress(output, table->kind->id, &progress);
    }
}

static void notify_owner(const struct cluster_table *table) {
    if (table->kind->on_progress != NULL) {
        table->kind->on_progress(table->shard);
    }
}

/* Every member gets the report, so that one that cannot hear the proposer still learns that it is behind. */
static void report_progress(struct cluster_table *table) {
    const struct table_progress before = table->reported;
    const struct table_progress now = own_progress(table);
    bool has_changed = now.version != before.version || now.whole != before.whole || now.is_new != before.is_new;
    table->reported = now;
    for (size_t index = 0; has_changed && index < ring_member_count(table->shard->ring); index++) {
        report_to(table, (struct member_index){(uint16_t)index});
    }
    notify_owner(table);
}

const struct table_progress *cluster_table_progress_of(const struct cluster_table *table, struct member_index member) {
    const struct table_peer *peer = &table->peers[member.value];
    bool is_current = peer->run != 0 && peer->run == table->shard->peers[member.value].run;
    return is_current && peer_first_is_reachable(table->shard, member) ? &peer->progress : NULL;
}

/* ---- messages ---- */

static void receive_table(struct cluster_table *table, const struct lane *lane, const struct message_table *message) {
    struct shard *shard = table->shard;
    bool is_later = message->version > table->version;
    cluster_table_adopt(table, message->version, message->record);
    if (shard_is_first(shard)) {
        if (!is_later && lane != NULL && leads_to_first_shard(lane)) {
            report_to(table, lane->peer->member); /* the sender has missed the last report */
        }
        return;
    }
    if (is_later && lane != NULL) {
        cluster_table_encode(table, mail_output(shard, 0));
    }
    message_encode_table_progress(mail_output(shard, 0), table->kind->id,
                                  &(struct table_progress){.version = table->version});
}

static void receive_progress(struct cluster_table *table, const struct source *source,
                             const struct table_progress *progress) {
    if (!shard_is_first(table->shard)) {
        if (source->lane == NULL && table->kind->on_notice != NULL) {
            table->kind->on_notice(table->shard, progress);
        }
    } else if (source->lane == NULL) {
        table->shard_versions[source->shard] = progress->version;
    } else if (leads_to_first_shard(source->lane)) {
        const struct peer *peer = source->lane->peer;
        table->peers[peer->member.value].run = peer->run;
        table->peers[peer->member.value].progress = *progress;
        if (progress->version < table->version) {
            cluster_table_offer(table, peer->member);
        } else if (progress->version > table->version) {
            report_to(table, peer->member); /* which makes the peer send its table */
        }
    }
}

void cluster_tables_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    struct message_table message;
    struct table_progress progress;
    struct table_check check;
    struct consensus_word word;
    enum table_id id;
    if (!table_message_unwrap(&kind, &body, &id)) {
        return;
    }
    struct cluster_table *table = &shard->tables->of[id];
    if (kind == MESSAGE_TABLE && message_decode_table(body, &message)) {
        receive_table(table, source->lane, &message);
    } else if (kind == MESSAGE_TABLE_PROGRESS && message_decode_table_progress(body, &progress)) {
        receive_progress(table, source, &progress);
    } else if (kind == MESSAGE_TABLE_CHECK && shard_is_first(shard) && source->lane != NULL &&
               message_decode_table_check(body, &check)) {
        table_changes_receive_check(table, source->lane->peer->member, &check);
    } else if (shard_is_first(shard) && message_decode_consensus((uint8_t)(kind - CONSENSUS_OF_TABLE), body, &word)) {
        table_changes_receive(table, source, &word);
    }
    if (shard_is_first(shard)) {
        table_changes_continue(table);
        report_progress(table);
    }
}

/* ---- other events ---- */

static struct view record_of(const struct buffer *records, enum table_id id) {
    return records != NULL ? buffer_view(&records[id]) : VIEW("");
}

void cluster_table_init(struct shard *shard, const struct table_kind *kind, struct view configured) {
    struct cluster_table *table = &shard->tables->of[kind->id];
    struct stored_table stored = {.record = configured};
    (void)stored_table_decode(record_of(shard->options.tables, kind->id), &stored);
    table->shard = shard;
    table->kind = kind;
    table->version = stored.version;
    table->record = blob_copy(&shard->blobs, stored.record);
    table->durable_version = stored.version;
    for (uint32_t index = 0; index < LIMIT_SHARDS; index++) {
        table->shard_versions[index] = stored.version;
    }
    if (shard_is_first(shard)) {
        size_t members = shard_member_capacity(shard);
        table->peers = ARENA_ZEROED(&shard->permanent, struct table_peer, members);
        table_changes_init(table, record_of(shard->options.table_promises, kind->id), stored.abstains_below);
        table->reported = own_progress(table);
    }
}

void cluster_tables_init_opaque(struct shard *shard) {
    static const struct table_kind kinds[] = {{.id = TABLE_SETTINGS}, {.id = TABLE_FUNCTIONS}};
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        cluster_table_init(shard, &kinds[i], VIEW(""));
    }
}

void core_set_table_editor(struct shard *shard, enum table_id id, table_editor *edit) {
    shard->tables->of[id].edit = edit;
}

uint64_t core_latest_table_version(const struct shard *shard, enum table_id id) {
    const struct cluster_table *table = &shard->tables->of[id];
    return table->announced_version > table->version ? table->announced_version : table->version;
}

void cluster_tables_release(struct shard *shard) {
    for (int id = 0; id < TABLE_COUNT && shard_is_first(shard); id++) {
        paxos_host_release(&shard->tables->of[id].changes.paxos);
    }
}

void cluster_tables_adopt_ring(struct shard *shard) {
    for (int id = 0; id < TABLE_COUNT && shard_is_first(shard); id++) {
        table_changes_update_voters(&shard->tables->of[id]);
    }
}

void cluster_tables_tick(struct shard *shard) {
    for (int id = 0; id < TABLE_COUNT && shard_is_first(shard); id++) {
        struct cluster_table *table = &shard->tables->of[id];
        store(table);
        table_changes_tick(table);
        if (table->version > 0) {
            resend(table);
        }
        report_progress(table);
    }
}

static void on_durable(struct shard *shard, uint64_t id, bool is_durable) {
    struct cluster_table *table = &shard->tables->of[id];
    end_write(table, is_durable);
    if (is_durable) {
        store(table); /* a later version may have come meanwhile */
        table_changes_continue(table);
    }
}

void cluster_tables_on_handshake(struct shard *shard, const uint64_t versions[TABLE_COUNT], bool is_new_run) {
    for (int id = 0; id < TABLE_COUNT; id++) {
        struct cluster_table *table = &shard->tables->of[id];
        table->announced_version = versions[id] > table->announced_version ? versions[id] : table->announced_version;
        if (is_new_run && shard_is_first(shard)) {
            consensus_start_over(&table->changes.paxos.machine); /* the member may have lost its votes with its disk */
        }
    }
}

void cluster_tables_on_link_up(struct shard *shard, const struct link *link) {
    const struct member_index member = link->lane->peer->member;
    for (int id = 0; id < TABLE_COUNT && shard_is_first(shard) && leads_to_first_shard(link->lane); id++) {
        struct cluster_table *table = &shard->tables->of[id];
        table->peers[member.value] = (struct table_peer){.sent_at = shard_now(shard)};
        if (table->version > 0) {
            report_to(table, member);
        } else {
            notify_owner(table);
        }
    }
}

bool cluster_tables_await_first_version(const struct shard *shard) {
    for (int id = 0; id < TABLE_COUNT; id++) {
        const struct cluster_table *table = &shard->tables->of[id];
        if (table->durable_version == 0 && (table->announced_version > 0 || table->version > 0)) {
            return true;
        }
    }
    return false;
}

bool cluster_tables_have_current_voters(const struct shard *shard) {
    for (int id = 0; id < TABLE_COUNT; id++) {
        if (!table_has_current_voters(&shard->tables->of[id])) {
            return false;
        }
    }
    return true;
}
