/*
 * Swarm expands Go templates in the values of a task's variables, in its host name, and in the
 * source, target, labels and driver options of its mounts. A user's text in these must stay text.
 * deploy/lib/common.sh has the same two functions.
 */
#include <string.h>

#include "tools/hadeploy/hadeploy.h"

/* It has no comma and no double quote, so it also fits into the option --mount. */
#define ESCAPED "{{`{{`}}"

static const char *
replaced(const char *text, const char *old, const char *new)
{
    const char *done = "";

    for (const char *at; (at = strstr(text, old)) != NULL; text = at + strlen(old)) {
        done = format("%s%.*s%s", done, (int)(at - text), text, new);
    }
    return format("%s%s", done, text);
}

const char *
template_escape(const char *text)
{
    return replaced(text, "{{", ESCAPED);
}

const char *
template_unescape(const char *text)
{
    return replaced(text, ESCAPED, "{{");
}
