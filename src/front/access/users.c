#include "front/access/users.h"

#include "front/access/denials.h"
#include "front/commands/commands.h"
#include "front/commands/transactions/functions.h"
#include "front/scheduling/scheduling.h"
#include "front/usage/sessions.h"

enum { RIGHTS_PER_SLAB = 16 };

/* ---- rights that sessions share ---- */

static struct rights *rights_named(const struct front *front, struct view name) {
    LIST_FOR_EACH (struct rights, rights, link, &front->rights) {
        if (view_equal(buffer_view(&rights->name), name)) {
            return rights;
        }
    }
    return NULL;
}

/* One more holds them. */
static struct rights *rights_hold(struct front *front, struct view name) {
    struct rights *rights = rights_named(front, name);
    struct user_line line;
    if (rights == NULL) {
        rights = pool_take(&front->rights_pool);
        list_init(&rights->rate.waiting);
        buffer_append_view(&rights->name, name);
        list_push_back(&front->rights, &rights->link);
        bool is_there = users_find(buffer_view(&front->users), name, &line);
        rights_read(rights, &front->commands, is_there ? line.rules : VIEW(""));
    }
    rights->holders++;
    return rights;
}

static void rights_leave(struct front *front, struct rights *rights) {
    rights->holders--;
    if (rights->holders == 0) {
        list_remove_if_linked(&rights->link);
        rights_release(rights);
        pool_give(&front->rights_pool, rights);
    }
}

/* The rights of `default` are always there: most connections begin with them. */
void front_users_init(struct front *front) {
    list_init(&front->rights);
    list_init(&front->strangers);
    pool_init(&front->rights_pool, sizeof(struct rights), RIGHTS_PER_SLAB);
    front->rights_of_default = rights_hold(front, VIEW("default"));
    front->rights_of_operator = pool_take(&front->rights_pool);
    rights_read(front->rights_of_operator, &front->commands, VIEW("on ~* &* +@all"));
    buffer_append_view(&front->rights_of_operator->name, VIEW("(operator)"));
    front->rights_of_operator->holders = 1;
    denials_init(front);
}

void front_users_release(struct front *front) {
    rights_leave(front, front->rights_of_default);
    rights_leave(front, front->rights_of_operator);
    pool_release(&front->rights_pool);
    buffer_release(&front->users);
    denials_release(front);
}

/* ---- strangers ---- */

/* It is one no more, since it may stay for a while until its driver has closed it. */
static void end_stranger(struct front *front, struct session *session) {
    list_remove(&session->stranger);
    front->stranger_count--;
    session_kill(front, session, false);
}

/* Commands behind an AUTH that is under way are not too much: they wait in the socket (session_wants_input()). */
void stranger_look(struct front *front, struct session *session) {
    bool has_too_much = (buffer_size(&session->input) > STRANGER_INPUT_BYTES && !session->has_more) ||
                        buffer_size(&session->output) > STRANGER_OUTPUT_BYTES;
    if (has_too_much && list_node_linked(&session->stranger) && !session->is_closing) {
        end_stranger(front, session);
    }
}

void strangers_look(struct front *front) {
    struct list_node *node;
    while ((node = list_first(&front->strangers)) != NULL) {
        struct session *session = CONTAINER_OF(node, struct session, stranger);
        if (front->now.ns < session->stranger_since.ns + STRANGER_MS * NS_PER_MS) {
            return;
        }
        end_stranger(front, session);
    }
}

/* ---- who a session is ---- */

void session_leave_user(struct front *front, struct session *session) {
    usage_charge_session(front, session);
    list_remove_if_linked(&session->rate.waiting);
    session->rate.is_limited = false;
    if (session->user != NULL) {
        rights_leave(front, session->user);
        session->user = NULL;
    }
    if (list_node_linked(&session->stranger)) {
        list_remove(&session->stranger);
        front->stranger_count--;
    }
}

static void session_become_nobody(struct front *front, struct session *session) {
    uint32_t most = front->options.max_strangers;
    session_leave_user(front, session);
    session->password = (struct digest){0};
    session->is_restricted = true;
    session->parser.is_stranger = true;
    session->stranger_since = front->now;
    if (most != 0 && front->stranger_count >= most) {
        end_stranger(front, CONTAINER_OF(list_first(&front->strangers), struct session, stranger));
    }
    list_push_back(&front->strangers, &session->stranger);
    front->stranger_count++;
}

static bool has_rate_limit(const struct front *front, const struct session *session) {
    return front->options.limiter != NULL && session->user != NULL && session->user->user.rate_per_s != 0;
}

