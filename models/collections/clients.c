/* The commands, and what the history learns from each. */
#include "world.h"

#include "orset/client_context.h"
#include "orset/read.h"
#include "orset/upkeep.h"

enum { COMMANDS_PER_WRITE_MAX = 3, EVENTS_PER_COMMAND_MAX = 4 };

/* A write whose view may still turn out void, with its own copy of the history. */
struct attempt {
    struct world *world;
    uint32_t node;
    struct orset *set;
    struct orset_write write;
    struct history history;
    event_set known;
    event_set events;
};

enum value_type element_kind(uint32_t element) {
    return (enum value_type)(KIND_FIRST + element / NAMES);
}

/* The first name is empty, like the one under which a stream keeps its last id. */
struct view name_of_element(uint32_t element) {
    return view_of(&"01234567"[element % NAMES], element % NAMES > 0 ? 1 : 0);
}

static struct event *add_event(struct attempt *attempt, enum event_kind kind, uint32_t element) {
    struct history *history = &attempt->history;
    event_set bit = event_bit(history->count);
    struct event *event = &history->events[history->count++];
    *event = (struct event){.kind = kind, .element = element, .time = attempt->write.time, .born = attempt->write.now};
    event->floor = attempt->set->floor;
    history->of_element[element] |= kind == EVENT_SET || kind == EVENT_INCREMENT ? bit : 0;
    attempt->known |= bit;
    attempt->events |= bit;
    return event;
}

static struct cell cell_of(struct attempt *attempt, uint32_t element) {
    return orset_find(attempt->set, element_kind(element), name_of_element(element));
}

/* A write that removes a version also removes what that version had replaced. */
static event_set with_ancestors(const struct history *history, event_set events, uint32_t element) {
    event_set all = events;
    for (uint32_t i = 0; i < history->count; i++) {
        all |= (events & event_bit(i)) != 0 ? history->events[i].removed | history->events[i].contains : 0;
    }
    return all & history->of_element[element];
}

/* With folds, a cell's dots do not name all of its increments, but its sum does. */
static event_set held_events(struct world *world, const struct history *history, struct orset *set, uint32_t element) {
    struct cell cell = orset_find(set, element_kind(element), name_of_element(element));
    return with_ancestors(history, events_in_cell(history, cell) | events_shown(world, history, set, element), element);
}

/* What the element's expired versions may stand for. A write that replaces the element removes them too. */
static event_set hidden_events(const struct history *history, struct orset *set, uint32_t element) {
    struct cell cell = expired_get_cell(set, element_key(element_kind(element), name_of_element(element), set->arena));
    event_set events = events_in_cell(history, cell);
    for (uint32_t i = 0; i < cell.count; i++) {
        events |= cell.versions[i].folded > 0 || version_is_expiry_reset(&cell.versions[i]) ? history->folded : 0;
    }
    return with_ancestors(history, events, element);
}

static event_set replace_element(struct attempt *attempt, uint32_t element) {
    event_set held = held_events(attempt->world, &attempt->history, attempt->set, element);
    attempt->history.may_be_gone |= held | hidden_events(&attempt->history, attempt->set, element);
    return held;
}

/* With many range contexts, removing a range also removes versions that the coordinator has only heard of, and any
 * resets that those hold (orset/write.h). */
static event_set remove_elements(struct attempt *attempt, uint32_t first, uint32_t end) {
    struct history *history = &attempt->history;
    struct orset *set = attempt->set;
    bool is_exact = tree_summarise(&set->trees[ORSET_SEEN], ALL_KEYS).count <= set->step_bytes / 64;
    event_set removed = 0;
    for (uint32_t element = first; element < end; element++) {
        removed |= replace_element(attempt, element);
        history->may_be_gone |= is_exact ? 0 : attempt->known & history->of_element[element];
        history->may_return |= is_exact ? 0 : attempt->known & history->of_element[element];
    }
    return removed;
}

