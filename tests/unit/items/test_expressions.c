/* Conditions, updates and projections, as expressions and as PartiQL. Values are written as PartiQL's literals. Each
 * expression goes through its encoding, as it does on its way to a bucket. */
#include "base/rng.h"
#include "items/evaluate.h"
#include "items/parser.h"
#include "items/statement.h"
#include "items/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define ITEM         "{'n': 5, 's': 'hello', 'l': [1, 'x', [2]], 'm': {'a': 1, 'b': {'c': NULL}}, 'ns': <<1, 2>>}"
#define VALUES                                                                                                         \
    "{':1': 1, ':2': 2, ':10': 10, ':he': 'he', ':ll': 'll', ':N': 'N', ':l': [7], ':ns': <<2, 3>>, '#n': 'n'}"

enum { SEED = 7, ROUNDS = 500, PLACEHOLDERS_MAX = 16 };

static struct arena arena;

static struct statement statement_of(struct view text) {
    struct statement statement;
    const struct view problem = statement_parse(text, NO_ATTRIBUTE, &arena, &statement);
    if (problem.size > 0) {
        fail_msg("%.*s: %.*s", (int)text.size, text.data, (int)problem.size, problem.data);
    }
    return statement;
}

static struct attribute item_of(const char *literal) {
    return statement_of(FORMAT(&arena, "INSERT INTO t VALUE %", view_of_string(literal))).item;
}

static struct expression *sent(const struct expression *expression) {
    struct buffer bytes = {0};
    expression_write(&bytes, expression);
    struct reader reader = reader_of(arena_adopt(&arena, &bytes));
    struct expression *received = expression_read(&reader, &arena);
    assert_true(reader_finished(&reader));
    return received;
}

/* NULL if the text is refused. */
static struct expression *compiled(struct view text, enum expression_use use) {
    struct placeholder all[PLACEHOLDERS_MAX];
    struct placeholders placeholders = {.all = all};
    struct named_attribute entry;
    struct expression *expression;
    for (struct reader reader = reader_of(item_of(VALUES).bytes); attribute_next_entry(&reader, &entry);) {
        all[placeholders.count++] = (struct placeholder){.key = entry.name, .value = entry.value};
    }
    return expression_parse(text, use, &placeholders, &arena, &expression).size == 0 ? sent(expression) : NULL;
}

static void expect_condition(struct view text, struct view partiql, bool holds) {
    const struct expression *condition = compiled(text, USE_CONDITION);
    const struct expression *where = sent(statement_of(FORMAT(&arena, "SELECT * FROM t WHERE %", partiql)).where);
    if (condition == NULL || condition_holds(condition, item_of(ITEM), &arena) != holds ||
        condition_holds(where, item_of(ITEM), &arena) != holds) {
        fail_msg("%.*s", (int)text.size, text.data);
    }
}

static const struct {
    const char *text;
    const char *partiql;
    bool holds;
} conditions[] = {
    {"#n < :10", "\"n\" < 10", true},
    {"n = :1", "n = 1", false},
    {"n <> :he", "n <> 'he'", true},
    {"n >= :he", "n >= 'he'", false},
    {"q = q2", "q = q2", false},
    {"q <> :1", "q <> 1", true},
    {"n BETWEEN :2 AND :10", "n BETWEEN 2 AND 1e1", true},
    {"n between :1 and :2", "n between 1 and 2", false},
    {"l[2][0] IN (:1, :2)", "l[2][0] IN [1, 2]", true},
    {"m.a IN (:2, :he)", "m.a IN [2, 'he']", false},
    {"attribute_exists(m.b.c)", "m.b.c IS NOT MISSING", true},
    {"attribute_not_exists(l[3])", "l[3] IS MISSING", true},
    {"attribute_exists(m[0])", "m[0] IS NOT MISSING", false},
    {"attribute_type(n, :N)", "attribute_type(n, 'N')", true},
    {"begins_with(s, :he)", "begins_with(s, 'he')", true},
    {"begins_with(s, :ll)", "begins_with(s, 'll')", false},
    {"contains(s, :ll)", "contains(s, 'll')", true},
    {"contains(ns, :2)", "contains(ns, 2)", true},
    {"contains(l, :2)", "contains(l, 2)", false},
    {"size(s) = n", "size(s) = n", true},
    {"size(m) = :2", "size(m) = 2", true},
    {"size(n) >= :1", "size(n) >= 1", false},
};

static void conditions_follow_dynamodb(void **state) {
    (void)state;
    for (size_t i = 0; i < COUNT(conditions); i++) {
        expect_condition(view_of_string(conditions[i].text), view_of_string(conditions[i].partiql),
                         conditions[i].holds);
    }
}

