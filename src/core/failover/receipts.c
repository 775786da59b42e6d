#include "failover/receipts.h"

#include "base/map.h"
#include "consensus/acceptor.h"
#include "failover/attempts.h"
#include "links/lane.h"
#include "replica/replica.h"
#include "replica/replica_answers.h"
#include "shared/shard_state.h"
#include "wire/redo_message.h"

#include <string.h>

enum { ORIGIN_PATIENCE_MS = 60 * 1000, ORPHAN_MS = 400 };

/* One shard of one process. It is never freed, because its horizon must outlast any late proposal. */
struct known_origin {
    struct map_node node;
    struct list_node link; /* while it has entries */
    struct attempt_id name;
    struct partition partition; /* one of that shard's, by which messages reach it */
    struct list entries;
    uint64_t horizon;
    struct instant heard;
};

/* A receipt or a fence. */
struct entry {
    struct map_node node;
    struct list_node link;
    struct attempt_id id;
    struct view body;
    struct kept_write *write;
};

enum kept_kind { KEPT_FENCE, KEPT_WITH_PUT, KEPT_UNMERGED, KEPT_ORPHAN };

/* It is at the start of its own memory, which ends with the bytes of its views. */
struct kept_write {
    struct blob memory;
    enum kept_kind kind;
    uint32_t entry_count; /* that have not been freed */
    uint64_t proposal;
    struct partition partition;
    struct member_index coordinator;
    struct wall_time renewal_deadline;
    struct view deltas; /* redo entries */
    struct map_node orphan;
    struct instant orphaned;
    struct entry entries[];
};

struct receipts {
    struct map entries;
    struct map origins;
    struct list busy_origins;
    struct map orphans; /* by partition */
    size_t bytes;
};

void receipts_init(struct shard *shard) {
    shard->receipts = ARENA_ZEROED(&shard->permanent, struct receipts, 1);
    map_init(&shard->receipts->entries, 256);
    map_init(&shard->receipts->origins, 16);
    map_init(&shard->receipts->orphans, 0);
    list_init(&shard->receipts->busy_origins);
}

void receipts_release(struct shard *shard) {
    map_release(&shard->receipts->entries);
    map_release(&shard->receipts->origins);
    map_release(&shard->receipts->orphans);
}

void receipts_figures(const struct shard *shard, const struct figure_list *list) {
    figure_level(list, VIEW("gramme_receipt_bytes"), shard->receipts->bytes + shard->acceptors->memory.receipt_bytes);
}

/* ---- the table ---- */

static uint64_t hash_of(struct attempt_id id) {
    return id.process * (2 * (id.number % LIMIT_SHARDS) + 1) + id.number / LIMIT_SHARDS;
}

static struct known_origin *origin_of_attempt(struct shard *shard, struct attempt_id id) {
    const struct attempt_id name = attempt_origin_name(id);
    MAP_FOR_EACH_MATCH (struct known_origin, origin, node, &shard->receipts->origins, hash_of(name)) {
        if (attempt_id_equal(origin->name, name)) {
            return origin;
        }
    }
    struct known_origin *added = ARENA_ZEROED(&shard->permanent, struct known_origin, 1);
    added->name = name;
    list_init(&added->entries);
    map_insert(&shard->receipts->origins, &added->node, hash_of(name));
    return added;
}

/* An attempt can have a fence, and a receipt for each of its rounds. `previous` is NULL for the first of them. */
static struct entry *next_entry(const struct shard *shard, struct attempt_id id, const struct entry *previous) {
    struct map_node *node =
        previous != NULL ? map_next(&previous->node) : map_first(&shard->receipts->entries, hash_of(id));
    while (node != NULL && !attempt_id_equal(CONTAINER_OF(node, struct entry, node)->id, id)) {
        node = map_next(node);
    }
    return ITEM_OF(node, struct entry, node);
}

static struct kept_write *write_new(struct shard *shard, enum kept_kind kind, struct partition partition,
                                    uint32_t entries, size_t bytes) {
    const struct blob memory =
        blob_take(&shard->blobs, sizeof(struct kept_write) + entries * sizeof(struct entry) + bytes);
    struct kept_write *write = (void *)memory.data;
    *write = (struct kept_write){.memory = memory, .kind = kind, .partition = partition};
    shard->receipts->bytes += memory.size;
    return write;
}

