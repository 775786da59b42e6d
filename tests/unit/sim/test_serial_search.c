/* The search for a serial order, on written histories and against a search that tries every order. */
#include "base/rng.h"
#include "sim/serial/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

enum { A, B, C };
enum { X, Y };
enum { STATES_MAX = 100000, ARRIVAL = 10, TIMEOUT = 100 };

static struct serial_history history;

static void forget_calls(void) {
    memset(history.call_counts, 0, sizeof(history.call_counts));
}

static struct serial_call *add(uint32_t connection, uint64_t sent, uint64_t answered, struct step step) {
    struct serial_call *call = &history.calls[connection][history.call_counts[connection]++];
    *call = (struct serial_call){.step_count = 1, .steps = {step}, .sent_ns = sent, .deadline_ns = answered};
    return call;
}

static void add_step(struct serial_call *call, struct step step) {
    call->steps[call->step_count++] = step;
}

static struct step set(uint32_t key, int32_t value) {
    return (struct step){.kind = STEP_SET, .key = key, .value = value};
}

static struct step get(uint32_t key, int32_t reply) {
    return (struct step){.kind = STEP_GET, .key = key, .reply = reply};
}

static struct step push(int32_t item, int32_t length) {
    return (struct step){.kind = STEP_PUSH, .value = item, .reply = length};
}

static struct step pop(int32_t item) {
    return (struct step){.kind = STEP_POP, .reply = item};
}

static struct step publish(int32_t place) {
    return (struct step){.kind = STEP_PUBLISH, .reply = place};
}

static void block(uint32_t connection, uint64_t sent, uint64_t answered, int32_t item) {
    struct serial_call *call = add(connection, sent, answered, pop(item));
    call->kind = CALL_BLOCKING_POP;
    call->arrived_by_ns = sent + ARRIVAL;
    call->times_out_ns = sent + TIMEOUT;
}

/* It also clears the history for the next case. */
static bool has_order(void) {
    const enum serial_verdict verdict = serial_search(&history, STATES_MAX).verdict;
    assert_int_not_equal(verdict, SERIAL_SEARCH_TOO_LONG);
    forget_calls();
    return verdict == SERIAL_ORDER_FOUND;
}

static void a_read_sees_every_write_that_was_answered_before(void **state) {
    (void)state;
    for (uint64_t sent = 1; sent <= 3; sent++) {
        add(A, 1, 2, set(X, 7));
        add(B, sent, 4, get(X, 0));
        assert_int_equal(has_order(), sent <= 2);
    }
}

static void a_later_read_does_not_return_an_older_value(void **state) {
    (void)state;
    for (int32_t seen = 0; seen <= 7; seen += 7) {
        add(A, 1, 9, set(X, 7));
        add(B, 2, 3, get(X, 7));
        add(C, 4, 5, get(X, seen));
        assert_int_equal(has_order(), seen == 7);
    }
}

static void a_pipeline_takes_effect_in_order(void **state) {
    (void)state;
    for (uint32_t second = A; second <= B; second++) {
        add(A, 1, 9, set(X, 7));
        add(second, 1, 9, set(Y, 8));
        add(C, 2, 3, get(Y, 8));
        add(C, 4, 5, get(X, 0));
        assert_int_equal(has_order(), second != A);
    }
}

static void nobody_sees_half_of_a_call(void **state) {
    (void)state;
    for (int32_t seen = 0; seen <= 7; seen += 7) {
        add_step(add(A, 1, 9, set(X, 7)), set(Y, 7));
        add_step(add(B, 1, 9, get(X, 7)), get(Y, seen));
        assert_int_equal(has_order(), seen == 7);
    }
}

static void exec_fails_exactly_if_a_watched_key_has_changed(void **state) {
    (void)state;
    for (uint32_t key = X; key <= Y; key++) {
        for (enum call_kind kind = CALL_EXEC; kind <= CALL_FAILED_EXEC; kind++) {
            add(A, 1, 2, (struct step){.kind = STEP_WATCH, .key = X});
            add(B, 3, 4, set(key, 7));
            add(A, 5, 6, set(X, 8))->kind = kind;
            assert_int_equal(has_order(), (key == X) == (kind == CALL_FAILED_EXEC));
        }
    }
}

static void messages_keep_the_order_of_their_calls(void **state) {
    (void)state;
    for (int32_t first = 1; first <= 2; first++) {
        add(A, 1, 2, publish(first));
        add(B, 3, 4, publish(3 - first));
        assert_int_equal(has_order(), first == 1);
    }
}

