#include "tools/hactl/app/statement.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

bool
statement_has_at(const struct script *s, size_t at, const char *words)
{
    for (; *words != '\0'; at++) {
        const size_t len = strcspn(words, " ");

        if (at >= s->n_tokens ||
            (*words != '*' && (s->tokens[at].len != len ||
                               strncasecmp(s->text + s->tokens[at].at, words, len) != 0))) {
            return false;
        }
        words += len + (words[len] == ' ');
    }
    return true;
}

bool
statement_begins(const struct script *s, const char *words)
{
    return statement_has_at(s, 0, words);
}

bool
statement_is_one_of(const struct script *s, const char *const *beginnings)
{
    while (*beginnings != NULL && !statement_begins(s, *beginnings)) {
        beginnings++;
    }
    return *beginnings != NULL;
}

size_t
statement_find(const struct script *s, size_t from, const char *words)
{
    for (size_t at = from; at < s->n_tokens; at++) {
        if (statement_has_at(s, at, words)) {
            return at;
        }
    }
    return STATEMENT_NOWHERE;
}

bool
statement_has(const struct script *s, const char *words)
{
    return statement_find(s, 0, words) != STATEMENT_NOWHERE;
}

bool
statement_is_string_at(const struct script *s, size_t at)
{
    return at < s->n_tokens && s->tokens[at].len > 1 &&
           strchr("'$", s->text[s->tokens[at].at + s->tokens[at].len - 1]) != NULL;
}

const char *
statement_value(const struct script *s, size_t at, char out[STATEMENT_VALUE_MAX])
{
    size_t n = 0;

    if (at < s->n_tokens) {
        const char *text = s->text + s->tokens[at].at;
        const bool is_quoted = *text == '"' || *text == '\'';
        const size_t end = s->tokens[at].len - is_quoted;

        for (size_t i = is_quoted; i < end && n < STATEMENT_VALUE_MAX - 1; i++) {
            out[n++] = (char)(is_quoted ? text[i] : tolower((unsigned char)text[i]));
            i += is_quoted && text[i] == *text;
        }
    }
    out[n] = '\0';
    return out;
}

void
statement_set_name(struct script *s, size_t at, const char *name)
{
    char quoted[2 * STATEMENT_VALUE_MAX + 2] = "\"";
    size_t n = 1;

    for (size_t i = 0; i < STATEMENT_VALUE_MAX - 1 && name[i] != '\0'; i++) {
        quoted[n++] = name[i];
        if (name[i] == '"') {
            quoted[n++] = '"';
        }
    }
    quoted[n] = '"';
    script_replace_token(s, at, quoted);
}

void
statement_title(const struct script *s, char out[STATEMENT_TITLE_MAX])
{
    static const char *const WITHOUT_VALUES[] = {"GRANT", "REVOKE", "CREATE CAST", NULL};
    const bool is_cut = !statement_is_one_of(s, WITHOUT_VALUES);
    size_t n = 0;

    out[0] = '\0';
    for (size_t i = 0; i < s->n_tokens; i++) {
        const struct script_token *t = &s->tokens[i];
        const bool has_gap = i > 0 && t[-1].at + t[-1].len < t->at;
        const bool begins_values = statement_is_string_at(s, i) || statement_has_at(s, i, "(") ||
                                   statement_has_at(s, i, "VALUES") ||
                                   statement_has_at(s, i, "AS") || statement_has_at(s, i, "USING");

        if (i > 0 && (n + t->len + 2 > STATEMENT_TITLE_MAX || (is_cut && begins_values))) {
            break;
        }
        (void)snprintf(out + n,
                       STATEMENT_TITLE_MAX - n,
                       "%s%.*s",
                       has_gap ? " " : "",
                       (int)t->len,
                       s->text + t->at);
        n = strlen(out);
    }
}