static void become(struct front *front, struct session *session, struct rights *rights, struct digest password) {
    session_leave_user(front, session);
    session->user = rights;
    session->password = password;
    session->is_restricted = !rights->has_all || session_awaits_users(session);
    session->rate.is_limited = has_rate_limit(front, session);
    session->parser.is_stranger = false;
    scheduling_join(front, session);
}

bool front_is_open(const struct front *front) {
    const struct user *user = &front->rights_of_default->user;
    return user->is_on && user->needs_no_password;
}

void session_begin_as_default(struct front *front, struct session *session) {
    if (session->is_operators || front_is_open(front)) {
        struct rights *rights = session->is_operators ? front->rights_of_operator : front->rights_of_default;
        rights->holders++;
        become(front, session, rights, (struct digest){0});
    } else {
        session_become_nobody(front, session);
    }
}

void session_become(struct front *front, struct session *session, struct view name, struct view password) {
    become(front, session, rights_hold(front, name), password.size == 0 ? (struct digest){0} : hash128(password));
}

void front_enter_as_operator(struct front *front, struct session *session) {
    session->is_operators = true;
    session_begin_as_default(front, session);
}

bool front_enter(struct front *front, struct session *session, struct view user) {
    if (session_awaits_users(session)) {
        session->has_unchecked_name = session->has_unchecked_name || user.size > 0;
        return false;
    }
    session_become(front, session, user, (struct view){0});
    bool is_let_in = session->user->user.is_on;
    if (!is_let_in) {
        session_begin_as_default(front, session);
    }
    return is_let_in;
}

/* ---- of scripts ---- */

struct view session_rights(const struct session *session, struct arena *arena) {
    struct buffer text = {0};
    user_write_rights(&session->user->user, &text);
    return arena_adopt(arena, &text);
}

void session_take_rights(struct front *front, struct session *session, struct view rules) {
    if (rules.size == 0) {
        if (session->user != front->rights_of_default) {
            session_begin_as_default(front, session);
        }
        return;
    }
    if (view_equal(buffer_view(&session->user->rules), rules)) {
        return;
    }
    struct rights *rights = pool_take(&front->rights_pool);
    rights_read(rights, &front->commands, rules);
    list_init(&rights->rate.waiting);
    rights->holders = 1;
    list_push_back(&front->rights, &rights->link);
    become(front, session, rights, (struct digest){0});
}

/* ---- a table that came ---- */

/* Whoever came without a password came when none was needed: that one is needed now takes nothing away. */
static bool has_its_password(const struct session *session) {
    const struct user *user = &session->user->user;
    struct view words = buffer_view(&user->passwords);
    struct view word;
    bool is_there = user->needs_no_password || digest_equal(session->password, (struct digest){0});
    while (!is_there && words_next(&words, &word)) {
        is_there = digest_equal(hash128(word), session->password);
    }
    return is_there;
}

static bool may_listen_on(const struct session *session) {
    const struct list *subscriptions = &session->listening.subscriptions;
    LIST_FOR_EACH (struct subscription, subscription, of_session, subscriptions) {
        const struct channel *channel = subscription->channel;
        bool is_pattern = channel->kind == CHANNEL_PATTERN;
        bool is_permitted = channel->kind == CHANNEL_MONITOR
                                ? rights_read_all_keys(session->user)
                                : rights_have_channel(session->user, blob_view(&channel->name), is_pattern);
        if (!is_permitted) {
            return false;
        }
    }
    return true;
}

static void look_at_session(struct front *front, struct session *session) {
    session->rate.is_limited = has_rate_limit(front, session);
    if (session->is_closing) {
        return;
    }
    if (session->user == NULL) {
        if (front_is_open(front)) {
            session_begin_as_default(front, session);
        }
        return;
    }
    session->is_restricted = !session->user->has_all || session_awaits_users(session);
    if (!session->user->user.is_on || !has_its_password(session) || !may_listen_on(session)) {
        session_kill(front, session, session->changes_users);
    }
}

void front_take_users(struct front *front, uint64_t version, struct view table) {
    struct user_line line;
    if (version < front->users_version) {
        return;
    }
    buffer_set(&front->users, table);
    front->users_version = version;
    LIST_FOR_EACH (struct rights, rights, link, &front->rights) {
        bool is_there = users_find(table, buffer_view(&rights->name), &line);
        struct view rules = is_there ? line.rules : (struct view){0};
        if (!view_equal(rules, buffer_view(&rights->rules))) {
            rights_read(rights, &front->commands, rules);
        }
    }
    LIST_FOR_EACH (struct session, session, link, &front->sessions) {
        look_at_session(front, session);
    }
}

