#include "store/document/document_mask.h"

#include <stdio.h>
#include <string.h>

#define MD5_DIGITS 32

/* Bytes of a text: a secret of `len` begins after `skip`. */
struct secret {
    size_t skip;
    size_t len;
};

/* What is known of a text, so that no part is searched twice: a client can choose a log line. */
struct scan {
    const char *text;
    size_t n_counted;   /* bytes whose quotes were counted */
    bool is_in_quotes;  /* after them */
    size_t uris_end_at; /* of a word in which no further URI has a password */
};

static bool
ends_with_word(const char *text, size_t len, const char *word)
{
    const size_t n = strlen(word);

    for (size_t i = 0; i < n && n <= len; i++) {
        const char c = text[len - n + i];

        if ((c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c) != word[i]) {
            return false;
        }
    }
    return n <= len;
}

static bool
names_a_secret(const char *text, size_t len)
{
    static const char *const ENDS[] = {
        "password", "passwd", "passphrase", "secret", "secrets", "token", "_key"};

    for (size_t i = 0; i < HA_COUNT_OF(ENDS); i++) {
        if (ends_with_word(text, len, ENDS[i])) {
            return true;
        }
    }
    return false;
}

/* Up to the first space outside quotes. In doubt it is too long rather than too short. */
static size_t
word_length(const char *text, char quote)
{
    size_t n = 0;

    for (; text[n] != 0 && (quote != 0 || text[n] != ' '); n++) {
        if (text[n] == '\\' && text[n + 1] != 0) {
            n++;
        } else if (quote == 0 && (text[n] == '"' || text[n] == '\'')) {
            quote = text[n];
        } else if (text[n] == quote) {
            quote = 0;
        }
    }
    return n;
}

/*
 * PostgreSQL logs a line of pg_hba.conf in quotes of its own, and JSON adds more, so counting them
 * does not tell whether a quote next to an option opens or closes. Here it opens.
 */
static size_t
length_if_opened(const char *text, size_t name_end, const char *value)
{
    while (name_end > 0 && text[name_end - 1] >= 'a' && text[name_end - 1] <= 'z') {
        name_end--;
    }
    if (name_end > 0 && text[name_end - 1] == '"') {
        return word_length(value, '"');
    }
    if (strncmp(value, "\\\"", 2) == 0) {
        return 2 + word_length(value + 2, '"');
    }
    return value[0] == '"' ? word_length(value, 0) : 0;
}

/* The value after the '=' at text[at], if the word before names a secret. */
static struct secret
secret_of_option(struct scan *scan, size_t at)
{
    const char *const text = scan->text;
    const size_t skip = 1 + strspn(text + at + 1, " ");
    size_t name_end = at;

    while (name_end > 0 && text[name_end - 1] == ' ') {
        name_end--;
    }
    if (!names_a_secret(text, name_end)) {
        return (struct secret){0, 0};
    }
    /* pg_hba.conf lets quotes begin before the name: "ldapbindpasswd=a b". */
    for (; scan->n_counted < at; scan->n_counted++) {
        scan->is_in_quotes ^= text[scan->n_counted] == '"';
    }
    const size_t counted = word_length(text + at + skip, scan->is_in_quotes ? '"' : 0);
    const size_t opened = length_if_opened(text, name_end, text + at + skip);

    return (struct secret){skip, counted > opened ? counted : opened};
}

/* The password of "://user:password@host". */
static struct secret
secret_of_uri(struct scan *scan, size_t at)
{
    const char *const c = scan->text + at;
    const size_t colon = 3 + strcspn(c + 3, ":@ ");

    if (c[colon] != ':' || at < scan->uris_end_at) {
        return (struct secret){0, 0};
    }
    size_t end = colon + strcspn(c + colon, " ");

    scan->uris_end_at = at + end;
    while (end > colon && c[end] != '@') {
        end--;
    }
    return end > colon ? (struct secret){colon + 1, end - colon - 1} : (struct secret){0, 0};
}

static struct secret
secret_at(struct scan *scan, size_t at)
{
    const char *c = scan->text + at;

    if (strncmp(c, "SCRAM-SHA-256$", 14) == 0) {
        return (struct secret){0, strcspn(c, " \"',")};
    }
    if (strncmp(c, "md5", 3) == 0 && strspn(c + 3, "0123456789abcdef") == MD5_DIGITS) {
        return (struct secret){0, 3 + MD5_DIGITS};
    }
    if (strncmp(c, "://", 3) == 0) {
        return secret_of_uri(scan, at);
    }
    return c[0] == '=' ? secret_of_option(scan, at) : (struct secret){0, 0};
}

void
document_mask_text(const char *text, char *out, size_t size)
{
    struct scan scan = {.text = text};
    size_t len = 0;

    for (size_t at = 0; text[at] != 0;) {
        const struct secret secret = secret_at(&scan, at);
        const size_t n_shown = secret.len > 0 ? secret.skip : 1;
        const size_t n_masked = secret.len > 0 ? sizeof DOCUMENT_MASK - 1 : 0;

        if (len + n_shown + n_masked >= size) {
            break;
        }
        memcpy(out + len, text + at, n_shown);
        memcpy(out + len + n_shown, DOCUMENT_MASK, n_masked);
        len += n_shown + n_masked;
        at += n_shown + secret.len;
    }
    out[len] = 0;
}

void
document_mask_value(const struct document_entry *entry, char out[DOCUMENT_SHOWN_MAX])
{
    if (entry->value[0] != 0 && names_a_secret(entry->name, strlen(entry->name))) {
        (void)snprintf(out, DOCUMENT_SHOWN_MAX, DOCUMENT_MASK);
    } else {
        document_mask_text(entry->value, out, DOCUMENT_SHOWN_MAX);
    }
}

/* Up to the `quote` that ends the message; all of it where the record was cut. */
static size_t
logged_length(const char *value, const char *quote)
{
    size_t n = 0;

    if (quote[1] == 0) {
        n = strlen(value);
        return n > 0 && value[n - 1] == '"' ? n - 1 : n;
    }
    while (value[n] != 0 && (value[n] != '"' || (quote[0] == '"' && value[n + 1] == '"'))) {
        n += value[n] == quote[0] && value[n + 1] != 0 ? 2 : 1;
    }
    return value[n] != 0 && n >= 2 ? n - 2 : n;
}

bool
document_mask_reload(const char *record, char *out, size_t size)
{
    static const char *const FORMS[][2] = {{"\"\" changed to \"\"", "\"\""},
                                           {"\\\" changed to \\\"", "\\\""},
                                           {"\" changed to \"", "\""}};
    char shown[DOCUMENT_SHOWN_MAX] = DOCUMENT_MASK;
    char value[DOCUMENT_SHOWN_MAX];
    const char *at = NULL;
    size_t form = 0;

    for (size_t i = 0; i < HA_COUNT_OF(FORMS); i++) {
        const char *found = strstr(record, FORMS[i][0]);

        if (found != NULL && (at == NULL || found < at)) {
            at = found;
            form = i;
        }
    }
    if (at == NULL) {
        return false;
    }
    const char *begin = at + strlen(FORMS[form][0]);
    const size_t len = logged_length(begin, FORMS[form][1]);

    if (!names_a_secret(record, (size_t)(at - record)) && len < sizeof value) {
        memcpy(value, begin, len);
        value[len] = 0;
        document_mask_text(value, shown, sizeof shown);
    }
    return snprintf(out, size, "%.*s%s%s", (int)(begin - record), record, shown, begin + len) >= 0;
}
