/* GRAMME.EXPLAIN reports a key's replicas and what each of them stores now. Nothing is merged or repaired. The reply
 * consists of arrays of names and values, in RESP2 and RESP3 alike. Of a collection it lists a few elements, the same
 * ones for each replica, starting with those that some replica lacks. For a linearizable key it also asks each
 * replica who leads the partition. */
#include "base/sort.h"
#include "front/commands/commands.h"
#include "wire/log/leadership.h"
#include "wire/resp/text.h"
#include "orset/part.h"
#include "ring/database.h"
#include "ring/membership.h"
#include "types/streams/stream_id.h"
#include "types/type_call.h"
#include "version/bit_history.h"
#include "version/counter.h"
#include "version/object_codec.h"
#include "types/streams/stream_layout.h"
#include "version/shown.h"

enum { ELEMENTS_TOLD = 48, TEXT_BYTES_TOLD = 512, COMPARED_BYTES = 256 * 1024 };

/* One writer's increments of an element in a collection part. */
struct total {
    struct dot dot;
    struct fixed added;
};

/* What the replicas answered. */
struct held {
    struct object objects[LIMIT_REPLICAS];
    struct update cells[LIMIT_REPLICAS]; /* the start of each collection part; added to the objects as values */
    struct total *totals[LIMIT_REPLICAS];
    uint32_t total_counts[LIMIT_REPLICAS];
    bool is_readable[LIMIT_REPLICAS];
    bool is_owner[LIMIT_REPLICAS]; /* that has answered */
    size_t count;
    struct dot told[ELEMENTS_TOLD];
    uint32_t told_count;
};

/* Kept with the pending command: the ring that the addresses are borrowed from may be replaced meanwhile. */
struct explained {
    struct placement placement;
    uint8_t addresses[LIMIT_REPLICAS][MEMBER_ADDRESS_SIZE];
};

/* ---- which elements ---- */

static bool is_everywhere(const struct held *held, struct dot dot) {
    bool is_everywhere = true;
    for (size_t i = 0; is_everywhere && i < held->count; i++) {
        is_everywhere = !held->is_owner[i] || object_find(&held->objects[i], dot) != NULL;
    }
    return is_everywhere;
}

static bool is_told(const struct held *held, const struct value *value) {
    bool is_told = !value_is_element(value);
    for (uint32_t i = 0; !is_told && i < held->told_count; i++) {
        is_told = dot_equal(held->told[i], value->dot);
    }
    return is_told;
}

static void choose(struct held *held, bool are_everywhere) {
    for (size_t i = 0; i < held->count; i++) {
        const struct object *object = &held->objects[i];
        for (uint32_t j = 0; held->told_count < ELEMENTS_TOLD && j < object->value_count; j++) {
            const struct value *value = &object->values[j];
            if (!is_told(held, value) && is_everywhere(held, value->dot) == are_everywhere) {
                held->told[held->told_count++] = value->dot;
            }
        }
    }
}

/* ---- a replica ---- */

static void append_dot(struct buffer *text, struct dot dot) {
    text_append_hexadecimal(text, dot.actor);
    buffer_append_byte(text, ':');
    text_append_number(text, dot.n);
}

/* What an element holds, as commands tell it. */
static struct view element_text(const struct value *value, struct arena *arena) {
    struct view bytes = element_bytes(value);
    if (value->type == VALUE_SCORE) {
        return score_text(score_read(bytes), arena_take(arena, SCORE_TEXT_BYTES_MOST));
    }
    if (value->type != VALUE_ENTRY) {
        return bytes;
    }
    if (stream_name_is_record(element_name(value))) {
        return VIEW("");
    }
    if (element_name(value).size == 0) {
        return stream_id_text(stream_id_of_name(bytes), arena_take(arena, STREAM_ID_TEXT_BYTES_MOST));
    }
    struct buffer text = {.data = arena_take(arena, bytes.size + 1), .capacity = bytes.size + 1};
    for (struct reader fields = reader_of(bytes); reader_left(&fields) > 0 && !fields.failed;) {
        buffer_append_view(&text, buffer_size(&text) > 0 ? VIEW(" ") : VIEW(""));
        buffer_append_view(&text, read_sized(&fields));
    }
    return buffer_view(&text);
}