struct formula {
    struct view text;
    struct view partiql;
    bool holds;
    int binding; /* of its outermost operator: 0 for OR, 1 for AND, 2 for NOT and 3 for none */
};

static struct formula draw_formula(struct rng *rng, int depth, int binding_min) {
    const size_t leaf = (size_t)rng_below(rng, COUNT(conditions));
    struct formula whole = {.text = view_of_string(conditions[leaf].text),
                            .partiql = view_of_string(conditions[leaf].partiql),
                            .holds = conditions[leaf].holds,
                            .binding = depth == 0 ? 3 : (int)rng_below(rng, 4)};
    if (whole.binding < 3) {
        const char *pattern = (const char *[]){"% OR %", "% AND %", "NOT %"}[whole.binding];
        const struct formula a = draw_formula(rng, depth - 1, whole.binding == 2 ? 3 : whole.binding);
        const struct formula b = draw_formula(rng, depth - 1, whole.binding);
        const size_t pieces = whole.binding == 2 ? 1 : 2;
        whole.text = text_format(&arena, pattern, (struct view[]){a.text, b.text}, pieces);
        whole.partiql = text_format(&arena, pattern, (struct view[]){a.partiql, b.partiql}, pieces);
        whole.holds = whole.binding == 0 ? a.holds || b.holds : whole.binding == 1 ? a.holds && b.holds : !a.holds;
    }
    if (whole.binding < binding_min) {
        whole.text = FORMAT(&arena, "(%)", whole.text);
        whole.partiql = FORMAT(&arena, "(%)", whole.partiql);
    }
    return whole;
}

static void not_binds_before_and_before_or(void **state) {
    struct rng rng;
    (void)state;
    print_message("seed %d\n", SEED);
    rng_init(&rng, SEED);
    for (int round = 0; round < ROUNDS; round++) {
        const struct formula formula = draw_formula(&rng, 4, 0);
        expect_condition(formula.text, formula.partiql, formula.holds);
        arena_reset(&arena);
    }
}

static void expect_update(const struct expression *actions, const char *text, const char *before, const char *after) {
    struct attribute item;
    assert_non_null(actions);
    const char *problem = item_update(item_of(before), actions, &arena, &item);
    if (after == NULL ? problem == NULL : problem != NULL || !attribute_equal(item, item_of(after))) {
        fail_msg("%s", text);
    }
}

