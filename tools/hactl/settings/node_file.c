#include "tools/hactl/settings/node_file.h"

#include <errno.h>
#include <string.h>

#include "base/envfile.h"
#include "base/system/small_file.h"

#define FILE_BYTES_MAX (1024 * 1024)

static int
read_value(const struct envfile *f, struct err *err)
{
    /* Earlier versions took a value as it stood, so neither reading of such a secret is safe. */
    if (f->is_padded && envfile_is_secret(f->name) && strchr("'\"", f->value[0]) == NULL) {
        return err_set(err,
                       HA_EINVAL,
                       "it is unclear whether the surrounding spaces are part of the secret. Put "
                       "the value in single quotes");
    }
    return envfile_unquote(f->value, envfile_is_verbatim(f->name), err);
}

int
node_file_print(const char *path, FILE *to)
{
    static char text[FILE_BYTES_MAX + 1];
    const ssize_t len = small_file_read(text, sizeof text, "%s", path);
    const bool is_read = len >= 0 && len < FILE_BYTES_MAX;
    struct envfile f = {.at = text, .end = text + (is_read ? len : 0)};
    struct err err;

    if (!is_read) {
        (void)fprintf(to, "0%c%c%s%c", 0, 0, len < 0 ? strerror(errno) : "longer than 1 MB", 0);
    }
    for (int rc; (rc = envfile_next(&f, &err)) != HA_ENOTFOUND;) {
        if (rc == HA_OK && read_value(&f, &err) != HA_OK) {
            rc = err_prefix(&err, "%s", f.name);
        }
        (void)fprintf(to, "%u%c%s%c", f.line, 0, rc == HA_OK ? f.name : "", 0);
        (void)fprintf(to, "%s%c", rc == HA_OK ? f.value : err.text, 0);
    }
    return fflush(to) == 0 ? 0 : 1;
}
