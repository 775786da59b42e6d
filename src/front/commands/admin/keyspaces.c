/* GRAMME.KEYSPACES and GRAMME.KEYSPACE: the table of keyspaces, told and changed on the whole cluster. */
#include "front/commands/admin/keyspaces.h"

#include "base/text/units.h"
#include "front/access/audit.h"
#include "front/commands/commands.h"
#include "front/pending/answer.h"
#include "ring/keyspace_name.h"

void run_gramme_keyspaces(struct call *call) {
    const bool names_defaults = call->count == 2 && call_is(call, 1, VIEW("withdefaults"));
    if (call->count > 1 && !names_defaults) {
        call_syntax_error(call);
        return;
    }
    call->front->port.keyspaces(call->front->port.self, names_defaults, call_protocol(call), call->reply);
}

static const struct pending_kind change_kind = AUDITED(finish_with_ok);

static bool read_quorum(struct call *call, size_t argument, bool may_be_none, uint8_t *ret) {
    int64_t number;
    if (!may_be_none && call_is(call, argument, VIEW(KEYSPACE_MAJORITY_NAME))) {
        *ret = KEYSPACE_MAJORITY;
        return true;
    }
    if (!call_integer(call, argument, &number)) {
        return false;
    }
    if (number < (may_be_none ? 0 : 1) || number > LIMIT_REPLICAS) {
        call_error(call, VIEW("ERR a quorum must be a number from 1 to 7, and a primary quorum a number from 0 to 7"));
        return false;
    }
    *ret = (uint8_t)number;
    return true;
}

/* The place of a word among others; false, with an error written, when it is none of them. */
static bool read_choice(struct call *call, size_t argument, const struct view *choices, size_t count,
                        const char *problem, unsigned *ret) {
    for (unsigned i = 0; i < count; i++) {
        if (call_is(call, argument, choices[i])) {
            *ret = i;
            return true;
        }
    }
    call_error(call, view_of_string(problem));
    return false;
}

/* With Redis' units, in which only those that end in b are powers of 1024. The other forms of the configuration
 * file, such as 1.5gb and 2GiB, work too. */
static bool read_bytes_setting(struct view text, uint64_t *ret_bytes) {
    static const struct {
        char name[3];
        uint32_t bytes;
    } units[] = {{"", 1},        {"b", 1},        {"k", 1000},       {"kb", 1 << 10},
                 {"m", 1000000}, {"mb", 1 << 20}, {"g", 1000000000}, {"gb", 1 << 30}};
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
        struct view unit = view_of_string(units[i].name);
        uint64_t count;
        if (text.size > unit.size &&
            view_equal_ignoring_case(view_slice(text, text.size - unit.size, unit.size), unit) &&
            view_to_uint64(view_slice(text, 0, text.size - unit.size), &count) &&
            count <= (uint64_t)INT64_MAX / units[i].bytes) {
            *ret_bytes = count * units[i].bytes;
            return true;
        }
    }
    return size_from_text(text, ret_bytes) && *ret_bytes <= INT64_MAX;
}

bool is_budget_setting(struct view name) {
    return view_equal_ignoring_case(name, VIEW("maxmemory")) ||
           view_equal_ignoring_case(name, VIEW("maxmemory-policy"));
}

const char *read_budget_setting(struct view name, struct view value, struct keyspace *keyspace) {
    if (view_equal_ignoring_case(name, VIEW("maxmemory"))) {
        return read_bytes_setting(value, &keyspace->max_bytes) ? NULL : "argument must be a memory value";
    }
    for (unsigned policy = 0; policy_names[policy] != NULL; policy++) {
        if (view_equal_ignoring_case(value, view_of_string(policy_names[policy]))) {
            keyspace->policy = (enum eviction_policy)policy;
            return NULL;
        }
    }
    return "argument(s) must be one of the following: volatile-lru, volatile-lfu, volatile-random, volatile-ttl, "
           "allkeys-lru, allkeys-lfu, allkeys-random, noeviction";
}

