#include "tools/hadeploy/common/list.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/names.h"
#include "tools/hadeploy/hadeploy.h"

/* This program frees nothing (hadeploy.h). NOLINTBEGIN(clang-analyzer-unix.Malloc) */

static struct list
with_room_for(size_t n)
{
    return (struct list){MUST(calloc(n + 1, sizeof(void *))), 0};
}

struct list
split(const char *text)
{
    struct list all = with_room_for(strlen(text));

    for (size_t len; (len = names_next(&text)) > 0; text += len) {
        all.items[all.n++] = format("%.*s", (int)len, text);
    }
    return all;
}

struct list
lines_of(const char *text)
{
    struct list all = with_room_for(strlen(text));

    for (char *rest = format("%s", text); rest != NULL;) {
        const char *line = strsep(&rest, "\n");

        if (*line != '\0') {
            all.items[all.n++] = line;
        }
    }
    return all;
}

void
list_add(struct list *list, const char *item)
{
    if (*item != '\0' && !list_has(*list, item)) {
        *list = list_plus(*list, (struct list){&item, 1});
    }
}

struct list
list_plus(struct list first, struct list second)
{
    struct list all = with_room_for(first.n + second.n);

    for (; all.n < first.n + second.n; all.n++) {
        all.items[all.n] = all.n < first.n ? first.items[all.n] : second.items[all.n - first.n];
    }
    return all;
}

static int
compare_texts(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

struct list
list_sorted(struct list list)
{
    struct list all = with_room_for(0);

    EACH_IN(item, list) {
        list_add(&all, item);
    }
    qsort(all.items, all.n, sizeof(void *), compare_texts);
    return all;
}

bool
list_has(struct list list, const char *item)
{
    EACH_IN(each, list) {
        if (same(each, item)) {
            return true;
        }
    }
    return false;
}

const char *
list_item(struct list list, size_t i)
{
    return i < list.n ? list.items[i] : "";
}

const char *const *
list_items(struct list list)
{
    return list.n > 0 ? list.items : with_room_for(0).items;
}

const char *
list_join(struct list list, const char *separator)
{
    const char *text = list_item(list, 0);

    for (size_t i = 1; i < list.n; i++) {
        text = format("%s%s%s", text, separator, list.items[i]);
    }
    return text;
}

/* NOLINTEND(clang-analyzer-unix.Malloc) */
