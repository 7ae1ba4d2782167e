/*
 * hactl show-config and hactl edit-config: Patroni's /config as YAML.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/memory.h"
#include "base/quote.h"
#include "tools/hactl/common/editor.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/output/yaml_text.h"
#include "tools/hactl/settings/document.h"
#include "tools/hactl/settings/import_file.h"
#include "tools/hactl/settings/patroni_file.h"
#include "tools/hactl/verbs.h"

#define PATH "/config"
#define PARAMETERS "postgresql.parameters."

/* The page of an agent with the newest document; `origin` is its key "hawser", which is taken out.
 * That agent is the first from now on. It has reported a failure. */
static enum exit_status
fetch(struct change *ch, json_t **page, json_t **origin)
{
    json_t *document = NULL;
    struct answers one = {.n = 1};
    enum exit_status status = document_fetch(ch, "/hawser/document", &document);

    json_decref(document);
    *page = NULL;
    *origin = NULL;
    if (status != EXIT_YES) {
        return status;
    }
    client_send(&ch->context->agents, 0, "GET", PATH, NULL, &one.at[0]);
    if (one.at[0].status == 200 && picture_bool(one.at[0].json, "hawser.is_complete")) {
        *page = json_incref(one.at[0].json);
        *origin = json_incref(json_object_get(*page, "hawser"));
        (void)json_object_del(*page, "hawser");
    } else {
        status = hactl_unreachable(ch->context, &one);
    }
    answers_free(&one);
    return status;
}

enum exit_status
verb_show_config(struct context *c)
{
    struct change ch;
    json_t *page = NULL;
    json_t *origin = NULL;
    enum exit_status status = change_init(&ch, c);

    status = status == EXIT_YES ? fetch(&ch, &page, &origin) : status;
    if (status == EXIT_YES) {
        (c->options.is_json ? render_json : yaml_text_print)(page, c->out);
    }
    json_decref(origin);
    json_decref(page);
    return status;
}

/* ---- what is wanted ---- */

/* As PATCH does it: objects are merged, and null removes a key. */
static void
merge(json_t *into, json_t *patch)
{
    const char *key;
    json_t *value;

    json_object_foreach(patch, key, value)
    {
        if (json_is_null(value)) {
            (void)json_object_del(into, key);
        } else if (json_is_object(value) && json_is_object(json_object_get(into, key))) {
            merge(json_object_get(into, key), value);
        } else {
            (void)json_object_set(into, key, value);
        }
    }
}

/* a.b=1 as {"a": {"b": 1}}; NULL if it is not UTF-8. The name of a setting may have dots itself. */
static json_t *
patch_of(const struct config_edit *edit)
{
    const char *text = strchr(edit->text, '=') + 1;
    json_t *patch = NULL;
    char *path = NULL;

    REQUIRE(asprintf(&path,
                     "%s%.*s",
                     edit->is_parameter ? PARAMETERS : "",
                     (int)(text - 1 - edit->text),
                     edit->text) >= 0,
            "there is memory");
    const bool is_parameter = strncmp(path, PARAMETERS, strlen(PARAMETERS)) == 0;

    /* A value such as "%m [%p]: " is no YAML, or would mean something else there. */
    if (yaml_text_parse(text, strlen(text), &patch, NULL) != HA_OK ||
        (is_parameter && !json_is_null(patch) && text[0] != '\'' && text[0] != '"')) {
        json_decref(patch);
        patch = json_string(text);
    }
    char *dot = is_parameter ? path + strlen(PARAMETERS) - 1 : strrchr(path, '.');

    for (; dot != NULL; dot = strrchr(path, '.')) {
        patch = json_pack("{s:o}", dot + 1, patch);
        *dot = 0;
    }
    patch = json_pack("{s:o}", path, patch);
    free(path);
    return patch;
}