/* The deadline of the second call is the arrival of its message, which is before the reply to the first. */
static void a_message_proves_the_earlier_writes_of_its_connection(void **state) {
    (void)state;
    for (int32_t seen = 0; seen <= 7; seen += 7) {
        add(A, 1, 9, set(X, 7));
        add(A, 1, 2, publish(1));
        add(B, 3, 4, get(X, seen));
        assert_int_equal(has_order(), seen == 7);
    }
}

static void the_longest_waiter_is_served_first(void **state) {
    (void)state;
    for (uint64_t later = ARRIVAL; later <= ARRIVAL + 1; later++) {
        for (int32_t first = 1; first <= 2; first++) {
            block(A, 0, 60, first);
            block(B, later, 60, 3 - first);
            add_step(add(C, 50, 51, push(1, 1)), push(2, 2));
            assert_int_equal(has_order(), first == 1 || later == ARRIVAL);
        }
    }
}

static void a_waiter_is_served_before_the_next_call(void **state) {
    (void)state;
    for (int32_t taken = 0; taken <= 1; taken++) {
        block(A, 0, TIMEOUT + 1, taken);
        add(B, 50, 51, push(1, 1));
        add(B, 50, 52, pop(1 - taken));
        assert_int_equal(has_order(), taken == 1);
    }
}

static void a_waiter_does_not_give_up_early(void **state) {
    (void)state;
    for (uint64_t answered = TIMEOUT - 1; answered <= TIMEOUT; answered++) {
        block(A, 0, answered, 0);
        assert_int_equal(has_order(), answered == TIMEOUT);
    }
}

static void the_result_names_the_call_that_fits_nowhere(void **state) {
    (void)state;
    add(A, 1, 2, set(X, 7));
    add(B, 3, 4, get(X, 7));
    add(B, 5, 6, get(X, 0));
    add(A, 7, 8, get(X, 7));
    const struct serial_result result = serial_search(&history, STATES_MAX);
    assert_int_equal(result.verdict, SERIAL_NO_ORDER);
    assert_int_equal(result.stuck_connection, B);
    assert_int_equal(result.ordered[B], 1);
    assert_int_equal(serial_search(&history, 1).verdict, SERIAL_SEARCH_TOO_LONG);
    forget_calls();
}

/* ---- calls in doubt ---- */

static struct serial_call *doubt(uint32_t connection, uint64_t sent, struct step step) {
    struct serial_call *call = add(connection, sent, sent, step);
    call->outcome = OUTCOME_IN_DOUBT;
    return call;
}

static void a_write_in_doubt_takes_effect_late_or_never(void **state) {
    (void)state;
    for (int32_t seen = 0; seen <= 8; seen++) {
        doubt(A, 1, set(X, 7));
        add(A, 2, 3, set(X, 8));
        add(B, 90, 91, get(X, seen));
        assert_int_equal(has_order(), seen >= 7);
    }
}

static void a_write_in_doubt_does_not_take_effect_before_it_is_sent(void **state) {
    (void)state;
    for (uint64_t sent = 2; sent <= 3; sent++) {
        add(B, 1, 2, get(X, 7));
        doubt(A, sent, set(X, 7));
        assert_int_equal(has_order(), sent == 2);
    }
}

static void a_write_in_doubt_takes_effect_at_most_once(void **state) {
    (void)state;
    for (int32_t seen = 7; seen <= 8; seen++) {
        doubt(A, 1, set(X, 7));
        add(B, 2, 3, get(X, 7));
        add(B, 4, 5, set(X, 8));
        add(B, 6, 7, get(X, seen));
        assert_int_equal(has_order(), seen == 8);
    }
}

static void a_transaction_in_doubt_is_atomic(void **state) {
    (void)state;
    for (int32_t seen = 0; seen <= 7; seen += 7) {
        add_step(doubt(A, 1, set(X, 7)), set(Y, 7));
        add(B, 2, 3, get(X, 7));
        add(B, 4, 5, get(Y, seen));
        assert_int_equal(has_order(), seen == 7);
    }
}

static void a_refused_write_has_no_effect(void **state) {
    (void)state;
    for (int32_t seen = 0; seen <= 7; seen += 7) {
        add(A, 1, 1, set(X, 7))->outcome = OUTCOME_NO_EFFECT;
        add(B, 2, 3, get(X, seen));
        assert_int_equal(has_order(), seen == 0);
    }
}

