#include "cli/explain.h"

#include "base/limits.h"
#include "base/text/time_text.h"
#include "cli/remote/reply.h"
#include "server/buffer_printf.h"

#include <stdio.h>

static bool is_list(const struct resp_reply *reply) {
    return reply->kind == RESP_REPLY_ARRAY || reply->kind == RESP_REPLY_MAP;
}

/* Printable, and cut to size. */
static const char *shown(const struct resp_reply *reply, char *to, size_t size) {
    size_t used = 0;
    if (reply->text.size == 0) {
        snprintf(to, size, "-");
        return to;
    }
    for (size_t i = 0; i < reply->text.size; i++) {
        uint8_t byte = reply->text.data[i];
        bool plain = byte >= ' ' && byte < 0x7f && byte != '\\';
        if (used + 8 > size) {
            snprintf(to + used, size - used, "...");
            return to;
        }
        used += (size_t)snprintf(to + used, size - used, plain ? "%c" : "\\x%02x", byte);
    }
    return to;
}

enum { SHOWN_SIZE = 200, ELEMENT_NAME_SIZE = 33, ELEMENT_TEXT_SIZE = 41 };

struct shown {
    char text[SHOWN_SIZE];
};

static struct shown show(const struct resp_reply *map, const char *name) {
    struct shown result;
    shown(reply_field(map, name), result.text, sizeof(result.text));
    return result;
}

static bool field_is(const struct resp_reply *map, const char *name, const char *text) {
    const struct resp_reply *value = reply_field(map, name);
    return value->kind != RESP_REPLY_NULL && view_equal(value->text, view_of_string(text));
}

static bool field_number(const struct resp_reply *map, const char *name, int64_t *ret) {
    const struct resp_reply *value = reply_field(map, name);
    if (value->kind == RESP_REPLY_INTEGER) {
        *ret = value->integer;
        return true;
    }
    return view_to_int64(value->text, ret);
}

/* "2025-01-31T12:00:00.123Z"; "-" when there is no such time. */
static struct time_text show_time(const struct resp_reply *map, const char *name) {
    int64_t ms;
    return field_number(map, name, &ms) && ms > 0 ? time_text_of_ms((uint64_t)ms) : (struct time_text){"-"};
}

static const char *reach_of(const struct resp_reply *replica) {
    int64_t reachable;
    if (!field_number(replica, "reachable", &reachable)) {
        return "-";
    }
    return reachable != 0 ? "yes" : "no";
}

static void add_value(struct buffer *text, const struct resp_reply *value) {
    int64_t expires = 0;
    int64_t adds = 0;
    buffer_printf(text, "    value  %s, %s bytes, hash %s\n", show(value, "type").text, show(value, "bytes").text,
                  show(value, "hash").text);
    buffer_printf(text, "           dot %s, written %s + %s\n", show(value, "dot").text,
                  show_time(value, "time-ms").text, show(value, "logical").text);
    if (field_number(value, "adds", &adds)) {
        buffer_printf(text, "           adds %s\n", show(value, "adds").text);
    }
    if (field_number(value, "expires-at-ms", &expires) && expires > 0) {
        buffer_printf(text, "           expires %s\n", show_time(value, "expires-at-ms").text);
    }
}

/* Equal in shape and in every byte. */
static bool reply_equal(const struct resp_reply *a, const struct resp_reply *b) {
    if (is_list(a) != is_list(b) || a->count != b->count || !view_equal(a->text, b->text)) {
        return false;
    }
    for (size_t i = 0; i < a->count; i++) {
        if (!reply_equal(&a->items[i], &b->items[i])) {
            return false;
        }
    }
    return true;
}

/* ---- elements of a collection ---- */

static bool is_element(const struct resp_reply *value) {
    return reply_field(value, "name") != &reply_null;
}

