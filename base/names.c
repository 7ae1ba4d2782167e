#include "base/names.h"

#include <string.h>

#define SEPARATORS ", \t\r\n"

size_t
names_next(const char **list)
{
    *list += strspn(*list, SEPARATORS);
    return strcspn(*list, SEPARATORS);
}

bool
names_contain(const char *list, const char *entry)
{
    const size_t name_len = strcspn(entry, "=");

    for (size_t len; (len = names_next(&list)) > 0; list += len) {
        const bool is_prefix = list[len - 1] == '*';
        const size_t n = len - is_prefix;

        if ((is_prefix ? name_len >= n : name_len == n) && strncmp(list, entry, n) == 0) {
            return true;
        }
    }
    return false;
}