static void an_exec_in_doubt_keeps_its_watches(void **state) {
    (void)state;
    for (uint32_t changed = X; changed <= Y; changed++) {
        add(A, 1, 2, (struct step){.kind = STEP_WATCH, .key = X});
        doubt(A, 3, push(1, 0))->kind = CALL_EXEC;
        add(A, 4, 5, set(changed, 7))->has_no_watches = true;
        add(B, 6, 7, pop(0));
        add(B, 8, 9, pop(1));
        assert_int_equal(has_order(), changed == Y);
    }
}

static void under_faults_exec_may_fail_but_not_miss_a_change(void **state) {
    (void)state;
    history.may_fail_any_exec = true;
    for (uint32_t key = X; key <= Y; key++) {
        for (enum call_kind kind = CALL_EXEC; kind <= CALL_FAILED_EXEC; kind++) {
            add(A, 1, 2, (struct step){.kind = STEP_WATCH, .key = X});
            add(B, 3, 4, set(key, 7));
            add(A, 5, 6, set(X, 8))->kind = kind;
            assert_int_equal(has_order(), key == Y || kind == CALL_FAILED_EXEC);
        }
    }
    history.may_fail_any_exec = false;
}

/* ---- TTLs ---- */

static void a_lock_has_a_second_winner_only_after_its_ttl(void **state) {
    (void)state;
    const enum step_kind kinds[] = {STEP_PUT_IF_ABSENT, STEP_LOCK};
    for (size_t i = 0; i < 2; i++) {
        add(A, 1, 2, (struct step){.kind = kinds[i], .value = 7, .reply = 1});
        add(B, 3, 4, (struct step){.kind = kinds[i], .value = 8, .reply = 1});
        assert_int_equal(has_order(), kinds[i] == STEP_LOCK);
    }
}

static void an_expired_key_does_not_return(void **state) {
    (void)state;
    for (int32_t seen = 0; seen <= 7; seen += 7) {
        add(A, 1, 2, (struct step){.kind = STEP_SET_WITH_TTL, .value = 7});
        add(B, 3, 4, get(X, 0));
        add(C, 5, 6, get(X, seen));
        assert_int_equal(has_order(), seen == 0);
    }
}

static void a_key_does_not_expire_after_its_ttl_was_removed(void **state) {
    (void)state;
    const struct step steps[] = {
        {.kind = STEP_INCREMENT, .reply = 8}, {.kind = STEP_PERSIST, .reply = 1}, {.kind = STEP_SET, .value = 9}};
    for (size_t i = 0; i < 3; i++) {
        add(A, 1, 2, (struct step){.kind = STEP_SET_WITH_TTL, .value = 7});
        add(A, 3, 4, steps[i]);
        add(B, 5, 6, get(X, 0));
        assert_int_equal(has_order(), steps[i].kind == STEP_INCREMENT);
    }
}

static void a_field_expires_alone_and_a_key_as_a_whole(void **state) {
    (void)state;
    const enum step_kind kinds[] = {STEP_EXPIRE, STEP_EXPIRE_FIELD};
    for (size_t i = 0; i < 2; i++) {
        for (int32_t left = 0; left <= 1; left++) {
            add(A, 1, 2, (struct step){.kind = STEP_PUT, .value = 7, .reply = 1});
            add(A, 3, 4, (struct step){.kind = STEP_PUT, .field = 1, .value = 8, .reply = 1});
            add(A, 5, 6, (struct step){.kind = kinds[i], .reply = 1});
            add(B, 7, 8, (struct step){.kind = STEP_COUNT, .reply = left});
            assert_int_equal(has_order(), (left == 1) == (kinds[i] == STEP_EXPIRE_FIELD));
        }
    }
}

static void an_emptied_list_loses_its_ttl(void **state) {
    (void)state;
    for (int32_t is_emptied = 0; is_emptied <= 1; is_emptied++) {
        add(A, 1, 2, push(1, 1));
        add(A, 3, 4, (struct step){.kind = STEP_EXPIRE_LIST, .reply = 1});
        add(A, 5, 6, is_emptied ? pop(1) : get(X, 0));
        add(A, 7, 8, push(2, 2 - is_emptied));
        add(B, 9, 10, pop(0));
        assert_int_equal(has_order(), !is_emptied);
    }
}

/* ---- random histories ---- */

enum { CONNECTIONS = 3, CALLS = 7, ORDERS = 2187 /* CONNECTIONS to the power of CALLS */, SPREAD = 4 };

