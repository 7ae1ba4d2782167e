#include "tools/hactl/app/cluster_dump.h"

#include <string.h>

#include "base/text.h"

#define CONNECT "\\connect "
#define WITH_OPTIONS "-reuse-previous=on \"dbname="

/* An unusual name stands in a connection string, which in turn is a quoted name. */
static void
read_connect(const char *at, char out[STATEMENT_VALUE_MAX])
{
    const bool has_options = text_begins(at, WITH_OPTIONS);
    size_t len = 0;

    at += has_options ? strlen(WITH_OPTIONS) : 0;
    const bool is_literal = has_options && *at == '\'';
    const bool is_quoted = has_options || *at == '"';

    at += is_literal || (is_quoted && !has_options);
    for (; *at != '\0' && len < STATEMENT_VALUE_MAX - 1; at++) {
        if ((is_literal && at[0] == '\\' && at[1] != '\0') || text_begins(at, "\"\"")) {
            at++;
        } else if (*at == '"' || (is_literal && *at == '\'') || (!is_quoted && *at == ' ')) {
            break;
        }
        out[len++] = *at;
    }
    out[len] = '\0';
}

void
cluster_dump_follow(struct cluster_dump *dump, enum script_item item, const struct script *s)
{
    char name[STATEMENT_VALUE_MAX];
    const size_t len = strlen(dump->others);

    if (item == SCRIPT_COMMAND && text_begins(s->text, CONNECT)) {
        read_connect(s->text + strlen(CONNECT), name);
    } else if (item == SCRIPT_STATEMENT && statement_begins(s, "CREATE DATABASE")) {
        (void)statement_value(s, 2, name);
    } else {
        return;
    }
    dump->is_inside = strcmp(name, dump->wanted) == 0;
    dump->is_found |= dump->is_inside;
    if (!dump->is_inside && strcmp(name, dump->last) != 0 && strcmp(name, "template1") != 0) {
        (void)snprintf(
            dump->others + len, sizeof dump->others - len, "%s%.63s", len > 0 ? ", " : "", name);
        text_make_printable(dump->others);
    }
    (void)text_copy(dump->last, sizeof dump->last, name);
}