/* Adding an element removes those of other kinds, and leaves no resets for them. */
static event_set remove_other_kinds(struct attempt *attempt, uint32_t element) {
    event_set removed = 0;
    for (uint32_t first = 0; first < ELEMENTS; first += NAMES) {
        if (first / NAMES != element / NAMES && orset_count(attempt->set, element_kind(first)) > 0) {
            removed |= remove_elements(attempt, first, first + NAMES);
            for (uint32_t other = first; other < first + NAMES; other++) {
                attempt->history.may_return |= attempt->known & attempt->history.of_element[other];
            }
        }
    }
    return removed;
}

static void run_set(struct attempt *attempt, uint32_t element) {
    event_set removed = replace_element(attempt, element) | remove_other_kinds(attempt, element);
    struct view bytes = value_of_event(attempt->history.count, element, &attempt->world->scratch);
    struct event *event = add_event(attempt, EVENT_SET, element);
    event->removed = removed;
    event->dot = orset_set_expiring(&attempt->write, element_kind(element), name_of_element(element), bytes,
                                    (struct wall_time){0});
}

void client_take_token(struct world *world, uint32_t node, const struct workload *workload) {
    uint32_t element = workload->kind * NAMES + pick(world, workload->names);
    struct orset *set = workload->weights[COMMAND_SET_AFTER] > 0 ? node_open_prepared(world, node) : NULL;
    if (set == NULL) {
        return;
    }
    struct token token = {
        .element = element,
        .context = client_context_of(set, element_key(element_kind(element), name_of_element(element), set->arena),
                                     &world->arena),
        .seen = held_events(world, &world->history, set, element),
        .hidden = hidden_events(&world->history, set, element),
    };
    for (uint32_t i = 0; i < world->history.count; i++) {
        struct dot dot = world->history.events[i].dot;
        token.known |= dot.actor != 0 && context_contains(&token.context, dot) ? event_bit(i) : 0;
    }
    if (orset_status(set) == FOREST_COMPLETE) {
        uint32_t place = world->token_count < TOKENS_MAX ? world->token_count++ : pick(world, TOKENS_MAX);
        say(world, "node %u gives out token %u for element %u", node, place, element);
        world->tokens[place] = token;
    }
}

static void run_set_after(struct attempt *attempt) {
    struct world *world = attempt->world;
    if (world->token_count == 0) {
        return;
    }
    const struct token *token = &world->tokens[pick(world, world->token_count)];
    struct cell_past past = client_context_past(&token->context, &world->scratch);
    event_set removed = token->seen | remove_other_kinds(attempt, token->element);
    struct view bytes = value_of_event(attempt->history.count, token->element, &world->scratch);
    struct event *event = add_event(attempt, EVENT_SET, token->element);
    say(world, "it uses token %u", (uint32_t)(token - world->tokens));
    attempt->known |= token->known | token->seen;
    attempt->history.may_be_gone |= token->seen | token->hidden;
    attempt->history.removed_by_tokens |= token->seen;
    event->removed = removed;
    event->dot =
        orset_set_after(&attempt->write, element_kind(token->element), name_of_element(token->element), bytes, &past);
    world->figures->token_writes++;
}

static event_set increments_of_totals(const struct history *history, event_set totals) {
    event_set increments = 0;
    for (uint32_t i = 0; i < history->count; i++) {
        bool is_total = (totals & event_bit(i)) != 0 && history->events[i].kind == EVENT_INCREMENT;
        increments |= is_total ? event_bit(i) | history->events[i].contains : 0;
    }
    return increments;
}