static bool apply_call(struct model *model, uint32_t connection, struct serial_call *call) {
    bool has_written = false;
    bool fits = true;
    if (call->kind != CALL_ATOMIC) {
        const enum call_kind kind = model_begin_exec(model, connection) ? CALL_EXEC : CALL_FAILED_EXEC;
        fits = kind == call->kind;
        call->kind = kind;
    }
    for (uint32_t i = 0; call->kind != CALL_FAILED_EXEC && i < call->step_count; i++) {
        const int32_t reply = model_apply(model, connection, &call->steps[i], &has_written);
        fits = fits && reply == call->steps[i].reply;
        call->steps[i].reply = reply;
    }
    return fits;
}

/* Each digit of `order` names the connection whose call comes next. */
static bool order_fits(uint32_t order) {
    struct model model = {0};
    uint32_t next[CONNECTIONS] = {0};
    uint64_t now = 0;
    for (uint32_t i = 0; i < CALLS; i++, order /= CONNECTIONS) {
        const uint32_t connection = order % CONNECTIONS;
        if (next[connection] == history.call_counts[connection]) {
            return false;
        }
        struct serial_call call = history.calls[connection][next[connection]++];
        now = call.sent_ns > now ? call.sent_ns : now;
        if (now > call.deadline_ns || !apply_call(&model, connection, &call)) {
            return false;
        }
    }
    return true;
}

static struct step random_step(struct rng *rng) {
    return (struct step){.kind = (enum step_kind)rng_between(rng, STEP_GET, STEP_PUBLISH),
                         .key = (uint32_t)rng_below(rng, 2),
                         .value = (int32_t)rng_between(rng, 1, 3)};
}

/* The replies are those of one order, and the times are random, so they allow that order in only some histories. */
static void draw_history(struct rng *rng) {
    struct model model = {0};
    for (uint32_t i = 0; i < CALLS; i++) {
        const uint32_t connection = (uint32_t)rng_below(rng, CONNECTIONS);
        const uint64_t sent = i + rng_below(rng, 2 * (uint64_t)SPREAD);
        struct serial_call *call = add(connection, sent, sent + rng_below(rng, SPREAD), random_step(rng));
        if (rng_below(rng, 3) == 0) {
            call->kind = CALL_EXEC;
            add_step(call, random_step(rng));
        }
        (void)apply_call(&model, connection, call);
    }
}

static void the_search_agrees_with_trying_every_order(void **state) {
    (void)state;
    enum { HISTORIES = 500 };
    struct rng rng;
    uint32_t accepted = 0;
    rng_init(&rng, 1);
    for (uint32_t i = 0; i < HISTORIES; i++) {
        bool fits = false;
        draw_history(&rng);
        for (uint32_t order = 0; order < ORDERS && !fits; order++) {
            fits = order_fits(order);
        }
        assert_int_equal(has_order(), fits);
        accepted += fits ? 1 : 0;
    }
    assert_in_range(accepted, HISTORIES / 5, 4 * HISTORIES / 5);
}

/* ---- random histories with optional events ---- */

enum { LATE_CALLS = 7 };

/* One node of a search that tries every event at every place. */
struct attempt {
    struct model model;
    uint32_t done; /* a bit for each call */
    uint64_t now;
};

/* The calls of a history do not overlap within a connection, so their times alone restrict their order. */
static bool some_order_fits(struct serial_call *const calls[LATE_CALLS]) {
    static struct attempt stack[1024];
    size_t depth = 0;
    stack[depth++] = (struct attempt){0};
    while (depth > 0) {
        const struct attempt attempt = stack[--depth];
        bool is_complete = true;
        assert_true(depth + LATE_CALLS + MODEL_TTLS < sizeof(stack) / sizeof(stack[0]));
        for (uint32_t i = 0; i < LATE_CALLS; i++) {
            struct serial_call call = *calls[i];
            const bool is_optional = call.outcome == OUTCOME_IN_DOUBT;
            if ((attempt.done >> i & 1) == 0) {
                struct attempt *next = &stack[depth];
                *next = (struct attempt){attempt.model, attempt.done | 1U << i,
                                         call.sent_ns > attempt.now ? call.sent_ns : attempt.now};
                const bool fits = apply_call(&next->model, A, &call) && next->now <= call.deadline_ns;
                depth += fits || is_optional ? 1 : 0;
                is_complete = is_complete && is_optional;
            }
        }
        if (is_complete) {
            return true;
        }
        for (uint32_t ttl = 0; ttl < MODEL_TTLS; ttl++) {
            if ((attempt.model.ttls >> ttl & 1) != 0) {
                stack[depth] = attempt;
                model_expire(&stack[depth++].model, ttl);
            }
        }
    }
    return false;
}

