/*
 * hactl help and --help, from verbs.def and the table of options. dev/reference-pages reads
 * this output.
 */
#include <string.h>

#include "tools/hactl/args.h"
#include "tools/hactl/common/options.h"
#include "tools/hactl/verbs.h"

#define WIDTH 80
#define INDENT 30

/* The line has `indent` characters already. A newline in `text` begins a paragraph. */
static void
print_wrapped(const char *text, int indent, FILE *to)
{
    int column = indent;

    while (*text != 0) {
        const int len = (int)strcspn(text, " \n");

        if (column > indent && column + 1 + len > WIDTH) {
            (void)fprintf(to, "\n%*s", indent, "");
            column = indent;
        }
        column += fprintf(to, "%s%.*s", column > indent ? " " : "", len, text);
        text += len;
        if (*text == '\n') {
            (void)fputc('\n', to);
            column = WIDTH;
        }
        text += *text != 0;
    }
    (void)fputc('\n', to);
}

static void
print_entry(const char *left, const char *text, FILE *to)
{
    const int len = fprintf(to, "  %s", left);
    const bool fits = len + 2 <= INDENT;

    (void)fprintf(to, "%s%*s", fits ? "" : "\n", fits ? INDENT - len : INDENT, "");
    print_wrapped(text, INDENT, to);
}

/* The verb's own options, or for NULL those of all verbs. */
static void
print_options(const char *title, const struct verb *verb, FILE *to)
{
    const struct option_row *row;

    for (size_t i = 0; (row = options_row(i)) != NULL; i++) {
        const char letter[] = {'-', row->letter, ',', ' ', 0};
        char left[80];

        if (row->help == NULL || !options_is_for(row, verb) ||
            (row->variant == NULL) != (verb == NULL)) {
            continue;
        }
        (void)snprintf(left,
                       sizeof left,
                       "%s--%s%s%s",
                       row->letter == 0 ? "" : letter,
                       row->name,
                       row->arg == NULL ? "" : " ",
                       row->arg == NULL ? "" : row->arg);
        (void)fputs(title, to);
        title = "";
        print_entry(left, named_text(row->help), to);
    }
}

static void
print_overview(FILE *to)
{
    const struct option_row *row;
    const struct verb *verb;

    (void)fputs("usage: hactl COMMAND [options]\n", to);
    for (size_t i = 0; (verb = args_verb_at(i)) != NULL; i++) {
        const struct verb *next = args_verb_at(i + 1);
        const bool is_line_open = next != NULL && next->group == NULL && next->summary[0] == 0;
        char left[96];

        if (verb->group != NULL) {
            (void)fprintf(to, "%s:%s", verb->group, is_line_open ? "" : "\n");
        } else if (verb->summary[0] == 0) {
            (void)fprintf(to, " %s%s", verb->name, is_line_open ? "," : "\n");
        } else {
            if (snprintf(left, sizeof left, "%s %s", verb->name, verb->args) > INDENT - 4) {
                (void)snprintf(left, sizeof left, "%s ...", verb->name);
            }
            print_entry(left, named_text(verb->summary), to);
        }
    }
    named_fputs("\nOptions for all commands (for details, run hactl help options):\n ", to);
    for (size_t i = 0; (row = options_row(i)) != NULL; i++) {
        if (row->variant == NULL) {
            (void)fprintf(to, " --%s", row->name);
        }
    }
    (void)fputs("\n"
                "Exit status: 0 for success, 1 if a check failed or an action has not finished,\n"
                "2 for invalid arguments, 3 if the cluster does not respond, and 4 if the request\n"
                "was refused. The status command also uses 5 (not ready for a failover) and\n"
                "6 (there is a primary, but writes fail).\n",
                to);
}

enum exit_status
verb_help(struct context *c)
{
    const char *word = c->options.words[0];
    struct err err = {0};

    if (c->options.n_words == 0) {
        print_overview(c->out);
    } else if (strcmp(word, "options") == 0) {
        print_options("Options for all commands:\n", NULL, c->out);
    } else if (args_check_verb(word, &err) == HA_OK) {
        const struct verb *verb = args_verb(word);

        named_fprintf(c->out,
                      "usage: hactl %s%s%s [options]\n\n  ",
                      verb->name,
                      verb->args[0] == 0 ? "" : " ",
                      verb->args);
        print_wrapped(named_text(verb->description), 2, c->out);
        print_options("\nOptions:\n", verb, c->out);
        (void)fprintf(c->out, "\nExample: %s\n", named_text(verb->example));
    } else {
        named_fprintf(c->err, "hactl: %s\n", err.text);
        return EXIT_USAGE;
    }
    return EXIT_YES;
}
