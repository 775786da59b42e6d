/* Counters: each writer keeps its own sum of INCR and INCRBYFLOAT, so concurrent increments all count.
 *
 * Each actor that has added to a key has one value of the object, its dot that of the actor's last addition, its bytes
 * the sum of all that the actor ever added under this key; the actor's next addition replaces it. So merging needs no
 * rule of its own: of one actor the later sum stays. What a key counts is the sum of its counters, on top of the
 * number that a plain SET left (fixed_of_text() decides what is a number).
 *
 * Sums are fixed-point numbers (base/values/fixed.h), because floating-point additions would depend on their order.
 *
 *      bytes of a counter      u64 whole part, [u64 fraction]      a fraction is not 0, and needs the extended format
 *
 * What replaces a counter (SET, DEL, a put with a context) replaces what it has seen of it, and an addition that it has
 * not seen stays. But the sum of that addition still contains what was replaced. So whoever replaces (a, 5) leaves in
 * the context a reset, "up to (a, 5) a had added 40", and from a's sum at (a, 6) those 40 are taken off. A sum never
 * begins again while its actor lives: then any two resets of an actor can be joined, the later one holding. Counters
 * and resets stand at events that the vector covers: who knows of one knows all that its actor did before.
 *
 *      values       (a, 6): 41   (b, 2): 7   (c, 1): "100"
 *      resets       (a, 5): 40
 *      shown        100 + (41 - 40) + 7 = 108
 *
 * What holds: whichever events two copies have seen, once merged they show the base and each addition that nobody who
 * saw it replaced, once. Sums are modulo 2^64, as registers are: additions that are made at once may carry a key past
 * the ends of 64 bits, where it goes on at the other end. Sources: Shapiro, Preguica, Baquero, Zawinski: A
 * comprehensive study of CRDTs, 3.1 (a counter that merges); Almeida, Shoker, Baquero: Delta state replicated data
 * types, 7 (resets by causality). */
#ifndef GRAMME_VERSION_COUNTER_H
#define GRAMME_VERSION_COUNTER_H

#include "version/object.h"

/* All that the value's actor had added by the value's event; of a value without its bytes 0. */
struct fixed counter_sum(const struct value *value);
/* Sets the bytes, the format and the hash of a counter. */
void counter_set_sum(struct value *counter, struct fixed sum, struct arena *arena);
/* Whether the bytes of a VALUE_COUNTER are what its format requires. */
bool counter_is_whole(const struct value *counter);
/* What the counter adds to what is shown: less than its sum if its actor was reset. */
struct fixed counter_part(const struct object *object, const struct value *value);
/* The actor's counter, of the key or of a field, or NULL. */
const struct value *object_counter_of(const struct object *object, uint64_t actor);
/* The actor's sum so far: what it counts, or what of it was replaced. */
struct fixed counter_sum_so_far(const struct object *object, uint64_t actor);
/* The context with resets for those of the values, sorted by dot, that are counters: it is to replace them. */
struct context counter_reset(const struct context *context, const struct value *values, uint32_t count,
                             struct arena *arena);
/* The object without the values that match. Its context still covers them, and resets the counters among them. */
struct object object_without(const struct object *object,
                             bool (*matches)(const struct value *value, const void *argument), const void *argument,
                             struct arena *arena);
struct object object_without_values(const struct object *object, bool (*matches)(const struct value *value),
                                    struct arena *arena);
/* The object after an addition. It replaces this actor's counter and nothing else: a tombstone and what has expired
 * stay beside it until a SET or DEL, for whose second stamp nothing must seem to have followed the first but what did
 * (see coordinator.h). The new counter expires when what is shown does. Dot and time of the stamp as for object_put().
 */
struct object counter_add(const struct object *object, const struct stamp *stamp, struct fixed addend,
                          struct wall_time now, enum conflict_rule rule, struct arena *arena);

#endif