static void add_entry(struct shard *shard, struct kept_write *write, struct attempt_id id, struct view body) {
    struct known_origin *origin = origin_of_attempt(shard, id);
    struct entry *entry = &write->entries[write->entry_count++];
    *entry = (struct entry){.id = id, .body = body, .write = write};
    map_insert(&shard->receipts->entries, &entry->node, hash_of(id));
    list_push_back(&origin->entries, &entry->link);
    if (!list_node_linked(&origin->link)) {
        origin->partition = write->partition;
        origin->heard = shard_now(shard);
        list_push_back(&shard->receipts->busy_origins, &origin->link);
    }
}

static void free_entry(struct shard *shard, struct entry *entry) {
    struct kept_write *write = entry->write;
    map_remove(&shard->receipts->entries, &entry->node);
    list_remove(&entry->link);
    if (--write->entry_count > 0) {
        return;
    }
    if (write->kind == KEPT_ORPHAN) {
        map_remove(&shard->receipts->orphans, &write->orphan);
    }
    struct blob memory = write->memory;
    shard->receipts->bytes -= memory.size;
    blob_give(&shard->blobs, &memory);
}

static struct view copy_to(uint8_t **to, struct view bytes) {
    const struct view copy = view_of(*to, bytes.size);
    if (bytes.size > 0) {
        memcpy(*to, bytes.data, bytes.size);
        *to += bytes.size;
    }
    return copy;
}

/* A write cannot be finished without its deltas, so its replies are then useless. */
static void keep(struct shard *shard, const struct proposal *proposal, uint32_t count, enum kept_kind kind,
                 struct member_index coordinator) {
    const size_t bytes = proposal->receipts.size + proposal->entries.size;
    const bool is_whole =
        proposal->entries.size > 0 && shard->receipts->bytes + bytes <= shard->load.budget.receipt_bytes;
    struct kept_write *write = write_new(shard, kind, proposal->partition, count, is_whole ? bytes : 0);
    uint8_t *to = (uint8_t *)&write->entries[count];
    struct reader receipts = reader_of(proposal->receipts);
    write->proposal = proposal->id;
    write->coordinator = coordinator;
    write->renewal_deadline = proposal->renewal_deadline;
    write->deltas = is_whole ? copy_to(&to, proposal->entries) : (struct view){0};
    for (struct receipt receipt; receipt_read(&receipts, &receipt);) {
        add_entry(shard, write, receipt.id, is_whole ? copy_to(&to, receipt.body) : (struct view){0});
    }
}

/* ---- proposals ---- */

struct survey {
    uint32_t count;
    bool is_fenced;
    bool is_duplicate;
};

static struct survey survey_of(struct shard *shard, const struct proposal *proposal) {
    struct survey survey = {0};
    struct reader receipts = reader_of(proposal->receipts);
    for (struct receipt receipt; receipt_read(&receipts, &receipt); survey.count++) {
        survey.is_fenced |= receipt.id.number < origin_of_attempt(shard, receipt.id)->horizon;
        for (const struct entry *entry = NULL; (entry = next_entry(shard, receipt.id, entry)) != NULL;) {
            survey.is_fenced |= entry->write->kind == KEPT_FENCE;
            survey.is_duplicate |= entry->write->kind != KEPT_FENCE && entry->write->proposal == proposal->id;
        }
    }
    return survey;
}

static bool is_own_partition(const struct shard *shard, struct partition partition) {
    return partition.value < ring_partition_count(shard->ring) &&
           shard_of_partition(shard, partition) == shard->options.shard_index;
}

/* A proposal that arrives twice must not be accepted after it was rejected. */
static bool has_assumed_copy(struct shard *shard, struct link *link, const struct message_put *put) {
    struct view object;
    if (put->request > link->rejected_proposal && replica_role(shard, put->partition) == ROLE_HOLDER &&
        replica_peek(shard, put->partition, put->key, &object) &&
        digest_equal(put->before, replica_digest(shard, object))) {
        return true;
    }
    link->rejected_proposal = max_u64(link->rejected_proposal, put->request);
    return false;
}

