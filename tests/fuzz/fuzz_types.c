/* Commands on collections, and what comes of replicas that merge. The input is a program: each instruction runs a
 * command on one of three replicas of a key, writes the key as a whole, merges a replica into another, sets the key's
 * hour, or lets a clock go on. After each, what the replica holds is whole, and its commands agree on what that is.
 *
 *      instruction      u8: what to do (of the table `instructions`) times REPLICAS, plus on which; then what it takes
 *      of a command     u8 its place in the table, u8 RESP3 and how many more arguments than needed, the arguments
 *      an argument      u8: a word of `words`; past them bytes of the input, one long text, or many numbers */
#include "base/ensure.h"
#include "base/limits.h"
#include "front/commands/commands.h"
#include "types/commands.h"
#include "types/fill.h"
#include "version/counter.h"
#include "version/object_codec.h"
#include "version/shown.h"
#include "wire/resp/resp_reader.h"
#include "sim/clients/old_elements.h"
#include "sim/checkers/valid_object.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum {
    REPLICAS = 3,
    INSTRUCTIONS_MOST = 60,
    MORE_ARGUMENTS = 12,
    ARGUMENTS_MOST = 2048,
    WRITTEN_BYTES_MOST = 64 * 1024, /* of a collection; more would only be slower */
};

struct replica {
    struct object object;
    struct dot last;
    struct wall_time now;
};

struct fuzzed_program {
    struct reader input;
    struct arena arena;
    struct rng rng;
    struct buffer bytes;
    struct replica replicas[REPLICAS];
};

/* A command with its arguments. */
struct statement {
    const struct type_command *command;
    struct view *arguments;
    size_t count;
    size_t sources; /* of a command on several keys */
    int protocol;
};

/* ---- arguments ---- */

static const char *const words[] = {
    /* names */
    "", "a", "b", "c", "d", "e", "f", "g", "member", "\xff\xfe", "\r\n", "*",
    /* numbers, and what is nearly one */
    "0", "1", "2", "3", "5", "-1", "-2", "-0", "+1", "01", " 1", "1 ", "1.5", ".5", "-.5", "0.1", "0.2", "3.0", "1e3",
    "1e17", "1e-5", "1e-18", "1e308", "1e400", "0x10", "inf", "-inf", "nan", "0.00000000000000001",
    "9223372036854775807", "-9223372036854775808", "9223372036854775808", "18446744073709551615",
    "18446744073709551616", "2305843009213693952", "-4611686018427387904", "12345678901234567.5",
    /* ends of ranges, and ids */
    "(1", "(2", "(inf", "[a", "(a", "[b", "(", "[", "+", "-", "$", ">", "=", "~", "1-1", "1-*", "5-0", "0-0", "(1-1",
    "1000000-0", "18446744073709551615-18446744073709551615", "18446744073709551615-18446744073709551614",
    /* places */
    "13.361389", "38.115556", "15.087269", "37.502669", "180", "-180", "85.05112878", "90", "200", "20000", "m", "km",
    "ft", "mi",
    /* options */
    "nx", "xx", "gt", "lt", "ch", "incr", "rev", "byscore", "bylex", "limit", "withscores", "withvalues", "match",
    "count", "before", "after", "rank", "maxlen", "minid", "nomkstream", "streams", "block", "weights", "aggregate",
    "sum", "min", "max", "by", "get", "#", "asc", "desc", "alpha", "frommember", "fromlonlat", "byradius", "bybox",
    "any", "withdist", "withhash", "withcoord", "storedist", "left", "right"};

enum { WORD_COUNT = sizeof(words) / sizeof(words[0]), LONG_TEXT = 254, MANY_NUMBERS = 255 };

/* These take the marks below LONG_TEXT, downwards. Another entry in `words` would change the length of every literal in
 * the corpus. */
static const char *const more_words[] = {"keepref", "delref", "acked", "bypolygon", "noscores"};

static struct view number_text(struct fuzzed_program *program, uint64_t number) {
    uint8_t *text = arena_take(&program->arena, DECIMAL_BYTES_MOST);
    return view_of(text, (size_t)(decimal_store(text, number) - text));
}