static void run_increment(struct attempt *attempt, uint32_t element) {
    struct history *history = &attempt->history;
    bool may_count = element_kind(element) == VALUE_FIELD || element_kind(element) == VALUE_SCORE;
    if (!may_count || history->increments[element] == INCREMENTS_MAX) {
        return;
    }
    struct cell before = cell_of(attempt, element);
    event_set held = events_in_cell(history, before);
    event_set removed = remove_other_kinds(attempt, element);
    struct event *event = add_event(attempt, EVENT_INCREMENT, element);
    event->removed = removed;
    event->power = history->increments[element]++;
    orset_reset_expired_totals(&attempt->write, element_kind(element), name_of_element(element));
    event->dot = orset_increment(&attempt->write, element_kind(element), name_of_element(element),
                                 amount_of_power(event->power));
    for (uint32_t i = 0; i + 1 < history->count; i++) {
        const struct event *earlier = &history->events[i];
        if ((held & event_bit(i)) != 0 && earlier->kind == EVENT_INCREMENT && earlier->dot.actor == event->dot.actor) {
            event->contains = earlier->contains | event_bit(i);
        }
    }
    event_set gone = held & ~events_in_cell(history, cell_of(attempt, element)) & ~event->contains;
    history->absorbed |= increments_of_totals(history, gone);
    history->folded |= gone != 0 ? increments_of_totals(history, held) : 0;
    attempt->world->figures->folds += gone != 0 ? 1 : 0;
}

static void run_remove(struct attempt *attempt, uint32_t element) {
    event_set removed = replace_element(attempt, element);
    add_event(attempt, EVENT_REMOVAL, 0)->removed = removed;
    (void)orset_remove(&attempt->write, element_kind(element), name_of_element(element));
}

static void run_trim(struct attempt *attempt, uint32_t element) {
    uint32_t last = element + pick(attempt->world, NAMES - element % NAMES);
    enum value_type kind = element_kind(element);
    if (kind == VALUE_ITEM || kind == VALUE_ENTRY) {
        event_set removed = remove_elements(attempt, element, last + 1);
        add_event(attempt, EVENT_REMOVAL, 0)->removed = removed;
        (void)orset_remove_names(&attempt->write, kind, name_of_element(element), name_of_element(last));
    }
}

static void run_del(struct attempt *attempt) {
    const struct view *job = &attempt->set->header.jobs[ORSET_JOB_RESETS];
    event_set removed = remove_elements(attempt, 0, ELEMENTS);
    struct event *event = add_event(attempt, EVENT_REMOVAL, 0);
    event->removed = removed;
    event->sets_ttl = true;
    if (job->size > 0) {
        history_abandon_resets(&attempt->history, attempt->node);
    }
    (void)orset_clear(&attempt->write);
    attempt->history.awaiting_resets[attempt->node] |= job->size > 0 ? attempt->known : 0;
}

static void run_expire(struct attempt *attempt) {
    struct world *world = attempt->world;
    struct wall_time at = {pick(world, 4) == 0 ? 0 : attempt->write.now.ms + 1 + pick(world, 100)};
    if (orset_header_count(&attempt->set->header) > 0) {
        attempt->history.replaced_ttls |= attempt->known;
        struct event *event = add_event(attempt, EVENT_TTL, 0);
        event->sets_ttl = true;
        event->expires_at = at;
        for (uint32_t element = 0; element < ELEMENTS; element++) {
            event->keeps |= events_shown(world, &attempt->history, attempt->set, element);
        }
        orset_set_ttl(&attempt->write, at);
    }
}

static enum command pick_command(struct world *world, const struct workload *workload) {
    uint32_t total = 0;
    for (int command = 0; command < COMMANDS; command++) {
        total += workload->weights[command];
    }
    enum command command = COMMAND_SET;
    for (uint32_t left = pick(world, total); left >= workload->weights[command]; command++) {
        left -= workload->weights[command];
    }
    return command;
}