static struct step random_step_with_ttls(struct rng *rng) {
    struct step step = random_step(rng);
    do {
        step.kind = (enum step_kind)rng_between(rng, STEP_GET, STEP_EXPIRE_LIST);
    } while (step.kind == STEP_WATCH || step.kind == STEP_PUBLISH);
    step.field = step.kind == STEP_PUT ? (uint32_t)rng_below(rng, MODEL_FIELDS) : 0;
    return step;
}

/* The replies are those of a random order with random expiries, which the times allow in only some histories. */
static void draw_history_with_doubts(struct rng *rng, struct serial_call *calls[LATE_CALLS]) {
    struct model model = {0};
    for (uint32_t i = 0; i < LATE_CALLS; i++) {
        const uint64_t sent = 2 * (uint64_t)i;
        calls[i] = rng_below(rng, 5) < 2
                       ? doubt(i % CONNECTIONS, sent, random_step_with_ttls(rng))
                       : add(i % CONNECTIONS, sent, sent + rng_below(rng, 6), random_step_with_ttls(rng));
        for (uint64_t more = rng_below(rng, CALL_STEPS_MAX); more > 0; more--) {
            add_step(calls[i], random_step_with_ttls(rng));
        }
    }
    for (uint32_t done = 0; done != (1U << LATE_CALLS) - 1;) {
        const uint32_t i =
            rng_below(rng, 2) == 0 ? (uint32_t)rng_below(rng, LATE_CALLS) : (uint32_t)__builtin_ctz(~done);
        const uint32_t ttl = (uint32_t)rng_below(rng, MODEL_KEYS + 2 * MODEL_FIELDS);
        if ((done >> i & 1) == 0) {
            (void)apply_call(&model, A, calls[i]);
        }
        if ((model.ttls >> ttl & 1) != 0) {
            model_expire(&model, ttl);
        }
        done |= 1U << i;
    }
}

static void the_search_agrees_with_trying_every_optional_event(void **state) {
    (void)state;
    enum { HISTORIES = 1000 };
    struct rng rng;
    uint32_t accepted = 0;
    rng_init(&rng, 1);
    for (uint32_t i = 0; i < HISTORIES; i++) {
        struct serial_call *calls[LATE_CALLS];
        draw_history_with_doubts(&rng, calls);
        const bool fits = some_order_fits(calls);
        assert_int_equal(has_order(), fits);
        accepted += fits ? 1 : 0;
    }
    assert_in_range(accepted, HISTORIES / 5, 4 * HISTORIES / 5);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_read_sees_every_write_that_was_answered_before),
        cmocka_unit_test(a_later_read_does_not_return_an_older_value),
        cmocka_unit_test(a_pipeline_takes_effect_in_order),
        cmocka_unit_test(nobody_sees_half_of_a_call),
        cmocka_unit_test(exec_fails_exactly_if_a_watched_key_has_changed),
        cmocka_unit_test(messages_keep_the_order_of_their_calls),
        cmocka_unit_test(a_message_proves_the_earlier_writes_of_its_connection),
        cmocka_unit_test(the_longest_waiter_is_served_first),
        cmocka_unit_test(a_waiter_is_served_before_the_next_call),
        cmocka_unit_test(a_waiter_does_not_give_up_early),
        cmocka_unit_test(the_result_names_the_call_that_fits_nowhere),
        cmocka_unit_test(a_write_in_doubt_takes_effect_late_or_never),
        cmocka_unit_test(a_write_in_doubt_does_not_take_effect_before_it_is_sent),
        cmocka_unit_test(a_write_in_doubt_takes_effect_at_most_once),
        cmocka_unit_test(a_transaction_in_doubt_is_atomic),
        cmocka_unit_test(a_refused_write_has_no_effect),
        cmocka_unit_test(an_exec_in_doubt_keeps_its_watches),
        cmocka_unit_test(under_faults_exec_may_fail_but_not_miss_a_change),
        cmocka_unit_test(a_lock_has_a_second_winner_only_after_its_ttl),
        cmocka_unit_test(an_expired_key_does_not_return),
        cmocka_unit_test(a_key_does_not_expire_after_its_ttl_was_removed),
        cmocka_unit_test(a_field_expires_alone_and_a_key_as_a_whole),
        cmocka_unit_test(an_emptied_list_loses_its_ttl),
        cmocka_unit_test(the_search_agrees_with_trying_every_order),
        cmocka_unit_test(the_search_agrees_with_trying_every_optional_event),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
