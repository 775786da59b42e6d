/* GRAMME.ACCESSKEY: the keys with which DynamoDB clients sign their requests (users/access_key.h). */
#include "front/commands/commands.h"
#include "front/table_change.h"
#include "users/access_key.h"

/* Writes the id and the user of each key, or only counts the keys if `reply` is NULL. */
static size_t list_keys(struct view table, struct buffer *reply) {
    struct view rest = users_all(table);
    size_t count = 0;
    for (struct user_line user; users_next(&rest, &user);) {
        for (struct view id; access_keys_next(&user.rules, &id); count++) {
            if (reply != NULL) {
                resp_write_array(reply, 2);
                resp_write_bulk(reply, id);
                resp_write_bulk(reply, user.name);
            }
        }
    }
    return count;
}

/* Adds the rule with that prefix and id to the user. */
static void submit_rule(struct call *call, struct view name, struct view prefix, struct view id, struct view reply) {
    struct buffer rule = {0};
    struct buffer change = {0};
    buffer_append_view(&rule, prefix);
    buffer_append_view(&rule, id);
    const struct view word = buffer_view(&rule);
    users_change_encode(&change, &(struct users_change){.name = name, .words = &word, .count = 1});
    const struct audit_note note = {.event = AUDIT_ACCESS_KEYS_CHANGED, .subject = id};
    table_change_submit(call, TABLE_USERS, &note, buffer_view(&change), reply);
    buffer_release(&rule);
    buffer_release(&change);
}

/* GRAMME.ACCESSKEY CREATE user */
void run_gramme_accesskey_create(struct call *call) {
    const struct front_port *port = &call->front->port;
    struct user_line user;
    if (port->driver.write_secret_key == NULL || port->driver.draw == NULL) {
        call_error(call, VIEW("ERR access keys need the setting dynamodb-secret; give it the same value on all nodes, "
                              "such as the output of 'openssl rand -hex 16'"));
        return;
    }
    if (!users_find(buffer_view(&call->front->users), call->arguments[2], &user)) {
        CALL_ERROR_OF(call, VIEW("ERR User '"), call->arguments[2], VIEW("' not found"));
        return;
    }
    uint8_t random[ACCESS_KEY_RANDOM_BYTES];
    struct buffer id = {0};
    struct buffer secret = {0};
    struct buffer reply = {0};
    port->driver.draw(port->driver.self, random, sizeof(random));
    access_key_id_write(random, &id);
    port->driver.write_secret_key(port->driver.self, buffer_view(&id), &secret);
    resp_write_array(&reply, 2);
    resp_write_bulk(&reply, buffer_view(&id));
    resp_write_bulk(&reply, buffer_view(&secret));
    submit_rule(call, user.name, VIEW(ACCESS_KEY_ADDING_RULE), buffer_view(&id), buffer_view(&reply));
    buffer_release(&id);
    buffer_release(&secret);
    buffer_release(&reply);
}

/* GRAMME.ACCESSKEY LIST */
void run_gramme_accesskey_list(struct call *call) {
    const struct view table = buffer_view(&call->front->users);
    resp_write_array(call->reply, list_keys(table, NULL));
    (void)list_keys(table, call->reply);
}

/* GRAMME.ACCESSKEY DELETE id */
void run_gramme_accesskey_delete(struct call *call) {
    const struct shard *core = call->front->port.core;
    struct user_line user;
    if (access_key_find(buffer_view(&call->front->users), call->arguments[2], &user)) {
        submit_rule(call, user.name, VIEW(ACCESS_KEY_REMOVING_RULE), call->arguments[2], VIEW(":1\r\n"));
    } else if (core != NULL && !core_reaches_majority(core)) {
        call_error(call, VIEW(ERROR_NO_MAJORITY)); /* the other members may have the key */
    } else {
        resp_write_integer(call->reply, 0);
    }
}