static void begin_command(struct attempt *attempt) {
    struct node *node = &attempt->world->nodes[attempt->node];
    uint64_t times[] = {node->clock.value, node->floor.value, attempt->set->header.state.registers.greatest.value,
                        hybrid_time_of_wall(attempt->write.now).value};
    for (size_t i = 0; i < sizeof(times) / sizeof(times[0]); i++) {
        node->clock.value = times[i] >= node->clock.value ? times[i] + 1 : node->clock.value;
    }
    /* The command may use any token. */
    for (uint32_t i = 0; i < attempt->world->token_count; i++) {
        uint64_t seen = attempt->world->tokens[i].context.greatest.value;
        node->clock.value = seen >= node->clock.value ? seen + 1 : node->clock.value;
    }
    orset_command_begin(&attempt->write, node->clock);
}

/* A TTL may go without a command that says so only if nothing is left that the coordinator can have heard of. */
static void check_ttl_after(struct attempt *attempt, const struct orset_header *before, event_set known) {
    struct world *world = attempt->world;
    struct wall_time now = attempt->write.now;
    bool has_ttl = orset_expires_at(attempt->set, now).ms != 0;
    const struct ttl_status status = registers_ttl(&before->state.registers);
    bool had_ttl = status.next.ttl.at.ms > now.ms && !(status.is_deleted && orset_header_count(before) == 0);
    if (orset_status(attempt->set) != FOREST_COMPLETE) {
        return;
    }
    if (had_ttl && !has_ttl && (known & events_alive(world, &attempt->history)) != 0) {
        fail(world, "a collection that is not empty loses its TTL");
    }
    if (has_ttl && orset_header_count(before) == 0 && before->state.partial.count == 0 &&
        orset_header_count(&attempt->set->header) > 0) {
        fail(world, "a new collection has the TTL of an earlier one");
    }
}

static void run_command(struct attempt *attempt, const struct workload *workload) {
    static const char *const names[COMMANDS] = {"SET", "SET after", "REMOVE", "INCREMENT", "TRIM", "DEL", "EXPIRE"};
    struct world *world = attempt->world;
    enum command command = pick_command(world, workload);
    uint32_t kind = workload->changes_kind && pick(world, 6) == 0 ? pick(world, MODEL_KINDS) : workload->kind;
    uint32_t count = command <= COMMAND_INCREMENT && pick(world, 3) == 0 ? EVENTS_PER_COMMAND_MAX : 1;
    struct orset_header before = attempt->set->header;
    event_set known = attempt->known;
    begin_command(attempt);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t element = kind * NAMES + pick(world, workload->names);
        say(world, "node %u: event %u is %s, element %u", attempt->node, attempt->history.count, names[command],
            element);
        if (command == COMMAND_SET) {
            run_set(attempt, element);
        } else if (command == COMMAND_SET_AFTER) {
            run_set_after(attempt);
        } else if (command == COMMAND_REMOVE) {
            run_remove(attempt, element);
        } else if (command == COMMAND_INCREMENT) {
            run_increment(attempt, element);
        } else if (command == COMMAND_TRIM) {
            run_trim(attempt, element);
        } else if (command == COMMAND_DEL) {
            run_del(attempt);
        } else {
            run_expire(attempt);
        }
    }
    orset_command_end(&attempt->write);
    if (orset_header_count(&before) == 0 || orset_header_count(&attempt->set->header) == 0) {
        attempt->history.replaced_ttls |= known;
    }
    if (command != COMMAND_DEL && command != COMMAND_EXPIRE) {
        check_ttl_after(attempt, &before, known);
    }
}

/* A write that finds the TTL due must keep the expired values from coming back, unless a flush came first. */
static void note_expired(struct attempt *attempt) {
    struct world *world = attempt->world;
    struct orset *before = node_open(world, attempt->node);
    const struct ttl *ttl = &before->header.state.registers.ttl;
    event_set expired = 0;
    if (ttl->at.ms == 0 || attempt->write.now.ms < ttl->at.ms || ttl->stamp.value <= before->floor.value) {
        return;
    }
    for (uint32_t element = 0; element < ELEMENTS; element++) {
        struct cell cell = orset_find(before, element_kind(element), name_of_element(element));
        for (uint32_t i = 0; i < cell.count; i++) {
            bool is_old = cell.versions[i].role == VERSION_VALUE && cell.versions[i].born.ms < ttl->at.ms;
            expired |= is_old ? events_in_cell(&attempt->history, (struct cell){&cell.versions[i], 1}) : 0;
        }
    }
    if (expired != 0) {
        add_event(attempt, EVENT_REMOVAL, 0)->removed = expired;
        world->figures->expiries++;
    }
}

