#include "sim/world/trace_line.h"

#include "orset/header.h"
#include "sim/checkers/contents.h"
#include "version/counter.h"

#include <stdarg.h>
#include <stdio.h>

static const char *const kind_texts[] = {
    [TRACE_STAMPED] = "stamps",
    [TRACE_PROPOSED] = "proposes",
    [TRACE_STORED] = "stores",
    [TRACE_REPAIRED] = "repairs",
    [TRACE_SYNCED] = "syncs",
    [TRACE_UNREAD] = "writes unread",
    [TRACE_LINK_UP] = "link up",
    [TRACE_LINK_DOWN] = "link down",
    [TRACE_LINK_RELAYED] = "link relayed",
    [TRACE_LINK_DIRECT] = "link direct",
    [TRACE_PEER_SILENT] = "peer silent",
    [TRACE_PEER_HEARD] = "peer heard",
    [TRACE_PEER_LEAVING] = "peer leaving",
    [TRACE_REFUSED] = "refuses",
    [TRACE_OUTDATED_PEER] = "refuses the protocol of",
    [TRACE_OTHER_SECRET] = "has another secret than",
    [TRACE_HINTED] = "hints",
    [TRACE_HINT_HOME] = "brings a hint home",
    [TRACE_HINT_GONE] = "deletes a hint",
    [TRACE_TREE_DIVERGED] = "finds a tree that is not its data's:",
    [TRACE_DAMAGED] = "gives up the damaged record of",
    [TRACE_LET_GO] = "lets go as a former owner",
    [TRACE_LEFT] = "holds nothing of a partition any more",
    [TRACE_MEMBERSHIP] = "adopts another version of the membership log",
    [TRACE_KEYSPACES] = "goes by later keyspaces",
    [TRACE_CUT_OFF] = "leaves a member out of a cluster-wide change",
    [TRACE_USERS] = "goes by later users",
    [TRACE_AUTO_JOINED] = "has admitted a node by itself",
    [TRACE_USERS_UNKNOWN] = "has no users, and waits for",
    [TRACE_USERS_UNCONFIRMED] = "lets clients in though later users may exist",
    [TRACE_FLUSHED] = "flushes",
    [TRACE_FOLDED] = "folds counters",
    [TRACE_PRUNED] = "prunes a vector",
    [TRACE_FORGOTTEN] = "forgets writers of",
    [TRACE_REAPED] = "reaps",
    [TRACE_ROLLED_BACK] = "hears that it was rolled back from",
    [TRACE_STORE_FAILED] = "finds that its store has failed",
    [TRACE_IMPAIRED] = "impaired",
    [TRACE_RECOVERED] = "recovered",
    [TRACE_CLAIMED] = "claims to lead",
    [TRACE_CLAIM_ENDED] = "ends its claim",
    [TRACE_CLOCK_OFF] = "clock off",
    [TRACE_SUSPECTED] = "suspects",
    [TRACE_DIED] = "holds for dead",
    [TRACE_REFUTED] = "holds for alive",
    [TRACE_REDO_SENT] = "sends a redo record",
    [TRACE_REDO_STORED] = "stores a redo record",
    [TRACE_REDO_DECIDED] = "has W keepers for a redo record",
    [TRACE_REDO_REPLAYED] = "replays a redo record",
    [TRACE_REDO_DROPPED] = "drops a redo record",
    [TRACE_REDO_DELTA] = "records a delta",
    [TRACE_REDO_MERGE] = "merges a delta",
    [TRACE_DRAFTED] = "drafts",
    [TRACE_EXPIRY_SET] = "sets an expiry",
    [TRACE_VOTED] = "votes",
    [TRACE_AGREED] = "has a majority",
    [TRACE_LEASED] = "reads under its leases",
    [TRACE_PREPARED] = "prepares",
    [TRACE_SLOPPY] = "finds no majority for",
    [TRACE_PREPARED_DELTA] = "prepares a delta",
};

