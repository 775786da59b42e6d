/* Sets. A member is an element without a value. Adding a member that exists writes it again, so that it survives a
 * concurrent removal: a set is an add-wins observed-remove set. */
#include "base/mutant.h"
#include "types/commands.h"
#include "types/encoding.h"
#include "types/random.h"
#include "types/scan.h"
#include "types/set.h"

static struct collection *open_set(struct type_call *call) {
    return type_open(call, VALUE_MEMBER);
}

static void write_member(struct type_call *call, const struct item *member) {
    resp_write_bulk(call->reply, member->name);
}

static void write_members(struct type_call *call, struct item_list members) {
    resp_write_set(call->reply, members.count, call->protocol);
    for (uint32_t i = 0; i < members.count; i++) {
        write_member(call, item_list_at(members, i, call->arena));
    }
}

void set_write(struct type_call *call, const struct collection *set) {
    write_members(call, encoding_sorted(VALUE_MEMBER, type_list_for_reply(call, set), set->arena));
}

static void write_chosen(struct type_call *call, const struct item *member, bool with_value) {
    (void)with_value; /* a member has no value */
    write_member(call, member);
}

/* ---- writing ---- */

static void type_sadd(struct type_call *call) {
    struct collection *set = open_set(call);
    int64_t added = 0;
    for (size_t i = 2; set != NULL && i < call->count; i++) {
        if (MUTANT(MEMBER_UNWRITTEN) && collection_contains(set, call->arguments[i])) {
            continue;
        }
        added += collection_set(set, call->arguments[i], (struct view){0}) ? 1 : 0;
    }
    if (set != NULL) {
        type_notify_if(call, added > 0, KEY_EVENT_SADD);
        resp_write_integer(call->reply, added);
    }
}

static void type_srem(struct type_call *call) {
    type_remove_named(call, VALUE_MEMBER, KEY_EVENT_SREM);
}

static void type_spop(struct type_call *call) {
    uint64_t wanted = 1;
    bool has_count = call->count == 3;
    if (call->count > 3) {
        type_syntax_error(call);
        return;
    }
    struct collection *set = !has_count || type_pop_count(call, &wanted) ? open_set(call) : NULL;
    if (set == NULL) {
        return;
    }
    struct item_list popped = random_items(call, set, wanted);
    if (has_count) {
        write_members(call, popped);
    } else if (popped.count == 0) {
        resp_write_null(call->reply, call->protocol);
    } else {
        write_member(call, popped.items[0]);
    }
    type_notify_if(call, popped.count > 0, KEY_EVENT_SPOP);
    for (uint32_t i = 0; i < popped.count; i++) {
        collection_remove(set, popped.items[i]);
    }
}

/* ---- reading ---- */

static void type_sismember(struct type_call *call) {
    const struct collection *set = open_set(call);
    if (set != NULL) {
        resp_write_integer(call->reply, collection_contains(set, call->arguments[2]) ? 1 : 0);
    }
}

static void type_smismember(struct type_call *call) {
    const struct collection *set = open_set(call);
    if (set == NULL) {
        return;
    }
    resp_write_array(call->reply, call->count - 2);
    for (size_t i = 2; i < call->count; i++) {
        resp_write_integer(call->reply, collection_contains(set, call->arguments[i]) ? 1 : 0);
    }
}

static void type_scard(struct type_call *call) {
    const struct collection *set = open_set(call);
    if (set != NULL) {
        resp_write_integer(call->reply, set->count);
    }
}

static void type_smembers(struct type_call *call) {
    const struct collection *set = open_set(call);
    if (set != NULL) {
        set_write(call, set);
    }
}

static void type_srandmember(struct type_call *call) {
    if (call->count > 3) {
        type_syntax_error(call); /* Redis reports this before it checks the count */
        return;
    }
    random_reply(call, VALUE_MEMBER, (struct view){0}, write_chosen);
}

static void type_sscan(struct type_call *call) {
    scan_reply(call, VALUE_MEMBER, 1, write_member);
}

/* ---- the table ---- */

static const struct type_command rows[] = {
    ON_KEY("sadd", type_sadd, TYPE_SETS, -3, ADD_FLAGS, GROUP_SET, ONE_KEY(KEY_RW | KEY_INSERT), NULL, "1.0.0",
           "Adds members and returns how many are new", COST_PER_ELEMENT,
           "An addition wins over a concurrent removal of the same member."),
    ON_KEY("srem", type_srem, TYPE_WRITES, -3, COMMAND_WRITE | COMMAND_FAST, GROUP_SET, ONE_KEY(KEY_RW | KEY_DELETE),
           NULL, "1.0.0", "Removes members and returns how many existed", COST_PER_ELEMENT, NOTE_REMOVES_SEEN),
    ON_KEY("sismember", type_sismember, TYPE_READS, 3, READ_FLAGS, GROUP_SET, ONE_KEY(KEY_RO), NULL, "1.0.0",
           "Checks whether a member is in the set", COST_LOOKUP, NOTE_NONE),
    ON_KEY("smismember", type_smismember, TYPE_READS, -3, READ_FLAGS, GROUP_SET, ONE_KEY(KEY_RO | KEY_ACCESS), NULL,
           "6.2.0", "Checks whether each of several members is in the set", COST_PER_ELEMENT, NOTE_NONE),
    ON_KEY("scard", type_scard, TYPE_READS, 2, READ_FLAGS, GROUP_SET, ONE_KEY(KEY_RO), NULL, "1.0.0",
           "Counts the members", COST_CONSTANT, NOTE_NONE),
    ON_KEY("smembers", type_smembers, TYPE_READS, 2, COMMAND_READONLY, GROUP_SET, ONE_KEY(KEY_RO | KEY_ACCESS),
           TIP_RANDOM_ORDER, "1.0.0", "Returns all members", COST_WHOLE, NOTE_NONE),
    ON_KEY("spop", type_spop, TYPE_WRITES, -2, COMMAND_WRITE | COMMAND_FAST, GROUP_SET,
           ONE_KEY(KEY_RW | KEY_ACCESS | KEY_DELETE), TIP_RANDOM_OUTPUT, "1.0.0", "Removes and returns random members",
           COST_PER_ELEMENT, NOTE_POPS),
    ON_KEY("srandmember", type_srandmember, TYPE_READS, -2, COMMAND_READONLY, GROUP_SET, ONE_KEY(KEY_RO | KEY_ACCESS),
           TIP_RANDOM_OUTPUT, "1.0.0", "Returns random members", COST_PER_ELEMENT, NOTE_NONE),
    ON_KEY("sscan", type_sscan, TYPE_READS, -3, COMMAND_READONLY, GROUP_SET, ONE_KEY(KEY_RO | KEY_ACCESS),
           TIP_RANDOM_OUTPUT, "2.8.0", "Returns a batch of members and a cursor", COST_RANGE, NOTE_SCAN),
};

const struct type_table set_commands = TYPE_TABLE(rows);
