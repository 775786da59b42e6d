/* DynamoDB's expressions. The first byte says whether the rest is a condition, an update, a projection, a statement of
 * PartiQL or an encoded expression. Whatever compiles must survive its encoding, and is then applied to an item. */
#include "items/evaluate.h"
#include "items/parser.h"
#include "items/statement.h"
#include "items/text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { AS_STATEMENT = USE_PROJECTION + 1, AS_ENCODED, FORMS, ATTRIBUTES_MAX = 8 };

static struct attribute sample_item(struct arena *arena) {
    struct statement statement;
    const struct view problem = statement_parse(
        VIEW("INSERT INTO t VALUE {'n': 9.5, 's': 'N', 'l': [1, 'x', [2], {}], 'm': {'a': 1, 'b': {'c': NULL}}, "
             "'t': TRUE, 'u': <<1, 2>>, 'v': <<'x'>>}"),
        NO_ATTRIBUTE, arena, &statement);
    ENSURE(problem.size == 0);
    return statement.item;
}

static struct view encoded(const struct expression *expression, struct arena *arena) {
    struct buffer bytes = {0};
    expression_write(&bytes, expression);
    return arena_adopt(arena, &bytes);
}

static void apply(const struct expression *expression, struct attribute item, struct arena *arena) {
    struct reader reader = reader_of(encoded(expression, arena));
    const struct expression *received = expression_read(&reader, arena);
    ENSURE(reader_finished(&reader) && view_equal(encoded(received, arena), reader.bytes));
    (void)expression_mentions(received, VIEW("m"));
    (void)condition_holds(received, item, arena);
    (void)condition_holds(received, NO_ATTRIBUTE, arena);
    if (received != NULL && received->kind == EXPRESSION_SERIES) {
        struct attribute updated;
        (void)attribute_item_size(item_project(item, received, arena));
        if (item_update(item, received, arena, &updated) == NULL) {
            (void)attribute_item_size(updated);
        }
    }
}

/* Each attribute x of the item is the value :x, and #x stands for its name. */
static void compile(struct view text, enum expression_use use, struct attribute item, struct arena *arena) {
    struct placeholder all[2 * ATTRIBUTES_MAX];
    struct placeholders placeholders = {.all = all};
    struct named_attribute entry;
    struct expression *expression;
    for (struct reader reader = reader_of(item.bytes); attribute_next_entry(&reader, &entry);) {
        all[placeholders.count++] = (struct placeholder){.key = FORMAT(arena, ":%", entry.name), .value = entry.value};
        all[placeholders.count++] = (struct placeholder){.key = FORMAT(arena, "#%", entry.name),
                                                         .value = {.type = ATTRIBUTE_STRING, .bytes = entry.name}};
    }
    if (expression_parse(text, use, &placeholders, arena, &expression).size == 0) {
        apply(expression, item, arena);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct arena arena = {0};
    struct reader reader = reader_of(view_of(data, size));
    const int form = read_u8(&reader) % FORMS;
    const struct attribute item = sample_item(&arena);
    if (form == AS_ENCODED) {
        apply(expression_read(&reader, &arena), item, &arena);
    } else if (form == AS_STATEMENT) {
        const struct view text = read_bytes(&reader, reader_left(&reader));
        const struct attribute parameters =
            view_find(text, '?') < text.size ? attribute_get(item, VIEW("l")) : NO_ATTRIBUTE;
        struct statement statement;
        if (statement_parse(text, parameters, &arena, &statement).size == 0) {
            apply(statement.where, item, &arena);
            apply(statement.series, item, &arena);
        }
    } else {
        compile(read_bytes(&reader, reader_left(&reader)), (enum expression_use)form, item, &arena);
    }
    arena_release(&arena);
    return 0;
}