/* An item's name is where it stands, which says nothing to anybody. */
static struct view name_text(const struct value *value, struct arena *arena) {
    struct view name = element_name(value);
    if (value->type == VALUE_ENTRY && stream_name_is_record(name)) {
        return stream_name_has_tag(name, STREAM_RECORD_STATISTICS) ? VIEW("statistics") : VIEW("consumer group");
    }
    if (value->type == VALUE_ENTRY) {
        return name.size == 0 ? VIEW("last id")
                              : stream_id_text(stream_id_of_name(name), arena_take(arena, STREAM_ID_TEXT_BYTES_MOST));
    }
    return value->type == VALUE_ITEM ? (struct view){0} : name;
}

static const struct total *find_total(const struct held *held, size_t place, struct dot dot) {
    for (uint32_t i = 0; i < held->total_counts[place]; i++) {
        if (dot_equal(held->totals[place][i].dot, dot)) {
            return &held->totals[place][i];
        }
    }
    return NULL;
}

static void write_addition(struct buffer *reply, const struct object *object, const struct value *counter,
                           const struct total *total, struct arena *arena) {
    struct element_sum sum = {0};
    resp_write_bulk(reply, VIEW("adds"));
    struct fixed added = total != NULL ? total->added : counter_part(object, counter);
    if (counter->type == VALUE_COUNTER && added.parts == 0) {
        resp_write_integer(reply, added.whole);
        return;
    }
    if (value_is_element_counter(counter) && total == NULL) {
        element_sum_take(&sum, object, counter);
        added = element_sum_on(&sum, (struct fixed){0});
    }
    uint8_t *text = arena_take(arena, FIXED_TEXT_BYTES_MOST);
    resp_write_bulk(reply, view_of(text, (size_t)(fixed_store(text, added) - text)));
}

static void write_value(struct buffer *reply, const struct object *object, const struct value *value,
                        const struct total *total, struct buffer *text, struct arena *arena) {
    static const char *const types[] = {
        [VALUE_STRING] = "string", [VALUE_TOMBSTONE] = "tombstone", [VALUE_FIELD] = "field", [VALUE_MEMBER] = "member",
        [VALUE_SCORE] = "score",   [VALUE_ITEM] = "item",           [VALUE_ENTRY] = "entry",
    };
    bool is_counter = value_is_counter(value) || total != NULL;
    bool is_element = value_is_element(value);
    bool has_text = is_element && !is_counter && value->type != VALUE_MEMBER;
    resp_write_array(reply, (size_t)(7 + (is_counter ? 1 : 0) + (is_element ? 1 : 0) + (has_text ? 1 : 0)) * 2);
    buffer_clear(text);
    append_dot(text, value->dot);
    resp_write_text_field(reply, VIEW("dot"), buffer_view(text));
    resp_write_count_field(reply, VIEW("time-ms"), hybrid_time_wall(value->time).ms);
    resp_write_count_field(reply, VIEW("logical"), value->time.value & 0xffff);
    resp_write_count_field(reply, VIEW("expires-at-ms"), value_in_time(value, object_hour(object)).expiry.at.ms);
    resp_write_text_field(reply, VIEW("type"), is_counter ? VIEW("counter") : view_of_string(types[value->type]));
    if (is_counter) {
        write_addition(reply, object, value, total, arena);
    }
    resp_write_count_field(reply, VIEW("bytes"),
                           is_element ? element_bytes(value).size : bit_history_strip(value).size);
    buffer_clear(text);
    text_append_hexadecimal(text, value->hash.high);
    text_append_hexadecimal(text, value->hash.low);
    resp_write_text_field(reply, VIEW("hash"), buffer_view(text));
    if (is_element) {
        resp_write_text_field(reply, VIEW("name"), view_truncated(name_text(value, arena), TEXT_BYTES_TOLD));
    }
    if (has_text) {
        resp_write_text_field(reply, VIEW("value"), view_truncated(element_text(value, arena), TEXT_BYTES_TOLD));
    }
}

/* Appends the context of a collection part as "actor:first-last". Returns the number of those ranges. */
static uint32_t append_part_context(struct buffer *text, const struct collection_part *part, struct arena *arena) {
    struct orset_header header;
    if (part == NULL || !orset_header_decode(part->bytes, arena, &header)) {
        return 0;
    }
    for (uint32_t i = 0; i < header.state.context.count; i++) {
        const struct dot_run *run = &header.state.context.runs[i];
        buffer_append_view(text, buffer_size(text) == 0 ? VIEW("") : VIEW(","));
        append_dot(text, (struct dot){run->actor, run->first});
        buffer_append_byte(text, '-');
        text_append_number(text, run->last);
    }
    return header.state.context.count;
}

