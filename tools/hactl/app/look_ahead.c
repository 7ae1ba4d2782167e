#include "tools/hactl/app/look_ahead.h"

#include <errno.h>
#include <string.h>

#define KEPT_MAX_BYTES (64L << 20)

/* This setting changes how the text after it is divided, so it has to run first. */
static bool
ends_look(const struct runner *r)
{
    return r->is_copy ||
           statement_find(&r->script, 0, "standard_conforming_strings") != STATEMENT_NOWHERE;
}

void
look_ahead_read(struct look_ahead *ahead,
                struct runner *r,
                const struct foreign *dump,
                struct access *access)
{
    struct foreign later = *dump;
    struct err ignored = {0};
    enum script_item item = SCRIPT_STATEMENT;

    *ahead = (struct look_ahead){.dump = r->script.file, .kept = tmpfile()};
    while (ahead->kept != NULL && item != SCRIPT_END) {
        const enum foreign_verdict verdict = foreign_judge(&later, item, &r->script, &ignored);

        ahead->has_extension |= verdict == FOREIGN_EXTENSION;
        if (verdict == FOREIGN_ACCESS) {
            access_note_roles(access, &r->script);
        }
        ahead->n_bytes += fprintf(ahead->kept, "\n%s", r->script.text);
        item = ends_look(r) || ahead->n_bytes > KEPT_MAX_BYTES ? SCRIPT_END : runner_next(r);
    }
    if (ahead->kept == NULL || ferror(ahead->kept) != 0 || fseek(ahead->kept, 0, SEEK_SET) != 0) {
        (void)err_set(access->err, HA_EFAILED, "cannot write a file in /tmp: %s", strerror(errno));
    }
}

/* The last item may be a COPY, whose rows are still in the dump. */
enum script_item
look_ahead_next(struct look_ahead *ahead, struct runner *r)
{
    if (ahead->kept == NULL) {
        return runner_next(r);
    }
    r->script.file = ahead->kept;
    const enum script_item item = runner_next(r);

    r->script.file = ahead->dump;
    if (item == SCRIPT_END || ftell(ahead->kept) >= ahead->n_bytes) {
        (void)fclose(ahead->kept);
        ahead->kept = NULL;
    }
    return item;
}
