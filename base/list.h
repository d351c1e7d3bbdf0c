/* base/list.h: intrusive doubly linked lists.
 *
 * A list is a ring that passes through its head, so removing a member needs neither the head nor a
 * branch. A member embeds one link for each list that it can be in. A list does not own its
 * members.
 *
 *     struct waiter { struct list_link link; ... };
 *     LIST_EACH(link, &queue) {
 *         struct waiter *waiter = CONTAINER_OF(link, struct waiter, link);
 *         ...
 *     }
 */
#ifndef BASE_LIST_H
#define BASE_LIST_H

#include "base/check.h"

struct list_link {
    struct list_link *next, *previous; /* Both are NULL while the link is in no list. */
};

struct list {
    struct list_link head; /* head.next is the first member, and head.previous is the last. */
};

/* Makes the list empty. It must not move afterwards, because its members point at it. */
static inline void list_open(struct list *list) {
    list->head = (struct list_link){&list->head, &list->head};
}
static inline bool list_is_empty(const struct list *list) { return list->head.next == &list->head; }
static inline bool list_holds(const struct list_link *link) { return link->next != NULL; }

/* These return the first and the last member, or NULL if the list is empty. */
static inline struct list_link *list_first(const struct list *list) {
    return list_is_empty(list) ? NULL : list->head.next;
}
static inline struct list_link *list_last(const struct list *list) {
    return list_is_empty(list) ? NULL : list->head.previous;
}
/* Returns the member after `link`, or NULL at the end of the list. */
static inline struct list_link *list_next(const struct list *list, const struct list_link *link) {
    return link->next == &list->head ? NULL : link->next;
}

/* Inserts `link`, which must be in no list, after `place`. If `place` is the head, the link becomes
 * the first member. */
static inline void list_insert_after(struct list_link *place, struct list_link *link) {
    CHECK(!list_holds(link));
    *link = (struct list_link){place->next, place};
    place->next->previous = link;
    place->next = link;
}
static inline void list_push_first(struct list *list, struct list_link *link) {
    list_insert_after(&list->head, link);
}
static inline void list_push_last(struct list *list, struct list_link *link) {
    list_insert_after(list->head.previous, link);
}

static inline void list_remove(struct list_link *link) {
    CHECK(list_holds(link));
    CHECK(link->next->previous == link && link->previous->next == link);
    link->next->previous = link->previous;
    link->previous->next = link->next;
    *link = (struct list_link){NULL, NULL};
}
/* Removes and returns the first member, or returns NULL if the list is empty. */
static inline struct list_link *list_pop_first(struct list *list) {
    struct list_link *first = list_first(list);
    if (first != NULL) list_remove(first);
    return first;
}
/* Moves all members of `from` to the end of `to`, in their order. */
static inline void list_append(struct list *to, struct list *from) {
    if (list_is_empty(from)) return;
    struct list_link *first = from->head.next, *last = from->head.previous,
                     *place = to->head.previous;
    place->next = first;
    first->previous = place;
    last->next = &to->head;
    to->head.previous = last;
    list_open(from);
}

/* Visits every member in order. The body may remove the visited member, and no other. */
#define LIST_EACH(link, list)                                                                      \
    for (struct list_link *link = (list)->head.next, *link##_next = link->next;                    \
         link != &(list)->head; link = link##_next, link##_next = link->next)

#endif