/* What does not fit is left out. */
struct line {
    char text[2048];
    size_t used;
};

__attribute__((format(printf, 2, 3))) static void add(struct line *line, const char *format, ...) {
    size_t room = sizeof(line->text) - line->used;
    va_list arguments;
    va_start(arguments, format);
    size_t size = (size_t)vsnprintf(line->text + line->used, room, format, arguments);
    va_end(arguments);
    line->used += size < room ? size : room - 1;
}

static void add_name(struct line *line, struct view name) {
    for (size_t at = 0; at < name.size; at++) {
        add(line, name.data[at] > ' ' && name.data[at] <= '~' ? "%c" : "\\x%02x", name.data[at]);
    }
}

static void add_value(struct line *line, const struct value *value) {
    add(line, " ");
    if (value_is_element(value)) {
        add_name(line, element_name(value));
        add(line, "=");
    }
    if (value->type == VALUE_TOMBSTONE) {
        add(line, "deleted");
    } else if (value_is_counter(value)) {
        add(line, "sum%u", (uint32_t)counter_sum(value).whole);
    } else {
        add(line, "id%u", value_id(value));
    }
    add(line, "@(%llx,%llu)t%lld.%u", (unsigned long long)(value->dot.actor >> 48), (unsigned long long)value->dot.n,
        (long long)(hybrid_time_wall(value->time).ms - WORLD_EPOCH_MS), (unsigned)(value->time.value & 0xffff));
    if (value->expiry.at.ms != 0) {
        add(line, "(until %lld)", (long long)(value->expiry.at.ms - WORLD_EPOCH_MS));
    }
}

static void add_dots(struct line *line, const char *name, struct dot_set dots) {
    for (uint32_t i = 0; i < dots.count; i++) {
        add(line, "%s(%04x,%llu-%llu)", i == 0 ? name : "", (unsigned)(dots.runs[i].actor & 0xffff),
            (unsigned long long)dots.runs[i].first, (unsigned long long)dots.runs[i].last);
    }
}

static void add_part(struct line *line, const struct collection_part *part, struct arena *arena) {
    struct orset_header header;
    if (part == NULL || !orset_header_decode(part->bytes, arena, &header)) {
        return;
    }
    const struct orset_state *state = &header.state;
    add(line, " [part %04x of %llu", (unsigned)(part->fingerprint & 0xffff),
        (unsigned long long)orset_header_count(&header));
    add_dots(line, " applied ", state->context);
    add_dots(line, " partial ", state->partial);
    add_dots(line, " expired ", state->registers.expired);
    add_dots(line, " closed ", state->registers.closed);
    const struct ttl_status ttl = registers_ttl(&state->registers);
    if (ttl.ended.ttl.at.ms != 0) {
        add(line, " ended %lld", (long long)(ttl.ended.ttl.at.ms - WORLD_EPOCH_MS));
    }
    if (ttl.next.ttl.at.ms != 0) {
        add(line, " until %lld", (long long)(ttl.next.ttl.at.ms - WORLD_EPOCH_MS));
    }
    add(line, "]");
}

void trace_line(struct world *world, uint32_t node, const struct trace_record *record) {
    struct line line = {.used = 0};
    add_name(&line, record->key);
    for (uint32_t index = 0; record->object != NULL && index < record->object->value_count; index++) {
        add_value(&line, &record->object->values[index]);
    }
    if (record->object != NULL) {
        add_part(&line, record->object->collection, &world->scratch);
    }
    if (record->kind >= TRACE_REDO_SENT && record->kind <= TRACE_REDO_DROPPED) {
        add(&line, "#%04x.%llu", (unsigned)(record->dot.actor & 0xffff), (unsigned long long)record->dot.n);
    }
    if (record->text != NULL) {
        add(&line, " %s", record->text);
    }
    world_trace(world, "  node %u %s %s", node, kind_texts[record->kind], line.text);
}
