/*
 * hactl roles and hactl databases: what is declared, and whether the primary has it.
 */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/memory.h"
#include "tools/hactl/common/caller_file.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/common/polling.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/settings/document.h"
#include "tools/hactl/settings/document_text.h"
#include "tools/hactl/verbs.h"
#include "trust/secrets/secrets.h"

#define LOOK_AGAIN_MS 100
#define LIST_WAIT_MS 3000 /* for a primary that is looking at its catalogs just now */
#define AS_DECLARED "as declared"

/* What the primary says of itself once it has dealt with that version, to be released; or NULL. */
static json_t *
await_primary(const struct change *ch, int64_t version, int64_t until_ms)
{
    struct polling polling = {.change = ch, .every_ms = LOOK_AGAIN_MS, .until_ms = until_ms};
    json_t *agent;

    do {
        agent = picture_primary_agent(polling_ask_all(&polling, "/hawser/status"));
        agent = picture_int(agent, "catalog_version") >= version ? json_incref(agent) : NULL;
    } while (agent == NULL && polling_again(&polling));
    polling_end(&polling);
    return agent;
}

static const char *
state_of(const json_t *primary, const char *section, const char *name)
{
    const json_t *problems = json_object_get(primary, "catalog_problems");

    for (size_t i = 0; i < json_array_size(problems); i++) {
        const json_t *p = json_array_get(problems, i);

        if (strcmp(picture_text(p, "section"), section) == 0 &&
            strcmp(picture_text(p, "name"), name) == 0) {
            return picture_word(p, "why");
        }
    }
    return primary != NULL ? AS_DECLARED
                           : named_text("no primary has confirmed it yet; see hactl status");
}

static enum exit_status
list(const struct change *ch, const char *section, json_t *entries, int64_t version)
{
    const struct context *c = ch->context;
    const size_t n = json_array_size(entries);
    json_t *primary = n == 0 ? NULL : await_primary(ch, version, client_now_ms() + LIST_WAIT_MS);
    enum exit_status status = EXIT_YES;

    for (size_t i = 0; i < n; i++) {
        json_t *entry = json_array_get(entries, i);
        const char *name = picture_text(entry, "name");
        const char *value = picture_text(entry, "value");
        const char *state = state_of(primary, section, name);

        status = strcmp(state, AS_DECLARED) == 0 ? status : EXIT_NO;
        (void)json_object_set_new(entry, "state", json_string(state));
        if (!c->options.is_json) {
            (void)fprintf(c->out, "%s%s%s\n", name, value[0] != 0 ? ": " : "", value);
            (void)fprintf(c->advice, "    %s\n", state);
        }
    }
    if (c->options.is_json) {
        render_json(entries, c->out);
    } else if (n == 0) {
        (void)fprintf(c->out, "Hawser manages no %s\n", section);
    }
    json_decref(primary);
    return status;
}

/* As the agent reads it: a value with a blank or a quote is quoted. */
static void
print_option(const char *option, FILE *to)
{
    const size_t n_plain =
        strpbrk(option, " \"") == NULL ? strlen(option) : strcspn(option, "= \"");
    const char *rest = option + n_plain + (option[n_plain] == '=');

    (void)fprintf(to, "%.*s%s", (int)(rest - option), option, *rest != 0 ? "\"" : "");
    for (; *rest != 0; rest++) {
        (void)fprintf(to, "%s%c%s", *rest == '"' ? "\"" : "", *rest, rest[1] == 0 ? "\"" : "");
    }
}

/* What is no verifier may be a password, which must not leave this process. */
static int
print_verifier(const char *path, FILE *to, struct err *err)
{
    struct secret_text text;
    char copy[PATH_MAX];
    int rc = secret_text_read("VERIFIER", NULL, caller_file_path(path, copy), &text, err);

    if (rc == HA_OK) {
        (void)secret_text_unmark(&text);
    }
    if (rc == HA_OK && strncmp(text.bytes, "SCRAM-SHA-256$", 14) != 0) {
        rc = err_set(
            err,
            HA_EINVAL,
            "%s: the file must contain a SCRAM-SHA-256 verifier (a password hash), not a password",
            path);
    }
    if (rc == HA_OK) {
        (void)fprintf(to, "verifier=%s", text.bytes);
    }
    explicit_bzero(&text, sizeof text);
    return rc;
}

