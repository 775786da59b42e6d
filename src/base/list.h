/* Intrusive doubly linked list. A node is in one list at most; a node that is in none has next == NULL. */
#ifndef GRAMME_BASE_LIST_H
#define GRAMME_BASE_LIST_H

#include "base/ensure.h"

#include <stddef.h>

struct list_node {
    struct list_node *next;
    struct list_node *previous;
};

struct list {
    struct list_node head;
};

/* The structure of which `pointer` is the member. */
#define CONTAINER_OF(pointer, type, member) ((type *)(void *)((char *)(pointer) - offsetof(type, member)))

static inline void list_init(struct list *list) {
    list->head.next = &list->head;
    list->head.previous = &list->head;
}

static inline bool list_empty(const struct list *list) {
    return list->head.next == &list->head;
}

static inline bool list_node_linked(const struct list_node *node) {
    return node->next != NULL;
}

static inline void list_push_back(struct list *list, struct list_node *node) {
    ENSURE(!list_node_linked(node));
    node->previous = list->head.previous;
    node->next = &list->head;
    node->previous->next = node;
    list->head.previous = node;
}

/* `before` may be a list's head. */
static inline void list_insert_after(struct list_node *before, struct list_node *node) {
    ENSURE(!list_node_linked(node));
    node->next = before->next;
    node->previous = before;
    node->next->previous = node;
    before->next = node;
}

static inline void list_push_front(struct list *list, struct list_node *node) {
    list_insert_after(&list->head, node);
}

static inline void list_remove(struct list_node *node) {
    ENSURE(list_node_linked(node));
    node->previous->next = node->next;
    node->next->previous = node->previous;
    node->next = NULL;
    node->previous = NULL;
}

static inline void list_remove_if_linked(struct list_node *node) {
    if (list_node_linked(node)) {
        list_remove(node);
    }
}

static inline struct list_node *list_first(const struct list *list) {
    return list_empty(list) ? NULL : list->head.next;
}

static inline struct list_node *list_next(const struct list *list, const struct list_node *node) {
    return node->next == &list->head ? NULL : node->next;
}

static inline void *container_or_null(void *member, size_t offset) {
    return member != NULL ? (char *)member - offset : NULL;
}

/* Like CONTAINER_OF(), for a pointer that may be NULL. */
#define ITEM_OF(pointer, type, member) ((type *)container_or_null((pointer), offsetof(type, member)))

/* NOLINTBEGIN(bugprone-macro-parentheses): the arguments declare a variable */
/* Visits each `item`, which is linked by its `member`. The body must leave the loop if it removes the item. */
#define LIST_FOR_EACH(type, item, member, list)                                                                        \
    for (type *item = ITEM_OF(list_first(list), type, member); item != NULL;                                           \
         item = ITEM_OF(list_next((list), &item->member), type, member))

/* Like LIST_FOR_EACH(), but the body may remove or free the item. It must not remove the next one. */
#define LIST_FOR_EACH_SAFE(type, item, member, list)                                                                   \
    for (type *item = ITEM_OF(list_first(list), type, member), *item##_next;                                           \
         item != NULL && (item##_next = ITEM_OF(list_next((list), &item->member), type, member), true);                \
         item = item##_next)

/* Removes and visits the first item until the list is empty. The body may change the list in any way. */
#define LIST_DRAIN(type, item, member, list)                                                                           \
    for (type * item; (item = ITEM_OF(list_take_first(list), type, member)) != NULL;)
/* NOLINTEND(bugprone-macro-parentheses) */

/* Moves all of `from` behind all of `to`. */
static inline void list_append(struct list *to, struct list *from) {
    if (!list_empty(from)) {
        from->head.next->previous = to->head.previous;
        from->head.previous->next = &to->head;
        to->head.previous->next = from->head.next;
        to->head.previous = from->head.previous;
        list_init(from);
    }
}

static inline struct list_node *list_take_first(struct list *list) {
    struct list_node *node = list_first(list);
    if (node != NULL) {
        list_remove(node);
    }
    return node;
}

#endif
