/* The front's part in keyspace notifications. It keeps their setting, labels operations whose events the key's
 * coordinator could not work out, and turns events into messages for its subscribers. */
#ifndef GRAMME_FRONT_NOTIFICATIONS_H
#define GRAMME_FRONT_NOTIFICATIONS_H

#include "wire/events/event_message.h"
#include "wire/result.h"

struct arena;
struct call;
struct command;
struct front;

/* A DEL of several keys may have to set them first (atomic_writes.c). In a SCRIPT_COMMAND, this spelling marks that
 * MSET, which raises no events. */
#define PLACEHOLDER_MSET "MSET"

#define NOTIFY_SETTING   "notify-keyspace-events"

/* The flags of the last CONFIG SET, or else those of the configuration file. */
uint32_t front_notify_setting(const struct front *front);
/* CONFIG SET, for the whole cluster. */
void notify_setting_change(struct call *call, struct view letters);
/* `flags` are those of `notify-keyspace-events`, or 0 if they select no event or no channel. */
void front_set_notify_flags(struct front *front, uint32_t flags);
/* The `event` to submit the operation with. `command` is the one that it belongs to, or NULL. */
enum key_event front_label_operation(const struct front *front, const struct command *command,
                                     const struct operation *operation);

bool front_has_subscribers(const struct front *front);
/* A cluster client subscribes at every node, so it gets an event only where `is_own_slot` holds. */
void front_notify(struct front *front, uint32_t channels, struct event_record record, bool is_own_slot,
                  struct arena *arena);

#endif
