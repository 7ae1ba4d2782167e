/* A row is {"name", "value", "source", "configured", "pending_restart", "members": [names]}. */
#include "tools/hactl/settings/settings_list.h"

#include <string.h>
#include <strings.h>

#include "tools/hactl/output/json.h"
#include "tools/hactl/output/table.h"
#include "tools/hactl/settings/document.h"

#define N_COLUMNS 5
#define WIDTH_MAX 40 /* a longer cell pushes the rest of its row aside */
#define VALUE_MAX 28 /* characters of a value, unless the setting is asked for by its name */

static bool
is_chosen(const struct options *o, const char *name)
{
    for (int i = 1; i < o->n_words; i++) {
        if (strcasecmp(o->words[i], name) == 0) {
            return true;
        }
    }
    return o->n_words <= 1;
}

static bool
says_the_same(const json_t *a, const json_t *b)
{
    static const char *const KEYS[] = {"name", "value", "source", "configured"};

    for (size_t i = 0; i < HA_COUNT_OF(KEYS); i++) {
        if (strcmp(picture_text(a, KEYS[i]), picture_text(b, KEYS[i])) != 0) {
            return false;
        }
    }
    return picture_bool(a, "pending_restart") == picture_bool(b, "pending_restart");
}

/* Keeps the rows in the order of their names. `member` may be NULL. */
static void
add_row(json_t *rows, const json_t *setting, const char *member)
{
    size_t i = 0;
    json_t *row;

    while ((row = json_array_get(rows, i)) != NULL && !says_the_same(row, setting) &&
           strcasecmp(picture_text(row, "name"), picture_text(setting, "name")) <= 0) {
        i++;
    }
    if (row == NULL || !says_the_same(row, setting)) {
        row = json_deep_copy(setting);
        (void)json_object_set_new(row, "members", json_array());
        if (json_array_insert_new(rows, i, row) != 0) {
            return;
        }
    }
    (void)json_array_append_new(json_object_get(row, "members"), json_string(member));
}

static bool
is_page(const struct answer *a)
{
    return a->status == 200 && json_is_array(json_object_get(a->json, "settings"));
}