static void updates_see_the_old_item(void **state) {
    static const char *const rows[][4] = {
        /* expression, PartiQL or NULL, before, after or NULL for an error */
        {"SET a = b, b = a", "SET a = b SET b = a", "{'a': 1, 'b': 2}", "{'a': 2, 'b': 1}"},
        {"SET a = a - :10", "SET a = a - 10", "{'a': 0.5}", "{'a': -9.5}"},
        {"SET a = a + :1", "SET a = a + 1", "{'a': 'x'}", NULL},
        {"SET a = a + :1", "SET a = a + 1", "{'a': 1e38}", NULL},
        {"SET a = q", "SET a = q", "{}", NULL},
        {"SET a.b = :1", "SET a.b = 1", "{}", NULL},
        {"SET a.b = :1 REMOVE a.c", "SET a.b = 1 REMOVE a.c", "{'a': {'c': 1}}", "{'a': {'b': 1}}"},
        {"SET a = if_not_exists(a, :1), b = if_not_exists(b, :1)", NULL, "{'a': 5}", "{'a': 5, 'b': 1}"},
        {"SET a = list_append(:l, a)", "SET a = list_append([7], a)", "{'a': [1]}", "{'a': [7, 1]}"},
        {"SET a[9] = :2, a[5] = :1", "SET a[9] = 2, a[5] = 1", "{'a': [0]}", "{'a': [0, 1, 2]}"},
        {"REMOVE a[0], a[2], a[7], q", "REMOVE a[0], a[2], a[7], q", "{'a': [0, 1, 2, 3]}", "{'a': [1, 3]}"},
        {"REMOVE a[0] SET a[1] = :10", "REMOVE a[0] SET a[1] = 10", "{'a': [0, 1]}", "{'a': [10]}"},
        {"ADD a :1, b :2", NULL, "{'a': 1}", "{'a': 2, 'b': 2}"},
        {"ADD a :ns", "SET a = set_add(a, <<2, 3>>)", "{'a': <<1, 2>>}", "{'a': <<1, 2, 3>>}"},
        {"ADD a :ns", "SET a = set_add(a, <<2, 3>>)", "{'a': <<'x'>>}", NULL},
        {"DELETE a :ns", "SET a = set_delete(a, <<2, 3>>)", "{'a': <<1, 2>>}", "{'a': <<1>>}"},
        {"DELETE a :ns, q :ns", NULL, "{'a': <<2.0>>}", "{}"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        expect_update(compiled(view_of_string(rows[i][0]), USE_UPDATE), rows[i][0], rows[i][2], rows[i][3]);
        if (rows[i][1] != NULL) {
            const struct view text = FORMAT(&arena, "UPDATE t % WHERE k = 1", view_of_string(rows[i][1]));
            expect_update(sent(statement_of(text).series), rows[i][1], rows[i][2], rows[i][3]);
        }
    }
}

static void projections_keep_only_their_paths(void **state) {
    static const char *const rows[][2] = {
        {"s, #n", "{'n': 5, 's': 'hello'}"},
        {"l[2][0], l[0], l[9]", "{'l': [1, [2]]}"},
        {"m.b.c, m.q", "{'m': {'b': {'c': NULL}}}"},
        {"q, m.q, n.a, ns[0]", "{}"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        const struct expression *paths = compiled(view_of_string(rows[i][0]), USE_PROJECTION);
        assert_true(attribute_equal(item_project(item_of(ITEM), paths, &arena), item_of(rows[i][1])));
    }
}

static void invalid_texts_are_refused(void **state) {
    static const char *const texts[][8] = {
        [USE_CONDITION] = {"", "n", "n = :q", "#q = :1", "name = :1", "((n = :1))", "size(s)", "n BETWEEN :2 AND :1"},
        [USE_UPDATE] = {"SET", "SET a = :1 SET b = :1", "SET a = :1 REMOVE a.b", "SET a[0] = :1, a.b = :1", "ADD a :he",
                        "DELETE a :1", "SET a = size(s)", "SET a = :1 + :1 + :1"},
        [USE_PROJECTION] = {"a,", "a, a", "a, a.b", ":1", "a[", "a[-1]", "a[x]", "a b"},
    };
    static const char *const statements[] = {"",
                                             "SELECT FROM t",
                                             "SELECT * FROM t WHERE a = ?",
                                             "SELECT * FROM t WHERE a = 'x",
                                             "INSERT INTO t VALUE [1]",
                                             "INSERT INTO t VALUE {'a': <<1, 'x'>>}",
                                             "UPDATE t SET a = 1, a.b = 2 WHERE k = 1",
                                             "DELETE FROM t WHERE k = 1 RETURNING ALL NEW *"};
    struct statement statement;
    (void)state;
    for (size_t use = 0; use < COUNT(texts); use++) {
        for (size_t i = 0; i < COUNT(texts[0]); i++) {
            if (compiled(view_of_string(texts[use][i]), (enum expression_use)use) != NULL) {
                fail_msg("%s", texts[use][i]);
            }
        }
    }
    for (size_t i = 0; i < COUNT(statements); i++) {
        assert_true(statement_parse(view_of_string(statements[i]), NO_ATTRIBUTE, &arena, &statement).size > 0);
    }
}

static void a_statement_has_its_clauses_and_parameters(void **state) {
    const struct attribute parameters = attribute_get(item_of("{'p': ['it''s', 5]}"), VIEW("p"));
    const struct view text = VIEW("select a, b.c from \"t.1\".\"by a\" where s <> ? and n = ? order by n desc");
    struct statement statement;
    (void)state;
    assert_int_equal(statement_parse(text, parameters, &arena, &statement).size, 0);
    assert_true(view_equal(statement.table, VIEW("t.1")) && view_equal(statement.index, VIEW("by a")));
    assert_true(view_equal(statement.order[0].name, VIEW("n")) && statement.order[0].is_descending);
    assert_int_equal(statement.series->count, 2);
    assert_true(condition_holds(statement.where, item_of(ITEM), &arena));
    assert_true(view_equal(attribute_at(parameters, 0).bytes, VIEW("it's")));
    assert_int_equal(statement_of(VIEW("UPDATE t SET a = 1 WHERE k = 1 RETURNING MODIFIED NEW *")).returned,
                     RETURNS_UPDATED_NEW);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(conditions_follow_dynamodb), cmocka_unit_test(not_binds_before_and_before_or),
        cmocka_unit_test(updates_see_the_old_item),   cmocka_unit_test(projections_keep_only_their_paths),
        cmocka_unit_test(invalid_texts_are_refused),  cmocka_unit_test(a_statement_has_its_clauses_and_parameters),
    };
    const int failures = cmocka_run_group_tests(tests, NULL, NULL);
    arena_release(&arena);
    return failures;
}