static struct view read_argument(struct fuzzed_program *program, uint8_t mark) {
    if (mark < WORD_COUNT) {
        return view_of_string(words[mark]);
    }
    if (mark >= LONG_TEXT) {
        uint8_t *text = arena_take(&program->arena, 300);
        memset(text, 'x', 300);
        return view_of(text, 300);
    }
    if (mark >= LONG_TEXT - sizeof(more_words) / sizeof(more_words[0])) {
        return view_of_string(more_words[LONG_TEXT - 1 - mark]);
    }
    return read_bytes(&program->input, mark - (size_t)WORD_COUNT);
}

/* At least so many; of a command that takes any number maybe more. */
static void read_arguments(struct fuzzed_program *program, struct statement *statement, size_t least, size_t more) {
    statement->arguments = ARENA_ARRAY(&program->arena, struct view, ARGUMENTS_MOST + UINT8_MAX);
    statement->arguments[0] = view_of_string(statement->command->info.name);
    statement->arguments[1] = VIEW("key");
    statement->count = 2;
    while (statement->count < least + more && statement->count < ARGUMENTS_MOST) {
        uint8_t mark = read_u8(&program->input);
        uint8_t many = mark == MANY_NUMBERS && more > 0 ? read_u8(&program->input) : 0;
        for (uint8_t i = 0; i < many; i++) {
            statement->arguments[statement->count++] = number_text(program, i);
        }
        if (many == 0) {
            statement->arguments[statement->count++] = read_argument(program, mark);
        }
    }
}

/* Those that no client can type, or not so. */
static const struct {
    const char *name;
    int arity;
} untyped[] = {
    {"gramme.has", 3},
    {"gramme.hset", 4},
    {"gramme.news", 5},
    {"gramme.pop", -4},
    {"gramme.ready", 3},
    {"sort", -3},
    {"gramme.encoding", 2},
    {"gramme.dump", 2},
    {"gramme.usage", 2},
    {"gramme.radius", -7},
    {"gramme.radiusbymember", -6},
};

/* As clients see it; NULL for one that they can't type. */
static const struct command *find_typed(struct view name) {
    static struct command_index index;
    const struct refusal *refusal;
    if (index.count == 0) {
        command_index_init(&index);
    }
    return command_find(&index, name, &refusal);
}

/* Keys are any names; a number that counts them makes as many sources. */
static size_t count_sources(const struct command *typed, const struct statement *statement) {
    size_t keys = 0;
    for (size_t key = command_next_key(typed, statement->arguments, statement->count, 0); key != 0;
         key = command_next_key(typed, statement->arguments, statement->count, key)) {
        keys++;
    }
    size_t targets = (statement->command->use != TYPE_READS) ? 1 : 0;
    return keys < targets ? 0 : keys - targets;
}

/* The corpus numbers the commands in alphabetical order. Field TTLs need a collection part (fuzz_hash_fields.c). */
static const struct type_command *command_numbered(uint8_t number) {
    static const struct type_command *sorted[UINT8_MAX + 1];
    static size_t count;
    static size_t next;
    for (const struct type_command *command; (command = type_command_at(next)) != NULL; next++) {
        if (command == hash_expiry_commands.rows) {
            next += hash_expiry_commands.count - 1;
            continue;
        }
        size_t place = count++;
        for (; place > 0 && strcmp(sorted[place - 1]->info.name, command->info.name) > 0; place--) {
            sorted[place] = sorted[place - 1];
        }
        sorted[place] = command;
    }
    return sorted[number % count];
}

/* False: there is nothing to run. */
static bool read_statement(struct fuzzed_program *program, struct statement *ret) {
    *ret = (struct statement){.command = command_numbered(read_u8(&program->input))};
    struct view name = view_of_string(ret->command->info.name);
    const struct command *typed = find_typed(name);
    uint8_t shape = read_u8(&program->input);
    int arity = typed == NULL ? 0 : typed->arity;
    for (size_t i = 0; i < sizeof(untyped) / sizeof(untyped[0]); i++) {
        arity = view_equal(view_of_string(untyped[i].name), name) ? untyped[i].arity : arity;
    }
    if (arity == 0) {
        return false;
    }
    bool is_pair = view_equal(name, VIEW("gramme.news")); /* in RESP3: of a map that is made of several */
    ret->protocol = is_pair ? 2 : 2 + shape % 2;
    size_t more = arity > 0 ? 0 : shape / 2 % MORE_ARGUMENTS;
    read_arguments(program, ret, (size_t)(arity < 0 ? -arity : arity), more);
    bool is_across = typed != NULL && command_handler_of(typed) != run_on_type && typed->run != run_gramme_hset;
    if (view_equal(name, VIEW("sort")) || view_starts_with(name, VIEW("gramme.radius"))) {
        ret->sources = 1;
    } else if (is_across && ret->command->route != ROUTE_STORE_OPTION) {
        if (typed->keys.first > 1 || typed->keys.counted_by != 0) { /* no key comes first */
            ret->arguments[1] = read_argument(program, read_u8(&program->input));
        }
        ret->sources = count_sources(typed, ret);
    }
    return true;
}