/* `put` is the message that has brought the proposal, or NULL. */
static enum proposal_answer judge(struct shard *shard, const struct lane *lane, struct proposal proposal,
                                  const struct message_put *put) {
    const struct survey survey = survey_of(shard, &proposal);
    if (survey.is_duplicate) {
        return PROPOSAL_ACCEPTED;
    }
    if (survey.is_fenced || survey.count == 0 || proposal.witness != shard->attempts->process || lane->link == NULL ||
        !is_own_partition(shard, proposal.partition)) {
        return PROPOSAL_REFUSED;
    }
    if (put != NULL && (put->flags & PUT_CHANGE) != 0 && !has_assumed_copy(shard, lane->link, put)) {
        return PROPOSAL_DIFFERS;
    }
    if (put != NULL && put->object.size <= RECEIPT_BYTES_MAX) {
        buffer_clear(&shard->attempts->field);
        redo_entry_add(&shard->attempts->field, &(struct redo_entry){.key = put->key, .delta = put->object});
        proposal.entries = buffer_view(&shard->attempts->field);
    }
    keep(shard, &proposal, survey.count, put != NULL ? KEPT_WITH_PUT : KEPT_UNMERGED, lane->peer->member);
    return PROPOSAL_ACCEPTED;
}

/* The other witness may accept the proposal. ANSWER_OTHER then makes the coordinator send the PUT again. */
static bool accepts(struct shard *shard, const struct source *source, const struct proposal *proposal,
                    const struct message_put *put) {
    const enum proposal_answer answer = judge(shard, source->lane, *proposal, put);
    struct buffer *output = source_output(shard, source, 0);
    if (output != NULL && put != NULL && answer != PROPOSAL_ACCEPTED) {
        message_encode_put_answer(output,
                                  &(struct message_put_answer){.request = put->request, .status = ANSWER_OTHER});
    }
    if (output != NULL) {
        message_encode_proposal_answer(output, proposal->id, answer);
    }
    return answer == PROPOSAL_ACCEPTED;
}

void receipts_on_put(struct shard *shard, const struct source *source, struct view body, struct view tagged) {
    const struct view field = tagged.size > 0 ? proposal_of_put(tagged) : tagged;
    struct proposal proposal;
    struct message_put put;
    if (field.size == 0) {
        replica_on_put(shard, source, body);
        return;
    }
    if (source->lane == NULL || !proposal_decode(field, &proposal) || !message_decode_put(body, &put)) {
        return;
    }
    proposal.partition = put.partition;
    if (!accepts(shard, source, &proposal, &put)) {
        return;
    }
    put.flags &= (uint8_t)~PUT_CHANGE;
    load_asked(shard);
    replica_put(shard, source, &put);
}

void receipts_on_proposal(struct shard *shard, const struct source *source, struct view body) {
    struct proposal proposal;
    if (source->lane != NULL && proposal_decode(body, &proposal)) {
        (void)accepts(shard, source, &proposal, NULL);
    }
}

/* ---- orphans ---- */

static void mark_orphan(struct shard *shard, struct kept_write *write) {
    if (write->kind == KEPT_UNMERGED) {
        write->kind = KEPT_ORPHAN;
        write->orphaned = shard_now(shard);
        map_insert(&shard->receipts->orphans, &write->orphan, write->partition.value);
    }
}

void receipts_peer_lost(struct shard *shard, struct member_index member) {
    LIST_FOR_EACH (const struct known_origin, origin, link, &shard->receipts->busy_origins) {
        LIST_FOR_EACH (const struct entry, entry, link, &origin->entries) {
            if (member_index_equal(entry->write->coordinator, member) &&
                !peer_still_answers(shard, member, entry->write->partition)) {
                mark_orphan(shard, entry->write);
            }
        }
    }
}

bool receipts_have_orphan(const struct shard *shard, struct partition partition) {
    MAP_FOR_EACH_MATCH (const struct kept_write, write, orphan, &shard->receipts->orphans, partition.value) {
        if (!shard_has_elapsed(shard, write->orphaned, min_u64(ORPHAN_MS, shard->options.deadline_ms / 2))) {
            return true;
        }
    }
    return false;
}

