#include "agent/ui/ui.h"

#include <string.h>

#include "agent/ui/ui_files.h"

#define FOLDER "/ui/"
#define INDEX "index.html"

/* An operator types a secret into this page. It may load and call only the agent, no other page
 * may frame it, and Trusted Types make the browser refuse to parse any string as HTML. */
static const char HEADERS[] =
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
    "img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; "
    "frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'\r\n"
    "Cross-Origin-Resource-Policy: same-origin\r\n"
    "Referrer-Policy: no-referrer\r\n";

static struct http_answer
file_answer(const char *name)
{
    static const char missing[] = "no such file; the status page is /ui\n";

    for (const struct ui_file *file = UI_FILES; file->name != NULL; file++) {
        if (strcmp(file->name, name) == 0) {
            return (struct http_answer){.status = 200,
                                        .content_type = file->content_type,
                                        .body = file->bytes,
                                        .body_len = file->len,
                                        .headers = HEADERS};
        }
    }
    return (struct http_answer){.status = 404,
                                .content_type = "text/plain; charset=utf-8",
                                .body = missing,
                                .body_len = sizeof missing - 1};
}

struct http_answer
ui_answer(const char *path)
{
    if (strncmp(path, FOLDER, strlen(FOLDER)) != 0) {
        return file_answer(INDEX);
    }
    if (strcmp(path, FOLDER) == 0 || strcmp(path, FOLDER INDEX) == 0) {
        /* The page's links are relative to /ui, so that a proxy may put a prefix before it. */
        return (struct http_answer){.status = 302, .headers = "Location: ../ui\r\n"};
    }
    return file_answer(path + strlen(FOLDER));
}
