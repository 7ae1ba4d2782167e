#include "base/quote.h"

#include <string.h>

#include "base/text.h"

#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.,:/@+="

/* `escaped` stands for each `quote` inside the text. */
static struct quoted
enclose(const char *text, char quote, const char *escaped)
{
    struct quoted out = {{quote}};
    size_t len = 1;

    for (; *text != '\0'; text++) {
        const char same[] = {*text, '\0'};

        if (len + strlen(escaped) + sizeof "'" > sizeof out.text) {
            return (struct quoted){"..."};
        }
        len += text_copy(out.text + len, sizeof out.text - len, *text == quote ? escaped : same);
    }
    out.text[len] = quote;
    return out;
}

struct quoted
quote_shell(const char *text)
{
    const size_t len = strspn(text, PLAIN);
    struct quoted out = {""};

    /* In zsh, a word that begins with = is expanded. */
    if (len == 0 || text[len] != '\0' || text[0] == '=' || len >= sizeof out.text) {
        return enclose(text, '\'', "'\\''");
    }
    (void)text_copy(out.text, sizeof out.text, text);
    return out;
}

struct quoted
quote_identifier(const char *name)
{
    return enclose(name, '"', "\"\"");
}