/* ---- what is always so ---- */

/* Some marks are of one protocol alone, and RESP3 has one null. */
static void check_marks(struct view reply, int protocol) {
    struct view marks = protocol < 3 ? VIEW("+-:$*") : VIEW("+-:$*_,#%~");
    size_t place = 0;
    while (place < reply.size) {
        uint8_t mark = reply.data[place];
        struct view line = view_slice(reply, place + 1, reply.size - place - 1);
        line.size = view_find(line, '\r');
        int64_t size = 0;
        bool is_counted = (mark == '$' || mark == '*') && view_to_int64(line, &size);
        ENSURE(view_find(marks, mark) < marks.size);
        ENSURE(!is_counted || size >= 0 || protocol < 3);
        place += 1 + line.size + 2 + (mark == '$' && size >= 0 ? (size_t)size + 2 : 0);
    }
}

static const struct resp_reply *read_reply(struct fuzzed_program *program, int protocol) {
    struct resp_reader reader = {0};
    const struct resp_reply *reply;
    size_t consumed;
    struct view bytes = arena_copy(&program->arena, buffer_view(&program->bytes));
    ENSURE(resp_read(&reader, bytes, &program->arena, &consumed, &reply) == RESP_REPLY_READY);
    ENSURE(consumed == bytes.size);
    check_marks(bytes, protocol);
    return reply;
}

static void check_object(struct fuzzed_program *program, const struct object *object) {
    struct object decoded;
    ENSURE(object_is_valid(object) && object_is_whole(object));
    buffer_clear(&program->bytes);
    object_encode(&program->bytes, object);
    ENSURE(object_decode(buffer_view(&program->bytes), &program->arena, &decoded));
    ENSURE(object_equal(&decoded, object));
}

/* What the command made of the collection is what the next one finds. */
static void check_written(struct fuzzed_program *program, const struct replica *replica, const struct type_call *call) {
    const struct collection *made = call->collection;
    struct collection *found = collection_of(&replica->object, made->kind, replica->now, &program->arena);
    struct item_list list = collection_list(made);
    ENSURE(found->count == made->count && list.count == made->count);
    for (uint32_t i = 0; i < list.count; i++) {
        const struct item *same = collection_find(found, list.items[i]->name);
        bool may_keep_sibling =
            view_equal(call->arguments[0], VIEW("gramme.hset")) && view_equal(list.items[i]->name, call->arguments[2]);
        ENSURE(same != NULL && (may_keep_sibling || view_equal(same->bytes, list.items[i]->bytes)));
    }
}

/* ---- running ---- */

static struct stamp next_stamp(const struct replica *replica) {
    uint64_t above = object_greatest_time(&replica->object).value;
    uint64_t now = hybrid_time_of_wall(replica->now).value;
    return (struct stamp){
        .dot = {replica->last.actor, replica->last.n + 1},
        .time = {now > above ? now : above + 1},
    };
}

static void write_elements(struct fuzzed_program *program, struct replica *replica, struct element_write *write) {
    struct stamp stamp = next_stamp(replica);
    struct object before = replica->object;
    struct object alone;
    replica->object = elements_write(&before, &stamp, write, replica->now, &program->arena, &alone);
    replica->last.n += elements_count_dots(write);
    if (!object_is_absent(&alone)) {
        struct object merged = object_merge(&before, &alone, CONFLICT_SIBLINGS, &program->arena);
        check_object(program, &alone);
        ENSURE(object_equal(&merged, &replica->object));
    }
}