/* One hour holds for all elements. */
static void add_counts(struct buffer *text, const struct resp_reply *replica) {
    int64_t differing = 0;
    if (reply_field(replica, "elements") == &reply_null) {
        return;
    }
    const struct resp_reply *values = reply_field(replica, "values");
    const struct resp_reply *first = reply_item(values, 0);
    buffer_printf(text, "    kind %s, elements %s, expires %s\n", show(replica, "kind").text,
                  show(replica, "elements").text, show_time(first, "expires-at-ms").text);
    if (field_number(replica, "element-values-differing", &differing) && differing > 0) {
        buffer_printf(text, "    values that some replicas lack: %s\n", show(replica, "element-values-differing").text);
    }
}

/* The value of that dot in a replica's list. */
static const struct resp_reply *find_dot(const struct resp_reply *replica, const struct resp_reply *dot) {
    const struct resp_reply *values = reply_field(replica, "values");
    for (size_t i = 0; i < values->count; i++) {
        if (reply_equal(reply_field(&values->items[i], "dot"), dot)) {
            return &values->items[i];
        }
    }
    return NULL;
}

/* One column a replica, in their order: whether it has the value. Marked when not all that answered do. */
static void add_row(struct buffer *text, const struct resp_reply *replicas, const struct resp_reply *value) {
    char holders[2 * LIMIT_REPLICAS + 1] = "";
    bool differs = false;
    for (size_t i = 0; i < replicas->count && i < LIMIT_REPLICAS; i++) {
        const struct resp_reply *replica = &replicas->items[i];
        bool has = find_dot(replica, reply_field(value, "dot")) != NULL;
        bool has_answered = field_is(replica, "status", "ok") || field_is(replica, "status", "absent");
        differs = differs || (!has && has_answered && field_is(replica, "role", "owner"));
        holders[2 * i] = ' ';
        holders[2 * i + 1] = (char)(has ? '1' + (char)i : has_answered ? '-' : '?');
    }
    char name[ELEMENT_NAME_SIZE];
    char content[ELEMENT_TEXT_SIZE];
    bool is_counter = reply_field(value, "adds") != &reply_null;
    buffer_printf(text, "%s%s  %-*s", differs ? "!" : " ", holders, ELEMENT_NAME_SIZE - 1,
                  shown(reply_field(value, "name"), name, sizeof(name)));
    buffer_printf(text, "  %s%-*s  %s  %s\n", is_counter ? "adds " : "", ELEMENT_TEXT_SIZE - (is_counter ? 6 : 1),
                  shown(reply_field(value, is_counter ? "adds" : "value"), content, sizeof(content)),
                  show_time(value, "time-ms").text, show(value, "dot").text);
}

/* Every element once, with the replicas that have it. */
static void add_elements(struct buffer *text, const struct resp_reply *replicas) {
    bool has_any = false;
    int64_t most = 0;
    int64_t told = 0;
    for (size_t i = 0; i < replicas->count; i++) {
        const struct resp_reply *values = reply_field(&replicas->items[i], "values");
        int64_t all = 0;
        (void)field_number(&replicas->items[i], "element-values", &all);
        most = all > most ? all : most;
        for (size_t j = 0; j < values->count; j++) {
            const struct resp_reply *value = &values->items[j];
            bool is_first = true;
            for (size_t before = 0; is_first && before < i; before++) {
                is_first = find_dot(&replicas->items[before], reply_field(value, "dot")) == NULL;
            }
            if (!is_element(value) || !is_first) {
                continue;
            }
            if (!has_any) {
                buffer_printf(
                    text,
                    "\nelements (columns: replicas that have it, in the order above; name; value; write time; dot)\n");
            }
            has_any = true;
            told++;
            add_row(text, replicas, value);
        }
    }
    if (most > told) {
        buffer_printf(text, "  showing %lld of %lld values, starting with those that some replicas lack\n",
                      (long long)told, (long long)most);
    }
}

static void add_replica(struct buffer *text, const struct resp_reply *replica) {
    buffer_printf(text, "\n%s  %s\n", show(replica, "address").text, show(replica, "node").text);
    buffer_printf(text, "    role %s, reachable %s, status %s\n", show(replica, "role").text, reach_of(replica),
                  show(replica, "status").text);
    const struct resp_reply *values = reply_field(replica, "values");
    for (size_t i = 0; i < values->count; i++) {
        if (!is_element(&values->items[i])) {
            add_value(text, &values->items[i]);
        }
    }
    add_counts(text, replica);
    if (field_is(replica, "status", "ok")) {
        buffer_printf(text, "    context  %s, entries %s\n", show(replica, "context").text,
                      show(replica, "context-entries").text);
    }
}

