#include "base/text.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>

static size_t
copy_part(char *out, size_t size, const char *text, size_t len)
{
    len = len < size ? len : size - 1;
    memcpy(out, text, len);
    out[len] = '\0';
    return len;
}

size_t
text_copy(char *out, size_t size, const char *text)
{
    return copy_part(out, size, text, strlen(text));
}

static bool
has_only_texts(const char *fmt)
{
    const char *at = strchr(fmt, '%');

    while (at != NULL && at[1] == 's') {
        at = strchr(at + 2, '%');
    }
    return at == NULL;
}

void
text_vformat(char *out, size_t size, const char *fmt, va_list args)
{
    size_t len = 0;

    if (!has_only_texts(fmt)) {
        (void)vsnprintf(out, size, fmt, args);
        return;
    }
    for (const char *at = strchr(fmt, '%'); at != NULL; at = strchr(fmt, '%')) {
        const char *text = va_arg(args, const char *);

        len += copy_part(out + len, size - len, fmt, (size_t)(at - fmt));
        len += text_copy(out + len, size - len, text != NULL ? text : "(null)");
        fmt = at + 2;
    }
    (void)text_copy(out + len, size - len, fmt);
}

size_t
text_distance(const char *text, size_t len, const char *name)
{
    const size_t n = strlen(name);
    size_t row[64] = {0};

    if (n >= sizeof row / sizeof row[0]) {
        return SIZE_MAX;
    }
    for (size_t j = 0; j <= n; j++) {
        row[j] = j;
    }
    for (size_t i = 0; i < len; i++) {
        size_t corner = row[0]++;

        for (size_t j = 1; j <= n; j++) {
            const size_t changed = corner + (text[i] != name[j - 1]);
            const size_t moved = (row[j] < row[j - 1] ? row[j] : row[j - 1]) + 1;

            corner = row[j];
            row[j] = changed < moved ? changed : moved;
        }
    }
    return row[n];
}

bool
text_begins(const char *text, const char *beginning)
{
    return strncmp(text, beginning, strlen(beginning)) == 0;
}

void
text_make_printable(char *text)
{
    for (; *text != '\0'; text++) {
        if (*text < ' ' || *text > '~') {
            *text = '?';
        }
    }
}

bool
text_has_control(const char *text)
{
    while ((unsigned char)*text >= ' ' && *text != 0x7f) {
        text++;
    }
    return *text != '\0';
}
