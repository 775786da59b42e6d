#include "sim/checkers/element_check.h"

#include "base/ensure.h"
#include "sim/checkers/element_rules.h"
#include "sim/checkers/isolation.h"

#include <stdio.h>
#include <stdlib.h>

/* What one read tells about the changes of one transaction. */
enum {
    PUT_SEEN = 1,
    PUT_MISSED = 2,
    REMOVAL_SEEN = 4,
    REMOVAL_MISSED = 8,
};

struct check {
    struct history *history;
    struct key_facts *facts; /* by key */
    uint8_t *evidence;       /* by operation, of the read that is being checked */
    char *violation;
    size_t violation_bytes;
};

/* A wrong result of a read. */
struct element_finding {
    const char *promise;
    const char *what;
    uint32_t element;
    uint32_t id;
    enum excuse excuse;
};

static bool accept(struct check *check, const struct key_record *key, struct op_record *read,
                   struct element_finding finding) {
    if (excuse_grant(check->history, finding.excuse, read)) {
        return true;
    }
    snprintf(check->violation, check->violation_bytes, "%s key %s, %s by client %u at %.6f s, element %u, id %u: %s",
             finding.promise, key->name, operation_text(check->history, read), read->client, (double)read->end.ns / 1e9,
             finding.element, finding.id, finding.what);
    return false;
}

/* ---- one key ---- */

static bool holds_sums(const struct key_record *key, uint32_t element) {
    return key->collection != COLLECTION_NONE && key->collection != COLLECTION_SET && element >= FIELDS_SET;
}

/* The writes that the read may show must come to the shown value at least. */
static bool check_shown(struct check *check, const struct key_facts *facts, struct op_record *read,
                        struct sighted_element shown) {
    struct element_finding finding = {"G6", "it shows a value that was replaced, has expired, or was never written",
                                      shown.element, shown.value, EXCUSE_NONE};
    uint64_t explained = 0;
    for (int is_lenient = 0; is_lenient < 2 && explained < shown.value; is_lenient++) {
        for (size_t index = facts->write_count; explained < shown.value && index-- > 0;) {
            const struct element_write_facts *write = &facts->writes[index];
            if (write->change->element != shown.element ||
                (write->change->value != shown.value && !holds_sums(facts->key, shown.element))) {
                continue;
            }
            bool may_show = rules_may_show(facts, write, read);
            enum excuse excuse = is_lenient && !may_show ? rules_excuse_presence(facts, write, read) : EXCUSE_NONE;
            explained += (is_lenient ? excuse != EXCUSE_NONE : may_show) ? write->change->value : 0;
            finding.excuse = excuse != EXCUSE_NONE ? excuse : finding.excuse;
        }
    }
    if (explained < shown.value) {
        finding.excuse = rules_excuse_stranger(facts, read);
    } else if (finding.excuse == EXCUSE_NONE) {
        return true;
    }
    return accept(check, facts->key, read, finding);
}

/* A sum must include the increments that the read must show. */
static bool check_sum(struct check *check, const struct key_facts *facts, struct op_record *read,
                      struct sighted_element shown) {
    struct element_finding finding = {"G1", "a sum lacks an acknowledged increment", shown.element, shown.value,
                                      EXCUSE_NONE};
    uint64_t owed = 0;
    uint64_t owed_without_excuse = 0;
    for (const struct element_write_facts *write = facts->writes; write < facts->writes + facts->write_count; write++) {
        if (write->change->kind == CHANGE_ADD && write->change->element == shown.element &&
            rules_must_show(facts, write, read)) {
            enum excuse excuse = rules_excuse_absence(facts, write, read);
            owed += write->change->value;
            owed_without_excuse += excuse == EXCUSE_NONE ? write->change->value : 0;
            finding.excuse = excuse != EXCUSE_NONE ? excuse : finding.excuse;
        }
    }
    finding.excuse = shown.value < owed_without_excuse ? EXCUSE_NONE : finding.excuse;
    return shown.value >= owed || accept(check, facts->key, read, finding);
}

static bool check_sighting(struct check *check, const struct key_facts *facts, const struct sighting *sighting) {
    struct op_record *read = &check->history->operations[sighting->operation];
    bool holds = true;
    for (uint32_t index = 0; holds && index < sighting->shown_count; index++) {
        struct sighted_element shown = sighting->shown[index];
        holds = check_shown(check, facts, read, shown) &&
                (!holds_sums(facts->key, shown.element) || check_sum(check, facts, read, shown));
    }
    for (size_t index = 0; holds && index < facts->write_count; index++) {
        const struct element_write_facts *write = &facts->writes[index];
        uint32_t element = write->change->element;
        bool was_asked = sighting->element == ALL_ELEMENTS || sighting->element == element;
        if (was_asked && rules_must_show(facts, write, read) && sighting_find(sighting, element) == NULL) {
            holds = accept(check, facts->key, read,
                           (struct element_finding){"G1", "an acknowledged element is missing, and nothing removed it",
                                                    element, write->operation->value_id,
                                                    rules_excuse_absence(facts, write, read)});
        }
    }
    return holds;
}

/* ---- several keys ---- */

static void note(struct check *check, const struct op_record *writer, uint8_t evidence) {
    check->evidence[writer - check->history->operations] |= evidence;
}

/* The read shows this write, so it has missed every later change that replaces the write. `noted_ns` is the time
 * after which the changes of this element have been noted already, since a set's member can match many writes. */