static bool replicas_agree(const struct resp_reply *a, const struct resp_reply *b) {
    return reply_equal(reply_field(a, "status"), reply_field(b, "status")) &&
           reply_equal(reply_field(a, "values"), reply_field(b, "values")) &&
           reply_equal(reply_field(a, "context"), reply_field(b, "context"));
}

static void add_verdict(struct buffer *text, const struct resp_reply *replicas, bool is_linearizable) {
    const struct resp_reply *first = NULL;
    size_t answered = 0;
    size_t owners = 0;
    bool agree = true;
    for (size_t i = 0; i < replicas->count; i++) {
        const struct resp_reply *replica = &replicas->items[i];
        if (!field_is(replica, "role", "owner")) {
            continue;
        }
        owners++;
        if (field_is(replica, "status", "ok") || field_is(replica, "status", "absent")) {
            answered++;
            agree = agree && (first == NULL || replicas_agree(first, replica));
            first = first == NULL ? replica : first;
        }
    }
    buffer_printf(text, "\n%zu of %zu replicas answered", answered, owners);
    if (answered > 1) {
        const char *repair = is_linearizable ? "some are behind and will catch up. Only READONLY reads can see that"
                                             : "a read of the key, or anti-entropy, will repair them";
        buffer_printf(text, " and %s%s", agree ? "agree" : "differ: ", agree ? "" : repair);
    }
    buffer_printf(text, ".\n");
}

static void add_leader(struct buffer *text, const struct resp_reply *reply) {
    if (reply_field(reply, "leader") == &reply_null) {
        buffer_printf(text, "leader     in the home region, %s; ask a node there\n", show(reply, "home-region").text);
        return;
    }
    if (field_is(reply, "leader", "")) {
        buffer_printf(text,
                      "leader     none among the replicas that answered; a command on the key starts an election\n");
    } else {
        buffer_printf(text, "leader     %s, term %s\n", show(reply, "leader").text, show(reply, "term").text);
    }
    if (!field_is(reply, "intents", "0")) {
        buffer_printf(text, "intents    %s pending in this partition\n", show(reply, "intents").text);
    }
}

static void add_consistency(struct buffer *text, const struct resp_reply *reply, bool is_linearizable) {
    if (field_is(reply, "switching", "1")) {
        buffer_printf(text, "keyspace   switching; the key answers BUSY until GRAMME.KEYSPACE has finished\n");
    } else if (is_linearizable) {
        buffer_printf(text, "keyspace   linearizable\n");
        buffer_printf(text, "quorum     a majority of the replicas%s\n",
                      field_is(reply, "home-region", "") ? "" : " in the home region");
        add_leader(text, reply);
    } else {
        buffer_printf(text, "quorums    R %s, W %s of N %s\n", show(reply, "read-quorum").text,
                      show(reply, "write-quorum").text, show(reply, "n").text);
    }
}

bool explain_render(const struct resp_reply *reply, struct buffer *text) {
    const struct resp_reply *replicas = reply_field(reply, "replicas");
    if (!is_list(replicas) || reply_field(reply, "partition") == &reply_null) {
        return false;
    }
    buffer_printf(text, "key        %s\n", show(reply, "key").text);
    buffer_printf(text, "slot       %s\n", show(reply, "slot").text);
    buffer_printf(text, "partition  %s, placement mark %s\n", show(reply, "partition").text, show(reply, "mark").text);
    const bool is_linearizable = field_is(reply, "consistency", "linearizable");
    add_consistency(text, reply, is_linearizable);
    for (size_t i = 0; i < replicas->count; i++) {
        add_replica(text, &replicas->items[i]);
    }
    add_elements(text, replicas);
    add_verdict(text, replicas, is_linearizable);
    return true;
}