/* Every `patronictl show-config` has these, and nothing is lost without them. */
static json_t *
read_patronis(const char *path, FILE *err_out)
{
    static const char *const TIMERS[] = {"loop_wait", "retry_timeout"};
    static const char *const ALWAYS_ON[] = {"hot_standby", "wal_log_hints"};
    json_t *config = import_file_load_yaml(path, err_out);
    json_t *parameters = json_object_get(json_object_get(config, "postgresql"), "parameters");

    for (size_t i = 0; i < HA_COUNT_OF(TIMERS); i++) {
        if (json_object_del(config, TIMERS[i]) == 0) {
            named_fprintf(err_out,
                          "hactl: warning: %s: %s is ignored, because Hawser derives its intervals "
                          "from ttl. You can remove it\n",
                          path,
                          TIMERS[i]);
        }
    }
    for (size_t i = 0; i < HA_COUNT_OF(ALWAYS_ON); i++) {
        if (picture_bool(parameters, ALWAYS_ON[i]) ||
            strcmp(picture_text(parameters, ALWAYS_ON[i]), "on") == 0) {
            (void)json_object_del(parameters, ALWAYS_ON[i]);
            named_fprintf(
                err_out,
                "hactl: warning: %s: %s is ignored, because it is always on. You can remove it\n",
                path,
                ALWAYS_ON[i]);
        }
    }
    return config;
}

/* In patronictl's order: --replace, --apply, then --set and --pg. NULL after a message. */
static json_t *
wanted_by_options(const struct context *c, const json_t *page)
{
    const struct options *o = &c->options;
    json_t *wanted =
        o->replace_file != NULL ? read_patronis(o->replace_file, c->err) : json_deep_copy(page);

    for (int i = o->apply_file != NULL ? -1 : 0; wanted != NULL && i < o->n_edits; i++) {
        json_t *patch = i < 0 ? read_patronis(o->apply_file, c->err) : patch_of(&o->edits[i]);

        if (patch == NULL) {
            named_fputs(i < 0 ? ""
                              : "hactl: a name or a value is not UTF-8. Switch your terminal or "
                                "file to UTF-8, and try again\n",
                        c->err);
            json_decref(wanted);
            return NULL;
        }
        merge(wanted, patch);
        json_decref(patch);
    }
    return wanted;
}

/* ---- the differences ---- */