/* "actor:n" for all events of an actor up to n, "actor:(n)" for the n-th alone. */
static void write_context(struct buffer *reply, const struct object *object, struct buffer *text, struct arena *arena) {
    const struct context *context = &object->context;
    buffer_clear(text);
    for (uint32_t i = 0; i < context->vector_count; i++) {
        buffer_append_view(text, i == 0 ? VIEW("") : VIEW(","));
        append_dot(text, context->vector[i]);
    }
    for (uint32_t i = 0; i < context->detached_count; i++) {
        buffer_append_view(text, i == 0 && context->vector_count == 0 ? VIEW("") : VIEW(","));
        text_append_hexadecimal(text, context->detached[i].actor);
        buffer_append_view(text, VIEW(":("));
        text_append_number(text, context->detached[i].n);
        buffer_append_byte(text, ')');
    }
    uint64_t ranges = append_part_context(text, object->collection, arena);
    resp_write_text_field(reply, VIEW("context"), buffer_view(text));
    resp_write_count_field(reply, VIEW("context-entries"), ranges + context->vector_count + context->detached_count);
}

static struct view part_status(const struct placement_replica *replica, const struct part *part,
                               const struct object *object, bool is_readable) {
    if (!replica->is_reachable) {
        return VIEW("unreachable");
    }
    switch (part->outcome) {
    case OUTCOME_DONE:
        if (!is_readable) {
            return VIEW("error");
        }
        return object_is_absent(object) ? VIEW("absent") : VIEW("ok");
    case OUTCOME_BUSY:
        return VIEW("busy"); /* its disk is being asked: the next try finds it in memory */
    case OUTCOME_REFUSED:
    case OUTCOME_UNCHANGED:
        return VIEW("error");
    case OUTCOME_NOREPLICAS:
    case OUTCOME_INDOUBT:
    case OUTCOME_NOQUORUM:
        break;
    }
    return VIEW("unreachable");
}

struct element_counts {
    uint32_t all;
    uint32_t told;
    uint32_t differing;
    uint64_t in_part;
};

static struct element_counts count_elements(const struct held *held, const struct object *object) {
    struct element_counts counts = {0};
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        if (value_is_element(value)) {
            counts.all++;
            counts.told += is_told(held, value) ? 1 : 0;
            counts.differing += is_everywhere(held, value->dot) ? 0 : 1;
        }
    }
    counts.in_part = part_count(object->collection);
    return counts;
}

/* What the key is here, and how many elements a client would be shown. */
static void write_collection(struct buffer *reply, const struct element_counts *counts, const struct object *object,
                             struct wall_time now, struct arena *arena) {
    const struct value *shown = object_shown(object, now, arena);
    bool is_collection = shown != NULL && value_is_element(shown);
    resp_write_text_field(reply, VIEW("kind"), shown == NULL ? VIEW("none") : type_name(value_kind(shown)));
    uint64_t count = counts->in_part;
    if (is_collection && count == 0) {
        count = collection_of(object, value_kind(shown), now, arena)->count;
    }
    resp_write_count_field(reply, VIEW("elements"), is_collection ? count : 0);
    resp_write_count_field(reply, VIEW("element-values"),
                           counts->all > counts->in_part ? counts->all : counts->in_part);
    resp_write_count_field(reply, VIEW("element-values-differing"), counts->differing);
}