/* ---- inquiries ---- */

void receipts_answer_inquiry(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    struct inquiry_question question;
    if (!inquiry_question_decode(operation->value, &question) || question.process != shard->attempts->process ||
        question.attempt.number < origin_of_attempt(shard, question.attempt)->horizon) {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED, "");
        return;
    }
    struct buffer found = {0};
    bool is_fenced = false;
    for (const struct entry *entry = NULL; (entry = next_entry(shard, question.attempt, entry)) != NULL;) {
        struct kept_write *write = entry->write;
        if (write->kind == KEPT_FENCE) {
            is_fenced = true;
        } else {
            found_write_add(&found, &(struct found_write){entry->body, write->renewal_deadline, write->deltas});
            mark_orphan(shard, write);
        }
    }
    if (!is_fenced) {
        const struct partition partition = ring_partition_of_key(shard->ring, operation->key);
        add_entry(shard, write_new(shard, KEPT_FENCE, partition, 1, 0), question.attempt, (struct view){0});
    }
    origin_answer(shard, origin,
                  &(struct result){.outcome = buffer_size(&found) > 0 ? OUTCOME_DONE : OUTCOME_UNCHANGED,
                                   .object = buffer_view(&found)});
    buffer_release(&found);
}

/* ---- freeing ---- */

static bool is_open(const struct open_attempts *open, uint64_t number) {
    size_t low = 0;
    for (size_t high = open->count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        low = open->numbers[middle] < number ? middle + 1 : low;
        high = open->numbers[middle] < number ? high : middle;
    }
    return number >= open->next.number || (low < open->count && open->numbers[low] == number);
}

static void pass_with_horizon(struct shard *shard, struct known_origin *origin, struct entry *entry) {
    origin->horizon = max_u64(origin->horizon, entry->id.number + 1);
    free_entry(shard, entry);
}

/* A fence stays until the horizon can pass it without passing an open attempt. */
static void free_closed(struct shard *shard, const struct open_attempts *open) {
    struct known_origin *origin = origin_of_attempt(shard, open->next);
    const uint64_t lowest_open = open->count > 0 ? open->numbers[0] : open->next.number;
    origin->heard = shard_now(shard);
    LIST_FOR_EACH_SAFE (struct entry, entry, link, &origin->entries) {
        if (entry->write->kind == KEPT_FENCE) {
            if (entry->id.number < lowest_open) {
                pass_with_horizon(shard, origin, entry);
            }
        } else if (entry->id.number < lowest_open || !is_open(open, entry->id.number)) {
            free_entry(shard, entry);
        }
    }
}

void receipts_on_open_attempts(struct shard *shard, const struct source *source, struct view body) {
    struct open_attempts open;
    if (source->lane != NULL && message_decode_open_attempts(body, &shard->scratch, &open)) {
        free_closed(shard, &open);
    }
}

void receipts_free_own(struct shard *shard, struct attempt_id id) {
    struct entry *entry = next_entry(shard, id, NULL);
    if (entry != NULL && entry->write->kind != KEPT_FENCE) {
        free_entry(shard, entry);
    }
}

static void ask_origin(struct shard *shard, struct known_origin *origin) {
    struct member_index member;
    if (origin->name.process == shard->attempts->process) {
        const struct open_attempts open = attempts_list(shard);
        free_closed(shard, &open);
    } else if (process_find_member(shard, origin->name.process, &member)) {
        struct buffer *output = lane_output(shard, member, origin->partition, 0);
        if (output != NULL) {
            frame_end(output, frame_begin(output, MESSAGE_LIST_ATTEMPTS));
        }
    }
}

void receipts_tick(struct shard *shard) {
    LIST_FOR_EACH_SAFE (struct known_origin, origin, link, &shard->receipts->busy_origins) {
        if (list_empty(&origin->entries)) {
            list_remove(&origin->link);
        } else if (!shard_has_elapsed(shard, origin->heard, ORIGIN_PATIENCE_MS)) {
            ask_origin(shard, origin);
        } else {
            LIST_FOR_EACH_SAFE (struct entry, entry, link, &origin->entries) {
                pass_with_horizon(shard, origin, entry);
            }
            list_remove(&origin->link);
        }
    }
}