/* The lines of its YAML, as an array. */
static json_t *
lines_of(const json_t *value)
{
    json_t *lines = json_array();
    char *text = NULL;
    char *rest = NULL;
    size_t len = 0;
    FILE *to = MUST(open_memstream(&text, &len));

    yaml_text_print(value, to);
    (void)fclose(to);
    for (char *line = strtok_r(text, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        (void)json_array_append_new(lines, json_string(line));
    }
    free(text);
    return lines;
}

static bool
comes_later(const json_t *line, const json_t *lines, size_t from)
{
    while (from < json_array_size(lines) && !json_equal(line, json_array_get(lines, from))) {
        from++;
    }
    return from < json_array_size(lines);
}

/* The whole page, with a mark before each line. Keys are sorted, so a simple walk will do. */
static void
print_diff(const json_t *page, const json_t *wanted, FILE *to)
{
    json_t *old = lines_of(page);
    json_t *new = lines_of(wanted);

    for (size_t i = 0, k = 0; i < json_array_size(old) || k < json_array_size(new);) {
        const json_t *line = json_array_get(old, i);
        const char *mark = line != NULL && !comes_later(line, new, k) ? "-"
                           : json_equal(line, json_array_get(new, k)) ? " "
                                                                      : "+";

        line = mark[0] == '+' ? json_array_get(new, k) : line;
        (void)fprintf(to, "%s%s\n", mark, json_string_value(line));
        i += mark[0] != '+';
        k += mark[0] != '-';
    }
    json_decref(new);
    json_decref(old);
}

/* ---- the change ---- */

/* The page names its version, so it takes effect at most once. A witness cannot judge it. */
static enum exit_status
put(struct change *ch, const json_t *body, json_t **refusal)
{
    const struct agents *agents = &ch->context->agents;
    enum exit_status status = EXIT_UNREACHABLE;

    for (size_t i = 0; i < agents->n && status == EXIT_UNREACHABLE; i++) {
        struct answer a;

        client_send(agents, i, "PUT", PATH, body, &a);
        change_note(ch, "%s", a.json != NULL ? picture_text(a.json, "text") : a.error);
        status = a.status == 200 ? EXIT_YES : a.status / 100 == 4 ? EXIT_REFUSED : status;
        if (status == EXIT_REFUSED && a.json != NULL) {
            *refusal = json_incref(a.json);
        }
        if (status == EXIT_YES && picture_text(a.json, "hawser.warning")[0] != 0) {
            named_fprintf(
                ch->context->err, "hactl: warning: %s\n", picture_text(a.json, "hawser.warning"));
        }
        answer_free(&a);
    }
    return *refusal != NULL ? status : change_report(ch, status, "Configuration changed");
}

/* A version that the agents have made for a backup or a schedule leaves the page as it was. */
static enum exit_status
put_while_same(struct change *ch, const json_t *page, json_t *wanted)
{
    for (;;) {
        json_t *refusal = NULL;
        json_t *now = NULL;
        json_t *origin = NULL;
        enum exit_status status = put(ch, wanted, &refusal);
        const bool is_again = picture_int(refusal, "code") == HA_EEXIST &&
                              client_now_ms() < ch->until_ms &&
                              fetch(ch, &now, &origin) == EXIT_YES && json_equal(now, page);

        if (refusal != NULL && !is_again) {
            status = document_refuse(ch, picture_text(refusal, "text"));
        }
        (void)json_object_set_new(wanted, "hawser", origin);
        json_decref(now);
        json_decref(refusal);
        if (!is_again) {
            return status;
        }
    }
}

/* The page has every setting as a text, and YAML reads `off` and `100` as other types. */
static void
keep_spellings(const json_t *page, json_t *wanted)
{
    const json_t *old = json_object_get(json_object_get(page, "postgresql"), "parameters");
    json_t *new = json_object_get(json_object_get(wanted, "postgresql"), "parameters");
    const char *name;
    json_t *value;

    json_object_foreach(new, name, value)
    {
        json_t *text = json_is_boolean(value)   ? json_string(json_is_true(value) ? "on" : "off")
                       : json_is_integer(value) ? json_sprintf("%lld", json_integer_value(value))
                       : json_is_real(value)    ? json_sprintf("%.15g", json_real_value(value))
                                                : NULL;

        if (json_equal(text, json_object_get(old, name))) {
            (void)json_object_set(new, name, text);
        }
        json_decref(text);
    }
}

static void
warn_of_ttl(const json_t *page, const json_t *wanted, FILE *err)
{
    char ttl[32];

    (void)snprintf(ttl, sizeof ttl, "%llds", (long long)picture_int(wanted, "ttl"));
    const char *cost = patroni_file_cost("HA_LEASE_MS", ttl);

    if (cost != NULL && picture_int(wanted, "ttl") > picture_int(page, "ttl")) {
        named_fprintf(err, "hactl: warning: ttl=%s: %s\n", ttl, cost);
    }
}

static enum exit_status
change_to(struct change *ch, const json_t *page, json_t *wanted, json_t *origin)
{
    const struct context *c = ch->context;

    keep_spellings(page, wanted);
    if (json_equal(page, wanted)) {
        return change_report(ch, EXIT_YES, "Not changed");
    }
    if (!c->options.is_quiet) {
        print_diff(page, wanted, c->options.is_json ? c->err : c->out);
    }
    warn_of_ttl(page, wanted, c->err);
    if (!change_confirm(ch, "Apply these changes?")) {
        return EXIT_NO;
    }
    (void)json_object_set(wanted, "hawser", origin);
    change_restart_clock(ch);
    return put_while_same(ch, page, wanted);
}

enum exit_status
verb_edit_config(struct context *c)
{
    const struct options *o = &c->options;
    char path[EDITOR_PATH_MAX] = "";
    struct change ch;
    json_t *page = NULL;
    json_t *origin = NULL;
    json_t *wanted = NULL;
    enum exit_status status = change_init(&ch, c);

    status = status == EXIT_YES ? fetch(&ch, &page, &origin) : status;
    if (status != EXIT_YES) {
        return status;
    }
    if (o->n_edits > 0 || o->apply_file != NULL || o->replace_file != NULL) {
        wanted = wanted_by_options(c, page);
    } else if (editor_run(page, yaml_text_print, ".yaml", path, c->err)) {
        wanted = import_file_load_yaml(path, c->err);
    }
    status = wanted == NULL ? EXIT_USAGE : change_to(&ch, page, wanted, origin);
    if (status == EXIT_REFUSED && (o->apply_file != NULL || o->replace_file != NULL)) {
        named_fprintf(c->err,
                      "hactl: to import the compatible settings and list the others, run: hactl "
                      "settings import %s\n",
                      quote_shell(o->apply_file != NULL ? o->apply_file : o->replace_file).text);
    }
    if (path[0] != 0 && status == EXIT_YES) {
        (void)unlink(path);
    } else if (path[0] != 0) {
        named_fprintf(c->err,
                      "hactl: your edits were saved. To try again, correct the file and run: hactl "
                      "edit-config --replace %s\n",
                      quote_shell(path).text);
    }
    json_decref(wanted);
    json_decref(origin);
    json_decref(page);
    return status;
}