/* The options of `set` as the value of an entry, to be freed; NULL, with a message, on a fault. */
static char *
join_options(const struct context *c, const char *section)
{
    const struct options *o = &c->options;
    struct err err = {0};
    char *value = NULL;
    size_t len;
    FILE *to = MUST(open_memstream(&value, &len));

    for (int i = 2; i < o->n_words && err.code == HA_OK; i++) {
        (void)fputs(i > 2 ? " " : "", to);
        if (strncasecmp(o->words[i], VERIFIER_FILE, strlen(VERIFIER_FILE)) == 0) {
            err.code = print_verifier(o->words[i] + strlen(VERIFIER_FILE), to, &err);
        } else {
            print_option(o->words[i], to);
        }
    }
    REQUIRE(fclose(to) == 0, "there is memory");
    if (err.code != HA_OK) {
        named_fprintf(c->err, "hactl: %s\n", err.text);
        free(value);
        return NULL;
    }
    document_fold_keywords(section, value);
    return value;
}

/* Sets the entry, or unsets it without a `value`, and waits for what the primary makes of it. */
static enum exit_status
declare(struct change *ch, const char *section, const char *value)
{
    const struct context *c = ch->context;
    const char *name = c->options.words[1];
    json_t *body = json_pack(
        "{s:[o]}", "changes", document_change(c->options.words[0], section, NULL, name, value));
    json_t *answer = NULL;
    enum exit_status status = document_post(ch, DOCUMENT_ANY_VERSION, body, &answer);

    if (status == EXIT_YES) {
        document_report(c, answer, true);
    }
    if (status == EXIT_YES && !c->options.is_dry_run) {
        json_t *primary = await_primary(ch, picture_int(answer, "version"), ch->until_ms);
        const char *state = state_of(primary, section, name);

        if (strcmp(state, AS_DECLARED) != 0) {
            named_fprintf(c->err, "hactl: %s \"%s\": %s\n", section, name, state);
            status = EXIT_NO;
        }
        json_decref(primary);
    }
    json_decref(answer);
    json_decref(body);
    return status;
}

static enum exit_status
unset(struct change *ch, const char *section, const json_t *entries)
{
    const char *name = ch->context->options.words[1];

    for (size_t i = 0; i < json_array_size(entries); i++) {
        if (strcmp(picture_text(json_array_get(entries, i), "name"), name) == 0) {
            return declare(ch, section, NULL);
        }
    }
    return change_fail(ch,
                       EXIT_REFUSED,
                       "Hawser does not manage a %s named \"%.100s\". To list those that it "
                       "manages, run this command without arguments",
                       section,
                       name);
}

static enum exit_status
run(struct context *c, const char *section)
{
    const struct options *o = &c->options;
    const bool is_set = o->n_words >= 2 && strcmp(o->words[0], "set") == 0;
    struct change ch;
    json_t *entries = NULL;
    int64_t version = 0;

    if (o->n_words != 0 && !is_set && (o->n_words != 2 || strcmp(o->words[0], "unset") != 0)) {
        named_fprintf(
            c->err, "hactl: usage: hactl %s [set NAME OPTION... | unset NAME]\n", o->verb);
        return EXIT_USAGE;
    }
    char *value = join_options(c, section);
    enum exit_status status =
        value == NULL ? EXIT_USAGE : document_section(&ch, c, section, &entries, &version);

    if (status == EXIT_YES) {
        status = o->n_words == 0 ? list(&ch, section, entries, version)
                 : is_set        ? declare(&ch, section, value)
                                 : unset(&ch, section, entries);
    }
    json_decref(entries);
    free(value);
    return status;
}

enum exit_status
verb_roles(struct context *context)
{
    return run(context, "role");
}

enum exit_status
verb_databases(struct context *context)
{
    return run(context, "database");
}
