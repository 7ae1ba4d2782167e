#include "base/envfile.h"

#include <string.h>

#define BLANKS " \t\f\v"
#define LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789"
#define NO_TEXT "UTF-16 or binary data cannot be read; save the file as UTF-8"

static char *
skip_blanks(char *text)
{
    return text + strspn(text, BLANKS);
}

/* Ends the text at `len`, and before its last blanks. */
static void
cut(char *text, size_t len)
{
    while (len > 0 && strchr(BLANKS, text[len - 1]) != NULL) {
        len--;
    }
    text[len] = '\0';
}

/* Whether the text begins with the word of capital letters, in any case. */
static bool
begins_with(const char *text, const char *word)
{
    for (; *word != '\0' && (*text == *word || *text == *word - 'A' + 'a'); text++) {
        word++;
    }
    return *word == '\0';
}

size_t
envfile_mark(const char *text)
{
    return strncmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
}

/* Of the line end at `at`. */
static size_t
end_length(const char *at)
{
    return strncmp(at, "\r\n", 2) == 0 ? 2 : 1;
}

/* The number of the first line with a NUL byte, or 0. */
static unsigned
find_binary_line(const char *text, size_t len)
{
    unsigned line = 1;

    if (strlen(text) == len) {
        return 0;
    }
    for (; *(text += strcspn(text, "\r\n")) != '\0'; text += end_length(text)) {
        line++;
    }
    return line;
}

int
envfile_check(const char *text, size_t len, struct err *err)
{
    const unsigned line = find_binary_line(text, len);

    return line == 0 ? HA_OK : err_set(err, HA_EINVAL, "line %u: " NO_TEXT, line);
}

int
envfile_clean(char *text, size_t len, struct err *err)
{
    const char *at = text;

    if (envfile_check(text, len, err) != HA_OK) {
        return HA_EINVAL;
    }
    /* Files that were joined have a mark at the beginning of each part. */
    while (*(at += envfile_mark(at)) != '\0') {
        const size_t n = strcspn(at, "\r\n");

        memmove(text, at, n);
        text += n;
        at += n;
        if (*at != '\0') {
            at += end_length(at);
            *text++ = '\n';
        }
    }
    *text = '\0';
    return HA_OK;
}

int
envfile_next(struct envfile *file, struct err *err)
{
    char *line;
    size_t len;

    if (!file->is_clean) {
        len = (size_t)(file->end - file->at);
        file->is_clean = true;
        if (envfile_clean(file->at, len, NULL) != HA_OK) {
            file->line += find_binary_line(file->at, len);
            file->at = file->end;
            return err_set(err, HA_ECORRUPT, NO_TEXT);
        }
        file->end = file->at + strlen(file->at);
    }
    do {
        if (file->at >= file->end) {
            return HA_ENOTFOUND;
        }
        line = file->at;
        len = strcspn(line, "\n");
        file->line++;
        file->at += len + 1;
        file->is_padded = len > 0 && strchr(BLANKS, line[len - 1]) != NULL;
        cut(line, len);
        line = skip_blanks(line);
    } while (line[0] == '\0' || line[0] == '#');
    if (begins_with(line, "EXPORT") && strspn(line + 6, BLANKS) > 0) {
        line = skip_blanks(line + 6);
    }
    file->name = line;
    len = strspn(line, LETTERS);
    line = skip_blanks(line + len);
    file->value = line[0] == '=' && len > 0 ? skip_blanks(line + 1) : NULL;
    file->is_padded = file->value != NULL && line == file->name + len &&
                      (file->is_padded || file->value != line + 1);
    file->name[len] = '\0';
    return file->value != NULL
               ? HA_OK
               : err_set(
                     err, HA_EINVAL, "invalid line; write NAME=value, or begin a comment with #");
}

bool
envfile_is_secret(const char *name)
{
    static const char *const ENDS[] = {"SECRET", "PASS", "PASSWORD", "PASSPHRASE", "KEY", "TOKEN"};
    const size_t len = strlen(name);

    for (size_t i = 0; i < HA_COUNT_OF(ENDS); i++) {
        if (len >= strlen(ENDS[i]) && begins_with(name + len - strlen(ENDS[i]), ENDS[i])) {
            return true;
        }
    }
    return false;
}

bool
envfile_is_verbatim(const char *name)
{
    return envfile_is_secret(name) || strcmp(name, "POSTGRESQL_CONF") == 0 ||
           strcmp(name, "POSTGRES_INITDB_ARGS") == 0;
}

/* Of a value without quotes around it. After a quote or in running text, a # may be meant. */
static const char *
cut_comment(char *value)
{
    bool is_text = value[0] == '#' && strchr(BLANKS, value[1]) == NULL;

    for (char *at = value; *at != '\0'; at++) {
        const bool begins_word = at == value || strchr(BLANKS, at[-1]) != NULL;

        if (*at == '#' && begins_word) {
            cut(value, (size_t)(at - value));
            return is_text ? "the # may begin a comment or belong to the value, so the line is "
                             "ambiguous"
                           : NULL;
        }
        is_text = is_text || *at == '"' || *at == '\'' ||
                  (*at != ',' && strchr(BLANKS, *at) == NULL && strspn(at + 1, BLANKS) > 0 &&
                   strchr("#,", *skip_blanks(at + 1)) == NULL);
    }
    return NULL;
}

int
envfile_unquote(char *value, bool is_verbatim, struct err *err)
{
    const bool is_quoted = value[0] == '"' || value[0] == '\'';
    char *close = is_quoted ? strchr(value + 1, value[0]) : NULL;
    const char *doubt = NULL;

    if (close != NULL &&
        (close[1] == '\0' || (close[1] != '#' && *skip_blanks(close + 1) == '#'))) {
        if (value[0] == '"' && value + strcspn(value, "\\$`") < close) {
            doubt =
                "a shell would replace \\, $ or ` between double quotes, so the value is ambiguous";
        } else if (is_verbatim && close[1] != '\0') {
            doubt = "it is unclear whether the quotes and the # belong to the value";
        }
        *close = '\0';
        memmove(value, value + 1, (size_t)(close - value));
    } else if (is_verbatim) {
        return HA_OK;
    } else if (is_quoted && close == NULL) {
        doubt = "the quote is not closed";
    } else if (strncmp(value, "\xe2\x80", 2) == 0 || strstr(value, "\xc2\xa0") != NULL) {
        doubt = "a typographic quote or a no-break space would be part of the value";
    } else {
        doubt = cut_comment(value);
    }
    return doubt == NULL
               ? HA_OK
               : err_set(
                     err,
                     HA_EINVAL,
                     "%s; put the value in plain single quotes, and any comment on a separate line",
                     doubt);
}