static void write_replica(struct answer *answer, const struct placement_replica *replica, const struct held *held,
                          size_t place) {
    char node[NODE_ID_TEXT_SIZE];
    struct buffer *reply = answer->reply;
    struct buffer *text = &answer->front->encoding;
    const struct object *object = &held->objects[place];
    const struct part *part = pending_part(answer->pending, (uint32_t)place);
    struct element_counts counts = count_elements(held, object);
    node_id_to_text(replica->node, node);
    bool has_elements = counts.all + counts.in_part > 0;
    resp_write_array(reply, (size_t)(has_elements ? 12 : 8) * 2);
    resp_write_text_field(reply, VIEW("node"), view_of(node, NODE_ID_TEXT_SIZE - 1));
    resp_write_text_field(reply, VIEW("address"), replica->address);
    resp_write_text_field(reply, VIEW("role"), replica->is_owner ? VIEW("owner") : VIEW("fallback"));
    resp_write_count_field(reply, VIEW("reachable"), replica->is_reachable ? 1 : 0);
    resp_write_text_field(reply, VIEW("status"), part_status(replica, part, object, held->is_readable[place]));
    resp_write_bulk(reply, VIEW("values"));
    resp_write_array(reply, object->value_count - counts.all + counts.told);
    for (uint32_t i = 0; i < object->value_count; i++) {
        if (is_told(held, &object->values[i])) {
            write_value(reply, object, &object->values[i], find_total(held, place, object->values[i].dot), text,
                        answer->arena);
        }
    }
    write_context(reply, object, text, answer->arena);
    if (has_elements) {
        write_collection(reply, &counts, object, answer->wall, answer->arena);
    }
}

/* ---- the leader ---- */

/* The replicas' reports follow their records in the parts of the command. */
static bool asks_for_leader(const struct placement *placement) {
    return placement->is_linearizable && !placement->is_led_elsewhere;
}

static struct leadership read_leadership(struct answer *answer, const struct placement *placement, size_t place) {
    const struct part *part = pending_part(answer->pending, (uint32_t)(placement->replica_count + place));
    struct reader kept = reader_of(blob_view(&part->bytes));
    struct leadership leadership = {0};
    if (reader_left(&kept) > 0) {
        (void)read_sized(&kept);
        (void)leadership_decode(read_bytes(&kept, reader_left(&kept)), &leadership);
    }
    return leadership;
}

/* A replica that claims to lead has been replaced if another one has promised a greater term. */
static void write_consistency(struct answer *answer, const struct placement *placement) {
    struct leadership latest = {0};
    struct view leader = VIEW("");
    for (size_t place = 0; asks_for_leader(placement) && place < placement->replica_count; place++) {
        const struct leadership report = read_leadership(answer, placement, place);
        const bool is_better = report.leads || (!latest.leads && report.intents > latest.intents);
        if (report.term > latest.term || (report.term == latest.term && is_better)) {
            latest = report;
            leader = report.leads ? placement->replicas[place].address : VIEW("");
        }
    }
    resp_write_text_field(answer->reply, VIEW("consistency"),
                          placement->is_linearizable ? VIEW("linearizable") : VIEW("eventual"));
    resp_write_count_field(answer->reply, VIEW("switching"), placement->is_switching ? 1 : 0);
    resp_write_text_field(answer->reply, VIEW("home-region"), view_of_string(placement->home));
    if (asks_for_leader(placement)) {
        resp_write_text_field(answer->reply, VIEW("leader"), leader);
        resp_write_count_field(answer->reply, VIEW("term"), latest.term);
        resp_write_count_field(answer->reply, VIEW("intents"), latest.intents);
    }
}

/* ---- the command ---- */

static void gather_record(struct answer *answer) {
    struct part *part = pending_part(answer->pending, answer->part);
    part->outcome = answer->result->outcome;
    struct buffer *kept = &answer->front->encoding;
    buffer_clear(kept);
    write_sized(kept, answer->result->context);
    write_bytes(kept, answer->result->object);
    if (part->outcome == OUTCOME_DONE && !answer_keep(answer, buffer_view(kept))) {
        part->outcome = OUTCOME_REFUSED;
    }
}

static struct value value_of_version(struct view key, const struct version *version, struct expiry expiry,
                                     struct arena *arena) {
    struct view name = element_key_name(key);
    size_t capacity = VARINT_BYTES_MOST + name.size + version->bytes.size;
    struct buffer bytes = {.data = arena_take(arena, capacity), .capacity = capacity};
    write_sized(&bytes, name);
    write_bytes(&bytes, version->bytes);
    return (struct value){
        .dot = version->dot,
        .time = version->time,
        .expiry = expiry,
        .type = element_key_kind(key),
        .format = VALUE_FORMAT,
        .hash = hash128(buffer_view(&bytes)),
        .bytes = buffer_view(&bytes),
    };
}