static struct attempt *begin_attempt(struct world *world, uint32_t node) {
    struct orset *set = node_open_prepared(world, node);
    if (set == NULL) {
        return NULL;
    }
    struct attempt *attempt = ARENA_ARRAY(&world->scratch, struct attempt, 1);
    *attempt = (struct attempt){
        .world = world,
        .node = node,
        .set = set,
        .write = orset_write_begin(set, world->nodes[node].next_dot, node_now(world, node)),
        .history = world->history,
        .known = world->nodes[node].store->known,
    };
    return attempt;
}

static void end_attempt(struct attempt *attempt) {
    struct world *world = attempt->world;
    struct node *node = &world->nodes[attempt->node];
    struct update delta = orset_write_end(&attempt->write);
    struct store *store = node_commit(world, attempt->node, attempt->set);
    if (store == NULL) {
        say(world, "node %u: the write is void", attempt->node);
        return;
    }
    uint32_t write = attempt->events != 0 ? world->write_count++ : EVENTS_MAX;
    if (write < EVENTS_MAX) {
        world->writes[write] = (struct pending_write){attempt->events, attempt->node, 0};
        node->unsynced_writes |= event_bit(write);
    }
    say(world, "node %u stores write %u as writer %04x", attempt->node, write, (uint16_t)node->next_dot.actor);
    world->history = attempt->history;
    world->figures->writes++;
    store->known = attempt->known;
    store->oldest_step = world->step < store->oldest_step ? world->step : store->oldest_step;
    node->next_dot.n = attempt->write.next;
    network_send_delta(world, attempt->node, &delta, write);
    check_expires_whole(world, attempt->node, attempt->events);
}

void client_write(struct world *world, uint32_t node, const struct workload *workload) {
    bool has_room = world->history.count + 1 + COMMANDS_PER_WRITE_MAX * EVENTS_PER_COMMAND_MAX <= EVENTS_MAX;
    struct attempt *attempt = has_room ? begin_attempt(world, node) : NULL;
    if (attempt == NULL) {
        return;
    }
    note_expired(attempt);
    for (uint32_t count = pick(world, 4) == 0 ? COMMANDS_PER_WRITE_MAX : 1; count > 0; count--) {
        run_command(attempt, workload);
    }
    end_attempt(attempt);
}

void client_write_resets(struct world *world, uint32_t node) {
    bool has_work = node_open(world, node)->header.jobs[ORSET_JOB_RESETS].size > 0;
    struct attempt *attempt = has_work ? begin_attempt(world, node) : NULL;
    if (attempt != NULL) {
        begin_command(attempt);
        orset_write_upkeep(&attempt->write);
        world->figures->late_resets += attempt->write.next - attempt->write.first;
        end_attempt(attempt);
    }
}

void client_purge_resets(struct world *world, uint32_t node, struct dot_set stable) {
    for (bool is_first = true; is_first || orset_header_owes_writes(&node_open(world, node)->header);
         is_first = false) {
        struct attempt *attempt = begin_attempt(world, node);
        if (attempt == NULL || attempt->set->header.jobs[ORSET_JOB_RESETS].size > 0) {
            return;
        }
        if (is_first) {
            orset_begin_purge(attempt->set, stable);
        }
        orset_write_upkeep(&attempt->write);
        if (attempt->write.next > attempt->write.first) {
            end_attempt(attempt);
        } else if (node_commit(world, node, attempt->set) == NULL) {
            return;
        }
    }
}