/* What another replica would be told of the field: maybe not all that there is, or more. */
static const struct context *follow_other(struct fuzzed_program *program, const struct statement *statement) {
    const struct replica *other = &program->replicas[statement->protocol % REPLICAS];
    struct siblings siblings = siblings_of_field(&other->object, statement->arguments[2], other->now, &program->arena);
    struct context *context = ARENA_ARRAY(&program->arena, struct context, 1);
    *context = siblings.context;
    return context;
}

static struct type_call begin_call(struct fuzzed_program *program, const struct replica *replica,
                                   const struct statement *statement) {
    struct object *sources = ARENA_ARRAY(&program->arena, struct object, statement->sources);
    for (size_t i = 0; i < statement->sources; i++) {
        sources[i] = program->replicas[i % REPLICAS].object;
    }
    buffer_clear(&program->bytes);
    return (struct type_call){
        .arguments = statement->arguments,
        .count = statement->count,
        .object = &replica->object,
        .sources = sources,
        .source_count = statement->sources,
        .follows = strcmp(statement->command->info.name, "gramme.hset") == 0 ? follow_other(program, statement) : NULL,
        .now = replica->now,
        .rng = &program->rng,
        .arena = &program->arena,
        .reply = &program->bytes,
        .protocol = statement->protocol,
    };
}

/* A command on one key. */
static const struct resp_reply *run(struct fuzzed_program *program, struct replica *replica,
                                    const struct statement *statement) {
    struct element_write write;
    struct type_call call = begin_call(program, replica, statement);
    bool writes = type_run(&call, statement->command, &write);
    const struct resp_reply *reply = read_reply(program, statement->protocol);
    ENSURE((reply->kind == RESP_REPLY_ERROR) == call.has_failed);
    ENSURE(!writes || ((statement->command->use != TYPE_READS) && !call.has_failed));
    bool looks_only = statement->command->use == TYPE_READS && call.collection != NULL;
    ENSURE(!looks_only || !collection_changes(call.collection, &write));
    if (writes && collection_bytes(call.collection) <= WRITTEN_BYTES_MOST) {
        write_elements(program, replica, &write);
        check_written(program, replica, &call);
    }
    return reply;
}

static void put(struct fuzzed_program *program, struct replica *replica, enum value_type type, struct view bytes) {
    struct stamp stamp = next_stamp(replica);
    struct context past = object_past(&replica->object, &program->arena);
    struct value value = {.type = type, .format = VALUE_FORMAT, .hash = hash128(bytes), .bytes = bytes};
    replica->object = object_put(&replica->object, &past, &stamp, &value, CONFLICT_SIBLINGS, &program->arena);
    replica->last.n++;
}

/* A command on several keys, which are the replicas; what it stores is written as the replica's owner is sent it. */
static void run_across(struct fuzzed_program *program, struct replica *replica, const struct statement *statement) {
    struct element_write write;
    struct type_call call = begin_call(program, replica, statement);
    bool has_elements = type_run(&call, statement->command, &write);
    const struct resp_reply *reply = read_reply(program, statement->protocol);
    ENSURE((reply->kind == RESP_REPLY_ERROR) == call.has_failed);
    if (statement->command->use == TYPE_READS || call.has_failed) {
        return;
    }
    if (!has_elements) {
        put(program, replica, VALUE_TOMBSTONE, (struct view){0});
        return;
    }
    buffer_clear(&program->bytes);
    type_fill_encode(&program->bytes, &write, 0, false);
    struct view encoded = arena_copy(&program->arena, buffer_view(&program->bytes));
    struct type_call sent = {0};
    ENSURE(type_arguments_decode(encoded, VIEW("key"), &program->arena, &sent));
    struct statement fill = {
        .command = type_command_find(sent.arguments[0]),
        .arguments = (struct view *)(uintptr_t)sent.arguments,
        .count = sent.count,
        .protocol = 2,
    };
    reply = run(program, replica, &fill);
    ENSURE(reply->kind == RESP_REPLY_INTEGER && reply->integer == 1);
}

/* ---- what commands tell ---- */

static const struct resp_reply *ask(struct fuzzed_program *program, struct replica *replica, const char *name,
                                    size_t count, const struct view *more) {
    struct view *arguments = ARENA_ARRAY(&program->arena, struct view, count + 2);
    struct statement statement = {
        .command = type_command_find(view_of_string(name)),
        .arguments = arguments,
        .count = count + 2,
        .protocol = 2,
    };
    arguments[0] = view_of_string(name);
    arguments[1] = VIEW("key");
    for (size_t i = 0; i < count; i++) {
        arguments[i + 2] = more[i];
    }
    return run(program, replica, &statement);
}

