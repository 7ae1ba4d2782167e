/*
 * list.h - a list of texts. {0} is the empty list, and a copy does not change with the original.
 */
#ifndef HA_HADEPLOY_LIST_H
#define HA_HADEPLOY_LIST_H

#include <stdbool.h>
#include <stddef.h>

struct list {
    const char **items; /* a NULL follows them */
    size_t n;
};

#define EACH_IN(item, list)                                                                        \
    for (const char *const *item##_cursor = list_items(list), *(item) = NULL;                      \
         ((item) = *item##_cursor) != NULL;                                                        \
         item##_cursor++)

/* The items between commas or blanks. */
struct list split(const char *text);
/* The lines that are not empty. */
struct list lines_of(const char *text);

/* Does nothing if the item is empty, or is in the list already. */
void list_add(struct list *list, const char *item);
struct list list_plus(struct list first, struct list second);
/* With each item once. */
struct list list_sorted(struct list list);

bool list_has(struct list list, const char *item);
/* "" beyond the end. */
const char *list_item(struct list list, size_t i);
/* Never NULL. */
const char *const *list_items(struct list list);
const char *list_join(struct list list, const char *separator);

#endif