/* The part of a total that the cell's resets have left. */
static struct fixed amount_added(const struct piece_entry *entry, const struct version *total, struct arena *arena) {
    struct version *versions = ARENA_ARRAY(arena, struct version, entry->cell.count);
    struct shown_element shown = {0};
    uint32_t count = 0;
    for (size_t index = 0; index < entry->cell.count; index++) {
        const struct version *at = &entry->cell.versions[index];
        if (at == total || at->role != VERSION_TOTAL) {
            versions[count++] = *at;
        }
    }
    (void)cell_show((struct cell){versions, count}, element_key_kind(entry->key), (struct view){0}, arena, &shown);
    return shown.added;
}

static int compare_dots(const void *a, const void *b) {
    return dot_compare(((const struct value *)a)->dot, ((const struct value *)b)->dot);
}

struct value_list {
    struct value *values;
    uint32_t count;
};

static void add_value(struct value_list *list, struct value value, struct arena *arena) {
    list->values = arena_grow(arena, list->values, list->count, sizeof(value));
    list->values[list->count++] = value;
}

static void add_cell(struct held *held, size_t place, const struct piece_entry *entry, struct value_list *list,
                     struct arena *arena) {
    const struct collection_part *part = held->objects[place].collection;
    const struct registers *registers = &held->cells[place].state.registers;
    const struct expiry ended = {.at = registers_hidden_before(registers)};
    struct expiry expiry = {part->expires_at, registers->ttl.stamp};
    /* With a stamp, one element's time would hold for all. */
    if ((part->flags & (PART_HAS_FIELD_TTLS | PART_HAS_TTL_CLAIMS)) != 0) {
        expiry = (struct expiry){.at = expiry_sooner(part->expires_at, cell_expires_at(entry->cell))};
    }
    for (size_t index = 0; index < entry->cell.count; index++) {
        const struct version *at = &entry->cell.versions[index];
        if (at->role == VERSION_VALUE || at->role == VERSION_TOTAL) {
            add_value(list, value_of_version(entry->key, at, at->born.ms < ended.at.ms ? ended : expiry, arena), arena);
        }
        if (at->role == VERSION_TOTAL) {
            uint32_t count = held->total_counts[place]++;
            held->totals[place] = arena_grow(arena, held->totals[place], count, sizeof(struct total));
            held->totals[place][count] = (struct total){at->dot, amount_added(entry, at, arena)};
        }
    }
}

/* Adds the versions of a replica's cells before `end` to the values of its object. */
static void add_cells(struct held *held, size_t place, struct view end, struct arena *arena) {
    const struct update *cells = &held->cells[place];
    struct object *object = &held->objects[place];
    struct value_list list = {0};
    for (uint32_t i = 0; i < object->value_count; i++) {
        add_value(&list, object->values[i], arena);
    }
    for (size_t index = 0; index < cells->piece_count; index++) {
        const struct piece *piece = &cells->pieces[index];
        for (uint64_t i = 0; piece->form == PIECE_CELLS && i < piece->count; i++) {
            if (view_compare(piece->entries[i].key, end) < 0) {
                add_cell(held, place, &piece->entries[i], &list, arena);
            }
        }
    }
    object->values = sort_stable(list.values, list.count, sizeof(*list.values), compare_dots, arena);
    object->value_count = list.count;
}

static bool decode_replica(struct view kept, struct object *object, struct update *cells, struct arena *arena) {
    struct reader reader = reader_of(kept);
    struct view update = kept.size > 0 ? read_sized(&reader) : kept;
    struct view bytes = read_bytes(&reader, reader_left(&reader));
    bool is_valid = (bytes.size == 0 || object_decode(bytes, arena, object)) &&
                    (update.size == 0 || (object->collection != NULL && update_decode(update, arena, cells)));
    if (!is_valid) {
        *object = object_empty();
        *cells = (struct update){0};
    }
    return is_valid;
}

/* Replicas are compared up to the key that all their answers reach. */
static struct held *read_held(struct answer *answer, const struct placement *placement) {
    struct held *held = ARENA_ARRAY(answer->arena, struct held, 1);
    struct view end = ALL_KEYS.end;
    *held = (struct held){.count = placement->replica_count};
    for (uint32_t i = 0; i < held->count; i++) {
        const struct part *part = pending_part(answer->pending, i);
        struct update *cells = &held->cells[i];
        held->is_readable[i] = decode_replica(blob_view(&part->bytes), &held->objects[i], cells, answer->arena);
        held->is_owner[i] = placement->replicas[i].is_owner && placement->replicas[i].is_reachable &&
                            part->outcome == OUTCOME_DONE && held->is_readable[i];
        if (cells->piece_count > 0 && view_compare(cells->pieces[cells->piece_count - 1].range.end, end) < 0) {
            end = cells->pieces[cells->piece_count - 1].range.end;
        }
    }
    for (uint32_t i = 0; i < held->count; i++) {
        if (held->cells[i].piece_count > 0) {
            add_cells(held, i, end, answer->arena);
        }
    }
    choose(held, false);
    choose(held, true);
    return held;
}

