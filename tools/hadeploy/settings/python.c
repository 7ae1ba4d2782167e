/*
 * Cuts a file into Python's statements, so that a string, a bracket or a block hides no assignment
 * and invents none.
 */
#include <string.h>

#include "tools/hadeploy/hadeploy.h"

#define BLANKS " \t\f"
#define BLOCK "^(if|elif|else|for|while|try|except|finally|with|def|class|async|match)\\b.*:"

static void
take(struct python *p, size_t n, bool is_code)
{
    for (; n > 0 && *p->at != '\0'; n--, p->at++) {
        const char c = (char)(*p->at == '\n' ? ' ' : *p->at);

        p->n_ends += *p->at == '\n';
        p->code[p->len] = (char)(is_code ? c : '"');
        p->text[p->len++] = c;
    }
}

static void
take_string(struct python *p)
{
    const char quote[] = {*p->at, *p->at, *p->at, '\0'};
    const size_t n = strncmp(p->at, quote, 3) == 0 ? 3 : 1;

    take(p, n, false);
    while (*p->at != '\0' && strncmp(p->at, quote, n) != 0 && (n == 3 || *p->at != '\n')) {
        take(p, *p->at == '\\' ? 2 : 1, false);
    }
    if (*p->at == quote[0]) {
        take(p, n, false);
    } else if (n == 3) {
        p->fault = "the quotes are not closed";
    }
}

static void
take_statement(struct python *p)
{
    int depth = 0;

    while (*p->at != '\0' && (depth > 0 || strchr(";\n", *p->at) == NULL)) {
        if (*p->at == '#') {
            p->at += strcspn(p->at, "\n");
        } else if (*p->at == '\'' || *p->at == '"') {
            take_string(p);
        } else if (strncmp(p->at, "\\\n", 2) == 0) {
            p->at++;
            take(p, 1, true);
        } else {
            if (strncmp(p->at, "\xc2\xa0", 2) == 0 || strncmp(p->at, "\xe2\x80", 2) == 0 ||
                strncmp(p->at, "\xe3\x80", 2) == 0) {
                p->fault = "Python does not accept a typographic quote or a no-break space here. "
                           "Use plain quotes and spaces";
            }
            depth += (strchr("([{", *p->at) != NULL) - (strchr(")]}", *p->at) != NULL);
            take(p, 1, depth <= 0);
        }
    }
    p->fault = depth > 0 ? "a bracket is not closed" : p->fault;
    p->text[p->len] = p->code[p->len] = '\0';
}

bool
python_next(struct python *p)
{
    if (p->text == NULL) {
        p->text = format("%s", p->at);
        p->code = format("%s", p->at);
    }
    for (p->len = 0; p->len == 0 && *p->at != '\0';) {
        const bool begins_line = *p->at != ';';

        p->n_ends += *p->at == '\n';
        p->at += *p->at == ';' || *p->at == '\n';
        const size_t indent = strspn(p->at, BLANKS);

        p->at += indent;
        p->line = p->n_ends + 1;
        p->fault = NULL;
        take_statement(p);
        if (p->len > 0 && begins_line && (!p->is_in_block || indent <= p->block_indent)) {
            p->is_in_block = matches(p->code, BLOCK);
            p->block_indent = indent;
        }
    }
    return p->len > 0;
}
