#include "agent/postgres/common/pg_slot_name.h"

#include <stdbool.h>
#include <stdio.h>

void
pg_slot_name(const char *address, char out[PG_SLOT_NAME_MAX])
{
    size_t len = (size_t)snprintf(out, PG_SLOT_NAME_MAX, "hawser_");

    for (; *address != '\0' && len + 1 < PG_SLOT_NAME_MAX; address++) {
        const char c = (char)(*address >= 'A' && *address <= 'Z' ? *address - 'A' + 'a' : *address);
        const bool is_plain = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');

        out[len++] = (char)(is_plain ? c : '_');
    }
    out[len] = '\0';
}