static void finish_explain(struct answer *answer) {
    struct pending *pending = answer->pending;
    const struct explained *explained = (const void *)pending->extra.data;
    const struct placement *placement = &explained->placement;
    const struct held *held = read_held(answer, placement);
    struct buffer *reply = answer->reply;
    const bool has_consistency = placement->is_linearizable || placement->is_switching;
    resp_write_array(reply, (size_t)(8 + (has_consistency ? 3 : 0) + (asks_for_leader(placement) ? 3 : 0)) * 2);
    resp_write_text_field(reply, VIEW("key"), database_strip(blob_view(&pending->key)));
    resp_write_count_field(reply, VIEW("slot"), placement->slot.value);
    resp_write_count_field(reply, VIEW("partition"), placement->partition.value);
    resp_write_count_field(reply, VIEW("mark"), placement->mark);
    resp_write_count_field(reply, VIEW("read-quorum"), placement->read_quorum);
    resp_write_count_field(reply, VIEW("write-quorum"), placement->write_quorum);
    resp_write_count_field(reply, VIEW("n"), placement->replica_count);
    resp_write_bulk(reply, VIEW("replicas"));
    resp_write_array(reply, placement->replica_count);
    for (uint32_t i = 0; i < placement->replica_count; i++) {
        write_replica(answer, &placement->replicas[i], held, i);
    }
    if (has_consistency) {
        write_consistency(answer, placement);
    }
}

static const struct pending_kind explain_kind = {.gather = gather_record, .finish = finish_explain};

static struct blob explained_keep(struct front *front, const struct placement *placement) {
    struct blob blob = blob_take(&front->blobs, sizeof(struct explained));
    struct explained *explained = (void *)blob.data;
    memset(explained, 0, sizeof(*explained));
    explained->placement = *placement;
    for (size_t i = 0; i < placement->replica_count; i++) {
        struct view address = placement->replicas[i].address;
        ENSURE(address.size <= MEMBER_ADDRESS_SIZE);
        memcpy(explained->addresses[i], address.data, address.size);
        explained->placement.replicas[i].address = view_of(explained->addresses[i], address.size);
    }
    return blob;
}

void run_gramme_explain(struct call *call) {
    struct front *front = call->front;
    struct view key = call->arguments[1];
    if (!call_key_fits(call, key) || call_must_wait(call, &(struct operation){.kind = OPERATION_INSPECT, .key = key})) {
        return;
    }
    struct placement placement;
    (void)front->port.placement(front->port.self, key, &placement);
    ENSURE(placement.replica_count > 0 && placement.replica_count <= LIMIT_REPLICAS);
    uint32_t reachable = 0;
    for (size_t i = 0; i < placement.replica_count; i++) {
        reachable += placement.replicas[i].is_reachable ? 1 : 0;
    }
    const uint32_t questions = asks_for_leader(&placement) ? 2 : 1; /* for each replica */
    const uint32_t parts = questions * (uint32_t)placement.replica_count;
    struct pending *pending = pending_begin(front, call->session, &explain_kind, questions * reachable);
    pending->key = blob_copy(&front->blobs, key);
    pending->extra = explained_keep(front, &placement);
    pending_gather_parts(front, pending, parts);
    if (reachable == 0) {
        pending_finish_empty(front, pending, call->turn);
        return;
    }
    for (uint32_t i = 0; i < parts; i++) {
        const struct placement_replica *replica = &placement.replicas[i % placement.replica_count];
        if (replica->is_reachable) {
            const struct operation operation = {
                .kind = OPERATION_INSPECT,
                .key = key,
                .inspect = {.cell_bytes = COMPARED_BYTES, .wants_leadership = i >= placement.replica_count},
                .target = replica->node,
            };
            pending_submit(front, pending, i, &operation);
        }
    }
}