/* True when a server that the entry is for shows it, or shows what overrides it. */
static bool
is_shown(const struct answers *pages, const json_t *entry)
{
    const char *scope = picture_text(entry, "scope");
    const bool is_address = strpbrk(scope, ".:") != NULL;

    for (size_t i = 0; i < pages->n; i++) {
        const json_t *page = pages->at[i].json;
        const json_t *settings = json_object_get(page, "settings");

        if (is_address && strcmp(scope, picture_text(page, "address")) != 0) {
            continue;
        }
        for (size_t k = 0; k < json_array_size(settings); k++) {
            const char *name = picture_text(json_array_get(settings, k), "name");

            if (strcasecmp(name, picture_text(entry, "name")) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* What is declared and on no server's page: for the agents, or for a member that is not there. */
static void
add_declared(const struct options *o, const json_t *doc, const struct answers *pages, json_t *rows)
{
    const json_t *entries = json_object_get(doc, "entries");

    for (size_t i = 0; i < json_array_size(entries); i++) {
        const json_t *e = json_array_get(entries, i);
        const bool is_of_agent = strcmp(picture_text(e, "section"), "agent") == 0;

        if ((!is_of_agent && strcmp(picture_text(e, "section"), "postgres") != 0) ||
            !is_chosen(o, picture_text(e, "name")) || is_shown(pages, e)) {
            continue;
        }
        /* clang-format off */
        json_t *row = json_pack("{s:s, s:s, s:o, s:n, s:b}",
            "name", picture_text(e, "name"), "value", picture_text(e, "value"),
            "source", json_sprintf("declared for %s%s", picture_text(e, "scope"),
                                   is_of_agent ? "" : ", but no server reports using it"),
            "configured", "pending_restart", false);
        /* clang-format on */

        add_row(rows, row, NULL);
        json_decref(row);
    }
}

static json_t *
members_text(const json_t *row, size_t n_members)
{
    const json_t *members = json_object_get(row, "members");
    json_t *text = json_string(json_array_size(members) == 0 ? "-" : "");

    if (n_members > 1 && json_array_size(members) == n_members) {
        (void)json_string_set(text, "all");
        return text;
    }
    for (size_t i = 0; i < json_array_size(members); i++) {
        json_t *longer = json_sprintf("%s%s%s",
                                      json_string_value(text),
                                      i == 0 ? "" : ",",
                                      json_string_value(json_array_get(members, i)));

        json_decref(text);
        text = longer;
    }
    return text;
}

/* `n_cut` counts the values that end in "..."; where it is NULL, all stay whole. */
static json_t *
value_cell(const char *value, size_t *n_cut)
{
    size_t n_characters = 0;
    int len = 0;

    for (int i = 0; value[i] != 0; i++) {
        n_characters += ((unsigned char)value[i] & 0xc0) != 0x80;
        len += n_characters <= VALUE_MAX - 3;
    }
    if (n_cut == NULL || n_characters <= VALUE_MAX) {
        return json_string(value);
    }
    ++*n_cut;
    return json_sprintf("%.*s...", len, value);
}

static json_t *
cells_of(const json_t *row, size_t n_members, size_t *n_cut)
{
    const bool has_value = json_is_string(json_object_get(row, "value"));
    const bool has_next = json_is_string(json_object_get(row, "configured"));

    /* clang-format off */
    return json_pack("[s, o, s, o, o]", picture_text(row, "name"),
        value_cell(has_value ? picture_text(row, "value") : "-", n_cut),
        picture_text(row, "source"), members_text(row, n_members),
        !picture_bool(row, "pending_restart") ? json_string("")
            : value_cell(has_next ? picture_text(row, "configured") : "the default", n_cut));
    /* clang-format on */
}

static int
width_of(const json_t *cell)
{
    const char *text = json_string_value(cell);

    return text == NULL ? 0 : (int)table_width_of(text);
}

static void
print_rows(const json_t *rows, size_t n_members, bool is_cut, FILE *to)
{
    json_t *lines = json_pack("[[sssss]]", "Name", "Value", "Source", "On", "Pending restart");
    int widths[N_COLUMNS] = {0};
    size_t n_cut = 0;

    for (size_t i = 0; i < json_array_size(rows); i++) {
        (void)json_array_append_new(
            lines, cells_of(json_array_get(rows, i), n_members, is_cut ? &n_cut : NULL));
    }
    for (size_t i = 0; i < json_array_size(lines) * N_COLUMNS; i++) {
        const int width =
            width_of(json_array_get(json_array_get(lines, i / N_COLUMNS), i % N_COLUMNS));
        int *widest = &widths[i % N_COLUMNS];

        *widest = width > *widest && width <= WIDTH_MAX ? width : *widest;
    }
    for (size_t i = 0; i < json_array_size(lines); i++) {
        int gap = 0;

        for (size_t k = 0; k < N_COLUMNS; k++) {
            const json_t *cell = json_array_get(json_array_get(lines, i), k);
            const int width = width_of(cell);

            if (width > 0) {
                (void)fprintf(to, "%*s%s", gap, "", json_string_value(cell));
                gap = 0;
            }
            gap += 2 + (width < widths[k] ? widths[k] - width : 0);
        }
        (void)fputc('\n', to);
    }
    if (n_cut > 0) {
        named_fputs("Values that end in ... are shortened. To see a full value, run: hactl "
                    "settings list NAME\n",
                    to);
    }
    json_decref(lines);
}

/* One sentence for each database member whose settings are missing, or not what they should be. */
static json_t *
notes_of(const json_t *members, const struct answers *pages, size_t *n_databases)
{
    json_t *notes = json_array();

    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);
        const char *note = "its agent did not report its settings";

        if (strcmp(picture_text(m, "kind"), "database") != 0) {
            continue;
        }
        ++*n_databases;
        for (size_t k = 0; k < pages->n; k++) {
            const json_t *page = pages->at[k].json;

            if (is_page(&pages->at[k]) &&
                strcmp(picture_text(page, "address"), picture_text(m, "address")) == 0) {
                note = picture_text(page, "fault");
                note = note[0] != 0 || picture_bool(page, "is_running")
                           ? note
                           : "PostgreSQL is not running";
            }
        }
        if (note[0] != 0) {
            (void)json_array_append_new(notes,
                                        json_sprintf("%s: %s", picture_text(m, "name"), note));
        }
    }
    return notes;
}

static json_t *
rows_of(const struct options *o, const json_t *doc, const struct answers *pages)
{
    json_t *rows = json_array();

    for (size_t i = 0; i < pages->n; i++) {
        const json_t *settings = json_object_get(pages->at[i].json, "settings");

        for (size_t k = 0; k < json_array_size(settings); k++) {
            const json_t *setting = json_array_get(settings, k);

            if (json_is_object(setting) && is_chosen(o, picture_text(setting, "name"))) {
                add_row(rows, setting, picture_text(pages->at[i].json, "name"));
            }
        }
    }
    add_declared(o, doc, pages, rows);
    return rows;
}

/* Servers tell only what is set somewhere, so hactl cannot know which of the two it is. */
static void
tell_missing(const struct context *c, const json_t *rows)
{
    for (int i = 1; i < c->options.n_words; i++) {
        size_t k = 0;

        while (k < json_array_size(rows) &&
               strcasecmp(picture_text(json_array_get(rows, k), "name"), c->options.words[i]) !=
                   0) {
            k++;
        }
        if (k == json_array_size(rows)) {
            named_fprintf(
                c->err,
                "hactl: %s: either there is no such setting, or it has its default value\n",
                c->options.words[i]);
        }
    }
}

enum exit_status
settings_list(struct change *ch)
{
    struct context *c = ch->context;
    const struct agents in_order = c->agents;
    struct answers answers;
    struct answers pages;
    size_t n_databases = 0;
    json_t *doc;
    const enum exit_status status = document_fetch(ch, "/hawser/document", &doc);

    if (status != EXIT_YES) {
        return status;
    }
    c->agents = in_order;
    client_ask_all(&c->agents, "/hawser/settings/node", &pages);
    client_ask_all(&c->agents, "/hawser/status", &answers);
    json_t *rows = rows_of(&c->options, doc, &pages);
    json_t *notes =
        notes_of(json_object_get(picture_best(&answers), "members"), &pages, &n_databases);
    json_t *all = json_pack("{s:O, s:o, s:o}",
                            "version",
                            json_object_get(doc, "version"),
                            "settings",
                            rows,
                            "notes",
                            notes);
    const bool is_whole = json_array_size(notes) == 0;

    if (c->options.is_json) {
        render_json(all, c->out);
    } else {
        tell_missing(c, rows);
        if (json_array_size(rows) > 0) {
            print_rows(rows, n_databases, c->options.n_words <= 1, c->out);
        }
        named_fprintf(
            c->advice,
            "Declared: version %s of the cluster's settings (see hactl settings history)\n",
            picture_number(doc, "version"));
    }
    for (size_t i = 0; i < json_array_size(notes) && !c->options.is_json; i++) {
        (void)fprintf(c->advice, "%s\n", json_string_value(json_array_get(notes, i)));
    }
    answers_free(&answers);
    answers_free(&pages);
    json_decref(all);
    json_decref(doc);
    return is_whole ? EXIT_YES : EXIT_NO;
}