/* Each name of a hash or a set, asked for by itself, has what was told of all. */
static void check_each(struct fuzzed_program *program, struct replica *replica, const char *asking,
                       const struct resp_reply *all, size_t step) {
    size_t count = all->count / step;
    struct view *names = ARENA_ARRAY(&program->arena, struct view, count);
    for (size_t i = 0; i < count; i++) {
        names[i] = all->items[i * step].text;
    }
    const struct resp_reply *each = ask(program, replica, asking, count, names);
    ENSURE(each->count == count);
    for (size_t i = 0; i < count; i++) {
        struct view told = step == 2 ? all->items[2 * i + 1].text : VIEW("1");
        ENSURE(each->items[i].kind != RESP_REPLY_NULL && view_equal(each->items[i].text, told));
    }
}

static void check_order(struct fuzzed_program *program, struct replica *replica, const struct resp_reply *all) {
    for (size_t i = 0; i + 3 < all->count; i += 2) {
        double score;
        double next;
        ENSURE(double_read(all->items[i + 1].text, &score) && double_read(all->items[i + 3].text, &next));
        ENSURE(score < next || (score == next && view_compare(all->items[i].text, all->items[i + 2].text) < 0));
    }
    size_t last = all->count / 2 - 1;
    ENSURE(ask(program, replica, "zrank", 1, &all->items[2 * last].text)->integer == (int64_t)last);
    ENSURE(ask(program, replica, "zrevrank", 1, &all->items[2 * last].text)->integer == 0);
}

static void check_places(struct fuzzed_program *program, struct replica *replica, const struct resp_reply *all) {
    const size_t places[] = {0, all->count / 2, all->count - 1};
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        struct view place = number_text(program, places[i]);
        ENSURE(view_equal(ask(program, replica, "lindex", 1, &place)->text, all->items[places[i]].text));
    }
}

/* One that tells all, one that counts; how many parts of the reply are one element. */
static const struct {
    enum value_type kind;
    const char *all;
    const char *count;
    size_t step;
    size_t more;
    struct view arguments[3];
} readings[] = {
    {VALUE_FIELD, "hgetall", "hlen", 2, 0, {{0}}},
    {VALUE_MEMBER, "smembers", "scard", 1, 0, {{0}}},
    {VALUE_SCORE,
     "zrange",
     "zcard",
     2,
     3,
     {{(const uint8_t *)"0", 1}, {(const uint8_t *)"-1", 2}, {(const uint8_t *)"withscores", 10}}},
    {VALUE_ITEM, "lrange", "llen", 1, 2, {{(const uint8_t *)"0", 1}, {(const uint8_t *)"-1", 2}}},
    {VALUE_ENTRY, "xrange", "xlen", 1, 2, {{(const uint8_t *)"-", 1}, {(const uint8_t *)"+", 1}}},
};

static void check_told(struct fuzzed_program *program, struct replica *replica) {
    const struct value *shown = object_shown(&replica->object, replica->now, &program->arena);
    for (size_t i = 0; shown != NULL && i < sizeof(readings) / sizeof(readings[0]); i++) {
        if (readings[i].kind != value_kind(shown)) {
            continue;
        }
        const struct resp_reply *all = ask(program, replica, readings[i].all, readings[i].more, readings[i].arguments);
        int64_t count = ask(program, replica, readings[i].count, 0, NULL)->integer;
        ENSURE((size_t)count * readings[i].step == all->count);
        ENSURE(count > 0 || readings[i].kind == VALUE_ENTRY); /* a stream may be empty */
        switch (readings[i].kind) {
        case VALUE_FIELD:
            check_each(program, replica, "hmget", all, 2);
            break;
        case VALUE_MEMBER:
            check_each(program, replica, "smismember", all, 1);
            break;
        case VALUE_SCORE:
            check_each(program, replica, "zmscore", all, 2);
            check_order(program, replica, all);
            break;
        case VALUE_ITEM:
            check_places(program, replica, all);
            break;
        default:
            break;
        }
    }
}

/* ---- instructions ---- */

static void do_command(struct fuzzed_program *program, struct replica *replica) {
    struct statement statement;
    if (!read_statement(program, &statement)) {
        return;
    }
    if (statement.sources > 0) {
        run_across(program, replica, &statement);
    } else {
        (void)run(program, replica, &statement);
    }
}