/* A client whose certificate names a user cannot log in again on the same connection, so it has to reconnect. */
void front_take_users_standing(struct front *front, enum users_standing standing) {
    const bool were_unknown = front->users_standing != USERS_KNOWN;
    front->users_standing = standing;
    if (!were_unknown || standing != USERS_KNOWN) {
        return;
    }
    LIST_FOR_EACH (struct session, session, link, &front->sessions) {
        if (session->has_unchecked_name) {
            session_kill(front, session, false);
        } else if (session->user != NULL && !session->is_operators && !session->is_on_copies) {
            session_begin_as_default(front, session);
        }
    }
}

void front_send_away(struct front *front) {
    LIST_FOR_EACH (struct session, session, link, &front->sessions) {
        session_kill(front, session, false);
    }
}

/* ---- commands ---- */

static bool call_is_named(const struct call *call, struct view name) {
    return call->command->parent == NULL && view_equal(view_of_string(call->command->name), name);
}

static void refuse(struct call *call, const struct view *pieces, size_t count) {
    /* A refused EXEC ends its transaction, and says so first. */
    const struct view aborted = VIEW("EXECABORT Transaction discarded because of: ");
    struct view all[4];
    ENSURE(count < sizeof(all) / sizeof(all[0]));
    all[0] = aborted;
    memcpy(all + 1, pieces, count * sizeof(*pieces));
    bool is_exec = call_is_named(call, VIEW("exec"));
    call_error_join(call, is_exec ? all : all + 1, is_exec ? count + 1 : count);
}

static void refuse_denied(struct call *call, enum denial denial) {
    char name[COMMAND_NAME_BYTES];
    struct view command = view_of(name, command_full_name(call->command, name));
    const struct view pieces[] = {VIEW("NOPERM this user has no permissions to run the '"), command, VIEW("' command")};
    const struct view key = VIEW("NOPERM this user has no permissions to access one of the keys used as arguments");
    const struct view channel =
        VIEW("NOPERM this user has no permissions to access one of the channels used as arguments");
    if (denial == DENIED_COMMAND) {
        refuse(call, pieces, 3);
    } else {
        refuse(call, denial == DENIED_KEY ? &key : &channel, 1);
    }
}

/* Redis has other words for scripts. */
static void refuse_script(struct call *call, enum denial denial) {
    call_error(call, denial == DENIED_COMMAND
                         ? VIEW("ERR The user executing the script can't run this command or subcommand")
                     : denial == DENIED_KEY ? VIEW("ERR The user executing the script can't access at least one of the "
                                                   "keys mentioned in the command arguments")
                                            : VIEW("ERR The user executing the script can't publish to the channel "
                                                   "mentioned in the command"));
}

static void refuse_queued(struct call *call, enum denial denial) {
    CALL_ERROR_OF(
        call,
        VIEW("NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. "
             "This command is no longer allowed for the following reason: "),
        denial == DENIED_COMMAND ? VIEW("no permission to execute the command or subcommand")
        : denial == DENIED_KEY   ? VIEW("no permission to touch the specified keys")
                                 : VIEW("no permission to access one of the channels used as arguments"));
}

/* Releases without functions let users with restricted keys run these commands, which do nothing without a library. */
static bool deletes_no_library(const struct call *call) {
    return call->front->functions.version == 0 &&
           (call->command->run == run_function_flush || call->command->run == run_function_delete);
}

/* Scripts that start a new cluster node by node wait for each node's PING, and its operator needs to see who is
 * missing. Neither needs a password where the configuration has none. */
static bool may_run_without_users(const struct call *call) {
    const struct session *session = call->session;
    const bool is_probe = call_is_named(call, VIEW("ping")) || call_is_named(call, VIEW("info")) ||
                          call->command->run == run_gramme_members;
    return call_is_named(call, VIEW("quit")) || call->command->run == run_gramme_members_seek ||
           (is_probe && call->front->users_standing == USERS_MAY_BE_NEW && session->user != NULL &&
            !session->is_guarded);
}

bool call_is_allowed(struct call *call) {
    const struct session *session = call->session;
    struct view object = {0};
    if (session_awaits_users(session) && !may_run_without_users(call)) {
        refuse(call, &VIEW("LOADING this node " USERS_UNKNOWN_PROBLEM "; retry, or use another node"), 1);
        return false;
    }
    if (session->user == NULL) {
        if ((call->command->flags & COMMAND_NO_AUTH) != 0) {
            return true;
        }
        refuse(call, &VIEW("NOAUTH Authentication required."), 1);
        return false;
    }
    enum denial denial = rights_check(session->user, call->command, call->arguments, call->count, &object);
    if (denial == DENIED_NOTHING || (denial == DENIED_KEY && deletes_no_library(call))) {
        return true;
    }
    denials_add(call, denial, object);
    if (session->is_script) {
        refuse_script(call, denial);
    } else if (session->batch != NULL && session->batch->is_running) {
        refuse_queued(call, denial);
    } else {
        refuse_denied(call, denial);
    }
    return false;
}