static bool read_option(struct call *call, size_t argument, struct keyspace *keyspace) {
    const struct view conflicts[] = {VIEW("siblings"), VIEW("lww")};
    const struct view durabilities[] = {VIEW("sync"), VIEW("interval"), VIEW("none")};
    unsigned choice = 0;
    if (is_budget_setting(call->arguments[argument])) {
        const char *problem = read_budget_setting(call->arguments[argument], call->arguments[argument + 1], keyspace);
        if (problem != NULL) {
            CALL_ERROR_OF(call, VIEW("ERR invalid "), call->arguments[argument], VIEW(": "), view_of_string(problem));
        }
        return problem == NULL;
    }
    if (call_is(call, argument, VIEW("read-quorum"))) {
        return read_quorum(call, argument + 1, false, &keyspace->read_quorum);
    }
    if (call_is(call, argument, VIEW("write-quorum"))) {
        return read_quorum(call, argument + 1, false, &keyspace->write_quorum);
    }
    if (call_is(call, argument, VIEW("primary-read-quorum"))) {
        return read_quorum(call, argument + 1, true, &keyspace->primary_read_quorum);
    }
    if (call_is(call, argument, VIEW("primary-write-quorum"))) {
        return read_quorum(call, argument + 1, true, &keyspace->primary_write_quorum);
    }
    if (call_is(call, argument, VIEW("conflict"))) {
        bool is_read = read_choice(call, argument + 1, conflicts, 2, "ERR conflict must be siblings or lww", &choice);
        keyspace->conflict = (enum conflict_rule)choice;
        return is_read;
    }
    if (call_is(call, argument, VIEW("consistency"))) {
        const struct view names[] = {VIEW("eventual"), VIEW("linearizable")};
        bool is_read =
            read_choice(call, argument + 1, names, 2, "ERR consistency must be eventual or linearizable", &choice);
        keyspace->consistency = (enum consistency)choice;
        return is_read;
    }
    if (call_is(call, argument, VIEW("durability"))) {
        bool is_read =
            read_choice(call, argument + 1, durabilities, 3, "ERR durability must be sync, interval or none", &choice);
        keyspace->durability = (enum durability)choice;
        return is_read;
    }
    call_syntax_error(call);
    return false;
}

static bool read_region_option(struct call *call, size_t option, struct view value, struct keyspace_change *change) {
    const char *expected = region_option_set(&change->keyspace.regions, option, value);
    if (expected != NULL) {
        CALL_ERROR_OF(call, VIEW("ERR "), view_of_string(region_option_names[option]), VIEW(" must be "),
                      view_of_string(expected));
    }
    change->region_options |= (uint8_t)(1U << option);
    return expected == NULL;
}

void submit_keyspace_change(struct call *call, const struct keyspace_change *change) {
    struct buffer *encoding = &call->front->encoding;
    if (call_must_wait_alone(call)) {
        return;
    }
    buffer_clear(encoding);
    keyspace_change_encode(encoding, change);
    struct operation operation = {.kind = OPERATION_KEYSPACES,
                                  .value = arena_copy(call->turn->arena, buffer_view(encoding))};
    audit_submit(call, &change_kind, &(struct audit_note){.event = AUDIT_KEYSPACES_CHANGED}, VIEW(""), &operation);
}

static bool read_prefix(struct call *call, struct keyspace *keyspace) {
    struct view prefix = keyspace_prefix_of_name(call->arguments[2]);
    if (prefix.size > KEYSPACE_PREFIX_SIZE) {
        call_error(call, VIEW("ERR a keyspace prefix can be at most 128 bytes long"));
        return false;
    }
    view_store(keyspace->prefix, prefix);
    keyspace->prefix_bytes = (uint8_t)prefix.size;
    return true;
}

void run_gramme_keyspace_set(struct call *call) {
    struct keyspace_change change = keyspace_change_none();
    if (!read_prefix(call, &change.keyspace)) {
        return;
    }
    if (prefix_is_pattern(keyspace_prefix(&change.keyspace))) {
        call_error(call, VIEW("ERR " PREFIX_IS_NO_PATTERN));
        return;
    }
    /* An operator may choose the tables' home before the first table has created their keyspace. */
    if (key_is_internal(keyspace_prefix(&change.keyspace))) {
        change.keyspace.consistency = CONSISTENCY_LINEARIZABLE;
    }
    if (call->count % 2 == 0) {
        call_syntax_error(call);
        return;
    }
    for (size_t i = 3; i < call->count; i += 2) {
        size_t option = region_option_find(call->arguments[i]);
        if (option < REGION_OPTION_COUNT ? !read_region_option(call, option, call->arguments[i + 1], &change)
                                         : !read_option(call, i, &change.keyspace)) {
            return;
        }
    }
    submit_keyspace_change(call, &change);
}

void run_gramme_keyspace_del(struct call *call) {
    struct keyspace_change change = {.removes = true};
    if (read_prefix(call, &change.keyspace)) {
        submit_keyspace_change(call, &change);
    }
}