static void do_merge(struct fuzzed_program *program, struct replica *replica) {
    const struct object *other = &program->replicas[read_u8(&program->input) % REPLICAS].object;
    struct object here = object_merge(&replica->object, other, CONFLICT_SIBLINGS, &program->arena);
    struct object there = object_merge(other, &replica->object, CONFLICT_SIBLINGS, &program->arena);
    struct object again = object_merge(&here, other, CONFLICT_SIBLINGS, &program->arena);
    ENSURE(object_equal(&here, &there) && object_equal(&here, &again));
    replica->object = here;
}

/* By milliseconds, or by more than anybody waits for anything. */
static void do_wait(struct fuzzed_program *program, struct replica *replica) {
    uint64_t steps = read_u8(&program->input);
    replica->now.ms += steps * steps * steps;
}

static void do_expire(struct fuzzed_program *program, struct replica *replica) {
    uint64_t steps = read_u8(&program->input);
    struct expiry expiry = {
        .at = {steps == 0 ? 0 : replica->now.ms + steps * steps},
        .stamp = next_stamp(replica).time,
    };
    replica->object = object_expire(&replica->object, expiry, replica->now, &program->arena);
}

/* SET, INCRBY or DEL. */
static void do_whole(struct fuzzed_program *program, struct replica *replica) {
    uint8_t choice = read_u8(&program->input);
    const struct value *shown = object_shown(&replica->object, replica->now, &program->arena);
    if (choice % 4 == 0) {
        put(program, replica, VALUE_TOMBSTONE, (struct view){0});
    } else if (choice % 4 == 1 && (shown == NULL || value_kind(shown) == VALUE_STRING)) {
        struct stamp stamp = next_stamp(replica);
        replica->object = counter_add(&replica->object, &stamp, (struct fixed){choice, 0}, replica->now,
                                      CONFLICT_SIBLINGS, &program->arena);
        replica->last.n++;
    } else {
        put(program, replica, VALUE_STRING, number_text(program, choice));
    }
}

/* The rest of the input, as if another node had sent it: no reply is promised to a stranger, but the node stays up. */
static void do_received(struct fuzzed_program *program, struct replica *replica) {
    struct view bytes = read_bytes(&program->input, reader_left(&program->input));
    struct element_write write;
    struct type_call call = {
        .object = &replica->object,
        .follows = &(struct context){0},
        .now = replica->now,
        .rng = &program->rng,
        .arena = &program->arena,
        .reply = &program->bytes,
    };
    if (!type_arguments_decode(bytes, VIEW("key"), &program->arena, &call)) {
        return;
    }
    const struct type_command *command = type_command_find(call.arguments[0]);
    struct object *none = ARENA_ARRAY(&program->arena, struct object, call.count);
    memset(none, 0, sizeof(*none) * call.count);
    call.sources = none;
    if (command != NULL && type_run(&call, command, &write)) {
        write_elements(program, replica, &write);
    }
}

static void (*const instructions[])(struct fuzzed_program *program, struct replica *replica) = {
    do_command, do_command, do_command, do_command, do_command,  do_command,
    do_merge,   do_wait,    do_expire,  do_whole,   do_received,
};

enum { INSTRUCTION_KINDS = sizeof(instructions) / sizeof(instructions[0]) };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static struct fuzzed_program program;
    program = (struct fuzzed_program){.input = reader_of(view_of(data, size))};
    program.arena = (struct arena){0};
    program.bytes = (struct buffer){0};
    rng_init(&program.rng, 1);
    for (uint64_t i = 0; i < REPLICAS; i++) {
        program.replicas[i] = (struct replica){.last = {1000 + i, 0}, .now = {1000 * 1000}};
    }
    for (int i = 0; i < INSTRUCTIONS_MOST && reader_left(&program.input) > 0; i++) {
        uint8_t instruction = read_u8(&program.input);
        struct replica *replica = &program.replicas[instruction % REPLICAS];
        instructions[instruction / REPLICAS % INSTRUCTION_KINDS](&program, replica);
        check_object(&program, &replica->object);
        check_told(&program, replica);
    }
    buffer_release(&program.bytes);
    arena_release(&program.arena);
    return 0;
}