static void note_missed_changes(struct check *check, const struct key_facts *facts,
                                const struct element_write_facts *write, const struct op_record *read,
                                uint64_t *noted_ns) {
    const struct element_log *log = &facts->key->log;
    uint64_t landed_ns = excuse_lands_by(facts->key, write->operation).ns;
    if (landed_ns >= *noted_ns) {
        return;
    }
    *noted_ns = landed_ns;
    for (const struct change *other = write->change; other < log->changes + log->change_count; other++) {
        const struct op_record *later = &check->history->operations[other->operation];
        if (later->start.ns > read->end.ns) {
            return;
        }
        if (later->start.ns > landed_ns && change_covers(other, write->change->element) &&
            change_may_apply(check->history, other)) {
            note(check, later, other->kind == CHANGE_PUT ? PUT_MISSED : REMOVAL_MISSED);
        }
    }
}

/* A SET can lose to an earlier DEL that it did not see. Its absence then says nothing about any later removal. */
static bool may_be_absent_anyway(const struct key_facts *facts, const struct element_write_facts *write,
                                 const struct op_record *read) {
    struct element_write_facts unremoved = *write;
    unremoved.first_remover = NULL;
    return rules_excuse_absence(facts, &unremoved, read) != EXCUSE_NONE;
}

static void gather_evidence(struct check *check, const struct key_facts *facts, const struct sighting *sighting) {
    const struct op_record *read = &check->history->operations[sighting->operation];
    uint64_t *noted_ns = malloc((sighting->shown_count + 1) * sizeof(*noted_ns));
    ENSURE(noted_ns != NULL);
    memset(noted_ns, UINT8_MAX, sighting->shown_count * sizeof(*noted_ns));
    for (size_t index = 0; index < facts->write_count && facts->writes[index].operation->start.ns <= read->end.ns;
         index++) {
        const struct element_write_facts *write = &facts->writes[index];
        const struct sighted_element *shown = sighting_find(sighting, write->change->element);
        if (write->source_excuse != EXCUSE_NONE) {
            continue;
        }
        if (shown != NULL && shown->value == write->change->value) {
            note(check, write->operation, PUT_SEEN);
            note_missed_changes(check, facts, write, read, &noted_ns[shown - sighting->shown]);
        } else if (shown == NULL && (write->first_remover == NULL || write->first_remover->start.ns > read->end.ns)) {
            note(check, write->operation, PUT_MISSED);
        } else if (shown == NULL && write->second_remover_ns > read->end.ns && write->operation->outcome == OP_OK &&
                   write->operation->end.ns < read->start.ns && !may_be_absent_anyway(facts, write, read)) {
            note(check, write->first_remover, REMOVAL_SEEN);
        }
    }
    free(noted_ns);
}

static enum excuse excuse_for_torn(const struct history *history, const struct op_record *read,
                                   struct op_record *writer) {
    enum excuse excuse = isolation_excuse(history, read, read->start);
    if (excuse == EXCUSE_NONE) {
        excuse = excuse_during(history, writer, EXCUSES_OF_BLIND_WRITES);
    }
    if (excuse != EXCUSE_NONE) {
        return excuse;
    }
    excuse = excuse_for_half_done(history, writer);
    writer->is_half_done = excuse != EXCUSE_NONE;
    const bool overlaps = writer->end.ns >= read->start.ns;
    return excuse == EXCUSE_NONE && overlaps && (read->is_outside_log || writer->is_outside_log) ? EXCUSE_KEY_BY_KEY
                                                                                                 : excuse;
}

static bool check_snapshot(struct check *check, uint32_t index) {
    struct history *history = check->history;
    struct op_record *read = &history->operations[index];
    memset(check->evidence, 0, history->count);
    for (uint32_t at = 0; at < read->key_count; at++) {
        const struct element_log *log = &history->keys[read->keys[at]].log;
        for (size_t place = 0; place < log->sighting_count; place++) {
            if (log->sightings[place].operation == index) {
                gather_evidence(check, &check->facts[read->keys[at]], &log->sightings[place]);
            }
        }
    }
    bool holds = true;
    for (size_t at = 0; holds && at < history->count; at++) {
        uint8_t evidence = check->evidence[at];
        bool is_torn = (evidence & (PUT_SEEN | REMOVAL_SEEN)) != 0 && (evidence & (PUT_MISSED | REMOVAL_MISSED)) != 0;
        struct op_record *writer = &history->operations[at];
        if (is_torn && writer->key_count > 1 && !writer->is_half_done) {
            enum excuse excuse = excuse_for_torn(history, read, writer);
            holds = accept(
                check, &history->keys[read->key], read,
                (struct element_finding){"G21", "it shows only a part of a transaction", 0, writer->value_id, excuse});
        }
    }
    return holds;
}

bool element_check(struct history *history, char *violation, size_t violation_bytes) {
    struct check check = {.history = history, .violation = violation, .violation_bytes = violation_bytes};
    check.facts = calloc(history->key_count, sizeof(*check.facts));
    check.evidence = calloc(history->count + 1, 1);
    ENSURE(check.facts != NULL && check.evidence != NULL);
    bool holds = true;
    for (uint32_t key = 0; key < history->key_count; key++) {
        const struct element_log *log = &history->keys[key].log;
        key_facts_init(&check.facts[key], history, &history->keys[key]);
        for (size_t index = 0; holds && index < log->sighting_count; index++) {
            holds = check_sighting(&check, &check.facts[key], &log->sightings[index]);
        }
    }
    for (uint32_t index = 0; holds && index < history->count; index++) {
        const struct op_record *read = &history->operations[index];
        holds = read->name != OP_SCENARIO_READ || read->key_count == 1 || check_snapshot(&check, index);
    }
    for (uint32_t key = 0; key < history->key_count; key++) {
        key_facts_release(&check.facts[key]);
    }
    free(check.facts);
    free(check.evidence);
    return holds;
}
